//! The interface between the driver and a protocol: sessions, backend requests and timeouts.

use crate::{ConnectionClass, Party, RevocationSignal};
use bytes::Bytes;
use estafette_machine::{Revocation, SessionMachine};
use estafette_types::AccountId;
use std::future::Future;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};

/// The number of a session, unique within one run of the process. Every log line of the session
/// carries it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct SessionId(pub u64);

impl std::fmt::Display for SessionId {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "s{:x}", self.0)
    }
}

/// The client connection of a session.
#[derive(Clone, Copy, Debug)]
pub struct Peer {
    /// The ID of the session.
    pub session: SessionId,
    /// The client's address.
    pub remote: SocketAddr,
    /// The listener's address, which is unspecified if it listens on all interfaces.
    pub local: SocketAddr,
    /// Whether the connection began with a TLS handshake.
    pub implicit_tls: bool,
}

/// The connection limit for which a client is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// The node has reached its limit on all sessions.
    Full,
    /// The client address, or its IPv6 /48 network, has reached its limit.
    Address,
}

impl Refusal {
    /// Returns the value of the `reason` label in metrics.
    pub fn label(self) -> &'static str {
        match self {
            Refusal::Full => "session_limit",
            Refusal::Address => "client_limit",
        }
    }
}

/// Handles the backend requests of one session.
pub trait Service<M: SessionMachine>: Send + 'static {
    /// The kinds of request, as values of the `command` label in metrics.
    const REQUEST_KINDS: &'static [&'static str];
    /// Returns the index of a request's kind in [`Service::REQUEST_KINDS`]. A request with an index
    /// out of range is not counted.
    fn request_kind(ask: &M::Request) -> usize;
    /// Tells the watchdog that the session now works on this request, and then on its response.
    fn describe(ask: &M::Request, account: Option<AccountId>) {
        let kind = Self::REQUEST_KINDS.get(Self::request_kind(ask));
        estafette_watchdog::describe(kind.copied().unwrap_or("other"), account);
    }
    /// Performs a request and returns its response.
    fn handle(&mut self, ask: M::Request) -> impl Future<Output = M::Response> + Send;
    /// Returns the party in whose share of its thread the session runs. It is asked at the start and
    /// after each request. A session without a party has a share of its own.
    fn party(&self) -> Option<Party> {
        None
    }
    /// Runs a long step of the state machine on a worker, and returns `None` if it has panicked. A
    /// service must implement this if its state machine uses `Action::Compute`.
    fn compute<T: Send + 'static>(
        &mut self,
        step: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = Option<T>> + Send {
        std::future::ready(Some(step()))
    }
    /// Returns the backend to which the session is proxied from now on, if the last request chose
    /// one.
    fn take_proxy_target(&mut self) -> Option<Box<ProxyTarget>> {
        None
    }
    /// Replaces [`Peer::remote`] by the client that a trusted proxy has named.
    fn set_client(&mut self, _client: SocketAddr) {}
    /// Adapts the session to the name that the client has asked for (SNI), before the session learns of
    /// the TLS handshake.
    fn set_server_name(&self, _session: &mut M, _name: Option<&str>) {}
    /// Returns the signal that ends the session. It is called once, before the session opens. The
    /// future of [`Service::handle`] may be dropped after the signal has been raised.
    fn revocation_signal(&self) -> Option<Arc<RevocationSignal>> {
        None
    }
    /// Completes when something that the session watches has changed. The future must be
    /// cancellation safe.
    fn changed(&mut self) -> impl Future<Output = ()> + Send {
        std::future::pending()
    }
}

/// The backend to which the rest of a session is proxied.
pub struct ProxyTarget {
    /// The connection to the backend. End of file ends the session normally, and an error means
    /// that the backend was lost.
    pub stream: Box<dyn Duplex>,
    /// Supplies the final response to the client.
    pub observer: Box<dyn ProxyObserver>,
}

/// A bidirectional byte stream.
pub trait Duplex: AsyncRead + AsyncWrite + Send + Sync + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Sync + Unpin> Duplex for T {}

/// Observes the backend's output, to decide whether a final response can be appended to it.
pub trait ProxyObserver: Send + Sync {
    /// Receives the next bytes that are sent to the client.
    fn observe(&mut self, bytes: &[u8]);
    /// Returns the final response, or `None` if the client would read it as part of an unfinished
    /// one.
    fn final_response(&self, why: ProxyEnd) -> Option<Bytes>;
}

/// The reason for which a proxied session ends early.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProxyEnd {
    /// The connection to the backend was lost.
    Lost,
    /// This node is shutting down.
    Stopping,
    /// The login is no longer valid.
    Revoked(Revocation),
}

/// Creates the sessions of a listener.
pub trait Protocol: Send + Sync + 'static {
    /// The state machine of a session.
    type SessionMachine: SessionMachine<Request: Send, Response: Send> + Send + 'static;
    /// The handler of the state machine's backend requests.
    type Service: Service<Self::SessionMachine>;
    /// The listener's name in logs and metrics (`smtp`, `imaps`).
    fn name(&self) -> &'static str;
    /// Creates the state machine and its service for a new connection.
    fn open(&self, peer: Peer) -> (Self::SessionMachine, Self::Service);
    /// Returns the part of the node's sessions that the connections may use.
    fn class(&self) -> ConnectionClass {
        ConnectionClass::Client
    }
    /// Returns the response for a client that exceeds a connection limit (`421 …`, `* BYE …`).
    fn refusal(&self, why: Refusal) -> Bytes;
}

/// The timeouts that the driver applies to all sessions of a listener.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The timeout of a TLS handshake, and of a PROXY protocol header.
    pub handshake_timeout: Duration,
    /// The time within which the client must accept pending output.
    pub write_timeout: Duration,
    /// The time that sessions have to end after shutdown has begun.
    pub drain_timeout: Duration,
    /// How long input is read and discarded after the server has closed its side. Closing a socket
    /// with unread input resets the connection, which can destroy the last response before the peer
    /// reads it.
    pub linger: Duration,
}

impl Default for Limits {
    fn default() -> Limits {
        Limits {
            handshake_timeout: Duration::from_secs(20),
            write_timeout: Duration::from_secs(300),
            drain_timeout: Duration::from_secs(10),
            linger: Duration::from_secs(2),
        }
    }
}
