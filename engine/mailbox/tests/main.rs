//! The integration tests of the mailbox state machine, linked as one binary.

mod curve;
mod fixtures;
mod model;
mod moves;
mod named;
mod rules;
