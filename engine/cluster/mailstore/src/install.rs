//! Gives an account that awaits its data the rows of a backup, with the commands of a shard move.
//!
//! Invariants:
//! - The rows of an account that is live in its shard are never replaced.
//! - The account becomes live with all of its rows. A later installation removes those of an
//!   interrupted one, and makes its delayed batches fail.

use crate::{Error, MailStore, Shards};
use estafette_mailbox::backup::{Reopening, reopen};
use estafette_mailbox::{
    AccountRef, AccountRow, AccountState, Action, INSTALL_BYTES_MAX, INSTALL_ROWS_MAX, Refusal, Response,
    ShardMoveId, Transfer, TransferredRow, read,
};
use estafette_raft::NewBlob;
use estafette_storage::now_ms;
use estafette_types::{AccountId, ShardId};

/// The shard under which rows are composed in memory. No real one has this ID.
const NO_SHARD: ShardId = ShardId(u32::MAX - 1);

/// The transfer of one account's rows to its shard, which may be on other nodes.
pub struct Installation {
    shards: Shards,
    at: AccountRef,
    of: ShardMoveId,
    batches: u64,
}

impl Installation {
    async fn step(&self, action: Action, blobs: Vec<NewBlob>) -> Result<(), Error> {
        fail::fail_point!("install::step", |_| Err(Error::NoShard(self.at.shard)));
        match self.shards.mailbox(self.at, action, blobs).await? {
            Response::Refused(refusal) => Err(refusal.into()),
            _ => Ok(()),
        }
    }

    /// Installs a batch of rows with the blobs to which they refer.
    ///
    /// # Errors
    /// [`Refusal::NoShardMove`] if the installation must begin again; as [`Shards::mailbox`].
    #[crate::boxed]
    pub async fn send(&mut self, rows: Vec<TransferredRow>, blobs: Vec<NewBlob>) -> Result<(), Error> {
        self.step(Action::Install { of: self.of, after: self.batches, rows, whole: None }, blobs).await?;
        self.batches += 1;
        Ok(())
    }

    /// Installs the account row, and makes the account live.
    ///
    /// # Errors
    /// As [`Installation::send`].
    #[crate::boxed]
    pub async fn finish(&self, row: AccountRow) -> Result<(), Error> {
        let of = self.of;
        let whole = Some(AccountRow { state: AccountState::Sealed, ..row }.encode());
        self.step(Action::Install { of, after: self.batches, rows: Vec::new(), whole }, Vec::new()).await?;
        self.step(Action::Adopt { of }, Vec::new()).await
    }
}

impl MailStore {
    /// Removes what a purge or an earlier attempt has left of an account. Returns `None` if the account is
    /// live. `last` is the `last_shard_move` of the shard's account row, if the caller has read one.
    ///
    /// # Errors
    /// As [`Installation::send`].
    #[crate::boxed]
    pub async fn begin_installation(
        &self,
        at: AccountRef,
        last: Option<ShardMoveId>,
    ) -> Result<Option<Installation>, Error> {
        let last = last.unwrap_or_else(|| ShardMoveId(now_ms()));
        let of = ShardMoveId(now_ms().max(last.0.saturating_add(1)));
        let installation = Installation { shards: self.shards.clone(), at, of, batches: 0 };
        self.locator().remove(at, Action::Clear { of: last }).await?;
        match installation.step(Action::Revive, Vec::new()).await {
            // Recording the ID makes a delayed deletion fail.
            Err(Error::Refused(Refusal::Exists)) => {
                installation.step(Action::Unseal { of }, Vec::new()).await.map(|()| None)
            }
            result => result.map(|()| Some(installation)),
        }
    }

    /// Gives an account that awaits its data empty mailboxes. Their counters skip the values that it may
    /// have used since `since_ms`, in ms since 1970.
    ///
    /// # Errors
    /// [`Refusal::NoAccount`]; as [`Installation::send`].
    #[crate::boxed]
    pub async fn start_empty(&self, account: AccountId, since_ms: u64) -> Result<(), Error> {
        let shard = self.directory().read().kept_account(account).and_then(|account| account.shard);
        let at = AccountRef { shard: shard.ok_or(Refusal::NoAccount)?, account };
        let (row, rows) = self.empty_account(since_ms)?;
        let Some(mut installation) = self.begin_installation(at, None).await? else { return Ok(()) };
        installation.send(rows, Vec::new()).await?;
        installation.finish(row).await
    }

    fn empty_account(&self, backup_ms: u64) -> Result<(AccountRow, Vec<TransferredRow>), Error> {
        let [from, to] = [0, 1].map(|id| AccountRef { shard: NO_SHARD, account: AccountId(id) });
        // The transaction is never written.
        let mut tx = self.store.transaction();
        reopen(&mut tx, from, Reopening::new(backup_ms, now_ms(), true))?;
        let batch = Transfer::new(from, to).next(&tx, INSTALL_ROWS_MAX, INSTALL_BYTES_MAX)?;
        Ok((read::account(&tx, from)?.filter(|_| batch.last).ok_or(Error::Unexpected)?, batch.rows))
    }
}
