//! The lists of quarantined mail, for an account and for a domain. Any node answers them.
//!
//! A domain's lists leave out the accounts that are closed to the caller. They fail if a shard does
//! not respond, because a cursor that passed its messages would hide them.

use super::describe;
use crate::http::caller::Caller;
use crate::http::extract::{Authorized, QueryParams};
use crate::http::paging::{ShortList, decode_cursor, encode_cursor};
use crate::router::{Route, routes};
use crate::{Api, ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::Right;
use estafette_mailstore::{Error, Gathered, QuarantineCount, QuarantineOrder, QuarantinePosition};
use estafette_spam_checks::Message;
use estafette_types::{AccountId, DomainId};

/// The default and the maximum number of messages on a page.
const LIMIT_MAX: usize = 1000;
/// The number of messages that a search reads at once, and how often it does so in one request.
const SEARCH_BATCH: usize = 500;
const SEARCH_BATCHES_MAX: usize = 8;

const COUNTS: ShortList<wire::QuarantineCount> = ShortList {
    id: |count| count.account.as_str().into(),
    text: |count| format!("{} {}", count.address, count.account),
    sorts: &[
        ("messages", |count| u64::from(count.messages).into()),
        ("address", |count| count.address.as_str().into()),
        ("size", |count| count.bytes.into()),
        ("newest", |count| count.newest_ms.into()),
    ],
    order: wire::Order::Desc,
};

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListQuarantinedMessages => of_account,
        op::ListDomainQuarantine => of_domain,
        op::CountDomainQuarantine => counts,
    ]
}

fn complete<T>(gathered: Gathered<T>) -> Result<T, Error> {
    gathered.unreachable.first().map_or(Ok(gathered.value), |shard| Err(Error::NoShard(*shard)))
}

/// Handles [`op::ListQuarantinedMessages`].
async fn of_account(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(account): Authorized<AccountId>,
    QueryParams(query): QueryParams<wire::QuarantineQuery>,
) -> Result<Json<wire::Page<wire::QuarantinedMessage>>, ApiError> {
    let searching = Box::pin(search_account(api.clone(), account, query));
    api.search_shards(caller, searching).await
}

async fn search_account(
    api: MailApi,
    account: AccountId,
    query: wire::QuarantineQuery,
) -> Result<Json<wire::Page<wire::QuarantinedMessage>>, ApiError> {
    Ok(Json(page(&api, &[(account, u64::MAX)], &query).await?))
}

/// Handles [`op::ListDomainQuarantine`].
async fn of_domain(
    State(api): State<MailApi>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    QueryParams(query): QueryParams<wire::QuarantineQuery>,
) -> Result<Json<wire::Page<wire::QuarantinedMessage>>, ApiError> {
    let searching = Box::pin(search_domain(api.clone(), caller, domain, query));
    api.search_shards(caller, searching).await
}

async fn search_domain(
    api: MailApi,
    caller: Caller,
    domain: DomainId,
    query: wire::QuarantineQuery,
) -> Result<Json<wire::Page<wire::QuarantinedMessage>>, ApiError> {
    let counts = open_counts(&api, caller, domain).await?;
    let accounts: Vec<_> = counts.iter().map(|count| (count.account, count.newest_ms)).collect();
    let total =
        query.search.trim().is_empty().then(|| counts.iter().map(|count| u64::from(count.messages)).sum());
    Ok(Json(wire::Page { total, ..page(&api, &accounts, &query).await? }))
}

/// Handles [`op::CountDomainQuarantine`].
async fn counts(
    State(api): State<Api>,
    caller: Caller,
    Authorized(domain): Authorized<DomainId>,
    QueryParams(query): QueryParams<wire::QuarantineCountQuery>,
) -> Result<Json<wire::Page<wire::QuarantineCount>>, ApiError> {
    let searching = Box::pin(count_in_domain(api.clone(), caller, domain, query));
    api.search_shards(caller, searching).await
}

async fn count_in_domain(
    api: Api,
    caller: Caller,
    domain: DomainId,
    query: wire::QuarantineCountQuery,
) -> Result<Json<wire::Page<wire::QuarantineCount>>, ApiError> {
    let counts = open_counts(&api, caller, domain).await?;
    let named = counts.into_iter().map(|QuarantineCount { account, messages, bytes, newest_ms }| {
        let (account, address) = describe::names(&api, account);
        wire::QuarantineCount { account, address, messages, bytes, newest_ms }
    });
    let wire::QuarantineCountQuery { search, sort, order, after, limit } = query;
    Ok(Json(
        COUNTS.page(named, &wire::ListQuery { search, sort, order, after, limit, ..Default::default() })?,
    ))
}

async fn open_counts(api: &Api, caller: Caller, domain: DomainId) -> Result<Vec<QuarantineCount>, ApiError> {
    let mut counts = complete(api.mail.quarantine_counts(domain).await)?;
    let directory = api.directory();
    counts.retain(|count| {
        directory
            .account(count.account)
            .is_some_and(|account| caller.opens(&directory, account, Right::Quarantine))
    });
    Ok(counts)
}

async fn page(
    api: &MailApi,
    accounts: &[(AccountId, u64)],
    query: &wire::QuarantineQuery,
) -> Result<wire::Page<wire::QuarantinedMessage>, ApiError> {
    let search = query.search.trim();
    let limit = query.limit.unwrap_or(LIMIT_MAX).clamp(1, LIMIT_MAX);
    let mut last: Option<QuarantinePosition> = query.after.as_deref().map(decode_cursor).transpose()?;
    // One message beyond the page shows that another page follows.
    let batch = if search.is_empty() { limit + 1 } else { SEARCH_BATCH };
    let mut items = Vec::new();
    'batches: for _ in 0..SEARCH_BATCHES_MAX {
        let order = QuarantineOrder { oldest_first: query.order == Some(wire::Order::Asc), after: last };
        let entries = complete(api.mail.quarantine_entries(accounts, order, batch).await)?;
        for entry in &entries {
            let item =
                describe::summary(api, entry.position, entry.size, &Message::read(&entry.header, false));
            let has = |text: &String| estafette_fold::contains(text, search);
            if has(&item.address) || [&item.from, &item.sender, &item.subject].into_iter().flatten().any(has)
            {
                if items.len() == limit {
                    break 'batches;
                }
                items.push(item);
            }
            last = Some(entry.position);
        }
        if entries.len() < batch {
            return Ok(wire::Page::with_next(items, None));
        }
    }
    Ok(wire::Page::with_next(items, last.as_ref().map(encode_cursor)))
}
