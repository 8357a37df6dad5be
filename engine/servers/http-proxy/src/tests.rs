//! Tests both ends of a proxied request over TCP.

use crate::connection::{send, serve};
use axum::body::{Body, Bytes, HttpBody, to_bytes};
use axum::extract::{OriginalUri, Request};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use std::io;
use std::time::Duration;
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinHandle;
use tokio::time::timeout;

const PROMPTLY: Duration = Duration::from_secs(10);

async fn backend<F: Future<Output = Response> + Send + 'static>(
    handler: impl Fn(Request) -> F + Send + 'static,
) -> (TcpStream, JoinHandle<()>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let near = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
    let (far, _) = listener.accept().await.unwrap();
    (near, tokio::spawn(serve(far, Box::new(move |request| Box::pin(handler(request))))))
}

/// A body that has one piece, and never ends.
fn endless() -> Body {
    Body::from_stream(stream::iter([io::Result::Ok("event")]).chain(stream::pending()))
}

#[tokio::test]
async fn a_request_keeps_its_target_and_loses_its_credentials() {
    let (stream, task) = backend(async |request: Request| {
        format!("{} {:?}", request.uri(), request.headers()).into_response()
    })
    .await;
    let request = Request::get("/b")
        .extension(OriginalUri("https://example.org/a/b?c".parse().unwrap()))
        .header("authorization", "Bearer secret")
        .header("cookie", "session=secret")
        .header("range", "bytes=1-");
    let response = send(stream, request.body(Body::empty()).unwrap()).await.unwrap();
    assert!(!response.headers().contains_key("connection") && response.size_hint().exact().is_some());
    assert_eq!(to_bytes(response.into_body(), 100).await.unwrap(), r#"/a/b?c {"range": "bytes=1-"}"#);
    timeout(PROMPTLY, task).await.unwrap().unwrap();
}

#[tokio::test]
async fn both_bodies_are_streamed() {
    let (stream, _task) = backend(async |request: Request| Response::new(request.into_body())).await;
    let response = send(stream, Request::post("/").body(endless()).unwrap()).await.unwrap();
    assert_eq!(response.into_body().into_data_stream().next().await.unwrap().unwrap(), "event");
}

#[tokio::test]
async fn the_backend_stops_when_the_client_leaves() {
    let (stream, task) = backend(|_| std::future::pending()).await;
    timeout(Duration::from_millis(100), send(stream, Request::default())).await.unwrap_err();
    timeout(PROMPTLY, task).await.unwrap().unwrap();

    let (stream, task) = backend(async |_| Response::new(endless())).await;
    drop(send(stream, Request::default()).await.unwrap());
    timeout(PROMPTLY, task).await.unwrap().unwrap();
}

#[tokio::test]
async fn the_loss_of_the_backend_fails_the_body() {
    let (stream, task) = backend(async |_| Response::new(endless())).await;
    let response = send(stream, Request::default()).await.unwrap();
    task.abort();
    to_bytes(response.into_body(), 100).await.unwrap_err();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_rejection_arrives_although_the_body_was_not_read() {
    let body = Bytes::from(vec![0; 16 << 20]);
    for _ in 0..50 {
        let (stream, _task) = backend(async |_| (StatusCode::FORBIDDEN, "no").into_response()).await;
        let response = send(stream, Request::post("/").body(body.clone().into()).unwrap()).await.unwrap();
        assert_eq!(response.status(), StatusCode::FORBIDDEN);
        assert_eq!(to_bytes(response.into_body(), 100).await.unwrap(), "no");
    }
}
