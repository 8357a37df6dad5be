//! The HTTP resources of JMAP: the session, the API endpoint, upload, download and the event source.
//! The webmail's image proxy is served beside them. The resources `call` and `watch` carry the server's own
//! requests to a shared account, and no client reaches them.

mod image;
mod push;
mod session;
mod transfer;

use crate::context::Context;
use crate::error::{OrFail, problem, unavailable};
use crate::methods::{Calls, Suspended};
use crate::{Jmap, Login, User};
use axum::body::Body;
use axum::extract::Request;
use axum::http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use estafette_http_proxy::HttpProxy;
use estafette_jmap::limits::{CONCURRENT_REQUESTS_MAX, CONCURRENT_UPLOADS_MAX, REQUEST_MAX_BYTES};
use estafette_jmap::{Budget, Error, Id, Problem};
use estafette_mailbox::AccountRef;
use estafette_mailstore::Location;
use estafette_node::admission::{Busy, Claimant, Permit, Pool, Shares};
use estafette_storage::CHUNK_BYTES;
use estafette_types::{AccountId, MailRights};
use futures_util::future::BoxFuture;
use futures_util::{Stream, StreamExt};
use http_body_util::BodyExt;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout, timeout_at};

/// The path of the session resource (RFC 8620 §2.2).
pub const SESSION_PATH: &str = "/.well-known/jmap";
/// The beginning of the paths of all other resources.
pub const PATH_PREFIX: &str = "/jmap/";
/// The path of the event source (RFC 8620 §7.3).
pub const EVENTS_PATH: &str = "/jmap/events";

/// Passes a request to a node that has the account's shard. The timeout leaves room for an upload.
pub(crate) const PROXY: HttpProxy<User> = HttpProxy::new("jmap", Duration::from_secs(590));
/// The timeout for the next piece of a request body.
const FRAME_TIMEOUT: Duration = Duration::from_secs(30);
/// The timeout for the whole body of an API request.
const BODY_TIMEOUT: Duration = Duration::from_secs(120);
/// The time in which a client must read the next chunk of a large response.
const CHUNK_TIMEOUT: Duration = Duration::from_secs(120);
/// The requests in progress on a node, for each resource. Together, the shares of one customer stay
/// below the connections of a listener.
const REQUESTS: Shares = Shares::new(4096, 512).per_account(CONCURRENT_REQUESTS_MAX);
const UPLOADS: Shares = Shares::new(512, 64).per_account(CONCURRENT_UPLOADS_MAX);
const DOWNLOADS: Shares = Shares::new(4096, 512).per_account(32);
const EVENT_STREAMS: Shares = Shares::new(16384, 2048).per_account(32);
/// A copy makes a call within a call.
const SHARED_CALLS: Shares = Shares::new(8192, 1024).per_account(2 * CONCURRENT_REQUESTS_MAX);
const SHARED_WATCHES: Shares = Shares::new(16384, 2048).per_account(256);
/// The interval at which the login of an event stream is checked.
const LOGIN_CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// From this size on, a response counts as a request in progress until the client has read it.
const HELD_RESPONSE_BYTES: usize = 1 << 20;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Resource {
    Api,
    Upload,
    Download,
    Image,
    Events,
    /// Like `Api`, for one call in the account of the path.
    Call,
    /// Waits for a change in the account of the path.
    Watch,
}

/// The sender of a request.
enum Sender {
    Client(Login),
    /// This node, on behalf of the user.
    Server,
    /// Another node, whose request must not be proxied again.
    Proxy,
}

fn no_resource() -> Problem {
    Problem::http(404, format!("no such resource; {SESSION_PATH} lists the URLs"))
}

