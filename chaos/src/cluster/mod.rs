//! A test cluster of real server processes. Each node has its own network namespace and disk, and
//! the links between nodes can be partitioned, lossy or slow.
//!
//! Each round ([`rounds`]) injects one to three overlapping faults ([`faults`]) under load. The
//! faults are then reverted, and every node is verified against the responses that clients received
//! ([`verify`]). A fault locks the node that it changes. Two faults never affect the process or disk
//! of one node at the same time.
//!
//! The first fault of a round also strikes alone, while service is checked ([`watch`]). The same
//! clients measure the time without service ([`failover`]).

mod balancer;
mod bucket;
mod control;
mod disk;
mod enter;
mod failover;
mod faults;
mod gaps;
mod member;
mod net;
mod operator;
mod prober;
mod proxy;
mod repairs;
mod report;
mod rounds;
mod traffic;
mod verify;
mod watch;

pub(crate) use enter::enter;
pub(crate) use failover::Failover;
pub(crate) use report::{ClusterReport, name as fault_name, names as fault_names};
pub(crate) use rounds::{Order, run};

use crate::error::{ChaosError, Stop};
use crate::finding::Finding;
use crate::load::Target;
use crate::node;
use crate::outbound::Outbound;
use crate::random::Random;
use balancer::Balancer;
use control::Status;
use member::{Accounts, Manner, Member};
use net::{Net, Number};
use proxy::Links;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use tokio::sync::{Mutex, MutexGuard};

/// The clients' response timeout, which is longer than most faults.
const PATIENCE: Duration = Duration::from_secs(25);

/// Timeout for the shards of a new cluster to be replicated across its nodes.
const SPREAD_WAIT: Duration = Duration::from_secs(180);
const READINESS_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The nodes and the network between them.
#[derive(Debug)]
pub(crate) struct Cluster {
    manner: Manner,
    net: Net,
    links: Links,
    /// The initial nodes, followed by the spare node that joins and leaves.
    members: Vec<Mutex<Member>>,
    nodes: usize,
    accounts: Accounts,
    next_id: Arc<AtomicU64>,
    /// The number of bits that each flip fault flips, and the number flipped in this round.
    flips: u64,
    flipped: AtomicU64,
    /// The number of nodes wiped in this round because they or the check reported corruption.
    replaced: AtomicU64,
    /// Leaders that were killed in this round while they sent a snapshot.
    snapshots_interrupted: AtomicU64,
    /// See [`ClusterReport::cold_events`].
    cold_events: parking_lot::Mutex<BTreeMap<String, u64>>,
}

impl Cluster {
    /// Starts a cluster of `nodes` nodes. A spare node is prepared unless the node is standalone.
    async fn start(manner: Manner, nodes: usize, flips: u64, random: &mut Random) -> Result<Cluster, Stop> {
        let places = if manner.mesh { nodes + 1 } else { nodes };
        let net = Net::build(places)?;
        let links = Links::open(places).await?;
        let mut members = Vec::new();
        for number in 1..=places {
            members.push(Mutex::new(Member::make(manner.clone(), number)?));
        }
        let accounts = Accounts { logins: Vec::new(), addresses: Vec::new() };
        let next_id = Arc::new(AtomicU64::new(1));
        let mut cluster = Cluster {
            manner,
            net,
            links,
            members,
            nodes,
            accounts,
            next_id,
            flips,
            flipped: AtomicU64::new(0),
            replaced: AtomicU64::new(0),
            snapshots_interrupted: AtomicU64::new(0),
            cold_events: parking_lot::Mutex::default(),
        };
        {
            let mut first = cluster.member(1).await?;
            first.launch(random)?;
            let accounts = first.serving("on an empty folder").await?.ok_or(ChaosError::NoAccounts)?;
            drop(first);
            cluster.accounts = accounts;
        }
        for number in 2..=nodes {
            let data = cluster.data(1);
            let token = match number {
                2 => control::init(cluster.program(), &data).await?,
                _ => control::token(cluster.program(), &data).await?,
            };
            let mut member = cluster.member(number).await?;
            control::join(&mut member, &token, random).await?;
            member.launch(random)?;
            member.serving("after it joined").await?;
        }
        // Until replication completes, a fault could destroy the only replica of a shard.
        if !cluster.settle(SPREAD_WAIT).await {
            let status = cluster.status().await.map_or_else(|| "none".to_owned(), |status| status.text);
            return Err(Finding::NotSettled { seconds: SPREAD_WAIT.as_secs(), status }.into());
        }
        if cluster.manner.outbound.is_some() {
            Outbound::create_sender(cluster.program(), &cluster.data(1)).await?;
        }
        Ok(cluster)
    }

