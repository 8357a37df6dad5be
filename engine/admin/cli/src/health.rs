//! `estafette health`, and the findings that `status` and `domain warnings` append to their output.

use crate::output::Column;
use crate::{CliError, Context};
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, HealthSeverity, HealthStatus};

const COLUMNS: [Column<wire::HealthCheck>; 4] = [
    ("CHECK", |v| v.code.clone()),
    ("RESULT", |v| match v.status {
        HealthStatus::Failed => v.severity.as_str().to_owned(),
        other => other.as_str().to_owned(),
    }),
    ("PAGE", |v| v.remedy.clone()),
    ("MESSAGE", |v| match (&v.detail, v.status) {
        (_, HealthStatus::Unknown) => format!("Not checked: {}", v.message),
        (Some(detail), _) => format!("{} ({detail})", v.message),
        (None, _) => v.message.clone(),
    }),
];

pub(super) fn run(context: &Context) -> Result<(), CliError> {
    let checks = context.client()?.call(&op::ListHealthChecks {})?;
    context.output.list(&checks.items, &COLUMNS)?;
    let open = checks.items.iter().filter(|check| check.status != HealthStatus::Passed);
    match open.filter(|check| check.severity > HealthSeverity::Notice).count() {
        0 => Ok(()),
        count => Err(CliError::ChecksNotPassed { count }),
    }
}

/// Prints the checks that have not passed. JSON output has them in its object instead.
pub(super) fn append(context: &Context, checks: &[wire::HealthCheck]) -> Result<(), CliError> {
    if context.output.is_json() {
        return Ok(());
    }
    let open: Vec<_> = checks.iter().filter(|check| check.status != HealthStatus::Passed).cloned().collect();
    context.output.line("")?;
    if open.is_empty() {
        return context.output.line(&format!("All {} health checks have passed.", checks.len()));
    }
    context.output.list(&open, &COLUMNS)
}
