//! Turns the survivor of a cluster that has lost its quorum for good into a standalone node
//! (decision 075).
//!
//! The steps are [`inspect`], [`begin`], [`replay`] and [`finish`]. The node cannot start between the
//! second and the end of the last, and all of them can be repeated.
//!
//! Invariants:
//! - The node gives up the cluster's ID and CA, so no former member can connect to it or to a cluster
//!   that it founds.
//! - No UID, ModSeq or account ID that the lost end of a log may have assigned is assigned again.

use crate::Error;
use estafette_directory::{Actor, At, Change, Command, Directory, Origin, StoreRows, TransactionRows};
use estafette_mailbox::backup::{Reopening, reopen};
use estafette_mailbox::{AccountRef, AccountState, read};
use estafette_mailstore::{DEFERRED_PREFIX, MailStore};
use estafette_node::{FIRST_NODE, NodeIdentity};
use estafette_raft::GroupId;
use estafette_raft::recovery::{self, Replica};
use estafette_storage::{Family, Store, now_ms, prefix_range};
use estafette_types::{AccountId, ShardId};
use serde::Serialize;
use std::net::{TcpStream, ToSocketAddrs};
use std::path::Path;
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
    /// The time of the last change of the directory that this node has, in ms since 1970.
    pub directory_ms: u64,
    /// All shards.
    pub shards: Vec<ShardPlan>,
    /// The messages whose content this node had yet to fetch.
    pub missing_messages: usize,
}

