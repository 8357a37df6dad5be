//! Handlers for the audit log, newest first: `/audit`, its export, and the history of an account.

mod activity;

pub(super) use activity::{Recent, Recording, request_line, write as record_activity};

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, QueryParams};
use crate::http::paging::{decode_cursor, encode_cursor};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::body::Body;
use axum::extract::State;
use axum::http::header;
use axum::response::{IntoResponse, Response};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    AUDIT_PAGE_MAX, AuditEntry, AuditPage, AuditQuery, AuditScope, Directory, Origin, StoreRows, audit,
};
use estafette_types::AccountId;
use futures_util::stream::{self, StreamExt};
use std::io;

/// The position in the log after a page.
type Cursor = (u64, u64);

/// The byte order mark makes spreadsheets read the file as UTF-8.
const CSV_HEAD: &str = "\u{feff}time,sequence,actor,origin,domain,action,object,changes\r\n";

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListAuditEntries => list,
        op::ListAccountHistory => history,
        op::ExportAuditEntries => export,
    ]
}

fn to_wire(directory: &Directory, entry: AuditEntry) -> wire::AuditEntry {
    let origin = match entry.origin {
        Origin::Internal => "internal".to_owned(),
        Origin::LocalSocket => "local".to_owned(),
        Origin::Client(address)
        | Origin::DomainToken(address, _)
        | Origin::Token(address, _)
        | Origin::Login(address, _) => address.to_string(),
    };
    let address = |name: &str| Some(directory.primary_address(&directory.login(name)?.account)?.to_string());
    wire::AuditEntry {
        time_ms: entry.time_ms,
        sequence: entry.sequence,
        actor_address: entry.actor_account.and_then(|_| address(&entry.actor)),
        actor: entry.actor,
        origin,
        object_address: address(&entry.object).filter(|_| is_about_account(&entry.action)),
        action: entry.action,
        object: entry.object,
        domain: entry.domain.and_then(|id| directory.domain(id)).map(|domain| domain.name.to_string()),
        fields: entry.fields,
    }
}

/// Whether the object of an action is a username, if it looks like one. The name of a plan may too.
fn is_about_account(action: &str) -> bool {
    ["account.", "administrator.", "delegate.", "filter.", "group.", "legal-hold.", "support."]
        .iter()
        .any(|noun| action.starts_with(noun))
}

/// Converts the conditions. An address stands for its account, if the caller has rights in its domain.
fn query_of(
    directory: &Directory,
    caller: Caller,
    scope: Option<AuditScope>,
    params: &wire::AuditQuery,
) -> Result<AuditQuery, ApiError> {
    let name = |text: &str| {
        let account = directory.login(text).map(|login| login.account);
        let known = account.filter(|one| one.domain.is_some_and(|home| caller.administers(directory, home)));
        known.map_or_else(|| text.trim().to_lowercase(), |account| account.username.to_string())
    };
    let end = params.before_ms.map(|ms| (ms, params.before_sequence.unwrap_or(0)));
    let cursor = params.after.as_deref().map(decode_cursor::<(u64, u64)>).transpose()?;
    Ok(AuditQuery {
        from_ms: params.from_ms,
        before: end.into_iter().chain(cursor).min(),
        scope,
        actor: name(&params.actor),
        not_by: None,
        reader: caller.own().map(|_| caller.name(directory)).unwrap_or_default(),
        action: params.action.trim().to_owned(),
        object: name(&params.object),
        search: params.search.trim().to_lowercase(),
        limit: params.limit.unwrap_or(AUDIT_PAGE_MAX).clamp(1, AUDIT_PAGE_MAX),
    })
}

fn domain_query(api: &Api, caller: Caller, params: &wire::AuditQuery) -> Result<AuditQuery, ApiError> {
    let directory = api.directory();
    let scope = match &params.domain {
        Some(name) => Some(AuditScope::Domain(caller.domain(&directory, name)?.id)),
        // The log of the whole server is about operators too.
        None if caller.inspects => return Err(estafette_directory::Refusal::NotAllowed.into()),
        None => caller.require_operator(&directory).map(|()| None)?,
    };
    query_of(&directory, caller, scope, params)
}

