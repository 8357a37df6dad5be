//! `estafette old-server check`: the check before a move, and the display of its findings.
//!
//! The check runs on the server, so interrupting the command does not end it.

use crate::client::Client;
use crate::import::bar;
use crate::{CliError, Context};
use bytesize::ByteSize;
use clap::Args;
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, MoveCheckState, MoveSeverity};
use std::time::Duration;

/// The interval at which the command asks for the progress.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The most subjects that are printed for a finding without `--all`.
const SHOWN_MAX: usize = 10;

#[derive(Args, Debug)]
pub struct CheckArguments {
    /// The name of the old server
    name: String,
    /// Print up to 1,000 domains or accounts for each finding instead of 10, and the DNS records of warnings
    #[arg(long)]
    all: bool,
}

impl CheckArguments {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let check = run(&mut context.client()?, &self.name)?;
        print_findings(context, &check.findings, self.all)?;
        context.output.done(&check, &summary(&check))?;
        judge(&check, "")
    }
}

/// Fails unless the server has passed its check. One that is not current, or has failed, is repeated.
pub(super) fn require_passed(context: &Context, client: &mut Client, name: &str) -> Result<(), CliError> {
    if client.call(&op::ShowOldServerCheck { server: name.to_owned() })?.state == MoveCheckState::Passed {
        return Ok(());
    }
    let check = run(client, name)?;
    print_findings(context, &check.findings, false)?;
    context.output.line(&summary(&check))?;
    judge(&check, "; remove their causes, or use --force")
}

/// Starts a check, or joins the running one, and waits for its end.
fn run(client: &mut Client, name: &str) -> Result<wire::MoveCheck, CliError> {
    let bar = bar();
    bar.set_message("checking");
    let mut check = client.call(&op::StartOldServerCheck { server: name.to_owned() })?;
    while check.state == MoveCheckState::Running {
        bar.set_length(check.domains.saturating_add(check.accounts));
        bar.set_position(check.checked_domains.saturating_add(check.checked_accounts));
        std::thread::sleep(POLL_INTERVAL);
        check = client.call(&op::ShowOldServerCheck { server: name.to_owned() })?;
    }
    bar.finish_and_clear();
    Ok(check)
}

fn codes(check: &wire::MoveCheck, severity: MoveSeverity) -> Vec<&str> {
    check.findings.iter().filter(|one| one.severity == severity).map(|one| one.code.as_str()).collect()
}

fn summary(check: &wire::MoveCheck) -> String {
    format!(
        "domains: {}, accounts: {}, mail: {}, errors: {}, warnings: {}",
        check.checked_domains,
        check.checked_accounts,
        ByteSize(check.bytes),
        codes(check, MoveSeverity::Error).len(),
        codes(check, MoveSeverity::Warning).len(),
    )
}

fn judge(check: &wire::MoveCheck, advice: &str) -> Result<(), CliError> {
    let errors = codes(check, MoveSeverity::Error).join(", ");
    let (code, message) = match check.state {
        MoveCheckState::Passed => return Ok(()),
        _ if !errors.is_empty() => {
            ("move-check-failed", format!("the check has found errors: {errors}{advice}"))
        }
        MoveCheckState::Outdated => (
            "move-check-needed",
            "the server or its accounts have changed during the check; repeat it".to_owned(),
        ),
        _ => ("move-check-needed", "the node that ran the check has stopped; repeat it".to_owned()),
    };
    Err(CliError::Refused { code: code.to_owned(), message })
}

/// Prints each finding as a paragraph: what is wrong, what has the fault, and the remedy.
pub(crate) fn print_findings(
    context: &Context,
    findings: &[wire::MoveFinding],
    shows_all: bool,
) -> Result<(), CliError> {
    let mut lines = Vec::new();
    for finding in findings {
        let is_error = finding.severity == MoveSeverity::Error;
        let severity = if is_error { "error" } else { "warning" };
        lines.push(format!("{severity} [{}]: {}", finding.code, finding.message));
        let shown = if shows_all { finding.subjects.len() } else { finding.subjects.len().min(SHOWN_MAX) };
        for subject in finding.subjects.iter().take(shown) {
            lines.push(format!("    {subject}"));
            let records =
                subject.record.iter().filter(|_| shows_all || is_error).flat_map(|text| text.lines());
            lines.extend(records.map(|record| format!("        {record}")));
        }
        let more = finding.count.saturating_sub(shown as u64);
        if more > 0 {
            lines.push(format!("    and {more} more"));
        }
        lines.extend([format!("  remedy: {}", finding.remedy), String::new()]);
    }
    context.output.lines(&lines)
}
