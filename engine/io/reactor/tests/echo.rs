//! Tests the driver against the contract of `estafette_machine`, with a state machine that echoes
//! lines.
#![allow(missing_docs, clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing)]

use bytes::{Bytes, BytesMut};
use estafette_machine::{Action, Actions, Now, SessionMachine, Tls};
use estafette_proxy::Addresses;
use estafette_reactor::{
    ConnectionLimiter, ConnectionLimits, Io, IoPreference, Limits, Listener, Peer, Protocol, Refusal,
    Revocation, RevocationSignal, Service, Standing, Threads, bind, serve, tls,
};
use estafette_types::{Network, Networks};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, BufReader, ReadBuf};
use tokio::net::TcpStream;
use tokio::sync::watch;

/// The idle timeout, which exceeds the duration of any test under a sanitizer on a busy machine.
const IDLE_TIMEOUT: Duration = Duration::from_secs(60);

/// Whether a session has received `halt`.
static HALTED: AtomicBool = AtomicBool::new(false);

/// Echoes lines, except for commands: `ask X` makes a slow backend request, `tls` starts TLS,
/// `idle` watches for a change, `hurry` shortens the idle timeout, and `work` keeps the session busy
/// until any session receives `halt`.
struct Echo {
    peer: Peer,
    asking: bool,
    watching: bool,
    work_steps: u32,
}

fn say(out: &mut Actions<String>, text: &str) {
    out.push(Action::Send(Bytes::from(format!("{text}\n"))));
}

impl SessionMachine for Echo {
    type Request = String;
    type Response = String;
    fn opened(&mut self, _: Now, out: &mut Actions<String>) {
        say(out, "hello");
        out.push(Action::Arm(IDLE_TIMEOUT));
    }
    fn received(&mut self, _: Now, input: &mut BytesMut, out: &mut Actions<String>) {
        assert!(!self.asking, "no input during a backend request");
        while let Some(end) = input.iter().position(|b| *b == b'\n') {
            let line = String::from_utf8(input.split_to(end + 1).to_vec()).unwrap();
            match line.trim() {
                "tls" => {
                    input.clear();
                    say(out, "go");
                    out.push(Action::StartTls);
                }
                "idle" => self.watching = true,
                "hurry" => out.push(Action::Arm(Duration::from_millis(400))),
                "who" => say(out, &format!("{} at {}", self.peer.remote, self.peer.local)),
                "much" => (0..64).for_each(|chunk| out.push(Action::Send(Bytes::from(vec![chunk; 100_000])))),
                "work" => {
                    self.work_steps = 10_000;
                    say(out, "working");
                }
                "halt" => HALTED.store(true, Ordering::Relaxed),
                "panic" => panic!("as it was told"),
                "bye" => {
                    say(out, "bye");
                    out.push(Action::Close);
                }
                line => match line.strip_prefix("ask ") {
                    Some(question) => {
                        self.asking = true;
                        out.push(Action::Request(question.to_owned()));
                        return;
                    }
                    None => say(out, line),
                },
            }
        }
    }
    fn responded(&mut self, _: Now, answer: String, out: &mut Actions<String>) {
        self.asking = false;
        say(out, &answer);
    }
    fn secured(&mut self, _: Now, tls: Tls, out: &mut Actions<String>) {
        say(out, &tls.version);
    }
    fn timed_out(&mut self, _: Now, out: &mut Actions<String>) {
        say(out, "late");
        out.push(Action::Close);
    }
    fn closed(&mut self, _: Now, out: &mut Actions<String>) {
        say(out, "gone");
    }
    fn shutdown(&mut self, _: Now, out: &mut Actions<String>) {
        say(out, "stopping");
        out.push(Action::Close);
    }
    fn revoked(&mut self, why: Revocation, out: &mut Actions<String>) {
        say(out, why.label());
        out.push(Action::Close);
    }
    fn drained(&mut self, _: Now, out: &mut Actions<String>) {
        if self.work_steps == 0 {
            return;
        }
        std::thread::sleep(Duration::from_millis(1));
        self.work_steps -= 1;
        let is_halted = HALTED.swap(false, Ordering::Relaxed);
        if is_halted || self.work_steps == 0 {
            say(out, if is_halted { "halted" } else { "exhausted" });
            out.push(Action::Close);
        } else {
            say(out, "");
        }
    }
    fn notified(&mut self, _: Now, out: &mut Actions<String>) {
        self.watching = false;
        say(out, "news");
    }
    fn overflowed(&mut self, _: Now, input: &mut BytesMut, out: &mut Actions<String>) {
        input.clear();
        say(out, "too long");
        out.push(Action::Close);
    }
    fn input_limit(&self) -> usize {
        1000
    }
    fn watching(&self) -> bool {
        self.watching
    }
}

