//! The declaration of a table, and the code that is derived from it (decision 077).
//!
//! This module knows no particular record. [`super::tables`] lists them.

use crate::image::tombstone::Review;
use crate::store::compact::Packed;
use crate::store::references::{IdMap, Without};
use estafette_record::{Decode, Encode, Record};
use estafette_types::{AccountId, CustomerId, DomainId};
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// An object that owns records. The server owns all other records.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum Owner {
    /// A domain. Its accounts are owners of their own.
    #[n(0)] Domain(#[n(0)] DomainId),
    /// An account.
    #[n(1)] Account(#[n(0)] AccountId),
    /// A customer. Its domains are owners of their own.
    #[n(2)] Customer(#[n(0)] CustomerId),
}

/// How long a record lasts, relative to its owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lifetime {
    /// The record stays in place while its owner is deleted, and ends with the purge.
    UntilPurge,
    /// Like `UntilPurge`, but the record also ends when its account moves to another domain.
    UntilMove,
    /// The record holds a name or lets somebody in. A deletion removes it, and an undo puts it back.
    SetAside,
    /// The record ends with the deletion, even if that is undone.
    UntilDeletion,
}

/// How a record returns from a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Restore {
    /// The record is part of its owner's image.
    Copied,
    /// Like `Copied`, for the customers, domains, accounts and aliases themselves.
    Recreated,
    /// The record returns only with the whole server.
    WithServer,
    /// The record describes the nodes or their work. A restore or a recovery drops it.
    Never,
}

/// Whether a record enters or leaves an index. An update does both.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Indexing {
    Add,
    Remove,
}

impl Indexing {
    pub(crate) fn apply<T: Ord>(self, index: &mut BTreeSet<T>, entries: impl IntoIterator<Item = T>) {
        for entry in entries {
            match self {
                Indexing::Add => index.insert(entry),
                Indexing::Remove => index.remove(&entry),
            };
        }
    }

    /// Updates an index of sets, which never holds an empty one.
    pub(crate) fn apply_under<K: Ord + Clone, T: Ord>(
        self,
        index: &mut BTreeMap<K, BTreeSet<T>>,
        key: &K,
        entry: T,
    ) {
        let set = index.entry(key.clone()).or_default();
        self.apply(set, [entry]);
        if set.is_empty() {
            index.remove(key);
        }
    }
}

/// Updates the indexes that are derived from a record. It runs before the table itself changes.
type Index<D, K, V> = fn(&mut D, &K, &V, Indexing);

type Translate<V> = fn(&mut V, &dyn IdMap) -> bool;

