//! A blob that is about to be committed: its hash and the source of its content.
//!
//! Content in memory is packed at most once, however many clones of the blob are committed or sent.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use rocksdb::WriteBatch;

use crate::blob::{self, BlobHash, BlobState, CHUNK_BYTES, Location, Stored, StoredChunk};
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::gc;
use crate::missing;
use crate::packed::{self, Span};
use crate::spool::Owner;
use crate::stored::Blob;
use crate::unpacked::KEPT_MAX_BYTES;

/// A blob to be stored under its hash. It is cheap to clone.
#[derive(Clone, Debug)]
pub struct NewBlob {
    hash: BlobHash,
    len: u64,
    content: Content,
    /// The [`Family::Structure`] row to store with the blob.
    structure: Option<Bytes>,
    /// Whether to replace an existing copy, for repair.
    overwrite: bool,
    /// Whether the commit puts the content into the cache of unpacked chunks.
    cached: bool,
}

#[derive(Clone, Debug)]
enum Content {
    Memory(Arc<Memory>),
    /// Already on disk; see [`crate::SpoolWriter`].
    Spooled(Arc<Owner>),
    /// Already stored and referenced.
    Stored(Blob),
    /// No content. The blob must be fetched unless it is stored. `expected` means that it was
    /// recently seen in the store.
    Absent {
        len: Option<u64>,
        expected: bool,
    },
}

#[derive(Debug)]
struct Memory {
    pieces: Vec<Bytes>,
    /// The stored form of each chunk.
    values: OnceLock<Vec<Bytes>>,
}

impl Memory {
    /// Returns the number and the pieces of each chunk.
    fn chunks(&self) -> impl Iterator<Item = (u64, Vec<Bytes>)> {
        let size = CHUNK_BYTES as u64;
        let all = (0..).map(move |number| (number, cut(&self.pieces, number * size..(number + 1) * size)));
        all.take_while(|(_, pieces)| !pieces.is_empty())
    }

    fn values(&self) -> &[Bytes] {
        let pack = |(number, pieces): (u64, Vec<Bytes>)| match pieces.as_slice() {
            [piece] => packed::pack(piece, number),
            pieces => packed::pack(&pieces.concat(), number),
        };
        self.values.get_or_init(|| self.chunks().map(pack).collect())
    }
}

impl NewBlob {
    /// Creates a blob from the concatenation of `pieces`, and computes its hash.
    #[must_use]
    pub fn of(pieces: Vec<Bytes>) -> NewBlob {
        NewBlob::with_hash(BlobHash::of(&pieces), pieces)
    }

    /// Creates a blob from the concatenation of `pieces`, whose hash the caller already knows.
    #[must_use]
    pub fn with_hash(hash: BlobHash, pieces: Vec<Bytes>) -> NewBlob {
        NewBlob::in_memory(hash, Memory { pieces, values: OnceLock::new() })
    }

    /// Creates a blob of one chunk that another node has packed. The hash is computed from the
    /// unpacked bytes, and the caller compares it with the one that it expects.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the chunk cannot be unpacked.
    pub fn from_stored(chunk: StoredChunk) -> Result<NewBlob, Error> {
        Ok(NewBlob::of_chunk(chunk.original()?, chunk.value))
    }

    pub(crate) fn of_chunk(original: Bytes, value: Bytes) -> NewBlob {
        let values = if original.is_empty() { Vec::new() } else { vec![value] };
        let pieces = vec![original];
        NewBlob::in_memory(BlobHash::of(&pieces), Memory { pieces, values: values.into() })
    }

    fn in_memory(hash: BlobHash, memory: Memory) -> NewBlob {
        let len = memory.pieces.iter().map(|piece| piece.len() as u64).sum();
        NewBlob {
            hash,
            len,
            content: Content::Memory(Arc::new(memory)),
            structure: None,
            overwrite: false,
            cached: true,
        }
    }

    /// Refers to a stored blob. The caller must keep it referenced until the commit completes.
    #[must_use]
    pub fn stored(blob: &Blob) -> NewBlob {
        NewBlob {
            hash: blob.hash(),
            len: blob.len(),
            content: Content::Stored(blob.clone()),
            structure: None,
            overwrite: false,
            cached: true,
        }
    }

    /// Like [`NewBlob::stored`], but reads a [transient](Blob::is_transient) blob into memory.
    ///
    /// # Errors
    /// As for [`Blob::read`].
    pub fn opened(blob: &Blob) -> Result<NewBlob, Error> {
        Ok(if blob.is_transient() {
            NewBlob::with_hash(blob.hash(), blob.all()?)
        } else {
            NewBlob::stored(blob)
        })
    }

