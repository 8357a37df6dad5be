//! Deduplication of journal segments. A node proposes a segment again if the outcome is unknown.

use super::StateError;
use super::rows::{Kind, Rows, Scan, decode, encode};
use std::collections::{BTreeMap, VecDeque};

/// The segments remembered per node. Nodes propose one at a time, so older names are needed only
/// for delayed proposals.
const NAMES_MAX: usize = 32;

#[derive(Debug, Default)]
pub(super) struct SegmentTable(BTreeMap<u64, VecDeque<u64>>);

impl SegmentTable {
    /// Records a segment. Returns `false` if it is a duplicate.
    pub(super) fn enter(&mut self, node: u64, name: u64, rows: &mut dyn Rows) -> bool {
        let names = self.0.entry(node).or_default();
        if names.contains(&name) {
            return false;
        }
        names.push_front(name);
        names.truncate(NAMES_MAX);
        rows.put(Kind::Segment.key(&[&node.to_be_bytes()]), encode(names));
        true
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<SegmentTable, StateError> {
        let mut table = SegmentTable::default();
        scan(Kind::Segment.range(), &mut |key, value| {
            let node = key.last_chunk().ok_or_else(|| StateError::Row(key.to_vec()))?;
            table.0.insert(u64::from_be_bytes(*node), decode(key, value)?);
            Ok(())
        })?;
        Ok(table)
    }
}
