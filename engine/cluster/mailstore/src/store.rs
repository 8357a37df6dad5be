//! [`MailStore`]: the shards of a node, their caches, and the operations that need no session.

use crate::{AccountLocator, ColdReader, Error, Settings, ShardMachine, Shards, locate};
use bytes::Bytes;
use estafette_directory::View;
use estafette_mailbox::{
    AccountRef, Action, DeliveryId, FlagChange, Flags, Keyword, MailboxRef, Maildrops, Response, Structures,
    UidMaps, Watchers, read,
};
use estafette_node::Peers;
use estafette_queue::Wakeup;
use estafette_raft::{NewBlob, Timeouts};
use estafette_storage::{Health, Store};
use estafette_types::{AccountId, ShardId, UidSet};
use std::sync::Arc;

/// The mail of a node; shared by all sessions.
pub struct MailStore {
    pub(crate) store: Store,
    pub(crate) peers: Arc<Peers>,
    pub(crate) shards: Shards,
    pub(crate) watchers: Arc<Watchers>,
    pub(crate) uid_maps: UidMaps,
    pub(crate) maildrops: Maildrops,
    pub(crate) listings: crate::session::Listings,
    pub(crate) structures: Structures,
    pub(crate) quarantines: Arc<crate::quarantine::Index>,
    pub(crate) indexer: Arc<crate::indexer::Indexer>,
    pub(crate) directory_signal: Arc<crate::sharing::DirectorySignal>,
    pub(crate) purging: std::sync::atomic::AtomicU64,
    pub(crate) cold: crate::cold::Cold,
    locator: AccountLocator,
    wakeup: Arc<Wakeup>,
    feedback: Option<Arc<dyn FeedbackObserver>>,
}

/// Observes user actions that may be spam or ham reports. Its methods must not block.
pub trait FeedbackObserver: Send + Sync {
    /// Messages were moved or copied; `uids` are their UIDs in `to`.
    fn moved(self: Arc<Self>, from: MailboxRef, to: MailboxRef, uids: &UidSet);

    /// Keywords of messages were added, removed or replaced.
    fn keywords_changed(
        self: Arc<Self>,
        at: MailboxRef,
        uids: &UidSet,
        change: FlagChange,
        keywords: &[Keyword],
    );

    /// `\Answered` was set on messages.
    fn answered(self: Arc<Self>, at: MailboxRef, uids: &UidSet);

    /// An administrator has imported a batch of messages into an account.
    fn imported(&self, _account: AccountId) {}
}

/// Where the session of an account can be served.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Location {
    /// On this node, whose rows are current.
    Local(AccountRef),
    /// Only on other nodes.
    Remote(AccountRef),
    /// Nowhere: the account is being deleted.
    Deleted,
}

/// One message of [`MailStore::import`].
#[derive(Clone, Debug)]
pub struct ImportedMessage {
    /// The idempotency key of the message. It never expires.
    pub id: DeliveryId,
    /// Its flags and keywords.
    pub flags: Flags,
    /// Its INTERNALDATE in ms since 1970; `None` for now.
    pub date_ms: Option<i64>,
    /// The whole message.
    pub body: Bytes,
}

impl MailStore {
    /// Creates the store without any shard, and serves the shard queries of other nodes.
    ///
    /// Only the simulator and tests pass `None`. Without `feedback` nobody learns of the reports of users,
    /// and without `cold_reader` cold mail is temporarily unavailable.
    pub fn new(
        settings: &Settings,
        store: Store,
        peers: Arc<Peers>,
        timeouts: Timeouts,
        feedback: Option<Arc<dyn FeedbackObserver>>,
        cold_reader: Option<Arc<dyn ColdReader>>,
    ) -> Arc<MailStore> {
        let shards = Shards::new(timeouts);
        let directory = peers.directory().clone();
        let control = peers.control().clone();
        let mail = Arc::new(MailStore {
            locator: AccountLocator::new(settings, store.clone(), directory, control, shards.clone()),
            store,
            peers,
            shards,
            watchers: Arc::default(),
            uid_maps: UidMaps::new(settings.uid_cache_size.bytes()),
            maildrops: Maildrops::new(settings.maildrop_cache_size.bytes()),
            listings: crate::session::Listings::new(settings.sort_cache_size.bytes()),
            structures: Structures::new(settings.structure_cache_size.bytes()),
            quarantines: Arc::default(),
            indexer: crate::indexer::Indexer::new(settings.search_index),
            directory_signal: Arc::default(),
            purging: 0.into(),
            cold: crate::cold::Cold::new(cold_reader),
            wakeup: Arc::default(),
            feedback,
        });
        mail.peers.serve(crate::remote_query::QUERY, &mail, crate::remote_query::serve);
        mail.peers.serve(crate::senders::READ, &mail, crate::senders::serve);
        mail.peers.serve(crate::remote_query::RECENT_USAGE, &mail, crate::remote_query::serve_recent_usage);
        mail.serve_segments();
        mail.directory().observe(Arc::clone(&mail.directory_signal) as _);
        mail
    }

