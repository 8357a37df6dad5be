//! Takes a backup.
//!
//! The snapshots of all shards are taken first, while no account changes its shard, so the backup has
//! each account exactly once. Rows are cut into chunks after keys with a certain hash, and lists
//! after such IDs, so a change of one row yields one new chunk and one new list per level.

use crate::Error;
use crate::cache::{Buffer, Cache};
use crate::format::{self, Id, LIST, Manifest, PARTS, Part, ROWS, Record, VERSION};
use crate::repository::{BACKUPS, Repository};
use crate::run::{Progress, Run, random};
use crate::source::{Live, Snapshot};
use crate::writer::Writer;
use estafette_directory::{Account, Directory, StoreRows};
use estafette_mailbox::{AccountRef, backup};
use estafette_raft::{GroupId, Machine};
use estafette_storage::{BlobHash, Family, now_ms};
use estafette_types::ShardId;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::{Duration, UNIX_EPOCH};

/// The average number of rows in a chunk, and its size limit.
const CHUNK_ROWS: u32 = 32;
const CHUNK_MAX_BYTES: usize = 64 * 1024;
/// The average number of IDs in a list, and its limit.
const LIST_IDS: u8 = 32;
const LIST_IDS_MAX: usize = 1024;
/// The number of attempts to find a moment at which no shard move starts or ends.
const ATTEMPTS_MAX: usize = 50;
/// The number of unreadable blobs that are remembered for the result.
const LOST_MAX: usize = 100;

/// The whole cluster at one moment.
struct Moment {
    directory: Directory,
    own: Snapshot,
    shards: Vec<(ShardId, Snapshot)>,
}

fn moment(live: &Live) -> Result<Moment, Error> {
    let peers = live.mail.peers();
    let placement = |directory: &Directory| {
        (
            directory.shards().to_vec(),
            directory.last_shard_move(),
            Vec::from_iter(directory.shard_moves().copied()),
        )
    };
    for _ in 0..ATTEMPTS_MAX {
        live.wait(peers.directory_barrier())?;
        let (view, before) = (live.mail.store().view(), placement(&peers.directory().read()));
        let shards = before.0.iter().map(|shard| Ok((*shard, live.snapshot(*shard)?)));
        let shards = shards.collect::<Result<Vec<_>, Error>>()?;
        live.wait(peers.directory_barrier())?;
        if before != placement(&peers.directory().read())
            || estafette_raft::is_installing(&view, GroupId::CONTROL)?
        {
            continue;
        }
        let directory = Directory::load(&StoreRows(&view))?;
        if before == placement(&directory) && !estafette_raft::is_installing(&view, GroupId::SHARED_STATE)? {
            return Ok(Moment { directory, own: live.hold(view)?, shards });
        }
    }
    Err(Error::Invalid("accounts are moving between shards without a pause; try again".to_owned()))
}

/// The tree of a part, as far as it is not written yet.
struct Tree {
    part: Part,
    chunk: Vec<u8>,
    blobs: Vec<Id>,
    /// The IDs that wait for their list, from the lowest level up.
    levels: Vec<Vec<Id>>,
}

impl Tree {
    fn new(name: String, family: Family, range: Range<Vec<u8>>, account: Option<&Account>) -> Tree {
        let account = account.map(|account| (account.id.0, account.created_ms));
        let part = Part { name, family: family.name().to_owned(), range, account, root: Id::default() };
        Tree { part, chunk: vec![ROWS], blobs: Vec::new(), levels: Vec::new() }
    }
}

struct Saver<'a> {
    repository: &'a Repository,
    progress: &'a Progress,
    writer: Writer<'a>,
    marks: Buffer,
    earlier: BTreeSet<Vec<u8>>,
    manifest: Manifest,
    parts: Vec<Part>,
    lost: Vec<(String, BlobHash)>,
}

