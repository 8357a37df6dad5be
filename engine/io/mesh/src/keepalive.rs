//! Detects a dead peer on a connection.
//!
//! Only an action of the peer counts as activity: bytes arrived, or a blocked write made progress.
//! A write that the local kernel merely buffered does not count.

use crate::connection::ConnectionParams;
use crate::frame::Kind;
use crate::outgoing::Outgoing;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::time::{Instant, MissedTickBehavior, interval_at};

/// The keepalive state that the read loop and the write loop share.
pub(crate) struct Keepalive {
    began: Instant,
    /// Nanoseconds since `began`.
    last_activity: AtomicU64,
    /// The arrival of the peer's last ping, in the same unit.
    last_pinged: AtomicU64,
    ping: AtomicU64,
    ping_sent: AtomicU64,
}

impl Keepalive {
    pub(crate) fn new() -> Keepalive {
        let zero = AtomicU64::default;
        Keepalive {
            began: Instant::now(),
            last_activity: zero(),
            last_pinged: zero(),
            ping: zero(),
            ping_sent: zero(),
        }
    }

    fn now(&self) -> u64 {
        u64::try_from(self.began.elapsed().as_nanos()).unwrap_or(u64::MAX)
    }

    pub(crate) fn record_activity(&self) {
        self.last_activity.store(self.now(), Ordering::Relaxed);
    }

    pub(crate) fn record_ping(&self) {
        self.last_pinged.store(self.now(), Ordering::Relaxed);
    }

    fn since(&self, event: &AtomicU64) -> Duration {
        Duration::from_nanos(self.now().saturating_sub(event.load(Ordering::Relaxed)))
    }

    fn ping(&self) -> Outgoing {
        let number = self.ping.fetch_add(1, Ordering::Relaxed) + 1;
        self.ping_sent.store(self.now(), Ordering::Relaxed);
        Outgoing::bare(Kind::Ping, number)
    }

    /// Returns the round-trip time in nanoseconds if `number` belongs to the latest ping.
    pub(crate) fn pong(&self, number: u64) -> Option<u64> {
        let is_last = self.ping.load(Ordering::Relaxed) == number;
        is_last.then(|| self.now().saturating_sub(self.ping_sent.load(Ordering::Relaxed)).max(1))
    }

    /// Sends pings, and returns a reason once the peer has been silent for too long. The client
    /// pings at every interval, the server only while no ping arrives. On a slow link, the client's
    /// pings wait behind its large frames, and it would otherwise hear nothing.
    pub(crate) async fn watch(&self, out: &mpsc::Sender<Outgoing>, params: &ConnectionParams) -> String {
        let every = Duration::from_millis(params.channel.keepalive_ms.max(1));
        let silent_max = Duration::from_millis(params.channel.silent_max_ms);
        let mut ticks = interval_at(params.keepalive_origin.unwrap_or(self.began), every);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
        let mut last_tick = Instant::now();
        let mut resumed_at = last_tick;
        loop {
            ticks.tick().await;
            // If this process was suspended, input from the peer may be waiting unread.
            if last_tick.elapsed() > every * 2 {
                resumed_at = Instant::now();
            }
            last_tick = Instant::now();
            let silent_for = self.since(&self.last_activity);
            if silent_for > silent_max && resumed_at.elapsed() >= every {
                return format!("keepalive timeout: no activity for {} ms", silent_for.as_millis());
            }
            if params.is_client || self.since(&self.last_pinged) >= every {
                // If the queue is full, the queued frames will provoke a response anyway.
                _ = out.try_send(self.ping());
            }
        }
    }
}
