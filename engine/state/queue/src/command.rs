//! The commands and responses of a shard's queue, and their encoding in the Raft log.

use super::{DsnKind, Entry, EntryId, LastReply, State};
use crate::Error;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::{AccountId, Domain};
use std::collections::HashMap;

/// The size limit of a command with attempt results. Commands up to 16 KiB are accepted even on a
/// nearly full disk, and a delivery must always be recorded.
const ATTEMPT_BYTES_MAX: usize = 12 * 1024;
/// The maximum encoded size of one result.
const RESULT_BYTES: usize = 11;

/// A command of the queue's state machine. All are idempotent.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Command {
    /// Adds an entry, with the time of the log entry. Returns `Added` or `Known`.
    #[n(0)] Enqueue {
        /// The entry's id.
        #[n(0)] id: EntryId,
        /// The envelope and the blob.
        #[n(1)] entry: Box<Entry>,
    },
    /// Records the results of a delivery attempt, and schedules the recipients that have a result.
    /// If the lease has passed to another node, only successful deliveries count.
    /// Returns `Changed` or `Gone`.
    #[n(1)] Attempted {
        /// The entry.
        #[n(0)] id: EntryId,
        /// The number of the attempt, from 1.
        #[n(1)] attempt: u32,
        /// The time of the next attempt, in ms since 1970.
        #[n(2)] next_ms: u64,
        /// The distinct replies, which `results` refer to by index.
        #[n(3)] replies: Vec<LastReply>,
        /// The results of some or all recipients.
        #[n(4)] results: Vec<AttemptResult>,
        /// The token of the lease, if the shard needs leases.
        #[n(5)] token: Option<u64>,
        /// Whether this ends the lease.
        #[n(6)] ends: bool,
    },
    /// Records that a DSN was sent. Returns `Changed` or `Gone`.
    #[n(2)] DsnSent {
        /// The entry.
        #[n(0)] id: EntryId,
        /// The kind of DSN.
        #[n(1)] kind: DsnKind,
        /// The indexes of the recipients that it reported on.
        #[n(2)] indexes: Vec<u32>,
    },
    /// Makes an entry due now. Returns `Changed` or `Gone`.
    #[n(3)] RetryNow {
        /// The entry.
        #[n(0)] id: EntryId,
    },
    /// Cancels an entry. Returns `Changed` or `Gone`.
    #[n(4)] Remove {
        /// The entry.
        #[n(0)] id: EntryId,
        /// Whether the sender gets a DSN.
        #[n(1)] bounce: bool,
    },
    /// Leases entries to a node, or renews its leases. Returns `Changed`; the rows say which it got.
    #[n(5)] Lease {
        /// The node.
        #[n(0)] node: u64,
        /// Identifies the holder. Leases with the same token are renewed.
        #[n(1)] token: u64,
        /// Each entry, with the log index of the expired lease that this one replaces.
        #[n(2)] entries: Vec<(EntryId, Option<u64>)>,
    },
    /// Returns leases under which nothing was attempted. Returns `Changed`.
    #[n(6)] Release {
        /// Each entry, with the token of its lease.
        #[n(0)] entries: Vec<(EntryId, u64)>,
    },
    /// Stores the transcript of an unsuccessful attempt. Returns `Changed` or `Gone`.
    #[n(7)] Transcribe {
        /// The entry.
        #[n(0)] id: EntryId,
        /// The recipient domain, whose earlier transcript is replaced.
        #[n(1)] destination: String,
        /// The transcript.
        #[n(2)] text: String,
    },
    /// Makes the delay DSN due, unless it was sent. Returns `Changed` or `Gone`.
    #[n(8)] Delayed {
        /// The entry.
        #[n(0)] id: EntryId,
    },
    /// Holds an entry. An attempt that has begun is not interrupted. Returns `Changed` or `Gone`.
    #[n(9)] Hold {
        /// The entry.
        #[n(0)] id: EntryId,
        /// The reason, for operators.
        #[n(1)] reason: String,
    },
    /// Ends the hold of an entry, and makes it due. Returns `Changed` or `Gone`.
    #[n(10)] Unhold {
        /// The entry.
        #[n(0)] id: EntryId,
    },
    /// Sets the next hop of remote recipients, and makes them due. Returns `Changed` or `Gone`.
    #[n(11)] Reroute {
        /// The entry.
        #[n(0)] id: EntryId,
        /// Limits the command to the recipients of this domain.
        #[n(1)] domain: Option<Domain>,
        /// The next hop as `host:port`. `None` restores the normal route.
        #[n(2)] host: Option<String>,
    },
    /// Fails pending recipients on an operator's request. Returns `Changed` or `Gone`.
    #[n(12)] Cancel {
        /// The entry.
        #[n(0)] id: EntryId,
        /// Limits the command to the recipients of this domain.
        #[n(1)] domain: Option<Domain>,
        /// Whether the sender gets a DSN.
        #[n(2)] bounce: bool,
        /// The reason that the DSN gives. If it is empty, a standard text is used.
        #[n(3)] reason: String,
    },
    /// Applies encoded commands in order. Returns `Counted`. A batch within a batch is ignored.
    #[n(13)] Batch(#[cbor(n(0), with = "as_bytes")] Vec<Vec<u8>>),
    /// Fails the pending recipients whose copies have passed through an account. The sender gets a
    /// DSN. Returns `Changed` or `Gone`.
    #[n(14)] CancelForwards {
        /// The entry.
        #[n(0)] id: EntryId,
        /// The forwarding account.
        #[n(1)] account: AccountId,
    },
    /// Cancels recipients without a DSN or a record in the message log, and removes their addresses.
    /// Returns `Changed` or `Gone`.
    #[n(15)] Erase {
        /// The entry.
        #[n(0)] id: EntryId,
        /// The indexes of the recipients.
        #[n(1)] indexes: Vec<u32>,
    },
}

