//! Restores a backup into an empty data directory, which becomes the first node of a new cluster.
//!
//! The directory always comes first. For a number of nodes, it gets the order by which the running cluster
//! [does the rest](crate::cluster_restore). Otherwise all shards follow at once, and the node is complete.
//!
//! The store is built under another name and renamed last, so an interruption leaves no half-restored
//! node. The Raft logs start purged: a node that joins later must receive a snapshot, because no log
//! entry holds the restored rows.

use crate::cache::Buffer;
use crate::cluster_restore::{Access, Order};
use crate::format::{Manifest, Node, Part};
use crate::order::is_future;
use crate::repository::LATEST;
use crate::run::{Run, require_format};
use crate::target::{sync_parent, unless};
use crate::tree::{blob_of, local_value};
use crate::walk::Walk;
use crate::{Error, pin};
use bytes::Bytes;
use estafette_directory::{
    Actor, At, Change, Command, DataKey, Directory, Origin, StoreRows, TransactionRows, awaits_data_row,
    is_membership_key,
};
use estafette_mailbox::AccountRef;
use estafette_mailbox::backup::{self, Reopening};
use estafette_node::FIRST_NODE;
use estafette_raft::GroupId;
use estafette_record::format::FORMAT_V0_2;
use estafette_storage::{Batch, BlobHash, Direction, Family, NewBlob, Read, Store, now_ms};
use estafette_types::ShardId;
use std::collections::BTreeSet;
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
    /// The number of nodes that fill themselves while they serve; `None` to restore all mail now.
    pub nodes: Option<u32>,
    /// The settings of the new store.
    pub storage: estafette_storage::Settings,
    /// The sealing key of the new node, which need not be that of an old one.
    pub sealing: estafette_node::Sealing,
}

/// Checks that the settings of the new cluster lead to the cold packs of a restored directory, whose key is
/// given. The error says why they do not.
pub type FindColdPacks<'a> = &'a dyn Fn(&Directory, &DataKey) -> Result<(), String>;

/// The way to the mail that an offline restore leaves to the cluster.
pub(crate) struct Sources<'a> {
    pub(crate) access: Access,
    pub(crate) find_cold_packs: FindColdPacks<'a>,
}

