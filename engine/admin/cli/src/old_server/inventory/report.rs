//! Prints the result of an inventory: the changes, then the notes, and last the problems.

use crate::import::session::{Report, Row};
use crate::output::print_json;
use crate::{CliError, Context};
use estafette_inventory::{Inventory, Remark};
use std::collections::HashMap;

/// The most notes with the same text that are printed. `--json` has all.
const SAME_NOTES_MAX: usize = 3;

pub(super) fn remark_row(remark: &Remark) -> Row {
    let mut report = Report::default();
    if remark.is_problem {
        report.problem(&remark.text);
    } else {
        report.note(&remark.text);
    }
    report.into_row(&remark.place, &remark.entry)
}

/// `FILE:LINE: ENTRY`, as editors and other tools understand it.
fn origin(row: &Row) -> String {
    let line = row.line.map(|line| format!(":{line}")).unwrap_or_default();
    format!("{}{line}: {}", row.file, row.entry)
}

pub(super) fn print(
    context: &Context,
    inventory: &Inventory,
    rows: &[Row],
    dry_run: bool,
) -> Result<(), CliError> {
    let output = context.output;
    if output.is_json() {
        return print_json(&rows);
    }
    let mut changes = 0;
    for row in rows.iter().filter(|row| row.changed) {
        output.line(&format!("{}: {}", row.entry, row.action.as_deref().unwrap_or_default()))?;
        changes += 1;
    }
    let mut counts: HashMap<&str, usize> = HashMap::new();
    for (row, note) in rows.iter().filter_map(|row| Some((row, row.note.as_deref()?))) {
        let count = counts.entry(note).or_default();
        *count += 1;
        if *count <= SAME_NOTES_MAX {
            output.line(&format!("note: {}: {note}", origin(row)))?;
        }
    }
    let omitted: usize = counts.values().map(|count| count.saturating_sub(SAME_NOTES_MAX)).sum();
    if omitted > 0 {
        output.line(&format!("note: {omitted} more entries have one of these notes; --json lists them"))?;
    }
    for (row, problem) in rows.iter().filter_map(|row| Some((row, row.problem.as_deref()?))) {
        output.line(&format!("{}: {problem}", origin(row)))?;
    }
    let domains = || inventory.customers.iter().flat_map(|customer| &customer.domains);
    output.line(&format!(
        "Customers found: {}; domains: {}; mailboxes: {}; forwarders: {}; Sieve scripts: {}.",
        inventory.customers.len(),
        domains().map(|domain| 1 + domain.aliases.len()).sum::<usize>(),
        domains().map(|domain| domain.mailboxes.len()).sum::<usize>(),
        domains().flat_map(|domain| &domain.forwarders).filter(|one| !one.destinations.is_empty()).count(),
        domains().flat_map(|domain| &domain.mailboxes).map(|mailbox| mailbox.scripts.len()).sum::<usize>(),
    ))?;
    output.line(&match changes {
        0 => "Nothing was changed.".to_owned(),
        count if dry_run => format!("Entries that would change: {count}. This was a dry run."),
        count => format!("Entries changed: {count}."),
    })
}
