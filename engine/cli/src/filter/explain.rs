//! `estafette filter explain`: shows the verdict on a message and the result of each stage.

use crate::client::with_query;
use crate::{CliError, Context, block_on, paths};
use clap::Args;
use estafette_api_types as wire;
use hyper::Method;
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
        let path = with_query("/filter/explain", &query)?;
        let explanation = block_on(async {
            match context.client().await {
                Ok(mut client) => client.send(Method::POST, &path, "message/rfc822", message.into()).await,
                Err(error) if self.domain.is_some() => Err(error),
                Err(_) => scan_offline(&message),
            }
        })?;
        context
            .output
            .done(&explanation, &format!("{}: {}", explanation.verdict.as_str(), explanation.reason))?;
        for stage in &explanation.stages {
            print_stage(context, &stage.name, stage.score, &stage.description)?;
        }
        explanation.note.map_or(Ok(()), |note| context.output.line(&format!("({note})")))
    }
}

/// Prints the result of one stage as an indented line.
pub(crate) fn print_stage(
    context: &Context,
    stage: &str,
    score: f64,
    description: &str,
) -> Result<(), CliError> {
    let score = if score == 0.0 { String::new() } else { format!("{score:+.1}") };
    context.output.line(&format!("    {stage:<16} {score:>6}  {description}"))
}
