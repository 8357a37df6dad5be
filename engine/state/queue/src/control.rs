//! The scheduling state of a queue entry, and what operators have decided about it.

use crate::{DsnKind, Entry, LocalAction, RelayedCopy};
pub use estafette_model::{Hold, JournalReport, Transcript};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, DomainId};
use std::collections::{BTreeMap, BTreeSet};

/// The part of an [`Entry`] that version 3 of its encoding added. Maps are by recipient index.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Control {
    /// Whether this server wrote the message: a DSN, an auto-reply or a report.
    #[n(0)] pub generated: bool,
    /// Set while the entry is held. A held entry is neither sent nor expired.
    #[n(1)] pub hold: Option<Hold>,
    /// The time that the entry spent in earlier holds, in ms. It does not count as lifetime.
    #[n(2)] pub held_ms: u64,
    /// The schedule of pending recipients. One that is absent follows the entry's.
    #[n(3)] pub retries: BTreeMap<u32, Retry>,
    /// The `host:port` to which an operator has rerouted a recipient.
    #[n(4)] pub routes: BTreeMap<u32, String>,
    /// The recipients that the next DSNs report on. Later results wait for these DSNs, so that a
    /// DSN that is repeated after a crash covers the same recipients and has the same ID.
    #[n(5)] pub reporting: BTreeSet<u32>,
    /// Whether the delay DSN is due.
    #[n(6)] pub delay_dsn_due: bool,
    /// The destinations for which a [`Transcript`] is stored.
    #[n(7)] pub transcripts: BTreeSet<String>,
    /// The account on whose behalf the message leaves. Unlike the submitter, it entitles to no signature.
    #[n(8)] pub author: Option<AccountId>,
    /// The forwarders of the remote recipients that the sender did not name.
    #[cbor(n(9), default)] pub forwarders: BTreeMap<u32, Forwarders>,
    /// The account that a notice concerns, or the only one whose mail a journal report holds. Its erasure
    /// cancels the entry; its hold or purge does not.
    #[n(10)] pub about: Option<AccountId>,
    /// For a DSN or a notice, the domain in whose customer's share of the outgoing connections it counts.
    /// It is set only from cluster format 4 on.
    #[n(11)] pub charged_to: Option<DomainId>,
    /// Set for a journal report, which has one recipient. No journal exists before cluster format 4.
    #[n(12)] pub journal: Option<JournalReport>,
}

/// The account or the domain against whose limits a forwarded recipient counts.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Forwarder {
    /// The account; `None` for an alias.
    #[n(0)] pub account: Option<AccountId>,
    /// The domain of an alias. An account counts in the domain that it belongs to at the time.
    #[n(1)] pub domain: Option<DomainId>,
}

/// The hops by which a message reached a remote address.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Forwarders {
    /// Every account that passed the message on. A hold on any of them stops the copy.
    #[n(0)] pub accounts: Vec<AccountId>,
    /// The account or alias that names the remote address.
    #[n(1)] pub last: Forwarder,
    /// The action if the copy fails; `None` if an operator has cancelled it.
    #[n(2)] pub fallback: Option<Fallback>,
    /// When the copy gets a new From, which we sign; `None` if it must keep its own.
    #[n(3)] pub rewrite: Option<Rewrite>,
    /// The other accounts and aliases that name the address and share the copy, if there are any.
    #[n(4)] pub others: Option<Vec<(Forwarder, Fallback)>>,
    /// `Some(true)` if the copy is not spam for the operator, so that its forwarder and the provider sign
    /// it. It is set only from cluster format 4 on.
    #[n(5)] pub is_ham: Option<bool>,
    /// The group, if the address is a member of a mailing list. Such a copy has header fields of its own.
    /// No group is a list before cluster format 4.
    #[n(6)] pub list: Option<AccountId>,
}

impl Forwarders {
    /// Iterates over the owners that a failure of the copy concerns, each with its action.
    pub fn owners(&self) -> impl Iterator<Item = (Forwarder, Fallback)> {
        let others = self.others.iter().flatten().copied().filter(|_| self.fallback.is_some());
        self.fallback.map(|fallback| (self.last, fallback)).into_iter().chain(others)
    }
}

