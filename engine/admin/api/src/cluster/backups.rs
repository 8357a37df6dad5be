//! Handlers for `/backups`, which are for operators, and for `/accounts/{account}/storage/backups`.
//!
//! The routes of an account confine their jobs to that account and to the configured repository. Work
//! on a repository is a job: the response describes it, and the client polls it until it has ended.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParams, QueryParams};
use crate::{Api, ApiError, ClusterApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_backup::{Error, Requester, Task};
use estafette_directory::{Activity, Directory, Refusal};
use estafette_types::AccountId;
use utoipa_axum::router::OpenApiRouter;

/// The most characters of a name in an entry of the audit log.
const AUDITED_CHARS_MAX: usize = 320;

type Job = Result<Json<wire::BackupJob>, ApiError>;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(list, create))
        .routes(routes!(verify))
        .routes(routes!(prune))
        .routes(routes!(restore))
        .routes(routes!(browse))
        .routes(routes!(export))
        .routes(routes!(import))
        .routes(routes!(job))
}

pub(crate) fn account_routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new()
        .routes(routes!(list_own))
        .routes(routes!(restore_own))
        .routes(routes!(browse_own))
        .routes(routes!(own_job))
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

fn own(api: &Api, caller: Caller, name: &str) -> Result<Option<AccountId>, Refusal> {
    let account = caller.account(&api.directory(), name)?;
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
            caller.require_operator(&api.directory())?;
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

/// Lists the backups of a repository, and the latest jobs.
#[utoipa::path(
    get, path = "/backups", operation_id = "list_backups", tag = "backups",
    params(wire::BackupLocation),
    responses((status = 200, description = "Success.", body = wire::BackupList)),
)]
async fn list(
    State(api): State<ClusterApi>,
    caller: Caller,
    QueryParams(location): QueryParams<wire::BackupLocation>,
) -> Result<Json<wire::BackupList>, ApiError> {
    caller.require_operator(&api.directory())?;
    check_location(caller, &location)?;
    api.group.backups.list(location, None).await.map(Json).map_err(failure)
}

/// Starts a backup of the whole cluster.
#[utoipa::path(
    post, path = "/backups", operation_id = "create_backup", tag = "backups",
    request_body = wire::BackupLocation,
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn create(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupLocation>,
) -> Job {
    submit(&api, caller, None, Task::Create(input)).await
}

/// Starts verifying a backup.
#[utoipa::path(
    post, path = "/backups/verify", operation_id = "verify_backup", tag = "backups",
    request_body = wire::BackupVerify,
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn verify(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupVerify>,
) -> Job {
    submit(&api, caller, None, Task::Verify(input)).await
}

/// Starts deleting old backups, and the data that only they need.
#[utoipa::path(
    post, path = "/backups/prune", operation_id = "prune_backups", tag = "backups",
    request_body = wire::BackupPrune,
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn prune(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupPrune>,
) -> Job {
    submit(&api, caller, None, Task::Prune(input)).await
}

/// Starts restoring messages, a folder, an account, a domain or a customer.
#[utoipa::path(
    post, path = "/backups/restore", operation_id = "restore_from_backup", tag = "backups",
    request_body = wire::BackupRestore,
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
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

/// Starts listing the folders and messages of an account in a backup.
#[utoipa::path(
    post, path = "/backups/browse", operation_id = "browse_backup", tag = "backups",
    request_body = wire::BackupBrowse,
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn browse(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::BackupBrowse>,
) -> Job {
    submit(&api, caller, None, Task::Browse(input)).await
}

/// Starts writing an image for another cluster. Only the control socket accepts this request.
#[utoipa::path(
    post, path = "/backups/export", operation_id = "export_image", tag = "backups",
    request_body = wire::ImageExport,
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn export(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ImageExport>,
) -> Job {
    caller.require_console()?;
    submit(&api, caller, None, Task::Export(input)).await
}

/// Starts importing an image. Only the control socket accepts this request.
#[utoipa::path(
    post, path = "/backups/import", operation_id = "import_image", tag = "backups",
    request_body = wire::ImageImport,
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn import(
    State(api): State<ClusterApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::ImageImport>,
) -> Job {
    caller.require_console()?;
    submit(&api, caller, None, Task::Import(input)).await
}

/// Returns the state and the results of a job.
#[utoipa::path(
    get, path = "/backups/jobs/{job}", operation_id = "get_backup_job", tag = "backups",
    params(("job" = String, Path, description = "The ID of the job.")),
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn job(State(api): State<ClusterApi>, caller: Caller, PathParams(id): PathParams<String>) -> Job {
    caller.require_operator(&api.directory())?;
    api.group.backups.job(&id, None).await.map(Json).map_err(failure)
}

/// Lists the backups from which an account can be restored, and its latest restores.
#[utoipa::path(
    get, path = "/accounts/{account}/storage/backups", operation_id = "list_account_backups", tag = "backups",
    responses((status = 200, description = "Success.", body = wire::BackupList)),
)]
async fn list_own(
    State(api): State<ClusterApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::BackupList>, ApiError> {
    api.group
        .backups
        .list(wire::BackupLocation::default(), own(&api, caller, &name)?)
        .await
        .map(Json)
        .map_err(failure)
}

/// Starts restoring an account's own mail, within its quota.
#[utoipa::path(
    post, path = "/accounts/{account}/storage/backups/restore", operation_id = "restore_account_backup", tag = "backups",
    request_body = wire::BackupRestore,
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn restore_own(
    State(api): State<ClusterApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::BackupRestore>,
) -> Job {
    submit(&api, caller, own(&api, caller, &name)?, Task::Restore(Box::new(input))).await
}

/// Starts listing an account's own folders and messages in a backup.
#[utoipa::path(
    post, path = "/accounts/{account}/storage/backups/browse", operation_id = "browse_account_backup", tag = "backups",
    request_body = wire::BackupBrowse,
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn browse_own(
    State(api): State<ClusterApi>,
    caller: Caller,
    PathParams(name): PathParams<String>,
    JsonBody(input): JsonBody<wire::BackupBrowse>,
) -> Job {
    submit(&api, caller, own(&api, caller, &name)?, Task::Browse(input)).await
}

/// Returns the state and the results of a job of an account.
#[utoipa::path(
    get, path = "/accounts/{account}/storage/backups/jobs/{job}", operation_id = "get_account_backup_job", tag = "backups",
    params(("job" = String, Path, description = "The ID of the job.")),
    responses((status = 200, description = "Success.", body = wire::BackupJob)),
)]
async fn own_job(
    State(api): State<ClusterApi>,
    caller: Caller,
    PathParams((name, id)): PathParams<(String, String)>,
) -> Job {
    api.group.backups.job(&id, own(&api, caller, &name)?).await.map(Json).map_err(failure)
}
