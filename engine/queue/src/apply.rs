//! Applies queue commands to rows. The result depends only on the command, the log's time and the
//! existing rows.
//!
//! - An entry exists while a recipient or a DSN is pending.
//! - After its removal, its ID is kept for [`KNOWN_MS`] to twice that time, so that a repeated
//!   proposal adds nothing.
//! - An entry holds one reference to its blob.
//! - A lease is deleted when its attempt ends or its entry is removed.

use super::command::{AttemptResult, Command, Response};
use super::read::{self, Counters, LeaseRow};
use super::{DsnKind, Entry, EntryId, LastReply, State, key};
use crate::Error;
use bytes::Bytes;
use estafette_raft::Context;
use estafette_storage::{BlobHash, Family, Read, Transaction};
use estafette_types::ShardId;

/// The minimum time for which the ID of a removed entry is kept, in ms of log time.
pub const KNOWN_MS: u64 = 7 * 24 * 3600 * 1000;
/// The value of rows that consist only of a key.
pub(super) const EMPTY_ROW: [u8; 1] = [1];

/// Applies one encoded [`Command`] to `tx`, and returns the encoded [`Response`]. `bodies` lists
/// the blobs that came with the log entry.
///
/// # Errors
/// Fails if the command or a row cannot be decoded, or if the store cannot be read.
pub fn apply(
    shard: ShardId,
    context: &Context,
    command: &[u8],
    bodies: &[BlobHash],
    tx: &mut Transaction,
) -> Result<Bytes, Error> {
    let mut work = Work { shard, time_ms: context.time_ms, index: context.index, tx };
    let response = match Command::decode(command)? {
        Command::Enqueue { id, entry } => work.enqueue(id, *entry, bodies)?,
        Command::Attempted { id, attempt, next_ms, replies, results } => {
            work.change(id, |entry, time_ms| {
                entry.attempts = entry.attempts.max(attempt);
                entry.next_ms = next_ms;
                attempted(entry, time_ms, &replies, &results);
            })?
        }
        Command::DsnSent { id, kind, indexes } => {
            work.change(id, |entry, _| dsn_sent(entry, kind, &indexes))?
        }
        // Time 0 is due by every clock.
        Command::RetryNow { id } => work.change(id, |entry, _| entry.next_ms = 0)?,
        Command::Remove { id, bounce } => work.change(id, |entry, time_ms| cancel(entry, time_ms, bounce))?,
        Command::Lease { node, token, entries } => work.lease(node, token, &entries)?,
        Command::Release { entries } => work.release(&entries)?,
        Command::Reported { id, token, ends, attempt, next_ms, replies, mut results } => {
            let held = read::lease(work.tx, shard, id)?.is_some_and(|lease| lease.token == token);
            if held && ends {
                work.tx.delete(Family::Queue, key::lease(shard, id));
            }
            if !held {
                // The lease has passed to another node, but completed deliveries must not be
                // repeated.
                results.retain(|result| result.state.is_delivered());
            }
            work.change(id, |entry, time_ms| {
                if held {
                    entry.attempts = entry.attempts.max(attempt);
                    entry.next_ms = next_ms;
                }
                attempted(entry, time_ms, &replies, &results);
            })?
        }
    };
    Ok(response.encode().into())
}

struct Work<'a> {
    shard: ShardId,
    time_ms: u64,
    index: u64,
    tx: &'a mut Transaction,
}

