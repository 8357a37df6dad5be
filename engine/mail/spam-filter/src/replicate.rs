//! Replicates the journal: proposes its segments to the shared-state group in order, and retries
//! each one until it is committed.
//!
//! Each proposal costs all nodes an fsync, so the events of ordinary mail gather for a second. The journal
//! is flushed earlier for an event that somebody waits for, and while a campaign may be close to the
//! threshold of bulk mail (decision 153).

use super::journal::Segment;
use super::stats::count_lost;
use crate::SpamFilter;
use crate::state::encode_command;
use estafette_directory::{ErasedNames, FORMAT_V0_2, Owner};
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_raft::{Error, Proposal};
use estafette_spam_checks::evidence::Bulk;
use estafette_spam_checks::memory::Change;
use estafette_spam_checks::state::{Audience, Batch, CampaignCopy, CampaignRef, Event};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::Notify;
use tokio::task::spawn_blocking;

/// The pause after a flush, with up to three nodes.
const FLUSH_PAUSE: Duration = Duration::from_millis(100);
/// How long events gather after that pause, unless a flush is requested.
const GATHER_TIME: Duration = Duration::from_secs(1);
/// The age at which a segment's new campaigns are looked up again. Other nodes may have created
/// them by then, outside the window in which the state machine merges duplicates.
const LATE: Duration = Duration::from_millis(200);
/// The most senders that one proposal of an erasure names.
const FORGOTTEN_AT_ONCE: usize = 1000;
/// The replication delay at which the group counts as unavailable. It exceeds an election.
const STALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Ends the gathering of events early.
#[derive(Default)]
pub(crate) struct Urgency {
    wakeup: Arc<Notify>,
    /// The number of recipients of the messages in the journal, which no scan counts yet.
    recipients: AtomicUsize,
}

impl Urgency {
    /// Has the journal flushed as soon as the pause after the last flush has ended.
    pub(crate) fn request_flush(&self) {
        self.wakeup.notify_one();
    }

    /// Records that the journal has got a message with so many `recipients`. `campaigns` are the counts
    /// that its scan has found, which include them.
    ///
    /// Any message in the journal may belong to these campaigns. A flush is requested if one of them would
    /// then have half of its threshold, and is not yet bulk mail. The other half may wait on other nodes.
    pub(crate) fn count_message(&self, recipients: usize, campaigns: &[Bulk]) {
        let earlier = self.recipients.fetch_add(recipients, Ordering::Relaxed);
        let may_become_bulk = |campaign: &Bulk| {
            campaign.recipients.saturating_sub(recipients) < campaign.threshold
                && campaign.recipients.saturating_add(earlier) >= campaign.threshold / 2
        };
        if campaigns.iter().any(may_become_bulk) {
            self.request_flush();
        }
    }
}

/// Returns whether an event requests a flush. Those that ordinary mail causes do not.
pub(crate) fn is_urgent(event: &Event) -> bool {
    !matches!(
        event,
        Event::Tried(_)
            | Event::Passed(_)
            | Event::MailSent(_)
            | Event::Domain(_)
            | Event::Counted(_)
            | Event::ImplicitHam(_)
            | Event::Memory(Change::Bulk(_) | Change::Linked(_))
    )
}

/// Starts flushing the journal.
pub(crate) fn start(spam_filter: &Arc<SpamFilter>, jobs: &mut Jobs) {
    let job = Job::every("filter-event-flush", Duration::ZERO)
        .woken_by(&spam_filter.urgency.wakeup, GATHER_TIME)
        .backoff(FLUSH_PAUSE, FLUSH_PAUSE);
    jobs.add(job, spam_filter, |spam_filter| async move {
        let has_events = spam_filter.journal.waiting() > 0;
        spam_filter.flush().await?;
        Ok(if has_events { Pause(spam_filter.mail.peers().paced(FLUSH_PAUSE)) } else { Done })
    });
}

async fn share(spam_filter: &SpamFilter, segment: &mut Segment) -> Result<(), Error> {
    if segment.begun.is_none_or(|begun| begun.elapsed() >= LATE) {
        spam_filter.shared_state.read_barrier().await?;
        if segment.events.iter().any(|event| event.quoted_account().is_some()) {
            // The account may have been erased while this node was away.
            spam_filter.mail.peers().directory_barrier().await?;
        }
        spam_filter.rematch_campaigns(&mut segment.events);
    }
    let is_erased = |id| spam_filter.directory.read().is_erased(Owner::Account(AccountId(id)));
    segment.events.retain(|event| !event.quoted_account().is_some_and(is_erased));
    let count = segment.events.len();
    let mut events = vec![Event::Segment { node: spam_filter.mail.peers().id().0, name: segment.name }];
    events.append(&mut segment.events);
    let mut batch = Batch { limits: spam_filter.limits(), events };
    // Encode on a blocking thread, because deliveries need the runtime's threads.
    let encoded = spawn_blocking(move || {
        let command = encode_command(&batch);
        // A command that cannot be decoded would fail on every node.
        Batch::decode(command.get(1..)?).ok().map(|_| (command, batch.events.split_off(1)))
    });
    let Ok(Some((command, events))) = encoded.await else { return lost(count) };
    segment.events = events;
    match spam_filter.shared_state.propose(Proposal { command: command.into(), blobs: Vec::new() }).await {
        Err(Error::TooLarge { .. } | Error::SetAside { .. }) => lost(count),
        outcome => outcome.map(drop),
    }
}

