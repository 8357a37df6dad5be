//! The errors of the cold tier.

/// A failure of the cold tier. None of them loses mail.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The cluster uses the cold tier, but this node's settings do not.
    #[error(
        "cold_tier.bucket is not set; set it on every node until `estafette cold-tier recall` has finished"
    )]
    NotConfigured,
    /// The cluster has no prefix in the bucket yet.
    #[error("the cold tier has not started; it needs the bucket, and all nodes upgraded")]
    NotStarted,
    /// A request has failed or timed out.
    #[error("cannot use the bucket of the cold tier: {0}")]
    Bucket(#[from] std::io::Error),
    /// No request is made until a probe succeeds.
    #[error("the bucket of the cold tier is unreachable")]
    Down,
    /// The bucket is not the one that the cluster has used, or has lost its objects.
    #[error(
        "the bucket lacks this cluster's marker; correct cold_tier.bucket or, if the objects are lost, run \
         `estafette cold-tier resume`"
    )]
    NoMarker,
    /// A cluster that was recovered from this one uses the packs now.
    #[error(
        "a recovered cluster has taken over the packs, so this one changes none; shut this one down or, if the \
         other is gone for good, run `estafette cold-tier take-over`"
    )]
    Superseded,
    /// The packs are those of the cluster whose backup was restored.
    #[error(
        "this restored cluster reads the packs of the old one, and changes none; if the old cluster is gone for \
         good, run `estafette cold-tier take-over`"
    )]
    Borrowed,
    /// A recovered cluster is still watching for the heartbeats of its former members.
    #[error("this recovered cluster is checking that its former members have stopped; wait two minutes")]
    JustRecovered,
    /// A former member has written a heartbeat since the recovery.
    #[error(
        "a former member has used the bucket since the recovery, so this cluster changes no packs; if all former \
         members are gone for good, run `estafette cold-tier take-over`"
    )]
    FormerCluster,
    /// Another process has written this node's heartbeat.
    #[error(
        "another copy of this data directory has used the bucket, so this one changes no packs; if the other \
         is gone for good, run `estafette cold-tier take-over`"
    )]
    Copied,
    /// The other process has written a heartbeat lately.
    #[error("the other server that uses the packs is running; shut it down, wait a minute, and try again")]
    OriginalRuns,
    /// The failure of another node's probe.
    #[error("{0}")]
    Peer(String),
    /// The bucket has not returned the named pack as it was written.
    #[error("the pack {0} differs from what was written; its mail stays where it was")]
    NotVerified(String),
    /// The account is moving between shards, or is being restored.
    #[error("the account is being moved or restored; a later pass takes it")]
    AccountBusy,
    /// The node has lost the leadership or is stopping, or the operator has made another request.
    #[error("the work of the cold tier was interrupted")]
    Interrupted,
    /// The shard or the store has failed.
    #[error(transparent)]
    Mail(#[from] estafette_mailstore::Error),
    /// A Raft group has no quorum.
    #[error(transparent)]
    Raft(#[from] estafette_raft::Error),
    /// The rows of an account cannot be read.
    #[error(transparent)]
    Rows(#[from] estafette_mailbox::Error),
    /// The directory cannot be read or changed.
    #[error(transparent)]
    Directory(#[from] estafette_node::Error),
}
