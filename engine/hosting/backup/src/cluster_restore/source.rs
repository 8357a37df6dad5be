//! A node's access to the backup that is being restored, with an index of the packs of its own shards.
//!
//! A pack is always read whole, and yields all its messages that the store lacks. Packs are written account
//! by account, so the first message that a client opens brings its neighbours.

use super::Order;
use crate::format::PackId;
use crate::repository::PACKS;
use crate::run::Run;
use crate::source::Live;
use crate::{Backups, Error};
use estafette_directory::Refusal;
use estafette_storage::{BlobHash, NewBlob};
use estafette_types::ShardId;
use parking_lot::{Mutex, RwLock, RwLockReadGuard};
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::sync::Arc;

/// The subfolder of the caches.
pub(crate) const FOLDER: &str = "restore";
/// The size at which messages are committed. It bounds the delay of new mail.
const COMMIT_BYTES: usize = 2 << 20;

pub(super) struct Source {
    pub(super) order: Order,
    run: RwLock<Run>,
    /// The shards whose packs the trees of each shard use. An account that was carried forward may have
    /// those of another.
    scopes: BTreeMap<ShardId, BTreeSet<u16>>,
    /// A lock for each pack that is being read, so that no two threads read the same.
    reading: Mutex<BTreeMap<PackId, Arc<Mutex<()>>>>,
}

impl Source {
    /// Returns the source of the running restore, and opens it if necessary. This call blocks.
    pub(super) fn of(backups: &Backups) -> Result<Arc<Source>, Error> {
        let mut opened = backups.restoring.source.lock();
        let directory = backups.live.mail.directory();
        let record = directory.read().cluster_restore().cloned();
        let record = record.ok_or(estafette_node::Error::from(Refusal::NotRestoring))?;
        if let Some(source) = &*opened {
            return Ok(Arc::clone(source));
        }
        let order = Order::open(&record, directory.data_key())?;
        let repository = order.access.open(&backups.environment)?;
        let mut run = Run::open(repository, &backups.caches.join(FOLDER), "", &backups.restoring.progress)?;
        run.cache.only_shards = Some(BTreeSet::new());
        run.cache.sync(&run.repository)?;
        let mut scopes = BTreeMap::<ShardId, BTreeSet<u16>>::new();
        for part in run.parts(&order.manifest)? {
            let home = part.account.and_then(|_| estafette_mailbox::backup::account_of(part.prefix()));
            if let Some(shard) = home.map(|at| at.shard).or(part.scope.map(|scope| ShardId(scope.into()))) {
                scopes.entry(shard).or_default().extend(part.scope);
            }
        }
        let source = Source { order, run: RwLock::new(run), scopes, reading: Mutex::default() };
        Ok(Arc::clone(opened.insert(Arc::new(source))))
    }

    /// Closes the source, and deletes its index. This call blocks.
    pub(super) fn close(backups: &Backups) -> Result<(), Error> {
        let mut opened = backups.restoring.source.lock();
        *opened = None;
        let folder = backups.caches.join(FOLDER);
        crate::target::unless(ErrorKind::NotFound, std::fs::remove_dir_all(&folder))
            .map_err(Error::file(&folder))?;
        Ok(())
    }

