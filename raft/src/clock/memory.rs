//! What a node remembers about its clock across a restart.
//!
//! Within one boot of the machine, its uptime measures the downtime of the node exactly. Across a
//! reboot nothing does, so a gap of up to [`DOWNTIME_MAX_MS`] is taken for downtime.

use std::io;
use std::path::Path;

use estafette_record::{Decode, Encode};

use super::TOLERANCE_MS;
use super::estimate::{DOWNTIME_MAX_MS, Estimate, Reading, Sample};

/// The name of the file in the store's directory.
const FILE: &str = "clock";
const NEW_FILE: &str = "clock.new";

/// One boot of the machine, and the milliseconds since it.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(super) struct Boot {
    #[n(0)] pub(super) id: String,
    #[n(1)] pub(super) uptime_ms: i64,
}

impl Boot {
    /// Asks the kernel. Returns `None` if `/proc` is hidden.
    pub(super) fn current() -> Option<Boot> {
        let id = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
        let uptime = std::fs::read_to_string("/proc/uptime").ok()?;
        let seconds: i64 = uptime.split_once('.')?.0.parse().ok()?;
        Some(Boot { id, uptime_ms: seconds.saturating_mul(1000) })
    }
}

/// The state of the clock at one moment, in milliseconds.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(super) struct Memory {
    #[n(0)] boot: Option<Boot>,
    #[n(1)] wall_ms: i64,
    /// How long the wall clock had run without a jump.
    #[n(2)] steady_ms: i64,
    #[n(3)] trusted_ms: i64,
    /// See [`Estimate::downtime_ms`].
    #[n(4)] downtime_ms: i64,
}

impl Memory {
    pub(super) fn of(estimate: &Estimate, now: Reading, boot: Option<Boot>) -> Memory {
        Memory {
            boot,
            wall_ms: estimate.own.origin_ms.saturating_add(now.monotonic_ms),
            steady_ms: now.monotonic_ms.saturating_sub(estimate.own.at_ms),
            trusted_ms: estimate.trusted.origin_ms.saturating_add(now.monotonic_ms),
            downtime_ms: estimate.downtime_ms,
        }
    }

    /// Returns the estimate of a node that starts at `now`.
    pub(super) fn recall(&self, now: Reading, boot: Option<&Boot>) -> Estimate {
        let same_boot = self.boot.as_ref().zip(boot).filter(|(then, boot)| then.id == boot.id);
        let elapsed_ms = same_boot.map(|(then, boot)| boot.uptime_ms.saturating_sub(then.uptime_ms));
        let (known_ms, unknown_ms) = match elapsed_ms {
            Some(elapsed_ms @ 0..) => (elapsed_ms, 0),
            _ => (0, DOWNTIME_MAX_MS),
        };
        let mut estimate = Estimate::new(now);
        let origin_ms = self.trusted_ms.saturating_add(known_ms).saturating_sub(now.monotonic_ms);
        estimate.trusted = Sample { origin_ms, at_ms: now.monotonic_ms };
        estimate.downtime_ms = self.downtime_ms.clamp(unknown_ms, DOWNTIME_MAX_MS);
        // Restarts must not prolong the day that a clock has to run after a jump.
        let gap_ms = now.wall_ms.saturating_sub(self.wall_ms).saturating_sub(known_ms);
        if gap_ms.abs_diff(gap_ms.clamp(0, unknown_ms)) <= TOLERANCE_MS {
            estimate.own.at_ms = now.monotonic_ms.saturating_sub(self.steady_ms).saturating_sub(known_ms);
        }
        estimate
    }

    /// Reads the file in `dir`. A node without an intact one believes its clock.
    pub(super) fn read(dir: &Path) -> Option<Memory> {
        estafette_record::decode(&std::fs::read(dir.join(FILE)).ok()?).ok()
    }

    /// Replaces the file in `dir`. It is not synced, because an older version serves as well.
    pub(super) fn write(&self, dir: &Path) -> io::Result<()> {
        std::fs::write(dir.join(NEW_FILE), estafette_record::encode(self))?;
        std::fs::rename(dir.join(NEW_FILE), dir.join(FILE))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_keeps_its_format() {
        let boot = Some(Boot { id: "b".into(), uptime_ms: 1 });
        let memory = Memory { boot, wall_ms: 2, steady_ms: 3, trusted_ms: 4, downtime_ms: 5 };
        assert_eq!(estafette_record::encode(&memory), b"\x85\x82\x61b\x01\x02\x03\x04\x05");
    }
}
