//! Tells the operator of held accounts: by a gauge on every node, and by mail for each hold that
//! hijack detection has placed. The owner and the administrators get a notice of every hold.
//!
//! The leader of the shared-state group sends the mail. Its queue ID is derived from the hold, so a
//! new leader does not send a duplicate.

use crate::Limiter;
use crate::usage::DAY_MS;
use estafette_delivery::generated::{Part, ServiceSender, language, translate};
use estafette_delivery::notices::Notifier;
use estafette_delivery::{Acceptor, Author, Incoming};
use estafette_directory::SendingHold;
use estafette_message_log::QueueId;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_queue::EntryId;
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address, ForwardPath};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) fn start(limiter: &Arc<Limiter>, notifier: &Arc<Notifier>, acceptor: Acceptor, jobs: &mut Jobs) {
    jobs.add(Job::every("sending-hold-metrics", POLL_INTERVAL).at_once(), limiter, count_holds);
    let job = Job::every("sending-hold-alerts", POLL_INTERVAL).at_once().on_shared_state_leader();
    let context = (Arc::clone(limiter), Arc::clone(notifier), acceptor);
    jobs.add_with_state(job, &context, |(limiter, notifier, acceptor), sent| {
        Box::pin(send_alerts(limiter, notifier, acceptor, sent))
    });
}

pub(crate) fn is_detected(hold: &SendingHold) -> bool {
    hold.by == "system"
}

async fn count_holds(limiter: Arc<Limiter>) -> JobResult {
    let directory = limiter.directory().read();
    for (origin, detected) in [("detection", true), ("operator", false)] {
        let count = directory.sending_holds().filter(|(_, hold)| is_detected(hold) == detected).count();
        metrics::gauge!("estafette_held_accounts", "origin" => origin).set(count as f64);
    }
    Ok(Done)
}

/// Sends an alert for each recent hold that is not in `sent`.
async fn send_alerts(
    limiter: Arc<Limiter>,
    notifier: Arc<Notifier>,
    acceptor: Acceptor,
    sent: &mut HashSet<(AccountId, u64)>,
) -> JobResult {
    let mut due: Vec<_> =
        limiter.directory().read().sending_holds().map(|(account, hold)| (account, hold.clone())).collect();
    sent.retain(|(_, since_ms)| is_recent(*since_ms));
    due.retain(|(account, hold)| is_recent(hold.since_ms) && !sent.contains(&(*account, hold.since_ms)));
    let settings = limiter.settings();
    let mut result = Ok(Done);
    for (account, hold) in due {
        let expires_ms = settings.hold_time_ms(&hold).map(|ms| hold.since_ms.saturating_add(ms));
        let is_announced =
            !settings.enabled || notifier.announce_hold(account, &hold, expires_ms).await.is_ok();
        if (!is_detected(&hold) || limiter.alert(&acceptor, account, &hold).await) && is_announced {
            sent.insert((account, hold.since_ms));
        } else {
            result = Err(format!("the alert about account {account} was deferred").into());
        }
    }
    result
}

/// Older holds are not reported again, because mailboxes and queues forget IDs eventually.
fn is_recent(since_ms: u64) -> bool {
    now_ms().saturating_sub(since_ms) < DAY_MS
}

/// A queue ID in which the account takes the place of the random bits.
fn queue_id(account: AccountId, since_ms: u64) -> EntryId {
    let [_, _, _, _, _, _, rest @ ..] = u128::from(account.0).to_be_bytes();
    EntryId(QueueId::new(since_ms, rest).0)
}

impl Limiter {
    /// Returns false after a transient failure, which should be retried.
    async fn alert(&self, acceptor: &Acceptor, account: AccountId, hold: &SendingHold) -> bool {
        let (username, address, shard) = {
            let directory = self.directory().read();
            let Some(record) = directory.account(account) else { return true };
            let Some(shard) = record.shard.or(directory.shards().first().copied()) else { return false };
            (record.username.to_string(), directory.primary_address(record), shard)
        };
        let configured = Address::parse(&self.settings.load().alert_address).ok();
        let to =
            configured.as_ref().map_or_else(|| format!("postmaster@{}", self.hostname), Address::to_string);
        let id = queue_id(account, hold.since_ms);
        let name = address.map_or_else(|| username.clone(), |address| format!("{username} ({address})"));
        let host = &self.hostname;
        let reasons = hold.reason.replace("; ", "\n    ");
        let values = [("username", username.as_str()), ("name", &name), ("reasons", &reasons)];
        let (from, language) = {
            let directory = self.directory().read();
            let reader = configured.as_ref().and_then(|to| directory.account_at(to));
            let (id, domain) = reader.map(|reader| (reader.id, reader.domain)).unzip();
            (ServiceSender::of(&directory, host), language(&directory, id, domain.flatten()))
        };
        let body = Part::unencoded_text(&translate(&language, "hold-body", &values));
        let mail = from
            .compose(
                &id.to_string(),
                hold.since_ms,
                &language,
                &translate(&language, "hold-subject", &values),
            )
            .address("To", "", &to)
            .with_envelope(configured.map_or(ForwardPath::Postmaster, ForwardPath::Address), body);
        match acceptor.accept(Incoming::generated(id, shard, Author::Nobody, mail)).await.problem() {
            Some(problem) if problem.is_transient() => return false,
            Some(problem) => {
                tracing::error!(
                    recipient = to,
                    ?problem,
                    "cannot send the alert; check limits.alert_address"
                );
            }
            _ => tracing::info!(recipient = to, account = username, "alert about a held account sent"),
        }
        true
    }
}
