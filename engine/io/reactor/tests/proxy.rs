//! Tests of proxied and injected sessions, on both drivers.
#![allow(missing_docs, clippy::unwrap_used, clippy::expect_used, clippy::panic, clippy::indexing_slicing)]

use bytes::{Bytes, BytesMut};
use estafette_machine::{Action, Actions, Now, SessionMachine, Tls};
use estafette_reactor::{
    ConnectionLimiter, ConnectionLimits, Error, Injector, Io, IoPreference, Limits, Listener, Peer, Protocol,
    ProxyEnd, ProxyObserver, ProxyTarget, Refusal, Service, Threads, bind, serve, tls,
};
use estafette_types::Networks;
use std::net::SocketAddr;
use std::os::unix::net::UnixStream as Pair;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream, ReadBuf};
use tokio::net::{TcpStream, UnixStream};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::timeout;

/// Echoes lines. `go` makes a backend request, after which the session is proxied.
struct Talk(Peer);

fn say(out: &mut Actions<()>, text: &str) {
    out.push(Action::Send(Bytes::from(format!("{text}\n"))));
}

impl SessionMachine for Talk {
    type Request = ();
    type Response = ();
    fn opened(&mut self, _: Now, out: &mut Actions<()>) {
        say(out, "hello");
    }
    fn received(&mut self, _: Now, input: &mut BytesMut, out: &mut Actions<()>) {
        while let Some(end) = input.iter().position(|b| *b == b'\n') {
            let line = input.split_to(end + 1);
            match &line[..end] {
                b"go" => return out.push(Action::Request(())),
                b"who" => say(out, &self.0.remote.to_string()),
                b"much" => {
                    (0..64).for_each(|chunk| out.push(Action::Send(Bytes::from(vec![chunk; 100_000]))))
                }
                b"bye" => {
                    say(out, "bye");
                    out.push(Action::Close);
                }
                line => say(out, std::str::from_utf8(line).unwrap()),
            }
        }
    }
    fn responded(&mut self, _: Now, (): (), out: &mut Actions<()>) {
        say(out, "gone");
    }
    fn secured(&mut self, _: Now, _: Tls, _: &mut Actions<()>) {}
    fn timed_out(&mut self, _: Now, _: &mut Actions<()>) {}
    fn closed(&mut self, _: Now, _: &mut Actions<()>) {}
    fn shutdown(&mut self, _: Now, out: &mut Actions<()>) {
        say(out, "stopping");
        out.push(Action::Close);
    }
    fn overflowed(&mut self, _: Now, _: &mut BytesMut, _: &mut Actions<()>) {}
    fn input_limit(&self) -> usize {
        1 << 20
    }
}

/// The proxy's end of the backend connection. If `broken` is set, end of file becomes an error.
struct End {
    stream: DuplexStream,
    broken: Arc<AtomicBool>,
}

impl AsyncRead for End {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        to: &mut ReadBuf<'_>,
    ) -> Poll<std::io::Result<()>> {
        let before = to.filled().len();
        std::task::ready!(Pin::new(&mut self.stream).poll_read(context, to))?;
        if to.filled().len() == before && self.broken.load(Ordering::SeqCst) {
            return Poll::Ready(Err(std::io::ErrorKind::UnexpectedEof.into()));
        }
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for End {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        from: &[u8],
    ) -> Poll<std::io::Result<usize>> {
        Pin::new(&mut self.stream).poll_write(context, from)
    }
    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }
    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

/// Allows a final response only at the end of a line.
struct Lines(bool);

impl ProxyObserver for Lines {
    fn observe(&mut self, bytes: &[u8]) {
        self.0 = bytes.ends_with(b"\n");
    }
    fn final_response(&self, why: ProxyEnd) -> Option<Bytes> {
        let final_response = match why {
            ProxyEnd::Lost => "it is lost\n",
            ProxyEnd::Stopping => "it stops\n",
            ProxyEnd::Revoked(_) => "it is revoked\n",
        };
        self.0.then(|| final_response.into())
    }
}

