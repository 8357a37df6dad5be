//! Reads chosen members of a tar archive into memory, in one pass.
//!
//! Invariants:
//! - Nothing is written to the disk, and no link is resolved.
//! - Memory is bounded by a constant, and time by the size of the archive's file.
//! - A name that occurs twice is not read, because programs disagree on which member counts.

use crate::folder::{FILE_MAX_BYTES, Folder, HARD_LINK, HOME_MAX_BYTES, Member, Members, SPECIAL, TOO_LARGE};
use estafette_mailfile::compression;
use std::cell::Cell;
use std::io::{self, BufReader, Read, Seek, SeekFrom};
use std::path::Path;
use std::rc::Rc;
use tar::EntryType;

/// The most bytes of the headers of one member, which the library holds in memory.
const HEADERS_MAX_BYTES: u64 = 256 << 10;
/// The greatest ratio of the unpacked size to that of the file. Gzip stays below it.
const RATIO_MAX: u64 = 1100;
/// What a name costs in memory besides its text, in bytes. A directory needs a node of a tree.
const NAME_OVERHEAD_BYTES: u64 = 1024;

const TWICE: &str = "the archive has this name more than once, and it is not read";

/// Says whether a member is kept, given its path below the top directory and whether it is a regular file.
pub(crate) type Choice = fn(&[&str], bool) -> bool;

/// A stream whose reads are rationed. The library skips with `seek`, which is free.
struct Rationed<'a, R> {
    source: R,
    position: u64,
    bytes_left: &'a Cell<u64>,
}

impl<R: Read> Read for Rationed<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.source.read(buffer)?;
        let left = self.bytes_left.get().checked_sub(read as u64);
        self.bytes_left.set(left.ok_or_else(|| io::Error::other("the header of a member is too large"))?);
        self.position += read as u64;
        Ok(read)
    }
}

impl<R: Read> Seek for Rationed<'_, R> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let SeekFrom::Current(distance) = to else { return Err(io::ErrorKind::Unsupported.into()) };
        let distance = u64::try_from(distance).map_err(io::Error::other)?;
        if io::copy(&mut self.source.by_ref().take(distance), &mut io::sink())? < distance {
            return Err(io::Error::other("the archive is truncated"));
        }
        self.position += distance;
        Ok(self.position)
    }
}

/// Returns the only top directory of an archive of `size` bytes, which may be compressed.
pub(crate) fn read(path: &Path, source: impl Read, size: u64, is_wanted: Choice) -> io::Result<Folder> {
    let unpacked =
        compression::unpack(source, size.saturating_mul(RATIO_MAX).saturating_add(FILE_MAX_BYTES))?;
    let source = BufReader::new(unpacked.ok_or_else(|| io::Error::other("it is encrypted"))?);
    let bytes_left = Cell::new(HEADERS_MAX_BYTES);
    let mut archive = tar::Archive::new(Rationed { source, position: 0, bytes_left: &bytes_left });
    let mut top: Option<String> = None;
    let mut members = Members::new();
    let mut kept_bytes = 0;
    for entry in archive.entries_with_seek()? {
        let mut entry = entry?;
        bytes_left.set(FILE_MAX_BYTES);
        let name = String::from_utf8_lossy(&entry.path_bytes()).into_owned();
        let names: Vec<&str> = name.split('/').filter(|name| !matches!(*name, "" | ".")).collect();
        if name.starts_with('/') || names.contains(&"..") {
            return Err(io::Error::other("a member has a path that leads out of the archive"));
        }
        let kind = entry.header().entry_type();
        if let Some((first, below)) = names.split_first().filter(|_| kind != EntryType::XGlobalHeader) {
            if top.get_or_insert_with(|| (*first).to_owned()) != first {
                return Err(io::Error::other("it has more than one top directory"));
            }
            if is_wanted(below, kind.is_file()) {
                let (member, size) = member(&mut entry)?;
                kept_bytes += size + name.len() as u64 + below.len() as u64 * NAME_OVERHEAD_BYTES;
                if kept_bytes > HOME_MAX_BYTES {
                    return Err(io::Error::other("its tables are too large in all"));
                }
                insert(&mut members, below, member);
            }
        }
        bytes_left.set(HEADERS_MAX_BYTES);
    }
    // The checksum of compressed data is at its end.
    io::copy(&mut archive.into_inner().source, &mut io::sink())?;
    let top = top.ok_or_else(|| io::Error::other("it is empty"))?;
    Ok(Folder::of_archive(&path.join(top), Rc::new(members)))
}

/// Reads a member, and returns it with the number of bytes that it holds.
fn member(entry: &mut tar::Entry<'_, impl Read>) -> io::Result<(Member, u64)> {
    let reason = match entry.header().entry_type() {
        EntryType::Directory => return Ok((Member::Directory(Rc::default()), 0)),
        EntryType::Symlink => {
            let target = String::from_utf8_lossy(&entry.link_name_bytes().unwrap_or_default()).into_owned();
            let size = target.len() as u64;
            return Ok((Member::Link(target), size));
        }
        EntryType::Regular if entry.size() <= FILE_MAX_BYTES => {
            let mut bytes = Vec::new();
            let size = entry.read_to_end(&mut bytes)? as u64;
            return Ok((Member::File(bytes), size));
        }
        EntryType::Regular => TOO_LARGE,
        EntryType::Link => HARD_LINK,
        _ => SPECIAL,
    };
    Ok((Member::Refused(reason), 0))
}

/// The depth of the recursion is bounded, because only short paths are wanted.
fn insert(members: &mut Members, path: &[&str], member: Member) {
    let Some((name, below)) = path.split_first() else { return };
    if below.is_empty() && !members.contains_key(*name) {
        members.insert((*name).to_owned(), member);
        return;
    }
    match members.entry((*name).to_owned()).or_insert_with(|| Member::Directory(Rc::default())) {
        Member::Directory(inner) if !below.is_empty() => insert(Rc::make_mut(inner), below, member),
        Member::Directory(_) if matches!(member, Member::Directory(_)) => {}
        known => *known = Member::Refused(TWICE),
    }
}
