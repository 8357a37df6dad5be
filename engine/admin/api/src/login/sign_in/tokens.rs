//! Handlers for `/api-tokens`.

use crate::http::authentication::token;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{JsonBody, PathParam, QueryParams};
use crate::http::paging::{decode_cursor, encode_cursor};
use crate::login::credentials::issued;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use axum::http::StatusCode;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_auth::request::{format_token_id, parse_token_id};
use estafette_directory::{ApiToken, Change, Directory, Refusal, SignInChange, TokenScope};
use estafette_storage::now_ms;
use estafette_types::AccountId;

/// The maximum number of tokens in a response.
const LISTED_MAX: usize = 10_000;
/// The maximum length of a token's name, in characters.
const NAME_MAX_CHARS: usize = 100;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListApiTokens => list,
        op::CreateApiToken => create,
        op::ListTokenPasswords => list_passwords,
        op::RevokeApiToken => revoke,
    ]
}

fn to_wire(directory: &Directory, account: AccountId, token: &ApiToken) -> wire::ApiToken {
    let TokenScope { read_only, areas, domain } = &token.scope;
    wire::ApiToken {
        id: format_token_id(account, token.id),
        name: token.name.clone(),
        account: directory.account(account).map(|account| account.username.to_string()).unwrap_or_default(),
        read_only: *read_only,
        areas: areas.as_ref().map(|areas| areas.iter().copied().collect()),
        domain: domain
            .map(|id| directory.domain(id).map(|domain| domain.name.to_string()).unwrap_or_default()),
        created_ms: token.created_ms,
        expires_ms: token.expires_ms,
    }
}

fn find(directory: &Directory, account: AccountId, number: u32) -> Result<&ApiToken, ApiError> {
    let found =
        directory.sign_in(account).and_then(|record| record.tokens.iter().find(|token| token.id == number));
    found.ok_or_else(unknown)
}

fn unknown() -> ApiError {
    let message = "the API token does not exist, or has been revoked";
    ApiError::Coded(Coded::new(StatusCode::NOT_FOUND, "unknown-api-token", message))
}

/// Handles [`op::ListApiTokens`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::ApiTokenQuery>,
) -> Result<Json<wire::Page<wire::ApiToken>>, ApiError> {
    let directory = api.directory();
    let only = query.account.map(|name| caller.managed_account(&directory, &name)).transpose()?;
    let records = directory
        .token_holders()
        .filter(|(id, _)| only.is_none_or(|only| only == *id) && caller.manages(&directory, *id));
    let mut tokens = records.flat_map(|(id, record)| record.tokens.iter().map(move |token| (id, token)));
    let items = tokens.by_ref().take(LISTED_MAX).map(|(id, token)| to_wire(&directory, id, token)).collect();
    Ok(Json(wire::Page::partial(items, tokens.next().is_some())))
}

fn scope(directory: &Directory, caller: Caller, input: &wire::NewApiToken) -> Result<TokenScope, ApiError> {
    if !(1..=NAME_MAX_CHARS).contains(&input.name.trim().chars().count()) {
        return Err(
            Coded::invalid("name", "invalid-token-name", "the name must have 1 to 100 characters").into()
        );
    }
    if input.expires_ms.is_some_and(|expires_ms| expires_ms <= now_ms()) {
        return Err(Coded::invalid("expires_ms", "expiry-in-past", "the expiry must be in the future").into());
    }
    if input.areas.as_ref().is_some_and(Vec::is_empty) {
        return Err(Coded::invalid(
            "areas",
            "no-areas",
            "name at least one area, or omit the field to allow all",
        )
        .into());
    }
    let unknown = |_| {
        ApiError::from(Coded::invalid(
            "domain",
            "unknown-token-domain",
            "you administer no domain of this name",
        ))
    };
    Ok(TokenScope {
        read_only: input.read_only,
        areas: input.areas.as_ref().map(|areas| areas.iter().copied().collect()),
        domain: input
            .domain
            .as_ref()
            .map(|name| caller.domain(directory, name).map_err(unknown))
            .transpose()?
            .map(|d| d.id),
    })
}

/// Handles [`op::CreateApiToken`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewApiToken>,
) -> Result<Json<wire::CreatedApiToken>, ApiError> {
    caller.require_direct()?;
    let account = match &input.account {
        Some(name) => caller.managed_account(&api.directory(), name)?,
        None => caller.own().ok_or_else(|| {
            ApiError::invalid("account", "value-required", "name the account as which the token acts")
        })?,
    };
    let scope = scope(&api.directory(), caller, &input)?;
    let holder = api.directory().account(account).cloned().ok_or(Refusal::UnknownAccount)?;
    api.confirm_password(caller, &holder, input.current_password.as_deref()).await?;
    let (id, secret) = token::generate(account)?;
    let hash = *blake3::hash(secret.as_bytes()).as_bytes();
    let name = input.name.trim().to_owned();
    let change = SignInChange::CreateToken(ApiToken {
        id,
        hash,
        name,
        scope,
        created_ms: 0,
        expires_ms: input.expires_ms,
    });
    api.peers.change(caller.actor, caller.origin, Change::SignIn { account, change }).await?;
    let directory = api.directory();
    let token = to_wire(&directory, account, find(&directory, account, id)?);
    Ok(Json(wire::CreatedApiToken { token, secret }))
}

/// The holder and the number of a token that the caller manages, whether or not it still exists.
fn managed(directory: &Directory, caller: Caller, id: &str) -> Result<(AccountId, u32), ApiError> {
    parse_token_id(id).filter(|(holder, _)| caller.manages(directory, *holder)).ok_or_else(unknown)
}

/// A page of the passwords that a token has set, beginning with the account `from`.
fn passwords(
    directory: &Directory,
    caller: Caller,
    (holder, id): (AccountId, u32),
    from: AccountId,
) -> wire::Page<wire::IssuedPassword> {
    let all = directory.passwords_issued_by(holder, (Some(id), from));
    let own = all.take_while(|(_, password)| password.issuer.token == Some(id));
    let (items, next) = issued::page(directory, caller, own);
    wire::Page::with_next(items, next.map(|account| encode_cursor(&account.0)))
}

/// Handles [`op::ListTokenPasswords`].
async fn list_passwords(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<String>,
    QueryParams(query): QueryParams<wire::TokenPasswordQuery>,
) -> Result<Json<wire::Page<wire::IssuedPassword>>, ApiError> {
    let directory = api.directory();
    let token = managed(&directory, caller, &id)?;
    let from: u64 = match &query.after {
        Some(cursor) => decode_cursor(cursor)?,
        None => 0,
    };
    Ok(Json(passwords(&directory, caller, token, AccountId(from))))
}

/// Handles [`op::RevokeApiToken`].
async fn revoke(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::RevokedApiToken>, ApiError> {
    let (account, id) = managed(&api.directory(), caller, &id)?;
    find(&api.directory(), account, id)?;
    let change = SignInChange::RevokeToken { id };
    api.peers.change(caller.actor, caller.origin, Change::SignIn { account, change }).await?;
    let page = passwords(&api.directory(), caller, (account, id), AccountId(0));
    Ok(Json(wire::RevokedApiToken { passwords: page.items, next: page.next }))
}