impl Resource {
    /// Finds the resource of a request, and its account.
    fn of(request: &Request, user: User, sender: &Sender) -> Result<(Resource, AccountId), Problem> {
        let mut segments = request.uri().path().strip_prefix(PATH_PREFIX).unwrap_or_default().split('/');
        let name = segments.next();
        let is_client = matches!(sender, Sender::Client(_));
        let named = segments.next().and_then(|id| Id::Account.parse(id)).map(AccountId);
        let (resource, method, account) = match (name, named) {
            (Some("api"), _) => (Resource::Api, Method::POST, user.account),
            (Some("upload"), Some(account)) => (Resource::Upload, Method::POST, account),
            (Some("download"), Some(account)) => (Resource::Download, Method::GET, account),
            (Some("image"), _) => (Resource::Image, Method::GET, user.account),
            (Some("events"), _) => (Resource::Events, Method::GET, user.account),
            (Some("call"), Some(account)) if !is_client => (Resource::Call, Method::POST, account),
            (Some("watch"), Some(account)) if !is_client => (Resource::Watch, Method::POST, account),
            _ => return Err(no_resource()),
        };
        let is_head = resource == Resource::Download && request.method() == Method::HEAD;
        if request.method() != method && !is_head {
            return Err(Problem::http(405, format!("use {method}")));
        }
        Ok((resource, account))
    }
}

/// The requests in progress on this node.
pub(crate) struct Slots {
    requests: Pool,
    uploads: Pool,
    downloads: Pool,
    events: Pool,
    calls: Pool,
    watches: Pool,
    images: image::ImageLimits,
}

impl Slots {
    pub(crate) fn new() -> Slots {
        Slots {
            requests: Pool::new("jmap-requests", REQUESTS),
            uploads: Pool::new("jmap-uploads", UPLOADS),
            downloads: Pool::new("jmap-downloads", DOWNLOADS),
            events: Pool::new("jmap-events", EVENT_STREAMS),
            calls: Pool::new("jmap-shared-calls", SHARED_CALLS),
            watches: Pool::new("jmap-shared-watches", SHARED_WATCHES),
            images: image::ImageLimits::new(),
        }
    }

    fn acquire(&self, claimant: Claimant, resource: Resource) -> Result<Permit, Problem> {
        let (pool, limit) = match resource {
            Resource::Api => (&self.requests, Some("maxConcurrentRequests")),
            Resource::Upload => (&self.uploads, Some("maxConcurrentUpload")),
            Resource::Download | Resource::Image => (&self.downloads, None),
            Resource::Events => (&self.events, None),
            Resource::Call => (&self.calls, None),
            Resource::Watch => (&self.watches, None),
        };
        // The name of a limit tells a client that nothing ran, which a 503 alone does not.
        pool.try_acquire(claimant, 1).map_err(|busy| match (busy, limit) {
            (Busy::Account, Some(limit)) => Problem::limit(429, limit, busy),
            (Busy::Account, None) => Problem::http(429, busy),
            (Busy::Customer | Busy::Pool, Some(limit)) => Problem::limit(503, limit, busy),
            (Busy::Customer | Busy::Pool, None) => Problem::http(503, busy),
        })
    }
}

/// Keeps a request counted until its response body is sent or dropped.
fn holding(response: Response, slot: Permit) -> Response {
    response.map(|body| {
        Body::new(body.map_frame(move |frame| {
            let _ = &slot;
            frame
        }))
    })
}

/// Makes a body whose chunks a task reads, so that their source is freed if the client stops reading.
/// A failure breaks the connection, so that the client cannot take a part for the whole.
fn paced(chunks: impl Stream<Item = Result<Bytes, Error>> + Send + 'static) -> Body {
    let (sender, mut receiver) = tokio::sync::mpsc::channel(1);
    tokio::spawn(async move {
        let mut chunks = std::pin::pin!(chunks);
        while let Ok(Ok(permit)) = timeout(CHUNK_TIMEOUT, sender.reserve()).await {
            let chunk = chunks.next().await;
            let is_last = !matches!(chunk, Some(Ok(_)));
            permit.send(chunk);
            if is_last {
                break;
            }
        }
    });
    let abandoned = || Some(Err(unavailable("the client reads too slowly")));
    let received = futures_util::stream::poll_fn(move |context| {
        receiver.poll_recv(context).map(|chunk| chunk.unwrap_or_else(abandoned))
    });
    Body::from_stream(received.fuse())
}

