//! `estafette account send-as`: the addresses that an account may send as besides its own.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, yes_no};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum SendAsCommand {
    /// List the grants of an account
    List(AccountArgument),
    /// Allow an account to use an address in MAIL FROM and in the From header
    Add(Grant),
    /// Revoke a grant
    Remove(Grant),
}

#[derive(Args, Debug)]
pub struct Grant {
    #[command(flatten)]
    account: AccountArgument,
    /// An address, @DOMAIN for all addresses of a domain, or * for any address
    sender: String,
}

const GRANTS: [Column<wire::SendAsGrant>; 2] =
    [("SENDER", |v| v.sender.clone()), ("ACTIVE", |v| yes_no(v.active))];

impl SendAsCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let all = match self {
            SendAsCommand::List(one) => client.call(&op::ListSendAsGrants { account: one.account })?,
            SendAsCommand::Add(Grant { account, sender }) => {
                client.call(&op::GrantSendAs { account: account.account, sender })?
            }
            SendAsCommand::Remove(Grant { account, sender }) => {
                client.call(&op::RevokeSendAs { account: account.account, sender })?
            }
        };
        context.output.list(&all.items, &GRANTS)
    }
}
