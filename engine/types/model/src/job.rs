//! The status of the background jobs of a node.

use crate::named_enum;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// The nodes on which a background job runs.
    #[derive(Default)]
    pub enum JobScope {
        /// Each node.
        #[default]
        Node = (0, "node"),
        /// The leader of the control group.
        ControlLeader = (1, "control-leader"),
        /// The leader of the shared-state group.
        SharedStateLeader = (2, "shared-state-leader"),
        /// Each node that leads a shard, for the shards that it leads.
        ShardLeader = (3, "shard-leader"),
    }
}

named_enum! {
    /// The event that starts a run of a background job.
    #[derive(Default)]
    pub enum JobSchedule {
        /// The end of a pause.
        #[default]
        Interval = (0, "interval"),
        /// The start of an hour.
        Hourly = (1, "hourly"),
        /// The arrival of work.
        Wakeup = (2, "wake-up"),
        /// The start of the node. The run lasts until the node stops.
        Continuous = (3, "continuous"),
    }
}

named_enum! {
    /// The present activity of a background job on one node.
    #[derive(Default)]
    pub enum JobState {
        /// The job waits for its next run.
        #[default]
        Idle = (0, "idle"),
        /// A run is in progress.
        Running = (1, "running"),
        /// The last run failed, and the job waits for the next one.
        Failing = (2, "failing"),
        /// The job needs a leadership that this node did not have at the last check, or waits until
        /// the time is confirmed.
        Standby = (3, "standby"),
        /// A continuous job has ended, because the node is stopping.
        Finished = (4, "finished"),
    }
}

/// A background job on one node. The counts begin when the node starts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JobStatus {
    /// The name, which the log and the metrics use too.
    pub name: String,
    /// The nodes on which the job runs.
    pub scope: JobScope,
    /// The event that starts a run.
    pub schedule: JobSchedule,
    /// The usual interval at which the job looks for work, in ms; `null` for other schedules.
    pub interval_ms: Option<u64>,
    /// The present activity.
    pub state: JobState,
    /// The start of the run that is in progress, in ms since 1970.
    pub running_since_ms: Option<u64>,
    /// The end of the last run, in ms since 1970.
    pub last_run_ms: Option<u64>,
    /// The duration of the last run, in ms.
    pub last_duration_ms: Option<u64>,
    /// The number of runs that have ended.
    pub runs: u64,
    /// The number of runs that ended with an error or a panic.
    pub failures: u64,
    /// The number of runs that ended with a panic, which is a bug.
    pub panics: u64,
    /// The number of failures since the last success; for several shards, the highest.
    pub consecutive_failures: u32,
    /// The text of the latest failure, even if later runs have succeeded.
    pub last_error: Option<String>,
    /// The time of the latest failure, in ms since 1970.
    pub last_error_ms: Option<u64>,
}

/// The background jobs of one node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct JobList {
    /// The ID of the node.
    pub node: u64,
    /// The jobs, ordered by name.
    pub items: Vec<JobStatus>,
}
