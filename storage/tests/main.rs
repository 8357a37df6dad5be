//! The integration tests of the store, linked as one binary.
//!
//! Failpoints are global to a process, so these tests need nextest, which runs each in its own.

#[cfg(feature = "failpoints")]
mod faults;
mod full_disk;
