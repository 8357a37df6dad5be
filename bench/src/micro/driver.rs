//! A minimal session driver that answers backend requests immediately and discards the output.

use super::arrival::arrives;
use bytes::BytesMut;
use estafette_machine::{Action, Actions, Now, SessionMachine};
use std::time::Duration;

const NOW: Now = Now { monotonic: Duration::from_secs(1000), unix_ms: 1_700_000_000_000 };

/// A session and its backend.
pub(super) struct Driver<M: SessionMachine> {
    machine: M,
    answer: fn(M::Request) -> M::Response,
    input: BytesMut,
    actions: Actions<M::Request>,
    /// Bytes that were sent.
    pub(super) sent: usize,
}

impl<M: SessionMachine> Driver<M> {
    /// A session that is open.
    pub(super) fn new(machine: M, answer: fn(M::Request) -> M::Response) -> Driver<M> {
        let mut driver = Driver { machine, answer, input: BytesMut::new(), actions: Vec::new(), sent: 0 };
        driver.machine.opened(NOW, &mut driver.actions);
        driver.settle();
        driver
    }

    /// Passes input to the session and performs all resulting actions.
    pub(super) fn receive(&mut self, bytes: BytesMut) {
        arrives(&mut self.input, bytes);
        loop {
            let before = self.input.len();
            self.machine.received(NOW, &mut self.input, &mut self.actions);
            self.settle();
            self.machine.drained(NOW, &mut self.actions);
            let drained = !self.actions.is_empty();
            self.settle();
            if self.input.is_empty() || (self.input.len() == before && !drained) {
                return;
            }
        }
    }

    fn settle(&mut self) {
        while !self.actions.is_empty() {
            for action in std::mem::take(&mut self.actions) {
                match action {
                    Action::Send(bytes) => self.sent += bytes.len(),
                    Action::Request(ask) => {
                        self.machine.responded(NOW, (self.answer)(ask), &mut self.actions)
                    }
                    Action::Yield | Action::Compute => self.machine.resumed(NOW, &mut self.actions),
                    Action::StartTls | Action::Arm(_) | Action::Close => {}
                }
            }
            if self.actions.is_empty() {
                self.machine.drained(NOW, &mut self.actions);
            }
        }
    }
}
