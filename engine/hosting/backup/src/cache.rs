//! A node's index of a repository, and the scratch space of its jobs, in a RocksDB of their own.
//!
//! The cache can be deleted while it is closed. Every job first brings it in line with the listing
//! of the repository, and an item counts as stored only if its pack is in that listing.
//!
//! A *complete* chunk is one whose blobs were all stored when a certain backup was taken. A later
//! backup need not look them up while that backup exists and no pack has been lost.

use crate::Error;
use crate::format::{self, Entries, Id, PackId, Scope, VERSION, scope_of};
use crate::repository::{DAMAGED, INDEX, PACKS, Repository};
use crate::run::{SMALL_REQUESTS, parallel, random};
use crate::tree::Branch;
use estafette_record::AsBytes;
use estafette_storage::{Batch, Direction, Family, Key, Read, Settings, Store};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

const CACHE: Family = Family::Search;
/// The column family of the sets of a job.
pub(crate) const SCRATCH: Family = Family::Queue;
/// The column families that are emptied before and after each job.
const TEMPORARY: [Family; 3] = [SCRATCH, Family::Row, Family::Directory];
const BLOCK_CACHE_BYTES: usize = 32 << 20;
const OPEN_FILES: i32 = 64;
/// The size at which a [`Buffer`] is written.
const BUFFER_BYTES: usize = 256 * 1024;

/// Item → the packs that hold it, oldest first.
const ITEM: u8 = 1;
/// Pack → its entries.
const ENTRIES: u8 = 2;
/// Pack → whether it was usable.
const KNOWN: u8 = 3;
/// Chunk → the scope and the backup in which it was complete.
const COMPLETE: u8 = 4;
/// Pack → the time at which it was read without error.
const READ: u8 = 5;

/// The kinds of the rows that map a node to branches.
#[derive(Clone, Copy)]
pub(crate) enum Outline {
    /// The children of a list.
    List = 7,
    /// The largest branches of a tree that later rows would not continue.
    Root = 8,
}

fn key(kind: u8, rest: &[u8]) -> Vec<u8> {
    Key::new().u8(kind).bytes(rest).build()
}

/// Writes that reach a store in batches of bounded size.
pub(crate) struct Buffer {
    store: Store,
    batch: Batch,
}

impl Buffer {
    pub(crate) fn new(store: &Store) -> Buffer {
        Buffer { store: store.clone(), batch: Batch::new() }
    }

    pub(crate) fn batch(&mut self) -> Result<&mut Batch, Error> {
        if self.batch.len_bytes() >= BUFFER_BYTES {
            self.flush()?;
        }
        Ok(&mut self.batch)
    }

    pub(crate) fn flush(&mut self) -> Result<(), Error> {
        Ok(self.store.apply_batch(std::mem::take(&mut self.batch))?)
    }
}

pub(crate) struct Cache {
    pub(crate) store: Store,
    /// The packs in the repository, with their sizes.
    pub(crate) listed: BTreeMap<PackId, u64>,
    /// The packs that are marked as corrupt.
    pub(crate) damaged: BTreeSet<PackId>,
    /// The packs whose entries are known, and whether each exists and is not marked as corrupt.
    pub(crate) known: BTreeMap<PackId, bool>,
    /// The shards whose packs are indexed besides the common ones; `None` for all.
    pub(crate) only_shards: Option<BTreeSet<u16>>,
    /// A random name of the last listing.
    pub(crate) listing: u64,
}

impl Cache {
    pub(crate) fn open(folder: &Path) -> Result<Cache, Error> {
        let cache_bytes = BLOCK_CACHE_BYTES;
        let open_files = OPEN_FILES;
        let settings = Settings { cache_bytes, open_files, min_free_bytes: 0, ..Settings::default() };
        // Opening a store resets gauges that describe the node's own store.
        let open =
            || metrics::with_local_recorder(&metrics::NoopRecorder, || Store::open(folder, settings.clone()));
        let store = match open() {
            Err(error) if !matches!(error, estafette_storage::Error::Locked { .. }) && folder.exists() => {
                tracing::warn!(%error, "discarding the cache of the backup repository");
                std::fs::remove_dir_all(folder).map_err(Error::file(folder))?;
                open()?
            }
            opened => opened?,
        };
        let (listed, damaged, known) = Default::default();
        let cache = Cache { store, listed, damaged, known, only_shards: None, listing: 0 };
        cache.clear_scratch()?;
        Ok(cache)
    }

