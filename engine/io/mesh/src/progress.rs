//! The timeout of a call, which starts again whenever its transfer advances.
//!
//! A request advances while it, or a frame ahead of it, is being written to a connection that accepts
//! data more slowly than it is offered. The caller may know of further progress. No call lasts longer
//! than [`crate::Settings::transfer_max_ms`].

use parking_lot::Mutex;
use std::pin::pin;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// The interval at which a waiting call reports its progress.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// The time at which a transfer last advanced, if it has. Its calls read the time, and renew it.
pub type Progress = watch::Sender<Option<Instant>>;

/// The time at which a blocked write of a connection last continued.
#[derive(Default)]
pub(crate) struct WriteProgress(Mutex<Option<Instant>>);

impl WriteProgress {
    pub(crate) fn record(&self) {
        *self.0.lock() = Some(Instant::now());
    }

    pub(crate) fn latest(&self) -> Option<Instant> {
        *self.0.lock()
    }
}

/// The timeout of one call.
pub(crate) struct CallTimer {
    began: Instant,
    timeout: Duration,
    longest: Duration,
    transfer: Option<Progress>,
}

impl CallTimer {
    /// Starts the timer. `transfer` is the larger transfer to which the call belongs, if any.
    pub(crate) fn start(timeout: Duration, longest: Duration, transfer: Option<Progress>) -> CallTimer {
        CallTimer { began: Instant::now(), timeout, longest: longest.max(timeout), transfer }
    }

    /// Returns the time at which the call ends if nothing advances.
    pub(crate) fn first_deadline(&self) -> Instant {
        self.began + self.timeout
    }

    /// Awaits one step of the call; `None` if the call times out. `advanced_at` returns the time at
    /// which the request last advanced.
    pub(crate) async fn run<T>(
        &self,
        step: impl Future<Output = T>,
        advanced_at: impl Fn() -> Option<Instant>,
    ) -> Option<T> {
        let mut step = pin!(step);
        let mut deadline = self.first_deadline();
        loop {
            if let Ok(value) = timeout_at(deadline.min(Instant::now() + REPORT_INTERVAL), &mut step).await {
                return Some(value);
            }
            let latest = self.share(advanced_at()).unwrap_or(self.began).max(self.began);
            deadline = (latest + self.timeout).min(self.began + self.longest);
            if Instant::now() >= deadline {
                return None;
            }
        }
    }

    /// Adds the progress of the request to that of its transfer, and returns the later time.
    fn share(&self, own: Option<Instant>) -> Option<Instant> {
        let Some(transfer) = &self.transfer else { return own };
        transfer.send_modify(|latest| *latest = own.max(*latest));
        *transfer.borrow()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::pending;

    const TIMEOUT: Duration = Duration::from_secs(10);
    const LONGEST: Duration = Duration::from_secs(100);

    /// Returns the seconds after which a call ends whose request advances for `seconds`.
    async fn lasts(seconds: u64, transfer: Option<Progress>) -> u64 {
        let began = Instant::now();
        let advanced_at = || Some(Instant::now().min(began + Duration::from_secs(seconds)));
        CallTimer::start(TIMEOUT, LONGEST, transfer).run(pending::<()>(), advanced_at).await;
        began.elapsed().as_secs()
    }

    #[tokio::test(start_paused = true)]
    async fn the_timeout_counts_from_the_last_progress_up_to_a_limit() {
        assert_eq!(lasts(0, None).await, 10);
        assert_eq!(lasts(35, None).await, 45);
        assert_eq!(lasts(1000, None).await, 100);
    }

    #[tokio::test(start_paused = true)]
    async fn the_calls_of_a_transfer_share_their_progress() {
        let transfer = Progress::new(None);
        let both = tokio::join!(lasts(0, Some(transfer.clone())), lasts(35, Some(transfer)));
        assert_eq!(both, (45, 45));
    }
}
