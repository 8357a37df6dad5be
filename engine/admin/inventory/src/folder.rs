//! A directory, on a disk or in an archive, from which nothing outside it can be reached.
//!
//! Invariants:
//! - Each step opens one name relative to an open directory, and follows no symbolic link. A rename or a
//!   new link during the run therefore leads nowhere else.
//! - Only regular files are read, and what is checked is the open file.
//! - Within a home, an entry has the owner of the home, and a file has no second name. A hard link to a
//!   stranger's file fails one of these tests, even after its first name was removed.

use crate::Place;
use rustix::fs::{AtFlags, CWD, Dir, FileType, Mode, OFlags, ResolveFlags, Stat};
use rustix::io::Errno;
use std::cell::Cell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::os::fd::OwnedFd;
use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

/// The largest file that a customer can write.
pub(crate) const FILE_MAX_BYTES: u64 = 4 << 20;
/// The largest table of the whole server.
const SERVER_FILE_MAX_BYTES: u64 = 64 << 20;
/// The most bytes that are read from one home.
pub(crate) const HOME_MAX_BYTES: u64 = 64 << 20;
/// The most entries of a directory that is listed.
const ENTRIES_MAX: usize = 100_000;

pub(crate) const HARD_LINK: &str = "the file is a hard link, and is not read; replace it by a copy";
pub(crate) const SPECIAL: &str = "this is not a regular file, and is not read";
pub(crate) const TOO_LARGE: &str = "the file is too large, and is not read";
const LINK: &str = "this is a symbolic link, and is not followed";
const NO_DIRECTORY: &str = "this is not a directory";
const FOREIGN: &str = "this has another owner than the home, and is not read";
const HOME_TOO_LARGE: &str = "the files of this home are too large in all, and this one is not read";

/// `O_PATH` needs no right to list the directory.
const DIRECTORY: OFlags = OFlags::PATH.union(OFlags::DIRECTORY).union(OFlags::CLOEXEC);

/// A file or directory that exists but is not read.
#[derive(Debug, thiserror::Error)]
#[error("{path}: {reason}", path = path.display())]
pub struct Unreadable {
    /// The file or directory.
    pub path: PathBuf,
    /// Why it is not read.
    pub reason: String,
}

impl Unreadable {
    pub(crate) fn new(path: &Path, reason: impl ToString) -> Unreadable {
        Unreadable { path: path.to_owned(), reason: reason.to_string() }
    }
}

/// The members of an archive that are in one directory.
pub(crate) type Members = BTreeMap<String, Member>;

#[derive(Clone)]
pub(crate) enum Member {
    Directory(Rc<Members>),
    File(Vec<u8>),
    Link(String),
    /// A member that is not read, with the reason.
    Refused(&'static str),
}

enum Storage {
    Disk(OwnedFd),
    Archive(Rc<Members>),
}

/// The rules that apply everywhere in a home.
struct Home {
    /// `None` in an archive.
    owner: Option<u32>,
    bytes_left: Cell<u64>,
}

pub(crate) struct Folder {
    path: PathBuf,
    storage: Storage,
    home: Option<Rc<Home>>,
}

impl Folder {
    /// Opens a directory that the operator has named. Links in this path are followed.
    pub(crate) fn open(path: &Path) -> Result<Option<Folder>, Unreadable> {
        let opened = rustix::fs::openat(CWD, path, DIRECTORY, Mode::empty());
        Ok(if_present(path, opened)?.map(|directory| Folder::new(path, Storage::Disk(directory))))
    }

    pub(crate) fn of_archive(path: &Path, members: Rc<Members>) -> Folder {
        Folder::new(path, Storage::Archive(members))
    }

    fn new(path: &Path, storage: Storage) -> Folder {
        Folder { path: path.to_owned(), storage, home: None }
    }

    /// Opens a path that only root can change. A link in it leads no further than this directory, as
    /// after `chroot`, so `/home` may be a link to `/home2` in a copy too.
    pub(crate) fn resolve(&self, path: &str) -> Result<Option<Folder>, Unreadable> {
        let relative = Path::new(path.trim_start_matches('/'));
        if let Storage::Disk(root) = &self.storage {
            let flags = ResolveFlags::IN_ROOT | ResolveFlags::NO_MAGICLINKS;
            let opened = rustix::fs::openat2(root, relative, DIRECTORY, Mode::empty(), flags);
            // Old kernels lack this call, and some containers forbid it.
            if !matches!(opened, Err(Errno::NOSYS | Errno::PERM | Errno::AGAIN)) {
                let path = self.path.join(relative);
                return Ok(if_present(&path, opened)?.map(|found| Folder::new(&path, Storage::Disk(found))));
            }
        }
        let mut found: Option<Folder> = None;
        for name in relative {
            found = found.as_ref().unwrap_or(self).folder(&name.to_string_lossy())?;
            if found.is_none() {
                break;
            }
        }
        Ok(found)
    }

