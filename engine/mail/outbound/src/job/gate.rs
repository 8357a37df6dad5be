//! Decides between the completion of a message and the cancellation of its job.
//!
//! Invariant: a job is never cancelled after it may have sent the end of a message. The remote server
//! could have accepted that message, and a later attempt would deliver it again.

use crate::leases::Hold;
use std::sync::{Arc, OnceLock};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Decision {
    Passed,
    Cancelled,
}

/// The point that a job passes just before it writes the end of a message.
#[derive(Debug)]
pub(crate) struct Gate {
    hold: Arc<Hold>,
    decision: OnceLock<Decision>,
}

impl Gate {
    pub(crate) fn new(hold: Arc<Hold>) -> Gate {
        Gate { hold, decision: OnceLock::new() }
    }

    /// Returns whether the lease on the entry is still valid.
    pub(crate) fn has_lease(&self) -> bool {
        self.hold.is_good()
    }

    /// Returns whether the message may be completed. If so, the job can no longer be cancelled.
    pub(crate) fn pass(&self) -> bool {
        self.has_lease() && *self.decision.get_or_init(|| Decision::Passed) == Decision::Passed
    }

    /// Closes the gate, and returns true, unless it has been passed or closed before.
    pub(crate) fn cancel(&self) -> bool {
        self.decision.set(Decision::Cancelled).is_ok()
    }

    pub(crate) fn is_cancelled(&self) -> bool {
        self.decision.get() == Some(&Decision::Cancelled)
    }
}
