//! Handlers for `/domains/{domain}/journal` (decision 179).
//!
//! Invariant: reports count in no sending limit, so a customer sends them only to an address that it has
//! proven to read, with a code that was mailed there within the limits.

use crate::accounts::deleted;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, JournalScope};
use estafette_delivery::Author;
use estafette_delivery::notices::{self, Notice};
use estafette_directory::{
    Archive, Change, Directory, Feature, HostingChange, JournalChange, PermissionScope, Refusal,
};
use estafette_mailstore::ReportSelection;
use estafette_queue::{Command, EntryId};
use estafette_types::{Address, DomainId};
use futures_util::future::join_all;
use std::time::Duration;

/// A code is valid in the period of this length in which it was made, and in the next one.
const CODE_PERIOD_MS: u64 = 24 * 60 * 60 * 1000;
/// The number of hexadecimal digits of a code.
const CODE_DIGITS: usize = 16;
/// The longest time for changing the reports in one shard.
const REPORTS_TIME_MAX: Duration = Duration::from_secs(120);

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowJournal => show,
        op::SetJournal => set,
        op::EndJournal => end,
        op::SendJournalCode => send_code,
        op::RetryJournalReports => retry,
        op::DiscardJournalReports => discard,
    ]
}

/// The widest journal that the caller may have.
fn scope_of(directory: &Directory, caller: Caller, domain: DomainId) -> Result<JournalScope, Refusal> {
    let Some(account) = caller.own() else { return Ok(JournalScope::All) };
    directory.journal_scope_of(account, domain).ok_or(Refusal::NotAllowed)
}

/// The codes that prove `address` for a domain, the current one first.
fn codes(api: &Api, domain: DomainId, address: &Address) -> [String; 2] {
    let key = api.peers.directory().data_key().derive("journal code");
    let current = estafette_storage::now_ms() / CODE_PERIOD_MS;
    [current, current.saturating_sub(1)].map(|period| {
        let hash = blake3::keyed_hash(&key, format!("{period} {} {address}", domain.0).as_bytes());
        format!("{:.CODE_DIGITS$}", hash.to_hex().as_str())
    })
}

/// Whether an archive needs no code: it is a mailbox here, or a journal of the customer uses it already.
fn is_trusted(directory: &Directory, domain: DomainId, archive: &Archive) -> bool {
    let customer = directory.customer_of_domain(domain);
    let domains = customer.into_iter().flat_map(|id| directory.domains_of_customer(id));
    let mut journals = domains.filter_map(|id| directory.domain_journal(id));
    archive.mailbox.is_some() || journals.any(|journal| journal.archive == *archive)
}

/// Refuses an archive that the caller may not choose, whether or not it is proven.
fn check_choice(
    directory: &Directory,
    caller: Caller,
    domain: DomainId,
    address: &Address,
) -> Result<Archive, Refusal> {
    let change = JournalChange::Set { address: address.clone(), scope: scope_of(directory, caller, domain)? };
    caller.require_permission(directory, &Change::Hosting(HostingChange::Journal { domain, change }))?;
    if directory.domain_journal(domain).is_none() {
        directory.permit_plan_feature(PermissionScope::Domain(domain), Feature::Journal)?;
    }
    directory.archive_at(domain, address)
}

async fn describe(api: &Api, caller: Caller, domain: DomainId) -> Result<Json<wire::Journal>, ApiError> {
    let mut backlogs = api.mail.journal_backlogs().await;
    let directory = api.directory();
    let journal = directory.domain_journal(domain);
    let scope = journal.map(|journal| journal.scope);
    let left_out =
        |scope| directory.journal_scopes_in(domain).filter(|needed| *needed > scope).count() as u64;
    Ok(Json(wire::Journal {
        archive: journal.map(|journal| directory.archive_of(journal).address.to_string()),
        is_mailbox: journal.is_some_and(|journal| journal.archive.mailbox.is_some()),
        scope,
        accounts_left_out: scope.map_or(0, left_out),
        may_change: scope <= Some(scope_of(&directory, caller, domain)?),
        in_plan: directory.plan_includes(PermissionScope::Domain(domain), Feature::Journal),
        is_full: journal.is_some_and(|journal| journal.is_full),
        waiting: backlogs.by_domain.remove(&domain).unwrap_or_default(),
        missing_shards: backlogs.missing_shards.iter().map(|shard| shard.0).collect(),
    }))
}

