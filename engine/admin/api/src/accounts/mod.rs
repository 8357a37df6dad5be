//! Handlers for `/accounts` and `/me`.

pub(crate) mod acl;
pub(crate) mod addresses;
pub(crate) mod attachments;
pub(crate) mod bulk_creation;
pub(crate) mod deleted;
pub(crate) mod import;
pub(crate) mod legal_hold;
pub(crate) mod mailboxes;
pub(crate) mod messages;
pub(crate) mod own_account;
pub(crate) mod purge;
pub(crate) mod send_as;
pub(crate) mod services;
pub(crate) mod shares;
pub(crate) mod team;
pub(crate) mod user_rules;

use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody, QueryParams};
use crate::login::credentials::Onboarding;
use crate::login::passwords::Names;
use crate::router::{Route, routes};
use crate::{Api, ApiError, convert};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Account, AccountChange, AccountInfo, Change, HostingChange, NewAccount, QuotaChoice, Refusal, Reply,
    Right, TeamRefusal,
};
use estafette_mailbox::{AccountRef, Action};
use estafette_mailstore::AccountActivity;
use estafette_types::AccountId;
use std::collections::BTreeMap;
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowMe => me,
        op::ShowAccount => show,
        op::CreateAccount => create,
        op::ChangeAccount => change,
        op::ListAccountReferences => references,
        op::DeleteAccount => delete,
    ]
}

/// Returns an account with its current storage use.
pub(super) async fn details(api: &Api, id: AccountId) -> Result<wire::AccountDetails, ApiError> {
    let info = {
        let directory = api.directory();
        directory.account_info(directory.account(id).ok_or(Refusal::UnknownAccount)?)
    };
    with_usage(api, vec![info]).await.pop().ok_or(ApiError::Unexpected)
}

/// Adds the storage use of each account, which is unknown if its shard is unreachable or it awaits its data.
pub(super) async fn with_usage(api: &Api, infos: Vec<AccountInfo>) -> Vec<wire::AccountDetails> {
    let at: Vec<AccountRef> =
        infos.iter().filter_map(|info| api.mail.account_ref(AccountId(info.id))).collect();
    let known: BTreeMap<AccountId, Option<AccountActivity>> =
        at.iter().map(|at| at.account).zip(api.mail.activity(&at).await).collect();
    let ids = infos.iter().map(|info| AccountId(info.id)).collect();
    let failures = crate::login::credentials::outcome::failed_invitations(api, ids).await;
    let with_usage = |info: AccountInfo| {
        let activity = known.get(&AccountId(info.id)).copied().unwrap_or(Some(AccountActivity::default()));
        let awaits_data = api.directory().awaits_data(AccountId(info.id));
        let activity = activity.filter(|_| !awaits_data);
        let permissions = api.directory().permissions(AccountId(info.id));
        let is_off = |feature: &wire::Feature| {
            estafette_directory::Permission::of_feature(*feature).is_some_and(|one| !one.is_in(permissions))
        };
        wire::AccountDetails {
            awaits_data,
            invitation_failure: failures.get(&AccountId(info.id)).cloned(),
            disabled_features: wire::Feature::ALL.into_iter().filter(is_off).collect(),
            account: info,
            used_bytes: activity.map(|activity| activity.bytes),
            messages: activity.map(|activity| activity.messages),
            last_sign_in_ms: activity.and_then(|activity| activity.last_sign_in_ms),
            last_received_ms: activity.and_then(|activity| activity.last_received_ms),
        }
    };
    infos.into_iter().map(with_usage).collect()
}

/// Handles [`op::ShowMe`].
async fn me(State(api): State<Api>, caller: Caller) -> Result<Json<wire::AccountDetails>, ApiError> {
    let id = caller.own().ok_or(Refusal::UnknownAccount)?;
    details(&api, id).await.map(Json)
}

/// Handles [`op::ShowAccount`].
async fn show(
    State(api): State<Api>,
    Authorized(id): Authorized<AccountId>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    details(&api, id).await.map(Json)
}

/// Handles [`op::CreateAccount`].
pub(super) async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewAccount>,
) -> Result<Json<wire::CreatedAccount>, ApiError> {
    caller.may_give_role(input.role.is_some_and(|role| role != wire::Role::Owner))?;
    let address = extract::address("address", &input.address)?;
    let (domain, shard) = {
        let directory = api.directory();
        let domain = caller.domain_for(&directory, address.domain.as_str(), Right::Accounts)?;
        (domain, directory.emptiest_shard().ok_or(ApiError::NotReady)?)
    };
    let names = Names { username: None, prefix: Some(&domain.prefix), addresses: vec![address.to_string()] };
    let kind = input.kind.unwrap_or_default();
    let has_login = kind == wire::AccountKind::Person;
    if !has_login && (matches!(input.password, Some(Some(_))) || input.onboarding.is_some()) {
        return Err(Refusal::Team(TeamRefusal::NoLogin).into());
    }
    let onboarding = Onboarding::parse(&api, input.onboarding)?;
    let wanted = if has_login { onboarding.password(input.password) } else { Some(None) };
    let password = api.password(wanted, names).await?;
    let account = NewAccount {
        local: address.local,
        real_name: input.real_name,
        quota: input.quota.map(convert::quota).unwrap_or_default(),
        password_hash: password.hash.clone(),
        role: input.role.unwrap_or(wire::Role::Owner),
        shard,
    };
    let change = team::creation(&api.directory(), caller, &domain, account, kind, &input.members)?;
    let reply = api.peers.change(caller.actor, caller.origin, change).await?;
    let Reply::Account { id, .. } = reply else { return Err(ApiError::Unexpected) };
    api.store_scram_verifier(id, &password).await;
    ensure_mailboxes(&api, id).await;
    let onboarding = onboarding.finish(&api, caller, id).await;
    let account = details(&api, id).await?;
    Ok(Json(wire::CreatedAccount { account, password: password.generated, onboarding }))
}

