//! The shares that a recipient has declined (decision 146).
//!
//! Invariants:
//! - A decline is the recipient's record, so nothing that the owner does ends it.
//! - While a recipient has declined anything of an owner, that owner's new shares count as declined.
//!   Otherwise a new folder or calendar would get round every decline.
//! - The folders of a whole mailbox are accepted and declined with it.

use crate::account::acl::{ACL_ENTRIES_MAX, Shared};
use crate::account::owner::OwnerRefusal;
use crate::command::Reply;
use crate::decide::Draft;
use crate::refusal::Refusal;
use crate::store::references::{IdMap, References};
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, MailboxId};
use std::collections::{BTreeMap, BTreeSet};

/// The answers of one recipient to one owner.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Answers {
    /// The objects that the recipient has declined itself. It is never empty.
    #[n(0)] pub(crate) declined: BTreeSet<Shared>,
    /// The only objects of the owner that the recipient gets.
    #[n(1)] pub(crate) accepted: BTreeSet<Shared>,
}

/// The answers of one recipient, by owner.
pub(crate) type Declines = BTreeMap<AccountId, Answers>;

pub(crate) fn translate(declines: &mut Declines, ids: &dyn IdMap) -> bool {
    declines.translate(ids) && !declines.is_empty()
}

/// Whether an answer about `named` applies to `on`. `None` names everything.
fn covers(named: Option<&Shared>, on: &Shared) -> bool {
    named.is_none_or(|named| named == on || matches!((named, on), (Shared::Mail, Shared::Mailbox(_))))
}

impl Directory {
    /// Whether `user` has declined an object of `owner`, or has declined another before it was shared.
    pub fn has_declined(&self, user: AccountId, owner: AccountId, on: &Shared) -> bool {
        let Some(answers) = self.declines.get(&user).and_then(|all| all.get(&owner)) else { return false };
        let is_in_whole = matches!(on, Shared::Mailbox(_))
            && answers.accepted.contains(&Shared::Mail)
            && !answers.declined.contains(on);
        !is_in_whole && !answers.accepted.contains(on)
    }
}

impl Draft<'_> {
    pub(crate) fn answer_share(
        &mut self,
        user: AccountId,
        owner: AccountId,
        on: Option<&Shared>,
        is_accepted: bool,
    ) -> Result<Reply, Refusal> {
        let directory = self.directory;
        let offered: BTreeSet<Shared> = directory.offered(owner, user).into_keys().collect();
        let uses_whole =
            offered.contains(&Shared::Mail) && !directory.has_declined(user, owner, &Shared::Mail);
        if !is_accepted && uses_whole && matches!(on, Some(Shared::Mailbox(_))) {
            return Err(OwnerRefusal::WholeMailboxShared.into());
        }
        if offered.is_empty() || on.is_some_and(|on| !offered.contains(on)) {
            return Err(OwnerRefusal::UnknownShare.into());
        }
        self.audit.changed("shared-by", None, directory.grantee_name(crate::Grantee::Account(owner)));
        let mut all = directory.declines.get(&user).cloned().unwrap_or_default();
        let mut declined = all.remove(&owner).unwrap_or_default().declined;
        let mut accepted = offered.clone();
        accepted.retain(|one| !directory.has_declined(user, owner, one));
        let named = offered.iter().filter(|one| covers(on, one)).cloned();
        if is_accepted {
            declined.retain(|one| !covers(on, one));
            accepted.extend(named);
        } else {
            // Objects that are no longer shared are remembered only while there is room.
            if declined.len() >= ACL_ENTRIES_MAX {
                declined.retain(|one| offered.contains(one));
            }
            accepted.retain(|one| !covers(on, one));
            declined.extend(named);
        }
        if !declined.is_empty() {
            all.insert(owner, Answers { declined, accepted });
        }
        if all.is_empty() {
            self.remove(RecordName::Declines(user));
        } else {
            self.put(Record::Declines(user, all));
        }
        Ok(Reply::Done)
    }

    /// Gives new subfolders to the recipients who have accepted their parent, but declined something else.
    pub(crate) fn inherit_answers(&mut self, owner: AccountId, parent: MailboxId, children: &[MailboxId]) {
        let directory = self.directory;
        for name in directory.records_naming(owner) {
            let RecordName::Declines(user) = name else { continue };
            let Some(mut all) = directory.declines.get(user).cloned() else { continue };
            let Some(answers) = all.get_mut(&owner) else { continue };
            if !answers.accepted.contains(&Shared::Mailbox(parent)) {
                continue;
            }
            // Deleted folders must not pile up.
            let granted: BTreeSet<&Shared> = directory.grants_of(owner).map(|(on, ..)| on).collect();
            answers.accepted.retain(|one| granted.contains(one));
            answers.accepted.extend(children.iter().copied().map(Shared::Mailbox));
            self.put(Record::Declines(*user, all));
        }
    }
}
