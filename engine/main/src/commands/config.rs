//! `estafette config`: the commands that need the declarations of the settings.

use super::CommandError;
use crate::config::{Config, ConfigError};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_cli::output::print_json;
use estafette_cli::{CliError, Context};
use estafette_settings::redact;
use serde::Serialize;
use std::io::Write;
use std::path::{Path, PathBuf};

#[derive(Debug, Subcommand)]
pub(super) enum ConfigCommand {
    #[command(flatten)]
    Client(estafette_cli::ConfigCommand),
    /// Show where the files of the nodes differ from the settings in force
    Diff {
        /// Compare this file with the node's settings instead. Secrets count only as set or not set
        file: Option<PathBuf>,
    },
    /// Validate a settings file, and the certificates and other files that it names
    Check {
        /// The settings file
        file: PathBuf,
    },
    /// Print a settings file that describes every setting with its default
    Example,
}

#[derive(Serialize)]
struct Validation {
    valid: bool,
}

impl ConfigCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CommandError> {
        match self {
            ConfigCommand::Client(command) => Ok(command.run(context)?),
            ConfigCommand::Diff { file: Some(file) } => compare_file(context, &file),
            ConfigCommand::Diff { file: None } => {
                let comparison = estafette_cli::settings_in_force(context)?.comparison;
                Ok(estafette_cli::print_comparison(context.output, &comparison)?)
            }
            ConfigCommand::Check { file } => {
                Config::read(&file)?.check_files()?;
                Ok(context
                    .output
                    .done(&Validation { valid: true }, &format!("{} is valid", file.display()))?)
            }
            ConfigCommand::Example => {
                let example = Config::catalogue().example();
                Ok(std::io::stdout().write_all(example.as_bytes()).map_err(CliError::Output)?)
            }
        }
    }
}

/// Prints what would change if all nodes had this file.
fn compare_file(context: &Context, path: &Path) -> Result<(), CommandError> {
    let catalogue = Config::catalogue();
    let file = catalogue.read(path).map_err(ConfigError::from)?;
    let mut changes = Vec::new();
    for setting in estafette_cli::settings_in_force(context)?.items {
        let Ok(declaration) = catalogue.find(&setting.declaration.key) else { continue };
        let is_from_file = matches!(setting.origin, wire::SettingOrigin::Files | wire::SettingOrigin::Node);
        let wanted = file.get(declaration.key).or(is_from_file.then_some(&declaration.default));
        if let Some(after) =
            wanted.map(|value| redact(declaration, value)).filter(|after| *after != setting.value)
        {
            context.output.line(&format!("{}: {} -> {after}", declaration.key, setting.value))?;
            changes.push(wire::SettingChange { key: setting.declaration.key, before: setting.value, after });
        }
    }
    if context.output.is_json() {
        print_json(&changes)?;
    } else if changes.is_empty() {
        context.output.line(&format!("{} would change nothing.", path.display()))?;
    }
    Ok(())
}
