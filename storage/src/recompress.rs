//! Rewrites stored blobs in their packed form, off the path of deliveries (decision 072).
//!
//! A pass scans `blob_ref` for referenced blobs without the marker that it leaves. It keeps no other
//! state, so it can be interrupted anywhere.
//!
//! Invariants:
//! - A blob is packed only after it has matched its hash, and a chunk only if unpacking restores it.
//! - The committer writes a chunk only if its blob is still stored there, so a pass cannot race with
//!   garbage collection.
//! - The store's format is raised before the first packed chunk is written.

use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use rocksdb::WriteBatch;

use crate::batch::Batch;
use crate::blob::{self, BlobHash, BlobState, Stored};
use crate::database::Database;
use crate::dictionaries::{self, Dictionary};
use crate::error::Error;
use crate::family::Family;
use crate::gc::{Referrers, within};
use crate::key::successor;
use crate::open;
use crate::packed::{self, Packer};
use crate::store::{Store, now_ms};
use crate::stored::Blob;

/// The number of blobs that one iterator scans. A long-lived one would keep old files from deletion.
const SCAN_BLOBS: usize = 4096;
/// The packed bytes that are collected before they are written, into blob files of their own. Files
/// that mixed them with new mail would turn mostly into garbage, and have to be rewritten.
const FILE_BYTES: usize = 24 << 20;
/// The size of one commit, which deliveries wait for.
const COMMIT_BYTES: usize = 1 << 20;

/// The fewest and the most messages from which a dictionary is trained.
const SAMPLES_MIN: usize = 500;
const SAMPLES_MAX: usize = 4000;
/// How much of the beginning of a message is a sample.
const SAMPLE_BYTES: u64 = 16 * 1024;
const DICTIONARY_MAX_BYTES: usize = 1 << 20;
/// A dictionary is at most this fraction of its samples.
const DICTIONARY_DIVISOR: usize = 16;
/// The age at which a dictionary gets a successor, because mail changes.
const DICTIONARY_LIFE_MS: u64 = 90 * 24 * 3600 * 1000;

/// How often a pass that waits for training checks whether it should stop.
const STOP_POLL_INTERVAL: Duration = Duration::from_millis(50);

/// The result of [`Store::recompress`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Recompressed {
    /// The number of blobs that were rewritten.
    pub blobs: u64,
    /// Their length in bytes.
    pub bytes: u64,
    /// The bytes that they take now.
    pub stored_bytes: u64,
}

/// A new value for one chunk.
#[derive(Clone, Debug)]
pub(crate) struct Rewrite {
    pub(crate) hash: BlobHash,
    pub(crate) stored: Stored,
    number: u32,
    pub(crate) value: Vec<u8>,
}

impl Rewrite {
    /// Appends the chunk to a write batch, and after the last chunk the marker.
    pub(crate) fn write(&self, database: &Database, out: &mut WriteBatch) {
        out.put_cf(
            database.handle(Family::Blob),
            blob::chunk_key(&self.stored.location, self.number),
            &self.value,
        );
        if self.is_last() {
            out.put_cf(database.handle(Family::BlobRef), blob::packed_key(&self.hash), blob::MARKER_VALUE);
        }
    }

    pub(crate) fn is_last(&self) -> bool {
        self.number + 1 == blob::chunks(self.stored.len)
    }
}

/// The stored, referenced blobs that `wanted` selects, in the order of their hashes.
struct Candidates<'a, F> {
    database: &'a Database,
    wanted: F,
    /// The key at which the scan continues; `None` at the end.
    next: Option<Vec<u8>>,
}

impl<'a, F: Fn(&Referrers) -> bool> Candidates<'a, F> {
    fn new(database: &'a Database, wanted: F) -> Self {
        Candidates { database, wanted, next: Some(Vec::new()) }
    }

