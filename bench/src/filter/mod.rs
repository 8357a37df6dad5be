//! Measures the accuracy and speed of the spam filter on real mail, and prints each result with its
//! target.
//!
//! The benchmark calls the filter's code directly, without a server. Seeds determine the splits,
//! the variants and their order.

mod copies;
mod judge;
mod pictures;
mod sketches;

use crate::corpus::{self, Letter};
use crate::error::BenchError;
use clap::Args;
use serde::Serialize;
use std::io::Write;
use std::path::PathBuf;
use std::time::Duration;

/// Measure the spam filter on a corpus of real mail.
#[derive(Args, Clone, Debug)]
pub(crate) struct Filter {
    /// Directory with subdirectories of spam and ham, distinguished by name.
    #[arg(long)]
    corpus: PathBuf,
    /// Number of different splits of the corpus into a training half and a test half.
    #[arg(long, default_value_t = 12)]
    splits: u64,
    /// Number of campaigns to hold in the capacity measurement.
    #[arg(long, default_value_t = 1_000_000)]
    campaigns: u32,
    /// Write the table to this file as JSON.
    #[arg(long)]
    json: Option<PathBuf>,
}

/// A line of the table.
#[derive(Clone, Debug, Serialize)]
struct Row {
    measure: String,
    measured: String,
    /// The target, or empty if there is none.
    goal: String,
}

fn row(measure: impl Into<String>, measured: impl Into<String>, goal: &str) -> Row {
    Row { measure: measure.into(), measured: measured.into(), goal: goal.to_owned() }
}

impl Filter {
    /// Runs it and prints the table.
    pub(crate) fn run(self) -> Result<(), BenchError> {
        let letters = corpus::read(&self.corpus)?;
        let spam = letters.iter().filter(|letter| letter.is_spam).count();
        let mut rows = vec![row(
            "messages with different bodies",
            format!("{}, {spam} of them spam", letters.len()),
            "",
        )];
        rows.extend(judge::measure(&letters, self.splits));
        rows.extend(sketches::measure(&letters, self.campaigns));
        let mut table = crate::report::text::table(&["measure", "measured", "goal"], []);
        table.add_rows(rows.iter().map(|row| [&row.measure, &row.measured, &row.goal]));
        writeln!(std::io::stdout(), "{table}")?;
        if let Some(path) = &self.json {
            std::fs::write(path, serde_json::to_vec_pretty(&rows).map_err(BenchError::Json)?)?;
        }
        Ok(())
    }
}

/// Returns the CPU time of this thread.
fn cpu() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    let part = |number: i64| u64::try_from(number).unwrap_or_default();
    Duration::from_secs(part(time.tv_sec)) + Duration::from_nanos(part(time.tv_nsec))
}

#[expect(clippy::cast_precision_loss, reason = "figures for people")]
fn share(part: usize, of: usize) -> f64 {
    100.0 * part as f64 / of.max(1) as f64
}

/// Returns the mean time per item.
fn each(time: Duration, count: usize) -> Duration {
    time / u32::try_from(count.max(1)).unwrap_or(u32::MAX)
}

fn per_second(time: Duration, count: usize) -> String {
    #[expect(clippy::cast_precision_loss, reason = "figures for people")]
    let rate = count as f64 / time.as_secs_f64().max(1e-9);
    format!("{rate:.0}")
}
