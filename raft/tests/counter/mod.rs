//! A test state machine that counts how often it has seen each ID, and test helpers.
#![allow(dead_code, unreachable_pub)] // Not every test uses all of it.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing)]

use std::ops::Range;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

use bytes::Bytes;
use estafette_raft::{
    Context, Error, Group, GroupId, Machine, MachineError, NewBlob, Node, NodeId, Proposal, Settings,
};
use estafette_storage::{BlobHash, Direction, Family, Read, Store, Transaction, prefix_range};
use futures_util::FutureExt;
use tokio::sync::oneshot;

/// The timeout of every wait in the tests.
pub const LONG: Duration = Duration::from_secs(30);

/// Its rows are: scope (u32 BE) ‖ ID (u64 BE) → count (u64) ‖ time ‖ index ‖ ordinal ‖ seed.
pub struct Counter {
    pub scope: u32,
    /// The number of distinct IDs, published by `written`.
    pub seen: Arc<AtomicU64>,
    now: u64,
    /// The state machine's end of a [`Hold`].
    held: Option<(oneshot::Sender<()>, mpsc::Receiver<()>)>,
}

/// Blocks the state machine in the command [`HELD`] until dropped.
pub struct Hold {
    begun: oneshot::Receiver<()>,
    _until_dropped: mpsc::Sender<()>,
}

impl Hold {
    /// Waits until the state machine is blocked.
    pub async fn begun(&mut self) {
        tokio::time::timeout(LONG, &mut self.begun).await.unwrap().unwrap();
    }
}

impl Counter {
    pub fn new(scope: u32) -> Self {
        Self { scope, seen: Arc::default(), now: 0, held: None }
    }

    /// Creates a state machine that can be blocked once. It needs a multi-threaded runtime.
    pub fn with_hold(scope: u32) -> (Self, Hold) {
        let (begins, begun) = oneshot::channel();
        let (hold, let_go) = mpsc::channel();
        (Self { held: Some((begins, let_go)), ..Self::new(scope) }, Hold { begun, _until_dropped: hold })
    }

    pub fn key(scope: u32, id: u64) -> Vec<u8> {
        [&scope.to_be_bytes()[..], &id.to_be_bytes()].concat()
    }
}

/// A command that makes the machine fail.
pub const POISON: u64 = u64::MAX;
/// A command that makes the machine panic.
pub const PANIC: u64 = u64::MAX - 1;
/// A command that writes a row, rolls back and is rejected.
pub const REFUSED: u64 = u64::MAX - 2;
/// A command that meets an error of the disk.
pub const UNREADABLE: u64 = u64::MAX - 4;
/// A command that blocks while the [`Hold`] exists.
pub const HELD: u64 = u64::MAX - 3;

impl Machine for Counter {
    fn apply(
        &mut self,
        context: &Context,
        command: &[u8],
        blobs: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        let id = command.get(..8).and_then(|id| id.try_into().ok()).map(u64::from_be_bytes);
        let id = id.ok_or(MachineError::BadCommand { tag: 0 })?;
        let savepoint = tx.savepoint();
        let key = Self::key(self.scope, id);
        let count = tx.read(Family::Row, &key)?.map_or(0, |row| number(&row));
        let mut row = (count + 1).to_be_bytes().to_vec();
        row.extend(context.time_ms.to_be_bytes());
        row.extend(context.index.to_be_bytes());
        row.extend(context.ordinal.to_be_bytes());
        row.extend(context.seed);
        tx.put(Family::Row, key, row);
        match id {
            POISON => return Err(MachineError::Inconsistent("poison")),
            UNREADABLE => return Err(estafette_storage::Error::Database { reason: "I/O".into() }.into()),
            HELD => {
                let (begins, let_go) = self.held.take().unwrap();
                // Let the runtime move this thread's other tasks and timers elsewhere.
                tokio::task::block_in_place(move || {
                    let _ = begins.send(());
                    let _ = let_go.recv();
                });
            }
            PANIC => panic!("a mistake in the machine"),
            REFUSED => {
                tx.rollback_to(savepoint);
                return Ok(Bytes::from_static(b"refused"));
            }
            _ => {}
        }
        for blob in blobs {
            tx.add_blob_ref(*blob, self.scope, 1);
        }
        self.now += u64::from(count == 0);
        Ok(Bytes::copy_from_slice(&(count + 1).to_be_bytes()))
    }

