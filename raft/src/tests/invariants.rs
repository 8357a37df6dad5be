//! An operation that would break a safety rule stops the group and changes nothing.

use std::io;
use std::sync::Arc;

use openraft::RaftLogReader;
use openraft::storage::{RaftLogStorage, RaftLogStorageExt, RaftStateMachine};

use super::{Folder, GROUP, all, append, entry, open, purge};
use crate::codec::{self, VoteRow, log_id};
use crate::counter::{self, Counter};
use crate::log::{Alive, LogStore};
use crate::peers::wire::{self, Append, Appended, Refused, Request, Rpc};
use crate::state::{Source, StateMachine};
use crate::types::{Entry, Payload, SnapshotMeta, Vote};
use crate::{Error, Node, NodeId};

/// Returns a log with a vote in term 2 and the entries 2 to 5, of which 3 is the last applied.
async fn log(dir: &Folder) -> LogStore {
    let mut log = open(&counter::store(dir.path()));
    log.save_vote(&Vote::new(2, 1)).await.unwrap();
    append(&mut log, (0..=5).map(|index| entry(2, index))).await;
    purge(&mut log, log_id(2, 1, 1)).await;
    log.shared.applied(3);
    log
}

async fn assert_stopped_and_unchanged(mut log: LogStore) {
    assert!(matches!(log.shared.fault.seen(), Some(Error::Invariant { .. })));
    assert_eq!(all(&mut log).await, [(2, 2), (2, 3), (2, 4), (2, 5)]);
    assert_eq!(log.get_log_reader().await.read_vote().await.unwrap(), Some(Vote::new(2, 1)));
}

#[tokio::test]
async fn appended_entries_must_be_consecutive() {
    for ids in [[(2, 7), (2, 8)], [(2, 5), (2, 6)], [(2, 6), (2, 8)], [(3, 6), (2, 7)]] {
        let dir = Folder::new();
        let mut log = log(&dir).await;
        log.blocking_append(ids.map(|(term, index)| entry(term, index))).await.unwrap_err();
        assert_stopped_and_unchanged(log).await;
    }
}

#[tokio::test]
async fn a_vote_cannot_go_back() {
    let dir = Folder::new();
    let mut log = log(&dir).await;
    log.save_vote(&Vote::new_committed(1, 9)).await.unwrap_err();
    assert_stopped_and_unchanged(log).await;
}

#[tokio::test]
async fn applied_entries_cannot_be_truncated() {
    let dir = Folder::new();
    let mut log = log(&dir).await;
    log.truncate_after(Some(log_id(2, 1, 2))).await.unwrap_err();
    assert_stopped_and_unchanged(log).await;
}

#[tokio::test]
async fn a_purge_cannot_go_back_or_pass_the_applied_index() {
    for index in [0, 4] {
        let dir = Folder::new();
        let mut log = log(&dir).await;
        log.purge(log_id(2, 1, index)).await.unwrap_err();
        assert_stopped_and_unchanged(log).await;
    }
}

async fn apply(state: &mut StateMachine, index: u64) -> io::Result<()> {
    let entry = Entry { log_id: log_id(1, 1, index), payload: Payload::Blank };
    state.apply(futures_util::stream::iter([Ok((entry, None))])).await
}

#[tokio::test]
async fn the_applied_index_neither_skips_nor_goes_back() {
    let dir = Folder::new();
    let log = open(&counter::store(dir.path()));
    let shared = Arc::clone(&log.shared);
    let machine = Box::new(Counter::new(7));
    let mut state = StateMachine::open(shared, machine, dir.path().to_owned(), Alive::new().0).unwrap();
    for index in 0..=2 {
        apply(&mut state, index).await.unwrap();
    }
    let older = SnapshotMeta { last_log_id: Some(log_id(1, 1, 1)), last_membership: Default::default() };
    let errors = [
        apply(&mut state, 2).await.unwrap_err(),
        apply(&mut state, 4).await.unwrap_err(),
        state.install_snapshot(&older, Source::File(dir.path().join("absent"))).await.unwrap_err(),
    ];
    for error in errors {
        assert!(matches!(error.downcast(), Ok(Error::Invariant { .. })));
    }
    assert_eq!(state.applied_state().await.unwrap().0, Some(log_id(1, 1, 2)));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_peer_that_sends_a_gap_is_refused_and_the_group_continues() {
    let dir = Folder::new();
    let node = Node::start(counter::store(dir.path()), NodeId(1), counter::settings(dir.path())).unwrap();
    node.join(GROUP, Box::new(Counter::new(7))).await.unwrap();
    let send = async |indexes: [u64; 2]| {
        let blank = |index| Entry { log_id: log_id(1, 2, index), payload: Payload::Blank };
        let rows = indexes.map(|index| bytes::Bytes::from(codec::encode_entry(&blank(index))));
        let append = Append {
            vote: VoteRow::from(&Vote::new_committed(1, 2)),
            prev: None,
            follows: false,
            commit: None,
            entries: indexes.into_iter().zip(rows.iter().map(|row| row.len().try_into().unwrap())).collect(),
            blobs: Vec::new(),
        };
        let request =
            wire::request(&Request { group: GROUP.0, call: Rpc::Append(append), remembered: None }, rows);
        wire::read_response::<Appended>(&node.serve(NodeId(2), request.concat().into()).await).unwrap()
    };
    for gap in [[0, 2], [1, 2]] {
        assert!(matches!(send(gap).await, Appended::Refused(Refused::Other(_))), "{gap:?}");
    }
    assert_eq!(send([0, 1]).await, Appended::Success);
    node.shutdown().await;
}
