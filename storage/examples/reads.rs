//! Measures the CPU cost of verifying blobs on read, by blob size: the first read (from the file,
//! with hashing), later reads (from the cache, already verified), and hashing alone. See decision
//! 014.
#![allow(clippy::unwrap_used, clippy::print_stdout)]

use std::sync::mpsc;
use std::{fs, hint};

use bytes::Bytes;
use estafette_storage::{Batch, BlobHash, NewBlob, Settings, Store};

/// Bytes read in each measurement.
const BYTES: usize = 64 << 20;

/// Returns the CPU time of this thread in nanoseconds.
fn cpu_ns() -> u64 {
    let text = fs::read_to_string("/proc/thread-self/schedstat").unwrap();
    text.split(' ').next().unwrap().parse().unwrap()
}

/// Runs `work` and returns its CPU time divided by `count`, in microseconds.
fn each(count: usize, work: impl FnOnce()) -> f64 {
    let start = cpu_ns();
    work();
    (cpu_ns() - start) as f64 / 1000.0 / count as f64
}

fn text(number: usize, len: usize) -> Bytes {
    let line = format!("{number:09} the quick brown fox jumps over the lazy dog, again and again\r\n");
    line.into_bytes().into_iter().cycle().take(len).collect::<Vec<_>>().into()
}

fn main() {
    println!("bytes, first read, later read, hash alone (microseconds of CPU each)");
    for len in [1 << 12, 1 << 14, 1 << 16, 1 << 17, 1 << 18, 1 << 20] {
        let dir = tempfile::tempdir().unwrap();
        let settings = Settings { min_free_bytes: 0, ..Settings::default() };
        let store = Store::open(dir.path(), settings.clone()).unwrap();
        let count = BYTES / len;
        let hashes: Vec<BlobHash> =
            (0..count).map(|number| commit_blobs(&store, text(number, len))).collect();
        store.flush().unwrap();
        drop(store);
        let store = Store::open(dir.path(), settings).unwrap();
        let read = || {
            for hash in &hashes {
                hint::black_box(store.blob_with_len(*hash, len as u64).all().unwrap());
            }
        };
        let first = each(count, read);
        let later = each(count, read);
        let pieces: Vec<[Bytes; 1]> = (0..count).map(|number| [text(number, len)]).collect();
        let hash = each(count, || {
            pieces.iter().for_each(|piece| {
                hint::black_box(BlobHash::of(piece));
            })
        });
        println!("{len:8} {first:8.1} {later:8.1} {hash:8.1}");
    }
}

fn commit_blobs(store: &Store, text: Bytes) -> BlobHash {
    let blob = NewBlob::of(vec![text]);
    let hash = blob.hash();
    let mut batch = Batch::new();
    batch.hold_blobs(&[hash], b"log");
    batch.add_blob(blob);
    let (done, wait) = mpsc::channel();
    store.commit(batch, Vec::new(), move |result| done.send(result).unwrap());
    wait.recv().unwrap().unwrap();
    hash
}
