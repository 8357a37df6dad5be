//! `estafette backup`: runs the backup jobs of a server, and waits for them.
//!
//! The commands that must work after a server is lost are passed to the program as [`OfflineRequest`]s.

use crate::client::Client;
use crate::output::{Column, bytes, optional, timestamp};
use crate::{CliError, Context, cluster_restore};
use clap::{ArgGroup, Args, Subcommand};
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, BackupJobKind as Kind, BackupJobState as State};
use serde::Serialize;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

/// The bounds of the interval at which a job is polled. It grows with the age of the job.
const POLL_INTERVAL: (Duration, Duration) = (Duration::from_millis(5), Duration::from_secs(1));

/// The arguments of `estafette backup`.
#[derive(Args, Debug)]
pub struct BackupArguments {
    #[command(flatten)]
    repository: RepositoryArguments,
    #[command(subcommand)]
    command: BackupCommand,
}

/// The options that name a backup repository.
#[derive(Args, Debug)]
pub struct RepositoryArguments {
    /// A folder on the server, or s3://BUCKET/PREFIX [default: the setting backup.repository]
    #[arg(long, global = true, value_name = "PATH_OR_URL")]
    repository: Option<String>,
    /// The age key of the repository [default: the setting backup.key_file]
    #[arg(long, global = true, value_name = "FILE")]
    key_file: Option<PathBuf>,
    /// Use a repository that is not encrypted
    #[arg(long, global = true, conflicts_with = "key_file")]
    no_encryption: bool,
    /// Read a bucket with versions as it was at this time, such as 2027-01-31T02:00:00Z
    #[arg(long, global = true, value_name = "TIME", value_parser = humantime::parse_rfc3339_weak)]
    as_of: Option<SystemTime>,
}

#[derive(Debug, Subcommand)]
enum BackupCommand {
    /// Write a new key to a file. Without a copy of it elsewhere, the backups are useless
    Key {
        /// The file, which must not exist
        file: PathBuf,
    },
    /// Take a backup of the whole cluster
    Create,
    /// Confirm that the configured repository is the right one, although it is empty or foreign
    ///
    /// The backups that it has are then pruned like those of this cluster. Another cluster that uses it stops
    /// writing to it.
    Adopt {
        /// Do not ask for confirmation
        #[arg(long)]
        yes: bool,
    },
    /// List the backups, newest first. This also works without a server
    List(Settings),
    /// Read a backup and check it against its hashes. This also works without a server
    Verify {
        #[command(flatten)]
        backup: Choice,
        #[command(flatten)]
        settings: Settings,
    },
    /// Restore a sample of accounts into a scratch store, and compare them with the live ones
    Drill,
    /// Encrypt the whole repository with the first of its keys, so that the others can be removed
    Rekey,
    /// Delete old backups, and the data that only they need
    Prune {
        /// Keep the last backup of this many days [default: the setting backup.keep_daily]
        #[arg(long, value_name = "DAYS")]
        keep_daily: Option<u32>,
        /// Keep the last backup of this many weeks [default: the setting backup.keep_weekly]
        #[arg(long, value_name = "WEEKS")]
        keep_weekly: Option<u32>,
        /// Delete this backup and keep all others; may be repeated
        #[arg(long, value_name = "ID", conflicts_with_all = ["keep_daily", "keep_weekly"])]
        forget: Vec<String>,
    },
    /// List the folders of an account in a backup, or the messages of a folder
    Browse {
        /// The username or an address of the account
        account: String,
        /// List the newest 100 messages of this folder
        #[arg(long)]
        folder: Option<String>,
        /// List only messages with a lower UID
        #[arg(long, value_name = "UID", requires = "folder")]
        before: Option<u32>,
        #[command(flatten)]
        backup: Choice,
    },
    /// Bring back messages, a folder, an account, a domain, a customer, or everything
    ///
    /// Except with --all, a restore only adds what the destination lacks, and can be repeated.
    Restore(Box<Restore>),
    /// Show the progress of the restore that is filling this cluster
    Progress {
        /// Wait until all mail is replicated
        #[arg(long)]
        wait: bool,
    },
    /// Let the restore of this cluster go on with fewer nodes, or without what is damaged
    #[command(group(ArgGroup::new("what").required(true).multiple(true).args(["nodes", "allow_missing"])))]
    Continue {
        /// Wait only for this many nodes
        #[arg(long, value_name = "COUNT")]
        nodes: Option<u32>,
        /// Leave out the messages and accounts that are damaged in the backup
        #[arg(long)]
        allow_missing: bool,
    },
    #[command(flatten)]
    Image(ImageCommand),
}

