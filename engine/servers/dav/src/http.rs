//! Turns HTTP requests into [`Call`]s, and [`Answer`]s into HTTP responses, within limits of memory and
//! time.

use crate::context::busy;
use crate::proxy::Job;
use crate::{Dav, User};
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use bytes::Bytes;
use estafette_dav::Error;
use estafette_mailbox::DOCUMENT_MAX_BYTES;
use estafette_node::admission::{Claimant, Permit};
use futures_util::future::BoxFuture;
use http_body_util::BodyExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::timeout;

/// The timeout for a slot, for a request body, and for each chunk of a large response.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// The maximum size of a request body.
const BODY_MAX_BYTES: usize = 2 * DOCUMENT_MAX_BYTES;
/// The size of the chunks of a large response.
const CHUNK_BYTES: usize = 256 * 1024;
/// The request headers that matter. Credentials are not among them.
const HEADERS: [&str; 7] =
    ["content-type", "depth", "destination", "if-match", "if-none-match", "overwrite", "schedule-reply"];
const XML: &str = "application/xml; charset=utf-8";
pub(crate) const METHODS: &str =
    "OPTIONS, GET, HEAD, PUT, DELETE, MOVE, PROPFIND, PROPPATCH, REPORT, MKCOL, MKCALENDAR";
const CLASSES: &str = "1, 3, extended-mkcol, addressbook, calendar-access, calendar-auto-schedule";

/// A complete request.
pub(crate) struct Call {
    pub(crate) method: String,
    pub(crate) path: String,
    headers: Vec<(String, String)>,
    /// The body, which is incomplete if it exceeds [`BODY_MAX_BYTES`].
    body: Vec<u8>,
}

/// A complete response.
pub(crate) struct Answer {
    pub(crate) status: u16,
    headers: Vec<(String, String)>,
    body: Bytes,
}

impl Call {
    /// The value of one of [`HEADERS`].
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(key, _)| key == name).map(|(_, value)| value.trim())
    }

    pub(crate) fn body(&self) -> Result<&[u8], Error> {
        let body = Some(self.body.as_slice()).filter(|body| body.len() <= BODY_MAX_BYTES);
        body.ok_or_else(|| Error::http(413, "the body of a request has at most 2 MiB"))
    }

    /// The inverse of [`Call::receive`].
    pub(crate) fn into_request(self) -> Result<Request, axum::http::Error> {
        let request = Request::builder().method(self.method.as_str()).uri(self.path);
        self.headers
            .into_iter()
            .fold(request, |request, (name, value)| request.header(name, value))
            .body(self.body.into())
    }

    pub(crate) async fn receive(request: Request) -> Result<Call, Error> {
        let (head, mut body) = request.into_parts();
        let mut bytes = Vec::new();
        while let Some(frame) = body.frame().await {
            let frame = frame.map_err(|_| Error::http(400, "the body is incomplete"))?;
            bytes.extend_from_slice(&frame.into_data().unwrap_or_default());
            if bytes.len() > BODY_MAX_BYTES {
                break;
            }
        }
        let header = |name: &str| {
            let values =
                head.headers.get_all(name).iter().map(|value| String::from_utf8_lossy(value.as_bytes()));
            head.headers.contains_key(name).then(|| (name.to_owned(), values.collect::<Vec<_>>().join(",")))
        };
        Ok(Call {
            method: head.method.to_string(),
            path: head.uri.path().to_owned(),
            headers: HEADERS.into_iter().filter_map(header).collect(),
            body: bytes,
        })
    }
}

impl Answer {
    pub(crate) fn empty(status: u16) -> Answer {
        Answer { status, headers: Vec::new(), body: Bytes::new() }
    }

    pub(crate) fn of(status: u16, media_type: &str, body: String) -> Answer {
        Answer { body: body.into(), ..Answer::empty(status) }.with("content-type", media_type)
    }

