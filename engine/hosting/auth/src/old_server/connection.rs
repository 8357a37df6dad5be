//! The connection of one login to the old server, from its set-up to its close.
//!
//! Invariant: the lease of a session lasts until the old server has closed the connection, or for
//! [`CLOSE_TIMEOUT`] after the session. The last copy of a move therefore sees the session's commands.

use super::dialogue::{Dialogue, OldLogin, RESPONSES_MAX_BYTES, Service, Step};
use estafette_directory::{ImapSecurity, OldServer};
use estafette_egress::Net;
use estafette_reactor::Duplex;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader, ReadBuf};
use tokio::sync::oneshot;
use tokio::time::{Sleep, sleep, timeout};
use zeroize::Zeroizing;

/// How long everything up to the end of the login may take.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(30);
/// How long the old server may finish its commands after a session.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// How long the old server may stay silent after the client has closed its side.
const HALF_CLOSED_TIMEOUT: Duration = Duration::from_secs(30);
/// The buffer for the responses of the login. The larger reads of the relay bypass it.
const BUFFER_BYTES: usize = 1024;

pub(super) type Stream = Box<dyn Duplex>;

/// A session in which the old server has accepted the login.
pub struct OldSession {
    /// The connection, just after the last response of the login.
    pub stream: Box<dyn Duplex>,
    /// The capabilities of an IMAP server after the login.
    pub capabilities: Vec<String>,
}

/// This node's access to old servers.
pub(crate) struct Dialer {
    pub(crate) net: Net,
    pub(crate) hostname: Arc<str>,
}

impl Dialer {
    /// Connects and logs in. Returns `None` if the name or the password is wrong.
    pub(super) async fn log_in(
        &self,
        server: &OldServer,
        service: Service,
        login: &OldLogin,
        client: SocketAddr,
    ) -> io::Result<Option<OldSession>> {
        let offered = match service {
            Service::Imap => Some(server.imap),
            Service::Pop3 => server.pop3,
            Service::Submission => server.submission,
        };
        let offered =
            offered.ok_or_else(|| io::Error::other("the old server has no port for this protocol"))?;
        let needs_starttls = offered.security == ImapSecurity::StartTls;
        let Some(dialogue) = Dialogue::new(service, login, &self.hostname, client, needs_starttls) else {
            return Ok(None);
        };
        let session = async {
            let dialed = self.net.dial(&server.host, offered.port, server.by_operator).await;
            let socket = dialed.map_err(io::Error::other)?;
            socket.set_nodelay(true)?;
            let mut stream: Stream = Box::new(socket);
            if offered.security == ImapSecurity::Tls {
                stream = self.secure(&server.host, stream).await?;
            }
            self.converse(&server.host, stream, dialogue).await
        };
        timeout(LOGIN_TIMEOUT, Box::pin(session)).await?
    }

    async fn secure(&self, host: &str, stream: Stream) -> io::Result<Stream> {
        let secured = self.net.secure(host, stream).await.map_err(io::Error::other)?;
        Ok(Box::new(secured))
    }

    async fn converse(
        &self,
        host: &str,
        stream: Stream,
        mut dialogue: Dialogue<'_>,
    ) -> io::Result<Option<OldSession>> {
        let mut stream = BufReader::with_capacity(BUFFER_BYTES, stream);
        let mut step = Step::Read;
        let mut bytes_left = RESPONSES_MAX_BYTES;
        loop {
            step = match step {
                Step::Read => {
                    let mut line = Vec::new();
                    bytes_left -= (&mut stream).take(bytes_left as u64).read_until(b'\n', &mut line).await?;
                    if !line.ends_with(b"\n") {
                        return Err(io::Error::other("the response is incomplete or too long"));
                    }
                    dialogue.received(&line)
                }
                Step::Send(line) => {
                    let line = Zeroizing::new([line.as_str(), "\r\n"].concat());
                    stream.write_all(line.as_bytes()).await?;
                    stream.flush().await?;
                    Step::Read
                }
                Step::StartTls => {
                    stream =
                        BufReader::with_capacity(BUFFER_BYTES, self.secure(host, stream.into_inner()).await?);
                    dialogue.secured()
                }
                Step::Accepted(capabilities) => {
                    return Ok(Some(OldSession { stream: Box::new(stream), capabilities }));
                }
                Step::Rejected => return Ok(None),
                Step::Failed(text) => return Err(io::Error::other(format!("unexpected response {text:?}"))),
            };
        }
    }
}

/// Ends the input of the old server, and waits until the server closes the connection.
pub(super) async fn close(mut stream: Stream) {
    let drain = async {
        // The relay may have shut the stream down already.
        drop(stream.shutdown().await);
        tokio::io::copy(&mut stream, &mut tokio::io::sink()).await
    };
    drop(timeout(CLOSE_TIMEOUT, drain).await);
}

/// A stream that the relay uses, and that returns to its lender when it is dropped.
pub(super) struct Lent {
    stream: Stream,
    lender: Option<oneshot::Sender<Stream>>,
    /// Present after the shutdown.
    deadline: Option<Pin<Box<Sleep>>>,
}

impl Lent {
    pub(super) fn new(stream: Stream) -> (Lent, oneshot::Receiver<Stream>) {
        let (lender, returned) = oneshot::channel();
        (Lent { stream, lender: Some(lender), deadline: None }, returned)
    }
}

impl Drop for Lent {
    fn drop(&mut self) {
        if let Some(lender) = self.lender.take() {
            drop(lender.send(std::mem::replace(&mut self.stream, Box::new(tokio::io::empty()))));
        }
    }
}

impl AsyncRead for Lent {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        into: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Lent { stream, deadline, .. } = self.get_mut();
        match (Pin::new(stream).poll_read(context, into), deadline) {
            // Many servers close without the alert of TLS. All three protocols delimit their responses.
            (Poll::Ready(Err(error)), _) if error.kind() == io::ErrorKind::UnexpectedEof => {
                Poll::Ready(Ok(()))
            }
            (Poll::Pending, Some(deadline)) => {
                deadline.as_mut().poll(context).map(|()| Err(io::ErrorKind::TimedOut.into()))
            }
            (polled, Some(deadline)) => {
                deadline.set(sleep(HALF_CLOSED_TIMEOUT));
                polled
            }
            (polled, None) => polled,
        }
    }
}

impl AsyncWrite for Lent {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.deadline.get_or_insert_with(|| Box::pin(sleep(HALF_CLOSED_TIMEOUT)));
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}
