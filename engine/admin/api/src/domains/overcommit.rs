//! Compares the real use of domains on overcommitted plans with the plans' storage.
//!
//! The leader of the control group does this, and records each crossing in the directory, so that
//! every node gives senders the same answer. Use is read from the index of the lists, and may lag.

use crate::Services;
use estafette_directory::{Change, HostingChange, PlanSource};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_types::DomainId;
use std::sync::Arc;
use std::time::Duration;

/// The interval between comparisons.
const INTERVAL: Duration = Duration::from_secs(2);

/// A domain that holds an overcommitted plan.
struct Watched {
    domain: DomainId,
    sharers: Vec<DomainId>,
    limit_bytes: u64,
    was_full: bool,
}

/// Starts deferring and resuming the mail of domains whose real use crosses the storage of their plan.
pub fn watch_overcommitted(services: &Arc<Services>, jobs: &mut Jobs) {
    jobs.add(Job::every("plan-storage", INTERVAL).on_control_leader(), services, compare);
}

async fn compare(services: Arc<Services>) -> JobResult {
    for Watched { domain, sharers, limit_bytes, was_full } in watched(&services) {
        let full = services.lists.used_bytes(&sharers).await >= limit_bytes;
        let change = Change::Hosting(HostingChange::StorageFull { domain, full });
        if full != was_full {
            services.peers.system_change(change).await?;
        }
    }
    Ok(Done)
}

fn watched(services: &Services) -> Vec<Watched> {
    let directory = services.peers.directory().read();
    let holders = directory.all_domains().filter(|domain| matches!(domain.plan_source, PlanSource::Plan(_)));
    let watched = holders.filter_map(|domain| {
        Some(Watched {
            limit_bytes: directory.use_limit_bytes(domain)?,
            domain: domain.id,
            sharers: directory.plan_sharers(domain).collect(),
            was_full: directory.is_storage_full(domain.id),
        })
    });
    watched.collect()
}
