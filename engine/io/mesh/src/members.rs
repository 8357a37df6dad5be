//! The set of peers, with the outgoing and incoming connections of each. Removing a peer closes all
//! of its connections and streams.

use crate::connection::Stop;
use crate::link::{Link, LinkStatus, LocalNode};
use crate::streams::{Side, Slot};
use crate::{Channel, NodeName, Serve};
use parking_lot::RwLock;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{Semaphore, mpsc, watch};

/// Part of the reason that is sent to a node outside the peer set. That node can find it in
/// [`crate::LinkStatus::last_error`].
pub const REMOVED: &str = "was removed from the cluster";

/// The connection state of one peer.
#[derive(Clone, Debug)]
pub struct PeerStatus {
    /// The peer's ID.
    pub node: NodeName,
    /// The peer's host and port.
    pub address: String,
    /// The outgoing links to the peer, one per channel.
    pub links: Vec<LinkStatus>,
    /// The channels on which the peer has connected to this node.
    pub inbound_channels: Vec<Channel>,
}

/// The state that all connections of a node share.
pub(crate) struct Shared {
    pub(crate) local: Arc<LocalNode>,
    pub(crate) serve: Arc<dyn Serve>,
    /// Limits the number of concurrent join requests.
    pub(crate) joins: Semaphore,
    members: RwLock<Members>,
}

#[derive(Default)]
struct Members {
    peers: BTreeMap<NodeName, Peer>,
    accepted: BTreeMap<(NodeName, Channel), Accepted>,
    last_accepted: u64,
    ended: bool,
}

struct Peer {
    address: String,
    links: BTreeMap<Channel, Arc<Link>>,
    /// Limits concurrent stream handshakes, because the peer allows few unauthenticated
    /// connections.
    dials: Arc<Semaphore>,
}

/// The slot, address and handshake limit needed to open a stream.
pub(crate) struct StreamRoute {
    pub(crate) slot: Slot,
    pub(crate) address: String,
    pub(crate) dials: Arc<Semaphore>,
}

/// An incoming connection from a member.
struct Accepted {
    number: u64,
    stop: watch::Sender<Option<Arc<str>>>,
}

/// The registration of an incoming connection, removed on drop.
pub(crate) struct Admitted {
    shared: Arc<Shared>,
    pub(crate) node: NodeName,
    pub(crate) channel: Channel,
    number: u64,
    pub(crate) stop: Stop,
}

impl Drop for Admitted {
    fn drop(&mut self) {
        let mut members = self.shared.members.write();
        let slot = (self.node, self.channel);
        if members.accepted.get(&slot).is_some_and(|accepted| accepted.number == self.number) {
            members.accepted.remove(&slot);
        }
    }
}

impl Shared {
    pub(crate) fn new(local: Arc<LocalNode>, serve: Arc<dyn Serve>) -> Shared {
        let joins = Semaphore::new(local.settings.joins_max.min(Semaphore::MAX_PERMITS));
        Shared { local, serve, joins, members: RwLock::default() }
    }

    pub(crate) fn set_peers(&self, mut wanted: BTreeMap<NodeName, String>, alive: &mpsc::Sender<()>) {
        let local = self.local.tls.load().identity.node();
        wanted.remove(&local);
        let mut members = self.members.write();
        if members.ended {
            return;
        }
        let gone: Arc<str> = format!("the node {REMOVED}, according to {local}").into();
        let moved: Arc<str> = "the peer's address has changed".into();
        members.peers.retain(|node, peer| {
            let reason = match wanted.get(node) {
                Some(address) if *address == peer.address => return true,
                Some(_) => &moved,
                None => {
                    self.local.streams.abort_peer(*node, &gone);
                    &gone
                }
            };
            peer.links.values().for_each(|link| link.close(reason));
            false
        });
        members.accepted.retain(|(node, _), accepted| {
            let stays = wanted.contains_key(node);
            if !stays {
                accepted.stop.send_replace(Some(Arc::clone(&gone)));
            }
            stays
        });
        for (node, address) in wanted {
            members.peers.entry(node).or_insert_with(|| {
                let link = |channel| {
                    Link::start(Arc::clone(&self.local), node, channel, address.clone(), alive.clone())
                };
                let links = Channel::ALL.into_iter().map(|channel| (channel, link(channel))).collect();
                let dials = self.local.settings.stream_dials_max.clamp(1, Semaphore::MAX_PERMITS);
                Peer { address, links, dials: Arc::new(Semaphore::new(dials)) }
            });
        }
    }

