//! `estafette import imap`: starts and follows the jobs that copy mail from another IMAP server.

use super::tables::read_text;
use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, optional, timestamp, yes_no};
use crate::{CliError, Context, password_from_stdin};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::path::PathBuf;
use std::time::Duration;

/// The interval at which `--wait` asks for the progress.
const POLL_INTERVAL: Duration = Duration::from_millis(100);

// The options that choose and name the folders of an old server.
#[derive(Args, Debug)]
pub(crate) struct FolderArguments {
    /// Leave out a folder and its subfolders; `*` stands for any text; may be repeated
    #[arg(long, value_name = "FOLDER")]
    exclude: Vec<String>,
    /// Copy a folder and its subfolders under another name; may be repeated
    #[arg(long, value_name = "FROM=TO")]
    map: Vec<wire::FolderMapping>,
    /// Also copy the namespace with this prefix; may be repeated
    #[arg(long, value_name = "PREFIX")]
    namespace: Vec<String>,
}

impl FolderArguments {
    pub(crate) fn rules(&self) -> wire::FolderRules {
        let FolderArguments { exclude, map, namespace } = self;
        wire::FolderRules { exclude: exclude.clone(), map: map.clone(), namespaces: namespace.clone() }
    }
}

#[derive(Args, Debug)]
#[command(args_conflicts_with_subcommands = true, subcommand_negates_reqs = true)]
pub struct ImapArguments {
    #[command(subcommand)]
    command: Option<JobCommand>,
    /// The name or IP address of the old server
    #[arg(long, required = true)]
    host: Option<String>,
    /// Its port [default: 993, or 143 without implicit TLS]
    #[arg(long)]
    port: Option<u16>,
    /// The protection of the connection
    #[arg(long, value_enum, default_value = "tls")]
    security: wire::ImapSecurity,
    /// The target account: username or address
    #[arg(long, required_unless_present = "csv")]
    account: Option<String>,
    /// The account's login name on the old server [default: the value of --account]
    #[arg(long, conflicts_with = "csv")]
    login: Option<String>,
    /// A CSV file with the columns account, and optionally login and password
    #[arg(long, value_name = "FILE", conflicts_with = "account")]
    csv: Option<PathBuf>,
    /// Log in as this master user, on behalf of each account
    #[arg(long, value_name = "USER")]
    master: Option<String>,
    /// Read the password of the account or of the master user from standard input
    #[arg(long)]
    password_stdin: bool,
    /// Keep the mail that the old server has lost since the previous pass
    #[arg(long)]
    keep_deleted: bool,
    /// Read the POP3 unique IDs from the host's POP3 service
    #[arg(long)]
    pop3: bool,
    /// The port of that service; implies --pop3 [default: 995, or 110 without implicit TLS]
    #[arg(long, value_name = "PORT")]
    pop3_port: Option<u16>,
    /// The protection of that connection; implies --pop3 [default: the value of --security]
    #[arg(long, value_enum, value_name = "SECURITY")]
    pop3_security: Option<wire::ImapSecurity>,
    #[command(flatten)]
    folders: FolderArguments,
    /// Only try the logins, of at most 50 accounts
    #[arg(long)]
    test: bool,
    /// Wait until the jobs have ended; the exit status is 1 if one has an error, or has left something out
    #[arg(long, conflicts_with = "test")]
    wait: bool,
}

#[derive(Debug, Subcommand)]
enum JobCommand {
    /// List the jobs with their progress
    List {
        /// List only the jobs of this domain
        #[arg(long)]
        domain: Option<String>,
    },
    /// Show the progress and the error of each folder
    Show(AccountArgument),
    /// Pause a job
    Pause(AccountArgument),
    /// Resume a paused job
    Resume(AccountArgument),
    /// Stop a job, and remove it with its password; the mail stays
    Cancel(AccountArgument),
}

const STARTS: [Column<wire::ImapImportStart>; 3] = [
    ("ACCOUNT", |v| v.account.clone()),
    ("MESSAGES", |v| optional(v.messages)),
    ("PROBLEM", |v| optional(v.error.as_ref().map(|error| &error.message))),
];

const JOBS: [Column<wire::ImapImport>; 8] = [
    ("ACCOUNT", |v| v.address.clone()),
    ("STATE", |v| v.state.to_string()),
    ("COPIED", |v| format!("{}/{}", v.done, v.total)),
    ("ADDED", |v| v.added.to_string()),
    ("FLAGGED", |v| v.flagged.to_string()),
    ("EXPUNGED", |v| v.expunged.to_string()),
    ("UPDATED", |v| timestamp(v.updated_ms)),
    ("PROBLEM", |v| {
        let of_folder = |one: &wire::FolderProgress| Some(format!("{}: {}", one.name, one.error.as_ref()?));
        optional(v.error.clone().or_else(|| v.folders.iter().find_map(of_folder)))
    }),
];

