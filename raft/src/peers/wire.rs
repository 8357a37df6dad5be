//! The wire format of the RPCs between replicas.
//!
//! A request is a record, called the head, followed by a tail. The tail holds the raw bytes that the
//! head describes, so that neither side copies blobs. A response is a record.
//!
//! This module only encodes and decodes. Malformed input yields an error and never a panic.

use bytes::Bytes;
use estafette_record::{Decode, Encode, Record, as_bytes};

use crate::codec::{LogIdRow, Undecodable, VoteRow};
use crate::{HealthReport, Reconfiguration};

/// The head of a request.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Request {
    /// The ID of the addressed group.
    #[n(0)] pub(crate) group: u32,
    #[n(1)] pub(crate) call: Rpc,
    /// The receiver's generation, as the sender remembers it.
    #[n(2)] pub(crate) remembered: Option<u64>,
}

/// The request types, each with its response type.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Rpc {
    /// AppendEntries. The tail holds the encoded entries and the inline blobs. → [`Appended`]
    #[n(0)] Append(#[n(0)] Append),
    /// RequestVote, or a pre-vote if `pre` is set. → [`Voted`]
    #[n(1)] Vote {
        #[n(0)] pre: bool,
        #[n(1)] vote: VoteRow,
        #[n(2)] last: Option<LogIdRow>,
        /// Whether a leader has told the candidate to stand.
        #[n(3)] transfer: bool,
        /// The candidate's generation.
        #[n(4)] generation: Option<u64>,
        /// The vote of that leader. Version 0.1.0 does not send it.
        #[n(5)] transfer_from: Option<VoteRow>,
    },
    /// A leadership transfer from the sender to the node `to`. → [`Done`]
    #[n(2)] TimeoutNow { #[n(0)] from: VoteRow, #[n(1)] to: u64, #[n(2)] last: Option<LogIdRow> },
    /// A forwarded proposal. The tail holds the command and the inline blobs. `reads` is set if the
    /// caller will read its own write. → [`Proposed`]
    #[n(3)] Propose { #[n(0)] command_bytes: u32, #[n(1)] blobs: Vec<BlobHead>, #[n(2)] reads: bool },
    /// Requests the read index from the leader. → [`Reply<u64>`]
    #[n(4)] ReadIndex,
    /// Requests the receiver's status of the group. → [`Reply<crate::Status>`]
    #[n(5)] Status,
    /// Asks the leader to reconfigure the group. → [`Done`]
    #[n(6)] Members(#[n(0)] Reconfiguration),
    /// Pushes one stored chunk of a large blob, in the tail. → [`Done`]
    #[n(7)] BlobPart(#[n(0)] BlobPart),
    /// Reads one stored chunk of a blob. → [`Reply<Option<BlobBytes>>`]
    #[n(8)] BlobRead {
        #[cbor(n(0), with = "as_bytes")] hash: [u8; 32],
        #[n(1)] chunk: u64,
    },
    /// InstallSnapshot. The tail holds one part of the file, and the last part triggers the
    /// installation. → [`Reply<Option<VoteRow>>`]
    #[n(9)] SnapshotPart(#[n(0)] SnapshotPart),
    /// Asks whether the node has no missing blobs. → [`Reply<bool>`]
    #[n(10)] HasAllBlobs,
    /// Requests the checksum of the node's replica. → [`Reply<crate::Checksum>`]
    #[n(11)] Checksum,
    /// Reads those of the listed blobs that are small and present. → [`Reply<Vec<SmallBlob>>`]
    #[n(12)] BlobsRead { #[cbor(n(0), with = "as_bytes")] hashes: Vec<[u8; 32]> },
    /// Asks the leader for a snapshot, because the sender is stalled after entry `applied`. → [`Done`]
    #[n(13)] Rebuild { #[n(0)] applied: u64 },
    /// Announces the sender's generation, and requests the one that was known before. → [`Reply<u64>`]
    #[n(14)] Generation(#[n(0)] u64),
    /// Requests the receiver's vote and the end of its log. → [`Reply<crate::rollback::survey::Answer>`]
    #[n(15)] Survey,
    /// Tests the link, and carries the sender's health. The tail is padding. → [`Reply<Probed>`]
    #[n(16)] Probe(#[n(0)] HealthReport),
    /// Requests the milliseconds since a transfer of the group last advanced. → [`Reply<Option<u64>>`]
    #[n(17)] Progress,
}

