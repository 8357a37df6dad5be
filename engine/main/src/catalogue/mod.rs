//! The catalogue of all metrics, which is the concatenation of those that the crates declare.
//!
//! It supplies the `# HELP` lines of `/metrics` and `docs/reference/metrics.md`. After a change, run
//! `deploy/monitoring/update` to rewrite the reference page.

#[cfg(test)]
mod tests;

use estafette_metrics::Metric;

/// Returns all metrics, in the order that they have within each section of the reference page.
pub(crate) fn all() -> Vec<Metric> {
    [
        estafette_monitoring::METRICS,
        estafette_health::METRICS,
        estafette_watchdog::METRICS,
        estafette_storage::METRICS,
        estafette_raft::METRICS,
        estafette_egress::METRICS,
        estafette_mesh::METRICS,
        estafette_reactor::METRICS,
        estafette_search_index::METRICS,
        estafette_extraction::METRICS,
        estafette_node::METRICS,
        estafette_mailstore::METRICS,
        estafette_controller::METRICS,
        estafette_acme::METRICS,
        estafette_auth::METRICS,
        estafette_backup::METRICS,
        estafette_cold_tier::METRICS,
        estafette_webhooks::METRICS,
        estafette_delivery::METRICS,
        estafette_outbound::METRICS,
        estafette_spam_filter::METRICS,
        estafette_dmarc_tlsrpt::METRICS,
        estafette_sending_limits::METRICS,
        estafette_imap_pop3::METRICS,
        estafette_smtp_server::METRICS,
        estafette_dav_server::METRICS,
        estafette_jmap_server::METRICS,
        estafette_api::METRICS,
        crate::declared_metrics::METRICS,
    ]
    .concat()
}