    fn clear_scratch(&self) -> Result<(), Error> {
        let mut batch = Batch::new();
        TEMPORARY.into_iter().for_each(|family| batch.delete_range(family, Vec::new()..Vec::new()));
        Ok(self.store.apply_batch(batch)?)
    }

    /// Empties the scratch space, and spares the next job the replay of the write-ahead log.
    pub(crate) fn close(&self) -> Result<(), Error> {
        self.clear_scratch()?;
        self.store.flush()?;
        // The rows of a backup may be those of an erased account, so they must leave the files too.
        Ok(TEMPORARY.into_iter().try_for_each(|family| self.store.compact(family).map(drop))?)
    }

    pub(crate) fn sync(&mut self, repository: &Repository) -> Result<(), Error> {
        self.listing = u64::from_be_bytes(random()?);
        self.listed = repository.list_packs(PACKS)?;
        self.damaged = repository.list_packs(DAMAGED)?.into_keys().collect();
        let present: BTreeSet<PackId> =
            repository.list_packs(INDEX)?.into_keys().chain(self.listed.keys().copied()).collect();
        self.known.clear();
        for row in self.store.scan(CACHE, Key::new().u8(KNOWN).range(), Direction::Forward)? {
            let row = row?;
            self.known.extend(row.key.last_chunk().map(|pack| (*pack, *row.value == [1])));
        }
        for (pack, was_usable) in self.known.clone() {
            let is_usable = self.is_intact(&pack);
            if is_usable != was_usable {
                let mut batch = Batch::new();
                if was_usable {
                    batch.delete_range(CACHE, Key::new().u8(COMPLETE).range());
                }
                batch.put(CACHE, key(KNOWN, &pack), [u8::from(is_usable)]);
                self.store.apply_batch(batch)?;
                self.known.insert(pack, is_usable);
            }
            if !present.contains(&pack) {
                self.forget(&pack)?;
            }
        }
        let is_new = |pack: &PackId| !self.known.contains_key(pack) && self.covers(scope_of(pack));
        let new: Vec<PackId> = present.into_iter().filter(is_new).collect();
        for packs in new.chunks(SMALL_REQUESTS) {
            for (pack, entries) in packs.iter().zip(parallel(packs, |pack| read_entries(repository, pack))) {
                match entries {
                    Err(error) if error.is_damage() => {
                        tracing::warn!(%error, "cannot index a pack of a backup")
                    }
                    entries => self.add(pack, &entries?, self.is_intact(pack))?,
                }
            }
        }
        Ok(())
    }

    /// Whether [`Cache::sync`] indexes the packs of a scope.
    pub(crate) fn covers(&self, scope: Scope) -> bool {
        scope.zip(self.only_shards.as_ref()).is_none_or(|(shard, shards)| shards.contains(&shard))
    }

    fn is_intact(&self, pack: &PackId) -> bool {
        self.listed.contains_key(pack) && !self.damaged.contains(pack)
    }

    pub(crate) fn is_usable(&self, pack: &PackId) -> bool {
        self.known.get(pack) == Some(&true)
    }

    fn packs_of(&self, id: &Id) -> Result<Vec<PackId>, Error> {
        Ok(self
            .store
            .read(CACHE, &key(ITEM, id))?
            .map(|packs| packs.as_chunks().0.to_vec())
            .unwrap_or_default())
    }

    /// Finds the newest usable pack that holds an item, or else any pack that should hold it.
    pub(crate) fn locate(&self, id: &Id) -> Result<Option<PackId>, Error> {
        Ok(self.best(self.packs_of(id)?))
    }

    /// Like [`Cache::locate`], for each scope that has the item.
    pub(crate) fn locate_by_scope(&self, id: &Id) -> Result<BTreeMap<Scope, PackId>, Error> {
        let mut packs = BTreeMap::<Scope, Vec<PackId>>::new();
        self.packs_of(id)?.into_iter().for_each(|pack| packs.entry(scope_of(&pack)).or_default().push(pack));
        Ok(packs.into_iter().filter_map(|(scope, packs)| Some((scope, self.best(packs)?))).collect())
    }

    fn best(&self, packs: Vec<PackId>) -> Option<PackId> {
        packs.into_iter().max_by_key(|pack| (self.is_usable(pack), self.listed.contains_key(pack)))
    }

