//! Detects that this node runs on an old copy of its store, and lets it rejoin safely (decision 101).
//!
//! Such a node has forgotten votes and acknowledged entries. Only other nodes can know that:
//!
//! - A store has a *generation*, which grows as its logs are written. Peers remember it, and repeat it
//!   in each request. It is announced only once it is durable, so an intact store knows all of them.
//! - A leader's heartbeat names the last entry that the follower has acknowledged.
//!
//! After the detection, each replica is fenced until its [`survey`] has succeeded. The rollback is
//! stored before the first fence is lifted, and stays until [`crate::Node::end_rebuild`].

pub(crate) mod survey;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use estafette_storage::{Batch, Direction, Family, Read, Store, now_ms};
use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::blocking::blocking;
use crate::peers::wire::{Reply, Rpc};
use crate::{Channel, Error, Group, GroupId, NodeId, codec, keys};

/// The least time between two generations.
const GENERATION_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a round of announcements, and after an incomplete survey.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// The generations of this node and of its peers, and the rollback that they have revealed.
#[derive(Default)]
pub(crate) struct Generations {
    state: Mutex<State>,
    /// The last durable generation of this node.
    durable: watch::Sender<u64>,
    rollback: watch::Sender<Rollback>,
}

#[derive(Default)]
struct State {
    /// The generation at which the store was opened.
    opened: u64,
    /// The first generation since then. Generations follow the clock, so those of a lost past lie
    /// between `opened` and this one, even after the node has written again.
    first: Option<u64>,
    /// The highest generation, which may not be durable yet.
    highest: u64,
    raised_at: Option<Instant>,
    is_writing: bool,
    peers: BTreeMap<NodeId, u64>,
}

#[derive(Default)]
struct Rollback {
    /// The number of rollbacks that this process has detected or resumed.
    count: u64,
    /// The evidence for the last one, until its rebuild ends.
    evidence: Option<String>,
}

impl Generations {
    /// Reads the stored state. Call it once, before any group is opened.
    pub(crate) fn load(&self, store: &Store) -> Result<(), Error> {
        let undecodable = |_| Error::Undecodable { group: GroupId(u32::MAX), index: None };
        for row in store.scan(Family::RaftMeta, keys::generations(), Direction::Forward)? {
            let row = row?;
            if row.key.starts_with(&keys::ROLLBACK) {
                self.begin_rebuild(codec::decode(&row.value).map_err(undecodable)?);
            } else if row.key.starts_with(&keys::GENERATION) {
                let generation = codec::decode(&row.value).map_err(undecodable)?;
                let mut state = self.state.lock();
                state.opened = generation;
                state.highest = generation;
                self.durable.send_replace(generation);
            } else {
                let (node, generation) = codec::decode(&row.value).map_err(undecodable)?;
                self.state.lock().peers.insert(NodeId(node), generation);
            }
        }
        Ok(())
    }

    /// Adds the next generation to a log write if it is due. Pass it to [`Self::written`] afterwards.
    pub(crate) fn raise(&self, batch: &mut Batch) -> Option<u64> {
        let mut state = self.state.lock();
        if state.is_writing || state.raised_at.is_some_and(|at| at.elapsed() < GENERATION_INTERVAL) {
            return None;
        }
        let next = state.highest.saturating_add(1).max(now_ms());
        state.highest = next;
        state.raised_at = Some(Instant::now());
        state.is_writing = true;
        state.first.get_or_insert(next);
        batch.put(Family::RaftMeta, keys::GENERATION, estafette_record::encode(&next));
        Some(next)
    }

    /// Records that the result of [`Self::raise`] is durable.
    pub(crate) fn written(&self, generation: Option<u64>) {
        if let Some(generation) = generation {
            self.durable.send_replace(generation);
            self.state.lock().is_writing = false;
        }
    }

    /// The highest generation of this node.
    pub(crate) fn own(&self) -> u64 {
        self.state.lock().highest
    }

    /// The highest generation that `peer` has announced.
    pub(crate) fn of_peer(&self, peer: NodeId) -> Option<u64> {
        self.state.lock().peers.get(&peer).copied()
    }

