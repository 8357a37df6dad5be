//! `estafette migration`: moves the accounts of a domain from its old server.
//!
//! The work is done by the server, so interrupting a command that waits changes nothing.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::import::{FOLDERS, bar, omissions, read_text};
use crate::old_server::check::print_findings;
use crate::old_server::settings::{ServerSettings, cells_of};
use crate::output::{Column, joined, optional, timestamp, yes_no};
use crate::{CliError, Context, password_from_stdin};
use clap::{ArgGroup, Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::path::PathBuf;
use std::time::Duration;

/// The interval at which a waiting command asks for the progress.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Debug, Subcommand)]
pub enum MigrationCommand {
    /// Name or change the old server of one domain; omitted options are unchanged
    Server(Box<Server>),
    /// Run the check before a move for one domain; the exit status is 1 if there is an error
    Test {
        /// The domain
        domain: String,
        /// Open only the old mailbox of this account, with the master user or its stored password
        #[arg(long)]
        account: Option<String>,
    },
    /// Move a batch of accounts: copy, end the old sessions, copy the rest, compare, and switch
    Start(Start),
    /// Show the state of a domain, its old server, and how many accounts have moved
    Status {
        /// The domain
        domain: String,
    },
    /// List the accounts of a domain with their phases
    List {
        /// The domain
        domain: String,
        /// List only the accounts in this phase
        #[arg(long, value_enum)]
        phase: Option<wire::MigrationPhase>,
        /// List only the accounts of this batch
        #[arg(long, value_name = "NUMBER")]
        batch: Option<u64>,
        /// List only the accounts whose move, or whose collection of late mail, has failed
        #[arg(long)]
        problems: bool,
        /// List only the moved accounts that need a login, or a new password, before the domain goes live
        #[arg(long)]
        awaits_password: bool,
    },
    /// Show the move of an account, with its folders and what differs
    Show(AccountArgument),
    /// Cancel moves; the accounts stay on the old server
    Cancel {
        /// Usernames or addresses
        #[arg(required = true)]
        accounts: Vec<String>,
    },
    /// Switch accounts without a copy or a comparison, such as those that the old server never had
    Mark {
        /// Usernames or addresses
        #[arg(required = true)]
        accounts: Vec<String>,
        /// Take the mark back, so that mail and logins go to the old server
        #[arg(long)]
        unmoved: bool,
    },
    /// Collect the late mail of all accounts once more, and make the domain live
    Finish {
        /// The domain
        domain: String,
        /// Go live at once, and leave behind whatever is only on the old server
        #[arg(long)]
        force: bool,
        /// Go live even if old passwords were never learned; their users then need new ones
        #[arg(long)]
        without_passwords: bool,
    },
}

#[derive(Args, Debug)]
pub struct Server {
    /// The domain
    domain: String,
    #[command(flatten)]
    settings: ServerSettings,
    /// Remove the old server of a domain that is not migrating
    #[arg(long)]
    remove: bool,
}

#[derive(Args, Debug)]
#[command(group = ArgGroup::new("selection").required(true))]
pub struct Start {
    /// The domain
    domain: String,
    /// Usernames or addresses
    #[arg(group = "selection")]
    accounts: Vec<String>,
    /// A CSV file with the columns account, and optionally login and password
    #[arg(long, value_name = "FILE", group = "selection")]
    csv: Option<PathBuf>,
    /// All accounts that have not moved, including those that have failed
    #[arg(long, group = "selection")]
    all: bool,
    /// The next unmoved accounts for which a password is known, at most this many
    #[arg(long, value_name = "NUMBER", group = "selection")]
    count: Option<u32>,
    /// The login name of the one account on the old server
    #[arg(long)]
    login: Option<String>,
    /// Read the old password of the one account from standard input
    #[arg(long)]
    password_stdin: bool,
    /// Start without the check before a move, against whatever it would find
    #[arg(long)]
    force: bool,
    /// Wait until the moves have ended; the exit status is 1 if an account has not moved
    #[arg(long)]
    wait: bool,
}

const CHECKS: [Column<wire::OldServerCheck>; 3] = [
    ("SERVICE", |v| v.service.clone()),
    ("TARGET", |v| v.target.clone()),
    ("RESULT", |v| v.error.clone().unwrap_or_else(|| "works".to_owned())),
];

const STARTS: [Column<wire::MigrationStart>; 2] = [
    ("ACCOUNT", |v| v.account.clone()),
    ("PROBLEM", |v| optional(v.error.as_ref().map(|error| &error.message))),
];

const MOVES: [Column<wire::AccountMigration>; 8] = [
    ("ACCOUNT", |v| v.address.clone()),
    ("LOGIN", |v| v.login.clone()),
    ("PHASE", |v| v.phase.to_string()),
    ("BATCH", |v| optional((v.batch > 0).then_some(v.batch))),
    ("PASSWORD", |v| yes_no(v.has_password)),
    ("COPIED", |v| optional((v.batch > 0).then(|| format!("{}/{}", v.done, v.total)))),
    ("UPDATED", |v| timestamp(v.updated_ms)),
    ("PROBLEM", |v| {
        let of_folder = |one: &wire::FolderProgress| Some(format!("{}: {}", one.name, one.error.as_ref()?));
        let difference = v.differences.first().map(ToString::to_string);
        optional(v.error.clone().or(difference).or_else(|| v.folders.iter().find_map(of_folder)))
    }),
];

fn incomplete(message: String) -> CliError {
    CliError::Refused { code: "incomplete".to_owned(), message }
}

/// Says what the state of a domain means for its mail, unless it is live.
pub(crate) fn explain_state(context: &Context, client: &mut Client, domain: &str) -> Result<(), CliError> {
    let status = client.call(&op::ShowDomainMigration { domain: domain.to_owned() })?;
    context.output.line(match status.state {
        wire::DomainState::Live => return Ok(()),
        wire::DomainState::Preparing => "its mail follows the MX records, and is not accepted here",
        wire::DomainState::Migrating if status.server.is_none() => {
            "warning: mail for unmoved accounts is deferred until `estafette migration server` names the old server"
        }
        wire::DomainState::Migrating => "the mail and the logins of unmoved accounts go to the old server",
    })?;
    context.output.line(&format!("accounts: {}; see `estafette migration list {domain}`", counts(&status)))
}

fn counts(status: &wire::DomainMigration) -> String {
    joined(
        status
            .counts
            .iter()
            .filter(|(_, count)| **count > 0)
            .map(|(phase, count)| format!("{count} {phase}")),
    )
}

fn print_status(context: &Context, status: &wire::DomainMigration) -> Result<(), CliError> {
    let mut cells = vec![
        ("domain", status.domain.clone()),
        (
            "state",
            format!("{}{}", status.state, if status.finishing { ", in the last collection" } else { "" }),
        ),
        ("accounts", counts(status)),
        ("failed collections", optional((status.uncollected > 0).then_some(status.uncollected))),
        ("old server", status.server.as_ref().map_or("none", |server| server.host.as_str()).to_owned()),
    ];
    if let Some(server) = &status.server {
        cells.extend(server.name.clone().map(|name| ("shared as", name)));
        cells.extend(cells_of(server));
    }
    context.output.cells(status, cells.into_iter())
}

impl MigrationCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        match self {
            MigrationCommand::Server(server) => print_status(context, &server.send(&mut client)?),
            MigrationCommand::Status { domain } => {
                print_status(context, &client.call(&op::ShowDomainMigration { domain })?)
            }
            MigrationCommand::Start(start) => start.run(context, &mut client),
            MigrationCommand::Finish { domain, force, without_passwords } => {
                finish(context, &mut client, &domain, force, without_passwords)
            }
            MigrationCommand::Test { domain, account } => test(context, &mut client, domain, account),
            MigrationCommand::List { domain, phase, batch, problems, awaits_password } => {
                let query = wire::AccountMigrationQuery {
                    phase,
                    batch,
                    problems,
                    awaits_password,
                    ..Default::default()
                };
                context.output.list(&list(&mut client, &domain, query)?, &MOVES)
            }
            MigrationCommand::Show(account) => {
                let one = client.call(&op::ShowAccountMigration { account: account.account })?;
                if context.output.is_json() {
                    return context.output.done(&one, "");
                }
                context.output.list(std::slice::from_ref(&one), &MOVES)?;
                one.differences
                    .iter()
                    .try_for_each(|what| context.output.line(&format!("difference: {what}")))?;
                one.notes.iter().try_for_each(|note| context.output.line(&format!("note: {note}")))?;
                if one.folders.is_empty() { Ok(()) } else { context.output.list(&one.folders, &FOLDERS) }
            }
            MigrationCommand::Cancel { accounts } => change_each(context, &accounts, |account| {
                client.call(&op::CancelAccountMigration { account })
            }),
            MigrationCommand::Mark { accounts, unmoved } => {
                let update = wire::AccountMigrationUpdate { moved: !unmoved };
                change_each(context, &accounts, |account| {
                    client.send(&op::MarkAccountMigration { account }, &update)
                })
            }
        }
    }
}