#[derive(Debug, Subcommand)]
enum ImageCommand {
    /// Write an account, a domain or a customer to an image file for another cluster
    ///
    /// The image holds password hashes and private keys. It needs --key-file or --no-encryption.
    #[command(group(ArgGroup::new("what").required(true).args(["account", "domain", "customer"])))]
    Export {
        /// The file, which the server writes. It must not exist
        file: PathBuf,
        /// Export this account (a username or an address)
        #[arg(long)]
        account: Option<String>,
        /// Export this domain with its accounts
        #[arg(long)]
        domain: Option<String>,
        /// Export this customer with its domains
        #[arg(long)]
        customer: Option<String>,
    },
    /// Import an image file. This only adds what the cluster lacks, and can be repeated
    Import {
        /// The file, which the server reads
        file: PathBuf,
        /// Import into this existing customer, instead of creating one. No other customer is changed
        #[arg(long)]
        customer: Option<String>,
        /// Only check the image, and show what would change
        #[arg(long)]
        dry_run: bool,
        /// Accept an image that lacks messages. Use this only if you trust its source
        #[arg(long)]
        allow_missing: bool,
    },
}

#[derive(Args, Debug)]
struct Choice {
    /// The backup or `latest` [default: the newest that is not continuous; `latest` for --all;
    /// the newest that has it for what the server lacks or awaits]
    #[arg(long, value_name = "ID")]
    backup: Option<String>,
}

#[derive(Args, Debug)]
struct Settings {
    /// Work without a server, and take the repository, the key and S3 access from this settings file
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
}

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("what").required(true).args(["account", "domain", "customer", "all"])))]
struct Restore {
    /// Restore this account (a username or an address)
    #[arg(long)]
    account: Option<String>,
    /// Restore all accounts of this domain
    #[arg(long)]
    domain: Option<String>,
    /// Restore all domains of this customer
    #[arg(long)]
    customer: Option<String>,
    /// With --domain or --customer: also bring back the accounts that were purged on their own
    #[arg(long, conflicts_with_all = ["account", "all"])]
    with_purged: bool,
    /// Only report what the restore would create, add and leave out
    #[arg(long, conflicts_with = "all")]
    dry_run: bool,
    /// Restore everything into the empty data directory that --data names, without a server
    #[arg(long)]
    all: bool,
    /// With --all: restore only the directory now. Once this many nodes have joined, they fill themselves while
    /// they serve
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u32).range(1..=1000))]
    #[arg(conflicts_with_all = ["account", "domain", "customer"])]
    nodes: Option<u32>,
    /// Restore only this folder and its subfolders
    #[arg(long, conflicts_with_all = ["domain", "customer", "all"])]
    folder: Option<String>,
    /// Restore only the message that has this UID in the backup; may be repeated
    #[arg(long, requires = "folder", conflicts_with_all = ["domain", "customer", "all"])]
    uid: Vec<u32>,
    /// Restore below this folder instead of in place
    #[arg(long, value_name = "FOLDER", conflicts_with = "all")]
    beside: Option<String>,
    /// Restore into this other account
    #[arg(long, value_name = "ACCOUNT", conflicts_with_all = ["domain", "customer", "all"])]
    into: Option<String>,
    /// With --all: give every folder a new UIDVALIDITY, so that clients download all mail again
    #[arg(long, conflicts_with_all = ["account", "domain", "customer"])]
    new_uidvalidity: bool,
    /// With --all: leave out the messages and accounts that are damaged in the backup
    #[arg(long, conflicts_with_all = ["account", "domain", "customer"])]
    allow_missing: bool,
    /// With --all: take the repository, the key and S3 access from this settings file
    #[arg(long, value_name = "FILE", conflicts_with_all = ["account", "domain", "customer"])]
    config: Option<PathBuf>,
    #[command(flatten)]
    backup: Choice,
}

