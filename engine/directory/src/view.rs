//! The shared handle through which a node reads its directory.

use crate::machine::Observer;
use crate::tables::Directory;
use parking_lot::{RwLock, RwLockReadGuard, RwLockWriteGuard};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// A cheap, cloneable handle to this node's directory. Do not hold the read guard across an await
/// point; clone the records (such as `Arc<Account>`) instead.
#[derive(Clone, Debug, Default)]
pub struct View(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    directory: RwLock<Directory>,
    revision: AtomicU64,
    observers: RwLock<Vec<Arc<dyn Observer>>>,
}

impl View {
    /// Wraps a directory.
    pub fn new(directory: Directory) -> View {
        View(Arc::new(Shared {
            directory: RwLock::new(directory),
            revision: AtomicU64::new(0),
            observers: RwLock::default(),
        }))
    }

    /// Locks the directory for reading.
    pub fn read(&self) -> RwLockReadGuard<'_, Directory> {
        self.0.directory.read()
    }

    /// A local counter that grows with every change. A result computed from [`View::read`] is current
    /// as long as the revision that was taken before the read is.
    pub fn revision(&self) -> u64 {
        self.0.revision.load(Ordering::Acquire)
    }

    /// Notifies `observer` of all later changes.
    pub fn observe(&self, observer: Arc<dyn Observer>) {
        self.0.observers.write().push(observer);
    }

    pub(crate) fn notify(&self, call: impl Fn(&dyn Observer, &Directory)) {
        let directory = self.read();
        self.0.observers.read().iter().for_each(|observer| call(&**observer, &directory));
    }

    /// Locks the directory for the state machine.
    pub(crate) fn write(&self) -> RwLockWriteGuard<'_, Directory> {
        let directory = self.0.directory.write();
        // Raised under the lock, so that a reader who sees the new revision also sees the change.
        self.0.revision.fetch_add(1, Ordering::Release);
        directory
    }

    /// Replaces the directory after a load or a snapshot.
    pub(crate) fn replace(&self, mut directory: Directory) {
        let mut current = self.write();
        directory.journal = current.journal.successor();
        *current = directory;
    }
}
