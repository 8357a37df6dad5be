//! `estafette import dovecot`: copies a Maildir of Dovecot or Courier with its UIDs, in repeatable passes.
//!
//! The server remembers what it has, so only new files are opened. The names of one folder's files are
//! in memory, and three batches. Nothing is expunged on the evidence of a listing that has failed.

use crate::client::Client;
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_mailfile::dovecot::{ListedFile, Listing, UidlFormat, UidlistHeader, control_directory};
use estafette_mailfile::import::{BATCH_BYTES, KEYWORDS_MAX, Limits, TRUNCATED, UNNAMED_KEYWORDS, obstacle};
use estafette_mailfile::maildir::{self, Content};
use estafette_mailfile::names::{Naming, special_name};
use estafette_mailfile::tree::{Folder, Tree};
use estafette_types::FolderNaming;
use indicatif::ProgressBar;
use serde::Serialize;
use std::collections::HashSet;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::{Arc, LazyLock};
use tokio::sync::mpsc;
use wire::MirrorStep;

/// The key derivation context of the hashes of sources, folders and messages. Changing it makes all
/// mail new again.
const KEY_CONTEXT: &str = "estafette import of a Dovecot Maildir, 1";
/// The number of messages that one request compares.
const COMPARED_MAX: usize = 1024;

const NO_UIDS: &str = "the folder has mail but no list of UIDs, so the import has not begun; name Dovecot's \
                       CONTROL directory with --control, or accept new UIDs with --new-uids";

#[derive(Args, Debug)]
pub struct DovecotArguments {
    /// The Maildir: the directory that has cur, new and dovecot-uidlist
    path: PathBuf,
    /// The target account: username or address
    #[arg(long, value_name = "ACCOUNT")]
    account: String,
    /// The account's directory for dovecot-uidlist, if Dovecot has one (CONTROL= or mail_control_path)
    #[arg(long, value_name = "DIRECTORY")]
    control: Option<PathBuf>,
    /// Also copy folders that have no list of UIDs, which clients then download again
    #[arg(long)]
    new_uids: bool,
    /// The old server's folder separator [default: "." for folders such as .Work.2024]
    #[arg(long, value_name = "CHARACTER")]
    separator: Option<char>,
    /// The old server's namespace prefix, which ends with the separator [default: "INBOX." for Courier]
    #[arg(long)]
    prefix: Option<String>,
    /// Dovecot's pop3_uidl_format
    #[arg(long, value_name = "FORMAT", default_value = "%08Xu%08Xv")]
    uidl_format: UidlFormat,
    /// Keep the mail that the Maildir has lost since the previous pass
    #[arg(long)]
    keep_deleted: bool,
}

/// The result of a pass, which is also its JSON output.
#[derive(Default, Serialize)]
struct Summary {
    added: u64,
    flagged: u64,
    expunged: u64,
    /// The messages that have got another UID than their clients know.
    renumbered: u64,
    problems: Vec<Remark>,
    notes: Vec<Remark>,
}

#[derive(Serialize)]
struct Remark {
    what: String,
    reason: String,
}

fn remark(what: &Path, reason: impl ToString) -> Remark {
    Remark { what: what.display().to_string(), reason: reason.to_string() }
}

fn derive_key(parts: &[&[u8]]) -> String {
    static KEYED: LazyLock<blake3::Hasher> = LazyLock::new(|| blake3::Hasher::new_derive_key(KEY_CONTEXT));
    let mut hasher = KEYED.clone();
    for part in parts {
        hasher.update(&(part.len() as u64).to_le_bytes()).update(part);
    }
    let mut key = [0; 16];
    hasher.finalize_xof().fill(&mut key);
    hex::encode(key)
}

/// The key of a folder does not depend on the Maildir's place, unless nothing else tells folders apart.
fn folder_key(folder: &Folder, header: Option<&UidlistHeader>) -> String {
    let name = folder.mailbox.as_str().as_bytes();
    match header {
        Some(header) => {
            derive_key(&[name, &header.uid_validity.0.get().to_le_bytes(), header.guid.as_bytes()])
        }
        None => derive_key(&[name, folder.path.as_os_str().as_bytes()]),
    }
}

/// A file whose predicted UID turns out wrong is a new message, and its first copy is expunged.
fn message_key(file: &ListedFile) -> String {
    let uid = file.uid.map_or(0, |uid| uid.value());
    derive_key(&[file.base_name().as_bytes(), &uid.to_le_bytes()])
}

