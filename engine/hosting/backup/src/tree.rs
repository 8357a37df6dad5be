//! Saves the rows of a key range as a tree, and updates such a tree by reading only what has changed.
//!
//! Rows are cut into chunks after keys with a certain hash, and lists after such IDs, so a change of
//! one row yields one new chunk and one new list per level. The cache remembers the last key of each
//! chunk and list, by which an update finds those that no change touches.
//!
//! Invariant: a tree depends only on its rows. An update yields the same root as reading all of them.

use crate::Error;
use crate::cache::{Buffer, Cache, Outline};
use crate::format::{self, Id, LIST, Manifest, PARTS, Part, ROWS, Record, Scope, VERSION};
use crate::repository::{BACKUPS, Repository, is_continuous};
use crate::run::{Progress, Run};
use crate::source::{Keys, Snapshot};
use crate::writer::Writer;
use estafette_mailbox::backup::{Saved, saved_form};
use estafette_mailbox::cold::ColdEmail;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{BlobHash, Family};
use estafette_types::AccountId;
use std::collections::BTreeSet;

/// The average number of rows or parts in a chunk, and the size limit of its rows.
const CHUNK_ROWS: u32 = 32;
const CHUNK_MAX_BYTES: usize = 64 * 1024;
/// The average number of IDs in a list, and its limit.
const LIST_IDS: u8 = 32;
const LIST_IDS_MAX: usize = 1024;
/// The number of unreadable blobs after which only the first of each part is remembered.
const LOST_MAX: usize = 100;

/// Blobs that no node has intact, each with the name of its part. Every part that lacks a blob is named.
pub(crate) type Lost = Vec<(String, BlobHash)>;

/// A chunk or a list. It covers the keys after those of its predecessor.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Branch {
    /// 0 for a chunk.
    #[n(0)] level: usize,
    #[cbor(n(1), with = "as_bytes")] id: Id,
    /// Its last key, without the prefix of the part.
    #[cbor(n(2), with = "as_bytes")] last: Vec<u8>,
}

/// The branches that wait for their list, from the lowest level up.
type Levels = Vec<Vec<Branch>>;

/// The tree of a part, as far as it is not written yet.
pub(crate) struct Tree {
    part: Part,
    family: Family,
    chunk: Vec<u8>,
    blobs: Vec<Id>,
    /// The emails of the chunk whose blobs are in the cold tier.
    cold: Vec<ColdEmail>,
    levels: Levels,
}

impl Tree {
    /// Begins the tree of a part, whose root is ignored.
    pub(crate) fn new(part: Part) -> Result<Tree, Error> {
        let family = part.family().ok_or_else(|| Error::Newer(part.name.clone()))?;
        Ok(Tree { part, family, chunk: vec![ROWS], blobs: Vec::new(), cold: Vec::new(), levels: Vec::new() })
    }

    /// Whether the next row would begin a branch of this level.
    fn is_at_boundary(&self, level: usize) -> bool {
        self.chunk.len() == 1 && self.levels.iter().take(level).all(Vec::is_empty)
    }
}

/// The blob that a row keeps alive.
pub(crate) fn blob_of(family: Family, key: &[u8], value: &[u8]) -> Option<BlobHash> {
    match family {
        Family::Row => estafette_mailbox::backup::blob_of(key, value),
        Family::Queue => estafette_queue::backup::blob_of(key, value),
        _ => None,
    }
}

/// Converts a saved row for a copy that does without the cold tier; `None` if that has no such row.
pub(crate) fn local_value(family: Family, key: &[u8], value: &[u8]) -> Option<Vec<u8>> {
    match if family == Family::Row { saved_form(key, value) } else { Saved::Unchanged } {
        Saved::Unchanged => Some(value.to_vec()),
        Saved::Omitted => None,
        Saved::Local(local, _) => Some(local),
    }
}

/// Writes one backup.
pub(crate) struct Saver<'a> {
    repository: &'a Repository,
    progress: &'a Progress,
    writer: Writer<'a>,
    marks: Buffer,
    written_before: u64,
    /// The backups whose complete chunks are trusted.
    pub(crate) earlier: BTreeSet<String>,
    pub(crate) manifest: Manifest,
    pub(crate) lost: Lost,
}

