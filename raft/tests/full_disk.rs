//! Tests that a full disk stops no group. They mount a small tmpfs, and are skipped without root
//! privileges.

#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, clippy::print_stdout)]

use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use crate::counter::*;
use estafette_raft::{Error, Group, Node};
use estafette_storage::{Health, MIN_FREE_BYTES_MIN, Store};

/// A tmpfs with a data directory, unmounted on drop.
struct Disk(tempfile::TempDir);

impl Disk {
    fn mount(size: &str) -> Option<Disk> {
        let disk = Disk(tempfile::tempdir().unwrap());
        let options = format!("size={size}");
        let done =
            Command::new("mount").args(["-t", "tmpfs", "-o", &options, "tmpfs"]).arg(disk.path()).output();
        if !done.is_ok_and(|done| done.status.success()) {
            println!("skipped: mounting a small disk is not allowed here");
            return None;
        }
        std::fs::create_dir(disk.path().join("data")).unwrap();
        Some(disk)
    }

    fn path(&self) -> &Path {
        self.0.path()
    }

    fn data(&self) -> std::path::PathBuf {
        self.path().join("data")
    }

    /// Allocates `mib` MiB from another process, or all free space if it is `None`.
    fn fill(&self, mib: Option<u64>) {
        let filler = self.path().join("filler");
        let done = match mib {
            Some(mib) => Command::new("fallocate").args(["-l", &format!("{mib}MiB")]).arg(filler).output(),
            None => Command::new("dd")
                .args(["if=/dev/zero", "bs=1M"])
                .arg(format!("of={}", filler.display()))
                .output(),
        };
        assert_eq!(done.unwrap().status.success(), mib.is_some());
    }

    fn relieve(&self) {
        std::fs::remove_file(self.path().join("filler")).unwrap();
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        // Debian packages: mount
        let _ = Command::new("umount").arg(self.path()).output();
    }
}

fn store(folder: &Path) -> Store {
    let settings = estafette_storage::Settings {
        cache_bytes: 8 << 20,
        min_free_bytes: MIN_FREE_BYTES_MIN,
        ..Default::default()
    };
    Store::open(folder, settings).unwrap()
}

async fn one(folder: &Path) -> (Store, Node, Group) {
    one_of(store(folder), settings(folder), Counter::new(7)).await
}

/// A delivery and a deletion are queued for the same entry. The delivery is rejected and the
/// deletion is applied.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_full_disk_rejects_queued_deliveries_but_not_deletions() {
    let Some(disk) = Disk::mount("464m") else { return };
    let mut settings = settings(&disk.data());
    // Later proposals wait in the queue behind the blocked one.
    settings.entries_unanswered = 1;
    let (machine, mut hold) = Counter::with_hold(7);
    let (store, node, group) = one_of(store(&disk.data()), settings, machine).await;
    let held = queued(&group, command(HELD));
    hold.begun().await;
    let delivery = queued(&group, with_blob(1, b"mail"));
    let removal = queued(&group, command(2));
    disk.fill(Some(270));
    // The store caches the free space briefly.
    until("the store is full", || store.health() == Health::Full).await;
    drop(hold);
    assert!(matches!(delivery.await, Err(Error::Full)));
    held.await.unwrap();
    removal.await.unwrap();
    assert_eq!((count(&store, 7, 1), count(&store, 7, 2)), (0, 1));
    disk.relieve();
    until("the store has free space", || store.health() == Health::Good).await;
    group.propose(with_blob(1, b"mail")).await.unwrap();
    node.shutdown().await;
}

