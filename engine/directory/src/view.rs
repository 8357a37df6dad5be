//! The handle by which all of a node reads its directory.

use crate::tables::Directory;
use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A cheap handle to the directory of this node. Readers must not hold the guard over a wait: records
/// (`Arc<Account>` and the like) are taken out of it and kept instead.
#[derive(Clone, Debug, Default)]
pub struct View(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    directory: RwLock<Directory>,
    revision: AtomicU64,
}

impl View {
    /// Wraps a directory.
    pub fn new(directory: Directory) -> View {
        View(Arc::new(Shared { directory: RwLock::new(directory), revision: AtomicU64::new(0) }))
    }

    /// The directory as it is now.
    pub fn read(&self) -> RwLockReadGuard<'_, Directory> {
        self.0.directory.read()
    }

    /// A local counter that grows with every change. A result computed from [`View::read`] is current
    /// as long as the revision that was taken before the read is.
    pub fn revision(&self) -> u64 {
        self.0.revision.load(Ordering::Acquire)
    }

    /// For the one who applies the log.
    pub(crate) fn write(&self) -> RwLockWriteGuard<'_, Directory> {
        let directory = self.0.directory.write();
        // Raised under the lock, so that a reader who sees the new revision also sees the change.
        self.0.revision.fetch_add(1, Ordering::Release);
        directory
    }

    /// Puts another directory in its place: after a snapshot.
    pub(crate) fn replace(&self, directory: Directory) {
        *self.write() = directory;
    }
}
