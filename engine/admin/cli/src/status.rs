//! `estafette status`: shows the state of the local node, and the findings of the whole server.

use crate::output::{Column, bytes, joined, optional, print_json, timestamp, yes_no};
use crate::{CliError, Context};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

const FIELDS: [Column<wire::NodeStatus>; 19] = [
    ("host", |v| v.hostname.clone()),
    ("version", |v| v.version.clone()),
    ("process", |v| v.pid.to_string()),
    ("started (UTC)", |v| timestamp(v.started_ms)),
    ("store", |v| v.health.as_str().to_owned()),
    ("accepts mail", |v| yes_no(v.accepts_mail)),
    ("waits for", |v| optional(v.waiting_for.as_ref())),
    ("domains", |v| v.domains.to_string()),
    ("accounts", |v| v.accounts.to_string()),
    ("aliases", |v| v.aliases.to_string()),
    ("queue", |v| v.queue.to_string()),
    ("held messages", |v| optional(Some(v.queue_held).filter(|count| *count > 0))),
    ("held accounts", |v| {
        optional(
            (v.held_accounts > 0).then(|| format!("{}; see `estafette sender list --held`", v.held_accounts)),
        )
    }),
    ("accounts being purged", |v| optional(Some(v.purging_accounts).filter(|count| *count > 0))),
    ("disk", |v| optional(v.disk.as_ref().map(disk))),
    ("Bayes classifier", |v| classifier(&v.classifier)),
    ("Bayes false positives", |v| tested(v.classifier.tested_ham, "ham")),
    ("Bayes detection", |v| tested(v.classifier.tested_spam, "spam")),
    ("accounts by shard", |v| {
        joined(v.shards.iter().map(|load| format!("{}: {}", load.shard, load.accounts)))
    }),
];

const GROUPS: [Column<wire::GroupStatus>; 8] = [
    ("GROUP", |v| v.name.clone()),
    ("RUNNING", |v| yes_no(v.running)),
    ("LEADER", |v| optional(v.leader)),
    ("TERM", |v| v.term.to_string()),
    ("LAST", |v| optional(v.last)),
    ("APPLIED", |v| optional(v.applied)),
    ("SNAPSHOT", |v| optional(v.snapshot)),
    ("VOTERS", |v| v.voters.to_string()),
];

/// Describes the readiness of the classifier, and names what it still lacks.
fn classifier(status: &wire::ClassifierStatus) -> String {
    let state = match (status.ready, status.ready_for_html) {
        (true, true) => return format!("ready ({} spam, {} ham)", status.spam.count, status.ham.count),
        (true, false) => "ready for plain text only",
        (false, _) => "learning, cannot decide alone",
    };
    let counts = [
        (status.spam, "spam"),
        (status.spam_accounts, "accounts with spam"),
        (status.ham, "ham"),
        (status.ham_accounts, "accounts with ham"),
        (status.html_ham, "HTML ham"),
    ];
    let lacking = counts.iter().filter(|(progress, _)| progress.count < progress.required);
    let lacking = lacking.map(|(progress, what)| format!("{}/{} {what}", progress.count, progress.required));
    format!("{state} ({})", joined(lacking))
}

fn tested(
    wire::CrossValidation { messages, as_spam, abstained }: wire::CrossValidation,
    class: &str,
) -> String {
    optional(
        (messages > 0)
            .then(|| format!("{as_spam} of {messages} {class} of unknown senders; abstains on {abstained}")),
    )
}

fn disk(disk: &wire::DiskSpace) -> String {
    let [free, total, reserve] = [disk.free_bytes, disk.total_bytes, disk.min_free_bytes].map(bytes);
    format!("{free} free of {total}; mail is deferred below {reserve}")
}

/// The JSON output. `checks` is `null` if they could not be read.
#[derive(serde::Serialize)]
struct WithChecks<'a> {
    #[serde(flatten)]
    status: &'a wire::NodeStatus,
    checks: Option<Vec<wire::HealthCheck>>,
}

pub(super) fn run(context: &Context) -> Result<(), CliError> {
    let mut client = context.client()?;
    let status = client.call(&op::ShowStatus {})?;
    // Supervisors restart a node by this command's exit status, so the checks must not influence it.
    let checks = client.call(&op::ListHealthChecks {});
    if context.output.is_json() {
        print_json(&WithChecks { status: &status, checks: checks.ok().map(|checks| checks.items) })?;
    } else {
        context.output.fields(&status, &FIELDS)?;
        context.output.line("")?;
        context.output.list(&status.groups, &GROUPS)?;
        crate::failed_commands::append(context, &status.failed_commands)?;
        match checks {
            Ok(checks) => crate::health::append(context, &checks.items)?,
            Err(error) => context.output.line(&format!("The health checks could not be read: {error}"))?,
        }
    }
    if status.accepts_mail { Ok(()) } else { Err(CliError::Unhealthy(why_mail_is_deferred(&status))) }
}

fn why_mail_is_deferred(status: &wire::NodeStatus) -> &'static str {
    if status.disk.as_ref().is_some_and(|disk| disk.free_bytes < disk.min_free_bytes) {
        "free disk space is below storage.min_free_space"
    } else if status.health != wire::StoreHealth::Good {
        "its store cannot be written; see the log"
    } else {
        "a Raft group has no leader or no quorum, or the node is not up to date; see `estafette cluster status`"
    }
}
