//! The wire format of the RPCs between replicas.
//!
//! A request is: version (u8) ‖ head length (u32 BE) ‖ head (postcard) ‖ tail. The tail holds the
//! raw bytes that the head describes, so that neither side copies blobs. A response is: version
//! (u8) ‖ postcard.
//!
//! This module only encodes and decodes. Malformed input yields an error and never a panic.

use bytes::{Buf, Bytes};
use serde::{Deserialize, Serialize};

use crate::Reconfiguration;
use crate::codec::{LogIdRow, Undecodable, VoteRow};

/// The version of requests and responses. The next version must still be able to read this one.
const VERSION: u8 = 1;

/// The head of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Request {
    /// The ID of the addressed group.
    pub(crate) group: u32,
    pub(crate) call: Rpc,
}

/// The request types, each with its response type. Add new variants at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Rpc {
    /// AppendEntries. The tail holds the encoded entries and the inline blobs. → [`Appended`]
    Append(Append),
    /// RequestVote, or a pre-vote if `pre` is set. → [`Voted`]
    Vote { pre: bool, vote: VoteRow, last: Option<LogIdRow>, transfer: bool },
    /// A leadership transfer from the sender to the node `to`. → [`Done`]
    TimeoutNow { from: VoteRow, to: u64, last: Option<LogIdRow> },
    /// A forwarded proposal. The tail holds the command and the inline blobs. `reads` is set if the
    /// caller will read its own write. → [`Proposed`]
    Propose { command_bytes: u32, blobs: Vec<BlobHead>, reads: bool },
    /// Requests the read index from the leader. → [`Reply<u64>`]
    ReadIndex,
    /// Requests the receiver's status of the group. → [`Reply<crate::Status>`]
    Status,
    /// Asks the leader to reconfigure the group. → [`Done`]
    Members(Reconfiguration),
    /// Pushes one part of a large blob, in the tail. → [`Done`]
    BlobPart(BlobPart),
    /// Reads one part of a blob. → [`Reply<Option<BlobBytes>>`]
    BlobRead { hash: [u8; 32], offset: u64, bytes_max: u32 },
    /// InstallSnapshot. The tail holds one part of the file, and the last part triggers the
    /// installation. → [`Reply<Option<VoteRow>>`]
    SnapshotPart(SnapshotPart),
    /// Asks whether the node has no missing blobs. → [`Reply<bool>`]
    HasAllBlobs,
    /// Requests the checksum of the node's replica. → [`Reply<crate::Checksum>`]
    Checksum,
    /// Reads those of the listed blobs that are small and present. → [`Reply<Vec<SmallBlob>>`]
    BlobsRead { hashes: Vec<[u8; 32]> },
}

/// The head of [`Rpc::Append`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Append {
    pub(crate) vote: VoteRow,
    pub(crate) prev: Option<LogIdRow>,
    /// Whether `prev` was sent earlier in the same stream, so that the receiver should wait for it.
    pub(crate) follows: bool,
    pub(crate) commit: Option<LogIdRow>,
    /// The index and encoded size of each entry.
    pub(crate) entries: Vec<(u64, u32)>,
    pub(crate) blobs: Vec<BlobHead>,
}

/// Describes one blob of a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BlobHead {
    pub(crate) hash: [u8; 32],
    pub(crate) len: u64,
    pub(crate) transfer: Transfer,
}

/// How the bytes of a blob reach the receiver.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Transfer {
    /// The blob is in the tail, after its structure row. A size of 0 means that it has none.
    Inline { structure_bytes: u32 },
    /// The receiver has the blob stored, cached from a push, or pinned from its own proposal.
    Separate,
    /// The blob is not sent, and the receiver fetches it later if necessary. The sender may have
    /// garbage-collected it if only old entries refer to it.
    Omitted,
}

/// The head of [`Rpc::BlobPart`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BlobPart {
    /// A random ID that all parts of one transfer share.
    pub(crate) transfer: u64,
    pub(crate) hash: [u8; 32],
    pub(crate) offset: u64,
    pub(crate) last: bool,
    /// The size of the structure row that follows the last part, or 0 if there is none.
    pub(crate) structure_bytes: u32,
}

