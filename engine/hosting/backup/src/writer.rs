//! Collects items into packs, which worker threads compress, encrypt and upload.
//!
//! Nodes and blobs go to separate packs, so that walking a tree reads no mail. The index of a pack is
//! written first: a pack without its index is therefore always damage, and never an interruption.

use crate::Error;
use crate::cache::Cache;
use crate::format::{self, Entries, Id, PackId, Scope, VERSION};
use crate::repository::{PACKS, Repository, object};
use crate::run::{random, threads};
use crossbeam_channel::Sender;
use parking_lot::Mutex;
use std::collections::HashSet;
use std::sync::Arc;
use std::thread::JoinHandle;

/// The size before compression at which a pack is closed.
const PACK_BYTES: usize = 8 << 20;

#[derive(Default)]
struct Pack {
    bytes: Vec<u8>,
    entries: Entries,
}

pub(crate) struct Writer<'a> {
    pub(crate) cache: &'a mut Cache,
    scope: Scope,
    nodes: Pack,
    blobs: Pack,
    /// The items of the two open packs.
    open: HashSet<Id>,
    uploads: Option<Sender<(PackId, Pack)>>,
    workers: Vec<JoinHandle<()>>,
    failure: Arc<Mutex<Option<Error>>>,
}

impl<'a> Writer<'a> {
    pub(crate) fn new(repository: &Arc<Repository>, cache: &'a mut Cache) -> Writer<'a> {
        let (uploads, packs) = crossbeam_channel::bounded::<(PackId, Pack)>(0);
        let failure = Arc::new(Mutex::new(None));
        let start = |_| {
            let packs = packs.clone();
            let repository = Arc::clone(repository);
            let failure = Arc::clone(&failure);
            std::thread::spawn(move || {
                for (id, pack) in packs {
                    let indexed = repository.write_index(&id, &pack.entries);
                    if let Err(error) =
                        indexed.and_then(|()| repository.write(&object(PACKS, &id), &pack.bytes))
                    {
                        failure.lock().get_or_insert(error);
                    }
                }
            })
        };
        let workers = (0..threads()).map(start).collect();
        let (nodes, blobs, open) = Default::default();
        Writer { cache, scope: None, nodes, blobs, open, uploads: Some(uploads), workers, failure }
    }

    /// The scope of the packs that are written.
    pub(crate) fn scope(&self) -> Scope {
        self.scope
    }

    /// Begins packs of another scope.
    pub(crate) fn set_scope(&mut self, scope: Scope) -> Result<(), Error> {
        if scope != self.scope {
            self.close(false)?;
            self.close(true)?;
            self.scope = scope;
        }
        Ok(())
    }

    pub(crate) fn has(&self, id: &Id) -> Result<bool, Error> {
        Ok(self.open.contains(id) || self.cache.has(id, self.scope)?)
    }

    /// Stores an item, even if the repository has it.
    pub(crate) fn add(&mut self, id: Id, is_node: bool, pieces: &[impl AsRef<[u8]>]) -> Result<(), Error> {
        let pack = if is_node { &mut self.nodes } else { &mut self.blobs };
        if pack.bytes.is_empty() {
            pack.bytes.push(VERSION);
        }
        pack.entries.push((id, format::put_item(&mut pack.bytes, is_node, pieces)));
        self.open.insert(id);
        if pack.bytes.len() >= PACK_BYTES { self.close(is_node) } else { Ok(()) }
    }

    /// Stores a node unless the repository has it.
    pub(crate) fn node(&mut self, bytes: &[u8]) -> Result<Id, Error> {
        let id = format::node_id(bytes);
        if !self.has(&id)? {
            self.add(id, true, &[bytes])?;
        }
        Ok(id)
    }

    fn close(&mut self, is_node: bool) -> Result<(), Error> {
        self.check()?;
        let pack = std::mem::take(if is_node { &mut self.nodes } else { &mut self.blobs });
        if pack.entries.is_empty() {
            return Ok(());
        }
        // If the upload fails, the job ends, and the next one does not find the pack in the listing.
        let id = format::pack_id(self.scope, random()?);
        self.cache.add(&id, &pack.entries, true)?;
        for (item, _) in &pack.entries {
            self.open.remove(item);
        }
        self.uploads.as_ref().and_then(|uploads| uploads.send((id, pack)).ok()).ok_or(Error::Cancelled)
    }

    fn check(&self) -> Result<(), Error> {
        self.failure.lock().take().map_or(Ok(()), Err)
    }

    /// Returns whether all workers ended in order.
    fn join(&mut self) -> bool {
        self.uploads = None;
        self.workers.drain(..).map(JoinHandle::join).filter(Result::is_err).count() == 0
    }

    /// Waits until all items are durable.
    pub(crate) fn finish(mut self) -> Result<(), Error> {
        self.close(false)?;
        self.close(true)?;
        if self.join() { self.check() } else { Err(Error::Cancelled) }
    }
}

impl Drop for Writer<'_> {
    /// No upload may outlast the lock.
    fn drop(&mut self) {
        self.join();
    }
}