estafette_record::cluster_formats!(unchecked Command {
    FORMAT_FIRST: [
        Enqueue, Attempted, DsnSent, RetryNow, Remove, Lease, Release, Transcribe, Delayed, Hold, Unhold,
        Reroute, Cancel, Batch, CancelForwards, Erase,
    ],
});

/// The result of a delivery attempt for one recipient.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct AttemptResult {
    /// The index of the recipient in the entry.
    #[n(0)] pub index: u32,
    /// The new state of the recipient.
    #[n(1)] pub state: State,
    /// The index of the reply in the command's `replies`.
    #[n(2)] pub reply: u32,
}

/// The response to a [`Command`].
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Response {
    /// The entry was added.
    #[n(0)] Added,
    /// The entry exists or was recently removed.
    #[n(1)] Known,
    /// The command was applied.
    #[n(2)] Changed,
    /// The entry does not exist.
    #[n(3)] Gone,
    /// The entry is invalid: it has nothing pending, or its blob was not in the proposal.
    #[n(4)] Refused,
    /// The number of commands in a batch that returned `Changed`.
    #[n(5)] Counted(#[n(0)] u32),
}

impl Command {
    /// The bytes in the log.
    pub fn encode(&self) -> Vec<u8> {
        estafette_record::encode(self)
    }

    /// Decodes the output of `encode`.
    ///
    /// # Errors
    /// [`Error::Undecodable`] for damaged bytes or an unknown version.
    pub fn decode(bytes: &[u8]) -> Result<Command, Error> {
        estafette_record::decode(bytes).map_err(|_| Error::Undecodable { what: "a command" })
    }

    /// Packs commands, in order, into batches that are accepted even on a nearly full disk.
    pub fn batches(commands: impl IntoIterator<Item = Command>) -> Vec<Command> {
        let mut batches = Vec::new();
        let mut batch = Vec::new();
        let mut bytes = 0;
        for encoded in commands.into_iter().map(|command| command.encode()) {
            if bytes + encoded.len() > ATTEMPT_BYTES_MAX && !batch.is_empty() {
                batches.push(Command::Batch(std::mem::take(&mut batch)));
                bytes = 0;
            }
            bytes += encoded.len() + 3;
            batch.push(encoded);
        }
        batches.extend((!batch.is_empty()).then_some(Command::Batch(batch)));
        batches
    }

    /// The entry that the command changes; `None` for a command about several entries.
    pub fn entry_id(&self) -> Option<EntryId> {
        match self {
            Command::Enqueue { id, .. }
            | Command::Attempted { id, .. }
            | Command::DsnSent { id, .. }
            | Command::RetryNow { id, .. }
            | Command::Remove { id, .. }
            | Command::Transcribe { id, .. }
            | Command::Delayed { id, .. }
            | Command::Hold { id, .. }
            | Command::Unhold { id, .. }
            | Command::Reroute { id, .. }
            | Command::CancelForwards { id, .. }
            | Command::Erase { id, .. }
            | Command::Cancel { id, .. } => Some(*id),
            Command::Lease { .. } | Command::Release { .. } | Command::Batch(_) => None,
        }
    }

