//! `estafette config`: validates a settings file.

use super::CommandError;
use crate::config::Config;
use clap::Subcommand;
use estafette_cli::Context;
use serde::Serialize;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(super) enum ConfigCommand {
    /// Validate a settings file
    Check {
        /// The settings file
        file: PathBuf,
    },
}

#[derive(Serialize)]
struct Validation {
    good: bool,
}

impl ConfigCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CommandError> {
        let ConfigCommand::Check { file } = self;
        Config::read(&file)?;
        Ok(context.output.done(&Validation { good: true }, &format!("{} is valid", file.display()))?)
    }
}
