//! Handlers for `/accounts/{account}/disposable-aliases`.

use super::commit;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::{self, Authorized, JsonBody, PathParam, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    AliasId, Change, Command, Directory, Disposable, DisposableFields, OwnerChange, Refusal, Reply,
};
use estafette_storage::now_ms;
use estafette_types::AccountId;

/// The latest expiry time, the end of the year 9999, in milliseconds since the Unix epoch.
const EXPIRY_MAX_MS: u64 = 253_402_300_799_999;
/// The characters of generated names: 32 that are not easily confused.
const ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
/// The length of a generated name. Its 50 bits can be neither guessed nor expected to collide.
const NAME_CHARS: usize = 10;

const LIST: ShortList<wire::DisposableAlias> = ShortList {
    id: |alias| alias.address.as_str().into(),
    text: |alias| format!("{} {}", alias.address, alias.note),
    sorts: &[
        ("created", |alias| alias.created_ms.into()),
        ("address", |alias| alias.address.as_str().into()),
        ("note", |alias| alias.note.as_str().into()),
        ("expires", |alias| alias.expires_ms.unwrap_or(u64::MAX).into()),
    ],
    order: wire::Order::Desc,
};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListDisposableAliases => list,
        op::CreateDisposableAlias => create,
        op::ChangeDisposableAlias => change,
        op::DeleteDisposableAlias => delete,
    ]
}

fn to_wire(directory: &Directory, id: AliasId) -> Option<wire::DisposableAlias> {
    let alias = directory.alias(id)?;
    let record = directory.disposable(id)?;
    Some(wire::DisposableAlias {
        address: format!("{}@{}", alias.local, directory.domain(alias.domain)?.name),
        note: record.fields.note.clone(),
        expires_ms: record.fields.expires_ms,
        expired: record.expired,
        enabled: record.fields.enabled,
        created_ms: alias.created_ms,
    })
}

fn shown(api: &Api, id: AliasId) -> Result<Json<wire::DisposableAlias>, ApiError> {
    Ok(Json(to_wire(&api.directory(), id).ok_or(Refusal::UnknownAlias)?))
}

/// Finds a disposable alias of an account by its address or local part.
fn find(api: &Api, account: AccountId, name: &str) -> Result<Disposable, ApiError> {
    let directory = api.directory();

    let local = extract::local_part("alias", name)?.folded();
    let found = directory.disposables_of(account).find(|(alias, _)| alias.local.as_str() == local);
    Ok(found.ok_or(Refusal::UnknownAlias)?.1.clone())
}

fn check_expiry(expires_ms: Option<u64>) -> Result<(), Coded> {
    if expires_ms.is_none_or(|time_ms| (now_ms()..=EXPIRY_MAX_MS).contains(&time_ms)) {
        return Ok(());
    }
    Err(Coded::invalid("expires_ms", "invalid-expiry", "expires_ms: choose a time in the future"))
}

fn generated_name() -> Result<String, ApiError> {
    let mut random = [0_u8; NAME_CHARS];
    getrandom::fill(&mut random).map_err(|_| ApiError::Unexpected)?;
    let letters = random.iter().filter_map(|byte| ALPHABET.get(usize::from(*byte) % ALPHABET.len()));
    Ok(letters.map(|letter| char::from(*letter)).collect())
}

/// Handles [`op::ListDisposableAliases`].
async fn list(
    State(api): State<Api>,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::DisposableAlias>>, ApiError> {
    let directory = api.directory();
    let items = directory.disposables_of(account).filter_map(|(alias, _)| to_wire(&directory, alias.id));
    LIST.page(items, &query).map(Json)
}

/// Handles [`op::CreateDisposableAlias`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::NewDisposableAlias>,
) -> Result<Json<wire::DisposableAlias>, ApiError> {
    check_expiry(input.expires_ms)?;
    let is_random = input.name.is_none();
    let chosen = input.name.map_or_else(generated_name, |name| Ok(name.trim().to_lowercase()))?;
    let local = estafette_types::LocalPart::parse(&chosen)
        .map_err(|_| Refusal::from(estafette_directory::OwnerRefusal::InvalidName))?;
    let fields = DisposableFields { note: input.note, expires_ms: input.expires_ms, enabled: true };
    if !is_random {
        // A reserved or taken name is reported as such, whatever the permissions are.
        let change = OwnerChange::CreateDisposable { local: local.clone(), fields: fields.clone() };
        let change = Change::Owner { account, change };
        let directory = api.directory();
        directory.validate(&Command { actor: caller.actor, origin: caller.origin, change })?;
        directory.check_chosen_name(caller.actor, account, &local)?;
    }
    match commit(&api, caller, account, OwnerChange::CreateDisposable { local, fields }).await? {
        Reply::Alias(id) => Ok(shown(&api, id)?),
        _ => Err(ApiError::Unexpected),
    }
}

/// Handles [`op::ChangeDisposableAlias`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
    JsonBody(input): JsonBody<wire::DisposableAliasUpdate>,
) -> Result<Json<wire::DisposableAlias>, ApiError> {
    let Disposable { alias, owner, fields: before, .. } = find(&api, account, &name)?;
    let fields = DisposableFields {
        note: input.note.unwrap_or(before.note),
        expires_ms: input.expires_ms.unwrap_or(before.expires_ms),
        enabled: input.enabled.unwrap_or(before.enabled),
    };
    if fields.expires_ms != before.expires_ms {
        check_expiry(fields.expires_ms)?;
    }
    commit(&api, caller, owner, OwnerChange::ChangeDisposable { alias, fields }).await?;
    shown(&api, alias)
}

/// Handles [`op::DeleteDisposableAlias`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    PathParam(name): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    let Disposable { alias, owner, .. } = find(&api, account, &name)?;
    commit(&api, caller, owner, OwnerChange::DeleteDisposable { alias }).await?;
    Ok(Json(wire::Empty {}))
}
