//! The keys that encrypt the passwords of old servers.
//!
//! Each password has a key of its own, which is a file beside the store. It never enters the Raft
//! log, a snapshot or a backup. Every node fetches the keys of unfinished jobs from the others, and
//! deletes a key when its job ends. All remaining copies of the ciphertext are then unreadable,
//! which sealing the password with the lasting data key would not achieve. That key seals the files.

use crate::Error;
use aws_lc_rs::aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use estafette_directory::{Sealed, SealedPassword};
use estafette_node::job::{Done, Due, Job, JobResult, Jobs};
use estafette_node::{Channel, PeerCall, Peers};
use minicbor::bytes::ByteArray;
use std::collections::BTreeSet;
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use zeroize::Zeroizing;

/// The interval at which the keys are compared with the jobs.
const INTERVAL: Duration = Duration::from_secs(1);
/// The number of intervals after which the files are examined although no job has changed.
const SCAN_INTERVALS: u32 = 600;
/// How long a key may wait for its job to be committed.
const UNUSED_MAX: Duration = Duration::from_secs(600);
/// Asks a node for the key with this ID.
const FETCH: PeerCall<ByteArray<32>, Option<ByteArray<32>>> =
    PeerCall::new("import-key", Channel::Entries, Duration::from_secs(2));

type KeyId = [u8; 32];
type Key = Zeroizing<[u8; 32]>;

/// The keys of this node.
pub(crate) struct Keys {
    folder: PathBuf,
    peers: Arc<Peers>,
}

fn cipher(key: &Key) -> Option<LessSafeKey> {
    UnboundKey::new(&CHACHA20_POLY1305, key.as_slice()).ok().map(LessSafeKey::new)
}

/// A key encrypts only one password, so the nonce can be constant.
fn nonce() -> Nonce {
    Nonce::assume_unique_for_key([0; NONCE_LEN])
}

fn verified(id: &KeyId, bytes: &[u8]) -> Option<Key> {
    bytes.try_into().ok().filter(|_| blake3::hash(bytes) == *id).map(Zeroizing::new)
}

impl Keys {
    pub(crate) fn new(folder: PathBuf, peers: &Arc<Peers>) -> Arc<Keys> {
        let keys = Arc::new(Keys { folder, peers: Arc::clone(peers) });
        peers.serve(FETCH, &keys, |keys, _, id| async move { keys.read(&id).await.map(|key| (*key).into()) });
        keys
    }

    fn path(&self, id: &KeyId) -> PathBuf {
        self.folder.join(hex::encode(id))
    }

    async fn read(&self, id: &KeyId) -> Option<Key> {
        let sealed = Sealed::from_bytes(tokio::fs::read(self.path(id)).await.ok()?);
        verified(id, &self.peers.directory().data_key().open(&sealed).ok()?)
    }

    async fn write(&self, id: &KeyId, key: Key) -> io::Result<()> {
        let folder = self.folder.clone();
        let path = self.path(id);
        let sealed = self.peers.directory().data_key().seal(key.as_slice()).into_bytes();
        let write = move || {
            std::fs::DirBuilder::new().recursive(true).mode(0o700).create(&folder)?;
            let mut options = std::fs::OpenOptions::new();
            let mut file = options.write(true).create(true).truncate(false).mode(0o600).open(path)?;
            file.write_all(&sealed)?;
            file.sync_all()?;
            std::fs::File::open(folder)?.sync_all()
        };
        tokio::task::spawn_blocking(write).await?
    }

    /// Encrypts a password with a new key.
    pub(crate) async fn seal(&self, password: &str) -> Result<SealedPassword, Error> {
        let failed = || Error::Key(io::Error::other("the random number generator or the cipher failed"));
        let mut key = Key::default();
        getrandom::fill(key.as_mut_slice()).map_err(|_| failed())?;
        let key_id = blake3::hash(key.as_slice()).into();
        let mut ciphertext = password.as_bytes().to_vec();
        cipher(&key)
            .and_then(|cipher| cipher.seal_in_place_append_tag(nonce(), Aad::empty(), &mut ciphertext).ok())
            .ok_or_else(failed)?;
        self.write(&key_id, key).await.map_err(Error::Key)?;
        Ok(SealedPassword { key_id, ciphertext })
    }

    /// Decrypts a password; `None` if no reachable node has its key.
    pub(crate) async fn open(&self, sealed: &SealedPassword) -> Option<Zeroizing<String>> {
        let key = self.obtain(&sealed.key_id).await?;
        let mut bytes = Zeroizing::new(sealed.ciphertext.clone());
        let text = cipher(&key)?.open_in_place(nonce(), Aad::empty(), bytes.as_mut_slice()).ok()?;
        Some(Zeroizing::new(str::from_utf8(text).ok()?.to_owned()))
    }

    async fn obtain(&self, id: &KeyId) -> Option<Key> {
        if let Some(key) = self.read(id).await {
            return Some(key);
        }
        let key = verified(id, &*self.peers.call_any(FETCH, self.peers.connected(), &(*id).into()).await?)?;
        if let Err(error) = self.write(id, key.clone()).await {
            tracing::warn!(%error, "cannot store the key of an IMAP import");
        }
        Some(key)
    }

    fn wanted(&self) -> BTreeSet<KeyId> {
        let directory = self.peers.directory().read();
        directory.imap_imports().filter_map(|job| Some(job.password.as_ref()?.key_id)).collect()
    }

    pub(crate) fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        let job = Job::every("imap-import-keys", INTERVAL);
        jobs.add_with_state(job, self, |keys, state| Box::pin(keys.follow_jobs(state)));
    }

    /// Fetches the keys of new jobs and deletes those of ended jobs.
    async fn follow_jobs(self: Arc<Self>, (held, scan): &mut (BTreeSet<KeyId>, Due)) -> JobResult {
        let wanted = self.wanted();
        for id in held.difference(&wanted) {
            drop(tokio::fs::remove_file(self.path(id)).await);
        }
        held.retain(|id| wanted.contains(id));
        for id in wanted {
            if !held.contains(&id) && self.obtain(&id).await.is_some() {
                held.insert(id);
            }
        }
        if scan.begin((), INTERVAL * SCAN_INTERVALS) && tokio::fs::try_exists(&self.folder).await? {
            self.delete_unused().await?;
        }
        Ok(Done)
    }

    /// Deletes the keys of jobs that were never committed, or ended while this node was down.
    async fn delete_unused(&self) -> io::Result<()> {
        let mut files = tokio::fs::read_dir(&self.folder).await?;
        self.peers.directory_barrier().await.map_err(io::Error::other)?;
        let wanted: BTreeSet<PathBuf> = self.wanted().iter().map(|id| self.path(id)).collect();
        while let Some(file) = files.next_entry().await? {
            let age = file.metadata().await?.modified()?.elapsed().unwrap_or_default();
            if age > UNUSED_MAX && !wanted.contains(&file.path()) {
                tokio::fs::remove_file(file.path()).await?;
            }
        }
        Ok(())
    }
}
