//! Tests of a replicated group: acknowledged proposals reach all replicas despite node and network
//! failures.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing)]

use std::time::Duration;

use crate::counter::{LONG, command, propose_all, until, with_blob};
use crate::net::{self, HEARTBEAT_MS, Member, WAIT_MS, cluster, cluster_with, equal, leader, settings};
use bytes::Bytes;
use estafette_raft::{Error, NewBlob, NodeId, Reconfiguration};
use estafette_storage::{Batch, BlobHash};

/// Bytes that packing cannot shrink.
fn noise(seed: u8, len: usize) -> Vec<u8> {
    let step = |state: &u64| Some(state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1));
    std::iter::successors(Some(u64::from(seed)), step).map(|state| state.to_be_bytes()[0]).take(len).collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_node_accepts_proposals_and_reads_its_own_writes() {
    let folder = tempfile::tempdir().unwrap();
    let (_net, members) = cluster(folder.path(), 3).await;
    for (number, member) in (0_u64..).zip(&members) {
        for id in number * 100..number * 100 + 20 {
            member.group.propose(command(id)).await.unwrap();
            assert_eq!(member.count(id), 1, "a session reads what it wrote");
        }
    }
    // After a read barrier, every node sees a write that another node acknowledged.
    members[2].group.propose(command(777)).await.unwrap();
    for member in &members {
        member.group.read_barrier().await.unwrap();
        assert_eq!(member.count(777), 1);
    }
    equal(&members).await;
    for member in members {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn blobs_are_on_every_node_small_and_large() {
    let folder = tempfile::tempdir().unwrap();
    let (_net, members) = cluster(folder.path(), 3).await;
    let large = noise(0, 3_000_000);
    for (number, member) in (0_u64..).zip(&members) {
        let small = format!("small body by {number}");
        member.group.propose(with_blob(number, small.as_bytes())).await.unwrap();
        let mut own = large.clone();
        own[0] = u8::try_from(number).unwrap();
        member.group.propose(with_blob(10 + number, &own)).await.unwrap();
    }
    for member in &members {
        member.group.read_barrier().await.unwrap();
        for number in 0..3_u64 {
            let small = Bytes::from(format!("small body by {number}"));
            let found = member.store.blob(&BlobHash::of(std::slice::from_ref(&small))).unwrap().unwrap();
            assert_eq!(found.all().unwrap().concat(), small);
            let mut own = large.clone();
            own[0] = u8::try_from(number).unwrap();
            let found = member.store.blob(&BlobHash::of(&[Bytes::from(own)])).unwrap().unwrap();
            found.verify().unwrap();
        }
    }
    for member in members {
        member.stop().await;
    }
}

/// Covers small and large blobs, and a proposer that has cancelled its call.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_blob_is_not_sent_back_to_its_proposer() {
    let folder = tempfile::tempdir().unwrap();
    let (net, members) = cluster(folder.path(), 3).await;
    let first = leader(&members).await;
    let by = &members[(first + 1) % 3];
    let other = &members[(first + 2) % 3];
    let leader_at = members[first].id;
    let before = [net.sent(by.id, leader_at), net.sent(leader_at, other.id), net.sent(leader_at, by.id)];
    let small = noise(7, 100_000);
    let large = noise(8, 3_000_000);
    by.group.propose(with_blob(1, &small)).await.unwrap();
    by.group.propose(with_blob(2, &large)).await.unwrap();
    for member in &members {
        member.group.read_barrier().await.unwrap();
    }
    let to_proposer = net.sent(leader_at, by.id) - before[2];
    assert!(to_proposer < 50_000, "{to_proposer}");
    assert!(net.sent(by.id, leader_at) - before[0] > 3_100_000);
    assert!(net.sent(leader_at, other.id) - before[1] > 3_100_000);
    // The proposal takes 200 ms and the entry another 200 ms. The call is cancelled in between.
    *net.late_ms.lock().unwrap() = vec![200];
    let given_up = noise(9, 90_000);
    let last = members[first].group.status().last;
    tokio::select! {
        biased;
        () = until("the leader has it", || members[first].group.status().last > last) => {}
        answer = by.group.propose(with_blob(3, &given_up)) => panic!("{answer:?}"),
    }
    until("it to be done all the same", || by.count(3) == 1).await;
    for member in &members {
        member.group.read_barrier().await.unwrap();
        for blob in [&small, &large, &given_up] {
            let hash = BlobHash::of(&[Bytes::from(blob.clone())]);
            member.store.blob(&hash).unwrap().unwrap().verify().unwrap();
        }
    }
    equal(&members).await;
    for member in members {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn the_group_survives_the_loss_of_its_leader() {
    let folder = tempfile::tempdir().unwrap();
    let (net, mut members) = cluster(folder.path(), 3).await;
    for id in 0..50 {
        members[usize::try_from(id % 3).unwrap()].group.propose(command(id)).await.unwrap();
    }
    let gone = members.remove(leader(&members).await);
    let id = gone.id;
    let folder = gone.stop().await;
    for id in 50..100 {
        members[usize::try_from(id % 2).unwrap()].group.propose(command(id)).await.unwrap();
    }
    // The old leader restarts and catches up.
    let back = Member::start(&net, folder.clone(), id, false, settings(&folder)).await;
    members.push(back);
    equal(&members).await;
    for id in 0..100 {
        assert!(members.iter().all(|member| member.count(id) == 1), "{id}");
    }
    for member in members {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_leader_transfers_leadership_before_shutdown() {
    let folder = tempfile::tempdir().unwrap();
    let (_net, mut members) = cluster(folder.path(), 3).await;
    members[0].group.propose(command(1)).await.unwrap();
    let going = members.remove(leader(&members).await);
    going.node.transfer_leadership(Duration::from_secs(10)).await;
    assert!(!going.group.status().is_leader);
    let successor = leader(&members).await;
    going.stop().await;
    assert!(members[successor].group.status().is_leader);
    // The two remaining nodes still form a quorum.
    members[successor].group.propose(command(2)).await.unwrap();
    equal(&members).await;
    for member in members {
        // The call also returns if there is no successor.
        member.node.transfer_leadership(Duration::from_millis(10)).await;
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_minority_refuses_quickly_and_acknowledges_nothing() {
    let folder = tempfile::tempdir().unwrap();
    let change = |settings| estafette_raft::Settings { read_index_timeout_ms: 5 * HEARTBEAT_MS, ..settings };
    let (net, members) = cluster_with(folder.path(), 3, change).await;
    let old = leader(&members).await;
    let others: Vec<u64> = (1..=3).filter(|id| *id != members[old].id).collect();
    net.cut(members[old].id, &others);
    // Wait for the lease of the partitioned leader to expire.
    tokio::time::sleep(Duration::from_millis(3 * HEARTBEAT_MS)).await;
    let barrier = members[old].group.read_barrier().await;
    assert!(matches!(barrier, Err(Error::Unavailable { .. })), "{barrier:?}");
    let group = members[old].group.clone();
    let lost = tokio::spawn(async move { group.propose(command(1)).await });
    // The majority elects a new leader and continues.
    let majority: Vec<&Member> = members.iter().filter(|member| others.contains(&member.id)).collect();
    majority[0].group.propose(command(2)).await.unwrap();
    majority[1].group.read_barrier().await.unwrap();
    assert_eq!(majority[1].count(2), 1);
    net.heal();
    // The old leader's entry is either discarded or applied once, and is acknowledged only if
    // applied.
    let lost = lost.await.unwrap();
    equal(&members).await;
    match lost {
        Ok(_) => assert_eq!(members[old].count(1), 1, "acknowledged, so it must be there"),
        Err(_) => assert!(members.iter().all(|member| member.count(1) <= 1)),
    }
    for member in members {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_lagging_node_gets_a_snapshot_after_a_purge() {
    let folder = tempfile::tempdir().unwrap();
    let change = |settings| estafette_raft::Settings { keep_entries: 5, ..settings };
    let (net, mut members) = cluster_with(folder.path(), 3, change).await;
    let at = (leader(&members).await + 1) % 3;
    let late = members.remove(at);
    let id = late.id;
    let late_folder = late.stop().await;
    for id in 0..200 {
        members[0].group.propose(with_blob(id, format!("body {id}").as_bytes())).await.unwrap();
    }
    let leader_at = leader(&members).await;
    members[leader_at].group.compact().await.unwrap();
    let group = members[leader_at].group.clone();
    until("the log is purged", || group.status().purged.is_some_and(|index| index > 100)).await;
    members.push(Member::start(&net, late_folder.clone(), id, false, change(settings(&late_folder))).await);
    equal(&members).await;
    for member in members {
        member.stop().await;
    }
}

/// Installing a snapshot clears the row cache.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_snapshot_clears_the_row_cache() {
    let folder = tempfile::tempdir().unwrap();
    let change = |settings| estafette_raft::Settings { keep_entries: 5, ..settings };
    let (net, members) = cluster_with(folder.path(), 3, change).await;
    let leader_at = leader(&members).await;
    let group = members[leader_at].group.clone();
    let late = &members[(leader_at + 1) % 3];
    // Propose each command twice, because a row is cached only when it is read.
    for id in (0..50).chain(0..50) {
        group.propose(command(id)).await.unwrap();
    }
    until("all are there", || (0..50).all(|id| late.count(id) == 2)).await;
    let others: Vec<u64> = (1..=3).filter(|id| *id != late.id).collect();
    net.cut(late.id, &others);
    for id in (0..50).chain(0..50) {
        group.propose(command(id)).await.unwrap();
    }
    group.compact().await.unwrap();
    until("the log is purged", || group.status().purged.is_some_and(|index| index > 150)).await;
    net.heal();
    for id in 0..50 {
        group.propose(command(id)).await.unwrap();
    }
    equal(&members).await;
    assert!((0..50).all(|id| late.count(id) == 5));
    for member in members {
        member.stop().await;
    }
}

/// The sender may cancel during the installation. The file must remain until the installation ends.
#[test]
fn a_cancelled_snapshot_transfer_is_harmless() {
    // Keep the only blocking thread busy, which delays opening the file.
    let mut runtime = tokio::runtime::Builder::new_multi_thread();
    let runtime = runtime.worker_threads(2).max_blocking_threads(1).enable_all().build().unwrap();
    runtime.block_on(async {
        let busy = tokio::spawn(async {
            loop {
                tokio::task::spawn_blocking(|| std::thread::sleep(Duration::from_millis(4))).await.unwrap();
            }
        });
        cancel_snapshot_transfers().await;
        busy.abort();
    });
}

async fn cancel_snapshot_transfers() {
    let folder = tempfile::tempdir().unwrap();
    let change = |settings| estafette_raft::Settings { keep_entries: 5, ..settings };
    let (net, mut members) = cluster_with(folder.path(), 3, change).await;
    let at = (leader(&members).await + 1) % 3;
    let late = members.remove(at);
    let id = late.id;
    let late_folder = late.stop().await;
    for id in 0..200 {
        members[0].group.propose(command(id)).await.unwrap();
    }
    let leader_at = leader(&members).await;
    members[leader_at].group.compact().await.unwrap();
    let group = members[leader_at].group.clone();
    until("the log is purged", || group.status().purged.is_some_and(|index| index > 100)).await;
    *net.cancel_after_ms.lock().unwrap() = (1..12).rev().collect();
    members.push(Member::start(&net, late_folder.clone(), id, false, change(settings(&late_folder))).await);
    equal(&members).await;
    for member in members {
        assert!(member.group.status().running);
        member.stop().await;
    }
}

/// The network reorders pipelined batches, and delays some beyond the receiver's wait.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn reordered_batches_are_appended_in_order() {
    let folder = tempfile::tempdir().unwrap();
    let change =
        |settings| estafette_raft::Settings { entries_in_flight: 8, max_entry_commands: 3, ..settings };
    let (net, mut members) = cluster_with(folder.path(), 3, change).await;
    let leader_at = leader(&members).await;
    let term = members[leader_at].group.status().term;
    *net.late_ms.lock().unwrap() = vec![0, 40, 0, 0, 20, 0, 0, 0, 900, 0, 0];
    propose_all(&members[leader_at].group, 0..100).await;
    // Stop one follower, so that it must catch up in many batches.
    let late = members.remove((leader_at + 1) % 3);
    let id = late.id;
    let late_folder = late.stop().await;
    let leader_at = leader(&members).await;
    for id in 100..140 {
        let blob = noise(u8::try_from(id).unwrap(), 100_000);
        members[leader_at].group.propose(with_blob(id, &blob)).await.unwrap();
    }
    members.push(Member::start(&net, late_folder.clone(), id, false, change(settings(&late_folder))).await);
    propose_all(&members[leader_at].group, 140..180).await;
    equal(&members).await;
    // Delayed entries do not delay heartbeats.
    *net.late_ms.lock().unwrap() = vec![6 * HEARTBEAT_MS];
    members[leader_at].group.propose(command(180)).await.unwrap();
    assert_eq!(members[leader_at].group.status().term, term, "the delay caused no election");
    net.late_ms.lock().unwrap().clear();
    for id in 0..180 {
        assert!(members.iter().all(|member| member.count(id) == 1), "{id}");
    }
    for member in members {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn members_change_one_by_one_and_leadership_moves() {
    let folder = tempfile::tempdir().unwrap();
    let (net, mut members) = cluster(folder.path(), 3).await;
    members[1].group.propose(command(1)).await.unwrap();
    let fourth = folder.path().join("4");
    let change = settings(&fourth);
    members.push(Member::start(&net, fourth, 4, false, change).await);
    members[2].group.reconfigure(Reconfiguration::AddLearner(NodeId(4))).await.unwrap();
    members[2].group.reconfigure(Reconfiguration::SetVoters([1, 2, 3, 4].map(NodeId).into())).await.unwrap();
    // The three others are a majority without the fourth.
    let group = members[3].group.clone();
    until("the fourth knows the leader", || group.status().leader.is_some()).await;
    assert_eq!(group.leader_status().await.unwrap().voter_ids().len(), 4);
    // Remove the first node, which may be the leader.
    members[3].group.reconfigure(Reconfiguration::TransferLeadership(NodeId(4))).await.unwrap();
    until("the fourth leads", || group.status().is_leader).await;
    // The read barrier makes the follower learn of the new leader.
    members[2].group.read_barrier().await.unwrap();
    members[2].group.reconfigure(Reconfiguration::SetVoters([2, 3, 4].map(NodeId).into())).await.unwrap();
    let first = members.remove(0);
    first.stop().await;
    for id in 10..30 {
        members[usize::try_from(id % 3).unwrap()].group.propose(command(id)).await.unwrap();
    }
    equal(&members).await;
    for member in members {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leadership_moves_only_to_another_voter() {
    let folder = tempfile::tempdir().unwrap();
    let (_net, members) = cluster(folder.path(), 3).await;
    let leading = &members[leader(&members).await];
    let group = &leading.group;
    let term = leading.group.status().term;
    group.reconfigure(Reconfiguration::AddLearner(NodeId(4))).await.unwrap();
    for (node, is_accepted) in [(leading.id, true), (4, false), (5, false)] {
        let result = group.reconfigure(Reconfiguration::TransferLeadership(NodeId(node))).await;
        assert_eq!(result.is_ok(), is_accepted, "node {node}: {result:?}");
        group.propose(command(node)).await.unwrap();
    }
    assert_eq!(group.status().term, term);
    for member in members {
        member.stop().await;
    }
}

/// An erased replica must not vote for a candidate that lacks entries which it once acknowledged.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_erased_replica_does_not_elect_a_lagging_candidate() {
    let folder = tempfile::tempdir().unwrap();
    let (net, mut members) = cluster(folder.path(), 4).await;
    let change = async |members: &[Member], change: Reconfiguration| {
        members[leader(members).await].group.reconfigure(change).await.unwrap();
    };
    change(&members, Reconfiguration::SetVoters([1, 2, 3].map(NodeId).into())).await;
    change(&members, Reconfiguration::AddLearner(NodeId(4))).await;
    while members[leader(&members).await].id != 1 {
        change(&members, Reconfiguration::TransferLeadership(NodeId(1))).await;
        tokio::time::sleep(Duration::from_millis(200)).await;
    }
    // Node 2 misses the change in which node 4 replaces node 3. Node 3 then erases its replica.
    net.cut(2, &[1, 4]);
    members[0].group.reconfigure(Reconfiguration::SetVoters([1, 3, 4].map(NodeId).into())).await.unwrap();
    members[0].group.reconfigure(Reconfiguration::SetVoters([1, 4].map(NodeId).into())).await.unwrap();
    members[0].group.propose(command(1)).await.unwrap();
    let third = members.remove(2);
    third.node.leave(net::GROUP, async { true }).await.unwrap();
    assert!(!third.node.has_log(net::GROUP).unwrap());
    let folder = third.stop().await;
    let third = Member::start(&net, folder.clone(), 3, false, settings(&folder)).await;
    // Allow time for several elections.
    tokio::time::sleep(Duration::from_millis(15 * HEARTBEAT_MS)).await;
    assert!(!members[1].group.status().is_leader, "elected with the vote of an erased replica");
    assert!(members[0].group.status().is_leader);
    // Node 3 rejoins, and votes again once it has caught up.
    net.heal();
    members[0].group.reconfigure(Reconfiguration::AddLearner(NodeId(3))).await.unwrap();
    members[0].group.reconfigure(Reconfiguration::SetVoters([1, 3, 4].map(NodeId).into())).await.unwrap();
    third.group.read_barrier().await.unwrap();
    members.push(third);
    members.remove(1).stop().await;
    members.remove(0).stop().await;
    members[leader(&members).await].group.propose(command(2)).await.unwrap();
    equal(&members).await;
    for member in members {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_remote_group_forwards_proposals_to_the_leader() {
    let folder = tempfile::tempdir().unwrap();
    let (net, mut members) = cluster(folder.path(), 3).await;
    let impatient = Member::outside(&net, folder.path().join("8"), 8, 500);
    let nobody = impatient.remote(net::GROUP).propose(command(1)).await;
    assert!(matches!(nobody, Err(Error::NotLeader { .. })), "{nobody:?}");
    impatient.shutdown().await;
    let outside = Member::outside(&net, folder.path().join("9"), 9, WAIT_MS);
    let remote = outside.remote(net::GROUP);
    remote.set_replicas(&[NodeId(1), NodeId(2), NodeId(3)]);
    let large = noise(0, 3_000_000);
    remote.propose(with_blob(2, &large)).await.unwrap();
    // The client finds the next leader.
    members.remove(leader(&members).await).stop().await;
    remote.propose(command(3)).await.unwrap();
    for member in &members {
        member.group.read_barrier().await.unwrap();
        assert_eq!((member.count(1), member.count(3)), (0, 1));
        let blob = BlobHash::of(&[Bytes::from(large.clone())]);
        member.store.blob(&blob).unwrap().unwrap().verify().unwrap();
    }
    outside.shutdown().await;
    for member in members {
        member.stop().await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn small_blobs_are_fetched_in_batches() {
    let folder = tempfile::tempdir().unwrap();
    let (_net, members) = cluster(folder.path(), 2).await;
    let blobs: Vec<Vec<u8>> = (0..20_u8).map(|number| noise(number, 100_000)).collect();
    for (number, blob) in (0..).zip(&blobs) {
        members[0].group.propose(with_blob(number, blob)).await.unwrap();
    }
    let large = noise(77, 200_000);
    members[0].group.propose(with_blob(99, &large)).await.unwrap();
    members[1].group.read_barrier().await.unwrap();
    let hash = |blob: &Vec<u8>| BlobHash::of(&[Bytes::from(blob.clone())]);
    let mut wanted: Vec<BlobHash> = blobs.iter().map(hash).collect();
    wanted.extend([hash(&large), hash(&b"nobody has it".to_vec())]);
    let mut answers = 0;
    while let Some(came) =
        Some(members[0].node.fetch_small(NodeId(2), &wanted).await.unwrap()).filter(|came| !came.is_empty())
    {
        answers += 1;
        for blob in came {
            let bytes = blob.read(0..blob.len()).unwrap().concat();
            assert!(blobs.contains(&bytes) && hash(&bytes) == blob.hash());
            wanted.retain(|hash| *hash != blob.hash());
        }
    }
    assert_eq!(wanted, [hash(&large), hash(&b"nobody has it".to_vec())]);
    assert_eq!(answers, 7, "256 KiB or a little more in each");
    let nobody = members[0].node.fetch_small(NodeId(3), &wanted).await;
    assert!(matches!(nobody, Err(Error::Unavailable { .. })), "{nobody:?}");
    for member in members {
        member.stop().await;
    }
}

/// The leader must still replicate the blob. Otherwise the entry would be acknowledged while a
/// follower lacks it.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_blob_already_on_the_leader_is_still_replicated() {
    let folder = tempfile::tempdir().unwrap();
    let (_net, members) = cluster(folder.path(), 3).await;
    let first = leader(&members).await;
    let text = Bytes::from(noise(5, 300_000));
    let hash = BlobHash::of(std::slice::from_ref(&text));
    // Store the blob on the leader, as if for another group.
    let mut batch = Batch::new();
    batch.put_blob(hash, std::slice::from_ref(&text));
    batch.hold_blobs(&[hash], b"another");
    let (done, wait) = std::sync::mpsc::channel();
    members[first].store.commit(batch, Vec::new(), move |result| done.send(result).unwrap());
    wait.recv_timeout(LONG).unwrap().unwrap();
    members[(first + 1) % 3].group.propose(with_blob(1, &text)).await.unwrap();
    for member in &members {
        member.group.read_barrier().await.unwrap();
        assert_eq!(member.store.missing(None, 10).unwrap(), []);
        member.store.blob(&hash).unwrap().unwrap().verify().unwrap();
    }
    for member in members {
        member.stop().await;
    }
}

/// An entry may refer to absent blobs. Every replica records those that it must fetch.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_absent_blob_is_recorded_as_missing_on_each_replica_that_lacks_it() {
    let folder = tempfile::tempdir().unwrap();
    let (_net, members) = cluster(folder.path(), 3).await;
    // One node already has the first blob, as if for another group.
    let here = &b"on the first"[..];
    let nowhere = &b"on none of them"[..];
    let hash = |bytes: &[u8]| BlobHash::of(&[Bytes::copy_from_slice(bytes)]);
    let mut batch = Batch::new();
    batch.put_blob(hash(here), &[Bytes::from_static(b"on the first")]);
    batch.hold_blobs(&[hash(here)], b"another");
    let (done, wait) = std::sync::mpsc::channel();
    members[0].store.commit(batch, Vec::new(), move |result| done.send(result).unwrap());
    wait.recv_timeout(LONG).unwrap().unwrap();
    for (id, bytes) in [(1, here), (2, nowhere)] {
        for by in 0..3 {
            let mut proposal = with_blob(10 * by + id, bytes);
            proposal.blobs = vec![NewBlob::absent(hash(bytes), Some(bytes.len() as u64))];
            members[usize::try_from(by).unwrap()].group.propose(proposal).await.unwrap();
        }
    }
    for member in &members {
        member.group.read_barrier().await.unwrap();
        let mut missing: Vec<_> = member.store.missing(None, 10).unwrap();
        missing.sort_unstable();
        let mut expected = vec![(hash(nowhere), Some(nowhere.len() as u64))];
        if member.id != 1 {
            expected.push((hash(here), Some(here.len() as u64)));
        }
        expected.sort_unstable();
        assert_eq!(missing, expected, "node {}", member.id);
        assert!(!member.node.has_all_blobs(NodeId(member.id)).await);
    }
    equal(&members).await;
    for member in members {
        member.stop().await;
    }
}
