//! Leases on queue entries, which keep two nodes from sending the same message when the leadership
//! of a shard changes (decision 015).
//!
//! - A lease is a row beside the entry, and is acquired through the Raft log in batches. It is
//!   valid for [`LeaseSettings::lease`] on the holder's monotonic clock, counted from before the
//!   proposal. The holder renews it if the work takes longer.
//! - A node takes over another node's lease after seeing it unchanged for longer than that, on its
//!   own monotonic clock. Clocks of different nodes are never compared, so a step of the wall clock
//!   is harmless.
//! - A group with a single voter uses no leases.
//!
//! This module neither starts nor performs deliveries.

use estafette_mailstore::Shards;
use estafette_queue::{Command, EntryId, EntryKey, LeaseRow, read};
use estafette_raft::NodeId;
use estafette_storage::Store;
use estafette_types::ShardId;
use futures_util::future::join_all;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};

/// The number of entries that are leased in advance, so that they share one log entry.
pub(super) const AHEAD: usize = 64;

/// The time that a stopping node spends on releasing its leases.
const RELEASE_MAX: Duration = Duration::from_secs(2);

/// The parameters of queue leases.
#[derive(Clone, Copy, Debug)]
pub struct LeaseSettings {
    /// This node.
    pub node: NodeId,
    /// The duration of a lease.
    pub lease: Duration,
    /// Whether to use leases even with a single voter. This is meant for tests.
    pub always: bool,
}

impl Default for LeaseSettings {
    fn default() -> LeaseSettings {
        LeaseSettings { node: NodeId(1), lease: Duration::from_secs(60), always: false }
    }
}

impl LeaseSettings {
    /// The time after which an unrenewed lease may be taken over. The margin covers clock drift.
    fn taken_over_after(&self) -> Duration {
        self.lease + self.lease / 6
    }
}

/// The permission to process an entry. It never expires if the shard needs no leases.
#[derive(Debug, Default)]
pub(super) struct Hold(Mutex<Option<Lease>>);

#[derive(Clone, Copy, Debug)]
struct Lease {
    token: u64,
    until: Instant,
}

impl Hold {
    /// Returns false once the lease has expired.
    pub(super) fn is_good(&self) -> bool {
        self.0.lock().is_none_or(|lease| Instant::now() < lease.until)
    }

    /// Returns the token that identifies the lease.
    pub(super) fn token(&self) -> Option<u64> {
        self.0.lock().map(|lease| lease.token)
    }

    fn left(&self) -> Option<Duration> {
        self.0.lock().map(|lease| lease.until.saturating_duration_since(Instant::now()))
    }

    fn set(&self, token: u64, until: Instant) {
        *self.0.lock() = Some(Lease { token, until });
    }
}

/// The next step for a due entry.
#[derive(Debug)]
pub(super) enum Step {
    /// Process the entry.
    Work(Arc<Hold>),
    /// Acquire a lease first, replacing the lease with this log index if there is one.
    Lease(Option<u64>),
    /// Another node holds the lease until at least this time.
    Leave(Instant),
}

/// The entries whose leases were granted.
type Granted = Vec<(EntryKey, Arc<Hold>)>;
/// An entry to lease, the log index of the lease to replace, and the hold to update.
type Wanted = (EntryKey, Option<u64>, Arc<Hold>);

/// The leases that this node holds, requests or waits for.
pub(super) struct Leases {
    settings: LeaseSettings,
    store: Store,
    shards: Shards,
    /// Leased entries whose processing has not started.
    held: HashMap<EntryKey, Arc<Hold>>,
    /// Leases of other nodes: the log index, and when it was first seen.
    seen: HashMap<EntryKey, (u64, Instant)>,
    in_flight: Option<JoinHandle<Granted>>,
}

impl Leases {
    pub(super) fn new(settings: LeaseSettings, store: Store, shards: Shards) -> Leases {
        Leases { settings, store, shards, held: HashMap::new(), seen: HashMap::new(), in_flight: None }
    }

    /// Returns whether entries of the shard need leases.
    pub(super) fn are_needed(&self, shard: ShardId) -> bool {
        self.settings.always || self.shards.client(shard).is_ok_and(|reach| reach.is_shared())
    }

    /// Returns the number of other nodes' leases whose expiry is awaited.
    pub(super) fn seen(&self) -> usize {
        self.seen.len()
    }

    /// Decides the next step for an idle entry whose lease row is `row`.
    pub(super) fn next_step(&mut self, key: EntryKey, row: Option<LeaseRow>, now: Instant) -> Step {
        if !self.are_needed(key.shard) {
            return Step::Work(Arc::default());
        }
        let token = row.map(|row| row.token);
        if let Some(hold) = self.held.get(&key)
            && hold.token() == token
            && hold.left().is_some_and(|left| left > self.settings.lease / 2)
        {
            return Step::Work(Arc::clone(hold));
        }
        let Some(row) = row else { return Step::Lease(None) };
        // This node's own lease, expired or from before a restart, can be replaced at once.
        if row.node == self.settings.node.0 {
            return Step::Lease(Some(row.index));
        }
        let seen = self.seen.entry(key).or_insert((row.index, now));
        if seen.0 != row.index {
            *seen = (row.index, now);
        }
        let over = seen.1 + self.settings.taken_over_after();
        if now < over { Step::Leave(over) } else { Step::Lease(Some(row.index)) }
    }

    /// Forgets all entries that are not in `due`.
    pub(super) fn keep(&mut self, due: &[EntryKey]) {
        if self.held.is_empty() && self.seen.is_empty() {
            return;
        }
        let due: std::collections::HashSet<&EntryKey> = due.iter().collect();
        self.seen.retain(|key, _| due.contains(key));
        self.held.retain(|key, hold| due.contains(key) && hold.is_good());
    }

