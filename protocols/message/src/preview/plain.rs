//! Reads plain text into lines, and removes what a converter has left of links, images and markup.

use super::{Line, replies};
use crate::visible_text;

/// A line of at least this many characters was probably wrapped, and continues in the next.
const WRAPPED_MIN_CHARS: usize = 56;
/// A line that has grown to this size is long enough for any rule, and is not continued.
const JOINED_MAX_BYTES: usize = 1000;
/// The most lines that are kept. A quotation counts as one.
const LINES_MAX: usize = 120;

/// Returns the first lines of a text. Those that a mailer has wrapped are joined.
pub(super) fn first_lines(text: &str) -> Vec<Line> {
    let mut lines: Vec<Line> = Vec::new();
    let mut is_wrapped = false;
    for raw in text.lines().map(str::trim) {
        let is_quoted = raw.starts_with('>');
        let may_continue = !raw.is_empty() && !is_quoted && !replies::begins_part(raw);
        let is_full = lines.len() >= LINES_MAX;
        match lines.last_mut() {
            Some(last) if last.text.is_empty() && raw.is_empty() => {}
            Some(last) if (last.is_quoted && is_quoted) || (is_wrapped && may_continue) => {
                if last.text.len() < JOINED_MAX_BYTES {
                    last.text.push(' ');
                    last.text.push_str(raw.trim_start_matches(['>', ' ']));
                }
            }
            _ if is_full => break,
            _ => {
                let text = raw.trim_start_matches(['>', ' ']).to_owned();
                lines.push(Line { text, is_quoted, has_unlinked_text: true, ..Line::default() });
            }
        }
        is_wrapped = !is_quoted && raw.chars().nth(WRAPPED_MIN_CHARS - 1).is_some();
    }
    lines.iter_mut().filter(|line| !line.is_quoted).for_each(remove_residue);
    lines
}

fn remove_residue(line: &mut Line) {
    line.links = line.text.matches("://").count();
    // A converter writes the target of a link in brackets, after its text.
    let last = line.text.trim_end_matches([')', '>', ']', ' ']);
    let target = last.rsplit(['(', '<', '[']).next().unwrap_or_default().trim_start();
    let ends_with_target = last.len() < line.text.len() && target.starts_with("http");
    // Markdown also shows where the text of a link begins.
    let has_text_before_link = line.text.contains("](") && !line.text.starts_with(['[', '!']);
    line.has_unlinked_text = !ends_with_target || has_text_before_link;
    if has_tags(&line.text) {
        line.text = visible_text(&line.text);
    }
    line.text = without_images(&line.text);
}

/// Whether a text has an end tag, a tag with attributes, a line break or a comment of HTML.
pub(super) fn has_tags(text: &str) -> bool {
    text.split('<').skip(1).any(|tag| {
        let name = tag.strip_prefix('/').unwrap_or(tag);
        let rest = name.trim_start_matches(|sign: char| sign.is_ascii_alphanumeric());
        let inside = rest.split('>').next().unwrap_or_default();
        let is_end = name.len() < tag.len() && rest.starts_with('>');
        let has_attributes = rest.starts_with(' ') && (inside.contains("=\"") || inside.contains("='"));
        let is_break = name.strip_suffix(rest).is_some_and(|name| name.eq_ignore_ascii_case("br"));
        tag.starts_with("!--") || (rest.len() < name.len() && (is_end || has_attributes || is_break))
    })
}

/// Removes `[Logo]` at the start of a line, `[image: Logo]` and `![Logo](URL)`. Of `[text](URL)`, the
/// text stays. Other brackets are the author's.
fn without_images(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    let mut has_words = false;
    let mut rest = text;
    while let Some((before, after)) = rest.split_once('[')
        && let Some((inside, after)) = after.split_once(']')
    {
        let is_link = ["(http", "(mailto:"].iter().any(|start| after.starts_with(start));
        let is_image = (is_link && before.ends_with('!'))
            || ["image", "cid:", "http", "!["].iter().any(|start| inside.starts_with(start));
        out.push_str(if is_image { before.trim_end_matches('!') } else { before });
        has_words |= super::words::cleaned(before).any(|word| word.contains(char::is_alphanumeric));
        if is_link && !is_image {
            out.push_str(inside);
        } else if is_image || !has_words {
            out.push(' ');
        } else {
            out.extend(["[", inside, "]"]);
        }
        rest = if is_link { after.split_once(')').map_or("", |(_, after)| after) } else { after };
    }
    out + rest
}
