//! Content files, which hold the chunks of blobs outside RocksDB (decision 151).
//!
//! A chunk is appended to a file `content/NUMBER.content` once, and never moves. Its row in the `blob`
//! column family, `location ‖ chunk (u32 BE) ‖ 0x01`, holds its [`Extent`]. A store that has not
//! [enabled](crate::Store::enable_content_files) the files keeps the chunk itself in a row whose key lacks
//! the last byte. Such rows stay readable.
//!
//! Invariants:
//! - The bytes of a chunk are durable before its blob is acknowledged ([`append`]).
//! - No offset of a file is used twice.
//! - Each byte of a file belongs to an extent that a row names, or is about to be freed ([`reclaim`]), or
//!   is zero. After a crash, [`recover`] removes the bytes that no row names.

pub(crate) mod append;
pub(crate) mod reclaim;
pub(crate) mod recover;
pub(crate) mod tail;

use std::fs::{self, File};
use std::io::ErrorKind;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;

use bytes::{Buf, BufMut, Bytes};
use parking_lot::Mutex;
use rustix::io::Errno;

use crate::blob::{self, CHUNK_BYTES, Location};
use crate::database::Database;
use crate::error::Error;
use crate::family::Family;

/// Precedes each chunk in a file, so that no extent consists of zeros and looks like a hole.
const MARKER: [u8; 4] = [0xE5, 0x7A, 0xFE, 0x77];
/// The last byte of the key of an extent.
const EXTENT_SUFFIX: u8 = 0x01;
const VERSION: u8 = 1;
/// The size of an encoded [`Extent`].
const EXTENT_BYTES: usize = 21;
/// The unit of `st_blocks`.
const STAT_BLOCK_BYTES: u64 = 512;
/// A measurement of the files' size is reused for this multiple of the time that it took.
const MEASUREMENT_REUSE_FACTOR: u32 = 100;

/// The place of a chunk in a content file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Extent {
    pub(crate) file: u32,
    /// The offset of the marker that precedes the chunk.
    pub(crate) offset: u64,
    /// The size of the chunk's stored form in bytes, at most [`CHUNK_BYTES`].
    size: u32,
    /// The CRC-32 of the stored form, as the node that packed the chunk computed it.
    checksum: u32,
}

impl Extent {
    /// Encodes the version and the fields, in big-endian order.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut value = Vec::with_capacity(EXTENT_BYTES);
        value.put_u8(VERSION);
        value.put_u32(self.file);
        value.put_u64(self.offset);
        value.put_u32(self.size);
        value.put_u32(self.checksum);
        value
    }

    pub(crate) fn decode(value: &[u8]) -> Option<Extent> {
        let mut fields = value.strip_prefix(&[VERSION])?;
        let extent = Extent {
            file: fields.try_get_u32().ok()?,
            offset: fields.try_get_u64().ok()?,
            size: fields.try_get_u32().ok()?,
            checksum: fields.try_get_u32().ok()?,
        };
        let is_in_range =
            u64::from(extent.size) <= CHUNK_BYTES as u64 && i64::try_from(extent.offset).is_ok();
        (fields.is_empty() && is_in_range).then_some(extent)
    }

    /// Looks up the extent of a chunk. Returns `None` if the chunk is not in a content file.
    ///
    /// # Errors
    /// [`Error::Damaged`] if the row cannot be read or decoded.
    pub(crate) fn find(
        database: &Database,
        location: &Location,
        chunk: u32,
    ) -> Result<Option<Extent>, Error> {
        if !database.content().is_enabled() {
            return Ok(None);
        }
        let row = crate::read::row(database, Family::Blob, &extent_key(location, chunk))?;
        row.map(|row| Extent::decode(&row).ok_or_else(|| Error::damaged("database", "invalid extent")))
            .transpose()
    }

    /// Reads the stored form of the chunk whose row held this extent. Returns `None` if the chunk has been
    /// deleted or replaced since, and its bytes are gone. This call blocks.
    ///
    /// # Errors
    /// As for [`ContentFiles::read`].
    pub(crate) fn read(
        &self,
        database: &Database,
        location: &Location,
        chunk: u32,
    ) -> Result<Option<Bytes>, Error> {
        match database.content().read(self) {
            Err(error) if error.is_damage() && Extent::find(database, location, chunk)? != Some(*self) => {
                Ok(None)
            }
            read => read.map(Some),
        }
    }

    /// Returns the offsets of the marker and the chunk.
    pub(crate) fn range(&self) -> Range<u64> {
        self.offset..self.offset + MARKER.len() as u64 + u64::from(self.size)
    }
}

