//! Both sides of the join protocol: the request of a new node, and the response of a member.
//!
//! The new node generates its key and sends only the public part. The cluster stores only the hash
//! of a token's secret. Joining is idempotent: a retry from the same data directory presents the same
//! key and gets the same node id. The response has the cluster's data key, so a used token and a public
//! key must not suffice for a retry.

use crate::init::{authority_of, key_hash};
use crate::{Error, JoinToken, Membership};
use bytes::Bytes;
use estafette_directory::{Actor, Change, DataKey, Directory, FORMAT_NEWEST, Origin, Reply, StoreRows};
use estafette_mesh::{BoxFuture, ClusterId, NodeKey, NodeName, PublicKey, request_join};
use estafette_node::{CERTIFICATE_LIFE, JoinHandler, NodeIdentity, Peers, Sealing, Settings, may_start};
use estafette_raft::NodeId;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::Store;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// How long one member may take to respond.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(20);
/// Holds the key until the join is complete.
const KEY_FILE: &str = "joining.key";
/// The entries of a store's folder that belong to its database. That comes last, so that an interrupted
/// join finds the store again.
const STORE_ENTRIES: [&str; 8] =
    ["cold-heartbeat", "notes", "cut", "cut.old", "key-id", "content", "watermark", "db"];

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct JoinRequest {
    /// The highest cluster format that the new node supports.
    #[n(0)] format: u32,
    #[cbor(n(1), with = "as_bytes")] secret: [u8; 32],
    #[cbor(n(2), with = "as_bytes")] public_key: [u8; 32],
    #[n(3)] address: String,
    #[n(4)] label: String,
    /// A value that only the holder of the private key can repeat.
    #[cbor(n(5), with = "as_bytes")] retry_secret: [u8; 32],
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct JoinResponse {
    #[n(0)] node: u64,
    #[cbor(n(1), with = "as_bytes")] certificate: Vec<u8>,
    #[cbor(n(2), with = "as_bytes")] authority: Vec<u8>,
    #[n(3)] peers: Vec<(u64, String)>,
    #[n(4)] data_key: DataKey,
}

impl JoinHandler for Membership {
    fn join(self: Arc<Self>, from: SocketAddr, request: Bytes) -> BoxFuture<'static, Result<Bytes, String>> {
        Box::pin(async move { admit(&self.peers, from, request).await })
    }
}

/// Admits a node, or returns the reason for rejecting it.
async fn admit(peers: &Peers, from: SocketAddr, request: Bytes) -> Result<Bytes, String> {
    let join_request: JoinRequest =
        estafette_record::decode(&request).map_err(|_| "the join request is from an incompatible version")?;
    let active = peers.directory().read().format();
    if join_request.format < active {
        return Err(format!(
            "the cluster uses format {active}, which this program does not support; upgrade it"
        ));
    }
    let admitted = match admit_known(peers, from, join_request).await {
        Ok(admitted) => admitted,
        Err(Error::Peers(estafette_node::Error::Refused(refusal))) => return Err(refusal.to_string()),
        Err(error) => {
            tracing::warn!(%from, %error, "cannot admit a node");
            return Err(format!("the cluster cannot admit a node now: {error}"));
        }
    };
    Ok(estafette_record::encode(&admitted).into())
}

async fn admit_known(
    peers: &Peers,
    from: SocketAddr,
    join_request: JoinRequest,
) -> Result<JoinResponse, Error> {
    let (_, authority) = authority_of(peers.directory())?;
    let change = Change::AdmitNode {
        secret_hash: JoinToken::secret_hash(&join_request.secret),
        key_hash: key_hash([join_request.public_key, join_request.retry_secret].as_flattened()),
        address: join_request.address,
        zone: join_request.label,
    };
    let reply = peers.change(Actor::System, Origin::Client(from.ip()), change).await?;
    let Reply::Node(node) = reply else {
        return Err(Error::NotAdmitted("unexpected reply from the directory".to_owned()));
    };
    let certificate =
        authority.certify(NodeName(node.0), PublicKey(join_request.public_key), CERTIFICATE_LIFE)?;
    let nodes = peers.directory().read().nodes().map(|node| (node.id.0, node.address.clone())).collect();
    peers.sync_nodes();
    tracing::info!(%node, %from, "node admitted");
    let authority = authority.certificate().to_vec();
    let data_key = peers.directory().data_key().clone();
    Ok(JoinResponse { node: node.0, certificate, authority, peers: nodes, data_key })
}

