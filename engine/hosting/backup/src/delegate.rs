//! Lets the replica that holds the snapshot of a shard write it to the repository itself (decision 159).
//!
//! The home node holds the lock, knows the earlier backup, and writes the manifest. A replica only gets
//! batches, and keeps nothing between them but an index of the packs of its own shards.
//!
//! Invariants:
//! - A replica writes only where it finds the lock of the home node, so that both use one repository.
//! - It lists the packs again whenever the home node has, and after a failure of its own.

use crate::batch::{Batch, SavedParts};
use crate::format::Manifest;
use crate::repository::{Repository, is_continuous};
use crate::run::{Run, random};
use crate::source::{CALL_TIMEOUT, Live, Response, from_response, to_response};
use crate::tree::{Lost, Saver};
use crate::{Backups, Error, Settings};
use estafette_api_types as wire;
use estafette_node::{Channel, NodeId, PeerCall};
use estafette_record::{Decode, Encode};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// The longest wait of one call. The home node renews its lock between two calls.
const POLL_TIME: Duration = Duration::from_secs(20);
/// The time after which a result that nobody has fetched is dropped.
const RESULT_LIFE: Duration = Duration::from_secs(300);

/// Starts saving a batch under a random name, or, without work, asks again for its result. The response
/// is `None` while the work goes on.
const SAVE: PeerCall<(u64, Option<Work>), Response<Option<Outcome>>> =
    PeerCall::new("backup-save", Channel::Bulk, CALL_TIMEOUT);

/// What all batches of one backup have in common.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Assignment {
    /// The ID of the backup.
    #[n(0)] pub(crate) backup: String,
    /// The lock object of the home node.
    #[n(1)] pub(crate) lock: String,
    /// The name of the home node's last listing of the packs.
    #[n(2)] pub(crate) listing: u64,
    /// The backups whose complete chunks are trusted.
    #[n(3)] pub(crate) earlier: BTreeSet<String>,
    /// The fingerprint of the key with which the home node encrypts.
    #[n(4)] pub(crate) key: u64,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct Work {
    #[n(0)] assignment: Assignment,
    /// The name of the snapshot on the replica.
    #[n(1)] snapshot: u64,
    #[n(2)] batch: Batch,
}

/// The result of a batch, all of whose packs are durable.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Outcome {
    #[n(0)] pub(crate) parts: SavedParts,
    #[n(1)] pub(crate) lost: Lost,
    #[n(2)] pub(crate) written_bytes: u64,
}

/// Has `node` save a batch from its snapshot, and waits for the end.
pub(crate) fn save_at(
    live: &Live,
    repository: &Repository,
    (node, snapshot): (NodeId, u64),
    assignment: &Assignment,
    batch: &Batch,
) -> Result<Outcome, Error> {
    let work = Work { assignment: assignment.clone(), snapshot, batch: batch.clone() };
    let mut request = (u64::from_be_bytes(random()?), Some(work));
    loop {
        repository.tick()?;
        let response = live.wait(live.mail.peers().call(SAVE, node, &request))?;
        request.1 = None;
        if let Some(outcome) = from_response(node, response)? {
            return Ok(outcome);
        }
    }
}

/// The result of a batch with the time of its end; `None` until then.
type Ended = Option<(Response<Outcome>, Instant)>;

/// The state of a node that saves batches for the home node.
#[derive(Default)]
pub(crate) struct Delegate {
    batches: Mutex<BTreeMap<u64, watch::Receiver<Ended>>>,
    /// Passes have a cache of their own, so that they run beside a job.
    for_passes: Mutex<Worker>,
    for_jobs: Mutex<Worker>,
}

#[derive(Default)]
pub(crate) struct Worker {
    run: Option<Run>,
    /// The listing of the home node with which the cache agrees; `None` after a failure.
    listing: Option<u64>,
    /// The settings with which the repository was opened.
    settings: Arc<Settings>,
}

