//! The node's identity: the files in `cluster/` of its data directory.
//!
//! A data directory belongs to one node of one cluster for ever. The private key never leaves it,
//! and is sealed with the data key.

use crate::Error;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use estafette_directory::{DataKey, Sealed};
use estafette_mesh::{Authority, ClusterId, Identity, NodeKey, NodeName};
use estafette_raft::NodeId;
use estafette_storage::Store;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::Duration;

const FOLDER: &str = "cluster";
const FILE: &str = "identity.json";
/// Marks a node that exited because it was removed from the cluster.
const REMOVED_FILE: &str = "removed";
/// Marks a node that has contacted others, which rely on its store from then on.
const STARTED_FILE: &str = "started";
/// The name of `cluster/` while the node is being made standalone.
const RECOVERING_FOLDER: &str = "cluster.recovering";
const VERSION: u8 = 2;
/// The validity of a node's mesh certificate.
pub const CERTIFICATE_LIFE: Duration = Duration::from_secs(90 * 24 * 3600);
/// The certificate is renewed when this much of its validity is left.
const CERTIFICATE_LEFT_MIN: Duration = Duration::from_secs(30 * 24 * 3600);

/// The contents of `cluster/identity.json`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NodeIdentity {
    version: u8,
    /// 32 hexadecimal digits.
    cluster: String,
    /// This node.
    pub node: NodeId,
    #[serde(with = "base")]
    key: Vec<u8>,
    #[serde(with = "base")]
    certificate: Vec<u8>,
    #[serde(with = "base")]
    authority: Vec<u8>,
    /// When the certificate was issued, in seconds since 1970.
    certified_s: u64,
    /// The addresses of the other nodes at the time of joining.
    pub(crate) peers: Vec<(NodeId, String)>,
    /// The value of `cluster.zone` that was last applied. A join token or an operator may have chosen
    /// another zone, which holds until the setting changes.
    #[serde(default)]
    pub zone: String,
}

mod base {
    use super::{URL_SAFE_NO_PAD, *};
    use serde::{Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(bytes: &[u8], serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&URL_SAFE_NO_PAD.encode(bytes))
    }

