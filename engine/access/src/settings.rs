//! The `[imap]` and `[pop3]` sections of the settings.

use estafette_types::{OutOfRange, check_range};
use serde::{Deserialize, Serialize};

/// IMAP.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct ImapSettings {
    /// The largest message that APPEND takes.
    pub append_max_bytes: u64,
    /// A line of a command.
    pub line_max_bytes: usize,
    /// For a client to log in.
    pub login_timeout_seconds: u64,
    /// For a client to send its next command (RFC 9051 §5.4: at least 30 minutes).
    pub idle_timeout_seconds: u64,
}

impl Default for ImapSettings {
    fn default() -> Self {
        ImapSettings {
            append_max_bytes: 50 * 1024 * 1024,
            line_max_bytes: 64 * 1024,
            login_timeout_seconds: 60,
            idle_timeout_seconds: 1_860,
        }
    }
}

/// POP3.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Pop3Settings {
    /// For a client to log in.
    pub login_timeout_seconds: u64,
    /// For a client to send its next command (RFC 1939 §3: at least 10 minutes).
    pub idle_timeout_seconds: u64,
}

impl Default for Pop3Settings {
    fn default() -> Self {
        Pop3Settings { login_timeout_seconds: 60, idle_timeout_seconds: 600 }
    }
}

impl ImapSettings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// The first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range("imap.line_max_bytes", self.line_max_bytes >= 8_192, "8192 or more (RFC 9051 §4)")?;
        check_range("imap.idle_timeout_seconds", self.idle_timeout_seconds >= 1, "1 or more")
    }
}
