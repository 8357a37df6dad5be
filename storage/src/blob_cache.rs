//! A bounded cache of blobs that are kept elsewhere, such as in the cold tier.
//!
//! Blobs are appended to files without a name on the store's disk, and the oldest file is dropped as a
//! whole. Nothing is synced, and nothing outlasts the process.
//!
//! Invariants:
//! - A cached blob is not stored: [`Store::blob`], replication and repair never see it.
//! - A handle keeps its file, so a blob that is being read stays readable.
//! - Every chunk has a checksum in memory. One that fails it makes the blob missing again.

use std::collections::{HashMap, VecDeque};
use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use parking_lot::{Mutex, RwLock};

use crate::blob::{BlobHash, CHUNK_BYTES, chunk_len, offset};
use crate::error::Error;
use crate::store::Store;
use crate::stored::Blob;

/// The number of files among which the capacity is divided.
const FILES: u64 = 32;
/// The least that a blob counts for, which bounds the memory of the index.
const WEIGHT_MIN_BYTES: u64 = 4096;
/// The capacity while the disk is nearly full. Users must still read the mail that they are to delete.
const SCARCE_CAPACITY_BYTES: u64 = 64 << 20;
/// A file takes new blobs for this long, so that old ones expire even if few arrive.
const FILLING_TIME: Duration = Duration::from_secs(60);

/// The place of one blob in the cache.
pub(crate) struct Cached {
    file: Arc<File>,
    start: u64,
    pub(crate) len: u64,
    checksums: Box<[u32]>,
}

impl Cached {
    /// Returns `None` if the chunk cannot be read as it was written.
    pub(crate) fn chunk(&self, number: u64) -> Option<Bytes> {
        let checksum = *self.checksums.get(offset(number))?;
        let mut bytes = vec![0; chunk_len(self.len, number)];
        self.file.read_exact_at(&mut bytes, self.start + number * CHUNK_BYTES as u64).ok()?;
        (crc32fast::hash(&bytes) == checksum).then(|| bytes.into())
    }
}

struct CacheFile {
    file: Arc<File>,
    created: Instant,
    len: u64,
    weight: u64,
    blobs: Vec<BlobHash>,
}

#[derive(Default)]
pub(crate) struct BlobCache {
    /// Spares the readers of a node without cached blobs the lock.
    is_used: AtomicBool,
    index: RwLock<HashMap<BlobHash, Arc<Cached>>>,
    /// Oldest first. Writers hold this lock during their I/O, and readers never take it.
    files: Mutex<VecDeque<CacheFile>>,
}

impl BlobCache {
    pub(crate) fn get(&self, hash: &BlobHash) -> Option<Arc<Cached>> {
        self.is_used.load(Ordering::Acquire).then(|| self.index.read().get(hash).cloned())?
    }

    pub(crate) fn forget(&self, hash: &BlobHash) {
        self.index.write().remove(hash);
    }

    fn drop_oldest(&self, files: &mut VecDeque<CacheFile>) {
        let Some(oldest) = files.pop_front() else { return };
        let mut index = self.index.write();
        oldest.blobs.iter().for_each(|hash| drop(index.remove(hash)));
        self.is_used.store(!index.is_empty(), Ordering::Release);
    }
}

