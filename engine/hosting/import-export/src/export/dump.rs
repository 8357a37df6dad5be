//! Lists the rows of an account as lines of JSON, so that two copies of it can be compared.

use super::archive::{Pieces, stream};
use crate::Error;
use estafette_directory::DumpedRow;
use estafette_mailbox::{AccountView, backup, describe_row};
use estafette_mailstore::Error as StoreError;
use estafette_node::admission::{Worker, yield_turn};
use estafette_storage::{Direction, Family, Read};
use std::io::Write;

/// Streams `records`, and then the rows of the shard. Their keys lack the shard and the account.
pub fn dump(records: Vec<DumpedRow>, view: AccountView, worker: Worker) -> Pieces {
    stream(view.at().account, worker, move |sink| {
        let mut line = |row: &DumpedRow| writeln!(sink, "{}", serde_json::json!(row)).map_err(Error::Archive);
        records.iter().try_for_each(&mut line)?;
        let range = backup::account_range(view.at());
        let skipped = range.start.len();
        for row in view.rows().scan(Family::Row, range, Direction::Forward).map_err(StoreError::from)? {
            yield_turn();
            let row = row.map_err(StoreError::from)?;
            let (table, text) = describe_row(&row.key, &row.value);
            line(&DumpedRow {
                table: format!("mailbox/{table}"),
                key: hex::encode(row.key.get(skipped..).unwrap_or_default()),
                digest: blake3::hash(&row.value).to_string(),
                text: text.unwrap_or_default(),
            })?;
        }
        Ok(())
    })
}
