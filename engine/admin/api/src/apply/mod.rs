//! The handler of `/apply`, which brings the directory to a declared state (decision 158).
//!
//! Invariants:
//! - A state that holds already only reads the directory.
//! - All changes succeed on a copy of the directory before the first one is proposed.
//! - Each change is an ordinary one, with its checks and its entry in the audit log.

mod deletions;
mod differences;
mod entries;

use crate::domains::claims;
use crate::http::caller::Caller;
use crate::http::error::Coded;
use crate::http::extract::JsonBody;
use crate::router::{Route, routes};
use crate::{Api, ApiError, accounts};
use axum::Json;
use axum::extract::State;
use deletions::Deletion;
use differences::Step;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use estafette_api_types::{AppliedAction, DeclaredKind};
use estafette_directory::{At, Change, Command, Directory, NoRows, Reply, StoreRows};
use std::collections::HashMap;
use std::sync::Arc;

/// The most changes for one entry: its kind and members, its first password, and its other fields.
const STEPS_MAX: usize = 3;

/// The longest chain of aliases that each name a later one.
const PASSES_MAX: usize = 16;

/// Lets one request at a time hold a copy of the directory.
static REHEARSAL: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

pub(crate) fn routes() -> Vec<Route> {
    routes![op::ApplyState => apply]
}

/// A position in one of the lists of a declared state.
#[derive(Clone, Copy)]
struct Entry {
    kind: DeclaredKind,
    index: usize,
}

impl Entry {
    fn all(state: &wire::DeclaredState) -> impl Iterator<Item = Entry> {
        let lists = [
            (DeclaredKind::Plan, state.plans.len()),
            (DeclaredKind::Customer, state.customers.len()),
            (DeclaredKind::Domain, state.domains.len()),
            (DeclaredKind::Account, state.accounts.len()),
            (DeclaredKind::Alias, state.aliases.len()),
        ];
        lists.into_iter().flat_map(|(kind, count)| (0..count).map(move |index| Entry { kind, index }))
    }

    fn field(self) -> String {
        format!("{}[{}]", self.kind.list(), self.index)
    }

    /// Makes an error name this entry.
    fn blame(self, state: &wire::DeclaredState, error: ApiError) -> ApiError {
        let subject = format!("{} {}", self.kind.as_str(), entries::name(state, self));
        error.into_coded().about(&subject).field(self.field()).into()
    }
}

/// What a declared state calls for.
#[derive(Default)]
struct Work {
    /// Deletions of aliases and accounts come first, because they make room in a plan, and free addresses.
    early: Vec<Deletion>,
    entries: Vec<Entry>,
    late: Vec<Deletion>,
    result: wire::AppliedState,
}

/// Handles [`op::ApplyState`].
async fn apply(
    State(api): State<Api>,
    caller: Caller,
    JsonBody(state): JsonBody<wire::DeclaredState>,
) -> Result<Json<wire::AppliedState>, ApiError> {
    let state = Arc::new(state);
    let (shared_api, shared_state) = (api.clone(), Arc::clone(&state));
    let work = tokio::task::spawn_blocking(move || prepare(&shared_api, caller, &shared_state)).await??;
    if !state.dry_run {
        let mut made = 0;
        if let Err(error) = perform(&api, caller, &state, &work, &mut made).await {
            let note = format!("stopped after {made} changes, and a second run continues");
            return Err(error.into_coded().about(&note).value("changes", made).into());
        }
    }
    Ok(Json(work.result))
}

/// Finds the work, and checks all of it. This call blocks.
fn prepare(api: &Api, caller: Caller, state: &wire::DeclaredState) -> Result<Work, ApiError> {
    refuse_duplicates(api, state)?;
    if holds(api, caller, state)? {
        return Ok(Work::default());
    }
    let _only = REHEARSAL.blocking_lock();
    let mut copy = Directory::load(&StoreRows(&api.mail.store().view()))?;
    rehearse(&mut copy, caller, state)
}

fn refuse_duplicates(api: &Api, state: &wire::DeclaredState) -> Result<(), ApiError> {
    let mut seen = HashMap::new();
    for entry in Entry::all(state) {
        let identity = entries::identity(&api.directory(), state, entry);
        if let Some(first) = seen.insert((entry.kind, identity), entry) {
            let message = format!("it is declared already, as {}", entries::name(state, first));
            return Err(entry.blame(state, Coded::invalid("name", "declared-twice", message).into()));
        }
    }
    Ok(())
}

/// Whether the directory is as declared. Its lock is held for one entry at a time.
fn holds(api: &Api, caller: Caller, state: &wire::DeclaredState) -> Result<bool, ApiError> {
    for entry in Entry::all(state) {
        let step = entries::next_step(&api.directory(), caller, state, entry);
        // A later entry may create the member.
        if step.as_ref().is_err_and(|error| error.code() == "invalid-member") {
            return Ok(false);
        }
        if step.map_err(|error| entry.blame(state, error))?.is_some() {
            return Ok(false);
        }
    }
    Ok(deletions::find(&|| api.directory(), state)?.is_empty())
}

