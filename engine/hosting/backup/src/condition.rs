//! What a node last saw of its configured repository, for the health checks. Reading it costs no I/O.

use crate::{Backups, Error};
use estafette_api_types as wire;
use serde::{Deserialize, Serialize};
use std::sync::atomic::Ordering;

/// The result of the last listing of the configured repository. A node lists it every ten minutes,
/// after each job, and on request.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition {
    /// Whether a listing has ended since the node started.
    pub is_listed: bool,
    /// Why the repository could not be read.
    pub error: Option<String>,
    /// The latest moment that a backup of any kind shows, in milliseconds since the Unix epoch. Backups
    /// from the future do not count.
    pub newest_ms: Option<u64>,
    /// Whether the newest backup that is not continuous has failed its verification.
    pub is_damaged: bool,
    /// The IDs of the backups whose time lies in the future.
    #[serde(default)]
    pub future: Vec<String>,
    /// Why the repository is not accepted as that of the cluster.
    #[serde(default)]
    pub unconfirmed: Option<String>,
    /// The shards that the newest backup could not read.
    #[serde(default)]
    pub missing_shards: Vec<u32>,
    /// Whether the objects were found locked; `None` without `backup.object_lock`.
    #[serde(default)]
    pub lock: Option<Trial>,
    /// The outcome of the latest drill; `None` before the first.
    #[serde(default)]
    pub drill: Option<Trial>,
}

/// The outcome of a test of the repository.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Trial {
    /// The test has not ended yet.
    Pending,
    /// It has found no fault.
    Passed,
    /// It has failed for this reason.
    Failed(String),
}

impl Trial {
    pub(crate) fn of(error: Option<String>) -> Trial {
        error.map_or(Trial::Passed, Trial::Failed)
    }
}

impl Condition {
    pub(crate) fn of(listed: &Result<wire::BackupList, Error>) -> Condition {
        let list = listed.as_ref().ok();
        let all = list.into_iter().flat_map(|list| list.items.iter().chain(&list.continuous));
        let newest = list.and_then(|list| list.items.first());
        let latest = all.clone().min_by_key(|backup| backup.rank);
        Condition {
            unconfirmed: list.and_then(|list| list.unconfirmed.clone()),
            missing_shards: latest.iter().flat_map(|one| &one.missing_shards).map(|one| one.shard).collect(),
            lock: None,
            drill: list.and_then(|list| list.drill.clone()).map(|drill| Trial::of(drill.error)),
            is_listed: true,
            error: listed.as_ref().err().map(Error::to_string),
            newest_ms: all.clone().filter(|backup| !backup.future).map(|backup| backup.time_ms).max(),
            is_damaged: newest.is_some_and(|backup| backup.state == wire::BackupState::Damaged),
            future: all.filter(|backup| backup.future).map(|backup| backup.id.clone()).collect(),
        }
    }
}

impl Backups {
    /// Returns the state of the configured repository; `None` if this node's settings name none.
    pub fn condition(&self) -> Option<Condition> {
        let mut condition = self.condition.lock().clone();
        // A pass that finds no change confirms the last backup, and writes no new one.
        let passed_ms = Some(self.current_ms.load(Ordering::Relaxed)).filter(|time_ms| *time_ms > 0);
        condition.newest_ms = condition.newest_ms.max(passed_ms);
        condition.lock.clone_from(&self.lock_trial.lock());
        self.is_configured().then_some(condition)
    }
}
