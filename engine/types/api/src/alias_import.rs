//! Aliases as CSV (RFC 4180): `/domains/{domain}/alias-imports` and `/domains/{domain}/alias-export`.
//!
//! Invariant: [`parse`] reads all that [`header`] and [`row`] write.

use crate::csv_file::{self, CsvError};
use crate::{AliasInfo, AliasOptions, ErrorBody, Writers};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The most aliases that one request creates or changes.
pub const SAVED_MAX: usize = 50;

/// The names of each column, of which the first is written.
const COLUMNS: [&[&str]; 8] = [
    &["address", "alias", "adresse"],
    &["destinations", "destination", "to"],
    &["writers"],
    &["allowed_senders"],
    &["members_send_as"],
    &["deliver_locally"],
    &["everyone"],
    &["bounce"],
];

/// The body of `POST /domains/{domain}/alias-imports` and of its preview.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AliasImport {
    /// The file. Its columns are `address`, and optionally `destinations`, `writers`, `allowed_senders`,
    /// `members_send_as`, `deliver_locally`, `everyone` and `bounce`.
    pub csv: String,
    /// The `line` of each row to take. By default all are taken, and none may be bad. At most 50
    /// aliases are saved in one request; take them in the order of the preview.
    pub lines: Option<Vec<u64>>,
}

/// The rows of a file, with what was or would be done.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AliasImportResult {
    /// The rows, each after those whose new aliases it names.
    pub rows: Vec<AliasImportRow>,
}

/// The effect of a row.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum AliasImportAction {
    /// The alias is new.
    Create,
    /// The alias exists, and gets the values of the row.
    Change,
    /// The alias exists, and has those values already.
    Keep,
}

/// One row of a file.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AliasImportRow {
    /// The line on which the row starts, counted from 1.
    pub line: u64,
    /// The full address, or the text of the cell if that is invalid.
    pub address: String,
    /// The destinations as the file names them.
    pub destinations: Vec<String>,
    /// The effect of the row; `null` if it is bad.
    pub action: Option<AliasImportAction>,
    /// Why the alias cannot be or was not saved.
    pub error: Option<ErrorBody>,
}

/// The response to `GET /domains/{domain}/alias-export`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct AliasExport {
    /// The file, which an import accepts.
    pub csv: String,
}

/// The cells of one row. A column that the file lacks is `None`, and leaves its setting unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Row {
    /// The line on which the row starts, counted from 1.
    pub line: u64,
    /// A local part or a full address.
    pub address: String,
    /// Addresses, local parts and usernames.
    pub destinations: Option<Vec<String>>,
    /// The same, and `@domain`.
    pub allowed_senders: Option<Vec<String>>,
    /// The name of a [`Writers`].
    writers: Option<String>,
    /// The cells `members_send_as`, `deliver_locally`, `everyone` and `bounce`.
    switches: [Option<String>; 4],
    /// Whether the row has text outside the named columns, as after an unquoted separator.
    pub has_extra_cells: bool,
}

impl Row {
    /// Returns `before` with the values of the row. An empty cell leaves its option unchanged.
    ///
    /// # Errors
    /// The name of the column whose cell is invalid.
    pub fn options(&self, before: AliasOptions) -> Result<AliasOptions, &'static str> {
        let word = |cell: &Option<String>| cell.as_deref().unwrap_or_default().to_lowercase();
        let switch = |cell: &Option<String>, old: bool, column: &'static str| match word(cell).as_str() {
            "" => Ok(old),
            "yes" | "true" | "1" | "oui" | "vrai" => Ok(true),
            "no" | "false" | "0" | "non" | "faux" => Ok(false),
            _ => Err(column),
        };
        let writers = match word(&self.writers).as_str() {
            "" => before.writers,
            name => Writers::ALL.into_iter().find(|one| one.as_str() == name).ok_or("writers")?,
        };
        let [members_send_as, deliver_locally, everyone, bounce] = &self.switches;
        Ok(AliasOptions {
            writers,
            members_send_as: switch(members_send_as, before.members_send_as, "members_send_as")?,
            deliver_locally: switch(deliver_locally, before.deliver_locally, "deliver_locally")?,
            everyone: switch(everyone, before.everyone, "everyone")?,
            bounce: switch(bounce, before.bounce, "bounce")?,
        })
    }
}

