//! Turns the survivor of a cluster that has lost its quorum for good into a standalone node
//! (decision 075). With a [`Continuation`], several survivors stay a cluster instead.
//!
//! The steps are [`inspect`], [`begin`], [`replay`], [`gaps`] and [`finish`]. The caller fills the gaps
//! from a backup. The node cannot start between the second step and the end of the last, and the whole
//! sequence can be repeated.
//!
//! Invariants:
//! - The node gives up the cluster's ID and CA, so no former member can connect to it or to a cluster
//!   that it founds.
//! - No UID, ModSeq or account ID that the lost end of a log may have assigned is assigned again.
//! - An account whose data was not found is marked as awaiting it, and never looks empty.

mod members;
mod survivors;

pub use members::{Continuation, KeptNode};
pub use survivors::Survivor;

use crate::Error;
use estafette_directory::{
    Actor, At, Change, Command, Directory, Identities, Identity, Origin, Owner, StoreRows, TransactionRows,
    awaits_data_row,
};
use estafette_mailbox::backup::{Reopening, reopen};
use estafette_mailbox::{AccountRef, AccountState, read};
use estafette_mailstore::{DEFERRED_PREFIX, MailStore};
use estafette_node::{FIRST_NODE, NodeIdentity};
use estafette_raft::GroupId;
use estafette_raft::recovery::{self, Replica};
use estafette_storage::{Family, Store, now_ms, prefix_range};
use estafette_types::{AccountId, ShardId};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::net::{TcpStream, ToSocketAddrs};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// How long a former member may take to accept a connection.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// The most missing messages that are counted.
const MISSING_MAX: usize = 100_000;

/// What a recovery keeps and loses.
#[derive(Clone, Debug, Serialize)]
pub struct RecoveryPlan {
    /// The other members.
    pub former_nodes: Vec<FormerMember>,
    /// The number of voters of the control group, as far as this node knows.
    pub voters: usize,
    /// The time of the last change of the directory that a survivor has, in ms since 1970.
    pub directory_ms: u64,
    /// All shards.
    pub shards: Vec<ShardPlan>,
    /// The messages whose content this node had yet to fetch.
    pub missing_messages: usize,
    /// The ID and the time of the backup that supplies the shards without a survivor.
    pub backup: Option<(String, u64)>,
    /// The value of `--keep` with which another survivor keeps this node.
    #[serde(skip)]
    as_kept: Option<KeptNode>,
    /// The best replica of each group among the survivors.
    #[serde(skip)]
    replicas: Vec<Replica>,
    /// The ID of the cluster, unless an interrupted recovery has removed it.
    #[serde(skip)]
    cluster: Option<[u8; 16]>,
}

impl RecoveryPlan {
    /// Lets a backup supply the shards that the survivors lack or have in an older state. `positions` has
    /// its term and applied index for each group, and `cluster` is the ID of its cluster, if it names one.
    ///
    /// # Errors
    /// [`Error::Recovery`] if even its directory is newer. All nodes have that group, so all survivors
    /// fell behind before the backup, and a recovery would drop accounts and undo erasures.
    pub fn use_backup(
        &mut self,
        id: String,
        time_ms: u64,
        cluster: Option<[u8; 16]>,
        positions: &BTreeMap<GroupId, (u64, u64)>,
    ) -> Result<(), Error> {
        // A restore starts the logs anew, and ends the cluster. Unless the backup is known to come from the
        // cluster of the survivors, the times must therefore agree with the positions.
        let has_same_logs = cluster.is_some() && cluster == self.cluster;
        let may_be_earlier = |one: &&Replica| has_same_logs || one.changed_ms < time_ms;
        let is_stale = |group: GroupId| {
            let earlier = self.replicas.iter().filter(may_be_earlier).find(|one| one.group == group);
            let last = earlier.and_then(|one| one.last).map(|(term, _, index)| (term, index));
            last.is_some() && last < positions.get(&group).copied()
        };
        if is_stale(GroupId::CONTROL) {
            return Err(refuse(format!(
                "the backup {id} is newer than every survivor; restore it with `estafette backup restore \
                 --all`, add a newer --survivor, or give up its changes with an older --backup or --no-backup"
            )));
        }
        for one in self.shards.iter_mut().filter(|one| is_stale(one.group)) {
            one.changed_ms = None;
            one.survivor = None;
        }
        self.backup = self.shards.iter().any(|one| one.survivor.is_none()).then_some((id, time_ms));
        Ok(())
    }

