//! The errors of listeners, connections and TLS.

use std::path::PathBuf;

/// An error of a connection, of a listener or of the I/O driver.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The peer disconnected, timed out, or failed the TLS handshake.
    #[error("connection failed: {0}")]
    Connection(#[from] std::io::Error),
    /// A load balancer sent no valid PROXY protocol header.
    #[error("invalid PROXY protocol header: {0}")]
    ProxyHeader(#[from] estafette_proxy::Error),
    /// The named operation exceeded its timeout because of the peer.
    #[error("{0} timed out")]
    Timeout(&'static str),
    /// A session cannot be injected because the session limit is reached. Transient.
    #[error("the session limit (sessions.max) is reached")]
    Full,
    /// A session cannot be injected because the server is shutting down. Transient.
    #[error("the server is shutting down")]
    Stopping,
    /// The configured I/O driver is unavailable. Fatal at start.
    #[error("{0}")]
    Io(String),
    /// A session thread or its eventfd cannot be created. Fatal at start.
    #[error("cannot start a session thread: {0}")]
    Thread(std::io::Error),
    /// An address cannot be bound. Fatal at start.
    #[error("cannot listen on {address}: {source}")]
    Bind {
        /// The address of the listener.
        address: std::net::SocketAddr,
        /// The system's error.
        source: std::io::Error,
    },
    /// The keys for TLS session tickets cannot be generated. Fatal at start.
    #[error("cannot initialize TLS: {0}")]
    Tls(#[from] rustls::Error),
    /// A certificate or key is unusable. Fatal at start; at a reload, the previous certificates
    /// stay in use.
    #[error("cannot use the certificate or key file {path}: {reason}", path = path.display())]
    Certificate {
        /// The certificate or key file.
        path: PathBuf,
        /// A description of the problem.
        reason: String,
    },
}
