//! `estafette config`: validates a settings file.

use super::CommandError;
use crate::config::Config;
use clap::Subcommand;
use estafette_cli::Context;
use serde::Serialize;
use std::path::PathBuf;

#[derive(Debug, Subcommand)]
pub(super) enum ConfigCommand {
    /// Validate a settings file, and the certificates and other files that it names
    Check {
        /// The settings file
        file: PathBuf,
    },
}

#[derive(Serialize)]
struct Validation {
    valid: bool,
}

impl ConfigCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CommandError> {
        let ConfigCommand::Check { file } = self;
        Config::read(&file)?.check_files()?;
        Ok(context.output.done(&Validation { valid: true }, &format!("{} is valid", file.display()))?)
    }
}
