//! DNS blocklist queries (RFC 5782) for client addresses (DNSBL) and linked domains (URIBL).

use super::cache::ResultCache;
use super::{Answer, Listing, Network};
use futures_util::future::join_all;
use hickory_resolver::proto::rr::{RData, RecordType};
use std::net::{IpAddr, Ipv4Addr};

/// The most linked domains that are looked up per message.
pub const LINKS_MAX: usize = 10;

/// The number of blocklists, and those that list a name. An error means that too few responded.
pub(super) type Listings = Result<(usize, Vec<String>), String>;

impl Network {
    pub(super) async fn dnsbl(&self, client: IpAddr) -> Answer<(usize, Vec<String>)> {
        let lists = &self.settings.dnsbl;
        if lists.is_empty() || !is_public(client) {
            return Answer::NotAsked;
        }
        let said = self.ask(lists, &reversed(client), &self.listed_addresses).await;
        said.map_or_else(Answer::Failed, Answer::Got)
    }

    pub(super) async fn uribl(&self, links: &[String]) -> Answer<(usize, Vec<Listing>)> {
        let lists = &self.settings.uribl;
        if lists.is_empty() || links.is_empty() {
            return Answer::NotAsked;
        }
        let of_link = async |link: &String| {
            let said = self.ask(lists, link, &self.listed_links).await;
            said.map(|(_, listing)| (link.clone(), listing))
        };
        let answers = join_all(links.iter().take(LINKS_MAX).map(of_link)).await;
        let failed = answers.iter().find_map(|answer| answer.as_ref().err()).cloned();
        let got: Vec<Listing> = answers.into_iter().flatten().collect();
        let is_decided = got.iter().any(|(_, listing)| listing.len() * 2 >= lists.len());
        failed.filter(|_| !is_decided).map_or(Answer::Got((lists.len(), got)), Answer::Failed)
    }

    /// Queries all blocklists for a name, unless the result is cached.
    async fn ask(&self, lists: &[String], name: &str, known: &ResultCache<Listings>) -> Listings {
        if let Some(said) = known.find(name) {
            return said;
        }
        let answers = join_all(lists.iter().map(|list| self.is_listed(name, list))).await;
        // If any list responded, cache the result, so that a dead list is not awaited every time.
        let is_lasting = answers.iter().any(Result::is_ok);
        let said = listing(lists, answers);
        if is_lasting {
            known.keep(name, said.clone());
        }
        said
    }

    /// Returns `Ok(None)` if the blocklist refuses the query.
    async fn is_listed(&self, name: &str, list: &str) -> Result<Option<bool>, String> {
        match self.resolver().lookup(format!("{name}.{list}."), RecordType::A).await {
            Ok(lookup) => Ok(is_listing(lookup.answers().iter().filter_map(|record| match &record.data {
                RData::A(address) => Some(address.0),
                _ => None,
            }))),
            Err(error) if error.is_no_records_found() => Ok(Some(false)),
            Err(error) => Err(error.to_string()),
        }
    }
}

/// Interprets a blocklist's A records. Returns `None` for the codes that mean "query refused".
fn is_listing(addresses: impl Iterator<Item = Ipv4Addr>) -> Option<bool> {
    let mut is_listed = false;
    for address in addresses {
        match address.octets() {
            [127, 255, 255, _] | [127, 0, 0, 1] | [127, 0, 1, 255] => return None,
            [127, ..] => is_listed = true,
            _ => {}
        }
    }
    Some(is_listed)
}

/// Collects the listings. Fails if no list responded, or if there is a listing and the missing
/// responses could decide whether half of the lists agree.
fn listing(lists: &[String], answers: Vec<Result<Option<bool>, String>>) -> Listings {
    let answered = answers.iter().filter(|answer| matches!(answer, Ok(Some(_)))).count();
    if answered == 0 {
        let why = answers.into_iter().find_map(Result::err);
        return Err(why.unwrap_or_else(|| "the blocklist refused the query".to_owned()));
    }
    let has_it = |answer: &Result<Option<bool>, String>| *answer == Ok(Some(true));
    let listing = lists.iter().zip(&answers).filter(|(_, answer)| has_it(answer));
    let listing: Vec<String> = listing.map(|(list, _)| list.clone()).collect();
    let (all, silent) = (lists.len(), lists.len().saturating_sub(answered));
    if !listing.is_empty() && listing.len() * 2 < all && (listing.len() + silent) * 2 >= all {
        return Err(format!(
            "listed in {}, but {silent} of {all} blocklists did not respond",
            listing.join(", ")
        ));
    }
    Ok((all, listing))
}

/// Returns whether a name has valid label lengths and is short enough for a blocklist query.
pub fn is_domain(name: &str) -> bool {
    name.len() < 200 && name.split('.').all(|label| (1..=63).contains(&label.chars().count()))
}

/// Returns whether an address is globally routable. Other addresses are not looked up.
fn is_public(address: IpAddr) -> bool {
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
    fn a_refusal_is_not_a_listing() {
        let description = |address: [u8; 4]| is_listing([Ipv4Addr::from(address)].into_iter());
        assert_eq!(
            [description([127, 0, 0, 2]), description([127, 0, 1, 4]), description([192, 0, 2, 1])],
            [Some(true), Some(true), Some(false)]
        );
        assert_eq!(
            [description([127, 0, 0, 1]), description([127, 255, 255, 254]), description([127, 0, 1, 255])],
            [None; 3]
        );
    }

    #[test]
    fn invalid_domains_are_not_queried() {
        assert!(is_domain("a.example") && is_domain("192.0.2.1") && is_domain("münchen.example"));
        assert!(!is_domain("") && !is_domain(".b") && !is_domain("a..b") && !is_domain(&"a".repeat(64)));
    }

    #[test]
    fn lists_that_do_not_answer_do_not_vote() {
        let lists = ["a".to_owned(), "b".to_owned()];
        for silent in [Err("x".to_owned()), Ok(None)] {
            assert_eq!(listing(&lists, vec![Ok(Some(true)), silent]), Ok((2, vec!["a".to_owned()])));
        }
        assert_eq!(listing(&lists, vec![Err("x".to_owned()), Err("y".to_owned())]), Err("x".to_owned()));
    }

    /// The majority refers to all configured lists, not only to those that responded.
    #[test]
    fn one_list_of_three_never_decides() {
        let said = listing(&["a", "b", "c"].map(str::to_owned), vec![Ok(Some(true)), Ok(None), Ok(None)]);
        assert_eq!(said, Err("listed in a, but 2 of 3 blocklists did not respond".to_owned()));
    }
}
