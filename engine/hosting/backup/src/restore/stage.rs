//! Copies rows and blobs to the scratch space, where they can be read in any order.

use super::Restorer;
use crate::Error;
use crate::cache::{Buffer, SCRATCH};
use crate::format::{Node, Part};
use crate::tree::local_value;
use crate::walk::Walk;
use estafette_directory::{Directory, StoreRows};
use estafette_mailbox::{AccountRef, backup};
use estafette_storage::{Batch, BlobHash, Direction, Family, Key, NewBlob, Read, Store};
use estafette_types::{AccountId, ShardId};
use std::fs::File;
use std::os::unix::fs::FileExt;

/// The rows of an account in the scratch space, under a made-up shard. Dropping it removes them.
pub(super) struct Staged {
    pub(super) at: AccountRef,
    store: Store,
}

impl Staged {
    /// A key for facts about this account. It is removed with the rows.
    pub(super) fn key(&self, kind: u8) -> Key {
        Key::new().u32(self.at.shard.0).u8(kind)
    }

    /// Stores a fact that is all in its key.
    pub(super) fn note(&self, key: Key) -> Result<(), Error> {
        let mut batch = Batch::new();
        batch.put(SCRATCH, key, []);
        Ok(self.store.apply_batch(batch)?)
    }

    /// The first key that has a prefix.
    pub(super) fn first(&self, prefix: Key) -> Result<Option<Vec<u8>>, Error> {
        let row = self.store.scan(SCRATCH, prefix.range(), Direction::Forward)?.next().transpose()?;
        Ok(row.map(|row| row.key.to_vec()))
    }

    /// Removes the first key that has a prefix, and returns its end.
    pub(super) fn take<const N: usize>(&self, prefix: Key) -> Result<Option<[u8; N]>, Error> {
        let Some(key) = self.first(prefix)? else { return Ok(None) };
        let end = key.last_chunk().copied();
        let mut batch = Batch::new();
        batch.delete(SCRATCH, key);
        self.store.apply_batch(batch)?;
        Ok(end)
    }
}

impl Drop for Staged {
    fn drop(&mut self) {
        let mut batch = Batch::new();
        batch.delete_range(Family::Row, backup::account_range(self.at));
        batch.delete_range(SCRATCH, Key::new().u32(self.at.shard.0).range());
        // The end of the job empties the scratch space anyway.
        let _ = self.store.apply_batch(batch);
    }
}

/// Blobs in a temporary file, whose places are in the scratch space.
pub(super) struct Spool<'a> {
    file: File,
    of: &'a Staged,
}

/// The kind of the keys that locate spooled blobs.
const SPOOLED: u8 = 0;

impl Spool<'_> {
    /// Returns `None` if the repository did not yield the blob.
    pub(super) fn get(&self, hash: BlobHash, size: u64) -> Result<Option<NewBlob>, Error> {
        let place = self.of.store.read(SCRATCH, &self.of.key(SPOOLED).bytes(&hash.0).build())?;
        let Some(offset) = place.and_then(|place| place.first_chunk().copied()) else { return Ok(None) };
        let mut bytes = vec![0; usize::try_from(size.min(crate::format::ITEM_MAX_BYTES)).unwrap_or(0)];
        self.file
            .read_exact_at(&mut bytes, u64::from_be_bytes(offset))
            .map_err(Error::file(self.of.store.dir()))?;
        Ok(Some(NewBlob::of(vec![bytes.into()])).filter(|blob| blob.hash() == hash))
    }
}

impl Restorer<'_> {
    pub(super) fn staged(&self) -> Staged {
        let at = AccountRef { shard: ShardId(self.run.next_number()), account: AccountId(0) };
        Staged { at, store: self.run.cache.store.clone() }
    }

    fn stage_rows(&self, part: &Part, family: Family, prefix: &[u8]) -> Result<(), Error> {
        let mut walk = Walk::new(self.run);
        let mut buffer = Buffer::new(&self.run.cache.store);
        walk.want_tree(0, &part.root)?;
        walk.nodes(|_, _, _, node| {
            if let Node::Rows(rows) = node {
                let batch = buffer.batch()?;
                for row in rows {
                    let key = [prefix, row.key].concat();
                    let Some(mut value) = local_value(family, &key, row.value) else { continue };
                    // An image, or the backup of another cluster, has another data key.
                    if family == Family::Directory {
                        self.manifest.data_key.reseal(self.live.mail.directory().data_key(), &mut value)?;
                    }
                    batch.put(family, key, value);
                }
            }
            Ok(())
        })?;
        walk.report(std::slice::from_ref(part));
        match walk.broken.is_empty() {
            true => buffer.flush(),
            false => Err(Error::Problems(format!(
                "the backup {} of {} is damaged; choose another",
                self.manifest.id, part.name
            ))),
        }
    }

    pub(super) fn stage_directory(&self) -> Result<Directory, Error> {
        // The rows of another backup may have been staged before.
        let mut batch = Batch::new();
        batch.delete_range(Family::Directory, Vec::new()..Vec::new());
        self.run.cache.store.apply_batch(batch)?;
        if let Some(part) = self.parts.first() {
            self.stage_rows(part, Family::Directory, &[])?;
        }
        Ok(Directory::load(&StoreRows(&self.run.cache.store))?)
    }

    pub(super) fn stage_part(&self, part: &Part) -> Result<Staged, Error> {
        let staged = self.staged();
        self.stage_rows(part, Family::Row, &backup::account_range(staged.at).start)?;
        Ok(staged)
    }

    /// Copies the current rows of an account, whose shard may be on other nodes.
    pub(super) fn stage_live(&self, at: AccountRef) -> Result<Staged, Error> {
        let staged = self.staged();
        let range = backup::account_range(at);
        let prefix = backup::account_range(staged.at).start;
        let skipped = range.start.len();
        let mut buffer = Buffer::new(&staged.store);
        self.live.snapshot(at.shard)?.scan(Family::Row, range, &mut |key, value| {
            buffer.batch()?.put(
                Family::Row,
                [&prefix, key.get(skipped..).unwrap_or_default()].concat(),
                value,
            );
            Ok(())
        })?;
        buffer.flush()?;
        match estafette_mailbox::read::account_row(&staged.store, staged.at)? {
            Some(row) if row.state.is_complete() => Ok(staged),
            // A dry run does not create the default mailboxes in the shard.
            None if self.dry_run => self.reopen(&staged, None).map(|_| staged),
            _ => Err(estafette_mailstore::Error::ShardMoveInProgress(at.account).into()),
        }
    }

    /// Reads the blobs that a walk wants into a file.
    pub(super) fn spool<'s>(&self, of: &'s Staged, walk: &mut Walk<'_>) -> Result<Spool<'s>, Error> {
        let folder = of.store.dir();
        let file = tempfile::tempfile_in(folder).map_err(Error::file(folder))?;
        let mut offset = 0_u64;
        let mut places = Buffer::new(&of.store);
        walk.blobs(|id, item| {
            let Some(item) = item else { return Ok(()) };
            if !self.live.mail.accepts_mail() {
                return Err(estafette_mailstore::Error::DiskFull.into());
            }
            file.write_all_at(item, offset).map_err(Error::file(folder))?;
            places.batch()?.put(SCRATCH, of.key(SPOOLED).bytes(id), offset.to_be_bytes());
            offset += item.len() as u64;
            Ok(())
        })?;
        places.flush()?;
        Ok(Spool { file, of })
    }
}
