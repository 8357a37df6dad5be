//! A scan of all blob chunks for the consistency check. It can resume after a read error.

use rocksdb::{DBRawIterator, ReadOptions, Snapshot};

use crate::blob::{BlobHash, Location};
use crate::database::Database;
use crate::family::Family;

/// An iterator over the `blob` column family that can resume after a read error.
pub(crate) struct Chunks<'a> {
    rows: DBRawIterator<'a>,
    /// Whether the iterator's current error has been reported.
    reported: bool,
}

impl<'a> Chunks<'a> {
    pub(crate) fn new(database: &'a Database, snapshot: &Snapshot<'_>) -> Chunks<'a> {
        let mut options = ReadOptions::default();
        options.set_snapshot(snapshot);
        options.fill_cache(false);
        options.set_auto_readahead_size(true);
        let mut rows = database.db().raw_iterator_cf_opt(database.handle(Family::Blob), options);
        rows.seek_to_first();
        Chunks { rows, reported: false }
    }

    pub(crate) fn key(&self) -> Option<&[u8]> {
        self.rows.key()
    }

    pub(crate) fn item(&self) -> Option<(&[u8], &[u8])> {
        self.rows.item()
    }

    pub(crate) fn advance(&mut self) {
        self.rows.next();
    }

    /// Skips the chunks at `location`.
    pub(crate) fn skip(&mut self, location: &Location) {
        while self.rows.key().is_some_and(|key| key.starts_with(&location.0)) {
            self.rows.next();
        }
    }

    /// After a read error, seeks to the first chunk of a blob. Returns the error if it is
    /// unreported and did not concern that blob.
    pub(crate) fn resume_at(&mut self, hash: &BlobHash) -> Option<String> {
        self.rows.status().err()?;
        let before = self.fault();
        self.rows.seek(hash.0);
        self.reported = false;
        before.filter(|_| self.rows.status().is_ok())
    }

    /// Returns the iterator's current error, once.
    pub(crate) fn fault(&mut self) -> Option<String> {
        let error = self.rows.status().err().filter(|_| !self.reported)?;
        self.reported = true;
        Some(error.into_string())
    }
}
