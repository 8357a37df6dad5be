//! The anti-spam half of the shared-state group: applies batches of events to the filter's state.

use crate::memory::rows::{Capacity, Writer};
use bytes::Bytes;
use estafette_raft::{Context, Machine, MachineError};
use estafette_spam_checks::state::{self, Batch, COMMAND, FilterState, Rows, StateError, Visit};
use estafette_storage::{BlobHash, Direction, Family, Read, Transaction};
use parking_lot::RwLock;
use std::ops::Range;
use std::sync::Arc;

/// The local replica of the filter's state.
pub type StateView = Arc<RwLock<FilterState>>;

pub(crate) fn encode_command(batch: &Batch) -> Vec<u8> {
    [&[COMMAND], batch.encode().as_slice()].concat()
}

/// The state machine of the greylist, campaigns, reputation and classifier.
#[derive(Default)]
pub struct StateMachine {
    state: StateView,
}

impl StateMachine {
    /// The state, readable after the machine was handed to its group.
    pub fn view(&self) -> StateView {
        Arc::clone(&self.state)
    }

    /// Whether a command of the shared-state group is meant for this machine.
    pub fn handles(command: &[u8]) -> bool {
        command.first() == Some(&COMMAND)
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
        let batch = Batch::decode(command.get(1..).unwrap_or_default()).map_err(machine_error)?;
        let apply = if context.time_in_doubt { FilterState::apply_without_sweep } else { FilterState::apply };
        let changes = apply(&mut self.state.write(), context.time_ms, batch, &mut StateRows(tx));
        let mut memory = Writer { tx, time_ms: context.time_ms, capacity: Capacity::MAX };
        if !context.time_in_doubt {
            memory.expire()?;
        }
        changes.into_iter().try_for_each(|change| memory.apply(change))?;
        Ok(Bytes::new())
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        vec![(Family::SharedState, state::key_range())]
    }

    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError> {
        let scan = |range: Range<Vec<u8>>, visit: &mut Visit<'_>| {
            let unreadable = |range: &Range<Vec<u8>>| StateError::Row(range.start.clone());
            let found = rows
                .scan(Family::SharedState, range.clone(), Direction::Forward)
                .map_err(|_| unreadable(&range))?;
            for row in found {
                let row = row.map_err(|_| unreadable(&range))?;
                visit(&row.key, &row.value)?;
            }
            Ok(())
        };
        *self.state.write() = FilterState::load(&scan).map_err(machine_error)?;
        Ok(())
    }
}

struct StateRows<'a>(&'a mut Transaction);

impl Rows for StateRows<'_> {
    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.0.put(Family::SharedState, key, value);
    }

    fn delete(&mut self, key: Vec<u8>) {
        self.0.delete(Family::SharedState, key);
    }

    fn delete_range(&mut self, range: Range<Vec<u8>>) {
        self.0.delete_range(Family::SharedState, range);
    }
}

fn machine_error(error: StateError) -> MachineError {
    match error {
        StateError::Batch => MachineError::BadCommand { tag: COMMAND },
        StateError::Row(key) => MachineError::BadRow { family: Family::SharedState, key },
    }
}
