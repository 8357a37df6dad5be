//! The hierarchy separator and namespace prefix with which an account's clients name its mailboxes.
//!
//! Stored names always have `/` and no prefix. `INBOX` and the mailboxes of other users never have the
//! prefix. Within a level, the separator of the other side becomes a character that resembles it.
//! Stored names are in NFC, and a level that an old server had in another form keeps that spelling.
//!
//! Invariant: the characters are permuted, so different stored names have different client names, and
//! [`FolderNaming::to_stored`] reverses [`FolderNaming::to_client`] up to normalization.

use crate::{MailboxName, SEPARATOR};
use estafette_record::{Decode, Encode};
use unicode_normalization::{UnicodeNormalization, is_nfc};

/// The first level of the names of other users' mailboxes.
pub const OTHER_USERS: &str = "Other Users";
/// The longest prefix in bytes.
const PREFIX_MAX_BYTES: usize = 64;
/// The most levels whose spelling is kept. Every node has them in memory.
const SPELLINGS_MAX: usize = 64;
/// Stands for `/` within a level of a stored name.
const DIVISION_SLASH: char = '\u{2215}';
/// The separators other than `/`, each with its substitute within a level of a client's name.
const SUBSTITUTES: [(char, char); 5] =
    [('.', '\u{2024}'), ('\\', '\u{29f5}'), ('^', '\u{2303}'), ('|', '\u{2223}'), (':', '\u{2236}')];

/// A separator and the prefix of the personal namespace (RFC 2342). The default is `/` without a prefix.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct FolderNaming {
    #[n(0)] separator: char,
    #[n(1)] prefix: String,
    /// The levels that clients know in a form other than NFC, such as `e` and U+0301 for `é`.
    #[n(2)] spellings: Option<Vec<String>>,
}

/// The reason why a separator or a prefix cannot be used.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NamingError {
    /// The separator is not supported.
    #[error("the folder separator must be one of / . \\ ^ | :")]
    Separator,
    /// The prefix is not a usable name followed by the separator.
    #[error(
        "the folder prefix must be a name of at most 64 bytes that ends with the separator, such as 'INBOX.'"
    )]
    Prefix,
}

impl Default for FolderNaming {
    fn default() -> FolderNaming {
        FolderNaming::stored().clone()
    }
}

impl FolderNaming {
    /// Validates a naming. `prefix` is empty, or ends with the separator.
    ///
    /// # Errors
    /// [`NamingError`] names the invalid argument.
    pub fn new(separator: char, prefix: &str) -> Result<FolderNaming, NamingError> {
        if separator != SEPARATOR && !SUBSTITUTES.iter().any(|(known, _)| *known == separator) {
            return Err(NamingError::Separator);
        }
        let bare = FolderNaming { separator, ..FolderNaming::default() };
        if prefix.is_empty() {
            return Ok(bare);
        }
        let is_usable = prefix.len() <= PREFIX_MAX_BYTES
            && prefix.ends_with(separator)
            && !prefix.contains(['*', '%'])
            && !is_unprefixed(prefix, separator);
        match MailboxName::parse(&bare.stored_level(prefix)) {
            Ok(root) if is_usable => {
                Ok(FolderNaming { prefix: format!("{}{separator}", bare.to_client(root.as_str())), ..bare })
            }
            _ => Err(NamingError::Prefix),
        }
    }

