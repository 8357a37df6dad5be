//! Connects the message log to the shards.
//!
//! Most records travel in the Raft entry that delivers or queues their message. `queue_events`
//! derives records from the changes of the queue while they are applied. `recorder` proposes the
//! remaining ones in batches. `search` asks all shards, and `maintenance` removes old rows.

mod maintenance;
pub(crate) mod queue_events;
mod recorder;
mod search;
mod storage;

pub use recorder::Recorder;
pub use search::{Gathered, TracePage};

use crate::MailStore;
use estafette_message_log::Settings;
use estafette_node::job::Jobs;
use std::sync::Arc;

impl MailStore {
    /// Starts the jobs of the message log.
    pub fn start_message_log(self: &Arc<Self>, settings: &Settings, jobs: &mut Jobs) {
        self.shards.recorder().reload(settings.clone());
        recorder::start(&self.shards, jobs);
        storage::start(self, jobs);
        maintenance::start(self, jobs);
    }
}