fn test(
    context: &Context,
    client: &mut Client,
    domain: String,
    account: Option<String>,
) -> Result<(), CliError> {
    let checks = client.send(&op::TestOldServer { domain }, &wire::OldServerTest { account })?.items;
    let mut failed: Vec<&str> = Vec::new();
    for check in checks.iter().filter(|one| one.error.is_some()) {
        let name = check.finding.as_ref().map_or(&check.service, |finding| &finding.code);
        if !failed.contains(&name.as_str()) {
            failed.push(name);
        }
    }
    if context.output.is_json() {
        context.output.list(&checks, &CHECKS)?;
    } else {
        let services: Vec<_> = checks.iter().filter(|one| one.finding.is_none()).cloned().collect();
        let findings: Vec<_> = checks.iter().filter_map(|one| one.finding.clone()).collect();
        context.output.list(&services, &CHECKS)?;
        context.output.line("")?;
        print_findings(context, &findings, false)?;
    }
    if failed.is_empty() {
        Ok(())
    } else {
        Err(incomplete(format!("these checks have failed: {}", failed.join(", "))))
    }
}

fn list(
    client: &mut Client,
    domain: &str,
    mut query: wire::AccountMigrationQuery,
) -> Result<Vec<wire::AccountMigration>, CliError> {
    let mut all = Vec::new();
    loop {
        let page = client.query(&op::ListAccountMigrations { domain: domain.to_owned() }, &query)?;
        all.extend(page.items);
        query.after = page.next;
        if query.after.is_none() {
            return Ok(all);
        }
    }
}

