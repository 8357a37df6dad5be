//! Sends the events of the audit log to webhooks, signed as Standard Webhooks specifies (decision 132).
//!
//! The leader of the control group sends. Each webhook has a sender of its own, which works in turns, so
//! a slow receiver holds one connection and delays nothing else.
//!
//! Invariants:
//! - An event is sent before it is recorded as sent. A new leader may repeat it under the same ID.
//! - A sender keeps no event between its turns. Its memory is bounded, and it never sends a name that an
//!   erasure has removed from the log in an earlier turn.
//! - Every request passes the egress guard, and no redirect is followed.
#![forbid(unsafe_code)]

mod declared_metrics;
mod request;
mod schedule;
mod sender;

pub use declared_metrics::METRICS;
pub use request::{encode_secret, send_test};

use estafette_boxed::boxed;
use estafette_directory::{Directory, Webhook, WebhookState};
use estafette_egress::{Http, Net};
use estafette_node::Peers;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_storage::{Store, now_ms};
use sender::Sender;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;

/// The interval at which the job looks for work.
const INTERVAL: Duration = Duration::from_millis(250);

type Error = Box<dyn std::error::Error + Send + Sync>;

/// The services that senders use.
struct Services {
    peers: Arc<Peers>,
    store: Store,
    http: Http,
}

/// The state of the job. Dropping it, as after the loss of the leadership, aborts the turns.
#[derive(Default)]
struct Senders {
    /// The sender of each webhook by its ID; `None` during its turn.
    all: BTreeMap<String, Option<Sender>>,
    turns: JoinSet<(Sender, Result<(), Error>)>,
}

/// Starts the job that sends events. `store` holds the audit log.
pub fn start(peers: &Arc<Peers>, store: &Store, net: &Net, jobs: &mut Jobs) {
    let services = Arc::new(Services { peers: Arc::clone(peers), store: store.clone(), http: net.http() });
    let job = Job::every("webhooks", INTERVAL).on_control_leader();
    jobs.add_with_state(job, &services, |services, senders| Box::pin(run(services, senders)));
}

fn is_served(directory: &Directory, webhook: &Webhook) -> bool {
    matches!(directory.webhook_state(webhook), WebhookState::Active | WebhookState::Failing)
}

/// Collects the turns that have ended, and begins those that are due. The failures of receivers are the
/// state of their webhooks, and not errors of the job.
async fn run(services: Arc<Services>, senders: &mut Senders) -> JobResult {
    let mut result = Ok(Done);
    while let Some(ended) = senders.turns.try_join_next() {
        // It is unknown whose turn has panicked, so all senders begin again from the directory.
        let (sender, outcome) = ended.inspect_err(|_| *senders = Senders::default())?;
        if let Err(error) = outcome {
            result = Err(format!("webhook {}: {error}", sender.id).into());
        }
        senders.all.insert(sender.id.clone(), Some(sender));
    }
    begin_turns(&services, senders);
    result
}

fn begin_turns(services: &Arc<Services>, Senders { all, turns }: &mut Senders) {
    let directory = services.peers.directory().read();
    all.retain(|id, idle| idle.is_none() || directory.webhook(id).is_some());
    let (next_sequence, _) = directory.audit_bounds();
    let now_ms = now_ms();
    let log_ms = services.peers.control().group().time_ms().max(now_ms);
    for webhook in directory.webhooks().filter(|webhook| is_served(&directory, webhook)) {
        let place = all.entry(webhook.id.clone()).or_insert_with(|| Some(Sender::new(webhook)));
        if let Some(misplaced) = place.as_mut().filter(|idle| idle.is_past(log_ms)) {
            *misplaced = Sender::new(webhook);
        }
        // A change may have repaired the webhook, so it ends all pauses.
        if let Some(outdated) = place.as_mut().filter(|idle| idle.revision != webhook.revision) {
            outdated.follow(webhook);
        }
        if let Some(mut sender) = place.take_if(|idle| idle.has_work(next_sequence, now_ms)) {
            let services = Arc::clone(services);
            turns.spawn(async move {
                let outcome = sender.take_turn(&services).await;
                (sender, outcome)
            });
        }
    }
}
