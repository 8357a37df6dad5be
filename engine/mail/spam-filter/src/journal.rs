//! The journal of events that are not replicated yet. It is kept in memory, and in files for
//! recovery after a crash.
//!
//! Events are appended to segments. A segment is one file and one Raft proposal. Its random name
//! makes the proposal idempotent, so a segment must not grow after it was taken. A record consists
//! of a length, a CRC-32C, and the events of one write.
//!
//! The journal never calls fsync and never causes mail to be rejected. If a file cannot be written,
//! its segment is kept in memory only. A thread of its own writes the files, so that a stalled disk
//! blocks no session.

use super::stats::count_lost;
use estafette_spam_checks::state::Event;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::fs::{self, File};
use std::hash::{BuildHasher, RandomState};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver, SyncSender};
use std::time::Instant;

/// The initial capacity of a record buffer.
const RECORD_USUAL_BYTES: usize = 2048;
/// The size at which a segment is closed, far below the size limit of a proposal.
const SEGMENT_FULL_BYTES: usize = 1024 * 1024;
/// The most closed segments. Further events are dropped, which only makes the filter less accurate.
const SEGMENTS_MAX: usize = 128;
/// The backlog at which events about rejected clients are dropped, so that a connection flood
/// cannot displace more valuable events.
const SEGMENTS_BACKLOG: usize = 8;
/// The most records that wait for the disk. Further ones are kept in memory only.
const UNWRITTEN_MAX: usize = 1024;
/// The file mode. Events contain subjects and message excerpts.
const OWNER_ALONE: u32 = 0o600;

/// Events that are proposed together.
pub(crate) struct Segment {
    /// A random number that identifies the segment for deduplication.
    pub(crate) name: u64,
    pub(crate) events: Vec<Event>,
    /// The creation time, or `None` for a segment that was recovered from disk.
    pub(crate) begun: Option<Instant>,
    /// The sequence number, which begins the name of the file.
    number: u64,
}

/// A request to the thread that writes the files. A file is given by its name.
enum Order {
    Append(String, Vec<u8>),
    /// Deletes a file, and then drops the sender.
    Remove(String, mpsc::Sender<()>),
}

/// The segment that receives new events.
struct Open {
    segment: Segment,
    bytes: usize,
}

#[derive(Default)]
struct Segments {
    closed: VecDeque<Segment>,
    open: Option<Open>,
    /// The sequence number of the newest file.
    last_number: u64,
}

/// The queue of segments. The default journal has no directory and is kept in memory only.
#[derive(Default)]
pub(crate) struct Journal {
    writer: Option<SyncSender<Order>>,
    segments: Mutex<Segments>,
}

impl Journal {
    /// Opens the journal in `folder`, and recovers the segments of an earlier run. Blocks.
    pub(crate) fn open(folder: PathBuf) -> Journal {
        let listed = fs::read_dir(&folder).inspect_err(|error| {
            if error.kind() != io::ErrorKind::NotFound {
                tracing::warn!(folder = %folder.display(), %error, "cannot list the filter journal");
            }
        });
        let entries = listed.into_iter().flatten().filter_map(count_error).map(|entry| entry.path());
        let mut left: Vec<_> = entries.filter_map(|path| Some((number_and_name(&path)?, path))).collect();
        left.sort_unstable();
        let mut segments = Segments::default();
        for ((number, name), path) in left {
            segments.last_number = number;
            let Some(bytes) = count_error(fs::read(&path)) else { continue };
            let mut rest = bytes.as_slice();
            let events = std::iter::from_fn(|| take_record(&mut rest)).flatten().collect();
            if !rest.is_empty() {
                tracing::warn!(file = %path.display(), bytes = rest.len(), "filter journal segment is truncated or corrupt, ignoring its tail");
            }
            segments.closed.push_back(Segment { name, events, begun: None, number });
        }
        let (writer, orders) = mpsc::sync_channel(UNWRITTEN_MAX);
        let thread = std::thread::Builder::new().name("filter-journal".to_owned());
        let started = count_error(thread.spawn(move || write_files(&folder, &orders)));
        Journal { writer: started.map(|_| writer), segments: Mutex::new(segments) }
    }

