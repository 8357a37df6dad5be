//! Tests with clients that violate the protocol, with and without a certificate.

use crate::world::{CLUSTER, HOUR, Node, cluster, lone, patient, soon};
use bytes::{Bytes, BytesMut};
use estafette_mesh::frame::{self, Frame, Kind};
use estafette_mesh::hello::{Hello, Limits, Purpose, VERSIONS, Versions};
use estafette_mesh::{Authority, Channel, ClusterId, NodeKey, NodeName, Settings};
use rustls::{ClientConfig, RootCertStore};
use rustls_pki_types::{PrivateKeyDer, PrivatePkcs8KeyDer, ServerName};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// A client that sends arbitrary frames.
struct Raw {
    stream: TlsStream<TcpStream>,
    buffer: BytesMut,
}

impl Raw {
    /// Connects with a certificate for `node`, or without a certificate.
    async fn connect(authority: &Authority, node: Option<u64>, to: &Node) -> Raw {
        let mut roots = RootCertStore::empty();
        roots.add(authority.certificate().to_vec().into()).unwrap();
        let provider = Arc::new(rustls::crypto::aws_lc_rs::default_provider());
        let builder = ClientConfig::builder_with_provider(provider)
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_root_certificates(roots);
        let config = match node {
            None => builder.with_no_client_auth(),
            Some(node) => {
                let key = NodeKey::create().unwrap();
                let der = authority.certify(NodeName(node), key.public_key().unwrap(), HOUR).unwrap();
                let secret = PrivateKeyDer::from(PrivatePkcs8KeyDer::from(key.pkcs8().to_vec()));
                builder.with_client_auth_cert(vec![der.into()], secret).unwrap()
            }
        };
        let name = format!("node-{}.{}.estafette.internal", to.name.0, authority.cluster());
        let tcp = TcpStream::connect(to.address()).await.unwrap();
        let name = ServerName::try_from(name).unwrap();
        let stream = TlsConnector::from(Arc::new(config)).connect(name, tcp).await.unwrap();
        Raw { stream, buffer: BytesMut::new() }
    }

    async fn say(&mut self, kind: Kind, number: u64, body: &[u8]) {
        let frame = frame::encode(kind, number, body).unwrap();
        // The write fails if the server has closed. Its reason can still be read.
        _ = self.stream.write_all(&frame).await;
        _ = self.stream.flush().await;
    }

    /// Returns the next frame, or `None` when the connection closes.
    async fn hear(&mut self) -> Option<Frame> {
        let hearing = async {
            loop {
                if let Some(frame) = frame::decode(&mut self.buffer, 1 << 24).unwrap() {
                    return Some(frame);
                }
                match self.stream.read_buf(&mut self.buffer).await {
                    Ok(1..) => (),
                    _ => return None,
                }
            }
        };
        timeout(Duration::from_secs(10), hearing).await.expect("it is neither answered nor closed")
    }

    /// Reads until the connection closes, and returns the reason that the server sent.
    async fn close_reason(&mut self) -> String {
        let mut reason = String::new();
        while let Some(frame) = self.hear().await {
            if frame.kind == Kind::Bye {
                reason = String::from_utf8(frame.body.to_vec()).unwrap();
            }
        }
        reason
    }
}

fn hello(node: u64) -> Hello {
    Hello {
        versions: VERSIONS,
        purpose: Purpose::Requests(Channel::Urgent),
        cluster: CLUSTER,
        node: NodeName(node),
        limits: Limits { frame_max_bytes: 1 << 20, requests_max: 10, in_flight_max_bytes: 1 << 20 },
    }
}

