//! A small HTTPS client: one request per connection, and a verified certificate. Only
//! [`Http::download`] and [`Http::follow`] follow redirects.
//!
//! One deadline covers the look-up, the connection and the whole response, whose size is limited.

use crate::{ConnectError, DnsError, Guard, Net};
use bytes::Bytes;
use http_body_util::{BodyExt, Full};
use hyper::header::{
    ACCEPT, ACCEPT_ENCODING, AUTHORIZATION, CONNECTION, CONTENT_TYPE, HOST, HeaderValue, LOCATION, USER_AGENT,
};
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use rustls_pki_types::ServerName;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::client::TlsStream;
use tokio_rustls::{TlsConnector, rustls};
use url::{Host, Position, Url};

const HTTP_PORT: u16 = 80;
const HTTPS_PORT: u16 = 443;
/// The first port after the system ports (RFC 6335 §6).
const USER_PORT_MIN: u16 = 1024;
/// The most redirects that a download follows.
const REDIRECTS_MAX: usize = 5;
/// Many sites refuse a client whose name does not begin like that of a browser.
const DOWNLOAD_AGENT: &str = "Mozilla/5.0 (compatible; Estafette)";
/// The most addresses of a host that are tried.
const ADDRESSES_MAX: usize = 4;
/// The longest wait for one address, so that time is left for the others.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);
/// The size limit of the status line and the headers of a response.
const HEAD_MAX_BYTES: usize = 64 * 1024;

/// The limits of one request.
#[derive(Clone, Copy, Debug)]
pub struct HttpLimits {
    /// The maximum size of the response body, in bytes.
    pub max_bytes: usize,
    /// The timeout from the look-up to the end of the response.
    pub timeout: Duration,
}

