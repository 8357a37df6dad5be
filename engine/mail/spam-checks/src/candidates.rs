//! Chooses the domains of a message that are looked up in the URIBLs.
//!
//! Invariants (decision 164):
//! - At most [`SENDERS_MAX`] and [`NAMED_MAX`] domains are chosen. The two limits are separate, so
//!   that links cannot displace a sender's domain.
//! - Among too many domains, the least known are chosen. A sender cannot predict the choice among
//!   equally unknown ones, apart from the first and the last few.

use crate::network::{is_zone, to_a_labels};
use crate::phishing::Phishing;
use estafette_message::{Link, LinkKind, Message, TextPart, authors_of, registrable_domain};
use percent_encoding::percent_decode_str;
use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};

/// The most domains of the envelope and the header that are looked up.
pub const SENDERS_MAX: usize = 6;
/// The most domains of the content that are looked up.
pub const NAMED_MAX: usize = 30;
/// The content's domains are not ranked up to this number. Beyond it, well-known ones are left out.
const FEW: usize = 10;
/// Among equally known domains, so many of the first and of the last precede the others.
const FIRST: usize = 10;
const LAST: usize = 5;
/// The most distinct domains of the content that are ranked.
const RANKED_MAX: usize = 2000;
/// The most addresses that are read from the text.
const ADDRESSES_MAX: usize = 200;
/// The most redirectors that are followed from one link.
const REDIRECTS_MAX: usize = 3;
/// What precedes a target without a scheme in the URL of a redirector, such as an AMP cache.
const BARE_TARGETS: [&str; 6] = ["/amp/s/", "/amp/", "/c/s/", "/v/s/", "q=", "url="];

/// The way in which a message uses a domain. The strongest comes first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// A link leads to it, directly or through a known redirector.
    #[default]
    Link,
    /// It is that of the envelope sender, From, Reply-To, a DKIM signature or the HELO name.
    Sender,
    /// It occurs in a mail address in the text, or in a parameter of a link.
    Mention,
}

impl Role {
    /// Returns the share of a list's weight that counts. Good mail mentions the domains of spam, as
    /// in a question about it.
    pub(crate) fn share(self) -> f64 {
        if self == Role::Mention { 0.5 } else { 1.0 }
    }
}

/// A domain to look up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Candidate {
    /// A registrable domain in A-labels, or the IPv4 address of a link.
    pub name: String,
    /// Its strongest use in the message.
    pub role: Role,
}

/// What is known of a domain. Domains are looked up in this order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Familiarity {
    /// A blocklist listed it when it was last looked up.
    Listed,
    /// It has no history, or none that is hard to get.
    Unknown,
    /// It has a history of wanted mail on this server.
    Established,
    /// It is a brand or a large mail provider.
    WellKnown,
}

/// The SMTP transaction of a message from another server.
#[derive(Clone, Copy, Debug)]
pub struct Envelope<'a> {
    /// The argument of HELO or EHLO.
    pub hello: &'a str,
    /// The envelope sender, or an empty string for the null sender.
    pub sender: &'a str,
    /// The envelope recipients. A mention of their domains says nothing about the sender.
    pub recipients: &'a [String],
}

/// Returns the distinct domains to look up. Without an `envelope`, only links count. `familiarity` is
/// asked only if the content names too many domains, and never about a well-known one.
pub fn choose(
    message: &Message<'_>,
    envelope: Option<Envelope<'_>>,
    data: &Phishing,
    familiarity: impl Fn(&str) -> Familiarity,
) -> Vec<Candidate> {
    let mut named = Named { data, found: Vec::new(), places: HashMap::new() };
    for link in message.links().iter().chain(message.pages().flat_map(|page| &page.links)) {
        named.add_link(link, Role::Link, REDIRECTS_MAX);
    }
    let Some(envelope) = envelope else {
        named.found.retain(|found| found.candidate.role == Role::Link);
        return least_known(named.found, data, familiarity);
    };
    let mailto =
        message.links().iter().filter(|link| link.host().is_empty()).map(|link| link.target.as_str());
    let texts = [message.subject()].into_iter().chain(message.shown()).chain(mailto);
    for host in texts.flat_map(domains_of_addresses).take(ADDRESSES_MAX) {
        named.add_host(host, Role::Mention, true);
    }
    let senders = senders_of(message, envelope, data);
    let mut others = named.found;
    let mut chosen = Vec::new();
    for name in senders {
        let same = others.extract_if(.., |found| found.candidate.name == name).next();
        let role = same.map_or(Role::Sender, |found| found.candidate.role.min(Role::Sender));
        chosen.push(Candidate { name, role });
    }
    if others.iter().any(|found| found.candidate.role == Role::Mention) {
        let mut own: Vec<&str> = envelope.recipients.iter().map(|address| domain_of(address)).collect();
        own.dedup();
        let own: Vec<String> = own.into_iter().filter_map(site_of).collect();
        others.retain(|Found { candidate, .. }| {
            candidate.role != Role::Mention
                || !(own.contains(&candidate.name) || data.is_well_known(&candidate.name))
        });
    }
    chosen.extend(least_known(others, data, familiarity));
    chosen
}

