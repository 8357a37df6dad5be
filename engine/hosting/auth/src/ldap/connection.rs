//! An encrypted connection to an LDAP server, which runs one operation at a time.
//!
//! The caller limits the time of the whole exchange.

use super::failure;
use super::message::{self, BIND_RESPONSE, EXTENDED_RESPONSE, Entry, Response, SEARCH_DONE, Search};
use super::settings::{Endpoint, trust};
use bytes::BytesMut;
use estafette_egress::Net;
use estafette_model::{LdapFailure, LdapProblem, LdapSettings};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::timeout;

/// How long the server may stay silent.
const READ_TIMEOUT: Duration = Duration::from_secs(120);
/// How long the server has to take the request that ends the connection.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);
/// The room in the buffer before each read.
const READ_BYTES: usize = 16 * 1024;
/// The largest cookie of a paged search.
const COOKIE_MAX_BYTES: usize = 16 * 1024;
/// The result codes of RFC 4511 appendix A that need a decision.
const TIME_LIMIT_EXCEEDED: u32 = 3;
const SIZE_LIMIT_EXCEEDED: u32 = 4;
const ADMIN_LIMIT_EXCEEDED: u32 = 11;
const NO_SUCH_OBJECT: u32 = 32;
pub(super) const INVALID_CREDENTIALS: u32 = 49;

/// The most that a server may send, in bytes.
#[derive(Clone, Copy)]
pub(super) struct Limits {
    pub(super) message: usize,
    pub(super) total: usize,
}

impl Limits {
    /// The limits of an exchange about a few entries.
    pub(super) const SMALL: Limits = Limits { message: 256 * 1024, total: 1024 * 1024 };
}

/// The end of an operation.
pub(super) struct Ended {
    pub(super) code: u32,
    pub(super) text: String,
    cookie: Vec<u8>,
}

impl Ended {
    pub(super) fn failure(&self, problem: LdapProblem, what: &str) -> LdapFailure {
        failure(problem, format_args!("{what} (LDAP result {}) {}", self.code, self.text))
    }
}

