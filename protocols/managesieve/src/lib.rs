//! The server side of ManageSieve (RFC 5804) without I/O.
//!
//! The session frames and sequences commands, and handles STARTTLS and SASL. The backend checks
//! logins, validates names and scripts, and stores them.
//!
//! Where the grammar offers a choice, the session sends the form that all common clients can read:
//! a script is always a literal, while names and human-readable texts are quoted strings.
//!
//! ```
//! use estafette_machine::{Action, SessionMachine, Now};
//! use estafette_managesieve::{Config, Session};
//! use std::sync::Arc;
//!
//! let mut session = Session::new(Arc::new(Config::default()));
//! let mut actions = Vec::new();
//! session.opened(Now::default(), &mut actions);
//! assert!(matches!(&actions[1], Action::Send(text) if text.starts_with(b"\"IMPLEMENTATION\"")));
//! ```
#![forbid(unsafe_code)]

mod command;
mod config;
mod framer;
mod reply;
mod request;
mod session;

pub use config::Config;
pub use estafette_sasl::Credentials;
pub use request::{Code, Request, Response};
pub use session::Session;
