//! The settings and limits of sessions.

use std::time::Duration;

/// The longest line outside a literal, with its CRLF, and the longest literal before login. Both
/// must hold a PLAIN message in base64.
pub(crate) const LINE_MAX_BYTES: usize = 12_288;
/// The longest literal that is read and discarded after login, so that its command can be refused.
/// A longer one ends the session.
pub(crate) const DISCARD_MAX_BYTES: usize = 16 * 1024 * 1024;
/// The output of one step after which pipelined commands wait until the client has read it.
pub(crate) const OUTPUT_BATCH_BYTES: usize = 16 * 1024;

/// The settings of the sessions of a listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The text of the OK that ends the greeting.
    pub greeting: String,
    /// The IMPLEMENTATION capability. It is visible before login, so it should omit the version.
    pub implementation: String,
    /// The SIEVE capability: the names that `require` accepts, separated by spaces.
    pub extensions: String,
    /// The NOTIFY capability: the URI schemes of `enotify`, separated by spaces. Empty omits it.
    pub notify_methods: String,
    /// The MAXREDIRECTS capability.
    pub redirects_max: usize,
    /// The size of the largest script, in bytes. A larger one is not held in memory.
    pub script_max_bytes: usize,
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
    /// The inactivity timeout after login. RFC 5804 §1.2 requires at least 30 minutes.
    pub idle_timeout: Duration,
    /// The number of failed logins that ends the session.
    pub auth_failures_max: u32,
    /// The number of malformed commands that ends the session.
    pub errors_max: u32,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            greeting: "ManageSieve ready".to_owned(),
            implementation: "Estafette".to_owned(),
            extensions: String::new(),
            notify_methods: String::new(),
            redirects_max: 1,
            script_max_bytes: 64 * 1024,
            require_tls_for_auth: true,
            offer_scram: false,
            hide_scram: false,
            offer_bearer: false,
            login_timeout: Duration::from_secs(60),
            idle_timeout: Duration::from_secs(30 * 60),
            auth_failures_max: 3,
            errors_max: 20,
        }
    }
}
