//! Splits an AppendEntries request into batches that each fit into one message, together with their
//! blobs.
//!
//! A batch is encoded just before it is sent, so memory use is bounded by the batches in flight.

use std::ops::RangeInclusive;

use bytes::Bytes;
use estafette_storage::NewBlob;
use openraft::raft::AppendEntriesRequest;

use super::PeerClient;
use super::blobs::Outgoing;
use super::wire::Append;
use crate::NodeId;
use crate::codec::{self, LogIdRow, VoteRow};
use crate::error::Error;
use crate::threads::{aside_if, is_long_copy};
use crate::types::{Entry, EntryData, LogId, Payload, PendingBlob, Types};

/// A batch ends once its entries and inline blobs reach this size.
const BATCH_BYTES: u64 = 2 << 20;

/// One encoded AppendEntries message.
pub(crate) struct AppendBatch {
    pub(crate) append: Append,
    pub(crate) tail: Vec<Bytes>,
    /// The entry that precedes the batch.
    pub(crate) prev: Option<LogId>,
    /// The last entry of the batch, or `prev` if the batch is empty.
    pub(crate) last: Option<LogId>,
    /// Whether all entries of the batch are committed.
    pub(crate) is_committed: bool,
    /// The pending blobs of the entries, for pushing if the peer reports them missing.
    pub(crate) large: Vec<NewBlob>,
}

/// An AppendEntries request and the progress of encoding it.
pub(crate) struct AppendBatches {
    rpc: AppendEntriesRequest<Types>,
    packed: usize,
    ended: bool,
    follows: bool,
}

impl AppendBatches {
    /// `follows` is true if an earlier request of the same stream was sent.
    pub(crate) fn new(rpc: AppendEntriesRequest<Types>, follows: bool) -> AppendBatches {
        AppendBatches { rpc, packed: 0, ended: false, follows }
    }

    /// Returns whether an earlier request of the same stream was sent.
    pub(crate) fn follows(&self) -> bool {
        self.follows
    }

    /// Returns the indexes from the first that the request does not declare committed to that of its
    /// last entry. Returns `None` if it has no such entry.
    pub(crate) fn uncommitted(&self) -> Option<RangeInclusive<u64>> {
        let first = crate::log::next(self.rpc.leader_commit);
        let last = self.rpc.entries.last()?.log_id.index;
        (first <= last).then_some(first..=last)
    }

    /// Returns whether all batches have been encoded.
    pub(crate) fn ended(&self) -> bool {
        self.ended
    }

    /// Encodes the next batch. A request without entries yields one empty batch.
    ///
    /// # Errors
    /// Storage errors from reading a blob.
    pub(crate) fn next(&mut self, client: &PeerClient, to: NodeId) -> Option<Result<AppendBatch, Error>> {
        if self.ended {
            return None;
        }
        let left = self.rpc.entries.get(self.packed..).unwrap_or_default();
        let before = self.packed.checked_sub(1).and_then(|last| self.rpc.entries.get(last));
        let prev = before.map_or(self.rpc.prev_log_id, |entry| Some(entry.log_id));
        let follows = self.follows || before.is_some();
        let is_long = is_long_copy(left) || left.iter().any(lacks_blobs);
        let batch = aside_if(is_long, || pack((client, to), &self.rpc, prev, left, follows));
        match &batch {
            Ok(batch) => {
                self.packed += batch.append.entries.len();
                self.ended = self.packed >= self.rpc.entries.len();
            }
            Err(_) => self.ended = true,
        }
        Some(batch)
    }
}

/// Whether the blobs of an entry must be read from the store, as for a replica that is catching up.
fn lacks_blobs(entry: &Entry) -> bool {
    let Payload::Normal(data) = &entry.payload else { return false };
    data.blobs.is_empty() && data.commands.list.iter().any(|command| !command.blobs.is_empty())
}

/// Encodes a prefix of `left`, including at least one entry if there is any.
fn pack(
    (client, to): (&PeerClient, NodeId),
    rpc: &AppendEntriesRequest<Types>,
    prev: Option<LogId>,
    left: &[Entry],
    follows: bool,
) -> Result<AppendBatch, Error> {
    let mut entries = Vec::with_capacity(left.len());
    let mut last = prev;
    let mut rows = Vec::new();
    let mut blobs = Outgoing::default();
    let mut large = Vec::new();
    let mut bytes = 0_u64;
    for entry in left {
        let row = codec::encode_entry(entry);
        entries.push((entry.log_id.index, u32::try_from(row.len()).unwrap_or(u32::MAX)));
        last = Some(entry.log_id);
        bytes += row.len() as u64;
        rows.push(Bytes::from(row));
        if let Payload::Normal(data) = &entry.payload {
            pack_blobs((client, to), data, &mut blobs, &mut large)?;
        }
        if bytes + blobs.bytes >= BATCH_BYTES {
            break;
        }
    }
    let append = Append {
        vote: VoteRow::from(&rpc.vote),
        prev: prev.as_ref().map(LogIdRow::from),
        follows,
        commit: rpc.leader_commit.as_ref().map(LogIdRow::from),
        entries,
        blobs: blobs.heads,
    };
    rows.append(&mut blobs.tail);
    Ok(AppendBatch { append, tail: rows, prev, last, is_committed: last <= rpc.leader_commit, large })
}

fn pack_blobs(
    (client, to): (&PeerClient, NodeId),
    data: &EntryData,
    blobs: &mut Outgoing,
    large: &mut Vec<NewBlob>,
) -> Result<(), Error> {
    for hash in data.commands.blobs() {
        if blobs.has(&hash) {
            continue;
        }
        #[cfg(feature = "planted")]
        if estafette_storage::planted::is("body-not-sent") {
            blobs.add(&NewBlob::absent(hash, None))?;
            continue;
        }
        match data.blobs.iter().find(|pending| pending.blob.hash() == hash) {
            Some(PendingBlob { blob, by }) => {
                if *by == Some(to) && (blob.is_expected() || !blob.is_absent()) {
                    blobs.add_kept(blob);
                } else if blob.is_expected() {
                    // This node has the blob in its store, but the peer may not.
                    blobs.add_stored(&client.store, hash)?;
                } else {
                    blobs.add(blob)?;
                }
                if !blob.is_absent() {
                    large.push(blob.clone());
                }
            }
            None => blobs.add_stored(&client.store, hash)?,
        }
    }
    Ok(())
}
