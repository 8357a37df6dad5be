//! The MIME structure cache. A structure comes from the first of these sources that has it:
//!
//! 1. the memory;
//! 2. a row next to the blob, which the store deletes together with the blob;
//! 3. the outline that the caller has from the search index, and the header in the blob;
//! 4. the whole blob. The row is then written in the background, so that no read waits for a stalled disk.

use crate::error::{Error, HexKey};
use estafette_mime::{DecodeError, HEADER_KEPT_MAX_BYTES, PRINTED_MAX_BYTES, Scanner, Structure};
use estafette_storage::{Blob, BlobHash, Family, Read, Store};
use quick_cache::Weighter;
use quick_cache::sync::Cache;
use std::sync::Arc;

/// The default size of the in-memory cache in bytes.
pub const STRUCTURES_BYTES: u64 = 64 << 20;
/// The size of the chunks in which a blob is parsed.
const SCAN_BYTES: u64 = 1 << 20;
/// The size of a typical structure in bytes, used to size the hash table.
const USUAL_BYTES: u64 = 4096;
/// The header of a larger message is copied to its row, because reading it from the blob costs more.
const HEADER_IN_BLOB_MAX_BYTES: u64 = 32 * 1024;

#[derive(Clone, Debug)]
struct Known {
    structure: Arc<Structure>,
    bytes: u64,
    /// Whether the header block was left out.
    is_outline: bool,
}

#[derive(Clone, Debug)]
struct Bytes;

impl Weighter<BlobHash, Known> for Bytes {
    fn weight(&self, _: &BlobHash, known: &Known) -> u64 {
        known.bytes
    }
}

/// A bounded cache of structures over the rows of a store.
#[derive(Debug)]
pub struct Structures {
    cache: Cache<BlobHash, Known, Bytes>,
}

impl Default for Structures {
    fn default() -> Structures {
        Structures::new(STRUCTURES_BYTES)
    }
}

impl Structures {
    /// Creates an empty cache with a capacity of `bytes`.
    pub fn new(bytes: u64) -> Structures {
        let items = usize::try_from(bytes / USUAL_BYTES).unwrap_or(usize::MAX);
        Structures { cache: Cache::with_weighter(items, bytes, Bytes) }
    }

    /// The approximate memory use in bytes.
    pub fn bytes(&self) -> u64 {
        self.cache.weight()
    }

    /// Returns the structure of a blob; `None` if the blob does not exist. The blob is read only if
    /// it was never parsed. Concurrent callers for the same blob wait for one result.
    ///
    /// # Errors
    /// [`Error::Storage`] if the store cannot be read. A failure to write the row is ignored.
    pub fn read(&self, store: &Store, hash: &BlobHash) -> Result<Option<Arc<Structure>>, Error> {
        self.read_with(store, hash, None)
    }

    /// Like [`Structures::read`]. With the result of [`Structure::encode_outline`], it reads no more of
    /// the blob than the header.
    ///
    /// # Errors
    /// As [`Structures::read`].
    pub fn read_with(
        &self,
        store: &Store,
        hash: &BlobHash,
        outline: Option<&[u8]>,
    ) -> Result<Option<Arc<Structure>>, Error> {
        let load = || load(store, hash, outline)?.ok_or(Miss::None);
        let found = self.cache.get_or_insert_with(hash, load).and_then(|known| match known.is_outline {
            true => load().inspect(|whole| self.cache.insert(*hash, whole.clone())),
            false => Ok(known),
        });
        match found {
            Ok(known) => Ok(Some(known.structure)),
            Err(Miss::None) => Ok(None),
            Err(Miss::Error(error)) => Err(error),
        }
    }

    /// Returns the structure of a blob if it is in memory.
    pub fn cached(&self, hash: &BlobHash) -> Option<Arc<Structure>> {
        self.cache.get(hash).filter(|known| !known.is_outline).map(|known| known.structure)
    }

    /// Like [`Structures::cached`], for a caller that does not need the header block.
    pub fn cached_outline(&self, hash: &BlobHash) -> Option<Arc<Structure>> {
        self.cache.get(hash).map(|known| known.structure)
    }

    /// Decodes the outline of a blob; `None` if it is damaged. With `keeps`, it stays in memory.
    pub fn decode_outline(&self, hash: &BlobHash, outline: &[u8], keeps: bool) -> Option<Arc<Structure>> {
        let known = Known { is_outline: true, ..known(outline).ok()? };
        if keeps {
            self.cache.insert(*hash, known.clone());
        }
        Some(known.structure)
    }

    /// Encodes the structure of a message that was parsed on arrival. Attaching it with
    /// `NewBlob::with_structure` avoids parsing the blob again.
    pub fn row(structure: &Structure) -> bytes::Bytes {
        structure.encode()
    }
}

