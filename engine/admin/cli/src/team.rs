//! `estafette account team`: the members of a team mailbox or a room, and the kind of an account.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::joined;
use crate::{CliError, Context};
use clap::Args;
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Args, Debug)]
pub struct Team {
    #[command(flatten)]
    account: AccountArgument,
    /// The new kind; a person who becomes a team mailbox or a room loses all credentials
    #[arg(long, value_enum)]
    kind: Option<wire::AccountKind>,
    /// Members to add, separated by commas
    #[arg(long, value_name = "ACCOUNT", value_delimiter = ',')]
    add: Vec<String>,
    /// Members to remove, separated by commas
    #[arg(long, value_name = "ACCOUNT", value_delimiter = ',')]
    remove: Vec<String>,
}

impl Team {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let account = self.account.account;
        let update = wire::TeamUpdate { kind: self.kind, add: self.add, remove: self.remove };
        let details = if update == wire::TeamUpdate::default() {
            client.call(&op::ShowAccount { account: account.clone() })?
        } else {
            client.send(&op::ChangeTeam { account: account.clone() }, &update)?
        };
        let members = match details.account.team_members.as_slice() {
            [] => "without members".to_owned(),
            all => format!("with the members {}", joined(all)),
        };
        let sentence = match details.account.kind {
            wire::AccountKind::Team => format!("{account} is a team mailbox {members}"),
            wire::AccountKind::Room => format!("{account} is a room {members}"),
            wire::AccountKind::Person if update.kind.is_some() && !details.account.has_password => {
                format!("{account} is a personal account; set its password with `estafette account password`")
            }
            wire::AccountKind::Person => format!("{account} is a personal account"),
        };
        context.output.done(&details, &sentence)?;
        crate::leavers::mention_pause(context, &details.account)
    }
}