#[tokio::test]
async fn stream_data_may_arrive_with_the_opening_message() {
    let (authority, nodes) = cluster(2, patient()).await;
    let [one, two] = &nodes[..] else { panic!() };
    let mut raw = Raw::connect(&authority, Some(two.name.0), one).await;
    let limits = Limits { frame_max_bytes: 0, requests_max: 0, in_flight_max_bytes: 0 };
    let hello =
        Hello { versions: VERSIONS, purpose: Purpose::Stream, cluster: CLUSTER, node: two.name, limits };
    let hello = frame::encode(Kind::Hello, 0, &hello.encode()).unwrap();
    let head = frame::encode(Kind::Request, 0, b"echo").unwrap();
    raw.stream.write_all(&[&hello[..], &head[..], b"and more"].concat()).await.unwrap();
    raw.stream.flush().await.unwrap();
    assert_eq!(raw.hear().await.unwrap().kind, Kind::Hello);
    assert_eq!(raw.hear().await.unwrap().body, format!("hello {}", two.name));
    let mut echoed = std::mem::take(&mut raw.buffer).to_vec();
    raw.stream.shutdown().await.unwrap();
    raw.stream.read_to_end(&mut echoed).await.unwrap();
    assert_eq!(echoed, b"and more");
}

#[tokio::test]
async fn an_invalid_hello_is_refused_with_a_reason() {
    let (authority, nodes) = cluster(3, patient()).await;
    let c1 = "c1".repeat(16);
    let d2 = "d2".repeat(16);
    let later = Versions { lowest: 5, highest: 6 };
    let joining = Purpose::Requests(Channel::Bulk);
    let cases = [
        (
            Some(3),
            Hello { versions: later, ..hello(3) },
            "no common protocol version: the peer supports 5 to 6, this node 4 to 4".to_owned(),
        ),
        (
            Some(3),
            Hello { cluster: ClusterId([0xd2; 16]), ..hello(3) },
            format!("this node belongs to cluster {c1}, the peer to cluster {d2}"),
        ),
        (Some(3), hello(2), "the certificate belongs to node 3, not to node 2".to_owned()),
        (
            Some(9),
            hello(9),
            "node 9 was removed from the cluster, or is not yet known to this node".to_owned(),
        ),
        (
            None,
            Hello { purpose: joining, ..hello(3) },
            "a client certificate is required, except for join requests".to_owned(),
        ),
    ];
    for (certificate, hello, expected) in cases {
        let mut raw = Raw::connect(&authority, certificate, &nodes[0]).await;
        raw.say(Kind::Hello, 0, &hello.encode()).await;
        assert_eq!(raw.close_reason().await, expected);
    }
    assert!(nodes[0].mesh.peers().iter().all(|peer| peer.inbound_channels.is_empty()));
}

#[tokio::test]
async fn a_protocol_violation_closes_the_connection_with_a_reason() {
    let (authority, one) = lone(patient()).await;
    let large = frame::header(Kind::Request, 1, (1 << 20) + 1).unwrap();
    let twice = [
        frame::encode(Kind::Request, 5, b"never").unwrap(),
        frame::encode(Kind::Request, 5, b"never").unwrap(),
    ]
    .concat();
    let response = frame::encode(Kind::Response, 1, b"").unwrap();
    let cases: [(&[u8], &str); 5] = [
        (b"GET / HTTP/1.1\r\nHost: example.org\r\n\r\n", "unknown frame kind 47"),
        (&[0; 13], "frame length 0 is too short"),
        (&large, "frame body of 1048577 bytes exceeds the limit of 1048576 bytes"),
        (&twice, "request 5 was sent twice"),
        (&response, "unexpected Response frame from the client"),
    ];
    for (bytes, expected) in cases {
        let mut raw = Raw::connect(&authority, Some(2), &one).await;
        raw.say(Kind::Hello, 0, &hello(2).encode()).await;
        assert_eq!(raw.hear().await.unwrap().kind, Kind::Hello);
        raw.stream.write_all(bytes).await.unwrap();
        raw.stream.flush().await.unwrap();
        assert_eq!(raw.close_reason().await, expected);
    }
    soon("the end of the work", || one.answering.in_flight.load(Ordering::SeqCst) == 0).await;
}

