//! Errors of node identity, transport and directory changes.

use estafette_directory::Refusal;
use estafette_raft::NodeId;
use estafette_types::Endpoint;
use std::path::PathBuf;

/// A failure of this node's part in the cluster.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The directory rejected a change.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// An account has reached its rate limit of directory changes.
    #[error("the account has made too many changes in a short time; wait a minute")]
    TooManyChanges,
    /// The control group is unavailable or has failed.
    #[error(transparent)]
    Raft(#[from] estafette_raft::Error),
    /// A directory command or reply cannot be encoded or decoded.
    #[error(transparent)]
    Directory(#[from] estafette_directory::Error),
    /// `cluster recover` was interrupted.
    #[error("the recovery of {} is unfinished; run `estafette cluster recover` again", .0.display())]
    Recovering(PathBuf),
    /// A certificate is invalid, or a connection failed.
    #[error(transparent)]
    Mesh(#[from] estafette_mesh::Error),
    /// A file in the data directory cannot be read or written.
    #[error("{path}: {source}", path = path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The cause.
        source: std::io::Error,
    },
    /// The identity file is damaged, or was written by a newer version.
    #[error("invalid node identity in {path}: {reason}", path = path.display())]
    BadIdentity {
        /// The file.
        path: PathBuf,
        /// What is wrong with it.
        reason: String,
    },
    /// The sealing key or the data key is missing or wrong.
    #[error(transparent)]
    Key(#[from] crate::KeyError),
    /// A stored secret cannot be opened.
    #[error(transparent)]
    Seal(#[from] estafette_directory::SealError),
    /// The mesh port cannot be bound.
    #[error("cannot listen on {} for other nodes: {source}", String::from(*address))]
    Listen {
        /// The value of `cluster.listen`.
        address: Endpoint,
        /// The cause.
        source: std::io::Error,
    },
    /// The operation needs other nodes, and this node is standalone.
    #[error("this node is not a member of a cluster")]
    Standalone,
    /// The program is shutting down.
    #[error("the connection to another node was cancelled by the shutdown")]
    Cancelled,
    /// The data directory belongs to a node that was removed from its cluster.
    #[error("the node in {} was removed from its cluster; empty the data directory to join again", .0.display())]
    Removed(PathBuf),
    /// The store is gone. Starting would let the node vote without the entries that it acknowledged.
    #[error(
        "the store of node {0} is missing, and the node must not rejoin without its data: check that the disk is mounted; \
         otherwise remove the node (`estafette cluster leave {0} --no-wait` on another node), empty its data directory, and join it again"
    )]
    StoreLost(NodeId),
}
