//! The references from a record to accounts, domains and aliases.
//!
//! One translation serves two purposes. A deletion maps the deleted IDs to nothing, and a restore maps
//! the IDs of a backup to the live ones.

use crate::destinations::Binding;
use crate::model::{Account, AliasId, CatchAll, Destination, Forwarding, Group, PlanId};
use crate::resolve::Node;
use crate::store::table::Owner;
use estafette_raft::NodeId;
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;

/// The most deleted accounts that a successor remembers.
const PREDECESSORS_MAX: usize = 32;

/// Maps IDs to the ones that replace them, or to `None` if the object is gone.
pub(crate) trait IdMap {
    /// Maps the ID of an account.
    fn account(&self, id: AccountId) -> Option<AccountId>;

    /// Maps the ID of a customer. By default it stays.
    fn customer(&self, id: CustomerId) -> Option<CustomerId> {
        Some(id)
    }

    /// Maps the ID of a domain. By default it stays.
    fn domain(&self, id: DomainId) -> Option<DomainId> {
        Some(id)
    }

    /// Maps the ID of an alias. By default it stays.
    fn alias(&self, id: AliasId) -> Option<AliasId> {
        Some(id)
    }

    /// The account that replaces the destinations which are gone. By default they are dropped.
    fn successor(&self) -> Option<AccountId> {
        None
    }

    /// The text that replaces a destination whose target may still come. By default there is none.
    fn awaited(&self, _: &Destination) -> Option<Address> {
        None
    }
}

/// Keeps all IDs, except those of the accounts for which the function returns true.
pub(crate) struct Without<'a>(pub(crate) &'a dyn Fn(AccountId) -> bool);

impl IdMap for Without<'_> {
    fn account(&self, id: AccountId) -> Option<AccountId> {
        (!self.0(id)).then_some(id)
    }
}

/// A value that may contain IDs.
pub(crate) trait References {
    /// Replaces the IDs, and drops the parts that name an object that is gone. Returns false if the
    /// value as a whole must be dropped.
    fn translate(&mut self, ids: &dyn IdMap) -> bool;
}

/// The `references` of a table: the fields of its value that contain IDs.
macro_rules! fields {
    ($($field:ident),+) => { Some(|value, ids| $(value.$field.translate(ids))&&+) };
}

pub(crate) use fields;

macro_rules! references {
    ($($($type:ty),+ => |$value:pat_param, $ids:pat_param| $body:expr;)*) => {$($(
        impl References for $type {
            fn translate(&mut self, $ids: &dyn IdMap) -> bool {
                let $value = self;
                $body
            }
        }
    )+)*};
}

references! {
    (), u64, String, Domain, [u8; 32], NodeId, PlanId, ShardId => |_, _| true;
    AccountId => |id, ids| ids.account(*id).map(|new| *id = new).is_some();
    DomainId => |id, ids| ids.domain(*id).map(|new| *id = new).is_some();
    AliasId => |id, ids| ids.alias(*id).map(|new| *id = new).is_some();
    Account => |account, ids| account.id.translate(ids)
        && required(&mut account.domain, ids)
        && account.forwarding.translate(ids)
        && account.group.translate(ids);
    Forwarding => |forward, ids| forward.to.translate(ids) && !forward.to.is_empty();
    Group => |group, ids| group.members.translate(ids) && (group.keep_copy || !group.members.is_empty());
    (DomainId, String) => |name, ids| name.0.translate(ids);
    Binding => |binding, ids| binding.target.translate(ids);
    Node => |node, ids| match node {
        Node::Account(id) => id.translate(ids),
        Node::Alias(id) => id.translate(ids),
    };
    CatchAll => |to, ids| match to {
        CatchAll::Account(id) => id.translate(ids),
        CatchAll::Alias(id) => id.translate(ids),
    };
    CustomerId => |id, ids| ids.customer(*id).map(|new| *id = new).is_some();
    Owner => |owner, ids| match owner {
        Owner::Domain(id) => id.translate(ids),
        Owner::Account(id) => id.translate(ids),
        Owner::Customer(id) => id.translate(ids),
    };
}

impl References for Destination {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        let stays = match self {
            Destination::Account(id) | Destination::Successor(id, _) => id.translate(ids),
            Destination::Bound(binding) => binding.translate(ids),
            Destination::Address(_) | Destination::ForeignSuccessor(..) => true,
        };
        if stays {
            return true;
        }
        let earlier = self.predecessors().iter().copied().take(PREDECESSORS_MAX - 1);
        let successor =
            ids.successor().map(|id| Destination::Successor(id, earlier.chain(self.account()).collect()));
        let replacement = successor.or_else(|| ids.awaited(self).map(Destination::Address));
        replacement.map(|new| *self = new).is_some()
    }
}

impl<T: References> References for Box<T> {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        T::translate(self, ids)
    }
}

impl<T: References> References for Option<T> {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        self.take_if(|value| !value.translate(ids));
        true
    }
}

impl<T: References> References for Vec<T> {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        self.retain_mut(|value| value.translate(ids));
        true
    }
}

impl<T: References + Ord> References for BTreeSet<T> {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        *self =
            take(self).into_iter().filter_map(|mut value| value.translate(ids).then_some(value)).collect();
        true
    }
}

/// Only the keys of a map are translated.
impl<K: References + Ord, V> References for BTreeMap<K, V> {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        *self =
            take(self).into_iter().filter_map(|mut entry| entry.0.translate(ids).then_some(entry)).collect();
        true
    }
}

/// Translates an optional ID that must not become `None`, because that has another meaning.
pub(crate) fn required<T: References>(id: &mut Option<T>, ids: &dyn IdMap) -> bool {
    id.as_mut().is_none_or(|id| id.translate(ids))
}