/// How [`write_rows`] treats the messages of the rows.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Messages {
    /// All become local, and the walk reads them next.
    Now,
    /// The caller counts the references. Cold mail stays in its packs if `keeps_cold`.
    Later { keeps_cold: bool },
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

    pub(crate) fn run(&self, run: &mut Run, sources: &Sources<'_>) -> Result<(), Error> {
        if self.nodes.is_some() {
            run.cache.only_shards = Some(BTreeSet::new());
        }
        let manifest = run.select(self.backup.as_deref().or(Some(LATEST)))?;
        require_format(&manifest)?;
        let pin = self.nodes.and_then(|_| pin::add(run, &manifest));
        let result = self.install(run, &manifest, sources, pin.clone());
        if let Some(pin) = pin.filter(|_| !self.data.join("store").exists()) {
            pin::remove(&run.repository, &pin);
        }
        result
    }

    fn install(
        &self,
        run: &Run,
        manifest: &Manifest,
        sources: &Sources<'_>,
        pin: Option<String>,
    ) -> Result<(), Error> {
        if self.backup.as_deref().is_none_or(|id| id == LATEST) {
            report_later_dates(run, manifest)?;
        }
        let unfinished = self.data.join("store.unfinished");
        let finished = self.data.join("store");
        let discard = || unless(ErrorKind::NotFound, std::fs::remove_dir_all(&unfinished));
        discard().map_err(Error::file(&unfinished))?;
        let built = self.build(run, manifest, sources, pin, &unfinished);
        let honours_decisions = built.inspect_err(|_| drop(discard()))?;
        self.sealing.install(&self.data, &manifest.data_key)?;
        estafette_node::bind_store(&unfinished, &manifest.data_key)?;
        std::fs::rename(&unfinished, &finished)
            .and_then(|()| sync_parent(&finished))
            .map_err(Error::file(&finished))?;
        if honours_decisions {
            Ok(())
        } else {
            run.conclude("the node was restored, but erased data may be back, or a legal hold may be missing")
        }
    }

    /// Returns whether all erasures and legal holds could be repeated.
    fn build(
        &self,
        run: &Run,
        manifest: &Manifest,
        sources: &Sources<'_>,
        pin: Option<String>,
        folder: &Path,
    ) -> Result<bool, Error> {
        let store = Store::open(folder, self.storage.clone())?;
        store.set_waiting(false);
        self.write_parts(run, manifest, &store)?;
        let how = Reopening::new(manifest.oldest_ms(), now_ms(), self.new_uid_validity);
        let how = crate::margins::reserve(run, how, manifest.time_ms.saturating_add(manifest.duration_ms))?;
        for (shard, state) in crate::carry::describe(manifest) {
            run.left_out(shard, state);
        }
        if self.nodes.is_none() {
            reopen(run, &store, manifest, how)?;
        }
        let mut tx = store.transaction();
        Directory::load(&StoreRows(&store))?.advance_ids(how.age_ms(), &mut TransactionRows(&mut tx))?;
        store.apply(tx)?;
        let honours_erasures = crate::erasure::repeat(run, &store)?;
        let honours_legal_holds = crate::legal_holds::repeat(run, &store)?;
        let mut directory = Directory::load(&StoreRows(&store))?;
        let mut tx = store.transaction();
        let rows = &mut TransactionRows(&mut tx);
        directory.reset_shard_groups(rows)?;
        let keeps_cold = self.settle_cold_tier(run, manifest, sources, &mut directory, rows)?;
        // The order must not be sealed with a version of the key that has been replaced.
        if let Some(version) = directory.active_key_version() {
            manifest.data_key.activate(version);
        }
        let restore = self.nodes.map(|nodes| {
            let order = Order::new(sources.access.clone(), manifest.clone(), how, pin, keeps_cold);
            order.record(nodes, self.allow_missing)
        });
        let mut groups = vec![GroupId::CONTROL, GroupId::SHARED_STATE];
        if restore.is_some() {
            activate_format(&mut directory, rows)?;
            let mut result = run.progress.lock();
            result.accounts = manifest.accounts;
            result.messages = manifest.messages;
        } else {
            groups.extend(directory.groups_of_shards());
        }
        directory.set_cluster_restore(restore, rows)?;
        stop_outside_effects(run, directory, rows)?;
        store.apply(tx)?;
        for group in groups {
            if let Some(shard) = group.shard_number().map(ShardId) {
                run.progress.lock().held_queued +=
                    estafette_queue::backup::hold_all(&store, shard, manifest.oldest_ms())?;
            }
            estafette_raft::recovery::start_log(&store, group, FIRST_NODE, 0)?;
        }
        store.flush()?;
        Ok(honours_erasures && honours_legal_holds)
    }

    /// Writes the directory and the shared state, and also the shards unless the cluster does that.
    fn write_parts(&self, run: &Run, manifest: &Manifest, store: &Store) -> Result<(), Error> {
        let mut parts = run.parts(manifest)?;
        if self.nodes.is_some() {
            parts.retain(is_common);
        }
        let mut walk = Walk::new(run);
        write_rows(&mut walk, &parts, store, Messages::Now)?;
        estafette_directory::require_known_format(store)?;
        if estafette_directory::stored_format(store) >= Some(FORMAT_V0_2) {
            store.enable_content_files();
        }
        if self.allow_missing || walk.broken.is_empty() {
            write_blobs(&mut walk, store)?;
        }
        walk.report(&parts);
        if walk.broken.contains(&0) {
            return Err(Error::Problems(
                "the directory in this backup is damaged; choose another".to_owned(),
            ));
        }
        for part in walk.broken.iter().filter_map(|part| parts.get(*part as usize)) {
            remove(store, part)?;
            run.problem(&part.name, "cannot be restored");
        }
        if self.allow_missing {
            return Ok(());
        }
        run.conclude("the backup is damaged and nothing was restored; choose another, or use --allow-missing")
    }

    /// Lets the new cluster borrow the cold packs or forget them. Returns whether it borrows them.
    fn settle_cold_tier(
        &self,
        run: &Run,
        manifest: &Manifest,
        sources: &Sources<'_>,
        directory: &mut Directory,
        rows: &mut TransactionRows<'_>,
    ) -> Result<bool, Error> {
        let Some(record) = directory.cold_tier() else { return Ok(false) };
        let name = format!("cold tier prefix {:016x}", record.id);
        // A backup in the format of version 0.1.0 does not name the packs.
        if self.nodes.is_some() && !record.is_recalled && directory.format() >= FORMAT_V0_2 {
            match (sources.find_cold_packs)(directory, &manifest.data_key) {
                Ok(()) => {
                    directory.borrow_cold_tier(now_ms(), rows)?;
                    run.left_out(name, "is only read until `estafette cold-tier take-over` is run");
                    return Ok(true);
                }
                Err(reason) => run.left_out("old mail", format!("comes from the repository: {reason}")),
            }
        }
        directory.forget_cold_tier(rows)?;
        run.left_out(
            name,
            "is no longer used; delete it from the bucket once the old cluster is gone for good",
        );
        Ok(false)
    }
}