    pub(crate) fn link(&self, to: NodeName, channel: Channel) -> Option<Arc<Link>> {
        self.members.read().peers.get(&to)?.links.get(&channel).cloned()
    }

    /// Registers a connection from `node` if it is a member, and closes its previous connection on
    /// that channel.
    pub(crate) fn admit(self: &Arc<Self>, node: NodeName, channel: Channel) -> Result<Admitted, String> {
        let mut members = self.members.write();
        if members.ended {
            return Err("the node is shutting down".to_owned());
        }
        let Some(peer) = members.peers.get(&node) else { return Err(not_a_member(node)) };
        peer.links.values().for_each(|link| link.retry_now());
        members.last_accepted += 1;
        let number = members.last_accepted;
        let (sender, stop) = watch::channel(None);
        let accepted = Accepted { number, stop: sender };
        if let Some(older) = members.accepted.insert((node, channel), accepted) {
            older.stop.send_replace(Some("replaced by a newer connection".into()));
        }
        Ok(Admitted { shared: Arc::clone(self), node, channel, number, stop })
    }

    /// Reserves a slot for an outgoing stream, or returns the reason why there is none.
    pub(crate) fn stream_to(&self, to: NodeName) -> Result<StreamRoute, Arc<str>> {
        let members = self.members.read();
        let peer = members.peers.get(&to).ok_or("not a known peer")?;
        let slot = self.local.streams.enter(to, Side::Outbound)?;
        // The links must be active, because their keepalives detect a dead peer.
        peer.links.values().for_each(|link| link.retry_now());
        Ok(StreamRoute { slot, address: peer.address.clone(), dials: Arc::clone(&peer.dials) })
    }

    /// Reserves a slot for an incoming stream if `node` is a member.
    pub(crate) fn admit_stream(&self, node: NodeName) -> Result<Slot, String> {
        let members = self.members.read();
        let Some(peer) = members.peers.get(&node) else { return Err(not_a_member(node)) };
        let slot = self.local.streams.enter(node, Side::Inbound).map_err(|reason| reason.to_string())?;
        peer.links.values().for_each(|link| link.retry_now());
        Ok(slot)
    }

    /// Closes all connections with `reason` and rejects new ones.
    pub(crate) fn end(&self, reason: &Arc<str>) {
        self.local.streams.end(reason);
        let mut members = self.members.write();
        members.ended = true;
        for peer in std::mem::take(&mut members.peers).into_values() {
            peer.links.values().for_each(|link| link.close(reason));
        }
        for accepted in std::mem::take(&mut members.accepted).into_values() {
            accepted.stop.send_replace(Some(Arc::clone(reason)));
        }
    }

    pub(crate) fn status(&self) -> Vec<PeerStatus> {
        let members = self.members.read();
        let status = |(node, peer): (&NodeName, &Peer)| PeerStatus {
            node: *node,
            address: peer.address.clone(),
            links: peer.links.values().map(|link| link.status()).collect(),
            inbound_channels: Channel::ALL
                .into_iter()
                .filter(|channel| members.accepted.contains_key(&(*node, *channel)))
                .collect(),
        };
        members.peers.iter().map(status).collect()
    }
}

fn not_a_member(node: NodeName) -> String {
    format!("{node} {REMOVED}, or is not yet known to this node")
}
