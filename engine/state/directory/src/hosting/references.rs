//! Remembers where a deleted account was a destination, and puts it back there after a restore.
//!
//! A reference waits until both its ends exist, so accounts may be restored in any order. It is
//! dropped when either end is purged. It is added to what its holder has by then, and never
//! replaces a later edit. No loop check is made: as after any removal, delivery skips a loop.
//!
//! A reference that returns withdraws the account's successors from its place, including those that
//! are deleted by then. A list that was saved since has made its successor an ordinary destination.

use crate::account::acl::Shared;
use crate::account::send_as::{Grant, SenderPattern};
use crate::account::user_rules::UserRules;
use crate::decide::Write;
use crate::error::Error;
use crate::model::{Account, Alias, AliasId, AliasOptions, CatchAll, Destination, Forwarding, HostedDomain};
use crate::policy::permissions::Delegation;
use crate::store::indexes::LocalPartEntry;
use crate::store::references::{IdMap, References};
use crate::store::rows::Rows;
use crate::store::table::Owner;
use crate::store::tables::{Directory, Record, RecordName};
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, CustomerId, DomainId, Rights};
use std::collections::BTreeSet;

/// A place that an account has in the record of another owner.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Place {
    /// `alias` has no destinations. `emptied` says that it lost its last one, so that it was
    /// deleted or fell back to the administrator.
    #[n(0)] Alias { #[n(0)] alias: Alias, #[n(1)] emptied: bool },
    #[n(1)] Member { #[n(0)] group: AccountId },
    #[n(2)] Forward { #[n(0)] from: AccountId, #[n(1)] keep_copy: bool },
    #[n(3)] Bcc { #[n(0)] of: AccountId, #[n(1)] local: String },
    #[n(4)] AutoReplyRule { #[n(0)] of: AccountId, #[n(1)] name: String },
    /// The account itself, or an alias that went with it.
    #[n(5)] CatchAll { #[n(0)] domain: DomainId, #[n(1)] to: CatchAll },
    #[n(6)] Administrator { #[n(0)] domain: DomainId },
    #[n(7)] Delegate { #[n(0)] domain: DomainId, #[n(1)] delegation: Delegation },
    /// This place and the following ones last until the purge, so only a backup has to bring them back.
    #[n(8)] Share { #[n(0)] owner: AccountId, #[n(1)] on: Shared, #[n(2)] rights: Rights },
    #[n(9)] SendAs { #[n(0)] holder: AccountId, #[n(1)] pattern: SenderPattern, #[n(2)] grant: Grant },
    #[n(10)] Redirect { #[n(0)] of: AccountId, #[n(1)] address: Address },
    #[n(11)] PausedForward { #[n(0)] from: AccountId, #[n(1)] keep_copy: bool },
    #[n(12)] DelegatedForward { #[n(0)] from: AccountId },
    #[n(20)] AllowedSender { #[n(0)] list: crate::resolve::Node, #[n(1)] holder: Owner },
}

/// A destination that waits for the restore of its account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Reference {
    #[n(0)] pub(crate) place: Place,
    /// The destination as it was stored.
    #[n(1)] to: Destination,
    /// The account that has taken the place.
    #[n(2)] successor: Option<AccountId>,
}

impl Reference {
    pub(crate) fn new(id: AccountId, place: Place, successor: Option<AccountId>) -> Reference {
        Reference { place, to: Destination::Account(id), successor }
    }

    pub(crate) fn taken_by(mut self, successor: Option<AccountId>) -> Reference {
        if let Place::Alias { emptied, .. } = &mut self.place {
            *emptied &= successor.is_none();
        }
        Reference { successor, ..self }
    }

    fn is_catch_all_of(&self, id: DomainId) -> bool {
        matches!(self.place, Place::CatchAll { domain, .. } if domain == id)
    }
}

impl References for Reference {
    fn translate(&mut self, ids: &dyn IdMap) -> bool {
        self.place.translate(ids) && self.to.translate(ids) && self.successor.translate(ids)
    }
}

/// References, each with the account that it leads to.
pub(crate) type Found = Vec<(AccountId, Reference)>;

pub(super) fn going<'a>(
    list: impl IntoIterator<Item = &'a Destination>,
    goes: &impl Fn(AccountId) -> bool,
    place: &Place,
) -> Found {
    let accounts = list.into_iter().filter_map(|to| Some((to.account()?, to))).filter(|(id, _)| goes(*id));
    accounts
        .map(|(id, to)| (id, Reference { place: place.clone(), to: to.clone(), successor: None }))
        .collect()
}

