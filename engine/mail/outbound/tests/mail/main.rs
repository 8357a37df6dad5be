//! Tests delivery, queueing, relaying and bounces on a real node with a scripted relay host.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, clippy::expect_used)]

mod accepting;
mod dsn;
mod faults;
mod leases;
mod node;
mod relay;
mod repeated;
mod scheduling;
mod security;
mod sending;
