//! The request to move all domains of an old server, and the limit on its load (decision 173).
//!
//! The record holds no position. The job derives the next wave from the phases of the accounts.

use super::MigrationRefusal;
use estafette_record::{Decode, Encode, cluster_formats};

pub use estafette_model::WavesPhase;

/// The number of mailboxes that are open at once on an old server, unless an operator chooses another.
pub const PARALLEL_DEFAULT: u32 = 8;
/// The lowest limit, which leaves one place for copies and one for the collection of late arrivals.
pub const PARALLEL_MIN: u32 = 2;
/// The highest limit.
pub const PARALLEL_MAX: u32 = 256;

/// The move of all domains of an old server. Times are log times, in milliseconds since the Unix epoch.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct Waves {
    /// Whether accounts are being queued.
    #[n(0)] pub phase: WavesPhase,
    /// The limit that an operator has chosen; see [`Waves::parallel`].
    #[n(1)] pub chosen_parallel: Option<u32>,
    /// The time of the latest request to move. Each account is tried once after it.
    #[n(2)] pub started_ms: u64,
    /// The number of the latest wave, which is the batch of its accounts; 0 for none.
    #[n(3)] pub wave: u64,
    /// The time from which the speed is measured.
    #[n(4)] pub measured_ms: u64,
    /// The number of accounts that were still to be tried at `measured_ms`.
    #[n(5)] pub measured_left: u64,
}

/// A change to the [`Waves`] of an old server.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum WavesChange {
    /// Begins the waves, or begins them again with the accounts that have failed.
    #[n(0)] Start {
        /// The number of accounts that are to be tried.
        #[n(0)] left: u64,
        /// Whether the operator has insisted on a start without a check that has passed.
        #[n(1)] is_forced: bool,
    },
    /// Holds all copies from the server. It has no effect unless the waves are moving.
    #[n(1)] Pause,
    /// Ends a pause.
    #[n(2)] Resume {
        /// The number of accounts that are still to be tried.
        #[n(0)] left: u64,
    },
    /// Queues no more accounts.
    #[n(3)] Cancel,
    /// Sets the limit on the load.
    #[n(4)] Limit {
        /// The most mailboxes that are open at once.
        #[n(0)] parallel: u32,
        /// The number of accounts that are still to be tried.
        #[n(1)] left: u64,
    },
    /// Begins the next wave. The server proposes this change.
    #[n(5)] Next {
        /// The [`Waves::started_ms`] that the job has read.
        #[n(0)] started_ms: u64,
    },
    /// Records that every account was tried. The server proposes this change.
    #[n(6)] End {
        /// The [`Waves::started_ms`] that the job has read.
        #[n(0)] started_ms: u64,
    },
}

cluster_formats!(WavesChange { FORMAT_FIRST: [Start, Pause, Resume, Cancel, Limit, Next, End] });

impl WavesChange {
    /// Whether only the server proposes the change, which is then left out of the audit log.
    pub(crate) fn is_internal(&self) -> bool {
        matches!(self, WavesChange::Next { .. } | WavesChange::End { .. })
    }

    /// The action in the audit log.
    pub(crate) fn code(&self) -> &'static str {
        "migration.waves"
    }

    /// The value of the field `waves` in the audit log.
    pub(crate) fn name(&self) -> String {
        match self {
            WavesChange::Start { is_forced: true, .. } => "move --force".to_owned(),
            WavesChange::Start { .. } => "move".to_owned(),
            WavesChange::Pause => "pause".to_owned(),
            WavesChange::Resume { .. } => "resume".to_owned(),
            WavesChange::Cancel => "cancel".to_owned(),
            WavesChange::Limit { parallel, .. } => format!("parallel {parallel}"),
            WavesChange::Next { .. } => "next".to_owned(),
            WavesChange::End { .. } => "end".to_owned(),
        }
    }
}

impl Waves {
    /// The most mailboxes that the whole cluster has open on the old server, for copies and collections.
    pub fn parallel(&self) -> u32 {
        self.chosen_parallel.unwrap_or(PARALLEL_DEFAULT).clamp(PARALLEL_MIN, PARALLEL_MAX)
    }

    /// The record without a request to move.
    pub(crate) fn stopped(self) -> Waves {
        Waves { phase: WavesPhase::Idle, ..self }
    }

    /// The record after a change at the log time `now_ms`.
    pub(crate) fn after(self, change: &WavesChange, now_ms: u64) -> Result<Waves, MigrationRefusal> {
        let measured = |left| Waves { measured_ms: now_ms, measured_left: left, ..self };
        let is_current = |started_ms| self.phase == WavesPhase::Moving && self.started_ms == started_ms;
        Ok(match *change {
            WavesChange::Start { left, .. } => {
                Waves { phase: WavesPhase::Moving, started_ms: now_ms, ..measured(left) }
            }
            WavesChange::Pause if self.phase == WavesPhase::Moving => {
                Waves { phase: WavesPhase::Paused, ..self }
            }
            WavesChange::Resume { left } if self.phase == WavesPhase::Paused => {
                Waves { phase: WavesPhase::Moving, ..measured(left) }
            }
            WavesChange::Pause | WavesChange::Resume { .. } => self,
            WavesChange::Cancel => self.stopped(),
            WavesChange::Limit { parallel, left } => {
                Waves { chosen_parallel: Some(parallel), ..measured(left) }
            }
            WavesChange::Next { started_ms } if is_current(started_ms) => {
                Waves { wave: self.wave.saturating_add(1), ..self }
            }
            WavesChange::End { started_ms } if is_current(started_ms) => {
                Waves { phase: WavesPhase::Ended, ..self }
            }
            WavesChange::Next { .. } | WavesChange::End { .. } => return Err(MigrationRefusal::Superseded),
        })
    }
}
