//! The keys of the `RaftLog` and `RaftMeta` column families.
//!
//! - `RaftLog`: group (u32 BE) ‖ index (u64 BE)
//! - `RaftMeta`: group (u32 BE) ‖ [`Meta`] (u8)

use std::ops::Range;

use crate::GroupId;

/// The kinds of metadata rows of a group.
#[derive(Clone, Copy, Debug)]
#[repr(u8)]
pub(crate) enum Meta {
    /// The current vote. It is written with an fsync.
    Vote = 1,
    /// The ID of the last purged entry.
    Purged = 2,
    /// The apply progress, written atomically with the rows that it describes.
    Applied = 3,
    /// The ID of the last applied entry whose rows are known to be durable.
    Durable = 4,
    /// The name of a snapshot being installed. The group's rows are incomplete while this row
    /// exists.
    Installing = 5,
    /// The ID of the last entry that this node had before its replica was erased.
    LastBeforeErase = 6,
    /// The scope whose reference counts an unfinished erasure must still remove.
    Erasing = 7,
    /// The failure at which this replica has stopped applying.
    Stalled = 8,
    /// The prefix of the descriptions of the commands that were set aside.
    SetAside = 9,
    /// The prefix of the bytes of those commands.
    SetAsideCommand = 10,
}

/// The key of the row that holds this node's ID. No group uses this prefix. The store has rows of its
/// own where the next byte is 0xff too.
pub(crate) const NODE: [u8; 5] = [0xff, 0xff, 0xff, 0xff, 1];

/// The key of this node's generation.
pub(crate) const GENERATION: [u8; 5] = [0xff, 0xff, 0xff, 0xff, 2];
/// The key of the evidence for a rollback. The row exists until the node is rebuilt.
pub(crate) const ROLLBACK: [u8; 5] = [0xff, 0xff, 0xff, 0xff, 3];

/// Returns the key of a peer's generation.
pub(crate) fn peer_generation(node: u64) -> Vec<u8> {
    [[0xff, 0xff, 0xff, 0xff, 4].as_slice(), &node.to_be_bytes()].concat()
}

/// Returns the key range of all generations and of [`ROLLBACK`].
pub(crate) fn generations() -> Range<Vec<u8>> {
    GENERATION.to_vec()..peer_generation(u64::MAX)
}

pub(crate) fn meta(group: GroupId, what: Meta) -> [u8; 5] {
    let mut key = [0; 5];
    let (front, back) = key.split_at_mut(4);
    front.copy_from_slice(&group.0.to_be_bytes());
    back.fill(what as u8);
    key
}

/// Returns the key range of all metadata rows of a group.
pub(crate) fn metas(group: GroupId) -> Range<Vec<u8>> {
    group.0.to_be_bytes().to_vec()..group.0.saturating_add(1).to_be_bytes().to_vec()
}

/// Returns the key of an entry. It also identifies the entry as the holder of its blobs.
pub(crate) fn entry(group: GroupId, index: u64) -> [u8; 12] {
    let mut key = [0; 12];
    let (front, back) = key.split_at_mut(4);
    front.copy_from_slice(&group.0.to_be_bytes());
    back.copy_from_slice(&index.to_be_bytes());
    key
}

/// Returns the key range of the entries `from..until`, or to the end of the log if `until` is
/// `None`.
pub(crate) fn entries(group: GroupId, from: u64, until: Option<u64>) -> Range<Vec<u8>> {
    let end = match until {
        Some(until) => entry(group, until).to_vec(),
        None => group.0.saturating_add(1).to_be_bytes().to_vec(),
    };
    entry(group, from).to_vec()..end
}

/// Extracts the index from the key of an entry.
pub(crate) fn index(key: &[u8]) -> Option<u64> {
    key.get(4..).and_then(|index| index.try_into().ok()).map(u64::from_be_bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_sort_by_group_and_index() {
        assert!(entry(GroupId(1), u64::MAX) < entry(GroupId(2), 0));
        assert!(entry(GroupId(2), 255) < entry(GroupId(2), 256));
        assert_eq!(index(&entry(GroupId(7), 123_456_789_012)), Some(123_456_789_012));
        assert_eq!(index(b"short"), None);
        let all = entries(GroupId(7), 0, None);
        assert!(all.contains(&entry(GroupId(7), u64::MAX).to_vec()));
        assert!(!all.contains(&entry(GroupId(8), 0).to_vec()));
        assert_eq!(meta(GroupId(1), Meta::Vote), [0, 0, 0, 1, 1]);
    }
}
