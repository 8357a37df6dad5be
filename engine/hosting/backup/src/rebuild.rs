//! Restores a whole backup into an empty data directory, as a standalone node.
//!
//! The store is built under another name and renamed last, so an interruption leaves no half-restored
//! node. The Raft logs start purged: a node that joins later must receive a snapshot, because no log
//! entry holds the restored rows.

use crate::Error;
use crate::cache::Buffer;
use crate::format::{Manifest, Node, Part};
use crate::order::is_future;
use crate::repository::LATEST;
use crate::run::{Run, require_format};
use crate::target::{sync_parent, unless};
use crate::tree::blob_of;
use crate::walk::Walk;
use bytes::Bytes;
use estafette_directory::{Directory, StoreRows, TransactionRows, awaits_data_row, is_membership_key};
use estafette_mailbox::AccountRef;
use estafette_mailbox::backup::{self, Reopening};
use estafette_node::FIRST_NODE;
use estafette_raft::GroupId;
use estafette_storage::{Batch, BlobHash, Direction, Family, NewBlob, Read, Store, now_ms};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

/// The size of the blobs in one commit.
const COMMIT_BYTES: usize = 8 << 20;

/// The options of a restore of everything.
#[derive(Clone, Debug)]
pub struct Rebuild {
    /// The data directory, which must hold no node.
    pub data: PathBuf,
    /// The ID of the backup. The default is the newest, even a continuous one.
    pub backup: Option<String>,
    /// Whether all mailboxes get a new UIDVALIDITY instead of a margin in their UIDs.
    pub new_uid_validity: bool,
    /// Whether to leave out damaged messages and accounts instead of failing.
    pub allow_missing: bool,
    /// The settings of the new store.
    pub storage: estafette_storage::Settings,
    /// The sealing key of the new node, which need not be that of an old one.
    pub sealing: estafette_node::Sealing,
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

    pub(crate) fn run(&self, run: &mut Run) -> Result<(), Error> {
        let manifest = run.select(self.backup.as_deref().or(Some(LATEST)))?;
        require_format(&manifest)?;
        if self.backup.as_deref().is_none_or(|id| id == LATEST) {
            report_later_dates(run, &manifest)?;
        }
        let unfinished = self.data.join("store.unfinished");
        let finished = self.data.join("store");
        let discard = || unless(ErrorKind::NotFound, std::fs::remove_dir_all(&unfinished));
        discard().map_err(Error::file(&unfinished))?;
        let honours_erasures = self.build(run, &manifest, &unfinished).inspect_err(|_| drop(discard()))?;
        self.sealing.install(&self.data, &manifest.data_key)?;
        estafette_node::bind_store(&unfinished, &manifest.data_key)?;
        std::fs::rename(&unfinished, &finished)
            .and_then(|()| sync_parent(&finished))
            .map_err(Error::file(&finished))?;
        if honours_erasures {
            Ok(())
        } else {
            run.conclude("the node was restored, but erased data may be back")
        }
    }

    /// Returns whether all erasures could be repeated.
    fn build(&self, run: &Run, manifest: &Manifest, folder: &Path) -> Result<bool, Error> {
        let parts = run.parts(manifest)?;
        let store = Store::open(folder, self.storage.clone())?;
        store.set_waiting(false);
        let mut walk = Walk::new(run);
        write_rows(&mut walk, &parts, &store)?;
        estafette_directory::require_known_format(&store)?;
        if estafette_directory::stored_format(&store) >= Some(estafette_record::format::FORMAT_V0_2) {
            store.enable_content_files();
        }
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
        let how = Reopening::new(manifest.time_ms, now_ms(), self.new_uid_validity);
        let how = crate::margins::reserve(run, how, manifest.time_ms.saturating_add(manifest.duration_ms))?;
        reopen(run, &store, how)?;
        let honours_erasures = crate::erasure::repeat(run, &store)?;
        let mut directory = Directory::load(&StoreRows(&store))?;
        let mut tx = store.transaction();
        let shards = directory.shards().to_vec();
        for id in directory.reset_webhooks(now_ms(), &mut TransactionRows(&mut tx))? {
            run.left_out(format!("webhook {id}"), "sends nothing until `estafette webhook rotate` is run");
        }
        if let Some(old) = directory.forget_cold_tier(&mut TransactionRows(&mut tx))? {
            run.left_out(
                format!("cold tier prefix {:016x}", old.id),
                "is no longer used; delete it from the bucket once the old cluster is gone for good",
            );
        }
        if let Some(version) = directory.restore_settings(now_ms(), &mut TransactionRows(&mut tx))? {
            run.left_out(
                "scheduled backups and DNS updates",
                format!(
                    "are switched off, because the old cluster may still be running; \
                     `estafette config revert {version}` switches them on"
                ),
            );
        }
        for (name, note) in directory.stop_moves(&mut TransactionRows(&mut tx))? {
            run.left_out(name, note);
        }
        store.apply(tx)?;
        for shard in &shards {
            run.progress.lock().held_queued +=
                estafette_queue::backup::hold_all(&store, *shard, manifest.time_ms)?;
        }
        let groups = shards.iter().map(|shard| GroupId::shard(shard.0));
        for group in groups.chain([GroupId::CONTROL, GroupId::SHARED_STATE]) {
            estafette_raft::recovery::start_log(&store, group, FIRST_NODE, 0)?;
        }
        store.flush()?;
        Ok(honours_erasures)
    }
}

