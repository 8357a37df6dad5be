//! Writes all data of an account as a tar archive for its owner, from one snapshot (decision 098).
//!
//! Invariants:
//! - The parts follow from the table declarations, and none holds a secret.
//! - A message that no node can read is left out, and named in the last file, [`ExportFormat::DAMAGE_LIST`].

mod archive;
mod details;
mod dump;
mod legal_hold;

use crate::Error;
pub use archive::Pieces;
use archive::{Archive, Output, stream};
use bytes::Bytes;
pub use dump::dump;
use estafette_mailbox::read::{self, Listed, Message};
use estafette_mailbox::{
    AccountView, Content, KeywordTable, MailboxRef, MailboxRow, SystemFlags, cold, unique_ids,
};
use estafette_mailfile::write;
use estafette_mailstore::{ColdError, Error as StoreError, MailStore};
pub use estafette_model::ExportFormat;
use estafette_node::admission::{Worker, block_on, yield_turn};
use estafette_storage::BlobHash;
use estafette_types::Uid;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::time::Instant;

/// How long other nodes have to supply a blob that this node cannot read.
const FETCH_TIMEOUT: Duration = Duration::from_secs(60);
/// The number of unreadable messages at which an export fails.
const DAMAGED_MAX: usize = 100_000;

/// The form and the extent of an export.
#[derive(Clone, Copy, Debug)]
pub struct ExportOptions {
    /// The format of the mail.
    pub format: ExportFormat,
    /// Whether the reader may see the settings, the stored objects and the sign-in history.
    pub with_settings: bool,
    /// Whether the reader may see deleted mail and earlier contacts and events.
    pub with_history: bool,
    /// Whether the reader may see all that is deleted, however long ago, because of a legal hold.
    pub with_legal_hold: bool,
}

/// Starts an export, and returns the pieces of the archive.
pub fn export(mail: Arc<MailStore>, view: AccountView, options: ExportOptions, worker: Worker) -> Pieces {
    let runtime = Handle::current();
    let now_ms = i64::try_from(estafette_storage::now_ms()).unwrap_or(0);
    stream(view.at().account, worker, move |sink| {
        let source = Source { mail: &mail, view: &view, runtime, now_ms, damaged: RefCell::default() };
        Archive::write(sink, |archive| source.write_all(archive, options))
    })
}

