//! The cluster status, including whether each node can be stopped safely, and the comparison of
//! replicas.

use crate::{ClusterController, HealthReports, StoreFailure};
use estafette_api_types::{
    ClusterGroup, ClusterNode, ClusterStatus, FailedCommand, FailedCommandState, GroupComparison, Migration,
    Replica, ReplicaChecksum,
};
use estafette_directory::NodeState;
use estafette_mailbox::{AccountRef, AccountState, read};
use estafette_raft::{GroupId, NodeId, Status};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// A voter with a greater or unknown lag, in entries, does not count towards the remaining quorum.
const HEALTHY_LAG_MAX: u64 = 1_000;
/// A leader is shown for this long after a quorum last acknowledged it: six heartbeat intervals.
const QUORUM_AGE_MAX_MS: u64 = 3_000;

impl ClusterController {
    /// Collects the status of all nodes, groups and shard moves from the groups' leaders.
    #[crate::boxed]
    pub async fn status(&self) -> ClusterStatus {
        let (id, nodes, of_shards) = {
            let directory = self.peers.directory().read();
            let cluster =
                directory.cluster().map(|cluster| estafette_mesh::ClusterId(cluster.id).to_string());
            (cluster, directory.nodes().cloned().collect::<Vec<_>>(), directory.groups_of_shards())
        };
        // The calls run at once, so that a silent node delays the status by few timeouts.
        let of_groups = async {
            let ids = [GroupId::CONTROL, GroupId::SHARED_STATE].into_iter();
            let ids = ids.chain(of_shards.iter().copied());
            let groups = ids.map(async |group| (group, self.peers.leader_status(group).await));
            let groups = futures_util::future::join_all(groups).await;
            let healthy = healthy_voters(self, &groups).await;
            (groups, healthy)
        };
        let formats = nodes.iter().map(async |node| (node.id, self.peers.format_of(node.id).await));
        let health = self.health_reports();
        let ((groups, mut healthy), failed_commands, degraded, formats, faults) = tokio::join!(
            of_groups,
            self.failed_commands(),
            degraded(self, nodes.iter().map(|node| node.id)),
            futures_util::future::join_all(formats),
            self.faults(&health)
        );
        healthy.retain(|(_, node)| !degraded.contains_key(node));
        let peers = self.peers.network().links();
        let formats: BTreeMap<_, _> = formats.into_iter().collect();
        let reports = nodes.iter().map(|node| {
            let peer = peers.get(&node.id);
            let links = peer.map(|peer| peer.links.as_slice()).unwrap_or_default();
            let (safe_to_stop, advice) = advice(self, node.id, &healthy, &health, &groups, &failed_commands);
            let (state, advice) = state(self, node, degraded.get(&node.id), safe_to_stop, advice);
            ClusterNode {
                id: node.id.0,
                address: node.address.clone(),
                zone: node.zone.clone(),
                state,
                standing: health.standing(node.id),
                disk_latency_ms: health.disk_latency_ms(node.id),
                reachable: self.peers.reaches(node.id),
                problem: links.iter().find_map(|link| link.last_error.as_ref()).map(|text| text.to_string()),
                round_trip_us: links
                    .iter()
                    .filter_map(|link| link.round_trip)
                    .min()
                    .map(|time| u64::try_from(time.as_micros()).unwrap_or(u64::MAX)),
                protocol: links.iter().filter_map(|link| link.version).min(),
                format: formats.get(&node.id).copied().flatten(),
                safe_to_stop,
                advice,
            }
        });
        let nodes = reports.collect();
        let groups = groups.into_iter().map(|(group, status)| group_report(self, group, status)).collect();
        let moves = shard_move_reports(self);
        let directory = self.peers.directory().read();
        ClusterStatus {
            cluster: id,
            node: self.peers.id().0,
            nodes,
            groups,
            migrations: moves,
            failed_commands,
            faults,
            migration_rate_kib: directory.shard_move_rate_kib(),
            format: directory.format(),
            auto_rebalance: directory.rebalancing().automatic,
            draining_shards: directory.rebalancing().draining.iter().map(|shard| shard.0).collect(),
        }
    }
}

/// The most attempts to find all replicas of a group at the same log index.
const COMPARE_ATTEMPTS: usize = 20;
const COMPARE_INTERVAL: Duration = Duration::from_millis(150);