    /// Appends events. They survive a process crash as soon as the thread has written them, unless the
    /// backlog has reached [`SEGMENTS_MAX`] or [`UNWRITTEN_MAX`].
    pub(crate) fn write(&self, events: Vec<Event>) {
        let record = record(&events);
        let mut segments = self.segments.lock();
        if segments.closed.len() >= SEGMENTS_MAX {
            return count_lost(events.len());
        }
        let mut open = segments.open.take().unwrap_or_else(|| segments.begin());
        open.bytes += record.len();
        if let Some(writer) = &self.writer {
            let sent = writer.try_send(Order::Append(open.segment.file_name(), record));
            count_error(sent.map_err(|_| io::Error::other("the disk does not keep up")));
        }
        open.segment.events.extend(events);
        if open.bytes < SEGMENT_FULL_BYTES {
            segments.open = Some(open);
        } else {
            segments.closed.push_back(open.segment);
        }
    }

    /// Returns the number of segments that await replication.
    pub(crate) fn waiting(&self) -> usize {
        let segments = self.segments.lock();
        segments.closed.len() + usize::from(segments.open.is_some())
    }

    /// Returns whether low-priority events should be dropped.
    pub(crate) fn is_backlogged(&self) -> bool {
        self.waiting() >= SEGMENTS_BACKLOG
    }

    /// Takes the oldest segment. The caller must remove it or put it back.
    pub(crate) fn take(&self) -> Option<Segment> {
        let mut segments = self.segments.lock();
        segments.closed.pop_front().or_else(|| Some(segments.open.take()?.segment))
    }

    /// Returns a segment to the front of the queue.
    pub(crate) fn put_back(&self, segment: Segment) {
        self.segments.lock().closed.push_front(segment);
    }

    /// Returns a function that deletes the file of a replicated segment. That function blocks.
    pub(crate) fn removal(&self, segment: Segment) -> impl FnOnce() + use<> {
        let writer = self.writer.clone();
        move || {
            let (done, removed) = mpsc::channel();
            if writer.is_some_and(|writer| writer.send(Order::Remove(segment.file_name(), done)).is_ok()) {
                let _ = removed.recv();
            }
        }
    }
}

impl Segments {
    fn begin(&mut self) -> Open {
        self.last_number = self.last_number.saturating_add(1);
        let number = self.last_number;
        let name = RandomState::new().hash_one(number);
        Open { segment: Segment { name, events: Vec::new(), begun: Some(Instant::now()), number }, bytes: 0 }
    }
}

impl Segment {
    fn file_name(&self) -> String {
        format!("{}-{}", self.number, self.name)
    }
}

