//! Understands destinations as people type and paste them: with display names, or as a local part.
//!
//! Invariants:
//! - Nothing that was typed is left out silently. A text that is not understood as a whole stays as
//!   it is, and its parser then refuses it.
//! - A username of an account with a domain always means that account, because lists are shown and
//!   saved again with usernames.

use estafette_directory::Directory;
use estafette_mime::EnvelopeAddress;
use estafette_types::{Address, DomainId, LocalPart, Username};

/// The most addresses in one text.
const ADDRESSES_MAX: usize = 1000;

/// The addresses of a text such as `Front Desk <desk@example.org>, ann@example.org` (RFC 5322 §3.4).
fn with_names(text: &str) -> Option<Vec<String>> {
    if !text.contains('<') || Address::parse(text).is_ok() {
        return None;
    }
    let list = estafette_mime::address_list(text.as_bytes(), ADDRESSES_MAX);
    let addresses: Vec<String> = list.iter().map(EnvelopeAddress::addr_spec).collect::<Option<_>>()?;
    // The parser stops without an error at the first thing that it does not expect.
    let written: usize = text.split('"').step_by(2).map(|part| part.matches('@').count()).sum();
    let is_at_end = text.trim_end_matches('>').ends_with(addresses.last()?.as_str());
    (addresses.len() == written && is_at_end).then_some(addresses)
}

/// The address of the account or alias that has the local part `text` in `domain`.
fn in_domain(directory: &Directory, domain: DomainId, text: &str) -> Option<String> {
    let named = Username::parse(text).ok().and_then(|username| directory.account_named(&username));
    if text.contains('@') || named.is_some_and(|account| account.domain.is_some()) {
        return None;
    }
    let address =
        Address { local: LocalPart::parse(text).ok()?, domain: directory.domain(domain)?.name.clone() };
    let exists = directory.account_at(&address).is_some() || directory.alias_at(&address).is_some();
    exists.then(|| address.to_string())
}

/// The usernames and addresses that a text stands for in a list that belongs to `domain`.
pub(crate) fn names(directory: &Directory, domain: Option<DomainId>, text: &str) -> Vec<String> {
    with_names(text.trim()).unwrap_or_else(|| vec![name(directory, domain, text)])
}

/// The username or address that a text stands for, in a field that takes only one.
pub(crate) fn name(directory: &Directory, domain: Option<DomainId>, text: &str) -> String {
    let text = text.trim();
    let only = with_names(text).filter(|list| list.len() == 1).and_then(|mut list| list.pop());
    only.or_else(|| in_domain(directory, domain?, text)).unwrap_or_else(|| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::with_names;

    #[test]
    fn a_list_is_understood_as_a_whole_or_not_at_all() {
        let both = Some(vec!["a@x.test".to_owned(), "b@x.test".to_owned()]);
        assert_eq!(with_names("\"Lee, Ann\" <a@x.test>, b@x.test"), both);
        assert_eq!(with_names("\"a@x.test\" <a@x.test>, Zoé Roy <b@x.test>"), both);
        for text in ["A <a@x.test> B <b@x.test>", "A <a@x.test> marie", "marie, A <a@x.test>", "A <a@", "<>"]
        {
            assert_eq!(with_names(text), None, "{text}");
        }
    }
}
