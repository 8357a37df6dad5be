//! Handlers for `/cluster`: status, initialization, join tokens, nodes and settings.

use super::caller::Caller;
use super::extract::{JsonBody, PathParams};
use super::{Api, ApiError};
use crate::cluster::{Comparison, Report, TOKEN_VALID_MS};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{Change, NodeChange, NodeState};
use estafette_raft::NodeId;
use std::time::Duration;

fn cluster_status(report: Report) -> wire::ClusterStatus {
    let nodes = report.nodes.into_iter().map(|node| wire::ClusterNode {
        id: node.id.0,
        address: node.address,
        zone: node.label,
        state: node.state,
        reachable: node.reachable,
        problem: node.problem,
        round_trip_us: node.round_trip_us,
        protocol: node.protocol,
        safe_to_stop: node.safe_to_stop,
        advice: node.advice,
    });
    let groups = report.groups.into_iter().map(|group| {
        let members = group.members.iter().map(|member| wire::Replica {
            node: member.node.0,
            votes: member.votes,
            lag: member.lag,
        });
        wire::ClusterGroup {
            group: group.group,
            leader: group.leader.map(|node| node.0),
            applied: group.applied,
            members: members.collect(),
        }
    });
    let migrations = report.moves.into_iter().map(|migration| wire::Migration {
        account: migration.account,
        username: migration.username,
        from: migration.from.0,
        to: migration.to.0,
        begun_ms: migration.begun_ms,
        phase: migration.phase.to_owned(),
        problem: migration.problem,
        sent: migration.sent,
        messages: migration.messages,
        bytes: migration.bytes,
    });
    wire::ClusterStatus {
        cluster: report.cluster,
        node: report.node.0,
        nodes: nodes.collect(),
        groups: groups.collect(),
        migrations: migrations.collect(),
        migration_rate_kib: report.move_rate_kib,
    }
}

fn group_comparison(comparison: Comparison) -> wire::GroupComparison {
    let replicas = comparison.replicas.into_iter().map(|sum| wire::ReplicaChecksum {
        node: sum.node.0,
        index: sum.index,
        rows: sum.rows,
        hash: sum.hash,
    });
    wire::GroupComparison {
        group: comparison.group,
        verdict: comparison.verdict.to_owned(),
        replicas: replicas.collect(),
    }
}

fn node_state(state: wire::NodeState) -> NodeState {
    match state {
        wire::NodeState::Active => NodeState::Active,
        wire::NodeState::Leaving => NodeState::Leaving,
        wire::NodeState::Dead => NodeState::Dead,
    }
}

pub(super) async fn show(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::ClusterStatus>, ApiError> {
    caller.require_operator(&api.directory())?;
    Ok(Json(cluster_status(Report::make(&api.engine).await)))
}

pub(super) async fn compare(
    State(api): State<Api>,
    caller: Caller,
) -> Result<Json<wire::Comparison>, ApiError> {
    caller.require_operator(&api.directory())?;
    let groups = Comparison::make(&api.engine).await;
    Ok(Json(wire::Comparison { groups: groups.into_iter().map(group_comparison).collect() }))
}

pub(super) async fn init(State(api): State<Api>, caller: Caller) -> Result<Json<wire::NodeRef>, ApiError> {
    caller.require_operator(&api.directory())?;
    api.engine.cluster.found(&api.engine, caller.actor, caller.origin).await?;
    Ok(Json(wire::NodeRef { node: api.engine.cluster.id().0 }))
}

pub(super) async fn token(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewJoinToken>,
) -> Result<Json<wire::JoinToken>, ApiError> {
    caller.require_operator(&api.directory())?;
    let valid_ms = input.valid_ms.unwrap_or(TOKEN_VALID_MS);
    let valid = Duration::from_millis(valid_ms);
    let cluster = &api.engine.cluster;
    let token = cluster.token(&api.engine, caller.actor, caller.origin, valid, input.zone).await?;
    Ok(Json(wire::JoinToken { token: token.text().to_string(), valid_ms }))
}

pub(super) async fn change_node(
    State(api): State<Api>,
    caller: Caller,
    PathParams(node): PathParams<u64>,
    JsonBody(input): JsonBody<wire::NodeUpdate>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    let changes = [
        input.address.map(NodeChange::Address),
        input.zone.map(NodeChange::Label),
        input.state.map(node_state).map(NodeChange::State),
    ];
    for change in changes.into_iter().flatten() {
        let change = Change::ChangeNode { node: NodeId(node), change };
        api.engine.change(caller.actor, caller.origin, change).await?;
    }
    Ok(Json(wire::Empty {}))
}

pub(super) async fn remove_node(
    State(api): State<Api>,
    caller: Caller,
    PathParams(node): PathParams<u64>,
) -> Result<Json<wire::Empty>, ApiError> {
    caller.require_operator(&api.directory())?;
    let change = Change::RemoveNode { node: NodeId(node) };
    api.engine.change(caller.actor, caller.origin, change).await?;
    Ok(Json(wire::Empty {}))
}

pub(super) async fn set(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ClusterUpdate>,
) -> Result<Json<wire::Empty>, ApiError> {
    let mut changes = Vec::new();
    {
        let directory = api.directory();
        caller.require_operator(&directory)?;
        if input.replicas.is_some() || input.replace_after_ms.is_some() {
            let present = directory.cluster().ok_or(estafette_directory::Refusal::NoCluster)?;
            changes.push(Change::SetClusterSettings {
                replicas: input.replicas.unwrap_or(present.replicas),
                replace_after_ms: input.replace_after_ms.unwrap_or(present.replace_after_ms),
            });
        }
    }
    changes.extend(input.migration_rate_kib.map(|kib_per_second| Change::SetMoveRate { kib_per_second }));
    for change in changes {
        api.engine.change(caller.actor, caller.origin, change).await?;
    }
    Ok(Json(wire::Empty {}))
}
