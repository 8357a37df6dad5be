//! Proxies a request of the API, JMAP or DAV to a node that has its account's shard (decision 079).
//!
//! Each request is HTTP/1.1 on a mesh stream of its own. The head of the stream names the account and
//! the caller. Both bodies are streamed under the flow control of the stream.
//!
//! Invariants:
//! - The first node authenticates the client, and the backend trusts that result. Credentials are not
//!   passed on.
//! - A request is sent once, and only to a node that has accepted its account. The backend's handler
//!   must not proxy it again.
//! - When the client leaves, the stream closes, and the backend drops its handler or its response.
//! - A body that breaks off ends in an error, so that a part is never taken for the whole.
#![forbid(unsafe_code)]

mod connection;
mod stop;
#[cfg(test)]
mod tests;

pub use stop::finish_before_stop;

use axum::body::Bytes;
use axum::extract::Request;
use axum::response::Response;
use estafette_mailbox::AccountRef;
use estafette_mailstore::MailStore;
use estafette_node::{PeerStream, StreamHead, StreamTask};
use estafette_record::{Decode, Encode, Record};
use estafette_types::AccountId;
use futures_util::future::BoxFuture;
use std::cell::Cell;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The reason why a proxied request has no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    /// No node has accepted the account, so the request was not sent.
    #[error("the mailboxes are unavailable; try again later")]
    Unavailable,
    /// The stream broke, or the response was too late or too large.
    #[error("the connection to another node failed; the request may have taken effect")]
    OutcomeUnknown,
}

impl Error {
    /// The HTTP status for the client (RFC 9110 §15.6).
    pub fn status(self) -> u16 {
        match self {
            Error::Unavailable => 503,
            Error::OutcomeUnknown => 502,
        }
    }
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct Head<Caller> {
    #[n(0)] account: AccountId,
    #[n(1)] caller: Caller,
}

/// The declaration of a proxied service. `Caller` is the result of its authentication.
pub struct HttpProxy<Caller> {
    stream: PeerStream<Head<Caller>, ()>,
    name: &'static str,
    timeout: Duration,
}

impl<Caller: Record + Clone + Send + 'static> HttpProxy<Caller> {
    /// Declares a service. `name` identifies its streams and labels their metrics. `timeout` covers the
    /// request and the header of the response.
    #[track_caller]
    pub const fn new(name: &'static str, timeout: Duration) -> Self {
        HttpProxy { stream: PeerStream::new(name), name, timeout }
    }

    /// Passes the requests that other nodes proxy here to `handler`, until `owner` is dropped.
    pub fn serve<S: Send + Sync + 'static>(
        self,
        mail: &Arc<MailStore>,
        owner: &Arc<S>,
        handler: fn(Arc<S>, Caller, Request) -> BoxFuture<'static, Response>,
    ) {
        let store = Arc::downgrade(mail);
        mail.peers().serve_stream(self.stream, owner, move |owner, _, Head { account, caller }| {
            let handler = move |request| handler(Arc::clone(&owner), caller.clone(), request);
            accept(Weak::clone(&store), account, Box::new(handler))
        });
    }

    /// Prepares a request on behalf of `caller` for a node that serves the account `at`.
    pub fn request(
        self,
        mail: &MailStore,
        at: AccountRef,
        caller: Caller,
        request: Request,
    ) -> ProxyRequest<'_> {
        let head = self.stream.head(&Head { account: at.account, caller });
        ProxyRequest { mail, at, head, name: self.name, deadline: Instant::now() + self.timeout, request }
    }
}

fn accept(
    mail: Weak<MailStore>,
    account: AccountId,
    handler: connection::Handler,
) -> BoxFuture<'static, Result<((), StreamTask), String>> {
    Box::pin(async move {
        let mail = mail.upgrade().ok_or("the node is shutting down")?;
        // The other node can still choose another replica, which it cannot once the request is sent.
        let accepted = mail.peers().stop().begin_request().ok_or("the node is shutting down")?;
        mail.accept_proxy(account).await?;
        let accepted = Cell::new(Some(accepted));
        let handler: connection::Handler =
            Box::new(move |request| Box::pin(stop::hold_until_sent(accepted.take(), handler(request))));
        let task: StreamTask = Box::new(|stream| Box::pin(connection::serve(stream, handler)));
        Ok(((), task))
    })
}

/// A request that is ready to be proxied.
#[must_use]
pub struct ProxyRequest<'a> {
    mail: &'a MailStore,
    at: AccountRef,
    head: StreamHead,
    name: &'static str,
    deadline: Instant,
    request: Request,
}

impl<'a> ProxyRequest<'a> {
    /// Sends the request, and returns the response as soon as its header has arrived. The body may be
    /// endless, so the backend's handler limits the wait for a slow client.
    ///
    /// # Errors
    /// [`enum@Error`].
    pub fn streamed(self) -> BoxFuture<'a, Result<Response, Error>> {
        let ProxyRequest { mail, at, head, name, deadline, request } = self;
        Box::pin(async move {
            let (_, stream) = mail.open_proxy(head, name, at).await.map_err(|_| Error::Unavailable)?;
            within(deadline, name, at, connection::send(stream, request)).await
        })
    }

    /// Sends the request, and receives a body of up to `max_bytes` within the service's timeout. A slow
    /// client then does not occupy the backend.
    ///
    /// # Errors
    /// [`enum@Error`].
    pub fn buffered(self, max_bytes: usize) -> BoxFuture<'a, Result<Response<Bytes>, Error>> {
        let ProxyRequest { at, name, deadline, .. } = self;
        Box::pin(async move {
            let (head, body) = self.streamed().await?.into_parts();
            let body = within(deadline, name, at, axum::body::to_bytes(body, max_bytes)).await?;
            Ok(Response::from_parts(head, body))
        })
    }
}

/// Runs a step of an exchange until the deadline, and logs its failure.
async fn within<T, E: ToString>(
    deadline: Instant,
    service: &str,
    at: AccountRef,
    step: impl Future<Output = Result<T, E>>,
) -> Result<T, Error> {
    let error = match timeout_at(deadline, step).await {
        Ok(Ok(value)) => return Ok(value),
        Ok(Err(error)) => error.to_string(),
        Err(elapsed) => elapsed.to_string(),
    };
    tracing::warn!(service, shard = %at.shard, error, "a proxied HTTP request failed");
    Err(Error::OutcomeUnknown)
}
