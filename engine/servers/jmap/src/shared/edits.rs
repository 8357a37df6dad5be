//! Checks the edits of a guest against its rights (RFC 8621 §2, RFC 4314 §4).
//!
//! Invariants:
//! - An email or a mailbox that the guest does not see yields the error of one that does not exist.
//! - An edit of an email becomes [`Edit::UpdateCopies`]. It then touches no copy that the guest does not
//!   see, even if the owner has just made one, and it does not train the spam filter.
//! - The edits of a team's member are those of the owner instead, except for the subscriptions.

use super::may_send;
use crate::context::Context;
use crate::error::{OrFail, refused};
use estafette_jmap::Error;
use estafette_mailbox::{AccountView, Edit, Flags, ObjectKind, Patch, Refusal, SystemFlags};
use estafette_types::{EmailId, MailRights, MailboxId, Rights};
use std::collections::{BTreeMap, BTreeSet};

/// Returns each edit in the form that is to be committed, or the reason for refusing it.
pub(crate) fn permit(context: &Context, edits: Vec<Edit>) -> Result<Vec<Result<Edit, Error>>, Error> {
    let Some(rights) = &context.rights else { return Ok(edits.into_iter().map(Ok).collect()) };
    // The outcome of a submission is recorded even after the request's time is up.
    let view = context.mail().account_view(context.at).or_fail()?.restricted(rights);
    let mut guard = Guard { rights, view, moved: BTreeMap::new() };
    let is_member = context.is_member();
    let check = |edit: Edit| match edit {
        Edit::UpdateMailbox { subscribed: Some(_), .. } => guard.permit(edit),
        _ if is_member => Ok(edit),
        _ => guard.permit(edit),
    };
    Ok(edits.into_iter().map(check).collect())
}

/// The rights that setting or removing these flags needs.
fn rights_for_flags(flags: &Flags) -> Rights {
    let has_others =
        flags.system.without(SystemFlags::SEEN) != SystemFlags::NONE || !flags.keywords.is_empty();
    let seen = if flags.system.has(SystemFlags::SEEN) { Rights::SEEN } else { Rights::NONE };
    if has_others { seen | Rights::WRITE } else { seen }
}

fn without(flags: &Flags, others: &Flags) -> Flags {
    let keywords = flags.keywords.iter().filter(|keyword| !others.keywords.contains(keyword));
    Flags { system: flags.system.without(others.system), keywords: keywords.cloned().collect() }
}

fn require(held: Rights, needed: Rights) -> Result<(), Error> {
    if held.has(needed) {
        return Ok(());
    }
    Err(Error::new("forbidden", format!("the owner has not granted the rights '{}'", needed.without(held))))
}

struct Guard<'a> {
    rights: &'a MailRights,
    view: AccountView,
    /// The mailboxes in which the earlier edits of the list leave an email.
    moved: BTreeMap<EmailId, BTreeSet<MailboxId>>,
}

