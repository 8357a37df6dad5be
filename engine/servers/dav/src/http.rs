//! Turns HTTP requests into [`Call`]s, and [`Answer`]s into HTTP responses, within limits of memory and
//! time.

use crate::context::busy;
use crate::target::Target;
use crate::{Dav, User};
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderName, HeaderValue, StatusCode, header};
use axum::response::Response;
use bytes::Bytes;
use estafette_dav::{Error, card, repair};
use estafette_node::admission::{Claimant, Permit, Pool};
use estafette_record::Record;
use estafette_types::Size;
use futures_util::future::BoxFuture;
use http_body_util::BodyExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// The timeout for a slot, for memory, for a small request body, and for each chunk of a large response.
const WAIT_TIMEOUT: Duration = Duration::from_secs(60);
/// The timeout for a large request body, which gives 10 MiB the rate of a poor mobile connection.
const UPLOAD_TIMEOUT: Duration = Duration::from_secs(300);
/// The maximum size of a request body in XML.
const XML_MAX_BYTES: usize = 2 << 20;
/// The size up to which a request body needs no memory from a pool.
const SMALL_BODY_BYTES: usize = 256 * 1024;
/// The size of the chunks of a large response.
const CHUNK_BYTES: usize = 256 * 1024;
/// The request headers that matter. Credentials are not among them.
const HEADERS: [&str; 12] = [
    "accept",
    "content-type",
    "depth",
    "destination",
    "if-match",
    "if-none-match",
    "if-schedule-tag-match",
    "originator",
    "overwrite",
    "recipient",
    "schedule-reply",
    "user-agent",
];
/// How Apple's applications name themselves. They read only vCard 3.0, and do not ask for it.
const APPLE_AGENTS: [&str; 4] = ["AddressBook/", "AddressBookCore/", "CardDAVPlugin/", "dataaccessd/"];
const XML: &str = "application/xml; charset=utf-8";
pub(crate) const METHODS: &str =
    "OPTIONS, GET, HEAD, POST, PUT, DELETE, MOVE, PROPFIND, PROPPATCH, REPORT, MKCOL, MKCALENDAR";
const CLASSES: &str = "1, 3, extended-mkcol, addressbook, calendar-access, calendar-auto-schedule, \
                       calendarserver-principal-property-search, calendarserver-principal-search";

/// A complete request.
#[derive(Clone)]
pub(crate) struct Call {
    pub(crate) method: String,
    pub(crate) path: String,
    headers: Vec<(String, String)>,
    body: Bytes,
    /// The memory for a large body.
    memory: Option<Permit>,
}

/// A complete response.
pub(crate) struct Answer {
    pub(crate) status: u16,
    headers: Vec<(String, String)>,
    pub(crate) body: Bytes,
}

fn too_large(max_bytes: usize) -> Error {
    Error::http(413, format!("the body of the request has at most {}", Size::from_bytes(max_bytes as u64)))
}

