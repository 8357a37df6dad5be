//! Checks that a caller is among those whom the declaration of an operation names, and finds the
//! subject of the operation for its handler.
//!
//! Invariant: only a caller who sees the whole server learns whether a name exists. All others get the
//! same refusal for an unknown object as for a foreign one.

use super::authentication::scope::Call;
use super::caller::Caller;
use super::error::Coded;
use crate::ApiError;
use axum::http::StatusCode;
use estafette_api_types::operations::{Restricted, Subject, Who};
use estafette_directory::{Account, Alias, Customer, Directory, Feature, HostedDomain, Refusal, Right};
use estafette_types::{AccountId, Domain, Rights};
use std::sync::Arc;

/// The subject of an operation, on which the caller has the declared rights.
#[derive(Clone)]
pub(crate) enum AuthorizedSubject {
    None,
    Account(Arc<Account>),
    Alias(Arc<Alias>),
    /// A domain, and the name by which the request has called it. That may be a domain alias.
    Domain(Arc<HostedDomain>, Domain),
    Customer(Customer),
}

impl AuthorizedSubject {
    pub(crate) fn account(&self) -> Option<AccountId> {
        if let AuthorizedSubject::Account(account) = self { Some(account.id) } else { None }
    }
}

/// Decides whether `caller` may make the call. A declaration whose `who` does not suit its `subject`
/// refuses everybody.
pub(crate) fn authorize(
    directory: &Directory,
    caller: Caller,
    call: &Call,
) -> Result<AuthorizedSubject, ApiError> {
    let who = call.declaration.who;
    let name = call.subject_name.as_str();
    if call.declaration.is_open_to(Restricted::TeamMember)
        && let Some(team) = caller.team(directory, name)
    {
        return Ok(AuthorizedSubject::Account(team));
    }
    Ok(match call.declaration.subject {
        Subject::None => {
            require_role(directory, caller, who)?;
            AuthorizedSubject::None
        }
        Subject::Account => AuthorizedSubject::Account(account(directory, caller, who, name)?),
        Subject::Alias => AuthorizedSubject::Alias(alias(directory, caller, who, name)?),
        Subject::Domain => {
            let domain = domain(directory, caller, who, name)?;
            AuthorizedSubject::Domain(domain, Domain::parse(name).map_err(|_| Refusal::UnknownDomain)?)
        }
        Subject::Customer => AuthorizedSubject::Customer(customer(directory, caller, who, name)?),
    })
}

/// Requires a role or a right, in whatever domain.
fn require_role(directory: &Directory, caller: Caller, who: Who) -> Result<(), Refusal> {
    match who {
        Who::User => Ok(()),
        Who::Staff => caller.require_staff(directory),
        Who::StaffWith(right) => caller.require_right(directory, right),
        Who::Administrator => caller.require_administrator(directory),
        Who::Seller => caller.require_seller(directory),
        Who::Operator | Who::Monitoring => caller.require_operator(directory),
        Who::Console => caller.require_console(),
        _ => Err(Refusal::NotAllowed),
    }
}

fn account(directory: &Directory, caller: Caller, who: Who, name: &str) -> Result<Arc<Account>, ApiError> {
    match who {
        Who::OwnerOr(right) => return Ok(caller.account_for(directory, name, right)?),
        Who::StaffWith(right) => {
            let account = caller.account_for(directory, name, right)?;
            let is_allowed = caller.is_operator(directory)
                || account.domain.is_some_and(|home| caller.has_right(directory, home, right));
            return if is_allowed { Ok(account) } else { Err(Refusal::NotAllowed.into()) };
        }
        Who::OwnerOrWebmail => return Ok(account_with_webmail(directory, caller, name)?),
        Who::OwnerOrSharer => return Ok(shared_account(directory, caller, name)?),
        _ => {}
    }
    let account = caller.account(directory, name)?;
    // The control socket has no account, and acts for every owner.
    let is_owner = caller.own().is_none_or(|own| own == account.id);
    let is_operator = caller.is_operator(directory);
    let is_allowed = match who {
        Who::OwnerOfHistory if !is_owner => {
            let message = "only the owner of an account can read, restore or erase its mail history";
            return Err(Coded::new(StatusCode::FORBIDDEN, "history-owner-only", message).into());
        }
        Who::OwnerOfHistory => true,
        Who::OwnerInPerson => {
            caller.require_owner_in_person(account.id)?;
            true
        }
        Who::Administrator => {
            is_operator || account.domain.is_some_and(|home| caller.administers(directory, home))
        }
        Who::Operator => is_operator,
        _ => false,
    };
    if is_allowed { Ok(account) } else { Err(Refusal::NotAllowed.into()) }
}

/// The webmail needs some settings of an owner who may not use the settings pages.
fn account_with_webmail(directory: &Directory, caller: Caller, name: &str) -> Result<Arc<Account>, Refusal> {
    if let Some(login) = directory.login(name)
        && caller.own() == Some(login.account.id)
        && directory.has_feature(&login.account, Feature::Webmail)
    {
        return Ok(login.account);
    }
    caller.account(directory, name)
}

/// Finds an account that the caller manages, or on a part of which the caller holds the right `a`.
fn shared_account(directory: &Directory, caller: Caller, name: &str) -> Result<Arc<Account>, Refusal> {
    let refusal = match caller.account(directory, name) {
        Ok(account) => return Ok(account),
        Err(refusal) => refusal,
    };
    let (Some(holder), Some(login)) = (caller.own(), directory.login(name)) else { return Err(refusal) };
    let id = login.account.id;
    let may_share =
        directory.grants_of(id).any(|(on, ..)| directory.rights_on(id, on, holder).has(Rights::ADMINISTER));
    if may_share && caller.require_direct().is_ok() { Ok(login.account) } else { Err(refusal) }
}

fn alias(directory: &Directory, caller: Caller, who: Who, name: &str) -> Result<Arc<Alias>, Refusal> {
    match who {
        Who::StaffWith(Right::Aliases) => caller.alias(directory, name),
        _ => Err(Refusal::NotAllowed),
    }
}

fn domain(directory: &Directory, caller: Caller, who: Who, name: &str) -> Result<Arc<HostedDomain>, Refusal> {
    match who {
        Who::Staff => caller.domain_any(directory, name),
        Who::StaffWith(right) => caller.domain_for(directory, name, right),
        Who::Administrator => caller.domain(directory, name),
        Who::Seller | Who::Operator => {
            require_role(directory, caller, who)?;
            caller.domain(directory, name)
        }
        _ => Err(Refusal::NotAllowed),
    }
}

fn customer(directory: &Directory, caller: Caller, who: Who, name: &str) -> Result<Customer, Refusal> {
    match who {
        Who::Administrator => caller.customer(directory, name),
        Who::CustomerAdministrator => caller.administered_customer(directory, name),
        Who::Seller | Who::Operator => {
            require_role(directory, caller, who)?;
            caller.customer(directory, name)
        }
        _ => Err(Refusal::NotAllowed),
    }
}
