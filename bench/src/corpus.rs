//! Loads a corpus of real mail. The name of each directory gives the class of its messages.

use crate::error::BenchError;
use std::collections::HashSet;
use std::path::{Path, PathBuf};

/// A message of a corpus.
pub(crate) struct Letter {
    pub(crate) bytes: Vec<u8>,
    pub(crate) is_spam: bool,
    /// The hash of the message, which determines its half in each split.
    pub(crate) hash: u64,
}

/// Reads all messages under a directory. Subdirectories with `spam` in their name hold spam, and
/// those with `ham` or `good` hold ham. Of messages with equal bodies, only the first is kept.
pub(crate) fn read(folder: &Path) -> Result<Vec<Letter>, BenchError> {
    let mut files = Vec::new();
    walk(folder, None, &mut files)?;
    let mut bodies = HashSet::new();
    let mut letters = Vec::with_capacity(files.len());
    for (path, is_spam) in files {
        let bytes = std::fs::read(path)?;
        let body: Vec<u8> =
            body_of(&bytes).iter().copied().filter(|byte| !byte.is_ascii_whitespace()).collect();
        if bodies.insert(hash(&body)) {
            letters.push(Letter { hash: hash(&bytes), bytes, is_spam });
        }
    }
    if letters.is_empty() {
        return Err(BenchError::Unknown { what: "corpus", name: folder.display().to_string() });
    }
    Ok(letters)
}

fn walk(folder: &Path, kind: Option<bool>, files: &mut Vec<(PathBuf, bool)>) -> Result<(), BenchError> {
    let mut entries: Vec<PathBuf> =
        std::fs::read_dir(folder)?.map(|entry| entry.map(|e| e.path())).collect::<Result<_, _>>()?;
    entries.sort_unstable();
    for path in entries {
        if path.is_dir() {
            let name = path.file_name().map(|name| name.to_string_lossy().to_lowercase()).unwrap_or_default();
            let said = if name.contains("spam") { Some(true) } else { None };
            let said = said.or((name.contains("ham") || name.contains("good")).then_some(false));
            walk(&path, said.or(kind), files)?;
        } else if let Some(is_spam) =
            kind.filter(|_| path.extension().is_none_or(|ending| ending == "txt" || ending == "eml"))
        {
            files.push((path, is_spam));
        }
    }
    Ok(())
}

fn body_of(message: &[u8]) -> &[u8] {
    let end = [&b"\n\n"[..], b"\r\n\r\n"].iter().filter_map(|end| memchr::memmem::find(message, end)).min();
    end.and_then(|at| message.get(at..)).unwrap_or(message)
}

/// FNV-1a.
fn hash(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| {
        (hash ^ u64::from(*byte)).wrapping_mul(0x0000_0100_0000_01b3)
    })
}