/// The head of [`Rpc::SnapshotPart`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SnapshotPart {
    /// A random ID that all parts of one transfer share.
    pub(crate) transfer: u64,
    pub(crate) offset: u64,
    pub(crate) last: bool,
    /// The vote of the sending leader.
    pub(crate) vote: VoteRow,
}

/// The response to [`Rpc::Append`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Appended {
    Success,
    Conflict,
    HigherVote(VoteRow),
    /// These blobs are missing. The sender must push them and repeat the request.
    Missing(Vec<[u8; 32]>),
    /// These blobs do not match their hashes.
    Damaged(Vec<[u8; 32]>),
    Refused(Refused),
}

/// The response to [`Rpc::Vote`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Voted {
    Response { vote: VoteRow, granted: bool, last: Option<LogIdRow> },
    Refused(Refused),
}

/// The response to [`Rpc::Propose`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Proposed {
    /// The proposal was applied at this index, with this response from the state machine.
    Applied {
        index: u64,
        #[serde(with = "serde_bytes")]
        response: Vec<u8>,
    },
    Missing(Vec<[u8; 32]>),
    Damaged(Vec<[u8; 32]>),
    /// Nothing was proposed, because the leader's disk is nearly full.
    Full,
    /// The outcome of the proposal is unknown.
    Interrupted,
    Refused(Refused),
}

/// A generic response: a value or a rejection.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Reply<T> {
    Value(T),
    Refused(Refused),
}

pub(crate) type Done = Reply<()>;

/// The reason why a request was rejected. It had no effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Refused {
    /// This node is not the leader. The value is a hint to the leader.
    NotLeader(Option<u64>),
    /// The group is not open on this node, or is closing.
    Closed,
    /// The group has stopped on this node.
    Stopped,
    /// The request is malformed or not supported by this version.
    Unknown,
    /// The store is full or has failed.
    Storage,
    /// Any other reason, as text.
    Other(String),
}

/// One part of a blob, with the blob's total length and structure row.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BlobBytes {
    pub(crate) len: u64,
    #[serde(with = "serde_bytes")]
    pub(crate) structure: Option<Vec<u8>>,
    #[serde(with = "serde_bytes")]
    pub(crate) bytes: Vec<u8>,
}

/// A complete small blob.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SmallBlob {
    #[serde(with = "serde_bytes")]
    pub(crate) structure: Option<Vec<u8>>,
    #[serde(with = "serde_bytes")]
    pub(crate) bytes: Vec<u8>,
}

/// Encodes a request as a list of buffers: the head, followed by `tail`.
pub(crate) fn request(request: &Request, tail: impl IntoIterator<Item = Bytes>) -> Vec<Bytes> {
    let head = postcard::to_allocvec(request).unwrap_or_default();
    let mut front = Vec::with_capacity(5 + head.len());
    front.push(VERSION);
    front.extend_from_slice(&u32::try_from(head.len()).unwrap_or(0).to_be_bytes());
    front.extend_from_slice(&head);
    std::iter::once(Bytes::from(front)).chain(tail).collect()
}

/// Splits a request into its decoded head and its tail.
pub(crate) fn read_request(mut bytes: Bytes) -> Result<(Request, Bytes), Undecodable> {
    let (version, length) = bytes
        .split_first_chunk::<5>()
        .map(|(front, _)| {
            let [version, a, b, c, d] = *front;
            (version, u32::from_be_bytes([a, b, c, d]))
        })
        .ok_or(Undecodable)?;
    if version != VERSION {
        return Err(Undecodable);
    }
    bytes.advance(5);
    let length = usize::try_from(length).map_err(|_| Undecodable)?;
    if length > bytes.len() {
        return Err(Undecodable);
    }
    let head = bytes.split_to(length);
    Ok((postcard::from_bytes(&head).map_err(|_| Undecodable)?, bytes))
}

/// Encodes a response.
pub(crate) fn response(response: &impl Serialize) -> Bytes {
    // Encoding plain values cannot fail, and the receiver would reject an empty response.
    postcard::to_extend(response, vec![VERSION]).unwrap_or_default().into()
}