    /// The naming of stored names, which is the default.
    pub fn stored() -> &'static FolderNaming {
        static STORED: FolderNaming =
            FolderNaming { separator: SEPARATOR, prefix: String::new(), spellings: None };
        &STORED
    }

    /// The character between the levels of a client's name.
    pub fn separator(&self) -> char {
        self.separator
    }

    /// The prefix with its final separator, or the empty string.
    pub fn prefix(&self) -> &str {
        &self.prefix
    }

    /// Returns this separator and prefix with the spellings of `other`.
    #[must_use]
    pub fn with_spellings_of(self, other: &FolderNaming) -> FolderNaming {
        FolderNaming { spellings: other.spellings.clone(), ..self }
    }

    /// Returns a naming that also shows the levels of `path` as they are spelled there. `path` is a valid
    /// stored name, apart from normalization. `None` if nothing changes, or if 64 spellings are kept.
    pub fn with_spellings_in(&self, path: &str) -> Option<FolderNaming> {
        let mut naming = self.clone();
        for level in path.split(SEPARATOR).filter(|level| !is_nfc(level)) {
            let canonical: String = level.nfc().collect();
            if naming.spelled(&canonical) == canonical {
                let all = naming.spellings.get_or_insert_default();
                all.extend((all.len() < SPELLINGS_MAX).then(|| level.to_owned()));
            }
        }
        Some(naming).filter(|naming| naming != self)
    }

    fn spelled<'a>(&'a self, level: &'a str) -> &'a str {
        let mut all = self.spellings.iter().flatten().filter(|_| !level.is_ascii());
        all.find(|one| one.nfc().eq(level.chars())).map_or(level, String::as_str)
    }

    /// Whether clients see the stored names.
    pub fn is_default(&self) -> bool {
        self == FolderNaming::stored()
    }

    /// Converts a stored name. The empty name, which stands for the server, stays empty.
    pub fn to_client(&self, stored: &str) -> String {
        let mut name = if is_unprefixed(stored, SEPARATOR) { String::new() } else { self.prefix.clone() };
        for (position, level) in stored.split(SEPARATOR).enumerate() {
            name.extend((position > 0).then_some(self.separator));
            name.extend(self.spelled(level).chars().map(|c| self.permuted(c, 1)));
        }
        name
    }

    /// Converts a client's name without validating it. Returns `None` if it lacks the prefix.
    pub fn to_stored(&self, name: &str) -> Option<String> {
        if is_unprefixed(name, self.separator) {
            return Some(self.stored_level(name));
        }
        let (head, rest) = name.split_at_checked(self.prefix.len())?;
        let ignores_case = self.prefix.strip_suffix(self.separator) == Some("INBOX");
        (head == self.prefix || (ignores_case && head.eq_ignore_ascii_case(&self.prefix)))
            .then(|| self.stored_level(rest))
    }

    /// Converts a level of a client's name, or several levels with their separators.
    pub fn stored_level(&self, level: &str) -> String {
        level.chars().map(|c| self.permuted(c, 3)).collect()
    }

    /// Converts a name in a Sieve script, whose author may have seen either form. The client's form has
    /// priority, and may omit the prefix. `exists` is asked about stored names only in case of doubt.
    pub fn resolve(&self, name: &str, exists: impl Fn(&str) -> bool) -> String {
        if let Some(stored) = self.to_stored(name).filter(|_| !self.prefix.is_empty()) {
            return stored;
        }
        let converted = self.stored_level(name);
        let is_stored =
            converted != name && (name.contains(SEPARATOR) || exists(name)) && !exists(&converted);
        if is_stored { name.to_owned() } else { converted }
    }

    /// Moves a character along a cycle of four: one step towards the client, or three steps back.
    fn permuted(&self, c: char, steps: usize) -> char {
        let Some((_, substitute)) = SUBSTITUTES.iter().find(|(known, _)| *known == self.separator) else {
            return c;
        };
        let cycle = [DIVISION_SLASH, SEPARATOR, self.separator, *substitute];
        let place = cycle.iter().position(|member| *member == c);
        place.and_then(|place| cycle.get((place + steps) % cycle.len())).copied().unwrap_or(c)
    }
}

fn is_unprefixed(name: &str, separator: char) -> bool {
    name.is_empty() || name.eq_ignore_ascii_case("INBOX") || name.split(separator).next() == Some(OTHER_USERS)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_round_trip() {
        let naming = FolderNaming::new('.', "inbox.").unwrap();
        for (stored, client) in [
            ("", ""),
            ("INBOX", "INBOX"),
            ("Work/2024", "INBOX.Work.2024"),
            ("INBOX/Sub", "INBOX.INBOX.Sub"),
            ("v1.2/a\u{2215}b\u{2024}", "INBOX.v1\u{2024}2.a/b\u{2215}"),
            ("Other Users/a@b.c/INBOX", "Other Users.a@b\u{2024}c.INBOX"),
        ] {
            assert_eq!(naming.to_client(stored), client);
            assert_eq!(naming.to_stored(client).unwrap(), stored);
            assert_eq!(FolderNaming::default().to_client(stored), stored);
        }
        assert_eq!(naming.to_stored("Inbox.a").unwrap(), "a");
        assert_eq!(naming.to_stored("Archive"), None);
    }

    #[test]
    fn a_level_keeps_its_first_spelling() {
        let naming = FolderNaming::new('.', "").unwrap().with_spellings_in("a/E\u{301}te\u{301}").unwrap();
        assert_eq!(naming.to_client("Été/b/Été/Étés"), "E\u{301}te\u{301}.b.E\u{301}te\u{301}.Étés");
        assert_eq!(naming.with_spellings_in("Été/E\u{301}té"), None);
    }

    #[test]
    fn bad_namings_are_refused() {
        assert_eq!(FolderNaming::new('%', ""), Err(NamingError::Separator));
        for prefix in ["INBOX", "INBOX/", ".", "a..", "*.", "Other Users.", "a\n."] {
            assert_eq!(FolderNaming::new('.', prefix), Err(NamingError::Prefix), "{prefix}");
        }
    }

    #[test]
    fn scripts_may_use_either_form() {
        let naming = FolderNaming::new('.', "").unwrap();
        let exists = |name: &str| ["v1.2", "a.b", "a/b", "c\u{2215}d"].contains(&name);
        for (name, stored) in
            [("x.y", "x/y"), ("x/y", "x/y"), ("v1.2", "v1.2"), ("a.b", "a/b"), ("c/d", "c\u{2215}d")]
        {
            assert_eq!(naming.resolve(name, exists), stored);
        }
    }
}
