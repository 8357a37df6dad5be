//! The handler for `/statistics`.

use crate::http::caller::Caller;
use crate::http::extract::QueryParams;
use crate::http::paging::ShortList;
use crate::mail::message_log::{flush, numbers, viewer};
use crate::router::{Route, routes};
use crate::{Api, ApiError, MailApi};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_directory::{Account, Directory, Right};
use estafette_mailbox::AccountRef;
use estafette_mailstore::Gathered;
use estafette_message_log::{Counters, CountersQuery, DAY_MS, Grouping, Party, Total, Viewer, day_of};
use estafette_storage::now_ms;
use estafette_types::{AccountId, Address};
use std::collections::{BTreeMap, BTreeSet};

/// The number of days that are summed by default, including the last.
const DAYS_DEFAULT: u32 = 30;
/// The default and the maximum number of rows in a response.
const ROWS_MAX: usize = 1000;
/// The most accounts whose present storage a request reads. Beyond it, the hourly sample is used.
const MEASURED_MAX: usize = 1_000;

const ROWS: ShortList<wire::StatisticsRow> = ShortList {
    id: |row| row.name.as_str().into(),
    text: |row| row.name.clone(),
    sorts: &[
        ("name", |row| row.name.as_str().into()),
        ("received", |row| row.received.into()),
        ("sent", |row| row.sent.into()),
        ("spam", |row| row.spam.into()),
        ("rejected", |row| row.rejected.into()),
        ("bounced", |row| row.bounced.into()),
        ("storage", |row| row.storage_bytes.unwrap_or(0).into()),
    ],
    order: wire::Order::Asc,
};

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ShowStatistics => show]
}

/// Handles [`op::ShowStatistics`].
async fn show(
    State(api): State<MailApi>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::StatisticsQuery>,
) -> Result<Json<wire::Statistics>, ApiError> {
    let searching = Box::pin(add_up(api.clone(), caller, params));
    api.search_shards(caller, searching).await
}

async fn add_up(
    api: MailApi,
    caller: Caller,
    params: wire::StatisticsQuery,
) -> Result<Json<wire::Statistics>, ApiError> {
    let query = query_of(&api, caller, &params)?;
    flush(&api).await;
    let mut sums = api.mail.log_counters(query.clone()).await;
    let mut rows = BTreeMap::<String, (Counters, Option<u64>)>::new();
    let mut total = Counters::default();
    for (of, counters) in sums.value {
        total.add(&counters);
        rows.entry(name(&api, of)).or_default().0.add(&counters);
    }
    let mut total_bytes = None;
    if params.storage {
        let last = day_of(now_ms()).min(*query.days.end());
        let Gathered { value, unreachable } = storage(&api, query).await;
        sums.unreachable.extend(unreachable);
        for (of, bytes) in value {
            if !matches!(of, Total::Day(day) if day != last) {
                *total_bytes.get_or_insert(0) += bytes;
            }
            *rows.entry(name(&api, of)).or_default().1.get_or_insert(0) += bytes;
        }
    }
    let wire::StatisticsQuery { search, sort, order, after, limit, .. } = params;
    let limit = limit.or(Some(ROWS_MAX));
    let rows = rows.into_iter().map(|(name, (counters, bytes))| row(name, counters, bytes));
    let page =
        ROWS.page(rows, &wire::ListQuery { search, sort, order, after, limit, ..Default::default() })?;
    Ok(Json(wire::Statistics {
        items: page.items,
        next: page.next,
        rows: page.total.unwrap_or_default(),
        total: row("total".to_owned(), total, total_bytes),
        unreachable_shards: numbers(sums.unreachable),
    }))
}

/// Sums the storage of each day, or that of the last day for each address or domain.
async fn storage(api: &Api, mut query: CountersQuery) -> Gathered<BTreeMap<Total, u64>> {
    let today = day_of(now_ms());
    let last = today.min(*query.days.end());
    if query.grouping != Grouping::Day {
        query.days = last..=last;
    }
    let includes = |parties: &[Party], one: Party| {
        parties.iter().any(|party| {
            party.domain.is_none_or(|id| one.domain == Some(id))
                && party.account.is_none_or(|id| one.account == Some(id))
        })
    };
    let present = {
        let directory = api.directory();
        if let Some(address) = query.address.take() {
            // Only an account stores mail, and only those of the caller may be asked about.
            let account = Address::parse(&address).ok().and_then(|address| directory.account_at(&address));
            query.parties = account
                .map(|one| party(one))
                .filter(|one| includes(&query.parties, *one))
                .into_iter()
                .collect();
        }
        measured(&directory, &query)
    };
    let grouping = query.grouping;
    let has_today = query.days.contains(&today);
    let mut sums = api.mail.log_storage(query).await;
    if has_today && let Some(present) = present {
        let (parties, accounts): (Vec<Party>, Vec<AccountRef>) = present.into_iter().unzip();
        sums.value.retain(|total, _| matches!(total, Total::Day(day) if *day != today));
        for (party, usage) in parties.into_iter().zip(api.mail.usage(&accounts).await) {
            if let Some((bytes, _)) = usage {
                *sums.value.entry(Total::of_storage(grouping, today, party)).or_default() += bytes;
            }
        }
    }
    sums
}