/// Decodes a response.
pub(crate) fn read_response<T: for<'a> Deserialize<'a>>(bytes: &[u8]) -> Result<T, Undecodable> {
    match bytes.split_first() {
        Some((&VERSION, rest)) => postcard::from_bytes(rest).map_err(|_| Undecodable),
        _ => Err(Undecodable),
    }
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

    #[test]
    fn requests_and_responses_round_trip() {
        let asked = Request {
            group: 17,
            call: Rpc::Propose {
                command_bytes: 3,
                blobs: vec![BlobHead {
                    hash: [7; 32],
                    len: 4,
                    transfer: Transfer::Inline { structure_bytes: 0 },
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

    /// Version 1 must remain readable as long as a cluster can contain nodes that use it.
    #[test]
    fn fixture_of_version_1() {
        let asked = Request { group: 16, call: Rpc::ReadIndex };
        assert_eq!(request(&asked, []).concat(), [1, 0, 0, 0, 2, 16, 4]);
        let blob = BlobHead { hash: [7; 32], len: 4, transfer: Transfer::Separate };
        let call = Rpc::Propose { command_bytes: 3, blobs: vec![blob.clone()], reads: true };
        let named = [&[1][..], &[7; 32], &[4, 1]].concat();
        let proposed = [&[1, 0, 0, 0, 39, 16, 3, 3][..], &named, &[1]].concat();
        assert_eq!(request(&Request { group: 16, call }, []).concat(), proposed);
        let id = || Some(LogIdRow::from(&log_id(1, 2, 9)));
        let vote = VoteRow::from(&Vote::new_committed(1, 2));
        let (prev, commit) = (id(), id());
        let append =
            Append { vote, prev, follows: true, commit, entries: vec![(10, 300)], blobs: vec![blob] };
        let appended = [&[16, 0, 1, 2, 1, 1, 1, 2, 9, 1, 1, 1, 2, 9, 1, 10, 0xac, 2][..], &named].concat();
        let bytes = request(&Request { group: 16, call: Rpc::Append(append) }, []).concat();
        assert_eq!(bytes[5..], appended);
        let hashes = vec![[7; 32]];
        let bytes = request(&Request { group: 16, call: Rpc::BlobsRead { hashes } }, []).concat();
        assert_eq!(bytes[5..], [&[16, 12, 1][..], &[7; 32]].concat());
        assert_eq!(response(&Reply::Value(300_u64)), &[1, 0, 0xac, 2][..]);
        assert_eq!(response(&Done::Refused(Refused::NotLeader(Some(2)))), &[1, 1, 0, 1, 2][..]);
    }

    #[test]
    fn fixture_of_a_status_with_and_without_optional_fields() {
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
        };
        let bytes = [1, 0, 16, 1, 1, 1, 2, 1, 9, 1, 9, 0, 0, 1, 1, 1, 1, 1, 9, 0, 1, 1, 1];
        assert_eq!(response(&Reply::Value(status.clone())), &bytes[..]);
        let earlier =
            |lacking: usize| read_response::<Reply<Status>>(&bytes[..bytes.len() - lacking]).unwrap();
        assert_eq!(earlier(1), Reply::Value(Status { full: false, ..status.clone() }));
        assert_eq!(earlier(2), Reply::Value(Status { joint: false, full: false, ..status }));
    }

    #[test]
    fn damage_is_an_error_and_never_a_panic() {
        let whole = request(
            &Request { group: 1, call: Rpc::Members(Reconfiguration::TransferLeadership(NodeId(3))) },
            [],
        )
        .concat();
        for cut in 0..whole.len() {
            assert!(read_request(Bytes::copy_from_slice(&whole[..cut])).is_err(), "cut at {cut}");
        }
        let mut newer = whole;
        newer[0] = 9;
        assert!(read_request(newer.into()).is_err());
        assert!(read_response::<Appended>(&[]).is_err());
        assert!(read_response::<Appended>(&[1, 99]).is_err());
    }
}
