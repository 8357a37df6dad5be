//! Tests of the log store and the state machine as openraft drives them.

mod blob_cache;
mod fixtures;
mod invariants;
mod log;
mod pipeline;
mod suite;

use std::fs::File;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, Instant};

use bytes::Bytes;
use estafette_storage::Store;
use openraft::storage::{RaftLogStorage, RaftLogStorageExt};

use crate::codec::log_id;
use crate::counter::{self, LONG};
use crate::log::{Alive, LogStore, Shared};
use crate::types::{Command, Commands, Entry, EntryData, LogId, Payload, PendingBlob};
use crate::{GroupId, NewBlob};

const GROUP: GroupId = GroupId::shard(0);

/// A store's directory, which waits on drop until the store has closed. A commit callback may hold
/// the last handle, and RocksDB aborts if the process exits while another thread is closing it.
struct Folder(tempfile::TempDir);

impl Folder {
    fn new() -> Folder {
        Folder(tempfile::tempdir().unwrap())
    }

    fn path(&self) -> &Path {
        self.0.path()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        if std::thread::panicking() {
            return;
        }
        // The lock is released after the database has closed.
        let lock = File::open(self.path().join("LOCK")).unwrap();
        let start = Instant::now();
        while lock.try_lock().is_err() {
            assert!(start.elapsed() < LONG, "the store stays open");
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}

/// Opens the group's log as at startup.
fn open(store: &Store) -> LogStore {
    let settings = counter::settings(store.dir());
    Shared::open(store, GROUP, &settings, Alive::new().0, Default::default()).unwrap().1
}

/// Returns the blob of an entry.
fn blob(term: u64, index: u64) -> NewBlob {
    let chunks = vec![Bytes::from(format!("body of {index} in {term}\r\n").repeat(20))];
    NewBlob::of(chunks)
}

/// Returns an entry with one command and one blob.
fn entry(term: u64, index: u64) -> Entry {
    let blob = blob(term, index);
    let command = Command { payload: Bytes::copy_from_slice(&index.to_be_bytes()), blobs: vec![blob.hash()] };
    let commands = Commands {
        time_ms: 1_000_000 + index,
        time_in_doubt: false,
        seed: [7; 16],
        list: vec![command],
        directive: None,
    };
    let payload = Payload::Normal(EntryData {
        commands: Arc::new(commands),
        blobs: vec![PendingBlob { blob, by: None }],
    });
    Entry { log_id: log_id(term, 1, index), payload }
}

async fn append(log: &mut LogStore, entries: impl IntoIterator<Item = Entry>) {
    let entries: Vec<Entry> = entries.into_iter().collect();
    log.blocking_append(entries).await.unwrap();
}

/// Purges the log as openraft does: after the state machine has reached that entry.
async fn purge(log: &mut LogStore, up_to: LogId) {
    log.shared.readable.send_replace(up_to.index);
    log.purge(up_to).await.unwrap();
}

/// Returns the term and index of all entries, and checks their payloads.
async fn all(log: &mut LogStore) -> Vec<(u64, u64)> {
    use openraft::RaftLogReader;
    let state = log.get_log_state().await.unwrap();
    let entries = log.get_log_reader().await.try_get_log_entries(..).await.unwrap();
    let found: Vec<_> = entries
        .iter()
        .map(|found| {
            let term = found.log_id.leader_id.term;
            let index = found.log_id.index;
            if let (Payload::Normal(found), Payload::Normal(made)) =
                (&found.payload, entry(term, index).payload)
            {
                assert_eq!(found.commands, made.commands);
            }
            (term, index)
        })
        .collect();
    let last = state.last_log_id.map(|id| (id.leader_id.term, id.index));
    let purged = state.last_purged_log_id.map(|id| (id.leader_id.term, id.index));
    assert_eq!(last, found.last().copied().or(purged));
    found
}
