//! Handlers for the migration of a domain: its state, its old server and the end of the migration.
//!
//! The directory decides who may change what. No response contains a password.

pub(crate) mod accounts;

use crate::accounts::import::imap::PASSWORD_MAX_BYTES;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::old_servers::settings::{set_own_server, to_wire};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Directory, HostedDomain, MigrationChange, MigrationPhase, Refusal, Sealed};
use estafette_types::{DomainId, ForwardPath};
use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowDomainMigration => show,
        op::SetOldServer => set_server,
        op::RemoveOldServer => remove_server,
        op::FinishDomainMigration => finish,
    ]
}

pub(crate) fn seal(api: &Api, password: &str) -> Result<Sealed, ApiError> {
    if !(1..=PASSWORD_MAX_BYTES).contains(&password.len()) || password.contains(['\r', '\n', '\0']) {
        return Err(ApiError::field(
            "password",
            format!("must be one line of 1 to {PASSWORD_MAX_BYTES} bytes"),
        ));
    }
    Ok(api.peers.directory().data_key().seal(password.as_bytes()))
}

fn status(api: &Api, caller: Caller, domain: DomainId) -> Result<Json<wire::DomainMigration>, ApiError> {
    let directory = api.directory();
    let domain = directory.domain(domain).ok_or(Refusal::UnknownDomain)?;
    let mut counts = BTreeMap::from(MigrationPhase::ALL.map(|phase| (phase, 0)));
    let mut uncollected = 0;
    for (_, phase, row) in directory.migration_phases(domain) {
        *counts.entry(phase).or_insert(0u64) += 1;
        uncollected += u64::from(row.is_some_and(|row| row.copied && row.progress.error.is_some()));
    }
    let server = directory.old_server(domain.id);
    let reserved = server.is_some_and(|server| server.by_operator);
    let shown = server.filter(|_| !reserved || caller.is_operator(&directory)).map(|one| to_wire(one));
    Ok(Json(wire::DomainMigration {
        domain: domain.name.to_string(),
        state: domain.state,
        server: shown,
        reserved,
        finishing: directory.finishing_ms(domain.id).is_some(),
        counts: counts.into_iter().map(|(phase, count)| (phase.to_string(), count)).collect(),
        uncollected,
    }))
}

/// Handles [`op::ShowDomainMigration`].
async fn show(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::DomainMigration>, ApiError> {
    status(&api, caller, domain)
}

/// Handles [`op::SetOldServer`].
async fn set_server(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::OldServerUpdate>,
) -> Result<Json<wire::DomainMigration>, ApiError> {
    set_own_server(&api, caller, domain, input).await?;
    status(&api, caller, domain)
}

/// Handles [`op::RemoveOldServer`].
async fn remove_server(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::DomainMigration>, ApiError> {
    let change = MigrationChange::RemoveOldServer(domain);
    api.peers.change(caller.actor, caller.origin, change.into()).await?;
    status(&api, caller, domain)
}

/// Refuses to lock out the users whose password only the old server can check. Unmoved accounts come
/// first, and are left to the directory.
fn require_passwords(directory: &Directory, domain: &HostedDomain) -> Result<(), ApiError> {
    let copied = directory.migrations_of(domain.id).filter(|(_, row)| row.copied);
    let mut accounts = copied.filter_map(|(id, _)| directory.peek_account(id));
    if directory.migration_phases(domain).all(|(_, phase, _)| phase == MigrationPhase::Moved)
        && accounts.any(|account| directory.awaits_password(&account))
    {
        let message = "the accounts in `estafette migration list --awaits-password` would be locked out; \
                       wait for their logins, set their passwords, or use --without-passwords";
        return Err(Coded::new(StatusCode::CONFLICT, "passwords-not-learned", message).into());
    }
    Ok(())
}

/// Refuses to leave the mail of the generated administrator behind. That account counts as moved without a
/// copy, although its mail has gone to the old server if that has the address too.
async fn require_administrator(api: &Api, domain: &HostedDomain) -> Result<(), ApiError> {
    let address = {
        let directory = api.directory();
        let primary = directory.account(domain.administrator).and_then(|one| directory.primary_address(one));
        primary.filter(|address| directory.yields_to_old_server(address))
    };
    let Some(address) = address else { return Ok(()) };
    let acceptor = api.notifier.acceptor();
    let path = ForwardPath::Address(address.clone());
    if !acceptor.verify(acceptor.resolve(&path, false), &path).await.is_relayed() {
        return Ok(());
    }
    let message = format!(
        "the old server has {address} too; to copy that mailbox, run `estafette migration mark --unmoved` \
         and move the account, or else leave it behind with `estafette migration mark`"
    );
    let error = Coded::new(StatusCode::CONFLICT, "administrator-not-moved", message);
    Err(error.value("address", address.to_string()).into())
}

/// Begins the last collection of a domain, after which it goes live.
pub(crate) async fn finish_domain(
    api: &Api,
    caller: Caller,
    domain: Arc<HostedDomain>,
    without_passwords: bool,
) -> Result<(), ApiError> {
    if !without_passwords {
        require_passwords(&api.directory(), &domain)?;
    }
    require_administrator(api, &domain).await?;
    api.peers.change(caller.actor, caller.origin, MigrationChange::Finish(domain.id).into()).await?;
    Ok(())
}

/// Handles [`op::FinishDomainMigration`].
async fn finish(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    QueryParams(query): QueryParams<wire::MigrationFinishQuery>,
) -> Result<Json<wire::DomainMigration>, ApiError> {
    finish_domain(&api, caller, Arc::clone(&domain), query.without_passwords).await?;
    status(&api, caller, domain.id)
}