impl Store {
    /// Makes a blob readable for a while without storing it. The caller has verified its hash. The
    /// oldest cached blobs make way beyond `capacity` bytes. This call blocks.
    ///
    /// # Errors
    /// [`Error::Full`] or [`Error::Io`] if the disk does not take the blob.
    pub fn cache_blob(&self, hash: BlobHash, bytes: &[u8], capacity: u64) -> Result<(), Error> {
        let cache = self.database().blob_cache();
        let len = bytes.len() as u64;
        let checksums = bytes.chunks(CHUNK_BYTES).map(crc32fast::hash).collect();
        let failed = |error| Error::io(self.dir(), error);
        let mut files = cache.files.lock();
        if cache.get(&hash).is_some() {
            return Ok(());
        }
        let used = |files: &VecDeque<CacheFile>| files.iter().map(|file| file.weight).sum::<u64>();
        let room = used(&files).saturating_add(self.space().spare_bytes());
        let capacity = capacity.min((room / 2).max(SCARCE_CAPACITY_BYTES));
        while !files.is_empty() && used(&files) + len > capacity {
            cache.drop_oldest(&mut files);
        }
        if len > self.space().free_bytes() / 2 {
            return Err(self.space().full());
        }
        if files
            .back()
            .is_none_or(|last| last.weight >= capacity / FILES || last.created.elapsed() > FILLING_TIME)
        {
            let file = Arc::new(tempfile::tempfile_in(self.dir()).map_err(failed)?);
            files.push_back(CacheFile {
                file,
                created: Instant::now(),
                len: 0,
                weight: 0,
                blobs: Vec::new(),
            });
        }
        let Some(last) = files.back_mut() else { return Ok(()) };
        last.file.write_all_at(bytes, last.len).map_err(failed)?;
        let cached = Cached { file: Arc::clone(&last.file), start: last.len, len, checksums };
        last.len += len;
        last.weight += len.max(WEIGHT_MIN_BYTES);
        last.blobs.push(hash);
        cache.index.write().insert(hash, Arc::new(cached));
        cache.is_used.store(true, Ordering::Release);
        Ok(())
    }

    /// Drops the blobs that were cached about `age` ago or earlier. This call blocks.
    pub fn expire_cached_blobs(&self, age: Duration) {
        let cache = self.database().blob_cache();
        let mut files = cache.files.lock();
        while files.front().is_some_and(|oldest| oldest.created.elapsed() >= age) {
            cache.drop_oldest(&mut files);
        }
    }

    /// Looks up a blob for a reader. Unlike [`Store::blob`], it also finds a cached one.
    ///
    /// # Errors
    /// As for [`Store::blob`].
    pub fn open_blob(&self, hash: &BlobHash) -> Result<Option<Blob>, Error> {
        Blob::from_cache(self.database(), *hash).map_or_else(|| self.blob(hash), |blob| Ok(Some(blob)))
    }

    /// Returns whether a blob is cached, or is stored and not known to be corrupt.
    #[must_use]
    pub fn can_read(&self, hash: &BlobHash) -> bool {
        self.database().blob_cache().get(hash).is_some() || !self.is_unreadable(hash)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CAPACITY: u64 = 2 << 20;

    #[test]
    fn a_cached_blob_is_readable_but_not_stored_and_makes_way() {
        let dir = tempfile::tempdir().unwrap();
        let store =
            Store::open(dir.path(), crate::Settings { min_free_bytes: 0, ..Default::default() }).unwrap();
        let add = |seed: u32| {
            let bytes: Bytes = (0..150_000_u32).flat_map(|at| (at ^ seed).to_le_bytes()).collect();
            let hash = BlobHash::of(std::slice::from_ref(&bytes));
            store.cache_blob(hash, &bytes, CAPACITY).unwrap();
            (hash, bytes)
        };
        let (hash, bytes) = add(0);
        assert!(store.blob(&hash).unwrap().is_none() && store.is_unreadable(&hash) && store.can_read(&hash));
        let handle = store.blob_with_len(hash, bytes.len() as u64);
        assert_eq!(handle.read(262_000..263_000).unwrap().concat(), bytes[262_000..263_000]);
        let later = [1, 2, 3].map(|seed| add(seed).0);
        assert!(!store.can_read(&hash));
        assert_eq!(handle.all().unwrap().concat(), bytes);

        let cached = store.database().blob_cache().get(&later[0]).unwrap();
        cached.file.write_all_at(b"flip", cached.start).unwrap();
        assert!(matches!(store.open_blob(&later[0]).unwrap().unwrap().all(), Err(Error::Missing { .. })));
        assert_eq!(later.map(|hash| store.can_read(&hash)), [false, true, true]);
        store.expire_cached_blobs(Duration::ZERO);
        assert!(!store.can_read(&later[2]));
    }
}