/// Drops a segment that can never be committed, so that it does not block later ones.
fn lost(events: usize) -> Result<(), Error> {
    tracing::error!("filter events dropped: the batch is too large, or cannot be encoded or applied");
    count_lost(events);
    Ok(())
}

impl SpamFilter {
    /// Proposes all queued events, after any flush in progress.
    ///
    /// # Errors
    /// The first failure of the shared-state group. The remaining events stay in the journal.
    #[crate::boxed]
    pub async fn flush(&self) -> Result<(), Error> {
        let journal = &self.journal;
        let _turn = self.sharing.lock().await;
        let recipients = self.urgency.recipients.load(Ordering::Relaxed);
        for _ in 0..journal.waiting() {
            let Some(mut segment) = journal.take() else { break };
            self.pending_since.lock().get_or_insert_with(Instant::now);
            if let Err(error) = share(self, &mut segment).await {
                journal.put_back(segment);
                return Err(error);
            }
            *self.pending_since.lock() = None;
            let _ = spawn_blocking(journal.removal(segment)).await;
        }
        self.urgency.recipients.fetch_sub(recipients, Ordering::Relaxed);
        // A flush that panicked or was cancelled has left its time behind.
        *self.pending_since.lock() = None;
        Ok(())
    }

    /// Deletes the training data, the reports and the quarantine challenges of accounts.
    ///
    /// # Errors
    /// If the shared-state group cannot commit the change. The call can be repeated.
    #[crate::boxed]
    pub async fn forget_accounts(&self, accounts: &BTreeSet<AccountId>) -> Result<(), Error> {
        self.flush().await?;
        let mut known = self.reporters_among(accounts).await;
        known.extend(self.state.read().training().accounts());
        known.extend(self.state.read().challenges().accounts());
        known.retain(|id| accounts.contains(&AccountId(*id)));
        // The journal may drop events, so these bypass it.
        let batch = Batch { limits: self.limits(), events: known.into_iter().map(Event::Forget).collect() };
        let proposal = Proposal { command: encode_command(&batch).into(), blobs: Vec::new() };
        self.shared_state.propose(proposal).await.map(drop)
    }

    /// Deletes the site's history of the senders whose address or domain is among the erased `names`. The
    /// cluster format of version 0.1.0 cannot do that.
    ///
    /// # Errors
    /// If the shared-state group cannot commit the change. The call can be repeated.
    #[crate::boxed]
    pub async fn forget_senders(&self, names: Arc<ErasedNames>) -> JobResult {
        if self.directory.read().format() < FORMAT_V0_2 {
            return Ok(Done);
        }
        self.flush().await?;
        let state = self.state();
        let find = move || {
            let is_erased = |name: &&str| name.split(" via ").any(|part| names.has(part));
            Vec::from_iter(state.read().senders().filter(is_erased).map(str::to_owned))
        };
        let erased = spawn_blocking(find).await?;
        for some in erased.chunks(FORGOTTEN_AT_ONCE) {
            let events = some.iter().cloned().map(Event::ForgetSender).collect();
            let command = encode_command(&Batch { limits: self.limits(), events }).into();
            self.shared_state.propose(Proposal { command, blobs: Vec::new() }).await?;
        }
        Ok(Done)
    }

    /// Returns whether the shared-state group has been unable to commit for [`STALL_TIMEOUT`].
    pub(crate) fn is_replication_stalled(&self) -> bool {
        self.pending_since.lock().is_some_and(|since| since.elapsed() >= STALL_TIMEOUT)
    }

    /// Reassigns hits on new campaigns to matching campaigns that have appeared since the scan.
    fn rematch_campaigns(&self, events: &mut [Event]) {
        let limits = self.limits();
        for event in events {
            if let Event::Counted(CampaignCopy { of, .. }) = event
                && let CampaignRef::New(checksums) = of
                && let Some((campaign, _)) =
                    self.state.read().campaigns().find(checksums, &[], Audience::Everybody, now_ms(), &limits)
            {
                *of = CampaignRef::Known(campaign);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;

    /// Returns which copy first requests a flush, if the state knows `known` recipients of their campaign.
    fn first_urgent_copy(known: usize) -> Option<usize> {
        let urgency = Urgency::default();
        (1..100).find(|_| {
            urgency.count_message(1, &[Bulk { recipients: known + 1, threshold: 30, ..Bulk::default() }]);
            urgency.wakeup.notified().now_or_never().is_some()
        })
    }

    #[test]
    fn a_copy_that_may_reach_half_of_the_threshold_requests_a_flush() {
        assert_eq!([0, 10, 29].map(first_urgent_copy), [Some(15), Some(5), Some(1)]);
    }

    #[test]
    fn the_copies_of_known_bulk_mail_can_wait() {
        assert_eq!(first_urgent_copy(30), None);
    }
}
