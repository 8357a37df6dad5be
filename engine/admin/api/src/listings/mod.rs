//! Handlers for the lists of domains, accounts and aliases, and for `/search`.
//!
//! The index selects the IDs of a page, within the domains that the caller may see. The entries are
//! then read from the directory, and the activity of accounts from their shards. The lock of the
//! directory is taken for one entry at a time, because each can have thousands of destinations.

pub(crate) mod suggestions;

use crate::http::caller::Caller;
use crate::http::extract::{Authorized, QueryParams, page_limit};
use crate::http::paging::{decode_cursor, encode_cursor, sort_key};
use crate::router::{Route, routes};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{AccountInfo, AliasId, Directory, DomainDetails, Refusal, Right};
use estafette_directory_index::{
    AccountSort, AccountState, AliasSort, Cursor, DomainSort, Found, Index, Query,
};
use estafette_node::admission::yield_turn;
use estafette_types::{AccountId, DomainId};
use std::collections::BTreeSet;

/// The number of entries of each kind that a search returns by default.
const SEARCH_LIMIT: usize = 10;

const ACCOUNT_SORTS: &[(&str, AccountSort)] = &[
    ("created", AccountSort::Created),
    ("address", AccountSort::Address),
    ("username", AccountSort::Username),
    ("name", AccountSort::Name),
    ("quota", AccountSort::Quota),
    ("state", AccountSort::State),
    ("used", AccountSort::Used),
    ("usage", AccountSort::Usage),
    ("last_sign_in", AccountSort::LastSignIn),
    ("last_received", AccountSort::LastReceived),
];
const ALIAS_SORTS: &[(&str, AliasSort)] = &[("created", AliasSort::Created), ("address", AliasSort::Address)];
const DOMAIN_SORTS: &[(&str, DomainSort)] = &[
    ("created", DomainSort::Created),
    ("name", DomainSort::Name),
    ("plan", DomainSort::Plan),
    ("accounts", DomainSort::Accounts),
    ("used", DomainSort::Used),
];

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListAccounts => list_accounts,
        op::ListAliases => list_aliases,
        op::ListDomains => list_domains,
        op::ShowDomainUsage => usage,
        op::Search => search,
    ]
}

/// Translates a request for the index. A cursor without a sort key is written as the plain ID.
fn query<S: Copy>(sorts: &[(&str, S)], list: wire::ListQuery) -> Result<Query<S>, ApiError> {
    let cursor =
        |text: &String| text.parse().map(|id| (0, String::new(), id)).or_else(|_| decode_cursor(text));
    Ok(Query {
        sort: sort_key(sorts, &list)?,
        descending: list.order == Some(wire::Order::Desc),
        after: list.after.as_ref().map(cursor).transpose()?,
        limit: page_limit(&list),
        search: list.search,
    })
}

/// Reads the entries of a page, leaving out those that have been deleted meanwhile.
fn page<T>(found: Found, read: impl FnMut(u64) -> Option<T>) -> wire::Page<T> {
    let cursor = |cursor: Cursor| match &cursor {
        (0, text, id) if text.is_empty() => id.to_string(),
        _ => encode_cursor(&cursor),
    };
    let page =
        wire::Page::with_next(found.ids.into_iter().filter_map(read).collect(), found.next.map(cursor));
    wire::Page { total: found.total.map(|total| total as u64), ..page }
}

/// The named domain, or else all domains in which the caller has `right`.
fn scope(
    directory: &Directory,
    caller: Caller,
    name: Option<&str>,
    right: Right,
) -> Result<Option<BTreeSet<DomainId>>, Refusal> {
    match name {
        Some(name) => Ok(Some([caller.domain_for(directory, name, right)?.id].into())),
        None => Ok(caller.domains_with(directory, Some(right))),
    }
}

fn account_page(api: &Api, caller: Caller, found: Found) -> wire::Page<AccountInfo> {
    page(found, |id| {
        yield_turn();
        let directory = api.directory();
        let mut info = directory.account_info(directory.account(AccountId(id))?);
        caller.redact(&directory, &mut info);
        Some(info)
    })
}

fn alias_page(api: &Api, found: Found) -> wire::Page<wire::AliasInfo> {
    page(found, |id| {
        yield_turn();
        let directory = api.directory();
        Some(directory.alias_info(directory.alias(AliasId(id))?))
    })
}