/// Stands for a place in a pool, which the request `alone` holds while it runs.
static PLACE: tokio::sync::Mutex<()> = tokio::sync::Mutex::const_new(());

/// Answers slowly. A request that begins with `revoke ` first raises the signal.
#[derive(Default)]
struct Answers(Arc<RevocationSignal>);
impl Service<Echo> for Answers {
    const REQUEST_KINDS: &'static [&'static str] = &["any"];
    fn request_kind(_: &String) -> usize {
        0
    }
    async fn handle(&mut self, ask: String) -> String {
        if ask.starts_with("revoke ") {
            self.0.raise(Revocation::Requested);
        }
        if ask == "login" {
            self.0.set_standing(Standing::Kept);
        }
        let _place = if ask == "alone" { Some(PLACE.lock().await) } else { None };
        let pause = if ask.ends_with("never") { Duration::MAX } else { Duration::from_millis(20) };
        tokio::time::sleep(pause).await;
        format!("answer to {ask}")
    }
    fn revocation_signal(&self) -> Option<Arc<RevocationSignal>> {
        Some(Arc::clone(&self.0))
    }
    async fn changed(&mut self) {
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

struct EchoProtocol;
impl Protocol for EchoProtocol {
    type SessionMachine = Echo;
    type Service = Answers;
    fn name(&self) -> &'static str {
        "echo"
    }
    fn open(&self, peer: Peer) -> (Echo, Answers) {
        (Echo { peer, asking: false, watching: false, work_steps: 0 }, Answers::default())
    }
    fn refusal(&self, why: Refusal) -> Bytes {
        Bytes::from(format!("refused {}\n", why.label()))
    }
}

struct Server {
    address: std::net::SocketAddr,
    stop: watch::Sender<bool>,
    task: tokio::task::JoinHandle<()>,
    _folder: tempfile::TempDir,
}

/// The options of a test server.
struct Setup {
    sessions: usize,
    /// The connection slots per thread.
    slots: u32,
    threads: usize,
    proxy_from: Networks,
    implicit_tls: bool,
    limits: Limits,
}

impl Default for Setup {
    fn default() -> Setup {
        let sessions = 100;
        let slots = 1000;
        let threads = 2;
        let proxy_from = Networks::default();
        let limits = Limits::default();
        Setup { sessions, slots, threads, proxy_from, implicit_tls: false, limits }
    }
}

async fn server(io: Io, sessions: usize) -> Server {
    server_with(io, Setup { sessions, ..Setup::default() }).await
}

async fn server_with(io: Io, setup: Setup) -> Server {
    let Setup { sessions, slots, threads, proxy_from, implicit_tls, limits } = setup;
    let folder = tempfile::tempdir().unwrap();
    let (files, _) =
        tls::self_signed(folder.path(), &["localhost".to_owned(), "127.0.0.1".to_owned()], |key| key, Some)
            .unwrap();
    let certificates = tls::Certificates::load(vec![files], None).unwrap();
    let threads = Arc::new(Threads::start(threads, io, slots, &tokio::runtime::Handle::current()).unwrap());
    let sockets = bind("127.0.0.1:0".parse().unwrap(), threads.count(), limits.write_timeout).unwrap();
    let address = sockets[0].local_addr().unwrap();
    let listener = Listener {
        sockets,
        acceptor: Some(certificates.acceptor()),
        implicit_tls,
        limits: limits.into(),
        proxy_from: Arc::new(proxy_from),
        xclient_from: Arc::default(),
    };
    let limiter = ConnectionLimiter::new(ConnectionLimits { sessions, sessions_per_address: 100 });
    let (stop, stopping) = watch::channel(false);
    let task = tokio::spawn(serve(threads, Arc::new(EchoProtocol), listener, limiter, stopping));
    Server { address, stop, task, _folder: folder }
}