struct ProxyingService {
    protocol: Arc<Talking>,
    gone: Option<Box<ProxyTarget>>,
}

impl Service<Talk> for ProxyingService {
    const REQUEST_KINDS: &'static [&'static str] = &["go"];
    fn request_kind((): &()) -> usize {
        0
    }
    async fn handle(&mut self, (): ()) {
        tokio::time::sleep(Duration::from_millis(20)).await;
        let (here, backend) = tokio::io::duplex(16 * 1024);
        let broken = Arc::clone(&self.protocol.broken);
        let stream = Box::new(End { stream: here, broken });
        self.gone = Some(Box::new(ProxyTarget { stream, observer: Box::new(Lines(true)) }));
        self.protocol.backend.send(backend).unwrap();
    }
    fn take_proxy_target(&mut self) -> Option<Box<ProxyTarget>> {
        self.gone.take()
    }
}

struct Talking {
    backend: mpsc::UnboundedSender<DuplexStream>,
    broken: Arc<AtomicBool>,
}

struct Talks(Arc<Talking>);

impl Protocol for Talks {
    type SessionMachine = Talk;
    type Service = ProxyingService;
    fn name(&self) -> &'static str {
        "talk"
    }
    fn open(&self, peer: Peer) -> (Talk, ProxyingService) {
        (Talk(peer), ProxyingService { protocol: Arc::clone(&self.0), gone: None })
    }
    fn refusal(&self, _: Refusal) -> Bytes {
        Bytes::from_static(b"no\n")
    }
}

struct Server {
    address: SocketAddr,
    backend: mpsc::UnboundedReceiver<DuplexStream>,
    broken: Arc<AtomicBool>,
    injector: Arc<Injector<Talks>>,
    stop: watch::Sender<bool>,
    ended: [JoinHandle<()>; 2],
    folder: tempfile::TempDir,
    /// As in a node, the threads outlast the listener. Otherwise its end would cut off injected sessions.
    _threads: Arc<Threads>,
}

/// `slots` is the number of connection slots of each of the two threads.
async fn server(io: Io, implicit_tls: bool, sessions: usize, slots: u32, limits: Limits) -> Server {
    let folder = tempfile::tempdir().unwrap();
    let (files, _) = tls::self_signed(folder.path(), &["localhost".to_owned()], |key| key, Some).unwrap();
    let acceptor = tls::Certificates::load(vec![files], None).unwrap().acceptor();
    let threads = Arc::new(Threads::start(2, io, slots, &tokio::runtime::Handle::current()).unwrap());
    let sockets = bind("127.0.0.1:0".parse().unwrap(), threads.count(), limits.write_timeout).unwrap();
    let address = sockets[0].local_addr().unwrap();
    let proxy_from = Arc::new(Networks::default());
    let listener = Listener {
        sockets,
        acceptor: Some(acceptor),
        implicit_tls,
        limits: limits.into(),
        proxy_from,
        xclient_from: Arc::default(),
    };
    let limiter = ConnectionLimiter::new(ConnectionLimits { sessions, sessions_per_address: 100 });
    let (stop, stopping) = watch::channel(false);
    let (sender, backend) = mpsc::unbounded_channel();
    let broken = Arc::new(AtomicBool::new(false));
    let protocol =
        || Arc::new(Talks(Arc::new(Talking { backend: sender.clone(), broken: Arc::clone(&broken) })));
    let (injector, drained) =
        Injector::new(Arc::clone(&threads), protocol(), limits.into(), limiter.clone(), stopping.clone());
    let serving = serve(Arc::clone(&threads), protocol(), listener, limiter, stopping);
    let ended = [tokio::spawn(serving), tokio::spawn(drained)];
    Server { address, backend, broken, injector, stop, ended, folder, _threads: threads }
}

async fn plain(io: Io) -> Server {
    server(io, false, 100, 1000, Limits::default()).await
}