/// Takes the entries of a search.
pub(super) type Visit<'a> = &'a mut (dyn FnMut(&Entry<'_>) -> Result<(), LdapFailure> + Send);

pub(super) trait Transport: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Transport for T {}

pub(super) struct Connection<S = Box<dyn Transport>> {
    stream: S,
    buffer: BytesMut,
    last_id: u32,
    /// `total` is the part that is left.
    limits: Limits,
}

fn broken(error: impl std::fmt::Display) -> LdapFailure {
    failure(LdapProblem::Connection, format_args!("the connection to the LDAP server broke: {error}"))
}

fn malformed() -> LdapFailure {
    failure(LdapProblem::Protocol, "the server's response is not valid LDAP; check the URL and its port")
}

impl Connection {
    /// Connects, and binds as the DN of the settings. `certificate` receives the server's fingerprint.
    pub(super) async fn open(
        net: &Net,
        (settings, password): (&LdapSettings, &[u8]),
        limits: Limits,
        certificate: &mut Option<String>,
    ) -> Result<Connection, LdapFailure> {
        let invalid = || failure(LdapProblem::Connection, "the URL or the CA certificate is invalid");
        let (endpoint, trust) = Endpoint::parse(&settings.url).zip(trust(settings)).ok_or_else(invalid)?;
        let dialed = net.dial(&endpoint.host, endpoint.port, false).await;
        let stream = dialed.map_err(|error| failure(LdapProblem::Connection, error))?;
        let mut plain = Connection { stream, buffer: BytesMut::new(), last_id: 0, limits: Limits::SMALL };
        if endpoint.needs_starttls {
            let ended =
                plain.run(&message::start_tls(), EXTENDED_RESPONSE, &mut |_| Err(malformed())).await?;
            if ended.code != 0 {
                return Err(ended.failure(LdapProblem::Tls, "the server refuses StartTLS"));
            }
        }
        // The buffer is dropped, because whatever is in it has arrived without protection.
        let secured = net.secure_trusting(&endpoint.host, plain.stream, &trust, certificate).await;
        let stream: Box<dyn Transport> = Box::new(secured.map_err(|error| failure(LdapProblem::Tls, error))?);
        let mut connection = Connection { stream, buffer: BytesMut::new(), last_id: plain.last_id, limits };
        if !settings.bind_dn.is_empty() {
            let ended = connection.bind(settings.bind_dn.as_bytes(), password).await?;
            if ended.code != 0 {
                return Err(
                    ended.failure(LdapProblem::Bind, "the server rejects the bind DN or its password")
                );
            }
        }
        Ok(connection)
    }

    /// Makes a simple bind. Without a DN or a password it would be anonymous, and succeed (RFC 4513 §5.1).
    pub(super) async fn bind(&mut self, dn: &[u8], password: &[u8]) -> Result<Ended, LdapFailure> {
        if dn.is_empty() || password.is_empty() {
            return Ok(Ended { code: INVALID_CREDENTIALS, text: String::new(), cookie: Vec::new() });
        }
        self.run(&message::bind(dn, password), BIND_RESPONSE, &mut |_| Err(malformed())).await
    }

    /// Runs a search to its successful end, and returns the cookie for its next page.
    pub(super) async fn search(
        &mut self,
        search: Search<'_>,
        visit: Visit<'_>,
    ) -> Result<Vec<u8>, LdapFailure> {
        let ended = self.run(&search.encode(), SEARCH_DONE, visit).await?;
        match ended.code {
            0 => Ok(ended.cookie),
            TIME_LIMIT_EXCEEDED | SIZE_LIMIT_EXCEEDED | ADMIN_LIMIT_EXCEEDED => Err(ended.failure(
                LdapProblem::Incomplete,
                "the server has cut the listing short; raise its size and time limits for the bind DN",
            )),
            NO_SUCH_OBJECT => Err(ended
                .failure(LdapProblem::Search, "the base DN does not exist, or the bind DN cannot read it")),
            _ => Err(ended.failure(LdapProblem::Search, "the server refuses the search")),
        }
    }

    /// Ends the connection in the way that servers do not log as an error.
    pub(super) async fn close(mut self) {
        let unbind = message::envelope(self.last_id.saturating_add(1), &message::UNBIND);
        let sent = async {
            self.stream.write_all(&unbind).await?;
            self.stream.shutdown().await
        };
        drop(timeout(CLOSE_TIMEOUT, sent).await);
    }
}

impl<S: Transport> Connection<S> {
    /// Sends an operation, and reads up to its response with the tag `last`.
    async fn run(&mut self, operation: &[u8], last: u8, visit: Visit<'_>) -> Result<Ended, LdapFailure> {
        self.last_id = self.last_id.saturating_add(1);
        self.stream.write_all(&message::envelope(self.last_id, operation)).await.map_err(broken)?;
        self.stream.flush().await.map_err(broken)?;
        loop {
            let received = self.receive().await?;
            match message::parse(&received).ok_or_else(malformed)? {
                // A notice of disconnection (RFC 4511 §4.4.1).
                (0, Response::Done { text, .. }) => return Err(broken(String::from_utf8_lossy(text))),
                (id, _) if id != self.last_id => return Err(malformed()),
                (_, Response::Entry(entry)) => visit(&entry)?,
                (_, Response::Reference) => {}
                (_, Response::Done { tag, code, text, cookie }) => {
                    if tag != last || cookie.len() > COOKIE_MAX_BYTES {
                        return Err(malformed());
                    }
                    let text = super::entries::text(text, super::DETAIL_MAX_BYTES);
                    return Ok(Ended { code, text, cookie: cookie.to_vec() });
                }
            }
        }
    }

    async fn receive(&mut self) -> Result<BytesMut, LdapFailure> {
        loop {
            if let Some((header, content)) = message::sizes(&self.buffer).map_err(|_| malformed())? {
                let size = header.saturating_add(content);
                if size > self.limits.message.min(self.limits.total) {
                    return Err(failure(LdapProblem::Limit, "the server's response is too large"));
                }
                if size <= self.buffer.len() {
                    self.limits.total -= size;
                    return Ok(self.buffer.split_to(size));
                }
            }
            self.buffer.reserve(READ_BYTES);
            let read = timeout(READ_TIMEOUT, self.stream.read_buf(&mut self.buffer)).await;
            if read.map_err(broken)?.map_err(broken)? == 0 {
                return Err(broken("the server has closed it"));
            }
        }
    }
}
