//! Handlers for `/status` and `/limits`.

use crate::accounts::messages;
use crate::router::{Route, routes};
use crate::{Api, ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_queue::Counters;
use estafette_raft::Status;
use estafette_spam_checks::bayes::{ACCOUNTS_MIN, HTML_HAM_MIN, READY_MIN, Tested};
use estafette_storage::{Health, now_ms};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowStatus => status,
        op::ShowLimits => limits,
    ]
}

fn group(name: &str, status: &Status) -> wire::GroupStatus {
    wire::GroupStatus {
        name: name.to_owned(),
        running: status.running,
        leader: status.leader.map(|node| node.0),
        is_leader: status.is_leader,
        term: status.term,
        last: status.last,
        applied: status.applied,
        snapshot: status.snapshot,
        purged: status.purged,
        voters: status.voters,
    }
}

fn store_health(health: Health) -> wire::StoreHealth {
    match health {
        Health::Good => wire::StoreHealth::Good,
        Health::Full => wire::StoreHealth::Full,
        Health::Failed => wire::StoreHealth::Failed,
    }
}

fn classifier(api: &ClusterApi) -> wire::ClassifierStatus {
    let census = api.group.spam_filter.state().read().training().census();
    let calibration = api.group.spam_filter.state().read().training().calibration();
    let tested =
        |Tested { messages, as_spam, abstained }| wire::CrossValidation { messages, as_spam, abstained };
    let accounts_min = if census.is_vouched { 1 } else { ACCOUNTS_MIN };
    let (spam_accounts, ham_accounts) = census.accounts.unwrap_or_default();
    let progress = |count, required| wire::TrainingProgress { count, required };
    wire::ClassifierStatus {
        ready: census.is_ready(),
        ready_for_html: census.is_ready_for_html(),
        spam: progress(census.spam, READY_MIN),
        spam_accounts: progress(spam_accounts, accounts_min),
        ham: progress(census.received_ham(), READY_MIN),
        ham_accounts: progress(ham_accounts, accounts_min),
        html_ham: progress(census.html_ham, HTML_HAM_MIN),
        sent_ham: census.sent,
        tested_ham: tested(calibration.ham),
        tested_spam: tested(calibration.spam),
    }
}

/// Sums the queue counters of all reachable shards.
async fn queued(api: &Api) -> Result<Counters, ApiError> {
    let shards = api.directory().shards().to_vec();
    let asked = shards.into_iter().map(|shard| api.mail.queue_count(shard));
    let mut sum = Counters::default();
    for of_shard in futures_util::future::join_all(asked).await {
        match of_shard {
            Ok(of_shard) => sum.add_all(&of_shard),
            Err(error) if error.is_transient() => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(sum)
}

/// Handles [`op::ShowStatus`].
async fn status(State(api): State<ClusterApi>) -> Result<Json<wire::NodeStatus>, ApiError> {
    let (counts, shards) = {
        let directory = api.directory();
        let shards = directory
            .shards()
            .iter()
            .map(|shard| wire::ShardLoad { shard: shard.0, accounts: directory.shard_load(*shard) })
            .collect();
        (directory.counts(), shards)
    };
    let held_accounts = api.directory().sending_holds().count();
    let queued = queued(&api).await?;
    let groups = api
        .health
        .groups()
        .into_iter()
        .map(|(name, status)| group(&name, &api.peers.without_stale_leader(status)))
        .collect();
    let health = std::sync::Arc::clone(&api.health);
    let disk = tokio::task::spawn_blocking(move || health.disk()).await?;
    Ok(Json(wire::NodeStatus {
        version: env!("CARGO_PKG_VERSION").to_owned(),
        hostname: api.hostname.to_string(),
        waiting_for: api.peers.waiting_for(),
        purging_accounts: api.mail.purging_accounts(),
        failed_commands: api.group.cluster.local_failed_commands(),
        pid: std::process::id(),
        started_ms: api.started_ms,
        uptime_seconds: now_ms().saturating_sub(api.started_ms) / 1000,
        health: store_health(api.mail.store().health()),
        accepts_mail: api.health.has_leaders() && api.mail.accepts_mail(),
        domains: counts.0,
        accounts: counts.1,
        aliases: counts.2,
        queue: queued.entries,
        queue_recipients: queued.recipients,
        queue_bytes: queued.bytes,
        queue_held: queued.held,
        held_accounts,
        groups,
        shards,
        disk,
        classifier: classifier(&api),
    }))
}

/// Handles [`op::ShowLimits`].
async fn limits(State(api): State<Api>) -> Json<wire::Limits> {
    Json(wire::Limits {
        message_max_bytes: api.message_max_bytes.value(),
        batch_max_messages: wire::batch::MESSAGES_MAX,
        batch_max_bytes: messages::batch_max_bytes(&api),
    })
}
