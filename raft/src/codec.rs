//! The on-disk encoding of log entries and log metadata, as records.
//!
//! The structures are defined here, so that an upgrade of openraft cannot change the format.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use estafette_record::{Decode, Decoder, Encode, as_bytes};
use estafette_storage::BlobHash;

use crate::containment::Directive;
use crate::types::{
    Command, Commands, Entry, EntryData, Leader, LogId, Membership, Payload, StoredMembership, Vote,
};

/// The bytes are corrupt or belong to a newer version.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Undecodable;

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct EntryRow<'a> {
    #[n(0)] term: u64,
    #[n(1)] node: u64,
    #[b(2)] payload: PayloadRow<'a>,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
#[cbor(flat)]
enum PayloadRow<'a> {
    #[n(0)] Blank,
    #[n(1)] Commands(#[b(0)] CommandsRow<'a>),
    #[n(2)] Membership(#[n(0)] MembershipRow),
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct CommandsRow<'a> {
    #[n(0)] time_ms: u64,
    #[cbor(n(1), with = "as_bytes")] seed: [u8; 16],
    #[b(2)] list: Vec<CommandRow<'a>>,
    #[n(3)] directive: Option<Directive>,
    /// Absent unless it is true, which needs cluster format 4.
    #[n(4)] time_in_doubt: Option<bool>,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct CommandRow<'a> {
    #[cbor(b(0), with = "as_bytes")] payload: &'a [u8],
    #[cbor(n(1), with = "as_bytes")] blobs: Vec<[u8; 32]>,
}

/// The voters (two sets during joint consensus, Raft §6) and all members.
#[rustfmt::skip]
#[derive(Encode, Decode)]
struct MembershipRow {
    #[n(0)] voters: Vec<BTreeSet<u64>>,
    #[n(1)] nodes: BTreeSet<u64>,
}

#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct LogIdRow {
    #[n(0)] term: u64,
    #[n(1)] node: u64,
    #[n(2)] index: u64,
}

/// The apply progress of the state machine, written atomically with the rows that it describes.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Applied {
    pub(crate) log_id: Option<LogId>,
    pub(crate) membership: StoredMembership,
    /// The timestamp of the last entry. Later entries get no earlier one, except by a rewind.
    pub(crate) time_ms: u64,
}

#[rustfmt::skip]
#[derive(Encode, Decode)]
struct AppliedRow {
    #[n(0)] log_id: Option<LogIdRow>,
    #[n(1)] time_ms: u64,
    #[n(2)] membership_log_id: Option<LogIdRow>,
    #[n(3)] membership: MembershipRow,
}

#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct VoteRow {
    #[n(0)] term: u64,
    #[n(1)] node: u64,
    #[n(2)] committed: bool,
}

pub(crate) fn encode(row: &impl Encode<()>, capacity: usize) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(capacity);
    estafette_record::encode_into(row, &mut bytes);
    bytes
}

pub(crate) fn decode<'a, T: Decode<'a, ()>>(bytes: &'a [u8]) -> Result<T, Undecodable> {
    estafette_record::decode(bytes).map_err(|_| Undecodable)
}

/// Encodes an entry. Blobs are represented by their hashes.
pub(crate) fn encode_entry(entry: &Entry) -> Vec<u8> {
    let (payload, capacity) = match &entry.payload {
        Payload::Blank => (PayloadRow::Blank, 0),
        Payload::Membership(membership) => (PayloadRow::Membership(membership.into()), 64),
        Payload::Normal(data) => {
            let commands = &data.commands;
            let list = commands.list.iter().map(CommandRow::from).collect();
            let directive = commands.directive.clone();
            let time_in_doubt = commands.time_in_doubt.then_some(true);
            let row = CommandsRow {
                time_ms: commands.time_ms,
                seed: commands.seed,
                list,
                directive,
                time_in_doubt,
            };
            (PayloadRow::Commands(row), commands.bytes())
        }
    };
    let leader = &entry.log_id.leader_id;
    encode(&EntryRow { term: leader.term, node: leader.node_id, payload }, capacity + 64)
}

