//! Tests of the whole store, with real files.

mod blobs;
mod check;
mod damage;
mod fixtures;
mod kill;
mod missing;
mod packing;
mod references;
mod repair;
mod rows;
mod spooled;

use std::path::Path;
use std::sync::mpsc;
use std::time::Duration;

use crate::{Batch, BlobHash, Error, Mark, NewBlob, Settings, Store};

/// Returns settings with a small cache and no GC grace period.
fn settings() -> Settings {
    Settings { cache_bytes: 8 << 20, min_free_bytes: 0, gc_grace: Duration::ZERO, ..Settings::default() }
}

fn open(dir: &Path) -> Store {
    Store::open(dir, settings()).unwrap()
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
