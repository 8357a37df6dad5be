//! Decides the commands on permissions, policies and limits; see [`crate::decide`].

pub(crate) mod delegated;
pub(crate) mod filters;
pub(crate) mod permissions;
pub(crate) mod sending;
