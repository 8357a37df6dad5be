//! Failed logins per client address: the authentication half of the shared-state group.
//!
//! The counters are commutative: each node batches its own and proposes the sum. A row is the count of
//! one address in one time window. Rows of expired windows are deleted by the next command.

use bytes::Bytes;
use estafette_raft::{Context, Machine, MachineError};
use estafette_storage::{BlobHash, Direction, Family, Key, Read, Transaction};
use estafette_types::client_network;
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::net::IpAddr;
use std::ops::Range;
use std::sync::Arc;

const COMMAND_VERSION: u8 = 1;
const ROW_VERSION: u8 = 1;
/// The key prefix of the failure counters.
const LOGIN_FAILURES: u8 = b'l';
/// The maximum number of counters. Further addresses are not counted until a window expires.
const ADDRESSES_MAX: usize = 1_000_000;

/// Failed logins by address since the last command.
pub(crate) type Failures = Vec<(IpAddr, u32)>;

/// The Raft command that adds a node's failed logins to the shared counters.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FailureCommand {
    /// The length of a counting window, in milliseconds.
    pub(crate) window_ms: u64,
    /// The increments.
    pub(crate) failures: Failures,
}

impl FailureCommand {
    pub(crate) fn encode(&self) -> Vec<u8> {
        // Serializing plain values into memory cannot fail. An empty command would be rejected.
        postcard::to_extend(self, vec![COMMAND_VERSION]).unwrap_or_default()
    }

    fn decode(bytes: &[u8]) -> Result<FailureCommand, MachineError> {
        let bad = |version| MachineError::BadCommand { version };
        match bytes.split_first() {
            Some((&COMMAND_VERSION, rest)) => postcard::from_bytes(rest).map_err(|_| bad(COMMAND_VERSION)),
            other => Err(bad(other.map_or(0, |(version, _)| *version))),
        }
    }
}

/// The counters of the current and the previous window.
#[derive(Debug, Default)]
struct Windows {
    current: u64,
    counts: HashMap<(u64, IpAddr), u32>,
}

/// A read handle to the replicated counts of failed logins per client address.
#[derive(Clone, Debug, Default)]
pub struct FailureView(Arc<RwLock<Windows>>);

impl FailureView {
    /// Returns the failures of an address in the current and the previous window.
    pub(crate) fn count(&self, address: IpAddr, now_ms: u64, window_ms: u64) -> u32 {
        let window = now_ms / window_ms.max(1);
        let address = client_network(address);
        let windows = self.0.read();
        let of = |window| windows.counts.get(&(window, address)).copied().unwrap_or(0);
        of(window).saturating_add(window.checked_sub(1).map_or(0, of))
    }
}

/// The state machine of the failure counters.
#[derive(Default)]
pub struct FailureMachine {
    view: FailureView,
}

impl FailureMachine {
    /// Returns a handle that stays readable after the machine has been moved into its Raft group.
    pub fn view(&self) -> FailureView {
        self.view.clone()
    }
}

fn key(window: u64, address: IpAddr) -> Vec<u8> {
    let six = match address {
        IpAddr::V4(four) => four.to_ipv6_mapped(),
        IpAddr::V6(six) => six,
    };
    Key::new().u8(LOGIN_FAILURES).u64(window).bytes(&six.octets()).build()
}

fn parse(key: &[u8], value: &[u8]) -> Option<(u64, IpAddr, u32)> {
    let (window, address) = key.get(1..)?.split_first_chunk::<8>()?;
    let octets: [u8; 16] = address.try_into().ok()?;
    let (version, count) = value.split_first()?;
    let count = u32::from_be_bytes(count.try_into().ok()?);
    let address = IpAddr::V6(octets.into()).to_canonical();
    (*version == ROW_VERSION).then_some((u64::from_be_bytes(*window), address, count))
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
        let window = context.time_ms / command.window_ms.max(1);
        let mut windows = self.view.0.write();
        if windows.current != window {
            let oldest = window.saturating_sub(1);
            windows.current = window;
            windows.counts.retain(|(of, _), _| *of >= oldest);
            let start = Key::new().u8(LOGIN_FAILURES).build();
            tx.delete_range(Family::SharedState, start..Key::new().u8(LOGIN_FAILURES).u64(oldest).build());
        }
        for (address, failures) in command.failures {
            let address = client_network(address);
            if windows.counts.len() >= ADDRESSES_MAX && !windows.counts.contains_key(&(window, address)) {
                continue;
            }
            let count = windows.counts.entry((window, address)).or_insert(0);
            *count = count.saturating_add(failures);
            let mut value = vec![ROW_VERSION];
            value.extend_from_slice(&count.to_be_bytes());
            tx.put(Family::SharedState, key(window, address), value);
        }
        Ok(Bytes::new())
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        vec![(Family::SharedState, Key::new().u8(LOGIN_FAILURES).range())]
    }

    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError> {
        let mut windows = Windows::default();
        for row in
            rows.scan(Family::SharedState, Key::new().u8(LOGIN_FAILURES).range(), Direction::Forward)?
        {
            let row = row?;
            let bad = || MachineError::BadRow { family: Family::SharedState, key: row.key.to_vec() };
            let (window, address, count) = parse(&row.key, &row.value).ok_or_else(bad)?;
            windows.current = windows.current.max(window);
            windows.counts.insert((window, address), count);
        }
        *self.view.0.write() = windows;
        Ok(())
    }
}