/// The reason why a request got no complete response. An HTTP status is never an error.
#[derive(Debug, thiserror::Error)]
pub enum HttpError {
    /// The URL is malformed, holds credentials or is not `https`.
    #[error("'{0}' is not a valid https:// URL")]
    Url(String),
    /// The look-up of the host failed.
    #[error(transparent)]
    Dns(#[from] DnsError),
    /// The host has no address.
    #[error("{0} has no A or AAAA record")]
    NoAddress(String),
    /// No address of the host could be connected to.
    #[error(transparent)]
    Connect(#[from] ConnectError),
    /// The server's certificate is not trusted, has expired or is for another name.
    #[error("{0}")]
    Certificate(String),
    /// The TLS handshake failed for another reason.
    #[error("TLS handshake failed: {0}")]
    Tls(String),
    /// The response is malformed or incomplete.
    #[error("HTTP request failed: {0}")]
    Protocol(String),
    /// The response body exceeds this number of bytes.
    #[error("the response is larger than {0} bytes")]
    TooLarge(usize),
    /// The deadline has passed.
    #[error("no complete response within {0:?}")]
    Timeout(Duration),
}

/// An HTTPS client; see [`Net::http`].
#[derive(Clone, Debug)]
pub struct Http {
    net: Net,
    is_guarded: bool,
    allows_plaintext: bool,
}

impl Http {
    pub(crate) fn new(net: Net) -> Http {
        Http { net, is_guarded: true, allows_plaintext: false }
    }

    /// Returns a client for hosts that the operator names. It connects to any address, and falls
    /// back to the system's name service, which includes `/etc/hosts`.
    pub fn unguarded(&self) -> Http {
        Http { net: Net { guard: Guard::unrestricted(), ..self.net.clone() }, is_guarded: false, ..*self }
    }

    /// Returns a client whose [`Http::send`] also accepts `http` URLs.
    pub fn with_plaintext(self) -> Http {
        Http { allows_plaintext: true, ..self }
    }

    /// Sends a GET request.
    ///
    /// # Errors
    /// If no complete response arrives within `limits`.
    #[crate::boxed]
    pub async fn get(&self, url: &str, limits: HttpLimits) -> Result<Response<Bytes>, HttpError> {
        let request = Request::get(parse(url)?.as_str()).body(Bytes::new());
        self.send(request.map_err(|_| HttpError::Url(url.to_owned()))?, limits).await
    }

    /// Fetches an `http` or `https` URL as a browser would, and follows its redirects. Each of them
    /// passes the guard. `accept` is the value of the `Accept` header.
    ///
    /// # Errors
    /// If no final response arrives within `limits`, whose timeout covers all redirects, or if a URL
    /// holds credentials or names the system port of another protocol.
    #[crate::boxed]
    pub async fn download(
        &self,
        url: &str,
        accept: &str,
        limits: HttpLimits,
    ) -> Result<Response<Bytes>, HttpError> {
        let invalid = || HttpError::Url(url.to_owned());
        let target = Url::parse(url).ok().filter(is_web_url).ok_or_else(invalid)?;
        let request = Request::get(&target[..Position::AfterQuery])
            .header(ACCEPT, accept)
            .header(ACCEPT_ENCODING, "identity")
            .header(USER_AGENT, DOWNLOAD_AGENT)
            .body(Bytes::new())
            .map_err(|_| invalid())?;
        let client = self.clone().with_plaintext();
        Ok(client.follow(request, limits).await?.1)
    }

    /// Sends a request, and repeats it with the same method and body at each redirect, which passes the
    /// guard too. From the first redirect to another origin on, `Authorization` is left out (RFC 9110
    /// §15.4). Returns the final response and its URL.
    ///
    /// # Errors
    /// As [`Http::download`].
    #[crate::boxed]
    pub async fn follow(
        &self,
        request: Request<Bytes>,
        limits: HttpLimits,
    ) -> Result<(Url, Response<Bytes>), HttpError> {
        let started = tokio::time::Instant::now();
        let (mut head, body) = request.into_parts();
        let first = head.uri.to_string();
        let invalid = || HttpError::Url(first.clone());
        let mut next = Url::parse(&first);
        let origin = next.as_ref().ok().map(Url::origin);
        for _ in 0..=REDIRECTS_MAX {
            let target = next.ok().filter(|url| !self.is_guarded || is_web_url(url)).ok_or_else(invalid)?;
            if origin != Some(target.origin()) {
                head.headers.remove(AUTHORIZATION);
            }
            head.uri = target[..Position::AfterQuery].parse().map_err(|_| invalid())?;
            let timeout = limits.timeout.saturating_sub(started.elapsed());
            let request = Request::from_parts(head.clone(), body.clone());
            let response = self.send(request, HttpLimits { timeout, ..limits }).await?;
            match response.headers().get(LOCATION).filter(|_| response.status().is_redirection()) {
                Some(location) => next = target.join(&String::from_utf8_lossy(location.as_bytes())),
                None => return Ok((target, response)),
            }
        }
        Err(HttpError::Protocol(format!("more than {REDIRECTS_MAX} redirects")))
    }

    /// Sends a POST request.
    ///
    /// # Errors
    /// If no complete response arrives within `limits`.
    #[crate::boxed]
    pub async fn post(
        &self,
        url: &str,
        content_type: &str,
        body: Bytes,
        limits: HttpLimits,
    ) -> Result<Response<Bytes>, HttpError> {
        let request = Request::post(parse(url)?.as_str()).header(CONTENT_TYPE, content_type).body(body);
        self.send(request.map_err(|_| HttpError::Url(url.to_owned()))?, limits).await
    }

    /// Sends a request whose URI is an absolute `https` URL.
    ///
    /// # Errors
    /// If no complete response arrives within `limits`.
    #[crate::boxed]
    pub async fn send(
        &self,
        request: Request<Bytes>,
        limits: HttpLimits,
    ) -> Result<Response<Bytes>, HttpError> {
        let text = request.uri().to_string();
        let is_plain = self.allows_plaintext && request.uri().scheme_str() == Some("http");
        let url = if is_plain { Url::parse(&text).map_err(|_| HttpError::Url(text))? } else { parse(&text)? };
        let request = in_origin_form(request, &url).ok_or_else(|| HttpError::Url(url.to_string()))?;
        let response = Box::pin(async {
            let stream = self.connect(&url, limits.timeout).await?;
            if is_plain {
                return exchange(stream, request, limits.max_bytes).await;
            }
            exchange(self.handshake(&url, stream).await?, request, limits.max_bytes).await
        });
        tokio::time::timeout(limits.timeout, response)
            .await
            .map_err(|_| HttpError::Timeout(limits.timeout))?
    }

    async fn addresses(&self, name: &str) -> Result<Vec<IpAddr>, DnsError> {
        if !self.is_guarded
            && let Ok(found) = tokio::net::lookup_host((name, HTTPS_PORT)).await
        {
            return Ok(found.map(|address| address.ip()).collect());
        }
        Ok(self.net.resolver.ips(name).await?.records)
    }

    async fn connect(&self, url: &Url, timeout: Duration) -> Result<TcpStream, HttpError> {
        let mut addresses = match url.host() {
            Some(Host::Domain(name)) => self.addresses(name).await?,
            Some(Host::Ipv4(address)) => vec![address.into()],
            Some(Host::Ipv6(address)) => vec![address.into()],
            None => Vec::new(),
        };
        // The families alternate, so that a node with only one of them finds an address.
        let mut fours = 0;
        let mut sixes = 0;
        addresses.sort_by_cached_key(|address| {
            let rank = if address.is_ipv4() { &mut fours } else { &mut sixes };
            *rank += 1;
            *rank
        });
        let timeout = if addresses.len() > 1 { CONNECT_TIMEOUT.min(timeout / 3) } else { timeout };
        let port = url.port_or_known_default().unwrap_or(HTTPS_PORT);
        let mut first_error = None;
        for address in addresses.into_iter().take(ADDRESSES_MAX) {
            match self.net.guard.connect((address, port).into(), None, timeout).await {
                Ok(stream) => return Ok(stream),
                Err(error) => first_error = first_error.or(Some(error)),
            }
        }
        let no_address = || HttpError::NoAddress(url.host_str().unwrap_or_default().to_owned());
        Err(first_error.map_or_else(no_address, HttpError::Connect))
    }

    async fn handshake(&self, url: &Url, stream: TcpStream) -> Result<TlsStream<TcpStream>, HttpError> {
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']).to_owned();
        let name = ServerName::try_from(host).map_err(|_| HttpError::Url(url.to_string()))?;
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = rustls::ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .map_err(|error| HttpError::Tls(error.to_string()))?
            .with_root_certificates(self.net.roots())
            .with_no_client_auth();
        TlsConnector::from(Arc::new(config)).connect(name, stream).await.map_err(|error| {
            match error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
                Some(rustls::Error::InvalidCertificate(_)) => HttpError::Certificate(error.to_string()),
                _ => HttpError::Tls(error.to_string()),
            }
        })
    }
}

fn parse(text: &str) -> Result<Url, HttpError> {
    let is_usable =
        |url: &Url| url.scheme() == "https" && url.username().is_empty() && url.password().is_none();
    Url::parse(text).ok().filter(is_usable).ok_or_else(|| HttpError::Url(text.to_owned()))
}

/// Whether a URL may be downloaded. A request to another protocol's port, such as 25, could get the
/// server's address onto a block list.
fn is_web_url(url: &Url) -> bool {
    matches!(url.scheme(), "http" | "https")
        && matches!(url.port(), None | Some(HTTP_PORT | HTTPS_PORT | USER_PORT_MIN..))
        && url.username().is_empty()
        && url.password().is_none()
}

/// Checks a URL that a user names for later requests. Returns it in its normal form, and its origin
/// (RFC 6454 §6.2). `None` unless it is `https`, without credentials and on a port for the web. The guard
/// judges its address at each request.
pub fn https_url(text: &str) -> Option<(String, String)> {
    let url = parse(text).ok().filter(is_web_url)?;
    let normal = url[..Position::AfterQuery].to_owned();
    normal.parse::<hyper::Uri>().ok()?;
    Some((normal, url.origin().ascii_serialization()))
}

/// Moves the host from the request target into the `Host` header (RFC 9112 §3.2.1).
fn in_origin_form(mut request: Request<Bytes>, url: &Url) -> Option<Request<Full<Bytes>>> {
    *request.uri_mut() = url[Position::BeforePath..Position::AfterQuery].parse().ok()?;
    let headers = request.headers_mut();
    headers.insert(HOST, url[Position::BeforeHost..Position::AfterPort].parse().ok()?);
    headers.insert(CONNECTION, HeaderValue::from_static("close"));
    headers.entry(USER_AGENT).or_insert(HeaderValue::from_static("Estafette"));
    Some(request.map(Full::new))
}

async fn exchange(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    request: Request<Full<Bytes>>,
    max_bytes: usize,
) -> Result<Response<Bytes>, HttpError> {
    let failed = |error: hyper::Error| HttpError::Protocol(error.to_string());
    let mut builder = hyper::client::conn::http1::Builder::new();
    let (mut sender, connection) =
        builder.max_buf_size(HEAD_MAX_BYTES).handshake(TokioIo::new(stream)).await.map_err(failed)?;
    let response = async {
        let (head, mut body) = sender.send_request(request).await.map_err(failed)?.into_parts();
        // The pieces are copied, because a list of tiny ones would take many times their size.
        let mut content = Vec::new();
        while let Some(frame) = body.frame().await {
            let piece = frame.map_err(failed)?.into_data().unwrap_or_default();
            if content.len() + piece.len() > max_bytes {
                return Err(HttpError::TooLarge(max_bytes));
            }
            content.extend_from_slice(&piece);
        }
        Ok(Response::from_parts(head, Bytes::from(content.into_boxed_slice())))
    };
    // The connection is driven here rather than in a task, so that the deadline also ends it. Its
    // errors reach the response.
    tokio::pin!(response);
    tokio::select! {
        response = &mut response => response,
        _ = connection => response.await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::EgressSettings;
    use crate::fake::FakeDns;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    const LIMITS: HttpLimits = HttpLimits { max_bytes: 10, timeout: Duration::from_secs(20) };

    /// Serves `www.example.org`, with a response that depends on the path. Returns the port.
    async fn serve(ca: &std::path::Path) -> u16 {
        let made = rcgen::generate_simple_self_signed(["www.example.org".to_owned()]).unwrap();
        std::fs::write(ca, made.cert.pem()).unwrap();
        let key = rustls_pki_types::PrivatePkcs8KeyDer::from(made.signing_key.serialize_der());
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let config = rustls::ServerConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![made.cert.der().clone()], key.into());
        let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(config.unwrap()));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                let Ok(mut stream) = acceptor.accept(stream).await else { continue };
                let mut request = vec![0; 1000];
                let length = stream.read(&mut request).await.unwrap();
                let request = String::from_utf8_lossy(&request[..length]).into_owned();
                assert!(request.contains(&format!("host: www.example.org:{port}\r\n")), "{request}");
                let response = match request.split(' ').nth(1).unwrap() {
                    "/ok?a=1" => "200 OK\r\ncontent-length: 5\r\n\r\nhello",
                    "/moved" => "301 Moved\r\nlocation: /ok?a=1\r\ncontent-length: 0\r\n\r\n",
                    "/large" => "200 OK\r\n\r\nmore than ten bytes",
                    "/cut" => "200 OK\r\ncontent-length: 5\r\n\r\nhel",
                    _ => std::future::pending().await,
                };
                stream.write_all(format!("HTTP/1.1 {response}").as_bytes()).await.unwrap();
                stream.shutdown().await.ok();
            }
        });
        port
    }

    #[test]
    fn downloads_keep_to_the_ports_of_the_web() {
        let allowed = |port| is_web_url(&Url::parse(&format!("http://example.org:{port}/")).unwrap());
        assert_eq!([25, 80, 443, 587, 8080].map(allowed), [false, true, true, false, true]);
    }

    #[tokio::test]
    async fn requests_are_verified_guarded_and_limited() {
        let dns = FakeDns::start().await.unwrap();
        let ca = tempfile::NamedTempFile::new().unwrap();
        dns.add("www.example.org", "A 127.0.0.1");
        dns.add("other.example.org", "A 127.0.0.1");
        let port = serve(ca.path()).await;
        let url = |path: &str| format!("https://www.example.org:{port}{path}");
        let mut egress = EgressSettings { ca: ca.path().to_owned(), ..EgressSettings::default() };
        let guarded = Net::new(&dns.settings(), &egress).unwrap().http();
        for url in [url("/ok?a=1"), format!("https://127.0.0.1:{port}/")] {
            let refused = guarded.get(&url, LIMITS).await;
            assert!(matches!(refused, Err(HttpError::Connect(ConnectError::Refused(_)))), "{refused:?}");
        }
        let reached = guarded.unguarded().get(&format!("https://127.0.0.1:{port}/"), LIMITS).await;
        assert!(matches!(reached, Err(HttpError::Certificate(_))), "{reached:?}");

        egress.allow_networks = estafette_types::Networks::private();
        let http = Net::new(&dns.settings(), &egress).unwrap().http();
        assert_eq!(http.get(&url("/ok?a=1"), LIMITS).await.unwrap().body(), "hello");
        assert_eq!(http.get(&url("/moved"), LIMITS).await.unwrap().status(), 301);
        assert!(matches!(http.get(&url("/large"), LIMITS).await, Err(HttpError::TooLarge(10))));
        assert!(matches!(http.get(&url("/cut"), LIMITS).await, Err(HttpError::Protocol(_))));
        let other = http.get(&format!("https://other.example.org:{port}/"), LIMITS).await;
        assert!(matches!(other, Err(HttpError::Certificate(_))), "{other:?}");
        assert!(matches!(http.get("https://no.example.org/", LIMITS).await, Err(HttpError::NoAddress(_))));
        for url in ["http://www.example.org/", "https://ann@www.example.org/", "www.example.org"] {
            assert!(matches!(http.get(url, LIMITS).await, Err(HttpError::Url(_))), "{url}");
        }
        let short = HttpLimits { timeout: Duration::from_millis(200), ..LIMITS };
        assert!(matches!(http.get(&url("/stall"), short).await, Err(HttpError::Timeout(_))));
    }
}
