//! The commands and responses of a shard's queue, and their encoding in the Raft log.

use super::{Control, DsnKind, Entry, EntryId, LastReply, State};
use crate::Error;
use estafette_types::Domain;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;

const COMMAND_VERSION: u8 = 1;
/// The version of an `Enqueue` that is followed by the entry's local actions.
const LOCAL_ACTIONS_VERSION: u8 = 2;
/// The version of an `Enqueue` that is followed by the local actions and the [`Control`].
const CONTROL_VERSION: u8 = 3;
const RESPONSE_VERSION: u8 = 1;
/// The size limit of a command with attempt results. Commands up to 16 KiB are accepted even on a
/// nearly full disk, and a delivery must always be recorded.
const ATTEMPT_BYTES_MAX: usize = 12 * 1024;
/// The maximum encoded size of one result.
const RESULT_BYTES: usize = 11;

/// A command of the queue's state machine. All are idempotent. The order of the variants and their
/// fields is the log format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds an entry, with the time of the log entry. Returns `Added` or `Known`.
    Enqueue {
        /// The entry's id.
        id: EntryId,
        /// The envelope and the blob.
        entry: Box<Entry>,
    },
    /// Records the results of a delivery attempt, and the schedule of all recipients.
    /// Returns `Changed` or `Gone`.
    Attempted {
        /// The entry.
        id: EntryId,
        /// The number of the attempt, from 1.
        attempt: u32,
        /// The time of the next attempt, in ms since 1970.
        next_ms: u64,
        /// The distinct replies, which `results` refer to by index.
        replies: Vec<LastReply>,
        /// The results of some or all recipients.
        results: Vec<AttemptResult>,
    },
    /// Records that a DSN was sent. Returns `Changed` or `Gone`.
    DsnSent {
        /// The entry.
        id: EntryId,
        /// The kind of DSN.
        kind: DsnKind,
        /// The indexes of the recipients that it reported on.
        indexes: Vec<u32>,
    },
    /// Makes an entry due now. Returns `Changed` or `Gone`.
    RetryNow {
        /// The entry.
        id: EntryId,
    },
    /// Cancels an entry. Returns `Changed` or `Gone`.
    Remove {
        /// The entry.
        id: EntryId,
        /// Whether the sender gets a DSN.
        bounce: bool,
    },
    /// Leases entries to a node, or renews its leases. Returns `Changed`; the rows say which it got.
    Lease {
        /// The node.
        node: u64,
        /// Identifies the holder. Leases with the same token are renewed.
        token: u64,
        /// Each entry, with the log index of the expired lease that this one replaces.
        entries: Vec<(EntryId, Option<u64>)>,
    },
    /// `Attempted` by the holder of a lease. If the lease has passed to another node, only successful
    /// deliveries count. Returns `Changed` or `Gone`.
    Reported {
        /// The entry.
        id: EntryId,
        /// The token of the lease.
        token: u64,
        /// Whether the attempt is complete, which ends the lease.
        ends: bool,
        /// As in `Attempted`.
        attempt: u32,
        /// As in `Attempted`.
        next_ms: u64,
        /// As in `Attempted`.
        replies: Vec<LastReply>,
        /// As in `Attempted`.
        results: Vec<AttemptResult>,
    },
    /// Returns leases under which nothing was attempted. Returns `Changed`.
    Release {
        /// Each entry, with the token of its lease.
        entries: Vec<(EntryId, u64)>,
    },
    /// Like `Reported`, but schedules only the recipients that have a result. Returns `Changed` or
    /// `Gone`.
    Recorded {
        /// The entry.
        id: EntryId,
        /// The token of the lease, if the shard needs leases.
        token: Option<u64>,
        /// Whether this ends the lease.
        ends: bool,
        /// As in `Attempted`.
        attempt: u32,
        /// As in `Attempted`.
        next_ms: u64,
        /// As in `Attempted`.
        replies: Vec<LastReply>,
        /// As in `Attempted`.
        results: Vec<AttemptResult>,
    },
    /// Stores the transcript of an unsuccessful attempt. Returns `Changed` or `Gone`.
    Transcribe {
        /// The entry.
        id: EntryId,
        /// The recipient domain, whose earlier transcript is replaced.
        destination: String,
        /// The transcript.
        text: String,
    },
    /// Makes the delay DSN due, unless it was sent. Returns `Changed` or `Gone`.
    Delayed {
        /// The entry.
        id: EntryId,
    },
    /// Holds an entry. An attempt that has begun is not interrupted. Returns `Changed` or `Gone`.
    Hold {
        /// The entry.
        id: EntryId,
        /// The reason, for operators.
        reason: String,
    },
    /// Ends the hold of an entry, and makes it due. Returns `Changed` or `Gone`.
    Unhold {
        /// The entry.
        id: EntryId,
    },
    /// Sets the next hop of remote recipients, and makes them due. Returns `Changed` or `Gone`.
    Reroute {
        /// The entry.
        id: EntryId,
        /// Limits the command to the recipients of this domain.
        domain: Option<Domain>,
        /// The next hop as `host:port`. `None` restores the normal route.
        host: Option<String>,
    },
    /// Fails pending recipients on an operator's request. Returns `Changed` or `Gone`.
    Cancel {
        /// The entry.
        id: EntryId,
        /// Limits the command to the recipients of this domain.
        domain: Option<Domain>,
        /// Whether the sender gets a DSN.
        bounce: bool,
        /// The reason that the DSN gives. If it is empty, a standard text is used.
        reason: String,
    },
    /// Applies encoded commands in order. Returns `Counted`. A batch within a batch is ignored.
    Batch(Vec<Vec<u8>>),
}

