//! Applies committed entries to a group's state machine, and builds and installs snapshots.
//!
//! The row changes of a round of entries, the release of their blob holds and the applied index are
//! written in one transaction. It needs no fsync, because the log is replayed from the applied
//! index after a crash. Responses are sent only after the transaction is written and the state
//! machine has published it.
//!
//! A round holds a thread of Raft only for a few milliseconds of brief commands. All further work runs
//! aside, while another thread serves the heartbeats and the other groups. So does the write of a group
//! that has peers.

mod stall;

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use bytes::Bytes;
use estafette_storage::{Batch, Family, FormerCounts, Read, RowCache, Transaction, View};
use futures_util::{Stream, TryStreamExt};
use openraft::storage::{ApplyResponder, EntryResponder, RaftStateMachine};
use openraft::{OptionalSend, RaftSnapshotBuilder, Snapshot};
use parking_lot::Mutex;
use tokio::sync::oneshot;

pub(crate) use self::stall::Standing;
use crate::blocking::{Cancelled, blocking};
use crate::clock::rewind;
use crate::codec::{self, Applied};
use crate::containment::trial::Suspects;
use crate::containment::{self, Directive, Failure, Position, SetAside};
use crate::error::Error;
use crate::invariants;
use crate::keys::{self, Meta};
use crate::log::{Alive, Shared};
use crate::settings::{ROUND_BYTES, ROUND_COMMANDS, ROUND_SLICE, SPACE_RETRY_INTERVAL};
use crate::snapshot::{self, Ranges};
use crate::threads::aside_if;
use crate::types::{
    Commands, Entry, Leader, LogId, Membership, Payload, Responses, SnapshotMeta, StoredMembership, Types,
};
use crate::{Context, Machine, MachineError};

/// Adapts a [`Machine`] to openraft. The group's state machine worker owns it.
pub(crate) struct StateMachine {
    shared: Arc<Shared>,
    /// The mutex is never locked. It exists because openraft requires `Sync`.
    machine: Mutex<Box<dyn Machine>>,
    applied: Applied,
    /// The last entry that openraft has handed over. It is ahead of `applied` during a stall.
    fed: Option<LogId>,
    /// The callers that wait for entries, by ascending index. This mutex is never locked either.
    callers: Mutex<VecDeque<(u64, ApplyResponder<Types>)>>,
    /// The recent verdicts by their commands, each with the index of its own entry.
    verdicts: BTreeMap<Position, (u64, SetAside)>,
    suspects: Suspects,
    /// The cache stays valid because only this state machine writes its rows.
    row_cache: RowCache,
    snapshots: PathBuf,
    // This field must drop last, because the task that waits for it may close the store.
    alive: Alive,
}

/// A view of a group's state at one index.
#[derive(Clone)]
pub(crate) struct Rows {
    pub(crate) view: View,
    pub(crate) applied: Applied,
    pub(crate) ranges: Ranges,
}

/// The location of a snapshot's data.
pub(crate) enum Source {
    /// A view of the store. A file is written only when a peer or an operator needs one.
    Rows(Rows),
    /// A file received from the leader.
    File(PathBuf),
}

/// Entries that are applied in one transaction.
struct Round {
    tx: Transaction,
    started: Instant,
    /// The time that its commands have taken.
    spent: Duration,
    commands: usize,
    bytes: usize,
    last: Option<LogId>,
    /// The responses to the entries, by ascending index.
    responses: Vec<(u64, Responses)>,
    /// Whether a command is set aside or discarded.
    changes_suspects: bool,
}

impl Round {
    fn new(shared: &Shared, row_cache: &RowCache) -> Self {
        Self {
            tx: shared.store.transaction_with_cache(row_cache),
            started: Instant::now(),
            spent: Duration::ZERO,
            commands: 0,
            bytes: 0,
            last: None,
            responses: Vec::new(),
            changes_suspects: false,
        }
    }

    fn is_long(&self) -> bool {
        self.spent >= ROUND_SLICE || self.bytes >= crate::threads::LONG_COPY_BYTES
    }

    fn is_full(&self) -> bool {
        self.commands >= ROUND_COMMANDS || self.bytes >= ROUND_BYTES
    }
}

