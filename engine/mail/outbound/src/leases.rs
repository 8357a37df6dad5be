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

use crate::Error;
use estafette_mailstore::Shards;
use estafette_queue::{Command, EntryId, EntryKey, read};
use estafette_raft::NodeId;
use estafette_storage::Store;
use estafette_types::ShardId;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

/// The number of entries of a lane that are leased in advance, so that they share one log entry.
pub(super) const AHEAD: usize = 64;
/// The number of entries in one command, which must be accepted even on a nearly full disk.
const REQUEST_ENTRIES: usize = 256;
/// The delay after a failed request.
const REQUEST_BACKOFF: Duration = Duration::from_millis(200);
/// The delay before a lease on which the shard has failed is requested again.
const SET_ASIDE_BACKOFF: Duration = Duration::from_secs(60);
/// The time for which another node's lease is remembered after it was last looked at.
const SEEN_MAX: Duration = Duration::from_secs(600);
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
    /// Wait for the lease, which has been requested.
    Lease,
    /// Skip the entry for now, because another node holds the lease or the shard fails on it.
    Leave,
}

/// An entry to lease, the log index of the lease to replace, and the hold to update.
type Wanted = (EntryKey, Option<u64>, Arc<Hold>);

/// The outcome of a request for one shard.
struct Decided {
    shard: ShardId,
    keys: Vec<EntryKey>,
    /// The new leases.
    granted: Vec<(EntryKey, Arc<Hold>)>,
    /// The entries on whose leases the shard fails.
    set_aside: Vec<EntryKey>,
}

/// The leases that this node holds, requests or waits for.
pub(super) struct Leases {
    settings: LeaseSettings,
    store: Store,
    shards: Shards,
    /// Leased entries that no job works on.
    held: HashMap<EntryKey, Arc<Hold>>,
    /// Leases of other nodes: the log index, and when it was first and last seen.
    seen: HashMap<EntryKey, (u64, Instant, Instant)>,
    /// When the shard last failed on each lease. Such an entry must not block the others of its lane.
    set_aside: HashMap<EntryKey, Instant>,
    /// The next request of each shard. Renewals are at the front.
    wanted: BTreeMap<ShardId, VecDeque<Wanted>>,
    /// The entries that are in `wanted` or in a request.
    requested: HashSet<EntryKey>,
    /// The shards that have a request in flight. Each has at most one.
    requesting: HashSet<ShardId>,
    requests: JoinSet<Decided>,
    releases: JoinSet<bool>,
}

impl Leases {
    pub(super) fn new(settings: LeaseSettings, store: Store, shards: Shards) -> Leases {
        Leases {
            settings,
            store,
            shards,
            held: HashMap::new(),
            seen: HashMap::new(),
            set_aside: HashMap::new(),
            wanted: BTreeMap::new(),
            requested: HashSet::new(),
            requesting: HashSet::new(),
            requests: JoinSet::new(),
            releases: JoinSet::new(),
        }
    }

    /// Returns whether entries of the shard need leases.
    pub(super) fn are_needed(&self, shard: ShardId) -> bool {
        self.settings.always || self.shards.client(shard).is_ok_and(|reach| reach.is_shared())
    }

    /// Returns whether an idle entry is leased, about to be, or known to be another node's.
    pub(super) fn knows(&self, key: EntryKey) -> bool {
        self.held.contains_key(&key) || self.requested.contains(&key) || self.seen.contains_key(&key)
    }

