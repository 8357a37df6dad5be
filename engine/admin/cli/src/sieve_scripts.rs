//! `estafette account sieve-script`: the named Sieve scripts of an account.

use crate::account::AccountArgument;
use crate::client::{Client, escape};
use crate::output::{Column, bytes, print_json, yes_no};
use crate::user_rules::read;
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use hyper::Method;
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

impl ScriptArgument {
    fn path(&self) -> String {
        format!("{}/sieve-scripts/{}", self.account.path(), escape(&self.name))
    }
}

fn set_active(
    client: &mut Client,
    account: &AccountArgument,
    name: Option<String>,
) -> Result<Scripts, CliError> {
    client.put(&format!("{}/sieve/active", account.path()), &wire::ActiveSieveScript { name })
}

impl SieveScriptCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let all: Scripts = match self {
            Self::List(account) => client.get(&format!("{}/sieve-scripts", account.path()))?,
            Self::Get(script) => {
                let script: wire::SieveScript = client.get(&script.path())?;
                if context.output.is_json() {
                    return print_json(&script);
                }
                return script
                    .script
                    .unwrap_or_default()
                    .lines()
                    .try_for_each(|line| context.output.line(line));
            }
            Self::Put { script, file, activate } => {
                let all: Scripts =
                    client.send(Method::PUT, &script.path(), "application/sieve", read(&file)?.into())?;
                if activate { set_active(client, &script.account, Some(script.name))? } else { all }
            }
            Self::Activate(script) => set_active(client, &script.account, Some(script.name))?,
            Self::Deactivate(account) => set_active(client, &account, None)?,
            Self::Delete(script) => client.delete(&script.path())?,
        };
        context.output.list(&all.items, &SCRIPTS)
    }
}
