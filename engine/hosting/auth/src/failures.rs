//! The replicated counters of failed logins: the authentication half of the shared-state group.
//!
//! The counters are commutative: each node batches its own and proposes the sum. A row is the count
//! of one address and subject in one time window. Rows of expired windows are deleted by the next
//! command that adds failures.

use crate::limits::{Pair, Selection, Subject, Tally};
use crate::pending::Pending;
use crate::totp::UsedCodes;
use bytes::Bytes;
use estafette_raft::{Context, Machine, MachineError};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{BlobHash, Direction, Family, Key, Read, Transaction};
use estafette_types::{AccountId, client_network};
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;

/// The first byte of a [`FailureCommand`]. The value 2 belongs to the anti-spam half of the group.
const COMMAND: u8 = 3;
/// The key prefix of the failure counters.
const LOGIN_FAILURES: u8 = b'l';
/// The tags of a subject in a key.
const ACCOUNT: u8 = b'a';
const UNKNOWN: u8 = b'u';
/// The maximum number of counters. Further pairs are not counted until a window expires.
const COUNTERS_MAX: usize = 1_000_000;

/// Failed logins since the last command.
pub(crate) type Failures = Vec<(Pair, u32)>;

/// Identifies a batch of failed logins, so that its node recognises it in the replica.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct BatchId {
    #[n(0)] pub(crate) node: u64,
    /// The node's clock in ms since 1970. It grows from batch to batch.
    #[n(1)] pub(crate) time_ms: u64,
}

/// A Raft command that changes the shared counters.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum FailureCommand {
    /// Deletes counters, which lifts the blocks that rest on them.
    #[n(0)] Reset(#[n(0)] Selection),
    /// Uses the TOTP code of one generator and time step. The response says whether it was unused.
    #[n(1)] UseCode { #[n(0)] step: u64, #[cbor(n(1), with = "as_bytes")] generator: [u8; 16] },
    /// Adds a node's failed logins. `window_ms` is the length of a counting window.
    #[n(2)] Add { #[n(0)] id: BatchId, #[n(1)] window_ms: u64, #[n(2)] failures: Failures },
}

estafette_record::cluster_formats!(unchecked FailureCommand {
    FORMAT_FIRST: [Reset, UseCode, Add],
});

impl FailureCommand {
    pub(crate) fn encode(&self) -> Vec<u8> {
        estafette_record::encode_after(&[COMMAND], self)
    }

    fn decode(bytes: &[u8]) -> Result<FailureCommand, MachineError> {
        estafette_record::decode_after(&[COMMAND], bytes)
            .ok_or(MachineError::BadCommand { tag: bytes.first().copied().unwrap_or(0) })
    }
}

/// The counters by the number of their window.
type Windows = BTreeMap<u64, Tally>;

#[derive(Debug, Default)]
struct Replica {
    windows: Windows,
    /// The time of each node's last batch. It is not stored, so applying a command must not read it.
    last_batches: BTreeMap<u64, u64>,
}

impl Replica {
    fn includes(&self, batch: BatchId) -> bool {
        self.last_batches.get(&batch.node) == Some(&batch.time_ms)
    }
}

/// A read handle to the replicated counts of failed logins.
#[derive(Clone, Debug, Default)]
pub struct FailureView(Arc<RwLock<Replica>>);

impl FailureView {
    /// Calls `read` with the counters of the current and the previous window, and with those of
    /// `pending` that they do not include.
    pub(crate) fn with<T>(&self, window: u64, pending: &Pending, read: impl FnOnce(&[&Tally]) -> T) -> T {
        let replica = self.0.read();
        let current = replica.windows.range(window.saturating_sub(1)..=window).map(|(_, tally)| tally);
        let proposed = (!replica.includes(pending.batch)).then_some(&pending.proposed);
        read(&current.chain(proposed).chain([&pending.collected]).collect::<Vec<_>>())
    }

    /// Whether `batch` is the last one of its node that this replica has applied.
    pub(crate) fn includes(&self, batch: BatchId) -> bool {
        self.0.read().includes(batch)
    }
}

/// The state machine of the failure counters and of the used TOTP codes.
#[derive(Default)]
pub struct FailureMachine {
    view: FailureView,
    codes: UsedCodes,
}

impl FailureMachine {
    /// Returns a handle that stays readable after the machine has been moved into its Raft group.
    pub fn view(&self) -> FailureView {
        self.view.clone()
    }
}

fn key(window: u64, (address, subject): Pair) -> Vec<u8> {
    let six = match address {
        IpAddr::V4(four) => four.to_ipv6_mapped(),
        IpAddr::V6(six) => six,
    };
    let key = Key::new().u8(LOGIN_FAILURES).u64(window).bytes(&six.octets());
    match subject {
        Subject::Account(account) => key.u8(ACCOUNT).u64(account.0).build(),
        Subject::Unknown(hash) => key.u8(UNKNOWN).u64(hash).build(),
    }
}

