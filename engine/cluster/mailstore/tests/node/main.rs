//! Tests of the mail store on a node with real Raft groups.
#![allow(clippy::unwrap_used, clippy::panic)]

mod indexing;
mod purges;
mod tickets;
