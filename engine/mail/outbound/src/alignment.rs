//! Finds the names whose SPF record would make a forged From of a forwarded copy pass DMARC.
//!
//! Invariants:
//! - Alignment is relaxed (RFC 7489 §3.1.2), whatever policy the From domain publishes.
//! - A From that receivers may read in different ways counts as any domain.

use bytes::Bytes;
use estafette_delivery::compose::Text;
use estafette_directory::Directory;
use estafette_message::{originators, registrable_domain};
use estafette_mime::field_values;
use estafette_types::{AccountId, Address, CustomerId, Domain};

/// The authors of a message that are neither authenticated nor in a domain of the forwarding customer.
pub(crate) enum Unverified {
    /// Their registrable domains, in A-labels.
    Sites(Vec<String>),
    /// The From is malformed. The value is the forwarding customer.
    Unreadable(Option<CustomerId>),
}

impl Unverified {
    /// Examines the beginning of a message that `customer` forwards.
    pub(crate) fn of(
        directory: &Directory,
        (start, continues): (Vec<Bytes>, bool),
        customer: Option<CustomerId>,
        submitter: Option<AccountId>,
    ) -> Unverified {
        let Some(authors) = authors(start, continues) else { return Unverified::Unreadable(customer) };
        let is_verified = |author: &Address| {
            belongs_to(directory, &author.domain, customer)
                || submitter.is_some_and(|account| directory.may_send_as(account, author))
        };
        let unverified = authors.iter().filter(|author| !is_verified(author));
        Unverified::Sites(unverified.map(|author| site(&author.domain.to_ascii())).collect())
    }

    /// Returns whether an SPF pass for `name`, in A-labels, could count for one of these authors.
    pub(crate) fn aligns_with(&self, directory: &Directory, name: &str) -> bool {
        match self {
            Unverified::Sites(sites) => !sites.is_empty() && sites.contains(&site(name)),
            Unverified::Unreadable(customer) => {
                let Ok(top) = Domain::parse(&site(name)) else { return true };
                let suffix = format!(".{}", top.as_str());
                let mut below = directory.local_domains().filter(|one| one.as_str().ends_with(&suffix));
                !belongs_to(directory, &top, *customer)
                    || below.any(|one| !belongs_to(directory, one, *customer))
            }
        }
    }
}

/// Returns the registrable domain of a name in A-labels.
pub(crate) fn site(name: &str) -> String {
    registrable_domain(&name.to_ascii_lowercase()).to_owned()
}

/// Returns whether `name`, or else its closest hosted parent, is a proven domain of `customer`.
fn belongs_to(directory: &Directory, name: &Domain, customer: Option<CustomerId>) -> bool {
    let hosted = directory.closest_hosted(name.as_str()).and_then(|(_, id)| directory.domain(id));
    hosted.is_some_and(|domain| Some(domain.customer) == customer && !directory.is_unproven(domain))
}

/// Returns the addresses in all From fields; `None` if a receiver could find others.
pub(crate) fn authors(start: Vec<Bytes>, continues: bool) -> Option<Vec<Address>> {
    let text = Text::split(start);
    if !text.has_whole_header() || (continues && !text.has_separator()) || text.has_bare_newline_in_header() {
        return None;
    }
    let mut found = Vec::new();
    for value in field_values(text.pieces().next()?, "From") {
        // Bounces often have a From without a domain.
        if value.contains(&b'@') || value.windows(2).any(|pair| pair == b"=?") {
            for author in originators(value)? {
                found.push(Address::parse(&author).ok()?);
            }
        }
    }
    Some(found)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn count(start: &'static str, continues: bool) -> Option<usize> {
        authors(vec![Bytes::from(start)], continues).map(|found| found.len())
    }

    #[test]
    fn every_from_counts_and_an_unseen_one_is_unknown() {
        assert_eq!(count("From: a@example.org\r\nFrom: b@example.net\r\n\r\n", true), Some(2));
        assert_eq!(count("From: MAILER-DAEMON\r\n\r\ntext\r\n", false), Some(0));
        assert_eq!(count("From: a@example.org\r\n", true), None);
    }
}