    /// The database.
    pub fn store(&self) -> &Store {
        &self.store
    }

    /// The cluster.
    pub fn peers(&self) -> &Arc<Peers> {
        &self.peers
    }

    /// The local replica of the directory.
    pub fn directory(&self) -> &View {
        self.peers.directory()
    }

    /// Lists the accounts of the shards that this node leads. This scans the directory.
    #[crate::boxed]
    pub async fn led_accounts(&self) -> Vec<AccountRef> {
        let led = self.shards.led();
        let directory = self.directory().clone();
        let scan = move || {
            directory.scan_accounts(|account| {
                Some(AccountRef {
                    shard: account.shard.filter(|shard| led.contains(shard))?,
                    account: account.id,
                })
            })
        };
        // The task fails only by a panic, which has been logged.
        estafette_raft::blocking(&self.store, scan).await.unwrap_or_default()
    }

    /// The Raft groups of all shards.
    pub fn shards(&self) -> &Shards {
        &self.shards
    }

    /// Finds the shard of an account, following shard moves.
    pub fn locator(&self) -> &AccountLocator {
        &self.locator
    }

    /// Signals changes of the queue of any local shard.
    pub fn wakeup(&self) -> &Arc<Wakeup> {
        &self.wakeup
    }

    /// A state machine for `shard` that notifies this node's sessions and sender.
    pub fn shard_machine(&self, shard: ShardId) -> ShardMachine {
        ShardMachine::new(shard, Arc::clone(&self.watchers), Arc::clone(&self.wakeup))
            .with_quarantines(Arc::clone(&self.quarantines))
    }

    pub(crate) fn observer(&self) -> Option<Arc<dyn FeedbackObserver>> {
        self.feedback.clone()
    }

    /// Whether the disk is healthy and has room for new mail.
    pub fn accepts_mail(&self) -> bool {
        self.store.health() == Health::Good
    }

    /// The shard of an account according to the local directory; `None` if it has no mailboxes.
    pub fn account_ref(&self, account: AccountId) -> Option<AccountRef> {
        locate(self.directory(), account)
    }

    /// The quota of an account in bytes; `None` if it is unlimited.
    pub fn quota(&self, account: AccountId) -> Option<u64> {
        self.directory().read().account(account).and_then(|account| account.quota_bytes)
    }

    /// The most messages that an account may have; `None` if there is no limit.
    pub fn message_limit(&self, account: AccountId) -> Option<u64> {
        self.directory().read().message_limit(account)
    }

    /// Waits until the local rows of an account have every change committed before the call, and
    /// returns the account's current shard.
    ///
    /// # Errors
    /// [`Error::Raft`] without a quorum, [`Error::NoShard`] if the shard is not local, [`Error::ShardMoveInProgress`].
    #[crate::boxed]
    pub async fn read_barrier(&self, at: AccountRef) -> Result<AccountRef, Error> {
        self.peers.require_quorum()?;
        Box::pin(self.locator.read_barrier(at)).await
    }

    /// [`MailStore::read_barrier`] for IMAP and POP3, which may be allowed to read without a quorum.
    pub(crate) async fn session_barrier(&self, at: AccountRef) -> Result<AccountRef, Error> {
        match self.stale_location(at) {
            Some(at) => Ok(at),
            None => self.read_barrier(at).await,
        }
    }

