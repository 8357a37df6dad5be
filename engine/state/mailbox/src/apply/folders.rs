//! Commands on the mailbox hierarchy: Create, Delete, Rename, Subscribe and SetSpecialUse.
//!
//! Invariant: every ancestor of a name exists, as a mailbox or as a `\Noselect` placeholder.

use super::{Abort, Applier};
use crate::command::{COMMAND_MESSAGES_MAX, MAILBOXES_MAX, Refusal, Response, SUBSCRIPTIONS_MAX};
use crate::key::{HISTORY, Kind, MailboxRef, after};
use crate::read;
use crate::rows::{MailboxRow, NameRow, SpecialUse};
use crate::watch::Notification;
use estafette_record::format::FORMAT_V0_2;
use estafette_types::{MailboxId, UidValidity};
use estafette_types::{MailboxName, SEPARATOR};
use std::num::NonZeroU32;

/// [`COMMAND_MESSAGES_MAX`] as a number of UIDs.
const COMMAND_UIDS_MAX: u32 = 2048;
const _: () = assert!(COMMAND_UIDS_MAX as usize == COMMAND_MESSAGES_MAX);

impl Applier<'_> {
    /// Creates INBOX, Drafts, Sent, Junk and Trash, and subscribes to them.
    pub(super) fn create_default_mailboxes(&mut self) -> Result<(), Abort> {
        self.new_mailbox(&MailboxName::inbox(), None)?;
        self.set_subscribed(&MailboxName::inbox(), true)?;
        for special_use in SpecialUse::DEFAULTS {
            if let Ok(name) = MailboxName::parse(special_use.default_name()) {
                self.new_mailbox(&name, Some(special_use))?;
                self.set_subscribed(&name, true)?;
            }
        }
        Ok(())
    }

    pub(super) fn create(
        &mut self,
        name: &MailboxName,
        special_use: Option<SpecialUse>,
    ) -> Result<Response, Abort> {
        let (at, row) = self.create_checked(name, special_use)?;
        Ok(Response::Created { mailbox: at.mailbox, uid_validity: row.uid_validity })
    }

    /// Creates a mailbox unless its name or its special use is taken.
    pub(super) fn create_checked(
        &mut self,
        name: &MailboxName,
        special_use: Option<SpecialUse>,
    ) -> Result<(MailboxRef, MailboxRow), Abort> {
        if self.name_row(name)?.is_some_and(|row| row.mailbox.is_some()) {
            return Err(Refusal::Exists.into());
        }
        self.check_use_free(special_use)?;
        self.make(name, special_use)
    }

    pub(super) fn delete(&mut self, name: &MailboxName) -> Result<Response, Abort> {
        if name.is_inbox() {
            return Err(Refusal::Inbox.into());
        }
        let row = self.name_row(name)?.ok_or(Refusal::NoMailbox)?;
        let has_children = self.has_children(name)?;
        let Some(id) = row.mailbox else {
            if has_children {
                return Err(Refusal::HasChildren.into());
            }
            self.remove_name(name)?;
            return Ok(Response::Purged { more: false });
        };
        let open = self.open(id)?;
        self.deleted_mailboxes.insert(id, (open.row.created_ms, read::keywords(&*self.tx, open.at)?));
        self.account.bytes = self.account.bytes.saturating_sub(open.row.bytes);
        self.account.messages = self.account.messages.saturating_sub(u64::from(open.row.exists));
        if has_children {
            self.put_name(name, NameRow { mailbox: None, special_use: None })?;
            if row.special_use.is_some() {
                self.mark_family(name)?;
            }
        } else {
            self.remove_name(name)?;
        }
        self.remove_row(open.at.key(Kind::Mailbox, &[]));
        self.notify(Notification::of_mailbox(open.at, Notification::GONE));
        self.remove_annotations(id)?;
        let done = self.purge_mailbox(id)?;
        if !done {
            self.put(self.at.key(Kind::Purging, &id.0.to_be_bytes()), vec![1]);
        }
        Ok(Response::Purged { more: !done })
    }

    pub(super) fn rename(&mut self, from: &MailboxName, to: &MailboxName) -> Result<Response, Abort> {
        let row = self.name_row(from)?.ok_or(Refusal::NoMailbox)?;
        if self.name_row(to)?.is_some() {
            return Err(Refusal::Exists.into());
        }
        if to.is_hidden() {
            return Err(Refusal::BadName.into());
        }
        if from.is_inbox() {
            return self.rename_inbox(row, to);
        }
        if to.is_below(from) || from.is_hidden() {
            return Err(Refusal::BadName.into());
        }
        self.make_parents(to)?;
        let family = read::names(&*self.tx, self.at)?;
        for (name, row) in family {
            if name != *from && !name.is_below(from) {
                continue;
            }
            let new = name.moved(from, to).map_err(|_| Refusal::BadName)?;
            self.remove_name(&name)?;
            self.put_name(&new, row)?;
            self.mark_renamed(row)?;
            self.account.mailboxes = self.account.mailboxes.saturating_add(1);
            if self.is_subscribed(&name)? {
                self.set_subscribed(&name, false)?;
                self.set_subscribed(&new, true)?;
            }
        }
        Ok(Response::Done)
    }

    /// Moves the messages to a new mailbox. INBOX remains, so its sessions see them expunged
    /// (RFC 9051 §6.3.6).
    fn rename_inbox(&mut self, row: NameRow, to: &MailboxName) -> Result<Response, Abort> {
        let from = row.mailbox.ok_or(Refusal::NoMailbox)?;
        let (new, _) = self.make(to, None)?;
        self.copy_annotations(from, new.mailbox)?;
        let mut rest = read::uids(&*self.tx, self.at.mailbox(from))?;
        self.move_(from, new.mailbox, &rest.split_off_first(COMMAND_UIDS_MAX))?;
        if rest.is_empty() {
            return Ok(Response::Done);
        }
        Ok(Response::Moving { from, to: new.mailbox, rest })
    }

    pub(super) fn subscribe(&mut self, name: &MailboxName, subscribed: bool) -> Result<Response, Abort> {
        if subscribed == self.is_subscribed(name)? {
            return Ok(Response::Done);
        }
        if subscribed {
            let range = self.at.kind_range(Kind::Subscription);
            if read::scan(&*self.tx, range)?.take(SUBSCRIPTIONS_MAX).count() == SUBSCRIPTIONS_MAX {
                return Err(Refusal::TooManyMailboxes.into());
            }
        }
        self.set_subscribed(name, subscribed)?;
        Ok(Response::Done)
    }

    pub(super) fn set_special_use(
        &mut self,
        name: &MailboxName,
        special_use: Option<SpecialUse>,
    ) -> Result<Response, Abort> {
        let row = self.name_row(name)?.filter(|row| row.mailbox.is_some()).ok_or(Refusal::NoMailbox)?;
        if row.special_use == special_use {
            return Ok(Response::Done);
        }
        if name.is_inbox() {
            return Err(Refusal::Inbox.into());
        }
        self.check_use_free(special_use)?;
        self.put_name(name, NameRow { special_use, ..row })?;
        self.mark_family(name)?;
        Ok(Response::Done)
    }

    /// Restarts the retention time in and below a name that has gained or lost a special use.
    fn mark_family(&mut self, name: &MailboxName) -> Result<(), Abort> {
        for (other, row) in read::names(&*self.tx, self.at)? {
            if other == *name || other.is_below(name) {
                self.mark_renamed(row)?;
            }
        }
        Ok(())
    }

    /// Restarts the retention time of a mailbox's messages, because another rule may now cover them. Apps
    /// delete a folder by moving it below Trash.
    fn mark_renamed(&mut self, name: NameRow) -> Result<(), Abort> {
        let Some(id) = name.mailbox else { return Ok(()) };
        if self.cluster_format < FORMAT_V0_2 {
            return Ok(());
        }
        let open = self.open(id)?;
        if open.row.exists > 0 {
            let row = MailboxRow { renamed_ms: self.context.time_ms, ..open.row };
            self.put(open.at.key(Kind::Mailbox, &[]), row.encode());
        }
        Ok(())
    }

    /// INBOX, which always exists.
    pub(super) fn inbox(&mut self) -> Result<MailboxId, Abort> {
        Ok(self.mailbox_named(&MailboxName::inbox())?.ok_or(Refusal::NoMailbox)?)
    }

    /// Looks up a mailbox by name. A placeholder gives `None`.
    pub(super) fn mailbox_named(&self, name: &MailboxName) -> Result<Option<MailboxId>, Abort> {
        Ok(self.name_row(name)?.and_then(|row| row.mailbox))
    }

    /// Looks up a mailbox by name; creates and subscribes to it if it does not exist.
    pub(super) fn mailbox_or_create(&mut self, name: &MailboxName) -> Result<MailboxId, Abort> {
        if let Some(found) = self.mailbox_named(name)? {
            return Ok(found);
        }
        let (at, _) = self.make(name, None)?;
        self.set_subscribed(name, true)?;
        Ok(at.mailbox)
    }

    /// Returns the mailbox with a special use. If there is none, the mailbox with the default name
    /// is created or adopted.
    pub(super) fn mailbox_for(&mut self, special_use: SpecialUse) -> Result<MailboxId, Abort> {
        let name = MailboxName::parse(special_use.default_name()).map_err(|_| Refusal::BadName)?;
        let is_for = |row: &NameRow| row.special_use == Some(special_use);
        // The mailbox usually has its default name, which avoids reading all names.
        let mut found = self.name_row(&name)?.filter(is_for);
        if found.is_none() {
            found = read::names(&*self.tx, self.at)?.into_iter().map(|(_, row)| row).find(is_for);
        }
        if let Some(id) = found.and_then(|row| row.mailbox) {
            return Ok(id);
        }
        let id = self.mailbox_or_create(&name)?;
        if self.name_row(&name)?.is_some_and(|row| row.special_use.is_none()) {
            self.put_name(&name, NameRow { mailbox: Some(id), special_use: Some(special_use) })?;
            self.mark_family(&name)?;
        }
        Ok(id)
    }

    /// Creates a mailbox and its missing ancestors. The name must be unused or a placeholder.
    fn make(
        &mut self,
        name: &MailboxName,
        special_use: Option<SpecialUse>,
    ) -> Result<(MailboxRef, MailboxRow), Abort> {
        self.make_parents(name)?;
        self.check_mailbox_limit()?;
        if self.name_row(name)?.is_some() {
            self.remove_name(name)?;
            if special_use.is_some() {
                self.mark_family(name)?;
            }
        }
        self.new_mailbox(name, special_use)
    }

    fn make_parents(&mut self, name: &MailboxName) -> Result<(), Abort> {
        let parents = std::iter::successors(name.parent(), MailboxName::parent).collect::<Vec<_>>();
        for parent in parents.into_iter().rev() {
            if self.name_row(&parent)?.is_none() {
                self.check_mailbox_limit()?;
                self.new_mailbox(&parent, None)?;
            }
        }
        Ok(())
    }

    /// A new, empty mailbox under a name that is not in use.
    fn new_mailbox(
        &mut self,
        name: &MailboxName,
        special_use: Option<SpecialUse>,
    ) -> Result<(MailboxRef, MailboxRow), Abort> {
        // A UIDVALIDITY is never reused, so an account that has had the last one gets no further mailbox.
        let unused = self.account.last_uid_validity.checked_add(1).ok_or(Refusal::TooManyMailboxes)?;
        let id = self.account.next_mailbox;
        self.account.next_mailbox = MailboxId(id.0.saturating_add(1));
        let seconds = u32::try_from(self.context.time_ms / 1000).unwrap_or(u32::MAX);
        let validity = seconds.max(unused);
        self.account.last_uid_validity = validity;
        let validity = UidValidity(NonZeroU32::new(validity).unwrap_or(NonZeroU32::MIN));
        let at = self.at.mailbox(id);
        let row = MailboxRow { hidden: name.is_hidden(), ..MailboxRow::new(validity, self.context.time_ms) };
        self.put(at.key(Kind::Mailbox, &[]), row.encode());
        self.put_name(name, NameRow { mailbox: Some(id), special_use })?;
        self.account.mailboxes = self.account.mailboxes.saturating_add(1);
        Ok((at, row))
    }

    fn check_mailbox_limit(&self) -> Result<(), Abort> {
        let full = self.account.mailboxes >= MAILBOXES_MAX || self.account.next_mailbox >= HISTORY;
        if full { Err(Refusal::TooManyMailboxes.into()) } else { Ok(()) }
    }

    fn check_use_free(&self, special_use: Option<SpecialUse>) -> Result<(), Abort> {
        if special_use.is_none() {
            return Ok(());
        }
        let names = read::names(&*self.tx, self.at)?;
        let taken = names.iter().any(|(_, row)| row.special_use == special_use);
        if taken { Err(Refusal::UseTaken.into()) } else { Ok(()) }
    }

    pub(super) fn has_children(&self, name: &MailboxName) -> Result<bool, Abort> {
        let start = self.at.key(Kind::Name, format!("{name}{SEPARATOR}").as_bytes());
        Ok(read::scan(&*self.tx, start.clone()..after(start))?.next().transpose()?.is_some())
    }

    pub(super) fn name_row(&self, name: &MailboxName) -> Result<Option<NameRow>, Abort> {
        Ok(read::name(&*self.tx, self.at, name)?)
    }

    /// Keeps the old values of a name for the change log. Call this before writing them.
    fn touch_name(&mut self, name: &MailboxName) -> Result<(), Abort> {
        if !self.pending.names.contains_key(name) {
            let old = (self.name_row(name)?, self.is_subscribed(name)?);
            self.pending.names.insert(name.clone(), old);
        }
        self.notify(Notification::of_names(self.at));
        Ok(())
    }

    fn put_name(&mut self, name: &MailboxName, row: NameRow) -> Result<(), Abort> {
        self.touch_name(name)?;
        self.put(self.at.key(Kind::Name, name.as_str().as_bytes()), row.encode());
        Ok(())
    }

    pub(super) fn remove_name(&mut self, name: &MailboxName) -> Result<(), Abort> {
        self.touch_name(name)?;
        self.remove_row(self.at.key(Kind::Name, name.as_str().as_bytes()));
        self.account.mailboxes = self.account.mailboxes.saturating_sub(1);
        Ok(())
    }

    pub(super) fn is_subscribed(&self, name: &MailboxName) -> Result<bool, Abort> {
        let key = self.at.key(Kind::Subscription, name.as_str().as_bytes());
        Ok(read::row(&*self.tx, Kind::Subscription, key, |_| Some(()))?.is_some())
    }

    fn set_subscribed(&mut self, name: &MailboxName, subscribed: bool) -> Result<(), Abort> {
        self.touch_name(name)?;
        let key = self.at.key(Kind::Subscription, name.as_str().as_bytes());
        if subscribed {
            self.put(key, vec![1]);
        } else {
            self.remove_row(key);
        }
        Ok(())
    }
}
