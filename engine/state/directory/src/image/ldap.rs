//! The `secrets` and the `review` of the tables for LDAP.

use super::tombstone::Review;
use crate::ldap::{LdapLink, LdapSource};
use estafette_types::{AccountId, CustomerId};

pub(crate) fn without_password(source: &mut LdapSource) -> bool {
    source.password = None;
    true
}

/// A server that the customer has given up must not decide on passwords again.
pub(crate) fn review_source(_: &CustomerId, slot: &mut Option<LdapSource>, review: &mut Review<'_>) {
    slot.take_if(|source| !review.keeps(("ldap server", &source.settings.url), "the LDAP server"));
}

pub(crate) fn review_link(_: &AccountId, slot: &mut Option<LdapLink>, review: &mut Review<'_>) {
    slot.take_if(|link| {
        link.has_left = review.restricts("left", link.has_left, "it left the LDAP directory");
        !review.keeps(("ldap entry", link.id), "the link to its LDAP entry")
    });
}
