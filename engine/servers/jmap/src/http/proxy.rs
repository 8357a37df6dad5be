//! Proxies a request to a node that has the account's shard, as HTTP/1.1 over one stream.
//!
//! Both bodies are streamed under the flow control of the mesh. The first node authenticates the
//! client, and the second trusts that result. A request is proxied at most once.

use super::respond;
use crate::{Jmap, User};
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderName, header};
use axum::response::Response;
use bytes::Bytes;
use estafette_jmap::Problem;
use estafette_mailbox::AccountRef;
use estafette_mesh::{AcceptedStream, BoxFuture, Stream};
use estafette_node::{StreamHandler, StreamService};
use estafette_raft::NodeId;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

/// The version of the head of a stream, which is followed by the [`User`].
const VERSION: u8 = 1;
/// The timeout for the body of a request and the header of its response.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(590);
/// The timeout for the header of a request, which follows the head at once.
const HEADER_TIMEOUT: Duration = Duration::from_secs(30);
/// The request headers that are passed on. Credentials are not among them.
const PASSED_ON: [HeaderName; 5] = [
    header::CONTENT_TYPE,
    header::CONTENT_LENGTH,
    header::RANGE,
    header::IF_RANGE,
    HeaderName::from_static("last-event-id"),
];

impl Jmap {
    pub(super) async fn forward(
        &self,
        user: User,
        at: AccountRef,
        mut request: Request,
    ) -> Result<Response, Problem> {
        let head = postcard::to_allocvec(&(VERSION, user)).unwrap_or_default();
        let opened = self.mail.open_proxy(StreamService::Jmap, "jmap", at, &head).await;
        let (_, stream) =
            opened.ok_or_else(|| Problem::http(503, "the mailboxes are unavailable; try again later"))?;
        let kept = |name: HeaderName| request.headers().get(&name).cloned().map(|value| (name, value));
        let headers = PASSED_ON.into_iter().filter_map(kept).collect();
        *request.headers_mut() = headers;
        *request.version_mut() = axum::http::Version::HTTP_11;
        let exchange = async {
            let (mut sender, connection) =
                hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
            // The task ends when the response has been read, or is dropped.
            tokio::spawn(connection);
            sender.send_request(request).await
        };
        let Ok(Ok(response)) = tokio::time::timeout(RESPONSE_TIMEOUT, exchange).await else {
            tracing::warn!(shard = %at.shard, "a proxied JMAP request failed");
            return Err(Problem::http(
                502,
                "the connection to another node failed; the request may have taken effect",
            ));
        };
        let (mut head, body) = response.into_parts();
        head.headers.remove(header::CONNECTION);
        head.headers.remove(header::TRANSFER_ENCODING);
        Ok(Response::from_parts(head, Body::new(body)))
    }

    async fn serve_node(self: Arc<Self>, user: User, stream: Stream) {
        let service = service_fn(move |request: hyper::Request<Incoming>| {
            let jmap = Arc::clone(&self);
            async move { Ok::<_, Infallible>(respond(jmap.route(user, None, request.map(Body::new)).await)) }
        });
        let mut builder = hyper::server::conn::http1::Builder::new();
        builder.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT);
        if let Err(error) = builder.serve_connection(TokioIo::new(stream), service).await {
            tracing::debug!(%error, "proxied JMAP request ended early");
        }
    }
}

impl StreamHandler for Jmap {
    fn accept(self: Arc<Self>, _: NodeId, head: Bytes) -> BoxFuture<'static, Result<AcceptedStream, String>> {
        Box::pin(async move {
            let head =
                postcard::from_bytes::<(u8, User)>(&head).ok().filter(|(version, _)| *version == VERSION);
            let (_, user) = head.ok_or("incompatible version of the JMAP proxy protocol")?;
            self.mail.accept_proxy(user.account).await?;
            Ok(AcceptedStream {
                response: Bytes::new(),
                hold: Box::new(move |stream| Box::pin(self.serve_node(user, stream))),
            })
        })
    }
}
