//! What goes through the log for the queue of a shard, and what is answered.

use super::{Item, ItemId, LastReply, NoticeKind, State};
use crate::Error;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;

const COMMAND_VERSION: u8 = 1;
/// Of an item, with its errands behind the rest.
const ERRANDS_VERSION: u8 = 2;
const ANSWER_VERSION: u8 = 1;
/// Bytes of one command about an attempt. Commands up to 16 KiB are taken although the disk is nearly
/// full, and what was sent must always be written down.
const ATTEMPT_BYTES_MAX: usize = 12 * 1024;
/// Bytes of one result, at most.
const RESULT_BYTES: usize = 11;

/// A command of the queue's state machine. All are idempotent. The order of the variants and their
/// fields is the log format.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Adds an entry, with the time of the log entry. Returns `Added` or `Known`.
    Enqueue {
        /// The entry's id.
        id: ItemId,
        /// The envelope and the blob.
        item: Box<Item>,
    },
    /// Records the results of a delivery attempt. Returns `Changed` or `Gone`.
    Attempted {
        /// The entry.
        id: ItemId,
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
    Told {
        /// The entry.
        id: ItemId,
        /// The kind of DSN.
        kind: NoticeKind,
        /// The indexes of the recipients that it reported on.
        places: Vec<u32>,
    },
    /// Makes an entry due now. Returns `Changed` or `Gone`.
    RetryNow {
        /// The entry.
        id: ItemId,
    },
    /// Cancels an entry. Returns `Changed` or `Gone`.
    Remove {
        /// The entry.
        id: ItemId,
        /// Whether the sender gets a DSN.
        notice: bool,
    },
    /// Leases entries to a node, or renews its leases. Returns `Changed`; the rows say which it got.
    Claim {
        /// The node.
        node: u64,
        /// Identifies the holder. Leases with the same token are renewed.
        token: u64,
        /// Each entry, with the log index of the expired lease that this one replaces.
        items: Vec<(ItemId, Option<u64>)>,
    },
    /// `Attempted` by the holder of a lease. If the lease has passed to another node, only successful
    /// deliveries count. Returns `Changed` or `Gone`.
    Reported {
        /// The entry.
        id: ItemId,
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
        items: Vec<(ItemId, u64)>,
    },
}

/// What became of a recipient.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AttemptResult {
    /// The recipient.
    pub place: u32,
    /// Its state now.
    pub state: State,
    /// Its reply among those of the command.
    pub reply: u32,
}

/// The answer to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Answer {
    /// The item was added.
    Added,
    /// It is here, or was here, already.
    Known,
    /// Done.
    Changed,
    /// There is no such item.
    Gone,
    /// An item with nothing left to be done, or whose body did not come with it: the proposer's fault.
    Refused,
}

impl Command {
    /// The bytes in the log, beginning with a version byte.
    pub fn encode(&self) -> Vec<u8> {
        match self {
            Command::Enqueue { item, .. } if !item.errands.is_empty() => {
                super::encode_with(ERRANDS_VERSION, self, &item.errands)
            }
            _ => super::encode(COMMAND_VERSION, self),
        }
    }

    /// The inverse of `encode`.
    ///
    /// # Errors
    /// [`Error::Undecodable`].
    pub fn decode(bytes: &[u8]) -> Result<Command, Error> {
        let bad = Error::Undecodable { what: "a command" };
        if bytes.first() != Some(&ERRANDS_VERSION) {
            return super::decode(COMMAND_VERSION, bytes).ok_or(bad);
        }
        match super::decode_with(ERRANDS_VERSION, bytes) {
            Some((Command::Enqueue { id, item }, errands)) => {
                Ok(Command::Enqueue { id, item: Box::new(Item { errands, ..*item }) })
            }
            _ => Err(bad),
        }
    }

