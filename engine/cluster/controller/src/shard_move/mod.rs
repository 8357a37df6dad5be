//! Live moves of accounts between shards (decision 016).
//!
//! `rebalance` plans shard moves, `scheduler` runs those that the directory lists, and `job` carries
//! out one.

pub(crate) mod automatic;
mod job;
pub(crate) mod rebalance;
pub(crate) mod scheduler;
