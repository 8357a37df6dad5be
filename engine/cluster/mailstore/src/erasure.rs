//! The mail store's part of an erasure: clears the rows of a shard, and wipes the files of this node
//! (decision 102). Both can be repeated after any interruption.

use crate::session::blocking;
use crate::settings::GC_GRACE_MIN;
use crate::{Error, MailStore, PAGE_MAX, QueueClient};
use estafette_directory::{ErasedNames, Erasure, Owner};
use estafette_mailbox::{AccountRef, AccountState, Action, read};
use estafette_message_log::{self as message_log, Erased};
use estafette_queue::{self as queue, Entry, EntryId};
use estafette_storage::Key;
use estafette_types::{AccountId, ReversePath, ShardId};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The recipients of a queue entry that an erasure cancels: all if the message is a member's own, and
/// otherwise the copies for members, those that members forward, and notices to their remote addresses.
fn erased_recipients(erasure: &Erasure, names: &ErasedNames, entry: &Entry) -> Vec<u32> {
    let is_member = |id: AccountId| erasure.members.contains_key(&Owner::Account(id));
    let is_sender = matches!(&entry.reverse_path, ReversePath::Address(from) if names.has(&from.to_string()));
    let is_own_report = entry.journal_domain().is_some_and(|id| {
        erasure.members.contains_key(&Owner::Domain(id)) || entry.control.about.is_some_and(is_member)
    });
    let is_own = is_own_report || entry.author().map_or(is_sender && entry.control.generated, is_member);
    let is_forwarded = |index: &u32| {
        entry.control.forwarders.get(index).is_some_and(|hops| {
            hops.accounts.iter().copied().any(is_member)
                || hops.last.domain.is_some_and(|id| erasure.members.contains_key(&Owner::Domain(id)))
        })
    };
    let all = (0..).zip(&entry.recipients);
    let erased = all.filter(|(index, to)| {
        let owner = to.local.or(entry.control.about.filter(|_| !to.forwarded));
        is_own || owner.is_some_and(is_member) || is_forwarded(index)
    });
    erased.map(|(index, _)| index).collect()
}

impl MailStore {
    /// Deletes the mailboxes, queued mail, tickets and message log of an erasure's members in a local
    /// shard.
    ///
    /// # Errors
    /// If the shard is unavailable, or its rows cannot be read.
    #[crate::boxed]
    pub async fn clear_shard(
        &self,
        shard: ShardId,
        erasure: &Erasure,
        names: Arc<ErasedNames>,
    ) -> Result<(), Error> {
        let shards = &self.shards;
        shards.flush_log().await;
        shards.read_barrier(shard).await?;
        for account in Vec::from_iter(erasure.accounts()) {
            let at = AccountRef { shard, account };
            if read::state(&self.store, at)?.is_some_and(|(state, _)| state != AccountState::Gone) {
                self.locator().remove(at, Action::DeleteAccount { fence: None }).await?;
            }
        }
        // The queue comes first, because its events add to the message log.
        self.clear_queue(shard, erasure, &names).await?;
        self.clear_message_log(shard, erasure, names).await?;
        if self.ticket_shard()? == shard {
            self.forget_purged_authors().await?;
        }
        Ok(())
    }

    async fn queue_page(
        &self,
        shard: ShardId,
        after: Option<EntryId>,
    ) -> Result<Vec<(EntryId, Entry)>, Error> {
        let store = self.store.clone();
        let page =
            estafette_raft::blocking(&self.store, move || queue::read::list(&store, shard, after, PAGE_MAX));
        Ok(page.await.map_err(|_| Error::Unexpected)??)
    }

    async fn clear_queue(&self, shard: ShardId, erasure: &Erasure, names: &ErasedNames) -> Result<(), Error> {
        let client = QueueClient::new(self.shards.clone());
        let mut page = self.queue_page(shard, None).await?;
        while let Some(&(last, _)) = page.last() {
            let mut commands = Vec::new();
            for (id, entry) in page {
                let indexes = erased_recipients(erasure, names, &entry);
                commands.extend((!indexes.is_empty()).then_some(queue::Command::Erase { id, indexes }));
            }
            client.execute(shard, commands).await?;
            page = self.queue_page(shard, Some(last)).await?;
        }
        Ok(())
    }

    /// The authors and forwarders of the mail in the queue of a local shard, and the accounts that its
    /// notices concern.
    pub(crate) async fn queued_senders(&self, shard: ShardId) -> Result<BTreeSet<AccountId>, Error> {
        let mut senders = BTreeSet::new();
        let mut page = self.queue_page(shard, None).await?;
        while let Some(&(last, _)) = page.last() {
            for (_, entry) in page {
                senders.extend(entry.author().into_iter().chain(entry.control.about));
                senders.extend(entry.control.forwarders.into_values().flat_map(|hops| hops.accounts));
            }
            page = self.queue_page(shard, Some(last)).await?;
        }
        Ok(senders)
    }

    async fn clear_message_log(
        &self,
        shard: ShardId,
        erasure: &Erasure,
        names: Arc<ErasedNames>,
    ) -> Result<(), Error> {
        let shards = &self.shards;
        let store = self.store.clone();
        let mut accounts = blocking(move || Ok(message_log::accounts(&store, shard)?)).await?;
        accounts.retain(|id| erasure.members.contains_key(&Owner::Account(*id)));
        for account in accounts {
            while shards.log(shard, &message_log::Command::Forget(account), shards.deadline()).await? {}
        }
        let mut cursor = Vec::new();
        loop {
            let store = self.store.clone();
            let names = Arc::clone(&names);
            let domains = erasure.domains().collect();
            let find = move || {
                let erased = Erased { domains: &domains, has_address: &|address| names.has(address) };
                Ok((erased.next_command(&store, shard, &mut cursor)?, cursor))
            };
            let (Some(command), next) = blocking(find).await? else { return Ok(()) };
            shards.log(shard, &command, shards.deadline()).await?;
            cursor = next;
        }
    }

    /// Removes all that the cluster has deleted by now from this node's Raft logs, snapshots and files,
    /// with the search indexes of erased accounts. Of the rows of mailboxes and of the search index, only
    /// those of `accounts` are certain to be gone.
    ///
    /// # Errors
    /// [`Error::Raft`] if a local replica is behind; [`Error::Storage`] if data may remain in a file.
    #[crate::boxed]
    pub async fn wipe(&self, accounts: &[AccountId]) -> Result<(), Error> {
        for group in self.peers.raft().groups() {
            group.read_barrier().await?;
        }
        let indexer = Arc::clone(&self.indexer);
        let store = self.store.clone();
        let directory = self.directory().clone();
        blocking(move || {
            // A step of the indexer that has read the deleted rows must not write after the removal.
            indexer.wait_for_steps();
            let mut after = None;
            while let Some(at) = estafette_search_index::next_indexed(&store, after)? {
                after = Some(at);
                if directory.read().is_erased(Owner::Account(at.account)) {
                    estafette_search_index::remove(&store, at)?;
                }
            }
            Ok(())
        })
        .await?;
        self.peers.raft().purge_logs().await?;
        // An account may have left rows in any shard from which it was moved. The keys of its rows and of
        // its search index begin with the shard and the account.
        let shards = self.directory().read().shards().to_vec();
        let accounts = accounts.to_vec();
        self.in_background(move |store, stop| {
            let ranges = |account: &AccountId| {
                shards.iter().map(|shard| Key::new().u32(shard.0).u64(account.0).range()).collect()
            };
            store.wipe(&accounts.iter().map(ranges).collect::<Vec<_>>(), GC_GRACE_MIN.get(), stop)
        })
        .await
    }
}
