//! The identity under which the history of a sender is kept (decision 162).
//!
//! Invariants:
//! - An identity names only what has authenticated. A forger can neither use the history of another
//!   sender nor spoil it.
//! - The identity follows from the From address and one domain, so a stored message yields it again.

use crate::evidence::Authentication;
use crate::network::to_a_labels;
use estafette_message::registrable_domain;

/// The longest address that a history holds, in bytes (RFC 5321 §4.5.3.1.3).
const ADDRESS_MAX_BYTES: usize = 254;

/// An authenticated sender.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Identity {
    /// The first From address, in the form of [`address_name`]. It is empty if there is none.
    pub author: String,
    /// The authenticated domain, in lower case and A-labels.
    pub domain: String,
    /// Whether the domain vouches for the From address. Otherwise it is a third party, such as a mailing
    /// list.
    pub is_author: bool,
    /// Whether anyone can get an address in the domain.
    pub is_shared: bool,
}

/// Returns an address in lower case, with its domain in A-labels. The result is empty if the address has
/// no domain, is too long, or contains white space or control characters.
pub fn address_name(address: &str) -> String {
    let Some((local, domain)) = address.rsplit_once('@') else { return String::new() };
    let name = format!("{}@{}", local.to_lowercase(), to_a_labels(domain));
    let is_plain = !name.contains(|sign: char| sign.is_whitespace() || sign.is_control());
    if is_plain && name.len() <= ADDRESS_MAX_BYTES { name } else { String::new() }
}

/// Returns the part of an address after its last `@`, or an empty string.
pub fn domain_of(address: &str) -> &str {
    address.rsplit_once('@').map_or("", |(_, domain)| domain)
}

fn is_aligned(domain: &str, author: &str) -> bool {
    !author.is_empty() && registrable_domain(domain) == registrable_domain(domain_of(author))
}

impl Identity {
    /// Returns the identity of a message from `author` that has authenticated as `domain`. `is_shared`
    /// tells whether anyone can get an address in a domain.
    pub fn new(author: &str, domain: &str, is_shared: impl Fn(&str) -> bool) -> Identity {
        let author = address_name(author);
        let domain = to_a_labels(domain).into_owned();
        let is_author = is_aligned(&domain, &author);
        let is_shared = is_shared(&domain) || (is_author && is_shared(domain_of(&author)));
        Identity { author, domain, is_author, is_shared }
    }

    /// Chooses the identity of a received message. Returns `None` if nothing has authenticated.
    ///
    /// The author is preferred to any other signer. `sealers` are the trusted ARC sealers.
    pub fn of(
        found: &Authentication,
        author: &str,
        sealers: &[String],
        is_shared: impl Fn(&str) -> bool,
    ) -> Option<Identity> {
        let name = address_name(author);
        let is_proven = found.is_of_author(author) || found.trusted_sealer(sealers).is_some();
        let domain = if is_proven && !name.is_empty() {
            let signer = found.signers.iter().find(|signer| is_aligned(signer, &name));
            signer.map_or(domain_of(&name), String::as_str)
        } else {
            // A relative of the From domain that fails its strict alignment must not pass for the author.
            found.domain().filter(|domain| !is_aligned(domain, &name))?
        };
        Some(Identity::new(author, domain, is_shared))
    }

    /// Returns the name in the history of a user: `ann@a.example`, or `ann@a.example via list.example` if
    /// only a third party has authenticated. Without a From address it is the domain.
    pub fn user_name(&self) -> String {
        if self.is_author {
            self.author.clone()
        } else if self.author.is_empty() {
            self.domain.clone()
        } else {
            format!("{} via {}", self.author, self.domain)
        }
    }

    /// Returns the name in the history of the site: the domain, or [`Identity::user_name`] if the domain is
    /// shared.
    pub fn site_name(&self) -> String {
        if self.is_shared { self.user_name() } else { self.domain.clone() }
    }

    /// Returns the further name that an author has in the history of the site, if it sends through a third
    /// party that has a history of its own.
    pub fn hosted_name(&self) -> Option<String> {
        (!self.is_author && !self.is_shared && !self.author.is_empty()).then(|| self.user_name())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::evidence::{AuthResult, DmarcPolicy};

    /// Returns the names in the user's history and in the site's.
    fn names(author: &str, signers: &[&str], dmarc: AuthResult) -> Option<[String; 2]> {
        let found = Authentication {
            spf: AuthResult::None,
            spf_domain: "bounce.example".to_owned(),
            dkim: if signers.is_empty() { AuthResult::None } else { AuthResult::Pass },
            signers: signers.iter().map(|signer| (*signer).to_owned()).collect(),
            dmarc,
            dmarc_policy: DmarcPolicy::None,
            is_dkim_aligned: false,
            dmarc_evaluation: None,
            arc: AuthResult::None,
            sealer: None,
            auth_results: String::new(),
        };
        let is_shared = |domain: &str| domain == "free.example";
        let identity = Identity::of(&found, author, &[], is_shared)?;
        assert_eq!(Identity::new(author, &identity.domain, is_shared), identity, "a report finds the same");
        Some([identity.user_name(), identity.site_name()])
    }

    #[test]
    fn the_author_is_preferred_to_another_signer() {
        let found = names("News@Mail.shop.example", &["service.example", "shop.example"], AuthResult::Pass);
        assert_eq!(found.unwrap(), ["news@mail.shop.example", "shop.example"]);
    }

    #[test]
    fn at_a_shared_domain_the_history_belongs_to_the_address() {
        let found = names("joe@free.example", &["free.example"], AuthResult::Pass);
        assert_eq!(found.unwrap(), ["joe@free.example", "joe@free.example"]);
    }

    #[test]
    fn a_forger_does_not_get_the_name_of_the_author() {
        let found = names("ann@bank.example", &["other.example"], AuthResult::Fail);
        assert_eq!(found.unwrap(), ["ann@bank.example via other.example", "other.example"]);
        assert_eq!(names("ann@bank.example", &[], AuthResult::None), None);
        assert_eq!(names("ann@bank.example", &["blog.bank.example"], AuthResult::Fail), None);
    }

    #[test]
    fn an_address_cannot_imitate_a_name_with_a_third_party() {
        assert_eq!(address_name("\"a@b.example via c\"@d.example"), "");
        assert_eq!(address_name("A@Bücher.example"), "a@xn--bcher-kva.example");
    }
}