    /// Locks a node.
    async fn member(&self, number: Number) -> Result<MutexGuard<'_, Member>, ChaosError> {
        match self.members.get(number.saturating_sub(1)) {
            Some(member) => Ok(member.lock().await),
            None => Err(ChaosError::NoNode(number)),
        }
    }

    fn program(&self) -> &std::path::Path {
        &self.manner.program
    }

    fn data(&self, number: Number) -> PathBuf {
        self.manner.folder.join(format!("n{number}")).join("data")
    }

    /// Returns the cluster status from the first node that responds. `None` if none does or the
    /// node is standalone.
    async fn status(&self) -> Option<Status> {
        self.status_but(0).await
    }

    /// Returns the status of a healthy cluster. It is a finding if no node responds.
    async fn required_status(&self) -> Result<Status, Stop> {
        let command = "estafette cluster status".to_owned();
        let status = self.status().await;
        Ok(status.ok_or(Finding::Command { command, output: "no node responds".to_owned() })?)
    }

    /// Waits until all nodes are ready. Returns false on timeout.
    async fn await_readiness(&self, wait: Duration) -> bool {
        let balancer = Balancer::start(self.nodes).await;
        let all_ready = async {
            while balancer.ready().len() < self.nodes {
                tokio::time::sleep(READINESS_POLL_INTERVAL).await;
            }
        };
        tokio::time::timeout(wait, all_ready).await.is_ok()
    }

    /// Returns the cluster status from any node except `number`.
    async fn status_but(&self, number: Number) -> Option<Status> {
        if !self.manner.mesh {
            return None;
        }
        for other in (1..=self.nodes).filter(|other| *other != number) {
            if let Some(status) = control::status(self.program(), &self.data(other)).await {
                return Some(status);
            }
        }
        None
    }

    /// Waits until all nodes serve and no replica lags. Returns false on timeout, or if a corrupt
    /// node needs the operator.
    async fn settle(&self, wait: Duration) -> bool {
        if !self.manner.mesh {
            return true;
        }
        let end = tokio::time::Instant::now() + wait;
        loop {
            if self.status().await.is_some_and(|status| status.settled()) {
                return true;
            }
            if tokio::time::Instant::now() > end || self.has_damaged().await {
                return false;
            }
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// Whether a node that a fault corrupted has reported corruption.
    async fn has_damaged(&self) -> bool {
        for member in &self.members {
            if member.lock().await.says_damaged() {
                return true;
            }
        }
        false
    }

    /// True if a node may be damaged by a fault.
    async fn has_flipped(&self) -> bool {
        for member in &self.members {
            if member.lock().await.flipped {
                return true;
            }
        }
        false
    }

    /// Returns the addresses and accounts for the load. The clients that delete or flag messages do
    /// not get the probed accounts.
    fn target(&self, probed: usize) -> Target {
        let logins: Vec<_> = self.accounts.logins.clone();
        let kept = logins.len().saturating_sub(probed);
        Target {
            endpoints: (1..=self.nodes).map(|number| node::endpoints(net::own(number))).collect(),
            patience: PATIENCE,
            logins: logins.into_iter().take(kept).collect(),
            recipients: self.accounts.addresses.clone().into(),
            next_id: Arc::clone(&self.next_id),
            outbound: self.manner.outbound.clone(),
        }
    }
}
