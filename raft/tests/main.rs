//! The integration tests of the Raft groups, linked as one binary.
//!
//! Failpoints are global to a process, so these tests need nextest, which runs each in its own.

mod cluster;
mod containment;
mod counter;
mod crash;
mod full_disk;
mod group;
mod net;
mod sync;
