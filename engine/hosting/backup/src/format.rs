//! The contents of the objects of a repository, after decryption and decompression.
//!
//! | object | content, after the version byte |
//! | --- | --- |
//! | `packs/ID` | items, each a flag (1 for a node, 0 for a blob) and a field |
//! | `index/ID` | the pack's ID, and the ID and length of each of its items |
//! | `backups/NAME` | a [`Manifest`] |
//! | `checks/NAME` | a [`Check`] |
//! | `erasures/NAME` | an [`Erased`](crate::erasure::Erased) |
//! | `drills/last` | a [`Drill`](crate::drill::Drill) |
//! | `identity/ID` | nothing; see [`crate::identity`] |
//! | `legal-holds/NAME` | nothing; see [`crate::legal_holds`] |
//!
//! A *field* is a length (u32 LE) and that many bytes. A node is a tag and then IDs, rows or parts. A
//! row is three fields: its key, its value, and the ID of its blob or nothing.

use crate::Error;
use bytes::Bytes;
use estafette_raft::GroupId;
use estafette_record::{AsBytes, Decode, Encode, as_bytes};
use estafette_storage::Family;
use estafette_types::ShardId;
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

/// The first byte of every object. An object with another version is refused.
pub(crate) const VERSION: u8 = 2;
/// The maximum size of an item.
pub(crate) const ITEM_MAX_BYTES: u64 = 1 << 30;
pub(crate) const LIST: u8 = 1;
pub(crate) const ROWS: u8 = 2;
pub(crate) const PARTS: u8 = 3;
/// Nodes have a hash function of their own, so that no message can have the ID of a node.
const NODE_KEY: &[u8; 32] = b"estafette backup node, version 1";
/// The start of the ID of a pack that belongs to one shard. Its number follows (u16 BE).
const SCOPED: &[u8; 5] = b"shard";

/// The BLAKE3 hash of an item. That of a blob is its hash in the store.
pub(crate) type Id = [u8; 32];
/// The name of a pack: its [`Scope`], and random bytes.
pub(crate) type PackId = [u8; 16];
/// The shard whose trees use a pack, so that its replicas need not index the packs of other shards. `None`
/// stands for the packs that all trees may use: those of the directory, and those of version 0.1.0.
pub(crate) type Scope = Option<u16>;
/// The IDs and lengths of the items of a pack.
pub(crate) type Entries = Vec<(Id, u32)>;

/// A Raft term, and the index of the last entry that a replica had applied in that term. The term is 0
/// if the replica knew no leader.
pub(crate) type LogPosition = (u64, u64);

/// The root of one backup.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Encode, Decode)]
pub(crate) struct Manifest {
    #[n(0)] pub(crate) id: String,
    #[n(1)] pub(crate) time_ms: u64,
    #[n(2)] pub(crate) duration_ms: u64,
    #[n(3)] pub(crate) scheduled: bool,
    #[n(4)] pub(crate) accounts: u64,
    #[n(5)] pub(crate) messages: u64,
    #[n(6)] pub(crate) bytes: u64,
    #[n(7)] pub(crate) written_bytes: u64,
    /// The format of the store from which the rows come.
    #[n(8)] pub(crate) store_format: u64,
    /// The root of the tree that lists the parts. The first part is the directory.
    #[cbor(n(9), with = "as_bytes")] pub(crate) parts: Id,
    /// The key of the secrets in the directory. Only the encryption of the repository protects it.
    #[cbor(n(10), default)] pub(crate) data_key: estafette_directory::DataKey,
    /// The owner whose image this is; `None` in a backup of the whole cluster.
    #[n(11)] pub(crate) subject: Option<estafette_directory::Owner>,
    /// The positions of the directory and the shards. They order the backups, and a recovery compares them
    /// with the survivors' logs.
    #[cbor(n(12), default)] pub(crate) positions: BTreeMap<GroupId, LogPosition>,
    /// Identifies the cluster. It is derived from the data key, which outlasts a restore and a recovery.
    #[cbor(n(13), default)] pub(crate) source: u64,
    /// The [life](crate::order) of the cluster. Version 0.1.0 writes none, and skips this field and the later ones.
    #[n(14)] pub(crate) life: Option<u64>,
    /// The lives of the backups that existed when this one began, and whose manifests state none.
    #[cbor(n(15), default)] pub(crate) inferred_lives: BTreeMap<String, u64>,
    /// The ID of the cluster, which a restore and a recovery give up; `None` for a standalone node.
    #[cbor(n(16), default, with = "as_bytes")] pub(crate) cluster: Option<[u8; 16]>,
    /// The shards that could not be read, each with the time of the earlier state that was carried forward,
    /// in ms since 1970. The time is 0 if no backup had the shard.
    #[cbor(n(17), default)] pub(crate) missing_shards: BTreeMap<u32, u64>,
    /// The cluster format that was active, and which the rows may need. Version 0.1.0 writes none.
    #[n(18)] pub(crate) cluster_format: Option<u32>,
}