    /// Scans the next [`SCAN_BLOBS`] blobs. Undecodable rows are left to the scrub.
    fn next_page(&mut self) -> Result<Option<Vec<(BlobHash, Stored)>>, Error> {
        let Some(start) = self.next.take() else { return Ok(None) };
        let mut options = within(start..Vec::new());
        options.fill_cache(false);
        let mut rows = self.database.db().raw_iterator_cf_opt(self.database.handle(Family::BlobRef), options);
        rows.seek_to_first();
        let mut found = Vec::new();
        for _ in 0..SCAN_BLOBS {
            let Some(hash) = rows.key().and_then(|key| key.first_chunk()).map(|hash| BlobHash(*hash)) else {
                self.next = None;
                break;
            };
            let (mut stored, mut referrers) = (None, Referrers::default());
            while let Some((rest, value)) =
                rows.item().and_then(|(key, value)| Some((key.strip_prefix(&hash.0)?, value)))
            {
                match rest {
                    [] => stored = BlobState::decode(&hash, value).and_then(BlobState::stored),
                    rest => drop(referrers.take(rest, value)),
                }
                rows.next();
            }
            let is_wanted = referrers.is_referenced() && (self.wanted)(&referrers);
            found.extend(stored.filter(|stored| is_wanted && stored.len > 0).map(|stored| (hash, stored)));
            self.next = Some(successor(&hash.0)).filter(|key| !key.is_empty());
        }
        rows.status().map_err(|error| self.database.read_error(Family::BlobRef, error))?;
        Ok(Some(found))
    }
}

/// One pass over the store.
struct Pass<'a> {
    store: &'a Store,
    packer: Packer,
    waiting: Vec<Rewrite>,
    waiting_bytes: usize,
    done: Recompressed,
}

impl Store {
    /// Packs the referenced blobs that have not changed hands since `before_ms`. It ends early once
    /// `should_stop` returns true or disk space is scarce. Damaged blobs are skipped and recorded
    /// ([`Store::damaged`]). This call blocks, and waits for a concurrent one.
    ///
    /// Older programs cannot open the store afterwards.
    ///
    /// # Errors
    /// [`Error::Damaged`] if the metadata cannot be read, [`Error::Io`], or an error of
    /// [`Store::commit`].
    pub fn recompress(&self, before_ms: u64, should_stop: &dyn Fn() -> bool) -> Result<Recompressed, Error> {
        let _only_pass = self.database().recompressing().lock();
        let should_stop = || should_stop() || self.space().is_scarce();
        // Every blob becomes a candidate for garbage collection when its log entry is applied.
        let is_due = |of: &Referrers| !of.is_packed && of.candidate_ms.is_none_or(|time| time <= before_ms);
        let (mut candidates, mut pass) = (Candidates::new(self.database(), is_due), None);
        while let Some(page) = candidates.next_page()?.filter(|_| !should_stop()) {
            for (hash, stored) in page.into_iter().take_while(|_| !should_stop()) {
                let pass = match &mut pass {
                    Some(pass) => pass,
                    None => pass.insert(Pass::begin(self, &should_stop)?),
                };
                match pass.add(hash, stored) {
                    Ok(()) | Err(Error::Missing { .. } | Error::Damaged { .. }) => {}
                    Err(error) => return Err(error),
                }
            }
        }
        let Some(mut pass) = pass else { return Ok(Recompressed::default()) };
        pass.write()?;
        Ok(pass.done)
    }

    fn uncached_blob(&self, hash: BlobHash, stored: Stored) -> Blob {
        Blob::at(self.database(), hash, stored.len, stored.location).uncached()
    }

    /// Trains a dictionary on the node's own mail. Returns `None` if there is too little of it.
    fn train(
        &self,
        previous: Option<&Dictionary>,
        should_stop: &dyn Fn() -> bool,
    ) -> Result<Option<Dictionary>, Error> {
        // A successor learns from the mail that has come since the last pass.
        let mut candidates =
            Candidates::new(self.database(), |of: &Referrers| previous.is_none() || !of.is_packed);
        let mut chosen = Vec::new();
        while let Some(page) = candidates.next_page()?.filter(|_| chosen.len() < SAMPLES_MAX) {
            chosen.extend(page);
        }
        if chosen.len() < SAMPLES_MIN {
            return Ok(None);
        }
        let (mut samples, mut sizes) = (Vec::new(), Vec::new());
        for (hash, stored) in chosen.into_iter().take(SAMPLES_MAX).take_while(|_| !should_stop()) {
            let beginning = self.uncached_blob(hash, stored).read(0..SAMPLE_BYTES).unwrap_or_default();
            if let Some(sample) = beginning.first().and_then(|beginning| packed::segments(beginning)) {
                sizes.push(sample.len());
                samples.extend(sample);
            }
        }
        let size = DICTIONARY_MAX_BYTES.min(samples.len() / DICTIONARY_DIVISOR);
        let Some(content) = train_unless_stopped(samples, sizes, size, should_stop) else { return Ok(None) };
        let id = previous.map_or(1, |previous| previous.id + 1);
        let (dictionary, mut out) = (Dictionary { id, trained_ms: now_ms(), content }, WriteBatch::default());
        dictionary.write(self.database(), &mut out);
        self.shared().write_unsynced(out)?;
        tracing::info!(id, bytes = dictionary.content.len(), "compression dictionary trained");
        Ok(Some(dictionary))
    }
}

