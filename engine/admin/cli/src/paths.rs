//! Expands the path arguments of commands that read messages from files.

use crate::CliError;
use rustix::event::{PollFd, PollFlags, Timespec, poll};
use std::io::{BufRead, IsTerminal};
use std::path::{Path, PathBuf};

/// How long to wait for optional input, because a caller may leave standard input open but unused.
const INPUT_WAIT: Timespec = Timespec { tv_sec: 0, tv_nsec: 300_000_000 };

/// Lists the given files in order, and the files below given directories sorted by name. If `paths`
/// is empty or contains `-`, standard input supplies one path per line.
///
/// # Errors
/// Fails if a path cannot be read, or if standard input is needed and lists nothing.
pub fn files(paths: &[PathBuf]) -> Result<Vec<PathBuf>, CliError> {
    let mut found = Vec::new();
    for path in paths.iter().filter(|path| path.as_os_str() != "-") {
        walk(path, &mut found)?;
    }
    if !paths.is_empty() && !paths.iter().any(|path| path.as_os_str() == "-") {
        return Ok(found);
    }
    let listed = stdin_paths()?.ok_or_else(|| {
        CliError::argument("paths", "specify files or directories, or list them on standard input")
    })?;
    listed.iter().try_for_each(|path| walk(path, &mut found))?;
    Ok(found)
}

/// Reads paths from standard input if any arrive promptly.
///
/// # Errors
/// Fails if standard input cannot be read.
pub fn optional_stdin_paths() -> Result<Option<Vec<PathBuf>>, CliError> {
    let ready = poll(&mut [PollFd::new(&std::io::stdin(), PollFlags::IN)], Some(&INPUT_WAIT));
    if ready.is_ok_and(|count| count > 0) { stdin_paths() } else { Ok(None) }
}

/// Reads paths from standard input up to its end. Returns `None` for a terminal or empty input.
fn stdin_paths() -> Result<Option<Vec<PathBuf>>, CliError> {
    let input = std::io::stdin();
    if input.is_terminal() {
        return Ok(None);
    }
    let lines = input.lock().lines().filter(|line| line.as_ref().map_or(true, |line| !line.is_empty()));
    let paths: Vec<PathBuf> = lines.map(|line| line.map(PathBuf::from)).collect::<Result<_, _>>()?;
    Ok(Some(paths).filter(|paths| !paths.is_empty()))
}

fn walk(path: &Path, found: &mut Vec<PathBuf>) -> Result<(), CliError> {
    let file = |source| CliError::File { path: path.to_owned(), source };
    if !std::fs::metadata(path).map_err(file)?.is_dir() {
        found.push(path.to_owned());
        return Ok(());
    }
    let entries = std::fs::read_dir(path).map_err(file)?;
    let mut entries: Vec<PathBuf> =
        entries.map(|entry| entry.map(|entry| entry.path())).collect::<Result<_, _>>().map_err(file)?;
    entries.sort_unstable();
    entries.iter().try_for_each(|entry| walk(entry, found))
}

/// Reads a whole file.
///
/// # Errors
/// Fails with an error that names the file.
pub fn read(path: &Path) -> Result<Vec<u8>, CliError> {
    std::fs::read(path).map_err(|source| CliError::File { path: path.to_owned(), source })
}
