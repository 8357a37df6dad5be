//! Handlers for the jobs that copy mail from another IMAP server.
//!
//! A login is tested only if the directory would accept its job. No response contains a password.

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Account, Change, Command, Directory, ImapImport, ImapImportChange, ImapSecurity, ImapSource, Right,
    SealedPassword,
};
use estafette_types::Domain;
use futures_util::StreamExt;
use std::net::IpAddr;
use std::sync::Arc;

/// The most accounts whose logins one request tests.
const TESTED_MAX: usize = 50;
/// The most accounts of one request that are started or tested at once.
const CONCURRENT_MAX: usize = 4;
/// The longest password, in bytes.
pub(crate) const PASSWORD_MAX_BYTES: usize = 1024;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListImapImports => list,
        op::StartImapImports => start,
        op::ShowImapImport => show,
        op::PauseImapImport => update,
        op::CancelImapImport => cancel,
    ]
}

fn to_wire(
    directory: &Directory,
    account: &Account,
    job: &ImapImport,
    all_folders: bool,
) -> wire::ImapImport {
    let folders = job.progress.folders.iter().filter(|folder| all_folders || folder.error.is_some());
    wire::ImapImport {
        username: account.username.to_string(),
        address: directory.primary_address(account).map(|address| address.to_string()).unwrap_or_default(),
        host: job.source.host.clone(),
        login: job.source.login.clone(),
        state: job.state,
        has_password: job.password.is_some(),
        started_ms: job.started_ms,
        updated_ms: job.updated_ms,
        total: job.progress.total,
        done: job.progress.done,
        added: job.progress.added,
        flagged: job.progress.flagged,
        expunged: job.progress.expunged,
        error: job.progress.error.clone(),
        notes: job.progress.notes.clone(),
        folders: folders.cloned().collect(),
    }
}

fn find(api: &Api, account: &Account) -> Result<Json<wire::ImapImport>, ApiError> {
    let directory = api.directory();

    let absent =
        || Coded::new(StatusCode::NOT_FOUND, "unknown-imap-import", "the account has no IMAP import");
    let job = directory.imap_import(account.id).ok_or_else(absent)?;
    Ok(Json(to_wire(&directory, account, job, true)))
}

/// Handles [`op::ListImapImports`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::ImapImportQuery>,
) -> Result<Json<wire::Page<wire::ImapImport>>, ApiError> {
    let directory = api.directory();
    let domain =
        query.domain.map(|name| caller.domain_for(&directory, &name, Right::Accounts)).transpose()?;
    let jobs = directory.imap_imports().filter_map(|job| {
        let account = directory.account(job.account)?;
        let is_wanted = domain.as_ref().is_none_or(|domain| account.domain == Some(domain.id));
        (is_wanted && caller.opens(&directory, account, Right::Accounts))
            .then(|| to_wire(&directory, account, job, false))
    });
    Ok(Json(wire::Page::complete(jobs.collect())))
}

/// Parses the name or IP address of an old server, and returns its canonical form.
pub(crate) fn host_name(field: &'static str, text: &str) -> Result<String, ApiError> {
    match (text.trim().parse::<IpAddr>(), Domain::parse(text.trim())) {
        (Ok(address), _) => Ok(address.to_string()),
        (_, Ok(name)) if !name.is_literal() => Ok(name.to_ascii().to_string()),
        _ => Err(ApiError::field(field, "must be a host name or an IP address, without a port")),
    }
}

fn source(input: &wire::NewImapImports, by_operator: bool) -> Result<ImapSource, ApiError> {
    let host = host_name("host", &input.host)?;
    let security = input.security;
    let port = if security == ImapSecurity::Tls { 993 } else { 143 };
    let port = input.port.unwrap_or(port);
    let master = input.master.clone().filter(|name| !name.is_empty());
    let pop3 = (input.pop3 || input.pop3_port.is_some() || input.pop3_security.is_some()).then(|| {
        let security = input.pop3_security.unwrap_or(security);
        (input.pop3_port.unwrap_or(if security == ImapSecurity::Tls { 995 } else { 110 }), security)
    });
    let folders = input.folders.clone();
    folders.check().map_err(|reason| ApiError::field("folders", reason))?;
    Ok(ImapSource { host, port, security, login: String::new(), master, by_operator, pop3, folders })
}

