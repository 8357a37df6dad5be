//! Starts the jobs of the mail store, and tells the job runner which groups this node leads.

use crate::MailStore;
use estafette_node::job::{Jobs, Leadership};
use estafette_raft::GroupId;
use estafette_types::ShardId;
use std::sync::Arc;

impl Leadership for MailStore {
    fn leads_group(&self, group: GroupId) -> bool {
        self.peers.raft().group(group).is_some_and(|group| group.is_leader())
    }

    fn led_shards(&self) -> Vec<ShardId> {
        self.shards.led()
    }
}

impl MailStore {
    /// Creates the job runner of this node, without any jobs.
    pub fn job_runner(self: &Arc<Self>) -> Jobs {
        Jobs::new(self.peers.jobs().clone(), Arc::clone(self) as _)
    }

    /// Starts the jobs that maintain the search index, free space and measure the queue. No blob is
    /// deleted while `keeps_blobs` returns true.
    pub fn start(self: &Arc<Self>, keeps_blobs: Arc<dyn Fn() -> bool + Send + Sync>, jobs: &mut Jobs) {
        self.start_ticket_cleanup(jobs);
        self.start_indexer(jobs);
        crate::queue_metrics::start(self, jobs);
        self.start_history_expiry(jobs);
        self.start_legal_holds(jobs);
        self.start_blob_maintenance(keeps_blobs, jobs);
    }
}
