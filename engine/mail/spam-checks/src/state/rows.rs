//! The row format of the shared state. A key starts with a kind byte, and a value is a record.

use super::StateError;
use estafette_record::{Encode, Record};
use std::ops::Range;

/// The initial capacity of a value buffer.
const ROW_USUAL_BYTES: usize = 640;

/// The write interface of the underlying store.
pub trait Rows {
    /// Inserts or replaces a row.
    fn put(&mut self, key: Vec<u8>, value: Vec<u8>);
    /// Deletes a row.
    fn delete(&mut self, key: Vec<u8>);
    /// Deletes all rows in a key range.
    fn delete_range(&mut self, range: Range<Vec<u8>>);
}

/// A function that passes each row of a key range to a visitor, in key order.
pub type Scan<'a> = dyn Fn(Range<Vec<u8>>, &mut Visit<'_>) -> Result<(), StateError> + 'a;
/// A visitor, which receives a key and a value.
pub type Visit<'a> = dyn FnMut(&[u8], &[u8]) -> Result<(), StateError> + 'a;

/// The first byte of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum Kind {
    GreyTried = b'A',
    GreyTrusted = b'B',
    SpamtrapHit = b'C',
    Written = b'D',
    Domain = b'E',
    File = b'F',
    Campaign = b'G',
    Count = b'H',
    Training = b'I',
    Segment = b'J',
    Challenge = b'K',
}

/// The second byte of a key of [`Kind::SpamtrapHit`] is ASCII. The values from this one on are free for
/// tables that are newer than version 0.1.0.
const NEWER_TABLES: u8 = 0x80;
/// The beginning of all keys of the [memory of reports](crate::memory).
pub const MEMORY_PREFIX: [u8; 2] = [Kind::SpamtrapHit as u8, 0xF0];

/// The lowest and the highest kind byte. They must not change: a snapshot names its key ranges, and a
/// node refuses one with other ranges, such as that of version 0.1.0. See [`NEWER_TABLES`].
const FIRST: u8 = b'A';
const LAST: u8 = b'K';

/// Returns the key range of all rows of the filter's state.
pub fn key_range() -> Range<Vec<u8>> {
    vec![FIRST]..vec![LAST + 1]
}

impl Kind {
    pub(super) fn key(self, parts: &[&[u8]]) -> Vec<u8> {
        let mut key = Vec::with_capacity(1 + parts.iter().map(|part| part.len()).sum::<usize>());
        key.push(self as u8);
        parts.iter().for_each(|part| key.extend_from_slice(part));
        key
    }

    /// Returns the key range of this kind.
    pub(super) fn range(self) -> Range<Vec<u8>> {
        match self {
            Kind::SpamtrapHit => vec![self as u8]..vec![self as u8, NEWER_TABLES],
            _ => vec![self as u8]..vec![self as u8 + 1],
        }
    }

    /// Returns the key range of this kind's rows from before `period`.
    pub(super) fn before(self, period: u32) -> Range<Vec<u8>> {
        vec![self as u8]..self.key(&[&period.to_be_bytes()])
    }
}

pub(super) fn encode(value: &impl Encode<()>) -> Vec<u8> {
    let mut row = Vec::with_capacity(ROW_USUAL_BYTES);
    estafette_record::encode_into(value, &mut row);
    row
}

pub(super) fn decode<T: Record>(key: &[u8], value: &[u8]) -> Result<T, StateError> {
    estafette_record::decode(value).map_err(|_| StateError::Row(key.to_vec()))
}

/// Splits a key into the period and the name that follow its kind byte.
pub(super) fn period_and_name<const N: usize>(key: &[u8]) -> Result<(u32, [u8; N]), StateError> {
    let bad = || StateError::Row(key.to_vec());
    let (period, name) = key.get(1..).and_then(|tail| tail.split_first_chunk::<4>()).ok_or_else(bad)?;
    Ok((u32::from_be_bytes(*period), name.try_into().map_err(|_| bad())?))
}

/// Returns the number of the period of `length_ms` that contains `time_ms`.
pub(super) fn period(time_ms: u64, length_ms: u64) -> u32 {
    u32::try_from(time_ms / length_ms.max(1)).unwrap_or(u32::MAX)
}