/// Returns the key of the row that holds the extent of a chunk.
pub(crate) fn extent_key(location: &Location, chunk: u32) -> [u8; 37] {
    let mut key = [EXTENT_SUFFIX; 37];
    let (front, _) = key.split_at_mut(36);
    front.copy_from_slice(&blob::chunk_key(location, chunk));
    key
}

/// The folder of the content files.
pub(crate) struct ContentFiles {
    folder: PathBuf,
    is_enabled: AtomicBool,
    /// The latest size of all files, and the time until which it may be reused.
    measured: Mutex<Option<(u64, Instant)>>,
}

impl ContentFiles {
    /// `folder` is created with the first file.
    pub(crate) fn new(folder: PathBuf) -> ContentFiles {
        ContentFiles { folder, is_enabled: AtomicBool::new(false), measured: Mutex::default() }
    }

    /// Makes new chunks go to content files.
    pub(crate) fn enable(&self) {
        self.is_enabled.store(true, Ordering::SeqCst);
    }

    /// Returns whether new chunks go to content files. If not, no chunk is in one.
    pub(crate) fn is_enabled(&self) -> bool {
        self.is_enabled.load(Ordering::SeqCst)
    }

    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    pub(crate) fn path(&self, file: u32) -> PathBuf {
        self.folder.join(format!("{file:08}.content"))
    }

    /// Reads the stored form of a chunk, and verifies its checksum. This call blocks.
    ///
    /// The file is opened for each read. That costs a few microseconds, and needs no cache of descriptors
    /// for tens of thousands of files.
    ///
    /// # Errors
    /// [`Error::Damaged`] if the bytes are lost or wrong, which they also are once the chunk has been
    /// freed. [`Error::Io`] for a failure that may pass.
    fn read(&self, extent: &Extent) -> Result<Bytes, Error> {
        let path = self.path(extent.file);
        let damaged = |reason: &str| {
            let reason = format!("{reason} at byte {} of {}", extent.offset, path.display());
            Error::damaged("a content file", reason)
        };
        let mut bytes = vec![0; blob::offset(extent.range().end - extent.offset)];
        match File::open(&path).and_then(|file| file.read_exact_at(&mut bytes, extent.offset)) {
            Ok(()) => {}
            Err(error) if is_lost(&error) => return Err(damaged(&error.to_string())),
            Err(error) => return Err(Error::io(&path, error)),
        }
        if bytes.strip_prefix(&MARKER).is_none_or(|value| crc32fast::hash(value) != extent.checksum) {
            return Err(damaged("corrupt content"));
        }
        Ok(Bytes::from(bytes).slice(MARKER.len()..))
    }

    /// Returns the disk space of all files in bytes, which excludes their holes.
    pub(crate) fn disk_bytes(&self) -> u64 {
        let files = fs::read_dir(&self.folder).into_iter().flatten().flatten();
        files.filter_map(|file| file.metadata().ok()).map(|file| file.blocks() * STAT_BLOCK_BYTES).sum()
    }

    /// Like [`ContentFiles::disk_bytes`], but frequent calls take at most a hundredth of the time.
    pub(crate) fn recent_disk_bytes(&self) -> u64 {
        let start = Instant::now();
        let mut measured = self.measured.lock();
        if let Some((bytes, until)) = *measured
            && start < until
        {
            return bytes;
        }
        let bytes = self.disk_bytes();
        *measured = Some((bytes, start + start.elapsed() * MEASUREMENT_REUSE_FACTOR));
        bytes
    }
}

/// Returns whether an error shows that a file, or a part of it, is gone or unreadable.
fn is_lost(error: &std::io::Error) -> bool {
    matches!(error.kind(), ErrorKind::NotFound | ErrorKind::UnexpectedEof)
        || Errno::from_io_error(error) == Some(Errno::IO)
}
