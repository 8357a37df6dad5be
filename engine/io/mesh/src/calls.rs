//! The client side of a connection: tracks requests in flight and matches responses to callers.
//!
//! - A request acquires flow-control permits before it is sent, and waits if none are available.
//! - A cancelled call notifies the peer, and releases its permits once its frame has been written.
//! - When the connection closes, unsent requests fail differently from those that may have had an
//!   effect.

use crate::connection::FrameHandler;
use crate::frame::{Frame, Kind};
use crate::hello::Limits;
use crate::outgoing::{Outgoing, Permits};
use crate::progress::{CallTimer, WriteProgress};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};
use tokio::sync::{Semaphore, mpsc, oneshot};

/// The reason why a call has no response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Failure {
    /// The request was not sent.
    NotSent(Arc<str>),
    /// The request may have been sent.
    NoResponse(Arc<str>),
    /// The request exceeds the negotiated frame size.
    TooLarge { bytes: usize, limit: usize },
}

/// The requests in flight on one connection.
pub(crate) struct Calls {
    limits: Limits,
    requests: Arc<Semaphore>,
    bytes: Arc<Semaphore>,
    out: mpsc::Sender<Outgoing>,
    waiting: Mutex<Waiting>,
    /// The highest request number that may have been sent.
    last_sent: Arc<AtomicU64>,
    progress: Arc<WriteProgress>,
}

/// A request in the send queue.
struct Queued {
    number: u64,
    permits: Weak<Permits>,
    response: oneshot::Receiver<Result<Bytes, Failure>>,
}

#[derive(Default)]
struct Waiting {
    last: u64,
    ended: Option<Arc<str>>,
    by_number: HashMap<u64, Waiter>,
}

struct Waiter {
    response: oneshot::Sender<Result<Bytes, Failure>>,
    _permits: Arc<Permits>,
}

impl Calls {
    pub(crate) fn new(
        limits: Limits,
        out: mpsc::Sender<Outgoing>,
        last_sent: Arc<AtomicU64>,
        progress: Arc<WriteProgress>,
    ) -> Arc<Calls> {
        let semaphore =
            |count: u32| Arc::new(Semaphore::new(usize::try_from(count.max(1)).unwrap_or(usize::MAX)));
        Arc::new(Calls {
            limits,
            requests: semaphore(limits.requests_max),
            bytes: semaphore(limits.in_flight_max_bytes),
            out,
            waiting: Mutex::default(),
            last_sent,
            progress,
        })
    }

    /// Sends a request and waits for the response until the timer expires.
    pub(crate) async fn call(self: Arc<Self>, body: Vec<Bytes>, timer: &CallTimer) -> Result<Bytes, Failure> {
        let Queued { number, permits, response } =
            match timer.run(self.send(body), || self.progress.latest()).await {
                Some(sent) => sent?,
                None => return Err(Failure::NotSent("too many requests in flight".into())),
            };
        // Cancels the request however this future ends. It has no effect after a response.
        let _cancel = CancelOnDrop { calls: &self, number };
        // The frames behind the request are not its progress.
        let advanced_at = || {
            let written = permits.upgrade()?.written.get().copied();
            written.unwrap_or_else(|| self.progress.latest())
        };
        match timer.run(response, advanced_at).await {
            Some(Ok(response)) => response,
            Some(Err(_)) => Err(Failure::NoResponse("connection closed".into())),
            None => Err(Failure::NoResponse("request timed out".into())),
        }
    }

    async fn send(&self, body: Vec<Bytes>) -> Result<Queued, Failure> {
        let bytes = body.iter().map(Bytes::len).sum::<usize>();
        let limit = self.limits.frame_max_bytes;
        let wanted = u32::try_from(bytes).ok().filter(|bytes| *bytes <= limit);
        let Some(wanted) = wanted else {
            return Err(Failure::TooLarge { bytes, limit: usize::try_from(limit).unwrap_or(usize::MAX) });
        };
        let wanted = wanted.min(self.limits.in_flight_max_bytes);
        let ended = || Failure::NotSent(self.ended());
        let _request = Arc::clone(&self.requests).acquire_owned().await.map_err(|_| ended())?;
        let _bytes = Arc::clone(&self.bytes).acquire_many_owned(wanted).await.map_err(|_| ended())?;
        let slot = self.out.reserve().await.map_err(|_| ended())?;
        let permits = Arc::new(Permits { _request, _bytes, written: OnceLock::new() });
        let (sender, receiver) = oneshot::channel();
        let mut waiting = self.waiting.lock();
        if let Some(reason) = &waiting.ended {
            return Err(Failure::NotSent(Arc::clone(reason)));
        }
        // The lock is held so that requests are sent in the order of their numbers.
        waiting.last += 1;
        let number = waiting.last;
        waiting.by_number.insert(number, Waiter { response: sender, _permits: Arc::clone(&permits) });
        let queued = Queued { number, permits: Arc::downgrade(&permits), response: receiver };
        slot.send(Outgoing { kind: Kind::Request, number, body, permits: Some(permits) });
        Ok(queued)
    }

    fn ended(&self) -> Arc<str> {
        self.waiting.lock().ended.clone().unwrap_or_else(|| "connection closed".into())
    }

    /// Returns the number of requests that await a response.
    pub(crate) fn in_flight(&self) -> usize {
        self.waiting.lock().by_number.len()
    }

    /// Fails all pending calls. Call this only after the writer has stopped.
    pub(crate) fn end(&self, reason: &Arc<str>) {
        self.requests.close();
        self.bytes.close();
        let mut waiting = self.waiting.lock();
        waiting.ended = Some(Arc::clone(reason));
        let last_sent = self.last_sent.load(Ordering::Acquire);
        for (number, waiter) in waiting.by_number.drain() {
            let reason = Arc::clone(reason);
            let failure =
                if number > last_sent { Failure::NotSent(reason) } else { Failure::NoResponse(reason) };
            _ = waiter.response.send(Err(failure));
        }
    }

    fn answered(&self, number: u64, response: Result<Bytes, Failure>) {
        let waiter = self.waiting.lock().by_number.remove(&number);
        // There is no waiter if the response crossed a cancellation.
        if let Some(waiter) = waiter {
            _ = waiter.response.send(response);
        }
    }
}

struct CancelOnDrop<'a> {
    calls: &'a Calls,
    number: u64,
}

impl Drop for CancelOnDrop<'_> {
    fn drop(&mut self) {
        if self.calls.waiting.lock().by_number.remove(&self.number).is_some() {
            // If the queue is full, the peer sends a response that is discarded.
            _ = self.calls.out.try_send(Outgoing::bare(Kind::Cancel, self.number));
        }
    }
}

/// Delivers incoming responses to their callers.
pub(crate) struct ResponseHandler(pub(crate) Arc<Calls>);

impl FrameHandler for ResponseHandler {
    async fn take(&mut self, frame: Frame) -> Result<(), String> {
        match frame.kind {
            Kind::Response => self.0.answered(frame.number, Ok(frame.body)),
            Kind::Failed => {
                let reason = crate::connection::peer_reason(&frame.body).into();
                self.0.answered(frame.number, Err(Failure::NoResponse(reason)));
            }
            other => return Err(format!("unexpected {other:?} frame from the server")),
        }
        Ok(())
    }
}
