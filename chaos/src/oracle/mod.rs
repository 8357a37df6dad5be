//! The oracle checks the contents of mailboxes against the responses that clients received. It
//! performs no I/O and reads no clock. The invariants are:
//!
//! - An acknowledged message exists exactly once per recipient, byte for byte.
//! - An unanswered or deferred message exists at most once, and never partially.
//! - A rejected or incompletely sent message does not exist.
//! - A message that was seen remains until it is deleted, and a deleted message never reappears.
//! - UIDs are never reused and UIDVALIDITY is stable. UIDNEXT never decreases, and new messages get
//!   UIDs at or above its previous value.
//! - HIGHESTMODSEQ never decreases, and new or changed messages have a MODSEQ above its previous
//!   value.
//! - Flags are those of an acknowledged STORE, or of a STORE that was not answered.
//! - All nodes return the same state.

mod equal;
mod history;
mod numbers;
#[cfg(test)]
mod tests;
mod verify;
mod violation;

pub(crate) use equal::differences;
pub(crate) use history::{Account, ClientOutcome, Erased, Flags, Glimpse, Sent, Stored};
pub(crate) use verify::{Counts, Tolerance, Verdict};
pub(crate) use violation::Violation;

use crate::message::{Digest, MessageId};
use std::collections::{BTreeMap, BTreeSet};

/// What is in one mailbox, as a reader saw it.
#[derive(Clone, Debug)]
pub(crate) struct Reading {
    pub(crate) account: Account,
    pub(crate) uid_validity: u32,
    /// `None` if the protocol does not report it (POP3).
    pub(crate) uid_next: Option<u32>,
    pub(crate) highest_modseq: Option<u64>,
    /// In the order in which they were listed.
    pub(crate) found: Vec<Found>,
}

/// One message of a mailbox.
#[derive(Clone, Debug)]
pub(crate) struct Found {
    pub(crate) uid: u32,
    pub(crate) content: Content,
    /// `None` if the protocol does not report it (POP3).
    pub(crate) state: Option<State>,
}

/// The mutable state of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct State {
    pub(crate) flags: Flags,
    pub(crate) modseq: u64,
}

/// The result of reading a message.
#[derive(Clone, Debug)]
pub(crate) enum Content {
    /// Only the UID was listed.
    Listed,
    /// A test message, with the digest of the bytes read.
    Ours(MessageId, Digest),
    /// The listed size differs from the number of bytes read.
    WrongSize(MessageId),
    /// A message without a test identifier.
    Foreign,
    /// The server gave an error.
    Unreadable,
}

/// The result of reading a mailbox.
#[derive(Clone, Debug)]
pub(crate) enum Outcome {
    Read(Reading),
    /// The server gave an error for the mailbox as a whole.
    Refused(Account, String),
}

/// All recorded responses and readings.
#[derive(Clone, Debug, Default)]
pub(crate) struct Oracle {
    sent: BTreeMap<MessageId, Digest>,
    reported: BTreeMap<Account, BTreeMap<MessageId, ClientOutcome>>,
    mailboxes: BTreeMap<Account, Mailbox>,
}

/// The known state of a mailbox.
#[derive(Clone, Debug, Default)]
pub(crate) struct Mailbox {
    uid_validity: Option<u32>,
    /// UIDNEXT at the last complete reading. All messages below it are known.
    uid_next: u32,
    /// The highest UIDNEXT reported to any session.
    told_uid_next: u32,
    uids: BTreeMap<u32, MessageId>,
    /// Deleted messages by UID, and whether the deletion is confirmed.
    erased: BTreeMap<u32, (MessageId, bool)>,
    /// The highest MODSEQ reported to any session, and the highest at the last complete reading.
    told_modseq: u64,
    read_modseq: u64,
    states: BTreeMap<u32, Known>,
}

