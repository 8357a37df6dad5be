//! The objects of a repository in one tar file.
//!
//! Invariants:
//! - A new file gets its name only when it is complete, and never replaces another.
//! - Reading unpacks nothing to the disk, so the names in the archive are never paths.

use crate::target::{Listed, sync_parent};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek};
use std::os::unix::fs::FileExt;
use std::path::Path;
use tempfile::NamedTempFile;

/// The maximum size of an object, before and after compression. A pack has 8 MiB and one more message.
pub(crate) const OBJECT_MAX_BYTES: usize = 256 << 20;
/// The most objects in an image. They hold about 4 TB of mail.
const OBJECTS_MAX: usize = 1 << 20;

/// The offset and the length of each object.
type Contents = BTreeMap<String, (u64, usize)>;

pub(crate) enum ImageFile {
    /// A file that is being written. It lists no objects.
    New(Mutex<Option<tar::Builder<NamedTempFile>>>),
    Complete(File, Contents),
}

/// Reads the headers of an archive of `len` bytes; `None` unless it has only whole, regular files.
pub(crate) fn contents(archive: impl Read + Seek, len: u64) -> Option<Contents> {
    let mut archive = tar::Archive::new(archive);
    let mut contents = Contents::new();
    for entry in archive.entries_with_seek().ok()?.raw(true) {
        let entry = entry.ok().filter(|entry| entry.header().entry_type().is_file())?;
        let name = String::from_utf8(entry.path_bytes().into_owned()).ok()?;
        let size = usize::try_from(entry.size()).ok().filter(|size| *size <= OBJECT_MAX_BYTES)?;
        let start = entry.raw_file_position();
        let is_valid =
            start.checked_add(entry.size())? <= len && name.bytes().all(|byte| byte.is_ascii_graphic());
        if !is_valid || contents.len() >= OBJECTS_MAX || contents.insert(name, (start, size)).is_some() {
            return None;
        }
    }
    Some(contents)
}

impl ImageFile {
    pub(super) fn create(path: &Path) -> io::Result<ImageFile> {
        let folder = path.parent().filter(|_| !path.exists());
        let folder = folder.ok_or_else(|| io::Error::other("the file exists; choose another name"))?;
        let file = tempfile::Builder::new()
            .prefix("image-")
            .suffix(crate::target::UNFINISHED)
            .tempfile_in(folder)?;
        Ok(ImageFile::New(Mutex::new(Some(tar::Builder::new(file)))))
    }

    /// Returns `None` if the file is not an archive of objects.
    pub(super) fn open(path: &Path) -> io::Result<Option<ImageFile>> {
        // Opening a pipe would block.
        if !path.metadata()?.is_file() {
            return Ok(None);
        }
        let file = File::open(path)?;
        Ok(contents(&file, file.metadata()?.len()).map(|contents| ImageFile::Complete(file, contents)))
    }

    pub(super) fn finish(&self, path: &Path) -> io::Result<()> {
        let ImageFile::New(archive) = self else { return Ok(()) };
        let file = archive.lock().take().ok_or(ErrorKind::Unsupported)?.into_inner()?;
        file.as_file().sync_all()?;
        file.persist_noclobber(path)?;
        sync_parent(path)
    }

    pub(crate) fn get(&self, object: &str) -> io::Result<Bytes> {
        let ImageFile::Complete(file, contents) = self else { return Err(ErrorKind::NotFound.into()) };
        let (start, size) = contents.get(object).ok_or(ErrorKind::NotFound)?;
        let mut bytes = vec![0; *size];
        file.read_exact_at(&mut bytes, *start).map(|()| bytes.into())
    }

    pub(crate) fn put(&self, object: &str, bytes: &[u8]) -> io::Result<()> {
        let ImageFile::New(archive) = self else { return Err(ErrorKind::Unsupported.into()) };
        let mut header = tar::Header::new_gnu();
        header.set_mode(0o600);
        header.set_uid(0);
        header.set_gid(0);
        header.set_size(bytes.len() as u64);
        archive.lock().as_mut().ok_or(ErrorKind::Unsupported)?.append_data(&mut header, object, bytes)
    }

    pub(crate) fn list(&self, kind: &str) -> Vec<Listed> {
        let ImageFile::Complete(_, contents) = self else { return Vec::new() };
        let listed = contents.iter().filter_map(|(object, (_, size))| {
            let name = object.strip_prefix(kind)?.strip_prefix('/')?.to_owned();
            Some(Listed { name, bytes: *size as u64, modified_ms: 0 })
        });
        listed.collect()
    }
}
