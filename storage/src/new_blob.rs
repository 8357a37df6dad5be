//! A blob that is about to be committed: its hash and the source of its content.
//!
//! Content in memory is packed at most once, however many clones of the blob are committed or sent.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;

use crate::blob::{self, BlobHash, BlobState, CHUNK_BYTES, ChunkWrites, Location, Stored, StoredChunk};
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;
use crate::gc;
use crate::missing;
use crate::packed::Span;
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
    /// The only chunk, as another node has packed it. It is unpacked only if it is read.
    Packed(StoredChunk),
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
    stored: OnceLock<Vec<StoredChunk>>,
}

impl Memory {
    /// Returns the number and the pieces of each chunk.
    fn chunks(&self) -> impl Iterator<Item = (u64, Vec<Bytes>)> {
        let size = CHUNK_BYTES as u64;
        let all = (0..).map(move |number| (number, cut(&self.pieces, number * size..(number + 1) * size)));
        all.take_while(|(_, pieces)| !pieces.is_empty())
    }

    fn stored(&self) -> &[StoredChunk] {
        let pack = |(number, pieces): (u64, Vec<Bytes>)| match pieces.as_slice() {
            [piece] => StoredChunk::pack(piece, number),
            pieces => StoredChunk::pack(&pieces.concat(), number),
        };
        self.stored.get_or_init(|| self.chunks().map(pack).collect())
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
        NewBlob::in_memory(hash, Memory { pieces, stored: OnceLock::new() })
    }

    /// Creates a blob of one chunk that another node has packed. The hash is computed from the
    /// unpacked bytes, and the caller compares it with the one that it expects.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the chunk cannot be unpacked.
    pub fn from_stored(chunk: StoredChunk) -> Result<NewBlob, Error> {
        Ok(NewBlob::of_chunk(chunk.original()?, chunk))
    }

    /// Creates a blob of one chunk that another node has packed and sent with its checksum. The chunk is
    /// not unpacked, so the sender vouches for `hash`.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the chunk does not match its checksum.
    pub fn from_packed(hash: BlobHash, chunk: StoredChunk) -> Result<NewBlob, Error> {
        chunk.check()?;
        if chunk.len == 0 {
            return Ok(NewBlob::with_hash(hash, Vec::new()));
        }
        Ok(NewBlob::new(hash, chunk.len, Content::Packed(chunk)))
    }

    pub(crate) fn of_chunk(original: Bytes, chunk: StoredChunk) -> NewBlob {
        let stored = if original.is_empty() { Vec::new() } else { vec![chunk] };
        let pieces = vec![original];
        NewBlob::in_memory(BlobHash::of(&pieces), Memory { pieces, stored: stored.into() })
    }

    fn new(hash: BlobHash, len: u64, content: Content) -> NewBlob {
        NewBlob { hash, len, content, structure: None, overwrite: false, cached: true }
    }

    fn in_memory(hash: BlobHash, memory: Memory) -> NewBlob {
        let len = memory.pieces.iter().map(|piece| piece.len() as u64).sum();
        NewBlob::new(hash, len, Content::Memory(Arc::new(memory)))
    }

    /// Refers to a stored blob. The caller must keep it referenced until the commit completes.
    #[must_use]
    pub fn stored(blob: &Blob) -> NewBlob {
        NewBlob::new(blob.hash(), blob.len(), Content::Stored(blob.clone()))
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
        NewBlob::new(hash, len.unwrap_or(0), Content::Absent { len, expected: false })
    }

    /// Refers to an existing blob by hash. The blob may be garbage-collected before the commit, and
    /// is then treated like [`NewBlob::absent`].
    #[must_use]
    pub fn expected(blob: &Blob) -> NewBlob {
        NewBlob::new(blob.hash(), blob.len(), Content::Absent { len: Some(blob.len()), expected: true })
    }

