//! The cluster-wide connection limit: each node reports its busiest client addresses to the others.
//!
//! The counts are approximate. They are not stored, and no session waits for them. They omit what
//! has not been reported yet, addresses below a small share of the limit ([`SHARE`]), and all but
//! [`ADDRESSES_MAX`] addresses per node. The counts of an unreachable or silent node are dropped,
//! because its clients reconnect to the others.

use estafette_node::job::{Done, Job, JobResult, Jobs, Pause};
use estafette_node::{PeerCall, Peers};
use estafette_raft::{Channel, NodeId};
use estafette_reactor::ConnectionLimiter;
use parking_lot::Mutex;
use std::collections::{BTreeMap, HashMap};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// Gives a node the counts of the calling node.
const REPORT: PeerCall<Counts, ()> = PeerCall::new("connection-counts", Channel::Entries, REPORT_INTERVAL);
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// How long a report is counted.
const REPORT_LIFETIME: Duration = Duration::from_secs(5);
/// The most addresses in one report.
const ADDRESSES_MAX: usize = 4096;
/// The unreported sessions of all nodes add up to less than the limit divided by this.
const SHARE: usize = 16;

/// Client addresses and their session counts on one node.
type Counts = Vec<(IpAddr, usize)>;

/// The last report of each node, and when it arrived.
type LastReports = BTreeMap<NodeId, (Instant, Counts)>;

#[derive(Default)]
struct Reports(Mutex<LastReports>);

impl Reports {
    /// Drops the reports of all other nodes.
    fn keep(&self, nodes: &[NodeId]) {
        self.0.lock().retain(|node, _| nodes.contains(node));
    }

    fn insert(&self, from: NodeId, counts: Counts, now: Instant) {
        if counts.len() <= ADDRESSES_MAX {
            self.0.lock().insert(from, (now, counts));
        }
    }

    /// Passes the current sums to the limiter. The lock is held meanwhile, so that the latest sums
    /// win.
    fn update(&self, limiter: &ConnectionLimiter, now: Instant) {
        let mut received = self.0.lock();
        limiter.set_remote_counts(sum(&mut received, now));
    }
}

/// Sums the sessions per address over the current reports, and drops expired reports.
fn sum(received: &mut LastReports, now: Instant) -> HashMap<IpAddr, usize> {
    received.retain(|_, (since, _)| now.saturating_duration_since(*since) < REPORT_LIFETIME);
    let mut all: HashMap<IpAddr, usize> = HashMap::new();
    for (address, sessions) in received.values().flat_map(|(_, counts)| counts) {
        let of_address = all.entry(*address).or_default();
        *of_address = of_address.saturating_add(*sessions);
    }
    all
}

/// The smallest session count that is reported.
fn report_threshold(limit: usize, nodes: usize) -> usize {
    (limit / SHARE / nodes.max(1)).max(1)
}

/// Shares the session counts of busy client addresses with the other nodes.
pub struct ConnectionCounts {
    peers: Arc<Peers>,
    limiter: ConnectionLimiter,
    reports: Reports,
}

impl ConnectionCounts {
    /// Starts sending the counts of `limiter`, and adds those of the other nodes to it.
    pub fn start(peers: Arc<Peers>, limiter: ConnectionLimiter, jobs: &mut Jobs) {
        let counts = Arc::new(ConnectionCounts { peers, limiter, reports: Reports::default() });
        counts.peers.serve(REPORT, &counts, |counts, from, report| {
            let now = Instant::now();
            counts.reports.insert(from, report, now);
            counts.reports.update(&counts.limiter, now);
            std::future::ready(())
        });
        let job = Job::every("connection-counts", REPORT_INTERVAL).at_once();
        jobs.add_with_state(job, &counts, |counts, was_busy| Box::pin(broadcast(counts, was_busy)));
    }
}

/// Sends one report. `was_busy` says whether the previous one had any addresses.
async fn broadcast(counts: Arc<ConnectionCounts>, was_busy: &mut bool) -> JobResult {
    let ConnectionCounts { peers, limiter, reports } = &*counts;
    let began = Instant::now();
    let others = peers.connected();
    reports.keep(&others);
    reports.update(limiter, Instant::now());
    let from = report_threshold(limiter.limits().sessions_per_address, others.len() + 1);
    let busiest = if others.is_empty() { Vec::new() } else { limiter.busiest(from, ADDRESSES_MAX) };
    // An empty report is sent only once. A node that misses it lets the previous one expire.
    if busiest.is_empty() && !*was_busy {
        return Ok(Done);
    }
    *was_busy = !busiest.is_empty();
    // A lost report is replaced by the next one.
    peers.call_all(REPORT, others, &busiest).await;
    Ok(Pause(REPORT_INTERVAL.saturating_sub(began.elapsed())))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ONE: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 1));
    const OTHER: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 2));

    fn at(reports: &Reports, now: Instant) -> HashMap<IpAddr, usize> {
        sum(&mut reports.0.lock(), now)
    }

    #[test]
    fn the_last_report_of_each_node_counts_until_it_expires() {
        let reports = Reports::default();
        let now = Instant::now();
        reports.insert(NodeId(2), vec![(ONE, 900)], now);
        reports.insert(NodeId(2), vec![(ONE, 10), (OTHER, 1)], now);
        reports.insert(NodeId(3), vec![(ONE, 5)], now + Duration::from_secs(3));
        assert_eq!(at(&reports, now + Duration::from_secs(3)), HashMap::from([(ONE, 15), (OTHER, 1)]));
        assert_eq!(at(&reports, now + REPORT_LIFETIME), HashMap::from([(ONE, 5)]));
        assert!(at(&reports, now + REPORT_LIFETIME * 2).is_empty());
        reports.insert(NodeId(2), vec![(ONE, 7)], now);
        reports.insert(NodeId(3), vec![(ONE, 5)], now);
        reports.keep(&[NodeId(3)]);
        assert_eq!(at(&reports, now), HashMap::from([(ONE, 5)]), "an unreachable node has no sessions");
    }

    #[test]
    fn unreported_sessions_are_a_small_share_of_the_limit() {
        for (limit, nodes) in [(10_000, 3), (100, 5), (1_000_000, 40), (16, 1)] {
            let from = report_threshold(limit, nodes);
            assert!((from - 1) * nodes <= limit / SHARE, "{limit} {nodes} {from}");
        }
        assert_eq!(
            (report_threshold(10_000, 3), report_threshold(20, 3), report_threshold(0, 0)),
            (208, 1, 1)
        );
    }

    #[test]
    fn an_oversized_report_is_ignored() {
        let reports = Reports::default();
        let now = Instant::now();
        reports.insert(NodeId(2), vec![(ONE, 1); ADDRESSES_MAX + 1], now);
        assert!(at(&reports, now).is_empty());
    }
}