/// The disk repeatedly fills up during deliveries. Deletions continue, and deliveries resume when
/// space is freed.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_group_stops_when_the_disk_fills_up() {
    let Some(disk) = Disk::mount("564m") else { return };
    let (store, node, group) = one(&disk.data()).await;
    let stop = Arc::new(AtomicBool::new(false));
    let told_count = Arc::new(AtomicU64::new(0));
    let refused_count = Arc::new(AtomicU64::new(0));
    let mut deliverers = Vec::new();
    for number in 0..8_u64 {
        let group = group.clone();
        let stop = Arc::clone(&stop);
        let told_count = Arc::clone(&told_count);
        let refused_count = Arc::clone(&refused_count);
        deliverers.push(tokio::spawn(async move {
            let mut told = Vec::new();
            let mut refused = Vec::new();
            for id in (number << 32).. {
                if stop.load(Ordering::SeqCst) {
                    break;
                }
                match group.propose(with_blob(id, &id.to_be_bytes().repeat(5000))).await {
                    Ok(_) => {
                        told.push(id);
                        told_count.fetch_add(1, Ordering::SeqCst);
                    }
                    Err(Error::Full) => {
                        refused.push(id);
                        refused_count.fetch_add(1, Ordering::SeqCst);
                        tokio::time::sleep(Duration::from_millis(10)).await;
                    }
                    Err(error) => panic!("{error}"),
                }
            }
            (told, refused)
        }));
    }
    for round in 0..3_u64 {
        tokio::time::sleep(Duration::from_millis(150 + round * 70)).await;
        until("deliveries", || told_count.load(Ordering::SeqCst) > (round + 1) * 20).await;
        disk.fill(None);
        for id in 0..20 {
            group.propose(command(id | 1 << 60)).await.unwrap();
        }
        assert_eq!(store.health(), Health::Full);
        until("refusals", || refused_count.load(Ordering::SeqCst) > (round + 1) * 8).await;
        disk.relieve();
        tokio::time::timeout(Duration::from_secs(20), async {
            while group.propose(with_blob(round | 1 << 61, b"mail")).await.is_err() {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        })
        .await
        .unwrap();
    }
    stop.store(true, Ordering::SeqCst);
    let mut told = Vec::new();
    let mut refused = Vec::new();
    for deliverer in deliverers {
        let (more_told, more_refused) = deliverer.await.unwrap();
        told.extend(more_told);
        refused.extend(more_refused);
    }
    println!("{} acknowledged, {} refused", told.len(), refused.len());
    assert!(told.len() > 50 && refused.len() > 20 && group.status().running);
    node.shutdown().await;
    drop((store, node, group));
    let (store, node, group) = one(&disk.data()).await;
    assert!(told.iter().all(|id| count(&store, 7, *id) == 1));
    assert!(refused.iter().all(|id| count(&store, 7, *id) == 0));
    assert!((0..20).all(|id| count(&store, 7, id | 1 << 60) == 3));
    assert!(told.iter().all(|id| {
        let chunks = vec![bytes::Bytes::from(id.to_be_bytes().repeat(5000))];
        let blob = store.blob(&estafette_storage::BlobHash::of(&chunks)).unwrap().unwrap();
        blob.all().unwrap().concat() == chunks.concat()
    }));
    group.propose(command(5)).await.unwrap();
    node.shutdown().await;
}

/// Shutdown completes although nothing can be written, and the proposal in flight is not
/// acknowledged.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_stops_on_a_full_disk() {
    let Some(disk) = Disk::mount("364m") else { return };
    let (store, node, group) = one(&disk.data()).await;
    group.propose(command(1)).await.unwrap();
    disk.fill(None);
    // Remove the disk reserve too, and use up its space.
    std::fs::remove_dir_all(disk.data().join("reserve")).unwrap();
    disk.fill(None);
    let waits = tokio::spawn({
        let group = group.clone();
        async move { group.propose(command(2)).await }
    });
    tokio::time::sleep(Duration::from_secs(1)).await;
    assert!(!waits.is_finished());
    node.shutdown().await;
    drop((store, node, group));
    assert!(waits.await.unwrap().is_err());
    disk.relieve();
    let (store, node, _group) = one(&disk.data()).await;
    assert_eq!((count(&store, 7, 1), count(&store, 7, 2)), (1, 0));
    node.shutdown().await;
}
