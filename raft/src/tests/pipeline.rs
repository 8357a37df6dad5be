//! Tests of the results that the replication pipeline reports to openraft.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::{self, StreamExt};
use openraft::network::RPCOption;
use openraft::raft::AppendEntriesRequest;
use openraft::{RaftNetworkFactory, RaftNetworkV2};
use parking_lot::Mutex;
use tokio::sync::Semaphore;

use super::{GROUP, entry};
use crate::codec::log_id;
use crate::counter::{self, LONG};
use crate::log::{Alive, Shared};
use crate::peers::network::Network;
use crate::peers::wire::{self, Appended, Rpc};
use crate::peers::{PeerClient, pipeline};
use crate::types::{Entry, LogId, Types, Vote};
use crate::{Call, Channel, NodeId, Transport};

/// A peer that accepts all entries, and responds to an empty request only when given a permit.
struct Peer {
    empties: Arc<Semaphore>,
    /// The number of entries in each request, in order of arrival.
    came: Arc<Mutex<Vec<usize>>>,
}

impl Transport for Peer {
    fn call(&self, _: NodeId, _: Channel, request: Vec<Bytes>) -> Call {
        let empties = Arc::clone(&self.empties);
        let came = Arc::clone(&self.came);
        Box::pin(async move {
            let (request, _) = wire::read_request(request.concat().into()).unwrap();
            let Rpc::Append(append) = request.call else { panic!("only entries are sent") };
            came.lock().push(append.entries.len());
            if append.entries.is_empty() {
                empties.acquire().await.unwrap().forget();
            }
            Ok(wire::response(&Appended::Success))
        })
    }
}

fn request(prev: LogId, entries: Vec<Entry>) -> AppendEntriesRequest<Types> {
    AppendEntriesRequest {
        vote: Vote::new(1, 1),
        prev_log_id: Some(prev),
        entries,
        leader_commit: Some(log_id(1, 1, 1)),
    }
}

/// The leader's side of a pipeline to a [`Peer`].
struct Sender {
    peer: crate::peers::network::Peer,
    shared: Arc<Shared>,
    empties: Arc<Semaphore>,
    came: Arc<Mutex<Vec<usize>>>,
    _folder: tempfile::TempDir,
}

impl Sender {
    async fn new(commit_notify_delay_ms: u64) -> Sender {
        let folder = tempfile::tempdir().unwrap();
        let store = counter::store(folder.path());
        let settings = crate::Settings { commit_notify_delay_ms, ..counter::settings(folder.path()) };
        let (shared, _log) =
            Shared::open(&store, GROUP, &settings, Alive::new().0, Default::default()).unwrap();
        let empties = Arc::new(Semaphore::new(0));
        let came = Arc::default();
        let transport = Arc::new(Peer { empties: Arc::clone(&empties), came: Arc::clone(&came) });
        let client = Arc::new(PeerClient::new(NodeId(1), store, transport, settings.snapshots));
        let peer = Network { client, shared: Arc::clone(&shared) }.new_client(2, &()).await;
        Sender { peer, shared, empties, came, _folder: folder }
    }
}

/// Returns entries, an empty request that ends at the same log ID, and more entries.
fn requests() -> [AppendEntriesRequest<Types>; 3] {
    [
        request(log_id(1, 1, 1), vec![entry(1, 2)]),
        request(log_id(1, 1, 2), Vec::new()),
        request(log_id(1, 1, 2), vec![entry(1, 3), entry(1, 4)]),
    ]
}

/// openraft dates an acknowledgement to the newest request with that log ID. A leader that was
/// suspended between two such requests would otherwise extend its lease wrongly and serve stale
/// reads.
#[tokio::test]
async fn a_response_does_not_acknowledge_later_requests() {
    let sender = Sender::new(0).await;
    let mut reply = pipeline::run(&sender.peer, stream::iter(requests()));
    let early = tokio::time::timeout(Duration::from_millis(200), reply.next()).await;
    assert!(early.is_err(), "{early:?}");
    assert_eq!(*sender.came.lock(), [1, 0, 2], "all three are in flight");
    sender.empties.add_permits(1);
    let mut responses = Vec::new();
    while let Some(response) = reply.next().await {
        responses.push(response.unwrap().unwrap().map(|last| last.index));
    }
    assert_eq!(responses, [Some(2), Some(4)]);
}