impl StateMachine {
    /// Loads the state machine from the store, after completing any interrupted snapshot
    /// installation.
    pub(crate) fn open(
        shared: Arc<Shared>,
        machine: Box<dyn Machine>,
        snapshots: PathBuf,
        alive: Alive,
    ) -> Result<Self, Error> {
        let row_cache = RowCache::new(machine.ranges(), shared.row_cache_bytes);
        let mut state = Self {
            shared,
            machine: Mutex::new(machine),
            applied: Applied::default(),
            fed: None,
            callers: Mutex::default(),
            verdicts: BTreeMap::new(),
            suspects: Suspects::default(),
            row_cache,
            snapshots,
            alive,
        };
        let key = keys::meta(state.shared.group, Meta::Installing);
        if let Some(name) = state.shared.store.read(Family::RaftMeta, &key)? {
            let name = String::from_utf8_lossy(&name).into_owned();
            tracing::warn!(group = %state.shared.group, snapshot = name, "resuming interrupted snapshot installation");
            let path = state.snapshots.join(name);
            let reader = snapshot::Reader::open(&path, state.shared.group)?;
            let applied = reader.applied.clone();
            let ranges = state.ranges();
            let references = state.references();
            snapshot::replace_rows(&state.shared, reader, &ranges)?;
            snapshot::replace_references(
                &state.shared.store,
                state.shared.group,
                FormerCounts::Any,
                references,
            )?;
            state.shared.store.apply_batch(snapshot::installed(state.shared.group, &applied))?;
        }
        state.load()?;
        state.fed = state.applied.log_id;
        let failure = containment::rows::stalled_at(&state.shared.store, state.shared.group)?;
        state.shared.containment.failure.send_replace(failure);
        Ok(state)
    }

    fn load(&mut self) -> Result<(), Error> {
        self.row_cache.clear();
        let view = self.shared.store.view();
        let group = self.shared.group;
        self.applied = match view.read(Family::RaftMeta, &keys::meta(group, Meta::Applied))? {
            Some(row) => {
                codec::decode_applied(&row).map_err(|_| Error::Undecodable { group, index: None })?
            }
            None => Applied::default(),
        };
        aside_if(true, || self.guard(0, |machine| machine.load(&view)))?;
        self.load_suspects()?;
        self.shared.time_ms.store(self.applied.time_ms, Ordering::Relaxed);
        self.shared.readable.send_replace(self.applied.log_id.map_or(0, |id| id.index));
        Ok(())
    }

    /// Returns a view of the state at the last applied index.
    pub(crate) fn rows(&mut self) -> Rows {
        let ranges = self.ranges();
        Rows { view: self.shared.store.view(), applied: self.applied.clone(), ranges }
    }

    fn ranges(&mut self) -> Ranges {
        let mut ranges = self.machine.get_mut().ranges();
        ranges.push(containment::rows::range(self.shared.group));
        ranges
    }

    fn scope(&mut self) -> Option<u32> {
        self.machine.get_mut().references().map(|references| references.scope)
    }

    pub(crate) fn references(&mut self) -> Option<crate::References> {
        let references = self.machine.get_mut().references()?;
        Some(containment::rows::with_references(self.shared.group, references))
    }

    /// Calls the state machine, and converts a panic into an error.
    fn guard<T>(
        &mut self,
        index: u64,
        step: impl FnOnce(&mut dyn Machine) -> Result<T, MachineError>,
    ) -> Result<T, Error> {
        let machine = self.machine.get_mut();
        let result =
            catch_unwind(AssertUnwindSafe(|| step(&mut **machine))).unwrap_or(Err(MachineError::Panicked));
        result.map_err(|cause| match cause {
            MachineError::Storage(error) => error.into(),
            cause => Error::Machine { group: self.shared.group, index, cause: Arc::new(cause) },
        })
    }

    /// Applies all further entries of the log, whether they are committed or not.
    pub(crate) async fn apply_whole_log(mut self) -> Result<(), Error> {
        loop {
            let entries =
                self.shared.present(self.fed.map_or(0, |id| id.index.saturating_add(1)), u64::MAX)?;
            if entries.is_empty() {
                return Ok(());
            }
            let mut round = Round::new(&self.shared, &self.row_cache);
            for entry in entries {
                self.feed(&mut round, (entry, None)).await?;
            }
            self.finish(&mut round).await?;
        }
    }

