//! Takes the image of one owner out of a directory, as a small directory of its own.
//!
//! Invariant: the accounts, aliases and domains that the image only refers to have no secrets, no free
//! text and no destinations in it. Their names let an import recognize or report them.

use crate::hosting::Reference;
use crate::model::{Account, Alias, AliasId, HostedDomain};
use crate::store::references::{IdMap, References};
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_types::{AccountId, CustomerId, DomainId};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

/// Collects the records that IDs name.
#[derive(Default)]
struct Named(RefCell<BTreeSet<RecordName>>);

impl Named {
    fn add<T: Copy>(&self, name: fn(T) -> RecordName, id: T) -> Option<T> {
        self.0.borrow_mut().insert(name(id));
        Some(id)
    }

    fn take(&self) -> Option<RecordName> {
        self.0.borrow_mut().pop_first()
    }
}

impl IdMap for Named {
    fn account(&self, id: AccountId) -> Option<AccountId> {
        self.add(RecordName::Account, id)
    }

    fn customer(&self, id: CustomerId) -> Option<CustomerId> {
        self.add(RecordName::Customer, id)
    }

    fn domain(&self, id: DomainId) -> Option<DomainId> {
        self.add(RecordName::Domain, id)
    }

    fn alias(&self, id: AliasId) -> Option<AliasId> {
        self.add(RecordName::Alias, id)
    }
}

/// Reduces a record of somebody else, and names the records that it needs in order to be loaded.
fn outline(record: Record, named: &Named) -> Option<Record> {
    Some(match record {
        Record::Account(_, mut account) => {
            account.domain.translate(named);
            Account { real_name: "".into(), password_hash: None, forwarding: None, group: None, ..account }
                .into()
        }
        Record::Alias(_, mut alias) => {
            alias.domain.translate(named);
            Alias { destinations: Vec::new(), ..alias }.into()
        }
        Record::Domain(_, mut domain) => {
            domain.parent.translate(named);
            HostedDomain { description: String::new(), contact: None, catch_all: None, ..domain }.into()
        }
        _ => return None,
    })
}

impl Directory {
    /// The sorted rows of a directory from which [`Directory::plan_restore`] can take `owner`, with
    /// the owner's secrets. They are empty if the owner does not exist or has no customer.
    pub fn extract(&self, owner: Owner) -> Vec<(Vec<u8>, Vec<u8>)> {
        let customer = self.customer_of_owner(owner);
        let Some(customer) = customer.and_then(|id| self.customer(id)) else { return Vec::new() };
        let domains = self.domains_within(owner);
        let accounts = BTreeSet::from_iter(self.accounts_within(owner));
        let mut owners = BTreeSet::from([Owner::Customer(customer.id)]);
        owners.extend(
            domains.iter().copied().map(Owner::Domain).chain(accounts.iter().copied().map(Owner::Account)),
        );

        let named = Named::default();
        let mut rows = BTreeMap::from([Record::Counters(self.counters).row()]);
        for mut record in owners.iter().flat_map(|owner| self.image_records(*owner)) {
            // The master user may open the accounts of other customers.
            if let Record::OldServer(_, server) = &mut record {
                server.master = None;
            }
            rows.extend([record.row()]);
            record.translated(&named);
        }
        let prefixes =
            domains.iter().filter_map(|id| Some(RecordName::Prefix(self.domain(*id)?.prefix.clone())));
        let context = prefixes.chain([RecordName::Plan(customer.plan)]);
        rows.extend(context.filter_map(|name| Some(self.record(name)?.row())));

        let mut places: BTreeMap<AccountId, Vec<Reference>> = BTreeMap::new();
        for (id, mut reference) in self.places_of(&accounts) {
            if !owners.contains(&reference.place.holder()) && reference.translate(&named) {
                places.entry(id).or_default().push(reference);
            }
        }
        rows.extend(places.into_iter().map(|(id, list)| Record::Detached(id, list).row()));
        while let Some(name) = named.take() {
            if !rows.contains_key(&name.key()) {
                rows.extend(self.record(name).and_then(|record| Some(outline(record, &named)?.row())));
            }
        }
        rows.into_iter().collect()
    }
}
