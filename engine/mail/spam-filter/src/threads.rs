//! Finds out whether an account has a message in its mailboxes, on whichever node has its shard.
//!
//! Invariant: the answer costs a few rows of the thread index, whatever the size of the account.

use crate::SpamFilter;
use estafette_mailbox::{ThreadLinks, read};
use estafette_node::{Channel, PeerCall};
use estafette_types::AccountId;
use std::sync::Arc;
use std::time::Duration;

/// Asks whether the account with this ID has one of these links. The response is `None` if the node cannot
/// read its shard.
const HAS_THREAD: PeerCall<(u64, ThreadLinks), Option<bool>> =
    PeerCall::new("account-has-thread", Channel::Entries, Duration::from_secs(2));

pub(crate) fn serve(spam_filter: &Arc<SpamFilter>) {
    let peers = spam_filter.mail.peers();
    peers.serve(HAS_THREAD, spam_filter, |spam_filter, _, (id, links)| {
        look(spam_filter, AccountId(id), links)
    });
}

async fn look(spam_filter: Arc<SpamFilter>, account: AccountId, links: ThreadLinks) -> Option<bool> {
    let at = spam_filter.mail.read_barrier(spam_filter.mail.account_ref(account)?).await.ok()?;
    let found = tokio::task::spawn_blocking(move || read::has_thread(spam_filter.mail.store(), at, &links));
    found.await.ok()?.ok()
}

impl SpamFilter {
    /// Returns whether the account has the message with this `header`, or another of its thread. Returns
    /// `None` if no node can tell.
    #[crate::boxed]
    pub async fn has_thread(&self, account: AccountId, header: &[u8]) -> Option<bool> {
        let at = self.mail.account_ref(account)?;
        let peers = self.mail.peers();
        let request = (account.0, ThreadLinks::of_header(header));
        let nodes = [vec![peers.id()], peers.replicas_of(at.shard)].concat();
        peers.call_any(HAS_THREAD, nodes, &request).await
    }
}