    pub(crate) fn spooled(hash: BlobHash, len: u64, owner: Arc<Owner>) -> NewBlob {
        NewBlob::new(hash, len, Content::Spooled(owner))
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
            Content::Memory(_) | Content::Packed(_) => blob::offset(self.len),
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
            Content::Packed(chunk) => Ok(cut(&[chunk.original()?], range)),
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
            Content::Memory(memory) if memory.stored.get().is_none() => self.len,
            _ => 0,
        }
    }

    /// Packs content in memory on this thread, instead of the first one that stores or sends it.
    pub fn pack(&self) {
        if let Content::Memory(memory) = &self.content {
            memory.stored();
        }
    }

    /// Returns chunk `number` in its stored form, or an empty one beyond the end. This call blocks if
    /// the content is on disk.
    ///
    /// # Errors
    /// As for [`NewBlob::read`].
    pub fn stored_chunk(&self, number: u64) -> Result<StoredChunk, Error> {
        let len = blob::chunk_len(self.len, number) as u64;
        Ok(match &self.content {
            Content::Absent { .. } => return Err(Error::Missing { hash: self.hash }),
            _ if len == 0 => StoredChunk::default(),
            Content::Memory(memory) => memory.stored().get(blob::offset(number)).cloned().unwrap_or_default(),
            Content::Packed(chunk) => chunk.clone(),
            // These reads have just verified the value.
            Content::Spooled(owner) => StoredChunk::new(len, owner.blob(self.hash, self.len).value(number)?),
            Content::Stored(blob) => StoredChunk::new(len, blob.checked_value(number)?),
        })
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
            Content::Packed(chunk) => chunk.original().is_ok_and(|bytes| BlobHash::of(&[bytes]) == self.hash),
            // The hash was computed during spooling, here or by the node that sent the chunks.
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
            Content::Memory(_) | Content::Packed(_) => true,
            Content::Spooled(owner) => owner.is_uncommitted(),
            Content::Stored(_) | Content::Absent { .. } => false,
        };
        let probe = || Blob::at(database, self.hash, old.len, old.location).uncached().probe();
        let is_needed = has_content && probe().is_err_and(|error| error.is_damage());
        is_needed.then(|| self.clone().overwrite().ok()).flatten()
    }

    /// Returns whether the blob replaces a stored copy.
    pub(crate) fn overwrites(&self) -> bool {
        self.overwrite
    }

    /// Returns false if this spooled blob is itself the stored copy.
    fn is_elsewhere(&self, stored: &Stored) -> bool {
        !matches!(&self.content, Content::Spooled(owner) if owner.location() == stored.location)
    }

    /// Appends the blob to a write batch unless it is already stored, and returns its new state.
    /// `known` is its state including earlier writes of the same batch.
    pub(crate) fn write(&self, writes: &mut ChunkWrites<'_>, known: BlobState) -> Result<BlobState, Error> {
        let database = writes.database;
        match known {
            BlobState::Stored(old) if self.overwrite && self.is_elsewhere(&old) => {
                gc::remove_chunks(writes, &self.hash, &old)?;
                database.verification().forget(&old.location);
            }
            // The blob to be repaired has been garbage-collected.
            BlobState::Nothing if self.overwrite => return Ok(known),
            BlobState::Stored(_) => return Ok(known),
            BlobState::Nothing | BlobState::Missing => {}
        }
        let location = match &self.content {
            Content::Memory(_) | Content::Packed(_) => Location::from(self.hash),
            Content::Spooled(owner) => owner.location(),
            Content::Stored(_) => {
                let reason = "the blob is referenced but missing";
                return Err(Error::damaged(format!("blob {}", self.hash), reason));
            }
            Content::Absent { len, .. } => {
                if known == BlobState::Nothing {
                    missing::write(database, &mut writes.out, &self.hash, *len);
                }
                return Ok(BlobState::Missing);
            }
        };
        let stored = Stored { len: self.len, location };
        match &self.content {
            Content::Memory(memory) => blob::write(writes, &self.hash, &stored, memory.stored())?,
            Content::Packed(chunk) => blob::write(writes, &self.hash, &stored, std::slice::from_ref(chunk))?,
            Content::Spooled(owner) => owner.take(database, &mut writes.out, &self.hash, &stored)?,
            Content::Stored(_) | Content::Absent { .. } => {}
        }
        if known == BlobState::Missing {
            missing::end(database, &mut writes.out, &self.hash);
        }
        if let Some(row) = &self.structure {
            writes.out.put_cf(database.handle(Family::Structure), self.hash.0, row);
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
