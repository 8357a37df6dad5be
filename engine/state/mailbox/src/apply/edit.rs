//! Applies [`Edit`]s. Each is settled on its own, so that a rejected one can be rolled back and the
//! next one reads its effect from the rows.

use super::add::Arriving;
use super::index::Pending;
use super::{Abort, Applier, BlobRefs};
use crate::command::{FlagChange, NewMessage, Refusal, Response};
use crate::edit::{EDITS_MAX, Edit, Edited, Outcome, Patch};
use crate::email::EMAIL_COPIES_MAX;
use crate::flags::{Flags, SystemFlags};
use crate::key::Kind;
use crate::log::{Change, DataType, Event, States};
use crate::read;
use crate::rows::{MailboxRow, SpecialUse};
use crate::view::{Email, split_path, visible_email};
use estafette_types::{EmailId, MailboxId, MailboxName, SEPARATOR, Uid, UidSet};
use std::collections::{BTreeMap, BTreeSet};

/// The full names of the mailboxes that JMAP shows.
struct Paths(BTreeMap<MailboxName, MailboxId>);

impl Paths {
    fn of(&self, id: MailboxId) -> Option<&MailboxName> {
        self.0.iter().find(|(_, known)| **known == id).map(|(path, _)| path)
    }

    fn join(&self, parent: Option<MailboxId>, name: &str) -> Result<MailboxName, Refusal> {
        let path = match parent {
            Some(parent) => format!("{}{SEPARATOR}{name}", self.of(parent).ok_or(Refusal::NoMailbox)?),
            None => name.to_owned(),
        };
        MailboxName::parse(&path).map_err(|_| Refusal::BadName)
    }
}

