//! Handlers for the moves of single accounts, and for batches of them.
//!
//! Invariant: each account is queued by a command of its own, so an interrupted batch can be repeated.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::old_servers::check::{self, Selected};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Account, AccountMigration, Directory, DomainState, HostedDomain, MigrationChange, MigrationPhase,
    MigrationRefusal, MoveChange, PAGE_MAX, Refusal, Right,
};
use estafette_types::{AccountId, DomainId};
use futures_util::StreamExt;
use std::collections::BTreeMap;
use std::sync::Arc;
use wire::account_import::ROWS_MAX;

/// The most accounts of a batch that are queued at once.
const CONCURRENT_MAX: usize = 4;

/// The name of an account, its old login name and its old password. The last two may be empty.
type Row = [String; 3];

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListAccountMigrations => list,
        op::StartMigrationBatch => start,
        op::ShowAccountMigration => show,
        op::MarkAccountMigration => mark,
        op::CancelAccountMigration => cancel,
    ]
}

fn address_of(directory: &Directory, account: &Account) -> String {
    directory.primary_address(account).map(|address| address.to_string()).unwrap_or_default()
}

fn to_wire(directory: &Directory, account: &Account, all_folders: bool) -> wire::AccountMigration {
    let none = AccountMigration::default();
    let row = directory.account_migration(account.id).unwrap_or(&none);
    let folders = row.progress.folders.iter().filter(|folder| all_folders || folder.error.is_some());
    wire::AccountMigration {
        username: account.username.to_string(),
        address: address_of(directory, account),
        login: directory.old_login(account),
        phase: directory.migration_phase(account),
        copied: row.copied,
        generated: directory.primary_address(account).is_some_and(|one| directory.yields_to_old_server(&one)),
        has_password: directory.old_account(account.id).is_some(),
        awaits_password: row.copied && directory.awaits_password(account),
        batch: row.batch,
        updated_ms: row.updated_ms,
        total: row.progress.total,
        done: row.progress.done,
        added: row.progress.added,
        error: row.progress.error.clone(),
        differences: row.differences.clone(),
        notes: row.progress.notes.clone(),
        folders: folders.cloned().collect(),
    }
}

/// Reads a cursor, which is the ID of the first account of its page.
fn first_id(after: Option<&str>) -> Result<AccountId, ApiError> {
    let id = after.map_or(Ok(0), str::parse::<u64>);
    id.map(AccountId).map_err(|_| ApiError::field("after", "must be the `next` of the previous page"))
}

/// Handles [`op::ListAccountMigrations`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    QueryParams(query): QueryParams<wire::AccountMigrationQuery>,
) -> Result<Json<wire::Page<wire::AccountMigration>>, ApiError> {
    let first = first_id(query.after.as_deref())?;
    let is_wanted = |phase: MigrationPhase, row: Option<&AccountMigration>| {
        let has_problem =
            phase == MigrationPhase::Failed || row.is_some_and(|row| row.progress.error.is_some());
        query.phase.is_none_or(|wanted| wanted == phase)
            && query.batch.is_none_or(|wanted| wanted == row.map_or(0, |row| row.batch))
            && (has_problem || !query.problems)
    };
    let ids: Vec<AccountId> = api
        .directory()
        .migration_phases(&domain)
        .filter_map(|(id, phase, row)| (id >= first && is_wanted(phase, row)).then_some(id))
        .collect();
    // A search decodes many accounts, so it takes the lock for one at a time.
    let mut found = ids.into_iter().filter_map(|id| {
        let directory = api.directory();
        let account = directory.peek_account(id)?;
        let is_shown = estafette_fold::contains(&address_of(&directory, &account), &query.search)
            && caller.opens(&directory, &account, Right::Accounts);
        is_shown
            .then(|| (id, to_wire(&directory, &account, false)))
            .filter(|(_, one)| one.awaits_password || !query.awaits_password)
    });
    let limit = query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
    let items = found.by_ref().take(limit).map(|(_, item)| item).collect();
    Ok(Json(wire::Page::with_next(items, found.next().map(|(id, _)| id.0.to_string()))))
}

