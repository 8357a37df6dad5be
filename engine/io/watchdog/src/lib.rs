//! Notices a shared thread that has not yielded, and names its work (decision 140).
//!
//! A *run* is the time for which a thread executes one task without yielding. Each shared thread
//! publishes its current run (`runs`), and a thread of its own looks at them twice a second
//! (`monitor`). A run that lasts too long is a [`Stall`].
//!
//! Invariants:
//! - Only processor time, and time in which a thread was seen to be blocked, count towards a stall. A
//!   suspended machine or a starved process therefore has none.
//! - The beginning or the end of a run costs one uncontended lock and one reading of the monotonic
//!   clock. A thread reads its processor time at most once in a millisecond.
//! - All functions do nothing on a thread that has not called [`enroll`].
#![forbid(unsafe_code)]

mod declared_metrics;
mod monitor;
mod runs;

pub use declared_metrics::METRICS;
pub use monitor::{Stall, recent_stall, stalls, start};
pub use runs::{
    Activity, ThreadKind, Watched, begin_run, block_in_place, describe, enroll, runtime, step_aside, watch,
};
