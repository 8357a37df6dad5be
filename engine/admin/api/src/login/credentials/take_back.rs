//! The handler that takes a hijacked account back (decision 089).
//!
//! Invariants:
//! - One command revokes all credentials, before the outgoing mail is purged.
//! - The steps run in a task of their own, so a client that disconnects interrupts none of them.
//! - Every later step is attempted, and the response names those that failed.
//! - Holds and sending counts stay as they are, because only an operator may lift them.

use crate::http::caller::Caller;
use crate::http::extract::Authorized;
use crate::login::passwords::NewPassword;
use crate::login::sessions::end_mail_sessions;
use crate::mail::sending::purge_outgoing;
use crate::router::{Route, routes};
use crate::{Api, ApiError, audit};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    AUDIT_PAGE_MAX, Account, AccountHome, AuditQuery, AuditScope, CredentialEdit, Directory, FORMAT_V0_2,
    Refusal, Role,
};
use estafette_jmap_server::{identity_destinations, remove_outside_identity_destinations};
use estafette_storage::now_ms;
use estafette_types::AccountId;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The period whose changes are shown for review.
const REVIEW_MS: u64 = 30 * 24 * 60 * 60 * 1000;
/// The most settings in other accounts and in aliases that are listed.
const SETTINGS_MAX: usize = 500;
/// The actions by which an intruder can go on reading or hiding mail.
const REVIEWED_ACTIONS: [&str; 9] = [
    "account.forward",
    "account.bcc",
    "account.auto-reply",
    "account.rules",
    "account.services",
    "account.acl",
    "account.send-as",
    "group.members",
    "filter.change",
];

pub(crate) fn routes() -> Vec<Route> {
    routes![op::TakeBackAccount => take_back]
}

