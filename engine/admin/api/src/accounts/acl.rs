//! Handlers for `/accounts/{account}/mailboxes/acl`. The directory decides who may change a grant.

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, JsonBody, PathParam, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, GrantKind};
use estafette_directory::{
    Account, AclChange, Change, Denial, Directory, Grantee, OwnerChange, Right, Shared,
};
use estafette_mailbox::{MailboxName, Refusal};
use estafette_types::{AccountId, Rights, RightsEdit};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The name of the whole mailbox.
const WHOLE: &str = "*";
/// The words that happen to consist of the letters of rights. `read` would grant `rtea`.
const WORDS: [&str; 10] =
    ["all", "create", "delete", "edit", "list", "read", "reader", "readwrite", "write", "writer"];

/// The objects that can be shared, with their names.
type Objects = BTreeMap<Shared, String>;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListMailboxGrants => list,
        op::GrantMailboxRights => grant,
        op::RevokeMailboxRights => revoke,
    ]
}

/// Handles [`op::ListMailboxGrants`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
) -> Result<Json<wire::Page<wire::MailboxGrant>>, ApiError> {
    let owner = Owner::new(&api, caller, &account);
    let objects = owner.objects(&api).await?;
    Ok(Json(grants(&api, owner.account, &objects)))
}

/// Handles [`op::GrantMailboxRights`].
async fn grant(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    PathParam(grantee): PathParam<String>,
    JsonBody(input): JsonBody<wire::NewMailboxGrant>,
) -> Result<Json<wire::Page<wire::MailboxGrant>>, ApiError> {
    let owner = Owner::new(&api, caller, &account);
    let wire::NewMailboxGrant { mailbox, calendar, address_book, rights } = input;
    let edit = parse_rights(&rights)?;
    if edit.apply(Rights::NONE) != Rights::NONE {
        // The grant would outlive the token or app password, and lets its holder read mail.
        caller.require_direct()?;
    }
    let named = subject(wire::MailboxGrantQuery { mailbox, calendar, address_book })?;
    set(&api, caller, owner, &grantee, Some(named.unwrap_or_else(whole_mailbox)), edit).await.map(Json)
}

/// Handles [`op::RevokeMailboxRights`].
async fn revoke(
    State(api): State<Api>,
    caller: Caller,
    Authorized(account): Authorized<Arc<Account>>,
    PathParam(grantee): PathParam<String>,
    QueryParams(query): QueryParams<wire::MailboxGrantQuery>,
) -> Result<Json<wire::Page<wire::MailboxGrant>>, ApiError> {
    let owner = Owner::new(&api, caller, &account);
    let is_whole = query == wire::MailboxGrantQuery { mailbox: Some(WHOLE.to_owned()), ..Default::default() };
    let named = if is_whole { Some(whole_mailbox()) } else { subject(query)? };
    set(&api, caller, owner, &grantee, named, RightsEdit::Replace(Rights::NONE)).await.map(Json)
}

/// The account whose grants a request concerns.
#[derive(Clone, Copy)]
struct Owner {
    account: AccountId,
    /// The caller, if it has no power over the account besides the right `a` on some objects.
    holder: Option<AccountId>,
}

impl Owner {
    /// The router lets in a caller who does not manage the account only as a holder of the right `a`.
    fn new(api: &Api, caller: Caller, account: &Account) -> Owner {
        let manages = caller.opens(&api.directory(), account, Right::Accounts);
        Owner { account: account.id, holder: if manages { None } else { caller.own() } }
    }

    /// The objects whose grants the caller may see.
    async fn objects(self, api: &Api) -> Result<Objects, ApiError> {
        let Some(at) = api.mail.account_ref(self.account) else { return Ok(Objects::new()) };
        let mut all = api.mail.shareable(at).await?;
        if let Some(holder) = self.holder {
            let directory = api.directory();
            all.retain(|on, _| directory.rights_on(self.account, on, holder).has(Rights::ADMINISTER));
        }
        Ok(all)
    }
}

fn parse_rights(text: &str) -> Result<RightsEdit, ApiError> {
    let edit = match WORDS.contains(&text.trim_start_matches('+')) {
        true => Err("rights are letters, not words; use lr to read, and lrswikxte to change".to_owned()),
        false => RightsEdit::parse(text).map_err(|error| error.to_string()),
    };
    edit.map_err(|reason| ApiError::invalid("rights", "invalid-rights", reason))
}

pub(super) fn kind_of(on: &Shared) -> GrantKind {
    match on {
        Shared::Mail => GrantKind::Mail,
        Shared::Mailbox(_) => GrantKind::Folder,
        Shared::Collection(_) if on.calendar_name().is_some() => GrantKind::Calendar,
        Shared::Collection(_) => GrantKind::AddressBook,
    }
}