    /// Returns the run, once its index covers the shards that are placed on this node or open here.
    pub(super) fn run(&self, live: &Live) -> Result<RwLockReadGuard<'_, Run>, Error> {
        let own = live.mail.peers().id();
        let placements = live.mail.directory().read().placements();
        let is_here = |shard: &ShardId| {
            live.mail.shards().is_open(*shard)
                || placements.get(shard).is_some_and(|nodes| nodes.contains(&own))
        };
        let here = self.scopes.iter().filter(|(shard, _)| is_here(shard));
        let wanted: BTreeSet<u16> = here.flat_map(|(_, scopes)| scopes).copied().collect();
        let is_covered = |run: &Run| wanted.iter().all(|scope| run.cache.covers(Some(*scope)));
        if !is_covered(&self.run.read()) {
            let run = &mut *self.run.write();
            if !is_covered(run) {
                let before = run.cache.only_shards.clone();
                run.cache.only_shards.get_or_insert_default().extend(&wanted);
                run.cache.sync(&run.repository).inspect_err(|_| run.cache.only_shards = before)?;
            }
        }
        Ok(self.run.read())
    }

    /// Lists the packs again. A prune moves the items that it keeps into new packs.
    pub(super) fn refresh(&self) -> Result<(), Error> {
        let run = &mut *self.run.write();
        // A volume that is not mounted must not look like a backup that has lost all its mail.
        if run.repository.list(PACKS)?.is_empty() {
            return Err(Error::Invalid(format!("the repository {} is empty", run.repository.name)));
        }
        run.cache.sync(&run.repository)
    }

    /// Stores the `wanted` blobs and their neighbours. Returns those of them that the store has then.
    pub(super) fn fetch(&self, live: &Live, wanted: &[BlobHash]) -> Result<Vec<BlobHash>, Error> {
        let store = live.mail.store();
        for hash in wanted.iter().filter(|hash| store.is_unreadable(hash)) {
            let locate = || self.run(live)?.cache.locate(&hash.0);
            let Some(pack) = locate()? else { continue };
            let mut read = self.read_pack(live, &pack, Some((*hash, wanted)));
            if matches!(read, Err(Error::Missing(_))) && self.run.read().cache.listed.contains_key(&pack) {
                self.refresh()?;
                read = locate()?.map_or(Ok(()), |pack| self.read_pack(live, &pack, Some((*hash, wanted))));
            }
            match read {
                Err(error) if error.is_damage() => tracing::warn!(%error, "cannot restore a message"),
                read => read?,
            }
        }
        Ok(wanted.iter().copied().filter(|hash| !store.is_unreadable(hash)).collect())
    }

    /// Stores the messages of a pack that the rows of this node miss. A `request` has the blob for which the pack
    /// is read, and others that are stored even if no row refers to them, as for a lost cold pack.
    pub(super) fn read_pack(
        &self,
        live: &Live,
        pack: &PackId,
        request: Option<(BlobHash, &[BlobHash])>,
    ) -> Result<(), Error> {
        let lock = Arc::clone(self.reading.lock().entry(*pack).or_default());
        let _alone = lock.lock();
        let result = match request {
            Some((hash, _)) if !live.mail.store().is_unreadable(&hash) => Ok(()),
            Some((_, wanted)) => self.store_items(live, pack, wanted),
            None => self.store_items(live, pack, &[]),
        };
        self.reading.lock().remove(pack);
        result
    }

    fn store_items(&self, live: &Live, pack: &PackId, wanted: &[BlobHash]) -> Result<(), Error> {
        let store = live.mail.store();
        let repository = Arc::clone(&self.run.read().repository);
        let items = repository.pack(pack)?;
        let is_needed = |hash: &BlobHash| {
            store.is_unreadable(hash) && (wanted.contains(hash) || store.needs_repair(hash))
        };
        let mut needed =
            items.iter().filter(|(id, (is_node, _))| !is_node && is_needed(&BlobHash(**id))).peekable();
        while needed.peek().is_some() {
            let mut blobs = Vec::new();
            let mut bytes = 0;
            while let Some((id, (_, item))) = needed.next_if(|_| bytes < COMMIT_BYTES) {
                bytes += item.len();
                blobs.push(NewBlob::with_hash(BlobHash(*id), vec![item.clone()]).uncached());
            }
            if !(live.mail.accepts_mail() && live.wait(live.mail.store_fetched(blobs))?) {
                return Err(estafette_mailstore::Error::DiskFull.into());
            }
            metrics::counter!("estafette_backup_restored_bytes_total").increment(bytes as u64);
        }
        Ok(())
    }
}
