//! Bulk creation of accounts from CSV (RFC 4180): `/domains/{domain}/account-imports`.
//!
//! The first row names the columns. The separator is a comma, a semicolon or a tab, whichever that
//! row uses. A byte order mark and Excel's `sep=` line are skipped.

use crate::{ErrorBody, Onboarding, OnboardingResult, Quota};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The most rows in one file.
pub const ROWS_MAX: usize = 2_000;
/// The most accounts that one request creates, so that it ends within seconds.
pub const CREATED_MAX: usize = 50;
/// The longest column name that an error repeats, in characters.
const SHOWN_NAME_MAX: usize = 40;

/// The names of each column, in the order of [`Row`]'s fields.
const COLUMNS: [&[&str]; 5] = [
    &["address", "email", "e_mail", "adresse"],
    &["name", "real_name", "nom"],
    &["quota"],
    &["password", "mot_de_passe"],
    &["send_to", "envoyer_à"],
];

/// The body of `POST /domains/{domain}/account-imports` and of its preview.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountImport {
    /// The file. Its columns are `address`, and optionally `name`, `quota`, `password` and `send_to`.
    pub csv: String,
    /// The `line` of each row to take. By default all are taken, and none may be bad. At most 50
    /// accounts are created in one request.
    pub lines: Option<Vec<u64>>,
    /// Whether rows without a password get an invitation link instead of a generated password.
    #[serde(default)]
    pub invite: bool,
    /// Whether the welcome mail is put into each new mailbox.
    #[serde(default)]
    pub welcome: bool,
    /// Whether a given or generated password must be changed at the first sign-in.
    #[serde(default)]
    pub must_change_password: bool,
}

/// The rows of a file, with what was or would be done.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AccountImportResult {
    /// The rows, without the header and empty ones.
    pub rows: Vec<AccountImportRow>,
}

/// One row of a file. It never repeats a password from the file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AccountImportRow {
    /// The line on which the row starts, counted from 1.
    pub line: u64,
    /// The full address, or the text of the cell if that is invalid.
    pub address: String,
    /// The person's name.
    pub real_name: String,
    /// The quota; `null` if it is invalid.
    pub quota: Option<Quota>,
    /// Why the account cannot be or was not created. Its `field` names the column.
    pub error: Option<ErrorBody>,
    /// The username, once the account is created.
    pub username: Option<String>,
    /// The password, if it was generated. It cannot be retrieved later.
    pub password: Option<String>,
    /// The outcome of the invitation and the welcome mail.
    pub onboarding: Option<OnboardingResult>,
}

/// The cells of one row. An absent cell is empty.
#[derive(Clone, Default, PartialEq, Eq)]
pub struct Row {
    /// The line on which the row starts, counted from 1.
    pub line: u64,
    /// A local part or a full address.
    pub address: String,
    /// The person's name.
    pub name: String,
    /// A size with its unit, `default` or `unlimited`.
    pub quota: String,
    /// The password, with any spaces around it.
    pub password: String,
    /// The address that gets the invitation or the settings.
    pub send_to: String,
    /// Whether the row has text outside the named columns, as after an unquoted separator.
    pub has_extra_cells: bool,
}

impl std::fmt::Debug for Row {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Row")
            .field("line", &self.line)
            .field("address", &self.address)
            .finish_non_exhaustive()
    }
}

impl AccountImport {
    /// How the owner of a row's account learns of it.
    pub fn onboarding(&self, row: &Row) -> Onboarding {
        let invite = self.invite && row.password.is_empty();
        Onboarding {
            invite,
            welcome: self.welcome,
            language: None,
            send_to: Some(row.send_to.clone()).filter(|to| !to.is_empty()),
            must_change_password: self.must_change_password && !invite,
        }
    }
}

/// The reason why a file cannot be read as a whole.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum CsvError {
    /// The first row has no column for the address.
    #[error("the first row must name the columns, and one of them must be 'address'")]
    NoHeader,
    /// A column has an unknown name, or is named twice.
    #[error("the column '{0}' is unknown or repeated; use address, name, quota, password and send_to")]
    BadColumn(String),
    /// There is only a header.
    #[error("there are no rows below the header")]
    NoRows,
    /// There are more than [`ROWS_MAX`] rows.
    #[error("there are more than {ROWS_MAX} rows; split the file")]
    TooManyRows,
}

