//! Decides commands on forwards and group members.

use crate::command::Reply;
use crate::decide::Draft;
use crate::destinations::listed_in_own_right;
use crate::model::{Destination, Forwarding};
use crate::refusal::Refusal;
use estafette_types::{AccountId, Address, CustomerId, Username};
use std::collections::{BTreeMap, BTreeSet};

/// The most destinations of one alias or forward.
const DESTINATIONS_MAX: usize = 1_000;
/// The most members of one group.
const MEMBERS_MAX: usize = 5_000;

impl Draft<'_> {
    /// Binds the destinations of a list of `customer`, and removes duplicates, keeping the order.
    ///
    /// Text that shows one of the `known` destinations stands for that one. Saving a list again
    /// therefore neither fails on a dead destination, nor passes it to a later holder of its name.
    pub(crate) fn destinations(
        &self,
        customer: CustomerId,
        given: &[Destination],
        known: &[Destination],
        field: &str,
        max: usize,
    ) -> Result<Vec<Destination>, Refusal> {
        if given.len() > max {
            return Err(Refusal::TooMany { field: field.to_owned(), max: max as u64 });
        }
        let directory = self.directory;
        let own = listed_in_own_right(given);
        let known = known.iter().filter(|to| to.predecessors().is_empty());
        let known: BTreeMap<_, _> = known.map(|to| (directory.destination_name(to), to)).collect();
        let mut places = BTreeMap::new();
        let mut kept = Vec::with_capacity(given.len());
        for to in given.iter().filter(|to| !matches!(to, Destination::Successor(id, _) if own.contains(id))) {
            let bound = match known.get(&directory.destination_name(to)).copied() {
                Some(old) if old == to || to.target().is_none() => old.clone(),
                _ => self.bind(customer, to)?,
            };
            let place = *places.entry(directory.destination_name(&bound)).or_insert(kept.len());
            match kept.get_mut(place) {
                Some(earlier) => *earlier = bound,
                None => kept.push(bound),
            }
        }
        Ok(kept)
    }

    /// Checks a new destination, and returns its stored form. A saved successor stays for good.
    fn bind(&self, customer: CustomerId, to: &Destination) -> Result<Destination, Refusal> {
        let directory = self.directory;
        let unknown = || Refusal::UnknownDestination { text: directory.destination_name(to) };
        if let Some(id) = to.account() {
            directory.need_mailbox(id)?;
        }
        let address = directory.destination_address(to).ok_or_else(unknown)?;
        if to.target().is_some()
            && directory.customer_of_destination(to) != Some(customer)
            && !self.by_operator
        {
            return Err(unknown());
        }
        if directory.is_mistyped(customer, to) {
            return Err(Refusal::UnknownRecipient {
                text: address.to_string(),
                suggestion: self.suggestion(&address),
            });
        }
        let text = Destination::Address(address);
        Ok(directory.stored_form(customer, if to.predecessors().is_empty() { to } else { &text }))
    }

    /// An owner gets no suggestion from a domain that has no address book.
    fn suggestion(&self, address: &Address) -> Option<String> {
        let directory = self.directory;
        let actor = Username::parse(&self.actor).ok().and_then(|name| directory.account_named(&name));
        let may_see = self.by_operator
            || directory.domain_named(&address.domain)?.address_book
            || actor.is_some_and(|actor| directory.is_staff(actor.id));
        directory.similar_address(address).filter(|_| may_see)
    }

    /// Checks the destinations of an alias or forward.
    pub(crate) fn few_destinations(
        &self,
        customer: CustomerId,
        given: &[Destination],
        known: &[Destination],
    ) -> Result<Vec<Destination>, Refusal> {
        self.destinations(customer, given, known, "destinations", DESTINATIONS_MAX)
    }

    /// Checks a forward that replaces the active or paused one of an account.
    pub(crate) fn bound_forwarding(&self, id: AccountId, given: &Forwarding) -> Result<Forwarding, Refusal> {
        let (account, entry) = self.directory.need_mailbox(id)?;
        let before = account.forwarding.as_deref().cloned().or_else(|| self.directory.paused_forwarding(id));
        let known = before.map(|forward| forward.to).unwrap_or_default();
        let to = self.few_destinations(entry.record.customer, &given.to, &known)?;
        Ok(Forwarding { to, keep_copy: given.keep_copy })
    }

    pub(crate) fn words<'d>(&self, list: impl IntoIterator<Item = &'d Destination>) -> String {
        let names: Vec<String> = list.into_iter().map(|d| self.directory.destination_name(d)).collect();
        names.join(" ")
    }

    pub(crate) fn set_forwarding(
        &mut self,
        id: AccountId,
        forwarding: Option<&Forwarding>,
    ) -> Result<Reply, Refusal> {
        self.directory.need_mailbox(id)?;
        let mut account = self.edit(id)?;
        let after = match forwarding {
            None => None,
            Some(given) if given.to.is_empty() => return Err(Refusal::NoDestinations),
            Some(given) => Some(Box::new(self.bound_forwarding(id, given)?)),
        };
        self.forget_paused_forwarding(id);
        let before = std::mem::replace(&mut account.forwarding, after);
        self.check_account_loop(&account)?;
        let old = before.as_deref();
        let new = account.forwarding.as_deref();
        let old_words = old.map(|r| self.words(&r.to));
        let new_words = new.map(|r| self.words(&r.to));
        self.audit.changed("to", old_words, new_words);
        self.audit.changed("keep-copy", old.map(|r| r.keep_copy), new.map(|r| r.keep_copy));
        self.put(account);
        Ok(Reply::Done)
    }

    pub(crate) fn change_members(
        &mut self,
        id: AccountId,
        add: &[Destination],
        remove: &[Destination],
        keep_copy: Option<bool>,
    ) -> Result<Reply, Refusal> {
        let customer = self.directory.need_mailbox(id)?.1.record.customer;
        let mut account = self.edit(id)?;
        let add = self.destinations(customer, add, &[], "members", MEMBERS_MAX)?;
        let group = account.group.get_or_insert_default();
        self.directory.remove_destinations(customer, &mut group.members, remove);
        // A new member replaces a dead one or a successor of the same name.
        let mut absent: BTreeSet<&Destination> = add.iter().collect();
        for member in &group.members {
            absent.remove(member);
        }
        let new: Vec<Destination> = add.iter().filter(|to| absent.contains(to)).cloned().collect();
        self.admit_members(id, &new)?;
        self.directory.remove_destinations(customer, &mut group.members, &new);
        group.members.extend(new);
        if group.members.len() > MEMBERS_MAX {
            return Err(Refusal::TooMany { field: "members".to_owned(), max: MEMBERS_MAX as u64 });
        }
        if let Some(keep_copy) = keep_copy {
            self.audit.changed("keep-copy", Some(group.keep_copy), Some(keep_copy));
            group.keep_copy = keep_copy;
        }
        if group.members.is_empty() && !group.keep_copy {
            account.group = None;
        }
        self.check_account_loop(&account)?;
        let added = self.words(&add);
        let removed = self.words(remove);
        self.audit.changed("removed", Some(removed).filter(|words| !words.is_empty()), None);
        self.audit.changed("added", None, Some(added).filter(|words| !words.is_empty()));
        self.put(account);
        Ok(Reply::Done)
    }
}
