//! `estafette import`: imports mbox files and Maildir directories into an account. The modules
//! `dav`, `dovecot`, `imap`, `passwd`, `tables` and `scripts` hold the commands that import from
//! another server.
//!
//! - Messages are stored unchanged, except that a bare LF becomes CRLF outside binary MIME parts.
//! - Whatever is left out or damaged is named in the summary, and fails the command. What the source
//!   itself marks as deleted, or as not being mail, is only noted.
//! - The account remembers the import ID of every message, so an import is idempotent.
//! - The source is read once, in order. Only a few batches are in memory at a time.
//! - Batches are sent one at a time, so that UIDs follow the order of the source. The next batch is
//!   read and hashed meanwhile.

pub(crate) mod accounts;
mod dav;
mod dovecot;
pub(crate) mod forwarders;
mod imap;
mod passwd;
pub(crate) mod quotas;
pub(crate) mod scripts;
mod send;
pub(crate) mod session;
mod sieve_folders;
mod tables;

pub(crate) use imap::FOLDERS;
pub(crate) use tables::read_text;

pub(crate) use imap::{FolderArguments, omissions};

use super::client::Client;
use super::{CliError, Context};
use clap::{Args, Subcommand, ValueEnum};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_mailfile::import::{self, Event, Format, Limits, Source, SourceError, Stopped};
use estafette_mailfile::mbox::Quoting;
use estafette_mailfile::names::Naming;
use estafette_types::MailboxName;
use indicatif::{ProgressBar, ProgressStyle};
use send::Sender;
use std::path::PathBuf;
use tokio::sync::mpsc;

/// The number of batches that may wait to be sent.
const BATCHES_AHEAD: usize = 1;

#[derive(Debug, Subcommand)]
pub enum ImportCommand {
    /// Import an mbox file or a directory of them (Dovecot, mutt, Thunderbird, Google Takeout)
    Mbox {
        #[command(flatten)]
        arguments: ImportArguments,
        /// How the file quotes lines that begin with "From "
        #[arg(long, value_enum, default_value = "auto")]
        quoting: QuotingChoice,
        /// Do not create mailboxes from the labels of Google Takeout
        #[arg(long)]
        ignore_labels: bool,
    },
    /// Import a Maildir with its subfolders (Dovecot, Courier, mbsync, OfflineIMAP), with new UIDs
    Maildir(ImportArguments),
    /// Copy a Maildir of Dovecot or Courier, keeping UIDs, UIDVALIDITY and POP3 unique IDs
    ///
    /// Run it again to carry over new mail, changed flags, moves and deletions. Only mail that came
    /// from this Maildir is ever expunged.
    Dovecot(dovecot::DovecotArguments),
    /// Copy accounts from another IMAP server, in jobs that run on the cluster
    ///
    /// Folders, flags, dates and subscriptions are kept, and UIDs where a mailbox is empty. Run it
    /// again to carry over new mail, changed flags, moves and deletions.
    Imap(imap::ImapArguments),
    /// Import iCalendar files or folders of them, without sending any invitation
    Calendar(dav::FileArguments),
    /// Import vCard files or folders of them
    Contacts(dav::FileArguments),
    /// Copy the calendars and address books of an account from another CalDAV or CardDAV server
    ///
    /// No invitation is sent. Run it again to carry over changes and deletions; what was changed here stays.
    Dav(dav::ServerArguments),
    /// Create accounts with their password hashes from a passwd-file of Dovecot
    Passwd(passwd::PasswdArguments),
    /// Create aliases, forwards, catch-alls and domain aliases from an alias table of Postfix or cPanel
    Virtual(tables::TableArguments),
    /// Store the Sieve scripts of an account
    Sieve(scripts::SieveArguments),
}

