//! Checks the parsers of CSV files of accounts and aliases. Their memory is proportional to the input,
//! each row has a line of its own, and the cells of an account survive a round trip.

use crate::bounded;
use estafette_api_types::account_import::{ROWS_MAX, Row, parse};
use estafette_api_types::alias_import;

fn cells(row: &Row) -> [&String; 5] {
    [&row.address, &row.name, &row.quota, &row.password, &row.send_to]
}

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let aliases = bounded(1024 * 1024 + 256 * data.len(), || alias_import::parse(&text));
    for row in aliases.unwrap_or_default() {
        let _ = row.options(Default::default());
        assert!(row.destinations.iter().flatten().all(|entry| !entry.is_empty()));
    }
    let Ok(rows) = bounded(1024 * 1024 + 256 * data.len(), || parse(&text)) else { return };
    assert!((1..=ROWS_MAX).contains(&rows.len()));
    assert!(rows.is_sorted_by(|a, b| a.line < b.line));
    let rows: Vec<&Row> = rows.iter().filter(|row| cells(row).iter().any(|cell| !cell.is_empty())).collect();
    let mut written = "address;name;quota;password;send_to\r\n".to_owned();
    for row in &rows {
        written += &cells(row).map(|cell| format!("\"{}\"", cell.replace('"', "\"\""))).join(";");
        written += "\r\n";
    }
    let again = parse(&written).unwrap_or_default();
    assert!(again.iter().map(cells).eq(rows.into_iter().map(cells)));
}
