//! The counts of this node that the shared state does not have yet, and their replication.
//!
//! Invariant: a count is seen exactly once. It moves from `reserved` to `pending` to `proposed`,
//! and readers ignore `proposed` from the moment at which the local replica includes it.

use crate::Limiter;
use crate::machine::{Batch, Command, Reported, State};
use crate::rates::Rated;
use crate::texts::SuspectText;
use crate::usage::{SentCounts, Subject};
use estafette_model::SendingOutcomes;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_raft::{Error, Proposal};
use estafette_types::AccountId;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The interval between batches, and so the most that a crash forgets.
const FLUSH_INTERVAL: Duration = Duration::from_secs(1);
/// The most subjects in one batch, which bounds the size of a log entry.
const BATCH_SUBJECTS_MAX: usize = 10_000;
/// The most reports that wait for a batch. Further ones are not counted.
const REPORTS_MAX: usize = 10_000;
/// The most suspect texts that wait for a batch. Further ones are not counted.
const TEXTS_MAX: usize = 1_000;

/// Each map has at most one entry for each sender or receiver.
#[derive(Default)]
pub(crate) struct Unreplicated {
    /// Messages that were admitted, and are being committed.
    reserved: BTreeMap<Subject, SentCounts>,
    pending: BTreeMap<Subject, SentCounts>,
    /// The known recipients of spam, for some of the keys of `pending`.
    known_spam: BTreeMap<Subject, u32>,
    outcomes: BTreeMap<Rated, SendingOutcomes>,
    /// Readers do not see these, because only the machine knows which are repetitions.
    reports: Vec<Reported>,
    /// The same holds for these.
    texts: Vec<(AccountId, SuspectText)>,
    /// Proposed again, unchanged, until it is committed.
    proposed: Option<Batch>,
    last_batch_ms: u64,
}

impl Unreplicated {
    pub(crate) fn counts(&self, subject: Subject, replicated: &State) -> SentCounts {
        let proposed = self.proposed.as_ref().filter(|batch| !replicated.includes(batch));
        let maps = [&self.reserved, &self.pending].into_iter().chain(proposed.map(|batch| &batch.counts));
        maps.filter_map(|map| map.get(&subject).copied()).fold(SentCounts::default(), SentCounts::plus)
    }

    pub(crate) fn known_spam(&self, subject: Subject, replicated: &State) -> u32 {
        let proposed = self.proposed.as_ref().filter(|batch| !replicated.includes(batch));
        let maps = std::iter::once(&self.known_spam).chain(proposed.map(|batch| &batch.known_spam));
        maps.filter_map(|map| map.get(&subject).copied()).fold(0, u32::saturating_add)
    }

    pub(crate) fn subjects(&self) -> impl Iterator<Item = Subject> {
        self.pending.keys().chain(self.proposed.iter().flat_map(|batch| batch.counts.keys())).copied()
    }

    pub(crate) fn reserve(&mut self, subject: Subject, counts: SentCounts) {
        let reserved = self.reserved.entry(subject).or_default();
        *reserved = reserved.plus(counts);
    }

    pub(crate) fn unreserve(&mut self, subject: Subject, counts: SentCounts) {
        let left = self.reserved.remove(&subject).unwrap_or_default().minus(counts);
        if left != SentCounts::default() {
            self.reserved.insert(subject, left);
        }
    }

    pub(crate) fn add(&mut self, subject: Subject, counts: SentCounts) {
        let pending = self.pending.entry(subject).or_default();
        *pending = pending.plus(counts);
    }

    /// Counts the new and the known recipients of spam.
    pub(crate) fn add_spam(&mut self, subject: Subject, new: u32, known: u32) {
        self.add(subject, SentCounts { spam_recipients: new, ..SentCounts::default() });
        let pending = self.known_spam.entry(subject).or_default();
        *pending = pending.saturating_add(known);
    }