type Compare<K, V> = fn(&K, &mut Option<V>, &mut Review<'_>);

/// The declaration of a table of the directory `D`, with keys `K` and values `V`.
pub(crate) struct Table<D, K, V> {
    /// Returns the keys under which an owner can have records.
    pub(crate) owner: fn(&D, Owner) -> Vec<K>,
    pub(crate) lifetime: Lifetime,
    pub(crate) restore: Restore,
    /// Returns the owner in whose budget a row counts. It must not depend on other records; see
    /// [`super::cost`].
    pub(crate) cost: fn(&D, &K, &V) -> Option<Owner>,
    /// Translates the IDs in a value; see [`super::references::References::translate`].
    pub(crate) references: Option<Translate<V>>,
    pub(crate) index: Option<Index<D, K, V>>,
    /// Removes the secrets from a value, and returns whether anything is left.
    pub(crate) secrets: Option<fn(&mut V) -> bool>,
    /// Lists the credentials, grants and restrictions in a value; see [`crate::image::review`].
    pub(crate) review: Option<Compare<K, V>>,
}

impl<D, K, V: Clone> Table<D, K, V> {
    /// A table of the server.
    pub(crate) const SERVER: Self = Table {
        owner: |_, _| Vec::new(),
        lifetime: Lifetime::UntilPurge,
        restore: Restore::WithServer,
        cost: |_, _, _| None,
        references: None,
        index: None,
        secrets: None,
        review: None,
    };
    /// A table of the server that describes its nodes.
    pub(crate) const MEMBERSHIP: Self = Table { restore: Restore::Never, ..Self::SERVER };

    /// The accounts that a value names. Domains, accounts and aliases yield none: they route mail, so
    /// the deletion itself repairs them, and nothing is left for the purge.
    pub(crate) fn named_accounts(&self, value: &V) -> Vec<AccountId> {
        let named = RefCell::new(Vec::new());
        if let Some(translate) = self.references
            && self.restore != Restore::Recreated
        {
            let note = |id: AccountId| {
                named.borrow_mut().push(id);
                false
            };
            translate(&mut value.clone(), &Without(&note));
        }
        named.into_inner()
    }
}

/// The records of a table in memory.
pub(crate) trait Memory<K, V> {
    fn has(&self, key: &K) -> bool;
    fn read(&self, key: &K) -> Option<V>;
    /// Examines a value. The large tables do so without a copy.
    fn inspect<T>(&self, key: &K, examine: impl FnOnce(&V) -> T) -> Option<T> {
        self.read(key).as_ref().map(examine)
    }
    /// Stores a value, whose encoding is `row`.
    fn write(&mut self, key: K, value: V, row: &[u8]);
    fn erase(&mut self, key: &K);
}

/// The form in which a map holds a value.
pub(crate) trait Slot<V>: Sized {
    fn fill(previous: Option<Self>, value: V) -> Self;
    fn value(&self) -> &V;
}

impl<V> Slot<V> for V {
    fn fill(_: Option<V>, value: V) -> V {
        value
    }

    fn value(&self) -> &V {
        self
    }
}

impl<V> Slot<V> for Arc<V> {
    fn fill(_: Option<Arc<V>>, value: V) -> Arc<V> {
        Arc::new(value)
    }

    fn value(&self) -> &V {
        self
    }
}

impl<K: Ord, V: Clone, S: Slot<V>> Memory<K, V> for BTreeMap<K, S> {
    fn has(&self, key: &K) -> bool {
        self.contains_key(key)
    }

    fn read(&self, key: &K) -> Option<V> {
        self.get(key).map(<S as Slot<V>>::value).cloned()
    }

    fn inspect<T>(&self, key: &K, examine: impl FnOnce(&V) -> T) -> Option<T> {
        self.get(key).map(<S as Slot<V>>::value).map(examine)
    }

    fn write(&mut self, key: K, value: V, _: &[u8]) {
        let slot = <S as Slot<V>>::fill(self.remove(&key), value);
        self.insert(key, slot);
    }

    fn erase(&mut self, key: &K) {
        self.remove(key);
    }
}

/// The part of a row's key that follows the number of its table. Numbers are big-endian.
pub(crate) trait Key: Sized {
    fn append(&self, key: &mut Vec<u8>);
    fn from_key(bytes: &[u8]) -> Option<Self>;
}

/// A key that is assigned in sequence.
pub(crate) trait Serial {
    fn number(&self) -> u64;
}

impl<K: Serial, V: Record> Memory<K, V> for Packed<V> {
    fn has(&self, key: &K) -> bool {
        self.row(key.number()).is_some()
    }

    fn read(&self, key: &K) -> Option<V> {
        self.peek(key.number())
    }

    fn inspect<T>(&self, key: &K, examine: impl FnOnce(&V) -> T) -> Option<T> {
        self.get(key.number()).map(|value| examine(value))
    }

    fn write(&mut self, key: K, _: V, row: &[u8]) {
        self.set(key.number(), row);
    }

    fn erase(&mut self, key: &K) {
        self.set(key.number(), &[]);
    }
}

/// Derives the directory's fields, `Record`, `RecordName` and the operations on them from a list.
///
/// A singleton is `NUMBER Name(Value) in field;`. A table is `NUMBER Name(Key => Value) in field: Memory`
/// and the fields of its [`Table`]. If the value contains its key, `by FIELD` before `in` lets it convert
/// into a `Record`.
macro_rules! tables {
    (
        $(#[$attribute:meta])* pub struct Directory { $($derived:tt)* }
        singletons { $($(#[$one_doc:meta])* $one_number:literal $One:ident($OneValue:ty) in $one:ident;)* }
        tables {$(
            $(#[$doc:meta])*
            $number:literal $Name:ident($Key:ty => $Value:ty) $(by $($id:ident).+)? in $field:ident: $Memory:ty
            { $($declaration:tt)* }
        )*}
    ) => {
        $(#[$attribute])*
        pub struct Directory {
            $($(#[$one_doc])* pub(crate) $one: $OneValue,)*
            $($(#[$doc])* pub(crate) $field: $Memory,)*
            $($derived)*
        }

        /// The content of one row.
        #[derive(Clone, Debug, PartialEq, Eq)]
        pub(crate) enum Record {
            $($One($OneValue),)*
            $($Name($Key, $Value),)*
        }

        /// Identifies a record of a table.
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub(crate) enum RecordName {
            $($Name($Key),)*
        }

        /// The declaration of each table, under the name of its field.
        struct Declared;

        impl Declared {$(
            const fn $field() -> Table<Directory, $Key, $Value> {
                Table::<Directory, $Key, $Value> { $($declaration)* }
            }
        )*}

        /// Updates the ledger, the index of references and the own indexes of each table.
        struct Indexed;

        #[allow(clippy::ptr_arg, reason = "the types are those of the declaration")]
        impl Indexed {$(
            fn $field(directory: &mut Directory, key: &$Key, value: &$Value, step: Indexing) {
                let table = Declared::$field();
                if let Some(payer) = (table.cost)(directory, key, value) {
                    directory.ledger.charge(Some(payer), row_cost(key, value).charged, step);
                }
                for id in table.named_accounts(value) {
                    step.apply(&mut directory.references, [(id, RecordName::$Name(Clone::clone(key)))]);
                }
                if let Some(index) = table.index {
                    index(directory, key, value, step);
                }
            }
        )*}

        /// The number of each table, and how it returns from a backup.
        pub(crate) const RESTORES: &[(u8, Restore)] = &[$(($number, Declared::$field().restore)),*];

        $($(impl From<$Value> for Record {
            fn from(value: $Value) -> Record {
                Record::$Name(Clone::clone(&value.$($id).+), value)
            }
        })?)*

        impl RecordName {
            pub(crate) fn lifetime(&self) -> Lifetime {
                match self {
                    $(RecordName::$Name(_) => Declared::$field().lifetime,)*
                }
            }

            pub(crate) fn key(&self) -> Vec<u8> {
                match self {
                    $(RecordName::$Name(key) => row_key($number, key),)*
                }
            }
        }

        impl Record {
            /// Encodes the record as a key and a value.
            pub(crate) fn row(&self) -> (Vec<u8>, Vec<u8>) {
                match self {
                    $(Record::$One(value) => (row_key($one_number, &()), encode(value)),)*
                    $(Record::$Name(key, value) => (row_key($number, key), encode(value)),)*
                }
            }

            /// Decodes a row.
            #[deny(unreachable_patterns, reason = "two tables have the same number")]
            pub(crate) fn read(key: &[u8], value: &[u8]) -> Result<Record, Error> {
                match table_of(key) {
                    $(Some($one_number) => read_row(key, value).map(|((), value)| Record::$One(value)),)*
                    $(Some($number) => read_row(key, value).map(|(key, value)| Record::$Name(key, value)),)*
                    _ => Err(Error::Row { key: key.to_vec(), reason: None }),
                }
            }

            /// The record's name; `None` for a singleton.
            pub(crate) fn name(&self) -> Option<RecordName> {
                match self {
                    $(Record::$One(_))|* => None,
                    $(Record::$Name(key, _) => Some(RecordName::$Name(Clone::clone(key))),)*
                }
            }

            pub(crate) fn table_name(&self) -> &'static str {
                match self {
                    $(Record::$One(_) => stringify!($One),)*
                    $(Record::$Name(..) => stringify!($Name),)*
                }
            }

            /// The record of an owner without its secrets; `None` if nothing else is in it.
            pub(crate) fn without_secrets(mut self) -> Option<Record> {
                let stays = match &mut self {
                    $(Record::$One(_))|* => false,
                    $(Record::$Name(_, value) => Declared::$field().secrets.is_none_or(|strip| strip(value)),)*
                };
                stays.then_some(self)
            }

            /// Translates the IDs in the key and the value; `None` if an indispensable one is gone.
            pub(crate) fn translated(mut self, ids: &dyn IdMap) -> Option<Record> {
                let stays = match &mut self {
                    $(Record::$One(_))|* => true,
                    $(Record::$Name(key, value) => {
                        let references = Declared::$field().references;
                        key.translate(ids) && references.is_none_or(|translate| translate(value, ids))
                    })*
                };
                stays.then_some(self)
            }
        }

        impl Directory {
            /// The names under which an owner can have records in the selected tables, in load order.
            pub(crate) fn names_of(&self, owner: Owner, tables: Selection) -> Vec<RecordName> {
                let mut names = Vec::new();
                $(let table = Declared::$field();
                if tables(table.lifetime, table.restore) {
                    names.extend((table.owner)(self, owner).into_iter().map(RecordName::$Name));
                })*
                names
            }

            pub(crate) fn has_record(&self, name: &RecordName) -> bool {
                match name {
                    $(RecordName::$Name(key) => Memory::<$Key, $Value>::has(&self.$field, key),)*
                }
            }

            pub(crate) fn record(&self, name: RecordName) -> Option<Record> {
                match name {$(RecordName::$Name(key) => {
                    Memory::<$Key, $Value>::read(&self.$field, &key).map(|value| Record::$Name(key, value))
                })*}
            }

            /// The owner that pays for a record, and the bytes; `None` if no owner does.
            pub(crate) fn cost_of(&self, record: &Record) -> Option<(Owner, RowCost)> {
                match record {
                    $(Record::$One(_))|* => None,
                    $(Record::$Name(key, value) => {
                        (Declared::$field().cost)(self, key, value).map(|payer| (payer, row_cost(key, value)))
                    })*
                }
            }

            /// [`Directory::cost_of`] the stored record that has a name.
            pub(crate) fn stored_cost(&self, name: &RecordName) -> Option<(Owner, RowCost)> {
                match name {$(RecordName::$Name(key) => {
                    Memory::<$Key, $Value>::inspect(&self.$field, key, |value| {
                        (Declared::$field().cost)(self, key, value).map(|payer| (payer, row_cost(key, value)))
                    })?
                })*}
            }

            /// Whether a table already holds a record, whose encoded value is `row`.
            pub(super) fn is_stored(&self, record: &Record, row: &[u8]) -> bool {
                match record {
                    $(Record::$One(_))|* => false,
                    $(Record::$Name(key, _) => {
                        Memory::<$Key, $Value>::inspect(&self.$field, key, |old| encode(old) == row) == Some(true)
                    })*
                }
            }

            /// Whether the stored record in the place of `record` has the encoded value `row`.
            pub(crate) fn holds(&self, record: &Record, row: &[u8]) -> bool {
                match record {
                    $(Record::$One(_) => encode(&self.$one) == row,)*
                    _ => self.is_stored(record, row),
                }
            }

            /// A record after its table's `review`, which may also create or drop it.
            pub(crate) fn reviewed(&self, name: RecordName, review: &mut Review<'_>) -> Option<Record> {
                match name {$(RecordName::$Name(key) => {
                    let mut value = Memory::<$Key, $Value>::read(&self.$field, &key);
                    if let Some(compare) = Declared::$field().review {
                        compare(&key, &mut value, review);
                    }
                    value.map(|value| Record::$Name(key, value))
                })*}
            }

            /// Puts a record into memory and into the indexes. `row` is its encoded value.
            pub(super) fn insert(&mut self, record: Record, row: &[u8]) {
                match record {
                    $(Record::$One(value) => self.$one = value,)*
                    $(Record::$Name(key, value) => {
                        if let Some(old) = Memory::<$Key, $Value>::read(&self.$field, &key) {
                            Indexed::$field(self, &key, &old, Indexing::Remove);
                        }
                        Indexed::$field(self, &key, &value, Indexing::Add);
                        Memory::<$Key, $Value>::write(&mut self.$field, key, value, row);
                    })*
                }
            }

            /// Takes a record out of memory and out of the indexes.
            pub(super) fn erase(&mut self, name: &RecordName) {
                match name {$(RecordName::$Name(key) => {
                    if let Some(old) = Memory::<$Key, $Value>::read(&self.$field, key) {
                        Indexed::$field(self, key, &old, Indexing::Remove);
                    }
                    Memory::<$Key, $Value>::erase(&mut self.$field, key);
                })*}
            }
        }
    };
}

pub(crate) use tables;

/// Selects tables by their declarations.
pub(crate) type Selection = fn(Lifetime, Restore) -> bool;
