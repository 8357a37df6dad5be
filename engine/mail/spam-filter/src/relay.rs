//! Trusted relays: gateways and backup MX hosts, behind which the filter judges the original client.
//!
//! Invariants (decision 164):
//! - A relay has accepted its mail already. The filter therefore neither greylists nor rejects it.
//! - If the client is unknown, the relay's address is judged, but without any exemption that it has.

use crate::SpamFilter;
use estafette_model::phrase;
use estafette_spam_checks::received::{self, Client, Origin};
use estafette_spam_checks::verdict::{Effect, StageResult};
use std::net::IpAddr;

/// The name under which the trace shows the relay. No policy can disable it.
pub(crate) const STAGE: &str = "relay";

/// The trusted relay from which a message came.
#[derive(Clone, Debug)]
pub struct Relay {
    address: IpAddr,
    origin: Origin,
}

impl Relay {
    /// Returns the client that the relay names, unless the message is its own or its field is unreadable.
    pub fn client(&self) -> Option<&Client> {
        match &self.origin {
            Origin::Client(client) => Some(client),
            Origin::Relay | Origin::Unknown => None,
        }
    }

    /// Describes the relay for the trace.
    pub(crate) fn result(&self) -> StageResult {
        let relay = self.address.to_string();
        let (effect, description) = match &self.origin {
            Origin::Client(client) => {
                (Effect::Nothing, phrase!("relay-client", name = relay, client = client.address.to_string()))
            }
            Origin::Relay => (Effect::Nothing, phrase!("relay-own", name = relay)),
            Origin::Unknown => (Effect::Failed, phrase!("relay-unreadable", name = relay)),
        };
        StageResult { stage: STAGE.to_owned(), effect, description }
    }
}

/// Returns whether the address that is judged is that of the true sender, so that exemptions apply.
pub(crate) fn is_client_known(relay: Option<&Relay>) -> bool {
    relay.is_none_or(|relay| relay.origin != Origin::Unknown)
}

impl SpamFilter {
    /// Returns whether `peer` is in `filter.trusted_relays`.
    pub(crate) fn is_trusted_relay(&self, peer: IpAddr) -> bool {
        self.settings().trusted_relays.contain(peer)
    }

    /// Reads the `Received` fields in the `header` of a message from `peer`, if that is a trusted relay.
    pub fn relay(&self, peer: IpAddr, header: &[u8]) -> Option<Relay> {
        let trusted = &self.settings().trusted_relays;
        let address = peer.to_canonical();
        trusted.contain(peer).then(|| Relay { address, origin: received::origin(header, trusted) })
    }

    /// Returns whether the exemptions of `filter.allow_clients` apply to the client of a message.
    pub(crate) fn is_allowed_client(&self, client: IpAddr, relay: Option<&Relay>) -> bool {
        is_client_known(relay) && self.settings().allow_clients.contain(client)
    }

    /// Returns whether the DNS checks of a client and its envelope are skipped.
    pub(crate) fn skips_client_checks(&self, client: IpAddr, relay: Option<&Relay>) -> bool {
        self.settings().dns.is_empty() && self.is_allowed_client(client, relay)
    }
}
