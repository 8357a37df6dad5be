//! The `[message_log]` section of the settings.

use crate::day_of;
use estafette_types::{OutOfRange, TimeSpan, check_range};
use serde::{Deserialize, Serialize};

/// The message log and the daily statistics.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Settings {
    /// How long the history of a message is kept for `estafette trace`. Range: 1d to 3650d.
    pub retention: TimeSpan,
    /// How long the daily counters are kept for `estafette stats`. Range: 1d to 3650d.
    pub statistics_retention: TimeSpan,
    /// The number of rejected or deferred recipients that this node records in an hour. One client
    /// may use a tenth of it. Further rejections appear only in the server's log. Range: 0 to 10000000.
    pub max_rejections_per_hour: u64,
}

impl Default for Settings {
    fn default() -> Settings {
        Settings {
            retention: TimeSpan::days(30),
            statistics_retention: TimeSpan::days(400),
            max_rejections_per_hour: 20_000,
        }
    }
}

impl Settings {
    /// Checks the ranges of all values.
    ///
    /// # Errors
    /// [`OutOfRange`] for the first setting that is out of range.
    pub fn validate(&self) -> Result<(), OutOfRange> {
        let range = TimeSpan::days(1)..=TimeSpan::days(3650);
        let text = "between 1d and 3650d";
        check_range("message_log.retention", range.contains(&self.retention), text)?;
        check_range("message_log.statistics_retention", range.contains(&self.statistics_retention), text)?;
        let is_bounded = self.max_rejections_per_hour <= 10_000_000;
        check_range("message_log.max_rejections_per_hour", is_bounded, "at most 10000000")
    }

    /// The time of the oldest message that is kept, in ms since 1970.
    pub fn oldest_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.retention.millis())
    }

    /// The oldest day whose counters are kept.
    pub fn oldest_counters_day(&self, now_ms: u64) -> u32 {
        day_of(now_ms.saturating_sub(self.statistics_retention.millis()))
    }
}