    /// Decides the next step for an entry that no job works on, and requests its lease if needed.
    ///
    /// # Errors
    /// Fails if the lease row cannot be read.
    pub(super) fn next_step(&mut self, key: EntryKey, now: Instant) -> Result<Step, Error> {
        if !self.are_needed(key.shard) {
            return Ok(Step::Work(Arc::default()));
        }
        if self.set_aside.contains_key(&key) {
            return Ok(Step::Leave);
        }
        if self.requested.contains(&key) {
            return Ok(Step::Lease);
        }
        let row = read::lease(&self.store, key.shard, key.id)?;
        if let Some(hold) = self.held.get(&key)
            && hold.token() == row.map(|row| row.token)
            && hold.left().is_some_and(|left| left > self.settings.lease / 2)
        {
            return Ok(Step::Work(Arc::clone(hold)));
        }
        self.held.remove(&key);
        // This node's own lease, expired or from before a restart, can be replaced at once.
        if let Some(row) = row.filter(|row| row.node != self.settings.node.0) {
            let seen = self.seen.entry(key).or_insert((row.index, now, now));
            *seen = (row.index, if seen.0 == row.index { seen.1 } else { now }, now);
            if now < seen.1 + self.settings.taken_over_after() {
                return Ok(Step::Leave);
            }
        }
        self.requested.insert(key);
        self.wanted.entry(key.shard).or_default().push_back((key, row.map(|row| row.index), Arc::default()));
        Ok(Step::Lease)
    }

    /// Notes that the processing of an entry has started.
    pub(super) fn begun(&mut self, key: EntryKey) {
        self.held.remove(&key);
        self.seen.remove(&key);
    }

    /// Takes back a lease that its jobs have not ended.
    pub(super) fn put_back(&mut self, key: EntryKey, hold: Arc<Hold>) {
        if hold.token().is_some() {
            self.held.insert(key, hold);
        }
    }

    /// Renews the leases of running jobs, and leases jobs that started while their shard had a
    /// single voter.
    pub(super) fn renew<'a>(&mut self, busy: impl Iterator<Item = (EntryKey, &'a Arc<Hold>)>) {
        for (key, hold) in busy {
            // A lease that is in use must not be released as unused.
            self.held.remove(&key);
            let is_old = hold.is_good() && hold.left().is_none_or(|left| left < self.settings.lease * 2 / 3);
            if is_old && self.are_needed(key.shard) && self.requested.insert(key) {
                self.wanted.entry(key.shard).or_default().push_front((key, None, Arc::clone(hold)));
            }
        }
    }

    /// Sends the next request of each shard. [`Leases::completed`] resolves when one is decided.
    pub(super) fn flush(&mut self) {
        for (&shard, wanted) in self.wanted.iter_mut().filter(|(_, wanted)| !wanted.is_empty()) {
            if self.requesting.insert(shard) {
                let wanted = wanted.drain(..wanted.len().min(REQUEST_ENTRIES)).collect();
                self.requests.spawn(request(
                    self.settings,
                    self.store.clone(),
                    self.shards.clone(),
                    shard,
                    wanted,
                ));
            }
        }
    }

    /// Resolves with its shard when a request is decided. Stays pending if there is none.
    pub(super) async fn completed(&mut self) -> ShardId {
        // The task fails only when the runtime shuts down.
        let Some(Ok(Decided { shard, keys, granted, set_aside })) = self.requests.join_next().await else {
            return std::future::pending().await;
        };
        self.requesting.remove(&shard);
        for key in &keys {
            self.requested.remove(key);
        }
        self.held.extend(granted);
        self.set_aside.extend(set_aside.into_iter().map(|key| (key, Instant::now())));
        shard
    }

    /// Releases the unused leases that are too old to start a job, or in shards that this node no
    /// longer leads, so that other nodes need not wait for their expiry.
    pub(super) fn sweep(&mut self, led: &BTreeSet<ShardId>, now: Instant) {
        while self.releases.try_join_next().is_some() {}
        let lease = self.settings.lease;
        self.seen.retain(|key, (_, _, last)| led.contains(&key.shard) && now < *last + SEEN_MAX);
        self.set_aside.retain(|_, since| now < *since + SET_ASIDE_BACKOFF);
        let is_unused = |key: &EntryKey, hold: &mut Arc<Hold>| {
            !self.requested.contains(key) && (!led.contains(&key.shard) || hold.left() <= Some(lease / 2))
        };
        let mut unused: BTreeMap<ShardId, Vec<(EntryId, u64)>> = BTreeMap::new();
        for (key, hold) in self.held.extract_if(is_unused) {
            unused.entry(key.shard).or_default().extend(hold.token().map(|token| (key.id, token)));
        }
        for (shard, entries) in unused {
            for entries in entries.chunks(REQUEST_ENTRIES) {
                let shards = self.shards.clone();
                let command = Command::Release { entries: entries.to_vec() }.encode();
                self.releases.spawn(async move {
                    shards
                        .queue(shard, &command, Vec::new(), shards.deadline().without_leader_wait())
                        .await
                        .is_ok()
                });
            }
        }
    }

    /// Releases all unused leases at shutdown.
    pub(super) async fn release(mut self) {
        let release = async {
            while !self.requests.is_empty() {
                self.completed().await;
            }
            self.requested.clear();
            self.sweep(&BTreeSet::new(), Instant::now());
            std::mem::take(&mut self.releases).join_all().await.into_iter().all(|is_done| is_done)
        };
        if !timeout(RELEASE_MAX, release).await.unwrap_or(false) {
            tracing::warn!("cannot release queue leases; other nodes take over when they expire");
        }
    }
}

