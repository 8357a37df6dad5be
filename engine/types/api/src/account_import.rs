//! Bulk creation of accounts from CSV (RFC 4180): `/domains/{domain}/account-imports`.
//!
//! Invariant: a file that the list of accounts has exported can be imported.

use crate::csv_file;
pub use crate::csv_file::{CsvError, ROWS_MAX};
use crate::{ErrorBody, Onboarding, OnboardingResult, Quota};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The most accounts that one request creates, so that it ends within seconds.
pub const CREATED_MAX: usize = 50;

/// The columns of an export that describe an account, and that a new one cannot be given.
const REPORTS: [&str; 5] = ["username", "used_bytes", "state", "last_sign_in", "last_received"];

/// The names of each column. The last ones are [`REPORTS`].
const COLUMNS: [&[&str]; 13] = [
    &["address", "email", "e_mail", "adresse"],
    &["name", "real_name", "nom"],
    &["quota"],
    &["password", "mot_de_passe"],
    &["send_to", "envoyer_à"],
    &["kind"],
    &["members", "membres"],
    &["quota_bytes"],
    &["username"],
    &["used_bytes"],
    &["state"],
    &["last_sign_in"],
    &["last_received"],
];

/// The body of `POST /domains/{domain}/account-imports` and of its preview.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountImport {
    /// The file. Its columns are `address`, and optionally `name`, `quota`, `password`, `send_to`, `kind`
    /// and `members`. The columns of an export are accepted too; an empty `quota_bytes` is unlimited.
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
    /// The columns of an export that the file has, and that an import does not apply.
    #[serde(default)]
    pub ignored_columns: Vec<String>,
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
    /// `person`, `team` or `room`.
    pub kind: String,
    /// The members of a team mailbox or a room, with spaces between them.
    pub members: String,
    /// Whether the row has text outside the named columns, as after an unquoted separator.
    pub has_extra_cells: bool,
    /// The columns of the file that an import does not apply.
    pub ignored: Vec<&'static str>,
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

/// Reads the rows of a file.
///
/// # Errors
/// Fails if the header is unusable, or if there are no rows or too many.
pub fn parse(file: &str) -> Result<Vec<Row>, CsvError> {
    let rows = csv_file::read(file, &COLUMNS)?.into_iter().map(|row| {
        let [address, name, quota, password, send_to, kind, members, quota_bytes, reports @ ..] = row.cells;
        let text = |cell: Option<String>| csv_file::text(cell.as_deref());
        let quota = match (text(quota), quota_bytes.as_deref().map(str::trim)) {
            (quota, Some("")) if quota.is_empty() => "unlimited".to_owned(),
            (quota, Some(bytes)) if quota.is_empty() => format!("{} B", csv_file::text(Some(bytes))),
            (quota, _) => quota,
        };
        let ignored = REPORTS.into_iter().zip(reports).filter_map(|(name, cell)| cell.map(|_| name));
        Row {
            line: row.line,
            address: text(address),
            name: text(name),
            quota,
            password: password.filter(|password| !password.trim().is_empty()).unwrap_or_default(),
            send_to: text(send_to),
            kind: text(kind),
            members: text(members),
            has_extra_cells: row.has_extra_cells,
            ignored: ignored.collect(),
        }
    });
    Ok(rows.collect())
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
    fn an_export_is_read() {
        let file = "\u{feff}username,address,name,quota_bytes,used_bytes,state,last_sign_in,last_received\r\n\
            x0001,a@x.test,'=A,1024,5,Enabled,,\r\nx0002,b@x.test,,,0,\"Disabled, Locked\",,\r\n";
        let rows = parse(file).unwrap();
        let cells: Vec<_> = rows.iter().map(|row| (&*row.name, &*row.quota, row.has_extra_cells)).collect();
        assert_eq!(cells, [("=A", "1024 B", false), ("", "unlimited", false)]);
        assert_eq!(rows[0].ignored, REPORTS);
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
