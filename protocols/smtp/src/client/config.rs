//! Settings of a client.

use crate::Secret;
use std::time::Duration;

/// The client's use of TLS.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsPolicy {
    /// Plaintext only.
    Never,
    /// STARTTLS if the server offers it.
    Opportunistic,
    /// Mandatory STARTTLS. The session fails without it.
    Required,
    /// Implicit TLS (RFC 8314). The driver reports `Secured` before `Connected`.
    Implicit,
}

/// The credentials for SMTP AUTH.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Login {
    /// The user name.
    pub username: String,
    /// The password.
    pub password: Secret,
}

/// The client's timeouts (RFC 5321 §4.5.3.2).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ClientTimes {
    /// For the greeting.
    pub greeting: Duration,
    /// For a reply to a command.
    pub command: Duration,
    /// For the reply to DATA.
    pub data: Duration,
    /// For writing one block of message data.
    pub block: Duration,
    /// For the reply to the end of the data. Giving up early here causes duplicates.
    pub message: Duration,
    /// For the TLS handshake.
    pub tls: Duration,
}

impl Default for ClientTimes {
    fn default() -> ClientTimes {
        ClientTimes {
            greeting: Duration::from_secs(300),
            command: Duration::from_secs(300),
            data: Duration::from_secs(120),
            block: Duration::from_secs(180),
            message: Duration::from_secs(600),
            tls: Duration::from_secs(60),
        }
    }
}

/// Settings of a client, shared by its sessions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientConfig {
    /// LMTP: LHLO, and a reply for each recipient (RFC 2033).
    pub lmtp: bool,
    /// The name to send in EHLO.
    pub hostname: String,
    /// When to use TLS.
    pub tls: TlsPolicy,
    /// The credentials, if the client authenticates.
    pub login: Option<Login>,
    /// Whether credentials may be sent without TLS.
    pub login_without_tls: bool,
    /// Whether to use BDAT whenever CHUNKING is offered. Otherwise only BINARYMIME uses it.
    pub prefer_chunking: bool,
    /// The timeouts.
    pub times: ClientTimes,
}

impl ClientConfig {
    /// Creates a configuration with opportunistic TLS and no authentication.
    pub fn new(hostname: impl Into<String>) -> ClientConfig {
        ClientConfig {
            lmtp: false,
            hostname: hostname.into(),
            tls: TlsPolicy::Opportunistic,
            login: None,
            login_without_tls: false,
            prefer_chunking: false,
            times: ClientTimes::default(),
        }
    }
}
