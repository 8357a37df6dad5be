//! Adds the folders, messages and documents of an account in a backup to a live account.

use super::stage::{Spool, Staged};
use super::{Restorer, no_folder};
use crate::Error;
use crate::cache::{Buffer, SCRATCH};
use crate::format::Part;
use crate::walk::Walk;
use estafette_mailbox::{
    AccountRef, AccountView, Action, DocumentEdit, Flags, MailboxName, MailboxRef, NewMessage, Refusal,
    Response, SystemFlags, read,
};
use estafette_mailstore::Error as MailError;
use estafette_storage::{Batch, NewBlob, Read, count};
use estafette_types::{AccountId, MailboxId, Uid, UidSet};

/// The limits of one command of an operator or a sole customer.
const APPEND_MESSAGES: usize = 256;
const APPEND_BYTES: u64 = 4 << 20;
/// Folder and blob → the number of its copies in the destination that no message has claimed yet.
const PRESENT: u8 = 1;
/// Folder and UID → nothing: the message is to be restored.
const WANTED: u8 = 2;

/// The mail to restore, and its destination.
pub(super) struct Selection {
    pub(super) folder: Option<MailboxName>,
    /// Runs of UIDs; none for the whole folder and its subfolders.
    pub(super) uids: Vec<(Uid, Uid)>,
    pub(super) beside: Option<MailboxName>,
}

/// A folder of the backup, and its destination.
struct Folder {
    listed: read::Listed,
    from: MailboxRef,
    name: MailboxName,
}

impl Selection {
    fn is_whole_account(&self) -> bool {
        self.folder.is_none() && self.beside.is_none()
    }

    /// `with_files` includes the hidden mailbox that holds the attachments of auto-replies.
    fn folders(&self, all: Vec<read::Listed>, with_files: bool) -> Result<Vec<Folder>, Error> {
        let mut folders = Vec::new();
        let is_restored =
            |name: &MailboxName| !name.is_hidden() || (with_files && *name == MailboxName::files());
        for listed in all.into_iter().filter(|listed| is_restored(&listed.name)) {
            let is_in = |top: &MailboxName| {
                listed.name == *top || (self.uids.is_empty() && listed.name.is_below(top))
            };
            let Some((from, _)) = listed.mailbox.filter(|_| self.folder.as_ref().is_none_or(is_in)) else {
                continue;
            };
            let name = match &self.beside {
                Some(parent) => MailboxName::parse(&format!("{parent}/{}", listed.name))
                    .map_err(|error| Error::Invalid(format!("'{parent}/{}': {error}", listed.name)))?,
                None => listed.name.clone(),
            };
            folders.push(Folder { listed, from, name });
        }
        match &self.folder {
            Some(name) if folders.is_empty() => Err(no_folder(name)),
            _ => Ok(folders),
        }
    }
}

