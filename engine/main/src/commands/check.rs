//! `estafette check`: verifies the store of a node that is not running.
//!
//! Opening the store replays its write-ahead log, as at any start. Nothing else is written.

use super::CommandError;
use estafette_cli::{CliError, Context, ownership};
use estafette_directory::{Directory, StoreRows};
use estafette_mailstore::verify::{ProblemReport, Report, verify};
use estafette_storage::{Settings, Store};
use indicatif::{ProgressBar, ProgressStyle};
use std::path::Path;

/// The subdirectory of the data directory that holds the store.
const STORE: &str = "store";
/// The maximum number of problems in text output. JSON output has all that were recorded.
const SHOWN_MAX: usize = 100;

pub(super) fn run(context: &Context) -> Result<(), CommandError> {
    ownership::preserve(std::slice::from_ref(&context.data), || check(context))
}

fn check(context: &Context) -> Result<(), CommandError> {
    let store = open(&context.data, Settings::default())?;
    let view = store.view();
    let directory = Directory::load(&StoreRows(&view))?;
    let style = ProgressStyle::with_template("{bar:40} {pos}/{len} messages");
    let bar = ProgressBar::no_length().with_style(style.unwrap_or_else(|_| ProgressStyle::default_bar()));
    bar.tick();
    let report = verify(&view, &directory, &mut |progress| {
        bar.set_length(progress.blobs_estimated);
        bar.set_position(progress.blobs);
    })?;
    bar.finish_and_clear();
    print(context, &report)?;
    if report.good { Ok(()) } else { Err(CliError::Damaged { count: report.problem_count }.into()) }
}

/// Opens the store of a node that is not running.
pub(super) fn open(data: &Path, settings: Settings) -> Result<Store, CommandError> {
    let folder = data.join(STORE);
    // Opening an empty directory would create a store.
    let empty = std::fs::read_dir(&folder).map_or(true, |mut entries| entries.next().is_none());
    if empty {
        return Err(CommandError::NoStore(data.to_owned()));
    }
    let opened = Store::open(&folder, settings);
    // Opening creates files, even if it fails, and the command may be interrupted later.
    ownership::hand_over(data)?;
    match opened {
        Err(estafette_storage::Error::Locked { .. }) => Err(CommandError::Running(data.to_owned())),
        Err(error) => Err(error.into()),
        Ok(store) => Ok(estafette_directory::require_known_format(&store).map(|()| store)?),
    }
}

fn print(context: &Context, report: &Report) -> Result<(), CommandError> {
    context.output.done(report, &report.summary())?;
    for ProblemReport { part, location, description } in report.problems.iter().take(SHOWN_MAX) {
        context.output.line(&format!("{part} {location}: {description}"))?;
    }
    match report.problem_count.max(report.problems.len() as u64).saturating_sub(SHOWN_MAX as u64) {
        0 => Ok(()),
        more => Ok(context.output.line(&format!("… and {more} more"))?),
    }
}
