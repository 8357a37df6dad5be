//! The actions of an operator during the faults: shard moves, and one change of the nodes.
//!
//! The operator only changes the directory. The controllers of the nodes do all the resulting work.

use super::client::Client;
use super::cluster::Cluster;
use super::disk::Loss;
use super::node::Live;
use super::plan::NodeEvent;
use super::setup;
use crate::random::Random;
use estafette_directory::{Change, NodeChange, NodeState};
use estafette_raft::NodeId;
use estafette_types::AccountId;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

/// The longest time between the start of a shard move and an attempt to abandon it, in ms.
const ABANDON_MS_MAX: u64 = 300;
/// An extra client keeps a moving account busy for at most this long. The ordinary clients would
/// rarely write in the few milliseconds around the cutover.
const BURST: Duration = Duration::from_millis(400);
const BURST_THINK_MS_MAX: u64 = 20;

/// Starts and abandons shard moves of `accounts` until the load ends.
pub(super) async fn move_accounts(cluster: Cluster, mut random: Random, accounts: Vec<AccountId>) {
    let end = Instant::now() + cluster.plan().load;
    let mut bursts = JoinSet::new();
    for client_number in cluster.plan().clients + 1.. {
        let interval = Duration::from_millis(random.within(1..cluster.plan().move_ms_max));
        if Instant::now() + interval >= end {
            break;
        }
        sleep(interval).await;
        let nodes = cluster.all();
        let (Some(live), Some(&account)) = (random.pick(&nodes), random.pick(&accounts)) else { continue };
        let mut targets = live.shard_ids();
        targets.retain(|shard| live.mail.account_ref(account).is_some_and(|at| at.shard != *shard));
        let Some(&to) = random.pick(&targets) else { continue };
        if !propose(&cluster, live, Change::StartShardMove { account, to }).await {
            continue;
        }
        let directory = live.mail.directory().clone();
        let burst_end = Instant::now() + BURST;
        let is_done = move || Instant::now() > burst_end || directory.read().shard_move_of(account).is_none();
        let client = Client::new(cluster.clone(), random.fork(), vec![account], client_number);
        bursts.spawn(client.run(BURST_THINK_MS_MAX, is_done));
        if random.one_in(4) {
            sleep(Duration::from_millis(random.within(0..ABANDON_MS_MAX))).await;
            let shard_move = live.mail.directory().read().shard_move_of(account).copied();
            if let Some(shard_move) = shard_move {
                propose(&cluster, live, Change::AbortShardMove(shard_move)).await;
            }
        }
    }
    while bursts.join_next().await.is_some() {}
}

/// Proposes a change once. Returns whether it was acknowledged.
async fn propose(cluster: &Cluster, live: &Live, change: Change) -> bool {
    let outcome = live.ask(live.peers().system_change(change.clone())).await;
    cluster.trace().say(format_args!("operator at node {}: {change:?}: {outcome:?}", live.id));
    matches!(outcome, Some(Ok(_)))
}

/// Carries out `event` at some time in the first half of the load.
///
/// # Errors
/// The reason, if the directory rejects a change that is retried until after the faults.
pub(super) async fn change_nodes(
    cluster: Cluster,
    mut random: Random,
    event: NodeEvent,
) -> Result<(), String> {
    let load_ms = u64::try_from(cluster.plan().load.as_millis()).unwrap_or(u64::MAX);
    sleep(Duration::from_millis(random.within(0..load_ms / 2))).await;
    let node = random.within(1..cluster.plan().nodes + 1);
    cluster.trace().say(format_args!("operator: {event:?}, node {node}"));
    if event == NodeEvent::Lose {
        cluster.retire(node, Loss::Power, &mut random);
    }
    if event != NodeEvent::Join {
        let change = NodeChange::State(NodeState::Leaving);
        setup::insist(&cluster, Change::ChangeNode { node: NodeId(node), change }).await?;
    }
    if event != NodeEvent::Leave {
        setup::admit(&cluster, cluster.plan().nodes + 1).await?;
    }
    Ok(())
}
