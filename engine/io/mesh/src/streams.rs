//! The registry of a node's incoming and outgoing streams. It limits their number and can abort
//! them.
//!
//! A stream stays registered until it is dropped, so aborting a peer's streams reaches all of them.
//! The owner of an aborted stream is woken, and its next read or write fails.

use crate::NodeName;
use crate::meters::StreamMeters;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::io;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The side that opened a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Side {
    /// This node opened the stream.
    Outbound,
    /// The peer opened the stream.
    Inbound,
}

/// The open streams of a node.
pub(crate) struct Streams {
    outbound: Arc<Semaphore>,
    inbound: Arc<Semaphore>,
    open: Mutex<Open>,
}

#[derive(Default)]
struct Open {
    last: u64,
    ended: Option<Arc<str>>,
    abort_signals: BTreeMap<(NodeName, u64), (Side, Arc<AbortSignal>)>,
}

impl Streams {
    pub(crate) fn new(max: usize) -> Arc<Streams> {
        let semaphore = || Arc::new(Semaphore::new(max.min(Semaphore::MAX_PERMITS)));
        Arc::new(Streams { outbound: semaphore(), inbound: semaphore(), open: Mutex::default() })
    }

    /// Reserves a slot for a stream with `peer`, or returns the reason why there is none.
    pub(crate) fn enter(self: &Arc<Self>, peer: NodeName, side: Side) -> Result<Slot, Arc<str>> {
        let slots = match side {
            Side::Outbound => &self.outbound,
            Side::Inbound => &self.inbound,
        };
        let permit = Arc::clone(slots).try_acquire_owned();
        let permit = permit.map_err(|_| Arc::from("too many streams between nodes"))?;
        let abort_signal = Arc::new(AbortSignal::default());
        let mut open = self.open.lock();
        if let Some(reason) = &open.ended {
            return Err(Arc::clone(reason));
        }
        open.last += 1;
        let number = open.last;
        open.abort_signals.insert((peer, number), (side, Arc::clone(&abort_signal)));
        drop(open);
        let meters = StreamMeters::new(peer, side);
        Ok(Slot { streams: Arc::clone(self), peer, number, abort_signal, meters, _permit: permit })
    }

    /// Aborts all streams with `peer`.
    pub(crate) fn abort_peer(&self, peer: NodeName, reason: &Arc<str>) {
        self.abort_where(peer, |_| true, reason);
    }

    /// Aborts the streams with `peer` that a selected side has opened, and returns their number.
    pub(crate) fn abort_where(&self, peer: NodeName, selects: fn(Side) -> bool, reason: &Arc<str>) -> usize {
        let abort_signals: Vec<Arc<AbortSignal>> = {
            let open = self.open.lock();
            open.abort_signals
                .range((peer, 0)..=(peer, u64::MAX))
                .filter(|(_, (side, _))| selects(*side))
                .map(|(_, (_, abort_signal))| Arc::clone(abort_signal))
                .collect()
        };
        // Abort outside the lock, because a woken owner may drop its stream immediately.
        abort_signals.iter().for_each(|abort_signal| abort_signal.abort(reason));
        abort_signals.len()
    }

    /// Aborts all streams and rejects new ones.
    pub(crate) fn end(&self, reason: &Arc<str>) {
        let abort_signals = {
            let mut open = self.open.lock();
            open.ended.get_or_insert_with(|| Arc::clone(reason));
            std::mem::take(&mut open.abort_signals)
        };
        abort_signals.values().for_each(|(_, abort_signal)| abort_signal.abort(reason));
    }
}

/// The registration of a stream, removed on drop.
pub(crate) struct Slot {
    streams: Arc<Streams>,
    peer: NodeName,
    number: u64,
    pub(crate) abort_signal: Arc<AbortSignal>,
    pub(crate) meters: StreamMeters,
    _permit: OwnedSemaphorePermit,
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.streams.open.lock().abort_signals.remove(&(self.peer, self.number));
    }
}

/// Aborts a stream from outside the task that owns it.
#[derive(Default)]
pub(crate) struct AbortSignal(Mutex<Ends>);

#[derive(Default)]
struct Ends {
    aborted: Option<Arc<str>>,
    wakers: [Option<Waker>; 3],
}

/// Identifies a waiter on an [`AbortSignal`]. Each has its own waker.
#[derive(Clone, Copy, Debug)]
pub(crate) enum WakerSlot {
    /// The task that reads.
    Reading = 0,
    /// The task that writes.
    Writing = 1,
    /// The task that waits in [`AbortSignal::aborted`].
    Holding = 2,
}

impl AbortSignal {
    fn abort(&self, reason: &Arc<str>) {
        let mut ends = self.0.lock();
        ends.aborted.get_or_insert_with(|| Arc::clone(reason));
        let wakers = std::mem::take(&mut ends.wakers);
        drop(ends);
        wakers.into_iter().flatten().for_each(Waker::wake);
    }

    fn poll(&self, at: WakerSlot, context: &Context<'_>) -> Option<Arc<str>> {
        let mut ends = self.0.lock();
        if ends.aborted.is_none()
            && let Some(slot) = ends.wakers.get_mut(at as usize)
            && !slot.as_ref().is_some_and(|waker| waker.will_wake(context.waker()))
        {
            *slot = Some(context.waker().clone());
        }
        ends.aborted.clone()
    }

    /// Fails if the stream was aborted. Otherwise registers the caller to be woken on abort.
    pub(crate) fn check(&self, at: WakerSlot, context: &Context<'_>) -> io::Result<()> {
        match self.poll(at, context) {
            Some(reason) => Err(io::Error::new(io::ErrorKind::ConnectionAborted, reason.to_string())),
            None => Ok(()),
        }
    }

    /// Waits until the stream is aborted, and returns the reason.
    pub(crate) async fn aborted(&self) -> Arc<str> {
        poll_fn(|context| match self.poll(WakerSlot::Holding, context) {
            Some(reason) => Poll::Ready(reason),
            None => Poll::Pending,
        })
        .await
    }
}
