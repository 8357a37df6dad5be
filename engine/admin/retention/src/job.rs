//! The hourly pass over the accounts of the shards that this node leads.
//!
//! The pass remembers when the next message of each account is due, and reads no row of the account
//! until then, or until its policy changes. No time is shorter than a day, so mail that arrives or moves
//! in the meantime cannot be missed if each account is read once a day.

use crate::RetentionService;
use crate::policy::{CoveredFolder, DAY_MS, Policy};
use estafette_mailbox::{AccountRef, Action, COMMAND_MESSAGES_MAX, Refusal, Response};
use estafette_mailstore::Error;
use estafette_node::job::{Done, Job, JobResult, Jobs, Postponed};
use estafette_storage::Read;
use estafette_types::{AccountId, UidSet};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::sync::Arc;

/// The most rounds for one account in a pass. Each deletes up to [`COMMAND_MESSAGES_MAX`] messages.
const ROUNDS_MAX: usize = 100;
const MINUTE_MS: u64 = 60 * 1000;

type AnyError = Box<dyn std::error::Error + Send + Sync>;

/// What a pass remembers of an account. A million of them take 16 MB.
#[derive(Clone, Copy)]
struct Visit {
    account: AccountId,
    /// A hash of the policy.
    policy: u32,
    /// The time before which nothing is due, in minutes since 1970.
    next_minute: u32,
}

impl Visit {
    fn holds(&self, policy: u32, now_ms: u64) -> bool {
        let next_ms = u64::from(self.next_minute) * MINUTE_MS;
        // The time may have been set back since the visit.
        self.policy == policy && now_ms < next_ms && next_ms - now_ms <= DAY_MS
    }
}

/// The messages that one round deletes.
struct Round {
    batches: Vec<(CoveredFolder, UidSet)>,
    /// The time before which no other message is due, in ms since 1970.
    next_ms: u64,
}

impl Round {
    fn find(rows: &impl Read, at: AccountRef, policy: &Policy, now_ms: u64) -> Result<Round, Error> {
        let mut round = Round { batches: Vec::new(), next_ms: now_ms.saturating_add(DAY_MS) };
        let mut room = COMMAND_MESSAGES_MAX;
        for folder in policy.folders(rows, at)? {
            let overdue = folder.overdue(rows, now_ms, room)?;
            round.next_ms = round.next_ms.min(overdue.next_ms.unwrap_or(u64::MAX));
            room = room.saturating_sub(overdue.uids.len() as usize);
            if !overdue.uids.is_empty() {
                round.batches.push((folder, overdue.uids));
            }
        }
        Ok(round)
    }
}

pub(crate) fn start(service: &Arc<RetentionService>, jobs: &mut Jobs) {
    let job = Job::hourly("retention").on_shard_leader();
    jobs.add_with_state(job, service, |service, visits| Box::pin(run(service, visits)));
}

/// `visits` is in the order of the accounts.
async fn run(service: Arc<RetentionService>, visits: &mut Vec<Visit>) -> JobResult {
    let peers = service.mail.peers();
    let Some(start_ms) = peers.confirmed_time_ms() else { return Ok(Postponed) };
    let earlier = std::mem::take(visits);
    let mut result = Ok(Done);
    for at in service.mail.led_accounts().await {
        tokio::task::coop::consume_budget().await;
        let account = at.account;
        if service.is_held(account) {
            continue;
        }
        let policy = service.policy(account);
        let hash = hash_of(&policy);
        let position = earlier.binary_search_by_key(&account, |visit| visit.account).ok();
        if let Some(visit) = position.and_then(|position| earlier.get(position))
            && visit.holds(hash, start_ms)
        {
            visits.push(*visit);
            continue;
        }
        let Some(now_ms) = peers.confirmed_time_ms() else { return Ok(Postponed) };
        if !service.mail.shards().leads(at.shard) || service.mail.locator().awaits_data(account) {
            continue;
        }
        match service.clean(at, policy, now_ms).await {
            Ok(next_ms) => {
                let next_minute = u32::try_from(next_ms / MINUTE_MS).unwrap_or(0);
                visits.push(Visit { account, policy: hash, next_minute });
            }
            Err(error) => result = Err(format!("account {account}: {error}").into()),
        }
    }
    result
}

/// A collision delays a deletion by at most a day.
fn hash_of(policy: &Policy) -> u32 {
    let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(policy);
    u32::try_from(hash >> u32::BITS).unwrap_or(0)
}

impl RetentionService {
    /// Deletes what is overdue in an account. Returns the time before which nothing more is due.
    async fn clean(&self, at: AccountRef, policy: Policy, now_ms: u64) -> Result<u64, AnyError> {
        let round = self.find_round(at, &policy, now_ms).await?;
        if round.batches.is_empty() {
            return Ok(round.next_ms);
        }
        for _ in 0..ROUNDS_MAX {
            // This node may not know yet of a changed rule, a hold or a renamed folder.
            self.mail.peers().directory_barrier().await?;
            let is_here = self.mail.read_barrier(at).await? == at;
            if !is_here || self.is_spared(at.account) || self.policy(at.account) != policy {
                break;
            }
            let round = self.find_round(at, &policy, now_ms).await?;
            if round.batches.is_empty() {
                return Ok(round.next_ms);
            }
            for (folder, uids) in round.batches {
                self.expunge(&folder, uids).await?;
            }
        }
        Ok(now_ms)
    }

    async fn find_round(&self, at: AccountRef, policy: &Policy, now_ms: u64) -> Result<Round, AnyError> {
        let store = self.mail.store().clone();
        let policy = policy.clone();
        let find = move || Round::find(&store.view(), at, &policy, now_ms);
        Ok(estafette_raft::blocking(self.mail.store(), find).await??)
    }

    async fn expunge(&self, folder: &CoveredFolder, uids: UidSet) -> Result<(), Error> {
        let CoveredFolder { at, source, .. } = *folder;
        let removed = uids.len();
        let action = Action::Expunge { mailbox: at.mailbox, uids, only_deleted: false };
        match self.mail.execute(at.owner(), action, Vec::new()).await?.1 {
            // The owner has just deleted the folder.
            Response::Refused(Refusal::NoMailbox) => return Ok(()),
            Response::Refused(refusal) => return Err(refusal.into()),
            _ => {}
        }
        let days = folder.days();
        tracing::info!(
            account = at.account.0,
            mailbox = at.mailbox.0,
            removed,
            days,
            ?source,
            "old mail expired"
        );
        Ok(())
    }
}
