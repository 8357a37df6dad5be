//! Writes an account's mail, contacts and calendars as a tar archive, from one snapshot.
//!
//! The archive is streamed. Tar needs the size of a file before its content, so a file that is made
//! of many messages is produced twice, first only to be measured. A message that cannot be read ends
//! the stream with an error, so an archive that is complete lacks nothing.

use crate::Error;
use bytes::Bytes;
use estafette_mailbox::read::{self, Listed, Message};
use estafette_mailbox::{AccountView, KeywordTable, MailboxRef, MailboxRow, SystemFlags, unique_ids};
use estafette_mailfile::write;
use estafette_mailstore::{Error as StoreError, MailStore};
pub use estafette_model::ExportFormat;
use estafette_node::admission::{Worker, while_idle, yield_turn};
use estafette_types::Uid;
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::time::Instant;

/// The size of the pieces of the stream, and the number that may wait for the reader.
const PIECE_BYTES: usize = 256 * 1024;
const PIECES_AHEAD: usize = 4;
/// How long the reader may take for one piece. An export holds a snapshot of the store.
const READER_TIMEOUT: Duration = Duration::from_secs(120);
/// How long other nodes have to supply a blob that this node lacks.
const FETCH_TIMEOUT: Duration = Duration::from_secs(60);
const BLOCK_BYTES: u64 = 512;

/// Starts an export on a blocking thread, and returns the pieces of the archive. `None` follows the
/// last piece; a stream that closes without it has failed. While the reader is slow, the
/// export keeps the place of `worker`, but no turn.
pub fn export(
    mail: Arc<MailStore>,
    view: AccountView,
    format: ExportFormat,
    worker: Worker,
) -> mpsc::Receiver<Option<Bytes>> {
    let (sender, receiver) = mpsc::channel(PIECES_AHEAD);
    let runtime = Handle::current();
    let write = move || {
        let sink = Sink { sender: Some(sender), runtime: runtime.clone(), piece: Vec::new() };
        let mut archive = Archive(tar::Builder::new(sink));
        let source = Source { mail: &mail, view: &view, runtime };
        let written = source.write_all(&mut archive, format).and_then(|()| archive.finish());
        if let Err(error) = written {
            tracing::warn!(%error, account = view.at().account.0, "export failed");
            // The builder ends the archive when it is dropped, which nobody must see.
            archive.0.get_mut().sender = None;
        }
    };
    tokio::spawn(async move { worker.run(write).await });
    receiver
}

struct Sink {
    sender: Option<mpsc::Sender<Option<Bytes>>>,
    runtime: Handle,
    piece: Vec<u8>,
}

impl Sink {
    fn send(&self, piece: Option<Bytes>) -> io::Result<()> {
        let sender = self.sender.as_ref().ok_or(io::ErrorKind::BrokenPipe)?;
        while_idle(|| self.runtime.block_on(sender.send_timeout(piece, READER_TIMEOUT)))
            .map_err(|_| io::ErrorKind::BrokenPipe.into())
    }
}

impl Write for Sink {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.piece.len() == PIECE_BYTES {
            self.flush()?;
        }
        self.piece.write(bytes.get(..PIECE_BYTES - self.piece.len()).unwrap_or(bytes))
    }

    fn flush(&mut self) -> io::Result<()> {
        let piece = std::mem::take(&mut self.piece);
        self.send(Some(piece.into()))
    }
}

type Output<'a> = &'a mut dyn FnMut(&[u8]) -> Result<(), Error>;

struct Archive(tar::Builder<Sink>);

impl Archive {
    fn begin(&mut self, path: &str, kind: tar::EntryType, time_ms: i64, size: u64) -> Result<(), Error> {
        let mut header = tar::Header::new_gnu();
        header.set_entry_type(kind);
        header.set_mode(if kind.is_dir() { 0o700 } else { 0o600 });
        header.set_uid(0);
        header.set_gid(0);
        header.set_mtime(u64::try_from(time_ms / 1000).unwrap_or(0));
        header.set_size(size);
        self.0.append_data(&mut header, path, io::empty()).map_err(Error::Archive)
    }

