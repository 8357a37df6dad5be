//! Recognises the retry of a message that was deferred after some recipients had got it.
//!
//! SMTP has one reply for all recipients (RFC 5321 §4.2.5), so the sender repeats the message to all of
//! them, possibly at another node. The node that deferred it therefore records the attempt, and sends
//! the record to all nodes. That happens outside Raft, because the usual cause is a lost quorum.
//!
//! A record is the row `P ‖ fingerprint` → [`Attempt`], in this node's shared-state column
//! family. It belongs to no Raft group.
//!
//! Invariant: a record applies only to a message with the same sender, `Message-ID`, subject, size and
//! body. A lost record causes a duplicate, never a loss.

use crate::pipeline::Content;
use bytes::Bytes;
use estafette_mailstore::{DEFERRED_PREFIX as PREFIX, MailStore};
use estafette_message_log::Message;
use estafette_node::PeerCall;
use estafette_node::job::{Done, Job, JobResult, Jobs};
use estafette_raft::{Channel, NewBlob, NodeId};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::{Batch, CHUNK_BYTES, Direction, Family, Read, now_ms, prefix_range};
use minicbor::bytes::ByteVec;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

/// How long senders retry (RFC 5321 §4.5.4.1).
const KEEP_MS: u64 = 5 * 24 * 3600 * 1000;
const EXPIRY_INTERVAL: Duration = Duration::from_secs(3600);
/// The interval between attempts to reach a node, and the timeout of one.
const SEND_INTERVAL: Duration = Duration::from_millis(500);
/// The most records that wait for one node. The oldest are dropped.
const UNSENT_MAX: usize = 10_000;
/// The longest time for which a reply waits for the local copy of a record.
const STORE_TIME_MAX: Duration = Duration::from_secs(2);
/// Gives a node the key and the row of a record.
const PUBLISH: PeerCall<ByteVec, ()> = PeerCall::new("partial-delivery", Channel::Entries, SEND_INTERVAL);

/// The key of a record, which is known without reading the message.
#[derive(Clone, Copy)]
pub(crate) struct Fingerprint([u8; 33]);

impl Fingerprint {
    /// `None` without a `Message-ID`, because two such messages can be equal and both be meant.
    pub(crate) fn of(message: &Message) -> Option<Fingerprint> {
        let fields = (&message.sender, &message.message_id, &message.subject, message.size);
        let encoded = (!message.message_id.is_empty()).then(|| estafette_record::encode(&fields))?;
        let mut key = [PREFIX; 33];
        key.get_mut(1..)?.copy_from_slice(blake3::hash(&encoded).as_bytes());
        Some(Fingerprint(key))
    }
}

/// What earlier attempts to deliver a message have achieved.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Attempt {
    /// The queue ID of the first attempt. Mailboxes that it reached ignore a delivery with this ID.
    #[cbor(n(0), with = "as_bytes")] pub(crate) first: [u8; 16],
    /// The recipients whose delivery is complete.
    #[n(1)] pub(crate) done: BTreeSet<String>,
    /// The recipients for which the sender has had no 250. It may retry them in several transactions.
    #[n(2)] owed: BTreeSet<String>,
    #[cbor(n(3), with = "as_bytes")] body: [u8; 32],
    #[n(4)] time_ms: u64,
    /// The number of shard rebuilds until then. A later one may have lost the deliveries.
    #[cbor(n(5), default)] rebuilds: u64,
}

impl Attempt {
    fn decode(row: &[u8]) -> Option<Attempt> {
        estafette_record::decode(row).ok()
    }
}