/// Names the backups that an operator who goes by the dates would have chosen instead of `newest`.
fn report_later_dates(run: &Run, newest: &Manifest) -> Result<(), Error> {
    let all = run.repository.backups()?;
    for found in all.iter().filter(|found| is_future(found.summary.time_ms, newest.time_ms)) {
        run.left_out(&found.summary.id, "was not used: its date is later, but its state is not");
    }
    Ok(())
}

/// Moves all IDs past those that may have been assigned after the backup.
fn reopen(run: &Run, store: &Store, how: Reopening) -> Result<(), Error> {
    let directory = Directory::load(&StoreRows(store))?;
    for account in directory.kept_accounts() {
        let Some(at) = account.shard.map(|shard| AccountRef { shard, account: account.id }) else { continue };
        let row = estafette_mailbox::read::account(store, at)?;
        let mut tx = store.transaction();
        if directory.awaits_data(at.account) {
            if row.is_none() {
                run.problem(directory.address_or_username(&account), "still awaits its data");
                continue;
            }
            tx.delete(Family::Directory, awaits_data_row(at.account).0);
        }
        backup::reopen(&mut tx, at, how)?;
        store.apply(tx)?;
        let mut result = run.progress.lock();
        result.accounts += u64::from(row.is_some());
        result.messages += row.map_or(0, |row| row.messages);
    }
    let mut tx = store.transaction();
    directory.advance_ids(how.age_ms(), &mut TransactionRows(&mut tx))?;
    Ok(store.apply(tx)?)
}

/// The shard in which the blobs of a part are counted. The keys of mailboxes and queues begin with it.
pub(crate) fn scope(part: &Part) -> Option<u32> {
    part.range.start.first_chunk().copied().map(u32::from_be_bytes)
}

fn family(part: &Part) -> Result<Family, Error> {
    part.family().ok_or_else(|| Error::Newer(part.name.clone()))
}

pub(crate) fn write_rows(walk: &mut Walk<'_>, parts: &[Part], store: &Store) -> Result<(), Error> {
    (0..).zip(parts).try_for_each(|(number, part)| walk.want_tree(number, &part.root))?;
    let mut buffer = Buffer::new(store);
    walk.nodes(|walk, number, _, node| {
        let (Node::Rows(rows), Some(part)) = (node, parts.get(number as usize)) else { return Ok(()) };
        let family = family(part)?;
        let batch = buffer.batch()?;
        let is_directory = family == Family::Directory && part.range == estafette_directory::key_range();
        for row in rows.iter().filter(|row| !is_directory || !is_membership_key(row.key)) {
            batch.put(family, [part.prefix(), row.key].concat(), row.value);
            if let Some((blob, shard)) = row.blob.zip(scope(part)) {
                batch.add_blob_ref(BlobHash(blob), shard, 1);
                walk.want_blob(number, &blob)?;
            }
        }
        Ok(())
    })?;
    buffer.flush()
}

/// A blob that cannot be read is recorded as missing, so that reading its message fails.
pub(crate) fn write_blobs(walk: &mut Walk<'_>, store: &Store) -> Result<(), Error> {
    let mut batch = Batch::new();
    let mut bytes = 0;
    walk.blobs(|id, item| {
        let hash = BlobHash(*id);
        // A copy, because a slice would keep its whole pack in memory.
        let stored = item.map(|item| NewBlob::with_hash(hash, vec![Bytes::copy_from_slice(item)]));
        batch.add_blob(stored.unwrap_or_else(|| NewBlob::absent(hash, None)));
        bytes += size_of::<NewBlob>() + item.map_or(0, Bytes::len);
        if bytes >= COMMIT_BYTES {
            bytes = 0;
            store.commit_and_wait(std::mem::take(&mut batch))?;
        }
        Ok(())
    })?;
    Ok(store.commit_and_wait(batch)?)
}

/// Removes the rows of a part that lacks some of them.
pub(crate) fn remove(store: &Store, part: &Part) -> Result<(), Error> {
    let mut buffer = Buffer::new(store);
    if let Some(shard) = scope(part) {
        for row in store.scan(family(part)?, part.range.clone(), Direction::Forward)? {
            let row = row?;
            if let Some(blob) = blob_of(family(part)?, &row.key, &row.value) {
                buffer.batch()?.add_blob_ref(blob, shard, -1);
            }
        }
    }
    buffer.batch()?.delete_range(family(part)?, part.range.clone());
    buffer.flush()
}
