//! The fuzz targets and their helpers: seeded randomness, a memory bound and a session driver.
//!
//! A target is an ordinary function. `main.rs` hands one to libFuzzer, and `tests/replay.rs` runs
//! all of them on their seeds. A target must be deterministic: its input decides all that it does.

// Some targets compile source files of other crates, whose unit tests must not be built here.
#![cfg(not(test))]
// A target reports a violated property by panicking.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::indexing_slicing, clippy::panic)]
#![allow(clippy::cast_possible_truncation, unreachable_pub)]

mod driver;
mod memory;
mod random;
mod session;
mod targets;
mod wire;

use driver::{Backend, Driver, End, Latency, play, play_with_events};
use estafette_imap::codec;
use memory::bounded;
use random::{Rng, head};

pub use targets::{TARGETS, Target};
