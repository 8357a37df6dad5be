//! The client commands of `estafette`, which call the HTTP API of a running server through its
//! control socket.
//!
//! The program composes [`Command`], [`ClusterCommand`] and [`FilterCommand`] with its local
//! commands into one command tree. Results go to standard output as tables and sentences, or as
//! JSON with `--json`. Doc comments on commands and arguments are their `--help` text.
//!
//! ```no_run
//! use estafette_cli::{Command, Context, GlobalOptions};
//!
//! let context = Context::new(GlobalOptions { data: Some("/var/lib/estafette".into()), json: true })?;
//! Command::Status.run(&context)?;
//! # Ok::<(), estafette_cli::CliError>(())
//! ```

#![forbid(unsafe_code)]

mod account;
mod account_import;
mod account_settings;
mod acl;
mod activity;
mod alias;
mod alias_files;
mod apply;
mod audit;
mod backup;
mod branding;
mod certificate;
mod client;
mod clocks;
mod cluster;
mod cluster_restore;
mod cold_tier;
mod config;
mod confirm;
mod credentials;
mod customer;
mod deleted;
mod domain;
mod domain_dns;
mod domain_proof;
mod domain_signature;
mod erase;
mod error;
mod export;
mod failed_commands;
mod filter;
mod health;
mod history;
mod import;
mod job;
mod journal;
mod language;
mod ldap;
mod leavers;
mod legal_hold;
mod lists;
mod login_block;
mod login_name;
mod mailbox;
mod mailing_list;
pub mod man;
mod migration;
mod old_server;
mod openid;
mod operator;
pub mod output;
mod own_account;
pub mod ownership;
pub mod paths;
mod permissions;
mod plan;
mod queue;
mod report;
mod reseller;
mod retention;
mod routing;
mod search_index;
mod send_as;
mod sending;
mod service_mail;
mod session;
mod shaping;
mod shard_move;
mod shard_rebuild;
mod sieve_scripts;
mod sign_in;
mod signing;
mod stats;
mod status;
mod store;
mod team;
mod ticket;
mod trace;
mod units;
mod user_rules;
mod webhook;

pub use backup::{BackupArguments, BackupOutcome, OfflineRequest, RepositoryArguments, print_recovery};
pub use cluster::ClusterCommand;
pub use config::{ConfigCommand, print_comparison, settings_in_force};
pub use confirm::ask;
pub use error::CliError;
pub use filter::{ExplainArguments, FilterCommand};

use clap::{Args, Subcommand};
use client::Client;
use output::Output;
use std::io::{BufRead, Read};
use std::path::PathBuf;

/// The maximum length of a password line on standard input.
const PASSWORD_LINE_MAX_BYTES: u64 = 1024;

/// The options that every command accepts.
#[derive(Args, Debug)]
pub struct GlobalOptions {
    /// The data directory of the server [default: ~/.local/share/estafette]
    #[arg(long, global = true, env = "ESTAFETTE_DATA", value_name = "DIR")]
    pub data: Option<PathBuf>,
    /// Print JSON. Errors go to standard error, as an object with `code` and `message`
    #[arg(long, global = true)]
    pub json: bool,
}

