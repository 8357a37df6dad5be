//! The command tree of the program, and the commands that work without a running server. All other
//! commands come from `estafette-cli`.
//!
//! The exit status is 0 on success, 1 on failure, 2 for invalid usage, and 3 if the server finds its
//! data damaged.

mod backup;
mod check;
mod cluster;
mod config;
mod filter;
mod recover;
mod serve;

#[cfg(test)]
mod tests;

use clap::{CommandFactory, Parser, Subcommand};
use estafette_cli::{CliError, Context, GlobalOptions};
use std::io::{ErrorKind, Write};
use std::path::PathBuf;
use std::process::ExitCode;

const EXIT_USAGE: u8 = 2;
/// The exit status that tells a supervisor that restarting will not help.
const EXIT_DAMAGED: u8 = 3;
/// `EX_TEMPFAIL` of sysexits.h, which tells a script to try again.
const EXIT_TEMPFAIL: u8 = 75;

const EXIT_STATUS: &str =
    "Exit status: 0 on success, 1 on failure, 2 for invalid usage, 3 if the server finds its data damaged.";

/// A clustered mail server for hosted domains
///
/// `estafette serve` runs a node, which speaks SMTP, LMTP, IMAP, POP3 and ManageSieve. Most other
/// commands manage a running node through the control socket in its data directory.
#[derive(Debug, Parser)]
#[command(name = "estafette", version, disable_help_subcommand = true, after_long_help = EXIT_STATUS)]
struct Cli {
    #[command(flatten)]
    options: GlobalOptions,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Run the server
    Serve(serve::ServeArguments),
    #[command(flatten)]
    Client(estafette_cli::Command),
    /// Manage the cluster
    #[command(subcommand)]
    Cluster(cluster::ClusterCommand),
    /// Take, verify, prune and restore backups
    Backup(estafette_cli::BackupArguments),
    /// Verify the stored data of a server that is not running
    Check,
    /// Manage, train and test the spam filter
    #[command(subcommand)]
    Filter(filter::FilterCommand),
    /// Show, change and test the settings
    #[command(subcommand)]
    Config(config::ConfigCommand),
    /// Print a completion script for a shell
    Completions {
        /// The shell
        #[arg(value_enum)]
        shell: clap_complete::Shell,
    },
    /// Print the manual page in roff format
    Man,
    /// Print the OpenAPI document of the HTTP API
    Openapi,
}

/// The reason why a command failed.
#[derive(Debug, thiserror::Error)]
enum CommandError {
    #[error(transparent)]
    Cli(#[from] CliError),
    #[error(transparent)]
    Cluster(#[from] estafette_controller::Error),
    #[error(transparent)]
    Config(#[from] crate::config::ConfigError),
    #[error(transparent)]
    Start(#[from] crate::node::StartError),
    #[error("a server is running on {}; stop it first", .0.display())]
    Running(PathBuf),
    #[error("{} holds no store", .0.display())]
    NoStore(PathBuf),
    #[error(transparent)]
    Storage(#[from] estafette_storage::Error),
    #[error(transparent)]
    Directory(#[from] estafette_directory::Error),
    #[error(transparent)]
    Mail(#[from] estafette_mailstore::Error),
}

/// Parses the arguments of the process and runs the command.
pub(crate) fn main() -> ExitCode {
    let json = std::env::args_os().take_while(|word| word != "--").any(|word| word == "--json");
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) if json && error.use_stderr() => {
            estafette_cli::output::print_error("usage", error.to_string().trim(), json);
            return ExitCode::from(EXIT_USAGE);
        }
        Err(error) => error.exit(),
    };
    match run(cli) {
        Ok(()) => ExitCode::SUCCESS,
        // A reader such as `head` may close the pipe early.
        Err(CommandError::Cli(CliError::Output(error))) if error.kind() == ErrorKind::BrokenPipe => {
            ExitCode::SUCCESS
        }
        Err(error) => {
            let code = match &error {
                CommandError::Cli(error) => error.code(),
                CommandError::Config(_) => "invalid-settings",
                _ => "failed",
            };
            estafette_cli::output::print_error(code, &error.to_string(), json);
            match error {
                CommandError::Start(error) if error.is_damage() => ExitCode::from(EXIT_DAMAGED),
                CommandError::Cli(CliError::DnsFailed) => ExitCode::from(EXIT_TEMPFAIL),
                _ => ExitCode::FAILURE,
            }
        }
    }
}

fn run(cli: Cli) -> Result<(), CommandError> {
    let context = Context::new(cli.options)?;
    match cli.command {
        Command::Serve(arguments) => {
            estafette_monitoring::declare(&crate::catalogue::all());
            arguments.run(&context.data)
        }
        Command::Client(command) => Ok(command.run(&context)?),
        Command::Cluster(command) => command.run(&context),
        Command::Backup(command) => {
            Ok(command.run(&context, |config, request| backup::offline(&context.data, config, request))?)
        }
        Command::Check => check::run(&context),
        Command::Filter(command) => Ok(command.run(&context)?),
        Command::Config(command) => command.run(&context),
        Command::Man => {
            Ok(estafette_cli::man::render(&Cli::command(), &mut std::io::stdout())
                .map_err(CliError::Output)?)
        }
        Command::Openapi => {
            Ok(writeln!(std::io::stdout(), "{}", estafette_api::openapi_document())
                .map_err(CliError::Output)?)
        }
        Command::Completions { shell } => {
            // The generator panics on a write error, so it writes to memory.
            let mut script = Vec::new();
            clap_complete::generate(shell, &mut Cli::command(), "estafette", &mut script);
            Ok(std::io::stdout().write_all(&script).map_err(CliError::Output)?)
        }
    }
}

/// Runs a future on a new single-threaded runtime.
fn block_on<T, E: From<CliError>>(work: impl Future<Output = Result<T, E>>) -> Result<T, E> {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    runtime.map_err(CliError::Runtime)?.block_on(work)
}
