//! Purges all applied entries from the logs of a node, and removes its snapshot files, because both
//! keep data that the state machines have deleted.
//!
//! A replica that needs a purged entry gets a new snapshot, as after any compaction.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;

use crate::error::Error;
use crate::{Group, Node, snapshot};

/// The time that connected followers get to receive the entries, which spares them a snapshot.
const FOLLOWER_WAIT: Duration = Duration::from_millis(500);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const PURGE_TIMEOUT: Duration = Duration::from_secs(15);

impl Node {
    /// Purges the entries that each group has applied by now, and removes all snapshot files.
    ///
    /// # Errors
    /// [`Error::Declined`] if a group is stalled or is transferring a snapshot; [`Error::Snapshot`] if a
    /// file cannot be removed. The other groups are purged nevertheless.
    #[crate::boxed]
    pub async fn purge_logs(&self) -> Result<(), Error> {
        let Some(folder) = self.groups().first().map(|group| group.0.snapshots.clone()) else {
            return Ok(());
        };
        // The files are listed first, so that none belongs to a group that is opened later.
        let files = snapshot_files(&folder);
        let groups = self.groups();
        let open: BTreeSet<String> = groups.iter().map(|group| group.id().to_string()).collect();
        files.iter().filter(|(group, _)| !open.contains(group)).try_for_each(|(_, file)| remove(file))?;
        join_all(groups.iter().map(Group::purge_in_time)).await.into_iter().collect()
    }
}

impl Group {
    /// Waits until the rows of the entries that are being applied have been written.
    ///
    /// # Errors
    /// A fatal error if the group has stopped.
    #[crate::boxed]
    pub async fn wait_for_rows(&self) -> Result<(), Error> {
        self.with_state(|_| ()).await
    }

    async fn purge_in_time(&self) -> Result<(), Error> {
        let declined = |reason| Err(Error::Declined { group: self.id(), reason });
        if self.status().failure.is_some() {
            return declined("the log cannot be purged while the group is stalled");
        }
        let purged = tokio::time::timeout(PURGE_TIMEOUT, self.purge()).await;
        purged.unwrap_or_else(|_| declined("the log cannot be purged while a replica is catching up"))
    }

    async fn purge(&self) -> Result<(), Error> {
        let applied = self.status().applied;
        if !self.is_alone() {
            tokio::time::sleep(FOLLOWER_WAIT).await;
        }
        while let Some(index) = applied.filter(|_| self.status().purged < applied) {
            if self.status().snapshot < applied {
                self.compact().await?;
            } else {
                self.0.raft.trigger().purge_log(index).await.map_err(|fatal| self.stopped(fatal))?;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        while self.0.client.files.is_receiving() || !self.remove_snapshots().await? {
            tokio::time::sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Returns false if a file is being written or installed.
    async fn remove_snapshots(&self) -> Result<bool, Error> {
        let shared = Arc::clone(&self.0.shared);
        let folder = self.0.snapshots.clone();
        // An installation runs on the task of the state machine too, so none can begin meanwhile.
        let removal = self.with_state(move |_| -> Result<bool, Error> {
            let turn = shared.snapshot_lock.try_lock();
            if turn.is_none() || snapshot::is_installing(&shared.store, shared.group)? {
                return Ok(false);
            }
            let files = snapshot_files(&folder);
            let own = shared.group.to_string();
            files.iter().filter(|(group, _)| *group == own).try_for_each(|(_, file)| remove(file))?;
            Ok(true)
        });
        removal.await?
    }
}

/// Lists the complete and the unfinished snapshot files, each with the name of its group.
fn snapshot_files(folder: &Path) -> Vec<(String, PathBuf)> {
    let named = |path: PathBuf| {
        path.extension().filter(|extension| *extension == "snapshot" || *extension == "tmp")?;
        Some((path.file_stem()?.to_str()?.rsplit_once('-')?.0.to_owned(), path))
    };
    std::fs::read_dir(folder).into_iter().flatten().flatten().filter_map(|file| named(file.path())).collect()
}

fn remove(file: &Path) -> Result<(), Error> {
    std::fs::remove_file(file).map_err(|error| Error::snapshot(file, error))
}
