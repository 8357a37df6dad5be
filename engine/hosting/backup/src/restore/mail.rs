//! Adds the folders and messages of an account in a backup to a live account, through the ordinary
//! commands.
//!
//! No message is duplicated. One that is in the Trash moves back, and one that is in the history is
//! restored from there, so that an undo does not add it again. A dry run sends no command.

use super::matching::{Folder, Found, Matching};
use super::stage::{Spool, Staged};
use super::{Restorer, no_folder};
use crate::Error;
use crate::cache::{Buffer, SCRATCH};
use crate::format::Part;
use crate::heal::Current;
use crate::walk::Walk;
use estafette_mailbox::{
    AccountRef, AccountView, Action, Flags, HistoryAction, MailboxName, MailboxRef, NewMessage, Refusal,
    Response, SystemFlags, backup, read,
};
use estafette_mailstore::Error as MailError;
use estafette_storage::{Direction, Family, NewBlob, Read};
use estafette_types::{AccountId, EmailId, MailboxId, Uid, UidSet};

/// The limits of one command of an operator or a sole customer.
pub(super) const COMMAND_MESSAGES: usize = 256;
pub(super) const COMMAND_BYTES: u64 = 4 << 20;
/// The most messages that one command moves out of the Trash.
const MOVED_MAX: u32 = 1024;
/// Folder and UID → nothing: the message is to be added.
const WANTED: u8 = 2;

/// The mail to restore, and its destination.
#[derive(Default)]
pub(super) struct Selection {
    pub(super) folder: Option<MailboxName>,
    /// Runs of UIDs; none for the whole folder and its subfolders.
    pub(super) uids: Vec<(Uid, Uid)>,
    pub(super) beside: Option<MailboxName>,
}

impl Selection {
    pub(super) fn is_whole_account(&self) -> bool {
        self.folder.is_none() && self.beside.is_none()
    }

    /// Of the hidden mailboxes, only that with the attachments of auto-replies is restored.
    pub(super) fn includes(&self, name: &MailboxName) -> bool {
        if name.is_hidden() {
            return self.is_whole_account() && *name == MailboxName::files();
        }
        self.folder.as_ref().is_none_or(|top| name == top || (self.uids.is_empty() && name.is_below(top)))
    }
}

/// The selected messages of one folder, by their place in the live account.
#[derive(Default)]
struct Plan {
    present: u64,
    /// The number of the others, including those in the Trash.
    missing: u64,
    trashed: Option<(MailboxId, UidSet)>,
}

/// The messages of one command. Either all of them are in the history, or none.
#[derive(Default)]
struct Additions {
    new: Vec<NewMessage>,
    deleted: Vec<(EmailId, Flags)>,
    blobs: Vec<NewBlob>,
    bytes: u64,
}

