//! Limits the size and the duration of a request body until its caller has logged in.
//!
//! The listeners wrap every body, so the limits hold for every route and extractor. Only a
//! successful authentication lifts them, and the limits of the route then remain.

use crate::ApiError;
use crate::http::error::Coded;
use axum::BoxError;
use axum::http::StatusCode;
use bytes::Bytes;
use hyper::body::{Body, Frame, SizeHint};
use std::pin::Pin;
use std::sync::{Arc, OnceLock};
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::time::{Sleep, sleep};

/// The maximum size of a body before a login.
const BODY_MAX_BYTES: u64 = 8 * 1024;
/// The timeout for such a body, from the first wait for it.
const BODY_TIMEOUT: Duration = Duration::from_secs(20);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Lifted,
    TooLarge,
    TimedOut,
}

/// The limits of one request, which carries them as an extension. The first outcome is final.
#[derive(Clone, Default)]
pub(crate) struct AnonymousLimits(Arc<OnceLock<Outcome>>);

impl AnonymousLimits {
    pub(crate) fn wrap<B>(&self, body: B) -> LimitedBody<B> {
        LimitedBody { body, limits: self.clone(), received: 0, timer: None }
    }

    /// Lifts the limits, because the caller is known.
    pub(crate) fn lift(&self) {
        let _ = self.0.set(Outcome::Lifted);
    }

    /// Returns the error that replaces the handler's response if the body has exceeded a limit.
    pub(crate) fn violation(&self) -> Option<ApiError> {
        match self.0.get()? {
            Outcome::Lifted => None,
            Outcome::TooLarge => Some(ApiError::TooLarge { limit: BODY_MAX_BYTES }),
            Outcome::TimedOut => Some(ApiError::Coded(Coded::new(
                StatusCode::REQUEST_TIMEOUT,
                "incomplete-body",
                ApiError::IncompleteBody,
            ))),
        }
    }

    fn exceed(&self, outcome: Outcome) -> BoxError {
        let _ = self.0.set(outcome);
        "the body exceeds the limits of a request without a login".into()
    }
}

/// A request body that fails when it exceeds its [`AnonymousLimits`].
pub(crate) struct LimitedBody<B> {
    body: B,
    limits: AnonymousLimits,
    received: u64,
    timer: Option<Pin<Box<Sleep>>>,
}

impl<B: Body<Data = Bytes, Error = hyper::Error> + Unpin> Body for LimitedBody<B> {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let LimitedBody { body, limits, received, timer } = self.get_mut();
        let polled = Pin::new(&mut *body).poll_frame(context).map_err(BoxError::from);
        if limits.0.get() == Some(&Outcome::Lifted) {
            return polled;
        }
        if let Poll::Ready(Some(Ok(frame))) = &polled {
            *received = received.saturating_add(frame.data_ref().map_or(0, Bytes::len) as u64);
        }
        if received.saturating_add(body.size_hint().lower()) > BODY_MAX_BYTES {
            return Poll::Ready(Some(Err(limits.exceed(Outcome::TooLarge))));
        }
        if polled.is_pending() {
            ready!(timer.get_or_insert_with(|| Box::pin(sleep(BODY_TIMEOUT))).as_mut().poll(context));
            return Poll::Ready(Some(Err(limits.exceed(Outcome::TimedOut))));
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
