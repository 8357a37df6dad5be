//! The connection to the old server: TLS, the login, and commands with their responses.
//!
//! A host that no operator has named is reached only through the guard. The password is sent only
//! after the certificate was verified, unless an operator has switched encryption off.

use super::response::{Response, literal_length};
use crate::Error;
use base64::Engine;
use estafette_directory::{ImapSecurity, ImapSource};
use estafette_egress::{ConnectError, Guard, Net};
use std::io;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::{self, pki_types::ServerName};

/// How long one address has to accept the connection, and the most addresses that are tried.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
const ADDRESSES_MAX: usize = 4;
/// How long everything up to the end of the login may take.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(90);
/// How long a command may take, with all of its responses.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(600);
const LOGOUT_TIMEOUT: Duration = Duration::from_secs(2);
/// The maximum size of a response without its literals, and of the literals before the login.
const LINES_MAX_BYTES: u64 = 64 * 1024;
const BUFFER_BYTES: usize = 64 * 1024;

trait Stream: AsyncRead + AsyncWrite + Send + Sync + Unpin {}
impl<S: AsyncRead + AsyncWrite + Send + Sync + Unpin> Stream for S {}

/// A session on the old server. After any error but [`Error::Rejected`] it must be dropped.
pub(crate) struct Client {
    stream: BufReader<Box<dyn Stream>>,
    /// The maximum total size of the literals of a response. A larger one is read as `NIL`.
    pub(super) literals_max_bytes: u64,
}

/// Writes a quoted string. The caller has excluded CR, LF and NUL.
pub(super) fn quote(text: &[u8]) -> Vec<u8> {
    let escaped =
        text.iter().flat_map(|byte| b"\"\\".contains(byte).then_some(b'\\').into_iter().chain([*byte]));
    [b'"'].into_iter().chain(escaped).chain([b'"']).collect()
}

fn timed_out() -> Error {
    Error::Connection(io::ErrorKind::TimedOut.into())
}

async fn connect(net: &Net, source: &ImapSource) -> Result<TcpStream, Error> {
    let failed = |error: &dyn std::fmt::Display| Error::Connect(format!("{}: {error}", source.host));
    let addresses: Vec<IpAddr> = match source.host.parse() {
        Ok(address) => vec![address],
        Err(_) if source.by_operator => {
            let found = tokio::net::lookup_host((source.host.as_str(), source.port)).await;
            found.map_err(|error| failed(&error))?.map(|address| address.ip()).collect()
        }
        Err(_) => net.resolver().ips(&source.host).await.map_err(|error| failed(&error))?.records,
    };
    let guard = if source.by_operator { Guard::unrestricted() } else { net.guard().clone() };
    let mut first = None;
    for address in addresses.into_iter().take(ADDRESSES_MAX) {
        match guard.connect((address, source.port).into(), None, CONNECT_TIMEOUT).await {
            Ok(stream) => return Ok(stream),
            Err(error) => first = first.or(Some(error)),
        }
    }
    Err(match first {
        Some(error @ ConnectError::Refused(_)) => Error::Unusable(error.to_string()),
        Some(error) => Error::Connect(error.to_string()),
        None => Error::Unusable(format!("{} has no address", source.host)),
    })
}

impl Client {
    fn new(stream: Box<dyn Stream>) -> Client {
        Client { stream: BufReader::with_capacity(BUFFER_BYTES, stream), literals_max_bytes: LINES_MAX_BYTES }
    }

    /// Connects and logs in.
    pub(crate) async fn log_in(
        net: &Net,
        source: &ImapSource,
        password: &str,
        message_max_bytes: u64,
    ) -> Result<Client, Error> {
        let session = async {
            let mut client = Client::new(Box::new(connect(net, source).await?));
            if source.security == ImapSecurity::Tls {
                client = client.secure(net, &source.host).await?;
            }
            match client.read().await? {
                Response::Status { is_tagged: false, status: "OK", .. } => {}
                Response::Status { status: "BYE", text, .. } => return Err(Error::Connect(text)),
                _ => return Err(Error::Protocol("no IMAP greeting; check the port")),
            }
            if source.security == ImapSecurity::StartTls {
                client.run(b"STARTTLS", |_| Ok(())).await?;
                client = client.secure(net, &source.host).await?;
            }
            client.authenticate(source, password).await?;
            Ok(Client { literals_max_bytes: message_max_bytes, ..client })
        };
        let slow = || Err(Error::Connect("the login timed out; check the port and the security".into()));
        timeout(LOGIN_TIMEOUT, Box::pin(session)).await.unwrap_or_else(|_| slow())
    }