    /// Lists the shards that no survivor supplies.
    pub fn missing_shards(&self) -> Vec<ShardId> {
        self.shards.iter().filter(|one| one.survivor.is_none()).map(|one| ShardId(one.shard)).collect()
    }

    /// Returns the ID of the backup if it replaces a stale replica. The caller must then verify it before
    /// [`begin`], which deletes that replica.
    pub fn replacing_backup(&self) -> Option<&str> {
        let is_replaced =
            |one: &ShardPlan| one.survivor.is_none() && changed_ms(&self.replicas, one.group).is_some();
        let (id, _) = self.backup.as_ref()?;
        self.shards.iter().any(is_replaced).then_some(id)
    }

    /// Describes the plan for the operator. `time` formats a time in ms since 1970.
    pub fn describe(&self, time: fn(u64) -> String) -> Vec<String> {
        let mut lines = vec![
            "Changes after these times (UTC) are lost if only other nodes have them:".to_owned(),
            format!("  domains, accounts and passwords: {}", time(self.directory_ms)),
        ];
        lines.extend(self.shards.iter().map(|one| {
            let state = match (one.changed_ms.zip(one.survivor.as_ref()), &self.backup) {
                (None, None) => {
                    "ON NO SURVIVOR, its accounts await a restore and its queue is lost".to_owned()
                }
                (None, Some((id, time_ms))) => format!("{}, from the backup {id}", time(*time_ms)),
                (Some((0, _)), _) => "no change known".to_owned(),
                (Some((time_ms, data)), _) => format!("{}, from {}", time(time_ms), data.display()),
            };
            format!("  shard {} (accounts: {}): {state}", one.shard, one.accounts)
        }));
        if self.missing_messages > 0 {
            lines.push(format!(
                "The content of {} messages has not reached this node.",
                self.missing_messages
            ));
        }
        lines.push("These nodes are shut out. Never start them again with their present data:".to_owned());
        lines.extend(self.former_nodes.iter().map(|one| {
            let warning = if one.is_listening { ", WHICH STILL ACCEPTS CONNECTIONS" } else { "" };
            format!("  node {} at {}{warning}", one.node, one.address)
        }));
        lines.extend(
            self.as_kept.map(|own| format!("A recovery on another node keeps this one with --keep {own}")),
        );
        lines
    }

    /// Checks that the old cluster has stopped, as far as this node can tell.
    ///
    /// # Errors
    /// [`Error::Recovery`] if enough members for a quorum accept connections. Learners count too,
    /// because they may have become voters since this node stopped.
    pub fn check_quorum_is_lost(&self) -> Result<(), Error> {
        let members = self.former_nodes.len() + 1;
        let listening = self.former_nodes.iter().filter(|one| one.is_listening).count();
        if listening > self.voters / 2 {
            return Err(refuse(format!(
                "{listening} of {members} nodes accept connections, so the cluster may still have a quorum; \
                 stop them, or use --force if something else listens there"
            )));
        }
        Ok(())
    }
}

/// A member that a recovery shuts out.
#[derive(Clone, Debug, Serialize)]
pub struct FormerMember {
    /// Its ID.
    pub node: u64,
    /// Its mesh address.
    pub address: String,
    /// Whether something accepts connections there.
    pub is_listening: bool,
}

/// What remains of one shard.
#[derive(Clone, Debug, Serialize)]
pub struct ShardPlan {
    /// The shard.
    pub shard: u32,
    /// The number of its accounts.
    pub accounts: u64,
    /// The time of its last change that a survivor has, in ms since 1970; `None` if no replica is used.
    pub changed_ms: Option<u64>,
    /// The data directory of that survivor.
    pub survivor: Option<PathBuf>,
    /// Its Raft group.
    #[serde(skip)]
    group: GroupId,
}

fn refuse(reason: impl Into<String>) -> Error {
    Error::Recovery(reason.into())
}

fn failed(error: impl std::fmt::Display) -> Error {
    refuse(error.to_string())
}

fn changed_ms(replicas: &[Replica], group: GroupId) -> Option<u64> {
    replicas.iter().find(|replica| replica.group == group).map(|replica| replica.changed_ms)
}

