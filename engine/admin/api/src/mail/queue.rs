//! Handlers for `/queue`, the messages that wait for delivery.
//!
//! A request walks the shards in order, one page at a time, or merges one page of each, so its
//! memory does not depend on the length of the queue. An unreachable shard is skipped and named in
//! the response.

mod sorted;
pub(crate) mod summary;

use crate::http::caller::Caller;
use crate::http::extract::{JsonBody, PathParam, QueryParams};
use crate::router::{Route, routes};
use crate::{Api, ApiError};
use axum::Json;
use axum::extract::State;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_mailstore::{Error, PAGE_MAX, QueueClient};
use estafette_queue::{Command, EntryId, EntryInfo, EntryKey, EntryKeyError, Filter};
use estafette_smtp::BounceClass;
use estafette_types::{AccountId, Address, Domain, DomainId, EnhancedStatus, ShardId};
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::{Duration, Instant};

/// The most entries that are fetched from a shard at once. Each can have 1,000 recipients.
const FETCHED_ENTRIES_MAX: usize = 250;
/// The number of recipients at which a page of the list ends.
const PAGE_RECIPIENTS_MAX: usize = 20_000;
/// The time after which an action returns its cursor, so that clients can show progress.
const ACTION_TIME_MAX: Duration = Duration::from_secs(2);
/// The longest reason for a hold or a bounce, in bytes.
const REASON_MAX_BYTES: usize = 200;

pub(crate) fn routes() -> Vec<Route> {
    routes![
        op::ListQueue => list,
        op::ShowQueueEntry => show,
        op::ActOnQueue => act,
        op::RetryQueueEntry => retry,
        op::CancelQueueEntry => cancel,
    ]
}

/// A position in the entries that match a selection.
struct Walk<'a> {
    api: &'a Api,
    filter: Filter,
    /// The only entry, if the selection names one.
    only: Option<EntryKey>,
    /// The current shard and the later ones.
    shards: VecDeque<ShardId>,
    after: Option<EntryId>,
    missing: Vec<u32>,
}

fn parse<T: std::str::FromStr<Err = EntryKeyError>>(field: &'static str, text: &str) -> Result<T, ApiError> {
    text.parse().map_err(|error| {
        ApiError::invalid(field, "invalid-queue-id", format!("{error}, or the 32 digits of a queue ID"))
    })
}

/// Checks that `text` is an address or a domain.
fn pattern(field: &'static str, text: &str) -> Result<String, ApiError> {
    match (Address::parse(text), Domain::parse(text.trim_start_matches('@'))) {
        (Err(_), Err(_)) => Err(ApiError::invalid(
            field,
            "invalid-address-or-domain",
            format!("'{text}' is neither an address nor a domain"),
        )),
        _ => Ok(text.to_owned()),
    }
}

/// Finds an account by its name or, because a deleted account can have queued mail, by its ID.
fn submitter(api: &Api, caller: Caller, name: &str) -> Result<AccountId, ApiError> {
    match name.parse() {
        Ok(id) => Ok(AccountId(id)),
        Err(_) => Ok(caller.account(&api.directory(), name)?.id),
    }
}

