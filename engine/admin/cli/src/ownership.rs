//! Keeps a data directory usable for its server after root has run a command in it.
//!
//! The command cannot run as the server's user instead: only root can read the credentials, or enter
//! the parent of a dynamic user's directory. So root's files are given away afterwards.
//!
//! The server's user controls the directory. The walk therefore works on descriptors, follows no
//! symbolic link, and skips files that have a second name.

use crate::CliError;
use rustix::fs::{AtFlags, CWD, Dir, Mode, OFlags, chownat, openat};
use rustix::io::Errno;
use rustix::process::{Gid, Uid, geteuid};
use std::fs::File;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// A node that has started, or begun to join, has one of these files.
const MARKS: [&str; 3] = ["keys/data.key", "store/key-id", "joining.key"];
/// The server creates no deeper folders.
const DEPTH_MAX: usize = 8;
/// Closing any other kind of descriptor would release this process's lock on the store.
const PATH_ONLY: OFlags = OFlags::PATH.union(OFlags::CLOEXEC);
const ROOT: u32 = 0;

/// The IDs of a user and a group.
type Owner = (u32, u32);

/// Runs `work`, and then [`hand_over`] for each data directory, even after a failure.
///
/// # Errors
/// The error of `work`, or else that of [`hand_over`].
pub fn preserve<T, E: From<CliError>>(
    directories: &[PathBuf],
    work: impl FnOnce() -> Result<T, E>,
) -> Result<T, E> {
    let result = work();
    let handed_over = directories.iter().try_for_each(|data| hand_over(data));
    let value = result?;
    handed_over?;
    Ok(value)
}

/// Gives each of root's files in a data directory to the owner of the folder that holds it. It does
/// nothing unless the process runs as root and `data` holds a node.
///
/// # Errors
/// [`CliError::File`] if a folder cannot be read, or an owner cannot be changed.
pub fn hand_over(data: &Path) -> Result<(), CliError> {
    if !geteuid().is_root() || !holds_node(data) {
        return Ok(());
    }
    walk_data(data).map_err(|error| {
        let text = format!("cannot give root's files to the server's user: {error}; use `chown -R`");
        CliError::File { path: data.to_owned(), source: io::Error::other(text) }
    })
}

/// Calls [`hand_over`] for the data directory that contains `file`, if there is one.
///
/// # Errors
/// As [`hand_over`].
pub fn hand_over_around(file: &Path) -> Result<(), CliError> {
    let file = file.canonicalize().map_err(|source| CliError::File { path: file.to_owned(), source })?;
    file.ancestors().find(|folder| holds_node(folder)).map_or(Ok(()), hand_over)
}

fn holds_node(folder: &Path) -> bool {
    MARKS.iter().any(|mark| folder.join(mark).exists())
}

fn walk_data(data: &Path) -> io::Result<()> {
    let folder = File::from(openat(CWD, data, PATH_ONLY, Mode::empty())?);
    let about = folder.metadata()?;
    let owner = (about.uid(), about.gid());
    walk(&folder, owner, DEPTH_MAX)?;
    // The store may be a link to a folder of the same user on another disk.
    if data.join("store").is_symlink() {
        let store = File::from(openat(&folder, "store", PATH_ONLY, Mode::empty())?);
        if store.metadata()?.uid() == about.uid() {
            walk(&store, owner, DEPTH_MAX)?;
        }
    }
    Ok(())
}

fn walk(folder: &File, (user, group): Owner, depth: usize) -> io::Result<()> {
    let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::CLOEXEC;
    for entry in Dir::new(openat(folder, ".", flags, Mode::empty())?)? {
        let entry = entry?;
        let name = entry.file_name();
        if name == c"." || name == c".." {
            continue;
        }
        let file = match openat(folder, name, PATH_ONLY | OFlags::NOFOLLOW, Mode::empty()) {
            // A running server may have deleted the file.
            Err(Errno::NOENT) => continue,
            opened => File::from(opened?),
        };
        let about = file.metadata()?;
        let is_plain = about.is_dir() || (about.is_file() && about.nlink() == 1);
        let mut owner = (about.uid(), about.gid());
        if is_plain && about.uid() == ROOT && user != ROOT {
            chownat(&file, "", Some(Uid::from_raw(user)), Some(Gid::from_raw(group)), AtFlags::EMPTY_PATH)?;
            owner = (user, group);
        }
        if about.is_dir() && depth > 0 {
            walk(&file, owner, depth - 1)?;
        }
    }
    Ok(())
}
