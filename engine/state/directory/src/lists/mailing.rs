//! The groups that act as mailing lists, and the members that they have lost (decision 166).
//!
//! Invariants:
//! - An address is never both a member of a group and among its removed members.
//! - An address that has unsubscribed or complained cannot be added until its removal is forgotten.
//! - A removal also holds for a deleted group, so that neither an undo nor a restore reverses it.
//! - Only the server removes a member in this way, and no budget can refuse that.

use super::AddressRefusal;
use crate::decide::Draft;
use crate::hosting::DeletedAccount;
use crate::model::{Account, Destination};
use crate::refusal::Refusal;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_model::{RemovalReason, RemovedMember};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address};
use std::collections::BTreeSet;

/// The most bytes that the removed members of one group take in its row.
const REMOVED_MAX_BYTES: usize = 512 * 1024;
/// The most bytes that a removed member takes besides its texts.
const ENTRY_BYTES: usize = 20;
/// The most bytes that are kept of the reply in a bounce.
const REPLY_MAX_BYTES: usize = 200;

/// The state of a group that is a mailing list, or has been one.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MailingList {
    #[n(0)] pub(crate) is_enabled: bool,
    /// The removed members, the earliest first.
    #[n(1)] pub(crate) removed: Vec<RemovedMember>,
}

impl MailingList {
    /// Drops entries until the rest fits [`REMOVED_MAX_BYTES`]. Bounces go first, because they forbid
    /// nothing, and then the oldest entries.
    fn shorten(&mut self) {
        let size =
            |one: &RemovedMember| ENTRY_BYTES + one.address.len() + one.reply.as_ref().map_or(0, String::len);
        let mut excess = self.removed.iter().map(size).sum::<usize>().saturating_sub(REMOVED_MAX_BYTES);
        for only_bounces in [true, false] {
            self.removed.retain(|one| {
                let goes = excess > 0 && (!only_bounces || one.reason == RemovalReason::Bounced);
                if goes {
                    excess = excess.saturating_sub(size(one));
                }
                !goes
            });
        }
    }
}

/// The address of a member that is stored as text, as all outside members are.
fn unbound_address(member: &Destination) -> Option<&Address> {
    match member {
        Destination::Address(address) => Some(address),
        Destination::ForeignSuccessor(address, _) => Some(address),
        Destination::Account(_) | Destination::Bound(_) | Destination::Successor(..) => None,
    }
}

fn folded_address(member: &Destination) -> Option<String> {
    unbound_address(member).map(|address| address.to_string().to_lowercase())
}

/// Takes the members with an address in lower case out of a group, and returns them.
fn take_members(account: &mut Account, address: &str) -> Vec<Destination> {
    let Some(group) = &mut account.group else { return Vec::new() };
    let is_meant = |member: &mut Destination| folded_address(member).is_some_and(|own| own == address);
    let taken = group.members.extract_if(.., is_meant).collect();
    if group.members.is_empty() && !group.keep_copy {
        account.group = None;
    }
    taken
}

impl Directory {
    /// Whether the copies for the outside members of a group leave as mail of a list.
    pub fn is_mailing_list(&self, group: AccountId) -> bool {
        self.mailing_lists.get(&group).is_some_and(|list| list.is_enabled)
    }

    /// The members that the server has removed from a group, the earliest first.
    pub fn removed_members(&self, group: AccountId) -> &[RemovedMember] {
        self.mailing_lists.get(&group).map(|list| list.removed.as_slice()).unwrap_or_default()
    }

    /// The addresses of a group's members outside its customer. The group may be deleted.
    pub fn outside_members(&self, group: AccountId) -> impl Iterator<Item = &Address> {
        let members = self.kept_account(group).and_then(|account| account.group.as_deref());
        members.into_iter().flat_map(|group| &group.members).filter_map(unbound_address)
    }

    /// Whether the removal of an address in lower case would change anything. The wish of a former
    /// member replaces a bounce.
    pub fn may_remove_member(&self, group: AccountId, address: &str, reason: RemovalReason) -> bool {
        match self.removed_members(group).iter().find(|one| one.address == address) {
            Some(earlier) => earlier.reason == RemovalReason::Bounced && reason != RemovalReason::Bounced,
            None => self.outside_members(group).any(|member| member.to_string().to_lowercase() == address),
        }
    }

    fn mailing_list(&self, group: AccountId) -> MailingList {
        self.mailing_lists.get(&group).cloned().unwrap_or_default()
    }
}