/// Starts or tests the job of one row, and returns the number of messages that a test has found.
async fn start_one(
    (api, caller): (&MailApi, Caller),
    input: &wire::NewImapImports,
    source: &ImapSource,
    [name, login, password]: &[String; 3],
) -> Result<Option<u64>, ApiError> {
    let account = caller.account(&api.directory(), name)?.id;
    // This server has chosen the username, so the old one may know a stranger by it. No password would
    // reveal that to a master user.
    if source.master.is_some() && login.is_empty() && !name.contains('@') {
        let message = "with a master user, name the account by its address, or give its old login name";
        return Err(ApiError::field("login", message));
    }
    let source = ImapSource { login: if login.is_empty() { name } else { login }.clone(), ..source.clone() };
    // One account's password must never be tried on another account.
    let shared = input.password.as_ref().filter(|_| source.master.is_some());
    let password = shared.unwrap_or(password);
    if !(1..=PASSWORD_MAX_BYTES).contains(&password.len()) {
        return Err(ApiError::field("password", "the password of the account or of a master user is needed"));
    }
    let start = |password| {
        let change =
            ImapImportChange::Start { source: source.clone(), password, deletions: !input.keep_deleted };
        Change::ImapImport { account, change: Box::new(change) }
    };
    let change = start(SealedPassword { key_id: [0; 32], ciphertext: Vec::new() });
    api.directory().validate(&Command { actor: caller.actor, origin: caller.origin, change })?;
    let failed = |error: estafette_import_export::Error| {
        Coded::new(StatusCode::UNPROCESSABLE_ENTITY, "imap-import-failed", &error)
            .value("reason", error.to_string())
    };
    if input.test {
        let _permit = api.import_tests.acquire(api.peers.claimant(account)).await;
        return Ok(Some(api.group.importer.test(&source, password).await.map_err(failed)?));
    }
    let change = start(api.group.importer.seal(password).await.map_err(failed)?);
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(None)
}

/// Handles [`op::StartImapImports`].
async fn start(
    State(api): State<MailApi>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewImapImports>,
) -> Result<Json<wire::Page<wire::ImapImportStart>>, ApiError> {
    let source = source(&input, caller.is_operator(&api.directory()))?;
    let mut rows = match (&input.account, &input.csv) {
        (Some(_), None) => {
            vec![[&input.account, &input.login, &input.password].map(|cell| cell.clone().unwrap_or_default())]
        }
        (None, Some(csv)) => wire::parse_logins(csv).map_err(|reason| {
            ApiError::invalid("csv", "imap-import-failed", &reason).with("reason", reason)
        })?,
        _ => return Err(ApiError::field("account", "give either an account or a CSV file")),
    };
    let more = input.test && rows.len() > TESTED_MAX;
    if more {
        rows.truncate(TESTED_MAX);
    }
    let api = &api;
    let input = &input;
    let source = &source;
    let results = futures_util::stream::iter(rows).map(|row| async move {
        let outcome = Box::pin(start_one((api, caller), input, source, &row)).await;
        let [account, ..] = row;
        let messages = outcome.as_ref().ok().copied().flatten();
        wire::ImapImportStart { account, error: outcome.err().map(ApiError::into_body), messages }
    });
    Ok(Json(wire::Page::partial(results.buffered(CONCURRENT_MAX).collect().await, more)))
}

/// Handles [`op::ShowImapImport`].
async fn show(
    State(api): State<Api>,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::ImapImport>, ApiError> {
    find(&api, &account)
}

async fn change(
    api: &Api,
    caller: Caller,
    account: &Account,
    change: ImapImportChange,
) -> Result<(), ApiError> {
    let change = Change::ImapImport { account: account.id, change: Box::new(change) };
    caller.require_permission(&api.directory(), &change)?;
    drop(find(api, account)?);
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(())
}

/// Handles [`op::PauseImapImport`].
async fn update(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::ImapImportUpdate>,
) -> Result<Json<wire::ImapImport>, ApiError> {
    change(&api, caller, &account, ImapImportChange::SetPaused(input.paused)).await?;
    find(&api, &account)
}

/// Handles [`op::CancelImapImport`].
async fn cancel(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::Empty>, ApiError> {
    change(&api, caller, &account, ImapImportChange::Cancel).await?;
    Ok(Json(wire::Empty {}))
}