    /// Where IMAP and POP3 may read an account as this node last knew it. `None` while its shard has a
    /// quorum, unless `cluster.read_only_without_quorum` allows it, or if the account is not here.
    pub fn stale_location(&self, at: AccountRef) -> Option<AccountRef> {
        let at = self.peers.allows_stale_reads().then(|| self.account_ref(at.account))??;
        let at = Some(at).filter(|at| self.peers.serves_stale_reads(at.shard))?;
        let state = self.shards.is_local(at.shard).then(|| read::state(&self.store, at).ok())??;
        state.is_some_and(|(state, _)| state == estafette_mailbox::AccountState::Live).then_some(at)
    }

    /// Commits a command in the account's shard, and returns that shard with the response. An invalid
    /// command is a [`Response::Refused`], not an error.
    ///
    /// # Errors
    /// [`Error::Raft`] (see [`Error::is_uncertain`]), [`Error::NoShard`], [`Error::ShardMoveInProgress`].
    #[crate::boxed]
    pub async fn execute(
        &self,
        at: AccountRef,
        action: Action,
        blobs: Vec<NewBlob>,
    ) -> Result<(AccountRef, Response), Error> {
        self.peers.require_quorum()?;
        Box::pin(self.locator.mailbox(at, action, blobs)).await
    }

    /// Finds the node for the session of an account, and creates its default mailboxes at the first login.
    ///
    /// # Errors
    /// As [`MailStore::read_barrier`] and [`MailStore::execute`].
    #[crate::boxed]
    pub async fn open_account(&self, at: AccountRef) -> Result<Location, Error> {
        if let Some(remote) = self.remote_location(at) {
            return Ok(Location::Remote(remote));
        }
        match self.open_local_account(at).await {
            // The account may have moved meanwhile.
            Err(error) => self.remote_location(at).map(Location::Remote).ok_or(error),
            found => found,
        }
    }

    async fn open_local_account(&self, at: AccountRef) -> Result<Location, Error> {
        let at = self.read_barrier(at).await?;
        if read::account(&self.store, at)?.is_some() {
            return Ok(Location::Local(at));
        }
        match self.execute(at, Action::Ensure, Vec::new()).await? {
            (at, Response::Refused(refusal)) => {
                tracing::warn!(%refusal, account = at.account.0, "login to an account that is being deleted");
                Ok(Location::Deleted)
            }
            (at, _) => Ok(Location::Local(at)),
        }
    }

    /// The account's shard, if its sessions belong on another node: this node lacks the shard, or
    /// holds it only for a shard move.
    pub fn remote_location(&self, at: AccountRef) -> Option<AccountRef> {
        let current = self.account_ref(at.account).unwrap_or(at);
        (!self.serves(current.shard)).then_some(current)
    }

    fn serves(&self, shard: ShardId) -> bool {
        let is_placed =
            || self.directory().read().placement(shard).contains(&self.peers.id()) || !self.peers.is_joined();
        self.shards.is_local(shard) && is_placed()
    }

    /// Stops serving a shard, and wakes the sessions that watch its mailboxes.
    pub fn release_shard(&self, shard: ShardId) {
        self.shards.remove(shard);
        self.notify_remote_watchers();
    }

    /// Wakes the sessions that watch accounts which other nodes serve now; they would wait for ever.
    pub fn notify_remote_watchers(&self) {
        self.watchers
            .notify_gone(|account| self.account_ref(account).is_some_and(|at| !self.serves(at.shard)));
    }

    /// The number of watched mailboxes.
    pub fn watch_count(&self) -> usize {
        self.watchers.count()
    }

    /// Updates the gauges of the store, the caches and the watches.
    pub fn record_metrics(&self) {
        estafette_storage::record_metrics(&self.store);
        let caches = [
            ("structures", self.structures.bytes()),
            ("uid_maps", self.uid_maps.bytes()),
            ("maildrops", self.maildrops.bytes()),
            ("sort", self.listings.bytes()),
        ];
        for (kind, bytes) in caches {
            metrics::gauge!("estafette_cache_bytes", "cache" => kind).set(bytes as f64);
        }
        metrics::gauge!("estafette_mailbox_watches").set(self.watch_count() as f64);
        metrics::gauge!("estafette_search_pending_accounts").set(self.indexer.pending() as f64);
    }
}
