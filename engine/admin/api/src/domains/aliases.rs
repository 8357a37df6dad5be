//! Handlers for `/aliases`.

use super::list_policy::allowed_senders;
use crate::http::caller::Caller;
use crate::http::extract::{self, Authorized, JsonBody};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{
    Alias, AliasId, AliasOptions, AllowedSender, Change, Destination, Directory, ListChange, NewAlias,
    Refusal, Reply, Right,
};
use estafette_types::{DomainId, LocalPart};
use std::sync::Arc;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ShowAlias => show,
        op::CreateAlias => create,
        op::ChangeAlias => change,
        op::DeleteAlias => delete,
    ]
}

/// The changes that save an alias. Until the second one, a new list of senders admits nobody.
pub(super) struct Edit {
    pub(super) change: Change,
    senders: Option<Vec<AllowedSender>>,
}

impl Edit {
    /// Prepares to give the `old` alias, or else a new one at this address, these values.
    pub(super) fn new(
        directory: &Directory,
        caller: Caller,
        (domain, local): (DomainId, LocalPart),
        old: Option<&Alias>,
        (destinations, options): (Vec<Destination>, AliasOptions),
        senders: Option<&[String]>,
    ) -> Result<Edit, ApiError> {
        let customer = directory.customer_of_domain(domain).ok_or(Refusal::UnknownDomain)?;
        let writers = (old.map(|old| old.options.writers).unwrap_or_default(), options.writers);
        let senders = allowed_senders(directory, (caller, customer), writers, senders)?;
        let change = match old {
            Some(old) => Change::ChangeAlias { alias: old.id, destinations, options },
            None => Change::CreateAlias(NewAlias { domain, local, destinations, options }),
        };
        Ok(Edit { change, senders })
    }

    pub(super) async fn commit(self, api: &Api, caller: Caller) -> Result<AliasId, ApiError> {
        let known = if let Change::ChangeAlias { alias, .. } = self.change { Some(alias) } else { None };
        let id = match api.peers.change(caller.actor, caller.origin, self.change).await? {
            Reply::Alias(id) => id,
            _ => known.ok_or(ApiError::Unexpected)?,
        };
        if let Some(senders) = self.senders {
            let change = Change::List(ListChange::AliasSenders(id, senders));
            api.peers.change(caller.actor, caller.origin, change).await?;
        }
        Ok(id)
    }
}

fn info(directory: &Directory, id: AliasId) -> Result<wire::AliasInfo, ApiError> {
    Ok(directory.alias_info(directory.alias(id).ok_or(Refusal::UnknownAlias)?))
}

/// Handles [`op::ShowAlias`].
async fn show(
    State(api): State<Api>,
    Authorized(alias): Authorized<Arc<Alias>>,
) -> Result<Json<wire::AliasInfo>, ApiError> {
    let directory = api.directory();
    Ok(Json(directory.alias_info(&alias)))
}

/// Handles [`op::CreateAlias`].
async fn create(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::NewAlias>,
) -> Result<Json<wire::AliasInfo>, ApiError> {
    let address = extract::address("address", &input.address)?;
    let edit = {
        let directory = api.directory();
        let domain = caller.domain_for(&directory, address.domain.as_str(), Right::Aliases)?.id;
        let destinations = extract::destinations(&directory, caller, Some(domain), &input.destinations)?;
        let senders = Some(input.allowed_senders.as_slice());
        Edit::new(&directory, caller, (domain, address.local), None, (destinations, input.options), senders)?
    };
    let id = edit.commit(&api, caller).await?;
    Ok(Json(info(&api.directory(), id)?))
}

/// Handles [`op::ChangeAlias`].
async fn change(
    State(api): State<Api>,
    caller: Caller,
    Authorized(alias): Authorized<Arc<Alias>>,
    JsonBody(input): JsonBody<wire::AliasUpdate>,
) -> Result<Json<wire::AliasInfo>, ApiError> {
    let edit = {
        let directory = api.directory();
        let mut destinations = match &input.destinations {
            Some(texts) => extract::destinations(&directory, caller, Some(alias.domain), texts)?,
            None => alias.destinations.clone(),
        };
        let customer = directory.customer_of_domain(alias.domain).ok_or(Refusal::UnknownDomain)?;
        // An added address means its present holder, and replaces a dead destination of that name.
        for typed in extract::destinations(&directory, caller, Some(alias.domain), &input.add)? {
            destinations.push(directory.stored_form(customer, &typed));
        }
        let remove = extract::destinations(&directory, caller, Some(alias.domain), &input.remove)?;
        directory.remove_destinations(customer, &mut destinations, &remove);
        let options = AliasOptions {
            deliver_locally: input.deliver_locally.unwrap_or(alias.options.deliver_locally),
            bounce: input.bounce.unwrap_or(alias.options.bounce),
            everyone: input.everyone.unwrap_or(alias.options.everyone),
            writers: input.writers.unwrap_or(alias.options.writers),
            members_send_as: input.members_send_as.unwrap_or(alias.options.members_send_as),
        };
        let at = (alias.domain, alias.local.clone());
        let senders = input.allowed_senders.as_deref();
        Edit::new(&directory, caller, at, Some(&*alias), (destinations, options), senders)?
    };
    let alias = edit.commit(&api, caller).await?;
    Ok(Json(info(&api.directory(), alias)?))
}

/// Handles [`op::DeleteAlias`].
async fn delete(
    State(api): State<Api>,
    caller: Caller,
    Authorized(alias): Authorized<Arc<Alias>>,
) -> Result<Json<wire::Empty>, ApiError> {
    let alias = alias.id;
    api.peers.change(caller.actor, caller.origin, Change::DeleteAlias { alias }).await?;
    Ok(Json(wire::Empty {}))
}
