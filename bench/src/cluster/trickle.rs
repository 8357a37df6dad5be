//! A steady, low rate of deliveries from several clients, which reconnect after a failure.
//!
//! Each client follows a fixed schedule regardless of earlier outcomes, and has at most one message
//! in flight.

use crate::error::BenchError;
use crate::load::DeliverySession;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval_at, sleep, timeout};

/// The timeout after which a client tries another node. It exceeds a node's timeout for finding a
/// leader.
const PATIENCE: Duration = Duration::from_secs(12);
/// The delay after a failed session.
const FAILED_PAUSE: Duration = Duration::from_millis(20);

/// The parameters of the load.
#[derive(Clone, Debug)]
pub(super) struct Flow {
    /// LMTP addresses, as host:port.
    pub(super) doors: Vec<String>,
    /// Recipients, used round-robin.
    pub(super) recipients: Vec<String>,
    /// The interval between deliveries across all clients.
    pub(super) every: Duration,
    pub(super) clients: u32,
    /// The message size.
    pub(super) bytes: usize,
}

/// A delivery that was acknowledged.
#[derive(Clone, Copy, Debug)]
pub(super) struct Delivered {
    pub(super) at: Instant,
    pub(super) took: Duration,
}

/// The outcomes so far.
#[derive(Debug, Default)]
struct Seen {
    delivered: Vec<Delivered>,
    failed: usize,
}

impl Seen {
    /// Records the latency of an attempt, or a failure for `None`.
    fn note(&mut self, took: Option<Duration>) {
        match took {
            Some(took) => self.delivered.push(Delivered { at: Instant::now(), took }),
            None => self.failed += 1,
        }
    }
}

/// A running load.
pub(super) struct Trickle {
    stop: Arc<AtomicBool>,
    seen: Arc<Mutex<Seen>>,
    clients: JoinSet<()>,
}

impl Trickle {
    pub(super) fn start(flow: Flow) -> Trickle {
        let stop = Arc::<AtomicBool>::default();
        let seen = Arc::<Mutex<Seen>>::default();
        let mut clients = JoinSet::new();
        for number in 0..flow.clients {
            clients.spawn(client(flow.clone(), number, Arc::clone(&stop), Arc::clone(&seen)));
        }
        Trickle { stop, seen, clients }
    }

    /// Stops the load. Returns the acknowledged deliveries in order, and the number of failures.
    pub(super) async fn stop(mut self) -> Result<(Vec<Delivered>, usize), BenchError> {
        self.stop.store(true, Ordering::Relaxed);
        while let Some(ended) = self.clients.join_next().await {
            ended?;
        }
        let mut seen = self.seen.lock().unwrap_or_else(PoisonError::into_inner);
        let mut delivered = std::mem::take(&mut seen.delivered);
        delivered.sort_unstable_by_key(|delivered| delivered.at);
        Ok((delivered, seen.failed))
    }
}

/// One client, until it is stopped.
async fn client(flow: Flow, number: u32, stop: Arc<AtomicBool>, seen: Arc<Mutex<Seen>>) {
    let first = tokio::time::Instant::now() + flow.every * number;
    let mut due = interval_at(first, (flow.every * flow.clients).max(Duration::from_millis(1)));
    due.set_missed_tick_behavior(MissedTickBehavior::Delay);
    let mut delivery_session = None;
    let mut turn = number as usize;
    let mut door = number as usize;
    while !stop.load(Ordering::Relaxed) {
        due.tick().await;
        let recipient = nth(&flow.recipients, turn);
        let result =
            timeout(PATIENCE, deliver(&mut delivery_session, nth(&flow.doors, door), recipient, &flow)).await;
        let took = result.ok().and_then(Result::ok);
        seen.lock().unwrap_or_else(PoisonError::into_inner).note(took);
        if took.is_some() {
            turn += flow.clients as usize;
        } else {
            delivery_session = None;
            door += 1;
            due.reset_immediately();
            sleep(FAILED_PAUSE).await;
        }
    }
}

/// Indexes a list cyclically.
fn nth(list: &[String], at: usize) -> &str {
    list.get(at % list.len().max(1)).map(String::as_str).unwrap_or_default()
}

async fn deliver(
    delivery_session: &mut Option<DeliverySession>,
    door: &str,
    recipient: &str,
    flow: &Flow,
) -> Result<Duration, BenchError> {
    let began = Instant::now();
    let mut open = match delivery_session.take() {
        Some(open) => open,
        None => DeliverySession::open(door, 0).await?,
    };
    open.deliver(recipient, flow.bytes).await?;
    *delivery_session = Some(open);
    Ok(began.elapsed())
}