impl RecoveryPlan {
    /// Checks that the old cluster has stopped, as far as this node can tell.
    ///
    /// # Errors
    /// [`Error::Recovery`] if enough members for a quorum accept connections. Learners count too,
    /// because they may have become voters since this node stopped.
    pub fn check_quorum_is_lost(&self) -> Result<(), Error> {
        let (members, listening) =
            (self.former_nodes.len() + 1, self.former_nodes.iter().filter(|one| one.is_listening).count());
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
    /// The time of its last change that this node has, in ms since 1970; `None` without a replica.
    pub changed_ms: Option<u64>,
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

/// Says what a recovery from this data directory would keep. It changes nothing, and blocks.
///
/// # Errors
/// [`Error::Recovery`] if the node is standalone, was removed, or lacks the directory.
pub fn inspect(data: &Path, store: &Store) -> Result<RecoveryPlan, Error> {
    let own = NodeIdentity::read_even_recovering(data)?.map(|identity| identity.node);
    if estafette_node::was_removed(data) || (own.is_none() && !estafette_node::is_recovering(data)) {
        return Err(refuse("this node is not a member of a cluster"));
    }
    let replicas = recovery::replicas(store)?;
    if let Some(Replica { group, .. }) = replicas.iter().find(|replica| replica.is_installing) {
        return Err(refuse(format!(
            "a snapshot of {group} is half installed; start the server once, and stop it again"
        )));
    }
    let directory = Directory::load(&StoreRows(store)).map_err(failed)?;
    let directory_ms = changed_ms(&replicas, GroupId::CONTROL).filter(|_| !directory.shards().is_empty());
    let directory_ms =
        directory_ms.ok_or_else(|| refuse("this node never received the directory; use another"))?;
    let former_nodes = directory.nodes().filter(|node| Some(node.id) != own).map(|node| FormerMember {
        node: node.id.0,
        address: node.address.clone(),
        is_listening: is_listening(&node.address),
    });
    let shards = directory.shards().iter().map(|shard| ShardPlan {
        shard: shard.0,
        accounts: directory.shard_load(*shard),
        changed_ms: changed_ms(&replicas, GroupId::shard(shard.0)),
    });
    let missing_messages = store.missing(None, MISSING_MAX).map_err(failed)?.len();
    Ok(RecoveryPlan {
        former_nodes: former_nodes.collect(),
        voters: replicas.iter().find(|one| one.group == GroupId::CONTROL).map_or(0, |one| one.voters),
        directory_ms,
        shards: shards.collect(),
        missing_messages,
    })
}

/// Takes the node out of its cluster, and makes it the only voter of its groups. This call blocks.
///
/// # Errors
/// If the data directory cannot be written.
pub fn begin(data: &Path, store: &Store) -> Result<(), Error> {
    estafette_node::begin_recovery(data)?;
    Ok(recovery::make_sole_member(store, FIRST_NODE)?)
}

/// Applies the rest of each shard's log, which may hold acknowledged mail, and then stops all groups.
/// The control group must be ready.
///
/// # Errors
/// [`Error::Raft`] if a group fails.
#[crate::boxed]
pub async fn replay(mail: &MailStore) -> Result<(), Error> {
    let (raft, shards) = (mail.peers().raft(), mail.directory().read().shards().to_vec());
    let replayed = async {
        for shard in shards {
            let id = GroupId::shard(shard.0);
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

/// Removes the cluster from the directory, and moves the UIDs of all accounts past those that may have
/// been lost. Returns the number of accounts whose mail is not on this node. This call blocks.
///
/// # Errors
/// If the data directory cannot be read or written.
pub fn finish(data: &Path, store: &Store, new_uid_validity: bool) -> Result<u64, Error> {
    let load = || Directory::load(&StoreRows(store)).map_err(failed);
    let mut tx = store.transaction();
    load()?.dissolve_cluster(&mut TransactionRows(&mut tx)).map_err(failed)?;
    // They may say that a recipient has a message which is lost now.
    tx.delete_range(Family::SharedState, prefix_range(&[DEFERRED_PREFIX]));
    store.apply(tx).map_err(failed)?;
    let (mut directory, replicas, mut lost) = (load()?, recovery::replicas(store)?, 0);
    let deleted = directory.deleted_accounts().map(|deleted| deleted.account.id);
    for account in directory.account_ids(AccountId(0)).chain(deleted).collect::<Vec<_>>() {
        let kept = directory.peek_account(account).or_else(|| directory.kept_account(account).cloned());
        let Some(home) = kept.and_then(|account| account.shard) else { continue };
        let (shard, is_complete) =
            best_shard(store, directory.shards(), AccountRef { shard: home, account })?;
        let (changed_ms, mut tx) = (changed_ms(&replicas, GroupId::shard(shard.0)), store.transaction());
        if shard != home {
            let change = Change::AssignShard { account, shard };
            let command = Command { actor: Actor::System, origin: Origin::Internal, change };
            let at = At { time_ms: now_ms(), ..At::default() };
            // It is refused for a deleted account, which stays where it is.
            let _ = directory.apply(&at, &command, &mut TransactionRows(&mut tx)).map_err(failed)?;
        }
        if let Some(backup_ms) = changed_ms.filter(|_| is_complete) {
            let how = Reopening { backup_ms, now_ms: now_ms(), new_uid_validity };
            reopen(&mut tx, AccountRef { shard, account }, how).map_err(failed)?;
        }
        lost += u64::from(changed_ms.is_none() || (shard != home && !is_complete));
        store.apply(tx).map_err(failed)?;
    }
    recovery::purge_logs(store)?;
    // The files describe the logs as they were.
    let _ = std::fs::remove_dir_all(data.join("snapshots"));
    estafette_node::end_recovery(data)?;
    Ok(lost)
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
    let (mut newest, mut empty) = (None, None);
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
            missing_messages: 0,
        };
        assert!(plan(2).check_quorum_is_lost().is_ok());
        assert!(plan(3).check_quorum_is_lost().is_err());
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
        begin(data.path(), &store).unwrap();
        assert_eq!(finish(data.path(), &store, false).unwrap(), 0);
        let is_kept = |key: [u8; 2]| store.read(Family::SharedState, &key).unwrap().is_some();
        assert_eq!(keys.map(is_kept), [false, true]);
    }
}
