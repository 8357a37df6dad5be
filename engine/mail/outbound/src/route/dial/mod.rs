//! Tries the hosts and addresses of a route until one gives a session.
//!
//! Any failure before MAIL leads to the next address, even a 5xx greeting. Addresses that recently
//! did not answer are tried after all others. Mail bounces only if every host fails permanently.

mod session;

use super::lookup::{self, SMTP_PORT};
use super::target::Unfit;
use super::{IpVersion, Route, Router, Source, Undeliverable};
use crate::connection::Connection;
use crate::policy::dane::Tlsa;
use crate::policy::{AppliedPolicy, HostPolicy, PolicyType, ResultType, TlsFailure, TlsSession};
use crate::{TlsRequirement, Transcript};
use estafette_egress::{Answer, DnsError};
use estafette_smtp::Reply;
use std::net::{IpAddr, SocketAddr};

/// The maximum number of addresses of one host that an attempt connects to, so that the other hosts
/// get their turn.
const HOST_ADDRESSES_MAX: usize = 4;

/// Why a host failed, from the least to the most telling.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Cause {
    /// Permanent: the host has no address.
    NoAddress,
    /// Permanent: the host cannot honour REQUIRETLS.
    Unsuitable,
    /// Permanent: the host is this node.
    Loop,
    /// The settings permit none of its addresses.
    Unroutable,
    /// The look-up of its addresses or the connection failed.
    Unreachable,
    /// It refused the session, or did not answer.
    Session,
    /// It does not meet the TLS policy of the domain or the message, or that policy is unknown.
    Policy,
}

impl Cause {
    fn is_permanent(self) -> bool {
        self <= Cause::Loop
    }

    /// Creates a failure with a reply of our own, whose class follows from the cause.
    fn with(self, subject: u16, detail: u16, text: String) -> Failed {
        let (code, class) = match (self, subject) {
            (Cause::Loop, _) => (554, 5),
            _ if self.is_permanent() => (550, 5),
            (_, 7) => (454, 4),
            _ => (451, 4),
        };
        Failed { cause: self, reply: Reply::new(code, (class, subject, detail), text), server: String::new() }
    }
}

#[derive(Debug)]
struct Failed {
    cause: Cause,
    reply: Reply,
    /// The host that sent `reply`, or empty.
    server: String,
}

/// A host whose records have been looked up.
struct Host<'a> {
    name: &'a str,
    /// The addresses that have not been tried.
    addresses: Vec<SocketAddr>,
    /// Whether the host has several usable addresses.
    is_multihomed: bool,
    tlsa: Option<Tlsa>,
    /// The most telling failure of the addresses so far.
    failed: Option<Failed>,
}

/// The servers that one delivery attempt has used.
#[derive(Debug, Default)]
pub(crate) struct Tried {
    /// The addresses that have failed temporarily, at any stage.
    addresses: Vec<SocketAddr>,
    /// The host that has deferred the message. Its other addresses come last.
    host: Option<String>,
}

impl Tried {
    /// Notes that the server at the other end of `connection` has deferred the message.
    pub(crate) fn deferred(&mut self, connection: &Connection) {
        self.addresses.push(connection.address());
        self.host = Some(connection.host().to_owned());
    }
}

/// One attempt to open a session.
pub(super) struct Dialer<'a> {
    router: &'a Router,
    route: &'a Route,
    source: &'a Source,
    requirement: TlsRequirement,
    tried: &'a mut Tried,
    addresses_left: usize,
}

