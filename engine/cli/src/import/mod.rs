//! `estafette import`: imports mbox files and Maildir directories into an account.
//!
//! - Messages are stored unchanged, except that a bare LF becomes CRLF.
//! - The account remembers the import ID of every message, so an import is idempotent.
//! - The source is read once, in order. Only a few batches are in memory at a time.
//! - Batches are sent one at a time, so that UIDs follow the order of the source. The next batch is
//!   read and hashed meanwhile.

mod batch;
mod read;
mod send;

#[cfg(test)]
mod tests;

use super::client::Client;
use super::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_types::MailboxName;
use indicatif::{ProgressBar, ProgressStyle};
use read::{Event, Limits, Source};
use send::Sender;
use std::path::PathBuf;
use tokio::sync::mpsc;

/// The number of batches that may wait to be sent.
const BATCHES_AHEAD: usize = 1;

#[derive(Debug, Subcommand)]
pub enum ImportCommand {
    /// Import an mbox file (mboxrd; flags from Status, X-Status and X-Mozilla-Status)
    Mbox(ImportArguments),
    /// Import a Maildir with its subfolders (Maildir++)
    Maildir(ImportArguments),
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
}

impl ImportCommand {
    pub(super) async fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client().await?;
        match self {
            ImportCommand::Mbox(arguments) => {
                let mailbox = arguments.mailbox()?.unwrap_or_else(MailboxName::inbox);
                let source = Source::Mbox { path: arguments.path.clone(), mailbox };
                arguments.run(context, &mut client, source).await
            }
            ImportCommand::Maildir(arguments) => {
                let source = Source::Maildir { path: arguments.path.clone(), base: arguments.mailbox()? };
                arguments.run(context, &mut client, source).await
            }
        }
    }
}

impl ImportArguments {
    fn mailbox(&self) -> Result<Option<MailboxName>, CliError> {
        let name = self.mailbox.as_deref().map(MailboxName::parse);
        name.transpose().map_err(|error| CliError::argument("--mailbox", error))
    }

    async fn run(&self, context: &Context, client: &mut Client, source: Source) -> Result<(), CliError> {
        let limits = limits(client).await?;
        let (events, mut incoming) = mpsc::channel(BATCHES_AHEAD);
        let reader = tokio::task::spawn_blocking(move || read::read(&source, limits, &events));
        let mut sender = Sender::new(client, &self.account);
        let bar = bar();
        let mut outcome = Ok(());
        while let Some(event) = incoming.recv().await {
            match event {
                Event::Total { amount, bytes } => {
                    bar.set_length(amount);
                    bar.set_style(style(bytes));
                }
                Event::Skipped { what, reason } => sender.summary.skip(what, reason),
                Event::Batch { batch, position } => {
                    outcome = sender.send(batch).await;
                    bar.set_position(position);
                    bar.set_message(format!("{} imported", sender.summary.imported));
                    if outcome.is_err() {
                        break;
                    }
                }
            }
        }
        drop(incoming);
        bar.finish_and_clear();
        let read = reader.await.unwrap_or(Err(CliError::InvalidResponse));
        let summary = sender.summary;
        summary.print(context)?;
        outcome.and(read)?;
        if summary.skipped > 0 { Err(CliError::Incomplete { count: summary.skipped }) } else { Ok(()) }
    }
}

async fn limits(client: &mut Client) -> Result<Limits, CliError> {
    let limits: wire::Limits = client.get("/limits").await?;
    let size = |bytes| usize::try_from(bytes).unwrap_or(usize::MAX);
    Ok(Limits {
        message_bytes: size(limits.message_max_bytes),
        batch_messages: limits.batch_max_messages,
        batch_bytes: size(limits.batch_max_bytes),
    })
}

/// The progress bar is drawn on standard error, and only if that is a terminal.
fn bar() -> ProgressBar {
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