/// The members and forward destinations for which `goes` is true.
pub(crate) fn in_account(account: &Account, goes: &impl Fn(AccountId) -> bool) -> Found {
    let members = account.group.iter().flat_map(|group| &group.members);
    let mut found = going(members, goes, &Place::Member { group: account.id });
    if let Some(forwarding) = &account.forwarding {
        let place = Place::Forward { from: account.id, keep_copy: forwarding.keep_copy };
        found.extend(going(&forwarding.to, goes, &place));
    }
    found
}

/// The destinations of an alias for which `goes` is true.
pub(crate) fn in_alias(alias: &Alias, goes: &impl Fn(AccountId) -> bool) -> Found {
    let emptied = alias.destinations.iter().all(|to| to.account().is_some_and(goes));
    let bare = Alias { destinations: Vec::new(), ..alias.clone() };
    going(&alias.destinations, goes, &Place::Alias { alias: bare, emptied })
}

/// The Bcc recipients and autoresponder forwards for which `goes` is true.
pub(crate) fn in_user_rules(of: AccountId, rules: &UserRules, goes: &impl Fn(AccountId) -> bool) -> Found {
    let bcc =
        rules.bcc.iter().flat_map(|(local, to)| going(to, goes, &Place::Bcc { of, local: local.clone() }));
    let responders = rules.responders.iter().flat_map(|(name, responder)| {
        going(&responder.forward_to, goes, &Place::AutoReplyRule { of, name: name.clone() })
    });
    bcc.chain(responders).collect()
}