/// Changes each account, even if the change of another one is refused.
fn change_each(
    context: &Context,
    accounts: &[String],
    mut change: impl FnMut(String) -> Result<wire::AccountMigration, CliError>,
) -> Result<(), CliError> {
    let mut changed = Vec::new();
    let mut refused = Vec::new();
    for account in accounts {
        match change(account.clone()) {
            Err(CliError::Refused { message, .. }) if accounts.len() > 1 => {
                refused.push(format!("{account}: {message}"))
            }
            result => changed.push(result?),
        }
    }
    context.output.list(&changed, &MOVES)?;
    if refused.is_empty() { Ok(()) } else { Err(incomplete(refused.join("\n"))) }
}

fn finish(
    context: &Context,
    client: &mut Client,
    domain: &str,
    force: bool,
    without_passwords: bool,
) -> Result<(), CliError> {
    let query = wire::AccountMigrationQuery { awaits_password: true, ..Default::default() };
    let unknown = list(client, domain, query)?;
    if force {
        let update = wire::DomainUpdate { state: Some(wire::DomainState::Live), force, ..Default::default() };
        client.send(&op::ChangeDomain { domain: domain.to_owned() }, &update)?;
    }
    let query = wire::MigrationFinishQuery { without_passwords };
    let mut status = client.query(&op::FinishDomainMigration { domain: domain.to_owned() }, &query)?;
    while status.finishing {
        std::thread::sleep(POLL_INTERVAL);
        status = client.call(&op::ShowDomainMigration { domain: domain.to_owned() })?;
    }
    if status.state == wire::DomainState::Live {
        for wire::AccountMigration { address, .. } in unknown {
            let advice = "set one with `estafette account password`";
            context
                .output
                .line(&format!("warning: the old password of {address} was never learned; {advice}"))?;
        }
        return context.output.done(&status, &format!("{domain} is live"));
    }
    let query = wire::AccountMigrationQuery { problems: true, ..Default::default() };
    context.output.list(&list(client, domain, query)?, &MOVES)?;
    let reason =
        if status.uncollected > 0 { "a last collection has failed" } else { "it was changed meanwhile" };
    Err(incomplete(format!("{domain} is not live, because {reason}; repeat the command, or use --force")))
}