async fn exchange(address: std::net::SocketAddr, send: &[u8]) -> String {
    let mut client = TcpStream::connect(address).await.unwrap();
    client.write_all(send).await.unwrap();
    let mut text = String::new();
    client.read_to_string(&mut text).await.unwrap();
    text
}

async fn a_session_that_panics_ends_alone(io: Io) {
    let server = server(io, 100).await;
    let mut others = Vec::new();
    for _ in 0..8 {
        others.push(TcpStream::connect(server.address).await.unwrap());
    }
    for _ in 0..8 {
        assert_eq!(exchange(server.address, b"panic\n").await, "hello\n");
    }
    for mut other in others {
        other.write_all(b"still here\nbye\n").await.unwrap();
        let mut text = String::new();
        other.read_to_string(&mut text).await.unwrap();
        assert_eq!(text, "hello\nstill here\nbye\n");
    }
}

async fn a_busy_session_lets_the_others_of_its_thread_run(io: Io) {
    let server = server_with(io, Setup { threads: 1, ..Setup::default() }).await;
    let mut busy = TcpStream::connect(server.address).await.unwrap();
    busy.write_all(b"work\n").await.unwrap();
    busy.read_exact(&mut [0; "hello\nworking\n".len()]).await.unwrap();
    assert_eq!(exchange(server.address, b"halt\nbye\n").await, "hello\nbye\n");
    let mut text = String::new();
    busy.read_to_string(&mut text).await.unwrap();
    assert_eq!(text.trim(), "halted");
}

async fn lines_requests_and_close_keep_their_order(io: Io) {
    let server = server(io, 10).await;
    let got = exchange(server.address, b"a\nask 1\nb\nask 2\nc\nbye\nnever\n").await;
    assert_eq!(got, "hello\na\nanswer to 1\nb\nanswer to 2\nc\nbye\n");
}

async fn a_revoked_session_finishes_or_abandons_its_request_and_starts_nothing(io: Io) {
    let server = server(io, 10).await;
    let finished = exchange(server.address, b"ask revoke 1\nask 2\nlater\n").await;
    assert_eq!(finished, "hello\nanswer to revoke 1\nrequested\n");
    assert_eq!(exchange(server.address, b"ask revoke never\nlater\n").await, "hello\nrequested\n");
}

async fn a_silent_client_is_timed_out_and_a_long_line_is_cut(io: Io) {
    let server = server(io, 10).await;
    assert_eq!(exchange(server.address, b"hurry\n").await, "hello\nlate\n");
    assert_eq!(exchange(server.address, &[b'x'; 5000]).await, "hello\ntoo long\n");
}

/// Closing a socket with unread input resets the connection, which could destroy the last response.
async fn the_last_response_survives_input_after_close(io: Io) {
    let limits = Limits { linger: IDLE_TIMEOUT, ..Limits::default() };
    let server = server_with(io, Setup { limits, ..Setup::default() }).await;
    let mut client = TcpStream::connect(server.address).await.unwrap();
    client.write_all(b"bye\n").await.unwrap();
    for _ in 0..50 {
        client.write_all(&[b'x'; 20_000]).await.unwrap();
        tokio::time::sleep(Duration::from_millis(2)).await;
    }
    let mut text = String::new();
    client.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, "hello\nbye\n");
}

async fn a_watching_session_is_notified(io: Io) {
    let server = server(io, 10).await;
    assert_eq!(exchange(server.address, b"hurry\nidle\n").await, "hello\nnews\nlate\n");
}

async fn a_half_closed_client_gets_its_responses(io: Io) {
    let server = server(io, 10).await;
    let mut client = TcpStream::connect(server.address).await.unwrap();
    client.write_all(b"ask 1\n").await.unwrap();
    client.shutdown().await.unwrap();
    let mut text = String::new();
    client.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, "hello\nanswer to 1\ngone\n");
}

