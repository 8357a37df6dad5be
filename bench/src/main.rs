//! `estafette-bench` holds the two loads that the scripts in `bench/scripts` cannot generate: a soak
//! test of many concurrent sessions, and a directory of a million accounts.
#![forbid(unsafe_code)]

mod directory;
mod error;
mod soak;

use clap::{Parser, Subcommand};
use error::BenchError;
use std::io::Write;

/// Load generator for Estafette.
#[derive(Parser)]
#[command(name = "estafette-bench", version)]
struct Arguments {
    #[command(subcommand)]
    what: What,
}

#[derive(Subcommand)]
enum What {
    /// End sessions in every state and check the server for resource leaks.
    Soak(soak::Soak),
    /// Write a large directory into a new data directory, for `bench/run directory`.
    Directory(directory::Fill),
}

// Use one thread, because the load generator competes with the server for CPU.
#[tokio::main(flavor = "current_thread")]
async fn main() -> std::process::ExitCode {
    raise_open_files();
    // A signal drops the running benchmark, which stops the servers that it started.
    let result = tokio::select! {
        result = run(Arguments::parse().what) => result,
        signal = stopped() => Err(signal),
    };
    match result {
        Ok(()) => std::process::ExitCode::SUCCESS,
        Err(error) => {
            let _ = writeln!(std::io::stderr(), "estafette-bench: {error}");
            std::process::ExitCode::FAILURE
        }
    }
}

async fn run(what: What) -> Result<(), BenchError> {
    match what {
        What::Soak(soak) => soak.run().await,
        What::Directory(fill) => fill.run(),
    }
}

/// Resolves on SIGINT or SIGTERM.
async fn stopped() -> BenchError {
    use tokio::signal::unix::{SignalKind, signal};
    let (Ok(mut interrupt), Ok(mut terminate)) =
        (signal(SignalKind::interrupt()), signal(SignalKind::terminate()))
    else {
        return std::future::pending().await;
    };
    tokio::select! {
        _ = interrupt.recv() => {}
        _ = terminate.recv() => {}
    }
    BenchError::Stopped
}

/// Lets this process, and those that it starts, hold as many connections as the machine allows.
fn raise_open_files() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limit = getrlimit(Resource::Nofile);
    // If this fails, a load with many sessions reports the exhausted limit.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: limit.maximum, maximum: limit.maximum });
}
