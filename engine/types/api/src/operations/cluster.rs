//! The operations on the nodes, the shards and the cold tier.

use super::macros::operations;

operations! {
    tag: "cluster";

    /// Returns the nodes, Raft groups and migrations of the cluster.
    ShowCluster() {
        route: GET "/cluster",
        query: none,
        request: none,
        response: 200 json(ClusterStatus),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Creates a cluster from a standalone node. It can be repeated until another node has joined.
    InitCluster() {
        route: POST "/cluster",
        query: none,
        request: none,
        response: 200 json(NodeRef),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Changes the settings of the cluster.
    ChangeCluster() {
        route: PATCH "/cluster",
        query: none,
        request: json(ClusterUpdate),
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Lets accounts that await their data start empty, and names them. Other accounts are left
    /// alone.
    AbandonData() {
        route: POST "/cluster/abandoned-data",
        query: none,
        request: json(AbandonData),
        response: 200 json(AbandonedData),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Makes a new version of the data key on all nodes, and seals the secrets of the directory with it.
    RotateDataKey() {
        route: POST "/cluster/data-key/rotate",
        query: none,
        request: none,
        response: 200 json(DataKeyRotation),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Begins to rebuild a shard that has lost its quorum, or only says what that would lose.
    RebuildShard() {
        route: POST "/cluster/shard-rebuilds",
        query: none,
        request: json(NewShardRebuild),
        response: 200 json(ShardRebuildPlan),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Returns the state of the latest rebuild of a shard.
    GetShardRebuild(
        /// The number of the shard.
        shard: u32,
    ) {
        route: GET "/cluster/shard-rebuilds/{shard}",
        query: none,
        request: none,
        response: 200 json(ShardRebuildStatus),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: Locally,
    }

    /// Returns the version, the disk and the recent load of every node.
    ShowClusterActivity() {
        route: GET "/cluster/activity",
        query: ClusterActivityQuery,
        request: none,
        response: 200 json(ClusterActivity),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Compares the replicas of all groups by checksum. This reads every row on every node.
    CompareCluster() {
        route: GET "/cluster/comparison",
        query: none,
        request: none,
        response: 200 json(Comparison),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: Locally,
    }

    /// Deletes a command that was set aside, with its messages.
    DiscardFailedCommand(
        /// The ID of the command, from `GET /cluster`.
        id: String,
    ) {
        route: DELETE "/cluster/failed-commands/{id}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("cluster"),
        duration: Long,
        served: Locally,
    }

    /// Submits a command that was set aside once more. It stays in the list.
    RetryFailedCommand(
        /// The ID of the command, from `GET /cluster`.
        id: String,
    ) {
        route: POST "/cluster/failed-commands/{id}/retry",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("cluster"),
        duration: Long,
        served: Locally,
    }

    /// Sets a failed command aside without waiting for the replicas that are down.
    SetAsideFailedCommand(
        /// The ID of the command, from `GET /cluster`.
        id: String,
    ) {
        route: POST "/cluster/failed-commands/{id}/set-aside",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("cluster"),
        duration: Long,
        served: Locally,
    }

    /// Returns the clock of each node, and the Raft groups whose time has run ahead.
    ShowClusterTime() {
        route: GET "/cluster/time",
        query: none,
        request: none,
        response: 200 json(ClusterTime),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Confirms that the clock of the responding node is right, so that purges and expiry resume.
    ConfirmTime() {
        route: POST "/cluster/time/confirm",
        query: none,
        request: none,
        response: 200 json(NodeClock),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("cluster"),
        duration: Short,
        served: Locally,
    }

    /// Sets the time of a Raft group that has run ahead back to the present.
    RepairGroupTime(
        /// The name of the group, such as `shard-1`.
        group: String,
    ) {
        route: POST "/cluster/time/groups/{group}/repair",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("cluster"),
        duration: Long,
        served: Locally,
    }

    /// Starts migrating an account to another shard.
    StartMigration() {
        route: POST "/cluster/migrations",
        query: none,
        request: json(NewMigration),
        response: 200 json(StartedMigration),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Aborts a migration in progress.
    AbortMigration(account: String) {
        route: DELETE "/cluster/migrations/{account}",
        query: none,
        request: none,
        response: 200 json(AbortedMigration),
        subject: Account,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: AfterBarrier,
    }

    /// Changes the address, zone or state of a node.
    ChangeNode(
        /// The ID of the node.
        node: u64,
    ) {
        route: PATCH "/cluster/nodes/{node}",
        query: none,
        request: json(NodeUpdate),
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Removes a node that has no replicas.
    RemoveNode(
        /// The ID of the node.
        node: u64,
    ) {
        route: DELETE "/cluster/nodes/{node}",
        query: none,
        request: none,
        response: 200 json(Empty),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Plans and starts up to 500 migrations that balance the shards. The cluster goes on emptying
    /// the shards in `without` by itself, and assigns no accounts to them until a later request
    /// omits them.
    RebalanceShards() {
        route: POST "/cluster/rebalance",
        query: none,
        request: json(RebalanceRequest),
        response: 200 json(RebalancePlan),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Issues a join token.
    CreateJoinToken() {
        route: POST "/cluster/tokens",
        query: none,
        request: json(NewJoinToken),
        response: 200 json(JoinToken),
        subject: None,
        who: Operator,
        token: Never,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Returns the state of the cold tier, and the result of the last pass over each shard.
    ShowColdTier() {
        route: GET "/cold-tier",
        query: none,
        request: none,
        response: 200 json(ColdTierStatus),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Stops moving mail to the cold tier, and starts to bring all of it back to the nodes.
    RecallColdTier() {
        route: POST "/cold-tier/recall",
        query: none,
        request: none,
        response: 200 json(ColdTierStatus),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Ends a recall, so that old mail moves to the cold tier again. A lost owner marker is written
    /// anew.
    ResumeColdTier() {
        route: POST "/cold-tier/resume",
        query: none,
        request: none,
        response: 200 json(ColdTierStatus),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Starts a pass of the cold tier over every shard, without waiting for its end.
    RunColdTier() {
        route: POST "/cold-tier/run",
        query: none,
        request: json(ColdTierRun),
        response: 200 json(ColdTierStatus),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Lets copies of data directories replace their stopped originals, and starts a pass that
    /// verifies every pack. The packs that only the originals know are deleted.
    TakeOverColdTier() {
        route: POST "/cold-tier/take-over",
        query: none,
        request: none,
        response: 200 json(ColdTierStatus),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: OperatesAlways("cold-tier"),
        duration: Long,
        served: Locally,
    }

    /// Returns the extent of this node's search index.
    GetSearchIndex() {
        route: GET "/search-index",
        query: SearchIndexQuery,
        request: none,
        response: 200 json(SearchIndex),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Starts rebuilding this node's search index from the messages. Searches stay exact meanwhile.
    RebuildSearchIndex() {
        route: POST "/search-index/rebuild",
        query: SearchIndexQuery,
        request: none,
        response: 200 json(SearchIndexRebuild),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Changes("search-index"),
        duration: Long,
        served: Locally,
    }

    /// Starts indexing the messages that wait on this node for a full batch of their account.
    UpdateSearchIndex() {
        route: POST "/search-index/update",
        query: SearchIndexQuery,
        request: none,
        response: 200 json(SearchIndexUpdate),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Changes("search-index"),
        duration: Long,
        served: Locally,
    }

    /// Lists the background jobs of this node, each with its last run and its last error.
    ListJobs() {
        route: GET "/status/jobs",
        query: none,
        request: none,
        response: 200 json(JobList),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [Support],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Short,
        served: Locally,
    }

    /// Does all pending work that frees disk space on this node, and responds when it is done. This
    /// may rewrite the whole store. Closing the connection ends the work.
    CompactStore() {
        route: POST "/store/compact",
        query: none,
        request: none,
        response: 200 json(StoreCompaction),
        subject: None,
        who: Operator,
        token: Area(Cluster),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("store"),
        duration: Long,
        served: Locally,
    }

    /// Lists the rows of an account, its domain and its customer, one JSON object in each line. The
    /// form may change with any version. Only the control socket accepts this request.
    DumpAccount() {
        route: GET "/store/dump",
        query: DumpQuery,
        request: none,
        response: 200 stream("text/plain"),
        subject: None,
        who: Console,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: AfterBarrier,
    }
}
