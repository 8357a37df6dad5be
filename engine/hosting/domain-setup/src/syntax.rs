//! Parses published TXT records strictly enough to name their mistakes. It performs no I/O.

use ipnet::IpNet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

/// One term of an SPF record (RFC 7208 §4.6.1).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Term<'a> {
    /// The term as it is written.
    pub text: &'a str,
    /// Whether a match is a pass, which means that the qualifier is `+` or absent.
    pub passes: bool,
    /// What the term matches.
    pub mechanism: Mechanism<'a>,
}

/// A mechanism of SPF (RFC 7208 §5), or the modifier `redirect`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Mechanism<'a> {
    /// `all`.
    All,
    /// `ip4` or `ip6`.
    Network(IpNet),
    /// `a` or `mx`.
    Hosts {
        /// The name; `None` is the domain of the record.
        name: Option<&'a str>,
        /// Whether the hosts are the mail exchangers of the name.
        is_mx: bool,
        /// The prefix lengths for IPv4 and IPv6 addresses.
        prefix_bits: (u8, u8),
    },
    /// `include`.
    Include(&'a str),
    /// `redirect`.
    Redirect(&'a str),
    /// `exists`, `ptr` or a term with a macro. It costs a look-up, and depends on the message.
    Dynamic,
}

/// Returns whether a TXT record is an SPF record (RFC 7208 §4.5).
pub fn is_spf(text: &str) -> bool {
    text.split(' ').next().is_some_and(|version| version.eq_ignore_ascii_case("v=spf1"))
}

/// Returns the terms of an SPF record that take effect, in the order of their evaluation.
///
/// # Errors
/// The first term that is malformed.
pub fn spf_terms(text: &str) -> Result<Vec<Term<'_>>, &str> {
    let mut terms = Vec::new();
    let mut redirect = None;
    for text in text.split(' ').skip(1).filter(|text| !text.is_empty()) {
        let is_name = |name: &str| {
            name.starts_with(|c: char| c.is_ascii_alphabetic())
                && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
        };
        match text.split_once('=').filter(|(name, _)| is_name(name)) {
            Some((name, target)) if name.eq_ignore_ascii_case("redirect") => {
                let mechanism = with_target(target, Mechanism::Redirect(target)).ok_or(text)?;
                if redirect.replace(Term { text, passes: true, mechanism }).is_some() {
                    return Err(text);
                }
            }
            Some(_) => {}
            None => {
                let bare = text.strip_prefix(['+', '-', '~', '?']).unwrap_or(text);
                let passes = !text.starts_with(['-', '~', '?']);
                terms.push(Term { text, passes, mechanism: mechanism(bare).ok_or(text)? });
            }
        }
    }
    match terms.iter().position(|term| term.mechanism == Mechanism::All) {
        Some(last) => terms.truncate(last + 1),
        None => terms.extend(redirect),
    }
    Ok(terms)
}

fn mechanism(text: &str) -> Option<Mechanism<'_>> {
    let (keyword, rest) = text.split_at(text.find([':', '/']).unwrap_or(text.len()));
    let (argument, lengths) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
    let argument = argument.strip_prefix(':');
    let network = |address: IpAddr, bits_max| IpNet::new(address, prefix(lengths, bits_max)?).ok();
    match (keyword.to_ascii_lowercase().as_str(), argument) {
        ("all", None) if lengths.is_empty() => Some(Mechanism::All),
        ("ip4", Some(address)) => {
            network(address.parse::<Ipv4Addr>().ok()?.into(), 32).map(Mechanism::Network)
        }
        ("ip6", Some(address)) => {
            network(address.parse::<Ipv6Addr>().ok()?.into(), 128).map(Mechanism::Network)
        }
        ("include", Some(name)) if lengths.is_empty() => with_target(name, Mechanism::Include(name)),
        ("exists", Some(_)) | ("ptr", _) => Some(Mechanism::Dynamic),
        (keyword @ ("a" | "mx"), name) => {
            let (four, six) = lengths.split_at(lengths.find("//").unwrap_or(lengths.len()));
            let prefix_bits = (prefix(four, 32)?, prefix(six.strip_prefix('/').unwrap_or(six), 128)?);
            let hosts = Mechanism::Hosts { name, is_mx: keyword == "mx", prefix_bits };
            if let Some(name) = name { with_target(name, hosts) } else { Some(hosts) }
        }
        _ => None,
    }
}

/// Parses `/24`. Without a length, the whole address counts.
fn prefix(text: &str, bits_max: u8) -> Option<u8> {
    if text.is_empty() {
        return Some(bits_max);
    }
    let digits = text.strip_prefix('/').filter(|digits| !digits.starts_with('+'))?;
    digits.parse().ok().filter(|bits| *bits <= bits_max)
}

/// Returns `mechanism` if its target is a plain domain name (RFC 7208 §7.1).
fn with_target<'a>(name: &str, mechanism: Mechanism<'a>) -> Option<Mechanism<'a>> {
    if name.contains('%') {
        return Some(Mechanism::Dynamic);
    }
    let (_, top) = name.strip_suffix('.').unwrap_or(name).rsplit_once('.')?;
    let is_top = top.chars().all(|c| c.is_ascii_alphanumeric() || c == '-');
    (is_top && !top.chars().all(|c| c.is_ascii_digit())).then_some(mechanism)
}

/// Returns whether a tag list begins with `v=` and this version, as DMARC, MTA-STS and TLS-RPT
/// records must.
pub fn has_version(text: &str, version: &str) -> bool {
    let first = text.split(';').next().and_then(|tag| tag.split_once('='));
    first.is_some_and(|(name, value)| name.trim_end().eq_ignore_ascii_case("v") && value.trim() == version)
}

/// Returns the value of the first tag with this name in a list such as `v=DMARC1; p=none`.
pub fn tag<'a>(text: &'a str, wanted: &str) -> Option<&'a str> {
    let mut tags = text.split(';').filter_map(|tag| tag.split_once('='));
    tags.find(|(name, _)| name.trim().eq_ignore_ascii_case(wanted)).map(|(_, value)| value.trim())
}

/// Returns the fields of an MTA-STS policy that have a meaning, sorted (RFC 8461 §3.2).
pub fn policy_fields(text: &str) -> Vec<(&str, &str)> {
    let fields = text.lines().filter_map(|line| line.split_once(':'));
    let known = fields.filter(|(key, _)| ["version", "mode", "mx", "max_age"].contains(key));
    let mut fields: Vec<_> = known.map(|(key, value)| (key, value.trim())).collect();
    fields.sort_unstable();
    fields
}