impl<'a> Saver<'a> {
    pub(crate) fn new(run: &'a mut Run, manifest: Manifest) -> Saver<'a> {
        let repository = &run.repository;
        let progress = &run.progress;
        let marks = Buffer::new(&run.cache.store);
        let writer = Writer::new(repository, &mut run.cache);
        let written_before = repository.written_bytes();
        let (earlier, lost) = Default::default();
        Saver { repository, progress, writer, marks, written_before, earlier, manifest, lost }
    }

    /// Chooses the packs of the trees that follow.
    pub(crate) fn set_scope(&mut self, scope: Scope) -> Result<(), Error> {
        self.writer.set_scope(scope)
    }

    /// Waits until all items are durable. Another node writes the manifest.
    pub(crate) fn finish_packs(mut self) -> Result<Lost, Error> {
        self.writer.finish()?;
        self.marks.flush()?;
        Ok(self.lost)
    }

    /// Writes the table of contents, and then the manifest.
    pub(crate) fn commit(mut self, parts: Vec<Part>) -> Result<Lost, Error> {
        self.contents(&Vec::from_iter(&parts))?;
        self.write_manifest()
    }

    /// Writes the table of contents. It is a tree too, so that a change of one account adds little.
    pub(crate) fn contents(&mut self, parts: &[&Part]) -> Result<(), Error> {
        self.set_scope(None)?;
        let mut levels = Levels::new();
        for parts in parts.split_inclusive(|part| is_last(&part.range.start)) {
            let id = self.writer.node(&format::encode(PARTS, &parts))?;
            self.push(&mut levels, Branch { level: 0, id, last: Vec::new() })?;
        }
        self.manifest.parts = self.root(levels)?;
        Ok(())
    }

    /// Waits until all items are durable, and then writes the manifest.
    pub(crate) fn write_manifest(mut self) -> Result<Lost, Error> {
        if self.lost.is_empty() {
            self.set_complete(self.manifest.parts)?;
        }
        self.writer.finish()?;
        self.marks.flush()?;
        let duration_ms = self.repository.now_ms().saturating_sub(self.manifest.time_ms);
        let written_bytes = self.repository.written_bytes() - self.written_before;
        let manifest = Manifest { duration_ms, written_bytes, ..self.manifest };
        self.repository.confirm_lock()?;
        self.repository.write(&format!("{BACKUPS}/{}", manifest.id), &format::encode(VERSION, &manifest))?;
        let mut result = self.progress.lock();
        result.accounts = manifest.accounts;
        result.messages = manifest.messages;
        result.backup = Some(manifest.id);
        Ok(self.lost)
    }

    /// A continuous backup is deleted before anything could rely on it.
    fn set_complete(&mut self, id: Id) -> Result<(), Error> {
        if !is_continuous(&self.manifest.id) {
            Cache::set_complete(self.marks.batch()?, &id, self.writer.scope(), &self.manifest.id);
        }
        Ok(())
    }

    /// Saves the rows of an empty tree's range. Outside of `changes`, they are those of the tree `old`.
    pub(crate) fn update(
        &mut self,
        from: &Snapshot,
        mut tree: Tree,
        old: Option<Id>,
        changes: &[Keys],
    ) -> Result<Part, Error> {
        let mut rest = tree.part.range.clone();
        let old = old.filter(|_| changes.first() != Some(&rest));
        let mut pending =
            old.map_or(Ok(Vec::new()), |root| self.writer.cache.outline(Outline::Root, &root))?;
        pending.reverse();
        while let Some(branch) = pending.pop() {
            let end = [tree.part.prefix(), &branch.last, &[0]].concat();
            let change = changes.get(changes.partition_point(|change| change.end <= rest.start));
            if change.is_none_or(|change| change.start >= end) && tree.is_at_boundary(branch.level) {
                self.push(&mut tree.levels, branch)?;
            } else {
                let is_covered = change.is_some_and(|change| change.start <= rest.start && end <= change.end);
                if branch.level > 0 && !is_covered {
                    let children = self.writer.cache.outline(Outline::List, &branch.id)?;
                    if !children.is_empty() {
                        pending.extend(children.into_iter().rev());
                        continue;
                    }
                }
                self.scan(from, &mut tree, rest.start..end.clone())?;
            }
            rest.start = end;
        }
        self.scan(from, &mut tree, rest)?;
        self.finish(from, tree)
    }

    pub(crate) fn scan(&mut self, from: &Snapshot, tree: &mut Tree, range: Keys) -> Result<(), Error> {
        from.scan(tree.family, range, &mut |key, value| self.row(from, tree, key, value))
    }

    /// Adds the next row, with its full key.
    pub(crate) fn row(
        &mut self,
        from: &Snapshot,
        tree: &mut Tree,
        key: &[u8],
        value: &[u8],
    ) -> Result<(), Error> {
        let saved = if tree.family == Family::Row { saved_form(key, value) } else { Saved::Unchanged };
        // A restore of the cluster can use the places of cold mail. An image goes to another cluster, and
        // version 0.1.0 would restore the places without their packs.
        let names_packs = self.writer.scope().is_some();
        let (value, blob) = match &saved {
            Saved::Omitted if !names_packs => return Ok(()),
            Saved::Unchanged | Saved::Omitted => (value, blob_of(tree.family, key, value)),
            Saved::Local(local, email) => {
                tree.cold.push(*email);
                (if names_packs { value } else { local }, Some(email.blob))
            }
        };
        let blob = blob.map(|hash| hash.0);
        let key = key.get(tree.part.prefix().len()..).unwrap_or_default();
        Record { key, value, blob }.write(&mut tree.chunk);
        tree.blobs.extend(blob);
        if is_last(key) || tree.chunk.len() >= CHUNK_MAX_BYTES {
            let id = self.chunk(from, tree)?;
            self.push(&mut tree.levels, Branch { level: 0, id, last: key.to_vec() })?;
        }
        Ok(())
    }

    fn chunk(&mut self, from: &Snapshot, tree: &mut Tree) -> Result<Id, Error> {
        self.repository.tick()?;
        metrics::counter!("estafette_backup_scanned_bytes_total").increment(tree.chunk.len() as u64);
        let id = format::node_id(&tree.chunk);
        let has_blobs = !tree.blobs.is_empty();
        if !(has_blobs && self.writer.cache.is_complete(&id, self.writer.scope(), &self.earlier)?) {
            if has_blobs && self.blobs(from, tree)? {
                self.set_complete(id)?;
            }
            if !self.writer.has(&id)? {
                self.writer.add(id, true, &[&tree.chunk])?;
            }
        }
        tree.chunk.truncate(1);
        tree.blobs.clear();
        tree.cold.clear();
        Ok(id)
    }

    /// Stores those blobs that the repository lacks. Returns whether it has all of them now.
    fn blobs(&mut self, from: &Snapshot, tree: &Tree) -> Result<bool, Error> {
        let part = tree.part.name.as_str();
        let mut wanted = Vec::new();
        for id in &tree.blobs {
            if !wanted.contains(id) && !self.writer.has(id)? {
                wanted.push(*id);
            }
        }
        let mut add = |id, pieces: &[_]| self.writer.add(id, false, pieces);
        if let Some((account, _)) = tree.part.account {
            from.cold_blobs(AccountId(account), &tree.cold, &mut wanted, &mut add)?;
        }
        let lost = from.blobs(wanted, add)?;
        self.progress.lock().written_bytes = self.repository.written_bytes();
        for one in lost.iter().map(|hash| (part.to_owned(), *hash)) {
            let is_first = self.lost.last().is_none_or(|(last, _)| last != part);
            if is_first || (self.lost.len() < LOST_MAX && !self.lost.contains(&one)) {
                self.lost.push(one);
            }
        }
        Ok(lost.is_empty())
    }

    fn push(&mut self, levels: &mut Levels, branch: Branch) -> Result<(), Error> {
        let level = branch.level;
        let is_cut = branch.id[0].is_multiple_of(LIST_IDS);
        levels.resize(levels.len().max(level + 1), Vec::new());
        let Some(waiting) = levels.get_mut(level) else { return Ok(()) };
        waiting.push(branch);
        // A list has at least two IDs, so that each level is shorter than the one below it.
        if (waiting.len() < 2 || !is_cut) && waiting.len() < LIST_IDS_MAX {
            return Ok(());
        }
        let mut children = std::mem::take(waiting);
        let id = self.list(&Vec::from_iter(children.iter().map(|child| child.id)))?;
        Cache::set_outline(self.marks.batch()?, Outline::List, &id, &children);
        let last = children.pop().map(|child| child.last).unwrap_or_default();
        self.push(levels, Branch { level: level + 1, id, last })
    }

    fn list(&mut self, ids: &[Id]) -> Result<Id, Error> {
        self.writer.node(&[&[LIST], ids.as_flattened()].concat())
    }

    fn root(&mut self, levels: Levels) -> Result<Id, Error> {
        let mut root = None;
        for branches in levels {
            root = match Vec::from_iter(branches.iter().map(|branch| branch.id).chain(root)).as_slice() {
                [] => None,
                [only] => Some(*only),
                ids => Some(self.list(ids)?),
            };
        }
        root.map_or_else(|| self.list(&[]), Ok)
    }

    pub(crate) fn finish(&mut self, from: &Snapshot, mut tree: Tree) -> Result<Part, Error> {
        // Later rows would continue the last chunk and its lists, so an update cannot reuse those.
        let closed: Vec<Branch> = tree.levels.iter().rev().flatten().cloned().collect();
        if tree.chunk.len() > 1 || closed.is_empty() {
            let last = Branch { level: 0, id: self.chunk(from, &mut tree)?, last: Vec::new() };
            match tree.levels.first_mut() {
                Some(chunks) => chunks.push(last),
                None => tree.levels.push(vec![last]),
            }
        }
        let root = self.root(tree.levels)?;
        Cache::set_outline(self.marks.batch()?, Outline::Root, &root, &closed);
        Ok(Part { root, scope: self.writer.scope(), ..tree.part })
    }
}

/// Whether a chunk ends after this key.
fn is_last(key: &[u8]) -> bool {
    crc32c::crc32c(key).is_multiple_of(CHUNK_ROWS)
}
