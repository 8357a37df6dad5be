//! The evidence against a campaign besides its count: the origin of its unauthenticated copies, and
//! the senders that users complained about. Also holds the copies that wait for such evidence.
//!
//! Invariant: every collection is bounded, and ordered by the log alone.

use super::{COMPLAINTS_MIN, REPORTERS_MAX};
use crate::attribution::Variant;
use estafette_record::{Decode, Encode, as_bytes};
use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

/// The number of unrelated networks from which on a campaign is distributed, as a botnet's is.
const NETWORKS_MIN: usize = 5;
/// The most clients that are tracked per campaign, and per network within it.
const SOURCES_MAX: usize = 32;
const SOURCES_PER_NETWORK_MAX: usize = 4;

/// The hash of an authenticated domain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(transparent)]
pub struct DomainHash(u64);

impl DomainHash {
    /// Hashes a domain name, which must be in lower case.
    pub fn of(domain: &str) -> DomainHash {
        let hash = blake3::hash(domain.as_bytes());
        DomainHash(hash.as_bytes().first_chunk().copied().map_or(0, u64::from_le_bytes))
    }
}

/// The development of a campaign that makes a delivered copy spam. Each one requires that the
/// campaign has reached the bulk threshold.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Trigger {
    /// Nothing more: the copy has other evidence against it, or its owner's policy is strict.
    #[n(0)] Count,
    /// Unauthenticated copies come from many networks or from a client that hit a spamtrap.
    /// An abnormal complaint rate fires this trigger too.
    #[n(1)] Origin,
    /// The complaint rate is abnormal.
    #[n(2)] Complaints,
    /// The complaint rate is abnormal, and this domain sent the copies that were reported most.
    #[n(3)] ComplaintsAbout(#[n(0)] DomainHash),
    /// Several senders without a history have sent this variant of the text, or the complaint rate is
    /// abnormal. It requires the cluster format of version 0.2.
    #[n(4)] Strangers(#[n(0)] Variant),
    /// [`Trigger::Origin`] or [`Trigger::Strangers`]. It requires the same format.
    #[n(5)] OriginOrStrangers(#[n(0)] Variant),
}

impl as_bytes::Plain for Trigger {}

#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub(super) struct Signals {
    /// Whether the campaign has reached the bulk threshold, so that clawback may run.
    #[n(0)] pub(super) is_bulk: bool,
    /// Whether one of the sources hit a spamtrap.
    #[n(1)] pub(super) has_spamtrap_hit: bool,
    /// The number of unauthenticated messages.
    #[n(2)] unauthenticated: u32,
    /// Their clients, each with its number of messages.
    #[n(3)] sources: Vec<(IpAddr, u32)>,
    /// The time of each spam report, and the authenticated domain of the reported copy.
    #[n(4)] reports: BTreeMap<u64, (u64, Option<DomainHash>)>,
    /// The account ID, the delivery ID and the trigger of the copies that are not spam so far.
    #[cbor(n(5), with = "as_bytes")] pub(super) waiting: Vec<(u64, [u8; 16], Trigger)>,
}

/// Returns whether two addresses share a /16 (IPv4) or a /32 (IPv6), as those of one provider do.
fn is_related(one: IpAddr, other: IpAddr) -> bool {
    match (one, other) {
        (IpAddr::V4(one), IpAddr::V4(other)) => one.to_bits() >> 16 == other.to_bits() >> 16,
        (IpAddr::V6(one), IpAddr::V6(other)) => one.to_bits() >> 96 == other.to_bits() >> 96,
        _ => false,
    }
}

impl Signals {
    /// Counts an unauthenticated message from `client`.
    pub(super) fn add_source(&mut self, client: IpAddr) {
        self.unauthenticated = self.unauthenticated.saturating_add(1);
        let related = self.sources().filter(|known| is_related(*known, client)).count();
        let has_room = related < SOURCES_PER_NETWORK_MAX && self.sources.len() < SOURCES_MAX;
        if has_room && !self.sources().any(|known| known == client) {
            return self.sources.push((client, 1));
        }
        // Only the sum per network matters.
        if let Some((_, messages)) = self.sources.iter_mut().find(|(known, _)| is_related(*known, client)) {
            *messages = messages.saturating_add(1);
        }
    }

    pub(super) fn sources(&self) -> impl Iterator<Item = IpAddr> {
        self.sources.iter().map(|(client, _)| *client)
    }

    /// Returns whether unauthenticated copies came from many networks, of which none sent the
    /// majority. A genuine mailing has one origin, even if some recipients have forwarders.
    pub(super) fn is_distributed(&self) -> bool {
        if self.sources.len() < NETWORKS_MIN {
            return false;
        }
        let mut networks: Vec<(IpAddr, u32)> = Vec::with_capacity(self.sources.len());
        for (client, messages) in &self.sources {
            match networks.iter_mut().find(|(known, _)| is_related(*known, *client)) {
                Some((_, sum)) => *sum = sum.saturating_add(*messages),
                None => networks.push((*client, *messages)),
            }
        }
        networks.len() >= NETWORKS_MIN && networks.iter().all(|(_, sum)| *sum <= self.unauthenticated / 2)
    }

    pub(super) fn has_bad_origin(&self) -> bool {
        self.has_spamtrap_hit || self.is_distributed()
    }

    /// Records a spam report. A domain that is known from an earlier call is kept.
    pub(super) fn add_report(&mut self, time_ms: u64, by: u64, domain: Option<DomainHash>) {
        if self.reports.len() < REPORTERS_MAX || self.reports.contains_key(&by) {
            let report = self.reports.entry(by).or_default();
            *report = (time_ms, domain.or(report.1));
        }
    }

    /// Removes the reports from before `since_ms`, here and in `reporters`.
    pub(super) fn expire_reports(&mut self, since_ms: u64, reporters: &mut BTreeSet<u64>) {
        for (by, _) in self.reports.extract_if(.., |_, (time_ms, _)| *time_ms < since_ms) {
            reporters.remove(&by);
        }
    }

    /// Returns the domain that most of `reporters` complained about, if enough of them did.
    pub(super) fn blamed(&self, reporters: &BTreeSet<u64>) -> Option<DomainHash> {
        let mut domains: Vec<_> = reporters.iter().filter_map(|by| self.reports.get(by)?.1).collect();
        domains.sort_unstable();
        let most = domains.chunk_by(DomainHash::eq).max_by_key(|same| same.len())?;
        most.first().copied().filter(|_| most.len() >= COMPLAINTS_MIN)
    }

    /// Returns the number of entries, as a measure of the encoded size.
    pub(super) fn entries(&self) -> usize {
        self.sources.len() + self.reports.len() + self.waiting.len()
    }
}
