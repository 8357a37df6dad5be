//! Translates mailbox names between an account's [`FolderNaming`] and their stored form.
//!
//! The parser and the encoder are the only callers, except for LIST and LSUB, whose hierarchy is that of
//! the client. A name outside all namespaces gets an empty first level. No mailbox can have such a name,
//! so each command treats it like any other invalid one, and a response can repeat it.

use super::command::Mailbox;
use estafette_types::{FolderNaming, SEPARATOR};
use unicode_normalization::UnicodeNormalization;

impl Mailbox {
    /// Converts a client's name; `None` if it is too long or contains forbidden characters.
    pub fn from_client(name: &str, naming: &FolderNaming) -> Option<Mailbox> {
        // The check keeps `INBOX.INBOX` from being a second name of `INBOX`.
        let folded = |text: &str| text.nfc().map(|c| c.to_ascii_lowercase()).collect::<String>();
        let is_exact = |stored: &String| {
            let shown = client_name(stored, naming);
            shown == name || folded(&shown) == folded(name)
        };
        Mailbox::new(&naming.to_stored(name).filter(is_exact).unwrap_or_else(|| format!("{SEPARATOR}{name}")))
    }

    /// The name that the client sees, in UTF-8.
    pub fn to_client(&self, naming: &FolderNaming) -> String {
        client_name(self.as_str(), naming)
    }

    /// Whether the client sees all personal mailboxes below this name, because it is their prefix.
    pub fn is_personal_root(&self, naming: &FolderNaming) -> bool {
        let root = naming.prefix().strip_suffix(naming.separator());
        root.is_some_and(|root| self.to_client(naming).trim_end_matches(naming.separator()) == root)
    }
}

fn client_name(stored: &str, naming: &FolderNaming) -> String {
    match stored.strip_prefix(SEPARATOR) {
        Some(outside) if !naming.prefix().is_empty() => outside.to_owned(),
        _ => naming.to_client(stored),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn every_name_of_a_client_round_trips(
            name in "(INBOX|Other Users|[./a\u{2215}\u{2024}]){0,6}",
            prefix in "(INBOX\\.|a\\.a\\.)?",
        ) {
            let naming = FolderNaming::new('.', &prefix).unwrap();
            prop_assert_eq!(Mailbox::from_client(&name, &naming).unwrap().to_client(&naming), name);
        }
    }
}
