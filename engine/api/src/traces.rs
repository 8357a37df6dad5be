//! The handler for `/traces`, the records of how messages were filtered and delivered.
//!
//! A trace is reduced to the caller's recipients before it is matched, so that no result, count or
//! cursor depends on the other recipients.

use super::caller::Caller;
use super::extract::QueryParams;
use super::{Api, ApiError, convert};
use crate::Services;
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_directory::Directory;
use estafette_filter::stages::{POLICY_STAGES, is_stage};
use estafette_filter::state::{DAY_MS, Outcome, Trace, TraceKey};
use estafette_filter::verdict::{DENYLIST, StageResult};
use estafette_storage::{Direction, Family, Read, now_ms};
use std::ops::Range;

/// The maximum number of traces in a response.
const LIMIT_MAX: usize = 1000;
/// The maximum number of traces that one request scans. The response has a cursor to continue.
const SCANNED_MAX: usize = 50_000;
/// The texts that are added to a recipient's disposition and reason after retroactive junking.
const JUNKED_LATER: (&str, &str) = (
    ", then moved to Junk or quarantine",
    "later copies showed it to be bulk mail, and other evidence or the policy made that spam",
);
const RELEASED: (&str, &str) = (", then released to the inbox", "its release was requested");

fn matches(trace: &Trace, search: &str) -> bool {
    let has = |text: &str| text.to_lowercase().contains(search);
    trace.id == search
        || trace.client.split(' ').next() == Some(search)
        || has(&trace.message_id)
        || has(&trace.sender)
        || has(&trace.subject)
        || trace.recipients.iter().any(|recipient| has(&recipient.address))
}

/// Amends the dispositions of copies that were junked or released after delivery.
fn amend_dispositions(
    view: &impl Read,
    trace: &mut Trace,
    now_ms: u64,
) -> Result<(), estafette_storage::Error> {
    let days = (now_ms / DAY_MS).saturating_sub(trace.time_ms / DAY_MS);
    let days = u32::try_from(days).unwrap_or(u32::MAX);
    let names = trace.delivery.map(|name| (name, JUNKED_LATER)).into_iter();
    for (name, (words, why)) in names.chain([(TraceKey::released(&trace.id), RELEASED)]) {
        for days in 0..=days {
            for row in
                view.scan(Family::SharedState, TraceKey::moved(trace, name, days), Direction::Forward)?
            {
                let Some(account) = TraceKey::account(&row?.key) else { continue };
                for recipient in trace.recipients.iter_mut().filter(|one| one.accounts.contains(&account)) {
                    // An alias expands to several accounts, but needs the text only once.
                    if !recipient.disposition.ends_with(words) {
                        recipient.disposition.push_str(words);
                        recipient.verdict.reason =
                            format!("{why} (on arrival: {})", recipient.verdict.reason);
                    }
                }
            }
        }
    }
    Ok(())
}

/// Computes each recipient's verdict from the recorded stage results and the current policy,
/// ignoring the stages in `without`.
fn what_if(services: &Services, trace: &Trace, without: &[String]) -> Vec<wire::WhatIf> {
    let verdict = |recipient: &Outcome| {
        let then = &recipient.verdict;
        // Decisions of the allowlist and the denylist are not recorded as stage results.
        let by_list =
            then.decided_by.as_deref().filter(|stage| POLICY_STAGES.iter().any(|(name, _)| name == stage));
        if by_list.is_some_and(|stage| !without.iter().any(|one| one == stage) || stage == DENYLIST) {
            return then.clone();
        }
        let as_then = |result: &StageResult| {
            recipient
                .recipient_result
                .as_ref()
                .filter(|own| own.stage == result.stage)
                .unwrap_or(result)
                .clone()
        };
        let results: Vec<StageResult> = trace.results.iter().map(as_then).collect();
        services.antispam.what_if(&recipient.address, &results, then.threshold, without)
    };
    let to_wire = |recipient: &Outcome| wire::WhatIf {
        address: recipient.address.clone(),
        verdict: convert::verdict(verdict(recipient), recipient.recipient_result.as_ref(), &trace.results),
    };
    trace.recipients.iter().map(to_wire).collect()
}

/// Where a search continues: a log time, and the number of traces with that time that were scanned.
/// It contains no row key, because a key has the queue ID of a message that may be another
/// customer's.
#[derive(Clone, Copy, Default)]
struct Cursor {
    time_ms: u64,
    seen: usize,
}

impl Cursor {
    fn parse(text: &str) -> Option<Cursor> {
        let (seen, time_ms) = text.split_once('-')?;
        Some(Cursor { time_ms: time_ms.parse().ok()?, seen: seen.parse().ok()? })
    }

    fn encode(self) -> String {
        format!("{}-{}", self.seen, self.time_ms)
    }
}

/// The part of the key range that a search has yet to scan.
struct ScanRange {
    rows: Range<Vec<u8>>,
    begun: Cursor,
}