impl Server {
    async fn client(&self) -> TcpStream {
        TcpStream::connect(self.address).await.unwrap()
    }

    async fn secured(&self) -> tokio_rustls::client::TlsStream<TcpStream> {
        let config = crate::tls_client::config(self.folder.path(), rustls::DEFAULT_VERSIONS);
        let connector = tokio_rustls::TlsConnector::from(Arc::new(config));
        connector.connect("localhost".try_into().unwrap(), self.client().await).await.unwrap()
    }

    /// Returns a client whose session is proxied, and the backend's end of the connection.
    async fn gone(&mut self) -> (TcpStream, DuplexStream) {
        let mut client = self.client().await;
        client.write_all(b"go\n").await.unwrap();
        expect_text(&mut client, "hello\ngone\n").await;
        (client, self.backend.recv().await.unwrap())
    }

    async fn inject(&self) -> Result<UnixStream, Error> {
        let (ours, theirs) = Pair::pair().unwrap();
        let remote = "192.0.2.7:1234".parse().unwrap();
        let open = {
            let injector = Arc::clone(&self.injector);
            move |peer| injector.protocol().open(peer)
        };
        self.injector.inject(theirs, (remote, self.address), open).await?;
        ours.set_nonblocking(true).unwrap();
        Ok(UnixStream::from_std(ours).unwrap())
    }
}

async fn expect_text(from: &mut (impl AsyncRead + Unpin), text: &str) {
    let mut received = vec![0; text.len()];
    timeout(Duration::from_secs(10), from.read_exact(&mut received)).await.expect("nothing comes").unwrap();
    assert_eq!(String::from_utf8(received).unwrap(), text);
}

async fn expect_text_and_eof(from: &mut (impl AsyncRead + Unpin), text: &str) {
    let mut received = Vec::new();
    timeout(Duration::from_secs(10), from.read_to_end(&mut received)).await.expect("no end").unwrap();
    assert_eq!(String::from_utf8(received).unwrap(), text);
}

async fn pipelined_input_and_the_backends_close_are_relayed(io: Io) {
    let mut server = plain(io).await;
    let mut client = server.client().await;
    client.write_all(b"one\ngo\ntwo\nthr").await.unwrap();
    expect_text(&mut client, "hello\none\ngone\n").await;
    let mut backend = server.backend.recv().await.unwrap();
    expect_text(&mut backend, "two\nthr").await;
    client.write_all(b"ee\n").await.unwrap();
    expect_text(&mut backend, "ee\n").await;
    backend.write_all(b"two!\nthree!\n").await.unwrap();
    expect_text(&mut client, "two!\nthree!\n").await;
    backend.write_all(b"bye\n").await.unwrap();
    drop(backend);
    expect_text_and_eof(&mut client, "bye\n").await;
}

async fn a_half_close_is_relayed_and_responses_still_arrive(io: Io) {
    let mut server = plain(io).await;
    let (mut client, mut backend) = server.gone().await;
    client.write_all(b"last").await.unwrap();
    client.shutdown().await.unwrap();
    expect_text_and_eof(&mut backend, "last").await;
    backend.write_all(b"answer\n").await.unwrap();
    expect_text(&mut client, "answer\n").await;
    drop(backend);
    expect_text_and_eof(&mut client, "").await;
    // A client that disconnects at once also ends the backend's input.
    let (client, mut backend) = server.gone().await;
    drop(client);
    expect_text_and_eof(&mut backend, "").await;
}

async fn a_lost_backend_is_reported_only_at_a_line_boundary(io: Io) {
    let mut server = plain(io).await;
    server.broken.store(true, Ordering::SeqCst);
    for (said, final_response) in [("", "it is lost\n"), ("a line\n", "it is lost\n"), ("half a", "")] {
        let (mut client, mut backend) = server.gone().await;
        backend.write_all(said.as_bytes()).await.unwrap();
        drop(backend);
        expect_text_and_eof(&mut client, &format!("{said}{final_response}")).await;
    }
}

