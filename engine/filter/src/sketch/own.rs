//! What a text says itself: without what it quotes, and without signature and footer of a list.
//!
//! Replies carry what they answer, and all mail of a list has its footer: neither makes two messages the same.

use memchr::memchr_iter;

/// A line of signs that a list puts before its footer has this many of them.
const RULE_MIN_CHARS: usize = 20;
/// A line of `-` by which an answer parts itself from what it carries has this many.
const PARTING_MIN_CHARS: usize = 10;
/// Lines that a footer has at most when a line of one sign is before it, which may stand between parts of a text as well.
const FOOTER_MAX_LINES: usize = 16;
/// Longer ones are no footer, but what is to be read.
const FOOTER_MAX_BYTES: usize = 600;
/// A text of which less than this part is its own is taken whole: somebody quotes to hide, or signs with what is to be read.
const OWN_MIN_SHARE: usize = 2;
/// The same for one that answers, of what has no signs of a quote: an offer that is to be read has none.
const ANSWER_MIN_SHARE: usize = 10;
/// An answer says something itself with this many bytes.
const ANSWER_MIN_BYTES: usize = 15;
/// Lines from the author of what is answered to its subject.
const FIELDS_MAX: usize = 8;
/// Initials may stand before the sign of a quote (`AB> text`).
const INITIALS_MAX: usize = 5;

/// Text that is looked at; what comes later tells no copies apart.
pub(super) const TEXT_MAX_BYTES: usize = 24 * 1024;

/// As much of a text as is looked at.
pub(crate) fn beginning(text: &str) -> &str {
    text.get(..text.floor_char_boundary(TEXT_MAX_BYTES)).unwrap_or(text)
}

/// Whose lines of a text are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lines {
    /// What the text says itself.
    Own,
    /// What stands in an answer of somebody else's.
    Quoted,
    /// What stands below the text: a signature, the footer of a list.
    Below,
}

/// Gives the lines of a text that are its own to `take`, those that follow one another at once. When these are next to nothing, the
/// others are given too, for what they are; but what quotes without answering is taken for its own, as quoting would hide what is said.
pub(crate) fn own_lines<'a>(text: &'a str, is_answer: bool, mut take: impl FnMut(Lines, &'a str)) {
    let text = beginning(text);
    let mut lines = Vec::with_capacity(memchr_iter(b'\n', text.as_bytes()).count() + 1);
    lines.extend(lines_of(text));
    let found = Own::of(&lines, is_answer);
    let is_enough = found.places.len() == lines.len() || found.is_enough(&lines, is_answer);
    let below: usize = lines.iter().skip(found.end).map(|line| line.len()).sum();
    let mut own = found.places.iter().copied().peekable();
    let kinds = (0..lines.len()).map(|at| match own.next_if_eq(&at) {
        Some(_) => Some(Lines::Own),
        None if is_enough => None,
        None if is_answer => Some(Lines::Quoted),
        None if at >= found.end && below <= FOOTER_MAX_BYTES => Some(Lines::Below),
        None => Some(Lines::Own),
    });
    let (mut lines, mut start) = (kinds.zip(&lines).peekable(), 0);
    while let Some((kind, first)) = lines.next() {
        let mut end = start + first.len();
        while let Some((_, line)) = lines.next_if(|(next, _)| *next == kind) {
            end += 1 + line.len();
        }
        if let Some(kind) = kind {
            take(kind, text.get(start..end).unwrap_or_default());
        }
        start = end + 1;
    }
}

/// As `split('\n')`, which searches byte by byte.
fn lines_of(text: &str) -> impl Iterator<Item = &str> {
    let mut start = 0;
    memchr_iter(b'\n', text.as_bytes()).chain([text.len()]).map(move |end| {
        let line = text.get(start..end).unwrap_or_default();
        start = end.saturating_add(1);
        line
    })
}

/// The lines that a text has itself, and where they end.
struct Own {
    places: Vec<usize>,
    bytes: usize,
    end: usize,
}