pub(crate) fn create(run: &mut Run, live: &Live, scheduled: bool) -> Result<(), Error> {
    let _lock = run.lock(false)?;
    let readable = run.repository.backups()?.into_iter().filter_map(|found| found.manifest.ok());
    let earlier = readable.map(|manifest| manifest.id.into_bytes()).collect();
    let time_ms = now_ms();
    let Moment { directory, own, shards } = moment(live)?;
    let time = humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_millis(time_ms)).to_string();
    let id = format!("{}-{}", time.replace(['-', ':'], ""), hex::encode(random::<3>()?));
    let store_format = estafette_storage::FORMAT.into();
    let manifest = Manifest { id, time_ms, scheduled, store_format, ..Manifest::default() };
    let (repository, progress, marks) = (&run.repository, &run.progress, Buffer::new(&run.cache.store));
    let (writer, parts, lost) = (Writer::new(repository, &mut run.cache), Vec::new(), Vec::new());
    let mut saver = Saver { repository, progress, writer, marks, earlier, manifest, parts, lost };
    saver.range(&own, "the directory", Family::Directory, estafette_directory::key_range())?;
    saver.range(&own, "the shared state", Family::SharedState, Vec::new()..Vec::new())?;
    drop(own);
    for (shard, snapshot) in shards {
        for (family, range) in live.mail.shard_machine(shard).ranges() {
            match family {
                Family::Row => saver.accounts(&snapshot, &directory, range)?,
                // By the time of a restore, the queued mail has been delivered or returned.
                Family::Queue => {}
                _ => saver.range(&snapshot, &format!("the records of shard {shard}"), family, range)?,
            }
        }
    }
    for (part, blob) in saver.commit()? {
        run.problem(part, format!("message {blob} is damaged or missing on every node"));
    }
    run.conclude("the backup was saved, but lacks messages that cannot be read")
}