/// The top-level commands that only need a running server.
#[derive(Debug, Subcommand)]
pub enum Command {
    /// Manage plans, which limit the resources of customers
    #[command(subcommand)]
    Plan(plan::PlanCommand),
    /// Bring plans, customers, domains, accounts and aliases to the state that a file declares
    Apply(apply::ApplyArguments),
    /// Manage customers, which own domains and hold a plan
    #[command(subcommand)]
    Customer(customer::CustomerCommand),
    /// Check the passwords of a customer at its LDAP server or Active Directory, and sync its accounts
    #[command(subcommand)]
    Ldap(ldap::LdapCommand),
    /// Manage domains
    #[command(subcommand)]
    Domain(domain::DomainCommand),
    /// Manage accounts
    #[command(subcommand)]
    Account(account::AccountCommand),
    /// Manage aliases, which expand to other recipients
    #[command(subcommand)]
    Alias(alias::AliasCommand),
    /// Search domains, accounts and aliases
    Search(lists::Search),
    /// Send a copy of all mail of a domain to an archive
    #[command(subcommand)]
    Journal(journal::JournalCommand),
    /// Show or change the sender and the default language of invitations, warnings and notices
    ServiceMail(service_mail::ServiceMail),
    /// Add or correct the languages of the pages and of the server's mail
    #[command(subcommand)]
    Language(language::LanguageCommand),
    /// Show or change the name, logo, colour, help link and sender of the provider or a customer
    ///
    /// An empty value returns a field to the inherited one.
    Branding(branding::Branding),
    /// Read and answer support tickets
    #[command(subcommand)]
    Ticket(ticket::TicketCommand),
    /// List, restore and purge deleted accounts and domains
    #[command(subcommand)]
    Deleted(deleted::DeletedCommand),
    /// Erase all data of an account or a customer on all nodes
    ///
    /// This cannot be undone, not even from a backup. Each node rewrites its store. The exit status is 1
    /// while data remains on a node.
    #[command(subcommand)]
    Erase(erase::EraseCommand),
    /// Manage operators, who have all permissions
    #[command(subcommand)]
    Operator(operator::OperatorCommand),
    /// Manage resellers, who create customers within an allowance
    #[command(subcommand)]
    Reseller(reseller::ResellerCommand),
    /// Manage support accounts, which diagnose and view settings, but cannot read mail
    #[command(subcommand)]
    Support(reseller::SupportCommand),
    /// Manage TLS certificates
    #[command(subcommand)]
    Certificate(certificate::CertificateCommand),
    /// Inspect and empty the mailboxes of an account
    #[command(subcommand)]
    Mailbox(mailbox::MailboxCommand),
    /// List and restore the deleted mail of an account, or its mailboxes as they were at a moment
    #[command(subcommand)]
    History(history::HistoryCommand),
    /// Keep everything in an account for a legal matter, and search and export it
    #[command(subcommand)]
    LegalHold(legal_hold::LegalHoldCommand),
    /// Manage retention rules, which delete the mail of folders after a time
    #[command(subcommand)]
    Retention(retention::RetentionCommand),
    /// Show and rebuild this node's index for searches in mailboxes
    #[command(subcommand)]
    SearchIndex(search_index::SearchIndexCommand),
    /// Move old mail to object storage, verify it there, and bring it back
    #[command(subcommand)]
    ColdTier(cold_tier::ColdTierCommand),
    /// Show the background jobs of this node
    #[command(subcommand)]
    Job(job::JobCommand),
    /// Maintain the store of this node
    #[command(subcommand)]
    Store(store::StoreCommand),
    /// Manage the delivery queue
    #[command(subcommand)]
    Queue(queue::QueueCommand),
    /// Manage the rewriting of senders on forwarded mail (SRS)
    #[command(subcommand)]
    Srs(signing::SrsCommand),
    /// Read the DMARC and TLS reports that domains receive, and send the pending ones
    #[command(subcommand)]
    Report(report::ReportCommand),
    /// Manage the sending limits of accounts, and hold, release or purge their outgoing mail
    #[command(subcommand)]
    Sender(sending::SenderCommand),
    /// List and end the sessions of logged-in clients
    #[command(subcommand)]
    Session(session::SessionCommand),
    /// Manage single sign-on through OpenID Connect
    #[command(subcommand)]
    Oidc(openid::OpenIdCommand),
    /// Manage API tokens
    #[command(subcommand)]
    Token(sign_in::TokenCommand),
    /// Manage webhooks, which report changes, quotas and holds to other systems
    #[command(subcommand)]
    Webhook(webhook::WebhookCommand),
    /// Manage linked accounts, between which a user switches without signing in again
    #[command(subcommand)]
    LinkedAccount(sign_in::LinkedAccountCommand),
    /// List and lift the blocks that follow from failed logins
    #[command(subcommand)]
    LoginBlock(login_block::LoginBlockCommand),
    /// Import mail, accounts, aliases and Sieve scripts
    ///
    /// Messages are stored unchanged, except that a bare LF becomes CRLF. An interrupted import can
    /// be repeated. A message is never added twice, even if it was deleted in the meantime.
    ///
    /// Everything that is left out or damaged is listed, and the exit status is then 1.
    #[command(subcommand)]
    Import(import::ImportCommand),
    /// Move the accounts of a domain from its old server, while both servers are in use
    #[command(subcommand)]
    Migration(migration::MigrationCommand),
    /// Move a whole server: name it once, then read, check and move all its domains
    #[command(subcommand)]
    OldServer(old_server::OldServerCommand),
    /// Write the mail, contacts and calendars of an account as a tar archive
    Export(export::ExportArguments),
    /// Show the audit log of changes
    Audit(audit::AuditArguments),
    /// Show the server's status, and the health checks that have not passed
    ///
    /// The exit status is 1 if the server is not running or does not accept mail. Other findings do
    /// not change it.
    Status,
    /// List all health checks of the server, each with the page that leads to its remedy
    ///
    /// The exit status is 1 if a check has failed or could not be made, unless it is only a notice.
    Health,
    /// Show how much mail was received, sent, rejected and bounced
    Stats(stats::StatsArguments),
    /// Search the message log, and show what happened to each message
    Trace(trace::TraceArguments),
}

