//! Applies [`Edit`]s. Each is settled on its own, so that a rejected one can be rolled back and the
//! next one reads its effect from the rows. A run of edits of distinct emails is first tried as one.
//! An edit must not call [`Applier::settle`] itself, because settled threads are not rolled back.

use super::index::Pending;
use super::{Abort, Applier, Arrival};
use crate::command::{COMMAND_MESSAGES_MAX, FlagChange, NewMessage, Refusal, Response};
use crate::edit::{EDITS_MAX, Edit, Edited, Outcome, Patch};
use crate::email::EMAIL_COPIES_MAX;
use crate::flags::{Flags, SystemFlags};
use crate::key::Kind;
use crate::log::{Change, DataType, Event, States};
use crate::read;
use crate::rows::{MailboxRow, MessageState, SpecialUse};
use crate::view::{EmailReader, Visible, split_path};
use estafette_types::{MailboxId, MailboxName, SEPARATOR, Uid};
use std::collections::{BTreeMap, BTreeSet};

/// From this length on, a run of edits of emails is tried as one.
const RUN_MIN: usize = 4;

/// The steps that some edits of emails take in one mailbox.
#[derive(Default)]
struct Steps {
    /// The copies that stay, grouped by the bits and keywords of their new flags.
    stored: BTreeMap<(u8, Vec<String>), (Flags, Vec<Uid>)>,
    expunged: Vec<Uid>,
    added: Vec<(MessageState, Flags)>,
}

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
        let mut outcomes = Vec::with_capacity(edits.len());
        for run in edits.chunk_by(|one, next| one.email().is_some() && next.email().is_some()) {
            if run.len() >= RUN_MIN && self.attempt(|this| this.edit_emails(run, quota))? == Outcome::Done {
                outcomes.extend(run.iter().map(|_| Outcome::Done));
                continue;
            }
            for edit in run {
                outcomes.push(self.attempt(|this| this.edit_one(edit, quota))?);
            }
        }
        self.write_log()?;
        let after = States::from(&self.account.log);
        let must_purge = self.purge_budget == 0;
        Ok(Response::Edited(Box::new(Edited { before, after, outcomes, must_purge })))
    }

    fn attempt(&mut self, edit: impl FnOnce(&mut Self) -> Result<Outcome, Abort>) -> Result<Outcome, Abort> {
        let savepoint = self.tx.savepoint();
        let account = self.account;
        let changes = self.changes.len();
        let notifications = self.notifications.len();
        let versions = self.versions.len();
        match self.within_message_limit(edit) {
            Ok(outcome) => self.settle().map(|()| outcome),
            Err(Abort::Refused(refusal)) => {
                self.tx.rollback_to(savepoint);
                self.account = account;
                self.pending = Pending::new(self.at);
                self.versions.truncate(versions);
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
            Edit::UpdateEmail { .. } | Edit::UpdateCopies { .. } | Edit::DestroyEmail { .. } => {
                return self.edit_emails(std::slice::from_ref(edit), quota);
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
        let state = self.register(message)?;
        let flags =
            Flags { system: message.flags.system.without(SystemFlags::DELETED), ..message.flags.clone() };
        let copy = [(state, flags)];
        mailboxes.into_iter().try_for_each(|mailbox| self.add_copies(mailbox, &copy))?;
        Ok(Outcome::Email { id: state.email, thread: state.thread })
    }

    /// Updates and destroys emails, all or none.
    fn edit_emails(&mut self, edits: &[Edit], quota: Option<u64>) -> Result<Outcome, Abort> {
        let plan = self.plan(edits)?;
        let bytes_before = self.account.bytes;
        for (mailbox, steps) in &plan {
            for (flags, uids) in steps.stored.values() {
                self.store(*mailbox, &uids.iter().copied().collect(), FlagChange::Replace, flags, None)?;
            }
            if !steps.expunged.is_empty() {
                self.expunge(*mailbox, &steps.expunged.iter().copied().collect(), false)?;
            }
        }
        for (mailbox, steps) in plan.iter().filter(|(_, steps)| !steps.added.is_empty()) {
            self.add_copies(*mailbox, &steps.added)?;
        }
        // An account that is over quota may still move its mail.
        if self.account.bytes > bytes_before {
            self.check_quota(0, quota)?;
        }
        Ok(Outcome::Done)
    }

    fn plan(&self, edits: &[Edit]) -> Result<BTreeMap<MailboxId, Steps>, Abort> {
        let mut reader = EmailReader::new(self.at);
        let mut seen = BTreeSet::new();
        let mut plan = BTreeMap::<MailboxId, Steps>::new();
        let mut touched = 0;
        for edit in edits {
            let Some(id) = edit.email() else { continue };
            // A second edit of an email depends on the first.
            if !seen.insert(id) || touched > 2 * COMMAND_MESSAGES_MAX {
                return Err(Refusal::TooMuch.into());
            }
            let within = if let Edit::UpdateCopies { within, .. } = edit { Some(within) } else { None };
            let reads = |mailbox: MailboxId| within.is_none_or(|all| all.contains(&mailbox));
            let Visible { state, mut flags, copies } =
                reader.visible(&*self.tx, id, reads)?.ok_or(Refusal::NotFound)?;
            let present = || copies.iter().map(|(mailbox, _)| *mailbox);
            let mut wanted = BTreeSet::new();
            if let Edit::UpdateEmail { flags: patch, mailboxes, .. }
            | Edit::UpdateCopies { flags: patch, mailboxes, .. } = edit
            {
                flags = patched(flags, patch);
                wanted.extend(present().filter(|one| !mailboxes.clear && !mailboxes.remove.contains(one)));
                wanted.extend(mailboxes.add.iter().copied());
                if wanted.is_empty() && within.is_none() {
                    return Err(Refusal::NoMailboxes.into());
                }
            }
            touched += copies.len() + wanted.len();
            for here in copies.chunk_by(|one, next| one.0 == next.0) {
                let Some((mailbox, _)) = here.first() else { continue };
                let steps = plan.entry(*mailbox).or_default();
                let uids = here.iter().map(|(_, uid)| *uid);
                if wanted.contains(mailbox) {
                    // The union would carry flags into a mailbox in which the user may not set them.
                    let own = match edit {
                        Edit::UpdateCopies { flags: patch, .. } if here.len() < copies.len() => reader
                            .visible(&*self.tx, id, |other| other == *mailbox)?
                            .map(|own| patched(own.flags, patch)),
                        _ => None,
                    };
                    let flags = own.as_ref().unwrap_or(&flags);
                    let words = flags.keywords.iter().map(|word| word.as_str().to_owned()).collect();
                    let group = steps.stored.entry((flags.system.bits(), words));
                    group.or_insert_with(|| (flags.clone(), Vec::new())).1.extend(uids);
                } else {
                    steps.expunged.extend(uids);
                }
            }
            // One copy beyond the limit is enough for the edit to be refused.
            let new = wanted.into_iter().filter(|mailbox| present().all(|other| other != *mailbox));
            for mailbox in new.take(EMAIL_COPIES_MAX + 1) {
                plan.entry(mailbox).or_default().added.push((state, flags.clone()));
            }
        }
        Ok(plan)
    }

    /// Adds one copy each of distinct emails.
    fn add_copies(&mut self, mailbox: MailboxId, copies: &[(MessageState, Flags)]) -> Result<(), Abort> {
        let mut open = self.open(mailbox)?;
        let mut arriving = Vec::with_capacity(copies.len());
        if open.row.hidden {
            return Err(Refusal::NoMailbox.into());
        }
        for (state, flags) in copies {
            if self.copy_count(state.email)? >= EMAIL_COPIES_MAX {
                return Err(Refusal::TooManyCopies.into());
            }
            let (keywords, room) = self.number_keywords(&mut open, &flags.keywords)?;
            if !room {
                return Err(Refusal::TooManyKeywords.into());
            }
            arriving.push(MessageState { flags: flags.system, keywords, ..*state });
        }
        self.add(&mut open, &arriving, Arrival::Added)?;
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

fn patched(present: Flags, patch: &Patch<Flags>) -> Flags {
    let mut flags = if patch.clear { Flags::default() } else { present };
    flags.system =
        flags.system.without(patch.remove.system).with(patch.add.system).without(SystemFlags::DELETED);
    flags.keywords.retain(|keyword| !patch.remove.keywords.contains(keyword));
    flags.keywords.extend_from_slice(&patch.add.keywords);
    flags
}
