//! Limits how many mailboxes the whole cluster has open on an old server (decision 173).
//!
//! No node hands out the places, so a failover has nothing to recover. A node that finds room counts a place
//! as taken, asks the others for theirs again, and gives the place up if the sum is too high by then.
//!
//! Invariants:
//! - A place is marked before the other nodes are asked. Of two nodes that ask at once, one sees the other.
//! - Copies leave a part of the places to collections, and collections leave the rest to copies that wait.
//! - Among the claims of one kind, the one that has waited longest comes first.

use estafette_directory::OldServerId;
use estafette_node::{Channel, PeerCall, Peers};
use minicbor::{Decode, Encode};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

/// Copies leave one in so many places to collections.
const RESERVED_ONE_IN: u32 = 4;
/// The bounds of the interval at which the first claim of a node asks again. It grows with the wait.
const ASK_INTERVAL_MIN: Duration = Duration::from_millis(20);
const ASK_INTERVAL_MAX: Duration = Duration::from_millis(250);
/// How long no place is taken while a connected node does not answer. It then counts as having none.
const SILENCE_MAX: Duration = Duration::from_secs(10);

/// Asks a node for its use of an old server.
const USAGE: PeerCall<OldServerId, Usage> =
    PeerCall::new("old-server-usage", Channel::Entries, Duration::from_secs(2));

/// The work for which a mailbox is opened.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    Copy,
    Collection,
}

/// The claims of one node for one purpose.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
struct Demand {
    #[n(0)] held: u32,
    #[n(1)] waiting: u32,
    /// How long the oldest of the waiting claims has waited.
    #[n(2)] waited_ms: u64,
}

/// The claims of one node on one old server.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
struct Usage {
    #[n(0)] copies: Demand,
    #[n(1)] collections: Demand,
}

struct Claim {
    purpose: Purpose,
    since: Instant,
    is_held: bool,
}

/// A server, and a serial number that orders the claims of this node.
type Key = (OldServerId, u64);

/// The claims of this node on all old servers.
pub(crate) struct Load {
    peers: Arc<Peers>,
    claims: Mutex<BTreeMap<Key, Claim>>,
    serial: AtomicU64,
    /// Signals that a claim was granted or has ended.
    changed: Notify,
    silent_since: Mutex<Option<Instant>>,
}

/// The permission to open one mailbox on an old server, until it is dropped.
pub(super) struct Place {
    load: Arc<Load>,
    key: Key,
}

impl Drop for Place {
    fn drop(&mut self) {
        self.load.claims.lock().remove(&self.key);
        self.load.changed.notify_waiters();
    }
}

fn millis(since: Instant) -> u64 {
    u64::try_from(since.elapsed().as_millis()).unwrap_or(u64::MAX)
}

/// Whether a claim that has waited `waited_ms` gets a place. `nodes` has all other claims.
fn has_room(limit: u32, purpose: Purpose, waited_ms: u64, nodes: &[Usage]) -> bool {
    let sum = |count: &dyn Fn(&Usage) -> u32| nodes.iter().map(count).fold(0, u32::saturating_add);
    let with_earlier = |demand: Demand| {
        demand.held.saturating_add(u32::from(demand.waiting > 0 && demand.waited_ms > waited_ms))
    };
    let copies_max = limit.saturating_sub((limit / RESERVED_ONE_IN).max(1));
    match purpose {
        Purpose::Copy => {
            let copies = sum(&|node| with_earlier(node.copies));
            copies < copies_max && copies.saturating_add(sum(&|node| node.collections.held)) < limit
        }
        Purpose::Collection => {
            // After the limit was lowered, more copies may run than it allows.
            let running = sum(&|node| node.copies.held);
            let wanted = running.saturating_add(sum(&|node| node.copies.waiting)).min(copies_max);
            running.max(wanted).saturating_add(sum(&|node| with_earlier(node.collections))) < limit
        }
    }
}

impl Load {
    pub(crate) fn new(peers: &Arc<Peers>) -> Arc<Load> {
        let load = Arc::new(Load {
            peers: Arc::clone(peers),
            claims: Mutex::default(),
            serial: AtomicU64::new(0),
            changed: Notify::new(),
            silent_since: Mutex::default(),
        });
        peers.serve(USAGE, &load, |load, _, server| async move { load.usage(server, None) });
        load
    }

