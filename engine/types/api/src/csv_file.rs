//! Reads and writes the CSV files (RFC 4180) of imports and exports.
//!
//! The first row names the columns. The separator is a comma, a semicolon or a tab, whichever that
//! row uses. A byte order mark and Excel's `sep=` line are skipped.

/// The most rows in one file.
pub const ROWS_MAX: usize = 2_000;
/// The longest column name that an error repeats, in characters.
const SHOWN_NAME_MAX: usize = 40;
/// The characters with which a spreadsheet's formulas begin.
const FORMULA_STARTS: [char; 4] = ['=', '+', '-', '@'];

/// The reason why a file cannot be read as a whole.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum CsvError {
    /// The first row has no column for the address.
    #[error("the first row must name the columns, and one of them must be 'address'")]
    NoHeader,
    /// A column has an unknown name, or is named twice.
    #[error("the column '{0}' is unknown or repeated")]
    BadColumn(String),
    /// There is only a header.
    #[error("there are no rows below the header")]
    NoRows,
    /// There are more than [`ROWS_MAX`] rows.
    #[error("there are more than {ROWS_MAX} rows; split the file")]
    TooManyRows,
}

/// One row of a file.
pub(crate) struct Cells<const N: usize> {
    /// The line on which the row starts, counted from 1.
    pub(crate) line: u64,
    /// The text in each known column; `None` if the file lacks that column.
    pub(crate) cells: [Option<String>; N],
    /// Whether the row has text outside the named columns, as after an unquoted separator.
    pub(crate) has_extra_cells: bool,
}

/// Reads the rows of a file. `names` has the names of each column, of which the first is required.
pub(crate) fn read<const N: usize>(file: &str, names: &[&[&str]; N]) -> Result<Vec<Cells<N>>, CsvError> {
    let mut text = file.trim_start_matches('\u{feff}').trim_start_matches(['\r', '\n']);
    if text.starts_with("sep=") {
        text = text.trim_start_matches(|c| c != '\r' && c != '\n').trim_start_matches(['\r', '\n']);
    }
    let first = text.bytes().take_while(|byte| !b"\r\n".contains(byte));
    let separator = { first }.find(|byte| b",;\t".contains(byte)).unwrap_or(b',');
    let mut reader = csv::ReaderBuilder::new();
    let reader = reader.has_headers(false).flexible(true).delimiter(separator).from_reader(text.as_bytes());
    // Reading valid UTF-8 from memory cannot fail.
    let mut records = reader.into_records().map_while(Result::ok);
    let columns = columns(&records.next().ok_or(CsvError::NoHeader)?, names)?;
    let mut lines = Lines { file: file.as_bytes(), offset: 0, line: 1 };
    let mut rows = Vec::new();
    for record in records.filter(|record| record.iter().any(|cell| !cell.trim().is_empty())) {
        if rows.len() == ROWS_MAX {
            return Err(CsvError::TooManyRows);
        }
        let start = record.position().and_then(|position| usize::try_from(position.byte()).ok());
        let is_extra =
            |(index, cell): (usize, &str)| !columns.contains(&Some(index)) && !cell.trim().is_empty();
        rows.push(Cells {
            line: lines.advance(file.len() - text.len() + start.unwrap_or(0)),
            cells: columns.map(|column| column.map(|index| record.get(index).unwrap_or_default().to_owned())),
            has_extra_cells: record.iter().enumerate().any(is_extra),
        });
    }
    if rows.is_empty() { Err(CsvError::NoRows) } else { Ok(rows) }
}

/// The text of a cell, without outer spaces and without the apostrophe that [`line()`] puts before a formula.
pub(crate) fn text(cell: Option<&str>) -> String {
    let cell = cell.unwrap_or_default().trim();
    cell.strip_prefix('\'').filter(|rest| rest.starts_with(FORMULA_STARTS)).unwrap_or(cell).to_owned()
}

/// Writes one row. An apostrophe keeps a spreadsheet from taking a text for a formula.
pub(crate) fn line(cells: &[&str]) -> String {
    let written = cells.iter().map(|cell| {
        let guard = if cell.starts_with(FORMULA_STARTS) { "'" } else { "" };
        if cell.contains(['"', ',', ';', '\t', '\r', '\n']) {
            format!("\"{guard}{}\"", cell.replace('"', "\"\""))
        } else {
            format!("{guard}{cell}")
        }
    });
    written.collect::<Vec<_>>().join(",") + "\r\n"
}

/// Counts lines as an editor does. The reader's own count ignores a bare CR, and its positions
/// lie before the line ends that precede a row.
struct Lines<'a> {
    file: &'a [u8],
    offset: usize,
    line: u64,
}

impl Lines<'_> {
    /// The line of the first byte at or after `offset` that is no line end.
    fn advance(&mut self, offset: usize) -> u64 {
        while let Some(byte) = self.file.get(self.offset) {
            match byte {
                b'\r' if self.file.get(self.offset + 1) == Some(&b'\n') => {}
                b'\r' | b'\n' => self.line += 1,
                _ if self.offset >= offset => break,
                _ => {}
            }
            self.offset += 1;
        }
        self.line
    }
}

/// The position of each column in the header.
fn columns<const N: usize>(
    header: &csv::StringRecord,
    names: &[&[&str]; N],
) -> Result<[Option<usize>; N], CsvError> {
    let mut columns = [None; N];
    let mut bad = None;
    for (index, cell) in header.iter().map(str::trim).enumerate().filter(|(_, cell)| !cell.is_empty()) {
        let name = cell.to_lowercase().replace([' ', '-'], "_");
        match names.iter().zip(&mut columns).find(|(names, _)| names.contains(&name.as_str())) {
            Some((_, column @ None)) => *column = Some(index),
            _ => bad = bad.or(Some(cell)),
        }
    }
    // Without a header the first row is data, and may hold a password that must not be repeated.
    match (columns.first().copied().flatten(), bad) {
        (None, _) => Err(CsvError::NoHeader),
        (_, Some(name)) => Err(CsvError::BadColumn(name.chars().take(SHOWN_NAME_MAX).collect())),
        (_, None) => Ok(columns),
    }
}
