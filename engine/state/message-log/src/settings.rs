//! The `[message_log]` section of the settings.

use crate::day_of;
use estafette_types::{TimeSpan, settings};

settings! {
    /// The record of what happened to each message, and the statistics that are derived from it.
    #[section("message_log")]
    pub struct Settings {
        /// How long the history of a message is kept for `estafette trace`.
        #[scope(Cluster), between(TimeSpan::days(1), TimeSpan::days(3650))]
        pub retention: TimeSpan = TimeSpan::days(30),
        /// How long the daily counters are kept for `estafette stats`.
        #[scope(Cluster), between(TimeSpan::days(1), TimeSpan::days(3650))]
        pub statistics_retention: TimeSpan = TimeSpan::days(400),
        /// The number of rejected or deferred recipients that this node records in an hour. One client
        /// may use a tenth of it. Further rejections appear only in the server's log.
        #[scope(Cluster), at_most(10_000_000)]
        pub max_rejections_per_hour: u64 = 20_000,
    }
}

impl Settings {
    /// The time of the oldest message that is kept, in ms since 1970.
    pub fn oldest_ms(&self, now_ms: u64) -> u64 {
        now_ms.saturating_sub(self.retention.millis())
    }

    /// The oldest day whose counters are kept.
    pub fn oldest_counters_day(&self, now_ms: u64) -> u32 {
        day_of(now_ms.saturating_sub(self.statistics_retention.millis()))
    }
}
