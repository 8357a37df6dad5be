//! The SMTP and LMTP client: sends messages and reports one outcome per recipient.
//!
//! [`Client::step`] turns an event into actions, and performs no I/O. Every submitted message
//! yields exactly one [`ClientAction::Finished`], even if the session fails.

mod config;
mod extensions;
mod outgoing;
mod sending;
mod session;

#[cfg(test)]
mod tests;

pub use config::{ClientConfig, ClientTimes, Login, TlsPolicy};
pub use extensions::Extensions;
pub use outgoing::{Outcome, Outgoing, Scanned, Scanning};
pub use sending::Progress;
pub use session::{Client, ClientAction, Event, Exchange, Failure, Stage};
