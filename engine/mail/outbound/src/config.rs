//! The `[queue]` section of the settings file.

use crate::Schedule;
use estafette_types::{TimeSpan, settings};

settings! {
    /// The retry schedule of the delivery queue.
    #[section("queue")]
    pub struct QueueSettings {
        /// The backoff after the first failed delivery attempt. It doubles with each further attempt.
        #[scope(Cluster), at_least(TimeSpan::seconds(1))]
        pub min_backoff: TimeSpan = TimeSpan::minutes(1),
        /// The maximum backoff between delivery attempts.
        #[scope(Cluster)]
        pub max_backoff: TimeSpan = TimeSpan::hours(2),
        /// The time after which an undelivered message is bounced.
        #[scope(Cluster)]
        pub lifetime: TimeSpan = TimeSpan::days(5),
        /// The time after which the sender of an undelivered message receives a delay DSN (RFC 3464). 0
        /// disables these warnings.
        #[scope(Cluster)]
        pub delay_warning: TimeSpan = TimeSpan::hours(4),
    }
}

impl QueueSettings {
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