impl Saver<'_> {
    fn commit(mut self) -> Result<Vec<(String, BlobHash)>, Error> {
        let parts = self.writer.node(&format::encode(PARTS, &self.parts))?;
        self.writer.finish()?;
        self.marks.flush()?;
        let duration_ms = now_ms().saturating_sub(self.manifest.time_ms);
        let manifest =
            Manifest { parts, duration_ms, written_bytes: self.repository.written_bytes(), ..self.manifest };
        self.repository.write(&format!("{BACKUPS}/{}", manifest.id), &format::encode(VERSION, &manifest))?;
        self.progress.lock().backup = Some(manifest.id);
        Ok(self.lost)
    }

    fn range(
        &mut self,
        from: &Snapshot,
        name: &str,
        family: Family,
        range: Range<Vec<u8>>,
    ) -> Result<(), Error> {
        let mut tree = Tree::new(name.to_owned(), family, range.clone(), None);
        from.scan(family, range, &mut |key, value| {
            self.row(from, &mut tree, Record { key, value, blob: None })
        })?;
        self.finish(from, tree)
    }

    /// Saves each account that the directory places in this shard as a part of its own.
    fn accounts(
        &mut self,
        from: &Snapshot,
        directory: &Directory,
        range: Range<Vec<u8>>,
    ) -> Result<(), Error> {
        let (mut current, mut tree) = (None, None);
        from.scan(Family::Row, range, &mut |key, value| {
            let at = backup::account_of(key);
            if at != current {
                tree.take().map_or(Ok(()), |tree| self.finish(from, tree))?;
                (current, tree) = (at, at.and_then(|at| self.begin_account(directory, at, key, value)));
            }
            let Some(tree) = &mut tree else { return Ok(()) };
            let blob = backup::blob_of(key, value).map(|hash| hash.0);
            let key = key.get(tree.part.prefix().len()..).unwrap_or_default();
            self.row(from, tree, Record { key, value, blob })
        })?;
        tree.map_or(Ok(()), |tree| self.finish(from, tree))
    }

    fn begin_account(
        &mut self,
        directory: &Directory,
        at: AccountRef,
        key: &[u8],
        value: &[u8],
    ) -> Option<Tree> {
        let account = directory.kept_account(at.account).filter(|account| account.shard == Some(at.shard))?;
        let row = backup::complete_account(key, value)?;
        self.manifest.accounts += 1;
        self.manifest.messages += row.messages;
        self.manifest.bytes += row.bytes;
        let address = directory.primary_address(account);
        let name = address.map_or_else(|| account.username.to_string(), |address| address.to_string());
        Some(Tree::new(name, Family::Row, backup::account_range(at), Some(account)))
    }

    fn row(&mut self, from: &Snapshot, tree: &mut Tree, record: Record<'_>) -> Result<(), Error> {
        record.write(&mut tree.chunk);
        tree.blobs.extend(record.blob);
        let is_last = crc32c::crc32c(record.key).is_multiple_of(CHUNK_ROWS);
        if is_last || tree.chunk.len() >= CHUNK_MAX_BYTES { self.chunk(from, tree) } else { Ok(()) }
    }

    fn chunk(&mut self, from: &Snapshot, tree: &mut Tree) -> Result<(), Error> {
        self.repository.tick()?;
        let id = format::node_id(&tree.chunk);
        let has_blobs = !tree.blobs.is_empty();
        if !(has_blobs && self.writer.cache.is_complete(&id, &self.earlier)?) {
            if has_blobs && self.blobs(from, tree)? {
                Cache::set_complete(self.marks.batch()?, &id, &self.manifest.id);
            }
            if !self.writer.has(&id)? {
                self.writer.add(id, true, &[&tree.chunk])?;
            }
        }
        tree.chunk.truncate(1);
        tree.blobs.clear();
        self.list(&mut tree.levels, 0, id)
    }

    /// Stores the blobs of the chunk that the repository lacks. Returns whether it has all of them now.
    fn blobs(&mut self, from: &Snapshot, tree: &Tree) -> Result<bool, Error> {
        let mut wanted = Vec::new();
        for id in &tree.blobs {
            if !wanted.contains(id) && !self.writer.has(id)? {
                wanted.push(*id);
            }
        }
        let lost = from.blobs(wanted, |id, pieces| self.writer.add(id, false, pieces))?;
        self.progress.lock().written_bytes = self.repository.written_bytes();
        let room = LOST_MAX.saturating_sub(self.lost.len());
        self.lost.extend(lost.iter().take(room).map(|hash| (tree.part.name.clone(), *hash)));
        Ok(lost.is_empty())
    }

    fn list(&mut self, levels: &mut Vec<Vec<Id>>, level: usize, id: Id) -> Result<(), Error> {
        levels.resize(levels.len().max(level + 1), Vec::new());
        let Some(ids) = levels.get_mut(level) else { return Ok(()) };
        ids.push(id);
        // A list has at least two IDs, so that each level is shorter than the one below it.
        if (ids.len() < 2 || !id[0].is_multiple_of(LIST_IDS)) && ids.len() < LIST_IDS_MAX {
            return Ok(());
        }
        let id = self.writer.node(&[&[LIST], std::mem::take(ids).as_flattened()].concat())?;
        self.list(levels, level + 1, id)
    }

    fn finish(&mut self, from: &Snapshot, mut tree: Tree) -> Result<(), Error> {
        if tree.chunk.len() > 1 || tree.levels.is_empty() {
            self.chunk(from, &mut tree)?;
        }
        let mut root = None;
        for mut ids in tree.levels {
            ids.extend(root);
            root = match ids.as_slice() {
                [] => None,
                [only] => Some(*only),
                ids => Some(self.writer.node(&[&[LIST], ids.as_flattened()].concat())?),
            };
        }
        self.parts.extend(root.map(|root| Part { root, ..tree.part }));
        let mut result = self.progress.lock();
        (result.accounts, result.messages) = (self.manifest.accounts, self.manifest.messages);
        Ok(())
    }
}
