//! A route: the hosts that take mail for a domain, and the TLS policy for each of them.

use super::lookup::Exchangers;
use super::relay::{RelayProtocol, RelayTarget};
use super::sts_cache::Sts;
use super::unreachable::{Path, Unreachable};
use crate::Error;
use crate::policy::dane::Tlsa;
use crate::policy::{HostPolicy, Level, TlsRequirement};
use estafette_egress::Net;
use estafette_queue::Entry;
use estafette_storage::Blob;
use estafette_types::ReversePath;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, OnceLock};
use tokio_rustls::rustls::RootCertStore;

/// The number of bytes of a message in which `TLS-Required` is looked for.
const HEADER_BYTES_MAX: u64 = 64 * 1024;

/// A relay host, or the MX hosts and the policy of one recipient domain. Cloning is cheap.
#[derive(Clone, Debug)]
pub struct Route(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    site: String,
    target: Target,
    net: Net,
    /// A relay host's own certificate authorities, or else the system's once they are needed.
    roots: OnceLock<Arc<RootCertStore>>,
}

#[derive(Debug)]
enum Target {
    Relay(RelayTarget),
    Direct(Exchangers),
}

/// The remote end of a connection.
pub(crate) struct Peer {
    pub(crate) host: String,
    pub(crate) address: SocketAddr,
    /// Whether the host has other usable addresses.
    pub(crate) is_multihomed: bool,
    pub(super) source: Option<IpAddr>,
    /// The route for which the connection was opened.
    pub(super) route: Route,
    /// Whether the host's TLSA records were looked up, so that `tlsa` is conclusive.
    pub(super) knows_tlsa: bool,
    pub(super) tlsa: Option<Tlsa>,
    pub(super) unreachable: Arc<Unreachable>,
}

impl Peer {
    pub(crate) fn mark_unreachable(&self) {
        let path: Path = (self.address, self.source);
        self.unreachable.mark(path);
    }
}

/// Why a host must not get a message, whatever certificate it has.
#[derive(Debug)]
pub(super) enum Unfit<'a> {
    /// The look-up of the MTA-STS record failed with this error.
    PolicyUnknown(&'a str),
    /// The enforced MTA-STS policy does not list the host.
    NotListed,
    /// REQUIRETLS: neither DNSSEC nor MTA-STS confirms the MX record (RFC 8689 §4.2.1).
    Unconfirmed,
}

impl Route {
    pub(super) fn relay(net: &Net, relay: RelayTarget) -> Result<Route, Error> {
        let roots = relay.load()?.map(Arc::new).map_or_else(OnceLock::new, OnceLock::from);
        let site = match &relay.login {
            Some((user, _)) => format!("{user}@{}", relay.address()),
            // A refusal by the guard must not suspend the operator's route to the same host.
            None if relay.is_guarded => format!("{} (guarded)", relay.address()),
            None => relay.address(),
        };
        Ok(Route(Arc::new(Inner { site, target: Target::Relay(relay), net: net.clone(), roots })))
    }

    pub(super) fn direct(net: &Net, found: Exchangers) -> Route {
        let mut names: Vec<&str> = found.hosts.iter().map(|mx| mx.host.as_str()).collect();
        names.sort_unstable();
        let site = names.join(",");
        Route(Arc::new(Inner {
            site,
            target: Target::Direct(found),
            net: net.clone(),
            roots: OnceLock::new(),
        }))
    }

    /// Returns a key that is equal for routes to the same hosts: "host:port" or "user@host:port" for
    /// a relay host, and otherwise the sorted names of the MX hosts, separated by commas.
    pub fn site(&self) -> &str {
        &self.0.site
    }

    /// Returns the host names, best first, in lower case and without a final dot.
    pub fn hosts(&self) -> impl Iterator<Item = &str> {
        let exchangers = self.as_direct().into_iter().flat_map(|found| &found.hosts);
        self.as_relay()
            .map(|relay| relay.host.as_str())
            .into_iter()
            .chain(exchangers.map(|mx| mx.host.as_str()))
    }

    /// Returns whether the mail goes to a relay host.
    pub fn is_relay(&self) -> bool {
        self.as_relay().is_some()
    }

    /// Returns whether the host speaks LMTP.
    pub(crate) fn is_lmtp(&self) -> bool {
        self.as_relay().is_some_and(|relay| relay.protocol == RelayProtocol::Lmtp)
    }

    /// Returns whether the operator has named the host, which exempts it from the guard.
    pub(super) fn is_trusted(&self) -> bool {
        self.as_relay().is_some_and(|relay| !relay.is_guarded)
    }

