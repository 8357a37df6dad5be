//! Reads an import source, and decides where each message goes.
//!
//! Only a source that is absent or not in the stated format is an error. Anything that goes wrong
//! later is reported as an event, and reading continues with the next message or folder.

use super::pack::{Event, Events, Limits, Loss, Packer, Stopped};
use super::{Ids, Message};
use crate::gmail::{ARCHIVE, Labels};
use crate::header::{self, State, Writer};
use crate::maildir::{self, Content};
use crate::mbox::{self, Entry, Mbox, Quoting};
use crate::names::Naming;
use crate::tree::{Folder, Tree};
use crate::{compression, courier};
use estafette_types::{MailboxName, Size};
use std::collections::{BTreeSet, HashSet};
use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, Read};
use std::path::{Path, PathBuf};

/// The size of the read buffer for mbox files.
const BUFFER_BYTES: usize = 256 * 1024;
/// The factor by which a compressed mbox may grow.
const UNPACKED_RATIO_MAX: u64 = 500;
/// The size to which any compressed mbox may grow.
const UNPACKED_ALWAYS_BYTES: u64 = 1024 * 1024 * 1024;
/// The number of bytes that tell an mbox from a single message.
const START_BYTES: u64 = 64;

const ENCRYPTED: &str =
    "the file is encrypted; decrypt it first (for Dovecot's mail_crypt, with `doveadm backup`)";
const EXPUNGED: &str = "left out, because it is marked as deleted";
/// The explanation for a message whose end is missing.
pub const TRUNCATED: &str = "the end of the message is missing in the source; its start was imported";
/// The explanation for keyword letters that stand for no keyword.
pub const UNNAMED_KEYWORDS: &str =
    "some keywords are not imported, because dovecot-keywords is missing or has no valid name for them";
const COURIER_KEYWORDS: &str = "Courier's keywords are not imported; use `import dovecot`";

/// The source of an import.
pub struct Source {
    /// The file or directory.
    pub path: PathBuf,
    /// The format of its folders.
    pub format: Format,
    /// The rules that give each folder its mailbox.
    pub naming: Naming,
}

/// The format of a source.
#[derive(Clone, Copy)]
pub enum Format {
    /// One file for each folder.
    Mbox {
        /// The protection of lines that begin with `From `.
        quoting: Quoting,
        /// Whether the labels of Google Takeout decide the mailboxes of a message.
        use_labels: bool,
    },
    /// One file for each message.
    Maildir,
}

/// The reason why nothing was read.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// The source cannot be read.
    #[error(transparent)]
    Unreadable(#[from] io::Error),
    /// The source is in another format.
    #[error("{0}")]
    Format(&'static str),
}

type MboxFile = Mbox<BufReader<Box<dyn Read>>>;

/// Reads the whole source, or up to the first event that `events` refuses. This call blocks.
///
/// # Errors
/// Fails only before the first event.
pub fn read(source: &Source, limits: Limits, events: Events<'_>) -> Result<(), SourceError> {
    let path = &source.path;
    let naming = &source.naming;
    let wrong = SourceError::Format;
    let (tree, first) = match source.format {
        Format::Maildir => {
            let reason =
                "not a Maildir: name the directory that has 'cur' and 'new', or the one that has INBOX";
            (Tree::of_maildirs(path, naming)?.ok_or_else(|| wrong(reason))?, None)
        }
        Format::Mbox { quoting, .. } => {
            let tree = Tree::of_mboxes(path, naming)?;
            if tree.folders.is_empty() && !tree.remarks.iter().any(|(_, remark)| remark.is_loss()) {
                return Err(wrong("the directory has no mbox files"));
            }
            // A single file may be a pipe, so it is opened only once.
            let first = (!path.is_dir()).then(|| open_mbox(path, limits, quoting));
            (tree, first.transpose()?)
        }
    };
    // If the receiver has stopped, it has an error of its own to report.
    let _ = Reader::new(naming, limits, events).tree(source.format, tree, first);
    Ok(())
}

/// Reads an mbox or a single message like [`read`]. The stream is not unpacked, and the reader looks
/// no further ahead than one message, so that its memory depends only on `limits`.
///
/// # Errors
/// Fails only before the first event.
pub fn read_stream(
    stream: &mut dyn Read,
    naming: &Naming,
    limits: Limits,
    events: Events<'_>,
) -> Result<(), SourceError> {
    const NO_MAIL: SourceError =
        SourceError::Format("neither an mbox file nor a message; unpack an archive first");
    let mut reader = Reader::new(naming, limits, events);
    let mut start = Vec::new();
    Read::take(&mut *stream, START_BYTES).read_to_end(&mut start)?;
    let start = start.strip_prefix("\u{feff}".as_bytes()).unwrap_or(&start);
    let whole = BufReader::with_capacity(BUFFER_BYTES, start.chain(stream));
    let folder = Folder { path: PathBuf::new(), mailbox: naming.top(), spelling: None, subscribed: true };
    let outcome = if start.trim_ascii_start().starts_with(b"From ") {
        let mbox = Mbox::open(whole, limits.message_bytes, Quoting::Auto)?.ok_or(NO_MAIL)?;
        reader.mbox(&folder, mbox.with_short_lookahead(), true)
    } else {
        let mut body = Vec::new();
        whole.take((limits.message_bytes as u64).saturating_add(1)).read_to_end(&mut body)?;
        if !header::is_mail(&body) {
            return Err(NO_MAIL);
        }
        reader.message(&folder, estafette_mime::to_crlf(body))
    };
    let _ = outcome.and_then(|()| reader.packer.flush());
    Ok(())
}

fn open_mbox(path: &Path, limits: Limits, quoting: Quoting) -> io::Result<MboxFile> {
    let invalid = |reason| io::Error::new(io::ErrorKind::InvalidData, reason);
    let limit = size(path).saturating_mul(UNPACKED_RATIO_MAX).max(UNPACKED_ALWAYS_BYTES);
    let content = compression::unpack(File::open(path)?, limit)?.ok_or_else(|| invalid(ENCRYPTED))?;
    let source = BufReader::with_capacity(BUFFER_BYTES, content);
    Mbox::open(source, limits.message_bytes, quoting)?.ok_or_else(|| invalid("not an mbox file"))
}

/// Explains why a file has yielded no message.
pub fn obstacle(content: &io::Result<Content>, limits: Limits) -> String {
    match content {
        Ok(Content::TooLarge) => {
            format!(
                "the message is too large; the server's limit is {}",
                Size::from_bytes(limits.message_bytes as u64)
            )
        }
        Ok(Content::NotRegularFile) => "not a regular file".to_owned(),
        Ok(Content::Empty) => "the file is empty".to_owned(),
        Ok(Content::Encrypted) => ENCRYPTED.to_owned(),
        Ok(_) => "not a message, or compressed in an unknown format".to_owned(),
        Err(error) => error.to_string(),
    }
}

fn size(path: &Path) -> u64 {
    fs::metadata(path).map_or(0, |metadata| metadata.len())
}

struct Reader<'a> {
    naming: &'a Naming,
    limits: Limits,
    packer: Packer<'a>,
    ids: Ids,
    /// The hashes of the Gmail labels that have been reported.
    labels: HashSet<blake3::Hash>,
}

