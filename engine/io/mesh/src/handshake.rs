//! The client side of the handshake (TCP, TLS and one hello in each direction), and single-frame
//! I/O for both sides.

use crate::connection::peer_reason;
use crate::frame::{self, Frame, Kind, TEXT_MAX_BYTES};
use crate::hello::Hello;
use crate::{ClusterId, tls};
use bytes::BytesMut;
use rustls_pki_types::ServerName;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::{TlsConnector, client};

/// A connection that has completed the handshake.
pub(crate) struct Established<S> {
    pub(crate) stream: S,
    /// Bytes that were read after the hello.
    pub(crate) buffer: BytesMut,
    pub(crate) theirs: Hello,
    /// The negotiated protocol version.
    pub(crate) version: u16,
}

/// The reason why a connection could not be established.
pub(crate) enum ConnectError {
    /// No authenticated peer responded.
    Unreachable(String),
    /// One of the two sides rejected the other's hello.
    Refused(String),
}

impl ConnectError {
    pub(crate) fn into_reason(self) -> String {
        match self {
            ConnectError::Unreachable(reason) | ConnectError::Refused(reason) => reason,
        }
    }
}

/// Connects and exchanges hellos. The caller must apply a timeout.
pub(crate) async fn dial(
    address: &str,
    (connector, name): (TlsConnector, ServerName<'static>),
    ours: &Hello,
) -> Result<Established<client::TlsStream<TcpStream>>, ConnectError> {
    let unreachable = |e: std::io::Error| ConnectError::Unreachable(tls::describe(&e));
    let stream = TcpStream::connect(address).await.map_err(unreachable)?;
    stream.set_nodelay(true).map_err(unreachable)?;
    let mut stream = connector.connect(name, stream).await.map_err(unreachable)?;
    send(&mut stream, Kind::Hello, &ours.encode()).await.map_err(ConnectError::Unreachable)?;
    let mut buffer = BytesMut::new();
    let first = receive(&mut stream, &mut buffer, TEXT_MAX_BYTES).await.map_err(ConnectError::Unreachable)?;
    let body = match first.kind {
        Kind::Hello => first.body,
        Kind::Bye => return Err(ConnectError::Refused(peer_reason(&first.body))),
        other => return Err(ConnectError::Unreachable(format!("expected a Hello frame, got {other:?}"))),
    };
    let fits = Hello::decode(&body, ours.versions);
    match fits.and_then(|fits| same_cluster(ours.cluster, fits.0.cluster).map(|()| fits)) {
        Ok((theirs, version)) => Ok(Established { stream, buffer, theirs, version }),
        Err(reason) => {
            _ = send(&mut stream, Kind::Bye, reason.as_bytes()).await;
            Err(ConnectError::Refused(reason))
        }
    }
}

/// Checks that both sides belong to the same cluster.
pub(crate) fn same_cluster(ours: ClusterId, theirs: ClusterId) -> Result<(), String> {
    let reason = || format!("this node belongs to cluster {ours}, the peer to cluster {theirs}");
    (ours == theirs).then_some(()).ok_or_else(reason)
}

/// Writes one frame.
pub(crate) async fn send(
    stream: &mut (impl AsyncWrite + Unpin),
    kind: Kind,
    body: &[u8],
) -> Result<(), String> {
    let frame = frame::encode(kind, 0, body).ok_or("the frame is too large")?;
    let writing = async {
        stream.write_all(&frame).await?;
        stream.flush().await
    };
    writing.await.map_err(|e| tls::describe(&e))
}

/// Reads one frame. Any further bytes remain in `buffer`.
pub(crate) async fn receive(
    stream: &mut (impl AsyncRead + Unpin),
    buffer: &mut BytesMut,
    content_max_bytes: usize,
) -> Result<Frame, String> {
    loop {
        if let Some(frame) = frame::decode(buffer, content_max_bytes).map_err(|e| e.to_string())? {
            return Ok(frame);
        }
        match stream.read_buf(buffer).await {
            Ok(0) => return Err("connection closed by peer".to_owned()),
            Ok(_) => (),
            Err(e) => return Err(tls::describe(&e)),
        }
    }
}

/// Sends a final frame and closes the connection, taking at most `within`.
pub(crate) async fn finish(stream: impl AsyncRead + AsyncWrite, kind: Kind, body: &[u8], within: Duration) {
    let (mut reader, mut writer) = tokio::io::split(stream);
    let saying = async {
        _ = send(&mut writer, kind, body).await;
        linger_close(&mut reader, &mut writer).await;
    };
    // A timeout means that the peer is not reading.
    _ = timeout(within, saying).await;
}

/// Closes the write side and drains the input. Closing with unread input would reset the connection
/// and could discard the final frame. The caller must apply a timeout.
pub(crate) async fn linger_close(
    reader: &mut (impl AsyncRead + Unpin),
    writer: &mut (impl AsyncWrite + Unpin),
) {
    let mut rest = [0; 4096];
    _ = writer.shutdown().await;
    while matches!(reader.read(&mut rest).await, Ok(1..)) {}
}

/// Sends the reason for a rejection and closes the connection.
pub(crate) async fn refuse(stream: impl AsyncRead + AsyncWrite, reason: &str, within: Duration) {
    finish(stream, Kind::Bye, frame::truncate_reason(reason).as_bytes(), within).await;
}
