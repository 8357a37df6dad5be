//! The server side of POP3 (RFC 1939) without I/O, with CAPA (RFC 2449), STLS (RFC 2595), SASL
//! (RFC 5034), response codes (RFC 3206) and UTF8 (RFC 6856).
//!
//! The maildrop is not locked. Each session works on a snapshot taken at login and has its own DELE
//! marks. QUIT deletes by UID, which is idempotent, and a message that has been expunged meanwhile
//! gives `-ERR`. Only the range being sent is held in memory.
//!
//! A message with CRLF line endings is sent unchanged. A bare LF becomes CRLF and an unterminated
//! last line is terminated, because POP3 cannot carry them. A client that has not sent UTF8 gets
//! internationalized messages with a downgraded header (`surrogate`). LIST and STAT report the
//! stored sizes.
//!
//! ```
//! use estafette_machine::{Action, SessionMachine, Now};
//! use estafette_pop3::{Config, Session};
//! use std::sync::Arc;
//!
//! let mut session = Session::new(Arc::new(Config::default()));
//! let mut actions = Vec::new();
//! session.opened(Now::default(), &mut actions);
//! assert!(matches!(actions.last(), Some(Action::Send(line)) if line.starts_with(b"+OK")));
//! ```
#![forbid(unsafe_code)]

mod command;
mod config;
mod maildrop;
mod request;
mod session;
mod stuffing;
mod surrogate;

pub use command::Error;
pub use config::Config;
pub use estafette_sasl::Secret;
pub use request::{Failure, Mechanism, Refusal, Request, Response, Snapshot};
pub use session::Session;
