//! Checks the parser of CSV files of accounts. Its memory is proportional to the input, each row has
//! a line of its own, and the cells survive a round trip.

use crate::bounded;
use estafette_api_types::account_import::{ROWS_MAX, Row, parse};

fn cells(row: &Row) -> [&String; 5] {
    [&row.address, &row.name, &row.quota, &row.password, &row.send_to]
}

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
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
