//! Keeps the steps of a session short.
//!
//! All that a session computes is a piece of [`Work`], whose cost is estimated first. A piece that
//! does not fit into the current step waits for the next one. A piece that fits into no step runs on a
//! worker.
//!
//! Invariant: the output does not depend on how the work is divided into steps.

use super::commands::{self, Pending};
use super::core::Next;
use super::request::{Request, Response};
use super::{Session, Wait, cost, progress};
use crate::codec::framer::Frame;
use crate::codec::parse;
use estafette_machine::{Action, Actions};

/// Up to this much output is compressed without an estimate.
const SMALL_OUTPUT_BYTES: usize = 4 * 1024;

/// A piece of work.
#[derive(Debug)]
pub(super) enum Work {
    /// Parsing and starting a command.
    Command(Frame),
    /// Passing the backend's response to its command.
    Response(Pending, Response),
    /// The next part of a command that works in parts.
    Resume(Pending),
    /// Compressing the output, before this follows.
    Compress(Box<Next>),
}

impl Work {
    /// The command that the work continues, if it leaves no output buffered.
    pub(super) fn command(&self) -> Option<&Pending> {
        match self {
            Work::Response(open, _) | Work::Resume(open) => Some(open),
            Work::Command(_) | Work::Compress(_) => None,
        }
    }
}

impl Session {
    fn cost(&self, work: &Work) -> usize {
        // A large command stays large: its parts are copied for each mailbox, or tried on each message.
        let command = if self.logged_in() { self.command_cost } else { 0 };
        let context = cost::of_state(&self.core);
        match work {
            Work::Command(_) => context + self.command_cost,
            Work::Response(open, response) => context + command + open.cost_of_response(response),
            Work::Resume(open) => context + command + open.cost_of_resuming(),
            Work::Compress(_) => self.core.buffered_bytes() * cost::DEFLATED_BYTE,
        }
    }

    /// Does the work if this step has room for it. Otherwise it ends the step, and returns `None`.
    pub(super) fn attempt(&mut self, work: Work, out: &mut Actions<Request>) -> Option<Next> {
        let cost = self.cost(&work);
        if let Some(left) = self.work_left.checked_sub(cost) {
            self.work_left = left;
            return Some(self.perform(work, out));
        }
        let is_long = cost > cost::STEP;
        self.work_left = if is_long { cost::LONG_STEP } else { cost::STEP }.saturating_sub(cost);
        self.wait = Wait::Turn(Box::new(work));
        out.push(if is_long { Action::Compute } else { Action::Yield });
        None
    }

    /// Compresses a large output as a piece of work of its own. Returns as [`Session::attempt`] does.
    pub(super) fn compress_before(&mut self, next: Next, out: &mut Actions<Request>) -> Option<Next> {
        if self.core.compression.is_none() || self.core.buffered_bytes() <= SMALL_OUTPUT_BYTES {
            return Some(next);
        }
        self.attempt(Work::Compress(Box::new(next)), out)
    }

    pub(super) fn perform(&mut self, work: Work, out: &mut Actions<Request>) -> Next {
        match work {
            Work::Command(frame) => self.start_command(&frame),
            Work::Response(open, response) => self.take_response(open, response, out),
            Work::Resume(open) => open.drained(&mut self.core),
            Work::Compress(next) => {
                self.flush(out);
                *next
            }
        }
    }

    fn start_command(&mut self, frame: &Frame) -> Next {
        match parse::command_in(frame, self.core.dialect(), self.core.naming()) {
            Ok(command) => {
                let next = commands::start(&mut self.core, command);
                self.core.spool_handles.clear();
                next
            }
            Err(error) => self.refused(&error),
        }
    }

    fn take_response(&mut self, open: Pending, response: Response, out: &mut Actions<Request>) -> Next {
        let before = self.logged_in();
        let next = progress::on_response(&mut self.core, open, response);
        if let Some(fault) = self.core.spool_failure.take() {
            self.framer.refuse(fault);
        }
        if !before && self.logged_in() {
            self.framer.set_limits(self.limits_after_login());
            out.push(Action::Arm(self.core.config.idle_timeout));
        }
        next
    }
}