/// The kind and the name of the object that a request names, if it names one.
fn subject(query: wire::MailboxGrantQuery) -> Result<Option<(GrantKind, String)>, ApiError> {
    Ok(match (query.mailbox, query.calendar, query.address_book) {
        (None, None, None) => None,
        (Some(name), None, None) => Some((GrantKind::Folder, MailboxName::parse(&name)?.into())),
        (None, Some(name), None) => Some((GrantKind::Calendar, name)),
        (None, None, Some(name)) => Some((GrantKind::AddressBook, name)),
        _ => return Err(ApiError::field("mailbox", "give only one of mailbox, calendar and address_book")),
    })
}

fn whole_mailbox() -> (GrantKind, String) {
    (GrantKind::Mail, WHOLE.to_owned())
}

fn find(objects: &Objects, kind: GrantKind, name: &str) -> Result<Shared, ApiError> {
    let found = objects.iter().find(|(on, known)| kind_of(on) == kind && *known == name);
    found.map(|(on, _)| on.clone()).ok_or_else(|| {
        let (field, what) = match kind {
            GrantKind::Calendar => ("calendar", "calendar"),
            GrantKind::AddressBook => ("address_book", "address book"),
            GrantKind::Mail | GrantKind::Folder => {
                return estafette_mailstore::Error::from(Refusal::NoMailbox).into();
            }
        };
        let reason = format!("the account has no {what} '{name}' that can be shared");
        ApiError::invalid(field, "unknown-collection", reason)
    })
}

/// Whoever manages an account knows all its names, even where the directory is off.
pub(super) fn find_grantee(
    directory: &Directory,
    caller: Caller,
    owner: AccountId,
    name: &str,
) -> Option<Grantee> {
    directory.grantee_named(owner, name).or_else(|| {
        let id = caller.managed_account(directory, name).ok()?;
        let is_colleague = directory.customer_of_account(id) == directory.customer_of_account(owner);
        is_colleague.then_some(Grantee::Account(id))
    })
}

fn obstacle(
    directory: &Directory,
    owner: AccountId,
    on: &Shared,
    to: Grantee,
) -> Option<wire::GrantObstacle> {
    match directory.may_share_with(owner, to) {
        Err(estafette_directory::Refusal::Denied(Denial::NoDirectory)) => {
            Some(wire::GrantObstacle::NoDirectory)
        }
        Err(_) => Some(wire::GrantObstacle::NotPermitted),
        Ok(()) => matches!(to, Grantee::Account(user) if directory.has_declined(user, owner, on))
            .then_some(wire::GrantObstacle::Declined),
    }
}

/// Changes the rights on one object, or with `None` on all that the grantee has rights on.
async fn set(
    api: &Api,
    caller: Caller,
    owner: Owner,
    identifier: &str,
    subject: Option<(GrantKind, String)>,
    edit: RightsEdit,
) -> Result<wire::Page<wire::MailboxGrant>, ApiError> {
    let account = owner.account;
    let grantee = find_grantee(&api.directory(), caller, account, identifier);
    let grantee = grantee.filter(|grantee| *grantee != Grantee::Account(account)).ok_or_else(|| {
        let reason = format!("'{identifier}' is neither another account of the same customer nor 'anyone'");
        ApiError::invalid("grantee", "unknown-grantee", reason)
    })?;
    let objects = owner.objects(api).await?;
    if let Some(at) = api.mail.account_ref(account) {
        api.mail.prune_grants(at).await;
    }
    let (on, name) = match subject {
        Some((kind, name)) => (vec![find(&objects, kind, &name)?], name),
        None => {
            let directory = api.directory();
            let held = directory.grants_of(account).filter(|(_, to, _)| *to == grantee).map(|(on, ..)| on);
            let on = held.filter(|on| owner.holder.is_none() || objects.contains_key(*on));
            (on.cloned().collect(), WHOLE.to_owned())
        }
    };
    if !on.is_empty() {
        let change = OwnerChange::Acl(AclChange::Edit { on, name, grantee, edit });
        api.peers.change(caller.actor, caller.origin, Change::Owner { account, change }).await?;
    }
    Ok(grants(api, account, &objects))
}

fn grants(api: &Api, account: AccountId, objects: &Objects) -> wire::Page<wire::MailboxGrant> {
    let directory = api.directory();
    let shown = directory.grants_of(account).filter_map(|(on, grantee, rights)| {
        let mailbox = objects.get(on)?.clone();
        let inactive = obstacle(&directory, account, on, grantee);
        let grantee = directory.grantee_name(grantee)?;
        Some(wire::MailboxGrant { kind: kind_of(on), mailbox, grantee, rights: rights.to_string(), inactive })
    });
    let mut items: Vec<_> = shown.collect();
    drop(directory);
    items.sort_by_cached_key(|one| (one.kind, one.mailbox.clone(), one.grantee.clone()));
    wire::Page::complete(items)
}
