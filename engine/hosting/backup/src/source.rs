//! Reads the rows and blobs of any shard from a snapshot, on this node or on one of its replicas.
//!
//! A node does not collect garbage while it holds a snapshot, so the blobs of messages that are
//! deleted during a backup stay readable. The snapshot of another node expires unless it is renewed.

use crate::Error;
use crate::format::{ITEM_MAX_BYTES, Id, Record};
use crate::run::random;
use bytes::Bytes;
use estafette_mailstore::MailStore;
use estafette_node::{CallError, PeerCall};
use estafette_raft::{Channel, NodeId};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{BlobHash, Direction, Family, NewBlob, Read, View};
use estafette_types::ShardId;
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

/// Uses a snapshot of another node. The response holds encoded rows, or is empty.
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
                let view = view_of(mail, shard).await?;
                self.0.lock().insert(name, (view, Some(Instant::now())));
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

async fn view_of(mail: &MailStore, shard: ShardId) -> Result<View, Error> {
    mail.shards().read_barrier(shard).await?;
    let view = mail.store().view();
    // A replica that is being replaced or removed has only some of its rows.
    let is_installing = estafette_raft::is_installing(&view, estafette_raft::GroupId::shard(shard.0))?;
    match mail.shards().is_local(shard) && !is_installing {
        true => Ok(view),
        false => Err(estafette_mailstore::Error::NoShard(shard).into()),
    }
}

fn page(view: &View, family: Family, range: Range<Vec<u8>>) -> Result<Vec<u8>, Error> {
    let (mut rows, mut page) = (view.scan(family, range, Direction::Forward)?, Vec::new());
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
    pub(crate) fn wait<T>(&self, work: impl Future<Output = T>) -> T {
        self.runtime.block_on(work)
    }

    pub(crate) fn hold(&self, view: View) -> Result<Snapshot, Error> {
        let name = u64::from_be_bytes(random()?);
        self.snapshots.0.lock().insert(name, (view.clone(), None));
        Ok(Snapshot { live: self.clone(), name, place: Place::Local(view) })
    }

    /// Takes a snapshot that has every write to the shard that was acknowledged before the call.
    pub(crate) fn snapshot(&self, shard: ShardId) -> Result<Snapshot, Error> {
        let mut failure = match self.wait(view_of(&self.mail, shard)) {
            Ok(view) => return self.hold(view),
            Err(error) => error,
        };
        let name = u64::from_be_bytes(random()?);
        for node in self.mail.peers().replicas_of(shard) {
            if let Err(error) = self.wait(call(&self.mail, node, &Request::Open(name, shard))) {
                failure = error;
                continue;
            }
            let mail = Arc::clone(&self.mail);
            let renewal = self.runtime.spawn(async move {
                loop {
                    tokio::time::sleep(RENEWAL_INTERVAL).await;
                    // The reader finds out if the snapshot is gone.
                    let _ = call(&mail, node, &Request::Renew(name)).await;
                }
            });
            return Ok(Snapshot { live: self.clone(), name, place: Place::Remote(node, renewal) });
        }
        Err(failure)
    }
}

impl Snapshot {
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
            let page = self.live.wait(call(&self.live.mail, node, &request))?;
            let invalid = || Error::remote(format!("node {node} sent invalid rows"));
            let records = Record::read_all(&page).ok_or_else(invalid)?;
            records.iter().try_for_each(|record| visit(record.key, record.value))?;
            match records.last() {
                Some(last) if page.len() >= PAGE_BYTES => range.start = [last.key, &[0]].concat(),
                _ => return Ok(()),
            }
        }
    }

    /// Passes each blob to `visit`, from this node or any other. Returns those that no node has intact.
    pub(crate) fn blobs(
        &self,
        wanted: Vec<Id>,
        mut visit: impl FnMut(Id, &[Bytes]) -> Result<(), Error>,
    ) -> Result<Vec<BlobHash>, Error> {
        let (mail, mut absent) = (&self.live.mail, Vec::new());
        for hash in wanted.into_iter().map(BlobHash) {
            match mail.store().blob(&hash)?.and_then(|blob| content(&NewBlob::stored(&blob))) {
                Some(pieces) => visit(hash.0, &pieces)?,
                None => absent.push(hash),
            }
        }
        while let (Place::Remote(node, _), count @ 1..) = (&self.place, absent.len()) {
            for blob in self.live.wait(mail.peers().raft().fetch_small(*node, &absent))? {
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
            match self.live.wait(mail.fetch_blob(hash, &|_| Instant::now())).as_ref().and_then(content) {
                Some(pieces) => visit(hash.0, &pieces)?,
                None => lost.push(hash),
            }
        }
        Ok(lost)
    }
}

fn content(blob: &NewBlob) -> Option<Vec<Bytes>> {
    (blob.len() <= ITEM_MAX_BYTES).then(|| blob.read(0..blob.len()).ok()).flatten()
}

impl Drop for Snapshot {
    fn drop(&mut self) {
        let (mail, name) = (Arc::clone(&self.live.mail), self.name);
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
