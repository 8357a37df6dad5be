//! The directory of a run: the cluster, its nodes and shards, one domain and its accounts.
//!
//! Nodes are entered as `cluster init` and `cluster join` enter them, with dummy keys because the
//! simulated network has no TLS. The reconciler then adds them to the groups.

use super::cluster::Cluster;
use super::convergence;
use super::node::Live;
use estafette_directory::{
    Administrator, Change, DataKey, NewAccount, NewCluster, NewDomain, PlanFields, PlanId, PlanSource,
    QuotaChoice, Reply, Role,
};
use estafette_node::{Error, FIRST_NODE};
use estafette_types::{AccountId, Address, Domain, LocalPart, ShardId};
use std::time::Duration;

const DOMAIN: &str = "sim.example";
/// Attempts of a change. They outlast the faults of the longest run.
const ATTEMPTS_MAX: usize = 200;
const RETRY_INTERVAL: Duration = Duration::from_millis(300);
const TOKEN_VALID_MS: u64 = 24 * 3_600_000;

/// Whether a change that failed with `error` may have taken effect, or may still do so.
pub(super) fn is_uncertain(error: &Error) -> bool {
    use estafette_raft::Error as Raft;
    !matches!(
        error,
        Error::Raft(Raft::NotLeader { .. } | Raft::Unavailable { .. } | Raft::Full) | Error::Refused(_)
    )
}

/// Proposes `change` at one node after the other until it succeeds. It must be idempotent unless
/// there are no faults yet.
pub(super) async fn insist(cluster: &Cluster, change: Change) -> Result<Reply, String> {
    let mut last = String::new();
    for attempt in 0..ATTEMPTS_MAX {
        let nodes = cluster.all();
        if let Some(live) = nodes.iter().cycle().nth(attempt) {
            match live.ask(live.peers().system_change(change.clone())).await {
                Some(Ok(reply)) => return Ok(reply),
                Some(Err(error)) => last = error.to_string(),
                None => "no response".clone_into(&mut last),
            }
        }
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
    Err(format!("{change:?}: {last}"))
}

/// A stand-in for the hash of a node's key or join secret.
fn dummy_hash(node: u64) -> [u8; 32] {
    blake3::hash(&node.to_be_bytes()).into()
}

fn address(node: u64) -> String {
    format!("node{node}.{DOMAIN}:7400")
}

/// Admits and starts a node. `node` must be the id that the directory assigns next.
pub(super) async fn admit(cluster: &Cluster, node: u64) -> Result<(), String> {
    let hash = dummy_hash(node);
    insist(cluster, Change::CreateJoinToken { secret_hash: hash, valid_ms: TOKEN_VALID_MS, zone: None })
        .await?;
    let admit =
        Change::AdmitNode { secret_hash: hash, key_hash: hash, address: address(node), zone: String::new() };
    insist(cluster, admit).await?;
    cluster.add(node).await;
    Ok(())
}

fn new_account(name: &str, shard: ShardId) -> Option<NewAccount> {
    Some(NewAccount {
        local: LocalPart::parse(name).ok()?,
        real_name: String::new(),
        quota: QuotaChoice::Default,
        password_hash: None,
        role: Role::Owner,
        shard,
    })
}

/// The change that creates an account; `None` if the node does not know the domain yet.
pub(super) fn create_account(live: &Live, name: &str, shard: ShardId) -> Option<Change> {
    let domain = live.mail.directory().read().domain_named(&Domain::parse(DOMAIN).ok()?)?.id;
    Some(Change::CreateAccount { domain, account: new_account(name, shard)? })
}

/// Whether a node knows this account.
pub(super) fn knows(live: &Live, name: &str) -> bool {
    let address = Address::parse(&format!("{name}@{DOMAIN}"));
    address.is_ok_and(|address| live.mail.directory().read().account_at(&address).is_some())
}

/// Builds the cluster, waits until it has converged, and returns the accounts that mail goes to.
pub(super) async fn build(cluster: &Cluster) -> Result<Vec<AccountId>, String> {
    let plan = cluster.plan();
    cluster.add(FIRST_NODE.0).await;
    insist(cluster, Change::SetShards { shards: plan.shards() }).await?;
    let accounts = create_accounts(cluster).await?;
    if plan.nodes > 1 {
        let new = NewCluster {
            id: [1; 16],
            authority_certificate: Vec::new(),
            authority_key: DataKey::default().seal(&[]),
            node: FIRST_NODE,
            address: address(FIRST_NODE.0),
            zone: String::new(),
            key_hash: dummy_hash(FIRST_NODE.0),
        };
        insist(cluster, Change::InitCluster(new)).await?;
        // Real nodes negotiate this. In an existing cluster, it leaves automatic rebalancing off.
        insist(cluster, Change::ActivateFormat { format: estafette_directory::FORMAT_NEWEST }).await?;
        let replicas = plan.replicas;
        let replace_after_ms = plan.replace_after_ms;
        insist(cluster, Change::SetClusterSettings { replicas, replace_after_ms }).await?;
    }
    for node in 2..=plan.nodes {
        admit(cluster, node).await?;
    }
    convergence::wait(cluster).await?;
    Ok(accounts)
}

async fn create_accounts(cluster: &Cluster) -> Result<Vec<AccountId>, String> {
    let name = "all".to_owned();
    let plan = PlanFields { name, ..PlanFields::default() };
    insist(cluster, Change::CreatePlan(plan)).await?;
    let domain = NewDomain {
        name: Domain::parse(DOMAIN).map_err(|error| error.to_string())?,
        prefix: None,
        plan_source: PlanSource::Plan(PlanId(1)),
        description: String::new(),
        contact: None,
        default_quota_bytes: None,
        administrator: Administrator::New(new_account("admin", ShardId(1)).ok_or("invalid account name")?),
        state: estafette_directory::DomainState::Live,
        language: None,
        basis: None,
    };
    insist(cluster, Change::CreateDomain(domain)).await?;
    let live = cluster.live(FIRST_NODE.0).ok_or("the first node is down")?;
    let mut accounts = Vec::new();
    for (number, shard) in (0..cluster.plan().accounts).zip(cluster.plan().shards().into_iter().cycle()) {
        let change = create_account(&live, &format!("user{number}"), shard).ok_or("the domain is unknown")?;
        match insist(cluster, change).await? {
            Reply::Account { id, .. } => accounts.push(id),
            other => return Err(format!("unexpected reply to a new account: {other:?}")),
        }
    }
    Ok(accounts)
}