impl Manifest {
    /// The time of the state of a shard, in ms since 1970; `None` if the backup has nothing of it.
    pub(crate) fn time_of(&self, shard: ShardId) -> Option<u64> {
        Some(self.missing_shards.get(&shard.0).copied().unwrap_or(self.time_ms))
            .filter(|time_ms| *time_ms > 0)
    }

    /// The time of the oldest state in the backup, from which the margins of a restore count.
    pub(crate) fn oldest_ms(&self) -> u64 {
        self.missing_shards.values().copied().filter(|time_ms| *time_ms > 0).fold(self.time_ms, u64::min)
    }
}

/// The outcome of the latest verification of a backup.
#[rustfmt::skip]
#[derive(Clone, Debug, Encode, Decode)]
pub(crate) struct Check {
    #[n(0)] pub(crate) id: String,
    #[n(1)] pub(crate) time_ms: u64,
    #[n(2)] pub(crate) is_intact: bool,
}

/// The rows of one key range.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Encode, Decode)]
pub(crate) struct Part {
    /// The account's address, or a description.
    #[n(0)] pub(crate) name: String,
    /// The name of the column family.
    #[n(1)] pub(crate) family: String,
    #[cbor(n(2), with = "as_bytes")] pub(crate) range: Range<Vec<u8>>,
    /// The ID and creation time of the account. Its keys are stored without the start of the range,
    /// so that a move to another shard changes no chunk.
    #[n(3)] pub(crate) account: Option<(u64, u64)>,
    #[cbor(n(4), with = "as_bytes")] pub(crate) root: Id,
    /// The packs that hold its items, besides the common ones. Version 0.1.0 writes no further field.
    #[n(5)] pub(crate) scope: Scope,
    /// The number of the account's messages, and the size of its messages and documents in bytes.
    #[n(6)] pub(crate) usage: Option<(u64, u64)>,
}

impl Part {
    /// Describes a part that is not saved yet.
    pub(crate) fn new(
        name: String,
        family: Family,
        range: Range<Vec<u8>>,
        account: Option<(u64, u64)>,
    ) -> Part {
        let family = family.name().to_owned();
        Part { name, family, range, account, root: Id::default(), scope: None, usage: None }
    }

    pub(crate) fn family(&self) -> Option<Family> {
        Family::ALL.into_iter().find(|family| family.name() == self.family)
    }

    /// The bytes that the stored keys lack.
    pub(crate) fn prefix(&self) -> &[u8] {
        if self.account.is_some() { &self.range.start } else { &[] }
    }
}

/// One row of a chunk.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Record<'a> {
    pub(crate) key: &'a [u8],
    pub(crate) value: &'a [u8],
    pub(crate) blob: Option<Id>,
}

impl<'a> Record<'a> {
    pub(crate) fn write(&self, out: &mut Vec<u8>) {
        put_field(out, self.key);
        put_field(out, self.value);
        put_field(out, self.blob.as_ref().map_or(&[], |id| id.as_slice()));
    }