/// Creates the default mailboxes of a new account. The first delivery would also create them, so a
/// failure is only logged.
pub(super) async fn ensure_mailboxes(api: &Api, account: AccountId) {
    let Some(at) = api.mail.account_ref(account) else { return };
    if let Err(error) = api.mail.execute(at, Action::Ensure, Vec::new()).await {
        tracing::warn!(account = account.0, %error, "cannot create the default mailboxes of a new account");
    }
}

/// Refuses that a customer lowers a quota below the stored mail, if its plan limits the sum of quotas. It
/// could otherwise give the same storage to one account after another.
async fn check_quota(api: &Api, caller: Caller, id: AccountId, quota: QuotaChoice) -> Result<(), ApiError> {
    let bytes = {
        let directory = api.directory();
        let account = directory.account(id).ok_or(Refusal::UnknownAccount)?;
        let Some(domain) = account.domain.and_then(|id| directory.domain(id)) else { return Ok(()) };
        let bytes = match quota {
            QuotaChoice::Default => domain.default_quota_bytes,
            QuotaChoice::Bytes(bytes) => bytes,
            QuotaChoice::Unlimited => return Ok(()),
        };
        let plan = directory.plan_of(domain).map(|plan| &plan.fields);
        if caller.is_operator(&directory)
            || plan.is_none_or(|plan| plan.overcommit || plan.storage_bytes.is_none())
            || account.quota_bytes.is_some_and(|old| old <= bytes)
        {
            return Ok(());
        }
        bytes
    };
    if details(api, id).await?.used_bytes.ok_or(ApiError::NotReady)? > bytes {
        let message = "the account stores more mail than this quota; delete mail first";
        return Err(Coded::invalid("quota", "quota-below-use", message).into());
    }
    Ok(())
}

/// Handles [`op::ChangeAccount`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    JsonBody(input): JsonBody<wire::AccountUpdate>,
) -> Result<Json<wire::AccountDetails>, ApiError> {
    caller.may_give_role(input.role.is_some_and(|role| role != wire::Role::Owner))?;
    // These decide who reaches the account's mail.
    let is_sensitive = input.role.is_some() || input.locked.is_some() || input.primary.is_some();
    if is_sensitive && caller.method() == Some(estafette_auth::Method::Link) {
        return Err(crate::http::authentication::not_recent());
    }
    let primary = input.primary.map(|text| addresses::local_part_in(&api, &account, &text)).transpose()?;
    let account = account.id;
    let change = AccountChange {
        real_name: input.real_name,
        quota: input.quota.map(convert::quota),
        role: input.role,
        disabled: input.disabled,
        locked: input.locked,
        primary,
    };
    let quota = change.quota;
    let change = Change::ChangeAccount { account, change };
    if let Some(quota) = quota {
        caller.require_permission(&api.directory(), &change)?;
        check_quota(&api, caller, account, quota).await?;
    }
    api.peers.change(caller.actor, caller.origin, change).await?;
    details(&api, account).await.map(Json)
}

/// Handles [`op::ListAccountReferences`].
async fn references(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::Page<wire::AccountReference>>, ApiError> {
    let directory = api.directory();
    caller.require_permission(&directory, &Change::DeleteAccount { account })?;
    let mut all = directory.references_to(account);
    all.retain(|(domain, _)| caller.has_right(&directory, *domain, Right::Accounts));
    Ok(Json(wire::Page::complete(all.into_iter().map(|(_, reference)| reference).collect())))
}

/// Handles [`op::DeleteAccount`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    QueryParams(wire::AccountDeleteQuery { confirm, purge, successor }): QueryParams<
        wire::AccountDeleteQuery,
    >,
) -> Result<Json<wire::Deletion>, ApiError> {
    let change = Change::DeleteAccount { account: account.id };
    caller.require_permission(&api.directory(), &change)?;
    extract::confirm(&wire::ConfirmQuery { confirm }, account.username.as_str())?;
    let change = match successor {
        Some(name) => {
            let name = crate::http::typed::name(&api.directory(), account.domain, &name);
            let found = caller.account_for(&api.directory(), &name, Right::Aliases);
            let successor = found.map_err(|_| Refusal::InvalidSuccessor)?.id;
            Change::Hosting(HostingChange::HandOver { account: account.id, successor, purge })
        }
        None if purge => change,
        None => Change::Hosting(HostingChange::DeleteAccount(account.id)),
    };
    let reply = api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(deleted::finish(&api, account.id.0, reply, 1).await))
}
