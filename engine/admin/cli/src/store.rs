//! `estafette store`: maintains the store of one node.

use crate::output::bytes;
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use hyper::Method;

#[derive(Debug, Subcommand)]
pub enum StoreCommand {
    /// Free disk space now: expire deleted mail, collect garbage, recompress, and rewrite the files
    Compact,
}

impl StoreCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let done: wire::StoreCompaction = context.client()?.call(Method::POST, "/store/compact")?;
        let wire::StoreCompaction { deleted_messages, recompressed_messages, .. } = done;
        let [before, after] = [done.bytes_before, done.bytes_after].map(bytes);
        let sentence = format!(
            "the store went from {before} to {after}; messages deleted: {deleted_messages}, recompressed: {recompressed_messages}"
        );
        context.output.done(&done, &sentence)
    }
}