/// Work that the program does itself.
#[derive(Debug)]
pub enum OfflineRequest {
    /// Writes a new key to this file.
    Key(PathBuf),
    /// Lists the backups.
    List(wire::BackupLocation),
    /// Verifies a backup.
    Verify(wire::BackupVerify),
    /// Restores everything into the data directory.
    RestoreAll {
        /// The repository.
        location: wire::BackupLocation,
        /// The ID of the backup; `None` for the newest.
        backup: Option<String>,
        /// Whether all mailboxes get a new UIDVALIDITY.
        new_uid_validity: bool,
        /// Whether damaged items are left out.
        allow_missing: bool,
        /// The number of nodes that fill themselves; `None` to restore all mail now.
        nodes: Option<u32>,
    },
}

/// The result of a backup command.
#[derive(Debug)]
pub enum BackupOutcome {
    /// A key was written to this file.
    Key(PathBuf),
    /// The backups.
    List(Box<wire::BackupList>),
    /// A job that has ended.
    Job(Box<wire::BackupJob>),
}

const BACKUPS: [Column<wire::Backup>; 7] = [
    ("id", |v| v.id.clone()),
    ("time", |v| timestamp(v.time_ms)),
    ("accounts", |v| v.accounts.to_string()),
    ("messages", |v| v.messages.to_string()),
    ("size", |v| bytes(v.bytes)),
    ("written", |v| bytes(v.written_bytes)),
    ("state", |v| {
        let remark = if v.future { ", from the future" } else { "" };
        let missing = v.missing_shards.iter().map(|one| match one.time_ms {
            Some(time_ms) => format!(", shard {} as of {}", one.shard, timestamp(time_ms)),
            None => format!(", without shard {}", one.shard),
        });
        format!("{:?}{remark}", v.state).to_lowercase() + &missing.collect::<String>()
    }),
];

const FOLDERS: [Column<wire::BackupFolder>; 3] =
    [("folder", |v| v.name.clone()), ("messages", |v| v.messages.to_string()), ("size", |v| bytes(v.bytes))];

const MESSAGES: [Column<wire::MessageSummary>; 5] = [
    ("uid", |v| v.uid.to_string()),
    ("received", |v| timestamp(v.time_ms)),
    ("size", |v| bytes(v.size)),
    ("from", |v| printable(v.from.as_deref())),
    ("subject", |v| printable(v.subject.as_deref())),
];

fn printable(header: Option<&str>) -> String {
    optional(header).replace(char::is_control, " ")
}

/// The server has another working directory.
fn absolute(path: &Path) -> Result<String, CliError> {
    let absolute =
        std::path::absolute(path).map_err(|source| CliError::File { path: path.to_owned(), source })?;
    Ok(absolute.to_string_lossy().into_owned())
}

impl RepositoryArguments {
    /// The repository and its key, with absolute paths.
    ///
    /// # Errors
    /// Fails if a path is empty, or the working directory is gone.
    pub fn location(&self) -> Result<wire::BackupLocation, CliError> {
        let resolve = |name: String| if name.contains("://") { Ok(name) } else { absolute(Path::new(&name)) };
        Ok(wire::BackupLocation {
            repository: self.repository.clone().map(resolve).transpose()?,
            key_file: self.key_file.as_deref().map(absolute).transpose()?,
            no_encryption: self.no_encryption,
            as_of_ms: self
                .as_of
                .and_then(|time| time.duration_since(UNIX_EPOCH).ok()?.as_millis().try_into().ok()),
        })
    }
}