/// The order of a restore needs the format of this version, which a new cluster can have at once.
fn activate_format(directory: &mut Directory, rows: &mut TransactionRows<'_>) -> Result<(), Error> {
    if directory.format() >= FORMAT_V0_2 {
        return Ok(());
    }
    let change = Change::ActivateFormat { format: FORMAT_V0_2 };
    let command = Command { actor: Actor::System, origin: Origin::Internal, change };
    let applied = directory.apply(&At { time_ms: now_ms(), ..At::default() }, &command, rows)?;
    Ok(applied.map(drop).map_err(estafette_node::Error::from)?)
}

/// Switches off what would disturb others if the old cluster is still running, as during a drill.
fn stop_outside_effects(
    run: &Run,
    mut directory: Directory,
    rows: &mut TransactionRows<'_>,
) -> Result<(), Error> {
    for id in directory.reset_webhooks(now_ms(), rows)? {
        run.left_out(format!("webhook {id}"), "sends nothing until `estafette webhook rotate` is run");
    }
    if let Some(version) = directory.restore_settings(now_ms(), rows)? {
        run.left_out(
            "scheduled backups and DNS updates",
            format!(
                "are switched off, because the old cluster may still be running; \
                 `estafette config revert {version}` switches them on"
            ),
        );
    }
    for (name, note) in directory.stop_moves(rows)? {
        run.left_out(name, note);
    }
    Ok(())
}

/// Names the backups that an operator who goes by the dates would have chosen instead of `newest`.
fn report_later_dates(run: &Run, newest: &Manifest) -> Result<(), Error> {
    let all = run.repository.backups()?;
    for found in all.iter().filter(|found| is_future(found.summary.time_ms, newest.time_ms)) {
        run.left_out(&found.summary.id, "was not used: its date is later, but its state is not");
    }
    Ok(())
}

/// Moves the IDs of all mailboxes past those that may have been assigned after the backup.
fn reopen(run: &Run, store: &Store, manifest: &Manifest, how: Reopening) -> Result<(), Error> {
    let directory = Directory::load(&StoreRows(store))?;
    for account in directory.kept_accounts() {
        let Some(at) = account.shard.map(|shard| AccountRef { shard, account: account.id }) else { continue };
        let row = estafette_mailbox::read::account(store, at)?;
        let mut tx = store.transaction();
        if row.is_none() && manifest.time_of(at.shard).is_none() {
            let (mark, value) = awaits_data_row(at.account);
            tx.put(Family::Directory, mark, value);
            store.apply(tx)?;
            run.problem(
                directory.address_or_username(&account),
                "awaits its data, because its shard is in no backup",
            );
            continue;
        }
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
    Ok(())
}

/// The shard in which the blobs of a part are counted. The keys of mailboxes and queues begin with it.
pub(crate) fn scope(part: &Part) -> Option<u32> {
    part.range.start.first_chunk().copied().map(u32::from_be_bytes)
}

/// Whether a part is the directory or the shared state.
fn is_common(part: &Part) -> bool {
    let is_directory =
        part.family() == Some(Family::Directory) && part.range == estafette_directory::key_range();
    is_directory || part.family() == Some(Family::SharedState)
}

fn family(part: &Part) -> Result<Family, Error> {
    part.family().ok_or_else(|| Error::Newer(part.name.clone()))
}

pub(crate) fn write_rows(
    walk: &mut Walk<'_>,
    parts: &[Part],
    store: &Store,
    messages: Messages,
) -> Result<(), Error> {
    (0..).zip(parts).try_for_each(|(number, part)| walk.want_tree(number, &part.root))?;
    let mut buffer = Buffer::new(store);
    walk.nodes(|walk, number, _, node| {
        let (Node::Rows(rows), Some(part)) = (node, parts.get(number as usize)) else { return Ok(()) };
        let family = family(part)?;
        let batch = buffer.batch()?;
        let is_directory = family == Family::Directory && part.range == estafette_directory::key_range();
        for row in rows.iter().filter(|row| !is_directory || !is_membership_key(row.key)) {
            let key = [part.prefix(), row.key].concat();
            let value = match messages {
                Messages::Later { keeps_cold: true } => Some(row.value.to_vec()),
                _ => local_value(family, &key, row.value),
            };
            let Some(value) = value else { continue };
            batch.put(family, key, value);
            if let Some((blob, shard)) = row.blob.zip(scope(part)).filter(|_| messages == Messages::Now) {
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
