//! The shared handle through which a node reads its directory.

use crate::machine::Observer;
use crate::model::Account;
use crate::seal::DataKey;
use crate::store::tables::Directory;
use estafette_types::AccountId;
use parking_lot::{
    RecursiveRwLock, RecursiveRwLockReadGuard, RecursiveRwLockWriteGuard, RwLock, RwLockWriteGuard,
};
use std::cell::Cell;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

/// The number of accounts that a scan reads under one hold of the lock.
const SCAN_ACCOUNTS: usize = 512;
/// The number of pages that are trimmed under one hold of the lock.
const TRIM_PAGES: usize = 512;
/// How long trimming waits for the lock, during which new readers wait too.
const TRIM_WAIT: Duration = Duration::from_millis(1);

/// A cheap, cloneable handle to this node's directory. Do not hold the read guard across an await
/// point; clone the records (such as `Arc<Account>`) instead.
#[derive(Clone, Debug, Default)]
pub struct View(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    /// This lock admits readers while a writer waits, so that a thread can hold several guards.
    directory: RecursiveRwLock<Directory>,
    /// A writer holds this from before its wait for `directory`, so that new readers cannot starve it.
    turnstile: RwLock<()>,
    data_key: DataKey,
    revision: AtomicU64,
    /// The longest hold of the write lock, in microseconds.
    longest_write_us: AtomicU64,
    observers: RwLock<Vec<Arc<dyn Observer>>>,
}

thread_local! {
    /// The number of read guards that this thread holds.
    static GUARDS: Cell<usize> = const { Cell::new(0) };
}

/// Keeps the directory unchanged until it is dropped. It cannot move to another thread.
#[derive(Debug)]
pub struct ReadGuard<'a>(RecursiveRwLockReadGuard<'a, Directory>);

impl Deref for ReadGuard<'_> {
    type Target = Directory;

    fn deref(&self) -> &Directory {
        &self.0
    }
}

impl Drop for ReadGuard<'_> {
    fn drop(&mut self) {
        GUARDS.set(GUARDS.get().saturating_sub(1));
    }
}

impl View {
    /// Wraps a directory.
    pub fn new(directory: Directory) -> View {
        View(Arc::new(Shared {
            directory: RecursiveRwLock::new(directory),
            turnstile: RwLock::default(),
            data_key: DataKey::default(),
            revision: AtomicU64::new(0),
            longest_write_us: AtomicU64::new(0),
            observers: RwLock::default(),
        }))
    }

    pub(crate) fn sealed_with(data_key: DataKey) -> View {
        View(Arc::new(Shared { data_key, ..Shared::default() }))
    }

    /// The key that seals and opens the secrets of this directory.
    pub fn data_key(&self) -> &DataKey {
        &self.0.data_key
    }

    /// Lets the version of the data key seal that the directory names. Returns false if this node lacks it.
    pub fn activate_key_version(&self) -> bool {
        // The lock keeps a later version from being activated first.
        let directory = self.read();
        directory.active_key_version().is_none_or(|id| self.data_key().activate(id))
    }

