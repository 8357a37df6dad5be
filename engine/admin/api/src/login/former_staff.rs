//! Handlers for `/domains/{domain}/former-staff/settings`: what former delegates and resellers have set.
//!
//! Invariant: the settings of an account that is closed to the caller are neither listed nor revoked.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, QueryParams};
use crate::http::paging::ShortList;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{LeftSetting, Refusal};
use estafette_storage::now_ms;
use estafette_types::DomainId;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ListFormerStaffSettings => list, op::RevokeFormerStaffSettings => revoke]
}

const SETTINGS: ShortList<wire::FormerStaffSetting> = ShortList {
    id: |one| format!("{} {} {}", one.address, one.kind, one.id).as_str().into(),
    text: |one| {
        let author = one.author.as_deref().unwrap_or_default();
        format!("{author} {} {} {}", one.address, one.kind, one.value.as_deref().unwrap_or_default())
    },
    sorts: &[
        ("address", |one| one.address.as_str().into()),
        ("author", |one| one.author.as_deref().unwrap_or_default().into()),
    ],
    order: wire::Order::Asc,
};

/// The settings that the caller may see. Finding them examines the whole domain, so it leaves the runtime.
async fn visible(api: &Api, caller: Caller, domain: DomainId) -> Result<Vec<LeftSetting>, ApiError> {
    let api = api.clone();
    let find = move || {
        let directory = api.directory();
        let mut all = directory.settings_of_former_staff(domain, now_ms());
        all.retain(|left| left.account().is_none_or(|id| caller.manages(&directory, id)));
        all
    };
    Ok(tokio::task::spawn_blocking(find).await?)
}

/// Handles [`op::ListFormerStaffSettings`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    QueryParams(query): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::FormerStaffSetting>>, ApiError> {
    let all = visible(&api, caller, domain).await?;
    SETTINGS.page(all.into_iter().map(|left| left.info), &query).map(Json)
}

/// Handles [`op::RevokeFormerStaffSettings`].
async fn revoke(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    JsonBody(input): JsonBody<wire::SettingsRevocation>,
) -> Result<Json<wire::RevokedSettings>, ApiError> {
    let max = wire::SettingsRevocation::IDS_MAX;
    if input.ids.len() > max {
        return Err(Refusal::TooMany { field: "ids".to_owned(), max: max as u64 }.into());
    }
    let mut chosen = visible(&api, caller, domain).await?;
    chosen.retain(|left| input.ids.contains(&left.info.id));
    let mut result = wire::RevokedSettings::default();
    for left in chosen {
        match revoke_one(&api, caller, &left).await {
            Ok(()) => result.revoked.push(left.info),
            Err(estafette_node::Error::Refused(refusal)) => result.refused.push(wire::RefusedRevocation {
                setting: left.info,
                code: refusal.code().to_owned(),
                message: refusal.to_string(),
            }),
            Err(error) => return Err(error.into()),
        }
    }
    Ok(Json(result))
}

async fn revoke_one(api: &Api, caller: Caller, left: &LeftSetting) -> Result<(), estafette_node::Error> {
    // An earlier revocation may have changed the same list, so the changes are made only now.
    let changes = api.directory().revocation(left, now_ms());
    for change in changes {
        api.peers.change(caller.actor, caller.origin, change).await?;
    }
    Ok(())
}
