//! Reads the histories of senders for the spam filter, on any node (decision 162).
//!
//! Invariant: a delivery waits here for at most [`READ_TIMEOUT`]. No read barrier is taken, so a history
//! may lack its latest changes, and an account whose shard does not respond has none.

use crate::MailStore;
use estafette_mailbox::{AccountRef, SenderRecord, sender_record};
use estafette_node::PeerCall;
use estafette_raft::{Channel, NodeId};
use estafette_types::{AccountId, ShardId};
use futures_util::future::join_all;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::yield_now;

/// The wait for one replica, and for all of them together.
const CALL_TIMEOUT: Duration = Duration::from_millis(400);
const READ_TIMEOUT: Duration = Duration::from_secs(1);
/// The most accounts in one call.
const ACCOUNTS_MAX: usize = 256;
/// The number of accounts that are read before other tasks get the thread.
const ACCOUNTS_PER_TURN: usize = 16;

type Records = Vec<(AccountId, SenderRecord)>;

/// Reads what accounts of a shard know about a sender. The response is `None` if the node lacks the shard.
pub(crate) const READ: PeerCall<(ShardId, Vec<AccountId>, String), Option<Records>> =
    PeerCall::new("sender-history", Channel::Entries, CALL_TIMEOUT);

pub(crate) async fn serve(
    mail: Arc<MailStore>,
    _: NodeId,
    (shard, accounts, name): (ShardId, Vec<AccountId>, String),
) -> Option<Records> {
    if !mail.shards.is_local(shard) {
        return None;
    }
    Some(mail.read_local_records(shard, &accounts, &name).await)
}

impl MailStore {
    /// Returns what each account knows about the sender `name`, which is empty if the sender is not
    /// authenticated. Accounts whose history cannot be read are left out.
    #[crate::boxed]
    pub async fn sender_records(
        &self,
        accounts: &[AccountRef],
        name: &str,
    ) -> Vec<(AccountId, SenderRecord)> {
        let mut by_shard: BTreeMap<ShardId, Vec<AccountId>> = BTreeMap::new();
        for at in accounts {
            by_shard.entry(at.shard).or_default().push(at.account);
        }
        let mut records = Vec::with_capacity(accounts.len());
        let mut calls = Vec::new();
        for (shard, accounts) in &by_shard {
            if self.shards.is_local(*shard) {
                records.extend(self.read_local_records(*shard, accounts, name).await);
            } else {
                calls.extend(accounts.chunks(ACCOUNTS_MAX).map(|some| self.ask_replicas(*shard, some, name)));
            }
        }
        records.extend(join_all(calls).await.into_iter().flatten().flatten());
        records
    }

    async fn ask_replicas(&self, shard: ShardId, accounts: &[AccountId], name: &str) -> Option<Records> {
        let request = (shard, accounts.to_vec(), name.to_owned());
        let call = self.peers.call_any(READ, self.peers.nearest_replicas_of(shard), &request);
        tokio::time::timeout(READ_TIMEOUT, call).await.ok()?
    }

    async fn read_local_records(&self, shard: ShardId, accounts: &[AccountId], name: &str) -> Records {
        let mut records = Vec::with_capacity(accounts.len());
        for (count, account) in (1..).zip(accounts.iter().copied()) {
            match sender_record(&self.store, AccountRef { shard, account }, name) {
                Ok(record) => records.push((account, record)),
                Err(error) => tracing::warn!(%account, %error, "cannot read the history of senders"),
            }
            if count % ACCOUNTS_PER_TURN == 0 {
                yield_now().await;
            }
        }
        records
    }
}
