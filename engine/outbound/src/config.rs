//! The `[relay]` and `[queue]` sections of the settings file.

use crate::{Error, RelayTarget, RelayTls, Schedule};
use estafette_types::{OutOfRange, check_range};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;
use std::time::Duration;

/// Where mail for other servers goes.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RelaySettings {
    /// `host:port` of the server that takes it; empty: it waits in the queue.
    pub host: String,
    /// `none`, `starttls` (if offered), `required` (STARTTLS) or `implicit`.
    pub tls: RelayTls,
    /// PEM file of the authorities trusted under `required` and `implicit`; empty: any certificate is taken.
    pub ca: PathBuf,
    /// Login name; empty for none.
    pub username: String,
    /// Password.
    pub password: String,
    /// Connections at the same time.
    pub connections_max: usize,
}

impl Default for RelaySettings {
    fn default() -> Self {
        RelaySettings {
            host: String::new(),
            tls: RelayTls::StartTls,
            ca: PathBuf::new(),
            username: String::new(),
            password: String::new(),
            connections_max: 20,
        }
    }
}

/// The queue of mail for other servers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct QueueSettings {
    /// The pause after a first failed attempt; it doubles with each further one.
    pub retry_first_seconds: u64,
    /// The longest pause between two attempts.
    pub retry_max_seconds: u64,
    /// After this a message that could not be sent is returned to its sender.
    pub lifetime_seconds: u64,
    /// After this the sender is told that the message is late; 0 for never.
    pub delay_notice_seconds: u64,
}

impl Default for QueueSettings {
    fn default() -> Self {
        QueueSettings {
            retry_first_seconds: 60,
            retry_max_seconds: 7_200,
            lifetime_seconds: 5 * 86_400,
            delay_notice_seconds: 4 * 3_600,
        }
    }
}

impl QueueSettings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// The first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range("queue.retry_first_seconds", self.retry_first_seconds >= 1, "1 or more")
    }

    /// The retry schedule.
    pub fn schedule(&self) -> Schedule {
        let seconds = Duration::from_secs;
        Schedule {
            retry_first: seconds(self.retry_first_seconds),
            retry_max: seconds(self.retry_max_seconds),
            lifetime: seconds(self.lifetime_seconds),
            delay_notice: Some(seconds(self.delay_notice_seconds)).filter(|delay| !delay.is_zero()),
        }
    }
}

impl RelaySettings {
    /// The relay, which is greeted with `hostname`; `None` if none is set.
    ///
    /// # Errors
    /// [`Error::RelayPort`].
    pub fn target(&self, hostname: &str) -> Result<Option<RelayTarget>, Error> {
        if self.host.is_empty() {
            return Ok(None);
        }
        let no_port = || Error::RelayPort(self.host.clone());
        let (host, port) = self.host.rsplit_once(':').ok_or_else(no_port)?;
        let host = host.trim_start_matches('[').trim_end_matches(']');
        let mut target = RelayTarget::new(host, port.parse().map_err(|_| no_port())?, hostname);
        target.tls = self.tls;
        target.authorities = Some(self.ca.clone()).filter(|path| !path.as_os_str().is_empty());
        target.login =
            Some((self.username.clone(), self.password.clone())).filter(|(user, _)| !user.is_empty());
        target.connections_max = self.connections_max;
        Ok(Some(target))
    }
}