    /// Adds a file whose content `produce` writes. It is called twice, and must write the same.
    fn file(
        &mut self,
        path: &str,
        time_ms: i64,
        produce: impl Fn(Output<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut size = 0;
        produce(&mut |bytes| {
            size += bytes.len() as u64;
            Ok(())
        })?;
        self.begin(path, tar::EntryType::Regular, time_ms, size)?;
        let sink = self.0.get_mut();
        produce(&mut |bytes| sink.write_all(bytes).map_err(Error::Archive))?;
        let mut padding = io::Read::take(io::repeat(0), size.next_multiple_of(BLOCK_BYTES) - size);
        io::copy(&mut padding, sink).map(drop).map_err(Error::Archive)
    }

    fn finish(&mut self) -> Result<(), Error> {
        self.0.finish().map_err(Error::Archive)?;
        let sink = self.0.get_mut();
        sink.flush().and_then(|()| sink.send(None)).map_err(Error::Archive)
    }
}

/// Makes a name, which a user has chosen, safe as one level of a path on any system.
fn safe_level(name: &str) -> String {
    let name = name.replace(|c: char| c.is_control() || "/\\:".contains(c), "_");
    if name.is_empty() || name.starts_with('.') { format!("_{name}") } else { name }
}

/// Numbers a path if it is taken. Names can become equal when they are made safe, or on a file system
/// that ignores case.
fn unique(taken: &mut BTreeSet<String>, path: &str) -> String {
    let mut path = path.to_owned();
    while !taken.insert(path.to_lowercase()) {
        path = format!("{path}_{}", taken.len());
    }
    path
}

/// The GUID of a folder in `dovecot-uidlist`. Folders of two accounts can have the same name and
/// UIDVALIDITY, and an import must not take one for a later state of the other.
fn guid(at: MailboxRef, row: &MailboxRow) -> String {
    let numbers = [at.account.0, at.mailbox.0.into(), row.created_ms];
    format!("{:.32}", blake3::hash(&numbers.map(u64::to_le_bytes).concat()).to_hex().as_str())
}

fn flags<'a>(message: &Message, keywords: &'a KeywordTable) -> Vec<&'a str> {
    let system = SystemFlags::NAMES.iter().filter(|(flag, _)| message.row.flags.has(*flag));
    system
        .map(|(_, name)| *name)
        .chain(keywords.names(message.row.keywords).map(|one| one.as_str()))
        .collect()
}

fn maildir_name(Message { uid, row }: &Message) -> String {
    format!("{}.U{uid}.estafette,S={}", row.internal_date_ms.max(0) / 1000, row.size)
}

struct Source<'a> {
    mail: &'a MailStore,
    view: &'a AccountView,
    runtime: Handle,
}

