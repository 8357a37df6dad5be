//! What an account or a domain has sent: counts in slots of five minutes for the last 24 hours, and
//! the first-time recipients of each earlier day.
//!
//! A window consists of the current slot and its predecessors, so it is up to five minutes shorter
//! than its name says. These types are stored in rows and in the Raft log.

use crate::texts::{SuspectText, SuspectTexts, TextCounts};
use estafette_directory::{Directory, SendingLimit, SendingLimits};
pub use estafette_model::SentCounts;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, CustomerId, DomainId};
use std::collections::BTreeMap;

pub(crate) const SLOT_MS: u64 = 5 * 60 * 1000;
pub(crate) const HOUR_SLOTS: u64 = 12;
const DAY_SLOTS: u64 = 24 * HOUR_SLOTS;
pub(crate) const DAY_MS: u64 = DAY_SLOTS * SLOT_MS;
/// How long the history lasts. It covers a quarterly mailing.
pub(crate) const HISTORY_DAYS: u64 = 100;
/// The most reported mailboxes that are remembered for an account. Further ones may count repeatedly.
const REPORTED_MAX: usize = 2_000;

/// Whose mail is counted.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum Subject {
    /// The mail that an account submits.
    #[n(0)] Account(#[n(0)] AccountId),
    /// The mail that all accounts of a domain and of its subdomains submit.
    #[n(1)] Domain(#[n(0)] DomainId),
    /// The mail of all domains of a customer.
    #[n(2)] Customer(#[n(0)] CustomerId),
}

impl Subject {
    /// Returns the subjects in whose limits this one's mail counts too, narrowest first.
    pub fn enclosing(self, directory: &Directory) -> Vec<Subject> {
        let wider = |subject: &Subject| match *subject {
            Subject::Account(id) => directory.account(id)?.domain.map(Subject::Domain),
            Subject::Domain(id) => {
                let domain = directory.domain(id)?;
                Some(domain.parent.map_or(Subject::Customer(domain.customer), Subject::Domain))
            }
            Subject::Customer(_) => None,
        };
        std::iter::successors(wider(&self), wider).collect()
    }

    /// Returns the limits that the plan gives to this subject. A domain gets those of its customer.
    pub fn plan_rates(self, directory: &Directory) -> estafette_directory::PlanRates {
        let customer = match self {
            Subject::Account(id) => directory.customer_of_account(id),
            Subject::Domain(id) => directory.customer_of_domain(id),
            Subject::Customer(id) => Some(id),
        };
        match (customer.and_then(|id| directory.customer_plan(id)), self) {
            (Some(plan), Subject::Account(_)) => plan.account_limits,
            (Some(plan), _) => plan.customer_limits,
            (None, _) => estafette_directory::PlanRates::default(),
        }
    }

    /// Returns the limits that are set for this subject itself.
    pub fn limits(self, directory: &Directory) -> &SendingLimits {
        match self {
            Subject::Account(id) => &directory.account_sending(id).limits,
            Subject::Domain(id) => &directory.domain_sending(id).limits,
            Subject::Customer(id) => directory.customer_limits(id),
        }
    }
}

/// The recent mail of an account or a domain.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Activity {
    /// The last hour.
    pub hour: SentCounts,
    /// The last 24 hours.
    pub day: SentCounts,
    /// The most first-time recipients on one day before that.
    pub busiest_day: u32,
    /// The known recipients of spam in the last 24 hours. They are not part of `day.spam_recipients`.
    pub(crate) known_spam: u32,
    /// The different suspect texts that went to new recipients in the last 24 hours.
    pub(crate) texts: TextCounts,
    /// The part of `hour` that comes from reports which may be forged.
    pub(crate) unproven_hour: SentCounts,
    /// The part of `day` that comes from reports which may be forged.
    pub(crate) unproven_day: SentCounts,
}

impl Activity {
    /// Adds mail that is sent now.
    pub(crate) fn plus(self, now: SentCounts) -> Activity {
        Activity { hour: self.hour.plus(now), day: self.day.plus(now), ..self }
    }

