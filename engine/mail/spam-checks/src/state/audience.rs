//! Decides for whose mail the reports of users count.
//!
//! Invariants:
//! - The reports of one class count for the mail of other customers only once two customers have made
//!   them. One customer can have as many accounts as it likes.
//! - A report without a customer counts for all mail. A server with one customer makes such reports,
//!   and so did version 0.1.0.

use estafette_record::{Decode, Encode};
use std::collections::{BTreeMap, BTreeSet};

/// The most customers whose complaints are counted apart per domain. So many agree that the complaints
/// of any further one count for everybody.
const COMPLAINANTS_MAX: usize = 8;

/// The recipients on whose mail a decision is made.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Audience {
    /// The accounts of any customers.
    #[default]
    Everybody,
    /// Only accounts of the customer with this ID.
    Customer(u64),
}

impl Audience {
    /// Returns the number of reports that count for the audience, given the customer to which each one is
    /// confined.
    pub(crate) fn count(self, confined_to: impl Iterator<Item = Option<u64>> + Clone) -> usize {
        let mut customers = confined_to.clone().flatten();
        let only = customers.next().filter(|first| customers.all(|customer| customer == *first));
        let is_hidden = only.is_some_and(|customer| self != Audience::Customer(customer));
        confined_to.filter(|customer| !is_hidden || customer.is_none()).count()
    }
}

/// The customer of each reporter of a campaign or a checksum. It is absent from most rows.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
#[cbor(transparent)]
pub(super) struct Customers(#[n(0)] BTreeMap<u64, u64>);

/// The users who have reported one thing in one class.
#[derive(Clone, Copy)]
pub(super) struct Reporters<'a> {
    pub(super) users: &'a BTreeSet<u64>,
    pub(super) customers: Option<&'a Customers>,
}

impl Reporters<'_> {
    fn customers(self) -> impl Iterator<Item = u64> {
        self.users.iter().filter_map(move |by| self.customers?.0.get(by).copied())
    }

    /// Returns the customer whose reports no other customer shares, if there is one.
    pub(super) fn only_customer(self) -> Option<u64> {
        let mut customers = self.customers();
        let first = customers.next()?;
        customers.all(|customer| customer == first).then_some(first)
    }

    /// Returns the number of reports that count for `audience`.
    pub(super) fn count(self, audience: Audience) -> usize {
        if self.customers.is_none() {
            return self.users.len();
        }
        match self.only_customer() {
            Some(customer) if audience != Audience::Customer(customer) => {
                self.users.len() - self.customers().count()
            }
            _ => self.users.len(),
        }
    }

    /// Returns whether one more reporter of `customer` may join `max` others. One customer cannot fill
    /// the set so that no other can agree.
    pub(super) fn has_room(self, customer: Option<u64>, max: usize) -> bool {
        let is_second = || self.only_customer().zip(customer).is_some_and(|(only, new)| only != new);
        self.users.len() < max || (self.users.len() == max && is_second())
    }
}

/// Records the customer of the reporter `by`, and forgets those of users who are in neither of `classes`.
pub(super) fn note_customer(
    customers: &mut Option<Box<Customers>>,
    by: u64,
    customer: Option<u64>,
    classes: [&BTreeSet<u64>; 2],
) {
    let Some(customer) = customer else { return };
    let known = &mut customers.get_or_insert_default().0;
    known.insert(by, customer);
    known.retain(|user, _| classes.iter().any(|users| users.contains(user)));
}

/// The number of complaints of each customer against a domain, whose users are too many to list.
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
#[cbor(transparent)]
pub(super) struct Complainants(#[n(0)] BTreeMap<u64, u32>);

impl Complainants {
    /// Counts a complaint of `customer`. Returns false if there is no room for a further customer.
    pub(super) fn add(&mut self, customer: u64) -> bool {
        let has_room = self.0.len() < COMPLAINANTS_MAX || self.0.contains_key(&customer);
        if has_room {
            let complaints = self.0.entry(customer).or_default();
            *complaints = complaints.saturating_add(1);
        }
        has_room
    }

    /// Returns the customers that have complaints.
    pub(super) fn customers(&self) -> impl Iterator<Item = u64> {
        self.0.keys().copied()
    }

    /// Follows a withdrawal that leaves `total` complaints. `customer` is the one for which the complaint
    /// was counted, if any.
    pub(super) fn withdraw(&mut self, customer: Option<u64>, total: u32) {
        self.0.retain(|known, complaints| {
            *complaints = complaints.saturating_sub(u32::from(customer == Some(*known))).min(total);
            *complaints > 0
        });
    }

    /// Returns the number of complaints that do not count for `audience`.
    pub(super) fn hidden_from(&self, audience: Audience) -> u32 {
        match self.0.first_key_value() {
            Some((only, complaints)) if self.0.len() == 1 && audience != Audience::Customer(*only) => {
                *complaints
            }
            _ => 0,
        }
    }
}
