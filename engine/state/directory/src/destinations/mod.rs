//! Binds the addresses that people type to accounts and aliases (decision 085).
//!
//! Invariants:
//! - A stored destination names an existing ID only within the customer of its list. Any other
//!   destination is text, which is never checked.
//! - Text that names an account or alias of the own customer is bound as soon as it does.
//! - A binding to an alias outlives the alias. It is then dead, and never passes to a later holder.
//! - A binding to a default alias passes to an account that takes the address while the alias exists.

mod arriving;
pub(crate) mod follow;
pub(crate) mod names;
pub(crate) mod recovery;
pub(crate) mod redirects;
mod report;
pub(crate) mod unbound;

use crate::command::Actor;
use crate::model::{AccountAddress, Destination, HostedDomain, Role};
use crate::refusal::Refusal;
use crate::resolve::Node;
use crate::store::indexes::Referrer;
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, CustomerId, LocalPart, Username};
use std::collections::BTreeSet;

/// A hosted address, with the account or alias that had it when it was entered.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Binding {
    #[n(0)] pub(crate) target: Node,
    /// The address at that time, without its detail.
    #[n(1)] pub(crate) address: Address,
    /// The detail of `user+detail@` (RFC 5233).
    #[n(2)] pub(crate) detail: Option<String>,
}

impl Destination {
    /// The account that the destination is bound to; `None` for an alias and for text.
    pub fn account(&self) -> Option<AccountId> {
        match self.target()? {
            Node::Account(id) => Some(id),
            Node::Alias(_) => None,
        }
    }

    pub(crate) fn target(&self) -> Option<Node> {
        match self {
            Destination::Account(id) | Destination::Successor(id, _) => Some(Node::Account(*id)),
            Destination::Bound(binding) => Some(binding.target),
            Destination::Address(_) | Destination::ForeignSuccessor(..) => None,
        }
    }

    /// The deleted accounts whose place this destination has taken, the earliest first.
    pub(crate) fn predecessors(&self) -> &[AccountId] {
        match self {
            Destination::Successor(_, of) | Destination::ForeignSuccessor(_, of) => of,
            _ => &[],
        }
    }
}

impl Directory {
    /// Parses a destination that `actor` typed: a username or an email address.
    ///
    /// # Errors
    /// [`Refusal::UnknownDestination`] if the text is neither, or the username of a stranger.
    pub fn destination(&self, actor: Actor, text: &str) -> Result<Destination, Refusal> {
        let text = text.trim();
        let unknown = || Refusal::UnknownDestination { text: text.to_owned() };
        if text.contains('@') {
            return Address::parse(text).map(Destination::Address).map_err(|_| unknown());
        }
        let username = Username::parse(text).map_err(|_| unknown())?;
        let account = self.account_named(&username).filter(|account| self.knows(actor, account.id));
        account.map(|account| Destination::Account(account.id)).ok_or_else(unknown)
    }

    /// Whether an actor has a right at the customer of an account, or may know its username as a
    /// colleague. Usernames are a counter, so a colleague needs the directory of the account's domain.
    fn knows(&self, actor: Actor, id: AccountId) -> bool {
        let Actor::Account(actor) = actor else { return true };
        let customer = self.customer_of_account(id);
        let is_shown = || {
            let domain = self.account(id).and_then(|account| account.domain);
            actor == id || domain.is_some_and(|domain| self.has_address_book(domain)) || self.lists(actor, id)
        };
        self.account(actor).is_some_and(|account| account.role == Role::Operator)
            || (customer.is_some() && self.customer_of_account(actor) == customer && is_shown())
            || self.domains_with(actor, None).into_iter().any(|id| self.customer_of_domain(id) == customer)
    }

    /// Whether the settings of `holder` show the username of an account, and may be saved with it again.
    fn lists(&self, holder: AccountId, id: AccountId) -> bool {
        let switched_off = self.paused_forwarding(holder).map(|forward| forward.to).unwrap_or_default();
        let own = [Referrer::Account(holder), Referrer::UserRules(holder)];
        let listed = own.into_iter().flat_map(|referrer| self.listed_by(referrer));
        listed.chain(&switched_off).any(|to| *to == Destination::Account(id))
    }

