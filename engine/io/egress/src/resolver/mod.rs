//! A stub resolver that reports the DNSSEC results of a trusted validating resolver.
//!
//! An absent name or record is an [`Answer`] without records; only a failed look-up is an error.
//! [`Answer::secure`] depends on that one response alone, and never on the probe in `dnssec`.
//! Concurrent identical look-ups share one query. Failures are not cached.

mod dnssec;
mod response;
mod servers;
#[cfg(test)]
mod tests;
mod transport;

pub use dnssec::Dnssec;

use crate::DnsSettings;
use hickory_proto::op::Query;
use hickory_proto::rr::{Name, RData, RecordType};
use quick_cache::sync::Cache;
use response::text;
use servers::Servers;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::OnceCell;
use tokio::task::JoinSet;

/// The approximate memory limit of the cache.
const CACHE_BYTES: u64 = 32 << 20;
/// The approximate size of a cache entry without its records.
const ENTRY_BYTES: u64 = 512;
/// The number of entries for which the cache plans its bookkeeping.
const CACHE_ENTRIES: usize = 20_000;

/// The result of a look-up that the resolver could answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Answer<T> {
    /// The records. Empty if the name or the record type does not exist.
    pub records: Vec<T>,
    /// Whether a trusted resolver has validated the records, or their absence, and every alias that
    /// leads to them (RFC 4035 §3.2.3).
    pub secure: bool,
    /// Whether the name exists: `false` for NXDOMAIN.
    pub exists: bool,
    /// The name after following CNAME records, in lower case and without a final dot.
    pub name: String,
    /// The time for which the answer remains valid.
    pub ttl: Duration,
}

/// A mail exchanger (RFC 1035 §3.3.9).
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mx {
    /// Hosts with lower values are tried first.
    pub preference: u16,
    /// The host name, in lower case and without a final dot. Empty for a null MX.
    pub host: String,
}

impl Mx {
    /// Returns whether the exchanger is the root, by which a domain refuses all mail (RFC 7505).
    pub fn is_null(&self) -> bool {
        self.host.is_empty()
    }
}

/// A certificate association for DANE (RFC 6698 §2.1).
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Tlsa {
    /// The certificate usage: 2 is DANE-TA, 3 is DANE-EE.
    pub usage: u8,
    /// The part that is matched: 0 is the certificate, 1 is its public key.
    pub selector: u8,
    /// The matching type: 0 is exact, 1 is SHA-256, 2 is SHA-512.
    pub matching: u8,
    /// The certificate, key or digest.
    pub data: Vec<u8>,
}

/// The location of a service (RFC 2782).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Srv {
    /// Targets with lower values are tried first.
    pub priority: u16,
    /// The share among targets of equal priority.
    pub weight: u16,
    /// The TCP port.
    pub port: u16,
    /// The host name, in lower case and without a final dot. Empty if the service is not offered.
    pub target: String,
}

/// The reason why a look-up has no answer. All but [`DnsError::InvalidName`] are temporary.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DnsError {
    /// The name cannot exist in DNS, for example because it is too long.
    #[error("'{0}' is not a valid DNS name")]
    InvalidName(String),
    /// No resolver answered, or all reported a failure. A bogus DNSSEC signature is a SERVFAIL.
    #[error("DNS look-up of {name} (type {kind}) failed: {reason}")]
    Failed {
        /// The name that was asked for.
        name: String,
        /// The record type, such as `MX`.
        kind: &'static str,
        /// The last failure, such as `SERVFAIL` or `timed out`.
        reason: String,
    },
}

/// The result of a query, and the time at which it expires.
type Outcome = (Result<Answer<RData>, DnsError>, Instant);

/// A query that is in progress or complete, with its approximate size in bytes.
#[derive(Clone)]
struct Entry(Arc<OnceCell<Outcome>>, u64);

#[derive(Clone)]
struct BySize;

impl quick_cache::Weighter<Query, Entry> for BySize {
    fn weight(&self, _: &Query, entry: &Entry) -> u64 {
        entry.1
    }
}

/// A caching stub resolver. Clones share the cache.
///
/// Names are absolute, with or without a final dot; no search list applies.
#[derive(Clone)]
pub struct Resolver {
    servers: Arc<Servers>,
    cache: Option<Arc<Cache<Query, Entry, BySize>>>,
}

impl fmt::Debug for Resolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Resolver").field("servers", &self.servers).finish_non_exhaustive()
    }
}

