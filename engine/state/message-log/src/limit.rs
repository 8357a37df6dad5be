//! Bounds the rejections that one node records. A rejection costs the client almost nothing, so a
//! flood of them could otherwise fill the disk.

use std::collections::HashMap;
use std::net::IpAddr;

const HOUR_MS: u64 = 3600 * 1000;
/// One client may use this fraction of the limit, so that it cannot hide the rejections of others.
const CLIENT_SHARE: u64 = 10;

/// Counts the recorded rejections of the current hour. Its size is bounded by the limit.
#[derive(Debug, Default)]
pub struct RejectionLimit {
    hour: u64,
    total: u64,
    /// By IPv4 address or IPv6 /64 network.
    clients: HashMap<u128, u64>,
}

impl RejectionLimit {
    /// Returns whether a rejection of `recipients` addresses may be recorded, and counts it if so.
    pub fn admit(&mut self, client: IpAddr, recipients: usize, now_ms: u64, max_per_hour: u64) -> bool {
        if self.hour != now_ms / HOUR_MS {
            *self = RejectionLimit { hour: now_ms / HOUR_MS, ..RejectionLimit::default() };
        }
        if self.total >= max_per_hour {
            return false;
        }
        let network = match client.to_canonical() {
            IpAddr::V4(address) => address.to_ipv6_mapped().to_bits(),
            IpAddr::V6(address) => address.to_bits() >> 64 << 64,
        };
        let used = self.clients.entry(network).or_default();
        let cost = recipients.max(1) as u64;
        if *used >= max_per_hour.div_ceil(CLIENT_SHARE) {
            return false;
        }
        *used += cost;
        self.total += cost;
        true
    }
}
