//! The `[imap]`, `[pop3]` and `[managesieve]` sections of the settings.

use estafette_types::{OutOfRange, Size, TimeSpan, check_range};
use serde::{Deserialize, Serialize};

/// Limits and extensions of IMAP.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ImapSettings {
    /// The maximum size of a message in APPEND, and of all messages of one command together.
    pub max_append_size: Size,
    /// The maximum length of a command line. Minimum: 8KiB (RFC 7162 §4).
    pub max_line_length: Size,
    /// The timeout for logging in.
    pub login_timeout: TimeSpan,
    /// The inactivity timeout after login. RFC 9051 §5.4 requires at least 30 minutes. Minimum: 1s.
    pub idle_timeout: TimeSpan,
    /// Whether clients can compress their connection (COMPRESS=DEFLATE, RFC 4978). This saves
    /// bandwidth, but costs CPU time and memory.
    pub compress: bool,
    /// Whether a client can log out and log in again on one connection (UNAUTHENTICATE, RFC 8437).
    /// Disable it behind an IMAP proxy that restricts which accounts can log in.
    pub unauthenticate: bool,
    /// The interval at which a client is told that a long command is still running (INPROGRESS,
    /// RFC 9585). Keep it below the read timeout of the clients. Minimum: 1ms.
    pub progress_interval: TimeSpan,
}

impl Default for ImapSettings {
    fn default() -> Self {
        ImapSettings {
            max_append_size: Size::mib(50),
            max_line_length: Size::kib(64),
            login_timeout: TimeSpan::minutes(1),
            idle_timeout: TimeSpan::minutes(31),
            compress: true,
            unauthenticate: true,
            progress_interval: TimeSpan::seconds(10),
        }
    }
}

/// Limits and behaviour of POP3.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pop3Settings {
    /// The timeout for logging in.
    pub login_timeout: TimeSpan,
    /// The inactivity timeout after login. RFC 1939 §3 requires at least 10 minutes.
    pub idle_timeout: TimeSpan,
    /// Whether messages that were downloaded with RETR get the IMAP flag `\Seen` when the session
    /// ends. Disable it for users who also read their mail by IMAP and want it to stay unread there.
    pub mark_seen: bool,
}

impl Default for Pop3Settings {
    fn default() -> Self {
        Pop3Settings {
            login_timeout: TimeSpan::minutes(1),
            idle_timeout: TimeSpan::minutes(10),
            mark_seen: true,
        }
    }
}

/// Limits of ManageSieve.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ManageSieveSettings {
    /// The timeout for logging in.
    pub login_timeout: TimeSpan,
    /// The inactivity timeout after login. RFC 5804 §1.2 requires at least 30 minutes.
    pub idle_timeout: TimeSpan,
}

impl Default for ManageSieveSettings {
    fn default() -> Self {
        ManageSieveSettings { login_timeout: TimeSpan::minutes(1), idle_timeout: TimeSpan::minutes(30) }
    }
}

impl ImapSettings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range(
            "imap.max_line_length",
            self.max_line_length >= Size::kib(8),
            "at least 8KiB (RFC 7162 §4)",
        )?;
        check_range("imap.progress_interval", self.progress_interval > TimeSpan::ZERO, "at least 1ms")?;
        check_range("imap.idle_timeout", self.idle_timeout >= TimeSpan::seconds(1), "at least 1s")
    }
}