/// A domain of the content.
struct Found {
    candidate: Candidate,
    /// Whether a reader can go there. That does not hold for the source of an image.
    is_followed: bool,
}

/// Collects the domains of the content, in the order of their first occurrence.
struct Named<'a> {
    data: &'a Phishing,
    found: Vec<Found>,
    /// The index of each domain in `found`.
    places: HashMap<String, usize>,
}

impl Named<'_> {
    fn add_link(&mut self, link: &Link, role: Role, redirects_left: usize) {
        if link.host().is_empty() {
            return;
        }
        let is_followed = link.kind != LinkKind::Image;
        if !self.update(link.site(), role, is_followed) {
            // Browsers decode the host. Proofpoint ends a target with two underscores.
            let host = percent_decode_str(link.host()).decode_utf8_lossy();
            self.add_host(host.split("__").next().unwrap_or_default(), role, is_followed);
        }
        if !is_followed || redirects_left == 0 {
            return;
        }
        let Some((_, rest)) = link.target.split_once(link.host()) else { return };
        let is_redirector = self.data.is_redirector(link);
        let role = if is_redirector { role } else { Role::Mention };
        if is_redirector || rest.contains("http") {
            for target in rest.split(['?', '&', '#']).filter_map(|piece| target_in(piece, is_redirector)) {
                self.add_link(&target, role, redirects_left - 1);
            }
        }
    }

    fn add_host(&mut self, host: &str, role: Role, is_followed: bool) {
        let Some(name) = site_of(host) else { return };
        if !self.update(&name, role, is_followed) && self.found.len() < RANKED_MAX {
            self.places.insert(name.clone(), self.found.len());
            self.found.push(Found { candidate: Candidate { name, role }, is_followed });
        }
    }

    /// Notes a further use of a domain. Returns false if the domain is new.
    fn update(&mut self, name: &str, role: Role, is_followed: bool) -> bool {
        let Some(found) = self.places.get(name).and_then(|index| self.found.get_mut(*index)) else {
            return false;
        };
        found.candidate.role = found.candidate.role.min(role);
        found.is_followed |= is_followed;
        true
    }
}

/// Returns the URL in the path, or in one parameter, of a link.
fn target_in(piece: &str, is_redirector: bool) -> Option<Link> {
    let first_link = |text: String| TextPart::read(text, false).1.into_iter().next();
    // Version 2 of Proofpoint's URL Defense writes `-` for `%`, and `_` for `/`.
    if piece.starts_with("u=http-3A") || piece.starts_with("u=https-3A") {
        let encoded = piece.replace('-', "%").replace('_', "/");
        return first_link(percent_decode_str(&encoded).decode_utf8_lossy().into_owned());
    }
    let decoded = percent_decode_str(piece).decode_utf8_lossy();
    let bare = BARE_TARGETS.iter().find_map(|prefix| decoded.strip_prefix(prefix));
    match bare.filter(|target| is_redirector && !target.contains("://")) {
        Some(target) => first_link(format!("http://{target}")),
        None if decoded.contains("://") => first_link(decoded.into_owned()),
        None => None,
    }
}

fn domain_of(address: &str) -> &str {
    address.rsplit('@').next().unwrap_or_default()
}

