//! One exchange with one resolver: over UDP, and again over TCP if the response is truncated.
//!
//! Each query has a random ID and its own connected socket. A datagram counts only if its ID and
//! question match (RFC 5452 §9.1). The caller limits the time.

use hickory_proto::op::{Edns, Message, MessageType, Query};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpStream, UdpSocket};

/// The advertised UDP payload size, which avoids IP fragmentation (RFC 9715).
const PAYLOAD_BYTES: u16 = 1232;
/// The receive buffer, with room for servers that ignore the advertised size.
const DATAGRAM_MAX_BYTES: usize = 4096;
/// The interval at which an unanswered datagram is sent again.
const RETRANSMIT_INTERVAL: Duration = Duration::from_secs(1);
/// The index of the header byte that holds the TC bit, and the bit (RFC 1035 §4.1.1).
const TRUNCATED: (usize, u8) = (2, 0x02);

/// Returns the response and its size in bytes.
pub(super) async fn exchange(server: SocketAddr, query: &Query) -> io::Result<(Message, usize)> {
    let mut request = Message::query();
    request.metadata.recursion_desired = true;
    // This asks for the AD bit without the signatures (RFC 6840 §5.7).
    request.metadata.authentic_data = true;
    let mut edns = Edns::new();
    edns.set_max_payload(PAYLOAD_BYTES);
    request.add_query(query.clone()).set_edns(edns);
    let encoded = request.to_vec().map_err(io::Error::other)?;
    match over_udp(server, &request, &encoded).await? {
        Some(response) => Ok(response),
        None => over_tcp(server, &request, &encoded).await,
    }
}

/// Returns `None` if the response is truncated.
async fn over_udp(
    server: SocketAddr,
    request: &Message,
    encoded: &[u8],
) -> io::Result<Option<(Message, usize)>> {
    let any: IpAddr =
        if server.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0)).await?;
    socket.connect(server).await?;
    let mut buffer = vec![0; DATAGRAM_MAX_BYTES];
    let mut retransmit = tokio::time::interval(RETRANSMIT_INTERVAL);
    socket.send(encoded).await?;
    retransmit.reset();
    loop {
        tokio::select! {
            _ = retransmit.tick() => drop(socket.send(encoded).await?),
            length = socket.recv(&mut buffer) => {
                let datagram = buffer.get(..length?).unwrap_or_default();
                // A truncated response may end within a record, so it is not decoded.
                let is_truncated = datagram.get(TRUNCATED.0).is_some_and(|flags| flags & TRUNCATED.1 != 0);
                if is_truncated && datagram.starts_with(&request.metadata.id.to_be_bytes()) {
                    return Ok(None);
                }
                if let Some(response) = decode(request, datagram) {
                    return Ok(Some(response));
                }
            }
        }
    }
}

async fn over_tcp(server: SocketAddr, request: &Message, encoded: &[u8]) -> io::Result<(Message, usize)> {
    let mut stream = TcpStream::connect(server).await?;
    let length = u16::try_from(encoded.len()).map_err(io::Error::other)?;
    stream.write_all(&[&length.to_be_bytes()[..], encoded].concat()).await?;
    let mut buffer = vec![0; stream.read_u16().await?.into()];
    stream.read_exact(&mut buffer).await?;
    let complete = decode(request, &buffer).filter(|(response, _)| !response.metadata.truncation);
    complete.ok_or_else(|| io::Error::other("malformed response"))
}

fn decode(request: &Message, bytes: &[u8]) -> Option<(Message, usize)> {
    let response = Message::from_vec(bytes).ok()?;
    let is_ours = response.metadata.id == request.metadata.id
        && response.metadata.message_type == MessageType::Response
        && response.queries == request.queries;
    is_ours.then_some((response, bytes.len()))
}
