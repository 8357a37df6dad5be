//! Tags spam that is delivered to the inbox with a subject prefix and a warning text.
//!
//! Both tags are removed before a message is used for training, so that the filter learns only from
//! the sender's content.

use super::Text;
use bytes::{Bytes, BytesMut};
use estafette_mime::encode::encode_words;
use estafette_mime::{Field, fields};

/// The prefix of the MIME boundary that separates the warning from the original content.
const BOUNDARY: &str = "=_notice_";
/// The number of hexadecimal digits of the hash in the boundary.
const HASH_DIGITS: usize = 24;
/// A space as an encoded word. Plain white space between two encoded words is not displayed.
const ENCODED_SPACE: &str = "=?utf-8?q?_?= ";

/// Returns `text` as the prefix of a subject: unchanged if it is printable ASCII, and otherwise as
/// encoded words (RFC 2047).
pub fn subject_tag(text: &str) -> String {
    if text.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        return text.to_owned();
    }
    encode_words(text).join(" ")
}

impl Text {
    /// Prefixes the subject with `tag`, which is the output of [`subject_tag`]. A message without
    /// a subject gets `tag` as its subject. An empty tag changes nothing.
    pub fn tag_subject(&mut self, tag: &str) {
        if !self.whole || tag.is_empty() {
            return;
        }
        let mut header = BytesMut::with_capacity(self.header.len() + tag.len() + 16);
        let mut is_tagged = false;
        for field in fields(&self.header) {
            if is_tagged || !field.is("Subject") {
                header.extend_from_slice(field.raw());
                continue;
            }
            is_tagged = true;
            header.extend_from_slice(format!("Subject: {tag} ").as_bytes());
            let subject = field.value().trim_ascii_start();
            if tag.ends_with("?=") && subject.starts_with(b"=?") {
                header.extend_from_slice(ENCODED_SPACE.as_bytes());
            }
            header.extend_from_slice(subject);
            header.extend_from_slice(b"\r\n");
        }
        if !is_tagged {
            header.extend_from_slice(format!("Subject: {tag}\r\n").as_bytes());
        }
        self.header = header.freeze();
        if self.rest.is_empty() {
            self.rest.push(Bytes::from_static(b"\r\n"));
        }
    }

    /// Wraps the message in a multipart/mixed whose first part is `text` and whose second part is
    /// the unchanged content. Lines of `text` must not exceed 998 bytes (RFC 5322 §2.1.1). The
    /// boundary holds `name` and a hash of the content, so that a sender cannot put it into the
    /// message and thereby create parts that the filter has not seen.
    pub fn prepend_warning(&mut self, text: &str, name: &str) {
        if self.rest.is_empty() {
            return;
        }
        let mut hasher = blake3::Hasher::new();
        self.pieces().for_each(|piece| _ = hasher.update(piece));
        if let Some([before, after]) = self.wrap_header(text, name, hasher.finalize().as_bytes()) {
            self.rest.insert(0, before);
            self.rest.push(after);
        }
    }

    /// Changes only the header as [`Text::prepend_warning`] does, for a message whose body is not in
    /// memory. `hash` must cover the body. Returns what must follow the header, ahead of the empty
    /// line, and what must follow the body; `None` if the header is too long to be changed.
    pub fn wrap_header(&mut self, text: &str, name: &str, hash: &[u8; 32]) -> Option<[Bytes; 2]> {
        if !self.whole {
            return None;
        }
        let mut header = BytesMut::with_capacity(self.header.len() + 160);
        let mut content = BytesMut::new();
        for field in fields(&self.header).filter(|field| !field.is("MIME-Version")) {
            let to = if is_of_content(&field) { &mut content } else { &mut header };
            to.extend_from_slice(field.raw());
        }
        let hash = blake3::Hash::from_bytes(*hash).to_hex();
        let boundary = format!("{BOUNDARY}{name}_{:.HASH_DIGITS$}", hash.as_str());
        header.extend_from_slice(
            format!(
                "MIME-Version: 1.0\r\nContent-Type: multipart/mixed;\r\n\tboundary=\"{boundary}\"\r\n\
                 Content-Transfer-Encoding: 8bit\r\n"
            )
            .as_bytes(),
        );
        let text: String = text.lines().flat_map(|line| [line, "\r\n"]).collect();
        let first = format!(
            "\r\n--{boundary}\r\nContent-Type: text/plain; charset=utf-8\r\nContent-Transfer-Encoding: 8bit\r\n\r\n\
             {text}\r\n--{boundary}\r\n"
        );
        self.header = header.freeze();
        Some([[first.as_bytes(), &content[..]].concat().into(), format!("\r\n--{boundary}--\r\n").into()])
    }

    /// Reverses [`Text::tag_subject`] and [`Text::prepend_warning`]. `name` must be the value given
    /// to the latter. The original MIME-Version header is not restored, nor is the end of a
    /// truncated message.
    pub fn remove_tags(&mut self, tag: &str, name: &str) {
        let mut header = BytesMut::with_capacity(self.header.len());
        let boundary = format!("{BOUNDARY}{name}");
        let body = self.rest.concat();
        let inner = inner_part(&body, &boundary);
        for field in fields(&self.header) {
            let value = field.value().trim_ascii();
            if field.is("Subject")
                && let Some(subject) = value.strip_prefix(tag.as_bytes())
            {
                header.extend_from_slice(b"Subject: ");
                let subject = subject.trim_ascii_start();
                header.extend_from_slice(subject.strip_prefix(ENCODED_SPACE.as_bytes()).unwrap_or(subject));
                header.extend_from_slice(b"\r\n");
            } else if inner.is_none() || !(is_of_content(&field) || field.is("MIME-Version")) {
                header.extend_from_slice(field.raw());
            }
        }
        if let Some(inner) = inner {
            header.extend_from_slice(inner);
            *self = Text::split(vec![header.freeze()]);
        } else {
            self.header = header.freeze();
        }
    }
}

