//! The unit of work of a backup: some parts of one Raft group, which any node with its snapshot can save.

use crate::Error;
use crate::format::{Part, Scope};
use crate::source::{Keys, Snapshot};
use crate::tree::{Saver, Tree};
use estafette_mailbox::{AccountRow, backup};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_storage::Family;

/// A part that is to be saved.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Order {
    /// The part. If `is_update`, its root is that of the earlier tree.
    #[n(0)] pub(crate) part: Part,
    /// Whether only `changes` must be read.
    #[n(1)] pub(crate) is_update: bool,
    /// The keys that may differ from the earlier tree, in order.
    #[cbor(n(2), with = "as_bytes")] pub(crate) changes: Vec<Keys>,
}

/// Parts of one group.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Batch {
    /// The scope of the packs to write.
    #[n(0)] pub(crate) scope: Scope,
    /// Whether the parts are successive accounts, of which all rows are read.
    #[n(1)] pub(crate) is_one_scan: bool,
    #[n(2)] pub(crate) orders: Vec<Order>,
}

/// The result of each order. It is `None` for an account that is not complete in the snapshot.
pub(crate) type SavedParts = Vec<Option<Part>>;

impl Batch {
    pub(crate) fn save(&self, saver: &mut Saver<'_>, from: &Snapshot) -> Result<SavedParts, Error> {
        saver.set_scope(self.scope)?;
        if self.is_one_scan {
            return self.scan_accounts(saver, from);
        }
        self.orders.iter().map(|order| order.save(saver, from)).collect()
    }

    /// Reads all accounts in one scan, which needs few requests if another node has the snapshot.
    fn scan_accounts(&self, saver: &mut Saver<'_>, from: &Snapshot) -> Result<SavedParts, Error> {
        let mut saved = vec![None; self.orders.len()];
        let (Some(first), Some(last)) = (self.orders.first(), self.orders.last()) else { return Ok(saved) };
        let mut close = |saver: &mut Saver<'_>, open: Option<(usize, Tree)>| {
            if let Some((place, tree)) = open
                && let Some(result) = saved.get_mut(place)
            {
                *result = Some(saver.finish(from, tree)?);
            }
            Ok::<_, Error>(())
        };
        let mut current = None;
        let mut open = None;
        from.scan(
            Family::Row,
            first.part.range.start.clone()..last.part.range.end.clone(),
            &mut |key, value| {
                let at = backup::account_of(key);
                if std::mem::replace(&mut current, at) != at {
                    close(saver, open.take())?;
                    open = self.begin_account(key, value)?;
                }
                open.as_mut().map_or(Ok(()), |(_, tree)| saver.row(from, tree, key, value))
            },
        )?;
        close(saver, open)?;
        Ok(saved)
    }

    /// Takes the first row of an account. Returns the place of its order and its tree, if it is to be saved.
    fn begin_account(&self, key: &[u8], value: &[u8]) -> Result<Option<(usize, Tree)>, Error> {
        let place = self.orders.partition_point(|order| order.part.range.end.as_slice() <= key);
        let order = self.orders.get(place).filter(|order| key.starts_with(order.part.prefix()));
        let Some((order, row)) = order.zip(backup::complete_account(key, value)) else { return Ok(None) };
        Ok(Some((place, order.tree(Some(&row))?)))
    }
}

impl Order {
    fn tree(&self, account: Option<&AccountRow>) -> Result<Tree, Error> {
        Tree::new(Part { usage: account.map(|row| (row.messages, row.bytes)), ..self.part.clone() })
    }

    fn save(&self, saver: &mut Saver<'_>, from: &Snapshot) -> Result<Option<Part>, Error> {
        let mut row = None;
        if let Some(at) = backup::account_of(self.part.prefix()) {
            from.scan(Family::Row, backup::head_range(at), &mut |key, value| {
                row = backup::complete_account(key, value);
                Ok(())
            })?;
            if row.is_none() {
                return Ok(None);
            }
        }
        let old = self.is_update.then_some(self.part.root);
        saver.update(from, self.tree(row.as_ref())?, old, &self.changes).map(Some)
    }
}