/// The answer to [`Rpc::Probe`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Probed {
    #[n(0)] pub(crate) report: HealthReport,
    /// The receiver's own wall clock, in milliseconds since the Unix epoch.
    #[n(1)] pub(crate) time_ms: u64,
}

/// The head of [`Rpc::Append`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Append {
    #[n(0)] pub(crate) vote: VoteRow,
    #[n(1)] pub(crate) prev: Option<LogIdRow>,
    /// Whether `prev` was sent earlier in the same stream, so that the receiver should wait for it.
    #[n(2)] pub(crate) follows: bool,
    #[n(3)] pub(crate) commit: Option<LogIdRow>,
    /// The index and encoded size of each entry.
    #[n(4)] pub(crate) entries: Vec<(u64, u32)>,
    #[n(5)] pub(crate) blobs: Vec<BlobHead>,
}

/// Describes one blob of a request.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct BlobHead {
    #[cbor(n(0), with = "as_bytes")] pub(crate) hash: [u8; 32],
    #[n(1)] pub(crate) len: u64,
    #[n(2)] pub(crate) transfer: Transfer,
    /// The CRC-32 of the stored form of an inline blob. Version 0.1.0 sends none.
    #[n(3)] pub(crate) checksum: Option<u32>,
}

/// How the bytes of a blob reach the receiver.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Transfer {
    /// The blob's stored form is in the tail, after its structure row, which may be empty.
    #[n(0)] Inline { #[n(0)] structure_bytes: u32, #[n(1)] stored_bytes: u64 },
    /// The receiver has the blob stored, cached from a push, or pinned from its own proposal.
    #[n(1)] Separate,
    /// The blob is not sent, and the receiver fetches it later if necessary. The sender may have
    /// garbage-collected it if only old entries refer to it.
    #[n(2)] Omitted,
}

/// The head of [`Rpc::BlobPart`].
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct BlobPart {
    /// A random ID that all parts of one transfer share.
    #[n(0)] pub(crate) transfer: u64,
    #[cbor(n(1), with = "as_bytes")] pub(crate) hash: [u8; 32],
    #[n(2)] pub(crate) offset: u64,
    #[n(3)] pub(crate) last: bool,
    /// The size of the structure row that follows the last part, or 0 if there is none.
    #[n(4)] pub(crate) structure_bytes: u32,
    /// The number of original bytes in this part.
    #[n(5)] pub(crate) len: u64,
    /// The CRC-32 of the stored form of this part. Version 0.1.0 sends none.
    #[n(6)] pub(crate) checksum: Option<u32>,
}

/// The head of [`Rpc::SnapshotPart`].
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SnapshotPart {
    /// A random ID that all parts of one transfer share.
    #[n(0)] pub(crate) transfer: u64,
    #[n(1)] pub(crate) offset: u64,
    #[n(2)] pub(crate) last: bool,
    /// The vote of the sending leader.
    #[n(3)] pub(crate) vote: VoteRow,
    /// Whether the snapshot answers an [`Rpc::Rebuild`].
    #[cbor(n(4), default)] pub(crate) rebuild: bool,
}

/// The response to [`Rpc::Append`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Appended {
    #[n(0)] Success,
    #[n(1)] Conflict,
    #[n(2)] HigherVote(#[n(0)] VoteRow),
    /// These blobs are missing. The sender must push them and repeat the request.
    #[n(3)] Missing(#[cbor(n(0), with = "as_bytes")] Vec<[u8; 32]>),
    /// These blobs do not match their checksums or hashes.
    #[n(4)] Damaged(#[cbor(n(0), with = "as_bytes")] Vec<[u8; 32]>),
    #[n(5)] Refused(#[n(0)] Refused),
}

