//! The rows of the index in [`Family::Search`].
//!
//! - key: shard (u32) ‖ account (u64) ‖ segment (u64) ‖ part (u8), big-endian. Segment 0 is the
//!   manifest.
//! - value: version (u8) ‖ payload ‖ CRC-32C of the key, the version and the payload.

use crate::error::{Damaged, Error};
use crate::manifest::Segment;
use crate::sort::Column;
use crate::words::Field;
use bytes::Bytes;
use estafette_mailbox::AccountRef;
use estafette_storage::{Batch, Direction, Family, Read, Store};
use estafette_types::{AccountId, ShardId};

/// The version of the format, and of the words that a message yields. An index of an unknown version
/// is removed and built anew.
pub(crate) const VERSION: u8 = 4;
/// The version of 0.1.0. Its segments are read until they are rebuilt.
const PREVIOUS_VERSION: u8 = 3;
const CHECKSUM_BYTES: usize = 4;

/// One row of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Part {
    /// The email IDs, ascending. The position of an ID is the email's ordinal in the other rows.
    Emails,
    Words(Field),
    Postings(Field),
    Pairs,
    Keys(Column),
}

impl Part {
    /// The rows of a segment.
    pub(crate) fn all(segment: &Segment) -> impl Iterator<Item = Part> + use<> {
        let lists = segment.fields.iter().flat_map(|field| [Part::Words(field), Part::Postings(field)]);
        let pairs = segment.has_pairs().then_some(Part::Pairs);
        std::iter::once(Part::Emails).chain(lists).chain(pairs).chain(Column::ALL.map(Part::Keys))
    }

    pub(crate) fn key(self, at: AccountRef, segment: u64) -> Vec<u8> {
        let part = match self {
            Part::Emails => 0,
            Part::Pairs => 1,
            Part::Words(field) => 0x10 + field as u8,
            Part::Postings(field) => 0x20 + field as u8,
            Part::Keys(column) => 0x30 + column as u8,
        };
        key(at, segment, part)
    }
}

fn key(at: AccountRef, segment: u64, part: u8) -> Vec<u8> {
    [&at.shard.0.to_be_bytes()[..], &at.account.0.to_be_bytes(), &segment.to_be_bytes(), &[part]].concat()
}

pub(crate) fn manifest_key(at: AccountRef) -> Vec<u8> {
    key(at, 0, 0)
}

/// A key above all keys of an account.
fn end_key(at: AccountRef) -> Vec<u8> {
    key(at, u64::MAX, u8::MAX)
}

/// The keys of the index of an account. The first is that of its manifest.
fn key_range(at: AccountRef) -> std::ops::Range<Vec<u8>> {
    manifest_key(at)..end_key(at)
}

/// Returns the value of the row `key`: the payload with its version and checksum.
pub fn seal(key: &[u8], payload: &[u8]) -> Vec<u8> {
    let mut value = Vec::with_capacity(1 + payload.len() + CHECKSUM_BYTES);
    value.push(VERSION);
    value.extend_from_slice(payload);
    let checksum = crc32c::crc32c_append(crc32c::crc32c(key), &value);
    value.extend_from_slice(&checksum.to_be_bytes());
    value
}

/// Reads and verifies the payload of a row. A failure of the store counts as damage too, because a
/// search can do without the index.
pub(crate) fn read(rows: &impl Read, key: &[u8]) -> Result<Option<Bytes>, Damaged> {
    let Some(value) = rows.read(Family::Search, key).map_err(|_| Damaged)? else { return Ok(None) };
    unseal(key, &value.into_bytes()).map(Some)
}

/// Verifies what [`seal`] has returned, and returns the payload.
pub(crate) fn unseal(key: &[u8], value: &Bytes) -> Result<Bytes, Damaged> {
    let (covered, checksum) = value.split_last_chunk::<CHECKSUM_BYTES>().ok_or(Damaged)?;
    let expected = crc32c::crc32c_append(crc32c::crc32c(key), covered);
    if !matches!(covered.first(), Some(&(VERSION | PREVIOUS_VERSION)))
        || u32::from_be_bytes(*checksum) != expected
    {
        return Err(Damaged);
    }
    Ok(value.slice(1..covered.len()))
}

/// Returns the next account after `after` that has rows in the index.
///
/// # Errors
/// [`Error::Storage`].
pub fn next_indexed(rows: &impl Read, after: Option<AccountRef>) -> Result<Option<AccountRef>, Error> {
    let account_of = |key: &[u8], _: &[u8]| {
        let (shard, rest) = key.split_first_chunk()?;
        let account = AccountId(u64::from_be_bytes(*rest.first_chunk()?));
        Some(AccountRef { shard: ShardId(u32::from_be_bytes(*shard)), account })
    };
    let range = after.map(end_key).unwrap_or_default()..Vec::new();
    let mut scan = rows.scan(Family::Search, range, Direction::Forward)?;
    while let Some(found) = scan.next_with(account_of).transpose()? {
        if found > after {
            return Ok(found);
        }
    }
    Ok(None)
}

/// Deletes the index of an account, if it has one.
///
/// # Errors
/// [`Error::Storage`].
pub fn remove(store: &Store, at: AccountRef) -> Result<(), Error> {
    let range = key_range(at);
    // Each range deletion slows reads until it is compacted, so none is written in vain.
    if store.scan(Family::Search, range.clone(), Direction::Forward)?.next_with(|_, _| ()).is_some() {
        let mut batch = Batch::new();
        batch.delete_range(Family::Search, range);
        store.apply_batch(batch)?;
    }
    Ok(())
}

/// Appends a number in LEB128.
pub(crate) fn put_number(out: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        out.push((number & 0x7F) as u8 | 0x80);
        number >>= 7;
    }
    out.push((number & 0x7F) as u8);
}

/// Appends bytes with their length.
pub(crate) fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_number(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

/// The unread rest of a payload.
#[derive(Clone, Copy)]
pub(crate) struct Cursor<'a>(pub(crate) &'a [u8]);

impl<'a> Cursor<'a> {
    pub(crate) fn number(&mut self) -> Result<u64, Damaged> {
        let mut number = 0;
        for shift in (0..u64::BITS).step_by(7) {
            let byte = *self.0.split_off_first().ok_or(Damaged)?;
            number |= u64::from(byte & 0x7F) << shift;
            if byte < 0x80 {
                return Ok(number);
            }
        }
        Err(Damaged)
    }

    pub(crate) fn size(&mut self) -> Result<usize, Damaged> {
        usize::try_from(self.number()?).map_err(|_| Damaged)
    }

    pub(crate) fn take(&mut self, len: usize) -> Result<&'a [u8], Damaged> {
        self.0.split_off(..len).ok_or(Damaged)
    }

    /// Reads what [`put_bytes`] wrote.
    pub(crate) fn bytes(&mut self) -> Result<&'a [u8], Damaged> {
        let len = self.size()?;
        self.take(len)
    }
}
