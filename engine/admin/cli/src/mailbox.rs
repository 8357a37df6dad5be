//! `estafette mailbox`: inspects and empties the mailboxes of an account.

use crate::account::AccountArgument;
use crate::output::{Column, bytes, limit, optional, print_json, yes_no};
use crate::{CliError, Context, own_account};
use clap::Subcommand;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum MailboxCommand {
    /// List the mailboxes of an account with their message counts and sizes
    List {
        /// Username or address
        account: String,
    },
    /// List the largest messages of an account
    Largest(AccountArgument),
    /// Delete the messages in Trash or Junk, or all messages
    Empty(own_account::Empty),
}

const COLUMNS: [Column<wire::MailboxInfo>; 6] = [
    ("NAME", |v| v.name.clone()),
    ("USE", |v| optional(v.special_use.as_ref())),
    ("MESSAGES", |v| optional(v.selectable.then_some(v.messages))),
    ("UNSEEN", |v| optional(v.selectable.then_some(v.unseen))),
    ("SIZE", |v| bytes(v.bytes)),
    ("SUBSCRIBED", |v| yes_no(v.subscribed)),
];

impl MailboxCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let account = match self {
            MailboxCommand::List { account } => account,
            MailboxCommand::Largest(account) => {
                return own_account::largest(context, &mut client, &account);
            }
            MailboxCommand::Empty(empty) => return empty.run(context, &mut client),
        };
        let list = client.call(&op::ListMailboxes { account })?;
        if context.output.is_json() {
            return print_json(&list);
        }
        context.output.list(&list.items, &COLUMNS)?;
        let used = bytes(list.used_bytes);
        let quota = limit(list.quota_bytes.map(bytes));
        let at_most = list.max_messages.map(|max| format!("; at most {max} messages")).unwrap_or_default();
        context.output.line(&format!("{} messages, {used} of {quota}{at_most}", list.messages))
    }
}