impl Guard<'_> {
    fn permit(&mut self, edit: Edit) -> Result<Edit, Error> {
        let whole = self.rights.whole();
        // A role directs mail into its mailbox, so it is only for a guest that reads that mail anyway.
        let for_role = |needed: Rights| require(whole, needed | Rights::LOOKUP | Rights::READ);
        match &edit {
            Edit::UpdateEmail { id, flags, mailboxes } => return self.update(*id, flags, Some(mailboxes)),
            Edit::DestroyEmail { id } => return self.update(*id, &Patch::default(), None),
            Edit::CreateEmail { message, mailboxes } => {
                let needed = Rights::INSERT | rights_for_flags(&message.flags);
                mailboxes.iter().try_for_each(|id| require(self.on(*id, "mailboxIds")?, needed))?;
            }
            Edit::CreateMailbox { parent, special_use, .. } => {
                self.require_place(*parent)?;
                special_use.map_or(Ok(()), |_| for_role(Rights::CREATE))?;
            }
            Edit::UpdateMailbox { subscribed: Some(_), .. } => {
                return Err(Error::new(
                    "forbidden",
                    "unsubscribe from a shared mailbox in an update of its own",
                ));
            }
            Edit::UpdateMailbox { id, parent, name, special_use, sort_order, .. } => {
                if parent.is_some() || name.is_some() || sort_order.is_some() {
                    require(self.on(*id, "id")?, Rights::DELETE_MAILBOX)?;
                }
                parent.map_or(Ok(()), |parent| self.require_place(parent))?;
                special_use.map_or(Ok(()), |_| for_role(Rights::MAILBOXES))?;
            }
            Edit::DestroyMailbox { id, .. } => require(self.on(*id, "id")?, Rights::DELETE_MAILBOX)?,
            Edit::PutObject { kind, .. } | Edit::DestroyObject { kind, .. } => self.permit_object(*kind)?,
            Edit::UpdateCopies { .. } => return Err(estafette_mailstore::Error::Unexpected).or_fail(),
        }
        Ok(edit)
    }

    /// The rights on a mailbox that `property` names.
    fn on(&self, id: MailboxId, property: &str) -> Result<Rights, Error> {
        let listed = Some(self.rights.on(id)).filter(|rights| rights.has(Rights::LOOKUP));
        listed.ok_or_else(|| refused(Refusal::NoMailbox, property))
    }

    /// Checks the right to put a mailbox below `parent`, or at the top level.
    fn require_place(&self, parent: Option<MailboxId>) -> Result<(), Error> {
        require(parent.map_or(Ok(self.rights.whole()), |id| self.on(id, "parentId"))?, Rights::CREATE)
    }

    fn permit_object(&self, kind: ObjectKind) -> Result<(), Error> {
        // The server later moves and marks a snoozed email, whichever mailbox it is in.
        let snoozing = Rights::LOOKUP | Rights::READ | Rights::FLAGS | Rights::INSERT | Rights::EXPUNGE;
        match kind {
            ObjectKind::Submission if may_send(self.rights) => Ok(()),
            ObjectKind::Identity => require(self.rights.whole(), Rights::POST | Rights::ADMINISTER),
            ObjectKind::Snooze => require(self.rights.whole(), snoozing),
            ObjectKind::Upload => require(self.rights.anywhere(), Rights::INSERT),
            _ => Err(Error::new("forbidden", "only the owner of the account may do this")),
        }
    }

    /// Checks an update of an email, or without `mailboxes` its destruction.
    fn update(
        &mut self,
        id: EmailId,
        flags: &Patch<Flags>,
        mailboxes: Option<&Patch<Vec<MailboxId>>>,
    ) -> Result<Edit, Error> {
        let email = self.view.email(id).or_fail()?.ok_or_else(|| refused(Refusal::NotFound, ""))?;
        let present = self.moved.get(&id).cloned().unwrap_or_else(|| email.mailboxes().into_iter().collect());
        let mut wanted = BTreeSet::new();
        if let Some(patch) = mailboxes {
            wanted.extend(present.iter().copied().filter(|one| !patch.clear && !patch.remove.contains(one)));
            wanted.extend(patch.add.iter().copied());
            if wanted.is_empty() {
                return Err(refused(Refusal::NoMailboxes, "mailboxIds"));
            }
        }
        // Only the difference is checked, so only the difference is committed.
        let kept = if flags.clear { Flags::default() } else { without(&email.flags, &flags.remove) };
        let add = without(&flags.add, &email.flags);
        let remove = without(&without(&email.flags, &kept), &flags.add);
        let for_flags = rights_for_flags(&add) | rights_for_flags(&remove);
        for one in &wanted {
            let to_add = if present.contains(one) { Rights::NONE } else { Rights::INSERT };
            require(self.on(*one, "mailboxIds")?, for_flags | to_add)?;
        }
        present.difference(&wanted).try_for_each(|one| require(self.rights.on(*one), Rights::REMOVE))?;
        let mailboxes = Patch {
            clear: false,
            add: wanted.difference(&present).copied().collect(),
            remove: present.difference(&wanted).copied().collect(),
        };
        // A mailbox that the guest can only add to keeps what it has got.
        wanted.retain(|one| self.rights.reads(*one));
        self.moved.insert(id, wanted);
        let within = present.into_iter().collect();
        let flags = Patch { clear: false, add, remove };
        Ok(Edit::UpdateCopies { id, within, flags, mailboxes })
    }
}
