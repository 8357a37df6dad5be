//! A pass over the accounts of a shard, on its leader.
//!
//! The rows are the only state, so a pass can end at any point, and the next one continues its work.
//! Accounts are taken one at a time, which limits a node to one processor and one pack in memory.
//!
//! Invariant: a pass counts all cold mail of its shard, even if it can do nothing else.

mod survey;
mod writer;

pub(crate) use survey::Survey;

use crate::{ColdTier, Error, RETRY_INTERVAL, millis, step};
use estafette_api_types::ColdShard;
use estafette_directory::ColdTierRecord;
use estafette_mailbox::cold::{ColdAction, PackId, RETIRED_MAX, State};
use estafette_mailbox::{AccountRef, AccountState, read};
use estafette_node::job::{Done, JobResult, NotDue};
use estafette_storage::now_ms;
use estafette_types::ShardId;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};
use writer::{Item, PackWriter};

/// The most problems in the report of a pass.
const PROBLEMS_MAX: usize = 10;

/// The record that the last pass has served, the time of its end, and the pause after it.
pub(crate) type LastPass = Option<(ColdTierRecord, Instant, Duration)>;

/// Makes a pass if one is due.
pub(crate) async fn run(tier: Arc<ColdTier>, shard: ShardId, last: &mut LastPass) -> JobResult {
    let Some(record) = tier.record() else { return Ok(Done) };
    let has_report = tier.reports.lock().get(&shard).is_some_and(|report| report.request == record.request);
    if has_report && last.is_some_and(|(served, ended, pause)| served == record && ended.elapsed() < pause) {
        return Ok(NotDue);
    }
    let set_running = |running| tier.reports.lock().entry(shard).or_default().running = running;
    set_running(true);
    let pause = tier.settings.get().interval.get();
    let early = last.map(|(_, _, before)| before).filter(|before| *before < pause);
    let retry_pause = early.map_or(RETRY_INTERVAL, |before| before.saturating_mul(2));
    let mut pass = Pass {
        tier: &tier,
        shard,
        record,
        may_write: false,
        may_delete: false,
        pause,
        retry_pause,
        report: ColdShard::default(),
    };
    let result = pass.run().await;
    set_running(false);
    match result {
        Ok(()) => {}
        Err(Error::Interrupted) => return Ok(NotDue),
        Err(error) => pass.fail(error.to_string()),
    }
    *last = Some((record, Instant::now(), pass.pause));
    let problem = pass.report.problems.first().cloned();
    tier.reports
        .lock()
        .insert(shard, ColdShard { request: record.request, finished_ms: Some(now_ms()), ..pass.report });
    tier.record_metrics();
    problem.map_or(Ok(Done), |problem| Err(problem.into()))
}

struct Pass<'a> {
    tier: &'a Arc<ColdTier>,
    shard: ShardId,
    record: ColdTierRecord,
    /// Whether new packs may be written.
    may_write: bool,
    /// Whether unused packs may be retired and deleted.
    may_delete: bool,
    /// The time until the next pass.
    pause: Duration,
    /// That time after a failure. It doubles with each failed pass.
    retry_pause: Duration,
    report: ColdShard,
}