    /// Applies the rules of a home to this directory and to all below it.
    pub(crate) fn into_home(self) -> Result<Folder, Unreadable> {
        let owner = match &self.storage {
            Storage::Disk(directory) => Some(status(&self.path, directory)?.st_uid),
            Storage::Archive(_) => None,
        };
        let home = Home { owner, bytes_left: Cell::new(HOME_MAX_BYTES) };
        Ok(Folder { home: Some(Rc::new(home)), ..self })
    }

    pub(crate) fn path(&self) -> &Path {
        &self.path
    }

    pub(crate) fn place(&self, name: &str) -> Place {
        Place::of(&self.path.join(name))
    }

    /// The path of an entry, for messages. Fails unless `name` is a single name.
    fn entry_path(&self, name: &str) -> Result<PathBuf, Unreadable> {
        let is_normal = matches!(Path::new(name).components().next(), Some(Component::Normal(_)));
        if !is_normal || name.contains('/') {
            return Err(Unreadable::new(&self.path, "a name would lead out of this directory"));
        }
        Ok(self.path.join(name))
    }

    /// Opens a subdirectory; `None` if there is no such entry.
    pub(crate) fn folder(&self, name: &str) -> Result<Option<Folder>, Unreadable> {
        let path = self.entry_path(name)?;
        let storage = match &self.storage {
            Storage::Archive(members) => match members.get(name) {
                None => return Ok(None),
                Some(Member::Directory(members)) => Storage::Archive(Rc::clone(members)),
                Some(Member::Link(_)) => return Err(Unreadable::new(&path, LINK)),
                Some(Member::File(_)) => return Err(Unreadable::new(&path, NO_DIRECTORY)),
                Some(Member::Refused(reason)) => return Err(Unreadable::new(&path, reason)),
            },
            Storage::Disk(parent) => {
                let opened = rustix::fs::openat(parent, name, DIRECTORY | OFlags::NOFOLLOW, Mode::empty());
                if opened.is_err() && self.link(name).is_some() {
                    return Err(Unreadable::new(&path, LINK));
                }
                let Some(directory) = if_present(&path, opened)? else { return Ok(None) };
                self.check_owner(&path, &status(&path, &directory)?)?;
                Storage::Disk(directory)
            }
        };
        Ok(Some(Folder { path, storage, home: self.home.clone() }))
    }

    /// Reads a file that a customer can write; `None` if there is no such entry.
    pub(crate) fn bytes(&self, name: &str) -> Result<Option<Vec<u8>>, Unreadable> {
        self.read(name, FILE_MAX_BYTES)
    }