/// Acquires and renews leases of one shard.
async fn request(
    settings: LeaseSettings,
    store: Store,
    shards: Shards,
    shard: ShardId,
    wanted: Vec<Wanted>,
) -> Decided {
    let keys = wanted.iter().map(|(key, ..)| *key).collect();
    let mut parts = vec![wanted];
    let mut granted = Vec::new();
    let mut set_aside = Vec::new();
    let mut failure = None;
    while let Some(mut part) = parts.pop() {
        match lease(&settings, &store, &shards, shard, part.clone()).await {
            Ok(more) => granted.extend(more),
            // An entry on which the shard fails must not keep the others from their leases.
            Err(Error::Mail(error)) if error.is_set_aside() && part.len() > 1 => {
                let rest = part.split_off(part.len() / 2);
                parts.extend([rest, part]);
            }
            Err(Error::Mail(error)) if error.is_set_aside() => {
                set_aside.extend(part.iter().map(|(key, ..)| *key));
            }
            Err(error) => failure = Some(error),
        }
    }
    if let Some(error) = failure {
        tracing::warn!(%shard, %error, "cannot acquire queue leases");
        tokio::time::sleep(REQUEST_BACKOFF).await;
    }
    Decided { shard, keys, granted, set_aside }
}

/// Proposes the leases, and updates their holds. Returns those that are new.
async fn lease(
    settings: &LeaseSettings,
    store: &Store,
    shards: &Shards,
    shard: ShardId,
    wanted: Vec<Wanted>,
) -> Result<Vec<(EntryKey, Arc<Hold>)>, Error> {
    let new = getrandom::u64().map_err(Error::Random)?;
    let mut groups: BTreeMap<u64, Vec<(EntryId, Option<u64>)>> = BTreeMap::new();
    for (key, over, hold) in &wanted {
        groups.entry(hold.token().unwrap_or(new)).or_default().push((key.id, *over));
    }
    let command = |(token, entries)| Command::Lease { node: settings.node.0, token, entries }.encode();
    let command = Command::Batch(groups.into_iter().map(command).collect()).encode();
    // Counting from before the proposal makes the lease expire here before anywhere else.
    let until = Instant::now() + settings.lease;
    let proposed = shards.queue(shard, &command, Vec::new(), shards.deadline().without_leader_wait());
    let Ok(response) = timeout(settings.lease / 4, proposed).await else { return Ok(Vec::new()) };
    response?;
    metrics::counter!("estafette_queue_leases_total").increment(wanted.len() as u64);
    let mut granted = Vec::new();
    for (key, _, hold) in wanted {
        let before = hold.token();
        let token = hold.token().unwrap_or(new);
        if read::lease(store, shard, key.id)?.is_some_and(|row| row.token == token) {
            hold.set(token, until);
            granted.extend(before.is_none().then_some((key, hold)));
        } else if before.is_some() {
            // Another node has taken over the lease.
            hold.set(token, Instant::now());
        }
    }
    Ok(granted)
}