    /// Waits for a place on an old server.
    pub(super) async fn acquire(self: &Arc<Self>, server: OldServerId, purpose: Purpose) -> Place {
        let key = (server, self.serial.fetch_add(1, Ordering::Relaxed));
        let since = Instant::now();
        self.claims.lock().insert(key, Claim { purpose, since, is_held: false });
        let place = Place { load: Arc::clone(self), key };
        loop {
            let changed = self.changed.notified();
            if !self.is_first(key, purpose) {
                changed.await;
                continue;
            }
            if self.try_take(key, purpose, since).await {
                self.changed.notify_waiters();
                return place;
            }
            // Nodes that have refused each other must not ask at the same instant again.
            let offset = Duration::from_millis(getrandom::u32().map_or(0, |random| u64::from(random % 16)));
            let interval = (since.elapsed() / 4).clamp(ASK_INTERVAL_MIN, ASK_INTERVAL_MAX);
            drop(timeout(interval + offset, changed).await);
        }
    }

    /// Whether no earlier claim of this node waits for the same purpose.
    fn is_first(&self, key: Key, purpose: Purpose) -> bool {
        let claims = self.claims.lock();
        claims.range((key.0, 0)..key).all(|(_, earlier)| earlier.is_held || earlier.purpose != purpose)
    }

    async fn try_take(&self, key: Key, purpose: Purpose, since: Instant) -> bool {
        let server = key.0;
        let limit = self.peers.directory().read().waves(server).parallel();
        let fits = |mut nodes: Vec<Usage>| {
            nodes.push(self.usage(server, Some(key)));
            has_room(limit, purpose, millis(since), &nodes)
        };
        if !self.peers.has_current_directory() || !fits(Vec::new()) {
            return false;
        }
        // A mark refuses the claims of other nodes, so only a claim that has found room sets one.
        if !self.ask_others(server).await.is_some_and(fits) {
            return false;
        }
        self.mark(key, true);
        let is_taken = self.ask_others(server).await.is_some_and(fits);
        self.mark(key, is_taken);
        is_taken
    }

    fn mark(&self, key: Key, is_held: bool) {
        if let Some(claim) = self.claims.lock().get_mut(&key) {
            claim.is_held = is_held;
        }
    }

    /// The use of a server by the other nodes; `None` while one of them may merely be slow.
    async fn ask_others(&self, server: OldServerId) -> Option<Vec<Usage>> {
        let mut others = self.peers.connected();
        others.retain(|node| *node != self.peers.id());
        let (nodes, silent) = self.peers.call_all(USAGE, others, &server).await;
        let mut silent_since = self.silent_since.lock();
        if silent.is_empty() {
            *silent_since = None;
            return Some(nodes);
        }
        (silent_since.get_or_insert_with(Instant::now).elapsed() >= SILENCE_MAX).then_some(nodes)
    }

    /// The claims of this node on a server, other than `except`.
    fn usage(&self, server: OldServerId, except: Option<Key>) -> Usage {
        let mut usage = Usage::default();
        let claims = self.claims.lock();
        let all = claims.range((server, 0)..=(server, u64::MAX));
        for (_, claim) in all.filter(|(key, _)| Some(**key) != except) {
            let demand = match claim.purpose {
                Purpose::Copy => &mut usage.copies,
                Purpose::Collection => &mut usage.collections,
            };
            if claim.is_held {
                demand.held += 1;
            } else {
                demand.waiting += 1;
                demand.waited_ms = demand.waited_ms.max(millis(claim.since));
            }
        }
        usage
    }
}

#[cfg(test)]
mod tests {
    use super::Purpose::{Collection, Copy};
    use super::*;

    fn node(copies: u32, waiting_copies: u32, collections: u32) -> Usage {
        Usage {
            copies: Demand { held: copies, waiting: waiting_copies, waited_ms: 100 },
            collections: Demand { held: collections, ..Demand::default() },
        }
    }

    #[test]
    fn copies_leave_places_to_collections() {
        let nodes = [node(3, 0, 0), node(3, 9, 1)];
        assert!(!has_room(8, Copy, 500, &nodes));
        assert!(has_room(8, Collection, 0, &nodes));
        assert!(!has_room(7, Collection, 0, &nodes));
    }

    #[test]
    fn collections_take_only_the_places_that_no_copy_waits_for() {
        assert!(has_room(8, Collection, 0, &[node(0, 0, 7)]));
        assert!(!has_room(8, Collection, 0, &[node(0, 1, 7)]));
        assert!(has_room(8, Copy, 0, &[node(0, 0, 7)]));
        assert!(!has_room(8, Copy, 0, &[node(0, 0, 8)]));
    }

    #[test]
    fn the_last_place_goes_to_the_claim_that_has_waited_longest() {
        assert!(!has_room(8, Copy, 50, &[node(5, 1, 0)]));
        assert!(has_room(8, Copy, 150, &[node(5, 1, 0)]));
    }
}
