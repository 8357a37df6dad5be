//! `estafette filter`: combines the offline commands with those that use a running server.

mod offline;

pub(crate) use offline::{ClassifyArguments, LearnArguments, SketchArguments};

use clap::Subcommand;
use estafette_cli::output::{Column, yes_no};
use estafette_cli::{CliError, Context, ExplainArguments};
use estafette_spam_checks::phishing;
use estafette_spam_checks::rules::SHIPPED;
use estafette_spam_checks::stages::{Needs, POLICY_STAGES, STAGES, is_stage};
use serde::Serialize;
use std::io::Write;

/// Manage, train and test the spam filter
#[derive(Debug, Subcommand)]
pub(crate) enum FilterCommand {
    /// Train a Bayes classifier in a state directory from message files; needs no server
    Learn(LearnArguments),
    /// Classify message files; needs no server
    Classify(ClassifyArguments),
    /// Print the fuzzy hashes of message files, and find near-duplicates; needs no server
    Sketch(SketchArguments),
    /// Show the verdict on a message and the result of each stage
    Explain(ExplainArguments),
    /// List the stages of the filter
    Stages,
    /// Print the built-in rules, as a starting point for a custom rules file
    Rules,
    /// Print the built-in brands, hosts, phrases and scores of the phishing checks
    Phishing,
    /// The commands that only call the API
    #[command(flatten)]
    Client(estafette_cli::FilterCommand),
}

impl FilterCommand {
    /// Runs the command.
    ///
    /// # Errors
    /// [`CliError`] if an argument is invalid, a file cannot be read or the server refuses.
    pub(crate) fn run(self, context: &Context) -> Result<(), CliError> {
        match self {
            FilterCommand::Learn(arguments) => arguments.run(context),
            FilterCommand::Classify(arguments) => arguments.run(context),
            FilterCommand::Sketch(arguments) => arguments.run(context),
            FilterCommand::Explain(arguments) => {
                if let Some(unknown) = arguments.without.iter().find(|stage| !is_stage(stage)) {
                    let reason = format!("unknown filter stage '{unknown}'; see `estafette filter stages`");
                    return Err(CliError::argument("without", reason));
                }
                arguments.run(context, |message| offline::explain(message, &arguments.without))
            }
            FilterCommand::Stages => list_stages(context),
            FilterCommand::Rules => Ok(std::io::stdout().write_all(SHIPPED.as_bytes())?),
            FilterCommand::Phishing => Ok(std::io::stdout().write_all(phishing::SHIPPED.as_bytes())?),
            FilterCommand::Client(command) => command.run(context),
        }
    }
}

#[derive(Serialize)]
struct StageRow {
    name: &'static str,
    description: &'static str,
    enabled: bool,
    needs: Needs,
}

fn list_stages(context: &Context) -> Result<(), CliError> {
    const COLUMNS: [Column<StageRow>; 4] = [
        ("STAGE", |v| v.name.to_owned()),
        ("ENABLED", |v| yes_no(v.enabled)),
        ("NEEDS", |v| format!("{:?}", v.needs).to_lowercase()),
        ("DESCRIPTION", |v| v.description.to_owned()),
    ];
    let envelope = POLICY_STAGES.iter().map(|&(name, description)| StageRow {
        name,
        description,
        enabled: true,
        needs: Needs::Session,
    });
    let content = STAGES.iter().map(|stage| StageRow {
        name: stage.name,
        description: stage.description,
        enabled: stage.is_default_on,
        needs: stage.needs,
    });
    context.output.list(&envelope.chain(content).collect::<Vec<_>>(), &COLUMNS)
}