/// Handles [`op::TakeBackAccount`].
async fn take_back(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::TakenBack>, ApiError> {
    // An intruder could otherwise replace the password and the second factor without knowing them.
    if caller.own() == Some(account.id) {
        return Err(Refusal::NotAllowed.into());
    }
    let needs_cut_offs = {
        let directory = api.directory();
        directory.is_ldap_account(account.id) && !directory.has_cut_offs()
    };
    if needs_cut_offs {
        return Err(Refusal::FormatNotActive { format: FORMAT_V0_2 }.into());
    }
    let password = api.password_of(&account, None).await?;
    let claimant = caller.claimant(&api.directory());
    let executor = api.executor.clone();
    let work = Box::pin(run(api, caller, account.id, password));
    let result = tokio::spawn(async move { executor.run(claimant, work).await }).await???;
    Ok(Json(wire::TakenBack { username: account.username.to_string(), ..result }))
}

async fn run(
    api: Api,
    caller: Caller,
    id: AccountId,
    password: NewPassword,
) -> Result<wire::TakenBack, ApiError> {
    let (hash, generated) =
        password.hash.clone().zip(password.generated.clone()).ok_or(ApiError::Unexpected)?;
    api.edit_credentials(caller, id, CredentialEdit::TakeBack(hash)).await?;
    let unreachable_nodes = end_mail_sessions(&api, caller, id).await;
    let mut result = wire::TakenBack { unreachable_nodes, ..wire::TakenBack::default() };
    let has_password = !api.directory().is_ldap_account(id);
    result.password = has_password.then_some(generated);
    match purge_outgoing(&api, id).await {
        Ok(purge) => {
            result.queued = purge.entries;
            result.scheduled = purge.scheduled;
            result.purged = purge.missing_shards.is_empty();
        }
        Err(error) => tracing::warn!(%error, account = id.0, "cannot purge the outgoing mail"),
    }
    if has_password {
        api.store_scram_verifier(id, &password).await;
    }
    let query = AuditQuery {
        from_ms: now_ms().saturating_sub(REVIEW_MS),
        scope: Some(AuditScope::Account(id)),
        limit: AUDIT_PAGE_MAX,
        ..AuditQuery::default()
    };
    match audit::read(&api, &query) {
        Ok((mut entries, next)) => {
            entries.retain(|entry| REVIEWED_ACTIONS.contains(&entry.action.as_str()));
            result.recent_changes = Some(entries);
            result.more_changes = next.is_some();
        }
        Err(error) => tracing::warn!(%error, account = id.0, "cannot read the recent changes"),
    }
    add_settings(&api.directory(), id, &mut result);
    clean_identities(&api, id, &mut result).await;
    add_remaining_access(&api.directory(), caller, id, &mut result);
    add_settings_of_others(&api, caller, id, &mut result);
    add_webhooks(&api.directory(), caller, id, &mut result);
    let is_reviewed = result.identities_read && result.recent_changes.is_some();
    result.complete = result.purged && result.unreachable_nodes.is_empty() && is_reviewed;
    let by = caller.name(&api.directory());
    tracing::info!(account = id.0, by, complete = result.complete, "account taken back");
    Ok(result)
}

/// Removes the outside addresses from the identities, and lists all that they had. Mail apps apply these
/// addresses themselves, so the server could not pause them at delivery.
async fn clean_identities(api: &Api, id: AccountId, result: &mut wire::TakenBack) {
    let Ok(before) = identity_destinations(&api.mail, id).await else { return };
    let remaining = remove_outside_identity_destinations(&api.mail, id).await;
    result.identities_read = remaining.is_ok();
    for destination in before {
        let is_removed = remaining.as_ref().is_ok_and(|remaining| !remaining.contains(&destination));
        let (kind, to) = destination;
        result.forwards.push(wire::ReviewedForward { kind, to, enabled: !is_removed, paused: false });
    }
}

/// Adds the ways in that no command here can end: those through other servers, and the passwords of others.
fn add_remaining_access(directory: &Directory, caller: Caller, id: AccountId, result: &mut wire::TakenBack) {
    let issued = directory.passwords_issued_by(id, (None, AccountId(0)));
    let (passwords, next) = super::issued::page(directory, caller, issued);
    result.passwords = passwords;
    result.more_passwords = next.is_some();
    let Some(account) = directory.account(id) else { return };
    if directory.is_ldap_account(id) {
        result.external_steps.push(match directory.has_unused_ldap_password(id) {
            true => wire::ExternalStep::LdapPasswordChanged,
            false => wire::ExternalStep::LdapPassword,
        });
    }
    // The staff have lost their binding, and no address binds them again.
    if !account.role.is_provider() && directory.openid_provider_of(account).is_some() {
        result.external_steps.push(wire::ExternalStep::IdentityProvider);
    }
    if directory.login_home(account) != AccountHome::Here {
        result.external_steps.push(wire::ExternalStep::OldServer);
    }
}

/// Adds what the account has set elsewhere. The lock of the directory is taken for one holder at a time.
fn add_settings_of_others(api: &Api, caller: Caller, id: AccountId, result: &mut wire::TakenBack) {
    let journals = api.directory().journals_left_by(id);
    let (holders, has_more) = api.directory().holders_changed_by(id, SETTINGS_MAX);
    result.more_settings = has_more;
    let journals = journals.into_iter().map(|(domain, journal)| (domain, vec![journal]));
    let of_holders = holders.into_iter().filter_map(|holder| api.directory().settings_left_by(id, holder));
    for (domain, mut left) in journals.chain(of_holders) {
        let directory = api.directory();
        if !caller.administers(&directory, domain) {
            continue;
        }
        left.retain(|one| one.account().is_none_or(|id| caller.manages(&directory, id)));
        result.settings.extend(left.into_iter().map(|one| one.info));
        if result.settings.len() > SETTINGS_MAX {
            result.settings.truncate(SETTINGS_MAX);
            result.more_settings = true;
            return;
        }
    }
}

/// Adds the webhooks that the account manages. They are few, so no author is recorded for them.
fn add_webhooks(directory: &Directory, caller: Caller, id: AccountId, result: &mut wire::TakenBack) {
    if !caller.is_operator(directory) {
        return;
    }
    let manages_all = directory.account(id).is_some_and(|account| account.role == Role::Operator);
    let managed = directory.webhooks().filter(|one| one.enabled && (manages_all || one.reseller == Some(id)));
    result.webhooks = managed
        .map(|one| wire::ReviewedWebhook { id: one.id.clone(), host: one.host().to_owned() })
        .collect();
}

fn in_effect(kind: wire::ForwardKind, to: String) -> wire::ReviewedForward {
    wire::ReviewedForward { kind, to, enabled: true, paused: false }
}

fn add_settings(directory: &Directory, id: AccountId, result: &mut wire::TakenBack) {
    let forwards = directory.account(id).into_iter().flat_map(|account| directory.forwards_of(account));
    let pause = directory.account(id).and_then(|account| directory.paused_forwards(account));
    let paused = pause.map(|pause| pause.destinations).unwrap_or_default();
    let reviewed = forwards.map(|(kind, to, enabled)| {
        let paused = paused.binary_search(&to.to_lowercase()).is_ok();
        wire::ReviewedForward { kind, to, enabled, paused }
    });
    result.forwards = reviewed.collect();
    let grantees: BTreeSet<_> = directory.grants_of(id).map(|(_, grantee, _)| grantee).collect();
    let readers = grantees.into_iter().filter_map(|grantee| directory.grantee_name(grantee));
    result.forwards.extend(readers.map(|to| in_effect(wire::ForwardKind::SharedFolder, to)));
    result.active_script = directory.sieve_scripts(id).active_name().map(str::to_owned);
    result.held = directory.sending_hold(id).is_some();
}
