//! Handlers for `/backups`, `/cluster/shard-rebuilds` and `/cluster/data-key`, which are for operators,
//! and for `/accounts/{account}/storage/backups`.
//!
//! The routes of an account confine their jobs to that account and to the configured repository. Work
//! on a repository is a job: the response describes it, and the client polls it until it has ended.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, PathParam, QueryParams};
use crate::router::{Route, routes};
use crate::{ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_backup::{Error, Requester, Task};
use estafette_directory::{Account, Activity, Directory, Refusal};
use estafette_types::{AccountId, ShardId};
use std::sync::Arc;

/// The most characters of a name in an entry of the audit log.
const AUDITED_CHARS_MAX: usize = 320;

type Job = Result<Json<wire::BackupJob>, ApiError>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListBackups => list,
        op::CreateBackup => create,
        op::AdoptRepository => adopt,
        op::RebuildShard => rebuild_shard,
        op::GetShardRebuild => shard_rebuild,
        op::GetClusterRestore => cluster_restore,
        op::AmendClusterRestore => amend_cluster_restore,
        op::RotateDataKey => rotate_data_key,
        op::DrillBackup => drill,
        op::RekeyBackups => rekey,
        op::VerifyBackup => verify,
        op::PruneBackups => prune,
        op::RestoreFromBackup => restore,
        op::BrowseBackup => browse,
        op::ExportImage => export,
        op::ImportImage => import,
        op::GetBackupJob => job,
        op::ListAccountBackups => list_own,
        op::RestoreAccountBackup => restore_own,
        op::BrowseAccountBackup => browse_own,
        op::GetAccountBackupJob => own_job,
    ]
}

pub(crate) fn failure(error: Error) -> ApiError {
    match error.code() {
        "backup-not-configured" => Coded::new(StatusCode::CONFLICT, "backup-not-configured", error),
        "backup-busy" => Coded::new(StatusCode::TOO_MANY_REQUESTS, "backup-busy", error),
        "unknown-backup-job" => Coded::new(StatusCode::NOT_FOUND, "unknown-backup-job", error),
        _ => Coded::new(StatusCode::SERVICE_UNAVAILABLE, "backup-failed", error),
    }
    .into()
}

fn own(account: &Account) -> Result<Option<AccountId>, Refusal> {
    account.shard.map(|_| Some(account.id)).ok_or(Refusal::NoMailbox)
}

/// Describes for the audit log whose mail an operator's job reads, and where it puts that mail.
fn activities(directory: &Directory, task: &Task) -> Vec<Activity> {
    let operated = |what: &str, name: &String| {
        let name: String = name.chars().take(AUDITED_CHARS_MAX).collect();
        Activity::Operated("backups".to_owned(), format!("{what} {name}"))
    };
    let live = |name: &String| directory.login(name).map(|login| login.account.id);
    let reads = |name: &String| {
        live(name).map_or_else(|| operated("read", name), |id| Activity::Opened(id, "mail".to_owned()))
    };
    match task {
        Task::Browse(request) => request.account.iter().map(reads).collect(),
        Task::Restore(request) if request.dry_run => request.account.iter().map(reads).collect(),
        Task::Restore(request) => {
            let source =
                request.account.as_ref().filter(|name| request.into.is_some() || live(name).is_none());
            let target = request.into.as_ref().or(request.account.as_ref()).and_then(live);
            let domain = request.domain.iter().chain(&request.customer).map(|name| operated("restore", name));
            let changed = target.map(|id| Activity::Changed(id, "mail".to_owned()));
            source.map(reads).into_iter().chain(changed).chain(domain).collect()
        }
        Task::Create(_)
        | Task::Verify(_)
        | Task::Prune(_)
        | Task::Export(_)
        | Task::Import(_)
        | Task::Drill(_)
        | Task::Rekey(_)
        | Task::Scheduled => Vec::new(),
    }
}

/// Only the control socket may name a repository or a key, because both are paths on the node.
fn check_location(caller: Caller, location: &wire::BackupLocation) -> Result<(), ApiError> {
    if caller.own().is_none() || *location == wire::BackupLocation::default() {
        return Ok(());
    }
    let message = "only the configured repository is used over the network; run `estafette backup` on a node";
    Err(Coded::new(StatusCode::FORBIDDEN, "configured-repository-only", message).into())
}

async fn submit(api: &ClusterApi, caller: Caller, only: Option<AccountId>, task: Task) -> Job {
    match only {
        None => {
            check_location(caller, &task.location())?;
            let activities = activities(&api.directory(), &task);
            for activity in activities {
                crate::audit::record_activity(api, caller, activity).await;
            }
        }
        Some(_) if task.is_confined() => {}
        Some(_) => return Err(Refusal::NotAllowed.into()),
    }
    let by = Requester { actor: caller.actor, origin: caller.origin, only };
    std::sync::Arc::clone(&api.group.backups).submit(task, by).await.map(Json).map_err(failure)
}

/// Handles [`op::ListBackups`].
async fn list(
    State(api): State<ClusterApi>,
    caller: Caller,
    QueryParams(location): QueryParams<wire::BackupLocation>,
) -> Result<Json<wire::BackupList>, ApiError> {
    check_location(caller, &location)?;
    api.group.backups.list(location, None).await.map(Json).map_err(failure)
}

/// Handles [`op::CreateBackup`].
async fn create(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupLocation>,
) -> Job {
    submit(&api, caller, None, Task::Create(input)).await
}

fn operator(caller: Caller) -> Requester {
    Requester { actor: caller.actor, origin: caller.origin, only: None }
}