async fn shutdown_half_closes_the_backend_and_relays_its_output(io: Io) {
    let mut server = plain(io).await;
    let (mut client, mut backend) = server.gone().await;
    backend.write_all(b"half").await.unwrap();
    expect_text(&mut client, "half").await;
    server.stop.send(true).unwrap();
    expect_text_and_eof(&mut backend, "").await;
    backend.write_all(b" a line\n").await.unwrap();
    drop(backend);
    expect_text_and_eof(&mut client, " a line\nit stops\n").await;
    for ended in server.ended {
        timeout(Duration::from_secs(5), ended).await.unwrap().unwrap();
    }
}

async fn shutdown_waits_for_the_response_to_an_upload(io: Io) {
    let mut server = plain(io).await;
    let (mut client, mut backend) = server.gone().await;
    client.write_all(b"first").await.unwrap();
    expect_text(&mut backend, "first").await;
    server.stop.send(true).unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    client.write_all(b"second").await.unwrap();
    expect_text(&mut backend, "second").await;
    backend.write_all(b"stored\n").await.unwrap();
    expect_text_and_eof(&mut backend, "").await;
    drop(backend);
    expect_text_and_eof(&mut client, "stored\nit stops\n").await;
}

const MUCH: usize = 24 << 20;

fn much() -> Vec<u8> {
    (0..MUCH).map(|i| u8::try_from(i / 1000 % 251).unwrap()).collect()
}

/// The backend reads nothing until it has sent everything, so the relay's directions must be
/// independent.
async fn both_ways_at_once<C: AsyncRead + AsyncWrite + Send + 'static>(client: C, mut backend: DuplexStream) {
    let backend = tokio::spawn(async move {
        backend.write_all(&much()).await.unwrap();
        let mut received = vec![0; MUCH];
        backend.read_exact(&mut received).await.unwrap();
        assert!(received == much());
        backend.write_all(b"bye\n").await.unwrap();
    });
    let (mut reader, mut writer) = tokio::io::split(client);
    let writing = tokio::spawn(async move {
        writer.write_all(&much()).await.unwrap();
        writer.flush().await.unwrap();
        writer
    });
    let mut received = Vec::new();
    timeout(Duration::from_secs(60), reader.read_to_end(&mut received))
        .await
        .expect("it stands still")
        .unwrap();
    assert_eq!(received.len(), MUCH + 4);
    assert!(received[..MUCH] == much());
    drop(writing.await.unwrap());
    backend.await.unwrap();
}

async fn neither_direction_waits_for_the_other(io: Io) {
    let mut server = plain(io).await;
    let (client, backend) = server.gone().await;
    both_ways_at_once(client, backend).await;
    let mut server = self::server(io, true, 100, 1000, Limits::default()).await;
    let mut client = server.secured().await;
    client.write_all(b"go\n").await.unwrap();
    expect_text(&mut client, "hello\ngone\n").await;
    let backend = server.backend.recv().await.unwrap();
    both_ways_at_once(client, backend).await;
}

async fn a_client_that_never_reads_blocks_the_backend_and_times_out(io: Io) {
    let limits = Limits { write_timeout: Duration::from_millis(500), ..Limits::default() };
    let mut server = server(io, false, 100, 1000, limits).await;
    let (client, mut backend) = server.gone().await;
    let mut sent = 0;
    let chunk = [b'x'; 64 * 1024];
    let ended = timeout(Duration::from_secs(20), async {
        while backend.write_all(&chunk).await.is_ok() {
            sent += chunk.len();
        }
    });
    ended.await.expect("it is still open");
    assert!(sent < 64 << 20, "{sent} bytes were taken");
    drop(client);
}

