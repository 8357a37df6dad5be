//! Cluster initialization, join tokens, and the renewal of this node's mesh certificate.
//!
//! The key of the cluster's CA is in the directory, so every node can issue certificates.

use crate::{Error, JoinToken};
use estafette_directory::{Actor, Change, NewCluster, NodeChange, Origin, View};
use estafette_mesh::{Authority, ClusterId, NodeKey, NodeName};
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_node::{CERTIFICATE_LIFE, FIRST_NODE, MeshNetwork, Network, NodeIdentity, Peers, Settings};
use estafette_raft::NodeId;
use std::sync::Arc;
use std::time::Duration;

/// The default lifetime of a join token, in milliseconds.
pub const TOKEN_VALID_MS: u64 = 24 * 3600 * 1000;
const ZONE_CHECK_INTERVAL: Duration = Duration::from_secs(2);
const RENEWAL_CHECK_INTERVAL: Duration = Duration::from_secs(60);

/// The hash under which the directory recognizes a node's key.
pub(crate) fn key_hash(key: &[u8]) -> [u8; 32] {
    blake3::hash(key).into()
}

fn authority(directory: &View) -> Option<(ClusterId, Result<Authority, estafette_node::Error>)> {
    let data_key = directory.data_key();
    let directory = directory.read();
    let cluster = directory.cluster()?;
    let id = ClusterId(cluster.id);
    let certificate = cluster.authority_certificate.clone();
    let key = data_key.open(&cluster.authority_key).map_err(estafette_node::Error::from);
    Some((id, key.and_then(|key| Ok(Authority::from_parts(id, certificate, &key)?))))
}

/// The id and the CA of this node's cluster.
pub(crate) fn authority_of(directory: &View) -> Result<(ClusterId, Authority), Error> {
    let (id, made) = authority(directory).ok_or(Error::Standalone)?;
    Ok((id, made?))
}

/// Whether this node initialized the cluster and is still its only member.
fn is_founder_alone(own: NodeId, mut nodes: impl Iterator<Item = NodeId>) -> bool {
    own == FIRST_NODE && nodes.next() == Some(FIRST_NODE) && nodes.next().is_none()
}

/// Creates a cluster, admits nodes to it and keeps this node's certificate valid.
pub struct Membership {
    pub(crate) peers: Arc<Peers>,
    network: Arc<MeshNetwork>,
    settings: Settings,
}

impl Membership {
    /// `network` must be the network of `peers`.
    pub fn new(peers: Arc<Peers>, network: Arc<MeshNetwork>, settings: Settings) -> Arc<Membership> {
        Arc::new(Membership { peers, network, settings })
    }

