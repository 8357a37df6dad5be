//! PREVIEW (RFC 8970): the beginning of the text that a reader sees, without quoted lines.

use bytes::Bytes;
use estafette_imap::session::request::Message;
use estafette_mailstore::{AccountSession, Error};
use estafette_message::TextPart;
use estafette_mime::{Kind, Part, Structure, decode_text};
use estafette_storage::BlobHash;
use std::ops::Range;

/// The length of a preview in characters (RFC 8970 §3.3).
const PREVIEW_MAX_CHARS: usize = 200;
/// The number of bytes that are read of plain text.
const PLAIN_MAX_BYTES: u64 = 16 * 1024;
/// The number of bytes that are read of HTML, whose text often follows a long style sheet.
const HTML_MAX_BYTES: u64 = 128 * 1024;
/// The number of messages whose text is in memory at once.
const GROUP_MESSAGES: usize = 16;

/// Adds the previews to messages that were fetched with their structure.
pub(super) async fn fill(session: &AccountSession, messages: &mut [Message]) -> Result<(), Error> {
    for group in messages.chunks_mut(GROUP_MESSAGES) {
        let (mut owners, mut parts, mut ranges) = (Vec::new(), Vec::new(), Vec::new());
        for message in group {
            let Some(part) = message.structure.as_deref().and_then(text_part) else { continue };
            ranges.push((BlobHash(message.blob_key.0), beginning(part)));
            parts.push(part.clone());
            owners.push(message);
        }
        let bodies = session.read_ranges(ranges).await?;
        let decode =
            move || parts.iter().zip(&bodies).map(|(part, body)| preview(part, body)).collect::<Vec<_>>();
        let previews = tokio::task::spawn_blocking(decode).await.map_err(|_| Error::Unexpected)?;
        for (message, text) in owners.into_iter().zip(previews) {
            message.preview = Some(text);
        }
    }
    Ok(())
}

fn is_html(part: &Part) -> bool {
    part.subtype.eq_ignore_ascii_case(b"html")
}

fn beginning(part: &Part) -> Range<u64> {
    let limit = if is_html(part) { HTML_MAX_BYTES } else { PLAIN_MAX_BYTES };
    part.body_start..part.body_end.min(part.body_start.saturating_add(limit))
}

/// The first inline part with plain text or HTML. Attachments, attached messages and empty
/// alternatives are skipped.
fn text_part(structure: &Structure) -> Option<&Part> {
    let mut next = 0;
    for (index, part) in (0_u32..).zip(structure.parts()) {
        let is_attached =
            part.disposition.as_ref().is_some_and(|it| it.kind.eq_ignore_ascii_case(b"attachment"));
        let is_text = part.media_type.eq_ignore_ascii_case(b"text")
            && (is_html(part) || part.subtype.eq_ignore_ascii_case(b"plain"));
        if index < next {
            continue;
        } else if is_attached || part.kind == Kind::Message {
            next = part.subtree_end;
        } else if is_text && (index == 0 || part.octets() > "\r\n".len() as u64) {
            return Some(part);
        }
    }
    None
}

fn preview(part: &Part, body: &[Bytes]) -> String {
    let text = decode_text(part, body, usize::MAX).text;
    if is_html(part) {
        return shortened(TextPart::read(text, true).0.visible().lines());
    }
    let own = shortened(text.lines().filter(|line| !line.starts_with('>')));
    if own.is_empty() { shortened(text.lines()) } else { own }
}

/// Joins the words with single spaces, up to the length of a preview.
fn shortened<'a>(lines: impl Iterator<Item = &'a str>) -> String {
    // Newsletters pad their preheader with invisible characters.
    let is_blank = |c: char| c.is_whitespace() || c.is_control();
    let is_invisible = |c: char| matches!(c, '\u{ad}' | '\u{34f}' | '\u{200b}'..='\u{200d}' | '\u{feff}');
    let words = lines.flat_map(|line| line.split(is_blank)).filter(|word| !word.chars().all(is_invisible));
    let text: String = words.flat_map(|word| word.chars().chain([' '])).take(PREVIEW_MAX_CHARS).collect();
    text.trim_end().to_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(message: &str) -> String {
        let structure = Structure::of([message]);
        let Some(part) = text_part(&structure) else { return String::new() };
        let range = beginning(part);
        let [start, end] = [range.start, range.end].map(|at| usize::try_from(at).unwrap());
        preview(part, &[Bytes::copy_from_slice(&message.as_bytes()[start..end])])
    }

    #[test]
    fn plain_text_loses_its_quotes_and_is_cut_between_characters() {
        assert_eq!(of("Subject: x\r\n\r\n> Lunch?\r\n\r\nYes,\t at\r\nnoon.\r\n"), "Yes, at noon.");
        assert_eq!(of("Subject: x\r\n\r\n> Only a quote\r\n"), "> Only a quote");
        assert_eq!(of(&format!("Subject: x\r\n\r\n{}", "é".repeat(300))), "é".repeat(200));
        assert_eq!(of("Subject: x\r\n\r\nOK"), "OK");
        assert_eq!(of("Content-Type: image/png\r\n\r\nPNG data"), "");
    }

    #[test]
    fn the_inline_body_wins_over_attachments() {
        let message = "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n\
            --b\r\nContent-Disposition: attachment\r\n\r\nattached\r\n\
            --b\r\nContent-Type: message/rfc822\r\n\r\nSubject: y\r\n\r\nenclosed\r\n\
            --b\r\n\r\n\r\n\
            --b\r\nContent-Type: text/html; charset=iso-8859-1\r\nContent-Transfer-Encoding: quoted-printable\r\n\r\n\
            <title>Title</title><p style=3D\"display:none\">hidden</p><p>C<b>af</b>=E9 &amp; tea</p>\r\n--b--\r\n";
        assert_eq!(of(message), "Café & tea");
    }
}
