//! Reads an import source on a blocking thread and packs its messages into batches.

use super::batch::{Batch, Ids, Message, Part};
use crate::CliError;
use estafette_mailfile::maildir::{self, Content, Folder};
use estafette_mailfile::mbox::{self, Entry, Mbox};
use estafette_types::MailboxName;
use std::fs::File;
use std::io::BufReader;
use std::path::{Path, PathBuf};
use tokio::sync::mpsc;

/// The target size of a batch, even if the server accepts larger ones.
const BATCH_BYTES: usize = 4 * 1024 * 1024;
/// The size of the read buffer for mbox files.
const BUFFER_BYTES: usize = 256 * 1024;

/// The source of an import.
pub(super) enum Source {
    Mbox { path: PathBuf, mailbox: MailboxName },
    Maildir { path: PathBuf, base: Option<MailboxName> },
}

/// The limits of the server.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    pub(super) message_bytes: usize,
    pub(super) batch_messages: usize,
    pub(super) batch_bytes: usize,
}

/// An event from the reading thread.
pub(super) enum Event {
    /// The size of the source, in bytes or in files.
    Total { amount: u64, bytes: bool },
    /// A message or a folder was skipped.
    Skipped { what: String, reason: String },
    /// A batch, and the position in the source that it reaches.
    Batch { batch: Batch, position: u64 },
}

/// Reads the whole source, or stops early if the receiver is dropped.
pub(super) fn read(source: &Source, limits: Limits, events: &mpsc::Sender<Event>) -> Result<(), CliError> {
    let mut packer = Packer { events, limits, ids: Ids::default(), open: None, bytes: 0, position: 0 };
    let outcome = match source {
        Source::Mbox { path, mailbox } => read_mbox(path, mailbox, &mut packer),
        Source::Maildir { path, base } => read_maildir(path, base.as_ref(), &mut packer),
    };
    match outcome {
        Ok(()) => {
            let _ = packer.flush();
            Ok(())
        }
        Err(Stop::ReceiverDropped) => Ok(()),
        Err(Stop::Failed(error)) => {
            let _ = packer.flush();
            Err(error)
        }
    }
}

/// Why reading ends early.
enum Stop {
    ReceiverDropped,
    Failed(CliError),
}

fn failed(path: &Path) -> impl FnOnce(std::io::Error) -> Stop {
    let path = path.to_owned();
    move |source| Stop::Failed(CliError::File { path, source })
}

struct Packer<'a> {
    events: &'a mpsc::Sender<Event>,
    limits: Limits,
    ids: Ids,
    open: Option<Batch>,
    bytes: usize,
    position: u64,
}

impl Packer<'_> {
    fn emit(&self, event: Event) -> Result<(), Stop> {
        self.events.blocking_send(event).map_err(|_| Stop::ReceiverDropped)
    }

    fn skip(&self, what: String, reason: impl Into<String>) -> Result<(), Stop> {
        self.emit(Event::Skipped { what, reason: reason.into() })
    }

    fn flush(&mut self) -> Result<(), Stop> {
        self.bytes = 0;
        match self.open.take() {
            Some(batch) => self.emit(Event::Batch { batch, position: self.position }),
            None => Ok(()),
        }
    }

    /// Adds a message. `position` is the progress in the source after it.
    fn add(&mut self, mailbox: &MailboxName, message: Message, position: u64) -> Result<(), Stop> {
        let id = self.ids.next(mailbox, &message.body);
        let part = Part::new(message, &id);
        let full = self.open.as_ref().is_some_and(|open| {
            open.mailbox != *mailbox
                || open.parts.len() >= self.limits.batch_messages
                || self.bytes + part.bytes() > self.limits.batch_bytes.min(BATCH_BYTES)
        });
        if full {
            self.flush()?;
        }
        self.position = position;
        self.bytes += part.bytes();
        self.open
            .get_or_insert_with(|| Batch { mailbox: mailbox.clone(), parts: Vec::new() })
            .parts
            .push(part);
        Ok(())
    }
}

fn read_mbox(path: &Path, mailbox: &MailboxName, packer: &mut Packer<'_>) -> Result<(), Stop> {
    let file = File::open(path).map_err(failed(path))?;
    let length = file.metadata().map_err(failed(path))?.len();
    packer.emit(Event::Total { amount: length, bytes: true })?;
    let source = BufReader::with_capacity(BUFFER_BYTES, file);
    let opened = Mbox::open(source, packer.limits.message_bytes).map_err(failed(path))?;
    let no_mbox = || Stop::Failed(CliError::Source { path: path.to_owned(), reason: "not an mbox file" });
    let mut mbox = opened.ok_or_else(no_mbox)?;
    while let Some(found) = mbox.next_entry().map_err(failed(path))? {
        match found {
            Entry::Message { offset, body, date_ms } => {
                let place = format!("{} at byte {offset}", path.display());
                let message = Message { flags: mbox::flags(&body), body, date_ms, place };
                packer.add(mailbox, message, mbox.offset())?;
            }
            Entry::TooLarge { offset } => {
                packer.skip(format!("{} at byte {offset}", path.display()), "the message is too large")?;
            }
        }
    }
    Ok(())
}

fn read_maildir(root: &Path, base: Option<&MailboxName>, packer: &mut Packer<'_>) -> Result<(), Stop> {
    if !maildir::is_maildir(root) {
        let reason = "not a Maildir: it has neither 'cur' nor 'new'";
        return Err(Stop::Failed(CliError::Source { path: root.to_owned(), reason }));
    }
    let folders = maildir::folders(root, base).map_err(failed(root))?;
    let mut total = 0;
    for folder in &folders {
        total += maildir::entries(&folder.path).map_err(failed(&folder.path))?.len() as u64;
    }
    packer.emit(Event::Total { amount: total, bytes: false })?;
    let mut position = 0;
    for Folder { path, mailbox } in folders {
        match mailbox {
            Ok(mailbox) => read_folder(&path, &mailbox, &mut position, packer)?,
            Err(reason) => packer.skip(path.display().to_string(), reason.to_string())?,
        }
    }
    Ok(())
}

fn read_folder(
    path: &Path,
    mailbox: &MailboxName,
    position: &mut u64,
    packer: &mut Packer<'_>,
) -> Result<(), Stop> {
    for entry in maildir::entries(path).map_err(failed(path))? {
        *position += 1;
        let place = entry.path.display().to_string();
        match maildir::content(&entry.path, packer.limits.message_bytes) {
            Ok(Content::Body { body, .. }) if body.is_empty() => packer.skip(place, "the file is empty")?,
            Ok(Content::Body { body, date_ms }) => {
                let message = Message { body, flags: entry.flags, date_ms, place };
                packer.add(mailbox, message, *position)?;
            }
            Ok(Content::TooLarge) => packer.skip(place, "the message is too large")?,
            Ok(Content::NotRegularFile) => packer.skip(place, "not a regular file")?,
            Err(error) => packer.skip(place, error.to_string())?,
        }
    }
    Ok(())
}
