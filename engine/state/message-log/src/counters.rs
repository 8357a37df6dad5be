//! Daily counters for each hosted address. Every shard counts the records that it stores, so the
//! figures of an address are the sum over all shards.

use crate::key::{self, Section};
use crate::{Error, FAMILY, Party, read};
pub use estafette_model::Grouping;
use estafette_record::{Decode, Encode};
use estafette_storage::{Direction, Read};
use estafette_types::{AccountId, DomainId, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

/// The traffic of an address. A message counts once for each envelope recipient.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Counters {
    /// Messages that were accepted for the address, including spam.
    #[n(0)] pub received: u64,
    /// Recipients that were accepted from the address.
    #[n(1)] pub sent: u64,
    /// Received messages that were classified as spam or as a virus.
    #[n(2)] pub spam: u64,
    /// Messages to the address that were rejected permanently.
    #[n(3)] pub rejected: u64,
    /// Sent messages whose delivery failed permanently.
    #[n(4)] pub bounced: u64,
    /// The size of the received messages.
    #[n(5)] pub received_bytes: u64,
    /// The size of the sent messages.
    #[n(6)] pub sent_bytes: u64,
}

impl Counters {
    /// Adds `other` to every counter.
    pub fn add(&mut self, other: &Counters) {
        self.received = self.received.saturating_add(other.received);
        self.sent = self.sent.saturating_add(other.sent);
        self.spam = self.spam.saturating_add(other.spam);
        self.rejected = self.rejected.saturating_add(other.rejected);
        self.bounced = self.bounced.saturating_add(other.bounced);
        self.received_bytes = self.received_bytes.saturating_add(other.received_bytes);
        self.sent_bytes = self.sent_bytes.saturating_add(other.sent_bytes);
    }
}

/// The name of one sum.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum Total {
    /// A day, counted from 1970.
    #[n(0)] Day(#[n(0)] u32),
    /// An address.
    #[n(1)] Address(#[n(0)] String),
    /// A domain; `None` for accounts without one.
    #[n(2)] Domain(#[n(0)] Option<DomainId>),
    /// An account. Storage is summed by account instead of by address.
    #[n(3)] Account(#[n(0)] AccountId),
}

/// Selects and groups counters.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub struct CountersQuery {
    /// The accounts, or whole domains, to include. A party with neither field includes everything.
    #[n(0)] pub parties: Vec<Party>,
    /// The accounts to leave out of these.
    #[n(1)] pub except: BTreeSet<AccountId>,
    /// Only this address, in lower case.
    #[n(2)] pub address: Option<String>,
    /// The days.
    #[n(3)] pub days: RangeInclusive<u32>,
    /// What to sum by.
    #[n(4)] pub grouping: Grouping,
}

impl CountersQuery {
    /// Whether `owner` is one of the accounts that are left out.
    pub fn omits(&self, owner: Party) -> bool {
        owner.account.is_some_and(|account| self.except.contains(&account))
    }
}

pub(crate) fn sum(
    rows: &dyn Read,
    shard: ShardId,
    query: &CountersQuery,
) -> Result<BTreeMap<Total, Counters>, Error> {
    let mut sums = BTreeMap::<Total, Counters>::new();
    let days = read::days(rows, shard, Section::Counters)?.into_iter().filter(|day| query.days.contains(day));
    for (day, party) in days.flat_map(|day| query.parties.iter().map(move |party| (day, party))) {
        let prefix = match (party.domain, party.account) {
            (None, None) => key::counters_of_day(shard, day),
            (Some(domain), None) => key::counters_of_day(shard, day).u64(domain.0),
            (_, Some(_)) => key::counters_of(shard, day, *party),
        };
        for row in rows.scan(FAMILY, prefix.range(), Direction::Forward)? {
            let row = row?;
            let parts = key::counter_in(&row.key).zip(crate::decode::<Counters>(&row.value));
            let ((owner, address), counters) = parts.ok_or_else(|| Error::Damaged(row.key.to_vec()))?;
            if !query.omits(owner) && query.address.as_ref().is_none_or(|wanted| wanted == address) {
                let total = match query.grouping {
                    Grouping::Day => Total::Day(day),
                    Grouping::Address => Total::Address(address.to_owned()),
                    Grouping::Domain => Total::Domain(owner.domain),
                };
                sums.entry(total).or_default().add(&counters);
            }
        }
    }
    Ok(sums)
}
