//! Resolution for domains that another server still serves, wholly or in part (decision 119).
//!
//! Invariants:
//! - A preparing domain is foreign to all mail, whatever leads to it.
//! - The expansion ends at an unmoved account, because the old server applies its forwards.
//! - The old server takes precedence over a catch-all, and over the generated addresses that it has too.
//! - Once the last collection is requested, the old server gets only the mail that it would get from the
//!   live domain.

use super::{Found, Name, Node, Overlay, Resolution};
use crate::model::{Account, Alias, Destination, HostedDomain};
use crate::store::tables::Directory;
use crate::{AccountHome, DomainState};
use estafette_types::{AccountId, Address, Domain, DomainId, LocalPart};

impl Overlay<'_> {
    pub(super) fn is_preparing(&self, domain: DomainId) -> bool {
        self.by_state && self.directory.domain_state(domain) == DomainState::Preparing
    }

    pub(super) fn is_unmoved(&self, account: &Account) -> bool {
        self.by_state && self.directory.account_home(account) != AccountHome::Here
    }

    /// The unmoved account whose primary address an alias with local delivery has. Such an alias is a
    /// forward, which the old server applies when it gets the mail for that address.
    pub(super) fn unmoved_namesake(&self, alias: &Alias) -> Option<AccountId> {
        let local = alias.options.deliver_locally.then(|| alias.local.folded())?;
        let account = self.account(self.holder(alias.domain, &local).account?)?;
        let is_forward = self.is_unmoved(account) && self.namesake_alias(account)?.id == alias.id;
        is_forward.then_some(account.id)
    }

    fn namesake_alias(&self, account: &Account) -> Option<&Alias> {
        let alias = self.directory.alias_at(&self.directory.primary_address(account)?)?;
        alias.options.deliver_locally.then_some(alias.as_ref())
    }

    /// The vertex at which the expansion of `written` has ended while an account was unmoved.
    fn resume(&self, id: AccountId, written: &Address) -> Found {
        let found = self.find(written);
        let Some(account) = self.account(id) else { return Found::Nobody };
        if matches!(found, Found::Node(Node::Account(named), _) if named == id) {
            return found;
        }
        let local = self.directory.primary_address(account).map(|address| address.local.folded());
        let node = self.namesake_alias(account).map_or(Node::Account(id), |alias| Node::Alias(alias.id));
        Found::Node(node, Name { local, detail: None })
    }
}

impl Directory {
    /// Whether another server may read a local part as an address elsewhere, as in `user%host`
    /// (RFC 1123 §5.2.16). An old server trusts the nodes, and would relay such mail for anybody.
    pub fn is_source_routed(local: &LocalPart) -> bool {
        local.as_str().contains(['%', '!', '@'])
    }

    /// The hosted domain with this name or domain alias, unless it is preparing and so receives no mail.
    pub fn receiving_domain(&self, name: &Domain) -> Option<&HostedDomain> {
        let domain: &HostedDomain = self.domain_named(name)?;
        (domain.state != DomainState::Preparing).then_some(domain)
    }

    /// Whether a domain waits for its last collection, and will have no old server afterwards. Mail that
    /// went there now might reach a mailbox that was already collected, and would stay behind.
    pub(super) fn is_leaving_old_server(&self, domain: DomainId) -> bool {
        self.finishing_ms(domain).is_some()
            && self.old_server(domain).is_some_and(|server| !server.split_delivery)
    }

    /// Whether an address belongs to the old server if that has it. In a migrating domain, this holds for
    /// an unchanged default alias, and for the primary address of the generated administrator.
    pub fn yields_to_old_server(&self, address: &Address) -> bool {
        if self.old_servers.is_empty() || Directory::is_source_routed(&address.local) {
            return false;
        }
        let Some(domain) = self
            .domain_named(&address.domain)
            .filter(|domain| domain.state == DomainState::Migrating && self.old_server(domain.id).is_some())
            .filter(|domain| self.finishing_ms(domain.id).is_none())
        else {
            return false;
        };
        match Overlay::plain(self).find(address) {
            Found::Node(Node::Alias(id), Name { local: Some(_), .. }) => {
                self.alias(id).is_some_and(|alias| alias.is_unchanged_default(domain))
            }
            Found::Node(Node::Account(id), Name { local: Some(local), .. }) => {
                let account = self.account(id).filter(|account| self.is_generated(account, domain));
                let primary = account.and_then(|account| self.primary_address(account));
                primary.is_some_and(|primary| primary.local.folded() == local)
            }
            _ => false,
        }
    }

    /// Like [`Directory::resolve`], for an address that no other server takes.
    pub fn resolve_here(&self, address: &Address) -> Resolution {
        let resolution =
            self.expand_found(&|overlay| Overlay { by_state: false, ..*overlay }.find(address), false);
        self.last_resort(address, &resolution).map_or(resolution, Resolution::Deliver)
    }

    /// Expands an account that mail to `written` had reached before the account moved here.
    pub fn resolve_account(&self, id: AccountId, written: &Address) -> Resolution {
        self.expand_found(&|overlay| overlay.resume(id, written), false)
    }

    /// The address under which the old server gets an account's mail: the primary one, with `detail`.
    pub fn old_address(&self, account: &Account, detail: Option<&str>) -> Option<Address> {
        let Address { local, domain } = self.primary_address(account)?;
        let detailed = self.settings.detail_separator.zip(detail).and_then(|(separator, detail)| {
            LocalPart::parse_foreign(&format!("{}{separator}{detail}", local.as_str())).ok()
        });
        let detailed = detailed.filter(|local| !Directory::is_source_routed(local));
        Some(Address { local: detailed.unwrap_or(local), domain })
    }

    /// Whether a destination is text in a hosted domain that has further addresses on another server.
    pub(crate) fn may_exist_elsewhere(&self, to: &Destination) -> bool {
        let Destination::Address(address) = to else { return false };
        self.domain_named(&address.domain)
            .is_some_and(|domain| domain.state != DomainState::Live || self.relays_unknown(domain))
    }
}
