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
    bodies: u64,
    body_bytes: u64,
    references: u64,
    holds: u64,
    under_way: u64,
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
    queue_items: u64,
    accounts: u64,
    mailboxes: u64,
    messages: u64,
    bytes: u64,
    rows: u64,
}

#[derive(Serialize)]
struct ProblemReport {
    part: &'static str,
    place: String,
    what: String,
}

impl Report {
    fn add(&mut self, part: &'static str, place: String, what: String) {
        self.problems.push(ProblemReport { part, place, what });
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
    bar.set_message("bodies and references");
    let blobs = view.verify(references.into_iter().map(Ok), &mut |progress: Progress| {
        bar.set_length(progress.bodies_estimated);
        bar.set_position(progress.bodies);
    })?;
    bar.finish_and_clear();
    for (place, what) in blobs.problems.iter().map(body_problem) {
        report.add("body", place, what);
    }
    let (domains, accounts, aliases) = directory.counts();
    let count = report.problem_count + blobs.problem_count;
    let report = Report {
        good: count == 0,
        directory: DirectoryCounts { domains, accounts, aliases },
        bodies: blobs.bodies,
        body_bytes: blobs.bytes,
        references: blobs.references,
        holds: blobs.holds,
        under_way: blobs.under_way,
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
    references: &mut Vec<(u32, estafette_storage::BodyHash)>,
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
        queue_items: queue.items,
        accounts: mail.accounts,
        mailboxes: mail.mailboxes,
        messages: mail.messages,
        bytes: mail.bytes,
        rows: mail.rows + queue.rows,
    });
    Ok(())
}

fn body_problem(problem: &Problem) -> (String, String) {
    match problem {
        Problem::Damaged { hash, reason } => (hash.to_string(), format!("damaged: {reason}")),
        Problem::ToFetch { hash } => {
            (hash.to_string(), "it is not here yet, and is to be fetched from another node".to_owned())
        }
        Problem::Missing { hash, scope: Some(shard) } => {
            (hash.to_string(), format!("shard {shard} refers to it, but it is not there"))
        }
        Problem::Missing { hash, scope: None } => {
            (hash.to_string(), "an entry of the log names it, but it is not there".to_owned())
        }
        Problem::WrongCount { hash, scope, stored, counted } => {
            let what = format!("shard {scope} counts {stored} references, {counted} were found");
            (hash.to_string(), what)
        }
        Problem::Unnamed { hash, bytes } => {
            (hash.to_string(), format!("nothing refers to it, and its {bytes} bytes are not to be collected"))
        }
        Problem::StrayChunk { key } => (
            estafette_mailbox::HexKey(key.clone()).to_string(),
            "a piece of a body that is not there".to_owned(),
        ),
        Problem::Unreadable { family, reason } => {
            (format!("family {family}"), format!("rows cannot be read: {reason}"))
        }
        other => (String::new(), format!("{other:?}")),
    }
}

fn print(context: &Context, report: &Report) -> Result<(), CommandError> {
    let sum = |count: fn(&ShardReport) -> u64| report.shards.iter().map(count).sum::<u64>();
    let sentence = format!(
        "{} accounts, {} mailboxes, {} messages, {} bodies: {}",
        sum(|shard| shard.accounts),
        sum(|shard| shard.mailboxes),
        sum(|shard| shard.messages),
        report.bodies,
        if report.good { "all is well" } else { "damaged" }
    );
    context.output.done(report, &sentence)?;
    for ProblemReport { part, place, what } in report.problems.iter().take(SHOWN_MAX) {
        context.output.line(&format!("{part} {place}: {what}"))?;
    }
    match report.problem_count.saturating_sub(SHOWN_MAX as u64) {
        0 => Ok(()),
        more => Ok(context.output.line(&format!("… and {more} more"))?),
    }
}
