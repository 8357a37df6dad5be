//! Brings the last content file of each stream in line with the database, when the store opens.
//!
//! The work is bounded by the redo rows, whatever the number of files. It is idempotent, so a crash during
//! it does no harm.

use std::fs::{self, File, OpenOptions};
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::Path;

use rocksdb::WriteBatch;

use super::tail::{self, FILE_STEP, Stream, Tail};
use super::{ContentFiles, append};
use crate::database::Database;
use crate::error::Error;
use crate::read::{Cursor, Direction, Row};

/// Replays the redo rows of a stream, and removes the bytes that no row names. Returns the stream's row,
/// or `None` if nothing has been appended to it.
///
/// # Errors
/// [`Error::Damaged`] if the file has lost bytes that were synced, unless `accept_loss` is set. The
/// blobs in that part are then corrupt. [`Error::Io`] if a file cannot be changed.
pub(crate) fn recover(database: &Database, stream: Stream, accept_loss: bool) -> Result<Option<Tail>, Error> {
    let content = database.content();
    let Some(recorded) = Tail::read(database, stream)? else {
        remove_from(content, stream as u32)?;
        return Ok(None);
    };
    content.enable();
    let path = content.path(recorded.file);
    let len = match fs::metadata(&path) {
        Ok(file) => Some(file.len()),
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        Err(error) => return Err(Error::io(&path, error)),
    };
    if len.unwrap_or(0) < recorded.synced && !accept_loss {
        return Err(lost(&path, len, recorded.synced));
    }
    remove_from(content, recorded.file.saturating_add(FILE_STEP))?;
    let range = tail::redo_range(recorded.file);
    let redo = Cursor::new(database, tail::FAMILY, range.clone(), Direction::Forward, None);
    let redo = redo.collect::<Result<Vec<Row>, Error>>()?;
    if redo.is_empty() && len == Some(recorded.end) && recorded.synced == recorded.end {
        return Ok(Some(recorded));
    }
    let opened =
        if len.is_some() { OpenOptions::new().write(true).open(&path) } else { append::create(&path) };
    let end = opened.and_then(|file| replay(&file, recorded.end, &redo));
    let end = end.map_err(|error| Error::io(&path, error))?;
    let tail = Tail { file: recorded.file, end, synced: end };
    let mut out = WriteBatch::default();
    out.delete_range_cf(database.handle(tail::FAMILY), range.start, range.end);
    tail.write(database, &mut out, stream);
    database.write(out)?;
    Ok(Some(tail))
}

/// Writes the redo rows, cuts the file behind them or at `end`, and syncs it. Returns its length.
fn replay(file: &File, mut end: u64, redo: &[Row]) -> io::Result<u64> {
    for row in redo {
        let offset = tail::redo_offset(&row.key).ok_or(ErrorKind::InvalidData)?;
        end = end.max(offset.saturating_add(row.value.len() as u64));
        #[cfg(feature = "planted")]
        if crate::planted::is("redo-not-replayed") {
            continue;
        }
        file.write_all_at(&row.value, offset)?;
    }
    file.set_len(end)?;
    file.sync_all()?;
    Ok(end)
}

/// Removes the file `first` and its successors, whose rows never reached the disk.
fn remove_from(content: &ContentFiles, first: u32) -> Result<(), Error> {
    let numbers = (first..u32::MAX).step_by(FILE_STEP as usize);
    let unnamed: Vec<_> = numbers.map(|file| content.path(file)).take_while(|path| path.exists()).collect();
    // The last one goes first, so that an interruption leaves no gap at which the next search would stop.
    for path in unnamed.iter().rev() {
        let removed = fs::remove_file(path).and_then(|()| File::open(content.folder())?.sync_all());
        removed.map_err(|error| Error::io(path, error))?;
    }
    Ok(())
}

fn lost(path: &Path, len: Option<u64>, synced: u64) -> Error {
    let found = len.map_or("the file is missing".to_owned(), |len| format!("the file ends at byte {len}"));
    let reason = format!(
        "{found}, but {synced} bytes were acknowledged; to give up only the messages in the lost part, \
         extend the file with `truncate --size {synced}`"
    );
    Error::damaged(path.display().to_string(), reason)
}
