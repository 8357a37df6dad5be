//! `estafette old-server`: moves all domains of a server, from its inventory to the last collection.

pub(crate) mod check;
mod inventory;
mod moves;
mod objects;
pub(crate) mod settings;

use crate::{CliError, Context};
use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub enum OldServerCommand {
    #[command(flatten)]
    Object(objects::ObjectCommand),
    /// Create the customers, domains, accounts and aliases of an old server from its files
    ///
    /// It reads a cPanel server, backups of cPanel accounts, or passwd-files with Postfix's tables. It can
    /// be repeated, and deletes nothing. Whatever cannot be kept is listed with its file and line, and the
    /// exit status is then 1.
    Inventory(Box<inventory::InventoryArguments>),
    /// Check everything that a move needs; the exit status is 1 if there is an error
    ///
    /// The check covers the services and the trust of the old server from every node, the DNS records and
    /// certificates of each domain, and the login name and the room of each mailbox. Each finding names its
    /// remedy.
    Check(check::CheckArguments),
    #[command(flatten)]
    Moves(moves::MoveCommand),
}

impl OldServerCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        match self {
            OldServerCommand::Moves(command) => command.run(context),
            OldServerCommand::Check(arguments) => arguments.run(context),
            OldServerCommand::Inventory(arguments) => arguments.run(context),
            OldServerCommand::Object(command) => command.run(context),
        }
    }
}
