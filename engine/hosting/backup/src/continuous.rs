//! The continuous backup (decision 100): frequent passes, each of which saves what has changed.
//!
//! Passes have a cache of their own, so that they run beside all jobs. They take turns with a prune.
//! A pass lists the packs only after a failure, or if the repository shows the work of another job.
//!
//! Invariant: a process deletes only its own continuous backups, and only after writing newer ones. The
//! last ones before a disaster therefore outlive a mistaken restore.

use crate::create::{Base, Occasion, save};
use crate::order::{Lineage, is_future};
use crate::repository::{BACKUPS, Stamp};
use crate::run::Run;
use crate::{Backups, Error};
use estafette_api_types as wire;
use estafette_node::job::{Done, Job, JobResult, Jobs, NotDue};
use parking_lot::MutexGuard;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Instant;

/// The number of its backups that a process keeps. A reader may just have listed the last but one.
const KEPT: usize = 2;
const CACHE_SUFFIX: &str = "-continuous";

/// The state between two passes.
#[derive(Default)]
pub(crate) struct Passes {
    run: Option<Run>,
    base: Base,
    /// The state of the repository with which the cache agrees; `None` after a failure.
    stamp: Option<Stamp>,
    /// The backups that existed in that state, and the later ones of this process.
    lineage: Lineage,
    /// The manifests that this process has written, oldest first, with their times.
    written: VecDeque<(String, u64)>,
    /// The settings to which all of this belongs.
    settings: Arc<crate::Settings>,
}

impl Backups {
    /// Waits for a running pass, and closes its cache. No pass starts while the result is held, and the
    /// next backups read all rows.
    pub(crate) fn pause(&self) -> MutexGuard<'_, Passes> {
        *self.base.lock() = Base::default();
        let mut passes = self.turn.lock();
        passes.close();
        passes
    }
}

pub(crate) fn start(backups: &Arc<Backups>, jobs: &mut Jobs) {
    let interval = backups.environment.settings.get().interval.get();
    if !interval.is_zero() {
        set_current(backups, 0);
        jobs.add(Job::every("backup-continuous", interval), backups, run);
    }
}

/// Withdraws the time of the last pass if it lies in the future, where it would hide later failures.
pub(crate) fn withdraw_future_time(backups: &Backups, now_ms: u64) {
    if is_future(backups.current_ms.load(Ordering::Relaxed), now_ms) {
        set_current(backups, 0);
    }
}

fn set_current(backups: &Backups, time_ms: u64) {
    backups.current_ms.store(time_ms, Ordering::Relaxed);
    metrics::gauge!("estafette_backup_continuous_timestamp_seconds").set(time_ms as f64 / 1000.0);
}

async fn run(backups: Arc<Backups>) -> JobResult {
    let peers = backups.live.mail.peers();
    // A member that has lost its disk must not make an empty server the cluster's newest backup.
    if peers.awaits_cluster() {
        return Ok(NotDue);
    }
    if backups.node_for(&wire::BackupLocation::default()).await != peers.id() {
        // This node may have stood in for the home node, and would keep the cache in memory.
        tokio::task::spawn_blocking(move || backups.turn.lock().close()).await?;
        return Ok(NotDue);
    }
    // A node that is cut off takes itself for the home node.
    peers.directory_barrier().await?;
    tokio::task::spawn_blocking(move || backups.turn.lock().pass(&backups)).await??;
    Ok(Done)
}

impl Passes {
    fn close(&mut self) {
        (self.run, self.base, self.stamp) = Default::default();
        self.record_memory();
    }

    fn record_memory(&self) {
        let bytes = self.run.as_ref().map_or(0, |run| run.cache.store.memory_bytes());
        metrics::gauge!("estafette_backup_cache_bytes").set(bytes as f64);
    }

    fn pass(&mut self, backups: &Backups) -> Result<(), Error> {
        let settings = backups.environment.settings.get();
        if !self.settings.has_same_repository(&settings) {
            *self = Passes::default();
        }
        if std::mem::replace(&mut self.settings, Arc::clone(&settings)) != settings {
            // The repository is opened again, with the present credentials.
            self.stamp = None;
        }
        let began = Instant::now();
        let time_ms = backups.live.now_ms();
        if self.run.as_ref().is_some_and(|run| !run.cache.store.dir().exists()) {
            self.close();
        }
        self.save(backups).inspect_err(|error| {
            // Opening the cache again discards it if it is damaged.
            if matches!(error, Error::Storage(_) | Error::File { .. }) {
                self.close();
            }
            if matches!(error, Error::Unconfirmed { .. }) {
                backups.condition.lock().unconfirmed = Some(error.to_string());
            }
        })?;
        metrics::gauge!("estafette_backup_continuous_duration_seconds").set(began.elapsed().as_secs_f64());
        self.record_memory();
        backups.condition.lock().missing_shards = self.base.manifest.missing_shards.keys().copied().collect();
        backups.condition.lock().unconfirmed = None;
        if let Some((part, _)) = self.base.lost.first() {
            let advice = "`estafette backup create` names them";
            return Err(Error::Problems(format!(
                "the backup was saved, but lacks unreadable messages of {part}; {advice}"
            )));
        }
        set_current(backups, time_ms);
        Ok(())
    }

    fn save(&mut self, backups: &Backups) -> Result<(), Error> {
        let known = self.stamp.take();
        let open = || backups.environment.open(&wire::BackupLocation::default());
        let run = match &mut self.run {
            Some(run) if known.is_some() => run,
            Some(run) => {
                // The operator may have corrected a key or a secret.
                run.repository = Arc::new(open()?);
                run
            }
            absent => absent.insert(Run::open(open()?, &backups.caches, CACHE_SUFFIX, &Arc::default())?),
        };
        backups.require_own(&run.repository)?;
        let _lock = run.repository.lock(&run.owner, false)?;
        let mut stamp = run.repository.stamp()?;
        let object = |base: &Base| format!("{BACKUPS}/{}", base.manifest.id);
        if !stamp.contains_key(&object(&self.base)) {
            self.base = Base::default();
            run.repository.check_key()?;
        }
        stamp.retain(|name, _| self.written.iter().all(|(written, _)| written != name));
        if known.as_ref() != Some(&stamp) || self.base.manifest.id.is_empty() {
            self.lineage = Lineage::of(&run.repository.backups()?);
            let before = run.cache.known.clone();
            run.cache.sync(&run.repository)?;
            // A pruned pack is forgotten, whereas a missing or corrupt one stays known. A pack of another node
            // may have been lost before this one has listed it.
            let is_cluster = backups.live.mail.peers().is_joined();
            let was_usable = |pack| before.get(pack).copied().unwrap_or(is_cluster);
            if run.cache.known.iter().any(|(pack, is_usable)| !is_usable && was_usable(pack)) {
                self.base = Base::default();
            }
        }
        let live = &backups.live;
        let has_false_date = self.written.iter().any(|(_, time_ms)| is_future(*time_ms, live.now_ms()));
        self.base.needs_successor = has_false_date || self.lineage.hides(&self.base.manifest);
        self.base = save(run, live, Occasion::Continuous, &self.base, &self.lineage, BTreeSet::new())?;
        let written = (object(&self.base), self.base.manifest.time_ms);
        if self.written.back() != Some(&written) {
            self.written.push_back(written);
            self.lineage.add(&self.base.manifest);
        }
        while let Some((oldest, _)) = self.written.front().filter(|_| self.written.len() > KEPT) {
            run.repository.delete(oldest)?;
            self.written.pop_front();
        }
        self.stamp = Some(stamp);
        Ok(())
    }
}