impl<'a> Reader<'a> {
    fn new(naming: &'a Naming, limits: Limits, events: Events<'a>) -> Reader<'a> {
        let packer = Packer::new(events, limits);
        Reader { naming, limits, packer, ids: Ids::default(), labels: HashSet::new() }
    }

    /// Reads all folders. `first` is the first of them, if that is open already.
    fn tree(&mut self, format: Format, tree: Tree, mut first: Option<MboxFile>) -> Result<(), Stopped> {
        let amount = |folder: &Folder| match format {
            Format::Maildir => maildir::entries(&folder.path).map_or(0, |entries| entries.len() as u64),
            Format::Mbox { .. } => size(&folder.path),
        };
        let bytes = matches!(format, Format::Mbox { .. });
        self.packer.emit(Event::Total { amount: tree.folders.iter().map(amount).sum(), bytes })?;
        for (path, remark) in &tree.remarks {
            if remark.is_loss() {
                let loss = if remark.is_about_flags() { Loss::Label } else { Loss::Unread };
                self.packer.skip(loss, path.display(), remark)?;
            } else {
                self.packer.note(path.display(), remark)?;
            }
        }
        for folder in &tree.folders {
            match format {
                Format::Maildir => self.maildir(folder)?,
                Format::Mbox { quoting, use_labels } => {
                    match first.take().map_or_else(|| open_mbox(&folder.path, self.limits, quoting), Ok) {
                        Ok(mbox) => self.mbox(folder, mbox, use_labels)?,
                        Err(error) => self.packer.skip(Loss::Unread, folder.path.display(), error)?,
                    }
                }
            }
            self.packer.flush()?;
        }
        Ok(())
    }

    fn create(&mut self, folder: &Folder) -> Result<(), Stopped> {
        self.packer.emit(Event::Mailbox { mailbox: folder.mailbox.clone(), subscribe: folder.subscribed })
    }

    fn too_large(&mut self, place: &str) -> Result<(), Stopped> {
        self.packer.skip(Loss::TooLarge, place, obstacle(&Ok(Content::TooLarge), self.limits))
    }

    fn add(&mut self, mailbox: &MailboxName, message: Message) -> Result<(), Stopped> {
        let id = self.ids.next(mailbox, &message.body);
        self.packer.add(mailbox, message, id)
    }

    fn message(&mut self, folder: &Folder, body: Vec<u8>) -> Result<(), Stopped> {
        if body.len() > self.limits.message_bytes {
            return self.too_large("");
        }
        self.create(folder)?;
        let flags = State::of(&body, Writer::Other).flags;
        let date_ms = header::date_ms(&body);
        self.add(&folder.mailbox, Message { body, flags, date_ms, place: String::new() })
    }

    fn maildir(&mut self, folder: &Folder) -> Result<(), Stopped> {
        let entries = match maildir::entries(&folder.path) {
            Ok(entries) => entries,
            Err(error) => return self.packer.skip(Loss::Unread, folder.path.display(), error),
        };
        self.create(folder)?;
        let keywords = maildir::keywords(&folder.path).unwrap_or_default();
        if entries.iter().any(|entry| keywords.lacks_letter_of(&entry.path)) {
            self.packer.skip(Loss::Label, folder.path.display(), UNNAMED_KEYWORDS)?;
        }
        if courier::has_keywords(&folder.path, &entries) {
            self.packer.skip(Loss::Label, folder.path.display(), COURIER_KEYWORDS)?;
        }
        for entry in entries {
            let place = entry.path.display().to_string();
            match maildir::content(&entry.path, self.limits.message_bytes) {
                Ok(Content::Body { body, date_ms, truncated }) => {
                    let state = entry.state(&body);
                    if self.is_wanted(&place, &state, truncated)? {
                        let date_ms = state.date_ms.or(date_ms);
                        self.add(&folder.mailbox, Message { body, flags: state.flags, date_ms, place })?;
                    }
                }
                other => self.packer.skip(Loss::Unread, place, obstacle(&other, self.limits))?,
            }
            self.packer.position += 1;
        }
        Ok(())
    }

    /// Reports a deleted or truncated message, and returns whether to import it.
    fn is_wanted(&mut self, place: &str, state: &State, truncated: bool) -> Result<bool, Stopped> {
        if state.expunged {
            self.packer.note(place, EXPUNGED)?;
        } else if truncated {
            self.packer.skip(Loss::Truncated, place, TRUNCATED)?;
        }
        Ok(!state.expunged)
    }

    fn mbox(
        &mut self,
        folder: &Folder,
        mut file: Mbox<impl BufRead>,
        use_labels: bool,
    ) -> Result<(), Stopped> {
        let place = |offset: u64| format!("{} at byte {offset}", folder.path.display());
        let start = self.packer.position;
        let length = size(&folder.path);
        // Takeout can write one file for each label, and a message into several of them. Counting
        // identical messages for each file gives all those copies the same IDs.
        let mut labelled_ids = Ids::default();
        let mut is_first = true;
        let mut is_created = false;
        // A file with labelled messages only is no folder itself.
        let mut has_labels = false;
        loop {
            let reached = file.offset();
            self.packer.position = start + reached.min(length);
            let found = match file.next_entry() {
                Ok(Some(Entry::Message(message))) => message,
                Ok(Some(Entry::TooLarge { offset })) => {
                    is_first = false;
                    self.too_large(&place(offset))?;
                    continue;
                }
                Ok(None) => break,
                Err(error) => {
                    self.packer.skip(
                        Loss::Unread,
                        place(reached),
                        format!("{error}; the rest of the file was not read"),
                    )?;
                    break;
                }
            };
            let mbox::Message { offset, body, date_ms, writer, truncated } = found;
            if std::mem::take(&mut is_first) && header::is_folder_data(&body) {
                self.packer.note(place(offset), "left out, because it is the folder's internal data")?;
                continue;
            }
            let state = State::of(&body, writer);
            if !self.is_wanted(&place(offset), &state, truncated)? {
                continue;
            }
            let date_ms = state.date_ms.or(date_ms).or_else(|| header::date_ms(&body));
            let message = Message { body, flags: state.flags, date_ms, place: place(offset) };
            if let Some(labels) = state.labels.filter(|_| use_labels) {
                has_labels = true;
                for mailbox in self.mailboxes(&labels, &message.place)? {
                    self.packer.add(&mailbox, message.clone(), labelled_ids.next(&mailbox, &message.body))?;
                }
                continue;
            }
            if !std::mem::replace(&mut is_created, true) {
                self.create(folder)?;
            }
            self.add(&folder.mailbox, message)?;
        }
        self.packer.position = start + length;
        if is_created || has_labels { Ok(()) } else { self.create(folder) }
    }

    /// Returns the mailboxes for Gmail labels. A label without a mailbox is reported once.
    fn mailboxes(&mut self, labels: &Labels, place: &str) -> Result<BTreeSet<MailboxName>, Stopped> {
        let naming = self.naming;
        let mailbox = |label: &str| naming.mailbox(&label.split('/').map(str::to_owned).collect::<Vec<_>>());
        for label in &labels.categories {
            if self.labels.insert(blake3::hash(label.as_bytes())) {
                self.packer
                    .note(format!("the label {label}"), "Gmail's categories do not become mailboxes")?;
            }
        }
        let mut mailboxes = BTreeSet::new();
        for label in &labels.folders {
            match mailbox(label) {
                Ok(mailbox) => mailboxes.extend([mailbox]),
                Err(error) if self.labels.insert(blake3::hash(label.as_bytes())) => {
                    let reason =
                        format!("{error}; its messages are in their other mailboxes, or in {ARCHIVE}");
                    self.packer.skip(Loss::Label, format!("the label {label} of {place}"), reason)?;
                }
                Err(_) => {}
            }
        }
        if mailboxes.is_empty() {
            mailboxes.insert(mailbox(ARCHIVE).unwrap_or_else(|_| naming.top()));
        }
        Ok(mailboxes)
    }
}