/// Makes a [`paced`] body of bytes that are in memory. `memory` is released together with them.
fn in_chunks(mut rest: Bytes, memory: Option<Permit>) -> Body {
    // The chunks are copies, so that one that waits in the connection does not keep the whole.
    paced(futures_util::stream::iter(std::iter::from_fn(move || {
        let _ = &memory;
        let chunk = rest.split_to(rest.len().min(CHUNK_BYTES));
        (!chunk.is_empty()).then(|| Ok(Bytes::copy_from_slice(&chunk)))
    })))
}

fn json(status: StatusCode, media_type: &'static str, body: impl Into<Body>) -> Response {
    (status, [(header::CONTENT_TYPE, media_type), (header::CACHE_CONTROL, "no-store")], body.into())
        .into_response()
}

fn respond(result: Result<Response, Problem>) -> Response {
    result.unwrap_or_else(|problem| {
        let status = StatusCode::from_u16(problem.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        let mut response = json(status, "application/problem+json", problem.to_json().to_string());
        if status == StatusCode::UNAUTHORIZED {
            response.headers_mut().insert(header::WWW_AUTHENTICATE, HeaderValue::from_static("Bearer"));
        }
        response
    })
}

fn declared_size(headers: &HeaderMap) -> Option<u64> {
    headers.get(header::CONTENT_LENGTH)?.to_str().ok()?.parse().ok()
}

/// Receives the next piece of a body; `None` at its end.
async fn next_piece(body: &mut Body, deadline: Instant) -> Result<Option<Bytes>, Problem> {
    match timeout_at(deadline.min(Instant::now() + FRAME_TIMEOUT), body.frame()).await {
        Ok(None) => Ok(None),
        Ok(Some(Ok(frame))) => Ok(Some(frame.into_data().unwrap_or_default())),
        Ok(Some(Err(_))) => Err(Problem::http(400, "the body is incomplete")),
        Err(_) => Err(Problem::http(408, "the body arrives too slowly")),
    }
}

impl Jmap {
    /// Answers an authenticated request for [`SESSION_PATH`], or for a path below [`PATH_PREFIX`].
    pub fn serve(self: Arc<Self>, login: Login, request: Request) -> BoxFuture<'static, Response> {
        Box::pin(async move {
            if request.uri().path() == SESSION_PATH {
                let claimant = self.mail.peers().claimant(login.user.account);
                let jmap = Arc::clone(&self);
                let session = async move { jmap.session(&login, &request) };
                return respond(self.in_share(claimant, Box::pin(session)).await);
            }
            respond(self.route(login.user, Sender::Client(login), request).await)
        })
    }

    /// Answers a request that another node has authenticated.
    pub(crate) fn serve_proxied(
        self: Arc<Self>,
        user: User,
        request: Request,
    ) -> BoxFuture<'static, Response> {
        Box::pin(async move { respond(self.route(user, Sender::Proxy, request).await) })
    }

    /// Answers a request that this node makes on behalf of `user`.
    pub(crate) fn serve_own(self: &Arc<Self>, user: User, request: Request) -> BoxFuture<'static, Response> {
        let jmap = Arc::clone(self);
        Box::pin(async move { respond(jmap.route(user, Sender::Server, request).await) })
    }

    /// The account's shard according to the directory, if the account has the mailbox service.
    fn account(&self, user: User) -> Result<AccountRef, Problem> {
        let is_served =
            self.mail.directory().read().account(user.account).is_some_and(|own| own.services.mailbox);
        let at = self.mail.account_ref(user.account).filter(|_| is_served);
        at.ok_or_else(|| Problem::http(403, "the account has no mailbox"))
    }

    /// The shard of the account of a request, and the user's rights if it is a guest there. An account
    /// that shares nothing with the user looks like one that does not exist.
    async fn locate(
        &self,
        user: User,
        account: AccountId,
    ) -> Result<(AccountRef, Option<Arc<MailRights>>), Problem> {
        if account == user.account {
            return Ok((self.account(user)?, None));
        }
        self.mail.peers().directory_barrier().await.or_fail().map_err(problem)?;
        let at = self.mail.account_ref(account).ok_or_else(no_resource)?;
        let rights = self.guest_rights(user, at).filter(|rights| !rights.is_empty());
        Ok((at, Some(rights.ok_or_else(no_resource)?)))
    }

    /// Serves a resource, or proxies the request.
    async fn route(
        self: &Arc<Self>,
        user: User,
        sender: Sender,
        request: Request,
    ) -> Result<Response, Problem> {
        let (resource, account) = Resource::of(&request, user, &sender)?;
        let may_proxy = !matches!(sender, Sender::Proxy);
        let login = if let Sender::Client(login) = sender { Some(login) } else { None };
        let claimant = self.mail.peers().claimant(user.account);
        let slot = self.slots.acquire(claimant, resource)?;
        let (head, mut body) = request.into_parts();
        let mut received = None;
        if matches!(resource, Resource::Api | Resource::Call | Resource::Watch) {
            received = Some(self.receive(claimant, &head.headers, &mut body).await?);
        }
        if login.as_ref().is_some_and(|login| !(login.is_valid)()) {
            return Err(Problem::http(401, "the login has been revoked"));
        }
        if resource == Resource::Image {
            return Ok(holding(self.image(user, claimant, head.uri).await?, slot));
        }
        let (at, rights) = self.locate(user, account).await?;
        if resource == Resource::Upload {
            self.check_upload(user, at, &head.headers)?;
        }
        let response = match (self.mail.open_account(at).await.or_fail().map_err(problem)?, received) {
            (Location::Local(at), Some((bytes, _memory))) if resource == Resource::Watch => {
                json(StatusCode::OK, "application/json", self.watch(user, at, &bytes).await?)
            }
            (Location::Local(at), Some((bytes, memory))) => {
                return self.api(self.context(claimant, user, at), bytes, slot, memory).await;
            }
            (Location::Local(at), None) if resource == Resource::Upload => {
                self.upload(user, at, &head, body).await?
            }
            (Location::Local(at), None) if resource == Resource::Download => {
                self.download(user, at, &head, slot.clone()).await?
            }
            (Location::Local(at), None) => {
                let jmap = Arc::clone(self);
                self.in_share(claimant, Box::pin(async move { jmap.events(user, at, &head).await })).await?
            }
            (Location::Remote(at), received) if may_proxy => {
                let (bytes, _memory) = received.unzip();
                let request = Request::from_parts(head, bytes.map_or(body, Body::from));
                let response = PROXY.request(&self.mail, at, user, request).streamed().await;
                response.map_err(|error| Problem::http(error.status(), error))?
            }
            (Location::Remote(_), _) => return Err(Problem::http(503, "the account is moving; try again")),
            (Location::Deleted, _) => return Err(Problem::http(403, "the account is being deleted")),
        };
        let response = match login.filter(|_| response.status().is_success()) {
            Some(login) => response.map(|body| self.until_revoked(login, (account, rights), resource, body)),
            None => response,
        };
        Ok(holding(response, slot))
    }

    /// Ends an event stream, or breaks a download off, once the login would no longer succeed. The
    /// download of a guest also ends when it loses the right to read any mailbox of `account`.
    fn until_revoked(
        self: &Arc<Self>,
        login: Login,
        (account, granted): (AccountId, Option<Arc<MailRights>>),
        resource: Resource,
        body: Body,
    ) -> Body {
        let jmap = Arc::clone(self);
        let is_valid = move || {
            let is_kept =
                |before: &MailRights| jmap.rights(account, login.user.account).reads_as_much_as(before);
            (login.is_valid)() && jmap.account(login.user).is_ok() && granted.as_deref().is_none_or(is_kept)
        };
        match resource {
            Resource::Api | Resource::Upload | Resource::Image | Resource::Call | Resource::Watch => body,
            Resource::Download => Body::from_stream(body.into_data_stream().map(move |chunk| {
                if is_valid() { chunk } else { Err(axum::Error::new("the access has been revoked")) }
            })),
            Resource::Events => Body::from_stream(body.into_data_stream().take_until(async move {
                while is_valid() {
                    tokio::time::sleep(LOGIN_CHECK_INTERVAL).await;
                }
            })),
        }
    }

    /// Receives the body of an API request, and returns it with its share of the node's memory.
    async fn receive(
        &self,
        claimant: Claimant,
        headers: &HeaderMap,
        body: &mut Body,
    ) -> Result<(Bytes, Permit), Problem> {
        let media_type =
            headers.get(header::CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
        if !media_type.is_some_and(|name| name.trim().eq_ignore_ascii_case("application/json")) {
            return Err(Problem::request("notJSON", "the content type must be application/json"));
        }
        let too_large = || {
            Problem::limit(400, "maxSizeRequest", format!("a request has at most {REQUEST_MAX_BYTES} bytes"))
        };
        if declared_size(headers).is_some_and(|size| size > REQUEST_MAX_BYTES as u64) {
            return Err(too_large());
        }
        let memory = self.bodies.empty_permit(claimant);
        let mut bytes = Vec::new();
        let deadline = Instant::now() + BODY_TIMEOUT;
        while let Some(piece) = next_piece(body, deadline).await? {
            if bytes.len() + piece.len() > REQUEST_MAX_BYTES {
                return Err(too_large());
            }
            memory
                .try_grow(piece.len())
                .map_err(|busy| Problem::limit(503, "maxConcurrentRequests", busy))?;
            bytes.extend_from_slice(&piece);
        }
        Ok((bytes.into(), memory))
    }

    /// Runs an API request. The permits are released when the work ends, even if the client has left.
    async fn api(
        &self,
        context: Context,
        body: Bytes,
        slot: Permit,
        memory: Permit,
    ) -> Result<Response, Problem> {
        let claimant = context.claimant;
        let begin = move |mut context: Context| {
            let session_state = context.jmap.session_state(context.user);
            let calls = Calls::begin(&mut context, estafette_jmap::Request::parse(&body)?);
            drop(body);
            Ok::<_, Problem>(Running { calls, session_state, slot, _memory: memory }.advance(context))
        };
        let counted = match context.run(begin).await.map_err(problem)?? {
            Step::Done(counted) => counted,
            waiting => self.in_share(claimant, Box::pin(waiting.finish())).await?,
        };
        if counted.text.len() < HELD_RESPONSE_BYTES {
            return Ok(json(StatusCode::OK, "application/json", counted.text));
        }
        let length = [(header::CONTENT_LENGTH, HeaderValue::from(counted.text.len()))];
        let body = in_chunks(Bytes::from_owner(counted), None);
        Ok((length, json(StatusCode::OK, "application/json", body)).into_response())
    }
}