    /// Refers by hash to a blob that may not be stored. If it is not, the commit records it as
    /// missing ([`crate::Store::missing`]) until a later commit supplies its content.
    #[must_use]
    pub fn absent(hash: BlobHash, len: Option<u64>) -> NewBlob {
        let content = Content::Absent { len, expected: false };
        NewBlob { hash, len: len.unwrap_or(0), content, structure: None, overwrite: false, cached: true }
    }

    /// Refers to an existing blob by hash. The blob may be garbage-collected before the commit, and
    /// is then treated like [`NewBlob::absent`].
    #[must_use]
    pub fn expected(blob: &Blob) -> NewBlob {
        let content = Content::Absent { len: Some(blob.len()), expected: true };
        NewBlob {
            hash: blob.hash(),
            len: blob.len(),
            content,
            structure: None,
            overwrite: false,
            cached: true,
        }
    }

    pub(crate) fn spooled(hash: BlobHash, len: u64, owner: Arc<Owner>) -> NewBlob {
        NewBlob {
            hash,
            len,
            content: Content::Spooled(owner),
            structure: None,
            overwrite: false,
            cached: true,
        }
    }

    /// Attaches a [`Family::Structure`] row, which is stored and deleted together with the blob.
    #[must_use]
    pub fn with_structure(self, row: Bytes) -> NewBlob {
        NewBlob { structure: Some(row), ..self }
    }

    /// Keeps a blob that nobody is about to read from displacing new mail in this node's cache.
    #[must_use]
    pub fn uncached(self) -> NewBlob {
        NewBlob { cached: false, ..self }
    }

    /// Returns the hash of the blob.
    #[must_use]
    pub fn hash(&self) -> BlobHash {
        self.hash
    }

    /// Returns the length in bytes, or 0 for an absent blob of unknown length.
    #[must_use]
    pub fn len(&self) -> u64 {
        self.len
    }

    /// Returns whether [`NewBlob::len`] is 0.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    /// Returns whether the blob has no content, as created by [`NewBlob::absent`] or
    /// [`NewBlob::expected`].
    #[must_use]
    pub fn is_absent(&self) -> bool {
        matches!(self.content, Content::Absent { .. })
    }

    /// Returns whether the blob was created by [`NewBlob::expected`].
    #[must_use]
    pub fn is_expected(&self) -> bool {
        matches!(self.content, Content::Absent { expected: true, .. })
    }

    /// Returns whether the content was spooled to disk and is not in memory.
    #[must_use]
    pub fn is_spooled(&self) -> bool {
        matches!(self.content, Content::Spooled(_))
    }

    /// Returns the original bytes that the blob keeps in memory. Its packed form, which it keeps too
    /// and adds to a write, is never larger.
    #[must_use]
    pub fn memory_bytes(&self) -> usize {
        let pieces = match &self.content {
            Content::Memory(_) => blob::offset(self.len),
            Content::Spooled(_) | Content::Stored(_) | Content::Absent { .. } => 0,
        };
        pieces + self.structure.as_ref().map_or(0, Bytes::len)
    }

    /// Returns the attached [`Family::Structure`] row, if any.
    #[must_use]
    pub fn structure(&self) -> Option<&Bytes> {
        self.structure.as_ref()
    }

    /// Reads a byte range, clamped to the length of the blob. Content in memory is shared without
    /// copying. Content on disk is read as by [`Blob::read`], which blocks.
    ///
    /// # Errors
    /// As for [`Blob::read`], or [`Error::Missing`] for an absent blob.
    pub fn read(&self, range: Range<u64>) -> Result<Vec<Bytes>, Error> {
        match &self.content {
            Content::Memory(memory) => Ok(cut(&memory.pieces, range)),
            // The chunks stay at their spool location while an owner exists.
            Content::Spooled(owner) => owner.blob(self.hash, self.len).read(range),
            Content::Stored(blob) => blob.read(range),
            Content::Absent { .. } => Err(Error::Missing { hash: self.hash }),
        }
    }

    /// Returns the number of bytes that [`NewBlob::pack`] still has to work on.
    #[must_use]
    pub fn bytes_to_pack(&self) -> u64 {
        match &self.content {
            Content::Memory(memory) if memory.values.get().is_none() => self.len,
            _ => 0,
        }
    }

    /// Packs content in memory on this thread, instead of the first one that stores or sends it.
    pub fn pack(&self) {
        if let Content::Memory(memory) = &self.content {
            memory.values();
        }
    }

    /// Returns chunk `number` in its stored form, or an empty one beyond the end. This call blocks if
    /// the content is on disk.
    ///
    /// # Errors
    /// As for [`NewBlob::read`].
    pub fn stored_chunk(&self, number: u64) -> Result<StoredChunk, Error> {
        let len = blob::chunk_len(self.len, number) as u64;
        let value = match &self.content {
            Content::Absent { .. } => return Err(Error::Missing { hash: self.hash }),
            _ if len == 0 => Bytes::new(),
            Content::Memory(memory) => memory.values().get(blob::offset(number)).cloned().unwrap_or_default(),
            Content::Spooled(owner) => owner.blob(self.hash, self.len).value(number)?,
            Content::Stored(blob) => blob.checked_value(number)?,
        };
        Ok(StoredChunk { len, value })
    }

