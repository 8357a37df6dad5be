//! The safety rules of Raft that are checked on every write, in release builds too.
//!
//! openraft promises to call the log store and the state machine in a valid order, but checks most
//! of that only with debug assertions. Each check here compares a few integers before anything is
//! changed. A violation stops the group with [`crate::Error::Invariant`] and leaves its data as it
//! was. It is not a panic, because a faulty peer or damaged data can cause it as well as a bug.
//!
//! The rules hold across restarts and snapshots, because they refer only to the present ends of the
//! log and to the applied index, and all of these are reloaded from the store.

use crate::types::{Entry, LogId, Vote};

/// The outcome of a check. The error describes the operation that was refused.
pub(crate) type Checked = Result<(), String>;

fn require(holds: bool, violation: impl FnOnce() -> String) -> Checked {
    if holds { Ok(()) } else { Err(violation()) }
}

/// Entries are appended and applied without gaps, and their terms never decrease (Raft §5.3).
/// `last` is the preceding entry, which may have been purged or replaced by a snapshot.
pub(crate) fn consecutive(last: Option<LogId>, entry: LogId) -> Checked {
    let next = last.map_or(Some(0), |last| last.index.checked_add(1));
    let holds = next == Some(entry.index) && last < Some(entry);
    require(holds, || match last {
        Some(last) => format!("entry {entry} does not follow entry {last}"),
        None => format!("entry {entry} is not the first entry of a log"),
    })
}

/// Checks [`consecutive`] for a batch of entries that follows `last`.
pub(crate) fn all_consecutive(mut last: Option<LogId>, entries: &[Entry]) -> Checked {
    entries.iter().try_for_each(|entry| consecutive(last.replace(entry.log_id), entry.log_id))
}

/// A vote never returns to an earlier term or candidate (Raft §5.2). openraft orders the candidates
/// of one term by node number.
pub(crate) fn vote_advances(saved: Option<Vote>, vote: &Vote) -> Checked {
    let Some(saved) = saved else { return Ok(()) };
    require(saved.leader_id <= vote.leader_id, || format!("vote {vote} is older than the saved vote {saved}"))
}

/// Truncation never removes an applied entry, because applied entries are committed (Raft §5.4).
pub(crate) fn truncation_keeps_applied(kept: u64, applied: u64) -> Checked {
    require(kept >= applied, || format!("truncation after index {kept} removes applied entry {applied}"))
}

/// The start of the log only moves forward, and never past the applied index (Raft §7).
pub(crate) fn purge_within_applied(purged: u64, up_to: u64, applied: u64) -> Checked {
    require((purged..=applied).contains(&up_to), || {
        format!(
            "a purge up to index {up_to} is outside the range from {purged} (purged) to {applied} (applied)"
        )
    })
}

/// Installing a snapshot never moves the applied index back.
pub(crate) fn snapshot_advances(applied: Option<LogId>, snapshot: Option<LogId>) -> Checked {
    let [applied, snapshot] = [applied, snapshot].map(|id| id.map_or(0, |id| id.index));
    require(snapshot >= applied, || {
        format!("a snapshot at index {snapshot} is older than applied entry {applied}")
    })
}
