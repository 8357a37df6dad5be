//! The server side of IMAP4rev2 (RFC 9051) and IMAP4rev1 (RFC 3501), without I/O.
//!
//! [`codec`] parses and encodes the wire format. [`session`] is the state machine of one
//! connection: a driver feeds it bytes, and a backend serves its requests. This crate uses no
//! sockets, clocks or threads.
//!
//! ```
//! use bytes::BytesMut;
//! use estafette_imap::session::{Config, Session};
//! use estafette_machine::{Action, SessionMachine, Now};
//! use std::sync::Arc;
//!
//! let mut session = Session::new(Arc::new(Config::default()));
//! let mut actions = Vec::new();
//! session.opened(Now::default(), &mut actions);
//! session.received(Now::default(), &mut BytesMut::from("a NOOP\r\n"), &mut actions);
//! let mut sent = Vec::new();
//! for action in actions {
//!     if let Action::Send(bytes) = action {
//!         sent.extend_from_slice(&bytes);
//!     }
//! }
//! assert!(sent.ends_with(b"a OK NOOP completed\r\n"));
//! ```
#![forbid(unsafe_code)]

pub mod codec;
pub mod session;
