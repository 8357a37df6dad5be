//! Reads the sort keys of messages for SORT and THREAD (RFC 5256), from the search index where it has
//! them.
//!
//! Reading the message rows would cost more than all the rest, so their constant fields are cached.

use super::search::{SEARCHES, rows};
use super::{AccountSession, Snapshot};
use crate::Error;
use crate::commands::checkpoint;
use estafette_mailbox::read::{self, Message};
use estafette_mailbox::{AccountView, Delta, Derived, MailboxCache, MailboxRef};
use estafette_node::admission::{Permit, Pool, Shares};
use estafette_search_index::{SortFields, SortKeys};
use estafette_storage::{BlobHash, Read};
use estafette_types::{EmailId, MailboxId, Uid, UidSet};
use std::sync::{Arc, LazyLock};

/// The default size of the cache of listings in bytes.
pub(crate) const LISTINGS_BYTES: u64 = 32 << 20;
/// The most messages in a cached listing. A longer one would not fit into a partition of the cache.
const LISTING_MESSAGES_MAX: u32 = 100_000;
/// The listing is used unless the mailbox has more than this many messages for each one sorted.
const LISTING_WASTE: u32 = 4;
/// The number of messages whose keys are read at once.
const SLICE_MESSAGES: u32 = 32_768;
/// The most memory of one SORT or THREAD in bytes, which is also the share of a customer.
const SORT_BYTES_MAX: usize = 768 << 20;
/// The memory of all of them in bytes.
const SORT_MEMORY: Shares = Shares::new(2 << 30, SORT_BYTES_MAX);
/// The memory in bytes that is claimed for each message at the start. Few messages need more.
const USUAL_MESSAGE_BYTES: usize = 256;

static SORTS: LazyLock<Pool> = LazyLock::new(|| Pool::new("sort-memory", SORT_MEMORY));

/// The memory of one SORT or THREAD.
struct Memory {
    permit: Permit,
    claimed_bytes: usize,
    used_bytes: usize,
}

impl Memory {
    /// Accounts for further bytes. It cannot wait for them, because it holds some already.
    fn charge(&mut self, bytes: usize) -> Result<(), Error> {
        self.used_bytes = self.used_bytes.saturating_add(bytes);
        if self.used_bytes > SORT_BYTES_MAX {
            return Err(Error::SortTooLarge);
        }
        if self.used_bytes > self.claimed_bytes {
            self.permit.try_grow(self.used_bytes - self.claimed_bytes).map_err(Error::Busy)?;
            self.claimed_bytes = self.used_bytes;
        }
        Ok(())
    }
}

/// The fields of a message row that SORT and THREAD need. They never change.
#[derive(Clone, Copy, Debug)]
pub struct Listed {
    /// Its UID.
    pub uid: Uid,
    /// Its INTERNALDATE, in ms since 1970.
    pub internal_date_ms: i64,
    /// Its size in bytes.
    pub size: u64,
    email: EmailId,
    blob: BlobHash,
}

impl Listed {
    fn of(Message { uid, row }: Message) -> Listed {
        Listed {
            uid,
            internal_date_ms: row.internal_date_ms,
            size: row.size,
            email: row.email,
            blob: row.blob,
        }
    }
}

/// The messages of a mailbox, in UID order.
pub(crate) struct Listing(Box<[Listed]>);

pub(crate) type Listings = MailboxCache<Listing>;

impl Listing {
    /// Builds a listing from `known` and the messages whose UID is at least `from`.
    fn read<R: Read + ?Sized>(
        rows: &R,
        at: MailboxRef,
        mut known: Vec<Listed>,
        from: Option<Uid>,
    ) -> Result<Listing, estafette_mailbox::Error> {
        if let Some(from) = from {
            for message in read::messages(rows, at, from..=Uid::MAX)? {
                known.push(Listed::of(message?));
            }
        }
        Ok(Listing(known.into()))
    }
}

impl Derived for Listing {
    const BYTES: u64 = LISTINGS_BYTES;

    fn load<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<Listing, estafette_mailbox::Error> {
        Listing::read(rows, at, Vec::new(), Some(Uid::MIN))
    }

    fn update<R: Read + ?Sized>(
        &self,
        rows: &R,
        at: MailboxRef,
        since: &Delta,
    ) -> Result<Listing, estafette_mailbox::Error> {
        let staying = self.0.iter().filter(|message| !since.gone.contains(message.uid));
        Listing::read(rows, at, staying.copied().collect(), since.from)
    }

