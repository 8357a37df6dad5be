//! The commands of `estafette old-server` that move all domains: proxy, move, pause and finish.
//!
//! The work is done by the server, so interrupting a command that waits changes nothing.

use crate::client::Client;
use crate::import::omissions;
use crate::output::{Column, joined, optional, timestamp};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use indicatif::{ProgressBar, ProgressStyle};
use std::io::Write;
use std::time::{Duration, Instant};

/// The interval at which a waiting command asks for the progress.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The interval at which it prints a line instead of a bar, if its output is no terminal.
const LINE_INTERVAL: Duration = Duration::from_secs(30);
/// How long it waits for a server that is restarting, or has no quorum.
const OUTAGE_MAX: Duration = Duration::from_secs(300);
/// The most accounts that a status names. `attention` lists all.
const ATTENTION_SHOWN_MAX: usize = 20;

const AFTER_PROXY: [&str; 4] = [
    "before you move the accounts:",
    "  1. point the MX records, and the host names that clients use, to this server",
    "  2. wait until the old DNS records have expired",
    "  3. close the old server's webmail, and its IMAP and POP3 ports to all hosts but the nodes",
];

#[derive(Debug, Subcommand)]
pub enum MoveCommand {
    /// Pass the mail and the logins of all domains to the old server, so that its host names can lead here
    Proxy(Name),
    /// Move all accounts in waves; repeat it to try the failed ones again
    Move(Start),
    /// Show the progress, the time left, and the first accounts that need attention
    Status(Name),
    /// List all accounts that need attention, with the remedies
    Attention(Name),
    /// Hold all copies; late mail is still collected
    Pause(Name),
    /// Continue after a pause, or change the limit on the load
    Resume {
        #[command(flatten)]
        name: Name,
        #[command(flatten)]
        limit: Limit,
    },
    /// End the waves; the accounts that have not moved stay on the old server
    Cancel(Name),
    /// Collect the late mail once more, and make all domains live; the exit status is 1 if one is left
    Finish {
        #[command(flatten)]
        name: Name,
        /// Go live even if old passwords were never learned; their users then need new ones
        #[arg(long)]
        without_passwords: bool,
    },
}

#[derive(Args, Debug)]
pub struct Name {
    /// The name of the old server
    #[arg(value_name = "NAME")]
    server: String,
}

#[derive(Args, Debug)]
pub struct Limit {
    /// The most mailboxes that the whole cluster opens on the old server at once, from 2 to 256; at first 8
    #[arg(long, value_name = "NUMBER")]
    parallel: Option<u32>,
}

#[derive(Args, Debug)]
pub struct Start {
    #[command(flatten)]
    name: Name,
    #[command(flatten)]
    limit: Limit,
    /// Start without the check, and so against its findings
    #[arg(long)]
    force: bool,
    /// Show the progress until the waves have ended; the exit status is 1 if an account has not moved whole
    #[arg(long)]
    wait: bool,
}

const ATTENTION: [Column<wire::Attention>; 3] = [
    ("ACCOUNT", |v| v.address.clone()),
    ("REASON", |v| reason_name(v.reason)),
    ("DETAIL", |v| optional(v.detail.as_ref())),
];

fn reason_name(reason: wire::AttentionReason) -> String {
    serde_json::to_value(reason).ok().and_then(|name| name.as_str().map(str::to_owned)).unwrap_or_default()
}

fn incomplete(message: String) -> CliError {
    CliError::Refused { code: "incomplete".to_owned(), message }
}

impl MoveCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let client = &mut context.client()?;
        let progress = match self {
            MoveCommand::Proxy(Name { server }) => return proxy(context, client, &server),
            MoveCommand::Move(start) => return start.run(context, client),
            MoveCommand::Finish { name, without_passwords } => {
                return finish(context, client, &name.server, without_passwords);
            }
            MoveCommand::Attention(Name { server }) => {
                let all = client.list(&op::ListOldServerAttention { server }, Default::default())?;
                return print_attention(context, &all);
            }
            MoveCommand::Status(Name { server }) => client.call(&op::ShowOldServerProgress { server })?,
            MoveCommand::Cancel(Name { server }) => client.call(&op::CancelOldServerMove { server })?,
            MoveCommand::Pause(Name { server }) => {
                let update = wire::OldServerMoveUpdate { paused: Some(true), parallel: None };
                client.send(&op::ChangeOldServerMove { server }, &update)?
            }
            MoveCommand::Resume { name, limit } => resume(client, name.server, limit.parallel)?,
        };
        print_progress(context, client, &progress)
    }
}

fn resume(
    client: &mut Client,
    server: String,
    parallel: Option<u32>,
) -> Result<wire::OldServerProgress, CliError> {
    let phase = client.call(&op::ShowOldServerProgress { server: server.clone() })?.phase;
    // The limit also applies to collections, so it can be changed while no waves are running.
    let paused = (parallel.is_none() || phase == wire::WavesPhase::Paused).then_some(false);
    client.send(&op::ChangeOldServerMove { server }, &wire::OldServerMoveUpdate { paused, parallel })
}

