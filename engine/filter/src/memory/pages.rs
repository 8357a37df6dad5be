//! The last pages of notes that each node has told: one that does not know whether it was heard says the same again.

use super::MemoryError;
use super::rows::{Kind, Rows, Scan, decode, encode};
use std::collections::{BTreeMap, VecDeque};

/// Names of one node. It tells one page at a time, so more than the last are needed only for what was long on its way.
const NAMES_MAX: usize = 32;

/// Snapshots name the range of all kinds, and it has no room for another: these rows stand under a day that never comes.
const NO_DAY: [u8; 4] = u32::MAX.to_be_bytes();

#[derive(Debug, Default)]
pub(super) struct PageTable(BTreeMap<u64, VecDeque<u64>>);

impl PageTable {
    /// Notes a page. False: it came before.
    pub(super) fn enter(&mut self, node: u64, name: u64, rows: &mut dyn Rows) -> bool {
        let names = self.0.entry(node).or_default();
        if names.contains(&name) {
            return false;
        }
        names.push_front(name);
        names.truncate(NAMES_MAX);
        rows.put(Kind::Moved.key(&[&NO_DAY, &node.to_be_bytes()]), encode(names));
        true
    }

    pub(super) fn load(scan: &Scan<'_>) -> Result<PageTable, MemoryError> {
        let mut table = PageTable::default();
        scan(Kind::Moved.key(&[&NO_DAY])..Kind::Moved.range().end, &mut |key, value| {
            let node = key.last_chunk().ok_or_else(|| MemoryError::Row(key.to_vec()))?;
            table.0.insert(u64::from_be_bytes(*node), decode(key, value)?);
            Ok(())
        })?;
        Ok(table)
    }
}
