//! `estafette filter`: teaches and tries the mail filter, with a server or without one.

mod explain;
mod offline;
mod paths;
mod policy;
mod quarantine;

pub(super) use explain::print_finding;

use super::output::text;
use super::{CliError, Context};
use clap::Subcommand;
use estafette_filter::rules::SHIPPED;
use estafette_filter::stages::{ELSEWHERE, Needs, STAGES};
use serde_json::json;
use std::io::Write;

#[derive(Debug, Subcommand)]
pub(super) enum FilterCommand {
    /// Learn from messages in files, into a folder of its own; needs no server
    Learn(offline::LearnArguments),
    /// Judge messages in files; needs no server
    Classify(offline::ClassifyArguments),
    /// Print the checksums of messages in files, and which of others each is a copy of; needs no server
    Sketch(offline::SketchArguments),
    /// Say what the filter makes of a message, and why
    Explain(explain::ExplainArguments),
    /// List the stages of the filter
    Stages,
    /// Print the rules that the program brings, as a file to change
    Rules,
    /// Show or change what a domain, an account or the whole server wants of the filter
    Policy(policy::PolicyArguments),
    /// Mail that was kept back
    #[command(subcommand)]
    Quarantine(quarantine::QuarantineCommand),
    /// Forget what an account has taught the filter
    Reset {
        /// Username or address
        #[arg(required_unless_present = "cluster")]
        account: Option<String>,
        /// Forget what the statistical judge has learned for everybody
        #[arg(long, conflicts_with = "account")]
        cluster: bool,
    },
}

impl FilterCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        match self {
            FilterCommand::Learn(arguments) => arguments.run(context),
            FilterCommand::Classify(arguments) => arguments.run(context),
            FilterCommand::Sketch(arguments) => arguments.run(context),
            FilterCommand::Stages => stages(context),
            FilterCommand::Rules => Ok(std::io::stdout().write_all(SHIPPED.as_bytes())?),
            command => super::talking(async move {
                match command {
                    FilterCommand::Explain(arguments) => arguments.run(context).await,
                    FilterCommand::Policy(arguments) => arguments.run(context).await,
                    FilterCommand::Quarantine(command) => command.run(context).await,
                    FilterCommand::Reset { account, .. } => reset(context, account).await,
                    _ => Ok(()),
                }
            }),
        }
    }
}

fn stages(context: &Context) -> Result<(), CliError> {
    let own = STAGES.iter().map(|stage| (stage.name, stage.does, stage.is_on, stage.needs));
    let all = ELSEWHERE.iter().map(|(name, does)| (*name, *does, true, Needs::Session)).chain(own);
    let items: Vec<_> = all
        .map(|(name, does, is_on, needs)| json!({ "name": name, "does": does, "on": is_on, "needs": needs }))
        .collect();
    context.output.list(
        &items,
        &[
            ("STAGE", |v| text(v, "name")),
            ("ON", |v| text(v, "on")),
            ("NEEDS", |v| text(v, "needs")),
            ("WHAT IT DOES", |v| text(v, "does")),
        ],
    )
}

async fn reset(context: &Context, account: Option<String>) -> Result<(), CliError> {
    let (owner, what) = match account {
        Some(account) => (
            format!("/accounts/{}", super::client::escape(&account)),
            format!("{account} has taught the filter"),
        ),
        None => (String::new(), "the statistical judge has learned for everybody".to_owned()),
    };
    let path = format!("{owner}/filter/lessons");
    let answer = context.client().await?.call(hyper::Method::DELETE, &path, None).await?;
    context.output.done(&answer, &format!("what {what} is forgotten"))
}
