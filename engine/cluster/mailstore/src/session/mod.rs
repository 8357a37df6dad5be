//! [`AccountSession`]: what a logged-in client does with its mailboxes, whatever its protocol.
//!
//! `mailboxes` manages folders, `selected` watches one of them, `append` adds messages, `fetch` and
//! `flags` read them, `write` changes them, `copy` copies and moves them, `search` finds them, `sort`
//! reads their sort keys, `recent` assigns `\Recent`, and `log` follows the changes of all mailboxes.
//!
//! Invariants:
//! - Each read is served from one snapshot, or from rows that never change.
//! - Work that may take long leaves the calling thread, which serves other sessions too.
//! - A session keeps no messages and no sequence numbers, so an idle one takes a few hundred bytes.

mod append;
mod candidate;
mod catenate;
mod copy;
mod fetch;
mod flags;
mod log;
mod mailboxes;
mod progress;
mod recent;
mod search;
mod selected;
mod snapshot;
mod sort;
mod write;

pub use append::{AppendBatch, Replaced};
pub use candidate::Candidate;
pub use catenate::Fragment;
pub use copy::{Copied, CopyOptions};
pub use fetch::{FetchOptions, Fetched, FetchedMessage};
pub use flags::FlagList;
pub use log::{LogSummary, NameHistory};
pub use mailboxes::{Counts, Detail, Folder, Quota};
pub use progress::Progress;
pub use search::{Depth, Matches, Query};
pub use selected::{Changes, Selection};
pub use snapshot::Snapshot;
pub(crate) use snapshot::require_present;
pub use sort::Listed;
pub(crate) use sort::{LISTINGS_BYTES, Listings};
pub use write::{Expunged, Stored};

use crate::{AccountWatch, Error, FeedbackObserver, MailStore};
use estafette_mailbox::{
    AccountRef, Action, COMMAND_MESSAGES_MAX, MailboxName, MailboxRef, MailboxRow, Response, read,
};
use estafette_raft::NewBlob;
use estafette_types::MailboxId;
use selected::{Position, Selected};
use std::sync::Arc;

/// The most message bytes that are read or hashed on the calling thread.
const INLINE_BYTES_MAX: u64 = 256 * 1024;
/// Messages per command. A larger set is split, and each command is proposed once the previous one is
/// applied, so that other accounts of the shard wait for only one of them.
pub const BATCH_MESSAGES: u32 = 2048;
const _: () = assert!(BATCH_MESSAGES as usize <= COMMAND_MESSAGES_MAX);

/// One client's access to an account. It follows the account when that moves between local shards.
///
/// Besides the errors that each method names, all of them can fail with [`Error::Raft`] when the shard
/// has no quorum, and with [`Error::Storage`] or [`Error::Mailbox`] when the store fails.
pub struct AccountSession {
    mail: Arc<MailStore>,
    /// The account, and the shard in which it was last found.
    at: AccountRef,
    selected: Option<Box<Selected>>,
    /// The client, if it is another user to whom the account has granted rights.
    guest: Option<estafette_types::AccountId>,
    account_watch: Option<Box<AccountWatch>>,
}

impl AccountSession {
    /// A session of an account that [`MailStore::open_account`] found on this node.
    pub fn new(mail: Arc<MailStore>, at: AccountRef) -> AccountSession {
        AccountSession { mail, at, selected: None, guest: None, account_watch: None }
    }

    /// A session of another user in the account. The caller checks that user's rights. Its actions do
    /// not train the spam filter, which would take them for the owner's, unless it is a member of the team.
    pub fn guest(mail: Arc<MailStore>, at: AccountRef, user: estafette_types::AccountId) -> AccountSession {
        AccountSession { guest: Some(user), ..AccountSession::new(mail, at) }
    }

    fn observer(&self) -> Option<Arc<dyn FeedbackObserver>> {
        let is_member = |user| self.mail.directory().read().acts_for(self.at.account, user);
        self.mail.observer().filter(|_| self.guest.is_none_or(is_member))
    }

    /// The account, and the shard in which it was last found.
    pub fn account(&self) -> AccountRef {
        self.at
    }

    /// Follows the account to its current shard. Call this before each command.
    ///
    /// # Errors
    /// [`Error::Remote`] if this node does not hold that shard.
    #[crate::boxed]
    pub async fn follow(&mut self) -> Result<(), Error> {
        let current = self.mail.account_ref(self.at.account).unwrap_or(self.at);
        if !self.mail.shards.is_local(current.shard) {
            return Err(Error::Remote);
        }
        if current != self.at {
            self.read_barrier().await?;
        }
        Ok(())
    }