impl<'a> Walk<'a> {
    fn new(api: &'a Api, caller: Caller, query: &wire::QueueQuery) -> Result<Walk<'a>, ApiError> {
        let (key, message) = match query.id.as_deref() {
            Some(id) if id.contains('-') => (Some(parse::<EntryKey>("id", id)?), None),
            Some(id) => (None, Some(parse::<EntryId>("id", id)?.0)),
            None => (None, None),
        };
        let sender = |text: &str| if text == "<>" { Ok(text.to_owned()) } else { pattern("sender", text) };
        let filter = Filter {
            message,
            sender: query.sender.as_deref().map(sender).transpose()?,
            account: query.account.as_deref().map(|name| submitter(api, caller, name)).transpose()?,
            destination: query.destination.as_deref().map(|text| pattern("destination", text)).transpose()?,
            held: query.held,
            search: query.search.clone(),
            forwarder: None,
            journal: None,
        };
        let after = query.after.as_deref().map(|after| parse::<EntryKey>("after", after)).transpose()?;
        let mut shards: VecDeque<ShardId> = api.directory().shards().iter().copied().collect();
        shards.retain(|shard| after.is_none_or(|after| after.shard <= *shard));
        shards.retain(|shard| key.is_none_or(|key| key.shard == *shard));
        let after = after.filter(|after| Some(&after.shard) == shards.front()).map(|after| after.id);
        Ok(Walk { api, filter, only: key, shards, after, missing: Vec::new() })
    }

    /// Returns the next entries of one shard, which may be none, or `None` at the end.
    async fn next(&mut self) -> Result<Option<(ShardId, Vec<EntryInfo>)>, ApiError> {
        let Some(shard) = self.shards.front().copied() else { return Ok(None) };
        let entries = match self.fetch(shard).await {
            Ok(entries) => entries,
            // The entries of reachable shards are still useful during a partition.
            Err(error) if error.is_transient() => {
                self.abandon(shard);
                return Ok(Some((shard, Vec::new())));
            }
            Err(error) => return Err(error.into()),
        };
        if self.after.is_none() {
            self.shards.pop_front();
        }
        Ok(Some((shard, entries)))
    }

    /// Skips the rest of a shard that is unavailable.
    fn abandon(&mut self, shard: ShardId) {
        self.missing.push(shard.0);
        if self.shards.front() == Some(&shard) {
            self.shards.pop_front();
            self.after = None;
        }
    }

    async fn fetch(&mut self, shard: ShardId) -> Result<Vec<EntryInfo>, Error> {
        let mail = &self.api.mail;
        let filter = self.filter.clone();
        let Some(key) = self.only else {
            let page = mail.queue_select(shard, filter, self.after, FETCHED_ENTRIES_MAX).await?;
            self.after = page.next;
            return Ok(page.entries);
        };
        // Starting just before the entry applies the other conditions to it without a scan.
        let before = u128::from_be_bytes(key.id.0).checked_sub(1).map(|id| EntryId(id.to_be_bytes()));
        let mut entries = mail.queue_select(shard, filter, self.after.take().max(before), 1).await?.entries;
        entries.retain(|entry| entry.id.parse() == Ok(key));
        Ok(entries)
    }

    /// The cursor from which another request continues; `None` between shards and at the end.
    fn cursor(&self) -> Option<EntryKey> {
        Some(EntryKey { shard: *self.shards.front()?, id: self.after? })
    }

    /// Returns the first matching entry.
    async fn first(&mut self) -> Result<EntryInfo, ApiError> {
        while let Some((_, entries)) = self.next().await? {
            if let Some(entry) = entries.into_iter().next() {
                return Ok(entry);
            }
        }
        Err(self.nothing_found())
    }

    fn nothing_found(&self) -> ApiError {
        self.missing.first().map_or(ApiError::UnknownMessage, |shard| Error::NoShard(ShardId(*shard)).into())
    }
}

/// Classifies a stored reply such as `550 5.1.1 User unknown`, unless it reports success.
fn bounce_class(reply: &str) -> Option<BounceClass> {
    let (code, rest) = reply.split_once(' ')?;
    let code = code.parse().ok().filter(|code| *code >= 400)?;
    let with_status =
        rest.split_once(' ').and_then(|(status, text)| Some((EnhancedStatus::parse(status)?, text)));
    Some(match with_status {
        Some((status, text)) => BounceClass::of(code, Some(status), text),
        None => BounceClass::of(code, None, rest),
    })
}

/// Adds the username and the classes of replies, which the queue does not know.
fn to_wire(api: &Api, mut entry: EntryInfo) -> EntryInfo {
    for recipient in &mut entry.recipients {
        recipient.class =
            recipient.last_reply.as_deref().and_then(bounce_class).map(|class| class.name().to_owned());
    }
    let username = |id| Some(api.directory().account(AccountId(id))?.username.to_string());
    EntryInfo { username: entry.submitter.and_then(username), ..entry }
}

/// Handles [`op::ListQueue`].
async fn list(
    State(api): State<Api>,
    caller: Caller,
    QueryParams(query): QueryParams<wire::QueueQuery>,
) -> Result<Json<wire::QueuePage>, ApiError> {
    let searching = Box::pin(search(api.clone(), caller, query));
    api.search_shards(caller, searching).await
}

async fn search(
    api: Api,
    caller: Caller,
    query: wire::QueueQuery,
) -> Result<Json<wire::QueuePage>, ApiError> {
    let limit = query.limit.unwrap_or(PAGE_MAX).clamp(1, PAGE_MAX);
    let names_entry = query.id.as_ref().is_some_and(|id| id.contains('-'));
    if (query.sort.is_some() || query.order.is_some()) && !names_entry {
        return sorted::page(&api, caller, query, limit).await.map(Json);
    }
    let mut walk = Walk::new(&api, caller, &query)?;
    let mut items = Vec::new();
    let mut recipients = 0;
    while let Some((_, entries)) = walk.next().await? {
        let is_sparse = entries.len() < FETCHED_ENTRIES_MAX && query.id.is_none();
        for entry in entries {
            if items.len() == limit || recipients >= PAGE_RECIPIENTS_MAX {
                let next = items.last().map(|last: &wire::EntryInfo| last.id.clone());
                return Ok(Json(wire::QueuePage { items, more: true, next, missing_shards: walk.missing }));
            }
            recipients += entry.recipients.len();
            items.push(to_wire(&api, entry));
        }
        // The shard has stopped at its limit of examined entries.
        if is_sparse && let Some(cursor) = walk.cursor() {
            let next = Some(cursor.to_string());
            return Ok(Json(wire::QueuePage { items, more: true, next, missing_shards: walk.missing }));
        }
    }
    Ok(Json(wire::QueuePage { items, more: false, next: None, missing_shards: walk.missing }))
}

fn by_id(id: String) -> wire::QueueQuery {
    wire::QueueQuery { id: Some(id), ..wire::QueueQuery::default() }
}

/// Handles [`op::ShowQueueEntry`].
async fn show(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::EntryInfo>, ApiError> {
    let entry = Walk::new(&api, caller, &by_id(id))?.first().await?;
    let transcripts = api.mail.queue_transcripts(parse("id", &entry.id)?).await?;
    Ok(Json(wire::EntryInfo { transcripts, ..to_wire(&api, entry) }))
}

/// A validated action.
struct Action {
    kind: wire::QueueActionKind,
    /// The recipients that a reroute, a bounce or a deletion is limited to.
    domain: Option<Domain>,
    host: Option<String>,
    reason: String,
}

/// Parses `host`, `host:port` or `[IPv6]:port`. The default port is 25.
fn next_hop(text: &str) -> Result<String, ApiError> {
    let full =
        if text.contains(':') && !text.ends_with(']') { text.to_owned() } else { format!("{text}:25") };
    let (host, port) = full.rsplit_once(':').unwrap_or_default();
    let is_host =
        full.parse::<SocketAddr>().is_ok() || (!host.starts_with('[') && Domain::parse(host).is_ok());
    if is_host && port.parse::<u16>().is_ok_and(|port| port > 0) {
        return Ok(full);
    }
    Err(ApiError::invalid(
        "host",
        "invalid-host",
        format!("'{text}' is not a host name or an IP address with an optional port"),
    ))
}

impl Action {
    fn new(input: &wire::QueueAction) -> Result<Action, ApiError> {
        use wire::QueueActionKind::{Bounce, Delete, Hold, Reroute};
        let conditions = [&input.id, &input.sender, &input.account, &input.destination];
        if !input.all && input.held.is_none() && conditions.iter().all(|condition| condition.is_none()) {
            return Err(ApiError::invalid(
                "all",
                "selection-required",
                "select by id, sender, account, destination or held, or set all",
            ));
        }
        if input.host.is_some() && input.action != Reroute {
            return Err(ApiError::invalid("host", "host-without-reroute", "only a reroute takes a host"));
        }
        let is_printable = input.reason.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
        if !is_printable || input.reason.len() > REASON_MAX_BYTES {
            let reason = format!("use at most {REASON_MAX_BYTES} printable ASCII characters");
            return Err(ApiError::invalid("reason", "invalid-reason", reason).with("max", REASON_MAX_BYTES));
        }
        let destination =
            input.destination.as_ref().filter(|_| matches!(input.action, Reroute | Bounce | Delete));
        let domain = destination.map(|text| Domain::parse(text.trim_start_matches('@'))).transpose();
        let reason = match (input.reason.trim(), input.action) {
            ("", Hold) => "held by an operator",
            ("", _) => "removed from the queue by an operator",
            (reason, _) => reason,
        };
        Ok(Action {
            kind: input.action,
            domain: domain.map_err(|_| {
                ApiError::invalid("destination", "invalid-domain", "this action needs a domain")
            })?,
            host: input.host.as_deref().map(next_hop).transpose()?,
            reason: reason.to_owned(),
        })
    }

    /// Returns the command for an entry, or `None` if the action does not apply to its state.
    fn command(&self, api: &Api, entry: &EntryInfo) -> Option<Command> {
        use wire::QueueActionKind::{Bounce, Delete, Hold, Release, Reroute, Retry};
        let id = entry.id.parse::<EntryKey>().ok()?.id;
        let domain = self.domain.clone();
        let reason = self.reason.clone();
        let is_account_held =
            || entry.submitter.is_some_and(|account| api.directory().is_sending_stopped(AccountId(account)));
        // The removal of a report needs the right of its journal, and an entry in the domain's audit log.
        let is_protected =
            || entry.journal.is_some_and(|report| api.directory().domain(DomainId(report.domain)).is_some());
        match self.kind {
            Reroute | Bounce | Delete if is_protected() => None,
            Hold => entry.hold.is_none().then_some(Command::Hold { id, reason }),
            Release => (entry.hold.is_some() && !is_account_held()).then_some(Command::Unhold { id }),
            Retry => entry.hold.is_none().then_some(Command::RetryNow { id }),
            Reroute => Some(Command::Reroute { id, domain, host: self.host.clone() }),
            Bounce | Delete => Some(Command::Cancel { id, domain, bounce: self.kind == Bounce, reason }),
        }
    }
}

async fn perform(
    api: &Api,
    caller: Caller,
    input: &wire::QueueAction,
) -> Result<wire::QueueActionResult, ApiError> {
    let wire::QueueAction { id, sender, account, destination, held, after, .. } = input.clone();
    let query = wire::QueueQuery { id, sender, account, destination, held, after, ..Default::default() };
    let mut walk = Walk::new(api, caller, &query)?;
    let action = Action::new(input)?;
    let queue = QueueClient::new(api.mail.shards().clone());
    let started = Instant::now();
    let mut result = wire::QueueActionResult::default();
    while let Some((shard, entries)) = walk.next().await? {
        let commands: Vec<Command> = entries.iter().filter_map(|entry| action.command(api, entry)).collect();
        result.matched += entries.len() as u64;
        result.skipped += (entries.len() - commands.len()) as u64;
        match queue.execute(shard, if input.dry_run { Vec::new() } else { commands }).await {
            Ok(changed) => result.changed += changed,
            Err(error) if error.is_transient() => walk.abandon(shard),
            Err(error) => return Err(error.into()),
        }
        // A request by ID runs to its end, so that it can tell that the message does not exist.
        if input.id.is_none() && started.elapsed() > ACTION_TIME_MAX && walk.cursor().is_some() {
            break;
        }
    }
    if input.id.is_some() && result.matched == 0 {
        return Err(walk.nothing_found());
    }
    if result.changed > 0 {
        let by = caller.name(&api.directory());
        let entries = result.changed;
        let wire::QueueAction { action, id, sender, account, destination, host, .. } = input;
        tracing::info!(
            ?action,
            id,
            sender,
            account,
            destination,
            host,
            entries,
            by,
            "queue changed by an operator"
        );
    }
    let next = walk.cursor().map(|key| key.to_string());
    Ok(wire::QueueActionResult { next, missing_shards: walk.missing, ..result })
}

/// Handles [`op::ActOnQueue`].
async fn act(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(input): JsonBody<wire::QueueAction>,
) -> Result<Json<wire::QueueActionResult>, ApiError> {
    perform(&api, caller, &input).await.map(Json)
}

async fn perform_on(
    api: &Api,
    caller: Caller,
    action: wire::QueueActionKind,
    id: String,
) -> Result<Json<wire::Empty>, ApiError> {
    let result =
        perform(api, caller, &wire::QueueAction { id: Some(id), ..wire::QueueAction::new(action) }).await?;
    if result.skipped > 0 && action != wire::QueueActionKind::Retry {
        let reason = "this is a journal report; use `estafette journal discard`";
        return Err(ApiError::invalid("id", "journal-report", reason));
    }
    match result.missing_shards.first() {
        Some(shard) if result.changed == 0 => Err(Error::NoShard(ShardId(*shard)).into()),
        _ => Ok(Json(wire::Empty {})),
    }
}

/// Handles [`op::RetryQueueEntry`].
async fn retry(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<String>,
) -> Result<Json<wire::Empty>, ApiError> {
    perform_on(&api, caller, wire::QueueActionKind::Retry, id).await
}

/// Handles [`op::CancelQueueEntry`].
async fn cancel(
    State(api): State<Api>,
    caller: Caller,
    PathParam(id): PathParam<String>,
    QueryParams(query): QueryParams<wire::CancelQuery>,
) -> Result<Json<wire::Empty>, ApiError> {
    let action = if query.bounce { wire::QueueActionKind::Bounce } else { wire::QueueActionKind::Delete };
    perform_on(&api, caller, action, id).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_next_hop_is_a_host_with_a_port() {
        for (text, full) in [
            ("mx.example.net", "mx.example.net:25"),
            ("192.0.2.1:2525", "192.0.2.1:2525"),
            ("[2001:db8::1]", "[2001:db8::1]:25"),
            ("[2001:db8::1]:26", "[2001:db8::1]:26"),
        ] {
            assert_eq!(next_hop(text).unwrap(), full);
        }
        for text in
            ["", ":25", "mx.example.net:0", "mx.example.net:smtp", "two words", "2001:db8::1", "[mx]:25"]
        {
            assert!(next_hop(text).is_err(), "{text}");
        }
    }

    #[test]
    fn only_failures_have_a_class() {
        assert_eq!(bounce_class("550 5.1.1 gone"), Some(BounceClass::Recipient));
        assert_eq!(bounce_class("452 mailbox full"), Some(BounceClass::Quota));
        assert_eq!(bounce_class("250 2.0.0 Ok"), None);
    }
}
