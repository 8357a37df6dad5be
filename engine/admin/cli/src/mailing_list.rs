//! `estafette account mailing-list`.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, optional, timestamp, yes_no};
use crate::units::yes_or_no;
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

const FIELDS: [Column<wire::MailingList>; 4] = [
    ("mailing list", |v| yes_no(v.enabled)),
    ("list id", |v| v.list_id.clone()),
    ("one-click unsubscribe", |v| yes_no(v.one_click)),
    ("removed members", |v| v.removed.len().to_string()),
];

const REMOVED: [Column<wire::RemovedMember>; 4] = [
    ("address", |v| v.address.clone()),
    ("reason", |v| v.reason.to_string()),
    ("removed", |v| timestamp(v.removed_ms)),
    ("reply", |v| optional(v.reply.as_ref())),
];

#[derive(Args, Debug)]
pub struct MailingList {
    #[command(flatten)]
    account: AccountArgument,
    /// Give outside members an unsubscribe link, and remove those who bounce or complain
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    enabled: Option<bool>,
    /// Forget that these addresses were removed, so that they can become members again
    #[arg(long, value_delimiter = ',', value_name = "ADDRESS")]
    forget: Vec<String>,
}

impl MailingList {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let account = self.account.account;
        let update = wire::MailingListUpdate { enabled: self.enabled, forget: self.forget };
        let list = if update == wire::MailingListUpdate::default() {
            client.call(&op::ShowMailingList { account })?
        } else {
            client.send(&op::ChangeMailingList { account }, &update)?
        };
        context.output.fields(&list, &FIELDS)?;
        if context.output.is_json() || list.removed.is_empty() {
            return Ok(());
        }
        context.output.line("")?;
        context.output.list(&list.removed, &REMOVED)
    }
}
