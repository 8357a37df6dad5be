//! `estafette account import`: creates accounts from a CSV file.

use crate::client::Client;
use crate::output::{Column, joined, optional};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::account_import::CREATED_MAX;
use estafette_api_types::operations as op;
use std::io::Read;
use std::path::{Path, PathBuf};

/// The largest file that is read. The server's limit on requests is lower.
const FILE_MAX_BYTES: u64 = 4 * 1024 * 1024;

#[derive(Args, Debug)]
pub struct Import {
    /// The domain of the accounts
    domain: String,
    /// The file, in UTF-8, or - for standard input
    file: PathBuf,
    /// Only check the rows
    #[arg(long)]
    dry_run: bool,
    /// Create the good rows even if others are bad
    #[arg(long, conflicts_with = "dry_run")]
    skip_bad: bool,
    /// Give rows without a password an invitation link instead of a generated password
    #[arg(long)]
    invite: bool,
    /// Put the welcome mail into each new mailbox
    #[arg(long)]
    welcome: bool,
    /// Require a new password at the first sign-in
    #[arg(long)]
    must_change_password: bool,
}

const COLUMNS: [Column<wire::AccountImportRow>; 5] = [
    ("LINE", |v| v.line.to_string()),
    ("ADDRESS", |v| v.address.clone()),
    ("USERNAME", |v| optional(v.username.as_ref())),
    ("PASSWORD OR LINK", |v| {
        let done = v.onboarding.as_ref();
        let link = done.and_then(|done| done.invitation_url.clone());
        let invited = done.filter(|done| done.expires_ms.is_some()).and_then(|done| done.sent_to.first());
        let sent = invited.map(|to| format!("sent to {to}"));
        optional(v.password.clone().or(link).or(sent))
    }),
    ("PROBLEM", |v| {
        let unsent = v.onboarding.as_ref().and_then(|done| done.error.as_ref());
        optional(v.error.as_ref().map(|error| &error.message).or(unsent))
    }),
];

impl Import {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let Import { invite, welcome, must_change_password, .. } = self;
        let mut body = wire::AccountImport {
            csv: read(&self.file)?,
            lines: None,
            invite,
            welcome,
            must_change_password,
        };
        let wire::AccountImportResult { mut rows, ignored_columns } =
            client.send(&op::PreviewAccountImport { domain: self.domain.clone() }, &body)?;
        let good: Vec<u64> = rows.iter().filter(|row| row.error.is_none()).map(|row| row.line).collect();
        let creates = !self.dry_run && (self.skip_bad || good.len() == rows.len());
        let mut outcome = Ok(());
        for lines in good.chunks(CREATED_MAX).filter(|_| creates) {
            body.lines = Some(lines.to_vec());
            match client.send(&op::ImportAccounts { domain: self.domain.clone() }, &body) {
                Ok(result) => {
                    rows.retain(|row| !lines.contains(&row.line));
                    rows.extend(result.rows);
                }
                // The passwords of the accounts so far must still be shown.
                Err(error) => {
                    outcome = Err(error);
                    break;
                }
            }
        }
        rows.sort_by_key(|row| row.line);
        context.output.list(&rows, &COLUMNS)?;
        if !ignored_columns.is_empty() {
            context
                .output
                .line(&format!("note: these columns are not imported: {}", joined(&ignored_columns)))?;
        }
        outcome?;
        let bad = rows.iter().filter(|row| row.error.is_some()).count();
        let created = rows.iter().filter(|row| row.username.is_some()).count();
        let message = format!("{bad} of {} rows are bad; {created} accounts were created", rows.len());
        if bad == 0 { Ok(()) } else { Err(CliError::Refused { code: "csv-bad-row".to_owned(), message }) }
    }
}

/// Reads a CSV file, or standard input for `-`.
pub(crate) fn read(file: &Path) -> Result<String, CliError> {
    let failed = |source| CliError::File { path: file.to_owned(), source };
    let source: Box<dyn Read> = match file.to_str() {
        Some("-") => Box::new(std::io::stdin()),
        _ => Box::new(std::fs::File::open(file).map_err(failed)?),
    };
    let mut bytes = Vec::new();
    source.take(FILE_MAX_BYTES).read_to_end(&mut bytes).map_err(failed)?;
    let reason = "the file is not in UTF-8; save it as \"CSV UTF-8\"";
    String::from_utf8(bytes).map_err(|_| CliError::Source { path: file.to_owned(), reason })
}
