//! `estafette store`: maintains the store of one node.

use crate::output::bytes;
use crate::{CliError, Context};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum StoreCommand {
    /// Free disk space now: expire deleted mail, collect garbage, and rewrite the files
    Compact,
    /// List the rows of an account by table, without secrets, to compare two copies of it
    Dump {
        /// The username or an address
        #[arg(long)]
        account: String,
    },
}

impl StoreCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        if let StoreCommand::Dump { account } = self {
            let query = wire::DumpQuery { account };
            return context.client()?.download(&op::DumpAccount {}, &query, &mut std::io::stdout()).map(drop);
        }
        let done = context.client()?.call(&op::CompactStore {})?;
        let [before, after] = [done.bytes_before, done.bytes_after].map(bytes);
        let sentence =
            format!("the store went from {before} to {after}; messages deleted: {}", done.deleted_messages);
        context.output.done(&done, &sentence)
    }
}