    /// Sets the lease fields of `Attempted`. Other commands are unchanged.
    pub fn under_lease(self, token: Option<u64>, ends: bool) -> Command {
        match self {
            Command::Attempted { id, attempt, next_ms, replies, results, .. } => {
                Command::Attempted { id, token, ends, attempt, next_ms, replies, results }
            }
            other => other,
        }
    }

    /// Splits the results of an attempt into commands that fit the size limit.
    pub fn attempted(
        id: EntryId,
        attempt: u32,
        next_ms: u64,
        results: Vec<(u32, State, LastReply)>,
    ) -> Vec<Command> {
        let mut commands = Vec::new();
        let mut part = Part::default();
        for (index, state, reply) in results {
            if part.bytes + part.cost(&reply) > ATTEMPT_BYTES_MAX {
                commands.push(std::mem::take(&mut part).command(id, attempt, next_ms));
            }
            part.add(index, state, reply);
        }
        commands.push(part.command(id, attempt, next_ms));
        commands
    }
}

/// The results for one command. Equal replies are stored once.
#[derive(Default)]
struct Part {
    indexes: HashMap<LastReply, u32>,
    replies: Vec<LastReply>,
    results: Vec<AttemptResult>,
    bytes: usize,
}

impl Part {
    fn cost(&self, reply: &LastReply) -> usize {
        let said = self.indexes.contains_key(reply);
        RESULT_BYTES + if said { 0 } else { reply.server.len() + reply.text.len() + 20 }
    }

    fn add(&mut self, index: u32, state: State, reply: LastReply) {
        self.bytes += self.cost(&reply);
        let next = u32::try_from(self.replies.len()).unwrap_or(u32::MAX);
        let number = *self.indexes.entry(reply.clone()).or_insert(next);
        if number == next {
            self.replies.push(reply);
        }
        self.results.push(AttemptResult { index, state, reply: number });
    }

    fn command(self, id: EntryId, attempt: u32, next_ms: u64) -> Command {
        let Part { replies, results, .. } = self;
        Command::Attempted { id, attempt, next_ms, replies, results, token: None, ends: false }
    }
}

impl Response {
    /// The bytes in the log.
    pub fn encode(self) -> Vec<u8> {
        estafette_record::encode(&self)
    }

    /// Decodes the output of `encode`.
    ///
    /// # Errors
    /// [`Error::Undecodable`] for damaged bytes or an unknown version.
    pub fn decode(bytes: &[u8]) -> Result<Response, Error> {
        estafette_record::decode(bytes).map_err(|_| Error::Undecodable { what: "a response" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_split_to_fit_a_full_disk() {
        let reply = |text: String| LastReply::own(550, (5, 1, 1), &text);
        let same: Vec<_> = (0..1000).map(|index| (index, State::Failed, reply("no".into()))).collect();
        assert_eq!(Command::attempted(EntryId([1; 16]), 1, 5, same).len(), 1);
        let other: Vec<_> = (0..1000)
            .map(|index| (index, State::Failed, reply(format!("{index}{}", "x".repeat(600)))))
            .collect();
        let commands = Command::attempted(EntryId([1; 16]), 1, 5, other);
        let mut indexes = Vec::new();
        for command in &commands {
            assert!(command.encode().len() <= 16 * 1024);
            assert_eq!(Command::decode(&command.encode()).unwrap(), *command);
            let Command::Attempted { results, replies, .. } = command else { panic!() };
            assert!(results.iter().all(|result| replies.get(result.reply as usize).is_some()));
            indexes.extend(results.iter().map(|result| result.index));
        }
        assert_eq!(indexes, (0..1000).collect::<Vec<u32>>());
    }

    #[test]
    fn invalid_encodings_are_rejected() {
        assert!(Command::decode(&[]).is_err() && Command::decode(&[9, 0]).is_err());
        assert!(Response::decode(&[1]).is_err() && Response::decode(&[0x81, 23]).is_err());
        let mut long = Command::RetryNow { id: EntryId([0; 16]) }.encode();
        long.push(0);
        assert!(Command::decode(&long).is_err(), "bytes left over");
    }
}
