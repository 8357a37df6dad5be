//! The parts of a connection to the old server that IMAP and POP3 share.
//!
//! A host that no operator has named is reached only through the guard. The password is sent only
//! after the certificate was verified, unless an operator has switched encryption off.

use crate::Error;
use base64::Engine;
use estafette_directory::{ImapSecurity, ImapSource};
use estafette_egress::{DialError, Net};
use std::io;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::time::timeout;

/// How long everything up to the end of the login may take.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(90);
/// How long a command may take, with all of its responses.
pub(crate) const COMMAND_TIMEOUT: Duration = Duration::from_secs(600);
/// How long a busy server may take to end a session, which counts towards the limit on its load until then.
pub(crate) const LOGOUT_TIMEOUT: Duration = Duration::from_secs(10);
const BUFFER_BYTES: usize = 64 * 1024;

pub(crate) trait Socket: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Sync + Unpin> Socket for S {}

/// A connection with or without TLS.
pub(crate) struct Stream(pub(crate) BufReader<Box<dyn Socket>>);

fn not_connected(error: DialError) -> Error {
    match error {
        DialError::Temporary(text) => Error::Connect(text),
        DialError::Unusable(text) => Error::Unusable(text),
    }
}

impl Stream {
    fn new(socket: Box<dyn Socket>) -> Stream {
        Stream(BufReader::with_capacity(BUFFER_BYTES, socket))
    }

    /// Connects to a service of the source's host, with TLS if that is implicit.
    #[crate::boxed]
    pub(crate) async fn connect(
        net: &Net,
        source: &ImapSource,
        (port, security): (u16, ImapSecurity),
    ) -> Result<Stream, Error> {
        let socket = net.dial(&source.host, port, source.by_operator).await.map_err(not_connected)?;
        let stream = Stream::new(Box::new(socket));
        if security == ImapSecurity::Tls { stream.secure(net, &source.host).await } else { Ok(stream) }
    }

    /// Starts TLS. Input that is buffered was sent in the clear, and is discarded.
    #[crate::boxed]
    pub(crate) async fn secure(self, net: &Net, host: &str) -> Result<Stream, Error> {
        Ok(Stream::new(Box::new(net.secure(host, self.0.into_inner()).await.map_err(not_connected)?)))
    }

    pub(crate) async fn write(&mut self, lines: &[u8]) -> Result<(), Error> {
        within(COMMAND_TIMEOUT, async {
            self.0.write_all(lines).await?;
            Ok(self.0.flush().await?)
        })
        .await
    }
}

/// Treats work that takes longer than `limit` as a lost connection.
pub(crate) async fn within<T>(
    limit: Duration,
    work: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    timeout(limit, work).await.map_err(|_| Error::Connection(io::ErrorKind::TimedOut.into()))?
}

/// Limits the time of a login.
pub(crate) async fn within_login<T>(login: impl Future<Output = Result<T, Error>>) -> Result<T, Error> {
    let slow = |_| Error::Connect("the login timed out; check the port and the security".into());
    timeout(LOGIN_TIMEOUT, login).await.map_err(slow)?
}

/// The response of SASL PLAIN (RFC 4616) in base64. A master user names the account as the
/// authorization identity. Fails for credentials that could not be part of a command either.
pub(crate) fn plain_response(source: &ImapSource, password: &str) -> Result<String, Error> {
    let parts: [&str; 3] = match &source.master {
        Some(master) => [&source.login, master, password],
        None => ["", &source.login, password],
    };
    if parts.iter().any(|text| text.contains(['\r', '\n', '\0'])) {
        return Err(Error::Login("a name or the password has a control character".into()));
    }
    Ok(base64::engine::general_purpose::STANDARD.encode(parts.join("\0")))
}
