//! Tests of the whole store, with real files.

mod blobs;
mod check;
mod content;
mod damage;
mod fixtures;
mod kill;
mod missing;
mod packing;
mod references;
mod repair;
mod rows;
mod spooled;

use std::path::{Path, PathBuf};
use std::sync::mpsc;
use std::time::Duration;

use crate::blob::{Location, chunk_key};
use crate::content::extent_key;
use crate::{Batch, BlobHash, Error, Family, Mark, NewBlob, Settings, Store};

/// Returns settings with a small cache and no GC grace period.
fn settings() -> Settings {
    Settings { cache_bytes: 8 << 20, min_free_bytes: 0, gc_grace: Duration::ZERO, ..Settings::default() }
}

fn open(dir: &Path) -> Store {
    let store = open_without_files(dir);
    store.enable_content_files();
    store
}

/// Opens a store that keeps its chunks in RocksDB like version 0.1.0, unless it has content files already.
fn open_without_files(dir: &Path) -> Store {
    Store::open(dir, settings()).unwrap()
}

/// Lists the content files of a store, sorted by their numbers.
fn content_files(dir: &Path) -> Vec<PathBuf> {
    let files = std::fs::read_dir(dir.join("content")).into_iter().flatten();
    let mut files: Vec<PathBuf> = files.map(|file| file.unwrap().path()).collect();
    files.sort();
    files
}

/// Deletes a chunk, or gives it another value whose checksum is valid.
fn set_chunk(store: &Store, location: Location, number: u32, value: Option<&[u8]>) {
    let database = store.database();
    let family = database.handle(Family::Blob);
    database.db().delete_cf(family, extent_key(&location, number)).unwrap();
    match value {
        Some(value) => database.db().put_cf(family, chunk_key(&location, number), value).unwrap(),
        None => database.db().delete_cf(family, chunk_key(&location, number)).unwrap(),
    }
}

/// Flips a bit of `bytes` in the content file or blob file that holds them.
fn flip_content(dir: &Path, bytes: &[u8]) {
    let database = std::fs::read_dir(dir.join("db")).unwrap().map(|entry| entry.unwrap().path());
    let blob_files = database.filter(|path| path.extension().is_some_and(|extension| extension == "blob"));
    for path in blob_files.chain(content_files(dir)) {
        let mut content = std::fs::read(&path).unwrap();
        if let Some(at) = memchr::memmem::find(&content, bytes) {
            content[at] ^= 4;
            return std::fs::write(path, content).unwrap();
        }
    }
    panic!("no file holds these bytes");
}

/// Returns bytes that cannot be compressed.
pub(crate) fn noise(seed: u64, len: usize) -> Vec<u8> {
    let mut bytes = vec![0; len];
    blake3::Hasher::new().update(&seed.to_be_bytes()).finalize_xof().fill(&mut bytes);
    bytes
}

pub(crate) fn base64_lines(content: &[u8], width: usize) -> Vec<u8> {
    let text = base64::Engine::encode(&base64::engine::general_purpose::STANDARD, content);
    text.as_bytes().chunks(width).flat_map(|line| [line, b"\r\n"]).collect::<Vec<_>>().concat()
}

/// Commits a batch and waits for the result.
fn commit(store: &Store, batch: Batch, marks: Vec<Mark>) -> Result<(), Error> {
    let (tell, told) = mpsc::channel();
    store.commit(batch, marks, move |result| tell.send(result).unwrap());
    told.recv().unwrap()
}

/// Commits blobs, each with a hold for `holder`.
fn commit_blobs(store: &Store, blobs: &[NewBlob], holder: &[u8]) {
    let mut batch = Batch::new();
    for blob in blobs {
        batch.add_blob(blob.clone());
        batch.hold_blobs(&[blob.hash()], holder);
    }
    commit(store, batch, Vec::new()).unwrap();
}

/// Releases a hold, which makes the blob a GC candidate.
fn release(store: &Store, hash: BlobHash, holder: &[u8]) {
    let mut batch = Batch::new();
    batch.release_blobs(&[hash], holder);
    store.apply_batch(batch).unwrap();
}

fn mark(last_index: u64) -> Mark {
    Mark { group: 16, term: 1, voted_for: 1, voted_committed: true, last_index }
}

/// Copies a directory recursively.
fn copy(from: &Path, to: &Path) {
    std::fs::create_dir_all(to).unwrap();
    for entry in std::fs::read_dir(from).unwrap() {
        let entry = entry.unwrap();
        let target = to.join(entry.file_name());
        if entry.file_type().unwrap().is_dir() {
            copy(&entry.path(), &target);
        } else {
            std::fs::copy(entry.path(), target).unwrap();
        }
    }
}