/// Puts the destination of the account `id` back, in place of its successors.
fn add(list: &mut Vec<Destination>, id: AccountId, to: Destination) {
    list.retain(|other| !other.predecessors().contains(&id));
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
        let emptied = waiting.values().flatten().filter_map(|reference| match &reference.place {
            Place::Alias { alias, emptied: true } => Some(alias.id),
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
                // An alias that returns takes its name again.
                let returns = matches!(&record, Record::Alias(alias, _) if self.alias(*alias).is_none());
                let writes = [Write::Put(record)];
                let names = returns.then(|| self.name_changes(&writes));
                self.write_all(writes.into_iter(), rows)?;
                self.follow_names(names.unwrap_or_default(), 0, rows)?;
            }
            if let Place::CatchAll { domain, .. } = reference.place {
                for successor in self.catch_all_successors(domain, reference) {
                    self.drop_waiting(successor, |_, one| one.is_catch_all_of(domain), rows)?;
                }
            }
        }
        if now.iter().any(|reference| reference.successor.is_some()) {
            let is_withdrawn = |all: &Directory, one: &Reference| {
                one.to.predecessors().contains(&id) && !all.holder_is_deleted(one)
            };
            let waiting: Vec<AccountId> = self.detached.keys().copied().collect();
            waiting.into_iter().try_for_each(|other| self.drop_waiting(other, is_withdrawn, rows))?;
        }
        if left.is_empty() {
            self.remove(&RecordName::Detached(id), rows)?;
        } else if !now.is_empty() {
            self.put(Record::Detached(id, left), rows)?;
        }
        Ok(())
    }

    /// Drops some of the references that wait for an account.
    fn drop_waiting(
        &mut self,
        id: AccountId,
        goes: impl Fn(&Directory, &Reference) -> bool,
        rows: &mut impl Rows,
    ) -> Result<(), Error> {
        let directory = &*self;
        let Some(all) = directory.detached.get(&id).filter(|all| all.iter().any(|one| goes(directory, one)))
        else {
            return Ok(());
        };
        let left: Vec<Reference> = all.iter().filter(|one| !goes(directory, one)).cloned().collect();
        if left.is_empty() {
            self.remove(&RecordName::Detached(id), rows)
        } else {
            self.put(Record::Detached(id, left), rows)
        }
    }

    /// The accounts that have taken a catch-all in turn, after the account of `reference`.
    fn catch_all_successors(&self, domain: DomainId, reference: &Reference) -> Vec<AccountId> {
        let next =
            |id: &AccountId| self.detached.get(id)?.iter().find(|one| one.is_catch_all_of(domain))?.successor;
        std::iter::successors(reference.successor, next).take(self.detached.len() + 1).collect()
    }

    pub(crate) fn customer_of_owner(&self, owner: Owner) -> Option<CustomerId> {
        match owner {
            Owner::Customer(id) => Some(id),
            Owner::Domain(id) => self.customer_of_domain(id),
            Owner::Account(id) => self.customer_of_account(id),
        }
    }

    fn holder_is_deleted(&self, reference: &Reference) -> bool {
        match reference.place.holder() {
            Owner::Customer(_) => false,
            Owner::Domain(id) => self.deleted_domain(id).is_some(),
            Owner::Account(id) => self.deleted_account(id).is_some(),
        }
    }

    /// The holder's record with the account put back; `None` if the place no longer exists.
    fn with_reference(
        &self,
        id: AccountId,
        reference: &Reference,
        emptied: &BTreeSet<AliasId>,
    ) -> Option<Record> {
        let customer = self.customer_of_owner(reference.place.holder())?;
        let to = self.stored_form(customer, &reference.to);
        match &reference.place {
            Place::Alias { alias, .. } => {
                self.alias_with(alias, id, to, emptied.contains(&alias.id)).map(Record::from)
            }
            Place::Member { group } => {
                let mut account = Account::clone(self.account(*group)?);
                add(&mut account.group.get_or_insert_default().members, id, to);
                Some(Record::from(account))
            }
            Place::Forward { from, keep_copy } => {
                let mut account = Account::clone(self.account(*from)?);
                let empty = || Box::new(Forwarding { to: Vec::new(), keep_copy: *keep_copy });
                add(&mut account.forwarding.get_or_insert_with(empty).to, id, to);
                Some(Record::from(account))
            }
            Place::Bcc { of, local } => {
                self.account(*of)?.addresses.iter().find(|address| address.local.folded() == *local)?;
                let mut user_rules = self.user_rules(*of).cloned().unwrap_or_default();
                add(user_rules.bcc.entry(local.clone()).or_default(), id, to);
                Some(Record::UserRules(*of, user_rules))
            }
            Place::AutoReplyRule { of, name } => {
                let mut user_rules = self.user_rules(*of)?.clone();
                let forward = &mut user_rules.responders.get_mut(name)?.forward_to;
                forward.take_if(|other| other.predecessors().contains(&id));
                forward.get_or_insert(to);
                Some(Record::UserRules(*of, user_rules))
            }
            Place::CatchAll { domain, to } => {
                let last = self.catch_all_successors(*domain, reference).pop().map(CatchAll::Account);
                let domain = self
                    .domain(*domain)
                    .filter(|domain| domain.catch_all == last || domain.catch_all.is_none())?;
                let exists = match to {
                    CatchAll::Account(id) => self.customer_of_account(*id) == Some(customer),
                    CatchAll::Alias(alias) => self.alias(*alias).is_some(),
                };
                exists.then(|| {
                    Record::from(HostedDomain { catch_all: Some(*to), ..HostedDomain::clone(domain) })
                })
            }
            place => self.with_place(id, place.clone(), to),
        }
    }

    /// An alias that went with its last destination comes back if its address is still free and the
    /// plan has room.
    fn alias_with(&self, bare: &Alias, id: AccountId, to: Destination, emptied: bool) -> Option<Alias> {
        let entry = self.domains.get(&bare.domain)?;
        if let Some(current) = self.alias(bare.id) {
            let mut alias = Alias::clone(current);
            let fallback = [Destination::Account(entry.record.administrator)];
            if emptied && alias.is_default() && alias.destinations == fallback {
                alias.destinations.clear();
            }
            add(&mut alias.destinations, id, to);
            return Some(alias);
        }
        let went = bare.options == AliasOptions::default() || self.disposable(bare.id).is_some();
        let is_free = self.holder(bare.domain, &bare.local.folded()) == LocalPartEntry::default();
        let used = self.customer_usage(self.customer(entry.record.customer)?).aliases;
        let has_room = self.plan_of(&entry.record)?.fields.aliases.is_none_or(|max| used < max.into());
        let mut alias = Alias { destinations: vec![to], ..bare.clone() };
        alias.options.bounce |= self.disposable(bare.id).is_some_and(|one| !one.fields.enabled);
        (emptied && went && is_free && has_room).then_some(alias)
    }
}
