//! The rows that describe the ends of the content files that still grow.
//!
//! They are in the `raft_meta` column family, behind all keys of Raft. That family is the smallest, so
//! rows that are deleted within seconds cause no compaction of other data there.
//!
//! - `PREFIX ‖ 0x01 ‖ stream` → version, file (u32 BE), end (u64 BE) and synced length (u64 BE).
//! - `PREFIX ‖ 0x02 ‖ file (u32 BE) ‖ offset (u64 BE)` → a *redo row*: bytes that were appended at that
//!   offset without an fsync of the file.

use std::ops::Range;

use bytes::{Buf, BufMut};
use rocksdb::WriteBatch;

use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::key::Key;

pub(crate) const FAMILY: Family = Family::RaftMeta;
const PREFIX: [u8; 5] = [0xFF; 5];
const TAIL: u8 = 0x01;
const REDO: u8 = 0x02;
const VERSION: u8 = 1;

/// A sequence of content files with one writer at a time. Its value is the number of its first file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Stream {
    /// The even files, to which the committer appends the blobs that were in memory.
    Committed = 0,
    /// The odd files, to which sessions spool large blobs.
    Spooled = 1,
}

impl Stream {
    fn key(self) -> Vec<u8> {
        Key::new().bytes(&PREFIX).u8(TAIL).u8(self as u8).build()
    }
}

/// The difference between the numbers of two consecutive files of a stream.
pub(crate) const FILE_STEP: u32 = 2;

/// The last file of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Tail {
    pub(crate) file: u32,
    /// The offset at which the next chunk is appended.
    pub(crate) end: u64,
    /// The number of bytes that are known to be durable in the file.
    pub(crate) synced: u64,
}

impl Tail {
    /// Returns the tail of a stream whose last file is empty.
    pub(crate) fn empty(file: u32) -> Tail {
        Tail { file, end: 0, synced: 0 }
    }

    /// Reads the row of a stream. Returns `None` if nothing has been appended to the stream. Redo rows
    /// may continue the file beyond [`Tail::end`].
    pub(crate) fn read(database: &Database, stream: Stream) -> Result<Option<Tail>, Error> {
        let row = crate::read::row(database, FAMILY, &stream.key())?;
        let invalid = || Error::damaged("database", "invalid record of a content file");
        row.map(|row| Tail::decode(&row).ok_or_else(invalid)).transpose()
    }

    fn decode(value: &[u8]) -> Option<Tail> {
        let mut fields = value.strip_prefix(&[VERSION])?;
        let file = fields.try_get_u32().ok()?;
        let end = fields.try_get_u64().ok()?;
        let synced = fields.try_get_u64().ok()?;
        Some(Tail { file, end, synced })
    }

    pub(crate) fn write(&self, database: &Database, out: &mut WriteBatch, stream: Stream) {
        let mut value = vec![VERSION];
        value.put_u32(self.file);
        value.put_u64(self.end);
        value.put_u64(self.synced);
        out.put_cf(database.handle(FAMILY), stream.key(), value);
    }
}

pub(crate) fn redo_key(file: u32, offset: u64) -> Vec<u8> {
    Key::new().bytes(&PREFIX).u8(REDO).u32(file).u64(offset).build()
}

/// Returns the keys of all redo rows of a file.
pub(crate) fn redo_range(file: u32) -> Range<Vec<u8>> {
    redo_key(file, 0)..redo_key(file, u64::MAX)
}

/// Returns the offset in the key of a redo row.
pub(crate) fn redo_offset(key: &[u8]) -> Option<u64> {
    key.last_chunk().copied().map(u64::from_be_bytes)
}