/// Handles [`op::ListAccounts`].
async fn list_accounts(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::AccountQuery>,
) -> Result<Json<wire::Page<wire::AccountDetails>>, ApiError> {
    use AccountSort::{LastReceived, LastSignIn, Usage, Used};
    let wire::AccountQuery { domain, state, kind, search, sort, order, after, limit } = params;
    let domains = scope(&api.directory(), caller, domain.as_deref(), Right::Accounts)?;
    let own = caller.own().filter(|_| domain.is_none());
    let query = query(ACCOUNT_SORTS, wire::ListQuery { domain, search, sort, order, after, limit })?;
    let by_activity = matches!(query.sort, Used | Usage | LastSignIn | LastReceived);
    if query.after.is_none() && (by_activity || state == Some(AccountState::NearlyFull)) {
        api.lists.refresh_if_few(domains.as_ref()).await;
    }
    let found = api.lists.read().await.accounts(&query, domains.as_ref(), own, state, kind);
    let wire::Page { items, more, next, total } = account_page(&api, caller, found);
    Ok(Json(wire::Page { items: accounts::with_usage(&api, items).await, more, next, total }))
}

/// Handles [`op::ListAliases`].
async fn list_aliases(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::ListQuery>,
) -> Result<Json<wire::Page<wire::AliasInfo>>, ApiError> {
    let domains = scope(&api.directory(), caller, params.domain.as_deref(), Right::Aliases)?;
    if domains.as_ref().is_some_and(BTreeSet::is_empty) {
        return Err(Refusal::NotAllowed.into());
    }
    let query = query(ALIAS_SORTS, params)?;
    let found = api.lists.read().await.aliases(&query, domains.as_ref());
    Ok(Json(alias_page(&api, found)))
}

fn domain_usage(directory: &Directory, index: &Index, domain: DomainId) -> wire::DomainUsage {
    let own = index.usage(domain);
    wire::DomainUsage {
        used_bytes: own.used_bytes,
        plan_used_bytes: directory.plan_family(domain).map(|domain| index.usage(domain).used_bytes).sum(),
        nearly_full: own.nearly_full,
    }
}

fn overview(summary: DomainDetails, usage: wire::DomainUsage, own_aliases: u64) -> wire::DomainOverview {
    let wire::DomainDetails { domain, accounts, mailboxes, storage_bytes, subdomains, plan_aliases, .. } =
        summary;
    wire::DomainOverview {
        domain,
        usage,
        accounts,
        own_aliases,
        mailboxes,
        storage_bytes,
        subdomains,
        plan_aliases,
    }
}

/// Handles [`op::ListDomains`].
async fn list_domains(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::DomainQuery>,
) -> Result<Json<wire::Page<wire::DomainOverview>>, ApiError> {
    let wire::DomainQuery { plan, search, sort, order, after, limit } = params;
    let (domains, plan) = {
        let directory = api.directory();
        let plan = plan.map(|name| caller.plan(&directory, &name)).transpose()?;
        (caller.domains_with(&directory, None), plan.map(|plan| plan.id))
    };
    let query = query(DOMAIN_SORTS, wire::ListQuery { domain: None, search, sort, order, after, limit })?;
    if query.after.is_none() {
        api.lists.refresh_if_few(domains.as_ref()).await;
    }
    let index = api.lists.read().await;
    let found = index.domains(&query, domains.as_ref(), plan);
    Ok(Json(page(found, |id| {
        let directory = api.directory();
        Some(overview(
            directory.domain_summary(DomainId(id))?,
            domain_usage(&directory, &index, DomainId(id)),
            directory.alias_count(DomainId(id)),
        ))
    })))
}

/// Handles [`op::ShowDomainUsage`].
async fn usage(
    State(api): State<Api>,
    Authorized(domain): Authorized<DomainId>,
) -> Result<Json<wire::DomainUsage>, ApiError> {
    let family = api.directory().plan_family(domain).collect();
    api.lists.refresh_if_few(Some(&family)).await;
    let index = api.lists.read().await;
    Ok(Json(domain_usage(&api.directory(), &index, domain)))
}

/// Handles [`op::Search`].
async fn search(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::SearchQuery>,
) -> Result<Json<wire::SearchResults>, ApiError> {
    let limit = params.limit.or(Some(SEARCH_LIMIT));
    let list = wire::ListQuery { search: params.search, limit, ..wire::ListQuery::default() };
    let customers = crate::domains::customers::page(&api, caller, &list)?;
    let index = api.lists.read().await;
    let [with_any, with_accounts, with_aliases] = [None, Some(Right::Accounts), Some(Right::Aliases)]
        .map(|right| caller.domains_with(&api.directory(), right));
    let domains = index.domains(&query(&[("", DomainSort::Name)], list.clone())?, with_any.as_ref(), None);
    let by_address = query(&[("", AccountSort::Address)], list.clone())?;
    let accounts = index.accounts(&by_address, with_accounts.as_ref(), caller.own(), None, None);
    let aliases = index.aliases(&query(&[("", AliasSort::Address)], list)?, with_aliases.as_ref());
    drop(index);
    let domain_info = |id| {
        let directory = api.directory();
        Some(directory.domain_info(directory.domain(DomainId(id))?))
    };
    Ok(Json(wire::SearchResults {
        customers,
        domains: page(domains, domain_info),
        accounts: account_page(&api, caller, accounts),
        aliases: alias_page(&api, aliases),
    }))
}
