//! Connections to a server that an operator or a customer has named, such as an old mail server.
//!
//! Invariant: a host that is not trusted is reached only through the guard.

use crate::{ConnectError, Guard, Net};
use std::fmt::Display;
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::{self, pki_types::ServerName};

/// How long one address has to accept the connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The most addresses of a host that are tried.
const ADDRESSES_MAX: usize = 4;

/// Why a server cannot be reached.
#[derive(Debug, thiserror::Error)]
pub enum DialError {
    /// A later attempt may succeed.
    #[error("{0}")]
    Temporary(String),
    /// The guard refuses the host, the host has no address, or its certificate is invalid.
    #[error("{0}")]
    Unusable(String),
}

impl Net {
    /// Connects to a host name or an IP address. A host that `is_trusted`, because an operator has
    /// named it, is resolved by the system and may be in a private network.
    ///
    /// # Errors
    /// The error of the first address, if none accepts the connection.
    #[crate::boxed]
    pub async fn dial(&self, host: &str, port: u16, is_trusted: bool) -> Result<TcpStream, DialError> {
        let failed = |error: &dyn Display| DialError::Temporary(format!("{host}: {error}"));
        let addresses: Vec<IpAddr> = match host.parse() {
            Ok(address) => vec![address],
            Err(_) if is_trusted => {
                let found = tokio::net::lookup_host((host, port)).await;
                found.map_err(|error| failed(&error))?.map(|address| address.ip()).collect()
            }
            Err(_) => self.resolver().ips(host).await.map_err(|error| failed(&error))?.records,
        };
        let guard = if is_trusted { Guard::unrestricted() } else { self.guard().clone() };
        let mut first = None;
        for address in addresses.into_iter().take(ADDRESSES_MAX) {
            match guard.connect((address, port).into(), None, CONNECT_TIMEOUT).await {
                Ok(stream) => return Ok(stream),
                Err(error) => first = first.or(Some(error)),
            }
        }
        Err(match first {
            Some(error @ ConnectError::Refused(_)) => DialError::Unusable(error.to_string()),
            Some(error) => DialError::Temporary(error.to_string()),
            None => DialError::Unusable(format!("{host} has no address")),
        })
    }

    /// Starts TLS, and verifies the certificate for `host`. The caller limits the time.
    ///
    /// # Errors
    /// If the handshake fails.
    pub async fn secure<S: AsyncRead + AsyncWrite + Unpin>(
        &self,
        host: &str,
        stream: S,
    ) -> Result<TlsStream<S>, DialError> {
        let failed = |error: &dyn Display| DialError::Unusable(format!("TLS with {host} failed: {error}"));
        let name = ServerName::try_from(host.to_owned()).map_err(|error| failed(&error))?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = rustls::ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| failed(&error))?
            .with_root_certificates(self.roots())
            .with_no_client_auth();
        TlsConnector::from(Arc::new(config)).connect(name, stream).await.map_err(|error| match error.kind() {
            io::ErrorKind::InvalidData => failed(&error),
            _ => DialError::Temporary(error.to_string()),
        })
    }
}