/// Decodes an entry. `index` comes from the row's key.
pub(crate) fn decode_entry(index: u64, bytes: &[u8]) -> Result<Entry, Undecodable> {
    let row: EntryRow<'_> = decode(bytes)?;
    let payload = match row.payload {
        PayloadRow::Blank => Payload::Blank,
        PayloadRow::Membership(membership) => Payload::Membership(membership.try_into()?),
        PayloadRow::Commands(commands) => {
            let list = commands.list.iter().map(Command::from).collect();
            let commands = Commands {
                time_ms: commands.time_ms,
                time_in_doubt: commands.time_in_doubt == Some(true),
                seed: commands.seed,
                list,
                directive: commands.directive,
            };
            Payload::Normal(EntryData { commands: Arc::new(commands), blobs: Vec::new() })
        }
    };
    Ok(Entry { log_id: log_id(row.term, row.node, index), payload })
}

/// Decodes only the log ID of an entry.
pub(crate) fn decode_entry_id(index: u64, bytes: &[u8]) -> Result<LogId, Undecodable> {
    let mut fields = Decoder::new(bytes);
    match (fields.array(), fields.u64(), fields.u64()) {
        (Ok(_), Ok(term), Ok(node)) => Ok(log_id(term, node, index)),
        _ => Err(Undecodable),
    }
}

pub(crate) fn encode_log_id(id: &LogId) -> Vec<u8> {
    encode(&LogIdRow::from(id), 30)
}

pub(crate) fn decode_log_id(bytes: &[u8]) -> Result<LogId, Undecodable> {
    Ok(decode::<LogIdRow>(bytes)?.into())
}

pub(crate) fn encode_vote(vote: &Vote) -> Vec<u8> {
    encode(&VoteRow::from(vote), 24)
}

pub(crate) fn decode_vote(bytes: &[u8]) -> Result<Vote, Undecodable> {
    Ok(decode::<VoteRow>(bytes)?.into())
}

pub(crate) fn encode_applied(applied: &Applied) -> Vec<u8> {
    let row = AppliedRow {
        log_id: applied.log_id.as_ref().map(LogIdRow::from),
        time_ms: applied.time_ms,
        membership_log_id: applied.membership.log_id().as_ref().map(LogIdRow::from),
        membership: applied.membership.membership().into(),
    };
    encode(&row, 96)
}

pub(crate) fn decode_applied(bytes: &[u8]) -> Result<Applied, Undecodable> {
    let row: AppliedRow = decode(bytes)?;
    let membership =
        if row.membership.voters.is_empty() { Membership::default() } else { row.membership.try_into()? };
    Ok(Applied {
        log_id: row.log_id.map(LogId::from),
        membership: StoredMembership::new(row.membership_log_id.map(LogId::from), membership),
        time_ms: row.time_ms,
    })
}

pub(crate) fn encode_node(node: u64) -> Vec<u8> {
    encode(&node, 10)
}

pub(crate) fn decode_node(bytes: &[u8]) -> Result<u64, Undecodable> {
    decode(bytes)
}

pub(crate) fn log_id(term: u64, node: u64, index: u64) -> LogId {
    LogId::new(Leader { term, node_id: node }, index)
}

impl From<&LogId> for LogIdRow {
    fn from(id: &LogId) -> Self {
        Self { term: id.leader_id.term, node: id.leader_id.node_id, index: id.index }
    }
}

impl From<LogIdRow> for LogId {
    fn from(row: LogIdRow) -> Self {
        log_id(row.term, row.node, row.index)
    }
}

impl From<&Vote> for VoteRow {
    fn from(vote: &Vote) -> Self {
        Self { term: vote.leader_id.term, node: vote.leader_id.node_id, committed: vote.committed }
    }
}

impl From<VoteRow> for Vote {
    fn from(row: VoteRow) -> Self {
        Self { leader_id: Leader { term: row.term, node_id: row.node }, committed: row.committed }
    }
}

impl From<&Membership> for MembershipRow {
    fn from(membership: &Membership) -> Self {
        Self {
            voters: membership.get_joint_config().clone(),
            nodes: membership.nodes().map(|(node, ())| *node).collect(),
        }
    }
}

impl TryFrom<MembershipRow> for Membership {
    type Error = Undecodable;

    fn try_from(row: MembershipRow) -> Result<Self, Undecodable> {
        let nodes: BTreeMap<u64, ()> = row.nodes.into_iter().map(|node| (node, ())).collect();
        Self::new(row.voters, nodes).map_err(|_| Undecodable)
    }
}

impl<'a> From<&'a Command> for CommandRow<'a> {
    fn from(command: &'a Command) -> Self {
        Self { payload: &command.payload, blobs: command.blobs.iter().map(|hash| hash.0).collect() }
    }
}

