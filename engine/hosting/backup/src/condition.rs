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
}

impl Condition {
    pub(crate) fn of(listed: &Result<wire::BackupList, Error>) -> Condition {
        let list = listed.as_ref().ok();
        let all = list.into_iter().flat_map(|list| list.items.iter().chain(&list.continuous));
        let newest = list.and_then(|list| list.items.first());
        Condition {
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
        self.is_configured().then_some(condition)
    }
}
