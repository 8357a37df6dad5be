//! Who may write to an alias or a group, and whether its members may send from its address
//! (decision 129). A *list* is an alias, or an account with the service `group`.
//!
//! Invariants:
//! - An allowed sender names an ID only within the customer of its list, and counts only while it
//!   is there. Any other allowed sender is text.
//! - A list that has lost its allowed senders admits nobody.
//! - Only the direct members may send from the address, because the owner of a nested group chooses
//!   its members.

pub(crate) mod decide;
pub(crate) mod gate;
pub(crate) mod mailing;
pub(crate) mod members;

use crate::command::Change;
use crate::model::{Account, AliasId, Destination};
use crate::policy::permissions::Right;
use crate::refusal::Refusal;
use crate::resolve::Node;
use crate::store::references::{IdMap, References};
use crate::store::table::{Key, Owner};
use crate::store::tables::{Directory, Record};
use estafette_model::RemovalReason;
pub use estafette_model::Writers;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId, LocalPart};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The most allowed senders of one alias or group.
pub const ALLOWED_SENDERS_MAX: usize = 1_000;

/// An entry of the list that [`Writers::Listed`] refers to.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum AllowedSender {
    /// An account of the same customer, and its members if it is a group.
    #[n(0)] Account(#[n(0)] AccountId),
    /// The members of an alias of the same customer.
    #[n(1)] Alias(#[n(0)] AliasId),
    /// The accounts of a domain of the same customer.
    #[n(2)] Hosted(#[n(0)] DomainId),
    /// Any other address, in lower case.
    #[n(3)] Address(#[n(0)] Address),
    /// The addresses of any other domain.
    #[n(4)] Domain(#[n(0)] Domain),
}

/// The allowed senders of a list.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct AllowedSenders {
    /// The domain of the alias, or the account of the group.
    #[n(0)] pub(crate) holder: Owner,
    #[n(1)] pub(crate) entries: BTreeSet<AllowedSender>,
}

/// The settings that a group has in common with an alias.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct GroupPolicy {
    /// Who may write to the account while its service `group` is on.
    #[n(0)] pub writers: Writers,
    /// Whether the members may send from the account's addresses.
    #[n(1)] pub members_send_as: bool,
}

/// The argument of [`Change::List`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ListChange {
    /// Replaces the allowed senders of an alias that has [`Writers::Listed`].
    #[n(0)] AliasSenders(#[n(0)] AliasId, #[n(1)] Vec<AllowedSender>),
    /// Replaces the policy of a group and, if they are given, its allowed senders.
    #[n(1)] Group(#[n(0)] AccountId, #[n(1)] GroupPolicy, #[n(2)] Option<Vec<AllowedSender>>),
    /// Changes whether a group acts as a mailing list, and forgets removed members.
    #[n(2)] MailingList {
        /// The group.
        #[n(0)] group: AccountId,
        /// The new value of the option; `None` keeps it.
        #[n(1)] is_enabled: Option<bool>,
        /// The addresses whose removal is forgotten.
        #[n(2)] forget: Vec<String>,
    },
    /// Removes an outside member from a group, which may be deleted. Only the server proposes this.
    #[n(3)] RemoveMember {
        /// The group.
        #[n(0)] group: AccountId,
        /// The member's address, in lower case.
        #[n(1)] address: String,
        /// The cause.
        #[n(2)] reason: RemovalReason,
        /// The reply in a bounce.
        #[n(3)] reply: Option<String>,
    },
}

impl ListChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            ListChange::AliasSenders(..) => "alias.senders",
            ListChange::Group(..) => "group.policy",
            ListChange::MailingList { .. } => "group.mailing-list",
            ListChange::RemoveMember { .. } => "group.member-removed",
        }
    }

    /// A change that needs the same rights, and belongs in the same audit logs.
    pub(crate) fn judged_as(&self) -> Change {
        match *self {
            ListChange::AliasSenders(alias, _) => Change::DeleteAlias { alias },
            ListChange::Group(group, ..)
            | ListChange::MailingList { group, .. }
            | ListChange::RemoveMember { group, .. } => {
                Change::ChangeMembers { group, add: Vec::new(), remove: Vec::new(), keep_copy: None }
            }
        }
    }
}

