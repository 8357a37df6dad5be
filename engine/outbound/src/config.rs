//! The `[relay]` and `[queue]` sections of the settings file.

use crate::{Error, RelayTarget, RelayTls, Schedule};
use estafette_types::{OutOfRange, TimeSpan, check_range};
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The relay host (smarthost) through which all outgoing mail is sent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct RelaySettings {
    /// The relay host as "host:port". If empty, outgoing mail stays in the queue.
    pub host: String,
    /// The use of TLS: "none", "starttls" (opportunistic), "required" (mandatory STARTTLS) or
    /// "implicit".
    pub tls: RelayTls,
    /// The PEM file with the certificate authorities that are trusted if `tls` is "required" or
    /// "implicit". If empty, the certificate of the relay host is not verified.
    pub ca: PathBuf,
    /// The username for SMTP AUTH. If empty, the node does not authenticate.
    pub username: String,
    /// The password for SMTP AUTH.
    pub password: String,
    /// The maximum number of concurrent connections to the relay host.
    pub max_connections: usize,
}

impl Default for RelaySettings {
    fn default() -> Self {
        RelaySettings {
            host: String::new(),
            tls: RelayTls::StartTls,
            ca: PathBuf::new(),
            username: String::new(),
            password: String::new(),
            max_connections: 20,
        }
    }
}

/// The retry schedule of the delivery queue.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct QueueSettings {
    /// The backoff after the first failed delivery attempt. It doubles with each further attempt.
    /// Minimum: 1s.
    pub min_backoff: TimeSpan,
    /// The maximum backoff between delivery attempts.
    pub max_backoff: TimeSpan,
    /// The time after which an undelivered message is bounced.
    pub lifetime: TimeSpan,
    /// The time after which the sender of an undelivered message receives a delay DSN (RFC 3464). 0
    /// disables these warnings.
    pub delay_warning: TimeSpan,
}

impl Default for QueueSettings {
    fn default() -> Self {
        QueueSettings {
            min_backoff: TimeSpan::minutes(1),
            max_backoff: TimeSpan::hours(2),
            lifetime: TimeSpan::days(5),
            delay_warning: TimeSpan::hours(4),
        }
    }
}

impl QueueSettings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        check_range("queue.min_backoff", self.min_backoff >= TimeSpan::seconds(1), "at least 1s")
    }

    /// Returns the schedule in the form that the sender uses.
    pub fn schedule(&self) -> Schedule {
        Schedule {
            retry_first: self.min_backoff.get(),
            retry_max: self.max_backoff.get(),
            lifetime: self.lifetime.get(),
            delay_warning: Some(self.delay_warning.get()).filter(|delay| !delay.is_zero()),
        }
    }
}

impl RelaySettings {
    /// Checks the settings and the CA file without connecting to the relay host.
    ///
    /// # Errors
    /// As [`RelaySettings::target`] and [`crate::Sender::new`].
    pub fn check(&self) -> Result<(), Error> {
        self.target("localhost")?.map(crate::connection::Relay::new).transpose().map(drop)
    }

    /// Returns the relay host, or `None` if none is set. `hostname` is the name to send in EHLO.
    ///
    /// # Errors
    /// [`Error::RelayPort`] if `host` has no valid port.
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
        target.connections_max = self.max_connections;
        Ok(Some(target))
    }
}
