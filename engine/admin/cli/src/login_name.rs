//! `estafette account login-name`: the names with which an account logged in at its old server.

use crate::account::AccountArgument;
use crate::client::{Client, escape};
use crate::output::Column;
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use hyper::Method;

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

impl LoginName {
    fn path(&self) -> String {
        format!("{}/login-names/{}", self.account.path(), escape(&self.login_name))
    }
}

impl LoginNameCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let all: wire::Page<wire::LoginName> = match self {
            LoginNameCommand::List(account) => client.get(&format!("{}/login-names", account.path()))?,
            LoginNameCommand::Add(name) => client.call(Method::PUT, &name.path())?,
            LoginNameCommand::Remove(name) => client.delete(&name.path())?,
        };
        context.output.list(&all.items, &NAMES)
    }
}