/// Hashes what follows the header, which differs between attempts by this server's fields.
async fn body_hash(content: &Content) -> Option<[u8; 32]> {
    const SEPARATOR: &[u8] = b"\r\n\r\n";
    let content = content.unmarked();
    let hash = move || {
        let blob = match content {
            Content::Memory(text) => NewBlob::of(text.pieces().cloned().collect()),
            Content::Spooled(blob, _) => blob,
        };
        let mut hasher = blake3::Hasher::new();
        let mut header = Some(Vec::new());
        for start in (0..blob.len()).step_by(CHUNK_BYTES) {
            let chunk = blob.read(start..start + CHUNK_BYTES as u64).ok()?.concat();
            let Some(mut text) = header.take() else {
                hasher.update(&chunk);
                continue;
            };
            text.extend(chunk);
            match memchr::memmem::find(&text, SEPARATOR) {
                Some(end) => drop(hasher.update(text.get(end..)?)),
                None => header = Some(text.split_off(text.len().saturating_sub(SEPARATOR.len()))),
            }
        }
        Some(hasher.finalize().into())
    };
    tokio::task::spawn_blocking(hash).await.ok().flatten()
}

/// The deferred messages of the cluster, as far as this node knows them.
pub struct Retries {
    mail: Arc<MailStore>,
    /// For each node, the keys and rows that it has not acknowledged.
    unsent: Mutex<BTreeMap<NodeId, VecDeque<Bytes>>>,
    /// Is held during a write. It keeps their order, and lets a stalled disk block only one thread.
    writing: Arc<tokio::sync::Mutex<()>>,
}

impl Retries {
    /// Creates the records of a node, and accepts those of the others.
    pub fn new(mail: &Arc<MailStore>) -> Arc<Retries> {
        let retries =
            Arc::new(Retries { mail: Arc::clone(mail), unsent: Mutex::default(), writing: Arc::default() });
        mail.peers().serve(PUBLISH, &retries, |retries, _, record| async move {
            retries.store(&record).await;
        });
        retries
    }

    /// Starts sending records to the other nodes, and expiring them.
    pub fn start(self: &Arc<Self>, jobs: &mut Jobs) {
        jobs.add(Job::every("partial-delivery-flush", SEND_INTERVAL), self, Retries::send);
        jobs.add(Job::every("partial-delivery-expiry", EXPIRY_INTERVAL), self, |retries| async move {
            tokio::task::spawn_blocking(move || retries.expire()).await??;
            Ok(Done)
        });
    }

    /// Returns the earlier attempts if `content` is the retry of a deferred message.
    pub(crate) async fn earlier(&self, key: Fingerprint, content: &Content) -> Option<Attempt> {
        let attempt = Attempt::decode(&self.mail.store().read(Family::SharedState, &key.0).ok()??)?;
        if attempt.rebuilds != self.mail.directory().read().shard_rebuild_count() {
            return None;
        }
        (Box::pin(body_hash(content)).await? == attempt.body).then_some(attempt)
    }

    /// Records that the message `content` with the queue ID `id` is being deferred. Each of `recipients`
    /// comes with whether its delivery is complete.
    pub(crate) async fn deferred(
        &self,
        key: Fingerprint,
        content: &Content,
        (id, earlier): ([u8; 16], Option<Attempt>),
        recipients: Vec<(&String, bool)>,
    ) {
        let Some(body) = body_hash(content).await else { return };
        let mut attempt = earlier.unwrap_or(Attempt {
            first: id,
            done: BTreeSet::new(),
            owed: BTreeSet::new(),
            body,
            time_ms: now_ms(),
            rebuilds: self.mail.directory().read().shard_rebuild_count(),
        });
        for (address, is_done) in recipients {
            attempt.owed.insert(address.clone());
            attempt.done.extend(is_done.then(|| address.clone()));
        }
        self.update(key, &attempt).await;
    }

    /// Records that a retry was accepted for `recipients`. Once that is so for all, an equal message is a
    /// new one.
    pub(crate) async fn accepted(&self, key: Fingerprint, mut attempt: Attempt, recipients: &[String]) {
        for address in recipients {
            attempt.owed.remove(address);
        }
        self.update(key, &attempt).await;
    }

