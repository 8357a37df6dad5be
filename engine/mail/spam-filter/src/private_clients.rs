//! Notices that the addresses of SMTP clients do not reach the server.
//!
//! Behind a masquerading balancer or a container's published port, every client has a private address. By
//! default that exempts it from SPF, DMARC, the blocklists and greylisting, and nothing else would tell.

use crate::SpamFilter;
use estafette_types::Networks;
use parking_lot::Mutex;
use std::net::IpAddr;

/// The fewest messages that are judged.
const MESSAGES_MIN: u32 = 3;
/// The counts are halved at this number of messages, so that they follow recent mail.
const MESSAGES_MAX: u32 = 200;

/// The recent messages from other servers on this node.
#[derive(Default)]
pub(crate) struct PrivateClients(Mutex<Counts>);

#[derive(Default)]
struct Counts {
    all: u32,
    /// Those that skipped the checks of their sender because of the default of `filter.allow_clients`.
    exempt: u32,
}

impl SpamFilter {
    /// Counts a message that has arrived on port 25.
    pub fn count_client(&self, client: IpAddr) {
        let is_exempt = self.exempts_by_default()
            && self.settings().allow_clients.contain(client)
            && !self.is_trusted_relay(client);
        let mut counts = self.private_clients.0.lock();
        if counts.all >= MESSAGES_MAX {
            counts.all /= 2;
            counts.exempt /= 2;
        }
        counts.all += 1;
        counts.exempt += u32::from(is_exempt);
    }

    /// Whether most recent mail has skipped the checks because its clients had private addresses. It is
    /// false once an operator has chosen the exempt networks.
    pub fn sees_private_clients(&self) -> bool {
        let counts = self.private_clients.0.lock();
        self.exempts_by_default() && counts.all >= MESSAGES_MIN && counts.exempt * 2 > counts.all
    }

    /// With resolvers of its own, the filter checks these clients too.
    fn exempts_by_default(&self) -> bool {
        static DEFAULT: std::sync::LazyLock<Networks> = std::sync::LazyLock::new(Networks::private);
        let settings = self.settings();
        settings.enabled && settings.dns.is_empty() && settings.allow_clients == *DEFAULT
    }
}