/// An API request whose calls have begun.
struct Running {
    calls: Calls,
    session_state: String,
    slot: Permit,
    _memory: Permit,
}

/// The state in which an API request leaves its worker.
enum Step {
    Waiting(Box<(Running, Context, Suspended)>),
    Done(Counted),
}

impl Step {
    /// Completes the waiting calls, and runs the calls between them.
    async fn finish(mut self) -> Result<Counted, Problem> {
        loop {
            let (mut running, context, call) = match self {
                Step::Done(counted) => return Ok(counted),
                Step::Waiting(waiting) => *waiting,
            };
            running.calls.complete(call).await;
            self = context.run(move |context| running.advance(context)).await.map_err(problem)?;
        }
    }
}

impl Running {
    fn advance(mut self, mut context: Context) -> Step {
        if let Some(call) = self.calls.run(&mut context) {
            return Step::Waiting(Box::new((self, context, call)));
        }
        let mut response = self.calls.finish(&context);
        response.insert("sessionState".to_owned(), self.session_state.into());
        let text = serde_json::Value::from(response).to_string();
        Step::Done(Counted { text, _held: (self.slot, context.budget) })
    }
}

/// A response that counts as a request in progress, and against its budget, while it is in memory.
struct Counted {
    text: String,
    _held: (Permit, Budget),
}

impl AsRef<[u8]> for Counted {
    fn as_ref(&self) -> &[u8] {
        self.text.as_bytes()
    }
}

/// The decoded value of a parameter in the query of a URL. A plus sign stays, as in media types.
fn parameter(uri: &axum::http::Uri, name: &str) -> Option<String> {
    let value = uri.query()?.split('&').find_map(|pair| pair.strip_prefix(name)?.strip_prefix('='))?;
    Some(percent_encoding::percent_decode_str(value).decode_utf8_lossy().into_owned())
}