/// The action for the owner of a forward whose copy is refused or expires.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Fallback {
    /// The owner gets the message and a notice.
    #[n(0)] Keep,
    /// The owner gets only a notice, because a mailbox has the message.
    #[n(1)] Notify,
}

/// The condition under which a forwarded copy would fail DMARC with its original From.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum Rewrite {
    /// The copy has no valid signature of the author's domain.
    #[n(0)] Always,
    /// The copy has such a signature, which a conversion for the next server would break.
    #[n(1)] IfConverted,
}

/// The retry schedule of one recipient.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Retry {
    /// The number of delivery attempts so far.
    #[n(0)] pub attempts: u32,
    /// The time of the next attempt in ms since 1970, or 0 for immediately.
    #[n(1)] pub next_ms: u64,
}

impl Entry {
    /// Returns the account whose hold or suspension stops the whole entry.
    pub fn author(&self) -> Option<AccountId> {
        self.control.author.or(self.submitter)
    }

    /// Iterates over the indexes of the pending recipients whose copies have passed through `account`.
    pub fn forwarded_by(&self, account: AccountId) -> impl Iterator<Item = u32> {
        self.pending().map(|(index, _)| index).filter(move |index| {
            self.control.forwarders.get(index).is_some_and(|hops| hops.accounts.contains(&account))
        })
    }

    /// Returns the local address for which the message is forwarded to the recipient at `index`.
    pub fn written_to(&self, index: u32) -> Option<&Address> {
        match self.local_actions.get(&index)? {
            LocalAction::Forward(address) => Some(address),
            _ => None,
        }
    }

    /// Returns the copy for an old server that the recipient at `index` stands for.
    pub fn relayed(&self, index: u32) -> Option<&RelayedCopy> {
        match self.local_actions.get(&index)? {
            LocalAction::Relay(copy) => Some(copy),
            _ => None,
        }
    }

    /// Returns the schedule of the pending recipient at `index`.
    pub fn retry(&self, index: u32) -> Retry {
        let shared = Retry { attempts: self.attempts, next_ms: self.next_ms };
        self.control.retries.get(&index).copied().unwrap_or(shared)
    }

    /// Returns the `host:port` to which the recipient at `index` is rerouted.
    pub fn route(&self, index: u32) -> Option<&str> {
        self.control.routes.get(&index).map(String::as_str)
    }

    /// Returns the time from which the entry's lifetime is counted, in ms since 1970.
    pub fn start_ms(&self) -> u64 {
        self.created_ms.saturating_add(self.control.held_ms)
    }

    /// Returns whether any DSN is pending.
    pub fn owes_dsn(&self) -> bool {
        self.control.delay_dsn_due || self.recipients.iter().any(|recipient| recipient.owed.is_some())
    }

    /// Returns the indexes of the recipients that the next DSN of this kind reports on.
    pub fn next_dsn(&self, kind: DsnKind) -> Vec<u32> {
        let mut indexes = self.owing(kind);
        indexes.retain(|index| self.control.reporting.contains(index));
        indexes
    }

    /// Gives every pending recipient a schedule of its own, before those of some are changed.
    pub(crate) fn split_schedule(&mut self) {
        self.control.retries = self.pending().map(|(index, _)| (index, self.retry(index))).collect();
    }

    /// Restores the invariants of the derived fields after a change.
    pub(crate) fn normalize(&mut self) {
        let pending: BTreeSet<u32> = self.pending().map(|(index, _)| index).collect();
        self.control.retries.retain(|index, _| pending.contains(index));
        if !self.control.retries.is_empty() {
            self.split_schedule();
        }
        if let Some(next_ms) = self.control.retries.values().map(|retry| retry.next_ms).min() {
            self.next_ms = next_ms;
        }
        self.control.delay_dsn_due &= !self.delay_dsn_sent && !pending.is_empty();
        let owed = (0..).zip(&self.recipients).filter(|(_, recipient)| recipient.owed.is_some());
        let owed: BTreeSet<u32> = owed.map(|(index, _)| index).collect();
        self.control.reporting.retain(|index| owed.contains(index));
        if self.control.reporting.is_empty() {
            self.control.reporting = owed;
        }
    }
}