    /// The address that a destination has now; `None` if its account or alias is gone.
    pub fn destination_address(&self, to: &Destination) -> Option<Address> {
        match to {
            Destination::Account(id) | Destination::Successor(id, _) => {
                self.primary_address(self.account(*id)?)
            }
            Destination::Bound(binding) => self.bound_address(binding),
            Destination::Address(address) => Some(address.clone()),
            Destination::ForeignSuccessor(address, _) => Some(Address::clone(address)),
        }
    }

    /// The present form of an address that `account` stored as text at `stored_ms`, in ms since 1970.
    /// Returns `None` unless a domain of the account's customer has been renamed from that name since.
    pub fn renamed(&self, account: AccountId, address: &str, stored_ms: u64) -> Option<Address> {
        let address = Address::parse(address).ok()?;
        let renames = self.customer_entries(self.customer_of_account(account)?).filter_map(|entry| {
            let (_, time_ms) = entry.record.former_names.iter().find(|(name, _)| *name == address.domain)?;
            (*time_ms >= stored_ms).then_some((*time_ms, &entry.record.name))
        });
        let domain = renames.min_by_key(|(time_ms, _)| *time_ms)?.1.clone();
        Some(Address { domain, ..address })
    }

    /// Formats a destination in the way in which it was entered: as a username or as an address.
    pub fn destination_name(&self, to: &Destination) -> String {
        match to {
            Destination::Account(id) => {
                self.account(*id).map_or_else(|| format!("#{id}"), |account| account.username.to_string())
            }
            Destination::Successor(id, _) => {
                self.destination_address(to).map_or_else(|| format!("#{id}"), |address| address.to_string())
            }
            Destination::Bound(binding) => {
                self.bound_address(binding).as_ref().unwrap_or(&binding.address).to_string()
            }
            Destination::Address(address) => address.to_string(),
            Destination::ForeignSuccessor(address, _) => address.to_string(),
        }
    }

    /// Formats a list without duplicates, and without a successor that it has in its own right.
    pub fn destination_names(&self, list: &[Destination]) -> Vec<String> {
        let own = listed_in_own_right(list);
        let mut seen = BTreeSet::new();
        let shown = list.iter().filter(|to| !matches!(to, Destination::Successor(id, _) if own.contains(id)));
        shown.map(|to| self.destination_name(to)).filter(|name| seen.insert(name.clone())).collect()
    }

    /// Takes destinations, as a user has typed them, out of a list of `customer`.
    pub fn remove_destinations(
        &self,
        customer: CustomerId,
        list: &mut Vec<Destination>,
        typed: &[Destination],
    ) {
        if typed.is_empty() {
            return;
        }
        let bound: Vec<Destination> = typed.iter().map(|to| self.stored_form(customer, to)).collect();
        let names: BTreeSet<String> =
            typed.iter().chain(&bound).map(|to| self.destination_name(to)).collect();
        let accounts = listed_in_own_right(&bound);
        list.retain(|to| match to {
            Destination::Successor(id, _) => !accounts.contains(id),
            _ => !names.contains(&self.destination_name(to)),
        });
    }

    /// The form that a destination has in a list of `customer`: bound within it, and text beyond it.
    /// A dead binding stays, because its text would reach a later holder of the name.
    pub fn stored_form(&self, customer: CustomerId, to: &Destination) -> Destination {
        let Some(there) = self.customer_of_destination(to) else { return to.clone() };
        let changed = match to {
            Destination::Address(address) if there == customer => {
                self.binding(address).map(Box::new).map(Destination::Bound)
            }
            Destination::ForeignSuccessor(address, of) if there == customer => {
                self.binding(address).map(|binding| match binding.target {
                    Node::Account(id) => Destination::Successor(id, of.clone()),
                    Node::Alias(_) => Destination::Bound(Box::new(binding)),
                })
            }
            Destination::Bound(binding) if there == customer => {
                self.heir_of_default_alias(binding).map(Box::new).map(Destination::Bound)
            }
            _ if there == customer || to.target().is_none() => None,
            Destination::Successor(_, of) => self
                .destination_address(to)
                .map(|address| Destination::ForeignSuccessor(Box::new(address), of.clone())),
            _ => self.destination_address(to).map(Destination::Address),
        };
        changed.unwrap_or_else(|| to.clone())
    }