    /// The amount that counts against a limit; `None` if the limit is not a rate.
    pub fn used(&self, limit: SendingLimit) -> Option<u32> {
        Some(match limit {
            SendingLimit::MessagesPerHour => self.hour.messages,
            SendingLimit::MessagesPerDay => self.day.messages,
            SendingLimit::RecipientsPerHour => self.hour.recipients,
            SendingLimit::RecipientsPerDay => self.day.recipients,
            SendingLimit::NewRecipientsPerHour => self.hour.new_recipients,
            SendingLimit::NewRecipientsPerDay => self.day.new_recipients,
            SendingLimit::ForwardedRecipientsPerHour => self.hour.forwarded_recipients,
            SendingLimit::ForwardedRecipientsPerDay => self.day.forwarded_recipients,
            SendingLimit::MessageSize => return None,
        })
    }
}

/// The history of one [`Subject`].
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Usage {
    /// By slot number since 1970.
    #[n(0)] slots: BTreeMap<u64, SentCounts>,
    /// The first-time recipients of expired slots, by day since 1970.
    #[n(1)] days: BTreeMap<u64, u32>,
    /// When a complaint or a late bounce was counted, in ms since 1970, by the hash of its mailbox.
    #[cbor(n(2), default)] reported: BTreeMap<u64, u64>,
    /// The part of `slots` that comes from reports which may be forged.
    #[cbor(n(3), default)] unproven: BTreeMap<u64, SentCounts>,
    /// The known recipients of spam, for some of the keys of `slots`.
    #[cbor(n(4), default)] known_spam: BTreeMap<u64, u32>,
    /// The suspect texts of the last 24 hours, if there are any.
    #[n(5)] texts: Option<SuspectTexts>,
}

impl Usage {
    pub(crate) fn is_empty(&self) -> bool {
        self.slots.is_empty() && self.days.is_empty() && self.reported.is_empty() && self.texts.is_none()
    }

    /// Returns whether a text like this one has been counted with at least its score.
    pub(crate) fn has_text(&self, text: &SuspectText) -> bool {
        self.texts.as_ref().is_some_and(|texts| texts.covers(text))
    }

    pub(crate) fn add_text(&mut self, text: SuspectText) {
        self.texts.get_or_insert_default().add(text);
    }

    /// Notes a report, and returns whether it is the first about its mailbox in 24 hours.
    pub(crate) fn note_report(&mut self, mailbox: u64, time_ms: u64) -> bool {
        let is_first = self.reported.get(&mailbox).is_none_or(|at| at.saturating_add(DAY_MS) <= time_ms);
        if is_first && self.reported.len() < REPORTED_MAX {
            self.reported.insert(mailbox, time_ms);
        }
        is_first
    }

    pub(crate) fn add(&mut self, time_ms: u64, counts: SentCounts) {
        self.expire(time_ms);
        let slot = self.slots.entry(time_ms / SLOT_MS).or_default();
        *slot = slot.plus(counts);
    }

    /// Adds the counts of a report that may be forged.
    pub(crate) fn add_unproven(&mut self, time_ms: u64, counts: SentCounts) {
        self.add(time_ms, counts);
        let slot = self.unproven.entry(time_ms / SLOT_MS).or_default();
        *slot = slot.plus(counts);
    }

    pub(crate) fn add_known_spam(&mut self, time_ms: u64, recipients: u32) {
        self.add(time_ms, SentCounts::default());
        let slot = self.known_spam.entry(time_ms / SLOT_MS).or_default();
        *slot = slot.saturating_add(recipients);
    }

    /// Moves the slots that have left the 24-hour window into the history, and drops old history.
    pub(crate) fn expire(&mut self, time_ms: u64) {
        while let Some(first) = self.slots.first_entry()
            && first.key().saturating_add(DAY_SLOTS) <= time_ms / SLOT_MS
        {
            let (slot, counts) = first.remove_entry();
            self.unproven.remove(&slot);
            self.known_spam.remove(&slot);
            if counts.new_recipients > 0 {
                let day = self.days.entry(slot / DAY_SLOTS).or_default();
                *day = day.saturating_add(counts.new_recipients);
            }
        }
        self.days.retain(|day, _| day.saturating_add(HISTORY_DAYS) > time_ms / DAY_MS);
        self.texts.take_if(|texts| !texts.expire(time_ms));
        self.reported.retain(|_, at| at.saturating_add(DAY_MS) > time_ms);
    }

