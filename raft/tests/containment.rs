//! Tests of commands on which the state machine fails: on all replicas, on one, and while one is down.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing)]

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use crate::counter::{self, Counter, PANIC, POISON, command, count, one, one_of, queued, until};
use crate::net::{self, GROUP, Member, Net, cluster_with, equal, leader};
use estafette_raft::{Error, Position, Settings, commands_set_aside, stalled_at};
use estafette_storage::Store;
use futures_util::future::join_all;

/// A command that panics on the chosen nodes, after it has changed rows and memory.
const MARKED: u64 = u64::from_be_bytes(*b"failhere");

fn failing(settings: Settings) -> Settings {
    Settings { failing_markers: vec![MARKED.to_be_bytes()], ..settings }
}

/// Starts three voters, of which node 1 leads.
async fn failing_on(root: &Path, nodes: &[u64]) -> (Arc<Net>, Vec<Member>) {
    let change = |settings: Settings| {
        let fails = nodes.iter().any(|node| settings.snapshots.starts_with(root.join(node.to_string())));
        if fails { failing(settings) } else { settings }
    };
    cluster_with(root, 3, change).await
}

fn kept(store: &Store) -> Vec<Position> {
    commands_set_aside(store, GROUP).unwrap().into_iter().map(|one| one.failure.position).collect()
}

/// Checks that the group works, and that all replicas have either applied [`MARKED`] or set it aside.
async fn finish(members: Vec<Member>, is_applied: bool) {
    members[1].group.propose(command(99)).await.unwrap();
    equal(&members).await;
    for member in members {
        assert_eq!(member.count(MARKED), u64::from(is_applied));
        assert_eq!(kept(&member.store).len(), usize::from(!is_applied));
        assert_eq!(stalled_at(&member.store, GROUP).unwrap(), None);
        member.stop().await;
    }
}

/// On one thread, all proposals are queued before the proposer runs, and so share an entry.
#[tokio::test]
async fn only_the_failing_commands_of_an_entry_are_set_aside() {
    let folder = tempfile::tempdir().unwrap();
    let machine = Counter::new(7);
    let settings = failing(counter::settings(folder.path()));
    let seen = Arc::clone(&machine.seen);
    let (store, node, group) = one_of(counter::store(folder.path()), settings, machine).await;
    group.propose(command(0)).await.unwrap();
    let ids = [1, MARKED, 2, POISON, PANIC, 3];
    let answers = join_all(ids.map(|id| queued(&group, command(id)))).await;
    for (id, answer) in ids.into_iter().zip(answers) {
        assert_eq!(answer.err().map(|error| error.is_set_aside()), (id > 3).then_some(true));
        assert_eq!(count(&store, 7, id), u64::from(id <= 3));
    }
    assert_eq!(kept(&store).iter().map(|at| at.ordinal).collect::<Vec<_>>(), [1, 3, 4]);
    assert_eq!(seen.load(Ordering::SeqCst), 4, "the memory was reloaded");
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repetitions_stay_out_of_the_log_and_the_command_is_kept_until_it_is_discarded() {
    let folder = tempfile::tempdir().unwrap();
    let (store, node, group) = one(folder.path(), failing(counter::settings(folder.path()))).await;
    assert!(group.propose(command(MARKED)).await.unwrap_err().is_set_aside());
    let last = group.status().last;
    for _ in 0..20 {
        assert!(group.propose(command(MARKED)).await.unwrap_err().is_set_aside());
    }
    assert_eq!(group.status().last, last);
    node.shutdown().await;
    let (store, node, group) = one_of(store, counter::settings(folder.path()), Counter::new(7)).await;
    let position = kept(&store)[0];
    group.retry(position).await.unwrap();
    assert_eq!((count(&store, 7, MARKED), kept(&store)), (1, vec![position]));
    group.discard(position).await.unwrap();
    assert!(matches!(group.retry(position).await, Err(Error::Declined { .. })));
    node.shutdown().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_command_that_fails_everywhere_is_set_aside_everywhere() {
    let folder = tempfile::tempdir().unwrap();
    let (_net, members) = failing_on(folder.path(), &[1, 2, 3]).await;
    assert!(members[1].group.propose(command(MARKED)).await.unwrap_err().is_set_aside());
    finish(members, false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_command_takes_effect_if_any_voter_can_apply_it() {
    for nodes in [&[3][..], &[1, 2]] {
        let folder = tempfile::tempdir().unwrap();
        let (_net, members) = failing_on(folder.path(), nodes).await;
        let answer = members[0].group.propose(command(MARKED)).await;
        assert!(matches!(answer, Ok(_) | Err(Error::Interrupted { .. })), "{answer:?}");
        until("the rebuild", || members.iter().all(|member| member.count(MARKED) == 1)).await;
        finish(members, true).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_replica_that_missed_a_forced_verdict_is_rebuilt() {
    let folder = tempfile::tempdir().unwrap();
    let (net, mut members) = failing_on(folder.path(), &[1, 2]).await;
    let down = members.pop().unwrap().stop().await;
    let group = members[0].group.clone();
    let answer = tokio::spawn(async move { group.propose(command(MARKED)).await });
    until("the stall", || members.iter().all(|member| member.group.status().failure.is_some())).await;
    assert!(kept(&members[0].store).is_empty(), "a voter has not been heard");
    // A replica stands by its report, even if it could apply the command after a restart.
    let second = members.pop().unwrap().stop().await;
    members.push(Member::start(&net, second.clone(), 2, false, net::settings(&second)).await);
    let position = members[1].group.status().failure.unwrap().position;
    let first = members[leader(&members).await].group.clone();
    assert!(first.force_set_aside(Position { ordinal: 9, ..position }).await.is_err());
    first.force_set_aside(position).await.unwrap();
    let answer = answer.await.unwrap();
    assert!(matches!(answer, Err(Error::SetAside { .. } | Error::Interrupted { .. })), "{answer:?}");
    first.propose(command(1)).await.unwrap();
    members.push(Member::start(&net, down.clone(), 3, false, net::settings(&down)).await);
    finish(members, false).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_forced_verdict_loses_nothing_that_the_missing_leader_has_acknowledged() {
    let folder = tempfile::tempdir().unwrap();
    let (net, mut members) = failing_on(folder.path(), &[2, 3]).await;
    for id in [MARKED, 1] {
        members[0].group.propose(command(id)).await.unwrap();
    }
    let down = members.remove(0).stop().await;
    let orders = async {
        while members.iter().any(|member| member.count(1) != 1) {
            let group = &members[leader(&members).await].group;
            if let Some(failure) = group.status().failure {
                // The order is declined until the new leader has committed an entry.
                let _ = group.force_set_aside(failure.position).await;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(60), orders).await.unwrap();
    // On a slow machine, the leader may have rebuilt a follower before it stopped.
    let is_applied = members[0].count(MARKED) == 1;
    members.push(Member::start(&net, down.clone(), 1, false, net::settings(&down)).await);
    finish(members, is_applied).await;
}
