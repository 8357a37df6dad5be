//! The blob operations of [`Store`]: lookup, spooling, repair, garbage collection, verification and
//! reference counts.

use std::sync::Arc;

use crate::batch::Batch;
use crate::blob::{BlobHash, BlobState};
use crate::error::Error;
use crate::gc::Collected;
use crate::missing;
use crate::new_blob::NewBlob;
use crate::references::{self, FormerCounts, Rebuilt};
use crate::scrub::Scrub;
use crate::spool::SpoolWriter;
use crate::store::{Store, now_ms};
use crate::stored::Blob;
use crate::verify::{Progress, Report};

impl Store {
    /// Looks up a blob without reading its content. Returns `None` if it is not stored.
    ///
    /// # Errors
    /// [`Error::Damaged`] if the blob's metadata cannot be read.
    pub fn blob(&self, hash: &BlobHash) -> Result<Option<Blob>, Error> {
        Blob::find(self.database(), hash)
    }

    /// Returns a handle to a blob whose length the caller knows, which saves a lookup. If the blob
    /// is neither stored nor cached, reading it fails with [`Error::Missing`].
    #[must_use]
    pub fn blob_with_len(&self, hash: BlobHash, len: u64) -> Blob {
        Blob::with_hash(self.database(), hash, len)
    }

    /// Keeps the original bytes of a blob that is being committed in a bounded cache, so that the
    /// indexer and the first client need not unpack it. Large and spooled blobs are not kept.
    pub fn keep_unpacked(&self, blob: &NewBlob) {
        blob.keep_unpacked(self.database());
    }

    /// Lists up to `limit` blobs that are referenced but must still be fetched
    /// ([`crate::NewBlob::absent`]), with their lengths if known. The list is ordered by hash and
    /// starts after `after`.
    ///
    /// # Errors
    /// [`Error::Damaged`] if the list cannot be read.
    pub fn missing(
        &self,
        after: Option<BlobHash>,
        limit: usize,
    ) -> Result<Vec<(BlobHash, Option<u64>)>, Error> {
        missing::list(self.database(), after, limit)
    }

    /// Lists up to `limit` blobs that reads or [`Store::scrub`] have found corrupt since the store
    /// was opened, with the reasons. The list is ordered by hash. Fix them with [`Store::repair`].
    #[must_use]
    pub fn damaged(&self, limit: usize) -> Vec<(BlobHash, Arc<str>)> {
        let verification = self.database().verification();
        let mut listed = Vec::new();
        for (hash, reason) in verification.list() {
            if listed.len() == limit {
                break;
            }
            match BlobState::find(self.database(), &hash) {
                Ok(BlobState::Stored(_)) => listed.push((hash, reason)),
                // The blob was garbage-collected, or its metadata is corrupt too and cannot be
                // repaired here.
                _ => drop(verification.clear_damage(&hash)),
            }
        }
        listed
    }

    /// Replaces a corrupt or missing blob with an intact copy, and blocks until that is durable.
    /// References and holds are kept. A blob that has been garbage-collected is not written.
    ///
    /// # Errors
    /// [`Error::Invalid`] if `blob` has no content or does not match its hash, or an error of
    /// [`Store::commit`].
    pub fn repair(&self, blob: NewBlob) -> Result<(), Error> {
        let mut batch = Batch::new();
        batch.add_blob(blob.overwrite()?);
        self.commit_and_wait(batch)
    }

    /// Returns whether a blob is not stored, or is known to be corrupt. Its content is not read.
    #[must_use]
    pub fn is_unreadable(&self, hash: &BlobHash) -> bool {
        self.database().verification().is_damaged(hash) || matches!(self.blob(hash), Ok(None))
    }

    /// Returns whether a blob is recorded as missing, or is corrupt. This call reads all of it.
    #[must_use]
    pub fn needs_repair(&self, hash: &BlobHash) -> bool {
        match BlobState::find(self.database(), hash) {
            Ok(BlobState::Stored(stored)) => {
                let blob = Blob::at(self.database(), *hash, stored.len, stored.location).uncached();
                blob.require_undamaged().and_then(|()| blob.verify()).is_err_and(|error| error.is_damage())
            }
            state => matches!(state, Ok(BlobState::Missing)),
        }
    }

    /// Starts a scrub, which verifies every blob against its hash. It resumes after the hash
    /// `after`, if given.
    #[must_use]
    pub fn scrub(&self, after: Option<BlobHash>) -> Scrub {
        Scrub::new(self.clone(), after)
    }

    /// Starts streaming a large blob to disk.
    ///
    /// # Errors
    /// [`Error::Random`] if no random location can be generated.
    pub fn spool(&self) -> Result<SpoolWriter, Error> {
        SpoolWriter::new(Arc::clone(self.shared()))
    }

    /// Like [`Store::spool`], at a fixed location.
    #[cfg(test)]
    pub(crate) fn spool_at(&self, location: [u8; 32]) -> SpoolWriter {
        SpoolWriter::at(location, Arc::clone(self.shared()))
    }

    /// Runs one round of garbage collection on up to `limit` candidates whose grace period has
    /// passed. This call blocks.
    ///
    /// # Errors
    /// [`Error::Full`] or [`Error::Failed`] if the deletions cannot be written, or
    /// [`Error::Damaged`] if the metadata cannot be read.
    pub fn collect_garbage(&self, limit: usize) -> Result<Collected, Error> {
        let grace_ms = u64::try_from(self.gc_grace().as_millis()).unwrap_or(u64::MAX);
        self.collect_until(now_ms().saturating_sub(grace_ms), limit)
    }

    /// Runs [`crate::View::verify`] on the current state of the store.
    ///
    /// # Errors
    /// As for [`crate::View::verify`].
    pub fn verify(
        &self,
        references: impl IntoIterator<Item = Result<(u32, BlobHash), Error>>,
        progress: &mut dyn FnMut(Progress),
    ) -> Result<Report, Error> {
        self.view().verify(references, progress)
    }

    /// Rebuilds the reference counts of a scope (a shard), and blocks until they are durable.
    ///
    /// `references` yields the hash and length for every reference in the scope's rows, in any
    /// order. If it cannot yield them all, it must end with an error, or live blobs will be
    /// garbage-collected. A blob that loses its last reference is collected later, and a referenced
    /// blob that is not stored is recorded as missing ([`Store::missing`]).
    ///
    /// The caller must exclude other changes to the scope's references. The call is idempotent, so
    /// it can be repeated after an error or a crash. It scans `blob_ref` once unless `former` is
    /// [`FormerCounts::None`], syncs once per 1,024 corrected counts, and uses little memory.
    ///
    /// # Errors
    /// An error from `references`, or [`Error::Full`], [`Error::Failed`], [`Error::Damaged`] or
    /// [`Error::Closed`].
    pub fn replace_references(
        &self,
        scope: u32,
        former: FormerCounts,
        references: impl IntoIterator<Item = Result<(BlobHash, u64), Error>>,
    ) -> Result<Rebuilt, Error> {
        references::replace(self.shared(), scope, former, references, |batch| self.commit_and_wait(batch))
    }

    /// Removes all references of a scope, when this node no longer has a replica of the shard.
    ///
    /// # Errors
    /// As for [`Store::replace_references`].
    pub fn drop_scope(&self, scope: u32) -> Result<Rebuilt, Error> {
        self.replace_references(scope, FormerCounts::Any, [])
    }
}