fn rehearse(copy: &mut Directory, caller: Caller, state: &wire::DeclaredState) -> Result<Work, ApiError> {
    let delete = |copy: &mut Directory, deletion: &Deletion, result: &mut wire::AppliedState| {
        make(copy, caller, deletion.change.clone()).map_err(|error| deletion.blame(error))?;
        result.changes.push(deletion.describe());
        result.deleted_aliases.extend(deletion.alias.clone());
        Ok::<_, ApiError>(())
    };
    let mut work = Work::default();
    let present: &Directory = copy;
    let all = deletions::find(&|| present, state)?;
    (work.late, work.early) = all.into_iter().partition(|deletion| deletion.is_late);
    work.early.iter().try_for_each(|deletion| delete(copy, deletion, &mut work.result))?;
    // An alias or a team may name an entry that comes later in the file, and then waits for another pass.
    let mut pending: Vec<Entry> = Entry::all(state).collect();
    for pass in 1..=PASSES_MAX {
        for entry in std::mem::take(&mut pending) {
            match rehearse_entry(copy, caller, state, entry) {
                Ok(None) => {}
                Ok(Some(change)) => {
                    work.result.changes.push(change);
                    work.entries.push(entry);
                }
                Err(error)
                    if matches!(error.code(), "unknown-recipient" | "invalid-member")
                        && pass < PASSES_MAX =>
                {
                    pending.push(entry)
                }
                Err(error) => return Err(entry.blame(state, error)),
            }
        }
    }
    work.late.iter().try_for_each(|deletion| delete(copy, deletion, &mut work.result))?;
    for entry in Entry::all(state) {
        if !matches!(entries::next_step(copy, caller, state, entry), Ok(None)) {
            let message = "another entry or a deletion would undo it";
            return Err(entry.blame(state, Coded::invalid("name", "declared-twice", message).into()));
        }
    }
    Ok(work)
}

/// Brings one object of the copy to its declared state, and returns the difference.
fn rehearse_entry(
    copy: &mut Directory,
    caller: Caller,
    state: &wire::DeclaredState,
    entry: Entry,
) -> Result<Option<wire::AppliedChange>, ApiError> {
    let mut difference: Option<wire::AppliedChange> = None;
    for _ in 0..STEPS_MAX {
        let Some(Step { change, fields }) = entries::next_step(copy, caller, state, entry)? else { break };
        make(copy, caller, change)?;
        let action = if fields.is_empty() { AppliedAction::Create } else { AppliedAction::Change };
        let name = entries::name(state, entry).to_owned();
        let difference = difference.get_or_insert(wire::AppliedChange {
            action,
            kind: entry.kind,
            name,
            fields: Vec::new(),
        });
        if difference.action == AppliedAction::Change {
            difference.fields.extend(fields);
        }
    }
    Ok(difference)
}

fn make(copy: &mut Directory, caller: Caller, change: Change) -> Result<Reply, ApiError> {
    let at = At { time_ms: estafette_storage::now_ms(), ..At::default() };
    let command = Command { actor: caller.actor, origin: caller.origin, change };
    Ok(copy.apply(&at, &command, &mut NoRows)??)
}

/// Proposes the changes, and counts them in `made`. Each is derived anew, because the IDs of the copy are
/// not those of the directory.
async fn perform(
    api: &Api,
    caller: Caller,
    state: &wire::DeclaredState,
    work: &Work,
    made: &mut u64,
) -> Result<(), ApiError> {
    delete_all(api, caller, &work.early, made).await?;
    for entry in &work.entries {
        settle(api, caller, state, *entry).await.map_err(|error| entry.blame(state, error))?;
        *made += 1;
    }
    delete_all(api, caller, &work.late, made).await
}

async fn delete_all(
    api: &Api,
    caller: Caller,
    deletions: &[Deletion],
    made: &mut u64,
) -> Result<(), ApiError> {
    for deletion in deletions {
        let reply = api.peers.change(caller.actor, caller.origin, deletion.change.clone()).await;
        reply.map_err(|error| deletion.blame(error.into()))?;
        *made += 1;
    }
    Ok(())
}

async fn settle(
    api: &Api,
    caller: Caller,
    state: &wire::DeclaredState,
    entry: Entry,
) -> Result<(), ApiError> {
    for _ in 0..STEPS_MAX {
        let step = entries::next_step(&api.directory(), caller, state, entry)?;
        let Some(Step { mut change, .. }) = step else { break };
        if let Change::CreateDomain(new) = &mut change {
            let waive_proof = state.domains.get(entry.index).and_then(|domain| domain.waive_proof);
            claims::enter(api, caller, new, claims::Entry { waive_proof, contest: false }).await?;
        }
        let reply = api.peers.change(caller.actor, caller.origin, change).await?;
        if let Reply::Account { id, .. } | Reply::Domain { administrator: id, .. } = reply {
            accounts::ensure_mailboxes(api, id).await;
        }
    }
    Ok(())
}