impl From<&CommandRow<'_>> for Command {
    fn from(row: &CommandRow<'_>) -> Self {
        Self {
            payload: Bytes::copy_from_slice(row.payload),
            blobs: row.blobs.iter().copied().map(BlobHash).collect(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(payload: Payload) -> Entry {
        Entry { log_id: log_id(300, 2, 77), payload }
    }

    fn commands() -> Payload {
        let list = vec![
            Command { payload: Bytes::from_static(b"one"), blobs: vec![BlobHash([9; 32])] },
            Command { payload: Bytes::from(vec![7; 1000]), blobs: vec![] },
        ];
        Payload::Normal(EntryData {
            commands: Arc::new(Commands {
                time_ms: 1 << 40,
                time_in_doubt: false,
                seed: [3; 16],
                list,
                directive: None,
            }),
            blobs: vec![],
        })
    }

    fn text(entry: &Entry) -> String {
        format!("{:?} {:?}", entry.log_id, entry.payload)
    }

    #[test]
    fn entries_round_trip() {
        let joint = Membership::new(
            vec![BTreeSet::from([1]), BTreeSet::from([1, 2])],
            BTreeMap::from([(1, ()), (2, ()), (3, ())]),
        );
        for payload in [Payload::Blank, commands(), Payload::Membership(joint.unwrap())] {
            let before = entry(payload);
            let bytes = encode_entry(&before);
            assert_eq!(text(&before), text(&decode_entry(77, &bytes).unwrap()));
            assert_eq!(before.log_id, decode_entry_id(77, &bytes).unwrap());
        }
    }

    #[test]
    fn an_entry_keeps_its_format() {
        let bytes = [
            &b"\x83\x05\x01\x82\x01\x83\x1a\xee\x6b\x28\x00\x50"[..],
            &[4; 16],
            b"\x81\x82\x42hi\x81\x58\x20",
            &[6; 32],
        ]
        .concat();
        let read = decode_entry(9, &bytes).unwrap();
        assert_eq!(read.log_id, log_id(5, 1, 9));
        let Payload::Normal(data) = &read.payload else { panic!("not commands") };
        assert_eq!(data.commands.time_ms, 4_000_000_000);
        assert_eq!(data.commands.seed, [4; 16]);
        assert_eq!(&data.commands.list[0].payload[..], b"hi");
        assert_eq!(data.commands.list[0].blobs, vec![BlobHash([6; 32])]);
        assert_eq!(encode_entry(&read), bytes);
    }

    #[test]
    fn a_time_in_doubt_keeps_its_format() {
        let bytes = [&b"\x83\x05\x01\x82\x01\x85\x07\x50"[..], &[4; 16], b"\x80\xf6\xf5"].concat();
        let read = decode_entry(9, &bytes).unwrap();
        let Payload::Normal(data) = &read.payload else { panic!("not commands") };
        assert!(data.commands.time_in_doubt);
        assert_eq!(encode_entry(&read), bytes);
    }

    #[test]
    fn log_metadata_round_trips() {
        let vote = Vote::new_committed(7, 3);
        assert_eq!(decode_vote(&encode_vote(&vote)).unwrap(), vote);
        let id = log_id(1, 2, 3);
        assert_eq!(decode_log_id(&encode_log_id(&id)).unwrap(), id);
        let membership = Membership::new(vec![BTreeSet::from([4])], BTreeMap::from([(4, ())])).unwrap();
        let applied = Applied {
            log_id: Some(id),
            membership: StoredMembership::new(Some(id), membership),
            time_ms: 12,
        };
        assert_eq!(decode_applied(&encode_applied(&applied)).unwrap(), applied);
        assert_eq!(decode_applied(&encode_applied(&Applied::default())).unwrap(), Applied::default());
        assert_eq!(decode_node(&encode_node(12)).unwrap(), 12);
    }

    #[test]
    fn damage_is_an_error_and_never_a_panic() {
        let good = encode_entry(&entry(commands()));
        for cut in 0..good.len() {
            assert!(decode_entry(1, &good[..cut]).is_err(), "cut at {cut}");
        }
        for place in 0..good.len() {
            let mut bad = good.clone();
            bad[place] ^= 0x80;
            let _ = decode_entry(1, &bad);
        }
        // The payload has an unknown variant.
        let mut newer = good;
        newer[6] = 9;
        assert!(decode_entry(1, &newer).is_err());
        // The encoded length far exceeds the input.
        let long = [&b"\x83\x01\x01\x82\x01\x83\x00\x50"[..], &[0; 16], b"\x9a\xff\xff\xff\xff"].concat();
        assert!(decode_entry(1, &long).is_err());
    }
}
