//! `/traces`: what was done with messages, and why.

use super::caller::Caller;
use super::extract::Params;
use super::{Api, Failure};
use crate::engine::{Engine, now_ms};
use axum::Json;
use axum::extract::State;
use estafette_filter::memory::{DAY_MS, Outcome, Trace, TraceKey};
use estafette_filter::stages::{ELSEWHERE, is_stage};
use estafette_filter::verdict::{DENY_LIST, Finding};
use estafette_storage::{Direction, Family, Read};
use serde::Deserialize;
use serde_json::{Value, json};
use std::ops::Range;

/// Messages of one answer.
const LIMIT_MAX: usize = 1000;
/// Messages that are looked at for one answer; it says where the search goes on.
const SCANNED_MAX: usize = 50_000;
/// What was done with a copy later, and why.
const TAKEN_BACK: (&str, &str) = (
    ", and taken back from there later: it turned out to be mass spam and was put where the account's spam goes",
    "many more people got the same mail, and its sender is not proved or was complained of",
);
const RELEASED: (&str, &str) = ("; it was released into the inbox later", "somebody asked for that");

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct TraceParams {
    /// In the name, the addresses, the identifier or the subject; or the client's address.
    search: String,
    /// Only those before this time.
    before_ms: Option<u64>,
    /// What the answer before gave as `next`.
    from: Option<String>,
    limit: Option<usize>,
    /// Stages, parted by commas: says what it would be without them.
    without: String,
}

fn fits(trace: &Trace, search: &str) -> bool {
    let has = |text: &str| text.to_lowercase().contains(search);
    trace.id == search
        || trace.client.split(' ').next() == Some(search)
        || has(&trace.message_id)
        || has(&trace.sender)
        || has(&trace.subject)
        || trace.recipients.iter().any(|recipient| has(&recipient.address))
}

/// Copies that were taken back or released lie elsewhere than they were delivered to. By what they are found, nobody is told.
fn note_moves(view: &impl Read, trace: &mut Trace, now_ms: u64) -> Result<(), estafette_storage::Error> {
    let days = (now_ms / DAY_MS).saturating_sub(trace.time_ms / DAY_MS);
    let days = u32::try_from(days).unwrap_or(u32::MAX);
    let names = trace.delivery.map(|name| (name, TAKEN_BACK)).into_iter();
    for (name, (words, why)) in names.chain([(TraceKey::released(&trace.id), RELEASED)]) {
        for days in 0..=days {
            for row in view.scan(Family::Traffic, TraceKey::moved(trace, name, days), Direction::Forward)? {
                let Some(account) = TraceKey::account(&row?.key) else { continue };
                for recipient in trace.recipients.iter_mut().filter(|one| one.accounts.contains(&account)) {
                    // An alias has several.
                    if !recipient.done.ends_with(words) {
                        recipient.done.push_str(words);
                        recipient.verdict.because =
                            format!("{why} (when it came: {})", recipient.verdict.because);
                    }
                }
            }
        }
    }
    trace.delivery = None;
    trace.recipients.iter_mut().for_each(|recipient| recipient.accounts.clear());
    Ok(())
}

/// What a message would be for its recipients by what was found then, on their terms of today and without some stages.
fn otherwise(engine: &Engine, trace: &Trace, without: &[String]) -> Vec<Value> {
    let verdict = |recipient: &Outcome| {
        let then = &recipient.verdict;
        // What lists decided is not among the findings.
        let by_list =
            then.decided_by.as_deref().filter(|stage| ELSEWHERE.iter().any(|(name, _)| name == stage));
        if by_list.is_some_and(|stage| !without.iter().any(|one| one == stage) || stage == DENY_LIST) {
            return then.clone();
        }
        let as_then = |finding: &Finding| {
            recipient.own.as_ref().filter(|own| own.stage == finding.stage).unwrap_or(finding).clone()
        };
        let findings: Vec<Finding> = trace.findings.iter().map(as_then).collect();
        engine.otherwise(&recipient.address, &findings, then.threshold, without)
    };
    let shown = |recipient: &Outcome| json!({ "address": recipient.address, "verdict": verdict(recipient) });
    trace.recipients.iter().map(shown).collect()
}

