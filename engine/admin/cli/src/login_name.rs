//! `estafette account login-name`: the names with which an account logged in at its old server.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::Column;
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum LoginNameCommand {
    /// List the login names of an account; the first one is its name on the old server
    List(AccountArgument),
    /// Let an account log in with a further name
    Add(LoginName),
    /// Remove a login name
    Remove(LoginName),
}

#[derive(Args, Debug)]
pub struct LoginName {
    #[command(flatten)]
    account: AccountArgument,
    /// The login name, such as web12p3
    login_name: String,
}

const NAMES: [Column<wire::LoginName>; 1] = [("NAME", |v| v.name.clone())];

impl LoginNameCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let all = match self {
            LoginNameCommand::List(one) => client.call(&op::ListLoginNames { account: one.account })?,
            LoginNameCommand::Add(LoginName { account, login_name }) => {
                client.call(&op::AddLoginName { account: account.account, name: login_name })?
            }
            LoginNameCommand::Remove(LoginName { account, login_name }) => {
                client.call(&op::RemoveLoginName { account: account.account, name: login_name })?
            }
        };
        context.output.list(&all.items, &NAMES)
    }
}