    /// Binds a destination to the account that shares its default alias, so that the alias can go.
    fn heir_of_default_alias(&self, binding: &Binding) -> Option<Binding> {
        let Node::Alias(id) = binding.target else { return None };
        let alias = self.alias(id).filter(|alias| alias.is_default())?;
        let account = self.holder(alias.domain, &alias.local.folded()).account?;
        Some(Binding { target: Node::Account(account), ..binding.clone() })
    }

    /// Whether a destination is an address in a domain of `customer` that no account or alias has,
    /// and that cannot exist on an old server either.
    pub fn is_mistyped(&self, customer: CustomerId, to: &Destination) -> bool {
        matches!(to, Destination::Address(address)
            if self.customer_of_destination(to) == Some(customer) && self.binding(address).is_none())
            && !self.may_exist_elsewhere(to)
    }

    /// The customer that receives the mail of a destination; `None` for an external one.
    pub(crate) fn customer_of_destination(&self, to: &Destination) -> Option<CustomerId> {
        let at = |address: &Address| self.customer_of_domain(*self.names.get(&address.domain)?);
        match to {
            Destination::Account(id) | Destination::Successor(id, _) => self.customer_of_account(*id),
            Destination::Bound(binding) => {
                self.customer_of_node(binding.target).or_else(|| at(&binding.address))
            }
            Destination::Address(address) => at(address),
            Destination::ForeignSuccessor(address, _) => at(address),
        }
    }

    pub(crate) fn customer_of_node(&self, node: Node) -> Option<CustomerId> {
        match node {
            Node::Account(id) => self.customer_of_account(id),
            Node::Alias(id) => self.customer_of_domain(self.alias(id)?.domain),
        }
    }

    /// Binds an address to the account, or else the alias, that has it. A catch-all has no address.
    pub(crate) fn binding(&self, address: &Address) -> Option<Binding> {
        let domain = self.domain_named(&address.domain)?;
        let held = |name: &str, detail: &str| {
            let folded = name.to_lowercase();
            let holder = self.holder(domain.id, &folded);
            let target = holder.account.map(Node::Account).or(holder.alias.map(Node::Alias))?;
            let address =
                Address { local: LocalPart::parse_foreign(&folded).ok()?, domain: domain.name.clone() };
            Some(Binding { target, address, detail: (!detail.is_empty()).then(|| detail.to_owned()) })
        };
        held(address.local.as_str(), "").or_else(|| {
            let (user, detail) = address.local.as_str().split_once(self.settings.detail_separator?)?;
            held(user, detail)
        })
    }

    /// The present name of a binding's target. An account that gave the address up has its primary one.
    pub(crate) fn bound_name(&self, binding: &Binding) -> Option<(&LocalPart, &HostedDomain)> {
        let (local, domain) = match binding.target {
            Node::Alias(id) => self.alias(id).map(|alias| (&alias.local, alias.domain))?,
            Node::Account(id) => {
                let account = self.account(id)?;
                let is_entered = |own: &&AccountAddress| own.local.folded() == binding.address.local.as_str();
                (
                    &account.addresses.iter().find(is_entered).or(account.addresses.first())?.local,
                    account.domain?,
                )
            }
        };
        Some((local, self.domain(domain)?.as_ref()))
    }

    /// The present address of a binding, with its detail; `None` if its target is gone.
    pub(crate) fn bound_address(&self, binding: &Binding) -> Option<Address> {
        let (local, domain) = self.bound_name(binding)?;
        let detailed =
            self.settings.detail_separator.zip(binding.detail.as_ref()).and_then(|(separator, detail)| {
                LocalPart::parse_foreign(&format!("{}{separator}{detail}", local.as_str())).ok()
            });
        Some(Address { local: detailed.unwrap_or_else(|| local.clone()), domain: domain.name.clone() })
    }
}

/// The accounts that a list names other than as a successor.
pub(crate) fn listed_in_own_right(list: &[Destination]) -> BTreeSet<AccountId> {
    list.iter().filter(|to| to.predecessors().is_empty()).filter_map(Destination::account).collect()
}