/// The response to [`Rpc::Vote`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Voted {
    #[n(0)] Response { #[n(0)] vote: VoteRow, #[n(1)] granted: bool, #[n(2)] last: Option<LogIdRow> },
    #[n(1)] Refused(#[n(0)] Refused),
}

/// The response to [`Rpc::Propose`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Proposed {
    /// The proposal was applied at this index, with this response from the state machine.
    #[n(0)] Applied { #[n(0)] index: u64, #[cbor(n(1), with = "as_bytes")] response: Vec<u8> },
    #[n(1)] Missing(#[cbor(n(0), with = "as_bytes")] Vec<[u8; 32]>),
    #[n(2)] Damaged(#[cbor(n(0), with = "as_bytes")] Vec<[u8; 32]>),
    /// Nothing was proposed, because the leader's disk is nearly full.
    #[n(3)] Full,
    /// The outcome of the proposal is unknown.
    #[n(4)] Interrupted,
    #[n(5)] Refused(#[n(0)] Refused),
    /// The state machine fails on the command, which had no effect.
    #[n(6)] SetAside,
}

/// A generic response: a value or a rejection.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Reply<T> {
    #[n(0)] Value(#[n(0)] T),
    #[n(1)] Refused(#[n(0)] Refused),
}

pub(crate) type Done = Reply<()>;

/// The reason why a request was rejected. It had no effect.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub(crate) enum Refused {
    /// This node is not the leader. The value is a hint to the leader.
    #[n(0)] NotLeader(#[n(0)] Option<u64>),
    /// The group is not open on this node, or is closing.
    #[n(1)] Closed,
    /// The group has stopped on this node.
    #[n(2)] Stopped,
    /// The request is malformed or not supported by this version.
    #[n(3)] Unknown,
    /// The store is full or has failed.
    #[n(4)] Storage,
    /// Any other reason, as text.
    #[n(5)] Other(#[n(0)] String),
}

/// One stored chunk of a blob, with the blob's total length and structure row.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct BlobBytes {
    #[n(0)] pub(crate) len: u64,
    #[cbor(n(1), with = "as_bytes")] pub(crate) structure: Option<Vec<u8>>,
    #[cbor(n(2), with = "as_bytes")] pub(crate) bytes: Vec<u8>,
}

/// A complete small blob in its stored form, with its original length.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct SmallBlob {
    #[cbor(n(0), with = "as_bytes")] pub(crate) structure: Option<Vec<u8>>,
    #[cbor(n(1), with = "as_bytes")] pub(crate) bytes: Vec<u8>,
    #[n(2)] pub(crate) len: u64,
}

/// Encodes a request as a list of buffers: the head, followed by `tail`.
pub(crate) fn request(request: &Request, tail: impl IntoIterator<Item = Bytes>) -> Vec<Bytes> {
    std::iter::once(Bytes::from(estafette_record::encode(request))).chain(tail).collect()
}

/// Splits a request into its decoded head and its tail.
pub(crate) fn read_request(bytes: Bytes) -> Result<(Request, Bytes), Undecodable> {
    let (head, tail) = estafette_record::decode_prefix(&bytes).map_err(|_| Undecodable)?;
    Ok((head, bytes.slice_ref(tail)))
}

/// Encodes a response.
pub(crate) fn response(response: &impl Encode<()>) -> Bytes {
    estafette_record::encode(response).into()
}

/// Decodes a response.
pub(crate) fn read_response<T: Record>(bytes: &[u8]) -> Result<T, Undecodable> {
    crate::codec::decode(bytes)
}