fn connector(server: &Server) -> tokio_rustls::TlsConnector {
    let config = crate::tls_client::config(server._folder.path(), rustls::DEFAULT_VERSIONS);
    tokio_rustls::TlsConnector::from(Arc::new(config))
}

async fn plaintext_pipelined_after_starttls_is_discarded(io: Io) {
    let server = server(io, 10).await;
    let tcp = TcpStream::connect(server.address).await.unwrap();
    let mut reader = BufReader::new(tcp);
    let mut line = String::new();
    reader.read_line(&mut line).await.unwrap();
    reader.get_mut().write_all(b"tls\ninjected\n").await.unwrap();
    line.clear();
    reader.read_line(&mut line).await.unwrap();
    assert_eq!(line, "go\n");
    let mut tls =
        connector(&server).connect("localhost".try_into().unwrap(), reader.into_inner()).await.unwrap();
    tls.write_all(b"inside\nbye\n").await.unwrap();
    let mut text = String::new();
    tls.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, "TLSv1.3\ninside\nbye\n");
}

async fn the_limiter_rejects_and_sessions_are_notified_of_shutdown(io: Io) {
    let server = server(io, 1).await;
    let mut anonymous = TcpStream::connect(server.address).await.unwrap();
    anonymous.read_exact(&mut [0; "hello\n".len()]).await.unwrap();
    let mut first = TcpStream::connect(server.address).await.unwrap();
    first.write_all(b"ask login\n").await.unwrap();
    first.read_exact(&mut [0; "hello\nanswer to login\n".len()]).await.unwrap();
    let mut reply = String::new();
    anonymous.read_to_string(&mut reply).await.unwrap();
    assert_eq!(reply, "server_full\n");
    assert_eq!(exchange(server.address, b"").await, "refused session_limit\n");
    server.stop.send(true).unwrap();
    let mut text = String::new();
    first.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, "stopping\n");
    server.task.await.unwrap();
}

/// Partial sends resume at the right offset and in order, for large and for many small responses.
async fn a_client_that_reads_late_gets_everything(io: Io) {
    let server = server(io, 10).await;
    let mut client = TcpStream::connect(server.address).await.unwrap();
    client.write_all(b"much\nand more\nmuch\nbye\n").await.unwrap();
    tokio::time::sleep(Duration::from_millis(200)).await;
    let mut got = Vec::new();
    client.read_to_end(&mut got).await.unwrap();
    let mut want = b"hello\n".to_vec();
    let much: Vec<u8> = (0..64).flat_map(|chunk| vec![chunk; 100_000]).collect();
    want.extend_from_slice(&much);
    want.extend_from_slice(b"and more\n");
    want.extend_from_slice(&much);
    want.extend_from_slice(b"bye\n");
    assert!(got == want, "{} of {} bytes", got.len(), want.len());
}

async fn a_request_does_not_wait_for_a_client_that_does_not_read(io: Io) {
    let server = server(io, 10).await;
    let mut slow = TcpStream::connect(server.address).await.unwrap();
    slow.write_all(b"much\nmuch\nmuch\nmuch\nask alone\nbye\n").await.unwrap();
    // The first byte of the output shows that the request has begun.
    slow.read_exact(&mut [0; "hello\n".len() + 1]).await.unwrap();
    let other = tokio::time::timeout(IDLE_TIMEOUT, exchange(server.address, b"ask alone\nbye\n")).await;
    assert_eq!(other.unwrap(), "hello\nanswer to alone\nbye\n");
    let mut rest = Vec::new();
    slow.read_to_end(&mut rest).await.unwrap();
    assert!(rest.ends_with(b"answer to alone\nbye\n"));
}

async fn unread_responses_apply_backpressure(io: Io) {
    let server = server(io, 10).await;
    let client = TcpStream::connect(server.address).await.unwrap();
    let line = [b'x'; 99];
    let (mut reader, mut writer) = client.into_split();
    let sending = tokio::spawn(async move {
        for _ in 0..20_000 {
            writer.write_all(&line).await.unwrap();
            writer.write_all(b"\n").await.unwrap();
        }
        writer.write_all(b"bye\n").await.unwrap();
        writer
    });
    tokio::time::sleep(Duration::from_millis(100)).await;
    let mut got = Vec::new();
    reader.read_to_end(&mut got).await.unwrap();
    drop(sending.await.unwrap());
    assert_eq!(got.len(), "hello\nbye\n".len() + 100 * 20_000);
    assert!(got.ends_with(b"x\nbye\n"));
}

