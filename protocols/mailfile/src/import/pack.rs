//! Packs messages into batches, and passes these and all other events to the caller.
//!
//! Each mailbox has at most one open batch, so its messages keep their order. Several batches are
//! open at once because Google Takeout mixes the messages of all mailboxes.

use super::{Batch, Message, Part};
use estafette_types::MailboxName;
use std::collections::{BTreeMap, BTreeSet};

/// The target size of a batch, even if the server accepts larger ones.
pub const BATCH_BYTES: usize = 4 * 1024 * 1024;
/// The total size of the open batches above which all are sent.
const OPEN_MAX_BYTES: usize = 32 * 1024 * 1024;
/// The number of distinct keywords that the server keeps for a mailbox.
pub const KEYWORDS_MAX: usize = 128;

/// The limits of the server.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The size of the largest message.
    pub message_bytes: usize,
    /// The most messages in a batch.
    pub batch_messages: usize,
    /// The size of the largest batch.
    pub batch_bytes: usize,
}

/// What an import has left out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Loss {
    /// A message of an mbox or a stream that exceeds the size limit.
    TooLarge,
    /// The end of a message.
    Truncated,
    /// A flag, a keyword or a label, but no message.
    Label,
    /// A file, a folder, or the rest of one.
    Unread,
}

/// An event of the reader.
pub enum Event {
    /// The size of the source.
    Total {
        /// The number of bytes or files.
        amount: u64,
        /// Whether the unit is bytes.
        bytes: bool,
    },
    /// A message or a folder was skipped or is damaged.
    Skipped {
        /// The kind of the loss.
        loss: Loss,
        /// The place in the source.
        what: String,
        /// An explanation in English.
        reason: String,
    },
    /// Something was left out or changed, and that is no failure.
    Note {
        /// The place in the source.
        what: String,
        /// An explanation in English.
        reason: String,
    },
    /// A mailbox must exist, even if no message follows.
    Mailbox {
        /// The name of the mailbox.
        mailbox: MailboxName,
        /// Whether the source has a subscription to it.
        subscribe: bool,
    },
    /// Messages are ready to be stored.
    Batch {
        /// The messages.
        batch: Batch,
        /// The progress in the source, in the unit of [`Event::Total`].
        position: u64,
    },
}

/// The receiver of the events has stopped, so reading must end.
pub struct Stopped;

pub(super) type Events<'a> = &'a mut dyn FnMut(Event) -> Result<(), Stopped>;

/// The messages that wait for one mailbox.
#[derive(Default)]
struct Open {
    parts: Vec<Part>,
    bytes: usize,
}

pub(super) struct Packer<'a> {
    events: Events<'a>,
    limits: Limits,
    open: BTreeMap<MailboxName, Open>,
    open_bytes: usize,
    /// The keywords of each mailbox in lower case, up to one more than [`KEYWORDS_MAX`].
    keywords: BTreeMap<MailboxName, BTreeSet<String>>,
    /// The progress in the source, in the unit of [`Event::Total`].
    pub(super) position: u64,
}

impl<'a> Packer<'a> {
    pub(super) fn new(events: Events<'a>, limits: Limits) -> Packer<'a> {
        Packer {
            events,
            limits,
            open: BTreeMap::new(),
            open_bytes: 0,
            keywords: BTreeMap::new(),
            position: 0,
        }
    }

    pub(super) fn emit(&mut self, event: Event) -> Result<(), Stopped> {
        (self.events)(event)
    }

    pub(super) fn skip(
        &mut self,
        loss: Loss,
        what: impl ToString,
        reason: impl ToString,
    ) -> Result<(), Stopped> {
        self.emit(Event::Skipped { loss, what: what.to_string(), reason: reason.to_string() })
    }

    pub(super) fn note(&mut self, what: impl ToString, reason: impl ToString) -> Result<(), Stopped> {
        self.emit(Event::Note { what: what.to_string(), reason: reason.to_string() })
    }

    /// Adds a message under an import ID.
    pub(super) fn add(
        &mut self,
        mailbox: &MailboxName,
        message: Message,
        id: [u8; 16],
    ) -> Result<(), Stopped> {
        self.count_keywords(mailbox, &message)?;
        let part = Part { id, message };
        let full = self.open.get(mailbox).is_some_and(|open| {
            open.parts.len() >= self.limits.batch_messages
                || open.bytes + part.bytes() > self.limits.batch_bytes.min(BATCH_BYTES)
        });
        if full && let Some((mailbox, open)) = self.open.remove_entry(mailbox) {
            self.send(mailbox, open)?;
        }
        let open = self.open.entry(mailbox.clone()).or_default();
        open.bytes += part.bytes();
        self.open_bytes += part.bytes();
        open.parts.push(part);
        if self.open_bytes > OPEN_MAX_BYTES { self.flush() } else { Ok(()) }
    }

    /// Sends all open batches.
    pub(super) fn flush(&mut self) -> Result<(), Stopped> {
        std::mem::take(&mut self.open).into_iter().try_for_each(|(mailbox, open)| self.send(mailbox, open))
    }

    fn send(&mut self, mailbox: MailboxName, open: Open) -> Result<(), Stopped> {
        self.open_bytes -= open.bytes;
        self.emit(Event::Batch { batch: Batch { mailbox, parts: open.parts }, position: self.position })
    }

    /// Reports the first keyword for which a mailbox has no room. The server drops it silently.
    fn count_keywords(&mut self, mailbox: &MailboxName, message: &Message) -> Result<(), Stopped> {
        for keyword in message.flags.iter().filter(|flag| !flag.starts_with('\\')) {
            let known = self.keywords.entry(mailbox.clone()).or_default();
            if known.len() <= KEYWORDS_MAX
                && known.insert(keyword.to_ascii_lowercase())
                && known.len() > KEYWORDS_MAX
            {
                let reason =
                    format!("{mailbox} has {KEYWORDS_MAX} keywords; this one and further new ones are lost");
                self.skip(Loss::Label, format!("the keyword {keyword} of {}", message.place), reason)?;
            }
        }
        Ok(())
    }
}
