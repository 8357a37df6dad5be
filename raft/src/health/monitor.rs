//! The task that probes the peers, assesses this node and acts on the result, twice a second.
//!
//! It runs on the threads of Raft, so that no user's work can make a node look ill. At most one
//! [`Operation`] of each kind and subject is in progress, and a round waits for none of them.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use estafette_storage::Health;
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

use super::assessment::{Assessor, Observation};
use super::{Assessed, HealthReport, SUSPECT_DISK_MS, Standing, is_planted};
use crate::peers::PeerClient;
use crate::{Group, GroupId, NodeId, TransportError};

/// The interval between rounds.
const ROUND_INTERVAL: Duration = Duration::from_millis(500);
/// One in so many probes is padded, if it goes to a voter of the control group.
const VOTER_PADDING_ROUNDS: u64 = 2;
/// The same for the other nodes, of which a large cluster has many.
const OTHER_PADDING_ROUNDS: u64 = 16;
/// A member of a cluster writes to its disk at least this often, in order to notice a stall.
const DISK_IDLE_MAX: Duration = Duration::from_secs(5);
/// A leader counts as active for this long after a heartbeat.
const HEARTBEAT_AGE_MAX: Duration = Duration::from_secs(2);

/// Work that continues between rounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Operation {
    Probe(NodeId),
    GiveWay(GroupId),
    ReplaceLeader(GroupId),
}

/// An operation that has ended, and the error if it was a probe that failed.
type Ended = (Operation, Option<TransportError>);

struct Monitor {
    client: Arc<PeerClient>,
    /// How long the voters of a group grant no vote after a heartbeat.
    lease: Duration,
    assessor: Assessor,
    rounds: u64,
    begun: BTreeSet<Operation>,
    operations: FuturesUnordered<BoxFuture<'static, Ended>>,
}

/// Monitors the node for as long as `groups` returns its open groups.
pub(crate) async fn run(client: Arc<PeerClient>, lease: Duration, groups: impl Fn() -> Option<Vec<Group>>) {
    let mut monitor = Monitor {
        client: Arc::clone(&client),
        lease,
        assessor: Assessor::default(),
        rounds: 0,
        begun: BTreeSet::new(),
        operations: FuturesUnordered::new(),
    };
    let mut ticks = interval_at(crate::tick_origin(), ROUND_INTERVAL);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
    loop {
        let ended = tokio::select! {
            biased;
            Some(ended) = monitor.operations.next() => Some(ended),
            _ = ticks.tick() => None,
            () = client.health.news.notified() => None,
        };
        let refusing = match ended {
            Some((operation, error)) => {
                monitor.begun.remove(&operation);
                match (operation, error) {
                    (Operation::Probe(peer), Some(TransportError::NotSent)) => Some(peer),
                    _ => continue,
                }
            }
            None => None,
        };
        let Some(groups) = groups() else { return };
        match refusing {
            Some(peer) => monitor.replace_leader(peer, groups),
            None => monitor.round(groups),
        }
    }
}

impl Monitor {
    fn begin(
        &mut self,
        operation: Operation,
        work: impl Future<Output = Option<TransportError>> + Send + 'static,
    ) {
        if self.begun.insert(operation) {
            self.operations.push(Box::pin(async move { (operation, work.await) }));
        }
    }

    fn round(&mut self, groups: Vec<Group>) {
        let now = Instant::now();
        self.rounds = self.rounds.wrapping_add(1);
        let seen = self.observe(&groups, now);
        let report = self.assessor.assess(&seen, now);
        self.publish(&seen, &report, now);
        self.measure_disk(&seen);
        self.probe_peers(&seen, now);
        for group in groups.into_iter().filter(|group| group.follow_health(&report)) {
            self.begin(Operation::GiveWay(group.id()), async move {
                group.give_way().await;
                None
            });
        }
    }

