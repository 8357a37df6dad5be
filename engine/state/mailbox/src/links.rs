//! The keys by which a new email finds its thread (RFC 8621 §3).
//!
//! Two emails belong together if they share a message ID in `Message-ID`, `In-Reply-To` or
//! `References`, and have the same base subject. A link is a hash of both, so one lookup tests both
//! conditions. The proposer computes the links, because the state machine never reads a blob.

use crate::email::{LINKS_MAX, ThreadLinks};
use crate::error::Error;
use bytes::Bytes;
use estafette_mime::{HEADER_KEPT_MAX_BYTES, HeaderBlock, Structure, decode_words, fields};
use estafette_storage::{BlobHash, NewBlob};

/// The number of bytes of a subject that are compared.
const SUBJECT_MAX_BYTES: usize = 1024;
/// The longest word before a colon that counts as a prefix, such as `Re`, `Fwd` or `Antw`.
const PREFIX_MAX_CHARS: usize = 5;

impl ThreadLinks {
    /// Computes the links from the start of a message. Of a long `References` field, the first ID
    /// and the last ones count.
    pub fn of_header(header: &[u8]) -> ThreadLinks {
        const NAMES: [&str; 4] = ["Subject", "Message-ID", "In-Reply-To", "References"];
        let mut values: [Option<&[u8]>; 4] = [None; 4];
        for field in fields(header) {
            if let Some((_, value)) = NAMES.iter().zip(&mut values).find(|(name, _)| field.is(name)) {
                *value = value.or(Some(field.value()));
            }
        }
        let [subject, own, parent, references] = values.map(Option::unwrap_or_default);
        let first = [own, parent, references].into_iter().filter_map(|value| message_ids(value).next());
        let mut ids: Vec<&[u8]> = Vec::new();
        for id in first.chain(message_ids(references).rev()).chain(message_ids(parent)) {
            if ids.len() < LINKS_MAX && !ids.contains(&id) {
                ids.push(id);
            }
        }
        let subject = base_subject(&decode_words(subject, SUBJECT_MAX_BYTES));
        ids.into_iter().map(|id| link(&subject, id)).collect::<Vec<u64>>().into()
    }

    /// Computes the links of a message. This blocks if the header must be read from disk, which is
    /// not the case for a message in memory, nor usually for one with a structure.
    ///
    /// # Errors
    /// [`Error::Storage`] if the blob cannot be read.
    pub fn of_blob(blob: &NewBlob) -> Result<ThreadLinks, Error> {
        let row = blob.structure().filter(|_| blob.is_spooled());
        let structure = row.and_then(|row| Structure::decode(row.clone()).ok());
        if let Some(HeaderBlock::Kept(header)) = structure.as_ref().map(Structure::header) {
            return Ok(ThreadLinks::of_header(header));
        }
        Ok(match blob.read(0..HEADER_KEPT_MAX_BYTES as u64)?.as_slice() {
            [piece] => ThreadLinks::of_header(piece),
            pieces => ThreadLinks::of_header(&pieces.concat()),
        })
    }
}

/// The texts between angle brackets.
fn message_ids(value: &[u8]) -> impl DoubleEndedIterator<Item = &[u8]> {
    value.split_inclusive(|byte| *byte == b'>').filter_map(|part| {
        let part = part.strip_suffix(b">")?;
        let id = part.get(part.iter().rposition(|byte| *byte == b'<')? + 1..)?.trim_ascii();
        (!id.is_empty()).then_some(id)
    })
}

/// The subject in lower case, without white space, reply prefixes and list tags.
fn base_subject(subject: &str) -> String {
    let text: String = subject.chars().filter(|c| !c.is_whitespace()).flat_map(char::to_lowercase).collect();
    let mut rest = text.as_str();
    while let Some(shorter) = without_affix(rest) {
        rest = shorter;
    }
    rest.to_owned()
}

