//! Spamtraps: addresses that receive no legitimate mail. A client that sends to one is deferred for
//! a day.
//!
//! The receiving node caches the hit, so that it already applies to the same transaction. Other
//! nodes learn of it by replication.

use super::envelope_checks::Rejection;
use crate::SpamFilter;
use estafette_model::phrase;
use estafette_smtp::Reply;
use estafette_spam_checks::state::{DAY_MS, Event};
use estafette_spam_checks::verdict::Class;
use estafette_storage::now_ms;
use estafette_types::client_network;
use std::net::IpAddr;

pub(crate) const STAGE: &str = "spamtrap";
/// The capacity of the local cache of hits.
pub(crate) const HITS_MAX: usize = 4096;
/// The time for which a client is deferred after a hit.
const BLOCK_MS: u64 = DAY_MS;
/// The shortest interval between two recorded hits of one client.
const RENEWED_MS: u64 = 10 * 60 * 1000;

impl SpamFilter {
    /// Returns whether `recipient` is a spamtrap. The address need not exist.
    pub fn is_spamtrap(&self, recipient: &str) -> bool {
        let settings = self.settings();
        settings.enabled && settings.spamtraps.iter().any(|trap| trap.eq_ignore_ascii_case(recipient))
    }

    /// Records that `client` has sent to a spamtrap, unless it is a trusted relay.
    pub fn record_spamtrap_hit(&self, client: IpAddr) {
        let network = client_network(client);
        if !self.is_trusted_relay(client) && !self.has_local_hit(network, RENEWED_MS) {
            self.spamtrap_hits.insert(network, now_ms());
            self.publish(Event::SpamtrapHit(network));
        }
    }
}

impl SpamFilter {
    /// Returns whether the client has a current hit. Takes the read lock of the shared state.
    pub(crate) fn has_spamtrap_hit(&self, client: IpAddr) -> bool {
        // A hit from before the relay was listed, or one of its IPv6 neighbours, must not count.
        if self.is_trusted_relay(client) {
            return false;
        }
        let client = client_network(client);
        self.has_local_hit(client, BLOCK_MS) || self.state.read().has_spamtrap_hit(client, now_ms(), BLOCK_MS)
    }

    fn has_local_hit(&self, client: IpAddr, within_ms: u64) -> bool {
        self.spamtrap_hits.get(&client).is_some_and(|time_ms| now_ms().saturating_sub(time_ms) < within_ms)
    }
}

/// The reply is temporary, because legitimate senders may share the client's server.
pub(crate) fn defer(client: IpAddr) -> Rejection {
    let text = "Client host temporarily blocked after a spamtrap hit, try again later";
    Rejection {
        stage: STAGE,
        description: phrase!("spamtrap", client = client.to_string()),
        reply: Reply::new(451, (4, 7, 1), text),
        class: Class::Spam,
    }
}
