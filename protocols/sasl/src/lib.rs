//! SASL authentication (RFC 4422) for SMTP, IMAP, POP3 and ManageSieve.
//!
//! SASL separates the way a client proves its identity, the mechanism, from the protocol that
//! carries the proof. The server sends challenges and the client sends responses, one line of
//! base64 each. This crate implements that framing and the mechanisms PLAIN (RFC 4616), LOGIN
//! (draft-murchison-sasl-login), [`scram`] and [`bearer`]. The protocol crates supply the commands and
//! the reply codes.
//!
//! The crate extracts [`Credentials`] but does not verify them. It performs no I/O, and the caller
//! limits the length of a line. Passwords never appear in `Debug` output or in an [`Error`].
//!
//! ```
//! use estafette_sasl::{Credentials, Exchange, Mechanism, Step};
//!
//! let step = Exchange::start(Mechanism::Plain, Some("AHRlc3QAMTIzNA==".as_bytes()));
//! let credentials = Credentials::new("", "test", "1234").unwrap();
//! assert_eq!(step, Ok(Step::Verify(Mechanism::Plain, credentials)));
//! ```
#![forbid(unsafe_code)]

pub mod bearer;
mod credentials;
mod exchange;
mod framing;
pub mod scram;

pub use credentials::{Credentials, Secret};
pub use exchange::{Challenge, Exchange, Mechanism, Request, Step};
pub use framing::{decode_initial_response, decode_response, encode_response};

/// The reason why an exchange ended without credentials.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// The client sent `*` to abort the exchange.
    #[error("the client cancelled the authentication")]
    Cancelled,
    /// The response is not padded base64 (RFC 4648 §4).
    #[error("the SASL response is not valid base64")]
    Base64,
    /// The decoded response does not follow the grammar of the mechanism.
    #[error("the SASL response does not follow the syntax of the mechanism")]
    Malformed,
}