impl Resolver {
    pub(crate) fn new(settings: &DnsSettings) -> Resolver {
        let system = std::fs::read_to_string("/etc/resolv.conf").unwrap_or_default();
        let cache = Cache::with_weighter(CACHE_ENTRIES, CACHE_BYTES, BySize);
        Resolver { servers: Arc::new(Servers::new(settings, &system)), cache: Some(Arc::new(cache)) }
    }

    pub(crate) fn set_timeout(&self, timeout: std::time::Duration) {
        self.servers.timeout.set(timeout);
    }

    /// Returns a resolver that sends every query. The recursive resolver still has its own cache.
    pub fn uncached(&self) -> Resolver {
        Resolver { servers: Arc::clone(&self.servers), cache: None }
    }

    /// Looks up the mail exchangers of a domain, in no particular order.
    ///
    /// # Errors
    /// If the name is invalid or the look-up fails.
    #[crate::boxed]
    pub async fn mx(&self, name: &str) -> Result<Answer<Mx>, DnsError> {
        let select = |data: &RData| match data {
            RData::MX(mx) => Some(Mx { preference: mx.preference, host: text(&mx.exchange) }),
            _ => None,
        };
        self.lookup(parse(name)?, RecordType::MX, select).await
    }

    /// Looks up the IPv4 addresses of a host.
    ///
    /// # Errors
    /// If the name is invalid or the look-up fails.
    #[crate::boxed]
    pub async fn a(&self, name: &str) -> Result<Answer<Ipv4Addr>, DnsError> {
        let select = |data: &RData| if let RData::A(a) = data { Some(a.0) } else { None };
        self.lookup(parse(name)?, RecordType::A, select).await
    }

    /// Looks up the IPv4 and then the IPv6 addresses of a host. If only one of the two look-ups
    /// fails, the addresses of the other are returned. The answer is secure if either one is,
    /// because a DNS64 resolver makes up unsigned IPv6 addresses for hosts in signed zones.
    ///
    /// # Errors
    /// If the name is invalid, or a look-up fails and no address is found.
    #[crate::boxed]
    pub async fn ips(&self, name: &str) -> Result<Answer<IpAddr>, DnsError> {
        let name = parse(name)?;
        let lookup = |kind| self.lookup(name.clone(), kind, RData::ip_addr);
        match tokio::join!(lookup(RecordType::A), lookup(RecordType::AAAA)) {
            (Ok(mut both), Ok(six)) => {
                both.records.extend(six.records);
                let secure = both.secure || six.secure;
                let exists = both.exists || six.exists;
                Ok(Answer { secure, exists, ttl: both.ttl.min(six.ttl), ..both })
            }
            (Ok(found), Err(_)) | (Err(_), Ok(found)) if !found.records.is_empty() => Ok(found),
            (Err(error), _) | (_, Err(error)) => Err(error),
        }
    }

    /// Looks up TLSA records. `name` is complete, as in `_25._tcp.mx.example.org`.
    ///
    /// # Errors
    /// If the name is invalid or the look-up fails.
    #[crate::boxed]
    pub async fn tlsa(&self, name: &str) -> Result<Answer<Tlsa>, DnsError> {
        let select = |data: &RData| match data {
            RData::TLSA(tlsa) => Some(Tlsa {
                usage: tlsa.cert_usage.into(),
                selector: tlsa.selector.into(),
                matching: tlsa.matching.into(),
                data: tlsa.cert_data.clone(),
            }),
            _ => None,
        };
        self.lookup(parse(name)?, RecordType::TLSA, select).await
    }

    /// Looks up TXT records. The strings of each record are joined, and invalid UTF-8 is replaced.
    ///
    /// # Errors
    /// If the name is invalid or the look-up fails.
    #[crate::boxed]
    pub async fn txt(&self, name: &str) -> Result<Answer<String>, DnsError> {
        let select = |data: &RData| match data {
            RData::TXT(txt) => Some(String::from_utf8_lossy(&txt.txt_data.concat()).into_owned()),
            _ => None,
        };
        self.lookup(parse(name)?, RecordType::TXT, select).await
    }

    /// Looks up the CNAME record at a name, without following it.
    ///
    /// # Errors
    /// If the name is invalid or the look-up fails.
    #[crate::boxed]
    pub async fn cname(&self, name: &str) -> Result<Answer<String>, DnsError> {
        let select = |data: &RData| if let RData::CNAME(alias) = data { Some(text(&alias.0)) } else { None };
        self.lookup(parse(name)?, RecordType::CNAME, select).await
    }