enum Miss {
    None,
    Error(Error),
}

impl From<estafette_storage::Error> for Miss {
    fn from(error: estafette_storage::Error) -> Miss {
        Miss::Error(Error::Storage(error))
    }
}

fn load(store: &Store, hash: &BlobHash, outline: Option<&[u8]>) -> Result<Option<Known>, Miss> {
    // A corrupt row is recomputed from the blob.
    if let Some(row) = store.read(Family::Structure, hash.as_ref())?
        && let Ok(known) = known(&row)
    {
        return Ok(Some(known));
    }
    if let Some(outline) = outline.and_then(|outline| known(outline).ok()) {
        return Ok(Some(add_header(store, hash, outline)?));
    }
    let Some(blob) = store.open_blob(hash)? else { return Ok(None) };
    let row = scan(&blob)?.encode();
    store.keep_structure(*hash, row.clone());
    let damaged = |_| Error::Damaged { what: "structure", key: HexKey(hash.as_ref().to_vec()) };
    known(&row).map(Some).map_err(|error| Miss::Error(damaged(error)))
}

fn add_header(store: &Store, hash: &BlobHash, outline: Known) -> Result<Known, estafette_storage::Error> {
    let (size, end) = outline.structure.root().map_or((0, 0), |root| (root.body_end, root.body_start));
    if end > HEADER_KEPT_MAX_BYTES as u64 {
        return Ok(outline);
    }
    let blob = store.blob_with_len(*hash, size);
    let header = blob.read(0..end)?.concat();
    let structure = Arc::new(Arc::unwrap_or_clone(outline.structure).with_header(header.into()));
    if size > HEADER_IN_BLOB_MAX_BYTES {
        store.keep_structure(*hash, structure.encode());
    }
    Ok(Known { structure, bytes: outline.bytes.saturating_add(end), is_outline: false })
}

/// Decodes a copy of the row, so that the cache neither pins database memory nor holds the parser's
/// spare capacity.
fn known(row: &[u8]) -> Result<Known, DecodeError> {
    let structure = Structure::decode(bytes::Bytes::copy_from_slice(row))?;
    // Reserve the maximum size of the encoded envelope, which is cached later.
    let bytes = row.len().saturating_add(structure.list_bytes()).saturating_add(PRINTED_MAX_BYTES);
    Ok(Known { structure: Arc::new(structure), bytes: bytes as u64, is_outline: false })
}

fn scan(blob: &Blob) -> Result<Structure, estafette_storage::Error> {
    let mut scanner = Scanner::new();
    let mut at = 0;
    while at < blob.len() {
        let end = at.saturating_add(SCAN_BYTES).min(blob.len());
        blob.read(at..end)?.iter().for_each(|piece| scanner.feed(piece));
        at = end;
    }
    Ok(scanner.finish())
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_storage::{Batch, Settings};
    use std::sync::mpsc;

    #[test]
    fn a_blob_is_parsed_once() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings::default()).unwrap();
        let text = bytes::Bytes::from_static(b"Subject: one\r\n\r\nbody\r\n");
        let hash = BlobHash::of(std::slice::from_ref(&text));
        let structures = Structures::default();
        assert!(structures.read(&store, &hash).unwrap().is_none());

        let mut batch = Batch::new();
        batch.put_blob(hash, &[text]);
        let (done, wait) = mpsc::channel();
        store.commit(batch, Vec::new(), move |result| done.send(result).unwrap());
        wait.recv().unwrap().unwrap();
        let first = structures.read(&store, &hash).unwrap().unwrap();
        assert_eq!(first.octets(), 22);
        assert!(Arc::ptr_eq(&first, &structures.read(&store, &hash).unwrap().unwrap()));
        // The weight includes the lists.
        let least = first.encode().len() + first.list_bytes() + PRINTED_MAX_BYTES;
        assert_eq!(structures.bytes(), least as u64);
        assert_eq!(first.list_bytes(), size_of_val(first.parts()) + size_of::<estafette_mime::Envelope>());

        // A new cache reads the row, even without the blob.
        store.commit_and_wait(Batch::new()).unwrap();
        let mut batch = Batch::new();
        batch.delete_range(Family::Blob, Vec::new()..Vec::new());
        store.apply_batch(batch).unwrap();
        assert_eq!(Structures::default().read(&store, &hash).unwrap().unwrap(), first);

        // A corrupt row is recomputed, which fails here because the blob is gone.
        let mut batch = Batch::new();
        batch.put(Family::Structure, hash, [0xFF]);
        store.apply_batch(batch).unwrap();
        assert!(Structures::default().read(&store, &hash).is_err());
    }
}
