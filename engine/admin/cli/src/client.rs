//! A typed HTTP client for the control socket.
//!
//! The declaration of an operation gives the method, the path, the media type and the types of the
//! query, the body and the response, so a call that disagrees with it does not compile.
//!
//! Calls block, so that no command is a future. Only encoding and decoding are generic.

use crate::CliError;
use bytes::Bytes;
use estafette_api_types as wire;
use estafette_api_types::operations::{Content, Method, NoBody, NoQuery, Operation, Raw};
use estafette_api_types::socket::{SOCKET_NAME, SocketDirectory, socket_path};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Request, Response, StatusCode, header};
use hyper_util::rt::TokioIo;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use tokio::net::UnixStream;
use tokio::runtime::{Builder, Runtime};

/// The maximum size of a response.
const RESPONSE_MAX_BYTES: usize = 256 * 1024 * 1024;
/// The number of entries to request per page.
pub(crate) const PAGE: usize = 1000;
/// How long a request is repeated while the server has no room for it, and at which interval.
const BUSY_TIMEOUT: Duration = Duration::from_secs(900);
const BUSY_INTERVAL: Duration = Duration::from_secs(1);

/// The query of a list that [`Client::list`] can read to its end.
pub(crate) trait PagedQuery: Serialize {
    /// Selects the page that follows the cursor `after`, or the first one.
    fn select_page(&mut self, after: Option<String>);
}

macro_rules! paged_queries {
    ($($query:ident),+) => {
        $(impl PagedQuery for wire::$query {
            fn select_page(&mut self, after: Option<String>) {
                self.after = after;
                self.limit = Some(PAGE);
            }
        })+
    };
}

paged_queries!(AccountQuery, AttentionQuery, DomainQuery, ListQuery, QuarantineCountQuery, QuarantineQuery);

/// An encoded request, which can be sent more than once.
struct Call<'a> {
    method: Method,
    /// The absolute path, and the query if there is one.
    target: String,
    media_type: Option<&'a str>,
    body: Bytes,
}

impl Call<'_> {
    fn new<O: Operation>(operation: &O, body: Bytes) -> Self {
        let declaration = O::declaration();
        let media_type = media_type(declaration.request);
        Call { method: declaration.method, target: operation.path(), media_type, body }
    }

    fn with_query<O>(operation: &O, query: &O::Query, body: Bytes) -> Result<Self, CliError>
    where
        O: Operation<Query: Serialize>,
    {
        let query = serde_urlencoded::to_string(query).map_err(cannot_build)?;
        let mut call = Call::new(operation, body);
        call.target = format!("{}?{query}", call.target);
        Ok(call)
    }
}

/// A connection to the server.
pub(crate) struct Client {
    data: PathBuf,
    sender: SendRequest<Full<Bytes>>,
    /// Its thread watches the connection between calls too, and so notices when the server closes it.
    runtime: Runtime,
}

impl Client {
    /// Connects to the server that runs on the data directory.
    pub(crate) fn connect(data: &Path) -> Result<Client, CliError> {
        let runtime = Builder::new_multi_thread().worker_threads(1).enable_io().build();
        let runtime = runtime.map_err(CliError::Runtime)?;
        let sender = runtime.block_on(Self::open(data))?;
        Ok(Client { data: data.to_owned(), sender, runtime })
    }

    async fn open(data: &Path) -> Result<SendRequest<Full<Bytes>>, CliError> {
        let absent = |source| CliError::NotRunning { socket: socket_path(data), source };
        let directory = SocketDirectory::open(data).map_err(absent)?;
        let stream = UnixStream::connect(directory.join(SOCKET_NAME)).await.map_err(absent)?;
        let (sender, connection) = handshake(TokioIo::new(stream)).await.map_err(CliError::Connection)?;
        tokio::spawn(connection);
        Ok(sender)
    }