    /// Locks the directory for reading. A thread may hold several guards at once.
    pub fn read(&self) -> ReadGuard<'_> {
        // A reader normally queues behind a waiting writer. A nested one must not, because that writer
        // waits for the outer guard.
        let is_nested = GUARDS.replace(GUARDS.get() + 1) > 0;
        let must_queue = !is_nested && self.0.turnstile.is_locked_exclusive();
        let _turn = must_queue.then(|| self.0.turnstile.read());
        ReadGuard(self.0.directory.read())
    }

    /// A local counter that grows with every change. A result computed from [`View::read`] is current
    /// as long as the revision that was taken before the read is. Webmail preferences are exempt,
    /// because they change often and nothing is derived from them.
    pub fn revision(&self) -> u64 {
        self.0.revision.load(Ordering::Acquire)
    }

    /// Maps all accounts in the order of their IDs, and keeps the results that are not `None`. The
    /// lock is released at short intervals. The call takes about a second per million accounts.
    pub fn scan_accounts<T>(&self, mut map: impl FnMut(&Account) -> Option<T>) -> Vec<T> {
        let mut found = Vec::new();
        let mut next = Some(AccountId(0));
        while let Some(first) = next {
            let directory = self.read();
            let mut ids = directory.account_ids(first);
            found.extend(ids.by_ref().take(SCAN_ACCOUNTS).filter_map(|id| map(&directory.peek_account(id)?)));
            next = ids.next();
        }
        found
    }

    /// Frees the decoded accounts and aliases beyond a fixed number. Call this every second or so.
    pub fn trim(&self) {
        let has_excess =
            |directory: &Directory| directory.accounts.has_excess() || directory.aliases.has_excess();
        while has_excess(&self.read()) {
            let deadline = Instant::now() + TRIM_WAIT;
            let Some(turn) = self.0.turnstile.try_write_until(deadline) else { return };
            let Some(mut directory) = self.0.directory.try_write_until(deadline) else { return };
            let trimmed = (directory.accounts.trim(TRIM_PAGES), directory.aliases.trim(TRIM_PAGES));
            RecursiveRwLockWriteGuard::unlock_fair(directory);
            RwLockWriteGuard::unlock_fair(turn);
            drop(trimmed);
        }
    }

    /// The longest time for which a change has kept readers out, since the start.
    pub fn longest_write(&self) -> Duration {
        Duration::from_micros(self.0.longest_write_us.load(Ordering::Relaxed))
    }

    /// Notifies `observer` of all later changes.
    pub fn observe(&self, observer: Arc<dyn Observer>) {
        self.0.observers.write().push(observer);
    }

    pub(crate) fn notify(&self, call: impl Fn(&dyn Observer, &Directory)) {
        let directory = self.read();
        self.0.observers.read().iter().for_each(|observer| call(&**observer, &directory));
    }

    /// Changes the directory under the write lock, for the state machine.
    pub(crate) fn change<T>(&self, change: impl FnOnce(&mut Directory) -> T) -> T {
        self.change_without_revision(|directory| {
            // Raised under the lock, so that a reader who sees the new revision also sees the change.
            self.0.revision.fetch_add(1, Ordering::Release);
            change(directory)
        })
    }

    /// Makes a change that invalidates no result computed from the directory.
    pub(crate) fn change_without_revision<T>(&self, change: impl FnOnce(&mut Directory) -> T) -> T {
        let turn = self.0.turnstile.write();
        let mut directory = self.0.directory.write();
        let since = Instant::now();
        let result = change(&mut directory);
        let held_us = u64::try_from(since.elapsed().as_micros()).unwrap_or(u64::MAX);
        // Waiting readers go first, even if the next slice of writes follows at once.
        RecursiveRwLockWriteGuard::unlock_fair(directory);
        RwLockWriteGuard::unlock_fair(turn);
        self.0.longest_write_us.fetch_max(held_us, Ordering::Relaxed);
        result
    }

    /// Replaces the directory after a load or a snapshot.
    pub(crate) fn replace(&self, mut directory: Directory) {
        // The old directory is freed after the lock is released.
        drop(self.change(|current| {
            directory.journal = current.journal.successor();
            std::mem::replace(current, directory)
        }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A nested reader that queued would deadlock with the writer.
    #[test]
    fn a_nested_reader_passes_a_waiting_writer() {
        let view = View::default();
        std::thread::scope(|scope| {
            let outer = view.read();
            let writer = scope.spawn(|| view.change(|_| ()));
            while !view.0.turnstile.is_locked_exclusive() && !writer.is_finished() {
                std::thread::yield_now();
            }
            drop((view.read(), outer));
            writer.join().unwrap();
        });
    }
}
