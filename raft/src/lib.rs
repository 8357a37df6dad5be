//! Multi-Raft replication: groups with one log and one state machine each, which share the node's
//! store.
//!
//! A proposal returns once it is committed and applied. Every replica applies the same commands in
//! the same order, with the same timestamps and random seeds. This is the only crate that uses
//! openraft, and it exposes none of its types. It knows nothing about mail or the contents of rows.
//!
//! - A log entry and its blobs are stored in one write with one fsync ([`Proposal`]).
//! - Applying needs no fsync. Rows and the applied index are written atomically, and the log is
//!   replayed after a crash.
//! - A command on which every replica fails is skipped and kept ([`SetAside`]).
//! - A node refuses to start if its log or vote is older than what it acknowledged
//!   ([`Node::start`]).
//! - A node that runs on an old copy of its store is fenced and rebuilt ([`Node::rollback`]).
//! - A node leads only while its writes complete and a majority can call it ([`Node::health`]).
//!
//! References such as "Raft §5.3" are to the extended version of the paper "In Search of an
//! Understandable Consensus Algorithm".
//!
//! # Examples
//!
//! ```no_run
//! use estafette_raft::{Error, GroupId, Machine, Node, NodeId, Proposal, Settings};
//! use estafette_storage::Store;
//!
//! async fn run(store: Store, machine: Box<dyn Machine>) -> Result<(), Error> {
//!     let settings = Settings::new(store.dir().join("snapshots"));
//!     let node = Node::start(store, NodeId(1), settings)?;
//!     let group = node.open(GroupId::shard(0), machine).await?;
//!     group.ready().await?;
//!     let proposal = Proposal { command: "increment".into(), blobs: Vec::new() };
//!     let _response = group.propose(proposal).await?;
//!     node.shutdown().await;
//!     Ok(())
//! }
//! ```
#![forbid(unsafe_code)]

#[cfg(test)]
extern crate self as estafette_raft;
#[cfg(test)]
#[path = "../tests/counter/mod.rs"]
mod counter;

mod blocking;
mod client;
mod clock;
mod codec;
mod containment;
mod declared_metrics;
mod erase;
mod error;
mod gauges;
mod group;
mod group_commit;
mod health;
mod id;
mod invariants;
mod keys;
mod leader_state;
mod log;
mod log_cache;
mod machine;
mod members;
mod node;
mod peers;
mod proposer;
mod purge;
pub mod recovery;
mod remote;
mod rollback;
mod runtime;
mod settings;
mod snapshot;
mod state;
#[cfg(test)]
mod tests;
mod threads;
mod transport;
mod types;

use estafette_boxed::boxed;

pub use blocking::{Cancelled, blocking};
pub use client::{Deadline, Fault, FaultInjector, GroupClient, GroupRoute, Retry, Timeouts};
pub use clock::{Clock, ClockState};
pub use containment::rows::{commands_set_aside, stalled_at};
pub use containment::{Failure, Position, SetAside, Subject};
pub use declared_metrics::METRICS;
pub use error::{Class, Error, SnapshotError};
pub use estafette_storage::NewBlob;
pub use group::{Checksum, Group, Until};
pub use health::{HealthReport, Obstacle, Standing};
pub use id::{GroupId, NodeId};
pub use machine::{Context, Machine, MachineError, Proposal, References, Walk};
pub use members::{MemberStatus, Reconfiguration, Status};
pub use node::Node;
pub use peers::progress::{TRANSFER_TIME_MAX, until_moving_deadline};
pub use remote::RemoteGroup;
pub use runtime::tick_origin;
pub use settings::{BATCH_DELAY_MS_MAX, COMMIT_NOTIFY_DELAY_MS_MAX, Settings};
pub use snapshot::is_installing;
pub use threads::{Threads, spawn};
pub use transport::{Call, Channel, NoTransport, Progress, Transport, TransportError};
