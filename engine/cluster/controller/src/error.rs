//! Errors of membership changes and of the controllers.

use std::path::PathBuf;

/// A failure of a cluster operation.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The directory, the node's identity or the transport failed.
    #[error(transparent)]
    Peers(#[from] estafette_node::Error),
    /// A Raft group is unavailable or has failed.
    #[error(transparent)]
    Raft(#[from] estafette_raft::Error),
    /// A key or certificate could not be made.
    #[error(transparent)]
    Mesh(#[from] estafette_mesh::Error),
    /// The node is a member already.
    #[error(
        "this node is already a member of a cluster; it can join another only with an empty data directory"
    )]
    Joined,
    /// The data directory of a joining node has domains, or has had some.
    #[error("{} has domains, or has had some; a node can join only with an empty data directory", .0.display())]
    NotEmpty(PathBuf),
    /// A server is using the data directory of a joining node.
    #[error(
        "a server is running in {}; stop it first. A node can join with an empty data directory, or with \
         one that has never had a domain", .0.display()
    )]
    Running(PathBuf),
    /// The store of a joining node could not be examined or discarded.
    #[error("cannot replace the store in {}: {reason}; join with an empty data directory", data.display())]
    UnusedStore {
        /// The data directory.
        data: PathBuf,
        /// What has failed.
        reason: String,
    },
    /// The text is not a join token, or is one of a newer version.
    #[error("invalid join token, or a token of a newer version")]
    Token,
    /// The advertised address is a wildcard.
    #[error(
        "other nodes cannot connect to {0}: set `cluster.advertise` to the host and port at which they reach this node"
    )]
    Advertised(String),
    /// The operation needs a cluster.
    #[error("this node is standalone; run `estafette cluster init` first")]
    Standalone,
    /// No member answered the join request.
    #[error(
        "no member of the cluster answered: {0}; check the firewall, and the addresses in `estafette cluster status`"
    )]
    Unreachable(String),
    /// A member rejected the join request.
    #[error("the cluster rejected the join request: {0}")]
    NotAdmitted(String),
    /// The operating system's random number generator failed.
    #[error("the system's random number generator failed")]
    Random,
    /// An order about a failed command was not carried out. The text says why.
    #[error("{0}")]
    FailedCommand(String),
    /// An order about the time was not carried out. The text says why.
    #[error("{0}")]
    Time(String),
    /// `cluster recover` is not possible, or has failed.
    #[error("cannot recover: {0}")]
    Recovery(String),
    /// The data key cannot be rotated. The text says why.
    #[error("cannot rotate the data key: {0}")]
    KeyRotation(String),
}