pub(crate) fn read(
    api: &Api,
    query: &AuditQuery,
) -> Result<(Vec<wire::AuditEntry>, Option<Cursor>), ApiError> {
    let AuditPage { entries, next } = audit(&StoreRows(&api.mail.store().view()), query)?;
    Ok((entries.into_iter().map(|entry| to_wire(&api.directory(), entry)).collect(), next))
}

fn page(api: &Api, query: &AuditQuery) -> Result<Json<wire::Page<wire::AuditEntry>>, ApiError> {
    let (items, next) = read(api, query)?;
    Ok(Json(wire::Page::with_next(items, next.as_ref().map(encode_cursor))))
}

/// Handles [`op::ListAuditEntries`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::AuditQuery>,
) -> Result<Json<wire::Page<wire::AuditEntry>>, ApiError> {
    page(&api, &domain_query(&api, caller, &params)?)
}

/// Handles [`op::ListAccountHistory`].
async fn history(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    QueryParams(params): QueryParams<wire::AuditQuery>,
) -> Result<Json<wire::Page<wire::AuditEntry>>, ApiError> {
    let query = {
        let directory = api.directory();
        let query = query_of(&directory, caller, Some(AuditScope::Account(account)), &params)?;
        AuditQuery { not_by: Some(account), ..query }
    };
    let mut page = page(&api, &query)?;
    // The fields of a domain's deletion concern other accounts.
    page.items
        .iter_mut()
        .filter(|entry| entry.action.starts_with("domain."))
        .for_each(|entry| entry.fields.clear());
    Ok(page)
}

/// Handles [`op::ExportAuditEntries`].
async fn export(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::AuditQuery>,
) -> Result<Response, ApiError> {
    let first = AuditQuery { limit: AUDIT_PAGE_MAX, ..domain_query(&api, caller, &params)? };
    let claimant = caller.claimant(&api.directory());
    let pages = stream::try_unfold(Some(first), move |query: Option<AuditQuery>| {
        let api = api.clone();
        let executor = api.executor.clone();
        let next_page = async move {
            let Some(query) = query else { return Ok::<_, io::Error>(None) };
            let (entries, next) = read(&api, &query).map_err(|error| io::Error::other(error.to_string()))?;
            Ok(Some((csv_rows(&entries)?, next.map(|next| AuditQuery { before: Some(next), ..query }))))
        };
        // The connection polls this stream after the handler has ended.
        async move { executor.run(claimant, Box::pin(next_page)).await.map_err(io::Error::other)? }
    });
    let headers = [
        (header::CONTENT_TYPE, "text/csv; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"audit.csv\""),
    ];
    Ok((headers, Body::from_stream(stream::iter([Ok(Vec::from(CSV_HEAD))]).chain(pages))).into_response())
}

fn csv_rows(entries: &[wire::AuditEntry]) -> io::Result<Vec<u8>> {
    // Quoting every cell keeps a semicolon from starting a new one where that is the separator.
    let mut writer = csv::WriterBuilder::new()
        .terminator(csv::Terminator::CRLF)
        .quote_style(csv::QuoteStyle::Always)
        .from_writer(Vec::new());
    for entry in entries {
        let time = time::OffsetDateTime::from_unix_timestamp((entry.time_ms / 1000).cast_signed());
        let time = time.map(|t| format!("{}T{:02}:{:02}:{:02}Z", t.date(), t.hour(), t.minute(), t.second()));
        let time = time.unwrap_or_default();
        let sequence = entry.sequence.to_string();
        let changes = entry.changes();
        let domain = entry.domain.clone().unwrap_or_default();
        let cells =
            [&time, &sequence, &entry.actor, &entry.origin, &domain, &entry.action, &entry.object, &changes];
        writer.write_record(cells.map(|cell| inert(cell)))?;
    }
    writer.into_inner().map_err(csv::IntoInnerError::into_error)
}

/// Keeps a spreadsheet from evaluating a cell as a formula.
fn inert(cell: &str) -> String {
    let is_formula = cell.trim_start().starts_with(['=', '+', '-', '@']);
    format!("{}{cell}", if is_formula { "'" } else { "" })
}