    fn scratch(&self, _: &[u8]) -> Option<Box<dyn Machine>> {
        Some(Box::new(Self::new(self.scope)))
    }

    fn written(&mut self) {
        self.seen.store(self.now, Ordering::SeqCst);
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        vec![(Family::Row, prefix_range(&self.scope.to_be_bytes()))]
    }

    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError> {
        let range = prefix_range(&self.scope.to_be_bytes());
        self.now = rows.scan(Family::Row, range, Direction::Forward)?.count() as u64;
        self.written();
        Ok(())
    }
}

pub fn number(bytes: &[u8]) -> u64 {
    u64::from_be_bytes(bytes[..8].try_into().unwrap())
}

pub fn command(id: u64) -> Proposal {
    Proposal { command: Bytes::copy_from_slice(&id.to_be_bytes()), blobs: Vec::new() }
}

pub fn with_blob(id: u64, blob: &[u8]) -> Proposal {
    let chunks = vec![Bytes::copy_from_slice(blob)];
    Proposal { blobs: vec![NewBlob::of(chunks)], ..command(id) }
}

pub fn store(folder: &Path) -> Store {
    let settings = estafette_storage::Settings { cache_bytes: 8 << 20, ..Default::default() };
    Store::open(folder, settings).unwrap()
}

pub fn settings(folder: &Path) -> Settings {
    Settings::new(folder.join("snapshots"))
}

/// Starts a node with one group, and waits until the group is ready.
pub async fn one(folder: &Path, settings: Settings) -> (Store, Node, Group) {
    one_of(store(folder), settings, Counter::new(7)).await
}

/// Like [`one`], with the given store and state machine.
pub async fn one_of(store: Store, settings: Settings, machine: Counter) -> (Store, Node, Group) {
    let node = Node::start(store.clone(), NodeId(1), settings).unwrap();
    let group = node.open(GroupId::shard(0), Box::new(machine)).await.unwrap();
    group.ready().await.unwrap();
    // The cached leader lags slightly, and `queued` polls a proposal only once.
    until("the node knows that it leads", || group.is_leader()).await;
    (store, node, group)
}

/// Returns how often the state machine has seen an ID.
pub fn count(store: &Store, scope: u32, id: u64) -> u64 {
    store.read(Family::Row, &Counter::key(scope, id)).unwrap().map_or(0, |row| number(&row))
}

/// Queues a proposal on a sole voter, and returns the future of its response.
pub fn queued(group: &Group, proposal: Proposal) -> impl Future<Output = Result<Bytes, Error>> + use<> {
    let group = group.clone();
    let mut answer = Box::pin(async move { group.propose(proposal).await });
    let early = answer.as_mut().now_or_never();
    assert!(early.is_none(), "it does not wait: {early:?}");
    answer
}

/// Polls until `holds` returns true, and panics after [`LONG`].
pub async fn until(what: &str, holds: impl Fn() -> bool) {
    let start = Instant::now();
    while !holds() {
        assert!(start.elapsed() < LONG, "{what}: not within {LONG:?}");
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

/// Proposes all IDs concurrently and waits for the responses.
pub async fn propose_all(group: &Group, ids: Range<u64>) {
    let tasks: Vec<_> = ids
        .map(|id| {
            let group = group.clone();
            tokio::spawn(async move { group.propose(command(id)).await.unwrap() })
        })
        .collect();
    for task in tasks {
        task.await.unwrap();
    }
}