/// Reads the messages of one folder into batches, on a blocking thread.
struct Reader {
    folder: PathBuf,
    listing: Arc<Listing>,
    limits: Limits,
    with_uids: bool,
    is_export: bool,
    /// The format of the unique IDs, in INBOX.
    uidl_format: Option<UidlFormat>,
}

/// Encoded messages with their positions in the listing, and the files that could not be read before them.
#[derive(Default)]
struct Batch {
    positions: Vec<usize>,
    body: Vec<u8>,
    problems: Vec<Remark>,
}

impl Reader {
    /// Returns the line that precedes a message in a batch, and the message.
    fn part(&self, file: &ListedFile, problems: &mut Vec<Remark>) -> Option<(Vec<u8>, Vec<u8>)> {
        let path = self.folder.join(&file.file);
        let content = match self.is_export {
            true => maildir::content(&path, self.limits.message_bytes),
            false => maildir::served_content(&path, self.limits.message_bytes, file.is_listed),
        };
        let (body, date_ms) = match content {
            Ok(Content::Body { body, date_ms, truncated }) => {
                problems.extend(truncated.then(|| remark(&path, TRUNCATED)));
                (body, date_ms)
            }
            other => {
                problems.push(remark(&path, obstacle(&other, self.limits)));
                return None;
            }
        };
        let unique_id = self.uidl_format.as_ref().and_then(|format| {
            file.unique_id.as_deref().map(str::to_owned).or_else(|| {
                let (header, uid) = self.listing.header.as_ref().zip(file.uid)?;
                Some(format.unique_id(header.uid_validity, uid, &file.base_name(), file.guid.as_deref()))
            })
        });
        let header = wire::BatchHeader {
            id: message_key(file),
            flags: file.flags(&self.listing.keywords),
            date_ms,
            size: body.len() as u64,
            uid: file.uid.filter(|_| self.with_uids).map(|uid| uid.value()),
            unique_id,
        };
        Some((wire::batch::header_line(&header), body))
    }

    fn run(&self, positions: Vec<usize>, batches: &mpsc::Sender<Batch>) -> Option<()> {
        let empty = || Batch { body: Vec::with_capacity(BATCH_BYTES), ..Batch::default() };
        let mut batch = empty();
        for position in positions {
            let Some((line, body)) = self.part(self.listing.files.get(position)?, &mut batch.problems) else {
                continue;
            };
            let is_full = batch.positions.len() >= self.limits.batch_messages
                || batch.body.len() + line.len() + body.len() > BATCH_BYTES;
            if is_full && !batch.positions.is_empty() {
                batches.blocking_send(std::mem::replace(&mut batch, empty())).ok()?;
            }
            batch.positions.push(position);
            batch.body.extend_from_slice(&line);
            batch.body.extend_from_slice(&body);
        }
        batches.blocking_send(batch).ok()
    }
}

/// The places of the mail and of its control files.
struct Maildir {
    root: PathBuf,
    control: PathBuf,
}

impl Maildir {
    fn control_of(&self, folder: &Path) -> PathBuf {
        control_directory(&self.root, &self.control, folder)
    }

    /// Whether `estafette export` has written the Maildir, so that no Dovecot has served it.
    fn is_export(&self) -> bool {
        self.root.with_file_name("account").join("folders.json").is_file()
    }

    /// The separator and the prefix that the old server has by default, if the files show them.
    fn customary_naming(&self, tree: &Tree) -> Option<(char, &'static str)> {
        let header = UidlistHeader::read(&self.control_of(&self.root)).ok().flatten();
        if header.is_some_and(|header| header.is_courier) {
            return Some(('.', "INBOX."));
        }
        let mut below = tree.folders.iter().filter_map(|folder| folder.path.strip_prefix(&self.root).ok());
        let is_dotted = below.any(|path| path.as_os_str().as_bytes().starts_with(b"."));
        // Only a server with another separator has dots within a level.
        let has_escapes = tree.folders.iter().any(|folder| folder.mailbox.as_str().contains('.'));
        (is_dotted && !has_escapes && !self.is_export()).then_some(('.', ""))
    }
}

struct Pass<'a> {
    maildir: &'a Maildir,
    arguments: &'a DovecotArguments,
    client: Client,
    limits: Limits,
    /// The source, the current folder and its pass.
    request: wire::MirrorRequest,
    summary: Summary,
    bar: ProgressBar,
}

