//! `estafette check`: verifies the store of a node that is not running.
//!
//! It cross-checks the rows of the directory, the mailboxes and the queue, every blob against its
//! hash, and every reference count against the rows that refer to the blob. It reports problems and
//! never repairs them. Opening the store replays its write-ahead log, as at any start.

use super::CommandError;
use estafette_cli::{CliError, Context};
use estafette_directory::{Directory, StoreRows};
use estafette_storage::{Problem, Progress, Settings, Store, View};
use estafette_types::ShardId;
use indicatif::{ProgressBar, ProgressStyle};
use serde::Serialize;
use std::path::Path;

/// The subdirectory of the data directory that holds the store.
const STORE: &str = "store";
/// The maximum number of problems in text output. JSON output has all that were recorded.
const SHOWN_MAX: usize = 100;

/// The JSON output.
#[derive(Default, Serialize)]
struct Report {
    good: bool,
    directory: DirectoryCounts,
    shards: Vec<ShardReport>,
    blobs: u64,
    blob_bytes: u64,
    references: u64,
    log_references: u64,
    spooled: u64,
    problem_count: u64,
    problems: Vec<ProblemReport>,
}

#[derive(Default, Serialize)]
struct DirectoryCounts {
    domains: usize,
    accounts: usize,
    aliases: usize,
}

#[derive(Serialize)]
struct ShardReport {
    shard: u32,
    queue_entries: u64,
    accounts: u64,
    mailboxes: u64,
    messages: u64,
    bytes: u64,
    rows: u64,
}

#[derive(Serialize)]
struct ProblemReport {
    part: &'static str,
    location: String,
    description: String,
}

impl Report {
    fn add(&mut self, part: &'static str, location: String, description: String) {
        self.problems.push(ProblemReport { part, location, description });
    }
}

pub(super) fn run(context: &Context) -> Result<(), CommandError> {
    let store = open(&context.data)?;
    let view = store.view();
    let directory = Directory::load(&StoreRows(&view))?;
    let bar = ProgressBar::new_spinner().with_style(style("{spinner} {msg}"));
    let (mut report, mut references) = (Report::default(), Vec::new());
    for shard in directory.shards() {
        bar.set_message(format!("rows of shard {shard}"));
        check_shard(&view, *shard, &mut report, &mut references)?;
    }
    bar.set_style(style("{bar:40} {pos}/{len} messages  {msg}"));
    bar.set_message("blobs and references");
    let blobs = view.verify(references.into_iter().map(Ok), &mut |progress: Progress| {
        bar.set_length(progress.blobs_estimated);
        bar.set_position(progress.blobs);
    })?;
    bar.finish_and_clear();
    for (location, description) in blobs.problems.iter().map(blob_problem) {
        report.add("blob", location, description);
    }
    let (domains, accounts, aliases) = directory.counts();
    let count = report.problem_count + blobs.problem_count;
    let report = Report {
        good: count == 0,
        directory: DirectoryCounts { domains, accounts, aliases },
        blobs: blobs.blobs,
        blob_bytes: blobs.bytes,
        references: blobs.references,
        log_references: blobs.holds,
        spooled: blobs.in_flight,
        problem_count: count,
        ..report
    };
    print(context, &report)?;
    if report.good { Ok(()) } else { Err(CliError::Damaged { count }.into()) }
}

fn style(template: &str) -> ProgressStyle {
    ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_spinner())
}

fn open(data: &Path) -> Result<Store, CommandError> {
    let folder = data.join(STORE);
    // Opening an empty directory would create a store.
    let empty = std::fs::read_dir(&folder).map_or(true, |mut entries| entries.next().is_none());
    if empty {
        return Err(CommandError::NoStore(data.to_owned()));
    }
    match Store::open(&folder, Settings::default()) {
        Err(estafette_storage::Error::Locked { .. }) => Err(CommandError::Running(data.to_owned())),
        opened => Ok(opened?),
    }
}

fn check_shard(
    view: &View,
    shard: ShardId,
    report: &mut Report,
    references: &mut Vec<(u32, estafette_storage::BlobHash)>,
) -> Result<(), CommandError> {
    let mut note = |hash, _| references.push((shard.0, hash));
    let mail = estafette_mailbox::check(view, shard, &mut note)?;
    report.problem_count += mail.problem_count;
    for problem in mail.problems {
        report.add("mailbox", problem.key.to_string(), problem.what);
    }
    let queue = estafette_queue::check(view, shard, &mut note)?;
    report.problem_count += queue.problem_count;
    for problem in queue.problems {
        report.add("queue", problem.key.to_string(), problem.what);
    }
    report.shards.push(ShardReport {
        shard: shard.0,
        queue_entries: queue.entries,
        accounts: mail.accounts,
        mailboxes: mail.mailboxes,
        messages: mail.messages,
        bytes: mail.bytes,
        rows: mail.rows + queue.rows,
    });
    Ok(())
}

fn blob_problem(problem: &Problem) -> (String, String) {
    match problem {
        Problem::Damaged { hash, reason } => (hash.to_string(), format!("damaged: {reason}")),
        Problem::ToFetch { hash } => {
            (hash.to_string(), "missing; waiting for repair from another node".to_owned())
        }
        Problem::Missing { hash, scope: Some(shard) } => {
            (hash.to_string(), format!("missing, but referenced by shard {shard}"))
        }
        Problem::Missing { hash, scope: None } => {
            (hash.to_string(), "missing, but referenced by a Raft log entry".to_owned())
        }
        Problem::WrongCount { hash, scope, stored, counted } => {
            let description =
                format!("shard {scope} has a reference count of {stored}, but {counted} references");
            (hash.to_string(), description)
        }
        Problem::Unreferenced { hash, bytes } => (
            hash.to_string(),
            format!("unreferenced, but not scheduled for garbage collection ({bytes} bytes)"),
        ),
        Problem::StrayChunk { key } => (
            estafette_mailbox::HexKey(key.clone()).to_string(),
            "chunk of a blob that does not exist".to_owned(),
        ),
        Problem::Unreadable { family, reason } => {
            (format!("column family {family}"), format!("rows cannot be read: {reason}"))
        }
        other => (String::new(), format!("{other:?}")),
    }
}

fn print(context: &Context, report: &Report) -> Result<(), CommandError> {
    let sum = |count: fn(&ShardReport) -> u64| report.shards.iter().map(count).sum::<u64>();
    let sentence = format!(
        "{} accounts, {} mailboxes, {} messages, {} blobs: {}",
        sum(|shard| shard.accounts),
        sum(|shard| shard.mailboxes),
        sum(|shard| shard.messages),
        report.blobs,
        if report.good { "no problems found" } else { "damaged" }
    );
    context.output.done(report, &sentence)?;
    for ProblemReport { part, location, description } in report.problems.iter().take(SHOWN_MAX) {
        context.output.line(&format!("{part} {location}: {description}"))?;
    }
    match report.problem_count.saturating_sub(SHOWN_MAX as u64) {
        0 => Ok(()),
        more => Ok(context.output.line(&format!("… and {more} more"))?),
    }
}
