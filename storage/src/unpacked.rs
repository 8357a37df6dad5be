//! A bounded cache of unpacked bytes, for new mail and for mail that is read repeatedly.
//!
//! It keeps one span of each chunk. A span comes from a new blob or has passed the checks of a read,
//! so a hit needs no further check. A blob that is deleted or found damaged leaves the cache.

use quick_cache::sync::Cache;
use quick_cache::{OptionsBuilder, Weighter};

use crate::blob::{self, BlobHash};
use crate::error::Error;
use crate::packed::Span;

/// A longer blob is cached only while a chunk is being read in ranges, because a few such blobs would
/// evict everything else.
pub(crate) const KEPT_MAX_BYTES: u64 = 1 << 20;
/// The size of a typical span, from which the cache's table is sized.
const USUAL_BYTES: u64 = 16 * 1024;
/// The share of the cache for spans that have had hits. New mail waits for the indexer in the rest.
const HOT_SHARE: f64 = 0.5;
/// Few shards, so that each has room for many chunks.
const SHARDS: usize = 4;

/// The hash and the length of a blob, and the number of one of its chunks.
type ChunkName = (BlobHash, u64, u64);

pub(crate) type Unpacked = Cache<ChunkName, Span, ByLength>;

#[derive(Clone)]
pub(crate) struct ByLength;

impl Weighter<ChunkName, Span> for ByLength {
    fn weight(&self, _: &ChunkName, span: &Span) -> u64 {
        (span.bytes.len() + size_of::<(ChunkName, Span)>()) as u64
    }
}

pub(crate) fn new(bytes: u64) -> Result<Unpacked, Error> {
    let options = OptionsBuilder::new()
        .weight_capacity(bytes)
        .estimated_items_capacity(blob::offset(bytes / USUAL_BYTES))
        .hot_allocation(HOT_SHARE)
        .shards(SHARDS)
        .build()
        .map_err(|_| Error::Invalid { reason: "invalid options for the cache of unpacked chunks" })?;
    Ok(Cache::with_options(options, ByLength, Default::default(), Default::default()))
}

/// Removes all chunks of a blob of `len` bytes.
pub(crate) fn forget(cache: &Unpacked, hash: BlobHash, len: u64) {
    (0..blob::chunks(len)).for_each(|number| drop(cache.remove(&(hash, len, number.into()))));
}
