//! Decides the commands on nodes and shards; see [`crate::decide`].

pub(crate) mod nodes;
pub(crate) mod shards;