impl Draft<'_> {
    fn put_mailing_list(&mut self, group: AccountId, list: MailingList) {
        if list == MailingList::default() {
            self.remove(RecordName::MailingList(group));
        } else {
            self.put(Record::MailingList(group, list));
        }
    }

    /// Switches the option, and forgets the removal of some addresses. An unknown address is ignored.
    pub(super) fn change_mailing_list(
        &mut self,
        group: AccountId,
        is_enabled: Option<bool>,
        forget: &[String],
    ) -> Result<(), Refusal> {
        self.directory.need_mailbox(group)?;
        let mut list = self.directory.mailing_list(group);
        let is_enabled = is_enabled.unwrap_or(list.is_enabled);
        self.audit.changed("mailing-list", Some(list.is_enabled), Some(is_enabled));
        list.is_enabled = is_enabled;
        let forget: BTreeSet<String> = forget.iter().map(|address| address.trim().to_lowercase()).collect();
        let forgotten = list.removed.extract_if(.., |one| forget.contains(&one.address));
        let forgotten: Vec<String> = forgotten.map(|one| one.address).collect();
        if !forgotten.is_empty() {
            self.audit.set("forgotten", forgotten.join(" "));
        }
        self.put_mailing_list(group, list);
        Ok(())
    }

    /// Removes an address in lower case from a group, and records why. A repetition is refused, so that
    /// it leaves no entry in the audit log.
    pub(super) fn remove_list_member(
        &mut self,
        group: AccountId,
        address: &str,
        reason: RemovalReason,
        reply: Option<&str>,
    ) -> Result<(), Refusal> {
        let directory = self.directory;
        let mut account = directory.kept_account(group).ok_or(Refusal::UnknownAccount)?.clone();
        if !directory.may_remove_member(group, address, reason) {
            return Err(Refusal::UnknownDestination { text: address.to_owned() });
        }
        self.audit.object = account.username.to_string();
        self.audit.account = Some(group);
        self.audit.domain = account.domain;
        let taken = take_members(&mut account, address);
        match directory.deleted_account(group) {
            Some(deleted) => {
                self.put(Record::DeletedAccount(group, DeletedAccount { account, ..(**deleted).clone() }));
                self.revoke_members_in_tombstone(group, &taken);
            }
            None => self.put(account),
        }
        let reply = reply.and_then(|text| text.get(..text.floor_char_boundary(REPLY_MAX_BYTES)));
        self.audit.changed("removed", Some(address), None);
        self.audit.set("cause", reason);
        self.audit.changed("reply", None, reply);
        let mut list = directory.mailing_list(group);
        list.removed.retain(|one| one.address != address);
        list.removed.push(RemovedMember {
            address: address.to_owned(),
            reason,
            removed_ms: self.time_ms,
            reply: reply.map(str::to_owned),
        });
        list.shorten();
        self.put_mailing_list(group, list);
        Ok(())
    }

    /// Forgets the bounces of the `new` members of a group.
    ///
    /// # Errors
    /// [`AddressRefusal::Unsubscribed`] if one of them has unsubscribed or complained.
    pub(crate) fn admit_members(&mut self, group: AccountId, new: &[Destination]) -> Result<(), Refusal> {
        let removed = self.directory.removed_members(group);
        if removed.is_empty() {
            return Ok(());
        }
        let new: BTreeSet<String> = new.iter().filter_map(folded_address).collect();
        let mut list = self.directory.mailing_list(group);
        for one in list.removed.extract_if(.., |one| new.contains(&one.address)) {
            if one.reason != RemovalReason::Bounced {
                return Err(Refusal::Address(AddressRefusal::Unsubscribed { address: one.address }));
            }
        }
        if list.removed.len() < removed.len() {
            self.put_mailing_list(group, list);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_row_loses_its_bounces_before_its_oldest_unsubscriptions() {
        let entry = |number: u64, reason| RemovedMember {
            address: format!("{number:0240}@example.net"),
            reason,
            removed_ms: u64::MAX - number,
            reply: None,
        };
        let unsubscribed = (0..2_000).map(|number| entry(number, RemovalReason::Unsubscribed));
        let removed = unsubscribed.chain([entry(2_000, RemovalReason::Bounced)]).collect();
        let mut list = MailingList { is_enabled: true, removed };
        list.shorten();
        assert_eq!(list.removed.last(), Some(&entry(1_999, RemovalReason::Unsubscribed)));
        assert!((1_900..2_000).contains(&list.removed.len()));
        assert!(estafette_record::encode(&list).len() <= REMOVED_MAX_BYTES);
    }
}
