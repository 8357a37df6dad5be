//! Renders the tables of a comparison as text.

use super::{Figures, Report, Row, Spread, distinct, spread};
use crate::error::BenchError;
use comfy_table::{CellAlignment, Table, presets};
use std::io::Write;

/// A column: its name, and the figure it shows.
type Column = (&'static str, fn(&Figures) -> Option<f64>);

const COLUMNS: [Column; 8] = [
    ("per s", |figures| figures.per_second),
    ("CPU ms", |figures| figures.cpu_ms_each),
    ("file KiB", |figures| figures.written_kib_each),
    ("disk KiB", |figures| figures.disk_kib_each),
    ("flushes", |figures| figures.flushes_each),
    ("p50 ms", |figures| figures.p50_ms),
    ("p99 ms", |figures| figures.p99_ms),
    ("mem KiB", |figures| figures.session_kib),
];

/// Prints the whole report.
pub(crate) fn print(report: &Report) -> Result<(), BenchError> {
    let mut out = std::io::stdout().lock();
    let head = &report.head;
    writeln!(out, "{}, commit {}; {}", head.date, head.commit, head.programs.join(", "))?;
    writeln!(out, "{}\n", head.machine)?;
    writeln!(out, "{}\n\n{}", loads(report), goals(&report.rows))?;
    for failure in &report.failures {
        writeln!(out, "round {}, {}, {}: {}", failure.round, failure.server, failure.load, failure.why)?;
    }
    Ok(())
}

/// Returns an empty table in Markdown style. The columns in `numeric` are aligned to the right.
pub(crate) fn table(header: &[&str], numeric: impl IntoIterator<Item = usize>) -> Table {
    let mut table = Table::new();
    table.load_style(presets::ASCII_MARKDOWN).set_header(header);
    for index in numeric {
        if let Some(column) = table.column_mut(index) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    table
}

/// Returns the medians of every load on every server.
fn loads(report: &Report) -> Table {
    let header = [&["load", "server"][..], &COLUMNS.map(|(name, _)| name), &["spread", "resumed"]].concat();
    let mut table = table(&header, 2..header.len());
    let percent = |share: f64| format!("{:.0} %", share * 100.0);
    let servers = distinct(&report.measurements, |one| &one.server);
    for load in distinct(&report.measurements, |one| &one.load) {
        for server in &servers {
            let of = |figure: fn(&Figures) -> Option<f64>| spread(&report.measurements, server, load, figure);
            let Some(first) = of(|figures| figures.per_second.or(figures.session_kib)) else { continue };
            let mut cells = vec![load.to_owned(), (*server).to_owned()];
            cells.extend(
                COLUMNS.map(|(_, figure)| of(figure).map_or(String::new(), |one| number(one.median))),
            );
            cells.push(percent(first.relative()));
            cells.extend(of(|figures| figures.resumed_share).map(|share| percent(share.median)));
            table.add_row(cells);
        }
    }
    table
}

/// Returns the goals with their results.
fn goals(rows: &[Row]) -> Table {
    let header =
        ["measure", "load", "ours", "unit", "beside", "theirs", "times better (range)", "wanted", "verdict"];
    let mut table = table(&header, [2, 5, 6, 7]);
    for row in rows.iter().filter(|row| row.is_shown()) {
        table.add_row([
            row.measure.as_str(),
            &row.load,
            &median(row.ours.as_ref()),
            row.figure.unit(),
            &row.peer,
            &median(row.theirs.as_ref()),
            &times(row.times),
            &row.wanted.to_string(),
            row.verdict.word(),
        ]);
    }
    table
}

/// Formats the median, or `-` if the figure was not measured.
pub(super) fn median(spread: Option<&Spread>) -> String {
    spread.map_or("-".to_owned(), |spread| number(spread.median))
}

/// Formats a ratio with its range.
pub(super) fn times(times: Option<Spread>) -> String {
    times.map_or("-".to_owned(), |times| {
        format!("{} ({} to {})", number(times.median), number(times.low), number(times.high))
    })
}

/// Formats a number with three decimals below 1, and otherwise at least three significant digits.
pub(crate) fn number(value: f64) -> String {
    let size = value.abs();
    if size >= 100.0 {
        grouped(value.round())
    } else if size >= 10.0 {
        format!("{value:.1}")
    } else if size >= 1.0 {
        format!("{value:.2}")
    } else {
        format!("{value:.3}")
    }
}

fn grouped(value: f64) -> String {
    let digits = format!("{:.0}", value.abs());
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    if value < 0.0 { format!("-{text}") } else { text }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_as_many_digits_as_say_something() {
        let shown = [1_234_567.8, 999.6, 100.0, 12.34, 1.234, 0.01234, -1500.0, 0.0].map(number);
        assert_eq!(shown, ["1,234,568", "1,000", "100", "12.3", "1.23", "0.012", "-1,500", "0.000"]);
    }

    #[test]
    fn numeric_columns_are_aligned_to_the_right() {
        let mut table = table(&["load", "per s"], [1]);
        table.add_row(["a", "12"]);
        assert_eq!(table.to_string(), "| load | per s |\n|------|-------|\n| a    |    12 |");
    }

    #[test]
    fn a_ratio_shows_its_range() {
        let spread = Spread { median: 8.0, low: 7.5, high: 12.0 };
        assert_eq!(times(Some(spread)), "8.00 (7.50 to 12.0)");
        assert_eq!(times(None), "-");
    }
}
