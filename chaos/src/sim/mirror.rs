//! A client's copy of an account that is updated only by differences, as with JMAP's `Email/changes`
//! and IMAP's QRESYNC. Successive updates come from any node, so they span failovers, snapshots and
//! shard moves. After each one, the copy must equal a full listing.

use estafette_mailbox::read::{self, Message, Vanished};
use estafette_mailbox::{AccountView, DataType, Error, MailboxRef, MailboxRow, SystemFlags};
use estafette_types::{EmailId, MailboxId, ModSeq, ThreadId, Uid, UidSet};
use std::collections::BTreeMap;

/// A mailbox with all of its messages.
pub(super) type Listing = (MailboxRef, MailboxRow, Vec<Message>);

#[derive(Default)]
pub(super) struct Mirror {
    /// The number of the latest change that the copy has.
    last: u64,
    /// Simulated clients never copy, so an email is in one mailbox.
    emails: BTreeMap<EmailId, (ThreadId, SystemFlags, Vec<MailboxId>)>,
    mailboxes: BTreeMap<MailboxId, (ModSeq, BTreeMap<Uid, SystemFlags>)>,
}

impl Mirror {
    /// Updates the copy, unless the view is older. Returns the first difference from `listings`, which
    /// come from the same snapshot.
    pub(super) fn update(
        &mut self,
        view: &AccountView,
        listings: &[Listing],
    ) -> Result<Option<String>, Error> {
        if view.states().last < self.last {
            return Ok(None);
        }
        let mut difference = self.update_emails(view, listings)?;
        for listing in listings {
            difference = difference.or(self.update_mailbox(view, listing)?);
        }
        self.last = view.states().last;
        Ok(difference)
    }

    fn update_emails(&mut self, view: &AccountView, listings: &[Listing]) -> Result<Option<String>, Error> {
        // No run lasts long enough for the log to be trimmed.
        let Some(changes) = view.changes(DataType::Email, self.last, usize::MAX)? else {
            return Ok(Some(format!("the changes after {} are unknown", self.last)));
        };
        for id in changes.created.into_iter().chain(changes.updated).map(EmailId) {
            let email = view.email(id)?;
            self.emails.extend(email.map(|one| (id, (one.thread, one.flags.system, one.mailboxes()))));
        }
        self.emails.retain(|id, _| !changes.destroyed.contains(&id.0));
        let listed = listings.iter().flat_map(|(at, _, messages)| {
            messages.iter().map(|one| (one.row.email, (one.row.thread, one.row.flags, vec![at.mailbox])))
        });
        let is_equal = self.emails == listed.collect();
        Ok((!is_equal).then(|| format!("the changes after {} do not lead to the emails", self.last)))
    }

    fn update_mailbox(
        &mut self,
        view: &AccountView,
        (at, row, messages): &Listing,
    ) -> Result<Option<String>, Error> {
        let (modseq, known) = self.mailboxes.entry(at.mailbox).or_default();
        let since = std::mem::replace(modseq, row.highest_modseq);
        let all: UidSet = messages.iter().map(|one| one.uid).collect();
        match read::vanished_since(view.rows(), *at, row, since)? {
            Vanished::Uids(gone) => known.retain(|uid, _| !gone.contains(*uid)),
            Vanished::Unknown => known.retain(|uid, _| all.contains(*uid)),
        }
        let changed = read::changed_since(view.rows(), *at, &all, since)?;
        let listed = || messages.iter().map(|one| (one.uid, one.row.flags));
        known.extend(listed().filter(|(uid, _)| changed.contains(*uid)));
        let is_equal = *known == listed().collect();
        Ok((!is_equal).then(|| format!("the changes after {since:?} do not lead to {at:?}")))
    }
}
