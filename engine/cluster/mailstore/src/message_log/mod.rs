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
use std::sync::Arc;
use tokio::task::JoinSet;

impl MailStore {
    /// Starts the background tasks of the message log. They run until `tasks` is aborted.
    pub fn start_message_log(self: &Arc<Self>, settings: &Settings, tasks: &mut JoinSet<()>) {
        self.shards.recorder().reload(settings.clone());
        tasks.spawn(recorder::run(self.shards.clone()));
        tasks.spawn(storage::run(Arc::clone(self)));
        tasks.spawn(maintenance::run(Arc::clone(self)));
    }
}