    /// Remembers the generation of a peer, and returns the one that was known before. The row becomes
    /// durable with the next log write.
    pub(crate) async fn remember(&self, store: &Store, peer: NodeId, generation: u64) -> u64 {
        let known = self.of_peer(peer).unwrap_or(0);
        if generation > known {
            self.state.lock().peers.insert(peer, generation);
            let mut batch = Batch::new();
            let writer = store.clone();
            let row = estafette_record::encode(&(peer.0, generation));
            batch.put(Family::RaftMeta, keys::peer_generation(peer.0), row);
            // On a full disk, the value in memory has to do.
            let _ = blocking(store, move || writer.apply_batch(batch)).await;
        }
        known
    }

    /// Begins a rebuild if `peer` remembers a generation of this node that the store never had.
    pub(crate) fn check(&self, peer: NodeId, remembered: u64) {
        let mut state = self.state.lock();
        let is_recent = state.first.is_some_and(|first| (first..=state.highest).contains(&remembered));
        if remembered > state.opened && !is_recent {
            self.begin_rebuild(format!("node {peer} has seen a later state of this node"));
            // The rebuild also covers the generations that other peers remember.
            state.highest = state.highest.max(remembered).max(now_ms());
            state.opened = state.highest;
            state.raised_at = None;
        }
    }

    /// Fences all replicas, unless a rebuild is in progress already.
    pub(crate) fn begin_rebuild(&self, evidence: String) {
        #[cfg(feature = "planted")]
        if estafette_storage::planted::is("rollback-ignored") {
            return;
        }
        self.rollback.send_if_modified(|rollback| {
            if rollback.evidence.is_some() {
                return false;
            }
            tracing::error!(
                evidence,
                "the data directory is an old copy; this node refuses logins until it is rebuilt from the other nodes"
            );
            *rollback = Rollback { count: rollback.count + 1, evidence: Some(evidence) };
            true
        });
    }

    /// Ends the rebuild. If the write is lost, the next start only repeats the surveys.
    pub(crate) fn end_rebuild(&self, store: &Store) {
        let mut batch = Batch::new();
        batch.delete(Family::RaftMeta, keys::ROLLBACK);
        store.commit(batch, Vec::new(), drop);
        self.rollback.send_modify(|rollback| rollback.evidence = None);
        tracing::warn!("this node is rebuilt, and serves again");
    }

    /// The evidence for the rollback whose rebuild is in progress.
    pub(crate) fn evidence(&self) -> Option<String> {
        self.rollback.borrow().evidence.clone()
    }

    /// The number of the rebuild in progress, starting from 1.
    fn rebuild(&self) -> Option<u64> {
        let rollback = self.rollback.borrow();
        rollback.evidence.as_ref().map(|_| rollback.count)
    }
}

/// Announces each new generation to the members of `control`, and checks what they remember.
pub(crate) async fn announce(control: Group) {
    let client = &control.0.client;
    let generations = Arc::clone(&client.generations);
    let mut durable = generations.durable.subscribe();
    let mut told = BTreeMap::new();
    loop {
        let generation = *durable.borrow_and_update();
        let mut due: Vec<NodeId> = control.status().members.iter().map(|member| member.node).collect();
        due.retain(|node| *node != client.id && told.get(node) != Some(&generation));
        if due.is_empty() {
            // This cannot fail, because `generations` owns the sender.
            let _ = durable.changed().await;
            continue;
        }
        let tell = |node| async move {
            let reply = client.call(node, Channel::Urgent, GroupId::CONTROL, Rpc::Generation(generation), []);
            let Ok(Reply::Value(remembered)) = reply.await else { return None };
            client.generations.check(node, remembered);
            Some((node, generation))
        };
        told.extend(join_all(due.into_iter().map(tell)).await.into_iter().flatten());
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_generation_of_a_lost_past_reveals_a_rollback() {
        let reveals = |remembered| {
            let state = Mutex::new(State { opened: 10, first: Some(20), highest: 30, ..State::default() });
            let generations = Generations { state, ..Generations::default() };
            generations.check(NodeId(2), remembered);
            generations.evidence().is_some()
        };
        assert_eq!([0, 10, 20, 30].map(reveals), [false; 4]);
        assert_eq!([11, 19, 31].map(reveals), [true; 3]);
    }
}
