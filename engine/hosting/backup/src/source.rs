//! Reads the rows and blobs of any shard from a snapshot, on this node or on one of its replicas.
//!
//! A node does not collect garbage while it holds a snapshot, so the blobs of messages that are
//! deleted during a backup stay readable. The snapshot of another node expires unless it is renewed.

use crate::Error;
use crate::format::{ITEM_MAX_BYTES, Id, LogPosition, Record};
use crate::run::random;
use bytes::Bytes;
use estafette_mailbox::cold::ColdEmail;
use estafette_mailstore::{BLOBS_FROM_BACKUP, ColdError, MailStore};
use estafette_node::admission::{ShuttingDown, block_on};
use estafette_node::{CallError, PeerCall};
use estafette_raft::{Channel, GroupId, Machine, NodeId};
use estafette_record::{AsBytes, Decode, Encode, as_bytes};
use estafette_storage::{BlobHash, Direction, Family, JournalPosition, NewBlob, Read, View};
use estafette_types::{AccountId, ShardId};
use minicbor::bytes::ByteVec;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;
use tokio::time::Instant;

/// The size at which a page of rows ends.
const PAGE_BYTES: usize = 1 << 20;
const RENEWAL_INTERVAL: Duration = Duration::from_secs(20);
const SNAPSHOT_LIFE: Duration = Duration::from_secs(180);
pub(crate) const CALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Uses a snapshot of another node. The response holds encoded rows or a [`Delta`], or is empty.
pub(crate) const SNAPSHOT: PeerCall<Request, Response<ByteVec>> =
    PeerCall::new("backup-snapshot", Channel::Bulk, CALL_TIMEOUT);

#[rustfmt::skip]
#[derive(Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Request {
    /// Takes a snapshot after a read barrier on the shard, under a random name.
    #[n(0)] Open(#[n(0)] u64, #[n(1)] ShardId),
    /// A page of rows, from the first key up to the second.
    #[n(1)] Rows(
        #[n(0)] u64,
        #[n(1)] String,
        #[cbor(n(2), with = "as_bytes")] Vec<u8>,
        #[cbor(n(3), with = "as_bytes")] Vec<u8>,
    ),
    #[n(2)] Renew(#[n(0)] u64),
    #[n(3)] Close(#[n(0)] u64),
    /// Like `Open`, and reports the changes since a position.
    #[n(4)] Follow(#[n(0)] u64, #[n(1)] ShardId, #[n(2)] Option<JournalPosition>),
}

/// A range of keys.
pub(crate) type Keys = Range<Vec<u8>>;
/// The node that took a snapshot, and the position of its journal before that.
pub(crate) type Cursor = (NodeId, JournalPosition);
/// The journal position of a snapshot, the changes in each range of its group, and its log position.
type Delta = (JournalPosition, Vec<Vec<AsBytes<Keys>>>, LogPosition);

/// A snapshot, and its differences from an earlier one.
pub(crate) struct Followed {
    pub(crate) snapshot: Snapshot,
    pub(crate) cursor: Cursor,
    pub(crate) applied: LogPosition,
    pub(crate) ranges: Vec<ChangedRange>,
}

/// One key range of a group.
pub(crate) struct ChangedRange {
    pub(crate) family: Family,
    pub(crate) keys: Keys,
    /// The keys that may have changed, in order. If they are unknown, this is the whole range.
    pub(crate) changes: Vec<Keys>,
}

/// A result, or the code and the description of a failure.
pub(crate) type Response<T> = Result<T, (String, String)>;

pub(crate) fn to_response<T>(result: Result<T, Error>) -> Response<T> {
    result.map_err(|error| (error.code().to_owned(), error.to_string()))
}

pub(crate) fn from_response<T>(node: NodeId, response: Result<Response<T>, CallError>) -> Result<T, Error> {
    let response =
        response.map_err(|error| Error::remote(format!("node {node} did not respond: {error}")))?;
    response.map_err(|(code, message)| Error::Remote { code, message })
}

