//! Verifies a whole store that nothing is writing to.
//!
//! The rows of the mailboxes and of the queue are cross-checked, every blob is checked against its
//! hash, and every reference count against the rows that refer to the blob. Problems are reported
//! and never repaired.

use crate::Error;
use estafette_directory::Directory;
use estafette_mailbox::{AccountRef, read};
use estafette_raft::{Failure, GroupId, commands_set_aside, stalled_at};
use estafette_storage::{BlobHash, Problem, Progress, View};
use estafette_types::{AccountId, ShardId, Uid};
use serde::Serialize;
use std::collections::BTreeSet;

/// The most damaged messages that are named.
const NAMED_MAX: usize = 10_000;

/// The result of [`verify`].
#[derive(Debug, Default, Serialize)]
pub struct Report {
    /// Whether no problem was found.
    pub good: bool,
    /// The size of the directory.
    pub directory: DirectoryCounts,
    /// The contents of each shard.
    pub shards: Vec<ShardReport>,
    /// The number of blobs.
    pub blobs: u64,
    /// The total size of the blobs.
    pub blob_bytes: u64,
    /// The references from rows to blobs.
    pub references: u64,
    /// The references from Raft log entries to blobs.
    pub log_references: u64,
    /// The number of unfinished uploads.
    pub spooled: u64,
    /// The number of problems, which may exceed the length of `problems`. The messages of a blob do
    /// not count separately.
    pub problem_count: u64,
    /// The first problems of each kind.
    pub problems: Vec<ProblemReport>,
}

/// The number of records in the directory.
#[derive(Debug, Default, Serialize)]
pub struct DirectoryCounts {
    /// Hosted domains.
    pub domains: usize,
    /// Accounts, including operators.
    pub accounts: usize,
    /// Aliases.
    pub aliases: usize,
}

/// The contents of a shard.
#[derive(Debug, Serialize)]
pub struct ShardReport {
    /// The shard ID.
    pub shard: u32,
    /// Entries in its queue.
    pub queue_entries: u64,
    /// Accounts that have rows in it.
    pub accounts: u64,
    /// Mailboxes of those accounts.
    pub mailboxes: u64,
    /// Messages in those mailboxes.
    pub messages: u64,
    /// The total size of those messages.
    pub bytes: u64,
    /// Rows that were read.
    pub rows: u64,
}

/// An inconsistency or damage.
#[derive(Debug, Serialize)]
pub struct ProblemReport {
    /// `mailbox`, `queue`, `blob`, `message`, `log` or `command`.
    pub part: &'static str,
    /// The key of the row, the hash of the blob, the account, folder and UID of the message, or the ID
    /// of the failed command.
    pub location: String,
    /// What is wrong.
    pub description: String,
}

impl Report {
    /// The totals and the result, as one sentence.
    pub fn summary(&self) -> String {
        let sum = |count: fn(&ShardReport) -> u64| self.shards.iter().map(count).sum::<u64>();
        let result = match self.good {
            true => "no problems found",
            false if self.problems.iter().all(|problem| problem.part == "command") => "commands have failed",
            false => "damaged",
        };
        format!(
            "{} accounts, {} mailboxes, {} messages, {} blobs: {result}",
            sum(|shard| shard.accounts),
            sum(|shard| shard.mailboxes),
            sum(|shard| shard.messages),
            self.blobs,
        )
    }

    fn add(&mut self, part: &'static str, location: String, description: String) {
        self.problems.push(ProblemReport { part, location, description });
    }
}

/// Verifies all shards of `directory` and all blobs. This reads the whole store, and blocks.
///
/// # Errors
/// Fails if the store cannot be read at all. Damaged rows and blobs are problems in the report.
pub fn verify(
    view: &View,
    directory: &Directory,
    progress: &mut dyn FnMut(Progress),
) -> Result<Report, Error> {
    let mut report = Report::default();
    let mut references = Vec::new();
    for group in [GroupId::CONTROL, GroupId::SHARED_STATE] {
        check_commands(view, directory, group, &mut report);
    }
    for shard in directory.shards() {
        let kept = check_commands(view, directory, directory.shard_group(*shard), &mut report);
        references.extend(kept.into_iter().map(|hash| (shard.0, hash)));
        check_shard(view, *shard, &mut report, &mut references)?;
    }
    let blobs = view.verify(references.into_iter().map(Ok), progress)?;
    name_messages(view, directory, &blobs.problems, &mut report);
    for (location, description) in blobs.problems.iter().map(blob_problem) {
        report.add("blob", location, description);
    }
    let (domains, accounts, aliases) = directory.counts();
    let problem_count = report.problem_count + blobs.problem_count;
    Ok(Report {
        good: problem_count == 0,
        directory: DirectoryCounts { domains, accounts, aliases },
        blobs: blobs.blobs,
        blob_bytes: blobs.bytes,
        references: blobs.references,
        log_references: blobs.holds,
        spooled: blobs.in_flight,
        problem_count,
        ..report
    })
}

