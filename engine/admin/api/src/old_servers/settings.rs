//! Turns a request into the settings of an old server, whether that is shared or a domain's own.

use crate::accounts::import::imap::host_name;
use crate::domains::migration::seal;
use crate::http::caller::Caller;
use crate::{Api, ApiError};
use estafette_api_types as wire;
use estafette_dav_server::import::{LOGIN_PLACEHOLDER, check_url};
use estafette_directory::{
    ImapSecurity, MasterUser, MigrationChange, MigrationRefusal, OldServer, OldService, Refusal,
};
use estafette_types::DomainId;

/// The standard ports of each service, with and without implicit TLS (RFC 8314 §7).
const IMAP_PORTS: (u16, u16) = (993, 143);
const POP3_PORTS: (u16, u16) = (995, 110);
const SUBMISSION_PORTS: (u16, u16) = (465, 587);
const SMTP_PORT: u16 = 25;
/// The login format that is the same as none.
const ADDRESS_FORMAT: &str = "{local}@{domain}";

/// The record that a request asks for, and how the directory is to treat the stored passwords.
pub(super) struct Settings {
    pub(super) server: OldServer,
    pub(super) keeps_master: bool,
    pub(super) forgets_passwords: bool,
}

/// The settings without the master user's password.
pub(crate) fn to_wire(server: &OldServer) -> wire::OldServer {
    wire::OldServer {
        name: server.name.clone(),
        host: server.host.clone(),
        imap: server.imap,
        pop3: server.pop3,
        submission: server.submission,
        smtp_host: server.smtp_host.clone(),
        smtp_port: server.smtp_port,
        dav_url: server.dav_url.clone(),
        master: server.master.as_ref().map(|master| master.name.clone()),
        login_format: server.login_format.clone(),
        folders: server.folders.clone(),
        split_delivery: server.split_delivery,
        by_operator: server.by_operator,
    }
}

/// Names or changes the own server of a domain.
pub(crate) async fn set_own_server(
    api: &Api,
    caller: Caller,
    domain: DomainId,
    input: wire::OldServerUpdate,
) -> Result<(), ApiError> {
    let former = api.directory().old_server(domain).cloned();
    if former.as_ref().is_some_and(|former| former.by_operator) {
        caller.require_operator(&api.directory())?;
    }
    if let Some(name) = former.as_ref().and_then(|former| former.name.clone()) {
        return Err(Refusal::Migration(MigrationRefusal::Shared { name }).into());
    }
    if input.name.is_some() {
        return Err(ApiError::field("name", "the own old server of a domain has the name of that domain"));
    }
    let Settings { server, keeps_master, forgets_passwords } = read(api, caller, former.as_deref(), input)?;
    let change = MigrationChange::SetOldServer { domain, server, keeps_master, forgets_passwords };
    api.peers.change(caller.actor, caller.origin, change.into()).await?;
    Ok(())
}

/// Applies `input` to the `former` settings, or to the defaults.
pub(super) fn read(
    api: &Api,
    caller: Caller,
    former: Option<&OldServer>,
    input: wire::OldServerUpdate,
) -> Result<Settings, ApiError> {
    let mut server = merge(former, &input, caller.is_operator(&api.directory()))?;
    // Every connection passes the guard. For an address, the answer is known already.
    for (field, host) in [("host", &server.host), ("smtp_host", &server.smtp_host)] {
        if let (Ok(address), false) = (host.parse(), server.by_operator) {
            api.for_domains.net.guard().check(address).map_err(|error| ApiError::field(field, error))?;
        }
    }
    let keeps_master = input.master.is_none();
    server.master = match (input.master.flatten(), input.password) {
        (Some(name), password) => {
            Some(MasterUser { name, password: seal(api, &password.unwrap_or_default())? })
        }
        (None, Some(_)) => {
            return Err(ApiError::field("master", "a password needs the name of the master user"));
        }
        (None, None) => None,
    };
    Ok(Settings { server, keeps_master, forgets_passwords: input.forget_passwords })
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
        name: name(former, input)?,
        login_format: login_format(former, input)?,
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

/// The name after `input`.
fn name(former: Option<&OldServer>, input: &wire::OldServerUpdate) -> Result<Option<String>, ApiError> {
    let Some(name) = &input.name else { return Ok(former.and_then(|one| one.name.clone())) };
    let name = name.trim().to_ascii_lowercase();
    if !OldServer::is_name(&name) {
        let reason = "use 1 to 63 letters, digits, hyphens or underscores, and no dot, such as old-1";
        return Err(ApiError::invalid("name", "invalid-old-server-name", reason));
    }
    Ok(Some(name))
}

/// The login format after `input`.
fn login_format(
    former: Option<&OldServer>,
    input: &wire::OldServerUpdate,
) -> Result<Option<String>, ApiError> {
    let Some(format) = &input.login_format else {
        return Ok(former.and_then(|one| one.login_format.clone()));
    };
    let format = format.as_deref().map(str::trim).filter(|format| *format != ADDRESS_FORMAT);
    if format.is_some_and(|format| !OldServer::is_login_format(format)) {
        let reason = "use {local} once, {domain} at most once, and no spaces, such as {local}+{domain}";
        return Err(ApiError::invalid("login_format", "invalid-login-format", reason));
    }
    Ok(format.map(str::to_owned))
}
