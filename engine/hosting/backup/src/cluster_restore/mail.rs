//! Reads the messages that the replicas of this node lack, the packs with the newest mail first.
//!
//! A *survey* scans the rows of the open shards, and notes for each pack how many messages it must supply and
//! the date of the newest. The store is the only lasting state, so any survey continues the work.

use super::PROBLEMS_MAX;
use super::source::Source;
use crate::format::PackId;
use crate::refill::shard_ranges;
use crate::repository::{PACKS, object};
use crate::run::{Run, parallel};
use crate::tree::blob_of;
use crate::{Backups, Error};
use estafette_api_types as wire;
use estafette_mailbox::{backup, cold, read};
use estafette_mailstore::MailStore;
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_storage::{BlobHash, Direction, Family, Read};
use estafette_types::ShardId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which a node without work looks for new replicas during a restore.
const WAITING_INTERVAL: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(30);
/// The least time between two surveys: while packs are left, while some are damaged, and otherwise.
const BUSY_SURVEY_INTERVAL: Duration = Duration::from_secs(600);
const DAMAGE_SURVEY_INTERVAL: Duration = Duration::from_secs(5);
const IDLE_SURVEY_INTERVAL: Duration = Duration::from_millis(500);
/// Surveys that find little to do take at most one part in this many of the time.
const SURVEY_SHARE: u32 = 10;
/// The most messages that one survey asks other nodes for.
const FROM_PEERS_MAX: usize = 1_000;

/// The result of a survey, and the work since.
struct Plan {
    shards: Vec<ShardId>,
    /// The packs to read, each with the number of its missing messages. The one with the newest is last.
    packs: Vec<(PackId, u64)>,
    /// The packs that could not be read, each with the reason.
    damaged: BTreeMap<PackId, String>,
    /// The messages that the repository could not supply. The report counts only as many as the survey before
    /// has found too, because a prune may just have moved them to another pack.
    suspected: u64,
    report: wire::NodeRestore,
    ended: Instant,
    duration: Duration,
}

impl Plan {
    fn is_outdated(&self, shards: &[ShardId]) -> bool {
        let interval = match (self.packs.is_empty(), self.suspected) {
            (false, _) => BUSY_SURVEY_INTERVAL,
            (true, 0) => IDLE_SURVEY_INTERVAL,
            (true, _) => DAMAGE_SURVEY_INTERVAL,
        };
        self.shards != shards || self.ended.elapsed() >= interval.max(self.duration * SURVEY_SHARE)
    }
}

#[derive(Default)]
struct State {
    plan: Option<Plan>,
    /// Whether the index of an earlier restore is known to be gone.
    is_clean: bool,
}

pub(super) fn start(backups: &Arc<Backups>, jobs: &mut Jobs) {
    let job = Job::every("restore-mail", POLL_INTERVAL).at_once().backoff(POLL_INTERVAL, BACKOFF_MAX);
    jobs.add_with_state(job, backups, |backups, state| Box::pin(run(backups, state)));
}

async fn run(backups: Arc<Backups>, state: &mut State) -> JobResult {
    let is_placed = backups.live.mail.directory().read().cluster_restore().map(|restore| restore.is_placed);
    let Some(is_placed) = is_placed else {
        if state.is_clean {
            return Ok(Done);
        }
        publish(&backups, wire::NodeRestore::default());
        tokio::task::spawn_blocking(move || Source::close(&backups)).await??;
        *state = State { plan: None, is_clean: true };
        return Ok(Done);
    };
    state.is_clean = false;
    let mut plan = state.plan.take();
    let node = Arc::clone(&backups);
    let work = move || {
        // Opening the source early shows a node that cannot reach the repository, and saves time later.
        let source = Source::of(&node);
        let result =
            source.and_then(|source| if is_placed { step(&node, &source, &mut plan) } else { Ok(false) });
        (result, plan)
    };
    let (result, plan) = tokio::task::spawn_blocking(work).await?;
    // The step fails if the restore ends meanwhile.
    if !backups.live.mail.is_being_restored() {
        return Ok(Pause(Duration::ZERO));
    }
    let error = result.as_ref().err().map(Error::to_string);
    let report = plan.as_ref().map(|plan| plan.report.clone()).unwrap_or_default();
    publish(&backups, wire::NodeRestore { error, ..report });
    state.plan = plan;
    Ok(Pause(if result? { Duration::ZERO } else { WAITING_INTERVAL }))
}

fn publish(backups: &Backups, report: wire::NodeRestore) {
    metrics::gauge!("estafette_backup_restore_messages").set(report.messages as f64);
    metrics::gauge!("estafette_backup_restore_missing_messages").set(report.missing_messages as f64);
    *backups.restoring.report.lock() = report;
}

/// The shards of which this node has all rows.
fn complete_shards(mail: &MailStore) -> Result<Vec<ShardId>, Error> {
    let learned = mail.shards().learned().into_iter().map(|(shard, _)| shard);
    let mut complete = Vec::new();
    for shard in mail.shards().all().into_iter().chain(learned).collect::<BTreeSet<_>>() {
        let group = mail.peers().shard_group(shard);
        let status = mail.peers().raft().group(group).map(|group| group.status());
        let has_rows = status.is_some_and(|status| status.applied.is_some());
        if has_rows && !estafette_raft::is_installing(&mail.store().view(), group)? {
            complete.push(shard);
        }
    }
    Ok(complete)
}

