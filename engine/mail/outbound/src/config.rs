//! The `[queue]` section of the settings file.

use crate::Schedule;
use estafette_types::{OutOfRange, TimeSpan, check_range};
use serde::{Deserialize, Serialize};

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
