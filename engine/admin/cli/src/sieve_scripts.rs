//! `estafette account sieve-script`: the named Sieve scripts of an account.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, bytes, print_json, yes_no};
use crate::user_rules::read;
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::path::PathBuf;

type Scripts = wire::Page<wire::SieveScriptInfo>;

#[derive(Debug, Subcommand)]
pub enum SieveScriptCommand {
    /// List the scripts of an account
    List(AccountArgument),
    /// Show a script
    Get(ScriptArgument),
    /// Create or replace a script
    Put {
        #[command(flatten)]
        script: ScriptArgument,
        /// The Sieve script (RFC 5228)
        file: PathBuf,
        /// Also make it the active script
        #[arg(long)]
        activate: bool,
    },
    /// Make a script the one that runs at delivery
    Activate(ScriptArgument),
    /// Run no script at delivery; all scripts are kept
    Deactivate(AccountArgument),
    /// Delete a script that is not active
    Delete(ScriptArgument),
}

#[derive(Args, Debug)]
pub struct ScriptArgument {
    #[command(flatten)]
    account: AccountArgument,
    /// The name of the script
    name: String,
}

const SCRIPTS: [Column<wire::SieveScriptInfo>; 3] =
    [("NAME", |v| v.name.clone()), ("ACTIVE", |v| yes_no(v.active)), ("SIZE", |v| bytes(v.size))];

fn set_active(
    client: &mut Client,
    account: AccountArgument,
    name: Option<String>,
) -> Result<Scripts, CliError> {
    client.send(&op::ActivateSieveScript { account: account.account }, &wire::ActiveSieveScript { name })
}

impl SieveScriptCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let all = match self {
            Self::List(one) => client.call(&op::ListSieveScripts { account: one.account })?,
            Self::Get(ScriptArgument { account, name }) => {
                let script = client.call(&op::ShowSieveScript { account: account.account, name })?;
                if context.output.is_json() {
                    return print_json(&script);
                }
                return script
                    .script
                    .unwrap_or_default()
                    .lines()
                    .try_for_each(|line| context.output.line(line));
            }
            Self::Put { script: ScriptArgument { account, name }, file, activate } => {
                let store = op::StoreSieveScript { account: account.account.clone(), name: name.clone() };
                let all = client.upload(&store, read(&file)?.into())?;
                if activate { set_active(client, account, Some(name))? } else { all }
            }
            Self::Activate(script) => set_active(client, script.account, Some(script.name))?,
            Self::Deactivate(account) => set_active(client, account, None)?,
            Self::Delete(ScriptArgument { account, name }) => {
                client.call(&op::DeleteSieveScript { account: account.account, name })?
            }
        };
        context.output.list(&all.items, &SCRIPTS)
    }
}
