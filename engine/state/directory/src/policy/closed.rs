//! Keeps the mail of [closed](Directory::is_closed) accounts from being diverted through names that
//! are not the account's own: aliases, subaddresses, the catch-all and recovery addresses.

use crate::model::{Account, CatchAll, Destination, is_default_name};
use crate::policy::permissions::Right;
use crate::resolve::{Node, Overlay};
use crate::store::indexes::{LocalPartEntry, destinations_of};
use crate::store::tables::Directory;
use estafette_types::{AccountId, Address, CustomerId, DomainId, LocalPart};

impl Directory {
    fn is_closed_id(&self, actor: AccountId, id: AccountId) -> bool {
        self.account(id).is_some_and(|account| self.is_closed(actor, account))
    }

    /// The holders of a lower-case name and, if it is a subaddress, of its base.
    fn holders_with_base(&self, domain: DomainId, folded: &str) -> impl Iterator<Item = LocalPartEntry> {
        let base = self.settings.detail_separator.and_then(|separator| folded.split_once(separator));
        let names = [Some(folded), base.map(|(user, _)| user)];
        names.into_iter().flatten().map(move |name| self.holder(domain, name))
    }

    /// [`Directory::is_closed_name`] for a customer's LDAP server, which has no power beyond the customer.
    pub(crate) fn is_closed_to_customer(&self, customer: CustomerId, domain: DomainId, folded: &str) -> bool {
        self.holders_with_base(domain, folded)
            .filter_map(|holder| self.account(holder.account?))
            .any(|account| !self.is_confined_to(account, customer))
    }

    /// Whether an actor must leave a name alone, because giving it to an account or an alias, or
    /// changing its alias, would divert mail of an account that is closed to the actor.
    ///
    /// An administrator is kept only from the closed account's own addresses. A delegate is also
    /// kept from the default addresses, from aliases that list a closed account, and from names to
    /// which a closed account passes its mail on.
    pub(crate) fn is_closed_name(&self, actor: AccountId, domain: DomainId, local: &LocalPart) -> bool {
        if !self.domains.contains_key(&domain) {
            return false;
        }
        let folded = local.folded();
        let holders = || self.holders_with_base(domain, &folded);
        if holders().filter_map(|holder| holder.account).any(|id| self.is_closed_id(actor, id)) {
            return true;
        }
        !self.administers(actor, domain)
            && (is_default_name(local)
                || holders()
                    .filter_map(|holder| holder.alias)
                    .any(|id| self.leads_to_closed(actor, Node::Alias(id)))
                || self.is_named_by_closed(actor, domain, &folded))
    }

    /// Whether a delegate must leave the catch-all alone, because a closed account receives its mail.
    pub(crate) fn is_closed_catch_all(&self, actor: AccountId, domain: DomainId) -> bool {
        let node = self.domain(domain).and_then(|domain| domain.catch_all).map(|to| match to {
            CatchAll::Account(id) => Node::Account(id),
            CatchAll::Alias(id) => Node::Alias(id),
        });
        !self.administers(actor, domain) && node.is_some_and(|node| self.leads_to_closed(actor, node))
    }

    fn leads_to_closed(&self, actor: AccountId, node: Node) -> bool {
        let listed = Overlay::saving(self).listed_accounts(node);
        listed.is_none_or(|accounts| accounts.into_iter().any(|id| self.is_closed_id(actor, id)))
    }

    /// Whether a closed account under the same plan has a name as a forward, member or Bcc.
    fn is_named_by_closed(&self, actor: AccountId, domain: DomainId, folded: &str) -> bool {
        let Some(record) = self.domain(domain) else { return false };
        let is_name = |to: &Destination| self.has_name(to, domain, folded);
        let accounts = self.customer_entries(record.customer).flat_map(|entry| &entry.accounts);
        accounts.filter_map(|id| self.account(*id)).any(|account| {
            let rules = self.user_rules(account.id).into_iter().flat_map(|rules| rules.destinations());
            destinations_of(account).chain(rules).any(is_name) && self.is_closed(actor, account)
        })
    }

    /// Whether a link that resets an account's password may be sent to an address. It may not if an
    /// administrator or delegate of the address's domain could read it there, and would gain an
    /// account that is closed to them.
    pub fn may_recover_through(&self, account: &Account, address: &Address) -> bool {
        let Some(domain) = self.names.get(&address.domain).copied() else { return true };
        // The mail follows the MX records, and this check is repeated for each link.
        if self.is_claimed_by_stranger(account.id, &address.domain) {
            return true;
        }
        let holder = self.account_at(address).filter(|_| self.alias_at(address).is_none());
        // A billing token can set the password of any mailbox but an operator's.
        if account.role.is_provider() && holder.is_none_or(|holder| !holder.role.is_provider()) {
            return false;
        }
        let reads = |id: &AccountId| {
            let rights = [Right::Accounts, Right::Aliases, Right::Quarantine];
            rights.into_iter().any(|right| self.has_right(*id, domain, right))
                && holder.is_none_or(|holder| !self.is_closed(*id, holder))
        };
        let delegates = self.delegates_of(domain).map(|(id, ..)| id);
        !self
            .administrators_of(domain)
            .into_iter()
            .chain(delegates)
            .chain(self.reseller_of_domain(domain))
            .filter(reads)
            .any(|id| self.is_closed(id, account))
    }
}