    async fn update(&self, key: Fingerprint, attempt: &Attempt) {
        let record = if attempt.owed.is_empty() {
            Bytes::copy_from_slice(&key.0)
        } else {
            estafette_record::encode_after(&key.0, attempt).into()
        };
        self.publish(&record);
        if tokio::time::timeout(STORE_TIME_MAX, self.store(&record)).await.is_err() {
            tracing::warn!("cannot record a deferred message in time; its retry may be delivered twice");
        }
    }

    /// Queues a record for the other nodes.
    fn publish(&self, record: &Bytes) {
        let mut unsent = self.unsent.lock();
        for node in self.mail.peers().network().nodes() {
            let waiting = unsent.entry(node).or_default();
            waiting.drain(..(waiting.len() + 1).saturating_sub(UNSENT_MAX));
            waiting.push_back(record.clone());
        }
    }

    /// Writes a key and its row. A key alone deletes the row.
    async fn store(&self, record: &[u8]) {
        let mut batch = Batch::new();
        match record.split_first_chunk::<33>().filter(|(key, _)| key.starts_with(&[PREFIX])) {
            Some((key, [])) => batch.delete(Family::SharedState, key),
            Some((key, row)) => batch.put(Family::SharedState, key, row),
            None => return,
        }
        let turn = Arc::clone(&self.writing).lock_owned().await;
        let store = self.mail.store().clone();
        let write = move || {
            let _turn = turn;
            store.apply_batch(batch)
        };
        if let Ok(Err(error)) = tokio::task::spawn_blocking(write).await {
            tracing::warn!(%error, "cannot record a deferred message; its retry may be delivered twice");
        }
    }

    async fn send(self: Arc<Self>) -> JobResult {
        let mut result = Ok(Done);
        let peers = self.mail.peers();
        let nodes = self.mail.peers().network().nodes();
        self.unsent.lock().retain(|node, waiting| nodes.contains(node) && !waiting.is_empty());
        for node in nodes.into_iter().filter(|node| peers.reaches(*node)) {
            let oldest = || self.unsent.lock().get(&node)?.front().cloned();
            for record in std::iter::from_fn(oldest).take(UNSENT_MAX) {
                if let Err(error) = peers.call(PUBLISH, node, &record.to_vec().into()).await {
                    result = Err(format!("node {node}: {error}").into());
                    break;
                }
                self.unsent
                    .lock()
                    .get_mut(&node)
                    .and_then(|waiting| waiting.pop_front_if(|first| *first == record));
            }
        }
        result
    }

    fn expire(&self) -> Result<(), estafette_storage::Error> {
        let store = self.mail.store();
        let mut batch = Batch::new();
        for row in store.scan(Family::SharedState, prefix_range(&[PREFIX]), Direction::Forward)? {
            let row = row?;
            if Attempt::decode(&row.value)
                .is_none_or(|attempt| attempt.time_ms.saturating_add(KEEP_MS) < now_ms())
            {
                batch.delete(Family::SharedState, &row.key);
            }
        }
        if batch.is_empty() { Ok(()) } else { store.apply_batch(batch) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_attempt_keeps_its_format() {
        let first = [b"\x50".as_slice(), &[1; 16]].concat();
        let recipients = b"\x81\x61a\x82\x61a\x61b".to_vec();
        let body = [b"\x58\x20".as_slice(), &[2; 32]].concat();
        let fields = [first, recipients, body, vec![5]].concat();

        // Version 0.1.0 wrote five fields, without the number of rebuilds.
        let mut attempt = Attempt::decode(&[&[0x85], fields.as_slice()].concat()).unwrap();
        assert_eq!(attempt.first, [1; 16]);
        assert_eq!(attempt.done, ["a".to_owned()].into());
        assert_eq!(attempt.owed, ["a".to_owned(), "b".to_owned()].into());
        assert_eq!(attempt.body, [2; 32]);
        assert_eq!(attempt.time_ms, 5);
        assert_eq!(attempt.rebuilds, 0);

        attempt.rebuilds = 3;
        assert_eq!(estafette_record::encode(&attempt), [&[0x86], fields.as_slice(), &[3]].concat());
    }
}
