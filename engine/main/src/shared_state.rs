//! The state machine of the shared-state group, composed of those of several services.
//!
//! The parts own disjoint key ranges, and the first byte of a command selects one of them.

use bytes::Bytes;
use estafette_auth::{FailureMachine, WebSessionMachine};
use estafette_dmarc_tlsrpt::StateMachine as ReportMachine;
use estafette_raft::{Context, Machine, MachineError, Subject};
use estafette_sending_limits::UsageMachine;
use estafette_spam_filter::StateMachine;
use estafette_storage::{BlobHash, Family, Read, Transaction};
use std::ops::Range;

#[derive(Default)]
pub(crate) struct SharedStateMachine {
    auth: FailureMachine,
    spam_filter: StateMachine,
    limits: UsageMachine,
    web: WebSessionMachine,
}

/// The read-only views of the parts, which stay with the services when the group takes the machine.
pub(crate) struct SharedViews {
    pub(crate) failures: estafette_auth::FailureView,
    pub(crate) filter: estafette_spam_filter::StateView,
    pub(crate) usage: estafette_sending_limits::UsageView,
    pub(crate) web: estafette_auth::WebSessionView,
}

impl SharedStateMachine {
    pub(crate) fn views(&self) -> SharedViews {
        SharedViews {
            failures: self.auth.view(),
            filter: self.spam_filter.view(),
            usage: self.limits.view(),
            web: self.web.view(),
        }
    }

    /// Returns the name of the part that handles `command`, and an empty instance of that part.
    fn part(command: &[u8]) -> (&'static str, Box<dyn Machine>) {
        match command {
            _ if ReportMachine::handles(command) => ("Reports", Box::new(ReportMachine)),
            _ if StateMachine::handles(command) => ("FilterEvents", Box::<StateMachine>::default()),
            _ if UsageMachine::handles(command) => ("SendingCounts", Box::<UsageMachine>::default()),
            _ if WebSessionMachine::handles(command) => ("WebSession", Box::<WebSessionMachine>::default()),
            _ => ("Login", Box::<FailureMachine>::default()),
        }
    }
}

impl Machine for SharedStateMachine {
    fn apply(
        &mut self,
        context: &Context,
        command: &[u8],
        blobs: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        match command {
            _ if ReportMachine::handles(command) => ReportMachine.apply(context, command, blobs, tx),
            _ if StateMachine::handles(command) => self.spam_filter.apply(context, command, blobs, tx),
            _ if UsageMachine::handles(command) => self.limits.apply(context, command, blobs, tx),
            _ if WebSessionMachine::handles(command) => self.web.apply(context, command, blobs, tx),
            _ => self.auth.apply(context, command, blobs, tx),
        }
    }

    fn subject(&self, command: &[u8], _: &dyn Read) -> Subject {
        Subject::named(Self::part(command).0)
    }

    fn scratch(&self, command: &[u8]) -> Option<Box<dyn Machine>> {
        Some(Self::part(command).1)
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        let all: [&dyn Machine; 5] = [&self.spam_filter, &self.auth, &self.limits, &ReportMachine, &self.web];
        all.iter().flat_map(|part| part.ranges()).collect()
    }

    fn load(&mut self, rows: &dyn Read) -> Result<(), MachineError> {
        self.auth.load(rows)?;
        self.limits.load(rows)?;
        self.web.load(rows)?;
        self.spam_filter.load(rows)
    }
}