/// Handles [`op::AdoptRepository`].
async fn adopt(State(api): State<ClusterApi>, caller: Caller) -> Result<Json<wire::BackupList>, ApiError> {
    api.group.backups.adopt(operator(caller)).await.map_err(failure)?;
    api.group.backups.list(wire::BackupLocation::default(), None).await.map(Json).map_err(failure)
}

/// Handles [`op::RebuildShard`].
async fn rebuild_shard(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewShardRebuild>,
) -> Result<Json<wire::ShardRebuildPlan>, ApiError> {
    match api.group.backups.rebuild_shard(&input, operator(caller)).await {
        Ok(plan) => Ok(Json(plan)),
        Err(Error::Invalid(reason)) => {
            Err(Coded::new(StatusCode::CONFLICT, "cannot-rebuild-shard", reason).into())
        }
        Err(Error::Peers(error)) => Err(error.into()),
        Err(error) => Err(failure(error)),
    }
}

/// Handles [`op::GetShardRebuild`].
async fn shard_rebuild(
    State(api): State<ClusterApi>,
    PathParam(shard): PathParam<u32>,
) -> Result<Json<wire::ShardRebuildStatus>, ApiError> {
    api.group.backups.shard_rebuild(ShardId(shard)).await.map(Json).map_err(failure)
}

/// Handles [`op::GetClusterRestore`].
async fn cluster_restore(State(api): State<ClusterApi>) -> Result<Json<wire::ClusterRestore>, ApiError> {
    Ok(Json(api.group.backups.cluster_restore().await))
}

/// Handles [`op::AmendClusterRestore`].
async fn amend_cluster_restore(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::RestoreAmendment>,
) -> Result<Json<wire::ClusterRestore>, ApiError> {
    match api.group.backups.amend_restore(&input, operator(caller)).await {
        Ok(()) => Ok(Json(api.group.backups.cluster_restore().await)),
        Err(Error::Peers(error)) => Err(error.into()),
        Err(error) => Err(failure(error)),
    }
}

/// Handles [`op::RotateDataKey`].
async fn rotate_data_key(
    State(api): State<ClusterApi>,
    caller: Caller,
) -> Result<Json<wire::DataKeyRotation>, ApiError> {
    let id = match api.group.key_rotation.rotate(caller.actor, caller.origin).await {
        Err(error @ estafette_controller::Error::KeyRotation(_)) => {
            return Err(Coded::new(StatusCode::CONFLICT, "cannot-rotate-key", error).into());
        }
        other => other?,
    };
    let versions = api.peers.directory().data_key().version_count() as u64;
    Ok(Json(wire::DataKeyRotation { id: hex::encode(id), versions }))
}

/// Handles [`op::DrillBackup`].
async fn drill(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupLocation>,
) -> Job {
    submit(&api, caller, None, Task::Drill(input)).await
}

/// Handles [`op::RekeyBackups`].
async fn rekey(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupLocation>,
) -> Job {
    submit(&api, caller, None, Task::Rekey(input)).await
}

/// Handles [`op::VerifyBackup`].
async fn verify(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupVerify>,
) -> Job {
    submit(&api, caller, None, Task::Verify(input)).await
}

/// Handles [`op::PruneBackups`].
async fn prune(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupPrune>,
) -> Job {
    submit(&api, caller, None, Task::Prune(input)).await
}

/// Handles [`op::RestoreFromBackup`].
async fn restore(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupRestore>,
) -> Job {
    // The backup decides which names return, so the rules on names cannot be checked beforehand.
    let brings_names = !input.dry_run && (input.domain.is_some() || input.customer.is_some());
    if brings_names && !caller.is_operator_in_person(&api.directory()) {
        return Err(Refusal::NotAllowed.into());
    }
    submit(&api, caller, None, Task::Restore(Box::new(input))).await
}

/// Handles [`op::BrowseBackup`].
async fn browse(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupBrowse>,
) -> Job {
    submit(&api, caller, None, Task::Browse(input)).await
}

/// Handles [`op::ExportImage`].
async fn export(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ImageExport>,
) -> Job {
    submit(&api, caller, None, Task::Export(input)).await
}

/// Handles [`op::ImportImage`].
async fn import(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ImageImport>,
) -> Job {
    submit(&api, caller, None, Task::Import(input)).await
}

/// Handles [`op::GetBackupJob`].
async fn job(State(api): State<ClusterApi>, PathParam(id): PathParam<String>) -> Job {
    api.group.backups.job(&id, None).await.map(Json).map_err(failure)
}

/// Handles [`op::ListAccountBackups`].
async fn list_own(
    State(api): State<ClusterApi>,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::BackupList>, ApiError> {
    api.group.backups.list(wire::BackupLocation::default(), own(&account)?).await.map(Json).map_err(failure)
}

/// Handles [`op::RestoreAccountBackup`].
async fn restore_own(
    State(api): State<ClusterApi>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::BackupRestore>,
) -> Job {
    submit(&api, caller, own(&account)?, Task::Restore(Box::new(input))).await
}

/// Handles [`op::BrowseAccountBackup`].
async fn browse_own(
    State(api): State<ClusterApi>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::BackupBrowse>,
) -> Job {
    submit(&api, caller, own(&account)?, Task::Browse(input)).await
}

/// Handles [`op::GetAccountBackupJob`].
async fn own_job(
    State(api): State<ClusterApi>,
    Authorized(account): Authorized<Arc<Account>>,
    PathParam(id): PathParam<String>,
) -> Job {
    api.group.backups.job(&id, own(&account)?).await.map(Json).map_err(failure)
}
