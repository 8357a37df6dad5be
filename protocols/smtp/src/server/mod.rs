//! The SMTP server. [`Session`] is an [`estafette_machine::SessionMachine`] that exchanges [`Request`]s
//! and [`Response`]s with the engine.
//!
//! `verb` holds the command table, and each group of commands has its own module. After a response,
//! the driver must call `received` again if input is left, even without new bytes, because replies
//! may be buffered until then.

mod auth;
mod config;
mod hello;
mod housekeeping;
mod mail;
mod message;
mod phase;
mod request;
mod session;
mod verb;
mod xclient;

#[cfg(test)]
mod tests;

pub use config::{AUTH_LINE_MAX, Kind, Limits, PART_BYTES, ServerConfig, Times, TlsMode};
pub use request::{Delivery, Identity, Mechanism, Part, Peer, Rejected, Rejection, Request, Response};
pub use session::Session;