/// Splits a cell at spaces, commas and semicolons outside of quoted local parts.
fn list(cell: &str) -> Vec<String> {
    let mut is_quoted = false;
    let separates = |c: char| {
        is_quoted ^= c == '"';
        !is_quoted && (c.is_whitespace() || matches!(c, ',' | ';'))
    };
    cell.split(separates).filter(|entry| !entry.is_empty()).map(str::to_owned).collect()
}

/// Reads the rows of a file.
///
/// # Errors
/// Fails if the header is unusable, or if there are no rows or too many.
pub fn parse(file: &str) -> Result<Vec<Row>, CsvError> {
    let rows = csv_file::read(file, &COLUMNS)?.into_iter().map(|row| {
        let cells = row.cells.map(|cell| cell.map(|text| csv_file::text(Some(&text))));
        let [address, destinations, writers, allowed_senders, switches @ ..] = cells;
        Row {
            line: row.line,
            address: address.unwrap_or_default(),
            destinations: destinations.as_deref().map(list),
            allowed_senders: allowed_senders.as_deref().map(list),
            writers,
            switches,
            has_extra_cells: row.has_extra_cells,
        }
    });
    Ok(rows.collect())
}

/// The first line of an export.
pub fn header() -> String {
    csv_file::line(&COLUMNS.map(|names| names.first().copied().unwrap_or_default()))
}

/// The line of an alias in an export.
pub fn row(alias: &AliasInfo) -> String {
    let word = |is_on: bool| if is_on { "yes" } else { "no" };
    let destinations = alias.destinations.join(" ");
    let senders = alias.allowed_senders.join(" ");
    let AliasOptions { deliver_locally, bounce, everyone, writers, members_send_as } = alias.options;
    csv_file::line(&[
        alias.address.as_str(),
        destinations.as_str(),
        writers.as_str(),
        senders.as_str(),
        word(members_send_as),
        word(deliver_locally),
        word(everyone),
        word(bounce),
    ])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_exported_alias_is_read_again() {
        let options = AliasOptions { writers: Writers::Listed, everyone: true, ..AliasOptions::default() };
        let alias = AliasInfo {
            id: 1,
            address: "=sum@example.org".into(),
            destinations: vec!["\"a, b\"@example.net".into(), "c@example.org".into()],
            dead_destinations: Vec::new(),
            options,
            allowed_senders: vec!["@example.net".into()],
            default: false,
            ldap: false,
            created_ms: 0,
        };
        let file = format!("{}{}", header(), row(&alias));
        assert!(file.contains("\n'=sum@") && file.contains(",'@example.net,"), "{file}");
        let read = parse(&file).unwrap().remove(0);
        assert_eq!(read.options(AliasOptions { bounce: true, ..AliasOptions::default() }), Ok(options));
        assert_eq!((read.address, read.destinations), (alias.address, Some(alias.destinations)));
        assert_eq!(read.allowed_senders, Some(alias.allowed_senders));
    }

    #[test]
    fn an_absent_or_empty_cell_changes_no_option() {
        let before = AliasOptions { writers: Writers::Members, everyone: true, ..AliasOptions::default() };
        let rows = parse("alias;to;writers\na;b, c;\na;b;friends\n").unwrap();
        assert_eq!(rows[0].destinations, Some(vec!["b".to_owned(), "c".to_owned()]));
        assert_eq!((rows[0].options(before), rows[1].options(before)), (Ok(before), Err("writers")));
    }
}
