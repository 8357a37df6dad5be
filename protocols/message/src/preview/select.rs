//! Chooses the words of a preview from the first lines of a text.

use super::words::{MAX_UNITS, cleaned, joined, split};
use super::{Line, boilerplate, replies};

/// A line of nothing but links is a menu or a button if each has at most this many words.
const LABEL_WORDS_MAX: usize = 4;
/// A hidden line with fewer words is no summary.
const SUMMARY_WORDS_MIN: usize = 2;
/// A summary of this many letters stands alone. A shorter one is followed by the visible text.
const SUMMARY_LETTERS_MIN: usize = 20;
/// So many short lines in capitals at the top of a text are its masthead.
const BANNERS_MIN: usize = 3;
/// The most words of one line that are examined.
const LINE_WORDS_MAX: usize = 200;
/// The most lines on either side of a line that count as its paragraph.
const PARAGRAPH_LINES_MAX: usize = 3;

/// Returns the sender's summary, or else the first sentences that the author wrote. It may be empty.
pub(super) fn own_words(lines: &[Line]) -> String {
    let mut summary: Vec<String> = Vec::new();
    let mut body: Vec<String> = Vec::new();
    // The number of lines so far, while all are short and in capitals.
    let mut banners = Some(0);
    let mut next = 0;
    while let Some(rest @ [line, following @ ..]) = lines.get(next..) {
        let index = next;
        next += 1;
        if line.is_quoted || line.text.is_empty() || (line.is_hidden && !body.is_empty()) {
            continue;
        }
        if let attribution @ 1.. = replies::attribution_lines(rest) {
            next = index + attribution;
            continue;
        }
        let is_header = replies::begins_header(rest) || replies::announces_header(&line.text, following);
        if !body.is_empty() && (is_header || line.text.trim() == "--") {
            break;
        }
        if is_header {
            // A message that is forwarded without a comment speaks for itself.
            next += following
                .iter()
                .take_while(|one| one.text.is_empty() || replies::is_field(&one.text))
                .count();
            continue;
        }
        let words = sentences(line, has_link(lines, index));
        if words.is_empty() || (body.is_empty() && boilerplate::is_date(&words) && has_more(following)) {
            continue;
        }
        if line.is_hidden {
            // Scripts without spaces have long words.
            if (words.len() >= SUMMARY_WORDS_MIN || !words.concat().is_ascii()) && !summary.ends_with(&words)
            {
                summary.extend(words);
            }
        } else if letters(&summary) >= SUMMARY_LETTERS_MIN {
            break;
        } else {
            if words.starts_with(&summary) && body.is_empty() {
                summary.clear();
            }
            let is_banner = words.len() <= LABEL_WORDS_MAX && !words.concat().contains(char::is_lowercase);
            if !is_banner && banners.take().is_some_and(|count| count >= BANNERS_MIN) && has_more(rest) {
                body.clear();
            }
            banners = banners.map(|count| count + 1);
            if !body.ends_with(&words) {
                body.extend(words);
            }
        }
        if summary.iter().chain(&body).map(|word| word.chars().count() + 1).sum::<usize>() > MAX_UNITS {
            break;
        }
    }
    summary.append(&mut body);
    // A row of dashes or dots is padding.
    summary.dedup_by(|word, previous| is_punctuation(word) && is_punctuation(previous));
    summary.pop_if(|word| word.chars().all(|sign| "-–—·•>".contains(sign)));
    joined(summary.iter().skip_while(|word| is_punctuation(word)))
}

fn is_punctuation(word: &str) -> bool {
    word.chars().all(|sign| sign.is_ascii_punctuation() || "·•—–»«".contains(sign))
}

/// The preview of a text without words of its own: its quotation, its links or its URLs.
pub(super) fn any_words(lines: &[Line]) -> String {
    let has_links = lines.iter().any(|line| line.links > 0);
    let is_shown = |line: &&Line| {
        let words: Vec<String> = cleaned(&line.text).take(LINE_WORDS_MAX).collect();
        !(line.is_hidden || (has_links && boilerplate::is_boilerplate(&words, true)))
    };
    let first = lines.iter().position(|line| !line.text.is_empty()).unwrap_or_default();
    let lines = lines.get(first..).unwrap_or_default();
    let shown = lines.iter().skip(replies::attribution_lines(lines)).filter(is_shown);
    joined(shown.flat_map(|line| split(&line.text)).filter(|word| word != ">"))
}

fn letters(words: &[String]) -> usize {
    words.iter().flat_map(|word| word.chars()).filter(|sign| sign.is_alphanumeric()).count()
}

/// Whether more follows than a name under a short answer.
fn has_more(lines: &[Line]) -> bool {
    lines
        .iter()
        .any(|line| !line.is_quoted && line.text.split_whitespace().nth(2 * LABEL_WORDS_MAX).is_some())
}

/// Whether the paragraph of a line has a link.
fn has_link(lines: &[Line], index: usize) -> bool {
    let (before, after) = lines.split_at_checked(index).unwrap_or_default();
    let is_text = |line: &&Line| !line.text.is_empty();
    let before = before.iter().rev().take(PARAGRAPH_LINES_MAX).take_while(is_text);
    before.chain(after.iter().take(PARAGRAPH_LINES_MAX).take_while(is_text)).any(|line| line.links > 0)
}

/// Returns the words of the sentences of a line that say something.
fn sentences(line: &Line, has_link: bool) -> Vec<String> {
    let words: Vec<String> = cleaned(&line.text).take(LINE_WORDS_MAX).collect();
    let count = words.iter().filter(|word| word.contains(char::is_alphanumeric)).count();
    let is_menu = !line.has_unlinked_text && line.links > 0 && count <= LABEL_WORDS_MAX * line.links;
    let is_style =
        line.text.split_once('{').is_some_and(|(_, rule)| rule.contains(':') && rule.contains([';', '}']));
    if is_menu || is_style || words.iter().all(|word| is_punctuation(word)) {
        return Vec::new();
    }
    let ends_sentence = |word: &String| word.ends_with(['.', '!', '?', '…']);
    let is_kept = |sentence: &&[String]| !boilerplate::is_boilerplate(sentence, has_link);
    words.split_inclusive(ends_sentence).filter(is_kept).flatten().cloned().collect()
}