impl Source<'_> {
    fn write_all(&self, archive: &mut Archive, format: ExportFormat) -> Result<(), Error> {
        let now_ms = i64::try_from(estafette_storage::now_ms()).unwrap_or(0);
        let mut folders = read::mailboxes(self.view.rows(), self.view.at())?;
        folders.retain(|folder| !folder.name.is_hidden());
        let mut paths = BTreeSet::new();
        for folder in &folders {
            let Some((at, row)) = folder.mailbox else { continue };
            let levels: Vec<String> = folder.name.as_str().split('/').map(safe_level).collect();
            let path = unique(&mut paths, &format!("mail/{}", levels.join("/")));
            match format {
                ExportFormat::Maildir => self.maildir(archive, folder, (at, &row), now_ms)?,
                ExportFormat::Mbox => {
                    archive.file(&format!("{path}.mbox"), now_ms, |out| self.mbox(at, out))?
                }
                ExportFormat::Eml => {
                    archive.begin(&path, tar::EntryType::Directory, now_ms, 0)?;
                    for message in self.messages(at)? {
                        let message = message?;
                        self.message(archive, &format!("{path}/{}.eml", message.uid), &message)?;
                    }
                }
            }
        }
        if format == ExportFormat::Maildir {
            let subscribed = folders.iter().filter(|folder| folder.subscribed);
            let lines = subscribed.map(|folder| write::maildir_levels(&folder.name).join("\t") + "\n");
            let text = format!("V\t2\n\n{}", lines.collect::<String>());
            archive.file("Maildir/subscriptions", now_ms, |out| out(text.as_bytes()))?;
        }
        self.documents(archive)
    }

    fn messages(
        &self,
        at: MailboxRef,
    ) -> Result<impl Iterator<Item = Result<Message, estafette_mailbox::Error>> + '_, Error> {
        Ok(read::messages(self.view.rows(), at, Uid::MIN..=Uid::MAX)?)
    }

    fn content(&self, Message { row, .. }: &Message) -> Result<Vec<Bytes>, Error> {
        yield_turn();
        let read = match self.view.rows().blob_with_len(row.blob, row.size).read(0..row.size) {
            Err(missing @ estafette_storage::Error::Missing { .. }) => {
                let fetch = async {
                    tokio::time::timeout(FETCH_TIMEOUT, self.mail.fetch_blob(row.blob, &|_| Instant::now()))
                        .await
                };
                while_idle(|| self.runtime.block_on(fetch))
                    .ok()
                    .flatten()
                    .map_or(Err(missing), |blob| blob.read(0..row.size))
            }
            read => read,
        };
        Ok(read.map_err(StoreError::from)?)
    }

    fn message(&self, archive: &mut Archive, path: &str, message: &Message) -> Result<(), Error> {
        let pieces = self.content(message)?;
        archive.file(path, message.row.internal_date_ms, |out| pieces.iter().try_for_each(|piece| out(piece)))
    }

    fn mbox(&self, at: MailboxRef, out: Output<'_>) -> Result<(), Error> {
        let keywords = read::keywords(self.view.rows(), at)?;
        for message in self.messages(at)? {
            let message = message?;
            let content = self.content(&message)?.concat();
            out(&write::mbox_entry(&content, &flags(&message, &keywords), message.row.internal_date_ms))?;
        }
        Ok(())
    }

    fn maildir(
        &self,
        archive: &mut Archive,
        folder: &Listed,
        (at, row): (MailboxRef, &MailboxRow),
        now_ms: i64,
    ) -> Result<(), Error> {
        let path = match folder.name.is_inbox() {
            true => "Maildir".to_owned(),
            false => format!("Maildir/.{}", write::maildir_levels(&folder.name).join(".")),
        };
        for part in ["cur", "new", "tmp"] {
            archive.begin(&format!("{path}/{part}"), tar::EntryType::Directory, now_ms, 0)?;
        }
        let table = read::keywords(self.view.rows(), at)?;
        let keywords: Vec<&str> = table.all().iter().map(|keyword| keyword.as_str()).collect();
        let lines: String =
            (0..26).zip(&keywords).map(|(number, name)| format!("{number} {name}\n")).collect();
        archive.file(&format!("{path}/dovecot-keywords"), now_ms, |out| out(lines.as_bytes()))?;
        archive.file(&format!("{path}/dovecot-uidlist"), now_ms, |out| {
            out(format!("3 V{} N{} G{}\n", row.uid_validity, row.uid_next, guid(at, row)).as_bytes())?;
            let mut imported = unique_ids(self.view.rows(), at, Uid::MIN)?.peekable();
            for message in self.messages(at)? {
                let (message, mut field) = (message?, String::new());
                let is_reached =
                    |found: &Result<(Uid, Box<str>), _>| !matches!(found, Ok((uid, _)) if *uid > message.uid);
                if folder.name.is_inbox() {
                    field = format!("P{}-{} ", row.uid_validity, message.uid);
                }
                while let Some((uid, id)) = imported.next_if(is_reached).transpose()? {
                    field = if uid == message.uid { format!("P{id} ") } else { field };
                }
                out(format!("{} {field}:{}\n", message.uid, maildir_name(&message)).as_bytes())?;
            }
            Ok(())
        })?;
        for message in self.messages(at)? {
            let message = message?;
            let letters = write::maildir_letters(&flags(&message, &table), &keywords);
            self.message(archive, &format!("{path}/cur/{}:2,{letters}", maildir_name(&message)), &message)?;
        }
        Ok(())
    }

    /// Writes each card and each event as a file, as their clients have stored them.
    fn documents(&self, archive: &mut Archive) -> Result<(), Error> {
        let mut folders = BTreeSet::new();
        for (key, _) in self.view.collections()? {
            let (home, collection, ending) = match key.split_once('/') {
                Some(("a", name)) => ("contacts", name, ".vcf"),
                Some(("c", name)) => ("calendars", name, ".ics"),
                _ => continue,
            };
            let folder = unique(&mut folders, &format!("{home}/{}", safe_level(collection)));
            let mut stems = BTreeSet::new();
            for (name, document) in self.view.documents(&key)? {
                let content = self.view.document_content(&key, &document)?;
                let stem = unique(&mut stems, &safe_level(name.strip_suffix(ending).unwrap_or(&name)));
                let path = format!("{folder}/{stem}{ending}");
                archive.file(&path, i64::try_from(document.modified_ms).unwrap_or(0), |out| out(&content))?;
            }
        }
        Ok(())
    }
}