impl Own {
    fn of(lines: &[&str], is_answer: bool) -> Own {
        let mut own = Own { places: Vec::with_capacity(lines.len()), bytes: 0, end: lines.len() };
        let mut carried = Carried::default();
        // Where there are several, they stand between parts of the text.
        let is_parted = is_answer && lines.iter().filter(|line| is_parting(line)).count() == 1;
        for (at, line) in lines.iter().enumerate() {
            let is_near_end = lines.len() - at <= FOOTER_MAX_LINES;
            let is_carried = (is_answer && carried.begins_at(line))
                || (is_parted && own.bytes >= ANSWER_MIN_BYTES && is_parting(line));
            if is_carried || ends_own(line) || (is_near_end && begins_footer(line)) {
                own.end = at;
                break;
            }
            if !is_quote(line) && !carried.is_told {
                own.bytes += line.trim_ascii().len();
                own.places.push(at);
            }
        }
        own
    }

    /// It is no answer with next to nothing of its own, and hides nothing by quoting.
    fn is_enough(&self, lines: &[&str], is_answer: bool) -> bool {
        let counted = lines.iter().filter(|line| !is_answer || !is_quote(line));
        let all: usize = counted.map(|line| line.trim_ascii().len()).sum();
        if is_answer {
            return self.bytes >= ANSWER_MIN_BYTES && self.bytes * ANSWER_MIN_SHARE >= all;
        }
        self.bytes * OWN_MIN_SHARE >= all
    }
}

/// Finds where an answer carries a message whose lines have no signs of a quote.
#[derive(Default)]
struct Carried {
    /// Lines in which its subject may follow its author.
    fields_left: usize,
    /// The last line that says something tells who wrote what follows.
    is_told: bool,
}

impl Carried {
    fn begins_at(&mut self, line: &str) -> bool {
        self.fields_left =
            if begins_with(line, &FROM) { FIELDS_MAX } else { self.fields_left.saturating_sub(1) };
        if line.trim_ascii().is_empty() {
            return false;
        }
        let was_told = std::mem::replace(&mut self.is_told, !is_quote(line) && tells_author(line));
        (was_told && !is_quote(line)) || (self.fields_left > 0 && begins_with(line, &SUBJECT))
    }
}

/// `On Sat, 20 Jul 2002, somebody wrote:` in any language: a date with its year, words after it, and a colon.
fn tells_author(line: &str) -> bool {
    let Some(line) = line.trim_ascii_end().strip_suffix(':') else { return false };
    let numbers = line.split(|c: char| !c.is_ascii_digit()).filter(|number| !number.is_empty());
    let is_year = |number: &str| number.len() == 4 && (number.starts_with("19") || number.starts_with("20"));
    let after = line.rsplit(|c: char| c.is_ascii_digit()).next().unwrap_or_default();
    numbers.clone().any(is_year) && numbers.count() > 1 && after.contains(char::is_alphabetic)
}

fn is_quote(line: &str) -> bool {
    let line = line.as_bytes().trim_ascii_start();
    let sign = line.iter().take(INITIALS_MAX + 1).position(|b| matches!(b, b'>' | b'|'));
    sign.and_then(|at| line.get(..at)).is_some_and(|initials| initials.iter().all(u8::is_ascii_alphanumeric))
}

/// The signature (`-- `), the footer of a list (a line of `_`), a message that is answered above.
fn ends_own(line: &str) -> bool {
    let line = line.trim_ascii();
    if !line.starts_with(['-', '_', ' ']) {
        return false;
    }
    if line == "--" || (line.len() >= RULE_MIN_CHARS && line.bytes().all(|b| b == b'_')) {
        return true;
    }
    let title = line.trim_matches(['-', ' ', '_']);
    title.len() < line.len() && title.eq_ignore_ascii_case("original message")
}

/// Fields that an answer carries before what it answers, without signs of a quote, in languages of mail programs.
const FROM: [&str; 5] = ["from:", "von:", "de:", "da:", "van:"];
const SUBJECT: [&str; 6] = ["subject:", "betreff:", "objet:", "asunto:", "oggetto:", "onderwerp:"];

fn begins_with(line: &str, names: &[&str]) -> bool {
    let line = line.trim_ascii().trim_start_matches('*');
    names.iter().any(|name| {
        line.get(..name.len()).is_some_and(|start| start.ends_with(':') && start.eq_ignore_ascii_case(name))
    })
}

fn is_parting(line: &str) -> bool {
    let line = line.trim_ascii();
    line.len() >= PARTING_MIN_CHARS && line.bytes().all(|byte| byte == b'-')
}