    /// Calls an operation that has neither a query nor a body.
    pub(crate) fn call<O>(&mut self, operation: &O) -> Result<O::Response, CliError>
    where
        O: Operation<Query = NoQuery, Request = NoBody, Response: DeserializeOwned>,
    {
        self.fetch(&Call::new(operation, Bytes::new()))
    }

    /// Calls an operation that has a JSON body.
    pub(crate) fn send<O>(&mut self, operation: &O, body: &O::Request) -> Result<O::Response, CliError>
    where
        O: Operation<Query = NoQuery, Request: Serialize, Response: DeserializeOwned>,
    {
        let body = serde_json::to_vec(body).map_err(cannot_build)?;
        self.fetch(&Call::new(operation, body.into()))
    }

    /// As [`Client::send`], but returns a refusal whole, with the field that it names.
    pub(crate) fn send_for_body<O>(
        &mut self,
        operation: &O,
        body: &O::Request,
    ) -> Result<Result<O::Response, wire::ErrorBody>, CliError>
    where
        O: Operation<Query = NoQuery, Request: Serialize, Response: DeserializeOwned>,
    {
        let body = serde_json::to_vec(body).map_err(cannot_build)?;
        let response = self.begin(&Call::new(operation, body.into()))?;
        match self.receive(response)? {
            Ok(bytes) => serde_json::from_slice(&bytes).map(Ok).map_err(|_| CliError::InvalidResponse),
            Err(error) => Ok(Err(error)),
        }
    }

    /// Calls an operation that has a query.
    pub(crate) fn query<O>(&mut self, operation: &O, query: &O::Query) -> Result<O::Response, CliError>
    where
        O: Operation<Query: Serialize, Request = NoBody, Response: DeserializeOwned>,
    {
        self.fetch(&Call::with_query(operation, query, Bytes::new())?)
    }

    /// Fetches all pages of a list.
    pub(crate) fn list<O, T>(&mut self, operation: &O, mut query: O::Query) -> Result<Vec<T>, CliError>
    where
        O: Operation<Query: PagedQuery, Request = NoBody, Response = wire::Page<T>>,
        T: DeserializeOwned,
    {
        let mut items = Vec::new();
        query.select_page(None);
        loop {
            let page = self.query(operation, &query)?;
            items.extend(page.items);
            if page.next.is_none() {
                return Ok(items);
            }
            query.select_page(page.next);
        }
    }

    /// Calls an operation whose body is not JSON.
    pub(crate) fn upload<O>(&mut self, operation: &O, body: Bytes) -> Result<O::Response, CliError>
    where
        O: Operation<Query = NoQuery, Request = Raw, Response: DeserializeOwned>,
    {
        self.fetch(&Call::new(operation, body))
    }

    /// As [`Client::upload`], for an operation that takes any media type, and stores it with the body.
    pub(crate) fn upload_as<O>(
        &mut self,
        operation: &O,
        media_type: &str,
        body: Bytes,
    ) -> Result<O::Response, CliError>
    where
        O: Operation<Query = NoQuery, Request = Raw, Response: DeserializeOwned>,
    {
        self.fetch(&Call { media_type: Some(media_type), ..Call::new(operation, body) })
    }

    /// As [`Client::upload`], for an operation that has a query.
    pub(crate) fn upload_with_query<O>(
        &mut self,
        operation: &O,
        query: &O::Query,
        body: Bytes,
    ) -> Result<O::Response, CliError>
    where
        O: Operation<Query: Serialize, Request = Raw, Response: DeserializeOwned>,
    {
        self.fetch(&Call::with_query(operation, query, body)?)
    }

    /// Writes a response of any size to `out`, and returns its size in bytes.
    pub(crate) fn download<O>(
        &mut self,
        operation: &O,
        query: &O::Query,
        out: &mut dyn Write,
    ) -> Result<u64, CliError>
    where
        O: Operation<Query: Serialize, Request = NoBody, Response = Raw>,
    {
        self.copy(&Call::with_query(operation, query, Bytes::new())?, out)
    }