/// Removes `bytes` bytes from the front of a tail.
pub(crate) fn take(tail: &mut Bytes, bytes: u64) -> Result<Bytes, Undecodable> {
    let bytes = usize::try_from(bytes).ok().filter(|bytes| *bytes <= tail.len()).ok_or(Undecodable)?;
    Ok(tail.split_to(bytes))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::codec::log_id;
    use crate::types::Vote;
    use crate::{GroupId, MemberStatus, NodeId, Status};
    use estafette_fixture as fixture;

    #[test]
    fn requests_and_responses_round_trip() {
        let asked = Request {
            group: 17,
            remembered: Some(5),
            call: Rpc::Propose {
                command_bytes: 3,
                blobs: vec![BlobHead {
                    hash: [7; 32],
                    len: 4,
                    transfer: Transfer::Inline { structure_bytes: 0, stored_bytes: 4 },
                    checksum: Some(0xFEDC_BA98),
                }],
                reads: true,
            },
        };
        let pieces = request(&asked, [Bytes::from_static(b"abc"), Bytes::from_static(b"body")]);
        let (read, mut tail) = read_request(pieces.concat().into()).unwrap();
        assert_eq!(read, asked);
        assert_eq!(take(&mut tail, 3).unwrap(), "abc");
        assert_eq!(take(&mut tail, 4).unwrap(), "body");
        assert_eq!(take(&mut tail, 1), Err(Undecodable));
        let reply = Proposed::Applied { index: 9, response: vec![1] };
        assert_eq!(read_response::<Proposed>(&response(&reply)).unwrap(), reply);
    }

    #[test]
    fn requests_and_responses_keep_their_format() {
        let blob = BlobHead { hash: [7; 32], len: 4, transfer: Transfer::Separate, checksum: None };
        let id = Some(LogIdRow::from(&log_id(1, 2, 9)));
        let vote = VoteRow::from(&Vote::new_committed(1, 2));
        let entries = vec![(10, 300)];
        let calls = [
            Rpc::ReadIndex,
            Rpc::Propose { command_bytes: 3, blobs: vec![blob.clone()], reads: true },
            Rpc::Append(Append { vote, prev: id, follows: true, commit: id, entries, blobs: vec![blob] }),
            Rpc::BlobsRead { hashes: vec![[7; 32]] },
        ];
        let status = Status {
            group: GroupId::shard(0),
            leader: Some(NodeId(1)),
            is_leader: true,
            term: 2,
            last: Some(9),
            applied: Some(9),
            snapshot: None,
            purged: None,
            voters: 1,
            members: vec![MemberStatus { node: NodeId(1), is_voter: true, match_index: Some(9) }],
            quorum_ms: None,
            running: true,
            joint: true,
            full: true,
            failure: None,
            rollback: None,
            standing: None,
        };
        let requests =
            calls.map(|call| fixture::record(&call.clone(), &Request { group: 16, call, remembered: None }));
        let replies = [Reply::Value(status), Reply::Refused(Refused::NotLeader(Some(2)))];
        let replies = replies.map(|reply| fixture::record(&reply, &reply));
        fixture::check("src/tests/fixtures/wire.hex", requests.iter().chain(&replies));
    }

    #[test]
    fn the_calls_of_version_0_2_keep_their_format() {
        let vote = VoteRow::from(&Vote::new_committed(1, 2));
        let blob = BlobHead { hash: [7; 32], len: 4, transfer: Transfer::Separate, checksum: Some(300) };
        let part = BlobPart {
            transfer: 1,
            hash: [7; 32],
            offset: 2,
            last: true,
            structure_bytes: 3,
            len: 4,
            checksum: Some(300),
        };
        let calls = [
            Rpc::Vote {
                pre: false,
                vote,
                last: None,
                transfer: true,
                generation: Some(3),
                transfer_from: Some(vote),
            },
            Rpc::Propose { command_bytes: 3, blobs: vec![blob], reads: false },
            Rpc::BlobPart(part),
            Rpc::Progress,
        ];
        fixture::check("src/tests/fixtures/wire_4.hex", calls.map(|call| fixture::record(&call, &call)));
    }

    #[test]
    fn damage_is_an_error_and_never_a_panic() {
        let whole = request(
            &Request {
                group: 1,
                call: Rpc::Members(Reconfiguration::TransferLeadership(NodeId(3))),
                remembered: None,
            },
            [],
        )
        .concat();
        for cut in 0..whole.len() {
            assert!(read_request(Bytes::copy_from_slice(&whole[..cut])).is_err(), "cut at {cut}");
        }
        let mut newer = whole;
        newer[3] = 23;
        assert!(read_request(newer.into()).is_err());
        assert!(read_response::<Appended>(&[]).is_err());
        assert!(read_response::<Appended>(&[0x81, 23]).is_err());
    }
}