pub(crate) const FOLDERS: [Column<wire::FolderProgress>; 4] = [
    ("FOLDER", |v| v.name.clone()),
    ("COPIED", |v| format!("{}/{}", v.done, v.total)),
    ("UIDS KEPT", |v| yes_no(v.keeps_uids)),
    ("PROBLEM", |v| optional(v.error.as_ref())),
];

fn jobs(client: &mut Client, domain: Option<String>) -> Result<Vec<wire::ImapImport>, CliError> {
    Ok(client.query(&op::ListImapImports {}, &wire::ImapImportQuery { domain })?.items)
}

/// The notes of a copy that name what it has left out unasked.
pub(crate) fn omissions<'a>(notes: impl IntoIterator<Item = &'a String>) -> impl Iterator<Item = &'a String> {
    notes.into_iter().filter(|note| note.starts_with(wire::LEFT_OUT_NOTE))
}

/// Prints jobs with their notes.
fn show(context: &Context, jobs: &[wire::ImapImport]) -> Result<(), CliError> {
    context.output.list(jobs, &JOBS)?;
    for job in jobs {
        for note in &job.notes {
            context.output.line(&format!("note: {}: {note}", job.address))?;
        }
    }
    Ok(())
}

impl JobCommand {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let paused = |paused| wire::ImapImportUpdate { paused };
        let job = match self {
            JobCommand::List { domain } => return context.output.list(&jobs(client, domain)?, &JOBS),
            JobCommand::Show(one) => client.call(&op::ShowImapImport { account: one.account })?,
            JobCommand::Pause(one) => {
                client.send(&op::PauseImapImport { account: one.account }, &paused(true))?
            }
            JobCommand::Resume(one) => {
                client.send(&op::PauseImapImport { account: one.account }, &paused(false))?
            }
            JobCommand::Cancel(one) => {
                let done = client.call(&op::CancelImapImport { account: one.account })?;
                return context.output.done(&done, "the job was removed");
            }
        };
        if context.output.is_json() {
            return context.output.done(&job, "");
        }
        show(context, std::slice::from_ref(&job))?;
        context.output.line("")?;
        context.output.list(&job.folders, &FOLDERS)
    }
}

impl ImapArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        if let Some(command) = self.command {
            return command.run(context, &mut client);
        }
        let request = wire::NewImapImports {
            host: self.host.unwrap_or_default(),
            port: self.port,
            security: self.security,
            account: self.account,
            login: self.login,
            csv: self.csv.as_deref().map(read_text).transpose()?,
            master: self.master,
            password: password_from_stdin(self.password_stdin)?,
            keep_deleted: self.keep_deleted,
            pop3: self.pop3,
            pop3_port: self.pop3_port,
            pop3_security: self.pop3_security,
            folders: self.folders.rules(),
            test: self.test,
        };
        let rows = client.send(&op::StartImapImports {}, &request)?.items;
        let mut failed = rows.iter().filter(|row| row.error.is_some()).count();
        let all = rows.len();
        if self.wait && failed == 0 {
            let ended = wait(&mut client, rows)?;
            let done = ended.iter().filter(|job| job.state == wire::ImapImportState::Done);
            failed = all - done.filter(|job| omissions(&job.notes).next().is_none()).count();
            show(context, &ended)?;
        } else {
            context.output.list(&rows, &STARTS)?;
            if !self.test && failed < all {
                context
                    .output
                    .line("the jobs run on the server; follow them with `estafette import imap list`")?;
            }
        }
        let message = format!("{failed} of {all} accounts have a problem");
        if failed == 0 { Ok(()) } else { Err(CliError::Refused { code: "incomplete".to_owned(), message }) }
    }
}

/// Waits for the jobs one after the other, and shows the progress of each.
fn wait(client: &mut Client, rows: Vec<wire::ImapImportStart>) -> Result<Vec<wire::ImapImport>, CliError> {
    let bar = super::bar();
    let mut ended = Vec::new();
    for row in rows {
        let show = op::ShowImapImport { account: row.account };
        ended.push(loop {
            let job = client.call(&show)?;
            if matches!(job.state, wire::ImapImportState::Done | wire::ImapImportState::Failed) {
                break job;
            }
            bar.set_length(job.total);
            bar.set_position(job.done);
            bar.set_message(job.address);
            std::thread::sleep(POLL_INTERVAL);
        });
    }
    bar.finish_and_clear();
    Ok(ended)
}