/// The result of [`join`].
#[derive(Debug, PartialEq, Eq)]
pub struct Joined {
    /// The id that the cluster assigned.
    pub node: NodeId,
    /// Whether the node had joined before and its server has not been started since.
    pub already: bool,
}

/// Joins a cluster with an empty data directory, or with that of a stopped server that has never had
/// a domain. The store of such a server is discarded. The node's server is started afterwards.
///
/// # Errors
/// [`Error::NotEmpty`], [`Error::Running`], [`Error::UnusedStore`], [`Error::Joined`],
/// [`Error::Advertised`], [`Error::Unreachable`]; [`Error::NotAdmitted`] with the cluster's reason.
#[crate::boxed]
pub async fn join(
    data: &Path,
    settings: &Settings,
    sealing: &Sealing,
    token: &JoinToken,
) -> Result<Joined, Error> {
    let cluster = ClusterId(token.cluster);
    let has_store = Store::is_in(&data.join("store"));
    may_start(data)?;
    match NodeIdentity::read(data)? {
        Some(identity) if identity.cluster() == Some(cluster) && !has_store => {
            let _ = std::fs::remove_file(data.join(KEY_FILE));
            return Ok(Joined { node: identity.node, already: true });
        }
        Some(_) => return Err(Error::Joined),
        None => {}
    }
    // The lock of the store keeps a server from starting until the cluster has answered.
    let unused = if has_store { Some(open_unused_store(data)?) } else { None };
    let address = settings.advertised().map_err(Error::Advertised)?;
    let key = key(data, sealing)?;
    let public = key.public_key()?;
    let join_request = JoinRequest {
        format: FORMAT_NEWEST,
        secret: token.secret,
        public_key: public.0,
        address,
        label: settings.zone.clone(),
        retry_secret: blake3::derive_key("Estafette join retry 1", key.pkcs8()),
    };
    let request = Bytes::from(estafette_record::encode(&join_request));
    let admitted = request_admission(token, request).await?;
    let node = NodeId(admitted.node);
    let peers = admitted.peers.into_iter().map(|(node, address)| (NodeId(node), address)).collect();
    if let Some(store) = unused {
        discard_store(data, store).map_err(|error| unusable(data, error))?;
    }
    sealing.install(data, &admitted.data_key)?;
    let key = admitted.data_key.seal(key.pkcs8());
    let identity = NodeIdentity::new(cluster, node, key, admitted.certificate, admitted.authority, peers);
    identity.with_zone(&settings.zone).write(data)?;
    let _ = std::fs::remove_file(data.join(KEY_FILE));
    Ok(Joined { node, already: false })
}

fn unusable(data: &Path, reason: impl ToString) -> Error {
    Error::UnusedStore { data: data.to_owned(), reason: reason.to_string() }
}

/// Opens the store that a server has created by starting on an empty disk, and refuses any other.
fn open_unused_store(data: &Path) -> Result<Store, Error> {
    let store = match Store::open(&data.join("store"), estafette_storage::Settings::default()) {
        Err(estafette_storage::Error::Locked { .. }) => return Err(Error::Running(data.to_owned())),
        opened => opened.map_err(|error| unusable(data, error))?,
    };
    let directory = Directory::load(&StoreRows(&store)).map_err(|error| unusable(data, error))?;
    // Mail can stay in the queue and in the message log after its domain has been purged.
    if directory.has_had_domains() { Err(Error::NotEmpty(data.to_owned())) } else { Ok(store) }
}

