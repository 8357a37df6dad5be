//! Writes to the audit log what administrators and delegates do outside the directory: opening an
//! account, changing its mail, and operating the server.
//!
//! The activity follows from the request's method and path, so no handler can forget it. Requests on
//! the control socket are not recorded: its user can read the data directory anyway.

use crate::http::caller::Caller;
use crate::{Api, ApiError, ListenerKind};
use axum::extract::{FromRequestParts, OriginalUri, Query, RawPathParams, Request, State};
use axum::http::Method;
use axum::middleware::Next;
use axum::response::Response;
use estafette_api_types as wire;
use estafette_directory::{Activity, Change, Directory, PermissionsChange, Right};
use estafette_types::AccountId;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::time::{Duration, Instant};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

/// How long one entry stands for repetitions of the same activity through the same listener.
const COALESCE_PERIOD: Duration = Duration::from_secs(3600);
/// The most activities that are remembered for coalescing.
const RECENT_MAX: usize = 10_000;
/// How long a response waits for its entry, which cannot be committed without a quorum.
const RECORD_TIMEOUT: Duration = Duration::from_secs(3);

/// The activities that were recorded lately, with their actors.
#[derive(Default)]
pub(crate) struct Recent(Mutex<HashMap<(AccountId, Activity), Instant>>);

impl Recent {
    /// Remembers an activity. Returns false if it has a recent entry.
    fn insert(&self, key: (AccountId, Activity)) -> bool {
        let mut recent = self.0.lock();
        if recent.get(&key).is_some_and(|at| at.elapsed() < COALESCE_PERIOD) {
            return false;
        }
        if recent.len() >= RECENT_MAX {
            recent.clear();
        }
        recent.insert(key, Instant::now());
        true
    }
}

/// What a request does.
#[derive(Debug, PartialEq)]
enum Kind {
    Opens(&'static str),
    Changes(&'static str),
    Operates,
}

/// Classifies a request by the segments of its path below the API's base. `None` stands for the
/// administrator's own records, and for changes that the directory audits itself.
fn kind(is_read: bool, segments: &[&str]) -> Option<Kind> {
    let area = match segments {
        [
            "accounts",
            _,
            "access" | "permissions" | "preferences" | "references" | "send-as" | "login-names" | "oidc"
            | "credentials",
        ] => return None,
        ["accounts", _, "mailboxes", "acl", _] => return None,
        ["accounts", _, "storage", "backups", "browse"] => return Some(Kind::Opens("mail")),
        ["accounts", _, "quarantine", ..] => "quarantine",
        ["accounts", _, "mailboxes" | "messages" | "storage" | "mail-history", ..] => "mail",
        ["accounts", _, "rules", "preview"] => return Some(Kind::Opens("mail")),
        ["accounts", _, "rules", "apply"] => "mail",
        ["accounts", _, "files", ..] => "files",
        ["accounts", _, "dav-import", ..] => "calendars",
        ["accounts", _, "filter", "training"] => "training",
        ["accounts", _, "sign-ins" | "history" | "links" | "app-passwords", ..] if is_read => "security",
        ["accounts", _, _, ..] if is_read => "settings",
        ["traces"] => "log",
        ["sessions" | "login-blocks" | "search-index" | "store", ..]
        | ["queue" | "backups", ..]
        | ["filter", "training"]
        | ["cluster", "failed-commands", ..]
        | ["reports", "send"]
        | ["senders", _, "purge"]
            if !is_read =>
        {
            return Some(Kind::Operates);
        }
        _ => return None,
    };
    Some(if is_read { Kind::Opens(area) } else { Kind::Changes(area) })
}

/// Whether a request may change something although it gets no answer. A stranger's request cannot, and
/// must not reach the history of the account.
fn may_take_effect(directory: &Directory, caller: Caller, activity: &Activity) -> bool {
    match activity {
        Activity::Opened(..) | Activity::Inspected(..) => false,
        Activity::Changed(id, _) => directory
            .account(*id)
            .is_some_and(|account| Right::ALL.iter().any(|right| caller.opens(directory, account, *right))),
        Activity::Operated(..) => true,
    }
}

/// Records its activity when it is dropped: the client has disconnected, or the outcome is unknown.
struct Unanswered<'a> {
    api: &'a Api,
    caller: Caller,
    activity: Option<Activity>,
}

impl Drop for Unanswered<'_> {
    fn drop(&mut self) {
        if let Some(activity) = self.activity.take() {
            begin_write(self.api, self.caller, activity);
        }
    }
}

