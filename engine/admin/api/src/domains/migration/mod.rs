//! Handlers for the migration of a domain: its state, its old server and the end of the migration.
//!
//! The directory decides who may change what. No response contains a password.

pub(crate) mod accounts;
pub(crate) mod probe;

use crate::accounts::import::imap::{PASSWORD_MAX_BYTES, host_name};
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_dav_server::import::{LOGIN_PLACEHOLDER, check_url};
use estafette_directory::{
    Directory, HostedDomain, ImapSecurity, MasterUser, MigrationChange, MigrationPhase, OldServer,
    OldService, Refusal, Sealed,
};
use estafette_types::{DomainId, ForwardPath};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The standard ports of each service, with and without implicit TLS (RFC 8314 §7).
const IMAP_PORTS: (u16, u16) = (993, 143);
const POP3_PORTS: (u16, u16) = (995, 110);
const SUBMISSION_PORTS: (u16, u16) = (465, 587);
const SMTP_PORT: u16 = 25;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowDomainMigration => show,
        op::SetOldServer => set_server,
        op::RemoveOldServer => remove_server,
        op::FinishDomainMigration => finish,
    ]
}

fn seal(api: &Api, password: &str) -> Result<Sealed, ApiError> {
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
    let shown =
        server.filter(|_| !reserved || caller.is_operator(&directory)).map(|server| wire::OldServer {
            host: server.host.clone(),
            imap: server.imap,
            pop3: server.pop3,
            submission: server.submission,
            smtp_host: server.smtp_host.clone(),
            smtp_port: server.smtp_port,
            dav_url: server.dav_url.clone(),
            master: server.master.as_ref().map(|master| master.name.clone()),
            folders: server.folders.clone(),
            split_delivery: server.split_delivery,
            by_operator: server.by_operator,
        });
    Ok(Json(wire::DomainMigration {
        domain: domain.name.to_string(),
        state: domain.state,
        server: shown,
        reserved,
        finishing: server.is_some_and(|server| server.finishing_ms.is_some()),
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

/// The server after `input`, without its master user.
fn merge(
    former: Option<&OldServer>,
    input: &wire::OldServerUpdate,
    is_operator: bool,
) -> Result<OldServer, ApiError> {
    let service = |before: Option<OldService>, update: Option<wire::OldServiceUpdate>, ports: (u16, u16)| {
        let standard = |security| if security == ImapSecurity::Tls { ports.0 } else { ports.1 };
        let update = update.unwrap_or_default();
        let security =
            update.security.or(input.security).or(before.map(|one| one.security)).unwrap_or_default();
        let unusual = before.filter(|one| one.port != standard(one.security)).map(|one| one.port);
        OldService { port: update.port.or(unusual).unwrap_or_else(|| standard(security)), security }
    };
    let optional =
        |before: Option<Option<OldService>>, update: Option<Option<wire::OldServiceUpdate>>, ports| {
            let exists = update.map_or(before != Some(None), |update| update.is_some());
            exists.then(|| service(before.flatten(), update.flatten(), ports))
        };
    let host = input.host.as_ref().or(former.map(|one| &one.host));
    let host = host_name("host", host.map_or("", String::as_str))?;
    let smtp_host = former.filter(|one| one.smtp_host != one.host).map(|one| &one.smtp_host);
    // A small correction by an operator must not lift the guard from a name that a customer controls.
    let takes_over = former.is_none_or(|one| one.by_operator || one.host != host) || input.password.is_some();
    let is_takeover = is_operator && takes_over && former.is_some_and(|one| !one.by_operator);
    if is_takeover {
        let reason = "a customer has entered this host; name it yourself to confirm it";
        if input.host.is_none() {
            return Err(ApiError::field("host", reason));
        }
        if input.smtp_host.is_none() && smtp_host.is_some() {
            return Err(ApiError::field("smtp_host", reason));
        }
        if input.split_delivery.is_none() && former.is_some_and(|one| one.split_delivery) {
            return Err(ApiError::field(
                "split_delivery",
                "a customer has switched it on; say whether it stays",
            ));
        }
    }
    // No choice of a customer gains the trust that an operator's server has.
    let former = former.filter(|_| !is_takeover);
    let folders = input.folders.as_ref().or(former.map(|one| &one.folders)).cloned().unwrap_or_default();
    folders.check().map_err(|reason| ApiError::field("folders", reason))?;
    Ok(OldServer {
        imap: service(former.map(|one| one.imap), input.imap, IMAP_PORTS),
        pop3: optional(former.map(|one| one.pop3), input.pop3, POP3_PORTS),
        submission: optional(former.map(|one| one.submission), input.submission, SUBMISSION_PORTS),
        smtp_host: host_name("smtp_host", input.smtp_host.as_ref().or(smtp_host).unwrap_or(&host))?,
        smtp_port: input.smtp_port.or(former.map(|one| one.smtp_port)).unwrap_or(SMTP_PORT),
        host,
        master: None,
        folders,
        split_delivery: input.split_delivery.unwrap_or(former.is_some_and(|one| one.split_delivery)),
        by_operator: is_operator && takes_over,
        finishing_ms: None,
        dav_url: dav_url(former, input, is_operator)?,
    })
}

/// The DAV URL after `input`.
fn dav_url(
    former: Option<&OldServer>,
    input: &wire::OldServerUpdate,
    is_operator: bool,
) -> Result<Option<String>, ApiError> {
    let url = input.dav_url.clone().unwrap_or_else(|| former.and_then(|one| one.dav_url.clone()));
    let Some(url) = url else { return Ok(None) };
    // Stored passwords go to one host, which DNS must not choose.
    let url = if url.contains("://") { url.trim().to_owned() } else { format!("https://{}", url.trim()) };
    check_url(&url, is_operator).map_err(|reason| ApiError::invalid("dav_url", "invalid-dav-url", reason))?;
    let has_master =
        input.master.as_ref().map_or(former.is_some_and(|one| one.master.is_some()), Option::is_some);
    if has_master && !url.contains(LOGIN_PLACEHOLDER) {
        let reason =
            format!("with a master user, give the URL of a principal with {LOGIN_PLACEHOLDER} in it");
        return Err(ApiError::invalid("dav_url", "dav-url-without-login", reason));
    }
    Ok(Some(url))
}

/// Handles [`op::SetOldServer`].
async fn set_server(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::OldServerUpdate>,
) -> Result<Json<wire::DomainMigration>, ApiError> {
    let former = api.directory().old_server(domain).cloned();
    if former.as_ref().is_some_and(|former| former.by_operator) {
        caller.require_operator(&api.directory())?;
    }
    let mut server = merge(former.as_deref(), &input, caller.is_operator(&api.directory()))?;
    // Every connection passes the guard. For an address, the answer is known already.
    for (field, host) in [("host", &server.host), ("smtp_host", &server.smtp_host)] {
        if let (Ok(address), false) = (host.parse(), server.by_operator) {
            api.for_domains.net.guard().check(address).map_err(|error| ApiError::field(field, error))?;
        }
    }
    let keeps_master = input.master.is_none();
    let forgets_passwords = input.forget_passwords;
    server.master = match (input.master.flatten(), input.password) {
        (Some(name), password) => {
            Some(MasterUser { name, password: seal(&api, &password.unwrap_or_default())? })
        }
        (None, Some(_)) => {
            return Err(ApiError::field("master", "a password needs the name of the master user"));
        }
        (None, None) => None,
    };
    let change = MigrationChange::SetOldServer { domain, server, keeps_master, forgets_passwords };
    api.peers.change(caller.actor, caller.origin, change.into()).await?;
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

/// Handles [`op::FinishDomainMigration`].
async fn finish(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    QueryParams(query): QueryParams<wire::MigrationFinishQuery>,
) -> Result<Json<wire::DomainMigration>, ApiError> {
    if !query.without_passwords {
        require_passwords(&api.directory(), &domain)?;
    }
    require_administrator(&api, &domain).await?;
    let change = MigrationChange::Finish(domain.id);
    api.peers.change(caller.actor, caller.origin, change.into()).await?;
    status(&api, caller, domain.id)
}
