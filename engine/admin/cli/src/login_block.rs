//! `estafette login-block`: lists and lifts the blocks that follow from failed logins.

use crate::output::Column;
use crate::{CliError, Context};
use clap::{ArgGroup, Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum LoginBlockCommand {
    /// List the blocks that are in force
    List(Conditions),
    /// Lift blocks on all nodes, by resetting the counts of failed logins
    #[command(group(ArgGroup::new("which").required(true).multiple(true).args(["account", "client"])))]
    Lift(Conditions),
}

#[derive(Args, Debug)]
pub struct Conditions {
    /// Only the blocks of this account (a username or an address)
    #[arg(long)]
    account: Option<String>,
    /// Only the blocks of this IP address; an IPv6 address stands for its /64
    #[arg(long, value_name = "IP")]
    client: Option<String>,
}

const COLUMNS: [Column<wire::LoginBlock>; 3] =
    [("CLIENT", client), ("ACCOUNT", account), ("FAILURES", |v| v.failures.to_string())];

fn client(block: &wire::LoginBlock) -> String {
    match (&block.client, block.scope) {
        (Some(site), wire::LoginBlockScope::SiteAndAccount) => format!("(new addresses in {site})"),
        (Some(address), _) => address.clone(),
        (None, _) => "(any new address)".to_owned(),
    }
}

fn account(block: &wire::LoginBlock) -> String {
    let absent = if block.scope == wire::LoginBlockScope::Client { "(any)" } else { "(unknown name)" };
    block.account.clone().unwrap_or_else(|| absent.to_owned())
}

impl LoginBlockCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut api = context.client()?;
        let query = |Conditions { account, client }| wire::LoginBlockQuery { account, client };
        match self {
            LoginBlockCommand::List(conditions) => {
                let page = api.query(&op::ListLoginBlocks {}, &query(conditions))?;
                context.output.list(&page.items, &COLUMNS)?;
                if page.more {
                    context.output.line("there are more blocks; select with --account or --client")?;
                }
                Ok(())
            }
            LoginBlockCommand::Lift(conditions) => {
                let result = api.query(&op::LiftLoginBlocks {}, &query(conditions))?;
                context.output.done(&result, &format!("blocks lifted: {}", result.lifted))
            }
        }
    }
}
