//! The keys of rows, and the traits through which rows are read and written.
//!
//! A key is [`SPACE`], the number of the table, and a big-endian ID or a name. A value is a record.

use crate::error::Error;
use crate::model::{AliasId, PlanId};
use crate::store::table::{Key, Owner, Serial};
use estafette_raft::NodeId;
use estafette_record::Record;
use estafette_types::{AccountId, CustomerId, Domain, DomainId, ShardId};
use std::ops::Range;

/// The table of the audit log, which is not held in memory.
pub(crate) const AUDIT: u8 = 254;
/// The table of the audit log's index.
pub(crate) const AUDIT_INDEX: u8 = 255;
/// The first byte of every directory key.
const SPACE: u8 = b'd';

/// A destination for rows: the transaction of a log entry.
pub trait Rows {
    /// Writes a row.
    ///
    /// # Errors
    /// If the store fails.
    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) -> Result<(), Error>;
    /// Deletes a row.
    ///
    /// # Errors
    /// If the store fails.
    fn delete(&mut self, key: Vec<u8>) -> Result<(), Error>;
    /// Deletes all rows in a key range.
    ///
    /// # Errors
    /// If the store fails.
    fn delete_range(&mut self, range: Range<Vec<u8>>) -> Result<(), Error>;
}

/// Discards all rows, for changes to a copy of the directory that is only in memory.
pub struct NoRows;

impl Rows for NoRows {
    fn put(&mut self, _: Vec<u8>, _: Vec<u8>) -> Result<(), Error> {
        Ok(())
    }

    fn delete(&mut self, _: Vec<u8>) -> Result<(), Error> {
        Ok(())
    }

    fn delete_range(&mut self, _: Range<Vec<u8>>) -> Result<(), Error> {
        Ok(())
    }
}

/// A callback that gets a key and a value, and returns whether to continue.
pub type Visit<'a> = dyn FnMut(&[u8], &[u8]) -> Result<bool, Error> + 'a;

/// A source of rows.
pub trait RowSource {
    /// Calls `visit` for each row in the range, in key order or backwards, until it returns false.
    ///
    /// # Errors
    /// If the store or `visit` fails.
    fn scan(&self, range: Range<Vec<u8>>, backwards: bool, visit: &mut Visit<'_>) -> Result<(), Error>;
}

/// The key range of the whole directory, including the audit log.
pub fn key_range() -> Range<Vec<u8>> {
    vec![SPACE]..vec![SPACE + 1]
}

/// The key range of the tables that are held in memory.
pub(crate) fn record_range() -> Range<Vec<u8>> {
    vec![SPACE]..vec![SPACE, AUDIT]
}

pub(crate) fn table_range(table: u8) -> Range<Vec<u8>> {
    estafette_storage::prefix_range(&[SPACE, table])
}

pub(crate) fn table_of(key: &[u8]) -> Option<u8> {
    key.strip_prefix(&[SPACE])?.first().copied()
}

pub(crate) fn row_key(table: u8, key: &impl Key) -> Vec<u8> {
    let mut bytes = vec![SPACE, table];
    key.append(&mut bytes);
    bytes
}

pub(crate) fn read_row<K: Key, V: Record>(key: &[u8], value: &[u8]) -> Result<(K, V), Error> {
    let damaged = |reason| Error::Row { key: key.to_vec(), reason };
    let value = estafette_record::decode(value).map_err(|error| damaged(Some(error)))?;
    Ok((key.get(2..).and_then(K::from_key).ok_or_else(|| damaged(None))?, value))
}

/// The key of a row of the audit log's index; see [`crate::audit`].
pub(crate) fn audit_index_key(rest: &[u8]) -> Vec<u8> {
    [&[SPACE, AUDIT_INDEX], rest].concat()
}

pub(crate) fn audit_key(time_ms: u64, sequence: u64) -> Vec<u8> {
    [&[SPACE, AUDIT], [time_ms, sequence].map(u64::to_be_bytes).as_flattened()].concat()
}

/// The key range of audit entries from `from_ms` up to, but excluding, a time and sequence number.
pub(crate) fn audit_range(from_ms: u64, before: Option<(u64, u64)>) -> Range<Vec<u8>> {
    let end = before.map_or(table_range(AUDIT).end, |(time_ms, sequence)| audit_key(time_ms, sequence));
    audit_key(from_ms, 0)..end
}

macro_rules! keys {
    ($($type:ty: |$key:pat_param| $bytes:expr, |$input:ident| $parse:expr;)*) => {$(
        impl Key for $type {
            fn append(&self, to: &mut Vec<u8>) {
                let $key = self;
                to.extend_from_slice($bytes);
            }

            fn from_key($input: &[u8]) -> Option<Self> {
                $parse
            }
        }
    )*};
}

keys! {
    (): |()| &[], |bytes| bytes.is_empty().then_some(());
    [u8; 32]: |hash| hash, |bytes| bytes.try_into().ok();
    u64: |number| &number.to_be_bytes(), |bytes| bytes.try_into().ok().map(u64::from_be_bytes);
    String: |text| text.as_bytes(), |bytes| String::from_utf8(bytes.to_vec()).ok();
    Domain: |name| name.as_str().as_bytes(), |bytes| String::from_key(bytes)?.try_into().ok();
}

macro_rules! ids {
    ($($type:ident($number:ty)),*) => {$(
        keys! {
            $type: |id| &id.0.to_be_bytes(),
                |bytes| bytes.try_into().ok().map(<$number>::from_be_bytes).map($type);
        }

        impl Serial for $type {
            fn number(&self) -> u64 {
                self.0.into()
            }
        }
    )*};
}

ids!(AccountId(u64), AliasId(u64), CustomerId(u64), DomainId(u64), NodeId(u64), PlanId(u32), ShardId(u32));

impl Key for Owner {
    fn append(&self, key: &mut Vec<u8>) {
        let (kind, id) = match self {
            Owner::Domain(id) => (0, id.0),
            Owner::Account(id) => (1, id.0),
            Owner::Customer(id) => (2, id.0),
        };
        key.push(kind);
        key.extend_from_slice(&id.to_be_bytes());
    }

    fn from_key(bytes: &[u8]) -> Option<Owner> {
        match bytes {
            [0, id @ ..] => DomainId::from_key(id).map(Owner::Domain),
            [1, id @ ..] => AccountId::from_key(id).map(Owner::Account),
            [2, id @ ..] => CustomerId::from_key(id).map(Owner::Customer),
            _ => None,
        }
    }
}