    /// Whether a tree of `scope` can refer to an item without storing it.
    pub(crate) fn has(&self, id: &Id, scope: Scope) -> Result<bool, Error> {
        let is_within = |pack: &PackId| scope_of(pack).is_none_or(|shard| Some(shard) == scope);
        Ok(self.packs_of(id)?.iter().any(|pack| is_within(pack) && self.is_usable(pack)))
    }

    pub(crate) fn add(&mut self, pack: &PackId, entries: &Entries, is_usable: bool) -> Result<(), Error> {
        let mut batch = Batch::new();
        for (id, _) in entries {
            batch.put(CACHE, key(ITEM, id), [self.packs_of(id)?.as_flattened(), pack].concat());
        }
        batch.put(CACHE, key(ENTRIES, pack), format::encode(VERSION, &AsBytes(entries.clone())));
        batch.put(CACHE, key(KNOWN, pack), [u8::from(is_usable)]);
        self.known.insert(*pack, is_usable);
        Ok(self.store.apply_batch(batch)?)
    }

    pub(crate) fn forget(&mut self, pack: &PackId) -> Result<(), Error> {
        let mut batch = Batch::new();
        for (id, _) in self.entries(pack)? {
            let others: Vec<PackId> = self.packs_of(&id)?.into_iter().filter(|other| other != pack).collect();
            match others.is_empty() {
                true => [ITEM, COMPLETE, Outline::List as u8, Outline::Root as u8]
                    .into_iter()
                    .for_each(|kind| batch.delete(CACHE, key(kind, &id))),
                false => batch.put(CACHE, key(ITEM, &id), others.as_flattened()),
            }
        }
        [ENTRIES, KNOWN, READ].into_iter().for_each(|kind| batch.delete(CACHE, key(kind, pack)));
        self.known.remove(pack);
        Ok(self.store.apply_batch(batch)?)
    }

    pub(crate) fn entries(&self, pack: &PackId) -> Result<Entries, Error> {
        let lost =
            || Error::file(self.store.dir())(std::io::Error::other("this cache is damaged: delete it"));
        self.store
            .read(CACHE, &key(ENTRIES, pack))?
            .and_then(|row| format::decode(&row))
            .map(|AsBytes(entries)| entries)
            .ok_or_else(lost)
    }

    /// Whether a chunk was complete within `scope` in one of `backups`.
    pub(crate) fn is_complete(
        &self,
        chunk: &Id,
        scope: Scope,
        backups: &BTreeSet<String>,
    ) -> Result<bool, Error> {
        let row = self.store.read(CACHE, &key(COMPLETE, chunk))?;
        let mark: Option<(Scope, String)> = row.and_then(|row| format::decode(&row));
        Ok(mark.is_some_and(|(marked, backup)| marked == scope && backups.contains(&backup)))
    }

    pub(crate) fn set_complete(batch: &mut Batch, chunk: &Id, scope: Scope, backup: &str) {
        batch.put(CACHE, key(COMPLETE, chunk), format::encode(VERSION, &(scope, backup)));
    }

    /// Returns no branches for an unknown node.
    pub(crate) fn outline(&self, kind: Outline, id: &Id) -> Result<Vec<Branch>, Error> {
        Ok(self
            .store
            .read(CACHE, &key(kind as u8, id))?
            .and_then(|row| format::decode(&row))
            .unwrap_or_default())
    }

    pub(crate) fn set_outline(batch: &mut Batch, kind: Outline, id: &Id, branches: &[Branch]) {
        if !branches.is_empty() {
            batch.put(CACHE, key(kind as u8, id), format::encode(VERSION, &branches));
        }
    }

    /// The time at which a pack was last read without error, in ms since 1970; 0 for never.
    pub(crate) fn read_ms(&self, pack: &PackId) -> Result<u64, Error> {
        let row = self.store.read(CACHE, &key(READ, pack))?;
        Ok(row.and_then(|row| row.first_chunk().copied()).map_or(0, u64::from_be_bytes))
    }

    pub(crate) fn set_read(batch: &mut Batch, pack: &PackId, time_ms: u64) {
        batch.put(CACHE, key(READ, pack), time_ms.to_be_bytes());
    }
}

/// Reads the index of a pack, or else the pack itself.
fn read_entries(repository: &Repository, pack: &PackId) -> Result<Entries, Error> {
    match repository.index(pack) {
        Err(error) if error.is_damage() => {
            let items = repository.pack(pack)?.into_iter();
            Ok(items.map(|(id, (_, item))| (id, u32::try_from(item.len()).unwrap_or(u32::MAX))).collect())
        }
        entries => entries,
    }
}