fn is_listening(address: &str) -> bool {
    let mut addresses = address.to_socket_addrs().into_iter().flatten();
    addresses.any(|address| TcpStream::connect_timeout(&address, PROBE_TIMEOUT).is_ok())
}

/// Says what a recovery of `node` with the data of `others` would keep. It changes nothing, and blocks.
///
/// # Errors
/// [`Error::Recovery`] if the node is standalone or was removed, if another survivor belongs to
/// another cluster, or if none has the directory.
pub fn inspect(node: &Survivor, others: &[Survivor]) -> Result<RecoveryPlan, Error> {
    let Survivor { data, store } = node;
    let own = NodeIdentity::read_even_recovering(data)?.map(|identity| identity.node);
    if estafette_node::was_removed(data) || (own.is_none() && !estafette_node::is_recovering(data)) {
        return Err(refuse("this node is not a member of a cluster"));
    }
    let best = survivors::best(node, others)?;
    let unknown = || refuse("this node never received the directory; name another with --survivor");
    let (control, holder) = best.get(&GroupId::CONTROL).ok_or_else(unknown)?;
    let directory = Directory::load(&StoreRows(&holder.store)).map_err(failed)?;
    if directory.shards().is_empty() {
        return Err(unknown());
    }
    let former_nodes = directory.nodes().filter(|node| Some(node.id) != own).map(|node| FormerMember {
        node: node.id.0,
        address: node.address.clone(),
        is_listening: is_listening(&node.address),
    });
    let shards = directory.shards().iter().map(|shard| {
        let group = directory.surviving_shard_group(*shard);
        ShardPlan {
            shard: shard.0,
            accounts: directory.shard_load(*shard),
            changed_ms: best.get(&group).map(|(replica, _)| replica.changed_ms),
            survivor: best.get(&group).map(|(_, holder)| holder.data.clone()),
            group,
        }
    });
    let missing_messages = missing_messages(store)?;
    let as_kept = |(node, (term, _, index))| KeptNode { node, position: (term, index) };
    Ok(RecoveryPlan {
        former_nodes: former_nodes.collect(),
        voters: control.voters,
        directory_ms: control.changed_ms,
        backup: None,
        as_kept: own.filter(|_| others.is_empty()).zip(control.last).map(as_kept),
        replicas: best.values().map(|(replica, _)| *replica).collect(),
        cluster: directory.cluster().map(|cluster| cluster.id),
        shards: shards.collect(),
        missing_messages,
    })
}

/// Counts the messages whose content the store lacks, up to a limit. After [`finish`], no survivor has it.
///
/// # Errors
/// If the store cannot be read.
pub fn missing_messages(store: &Store) -> Result<usize, Error> {
    Ok(store.missing(None, MISSING_MAX).map_err(failed)?.len())
}

/// Takes the node out of its cluster, gives it the best replica of each group, and makes it the only
/// voter. This call blocks.
///
/// # Errors
/// If the data directory cannot be written.
pub fn begin(node: &Survivor, others: &[Survivor], plan: &RecoveryPlan) -> Result<(), Error> {
    let recalled = recall_erased_names(node, others)?;
    estafette_node::begin_recovery(&node.data)?;
    survivors::gather(node, others, &plan.shards)?;
    let rows = StoreRows(&node.store);
    let mut tx = node.store.transaction();
    Identities::store(recalled, now_ms(), &rows, &mut TransactionRows(&mut tx)).map_err(failed)?;
    node.store.apply(tx).map_err(failed)?;
    Ok(recovery::make_sole_member(&node.store, FIRST_NODE)?)
}

/// The erased names that stale survivors still know, and that their shards may therefore hold.
fn recall_erased_names(node: &Survivor, others: &[Survivor]) -> Result<Vec<Identity>, Error> {
    let best = survivors::best(node, others)?;
    let mut recalled = Vec::new();
    let Some((_, holder)) = best.get(&GroupId::CONTROL) else { return Ok(recalled) };
    let directory = Directory::load(&StoreRows(&holder.store)).map_err(failed)?;
    for survivor in others.iter().chain([node]) {
        match directory.recall_erased_names(&StoreRows(&survivor.store)) {
            Ok(identities) => recalled.extend(identities),
            // An interrupted snapshot or recovery leaves an incomplete directory.
            Err(error) => {
                tracing::warn!(%error, data = %survivor.data.display(), "cannot read erased names");
            }
        }
    }
    Ok(recalled)
}

