//! The greylist: triplets that are waiting for their delay to pass, and triplets that are trusted.

use super::rows::{Kind, Rows, Scan, decode, encode, period, period_and_name};
use super::{DAY_MS, Limits, StateError};
use estafette_record::{Decode, Encode, as_bytes};
use std::collections::HashMap;
use std::net::IpAddr;

/// The retention of a triplet that never retried.
const TRIED_MS: u64 = 2 * DAY_MS;
/// The shortest interval between two renewals of a trusted triplet.
const RENEWED_MS: u64 = 10 * 60 * 1000;

/// The hash of a client network, an envelope sender and a recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(transparent)]
pub struct Triplet(#[cbor(n(0), with = "as_bytes")] pub [u8; 16]);

impl Triplet {
    /// Hashes a triplet. The client is identified by `pool`, a domain for which it passed SPF, or
    /// else by its /24 or /64 network.
    pub fn new(client: IpAddr, pool: Option<&str>, sender: &str, recipient: &str) -> Triplet {
        let mut hasher = blake3::Hasher::new();
        match (pool, client.to_canonical()) {
            (Some(pool), _) => hasher.update(b"pool:").update(pool.to_ascii_lowercase().as_bytes()),
            (None, IpAddr::V4(four)) => hasher.update(four.octets().get(..3).unwrap_or_default()),
            (None, IpAddr::V6(six)) => hasher.update(six.octets().get(..8).unwrap_or_default()),
        };
        for address in [sender, recipient] {
            hasher.update(&[0]).update(address.to_lowercase().as_bytes());
        }
        Triplet(hasher.finalize().as_bytes().first_chunk().copied().unwrap_or_default())
    }
}

/// The greylisting status of a triplet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GreylistStatus {
    /// The triplet is unknown or has expired.
    New,
    /// The delay has not passed yet.
    Waiting {
        /// The remaining delay in milliseconds.
        left_ms: u64,
    },
    /// The delay has passed.
    Ready,
    /// The triplet has passed before.
    Trusted,
}

#[derive(Clone, Copy, Debug)]
enum Known {
    Tried { first_ms: u64 },
    Trusted { last_ms: u64 },
}

#[derive(Debug, Default)]
pub(super) struct Greylist(HashMap<Triplet, Known>);

impl Greylist {
    pub(super) fn of(
        &self,
        triplet: &Triplet,
        now_ms: u64,
        delay_ms: u64,
        trusted_ms: u64,
    ) -> GreylistStatus {
        match self.0.get(triplet) {
            None => GreylistStatus::New,
            Some(Known::Trusted { last_ms }) if now_ms.saturating_sub(*last_ms) <= trusted_ms => {
                GreylistStatus::Trusted
            }
            Some(Known::Trusted { .. }) => GreylistStatus::New,
            Some(Known::Tried { first_ms }) => {
                let waited = now_ms.saturating_sub(*first_ms);
                if waited >= delay_ms {
                    GreylistStatus::Ready
                } else {
                    GreylistStatus::Waiting { left_ms: delay_ms - waited }
                }
            }
        }
    }

    pub(super) fn tried(&mut self, time_ms: u64, triplet: Triplet, limits: &Limits, rows: &mut dyn Rows) {
        match self.0.get(&triplet) {
            None => {}
            // The entry has expired, but has not been swept yet.
            Some(Known::Trusted { last_ms }) if time_ms.saturating_sub(*last_ms) > limits.grey_trusted_ms => {
                rows.delete(trusted_key(*last_ms, triplet));
            }
            Some(_) => return,
        }
        self.0.insert(triplet, Known::Tried { first_ms: time_ms });
        rows.put(tried_key(time_ms, triplet), encode(&time_ms));
    }

    pub(super) fn is_renewed(&self, triplet: &Triplet, now_ms: u64) -> bool {
        self.of(triplet, now_ms, 0, RENEWED_MS) == GreylistStatus::Trusted
    }

    pub(super) fn passed(&mut self, time_ms: u64, triplet: Triplet, rows: &mut dyn Rows) {
        if self.is_renewed(&triplet, time_ms) {
            return;
        }
        match self.0.insert(triplet, Known::Trusted { last_ms: time_ms }) {
            Some(Known::Tried { first_ms }) => rows.delete(tried_key(first_ms, triplet)),
            Some(Known::Trusted { last_ms }) => rows.delete(trusted_key(last_ms, triplet)),
            None => {}
        }
        rows.put(trusted_key(time_ms, triplet), encode(&time_ms));
    }

    pub(super) fn sweep(&mut self, time_ms: u64, limits: &Limits, rows: &mut dyn Rows) {
        // Rows are deleted by whole days, so an extra day ensures that none expires early.
        let tried = time_ms.saturating_sub(TRIED_MS + DAY_MS);
        let trusted = time_ms.saturating_sub(limits.grey_trusted_ms.saturating_add(DAY_MS));
        self.0.retain(|_, known| match known {
            Known::Tried { first_ms } => period(*first_ms, DAY_MS) >= period(tried, DAY_MS),
            Known::Trusted { last_ms } => period(*last_ms, DAY_MS) >= period(trusted, DAY_MS),
        });
        rows.delete_range(Kind::GreyTried.before(period(tried, DAY_MS)));
        rows.delete_range(Kind::GreyTrusted.before(period(trusted, DAY_MS)));
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<Greylist, StateError> {
        let mut table = Greylist::default();
        for kind in [Kind::GreyTried, Kind::GreyTrusted] {
            scan(kind.range(), &mut |key, value| {
                let (_, triplet) = period_and_name(key)?;
                let time_ms = decode(key, value)?;
                let known = match kind {
                    Kind::GreyTried => Known::Tried { first_ms: time_ms },
                    _ => Known::Trusted { last_ms: time_ms },
                };
                table.0.insert(Triplet(triplet), known);
                Ok(())
            })?;
        }
        Ok(table)
    }

    pub(super) fn counts(&self) -> (usize, usize) {
        let trusted = self.0.values().filter(|known| matches!(known, Known::Trusted { .. })).count();
        (self.0.len() - trusted, trusted)
    }
}

fn tried_key(time_ms: u64, triplet: Triplet) -> Vec<u8> {
    Kind::GreyTried.key(&[&period(time_ms, DAY_MS).to_be_bytes(), &triplet.0])
}

fn trusted_key(time_ms: u64, triplet: Triplet) -> Vec<u8> {
    Kind::GreyTrusted.key(&[&period(time_ms, DAY_MS).to_be_bytes(), &triplet.0])
}
