//! Handlers for `/accounts/{account}/group-policy`, and the allowed senders of aliases and groups.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    ALLOWED_SENDERS_MAX, AllowedSender, Change, Directory, GroupPolicy, ListChange, Refusal, SenderPattern,
    Writers,
};
use estafette_types::{AccountId, CustomerId};

const FIELD: &str = "allowed_senders";

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowGroupPolicy => show,
        op::ChangeGroupPolicy => change,
    ]
}

fn allowed_sender(
    directory: &Directory,
    caller: Caller,
    customer: CustomerId,
    text: &str,
) -> Result<AllowedSender, ApiError> {
    let found = match SenderPattern::parse(text.trim()) {
        Ok(SenderPattern::Domain(name)) => Some(directory.allowed_domain(customer, name)),
        _ if text.contains('*') => None,
        _ => caller.destination(directory, text).ok().and_then(|to| directory.allowed_sender(customer, &to)),
    };
    found.ok_or_else(|| {
        let reason = format!("'{text}' is not an existing account or alias, an outside address, or @domain");
        ApiError::invalid(FIELD, "unknown-allowed-sender", reason).with("text", text)
    })
}

/// Parses the allowed senders of a list of `customer`, whose writers change from `before` to `after`.
/// Returns `None` if there is no new list to store.
pub(super) fn allowed_senders(
    directory: &Directory,
    (caller, customer): (Caller, CustomerId),
    (before, after): (Writers, Writers),
    texts: Option<&[String]>,
) -> Result<Option<Vec<AllowedSender>>, ApiError> {
    let given = texts.unwrap_or_default();
    if after != Writers::Listed && !given.is_empty() {
        return Err(ApiError::invalid(FIELD, "senders-not-listed", "they apply only if writers is 'listed'"));
    }
    if after != Writers::Listed || (before == Writers::Listed && texts.is_none()) {
        return Ok(None);
    }
    if given.is_empty() {
        return Err(ApiError::invalid(FIELD, "no-allowed-senders", "name at least one sender"));
    }
    if given.len() > ALLOWED_SENDERS_MAX {
        let field = "allowed senders".to_owned();
        let max = ALLOWED_SENDERS_MAX as u64;
        return Err(Refusal::TooMany { field, max }.into());
    }
    let all = given.iter().map(|text| allowed_sender(directory, caller, customer, text));
    all.collect::<Result<Vec<_>, _>>().map(Some)
}

fn describe(directory: &Directory, id: AccountId) -> wire::GroupPolicy {
    let GroupPolicy { writers, members_send_as } = directory.group_policy(id);
    let allowed_senders = if writers == Writers::Listed { directory.group_senders(id) } else { Vec::new() };
    wire::GroupPolicy { writers, allowed_senders, members_send_as }
}

/// Handles [`op::ShowGroupPolicy`].
async fn show(
    State(api): State<Api>,
    Authorized(id): Authorized<AccountId>,
) -> Result<Json<wire::GroupPolicy>, ApiError> {
    let directory = api.directory();
    Ok(Json(describe(&directory, id)))
}

/// Handles [`op::ChangeGroupPolicy`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(id): Authorized<AccountId>,
    JsonBody(input): JsonBody<wire::GroupPolicyUpdate>,
) -> Result<Json<wire::GroupPolicy>, ApiError> {
    let (id, change) = {
        let directory = api.directory();
        let customer = directory.customer_of_account(id).ok_or(Refusal::NoMailbox)?;
        let before = directory.group_policy(id);
        let policy = GroupPolicy {
            writers: input.writers.unwrap_or(before.writers),
            members_send_as: input.members_send_as.unwrap_or(before.members_send_as),
        };
        let writers = (before.writers, policy.writers);
        let texts = input.allowed_senders.as_deref();
        let senders = allowed_senders(&directory, (caller, customer), writers, texts)?;
        (id, Change::List(ListChange::Group(id, policy, senders)))
    };
    api.peers.change(caller.actor, caller.origin, change).await?;
    Ok(Json(describe(&api.directory(), id)))
}
