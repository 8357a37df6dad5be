//! Live migration of accounts between shards (`docs/decisions/016-account-moves.md`).
//!
//! `rebalance` plans migrations, `scheduler` runs those that the directory lists, and `job` carries
//! out one.

mod job;
pub(crate) mod rebalance;
pub(crate) mod scheduler;