/// Deletes a store and the snapshots of its Raft groups. Other files in their folders stay, because
/// the folders may be mount points, or hold what an operator has set aside.
fn discard_store(data: &Path, store: Store) -> std::io::Result<()> {
    drop(store);
    let snapshots = data.join("snapshots");
    if snapshots.exists() {
        for entry in std::fs::read_dir(&snapshots)? {
            let path = entry?.path();
            if path.is_file() && path.extension().is_some_and(|extension| extension == "snapshot") {
                std::fs::remove_file(path)?;
            }
        }
        std::fs::File::open(&snapshots)?.sync_all()?;
    }
    let folder = data.join("store");
    for name in STORE_ENTRIES {
        let path = folder.join(name);
        if path.is_dir() {
            std::fs::remove_dir_all(path)?;
        } else if path.exists() {
            std::fs::remove_file(path)?;
        }
    }
    std::fs::File::open(folder)?.sync_all()
}

/// Tries the token's members in order until one admits the node. A rejection is reported in
/// preference to a connection failure.
async fn request_admission(token: &JoinToken, request: Bytes) -> Result<JoinResponse, Error> {
    let mut refused = None;
    let mut unreachable = None;
    for address in &token.addresses {
        let join_request = request_join(
            address,
            ClusterId(token.cluster),
            token.fingerprint,
            request.clone(),
            REQUEST_TIMEOUT,
        );
        let error = match join_request.await {
            Ok(answer) => return estafette_record::decode(&answer).map_err(|_| Error::Token),
            Err(error) => error,
        };
        let is_rejection = matches!(error, estafette_mesh::Error::Refused { .. });
        let slot = if is_rejection { &mut refused } else { &mut unreachable };
        *slot = Some(error.to_string());
    }
    Err(refused.map(Error::NotAdmitted).or(unreachable.map(Error::Unreachable)).unwrap_or(Error::Token))
}

/// Loads the key of an interrupted join, or generates and stores a new one.
fn key(data: &Path, sealing: &Sealing) -> Result<NodeKey, Error> {
    let stored = sealing.read_file(data, KEY_FILE)?;
    let key = stored.map_or_else(NodeKey::create, |bytes| NodeKey::from_pkcs8(&bytes))?;
    sealing.write_file(data, KEY_FILE, key.pkcs8())?;
    Ok(key)
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_mesh::Authority;
    use estafette_node::mark_removed;

    #[tokio::test]
    async fn joining_is_idempotent_until_the_first_start() {
        let folder = tempfile::tempdir().unwrap();
        let id = ClusterId([7; 16]);
        let authority = Authority::create(id).unwrap();
        let key = NodeKey::create().unwrap();
        let certificate =
            authority.certify(NodeName(3), key.public_key().unwrap(), CERTIFICATE_LIFE).unwrap();
        let authority = authority.certificate().to_vec();
        NodeIdentity::new(
            id,
            NodeId(3),
            DataKey::default().seal(key.pkcs8()),
            certificate,
            authority,
            Vec::new(),
        )
        .write(folder.path())
        .unwrap();
        let join = async |cluster| {
            let token = JoinToken { cluster, fingerprint: [0; 32], secret: [0; 32], addresses: Vec::new() };
            super::join(folder.path(), &Settings::default(), &Sealing::default(), &token).await
        };
        assert_eq!(join(id.0).await.unwrap(), Joined { node: NodeId(3), already: true });
        assert!(matches!(join([8; 16]).await, Err(Error::Joined)));
        mark_removed(folder.path()).unwrap();
        assert!(matches!(join(id.0).await, Err(Error::Peers(estafette_node::Error::Removed(_)))));
        std::fs::remove_file(folder.path().join("cluster/removed")).unwrap();
        drop(Store::open(&folder.path().join("store"), estafette_storage::Settings::default()).unwrap());
        assert!(matches!(join(id.0).await, Err(Error::Joined)));
    }

    /// No address responds, so the error names the last one.
    #[tokio::test]
    async fn a_joining_node_tries_all_members() {
        let authority = Authority::create(ClusterId([7; 16])).unwrap();
        let nobody = || std::net::TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
        let addresses = vec![nobody(), nobody()];
        let token = JoinToken {
            cluster: [7; 16],
            fingerprint: authority.fingerprint(),
            secret: [0; 32],
            addresses: addresses.clone(),
        };
        let error = request_admission(&token, Bytes::new()).await.err().unwrap().to_string();
        assert!(error.contains(&addresses[1]) && !error.contains("rejected"), "{error}");
    }
}
