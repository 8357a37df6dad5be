//! `estafette-chaos` injects faults into nodes under load, and verifies the resulting mailboxes
//! against the responses that clients received.
//!
//! The exit status is 0 if the oracle found no violation, 1 if it found one, and 2 for a usage
//! error or a failure of the harness.
#![forbid(unsafe_code)]

mod cluster;
mod error;
mod faults;
mod finding;
mod folder;
mod head;
mod html;
mod load;
mod message;
mod node;
mod oracle;
mod outbound;
mod random;
mod reader;
mod report;
mod run;
mod shim;
mod sim;
mod wire;
mod world;

use clap::{Parser, Subcommand};
use error::ChaosError;
use std::io::Write;
use std::process::ExitCode;

/// Inject faults into nodes under load and verify that no mail is lost.
#[derive(Parser)]
#[command(name = "estafette-chaos", version)]
struct Arguments {
    #[command(subcommand)]
    what: What,
}

#[derive(Subcommand)]
enum What {
    /// Inject faults into real server processes
    Run(run::Run),
    /// Measure how long each fault of one node interrupts service (needs root)
    Failover(cluster::Failover),
    /// Run a deterministic simulation of a cluster
    Sim(sim::Sim),
    #[command(hide = true)]
    SimSeed(sim::Seed),
}

impl What {
    /// Runs the subcommand. Returns its output and whether the oracle passed.
    fn run(self) -> Result<(String, bool), ChaosError> {
        match self {
            What::Run(run) => {
                let runtime = tokio::runtime::Runtime::new().map_err(ChaosError::system("runtime"))?;
                let report = runtime.block_on(run.run())?;
                Ok((text(&report, run.json)?, report.holds))
            }
            What::Failover(failover) => {
                let runtime = tokio::runtime::Runtime::new().map_err(ChaosError::system("runtime"))?;
                let report = runtime.block_on(failover.run())?;
                Ok((text(&report, failover.json)?, report.findings.is_empty()))
            }
            What::Sim(sim) => {
                let report = sim.run()?;
                Ok((text(&report, sim.json)?, report.holds))
            }
            What::SimSeed(seed) => Ok((seed.run()?, true)),
        }
    }
}

fn text(report: &(impl serde::Serialize + std::fmt::Display), json: bool) -> Result<String, ChaosError> {
    Ok(if json { serde_json::to_string(report)? + "\n" } else { report.to_string() })
}

fn main() -> ExitCode {
    match Arguments::parse().what.run() {
        Ok((text, holds)) => {
            let _ = std::io::stdout().write_all(text.as_bytes());
            if holds { ExitCode::SUCCESS } else { ExitCode::FAILURE }
        }
        Err(error) => {
            let _ = writeln!(std::io::stderr(), "estafette-chaos: {error}");
            ExitCode::from(2)
        }
    }
}