    pub(crate) fn add_outcomes(&mut self, rated: Vec<Rated>, outcomes: SendingOutcomes) {
        for one in rated {
            let pending = self.outcomes.entry(one).or_default();
            *pending = pending.plus(outcomes);
        }
    }

    pub(crate) fn add_report(&mut self, report: Reported) {
        if self.reports.len() < REPORTS_MAX {
            self.reports.push(report);
        }
    }

    pub(crate) fn add_text(&mut self, account: AccountId, text: SuspectText) {
        if self.texts.len() < TEXTS_MAX {
            // A pending count causes a batch.
            self.add(Subject::Account(account), SentCounts::default());
            self.texts.push((account, text));
        }
    }

    /// The batch to propose: the previous one if its outcome is unknown.
    fn next_batch(&mut self, node: u64, now_ms: u64) -> Option<Batch> {
        if self.proposed.is_none()
            && !(self.pending.is_empty() && self.outcomes.is_empty() && self.reports.is_empty())
        {
            // The time identifies the batch, so it must differ from that of the previous one.
            let time_ms = now_ms + u64::from(now_ms == self.last_batch_ms);
            let counts: BTreeMap<_, _> =
                std::iter::from_fn(|| self.pending.pop_first()).take(BATCH_SUBJECTS_MAX).collect();
            let known_spam = counts.keys().filter_map(|of| self.known_spam.remove_entry(of)).collect();
            let outcomes =
                std::iter::from_fn(|| self.outcomes.pop_first()).take(BATCH_SUBJECTS_MAX).collect();
            let reports = std::mem::take(&mut self.reports);
            let texts = (!self.texts.is_empty()).then(|| std::mem::take(&mut self.texts));
            let batch = Batch { node, time_ms, counts, outcomes, reports, known_spam, texts };
            self.proposed = Some(batch);
            self.last_batch_ms = time_ms;
        }
        self.proposed.clone()
    }
}

pub(crate) fn start(limiter: &Arc<Limiter>, jobs: &mut Jobs) {
    jobs.add(Job::every("sending-count-flush", FLUSH_INTERVAL), limiter, run);
}

async fn run(limiter: Arc<Limiter>) -> JobResult {
    limiter.flush_and_detect().await?;
    Ok(Done)
}

impl Limiter {
    /// Replicates the counts, and looks for hijacks among their accounts.
    pub(crate) async fn flush_and_detect(&self) -> Result<(), Error> {
        for subject in self.flush().await? {
            if let Subject::Account(account) = subject {
                self.hold_if_suspected(account).await;
            }
        }
        Ok(())
    }

    /// Proposes the counts that are not replicated yet, and returns whose they are.
    ///
    /// # Errors
    /// If the shared-state group cannot commit the counts. They are kept for the next call.
    #[crate::boxed]
    pub async fn flush(&self) -> Result<Vec<Subject>, Error> {
        let flushed = self.in_task(|limiter| async move { limiter.flush_in_turn().await }).await;
        flushed.ok_or(Error::Interrupted { group: self.shared_state.id() })?
    }

    async fn flush_in_turn(&self) -> Result<Vec<Subject>, Error> {
        let _flushing = self.flushing.lock().await;
        let node = self.mail.peers().id().0;
        // The time of a batch expires the counts of all nodes.
        let now_ms = self.mail.peers().estimated_time_ms();
        let Some(batch) = self.unreplicated.lock().next_batch(node, now_ms) else { return Ok(Vec::new()) };
        let subjects = batch.subjects().into_iter().collect();
        match self.propose(&Command::Add(batch)).await {
            // A batch that cannot be applied is dropped, so that it does not block later ones.
            Err(error) if error.is_set_aside() => tracing::error!(%error, "counts of sent mail dropped"),
            outcome => outcome?,
        }
        self.unreplicated.lock().proposed = None;
        Ok(subjects)
    }

    pub(crate) async fn propose(&self, command: &Command) -> Result<(), Error> {
        let proposal = Proposal { command: command.encode().into(), blobs: Vec::new() };
        self.shared_state.propose(proposal).await.map(drop)
    }
}