/// The numbers that are not zero, each with its name.
fn counted<'a>(counts: impl IntoIterator<Item = (&'a str, u64)>) -> String {
    joined(counts.into_iter().filter(|(_, count)| *count > 0).map(|(name, count)| format!("{count} {name}")))
}

fn time_left(progress: &wire::OldServerProgress) -> Option<String> {
    let seconds = progress.seconds_left?;
    let rounded = if seconds < 60 { seconds } else { seconds.next_multiple_of(60) };
    Some(format!("about {}", humantime::format_duration(Duration::from_secs(rounded))))
}

/// The number of accounts that have moved, and of all accounts.
fn moved_of_all(progress: &wire::OldServerProgress) -> (u64, u64) {
    let moved = progress.counts.get(&wire::MigrationPhase::Moved.to_string());
    (moved.copied().unwrap_or(0), progress.counts.values().sum())
}

fn print_progress(
    context: &Context,
    client: &mut Client,
    progress: &wire::OldServerProgress,
) -> Result<(), CliError> {
    let wire::DomainCounts { preparing, migrating, finishing, live } = progress.domains;
    let domains =
        [("preparing", preparing), ("migrating", migrating), ("finishing", finishing), ("live", live)];
    let active = progress.active.iter().map(|one| format!("{} ({}/{})", one.address, one.done, one.total));
    let cells = [
        ("old server", progress.server.clone()),
        ("waves", progress.phase.to_string()),
        ("started", optional(progress.started_ms.map(timestamp))),
        ("wave", optional((progress.wave > 0).then_some(progress.wave))),
        ("limit", format!("{} mailboxes at once", progress.parallel)),
        ("domains", counted(domains)),
        ("accounts", counted(progress.counts.iter().map(|(phase, count)| (phase.as_str(), *count)))),
        ("being moved", joined(active)),
        ("time left", optional(time_left(progress))),
        ("need attention", optional((progress.attention > 0).then_some(progress.attention))),
    ];
    context.output.cells(progress, cells.into_iter())?;
    if progress.attention == 0 || context.output.is_json() {
        return Ok(());
    }
    let server = &progress.server;
    let query = wire::AttentionQuery { limit: Some(ATTENTION_SHOWN_MAX), ..Default::default() };
    let page = client.query(&op::ListOldServerAttention { server: server.clone() }, &query)?;
    context.output.line("")?;
    print_attention(context, &page.items)?;
    if page.next.is_some() {
        context
            .output
            .line(&format!("list the other accounts with `estafette old-server attention {server}`"))?;
    }
    Ok(())
}

/// Prints the accounts, and then the remedy of each reason once.
fn print_attention(context: &Context, accounts: &[wire::Attention]) -> Result<(), CliError> {
    context.output.list(accounts, &ATTENTION)?;
    let mut explained = Vec::new();
    for account in accounts {
        if !explained.contains(&account.reason) {
            explained.push(account.reason);
            context.output.line(&format!("{}: {}", reason_name(account.reason), account.remedy))?;
        }
    }
    Ok(())
}

/// Repeats a request until it has reached all domains, and returns a line for each that it did not change.
fn refusals(
    mut request: impl FnMut(Option<String>) -> Result<wire::Page<wire::DomainOutcome>, CliError>,
) -> Result<String, CliError> {
    let mut lines = String::new();
    let mut after = None;
    loop {
        let page = request(after)?;
        let refused = page.items.iter().filter_map(|one| Some((&one.domain, one.error.as_ref()?)));
        lines.extend(refused.map(|(domain, error)| format!("\n{domain}: {}", error.message)));
        after = page.next;
        if after.is_none() {
            return Ok(lines);
        }
    }
}

fn proxy(context: &Context, client: &mut Client, server: &str) -> Result<(), CliError> {
    let operation = op::ProxyOldServer { server: server.to_owned() };
    let refused = refusals(|after| client.query(&operation, &wire::OldServerProxyQuery { after }))?;
    let progress = client.call(&op::ShowOldServerProgress { server: server.to_owned() })?;
    let wire::DomainCounts { preparing, migrating, .. } = progress.domains;
    context
        .output
        .done(&progress, &format!("domains whose mail and logins pass to {server}: {migrating}"))?;
    if preparing > 0 {
        let advice = "do not point their MX records here yet";
        return Err(incomplete(format!("domains that are still preparing: {preparing}; {advice}{refused}")));
    }
    if migrating > 0 {
        AFTER_PROXY.iter().try_for_each(|line| context.output.line(line))?;
    }
    Ok(())
}

