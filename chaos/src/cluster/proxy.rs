//! A TCP proxy in front of each node's mesh port, used to simulate slow links.
//!
//! The proxy runs in the harness's namespace and identifies the sending node by its source address.
//! It applies the latency and the rate limit of the link, both of which may change on open
//! connections. A close is forwarded when it arrives.

use super::net::{self, Number};
use crate::error::ChaosError;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::time::{Instant, sleep_until, timeout};

/// The port of the mesh.
pub(crate) const MESH_PORT: u16 = 7400;
/// The read size, and the maximum number of chunks in flight per connection and direction.
const PIECE_BYTES: usize = 16 * 1024;
const PIECES_MAX: usize = 256;
/// Timeout for connecting to the target node.
const CONNECT_WAIT: Duration = Duration::from_secs(10);
const LISTEN_BACKLOG: u32 = 1024;

/// The latency and rate limit of one direction of a link. 0 disables either.
#[derive(Debug, Default)]
pub(crate) struct Link {
    delay_ms: AtomicU64,
    bytes_per_second: AtomicU64,
    /// A second rate limit, set by another fault. The lower limit applies.
    narrow_bytes_per_second: AtomicU64,
    /// Incremented to drop the data in flight and close the link's connections.
    severed: watch::Sender<u64>,
}

impl Link {
    fn delay(&self) -> Duration {
        Duration::from_millis(self.delay_ms.load(Ordering::Relaxed))
    }

    /// Returns the transmission time of `bytes` at the current rate limit.
    fn time_of(&self, bytes: usize) -> Duration {
        let rates = [&self.bytes_per_second, &self.narrow_bytes_per_second];
        let rates = rates.map(|rate| rate.load(Ordering::Relaxed));
        match rates.into_iter().filter(|rate| *rate > 0).min() {
            None => Duration::ZERO,
            Some(rate) => Duration::from_micros((bytes as u64).saturating_mul(1_000_000) / rate),
        }
    }
}

/// The links of a cluster, by sender and receiver.
#[derive(Clone, Debug)]
pub(crate) struct Links(Arc<Vec<Vec<Arc<Link>>>>);

impl Links {
    /// Starts a proxy for each node's mesh port.
    pub(crate) async fn open(nodes: usize) -> Result<Links, ChaosError> {
        let row = || (0..=nodes).map(|_| Arc::new(Link::default())).collect();
        let links = Links(Arc::new((0..=nodes).map(|_| row()).collect()));
        for to in 1..=nodes {
            let listener = bound(SocketAddrV4::new(net::front(to), MESH_PORT))
                .and_then(|socket| socket.listen(LISTEN_BACKLOG))
                .map_err(ChaosError::system("listen in front of a node"))?;
            tokio::spawn(links.clone().serve(listener, to));
        }
        Ok(links)
    }

    fn link(&self, from: Number, to: Number) -> Arc<Link> {
        self.0.get(from).and_then(|row| row.get(to)).cloned().unwrap_or_default()
    }

    /// Sets the latency and rate limit of one direction. 0 disables either.
    pub(crate) fn slow(&self, from: Number, to: Number, delay_ms: u64, bytes_per_second: u64) {
        let link = self.link(from, to);
        link.delay_ms.store(delay_ms, Ordering::Relaxed);
        link.bytes_per_second.store(bytes_per_second, Ordering::Relaxed);
    }

    /// Sets the second rate limit of one direction. 0 removes it.
    pub(crate) fn narrow(&self, from: Number, to: Number, bytes_per_second: u64) {
        self.link(from, to).narrow_bytes_per_second.store(bytes_per_second, Ordering::Relaxed);
    }

    /// Drops the data in flight between two nodes, as a host failure would. They can reconnect.
    pub(crate) fn sever(&self, one: Number, other: Number) {
        for link in [self.link(one, other), self.link(other, one)] {
            link.severed.send_modify(|count| *count += 1);
        }
    }

    /// Removes all latency and rate limits.
    pub(crate) fn heal(&self) {
        for link in self.0.iter().flatten() {
            link.delay_ms.store(0, Ordering::Relaxed);
            link.bytes_per_second.store(0, Ordering::Relaxed);
            link.narrow_bytes_per_second.store(0, Ordering::Relaxed);
        }
    }

    async fn serve(self, listener: TcpListener, to: Number) {
        loop {
            let Ok((stream, SocketAddr::V4(peer))) = listener.accept().await else { continue };
            let from = net::number_of(*peer.ip());
            let there = self.link(from, to);
            let back = self.link(to, from);
            let node = SocketAddrV4::new(net::own(to), MESH_PORT);
            tokio::spawn(carry(stream, net::behind(from), node, there, back));
        }
    }
}

fn bound(address: SocketAddrV4) -> std::io::Result<TcpSocket> {
    let socket = TcpSocket::new_v4()?;
    socket.set_reuseaddr(true)?;
    socket.bind(address.into())?;
    Ok(socket)
}

/// Forwards one connection to the target node, from the sender's second address.
async fn carry(client: TcpStream, source: Ipv4Addr, node: SocketAddrV4, there: Arc<Link>, back: Arc<Link>) {
    let Ok(socket) = bound(SocketAddrV4::new(source, 0)) else { return };
    let Ok(Ok(server)) = timeout(CONNECT_WAIT, socket.connect(node.into())).await else { return };
    let _ = (client.set_nodelay(true), server.set_nodelay(true));
    let (from_client, to_client) = client.into_split();
    let (from_server, to_server) = server.into_split();
    let mut severed = there.severed.subscribe();
    tokio::select! {
        _ = async { tokio::join!(pump(from_client, to_server, there), pump(from_server, to_client, back)) } => {}
        _ = severed.changed() => {}
    }
}

/// Forwards one direction until end of stream.
async fn pump(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin, link: Arc<Link>) {
    let (sender, mut pieces) = mpsc::channel::<(Instant, Vec<u8>)>(PIECES_MAX);
    let reading = Arc::clone(&link);
    let read = async move {
        let mut free = Instant::now();
        loop {
            let mut piece = vec![0; PIECE_BYTES];
            let Ok(count @ 1..) = from.read(&mut piece).await else { break };
            piece.truncate(count);
            free = free.max(Instant::now()) + reading.time_of(count);
            if sender.send((free + reading.delay(), piece)).await.is_err() {
                break;
            }
        }
    };
    let write = async move {
        while let Some((due, piece)) = pieces.recv().await {
            sleep_until(due).await;
            if to.write_all(&piece).await.is_err() {
                // Dropping the receiver makes the reading side stop too.
                return;
            }
        }
        let _ = to.shutdown().await;
    };
    tokio::join!(read, write);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_slow_link_holds_back_and_passes_the_end_on() {
        let link = Arc::new(Link::default());
        link.delay_ms.store(60, Ordering::Relaxed);
        link.bytes_per_second.store(100_000, Ordering::Relaxed);
        let (mut sender, from) = tokio::io::duplex(64 * 1024);
        let (to, mut receiver) = tokio::io::duplex(64 * 1024);
        tokio::spawn(pump(from, to, link));
        let begin = Instant::now();
        sender.write_all(&[7; 10_000]).await.unwrap();
        drop(sender);
        let mut got = Vec::new();
        receiver.read_to_end(&mut got).await.unwrap();
        assert_eq!(got, vec![7; 10_000]);
        let took = begin.elapsed();
        assert!(took >= Duration::from_millis(155) && took < Duration::from_secs(5), "{took:?}");
    }
}