/// Applies the rest of each shard's log, which may hold acknowledged mail, and then stops all groups.
/// The control group must be ready.
///
/// # Errors
/// [`Error::Raft`] if a group fails.
#[crate::boxed]
pub async fn replay(mail: &MailStore) -> Result<(), Error> {
    let raft = mail.peers().raft();
    let shards = mail.directory().read().shards().to_vec();
    let replayed = async {
        for shard in shards {
            let id = mail.directory().read().surviving_shard_group(shard);
            if raft.has_log(id)? {
                raft.join(id, Box::new(mail.shard_machine(shard))).await?.ready().await?;
            }
        }
        Ok(())
    };
    let result = replayed.await;
    raft.shutdown().await;
    result
}

/// Lists the shards that no survivor had, and those of their accounts of which no other shard has a copy.
///
/// # Errors
/// If the store cannot be read.
pub fn gaps(store: &Store) -> Result<(Vec<ShardId>, Vec<AccountRef>), Error> {
    let directory = Directory::load(&StoreRows(store)).map_err(failed)?;
    let shards = lost_shards(&directory, &recovery::replicas(store)?);
    let mut accounts = Vec::new();
    for account in
        directory.kept_accounts().filter(|account| !directory.is_erased(Owner::Account(account.id)))
    {
        let Some(shard) = account.shard.filter(|shard| shards.contains(shard)) else { continue };
        let at = AccountRef { shard, account: account.id };
        if !best_shard(store, directory.shards(), at)?.1 {
            accounts.push(at);
        }
    }
    Ok((shards, accounts))
}

fn lost_shards(directory: &Directory, replicas: &[Replica]) -> Vec<ShardId> {
    let shards = directory.shards().iter().copied();
    shards.filter(|shard| changed_ms(replicas, directory.surviving_shard_group(*shard)).is_none()).collect()
}

/// The time of the oldest state with which [`finish`] continues, in ms since 1970.
///
/// # Errors
/// If the store cannot be read.
pub fn oldest_state_ms(store: &Store, backup_ms: u64) -> Result<u64, Error> {
    let directory = Directory::load(&StoreRows(store)).map_err(failed)?;
    let replicas = recovery::replicas(store)?;
    let of = |group| changed_ms(&replicas, group).unwrap_or(backup_ms);
    let accounts = directory
        .kept_accounts()
        .filter_map(|one| Some(of(directory.surviving_shard_group(one.shard?)).max(one.created_ms)));
    Ok(accounts.fold(of(GroupId::CONTROL), u64::min))
}