    /// Returns the configured limit on connections to a relay host, which is at least 1.
    pub fn max_connections(&self) -> Option<usize> {
        self.as_relay().map(|relay| relay.connections_max.max(1))
    }

    /// Returns what a queued message asks for on this route. A DSN is not held back by REQUIRETLS
    /// (RFC 8689 §5). If the message cannot be read, the domain's policy applies.
    pub fn requirement(&self, entry: &Entry, body: &Blob) -> TlsRequirement {
        let has_policy = self.as_direct().is_some();
        match (entry.require_tls, &entry.reverse_path) {
            (true, ReversePath::Address(_)) => TlsRequirement::Required,
            (true, _) if entry.control.journal.is_some() => TlsRequirement::RequiredForOneHop,
            (false, _) if has_policy => match body.read(0..HEADER_BYTES_MAX).as_deref() {
                Ok([piece]) => TlsRequirement::of_header(piece),
                Ok(pieces) => TlsRequirement::of_header(&pieces.concat()),
                Err(_) => TlsRequirement::Default,
            },
            _ => TlsRequirement::Default,
        }
    }

    pub(super) fn as_relay(&self) -> Option<&RelayTarget> {
        match &self.0.target {
            Target::Relay(relay) => Some(relay),
            Target::Direct(_) => None,
        }
    }

    pub(super) fn as_direct(&self) -> Option<&Exchangers> {
        match &self.0.target {
            Target::Direct(found) => Some(found),
            Target::Relay(_) => None,
        }
    }

    /// Returns whether the TLSA records of the hosts apply to a message.
    pub(super) fn needs_tlsa(&self, requirement: TlsRequirement) -> bool {
        requirement != TlsRequirement::Optional && self.as_direct().is_some_and(|found| found.uses_dane)
    }

    /// Returns the policy for `host`, whose TLSA records are `tlsa`.
    pub(super) fn policy<'a>(
        &'a self,
        host: &'a str,
        tlsa: Option<&'a Tlsa>,
        requirement: TlsRequirement,
    ) -> HostPolicy<'a> {
        let demanded =
            if requirement.needs_authentication() { Level::Authenticated } else { Level::Opportunistic };
        let floor = self.as_relay().map_or(demanded, |relay| relay.level().max(demanded));
        let direct = self.as_direct().filter(|_| requirement != TlsRequirement::Optional);
        let sts = direct.and_then(|found| found.sts.in_force());
        let anchors = match sts.is_some() || floor == Level::Authenticated {
            true => self.0.roots.get_or_init(|| self.0.net.roots()).roots.as_slice(),
            false => &[],
        };
        let domains = direct.map_or([host; 2], |found| [&found.domain, &found.canonical]);
        HostPolicy { host, domains, anchors, tlsa: tlsa.filter(|_| self.needs_tlsa(requirement)), sts, floor }
    }

    /// Checks whether a host may be used at all. Usable TLSA records override MTA-STS (RFC 8461 §2).
    pub(super) fn check(
        &self,
        policy: &HostPolicy<'_>,
        requirement: TlsRequirement,
    ) -> Result<(), Unfit<'_>> {
        let Some(found) = self.as_direct() else { return Ok(()) };
        if requirement == TlsRequirement::Optional || policy.dane().is_some() {
            return Ok(());
        }
        let is_required = requirement.needs_authentication();
        let is_listed = policy.sts.is_some_and(|sts| sts.permits(policy.host));
        let is_confirmed = found.is_secure || found.is_implicit || is_listed;
        match &found.sts {
            Sts::Unknown(error) => Err(Unfit::PolicyUnknown(error)),
            Sts::Unavailable(failure) if is_required && !is_confirmed => {
                Err(Unfit::PolicyUnknown(&failure.reason))
            }
            _ if policy.domain_level() == Level::Authenticated && !is_listed => Err(Unfit::NotListed),
            _ if is_required && !is_confirmed => Err(Unfit::Unconfirmed),
            _ => Ok(()),
        }
    }

    /// Returns the policy for an open connection, or `None` if this route must not use it.
    pub(crate) fn policy_for<'a>(
        &'a self,
        peer: &'a Peer,
        requirement: TlsRequirement,
    ) -> Option<HostPolicy<'a>> {
        let is_ours = self.as_relay() == peer.route.as_relay() && self.hosts().any(|host| host == peer.host);
        if !is_ours || (self.needs_tlsa(requirement) && !peer.knows_tlsa) {
            return None;
        }
        let policy = self.policy(&peer.host, peer.tlsa.as_ref(), requirement);
        self.check(&policy, requirement).is_ok().then_some(policy)
    }
}
