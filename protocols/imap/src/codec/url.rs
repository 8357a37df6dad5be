//! Relative IMAP URLs of messages and their parts (RFC 5092), as CATENATE uses them (RFC 4469).

use super::command::Mailbox;
use super::fetch::{Partial, Section};
use super::parse;
use estafette_types::{FolderNaming, Uid, UidValidity};

/// The longest URL, in bytes. It admits the longest mailbox name in percent-encoding.
pub const URL_MAX_BYTES: usize = 4096;

/// `["/" mailbox [";UIDVALIDITY=" n]] "/;UID=" n ["/;SECTION=" section] ["/;PARTIAL=" range]`
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageUrl {
    /// The mailbox of the message.
    pub mailbox: Mailbox,
    /// The UIDVALIDITY that the mailbox must have.
    pub uid_validity: Option<UidValidity>,
    /// The message.
    pub uid: Uid,
    /// The section, as in FETCH BODY.
    pub section: Section,
    /// The byte range within the section.
    pub partial: Option<Partial>,
}

impl MessageUrl {
    /// Parses a URL. One that does not begin with a slash and a mailbox name is relative to
    /// `selected` (RFC 4469 §3). Returns `None` for an invalid URL, and for one with a server name.
    pub fn parse(url: &str, selected: Option<&Mailbox>, naming: &FolderNaming) -> Option<MessageUrl> {
        if url.starts_with("//") || url.get(..5).is_some_and(|start| start.eq_ignore_ascii_case("imap:")) {
            return None;
        }
        let mut segments = url.split(';').map(|segment| segment.strip_suffix('/').unwrap_or(segment));
        let mailbox = match segments.next()? {
            "" => selected?.clone(),
            path => {
                let name = percent_decoded(path.strip_prefix('/').unwrap_or(path))?;
                Mailbox::from_client(std::str::from_utf8(&name).ok()?, naming)?
            }
        };
        let mut segments = segments.peekable();
        let mut parameter = |name: &str| {
            let (key, value) = segments.peek().copied()?.split_once('=')?;
            segments.next_if(|_| key.eq_ignore_ascii_case(name)).map(|_| value)
        };
        let uid_validity = match parameter("UIDVALIDITY") {
            Some(value) => Some(UidValidity(value.parse().ok()?)),
            None => None,
        };
        let uid = Uid::new(parameter("UID")?.parse().ok()?)?;
        let section = match parameter("SECTION") {
            Some(value) => parse::section(&percent_decoded(value)?)?,
            None => Section::default(),
        };
        let partial = match parameter("PARTIAL") {
            Some(value) => Some(partial(value)?),
            None => None,
        };
        segments.next().is_none().then_some(MessageUrl { mailbox, uid_validity, uid, section, partial })
    }
}

/// `partial-range = number ["." nz-number]`
fn partial(text: &str) -> Option<Partial> {
    Some(match text.split_once('.') {
        Some((offset, length)) => Partial { offset: offset.parse().ok()?, length: length.parse().ok()? },
        None => Partial { offset: text.parse().ok()?, length: u64::MAX },
    })
}

fn percent_decoded(text: &str) -> Option<Vec<u8>> {
    let mut decoded = Vec::with_capacity(text.len());
    let mut bytes = text.bytes();
    while let Some(byte) = bytes.next() {
        if byte != b'%' {
            decoded.push(byte);
            continue;
        }
        let mut digit = || char::from(bytes.next()?).to_digit(16);
        decoded.push(u8::try_from(digit()? * 16 + digit()?).ok()?);
    }
    Some(decoded)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::fetch::SectionText;

    #[test]
    fn all_components_are_read() {
        let text = "/Entw%C3%BCrfe/a%3Bb;UIDVALIDITY=7/;uid=20/;section=1.2.MIME/;PARTIAL=3.4";
        let url = MessageUrl::parse(text, None, FolderNaming::stored()).unwrap();
        assert_eq!((url.mailbox.as_str(), url.uid.value()), ("Entwürfe/a;b", 20));
        assert_eq!(url.uid_validity.map(|validity| validity.0.get()), Some(7));
        assert_eq!((url.section.part.to_string(), url.section.text), ("1.2".into(), Some(SectionText::Mime)));
        assert_eq!(url.partial, Some(Partial { offset: 3, length: 4 }));
        for relative in [";UID=3", "/;UID=3"] {
            assert!(
                MessageUrl::parse(relative, Some(&Mailbox::inbox()), FolderNaming::stored())
                    .unwrap()
                    .mailbox
                    .is_inbox()
            );
        }
    }

    #[test]
    fn other_urls_are_rejected() {
        for text in [
            "",
            "/INBOX",
            "/;UID=3",
            "/INBOX/;UID=0",
            "/INBOX/;UID=1/;SECTION=nonsense",
            "/INBOX/;UID=1/;SECTION=1]",
            "/INBOX/;UID=1/;PARTIAL=",
            "/INBOX/;UID=1;URLAUTH=anonymous",
            "/IN%4/;UID=1",
            "/%FF/;UID=1",
            "//example.org/INBOX/;UID=1",
            "imap://example.org/INBOX/;UID=1",
        ] {
            assert_eq!(MessageUrl::parse(text, None, FolderNaming::stored()), None, "{text}");
        }
    }
}