async fn an_injected_session_behaves_like_an_accepted_one(io: Io) {
    let server = server(io, false, 2, 1000, Limits::default()).await;
    let mut injected = server.inject().await.unwrap();
    injected.write_all(b"who\none\n").await.unwrap();
    expect_text(&mut injected, "hello\n192.0.2.7:1234\none\n").await;
    let mut other = server.inject().await.unwrap();
    assert!(matches!(server.inject().await, Err(Error::Full)));
    expect_text_and_eof(&mut server.client().await, "no\n").await;
    other.write_all(b"much\nbye\n").await.unwrap();
    tokio::time::sleep(Duration::from_millis(100)).await;
    let mut received = Vec::new();
    other.read_to_end(&mut received).await.unwrap();
    let want: Vec<u8> = (0..64).flat_map(|chunk| vec![chunk; 100_000]).collect();
    assert!(received.starts_with(b"hello\n") && received.ends_with(b"bye\n"));
    assert!(received[6..received.len() - 4] == want);
    drop(other);
    let mut third = loop {
        match server.inject().await {
            Ok(third) => break third,
            Err(error) => assert!(matches!(error, Error::Full)),
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    };
    expect_text(&mut third, "hello\n").await;
    server.stop.send(true).unwrap();
    expect_text_and_eof(&mut injected, "stopping\n").await;
    expect_text_and_eof(&mut third, "stopping\n").await;
    drop((injected, third));
    for ended in server.ended {
        timeout(Duration::from_secs(5), ended).await.unwrap().unwrap();
    }
    let (_, theirs) = Pair::pair().unwrap();
    let unused = |_: Peer| -> (Talk, ProxyingService) { panic!("it is over") };
    let refused = server.injector.inject(theirs, (server.address, server.address), unused).await;
    assert!(matches!(refused, Err(Error::Stopping)));
}

async fn slots_of_injected_sessions_are_reused(io: Io) {
    let server = server(io, false, 1000, 24, Limits::default()).await;
    for _ in 0..50 {
        let mut injected = Vec::new();
        for _ in 0..6 {
            injected.push(server.inject().await.unwrap());
        }
        for mut one in injected {
            one.write_all(b"bye\n").await.unwrap();
            expect_text_and_eof(&mut one, "hello\nbye\n").await;
        }
        let mut client = server.client().await;
        client.write_all(b"bye\n").await.unwrap();
        expect_text_and_eof(&mut client, "hello\nbye\n").await;
    }
}

/// A client reaches an injected session on a second server through the relay.
async fn a_session_is_proxied_to_another_server(io: Io) {
    let mut one = plain(io).await;
    let two = plain(io).await;
    let mut client = one.client().await;
    client.write_all(b"go\nwho\nmuch\nbye\n").await.unwrap();
    let mut backend = one.backend.recv().await.unwrap();
    let mut injected = two.inject().await.unwrap();
    let carrying =
        tokio::spawn(async move { tokio::io::copy_bidirectional(&mut backend, &mut injected).await });
    let mut received = Vec::new();
    timeout(Duration::from_secs(20), client.read_to_end(&mut received)).await.unwrap().unwrap();
    assert!(received.starts_with(b"hello\ngone\nhello\n192.0.2.7:1234\n"));
    assert!(received.ends_with(b"bye\n"));
    assert!(received.len() > 64 * 100_000);
    drop(client);
    timeout(Duration::from_secs(10), carrying).await.expect("it is still carried").unwrap().unwrap();
}

on_both!(
    pipelined_input_and_the_backends_close_are_relayed,
    a_half_close_is_relayed_and_responses_still_arrive,
    a_lost_backend_is_reported_only_at_a_line_boundary,
    shutdown_half_closes_the_backend_and_relays_its_output,
    shutdown_waits_for_the_response_to_an_upload,
    neither_direction_waits_for_the_other,
    a_client_that_never_reads_blocks_the_backend_and_times_out,
    an_injected_session_behaves_like_an_accepted_one,
    slots_of_injected_sessions_are_reused,
    a_session_is_proxied_to_another_server,
);
