//! `estafette alias import` and `estafette alias export`: aliases as CSV.

use crate::client::Client;
use crate::output::{Column, joined, optional, print_json};
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::alias_import::{AliasImportAction as Action, SAVED_MAX};
use estafette_api_types::operations as op;
use std::path::PathBuf;

#[derive(Args, Debug)]
pub struct Import {
    /// The domain of the aliases
    domain: String,
    /// The file, in UTF-8, or - for standard input
    file: PathBuf,
    /// Only check the rows
    #[arg(long)]
    dry_run: bool,
    /// Save the good rows even if others are bad
    #[arg(long, conflicts_with = "dry_run")]
    skip_bad: bool,
}

const COLUMNS: [Column<wire::AliasImportRow>; 5] = [
    ("LINE", |v| v.line.to_string()),
    ("ADDRESS", |v| v.address.clone()),
    ("DESTINATIONS", |v| joined(&v.destinations)),
    ("ACTION", |v| optional(v.action.map(|action| format!("{action:?}").to_lowercase()))),
    ("PROBLEM", |v| optional(v.error.as_ref().map(|error| &error.message))),
];

fn is_due(row: &wire::AliasImportRow) -> bool {
    matches!(row.action, Some(Action::Create | Action::Change))
}

impl Import {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let mut body = wire::AliasImport { csv: crate::account_import::read(&self.file)?, lines: None };
        let mut rows = client.send(&op::PreviewAliasImport { domain: self.domain.clone() }, &body)?.rows;
        let due: Vec<u64> = rows.iter().filter(|row| is_due(row)).map(|row| row.line).collect();
        let saves = !self.dry_run && (self.skip_bad || rows.iter().all(|row| row.error.is_none()));
        let mut saved = 0;
        for lines in due.chunks(SAVED_MAX).filter(|_| saves) {
            body.lines = Some(lines.to_vec());
            let result = client.send(&op::ImportAliases { domain: self.domain.clone() }, &body)?;
            saved += result.rows.iter().filter(|row| is_due(row)).count();
            rows.retain(|row| !lines.contains(&row.line));
            rows.extend(result.rows);
        }
        rows.sort_by_key(|row| row.line);
        context.output.list(&rows, &COLUMNS)?;
        let bad = rows.iter().filter(|row| row.error.is_some()).count();
        let message = format!("bad rows: {bad} of {}; aliases saved: {saved}", rows.len());
        if bad > 0 {
            return Err(CliError::Refused { code: "csv-bad-row".to_owned(), message });
        }
        context.output.line(&format!("aliases saved: {saved}"))
    }
}

pub(super) fn export(context: &Context, client: &mut Client, domain: &str) -> Result<(), CliError> {
    let file = client.call(&op::ExportAliases { domain: domain.to_owned() })?;
    if context.output.is_json() {
        return print_json(&file);
    }
    file.csv.lines().try_for_each(|line| context.output.line(line))
}