    /// Notes that the processing of an entry has started.
    pub(super) fn begun(&mut self, key: EntryKey) {
        self.held.remove(&key);
    }

    /// Returns whether a request is in flight. Only one is sent at a time.
    pub(super) fn is_requesting(&self) -> bool {
        self.in_flight.is_some()
    }

    /// Requests leases. [`Leases::completed`] resolves when the request is decided.
    pub(super) fn request(&mut self, entries: Vec<(EntryKey, Option<u64>)>) {
        let wanted = entries.into_iter().map(|(key, over)| (key, over, Arc::default())).collect();
        self.send(wanted);
    }

    /// Renews the leases of running jobs, and leases jobs that started while their shard had a
    /// single voter.
    pub(super) fn renew<'a>(&mut self, busy: impl Iterator<Item = &'a (EntryKey, Arc<Hold>)>) {
        if self.is_requesting() {
            return;
        }
        let old = |(_, hold): &&(EntryKey, Arc<Hold>)| {
            hold.is_good() && hold.left().is_none_or(|left| left < self.settings.lease * 2 / 3)
        };
        let wanted = busy.filter(|(key, _)| self.are_needed(key.shard)).filter(old);
        let wanted: Vec<Wanted> = wanted.map(|(key, hold)| (*key, None, Arc::clone(hold))).collect();
        self.send(wanted);
    }

    fn send(&mut self, wanted: Vec<Wanted>) {
        if wanted.is_empty() || self.is_requesting() {
            return;
        }
        let mut random = [0; 8];
        if let Err(error) = getrandom::fill(&mut random) {
            tracing::warn!(%error, "cannot generate a queue lease token");
            return;
        }
        let mut groups: BTreeMap<(ShardId, u64), Vec<Wanted>> = BTreeMap::new();
        for one in wanted {
            let token = one.2.token().unwrap_or(u64::from_be_bytes(random));
            groups.entry((one.0.shard, token)).or_default().push(one);
        }
        let (settings, store, shards) = (self.settings, self.store.clone(), self.shards.clone());
        self.in_flight = Some(tokio::spawn(async move {
            let leases = groups
                .into_iter()
                .map(|((shard, token), wanted)| lease(&settings, &store, &shards, shard, token, wanted));
            join_all(leases).await.into_iter().flatten().collect()
        }));
    }

    /// Releases unused leases at shutdown, so that other nodes need not wait for their expiry.
    pub(super) async fn release(mut self) {
        if self.is_requesting() && timeout(RELEASE_MAX, self.completed()).await.is_err() {
            return;
        }
        let mut entries: BTreeMap<ShardId, Vec<(EntryId, u64)>> = BTreeMap::new();
        for (key, hold) in &self.held {
            entries.entry(key.shard).or_default().extend(hold.token().map(|token| (key.id, token)));
        }
        let shards = &self.shards;
        let released = join_all(entries.into_iter().map(async |(shard, entries)| {
            let command = Command::Release { entries }.encode();
            shards.queue(shard, &command, Vec::new(), shards.deadline().without_leader_wait()).await.is_ok()
        }));
        if !timeout(RELEASE_MAX, released).await.is_ok_and(|all| all.into_iter().all(|done| done)) {
            tracing::warn!("cannot release queue leases; other nodes take over when they expire");
        }
    }

    /// Resolves when the request in flight is decided. Stays pending if there is none.
    pub(super) async fn completed(&mut self) {
        let Some(in_flight) = &mut self.in_flight else { return std::future::pending().await };
        // The task fails only when the runtime shuts down.
        self.held.extend(in_flight.await.unwrap_or_default());
        self.in_flight = None;
    }
}

/// Leases entries of one shard under one token, and returns those that were granted.
async fn lease(
    settings: &LeaseSettings,
    store: &Store,
    shards: &Shards,
    shard: ShardId,
    token: u64,
    wanted: Vec<Wanted>,
) -> Granted {
    let entries: Vec<(EntryId, Option<u64>)> = wanted.iter().map(|(key, over, _)| (key.id, *over)).collect();
    let command = Command::Lease { node: settings.node.0, token, entries }.encode();
    // Counting from before the proposal makes the lease expire here before anywhere else.
    let until = Instant::now() + settings.lease;
    let proposed = shards.queue(shard, &command, Vec::new(), shards.deadline().without_leader_wait());
    match timeout(settings.lease / 4, proposed).await {
        Ok(Ok(_)) => {}
        Ok(Err(error)) => {
            tracing::warn!(%shard, %error, "cannot acquire queue leases");
            return Vec::new();
        }
        Err(_) => return Vec::new(),
    }
    metrics::counter!("estafette_queue_leases_total").increment(wanted.len() as u64);
    let store = store.clone();
    let read = tokio::task::spawn_blocking(move || {
        let mut granted = Vec::new();
        for (key, _, hold) in wanted {
            let row = read::lease(&store, shard, key.id)?;
            if row.is_some_and(|row| row.token == token) {
                hold.set(token, until);
                granted.push((key, hold));
            } else if hold.token().is_some() {
                // Another node has taken over the lease.
                hold.set(token, Instant::now());
            }
        }
        Ok::<_, crate::Error>(granted)
    });
    match read.await {
        Ok(Ok(granted)) => granted,
        Ok(Err(error)) => {
            tracing::error!(%shard, %error, "cannot read queue leases");
            Vec::new()
        }
        Err(_) => Vec::new(),
    }
}