fn loopback() -> Networks {
    Networks::from_iter([Network::parse("127.0.0.0/8").unwrap()])
}

fn header() -> Vec<u8> {
    let source = "192.0.2.7:1234".parse().unwrap();
    let destination = "198.51.100.1:143".parse().unwrap();
    estafette_proxy::header(Some(&Addresses { source, destination }))
}

/// Prepends a PROXY protocol header to the first write, in the same TCP segment.
struct Headed {
    tcp: TcpStream,
    header: Vec<u8>,
}

impl AsyncRead for Headed {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        to: &mut ReadBuf<'_>,
    ) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.tcp).poll_read(context, to)
    }
}

impl AsyncWrite for Headed {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        from: &[u8],
    ) -> Poll<std::io::Result<usize>> {
        let header = std::mem::take(&mut self.header);
        let whole = [header.as_slice(), from].concat();
        let written = std::task::ready!(Pin::new(&mut self.tcp).poll_write(context, &whole))?;
        assert_eq!(written, whole.len());
        Poll::Ready(Ok(from.len()))
    }
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.tcp).poll_flush(context)
    }
    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.tcp).poll_shutdown(context)
    }
}

async fn tls_may_follow_the_header_of_a_balancer_in_one_segment(io: Io) {
    let setup = Setup { proxy_from: loopback(), implicit_tls: true, ..Setup::default() };
    let server = server_with(io, setup).await;
    let tcp = TcpStream::connect(server.address).await.unwrap();
    let headed = Headed { tcp, header: header() };
    let mut tls = connector(&server).connect("localhost".try_into().unwrap(), headed).await.unwrap();
    tls.write_all(b"who\nbye\n").await.unwrap();
    let mut text = String::new();
    tls.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, "TLSv1.3\nhello\n192.0.2.7:1234 at 198.51.100.1:143\nbye\n");
}

async fn a_pending_proxy_header_does_not_delay_shutdown(io: Io) {
    let server = server_with(io, Setup { proxy_from: loopback(), ..Setup::default() }).await;
    let mut client = TcpStream::connect(server.address).await.unwrap();
    client.write_all(&header()[..5]).await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    server.stop.send(true).unwrap();
    // This timeout is far shorter than the header and drain timeouts.
    tokio::time::timeout(Duration::from_secs(5), server.task).await.unwrap().unwrap();
}

/// Returns the kernel's TCP state of the server side of a connection, if it exists.
fn tcp_state(server: std::net::SocketAddr, client: std::net::SocketAddr) -> Option<u8> {
    let table = std::fs::read_to_string("/proc/net/tcp").unwrap();
    let ends = [format!(":{:04X}", server.port()), format!(":{:04X}", client.port())];
    table.lines().skip(1).find_map(|line| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let ours = fields[1].ends_with(&ends[0]) && fields[2].ends_with(&ends[1]);
        ours.then(|| u8::from_str_radix(fields[3], 16).unwrap())
    })
}

