//! `estafette account acl`: the rights of other accounts on an account's mail, calendars and address books.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, optional, yes_no};
use crate::{CliError, Context};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum AclCommand {
    /// List what an account shares, and with whom
    List(AccountArgument),
    /// Share a folder, a calendar, an address book, or by default the whole mailbox
    Set {
        #[command(flatten)]
        grant: Grant,
        /// Letters of RFC 4314: lr to read, lrswikxte to change, p on the whole mailbox to send as the
        /// account, a to share; after + or -, they are added or removed
        #[arg(allow_hyphen_values = true)]
        rights: String,
    },
    /// Remove one grant, or by default all grants to a grantee; --folder '*' names the whole mailbox
    Remove(Grant),
    /// List what other accounts share with an account
    Received(AccountArgument),
    /// Decline one share, or by default all that an owner shares
    Decline(Share),
    /// Take a decline back
    Accept(Share),
}

#[derive(Args, Debug)]
pub struct Share {
    #[command(flatten)]
    account: AccountArgument,
    /// The primary address of the account that shares
    owner: String,
    /// The ID that `estafette account acl received` shows
    id: Option<String>,
}

impl Share {
    fn answer(self, context: &Context, client: &mut Client, declined: bool) -> Result<(), CliError> {
        let account = self.account.account;
        let verb = if declined { "declined" } else { "accepted" };
        let what = self.id.as_deref().unwrap_or("all shares");
        let sentence = format!("{account} has {verb} {what} of {}", self.owner);
        let body = wire::ShareAnswer { owner: self.owner, id: self.id, declined };
        context.output.done(&client.send(&op::AnswerShare { account }, &body)?, &sentence)
    }
}

#[derive(Args, Debug)]
pub struct Grant {
    #[command(flatten)]
    account: AccountArgument,
    /// A username or an address at the same customer, or 'anyone' for all accounts of the domain
    grantee: String,
    /// The full name of a folder
    #[arg(long, conflicts_with_all = ["calendar", "address_book"])]
    folder: Option<String>,
    /// The last segment of a calendar's URL, such as 'default'
    #[arg(long, conflicts_with = "address_book")]
    calendar: Option<String>,
    /// The last segment of an address book's URL, such as 'default'
    #[arg(long)]
    address_book: Option<String>,
}

const GRANTS: [Column<wire::MailboxGrant>; 5] = [
    ("KIND", |v| kind(v.kind).to_owned()),
    ("NAME", |v| v.mailbox.clone()),
    ("GRANTEE", |v| v.grantee.clone()),
    ("RIGHTS", |v| v.rights.clone()),
    ("INACTIVE", |v| optional(v.inactive.map(obstacle))),
];

const RECEIVED: [Column<wire::ReceivedShare>; 6] = [
    ("OWNER", |v| v.owner.clone()),
    ("ID", |v| v.id.clone()),
    ("KIND", |v| kind(v.kind).to_owned()),
    ("NAME", |v| optional(v.name.as_ref())),
    ("RIGHTS", |v| v.rights.clone()),
    ("DECLINED", |v| yes_no(v.declined)),
];

fn obstacle(obstacle: wire::GrantObstacle) -> &'static str {
    match obstacle {
        wire::GrantObstacle::NotPermitted => "no permission to share",
        wire::GrantObstacle::NoDirectory => "the directory is off",
        wire::GrantObstacle::Declined => "declined",
    }
}

fn kind(kind: wire::GrantKind) -> &'static str {
    match kind {
        wire::GrantKind::Mail => "mail",
        wire::GrantKind::Folder => "folder",
        wire::GrantKind::Calendar => "calendar",
        wire::GrantKind::AddressBook => "address-book",
    }
}

impl AclCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let all = match self {
            AclCommand::List(AccountArgument { account }) => {
                client.call(&op::ListMailboxGrants { account })?
            }
            AclCommand::Received(AccountArgument { account }) => {
                let received = client.call(&op::ListReceivedShares { account })?;
                return context.output.list(&received.items, &RECEIVED);
            }
            AclCommand::Decline(share) => return share.answer(context, client, true),
            AclCommand::Accept(share) => return share.answer(context, client, false),
            AclCommand::Set { grant, rights } => {
                let Grant { account, grantee, folder: mailbox, calendar, address_book } = grant;
                let body = wire::NewMailboxGrant { mailbox, calendar, address_book, rights };
                client.send(&op::GrantMailboxRights { account: account.account, grantee }, &body)?
            }
            AclCommand::Remove(grant) => {
                let Grant { account, grantee, folder: mailbox, calendar, address_book } = grant;
                let query = wire::MailboxGrantQuery { mailbox, calendar, address_book };
                client.query(&op::RevokeMailboxRights { account: account.account, grantee }, &query)?
            }
        };
        context.output.list(&all.items, &GRANTS)
    }
}
