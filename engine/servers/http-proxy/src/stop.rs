//! Lets an HTTP request finish before its node stops, whether a client or another node has sent it.

use axum::body::Body;
use axum::http::{HeaderValue, header};
use axum::response::Response;
use estafette_node::{Peers, RequestGuard};
use http_body_util::BodyExt;

/// Delays the stop of the node until the response of `handler` has been sent. An event stream is endless,
/// and is not awaited. A stopping node closes the connection after the response, so that the client's
/// next request passes the load balancer again.
pub async fn finish_before_stop(peers: &Peers, handler: impl Future<Output = Response>) -> Response {
    let mut response = hold_until_sent(peers.stop().begin_request(), handler).await;
    if peers.stop().has_begun() {
        response.headers_mut().insert(header::CONNECTION, HeaderValue::from_static("close"));
    }
    response
}

/// Keeps `guard` until the response of `handler` has been sent, or turns out to be an event stream.
pub(crate) async fn hold_until_sent(
    guard: Option<RequestGuard>,
    handler: impl Future<Output = Response>,
) -> Response {
    let response = handler.await;
    if response.headers().get(header::CONTENT_TYPE).is_some_and(|kind| kind == "text/event-stream") {
        return response;
    }
    // Unlike `map_frame`, this adapter keeps the size of the body known.
    response.map(|body| {
        Body::new(body.map_err(move |error| {
            let _owned_by_body = &guard;
            error
        }))
    })
}
