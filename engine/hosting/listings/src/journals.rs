//! Bounds the journal reports that wait for an archive.
//!
//! No report expires, so the only bound that loses nothing is to defer the mail that would add another.
//! The leader of the control group records each crossing in the directory, as for overcommitted plans.

use crate::Listings;
use estafette_directory::{Change, Directory, HostingChange, JournalChange};
use estafette_mailstore::Backlogs;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_types::{CustomerId, DomainId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The interval between comparisons.
const INTERVAL: Duration = Duration::from_secs(5);
/// The most reports that wait for the archives of one customer.
const REPORTS_MAX: u64 = 200_000;

/// Starts deferring and resuming the mail of domains whose waiting reports cross their limit.
pub(crate) fn start(lists: &Arc<Listings>, jobs: &mut Jobs) {
    jobs.add(Job::every("journal-backlog", INTERVAL).on_control_leader(), lists, compare);
}

async fn compare(lists: Arc<Listings>) -> JobResult {
    if !lists.mail.directory().read().has_journals() {
        return Ok(Done);
    }
    let backlogs = lists.mail.journal_backlogs().await;
    let crossings = crossings(&lists.mail.directory().read(), &backlogs);
    for (domain, is_full) in crossings {
        let change = HostingChange::Journal { domain, change: JournalChange::SetFull(is_full) };
        lists.mail.peers().system_change(Change::Hosting(change)).await?;
    }
    Ok(Done)
}

/// Returns the journals that have become full, or have room again. The reports of a customer may be as
/// large as the storage of its plan.
fn crossings(directory: &Directory, backlogs: &Backlogs) -> Vec<(DomainId, bool)> {
    let mut totals: BTreeMap<CustomerId, (u64, u64)> = BTreeMap::new();
    for (domain, backlog) in &backlogs.by_domain {
        // The reports of a deleted domain wait until its purge, and must not be a way around the limit.
        let deleted = || Some(directory.deleted_domain(*domain)?.domain.customer);
        if let Some(customer) = directory.customer_of_domain(*domain).or_else(deleted) {
            let (reports, bytes) = totals.entry(customer).or_default();
            *reports = reports.saturating_add(backlog.reports);
            *bytes = bytes.saturating_add(backlog.bytes);
        }
    }
    let crossed = directory.domain_journals().filter_map(|(domain, journal)| {
        let customer = directory.customer(directory.customer_of_domain(domain)?)?;
        let plan_bytes = directory.customer_plan(customer.id)?.storage_bytes;
        let storage_bytes = plan_bytes.map(|bytes| bytes.saturating_add(customer.extra_storage_bytes));
        // A domain whose archive keeps up adds nothing to the backlog of the customer's other domains.
        let is_full = backlogs.by_domain.contains_key(&domain)
            && totals.get(&customer.id).is_some_and(|(reports, bytes)| {
                *reports >= REPORTS_MAX || storage_bytes.is_some_and(|limit| *bytes >= limit)
            });
        let is_known = is_full || backlogs.missing_shards.is_empty();
        (is_known && is_full != journal.is_full).then_some((domain, is_full))
    });
    crossed.collect()
}
