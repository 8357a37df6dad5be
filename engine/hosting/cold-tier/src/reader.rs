//! Fetches cold messages into the store's cache.
//!
//! Neighbouring frames share a ranged request, and the requests of a fetch run concurrently. A reader
//! waits only for those with a message that it wants.
//!
//! Invariants:
//! - A message is in at most one request of its account at a time. Further readers wait for that one.
//! - A request holds its share of the memory until it ends, even if its reader has gone.

use crate::objects::{Objects, PackName, REQUEST_TIMEOUT};
use crate::{Error, Settings, pack};
use estafette_egress::Net;
use estafette_mailbox::cold::{ColdEmail, PackId};
use estafette_mailstore::{ColdError, ColdReader};
use estafette_node::Peers;
use estafette_node::admission::{Pool, Shares};
use estafette_storage::{BlobHash, Store};
use estafette_types::{AccountId, Current};
use futures_util::FutureExt;
use futures_util::future::{BoxFuture, Shared};
use parking_lot::Mutex;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::io::ErrorKind;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// The memory of the requests in progress, in bytes.
const MEMORY: Shares = Shares::new(512 << 20, 256 << 20).per_account(128 << 20);
/// The least that a request counts for, which bounds the number of connections.
const REQUEST_MIN_BYTES: u64 = 4 << 20;
/// The longest range with several frames, in bytes.
const RANGE_MAX_BYTES: u64 = 2 << 20;
/// The most unwanted bytes between two frames of a range.
const GAP_MAX_BYTES: u64 = 256 * 1024;
/// After a timeout, an account's reads fail at once for so long. A command on many messages would
/// otherwise wait for each of them.
const STALL_TIME: Duration = Duration::from_secs(5);
/// The most packs that wait for a repair. Further ones are left to the next reader or pass.
const SUSPECTS_MAX: usize = 1024;

type Outcome = Shared<oneshot::Receiver<Result<(), ColdError>>>;

/// This node's access to the packs in the bucket. The mail store reads cold mail through it, so it needs
/// no mail store itself.
pub struct Reader {
    store: Store,
    peers: Arc<Peers>,
    /// `None` if the settings name no bucket.
    objects: Current<Option<Arc<Objects>>>,
    /// The size of the store's cache of cold messages, in bytes.
    cache_bytes: u64,
    memory: Pool,
    pending: Mutex<HashMap<(AccountId, BlobHash), Outcome>>,
    /// The accounts of which a request has timed out lately, with the time.
    stalled: Mutex<HashMap<AccountId, Instant>>,
    /// The packs that were found damaged, and that wait for their repair.
    suspects: Mutex<BTreeSet<(AccountId, PackId)>>,
}

impl Reader {
    /// Creates the reader, which caches messages in `store`. Nothing is sent yet.
    ///
    /// # Errors
    /// [`Error::Bucket`] if the secret key cannot be read, or a setting is invalid.
    pub fn new(
        settings: &Settings,
        store: Store,
        peers: Arc<Peers>,
        net: &Net,
    ) -> Result<Arc<Reader>, Error> {
        Ok(Arc::new(Reader {
            store,
            peers,
            objects: Current::new(Objects::new(settings, net)?.map(Arc::new)),
            cache_bytes: settings.cache_size.bytes(),
            memory: Pool::new("cold-reads", MEMORY),
            pending: Mutex::default(),
            stalled: Mutex::default(),
            suspects: Mutex::default(),
        }))
    }

    pub(crate) fn objects(&self) -> Result<Arc<Objects>, Error> {
        self.objects.value().ok_or(Error::NotConfigured)
    }

    pub(crate) fn set_objects(&self, objects: Option<Objects>) {
        self.objects.set(objects.map(Arc::new));
    }

    pub(crate) fn name(&self, account: AccountId, pack: PackId) -> Result<PackName, Error> {
        let record = self.peers.directory().read().cold_tier().ok_or(Error::NotStarted)?;
        Ok(PackName { cluster: record.id, account, pack })
    }

    pub(crate) fn key(&self, name: PackName) -> pack::Key {
        pack::Key(self.peers.directory().data_key().derive_all(&format!("cold pack {name}")))
    }

    fn suspect(&self, name: PackName) {
        let mut suspects = self.suspects.lock();
        if suspects.len() < SUSPECTS_MAX && suspects.insert((name.account, name.pack)) {
            tracing::error!(pack = %name, "a pack of the cold tier is damaged or missing");
        }
    }

    /// Removes and returns a pack that was found damaged.
    pub(crate) fn take_suspect(&self) -> Option<(AccountId, PackId)> {
        self.suspects.lock().pop_first()
    }

    fn is_stalled(&self, account: AccountId) -> bool {
        let mut stalled = self.stalled.lock();
        stalled.retain(|_, since| since.elapsed() < STALL_TIME);
        stalled.contains_key(&account)
    }
}

/// One ranged request. Its emails are pending until it is dropped.
struct Request {
    reader: Arc<Reader>,
    account: AccountId,
    emails: Vec<ColdEmail>,
}

impl Drop for Request {
    fn drop(&mut self) {
        let mut pending = self.reader.pending.lock();
        self.emails.iter().for_each(|email| drop(pending.remove(&(self.account, email.blob))));
    }
}

