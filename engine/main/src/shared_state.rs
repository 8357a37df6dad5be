//! The state machine of the shared-state group, composed of those of several services.
//!
//! The parts own disjoint key ranges, and the first byte of a command selects one of them.

use bytes::Bytes;
use estafette_auth::{FailureMachine, WebSessionMachine};
use estafette_dmarc_tlsrpt::StateMachine as ReportMachine;
use estafette_raft::{Context, Machine, MachineError};
use estafette_sending_limits::UsageMachine;
use estafette_spam_filter::StateMachine;
use estafette_storage::{BlobHash, Family, Read, Transaction};
use std::ops::Range;

#[derive(Default)]
pub(crate) struct SharedStateMachine {
    pub(crate) auth: FailureMachine,
    pub(crate) spam_filter: StateMachine,
    pub(crate) limits: UsageMachine,
    pub(crate) web: WebSessionMachine,
}

impl Machine for SharedStateMachine {
    fn apply(
        &mut self,
        context: &Context,
        command: &[u8],
        blobs: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        if ReportMachine::handles(command) {
            return ReportMachine.apply(context, command, blobs, tx);
        }
        match StateMachine::handles(command) {
            true => self.spam_filter.apply(context, command, blobs, tx),
            false if UsageMachine::handles(command) => self.limits.apply(context, command, blobs, tx),
            false if WebSessionMachine::handles(command) => self.web.apply(context, command, blobs, tx),
            false => self.auth.apply(context, command, blobs, tx),
        }
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        [
            self.spam_filter.ranges(),
            self.auth.ranges(),
            self.limits.ranges(),
            ReportMachine.ranges(),
            self.web.ranges(),
        ]
        .concat()
    }

    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError> {
        self.auth.load(rows)?;
        self.limits.load(rows)?;
        self.web.load(rows)?;
        self.spam_filter.load(rows)
    }
}