    fn fetch<T: DeserializeOwned>(&mut self, call: &Call<'_>) -> Result<T, CliError> {
        serde_json::from_slice(&self.exchange(call)?).map_err(|_| CliError::InvalidResponse)
    }

    fn copy(&mut self, call: &Call<'_>, out: &mut dyn Write) -> Result<u64, CliError> {
        let response = self.begin(call)?;
        if !response.status().is_success() {
            return self.collect(response).and(Err(CliError::InvalidResponse));
        }
        let mut body = response.into_body();
        let mut size = 0;
        while let Some(frame) = self.runtime.block_on(body.frame()) {
            if let Some(bytes) = frame.map_err(|_| CliError::BrokenOff)?.data_ref() {
                out.write_all(bytes)?;
                size += bytes.len() as u64;
            }
        }
        Ok(out.flush().map(|()| size)?)
    }

    fn exchange(&mut self, call: &Call<'_>) -> Result<Bytes, CliError> {
        let response = self.begin(call)?;
        self.collect(response)
    }

    /// Sends a request, and repeats it while the customer's share is used up.
    fn begin(&mut self, call: &Call<'_>) -> Result<Response<Incoming>, CliError> {
        let began = Instant::now();
        while began.elapsed() < BUSY_TIMEOUT {
            let response = self.attempt(call)?;
            let is_busy = response.status() == StatusCode::SERVICE_UNAVAILABLE
                && response.headers().contains_key(header::RETRY_AFTER);
            if !is_busy {
                return Ok(response);
            }
            // The connection can be used again only after the response has been read.
            let _ = self.collect(response);
            std::thread::sleep(BUSY_INTERVAL);
        }
        self.attempt(call)
    }

    /// Sends a request, reconnecting first if the server has closed the connection.
    fn attempt(&mut self, call: &Call<'_>) -> Result<Response<Incoming>, CliError> {
        if self.sender.is_closed() {
            self.sender = self.runtime.block_on(Self::open(&self.data))?;
        }
        let mut request = Request::builder()
            .method(call.method.as_str())
            .uri(&call.target)
            .header(header::HOST, "localhost");
        if let Some(media_type) = call.media_type {
            request = request.header(header::CONTENT_TYPE, media_type);
        }
        let request = request.body(Full::new(call.body.clone())).map_err(cannot_build)?;
        self.runtime.block_on(self.sender.ready()).map_err(CliError::Connection)?;
        self.runtime.block_on(self.sender.send_request(request)).map_err(CliError::Connection)
    }

    fn collect(&self, response: Response<Incoming>) -> Result<Bytes, CliError> {
        self.receive(response)?
            .map_err(|error| CliError::Refused { code: error.code, message: error.message })
    }

    fn receive(&self, response: Response<Incoming>) -> Result<Result<Bytes, wire::ErrorBody>, CliError> {
        let status = response.status();
        let body = Limited::new(response.into_body(), RESPONSE_MAX_BYTES);
        let collected =
            self.runtime.block_on(body.collect()).map_err(|error| match error.downcast::<hyper::Error>() {
                Ok(error) => CliError::Connection(*error),
                // The response exceeds the size limit.
                Err(_) => CliError::InvalidResponse,
            });
        let bytes = collected?.to_bytes();
        if status.is_success() {
            return Ok(Ok(bytes));
        }
        let unexplained = |_| wire::ErrorBody::new(status.as_str(), status.to_string());
        Ok(Err(serde_json::from_slice(&bytes).unwrap_or_else(unexplained)))
    }
}

fn media_type(content: Content) -> Option<&'static str> {
    match content {
        Content::Nothing => None,
        Content::Json(_) | Content::Page(_) => Some("application/json"),
        Content::Form(_) => Some("application/x-www-form-urlencoded"),
        Content::File(media_type) | Content::Stream(media_type) => Some(media_type),
    }
}

fn cannot_build(error: impl ToString) -> CliError {
    CliError::argument("cannot build the request", error)
}