async fn call(mail: &MailStore, node: NodeId, request: &Request) -> Result<ByteVec, Error> {
    from_response(node, mail.peers().call(SNAPSHOT, node, request).await)
}

/// The snapshots that this node holds, with the time of their last use by another node.
#[derive(Default)]
pub(crate) struct Snapshots(Mutex<BTreeMap<u64, (View, Option<Instant>)>>);

impl Snapshots {
    pub(crate) fn is_empty(&self) -> bool {
        let mut all = self.0.lock();
        all.retain(|_, (_, used)| used.is_none_or(|used| used.elapsed() < SNAPSHOT_LIFE));
        all.is_empty()
    }

    fn renew(&self, name: u64) -> Result<View, Error> {
        let mut all = self.0.lock();
        let expired =
            || Error::remote("the snapshot of a shard has expired, or its node has restarted".to_owned());
        let (view, used) = all.get_mut(&name).ok_or_else(expired)?;
        *used = Some(Instant::now());
        Ok(view.clone())
    }

    /// Serves the request of another node.
    pub(crate) async fn serve(&self, mail: &MailStore, request: Request) -> Result<Vec<u8>, Error> {
        match request {
            Request::Open(name, shard) => {
                let (view, _) = view_of(mail, shard).await?;
                self.0.lock().insert(name, (view, Some(Instant::now())));
            }
            Request::Follow(name, shard, since) => {
                let store = mail.store().clone();
                let ranges = mail.shard_machine(shard).ranges();
                let position = store.journal_position()?;
                let (view, applied) = view_of(mail, shard).await?;
                self.0.lock().insert(name, (view, Some(Instant::now())));
                let delta = tokio::task::spawn_blocking(move || {
                    let changes = ranges.iter().map(|(family, keys)| store.changes(since, *family, keys));
                    let changes = changes.map(|all| all.into_iter().map(AsBytes).collect()).collect();
                    let delta: Delta = (position, changes, applied);
                    estafette_record::encode(&delta)
                });
                return delta.await.map_err(|_| Error::Cancelled);
            }
            Request::Rows(name, family, start, end) => {
                let view = self.renew(name)?;
                let family = Family::ALL.into_iter().find(|known| known.name() == family);
                let family = family.ok_or_else(|| Error::remote("unknown column family".to_owned()))?;
                let page = tokio::task::spawn_blocking(move || page(&view, family, start..end));
                return page.await.map_err(|_| Error::Cancelled)?;
            }
            Request::Renew(name) => drop(self.renew(name)?),
            Request::Close(name) => drop(self.0.lock().remove(&name)),
        }
        Ok(Vec::new())
    }
}

/// Takes a view, and returns a position of the group that it has reached. Call it after a read barrier.
fn view_at(mail: &MailStore, group: GroupId) -> (View, LogPosition) {
    let status = mail.peers().raft().group(group).map(|group| group.status());
    // The term of a candidate says nothing about the committed entries.
    let applied = status.and_then(|one| Some((one.leader.map_or(0, |_| one.term), one.applied?)));
    (mail.store().view(), applied.unwrap_or_default())
}

async fn view_of(mail: &MailStore, shard: ShardId) -> Result<(View, LogPosition), Error> {
    mail.shards().read_barrier(shard).await?;
    let group = mail.peers().shard_group(shard);
    let (view, applied) = view_at(mail, group);
    // A replica that is being replaced or removed has only some of its rows.
    let is_installing = estafette_raft::is_installing(&view, group)?;
    match mail.shards().is_local(shard) && !is_installing {
        true => Ok((view, applied)),
        false => Err(estafette_mailstore::Error::NoShard(shard).into()),
    }
}