/// A pending zero-copy send must keep neither the connection open nor its slot occupied.
async fn a_peer_that_stays_and_never_reads_is_closed(io: Io) {
    const ESTABLISHED: u8 = 1;
    let limits = Limits { write_timeout: Duration::from_millis(300), ..Limits::default() };
    let server = server_with(io, Setup { limits, ..Setup::default() }).await;
    let mut client = TcpStream::connect(server.address).await.unwrap();
    let address = client.local_addr().unwrap();
    client.read_exact(&mut [0; 6]).await.unwrap();
    assert_eq!(tcp_state(server.address, address), Some(ESTABLISHED));
    let began = std::time::Instant::now();
    client.write_all(b"much\nmuch\nmuch\nmuch\n").await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    let state = tcp_state(server.address, address);
    assert!(state == Some(ESTABLISHED) || began.elapsed() >= limits.write_timeout, "too early: {state:?}");
    let mut tries = 0;
    while tcp_state(server.address, address) == Some(ESTABLISHED) {
        tries += 1;
        assert!(tries < 600, "the connection is still open");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(exchange(server.address, b"bye\n").await, "hello\nbye\n");
    // Closing the client makes the kernel release the buffers, which would otherwise outlive the
    // threads.
    drop(client);
    server.stop.send(true).unwrap();
    server.task.await.unwrap();
}

/// Connections beyond the number of slots wait in the listen backlog, and none is lost.
async fn connections_wait_for_a_free_slot(io: Io) {
    let server = server_with(io, Setup { slots: 5, threads: 1, ..Setup::default() }).await;
    let mut clients = Vec::new();
    for _ in 0..40 {
        clients.push(TcpStream::connect(server.address).await.unwrap());
    }
    for mut client in clients {
        client.write_all(b"bye\n").await.unwrap();
        let mut text = String::new();
        client.read_to_string(&mut text).await.unwrap();
        assert_eq!(text, "hello\nbye\n");
    }
}

/// During a backend request the driver reads a bounded amount, so the peer is blocked.
async fn input_is_bounded_during_a_backend_request(io: Io) {
    const MORE_THAN_ANY_SOCKET_HOLDS: usize = 64 << 20;
    let server = server(io, 10).await;
    let mut client = TcpStream::connect(server.address).await.unwrap();
    client.write_all(b"ask never\n").await.unwrap();
    let mut written = 0;
    let blocked = loop {
        let chunk = [b'x'; 64 * 1024];
        match tokio::time::timeout(Duration::from_millis(500), client.write(&chunk)).await {
            Ok(count) => written += count.unwrap(),
            Err(_) => break true,
        }
        if written > MORE_THAN_ANY_SOCKET_HOLDS {
            break false;
        }
    };
    assert!(blocked, "{written} bytes were taken");
}

/// The header may arrive byte by byte, or together with commands. A connection without it is
/// closed.
async fn the_proxy_header_supplies_the_client_address(io: Io) {
    let server = server_with(io, Setup { proxy_from: loopback(), ..Setup::default() }).await;
    let header = header();
    let want = "hello\n192.0.2.7:1234 at 198.51.100.1:143\nbye\n";
    let whole = [header.as_slice(), b"who\nbye\n"].concat();
    assert_eq!(exchange(server.address, &whole).await, want);
    let mut client = TcpStream::connect(server.address).await.unwrap();
    client.set_nodelay(true).unwrap();
    for byte in &whole {
        client.write_all(&[*byte]).await.unwrap();
        tokio::time::sleep(Duration::from_millis(1)).await;
    }
    let mut text = String::new();
    client.read_to_string(&mut text).await.unwrap();
    assert_eq!(text, want);
    let mut client = TcpStream::connect(server.address).await.unwrap();
    client.write_all(b"who are you to ask?\n").await.unwrap();
    let mut rest = Vec::new();
    // The result is end of file, or a reset because the line was not read.
    let _ = client.read_to_end(&mut rest).await;
    assert!(rest.is_empty());
}

on_both!(
    tls_may_follow_the_header_of_a_balancer_in_one_segment,
    a_pending_proxy_header_does_not_delay_shutdown,
    a_peer_that_stays_and_never_reads_is_closed,
    input_is_bounded_during_a_backend_request,
    connections_wait_for_a_free_slot,
    the_proxy_header_supplies_the_client_address,
    a_client_that_reads_late_gets_everything,
    a_request_does_not_wait_for_a_client_that_does_not_read,
    unread_responses_apply_backpressure,
    a_session_that_panics_ends_alone,
    a_busy_session_lets_the_others_of_its_thread_run,
    lines_requests_and_close_keep_their_order,
    a_revoked_session_finishes_or_abandons_its_request_and_starts_nothing,
    a_silent_client_is_timed_out_and_a_long_line_is_cut,
    the_last_response_survives_input_after_close,
    a_watching_session_is_notified,
    a_half_closed_client_gets_its_responses,
    plaintext_pipelined_after_starttls_is_discarded,
    the_limiter_rejects_and_sessions_are_notified_of_shutdown,
);
