//! Lanes: the unit by which the queue is indexed and scheduled.
//!
//! A lane holds the mail of one owner for one destination, in order of due time. An entry is in one
//! lane for each destination of its pending recipients, so a slow destination delays neither other
//! entries nor the other recipients of the same entry (decision 035).

use crate::{Entry, LocalAction, Recipient};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Domain, DomainId, ReversePath};
use std::collections::BTreeMap;

/// Where the mail of a lane goes.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum Destination {
    /// Work that needs no remote server: local recipients, auto-replies and DSNs.
    #[n(0)] Local,
    /// A remote domain.
    #[n(1)] Remote {
        /// The domain of the recipients.
        #[n(0)] domain: Domain,
        /// The `host:port` to which an operator has rerouted them.
        #[n(1)] via: Option<String>,
    },
}

/// The mail of one owner for one destination.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct Lane {
    /// Where the mail goes.
    #[n(0)] pub destination: Destination,
    /// The account on whose behalf the mail is sent.
    #[n(1)] pub account: Option<AccountId>,
    /// The domain on whose behalf remote mail is sent: that of the forwarding address, or else that
    /// of the envelope sender. It selects the relay host and the source address pool.
    #[n(2)] pub sender: Option<Domain>,
    /// Whether the mail is forwarded.
    #[n(3)] pub forwarded: bool,
    /// For DSNs and notices to other servers, the domain that they concern. It selects no route.
    #[n(4)] pub charged_to: Option<DomainId>,
    /// Whether the mail that is charged to a domain consists of notices, and not of DSNs.
    #[cbor(n(5), default)] pub has_notices: bool,
}

impl Entry {
    /// Returns the lane of this entry's local recipients and DSNs.
    pub fn local_lane(&self) -> Lane {
        Lane {
            destination: Destination::Local,
            account: self.author(),
            sender: None,
            forwarded: false,
            charged_to: None,
            has_notices: false,
        }
    }

    /// Returns the lane of `recipient`, which has this `index` in the entry.
    pub fn lane(&self, index: u32, recipient: &Recipient) -> Lane {
        if let Some(copy) = self.relayed(index) {
            let domain = copy.to.domain.clone();
            let via = self.route(index).map(str::to_owned);
            return Lane { destination: Destination::Remote { domain, via }, ..self.local_lane() };
        }
        if recipient.local.is_some() {
            return self.local_lane();
        }
        let sender = match (self.local_actions.get(&index), &self.reverse_path) {
            (Some(LocalAction::Forward(address)), _) | (_, ReversePath::Address(address)) => {
                Some(address.domain.clone())
            }
            (_, ReversePath::Null) => None,
        };
        let domain = recipient.address.domain.clone();
        let via = self.route(index).map(str::to_owned);
        Lane {
            destination: Destination::Remote { domain, via },
            account: self.author(),
            sender,
            forwarded: recipient.forwarded,
            charged_to: self.control.charged_to,
            has_notices: self.control.charged_to.is_some()
                && self.control.about.is_some()
                && self.control.journal.is_none(),
        }
    }

    /// Returns the lanes that hold this entry, each with the due time in ms since 1970. A held
    /// entry is in no lane, unless a DSN is pending.
    pub fn lanes(&self) -> BTreeMap<Lane, u64> {
        let mut lanes = BTreeMap::new();
        for (index, recipient) in self.pending().filter(|_| self.control.hold.is_none()) {
            let next_ms = self.retry(index).next_ms;
            let due_ms = lanes.entry(self.lane(index, recipient)).or_insert(next_ms);
            *due_ms = next_ms.min(*due_ms);
        }
        if self.owes_dsn() {
            lanes.insert(self.local_lane(), 0);
        }
        lanes
    }
}