fn without_affix(text: &str) -> Option<&str> {
    if let Some(rest) = text.strip_suffix("(fwd)") {
        return Some(rest);
    }
    if let Some(tagged) = text.strip_prefix('[') {
        // A subject that is only a tag keeps it (RFC 5256 §2.1).
        return tagged.split_once(']').map(|(_, rest)| rest).filter(|rest| !rest.is_empty());
    }
    let (prefix, rest) = text.split_once([':', '\u{FF1A}'])?;
    // Some clients count the replies, as in `Re[2]:` or `Re^2:`.
    let word = prefix.trim_end_matches(|c: char| c.is_ascii_digit() || "[]()^*".contains(c));
    let is_prefix =
        (1..=PREFIX_MAX_CHARS).contains(&word.chars().count()) && word.chars().all(char::is_alphabetic);
    is_prefix.then_some(rest)
}

fn link(subject: &str, id: &[u8]) -> u64 {
    // The subject has no white space, so the separator is unambiguous.
    let mut text = format!("{subject} ").into_bytes();
    text.extend(id.iter().filter(|byte| !byte.is_ascii_whitespace()));
    BlobHash::of(&[Bytes::from(text)]).0.first_chunk().map_or(0, |start| u64::from_be_bytes(*start))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shared(one: &str, other: &str) -> bool {
        let [one, other] = [one, other].map(|header| ThreadLinks::of_header(header.as_bytes()));
        one.iter().any(|link| other.iter().any(|known| known == link))
    }

    #[test]
    fn prefixes_and_tags_are_not_part_of_the_subject() {
        let subjects = [
            "Lunch plans",
            "RE: lunch  plans",
            "Re[2]: Fwd: Lunch plans (fwd)",
            "[team] AW: [team] Lunch plans",
            "TR\u{a0}: Lunch plans",
            "回复：Lunch plans",
        ];
        for subject in subjects {
            assert_eq!(base_subject(subject), "lunchplans", "{subject}");
        }
        assert_eq!(base_subject("Re: [urgent]"), "[urgent]");
        assert_eq!(base_subject("Invoice: 12"), "invoice:12");
        assert_eq!(base_subject("12:30"), "12:30");
    }

    #[test]
    fn both_an_id_and_the_subject_must_match() {
        let first = "Subject: Caf\u{e9}\r\nMessage-ID: <1@a>\r\n\r\nReferences: <body@a>\r\n";
        assert!(shared(first, "subject: =?utf-8?q?Re:_Caf=C3=A9?=\r\nin-reply-to: Ann's <1@a> (x)\r\n"));
        assert!(shared(first, "Subject: Re: Caf\u{e9}\r\nReferences: <0@a>\r\n <1@\r\n a> <2@a>\r\n"));
        assert!(!shared(first, "Subject: Tea\r\nIn-Reply-To: <1@a>\r\n"));
        assert!(!shared(first, "Subject: Caf\u{e9}\r\nMessage-ID: <2@a>\r\nReferences: <body@a>\r\n"));
        assert!(!shared("Message-ID: <>\r\n", "Message-ID: <>\r\n"));
    }

    #[test]
    fn a_long_chain_keeps_its_root_and_its_end() {
        let chain: String = (0..100).map(|number| format!(" <{number}@a>")).collect();
        let reply = format!("Message-ID: <100@a>\r\nReferences:{chain}\r\n");
        assert_eq!(ThreadLinks::of_header(reply.as_bytes()).iter().count(), LINKS_MAX);
        for (number, is_linked) in [(0, true), (50, false), (92, true), (99, true), (100, true)] {
            assert_eq!(shared(&reply, &format!("Message-ID: <{number}@a>\r\n")), is_linked, "{number}");
        }
    }

    #[test]
    fn a_header_may_span_pieces() {
        let pieces = [&b"Received: x\r\nMessage-"[..], b"ID: <1@a>\r\n\r\nbody"].map(Bytes::from_static);
        let links = ThreadLinks::of_blob(&NewBlob::of(pieces.into())).unwrap();
        assert_eq!(links, ThreadLinks::of_header(b"Message-ID: <1@a>\r\n"));
        assert_eq!(links.iter().count(), 1);
    }
}
