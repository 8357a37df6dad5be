//! Handlers for `/accounts/{account}/mailboxes/acl`. The directory decides who may change a grant.

use crate::http::caller::Caller;
use crate::http::endpoint::routes;
use crate::http::extract::{JsonBody, PathParams, QueryParams};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::{AclChange, Change, Grantee, OwnerChange};
use estafette_mailbox::{MailboxName, Refusal};
use estafette_types::{AccountId, MailboxId, Rights, RightsEdit};
use std::collections::BTreeMap;
use utoipa_axum::router::OpenApiRouter;

type Names = BTreeMap<MailboxId, MailboxName>;

pub(crate) fn routes() -> OpenApiRouter<Api> {
    OpenApiRouter::new().routes(routes!(list)).routes(routes!(grant, revoke))
}

/// Lists the rights that other accounts have on the mailboxes of an account.
#[utoipa::path(
    get, path = "/accounts/{account}/mailboxes/acl", operation_id = "list_mailbox_grants", tag = "mailboxes",
    responses((status = 200, description = "Success.", body = wire::Page<wire::MailboxGrant>)),
)]
pub(crate) async fn list(
    State(api): State<Api>,
    caller: Caller,
    PathParams(name): PathParams<String>,
) -> Result<Json<wire::Page<wire::MailboxGrant>>, ApiError> {
    let account = caller.account(&api.directory(), &name)?.id;
    let names = names(&api, account).await?;
    Ok(Json(grants(&api, account, &names)))
}

/// Shares mailboxes with another account of the same domain, or with all of them. A delegate, a token
/// or an app password may only take rights away.
#[utoipa::path(
    put, path = "/accounts/{account}/mailboxes/acl/{grantee}", operation_id = "grant_mailbox_rights",
    tag = "mailboxes",
    params(
        ("grantee" = String, Path, description = "The username or an address of an account, or `anyone`."),
    ),
    request_body = wire::NewMailboxGrant,
    responses((status = 200, description = "Success.", body = wire::Page<wire::MailboxGrant>)),
)]
pub(crate) async fn grant(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, grantee)): PathParams<(String, String)>,
    JsonBody(input): JsonBody<wire::NewMailboxGrant>,
) -> Result<Json<wire::Page<wire::MailboxGrant>>, ApiError> {
    let account = caller.account(&api.directory(), &account)?.id;
    // The grant would outlive the token or app password, and lets its holder read mail.
    caller.require_direct()?;
    let edit = RightsEdit::parse(&input.rights)
        .map_err(|error| ApiError::invalid("rights", "invalid-rights", error))?;
    set(&api, caller, account, &grantee, input.mailbox.as_deref(), edit).await.map(Json)
}

/// Takes all rights from a grantee. The rights of `anyone` still apply to it.
#[utoipa::path(
    delete, path = "/accounts/{account}/mailboxes/acl/{grantee}", operation_id = "revoke_mailbox_rights",
    tag = "mailboxes",
    params(
        ("grantee" = String, Path, description = "The username or an address of an account, or `anyone`."),
        wire::MailboxGrantQuery,
    ),
    responses((status = 200, description = "Success.", body = wire::Page<wire::MailboxGrant>)),
)]
pub(crate) async fn revoke(
    State(api): State<Api>,
    caller: Caller,
    PathParams((account, grantee)): PathParams<(String, String)>,
    QueryParams(query): QueryParams<wire::MailboxGrantQuery>,
) -> Result<Json<wire::Page<wire::MailboxGrant>>, ApiError> {
    let account = caller.account(&api.directory(), &account)?.id;
    let edit = RightsEdit::Replace(Rights::NONE);
    set(&api, caller, account, &grantee, query.mailbox.as_deref(), edit).await.map(Json)
}

async fn set(
    api: &Api,
    caller: Caller,
    account: AccountId,
    identifier: &str,
    mailbox: Option<&str>,
    edit: RightsEdit,
) -> Result<wire::Page<wire::MailboxGrant>, ApiError> {
    let grantee = api.directory().grantee_named(account, identifier);
    let grantee = grantee.filter(|grantee| *grantee != Grantee::Account(account)).ok_or_else(|| {
        let reason = format!("'{identifier}' is neither another account of the same domain nor 'anyone'");
        ApiError::invalid("grantee", "unknown-grantee", reason)
    })?;
    let wanted = mailbox.map(MailboxName::parse).transpose()?;
    let names = names(api, account).await?;
    let chosen = names.iter().filter(|(_, name)| wanted.as_ref().is_none_or(|wanted| wanted == *name));
    let mailboxes: Vec<MailboxId> = chosen.map(|(id, _)| *id).collect();
    let Some(at) = api.mail.account_ref(account).filter(|_| !mailboxes.is_empty()) else {
        return Err(estafette_mailstore::Error::from(Refusal::NoMailbox).into());
    };
    api.mail.prune_grants(at).await;
    let name = wanted.map_or_else(|| "*".to_owned(), String::from);
    let change = OwnerChange::Acl(AclChange::Edit { mailboxes, name, grantee, edit });
    api.peers.change(caller.actor, caller.origin, Change::Owner { account, change }).await?;
    Ok(grants(api, account, &names))
}

async fn names(api: &Api, account: AccountId) -> Result<Names, ApiError> {
    let Some(at) = api.mail.account_ref(account) else { return Ok(Names::new()) };
    Ok(api.mail.mailbox_names(at).await?.into_iter().collect())
}

fn grants(api: &Api, account: AccountId, names: &Names) -> wire::Page<wire::MailboxGrant> {
    let directory = api.directory();
    let shown = directory.mailbox_grants(account).filter_map(|(mailbox, grantee, rights)| {
        let (mailbox, grantee) = (names.get(&mailbox)?.to_string(), directory.grantee_name(grantee)?);
        Some(wire::MailboxGrant { mailbox, grantee, rights: rights.to_string() })
    });
    let mut items: Vec<_> = shown.collect();
    items.sort_by(|one, other| (&one.mailbox, &one.grantee).cmp(&(&other.mailbox, &other.grantee)));
    wire::Page::complete(items)
}
