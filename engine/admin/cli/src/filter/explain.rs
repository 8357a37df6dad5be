//! `estafette filter explain`: shows the verdict on a message and the result of each stage.

use crate::{CliError, Context, paths};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::path::PathBuf;

/// The arguments of `estafette filter explain`.
#[derive(Args, Debug)]
pub struct ExplainArguments {
    /// The file that contains the message
    file: PathBuf,
    /// Apply the policy of this domain, which requires a running server
    #[arg(long)]
    domain: Option<String>,
    /// Ignore this stage; can be repeated
    #[arg(long, value_name = "STAGE")]
    pub without: Vec<String>,
}

impl ExplainArguments {
    /// Sends the message to the server. If none is running and no domain was named, `scan_offline`
    /// scans the message instead.
    ///
    /// # Errors
    /// Fails if the file cannot be read or the scan fails.
    pub fn run(
        &self,
        context: &Context,
        scan_offline: impl FnOnce(&[u8]) -> Result<wire::Explanation, CliError>,
    ) -> Result<(), CliError> {
        let message = paths::read(&self.file)?;
        let query = wire::ExplainQuery { domain: self.domain.clone(), without: self.without.join(",") };
        let explanation = match context.client() {
            Ok(mut client) => client.upload_with_query(&op::ExplainMessage {}, &query, message.into()),
            Err(error) if self.domain.is_some() => Err(error),
            Err(_) => scan_offline(&message),
        }?;
        context
            .output
            .done(&explanation, &format!("{}: {}", explanation.verdict.as_str(), explanation.reason))?;
        for stage in &explanation.stages {
            print_stage(context, &stage.name, stage.score, &stage.description, &[&explanation.reason])?;
        }
        print_advice(context, explanation.advice.as_ref())?;
        explanation.note.map_or(Ok(()), |note| context.output.line(&format!("({note})")))
    }
}

/// Prints the result of one stage, with one line for each observation. An observation that one of
/// the printed `reasons` has stated already is not repeated.
pub(crate) fn print_stage(
    context: &Context,
    stage: &str,
    score: f64,
    description: &str,
    reasons: &[&str],
) -> Result<(), CliError> {
    stage_lines(stage, score, description, reasons).iter().try_for_each(|line| context.output.line(line))
}

fn stage_lines(stage: &str, score: f64, description: &str, reasons: &[&str]) -> Vec<String> {
    let score = if score == 0.0 { String::new() } else { format!("{score:+.1}") };
    let mut columns = format!("    {stage:<16} {score:>6}");
    let line = |observation: &str| {
        // A rule's observation ends with its name and score in brackets.
        let (text, rule) = observation.split_at(observation.find(" [").unwrap_or(observation.len()));
        let text = if reasons.iter().any(|reason| reason.starts_with(text)) { "see above" } else { text };
        format!("{:<27}  {text}{rule}", std::mem::take(&mut columns))
    };
    description.split("; ").map(line).collect()
}

/// Prints what the recipient and an administrator can do about a verdict.
pub(crate) fn print_advice(context: &Context, advice: Option<&wire::Advice>) -> Result<(), CliError> {
    let Some(wire::Advice { owner, administrator }) = advice else { return Ok(()) };
    context.output.line(&format!("  Recipient: {owner}"))?;
    context.output.line(&format!("  Administrator: {administrator}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_does_not_repeat_the_reason() {
        let lines =
            stage_lines("rules", 8.0, "first [A: 5]; second [B: 3]", &["first (score 8, threshold 7)"]);
        assert_eq!(
            lines,
            ["    rules              +8.0  see above [A: 5]", &format!("{:29}second [B: 3]", "")]
        );
    }
}