#[tokio::test]
async fn the_server_enforces_its_request_limit() {
    let mut settings = patient();
    settings.urgent.requests_max = 8;
    settings.urgent.silent_max_ms = 4000;
    let (authority, one) = lone(settings).await;
    let mut raw = Raw::connect(&authority, Some(2), &one).await;
    raw.say(Kind::Hello, 0, &hello(2).encode()).await;
    assert_eq!(raw.hear().await.unwrap().kind, Kind::Hello);
    for number in 1..=100 {
        raw.say(Kind::Request, number, b"never").await;
    }
    let in_flight = || one.answering.in_flight.load(Ordering::SeqCst);
    soon("eight requests", || in_flight() == 8).await;
    tokio::time::sleep(Duration::from_millis(100)).await;
    assert_eq!(in_flight(), 8);
    // The server has stopped reading, so its keepalive times out.
    soon("the end", || in_flight() == 0).await;
    assert_eq!(one.answering.served.load(Ordering::SeqCst), 8);
}

#[tokio::test]
async fn a_new_connection_replaces_the_old_one() {
    let (authority, one) = lone(patient()).await;
    let mut older = Raw::connect(&authority, Some(2), &one).await;
    older.say(Kind::Hello, 0, &hello(2).encode()).await;
    assert_eq!(older.hear().await.unwrap().kind, Kind::Hello);
    let mut newer = Raw::connect(&authority, Some(2), &one).await;
    newer.say(Kind::Hello, 0, &hello(2).encode()).await;
    assert_eq!(newer.hear().await.unwrap().kind, Kind::Hello);
    assert_eq!(older.close_reason().await, "replaced by a newer connection");
    newer.say(Kind::Request, 1, b"echo").await;
    loop {
        let frame = newer.hear().await.unwrap();
        if frame.kind == Kind::Response {
            assert_eq!((frame.number, &frame.body[..]), (1, &b"echo"[..]));
            break;
        }
    }
    let peers = one.mesh.peers();
    assert_eq!(peers[0].inbound_channels, [Channel::Urgent]);
}

#[tokio::test]
async fn unauthenticated_clients_cannot_lock_out_members() {
    let settings = Settings { connect_timeout_ms: 4000, handshakes_max: 8, ..patient() };
    let (authority, nodes) = cluster(2, settings).await;
    let one = &nodes[0];
    // Open more silent connections than there are handshake slots.
    let mut silent = Vec::new();
    for _ in 0..20 {
        silent.push(TcpStream::connect(one.address()).await.unwrap());
    }
    // Send the start of a TLS record that announces more bytes.
    let mut half = TcpStream::connect(one.address()).await.unwrap();
    half.write_all(&[22, 3, 1, 2, 0, 1, 0, 1, 0xfc, 3, 3]).await.unwrap();
    silent.push(half);
    let mut garbage = TcpStream::connect(one.address()).await.unwrap();
    garbage.write_all(&vec![b'x'; 100_000]).await.ok();
    silent.push(garbage);
    nodes[1].ask(one, Channel::Urgent, "echo").await.unwrap();
    // Try TLS without a hello, an oversized hello, and a request instead of a hello.
    let quiet = Raw::connect(&authority, None, one).await;
    let mut endless = Raw::connect(&authority, None, one).await;
    _ = endless.stream.write_all(&frame::header(Kind::Hello, 0, 1 << 20).unwrap()).await;
    let mut eager = Raw::connect(&authority, Some(2), one).await;
    eager.say(Kind::Request, 1, b"echo").await;
    let mut joining = Raw::connect(&authority, None, one).await;
    let join = Hello { purpose: Purpose::Join, ..hello(0) };
    joining.say(Kind::Hello, 0, &join.encode()).await;
    joining.say(Kind::Request, 1, b"echo").await;
    for mut raw in [quiet, endless, eager] {
        assert_eq!(raw.hear().await, None);
    }
    assert_eq!(joining.close_reason().await, "expected a Join frame, got Request");
    for mut stream in silent {
        let mut rest = Vec::new();
        timeout(Duration::from_secs(5), stream.read_to_end(&mut rest)).await.expect("it stays open").ok();
    }
    assert_eq!(one.answering.served.load(Ordering::SeqCst), 1);
    assert_eq!(nodes[1].ask(one, Channel::Bulk, "echo").await.unwrap(), Bytes::from("echo"));
}
