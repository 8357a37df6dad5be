//! Live migration of accounts between shards (decision 016).
//!
//! `rebalance` plans migrations, `scheduler` runs those that the directory lists, and `job` carries
//! out one.

mod job;
pub(crate) mod rebalance;
pub(crate) mod scheduler;