impl Applier<'_> {
    pub(super) fn edit(
        &mut self,
        if_state: Option<(DataType, u64)>,
        edits: &[Edit],
        quota: Option<u64>,
    ) -> Result<Response, Abort> {
        if edits.iter().map(Edit::weight).sum::<usize>() > EDITS_MAX {
            return Err(Refusal::TooMuch.into());
        }
        // The default mailboxes of a new account are pending.
        self.settle()?;
        self.write_log()?;
        let before = States::from(&self.account.log);
        if if_state.is_some_and(|(of, state)| before.of(of) != state) {
            return Err(Refusal::StateMismatch.into());
        }
        let outcomes = edits.iter().map(|edit| self.attempt(edit, quota)).collect::<Result<_, _>>()?;
        self.write_log()?;
        let (after, must_purge) = (States::from(&self.account.log), self.purge_budget == 0);
        Ok(Response::Edited(Box::new(Edited { before, after, outcomes, must_purge })))
    }

    fn attempt(&mut self, edit: &Edit, quota: Option<u64>) -> Result<Outcome, Abort> {
        let (savepoint, account) = (self.tx.savepoint(), self.account);
        let (changes, notifications) = (self.changes.len(), self.notifications.len());
        match self.edit_one(edit, quota) {
            Ok(outcome) => self.settle().map(|()| outcome),
            Err(Abort::Refused(refusal)) => {
                self.tx.rollback_to(savepoint);
                (self.account, self.pending) = (account, Pending::default());
                self.changes.truncate(changes);
                self.notifications.truncate(notifications);
                Ok(Outcome::Refused(refusal))
            }
            Err(failed) => Err(failed),
        }
    }

    fn edit_one(&mut self, edit: &Edit, quota: Option<u64>) -> Result<Outcome, Abort> {
        match edit {
            Edit::CreateEmail { message, mailboxes } => return self.create_email(message, mailboxes, quota),
            Edit::UpdateEmail { id, flags, mailboxes } => self.update_email(*id, flags, mailboxes, quota)?,
            Edit::DestroyEmail { id } => {
                for (mailbox, uids) in by_mailbox(&self.visible(*id)?.copies) {
                    self.expunge(mailbox, &uids, false)?;
                }
            }
            Edit::CreateMailbox { parent, name, special_use, subscribed, sort_order } => {
                let path = self.paths()?.join(*parent, one_level(name)?)?;
                let (at, _) = self.create_checked(&path, *special_use)?;
                self.update_mailbox(at.mailbox, &path, None, Some(*subscribed), Some(*sort_order))?;
                return Ok(Outcome::Mailbox(at.mailbox));
            }
            Edit::UpdateMailbox { id, parent, name, special_use, subscribed, sort_order } => {
                let path = self.move_mailbox(*id, *parent, name.as_deref())?;
                self.update_mailbox(*id, &path, *special_use, *subscribed, *sort_order)?;
            }
            Edit::DestroyMailbox { id, with_emails } => self.destroy_mailbox(*id, *with_emails)?,
            Edit::PutObject { kind, id, object } => self.put_object(*kind, *id, object, quota)?,
            Edit::DestroyObject { kind, id } => {
                let old = read::object(&*self.tx, self.at, *kind, *id)?.ok_or(Refusal::NotFound)?;
                self.remove_object(*kind, *id, &old);
            }
        }
        Ok(Outcome::Done)
    }

    fn visible(&self, id: EmailId) -> Result<Email, Abort> {
        Ok(visible_email(&*self.tx, self.at, id)?.ok_or(Refusal::NotFound)?)
    }

    fn create_email(
        &mut self,
        message: &NewMessage,
        mailboxes: &[MailboxId],
        quota: Option<u64>,
    ) -> Result<Outcome, Abort> {
        let mailboxes: BTreeSet<MailboxId> = mailboxes.iter().copied().collect();
        if mailboxes.is_empty() {
            return Err(Refusal::NoMailboxes.into());
        }
        self.check_quota(message.size.saturating_mul(mailboxes.len() as u64), quota)?;
        let (id, thread) = self.register(message)?;
        let flags =
            Flags { system: message.flags.system.without(SystemFlags::DELETED), ..message.flags.clone() };
        mailboxes.into_iter().try_for_each(|mailbox| self.add_copy(id, mailbox, &flags))?;
        Ok(Outcome::Email { id, thread })
    }

    fn update_email(
        &mut self,
        id: EmailId,
        flags: &Patch<Flags>,
        mailboxes: &Patch<Vec<MailboxId>>,
        quota: Option<u64>,
    ) -> Result<(), Abort> {
        let email = self.visible(id)?;
        let (flags, copies) = (patched(email.flags, flags), by_mailbox(&email.copies));
        let stays = |mailbox: &MailboxId| !mailboxes.clear && !mailboxes.remove.contains(mailbox);
        let wanted: BTreeSet<MailboxId> =
            copies.keys().copied().filter(stays).chain(mailboxes.add.iter().copied()).collect();
        if wanted.is_empty() {
            return Err(Refusal::NoMailboxes.into());
        }
        let bytes_before = self.account.bytes;
        for (mailbox, uids) in &copies {
            if wanted.contains(mailbox) {
                self.store(*mailbox, uids, FlagChange::Replace, &flags, None)?;
            } else {
                self.expunge(*mailbox, uids, false)?;
            }
        }
        for mailbox in wanted.into_iter().filter(|mailbox| !copies.contains_key(mailbox)) {
            self.add_copy(id, mailbox, &flags)?;
        }
        // An account that is over quota may still move its mail.
        if self.account.bytes > bytes_before { self.check_quota(0, quota) } else { Ok(()) }
    }

    fn add_copy(&mut self, email: EmailId, mailbox: MailboxId, flags: &Flags) -> Result<(), Abort> {
        let mut open = self.open(mailbox)?;
        if open.row.hidden {
            return Err(Refusal::NoMailbox.into());
        }
        if self.email_row(email)?.copies.len() >= EMAIL_COPIES_MAX {
            return Err(Refusal::TooManyCopies.into());
        }
        let (keywords, room) = self.number_keywords(&mut open, &flags.keywords)?;
        if !room {
            return Err(Refusal::TooManyKeywords.into());
        }
        self.add(&mut open, &[Arriving { email, flags: flags.system, keywords }], BlobRefs::Update)?;
        self.close(open);
        Ok(())
    }

    fn paths(&self) -> Result<Paths, Abort> {
        let names = read::names(&*self.tx, self.at)?.into_iter().filter(|(name, _)| !name.is_hidden());
        Ok(Paths(names.filter_map(|(name, row)| Some((name, row.mailbox?))).collect()))
    }

    /// Renames a mailbox if its parent or name differs, and returns its full name.
    fn move_mailbox(
        &mut self,
        id: MailboxId,
        parent: Option<Option<MailboxId>>,
        name: Option<&str>,
    ) -> Result<MailboxName, Abort> {
        let paths = self.paths()?;
        let from = paths.of(id).ok_or(Refusal::NotFound)?;
        let (old_parent, old_name) = split_path(from, |name| paths.0.get(name).copied());
        let name = name.filter(|name| *name != old_name).map(one_level).transpose()?;
        let to = paths.join(parent.unwrap_or(old_parent), name.unwrap_or(&old_name))?;
        if to != *from {
            if from.is_inbox() {
                return Err(Refusal::Inbox.into());
            }
            // JMAP does not show a placeholder without children, so it must not block its name.
            if self.name_row(&to)?.is_some_and(|row| row.mailbox.is_none()) && !self.has_children(&to)? {
                self.remove_name(&to)?;
            }
            self.rename(from, &to)?;
        }
        Ok(to)
    }

    fn update_mailbox(
        &mut self,
        id: MailboxId,
        path: &MailboxName,
        special_use: Option<Option<SpecialUse>>,
        subscribed: Option<bool>,
        sort_order: Option<u32>,
    ) -> Result<(), Abort> {
        if let Some(special_use) = special_use {
            self.set_special_use(path, special_use)?;
        }
        if let Some(subscribed) = subscribed {
            self.subscribe(path, subscribed)?;
        }
        let open = self.open(id)?;
        if let Some(sort_order) = sort_order.filter(|order| *order != open.row.sort_order) {
            self.put(open.at.key(Kind::Mailbox, &[]), MailboxRow { sort_order, ..open.row }.encode());
            // The creation of a mailbox must be logged before its update.
            self.settle_names()?;
            self.changes.push(Change::Mailbox { id, event: Event::Updated });
        }
        Ok(())
    }

    fn destroy_mailbox(&mut self, id: MailboxId, with_emails: bool) -> Result<(), Abort> {
        let paths = self.paths()?;
        let path = paths.of(id).ok_or(Refusal::NotFound)?;
        if path.is_inbox() {
            return Err(Refusal::Inbox.into());
        }
        if paths.0.keys().any(|other| other.is_below(path)) {
            return Err(Refusal::HasChildren.into());
        }
        if !with_emails && self.open(id)?.row.totals.emails > 0 {
            return Err(Refusal::HasEmails.into());
        }
        self.subscribe(path, false)?;
        self.delete(path).map(drop)
    }
}

fn one_level(name: &str) -> Result<&str, Refusal> {
    if name.is_empty() || name.contains(SEPARATOR) { Err(Refusal::BadName) } else { Ok(name) }
}

fn by_mailbox(copies: &[(MailboxId, Uid)]) -> BTreeMap<MailboxId, UidSet> {
    let mut sets: BTreeMap<MailboxId, UidSet> = BTreeMap::new();
    for (mailbox, uid) in copies {
        sets.entry(*mailbox).or_default().insert(*uid);
    }
    sets
}

fn patched(present: Flags, patch: &Patch<Flags>) -> Flags {
    let mut flags = if patch.clear { Flags::default() } else { present };
    flags.system =
        flags.system.without(patch.remove.system).with(patch.add.system).without(SystemFlags::DELETED);
    flags.keywords.retain(|keyword| !patch.remove.keywords.contains(keyword));
    flags.keywords.extend_from_slice(&patch.add.keywords);
    flags
}