    /// Takes a committed entry from openraft, and applies it unless the replica is stalled.
    async fn feed(&mut self, round: &mut Round, (entry, caller): EntryResponder<Types>) -> Result<(), Error> {
        let index = entry.log_id.index;
        let is_stalled = self.shared.containment.is_stalled();
        if is_stalled && let Some(fault) = self.shared.fault.seen() {
            return Err(fault);
        }
        self.fed = Some(entry.log_id);
        let commands = match &entry.payload {
            Payload::Normal(data) => Some(&*data.commands),
            Payload::Blank | Payload::Membership(_) => None,
        };
        match caller {
            // Verdicts and membership changes must complete during a stall, because they can end it.
            Some(caller) if is_stalled && commands.is_none_or(|commands| commands.list.is_empty()) => {
                caller.send(Responses::default());
            }
            Some(caller) => self.callers.get_mut().push_back((index, caller)),
            None => {}
        }
        if let Some(Directive::Verdict(verdict)) = commands.and_then(|commands| commands.directive.as_ref()) {
            self.verdicts.entry(verdict.failure.position).or_insert_with(|| (index, verdict.clone()));
            self.finish(round).await?;
            return Box::pin(self.reconsider(false)).await;
        }
        if !is_stalled && let Some(failure) = self.step(round, entry).await? {
            *round = Round::new(&self.shared, &self.row_cache);
            Box::pin(self.replay(Some(failure))).await?;
        }
        Ok(())
    }

    /// Adds an entry to the round, and writes a full round. After a failure, the round must be dropped.
    async fn step(&mut self, round: &mut Round, entry: Entry) -> Result<Option<Failure>, Error> {
        let mut responses = Responses::default();
        match entry.payload {
            Payload::Blank => {}
            Payload::Membership(membership) => {
                self.applied.membership = StoredMembership::new(Some(entry.log_id), membership);
            }
            Payload::Normal(data) => match self.apply_commands(round, entry.log_id.index, &data.commands)? {
                Ok(applied) => responses = applied,
                Err(failure) => return Ok(Some(failure)),
            },
        }
        round.responses.push((entry.log_id.index, responses));
        round.last = Some(entry.log_id);
        self.applied.log_id = round.last;
        if round.is_full() {
            self.finish(round).await?;
        }
        Ok(None)
    }

    fn apply_commands(
        &mut self,
        round: &mut Round,
        index: u64,
        commands: &Commands,
    ) -> Result<Result<Responses, Failure>, Error> {
        if commands.directive == Some(Directive::Rewind) {
            return self.rewind(round, index, commands.time_ms).map(Ok);
        }
        // A new leader's clock may be behind its predecessor's.
        self.applied.time_ms = self.applied.time_ms.max(commands.time_ms);
        let time_ms = self.applied.time_ms;
        #[cfg(feature = "planted")]
        let time_ms = planted_time_ms().unwrap_or(time_ms);
        let group = self.shared.group;
        let mut responses = Vec::with_capacity(commands.list.len());
        for (ordinal, command) in (0_u32..).zip(&commands.list) {
            let position = Position { index, ordinal };
            if let Some((_, verdict)) = self.verdicts.get(&position).cloned() {
                tracing::warn!(%group, entry = %position, "failed command set aside");
                containment::rows::add(&mut round.tx, group, self.scope(), &verdict, &command.payload);
                round.changes_suspects = true;
                responses.push(None);
                continue;
            }
            let context = Context {
                time_in_doubt: commands.time_in_doubt,
                ..Context::new(time_ms, index, ordinal, commands.seed)
            };
            let machine = &mut **self.machine.get_mut();
            let is_long = round.is_long() || !stall::is_brief(machine, &command.payload);
            let began = Instant::now();
            let applied =
                aside_if(is_long, || stall::attempt(&self.shared, machine, &context, command, &mut round.tx));
            round.spent += began.elapsed();
            match applied {
                Ok(response) => responses.push(Some(response)),
                Err(cause) => return self.describe(position, &command.payload, cause).map(Err),
            }
        }
        if let Some(Directive::Discard(position)) = &commands.directive {
            containment::rows::remove(&mut round.tx, group, self.scope(), *position)?;
            round.changes_suspects = true;
        }
        let holder = keys::entry(self.shared.group, index);
        round.tx.release_blobs(&commands.blobs(), &holder);
        round.commands += commands.list.len();
        round.bytes += commands.bytes();
        Ok(Ok(Responses(responses)))
    }

