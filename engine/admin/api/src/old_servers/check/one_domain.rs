//! The check of one domain, or of a batch of its accounts, within a request.

use super::findings::{errors, sentence};
use super::nodes::NodeReport;
use super::run::{Check, Entry, Report, Scope};
use crate::http::authentication::Credential;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{HostedDomain, MigrationRefusal, Refusal, Sealed};
use estafette_types::AccountId;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The time after which no further account is begun. The last ones and a batch's changes then still end
/// within the ten minutes of a request.
const TIME_MAX: Duration = Duration::from_mins(4);

/// An account of a batch, with the login name and the password that the request gives for it.
#[derive(Clone)]
pub(crate) struct Selected {
    pub(crate) account: AccountId,
    pub(crate) login: Option<String>,
    pub(crate) password: Option<Sealed>,
}

/// The domain and its old server, without accounts.
fn scope(api: &Api, caller: Caller, domain: &Arc<HostedDomain>) -> Result<Scope, Refusal> {
    let directory = api.directory();
    let found = directory.old_server_id(domain.id).zip(directory.old_server(domain.id).cloned());
    let found = found.ok_or(Refusal::Migration(MigrationRefusal::NoOldServer))?;
    if found.1.by_operator {
        caller.require_operator(&directory)?;
    }
    Ok(Scope::new(&directory, found, vec![Arc::clone(domain)], caller.is_operator(&directory)))
}

async fn run(api: &Api, domain: &HostedDomain, scope: Scope) -> (Check, Report) {
    let check = Check::new(api, scope, TIME_MAX);
    let _permit = api.import_tests.acquire(api.peers.claimant(domain.administrator)).await;
    let report = check.run().await;
    (check, report)
}

/// One entry for each service, with the error of the first node that cannot use it.
fn services(nodes: &[NodeReport]) -> Vec<wire::OldServerCheck> {
    let mut entries = BTreeMap::new();
    for probed in nodes.iter().flat_map(|report| &report.services) {
        let entry = entries.entry(probed.service).or_insert_with(|| wire::OldServerCheck {
            service: probed.service.name().to_owned(),
            target: probed.target.clone(),
            error: None,
            finding: None,
        });
        if let Err(failure) = &probed.outcome {
            entry.error.get_or_insert_with(|| failure.text.clone());
        }
    }
    entries.into_values().collect()
}

fn entry_of(finding: wire::MoveFinding) -> wire::OldServerCheck {
    wire::OldServerCheck {
        service: finding.topic.clone(),
        target: finding.subjects.first().map(|first| first.name.clone()).unwrap_or_default(),
        error: (finding.severity == wire::MoveSeverity::Error).then(|| sentence(&finding)),
        finding: Some(finding),
    }
}

/// Handles [`wire::operations::TestOldServer`].
pub(super) async fn test(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<Arc<HostedDomain>>,
    JsonBody(input): JsonBody<wire::OldServerTest>,
) -> Result<Json<wire::Page<wire::OldServerCheck>>, ApiError> {
    let mut scope = scope(&api, caller, &domain)?;
    match &input.account {
        Some(name) => {
            let directory = api.directory();
            let account = caller.account(&directory, name)?;
            if account.domain != Some(domain.id) {
                return Err(Refusal::OtherDomain.into());
            }
            directory.old_account(account.id).ok_or(Refusal::Migration(MigrationRefusal::NoPassword))?;
            scope.accounts.extend(Entry::of(&directory, account.id));
        }
        None => scope = scope.with_all_accounts(&api),
    }
    let (check, report) = run(&api, &domain, scope).await;
    let mut entries = services(&report.nodes);
    if input.account.is_some() {
        entries.extend(check.account_results.into_inner());
    }
    entries.extend(report.findings.into_iter().map(entry_of));
    Ok(Json(wire::Page::complete(entries)))
}

/// Checks a batch before it is queued. Returns the error of each account that must not start.
///
/// # Errors
/// A refusal with all findings, if the old server or the domain has an error.
pub(crate) async fn check_batch(
    api: &Api,
    caller: Caller,
    domain: &Arc<HostedDomain>,
    batch: Vec<Selected>,
) -> Result<BTreeMap<AccountId, String>, ApiError> {
    // The directory refuses each account of a caller who may not use the server.
    let Ok(mut scope) = scope(api, caller, domain) else { return Ok(BTreeMap::new()) };
    scope.is_batch = true;
    let is_token = matches!(caller.credential, Credential::Token { .. });
    let batch: BTreeMap<AccountId, Selected> = batch.into_iter().map(|one| (one.account, one)).collect();
    for Selected { account, login, password } in batch.into_values() {
        let Some(mut entry) = Entry::of(&api.directory(), account) else { continue };
        // It also refuses a token that gives credentials, so those are not tried either.
        if entry.has_moved || (is_token && (login.is_some() || password.is_some())) {
            continue;
        }
        entry.is_login_given = login.is_some();
        entry.login = login.unwrap_or(entry.login);
        entry.password = password;
        scope.accounts.push(entry);
    }
    if scope.accounts.is_empty() {
        return Ok(BTreeMap::new());
    }
    let (check, report) = run(api, domain, scope).await;
    if errors(&report.findings).next().is_some() {
        return Err(super::refusal(&report.findings));
    }
    Ok(check.refused.into_inner().iter().map(|(account, finding)| (*account, sentence(finding))).collect())
}
