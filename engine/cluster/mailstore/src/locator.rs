//! Finds the shard of an account, following shard moves.
//!
//! The directory decides which shard holds an account, and the shard move state in the shards
//! follows that decision. A caller that finds an account absent or frozen waits for the cutover. If
//! the shard move has ended and no node has applied its outcome, the caller does so
//! ([`AccountLocator::reconcile`]).
//!
//! Invariants:
//! - A command is executed in exactly one shard. A shard that rejects it as moved has changed
//!   nothing, and the retry carries the same request ID.
//! - [`AccountLocator::read_barrier`] returns a shard whose local rows contain every write that was
//!   acknowledged before the call.
//! - An account that awaits its data is neither read nor written, so it never looks empty.
//! - The shard's row is read before the directory, because a shard move appears in the directory
//!   before it appears in a row.

use crate::{Error, Settings, Shards};
use estafette_directory::{ShardMove, View};
use estafette_mailbox::{AccountRef, AccountState, Action, Refusal, Response, Retention, ShardMoveId, read};
use estafette_raft::{Deadline, GroupClient, NewBlob};
use estafette_record::format::{ClusterFormat, FORMAT_FIRST, FORMAT_V0_2};
use estafette_storage::Store;
use estafette_types::Current;
use estafette_types::{AccountId, Size, TimeSpan};
use std::time::Duration;
use tokio::time::sleep;

/// The initial backoff while waiting for a cutover. It doubles with each attempt.
const BACKOFF: Duration = Duration::from_millis(10);
/// The maximum backoff.
const BACKOFF_MAX: Duration = Duration::from_millis(160);

/// How long the source keeps its rows after this node learns of the cutover, so that reads in
/// progress can finish.
const CLEAR_AFTER: Duration = Duration::from_secs(3);

/// The most deleted messages in the history of an account, and the most moves and changes of flags.
const HISTORY_RECORDS_MAX: u64 = 1_000_000;

/// Returns the ID under which shards know a shard move.
pub fn shard_move_id(shard_move: &ShardMove) -> ShardMoveId {
    ShardMoveId(shard_move.started_ms)
}

/// Returns the shard of an account according to the local directory; `None` for an unknown account
/// or an administrator without mailboxes.
pub fn locate(directory: &View, account: AccountId) -> Option<AccountRef> {
    let shard = directory.read().account(account)?.shard?;
    Some(AccountRef { shard, account })
}

/// Routes commands and reads to the current shard of an account. Cloning is cheap.
#[derive(Clone)]
pub struct AccountLocator {
    store: Store,
    directory: View,
    control: GroupClient,
    shards: Shards,
    history_retention: Current<TimeSpan>,
    history_max_size: Current<Size>,
}

/// The work that brings a shard in line with the directory.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Fixup {
    /// None is needed, or a shard move is in progress.
    Nothing,
    /// One command.
    Do(Action),
    /// A command, followed by purges until nothing remains.
    Remove(Action),
    /// Like `Remove`, but after [`CLEAR_AFTER`], because reads may still be in progress.
    RemoveLater(Action),
}

impl AccountLocator {
    /// Creates a locator. `control` is the client of the directory's Raft group.
    pub fn new(
        settings: &Settings,
        store: Store,
        directory: View,
        control: GroupClient,
        shards: Shards,
    ) -> AccountLocator {
        let history_retention = Current::new(settings.history_retention);
        let history_max_size = Current::new(settings.history_max_size);
        AccountLocator { store, directory, control, shards, history_retention, history_max_size }
    }

    /// Applies new limits of the history, in this locator and all its clones.
    pub fn reload(&self, settings: &Settings) {
        self.history_retention.set(settings.history_retention);
        self.history_max_size.set(settings.history_max_size);
    }

    pub(crate) fn history_retention(&self) -> Duration {
        self.history_retention.value().get()
    }

    /// The limits of an account's history, which this node adds to its commands.
    pub fn retention(&self, account: AccountId) -> Retention {
        let directory = self.directory.read();
        let quota = directory.kept_account(account).and_then(|account| account.quota_bytes);
        let legal_hold = directory.legal_hold_record(account);
        Retention {
            keep_ms: self.history_retention.value().millis(),
            max_bytes: quota.unwrap_or(self.history_max_size.value().bytes()),
            max_records: HISTORY_RECORDS_MAX,
            legal_hold: legal_hold.and_then(|record| record.in_force.is_some().then_some(record.revision)),
        }
    }