impl BackupArguments {
    /// Runs the command. `offline` gets the path of the settings file, if one was given.
    ///
    /// # Errors
    /// Fails if the job cannot be started, fails, or has problems.
    pub fn run(
        self,
        context: &Context,
        offline: impl FnOnce(Option<PathBuf>, OfflineRequest) -> Result<BackupOutcome, CliError>,
    ) -> Result<(), CliError> {
        let location = self.repository.location()?;
        let is_offline = |config: &Option<PathBuf>| config.is_some() || context.client().is_err();
        let mut columns_of_messages = false;
        let mut nodes = None;
        let outcome = match self.command {
            BackupCommand::Key { file } => offline(None, OfflineRequest::Key(file)),
            BackupCommand::Create => job(context, |api| api.send(&op::CreateBackup {}, &location)),
            BackupCommand::Adopt { yes } => return adopt(context, &location, yes),
            BackupCommand::List(Settings { config }) if is_offline(&config) => {
                offline(config, OfflineRequest::List(location))
            }
            BackupCommand::List(_) => {
                context.client()?.query(&op::ListBackups {}, &location).map(Box::new).map(BackupOutcome::List)
            }
            BackupCommand::Verify { backup: Choice { backup }, settings: Settings { config } } => {
                let request = wire::BackupVerify { location, backup };
                match is_offline(&config) {
                    true => offline(config, OfflineRequest::Verify(request)),
                    false => job(context, |api| api.send(&op::VerifyBackup {}, &request)),
                }
            }
            BackupCommand::Prune { keep_daily, keep_weekly, forget } => {
                let request = wire::BackupPrune { location, keep_daily, keep_weekly, forget };
                job(context, |api| api.send(&op::PruneBackups {}, &request))
            }
            BackupCommand::Browse { account, folder, before, backup: Choice { backup } } => {
                columns_of_messages = folder.is_some();
                let request = wire::BackupBrowse { location, backup, account: Some(account), folder, before };
                job(context, |api| api.send(&op::BrowseBackup {}, &request))
            }
            BackupCommand::Image(command) => command.run(context, location),
            BackupCommand::Restore(restore) => {
                nodes = restore.nodes;
                restore.run(context, location, offline)
            }
            BackupCommand::Drill => job(context, |api| api.send(&op::DrillBackup {}, &location)),
            BackupCommand::Rekey => job(context, |api| api.send(&op::RekeyBackups {}, &location)),
            BackupCommand::Progress { wait } => return cluster_restore::progress(context, wait),
            BackupCommand::Continue { nodes, allow_missing } => {
                let amendment =
                    wire::RestoreAmendment { nodes, allow_missing: allow_missing.then_some(true) };
                return cluster_restore::amend(context, &amendment);
            }
        };
        match outcome? {
            BackupOutcome::Key(file) => {
                let sentence = format!("wrote {}; keep a copy away from this server", file.display());
                context.output.done(&serde_json::json!({"key_file": file}), &sentence)
            }
            BackupOutcome::List(list) => print_list(context, &list),
            BackupOutcome::Job(job) => {
                print_job(context, &job, columns_of_messages, nodes.is_some())?;
                nodes.map_or(Ok(()), |nodes| cluster_restore::print_next_steps(context, nodes))
            }
        }
    }
}

impl ImageCommand {
    fn run(self, context: &Context, location: wire::BackupLocation) -> Result<BackupOutcome, CliError> {
        let wire::BackupLocation { repository: None, key_file, no_encryption, as_of_ms: None } = location
        else {
            return Err(CliError::argument("--repository", "an image does not use a repository"));
        };
        let (ImageCommand::Export { file, .. } | ImageCommand::Import { file, .. }) = &self;
        let image = wire::ImageFile { path: absolute(file)?, key_file, no_encryption };
        match self {
            ImageCommand::Export { account, domain, customer, .. } => {
                let request = wire::ImageExport { image, account, domain, customer };
                job(context, |api| api.send(&op::ExportImage {}, &request))
            }
            ImageCommand::Import { dry_run, allow_missing, customer, .. } => {
                let request = wire::ImageImport { image, dry_run, allow_missing, customer };
                job(context, |api| api.send(&op::ImportImage {}, &request))
            }
        }
    }
}

impl Restore {
    fn run(
        self,
        context: &Context,
        location: wire::BackupLocation,
        offline: impl FnOnce(Option<PathBuf>, OfflineRequest) -> Result<BackupOutcome, CliError>,
    ) -> Result<BackupOutcome, CliError> {
        let Restore { backup: Choice { backup }, account, domain, folder, uid: uids, into, beside, .. } =
            self;
        if self.all {
            let new_uid_validity = self.new_uidvalidity;
            let allow_missing = self.allow_missing;
            return offline(
                self.config,
                OfflineRequest::RestoreAll {
                    location,
                    backup,
                    new_uid_validity,
                    allow_missing,
                    nodes: self.nodes,
                },
            );
        }
        let customer = self.customer;
        let with_purged = self.with_purged;
        let dry_run = self.dry_run;
        let request = wire::BackupRestore {
            location,
            backup,
            account,
            domain,
            customer,
            with_purged,
            dry_run,
            folder,
            uids,
            into,
            beside,
        };
        job(context, |api| api.send(&op::RestoreFromBackup {}, &request))
    }
}

