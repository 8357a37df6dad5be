//! Handlers for the retention rules of customers, domains and accounts (decision 177).

use crate::accounts::own_account::messages::{locate, scan};
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Change, Command, Owner};
use estafette_mailbox::MailboxName;
use estafette_retention::{RetentionService, source_of};
use estafette_types::AccountId;
use futures_util::FutureExt;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowCustomerRetention => show,
        op::PreviewCustomerRetention => preview,
        op::SetCustomerRetention => set,
        op::ShowDomainRetention => show,
        op::PreviewDomainRetention => preview,
        op::SetDomainRetention => set,
        op::ShowAccountRetention => show,
        op::PreviewAccountRetention => preview,
        op::SetAccountRetention => set,
        op::ListRetainedFolders => folders,
    ]
}

fn service(api: &MailApi) -> RetentionService {
    RetentionService::new(&api.mail, &api.group.spam_filter)
}

fn describe(api: &MailApi, caller: Caller, owner: Owner) -> wire::RetentionRules {
    let directory = api.directory();
    let inherited = directory.retention_levels(owner).skip(1).flat_map(|level| {
        let rules = directory.retention_rules(level).iter().cloned();
        rules.map(move |rule| wire::InheritedRetentionRule { source: source_of(level), rule })
    });
    let is_shown = |account| caller.own().is_none_or(|own| directory.opens_legal_hold(own, account).is_ok());
    let accounts = directory.accounts_under_retention(owner).into_iter();
    let held = accounts.filter(|account| directory.is_under_legal_hold(*account) && is_shown(*account));
    wire::RetentionRules {
        rules: directory.retention_rules(owner).to_vec(),
        inherited: inherited.collect(),
        in_plan: directory.permit_retention(owner).is_ok(),
        held_accounts: held.count() as u64,
    }
}

/// Gives the names their stored form, and explains what the directory would only refuse.
fn normalize(input: wire::RetentionUpdate) -> Result<Vec<wire::RetentionRule>, ApiError> {
    let mut rules: Vec<wire::RetentionRule> = Vec::new();
    // The directory refuses a longer list.
    for mut rule in input.rules.into_iter().take(wire::RETENTION_RULES_MAX + 1) {
        if (rule.folder == wire::RetentionFolder::Named) != rule.name.is_some() {
            return Err(ApiError::field("name", "give a name if, and only if, the folder is `named`"));
        }
        if let Some(name) = &mut rule.name {
            *name = MailboxName::parse(name).map_err(|error| ApiError::field("name", error))?.to_string();
        }
        rule.subfolders |= rule.folder == wire::RetentionFolder::All;
        if rules.iter().any(|earlier| earlier.has_same_folder(&rule)) {
            return Err(ApiError::field("rules", format!("{rule} is the second rule for its folder")));
        }
        rules.push(rule);
    }
    Ok(rules)
}

/// Handles [`op::ShowCustomerRetention`], [`op::ShowDomainRetention`] and [`op::ShowAccountRetention`].
async fn show(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(owner): Authorized<Owner>,
) -> Result<Json<wire::RetentionRules>, ApiError> {
    Ok(Json(describe(&api, caller, owner)))
}

/// Handles [`op::PreviewCustomerRetention`], [`op::PreviewDomainRetention`] and
/// [`op::PreviewAccountRetention`].
async fn preview(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(owner): Authorized<Owner>,
    JsonBody(input): JsonBody<wire::RetentionUpdate>,
) -> Result<Json<wire::RetentionPreview>, ApiError> {
    let rules = normalize(input)?;
    // Whoever cannot save the rules learns nothing of the mail that they would reach.
    let change = Change::SetRetention(owner, rules.clone());
    api.directory().validate(&Command { actor: caller.actor, origin: caller.origin, change })?;
    let counting = service(&api).preview(owner, rules, caller.own()).map(Ok).boxed();
    api.search_shards(caller, counting).await.map(Json)
}

/// Handles [`op::SetCustomerRetention`], [`op::SetDomainRetention`] and [`op::SetAccountRetention`].
async fn set(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(owner): Authorized<Owner>,
    JsonBody(input): JsonBody<wire::RetentionUpdate>,
) -> Result<Json<wire::RetentionRules>, ApiError> {
    api.peers.change(caller.actor, caller.origin, Change::SetRetention(owner, normalize(input)?)).await?;
    Ok(Json(describe(&api, caller, owner)))
}

/// Handles [`op::ListRetainedFolders`]. The response must not reveal a legal hold to the owner.
async fn folders(
    State(api): State<MailApi>,
    Authorized(account): Authorized<AccountId>,
) -> Result<Json<wire::RetainedFolders>, ApiError> {
    let at = locate(&api, account).await?;
    let policy = service(&api).policy(account);
    let covered = scan(&api, at, move |mail| Ok(policy.folders(mail.store(), at)?)).await?;
    let visible = covered.into_iter().filter(|folder| !folder.name.is_hidden());
    let folders = visible.map(|folder| wire::RetainedFolder {
        id: estafette_jmap_server::mailbox_id(folder.at.mailbox),
        name: folder.name.to_string(),
        days: folder.days(),
        source: folder.source,
    });
    Ok(Json(wire::RetainedFolders { folders: folders.collect() }))
}