/// Why the name of an address, or a setting of a list, was refused.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum AddressRefusal {
    /// A new local part contains an asterisk.
    #[error("{name} would not be a pattern; use subaddresses such as shop+anything@, or the catch-all")]
    #[n(0)] Pattern {
        /// The local part.
        #[n(0)] name: String,
    },
    /// A default address cannot limit its senders (RFC 2142; RFC 5321 §4.5.1).
    #[error("{name} is a required address, and must accept mail from anyone")]
    #[n(1)] MustStayOpen {
        /// The local part.
        #[n(0)] name: String,
    },
    /// The members of an alias would send as the account that has the same address.
    #[error("an account has this address too, so the members of the alias cannot send from it")]
    #[n(2)] SharedWithAccount,
    /// A delegate would let a further account send from the address of a list.
    #[error("only an administrator can let further accounts send from this address")]
    #[n(3)] GrantByDelegate,
    /// A new member has unsubscribed from the group, or complained about its mail.
    #[error("{address} has left this mailing list; if its owner wants to return, forget the removal first")]
    #[n(4)] Unsubscribed {
        /// The address.
        #[n(0)] address: String,
    },
}

impl AddressRefusal {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            AddressRefusal::Pattern { .. } => "address-pattern",
            AddressRefusal::MustStayOpen { .. } => "must-stay-open",
            AddressRefusal::SharedWithAccount => "shared-with-account",
            AddressRefusal::GrantByDelegate => "grant-by-delegate",
            AddressRefusal::Unsubscribed { .. } => "unsubscribed",
        }
    }
}

/// Refuses a new local part that looks like a pattern, because it would match only itself.
pub(crate) fn check_literal(local: &LocalPart) -> Result<(), Refusal> {
    if local.as_str().contains('*') {
        return Err(Refusal::Address(AddressRefusal::Pattern { name: local.to_string() }));
    }
    Ok(())
}

impl Key for Node {
    fn append(&self, key: &mut Vec<u8>) {
        let (kind, id) = match self {
            Node::Account(id) => (0, id.0),
            Node::Alias(id) => (1, id.0),
        };
        key.push(kind);
        key.extend_from_slice(&id.to_be_bytes());
    }

    fn from_key(bytes: &[u8]) -> Option<Node> {
        match bytes {
            [0, id @ ..] => AccountId::from_key(id).map(Node::Account),
            [1, id @ ..] => AliasId::from_key(id).map(Node::Alias),
            _ => None,
        }
    }
}

impl References for AllowedSender {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        match self {
            AllowedSender::Account(id) => id.translate(ids),
            AllowedSender::Alias(id) => id.translate(ids),
            AllowedSender::Hosted(id) => id.translate(ids),
            AllowedSender::Address(_) | AllowedSender::Domain(_) => true,
        }
    }
}

impl Directory {
    /// The stored policy of a group. It has no effect while the account's service `group` is off.
    pub fn group_policy(&self, id: AccountId) -> GroupPolicy {
        self.group_policies.get(&id).copied().unwrap_or_default()
    }

    /// Who may write to an account now.
    pub(crate) fn writers_of(&self, account: &Account) -> Writers {
        if account.services.group { self.group_policy(account.id).writers } else { Writers::Anyone }
    }

    /// The IDs of the aliases of a domain, the oldest first.
    pub fn alias_ids_in(&self, domain: DomainId) -> impl Iterator<Item = AliasId> {
        self.domains.get(&domain).into_iter().flat_map(|entry| &entry.aliases).copied()
    }