fn parse(key: &[u8], value: &[u8]) -> Option<(u64, Pair, u32)> {
    let (window, rest) = key.get(1..)?.split_first_chunk::<8>()?;
    let (octets, rest) = rest.split_first_chunk::<16>()?;
    let subject = match rest.split_first() {
        Some((&ACCOUNT, id)) => Subject::Account(AccountId(u64::from_be_bytes(id.try_into().ok()?))),
        Some((&UNKNOWN, hash)) => Subject::Unknown(u64::from_be_bytes(hash.try_into().ok()?)),
        _ => return None,
    };
    let count = estafette_record::decode(value).ok()?;
    let address = IpAddr::V6((*octets).into()).to_canonical();
    Some((u64::from_be_bytes(*window), (address, subject), count))
}

fn add(windows: &mut Windows, window: u64, failures: Failures, tx: &mut Transaction) {
    let oldest = window.saturating_sub(1);
    if windows.first_key_value().is_some_and(|(first, _)| *first < oldest) {
        *windows = windows.split_off(&oldest);
        let start = Key::new().u8(LOGIN_FAILURES).build();
        tx.delete_range(Family::SharedState, start..Key::new().u8(LOGIN_FAILURES).u64(oldest).build());
    }
    let others: usize = windows.iter().filter(|(of, _)| **of != window).map(|(_, tally)| tally.len()).sum();
    let tally = windows.entry(window).or_default();
    for ((address, subject), failures) in failures {
        let pair = (client_network(address), subject);
        if others + tally.len() >= COUNTERS_MAX && tally.get(pair) == 0 {
            continue;
        }
        let value = estafette_record::encode(&tally.add(pair, failures));
        tx.put(Family::SharedState, key(window, pair), value);
    }
}

impl Machine for FailureMachine {
    fn apply(
        &mut self,
        context: &Context,
        command: &[u8],
        _: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        let command = FailureCommand::decode(command)?;
        let mut replica = self.view.0.write();
        match command {
            FailureCommand::Add { id, window_ms, failures } => {
                add(&mut replica.windows, context.time_ms / window_ms.max(1), failures, tx);
                replica.last_batches.insert(id.node, id.time_ms);
            }
            FailureCommand::UseCode { step, generator } => {
                return Ok(self.codes.record(context.time_ms, step, &generator, tx));
            }
            FailureCommand::Reset(selection) => {
                for (window, tally) in &mut replica.windows {
                    for pair in tally.remove(selection) {
                        tx.delete(Family::SharedState, key(*window, pair));
                    }
                }
            }
        }
        Ok(Bytes::new())
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        vec![
            (Family::SharedState, Key::new().u8(LOGIN_FAILURES).range()),
            (Family::SharedState, UsedCodes::range()),
        ]
    }

    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError> {
        let mut windows = Windows::default();
        for row in
            rows.scan(Family::SharedState, Key::new().u8(LOGIN_FAILURES).range(), Direction::Forward)?
        {
            let row = row?;
            let bad = || MachineError::BadRow { family: Family::SharedState, key: row.key.to_vec() };
            let (window, pair, count) = parse(&row.key, &row.value).ok_or_else(bad)?;
            windows.entry(window).or_default().add(pair, count);
        }
        self.view.0.write().windows = windows;
        self.codes = UsedCodes::load(rows)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 1));

    #[test]
    fn commands_and_rows_keep_their_format() {
        let account = AccountId(7);
        let reset = FailureCommand::Reset(Selection { address: None, account: Some(account) });
        let batch = FailureCommand::Add {
            id: BatchId { node: 2, time_ms: 9 },
            window_ms: 1000,
            failures: vec![((ADDRESS, Subject::Account(account)), 5)],
        };
        for (command, bytes) in [
(reset, &b"\x03\x82\x00\x82\xf6\x07"[..]),
(batch, b"\x03\x84\x02\x82\x02\x09\x19\x03\xe8\x81\x82\x82\x82\x00\x44\xc0\x00\x02\x01\x82\x00\x07\x05"),
        ] {
            assert_eq!(command.encode(), bytes);
            assert_eq!(FailureCommand::decode(bytes).unwrap(), command);
            (0..bytes.len()).for_each(|end| assert!(FailureCommand::decode(&bytes[..end]).is_err()));
        }
        for subject in [Subject::Account(account), Subject::Unknown(u64::MAX)] {
            assert_eq!(parse(&key(9, (ADDRESS, subject)), &[5]), Some((9, (ADDRESS, subject), 5)));
        }
    }

    #[test]
    fn no_command_fails_at_the_boundaries() {
        let folder = tempfile::tempdir().unwrap();
        let settings = estafette_storage::Settings { min_free_bytes: 0, ..Default::default() };
        let store = estafette_storage::Store::open(folder.path(), settings).unwrap();
        let failures = vec![((ADDRESS, Subject::Account(AccountId(7))), u32::MAX); 2];
        let script = [
            FailureCommand::Add { id: BatchId::default(), window_ms: 1, failures },
            FailureCommand::UseCode { step: 1, generator: [1; 16] },
            FailureCommand::Reset(Selection { address: None, account: Some(AccountId(7)) }),
        ];
        for mut case in estafette_fixture::boundaries::cases(100) {
            let mut machine = FailureMachine::default();
            let mut tx = store.transaction();
            for sample in script.iter().cycle().take(14) {
                let context = Context {
                    time_ms: case.time_ms(),
                    index: 1,
                    ordinal: 0,
                    seed: [0; 16],
                    time_in_doubt: false,
                };
                machine.apply(&context, &case.vary(sample).encode(), &[], &mut tx).unwrap();
            }
            machine.load(&tx).unwrap();
        }
    }
}
