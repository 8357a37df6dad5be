//! `estafette store`: maintains the store of one node.

use crate::output::bytes;
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use hyper::Method;

#[derive(Debug, Subcommand)]
pub enum StoreCommand {
    /// Free disk space now: expire deleted mail, collect garbage, and rewrite the files
    Compact,
}

impl StoreCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let done: wire::StoreCompaction = context.client()?.call(Method::POST, "/store/compact")?;
        let [before, after] = [done.bytes_before, done.bytes_after].map(bytes);
        let sentence =
            format!("the store went from {before} to {after}; messages deleted: {}", done.deleted_messages);
        context.output.done(&done, &sentence)
    }
}