/// Whether a caller other than an operator may see a recipient. An address can pass to another
/// account, which must not see the mail of the previous one.
fn is_visible(directory: &Directory, caller: Caller, time_ms: u64, recipient: &Outcome) -> bool {
    let Ok(account) = caller.account(directory, &recipient.address) else { return false };
    if recipient.accounts.contains(&account.id.0) {
        return true;
    }
    // Mail that was rejected or only passed on does not name the account.
    let is_unnamed = recipient.accounts.is_empty() || account.forwarding.is_some() || account.group.is_some();
    let administers = account.domain.is_some_and(|domain| caller.administers(directory, domain));
    account.created_ms <= time_ms && (is_unnamed || administers)
}

/// Removes the recipients that the caller may not see. Returns `None` if that leaves none.
fn visible_part(directory: &Directory, caller: Caller, mut trace: Trace) -> Option<Trace> {
    if caller.is_operator(directory) {
        return Some(trace);
    }
    trace.recipients.retain(|recipient| is_visible(directory, caller, trace.time_ms, recipient));
    (!trace.recipients.is_empty()).then_some(trace)
}

/// Returns the newest matching traces that the caller may see, and a cursor if the scan is
/// incomplete.
fn search(
    api: &Api,
    caller: Caller,
    params: &wire::TraceQuery,
    ScanRange { rows, begun }: ScanRange,
) -> Result<(Vec<Trace>, Option<String>), estafette_storage::Error> {
    let limit = params.limit.unwrap_or(100).clamp(1, LIMIT_MAX);
    let search = params.search.trim_matches(['<', '>', ' ']).to_lowercase();
    let view = api.mail.store().view();
    let (mut found, mut scanned, mut next) = (Vec::new(), 0, Cursor::default());
    let is_wanted = |trace: &Trace| {
        params.before_ms.is_none_or(|before_ms| trace.time_ms < before_ms) && matches(trace, &search)
    };
    for row in view.scan(Family::SharedState, rows, Direction::Backward)? {
        let row = row?;
        let time_ms = TraceKey::time_ms(&row.key).unwrap_or_default();
        if next.time_ms != time_ms {
            next = Cursor { time_ms, seen: 0 };
        }
        for trace in Trace::all_of(&row.value) {
            let here = next;
            next.seen += 1;
            if time_ms == begun.time_ms && here.seen < begun.seen {
                continue;
            }
            if scanned == SCANNED_MAX {
                return Ok((found, Some(here.encode())));
            }
            scanned += 1;
            let visible = trace.and_then(|trace| visible_part(&api.directory(), caller, trace));
            let Some(mut trace) = visible.filter(is_wanted) else { continue };
            if found.len() == limit {
                return Ok((found, Some(here.encode())));
            }
            amend_dispositions(&view, &mut trace, now_ms())?;
            let is_the_one = trace.id == search;
            found.push(trace);
            if is_the_one {
                return Ok((found, None));
            }
        }
    }
    Ok((found, None))
}

fn scan_range(services: &Services, params: &wire::TraceQuery) -> Result<ScanRange, ApiError> {
    let newest_ms = now_ms().min(params.before_ms.unwrap_or(u64::MAX));
    let kept_ms = services.antispam.settings().trace_retention.millis();
    let mut rows = TraceKey::days(newest_ms.saturating_sub(kept_ms), newest_ms + DAY_MS);
    let at = |place| {
        Cursor::parse(place).ok_or_else(|| {
            ApiError::field("from", "invalid cursor; pass the 'next' value of the previous page")
        })
    };
    let begun = params.from.as_deref().map(at).transpose()?;
    if let Some(begun) = begun {
        rows.end = TraceKey::after(begun.time_ms).clamp(rows.start.clone(), rows.end);
    }
    Ok(ScanRange { rows, begun: begun.unwrap_or_default() })
}

/// Searches the message traces, of which callers see only their own recipients. One request scans
/// at most 50,000 traces.
pub(super) async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(params): QueryParams<wire::TraceQuery>,
) -> Result<Json<wire::TracePage>, ApiError> {
    let without: Vec<String> =
        params.without.split(',').filter(|stage| !stage.is_empty()).map(str::to_owned).collect();
    if let Some(unknown) = without.iter().find(|stage| !is_stage(stage)) {
        return Err(ApiError::field("without", format!("unknown filter stage '{unknown}'")));
    }
    let (rest, reader) = (scan_range(&api.services, &params)?, api.clone());
    let searched = tokio::task::spawn_blocking(move || search(&reader, caller, &params, rest)).await;
    let (found, next) = searched.map_err(|_| ApiError::Unexpected)??;
    let items = found.into_iter().map(|trace| {
        let what_if = (!without.is_empty()).then(|| what_if(&api.services, &trace, &without));
        convert::trace(trace, what_if)
    });
    Ok(Json(wire::TracePage { items: items.collect(), more: next.is_some(), next }))
}