impl Delegate {
    /// Waits for the running batches, and closes the caches. No batch starts while the result is held.
    pub(crate) fn pause(&self) -> [parking_lot::MutexGuard<'_, Worker>; 2] {
        [&self.for_passes, &self.for_jobs].map(|worker| {
            let mut worker = worker.lock();
            *worker = Worker::default();
            worker
        })
    }
}

pub(crate) fn serve(backups: &Arc<Backups>) {
    backups.live.mail.peers().serve(SAVE, backups, |backups, _, (name, work)| async move {
        if let Some(work) = work {
            start(&backups, name, work);
        }
        let batches = &backups.delegate.batches;
        let Some(mut ended) = batches.lock().get(&name).cloned() else {
            return to_response(Err(Error::remote(
                "the node has restarted while it saved a shard".to_owned(),
            )));
        };
        let Ok(waited) = tokio::time::timeout(POLL_TIME, ended.wait_for(Option::is_some)).await else {
            return Ok(None);
        };
        batches.lock().remove(&name);
        let response = waited.ok().and_then(|ended| ended.clone()).map(|(response, _)| response);
        response.unwrap_or_else(|| to_response(Err(Error::Cancelled))).map(Some)
    });
}

fn start(backups: &Arc<Backups>, name: u64, work: Work) {
    let (sender, receiver) = watch::channel(None);
    let mut batches = backups.delegate.batches.lock();
    batches.retain(|_, ended| ended.borrow().as_ref().is_none_or(|(_, at)| at.elapsed() < RESULT_LIFE));
    batches.insert(name, receiver);
    let backups = Arc::clone(backups);
    tokio::task::spawn_blocking(move || {
        let Delegate { for_passes, for_jobs, .. } = &backups.delegate;
        let result = if is_continuous(&work.assignment.backup) {
            for_passes.lock().save(&backups, "-shards-continuous", work)
        } else {
            for_jobs.lock().save(&backups, "-shards", work)
        };
        sender.send_replace(Some((to_response(result), Instant::now())));
    });
}

impl Worker {
    fn save(&mut self, backups: &Backups, cache_suffix: &str, work: Work) -> Result<Outcome, Error> {
        let Work { assignment, snapshot, batch } = work;
        let known = self.listing.take();
        let settings = backups.environment.settings.get();
        if known.is_none() || std::mem::replace(&mut self.settings, Arc::clone(&settings)) != settings {
            // Opening the cache again also discards it if it is damaged.
            self.run = None;
            self.settings = settings;
        }
        let run = match &mut self.run {
            Some(run) => {
                run.repository.require_lock(&assignment.lock)?;
                run
            }
            absent => {
                let repository = backups.environment.open(&wire::BackupLocation::default())?;
                repository.require_lock(&assignment.lock)?;
                let run =
                    absent.insert(Run::open(repository, &backups.caches, cache_suffix, &Arc::default())?);
                run.cache.only_shards = Some(BTreeSet::new());
                run
            }
        };
        if run.repository.key.fingerprint() != assignment.key {
            return Err(Error::remote("this node encrypts backups with another key".to_owned()));
        }
        if known != Some(assignment.listing) || run.cache.listing == 0 || !run.cache.covers(batch.scope) {
            let local = backups.live.mail.shards().all().into_iter();
            let local = local.filter_map(|shard| u16::try_from(shard.0).ok());
            run.cache.only_shards = Some(local.chain(batch.scope).collect());
            run.cache.sync(&run.repository)?;
        }
        let from = backups.live.reopen(snapshot)?;
        let before = run.repository.written_bytes();
        let mut saver = Saver::new(run, Manifest { id: assignment.backup, ..Manifest::default() });
        saver.earlier = assignment.earlier;
        let parts = batch.save(&mut saver, &from)?;
        let lost = saver.finish_packs()?;
        self.listing = Some(assignment.listing);
        Ok(Outcome { parts, lost, written_bytes: run.repository.written_bytes() - before })
    }
}