/// Returns entries, followed by the notification that they are committed.
fn entries_and_notification() -> [AppendEntriesRequest<Types>; 2] {
    let [entries, notification, _] = requests();
    [entries, AppendEntriesRequest { leader_commit: Some(log_id(1, 1, 2)), ..notification }]
}

type Responses<'a> = openraft::base::BoxStream<'a, pipeline::Reply>;

/// Returns the index that the next response acknowledges, or `None` on timeout.
async fn soon(reply: &mut Responses<'_>, within: Duration) -> Option<u64> {
    let response = tokio::time::timeout(within, reply.next()).await.ok()?;
    response.unwrap().unwrap().unwrap().map(|last| last.index)
}

/// A follower that is slower than the quorum must not seem to lag for as long as notifications wait.
#[tokio::test]
async fn a_waiting_commit_notification_withholds_no_acknowledgement() {
    let sender = Sender::new(60_000).await;
    let mut reply = pipeline::run(&sender.peer, stream::iter(entries_and_notification()));
    assert_eq!(soon(&mut reply, LONG).await, Some(2));
    assert_eq!(soon(&mut reply, Duration::from_millis(200)).await, None);
    assert_eq!(*sender.came.lock(), [1]);
}

#[tokio::test]
async fn a_further_entry_does_not_wait_for_the_delay() {
    let sender = Sender::new(600_000).await;
    let [entries, _, more] = requests();
    let mut reply = pipeline::run(&sender.peer, stream::iter([entries, more]));
    assert_eq!(soon(&mut reply, LONG).await, Some(2));
    sender.shared.appended.send_replace(3);
    assert_eq!(soon(&mut reply, LONG).await, Some(4));
    assert_eq!(*sender.came.lock(), [1, 2]);
}

#[tokio::test]
async fn a_commit_notification_is_sent_after_the_delay() {
    let sender = Sender::new(50).await;
    sender.empties.add_permits(1);
    let replies = pipeline::run(&sender.peer, stream::iter(entries_and_notification()));
    tokio::time::timeout(LONG, replies.count()).await.unwrap();
    assert_eq!(*sender.came.lock(), [1, 0]);
}

#[tokio::test]
async fn an_awaited_commit_notification_is_sent_at_once() {
    let sender = Sender::new(600_000).await;
    sender.empties.add_permits(1);
    let mut reply = pipeline::run(&sender.peer, stream::iter(entries_and_notification()));
    assert_eq!(soon(&mut reply, LONG).await, Some(2));
    // The peer knows already that this entry is committed.
    sender.shared.awaits(1);
    assert_eq!(soon(&mut reply, Duration::from_millis(200)).await, None);
    sender.shared.awaits(2);
    assert_eq!(soon(&mut reply, LONG).await, Some(2));
    assert_eq!(*sender.came.lock(), [1, 0]);
}

/// openraft counts a heartbeat only when its stream has ended.
#[tokio::test]
async fn the_stream_of_a_heartbeat_ends_without_a_delay() {
    let sender = Sender::new(600_000).await;
    sender.empties.add_permits(1);
    let [_, heartbeat, _] = requests();
    let replies = pipeline::run(&sender.peer, stream::iter([heartbeat]));
    assert_eq!(tokio::time::timeout(LONG, replies.count()).await.unwrap(), 1);
}

/// openraft sends no further heartbeat to a peer while one is in flight.
#[tokio::test]
async fn a_heartbeat_without_a_response_is_abandoned() {
    let mut sender = Sender::new(0).await;
    let [_, heartbeat, _] = requests();
    let option = RPCOption::new(Duration::from_millis(50));
    let replies = sender.peer.stream_append(stream::iter([heartbeat]), option).await.unwrap();
    assert_eq!(tokio::time::timeout(LONG, replies.count()).await.unwrap(), 0);
}

#[tokio::test]
async fn replication_waits_for_a_silent_peer_until_the_replica_shuts_down() {
    let mut sender = Sender::new(0).await;
    let [_, probe, _] = requests();
    let input = stream::iter([probe]).chain(stream::poll_fn(|_| std::task::Poll::Pending));
    let option = RPCOption::new(Duration::from_millis(50));
    let mut replies = sender.peer.stream_append(input, option).await.unwrap();
    assert_eq!(soon(&mut replies, Duration::from_millis(200)).await, None);
    sender.shared.stopping.send_replace(true);
    assert_eq!(tokio::time::timeout(LONG, replies.count()).await.unwrap(), 0);
}
