//! Measures the codecs in CPU instructions.
//!
//! Instruction counts do not depend on other load on the machine, so a change of 1% is visible. The
//! program runs itself under callgrind, with N and then 2N iterations of a case, and prepares input
//! for 2N both times. The difference is the cost of N iterations without startup. Callgrind weighs
//! all instructions equally and does not support AVX-512.

mod arrival;
mod callgrind;
mod driver;
mod imap_pop3;
mod mail;

use crate::error::BenchError;
use callgrind::instructions;
use clap::Args;
use indicatif::{ProgressBar, ProgressStyle};
use serde::{Deserialize, Serialize};
use std::io::Write;
use std::path::PathBuf;

/// The sizes of messages.
const SIZES: [usize; 3] = [4 * 1024, 64 * 1024, 10 * 1024 * 1024];
/// The approximate total input per case, which determines the number of iterations.
const BYTES: usize = 8 * 1024 * 1024;
/// The maximum and minimum number of iterations.
const TURNS: (usize, usize) = (500, 2);

/// Count the instructions of the codecs. Needs valgrind.
#[derive(Args, Clone, Debug)]
pub(crate) struct Micro {
    /// Run only cases whose name contains one of these strings, such as `data` or `imap` [default:
    /// all].
    #[arg(long, value_delimiter = ',')]
    cases: Vec<String>,
    /// Write the counts to this file as JSON.
    #[arg(long)]
    json: Option<PathBuf>,
    /// Run only the named case, without counting.
    #[arg(long, hide = true, requires_all = ["size", "turns"])]
    only: Option<String>,
    /// Message size of that case, in bytes.
    #[arg(long, hide = true)]
    size: Option<usize>,
    /// Number of iterations to prepare, and number to run.
    #[arg(long, hide = true, num_args = 2)]
    turns: Vec<usize>,
}

/// One iteration of a case.
type Turn = Box<dyn FnMut()>;

/// A microbenchmark.
#[derive(Clone, Copy)]
struct Case {
    name: &'static str,
    /// Whether the cost depends on the message size.
    sized: bool,
    /// Prepares `turns` iterations with a message of `size` bytes.
    prepare: fn(size: usize, turns: usize) -> Turn,
}

/// What a case costs.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct Count {
    case: String,
    /// Bytes of the message; none where it does not matter.
    #[serde(skip_serializing_if = "Option::is_none")]
    bytes: Option<usize>,
    instructions: f64,
    #[serde(skip_serializing_if = "Option::is_none")]
    instructions_per_byte: Option<f64>,
}

fn cases() -> impl Iterator<Item = Case> {
    mail::CASES.into_iter().chain(imap_pop3::CASES)
}

impl Micro {
    /// Runs it and prints the table.
    pub(crate) fn run(self) -> Result<(), BenchError> {
        if let Some(name) = &self.only {
            return self.only(name);
        }
        let wanted = |case: &Case| {
            self.cases.is_empty() || self.cases.iter().any(|wanted| case.name.contains(wanted.as_str()))
        };
        let runs: Vec<(Case, usize)> = cases()
            .filter(wanted)
            .flat_map(|case| {
                let sizes = if case.sized { &SIZES[..] } else { SIZES.get(..1).unwrap_or_default() };
                sizes.iter().map(move |size| (case, *size))
            })
            .collect();
        let bar = ProgressBar::new(runs.len() as u64);
        if let Ok(style) = ProgressStyle::with_template("{bar:30} {pos}/{len} {msg} ({eta} left)") {
            bar.set_style(style);
        }
        let mut counts = Vec::new();
        for (case, size) in runs {
            bar.set_message(case.name);
            counts.push(count(&case, size)?);
            bar.inc(1);
        }
        bar.finish_and_clear();
        print(&counts)?;
        if let Some(path) = &self.json {
            std::fs::write(path, serde_json::to_vec_pretty(&counts)?)?;
        }
        Ok(())
    }

    fn only(&self, name: &str) -> Result<(), BenchError> {
        let unknown = || BenchError::Unknown { what: "case", name: name.to_owned() };
        let case = cases().find(|case| case.name == name).ok_or_else(unknown)?;
        let (Some(size), [prepared, taken]) = (self.size, self.turns.as_slice()) else {
            return Err(unknown());
        };
        let mut turn = (case.prepare)(size, *prepared);
        for _ in 0..*taken {
            turn();
        }
        // Skip destructors, because freeing the unused input would count in only one of the two
        // runs.
        std::process::exit(0)
    }
}

/// Measures the cost of one iteration.
fn count(case: &Case, size: usize) -> Result<Count, BenchError> {
    let turns = (BYTES / size).clamp(TURNS.1, TURNS.0);
    let once = instructions(case.name, size, 2 * turns, turns)?;
    let twice = instructions(case.name, size, 2 * turns, 2 * turns)?;
    let instructions = twice.saturating_sub(once) as f64 / turns as f64;
    Ok(Count {
        case: case.name.to_owned(),
        bytes: case.sized.then_some(size),
        instructions,
        instructions_per_byte: case.sized.then_some(instructions / size as f64),
    })
}

fn print(counts: &[Count]) -> Result<(), BenchError> {
    let mut table = crate::report::text::table(&["case", "bytes", "instructions", "per byte"], 1..4);
    for count in counts {
        let bytes = count.bytes.map_or("-".to_owned(), |bytes| bytes.to_string());
        let each = count.instructions_per_byte.map_or("-".to_owned(), |each| format!("{each:.3}"));
        table.add_row([count.case.clone(), bytes, format!("{:.0}", count.instructions), each]);
    }
    Ok(writeln!(std::io::stdout(), "{table}")?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_case_has_a_name_of_its_own_and_runs() {
        let mut names = Vec::new();
        for case in cases() {
            assert!(!names.contains(&case.name), "{}", case.name);
            names.push(case.name);
            let mut turn = (case.prepare)(4096, 2);
            turn();
            turn();
        }
    }
}
