//! Restores a whole backup into an empty data directory, as a standalone node.
//!
//! The store is built under another name and renamed last, so an interruption leaves no half-restored
//! node. The Raft logs start purged: a node that joins later must receive a snapshot, because no log
//! entry holds the restored rows.

use crate::Error;
use crate::cache::Buffer;
use crate::format::{Manifest, Node, Part};
use crate::run::{Run, require_format};
use crate::target::{sync_parent, unless};
use crate::walk::Walk;
use bytes::Bytes;
use estafette_directory::{Directory, StoreRows, is_membership_key};
use estafette_mailbox::backup::{self, Reopening};
use estafette_node::FIRST_NODE;
use estafette_raft::{Context, GroupId, Machine, MachineError};
use estafette_storage::{Batch, BlobHash, Direction, Family, NewBlob, Read, Store, Transaction, now_ms};
use std::io::ErrorKind;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::runtime::Handle;

/// The size of the blobs in one commit.
const COMMIT_BYTES: usize = 8 << 20;
const PURGE_POLL_INTERVAL: Duration = Duration::from_millis(5);
const PURGE_TIMEOUT: Duration = Duration::from_secs(120);

/// The options of a restore of everything.
#[derive(Clone, Debug)]
pub struct Rebuild {
    /// The data directory, which must hold no node.
    pub data: PathBuf,
    /// The ID of the backup. The default is the newest.
    pub backup: Option<String>,
    /// Whether all mailboxes get a new UIDVALIDITY instead of a margin in their UIDs.
    pub new_uid_validity: bool,
    /// Whether to leave out damaged messages and accounts instead of failing.
    pub allow_missing: bool,
    /// The settings of the new store.
    pub storage: estafette_storage::Settings,
}

impl Rebuild {
    pub(crate) fn require_empty(&self) -> Result<(), Error> {
        match ["store", "cluster"].iter().any(|name| self.data.join(name).exists()) {
            true => Err(Error::Invalid(format!(
                "{} already holds a node; restore into an empty data directory",
                self.data.display()
            ))),
            false => Ok(()),
        }
    }

    pub(crate) fn run(&self, run: &mut Run, runtime: &Handle) -> Result<(), Error> {
        let manifest = run.select(self.backup.as_deref())?;
        require_format(&manifest)?;
        let (unfinished, finished) = (self.data.join("store.unfinished"), self.data.join("store"));
        let discard = || unless(ErrorKind::NotFound, std::fs::remove_dir_all(&unfinished));
        discard().map_err(Error::file(&unfinished))?;
        if let Err(error) = self.build(run, &manifest, &unfinished, runtime) {
            let _ = discard();
            return Err(error);
        }
        std::fs::rename(&unfinished, &finished)
            .and_then(|()| sync_parent(&finished))
            .map_err(Error::file(&finished))
    }

    fn build(&self, run: &Run, manifest: &Manifest, folder: &Path, runtime: &Handle) -> Result<(), Error> {
        let (parts, store) = (run.parts(manifest)?, Store::open(folder, self.storage.clone())?);
        store.set_waiting(false);
        let mut walk = Walk::new(run);
        write_rows(&mut walk, &parts, &store)?;
        if self.allow_missing || walk.broken.is_empty() {
            write_blobs(&mut walk, &store)?;
        }
        walk.report(&parts);
        if walk.broken.contains(&0) {
            return Err(Error::Problems(
                "the directory in this backup is damaged; choose another".to_owned(),
            ));
        }
        for part in walk.broken.iter().filter_map(|part| parts.get(*part as usize)) {
            remove(&store, part)?;
            run.problem(&part.name, "cannot be restored");
        }
        if !self.allow_missing {
            run.conclude(
                "the backup is damaged and nothing was restored; choose another, or use --allow-missing",
            )?;
        }
        let how = Reopening {
            backup_ms: manifest.time_ms,
            now_ms: now_ms(),
            new_uid_validity: self.new_uid_validity,
        };
        for at in parts.iter().filter_map(|part| backup::account_of(part.prefix())) {
            let mut tx = store.transaction();
            backup::reopen(&mut tx, at, how)?;
            store.apply(tx)?;
            let account = estafette_mailbox::read::account(&store, at)?;
            let mut result = run.progress.lock();
            result.accounts += u64::from(account.is_some());
            result.messages += account.map_or(0, |row| row.messages);
        }
        let shards = Directory::load(&StoreRows(&store))?.shards().to_vec();
        let groups = [GroupId::CONTROL, GroupId::SHARED_STATE].into_iter();
        let groups = groups.chain(shards.iter().map(|shard| GroupId::shard(shard.0))).collect();
        runtime.block_on(start_logs(&store, self.data.join("snapshots"), groups))?;
        Ok(store.flush()?)
    }
}

