//! Point-in-time views of the store, based on RocksDB snapshots.

use std::fmt;
use std::ops::Range;
use std::sync::Arc;

use rocksdb::{ReadOptions, Snapshot};
use self_cell::self_cell;

use crate::blob::BlobHash;
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::read::{Cursor, Direction, Pinned, Read, Scan};
use crate::stored::Blob;
use crate::verify::{self, Progress, Report};

/// A snapshot and the options that read through it.
struct Seen<'a> {
    options: ReadOptions,
    snapshot: Snapshot<'a>,
}

self_cell!(
    struct ViewCell {
        owner: Arc<Database>,
        #[covariant]
        dependent: Seen,
    }
);

/// A point-in-time view of the store. It is cheap to clone. Drop it soon, because it keeps
/// compaction from removing old rows.
#[derive(Clone)]
pub struct View(Arc<ViewCell>);

impl Read for View {
    fn read(&self, family: Family, key: &[u8]) -> Result<Option<Pinned>, Error> {
        Pinned::find(self.0.borrow_owner(), family, key, Some(&self.0.borrow_dependent().options))
    }

    fn read_many(&self, family: Family, keys: &[Vec<u8>]) -> Result<Vec<Option<Pinned>>, Error> {
        Pinned::find_many(self.0.borrow_owner(), family, keys, &self.0.borrow_dependent().options)
    }

    fn scan(&self, family: Family, range: Range<Vec<u8>>, direction: Direction) -> Result<Scan<'_>, Error> {
        let snapshot = &self.0.borrow_dependent().snapshot;
        Ok(Scan::disk(Cursor::new(self.0.borrow_owner(), family, range, direction, Some(snapshot))))
    }
}

impl View {
    pub(crate) fn of(database: &Arc<Database>) -> View {
        let cell = ViewCell::new(Arc::clone(database), |database| {
            let snapshot = database.db().snapshot();
            let mut options = ReadOptions::default();
            options.set_snapshot(&snapshot);
            Seen { options, snapshot }
        });
        View(Arc::new(cell))
    }

    /// Like [`crate::Store::blob_with_len`].
    #[must_use]
    pub fn blob_with_len(&self, hash: BlobHash, len: u64) -> Blob {
        Blob::with_hash(self.0.borrow_owner(), hash, len)
    }

    /// Verifies all blobs against their hashes, and all reference counts against `references`.
    ///
    /// `references` yields the shard and hash of every reference in this view's rows, in any order.
    /// Each takes 36 bytes of memory. Problems with individual blobs are listed in the report.
    ///
    /// # Errors
    /// An error from `references`, or from reading the locations of spooled blobs.
    pub fn verify(
        &self,
        references: impl IntoIterator<Item = Result<(u32, BlobHash), Error>>,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<Report, Error> {
        verify::verify(self.0.borrow_owner(), &self.0.borrow_dependent().snapshot, references, progress)
    }
}

impl fmt::Debug for View {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "View({})", self.0.borrow_dependent().snapshot.sequence_number())
    }
}