/// Carries out the orders until the journal is dropped.
fn write_files(folder: &Path, orders: &Receiver<Order>) {
    let mut open_name = String::new();
    let mut open_file = None;
    for order in orders {
        match order {
            Order::Append(name, record) => {
                if name != open_name {
                    open_file = count_error(create(&folder.join(&name)));
                    open_name = name;
                }
                // Stop using the file after a failed write: records after a partial one are unreadable.
                open_file.take_if(|file| count_error(file.write_all(&record)).is_none());
            }
            Order::Remove(name, _done) => {
                open_file.take_if(|_| name == open_name);
                let path = folder.join(name);
                if path.exists() {
                    count_error(fs::remove_file(path));
                }
            }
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

fn count_error<T>(done: io::Result<T>) -> Option<T> {
    let event = |error| {
        tracing::debug!(%error, "filter journal I/O error");
        metrics::counter!("estafette_filter_journal_errors_total").increment(1);
    };
    done.map_err(event).ok()
}

fn number_and_name(path: &Path) -> Option<(u64, u64)> {
    let (number, name) = path.file_name()?.to_str()?.split_once('-')?;
    Some((number.parse().ok()?, name.parse().ok()?))
}

fn record(events: &[Event]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(RECORD_USUAL_BYTES);
    estafette_record::encode_into(events, &mut bytes);
    let length = u32::try_from(bytes.len()).unwrap_or(u32::MAX);
    [&length.to_le_bytes()[..], &crc32c::crc32c(&bytes).to_le_bytes(), &bytes].concat()
}

/// Returns `None` at the end of the input, and for a truncated or corrupt record.
fn take_record(bytes: &mut &[u8]) -> Option<Vec<Event>> {
    let (length, rest) = bytes.split_first_chunk()?;
    let (sum, rest) = rest.split_first_chunk()?;
    let (events, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    if crc32c::crc32c(events) != u32::from_le_bytes(*sum) {
        return None;
    }
    let events = estafette_record::decode(events).ok()?;
    *bytes = rest;
    Some(events)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(bytes: usize) -> Vec<Event> {
        vec![Event::ComplaintWithdrawn(7, "x".repeat(bytes))]
    }

    fn all(journal: &Journal) -> Vec<(u64, Vec<Event>)> {
        std::iter::from_fn(|| journal.take()).map(|segment| (segment.name, segment.events)).collect()
    }

    /// Returns once the thread has carried out all earlier orders.
    fn await_writes(journal: &Journal) {
        journal.removal(Segments::default().begin().segment)();
    }

    #[test]
    fn a_stalled_disk_blocks_no_writer() {
        let (writer, _unread) = mpsc::sync_channel(UNWRITTEN_MAX);
        let journal = Journal { writer: Some(writer), ..Journal::default() };
        (0..2 * UNWRITTEN_MAX).for_each(|_| journal.write(event(1)));
        assert_eq!(journal.take().unwrap().events.len(), 2 * UNWRITTEN_MAX);
    }

    #[test]
    fn recovery_keeps_segment_order_and_names() {
        let top = tempfile::tempdir().unwrap();
        let open = || Journal::open(top.path().join("notes"));
        let journal = open();
        let mut handed = Vec::new();
        for bytes in 0..12 {
            journal.write(event(bytes));
            handed.extend(all(&journal));
        }
        await_writes(&journal);
        let journal = open();
        journal.removal(journal.take().unwrap())();
        journal.write(event(99));
        await_writes(&journal);
        let found = all(&open());
        assert_eq!((&found[..11], &found[11].1), (&handed[1..], &event(99)));
    }

    #[test]
    fn a_taken_segment_gets_no_more_events() {
        let journal = Journal::default();
        journal.write(event(1));
        journal.put_back(journal.take().unwrap());
        journal.write(event(2));
        let (names, events): (Vec<_>, Vec<_>) = all(&journal).into_iter().unzip();
        assert!(events == [event(1), event(2)] && names[0] != names[1]);
    }

    #[test]
    fn truncated_or_corrupt_records_are_rejected() {
        let whole = record(&event(20));
        assert_eq!(take_record(&mut &whole[..]), Some(event(20)));
        for at in 0..whole.len() {
            let mut damaged = whole.clone();
            damaged[at] ^= 1;
            assert_eq!((take_record(&mut &whole[..at]), take_record(&mut &damaged[..])), (None, None));
        }
    }

    /// A segment must never exceed the size limit of a proposal, however large its events are.
    #[test]
    fn segments_are_bounded_by_bytes_and_need_no_disk() {
        let journal = Journal::open("/dev/null/notes".into());
        (0..2 * SEGMENTS_MAX + 2).for_each(|_| journal.write(event(SEGMENT_FULL_BYTES / 2)));
        assert!(journal.is_backlogged());
        assert_eq!(
            all(&journal).iter().map(|(_, events)| events.len()).collect::<Vec<_>>(),
            [2; SEGMENTS_MAX]
        );
    }
}