impl Call {
    /// The value of one of [`HEADERS`].
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.headers.iter().find(|(key, _)| key == name).map(|(_, value)| value.trim())
    }

    /// The body, if it is not too large for XML.
    pub(crate) fn body(&self) -> Result<&[u8], Error> {
        Some(self.content())
            .filter(|body| body.len() <= XML_MAX_BYTES)
            .ok_or_else(|| too_large(XML_MAX_BYTES))
    }

    /// The body, which may be as large as an object.
    pub(crate) fn content(&self) -> &[u8] {
        &self.body
    }

    /// The charset that is declared for the body.
    pub(crate) fn charset(&self) -> Option<&str> {
        self.header("content-type").and_then(repair::charset_of)
    }

    /// The version of vCard that the client needs; `None` if it takes cards as they are stored.
    pub(crate) fn card_version(&self) -> Option<&'static str> {
        let is_apple = |agent: &str| APPLE_AGENTS.iter().any(|known| agent.contains(known));
        let implied = self.header("user-agent").is_some_and(is_apple).then_some("3.0");
        self.header("accept").and_then(card::accepted_version).or(implied)
    }

    /// The same request with Depth 0, for a member of its collection.
    pub(crate) fn for_member(&self, path: String) -> Call {
        let headers = vec![("depth".to_owned(), "0".to_owned())];
        Call { path, headers, ..self.clone() }
    }

    /// The inverse of [`Call::receive`].
    pub(crate) fn into_request(self) -> Result<Request, axum::http::Error> {
        let request = Request::builder().method(self.method.as_str()).uri(self.path);
        self.headers
            .into_iter()
            .fold(request, |request, (name, value)| request.header(name, value))
            .body(self.body.into())
    }

    /// Reads a request. The status is 413 if its body exceeds `max_bytes`.
    pub(crate) async fn receive(
        request: Request,
        max_bytes: usize,
        (pool, claimant): (&Pool, Claimant),
    ) -> Result<Call, Error> {
        let (head, mut body) = request.into_parts();
        let announced =
            head.headers.get(header::CONTENT_LENGTH).and_then(|text| text.to_str().ok()?.parse().ok());
        let length: usize = announced.unwrap_or(max_bytes);
        if length > max_bytes {
            return Err(too_large(max_bytes));
        }
        let mut bytes = Vec::new();
        let mut memory = None;
        let mut deadline = Instant::now() + WAIT_TIMEOUT;
        let too_slow = |_| Error::http(408, "the body arrives too slowly");
        while let Some(frame) = timeout_at(deadline, body.frame()).await.map_err(too_slow)? {
            let frame = frame.map_err(|_| Error::http(400, "the body is incomplete"))?;
            let data = frame.into_data().unwrap_or_default();
            if bytes.len() + data.len() > length {
                return Err(too_large(max_bytes));
            } else if bytes.len() + data.len() > SMALL_BODY_BYTES && memory.is_none() {
                memory = Some(
                    timeout(WAIT_TIMEOUT, pool.acquire_many(claimant, length)).await.map_err(|_| busy())?,
                );
                bytes.reserve_exact(length - bytes.len());
                deadline = Instant::now() + UPLOAD_TIMEOUT;
            }
            bytes.extend_from_slice(&data);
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
            body: bytes.into(),
            memory,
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

    /// The result of a task.
    pub(crate) fn record(record: &impl Record) -> Answer {
        Answer { body: estafette_record::encode(record).into(), ..Answer::empty(200) }
    }

    /// The inverse of [`Answer::record`].
    pub(crate) fn into_record<T: Record>(self) -> Result<T, Error> {
        let record =
            (self.status == 200).then_some(&self.body).and_then(|body| estafette_record::decode(body).ok());
        record.ok_or_else(|| Error::http(self.status.max(400), "the account is unavailable"))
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
            let chunk = Ok::<_, !>(Bytes::copy_from_slice(chunk));
            if sender.send_timeout(chunk, WAIT_TIMEOUT).await.is_err() {
                break;
            }
        }
    });
    Body::from_stream(futures_util::stream::poll_fn(move |context| receiver.poll_recv(context)))
}

/// Counts the response to a client. A 502 or a 507 concerns the request or its account, not the server.
fn counted(response: Response) -> Response {
    let result = match response.status().as_u16() {
        500 | 503 => "failure",
        400.. => "rejected",
        _ => "success",
    };
    metrics::counter!("estafette_dav_requests_total", "result" => result).increment(1);
    response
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
                return counted(self.respond(claimant, busy().into(), None));
            };
            let path = (request.method() == "PUT").then(|| request.uri().path().to_owned());
            let max_bytes = self.object_max_bytes().max(XML_MAX_BYTES);
            let answer = match Call::receive(request, max_bytes, (&self.bodies, claimant)).await {
                Ok(_) if !is_valid() => Error::http(401, "the login has been revoked").into(),
                Ok(call) => {
                    let dav = Arc::clone(&self);
                    let slot = slot.clone();
                    let routing = async move {
                        // The body of a call that goes to another node outlives the call.
                        let _memory = call.memory.clone();
                        dav.route(user, call, &slot).await
                    };
                    self.in_share(claimant, Box::pin(routing)).await.unwrap_or_else(Answer::from)
                }
                Err(error) => match path.and_then(|path| Target::parse(&path).ok()) {
                    Some((_, Target::Object(home, ..))) if error.status() == 413 => {
                        self.too_large(home).into()
                    }
                    _ => error.into(),
                },
            };
            counted(self.respond(claimant, answer, Some(slot)))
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