impl ClusterController {
    /// Compares the checksums of the replicas of every group. Each replica reads all of its rows
    /// for this.
    #[crate::boxed]
    pub async fn compare_replicas(&self) -> Vec<GroupComparison> {
        let of_shards = self.peers.directory().read().groups_of_shards();
        let ids = [GroupId::CONTROL, GroupId::SHARED_STATE].into_iter();
        let mut all = Vec::new();
        for group in ids.chain(of_shards) {
            let mut comparison = self.compare_group(group).await;
            for _ in 0..COMPARE_ATTEMPTS {
                if comparison.verdict != UNKNOWN {
                    break;
                }
                tokio::time::sleep(COMPARE_INTERVAL).await;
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
            hash: sum.map(|sum| estafette_storage::BlobHash(sum.hash).to_string()),
        });
        GroupComparison {
            group: group.to_string(),
            verdict: verdict.to_owned(),
            replicas: replicas.collect(),
        }
    }
}

const UNKNOWN: &str = "unknown";

fn group_report(cluster: &ClusterController, group: GroupId, status: Option<Status>) -> ClusterGroup {
    // The leader's own evidence comes first: it may have a quorum that this node does not reach.
    let status = status.map(|status| match status.quorum_ms {
        Some(..=QUORUM_AGE_MAX_MS) => status,
        Some(_) => Status { leader: None, ..status },
        None => cluster.peers.without_stale_leader(status),
    });
    let status = status.as_ref();
    let members = status.map(|status| {
        let replica = |member: &estafette_raft::MemberStatus| Replica {
            node: member.node.0,
            voter: member.is_voter,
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

fn shard_move_reports(cluster: &ClusterController) -> Vec<Migration> {
    let moves: Vec<(estafette_directory::ShardMove, String)> = {
        let directory = cluster.peers.directory().read();
        let name = |account| directory.account(account).map_or_else(String::new, |a| a.username.to_string());
        directory.shard_moves().map(|moving| (*moving, name(moving.account))).collect()
    };
    let report = |(moving, username): (estafette_directory::ShardMove, String)| {
        let row = |shard| {
            let at = AccountRef { shard, account: moving.account };
            read::account_row(cluster.mail.store(), at).ok().flatten()
        };
        let source = row(moving.from);
        let target = row(moving.to);
        let is_incoming = |state| matches!(state, AccountState::Arriving | AccountState::Ready);
        let target = target.filter(|row| is_incoming(row.state));
        let both = [moving.from, moving.to];
        let phase = match (source.map(|row| row.state), target) {
            _ if !both.iter().all(|shard| cluster.mail.shards().is_local(*shard)) => "unknown",
            (Some(AccountState::Sealed), _) => "cutover",
            (_, Some(_)) => "copying",
            _ => "waiting",
        };
        Migration {
            account: moving.account.0,
            username,
            from: moving.from.0,
            to: moving.to.0,
            started_ms: moving.started_ms,
            phase: phase.to_owned(),
            problem: cluster.shard_move_error(moving.account),
            batches: target.map_or(0, |row| row.installed),
            messages: source.map_or(0, |row| row.messages),
            bytes: source.map_or(0, |row| row.bytes),
        }
    };
    let mut moves: Vec<Migration> = moves.into_iter().map(report).collect();
    moves.sort_by_key(|moving| moving.started_ms);
    moves
}

/// Why a reachable node does not count towards a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Degraded {
    /// Its store has failed.
    Failed,
    /// Its disk is full.
    Full,
    /// It started from an old copy of its data directory.
    Rebuilding,
    /// No leader has confirmed its directory lately.
    Behind,
}

/// The state of a node, and `advice` with the explanation of that state.
fn state(
    cluster: &ClusterController,
    node: &estafette_directory::ClusterNode,
    degraded: Option<&Degraded>,
    safe_to_stop: bool,
    advice: String,
) -> (String, String) {
    let (state, advice) = match degraded {
        Some(Degraded::Failed) => ("failed", failure_advice(cluster, node.id, safe_to_stop)),
        Some(Degraded::Full) => ("full", format!("{advice} Its disk is full: free some space.")),
        _ if node.state != NodeState::Active => return (node.state.to_string(), advice),
        Some(Degraded::Rebuilding) => {
            ("rebuilding", format!("{advice} It started from an old copy of its data directory."))
        }
        Some(Degraded::Behind) => ("behind", format!("{advice} It is starting, ill or cut off.")),
        None if cluster.peers.reaches(node.id) => ("active", advice),
        None => ("unreachable", advice),
    };
    (state.to_owned(), advice)
}

/// The voters that lag little, and confirm that they run and have the entries that their leader assumes.
async fn healthy_voters(
    cluster: &ClusterController,
    groups: &[(GroupId, Option<Status>)],
) -> BTreeSet<(GroupId, NodeId)> {
    let mut checks = Vec::new();
    for (group, status) in groups {
        let Some(status) = status else { continue };
        for member in &status.members {
            let is_close = status.lag(member.node).is_some_and(|lag| lag <= HEALTHY_LAG_MAX);
            if member.is_voter && is_close && cluster.peers.reaches(member.node) {
                checks.push(async move {
                    let there = cluster.peers.raft().status_at(member.node, *group).await?;
                    (there.running && there.last >= member.match_index).then_some((*group, member.node))
                });
            }
        }
    }
    futures_util::future::join_all(checks).await.into_iter().flatten().collect()
}

async fn degraded(
    cluster: &ClusterController,
    nodes: impl Iterator<Item = NodeId>,
) -> BTreeMap<NodeId, Degraded> {
    let of = async |node: NodeId| {
        let status = cluster.peers.raft().status_at(node, GroupId::CONTROL).await?;
        let has_failed = if node == cluster.peers.id() {
            StoreFailure::of(cluster.mail.store()).is_some()
        } else {
            !status.running
        };
        if has_failed {
            Some((node, Degraded::Failed))
        } else if status.full {
            Some((node, Degraded::Full))
        } else if status.rollback.is_some() {
            Some((node, Degraded::Rebuilding))
        } else {
            (!cluster.peers.is_current_at(node).await).then_some((node, Degraded::Behind))
        }
    };
    let reached: Vec<NodeId> = nodes.filter(|node| cluster.peers.reaches(*node)).collect();
    futures_util::future::join_all(reached.into_iter().map(async |node| of(node).await))
        .await
        .into_iter()
        .flatten()
        .collect()
}

/// The advice for a node whose store has failed.
fn failure_advice(cluster: &ClusterController, node: NodeId, safe_to_stop: bool) -> String {
    let known = if node == cluster.peers.id() { StoreFailure::of(cluster.mail.store()) } else { None };
    let what = known.map_or("Its store has failed; see its log.", |failure| failure.advice());
    let more = if safe_to_stop {
        "All groups have a quorum without it."
    } else {
        "Some groups have no quorum without it yet."
    };
    format!("{what} {more}")
}

/// Whether every group keeps its quorum without `node`, and the explanation for the operator.
fn advice(
    cluster: &ClusterController,
    node: NodeId,
    healthy: &BTreeSet<(GroupId, NodeId)>,
    health: &HealthReports,
    groups: &[(GroupId, Option<Status>)],
    failed_commands: &[FailedCommand],
) -> (bool, String) {
    if cluster.peers.lacks_control_quorum() {
        return (false, "No: the quorum is lost; bring back the unreachable nodes.".to_owned());
    }
    for (group, status) in groups {
        let Some(status) = status else {
            return (false, format!("No: {group} has no reachable leader; wait for the election."));
        };
        let voting = status.voter_ids();
        if !voting.contains(&node) {
            continue;
        }
        let name = group.to_string();
        let mut of_group = failed_commands.iter().filter(|one| one.group == name);
        if let Some(one) =
            of_group.find(|one| one.state != FailedCommandState::SetAside && one.nodes != [node.0])
        {
            return (false, format!("No: a replica is stalled at the failed command {}.", one.id));
        }
        let is_good = |other: &NodeId| *other != node && healthy.contains(&(*group, *other));
        let others: Vec<NodeId> = voting.iter().copied().filter(is_good).collect();
        let others = health.count_dependable(&others);
        let needed = voting.len() / 2 + 1;
        if others < needed {
            let text = match voting.len() {
                1 => format!("No: it has the only replica of {group}."),
                _ => format!(
                    "No: {group} needs {needed} healthy replicas for a quorum, and has {others} without it."
                ),
            };
            return (false, text);
        }
    }
    (true, "Yes: all groups keep their quorum without it.".to_owned())
}