/// What is known of a message's flags.
#[derive(Clone, Debug, Default)]
struct Known {
    /// The flags as last read or stored, if any.
    flags: Option<Flags>,
    /// The state at the last reading.
    read: Option<State>,
    /// Flags of unanswered STORE commands. A reading does not resolve them, because a write whose
    /// fsync failed may take effect after a restart.
    unsure: BTreeSet<Flags>,
}

impl Oracle {
    /// Records delivery outcomes.
    pub(crate) fn record(&mut self, sent: impl IntoIterator<Item = Sent>) {
        for sent in sent {
            self.sent.insert(sent.id, sent.digest);
            for (account, reported) in sent.reported {
                self.reported.entry(account).or_default().insert(sent.id, reported);
            }
        }
    }

    /// Records deletions.
    pub(crate) fn record_erased(&mut self, erased: impl IntoIterator<Item = Erased>) {
        for Erased { account, uid, id, sure, .. } in erased {
            let of_uid = &mut self.mailboxes.entry(account).or_default().erased;
            let known = of_uid.get(&uid).is_some_and(|(_, sure)| *sure);
            of_uid.insert(uid, (id, sure || known));
        }
    }

    /// Records STORE commands, which must be in order within each account.
    pub(crate) fn record_stored(&mut self, stored: impl IntoIterator<Item = Stored>) {
        for Stored { account, uid, flags, sure } in stored {
            let known = self.mailboxes.entry(account).or_default().states.entry(uid).or_default();
            if sure {
                known.flags = Some(flags);
            } else {
                known.unsure.insert(flags);
            }
        }
    }

    /// Records the mailbox states reported to sessions.
    pub(crate) fn record_glimpses(&mut self, glimpses: impl IntoIterator<Item = Glimpse>) {
        for glimpse in glimpses {
            let mailbox = self.mailboxes.entry(glimpse.account).or_default();
            mailbox.uid_validity.get_or_insert(glimpse.uid_validity);
            mailbox.told_uid_next = mailbox.told_uid_next.max(glimpse.uid_next);
            mailbox.told_modseq = mailbox.told_modseq.max(glimpse.highest_modseq);
        }
    }

    /// Whether the message with this UID has been read before.
    pub(crate) fn knows(&self, account: Account, uid: u32) -> bool {
        self.mailboxes.get(&account).is_some_and(|mailbox| mailbox.uids.contains_key(&uid))
    }

    /// Records readings as the baseline for later comparisons.
    pub(crate) fn absorb<'a>(&mut self, outcomes: impl IntoIterator<Item = &'a Outcome>) {
        for outcome in outcomes {
            let Outcome::Read(reading) = outcome else { continue };
            let mailbox = self.mailboxes.entry(reading.account).or_default();
            mailbox.uid_validity = Some(reading.uid_validity);
            mailbox.uid_next = mailbox.uid_next.max(reading.uid_next.unwrap_or(0));
            for found in &reading.found {
                mailbox.uid_next = mailbox.uid_next.max(found.uid.saturating_add(1));
                if let Content::Ours(id, _) = found.content {
                    mailbox.uids.insert(found.uid, id);
                }
                if let Some(state) = found.state {
                    let known = mailbox.states.entry(found.uid).or_default();
                    known.flags = Some(state.flags);
                    known.read = Some(state);
                }
            }
            let modseq = reading.highest_modseq.unwrap_or(0);
            mailbox.read_modseq = mailbox.read_modseq.max(modseq);
            mailbox.told_modseq = mailbox.told_modseq.max(modseq);
            mailbox.settle(&reading.found.iter().map(|found| found.uid).collect());
        }
    }
}

impl Mailbox {
    /// Confirms the unanswered deletions of messages that are no longer listed. A listed message
    /// proves nothing, because a write whose fsync failed may take effect after a restart.
    fn settle(&mut self, listed: &BTreeSet<u32>) {
        for (uid, (_, sure)) in self.erased.iter_mut().filter(|(uid, _)| !listed.contains(uid)) {
            *sure = true;
            self.uids.remove(uid);
        }
        self.states.retain(|uid, _| listed.contains(uid));
    }
}
