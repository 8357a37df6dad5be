//! The server side of a connection: runs each request in its own task, up to the limits announced
//! in the hello.
//!
//! - Reading stops while the limits are reached.
//! - A request's task is aborted when the caller cancels or the connection closes.

use crate::connection::FrameHandler;
use crate::frame::{Frame, Kind};
use crate::hello::Limits;
use crate::outgoing::{Outgoing, Permits};
use crate::{Channel, NodeName, Serve};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::{Arc, OnceLock};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::AbortHandle;

/// The requests that are being served on one connection.
pub(crate) struct Serving {
    from: NodeName,
    channel: Channel,
    serve: Arc<dyn Serve>,
    /// The limits that this side announced.
    limits: Limits,
    /// The largest response that the peer accepts.
    response_max_bytes: u32,
    requests: Arc<Semaphore>,
    bytes: Arc<Semaphore>,
    in_flight: Arc<Mutex<InFlight>>,
    out: mpsc::Sender<Outgoing>,
}

/// The tasks by request number. A handle is `None` until its task has been spawned.
type InFlight = HashMap<u64, Option<AbortHandle>>;

impl Serving {
    pub(crate) fn new(
        (from, channel): (NodeName, Channel),
        serve: Arc<dyn Serve>,
        limits: Limits,
        response_max_bytes: u32,
        out: mpsc::Sender<Outgoing>,
    ) -> Serving {
        let semaphore =
            |count: u32| Arc::new(Semaphore::new(usize::try_from(count.max(1)).unwrap_or(usize::MAX)));
        Serving {
            from,
            channel,
            serve,
            limits,
            response_max_bytes,
            requests: semaphore(limits.requests_max),
            bytes: semaphore(limits.in_flight_max_bytes),
            in_flight: Arc::default(),
            out,
        }
    }

    async fn begin(&self, number: u64, request: Bytes) -> Result<(), String> {
        let bytes = u32::try_from(request.len()).unwrap_or(u32::MAX).min(self.limits.in_flight_max_bytes);
        let ended = |_| "connection closed".to_owned();
        let _request = Arc::clone(&self.requests).acquire_owned().await.map_err(ended)?;
        let _bytes = Arc::clone(&self.bytes).acquire_many_owned(bytes).await.map_err(ended)?;
        let permits = Arc::new(Permits { _request, _bytes, written: OnceLock::new() });
        let response = self.serve.serve(self.from, self.channel, request);
        let out = self.out.clone();
        let response_max_bytes = self.response_max_bytes;
        match self.in_flight.lock().entry(number) {
            Entry::Vacant(slot) => _ = slot.insert(None),
            Entry::Occupied(_) => return Err(format!("request {number} was sent twice")),
        }
        let done = Done { in_flight: Arc::clone(&self.in_flight), number, out: out.clone() };
        let task = tokio::spawn(estafette_watchdog::watch("mesh-request", async move {
            let body = response.await;
            drop(done);
            let bytes: usize = body.iter().map(Bytes::len).sum();
            let frame = match u32::try_from(bytes) {
                Ok(bytes) if bytes <= response_max_bytes => {
                    Outgoing { kind: Kind::Response, number, body, permits: Some(permits) }
                }
                _ => Outgoing::with_reason(Kind::Failed, number, "the response exceeds the frame size limit"),
            };
            // Sending fails only if the connection has closed.
            _ = out.send(frame).await;
        }));
        // The entry is gone if the task has already finished.
        if let Some(slot) = self.in_flight.lock().get_mut(&number) {
            *slot = Some(task.abort_handle());
        }
        Ok(())
    }
}

/// Unregisters a request when its task completes, panics or is aborted.
struct Done {
    in_flight: Arc<Mutex<InFlight>>,
    number: u64,
    out: mpsc::Sender<Outgoing>,
}

impl Drop for Done {
    fn drop(&mut self) {
        self.in_flight.lock().remove(&self.number);
        if std::thread::panicking() {
            // If the queue is full, the caller times out instead.
            let reason = "the request handler panicked";
            _ = self.out.try_send(Outgoing::with_reason(Kind::Failed, self.number, reason));
        }
    }
}

impl FrameHandler for Serving {
    async fn take(&mut self, frame: Frame) -> Result<(), String> {
        match frame.kind {
            Kind::Request => self.begin(frame.number, frame.body).await,
            Kind::Cancel => {
                let task = self.in_flight.lock().remove(&frame.number);
                if let Some(Some(task)) = task {
                    task.abort();
                }
                Ok(())
            }
            other => Err(format!("unexpected {other:?} frame from the client")),
        }
    }
}

impl Drop for Serving {
    fn drop(&mut self) {
        let in_flight = std::mem::take(&mut *self.in_flight.lock());
        for task in in_flight.into_values().flatten() {
            task.abort();
        }
    }
}
