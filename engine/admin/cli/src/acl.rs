//! `estafette account acl`: the rights of other accounts on an account's folders.

use crate::account::AccountArgument;
use crate::client::{Client, escape, with_query};
use crate::output::Column;
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;

#[derive(Debug, Subcommand)]
pub enum AclCommand {
    /// List the grants on the folders of an account
    List(AccountArgument),
    /// Share folders with another account of the same domain, or with all of them
    Set {
        #[command(flatten)]
        grant: Grant,
        /// Letters of RFC 4314: lr to read, lrswite to work with messages, lrswitekxa for everything;
        /// after + or -, they are added or removed
        #[arg(allow_hyphen_values = true)]
        rights: String,
    },
    /// Take all rights from a grantee
    Remove(Grant),
}

#[derive(Args, Debug)]
pub struct Grant {
    #[command(flatten)]
    account: AccountArgument,
    /// A username, an address, or 'anyone' for all accounts of the domain
    grantee: String,
    /// The full name of a folder; the default is every folder that the account has now
    #[arg(long)]
    folder: Option<String>,
}

const GRANTS: [Column<wire::MailboxGrant>; 3] =
    [("FOLDER", |v| v.mailbox.clone()), ("GRANTEE", |v| v.grantee.clone()), ("RIGHTS", |v| v.rights.clone())];

impl Grant {
    fn path(&self) -> String {
        format!("{}/mailboxes/acl/{}", self.account.path(), escape(&self.grantee))
    }
}

impl AclCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let all: wire::Page<wire::MailboxGrant> = match self {
            AclCommand::List(account) => client.get(&format!("{}/mailboxes/acl", account.path()))?,
            AclCommand::Set { grant, rights } => {
                let path = grant.path();
                client.put(&path, &wire::NewMailboxGrant { mailbox: grant.folder, rights })?
            }
            AclCommand::Remove(grant) => {
                let path = with_query(&grant.path(), &wire::MailboxGrantQuery { mailbox: grant.folder })?;
                client.delete(&path)?
            }
        };
        context.output.list(&all.items, &GRANTS)
    }
}