    fn observe(&self, groups: &[Group], now: Instant) -> Observation {
        let client = &self.client;
        let health = &client.health;
        // Every node is a member of the control group. Only tests have nodes without that group.
        let control = groups.iter().min_by_key(|group| group.id()).map(Group::status);
        let members = control.iter().flat_map(|status| &status.members);
        let mut nodes: BTreeSet<NodeId> = members.map(|member| member.node).collect();
        nodes.insert(client.id);
        client.clock.set_members(&nodes);
        let peers = nodes.iter().copied().filter(|node| *node != client.id).collect();

        let leader = |group: &Group| if group.is_leader() { Some(client.id) } else { group.remote_leader() };
        let led = groups.iter().filter(|group| group.is_led(HEARTBEAT_AGE_MAX));
        let followed: BTreeSet<NodeId> = led.filter_map(leader).collect();

        let mut links = health.links.lock();
        links.set_peers(&peers, now);
        let own = HealthReport {
            disk_latency_ms: super::milliseconds(health.store.commit_latency()),
            cannot_call: links.cannot_call(now),
            not_called_by: links.not_called_by(client.id, now),
            followed: followed.into_iter().collect(),
            has_doubtful_link: links.has_doubtful_link(now),
            has_fast_link: links.has_fast_link(now),
            ..HealthReport::default()
        };
        Observation {
            own,
            peers: links.reports(now),
            nodes: nodes.len(),
            voters: control.as_ref().map(crate::Status::voter_ids).unwrap_or_default(),
            control_leader: control.and_then(|status| status.leader),
            is_stopping: health.is_stopping.load(Ordering::Relaxed),
            cannot_write: health.store.health() != Health::Good,
            clock_offset_ms: client.clock.offset_if_wrong(),
        }
    }

    /// Makes `report` the node's own, and logs a change of its standing.
    fn publish(&self, seen: &Observation, report: &HealthReport, now: Instant) {
        let peers_ms = (seen.nodes > 1).then(|| seen.peers_latency_ms());
        let assessed = Assessed { report: report.clone(), at: now, peers_ms };
        let before = self.client.health.assessed.lock().replace(assessed);
        let standing = before.map(|before| before.report.standing).unwrap_or_default();
        if standing == report.standing || seen.nodes == 1 || seen.is_stopping {
            return;
        }
        match report.standing {
            Standing::Well => tracing::info!("this node is well, and takes its share of the leaderships"),
            Standing::Recovering => tracing::info!("this node has recovered, but does not lead for a while"),
            Standing::Impaired | Standing::Unfit => tracing::warn!(
                obstacle = report.obstacle.map(tracing::field::display),
                disk_is_full_or_failed = seen.cannot_write,
                cannot_call = ?report.cannot_call.iter().map(|node| node.0).collect::<Vec<_>>(),
                not_called_by = ?report.not_called_by.iter().map(|node| node.0).collect::<Vec<_>>(),
                "this node gives its leaderships to healthier nodes"
            ),
        }
    }

    fn measure_disk(&self, seen: &Observation) {
        let health = &self.client.health;
        let is_due = seen.nodes > 1 && health.store.idle_for().is_some_and(|idle| idle >= DISK_IDLE_MAX);
        if is_due || seen.own.disk_latency_ms >= SUSPECT_DISK_MS {
            health.measure_disk();
        }
    }

    fn probe_peers(&mut self, seen: &Observation, now: Instant) {
        let due = self.client.health.links.lock().due(now);
        for peer in due {
            let period =
                if seen.voters.contains(&peer) { VOTER_PADDING_ROUNDS } else { OTHER_PADDING_ROUNDS };
            // After a failure, only a padded probe can show that the link works again.
            let has_failed = self.client.health.links.lock().failures(peer) > 0;
            let is_padded = has_failed || self.rounds.wrapping_add(peer.0).is_multiple_of(period);
            let client = Arc::clone(&self.client);
            self.begin(
                Operation::Probe(peer),
                probe(client, peer, is_padded && !is_planted("probe-is-small")),
            );
        }
    }

    /// Begins the elections of the groups that `peer` leads, to which no connection exists.
    fn replace_leader(&mut self, peer: NodeId, groups: Vec<Group>) {
        let lease = self.lease;
        // The elections of a group that has long been without its leader are openraft's.
        let is_affected = |group: &Group| group.remote_leader() == Some(peer) && group.is_led(lease * 2);
        for group in groups.into_iter().filter(is_affected) {
            self.begin(Operation::ReplaceLeader(group.id()), async move {
                group.replace_leader(peer, lease).await;
                None
            });
        }
    }
}

/// Probes `peer`, and records the outcome.
async fn probe(client: Arc<PeerClient>, peer: NodeId, is_padded: bool) -> Option<TransportError> {
    let sent = Instant::now();
    let outcome = client.probe(peer, is_padded).await;
    let mut links = client.health.links.lock();
    match outcome {
        Ok(report) => {
            let had_failed = links.failures(peer) > 0;
            links.answered(peer, report, sent.elapsed(), Instant::now());
            if had_failed && links.failures(peer) == 0 {
                client.health.news.notify_one();
            }
            None
        }
        Err(error) => {
            links.failed(peer);
            Some(error)
        }
    }
}
