//! The settings and limits of a session.

use super::Withdrawn;
use crate::codec::framer::Limits;
use std::time::Duration;

/// The default maximum size of an APPEND message in bytes.
const APPEND_BYTES_MAX: u64 = 50 * 1024 * 1024;

/// The settings of the sessions of one listener.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Config {
    /// The host name in the greeting.
    pub host_name: String,
    /// The fields and values of the ID response (RFC 2971 §3.3).
    pub id: Vec<(String, String)>,
    /// Whether STARTTLS is offered.
    pub starttls: bool,
    /// Whether authentication is allowed without TLS.
    pub login_without_tls: bool,
    /// Whether SCRAM-SHA-256 is offered besides PLAIN and LOGIN.
    pub offer_scram: bool,
    /// Whether SCRAM-SHA-256 is left out of the list of mechanisms, although it is accepted.
    pub hide_scram: bool,
    /// Whether OAUTHBEARER and XOAUTH2 are offered.
    pub offer_bearer: bool,
    /// The optional capabilities that are not offered.
    pub withdrawn: Withdrawn,
    /// The URL of the JMAP session resource, if there is one (RFC 9698).
    pub jmap_url: Option<String>,
    /// How long a client may take to log in.
    pub login_timeout: Duration,
    /// The inactivity timeout after login. RFC 9051 §5.4 requires at least 30 minutes.
    pub idle_timeout: Duration,
    /// The interval of keepalive responses during IDLE, which keep NAT and firewall state alive.
    pub idle_keepalive: Duration,
    /// The number of failed logins that ends the session.
    pub login_failures_max: u32,
    /// The number of BAD commands without an OK in between that ends the session.
    pub bad_commands_max: u32,
    /// Like `bad_commands_max`, before login.
    pub bad_commands_max_before_login: u32,
    /// The input limits before login.
    pub limits_before_login: Limits,
    /// The input limits after login. `append` is lowered to the account's limit.
    pub limits: Limits,
    /// The maximum number of messages in one [`super::Request::Fetch`].
    pub fetch_batch_messages: u32,
    /// The maximum number of message bytes in one backend response.
    pub fetch_budget_bytes: u64,
    /// The maximum size of a part that BINARY decodes. Larger ones fail with UNKNOWN-CTE.
    pub decode_bytes_max: u64,
    /// Backpressure: with this many unsent bytes, the session waits for the client before it
    /// requests more.
    pub unsent_bytes_max: usize,
    /// The maximum number of messages in one [`super::Request::Store`].
    pub store_batch_messages: u32,
    /// The maximum number of messages per [`super::Request::Changes`] and [`super::Request::Flags`],
    /// and of EXPUNGE responses per step.
    pub changes_batch: u32,
    /// The maximum memory for the mailbox names of a NOTIFY command, and for the changed names in
    /// one [`super::Request::Events`]. More causes NOTIFICATIONOVERFLOW.
    pub notify_bytes_max: usize,
    /// The interval of INPROGRESS responses during a long command (RFC 9585).
    pub progress_interval: Duration,
}

impl Default for Config {
    fn default() -> Config {
        Config {
            host_name: "localhost".to_owned(),
            id: vec![("name".to_owned(), "Estafette".to_owned())],
            starttls: true,
            login_without_tls: false,
            offer_scram: false,
            hide_scram: false,
            offer_bearer: false,
            withdrawn: Withdrawn::default(),
            jmap_url: None,
            login_timeout: Duration::from_secs(60),
            idle_timeout: Duration::from_secs(30 * 60),
            idle_keepalive: Duration::from_secs(4 * 60),
            login_failures_max: 3,
            bad_commands_max: 20,
            bad_commands_max_before_login: 5,
            limits_before_login: Limits::BEFORE_LOGIN,
            limits: Limits::after_login(APPEND_BYTES_MAX),
            fetch_batch_messages: 500,
            fetch_budget_bytes: 1024 * 1024,
            decode_bytes_max: 64 * 1024 * 1024,
            unsent_bytes_max: 256 * 1024,
            store_batch_messages: 2_048,
            changes_batch: 2_048,
            notify_bytes_max: 1024 * 1024,
            progress_interval: Duration::from_secs(10),
        }
    }
}
