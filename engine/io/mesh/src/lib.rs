//! The transport between the nodes of a cluster: RPC and byte streams over mutual TLS.
//!
//! A call either returns the peer's response or reports whether the request may have been sent.
//! Peers are authenticated by certificates from the cluster's own CA. An unauthenticated client can
//! only send a join request. Every wait has a timeout, and keepalives detect dead peers.
//!
//! - [`Mesh`] keeps one connection to each peer for each [`Channel`], so that bulk data cannot
//!   delay urgent requests. It passes incoming requests to a [`Serve`] implementation.
//! - [`Mesh::stream`] opens a bidirectional [`Stream`] on a dedicated connection.
//! - [`frame`] and [`hello`] define the wire format and do no I/O.
//! - [`Authority`] issues certificates, [`Identity`] holds a node's credentials, and
//!   [`request_join`] contacts a cluster without them.
//!
//! The crate does not interpret payloads. Decision 013 describes the division of work in a cluster.
//!
//! # Examples
//!
//! Create the identity that [`Mesh::start`] needs:
//!
//! ```
//! use estafette_mesh::{Authority, ClusterId, Identity, NodeKey, NodeName};
//! use std::time::Duration;
//!
//! let authority = Authority::create(ClusterId::random()?)?;
//! let node = NodeName(1);
//! let key = NodeKey::create()?;
//! let certificate = authority.certify(node, key.public_key()?, Duration::from_secs(3600))?;
//! let ca_certificate = authority.certificate().to_vec();
//! let identity = Identity::new(authority.cluster(), node, certificate, &key, ca_certificate)?;
//! # Ok::<(), estafette_mesh::Error>(())
//! ```
#![forbid(unsafe_code)]

mod authority;
mod calls;
mod connection;
mod declared_metrics;
mod error;
pub mod frame;
mod handshake;
pub mod hello;
mod identity;
mod join;
mod keepalive;
mod link;
mod listener;
mod members;
mod mesh;
mod meters;
mod name;
mod outgoing;
mod progress;
mod serving;
mod settings;
mod stream;
mod streaming;
mod streams;
mod tls;

use estafette_boxed::boxed;

pub use authority::{Authority, NodeKey, PublicKey};
pub use declared_metrics::METRICS;
pub use error::Error;
pub use identity::Identity;
pub use join::request_join;
pub use link::LinkStatus;
pub use members::{PeerStatus, REMOVED};
pub use mesh::{AcceptedStream, BoxFuture, Mesh, Serve};
pub use name::{Channel, ClusterId, NodeName};
pub use progress::Progress;
pub use settings::{ChannelSettings, Settings};
pub use stream::Stream;