/// Yields the domains of the mail addresses in a text.
fn domains_of_addresses(text: &str) -> impl Iterator<Item = &str> {
    memchr::memchr_iter(b'@', text.as_bytes()).filter_map(|at| {
        let has_local_part = text.get(..at)?.ends_with(|sign: char| sign.is_ascii_alphanumeric());
        let is_of_name = |sign: char| sign.is_ascii_alphanumeric() || sign == '-' || sign == '.';
        let domain = text.get(at + 1..)?.split(|sign| !is_of_name(sign)).next()?.trim_end_matches('.');
        (has_local_part && has_top_level_domain(domain)).then_some(domain)
    })
}

fn has_top_level_domain(name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, last)| last.len() > 1 && last.starts_with(char::is_alphabetic))
}

/// Returns the name under which lists know a host, unless it cannot be in the public DNS.
fn site_of(host: &str) -> Option<String> {
    let is_of_name = |sign: char| sign.is_ascii_alphanumeric() || !sign.is_ascii() || ".-_".contains(sign);
    let host = to_a_labels(host.split(|sign| !is_of_name(sign)).next()?);
    let site = registrable_domain(&host);
    let is_public = match site.parse() {
        Ok(address) => crate::network::is_public(address),
        Err(_) => has_top_level_domain(site),
    };
    (is_public && is_zone(site)).then(|| site.to_owned())
}

/// Returns the domains from which a message claims to come. Nobody lists a well-known one.
fn senders_of(message: &Message<'_>, envelope: Envelope<'_>, data: &Phishing) -> Vec<String> {
    let reply_to = message.raw_fields("reply-to").next().map(|field| authors_of(field.value()));
    let reply_to = reply_to.unwrap_or_default();
    let firsts = [message.authors().first(), reply_to.first()].into_iter().flatten().map(String::as_str);
    let signers = message.raw_fields("dkim-signature").filter_map(|field| signer_of(field.value()));
    let further = reply_to.iter().skip(1).chain(message.authors().iter().skip(1)).map(String::as_str);
    let names =
        [envelope.sender].into_iter().chain(firsts).chain([envelope.hello]).chain(signers).chain(further);
    let mut sites = Vec::new();
    for site in names.take(ADDRESSES_MAX).filter_map(|name| site_of(domain_of(name))) {
        if !sites.contains(&site) && has_top_level_domain(&site) && !data.is_well_known(&site) {
            sites.push(site);
        }
        if sites.len() == SENDERS_MAX {
            break;
        }
    }
    sites
}

/// Returns the `d=` tag of a signature (RFC 6376 §3.5).
fn signer_of(signature: &[u8]) -> Option<&str> {
    let mut tags = signature.split(|byte| *byte == b';');
    let domain = tags.find_map(|tag| tag.trim_ascii().strip_prefix(b"d")?.trim_ascii().strip_prefix(b"="))?;
    str::from_utf8(domain.trim_ascii()).ok()
}