    pub(crate) fn read_all(mut bytes: &'a [u8]) -> Option<Vec<Record<'a>>> {
        let mut records = Vec::new();
        while !bytes.is_empty() {
            let key = field(&mut bytes)?;
            let value = field(&mut bytes)?;
            let blob = field(&mut bytes)?;
            let blob = if blob.is_empty() { None } else { Some(blob.try_into().ok()?) };
            records.push(Record { key, value, blob });
        }
        Some(records)
    }
}

/// An item that is not a blob.
#[derive(Debug, PartialEq)]
pub(crate) enum Node<'a> {
    List(&'a [Id]),
    Rows(Vec<Record<'a>>),
    Parts(Vec<Part>),
}

impl Node<'_> {
    pub(crate) fn parse(bytes: &[u8]) -> Option<Node<'_>> {
        match bytes.split_first()? {
            (&LIST, ids) => {
                Some(ids.as_chunks()).filter(|(_, rest)| rest.is_empty()).map(|(ids, _)| Node::List(ids))
            }
            (&ROWS, rows) => Record::read_all(rows).map(Node::Rows),
            (&PARTS, parts) => estafette_record::decode(parts).ok().map(Node::Parts),
            _ => None,
        }
    }
}

/// Marks the `random` name of a new pack with its scope.
pub(crate) fn pack_id(scope: Scope, mut random: PackId) -> PackId {
    let mark = scope.into_iter().flat_map(|shard| SCOPED.iter().copied().chain(shard.to_be_bytes()));
    random.iter_mut().zip(mark).for_each(|(byte, new)| *byte = new);
    random
}

pub(crate) fn scope_of(pack: &PackId) -> Scope {
    pack.strip_prefix(SCOPED)?.first_chunk().copied().map(u16::from_be_bytes)
}

pub(crate) fn node_id(bytes: &[u8]) -> Id {
    blake3::keyed_hash(NODE_KEY, bytes).into()
}

/// Appends an item of at most [`ITEM_MAX_BYTES`] to a pack, and returns its length.
pub(crate) fn put_item(pack: &mut Vec<u8>, is_node: bool, pieces: &[impl AsRef<[u8]>]) -> u32 {
    let len = u32::try_from(pieces.iter().map(|piece| piece.as_ref().len()).sum::<usize>()).unwrap_or(0);
    pack.push(is_node.into());
    pack.extend_from_slice(&len.to_le_bytes());
    pieces.iter().for_each(|piece| pack.extend_from_slice(piece.as_ref()));
    len
}

/// The items of a pack by their computed IDs, each with whether it is a node.
pub(crate) type Items = HashMap<Id, (bool, Bytes)>;

pub(crate) fn items(pack: &Bytes) -> Option<Items> {
    let mut rest = pack.strip_prefix(&[VERSION])?;
    let mut items = Items::new();
    while let Some((flag, tail)) = rest.split_first() {
        rest = tail;
        let is_node = *flag == 1;
        let item = field(&mut rest)?;
        let id = if is_node { node_id(item) } else { blake3::hash(item).into() };
        items.insert(id, (is_node, pack.slice_ref(item)));
    }
    Some(items)
}

fn put_field(out: &mut Vec<u8>, bytes: &[u8]) {
    // RocksDB has no longer keys or values.
    out.extend_from_slice(&u32::try_from(bytes.len()).unwrap_or(u32::MAX).to_le_bytes());
    out.extend_from_slice(bytes);
}

fn field<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (len, rest) = bytes.split_first_chunk::<4>()?;
    let (field, rest) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)?;
    *bytes = rest;
    Some(field)
}

/// Refuses an object that another version of the program wrote.
pub(crate) fn check_version(object: &str, content: &[u8]) -> Result<(), Error> {
    match content.first() {
        Some(version) if *version > VERSION => Err(Error::Newer(object.to_owned())),
        Some(1..VERSION) => Err(Error::Older(object.to_owned())),
        _ => Ok(()),
    }
}

/// Encodes a value after a version or a tag.
pub(crate) fn encode(first: u8, value: &impl Encode<()>) -> Vec<u8> {
    estafette_record::encode_after(&[first], value)
}

