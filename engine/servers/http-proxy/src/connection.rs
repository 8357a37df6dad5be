//! Both ends of a stream that carries one HTTP/1.1 request and its response.

use axum::body::Body;
use axum::extract::{OriginalUri, Request};
use axum::http::{HeaderName, Uri, Version, header};
use axum::response::Response;
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, copy, sink};
use tokio::task::JoinSet;

/// The timeout for the header of a request, which follows the head of the stream at once.
const HEADER_TIMEOUT: Duration = Duration::from_secs(30);
/// The size of the backend's buffers, which also limits the header. It exceeds that of the listeners.
const BUFFER_MAX_BYTES: usize = 256 * 1024;
/// How long the backend waits after its response for the first node to close the stream.
const LINGER_TIMEOUT: Duration = Duration::from_secs(60);
/// The fields that concern only one connection (RFC 9110 §7.6.1).
const HOP_BY_HOP: [HeaderName; 5] =
    [header::CONNECTION, header::EXPECT, header::TE, header::TRANSFER_ENCODING, header::UPGRADE];
const CREDENTIALS: [HeaderName; 3] = [header::AUTHORIZATION, header::COOKIE, header::PROXY_AUTHORIZATION];

/// Answers a request on the backend.
pub(crate) type Handler = Box<dyn Fn(Request) -> BoxFuture<'static, Response> + Send>;

/// Sends a request. Dropping the future, or the body of its response, closes the stream.
pub(crate) async fn send(
    stream: impl AsyncRead + AsyncWrite + Send + Unpin + 'static,
    mut request: Request,
) -> Result<Response, hyper::Error> {
    // Nested routers strip their prefix from the URI, so the original one is needed.
    let uri = request.extensions().get::<OriginalUri>().map_or(request.uri(), |original| &original.0);
    *request.uri_mut() = uri.path_and_query().cloned().map_or_else(Uri::default, Uri::from);
    *request.version_mut() = Version::HTTP_11;
    for name in HOP_BY_HOP.into_iter().chain(CREDENTIALS) {
        request.headers_mut().remove(name);
    }
    let (mut sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await?;
    let mut task = JoinSet::new();
    task.spawn(connection);
    let (mut head, body) = sender.send_request(request).await?.into_parts();
    for name in HOP_BY_HOP {
        head.headers.remove(name);
    }
    // Unlike `map_frame`, this adapter keeps the size of the body known.
    let body = body.map_err(move |error| {
        let _owned_by_body = &task;
        error
    });
    Ok(Response::from_parts(head, Body::new(body)))
}

/// Serves the request of a stream.
pub(crate) async fn serve(mut stream: impl AsyncRead + AsyncWrite + Unpin, handler: Handler) {
    let service =
        service_fn(move |request: Request<Incoming>| handler(request.map(Body::new)).map(Ok::<_, !>));
    let mut builder = hyper::server::conn::http1::Builder::new();
    builder.timer(TokioTimer::new()).header_read_timeout(HEADER_TIMEOUT);
    builder.max_buf_size(BUFFER_MAX_BYTES).keep_alive(false);
    let served = builder.serve_connection(TokioIo::new(&mut stream), service).await;
    match served {
        // A handler can reject a request without reading its body. Closing now would reset the stream,
        // and the response could be lost (RFC 9112 §9.6).
        Ok(()) => drop(tokio::time::timeout(LINGER_TIMEOUT, copy(&mut stream, &mut sink())).await),
        Err(error) => tracing::debug!(%error, "a proxied HTTP request ended early"),
    }
}