impl<'a> Dialer<'a> {
    pub(super) fn new(
        router: &'a Router,
        route: &'a Route,
        source: &'a Source,
        requirement: TlsRequirement,
        tried: &'a mut Tried,
    ) -> Dialer<'a> {
        let addresses_left = router.delivery().max_addresses.max(1).saturating_sub(tried.addresses.len());
        Dialer { router, route, source, requirement, tried, addresses_left }
    }

    pub(super) async fn run(mut self, transcript: &mut Transcript) -> Result<Connection, Undeliverable> {
        let names: Vec<&str> = match self.route.as_direct() {
            Some(found) => found.in_order().into_iter().map(|mx| mx.host.as_str()).collect(),
            None => self.route.hosts().collect(),
        };
        let mut hosts = Vec::new();
        for name in names {
            let mut host =
                Host { name, addresses: Vec::new(), is_multihomed: false, tlsa: None, failed: None };
            if let Err(failed) = self.look_up(&mut host, transcript).await {
                transcript.note(&failed.reply);
                host.addresses = Vec::new();
                host.failed = Some(failed);
            }
            if let Some(connection) = self.try_host(&mut host, true, transcript).await {
                return Ok(connection);
            }
            // Hosts that rank below this node would send the mail back to it.
            let is_loop = host.failed.as_ref().is_some_and(|failed| failed.cause == Cause::Loop);
            hosts.push(host);
            if is_loop || self.addresses_left == 0 {
                break;
            }
        }
        for host in &mut hosts {
            if let Some(connection) = self.try_host(host, false, transcript).await {
                return Ok(connection);
            }
        }
        Err(conclude(hosts))
    }

    /// Tries the addresses of a host. With `may_postpone`, those that recently did not answer are
    /// left in `host`.
    async fn try_host(
        &mut self,
        host: &mut Host<'_>,
        may_postpone: bool,
        transcript: &mut Transcript,
    ) -> Option<Connection> {
        if may_postpone && self.tried.host.as_deref() == Some(host.name) {
            return None;
        }
        // A second session is not worth the timeout of an address that is known to be dead.
        let may_avoid = may_postpone || self.tried.host.is_some();
        let mut left = if self.route.hosts().count() > 1 { HOST_ADDRESSES_MAX } else { usize::MAX };
        for address in std::mem::take(&mut host.addresses) {
            if left == 0 || self.addresses_left == 0 {
                host.addresses.push(address);
                continue;
            }
            if may_avoid && self.router.unreachable.should_avoid((address, self.source_for(address))) {
                transcript
                    .note(format_args!("Postponing {} at {address}: it did not answer recently", host.name));
                host.addresses.push(address);
                continue;
            }
            left -= 1;
            self.addresses_left -= 1;
            let failed = match self.session(host, address, transcript).await {
                Ok(connection) => return Some(connection),
                Err(failed) => failed,
            };
            if failed.cause.is_permanent() {
                // The other addresses lead to the same server.
                host.addresses = Vec::new();
                host.failed = Some(failed);
                break;
            }
            self.tried.addresses.push(address);
            if host.failed.as_ref().is_none_or(|earlier| earlier.cause < failed.cause) {
                host.failed = Some(failed);
            }
        }
        None
    }

    /// Finds the addresses and the TLSA records of a host, and checks that it may be used.
    async fn look_up(&self, host: &mut Host<'_>, transcript: &mut Transcript) -> Result<(), Failed> {
        let name = host.name;
        let port = self.route.as_relay().map_or(SMTP_PORT, |relay| relay.port);
        let addresses = match name.parse::<IpAddr>() {
            Ok(address) => vec![address],
            Err(_) if self.route.is_trusted() => self.relay_addresses(name, port).await?,
            Err(_) => {
                let answer = self.mx_addresses(name).await?;
                let list: Vec<String> = answer.records.iter().map(ToString::to_string).collect();
                transcript.note(format_args!(
                    "Addresses of {name}: {} ({})",
                    list.join(", "),
                    lookup::dnssec(answer.secure)
                ));
                host.tlsa = self.tlsa(name, &answer, transcript).await?;
                answer.records
            }
        };
        host.addresses =
            self.permitted(name, addresses)?.into_iter().map(|address| (address, port).into()).collect();
        host.is_multihomed = host.addresses.len() > 1;
        // Until a first session, an address is tried under each of its names, whose TLS policies differ.
        host.addresses.retain(|address| self.tried.host.is_none() || !self.tried.addresses.contains(address));
        let policy = self.route.policy(name, host.tlsa.as_ref(), self.requirement);
        self.route.check(&policy, self.requirement).map_err(|unfit| self.refuse(&policy, &unfit))?;
        let reason = match self.requirement {
            TlsRequirement::Default => "",
            TlsRequirement::Required | TlsRequirement::RequiredForOneHop => "; the message has REQUIRETLS",
            TlsRequirement::Optional => "; the message has TLS-Required: No",
        };
        transcript.note(format_args!("TLS policy for {name}: {policy}{reason}"));
        Ok(())
    }

    async fn relay_addresses(&self, name: &str, port: u16) -> Result<Vec<IpAddr>, Failed> {
        let timeout = self.connect_timeout();
        let found = tokio::time::timeout(timeout, tokio::net::lookup_host((name, port))).await;
        match found.unwrap_or_else(|elapsed| Err(elapsed.into())) {
            Ok(found) => Ok(found.map(|address| address.ip()).collect()),
            Err(error) => Err(Cause::Unreachable.with(
                4,
                3,
                format!("Name service error for relay host {name}: {error}"),
            )),
        }
    }

    async fn mx_addresses(&self, name: &str) -> Result<Answer<IpAddr>, Failed> {
        match self.router.net.resolver().ips(name).await {
            Ok(answer) if !answer.records.is_empty() => Ok(answer),
            Ok(_) | Err(DnsError::InvalidName(_)) => Err(match self.route.as_direct() {
                Some(found) if found.is_implicit => Cause::NoAddress.with(
                    1,
                    2,
                    format!("Host or domain name not found: {name} has no MX, A or AAAA record"),
                ),
                None => Cause::Unreachable.with(4, 3, format!("Host not found: {name} has no address")),
                Some(_) => Cause::NoAddress.with(
                    4,
                    4,
                    format!("Host or domain name not found: MX host {name} has no address"),
                ),
            }),
            Err(error) => Err(Cause::Unreachable.with(4, 3, format!("Name service error: {error}"))),
        }
    }

    async fn tlsa(
        &self,
        name: &str,
        addresses: &Answer<IpAddr>,
        transcript: &mut Transcript,
    ) -> Result<Option<Tlsa>, Failed> {
        if !self.route.needs_tlsa(self.requirement) {
            return Ok(None);
        }
        let tlsa = lookup::tlsa(self.router.net.resolver(), name, addresses).await.map_err(|error| {
            let policy = AppliedPolicy { kind: PolicyType::Tlsa, strings: Vec::new(), mx_hosts: Vec::new() };
            let failure = TlsFailure::new(ResultType::DnssecInvalid, error.to_string());
            self.report(name, || policy, None, Some(failure));
            Cause::Policy.with(7, 5, format!("TLSA lookup error for {name}: {error}"))
        })?;
        if let Some(Tlsa { base, records }) = &tlsa {
            records.iter().for_each(|record| transcript.note(format_args!("TLSA of {base}: {record}")));
        }
        Ok(tlsa)
    }

    /// Returns the addresses that the settings and the guard permit. Those of an MX host are
    /// shuffled and alternate between IPv4 and IPv6, so that a node with only one finds its own.
    fn permitted(&self, name: &str, mut addresses: Vec<IpAddr>) -> Result<Vec<IpAddr>, Failed> {
        let unroutable =
            |reason: String| Cause::Unroutable.with(4, 4, format!("Unable to route to {name}: {reason}"));
        let version = if self.route.is_relay() { IpVersion::Any } else { self.router.delivery().ip_version };
        let has_v4 = self.source.ipv4.is_some();
        let has_v6 = self.source.ipv6.is_some();
        addresses.iter_mut().for_each(|address| *address = address.to_canonical());
        addresses.retain(|address| match address {
            IpAddr::V4(_) => version != IpVersion::Ipv6 && (has_v4 || !has_v6),
            IpAddr::V6(_) => version != IpVersion::Ipv4 && (has_v6 || !has_v4),
        });
        let first = addresses
            .first()
            .ok_or_else(|| unroutable("it has no address of an IP version in use".to_owned()))?;
        if self.route.is_trusted() {
            return Ok(addresses);
        }
        let guard = self.router.net.guard();
        let refusal = guard.check(*first);
        addresses.retain(|address| guard.check(*address).is_ok());
        if let (Err(error), true) = (refusal, addresses.is_empty()) {
            return Err(unroutable(error.to_string()));
        }
        addresses.sort_by_cached_key(|_| lookup::random());
        let mut fours = 0_usize;
        let mut sixes = 0_usize;
        addresses.sort_by_cached_key(|address| {
            let rank = if address.is_ipv4() { &mut fours } else { &mut sixes };
            *rank += 1;
            (*rank, address.is_ipv6())
        });
        Ok(addresses)
    }

    fn refuse(&self, policy: &HostPolicy<'_>, unfit: &Unfit<'_>) -> Failed {
        let host = policy.host;
        match unfit {
            Unfit::PolicyUnknown(error) => {
                Cause::Policy.with(4, 3, format!("MTA-STS policy lookup failed: {error}"))
            }
            Unfit::NotListed => {
                self.report(host, || policy.applied(), None, policy.check_host().err());
                Cause::Policy.with(7, 5, format!("MX host {host} is not listed in the MTA-STS policy"))
            }
            Unfit::Unconfirmed => {
                let text =
                    format!("REQUIRETLS failure: neither DNSSEC nor MTA-STS confirms the MX host {host}");
                Cause::Unsuitable.with(7, 10, text)
            }
        }
    }

    /// Tells the observer about a session. `ends` are its local and its remote address.
    fn report(
        &self,
        host: &str,
        policy: impl FnOnce() -> AppliedPolicy,
        ends: Option<(IpAddr, IpAddr)>,
        mut failure: Option<TlsFailure>,
    ) {
        let (Some(observer), Some(found)) = (&self.router.observer, self.route.as_direct()) else { return };
        if self.requirement == TlsRequirement::Optional || found.domain.parse::<IpAddr>().is_ok() {
            return;
        }
        let mut policy = policy();
        if let (PolicyType::NoPolicyFound, super::sts_cache::Sts::Unavailable(cause)) =
            (policy.kind, &found.sts)
        {
            policy.kind = PolicyType::Sts;
            failure = Some(cause.clone());
        }
        let (sending_ip, receiving_ip) = ends.unzip();
        let domain = found.domain.clone();
        let mx_host = host.to_owned();
        observer.session(&TlsSession { domain, policy, mx_host, sending_ip, receiving_ip, failure });
    }

    fn source_for(&self, address: SocketAddr) -> Option<IpAddr> {
        if address.is_ipv4() { self.source.ipv4.map(IpAddr::V4) } else { self.source.ipv6.map(IpAddr::V6) }
    }

    fn connect_timeout(&self) -> std::time::Duration {
        self.route
            .as_relay()
            .map_or(self.router.delivery().connect_timeout.get(), |relay| relay.connect_timeout)
    }
}

/// Picks the most telling failure, and among equals that of the best host.
fn conclude(hosts: Vec<Host<'_>>) -> Undeliverable {
    let has_untried = hosts.iter().any(|host| !host.addresses.is_empty());
    let failures: Vec<Failed> = hosts.into_iter().filter_map(|host| host.failed).collect();
    let concerns_message =
        failures.iter().any(|failed| matches!(failed.cause, Cause::Policy | Cause::Unsuitable));
    let worst = failures.into_iter().rev().max_by_key(|failed| failed.cause);
    let Failed { cause, reply, server } =
        worst.filter(|failed| !(has_untried && failed.cause.is_permanent())).unwrap_or_else(|| {
            Cause::Unreachable.with(4, 1, "No usable host within delivery.max_addresses".to_owned())
        });
    let is_permanent = cause.is_permanent();
    Undeliverable { reply, server, is_permanent, is_site_down: !is_permanent && !concerns_message }
}
