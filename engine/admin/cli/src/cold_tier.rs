//! `estafette cold-tier`: shows and directs the storage of old mail in a bucket.

use crate::client::Client;
use crate::output::{Column, bytes, joined, optional, timestamp, yes_no};
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types::operations as op;
use estafette_api_types::{ColdShard, ColdTierRun, ColdTierState, ColdTierStatus};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The longest wait for a shard whose leader does not report.
const SILENCE_MAX: Duration = Duration::from_secs(120);

#[derive(Debug, Subcommand)]
pub enum ColdTierCommand {
    /// Show how much mail is in the bucket, and any problems
    Status,
    /// Move old mail now, and repair and collect packs
    ///
    /// The exit status is 1 if the pass ends with problems.
    Run {
        /// Also read and verify every pack
        #[arg(long)]
        verify: bool,
        /// Do not wait for the end of the pass
        #[arg(long)]
        no_wait: bool,
    },
    /// Bring all mail back to the nodes, and stop moving it
    ///
    /// The nodes need disk space for all of it. The exit status is 1 if there are problems, or if mail
    /// remains in the bucket.
    Recall {
        /// Do not wait until the mail is back
        #[arg(long)]
        no_wait: bool,
    },
    /// End a recall, or write a lost owner marker again
    Resume,
    /// Take the packs from the original of a copy, or from the other side of a recovery
    ///
    /// That server must be gone for good, because the packs that only it knows are deleted. The command
    /// verifies all others, and its exit status is 1 if there are problems.
    TakeOver,
}

const FIELDS: [Column<ColdTierStatus>; 8] = [
    ("state", |v| v.state.as_str().to_owned()),
    ("location", |v| optional(v.location.as_ref())),
    ("move after", |v| age(v.move_after_ms)),
    ("messages", |v| v.messages.to_string()),
    ("size of messages", |v| bytes(v.message_bytes)),
    ("packs", |v| v.packs.to_string()),
    ("size in bucket", |v| bytes(v.bucket_bytes)),
    ("unreadable messages", |v| v.unreadable_messages.to_string()),
];

const SHARDS: [Column<ColdShard>; 9] = [
    ("SHARD", |v| v.shard.to_string()),
    ("LEADER", |v| optional(v.node)),
    ("RUNNING", |v| yes_no(v.running)),
    ("LAST PASS", |v| optional(v.finished_ms.map(timestamp))),
    ("MESSAGES", |v| v.messages.to_string()),
    ("PACKS", |v| v.packs.to_string()),
    ("IN BUCKET", |v| bytes(v.bucket_bytes)),
    ("KEPT LOCAL", |v| v.kept_messages.to_string()),
    ("UNREADABLE", |v| v.unreadable_messages.to_string()),
];

impl ColdTierCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut api = context.client()?;
        let (status, waits) = match self {
            ColdTierCommand::Status => (api.call(&op::ShowColdTier {})?, false),
            ColdTierCommand::Run { verify, no_wait } => {
                (api.send(&op::RunColdTier {}, &ColdTierRun { verify })?, !no_wait)
            }
            ColdTierCommand::Recall { no_wait } => (api.call(&op::RecallColdTier {})?, !no_wait),
            ColdTierCommand::Resume => (api.call(&op::ResumeColdTier {})?, false),
            ColdTierCommand::TakeOver => (api.call(&op::TakeOverColdTier {})?, true),
        };
        if !waits {
            return print(context, &status);
        }
        let is_recall = matches!(self, ColdTierCommand::Recall { .. });
        let goal = if is_recall { "brought its mail back" } else { "finished its pass" };
        context
            .output
            .line(&format!("waiting until every shard has {goal}; Ctrl-C does not stop the work"))?;
        let status = wait(&mut api, status)?;
        print(context, &status)?;
        if is_recall && status.messages > 0 {
            return Err(CliError::NotRecalled { count: status.messages });
        }
        match status.problems.len() {
            0 => Ok(()),
            count => Err(CliError::ColdTierProblems { count }),
        }
    }
}

/// Polls until every shard has served the request of `status`. A pass itself may take any time.
fn wait(api: &mut Client, mut status: ColdTierStatus) -> Result<ColdTierStatus, CliError> {
    let request = status.request;
    let mut last_reports = BTreeMap::new();
    while status.shards.iter().any(|shard| shard.request < request) {
        let mut silent = Vec::new();
        for shard in &status.shards {
            let last_report: &mut Instant = last_reports.entry(shard.shard).or_insert_with(Instant::now);
            if shard.node.is_some() {
                *last_report = Instant::now();
            } else if last_report.elapsed() >= SILENCE_MAX {
                silent.push(shard.shard);
            }
        }
        if !silent.is_empty() {
            return Err(CliError::MissingShards { shards: joined(silent) });
        }
        std::thread::sleep(POLL_INTERVAL);
        status = api.call(&op::ShowColdTier {})?;
    }
    Ok(status)
}

fn print(context: &Context, status: &ColdTierStatus) -> Result<(), CliError> {
    let output = context.output;
    if output.is_json() || status.state == ColdTierState::Off {
        output.done(status, "the cold tier is off, because cold_tier.bucket is not set on this node")?;
    } else {
        output.fields(status, &FIELDS)?;
        output.line("")?;
        output.list(&status.shards, &SHARDS)?;
        if status.shards.iter().any(|shard| shard.finished_ms.is_none()) {
            output.line("the figures are incomplete until the leader of every shard has finished a pass")?;
        }
    }
    status.problems.iter().try_for_each(|problem| output.line(&format!("problem: {problem}")))
}

/// Shows whole days as such, because the months of `humantime` are not a whole number of days.
fn age(ms: u64) -> String {
    const DAY_MS: u64 = 86_400_000;
    match (ms / DAY_MS, ms % DAY_MS) {
        (days @ 1.., 0) => format!("{days}d"),
        _ => humantime::format_duration(Duration::from_millis(ms)).to_string(),
    }
}
