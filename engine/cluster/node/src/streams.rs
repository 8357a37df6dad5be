//! Ends the proxied sessions and requests whose backend node has a stalled or slow disk.
//!
//! Such a node still answers keepalives, so the mesh would keep its streams open for ever. Their clients
//! get a temporary error instead, and reach another replica when they reconnect.

use crate::Peers;
use crate::job::{Done, Job, JobResult, Jobs};
use std::sync::Arc;
use std::time::Duration;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    jobs.add(Job::every("proxy-check", CHECK_INTERVAL), peers, check);
}

async fn check(peers: Arc<Peers>) -> JobResult {
    for node in peers.network.nodes() {
        if !peers.raft.health_of(node).is_some_and(|report| report.has_slow_disk()) {
            continue;
        }
        let count = peers.network.abort_streams_to(node, "the disk of the other node is stalled or slow");
        if count > 0 {
            tracing::warn!(%node, count, "closing proxied sessions, because their node has a stalled or slow disk");
        }
    }
    Ok(Done)
}