    /// The database.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// The local replica of the directory.
    pub fn directory(&self) -> &View {
        &self.directory
    }

    /// The Raft groups of all shards.
    pub fn shards(&self) -> &Shards {
        &self.shards
    }

    /// As [`locate`].
    pub fn of(&self, account: AccountId) -> Option<AccountRef> {
        locate(&self.directory, account)
    }

    /// Whether the local directory says that a restore has yet to bring back the rows of an account.
    pub fn awaits_data(&self, account: AccountId) -> bool {
        self.directory.read().awaits_data(account)
    }

    pub(crate) async fn require_data(&self, account: AccountId) -> Result<(), Error> {
        if !self.awaits_data(account) {
            return Ok(());
        }
        self.control.read_barrier().await?;
        if self.awaits_data(account) { Err(Error::AwaitingData(account)) } else { Ok(()) }
    }

    /// Whether the local directory places the account in another shard.
    fn has_moved(&self, at: AccountRef) -> bool {
        self.of(at.account).is_some_and(|home| home != at)
    }

    /// Waits until the local rows of an account contain every write acknowledged before the call,
    /// and returns the account's shard.
    ///
    /// # Errors
    /// [`Error::Raft`] if a group is unavailable, [`Error::NoShard`], or [`Error::ShardMoveInProgress`] if
    /// the cutover times out; [`Error::AwaitingData`].
    #[crate::boxed]
    pub async fn read_barrier(&self, at: AccountRef) -> Result<AccountRef, Error> {
        self.require_data(at.account).await?;
        let deadline = self.shards.deadline();
        let mut backoff = BACKOFF;
        let mut at = self.of(at.account).unwrap_or(at);
        loop {
            self.shards.read_barrier(at.shard).await?;
            if self.is_current(at).await? {
                return Ok(at);
            }
            at = self.follow(at, &mut backoff, deadline).await?;
        }
    }

    /// Whether the shard, after its read barrier, holds the current state of the account.
    async fn is_current(&self, at: AccountRef) -> Result<bool, Error> {
        match read::state(&self.store, at)?.map(|(state, _)| state) {
            Some(state) if state.is_relocated() => Ok(false),
            // Both states are read-only, so the rows are current while the directory names this
            // shard.
            Some(AccountState::Sealed | AccountState::Ready) => {
                self.control.read_barrier().await?;
                Ok(!self.has_moved(at))
            }
            _ => Ok(true),
        }
    }

    /// Returns the new shard of an account that was not found in `at`. Backs off if that is not
    /// known yet.
    async fn follow(
        &self,
        at: AccountRef,
        backoff: &mut Duration,
        deadline: Deadline,
    ) -> Result<AccountRef, Error> {
        let barrier = self.control.read_barrier().await;
        if self.has_moved(at) {
            return Ok(self.of(at.account).unwrap_or(at));
        }
        if deadline.leader_wait_expired() {
            barrier?;
            return Err(Error::ShardMoveInProgress(at.account));
        }
        // The shard move job normally does this, but it may have crashed.
        if *backoff >= BACKOFF_MAX
            && let Err(error) = Box::pin(self.reconcile_for_request(at)).await
        {
            tracing::debug!(account = at.account.0, %error, "cannot reconcile migrating account");
        }
        sleep(*backoff).await;
        *backoff = (*backoff * 2).min(BACKOFF_MAX);
        Ok(self.of(at.account).unwrap_or(at))
    }

    /// Executes a command in the account's current shard, and returns that shard with the response.
    ///
    /// # Errors
    /// As [`Shards::mailbox`]. After [`Error::ShardMoveInProgress`] nothing was changed.
    #[crate::boxed]
    pub async fn mailbox(
        &self,
        at: AccountRef,
        action: Action,
        blobs: Vec<NewBlob>,
    ) -> Result<(AccountRef, Response), Error> {
        let home = self.of(at.account).unwrap_or(at);
        self.mailbox_within(home, action, blobs, self.shards.deadline_in(home.shard)).await
    }