    /// Applies [`Directive::Rewind`] with the time of its entry.
    fn rewind(&mut self, round: &mut Round, index: u64, entry_ms: u64) -> Result<Responses, Error> {
        if entry_ms > self.applied.time_ms || rewind::is_ahead(self.applied.time_ms, entry_ms) {
            self.applied.time_ms = entry_ms;
        }
        let time_ms = self.applied.time_ms;
        let began = Instant::now();
        let more = aside_if(true, || self.guard(index, |machine| machine.rewind(time_ms, &mut round.tx)))?;
        round.spent += began.elapsed();
        Ok(Responses(vec![more.then_some(Bytes::from_static(rewind::MORE))]))
    }

    /// Writes the round, lets the state machine publish it, and sends the responses. Waits for free
    /// space if the disk is full. `round` is empty afterwards.
    async fn finish(&mut self, round: &mut Round) -> Result<(), Error> {
        let Some(last) = round.last else { return Ok(()) };
        if self.shared.containment.is_stalled() {
            round.tx.delete(Family::RaftMeta, keys::meta(self.shared.group, Meta::Stalled));
        }
        let key = keys::meta(self.shared.group, Meta::Applied);
        #[cfg(feature = "planted")]
        let key = if estafette_storage::planted::is("applied-not-noted") && last.index % 8 != 0 {
            keys::meta(self.shared.group, Meta::Durable)
        } else {
            key
        };
        round.tx.put(Family::RaftMeta, key, codec::encode_applied(&self.applied));
        // Even a write without an fsync can hang, and the node must then still answer its peers.
        let may_block = round.is_long() || self.shared.has_peers.load(Ordering::Relaxed);
        let mut written = aside_if(may_block, || self.shared.store.try_apply(&round.tx));
        while self.shared.waits_for_space(&written) {
            tokio::time::sleep(SPACE_RETRY_INTERVAL).await;
            written = aside_if(may_block, || self.shared.store.try_apply(&round.tx));
        }
        written?;
        let round = std::mem::replace(round, Round::new(&self.shared, &self.row_cache));
        let published = self.guard(last.index, |machine| {
            aside_if(round.is_long(), || machine.written());
            Ok(())
        });
        if let Err(error) = published {
            tracing::error!(%error, "reloading the state machine from its rows");
            self.load()?;
        } else if round.changes_suspects {
            self.load_suspects()?;
        }
        self.shared.time_ms.store(self.applied.time_ms, Ordering::Relaxed);
        self.shared.applied(last.index);
        let callers = self.callers.get_mut();
        for (index, responses) in round.responses {
            if let Some((_, caller)) = callers.pop_front_if(|(awaited, _)| *awaited == index) {
                caller.send(responses);
            }
        }
        self.shared.gauges.applied(last.index, round.commands, round.started.elapsed());
        Ok(())
    }

    fn meta(&self) -> SnapshotMeta {
        SnapshotMeta { last_log_id: self.applied.log_id, last_membership: self.applied.membership.clone() }
    }
}

impl RaftStateMachine<Types> for StateMachine {
    type SnapshotData = Source;
    type SnapshotBuilder = Builder;