impl Server {
    fn send(self, client: &mut Client) -> Result<wire::DomainMigration, CliError> {
        let update = self.settings.update()?;
        match (self.remove, update == wire::OldServerUpdate::default()) {
            (true, true) => client.call(&op::RemoveOldServer { domain: self.domain }),
            (true, false) => Err(CliError::argument("--remove", "cannot be used with other options")),
            (false, true) => client.call(&op::ShowDomainMigration { domain: self.domain }),
            (false, false) => client.send(&op::SetOldServer { domain: self.domain }, &update),
        }
    }
}

impl Start {
    fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let mut request = wire::NewMigrationBatch {
            accounts: self.accounts,
            csv: self.csv.as_deref().map(read_text).transpose()?,
            all: self.all,
            after: None,
            count: self.count,
            force: self.force,
            login: self.login,
            password: password_from_stdin(self.password_stdin)?,
        };
        let mut rows = Vec::new();
        loop {
            let page = client.send(&op::StartMigrationBatch { domain: self.domain.clone() }, &request)?;
            rows.extend(page.items);
            request.after = page.next;
            if request.after.is_none() {
                break;
            }
        }
        if rows.is_empty() {
            let status = client.call(&op::ShowDomainMigration { domain: self.domain })?;
            return context.output.done(&rows, &format!("no account is ready to move ({})", counts(&status)));
        }
        let mut refusals = String::new();
        let mut failed = rows.iter().filter(|row| row.error.is_some()).count();
        if self.wait && failed < rows.len() {
            let ended = wait(client, &rows)?;
            for one in &ended {
                let left_out: Vec<_> = omissions(&one.notes).collect();
                failed += usize::from(one.phase != wire::MigrationPhase::Moved || !left_out.is_empty());
                refusals.extend(left_out.iter().map(|note| format!("\n{}: {note}", one.address)));
            }
            context.output.list(&ended, &MOVES)?;
            refusals.extend(
                rows.iter()
                    .filter_map(|row| Some(format!("\n{}: {}", row.account, row.error.as_ref()?.message))),
            );
        } else {
            context.output.list(&rows, &STARTS)?;
            if failed < rows.len() {
                context
                    .output
                    .line(&format!("follow the moves with `estafette migration list {}`", self.domain))?;
            }
        }
        let message = format!("{failed} of {} accounts have a problem{refusals}", rows.len());
        if failed == 0 { Ok(()) } else { Err(incomplete(message)) }
    }
}

/// Waits for the queued accounts one after the other, and shows the progress of each.
fn wait(client: &mut Client, rows: &[wire::MigrationStart]) -> Result<Vec<wire::AccountMigration>, CliError> {
    let bar = bar();
    let mut ended = Vec::new();
    for row in rows.iter().filter(|row| row.error.is_none()) {
        ended.push(loop {
            let one = client.call(&op::ShowAccountMigration { account: row.account.clone() })?;
            if !one.phase.is_active() {
                break one;
            }
            bar.set_length(one.total);
            bar.set_position(one.done);
            bar.set_message(one.address);
            std::thread::sleep(POLL_INTERVAL);
        });
    }
    bar.finish_and_clear();
    Ok(ended)
}