/// Applies a command to the selected reports, in all shards at once. Without one, it counts them.
async fn change_reports(
    api: &Api,
    selection: ReportSelection,
    command: Option<fn(EntryId) -> Command>,
) -> wire::JournalReportsChanged {
    let shards = api.directory().shards().to_vec();
    let changes = shards.iter().map(|shard| {
        tokio::time::timeout(REPORTS_TIME_MAX, api.mail.change_reports(*shard, selection, command))
    });
    let results = join_all(changes).await;
    let mut sum = wire::JournalReportsChanged::default();
    for (shard, result) in shards.iter().zip(results) {
        match result {
            Ok(Ok(changed)) => sum.changed = sum.changed.saturating_add(changed),
            _ => sum.missing_shards.push(shard.0),
        }
    }
    sum
}

/// Handles [`op::ShowJournal`].
async fn show(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::Journal>, ApiError> {
    describe(&api, caller, domain).await
}

/// Handles [`op::SetJournal`].
async fn set(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::NewJournal>,
) -> Result<Json<wire::Journal>, ApiError> {
    let address = extract::address("archive", input.archive.trim())?;
    let (scope, needs_code) = {
        let directory = api.directory();
        let archive = check_choice(&directory, caller, domain, &address)?;
        let needs_code = !caller.is_operator(&directory) && !is_trusted(&directory, domain, &archive);
        (scope_of(&directory, caller, domain)?, needs_code)
    };
    if needs_code {
        let Some(given) = input.code else {
            let reason = "an archive on another server needs the code that the server mails to it";
            return Err(ApiError::invalid("code", "archive-unproven", reason));
        };
        // Hashes are compared in constant time.
        let given = blake3::hash(given.trim().to_lowercase().as_bytes());
        if codes(&api, domain, &address).iter().all(|code| blake3::hash(code.as_bytes()) != given) {
            return Err(ApiError::invalid("code", "wrong-archive-code", "the code is wrong, or has expired"));
        }
    }
    let change = JournalChange::Set { address, scope };
    deleted::change(&api, caller, HostingChange::Journal { domain, change }).await?;
    // A report that this misses finds the new archive at its next attempt.
    let selection = ReportSelection { domain, scope, only_refused: false };
    change_reports(&api, selection, Some(|id| Command::RetryNow { id })).await;
    describe(&api, caller, domain).await
}

/// Handles [`op::EndJournal`].
async fn end(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::Journal>, ApiError> {
    deleted::change(&api, caller, HostingChange::Journal { domain, change: JournalChange::Remove }).await?;
    describe(&api, caller, domain).await
}

/// Handles [`op::SendJournalCode`].
async fn send_code(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::JournalCodeRequest>,
) -> Result<Json<wire::Empty>, ApiError> {
    let to = extract::address("archive", input.archive.trim())?;
    let name = {
        let directory = api.directory();
        if check_choice(&directory, caller, domain, &to)?.mailbox.is_some() || caller.own().is_none() {
            return Err(ApiError::invalid("archive", "archive-needs-no-code", "this archive needs no code"));
        }
        directory.domain(domain).ok_or(Refusal::UnknownDomain)?.name.to_string()
    };
    let [code, _] = codes(&api, domain, &to);
    let values = vec![("domain", name), ("code", code)];
    // A notice about an account is not journaled, so the present archive never sees the code of another.
    let notice = Notice { to, about: caller.own(), domain: Some(domain), template: "journal-code", values };
    let sent = api.notifier.send_for(api.author(caller, Author::Automatic), notice).await;
    sent.map_err(|error| match error {
        notices::Error::Deferred => Coded::new(StatusCode::SERVICE_UNAVAILABLE, "unavailable", error),
        notices::Error::Rejected(_) => Coded::invalid("archive", "undeliverable-address", error),
    })?;
    Ok(Json(wire::Empty {}))
}

/// Handles [`op::RetryJournalReports`].
async fn retry(
    State(api): State<Api>,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::JournalReportsChanged>, ApiError> {
    let selection = ReportSelection { domain, scope: JournalScope::All, only_refused: false };
    Ok(Json(change_reports(&api, selection, Some(|id| Command::RetryNow { id })).await))
}

/// Handles [`op::DiscardJournalReports`].
async fn discard(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    QueryParams(query): QueryParams<wire::JournalDiscardQuery>,
) -> Result<Json<wire::JournalReportsChanged>, ApiError> {
    let scope = scope_of(&api.directory(), caller, domain)?;
    let selection = ReportSelection { domain, scope, only_refused: query.refused };
    let count = match query.refused {
        true => change_reports(&api, selection, None).await.changed,
        false => api.mail.journal_backlogs().await.by_domain.remove(&domain).unwrap_or_default().reports,
    };
    let change = JournalChange::NoteDiscard(count);
    deleted::change(&api, caller, HostingChange::Journal { domain, change }).await?;
    Ok(Json(change_reports(&api, selection, Some(|id| Command::Remove { id, bounce: false })).await))
}
