//! Restarts nodes from old copies of their disks, and at new addresses, after the other checks of a run
//! have passed.

use super::client::Client;
use super::cluster::Cluster;
use super::disk::Loss;
use super::nemesis::Nemesis;
use super::node::group_of;
use super::violation::Rule;
use super::{convergence, verify};
use crate::random::Random;
use estafette_mailbox::AccountRef;
use estafette_types::AccountId;
use std::fs::File;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The number of this module's client, which no other client has.
const CLIENT: u64 = u64::from_be_bytes(*b"relocate");
/// Within this time, a node that writes its logs tells the others of a new generation.
const GENERATION_DELAY: Duration = Duration::from_millis(1_500);
/// Long enough for a node to win an election that it should not win.
const ELECTION_DELAY: Duration = Duration::from_secs(6);
/// How long other faults overlap with the return of the nodes.
const FAULTS: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Resolves, with a description, once a node takes its disk for an old copy. No other fault may cause that.
pub(super) async fn detected_rollback(cluster: &Cluster) -> String {
    loop {
        if let Some((node, evidence)) =
            cluster.all().iter().find_map(|live| Some((live.id, live.raft.rollback()?)))
        {
            return format!("node {node} has lost durable writes: {evidence}");
        }
        sleep(POLL_INTERVAL).await;
    }
}

/// Injects the fault of this seed, if it has one, and checks the replicas again. Returns its name.
pub(super) async fn run(cluster: &Cluster, accounts: &[AccountId], clock: Arc<File>) -> Option<&'static str> {
    let home = cluster.all().first()?.mail.account_ref(*accounts.first()?)?;
    if cluster.plan().nodes == 1 || !cluster.history().violations.is_empty() {
        return None;
    }
    let mut random = Random::new(cluster.plan().seed ^ CLIENT);
    let client = Client::new(cluster.clone(), random.fork(), vec![home.account], CLIENT);
    let mut scenario = Scenario { cluster, home, client, random, clock };
    let (name, outcome) = match cluster.plan().seed % 8 {
        1 | 5 => ("DiskRollback", scenario.rollback().await),
        2 => ("AddressChange", scenario.address_change().await),
        3 => ("ShortDiskRollback", scenario.short_rollback().await),
        _ => return None,
    };
    match outcome {
        Ok(()) => verify::replicas(cluster, accounts).await,
        Err(reason) => cluster.history().violation(Rule::NoService, format!("{name}: {reason}")),
    }
    Some(name)
}

struct Scenario<'a> {
    cluster: &'a Cluster,
    home: AccountRef,
    client: Client,
    random: Random,
    clock: Arc<File>,
}

impl Scenario<'_> {
    /// The nodes of the account's shard, with its leader last.
    fn replicas(&self) -> Result<[u64; 3], String> {
        let nodes = self.cluster.all();
        let group = group_of(self.home.shard);
        let replicas = nodes.iter().filter_map(|live| Some((live.raft.group(group)?.is_leader(), live.id)));
        let mut replicas: Vec<_> = replicas.collect();
        replicas.sort_unstable();
        let replicas: Vec<u64> = replicas.into_iter().map(|(_, node)| node).collect();
        replicas.try_into().map_err(|replicas| format!("{group} has the replicas {replicas:?}"))
    }

    async fn deliver(&mut self) -> Result<(), String> {
        let end = Instant::now() + convergence::TIMEOUT;
        while !self.client.deliver_one(self.home).await {
            if Instant::now() > end {
                return Err(format!("no mail is accepted: {}", convergence::describe(self.cluster)));
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    async fn recover_under_faults(&mut self) -> Result<(), String> {
        Nemesis::new(self.cluster.clone(), self.random.fork(), Arc::clone(&self.clock)).run(FAULTS).await;
        convergence::wait(self.cluster).await?;
        self.deliver().await
    }

    /// Two replicas acknowledge a message. One forgets it and the other stops, so the first must not form
    /// a quorum with the third.
    async fn rollback(&mut self) -> Result<(), String> {
        let cluster = self.cluster;
        let mut replicas = self.replicas()?;
        replicas.rotate_left(usize::try_from(self.random.within(0..3)).unwrap_or(0));
        let [victim, lagging, intact] = replicas;
        let copy = cluster.copy_disk(victim)?;
        for _ in 0..2 {
            self.deliver().await?;
            sleep(GENERATION_DELAY).await;
        }
        cluster.crash(lagging, Loss::Process, &mut self.random);
        self.deliver().await?;
        cluster.crash(intact, Loss::Power, &mut self.random);
        cluster.roll_back(victim, &copy)?;
        cluster.start(victim).await;
        cluster.start(lagging).await;
        sleep(ELECTION_DELAY).await;
        self.client.deliver_one(self.home).await;
        cluster.start(intact).await;
        self.recover_under_faults().await
    }

    /// A follower loses its last entry, usually within one generation, so that only the leader knows.
    async fn short_rollback(&mut self) -> Result<(), String> {
        let cluster = self.cluster;
        let [victim, ..] = self.replicas()?;
        self.deliver().await?;
        sleep(POLL_INTERVAL).await;
        let copy = cluster.copy_disk(victim)?;
        self.deliver().await?;
        sleep(POLL_INTERVAL).await;
        cluster.roll_back(victim, &copy)?;
        cluster.start(victim).await;
        convergence::wait(cluster).await?;
        self.deliver().await
    }

    /// One node moves without any help. Then all nodes move, and each is told the new addresses.
    async fn address_change(&mut self) -> Result<(), String> {
        let cluster = self.cluster;
        let all = self.cluster.ids();
        let one = self.random.pick(&all).copied().into_iter().collect();
        for (site, nodes) in [("second", one), ("third", all)] {
            for node in &nodes {
                cluster.crash(*node, Loss::Process, &mut self.random);
                cluster.network().set_address(
                    *node,
                    format!("node{node}.{site}.example:7400"),
                    nodes.len() > 1,
                );
            }
            for node in nodes {
                cluster.start(node).await;
            }
            self.recover_under_faults().await?;
        }
        Ok(())
    }
}
