//! Contains the failure of a state machine on a committed command (decision 083).
//!
//! A replica that fails *stalls*: it applies nothing more, but still votes and stores entries. If all
//! voters stall at one entry, the leader appends a *verdict*, and each replica then sets the failing
//! command aside. Otherwise the stalled replica is rebuilt from the leader's snapshot.
//!
//! Invariants:
//! - Only a committed verdict makes a replica skip a command.
//! - A failure is durable before it is reported, and the replica never tries that command again. A
//!   report therefore stays true across restarts.
//! - A replica that has applied a command stalls at a verdict on it, and is rebuilt.
//! - An error of the disk stops the group. It is never reported as a failure.
//! - The commands that were set aside are replicated state. Only [`crate::Group::discard`] removes one.

pub(crate) mod rebuild;
pub(crate) mod resolve;
pub(crate) mod rows;
pub(crate) mod trial;

use std::collections::BTreeSet;
use std::fmt::{self, Write as _};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use estafette_record::{Decode, Encode};
use estafette_storage::BlobHash;
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};

use crate::NodeId;

/// The most accounts that a [`Subject`] names.
const ACCOUNTS_MAX: usize = 256;

/// The place of a command in its group's log. It is shown as `index.ordinal`.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Position {
    /// The index of the entry.
    #[n(0)] pub index: u64,
    /// The position of the command within the entry, starting at 0.
    #[n(1)] pub ordinal: u32,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{}", self.index, self.ordinal)
    }
}

/// Describes a command to operators, without any of its content.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Subject {
    /// The kind of command, such as `Deliver`.
    #[n(0)] pub kind: String,
    /// The IDs of the accounts that the command concerns.
    #[n(1)] pub accounts: BTreeSet<u64>,
}

impl Subject {
    /// Describes a command that concerns no particular account.
    #[must_use]
    pub fn named(kind: &str) -> Subject {
        Subject { kind: kind.to_owned(), accounts: BTreeSet::new() }
    }

    /// Describes a command by the name of its enum variant. At most 256 accounts are kept.
    pub fn of_variant(command: &dyn fmt::Debug, accounts: impl IntoIterator<Item = u64>) -> Subject {
        /// Keeps the first word, and then ends the formatting with an error.
        struct FirstWord(String);

        impl fmt::Write for FirstWord {
            fn write_str(&mut self, text: &str) -> fmt::Result {
                if self.0.is_empty() {
                    self.0.extend(text.chars().take_while(char::is_ascii_alphanumeric));
                }
                Err(fmt::Error)
            }
        }

        let mut kind = FirstWord(String::new());
        let _ = write!(kind, "{command:?}");
        Subject { kind: kind.0, accounts: accounts.into_iter().take(ACCOUNTS_MAX).collect() }
    }
}

impl Default for Subject {
    /// Describes a command that cannot be decoded.
    fn default() -> Subject {
        Subject::named("Unknown")
    }
}

/// The failure of a state machine on a command.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Failure {
    /// The place of the command in the log.
    #[n(0)] pub position: Position,
    /// The kind of the command, and its accounts.
    #[n(1)] pub subject: Subject,
    /// The error of the state machine.
    #[n(2)] pub cause: String,
    /// Whether this replica has applied the command, although the group has set it aside.
    #[n(3)] pub diverged: bool,
}

/// A command that all replicas have skipped. Its bytes and its blobs are kept.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SetAside {
    /// The failure on which the voters agreed.
    #[n(0)] pub failure: Failure,
    /// The hash and the length in bytes of each blob. The length is 0 if the leader lacked the blob.
    #[n(1)] pub blobs: Vec<(BlobHash, u64)>,
}

/// The content of an entry that this crate applies itself.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Directive {
    /// Sets a command of an earlier entry aside.
    #[n(0)] Verdict(#[n(0)] SetAside),
    /// Deletes a command that was set aside, and releases its blobs.
    #[n(1)] Discard(#[n(0)] Position),
    /// Sets a log's time that is ahead back to that of the entry. It needs cluster format 4.
    #[n(2)] Rewind,
}

/// The state that a replica's state machine shares with its other tasks.
#[derive(Default)]
pub(crate) struct Containment {
    /// The failure at which the replica is stalled.
    pub(crate) failure: watch::Sender<Option<Failure>>,
    /// Whether any command is set aside, so that proposals may need a trial.
    pub(crate) has_set_aside: AtomicBool,
    /// Held during a decision and during a rebuild, so that the author of a verdict stays stalled.
    deciding: tokio::sync::Mutex<()>,
    /// Held during a trial, so that only one scratch machine is loaded.
    trying: Arc<tokio::sync::Mutex<()>>,
    /// The members that have asked this node for a snapshot.
    rebuilds: Mutex<BTreeSet<NodeId>>,
    rebuild_requested: Notify,
}

impl Containment {
    pub(crate) fn is_stalled(&self) -> bool {
        self.failure.borrow().is_some()
    }

    pub(crate) fn failure(&self) -> Option<Failure> {
        self.failure.borrow().clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subject_has_nothing_of_the_content() {
        assert_eq!(Subject::of_variant(&Some("secret"), []), Subject::named("Some"));
    }

    #[test]
    fn directives_keep_their_format() {
        let position = Position { index: 9, ordinal: 2 };
        let subject = Subject { kind: "K".to_owned(), accounts: [7].into() };
        let failure = Failure { position, subject, cause: "c".to_owned(), diverged: false };
        let verdict = Directive::Verdict(SetAside { failure, blobs: Vec::new() });
        let bytes = b"\x82\x00\x82\x84\x82\x09\x02\x82\x61K\x81\x07\x61c\xf4\x80";
        assert_eq!(estafette_record::encode(&verdict), bytes);
        assert_eq!(estafette_record::encode(&Directive::Discard(position)), b"\x82\x01\x82\x09\x02");
        assert_eq!(estafette_record::encode(&Directive::Rewind), b"\x81\x02");
    }
}