impl DovecotArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let failed = |source| CliError::File { path: self.path.clone(), source };
        let root = self.path.canonicalize().map_err(failed)?;
        let control = match &self.control {
            Some(path) => {
                path.canonicalize().map_err(|source| CliError::File { path: path.clone(), source })?
            }
            None => root.clone(),
        };
        let reason = "not a Maildir: name the directory that has 'cur' and 'new'";
        let naming = Naming { base: None, keep_names: true };
        let tree = Tree::with_control(&root, &control, &naming).map_err(failed)?;
        let tree = tree.ok_or_else(|| CliError::Source { path: self.path.clone(), reason })?;
        let mut client = context.client()?;
        let limits = super::limits(&mut client)?;
        let request = wire::MirrorRequest::default();
        let summary = Summary::default();
        let bar = super::bar();
        let maildir = &Maildir { root, control };
        let mut pass = Pass { maildir, arguments: &self, client, limits, request, summary, bar };
        let outcome = pass.copy_tree(&maildir.root, &tree);
        pass.bar.finish_and_clear();
        let Summary { added, flagged, expunged, renumbered, problems, notes } = &pass.summary;
        for (label, remarks) in [("note", notes), ("skipped", problems)] {
            for Remark { what, reason } in remarks {
                context.output.line(&format!("{label}: {what}: {reason}"))?;
            }
        }
        let sentence = format!(
            "{added} messages added, {flagged} flagged, {expunged} expunged, {renumbered} renumbered"
        );
        context.output.done(&pass.summary, &sentence)?;
        outcome?;
        if problems.is_empty() { Ok(()) } else { Err(CliError::Incomplete { count: problems.len() as u64 }) }
    }
}

