//! What a stopping node waits for: its load balancer, and the HTTP requests in progress (decision 150).
//!
//! A balancer keeps sending connections until some of its probes have failed. The node cannot see that
//! moment, so it waits for a configured time, but only while its readiness is being probed. A node that
//! leaves the cluster is given the same time before it loses its directory.

use crate::{Channel, NodeId, PeerCall, Peers};
use estafette_directory::NodeState;
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// Probes that are further apart than this do not come from a load balancer.
const PROBE_INTERVAL_MAX: Duration = Duration::from_secs(60);
/// Probing has ended when this many intervals and the margin have passed without a probe.
const MISSED_PROBES: u32 = 2;
const PROBE_MARGIN: Duration = Duration::from_secs(1);

/// Asks a node whether a load balancer probes its readiness.
const IS_PROBED: PeerCall<(), bool> = PeerCall::new("is-probed", Channel::Urgent, Duration::from_secs(1));

/// The state of a node's orderly stop. Use [`crate::Peers::stop`].
#[derive(Default)]
pub struct Stop {
    has_begun: AtomicBool,
    probes: Mutex<Option<Probes>>,
    /// Each awaited request holds a receiver.
    requests: watch::Sender<()>,
    awaits_requests: AtomicBool,
}

/// The latest series of readiness probes.
#[derive(Clone, Copy)]
struct Probes {
    last: Instant,
    /// The longest pause, because several balancers may probe at nearly the same time.
    interval: Option<Duration>,
}

/// Delays the stop of the node until it is dropped.
pub struct RequestGuard {
    _receiver: watch::Receiver<()>,
}

impl Stop {
    /// Whether the node has been told to stop.
    pub fn has_begun(&self) -> bool {
        self.has_begun.load(Ordering::Relaxed)
    }

    /// Records a readiness probe from the network.
    pub fn note_probe(&self) {
        let mut probes = self.probes.lock();
        let series = probes.filter(|probes| probes.last.elapsed() <= PROBE_INTERVAL_MAX);
        let interval = series.and_then(|probes| probes.interval.max(Some(probes.last.elapsed())));
        *probes = Some(Probes { last: Instant::now(), interval });
    }

    /// Waits for `delay`, or until nobody probes the readiness any more.
    #[crate::boxed]
    pub async fn wait_for_balancer(&self, delay: Duration) {
        let latest = Instant::now() + delay;
        while let Some(until) = self.probed_until().map(|until| until.min(latest))
            && until > Instant::now()
        {
            sleep_until(until).await;
        }
    }

    /// The time at which probing counts as ended unless another probe arrives.
    fn probed_until(&self) -> Option<Instant> {
        let Probes { last, interval } = (*self.probes.lock())?;
        Some(last + interval? * MISSED_PROBES + PROBE_MARGIN)
    }

    /// Registers a request. Returns `None` if the node no longer waits for new ones.
    pub fn begin_request(&self) -> Option<RequestGuard> {
        let is_awaited = !self.awaits_requests.load(Ordering::Relaxed);
        is_awaited.then(|| RequestGuard { _receiver: self.requests.subscribe() })
    }

    /// Waits for the requests that are in progress now. The caller must apply a timeout.
    #[crate::boxed]
    pub async fn wait_for_requests(&self) {
        self.awaits_requests.store(true, Ordering::Relaxed);
        self.requests.closed().await;
    }
}

impl Peers {
    /// The state of this node's orderly stop.
    pub fn stop(&self) -> &Stop {
        &self.stop
    }

    /// Makes this node unready, and has it hand over its leaderships. It keeps serving.
    pub fn begin_stop(&self) {
        self.stop.has_begun.store(true, Ordering::Relaxed);
        self.raft.begin_stop();
    }

    /// Whether this node is being removed from the cluster, or has been.
    ///
    /// The caller must not hold the directory's lock.
    pub fn is_leaving(&self) -> bool {
        let directory = self.directory.read();
        // A leader of the control group may still apply its own removal.
        directory.former_node(self.id()).is_some()
            || directory.node(self.id()).is_some_and(|node| node.state == NodeState::Leaving)
    }

    /// Whether a load balancer probes the readiness of `node`. The answer is no if the call fails.
    #[crate::boxed]
    pub async fn is_probed_at(&self, node: NodeId) -> bool {
        matches!(self.call(IS_PROBED, node, &()).await, Ok(true))
    }
}

pub(crate) fn serve(peers: &Arc<Peers>) {
    peers.serve(IS_PROBED, peers, |peers, _, ()| async move {
        peers.stop.probed_until().is_some_and(|until| until > Instant::now())
    });
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures_util::FutureExt;
    use tokio::time::sleep;

    /// Returns the seconds for which a node waits that is probed every 2 s, `before` and `after` times.
    async fn waits(before: u32, pause_seconds: u64, after: u32) -> u64 {
        let stop = Stop::default();
        let probe = async |count| {
            for _ in 0..count {
                sleep(Duration::from_secs(2)).await;
                stop.note_probe();
                stop.note_probe();
            }
        };
        probe(before).await;
        sleep(Duration::from_secs(pause_seconds)).await;
        let began = Instant::now();
        let wait = stop.wait_for_balancer(Duration::from_secs(10)).map(|()| began.elapsed().as_secs());
        tokio::join!(wait, probe(after)).0
    }

    #[tokio::test(start_paused = true)]
    async fn the_delay_lasts_only_while_a_balancer_probes() {
        assert_eq!(waits(0, 0, 0).await, 0);
        assert_eq!(waits(3, 30, 0).await, 0);
        assert_eq!(waits(3, 0, 0).await, 5);
        assert_eq!(waits(3, 0, 20).await, 10);
    }

    #[tokio::test]
    async fn only_earlier_requests_are_awaited() {
        let stop = Stop::default();
        let request = stop.begin_request();
        assert!(stop.wait_for_requests().now_or_never().is_none());
        let _later = stop.begin_request();
        drop(request);
        assert!(stop.wait_for_requests().now_or_never().is_some());
    }
}