impl Command {
    /// Runs the command. The calling thread must not be inside a tokio runtime.
    ///
    /// # Errors
    /// Fails if the server is unreachable or rejects a request, or if input or output fails.
    pub fn run(self, context: &Context) -> Result<(), CliError> {
        match self {
            Command::Plan(command) => command.run(context),
            Command::Apply(arguments) => arguments.run(context),
            Command::Customer(command) => command.run(context),
            Command::Ldap(command) => command.run(context),
            Command::Domain(command) => command.run(context),
            Command::Account(command) => command.run(context),
            Command::Alias(command) => command.run(context),
            Command::Search(arguments) => arguments.run(context),
            Command::Journal(command) => command.run(context),
            Command::ServiceMail(arguments) => arguments.run(context),
            Command::Language(command) => command.run(context),
            Command::Branding(arguments) => arguments.run(context),
            Command::Ticket(command) => command.run(context),
            Command::Deleted(command) => command.run(context),
            Command::Erase(command) => command.run(context),
            Command::Operator(command) => command.run(context),
            Command::Reseller(command) => command.run(context),
            Command::Support(command) => command.run(context),
            Command::Certificate(command) => command.run(context),
            Command::Mailbox(command) => command.run(context),
            Command::History(command) => command.run(context),
            Command::LegalHold(command) => command.run(context),
            Command::Retention(command) => command.run(context),
            Command::SearchIndex(command) => command.run(context),
            Command::ColdTier(command) => command.run(context),
            Command::Job(command) => command.run(context),
            Command::Store(command) => command.run(context),
            Command::Queue(command) => command.run(context),
            Command::Srs(command) => command.run(context),
            Command::Report(command) => command.run(context),
            Command::Sender(command) => command.run(context),
            Command::Session(command) => command.run(context),
            Command::Oidc(command) => command.run(context),
            Command::Token(command) => command.run(context),
            Command::Webhook(command) => command.run(context),
            Command::LinkedAccount(command) => command.run(context),
            Command::LoginBlock(command) => command.run(context),
            Command::Import(command) => command.run(context),
            Command::Migration(command) => command.run(context),
            Command::OldServer(command) => command.run(context),
            Command::Export(arguments) => arguments.run(context),
            Command::Audit(arguments) => arguments.run(context),
            Command::Status => status::run(context),
            Command::Health => health::run(context),
            Command::Stats(arguments) => arguments.run(context),
            Command::Trace(arguments) => arguments.run(context),
        }
    }
}

/// The environment in which a command runs.
#[derive(Debug)]
pub struct Context {
    /// The data directory, which contains the control socket.
    pub data: PathBuf,
    /// The destination and format of results.
    pub output: Output,
}

impl Context {
    /// Resolves the global options. The default data directory follows the XDG Base Directory
    /// Specification.
    ///
    /// # Errors
    /// Fails if neither the options nor the environment name a directory.
    pub fn new(options: GlobalOptions) -> Result<Context, CliError> {
        let variable =
            |name: &str| std::env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        let share = || variable("XDG_DATA_HOME").or_else(|| Some(variable("HOME")?.join(".local/share")));
        let data =
            options.data.or_else(|| Some(share()?.join("estafette"))).ok_or(CliError::NoDataDirectory)?;
        Ok(Context { data, output: Output::new(options.json) })
    }

    fn client(&self) -> Result<Client, CliError> {
        Client::connect(&self.data)
    }
}

/// Reads a password from the first line of standard input, if `wanted`.
fn password_from_stdin(wanted: bool) -> Result<Option<String>, CliError> {
    if !wanted {
        return Ok(None);
    }
    let mut line = String::new();
    std::io::stdin().lock().take(PASSWORD_LINE_MAX_BYTES).read_line(&mut line)?;
    Ok(Some(line.trim_end_matches(['\r', '\n']).to_owned()))
}

/// Returns the end of a sentence that reveals a generated password, or nothing if none was generated.
fn with_password(generated: Option<&str>) -> String {
    generated.map_or_else(String::new, |password| format!(" with the password {password}"))
}