#[derive(Args, Debug)]
pub struct ImportArguments {
    /// The file or directory
    path: PathBuf,
    /// The target account: username or address
    #[arg(long, value_name = "ACCOUNT")]
    account: String,
    /// The target mailbox, with subfolders below it [default: INBOX, with subfolders at the top
    /// level]
    #[arg(long, value_name = "NAME")]
    mailbox: Option<String>,
    /// Do not map folders such as "Sent Messages" to Sent, Drafts, Junk and Trash, and do not split
    /// OfflineIMAP's folder names at dots
    #[arg(long)]
    keep_names: bool,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub enum QuotingChoice {
    /// As "none" for a message with a correct Content-Length, otherwise as "mboxrd"
    Auto,
    /// Remove one ">" from ">From ", ">>From " and so on
    Mboxrd,
    /// Remove the ">" from ">From " only
    Mboxo,
    /// Change no line
    None,
}

impl ImportCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        match self {
            ImportCommand::Mbox { arguments, quoting, ignore_labels } => {
                let quoting = match quoting {
                    QuotingChoice::Auto => Quoting::Auto,
                    QuotingChoice::Mboxrd => Quoting::Mboxrd,
                    QuotingChoice::Mboxo => Quoting::Mboxo,
                    QuotingChoice::None => Quoting::None,
                };
                arguments.run(context, Format::Mbox { quoting, use_labels: !ignore_labels })
            }
            ImportCommand::Maildir(arguments) => arguments.run(context, Format::Maildir),
            ImportCommand::Dovecot(arguments) => arguments.run(context),
            ImportCommand::Imap(arguments) => arguments.run(context),
            ImportCommand::Calendar(arguments) => arguments.run(context, wire::DavKind::Calendars),
            ImportCommand::Contacts(arguments) => arguments.run(context, wire::DavKind::Contacts),
            ImportCommand::Dav(arguments) => arguments.run(context),
            ImportCommand::Passwd(arguments) => arguments.run(context),
            ImportCommand::Virtual(arguments) => arguments.import_virtual(context),
            ImportCommand::Sieve(arguments) => arguments.run(context),
        }
    }
}

impl ImportArguments {
    fn run(self, context: &Context, format: Format) -> Result<(), CliError> {
        let base = self.mailbox.as_deref().map(MailboxName::parse).transpose();
        let base = base.map_err(|error| CliError::argument("--mailbox", error))?;
        let naming = Naming { base, keep_names: self.keep_names };
        let mut client = context.client()?;
        let limits = limits(&mut client)?;
        let mut sender = Sender::new(&mut client, &self.account, naming.maps_special_names())?;
        let source = Source { path: self.path, format, naming };
        let (events, mut incoming) = mpsc::channel(BATCHES_AHEAD);
        let reader = std::thread::spawn(move || read(source, limits, &events));
        let bar = bar();
        let mut outcome = Ok(());
        while outcome.is_ok()
            && let Some(event) = incoming.blocking_recv()
        {
            match event {
                Event::Total { amount, bytes } => {
                    bar.set_length(amount);
                    bar.set_style(style(bytes));
                }
                Event::Skipped { what, reason, .. } => sender.summary.skip(what, reason),
                Event::Note { what, reason } => sender.summary.note(what, reason),
                Event::Mailbox { mailbox, subscribe } => outcome = sender.create(&mailbox, subscribe),
                Event::Batch { batch, position } => {
                    outcome = sender.send(batch);
                    bar.set_position(position);
                    bar.set_message(format!("{} imported", sender.summary.imported));
                }
            }
        }
        drop(incoming);
        bar.finish_and_clear();
        // The reader fails only before its first message.
        reader.join().unwrap_or(Err(CliError::InvalidResponse))?;
        let summary = sender.summary;
        summary.print(context)?;
        outcome?;
        if summary.skipped > 0 { Err(CliError::Incomplete { count: summary.skipped }) } else { Ok(()) }
    }
}

fn read(source: Source, limits: Limits, events: &mpsc::Sender<Event>) -> Result<(), CliError> {
    let outcome =
        import::read(&source, limits, &mut |event| events.blocking_send(event).map_err(|_| Stopped));
    let path = source.path;
    outcome.map_err(|error| match error {
        SourceError::Unreadable(source) => CliError::File { path, source },
        SourceError::Format(reason) => CliError::Source { path, reason },
    })
}

fn limits(client: &mut Client) -> Result<Limits, CliError> {
    let limits = client.call(&op::ShowLimits {})?;
    let size = |bytes| usize::try_from(bytes).unwrap_or(usize::MAX);
    Ok(Limits {
        message_bytes: size(limits.message_max_bytes),
        batch_messages: limits.batch_max_messages,
        batch_bytes: size(limits.batch_max_bytes),
    })
}

/// The progress bar is drawn on standard error, and only if that is a terminal.
pub(crate) fn bar() -> ProgressBar {
    ProgressBar::new(0).with_style(style(false))
}

fn style(bytes: bool) -> ProgressStyle {
    let template = if bytes {
        "{bar:40} {bytes}/{total_bytes} {eta} left  {msg}"
    } else {
        "{bar:40} {pos}/{len} {eta} left  {msg}"
    };
    ProgressStyle::with_template(template).unwrap_or_else(|_| ProgressStyle::default_bar())
}
