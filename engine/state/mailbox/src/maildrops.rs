//! A cache of POP3 maildrop listings. POP3 clients need all message sizes at each login, and
//! typically poll every few minutes without finding new mail.

use crate::cache::{Delta, Derived, MailboxCache};
use crate::error::Error;
use crate::key::MailboxRef;
use crate::messages;
use estafette_storage::Read;
use estafette_types::{Uid, UidSet};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The default size of the maildrop cache in bytes.
pub const MAILDROPS_BYTES: u64 = 32 << 20;
/// The estimated memory of one unique ID in bytes.
const UNIQUE_ID_BYTES: usize = 64;

/// A bounded cache of maildrops.
pub type Maildrops = MailboxCache<Maildrop>;

/// The messages of a mailbox and their sizes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Maildrop {
    /// The messages.
    pub uids: Arc<UidSet>,
    /// The size of each message in bytes, in UID order, capped at `u32::MAX`.
    pub sizes: Arc<[u32]>,
    /// The unique IDs that messages had on another server. Some of the messages may be expunged.
    pub unique_ids: Arc<BTreeMap<Uid, Box<str>>>,
}

impl Maildrop {
    /// Builds a listing from `known` and the messages whose UID is at least `from`.
    fn read<R: Read + ?Sized>(
        rows: &R,
        at: MailboxRef,
        mut known: Vec<(Uid, u32)>,
        mut unique_ids: Arc<BTreeMap<Uid, Box<str>>>,
        from: Option<Uid>,
    ) -> Result<Maildrop, Error> {
        if let Some(from) = from {
            for message in messages::states(rows, at, from..=Uid::MAX)? {
                let (uid, state) = message?;
                known.push((uid, u32::try_from(state.size).unwrap_or(u32::MAX)));
            }
            for found in crate::mirror::unique_ids(rows, at, from)? {
                let (uid, id) = found?;
                if known.binary_search_by_key(&uid, |(uid, _)| *uid).is_ok() {
                    Arc::make_mut(&mut unique_ids).insert(uid, id);
                }
            }
        }
        Ok(Maildrop {
            uids: Arc::new(UidSet::from_runs(known.iter().map(|(uid, _)| (*uid, *uid)))),
            sizes: known.iter().map(|(_, size)| *size).collect(),
            unique_ids,
        })
    }
}

impl Derived for Maildrop {
    const BYTES: u64 = MAILDROPS_BYTES;

    fn load<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<Maildrop, Error> {
        Maildrop::read(rows, at, Vec::new(), Arc::default(), Some(Uid::MIN))
    }

    fn update<R: Read + ?Sized>(&self, rows: &R, at: MailboxRef, since: &Delta) -> Result<Maildrop, Error> {
        let known = self.uids.iter().zip(self.sizes.iter().copied());
        let stays = known.filter(|(uid, _)| !since.gone.contains(*uid));
        Maildrop::read(rows, at, stays.collect(), Arc::clone(&self.unique_ids), since.from)
    }

    fn bytes(&self) -> u64 {
        (self.uids.heap_bytes() + size_of_val(&*self.sizes) + self.unique_ids.len() * UNIQUE_ID_BYTES) as u64
    }
}
