//! Remembers where a deleted account was a destination, and puts it back there after a restore.
//!
//! A reference waits until both its ends exist, so accounts may be restored in any order. It is
//! dropped when either end is purged. It is added to what its holder has by then, and never
//! replaces a later edit. No loop check is made: as after any removal, delivery skips a loop.

use crate::account::user_rules::UserRules;
use crate::error::Error;
use crate::model::{Account, Alias, AliasId, AliasOptions, CatchAll, Destination, Forwarding, HostedDomain};
use crate::store::indexes::LocalPartEntry;
use crate::store::rows::Rows;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeSet;

/// A place in which an account was a destination.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Reference {
    /// `alias` has no destinations. `emptied` says that it lost its last one, so that it was
    /// deleted or fell back to the administrator.
    #[n(0)] Alias { #[n(0)] alias: Alias, #[n(1)] emptied: bool },
    #[n(1)] Member { #[n(0)] group: AccountId },
    #[n(2)] Forward { #[n(0)] from: AccountId, #[n(1)] keep_copy: bool },
    #[n(3)] Bcc { #[n(0)] of: AccountId, #[n(1)] local: String },
    #[n(4)] AutoReplyRule { #[n(0)] of: AccountId, #[n(1)] name: String },
    /// The account itself, or an alias that went with it.
    #[n(5)] CatchAll { #[n(0)] domain: DomainId, #[n(1)] to: CatchAll },
}

/// References, each with the account that it leads to.
type Found = Vec<(AccountId, Reference)>;

fn going<'a>(
    list: impl IntoIterator<Item = &'a Destination>,
    goes: &impl Fn(AccountId) -> bool,
    reference: &Reference,
) -> Found {
    let accounts = list.into_iter().filter_map(|to| match to {
        Destination::Account(id) => Some(*id),
        Destination::Address(_) => None,
    });
    accounts.filter(|id| goes(*id)).map(|id| (id, reference.clone())).collect()
}

/// The members and forward destinations for which `goes` is true.
pub(crate) fn in_account(account: &Account, goes: &impl Fn(AccountId) -> bool) -> Found {
    let members = account.group.iter().flat_map(|group| &group.members);
    let mut found = going(members, goes, &Reference::Member { group: account.id });
    if let Some(forwarding) = &account.forwarding {
        let reference = Reference::Forward { from: account.id, keep_copy: forwarding.keep_copy };
        found.extend(going(&forwarding.to, goes, &reference));
    }
    found
}

/// The destinations of an alias for which `goes` is true.
pub(crate) fn in_alias(alias: &Alias, goes: &impl Fn(AccountId) -> bool) -> Found {
    let emptied = alias.destinations.iter().all(|to| matches!(to, Destination::Account(id) if goes(*id)));
    let bare = Alias { destinations: Vec::new(), ..alias.clone() };
    going(&alias.destinations, goes, &Reference::Alias { alias: bare, emptied })
}

/// The Bcc recipients and autoresponder forwards for which `goes` is true.
pub(crate) fn in_user_rules(of: AccountId, rules: &UserRules, goes: &impl Fn(AccountId) -> bool) -> Found {
    let bcc = rules
        .bcc
        .iter()
        .flat_map(|(local, to)| going(to, goes, &Reference::Bcc { of, local: local.clone() }));
    let responders = rules.responders.iter().flat_map(|(name, responder)| {
        going(&responder.forward_to, goes, &Reference::AutoReplyRule { of, name: name.clone() })
    });
    bcc.chain(responders).collect()
}

fn add(list: &mut Vec<Destination>, to: Destination) {
    if !list.contains(&to) {
        list.push(to);
    }
}

impl Directory {
    /// Puts back the references whose ends both exist, and drops those whose holder was purged.
    /// Each step reads the result of the one before, so this runs after a command's writes.
    pub(crate) fn reattach(&mut self, rows: &mut impl Rows) -> Result<(), Error> {
        let (ready, emptied) = self.detached();
        ready.into_iter().try_for_each(|id| self.reattach_account(id, &emptied, rows))
    }

    /// The existing accounts that have references to put back, and the aliases that were emptied.
    pub(crate) fn detached(&self) -> (Vec<AccountId>, BTreeSet<AliasId>) {
        let waiting = &self.detached;
        let emptied = waiting.values().flatten().filter_map(|reference| match reference {
            Reference::Alias { alias, emptied: true } => Some(alias.id),
            _ => None,
        });
        (waiting.keys().copied().filter(|id| self.account(*id).is_some()).collect(), emptied.collect())
    }