impl Start {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let server = self.name.server;
        // The server refuses preparing domains at once, so the operator need not wait for a check first.
        let domains = client.call(&op::ShowOldServerProgress { server: server.clone() })?.domains;
        if !self.force && domains.preparing == 0 && domains.migrating > 0 {
            super::check::require_passed(context, client, &server)?;
        }
        let request = wire::NewOldServerMove { force: self.force, parallel: self.limit.parallel };
        let progress = client.send(&op::MoveOldServer { server: server.clone() }, &request)?;
        if !self.wait {
            print_progress(context, client, &progress)?;
            return context
                .output
                .line(&format!("follow the waves with `estafette old-server status {server}`"));
        }
        let progress = wait(context, client, progress, describe_waves)?;
        print_progress(context, client, &progress)?;
        let (moved, all) = moved_of_all(&progress);
        if moved < all {
            return Err(incomplete(format!("{} of {all} accounts have not moved", all - moved)));
        }
        context.output.line(&format!(
            "when neither server has mail for these domains in its queue, run `estafette old-server finish {server}`"
        ))?;
        let attention = client.list(&op::ListOldServerAttention { server }, Default::default())?;
        match omissions(attention.iter().filter_map(|one| one.detail.as_ref())).count() {
            0 => Ok(()),
            count => Err(incomplete(format!("all accounts have moved, but {count} lack folders or rights"))),
        }
    }
}

/// A state of work that has not ended: the part that is done, the whole, and a remark.
type Step = (u64, u64, String);

fn describe_waves(progress: &wire::OldServerProgress) -> Option<Step> {
    let state = match progress.phase {
        wire::WavesPhase::Idle | wire::WavesPhase::Ended => return None,
        // The remaining accounts wait for their logins, which can take weeks.
        wire::WavesPhase::Moving if progress.left == 0 && progress.waiting > 0 => return None,
        wire::WavesPhase::Moving => time_left(progress).map(|time| format!("{time} left")),
        wire::WavesPhase::Paused => Some("paused".to_owned()),
    };
    let attention = (progress.attention > 0).then(|| format!("{} need attention", progress.attention));
    let (moved, all) = moved_of_all(progress);
    Some((moved, all, joined([Some("accounts moved".to_owned()), state, attention].into_iter().flatten())))
}

fn describe_finish(progress: &wire::OldServerProgress) -> Option<Step> {
    let wire::DomainCounts { finishing, live, .. } = progress.domains;
    (finishing > 0).then(|| (live, live + finishing, "domains live".to_owned()))
}

/// Shows the progress on standard error for as long as `describe` returns a step.
fn wait(
    context: &Context,
    client: &mut Client,
    mut progress: wire::OldServerProgress,
    describe: fn(&wire::OldServerProgress) -> Option<Step>,
) -> Result<wire::OldServerProgress, CliError> {
    let style = ProgressStyle::with_template("{bar:40} {pos}/{len} {msg}");
    let bar = ProgressBar::new(0).with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    let mut printed = Instant::now();
    while let Some((done, all, remark)) = describe(&progress) {
        if bar.is_hidden() && !context.output.is_json() && printed.elapsed() >= LINE_INTERVAL {
            printed = Instant::now();
            drop(writeln!(std::io::stderr(), "{done}/{all} {remark}"));
        }
        bar.set_length(all);
        bar.set_position(done);
        bar.set_message(remark);
        progress = next_progress(context, client, &progress.server)?;
    }
    bar.finish_and_clear();
    Ok(progress)
}

/// Asks for the progress after an interval. The work continues after a restart, so this waits for one.
fn next_progress(
    context: &Context,
    client: &mut Client,
    server: &str,
) -> Result<wire::OldServerProgress, CliError> {
    let began = Instant::now();
    loop {
        std::thread::sleep(POLL_INTERVAL);
        let error = match client.call(&op::ShowOldServerProgress { server: server.to_owned() }) {
            Ok(progress) => return Ok(progress),
            Err(error) => error,
        };
        let is_final = matches!(&error, CliError::Refused { code, .. } if code == "unknown-old-server");
        if is_final || began.elapsed() >= OUTAGE_MAX {
            return Err(error);
        }
        if let Ok(connected) = context.client() {
            *client = connected;
        }
    }
}

fn finish(
    context: &Context,
    client: &mut Client,
    server: &str,
    without_passwords: bool,
) -> Result<(), CliError> {
    let attention = op::ListOldServerAttention { server: server.to_owned() };
    let before = if without_passwords { client.list(&attention, Default::default())? } else { Vec::new() };
    let operation = op::FinishOldServer { server: server.to_owned() };
    let refused =
        refusals(|after| client.query(&operation, &wire::OldServerFinishQuery { after, without_passwords }))?;
    let progress = client.call(&op::ShowOldServerProgress { server: server.to_owned() })?;
    let progress = wait(context, client, progress, describe_finish)?;
    for account in before.iter().filter(|one| one.reason == wire::AttentionReason::AwaitsPassword) {
        let advice = "set one with `estafette account password`";
        let address = &account.address;
        context
            .output
            .line(&format!("warning: the old password of {address} was never learned; {advice}"))?;
    }
    let wire::DomainCounts { preparing, migrating, live, .. } = progress.domains;
    if preparing + migrating == 0 {
        let advice = "remove them from the old server now, and disable its master user";
        return context.output.done(&progress, &format!("domains that are live: {live}; {advice}"));
    }
    print_progress(context, client, &progress)?;
    let left = preparing + migrating;
    let advice = "repeat the command when the causes are gone; --force is an option of `migration finish`";
    Err(incomplete(format!("{left} of {} domains are not live; {advice}{refused}", left + live)))
}