/// Removes the cluster from the directory, and moves all IDs past those that may have been lost. A backup
/// of the time `backup_ms` has supplied the accounts `filled`. Returns the names of the accounts that await
/// their data. For `skipped_ms`, see [`Reopening::skipped_ms`]. This call blocks.
///
/// # Errors
/// If the data directory cannot be read or written.
pub fn finish(
    data: &Path,
    store: &Store,
    filled: &BTreeSet<AccountId>,
    backup_ms: u64,
    skipped_ms: u64,
    new_uid_validity: bool,
) -> Result<Vec<String>, Error> {
    let load = || Directory::load(&StoreRows(store)).map_err(failed);
    let mut tx = store.transaction();
    let mut former = load()?;
    former.claim_cold_tier(now_ms(), &mut TransactionRows(&mut tx)).map_err(failed)?;
    former.dissolve_cluster(&mut TransactionRows(&mut tx)).map_err(failed)?;
    // They may say that a recipient has a message which is lost now.
    tx.delete_range(Family::SharedState, prefix_range(&[DEFERRED_PREFIX]));
    store.apply(tx).map_err(failed)?;
    let replicas = recovery::replicas(store)?;
    let mut tx = store.transaction();
    let age_ms =
        changed_ms(&replicas, GroupId::CONTROL).map_or(0, |time_ms| now_ms().saturating_sub(time_ms));
    load()?.advance_ids(age_ms.saturating_add(skipped_ms), &mut TransactionRows(&mut tx)).map_err(failed)?;
    store.apply(tx).map_err(failed)?;
    restart_erasures(&load()?, store)?;
    let mut directory = load()?;
    let mut awaiting = Vec::new();
    let accounts = directory.kept_accounts().filter_map(|account| {
        Some((account.id, account.shard?, account.created_ms, directory.address_or_username(&account)))
    });
    for (account, home, created_ms, name) in accounts.collect::<Vec<_>>() {
        let (shard, is_complete) =
            best_shard(store, directory.shards(), AccountRef { shard: home, account })?;
        let changed_ms = changed_ms(&replicas, directory.shard_group(shard));
        let mut tx = store.transaction();
        if shard != home {
            let change = Change::AssignShard { account, shard };
            let command = Command { actor: Actor::System, origin: Origin::Internal, change };
            let at = At { time_ms: now_ms(), ..At::default() };
            // It is refused for a deleted account, which stays where it is.
            let _ = directory.apply(&at, &command, &mut TransactionRows(&mut tx)).map_err(failed)?;
        }
        let at = AccountRef { shard, account };
        let (mark, value) = awaits_data_row(account);
        // The remains of a shard move show that the account had data, which this replica never received.
        let has_no_row =
            |shard: &ShardId| matches!(read::account(store, AccountRef { shard: *shard, account }), Ok(None));
        let is_unused = !is_complete && changed_ms.is_some() && directory.shards().iter().all(has_no_row);
        if filled.contains(&account) || ((is_complete || is_unused) && !directory.awaits_data(account)) {
            let backup_ms = changed_ms.unwrap_or(backup_ms).max(created_ms);
            reopen(&mut tx, at, Reopening { backup_ms, now_ms: now_ms(), skipped_ms, new_uid_validity })
                .map_err(failed)?;
            tx.delete(Family::Directory, mark);
        } else {
            tx.put(Family::Directory, mark, value);
            awaiting.push(name);
        }
        store.apply(tx).map_err(failed)?;
    }
    // Until a shard has a log, a repeated recovery fills it anew.
    for shard in lost_shards(&directory, &replicas) {
        recovery::start_log(store, directory.shard_group(shard), FIRST_NODE, backup_ms.min(now_ms()))?;
    }
    recovery::purge_logs(store)?;
    // The files describe the logs as they were.
    let _ = std::fs::remove_dir_all(data.join("snapshots"));
    estafette_node::end_recovery(data)?;
    Ok(awaiting)
}

/// Restarts the erasures that some node has yet to finish, because a shard may come from that node.
fn restart_erasures(directory: &Directory, store: &Store) -> Result<(), Error> {
    let Some(since_ms) = directory.unfinished_erasures().map(|one| one.requested_ms).min() else {
        return Ok(());
    };
    let mut tx = store.transaction();
    for (key, value) in directory.restarted_erasures(since_ms) {
        tx.put(Family::Directory, key, value);
    }
    store.apply(tx).map_err(failed)
}

/// Chooses the shard of an account, and says whether it has all rows of the account. After an
/// interrupted shard move, that is the complete copy with the newest change, wherever the directory points.
fn best_shard(store: &Store, shards: &[ShardId], home: AccountRef) -> Result<(ShardId, bool), Error> {
    choose_shard(home.shard, shards, |shard| {
        let row = read::account(store, AccountRef { shard, ..home }).map_err(failed)?;
        Ok(row.map(|row| (row.state, row.log.last)))
    })
}