    /// Like [`AccountLocator::mailbox`], with an explicit deadline.
    ///
    /// # Errors
    /// As [`AccountLocator::mailbox`].
    #[crate::boxed]
    pub async fn mailbox_within(
        &self,
        at: AccountRef,
        action: Action,
        blobs: Vec<NewBlob>,
        deadline: Deadline,
    ) -> Result<(AccountRef, Response), Error> {
        self.propose(at, action, None, blobs, deadline).await
    }

    /// Like [`AccountLocator::mailbox`]. A command that has succeeded under `request` is not executed
    /// again for [`estafette_mailbox::REQUEST_DEDUP_WINDOW_MS`], and has its first response.
    ///
    /// # Errors
    /// As [`AccountLocator::mailbox`].
    #[crate::boxed]
    pub async fn mailbox_once(
        &self,
        at: AccountRef,
        action: Action,
        request: estafette_mailbox::RequestId,
    ) -> Result<(AccountRef, Response), Error> {
        let deadline = self.shards.deadline_in(self.of(at.account).unwrap_or(at).shard);
        self.propose(at, action, Some(request), Vec::new(), deadline).await
    }

    async fn propose(
        &self,
        at: AccountRef,
        action: Action,
        request: Option<estafette_mailbox::RequestId>,
        blobs: Vec<NewBlob>,
        deadline: Deadline,
    ) -> Result<(AccountRef, Response), Error> {
        self.require_data(at.account).await?;
        if action.format() > FORMAT_FIRST && action.format() > self.directory.read().format() {
            return Err(Error::FormatNotActive(action.format()));
        }
        let mut at = self.of(at.account).unwrap_or(at);
        let mut backoff = BACKOFF;
        let mut command = self.shards.command(at, action)?;
        command.request = request.or(command.request);
        // Only commands that change or remove mail need these fields. The others keep their entries short.
        if command.action.concerns_history() {
            command.retention = Some(self.retention(at.account));
        }
        if command.action.depends_on_format() {
            let format = self.directory.read().format();
            command.cluster_format = (format >= FORMAT_V0_2).then_some(format);
        }
        command.max_messages = crate::max_messages(&self.directory.read(), at.account, &command.action);
        loop {
            // Avoid a proposal that the local rows show would be rejected.
            if !self.is_closed(at)? || backoff >= BACKOFF_MAX {
                let response = self.shards.execute(at.shard, &command, blobs.clone(), deadline).await?;
                if response != Response::Refused(Refusal::Moved) {
                    return Ok((at, response));
                }
            }
            at = self.follow(at, &mut backoff, deadline).await?;
        }
    }

    fn is_closed(&self, at: AccountRef) -> Result<bool, Error> {
        let state = read::state(&self.store, at)?.map(|(state, _)| state);
        Ok(state.is_some_and(|state| {
            state.is_relocated() || matches!(state, AccountState::Sealed | AccountState::Ready)
        }))
    }

    /// Applies the directory's decision to a shard: the outcome of a shard move, or the deletion of
    /// the account. Does nothing while a shard move is in progress. On the source of a finished
    /// shard move it first waits for reads to finish.
    ///
    /// # Errors
    /// [`Error::Raft`] or [`Error::NoShard`] if a group is unavailable.
    #[crate::boxed]
    pub async fn reconcile(&self, at: AccountRef) -> Result<(), Error> {
        let mut fixup = self.fixup(at).await?;
        if matches!(fixup, Fixup::RemoveLater(_)) {
            sleep(CLEAR_AFTER).await;
            fixup = self.fixup(at).await?;
        }
        self.apply_fixup(at, fixup).await
    }

    /// Like `reconcile`, for a caller that waits for the account. It skips delayed removals.
    async fn reconcile_for_request(&self, at: AccountRef) -> Result<(), Error> {
        match self.fixup(at).await? {
            Fixup::RemoveLater(_) => Ok(()),
            fixup => self.apply_fixup(at, fixup).await,
        }
    }

    async fn fixup(&self, at: AccountRef) -> Result<Fixup, Error> {
        let Some((state, of)) = read::state(&self.store, at)? else { return Ok(Fixup::Nothing) };
        self.control.read_barrier().await?;
        let directory = self.directory.read();
        let home = directory.kept_account(at.account).map(|account| account.shard == Some(at.shard));
        Ok(fixup(state, of, at, home, directory.shard_move_of(at.account)))
    }