pub(crate) fn decode<T: estafette_record::Record>(bytes: &[u8]) -> Option<T> {
    estafette_record::decode_after(&[VERSION], bytes)
}

/// Parses bytes as each kind of object and node, and returns the number of kinds that they fit. This
/// is the entry point of the fuzzer.
pub fn parse_any(bytes: &[u8]) -> usize {
    let pack = items(&Bytes::copy_from_slice(bytes));
    let nodes = pack.iter().flatten().filter(|(_, (_, item))| Node::parse(item).is_some()).count();
    let fits = [
        pack.is_some(),
        crate::image::file::contents(std::io::Cursor::new(bytes), bytes.len() as u64).is_some(),
        nodes > 0 || Node::parse(bytes).is_some(),
        decode::<Manifest>(bytes).is_some(),
        decode::<Check>(bytes).is_some(),
        decode::<crate::drill::Drill>(bytes).is_some(),
        decode::<crate::erasure::Erased>(bytes).is_some(),
        decode::<AsBytes<(PackId, Entries)>>(bytes).is_some(),
    ];
    fits.into_iter().filter(|fits| *fits).count()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_versions_are_refused_and_are_not_damage() {
        for (version, words) in [(1, "backups/a has an older format"), (VERSION + 1, "has a newer format")] {
            let error = check_version("backups/a", &[version]).unwrap_err();
            assert!(!error.is_damage() && error.to_string().contains(words), "{error}");
        }
    }

    /// Repositories outlive versions of the program: never change these bytes.
    #[test]
    fn objects_keep_their_format() {
        let record = Record { key: b"k", value: b"vv", blob: Some([7; 32]) };
        let mut chunk = vec![ROWS];
        record.write(&mut chunk);
        assert_eq!(chunk, [&b"\x02\x01\0\0\0k\x02\0\0\0vv\x20\0\0\0"[..], &[7; 32]].concat());
        assert_eq!(Node::parse(&chunk), Some(Node::Rows(vec![record])));
        (2..chunk.len()).for_each(|cut| assert_eq!(Node::parse(&chunk[..cut]), None));

        let mut pack = vec![VERSION];
        put_item(&mut pack, false, &[b"ma", b"il"]);
        assert_eq!(pack, b"\x02\0\x04\0\0\0mail");
        put_item(&mut pack, true, &[b"mail"]);
        let found = items(&pack.into()).unwrap();
        assert!(!found[blake3::hash(b"mail").as_bytes()].0 && found[&node_id(b"mail")].0);

        let bytes = [&b"\x02\x8a\x61b\x02\x03\xf5\x04\x05\x06\x07\x08\x58\x20"[..], &[9; 32]].concat();
        let manifest: Manifest = decode(&bytes).unwrap();
        assert_eq!((manifest.time_ms, manifest.messages, manifest.store_format), (2, 5, 8));
        let parts = [&b"\x03\x81\x85\x61n\x63row\x82\x41a\x41b\x82\x05\x06\x58\x20"[..], &[9; 32]].concat();
        let Some(Node::Parts(parts)) = Node::parse(&parts) else { panic!("no parts") };
        assert_eq!((parts[0].family(), parts[0].prefix()), (Some(Family::Row), &b"a"[..]));
    }

    #[test]
    fn a_manifest_and_a_part_keep_their_format() {
        let manifest = Manifest {
            id: "b".into(),
            positions: [(GroupId(16), (2, 300))].into(),
            life: Some(3),
            inferred_lives: [("a".into(), 4)].into(),
            cluster: Some([7; 16]),
            missing_shards: [(5, 70_000)].into(),
            cluster_format: Some(4),
            ..Manifest::default()
        };
        let part = Part {
            name: "n".into(),
            family: "row".into(),
            range: vec![1]..vec![2],
            account: Some((5, 6)),
            root: [9; 32],
            scope: Some(300),
            usage: Some((7, 8)),
        };
        let lines =
            [estafette_fixture::record(&manifest, &manifest), estafette_fixture::record(&part, &part)];
        estafette_fixture::check("src/fixtures/manifest.hex", lines);
    }
}
