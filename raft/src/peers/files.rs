//! Transfers snapshot files between nodes (InstallSnapshot, Raft §7).
//!
//! Each part is acknowledged before the next is sent, which gives the receiver flow control. An
//! incomplete file is removed at startup, or after its sender has been silent for too long.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use estafette_storage::Store;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::PeerClient;
use super::wire::{Refused, Reply, Rpc, SnapshotPart};
use crate::blocking::blocking;
use crate::codec::VoteRow;
use crate::{Channel, GroupId, NodeId, TransportError};

/// The size of one part.
const PART_BYTES: usize = 1 << 20;
/// The maximum number of concurrent incoming transfers.
const FILES_MAX: usize = 64;
/// How long an incomplete file waits for its next part.
const PART_WAIT: Duration = Duration::from_secs(60);
/// The name prefix of a file that is being received.
const INCOMING_PREFIX: &str = "incoming-";

/// The incoming snapshot files, by sender and transfer ID.
pub(crate) struct Files {
    folder: PathBuf,
    incoming: Mutex<HashMap<(NodeId, u64), Incoming>>,
}

struct Incoming {
    file: File,
    path: PathBuf,
    bytes: u64,
    since: Instant,
}

impl Drop for Incoming {
    /// An installed file has been renamed by now, so this removes only unused files.
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

/// A completely received file. It is removed on drop unless it was renamed.
pub(crate) struct Received(Incoming);

impl Received {
    pub(crate) fn path(&self) -> &Path {
        &self.0.path
    }
}

impl Files {
    /// Uses `folder` for incoming files, and removes incomplete ones from an earlier run.
    pub(crate) fn new(folder: PathBuf) -> Files {
        for file in fs::read_dir(&folder).into_iter().flatten().flatten() {
            if file.file_name().to_string_lossy().starts_with(INCOMING_PREFIX) {
                let _ = fs::remove_file(file.path());
            }
        }
        Files { folder, incoming: Mutex::default() }
    }

    /// Returns the snapshot directory.
    pub(crate) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Removes the files of abandoned transfers, and returns whether any other is incomplete.
    pub(crate) fn is_receiving(&self) -> bool {
        let mut all = self.incoming.lock();
        all.retain(|_, incoming| incoming.since.elapsed() < PART_WAIT);
        !all.is_empty()
    }

    /// Appends a part, and returns the file after the last one. This call blocks.
    pub(crate) fn add(
        &self,
        from: NodeId,
        group: GroupId,
        part: &SnapshotPart,
        bytes: &[u8],
    ) -> Result<Option<Received>, Refused> {
        let SnapshotPart { transfer, offset, last, .. } = *part;
        let mut incoming = self.take(from, group, transfer, offset)?;
        let written = incoming.file.write_all(bytes);
        if let Err(error) = written {
            tracing::warn!(%group, %from, %error, "cannot write incoming snapshot");
            return Err(Refused::Storage);
        }
        incoming.bytes += bytes.len() as u64;
        incoming.since = Instant::now();
        if last {
            return Ok(Some(Received(incoming)));
        }
        self.incoming.lock().insert((from, transfer), incoming);
        Ok(None)
    }

    fn take(&self, from: NodeId, group: GroupId, transfer: u64, offset: u64) -> Result<Incoming, Refused> {
        let mut all = self.incoming.lock();
        all.retain(|_, incoming| incoming.since.elapsed() < PART_WAIT);
        if offset > 0 {
            let incoming = all.remove(&(from, transfer)).filter(|incoming| incoming.bytes == offset);
            return incoming.ok_or(Refused::Unknown);
        }
        if all.len() >= FILES_MAX {
            return Err(Refused::Storage);
        }
        let path = self.folder.join(format!("{INCOMING_PREFIX}{group}-{from}-{transfer:016x}"));
        let made = fs::create_dir_all(&self.folder).and_then(|()| File::create(&path));
        let file = made.map_err(|_| Refused::Storage)?;
        Ok(Incoming { file, path, bytes: 0, since: Instant::now() })
    }
}

impl PeerClient {
    /// Sends a snapshot file, and returns the receiver's vote after it has installed the snapshot.
    ///
    /// # Errors
    /// A [`SendSnapshotError`] if the peer is unreachable or rejects the file, or if the file
    /// cannot be read.
    pub(crate) async fn send_file(
        &self,
        to: NodeId,
        group: GroupId,
        vote: VoteRow,
        file: File,
        rebuild: bool,
    ) -> Result<VoteRow, SendSnapshotError> {
        let file = Arc::new(file);
        let mut number = [0; 8];
        getrandom::fill(&mut number).map_err(|_| SendSnapshotError::Unreadable)?;
        let transfer = u64::from_le_bytes(number);
        let mut offset = 0;
        loop {
            let (bytes, last) = read_part(&self.store, Arc::clone(&file), offset).await?;
            let end = offset + bytes.len() as u64;
            let call = Rpc::SnapshotPart(SnapshotPart { transfer, offset, last, vote, rebuild });
            match self.call::<Reply<Option<VoteRow>>>(to, Channel::Bulk, group, call, [bytes]).await? {
                Reply::Value(Some(vote)) => return Ok(vote),
                Reply::Value(None) if !last => offset = end,
                Reply::Value(None) => return Err(SendSnapshotError::Refused(Refused::Unknown)),
                Reply::Refused(refused) => return Err(SendSnapshotError::Refused(refused)),
            }
        }
    }
}

async fn read_part(store: &Store, file: Arc<File>, offset: u64) -> Result<(Bytes, bool), SendSnapshotError> {
    let read = move || -> std::io::Result<(Bytes, bool)> {
        let left = file.metadata()?.len().saturating_sub(offset);
        let bytes = usize::try_from(left).unwrap_or(usize::MAX).min(PART_BYTES);
        let mut part = vec![0; bytes];
        file.read_exact_at(&mut part, offset)?;
        Ok((part.into(), bytes as u64 == left))
    };
    match blocking(store, read).await {
        Ok(Ok(part)) => Ok(part),
        _ => Err(SendSnapshotError::Unreadable),
    }
}

/// The reason why a snapshot could not be sent to a peer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum SendSnapshotError {
    #[error(transparent)]
    TransportError(#[from] TransportError),
    #[error("the peer refused the snapshot: {0:?}")]
    Refused(Refused),
    #[error("cannot read the snapshot")]
    Unreadable,
}