/// Reports the messages whose blobs are corrupt or missing.
fn name_messages(view: &View, directory: &Directory, problems: &[Problem], report: &mut Report) {
    let unreadable = problems.iter().filter_map(|problem| match problem {
        Problem::Damaged { hash, .. } | Problem::ToFetch { hash } | Problem::Missing { hash, .. } => {
            Some(*hash)
        }
        _ => None,
    });
    let blobs: BTreeSet<BlobHash> = unreadable.collect();
    let accounts = directory.shards().iter().filter(|_| !blobs.is_empty()).flat_map(|shard| {
        let next = move |after| read::next_account(view, *shard, after).ok().flatten().map(|found| found.at);
        std::iter::successors(next(None), move |at| next(Some(at.account)).filter(|next| next != at))
    });
    let named = accounts.filter_map(|at| {
        let account = directory.kept_account(at.account)?;
        let address = directory.primary_address(account).map(|address| address.to_string());
        Some(users_of(view, &address.unwrap_or_else(|| account.username.to_string()), at, &blobs))
    });
    for (hash, place) in named.flatten().take(NAMED_MAX) {
        report.add("message", place, format!("blob {hash} is corrupt or missing"));
    }
}

/// Names the messages of an account that have one of `blobs`, as "OWNER, folder NAME, UID N". Rows
/// that this node lacks or cannot read are skipped.
pub fn users_of(
    view: &View,
    owner: &str,
    at: AccountRef,
    blobs: &BTreeSet<BlobHash>,
) -> Vec<(BlobHash, String)> {
    let mut found = Vec::new();
    for folder in read::mailboxes(view, at).unwrap_or_default() {
        let Some((mailbox, _)) = folder.mailbox else { continue };
        let Ok(messages) = read::messages(view, mailbox, Uid::MIN..=Uid::MAX) else { continue };
        let damaged = messages.map_while(Result::ok).filter(|message| blobs.contains(&message.row.blob));
        for message in damaged.take(NAMED_MAX - found.len()) {
            found.push((message.row.blob, format!("{owner}, folder {}, UID {}", folder.name, message.uid)));
        }
    }
    found
}

/// Reports the failed commands of a group, and returns the blobs of those that are set aside.
fn check_commands(view: &View, directory: &Directory, group: GroupId, report: &mut Report) -> Vec<BlobHash> {
    let (stalled, kept) = match (stalled_at(view, group), commands_set_aside(view, group)) {
        (Ok(stalled), Ok(kept)) => (stalled, kept),
        (Err(error), _) | (_, Err(error)) => {
            report.problem_count += 1;
            report.add("log", group.to_string(), error.to_string());
            return Vec::new();
        }
    };
    let name = |id: &u64| {
        directory.account(AccountId(*id)).map_or_else(|| format!("#{id}"), |one| one.username.to_string())
    };
    let stalled = stalled.iter().map(|failure| (failure, "has stalled this replica"));
    for (failure, state) in stalled.chain(kept.iter().map(|one| (&one.failure, "was set aside"))) {
        let Failure { position, subject, cause, .. } = failure;
        let names = subject.accounts.iter().map(name).collect::<Vec<_>>().join(", ");
        let owner = if names.is_empty() { "the server" } else { names.as_str() };
        let advice = "start the node, and see `estafette cluster failed-commands list`";
        let description = format!("{} for {owner} {state} ({cause}); {advice}", subject.kind);
        report.problem_count += 1;
        report.add("command", format!("{group}:{position}"), description);
    }
    kept.into_iter().flat_map(|one| one.blobs).map(|(hash, _)| hash).collect()
}

fn check_shard(
    view: &View,
    shard: ShardId,
    report: &mut Report,
    references: &mut Vec<(u32, BlobHash)>,
) -> Result<(), Error> {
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
            (hash.to_string(), "missing; waiting for repair from another node or the backup".to_owned())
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