impl Work<'_> {
    fn enqueue(&mut self, id: EntryId, mut entry: Entry, bodies: &[BlobHash]) -> Result<Response, Error> {
        if read::entry(self.tx, self.shard, id)?.is_some() || self.is_known(id)? {
            return Ok(Response::Known);
        }
        if entry.is_settled() || !bodies.contains(&entry.body) {
            return Ok(Response::Refused);
        }
        entry.created_ms = self.time_ms;
        // The log's time never goes back, so a leader with a wrong clock can leave it far ahead.
        let given_ms = if entry.next_ms == 0 { self.time_ms } else { entry.next_ms };
        entry.next_ms = given_ms.min(self.time_ms);
        self.tx.add_blob_ref(entry.body, self.shard.0, 1);
        self.replace(id, None, Some(&entry))?;
        Ok(Response::Added)
    }

    fn change(&mut self, id: EntryId, change: impl FnOnce(&mut Entry, u64)) -> Result<Response, Error> {
        let Some(before) = read::entry(self.tx, self.shard, id)? else { return Ok(Response::Gone) };
        let mut entry = before.clone();
        change(&mut entry, self.time_ms);
        if entry.is_settled() {
            self.tx.add_blob_ref(entry.body, self.shard.0, -1);
            self.replace(id, Some(&before), None)?;
            self.remember(id)?;
            if read::lease(self.tx, self.shard, id)?.is_some() {
                self.tx.delete(Family::Queue, key::lease(self.shard, id));
            }
        } else {
            self.replace(id, Some(&before), Some(&entry))?;
        }
        Ok(Response::Changed)
    }

    fn lease(
        &mut self,
        node: u64,
        token: u64,
        entries: &[(EntryId, Option<u64>)],
    ) -> Result<Response, Error> {
        for (id, over) in entries {
            let is_there = self.tx.read(Family::Queue, &key::entry(self.shard, *id))?.is_some();
            let granted = match read::lease(self.tx, self.shard, *id)? {
                None => over.is_none(),
                Some(before) => before.token == token || *over == Some(before.index),
            };
            if is_there && granted {
                let lease = LeaseRow { node, token, index: self.index };
                self.tx.put(Family::Queue, key::lease(self.shard, *id), lease.encode());
            }
        }
        Ok(Response::Changed)
    }

    fn release(&mut self, entries: &[(EntryId, u64)]) -> Result<Response, Error> {
        for (id, token) in entries {
            if read::lease(self.tx, self.shard, *id)?.is_some_and(|lease| lease.token == *token) {
                self.tx.delete(Family::Queue, key::lease(self.shard, *id));
            }
        }
        Ok(Response::Changed)
    }

    /// Updates the entry, its due row and the counters.
    fn replace(&mut self, id: EntryId, before: Option<&Entry>, after: Option<&Entry>) -> Result<(), Error> {
        let (old, new) = (before.map(Entry::due_ms), after.map(Entry::due_ms));
        if old != new {
            if let Some(time_ms) = old {
                self.tx.delete(Family::Queue, key::due(self.shard, time_ms, id));
            }
            if let Some(time_ms) = new {
                self.tx.put(Family::Queue, key::due(self.shard, time_ms, id), EMPTY_ROW);
            }
        }
        let row = key::entry(self.shard, id);
        match after {
            Some(entry) => self.tx.put(Family::Queue, row, entry.encode()),
            None => self.tx.delete(Family::Queue, row),
        }
        let mut counters = read::counters(self.tx, self.shard)?;
        counters.subtract(before);
        counters.add(after);
        self.put_counters(&counters);
        Ok(())
    }

    fn put_counters(&mut self, counters: &Counters) {
        self.tx.put(Family::Queue, key::counters(self.shard), counters.encode());
    }

    fn is_known(&self, id: EntryId) -> Result<bool, Error> {
        let newest = read::counters(self.tx, self.shard)?.period.max(period_of(self.time_ms));
        for period in [newest, newest.saturating_sub(1)] {
            if self.tx.read(Family::Queue, &key::known(self.shard, period, id))?.is_some() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Records the ID of a removed entry, and deletes the IDs older than the previous period.
    fn remember(&mut self, id: EntryId) -> Result<(), Error> {
        let mut counters = read::counters(self.tx, self.shard)?;
        let newest = period_of(self.time_ms);
        if newest > counters.period {
            self.tx.delete_range(Family::Queue, key::known_before(self.shard, newest.saturating_sub(1)));
            counters.period = newest;
            self.put_counters(&counters);
        }
        self.tx.put(Family::Queue, key::known(self.shard, counters.period, id), EMPTY_ROW);
        Ok(())
    }
}

/// Returns the number of the deduplication period that contains a time.
fn period_of(time_ms: u64) -> u32 {
    u32::try_from(time_ms / KNOWN_MS).unwrap_or(u32::MAX)
}

/// Applies results to pending recipients. A final state never changes.
fn attempted(entry: &mut Entry, time_ms: u64, replies: &[LastReply], results: &[AttemptResult]) {
    for result in results {
        let index = usize::try_from(result.index).unwrap_or(usize::MAX);
        let Some(recipient) = entry.recipients.get(index).filter(|recipient| recipient.is_pending()) else {
            continue;
        };
        let owed = entry.owed(recipient, result.state);
        let reply = usize::try_from(result.reply).ok().and_then(|reply| replies.get(reply)).cloned();
        if let Some(recipient) = entry.recipients.get_mut(index) {
            recipient.state = result.state;
            recipient.owed = owed;
            recipient.last = reply;
            recipient.last_ms = time_ms;
        }
    }
}

fn dsn_sent(entry: &mut Entry, kind: DsnKind, indexes: &[u32]) {
    if kind == DsnKind::Delay {
        entry.delay_dsn_sent = true;
        return;
    }
    for index in indexes {
        let recipient = usize::try_from(*index).ok().and_then(|index| entry.recipients.get_mut(index));
        if let Some(recipient) = recipient.filter(|recipient| recipient.owed == Some(kind)) {
            recipient.owed = None;
        }
    }
}

fn cancel(entry: &mut Entry, time_ms: u64, bounce: bool) {
    let reply = LastReply::own(550, (5, 7, 0), "removed from the queue by an operator");
    let results: Vec<AttemptResult> =
        entry.pending().map(|(index, _)| AttemptResult { index, state: State::Failed, reply: 0 }).collect();
    attempted(entry, time_ms, &[reply], &results);
    if !bounce {
        for recipient in &mut entry.recipients {
            recipient.owed = None;
        }
    }
}
