//! Makes deliveries panic on some or all replicas, after the other checks of a run have passed. An
//! earlier rebuild from a snapshot could hide a difference between replicas from those checks.
//!
//! The number of a client is part of its delivery IDs, so a marker as that number selects the nodes on
//! which its deliveries fail.

use super::client::Client;
use super::cluster::Cluster;
use super::disk::Loss;
use super::nemesis::Nemesis;
use super::node::group_of;
use super::plan::Plan;
use super::violation::Rule;
use super::{convergence, verify};
use crate::random::Random;
use estafette_mailbox::AccountRef;
use estafette_raft::{Group, commands_set_aside};
use estafette_types::AccountId;
use std::fs::File;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// The inverse share of the seeds that have failing commands.
const SEEDS_ONE_IN: u64 = 4;
/// No node of a run has a higher ID.
const NODES_MAX: u64 = 5;
/// How long other faults overlap with the failing commands.
const FAULTS_MS: u64 = 4_000;
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The markers of deliveries that fail on all nodes, on only one, and on all but one. The ID of that
/// node is added to the latter two.
const ALL: u64 = u64::from_be_bytes(*b"fail-all");
const ONLY: u64 = u64::from_be_bytes(*b"fail-on0");
const EXCEPT: u64 = u64::from_be_bytes(*b"fail-ex0");
/// The number of a client whose deliveries never fail.
const HEALTHY: u64 = u64::from_be_bytes(*b"healthy!");

/// The markers of the commands on which `node` fails.
pub(super) fn markers(plan: &Plan, node: u64) -> Vec<[u8; 8]> {
    if !plan.seed.is_multiple_of(SEEDS_ONE_IN) {
        return Vec::new();
    }
    let spared = (1..=NODES_MAX).filter(|other| *other != node).map(|other| EXCEPT + other);
    spared.chain([ALL, ONLY + node]).map(u64::to_be_bytes).collect()
}

/// Runs the failing commands and checks the replicas again. Returns whether this seed had any.
pub(super) async fn run(cluster: &Cluster, accounts: &[AccountId], clock: Arc<File>) -> bool {
    let is_due = cluster.plan().seed.is_multiple_of(SEEDS_ONE_IN) && cluster.history().violations.is_empty();
    let home = cluster.all().first().and_then(|live| live.mail.account_ref(*accounts.first()?));
    let Some(home) = home.filter(|_| is_due) else { return false };
    let mut scenario = Scenario { cluster, home, random: Random::new(cluster.plan().seed ^ ALL) };
    let both = async {
        scenario.forced().await?;
        verify::replicas(cluster, accounts).await;
        scenario.under_faults(clock).await
    };
    match both.await {
        Ok(()) => verify::replicas(cluster, accounts).await,
        Err(reason) => cluster.history().violation(Rule::NoService, reason),
    }
    true
}

struct Scenario<'a> {
    cluster: &'a Cluster,
    home: AccountRef,
    random: Random,
}

impl Scenario<'_> {
    fn client(&mut self, marker: u64) -> Client {
        Client::new(self.cluster.clone(), self.random.fork(), vec![self.home.account], marker)
    }

    fn replicas(&self) -> Vec<(u64, Group)> {
        let nodes = self.cluster.all();
        let group = group_of(self.home.shard);
        nodes.iter().filter_map(|live| Some((live.id, live.raft.group(group)?))).collect()
    }

    fn leader(&self) -> Option<(u64, Group)> {
        self.replicas().into_iter().find(|(_, group)| group.is_leader())
    }

    /// The operator sets a command aside while the only replica that could apply it is down.
    async fn forced(&mut self) -> Result<(), String> {
        // The reconciler could give the shard to a spare node, which needs no operator.
        let replicas = if self.cluster.ids().len() == 3 { self.replicas() } else { Vec::new() };
        let follower = replicas.into_iter().find(|(_, group)| !group.is_leader());
        let Some(down) = follower.map(|(node, _)| node) else { return Ok(()) };
        self.cluster.crash(down, Loss::Power, &mut self.random);
        let mut client = self.client(EXCEPT + down);
        let home = self.home;
        let delivery = tokio::spawn(async move { client.deliver_one(home).await });
        let end = Instant::now() + convergence::TIMEOUT;
        while !delivery.is_finished() && Instant::now() < end {
            sleep(POLL_INTERVAL).await;
            if let Some((_, leader)) = self.leader()
                && let Some(failure) = leader.status().failure
            {
                // The order is declined until the other follower has failed too.
                let _ = leader.force_set_aside(failure.position).await;
            }
        }
        if !self.client(HEALTHY).deliver_one(home).await {
            return Err("the shard stays stalled after the operator's order".to_owned());
        }
        self.cluster.start(down).await;
        Ok(())
    }

    /// Commands fail on each single replica and on all of them, while the nemesis is at work.
    async fn under_faults(&mut self, clock: Arc<File>) -> Result<(), String> {
        // Otherwise the leader would keep the following commands out of the log.
        if let Some((node, leader)) = self.leader() {
            let kept =
                self.cluster.live(node).and_then(|live| commands_set_aside(&live.store, leader.id()).ok());
            for one in kept.unwrap_or_default() {
                // The leadership may have moved meanwhile.
                let _ = leader.discard(one.failure.position).await;
            }
        }
        let mut markers: Vec<u64> = self.replicas().into_iter().map(|(node, _)| ONLY + node).collect();
        markers.extend([ALL, HEALTHY + 1, HEALTHY + 2]);
        let mut deliveries = JoinSet::new();
        let home = self.home;
        for marker in markers {
            let mut client = self.client(marker);
            let delay_ms = self.random.within(0..FAULTS_MS);
            deliveries.spawn(async move {
                sleep(Duration::from_millis(delay_ms)).await;
                client.deliver_one(home).await
            });
        }
        let nemesis = Nemesis::new(self.cluster.clone(), self.random.fork(), clock);
        nemesis.run(Duration::from_millis(FAULTS_MS)).await;
        deliveries.join_all().await;
        convergence::wait(self.cluster).await?;
        let is_served = self.client(HEALTHY + 3).deliver_one(home).await;
        if is_served { Ok(()) } else { Err("no mail is accepted after failing commands".to_owned()) }
    }
}