fn adopt(context: &Context, location: &wire::BackupLocation, yes: bool) -> Result<(), CliError> {
    if *location != wire::BackupLocation::default() {
        return Err(CliError::argument("--repository", "only the repository of the settings can be adopted"));
    }
    if !yes {
        crate::ask("new backups go to this repository, and will replace those that it has")?;
    }
    let list = context.client()?.call(&op::AdoptRepository {})?;
    context
        .output
        .done(&list, &format!("{} is now the repository of this cluster", optional(list.repository.as_ref())))
}

/// Starts a job, and waits for its end.
fn job(
    context: &Context,
    start: impl FnOnce(&mut Client) -> Result<wire::BackupJob, CliError>,
) -> Result<BackupOutcome, CliError> {
    let mut api = context.client()?;
    let began = Instant::now();
    let mut job = start(&mut api)?;
    while matches!(job.state, State::Queued | State::Running) {
        std::thread::sleep((began.elapsed() / 20).clamp(POLL_INTERVAL.0, POLL_INTERVAL.1));
        job = api.call(&op::GetBackupJob { job: job.id })?;
    }
    Ok(BackupOutcome::Job(Box::new(job)))
}

/// Reports the end of `estafette cluster recover`.
///
/// # Errors
/// Fails if the backup was damaged, accounts are `awaiting` their data, or messages lack their content.
pub fn print_recovery(
    context: &Context,
    plan: &impl Serialize,
    restored: &wire::BackupResult,
    awaiting: &[String],
    missing_messages: usize,
) -> Result<(), CliError> {
    let result = serde_json::json!({
        "found": plan,
        "accounts_without_mail": awaiting.len(),
        "awaiting_data": awaiting,
        "messages_without_content": missing_messages,
        "held_queued": restored.held_queued,
        "problems": restored.problems,
        "left_out": restored.left_out,
    });
    let output = context.output;
    output.done(
        &result,
        "this node is standalone now; start it, run `estafette cluster init`, and join new nodes",
    )?;
    print_held(context, restored)?;
    restored
        .problems
        .iter()
        .chain(&restored.left_out)
        .try_for_each(|one| output.line(&format!("{}: {}", one.object, one.reason)))?;
    awaiting.iter().try_for_each(|name| output.line(&format!("{name}: awaits its data")))?;
    if missing_messages > 0 {
        output.line(&format!(
            "messages whose content is on no survivor: {missing_messages}; `estafette check` names them"
        ))?;
    } else if awaiting.is_empty() && restored.problem_count == 0 {
        return Ok(());
    }
    let message = "the node is recovered, but data is missing; start the node, and use `estafette backup restore` \
                   or `estafette cluster abandon-data`";
    Err(CliError::Refused { code: "data-missing".to_owned(), message: message.to_owned() })
}

pub(crate) fn print_held(context: &Context, result: &wire::BackupResult) -> Result<(), CliError> {
    match result.held_queued {
        0 => Ok(()),
        held => context.output.line(&format!("queued messages held until `estafette queue release`: {held}")),
    }
}

fn print_list(context: &Context, list: &wire::BackupList) -> Result<(), CliError> {
    match (&list.repository, &list.error) {
        (_, Some(error)) => {
            Err(CliError::Refused { code: "backup-failed".to_owned(), message: error.clone() })
        }
        (None, _) => Err(CliError::argument("--repository", "name a repository, or set backup.repository")),
        _ => {
            let mut all = [list.continuous.as_slice(), &list.items].concat();
            // A node with version 0.1.0 reports no ranks.
            all.sort_by_key(|backup| (backup.rank, std::cmp::Reverse(backup.time_ms)));
            context.output.list(&all, &BACKUPS)?;
            let refuse = |message| CliError::Refused { code: "repository-unconfirmed".to_owned(), message };
            list.unconfirmed.clone().map(refuse).map_or(Ok(()), Err)
        }
    }
}

