//! Applies queue commands to rows. The result depends only on the command, the log's time and the
//! existing rows.
//!
//! - An entry exists while a recipient or a DSN is pending.
//! - After its removal, its ID is kept for [`KNOWN_MS`] to twice that time, so that a repeated
//!   proposal adds nothing.
//! - An entry holds one reference to its blob.
//! - An entry has one due row in each of its lanes.
//! - A lease is deleted when its attempt ends or its entry is removed.

use super::command::{AttemptResult, Command, Response};
use super::read::{self, Counters, LeaseRow};
use super::{Cause, Change, Entry, EntryId, LastReply, Retry, Transcript, backlog, edit, key, waiting};
use crate::Error;
use bytes::Bytes;
use estafette_raft::Context;
use estafette_storage::{BlobHash, Family, Read, Transaction};
use estafette_types::ShardId;

/// The minimum time for which the ID of a removed entry is kept, in ms of log time.
pub const KNOWN_MS: u64 = 7 * 24 * 3600 * 1000;
/// The maximum number of destinations of one entry whose transcripts are stored.
const TRANSCRIPTS_MAX: usize = 32;
/// The number of entries that [`rewind`] reads at once, and the number after which it stops.
const REWIND_PAGE: usize = 1000;
const REWOUND_MAX: usize = 20_000;
/// The reason for a cancellation if the operator gave none.
const REMOVED: &str = "removed from the queue by an operator";
/// The value of rows that consist only of a key.
pub(super) const EMPTY_ROW: [u8; 1] = [1];

/// Applies one encoded [`Command`] to `tx`, and returns the encoded [`Response`]. `bodies` lists
/// the blobs that came with the log entry. The effects on entries are appended to `changes`.
///
/// # Errors
/// Fails if the command or a row cannot be decoded, or if the store cannot be read.
pub fn apply(
    shard: ShardId,
    context: &Context,
    command: &[u8],
    bodies: &[BlobHash],
    tx: &mut Transaction,
    changes: &mut Vec<Change>,
) -> Result<Bytes, Error> {
    let mut work = Work { shard, time_ms: context.time_ms, index: context.index, bodies, tx, changes };
    let response = match Command::decode(command)? {
        Command::Batch(commands) => {
            let mut changed = 0_u32;
            for command in commands {
                let response = work.execute(Command::decode(&command)?)?;
                changed = changed.saturating_add((response == Response::Changed).into());
            }
            Response::Counted(changed)
        }
        command => work.execute(command)?,
    };
    Ok(response.encode().into())
}

/// Redates the entries whose lifetime or hold begins after `time_ms`, to which the log's time has been
/// set back. Returns whether it has stopped at a limit, and must be called again.
///
/// # Errors
/// Fails if a row cannot be decoded, or if the store cannot be read.
pub fn rewind(shard: ShardId, time_ms: u64, tx: &mut Transaction) -> Result<bool, Error> {
    let mut after = None;
    let mut rewound = 0;
    while rewound < REWOUND_MAX {
        let page = read::list(&*tx, shard, after, REWIND_PAGE)?;
        let Some((last, _)) = page.last() else { return Ok(false) };
        after = Some(*last);
        for (id, before) in page {
            let mut entry = before.clone();
            edit::redate(&mut entry, time_ms);
            if entry != before {
                tx.put(Family::Queue, key::entry(shard, id), entry.encode());
                rewound += 1;
            }
        }
    }
    Ok(true)
}

struct Work<'a> {
    shard: ShardId,
    time_ms: u64,
    index: u64,
    bodies: &'a [BlobHash],
    tx: &'a mut Transaction,
    changes: &'a mut Vec<Change>,
}