fn page(view: &View, family: Family, range: Range<Vec<u8>>) -> Result<Vec<u8>, Error> {
    let mut rows = view.scan(family, range, Direction::Forward)?;
    let mut page = Vec::new();
    while page.len() < PAGE_BYTES {
        let Some(row) = rows.next_with(|key, value| Record { key, value, blob: None }.write(&mut page))
        else {
            break;
        };
        row?;
    }
    Ok(page)
}

/// The running node, for a job on a blocking thread.
#[derive(Clone)]
pub(crate) struct Live {
    pub(crate) mail: Arc<MailStore>,
    pub(crate) snapshots: Arc<Snapshots>,
    pub(crate) runtime: Handle,
}

enum Place {
    Local(View),
    /// The node, and the task that renews the snapshot there.
    Remote(NodeId, JoinHandle<()>),
}

/// Rows as they were at one moment.
pub(crate) struct Snapshot {
    live: Live,
    name: u64,
    place: Place,
}

/// A callback that gets a key and a value.
pub(crate) type VisitRow<'a> = dyn FnMut(&[u8], &[u8]) -> Result<(), Error> + 'a;

impl Live {
    pub(crate) fn wait<T>(&self, work: impl Future<Output = T>) -> Result<T, ShuttingDown> {
        block_on(&self.runtime, work)
    }

    /// The best estimate of the time, in ms since 1970. A prune must not rely on it.
    pub(crate) fn now_ms(&self) -> u64 {
        self.mail.peers().estimated_time_ms()
    }

    /// Says why a backup lacks a blob.
    pub(crate) fn describe_lost(&self, blob: BlobHash) -> String {
        match self.mail.directory().read().cold_tier() {
            Some(_) => format!("message {blob} cannot be read from any node or from the cold tier"),
            None => format!("message {blob} is damaged or missing on every node"),
        }
    }

    pub(crate) fn hold(&self, view: View) -> Result<Snapshot, Error> {
        let name = u64::from_be_bytes(random()?);
        self.snapshots.0.lock().insert(name, (view.clone(), None));
        Ok(Snapshot { live: self.clone(), name, place: Place::Local(view) })
    }

    /// Gives a job of this node a snapshot that another node has opened here.
    pub(crate) fn reopen(&self, name: u64) -> Result<Snapshot, Error> {
        self.hold(self.snapshots.renew(name)?)
    }

    /// Takes a snapshot that has every write to the shard that was acknowledged before the call.
    pub(crate) fn snapshot(&self, shard: ShardId) -> Result<Snapshot, Error> {
        match self.wait(view_of(&self.mail, shard))? {
            Ok((view, _)) => self.hold(view),
            Err(error) => Ok(self.remote(shard, None, error, |name| Request::Open(name, shard))?.0),
        }
    }

    /// Takes a snapshot of the directory and the shared state.
    pub(crate) fn follow_own(&self, since: Option<Cursor>) -> Result<(View, Followed), Error> {
        let position = self.mail.store().journal_position()?;
        let (view, applied) = view_at(&self.mail, GroupId::CONTROL);
        let ranges = vec![
            (Family::Directory, estafette_directory::key_range()),
            (Family::SharedState, Keys::default()),
        ];
        Ok((view.clone(), self.compare((view, applied), position, since, ranges)?))
    }

    /// Like [`Live::snapshot`], with the changes since an earlier snapshot.
    pub(crate) fn follow(&self, shard: ShardId, since: Option<Cursor>) -> Result<Followed, Error> {
        let position = self.mail.store().journal_position()?;
        let ranges = self.mail.shard_machine(shard).ranges();
        let failure = match self.wait(view_of(&self.mail, shard))? {
            Ok(view) => return self.compare(view, position, since, ranges),
            Err(error) => error,
        };
        let (preferred, since) = since.unzip();
        let (snapshot, node, delta) =
            self.remote(shard, preferred, failure, |name| Request::Follow(name, shard, since))?;
        let delta: Option<Delta> = estafette_record::decode(&delta).ok();
        let invalid = || Error::remote(format!("node {node} sent invalid changes"));
        let (position, changes, applied) =
            delta.filter(|delta| delta.1.len() == ranges.len()).ok_or_else(invalid)?;
        let ranges = ranges.into_iter().zip(changes).map(|((family, keys), changes)| ChangedRange {
            family,
            keys,
            changes: changes.into_iter().map(|AsBytes(keys)| keys).collect(),
        });
        Ok(Followed { snapshot, cursor: (node, position), applied, ranges: ranges.collect() })
    }

