//! Asks the ready nodes for service during a fault, as the clients behind a load balancer do.
//!
//! A node serves if it accepts a delivery and answers a linearizable read in each shard that has a
//! quorum, and accepts a change of the directory. It reads through another node if it lacks the shard.
//! No request is repeated. During the allowance, requests are only traffic, and may fail.

use super::fault::{Fault, Kind};
use super::{ALLOWANCE, REPLACE_AFTER_MS, replace_after};
use crate::random::Random;
use crate::sim::client::Client;
use crate::sim::cluster::Cluster;
use crate::sim::node::Live;
use crate::sim::violation::{Rule, Violation};
use estafette_mailbox::AccountRef;
use estafette_types::{AccountId, ShardId};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};

/// The pause between two rounds of requests.
const ROUND_INTERVAL: Duration = Duration::from_secs(2);
/// The time that a request may take.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The same while a link flaps. It allows for one timeout at a replica whose link has just broken.
const FLAPPING_RESPONSE_TIMEOUT: Duration = Duration::from_secs(5);
/// The same while all disks are slow. A request then waits for the sync before its own.
const SLOW_RESPONSE_TIMEOUT: Duration = Duration::from_secs(8);
/// The clients of an episode count from this number, which is far from those of all other clients.
const FIRST_CLIENT: u64 = u64::from_be_bytes(*b"serve\0\0\0");

/// What a client asks of a node.
#[derive(Clone, Copy, Debug)]
enum Request {
    Deliver(AccountRef),
    Read(AccountRef),
    ChangeDirectory,
}

/// The clients of one episode.
pub(super) struct Service<'a> {
    cluster: &'a Cluster,
    fault: &'a Fault,
    /// One account of each shard that has any.
    homes: Vec<AccountRef>,
    random: Random,
    next_client: u64,
    /// The requests of the allowance.
    traffic: JoinSet<Result<(), String>>,
}

impl<'a> Service<'a> {
    pub(super) fn new(
        cluster: &'a Cluster,
        accounts: &[AccountId],
        fault: &'a Fault,
        random: Random,
    ) -> Self {
        let nodes = cluster.all();
        let home = |account: &AccountId| nodes.first()?.mail.account_ref(*account);
        let mut homes: Vec<AccountRef> = accounts.iter().filter_map(home).collect();
        homes.sort_by_key(|home| home.shard);
        homes.dedup_by_key(|home| home.shard);
        Service { cluster, fault, homes, random, next_client: FIRST_CLIENT, traffic: JoinSet::new() }
    }

    /// Makes requests for the duration of the fault, which `began` a moment ago.
    ///
    /// # Errors
    /// The first request after the allowance that a ready node has not served.
    pub(super) async fn check(&mut self, began: Instant) -> Result<(), Violation> {
        while began.elapsed() < ALLOWANCE {
            let nodes = self.ready_nodes();
            if let Some(live) = self.random.pick(&nodes) {
                for request in self.requests(live) {
                    let asking = self.ask(live, request);
                    self.traffic.spawn(asking);
                }
            }
            sleep(ROUND_INTERVAL).await;
        }
        while began.elapsed() < self.fault.duration() {
            let age = began.elapsed();
            let unserved =
                |what| Violation { rule: Rule::NotServed, what: format!("after {age:.1?}, {what}") };
            self.round().await.map_err(unserved)?;
            sleep(ROUND_INTERVAL).await;
        }
        Ok(())
    }

    /// Waits for the requests of the allowance.
    pub(super) async fn finish(self) {
        self.traffic.join_all().await;
    }

    /// Asks all ready nodes at once.
    async fn round(&mut self) -> Result<(), String> {
        let mut nodes = self.ready_nodes();
        if self.fault.kind == Kind::AllDisksSlow {
            // A run may allow one command for each entry, so that more requests would be an overload.
            nodes = self.random.pick(&nodes).cloned().into_iter().collect();
        }
        let mut requests = JoinSet::new();
        for live in &nodes {
            for request in self.requests(live) {
                requests.spawn(self.ask(live, request));
            }
        }
        requests.join_all().await.into_iter().collect()
    }

    fn ready_nodes(&self) -> Vec<Arc<Live>> {
        let mut nodes = self.cluster.all();
        nodes.retain(|live| self.fault.frozen() != Some(live.id) && live.peers().waiting_for().is_none());
        nodes
    }

    fn requests(&self, live: &Live) -> Vec<Request> {
        let homes = self.homes.iter().filter(|home| self.has_quorum(live, home.shard));
        let mail = homes.flat_map(|home| [Request::Deliver(*home), Request::Read(*home)]);
        mail.chain((self.cluster.plan().nodes > 1).then_some(Request::ChangeDirectory)).collect()
    }

    /// Whether one replica of a shard has working links with a majority, which includes itself.
    fn has_quorum(&self, live: &Live, shard: ShardId) -> bool {
        let replicas = live.mail.directory().read().placement(shard);
        let network = self.cluster.network();
        let linked = |one: u64| replicas.iter().filter(|other| network.is_linked(one, other.0)).count();
        // The directory of a standalone node has no placement.
        replicas.is_empty() || replicas.iter().any(|one| linked(one.0) > replicas.len() / 2)
    }

    /// Returns a future that makes one request, and describes a failure.
    fn ask(
        &mut self,
        live: &Arc<Live>,
        request: Request,
    ) -> impl Future<Output = Result<(), String>> + use<> {
        self.next_client += 1;
        let client = Client::new(self.cluster.clone(), self.random.fork(), Vec::new(), self.next_client);
        let live = Arc::clone(live);
        let limit = match self.fault.kind {
            Kind::AllDisksSlow => SLOW_RESPONSE_TIMEOUT,
            Kind::FlappingLink => FLAPPING_RESPONSE_TIMEOUT,
            _ => RESPONSE_TIMEOUT,
        };
        async move {
            let response = timeout(limit, Box::pin(send(client, &live, request))).await;
            let response = response.unwrap_or_else(|_| Err(format!("no response within {limit:?}")));
            response.map_err(|reason| format!("node {} was ready, but failed {request:?}: {reason}", live.id))
        }
    }
}

async fn send(mut client: Client, live: &Live, request: Request) -> Result<(), String> {
    match request {
        Request::Deliver(_) if live.peers().defers_mail() => Err("it defers all mail".to_owned()),
        Request::Deliver(home) => {
            let is_acknowledged = client.deliver_through(live, home).await;
            if is_acknowledged { Ok(()) } else { Err("the message was not acknowledged".to_owned()) }
        }
        Request::Read(home) => {
            live.mail.mailbox_names(home).await.map(drop).map_err(|error| error.to_string())
        }
        Request::ChangeDirectory => {
            let change = replace_after(&client.cluster, REPLACE_AFTER_MS);
            live.peers().system_change(change).await.map(drop).map_err(|error| error.to_string())
        }
    }
}