    async fn apply_fixup(&self, at: AccountRef, fixup: Fixup) -> Result<(), Error> {
        match fixup {
            Fixup::Nothing => Ok(()),
            Fixup::Do(action) => {
                tracing::info!(
                    account = at.account.0,
                    shard = at.shard.0,
                    ?action,
                    "applying the outcome of a migration"
                );
                self.shards.mailbox(at, action, Vec::new()).await.map(drop)
            }
            Fixup::Remove(action) | Fixup::RemoveLater(action) => self.remove(at, action).await,
        }
    }

    /// Cleans up after an aborted shard move, unless another one has started. It unseals the source
    /// and clears the target, so that both reject delayed steps even if no batch has arrived yet.
    ///
    /// # Errors
    /// [`Error::Raft`] or [`Error::NoShard`] if a group is unavailable.
    #[crate::boxed]
    pub async fn clean_up_aborted(&self, shard_move: &ShardMove) -> Result<(), Error> {
        self.control.read_barrier().await?;
        let (is_over, home) = {
            let directory = self.directory.read();
            let home = directory.kept_account(shard_move.account).and_then(|account| account.shard);
            (directory.shard_move_of(shard_move.account).is_none(), home)
        };
        let account = shard_move.account;
        let of = shard_move_id(shard_move);
        let source = AccountRef { shard: shard_move.from, account };
        if !is_over || home != Some(source.shard) {
            return Ok(());
        }
        // A failure on one side must not block the other.
        let opened = self.shards.mailbox(source, Action::Unseal { of }, Vec::new()).await;
        let cleared = self.remove(AccountRef { shard: shard_move.to, account }, Action::Clear { of }).await;
        opened?;
        cleared
    }

    /// Purges the deleted mailboxes of a live account completely, following shard moves.
    ///
    /// # Errors
    /// As [`AccountLocator::mailbox`].
    #[crate::boxed]
    pub async fn purge(&self, at: AccountRef) -> Result<(), Error> {
        let mut at = at;
        while let (home, Response::Purged { more: true }) =
            self.mailbox(at, Action::Purge, Vec::new()).await?
        {
            at = home;
        }
        Ok(())
    }

    /// Removes the rows of a purged account from a shard on any node, unless a restore has brought it back.
    pub(crate) async fn delete_account(&self, at: AccountRef) -> Result<(), Error> {
        // A restore that the directory does not show below gets a later ID.
        let known = read::state(&self.store, at)?.map_or(0, |(_, of)| of.0);
        let fence = Some(ShardMoveId(estafette_storage::now_ms().max(known)));
        self.control.read_barrier().await?;
        if self.directory.read().kept_account(at.account).is_some_and(|kept| kept.shard == Some(at.shard)) {
            return Ok(());
        }
        match self.shards.mailbox(at, Action::DeleteAccount { fence }, Vec::new()).await? {
            Response::Purged { more: true } => self.remove(at, Action::Purge).await,
            Response::Refused(refusal) => Err(refusal.into()),
            _ => Ok(()),
        }
    }

    /// Executes `first` in this shard, and then purges until nothing remains.
    ///
    /// # Errors
    /// As [`Shards::mailbox`].
    #[crate::boxed]
    pub async fn remove(&self, at: AccountRef, first: Action) -> Result<(), Error> {
        let mut action = first;
        while let Response::Purged { more: true } = self.shards.mailbox(at, action, Vec::new()).await? {
            action = Action::Purge;
        }
        Ok(())
    }
}