    /// Looks up SRV records. `name` is complete, as in `_imaps._tcp.example.org`.
    ///
    /// # Errors
    /// If the name is invalid or the look-up fails.
    #[crate::boxed]
    pub async fn srv(&self, name: &str) -> Result<Answer<Srv>, DnsError> {
        let select = |data: &RData| match data {
            RData::SRV(srv) => Some(Srv {
                priority: srv.priority,
                weight: srv.weight,
                port: srv.port,
                target: text(&srv.target),
            }),
            _ => None,
        };
        self.lookup(parse(name)?, RecordType::SRV, select).await
    }

    /// Looks up the host names of an address (reverse DNS).
    ///
    /// # Errors
    /// If the look-up fails.
    #[crate::boxed]
    pub async fn ptr(&self, address: IpAddr) -> Result<Answer<String>, DnsError> {
        let select = |data: &RData| if let RData::PTR(ptr) = data { Some(text(&ptr.0)) } else { None };
        self.lookup(address.to_canonical().into(), RecordType::PTR, select).await
    }

    async fn lookup<T>(
        &self,
        mut name: Name,
        kind: RecordType,
        select: fn(&RData) -> Option<T>,
    ) -> Result<Answer<T>, DnsError> {
        name.set_fqdn(true);
        let query = Query::query(name.to_lowercase(), kind);
        let cell = self.cell(&query);
        if self.cache.is_some() && !cell.initialized() {
            self.fill_in_task(query.clone(), Arc::clone(&cell)).join_next().await;
        }
        let (result, expires) = cell.get_or_init(|| Box::pin(self.resolve(&query, &cell))).await;
        let answer = result.as_ref().map_err(Clone::clone)?;
        Ok(Answer {
            records: answer.records.iter().filter_map(select).collect(),
            secure: answer.secure,
            exists: answer.exists,
            name: answer.name.clone(),
            ttl: expires.saturating_duration_since(Instant::now()),
        })
    }

    /// Fills a shared cell in a task, which ends when the result is dropped. The caller may have to wait
    /// for its customer's turn, and must not hold up the others who need the answer.
    fn fill_in_task(&self, query: Query, cell: Arc<OnceCell<Outcome>>) -> JoinSet<()> {
        let resolver = self.clone();
        let mut task = JoinSet::new();
        task.spawn(async move {
            cell.get_or_init(|| Box::pin(resolver.resolve(&query, &cell))).await;
        });
        task
    }

    /// Returns the cell of a query that is in progress or still valid, or else an empty one.
    fn cell(&self, query: &Query) -> Arc<OnceCell<Outcome>> {
        let Some(cache) = &self.cache else { return Arc::default() };
        let is_expired = |entry: &Entry| entry.0.get().is_some_and(|(_, expires)| *expires <= Instant::now());
        if let Some(entry) = cache.get(query).filter(|entry| !is_expired(entry)) {
            return entry.0;
        }
        cache.remove_if(query, is_expired);
        let empty = || Ok::<_, !>(Entry(Arc::default(), ENTRY_BYTES));
        let Ok(entry) = cache.get_or_insert_with(query, empty);
        entry.0
    }

    async fn resolve(&self, query: &Query, cell: &Arc<OnceCell<Outcome>>) -> Outcome {
        match self.servers.ask(query).await {
            Ok((answer, bytes)) => {
                metrics::counter!("estafette_dns_lookups_total", "result" => "answered").increment(1);
                if let Some(cache) = &self.cache {
                    let bytes = bytes + answer.records.len() * size_of::<RData>();
                    cache.insert(query.clone(), Entry(Arc::clone(cell), ENTRY_BYTES + bytes as u64));
                }
                let expires = Instant::now() + answer.ttl;
                (Ok(answer), expires)
            }
            Err(reason) => {
                metrics::counter!("estafette_dns_lookups_total", "result" => "failed").increment(1);
                let name = text(&query.name);
                let kind = query.query_type.into();
                (Err(DnsError::Failed { name, kind, reason }), Instant::now())
            }
        }
    }
}

fn parse(name: &str) -> Result<Name, DnsError> {
    let parsed = if name.is_ascii() { Name::from_ascii(name) } else { Name::from_str_relaxed(name) };
    parsed
        .ok()
        .filter(|name| name.iter().next().is_some())
        .ok_or_else(|| DnsError::InvalidName(name.to_owned()))
}
