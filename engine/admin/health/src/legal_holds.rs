//! The checks of legal holds. They exist only while one is in force.

use super::integrations::page;
use super::{List, Outcome};
use crate::Health;
use estafette_api_types::HealthSeverity::Warning;
use estafette_directory::Directory;
use estafette_types::CustomerId;

/// The customers whose legal holds are findings.
pub(super) struct Results {
    /// Those with a legal hold that its shard has not confirmed.
    pending: Vec<String>,
    /// Those whose storage is exceeded with the deleted data of their legal holds.
    exceeded: Vec<String>,
}

/// Returns `None` if no legal hold is in force.
pub(super) async fn survey(health: &Health) -> Option<Results> {
    let (pending, customers) = {
        let directory = health.directory();
        directory.legal_holds().next()?;
        let pending = directory.legal_holds().filter(|(id, _)| directory.legal_hold_usage(*id).is_none());
        let pending = pending.filter_map(|(id, _)| directory.customer(directory.customer_of_account(id)?));
        let mut pending: Vec<String> = pending.map(|customer| customer.name.clone()).collect();
        pending.sort();
        pending.dedup();
        (pending, directory.customers_with_legal_hold_bytes())
    };
    let mut exceeded = Vec::new();
    for id in customers {
        let domains: Vec<_> = health.directory().domains_of_customer(id).collect();
        let used_bytes = {
            let index = health.lists.read().await;
            domains.iter().map(|domain| index.usage(*domain).used_bytes).fold(0, u64::saturating_add)
        };
        exceeded.extend(name_if_exceeded(&health.directory(), id, used_bytes));
    }
    Some(Results { pending, exceeded })
}

/// `used_bytes` is the real use of the customer's accounts, which counts on an overcommitted plan.
fn name_if_exceeded(directory: &Directory, id: CustomerId, used_bytes: u64) -> Option<String> {
    let customer = directory.customer_info(directory.customer(id)?, |_| false);
    let counted = if customer.overcommit {
        used_bytes.saturating_add(directory.legal_hold_bytes(id))
    } else {
        customer.storage_bytes.used
    };
    (counted > customer.storage_bytes.allowed?).then_some(customer.name)
}

pub(super) fn add(list: &mut List, results: Option<Results>) {
    let Some(Results { pending, exceeded }) = results else { return };
    list.add("legal-holds", Warning, super::server::CLUSTER, Outcome::naming(&pending));
    let remedy = exceeded.first().map_or_else(|| "/customers".to_owned(), |name| page(name, ""));
    list.add("legal-hold-storage", Warning, remedy.trim_end_matches('/'), Outcome::naming(&exceeded));
}
