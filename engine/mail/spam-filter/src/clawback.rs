//! Clawback (retroactive junking): moves delivered copies of a campaign that turned out to be spam.
//!
//! Only the leader of the shared-state group runs it, and a new leader resumes the work. The
//! mailbox state machine skips copies that were read, answered, flagged or moved in the meantime.
//! Reports that no other customer shares affect only the copies of their own customer.

use super::{Disposition, PolicyOwner};
use crate::SpamFilter;
use estafette_delivery::{Place, delivery_id};
use estafette_mailbox::{Action, Response};
use estafette_mailstore::Error;
use estafette_message_log::{Event as LogEvent, QueueId, Record, Status};
use estafette_model::phrase;
use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_spam_checks::state::{Clawback, Event, OwnClawback};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use futures_util::future::try_join_all;
use futures_util::{StreamExt, stream};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::Duration;

/// The interval between polls for pending clawbacks.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// The pause after work, in which further copies gather.
const WORK_PAUSE: Duration = Duration::from_millis(400);
/// The most copies of one message that a Sieve script can create in an account.
#[allow(clippy::cast_possible_truncation)] // Some dozens.
const COPIES_MAX: u32 = estafette_sieve::MAILBOXES_MAX as u32 + 1;
/// The number of copies of one campaign that are moved concurrently.
const AT_ONCE: usize = 32;
/// The number of moves that one proposal records in the message log.
const LOGGED_AT_ONCE: usize = 1000;
/// The number of campaigns that are processed concurrently.
const CAMPAIGNS_AT_ONCE: usize = 8;

/// The campaigns with reports of one customer, each with the number of the state in which it had no
/// copy to move.
type Examined = HashMap<u64, u64>;

pub(crate) fn start(spam_filter: &Arc<SpamFilter>, jobs: &mut Jobs) {
    let job = Job::every("retroactive-junking", POLL_INTERVAL).on_shared_state_leader();
    jobs.add_with_state(job.backoff(WORK_PAUSE, WORK_PAUSE), spam_filter, |spam_filter, examined| {
        Box::pin(run(spam_filter, examined))
    });
}

/// Processes the pending clawbacks.
async fn run(spam_filter: Arc<SpamFilter>, examined: &mut Examined) -> JobResult {
    let mut clawbacks = spam_filter.state().read().campaigns().clawbacks();
    clawbacks.extend(spam_filter.own_clawbacks(examined));
    if clawbacks.is_empty() {
        return Ok(Done);
    }
    let moves = stream::iter(clawbacks).map(|campaign| spam_filter.move_copies(campaign));
    for moved in moves.buffer_unordered(CAMPAIGNS_AT_ONCE).collect::<Vec<_>>().await {
        moved?;
    }
    // Until the `ClawbackDone` events are applied, each poll would move the same copies again.
    spam_filter.flush().await?;
    Ok(Pause(WORK_PAUSE))
}

impl SpamFilter {
    /// Returns the copies that are spam by the reports of their own customer alone.
    fn own_clawbacks(&self, examined: &mut Examined) -> Vec<Clawback> {
        let limits = self.limits();
        let reported: Vec<(u64, u64)> = self.state().read().campaigns().reported_by_one().collect();
        let earlier = std::mem::take(examined);
        let mut clawbacks = Vec::new();
        for (campaign, version) in reported {
            if earlier.get(&campaign) != Some(&version) {
                let own = self.state().read().campaigns().own_clawback(campaign, now_ms(), &limits);
                if let Some(OwnClawback { customer, mut candidates }) = own {
                    candidates.copies.retain(|(account, _)| self.is_of_customer(*account, customer));
                    if !candidates.copies.is_empty() {
                        clawbacks.push(candidates);
                        continue;
                    }
                }
            }
            examined.insert(campaign, version);
        }
        clawbacks
    }

    fn is_of_customer(&self, account: u64, customer: u64) -> bool {
        self.training_customer(AccountId(account)) == customer
    }

    async fn move_copies(&self, clawbacks: Clawback) -> Result<(), Error> {
        let Clawback { campaign, mut copies } = clawbacks.clone();
        let exempted = self.state().read().campaigns().exempted_customer(campaign);
        if let Some(customer) = exempted {
            copies.retain(|(account, _)| !self.is_of_customer(*account, customer));
        }
        let count = copies.len();
        let moves = stream::iter(copies).map(|(account, message)| async move {
            let is_moved = self.move_copy(AccountId(account), message).await?;
            Ok::<_, Error>(is_moved.then_some((account, message)))
        });
        let outcomes: Vec<_> = moves.buffer_unordered(AT_ONCE).collect().await;
        let (moved, errors): (Vec<_>, Vec<_>) = outcomes.into_iter().partition(Result::is_ok);
        let moved: Vec<_> = moved.into_iter().flatten().flatten().collect();
        let moved_count = moved.len();
        metrics::counter!("estafette_filter_clawback_messages_total").increment(moved_count as u64);
        self.log_moved(moved).await;
        if let Some(error) = errors.into_iter().filter_map(Result::err).find(Error::is_transient) {
            return Err(error);
        }
        tracing::info!(
            campaign = format!("{campaign:016x}"),
            copies = count,
            moved = moved_count,
            "retroactive junking completed"
        );
        self.publish(Event::ClawbackDone(clawbacks));
        Ok(())
    }

    /// Records moved copies in the message log of their accounts' shards.
    async fn log_moved(&self, moved: Vec<(u64, [u8; 16])>) {
        let event = LogEvent::new(now_ms(), Status::Junk, phrase!("moved"));
        let mut by_shard = BTreeMap::<_, Vec<Record>>::new();
        for (account, message) in moved {
            let Some(at) = self.mail.account_ref(AccountId(account)) else { continue };
            by_shard.entry(at.shard).or_default().push(Record::moved(
                QueueId(message),
                at.account,
                event.clone(),
            ));
        }
        for (shard, records) in by_shard {
            for part in records.chunks(LOGGED_AT_ONCE) {
                self.mail.shards().record_now(Some(shard), part.to_vec()).await;
            }
        }
    }

    async fn move_copy(&self, account: AccountId, message: [u8; 16]) -> Result<bool, Error> {
        let Some(at) = self.mail.account_ref(account) else { return Ok(false) };
        let target = match self.spam_disposition(PolicyOwner::Account(account)) {
            Disposition::Deliver | Disposition::Tag => return Ok(false),
            disposition => match disposition.place() {
                Place::Spam(target) => target,
                Place::Inbox => return Ok(false),
            },
        };
        let has_rules = self.directory.read().user_rules(account).is_some_and(|user| user.rules.is_some());
        // Concurrent proposals can share a log entry.
        let moves = (0..if has_rules { COPIES_MAX } else { 1 }).map(|copy| {
            let action = Action::Withdraw { id: delivery_id(message, account, copy), target: target.clone() };
            self.mail.execute(at, action, Vec::new())
        });
        let answers = try_join_all(moves).await?;
        let is_moved =
            |answer: &(_, Response)| matches!(&answer.1, Response::Copied { from, .. } if !from.is_empty());
        Ok(answers.iter().any(is_moved))
    }
}