/// Keeps at most [`NAMED_MAX`] domains.
fn least_known(
    found: Vec<Found>,
    data: &Phishing,
    familiarity: impl Fn(&str) -> Familiarity,
) -> Vec<Candidate> {
    let count = found.len();
    if count <= FEW {
        return found.into_iter().map(|found| found.candidate).collect();
    }
    let is_crowded = count > NAMED_MAX;
    let dice = RandomState::new();
    let rank = |(place, Found { candidate, is_followed }): (usize, Found)| {
        let name = candidate.name.as_str();
        let known = match data.is_well_known(name) {
            true => Familiarity::WellKnown,
            false if is_crowded => familiarity(name),
            false => Familiarity::Unknown,
        };
        let is_outer = place < FIRST || place + LAST >= count;
        let lot = (!is_outer).then(|| dice.hash_one(name));
        ((known, candidate.role, !is_followed, lot), candidate)
    };
    let mut ranked: Vec<_> = found.into_iter().enumerate().map(rank).collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    let obscure = ranked.partition_point(|((known, ..), _)| *known != Familiarity::WellKnown);
    ranked.into_iter().take(obscure.clamp(FEW, NAMED_MAX)).map(|(_, candidate)| candidate).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::LazyLock;

    static DATA: LazyLock<Phishing> = LazyLock::new(|| Phishing::shipped().unwrap());

    fn chosen(message: &str) -> Vec<(String, Role)> {
        let recipients = ["ann@mail.own.example".to_owned()];
        let envelope = Envelope { hello: "[192.0.2.1]", sender: "", recipients: &recipients };
        let familiarity = |name: &str| match name {
            "listed.example" => Familiarity::Listed,
            _ if name.starts_with("old") => Familiarity::Established,
            _ => Familiarity::Unknown,
        };
        let found = choose(&Message::read(message.as_bytes(), true), Some(envelope), &DATA, familiarity);
        found.into_iter().map(|candidate| (candidate.name, candidate.role)).collect()
    }

    fn role_of(name: &str, message: &str) -> Option<Role> {
        chosen(message).into_iter().find(|(found, _)| found == name).map(|(_, role)| role)
    }

    fn links(prefix: &str, count: usize) -> String {
        (0..count).map(|number| format!("http://{prefix}{number}.example/\r\n")).collect()
    }

    #[test]
    fn the_targets_of_redirectors_are_links() {
        for link in [
            "https://www.google.com/url?q=https://www.bad.example&sa=D",
            "https://www.google.com/url?url=http://decoy.example/&q=%68ttps%3A%2F%2Fbad.example",
            "https://www.google.com/url?q=bad.example",
            "https://www.google.com/amp/s/bad.example/x",
            "https://eu.safelinks.protection.outlook.com/?url=https%3A%2F%2Fgoogle.com%2Furl%3Fq%3Dhttp%253A%252F%252Fbad.example",
            "https://urldefense.proofpoint.com/v2/url?u=https-3A__bad.example_x&d=1",
            "https://urldefense.com/v3/__https://bad.example__;!!x$",
            "http://%42ad.example/",
        ] {
            assert_eq!(role_of("bad.example", &format!("\r\n{link}")), Some(Role::Link), "{link}");
        }
    }

    #[test]
    fn each_use_has_its_role() {
        for (message, role) in [
            ("From: a@x.Bad.example\r\n\r\n", Role::Sender),
            ("Reply-To: A <a@bad.example>\r\n\r\nb@bad.example", Role::Sender),
            ("DKIM-Signature: v=1;\r\n d = bad.example; s=a\r\n\r\n", Role::Sender),
            ("From: a@bad.example\r\n\r\nhttp://bad.example", Role::Link),
            ("\r\nWrite to a@bad.example.", Role::Mention),
            ("Content-Type: text/html\r\n\r\n<a href='mailto:a@bad.example?x'>a</a>", Role::Mention),
            ("\r\nhttps://scanner.example/?site=http%3A%2F%2Fbad.example", Role::Mention),
        ] {
            assert_eq!(role_of("bad.example", message), Some(role), "{message}");
        }
    }

    #[test]
    fn useless_names_are_not_looked_up() {
        let text =
            "ann@own.example b@paypal.com @a.example c@1.50 http://10.0.0.1/ http://printer/ http://a..b/";
        assert_eq!(chosen(&format!("From: a@gmail.com\r\n\r\n{text}")), []);
    }

    #[test]
    fn padding_displaces_neither_a_sender_nor_a_domain_that_was_listed() {
        let text = links("a", 400) + "http://listed.example/ " + &links("b", 400);
        let found = chosen(&format!("From: a@from.example\r\n\r\n{text}"));
        assert_eq!(found.len(), NAMED_MAX + 1);
        for name in ["from.example", "listed.example", "a9.example", "b399.example"] {
            assert!(found.iter().any(|(found, _)| found == name), "{name}");
        }
        assert_ne!(found, chosen(&format!("From: a@from.example\r\n\r\n{text}")), "the rest is drawn by lot");
    }

    #[test]
    fn known_domains_and_images_go_last() {
        let images: String = (0..99).map(|number| format!("<img src='http://i{number}.example/'>")).collect();
        for message in [
            format!("\r\n{}http://bad.example/ {}", links("old", 99), links("older", 99)),
            format!(
                "Content-Type: text/html\r\n\r\n{images}<a href='http://bad.example/'>a</a>{}",
                images.replace("//i", "//j")
            ),
        ] {
            assert_eq!(chosen(&message).first(), Some(&("bad.example".to_owned(), Role::Link)));
        }
        let found = chosen(&format!("\r\nhttp://paypal.com/ {}", links("a", 12)));
        assert_eq!(found.len(), 12);
    }
}