impl Work<'_> {
    fn execute(&mut self, command: Command) -> Result<Response, Error> {
        let time_ms = self.time_ms;
        match command {
            Command::Enqueue { id, entry } => self.enqueue(id, *entry),
            Command::Attempted { id, attempt, next_ms, replies, results, token, ends } => {
                self.attempted(id, (token, ends), &replies, results, Retry { attempts: attempt, next_ms })
            }
            Command::DsnSent { id, kind, indexes } => {
                self.change(id, Cause::DsnSent(kind), |entry| edit::dsn_sent(entry, kind, indexes))
            }
            Command::RetryNow { id } => self.change(id, Cause::Retried, |entry| edit::retry_now(entry, None)),
            Command::Remove { id, bounce } => self.change(id, Cause::Cancelled { bounce }, |entry| {
                edit::cancel(entry, time_ms, None, bounce, LastReply::own(550, (5, 7, 0), REMOVED))
            }),
            Command::Cancel { id, domain, bounce, reason } => {
                let reply = LastReply::own(550, (5, 0, 0), if reason.is_empty() { REMOVED } else { &reason });
                self.change(id, Cause::Cancelled { bounce }, |entry| {
                    edit::cancel(entry, time_ms, domain.as_ref(), bounce, reply)
                })
            }
            Command::CancelForwards { id, account } => {
                self.change(id, Cause::Cancelled { bounce: true }, |entry| {
                    edit::cancel_forwards(entry, time_ms, account)
                })
            }
            Command::Erase { id, indexes } => self.erase(id, &indexes),
            Command::Hold { id, reason } => {
                self.change(id, Cause::Held, |entry| edit::hold(entry, time_ms, &reason))
            }
            Command::Unhold { id } => self.change(id, Cause::Unheld, |entry| edit::unhold(entry, time_ms)),
            Command::Reroute { id, domain, host } => self
                .change(id, Cause::Rerouted, |entry| edit::reroute(entry, domain.as_ref(), host.as_deref())),
            Command::Delayed { id } => self.change(id, Cause::Other, |entry| {
                entry.control.delay_dsn_due = true;
                Vec::new()
            }),
            Command::Transcribe { id, destination, text } => {
                self.transcribe(id, &Transcript { destination, time_ms, text })
            }
            Command::Lease { node, token, entries } => self.lease(node, token, &entries),
            Command::Release { entries } => self.release(&entries),
            Command::Batch(_) => Ok(Response::Refused),
        }
    }

    fn enqueue(&mut self, id: EntryId, mut entry: Entry) -> Result<Response, Error> {
        if read::entry(self.tx, self.shard, id)?.is_some() || self.is_known(id)? {
            return Ok(Response::Known);
        }
        if entry.is_settled() || !self.bodies.contains(&entry.body) {
            return Ok(Response::Refused);
        }
        entry.created_ms = self.time_ms;
        // The log's time never goes back, so a leader with a wrong clock can leave it far ahead.
        let given_ms = if entry.next_ms == 0 { self.time_ms } else { entry.next_ms };
        entry.next_ms = given_ms.min(self.time_ms);
        if let Some(hold) = &mut entry.control.hold {
            hold.since_ms = self.time_ms;
        }
        waiting::admit(self.tx, self.shard, &mut entry)?;
        self.tx.add_blob_ref(entry.body, self.shard.0, 1);
        let recipients = edit::pending_in(&entry, None);
        self.replace(id, Cause::Enqueued, None, entry, recipients)?;
        Ok(Response::Added)
    }

    /// Records results under the lease `token`, if there is one, which `ends` deletes.
    fn attempted(
        &mut self,
        id: EntryId,
        (token, ends): (Option<u64>, bool),
        replies: &[LastReply],
        mut results: Vec<AttemptResult>,
        retry: Retry,
    ) -> Result<Response, Error> {
        let mut is_holder = true;
        if let Some(token) = token {
            is_holder = read::lease(self.tx, self.shard, id)?.is_some_and(|lease| lease.token == token);
            if is_holder && ends {
                self.tx.delete(Family::Queue, key::lease(self.shard, id));
            }
        }
        // If the lease has passed to another node, completed deliveries must still not be repeated.
        results.retain(|result| is_holder || result.state.is_delivered());
        let time_ms = self.time_ms;
        self.change(id, Cause::Attempted, |entry| {
            if is_holder {
                edit::schedule(entry, retry, &results);
            }
            edit::results(entry, time_ms, replies, &results)
        })
    }

    /// The transcripts go too, because they show the addresses.
    fn erase(&mut self, id: EntryId, indexes: &[u32]) -> Result<Response, Error> {
        let mut transcripts = Default::default();
        let response = self.change(id, Cause::Other, |entry| {
            std::mem::swap(&mut transcripts, &mut entry.control.transcripts);
            edit::erase(entry, indexes)
        })?;
        for destination in &transcripts {
            self.tx.delete(Family::Queue, key::transcript(self.shard, id, destination));
        }
        Ok(response)
    }

    fn transcribe(&mut self, id: EntryId, transcript: &Transcript) -> Result<Response, Error> {
        let mut is_listed = false;
        let response = self.change(id, Cause::Other, |entry| {
            let listed = &mut entry.control.transcripts;
            if listed.len() < TRANSCRIPTS_MAX {
                listed.insert(transcript.destination.clone());
            }
            is_listed = listed.contains(&transcript.destination);
            Vec::new()
        })?;
        if is_listed {
            let key = key::transcript(self.shard, id, &transcript.destination);
            self.tx.put(Family::Queue, key, estafette_record::encode(transcript));
        }
        Ok(response)
    }

    /// Edits an entry. `edit` returns the indexes of the recipients that it affected.
    fn change(
        &mut self,
        id: EntryId,
        cause: Cause,
        edit: impl FnOnce(&mut Entry) -> Vec<u32>,
    ) -> Result<Response, Error> {
        let Some(before) = read::entry(self.tx, self.shard, id)? else { return Ok(Response::Gone) };
        let mut entry = before.clone();
        let recipients = edit(&mut entry);
        waiting::release(self.tx, self.shard, &before, &entry)?;
        if entry.is_settled() {
            self.tx.add_blob_ref(entry.body, self.shard.0, -1);
            self.remember(id)?;
            if read::lease(self.tx, self.shard, id)?.is_some() {
                self.tx.delete(Family::Queue, key::lease(self.shard, id));
            }
            for destination in &entry.control.transcripts {
                self.tx.delete(Family::Queue, key::transcript(self.shard, id, destination));
            }
        }
        self.replace(id, cause, Some(before), entry, recipients)?;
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

    /// Updates the entry, its due rows and the counters, and reports the change.
    fn replace(
        &mut self,
        id: EntryId,
        cause: Cause,
        before: Option<Entry>,
        mut after: Entry,
        recipients: Vec<u32>,
    ) -> Result<(), Error> {
        after.normalize();
        backlog::update(self.tx, self.shard, before.as_ref(), &after)?;
        let old = before.as_ref().map(Entry::lanes).unwrap_or_default();
        let new = after.lanes();
        for (lane, time_ms) in old.iter().filter(|(lane, time_ms)| new.get(lane) != Some(time_ms)) {
            self.tx.delete(Family::Queue, key::due(self.shard, lane, *time_ms, id));
        }
        let mut due = Vec::new();
        for (lane, time_ms) in new {
            let is_new = old.get(&lane) != Some(&time_ms);
            if is_new {
                self.tx.put(Family::Queue, key::due(self.shard, &lane, time_ms, id), EMPTY_ROW);
            }
            // A repeated retry changes no row, but must end the backoff of the destination.
            if is_new || cause == Cause::Retried {
                due.push((lane, time_ms));
            }
        }
        let row = key::entry(self.shard, id);
        let removed = after.is_settled();
        match removed {
            false => self.tx.put(Family::Queue, row, after.encode()),
            true => self.tx.delete(Family::Queue, row),
        }
        let mut counters = read::counters(self.tx, self.shard)?;
        counters.subtract(before.as_ref());
        counters.add((!removed).then_some(&after));
        self.put_counters(&counters);
        self.changes.push(Change { id, cause, before, after, removed, recipients, due });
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