    /// Whether the account's shard has no quorum, and the node lets the session only read.
    pub fn is_read_only(&self) -> bool {
        self.mail.peers.serves_stale_reads(self.at.shard)
    }

    /// Whether only other nodes serve the account now, so that the client must reconnect.
    pub fn is_remote(&self) -> bool {
        self.mail.remote_location(self.at).is_some()
    }

    /// Removes the cause of a failed read where possible: follows a shard move, or fetches a missing
    /// blob. `Ok` means that the read is worth repeating.
    ///
    /// # Errors
    /// The error to report instead.
    #[crate::boxed]
    pub async fn recover(&mut self, error: Error) -> Result<(), Error> {
        match (&error, error.unreadable_blob()) {
            (Error::Relocated, _) => self.read_barrier().await.map(drop),
            (_, Some(hash)) if self.mail.fetch_on_demand(self.at, hash).await? => Ok(()),
            _ => Err(error),
        }
    }

    /// Waits until the local rows have every change that any node has acknowledged. Reads of the selected
    /// mailbox do not need this, because a session's view of it only moves forward.
    ///
    /// # Errors
    /// As [`MailStore::read_barrier`].
    #[crate::boxed]
    pub async fn read_barrier(&mut self) -> Result<AccountRef, Error> {
        let before = self.position();
        let at = self.mail.session_barrier(self.at).await?;
        self.found_at(at, before);
        Ok(at)
    }

    fn position(&self) -> Option<Position> {
        self.selected.as_ref().map(|selected| selected.position())
    }

    /// Records that the account is in `at`, together with all changes up to `before`.
    fn found_at(&mut self, at: AccountRef, before: Option<Position>) {
        self.at = at;
        if let (Some(selected), Some(before)) = (&self.selected, before) {
            selected.moved_to(at.shard, before);
        }
    }

    /// Commits a command in the account. A rejection becomes [`Error::Refused`].
    async fn execute(&mut self, action: Action, blobs: Vec<NewBlob>) -> Result<Response, Error> {
        let before = self.position();
        let (at, response) = self.mail.execute(self.at, action, blobs).await?;
        if at != self.at {
            self.found_at(at, before);
        }
        match response {
            Response::Refused(refusal) => Err(refusal.into()),
            response => Ok(response),
        }
    }

    /// Looks up the target of an append or copy. Another node may have created it a moment ago.
    async fn target(&mut self, name: &MailboxName) -> Result<MailboxRef, Error> {
        if let Some(id) = read::name(&self.mail.store, self.at, name)?.and_then(|row| row.mailbox) {
            return Ok(self.mailbox(id));
        }
        let at = self.read_barrier().await?;
        Ok(Snapshot::now(&self.mail).named(at, name)?.0)
    }

    fn mailbox(&self, mailbox: MailboxId) -> MailboxRef {
        self.at.mailbox(mailbox)
    }

    /// Runs `work` on a worker if it is `heavy`, and otherwise on the calling thread.
    ///
    /// # Errors
    /// As [`MailStore::compute`].
    pub async fn compute<T: Send + 'static>(
        &self,
        heavy: bool,
        work: impl FnOnce() -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        if heavy { self.mail.compute(Some(self.at.account), work).await } else { work() }
    }

    /// Reads a mailbox from one snapshot; on a worker if its counters say that the read `is_heavy`.
    async fn read_mailbox<T: Send + 'static>(
        &self,
        at: MailboxRef,
        is_heavy: impl FnOnce(&MailboxRow) -> bool + Send,
        read: impl FnOnce(&Snapshot<'_>, MailboxRow) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        {
            let snapshot = Snapshot::now(&self.mail);
            let row = snapshot.mailbox(at)?;
            if !is_heavy(&row) {
                return read(&snapshot, row);
            }
        }
        self.read(true, move |snapshot| read(snapshot, snapshot.mailbox(at)?)).await
    }

    /// Reads from one snapshot; on a worker if the read is `heavy`.
    async fn read<T, F>(&self, heavy: bool, read: F) -> Result<T, Error>
    where
        T: Send + 'static,
        F: FnOnce(&Snapshot<'_>) -> Result<T, Error> + Send + 'static,
    {
        if !heavy {
            return read(&Snapshot::now(&self.mail));
        }
        let mail = Arc::clone(&self.mail);
        self.compute(true, move || read(&Snapshot::now(&mail))).await
    }
}

/// Runs `work` on a blocking thread. A panic there has been logged.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, Error> + Send + 'static,
) -> Result<T, Error> {
    tokio::task::spawn_blocking(work).await.unwrap_or(Err(Error::Unexpected))
}
