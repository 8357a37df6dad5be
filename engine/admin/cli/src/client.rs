//! A typed HTTP client for the control socket. All paths are relative to `/api/v1`.
//!
//! Calls block, so that no command is a future. Only encoding and decoding are generic.

use crate::CliError;
use bytes::Bytes;
use estafette_api_types as wire;
use estafette_api_types::socket::{SOCKET_NAME, SocketDirectory, socket_path};
use http_body_util::{BodyExt, Full, Limited};
use hyper::body::Incoming;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper::{Method, Request, Response, StatusCode, header};
use hyper_util::rt::TokioIo;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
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

const JSON: &str = "application/json";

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

    pub(crate) fn get<T: DeserializeOwned>(&mut self, path: &str) -> Result<T, CliError> {
        self.call(Method::GET, path)
    }

    pub(crate) fn delete<T: DeserializeOwned>(&mut self, path: &str) -> Result<T, CliError> {
        self.call(Method::DELETE, path)
    }

    pub(crate) fn post<T: DeserializeOwned>(
        &mut self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, CliError> {
        self.send(Method::POST, path, JSON, to_json(body)?)
    }

    pub(crate) fn put<T: DeserializeOwned>(
        &mut self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, CliError> {
        self.send(Method::PUT, path, JSON, to_json(body)?)
    }

    pub(crate) fn patch<T: DeserializeOwned>(
        &mut self,
        path: &str,
        body: &impl Serialize,
    ) -> Result<T, CliError> {
        self.send(Method::PATCH, path, JSON, to_json(body)?)
    }

    /// Sends a request without a body.
    pub(crate) fn call<T: DeserializeOwned>(&mut self, method: Method, path: &str) -> Result<T, CliError> {
        self.send(method, path, "application/octet-stream", Bytes::new())
    }

    /// Fetches all pages of a list.
    pub(crate) fn list<T: DeserializeOwned>(
        &mut self,
        path: &str,
        mut query: wire::ListQuery,
    ) -> Result<Vec<T>, CliError> {
        query.limit = Some(PAGE);
        let mut items = Vec::new();
        loop {
            let page: wire::Page<T> = self.get(&with_query(path, &query)?)?;
            items.extend(page.items);
            query.after = page.next;
            if query.after.is_none() {
                return Ok(items);
            }
        }
    }

    /// Sends a request with an arbitrary body, reconnecting first if the server closed the
    /// connection.
    pub(crate) fn send<T: DeserializeOwned>(
        &mut self,
        method: Method,
        path: &str,
        content_type: &str,
        body: Bytes,
    ) -> Result<T, CliError> {
        let bytes = self.exchange(method, path, content_type, body)?;
        serde_json::from_slice(&bytes).map_err(|_| CliError::InvalidResponse)
    }

    /// Fetches a response that is not JSON.
    pub(crate) fn get_bytes(&mut self, path: &str) -> Result<Bytes, CliError> {
        self.exchange(Method::GET, path, JSON, Bytes::new())
    }

    /// Writes a response of any size to `out`, and returns its size in bytes.
    pub(crate) fn download(&mut self, path: &str, out: &mut dyn Write) -> Result<u64, CliError> {
        let response = self.begin(Method::GET, path, JSON, Bytes::new())?;
        if !response.status().is_success() {
            return self.collect(response).and(Err(CliError::InvalidResponse));
        }
        let (mut body, mut size) = (response.into_body(), 0);
        while let Some(frame) = self.runtime.block_on(body.frame()) {
            if let Some(bytes) = frame.map_err(|_| CliError::BrokenOff)?.data_ref() {
                out.write_all(bytes)?;
                size += bytes.len() as u64;
            }
        }
        Ok(out.flush().map(|()| size)?)
    }

    fn exchange(
        &mut self,
        method: Method,
        path: &str,
        content_type: &str,
        body: Bytes,
    ) -> Result<Bytes, CliError> {
        let response = self.begin(method, path, content_type, body)?;
        self.collect(response)
    }

    /// Sends a request, and repeats it while the customer's share is used up.
    fn begin(
        &mut self,
        method: Method,
        path: &str,
        content_type: &str,
        body: Bytes,
    ) -> Result<Response<Incoming>, CliError> {
        let began = Instant::now();
        while began.elapsed() < BUSY_TIMEOUT {
            let response = self.attempt(method.clone(), path, content_type, body.clone())?;
            let is_busy = response.status() == StatusCode::SERVICE_UNAVAILABLE
                && response.headers().contains_key(header::RETRY_AFTER);
            if !is_busy {
                return Ok(response);
            }
            // The connection can be used again only after the response has been read.
            let _ = self.collect(response);
            std::thread::sleep(BUSY_INTERVAL);
        }
        self.attempt(method, path, content_type, body)
    }

    fn attempt(
        &mut self,
        method: Method,
        path: &str,
        content_type: &str,
        body: Bytes,
    ) -> Result<Response<Incoming>, CliError> {
        if self.sender.is_closed() {
            self.sender = self.runtime.block_on(Self::open(&self.data))?;
        }
        let request = Request::builder()
            .method(method)
            .uri(format!("{}{path}", wire::BASE_PATH))
            .header("host", "localhost")
            .header("content-type", content_type)
            .body(Full::new(body))
            .map_err(|error| CliError::argument("cannot build the request", error))?;
        self.runtime.block_on(self.sender.ready()).map_err(CliError::Connection)?;
        self.runtime.block_on(self.sender.send_request(request)).map_err(CliError::Connection)
    }

    fn collect(&self, response: Response<Incoming>) -> Result<Bytes, CliError> {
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
            return Ok(bytes);
        }
        let wire::ErrorBody { code, message, .. } = serde_json::from_slice(&bytes)
            .unwrap_or_else(|_| wire::ErrorBody::new(status.as_str(), status.to_string()));
        Err(CliError::Refused { code, message })
    }
}

fn to_json(body: &impl Serialize) -> Result<Bytes, CliError> {
    serde_json::to_vec(body)
        .map(Bytes::from)
        .map_err(|error| CliError::argument("cannot build the request", error))
}

/// Appends a query string to a path.
pub(crate) fn with_query(path: &str, query: &impl Serialize) -> Result<String, CliError> {
    let query = serde_urlencoded::to_string(query)
        .map_err(|error| CliError::argument("cannot build the request", error))?;
    Ok(format!("{path}{}{query}", if path.contains('?') { '&' } else { '?' }))
}

/// Percent-encodes a path segment, leaving only the unreserved characters (RFC 3986 §2.3).
pub(crate) fn escape(text: &str) -> String {
    const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    utf8_percent_encode(text, RESERVED).to_string()
}
