//! Writes to the audit log what administrators and delegates do outside the directory: opening an
//! account, changing its mail, and operating the server.
//!
//! The activity follows from the declaration of the operation, so no handler can forget it. Requests on
//! the control socket are recorded only if their declaration says so: its user can read the data
//! directory anyway.

use crate::http::caller::Caller;
use crate::http::extract::query_parameter;
use crate::{Api, ListenerKind};
use axum::http::{StatusCode, Uri};
use estafette_api_types::operations::{Audit, Declaration};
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
pub(crate) struct Recent(Mutex<HashMap<(Option<AccountId>, Activity), Instant>>);

impl Recent {
    /// Remembers an activity. Returns false if it has a recent entry.
    fn insert(&self, key: (Option<AccountId>, Activity)) -> bool {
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

/// Describes a request for an entry, such as `POST /queue/actions`. `target` is its path, and may have
/// the query.
pub(crate) fn request_line(declaration: &Declaration, target: &str) -> String {
    let target = target.strip_prefix(declaration.prefix()).unwrap_or(target);
    format!("{} {target}", declaration.method.as_str())
}

/// Returns the activity that a declaration asks to record. `subject` is the account that the path names.
fn activity_of(
    directory: &Directory,
    caller: Caller,
    declaration: &Declaration,
    subject: Option<AccountId>,
    uri: &Uri,
) -> Option<Activity> {
    let in_query = || Some(directory.login(&query_parameter(uri, "account")?)?.account.id);
    let operated = |area: &str| {
        let target = uri.path_and_query().map_or(uri.path(), |target| target.as_str());
        Activity::Operated(area.to_owned(), request_line(declaration, target))
    };
    let is_foreign = |account: &AccountId| Some(*account) != caller.own();
    match declaration.audit {
        Audit::Nothing | Audit::Directory => None,
        Audit::Opens(area) => {
            let account = subject.or_else(in_query).filter(is_foreign)?;
            Some(Activity::Opened(account, area.to_owned()))
        }
        Audit::Changes(area) => match subject.or_else(in_query) {
            Some(account) => is_foreign(&account).then(|| Activity::Changed(account, area.to_owned())),
            None => Some(operated(area)),
        },
        Audit::Operates(area) | Audit::OperatesAlways(area) => Some(operated(area)),
    }
}

/// The activity of a request whose handler is running.
///
/// If the client disconnects, the value is dropped. A change is then recorded although its outcome is
/// unknown.
pub(crate) struct Recording<'a> {
    api: &'a Api,
    caller: Caller,
    activity: Option<Activity>,
}

impl<'a> Recording<'a> {
    pub(crate) fn begin(
        api: &'a Api,
        caller: Caller,
        declaration: &Declaration,
        subject: Option<AccountId>,
        uri: &Uri,
    ) -> Recording<'a> {
        let is_recorded = match api.listener {
            // The node that has received the request records it.
            ListenerKind::OtherNode => false,
            ListenerKind::LocalSocket => matches!(declaration.audit, Audit::OperatesAlways(_)),
            // The authentication has recorded what support opens.
            ListenerKind::Network | ListenerKind::Internet => {
                !caller.inspects && is_accountable(&api.directory(), caller)
            }
        };
        let mut activity = None;
        if is_recorded {
            activity = activity_of(&api.directory(), caller, declaration, subject, uri);
        }
        Recording { api, caller, activity }
    }

    /// Records a successful request before it is answered.
    pub(crate) async fn finish(mut self, status: StatusCode) {
        // After a server error the outcome is unknown, as after a disconnection.
        if status.is_server_error() {
            return;
        }
        if let Some(activity) = self.activity.take()
            && status.is_success()
        {
            commit(self.api, self.caller, activity).await;
        }
    }
}

impl Drop for Recording<'_> {
    fn drop(&mut self) {
        let Some(activity) = self.activity.take() else { return };
        if may_take_effect(&self.api.directory(), self.caller, &activity) {
            begin_commit(self.api, self.caller, activity);
        }
    }
}

/// Whether the caller is an account with power over others.
fn is_accountable(directory: &Directory, caller: Caller) -> bool {
    caller.own().is_some_and(|id| caller.inspects || directory.is_staff(id))
}

/// Records an activity. Handlers call this for the accounts that only a request's body names.
pub(crate) async fn write(api: &Api, caller: Caller, activity: Activity) {
    if is_accountable(&api.directory(), caller) {
        commit(api, caller, activity).await;
    }
}

async fn commit(api: &Api, caller: Caller, activity: Activity) {
    if let Some(written) = begin_commit(api, caller, activity) {
        let _ = tokio::time::timeout(RECORD_TIMEOUT, written).await;
    }
}

fn begin_commit(api: &Api, caller: Caller, activity: Activity) -> Option<JoinHandle<()>> {
    let key = (caller.own(), activity.clone());
    if !matches!(activity, Activity::Operated(..)) && !api.recent_activity.insert(key.clone()) {
        return None;
    }
    let api = api.clone();
    // In a task of its own, so that a client cannot avoid the entry by closing its connection.
    let written = Handle::try_current().ok()?.spawn(async move {
        let change = Change::Permissions(PermissionsChange::Note(activity));
        if let Err(error) = api.peers.change(caller.actor, caller.origin, change).await {
            tracing::warn!(%error, actor = key.0.map(|id| id.0), activity = ?key.1, "cannot write an entry to the audit log");
            api.recent_activity.0.lock().remove(&key);
        }
    });
    Some(written)
}
