//! The replicated state of reports, a part of the shared-state group.
//!
//! [`outgoing`] holds the counts from which reports will be sent, and [`incoming`] the reports that
//! were received. The machine keeps nothing in memory.
//!
//! Invariants:
//! - Every row is removed after a bounded time, apart from one that holds a single timestamp.
//! - Every command may be repeated after an unknown outcome.
//! - Limits are constants or travel in the command, so that applying does not depend on settings.

pub(crate) mod incoming;
pub(crate) mod outgoing;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use estafette_raft::{Context, Machine, MachineError};
use estafette_record::{Decode, Encode, Record, as_bytes, encode};
use estafette_storage::{BlobHash, Direction, Family, Read, Transaction};
use std::ops::Range;

/// The first byte of this machine's commands, and of its keys.
const PREFIX: u8 = b'r';

/// The second byte of a key. Numbers in keys are big-endian.
#[derive(Clone, Copy)]
#[repr(u8)]
enum Table {
    /// No further parts: the time before which all periods are closed.
    Closed = 1,
    /// `begin`: a period.
    Period = 2,
    /// `begin ‖ batch`: a batch that was counted.
    Batch = 3,
    /// `begin ‖ kind ‖ registrable domain`: its use of the limits.
    Site = 4,
    /// `begin ‖ subject`: a report that is still to be sent.
    Pending = 5,
    /// `begin ‖ subject ‖ hash of the row`: a row of that report, with its count.
    Count = 6,
    /// `domain`: the reporters of a hosted domain.
    Reporters = 7,
    /// `domain ‖ reporter ‖ time received ‖ report`: the entry of a received report in lists.
    Index = 8,
    /// `domain ‖ report`: its content.
    Content = 9,
}

impl Table {
    fn key(self, parts: &[&[u8]]) -> Vec<u8> {
        [&[PREFIX, self as u8], parts.concat().as_slice()].concat()
    }

    /// Returns the range of the keys that begin with `parts`.
    fn range(self, parts: &[&[u8]]) -> Range<Vec<u8>> {
        let start = self.key(parts);
        let mut end = start.clone();
        while end.pop_if(|byte| *byte == u8::MAX).is_some() {}
        if let Some(last) = end.last_mut() {
            *last += 1;
        }
        start..end
    }
}

/// A change of the state.
#[rustfmt::skip]
#[derive(Debug, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Command {
    /// Adds the counts of one node.
    #[n(0)] Count(#[n(0)] outgoing::Batch),
    /// Closes the periods before a time, in seconds since the Unix epoch, but none in the future.
    #[n(1)] Close { #[n(0)] until: u64 },
    /// Removes reports that were sent.
    #[n(2)] Sent { #[n(0)] begin: u64, #[cbor(n(1), with = "as_bytes")] subjects: Vec<Id> },
    /// Removes a period with all its rows.
    #[n(3)] Drop { #[n(0)] begin: u64 },
    /// Stores a received report. The response is an [`incoming::Stored`].
    #[n(4)] Store(#[n(0)] incoming::NewReport),
    /// Removes the reports of a hosted domain that arrived before a time.
    #[n(5)] Expire { #[n(0)] domain: u64, #[n(1)] before_ms: u64 },
}

estafette_record::cluster_formats!(unchecked Command {
    FORMAT_FIRST: [Count, Close, Sent, Drop, Store, Expire],
});

/// A truncated hash, or a random value.
pub(crate) type Id = [u8; 16];

/// Hashes a sequence of parts.
pub(crate) fn id_of(parts: &[&[u8]]) -> Id {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(&(part.len() as u64).to_be_bytes()).update(part);
    }
    let mut id = Id::default();
    hasher.finalize_xof().fill(&mut id);
    id
}

impl Command {
    pub(crate) fn encode(&self) -> Bytes {
        estafette_record::encode_after(&[PREFIX], self).into()
    }
}

/// The state machine of reports.
#[derive(Debug, Default)]
pub struct StateMachine;

impl StateMachine {
    /// Whether a command of the shared-state group is meant for this machine.
    pub fn handles(command: &[u8]) -> bool {
        command.first() == Some(&PREFIX)
    }
}

impl Machine for StateMachine {
    fn apply(
        &mut self,
        context: &Context,
        command: &[u8],
        _: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        let command = command.get(1..).and_then(decode).ok_or(MachineError::BadCommand { tag: PREFIX })?;
        match command {
            Command::Count(batch) => outgoing::count(tx, context, batch)?,
            Command::Close { until } => outgoing::close(tx, context, until)?,
            Command::Sent { begin, subjects } => outgoing::remove_sent(tx, begin, &subjects)?,
            Command::Drop { begin } => outgoing::drop_period(tx, begin),
            Command::Store(report) => return Ok(encode(&incoming::store(tx, context, report)?).into()),
            Command::Expire { domain, before_ms } => incoming::expire(tx, domain, before_ms)?,
        }
        Ok(Bytes::new())
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        vec![(Family::SharedState, vec![PREFIX]..vec![PREFIX + 1])]
    }

    fn load(&mut self, _: &dyn Read) -> Result<(), MachineError> {
        Ok(())
    }
}

pub(crate) fn decode<T: Record>(bytes: &[u8]) -> Option<T> {
    estafette_record::decode(bytes).ok()
}

fn bad_row(key: &[u8]) -> MachineError {
    MachineError::BadRow { family: Family::SharedState, key: key.to_vec() }
}

fn get<T: Record>(rows: &dyn Read, key: &[u8]) -> Result<Option<T>, MachineError> {
    rows.read(Family::SharedState, key)?.map(|value| decode(&value).ok_or_else(|| bad_row(key))).transpose()
}

fn put(tx: &mut Transaction, key: &[u8], value: &impl Encode<()>) {
    tx.put(Family::SharedState, key, encode(value));
}

/// Returns the keys and values of the first `limit` rows of a range.
fn scan<T: Record>(
    rows: &dyn Read,
    range: Range<Vec<u8>>,
    limit: usize,
) -> Result<Vec<(Bytes, T)>, MachineError> {
    let found = rows.scan(Family::SharedState, range, Direction::Forward)?.take(limit).map(|row| {
        let row = row?;
        let value = decode(&row.value).ok_or_else(|| bad_row(&row.key))?;
        Ok((row.key, value))
    });
    found.collect()
}

/// Returns the last `N` bytes of a key.
fn tail<const N: usize>(key: &[u8]) -> Result<[u8; N], MachineError> {
    key.last_chunk().copied().ok_or_else(|| bad_row(key))
}
