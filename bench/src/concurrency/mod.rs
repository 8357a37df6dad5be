//! Tests with many concurrent connections: a soak test, large numbers of IDLE sessions, and
//! connection floods.
//!
//! Unlike the workloads, these tests start the server themselves, because they count its resources.

mod counts;
mod flood;
mod good;
mod held;
mod memory;
mod node;
mod script;
mod soak;
mod source;
mod watch;
mod watcher;
mod wire;
mod worker;

pub(crate) use flood::Flood;
pub(crate) use soak::Soak;
pub(crate) use watch::Watch;
pub(crate) use worker::Work;
