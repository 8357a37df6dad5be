//! Rows of the memory: a byte for the kind, then the key; values begin with a version.

use super::MemoryError;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::ops::Range;

/// The version of rows that are written now.
const ROW_VERSION: u8 = 1;

/// Few rows are longer.
const ROW_USUAL_BYTES: usize = 640;

/// Where rows are written to.
pub trait Rows {
    /// Writes a row.
    fn put(&mut self, key: Vec<u8>, value: Vec<u8>);
    /// Removes a row.
    fn delete(&mut self, key: Vec<u8>);
    /// Removes all rows of a range.
    fn delete_range(&mut self, range: Range<Vec<u8>>);
}

/// Gives all rows of a range, in the order of their keys, to what is called with them.
pub type Scan<'a> = dyn Fn(Range<Vec<u8>>, &mut Visit<'_>) -> Result<(), MemoryError> + 'a;
/// Takes a key and a value.
pub type Visit<'a> = dyn FnMut(&[u8], &[u8]) -> Result<(), MemoryError> + 'a;

/// Kinds of rows: the first byte of their keys.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub(super) enum Kind {
    GreyTried = b'A',
    GreyTrusted = b'B',
    Fallen = b'C',
    Written = b'D',
    Domain = b'E',
    File = b'F',
    Campaign = b'G',
    Count = b'H',
    Lesson = b'I',
    Trace = b'J',
    Notice = b'K',
    /// After its last day: the rows of `pages`.
    Moved = b'L',
}

/// The first and the last kind, for the range of all rows.
const FIRST: u8 = b'A';
const LAST: u8 = b'L';

/// All rows of the memory.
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

    /// All rows of the kind.
    pub(super) fn range(self) -> Range<Vec<u8>> {
        vec![self as u8]..vec![self as u8 + 1]
    }

    /// Those whose key goes on with a period before this one.
    pub(super) fn before(self, period: u32) -> Range<Vec<u8>> {
        vec![self as u8]..self.key(&[&period.to_be_bytes()])
    }
}

pub(super) fn encode(value: &impl Serialize) -> Vec<u8> {
    let mut row = Vec::with_capacity(ROW_USUAL_BYTES);
    row.push(ROW_VERSION);
    postcard::to_extend(value, row).unwrap_or_default()
}

pub(super) fn decode<T: DeserializeOwned>(key: &[u8], value: &[u8]) -> Result<T, MemoryError> {
    let bad = || MemoryError::Row(key.to_vec());
    let (version, rest) = value.split_first().ok_or_else(bad)?;
    if *version != ROW_VERSION {
        return Err(bad());
    }
    postcard::from_bytes(rest).map_err(|_| bad())
}

/// The parts of a key after its kind: a period and a name.
pub(super) fn period_and_name<const N: usize>(key: &[u8]) -> Result<(u32, [u8; N]), MemoryError> {
    let bad = || MemoryError::Row(key.to_vec());
    let (period, name) = key.get(1..).and_then(|tail| tail.split_first_chunk::<4>()).ok_or_else(bad)?;
    Ok((u32::from_be_bytes(*period), name.try_into().map_err(|_| bad())?))
}

/// The period of this length that a time lies in.
pub(super) fn period(time_ms: u64, length_ms: u64) -> u32 {
    u32::try_from(time_ms / length_ms.max(1)).unwrap_or(u32::MAX)
}