    /// One step of [`Directory::reattach`].
    pub(crate) fn reattach_account(
        &mut self,
        id: AccountId,
        emptied: &BTreeSet<AliasId>,
        rows: &mut impl Rows,
    ) -> Result<(), Error> {
        let list = self.detached.get(&id).into_iter().flatten().cloned();
        let (left, now): (Vec<_>, Vec<_>) = list.partition(|one| self.holder_is_deleted(one));
        for reference in &now {
            if let Some(record) = self.with_reference(id, reference, emptied) {
                self.put(record, rows)?;
            }
        }
        if left.is_empty() {
            self.remove(&RecordName::Detached(id), rows)?;
        } else if !now.is_empty() {
            self.put(Record::Detached(id, left), rows)?;
        }
        Ok(())
    }

    fn holder_is_deleted(&self, reference: &Reference) -> bool {
        match reference {
            Reference::Alias { alias: Alias { domain, .. }, .. } | Reference::CatchAll { domain, .. } => {
                self.deleted_domain(*domain).is_some()
            }
            Reference::Member { group: holder }
            | Reference::Forward { from: holder, .. }
            | Reference::Bcc { of: holder, .. }
            | Reference::AutoReplyRule { of: holder, .. } => self.deleted_account(*holder).is_some(),
        }
    }

    /// The holder's record with the account put back; `None` if the place no longer exists.
    fn with_reference(
        &self,
        id: AccountId,
        reference: &Reference,
        emptied: &BTreeSet<AliasId>,
    ) -> Option<Record> {
        let to = Destination::Account(id);
        match reference {
            Reference::Alias { alias, .. } => {
                self.alias_with(alias, to, emptied.contains(&alias.id)).map(Record::from)
            }
            Reference::Member { group } => {
                let mut account = Account::clone(self.account(*group)?);
                add(&mut account.group.get_or_insert_default().members, to);
                Some(Record::from(account))
            }
            Reference::Forward { from, keep_copy } => {
                let mut account = Account::clone(self.account(*from)?);
                let empty = || Box::new(Forwarding { to: Vec::new(), keep_copy: *keep_copy });
                add(&mut account.forwarding.get_or_insert_with(empty).to, to);
                Some(Record::from(account))
            }
            Reference::Bcc { of, local } => {
                self.account(*of)?.addresses.iter().find(|address| address.local.folded() == *local)?;
                let mut user_rules = self.user_rules(*of).cloned().unwrap_or_default();
                add(user_rules.bcc.entry(local.clone()).or_default(), to);
                Some(Record::UserRules(*of, user_rules))
            }
            Reference::AutoReplyRule { of, name } => {
                let mut user_rules = self.user_rules(*of)?.clone();
                user_rules.responders.get_mut(name)?.forward_to.get_or_insert(to);
                Some(Record::UserRules(*of, user_rules))
            }
            Reference::CatchAll { domain, to } => {
                let domain = self.domain(*domain).filter(|domain| domain.catch_all.is_none())?;
                let exists = !matches!(to, CatchAll::Alias(alias) if self.alias(*alias).is_none());
                exists.then(|| {
                    Record::from(HostedDomain { catch_all: Some(*to), ..HostedDomain::clone(domain) })
                })
            }
        }
    }

    /// An alias that went with its last destination comes back if its address is still free and the
    /// plan has room.
    fn alias_with(&self, bare: &Alias, to: Destination, emptied: bool) -> Option<Alias> {
        let entry = self.domains.get(&bare.domain)?;
        if let Some(current) = self.alias(bare.id) {
            let mut alias = Alias::clone(current);
            let fallback = [Destination::Account(entry.record.administrator)];
            if emptied && alias.is_default() && alias.destinations == fallback {
                alias.destinations.clear();
            }
            add(&mut alias.destinations, to);
            return Some(alias);
        }
        let went = bare.options == AliasOptions::default() || self.disposable(bare.id).is_some();
        let is_free = self.holder(bare.domain, &bare.local.folded()) == LocalPartEntry::default();
        let used = self.family_usage(self.root_of(&entry.record)).aliases;
        let has_room = self.plan_of(&entry.record)?.fields.aliases.is_none_or(|max| used < max.into());
        (emptied && went && is_free && has_room).then(|| Alias { destinations: vec![to], ..bare.clone() })
    }
}