fn party(account: &Account) -> Party {
    Party { domain: account.domain, account: Some(account.id) }
}

/// Lists the mailboxes that a query includes, unless they are more than [`MEASURED_MAX`].
fn measured(directory: &Directory, query: &CountersQuery) -> Option<Vec<(Party, AccountRef)>> {
    let mut found = Vec::new();
    for one in &query.parties {
        let accounts: Box<dyn Iterator<Item = _>> = match (one.account, one.domain) {
            (Some(account), _) => Box::new(directory.account(account).into_iter()),
            (None, Some(domain)) => Box::new(directory.accounts_of(domain)),
            (None, None) => Box::new(directory.all_accounts()),
        };
        let located = accounts
            .filter(|one| !query.omits(party(one)))
            .filter_map(|one| Some((party(one), AccountRef { shard: one.shard?, account: one.id })));
        found.extend(located.take(MEASURED_MAX + 1));
        if found.len() > MEASURED_MAX {
            return None;
        }
    }
    Some(found)
}

fn query_of(api: &Api, caller: Caller, params: &wire::StatisticsQuery) -> Result<CountersQuery, ApiError> {
    let viewer = viewer(&api.directory(), caller)?;
    let parties = parties(&api.directory(), caller, &viewer, params)?;
    if params.by == Grouping::Address && params.address.is_none() && parties == [Party::default()] {
        return Err(ApiError::invalid(
            "by",
            "selection-required",
            "name a domain or an account to list its addresses",
        ));
    }
    let now_ms = now_ms();
    let last = day_of(params.before_ms.map_or(now_ms, |before_ms| before_ms.saturating_sub(1)));
    let first = params.since_ms.map_or(last.saturating_sub(DAYS_DEFAULT - 1), day_of);
    let oldest = api.mail.shards().recorder().settings().oldest_counters_day(now_ms);
    Ok(CountersQuery {
        parties,
        except: match viewer {
            Viewer::Operator => BTreeSet::new(),
            Viewer::Account(_, _, closed) => closed.into_iter().collect(),
        },
        address: params.address.as_deref().map(str::to_lowercase),
        days: first.max(oldest)..=last,
        grouping: params.by,
    })
}

/// The accounts and domains whose counters are summed. They do not overlap.
fn parties(
    directory: &Directory,
    caller: Caller,
    viewer: &Viewer,
    params: &wire::StatisticsQuery,
) -> Result<Vec<Party>, ApiError> {
    let of_domain = |domain| Party { domain: Some(domain), account: None };
    let of_account =
        |id: AccountId| Party { domain: directory.account(id).and_then(|one| one.domain), account: Some(id) };
    Ok(match (&params.account, &params.domain, viewer) {
        (Some(_), Some(_), _) => {
            return Err(ApiError::field("domain", "name an account or a domain, not both"));
        }
        (Some(name), None, _) => vec![of_account(caller.account_or_team(directory, name, Right::Log)?.id)],
        (None, Some(name), _) => vec![of_domain(caller.domain_for(directory, name, Right::Log)?.id)],
        (None, None, Viewer::Operator) => vec![Party::default()],
        (None, None, Viewer::Account(account, domains, _)) if domains.is_empty() => {
            vec![of_account(*account)]
        }
        (None, None, Viewer::Account(_, domains, _)) => domains.iter().copied().map(of_domain).collect(),
    })
}

fn name(api: &Api, total: Total) -> String {
    match total {
        Total::Day(day) => {
            let start =
                time::OffsetDateTime::from_unix_timestamp((u64::from(day) * DAY_MS / 1000).cast_signed());
            start.map(|start| start.date().to_string()).unwrap_or_default()
        }
        Total::Address(address) => address,
        Total::Account(id) => {
            let directory = api.directory();
            let address = directory.account(id).and_then(|account| directory.primary_address(account));
            address
                .map_or_else(|| "(deleted accounts)".to_owned(), |address| address.to_string().to_lowercase())
        }
        Total::Domain(None) => "(no domain)".to_owned(),
        Total::Domain(Some(id)) => {
            api.directory().domain(id).map_or("(deleted domains)", |domain| domain.name.as_str()).to_owned()
        }
    }
}

fn row(name: String, counters: Counters, storage_bytes: Option<u64>) -> wire::StatisticsRow {
    let Counters { received, sent, spam, rejected, bounced, received_bytes, sent_bytes } = counters;
    wire::StatisticsRow {
        name,
        received,
        sent,
        spam,
        rejected,
        bounced,
        received_bytes,
        sent_bytes,
        storage_bytes,
    }
}
