//! The checks of the outside systems that the provider or its customers have connected.
//!
//! Nothing probes an identity provider or an LDAP server for these checks. They therefore appear only as
//! findings, and never as passed.

use super::server::Cluster;
use super::{List, Outcome};
use estafette_api_types::HealthSeverity::{Notice, Warning};
use estafette_directory::Directory;
use estafette_types::CustomerId;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use std::collections::BTreeSet;

pub(super) fn add(list: &mut List, directory: &Directory, cluster: &Cluster) {
    // A reseller looks after its own webhooks. A URL can hold a secret, so the finding has the IDs.
    if directory.webhooks().any(|webhook| webhook.reseller.is_none() && webhook.enabled) {
        let failing = || directory.failing_webhooks().filter(|webhook| webhook.reseller.is_none());
        let error = failing().find_map(|webhook| webhook.progress.last_error.as_ref());
        let outcome = Outcome::naming(failing().map(|webhook| &webhook.id)).because(error);
        list.add("webhooks", Warning, "/operator/webhooks", outcome);
    }
    // A former leader still remembers the syncs of its time.
    let syncs = cluster.leader("control").into_iter().flat_map(|report| &report.failing_ldap_syncs);
    let names = names_of(directory, syncs.copied());
    if let Some(first) = names.first() {
        list.add("ldap", Notice, &page(first, "ldap"), Outcome::naming(&names));
    }
    let mut providers = cluster.reports.iter().flat_map(|report| &report.failing_identity_providers);
    let names = names_of(directory, providers.clone().filter_map(|(customer, _)| *customer));
    if let Some(first) = names.first() {
        list.add("customer-sign-on", Notice, &page(first, "single-sign-on"), Outcome::naming(&names));
    }
    if let Some((_, error)) = providers.find(|(customer, _)| customer.is_none()) {
        list.add(
            "sign-on",
            Warning,
            "/operator/single-sign-on",
            Outcome::fails_if(true).because(Some(error)),
        );
    }
}

fn names_of(directory: &Directory, customers: impl Iterator<Item = CustomerId>) -> BTreeSet<String> {
    customers.filter_map(|id| Some(directory.customer(id)?.name.clone())).collect()
}

pub(super) fn page(customer: &str, rest: &str) -> String {
    // Most customers are named after a domain, and the CLI prints the path.
    const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'.').remove(b'-');
    format!("/customers/{}/{rest}", utf8_percent_encode(customer, ENCODED))
}
