//! The DNS records that a hosted domain needs, and checks of the published ones.
//!
//! A check judges what a record does, not how it is spelled, so valid variants pass. A failed
//! look-up is never taken for an absent record. The domain's owner controls what is published, so
//! the look-ups are bounded in number and time, and the policy is fetched through the guard.
#![forbid(unsafe_code)]

pub mod autoconfig;
mod check;
mod records;
pub mod syntax;
#[cfg(test)]
mod tests;
mod zone;

pub use autoconfig::Ports;
use estafette_api_types::DomainDns;
use estafette_boxed::boxed;
pub use estafette_directory::DkimState;
use estafette_egress::{Net, Tlsa};
use estafette_model::{DomainState, HostService, Phrase};
use std::net::IpAddr;

/// How the server handles the mail of one domain. All names are in lower-case ASCII, without a
/// final dot.
#[derive(Default)]
pub struct Setup {
    /// The domain or domain alias.
    pub domain: String,
    /// The MX hosts, which have equal preference.
    pub mx_hosts: Vec<String>,
    /// The keys of those MX hosts whose certificates are in the directory.
    pub mx_keys: Vec<MxKeys>,
    /// The host name for mail clients and HTTPS.
    pub client_host: String,
    /// Those of the domain's own host names that are in this zone.
    pub own_hosts: Vec<OwnHost>,
    /// How far the domain has moved to this server.
    pub state: DomainState,
    /// The origins of the domain's outgoing mail. Empty if a relay host takes all of it.
    pub senders: Vec<Sender>,
    /// The addresses of the old server, which sends the mail of unmoved accounts.
    pub old_server: Vec<IpAddr>,
    /// A name whose SPF record lists all origins, to be included in their place.
    pub spf_include: Option<String>,
    /// The DKIM keys whose records are needed.
    pub keys: Vec<Key>,
    /// The names of DKIM records that are CNAMEs, each with its target, where the server publishes the key.
    pub delegations: Vec<(String, String)>,
    /// Whether the server has published records in the domain's zone.
    pub is_published: bool,
    /// The MTA-STS policy that the server serves.
    pub policy: Option<Policy>,
    /// The TXT record that vouches for `user-agent-configuration.json`, if the domain needs that document.
    pub user_agent_record: Option<String>,
    /// The address for DMARC aggregate reports.
    pub dmarc_reports: String,
    /// The address for TLS reports.
    pub tls_reports: String,
    /// The ports that are offered to clients.
    pub ports: Ports,
}

/// A domain's own host name for one service.
#[derive(Clone, Debug)]
pub struct OwnHost {
    /// The service.
    pub service: HostService,
    /// The host name.
    pub name: String,
    /// The result of its last check, if it works.
    pub working: Option<estafette_directory::WorkingHost>,
}

/// An origin of outgoing connections.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sender {
    /// The name in EHLO.
    pub ehlo: String,
    /// The source address. With `None`, or a private address behind NAT, the addresses of `ehlo`
    /// are assumed.
    pub address: Option<IpAddr>,
}

/// Checks the TXT records of a DKIM selector, and returns what keeps verifiers from using the key.
pub type KeyCheck = Box<dyn Fn(&[String]) -> Result<(), Phrase> + Send + Sync>;

/// The record of a DKIM key.
pub struct Key {
    /// The name of the TXT record.
    pub name: String,
    /// The text of the TXT record.
    pub value: String,
    /// The key's place in a rotation.
    pub state: DkimState,
    /// The check of the published record.
    pub check: KeyCheck,
}

/// Returns whether published TLSA records authenticate the certificate of a host.
pub type TlsaCheck = Box<dyn Fn(&[Tlsa]) -> bool + Send + Sync>;

/// The TLS keys of an MX host.
pub struct MxKeys {
    /// The host name.
    pub host: String,
    /// The TLSA records of the current key and, if there is one, of the next.
    pub records: Vec<Tlsa>,
    /// The check of the published records.
    pub check: TlsaCheck,
}

/// An MTA-STS policy (RFC 8461 §3.2).
#[derive(Clone, Debug)]
pub struct Policy {
    /// The `id` of the TXT record.
    pub id: String,
    /// The policy file.
    pub text: String,
}

/// Returns the records to publish. This asks DNS only if there are so many sending hosts that SPF
/// must list their addresses instead of their names.
#[crate::boxed]
pub async fn records(setup: &Setup, net: &Net) -> DomainDns {
    let records = records::of(setup, records::spf(setup, net).await);
    let hosts = records::hosts(setup);
    let zone = zone::render(&setup.domain, &records, &hosts);
    DomainDns {
        domain: setup.domain.clone(),
        records,
        hosts,
        zone,
        status: None,
        published: setup.is_published,
    }
}

/// Returns the records to publish, each with what is wrong with the published one. The node's DNS
/// cache is bypassed.
#[crate::boxed]
pub async fn check(setup: &Setup, net: &Net) -> DomainDns {
    let net = net.uncached();
    let mut dns = records(setup, &net).await;
    Box::pin(check::all(setup, &net, &mut dns)).await;
    dns
}
