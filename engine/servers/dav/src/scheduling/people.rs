//! Who is behind the addresses of a meeting.
//!
//! Invariant: colleagues belong to one customer, and to domains that have their directory switched on. The
//! users of other domains may be strangers to each other. Everybody else is an outsider, whether or not it
//! is hosted here.

use crate::Dav;
use crate::context::Context;
use estafette_directory::{AccountKind, Directory, Poster, SenderPattern};
use estafette_mailbox::ObjectKind;
use estafette_mailstore::MailStore;
use estafette_types::{AccountId, Address};
use std::collections::BTreeSet;

/// The most former addresses with which an account can organize meetings.
const FORMER_ADDRESSES_MAX: usize = 64;
/// The most aliases with which an account can organize meetings, as for its identities.
const ALIASES_MAX: usize = 500;

/// Answers questions about addresses for one account.
#[derive(Clone, Copy)]
pub(crate) struct Person<'a> {
    mail: &'a MailStore,
    account: AccountId,
}

impl Dav {
    pub(crate) fn person(&self, account: AccountId) -> Person<'_> {
        Person { mail: &self.mail, account }
    }
}

pub(crate) fn are_colleagues(directory: &Directory, one: AccountId, other: AccountId) -> bool {
    let is_listed = |id| {
        directory
            .account(id)
            .and_then(|own| own.domain)
            .is_some_and(|domain| directory.has_address_book(domain))
    };
    one == other || (directory.are_colleagues(one, other) && is_listed(one) && is_listed(other))
}

impl Person<'_> {
    /// Whether an address is the account's own. Grants to send as others do not count.
    pub(crate) fn owns(self, address: &str) -> bool {
        Address::parse(address).is_ok_and(|address| self.mail.directory().read().owns(self.account, &address))
    }

    pub(crate) fn is_room(self) -> bool {
        self.mail.directory().read().kind_of(self.account) == AccountKind::Room
    }

    /// Whether an address is that of a room which passes its mail on to nobody.
    pub(crate) fn reaches_only_a_room(self, address: &str) -> bool {
        let Some(account) = self.colleague_at(address) else { return false };
        let is_alone = self.colleagues_at(address) == [account];
        let directory = self.mail.directory().read();
        let Some(room) = directory.account(account) else { return false };
        is_alone && room.kind() == AccountKind::Room && room.forwarding.is_none() && room.group.is_none()
    }

    pub(crate) fn may_send_as(self, address: &str) -> bool {
        Address::parse(address)
            .is_ok_and(|address| self.mail.directory().read().may_send_as(self.account, &address))
    }

    /// The primary address in lower case; empty if there is none.
    pub(crate) fn primary_address(self) -> String {
        let directory = self.mail.directory().read();
        let address = directory.account(self.account).and_then(|account| directory.primary_address(account));
        address.map(|address| address.to_string().to_lowercase()).unwrap_or_default()
    }

    /// The colleague, or the account itself, that owns an address.
    pub(crate) fn colleague_at(self, address: &str) -> Option<AccountId> {
        let address = Address::parse(address).ok()?;
        let directory = self.mail.directory().read();
        directory.owners(&address).into_iter().find(|owner| are_colleagues(&directory, self.account, *owner))
    }

    /// The other colleagues that an address reaches. A group of another customer reaches none.
    pub(crate) fn colleagues_at(self, address: &str) -> Vec<AccountId> {
        self.colleagues_for(address, None)
    }

    /// Those of them that the account's mail reaches, if aliases or groups limit their senders.
    pub(crate) fn recipients_at(self, address: &str) -> Vec<AccountId> {
        self.colleagues_for(address, Some(Poster { account: Some(self.account), address: None }))
    }

    fn colleagues_for(self, address: &str, poster: Option<Poster<'_>>) -> Vec<AccountId> {
        let directory = self.mail.directory().read();
        let members =
            Address::parse(address).ok().and_then(|address| directory.members_for(&address, poster));
        let mut accounts = members.unwrap_or_default().0;
        accounts.retain(|other| *other != self.account && are_colleagues(&directory, self.account, *other));
        accounts
    }

    /// Whether `group` reaches `address`, or a team mailbox of which that is a member; `None` if the group
    /// is not one of the account's customer.
    pub(crate) fn is_member(self, group: &str, address: &str) -> Option<bool> {
        let group = Address::parse(group).ok()?;
        let directory = self.mail.directory().read();
        let customer = directory.customer_of_domain(directory.domain_named(&group.domain)?.id)?;
        if directory.customer_of_account(self.account) != Some(customer) {
            return None;
        }
        let (accounts, outside) = directory.members(&group).unwrap_or_default();
        let owners = Address::parse(address).map(|address| directory.owners(&address)).unwrap_or_default();
        let is_reached = |owner: &AccountId| {
            accounts.iter().any(|account| account == owner || directory.acts_for(*account, *owner))
        };
        Some(
            owners.iter().any(is_reached)
                || outside.iter().any(|member| member.to_string().eq_ignore_ascii_case(address)),
        )
    }
}

impl Context {
    /// The addresses of an account's identities (RFC 8621 §6), the primary one first. They are followed by
    /// those that a rename has left in service, because existing meetings name them.
    pub(crate) fn addresses_of(&self, id: AccountId) -> Vec<String> {
        let added = if id == self.account.id { self.added_identities() } else { Vec::new() };
        let directory = self.dav.mail.directory().read();
        let Some(account) = directory.account(id) else { return Vec::new() };
        let Some(domain) = account.domain.and_then(|id| directory.domain(id)) else { return Vec::new() };
        let enabled = account.addresses.iter().filter(|address| address.enabled);
        let at = |name: estafette_types::Domain| {
            enabled.clone().map(move |one| Address { local: one.local.clone(), domain: name.clone() })
        };
        let granted = directory.send_as_grants(id).filter_map(|grant| match grant {
            (SenderPattern::Address(address), true) => Some(address),
            _ => None,
        });
        let added = added.into_iter().filter(|address| directory.may_send_as(id, address));
        let renamed = domain.former_names.iter().rev().flat_map(|(name, _)| at(name.clone()));
        let renamed = renamed.filter(|address| directory.owns(id, address)).take(FORMER_ADDRESSES_MAX);
        let aliases = directory.own_aliases(id).chain(directory.addresses_as_member(id));
        let own = at(domain.name.clone()).chain(aliases.take(ALIASES_MAX));
        let mut seen = BTreeSet::new();
        let all = own.chain(granted).chain(added).chain(renamed).map(|address| address.to_string());
        all.filter(|address| seen.insert(address.to_lowercase())).collect()
    }

    /// The addresses of the identities that the account's user has stored through JMAP.
    fn added_identities(&self) -> Vec<Address> {
        let address = |value: &[u8]| {
            Address::parse(serde_json::from_slice::<serde_json::Value>(value).ok()?.get("email")?.as_str()?)
                .ok()
        };
        let stored = self.view.objects(ObjectKind::Identity).unwrap_or_default();
        stored.iter().filter_map(|(_, identity)| address(&identity.value)).collect()
    }
}