    /// As [`Folder::bytes`], for a table in which a name in another encoding must not stop the other lines.
    pub(crate) fn text(&self, name: &str) -> Result<Option<String>, Unreadable> {
        Ok(self.bytes(name)?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    /// As [`Folder::text`], for a table of the whole server.
    pub(crate) fn server_table(&self, name: &str) -> Result<Option<String>, Unreadable> {
        Ok(self.read(name, SERVER_FILE_MAX_BYTES)?.map(|bytes| String::from_utf8_lossy(&bytes).into_owned()))
    }

    fn read(&self, name: &str, max_bytes: u64) -> Result<Option<Vec<u8>>, Unreadable> {
        let path = self.entry_path(name)?;
        let bytes = match &self.storage {
            Storage::Archive(members) => match members.get(name) {
                None => return Ok(None),
                Some(Member::File(bytes)) => bytes.clone(),
                Some(Member::Link(_)) => return Err(Unreadable::new(&path, LINK)),
                Some(Member::Directory(_)) => return Err(Unreadable::new(&path, SPECIAL)),
                Some(Member::Refused(reason)) => return Err(Unreadable::new(&path, reason)),
            },
            Storage::Disk(parent) => {
                // Merely opening a device can have an effect, so the entry is examined first.
                let before = rustix::fs::statat(parent, name, AtFlags::SYMLINK_NOFOLLOW);
                let Some(before) = if_present(&path, before)? else { return Ok(None) };
                self.check_file(&path, &before, max_bytes)?;
                let flags =
                    OFlags::RDONLY | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::NOCTTY | OFlags::CLOEXEC;
                let opened = rustix::fs::openat(parent, name, flags, Mode::empty());
                let Some(file) = if_present(&path, opened)? else { return Ok(None) };
                self.check_file(&path, &status(&path, &file)?, max_bytes)?;
                let mut bytes = Vec::new();
                let read = File::from(file).take(max_bytes + 1).read_to_end(&mut bytes);
                if read.map_err(|error| Unreadable::new(&path, error))? as u64 > max_bytes {
                    return Err(Unreadable::new(&path, TOO_LARGE));
                }
                bytes
            }
        };
        if let Some(home) = &self.home {
            home.bytes_left.set(home.bytes_left.get().saturating_sub(bytes.len() as u64));
        }
        Ok(Some(bytes))
    }

    fn check_file(&self, path: &Path, status: &Stat, max_bytes: u64) -> Result<(), Unreadable> {
        let size = u64::try_from(status.st_size).unwrap_or(u64::MAX);
        let reason = match (FileType::from_raw_mode(status.st_mode), &self.home) {
            (FileType::Symlink, _) => LINK,
            (FileType::RegularFile, _) if size > max_bytes => TOO_LARGE,
            (FileType::RegularFile, Some(_)) if status.st_nlink > 1 => HARD_LINK,
            (FileType::RegularFile, Some(home)) if size > home.bytes_left.get() => HOME_TOO_LARGE,
            (FileType::RegularFile, _) => return self.check_owner(path, status),
            _ => SPECIAL,
        };
        Err(Unreadable::new(path, reason))
    }

    fn check_owner(&self, path: &Path, status: &Stat) -> Result<(), Unreadable> {
        match self.home.as_ref().and_then(|home| home.owner) {
            Some(owner) if owner != status.st_uid => Err(Unreadable::new(path, FOREIGN)),
            _ => Ok(()),
        }
    }

    /// Whether there is an entry of any type with this name.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.entry_path(name).is_ok()
            && match &self.storage {
                Storage::Archive(members) => members.contains_key(name),
                Storage::Disk(parent) => rustix::fs::statat(parent, name, AtFlags::SYMLINK_NOFOLLOW).is_ok(),
            }
    }

    /// The text of a symbolic link; `None` for any other entry.
    pub(crate) fn link(&self, name: &str) -> Option<String> {
        self.entry_path(name).ok()?;
        match &self.storage {
            Storage::Archive(members) => match members.get(name)? {
                Member::Link(target) => Some(target.clone()),
                _ => None,
            },
            Storage::Disk(parent) => {
                Some(rustix::fs::readlinkat(parent, name, Vec::new()).ok()?.to_string_lossy().into_owned())
            }
        }
    }

    /// The names of the entries, sorted.
    pub(crate) fn names(&self) -> Result<Vec<String>, Unreadable> {
        let directory = match &self.storage {
            Storage::Archive(members) => return Ok(members.keys().cloned().collect()),
            Storage::Disk(directory) => directory,
        };
        let failed = |error: Errno| Unreadable::new(&self.path, error);
        let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
        let listing = rustix::fs::openat(directory, ".", flags, Mode::empty()).and_then(Dir::new);
        let mut names = Vec::new();
        for entry in listing.map_err(failed)? {
            if names.len() >= ENTRIES_MAX {
                return Err(Unreadable::new(
                    &self.path,
                    "the directory has too many entries, and is not read",
                ));
            }
            names.push(entry.map_err(failed)?.file_name().to_string_lossy().into_owned());
        }
        names.retain(|name| name != "." && name != "..");
        names.sort_unstable();
        Ok(names)
    }
}

/// Opens a subdirectory of a directory that may be absent itself.
pub(crate) fn below(parent: Option<&Folder>, name: &str) -> Result<Option<Folder>, Unreadable> {
    parent.map_or(Ok(None), |parent| parent.folder(name))
}

fn if_present<T>(path: &Path, result: Result<T, Errno>) -> Result<Option<T>, Unreadable> {
    match result {
        Ok(found) => Ok(Some(found)),
        Err(Errno::NOENT) => Ok(None),
        Err(error) => Err(Unreadable::new(path, error)),
    }
}

fn status(path: &Path, file: &OwnedFd) -> Result<Stat, Unreadable> {
    rustix::fs::fstat(file).map_err(|error| Unreadable::new(path, error))
}
