//! The settings and limits of sessions.

use std::time::Duration;

/// The longest command line, with its line end. RFC 2449 §4 asks for 255; names and passwords in UTF-8
/// take more.
pub(crate) const COMMAND_LINE_MAX_BYTES: usize = 1024;
/// The longest line of a SASL exchange, with its line end (RFC 5034 §4: base64 of a PLAIN message).
pub(crate) const SASL_LINE_MAX_BYTES: usize = 12_288;
/// The size of one read request to the backend.
pub(crate) const READ_RANGE_BYTES: u64 = 256 * 1024;
/// The size of one batch of a listing, and the unsent output at which command processing pauses.
pub(crate) const OUTPUT_BATCH_BYTES: usize = 16 * 1024;
/// The maximum amount of pipelined input that is buffered.
pub(crate) const PIPELINE_MAX_BYTES: usize = 64 * 1024;

/// The settings of the sessions of a listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The greeting text after `+OK `. It must not contain `<…>`, which would advertise APOP.
    pub greeting: String,
    /// The IMPLEMENTATION capability (RFC 2449 §6.9). It is visible before login, so it should omit
    /// the version.
    pub implementation: String,
    /// Whether STLS is offered.
    pub offer_stls: bool,
    /// Whether authentication requires TLS.
    pub require_tls_for_auth: bool,
    /// Whether SCRAM-SHA-256 is offered besides PLAIN and LOGIN.
    pub offer_scram: bool,
    /// Whether SCRAM-SHA-256 is left out of the list of mechanisms, although it is accepted.
    pub hide_scram: bool,
    /// Whether OAUTHBEARER and XOAUTH2 are offered.
    pub offer_bearer: bool,
    /// The total time allowed for logging in.
    pub login_timeout: Duration,
    /// The inactivity timeout after login. RFC 1939 §3 requires at least 10 minutes.
    pub idle_timeout: Duration,
    /// The number of failed logins that ends the session.
    pub auth_failures_max: u32,
    /// The number of malformed commands that ends the session.
    pub errors_max: u32,
    /// Whether the messages that RETR has sent are marked as seen when the client ends the session.
    pub mark_seen: bool,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            greeting: "POP3 ready".to_owned(),
            implementation: "Estafette".to_owned(),
            offer_stls: true,
            require_tls_for_auth: true,
            offer_scram: false,
            hide_scram: false,
            offer_bearer: false,
            login_timeout: Duration::from_secs(60),
            idle_timeout: Duration::from_secs(600),
            auth_failures_max: 3,
            errors_max: 20,
            mark_seen: true,
        }
    }
}
