//! Compares the real use of customers on overcommitted plans with the plans' storage.
//!
//! The leader of the control group does this, and records each crossing in the directory, so that
//! every node gives senders the same answer. Use is read from the index of the lists, and may lag.

use crate::Listings;
use estafette_directory::{Change, HostingChange};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_types::{CustomerId, DomainId};
use std::sync::Arc;
use std::time::Duration;

/// The interval between comparisons.
const INTERVAL: Duration = Duration::from_secs(2);

/// A customer that holds an overcommitted plan.
struct Watched {
    customer: CustomerId,
    domains: Vec<DomainId>,
    limit_bytes: u64,
    was_full: bool,
}

/// Starts deferring and resuming the mail of customers whose real use crosses the storage of their plan.
pub(crate) fn start(lists: &Arc<Listings>, jobs: &mut Jobs) {
    jobs.add(Job::every("plan-storage", INTERVAL).on_control_leader(), lists, compare);
}

async fn compare(lists: Arc<Listings>) -> JobResult {
    for Watched { customer, domains, limit_bytes, was_full } in watched(&lists) {
        let full = lists.used_bytes(&domains).await >= limit_bytes;
        let change = Change::Hosting(HostingChange::StorageFull { customer, full });
        if full != was_full {
            lists.mail.peers().system_change(change).await?;
        }
    }
    Ok(Done)
}

fn watched(lists: &Listings) -> Vec<Watched> {
    let directory = lists.mail.directory().read();
    let watched = directory.all_customers().filter_map(|customer| {
        Some(Watched {
            limit_bytes: directory.use_limit_bytes(customer.id)?,
            customer: customer.id,
            domains: directory.domains_of_customer(customer.id).collect(),
            was_full: customer.storage_full,
        })
    });
    watched.collect()
}
