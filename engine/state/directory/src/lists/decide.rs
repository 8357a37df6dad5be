//! Decides [`ListChange`]s, and keeps a delegate from giving a sender through a membership.

use super::{
    ALLOWED_SENDERS_MAX, AddressRefusal, AllowedSender, AllowedSenders, GroupPolicy, ListChange, Writers,
};
use crate::command::{Actor, Change, Command, Reply};
use crate::decide::{Draft, Write};
use crate::destinations::listed_in_own_right;
use crate::model::{Account, Alias, Destination};
use crate::refusal::Refusal;
use crate::resolve::Node;
use crate::store::table::Owner;
use crate::store::tables::{Record, RecordName};
use estafette_types::AccountId;
use std::collections::BTreeSet;

fn adds_member(old: &[Destination], new: &[Destination]) -> bool {
    !listed_in_own_right(new).is_subset(&listed_in_own_right(old))
}

fn members(account: &Account) -> &[Destination] {
    account.group.as_deref().map(|group| group.members.as_slice()).unwrap_or_default()
}

/// Whether an account may send from the `new` version of an alias, but not from the `old` one.
fn adds_sender(old: Option<&Alias>, new: &Alias) -> bool {
    let is_shared = |alias: &Alias| alias.options.members_send_as && !alias.options.bounce;
    is_shared(new)
        && old.filter(|old| is_shared(old)).is_none_or(|old| {
            (new.options.everyone && !old.options.everyone)
                || adds_member(&old.destinations, &new.destinations)
        })
}

impl Draft<'_> {
    pub(crate) fn change_list(&mut self, change: &ListChange) -> Result<Reply, Refusal> {
        let directory = self.directory;
        self.audit = directory.audit_draft(&change.judged_as());
        match change {
            ListChange::AliasSenders(id, senders) => {
                let alias = directory.need_alias(*id)?;
                self.audit.object = directory.alias_address(alias);
                if alias.options.writers == Writers::Listed {
                    self.put_senders(Node::Alias(*id), Owner::Domain(alias.domain), senders)?;
                }
            }
            ListChange::Group(id, policy, senders) => {
                self.set_group_policy(*id, *policy, senders.as_deref())?
            }
            ListChange::MailingList { group, is_enabled, forget } => {
                self.change_mailing_list(*group, *is_enabled, forget)?
            }
            ListChange::RemoveMember { group, address, reason, reply } => {
                self.remove_list_member(*group, address, *reason, reply.as_deref())?
            }
        }
        Ok(Reply::Done)
    }

    fn set_group_policy(
        &mut self,
        id: AccountId,
        policy: GroupPolicy,
        senders: Option<&[AllowedSender]>,
    ) -> Result<(), Refusal> {
        let (account, _) = self.directory.need_mailbox(id)?;
        let default = account.addresses.iter().find(|own| crate::model::is_default_name(&own.local));
        if let Some(own) = default.filter(|_| policy.writers != Writers::Anyone) {
            return Err(Refusal::Address(AddressRefusal::MustStayOpen { name: own.local.to_string() }));
        }
        let before = self.directory.group_policy(id);
        self.audit.changed("writers", Some(before.writers), Some(policy.writers));
        self.audit.changed("members-send-as", Some(before.members_send_as), Some(policy.members_send_as));
        if policy == GroupPolicy::default() {
            self.remove(RecordName::GroupPolicy(id));
        } else {
            self.put(Record::GroupPolicy(id, policy));
        }
        match (policy.writers, senders) {
            (Writers::Listed, Some(senders)) => {
                self.put_senders(Node::Account(id), Owner::Account(id), senders)?
            }
            (Writers::Listed, None) => {}
            _ => self.forget_senders(Node::Account(id)),
        }
        Ok(())
    }

    fn put_senders(&mut self, list: Node, holder: Owner, given: &[AllowedSender]) -> Result<(), Refusal> {
        let directory = self.directory;
        if given.len() > ALLOWED_SENDERS_MAX {
            let field = "allowed senders".to_owned();
            let max = ALLOWED_SENDERS_MAX as u64;
            return Err(Refusal::TooMany { field, max });
        }
        let customer = directory.customer_of_node(list);
        if !given.iter().all(|sender| directory.is_sender_of(customer, sender)) {
            return Err(Refusal::OtherDomain);
        }
        // A deleted account is not shown, and keeps its place for an undo.
        let is_deleted = |sender: &&AllowedSender| matches!(sender, AllowedSender::Account(id) if directory.deleted_account(*id).is_some());
        let old = directory.allowed_senders.get(&list).into_iter().flat_map(|all| &all.entries);
        let all = given.iter().chain(old.filter(is_deleted)).take(ALLOWED_SENDERS_MAX);
        let entries: BTreeSet<AllowedSender> = all.cloned().collect();
        let before = directory.sender_names(directory.senders_of(list)).join(" ");
        let after = directory.sender_names(given.iter()).join(" ");
        self.audit.changed("allowed-senders", Some(before).filter(|names| !names.is_empty()), Some(after));
        self.put(Record::AllowedSenders(list, AllowedSenders { holder, entries }));
        Ok(())
    }

    /// Removes the allowed senders of a list that is deleted, or no longer refers to them.
    pub(crate) fn forget_senders(&mut self, list: Node) {
        if self.directory.allowed_senders.contains_key(&list) {
            self.remove(RecordName::AllowedSenders(list));
        }
    }

    /// Refuses pending writes by which a delegate lets a further account send from the address of a
    /// list. The owner of a group may do that, as it may share its whole mailbox.
    pub(crate) fn check_member_senders(&self, command: &Command) -> Result<(), Refusal> {
        if self.by_operator {
            return Ok(());
        }
        let Actor::Account(actor) = command.actor else { return Ok(()) };
        if !matches!(
            command.change,
            Change::CreateAlias(_)
                | Change::ChangeAlias { .. }
                | Change::ChangeMembers { .. }
                | Change::List(_)
        ) {
            return Ok(());
        }
        let directory = self.directory;
        let is_shared = |id: AccountId| directory.group_policy(id).members_send_as;
        for write in &self.writes {
            let domain = match write {
                Write::Put(Record::Alias(id, new))
                    if adds_sender(directory.peek_alias(*id).as_ref(), new) =>
                {
                    Some(new.domain)
                }
                Write::Put(Record::Account(id, new)) if *id != actor && is_shared(*id) => {
                    let old = directory.need_account(*id)?;
                    new.domain.filter(|_| adds_member(members(old), members(new)))
                }
                Write::Put(Record::GroupPolicy(id, new)) if *id != actor && !is_shared(*id) => {
                    directory.need_account(*id)?.domain.filter(|_| new.members_send_as)
                }
                _ => None,
            };
            if domain.is_some_and(|domain| !directory.administers(actor, domain)) {
                return Err(Refusal::Address(AddressRefusal::GrantByDelegate));
            }
        }
        Ok(())
    }
}
