//! The client side of joining a cluster: one request and one response, without a client
//! certificate.

use crate::frame::Kind;
use crate::handshake::{self, receive, send};
use crate::hello::{Hello, Limits, Purpose, VERSIONS};
use crate::{ClusterId, Error, NodeName, Settings, connection, tls};
use bytes::{Bytes, BytesMut};
use rustls_pki_types::ServerName;
use std::time::Duration;
use tokio::time::timeout;

/// Sends a join request to the node at `address` (host and port) and returns the response.
///
/// The request is sent only if the server's certificate was issued by the CA with this SHA-256
/// `fingerprint`, so it may contain a secret.
///
/// # Errors
/// [`Error::Unreachable`] if no authenticated node responds in time, [`Error::Refused`] if the node
/// rejects the request, or [`Error::Identity`] if TLS cannot be set up.
#[crate::boxed]
pub async fn request_join(
    address: &str,
    cluster: ClusterId,
    fingerprint: [u8; 32],
    request: Bytes,
    within: Duration,
) -> Result<Bytes, Error> {
    let asked = timeout(within, exchange(address, cluster, fingerprint, &request)).await;
    asked.unwrap_or_else(|_| {
        let reason = format!("no response within {} ms", within.as_millis()).into();
        Err(Error::Unreachable { address: address.to_owned(), reason })
    })
}

async fn exchange(
    address: &str,
    cluster: ClusterId,
    fingerprint: [u8; 32],
    request: &[u8],
) -> Result<Bytes, Error> {
    let unreachable =
        |reason: String| Error::Unreachable { address: address.to_owned(), reason: reason.into() };
    let refused = |reason: String| Error::Refused { address: address.to_owned(), reason: reason.into() };
    let limits = Limits {
        frame_max_bytes: Settings::default().join_max_bytes,
        requests_max: 1,
        in_flight_max_bytes: 0,
    };
    let hello = Hello { versions: VERSIONS, purpose: Purpose::Join, cluster, node: NodeName(0), limits };
    let connector = tls::joiner(cluster, fingerprint)?;
    // The name is not checked, because any node of the cluster may respond.
    let name = ServerName::try_from("estafette.internal").map_err(|e| Error::Identity(e.to_string()))?;
    let established = handshake::dial(address, (connector, name), &hello).await;
    let mut established = established.map_err(|error| match error {
        handshake::ConnectError::Unreachable(reason) => unreachable(reason),
        handshake::ConnectError::Refused(reason) => refused(reason),
    })?;
    send(&mut established.stream, Kind::Join, request).await.map_err(unreachable)?;
    let max = usize::try_from(limits.frame_max_bytes).unwrap_or(usize::MAX);
    let mut buffer: BytesMut = established.buffer;
    let response = receive(&mut established.stream, &mut buffer, max).await.map_err(unreachable)?;
    match response.kind {
        Kind::Response => Ok(response.body),
        Kind::Bye => Err(refused(connection::peer_reason(&response.body))),
        other => Err(unreachable(format!("expected a Response frame, got {other:?}"))),
    }
}