/// `home` says whether the directory places the account in this shard; it is `None` if the account
/// was purged.
fn fixup(
    state: AccountState,
    of: ShardMoveId,
    at: AccountRef,
    home: Option<bool>,
    shard_move: Option<&ShardMove>,
) -> Fixup {
    use AccountState::{Arriving, Gone, Leaving, Live, Moved, Purging, Ready, Sealed};
    let Some(home) = home else {
        return match state {
            Gone | Moved => Fixup::Nothing,
            _ => Fixup::Remove(Action::DeleteAccount { fence: Some(of) }),
        };
    };
    let leaves =
        shard_move.is_some_and(|shard_move| shard_move.from == at.shard && shard_move_id(shard_move) == of);
    let comes = shard_move.is_some_and(|shard_move| shard_move.to == at.shard);
    match state {
        Sealed if leaves => Fixup::Nothing,
        Arriving | Ready if comes => Fixup::Nothing,
        // The account was purged in this shard, and then restored into another.
        Gone if comes => Fixup::Do(Action::Revive),
        Sealed if home => Fixup::Do(Action::Unseal { of }),
        Ready if home => Fixup::Do(Action::Adopt { of }),
        Sealed if !home => Fixup::RemoveLater(Action::Clear { of }),
        Arriving | Ready if !home => Fixup::Remove(Action::Clear { of }),
        Purging | Leaving => Fixup::Remove(Action::Purge),
        Live | Gone | Moved | Sealed | Arriving | Ready => Fixup::Nothing,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_types::ShardId;

    const SOURCE: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(7) };
    const TARGET: AccountRef = AccountRef { shard: ShardId(2), account: AccountId(7) };
    const OF: ShardMoveId = ShardMoveId(5);

    fn shard_move(started_ms: u64) -> ShardMove {
        ShardMove { account: AccountId(7), from: SOURCE.shard, to: TARGET.shard, started_ms }
    }

    #[test]
    fn a_shard_move_in_progress_needs_no_fixup() {
        let shard_move = shard_move(5);
        assert_eq!(fixup(AccountState::Sealed, OF, SOURCE, Some(true), Some(&shard_move)), Fixup::Nothing);
        assert_eq!(fixup(AccountState::Arriving, OF, TARGET, Some(false), Some(&shard_move)), Fixup::Nothing);
        assert_eq!(fixup(AccountState::Ready, OF, TARGET, Some(false), Some(&shard_move)), Fixup::Nothing);
    }

    #[test]
    fn a_restored_account_can_move_to_a_shard_that_has_purged_it() {
        let moving = shard_move(6);
        let gone = |shard_move| fixup(AccountState::Gone, OF, TARGET, Some(false), shard_move);
        assert_eq!([gone(None), gone(Some(&moving))], [Fixup::Nothing, Fixup::Do(Action::Revive)]);
    }

    #[test]
    fn fixups_after_a_shard_move() {
        use AccountState::{Arriving, Ready, Sealed};
        let unseal = Fixup::Do(Action::Unseal { of: OF });
        let adopt = Fixup::Do(Action::Adopt { of: OF });
        let clear = Fixup::Remove(Action::Clear { of: OF });
        // Finished.
        let later = Fixup::RemoveLater(Action::Clear { of: OF });
        assert_eq!(fixup(Sealed, OF, SOURCE, Some(false), None), later);
        // Finished, and a shard move back has started.
        let back = ShardMove { account: SOURCE.account, from: TARGET.shard, to: SOURCE.shard, started_ms: 6 };
        assert_eq!(fixup(Sealed, OF, SOURCE, Some(false), Some(&back)), later);
        assert_eq!(fixup(Ready, OF, TARGET, Some(true), None), adopt);
        // Abandoned.
        assert_eq!(fixup(Sealed, OF, SOURCE, Some(true), None), unseal);
        assert_eq!(fixup(Arriving, OF, TARGET, Some(false), None), clear);
        assert_eq!(fixup(Ready, OF, TARGET, Some(false), None), clear);
        // Postponed: the source is unsealed, and the target keeps its rows for the next attempt.
        let next = shard_move(6);
        assert_eq!(fixup(Sealed, OF, SOURCE, Some(true), Some(&next)), unseal);
        assert_eq!(fixup(Ready, OF, TARGET, Some(false), Some(&next)), Fixup::Nothing);
        // Deleted.
        let delete = Fixup::Remove(Action::DeleteAccount { fence: Some(OF) });
        for (state, at) in
            [(Sealed, SOURCE), (Arriving, TARGET), (Ready, TARGET), (AccountState::Live, SOURCE)]
        {
            assert_eq!(fixup(state, OF, at, None, None), delete);
        }
        assert_eq!(fixup(AccountState::Moved, OF, SOURCE, None, None), Fixup::Nothing);
    }
}
