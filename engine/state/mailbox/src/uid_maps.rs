//! A cache of the UID sets of mailboxes, from which sessions derive sequence numbers.

use crate::block::{self, block_of};
use crate::cache::{Delta, Derived, MailboxCache};
use crate::error::Error;
use crate::key::MailboxRef;
use estafette_storage::Read;
use estafette_types::{Uid, UidSet};

/// The default size of the UID cache in bytes.
pub const UID_MAPS_BYTES: u64 = 64 << 20;

/// A bounded cache of the UIDs of mailboxes.
pub type UidMaps = MailboxCache<UidSet>;

impl Derived for UidSet {
    const BYTES: u64 = UID_MAPS_BYTES;

    fn load<R: Read + ?Sized>(rows: &R, at: MailboxRef) -> Result<UidSet, Error> {
        block::read_from(rows, at, 0)
    }

    fn update<R: Read + ?Sized>(&self, rows: &R, at: MailboxRef, since: &Delta) -> Result<UidSet, Error> {
        let uids = if since.gone.is_empty() { self.clone() } else { self.difference(&since.gone) };
        let Some(from) = since.from else { return Ok(uids) };
        let new = block::read_from(rows, at, block_of(from))?;
        Ok(uids.union(&new.intersection(&UidSet::range(from, Uid::MAX))))
    }

    fn bytes(&self) -> u64 {
        self.heap_bytes() as u64
    }
}
