//! The handler for `/queue/summary`, which counts a bounded part of the queue.

use super::Walk;
use crate::http::caller::Caller;
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_queue::{EntryInfo, RecipientInfo};
use std::cmp::Reverse;
use std::collections::BTreeMap;

/// The number of recipients after which no further entries are fetched.
const RECIPIENTS_MAX: usize = 20_000;
/// The most destinations, and the most senders, in a response.
const GROUPS_MAX: usize = 500;

type Groups = BTreeMap<String, wire::QueueGroup>;

pub(crate) fn routes() -> Vec<Route> {
    routes![op::SummarizeQueue => show]
}

/// Counts an entry once in each group that one of its waiting recipients belongs to.
fn count(groups: &mut Groups, entry: &EntryInfo, name: impl Fn(&RecipientInfo) -> String) {
    let mut waiting: Vec<_> = entry.recipients.iter().filter(|one| one.state == "waiting").collect();
    waiting.sort_by_key(|recipient| recipient.last_attempt_ms);
    let latest: BTreeMap<_, _> = waiting.into_iter().map(|recipient| (name(recipient), recipient)).collect();
    for (name, recipient) in latest {
        let new = wire::QueueGroup { name: name.clone(), oldest_ms: u64::MAX, ..Default::default() };
        let group = groups.entry(name).or_insert(new);
        group.messages += 1;
        group.oldest_ms = group.oldest_ms.min(entry.created_ms);
        if recipient.last_attempt_ms > group.last_attempt_ms {
            group.last_attempt_ms = recipient.last_attempt_ms;
            group.last_reply.clone_from(&recipient.last_reply);
        }
    }
}

fn largest(groups: Groups) -> Vec<wire::QueueGroup> {
    let mut groups: Vec<_> = groups.into_values().collect();
    groups.sort_by_key(|group| Reverse(group.messages));
    groups.truncate(GROUPS_MAX);
    groups
}

/// Handles [`op::SummarizeQueue`].
async fn show(State(api): State<Api>, caller: Caller) -> Result<Json<wire::QueueSummary>, ApiError> {
    let searching = Box::pin(summarize(api.clone(), caller));
    api.search_shards(caller, searching).await
}

async fn summarize(api: Api, caller: Caller) -> Result<Json<wire::QueueSummary>, ApiError> {
    let mut walk = Walk::new(&api, caller, &wire::QueueQuery::default())?;
    let mut destinations = Groups::new();
    let mut senders = Groups::new();
    let mut examined = 0;
    let mut recipients = 0;
    while recipients < RECIPIENTS_MAX
        && let Some((_, entries)) = walk.next().await?
    {
        for entry in &entries {
            count(&mut destinations, entry, |one| {
                one.address.rsplit('@').next().unwrap_or("").to_lowercase()
            });
            let sender = if entry.sender.is_empty() { "<>" } else { entry.sender.as_str() };
            count(&mut senders, entry, |_| sender.to_owned());
            examined += 1;
            recipients += entry.recipients.len();
        }
    }
    Ok(Json(wire::QueueSummary {
        destinations: largest(destinations),
        senders: largest(senders),
        examined,
        truncated: !walk.shards.is_empty(),
        missing_shards: walk.missing,
    }))
}
