//! Separates the author's own text from quotes, signatures and list footers.
//!
//! Replies share their quotes, and list mail shares its footer. Neither makes messages duplicates.

use memchr::memchr_iter;

/// The shortest separator line before a list footer.
const RULE_MIN_CHARS: usize = 20;
/// The shortest line of `-` that separates a reply from the original message.
const PARTING_MIN_CHARS: usize = 10;
/// The most lines of a footer after a separator. Earlier separators just divide the text.
const FOOTER_MAX_LINES: usize = 16;
/// A longer trailer is content, not a footer.
const FOOTER_MAX_BYTES: usize = 600;
/// If the own text is less than 1/n of the whole, the rest is used too, because the content may be
/// disguised as a quote or a signature.
const OWN_MIN_SHARE: usize = 2;
/// The same limit for a reply, relative to its lines without quote markers.
const REPLY_MIN_SHARE: usize = 10;
/// The least own text of a reply.
const REPLY_MIN_BYTES: usize = 15;
/// The most lines from `From:` to `Subject:` in the header of an included message.
const FIELDS_MAX: usize = 8;
/// The longest initials before a quote marker (`AB> text`).
const INITIALS_MAX: usize = 5;

/// The prefix of a text that is used. The rest rarely distinguishes messages.
pub(super) const TEXT_MAX_BYTES: usize = 24 * 1024;

/// Truncates a text to [`TEXT_MAX_BYTES`].
pub(crate) fn beginning(text: &str) -> &str {
    text.get(..text.floor_char_boundary(TEXT_MAX_BYTES)).unwrap_or(text)
}

/// The origin of lines in a text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lines {
    /// The author's own text.
    Own,
    /// Text that a reply quotes.
    Quoted,
    /// A signature or a list footer.
    Below,
}

