//! DNS blocklist queries (RFC 5782) for client addresses (DNSBL) and domains (URIBL).
//!
//! Invariant: each query times out alone, so that a dead list does not hide the listings of others.

use super::Network;
use super::cache::ResultCache;
use super::weights::{Blocklist, Weight};
use crate::candidates::{Candidate, Role};
use crate::evidence::{ListResponse, Listing, Listings};
use futures_util::future::join_all;
use hickory_resolver::proto::rr::{RData, RecordType};
use quick_cache::sync::Cache;
use std::net::IpAddr;
use tokio::time::{Instant, timeout};

/// The most listed domains that are remembered.
const LISTED_MAX: usize = 20_000;
/// The weight from which a listed domain is remembered. A spammer could pad a message with domains of a
/// lower weight at little cost.
const REMEMBERED_WEIGHT_MIN: f64 = 4.0;
/// The most return codes that are read from one response.
const CODES_MAX: usize = 8;

/// The lists of one stage, and their recent responses.
pub(super) struct Blocklists {
    stage: &'static str,
    lists: Vec<Blocklist>,
    known: ResultCache<Vec<Listing>>,
}

impl Blocklists {
    pub(super) fn new(stage: &'static str, zones: &[String], weights: &[Weight], default: f64) -> Blocklists {
        let lists = zones.iter().map(|zone| Blocklist::new(zone, weights, default)).collect();
        Blocklists { stage, lists, known: ResultCache::default() }
    }
}

/// The domains that were listed when this node last looked them up. They decide only what is looked up
/// first, so they need not expire.
pub(super) struct ListedDomains(Cache<Box<str>, ()>);

impl Default for ListedDomains {
    fn default() -> ListedDomains {
        ListedDomains(Cache::new(LISTED_MAX))
    }
}

impl ListedDomains {
    /// Notes the responses of all lists about a domain.
    fn note(&self, domain: &str, items: &[Listing]) {
        let is_serious = |item: &Listing| match item.response {
            ListResponse::Listed(_, weight) => weight >= REMEMBERED_WEIGHT_MIN,
            ListResponse::Refused(_) | ListResponse::Silent => false,
        };
        if items.iter().any(is_serious) {
            self.0.insert(domain.into(), ());
        } else if items.iter().all(|item| item.response != ListResponse::Silent) {
            self.0.remove(domain);
        }
    }
}

impl Network {
    pub(super) async fn look_at_client(&self, client: IpAddr) -> Listings {
        if self.dnsbl.lists.is_empty() || !is_public(client) {
            return Listings::default();
        }
        let began = Instant::now();
        let items = self.ask(&self.dnsbl, &client.to_string()).await;
        (self.settings.waited)(self.dnsbl.stage, began.elapsed());
        self.listings(&self.dnsbl, 1, items)
    }

    /// Performs only the URIBL lookups.
    pub async fn look_at_domains(&self, domains: &[Candidate]) -> Listings {
        if self.uribl.lists.is_empty() || domains.is_empty() {
            return Listings::default();
        }
        let began = Instant::now();
        let answers = join_all(domains.iter().map(|domain| self.ask(&self.uribl, &domain.name))).await;
        (self.settings.waited)(self.uribl.stage, began.elapsed());
        let mut items = Vec::new();
        for (domain, found) in domains.iter().zip(answers) {
            self.listed.note(&domain.name, &found);
            items.extend(found.into_iter().map(|item| Listing { role: domain.role, ..item }));
        }
        self.listings(&self.uribl, domains.len(), items)
    }

    /// Returns what [`Network::look_at_domains`] returns if no list responds.
    pub(super) fn unanswered(&self, domains: &[Candidate]) -> Listings {
        let mut items = Vec::new();
        for Candidate { name, role } in domains {
            for list in &self.uribl.lists {
                let list = list.name.clone();
                items.push(Listing { name: name.clone(), role: *role, list, response: ListResponse::Silent });
            }
        }
        self.listings(&self.uribl, domains.len(), items)
    }

    /// Returns whether a URIBL listed a domain when this node last looked it up.
    pub fn was_listed(&self, domain: &str) -> bool {
        self.listed.0.get(domain).is_some()
    }

