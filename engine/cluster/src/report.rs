//! How the cluster stands, and whether a node may be stopped, in words.

use crate::{ClusterController, StoreFailure};
use estafette_api_types::{
    ClusterGroup, ClusterNode, ClusterStatus, GroupComparison, Migration, Replica, ReplicaChecksum,
};
use estafette_directory::Move;
use estafette_mailbox::{AccountRef, AccountState, read};
use estafette_raft::{GroupId, NodeId, Status};
use std::collections::BTreeMap;
use std::time::Duration;

/// A voter that lacks more entries than this, or of which it is not known, does not count as one that could go on.
const GOES_ON_LAG_MAX: u64 = 1_000;

impl ClusterController {
    /// Asks the leaders of all groups.
    pub async fn status(&self) -> ClusterStatus {
        let (id, nodes, shards) = {
            let directory = self.peers.directory().read();
            let cluster =
                directory.cluster().map(|cluster| estafette_mesh::ClusterId(cluster.id).to_string());
            (cluster, directory.nodes().cloned().collect::<Vec<_>>(), directory.shards().to_vec())
        };
        let mut groups = Vec::new();
        let ids = [GroupId::CONTROL, GroupId::TRAFFIC].into_iter();
        for group in ids.chain(shards.iter().map(|shard| GroupId::shard(shard.0))) {
            groups.push((group, self.peers.leader_status(group).await));
        }
        let unfit = unfit(self, nodes.iter().map(|node| node.id)).await;
        let peers = self.peers.network().links();
        let reports = nodes.iter().map(|node| {
            let peer = peers.get(&node.id);
            let links = peer.map(|peer| peer.links.as_slice()).unwrap_or_default();
            let (safe_to_stop, advice) = advice(self, node.id, &unfit, &groups);
            let (state, advice) = match unfit.get(&node.id) {
                Some(Unfit::Failed) => ("failed".to_owned(), of_failed(self, node.id, safe_to_stop)),
                Some(Unfit::Full) => ("full".to_owned(), format!("{advice} Its disk is full: make room.")),
                None => (node.state.to_string(), advice),
            };
            ClusterNode {
                id: node.id.0,
                address: node.address.clone(),
                zone: node.label.clone(),
                state,
                reachable: self.peers.reaches(node.id),
                problem: links.iter().find_map(|link| link.last_error.as_ref()).map(|text| text.to_string()),
                round_trip_us: links
                    .iter()
                    .filter_map(|link| link.round_trip)
                    .min()
                    .map(|time| u64::try_from(time.as_micros()).unwrap_or(u64::MAX)),
                protocol: links.iter().filter_map(|link| link.version).min(),
                safe_to_stop,
                advice,
            }
        });
        let nodes = reports.collect();
        let groups = groups.iter().map(|(group, status)| group_report(*group, status.as_ref())).collect();
        let moves = move_reports(self);
        let move_rate_kib = self.peers.directory().read().move_rate_kib();
        ClusterStatus {
            cluster: id,
            node: self.peers.id().0,
            nodes,
            groups,
            migrations: moves,
            migration_rate_kib: move_rate_kib,
        }
    }
}

/// How often replicas are looked at until they are at the same entry.
const LOOKS_MAX: usize = 20;
const LOOK_PAUSE: Duration = Duration::from_millis(150);

impl ClusterController {
    /// Compares the replicas of all groups, one after the other. Reads all rows of all of them.
    pub async fn compare_replicas(&self) -> Vec<GroupComparison> {
        let shards = self.peers.directory().read().shards().to_vec();
        let ids = [GroupId::CONTROL, GroupId::TRAFFIC].into_iter();
        let mut all = Vec::new();
        for group in ids.chain(shards.iter().map(|shard| GroupId::shard(shard.0))) {
            let mut comparison = self.compare_group(group).await;
            for _ in 0..LOOKS_MAX {
                if comparison.verdict != UNKNOWN {
                    break;
                }
                tokio::time::sleep(LOOK_PAUSE).await;
                comparison = self.compare_group(group).await;
            }
            all.push(comparison);
        }
        all
    }

    async fn compare_group(&self, group: GroupId) -> GroupComparison {
        let members = self.peers.leader_status(group).await.map(|status| status.members).unwrap_or_default();
        let raft = self.peers.raft();
        let sums =
            members.iter().map(|member| async { (member.node, raft.checksum_at(member.node, group).await) });
        let sums = futures_util::future::join_all(sums).await;
        let known: Vec<_> = sums.iter().filter_map(|(_, sum)| *sum).collect();
        let same_entry =
            known.windows(2).all(|two| two.first().map(|sum| sum.index) == two.get(1).map(|sum| sum.index));
        let verdict = if known.is_empty() || known.len() < sums.len() || !same_entry {
            UNKNOWN
        } else if known.windows(2).all(|two| two.first() == two.get(1)) {
            "equal"
        } else {
            "different"
        };
        let replicas = sums.into_iter().map(|(node, sum)| ReplicaChecksum {
            node: node.0,
            index: sum.and_then(|sum| sum.index),
            rows: sum.map(|sum| sum.rows),
            hash: sum.map(|sum| estafette_storage::BodyHash(sum.hash).to_string()),
        });
        GroupComparison {
            group: group.to_string(),
            verdict: verdict.to_owned(),
            replicas: replicas.collect(),
        }
    }
}

