//! The Zstandard dictionaries of packed chunks, and a cache of unpacked chunks.
//!
//! The internal column family holds each dictionary as `0x07 ‖ ID (u32 BE)` → version, time (u64 BE,
//! ms) and content. A dictionary is never changed or deleted, and is written before any chunk that
//! uses it.

use std::collections::HashMap;
use std::sync::Arc;

use bytes::Bytes;
use parking_lot::RwLock;
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use rocksdb::WriteBatch;
use zstd::dict::DecoderDictionary;

use crate::blob::{self, BlobHash};
use crate::database::Database;
use crate::error::Error;
use crate::gc::within;
use crate::key::{Key, prefix_range};
use crate::packed::Packed;

const DICTIONARY: u8 = 0x07;
/// The size of the version and the time.
const HEAD_BYTES: usize = 9;
/// The size of a typical chunk, from which the cache's table is sized.
const USUAL_BYTES: u64 = 16 * 1024;

/// A stored dictionary.
pub(crate) struct Dictionary {
    /// Counts from 1.
    pub(crate) id: u32,
    pub(crate) trained_ms: u64,
    pub(crate) content: Vec<u8>,
}

impl Dictionary {
    fn decode(key: &[u8], value: &[u8]) -> Option<Dictionary> {
        let (head, content) = value.split_at_checked(HEAD_BYTES)?;
        let id = u32::from_be_bytes(key.get(1..)?.try_into().ok()?);
        Some(Dictionary { id, trained_ms: blob::decode_u64(head)?, content: content.to_vec() })
    }

    pub(crate) fn newest(database: &Database) -> Result<Option<Dictionary>, Error> {
        let mut rows =
            database.db().raw_iterator_cf_opt(database.internal(), within(prefix_range(&[DICTIONARY])));
        rows.seek_to_last();
        rows.status()?;
        let unreadable = || Error::damaged("compression dictionary", "unreadable row");
        rows.item().map(|(key, value)| Dictionary::decode(key, value).ok_or_else(unreadable)).transpose()
    }

    pub(crate) fn write(&self, database: &Database, out: &mut WriteBatch) {
        let value = [&blob::encode_u64(self.trained_ms)[..], &self.content].concat();
        out.put_cf(database.internal(), key(self.id), value);
    }
}

fn key(id: u32) -> Key {
    Key::new().u8(DICTIONARY).u32(id)
}

/// A blob and the number of one of its chunks.
type ChunkName = (BlobHash, u64);

#[derive(Clone)]
pub(crate) struct ByLength;

impl Weighter<ChunkName, Bytes> for ByLength {
    fn weight(&self, _: &ChunkName, chunk: &Bytes) -> u64 {
        (chunk.len() + size_of::<(ChunkName, Bytes)>()) as u64
    }
}

/// What the readers of packed chunks share.
pub(crate) struct Unpacker {
    loaded: RwLock<HashMap<u32, Arc<DecoderDictionary<'static>>>>,
    /// Clients read a message repeatedly, and a large chunk in several ranges.
    pub(crate) chunks: Cache<ChunkName, Bytes, ByLength>,
}

impl Unpacker {
    pub(crate) fn new(cache_bytes: u64) -> Unpacker {
        let chunks = Cache::with_weighter(blob::offset(cache_bytes / USUAL_BYTES), cache_bytes, ByLength);
        Unpacker { loaded: RwLock::default(), chunks }
    }
}

/// Restores a chunk of `len` bytes. Returns `None` unless `value` is an intact packed chunk.
pub(crate) fn unpack(database: &Database, value: &[u8], len: usize) -> Result<Option<Vec<u8>>, Error> {
    let Some(packed) = Packed::parse(value) else { return Ok(None) };
    if packed.dictionary == 0 {
        return Ok(packed.unpack(len, None));
    }
    Ok(load(database, packed.dictionary)?.and_then(|dictionary| packed.unpack(len, Some(&dictionary))))
}

fn load(database: &Database, id: u32) -> Result<Option<Arc<DecoderDictionary<'static>>>, Error> {
    let loaded = &database.unpacker().loaded;
    if let Some(dictionary) = loaded.read().get(&id) {
        return Ok(Some(Arc::clone(dictionary)));
    }
    let row = database.db().get_pinned_cf(database.internal(), key(id))?;
    let Some(content) = row.as_ref().and_then(|row| row.get(HEAD_BYTES..)) else { return Ok(None) };
    let dictionary = Arc::new(DecoderDictionary::copy(content));
    loaded.write().insert(id, Arc::clone(&dictionary));
    Ok(Some(dictionary))
}