/// The lines that name the objects that a restore has created, and the things that it has left out.
fn differences(result: &wire::BackupResult) -> Vec<String> {
    let verb = if result.dry_run { "would create" } else { "created" };
    let rest = |count: u64, listed: usize| {
        count.checked_sub(listed as u64).filter(|more| *more > 0).map(|more| format!("and {more} more"))
    };
    let mut lines = Vec::from_iter(result.created.iter().map(|name| format!("{verb} {name}")));
    lines.extend(rest(result.created_count, result.created.len()));
    lines.extend(result.left_out.iter().map(|one| format!("note: {}: {}", one.object, one.reason)));
    lines.extend(rest(result.left_out_count, result.left_out.len()));
    lines
}

/// Says what a restore has left to the operator.
fn print_remarks(context: &Context, result: &wire::BackupResult) -> Result<(), CliError> {
    let remarks = [
        (result.held_scheduled, "scheduled messages held until `estafette sender release`"),
        (result.changed_documents, "changed contacts and events, whose earlier versions --beside restores"),
    ];
    let mut due = remarks.into_iter().filter(|(count, _)| *count > 0 && !context.output.is_json());
    due.try_for_each(|(count, text)| context.output.line(&format!("{text}: {count}")))
}

/// `is_begun` says that the job has left the mail to a new cluster.
fn print_job(
    context: &Context,
    job: &wire::BackupJob,
    lists_messages: bool,
    is_begun: bool,
) -> Result<(), CliError> {
    let wire::BackupResult { accounts, messages, present, documents, .. } = job.result;
    let result = &job.result;
    let output = context.output;
    let backup = optional(job.result.backup.as_ref());
    let counts = format!("accounts: {accounts}, messages: {messages}");
    let sentence = match job.kind {
        _ if result.dry_run => format!(
            "dry run of {backup} ({counts}, already there: {present}, contacts and events: {documents})"
        ),
        _ if job.state == State::Failed => format!("restored in part ({counts})"),
        Kind::Create | Kind::Scheduled => {
            format!("saved {backup} ({counts}, written: {})", bytes(result.written_bytes))
        }
        Kind::Verify => format!("verified {backup} ({counts})"),
        Kind::Prune => {
            format!(
                "pruned (backups deleted: {}, data deleted: {})",
                result.removed.len(),
                bytes(result.deleted_bytes)
            )
        }
        Kind::Drill => format!("restored and compared a sample of {backup} ({counts})"),
        Kind::Rekey => {
            format!("only the first key is needed now (objects encrypted again: {})", result.rekeyed)
        }
        Kind::Restore if is_begun => {
            format!("restored the directory from {backup} (still to come: {counts})")
        }
        Kind::Restore if present + documents == 0 => format!("restored from {backup} ({counts})"),
        Kind::Restore => format!(
            "restored from {backup} ({counts}, already there: {present}, contacts and events: {documents})"
        ),
        Kind::Export => format!("exported ({counts}, written: {})", bytes(result.written_bytes)),
        Kind::Import => format!("imported ({counts}, already there: {present})"),
        Kind::Browse => format!("backup {backup}"),
    };
    if output.is_json()
        || job.state == State::Done
        || (matches!(job.kind, Kind::Restore | Kind::Import) && messages + accounts > 0)
    {
        output.done(result, &sentence)?;
        print_remarks(context, result)?;
    }
    if result.repaired > 0 {
        output.line(&format!("damaged messages repaired: {}", result.repaired))?;
    }
    if job.kind == Kind::Browse && job.state == State::Done && !output.is_json() {
        if lists_messages {
            output.list(&result.items, &MESSAGES)
        } else {
            output.list(&result.folders, &FOLDERS)
        }?;
    }
    output.lines(&differences(result))?;
    print_held(context, result)?;
    for wire::BackupProblem { object, reason } in &result.problems {
        output.line(&format!("{object}: {reason}"))?;
    }
    match (&job.code, &job.error) {
        (Some(code), Some(message)) => {
            Err(CliError::Refused { code: code.clone(), message: message.clone() })
        }
        _ => Ok(()),
    }
}
