//! The `[smtp]` section of the settings.

use estafette_types::{OutOfRange, check_range};
use serde::{Deserialize, Serialize};

/// SMTP, submission and LMTP.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// The largest message taken on any of the ports.
    pub message_max_bytes: u64,
    /// Recipients of one message.
    pub recipients_max: usize,
    /// Messages of one connection.
    pub messages_max: usize,
    /// The header of a message.
    pub header_max_bytes: usize,
    /// For a client to send its next command.
    pub command_timeout_seconds: u64,
    /// For a client to send the next part of a message.
    pub data_timeout_seconds: u64,
    /// Bytes a second with which a message has to come on the whole; the time-out comes on top.
    pub data_rate_min: u32,
    /// Hops (Received fields) after which a message is taken to loop.
    pub hops_max: usize,
    /// `user+detail@` reaches `user@`; the character between, empty for none.
    pub detail_separator: String,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            message_max_bytes: 50 * 1024 * 1024,
            recipients_max: 1_000,
            messages_max: 10_000,
            header_max_bytes: 1024 * 1024,
            command_timeout_seconds: 300,
            data_timeout_seconds: 300,
            data_rate_min: 512,
            hops_max: 50,
            detail_separator: "+".to_owned(),
        }
    }
}

impl Settings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// The first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range("smtp.recipients_max", self.recipients_max >= 100, "100 or more (RFC 5321 §4.5.3.1.8)")?;
        check_range("smtp.message_max_bytes", self.message_max_bytes >= 65_536, "65536 or more")?;
        check_range(
            "smtp.detail_separator",
            self.detail_separator.chars().count() <= 1,
            "one character or none",
        )
    }
}