    fn compare(
        &self,
        (view, applied): (View, LogPosition),
        position: JournalPosition,
        since: Option<Cursor>,
        ranges: Vec<(Family, Keys)>,
    ) -> Result<Followed, Error> {
        let ranges = ranges.into_iter().map(|(family, keys)| {
            let changes = self.mail.store().changes(since.map(|(_, position)| position), family, &keys);
            ChangedRange { family, keys, changes }
        });
        Ok(Followed {
            snapshot: self.hold(view)?,
            cursor: (self.mail.peers().id(), position),
            applied,
            ranges: ranges.collect(),
        })
    }

    /// Takes a snapshot on another node, and returns it with that node and its response.
    fn remote(
        &self,
        shard: ShardId,
        preferred: Option<NodeId>,
        mut failure: Error,
        open: impl Fn(u64) -> Request,
    ) -> Result<(Snapshot, NodeId, ByteVec), Error> {
        let name = u64::from_be_bytes(random()?);
        let mut nodes = self.mail.peers().replicas_of(shard);
        // The shards take turns among their replicas, which spreads the work of saving them.
        let turn = usize::try_from(shard.0).unwrap_or(0).checked_rem(nodes.len()).unwrap_or(0);
        nodes.rotate_left(turn);
        nodes.sort_by_key(|node| Some(*node) != preferred);
        for node in nodes {
            let response = match self.wait(call(&self.mail, node, &open(name)))? {
                Ok(response) => response,
                Err(error) => {
                    failure = error;
                    continue;
                }
            };
            let mail = Arc::clone(&self.mail);
            let renewal = self.runtime.spawn(async move {
                loop {
                    tokio::time::sleep(RENEWAL_INTERVAL).await;
                    // The reader finds out if the snapshot is gone.
                    let _ = call(&mail, node, &Request::Renew(name)).await;
                }
            });
            return Ok((
                Snapshot { live: self.clone(), name, place: Place::Remote(node, renewal) },
                node,
                response,
            ));
        }
        Err(failure)
    }
}

impl Snapshot {
    /// The other node that holds the snapshot, and its name there.
    pub(crate) fn remote(&self) -> Option<(NodeId, u64)> {
        match self.place {
            Place::Local(_) => None,
            Place::Remote(node, _) => Some((node, self.name)),
        }
    }

    pub(crate) fn scan(
        &self,
        family: Family,
        mut range: Range<Vec<u8>>,
        visit: &mut VisitRow<'_>,
    ) -> Result<(), Error> {
        let node = match &self.place {
            Place::Remote(node, _) => *node,
            Place::Local(view) => {
                let mut rows = view.scan(family, range, Direction::Forward)?;
                while let Some(visited) = rows.next_with(&mut *visit) {
                    visited??;
                }
                return Ok(());
            }
        };
        loop {
            let request =
                Request::Rows(self.name, family.name().to_owned(), range.start.clone(), range.end.clone());
            let page = self.live.wait(call(&self.live.mail, node, &request))??;
            let invalid = || Error::remote(format!("node {node} sent invalid rows"));
            let records = Record::read_all(&page).ok_or_else(invalid)?;
            records.iter().try_for_each(|record| visit(record.key, record.value))?;
            match records.last() {
                Some(last) if page.len() >= PAGE_BYTES => range.start = [last.key, &[0]].concat(),
                _ => return Ok(()),
            }
        }
    }