/// The decision of [`best_shard`]. `copy` returns the account's state and last change in a shard.
fn choose_shard(
    home: ShardId,
    shards: &[ShardId],
    copy: impl Fn(ShardId) -> Result<Option<(AccountState, u64)>, Error>,
) -> Result<(ShardId, bool), Error> {
    let mut newest = None;
    let mut empty = None;
    for shard in std::iter::once(home).chain(shards.iter().copied()) {
        let Some((state, change)) = copy(shard)? else {
            empty = empty.or(Some(shard));
            continue;
        };
        if state == AccountState::Live && shard == home {
            return Ok((shard, true));
        }
        let is_complete = matches!(state, AccountState::Live | AccountState::Sealed | AccountState::Ready);
        // Of two equal copies, the active one wins. Otherwise the account would be writable in both.
        let rank = (change, state == AccountState::Live);
        if is_complete && newest.is_none_or(|(_, best)| best < rank) {
            newest = Some((shard, rank));
        }
    }
    Ok(newest.map_or((empty.unwrap_or(home), false), |(shard, _)| (shard, true)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use AccountState::{Arriving, Leaving, Live, Moved, Ready, Sealed};
    use estafette_storage::Read as _;

    #[test]
    fn an_interrupted_shard_move_leaves_the_account_in_its_newest_complete_copy() {
        // The copies in shard 1, to which the directory points, and in shard 2. Shard 3 has none.
        let cases = [
            (Some((Live, 5)), Some((Arriving, 4)), (1, true)),
            (Some((Sealed, 5)), Some((Arriving, 5)), (1, true)),
            (Some((Sealed, 5)), Some((Ready, 5)), (1, true)),
            (Some((Sealed, 5)), Some((Live, 5)), (2, true)),
            (Some((Sealed, 5)), Some((Live, 6)), (2, true)),
            (Some((Leaving, 5)), Some((Ready, 5)), (2, true)),
            (Some((Arriving, 4)), Some((Sealed, 5)), (2, true)),
            (None, Some((Sealed, 5)), (2, true)),
            (None, Some((Arriving, 4)), (1, false)),
            (Some((Moved, 5)), Some((Arriving, 4)), (3, false)),
        ];
        for (first, second, (shard, is_complete)) in cases {
            let copy = |shard: ShardId| Ok([first, second, None][shard.0 as usize - 1]);
            let chosen = choose_shard(ShardId(1), &[1, 2, 3].map(ShardId), copy).unwrap();
            assert_eq!(chosen, (ShardId(shard), is_complete), "{first:?} and {second:?}");
        }
    }

    #[test]
    fn three_of_seven_nodes_may_be_a_quorum() {
        let plan = |listening| RecoveryPlan {
            former_nodes: (0..6)
                .map(|node| FormerMember { node, address: String::new(), is_listening: node < listening })
                .collect(),
            voters: 5,
            directory_ms: 0,
            shards: Vec::new(),
            replicas: Vec::new(),
            cluster: None,
            missing_messages: 0,
            backup: None,
            as_kept: None,
        };
        assert!(plan(2).check_quorum_is_lost().is_ok());
        assert!(plan(3).check_quorum_is_lost().is_err());
    }

    #[test]
    fn a_backup_of_the_same_cluster_replaces_a_stale_replica_whatever_the_clocks_showed() {
        let group = GroupId::shard(1);
        let missing_shards = |cluster| {
            let last = Some((1, 1, 10));
            let replica = Replica { group, changed_ms: 900, is_installing: false, voters: 3, last };
            let survivor = Some(PathBuf::new());
            let mut plan = RecoveryPlan {
                former_nodes: Vec::new(),
                voters: 3,
                directory_ms: 0,
                shards: vec![ShardPlan { shard: 1, accounts: 1, changed_ms: Some(900), survivor, group }],
                replicas: vec![replica],
                cluster: Some([1; 16]),
                missing_messages: 0,
                backup: None,
                as_kept: None,
            };
            plan.use_backup("id".to_owned(), 100, cluster, &BTreeMap::from([(group, (1, 20))])).unwrap();
            plan.missing_shards().len()
        };
        assert_eq!([Some([1; 16]), Some([2; 16]), None].map(missing_shards), [1, 0, 0]);
    }

    #[test]
    fn a_recovery_forgets_which_recipients_have_a_deferred_message() {
        let data = tempfile::tempdir().unwrap();
        let store = Store::open(&data.path().join("store"), estafette_storage::Settings::default()).unwrap();
        let keys = [[DEFERRED_PREFIX, 1], [DEFERRED_PREFIX - 1, 1]];
        let mut tx = store.transaction();
        keys.iter().for_each(|key| tx.put(Family::SharedState, key, [1]));
        store.apply(tx).unwrap();
        std::fs::create_dir(data.path().join("cluster")).unwrap();
        estafette_node::begin_recovery(data.path()).unwrap();
        assert!(finish(data.path(), &store, &BTreeSet::new(), 0, 0, false).unwrap().is_empty());
        let is_kept = |key: [u8; 2]| store.read(Family::SharedState, &key).unwrap().is_some();
        assert_eq!(keys.map(is_kept), [false, true]);
    }
}