/// A line of one sign (`-`, `=`, `*`), which may have a title.
fn begins_footer(line: &str) -> bool {
    let sign = line.bytes().next().filter(|sign| sign.is_ascii_punctuation());
    sign.is_some_and(|sign| line.bytes().take_while(|byte| *byte == sign).count() >= RULE_MIN_CHARS)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn own(text: &str) -> Vec<&str> {
        own_of(text, false)
    }

    fn own_of(text: &str, is_answer: bool) -> Vec<&str> {
        let mut lines = Vec::new();
        own_lines(text, is_answer, |kind, text| {
            lines.extend(text.lines().filter(|line| kind == Lines::Own && !line.is_empty()))
        });
        lines
    }

    #[test]
    fn quotes_and_footers_are_not_own() {
        let reply = "I think so too.\n> You said\nAB> that\nBye\n-- \nMe\n";
        assert_eq!(own_of(reply, true), ["I think so too.", "Bye"]);
        assert_eq!(own_of("yes, of course\n-----Original Message-----\nno", true), ["yes, of course"]);
        let news = "All the news of the last days, in some more words than those below.";
        assert_eq!(own(&format!("{news}\n____________________\nlist info")), [news]);
        assert_eq!(own(&format!("{news}\n-------------------- A sponsor --~>\nbuy")), [news]);
        assert_eq!(own(&format!("{news}\n====================\nyou get this because")), [news]);
    }

    #[test]
    fn what_stands_below_is_given_when_the_rest_is_little() {
        let mut lines = Vec::new();
        own_lines("some words\n--\nthe offer that is to be read", false, |kind, text| {
            lines.push((kind, text))
        });
        assert_eq!(lines, [(Lines::Own, "some words"), (Lines::Below, "--\nthe offer that is to be read")]);
        let offer = "the offer".repeat(FOOTER_MAX_BYTES / 9 + 1);
        assert_eq!(own(&format!("some words\n--\n{offer}")), ["some words", "--", &offer]);
    }

    #[test]
    fn an_answer_may_carry_lines_without_signs() {
        let above = "I would rather not do that.\nOn Sat, 20 Jul 2002, somebody wrote:\n\nShall we?";
        assert_eq!(own_of(above, true), ["I would rather not do that."]);
        let between = "Am 20.07.2002 schrieb jemand:\n> Shall we?\nI would rather not do that.";
        assert_eq!(own_of(between, true), ["I would rather not do that."]);
        assert_eq!(own_of(above, false).len(), 3);
        for told in
            ["> As I said on 1 May 2002, this is what they wrote:", "These are the prices as of 2026-12-22:"]
        {
            let own = "I have never seen that, and would not try it again.";
            assert!(own_of(&format!("{told}\n{own}"), true).contains(&own), "{told} tells no author");
        }
        let parted = "I would rather not do that.\n-------------\nShall we?";
        assert_eq!(own_of(parted, true), ["I would rather not do that."]);
        assert_eq!(own_of(&format!("{parted}\n-------------\nNo."), true).len(), 5);
    }

    #[test]
    fn a_line_between_parts_ends_nothing() {
        let parts = format!("one\n--------------------\n{}", "two\n".repeat(FOOTER_MAX_LINES));
        assert_eq!(own(&parts).len(), FOOTER_MAX_LINES + 2);
    }

    #[test]
    fn who_quotes_all_hides_nothing() {
        assert_eq!(own("> buy this now\n> and that"), ["> buy this now", "> and that"]);
        assert_eq!(own(""), Vec::<&str>::new());
    }

    #[test]
    fn what_an_answer_carries_is_not_its_own() {
        let answer = "I do\n> who knows how this can be done in a day?\n> and who would do it for me?";
        assert_eq!(own_of(answer, true), ["I do"]);
        assert_eq!(own_of(answer, false).len(), 3);
        let office = "I know somebody.\nFrom: A\nTo: B\nSubject: Who\nwho knows how this can be done?";
        assert_eq!(own_of(office, true), ["I know somebody.", "From: A", "To: B"]);
        assert_eq!(own_of(office, false).len(), 5);
        // Mail about tickets has a subject of its own.
        assert_eq!(own_of("Ticket: 12\nSubject: Printer\nIt works again.", true).len(), 3);
    }
}
