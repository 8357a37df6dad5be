//! Notes that the other nodes have not been told yet: in memory, and in files for the run after a crash.
//!
//! Notes are written on pages. A page is one file and one proposal, and has a name by which the traffic group takes it once,
//! however often it is proposed; so a page that was handed out gets no more notes. A record is a version, a length, a CRC-32C, and notes
//! that were made together.
//!
//! Must not: sync, or refuse mail. A page whose file cannot be written is in memory alone.

use super::stats::count_lost;
use estafette_filter::memory::Note;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::time::Instant;

const RECORD_VERSION: u8 = 1;
/// Few records are longer.
const RECORD_USUAL_BYTES: usize = 2048;
/// At which a page is closed: far below what a proposal may have.
const PAGE_FULL_BYTES: usize = 1024 * 1024;
/// Pages that wait; past it further notes are lost, which only makes the filter know less.
const PAGES_MAX: usize = 128;
/// From which on notes that anybody can cause are left out: no crowd at the door keeps what matters from being noted.
const PAGES_CROWDED: usize = 8;
/// Notes hold subjects and excerpts.
const OWNER_ALONE: u32 = 0o600;

/// Notes that are proposed together.
pub(crate) struct Page {
    /// Drawn by chance.
    pub(crate) name: u64,
    pub(crate) notes: Vec<Note>,
    /// `None`: in an earlier run.
    pub(crate) begun: Option<Instant>,
    path: Option<PathBuf>,
}

/// The page that is written on.
struct Open {
    page: Page,
    file: Option<File>,
    bytes: usize,
}

#[derive(Default)]
struct Pages {
    closed: VecDeque<Page>,
    open: Option<Open>,
    /// Files are numbered in order.
    last_number: u64,
}

/// See the module. By default it has no files.
#[derive(Default)]
pub(crate) struct Journal {
    folder: Option<PathBuf>,
    pages: Mutex<Pages>,
}

impl Journal {
    /// With the pages that an earlier run has left in a folder. Blocks.
    pub(crate) fn open(folder: PathBuf) -> Journal {
        let listed = fs::read_dir(&folder).inspect_err(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::warn!(folder = %folder.display(), %error, "notes of the mail filter cannot be listed");
            }
        });
        let entries = listed.into_iter().flatten().filter_map(noting_fault).map(|entry| entry.path());
        let mut left: Vec<_> = entries.filter_map(|path| Some((number_and_name(&path)?, path))).collect();
        left.sort_unstable();
        let mut pages = Pages::default();
        for ((number, name), path) in left {
            pages.last_number = number;
            let Some(bytes) = noting_fault(fs::read(&path)) else { continue };
            let mut rest = bytes.as_slice();
            let notes = std::iter::from_fn(|| take_record(&mut rest)).flatten().collect();
            if !rest.is_empty() {
                tracing::warn!(file = %path.display(), bytes = rest.len(), "the last notes of the mail filter cannot be read");
            }
            pages.closed.push_back(Page { name, notes, begun: None, path: Some(path) });
        }
        Journal { folder: Some(folder), pages: Mutex::new(pages) }
    }

    /// When this returns, the notes outlive the process, unless the disk refused them or [`PAGES_MAX`] wait.
    pub(crate) fn write(&self, notes: Vec<Note>) {
        let record = record(&notes);
        let mut pages = self.pages.lock();
        if pages.closed.len() >= PAGES_MAX {
            return count_lost(notes.len());
        }
        let mut open = pages.open.take().unwrap_or_else(|| self.begin(&mut pages));
        // After half a record no other could be read.
        open.file.take_if(|file| noting_fault(file.write_all(&record)).is_none());
        open.bytes += record.len();
        open.page.notes.extend(notes);
        if open.bytes < PAGE_FULL_BYTES {
            pages.open = Some(open);
        } else {
            pages.closed.push_back(open.page);
        }
    }

    fn begin(&self, pages: &mut Pages) -> Open {
        pages.last_number = pages.last_number.saturating_add(1);
        let (number, name) = (pages.last_number, RandomState::new().hash_one(pages.last_number));
        let path = self.folder.as_ref().map(|folder| folder.join(format!("{number}-{name}")));
        let file = path.as_deref().and_then(|path| noting_fault(create(path)));
        let path = path.filter(|_| file.is_some());
        Open { page: Page { name, notes: Vec::new(), begun: Some(Instant::now()), path }, file, bytes: 0 }
    }

    /// Pages that wait.
    pub(crate) fn waiting(&self) -> usize {
        let pages = self.pages.lock();
        pages.closed.len() + usize::from(pages.open.is_some())
    }

    /// Much waits.
    pub(crate) fn is_crowded(&self) -> bool {
        self.waiting() >= PAGES_CROWDED
    }

    /// Hands out the oldest page. It is to be removed, or put back.
    pub(crate) fn take(&self) -> Option<Page> {
        let mut pages = self.pages.lock();
        pages.closed.pop_front().or_else(|| Some(pages.open.take()?.page))
    }

    /// It is the next again.
    pub(crate) fn put_back(&self, page: Page) {
        self.pages.lock().closed.push_front(page);
    }
}