fn family(part: &Part) -> Result<Family, Error> {
    part.family().ok_or_else(|| Error::Newer(part.name.clone()))
}

fn write_rows(walk: &mut Walk<'_>, parts: &[Part], store: &Store) -> Result<(), Error> {
    (0..).zip(parts).try_for_each(|(number, part)| walk.want_tree(number, &part.root))?;
    let mut buffer = Buffer::new(store);
    walk.nodes(|walk, number, _, node| {
        let (Node::Rows(rows), Some(part)) = (node, parts.get(number as usize)) else { return Ok(()) };
        let (family, account, batch) = (family(part)?, backup::account_of(part.prefix()), buffer.batch()?);
        for row in rows.iter().filter(|row| number != 0 || !is_membership_key(row.key)) {
            batch.put(family, [part.prefix(), row.key].concat(), row.value);
            if let Some((blob, at)) = row.blob.zip(account) {
                batch.add_blob_ref(BlobHash(blob), at.shard.0, 1);
                walk.want_blob(number, &blob)?;
            }
        }
        Ok(())
    })?;
    buffer.flush()
}

/// A blob that cannot be read is recorded as missing, so that reading its message fails.
fn write_blobs(walk: &mut Walk<'_>, store: &Store) -> Result<(), Error> {
    let commit = |batch: Batch| {
        let (done, wait) = std::sync::mpsc::channel();
        store.commit(batch, Vec::new(), move |result| drop(done.send(result)));
        wait.recv().unwrap_or(Err(estafette_storage::Error::Closed))
    };
    let (mut batch, mut bytes) = (Batch::new(), 0);
    walk.blobs(|id, item| {
        let hash = BlobHash(*id);
        // A copy, because a slice would keep its whole pack in memory.
        let stored = item.map(|item| NewBlob::with_hash(hash, vec![Bytes::copy_from_slice(item)]));
        batch.add_blob(stored.unwrap_or_else(|| NewBlob::absent(hash, None)));
        bytes += size_of::<NewBlob>() + item.map_or(0, Bytes::len);
        if bytes >= COMMIT_BYTES {
            bytes = 0;
            commit(std::mem::take(&mut batch))?;
        }
        Ok(())
    })?;
    Ok(commit(batch)?)
}

/// Removes the rows of a part that lacks some of them.
fn remove(store: &Store, part: &Part) -> Result<(), Error> {
    let mut buffer = Buffer::new(store);
    if let Some(at) = backup::account_of(part.prefix()) {
        for row in store.scan(Family::Row, part.range.clone(), Direction::Forward)? {
            let row = row?;
            if let Some(blob) = backup::blob_of(&row.key, &row.value) {
                buffer.batch()?.add_blob_ref(blob, at.shard.0, -1);
            }
        }
    }
    buffer.batch()?.delete_range(family(part)?, part.range.clone());
    buffer.flush()
}

/// Stands in for the state machines while their logs hold no command.
struct Inert;

impl Machine for Inert {
    fn apply(
        &mut self,
        _: &Context,
        _: &[u8],
        _: &[BlobHash],
        _: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        Err(MachineError::Inconsistent("a new log holds a command"))
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        Vec::new()
    }

    fn load(&mut self, _: &dyn Read) -> Result<(), MachineError> {
        Ok(())
    }
}

async fn start_logs(store: &Store, snapshots: PathBuf, groups: Vec<GroupId>) -> Result<(), Error> {
    let mut settings = estafette_raft::Settings::new(snapshots);
    settings.keep_entries = 0;
    let node = estafette_raft::Node::start(store.clone(), FIRST_NODE, settings)?;
    let mut result = Ok(());
    for id in groups {
        let purge = async {
            let group = node.open(id, Box::new(Inert)).await?;
            group.ready().await?;
            group.compact().await?;
            while group.status().purged.is_none() {
                tokio::time::sleep(PURGE_POLL_INTERVAL).await;
            }
            Ok(())
        };
        let late = Err(estafette_raft::Error::Interrupted { group: id });
        result = tokio::time::timeout(PURGE_TIMEOUT, purge).await.unwrap_or(late);
        if result.is_err() {
            break;
        }
    }
    node.shutdown().await;
    Ok(result?)
}