    pub(crate) fn xml(status: u16, body: String) -> Answer {
        Answer::of(status, XML, body)
    }

    pub(crate) fn with(mut self, name: &str, value: &str) -> Answer {
        self.headers.push((name.to_owned(), value.to_owned()));
        self
    }
}

impl From<Response<Bytes>> for Answer {
    fn from(response: Response<Bytes>) -> Answer {
        let (head, body) = response.into_parts();
        let text = |value: &HeaderValue| String::from_utf8_lossy(value.as_bytes()).into_owned();
        let headers = head.headers.iter().map(|(name, value)| (name.to_string(), text(value))).collect();
        Answer { status: head.status.as_u16(), headers, body }
    }
}

impl From<Error> for Answer {
    fn from(error: Error) -> Answer {
        let answer = Answer::xml(error.status(), error.to_xml());
        match error.status() {
            401 => answer.with("www-authenticate", "Basic realm=\"Estafette\""),
            405 => answer.with("allow", METHODS),
            503 => answer.with("retry-after", "5"),
            _ => answer,
        }
    }
}

/// Sends a body from a task, which frees it and `held` if the client stops reading. The connection then
/// breaks, because the body falls short of its Content-Length.
fn paced(body: Bytes, held: impl Send + 'static) -> Body {
    let (sender, mut receiver) = tokio::sync::mpsc::channel(1);
    tokio::spawn(async move {
        let _held = held;
        for chunk in body.chunks(CHUNK_BYTES) {
            let chunk = Ok::<_, std::convert::Infallible>(Bytes::copy_from_slice(chunk));
            if sender.send_timeout(chunk, WAIT_TIMEOUT).await.is_err() {
                break;
            }
        }
    });
    Body::from_stream(futures_util::stream::poll_fn(move |context| receiver.poll_recv(context)))
}

impl Dav {
    /// Answers an authenticated request for a path below [`crate::ROOT`]. `is_valid` tells whether the
    /// credential is still valid once the body has arrived.
    pub fn serve(
        self: Arc<Self>,
        user: User,
        is_valid: Box<dyn Fn() -> bool + Send + Sync>,
        request: Request,
    ) -> BoxFuture<'static, Response> {
        Box::pin(async move {
            let claimant = self.mail.peers().claimant(user.account);
            let Ok(slot) = timeout(WAIT_TIMEOUT, self.requests.acquire(claimant)).await else {
                return self.respond(claimant, busy().into(), None);
            };
            let answer = match timeout(WAIT_TIMEOUT, Call::receive(request)).await {
                Ok(Ok(_)) if !is_valid() => Error::http(401, "the login has been revoked").into(),
                Ok(Ok(call)) => self.run(user, Job::Call(call), Some(slot.clone())).await,
                Ok(Err(error)) => error.into(),
                Err(_) => Error::http(408, "the body arrives too slowly").into(),
            };
            self.respond(claimant, answer, Some(slot))
        })
    }

    pub(crate) fn respond(&self, claimant: Claimant, answer: Answer, slot: Option<Permit>) -> Response {
        let Answer { status, headers, body } = answer;
        let length = body.len();
        let mut response = if length <= CHUNK_BYTES {
            Response::new(Body::from(body))
        } else {
            let Ok(memory) = self.responses.try_acquire(claimant, length) else {
                return self.respond(claimant, busy().into(), None);
            };
            let mut response = Response::new(paced(body, (slot, memory)));
            response.headers_mut().insert(header::CONTENT_LENGTH, length.into());
            response
        };
        *response.status_mut() = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let fixed = [("dav", CLASSES), ("cache-control", "no-store"), ("x-content-type-options", "nosniff")];
        for (name, value) in headers.iter().map(|(name, value)| (name.as_str(), value.as_str())).chain(fixed)
        {
            if let (Ok(name), Ok(value)) = (HeaderName::try_from(name), HeaderValue::try_from(value)) {
                response.headers_mut().insert(name, value);
            }
        }
        response
    }
}