/// The folder in the archive, the name and the file ending of a collection.
fn document_home(key: &str) -> Option<(&'static str, &str, &'static str)> {
    match key.split_once('/')? {
        ("a", name) => Some(("contacts", name, ".vcf")),
        ("c", name) => Some(("calendars", name, ".ics")),
        // The properties of a home, which has no documents.
        ("h", name) => Some(("homes", name, "")),
        _ => None,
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
    mail: &'a Arc<MailStore>,
    view: &'a AccountView,
    runtime: Handle,
    now_ms: i64,
    /// The names of the messages that were left out.
    damaged: RefCell<BTreeSet<String>>,
}

impl Source<'_> {
    fn write_all(&self, archive: &mut Archive<'_>, options: ExportOptions) -> Result<(), Error> {
        let account = self.view.at().account;
        let since_ms =
            estafette_storage::now_ms().saturating_sub(self.mail.locator().retention(account).keep_ms);
        if options.with_settings {
            let settings = self.mail.directory().read().export_settings(account);
            self.json(archive, "settings", &settings.into_iter().collect())?;
        }
        for content in Content::all() {
            match content {
                Content::Objects | Content::SignIns | Content::Senders if !options.with_settings => {}
                Content::DeletedMail | Content::PastDocuments if !options.with_history => {}
                Content::Preserved if !options.with_legal_hold => {}
                Content::Mail => self.all_mail(archive, options.format)?,
                Content::Folders => self.folders(archive)?,
                Content::Documents => self.documents(archive)?,
                Content::Objects => self.objects(archive)?,
                Content::SignIns => self.sign_ins(archive)?,
                Content::Senders => self.senders(archive)?,
                Content::DeletedMail => self.deleted_mail(archive, since_ms)?,
                Content::PastDocuments => self.past_documents(archive, since_ms)?,
                Content::Preserved => self.all_deleted(archive)?,
            }
        }
        let damaged = self.damaged.take();
        if damaged.is_empty() {
            return Ok(());
        }
        tracing::warn!(account = account.0, messages = damaged.len(), "an export lacks damaged messages");
        archive.file(ExportFormat::DAMAGE_LIST, self.now_ms, |out| {
            damaged.iter().try_for_each(|name| out(format!("{name}\n").as_bytes()))
        })
    }

    fn all_mail(&self, archive: &mut Archive<'_>, format: ExportFormat) -> Result<(), Error> {
        let now_ms = self.now_ms;
        let folders = read::mailboxes(self.view.rows(), self.view.at())?;
        let mut paths = BTreeSet::new();
        for folder in &folders {
            let Some((at, row)) = folder.mailbox else { continue };
            let levels: Vec<String> = folder.name.as_str().split('/').map(safe_level).collect();
            // Hidden mailboxes stay apart, so that an import of the mail does not bring in quarantined spam.
            let (path, format) = match folder.name.is_hidden() {
                true => (folder.name.as_str().trim_start_matches('#').to_owned(), ExportFormat::Eml),
                false => (unique(&mut paths, &format!("mail/{}", levels.join("/"))), format),
            };
            match format {
                ExportFormat::Maildir => self.maildir(archive, folder, (at, &row), now_ms)?,
                ExportFormat::Mbox => {
                    archive.file(&format!("{path}.mbox"), now_ms, |out| self.mbox(folder, at, out))?
                }
                ExportFormat::Eml => {
                    archive.begin(&path, tar::EntryType::Directory, now_ms, 0)?;
                    for message in self.messages(at)? {
                        let message = message?;
                        self.message(archive, &format!("{path}/{}.eml", message.uid), folder, &message)?;
                    }
                }
            }
        }
        if format == ExportFormat::Maildir {
            let subscribed = folders.iter().filter(|folder| folder.subscribed && !folder.name.is_hidden());
            let lines = subscribed.map(|folder| write::maildir_levels(&folder.name).join("\t") + "\n");
            let text = format!("V\t2\n\n{}", lines.collect::<String>());
            archive.file("Maildir/subscriptions", now_ms, |out| out(text.as_bytes()))?;
        }
        Ok(())
    }

    fn messages(
        &self,
        at: MailboxRef,
    ) -> Result<impl Iterator<Item = Result<Message, estafette_mailbox::Error>> + '_, Error> {
        Ok(read::messages(self.view.rows(), at, Uid::MIN..=Uid::MAX)?)
    }

    /// Reads a blob from any node, or else records `name` as damaged. A name stays damaged, so that
    /// both passes over a file agree.
    fn content(&self, name: &str, (hash, size): (BlobHash, u64)) -> Result<Option<Vec<Bytes>>, Error> {
        yield_turn();
        let mut damaged = self.damaged.borrow_mut();
        if damaged.contains(name) {
            return Ok(None);
        }
        match self.view.rows().blob_with_len(hash, size).read(0..size) {
            Err(error) if error.unreadable_blob().is_some() && damaged.len() < DAMAGED_MAX => {}
            read => return Ok(Some(read.map_err(StoreError::from)?)),
        }
        // The message may have moved, or have been deleted, since the export began.
        let current = self.mail.find_cold(self.view.at(), &hash).ok().flatten();
        if let Some(email) = current.or(cold::find(self.view.rows(), self.view.at(), &hash)?) {
            match self.wait(Arc::clone(self.mail).open_cold(self.view.at(), email))? {
                Err(StoreError::Cold(ColdError::Damaged)) => {}
                result => return Ok(Some(result.and_then(|()| Ok(self.mail.blob(&hash)?.all()?))?)),
            }
        }
        let fetch = async {
            tokio::time::timeout(FETCH_TIMEOUT, self.mail.fetch_blob(hash, &|_| Instant::now())).await
        };
        let fetched = self.wait(fetch)?.ok().flatten();
        let pieces = fetched.and_then(|blob| blob.read(0..size).ok());
        damaged.extend(pieces.is_none().then(|| name.to_owned()));
        Ok(pieces)
    }

    fn wait<T>(&self, future: impl Future<Output = T>) -> Result<T, Error> {
        block_on(&self.runtime, future).map_err(|error| Error::Archive(error.into()))
    }

    fn message_content(
        &self,
        folder: &Listed,
        Message { uid, row }: &Message,
    ) -> Result<Option<Vec<Bytes>>, Error> {
        self.content(&format!("folder {}, UID {uid}", folder.name), (row.blob, row.size))
    }

    fn blob_file(
        &self,
        archive: &mut Archive<'_>,
        path: &str,
        time_ms: i64,
        blob: (BlobHash, u64),
    ) -> Result<(), Error> {
        let Some(pieces) = self.content(path, blob)? else { return Ok(()) };
        archive.file(path, time_ms, |out| pieces.iter().try_for_each(|piece| out(piece)))
    }

    fn message(
        &self,
        archive: &mut Archive<'_>,
        path: &str,
        folder: &Listed,
        message: &Message,
    ) -> Result<(), Error> {
        let Some(pieces) = self.message_content(folder, message)? else { return Ok(()) };
        archive.file(path, message.row.internal_date_ms, |out| pieces.iter().try_for_each(|piece| out(piece)))
    }

    fn mbox(&self, folder: &Listed, at: MailboxRef, out: Output<'_>) -> Result<(), Error> {
        let keywords = read::keywords(self.view.rows(), at)?;
        for message in self.messages(at)? {
            let message = message?;
            let Some(content) = self.message_content(folder, &message)?.map(|pieces| pieces.concat()) else {
                continue;
            };
            out(&write::mbox_entry(&content, &flags(&message, &keywords), message.row.internal_date_ms))?;
        }
        Ok(())
    }

    fn maildir(
        &self,
        archive: &mut Archive<'_>,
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
                let message = message?;
                let mut field = String::new();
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
            self.message(
                archive,
                &format!("{path}/cur/{}:2,{letters}", maildir_name(&message)),
                folder,
                &message,
            )?;
        }
        Ok(())
    }

    /// Writes each card and each event as a file, as their clients have stored them.
    fn documents(&self, archive: &mut Archive<'_>) -> Result<(), Error> {
        let mut folders = BTreeSet::new();
        for (key, row) in self.view.collections()? {
            let Some((home, collection, ending)) = document_home(&key) else { continue };
            let folder = unique(&mut folders, &format!("{home}/{}", safe_level(collection)));
            if !row.properties.is_empty() {
                archive.file(&format!("account/{folder}.xml"), self.now_ms, |out| out(&row.properties))?;
            }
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
