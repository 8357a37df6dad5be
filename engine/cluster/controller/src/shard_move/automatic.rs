//! Starts the shard moves that fill new shards and empty draining ones. It is active only on the leader
//! of the control group.
//!
//! - It compares numbers of accounts, which the directory knows without a scan.
//! - It works on one pair of shards at a time, and keeps shard moves waiting between them, because the
//!   leader needs replicas of both and would otherwise fetch them again.
//! - It pauses while a node is down, and never moves mail to a shard with fewer replicas.
//!
//! The scheduler limits the concurrency and the rate.

use estafette_directory::{Change, Directory, FORMAT_REBALANCING, NodeState};
use estafette_node::Peers;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_types::{AccountId, ShardId};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The most shard moves that wait or run.
const WAITING_MAX: usize = 16;
/// The most accounts that one round examines for their shard.
const EXAMINED_MAX: usize = 4096;
/// Two shards are balanced unless they differ by more than this many accounts, and by more than this
/// share of the mean.
const GAP_MIN: u64 = 32;
const GAP_PERCENT: u64 = 10;

/// The source and the target.
type Pair = (ShardId, ShardId);

/// The accounts of each shard once the current shard moves have finished.
fn loads(directory: &Directory) -> BTreeMap<ShardId, u64> {
    let mut loads: BTreeMap<_, _> =
        directory.shards().iter().map(|shard| (*shard, directory.shard_load(*shard))).collect();
    for shard_move in directory.shard_moves() {
        loads.entry(shard_move.from).and_modify(|load| *load = load.saturating_sub(1));
        loads.entry(shard_move.to).and_modify(|load| *load += 1);
    }
    loads
}

/// Chooses two shards, preferably the `current` ones, and says how many accounts should move.
fn choose(
    loads: &BTreeMap<ShardId, u64>,
    draining: &[ShardId],
    automatic: bool,
    current: Option<Pair>,
) -> Option<(Pair, u64)> {
    let load = |shard: ShardId| loads.get(&shard).copied().unwrap_or(0);
    let staying = || loads.keys().copied().filter(|shard| !draining.contains(shard));
    let mean = loads.values().sum::<u64>().div_ceil(staying().count().max(1) as u64);
    let amount = |(from, to): Pair| {
        let kept = match draining.contains(&from) {
            true => 0,
            false if automatic => mean,
            false => u64::MAX,
        };
        let amount = load(from).saturating_sub(kept).min(mean.saturating_sub(load(to)));
        (amount > 0 && !draining.contains(&to)).then_some(((from, to), amount))
    };
    current.and_then(amount).or_else(|| {
        let to = staying().min_by_key(|shard| load(*shard))?;
        let is_uneven = |from: &ShardId| load(*from) - load(to) > GAP_MIN.max(mean * GAP_PERCENT / 100);
        let drained = draining.iter().copied().find(|shard| load(*shard) > 0);
        amount((drained.or_else(|| staying().max_by_key(|shard| load(*shard)).filter(is_uneven))?, to))
    })
}

#[derive(Default)]
struct Rebalancer {
    pair: Option<Pair>,
    /// The ID at which the search for accounts continues.
    next: u64,
}

impl Rebalancer {
    fn plan(&mut self, peers: &Peers) -> Option<(Pair, Vec<AccountId>)> {
        let directory = peers.directory().read();
        let is_healthy =
            directory.nodes().all(|node| node.state != NodeState::Active || peers.reaches(node.id));

        if !is_healthy || directory.format() < FORMAT_REBALANCING || directory.cluster_restore().is_some() {
            return None;
        }
        let settings = directory.rebalancing();
        let free = WAITING_MAX.saturating_sub(directory.shard_moves().count());
        let automatic = settings.automatic && directory.cluster().is_some();
        let chosen = choose(&loads(&directory), &settings.draining, automatic, self.pair);
        self.pair = chosen.map(|(pair, _)| pair);
        let (pair, amount) = chosen?;
        let wanted = free.min(usize::try_from(amount).unwrap_or(free));
        let mut accounts = Vec::new();
        let mut ids = directory.account_ids(AccountId(self.next)).peekable();
        for _ in 0..EXAMINED_MAX {
            let Some(id) = ids.next_if(|_| accounts.len() < wanted) else { break };
            let is_there = directory.peek_account(id).is_some_and(|account| account.shard == Some(pair.0));
            let can_move = directory.shard_move_of(id).is_none() && !directory.awaits_data(id);
            if is_there && can_move {
                accounts.push(id);
            }
        }
        self.next = ids.peek().map_or(0, |id| id.0);
        Some((pair, accounts)).filter(|(_, accounts)| !accounts.is_empty())
    }
}

pub(crate) fn start(peers: &Arc<Peers>, jobs: &mut Jobs) {
    let job = Job::every("rebalancing", POLL_INTERVAL).on_control_leader();
    jobs.add_with_state(job, peers, |peers, rebalancer| Box::pin(run(peers, rebalancer)));
}

async fn run(peers: Arc<Peers>, rebalancer: &mut Rebalancer) -> JobResult {
    let voters = async |shard: ShardId| {
        peers.leader_status(peers.shard_group(shard)).await.map(|status| status.voters)
    };
    let Some(((from, to), accounts)) = rebalancer.plan(&peers) else { return Ok(Done) };
    let Some((had, gets)) = voters(from).await.zip(voters(to).await) else { return Ok(Done) };
    for account in accounts.into_iter().filter(|_| gets >= had) {
        let started = peers.system_change(Change::StartShardMove { account, to }).await;
        started.map_err(|error| format!("cannot start to move account {account}: {error}"))?;
    }
    Ok(Done)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The loads after all shard moves that are chosen.
    fn settled(loads: &[u64], draining: &[u32], automatic: bool) -> Vec<u64> {
        let mut loads: BTreeMap<ShardId, u64> = (1..).map(ShardId).zip(loads.iter().copied()).collect();
        let draining: Vec<_> = draining.iter().copied().map(ShardId).collect();
        let mut pair = None;
        for _ in 0..100_000 {
            let Some(((from, to), _)) = choose(&loads, &draining, automatic, pair) else {
                return loads.into_values().collect();
            };
            pair = Some((from, to));
            *loads.get_mut(&from).unwrap() -= 1;
            *loads.get_mut(&to).unwrap() += 1;
        }
        panic!("no end at {loads:?}");
    }

    #[test]
    fn new_shards_are_filled_and_small_differences_stay() {
        assert_eq!(settled(&[900, 0, 0], &[], true), [300, 300, 300]);
        assert_eq!(settled(&[900, 0, 0], &[], false), [900, 0, 0]);
        assert_eq!(settled(&[30, 0], &[], true), [30, 0]);
        assert_eq!(settled(&[1040, 960], &[], true), [1040, 960]);
    }

    #[test]
    fn a_draining_shard_is_emptied_and_never_refilled() {
        assert_eq!(settled(&[5, 0, 1], &[1], false), [0, 3, 3]);
        assert_eq!(settled(&[0, 900, 0], &[1], true), [0, 450, 450]);
        assert_eq!(settled(&[5], &[1], true), [5]);
    }
}
