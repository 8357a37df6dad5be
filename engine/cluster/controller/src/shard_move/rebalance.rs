//! Plans the shard moves that even out the load of the shards. It does not start them.
//!
//! An account's weight is its size plus the mean size of all accounts, so that both counts and
//! bytes even out. Each step moves the heaviest account from the fullest shard to the emptiest that
//! does not reverse their order. Planning ends when the two are close or no account helps.

use estafette_directory::View;
use estafette_mailbox::AccountRef;
use estafette_mailstore::MailStore;
use estafette_types::{AccountId, ShardId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The accepted difference between the fullest and the emptiest shard, in percent of the mean load.
const CLOSE_PERCENT: u64 = 5;
/// The most shard moves in one plan: half of the directory's limit, which leaves room for others.
const SHARD_MOVES_MAX: usize = 500;

/// The most accounts that a plan considers. In a larger directory, it evens out a sample.
const SAMPLE_MAX: u32 = 10_000;

/// A planned shard move.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Planned {
    /// The account.
    pub id: AccountId,
    /// Its username.
    pub account: String,
    /// Its present shard.
    pub from: ShardId,
    /// Its new shard.
    pub to: ShardId,
    /// The size of its messages.
    pub bytes: u64,
}

/// Plans shard moves from the current usage. A moving account counts for its target, and an
/// account whose usage is unknown stays. The shards in `without` are emptied.
#[crate::boxed]
pub async fn plan(mail: &Arc<MailStore>, without: Vec<ShardId>) -> Vec<Planned> {
    let directory = mail.directory();
    let shards = directory.read().shards().to_vec();
    let accounts: Vec<_> = sample(directory)
        .into_iter()
        .filter_map(|id| {
            let directory = directory.read();
            let account = directory.peek_account(id)?;
            let at = AccountRef { shard: account.shard?, account: account.id };
            let moving = directory.shard_move_of(account.id).map(|moving| moving.to);
            Some((at, account.username.to_string(), moving))
        })
        .collect();
    let at: Vec<AccountRef> = accounts.iter().map(|(at, ..)| *at).collect();
    let usage = mail.usage(&at).await;
    let work = move || {
        let mut sizes = BTreeMap::new();
        let mut names = BTreeMap::new();
        let mut fixed = Vec::new();
        for ((at, name, moving), usage) in accounts.into_iter().zip(usage) {
            match (usage, moving) {
                (None, _) => {}
                (Some((bytes, _)), Some(to)) => fixed.push((to, bytes)),
                (Some((bytes, _)), None) => {
                    sizes.insert(at.account, (at.shard, bytes));
                    names.insert(at.account, name);
                }
            }
        }
        let targets: Vec<ShardId> = shards.iter().copied().filter(|shard| !without.contains(shard)).collect();
        let planned = even_out(&targets, &sizes, &fixed).into_iter().map(|(id, to)| {
            let (from, bytes) = sizes.get(&id).copied().unwrap_or((to, 0));
            Planned { id, account: names.remove(&id).unwrap_or_default(), from, to, bytes }
        });
        planned.collect()
    };
    // The task fails only by a panic, which has been logged.
    tokio::task::spawn_blocking(work).await.unwrap_or_default()
}

/// The IDs of all accounts, or of [`SAMPLE_MAX`] of them.
fn sample(directory: &View) -> BTreeSet<AccountId> {
    /// Multiples of the golden ratio spread evenly, and share no period with the assignment of shards.
    const STEP: u64 = 0x9e37_79b9_7f4a_7c15;
    let (count, end) = {
        let directory = directory.read();
        (directory.counts().1, directory.account_id_end())
    };
    if count <= SAMPLE_MAX as usize {
        return directory.read().account_ids(AccountId(0)).collect();
    }
    let start = estafette_storage::now_ms();
    let scale = |point: u64| (u128::from(point) * u128::from(end.0)) >> 64;
    let points = (0..SAMPLE_MAX).map(|turn| scale(start.wrapping_add(turn.into()).wrapping_mul(STEP)));
    points
        .filter_map(|point| directory.read().account_ids(AccountId(u64::try_from(point).ok()?)).next())
        .collect()
}

/// The load of each shard that may receive accounts.
struct Loads {
    loads: BTreeMap<ShardId, u64>,
    /// The movable accounts of each shard, ordered by weight.
    accounts: BTreeMap<ShardId, BTreeSet<(u64, AccountId)>>,
}

impl Loads {
    fn shift(&mut self, weight: u64, from: ShardId, to: ShardId) {
        if let Some(load) = self.loads.get_mut(&from) {
            *load = load.saturating_sub(weight);
        }
        *self.loads.entry(to).or_default() += weight;
    }

    fn emptiest(&self) -> Option<(ShardId, u64)> {
        self.loads.iter().map(|(shard, load)| (*shard, *load)).min_by_key(|(_, load)| *load)
    }

    fn fullest(&self) -> Option<(ShardId, u64)> {
        self.loads.iter().map(|(shard, load)| (*shard, *load)).max_by_key(|(_, load)| *load)
    }
}