fn is_of_content(field: &Field<'_>) -> bool {
    field.raw().get(..8).is_some_and(|start| start.eq_ignore_ascii_case(b"content-"))
}

/// Returns the second part of a multipart whose boundary begins with `prefix`, with its header.
fn inner_part<'a>(body: &'a [u8], prefix: &str) -> Option<&'a [u8]> {
    let after_prefix = body.strip_prefix(format!("\r\n--{prefix}").as_bytes())?;
    let hash = after_prefix.get(..memchr::memmem::find(after_prefix, b"\r\n")?)?;
    let boundary = format!("{prefix}{}", str::from_utf8(hash).ok()?);
    let line = format!("\r\n--{boundary}\r\n");
    let first = body.strip_prefix(line.as_bytes())?;
    let at = memchr::memmem::find(first, line.as_bytes())?;
    let second = first.get(at + line.len()..)?;
    Some(second.strip_suffix(format!("\r\n--{boundary}--\r\n").as_bytes()).unwrap_or(second))
}

#[cfg(test)]
mod tests {
    use super::super::text::tests::{pieces, text};
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn subject_is_tagged() {
        let mut split = Text::split(pieces("Subject: a\r\n b\r\n\r\nbody", 5));
        split.tag_subject("SPAM:");
        assert_eq!(text(split.under([])), "Subject: SPAM: a\r\n b\r\n\r\nbody");
        let mut bare = Text::split(pieces("To: a\r\n\r\nbody", 5));
        bare.tag_subject("SPAM:");
        assert_eq!(text(bare.under([])), "To: a\r\nSubject: SPAM:\r\n\r\nbody");
    }

    #[test]
    fn a_tag_outside_ascii_is_encoded_and_can_be_removed() {
        let given = "Subject: =?utf-8?q?a?=\r\n\r\nbody";
        let tag = subject_tag("[é x]");
        let mut split = Text::split(pieces(given, 5));
        split.tag_subject(&tag);
        let expected = "=?utf-8?b?W8OpIHhd?= =?utf-8?q?_?= =?utf-8?q?a?=";
        assert_eq!(split.field("Subject").as_deref(), Some(expected));
        split.remove_tags(&tag, "1");
        assert_eq!(text(split.under([])), given);
        assert!(subject_tag(&"a😀".repeat(20)).split(' ').all(|word| word.len() <= 75));
    }

    #[test]
    fn warning_is_prepended_as_a_mime_part() {
        let given =
            "Subject: a\r\nContent-type: text/html;\r\n charset=x\r\nMIME-Version: 1.0\r\nTo: b\r\n\r\n<p>";
        let mut split = Text::split(pieces(given, 7));
        split.prepend_warning("Beware\nof it", "1");
        let hash = format!("_{:.HASH_DIGITS$}", blake3::hash(given.as_bytes()).to_hex().as_str());
        assert_eq!(
            text(split.under([])).replace(&hash, ""),
            "Subject: a\r\nTo: b\r\nMIME-Version: 1.0\r\nContent-Type: multipart/mixed;\r\n\tboundary=\"=_notice_1\"\r\n\
             Content-Transfer-Encoding: 8bit\r\n\r\n--=_notice_1\r\nContent-Type: text/plain; charset=utf-8\r\n\
             Content-Transfer-Encoding: 8bit\r\n\r\nBeware\r\nof it\r\n\r\n--=_notice_1\r\n\
             Content-type: text/html;\r\n charset=x\r\n\r\n<p>\r\n--=_notice_1--\r\n"
        );
    }

    #[test]
    fn a_sender_who_knows_the_queue_id_cannot_add_parts() {
        let mut split = Text::split(pieces("Subject: a\r\n\r\none\r\n--=_notice_1\r\n\r\ntwo\r\n", 7));
        split.prepend_warning("Beware", "1");
        assert_eq!(estafette_mime::Structure::of(split.under([])).parts().len(), 3);
    }

    proptest! {
        #[test]
        fn tags_can_be_removed(
            fields in "(To: a\r\n)?(Subject: [a-z]{1,5}(\r\n b)?\r\n)(Content-Type: text/html\r\n)?(X: y\r\n)?",
            body in "[a\r\n-]{0,40}",
            with_text: bool,
        ) {
            let given = format!("{fields}\r\n{body}");
            let mut split = Text::split(pieces(&given, 7));
            split.tag_subject("SPAM:");
            if with_text {
                split.prepend_warning("Beware", "1");
            }
            let mut marked = Text::split(split.under([]));
            marked.remove_tags("SPAM:", "1");
            let mut lines: Vec<_> = fields.split_inclusive("\r\n").collect();
            let given = text(marked.under([]));
            let end = format!("\r\n\r\n{body}");
            prop_assert!(given.ends_with(&end));
            lines.retain(|line| !given.contains(*line));
            prop_assert!(lines.is_empty(), "{:?} {}", lines, given);
        }
    }
}