impl Restorer<'_> {
    pub(super) fn require_room(&self) -> Result<(), Error> {
        self.run.repository.tick()?;
        if self.live.mail.accepts_mail() { Ok(()) } else { Err(MailError::DiskFull.into()) }
    }

    pub(super) fn execute(
        &self,
        at: AccountRef,
        action: Action,
        blobs: Vec<NewBlob>,
    ) -> Result<Response, Error> {
        if self.dry_run {
            return Ok(Response::Done);
        }
        self.require_room()?;
        let mail = &self.live.mail;
        let response = match mail.locator().awaits_data(at.account) {
            true => self.live.wait(mail.shards().mailbox(at, action, blobs))??,
            false => self.live.wait(mail.execute(at, action, blobs))??.1,
        };
        match response {
            Response::Refused(refusal) => Err(MailError::Refused(refusal).into()),
            response => Ok(response),
        }
    }

    /// An operator's restore may exceed the quota.
    pub(super) fn quota(&self, at: AccountRef) -> Option<u64> {
        self.by.only.and_then(|_| self.live.mail.quota(at.account))
    }

    /// Restores the shard's half of an account. In a dry run, the account need not exist.
    pub(super) fn mail(&self, part: &Part, account: AccountId, selection: &Selection) -> Result<(), Error> {
        let awaits_data = self.live.mail.locator().awaits_data(account);
        match self.live.mail.account_ref(account) {
            _ if awaits_data && !selection.is_whole_account() => Err(MailError::AwaitingData(account).into()),
            Some(at) if !awaits_data => self.merge(part, at, selection),
            _ if awaits_data || self.dry_run => self.install(Some(part), account),
            _ => Err(Error::Invalid("the account to restore into has no mailbox".to_owned())),
        }
    }

    pub(super) fn merge(&self, part: &Part, at: AccountRef, selection: &Selection) -> Result<(), Error> {
        let store = &self.run.cache.store;
        let old = self.stage_part(part)?;
        self.execute(at, Action::Ensure, Vec::new())?;
        let now = self.stage_live(at)?;
        let mut walk = Walk::new(self.run);
        let view = |staged: &Staged| AccountView::new(store.view(), staged.at);
        let Some((saved, live)) = view(&old)?.zip(view(&now)?) else { return Ok(()) };
        // An imported account has another ID.
        let is_own = part.account.is_some_and(|(id, _)| id == at.account.0)
            || (live.row().epoch_ms > 0 && live.row().created_ms == saved.row().created_ms);
        let matching = Matching::new(store, &now, is_own && selection.beside.is_none())?;
        let folders = matching.folders(&old, selection)?;
        if let Some(name) = selection.folder.as_ref().filter(|_| folders.is_empty()) {
            return Err(no_folder(name, &self.manifest));
        }
        let uids = UidSet::from_runs(selection.uids.iter().copied());
        let plans = folders.iter().map(|folder| self.select(&old, &matching, folder, &uids, &mut walk));
        let plans = plans.collect::<Result<Vec<_>, _>>()?;
        if self.dry_run {
            self.run.progress.lock().messages += plans.iter().map(|plan| plan.missing).sum::<u64>();
        } else {
            let current = Current { at, staged: now.at };
            match selection.folder {
                Some(_) => {
                    folders.iter().try_for_each(|folder| self.heal_folder(folder.from, &uids, current))?
                }
                None => self.heal_account(&old, current)?,
            }
            let spool = self.spool(&old, &mut walk)?;
            walk.report(std::slice::from_ref(part));
            // A deleted folder does not return if all of its messages are in others.
            for (folder, plan) in
                folders.iter().zip(plans).filter(|(_, plan)| plan.missing > 0 || plan.present == 0)
            {
                let to = folder.to.map_or_else(|| self.create(at, folder, selection.beside.is_none()), Ok)?;
                self.append(part, (&old, &spool), &matching, folder, at.mailbox(to))?;
                plan.trashed.map_or(Ok(()), |(trash, uids)| self.move_back(at.mailbox(trash), uids, to))?;
            }
        }
        // Mail that is put beside that of another account comes without the contacts.
        if selection.is_whole_account() || (is_own && selection.folder.is_none()) {
            self.documents(part, [&saved, &live], at, selection.beside.as_ref())?;
        }
        Ok(())
    }

    /// Replaces the blobs of the account that a node holds corrupt or missing.
    fn heal_account(&self, old: &Staged, current: Current) -> Result<(), Error> {
        let range = backup::account_range(old.at);
        let rows = self.run.cache.store.scan(Family::Row, range, Direction::Forward)?;
        let hashes = rows.filter_map(|row| row.map(|row| backup::blob_of(&row.key, &row.value)).transpose());
        crate::heal::blobs(self.run, self.live, current, hashes.map(|hash| hash.map_err(Error::from)))
    }

    /// Replaces the corrupt or missing blobs of some messages, or of a whole folder if `uids` is empty.
    fn heal_folder(&self, folder: MailboxRef, uids: &UidSet, current: Current) -> Result<(), Error> {
        let all = read::messages(&self.run.cache.store, folder, Uid::MIN..=Uid::MAX)?;
        let selected =
            all.filter(|one| uids.is_empty() || !matches!(one, Ok(one) if !uids.contains(one.uid)));
        crate::heal::blobs(self.run, self.live, current, selected.map(|one| Ok::<_, Error>(one?.row.blob)))
    }

    /// Marks the messages that the destination lacks, and asks for their blobs.
    fn select(
        &self,
        old: &Staged,
        matching: &Matching<'_>,
        folder: &Folder,
        uids: &UidSet,
        walk: &mut Walk<'_>,
    ) -> Result<Plan, Error> {
        let store = &self.run.cache.store;
        let number = folder.from.mailbox.0;
        let mut buffer = Buffer::new(store);
        let mut unknown = uids.clone();
        let mut plan = Plan::default();
        for message in read::messages(store, folder.from, Uid::MIN..=Uid::MAX)? {
            let message = message?;
            if !uids.is_empty() && !unknown.remove(message.uid) {
                continue;
            }
            match matching.find(folder, &message)? {
                Found::Present => plan.present += 1,
                Found::Trashed(trash, uid) => {
                    plan.missing += 1;
                    plan.trashed.get_or_insert((trash, UidSet::new())).1.insert(uid);
                }
                Found::Absent => {
                    plan.missing += 1;
                    buffer.batch()?.put(SCRATCH, old.key(WANTED).u32(number).u32(message.uid.value()), []);
                    walk.want_blob(0, &message.row.blob.0)?;
                }
            }
        }
        if let Some(uid) = unknown.first() {
            return Err(Error::NotFound(format!(
                "'{}' has no UID {uid} in the backup {}",
                folder.listed.name, self.manifest.id
            )));
        }
        self.run.progress.lock().present += plan.present;
        buffer.flush().map(|()| plan)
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
                let names = self.live.wait(self.live.mail.mailbox_names(at))??;
                let found = names.into_iter().find(|(_, name)| *name == folder.name);
                Ok(found.ok_or(MailError::Refused(Refusal::NoMailbox))?.0)
            }
            Err(error) => Err(error),
        }
    }

    fn move_back(&self, trash: MailboxRef, mut rest: UidSet, to: MailboxId) -> Result<(), Error> {
        while !rest.is_empty() {
            let uids = rest.split_off_first(MOVED_MAX);
            let count = u64::from(uids.len());
            let action = Action::Move { from: trash.mailbox, to, uids, require_all: true };
            self.execute(trash.owner(), action, Vec::new())?;
            self.run.progress.lock().messages += count;
        }
        Ok(())
    }

    fn append(
        &self,
        part: &Part,
        (old, spool): (&Staged, &Spool<'_>),
        matching: &Matching<'_>,
        folder: &Folder,
        to: MailboxRef,
    ) -> Result<(), Error> {
        let store = &self.run.cache.store;
        let mut next = Additions::default();
        let keywords = read::keywords(store, folder.from)?;
        let limits = self.by.only.and_then(|account| self.live.mail.entry_limits(account));
        let (messages_max, bytes_max) = limits.unwrap_or((COMMAND_MESSAGES, COMMAND_BYTES));
        for message in read::messages(store, folder.from, Uid::MIN..=Uid::MAX)? {
            let message @ read::Message { uid, row } = message?;
            let key = old.key(WANTED).u32(folder.from.mailbox.0).u32(uid.value()).build();
            if store.read(SCRATCH, &key)?.is_none() {
                continue;
            }
            let Some(blob) = spool.get(row.blob, row.size)? else {
                self.run.problem(format!("{}, {}, UID {uid}", part.name, folder.listed.name), "not restored");
                continue;
            };
            let deleted = matching.find_deleted(&message)?.filter(|_| !folder.name.is_hidden());
            let is_full = next.blobs.len() >= messages_max || next.bytes >= bytes_max;
            if is_full || deleted.is_some() == next.deleted.is_empty() {
                self.add(folder, to, std::mem::take(&mut next))?;
            }
            // With `\Deleted`, the next EXPUNGE would remove the message again.
            let system = row.flags.without(SystemFlags::DELETED);
            let flags = Flags { system, keywords: keywords.names(row.keywords).cloned().collect() };
            match deleted {
                Some(email) => next.deleted.push((email, flags)),
                None => next.new.push(NewMessage::of(&blob, flags, Some(row.internal_date_ms))?),
            }
            next.blobs.push(blob);
            next.bytes += row.size;
        }
        self.add(folder, to, next)
    }

    fn add(&self, folder: &Folder, to: MailboxRef, additions: Additions) -> Result<(), Error> {
        let Additions { new, deleted, mut blobs, .. } = additions;
        let count = blobs.len() as u64;
        let quota = self.quota(to.owner());
        blobs.sort_by_key(NewBlob::hash);
        blobs.dedup_by_key(|blob| blob.hash());
        let action = if !deleted.is_empty() {
            let mailboxes = vec![(folder.name.clone(), deleted)];
            Action::History(HistoryAction::Restore { mailboxes, reset_flags: false, quota })
        } else if !new.is_empty() {
            Action::Append { mailbox: to.mailbox, messages: new, quota }
        } else {
            return Ok(());
        };
        let added = match self.execute(to.owner(), action, blobs)? {
            Response::History(outcome) => outcome.messages,
            _ => count,
        };
        self.run.progress.lock().messages += added;
        if added < count {
            self.run.problem(&folder.name, "the history changed meanwhile; repeat the restore");
        }
        Ok(())
    }
}
