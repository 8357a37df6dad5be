//! Counts the mail that proposed rules would delete, on the nodes that have it.
//!
//! Invariant: an account that was not examined is counted as such, so a preview never passes for complete
//! when it is not.

use crate::RetentionService;
use estafette_api_types::{AccountRetentionPreview, RetentionPreview, RetentionRule};
use estafette_directory::Owner;
use estafette_mailbox::{AccountRef, Error};
use estafette_node::{Channel, PeerCall};
use estafette_types::{AccountId, ShardId};
use futures_util::StreamExt;
use futures_util::future::BoxFuture;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// The most accounts in one call.
const CALL_ACCOUNTS_MAX: usize = 64;
/// The most calls of one preview that run at the same time.
const CALLS_MAX: usize = 4;
/// The time after which a preview gives up on the remaining accounts. Clients wait for ten minutes.
const TIME_MAX: Duration = Duration::from_secs(8 * 60);
/// The length of [`RetentionPreview::largest`].
const LARGEST_MAX: usize = 20;

/// The level with its proposed rules, the time in ms since 1970, and some accounts of one shard.
type Request = (Owner, Vec<RetentionRule>, u64, ShardId, Vec<AccountId>);
/// An account with the number and the bytes of the messages that it would lose.
type Loss = (AccountId, u64, u64);

/// Asks for the losses of accounts. The response is `None` if the node cannot read the shard, and lacks
/// the accounts that have left it.
const COUNT: PeerCall<Request, Option<Vec<Loss>>> =
    PeerCall::new("retention-preview", Channel::Bulk, Duration::from_secs(60));

pub(crate) fn serve(service: &Arc<RetentionService>) {
    service.mail.peers().serve(COUNT, service, |service, _, request| count(service, request));
}

async fn count(service: Arc<RetentionService>, request: Request) -> Option<Vec<Loss>> {
    let (owner, rules, now_ms, shard, accounts) = request;
    let mail = Arc::clone(&service.mail);
    if !mail.shards().is_local(shard) {
        return None;
    }
    mail.peers().directory_barrier().await.ok()?;
    mail.shards().read_barrier(shard).await.ok()?;
    let work = move || {
        let located = accounts.into_iter().filter_map(|account| service.mail.account_ref(account));
        let here = located.filter(|at| at.shard == shard && !service.mail.locator().awaits_data(at.account));
        here.filter_map(|at| service.loss(at, owner, &rules, now_ms).ok()).collect()
    };
    estafette_raft::blocking(mail.store(), work).await.ok()
}

impl RetentionService {
    /// Blocks. It reads one row for each page of overdue messages, and none of their content.
    fn loss(
        &self,
        at: AccountRef,
        owner: Owner,
        rules: &[RetentionRule],
        now_ms: u64,
    ) -> Result<Loss, Error> {
        let rows = self.mail.store().view();
        let folders = self.policy_with(at.account, Some((owner, rules))).folders(&rows, at)?;
        let mut messages = 0;
        let mut bytes = 0;
        for folder in folders.iter().filter(|folder| !folder.name.is_hidden()) {
            let overdue = folder.overdue(&rows, now_ms, usize::MAX)?;
            messages += u64::from(overdue.uids.len());
            bytes += overdue.bytes;
        }
        Ok((at.account, messages, bytes))
    }

    /// Counts what would be deleted at once if `owner` had `rules` instead of its present ones. The account of
    /// `reader` counts as if it had no legal hold.
    pub fn preview(
        self,
        owner: Owner,
        rules: Vec<RetentionRule>,
        reader: Option<AccountId>,
    ) -> BoxFuture<'static, RetentionPreview> {
        Box::pin(async move {
            let mut preview = RetentionPreview::default();
            let accounts = self.mail.directory().read().accounts_under_retention(owner);
            let mut by_shard = BTreeMap::<ShardId, Vec<AccountId>>::new();
            for at in accounts.into_iter().filter_map(|account| self.mail.account_ref(account)) {
                if Some(at.account) != reader && self.is_held(at.account) {
                    preview.held_accounts += 1;
                } else {
                    by_shard.entry(at.shard).or_default().push(at.account);
                }
            }
            let wanted: usize = by_shard.values().map(Vec::len).sum();
            let mut losses = self.ask_nodes(owner, &rules, by_shard).await;
            preview.examined_accounts = losses.len() as u64;
            preview.unexamined_accounts = wanted.saturating_sub(losses.len()) as u64;
            losses.retain(|(_, messages, _)| *messages > 0);
            losses.sort_unstable_by_key(|(account, messages, _)| (Reverse(*messages), *account));
            preview.affected_accounts = losses.len() as u64;
            preview.messages = losses.iter().map(|(_, messages, _)| messages).sum();
            preview.bytes = losses.iter().map(|(_, _, bytes)| bytes).sum();
            preview.largest =
                losses.into_iter().take(LARGEST_MAX).filter_map(|loss| self.describe(loss)).collect();
            preview
        })
    }

    async fn ask_nodes(
        &self,
        owner: Owner,
        rules: &[RetentionRule],
        by_shard: BTreeMap<ShardId, Vec<AccountId>>,
    ) -> Vec<Loss> {
        let peers = self.mail.peers();
        // A preview deletes nothing, so this node's own clock is good enough.
        let now_ms = peers.confirmed_time_ms().unwrap_or_else(estafette_storage::now_ms);
        let mut calls: Vec<BoxFuture<'_, Option<Vec<Loss>>>> = Vec::new();
        for (shard, accounts) in &by_shard {
            for batch in accounts.chunks(CALL_ACCOUNTS_MAX) {
                calls.push(Box::pin(async move {
                    let nodes = [vec![peers.id()], peers.replicas_of(*shard)].concat();
                    peers
                        .call_any(COUNT, nodes, &(owner, rules.to_vec(), now_ms, *shard, batch.to_vec()))
                        .await
                }));
            }
        }
        let responses = futures_util::stream::iter(calls).buffer_unordered(CALLS_MAX);
        let mut responses = responses.take_until(tokio::time::sleep(TIME_MAX)).boxed();
        let mut losses = Vec::new();
        while let Some(response) = responses.next().await {
            losses.extend(response.unwrap_or_default());
        }
        losses
    }

    fn describe(&self, (account, messages, bytes): Loss) -> Option<AccountRetentionPreview> {
        let directory = self.mail.directory().read();
        let account = directory.primary_address(directory.account(account)?)?.to_string();
        Some(AccountRetentionPreview { account, messages, bytes })
    }
}
