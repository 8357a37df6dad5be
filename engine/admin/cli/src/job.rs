//! `estafette job`: shows the background jobs of one node.

use crate::output::{Column, optional, timestamp};
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum JobCommand {
    /// List the jobs, each with its last run and its last error
    List,
}

const COLUMNS: [Column<wire::JobStatus>; 7] = [
    ("NAME", |v| v.name.clone()),
    ("SCOPE", |v| v.scope.as_str().to_owned()),
    ("STATE", |v| v.state.as_str().to_owned()),
    ("LAST RUN (UTC)", |v| optional(v.running_since_ms.or(v.last_run_ms).map(timestamp))),
    ("FAILURES", |v| v.failures.to_string()),
    ("LAST FAILURE (UTC)", |v| optional(v.last_error_ms.map(timestamp))),
    ("LAST ERROR", |v| optional(v.last_error.as_ref())),
];

impl JobCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let JobCommand::List = self;
        let jobs = context.client()?.call(&op::ListJobs {})?;
        context.output.list(&jobs.items, &COLUMNS)
    }
}