impl Page {
    /// The others have it. Blocks.
    pub(crate) fn remove(self) {
        if let Some(path) = self.path {
            noting_fault(fs::remove_file(path));
        }
    }
}

fn create(path: &Path) -> io::Result<File> {
    let create = || File::options().write(true).create_new(true).mode(OWNER_ALONE).open(path);
    match (create(), path.parent()) {
        (Err(error), Some(folder)) if error.kind() == io::ErrorKind::NotFound => {
            fs::create_dir(folder).and_then(|()| create())
        }
        (file, _) => file,
    }
}

fn noting_fault<T>(done: io::Result<T>) -> Option<T> {
    let note = |error| {
        tracing::debug!(%error, "a file with notes of the mail filter cannot be used");
        metrics::counter!("estafette_filter_journal_errors_total").increment(1);
    };
    done.map_err(note).ok()
}

fn number_and_name(path: &Path) -> Option<(u64, u64)> {
    let (number, name) = path.file_name()?.to_str()?.split_once('-')?;
    Some((number.parse().ok()?, name.parse().ok()?))
}

fn record(notes: &[Note]) -> Vec<u8> {
    // Plain values into memory: this cannot fail.
    let notes = postcard::to_extend(notes, Vec::with_capacity(RECORD_USUAL_BYTES)).unwrap_or_default();
    let length = u32::try_from(notes.len()).unwrap_or(u32::MAX);
    [&[RECORD_VERSION][..], &length.to_le_bytes(), &crc32c::crc32c(&notes).to_le_bytes(), &notes].concat()
}

/// `None` at the end, and for one that is not whole.
fn take_record(bytes: &mut &[u8]) -> Option<Vec<Note>> {
    let (length, rest) = bytes.strip_prefix(&[RECORD_VERSION])?.split_first_chunk()?;
    let (sum, rest) = rest.split_first_chunk()?;
    let (notes, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    if crc32c::crc32c(notes) != u32::from_le_bytes(*sum) {
        return None;
    }
    let notes = postcard::from_bytes(notes).ok()?;
    *bytes = rest;
    Some(notes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn note(bytes: usize) -> Vec<Note> {
        vec![Note::Judged { id: "id".to_owned(), trace: vec![7; bytes] }]
    }

    fn all(journal: &Journal) -> Vec<(u64, Vec<Note>)> {
        std::iter::from_fn(|| journal.take()).map(|page| (page.name, page.notes)).collect()
    }

    #[test]
    fn the_next_run_has_what_was_not_removed_in_order_and_by_its_names() {
        let top = tempfile::tempdir().unwrap();
        let open = || Journal::open(top.path().join("notes"));
        let (journal, mut handed) = (open(), Vec::new());
        for bytes in 0..12 {
            journal.write(note(bytes));
            handed.extend(all(&journal));
        }
        let journal = open();
        journal.take().unwrap().remove();
        journal.write(note(99));
        let found = all(&open());
        assert_eq!((&found[..11], &found[11].1), (&handed[1..], &note(99)));
    }

    #[test]
    fn a_page_that_was_handed_out_gets_no_more_notes() {
        let journal = Journal::default();
        journal.write(note(1));
        journal.put_back(journal.take().unwrap());
        journal.write(note(2));
        let (names, notes): (Vec<_>, Vec<_>) = all(&journal).into_iter().unzip();
        assert!(notes == [note(1), note(2)] && names[0] != names[1]);
    }

    #[test]
    fn no_record_is_believed_that_is_cut_or_damaged() {
        let whole = record(&note(20));
        assert_eq!(take_record(&mut &whole[..]), Some(note(20)));
        for at in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[at] ^= 1;
            assert_eq!((take_record(&mut &whole[..at]), take_record(&mut &damaged[..])), (None, None));
        }
    }

    /// Notes were bounded by their number: 2,000 marks made a proposal that was too large, and was tried for ever.
    #[test]
    fn pages_are_bounded_by_bytes_and_need_no_disk() {
        let journal = Journal::open("/dev/null/notes".into());
        (0..2 * PAGES_MAX + 2).for_each(|_| journal.write(note(PAGE_FULL_BYTES / 2)));
        assert!(journal.is_crowded());
        assert_eq!(all(&journal).iter().map(|(_, notes)| notes.len()).collect::<Vec<_>>(), [2; PAGES_MAX]);
    }
}
