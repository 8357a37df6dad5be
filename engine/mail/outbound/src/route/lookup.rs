//! The DNS look-ups of direct delivery: MX hosts (RFC 5321 §5.1), and TLSA records (RFC 7672 §2.2).

use super::Undeliverable;
use super::sts_cache::Sts;
use crate::Transcript;
use crate::policy::dane::{Record, Tlsa};
use estafette_egress::{Answer, DnsError, Mx, Resolver};
use estafette_types::Domain;
use std::collections::HashSet;
use std::net::IpAddr;
use std::time::Duration;

/// The maximum number of MX hosts of a domain that are considered.
const HOSTS_MAX: usize = 10;
/// The port of MX hosts.
pub(super) const SMTP_PORT: u16 = 25;

/// The hosts that take mail for a domain.
#[derive(Debug)]
pub(super) struct Exchangers {
    /// The recipient domain in A-labels.
    pub(super) domain: String,
    /// The domain after following CNAME records.
    pub(super) canonical: String,
    /// At least one host, sorted by preference.
    pub(super) hosts: Vec<Mx>,
    /// Whether the only host is the domain itself, because it has no MX record.
    pub(super) is_implicit: bool,
    /// Whether DNSSEC confirms the MX records or their absence.
    pub(super) is_secure: bool,
    /// DANE needs secure MX records, because an attacker could otherwise name a host of their own.
    pub(super) uses_dane: bool,
    pub(super) sts: Sts,
}

impl Exchangers {
    /// Returns the hosts by preference, and in random order among equals.
    pub(super) fn in_order(&self) -> Vec<&Mx> {
        let mut hosts: Vec<&Mx> = self.hosts.iter().collect();
        hosts.sort_by_cached_key(|mx| (mx.preference, random()));
        hosts
    }
}

/// Returns a sort key for spreading load, which does no harm if the system has no randomness.
pub(super) fn random() -> u32 {
    getrandom::u32().unwrap_or(0)
}

pub(super) fn dnssec(is_secure: bool) -> &'static str {
    if is_secure { "DNSSEC secure" } else { "no DNSSEC" }
}

/// Looks up the MX hosts of `domain`. `hostname` is the name of this node.
pub(super) async fn exchangers(
    resolver: &Resolver,
    domain: &Domain,
    hostname: &str,
    transcript: &mut Transcript,
) -> Result<Exchangers, Undeliverable> {
    let literal = domain.as_str().strip_prefix('[').and_then(|rest| rest.strip_suffix(']'));
    let name =
        literal.map_or_else(|| domain.to_ascii(), |address| address.trim_start_matches("IPv6:").to_owned());
    let not_found = || {
        Undeliverable::own(550, (5, 1, 2), format!("Host or domain name not found: {name} does not exist"))
    };
    let answer = match literal {
        Some(_) => Answer {
            records: Vec::new(),
            secure: false,
            exists: true,
            name: name.clone(),
            ttl: Duration::MAX,
        },
        None => match resolver.mx(&name).await {
            Ok(answer) if answer.exists => answer,
            Ok(_) | Err(DnsError::InvalidName(_)) => return Err(not_found()),
            Err(error) => {
                return Err(Undeliverable::own(451, (4, 4, 3), format!("Name service error: {error}")));
            }
        },
    };
    let is_implicit = answer.records.is_empty();
    let records = if is_implicit { vec![Mx { preference: 0, host: name.clone() }] } else { answer.records };
    let hosts = usable(records, &name, hostname)?;
    if literal.is_none() {
        let list: Vec<String> = hosts.iter().map(|mx| format!("{} {}", mx.preference, mx.host)).collect();
        let list = if is_implicit { "none, using the domain itself".to_owned() } else { list.join(", ") };
        transcript.note(format_args!("MX of {name}: {list} ({})", dnssec(answer.secure)));
    }
    Ok(Exchangers {
        domain: name,
        canonical: answer.name,
        hosts,
        is_implicit,
        is_secure: answer.secure,
        uses_dane: answer.secure,
        sts: Sts::Absent,
    })
}

/// Sorts the records. Removes null MX records (RFC 7505), and this node together with all hosts that
/// are not preferred to it (RFC 5321 §5.1).
fn usable(mut records: Vec<Mx>, domain: &str, hostname: &str) -> Result<Vec<Mx>, Undeliverable> {
    records.retain(|mx| !mx.is_null());
    if records.is_empty() {
        return Err(Undeliverable::own(
            556,
            (5, 1, 10),
            format!("Domain {domain} does not accept mail (null MX)"),
        ));
    }
    records.sort_by(|one, other| (one.preference, &one.host).cmp(&(other.preference, &other.host)));
    let own = records.iter().find(|mx| mx.host.eq_ignore_ascii_case(hostname)).map(|mx| mx.preference);
    let mut seen = HashSet::new();
    records.retain(|mx| own.is_none_or(|own| mx.preference < own) && seen.insert(mx.host.clone()));
    records.truncate(HOSTS_MAX);
    if records.is_empty() {
        return Err(Undeliverable::own(554, (5, 4, 6), format!("Mail for {domain} loops back to myself")));
    }
    Ok(records)
}

/// Looks up the secure TLSA records of `host`, whose address records are `addresses`.
///
/// No TLSA query is sent into an unsigned zone, because some of their name servers fail on it
/// (RFC 7672 §2.2.2).
pub(super) async fn tlsa(
    resolver: &Resolver,
    host: &str,
    addresses: &Answer<IpAddr>,
) -> Result<Option<Tlsa>, DnsError> {
    let bases = match (addresses.secure, addresses.name != host) {
        (true, true) => vec![addresses.name.as_str(), host],
        (true, false) => vec![host],
        // A signed alias may point into an unsigned zone.
        (false, true) if resolver.cname(host).await?.secure => vec![host],
        (false, _) => Vec::new(),
    };
    for base in bases {
        let answer = match resolver.tlsa(&format!("_{SMTP_PORT}._tcp.{base}")).await {
            Err(DnsError::InvalidName(_)) => continue,
            answer => answer?,
        };
        if answer.secure && !answer.records.is_empty() {
            let record = |estafette_egress::Tlsa { usage, selector, matching, data }| Record {
                usage,
                selector,
                matching,
                data,
            };
            return Ok(Some(Tlsa {
                base: base.to_owned(),
                records: answer.records.into_iter().map(record).collect(),
            }));
        }
    }
    Ok(None)
}
