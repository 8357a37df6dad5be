//! The questions that a Sieve script can ask about an account.

use crate::{AccountRef, Error, MailboxName, SpecialUse, duplicates, read};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::Read;

/// The length in bytes at which the value of an annotation is truncated.
const VALUE_MAX_BYTES: usize = 8 * 1024;

/// A question about an account. Its answer is a text, or `None` if nothing is found.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum Lookup {
    /// Whether this mailbox exists and can hold messages. The text is empty.
    #[n(0)] Mailbox(#[n(0)] MailboxName),
    /// The name of the mailbox with this attribute.
    #[n(1)] SpecialUse(#[n(0)] SpecialUse),
    /// The value of an annotation (RFC 5464) of a mailbox, or else of the server, by lowercase name.
    #[n(2)] Annotation(#[n(0)] Option<MailboxName>, #[n(1)] String),
    /// Whether this [`crate::SeenId::hash`] is known. The text is empty.
    #[n(3)] Duplicate(#[cbor(n(0), with = "as_bytes")] [u8; 16]),
}

impl Lookup {
    /// Answers the question at the time `now_ms`, in ms since 1970.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn run<R: Read + ?Sized>(
        &self,
        rows: &R,
        at: AccountRef,
        now_ms: u64,
    ) -> Result<Option<String>, Error> {
        if read::account_row(rows, at)?.is_none() {
            return Ok(self.in_new_account());
        }
        let id = |name: &MailboxName| read::name(rows, at, name).map(|row| row.and_then(|row| row.mailbox));
        Ok(match self {
            Lookup::Mailbox(name) => id(name)?.map(|_| String::new()),
            Lookup::SpecialUse(wanted) => {
                let found =
                    read::names(rows, at)?.into_iter().find(|(_, row)| row.special_use == Some(*wanted));
                found.map(|(name, _)| name.as_str().to_owned())
            }
            Lookup::Annotation(mailbox, wanted) => {
                let mailbox = mailbox.as_ref().map(id).transpose()?;
                if mailbox == Some(None) {
                    return Ok(None);
                }
                let found = read::annotations(rows, at, mailbox.flatten())?
                    .into_iter()
                    .find(|(name, _)| name == wanted);
                found.map(|(_, value)| {
                    String::from_utf8_lossy(value.get(..VALUE_MAX_BYTES).unwrap_or(&value)).into()
                })
            }
            Lookup::Duplicate(hash) => duplicates::is_known(rows, at, hash, now_ms)?.then(String::new),
        })
    }

    /// The answer for an account whose first command has yet to create the default mailboxes.
    fn in_new_account(&self) -> Option<String> {
        match self {
            Lookup::Mailbox(name) => {
                let is_default =
                    SpecialUse::DEFAULTS.iter().any(|default| default.default_name() == name.as_str());
                (name.is_inbox() || is_default).then(String::new)
            }
            Lookup::SpecialUse(wanted) => {
                SpecialUse::DEFAULTS.contains(wanted).then(|| wanted.default_name().to_owned())
            }
            Lookup::Annotation(..) | Lookup::Duplicate(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Action, Command, Context};
    use estafette_storage::{Settings, Store, Transaction};
    use estafette_types::{AccountId, MailboxId, ShardId};

    #[test]
    fn lookups_find_mailboxes_and_annotations() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let mut tx = store.transaction();
        let at = AccountRef { shard: ShardId(1), account: AccountId(7) };
        let name = |name| MailboxName::parse(name).unwrap();
        let note = |mailbox| Lookup::Annotation(mailbox, "/private/a".to_owned());
        let lookups = [
            Lookup::Mailbox(name("Sent")),
            Lookup::SpecialUse(SpecialUse::Junk),
            Lookup::Mailbox(name("a")),
            Lookup::Mailbox(name("a/b")),
            note(None),
            note(Some(name("INBOX"))),
            note(Some(name("missing"))),
        ];
        let answers = |tx: &Transaction| {
            lookups.each_ref().map(|lookup| lookup.run(tx, at, 0).unwrap().unwrap_or_else(|| "-".to_owned()))
        };
        assert_eq!(answers(&tx), ["", "Junk", "-", "-", "-", "-", "-"]);
        let annotate = |mailbox, value: &str| Action::SetAnnotations {
            mailbox,
            entries: vec![("/private/A".to_owned(), Some(value.into()))],
        };
        let create = Action::Create { name: name("a/b"), special_use: None };
        let orphan = Action::Delete { name: name("a") };
        for action in [create, orphan, annotate(None, "server"), annotate(Some(MailboxId(1)), "inbox")] {
            let context = Context { shard: at.shard, time_ms: 1_790_000_000_000, time_in_doubt: false };
            crate::apply(&context, &Command::new(at.account, action), &mut tx, &mut Vec::new()).unwrap();
        }
        assert_eq!(answers(&tx), ["", "Junk", "-", "", "server", "inbox", "-"]);
    }
}
