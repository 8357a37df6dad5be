//! `estafette cluster move` and `rebalance`: migrate accounts between shards.

use crate::client::{Client, escape};
use crate::output::{Column, bytes, optional, print_json, timestamp};
use crate::{CliError, Context};
use estafette_api_types as wire;
use serde::Serialize;
use std::time::Duration;

/// The polling interval while an account is being migrated.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) const IN_PROGRESS: [Column<wire::Migration>; 8] = [
    ("MOVING", |v| v.username.clone()),
    ("FROM", |v| v.from.to_string()),
    ("TO", |v| v.to.to_string()),
    ("PHASE", phase),
    ("MESSAGES", |v| v.messages.to_string()),
    ("SIZE", |v| bytes(v.bytes)),
    ("BEGUN", |v| timestamp(v.begun_ms)),
    ("PROBLEM", |v| optional(v.problem.as_ref())),
];

const PLANNED: [Column<wire::PlannedMigration>; 4] = [
    ("ACCOUNT", |v| v.account.clone()),
    ("FROM", |v| v.from.to_string()),
    ("TO", |v| v.to.to_string()),
    ("SIZE", |v| bytes(v.bytes)),
];

/// The JSON output of a migration that has ended.
#[derive(Serialize)]
struct Finished<'a> {
    account: &'a str,
    /// The number of the account's shard, as a string.
    shard: &'a str,
}

fn phase(migration: &wire::Migration) -> String {
    match migration.phase.as_str() {
        "sending" => format!("sending ({} times so far)", migration.sent),
        phase => phase.to_owned(),
    }
}

pub(super) async fn abort(context: &Context, client: &mut Client, account: &str) -> Result<(), CliError> {
    let aborted: wire::AbortedMigration =
        client.delete(&format!("/cluster/moves/{}", escape(account))).await?;
    context.output.done(&aborted, &format!("{account} stays in shard {}", aborted.shard))
}

/// Starts a migration and, unless `no_wait` is set, waits until it has completed or was aborted.
pub(super) async fn start(
    context: &Context,
    client: &mut Client,
    body: wire::NewMigration,
    no_wait: bool,
) -> Result<(), CliError> {
    let started: wire::StartedMigration = client.post("/cluster/moves", &body).await?;
    let (account, from, to) = (&body.account, started.from, started.to);
    if no_wait {
        return context.output.done(&started, &format!("{account} moves from shard {from} to {to}"));
    }
    let path = format!("/accounts/{}", escape(account));
    let id = client.get::<wire::Account>(&path).await?.id;
    loop {
        let status: wire::ClusterStatus = client.get("/cluster").await?;
        if !status.migrations.iter().any(|migration| migration.account == id) {
            break;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    let current = client.get::<wire::Account>(&path).await?.shard;
    let shard = &optional(current);
    let sentence = if current == Some(to) {
        format!("{account} has moved to shard {to}")
    } else {
        format!("{account} is in shard {shard}: the move was given up")
    };
    context.output.done(&Finished { account, shard }, &sentence)
}

pub(super) async fn rebalance(
    context: &Context,
    client: &mut Client,
    body: wire::RebalanceRequest,
) -> Result<(), CliError> {
    let plan: wire::RebalancePlan = client.post("/cluster/rebalance", &body).await?;
    if context.output.is_json() {
        return print_json(&plan);
    }
    if plan.migrations.is_empty() {
        return context.output.line("All shards hold about the same: nothing would move.");
    }
    context.output.list(&plan.migrations, &PLANNED)?;
    let outcome = if plan.dry_run {
        "would move"
    } else {
        "move now, a few at a time; `estafette cluster status` shows how far they are"
    };
    context.output.line(&format!("{} accounts {outcome}.", plan.migrations.len()))
}
