//! Drains the part of a request body that the handler did not read.
//!
//! A handler can reject a request before reading its body. Closing the connection then would reset
//! it while the client is still sending, and the client would never see the error.

use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::{Body, Frame, Incoming, SizeHint};
use parking_lot::Mutex;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

/// The maximum number of bytes to drain. Beyond it the connection is closed.
const DISCARD_MAX_BYTES: usize = 128 * 1024 * 1024;
/// The timeout for each frame, since the client may have stopped sending.
const FRAME_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for the whole body.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(60);

/// Receives the body when the handler drops it, together with whether it was ever polled.
#[derive(Clone, Default)]
pub(crate) struct Drain(Arc<Mutex<Option<(Incoming, bool)>>>);

/// A request body that returns to its [`Drain`] when it is dropped.
pub(crate) struct DrainedBody {
    body: Option<Incoming>,
    was_polled: bool,
    drain: Drain,
}

impl Drain {
    pub(crate) fn wrap(&self, body: Incoming) -> DrainedBody {
        DrainedBody { body: Some(body), was_polled: false, drain: self.clone() }
    }

    /// Reads and discards the rest of the body. A client that sent `Expect: 100-continue` has sent
    /// no body unless it was polled (RFC 9110 §10.1.1).
    pub(crate) async fn discard(&self, expects_continue: bool) {
        let left = self
            .0
            .lock()
            .take()
            .filter(|(body, was_polled)| !body.is_end_stream() && (*was_polled || !expects_continue));
        let Some((mut body, _)) = left else { return };
        let discard = async {
            let mut left = DISCARD_MAX_BYTES;
            while let Ok(Some(Ok(frame))) = tokio::time::timeout(FRAME_TIMEOUT, body.frame()).await {
                match left.checked_sub(frame.data_ref().map_or(0, Bytes::len)) {
                    Some(rest) => left = rest,
                    None => break,
                }
            }
        };
        let _ = tokio::time::timeout(DISCARD_TIMEOUT, discard).await;
    }
}

impl Body for DrainedBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        self.was_polled = true;
        match &mut self.body {
            Some(body) => Pin::new(body).poll_frame(context),
            None => Poll::Ready(None),
        }
    }

    fn is_end_stream(&self) -> bool {
        self.body.as_ref().is_none_or(Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.body.as_ref().map_or_else(|| SizeHint::with_exact(0), Body::size_hint)
    }
}

impl Drop for DrainedBody {
    fn drop(&mut self) {
        *self.drain.0.lock() = self.body.take().map(|body| (body, self.was_polled));
    }
}