    /// Starts TLS. Input that is buffered was sent in the clear, and is discarded.
    async fn secure(self, net: &Net, host: &str) -> Result<Client, Error> {
        let failed =
            |error: &dyn std::fmt::Display| Error::Unusable(format!("TLS with {host} failed: {error}"));
        let name = ServerName::try_from(host.to_owned()).map_err(|error| failed(&error))?;
        let provider = Arc::new(rustls::crypto::ring::default_provider());
        let config = rustls::ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| failed(&error))?
            .with_root_certificates(net.roots())
            .with_no_client_auth();
        match TlsConnector::from(Arc::new(config)).connect(name, self.stream.into_inner()).await {
            Ok(stream) => Ok(Client::new(Box::new(stream))),
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Err(failed(&error)),
            Err(error) => Err(Error::Connect(error.to_string())),
        }
    }

    /// A master user logs in with the account as the authorization identity of PLAIN (RFC 4616).
    async fn authenticate(&mut self, source: &ImapSource, password: &str) -> Result<(), Error> {
        let names = [&source.login, password, source.master.as_deref().unwrap_or_default()];
        if names.iter().any(|text| text.contains(['\r', '\n', '\0'])) {
            return Err(Error::Login("a name or the password has a control character".into()));
        }
        let mut has_plain = source.master.is_some();
        self.run(b"CAPABILITY", |response| {
            has_plain |=
                matches!(response, Response::Data(all) if all.iter().any(|one| one.is("AUTH=PLAIN")));
            Ok(())
        })
        .await?;
        let outcome = if has_plain {
            let plain = match &source.master {
                Some(master) => format!("{}\0{master}\0{password}", source.login),
                None => format!("\0{}\0{password}", source.login),
            };
            let answer = base64::engine::general_purpose::STANDARD.encode(plain);
            self.exchange(b"AUTHENTICATE PLAIN", Some(answer.as_bytes()), |_| Ok(())).await
        } else {
            let words = [b"LOGIN".to_vec(), quote(source.login.as_bytes()), quote(password.as_bytes())];
            self.run(&words.join(&b' '), |_| Ok(())).await
        };
        outcome.map_err(|error| match error {
            Error::Rejected(text) if text.starts_with("[UNAVAILABLE]") => Error::Connect(text),
            Error::Rejected(text) => Error::Login(text),
            error => error,
        })
    }

    pub(crate) async fn log_out(mut self) {
        drop(timeout(LOGOUT_TIMEOUT, self.run(b"LOGOUT", |_| Ok(()))).await);
    }

    /// Runs a command, and passes its untagged responses to `receive`.
    pub(super) async fn run(
        &mut self,
        command: &[u8],
        receive: impl FnMut(Response) -> Result<(), Error> + Send,
    ) -> Result<(), Error> {
        timeout(COMMAND_TIMEOUT, self.exchange(command, None, receive)).await.map_err(|_| timed_out())?
    }

    /// Only one command is in progress at a time, so all have the same tag.
    async fn exchange(
        &mut self,
        command: &[u8],
        mut answer: Option<&[u8]>,
        mut receive: impl FnMut(Response) -> Result<(), Error> + Send,
    ) -> Result<(), Error> {
        self.write(&[b"a ", command].concat()).await?;
        loop {
            match self.read().await? {
                Response::Continue => {
                    self.write(answer.take().ok_or(Error::Protocol("an unexpected continuation request"))?)
                        .await?
                }
                Response::Status { is_tagged: true, status: "OK", .. } => return Ok(()),
                Response::Status { is_tagged: true, text, .. } => return Err(Error::Rejected(text)),
                Response::Status { status: "BYE", text, .. } => return Err(io::Error::other(text).into()),
                other => receive(other)?,
            }
        }
    }

    async fn write(&mut self, line: &[u8]) -> io::Result<()> {
        self.stream.write_all(&[line, b"\r\n"].concat()).await?;
        self.stream.flush().await
    }

    async fn read(&mut self) -> Result<Response, Error> {
        let (mut bytes, mut lines_left, mut literals_left) =
            (Vec::new(), LINES_MAX_BYTES, self.literals_max_bytes);
        loop {
            let start = bytes.len();
            lines_left -= (&mut self.stream).take(lines_left).read_until(b'\n', &mut bytes).await? as u64;
            let line = bytes.get(start..).unwrap_or_default();
            if !line.ends_with(b"\n") {
                let closed = io::Error::from(io::ErrorKind::UnexpectedEof).into();
                return Err(if lines_left == 0 {
                    Error::Protocol("a line that is too long")
                } else {
                    closed
                });
            }
            let Some((at, length)) = literal_length(line) else { break };
            let mut literal = (&mut self.stream).take(length);
            if let Some(left) = literals_left.checked_sub(length) {
                literals_left = left;
                // The rest of the response usually fits in too.
                bytes.reserve_exact(usize::try_from(length).unwrap_or(0) + 128);
                literal.read_to_end(&mut bytes).await?;
            } else {
                bytes.truncate(start + at);
                bytes.extend_from_slice(b"NIL");
                tokio::io::copy(&mut literal, &mut tokio::io::sink()).await?;
            }
        }
        Response::parse(bytes.into()).ok_or(Error::Protocol("a response that is not IMAP; check the port"))
    }
}
