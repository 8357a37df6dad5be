//! The HTTP layer that all handlers share: listeners, authentication, authorization, extractors
//! and errors.

pub(crate) mod anonymous;
pub(crate) mod authentication;
pub(crate) mod authorization;
pub(crate) mod caller;
pub(crate) mod connection;
pub(crate) mod drain;
pub(crate) mod error;
pub(crate) mod extract;
pub(crate) mod listen;
pub(crate) mod openapi;
pub(crate) mod paging;
pub(crate) mod plain_page;
pub(crate) mod proxy;
pub(crate) mod public;
pub(crate) mod socket;
mod stand_in;
pub(crate) mod startup;
mod team_member;
pub(crate) mod typed;
pub(crate) mod write_timeout;