/// Passes each run of own lines to `take`. If there is very little own text, the other lines are
/// passed too, with their origin. Quotes in a message that is not a reply then count as own text.
pub(crate) fn own_lines<'a>(text: &'a str, is_reply: bool, mut take: impl FnMut(Lines, &'a str)) {
    let text = beginning(text);
    let mut lines = Vec::with_capacity(memchr_iter(b'\n', text.as_bytes()).count() + 1);
    lines.extend(lines_of(text));
    let found = Own::of(&lines, is_reply);
    let is_enough = found.places.len() == lines.len() || found.is_enough(&lines, is_reply);
    let below: usize = lines.iter().skip(found.end).map(|line| line.len()).sum();
    let mut own = found.places.iter().copied().peekable();
    let kinds = (0..lines.len()).map(|at| match own.next_if_eq(&at) {
        Some(_) => Some(Lines::Own),
        None if is_enough => None,
        None if is_reply => Some(Lines::Quoted),
        None if at >= found.end && below <= FOOTER_MAX_BYTES => Some(Lines::Below),
        None => Some(Lines::Own),
    });
    let mut lines = kinds.zip(&lines).peekable();
    let mut start = 0;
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

/// A faster equivalent of `split('\n')`.
fn lines_of(text: &str) -> impl Iterator<Item = &str> {
    let mut start = 0;
    memchr_iter(b'\n', text.as_bytes()).chain([text.len()]).map(move |end| {
        let line = text.get(start..end).unwrap_or_default();
        start = end.saturating_add(1);
        line
    })
}

/// The indexes and the size of the own lines, and the line at which the trailer starts.
struct Own {
    places: Vec<usize>,
    bytes: usize,
    end: usize,
}

impl Own {
    fn of(lines: &[&str], is_reply: bool) -> Own {
        let mut own = Own { places: Vec::with_capacity(lines.len()), bytes: 0, end: lines.len() };
        let mut carried = IncludedMessage::default();
        // Several separators divide sections, and do not introduce an original message.
        let is_parted = is_reply && lines.iter().filter(|line| is_parting(line)).count() == 1;
        for (at, line) in lines.iter().enumerate() {
            let is_near_end = lines.len() - at <= FOOTER_MAX_LINES;
            let is_carried = (is_reply && carried.begins_at(line))
                || (is_parted && own.bytes >= REPLY_MIN_BYTES && is_parting(line));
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

    /// Returns whether the own text is long enough to represent the message.
    fn is_enough(&self, lines: &[&str], is_reply: bool) -> bool {
        let counted = lines.iter().filter(|line| !is_reply || !is_quote(line));
        let all: usize = counted.map(|line| line.trim_ascii().len()).sum();
        if is_reply {
            return self.bytes >= REPLY_MIN_BYTES && self.bytes * REPLY_MIN_SHARE >= all;
        }
        self.bytes * OWN_MIN_SHARE >= all
    }
}

/// Detects the start of an original message that a reply includes without quote markers.
#[derive(Default)]
struct IncludedMessage {
    /// The number of lines within which `Subject:` may still follow `From:`.
    fields_left: usize,
    /// Whether the last non-empty line was an attribution.
    is_told: bool,
}

impl IncludedMessage {
    fn begins_at(&mut self, line: &str) -> bool {
        self.fields_left =
            if begins_with(line, &FROM) { FIELDS_MAX } else { self.fields_left.saturating_sub(1) };
        if line.trim_ascii().is_empty() {
            return false;
        }
        let was_told = std::mem::replace(&mut self.is_told, !is_quote(line) && is_attribution(line));
        (was_told && !is_quote(line)) || (self.fields_left > 0 && begins_with(line, &SUBJECT))
    }
}

/// Detects an attribution such as `On Sat, 20 Jul 2002, somebody wrote:` in any language: a date
/// with a year, then words, then a colon.
fn is_attribution(line: &str) -> bool {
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

/// Detects a signature delimiter (`-- `), a line of `_`, or an "Original Message" line.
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

/// The header names, in several languages, with which mail clients introduce an original message.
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

/// Detects a line that starts with a long run of one punctuation character.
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

    fn own_of(text: &str, is_reply: bool) -> Vec<&str> {
        let mut lines = Vec::new();
        own_lines(text, is_reply, |kind, text| {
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
    fn the_footer_is_used_if_the_own_text_is_short() {
        let mut lines = Vec::new();
        own_lines("some words\n--\nthe offer that is to be read", false, |kind, text| {
            lines.push((kind, text))
        });
        assert_eq!(lines, [(Lines::Own, "some words"), (Lines::Below, "--\nthe offer that is to be read")]);
        let offer = "the offer".repeat(FOOTER_MAX_BYTES / 9 + 1);
        assert_eq!(own(&format!("some words\n--\n{offer}")), ["some words", "--", &offer]);
    }

    #[test]
    fn unmarked_originals_in_replies_are_detected() {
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
    fn an_early_separator_is_not_a_footer() {
        let parts = format!("one\n--------------------\n{}", "two\n".repeat(FOOTER_MAX_LINES));
        assert_eq!(own(&parts).len(), FOOTER_MAX_LINES + 2);
    }

    #[test]
    fn a_fully_quoted_text_counts_as_own() {
        assert_eq!(own("> buy this now\n> and that"), ["> buy this now", "> and that"]);
        assert_eq!(own(""), Vec::<&str>::new());
    }

    #[test]
    fn the_original_in_a_reply_is_not_own_text() {
        let answer = "I do\n> who knows how this can be done in a day?\n> and who would do it for me?";
        assert_eq!(own_of(answer, true), ["I do"]);
        assert_eq!(own_of(answer, false).len(), 3);
        let office = "I know somebody.\nFrom: A\nTo: B\nSubject: Who\nwho knows how this can be done?";
        assert_eq!(own_of(office, true), ["I know somebody.", "From: A", "To: B"]);
        assert_eq!(own_of(office, false).len(), 5);
        // Ticket systems put a `Subject:` line in their own text.
        assert_eq!(own_of("Ticket: 12\nSubject: Printer\nIt works again.", true).len(), 3);
    }
}
