//! Chooses among the recursive resolvers, and fails over from one to the next.
//!
//! Failover must not weaken DNSSEC. If any resolver is trusted, the untrusted ones are never asked.
//! Once a resolver is known to validate, only those that are known to validate are asked.

use super::{Answer, Dnssec, response, transport};
use crate::DnsSettings;
use estafette_types::Current;
use hickory_proto::op::Query;
use hickory_proto::rr::RData;
use parking_lot::Mutex;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;

const DNS_PORT: u16 = 53;
/// The most concurrent queries. Each holds one socket.
const QUERIES_MAX: usize = 256;
/// How long a resolver that did not respond is asked only after the others.
const DEMOTION: Duration = Duration::from_secs(30);

#[derive(Debug)]
pub(super) struct Server {
    pub(super) address: SocketAddr,
    /// The last conclusive result of the probe.
    pub(super) dnssec: Mutex<Dnssec>,
    demoted_until: Mutex<Option<Instant>>,
}

#[derive(Debug)]
pub(super) struct Servers {
    /// Never empty.
    pub(super) list: Vec<Server>,
    /// Whether the AD bit of the resolvers in `list` counts.
    pub(super) are_trusted: bool,
    pub(super) timeout: Current<Duration>,
    queries: Semaphore,
}

impl Servers {
    /// `system` is the content of `/etc/resolv.conf`.
    pub(super) fn new(settings: &DnsSettings, system: &str) -> Servers {
        let (mut addresses, trust_ad) = if settings.resolvers.is_empty() {
            resolv_conf(system)
        } else {
            (settings.resolvers.clone(), false)
        };
        let is_trusted =
            |address: &SocketAddr| trust_ad || settings.trust_ad || address.ip().to_canonical().is_loopback();
        let are_trusted = addresses.iter().any(is_trusted);
        addresses.retain(|address| !are_trusted || is_trusted(address));
        let server = |address| Server { address, dnssec: Mutex::default(), demoted_until: Mutex::default() };
        Servers {
            list: addresses.into_iter().map(server).collect(),
            are_trusted,
            timeout: Current::new(settings.timeout.get()),
            queries: Semaphore::new(QUERIES_MAX),
        }
    }

    /// Returns the first answer with its size on the wire in bytes, or else the reason for failure.
    pub(super) async fn ask(&self, query: &Query) -> Result<(Answer<RData>, usize), String> {
        let permit = tokio::time::timeout(self.timeout.value(), self.queries.acquire()).await;
        let _permit = permit.map_err(|_| "too many look-ups are in progress")?;
        let candidates = self.candidates();
        let share = self.timeout.value() / u32::try_from(candidates.len()).unwrap_or(u32::MAX).max(1);
        let mut reason = String::new();
        for server in candidates {
            match self.ask_one(server, query, share).await {
                Ok(answer) => return Ok(answer),
                Err(failure) => reason = failure,
            }
        }
        Err(reason)
    }

    pub(super) async fn ask_one(
        &self,
        server: &Server,
        query: &Query,
        timeout: Duration,
    ) -> Result<(Answer<RData>, usize), String> {
        let reason = match tokio::time::timeout(timeout, transport::exchange(server.address, query)).await {
            Ok(Ok((response, bytes))) => {
                return Ok((response::interpret(query, &response, self.are_trusted)?, bytes));
            }
            Ok(Err(error)) => format!("the resolver is unreachable: {error}"),
            Err(_) => "timed out".to_owned(),
        };
        *server.demoted_until.lock() = Some(Instant::now() + DEMOTION);
        Err(reason)
    }

    fn candidates(&self) -> Vec<&Server> {
        let validates = |server: &&Server| *server.dnssec.lock() == Dnssec::Available;
        let mut candidates: Vec<&Server> = self.list.iter().filter(validates).collect();
        if candidates.is_empty() {
            candidates.extend(&self.list);
        }
        let now = Instant::now();
        candidates.sort_by_cached_key(|server| server.demoted_until.lock().is_some_and(|until| until > now));
        candidates
    }
}

/// Returns the name servers of a `resolv.conf`, and whether it has `options trust-ad`. Without a
/// name server, the local host is used, as in the C library.
fn resolv_conf(text: &str) -> (Vec<SocketAddr>, bool) {
    let mut addresses = Vec::new();
    let mut trust_ad = false;
    for line in text.lines() {
        let mut words = line.split(['#', ';']).next().unwrap_or_default().split_whitespace();
        match words.next() {
            Some("nameserver") => {
                let address = words.next().and_then(|word| word.parse::<IpAddr>().ok());
                addresses.extend(address.map(|address| SocketAddr::new(address, DNS_PORT)));
            }
            Some("options") => trust_ad |= words.any(|word| word == "trust-ad"),
            _ => {}
        }
    }
    if addresses.is_empty() {
        addresses.push((Ipv4Addr::LOCALHOST, DNS_PORT).into());
    }
    (addresses, trust_ad)
}