    fn listings(&self, of: &Blocklists, names: usize, items: Vec<Listing>) -> Listings {
        Listings { lists: of.lists.len(), names, is_vote: self.settings.is_vote, items }
    }

    /// Queries all blocklists for a name, unless the result is cached.
    async fn ask(&self, of: &Blocklists, name: &str) -> Vec<Listing> {
        if let Some(items) = of.known.find(name) {
            return items;
        }
        let key = name.parse().map_or_else(|_| name.to_owned(), reversed);
        let responses = join_all(of.lists.iter().map(|list| self.query(&key, list))).await;
        // If any list responded, cache the result, so that a dead list is not awaited every time.
        let is_lasting = responses.iter().any(|codes| !codes.contains(&ListResponse::Silent));
        let mut items = Vec::new();
        for (list, responses) in of.lists.iter().zip(responses) {
            let role = Role::default();
            let item = |response| Listing { name: name.to_owned(), role, list: list.name.clone(), response };
            items.extend(responses.into_iter().map(item));
        }
        if is_lasting {
            of.known.keep(name, items.clone());
        }
        items
    }

    /// Returns the listings of a name in one list, or else one refusal or failure.
    async fn query(&self, key: &str, list: &Blocklist) -> Vec<ListResponse> {
        let lookup = self.resolver().lookup(format!("{key}.{}.", list.zone), RecordType::A);
        let lookup = match timeout(self.settings.within, lookup).await {
            Ok(Ok(lookup)) => lookup,
            Ok(Err(error)) if error.is_no_records_found() => return Vec::new(),
            _ => return vec![ListResponse::Silent],
        };
        let responses = lookup.answers().iter().filter_map(|record| match &record.data {
            RData::A(code) => list.interpret(code.0),
            _ => None,
        });
        let responses: Vec<_> = responses.take(CODES_MAX).collect();
        if let Some(refusal) = responses.iter().find(|one| matches!(one, ListResponse::Refused(_))) {
            (self.settings.refused)(&list.name);
            return vec![refusal.clone()];
        }
        responses
    }
}

/// Returns whether a name has valid label lengths and is short enough for a blocklist query.
pub fn is_domain(name: &str) -> bool {
    name.len() < 200 && name.split('.').all(|label| (1..=63).contains(&label.chars().count()))
}

/// Returns whether an address is globally routable. Other addresses are not looked up.
pub(crate) fn is_public(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(four) => {
            let [first, second, ..] = four.octets();
            let is_shared = first == 100 && (64..128).contains(&second);
            !(four.is_loopback()
                || four.is_private()
                || four.is_link_local()
                || four.is_unspecified()
                || is_shared)
        }
        IpAddr::V6(six) => {
            !(six.is_loopback()
                || six.is_unique_local()
                || six.is_unicast_link_local()
                || six.is_unspecified())
        }
    }
}

/// Reverses an address for a blocklist query, as in `4.3.2.1` (RFC 5782 §2.1, §2.4).
fn reversed(address: IpAddr) -> String {
    match address.to_canonical() {
        IpAddr::V4(four) => {
            let [a, b, c, d] = four.octets();
            format!("{d}.{c}.{b}.{a}")
        }
        IpAddr::V6(six) => {
            let digits = six.octets().into_iter().rev().flat_map(|octet| [octet & 15, octet >> 4]);
            digits.map(|digit| format!("{digit:x}")).collect::<Vec<_>>().join(".")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_reversed() {
        assert_eq!(reversed(IpAddr::from([192, 0, 2, 7])), "7.2.0.192");
        let six: IpAddr = std::net::Ipv6Addr::new(0x2001, 0xdb8, 0, 0, 0, 0, 0, 1).into();
        assert_eq!(reversed(six), "1.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.8.b.d.0.1.0.0.2");
    }

    #[test]
    fn invalid_domains_are_not_queried() {
        assert!(is_domain("a.example") && is_domain("192.0.2.1") && is_domain("münchen.example"));
        assert!(!is_domain("") && !is_domain(".b") && !is_domain("a..b") && !is_domain(&"a".repeat(64)));
    }
}
