//! Holds, which keep the blobs of a log entry from garbage collection until the entry is applied.
//!
//! The internal column family has one row for all blobs of a holder:
//! `0x08 ‖ holder ‖ first hash` → version and the other hashes. Few entries are unapplied at any
//! time, so a reader loads all holds.
//!
//! Invariant: one write replaces a hold with references. A reader without a snapshot must therefore
//! load the holds before it reads the references, or it could miss both.

use std::collections::BTreeMap;

use rocksdb::{Snapshot, WriteBatch};

use crate::blob::BlobHash;
use crate::database::Database;
use crate::error::Error;
use crate::gc::within;
use crate::key::prefix_range;

const HOLD: u8 = 0x08;
const VERSION: u8 = 1;

/// The number of holds on each held blob.
pub(crate) type Holds = BTreeMap<BlobHash, usize>;

/// A pending write of a holder's row.
#[derive(Clone, Debug)]
pub(crate) struct HoldWrite {
    key: Vec<u8>,
    /// `None` deletes the row.
    value: Option<Vec<u8>>,
}

impl HoldWrite {
    /// Returns `None` if there are no blobs.
    pub(crate) fn hold(hashes: &[BlobHash], holder: &[u8]) -> Option<HoldWrite> {
        let (first, others) = hashes.split_first()?;
        let value = std::iter::once(VERSION).chain(others.iter().flat_map(|hash| hash.0)).collect();
        Some(HoldWrite { key: key(holder, first), value: Some(value) })
    }

    /// Returns `None` if there are no blobs.
    pub(crate) fn release(hashes: &[BlobHash], holder: &[u8]) -> Option<HoldWrite> {
        Some(HoldWrite { key: key(holder, hashes.first()?), value: None })
    }

    pub(crate) fn len_bytes(&self) -> usize {
        self.key.len() + self.value.as_ref().map_or(0, Vec::len)
    }

    pub(crate) fn write(&self, database: &Database, out: &mut WriteBatch) {
        match &self.value {
            Some(value) => out.put_cf(database.internal(), &self.key, value),
            None => out.delete_cf(database.internal(), &self.key),
        }
    }
}

fn key(holder: &[u8], first: &BlobHash) -> Vec<u8> {
    [&[HOLD], holder, &first.0].concat()
}

/// Reads all holds.
pub(crate) fn load(database: &Database, snapshot: Option<&Snapshot<'_>>) -> Result<Holds, Error> {
    let mut options = within(prefix_range(&[HOLD]));
    if let Some(snapshot) = snapshot {
        options.set_snapshot(snapshot);
    }
    let mut rows = database.db().raw_iterator_cf_opt(database.internal(), options);
    rows.seek_to_first();
    let mut holds = Holds::new();
    while let Some((key, value)) = rows.item() {
        let others = value.strip_prefix(&[VERSION]).map(<[u8]>::as_chunks::<32>);
        let (Some(first), Some((others, []))) = (key.last_chunk::<32>(), others) else {
            return Err(Error::damaged(format!("row {key:02x?}"), "invalid hold record"));
        };
        for hash in others.iter().chain([first]) {
            *holds.entry(BlobHash(*hash)).or_default() += 1;
        }
        rows.next();
    }
    rows.status()?;
    Ok(holds)
}