    fn bytes(&self) -> u64 {
        size_of_val(&*self.0) as u64
    }
}

impl AccountSession {
    /// Maps each message and its sort keys, on a blocking thread. `arrange` gets the results there, in
    /// UID order and without expunged messages, but `map` is called in no particular order. `bytes`
    /// gives the memory of a result, which is claimed from a pool.
    ///
    /// # Errors
    /// [`Error::MailboxGone`], [`Error::Relocated`]; [`Error::Storage`] if a message cannot be read.
    /// [`Error::SortTooLarge`] if the results take too much memory, and [`Error::Busy`] if other sorts have it.
    pub async fn sort_keys<T: 'static, R: Send + 'static>(
        &self,
        mailbox: MailboxId,
        mut uids: UidSet,
        wanted: SortFields,
        mut map: impl FnMut(&Listed, &SortKeys<'_>) -> T + Send + 'static,
        bytes: fn(&T) -> usize,
        arrange: impl FnOnce(Vec<T>) -> R + Send + 'static,
    ) -> Result<R, Error> {
        let mail = Arc::clone(&self.mail);
        let at = self.mailbox(mailbox);
        let claimant = self.mail.peers().claimant(at.account);
        let claimed_bytes = (uids.len() as usize).saturating_mul(USUAL_MESSAGE_BYTES).min(SORT_BYTES_MAX);
        let permit = SORTS.acquire_many(claimant, claimed_bytes).await;
        let mut memory = Memory { permit, claimed_bytes, used_bytes: 0 };
        let read = move || {
            let snapshot = &Snapshot::now(&mail);
            let row = snapshot.mailbox(at)?;
            let account = AccountView::new(snapshot.view.clone(), at.owner())?;
            let account = account.ok_or_else(|| snapshot.missing(at.owner(), Error::MailboxGone))?;
            let is_cached = row.exists <= LISTING_MESSAGES_MAX && row.exists / LISTING_WASTE <= uids.len();
            let listing = is_cached.then(|| mail.listings.read(&snapshot.view, at, &row)).transpose()?;
            mail.read_index(&account, |index| {
                let mut results = Vec::new();
                while !uids.is_empty() {
                    checkpoint()?;
                    let slice = uids.split_off_first(SLICE_MESSAGES);
                    let messages: Vec<Listed> = match &listing {
                        Some(all) => all.0.iter().filter(|one| slice.contains(one.uid)).copied().collect(),
                        None => {
                            let found = rows(snapshot, at, &slice)?;
                            found.map(|message| message.map(Listed::of)).collect::<Result<_, Error>>()?
                        }
                    };
                    let email = |message: &Listed| (message.email, message.blob);
                    let mut fetched = Ok(());
                    let fetch = |blobs: Vec<BlobHash>| fetched = mail.prefetch_headers(at.owner(), blobs);
                    let keys =
                        index.sort_keys(mail.source(at.owner()), &messages, email, wanted, fetch, &mut map);
                    let keys = fetched.and(keys.map_err(Error::from))?;
                    memory.charge(keys.iter().map(bytes).sum())?;
                    results.extend(keys);
                }
                Ok(arrange(results))
            })
        };
        SEARCHES.run(claimant, read).await.map_err(|_| Error::Unexpected)?
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_node::admission::Claimant;

    fn memory(pool: &Pool, claimed_bytes: usize) -> Memory {
        let permit = pool.try_acquire(Claimant::SERVER, claimed_bytes).unwrap();
        Memory { permit, claimed_bytes, used_bytes: 0 }
    }

    #[test]
    fn a_sort_that_exceeds_the_limit_alone_is_refused_for_good() {
        let pool = Pool::new("test", SORT_MEMORY);
        let mut sort = memory(&pool, USUAL_MESSAGE_BYTES);
        sort.charge(SORT_BYTES_MAX).unwrap();
        assert_eq!(pool.held(), SORT_BYTES_MAX);
        assert!(matches!(sort.charge(1), Err(Error::SortTooLarge)));
        drop(sort);
        assert_eq!(pool.held(), 0);
    }

    #[test]
    fn a_sort_that_cannot_grow_beside_another_may_be_retried() {
        let pool = Pool::new("test", SORT_MEMORY);
        let _other = memory(&pool, SORT_BYTES_MAX / 2);
        let mut sort = memory(&pool, SORT_BYTES_MAX / 2);
        sort.charge(SORT_BYTES_MAX / 2).unwrap();
        let error = sort.charge(1).unwrap_err();
        assert!(matches!(error, Error::Busy(_)) && error.is_transient());
    }
}
