//! Finds the messages that have been in a mailbox since before some time (decision 177).
//!
//! A message's time in a mailbox counts from its save date, or from [`MailboxRow::renamed_ms`] if that is
//! later. Save dates ascend with the UIDs, so the search ends at the first message that is too young. It
//! reads one page of messages if none is old enough, whatever the size of the mailbox.

use crate::error::Error;
use crate::key::MailboxRef;
use crate::messages;
use crate::rows::MailboxRow;
use estafette_storage::Read;
use estafette_types::{Uid, UidSet};

/// A save date that is further ahead of the present stems from a wrong clock.
const AHEAD_MAX_MS: u64 = 60 * 60 * 1000;

/// The result of [`Overdue::find`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Overdue {
    /// The messages whose time has passed.
    pub uids: UidSet,
    /// Their total size in bytes.
    pub bytes: u64,
    /// When the time of the next message passes, in ms since 1970. It is `None` if no message follows, and
    /// not after the present if the search has stopped at its limit.
    pub next_ms: Option<u64>,
}

impl Overdue {
    /// Finds up to `limit` messages that have been in a mailbox for `keep_ms` at the time `now_ms`. `row`
    /// must come from the snapshot `rows`.
    ///
    /// # Errors
    /// [`Error`] if the store fails or a row is corrupt.
    pub fn find<R: Read + ?Sized>(
        rows: &R,
        at: MailboxRef,
        row: &MailboxRow,
        keep_ms: u64,
        now_ms: u64,
        limit: usize,
    ) -> Result<Overdue, Error> {
        let mut found = Overdue::default();
        if row.exists == 0 {
            return Ok(found);
        }
        let mut runs: Vec<(Uid, Uid)> = Vec::new();
        let mut count = 0;
        for message in messages::states(rows, at, Uid::MIN..=Uid::MAX)? {
            let (uid, state) = message?;
            // A date in the future must not keep the messages that came after it.
            if state.save_date_ms > now_ms.saturating_add(AHEAD_MAX_MS) {
                continue;
            }
            let due_ms = state.save_date_ms.max(row.renamed_ms).saturating_add(keep_ms);
            if due_ms > now_ms || count == limit {
                found.next_ms = Some(due_ms);
                break;
            }
            match runs.last_mut() {
                Some((_, last)) if last.value().checked_add(1) == Some(uid.value()) => *last = uid,
                _ => runs.push((uid, uid)),
            }
            count += 1;
            found.bytes = found.bytes.saturating_add(state.size);
        }
        found.uids = UidSet::from_runs(runs);
        Ok(found)
    }
}
