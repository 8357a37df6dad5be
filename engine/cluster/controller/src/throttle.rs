//! Rate limits in bytes per second, for blob repair and shard moves.

use parking_lot::Mutex;
use std::time::Duration;
use tokio::time::Instant;

/// The longest sleep before the rate limit is read again.
const SLEEP_MAX: Duration = Duration::from_millis(200);
/// The idle time that may be made up for, which covers an fsync or a late timer.
const CREDIT: Duration = Duration::from_millis(50);

/// A rate limit shared by concurrent transfers. It spreads their requests evenly over time.
#[derive(Debug)]
pub(crate) struct Throttle {
    /// Bytes per second.
    rate: u64,
    /// The time at which all bytes so far are within the limit.
    paid_at: Mutex<Instant>,
}

impl Throttle {
    pub(crate) fn new(rate: u64) -> Throttle {
        Throttle { rate, paid_at: Mutex::new(Instant::now()) }
    }

    /// Accounts for `bytes`, and returns the earliest time of the next request.
    pub(crate) fn after(&self, bytes: u64) -> Instant {
        let now = Instant::now();
        let mut paid_at = self.paid_at.lock();
        let since = now.checked_sub(CREDIT).map_or(now, |earliest| earliest.max(*paid_at));
        *paid_at = since + time_of(bytes, self.rate).unwrap_or_default();
        *paid_at
    }
}

/// The time that `bytes` take at `rate` bytes per second; `None` if the rate is 0.
fn time_of(bytes: u64, rate: u64) -> Option<Duration> {
    bytes.saturating_mul(1_000_000).checked_div(rate).map(Duration::from_micros)
}

/// The next sleep for `bytes` at `rate` bytes per second, and the bytes that it covers. `None` if
/// the remainder is too small to sleep for.
pub(crate) fn pay(bytes: u64, rate: u64) -> Option<(Duration, u64)> {
    let pause = time_of(bytes, rate)?.min(SLEEP_MAX);
    let paid = u128::from(rate).saturating_mul(pause.as_micros()) / 1_000_000;
    let paid = u64::try_from(paid).unwrap_or(u64::MAX);
    (!pause.is_zero()).then_some((pause, paid.max(1)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_burst_is_spread_over_time() {
        let throttle = Throttle::new(1_000_000);
        let began = Instant::now();
        tokio::time::sleep(Duration::from_secs(9)).await;
        for turn in 1..=4 {
            let made_up = began + Duration::from_secs(9) - CREDIT;
            assert_eq!(throttle.after(30_000), made_up + turn * Duration::from_millis(30));
        }
        tokio::time::sleep(Duration::from_millis(80)).await;
        assert_eq!(throttle.after(10_000), Instant::now(), "10 of 10 ms that were not used");
    }

    #[test]
    fn tiny_remainders_are_not_slept_for() {
        let mib = 1024 * 1024;
        assert_eq!(pay(mib, mib), Some((SLEEP_MAX, mib / 5)));
        assert_eq!(pay(200, 200 * mib), None);
        assert_eq!(pay(0, mib), None);
        for rate in [1024, 4096 * 1024, 16 * 1024 * mib] {
            let mut rest = 256 * 1024_u64;
            let mut pauses = 0;
            while let Some((_, paid)) = pay(rest, rate) {
                rest = rest.saturating_sub(paid);
                pauses += 1;
            }
            assert!(pauses <= 6 * 256 * 1024 / rate + 2, "{pauses} pauses at {rate}");
        }
    }
}