/// The rows of a batch, and the cursor of the next one.
fn select(
    directory: &Directory,
    domain: &HostedDomain,
    input: wire::NewMigrationBatch,
) -> Result<(Vec<Row>, Option<String>), ApiError> {
    directory.old_server(domain.id).ok_or(Refusal::Migration(MigrationRefusal::NoOldServer))?;
    if input.accounts.len() != 1 && (input.login.is_some() || input.password.is_some()) {
        return Err(ApiError::field("accounts", "a login name or a password needs exactly one account"));
    }
    let count = input.count.map(|count| usize::try_from(count).unwrap_or(usize::MAX));
    let limit = match (input.accounts.len(), &input.csv, input.all, count) {
        (1..=ROWS_MAX, None, false, None) => {
            let login = input.login.unwrap_or_default();
            let password = input.password.unwrap_or_default();
            let rows = input.accounts.into_iter().map(|name| [name, login.clone(), password.clone()]);
            return Ok((rows.collect(), None));
        }
        (0, Some(csv), false, None) => {
            return Ok((wire::parse_logins(csv).map_err(|reason| ApiError::field("csv", reason))?, None));
        }
        (0, None, true, None) => ROWS_MAX,
        (0, None, false, Some(count @ 1..=ROWS_MAX)) => count,
        _ => {
            let reason = format!("select all accounts, or 1 to {ROWS_MAX} by their names, a file or a count");
            return Err(ApiError::field("accounts", reason));
        }
    };
    let first = first_id(input.after.as_deref())?;
    let mut ids = directory.migration_phases(domain).filter_map(|(id, phase, _)| {
        let is_due = if input.all {
            phase != MigrationPhase::Moved
        } else {
            phase == MigrationPhase::Unmoved && directory.old_account(id).is_some()
        };
        (id >= first && is_due).then_some(id)
    });
    let accounts = ids.by_ref().take(limit).filter_map(|id| directory.peek_account(id));
    let rows =
        accounts.map(|account| [address_of(directory, &account), String::new(), String::new()]).collect();
    Ok((rows, ids.next().filter(|_| input.all).map(|id| id.0.to_string())))
}

/// The account of a row, with the credentials that the row gives.
fn resolve(api: &Api, caller: Caller, domain: DomainId, row: &Row) -> Result<Selected, ApiError> {
    let [name, login, password] = row;
    let account = caller.account(&api.directory(), name)?;
    if account.domain != Some(domain) {
        return Err(Refusal::OtherDomain.into());
    }
    let password = (!password.is_empty()).then(|| super::seal(api, password)).transpose()?;
    Ok(Selected { account: account.id, login: (!login.is_empty()).then(|| login.clone()), password })
}

/// Queues an account, unless the check has given a reason against it in `refused`.
async fn queue(
    api: &Api,
    caller: Caller,
    batch: u64,
    selected: Result<Selected, ApiError>,
    refused: &BTreeMap<AccountId, String>,
) -> Result<(), ApiError> {
    let Selected { account, login, password } = selected?;
    if let Some(reason) = refused.get(&account) {
        return Err(check::failed(reason).into());
    }
    let change = MigrationChange::Account(account, MoveChange::Queue { login, password, batch });
    api.peers.change(caller.actor, caller.origin, change.into()).await?;
    Ok(())
}

/// Handles [`op::StartMigrationBatch`].
async fn start(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    JsonBody(input): JsonBody<wire::NewMigrationBatch>,
) -> Result<Json<wire::Page<wire::MigrationStart>>, ApiError> {
    if domain.state != DomainState::Migrating {
        return Err(Refusal::Migration(MigrationRefusal::NotMigrating).into());
    }
    let is_forced = input.force;
    let (rows, next) = select(&api.directory(), &domain, input)?;
    let resolved: Vec<_> = rows.iter().map(|row| resolve(&api, caller, domain.id, row)).collect();
    let mut refused = BTreeMap::new();
    if !is_forced {
        let batch = resolved.iter().flatten().cloned().collect();
        refused = Box::pin(check::check_batch(&api, caller, &domain, batch)).await?;
    }
    let latest = api.directory().migration_phases(&domain).filter_map(|(_, _, row)| Some(row?.batch)).max();
    let api = &api;
    let refused = &refused;
    let batch = latest.unwrap_or(0).saturating_add(1);
    let results =
        futures_util::stream::iter(rows.into_iter().zip(resolved)).map(|(row, selected)| async move {
            let outcome = Box::pin(queue(api, caller, batch, selected, refused)).await;
            let [account, ..] = row;
            wire::MigrationStart { account, error: outcome.err().map(ApiError::into_body) }
        });
    Ok(Json(wire::Page::with_next(results.buffered(CONCURRENT_MAX).collect().await, next)))
}

fn describe(api: &Api, account: AccountId) -> Result<Json<wire::AccountMigration>, ApiError> {
    let directory = api.directory();
    let account = directory.account(account).ok_or(Refusal::UnknownAccount)?;
    if account.domain.is_none() {
        return Err(Refusal::NoMailbox.into());
    }
    Ok(Json(to_wire(&directory, account, true)))
}

/// Handles [`op::ShowAccountMigration`].
async fn show(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::AccountMigration>, ApiError> {
    describe(&api, account)
}

async fn change(
    api: &Api,
    caller: Caller,
    account: AccountId,
    change: MoveChange,
) -> Result<Json<wire::AccountMigration>, ApiError> {
    api.peers.change(caller.actor, caller.origin, MigrationChange::Account(account, change).into()).await?;
    describe(api, account)
}

/// Handles [`op::MarkAccountMigration`].
async fn mark(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::AccountMigrationUpdate>,
) -> Result<Json<wire::AccountMigration>, ApiError> {
    change(&api, caller, account, MoveChange::Mark { moved: input.moved }).await
}

/// Handles [`op::CancelAccountMigration`].
async fn cancel(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::AccountMigration>, ApiError> {
    change(&api, caller, account, MoveChange::Cancel).await
}