/// What a search has still to look at.
struct Rest {
    rows: Range<Vec<u8>>,
    /// A row that the answer before has begun with, and how many of its traces it has seen.
    begun: Option<(Vec<u8>, usize)>,
}

/// The newest traces that the caller may see and looks for, and where the search goes on if it has not ended.
fn search(
    api: &Api,
    caller: Caller,
    params: &TraceParams,
    Rest { rows, begun }: Rest,
) -> Result<(Vec<Trace>, Option<String>), estafette_storage::Error> {
    let limit = params.limit.unwrap_or(100).clamp(1, LIMIT_MAX);
    let search = params.search.trim_matches(['<', '>', ' ']).to_lowercase();
    let view = api.engine.store.view();
    let (mut found, mut scanned) = (Vec::new(), 0);
    for row in view.scan(Family::Traffic, rows, Direction::Backward)? {
        let row = row?;
        let seen = begun.as_ref().filter(|(key, _)| **key == *row.key).map_or(0, |(_, seen)| *seen);
        for (seen, trace) in Trace::all_of(&row.value).into_iter().enumerate().skip(seen) {
            if scanned == SCANNED_MAX || found.len() == limit {
                return Ok((found, TraceKey::place(&row.key, seen)));
            }
            scanned += 1;
            let is_wanted = |trace: &Trace| {
                params.before_ms.is_none_or(|before_ms| trace.time_ms < before_ms) && fits(trace, &search)
            };
            let Some(mut trace) = trace.filter(is_wanted) else { continue };
            let directory = api.directory();
            if !caller.is_operator(&directory) {
                trace.recipients.retain(|recipient| caller.account(&directory, &recipient.address).is_ok());
                if trace.recipients.is_empty() {
                    continue;
                }
            }
            drop(directory);
            note_moves(&view, &mut trace, now_ms())?;
            let is_the_one = trace.id == search;
            found.push(trace);
            if is_the_one {
                return Ok((found, None));
            }
        }
    }
    Ok((found, None))
}

fn rest_of(engine: &Engine, params: &TraceParams) -> Result<Rest, Failure> {
    let newest_ms = now_ms().min(params.before_ms.unwrap_or(u64::MAX));
    let kept_ms = engine.config.filter.traces_days * DAY_MS;
    let mut rows = TraceKey::days(newest_ms.saturating_sub(kept_ms), newest_ms + DAY_MS);
    let at =
        |place| TraceKey::at(place).ok_or_else(|| Failure::field("from", "no answer gave this as `next`"));
    let begun = params.from.as_deref().map(at).transpose()?;
    if let Some((key, _)) = &begun {
        // The first key after it.
        rows.end = [key, &[0][..]].concat().clamp(rows.start.clone(), rows.end);
    }
    Ok(Rest { rows, begun })
}

pub(super) async fn list(
    State(api): State<Api>,
    caller: Caller,
    Params(params): Params<TraceParams>,
) -> Result<Json<Value>, Failure> {
    let without: Vec<String> =
        params.without.split(',').filter(|stage| !stage.is_empty()).map(str::to_owned).collect();
    if let Some(unknown) = without.iter().find(|stage| !is_stage(stage)) {
        return Err(Failure::field("without", format!("there is no stage {unknown}")));
    }
    let (rest, reader) = (rest_of(&api.engine, &params)?, api.clone());
    let searched = tokio::task::spawn_blocking(move || search(&reader, caller, &params, rest)).await;
    let (found, next) =
        searched.map_err(|_| Failure::Unexpected)?.map_err(crate::engine::EngineError::from)?;
    let shown = |trace: &Trace| {
        let mut shown = json!(trace);
        if let Some(fields) = shown.as_object_mut().filter(|_| !without.is_empty()) {
            fields.insert("otherwise".to_owned(), otherwise(&api.engine, trace, &without).into());
        }
        shown
    };
    Ok(Json(
        json!({ "items": found.iter().map(shown).collect::<Vec<_>>(), "more": next.is_some(), "next": next }),
    ))
}