    /// The same by the holder of a claim.
    pub fn by(self, token: u64, ends: bool) -> Command {
        match self {
            Command::Attempted { id, attempt, next_ms, replies, results } => {
                Command::Reported { id, token, ends, attempt, next_ms, replies, results }
            }
            other => other,
        }
    }

    /// The results of an attempt, in as many commands as they need.
    pub fn attempted(
        id: ItemId,
        attempt: u32,
        next_ms: u64,
        results: Vec<(u32, State, LastReply)>,
    ) -> Vec<Command> {
        let mut commands = Vec::new();
        let mut part = Part::default();
        for (place, state, reply) in results {
            if part.bytes + part.cost(&reply) > ATTEMPT_BYTES_MAX {
                commands.push(std::mem::take(&mut part).command(id, attempt, next_ms));
            }
            part.add(place, state, reply);
        }
        commands.push(part.command(id, attempt, next_ms));
        commands
    }
}

/// Results that go into one command; equal replies are said once.
#[derive(Default)]
struct Part {
    places: HashMap<LastReply, u32>,
    replies: Vec<LastReply>,
    results: Vec<AttemptResult>,
    bytes: usize,
}

impl Part {
    fn cost(&self, reply: &LastReply) -> usize {
        let said = self.places.contains_key(reply);
        RESULT_BYTES + if said { 0 } else { reply.server.len() + reply.text.len() + 20 }
    }

    fn add(&mut self, place: u32, state: State, reply: LastReply) {
        self.bytes += self.cost(&reply);
        let next = u32::try_from(self.replies.len()).unwrap_or(u32::MAX);
        let number = *self.places.entry(reply.clone()).or_insert(next);
        if number == next {
            self.replies.push(reply);
        }
        self.results.push(AttemptResult { place, state, reply: number });
    }

    fn command(self, id: ItemId, attempt: u32, next_ms: u64) -> Command {
        Command::Attempted { id, attempt, next_ms, replies: self.replies, results: self.results }
    }
}

impl Answer {
    /// The bytes in the log, beginning with a version byte.
    pub fn encode(self) -> Vec<u8> {
        super::encode(ANSWER_VERSION, &self)
    }

    /// The inverse of `encode`.
    ///
    /// # Errors
    /// [`Error::Undecodable`].
    pub fn decode(bytes: &[u8]) -> Result<Answer, Error> {
        super::decode(ANSWER_VERSION, bytes).ok_or(Error::Undecodable { what: "an answer" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn results_are_split_so_that_a_full_disk_takes_them() {
        let reply = |text: String| LastReply::own(550, (5, 1, 1), &text);
        let same: Vec<_> = (0..1000).map(|place| (place, State::Failed, reply("no".into()))).collect();
        assert_eq!(Command::attempted(ItemId([1; 16]), 1, 5, same).len(), 1);
        let other: Vec<_> = (0..1000)
            .map(|place| (place, State::Failed, reply(format!("{place}{}", "x".repeat(600)))))
            .collect();
        let commands = Command::attempted(ItemId([1; 16]), 1, 5, other);
        let mut places = Vec::new();
        for command in &commands {
            assert!(command.encode().len() <= 16 * 1024);
            assert_eq!(Command::decode(&command.encode()).unwrap(), *command);
            let Command::Attempted { results, replies, .. } = command else { panic!() };
            assert!(results.iter().all(|result| replies.get(result.reply as usize).is_some()));
            places.extend(results.iter().map(|result| result.place));
        }
        assert_eq!(places, (0..1000).collect::<Vec<u32>>());
    }

    #[test]
    fn what_is_not_known_is_refused() {
        assert!(Command::decode(&[]).is_err() && Command::decode(&[9, 0]).is_err());
        assert!(Answer::decode(&[1]).is_err() && Answer::decode(&[1, 99]).is_err());
        let mut long = Command::RetryNow { id: ItemId([0; 16]) }.encode();
        long.push(0);
        assert!(Command::decode(&long).is_err(), "bytes left over");
    }
}