    /// Passes the blobs of those `emails` that are `wanted` to `visit`, and removes them from that list.
    /// A failure of the cold tier leaves them there, so that it does not stop the backup of recent mail.
    pub(crate) fn cold_blobs(
        &self,
        account: AccountId,
        emails: &[ColdEmail],
        wanted: &mut Vec<Id>,
        mut visit: impl FnMut(Id, &[Bytes]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mail = &self.live.mail;
        let mut left = emails.to_vec();
        left.retain(|email| wanted.contains(&email.blob.0));
        while let Some(ColdEmail { blob, location, .. }) = left.first().copied() {
            let read = || mail.blob(&blob).ok()?.all().ok();
            let pieces = match read() {
                Some(pieces) => Some(pieces),
                None => match self.live.wait(mail.fetch_cold(account, left.clone()))? {
                    Err(estafette_mailstore::Error::Cold(ColdError::Unavailable)) => read().or_else(|| {
                        left.retain(|email| email.location.pack != location.pack);
                        None
                    }),
                    _ => read(),
                },
            };
            if let Some(pieces) = pieces {
                visit(blob.0, &pieces)?;
                wanted.retain(|id| *id != blob.0);
            }
            left.retain(|email| email.blob != blob);
        }
        Ok(())
    }

    /// Passes each blob to `visit`, from this node or any other. Returns those that no node has intact.
    pub(crate) fn blobs(
        &self,
        wanted: Vec<Id>,
        mut visit: impl FnMut(Id, &[Bytes]) -> Result<(), Error>,
    ) -> Result<Vec<BlobHash>, Error> {
        let mail = &self.live.mail;
        let mut absent = Vec::new();
        for hash in wanted.into_iter().map(BlobHash) {
            match mail.store().blob(&hash)?.and_then(|blob| content(&NewBlob::stored(&blob))) {
                Some(pieces) => visit(hash.0, &pieces)?,
                None => absent.push(hash),
            }
        }
        while let (Place::Remote(node, _), count @ 1..) = (&self.place, absent.len()) {
            for blob in self.live.wait(mail.peers().raft().fetch_small(*node, &absent))?? {
                if let Some(pieces) = content(&blob) {
                    visit(blob.hash().0, &pieces)?;
                    absent.retain(|hash| *hash != blob.hash());
                }
            }
            if absent.len() == count {
                break;
            }
        }
        let mut lost = Vec::new();
        for hash in absent {
            match self.fetch(hash)?.as_ref().and_then(content) {
                Some(pieces) => visit(hash.0, &pieces)?,
                None => lost.push(hash),
            }
        }
        Ok(lost)
    }

    /// Fetches a blob from the other nodes, or from the backup that is being restored.
    fn fetch(&self, hash: BlobHash) -> Result<Option<NewBlob>, Error> {
        let mail = &self.live.mail;
        if mail.is_being_restored() {
            let holder = match &self.place {
                Place::Local(_) => mail.peers().id(),
                Place::Remote(node, _) => *node,
            };
            // A failure is logged by that node, and leaves the blob missing.
            let _ = self.live.wait(mail.peers().call(BLOBS_FROM_BACKUP, holder, &vec![hash]))?;
            if let Some(blob) = mail.store().blob(&hash)? {
                return Ok(Some(NewBlob::stored(&blob)));
            }
        }
        Ok(self.live.wait(mail.fetch_blob(hash, &|_| Instant::now()))?)
    }
}

fn content(blob: &NewBlob) -> Option<Vec<Bytes>> {
    (blob.len() <= ITEM_MAX_BYTES).then(|| blob.read(0..blob.len()).ok()).flatten()
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        let mail = Arc::clone(&self.live.mail);
        let name = self.name;
        match &self.place {
            Place::Local(_) => drop(self.live.snapshots.0.lock().remove(&name)),
            Place::Remote(node, renewal) => {
                renewal.abort();
                let node = *node;
                self.live.runtime.spawn(async move { call(&mail, node, &Request::Close(name)).await });
            }
        }
    }
}
