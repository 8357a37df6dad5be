//! Puts right a group whose time has run ahead. Nothing else makes the time of a log go back.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use super::TOLERANCE_MS;
use crate::containment::Directive;
use crate::types::{Commands, EntryData};
use crate::{Error, Group};

/// How long one step may take to be committed and applied.
const STEP_TIMEOUT: Duration = Duration::from_secs(55);
/// The response to a step after which rows remain to be redated.
pub(crate) const MORE: &[u8] = &[1];

/// Whether a log's time is later than the difference between two good clocks explains.
pub(crate) fn is_ahead(log_ms: u64, now_ms: u64) -> bool {
    log_ms.saturating_sub(now_ms) > TOLERANCE_MS
}

impl Group {
    /// Returns the log's time on this replica, in milliseconds since the Unix epoch.
    #[must_use]
    pub fn time_ms(&self) -> u64 {
        self.0.shared.time_ms.load(Ordering::Relaxed)
    }

    /// Returns the time on which this node may destroy data; see [`crate::Clock::confirmed_ms`].
    #[must_use]
    pub fn confirmed_time_ms(&self) -> Option<u64> {
        self.0.client.clock.confirmed_ms()
    }

    /// Returns the milliseconds by which the log's time is ahead. `None` if it is not, or if this node's
    /// own time is in doubt.
    #[must_use]
    pub fn time_ahead_ms(&self) -> Option<u64> {
        let log_ms = self.time_ms();
        let now_ms = self.confirmed_time_ms()?;
        is_ahead(log_ms, now_ms).then(|| log_ms - now_ms)
    }

    /// Sets a log's time that is ahead back to the present, and lets the state machine redate some of
    /// its rows ([`crate::Machine::rewind`]). Returns whether the call must be repeated for more rows.
    ///
    /// This node must be the leader, and cluster format 4 must be active.
    ///
    /// # Errors
    /// [`Error::Declined`] if this node's time is in doubt or the group is stalled; [`Error::NotLeader`];
    /// [`Error::Interrupted`] if the outcome is unknown.
    #[crate::boxed]
    pub async fn rewind_time(&self) -> Result<bool, Error> {
        let group = self.id();
        let declined = |reason| Error::Declined { group, reason };
        let time_ms = self.confirmed_time_ms().ok_or(declined("the clock of its leader is not confirmed"))?;
        if self.0.shared.containment.is_stalled() {
            return Err(declined("the group is stalled at a failed command; resolve that first"));
        }
        let commands = Commands { time_ms, ..Commands::of_directive(Directive::Rewind) };
        let data = EntryData { commands: Arc::new(commands), blobs: Vec::new() };
        match tokio::time::timeout(STEP_TIMEOUT, Box::pin(self.0.raft.client_write(data))).await {
            Ok(Ok(response)) => Ok(response.data.0.iter().flatten().any(|bytes| **bytes == *MORE)),
            Ok(Err(error)) if error.forward_to_leader().is_some() => {
                Err(Error::NotLeader { group, leader: None })
            }
            _ => Err(Error::Interrupted { group }),
        }
    }
}
