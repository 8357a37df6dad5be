//! `estafette cluster migrate` and `rebalance`: move accounts between shards.

use crate::client::Client;
use crate::output::{Column, bytes, optional, print_json, timestamp};
use crate::{CliError, Context};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use serde::Serialize;
use std::time::Duration;

/// The polling interval while an account is being migrated.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

pub(super) const IN_PROGRESS: [Column<wire::Migration>; 8] = [
    ("MIGRATING", |v| v.username.clone()),
    ("FROM", |v| v.from.to_string()),
    ("TO", |v| v.to.to_string()),
    ("PHASE", phase),
    ("MESSAGES", |v| v.messages.to_string()),
    ("SIZE", |v| bytes(v.bytes)),
    ("STARTED (UTC)", |v| timestamp(v.started_ms)),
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
        "copying" => format!("copying ({} batches)", migration.batches),
        phase => phase.to_owned(),
    }
}

pub(super) fn abort(context: &Context, client: &mut Client, account: &str) -> Result<(), CliError> {
    let aborted = client.call(&op::AbortMigration { account: account.to_owned() })?;
    context.output.done(&aborted, &format!("{account} stays in shard {}", aborted.shard))
}

/// Starts a migration and, unless `no_wait` is set, waits until it has completed or was aborted.
pub(super) fn start(
    context: &Context,
    client: &mut Client,
    body: wire::NewMigration,
    no_wait: bool,
) -> Result<(), CliError> {
    let started = client.send(&op::StartMigration {}, &body)?;
    let account = &body.account;
    let from = started.from;
    let to = started.to;
    if no_wait {
        return context.output.done(&started, &format!("{account} is migrating from shard {from} to {to}"));
    }
    let show = op::ShowAccount { account: account.clone() };
    let id = client.call(&show)?.account.id;
    loop {
        let status = client.call(&op::ShowCluster {})?;
        if !status.migrations.iter().any(|migration| migration.account == id) {
            break;
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    let current = client.call(&show)?.account.shard;
    let shard = &optional(current);
    let sentence = if current == Some(to) {
        format!("{account} has migrated to shard {to}")
    } else {
        format!("{account} is in shard {shard}: the migration was aborted")
    };
    context.output.done(&Finished { account, shard }, &sentence)
}

pub(super) fn rebalance(
    context: &Context,
    client: &mut Client,
    body: wire::RebalanceRequest,
) -> Result<(), CliError> {
    let plan = client.send(&op::RebalanceShards {}, &body)?;
    if context.output.is_json() {
        return print_json(&plan);
    }
    if plan.migrations.is_empty() {
        return context.output.line("The shards are balanced; no migration is needed.");
    }
    context.output.list(&plan.migrations, &PLANNED)?;
    let outcome = if plan.dry_run {
        "would be migrated"
    } else {
        "are being migrated; `estafette cluster status` shows the progress"
    };
    context.output.line(&format!("{} accounts {outcome}.", plan.migrations.len()))
}