/// Training takes seconds of CPU time, or minutes on a busy machine, and cannot be interrupted. It
/// therefore gets a thread that a shutdown can abandon. It fails if the samples have nothing in common,
/// and then no dictionary would help.
fn train_unless_stopped(
    samples: Vec<u8>,
    sizes: Vec<usize>,
    size: usize,
    should_stop: &dyn Fn() -> bool,
) -> Option<Vec<u8>> {
    let (sender, receiver) = mpsc::channel();
    let train = move || drop(sender.send(zstd::dict::from_continuous(&samples, &sizes, size)));
    std::thread::Builder::new().name("train".into()).spawn(train).ok()?;
    while !should_stop() {
        match receiver.recv_timeout(STOP_POLL_INTERVAL) {
            Err(RecvTimeoutError::Timeout) => {}
            trained => return trained.ok()?.ok(),
        }
    }
    None
}

impl<'a> Pass<'a> {
    fn begin(store: &'a Store, should_stop: &dyn Fn() -> bool) -> Result<Pass<'a>, Error> {
        open::raise_format(store.dir())?;
        let mut dictionary = Dictionary::newest(store.database())?;
        if dictionary.as_ref().is_none_or(|one| one.trained_ms.saturating_add(DICTIONARY_LIFE_MS) < now_ms())
        {
            dictionary = store.train(dictionary.as_ref(), should_stop)?.or(dictionary);
        }
        let packer = Packer::new(dictionary.as_ref().map(|one| (one.id, &one.content[..])));
        Ok(Pass { store, packer, waiting: Vec::new(), waiting_bytes: 0, done: Recompressed::default() })
    }

    fn add(&mut self, hash: BlobHash, stored: Stored) -> Result<(), Error> {
        let blob = self.store.uncached_blob(hash, stored);
        blob.verify()?;
        for number in 0..blob::chunks(stored.len) {
            let chunk = blob.chunk(number.into())?;
            let restores = |packed: &Vec<u8>| {
                let unpacked = dictionaries::unpack(self.store.database(), packed, chunk.len());
                unpacked.is_ok_and(|unpacked| unpacked.as_deref() == Some(&chunk[..]))
            };
            // A chunk that does not shrink is rewritten too, or it would keep its old file alive.
            let value = self.packer.pack(&chunk).filter(restores).unwrap_or_else(|| chunk.to_vec());
            self.done.stored_bytes += value.len() as u64;
            self.waiting_bytes += value.len() + size_of::<Rewrite>();
            self.waiting.push(Rewrite { hash, stored, number, value });
            if self.waiting_bytes >= FILE_BYTES {
                self.write()?;
            }
        }
        self.done.blobs += 1;
        self.done.bytes += stored.len;
        Ok(())
    }

    fn write(&mut self) -> Result<(), Error> {
        let (mut waiting, database) =
            (std::mem::take(&mut self.waiting).into_iter().peekable(), self.store.database());
        self.waiting_bytes = 0;
        if waiting.peek().is_none() || self.store.space().is_scarce() {
            return Ok(());
        }
        database.flush(Family::Blob)?;
        while waiting.peek().is_some() {
            let (mut batch, mut bytes) = (Batch::new(), 0);
            while let Some(rewrite) = waiting.next_if(|_| bytes < COMMIT_BYTES) {
                bytes += rewrite.value.len();
                batch.rewrites.push(rewrite);
            }
            self.store.commit_and_wait(batch)?;
            fail::fail_point!("storage::recompress");
        }
        Ok(database.flush(Family::Blob)?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stop_does_not_wait_for_training() {
        let samples: Vec<String> =
            (0..500).map(|n| format!("Subject: order {n}\r\n\r\nThank you for order {n}.")).collect();
        let train = |stop: bool| {
            train_unless_stopped(
                samples.concat().into_bytes(),
                samples.iter().map(String::len).collect(),
                1024,
                &|| stop,
            )
        };
        assert!(train(false).is_some());
        assert_eq!(train(true), None);
    }
}