/// Returns each shard move as an account and its target. An account moves at most once.
fn even_out(
    targets: &[ShardId],
    sizes: &BTreeMap<AccountId, (ShardId, u64)>,
    fixed: &[(ShardId, u64)],
) -> Vec<(AccountId, ShardId)> {
    let count = (sizes.len() + fixed.len()).max(1) as u64;
    let all = sizes.values().chain(fixed).fold(0_u64, |sum, (_, bytes)| sum.saturating_add(*bytes));
    let mean = (all / count).max(1);
    let mut loads =
        Loads { loads: targets.iter().map(|shard| (*shard, 0)).collect(), accounts: BTreeMap::new() };
    for (shard, bytes) in fixed {
        if let Some(load) = loads.loads.get_mut(shard) {
            *load = load.saturating_add(bytes.saturating_add(mean));
        }
    }
    let mut homeless = Vec::new();
    for (account, (shard, bytes)) in sizes {
        let weight = bytes.saturating_add(mean);
        match loads.loads.get_mut(shard) {
            Some(load) => {
                *load = load.saturating_add(weight);
                loads.accounts.entry(*shard).or_default().insert((weight, *account));
            }
            None => homeless.push((weight, *account, *shard)),
        }
    }
    let mut moves = Vec::new();
    homeless.sort_unstable_by(|one, other| other.cmp(one));
    for (weight, account, _) in homeless.into_iter().take(SHARD_MOVES_MAX) {
        let Some((to, _)) = loads.emptiest() else { return moves };
        if let Some(load) = loads.loads.get_mut(&to) {
            *load = load.saturating_add(weight);
        }
        moves.push((account, to));
    }
    let close = loads.loads.values().fold(0_u64, |sum, load| sum.saturating_add(*load))
        / (targets.len().max(1) as u64)
        * CLOSE_PERCENT
        / 100;
    while moves.len() < SHARD_MOVES_MAX {
        let (Some((from, most)), Some((to, least))) = (loads.fullest(), loads.emptiest()) else { break };
        let gap = most.saturating_sub(least);
        let Some(there) = loads.accounts.get_mut(&from).filter(|_| gap > close) else { break };
        let fits = (gap / 2, AccountId(u64::MAX));
        let Some(one) = there.range(..=fits).next_back().copied() else { break };
        there.remove(&one);
        loads.shift(one.0, from, to);
        moves.push((one.1, to));
    }
    moves
}

#[cfg(test)]
mod tests {
    use super::*;

    fn accounts(list: &[(u64, u32, u64)]) -> BTreeMap<AccountId, (ShardId, u64)> {
        list.iter().map(|(id, shard, bytes)| (AccountId(*id), (ShardId(*shard), *bytes))).collect()
    }

    fn counts(
        accounts: &BTreeMap<AccountId, (ShardId, u64)>,
        moves: &[(AccountId, ShardId)],
    ) -> BTreeMap<ShardId, usize> {
        let moves: BTreeMap<_, _> = moves.iter().copied().collect();
        let mut counts = BTreeMap::new();
        for (account, (shard, _)) in accounts {
            *counts.entry(moves.get(account).copied().unwrap_or(*shard)).or_default() += 1;
        }
        counts
    }

    #[test]
    fn equal_accounts_are_spread_evenly() {
        let list: Vec<_> = (0..12).map(|id| (id, 1, 100)).collect();
        let accounts = accounts(&list);
        let shards = [ShardId(1), ShardId(2), ShardId(3)];
        let moves = even_out(&shards, &accounts, &[]);
        assert_eq!(moves.len(), 8);
        assert_eq!(counts(&accounts, &moves).into_values().collect::<Vec<_>>(), [4, 4, 4]);
        // A balanced cluster needs no further shard move.
        let moved: BTreeMap<_, _> = moves.into_iter().collect();
        let even =
            accounts.iter().map(|(id, (shard, bytes))| (*id, (*moved.get(id).unwrap_or(shard), *bytes)));
        assert_eq!(even_out(&shards, &even.collect(), &[]), []);
        assert_eq!(even_out(&shards, &BTreeMap::new(), &[]), []);
    }

    #[test]
    fn a_shard_that_is_to_go_is_emptied() {
        let accounts = accounts(&[(1, 1, 500), (2, 1, 10), (3, 2, 500), (4, 9, 10)]);
        let moves = even_out(&[ShardId(2), ShardId(3)], &accounts, &[]);
        let counts = counts(&accounts, &moves);
        assert_eq!(counts.values().sum::<usize>(), 4);
        assert!(!counts.contains_key(&ShardId(1)) && !counts.contains_key(&ShardId(9)), "{counts:?}");
        assert!(even_out(&[], &accounts, &[]).is_empty());
    }

    #[test]
    fn one_large_account_stays_alone() {
        let accounts = accounts(&[(1, 1, 1_000_000), (2, 1, 1), (3, 1, 1), (4, 2, 1)]);
        let moves = even_out(&[ShardId(1), ShardId(2)], &accounts, &[]);
        assert!(!moves.iter().any(|(account, _)| *account == AccountId(1)));
        assert_eq!(moves.len(), 2);
    }
}