/// The result of a delivery attempt for one recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttemptResult {
    /// The index of the recipient in the entry.
    pub index: u32,
    /// The new state of the recipient.
    pub state: State,
    /// The index of the reply in the command's `replies`.
    pub reply: u32,
}

/// The response to a [`Command`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response {
    /// The entry was added.
    Added,
    /// The entry exists or was recently removed.
    Known,
    /// The command was applied.
    Changed,
    /// The entry does not exist.
    Gone,
    /// The entry is invalid: it has nothing pending, or its blob was not in the proposal.
    Refused,
    /// The number of commands in a batch that returned `Changed`.
    Counted(u32),
}

impl Command {
    /// The bytes in the log, beginning with a version byte.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Command::Enqueue { entry, .. } if entry.control != Control::default() => {
                super::encode_with(CONTROL_VERSION, self, &(&entry.local_actions, &entry.control))
            }
            Command::Enqueue { entry, .. } if !entry.local_actions.is_empty() => {
                super::encode_with(LOCAL_ACTIONS_VERSION, self, &entry.local_actions)
            }
            _ => super::encode(COMMAND_VERSION, self),
        }
    }

    /// Decodes the output of `encode`.
    ///
    /// # Errors
    /// [`Error::Undecodable`] for damaged bytes or an unknown version.
    pub fn decode(bytes: &[u8]) -> Result<Command, Error> {
        let bad = Error::Undecodable { what: "a command" };
        let decoded = match bytes.first() {
            Some(&CONTROL_VERSION) => super::decode_with(CONTROL_VERSION, bytes),
            Some(&LOCAL_ACTIONS_VERSION) => super::decode_with(LOCAL_ACTIONS_VERSION, bytes)
                .map(|(command, local_actions)| (command, (local_actions, Control::default()))),
            _ => return super::decode(COMMAND_VERSION, bytes).ok_or(bad),
        };
        match decoded {
            Some((Command::Enqueue { id, entry }, (local_actions, control))) => {
                Ok(Command::Enqueue { id, entry: Box::new(Entry { local_actions, control, ..*entry }) })
            }
            _ => Err(bad),
        }
    }

    /// Packs commands, in order, into batches that are accepted even on a nearly full disk.
    pub fn batches(commands: impl IntoIterator<Item = Command>) -> Vec<Command> {
        let (mut batches, mut batch, mut bytes) = (Vec::new(), Vec::new(), 0);
        for encoded in commands.into_iter().map(|command| command.encode()) {
            if bytes + encoded.len() > ATTEMPT_BYTES_MAX && !batch.is_empty() {
                batches.push(Command::Batch(std::mem::take(&mut batch)));
                bytes = 0;
            }
            bytes += encoded.len() + 2;
            batch.push(encoded);
        }
        batches.extend((!batch.is_empty()).then_some(Command::Batch(batch)));
        batches
    }

    /// Converts `Attempted` into `Recorded`. Other commands are unchanged.
    pub fn recorded(self, token: Option<u64>, ends: bool) -> Command {
        match self {
            Command::Attempted { id, attempt, next_ms, replies, results } => {
                Command::Recorded { id, token, ends, attempt, next_ms, replies, results }
            }
            other => other,
        }
    }

    /// Converts `Attempted` into `Reported` under the lease `token`. Other commands are unchanged.
    pub fn by(self, token: u64, ends: bool) -> Command {
        match self {
            Command::Attempted { id, attempt, next_ms, replies, results } => {
                Command::Reported { id, token, ends, attempt, next_ms, replies, results }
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
        Command::Attempted { id, attempt, next_ms, replies: self.replies, results: self.results }
    }
}

impl Response {
    /// The bytes in the log, beginning with a version byte.
    pub fn encode(self) -> Vec<u8> {
        super::encode(RESPONSE_VERSION, &self)
    }

    /// Decodes the output of `encode`.
    ///
    /// # Errors
    /// [`Error::Undecodable`] for damaged bytes or an unknown version.
    pub fn decode(bytes: &[u8]) -> Result<Response, Error> {
        super::decode(RESPONSE_VERSION, bytes).ok_or(Error::Undecodable { what: "a response" })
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
        assert!(Response::decode(&[1]).is_err() && Response::decode(&[1, 99]).is_err());
        let mut long = Command::RetryNow { id: EntryId([0; 16]) }.encode();
        long.push(0);
        assert!(Command::decode(&long).is_err(), "bytes left over");
    }
}