impl Pass<'_> {
    /// Applies a step until it is complete. The result has the sum of the changes.
    fn step(&mut self, request: wire::MirrorRequest) -> Result<wire::MirrorResult, CliError> {
        let mut changed = 0;
        loop {
            let done =
                self.client.send(&op::MirrorStep { account: self.arguments.account.clone() }, &request)?;
            changed += done.changed;
            if !done.more {
                return Ok(wire::MirrorResult { changed, ..done });
            }
        }
    }

    fn request(&self, step: MirrorStep) -> wire::MirrorRequest {
        wire::MirrorRequest { step, ..self.request.clone() }
    }

    /// Fails if one of the folders without UIDs has mail, because a mailbox takes UIDs only once.
    fn require_uids<'f>(&mut self, without: impl Iterator<Item = &'f Folder>) -> Result<(), CliError> {
        let mut count = 0;
        for folder in without.filter(|folder| maildir::entries(&folder.path).is_ok_and(|all| !all.is_empty()))
        {
            if self.arguments.new_uids {
                self.summary
                    .notes
                    .push(remark(&folder.path, "the folder has no list of UIDs, and gets new ones"));
            } else {
                self.summary.problems.push(remark(&folder.path, NO_UIDS));
                count += 1;
            }
        }
        if count == 0 { Ok(()) } else { Err(CliError::Incomplete { count }) }
    }

    /// Gives the account the old separator and prefix. A guess changes no account that is in use.
    fn keep_naming(&mut self, tree: &Tree) -> Result<(), CliError> {
        let DovecotArguments { separator, prefix, account, .. } = self.arguments;
        let given = separator.or(prefix.as_ref().and_then(|prefix| prefix.chars().last()));
        let customary = self.maildir.customary_naming(tree);
        let Some(separator) = given.or(customary.map(|(separator, _)| separator)) else { return Ok(()) };
        let if_unused = given.is_none() && prefix.is_none();
        let usual = customary.map(|(_, prefix)| prefix).filter(|prefix| prefix.ends_with(separator));
        let prefix = prefix.as_deref().or(usual).unwrap_or_default();
        FolderNaming::new(separator, prefix)
            .map_err(|error| CliError::argument("--separator, --prefix", error))?;
        let wanted =
            wire::NewFolderNaming { separator: separator.to_string(), prefix: prefix.to_owned(), if_unused };
        let before = self.client.call(&op::ShowFolderNaming { account: account.clone() })?;
        if if_unused && before.separator == wanted.separator && before.prefix == wanted.prefix {
            return Ok(());
        }
        let wire::FolderNaming { separator, prefix } =
            self.client.send(&op::SetFolderNaming { account: account.clone() }, &wanted)?;
        let reason = format!(
            "IMAP clients and Sieve scripts get the folder separator '{separator}' and the prefix '{prefix}'; \
             if the old server has others, give --separator and --prefix"
        );
        self.summary.notes.extend(if_unused.then(|| remark(&self.maildir.root, reason)));
        Ok(())
    }

    /// Reports the keywords that cannot be kept: Dovecot's without a name, and too many of Courier's.
    fn count_keywords(&mut self, folder: &Folder, listing: &Listing) {
        if listing.files.iter().any(|file| listing.keywords.lacks_letter_of(&file.file)) {
            self.summary.problems.push(remark(&folder.path, UNNAMED_KEYWORDS));
        }
        let keywords: HashSet<&String> = listing.files.iter().flat_map(|file| &file.keywords).collect();
        if keywords.len() > KEYWORDS_MAX {
            let reason =
                format!("the folder has {} keywords, of which {KEYWORDS_MAX} are kept", keywords.len());
            self.summary.problems.push(remark(&folder.path, reason));
        }
    }

    /// Courier assigns a unique ID at a POP3 login, which may follow the pass that copied the message.
    fn update_unique_ids(&mut self, listing: &Listing) -> Result<(), CliError> {
        let saved = |file: &ListedFile| Some((file.uid?.value(), file.unique_id.as_deref()?.to_owned()));
        for files in listing.files.chunks(COMPARED_MAX) {
            let mut request = self.request(MirrorStep::SetUniqueIds);
            request.unique_ids.extend(files.iter().filter_map(saved));
            if !request.unique_ids.is_empty() {
                self.step(request)?;
            }
        }
        Ok(())
    }

    fn copy_tree(&mut self, root: &Path, tree: &Tree) -> Result<(), CliError> {
        for (path, found) in &tree.remarks {
            let list = if found.is_loss() { &mut self.summary.problems } else { &mut self.summary.notes };
            list.push(remark(path, found));
        }
        let mut folders = Vec::new();
        for folder in &tree.folders {
            match UidlistHeader::read(&self.maildir.control_of(&folder.path)) {
                Ok(header) => folders.push((folder, folder_key(folder, header.as_ref()), header)),
                Err(error) => self.summary.problems.push(remark(&folder.path, error)),
            }
        }
        self.require_uids(
            folders.iter().filter(|(.., header)| header.is_none()).map(|(folder, ..)| *folder),
        )?;
        self.keep_naming(tree)?;
        // Another Maildir that is imported into the same account must not remove these folders.
        let inbox = folders.iter().find(|(folder, ..)| folder.mailbox.is_inbox());
        let key = inbox.map_or(root.as_os_str().as_bytes(), |(_, key, _)| key.as_bytes());
        self.request.source = derive_key(&[key]);
        // An earlier pass may have seen INBOX before Dovecot had opened it for the first time.
        let unopened = inbox.map(|(folder, ..)| derive_key(&[folder_key(folder, None).as_bytes()]));
        // Any problem but a loss of flags may hide a folder.
        let about_flags = tree.remarks.iter().filter(|(_, found)| found.is_about_flags()).count();
        let removes = !self.arguments.keep_deleted && self.summary.problems.len() == about_flags;
        for source in unopened.into_iter().chain([self.request.source.clone()]).filter(|_| removes) {
            let list = wire::MirrorRequest { source, ..self.request(MirrorStep::List) };
            for folder in self.step(list)?.folders {
                if folders.iter().all(|(_, key, _)| *key != folder) {
                    let request = wire::MirrorRequest { folder, ..self.request(MirrorStep::Remove) };
                    self.summary.expunged += u64::from(self.step(request)?.changed);
                }
            }
        }
        for (folder, key, header) in folders {
            let name = folder.mailbox.as_str();
            // A folder with the default name has the first claim.
            let is_free = |default: &&str| {
                *default == name || tree.folders.iter().all(|f| f.mailbox.as_str() != *default)
            };
            self.request.folder = key;
            let open = wire::MirrorRequest {
                name: folder.spelling.as_deref().unwrap_or(name).to_owned(),
                uid_validity: header.as_ref().map_or(0, |header| header.uid_validity.0.get()),
                uid_next: header.as_ref().map_or(0, |header| header.uid_next.value()),
                special_use: special_name(name).filter(is_free).map(|default| format!("\\{default}")),
                subscribed: folder.subscribed,
                ..self.request(MirrorStep::Open)
            };
            if let Err(error) = self.copy_folder(folder, open) {
                let reason = format!("{error}; the import stopped here, so run it again for the rest");
                self.summary.problems.push(remark(&folder.path, reason));
                return Err(error);
            }
        }
        Ok(())
    }

    fn copy_folder(&mut self, folder: &Folder, open: wire::MirrorRequest) -> Result<(), CliError> {
        let opened = self.step(open)?;
        self.request.pass = opened.pass;
        let listing = match Listing::read(&folder.path, &self.maildir.control_of(&folder.path), !opened.new) {
            Ok(listing) if folder_key(folder, listing.header.as_ref()) == self.request.folder => {
                Arc::new(listing)
            }
            other => {
                let changed = "Dovecot has changed the folder's UIDVALIDITY; run the import again";
                let reason = other.err().map_or(changed.to_owned(), |error| error.to_string());
                self.summary.problems.push(remark(&folder.path, reason));
                return Ok(());
            }
        };
        if !opened.keeps_uids && listing.header.is_some() {
            let reason = "the UIDs are not kept, because the mailbox was not empty or was imported before, \
                          or because they leave no room for new mail";
            self.summary.notes.push(remark(&folder.path, reason));
        }
        self.count_keywords(folder, &listing);
        let missing = if opened.new { (0..listing.files.len()).collect() } else { self.compare(&listing)? };
        let deferred = self.send(folder, &listing, missing, true)?;
        let uid_next = listing.header.as_ref().map_or(1, |header| header.uid_next.value());
        let closed = self.step(wire::MirrorRequest { uid_next, ..self.request(MirrorStep::Close) })?;
        self.summary.renumbered += u64::from(closed.changed) + deferred.len() as u64;
        let is_courier = listing.header.as_ref().is_some_and(|header| header.is_courier);
        if is_courier && opened.keeps_uids && !opened.new {
            self.update_unique_ids(&listing)?;
        }
        self.send(folder, &listing, deferred, false)?;
        if !self.arguments.keep_deleted && !opened.new {
            self.summary.expunged += u64::from(self.step(self.request(MirrorStep::Sweep))?.changed);
        }
        Ok(())
    }

    /// Carries changed flags over, and returns the positions of the files that the server lacks.
    fn compare(&mut self, listing: &Listing) -> Result<Vec<usize>, CliError> {
        let mut missing = Vec::new();
        for (start, files) in (0..).step_by(COMPARED_MAX).zip(listing.files.chunks(COMPARED_MAX)) {
            let entry =
                |file| wire::MirrorEntry { id: message_key(file), flags: file.flags(&listing.keywords) };
            let messages = files.iter().map(entry).collect();
            let done = self.step(wire::MirrorRequest { messages, ..self.request(MirrorStep::Compare) })?;
            self.summary.flagged += u64::from(done.changed);
            missing.extend(done.pending.into_iter().map(|position| start + position as usize));
        }
        Ok(missing)
    }

    /// Sends files, and returns the positions of those whose UIDs were taken.
    fn send(
        &mut self,
        folder: &Folder,
        listing: &Arc<Listing>,
        positions: Vec<usize>,
        with_uids: bool,
    ) -> Result<Vec<usize>, CliError> {
        let query = wire::MirrorBatchQuery { folder: self.request.folder.clone(), pass: self.request.pass };
        let operation = op::MirrorBatch { account: self.arguments.account.clone() };
        let mut deferred = Vec::new();
        self.bar.reset();
        self.bar.set_length(positions.len() as u64);
        self.bar.set_message(folder.mailbox.to_string());
        let uidl_format = folder.mailbox.is_inbox().then(|| self.arguments.uidl_format.clone());
        let folder = folder.path.clone();
        let listing = Arc::clone(listing);
        let limits = self.limits;
        let is_export = self.maildir.is_export();
        let reader = Reader { folder, listing, limits, with_uids, is_export, uidl_format };
        let (sender, mut batches) = mpsc::channel(super::BATCHES_AHEAD);
        let reading = std::thread::spawn(move || reader.run(positions, &sender));
        while let Some(Batch { positions, body, problems }) = batches.blocking_recv() {
            self.summary.problems.extend(problems);
            if !positions.is_empty() {
                let done = self.client.upload_with_query(&operation, &query, body.into())?;
                self.summary.added += u64::from(done.changed);
                deferred.extend(done.pending.iter().filter_map(|at| positions.get(*at as usize)));
                self.bar.inc(positions.len() as u64);
            }
        }
        reading.join().ok().flatten().ok_or(CliError::InvalidResponse)?;
        Ok(deferred)
    }
}
