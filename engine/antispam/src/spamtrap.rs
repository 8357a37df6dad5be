//! F-18: clients that wrote to a hidden address. The node that saw it knows at once, so that the rest of that very message is stopped;
//! the others know when they are told.

use super::envelope_checks::Refused;
use crate::Antispam;
use estafette_filter::memory::{DAY_MS, Note};
use estafette_filter::verdict::Class;
use estafette_smtp::Reply;
use estafette_storage::now_ms;
use estafette_types::client_network;
use std::net::IpAddr;

pub(crate) const STAGE: &str = "honeypot";
/// Clients that a node remembers by itself.
pub(crate) const FALLEN_MAX: usize = 4096;
/// How long one is stopped.
const FALLEN_MS: u64 = DAY_MS;
/// One that goes on is noted this often, not with each attempt.
const RENEWED_MS: u64 = 10 * 60 * 1000;

impl Antispam {
    /// Remembers a client that writes to a hidden address, whether there is such a recipient or not.
    pub fn check_spamtrap(&self, client: IpAddr, recipient: &str) {
        let client = client_network(client);
        let is_hidden = self.config.honeypots.iter().any(|hidden| hidden.eq_ignore_ascii_case(recipient));
        if self.config.enabled && is_hidden && !self.fell_here(client, RENEWED_MS) {
            self.fallen.insert(client, now_ms());
            self.note(Note::Fell(client));
        }
    }
}

impl Antispam {
    /// Whether a client is stopped now. Takes the lock of the memory.
    pub(crate) fn has_fallen(&self, client: IpAddr) -> bool {
        let client = client_network(client);
        self.fell_here(client, FALLEN_MS) || self.memory.read().fell_for_honeypot(client, now_ms(), FALLEN_MS)
    }

    fn fell_here(&self, client: IpAddr, within_ms: u64) -> bool {
        self.fallen.get(&client).is_some_and(|time_ms| now_ms().saturating_sub(time_ms) < within_ms)
    }
}

/// Not refused for good: a large server has many senders, and the good ones among them lose nothing.
pub(crate) fn put_off(client: IpAddr) -> Refused {
    let text = "your server wrote to an address that only senders of spam know, please try again tomorrow";
    Refused {
        stage: STAGE,
        says: format!("{client} wrote to a hidden address a short while ago"),
        reply: Reply::new(451, (4, 7, 1), text),
        class: Class::Spam,
        is_told: true,
    }
}
