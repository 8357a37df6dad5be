//! Compares an account in a backup with a live one: folders by ID, and messages by content.
//!
//! Each live message stands for at most one message of the backup. Those in the same folder are paired
//! first. When an account is restored in place, the others are then sought in all of its folders.

use super::mail::Selection;
use super::stage::Staged;
use crate::Error;
use crate::cache::{Buffer, SCRATCH};
use estafette_mailbox::read::{self, Listed, Message};
use estafette_mailbox::{MailboxName, MailboxRef, SpecialUse, backup};
use estafette_storage::{Batch, Direction, Key, Read, Store, count};
use estafette_types::{EmailId, MailboxId, Uid};
use std::collections::BTreeMap;

/// Blob and live folder → the number of its copies there that no message has claimed yet.
const PRESENT: u8 = 1;
/// Folder and UID of a message of the backup that its own folder still has.
const PAIRED: u8 = 2;
/// Blob and UID of a message in the live Trash.
const TRASHED: u8 = 3;
/// Blob, date and ID of a deleted email in the live history.
const DELETED: u8 = 4;

/// A folder of the backup, and its destination.
pub(super) struct Folder {
    pub(super) listed: Listed,
    pub(super) from: MailboxRef,
    /// The present name of the destination.
    pub(super) name: MailboxName,
    /// The destination, if it exists.
    pub(super) to: Option<MailboxId>,
}

/// The place of a message of the backup in the live account.
pub(super) enum Found {
    Present,
    /// It was moved to this mailbox and UID.
    Trashed(MailboxId, Uid),
    Absent,
}

/// The live messages that no message of the backup has claimed yet.
pub(super) struct Matching<'a> {
    store: &'a Store,
    now: &'a Staged,
    live: BTreeMap<MailboxId, Listed>,
    /// Whether the account is restored into itself, and each folder to its own place.
    is_in_place: bool,
}