/// Reads the rows of a file.
///
/// # Errors
/// Fails if the header is unusable, or if there are no rows or too many.
pub fn parse(file: &str) -> Result<Vec<Row>, CsvError> {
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
    let columns = columns(&records.next().ok_or(CsvError::NoHeader)?)?;
    let mut lines = Lines { file: file.as_bytes(), offset: 0, line: 1 };
    let mut rows = Vec::new();
    for record in records.filter(|record| record.iter().any(|cell| !cell.trim().is_empty())) {
        if rows.len() == ROWS_MAX {
            return Err(CsvError::TooManyRows);
        }
        let cell = |column: Option<usize>| column.and_then(|index| record.get(index)).unwrap_or_default();
        let [address, name, quota, password, send_to] = columns.map(cell);
        let start = record.position().and_then(|position| usize::try_from(position.byte()).ok());
        let is_extra =
            |(index, cell): (usize, &str)| !columns.contains(&Some(index)) && !cell.trim().is_empty();
        rows.push(Row {
            line: lines.advance(file.len() - text.len() + start.unwrap_or(0)),
            address: address.trim().to_owned(),
            name: name.trim().to_owned(),
            quota: quota.trim().to_owned(),
            password: if password.trim().is_empty() { String::new() } else { password.to_owned() },
            send_to: send_to.trim().to_owned(),
            has_extra_cells: record.iter().enumerate().any(is_extra),
        });
    }
    if rows.is_empty() { Err(CsvError::NoRows) } else { Ok(rows) }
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

/// The position of each of [`COLUMNS`] in the header.
fn columns(header: &csv::StringRecord) -> Result<[Option<usize>; 5], CsvError> {
    let (mut columns, mut bad) = ([None; 5], None);
    for (index, cell) in header.iter().map(str::trim).enumerate().filter(|(_, cell)| !cell.is_empty()) {
        let name = cell.to_lowercase().replace([' ', '-'], "_");
        match COLUMNS.iter().zip(&mut columns).find(|(names, _)| names.contains(&name.as_str())) {
            Some((_, column @ None)) => *column = Some(index),
            _ => bad = bad.or(Some(cell)),
        }
    }
    // Without a header the first row is data, and may hold a password that must not be repeated.
    match (columns, bad) {
        ([None, ..], _) => Err(CsvError::NoHeader),
        (_, Some(name)) => Err(CsvError::BadColumn(name.chars().take(SHOWN_NAME_MAX).collect())),
        (_, None) => Ok(columns),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn short(text: &str) -> Vec<(u64, String, String)> {
        parse(text).unwrap().into_iter().map(|row| (row.line, row.address, row.name)).collect()
    }

    #[test]
    fn separators_and_line_ends() {
        let rows =
            |first, second| [(first, "a".into(), "Doe, Jo".into()), (second, "b".into(), String::new())];
        assert_eq!(short("address,name\na,\"Doe, Jo\"\nb"), rows(2, 3));
        assert_eq!(short("\u{feff}Nom;Adresse;\r\nDoe, Jo; a ;\r\n;;\r\n\r\n;b\r\n"), rows(2, 5));
        assert_eq!(short("sep=;\r\nE-mail;name\r\na;Doe, Jo\r\nb;\r\n"), rows(3, 4));
        assert_eq!(short("address\tname\ra\tDoe, Jo\rb\r"), rows(2, 3));
        assert_eq!(short("address,name\na,\"x\ny\"\nb")[1].0, 4);
    }

    #[test]
    fn bad_files() {
        assert_eq!(parse(""), Err(CsvError::NoHeader));
        assert_eq!(parse("ann,secret\n"), Err(CsvError::NoHeader));
        assert_eq!(parse("address,pasword\na,b"), Err(CsvError::BadColumn("pasword".into())));
        assert_eq!(parse("address,email\na,b"), Err(CsvError::BadColumn("email".into())));
        assert_eq!(parse("address\n\n"), Err(CsvError::NoRows));
        assert_eq!(parse(&"address\n".repeat(ROWS_MAX + 2)), Err(CsvError::TooManyRows));
        assert!(parse("address,name\na,Doe, Jo").unwrap()[0].has_extra_cells);
    }
}
