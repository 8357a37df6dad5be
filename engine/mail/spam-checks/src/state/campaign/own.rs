//! The effect that the reports of a single customer have on the copies that it has already received.
//!
//! The table does not know the customers of the copies, which would cost memory for every message. The
//! clawback job looks them up. Nothing here changes the table.

use super::{Audience, CampaignTable, Clawback, Count, Limits, Trigger};

/// The copies of a campaign that are spam for one customer, by its own reports.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct OwnClawback {
    /// The ID of the customer.
    pub customer: u64,
    /// The candidates, of all customers. Only those of `customer` may be moved.
    pub candidates: Clawback,
}

impl Count {
    /// Returns the kept copies whose triggers have fired in the view of `audience`.
    fn due(&self, audience: Audience, since_ms: u64, limits: &Limits) -> Vec<(u64, [u8; 16])> {
        if self.is_reported_ham(audience)
            || self.recipients_since(since_ms) < self.threshold(audience, limits)
        {
            return Vec::new();
        }
        let has_fired = self.has_fired(audience);
        // The clawback for everybody is already moving these.
        let mut due = if self.is_unsettled() { Vec::new() } else { self.copies.clone() };
        if has_fired(&Trigger::Complaints) {
            due.extend(&self.unsuspected);
        }
        let fired = self.signals.waiting.iter().filter(|(.., trigger)| has_fired(trigger));
        due.extend(fired.map(|(account, message, _)| (*account, *message)));
        due
    }
}

impl CampaignTable {
    /// Returns the campaigns that only one customer has reported as spam. Each has a number that changes
    /// with every further copy or report, so that a caller can skip those that it has examined.
    pub fn reported_by_one(&self) -> impl Iterator<Item = (u64, u64)> {
        self.reported_by_one.iter().filter_map(|campaign| {
            let count = &self.kept.get(campaign)?.count;
            let reports = count.spam_reporters.len() + count.signals.entries();
            Some((*campaign, u64::from(count.messages) << 32 | reports as u64))
        })
    }

    /// Returns the copies of a campaign that the only customer to report it may have moved.
    pub fn own_clawback(&self, campaign: u64, now_ms: u64, limits: &Limits) -> Option<OwnClawback> {
        let count = &self.kept.get(&campaign)?.count;
        let customer = count.spam_reports().only_customer()?;
        let since_ms = now_ms.saturating_sub(limits.bulk_window_ms);
        let copies = count.due(Audience::Customer(customer), since_ms, limits);
        Some(OwnClawback { customer, candidates: Clawback { campaign, copies } })
    }

    /// Returns the customer whose own ham reports exempt its copies of a campaign, if there is one.
    pub fn exempted_customer(&self, campaign: u64) -> Option<u64> {
        let count = &self.kept.get(&campaign)?.count;
        let customer = count.ham_reports().only_customer()?;
        count.is_reported_ham(Audience::Customer(customer)).then_some(customer)
    }
}