const UNKNOWN: &str = "not known";

fn group_report(group: GroupId, status: Option<&Status>) -> ClusterGroup {
    let members = status.map(|status| {
        let replica = |member: &estafette_raft::MemberStatus| Replica {
            node: member.node.0,
            votes: member.votes,
            lag: status.lag(member.node),
        };
        status.members.iter().map(replica).collect()
    });
    ClusterGroup {
        group: group.to_string(),
        leader: status.and_then(|status| status.leader).map(|node| node.0),
        applied: status.and_then(|status| status.applied),
        members: members.unwrap_or_default(),
    }
}

fn move_reports(cluster: &ClusterController) -> Vec<Migration> {
    let moves: Vec<(Move, String)> = {
        let directory = cluster.peers.directory().read();
        let name = |account| directory.account(account).map_or_else(String::new, |a| a.username.to_string());
        directory.moves().map(|moving| (*moving, name(moving.account))).collect()
    };
    let report = |(moving, username): (Move, String)| {
        let row = |shard| {
            let at = AccountRef { shard, account: moving.account };
            read::account_row(cluster.mail.store(), at).ok().flatten()
        };
        let (source, target) = (row(moving.from), row(moving.to));
        let is_on_its_way = |state| matches!(state, AccountState::Arriving | AccountState::Ready);
        let target = target.filter(|row| is_on_its_way(row.state));
        let both = [moving.from, moving.to];
        let phase = match (source.map(|row| row.state), target) {
            _ if !both.iter().all(|shard| cluster.mail.shards().is_here(*shard)) => "not known here",
            (Some(AccountState::Sealed), _) => "closing",
            (_, Some(_)) => "sending",
            _ => "waiting",
        };
        Migration {
            account: moving.account.0,
            username,
            from: moving.from.0,
            to: moving.to.0,
            begun_ms: moving.begun_ms,
            phase: phase.to_owned(),
            problem: cluster.migration_error(moving.account),
            sent: target.map_or(0, |row| row.installed),
            messages: source.map_or(0, |row| row.messages),
            bytes: source.map_or(0, |row| row.bytes),
        }
    };
    let mut moves: Vec<Migration> = moves.into_iter().map(report).collect();
    moves.sort_by_key(|moving| moving.begun_ms);
    moves
}

/// Why a node that answers cannot be counted on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Unfit {
    /// Its store has failed: this node knows it of itself, others say that they cannot write.
    Failed,
    /// Its disk is full.
    Full,
}

async fn unfit(cluster: &ClusterController, nodes: impl Iterator<Item = NodeId>) -> BTreeMap<NodeId, Unfit> {
    let of = async |node: NodeId| {
        let status = cluster.peers.raft().status_at(node, GroupId::CONTROL).await?;
        let has_failed = if node == cluster.peers.id() {
            StoreFailure::of(cluster.mail.store()).is_some()
        } else {
            !status.running
        };
        if has_failed { Some((node, Unfit::Failed)) } else { status.full.then_some((node, Unfit::Full)) }
    };
    let reached: Vec<NodeId> = nodes.filter(|node| cluster.peers.reaches(*node)).collect();
    futures_util::future::join_all(reached.into_iter().map(async |node| of(node).await))
        .await
        .into_iter()
        .flatten()
        .collect()
}

/// What is said of a node that has failed.
fn of_failed(cluster: &ClusterController, node: NodeId, safe_to_stop: bool) -> String {
    let known = if node == cluster.peers.id() { StoreFailure::of(cluster.mail.store()) } else { None };
    let what = known.map_or("It has failed: its log says what is to be done.", |failure| failure.advice());
    let more =
        if safe_to_stop { "All groups go on without it." } else { "Not all groups go on without it yet." };
    format!("{what} {more}")
}

/// Whether all groups go on without a node, and what to say about it.
fn advice(
    cluster: &ClusterController,
    node: NodeId,
    unfit: &BTreeMap<NodeId, Unfit>,
    groups: &[(GroupId, Option<Status>)],
) -> (bool, String) {
    for (group, status) in groups {
        let Some(status) = status else {
            return (false, format!("No: {group} has no leader that answers, so wait until it has one."));
        };
        let voting = status.voting();
        if !voting.contains(&node) {
            continue;
        }
        let good = |other: &&NodeId| {
            !unfit.contains_key(*other)
                && cluster.peers.reaches(**other)
                && status.lag(**other).is_some_and(|lag| lag <= GOES_ON_LAG_MAX)
        };
        let others = voting.iter().filter(|other| **other != node).filter(good).count();
        let needed = voting.len() / 2 + 1;
        if others < needed {
            let text = match voting.len() {
                1 => format!("No: it has the only replica of {group}."),
                _ => format!(
                    "No: {group} needs {needed} replicas that are up and up to date, and has {others} without it."
                ),
            };
            return (false, text);
        }
    }
    (true, "Yes: all groups go on without it.".to_owned())
}