    pub(crate) fn keep_unpacked(&self, database: &Database) {
        let Content::Memory(memory) = &self.content else { return };
        if !self.cached || self.len > KEPT_MAX_BYTES {
            return;
        }
        for (number, pieces) in memory.chunks() {
            // A copy, because a piece may keep a much larger buffer alive.
            let span = Span { start: 0, bytes: pieces.concat().into() };
            database.unpacked().insert((self.hash, self.len, number), span);
        }
    }

    /// Marks the blob as the replacement for a corrupt copy.
    ///
    /// # Errors
    /// [`Error::Invalid`] if it has no content of its own or does not match its hash.
    pub(crate) fn overwrite(self) -> Result<NewBlob, Error> {
        let is_good = match &self.content {
            Content::Memory(memory) => BlobHash::of(&memory.pieces) == self.hash,
            // The hash was computed during spooling.
            Content::Spooled(_) => true,
            Content::Stored(_) | Content::Absent { .. } => false,
        };
        if is_good {
            Ok(NewBlob { overwrite: true, ..self })
        } else {
            Err(Error::Invalid { reason: "the content does not match the blob's hash" })
        }
    }

    /// Returns this blob as the replacement for the stored copy, if that copy is corrupt.
    pub(crate) fn replacement(&self, database: &Arc<Database>, known: BlobState) -> Option<NewBlob> {
        let old = known.stored().filter(|old| self.is_elsewhere(old))?;
        let has_content = match &self.content {
            Content::Memory(_) => true,
            Content::Spooled(owner) => owner.is_uncommitted(),
            Content::Stored(_) | Content::Absent { .. } => false,
        };
        let probe = || Blob::at(database, self.hash, old.len, old.location).uncached().probe();
        let is_needed = has_content && probe().is_err_and(|error| error.is_damage());
        is_needed.then(|| self.clone().overwrite().ok()).flatten()
    }

    /// Returns false if this spooled blob is itself the stored copy.
    fn is_elsewhere(&self, stored: &Stored) -> bool {
        !matches!(&self.content, Content::Spooled(owner) if owner.location() == stored.location)
    }

    /// Appends the blob to a write batch unless it is already stored, and returns its new state.
    /// `known` is its state including earlier writes of the same batch.
    pub(crate) fn write(
        &self,
        database: &Database,
        out: &mut WriteBatch,
        known: BlobState,
    ) -> Result<BlobState, Error> {
        match known {
            BlobState::Stored(old) if self.overwrite && self.is_elsewhere(&old) => {
                gc::remove_chunks(database, out, &self.hash, &old);
                database.verification().forget(&old.location);
            }
            // The blob to be repaired has been garbage-collected.
            BlobState::Nothing if self.overwrite => return Ok(known),
            BlobState::Stored(_) => return Ok(known),
            BlobState::Nothing | BlobState::Missing => {}
        }
        let location = match &self.content {
            Content::Memory(_) => Location::from(self.hash),
            Content::Spooled(owner) => owner.location(),
            Content::Stored(_) => {
                let reason = "the blob is referenced but missing";
                return Err(Error::damaged(format!("blob {}", self.hash), reason));
            }
            Content::Absent { len, .. } => {
                if known == BlobState::Nothing {
                    missing::write(database, out, &self.hash, *len);
                }
                return Ok(BlobState::Missing);
            }
        };
        let stored = Stored { len: self.len, location };
        match &self.content {
            Content::Memory(memory) => blob::write(database, out, &self.hash, &stored, memory.values())?,
            Content::Spooled(owner) => owner.take(database, out, &self.hash, &stored)?,
            Content::Stored(_) | Content::Absent { .. } => {}
        }
        if known == BlobState::Missing {
            missing::end(database, out, &self.hash);
        }
        if let Some(row) = &self.structure {
            out.put_cf(database.handle(Family::Structure), self.hash.0, row);
        }
        database.verification().mark_recent(self.hash);
        Ok(BlobState::Stored(stored))
    }
}

/// Returns a byte range of the concatenation of `pieces`.
fn cut(pieces: &[Bytes], range: Range<u64>) -> Vec<Bytes> {
    let mut start = 0_u64;
    let mut out = Vec::new();
    for piece in pieces {
        let within = |at: u64| blob::offset(at.saturating_sub(start)).min(piece.len());
        let from = within(range.start);
        let to = within(range.end);
        if from < to {
            out.push(piece.slice(from..to));
        }
        start += piece.len() as u64;
    }
    out
}