impl Restorer<'_> {
    fn execute(&self, at: AccountRef, action: Action, blobs: Vec<NewBlob>) -> Result<Response, Error> {
        self.run.repository.tick()?;
        if !self.live.mail.accepts_mail() {
            return Err(MailError::DiskFull.into());
        }
        match self.live.wait(self.live.mail.execute(at, action, blobs))?.1 {
            Response::Refused(refusal) => Err(MailError::Refused(refusal).into()),
            response => Ok(response),
        }
    }

    /// An operator's restore may exceed the quota.
    fn quota(&self, at: AccountRef) -> Option<u64> {
        self.by.only.and_then(|_| self.live.mail.quota(at.account))
    }

    pub(super) fn mail(&self, part: &Part, account: AccountId, selection: &Selection) -> Result<(), Error> {
        let no_mailbox = || Error::Invalid("the account to restore into has no mailbox".to_owned());
        let at = self.live.mail.account_ref(account).ok_or_else(no_mailbox)?;
        let old = self.stage_part(part)?;
        self.execute(at, Action::Ensure, Vec::new())?;
        let (now, mut walk) = (self.stage_live(at)?, Walk::new(self.run));
        // File names are unique, so old files are not merged with those that the account has now.
        let with_files = selection.is_whole_account()
            && read::mailbox_by_name(&self.run.cache.store, now.at, &MailboxName::files())?.is_none();
        let folders = selection.folders(read::mailboxes(&self.run.cache.store, old.at)?, with_files)?;
        let uids = UidSet::from_runs(selection.uids.iter().copied());
        for folder in &folders {
            self.select(&old, &now, folder, &uids, &mut walk)?;
        }
        let spool = self.spool(&old, &mut walk)?;
        walk.report(std::slice::from_ref(part));
        for folder in &folders {
            let existing = read::mailbox_by_name(&self.run.cache.store, now.at, &folder.name)?;
            let to = match existing {
                Some((mailbox, _)) => mailbox.mailbox,
                None => self.create(at, folder, selection.beside.is_none())?,
            };
            self.append(part, &old, &spool, folder, at.mailbox(to))?;
        }
        if selection.is_whole_account() {
            self.documents(&old, &now, at)?;
        }
        Ok(())
    }

    /// Marks the messages that the destination lacks, and asks for their blobs.
    fn select(
        &self,
        old: &Staged,
        now: &Staged,
        folder: &Folder,
        uids: &UidSet,
        walk: &mut Walk<'_>,
    ) -> Result<(), Error> {
        let (store, number) = (&self.run.cache.store, folder.from.mailbox.0);
        let present =
            |message: &read::Message| old.key(PRESENT).u32(number).bytes(&message.row.blob.0).build();
        let mut buffer = Buffer::new(store);
        if let Some((mailbox, _)) = read::mailbox_by_name(store, now.at, &folder.name)? {
            for message in read::messages(store, mailbox, Uid::MIN..=Uid::MAX)? {
                buffer.batch()?.merge_add(SCRATCH, present(&message?), 1);
            }
            buffer.flush()?;
        }
        let mut unknown = uids.clone();
        for message in read::messages(store, folder.from, Uid::MIN..=Uid::MAX)? {
            let message = message?;
            if !uids.is_empty() && !unknown.remove(message.uid) {
                continue;
            }
            let key = present(&message);
            if store
                .read(SCRATCH, &key)?
                .and_then(|copies| count::decode(&copies))
                .is_some_and(|copies| copies > 0)
            {
                let mut claim = Batch::new();
                claim.merge_add(SCRATCH, key, -1);
                store.apply_batch(claim)?;
                self.run.progress.lock().present += 1;
            } else {
                buffer.batch()?.put(SCRATCH, old.key(WANTED).u32(number).u32(message.uid.value()), []);
                walk.want_blob(0, &message.row.blob.0)?;
            }
        }
        match unknown.first() {
            Some(uid) => {
                Err(Error::NotFound(format!("'{}' has no UID {uid} in this backup", folder.listed.name)))
            }
            None => buffer.flush(),
        }
    }

    fn create(&self, at: AccountRef, folder: &Folder, is_in_place: bool) -> Result<MailboxId, Error> {
        let create = |special_use| {
            self.execute(at, Action::Create { name: folder.name.clone(), special_use }, Vec::new())
        };
        let created = match create(folder.listed.special_use.filter(|_| is_in_place)) {
            Err(Error::Mail(MailError::Refused(Refusal::UseTaken))) => create(None),
            created => created,
        };
        // Some clients show only subscribed folders.
        if folder.listed.subscribed || !is_in_place {
            self.execute(at, Action::Subscribe { name: folder.name.clone(), subscribed: true }, Vec::new())?;
        }
        match created {
            Ok(Response::Created { mailbox, .. }) => Ok(mailbox),
            Ok(_) | Err(Error::Mail(MailError::Refused(Refusal::Exists))) => {
                let names = self.live.wait(self.live.mail.mailbox_names(at))?;
                let found = names.into_iter().find(|(_, name)| *name == folder.name);
                Ok(found.ok_or(MailError::Refused(Refusal::NoMailbox))?.0)
            }
            Err(error) => Err(error),
        }
    }

    fn append(
        &self,
        part: &Part,
        old: &Staged,
        spool: &Spool<'_>,
        folder: &Folder,
        to: MailboxRef,
    ) -> Result<(), Error> {
        let (store, at) = (&self.run.cache.store, to.owner());
        let keywords = read::keywords(store, folder.from)?;
        let send = |batch: Vec<(NewMessage, NewBlob)>| {
            let (messages, mut blobs): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
            blobs.sort_by_key(NewBlob::hash);
            blobs.dedup_by_key(|blob| blob.hash());
            let count = messages.len() as u64;
            if count > 0 {
                self.execute(
                    at,
                    Action::Append { mailbox: to.mailbox, messages, quota: self.quota(at) },
                    blobs,
                )?;
                self.run.progress.lock().messages += count;
            }
            Ok(())
        };
        let limits = self.by.only.and_then(|account| self.live.mail.entry_limits(account));
        let (messages_max, bytes_max) = limits.unwrap_or((APPEND_MESSAGES, APPEND_BYTES));
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for message in read::messages(store, folder.from, Uid::MIN..=Uid::MAX)? {
            let read::Message { uid, row } = message?;
            if store
                .read(SCRATCH, &old.key(WANTED).u32(folder.from.mailbox.0).u32(uid.value()).build())?
                .is_none()
            {
                continue;
            }
            let Some(blob) = spool.get(row.blob, row.size)? else {
                self.run.problem(format!("{}, {}, UID {uid}", part.name, folder.listed.name), "not restored");
                continue;
            };
            // With `\Deleted`, the next EXPUNGE would remove the message again.
            let system = row.flags.without(SystemFlags::DELETED);
            let flags = Flags { system, keywords: keywords.names(row.keywords).cloned().collect() };
            batch.push((NewMessage::of(&blob, flags, Some(row.internal_date_ms))?, blob));
            bytes += row.size;
            if batch.len() >= messages_max || bytes >= bytes_max {
                bytes = 0;
                send(std::mem::take(&mut batch))?;
            }
        }
        send(batch)
    }

    /// Adds the address books, calendars and documents that no longer exist.
    fn documents(&self, old: &Staged, now: &Staged, at: AccountRef) -> Result<(), Error> {
        let view = |staged: &Staged| AccountView::new(self.run.cache.store.view(), staged.at);
        let Some((old, now)) = view(old)?.zip(view(now)?) else { return Ok(()) };
        // The refusals mean that a client has just made the same thing.
        let edit = |edit| match self.execute(
            at,
            Action::Documents { edits: vec![edit], quota: self.quota(at) },
            Vec::new(),
        ) {
            Err(Error::Mail(MailError::Refused(Refusal::Exists | Refusal::StateMismatch))) => Ok(false),
            result => result.map(|_| true),
        };
        for (collection, row) in old.collections()? {
            if now.collection(&collection)?.is_none() {
                let (collection, properties) = (collection.clone(), row.properties);
                edit(DocumentEdit::PutCollection { collection, expected: None, properties })?;
            }
            for (name, document) in old.documents(&collection)? {
                if now.document(&collection, &name)?.is_none() {
                    let (content, collection) =
                        (old.document_content(&collection, &document)?, collection.clone());
                    let is_added =
                        edit(DocumentEdit::Put { collection, name, expected: None, document, content })?;
                    self.run.progress.lock().documents += u64::from(is_added);
                }
            }
        }
        Ok(())
    }
}
