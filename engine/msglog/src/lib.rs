//! The message log of a shard.
#![forbid(unsafe_code)]