/// Middleware that records the activity of a successful request before it is answered. A change whose
/// outcome stays unknown is recorded too.
pub(crate) async fn record(
    State(api): State<Api>,
    request: Request,
    next: Next,
) -> Result<Response, ApiError> {
    let (mut parts, body) = request.into_parts();
    let uri = parts.extensions.get::<OriginalUri>().map_or(&parts.uri, |original| &original.0).clone();
    let path = uri.path().strip_prefix(wire::BASE_PATH).unwrap_or_default();
    let segments: Vec<&str> = path.split('/').skip(1).collect();
    let is_first_node = !matches!(api.listener, ListenerKind::LocalSocket | ListenerKind::OtherNode);
    let is_read = matches!(parts.method, Method::GET | Method::HEAD);
    let Some(kind) = kind(is_read, &segments).filter(|_| is_first_node) else {
        return Ok(next.run(Request::from_parts(parts, body)).await);
    };
    let caller = Caller::from_request_parts(&mut parts, &api).await?;
    parts.extensions.insert(caller);
    let in_path = RawPathParams::from_request_parts(&mut parts, &api)
        .await
        .ok()
        .and_then(|params| params.iter().find(|(key, _)| *key == "account").map(|(_, name)| name.to_owned()));
    let in_query = || Query::<HashMap<String, String>>::try_from_uri(&uri).ok()?.remove("account");
    let target =
        in_path.or_else(in_query).and_then(|name| api.directory().login(&name)).map(|login| login.account.id);
    let area = segments.first().copied().unwrap_or_default().to_owned();
    let activity = match (kind, target) {
        // The authentication has recorded what support opens.
        _ if caller.inspects => None,
        (_, Some(target)) if Some(target) == caller.own() => None,
        (Kind::Opens(area), target) => target.map(|target| Activity::Opened(target, area.to_owned())),
        (Kind::Changes(area), target) => target.map(|target| Activity::Changed(target, area.to_owned())),
        (Kind::Operates, Some(target)) => Some(Activity::Changed(target, area)),
        (Kind::Operates, None) => {
            let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
            Some(Activity::Operated(area, format!("{} {path}{query}", parts.method)))
        }
    };
    let attempt = activity.clone().filter(|activity| may_take_effect(&api.directory(), caller, activity));
    let mut unanswered = Unanswered { api: &api, caller, activity: attempt };
    let response = next.run(Request::from_parts(parts, body)).await;
    if !response.status().is_server_error() {
        unanswered.activity.take();
    }
    if let Some(activity) = activity.filter(|_| response.status().is_success()) {
        write(&api, caller, activity).await;
    }
    Ok(response)
}

/// Records an activity. Handlers call this for the accounts that only a request's body names.
pub(crate) async fn write(api: &Api, caller: Caller, activity: Activity) {
    if let Some(written) = begin_write(api, caller, activity) {
        let _ = tokio::time::timeout(RECORD_TIMEOUT, written).await;
    }
}

fn begin_write(api: &Api, caller: Caller, activity: Activity) -> Option<JoinHandle<()>> {
    let actor = caller.own().filter(|id| caller.inspects || api.directory().is_staff(*id))?;
    let key = (actor, activity.clone());
    if !matches!(activity, Activity::Operated(..)) && !api.recent_activity.insert(key.clone()) {
        return None;
    }
    let api = api.clone();
    // In a task of its own, so that a client cannot avoid the entry by closing its connection.
    let written = Handle::try_current().ok()?.spawn(async move {
        let change = Change::Permissions(PermissionsChange::Note(activity));
        if let Err(error) = api.peers.change(caller.actor, caller.origin, change).await {
            tracing::warn!(%error, actor = actor.0, activity = ?key.1, "cannot write an entry to the audit log");
            api.recent_activity.0.lock().remove(&key);
        }
    });
    Some(written)
}