/// Makes a survey, or reads the next packs. Returns whether there was anything to do.
fn step(backups: &Backups, source: &Source, plan: &mut Option<Plan>) -> Result<bool, Error> {
    let live = &backups.live;
    let shards = complete_shards(&live.mail)?;
    let Some(plan) = plan.as_mut().filter(|plan| !plan.is_outdated(&shards)) else {
        let damaged = plan.as_ref().map(|plan| plan.damaged.clone()).unwrap_or_default();
        let suspected = plan.as_ref().map_or(0, |plan| plan.suspected);
        if suspected > 0 || !damaged.is_empty() {
            source.refresh()?;
        }
        let mut next = survey(backups, source, shards, damaged)?;
        next.report.unavailable_messages = next.suspected.min(suspected);
        *plan = Some(next);
        return Ok(true);
    };
    let count = source.run(live)?.repository.readers.min(plan.packs.len());
    let packs = plan.packs.split_off(plan.packs.len() - count);
    let results = parallel(&packs, |(pack, _)| source.read_pack(live, pack, None));
    let mut failure = Ok(count > 0);
    for ((pack, messages), result) in packs.into_iter().zip(results) {
        match result {
            Ok(()) => {
                plan.report.missing_messages = plan.report.missing_messages.saturating_sub(messages);
                plan.damaged.remove(&pack);
            }
            Err(error) if error.is_damage() => drop(plan.damaged.insert(pack, error.to_string())),
            Err(error) => {
                plan.packs.push((pack, messages));
                failure = Err(error);
            }
        }
    }
    if count > 0 {
        fail::fail_point!("restore::packs");
    }
    failure
}

/// What the rows of the shards lack.
#[derive(Default)]
struct Gaps {
    /// The date of the newest missing message of each pack, and their number.
    packs: BTreeMap<PackId, (i64, u64)>,
    /// Some of the messages that the repository cannot supply. New mail is among them.
    others: BTreeSet<BlobHash>,
    report: wire::NodeRestore,
}

impl Gaps {
    fn scan(
        &mut self,
        mail: &MailStore,
        run: &Run,
        shard: ShardId,
        damaged: &BTreeMap<PackId, String>,
    ) -> Result<(), Error> {
        let store = mail.store();
        let lacks_any = !store.missing(None, 1)?.is_empty();
        for (family, range) in shard_ranges(&[shard]) {
            for row in store.scan(family, range, Direction::Forward)? {
                let row = row?;
                let Some(hash) = blob_of(family, &row.key, &row.value) else { continue };
                run.repository.tick()?;
                self.report.messages += 1;
                if !lacks_any || !store.is_unreadable(&hash) {
                    continue;
                }
                self.report.missing_messages += 1;
                let pack = run.cache.locate(&hash.0)?;
                if pack.is_none_or(|pack| damaged.contains_key(&pack)) {
                    self.report.unavailable_messages += 1;
                    self.others.extend((self.others.len() < FROM_PEERS_MAX).then_some(hash));
                }
                let Some(pack) = pack else { continue };
                let email = backup::email_of(&row.key, &row.value).filter(|_| family == Family::Row);
                // The queue comes before all mailboxes.
                let received_ms = email.map_or(i64::MAX, |(_, content)| content.received_ms);
                let (newest_ms, count) = self.packs.entry(pack).or_insert((i64::MIN, 0));
                *newest_ms = received_ms.max(*newest_ms);
                *count += 1;
            }
        }
        Ok(())
    }

    /// Counts the accounts whose cold packs have not proved intact since the restore began.
    fn count_cold_accounts(&mut self, mail: &MailStore, shard: ShardId, began_ms: u64) -> Result<(), Error> {
        let mut after = None;
        while let Some(found) = read::next_account(mail.store(), shard, after)? {
            after = Some(found.at.account);
            let is_kept = mail.directory().read().kept_account(found.at.account).is_some();
            match cold::state(mail.store(), found.at)?.filter(|_| is_kept).map(|state| state.scrubbed_ms) {
                Some(0) => self.report.damaged_cold_accounts += 1,
                Some(scrubbed_ms) if scrubbed_ms < began_ms => self.report.unverified_cold_accounts += 1,
                _ => {}
            }
        }
        Ok(())
    }
}

/// `damaged` has the packs that could not be read before. They are tried again.
fn survey(
    backups: &Backups,
    source: &Source,
    shards: Vec<ShardId>,
    mut damaged: BTreeMap<PackId, String>,
) -> Result<Plan, Error> {
    let live = &backups.live;
    let began = Instant::now();
    let mut gaps = Gaps::default();
    for shard in &shards {
        gaps.scan(&live.mail, &*source.run(live)?, *shard, &damaged)?;
        if source.order.keeps_cold {
            gaps.count_cold_accounts(&live.mail, *shard, source.order.reopening().now_ms)?;
        }
    }
    let Gaps { packs, mut others, mut report } = gaps;
    if packs.is_empty() {
        // An entry of a log can miss a blob to which no row refers yet.
        others.extend(live.mail.store().missing(None, FROM_PEERS_MAX)?.into_iter().map(|(hash, _)| hash));
    }
    let arrived = live.wait(live.mail.repair_from_peers(others.into_iter().collect()))?;
    if arrived > 0 {
        // The next survey finds out whether the others have the rest too.
        report.unavailable_messages = 0;
    }
    damaged.retain(|pack, _| packs.contains_key(pack));
    let problem = |(pack, reason): (&PackId, &String)| wire::BackupProblem {
        object: object(PACKS, pack),
        reason: reason.clone(),
    };
    report.problems = damaged.iter().take(PROBLEMS_MAX).map(problem).collect();
    report.shards = shards.iter().map(|shard| shard.0).collect();
    let mut packs = Vec::from_iter(packs);
    packs.sort_by_key(|(_, (newest_ms, _))| *newest_ms);
    let packs = packs.into_iter().map(|(pack, (_, count))| (pack, count)).collect();
    let suspected = report.unavailable_messages;
    Ok(Plan { shards, packs, damaged, suspected, report, ended: Instant::now(), duration: began.elapsed() })
}
