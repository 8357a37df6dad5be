//! The configuration of an SMTP listener, with all limits and their defaults.

use crate::codec::BodyLimits;
use std::time::Duration;

/// The role of a listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Mail exchanger: accepts mail for local recipients from anyone (RFC 5321).
    Mx,
    /// Message submission: requires authentication (RFC 6409).
    Submission,
    /// Local delivery from another MTA: one reply per recipient (RFC 2033).
    Lmtp,
}

/// The use of TLS on a listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TlsMode {
    /// By STARTTLS (RFC 3207).
    StartTls,
    /// Implicit TLS (RFC 8314).
    Implicit,
}

/// The limits of a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// The maximum length of a command line in bytes, including CRLF. RFC 5321 §4.5.3.1.4 requires
    /// 512, and extensions need more. AUTH may always use [`AUTH_LINE_MAX`].
    pub command_line: usize,
    /// Bytes, header and line lengths of a message.
    pub body: BodyLimits,
    /// The size in bytes from which a message is spooled in parts ([`super::Request::Part`]). If
    /// SIZE declares at least this much, spooling starts after [`PART_BYTES`].
    pub part_from: usize,
    /// The maximum number of recipients per message, advertised as RCPTMAX (RFC 9422).
    pub recipients: usize,
    /// The maximum number of messages per session, advertised as MAILMAX (RFC 9422).
    pub mails: u32,
    /// Malformed, unknown or misplaced commands until 421.
    pub bad_commands: u32,
    /// The maximum number of non-mail commands (NOOP, RSET, HELP, VRFY, EHLO) before a 421. Each
    /// accepted message resets the count.
    pub idle_commands: u32,
    /// Failed logins until 421.
    pub auth_failures: u32,
}

/// The approximate size of a spooled part in bytes.
pub const PART_BYTES: usize = 256 * 1024;

/// The longest line of AUTH with its CR LF, in bytes (RFC 4954 §4).
pub const AUTH_LINE_MAX: usize = 12_288;

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            command_line: 2048,
            body: BodyLimits {
                size: 50 * 1024 * 1024,
                header: 1024 * 1024,
                line: 1024 * 1024,
                swallow: 16 * 1024 * 1024,
                normalize_newlines: false,
            },
            part_from: 1024 * 1024,
            recipients: 1000,
            mails: 10_000,
            bad_commands: 20,
            idle_commands: 100,
            auth_failures: 3,
        }
    }
}

/// The server's timeouts. RFC 5321 §4.5.3.2.7 asks for at least 5 minutes per command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Times {
    /// For a complete command. Partial input does not restart the timer.
    pub command: Duration,
    /// For a response within AUTH.
    pub auth: Duration,
    /// For the next bytes of a message.
    pub data: Duration,
    /// The minimum average rate of message data in bytes per second, with `data` as the grace
    /// period. It keeps a slow client from holding a session for days.
    pub data_rate_min: u32,
    /// For the TLS handshake.
    pub tls: Duration,
}

impl Default for Times {
    fn default() -> Times {
        Times {
            command: Duration::from_secs(300),
            auth: Duration::from_secs(60),
            data: Duration::from_secs(180),
            data_rate_min: 512,
            tls: Duration::from_secs(30),
        }
    }
}

/// Settings of a listener, shared by its sessions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerConfig {
    /// The role of the listener.
    pub kind: Kind,
    /// The use of TLS.
    pub tls: TlsMode,
    /// Whether AUTH is offered and accepted only over TLS.
    pub require_tls_for_auth: bool,
    /// Whether SCRAM-SHA-256 is offered besides PLAIN and LOGIN.
    pub offer_scram: bool,
    /// Whether SCRAM-SHA-256 is left out of the list of mechanisms, although it is accepted.
    pub hide_scram: bool,
    /// Whether OAUTHBEARER and XOAUTH2 are offered.
    pub offer_bearer: bool,
    /// Whether mail is accepted only over TLS.
    pub require_tls: bool,
    /// Whether REQUIRETLS is offered over TLS (RFC 8689). The engine must then honour it.
    pub offer_requiretls: bool,
    /// The name of this server in greetings and replies.
    pub hostname: String,
    /// The session limits.
    pub limits: Limits,
    /// The timeouts.
    pub times: Times,
}

impl ServerConfig {
    /// The defaults for a kind of listener: STARTTLS offered, AUTH only with TLS, and bare line
    /// ends repaired only on submission.
    pub fn new(kind: Kind, hostname: impl Into<String>) -> ServerConfig {
        let mut limits = Limits::default();
        limits.body.normalize_newlines = kind == Kind::Submission;
        ServerConfig {
            kind,
            tls: TlsMode::StartTls,
            require_tls_for_auth: true,
            offer_scram: false,
            hide_scram: false,
            offer_bearer: false,
            require_tls: false,
            offer_requiretls: true,
            hostname: hostname.into(),
            limits,
            times: Times::default(),
        }
    }
}
