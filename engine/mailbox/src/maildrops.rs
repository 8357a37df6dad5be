//! A cache of POP3 maildrop listings. POP3 clients need all message sizes at each login, and
//! typically poll every few minutes without finding new mail.

use crate::cache::{Delta, Derived, MailboxCache};
use crate::error::Error;
use crate::key::MailboxRef;
use crate::read;
use estafette_storage::Read;
use estafette_types::{Uid, UidSet};
use std::sync::Arc;

/// The default size of the maildrop cache in bytes.
pub const MAILDROPS_BYTES: u64 = 32 << 20;

/// A bounded cache of maildrops.
pub type Maildrops = MailboxCache<Maildrop>;

/// The messages of a mailbox and their sizes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Maildrop {
    /// The messages.
    pub uids: Arc<UidSet>,
    /// The size of each message in bytes, in UID order, capped at `u32::MAX`.
    pub sizes: Arc<[u32]>,
}

impl Maildrop {
    /// Builds a listing from `known` and the messages whose UID is at least `from`.
    fn read<R: Read + ?Sized>(
        rows: &R,
        at: MailboxRef,
        mut known: Vec<(Uid, u32)>,
        from: Option<Uid>,
    ) -> Result<Maildrop, Error> {
        if let Some(from) = from {
            for message in read::messages(rows, at, from..=Uid::MAX)? {
                let message = message?;
                known.push((message.uid, u32::try_from(message.row.size).unwrap_or(u32::MAX)));
            }
        }
        Ok(Maildrop {
            uids: Arc::new(UidSet::from_runs(known.iter().map(|(uid, _)| (*uid, *uid)))),
            sizes: known.iter().map(|(_, size)| *size).collect(),
        })
    }
}

impl Derived for Maildrop {
    const BYTES: u64 = MAILDROPS_BYTES;

    fn load<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<Maildrop, Error> {
        Maildrop::read(rows, at, Vec::new(), Some(Uid::MIN))
    }

    fn update<R: Read + ?Sized>(&self, rows: &R, at: MailboxRef, since: &Delta) -> Result<Maildrop, Error> {
        let known = self.uids.iter().zip(self.sizes.iter().copied());
        let stays = known.filter(|(uid, _)| !since.gone.contains(*uid));
        Maildrop::read(rows, at, stays.collect(), since.from)
    }

    fn bytes(&self) -> u64 {
        (self.uids.heap_bytes() + size_of_val(&*self.sizes)) as u64
    }
}