impl Pass<'_> {
    async fn run(&mut self) -> Result<(), Error> {
        let tier = self.tier;
        let shard = self.shard;
        let moves = || tier.mail.directory().read().last_shard_move();
        let moves_before = moves();
        let mut after = None;
        tier.mail.shards().read_barrier(shard).await.map_err(|_| Error::Interrupted)?;
        let mut ready = tier.require_owner(self.record).await;
        self.may_delete = ready.is_ok();
        if ready.is_ok() && !self.record.is_recalled {
            ready = tier.probe_others(self.record).await;
            self.may_write = ready.is_ok();
        }
        // The source may have lost such an account, and the target passed it, before its turn comes.
        let is_moving = tier.mail.directory().read().shard_moves().any(|one| one.to == shard);
        while let Some(found) =
            tier.blocking(move |tier| Ok(read::next_account(tier.mail.store(), shard, after)?)).await?
        {
            after = Some(found.at.account);
            let is_kept = || tier.mail.directory().read().kept_account(found.at.account).is_some();
            let result = match found.state {
                AccountState::Live if is_kept() => self.account(found.at).await,
                // The source keeps its copy for a while after a shard move. The target does the work.
                AccountState::Sealed if !self.is_here(found.at) => Ok(()),
                AccountState::Sealed | AccountState::Ready => Err(Error::AccountBusy),
                _ => Ok(()),
            };
            self.require_current()?;
            match result {
                Err(error @ (Error::Down | Error::NotConfigured)) => ready = ready.and(Err(error)),
                Err(error) if is_kept() => self.fail(format!("{}: {error}", self.account_name(found.at))),
                _ => {}
            }
        }
        if self.record.is_recalled && (is_moving || moves() != moves_before) {
            self.fail("accounts have moved between shards during the recall; run it again".to_owned());
        }
        match ready {
            Err(Error::NotConfigured) if self.record.is_recalled && self.report.messages == 0 => Ok(()),
            ready => ready,
        }
    }

    fn require_current(&self) -> Result<(), Error> {
        let is_current = self.tier.mail.shards().leads(self.shard) && self.tier.record() == Some(self.record);
        if is_current { Ok(()) } else { Err(Error::Interrupted) }
    }

    /// Fails if the work on an account must end. Its shard move must not have to follow changing rows.
    fn require_ready(&self, at: AccountRef) -> Result<(), Error> {
        self.require_current()?;
        self.tier.objects()?;
        self.tier.require_no_problem()?;
        let is_here = self.is_here(at);
        let directory = self.tier.mail.directory().read();
        let is_busy = directory.shard_move_of(at.account).is_some() || directory.awaits_data(at.account);
        if is_here && !is_busy { Ok(()) } else { Err(Error::AccountBusy) }
    }

    fn is_here(&self, at: AccountRef) -> bool {
        let directory = self.tier.mail.directory().read();
        directory.kept_account(at.account).is_some_and(|account| account.shard == Some(at.shard))
    }

    fn account_name(&self, at: AccountRef) -> String {
        let directory = self.tier.mail.directory().read();
        directory
            .kept_account(at.account)
            .map(|account| directory.address_or_username(account))
            .unwrap_or_default()
    }

    fn note(&mut self, problem: String) {
        if self.report.problems.len() < PROBLEMS_MAX {
            self.report.problems.push(problem);
        }
    }

    /// Notes a problem that an early pass may overcome.
    fn fail(&mut self, problem: String) {
        self.pause = self.pause.min(self.retry_pause);
        self.note(problem);
    }

    async fn account(&mut self, at: AccountRef) -> Result<(), Error> {
        let before_ms = now_ms().saturating_sub(millis(self.tier.settings.get().move_after.get()));
        let mut survey =
            Survey::take(self.tier, at, i64::try_from(before_ms).ok().filter(|_| self.may_write)).await?;
        self.report.kept_messages += survey.kept;
        // A restored account has no state, but may have the packs of its former life.
        if survey.state.is_none() && survey.due.is_empty() && survey.epoch_ms == 0 {
            return Ok(());
        }
        let mut listed = survey.packs.iter().map(|(pack, used)| (*pack, used.end)).collect();
        let result = self.maintain(at, &mut survey, &mut listed).await;
        self.report.packs += listed.len() as u64;
        self.report.bucket_bytes += listed.values().sum::<u64>();
        for used in survey.packs.values() {
            self.report.messages += used.emails.len() as u64;
            self.report.message_bytes += used.used_bytes;
        }
        result
    }

    /// Does all work that is due in an account, and brings its survey and the sizes of its packs up to date.
    async fn maintain(
        &mut self,
        at: AccountRef,
        survey: &mut Survey,
        listed: &mut BTreeMap<PackId, u64>,
    ) -> Result<(), Error> {
        self.require_ready(at)?;
        let tier = self.tier;
        let cluster = self.record.id;
        *listed = tier.objects()?.packs_of(cluster, at.account).await?;
        let mut writer = PackWriter::new(tier, at, survey.epoch_ms);
        let changed = async {
            let has_read = self.read_packs(at, survey, listed, &mut writer).await?;
            for &id in &survey.due {
                self.require_ready(at)?;
                match tier.blocking(move |tier| Ok(Item::read(tier, at, id))).await? {
                    Some(item) => writer.push(item).await?,
                    None => self.report.kept_messages += 1,
                }
            }
            writer.flush().await.map(|()| has_read || !survey.due.is_empty())
        };
        // A full bucket fails every upload until unused packs are deleted.
        let changed = changed.await;
        if !matches!(changed, Ok(false)) {
            *survey = Survey::take(tier, at, None).await?;
            *listed = tier.objects()?.packs_of(cluster, at.account).await?;
        }
        changed.and(self.collect(at, survey, listed).await)
    }

    /// Downloads the packs that are to be recalled, rewritten or verified. Returns whether there were any.
    async fn read_packs(
        &mut self,
        at: AccountRef,
        survey: &Survey,
        listed: &BTreeMap<PackId, u64>,
        writer: &mut PackWriter<'_>,
    ) -> Result<bool, Error> {
        let tier = self.tier;
        let now_ms = now_ms();
        let scrubs = survey.state.as_ref().is_some_and(|state| self.is_scrub_due(state));
        let wasteful = survey.wasteful(now_ms);
        let mut has_read = false;
        let mut unreadable = 0;
        for (pack, used) in &survey.packs {
            let rewrites = self.may_write && wasteful.contains(pack);
            let is_short = listed.get(pack).is_none_or(|bytes| *bytes < used.end);
            if !(self.record.is_recalled || rewrites || scrubs || is_short) {
                continue;
            }
            self.require_ready(at)?;
            let found = tier.download(at, *pack, used.emails.clone()).await?;
            has_read = true;
            unreadable += found.unreadable;
            if found.unreadable > 0 {
                self.report.unreadable_messages += found.unreadable;
                let account = self.account_name(at);
                let name = tier.name(at.account, *pack)?;
                self.note(format!(
                    "{account}: {} messages are unreadable, because the pack {name} is damaged or missing \
                     and no backup has them; put the object back",
                    found.unreadable
                ));
            }
            if self.record.is_recalled {
                tier.recall(at, found.intact).await?;
            } else if rewrites {
                for (email, message) in found.intact {
                    // A copy, because a slice would keep its whole frame in memory.
                    let message = message.to_vec().into();
                    writer.push(Item { id: email.id, blob: email.blob, message, summary: None }).await?;
                }
            }
        }
        if scrubs || unreadable > 0 {
            let time_ms =
                if unreadable > 0 { 0 } else { now_ms.max(self.record.verify_ms.saturating_add(1)) };
            tier.commit(at, ColdAction::Scrubbed(time_ms), Vec::new()).await?;
        }
        Ok(has_read)
    }

    fn is_scrub_due(&self, state: &State) -> bool {
        let interval_ms = millis(self.tier.settings.get().scrub_interval.get());
        state.scrubbed_ms <= self.record.verify_ms
            || (interval_ms > 0 && now_ms().saturating_sub(state.scrubbed_ms) >= interval_ms)
    }

    /// Retires the packs that seem unused, and deletes those that have stayed so for the grace period.
    /// The grace period serves readers that have looked up a location; safety comes from the fence.
    async fn collect(
        &mut self,
        at: AccountRef,
        survey: &Survey,
        listed: &mut BTreeMap<PackId, u64>,
    ) -> Result<(), Error> {
        let tier = self.tier;
        let grace = self.tier.mail.store().gc_grace();
        // After a recovery from a stale node, an unknown pack may have the mail of a missing one.
        if !self.may_delete || survey.packs.keys().any(|pack| !listed.contains_key(pack)) {
            return Ok(());
        }
        let retired = survey.state.as_ref().map_or(&[][..], |state| &state.retired);
        for (pack, since_ms) in retired {
            if !survey.packs.contains_key(pack)
                && listed.contains_key(pack)
                && tier
                    .mail
                    .peers()
                    .confirmed_time_ms()
                    .is_some_and(|now_ms| now_ms.saturating_sub(*since_ms) >= millis(grace))
            {
                self.require_ready(at)?;
                tier.objects()?.delete(tier.name(at.account, *pack)?).await?;
                listed.remove(pack);
                step("deleted")?;
            }
        }
        let unused = listed.keys().copied().filter(|pack| !survey.packs.contains_key(pack));
        let unused: Vec<PackId> = unused.take(RETIRED_MAX).collect();
        if self.record.is_recalled && !unused.is_empty() {
            self.pause = self.pause.min(grace);
        }
        if !unused.iter().eq(retired.iter().map(|(pack, _)| pack)) {
            self.require_ready(at)?;
            tier.commit(at, ColdAction::Retire(unused), Vec::new()).await?;
            step("retired")?;
        }
        Ok(())
    }
}
