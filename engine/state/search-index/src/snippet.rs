//! Search snippets (RFC 8621 §5): the subject and an excerpt of the body, with the matches marked.
//!
//! The result is HTML in which `<mark>` is the only element.

use crate::content::Content;
use crate::error::Error;
use estafette_fold::{continues_letter, fold};
use std::ops::Range;

/// The maximum size of a preview in bytes (RFC 8621 §5).
const PREVIEW_MAX_BYTES: usize = 255;
/// The bytes of text that a preview shows before the first match.
const LEAD_BYTES: usize = 40;
/// The bytes at the start of each text in which matches are marked.
const TEXT_MAX_BYTES: usize = 256 * 1024;
/// The number of matches of each term that are marked.
const MARKS_MAX: usize = 64;
const OPEN: &str = "<mark>";
const CLOSE: &str = "</mark>";

/// Where a search matches an email. A member is `None` if it has no match.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Snippet {
    /// The whole subject.
    pub subject: Option<String>,
    /// Up to 255 bytes around the first match in the body.
    pub preview: Option<String>,
    /// The attached file that matches best.
    pub file: Option<MatchedFile>,
}

/// An attached file whose text or name matches.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MatchedFile {
    /// Its name as plain text, which is empty if it has none.
    pub name: String,
    /// Up to 255 bytes around the first match in its text.
    pub preview: Option<String>,
}

/// The terms of a search, by the places in which they count. They are folded and not empty.
#[derive(Default)]
pub(crate) struct Terms<'a> {
    pub(crate) subject: Vec<&'a str>,
    pub(crate) body: Vec<&'a str>,
    pub(crate) file_names: Vec<&'a str>,
}

pub(crate) fn snippet(content: &mut Content<'_>, terms: &Terms<'_>, is_cold: bool) -> Result<Snippet, Error> {
    let Terms { subject, body, file_names } = terms;
    let mut snippet = Snippet { file: file_by_text(content, body)?, ..Snippet::default() };
    if !subject.is_empty() {
        content.header("Subject", &mut |text| {
            snippet.subject = marked(text, subject, usize::MAX, usize::MAX);
            snippet.subject.is_some()
        })?;
    }
    if !body.is_empty() && !is_cold {
        content.visible_body(&mut |text| {
            snippet.preview = marked(text, body, LEAD_BYTES, PREVIEW_MAX_BYTES);
            snippet.preview.is_some()
        })?;
    }
    if snippet.file.is_none() && !file_names.is_empty() && !is_cold {
        content.file_names(&mut |name| {
            let is_match = count_in(name, file_names) > 0;
            snippet.file = is_match.then(|| MatchedFile { name: name.to_owned(), preview: None });
            is_match
        })?;
    }
    Ok(snippet)
}

/// The first of the files whose text has the most terms.
fn file_by_text(content: &mut Content<'_>, terms: &[&str]) -> Result<Option<MatchedFile>, Error> {
    if terms.is_empty() {
        return Ok(None);
    }
    let counted = content.files()?.into_iter().map(|file| (count_in(&file.text, terms), file));
    let best = counted.rev().filter(|(count, _)| *count > 0).max_by_key(|(count, _)| *count);
    Ok(best.map(|(_, file)| MatchedFile {
        preview: marked(&file.text, terms, LEAD_BYTES, PREVIEW_MAX_BYTES),
        name: file.name,
    }))
}

/// The number of terms that a text contains.
fn count_in(text: &str, terms: &[&str]) -> usize {
    let text = fold(text);
    terms.iter().filter(|term| text.contains(**term)).count()
}

/// Up to `max_bytes` of HTML, from `lead_bytes` before the first match.
fn marked(text: &str, terms: &[&str], lead_bytes: usize, max_bytes: usize) -> Option<String> {
    let text = text.get(..text.floor_char_boundary(TEXT_MAX_BYTES))?;
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let marks = marks(&text, terms);
    let first = marks.iter().map(|mark| mark.start).min()?;
    let mut start = text.floor_char_boundary(first.saturating_sub(lead_bytes));
    if start > 0 {
        start += text.get(start..first)?.find(' ').map_or(0, |space| space + 1);
    }
    let mut html = String::new();
    let mut is_open = false;
    let mut buffer = [0; 4];
    let mut marks = marks.iter().peekable();
    let mut marked_until = 0;
    for (at, c) in text.char_indices().skip_while(|(at, _)| *at < start) {
        while let Some(mark) = marks.next_if(|mark| mark.start <= at) {
            marked_until = marked_until.max(mark.end);
        }
        let is_marked = at < marked_until;
        let tag = match (is_open, is_marked) {
            (false, true) => OPEN,
            (true, false) => CLOSE,
            _ => "",
        };
        let escaped = match c {
            '&' => "&amp;",
            '<' => "&lt;",
            '>' => "&gt;",
            c => c.encode_utf8(&mut buffer),
        };
        if html.len() + tag.len() + escaped.len() + if is_marked { CLOSE.len() } else { 0 } > max_bytes {
            break;
        }
        html.extend([tag, escaped]);
        is_open = is_marked;
    }
    html.push_str(if is_open { CLOSE } else { "" });
    Some(html)
}

/// The matches of the terms, by ascending start. They cover whole letters, with their accents.
fn marks(text: &str, terms: &[&str]) -> Vec<Range<usize>> {
    let mut folded = String::new();
    // The range in `text` of the letter from which each byte of `folded` comes.
    let mut origins = Vec::new();
    let starts = text.char_indices().skip(1).filter(|(_, c)| !continues_letter(*c)).map(|(at, _)| at);
    let mut start = 0;
    for end in starts.chain([text.len()]) {
        folded.push_str(&fold(text.get(start..end).unwrap_or_default()));
        origins.resize(folded.len(), start..end);
        start = end;
    }
    let original =
        |(at, term): (usize, &str)| Some(origins.get(at)?.start..origins.get(at + term.len() - 1)?.end);
    let matches = terms.iter().flat_map(|term| folded.match_indices(*term).take(MARKS_MAX));
    let mut marks: Vec<Range<usize>> = matches.filter_map(original).collect();
    marks.sort_unstable_by_key(|mark| mark.start);
    marks
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn matches_are_marked_in_the_original_text() {
        let whole = |text, terms| marked(text, terms, usize::MAX, usize::MAX);
        let html = whole("Große <Straße> &\r\n  Café", &["strasse", "asse>", "& cafe"]);
        assert_eq!(html.unwrap(), "Große &lt;<mark>Straße&gt;</mark> <mark>&amp; Café</mark>");
        let html = whole("L’Œu\u{ad}vre cafe\u{301} か\u{3099}き", &["l'oeuvre", "cafe", "か"]);
        assert_eq!(html.unwrap(), "<mark>L’Œu\u{ad}vre</mark> <mark>cafe\u{301}</mark> か\u{3099}き");
        assert_eq!(whole("one", &["two"]), None);
    }

    #[test]
    fn a_preview_is_short_and_well_formed() {
        let preview = |text: &str, term| marked(text, &[term], LEAD_BYTES, PREVIEW_MAX_BYTES).unwrap();
        let html = preview(&format!("{}needle {}", "lorem ".repeat(100), "é&".repeat(200)), "needle");
        assert!(html.starts_with("lorem ") && html.contains("lorem <mark>needle</mark> é&amp;"), "{html}");
        assert!((250..=255).contains(&html.len()));
        let html = preview(&format!("{}{}", "&".repeat(50), "東".repeat(200)), "東");
        assert!(html.ends_with("東</mark>") && html.len() <= 255, "{html}");
    }
}
