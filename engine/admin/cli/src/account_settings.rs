//! `estafette account address`, `forward`, `services` and `members`.

use crate::account::{AccountArgument, FIELDS};
use crate::client::Client;
use crate::output::{joined, optional, print_json};
use crate::units::yes_or_no;
use crate::{CliError, Context};
use clap::{Args, Subcommand, ValueEnum};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum AddressCommand {
    /// Add an address to an account
    Add(AddressOf),
    /// Remove an address
    Remove(AddressOf),
    /// Reject mail to an address, but keep it reserved
    Disable(AddressOf),
    /// Accept mail to an address again
    Enable(AddressOf),
}

#[derive(Args, Debug)]
pub struct AddressOf {
    #[command(flatten)]
    account: AccountArgument,
    /// The address
    address: String,
}

#[derive(Args, Debug)]
pub struct Forward {
    #[command(flatten)]
    account: AccountArgument,
    /// The destinations: usernames and addresses
    #[arg(required_unless_present_any = ["none", "on", "off"])]
    to: Vec<String>,
    /// Keep a copy in the mailbox
    #[arg(long)]
    keep_copy: bool,
    /// Stop forwarding, and remove the list
    #[arg(long, conflicts_with_all = ["to", "keep_copy"])]
    none: bool,
    /// Stop forwarding, and keep the list
    #[arg(long, conflicts_with_all = ["to", "keep_copy", "none"])]
    off: bool,
    /// Forward to the kept list again
    #[arg(long, conflicts_with_all = ["to", "keep_copy", "none", "off"])]
    on: bool,
}

#[derive(Args, Debug)]
pub struct Services {
    #[command(flatten)]
    account: AccountArgument,
    /// The services to enable
    #[arg(long, value_enum, value_delimiter = ',')]
    on: Vec<Service>,
    /// The services to disable
    #[arg(long, value_enum, value_delimiter = ',')]
    off: Vec<Service>,
}

#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
enum Service {
    /// Store mail
    Mailbox,
    /// Forward mail
    Forward,
    /// Distribute mail to the members
    Group,
    /// Send auto-replies
    AutoReply,
    /// Scan mail for spam
    Filter,
    /// Scan mail for viruses
    Antivirus,
    /// The permission `imap`
    Imap,
    /// The permission `pop3`
    Pop3,
    /// The permission `submission`
    Submission,
    /// The permission `webmail`
    Webmail,
    /// The permission `jmap`
    Jmap,
    /// The permission `dav`
    Dav,
    /// The permission `managesieve`
    Managesieve,
}

#[derive(Args, Debug)]
pub struct Members {
    #[command(flatten)]
    account: AccountArgument,
    /// The members to add: usernames and addresses. This switches the service `group` on
    #[arg(long, value_delimiter = ',', value_name = "MEMBER")]
    add: Vec<String>,
    /// The members to remove
    #[arg(long, value_delimiter = ',', value_name = "MEMBER")]
    remove: Vec<String>,
    /// Keep a copy in the group's own mailbox
    #[arg(long, value_name = "yes|no", value_parser = yes_or_no)]
    keep_copy: Option<bool>,
}

#[derive(Args, Debug)]
pub struct GroupPolicy {
    #[command(flatten)]
    account: AccountArgument,
    #[command(flatten)]
    policy: crate::alias::Policy,
}

impl GroupPolicy {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        const POLICY: [crate::output::Column<wire::GroupPolicy>; 3] = [
            ("writers", |v| v.writers.to_string()),
            ("allowed senders", |v| joined(&v.allowed_senders)),
            ("members send as", |v| crate::output::yes_no(v.members_send_as)),
        ];
        let account = self.account.account;
        let update = self.policy.update();
        let policy = if update == wire::GroupPolicyUpdate::default() {
            client.call(&op::ShowGroupPolicy { account })?
        } else {
            client.send(&op::ChangeGroupPolicy { account }, &update)?
        };
        context.output.fields(&policy, &POLICY)
    }
}

impl AddressCommand {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let (Self::Add(of) | Self::Remove(of) | Self::Disable(of) | Self::Enable(of)) = &self;
        let account = of.account.account.clone();
        let address = of.address.clone();
        let update = |enabled| wire::AddressUpdate { enabled };
        let (details, what) = match &self {
            Self::Add(_) => (client.call(&op::AddAddress { account, address })?, "added"),
            Self::Remove(_) => (client.call(&op::RemoveAddress { account, address })?, "removed"),
            Self::Disable(_) => {
                (client.send(&op::EnableAddress { account, address }, &update(false))?, "disabled")
            }
            Self::Enable(_) => {
                (client.send(&op::EnableAddress { account, address }, &update(true))?, "enabled")
            }
        };
        context.output.done(&details, &format!("{}: address {} {what}", details.account.username, of.address))
    }
}

impl Forward {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let account = self.account.account;
        if self.none {
            let details = client.call(&op::RemoveForward { account })?;
            return context
                .output
                .done(&details, &format!("mail for {} is no longer forwarded", details.account.username));
        }
        let mut body = wire::Forward { to: self.to, keep_copy: self.keep_copy, enabled: !self.off };
        if self.on || self.off {
            let delivery = client.call(&op::ShowDelivery { account: account.clone() })?;
            body.to = delivery.forward.to;
            body.keep_copy = delivery.forward.keep_copy;
        }
        let details = client.send(&op::SetForward { account }, &body)?;
        if self.off {
            let sentence = format!("forwarding of {} is off; its list is kept", details.account.username);
            return context.output.done(&details, &sentence);
        }
        let username = &details.account.username;
        let to = joined(&details.account.forward_to);
        let copy = if body.keep_copy { ", and a copy is kept" } else { "" };
        let verb = if details.account.paused_forwards.is_some() { "has a forward" } else { "is forwarded" };
        context.output.done(&details, &format!("mail for {username} {verb} to {to}{copy}"))?;
        crate::leavers::mention_pause(context, &details.account)
    }
}

impl Services {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        if let Some(both) = self.off.iter().find(|service| self.on.contains(service)) {
            let name = optional(both.to_possible_value().as_ref().map(|value| value.get_name()));
            return Err(CliError::argument("--off", format!("{name} is also listed in --on")));
        }
        let state = |service| {
            let is_on = self.on.contains(&service);
            (is_on || self.off.contains(&service)).then_some(is_on)
        };
        let update = wire::ServicesUpdate {
            mailbox: state(Service::Mailbox),
            forward: state(Service::Forward),
            group: state(Service::Group),
            auto_reply: state(Service::AutoReply),
            filter: state(Service::Filter),
            antivirus: state(Service::Antivirus),
            imap: state(Service::Imap),
            pop3: state(Service::Pop3),
            submission: state(Service::Submission),
            webmail: state(Service::Webmail),
            jmap: state(Service::Jmap),
            dav: state(Service::Dav),
            managesieve: state(Service::Managesieve),
        };
        let details = client.send(&op::ChangeServices { account: self.account.account }, &update)?;
        context.output.fields(&details, &FIELDS)
    }
}

impl Members {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let update = wire::MembersUpdate {
            add: self.add,
            remove: self.remove,
            keep_copy: self.keep_copy,
            enable: None,
        };
        let account = self.account.account;
        let details = if update == wire::MembersUpdate::default() {
            client.call(&op::ShowAccount { account })?
        } else {
            client.send(&op::ChangeMembers { account }, &update)?
        };
        if context.output.is_json() {
            return print_json(&details.account.members);
        }
        details.account.members.iter().try_for_each(|member| context.output.line(member))
    }
}