impl Request {
    /// Waits for memory, and then fetches the emails.
    async fn run(self) -> Result<(), ColdError> {
        let reader = Arc::clone(&self.reader);
        let account = self.account;
        let range = pack::range_of(&self.emails);
        let Some(largest) = self.emails.iter().max_by_key(|email| email.size).copied() else { return Ok(()) };
        let failed = move |error: Error| {
            tracing::warn!(account = account.0, %error, "cannot fetch old mail");
            ColdError::Unavailable
        };
        // The response, its decrypted copy, and the content of one frame.
        let bytes = (2 * range.end.saturating_sub(range.start) + largest.size).max(REQUEST_MIN_BYTES);
        let claim = reader
            .memory
            .acquire_many(reader.peers.claimant(account), usize::try_from(bytes).unwrap_or(usize::MAX));
        let permit =
            tokio::time::timeout(REQUEST_TIMEOUT, claim).await.map_err(|_| ColdError::Unavailable)?;
        let name = reader.name(account, largest.location.pack).map_err(failed)?;
        let bytes = reader.objects().map_err(failed)?.get(name, range).await;
        if matches!(&bytes, Err(Error::Bucket(error)) if error.kind() == ErrorKind::TimedOut) {
            reader.stalled.lock().insert(account, Instant::now());
        }
        let bytes = bytes.map_err(failed)?;
        let unpack = permit.run(move || {
            let request = self;
            let mut outcome = Ok(());
            for (email, message) in pack::read(&reader.key(name), &bytes, &request.emails) {
                let Some(message) = message else {
                    outcome = Err(ColdError::Damaged);
                    continue;
                };
                let cached = reader.store.cache_blob(email.blob, &message, reader.cache_bytes);
                cached.map_err(|error| failed(Error::Mail(error.into())))?;
            }
            outcome.inspect_err(|_| reader.suspect(name))
        });
        unpack.await.unwrap_or(Err(ColdError::Unavailable))
    }
}

/// Divides emails among requests.
fn ranges(mut emails: Vec<ColdEmail>) -> Vec<Vec<ColdEmail>> {
    emails.sort_by_key(|email| email.location);
    let mut ranges: Vec<Vec<ColdEmail>> = Vec::new();
    for email in emails {
        let continues = |others: &&mut Vec<ColdEmail>| {
            let range = pack::range_of(others);
            let next = email.location;
            others.first().is_some_and(|first| first.location.pack == next.pack)
                && next.frame_start.saturating_sub(range.end) <= GAP_MAX_BYTES
                && next.frame_end.saturating_sub(range.start) <= RANGE_MAX_BYTES
        };
        match ranges.last_mut().filter(continues) {
            Some(others) => others.push(email),
            None => ranges.push(vec![email]),
        }
    }
    ranges
}

impl Reader {
    /// Starts the requests that are needed, and returns the one that brings each wanted message.
    fn begin_reads(
        self: &Arc<Self>,
        account: AccountId,
        wanted: &[ColdEmail],
        ahead: Vec<ColdEmail>,
    ) -> Vec<(BlobHash, Outcome)> {
        let mut pending = self.pending.lock();
        let mut seen = HashSet::new();
        let mut requests = Vec::new();
        let is_new =
            |email: &ColdEmail| !pending.contains_key(&(account, email.blob)) && seen.insert(email.blob);
        let new = wanted.iter().copied().chain(ahead).filter(is_new).collect();
        let wanted: HashSet<BlobHash> = wanted.iter().map(|email| email.blob).collect();
        for emails in ranges(new) {
            let (done, outcome) = oneshot::channel();
            let outcome = outcome.shared();
            pending.extend(emails.iter().map(|email| ((account, email.blob), outcome.clone())));
            requests.push((emails, done));
        }
        let outcomes =
            wanted.iter().filter_map(|hash| Some((*hash, pending.get(&(account, *hash))?.clone()))).collect();
        drop(pending);
        // The pool serves an account's claims in their order.
        requests.sort_by_cached_key(|(emails, _)| !emails.iter().any(|email| wanted.contains(&email.blob)));
        for (emails, done) in requests {
            let request = Request { reader: Arc::clone(self), account, emails };
            tokio::spawn(async move { done.send(request.run().await) });
        }
        outcomes
    }
}

impl ColdReader for Reader {
    fn fetch(
        self: Arc<Self>,
        account: AccountId,
        mut wanted: Vec<ColdEmail>,
        ahead: Vec<ColdEmail>,
    ) -> BoxFuture<'static, Result<(), ColdError>> {
        Box::pin(async move {
            let store = &self.store;
            wanted.retain(|email| !store.can_read(&email.blob));
            if self.objects().and_then(|objects| objects.require_up()).is_err() || self.is_stalled(account) {
                return if wanted.is_empty() { Ok(()) } else { Err(ColdError::Unavailable) };
            }
            let mut result = Ok(());
            for (hash, outcome) in self.begin_reads(account, &wanted, ahead) {
                match outcome.await.unwrap_or(Err(ColdError::Unavailable)) {
                    Err(_) if store.can_read(&hash) => {}
                    Err(ColdError::Damaged) => result = result.and(Err(ColdError::Damaged)),
                    Err(ColdError::Unavailable) => result = Err(ColdError::Unavailable),
                    Ok(()) => {}
                }
            }
            result
        })
    }
}
