//! The weights of blocklists and their return codes, in a notation like that of Postfix's
//! `postscreen_dnsbl_sites`.
//!
//! Invariant: a code by which lists refuse queries never counts, whatever the weights say.

use crate::evidence::ListResponse;
use estafette_types::setting::{Kind, SettingValue};
use serde::{Deserialize, Serialize};
use std::net::Ipv4Addr;
use std::ops::RangeInclusive;

/// The weight of a DNSBL that has none of its own, and the score of a majority of DNSBLs.
pub(crate) const DNSBL_WEIGHT: f64 = 4.0;
/// The weight of a URIBL that has none of its own, and the score of a majority of URIBLs.
pub(crate) const URIBL_WEIGHT: f64 = 5.0;
const WEIGHT_MAX: f64 = 100.0;
/// The length from which the first label of a zone is taken for a subscriber's access key.
const KEY_MIN_BYTES: usize = 24;

/// The first match decides, so the bits of a list are in descending order of weight.
const BUILT_IN: [&str; 15] = [
    "zen.spamhaus.org=127.0.0.[2..7]*6",
    "zen.spamhaus.org=127.0.0.9*8",
    "zen.spamhaus.org=127.0.0.[10..11]*4",
    "bl.spamcop.net*2.5",
    "psbl.surriel.com*2",
    "dbl.spamhaus.org=127.0.1.[2..99]*6.5",
    "dbl.spamhaus.org=127.0.1.[102..199]*2",
    "multi.surbl.org&24*5.5",
    "multi.surbl.org&64*4.5",
    "multi.surbl.org&128*2",
    "multi.surbl.org*0",
    "multi.uribl.com&2*4.5",
    "multi.uribl.com&8*1",
    "multi.uribl.com&4*0.5",
    "multi.uribl.com*0",
];

/// The weight of some return codes of one list: `ZONE*2`, `ZONE=127.0.0.2*2`,
/// `ZONE=127.0.0.[2..7]*2` or `ZONE&8*2`. The weight `refused` marks a refusal of the query.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Weight {
    text: String,
    list: String,
    codes: Codes,
    /// `None` for a refusal.
    score: Option<f64>,
}

#[derive(Clone, Debug, PartialEq)]
enum Codes {
    All,
    Range(RangeInclusive<Ipv4Addr>),
    /// Any of these bits is set in the last octet.
    Bits(u8),
}

impl Weight {
    fn parse(text: &str) -> Option<Weight> {
        let (subject, score) = text.split_once('*')?;
        let score = match score {
            "refused" => None,
            number => Some(number.parse::<f64>().ok().filter(|score| (0.0..=WEIGHT_MAX).contains(score))?),
        };
        let (zone, codes) = match (subject.split_once('='), subject.split_once('&')) {
            (Some((zone, codes)), _) => (zone, Codes::Range(range(codes)?)),
            (_, Some((zone, bits))) => (zone, Codes::Bits(bits.parse().ok().filter(|bits: &u8| *bits > 0)?)),
            _ => (subject, Codes::All),
        };
        is_zone(zone).then(|| Weight { text: text.to_owned(), list: list_name(zone), codes, score })
    }

    fn covers(&self, code: Ipv4Addr) -> bool {
        let [.., last] = code.octets();
        match &self.codes {
            Codes::All => true,
            Codes::Range(range) => range.contains(&code),
            Codes::Bits(bits) => last & bits != 0,
        }
    }
}

impl TryFrom<String> for Weight {
    type Error = String;

    fn try_from(text: String) -> Result<Weight, String> {
        Weight::parse(&text).ok_or_else(|| {
            format!(
                "invalid blocklist weight '{text}'; write ZONE*2, ZONE=127.0.0.2*2, ZONE=127.0.0.[2..7]*2 \
                 or ZONE&8*2, with a weight from 0 to {WEIGHT_MAX} or the word refused"
            )
        })
    }
}

impl From<Weight> for String {
    fn from(weight: Weight) -> String {
        weight.text
    }
}

fn range(text: &str) -> Option<RangeInclusive<Ipv4Addr>> {
    let (prefix, (first, last)) = match text.split_once(".[") {
        Some((prefix, ends)) => (prefix, ends.strip_suffix(']')?.split_once("..")?),
        None => text.rsplit_once('.').map(|(prefix, only)| (prefix, (only, only)))?,
    };
    let code = |end: &str| format!("{prefix}.{end}").parse().ok().filter(Ipv4Addr::is_loopback);
    Some(code(first)?..=code(last)?).filter(|range| !range.is_empty())
}

/// Returns whether a text can be the zone of a blocklist.
pub fn is_zone(text: &str) -> bool {
    super::is_domain(text) && text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b".-_".contains(&byte))
}

/// Returns the name of a zone in weights, traces and metrics. Customers read traces, so the name has
/// no access key.
pub(super) fn list_name(zone: &str) -> String {
    let zone =
        zone.split_once('.').filter(|(key, _)| key.len() >= KEY_MIN_BYTES).map_or(zone, |(_, rest)| rest);
    zone.to_ascii_lowercase().replace(".dq.spamhaus.net", ".spamhaus.org")
}

/// A configured blocklist with its weights.
pub(super) struct Blocklist {
    pub(super) zone: String,
    pub(super) name: String,
    weights: Vec<Weight>,
    default: f64,
}

impl Blocklist {
    /// `weights` precede the built-in ones, and `default` applies if none matches.
    pub(super) fn new(zone: &str, weights: &[Weight], default: f64) -> Blocklist {
        let name = list_name(zone);
        let all = weights.iter().cloned().chain(BUILT_IN.into_iter().filter_map(Weight::parse));
        let weights = all.filter(|weight| weight.list == name).collect();
        Blocklist { zone: zone.to_owned(), name, weights, default }
    }

    /// Interprets an A record. Returns `None` if it says nothing about the name or the resolver.
    pub(super) fn interpret(&self, code: Ipv4Addr) -> Option<ListResponse> {
        let score = match code.octets() {
            [127, 255, 255, _] | [127, 0, 0, 1 | 255] => None,
            // The Spamhaus DBL takes no IP addresses. Any sender can provoke this code.
            [127, 0, 1, 255] => return None,
            [127, ..] => {
                self.weights.iter().find(|one| one.covers(code)).map_or(Some(self.default), |one| one.score)
            }
            _ => return None,
        };
        Some(score.map_or(ListResponse::Refused(code), |score| ListResponse::Listed(code, score)))
    }
}

impl SettingValue for Weight {
    fn kind() -> Kind {
        Kind::Text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_notation_is_strict() {
        assert!(BUILT_IN.into_iter().all(|text| Weight::parse(text).is_some()));
        for text in ["a", "*1", "a*nan", "a*-1", "a&0*1", "a=10.0.0.1*1", "a=127.0.0.[3..2]*1", "a b*1"] {
            assert_eq!(Weight::parse(text), None, "{text}");
        }
    }

    #[test]
    fn no_weight_makes_a_refusal_count() {
        let list = Blocklist::new("a.example", &[Weight::parse("a.example*9").unwrap()], 1.0);
        for code in [[127, 0, 0, 1], [127, 0, 0, 255], [127, 255, 255, 254]].map(Ipv4Addr::from) {
            assert_eq!(list.interpret(code), Some(ListResponse::Refused(code)));
        }
        assert_eq!(list.interpret([192, 0, 2, 1].into()), None);
    }
}