    /// Binds an account or an address for a list of `customer`. Returns `None` if the address is in a
    /// domain of that customer, and nobody has it.
    pub fn allowed_sender(&self, customer: CustomerId, typed: &Destination) -> Option<AllowedSender> {
        let stored = self.stored_form(customer, typed);
        match stored.target() {
            Some(Node::Account(id)) => self.account(id)?.domain.map(|_| AllowedSender::Account(id)),
            Some(Node::Alias(id)) => Some(AllowedSender::Alias(id)),
            None if self.is_mistyped(customer, &stored) => None,
            None => {
                let Address { local, domain } = self.destination_address(&stored)?;
                let local = LocalPart::parse_foreign(&local.folded()).ok()?;
                Some(AllowedSender::Address(Address { local, domain }))
            }
        }
    }

    /// Binds a domain for a list of `customer`.
    pub fn allowed_domain(&self, customer: CustomerId, name: Domain) -> AllowedSender {
        let own = self.domain_named(&name).filter(|domain| domain.customer == customer).map(|own| own.id);
        own.map_or(AllowedSender::Domain(name), AllowedSender::Hosted)
    }

    /// Whether an allowed sender is text, or names something that a customer has now.
    pub(crate) fn is_sender_of(&self, customer: Option<CustomerId>, sender: &AllowedSender) -> bool {
        let there = match *sender {
            AllowedSender::Account(id) => self.customer_of_node(Node::Account(id)),
            AllowedSender::Alias(id) => self.customer_of_node(Node::Alias(id)),
            AllowedSender::Hosted(id) => self.customer_of_domain(id),
            AllowedSender::Address(_) | AllowedSender::Domain(_) => return true,
        };
        there.is_some() && there == customer
    }

    /// The allowed senders of a list that count now.
    pub(crate) fn senders_of(&self, list: Node) -> impl Iterator<Item = &AllowedSender> {
        let stored = self.allowed_senders.get(&list);
        let customer = stored.and_then(|_| self.customer_of_node(list));
        stored.into_iter().flat_map(|all| &all.entries).filter(move |one| self.is_sender_of(customer, one))
    }

    /// Formats allowed senders as addresses and `@domain`, in alphabetical order.
    pub(crate) fn sender_names<'a>(&self, all: impl Iterator<Item = &'a AllowedSender>) -> Vec<String> {
        let name = |sender: &AllowedSender| {
            Some(match sender {
                AllowedSender::Account(id) => self.primary_address(self.account(*id)?)?.to_string(),
                AllowedSender::Alias(id) => self.alias_address(self.alias(*id)?),
                AllowedSender::Hosted(id) => format!("@{}", self.domain(*id)?.name),
                AllowedSender::Address(address) => address.to_string(),
                AllowedSender::Domain(domain) => format!("@{domain}"),
            })
        };
        BTreeSet::from_iter(all.filter_map(name)).into_iter().collect()
    }

    /// The allowed senders of a group, as addresses and `@domain`.
    pub fn group_senders(&self, id: AccountId) -> Vec<String> {
        self.sender_names(self.senders_of(Node::Account(id)))
    }

    /// The allowed senders of a list with an account put back; `None` if the list has none any more.
    pub(crate) fn with_allowed_sender(&self, list: Node, id: AccountId) -> Option<Record> {
        let mut all = self.allowed_senders.get(&list)?.clone();
        all.entries.insert(AllowedSender::Account(id));
        (all.entries.len() <= ALLOWED_SENDERS_MAX).then_some(Record::AllowedSenders(list, all))
    }

    /// Checks the rights for a change. The first senders complete a new alias, which may already be
    /// closed to the delegate who has created it.
    pub(crate) fn allowed_list(&self, actor: AccountId, change: &ListChange) -> Result<(), Refusal> {
        if matches!(change, ListChange::RemoveMember { .. }) {
            return Err(Refusal::NotAllowed);
        }
        if let ListChange::AliasSenders(id, _) = change
            && !self.allowed_senders.contains_key(&Node::Alias(*id))
            && let Some(alias) = self.alias(*id).filter(|alias| alias.options.writers == Writers::Listed)
            && self.has_right(actor, alias.domain, Right::Aliases)
        {
            return Ok(());
        }
        self.allowed(actor, &change.judged_as())
    }
}