impl<'a> Matching<'a> {
    pub(super) fn new(store: &'a Store, now: &'a Staged, is_in_place: bool) -> Result<Matching<'a>, Error> {
        let mut buffer = Buffer::new(store);
        let mut live = BTreeMap::new();
        for listed in read::mailboxes(store, now.at)? {
            let Some((at, _)) = listed.mailbox else { continue };
            for message in read::messages(store, at, Uid::MIN..=Uid::MAX)? {
                let Message { uid, row } = message?;
                let batch = buffer.batch()?;
                batch.merge_add(SCRATCH, now.key(PRESENT).bytes(&row.blob.0).u32(at.mailbox.0).build(), 1);
                if listed.special_use == Some(SpecialUse::Trash) {
                    batch.put(SCRATCH, now.key(TRASHED).bytes(&row.blob.0).u32(uid.value()), []);
                }
            }
            live.insert(at.mailbox, listed);
        }
        for deleted in backup::deleted_emails(store, now.at)?.take_while(|_| is_in_place) {
            let (id, content) = deleted?;
            let key = now.key(DELETED).bytes(&content.blob.0).bytes(&content.received_ms.to_be_bytes());
            buffer.batch()?.put(SCRATCH, key.bytes(&id.0.to_be_bytes()), []);
        }
        buffer.flush()?;
        Ok(Matching { store, now, live, is_in_place })
    }

    /// Finds the destinations of the selected folders, parents first, and pairs the messages that are there.
    pub(super) fn folders(&self, old: &Staged, selection: &Selection) -> Result<Vec<Folder>, Error> {
        let mut folders = Vec::new();
        let mut names = BTreeMap::new();
        for listed in read::mailboxes(self.store, old.at)? {
            let is_selected = selection.includes(&listed.name);
            let Some((from, _)) = listed.mailbox.filter(|_| is_selected || self.is_in_place) else {
                continue;
            };
            let name = match &selection.beside {
                Some(parent) => MailboxName::parse(&format!("{parent}/{}", listed.name))
                    .map_err(|error| Error::Invalid(format!("'{parent}/{}': {error}", listed.name)))?,
                None => self.present_name(&listed, &names),
            };
            names.insert(listed.name.clone(), name.clone());
            let to = read::mailbox_by_name(self.store, self.now.at, &name)?.map(|(at, _)| at.mailbox);
            to.map_or(Ok(()), |to| self.pair(from, to))?;
            // File names are unique, so old files are not merged with those that the account has now.
            if is_selected && !(name.is_hidden() && to.is_some()) {
                folders.push(Folder { listed, from, name, to });
            }
        }
        Ok(folders)
    }

    /// Follows a rename of the folder. A deleted folder follows its parent, whose new name is in `names`.
    fn present_name(&self, old: &Listed, names: &BTreeMap<MailboxName, MailboxName>) -> MailboxName {
        let created_ms = |listed: &Listed| listed.mailbox.map(|(_, row)| row.created_ms);
        let same = old.mailbox.and_then(|(at, _)| self.live.get(&at.mailbox));
        if let Some(same) = same.filter(|same| self.is_in_place && created_ms(same) == created_ms(old)) {
            return same.name.clone();
        }
        let mut parents = std::iter::successors(old.name.parent(), MailboxName::parent);
        let moved = parents.find_map(|parent| old.name.moved(&parent, names.get(&parent)?).ok());
        moved.unwrap_or_else(|| old.name.clone())
    }

    fn paired(&self, from: MailboxRef, uid: Uid) -> Key {
        self.now.key(PAIRED).u32(from.mailbox.0).u32(uid.value())
    }

    fn pair(&self, from: MailboxRef, to: MailboxId) -> Result<(), Error> {
        let mut buffer = Buffer::new(self.store);
        for message in read::messages(self.store, from, Uid::MIN..=Uid::MAX)? {
            let message = message?;
            if self.claim(&message, to)? {
                buffer.batch()?.put(SCRATCH, self.paired(from, message.uid), []);
            }
        }
        buffer.flush()
    }

    fn claim(&self, message: &Message, mailbox: MailboxId) -> Result<bool, Error> {
        let key = self.now.key(PRESENT).bytes(&message.row.blob.0).u32(mailbox.0).build();
        let copies = self.store.read(SCRATCH, &key)?.and_then(|copies| count::decode(&copies));
        let is_there = copies.is_some_and(|copies| copies > 0);
        if is_there {
            let mut claim = Batch::new();
            claim.merge_add(SCRATCH, key, -1);
            self.store.apply_batch(claim)?;
        }
        Ok(is_there)
    }

    /// Finds and claims the live copy of a message. Call this once for each message.
    pub(super) fn find(&self, folder: &Folder, message: &Message) -> Result<Found, Error> {
        if self.store.read(SCRATCH, &self.paired(folder.from, message.uid).build())?.is_some() {
            return Ok(Found::Present);
        }
        if !self.is_in_place || folder.name.is_hidden() {
            return Ok(Found::Absent);
        }
        let blob = &message.row.blob.0;
        let mut trash = None;
        for row in self.store.scan(SCRATCH, self.now.key(PRESENT).bytes(blob).range(), Direction::Forward)? {
            let id = row?.key.last_chunk().map(|id| MailboxId(u32::from_be_bytes(*id)));
            let Some((&id, listed)) = id.and_then(|id| self.live.get_key_value(&id)) else { continue };
            if listed.special_use == Some(SpecialUse::Trash) {
                trash = Some(id);
            } else if self.may_have_moved(folder, message, id, listed)? && self.claim(message, id)? {
                return Ok(Found::Present);
            }
        }
        if let Some(trash) = trash
            && self.claim(message, trash)?
            && let Some(uid) = self.now.take(self.now.key(TRASHED).bytes(blob))?
            && let Some(uid) = Uid::new(u32::from_be_bytes(uid))
        {
            return Ok(Found::Trashed(trash, uid));
        }
        Ok(Found::Absent)
    }

    /// A copy does not count if it is hidden, or if a restore has put it beside its folder.
    fn may_have_moved(
        &self,
        folder: &Folder,
        message: &Message,
        id: MailboxId,
        to: &Listed,
    ) -> Result<bool, Error> {
        if !to.name.as_str().ends_with(&format!("/{}", folder.listed.name)) {
            return Ok(!to.name.is_hidden());
        }
        let email = read::email(self.store, self.now.at, message.row.email)?;
        Ok(email.is_some_and(|email| email.copies.iter().any(|copy| copy.mailbox == id)))
    }

    /// Finds and claims the deleted email that the history keeps of a message.
    pub(super) fn find_deleted(&self, Message { row, .. }: &Message) -> Result<Option<EmailId>, Error> {
        let key = self.now.key(DELETED).bytes(&row.blob.0).bytes(&row.internal_date_ms.to_be_bytes());
        Ok(self.now.take(key)?.map(|id| EmailId(u64::from_be_bytes(id))))
    }
}
