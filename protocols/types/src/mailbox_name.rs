//! Mailbox names, their validation and their canonical form.
//!
//! A name is UTF-8 in NFC, with `/` as the hierarchy separator. A first level of `INBOX` is
//! case-insensitive, and all other levels are case-sensitive (RFC 9051 §5.1).

use std::fmt;
use unicode_normalization::{UnicodeNormalization, is_nfc};

/// The hierarchy separator.
pub const SEPARATOR: char = '/';
/// The longest name in bytes.
pub const NAME_MAX_BYTES: usize = 1024;
/// The longest level of a name in bytes.
pub const LEVEL_MAX_BYTES: usize = 255;
/// The maximum depth of a name.
pub const LEVELS_MAX: usize = 32;

/// The hidden mailboxes. Clients cannot use these names as a first level.
const QUARANTINE: &str = "#quarantine";
const FILES: &str = "#files";

/// A valid mailbox name in canonical form.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct MailboxName(String);

/// The reason why a string is not a valid mailbox name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NameError {
    /// The name or one of its levels is empty.
    #[error("the mailbox name has an empty hierarchy level")]
    Empty,
    /// The name exceeds [`NAME_MAX_BYTES`], [`LEVEL_MAX_BYTES`] or [`LEVELS_MAX`].
    #[error("the mailbox name is too long or too deep")]
    TooLong,
    /// The name contains a control character, a line separator or a byte order mark.
    #[error("the mailbox name has a character that is not allowed")]
    Character,
    /// The first level is the name of a hidden mailbox.
    #[error("the mailbox name is reserved by the server")]
    Reserved,
}

impl MailboxName {
    /// Validates a name and converts it to canonical form. One trailing separator is removed,
    /// because it only declares the intent to create children (RFC 9051 §6.3.4).
    ///
    /// # Errors
    /// Fails if the name is invalid. The names of hidden mailboxes are invalid here.
    pub fn parse(text: &str) -> Result<MailboxName, NameError> {
        if text.len() > NAME_MAX_BYTES {
            return Err(NameError::TooLong);
        }
        let text = text.strip_suffix(SEPARATOR).unwrap_or(text);
        let name: String = if is_nfc(text) { text.to_owned() } else { text.nfc().collect() };
        let bad = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{FEFF}');
        if name.chars().any(bad) {
            return Err(NameError::Character);
        }
        if matches!(name.split(SEPARATOR).next(), Some(QUARANTINE | FILES)) {
            return Err(NameError::Reserved);
        }
        if name.split(SEPARATOR).any(str::is_empty) {
            return Err(NameError::Empty);
        }
        let too_long = name.len() > NAME_MAX_BYTES
            || name.split(SEPARATOR).count() > LEVELS_MAX
            || name.split(SEPARATOR).any(|level| level.len() > LEVEL_MAX_BYTES);
        if too_long { Err(NameError::TooLong) } else { Ok(MailboxName(with_inbox(name))) }
    }

    /// `INBOX`.
    pub fn inbox() -> MailboxName {
        MailboxName("INBOX".to_owned())
    }

    /// The hidden mailbox that holds quarantined messages.
    pub fn quarantine() -> MailboxName {
        MailboxName(QUARANTINE.to_owned())
    }

    /// The hidden mailbox that holds the attachments of auto-replies.
    pub fn files() -> MailboxName {
        MailboxName(FILES.to_owned())
    }

    /// Whether the mailbox is internal to the server. Clients can neither list nor name it.
    pub fn is_hidden(&self) -> bool {
        self.0 == QUARANTINE || self.0 == FILES
    }

    /// Parses a name from a stored row or a Raft command, which may be that of a hidden mailbox.
    ///
    /// # Errors
    /// Fails if the name is otherwise invalid.
    pub fn stored(text: &str) -> Result<MailboxName, NameError> {
        match text {
            QUARANTINE => Ok(MailboxName::quarantine()),
            FILES => Ok(MailboxName::files()),
            _ => MailboxName::parse(text),
        }
    }

    /// The canonical text.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// True for `INBOX` itself.
    pub fn is_inbox(&self) -> bool {
        self.0 == "INBOX"
    }

    /// The parent in the hierarchy, if any.
    pub fn parent(&self) -> Option<MailboxName> {
        self.0.rsplit_once(SEPARATOR).map(|(parent, _)| MailboxName(parent.to_owned()))
    }

    /// Whether `self` is a descendant of `other`, at any depth.
    pub fn is_below(&self, other: &MailboxName) -> bool {
        self.0.strip_prefix(other.as_str()).is_some_and(|rest| rest.starts_with(SEPARATOR))
    }

    /// Returns the name that results from renaming `from` to `to`, where `from` is this name or an
    /// ancestor of it.
    ///
    /// # Errors
    /// Fails if the result is too long.
    pub fn moved(&self, from: &MailboxName, to: &MailboxName) -> Result<MailboxName, NameError> {
        let rest = self.0.strip_prefix(from.as_str()).unwrap_or_default();
        MailboxName::parse(&format!("{to}{rest}"))
    }
}

fn with_inbox(name: String) -> String {
    match name.split_once(SEPARATOR) {
        None if name.eq_ignore_ascii_case("INBOX") => "INBOX".to_owned(),
        Some((first, rest)) if first.eq_ignore_ascii_case("INBOX") => format!("INBOX{SEPARATOR}{rest}"),
        _ => name,
    }
}

impl fmt::Display for MailboxName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

estafette_record::as_text!(MailboxName, |name| &name.0);

impl TryFrom<String> for MailboxName {
    type Error = NameError;
    fn try_from(text: String) -> Result<MailboxName, NameError> {
        MailboxName::stored(&text)
    }
}

impl From<MailboxName> for String {
    fn from(name: MailboxName) -> String {
        name.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_have_one_form() {
        let canonical = |text| MailboxName::parse(text).unwrap().0;
        assert_eq!(canonical("inBox"), "INBOX");
        assert_eq!(canonical("inbox/Sub"), "INBOX/Sub");
        assert_eq!(canonical("Inboxes"), "Inboxes");
        assert_eq!(canonical("a/Inbox"), "a/Inbox");
        assert_eq!(canonical("Entwu\u{308}rfe/"), "Entwürfe");
        assert_eq!(canonical("a b/.. &~"), "a b/.. &~");
        assert_eq!(canonical("#1/100% done/5*"), "#1/100% done/5*");
    }

    #[test]
    fn bad_names_are_refused() {
        for text in ["", "/", "/a", "a//b", "a//"] {
            assert_eq!(MailboxName::parse(text), Err(NameError::Empty), "{text}");
        }
        for text in ["#quarantine", "#quarantine/", "#files/a"] {
            assert_eq!(MailboxName::parse(text), Err(NameError::Reserved), "{text}");
        }
        for text in ["a\0", "a\r\nb", "a\u{85}"] {
            assert_eq!(MailboxName::parse(text), Err(NameError::Character), "{text:?}");
        }
        for text in ["a".repeat(256), "a/".repeat(33), "abc/".repeat(300)] {
            assert_eq!(MailboxName::parse(&text), Err(NameError::TooLong));
        }
    }

    #[test]
    fn hierarchy_relations() {
        let name = |text| MailboxName::parse(text).unwrap();
        assert!(name("a/b/c").is_below(&name("a")));
        assert!(!name("ab").is_below(&name("a")));
        assert!(!name("a").is_below(&name("a")));
        assert_eq!(name("a/b").parent(), Some(name("a")));
        assert_eq!(name("a/b/c").moved(&name("a/b"), &name("x")).unwrap(), name("x/c"));
    }
}
