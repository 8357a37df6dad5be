//! Counts the bytes that each account, domain and customer has in the directory (decision 142).
//!
//! A table's `cost` names the owner that pays for a row. The bytes of an account count for its domain
//! too, and those of a domain for its customer. A deleted owner keeps paying until it is purged.
//!
//! Invariant: the ledger is a function of the records. It does not depend on the order in which they
//! were written or loaded, nor on the program that encoded their rows.

use crate::store::table::{Indexing, Key, Owner};
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decoder, Encode};
use estafette_types::{AccountId, CustomerId, Domain, DomainId};
use minicbor::data::Type;
use std::collections::BTreeMap;

/// The bytes that are added to each row for its place in a table and in the indexes.
const ROW_OVERHEAD_BYTES: u64 = 64;
/// The bytes that are added for each text, list and structure in a row. Once decoded, each has an allocation
/// or a place in a list, and often one in an index. An outside destination has four of them.
const PART_OVERHEAD_BYTES: u64 = 32;
/// The number of consecutive IDs whose tallies share an allocation.
const PAGE: usize = 32;

/// A key that is the ID of an owner.
pub(crate) trait OwnerKey {
    fn owner(&self) -> Owner;
}

impl OwnerKey for Owner {
    fn owner(&self) -> Owner {
        *self
    }
}

impl OwnerKey for AccountId {
    fn owner(&self) -> Owner {
        Owner::Account(*self)
    }
}

impl OwnerKey for DomainId {
    fn owner(&self) -> Owner {
        Owner::Domain(*self)
    }
}

impl OwnerKey for CustomerId {
    fn owner(&self) -> Owner {
        Owner::Customer(*self)
    }
}

/// A name within a domain.
impl OwnerKey for (DomainId, String) {
    fn owner(&self) -> Owner {
        Owner::Domain(self.0)
    }
}

/// The `cost` of a table whose key names the owner that pays.
#[allow(clippy::unnecessary_wraps, reason = "the signature is that of the declaration")]
pub(crate) fn to_key<K: OwnerKey, V>(_: &Directory, key: &K, _: &V) -> Option<Owner> {
    Some(key.owner())
}

/// The `cost` of a table for which no customer pays.
pub(crate) fn to_nobody<K, V>(_: &Directory, _: &K, _: &V) -> Option<Owner> {
    None
}

/// The `cost` of the DKIM keys, for which the present holder of the name pays. It is the only one that
/// reads the directory, so [`Directory::recharge_name`] follows each change of the holder.
pub(crate) fn to_name_holder<V>(directory: &Directory, name: &Domain, _: &V) -> Option<Owner> {
    directory.names.get(name).copied().map(Owner::Domain)
}

/// The size of a row in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RowCost {
    /// What a change of the row writes.
    pub(crate) written: u64,
    /// What the row counts in a budget. It approximates the memory of the decoded record.
    pub(crate) charged: u64,
}

/// Counts the texts, lists and structures in an encoded value, apart from the empty ones.
fn count_parts(encoded: &[u8]) -> u64 {
    let mut decoder = Decoder::new(encoded);
    let mut parts = 0;
    while let Ok(kind) = decoder.datatype() {
        let is_part = match kind {
            Type::Array | Type::ArrayIndef => decoder.array().map(|len| len != Some(0)),
            Type::Map | Type::MapIndef => decoder.map().map(|len| len != Some(0)),
            Type::String | Type::Bytes => {
                let start = decoder.position();
                decoder.skip().map(|()| decoder.position() > start + 1)
            }
            _ => decoder.skip().map(|()| false),
        };
        // This program has just encoded the value, so it is well formed.
        let Ok(is_part) = is_part else { break };
        parts += u64::from(is_part);
    }
    parts
}

/// The cost of a row. The value is measured as this program encodes it, because the stored row may lack
/// newer fields, and its length is no longer known when it is removed.
pub(crate) fn row_cost(key: &impl Key, value: &impl Encode<()>) -> RowCost {
    let mut key_bytes = Vec::new();
    key.append(&mut key_bytes);
    let encoded = estafette_record::encode(value);
    let written = ROW_OVERHEAD_BYTES + (key_bytes.len() + encoded.len()) as u64;
    RowCost { written, charged: written + PART_OVERHEAD_BYTES * count_parts(&encoded) }
}

/// The bytes of one owner, including those of the owners within it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Tally {
    bytes: u64,
    /// The ID of an account's domain, or of a domain's customer; 0 for none.
    parent: u64,
}

/// Tallies by ID. IDs are assigned in sequence, so pages need about 16 bytes for each.
#[derive(Debug, Default, PartialEq)]
struct Tallies(BTreeMap<u64, Box<[Tally; PAGE]>>);

impl Tallies {
    fn place(id: u64) -> (u64, usize) {
        (id / PAGE as u64, usize::try_from(id % PAGE as u64).unwrap_or(0))
    }

