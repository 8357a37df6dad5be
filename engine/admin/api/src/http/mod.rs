//! The HTTP layer that all handlers share: listeners, authentication, extractors and errors.

pub(crate) mod anonymous;
pub(crate) mod authentication;
pub(crate) mod caller;
pub(crate) mod dav;
pub(crate) mod drain;
pub(crate) mod endpoint;
pub(crate) mod error;
pub(crate) mod extract;
pub(crate) mod jmap;
pub(crate) mod listen;
pub(crate) mod openapi;
pub(crate) mod pages;
pub(crate) mod paging;
pub(crate) mod proxy;
pub(crate) mod public;
pub(crate) mod socket;
pub(crate) mod startup;
pub(crate) mod subresource;
pub(crate) mod typed;
pub(crate) mod write_timeout;
