//! Decides the commands on deletions, restores and hosting options; see [`crate::decide`].

pub(crate) mod changes;
pub(crate) mod removal;
pub(crate) mod restore;
mod successor;
