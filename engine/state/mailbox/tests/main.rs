//! The integration tests of the mailbox state machine, linked as one binary.

mod curve;
mod documents;
mod emails;
mod fixtures;
mod history;
mod model;
mod request_ids;
mod rules;
mod shard_move;