    pub(super) fn deserialize<'a, D: Deserializer<'a>>(deserializer: D) -> Result<Vec<u8>, D::Error> {
        URL_SAFE_NO_PAD.decode(String::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

fn now_s() -> u64 {
    estafette_storage::now_ms() / 1000
}

impl NodeIdentity {
    /// An identity with a certificate issued now. `peers` are the other nodes and their addresses.
    pub fn new(
        cluster: ClusterId,
        node: NodeId,
        key: Sealed,
        certificate: Vec<u8>,
        authority: Vec<u8>,
        peers: Vec<(NodeId, String)>,
    ) -> NodeIdentity {
        NodeIdentity {
            version: VERSION,
            cluster: cluster.to_string(),
            node,
            key: key.into_bytes(),
            certificate,
            authority,
            certified_s: now_s(),
            peers,
            zone: String::new(),
        }
    }

    /// This identity with another applied value of `cluster.zone`.
    #[must_use]
    pub fn with_zone(&self, zone: &str) -> NodeIdentity {
        NodeIdentity { zone: zone.to_owned(), ..self.clone() }
    }

    fn path(data: &Path) -> PathBuf {
        data.join(FOLDER).join(FILE)
    }

    /// Reads the identity from a data directory; `None` if the node is standalone.
    ///
    /// # Errors
    /// [`Error::File`]; [`Error::BadIdentity`] if the file is corrupt or of another version.
    pub fn read(data: &Path) -> Result<Option<NodeIdentity>, Error> {
        NodeIdentity::read_file(NodeIdentity::path(data))
    }

    /// Like [`NodeIdentity::read`], but also finds the identity that an unfinished recovery has set aside.
    ///
    /// # Errors
    /// As for [`NodeIdentity::read`].
    pub fn read_even_recovering(data: &Path) -> Result<Option<NodeIdentity>, Error> {
        let folder = if is_recovering(data) { RECOVERING_FOLDER } else { FOLDER };
        NodeIdentity::read_file(data.join(folder).join(FILE))
    }

    fn read_file(path: PathBuf) -> Result<Option<NodeIdentity>, Error> {
        let text = match std::fs::read(&path) {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(None),
            text => text.map_err(|source| Error::File { path: path.clone(), source })?,
        };
        let identity: NodeIdentity = serde_json::from_slice(&text)
            .map_err(|error| Error::BadIdentity { path: path.clone(), reason: error.to_string() })?;
        if identity.version != VERSION {
            let reason =
                format!("it has version {}, but this program reads version {VERSION}", identity.version);
            return Err(Error::BadIdentity { path, reason });
        }
        Ok(Some(identity))
    }

    /// Writes the identity atomically, readable only by its owner.
    ///
    /// # Errors
    /// [`Error::File`].
    pub fn write(&self, data: &Path) -> Result<(), Error> {
        let text = serde_json::to_vec_pretty(self)
            .map_err(|error| Error::File { path: NodeIdentity::path(data), source: error.into() })?;
        write(data, FILE, &text)
    }

    /// The cluster; `None` if the file holds no valid id.
    pub fn cluster(&self) -> Option<ClusterId> {
        ClusterId::parse(&self.cluster)
    }

    fn key(&self, data_key: &DataKey) -> Result<NodeKey, Error> {
        Ok(NodeKey::from_pkcs8(&data_key.open(&Sealed::from_bytes(self.key.clone()))?)?)
    }

    /// The certificate and key for the mesh.
    pub(crate) fn credentials(&self, data_key: &DataKey) -> Result<Identity, Error> {
        let cluster = self.cluster().ok_or_else(|| Error::BadIdentity {
            path: Path::new(FOLDER).join(FILE),
            reason: "the cluster id is invalid".to_owned(),
        })?;
        let node = NodeName(self.node.0);
        Ok(Identity::new(
            cluster,
            node,
            self.certificate.clone(),
            &self.key(data_key)?,
            self.authority.clone(),
        )?)
    }

    /// Whether the certificate is invalid or close to its expiry, or the data key has been rotated.
    pub fn is_to_be_renewed(&self, data_key: &DataKey) -> bool {
        let age = now_s().saturating_sub(self.certified_s);
        age + CERTIFICATE_LEFT_MIN.as_secs() >= CERTIFICATE_LIFE.as_secs()
            || self.credentials(data_key).is_err()
            || !data_key.is_current(&Sealed::from_bytes(self.key.clone()))
    }

    /// This identity with a new certificate.
    ///
    /// # Errors
    /// [`Error::Mesh`] if the key is invalid or signing fails.
    pub fn renewed(&self, data_key: &DataKey, authority: &Authority) -> Result<NodeIdentity, Error> {
        let key = self.key(data_key)?;
        let certificate = authority.certify(NodeName(self.node.0), key.public_key()?, CERTIFICATE_LIFE)?;
        let key = data_key.seal(key.pkcs8()).into_bytes();
        Ok(NodeIdentity { key, certificate, certified_s: now_s(), ..self.clone() })
    }
}

/// Writes a file in `cluster/` atomically, readable only by its owner.
fn write(data: &Path, name: &str, text: &[u8]) -> Result<(), Error> {
    crate::write_private(&data.join(FOLDER).join(name), text)
}

/// Records that the node was removed, for commands that wait for it after its server has exited.
///
/// # Errors
/// [`Error::File`].
pub fn mark_removed(data: &Path) -> Result<(), Error> {
    write(data, REMOVED_FILE, b"This node was removed from its cluster; its data directory can be removed.\n")
}

/// Whether the node of this data directory exited because it was removed from its cluster.
pub fn was_removed(data: &Path) -> bool {
    data.join(FOLDER).join(REMOVED_FILE).exists()
}

/// Records that the node has a store. This must precede any contact with other nodes.
pub(crate) fn mark_started(data: &Path) -> Result<(), Error> {
    if has_started(data) {
        return Ok(());
    }
    write(data, STARTED_FILE, b"Other nodes rely on the store of this one; it does not start without it.\n")
}

fn has_started(data: &Path) -> bool {
    data.join(FOLDER).join(STARTED_FILE).exists()
}

/// Takes the node out of its cluster, and keeps it from starting until [`end_recovery`].
///
/// # Errors
/// [`Error::File`].
pub fn begin_recovery(data: &Path) -> Result<(), Error> {
    let path = data.join(FOLDER);
    let moved =
        if is_recovering(data) { Ok(()) } else { std::fs::rename(&path, data.join(RECOVERING_FOLDER)) };
    moved.and_then(|()| std::fs::File::open(data)?.sync_all()).map_err(|source| Error::File { path, source })
}

/// Whether a recovery has begun in this data directory and has not ended.
pub fn is_recovering(data: &Path) -> bool {
    data.join(RECOVERING_FOLDER).exists()
}

/// Gives the node its identity back after [`begin_recovery`], and lets it start.
///
/// # Errors
/// [`Error::File`].
pub fn resume_membership(data: &Path) -> Result<(), Error> {
    let path = data.join(RECOVERING_FOLDER);
    let moved =
        std::fs::rename(&path, data.join(FOLDER)).and_then(|()| std::fs::File::open(data)?.sync_all());
    moved.map_err(|source| Error::File { path, source })
}

/// Deletes the node's former identity, and lets it start.
///
/// # Errors
/// [`Error::File`].
pub fn end_recovery(data: &Path) -> Result<(), Error> {
    let path = data.join(RECOVERING_FOLDER);
    let removed = std::fs::remove_dir_all(&path).and_then(|()| std::fs::File::open(data)?.sync_all());
    removed.map_err(|source| Error::File { path, source })
}

/// Checks that a node may start from this data directory.
///
/// # Errors
/// [`Error::Removed`]; [`Error::Recovering`]; [`Error::StoreLost`] if it has an identity and its store is gone.
pub fn may_start(data: &Path) -> Result<(), Error> {
    if was_removed(data) {
        return Err(Error::Removed(data.to_owned()));
    }
    if is_recovering(data) {
        return Err(Error::Recovering(data.to_owned()));
    }
    match NodeIdentity::read(data)? {
        Some(identity) if has_started(data) && !Store::is_in(&data.join("store")) => {
            Err(Error::StoreLost(identity.node))
        }
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_identity_comes_back_and_only_its_owner_can_read_it() {
        use std::os::unix::fs::PermissionsExt;
        let folder = tempfile::tempdir().unwrap();
        assert!(NodeIdentity::read(folder.path()).unwrap().is_none());
        let cluster = ClusterId([7; 16]);
        let authority = Authority::create(cluster).unwrap();
        let key = NodeKey::create().unwrap();
        let public = key.public_key().unwrap();
        let certificate = authority.certify(NodeName(3), public, CERTIFICATE_LIFE).unwrap();
        let identity = NodeIdentity::new(
            cluster,
            NodeId(3),
            DataKey::default().seal(key.pkcs8()),
            certificate,
            authority.certificate().to_vec(),
            Vec::new(),
        );
        identity.write(folder.path()).unwrap();
        let read = NodeIdentity::read(folder.path()).unwrap().unwrap();
        assert_eq!((read.node, read.cluster()), (NodeId(3), Some(cluster)));
        read.credentials(&DataKey::default()).unwrap();
        assert!(!read.is_to_be_renewed(&DataKey::default()));
        let mode = NodeIdentity::path(folder.path()).metadata().unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
    }

    #[test]
    fn a_node_is_marked_as_removed_once_it_is() {
        let folder = tempfile::tempdir().unwrap();
        assert!(!was_removed(folder.path()));
        mark_removed(folder.path()).unwrap();
        mark_removed(folder.path()).unwrap();
        assert!(was_removed(folder.path()) && NodeIdentity::read(folder.path()).unwrap().is_none());
    }
}
