//! The records that permit or limit actions: permissions, filter policies and sending limits.

pub(crate) mod closed;
pub(crate) mod decide;
pub(crate) mod features;
pub(crate) mod filter;
pub(crate) mod filter_lists;
pub(crate) mod filter_options;
pub(crate) mod imposed;
mod members;
pub(crate) mod permissions;
pub(crate) mod retention;
pub(crate) mod rights;
pub(crate) mod sending;
