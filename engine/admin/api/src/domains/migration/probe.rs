//! Tests the services of an old server: the connection, the greeting and the certificate.
//!
//! Invariants:
//! - Each connection passes the same guard as those of a migration.
//! - The text of a service that is no mail server is never shown.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_dav_server::import::Mode;
use estafette_directory::{HostedDomain, ImapSecurity, MigrationRefusal, OldServer, OldService, Refusal};
use estafette_egress::Net;
use estafette_types::{AccountId, DomainId};
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWriteExt, BufReader};

/// How long the test of one service may take. Postscreen delays its greeting by six seconds.
const PROBE_TIMEOUT: Duration = Duration::from_secs(15);
/// The maximum size of one response.
const RESPONSE_MAX_BYTES: u64 = 16 * 1024;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::TestOldServer => test_server]
}

/// Reads up to the last line of a response, which must begin with `wanted`.
async fn await_response(stream: &mut (dyn AsyncRead + Send + Unpin), wanted: &str) -> Result<(), String> {
    let mut lines = BufReader::new(stream.take(RESPONSE_MAX_BYTES)).split(b'\n');
    while let Some(line) = lines.next_segment().await.map_err(|error| error.to_string())? {
        match line.get(3) {
            Some(b'-') => {}
            _ if line.starts_with(wanted.as_bytes()) => return Ok(()),
            _ => break,
        }
    }
    Err(format!("the response is not \"{wanted}\"; check the port and the security"))
}

async fn probe(
    api: &Api,
    server: &OldServer,
    name: &str,
    host: &str,
    service: OldService,
) -> Result<(), String> {
    let net: &Net = &api.for_domains.net;
    let hello = format!("EHLO {}\r\n", api.hostname);
    let (greeting, start_tls) = match name {
        "imap" => ("* OK", vec![("a STARTTLS\r\n", "a OK")]),
        "pop3" => ("+OK", vec![("STLS\r\n", "+OK")]),
        _ => ("220", vec![(hello.as_str(), "250"), ("STARTTLS\r\n", "220")]),
    };
    let mut stream =
        net.dial(host, service.port, server.by_operator).await.map_err(|error| error.to_string())?;
    if service.security == ImapSecurity::Tls {
        let mut stream = net.secure(host, stream).await.map_err(|error| error.to_string())?;
        return await_response(&mut stream, greeting).await;
    }
    await_response(&mut stream, greeting).await?;
    if service.security == ImapSecurity::StartTls {
        for (command, response) in start_tls {
            stream.write_all(command.as_bytes()).await.map_err(|error| error.to_string())?;
            await_response(&mut stream, response).await?;
        }
        net.secure(host, stream).await.map_err(|error| error.to_string())?;
    }
    Ok(())
}

async fn check(
    api: &Api,
    server: &OldServer,
    name: &str,
    service: Option<OldService>,
) -> Option<wire::OldServerCheck> {
    let service = service?;
    let host = if name == "smtp" { &server.smtp_host } else { &server.host };
    let outcome =
        tokio::time::timeout(PROBE_TIMEOUT, Box::pin(probe(api, server, name, host, service))).await;
    let error =
        outcome.unwrap_or_else(|_| Err("timed out; check the port and the security".to_owned())).err();
    Some(wire::OldServerCheck { service: name.to_owned(), target: format!("{host}:{}", service.port), error })
}

async fn check_login(api: &MailApi, account: AccountId) -> Result<wire::OldServerCheck, ApiError> {
    let known = api.directory().old_account(account).map(|(source, sealed)| (source, sealed.clone()));
    let (source, sealed) = known.ok_or(Refusal::Migration(MigrationRefusal::NoPassword))?;
    let password =
        api.peers.directory().data_key().open(&sealed).map_err(|error| ApiError::field("password", error))?;
    let outcome = api.group.importer.test(&source, &String::from_utf8_lossy(&password)).await;
    let error = outcome.err().map(|error| error.to_string());
    Ok(wire::OldServerCheck { service: "login".to_owned(), target: source.login, error })
}

/// Finds an account's calendars and address books, if the old server has a DAV URL.
async fn check_dav(api: &MailApi, account: AccountId) -> Result<Option<wire::OldServerCheck>, ApiError> {
    let copy = api.group.importer.collection_copy(account, true);
    let Some(copy) = copy.map_err(|_| Refusal::Migration(MigrationRefusal::NoPassword))? else {
        return Ok(None);
    };
    let target = copy.url.clone();
    let dav = &api.dav;
    let error = match dav.import(account, copy.into(), Mode::Test).await {
        Ok(done) => done.problems.first().map(|one| format!("{}: {}", one.what, one.reason)),
        Err(error) => Some(error.to_string()),
    };
    Ok(Some(wire::OldServerCheck { service: "dav".to_owned(), target, error }))
}

fn account_in(api: &Api, caller: Caller, domain: DomainId, name: &str) -> Result<AccountId, Refusal> {
    let account = caller.account(&api.directory(), name)?;
    if account.domain == Some(domain) { Ok(account.id) } else { Err(Refusal::OtherDomain) }
}

/// Handles [`op::TestOldServer`].
async fn test_server(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    JsonBody(input): JsonBody<wire::OldServerTest>,
) -> Result<Json<wire::Page<wire::OldServerCheck>>, ApiError> {
    let server = api.directory().old_server(domain.id).cloned();
    let server = server.ok_or(Refusal::Migration(MigrationRefusal::NoOldServer))?;
    if server.by_operator {
        caller.require_operator(&api.directory())?;
    }
    let account = input.account.map(|name| account_in(&api, caller, domain.id, &name)).transpose()?;
    let _permit = api.import_tests.acquire(api.peers.claimant(domain.administrator)).await;
    let smtp = OldService { port: server.smtp_port, security: ImapSecurity::None };
    let checks = futures_util::future::join_all([
        check(&api, &server, "imap", Some(server.imap)),
        check(&api, &server, "pop3", server.pop3),
        check(&api, &server, "submission", server.submission),
        check(&api, &server, "smtp", Some(smtp)),
    ])
    .await;
    let mut checks: Vec<_> = checks.into_iter().flatten().collect();
    if let Some(account) = account {
        checks.push(check_login(&api, account).await?);
        checks.extend(check_dav(&api, account).await?);
    }
    Ok(Json(wire::Page::complete(checks)))
}
