//! The actions of an operator during the faults: account migrations, and one change of the nodes.
//!
//! The operator only changes the directory. The controllers of the nodes do all the resulting work.

use super::cluster::Cluster;
use super::disk::Loss;
use super::plan::NodeEvent;
use super::setup;
use crate::random::Random;
use estafette_directory::{Change, NodeChange, NodeState};
use estafette_raft::NodeId;
use estafette_types::AccountId;
use std::time::Duration;
use tokio::time::{Instant, sleep};

/// The longest time between the start of a migration and an attempt to abandon it, in ms.
const ABANDON_MS_MAX: u64 = 600;

/// Starts and abandons migrations of `accounts` until the load ends.
pub(super) async fn migrate(cluster: Cluster, mut random: Random, accounts: Vec<AccountId>) {
    let end = Instant::now() + cluster.plan().load;
    loop {
        let interval = Duration::from_millis(random.within(1..cluster.plan().migrate_ms_max));
        if Instant::now() + interval >= end {
            return;
        }
        sleep(interval).await;
        let nodes = cluster.all();
        let (Some(live), Some(&account)) = (random.pick(&nodes), random.pick(&accounts)) else { continue };
        let mut targets = live.shard_ids();
        targets.retain(|shard| live.mail.account_ref(account).is_some_and(|at| at.shard != *shard));
        let Some(&to) = random.pick(&targets) else { continue };
        let mut change = Some(Change::BeginMove { account, to });
        let mut abandon = random.one_in(4);
        while let Some(next) = change.take() {
            let text = format!("{next:?}");
            let done = live.ask(live.peers().system_change(next)).await;
            cluster.trace().say(format_args!("operator at node {}: {text}: {done:?}", live.id));
            if std::mem::take(&mut abandon) {
                sleep(Duration::from_millis(random.within(0..ABANDON_MS_MAX))).await;
                change = live.mail.directory().read().move_of(account).copied().map(Change::AbandonMove);
            }
        }
    }
}

/// Carries out `event` at some time in the first half of the load.
///
/// # Errors
/// The reason, if the directory does not accept a change although it is retried until after the faults.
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