    fn get(&self, id: u64) -> Tally {
        let (number, slot) = Tallies::place(id);
        self.0.get(&number).and_then(|page| page.get(slot)).copied().unwrap_or_default()
    }

    fn set(&mut self, id: u64, tally: Tally) {
        let (number, slot) = Tallies::place(id);
        let page = self.0.entry(number).or_default();
        if let Some(stored) = page.get_mut(slot) {
            *stored = tally;
        }
        if tally == Tally::default() && page.iter().all(|other| *other == tally) {
            self.0.remove(&number);
        }
    }
}

/// The bytes of all owners.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Ledger {
    accounts: Tallies,
    domains: Tallies,
    customers: Tallies,
}

impl Ledger {
    fn tally(&self, owner: Owner) -> Tally {
        match owner {
            Owner::Account(id) => self.accounts.get(id.0),
            Owner::Domain(id) => self.domains.get(id.0),
            Owner::Customer(id) => self.customers.get(id.0),
        }
    }

    fn set(&mut self, owner: Owner, tally: Tally) {
        match owner {
            Owner::Account(id) => self.accounts.set(id.0, tally),
            Owner::Domain(id) => self.domains.set(id.0, tally),
            Owner::Customer(id) => self.customers.set(id.0, tally),
        }
    }

    fn parent(&self, owner: Owner) -> Option<Owner> {
        match (owner, self.tally(owner).parent) {
            (_, 0) | (Owner::Customer(_), _) => None,
            (Owner::Account(_), id) => Some(Owner::Domain(DomainId(id))),
            (Owner::Domain(_), id) => Some(Owner::Customer(CustomerId(id))),
        }
    }

    /// The bytes of an owner, including those of its domains and accounts.
    pub(crate) fn bytes(&self, owner: Owner) -> u64 {
        self.tally(owner).bytes
    }

    /// The customer that pays for an owner, which may be deleted.
    pub(crate) fn customer_of(&self, owner: Owner) -> Option<CustomerId> {
        match owner {
            Owner::Customer(id) => Some(id),
            _ => self.customer_of(self.parent(owner)?),
        }
    }

    /// Adds bytes to an owner and to those above it, or takes them away.
    pub(crate) fn charge(&mut self, payer: Option<Owner>, bytes: u64, step: Indexing) {
        let mut next = payer;
        while let Some(owner) = next {
            let mut tally = self.tally(owner);
            tally.bytes = match step {
                Indexing::Add => tally.bytes.saturating_add(bytes),
                Indexing::Remove => tally.bytes.saturating_sub(bytes),
            };
            self.set(owner, tally);
            next = self.parent(owner);
        }
    }

    /// Moves an owner with its bytes to the parent with this ID, which is 0 for none.
    fn set_parent(&mut self, owner: Owner, parent: u64) {
        let old = self.tally(owner);
        if old.parent != parent {
            self.charge(self.parent(owner), old.bytes, Indexing::Remove);
            self.set(owner, Tally { parent, ..old });
            self.charge(self.parent(owner), old.bytes, Indexing::Add);
        }
    }

    /// Notes the domain of an account, or the customer of a domain, from a record that is being set.
    pub(super) fn link(&mut self, record: &Record) {
        let (owner, parent) = match record {
            Record::Account(id, account) => (Owner::Account(*id), account.domain.map(|home| home.0)),
            Record::DeletedAccount(id, one) => (Owner::Account(*id), one.account.domain.map(|home| home.0)),
            Record::Domain(id, domain) => (Owner::Domain(*id), Some(domain.customer.0)),
            Record::DeletedDomain(id, one) => (Owner::Domain(*id), Some(one.domain.customer.0)),
            _ => return,
        };
        self.set_parent(owner, parent.unwrap_or(0));
    }
}

impl Directory {
    /// Detaches an owner from its parent, if the record that was just removed was its last one.
    pub(super) fn unlink(&mut self, removed: &RecordName) {
        let (owner, names) = match *removed {
            RecordName::Account(id) | RecordName::DeletedAccount(id) => {
                (Owner::Account(id), [RecordName::Account(id), RecordName::DeletedAccount(id)])
            }
            RecordName::Domain(id) | RecordName::DeletedDomain(id) => {
                (Owner::Domain(id), [RecordName::Domain(id), RecordName::DeletedDomain(id)])
            }
            _ => return,
        };
        if !names.iter().any(|name| self.has_record(name)) {
            self.ledger.set_parent(owner, 0);
        }
    }

    /// Charges the DKIM keys of a name to its present holder, instead of to the `former` one.
    pub(super) fn recharge_name(&mut self, name: &Domain, former: Option<DomainId>) {
        let Some(keys) = self.dkim.get(name) else { return };
        let bytes = row_cost(name, keys).charged;
        let holder = to_name_holder(self, name, keys);
        self.ledger.charge(former.map(Owner::Domain), bytes, Indexing::Remove);
        self.ledger.charge(holder, bytes, Indexing::Add);
    }
}