    async fn applied_state(&mut self) -> io::Result<(Option<LogId>, StoredMembership)> {
        Ok((self.applied.log_id, self.applied.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin + OptionalSend,
    {
        // Let the proposer run first, so that the next entry is synced while this one is applied.
        tokio::task::yield_now().await;
        let mut round = Round::new(&self.shared, &self.row_cache);
        while let Some((entry, responder)) = entries.try_next().await? {
            self.shared.enforce(invariants::consecutive(self.fed, entry.log_id))?;
            self.shared.written_to(entry.log_id.index).await;
            self.feed(&mut round, (entry, responder)).await.map_err(|error| self.shared.raise(error))?;
        }
        self.finish(&mut round).await.map_err(|error| self.shared.raise(error))
    }

    async fn get_snapshot_builder(&mut self) -> Builder {
        Builder {
            shared: Arc::clone(&self.shared),
            meta: self.meta(),
            rows: self.rows(),
            _alive: self.alive.clone(),
        }
    }

    async fn install_snapshot(&mut self, meta: &SnapshotMeta, source: Source) -> io::Result<()> {
        // A view of this node's own store needs no installation.
        let Source::File(path) = source else { return Ok(()) };
        self.shared.enforce(invariants::snapshot_advances(self.applied.log_id, meta.last_log_id))?;
        self.fed = meta.last_log_id;
        let result = self.install(meta, path).await;
        result.map_err(|error| self.shared.raise(error))
    }

    /// Returns a view of the current rows, which are at least as new as the last snapshot built.
    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot<Leader, Membership, Source>>> {
        if self.applied.log_id.is_none() {
            return Ok(None);
        }
        Ok(Some(Snapshot { meta: self.meta(), snapshot: Source::Rows(self.rows()) }))
    }
}

impl StateMachine {
    async fn install(&mut self, meta: &SnapshotMeta, path: PathBuf) -> Result<(), Error> {
        let group = self.shared.group;
        let interrupted = |_: Cancelled| Error::Interrupted { group };
        let folder = self.snapshots.clone();
        let last = meta.last_log_id;
        let adopt = move || snapshot::adopt(&folder, group, &path, last.as_ref());
        let reader = blocking(&self.shared.store, adopt).await.map_err(interrupted)??;
        let applied = reader.applied.clone();
        let name = reader.path.file_name().unwrap_or_default().to_string_lossy().into_owned();
        let mut begin = Batch::new();
        begin.put(Family::RaftMeta, keys::meta(group, Meta::Installing), name);
        aside_if(true, || self.release_skipped(&applied, &mut begin))?;
        durable(&self.shared, begin).await?;
        let ranges = self.ranges();
        let references = self.references();
        let shared = Arc::clone(&self.shared);
        // Only applied entries and snapshots add references, and erasing a replica removes them all.
        let former = if self.applied.log_id.is_none() { FormerCounts::None } else { FormerCounts::Any };
        let work = move || {
            snapshot::replace_rows(&shared, reader, &ranges)?;
            snapshot::replace_references(&shared.store, group, former, references)
        };
        blocking(&self.shared.store, work).await.map_err(interrupted)??;
        durable(&self.shared, snapshot::installed(group, &applied)).await?;
        self.load()?;
        self.release_callers();
        Box::pin(self.reconsider(true)).await
    }
}

impl StateMachine {
    /// Releases the blob holds of the entries that the snapshot covers, because they will never be
    /// applied.
    fn release_skipped(&self, snapshot: &Applied, batch: &mut Batch) -> Result<(), Error> {
        let group = self.shared.group;
        let after = |id: Option<LogId>| id.map_or(0, |id| id.index.saturating_add(1));
        let mut at = after(self.applied.log_id);
        let end = after(snapshot.log_id);
        while at < end {
            let entries = self.shared.present(at, end)?;
            let Some(last) = entries.last() else { break };
            at = last.log_id.index.saturating_add(1);
            for entry in &entries {
                if let Payload::Normal(data) = &entry.payload {
                    let holder = keys::entry(group, entry.log_id.index);
                    batch.release_blobs(&data.commands.blobs(), &holder);
                }
            }
        }
        Ok(())
    }
}

/// Commits a batch and waits until it is durable.
pub(crate) async fn durable(shared: &Shared, batch: Batch) -> Result<(), Error> {
    let (done, wait) = oneshot::channel();
    shared.store.commit(batch, Vec::new(), move |result| {
        let _ = done.send(result);
    });
    wait.await.unwrap_or(Err(estafette_storage::Error::Closed)).map_err(Error::from)
}

/// Syncs the applied rows so that the log can be purged. It copies no rows, because the store
/// itself is the snapshot.
pub(crate) struct Builder {
    shared: Arc<Shared>,
    meta: SnapshotMeta,
    rows: Rows,
    _alive: Alive,
}

impl RaftSnapshotBuilder<Types> for Builder {
    type SnapshotData = Source;

    async fn build_snapshot(&mut self) -> io::Result<Snapshot<Leader, Membership, Source>> {
        let mut batch = Batch::new();
        if let Some(log_id) = &self.meta.last_log_id {
            // Syncing this write also syncs all earlier ones, because they share the write-ahead
            // log.
            let key = keys::meta(self.shared.group, Meta::Durable);
            batch.put(Family::RaftMeta, key, codec::encode_log_id(log_id));
            durable(&self.shared, batch).await.map_err(|error| self.shared.raise(error))?;
        }
        Ok(Snapshot { meta: self.meta.clone(), snapshot: Source::Rows(self.rows.clone()) })
    }
}

/// A planted bug: reads the local clock instead of the entry's timestamp.
#[cfg(feature = "planted")]
fn planted_time_ms() -> Option<u64> {
    let now = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH).unwrap_or_default();
    estafette_storage::planted::is("local-clock").then(|| u64::try_from(now.as_millis()).unwrap_or(0))
}