    /// Removes all slots, so that they never become history, and returns them.
    pub(crate) fn take_recent(&mut self) -> Usage {
        self.unproven.clear();
        self.known_spam.clear();
        self.texts = None;
        Usage { slots: std::mem::take(&mut self.slots), ..Usage::default() }
    }

    /// Subtracts the slots of `part`.
    pub(crate) fn subtract(&mut self, part: &Usage) {
        for (slot, counts) in &part.slots {
            self.slots.entry(*slot).and_modify(|own| *own = own.minus(*counts));
        }
    }

    /// Sums the windows that end at `now_ms`. Slots that began before `from_ms` count as history.
    pub(crate) fn activity(&self, now_ms: u64, from_ms: u64) -> Activity {
        let now = now_ms / SLOT_MS;
        let mut activity = Activity::default();
        let mut earlier = 0u32;
        // A slot far in the future comes from a wrong clock, and must not block an account for long.
        for (slot, counts) in self.slots.range(..=now + HOUR_SLOTS) {
            let age = now.saturating_sub(*slot);
            if age >= DAY_SLOTS || slot * SLOT_MS < from_ms {
                earlier = earlier.saturating_add(counts.new_recipients);
                continue;
            }
            let unproven = self.unproven.get(slot).copied().unwrap_or_default();
            let known_spam = self.known_spam.get(slot).copied().unwrap_or_default();
            activity.known_spam = activity.known_spam.saturating_add(known_spam);
            activity.day = activity.day.plus(*counts);
            activity.unproven_day = activity.unproven_day.plus(unproven);
            if age < HOUR_SLOTS {
                activity.hour = activity.hour.plus(*counts);
                activity.unproven_hour = activity.unproven_hour.plus(unproven);
            }
        }
        let since_ms = from_ms.max(now_ms.saturating_sub(DAY_MS));
        activity.texts = self.texts.as_ref().map(|texts| texts.count(since_ms)).unwrap_or_default();
        Activity { busiest_day: self.days.values().copied().fold(earlier, u32::max), ..activity }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR_MS: u64 = HOUR_SLOTS * SLOT_MS;
    const START_MS: u64 = 20_000 * DAY_MS;

    fn new(count: u32) -> SentCounts {
        SentCounts { messages: 1, recipients: count, new_recipients: count, ..SentCounts::default() }
    }

    fn figures(usage: &Usage, now_ms: u64, from_ms: u64) -> (u32, u32, u32) {
        let activity = usage.activity(now_ms, from_ms);
        (activity.hour.new_recipients, activity.day.new_recipients, activity.busiest_day)
    }

    #[test]
    fn counts_leave_the_hour_then_the_day_and_then_the_history() {
        let mut usage = Usage::default();
        usage.add(START_MS, new(7));
        for (later_ms, expected) in
            [(HOUR_MS - 1, (7, 7, 0)), (HOUR_MS, (0, 7, 0)), (DAY_MS - 1, (0, 7, 0)), (DAY_MS, (0, 0, 7))]
        {
            assert_eq!(figures(&usage, START_MS + later_ms, 0), expected);
            usage.expire(START_MS + later_ms);
            assert_eq!(figures(&usage, START_MS + later_ms, 0), expected);
        }
        usage.expire(START_MS + HISTORY_DAYS * DAY_MS);
        assert!(usage.is_empty());
    }

    #[test]
    fn released_mail_is_history_and_purged_mail_is_not() {
        let mut account = Usage::default();
        let mut domain = Usage::default();
        account.add(START_MS, new(250));
        domain.add(START_MS, new(260));
        assert_eq!(figures(&account, START_MS + 2, START_MS + 1), (0, 0, 250));
        domain.subtract(&account.take_recent());
        assert_eq!(figures(&account, START_MS + 2, START_MS + 1), (0, 0, 0));
        assert_eq!(figures(&domain, START_MS + 2, 0), (10, 10, 0));
    }

    #[test]
    fn counts_from_a_clock_far_ahead_are_ignored() {
        let mut usage = Usage::default();
        usage.add(START_MS + 365 * DAY_MS, new(500));
        usage.add(START_MS, new(1));
        assert_eq!(figures(&usage, START_MS, 0), (1, 1, 0));
    }
}
