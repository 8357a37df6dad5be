//! Reports to webhooks that a mailbox has reached another level of its quota.
//!
//! The levels are examined together with the quota warnings, and only for accounts whose events some
//! webhook gets. Only a new level causes a command in the control group.
//!
//! Invariant: each node limits these commands for each customer, and in all. A level that is left out is
//! noticed again at the next message.

use crate::notices::Notifier;
use estafette_node::admission::RateLimit;
use estafette_storage::now_ms;
use estafette_types::AccountId;
use std::time::Duration;

/// The reports for one customer in a row, and the interval of further ones.
const CUSTOMER_BURST: u32 = 100;
const CUSTOMER_INTERVAL: Duration = Duration::from_secs(60);
/// The most reports in one check. The others wait for the next one.
const REPORTS_MAX: usize = 20;

pub(super) fn rate_limit() -> RateLimit {
    RateLimit::new("quota-events", CUSTOMER_BURST, CUSTOMER_INTERVAL)
}

impl Notifier {
    /// Reports the new levels among these accounts, each of which comes with its use in bytes.
    pub(super) async fn report_levels(
        &self,
        usage: Vec<(AccountId, u64)>,
    ) -> Result<(), estafette_node::Error> {
        let mut usage = usage.into_iter();
        let mut result = Ok(());
        for _ in 0..REPORTS_MAX {
            let Some((account, change)) = usage.find_map(|(id, used)| Some((id, self.due_report(id, used)?)))
            else {
                break;
            };
            match self.mail.peers().system_change(change).await {
                // Another node was first, or the account is gone.
                Ok(_) | Err(estafette_node::Error::Refused(_)) => {}
                Err(error) => {
                    self.quota_checks.check_levels([account]);
                    result = Err(error);
                    break;
                }
            }
        }
        self.quota_checks.check_levels(usage.map(|(account, _)| account));
        result
    }

    fn due_report(&self, id: AccountId, used_bytes: u64) -> Option<estafette_directory::Change> {
        let directory = self.mail.directory().read();
        let change = directory.quota_report(id, used_bytes, now_ms())?;
        let administrator = directory.customer_administrator(directory.customer_of_account(id)?)?;
        self.quota_reports.admit(administrator).then_some(change)
    }
}