    /// Starts accepting join requests, activating formats, publishing the zone and renewing the certificate.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        self.network.handlers().register_join(self);
        crate::upgrade::start(&self.peers, jobs);
        jobs.add(Job::every("node-zone", ZONE_CHECK_INTERVAL), self, Membership::publish_zone);
        let job = Job::every("mesh-certificate-renewal", RENEWAL_CHECK_INTERVAL);
        jobs.add(job, self, |membership| async move { membership.renew_certificate() });
    }

    /// Connects to the other nodes, if this node belongs to a cluster.
    ///
    /// # Errors
    /// As [`MeshNetwork::connect`].
    #[crate::boxed]
    pub async fn connect(&self) -> Result<(), Error> {
        // The certificate may have expired while the node was down.
        if let Err(error) = self.renew_certificate() {
            tracing::error!(%error, "cannot renew the mesh certificate");
        }
        self.network.connect(self.peers.raft()).await?;
        self.peers.sync_nodes();
        Ok(())
    }

    /// Turns a standalone node into a cluster of one. An interrupted call can be repeated.
    ///
    /// # Errors
    /// [`Error::Joined`] if other nodes have joined, [`Error::Advertised`], or a failure of the
    /// directory or the mesh.
    #[crate::boxed]
    pub async fn init(&self, actor: Actor, origin: Origin) -> Result<(), Error> {
        if self.peers.is_joined() {
            return self.resume_init(actor, origin).await;
        }
        let address = self.settings.advertised().map_err(Error::Advertised)?;
        let (id, authority) = match authority(self.peers.directory()) {
            Some((id, authority)) => (id, authority?),
            None => {
                let id = ClusterId::random()?;
                (id, Authority::create(id)?)
            }
        };
        let key = NodeKey::create()?;
        let public = key.public_key()?;
        let cluster = NewCluster {
            id: id.0,
            authority_certificate: authority.certificate().to_vec(),
            authority_key: self.network.data_key().seal(authority.key()),
            node: FIRST_NODE,
            address,
            zone: self.settings.zone.clone(),
            key_hash: key_hash(&public.0),
        };
        self.peers.change(actor, origin, Change::InitCluster(cluster)).await?;
        let certificate = authority.certify(NodeName(FIRST_NODE.0), public, CERTIFICATE_LIFE)?;
        let ca = authority.certificate().to_vec();
        let key = self.network.data_key().seal(key.pkcs8());
        let identity = NodeIdentity::new(id, FIRST_NODE, key, certificate, ca, Vec::new());
        self.network.set_identity(identity.with_zone(&self.settings.zone))?;
        self.network.connect(self.peers.raft()).await?;
        tracing::info!(cluster = %id, "cluster initialized");
        Ok(())
    }

    /// Repeating `init` is allowed until a second node joins: the operator may have lost the token, or
    /// changed the advertised address.
    async fn resume_init(&self, actor: Actor, origin: Origin) -> Result<(), Error> {
        let directory = self.peers.directory();
        if !is_founder_alone(self.peers.id(), directory.read().nodes().map(|node| node.id)) {
            return Err(Error::Joined);
        }
        let address = self.settings.advertised().map_err(Error::Advertised)?;
        let known = directory.read().node(FIRST_NODE).map(|node| node.address.clone());
        if known.as_ref() != Some(&address) {
            let change = NodeChange::Address(address);
            self.peers.change(actor, origin, Change::ChangeNode { node: FIRST_NODE, change }).await?;
        }
        Ok(self.network.connect(self.peers.raft()).await?)
    }

    /// Creates a token that admits one node within `valid`. `label` sets that node's failure domain.
    ///
    /// # Errors
    /// [`Error::Standalone`] on a standalone node, or a failure of the directory.
    #[crate::boxed]
    pub async fn token(
        &self,
        actor: Actor,
        origin: Origin,
        valid: Duration,
        label: Option<String>,
    ) -> Result<JoinToken, Error> {
        let (id, authority) = authority_of(self.peers.directory())?;
        let mut secret = [0; 32];
        getrandom::fill(&mut secret).map_err(|_| Error::Random)?;
        let change = Change::CreateJoinToken {
            secret_hash: JoinToken::secret_hash(&secret),
            valid_ms: u64::try_from(valid.as_millis()).unwrap_or(u64::MAX),
            zone: label,
        };
        self.peers.change(actor, origin, change).await?;
        let addresses = self.peers.directory().read().nodes().map(|node| node.address.clone()).collect();
        Ok(JoinToken { cluster: id.0, fingerprint: authority.fingerprint(), secret, addresses })
    }

    /// Writes `cluster.zone` to the directory after the setting has changed.
    async fn publish_zone(self: Arc<Self>) -> JobResult {
        let zone = &self.settings.zone;
        let outdated = self.network.identity().filter(|identity| identity.zone != *zone);
        if let Some(identity) = outdated.filter(|_| self.peers.has_current_directory()) {
            let change = NodeChange::Zone(zone.clone());
            self.peers.system_change(Change::ChangeNode { node: identity.node, change }).await?;
            self.network.set_identity(identity.with_zone(zone))?;
            tracing::info!(zone, "the zone of this node has changed");
        }
        Ok(Done)
    }

    fn renew_certificate(&self) -> JobResult {
        if self.network.needs_renewal() {
            self.network.renew(&authority_of(self.peers.directory())?.1)?;
            tracing::info!("mesh certificate renewed");
        }
        Ok(Done)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_is_founded_again_by_its_first_node_alone() {
        let is_alone = |own, nodes: &[u64]| is_founder_alone(NodeId(own), nodes.iter().copied().map(NodeId));
        assert!(is_alone(1, &[1]));
        for (own, nodes) in [(1, vec![1, 2]), (2, vec![2]), (1, vec![2]), (2, vec![1]), (1, vec![])] {
            assert!(!is_alone(own, &nodes), "{own} {nodes:?}");
        }
    }
}
