//! `estafette sender`, `domain sending` and `customer sending`: sending limits, their use, and holds.

use crate::account::AccountArgument;
use crate::client::Client;
use crate::output::{Column, bytes, limit, optional, timestamp};
use crate::queue::{messages, require_all_shards};
use crate::{CliError, Context, confirm, units};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;
use std::collections::BTreeMap;

#[derive(Debug, Subcommand)]
pub enum SenderCommand {
    /// List the held accounts, and the busiest senders of the last 24 hours
    List {
        /// List only the accounts of this domain
        #[arg(long)]
        domain: Option<String>,
        /// List only held accounts
        #[arg(long)]
        held: bool,
        /// The maximum number of accounts
        #[arg(long, default_value = "50")]
        limit: usize,
    },
    /// Show the limits of an account, their use, its scheduled mail, and the reason for a hold
    Show(AccountArgument),
    /// List the rates of bounces and complaints
    Rates {
        /// What to sum by
        #[arg(long, value_enum, default_value = "customer")]
        by: wire::RateGrouping,
        /// The number of days including today, up to 30
        #[arg(long, default_value = "7")]
        days: u32,
        /// The maximum number of rows
        #[arg(long, default_value = "50")]
        limit: usize,
    },
    /// Change the limits of an account; omitted options are unchanged
    Limit {
        #[command(flatten)]
        account: AccountArgument,
        #[command(flatten)]
        rates: Rates,
    },
    /// Keep the account's mail to other servers in the queue, including what is queued already
    Hold {
        #[command(flatten)]
        account: AccountArgument,
        /// The reason, for other operators
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Send a mailing that is held only for its number of new recipients; detection continues
    Confirm(AccountArgument),
    /// End the hold on an account, and send its held mail, including scheduled mail from a backup
    Release(AccountArgument),
    /// Delete the scheduled and queued mail of a held account, and reset its counts; the hold stays
    Purge {
        #[command(flatten)]
        account: AccountArgument,
        /// Skip the confirmation
        #[arg(long)]
        yes: bool,
    },
}

/// The limits on mail to other servers.
#[derive(Args, Debug)]
pub struct Rates {
    /// Messages in an hour: a number, 'default' or 'unlimited'
    #[arg(long, value_name = "LIMIT", value_parser = count)]
    messages_per_hour: Option<wire::LimitValue>,
    /// Messages in 24 hours
    #[arg(long, value_name = "LIMIT", value_parser = count)]
    messages_per_day: Option<wire::LimitValue>,
    /// Recipients in an hour
    #[arg(long, value_name = "LIMIT", value_parser = count)]
    recipients_per_hour: Option<wire::LimitValue>,
    /// Recipients in 24 hours
    #[arg(long, value_name = "LIMIT", value_parser = count)]
    recipients_per_day: Option<wire::LimitValue>,
    /// First-time recipients in an hour
    #[arg(long, value_name = "LIMIT", value_parser = count)]
    new_recipients_per_hour: Option<wire::LimitValue>,
    /// First-time recipients in 24 hours
    #[arg(long, value_name = "LIMIT", value_parser = count)]
    new_recipients_per_day: Option<wire::LimitValue>,
    /// Recipients of forwards and automatic mail in an hour
    #[arg(long, value_name = "LIMIT", value_parser = count)]
    forwarded_recipients_per_hour: Option<wire::LimitValue>,
    /// Recipients of forwards and automatic mail in 24 hours
    #[arg(long, value_name = "LIMIT", value_parser = count)]
    forwarded_recipients_per_day: Option<wire::LimitValue>,
}

#[derive(Args, Debug)]
pub struct CustomerSending {
    /// The name of the customer
    name: String,
    /// Send all its mail from this source address pool, including forwards and queued mail
    #[arg(long, value_name = "NAME")]
    pool: Option<String>,
    /// Use the pools of its domains again
    #[arg(long, conflicts_with = "pool")]
    no_pool: bool,
    #[command(flatten)]
    rates: Rates,
}

#[derive(Args, Debug)]
pub struct DomainSending {
    /// The name of the domain
    name: String,
    /// The default language of DSNs and service mail
    #[arg(long)]
    language: Option<String>,
    /// Send from this source address pool
    #[arg(long, value_name = "NAME")]
    pool: Option<String>,
    /// Send from the default pool
    #[arg(long, conflicts_with = "pool")]
    no_pool: bool,
    /// The mode of the domain's MTA-STS policy
    #[arg(long, value_name = "MODE", value_parser = ["none", "testing", "enforce"])]
    mta_sts: Option<String>,
    /// How long other servers may cache that policy: seconds, or a duration such as 7d
    #[arg(long, value_name = "DURATION", value_parser = seconds)]
    mta_sts_max_age: Option<u32>,
    /// The largest message to or from the domain: a size, or 'default'
    #[arg(long, value_name = "SIZE", value_parser = size)]
    max_message_size: Option<wire::LimitValue>,
    #[command(flatten)]
    rates: Rates,
}

fn limit_value(text: &str, number: impl Fn(&str) -> Result<u64, String>) -> Result<wire::LimitValue, String> {
    match text.to_ascii_lowercase().as_str() {
        "default" => Ok(wire::LimitValue::Named(wire::NamedLimit::Default)),
        "unlimited" => Ok(wire::LimitValue::Named(wire::NamedLimit::Unlimited)),
        _ => number(text).map(wire::LimitValue::Number),
    }
}

fn count(text: &str) -> Result<wire::LimitValue, String> {
    limit_value(text, |text| {
        text.parse().map_err(|_| "expected a number, 'default' or 'unlimited'".to_owned())
    })
}

fn size(text: &str) -> Result<wire::LimitValue, String> {
    limit_value(text, units::size)
}

fn seconds(text: &str) -> Result<u32, humantime::DurationError> {
    let with_unit =
        |_| humantime::parse_duration(text).map(|time| time.as_secs().try_into().unwrap_or(u32::MAX));
    text.parse().or_else(with_unit)
}

impl Rates {
    fn by_name(self, size: Option<wire::LimitValue>) -> BTreeMap<String, wire::LimitValue> {
        let all = [
            ("messages_per_hour", self.messages_per_hour),
            ("messages_per_day", self.messages_per_day),
            ("recipients_per_hour", self.recipients_per_hour),
            ("recipients_per_day", self.recipients_per_day),
            ("new_recipients_per_hour", self.new_recipients_per_hour),
            ("new_recipients_per_day", self.new_recipients_per_day),
            ("forwarded_recipients_per_hour", self.forwarded_recipients_per_hour),
            ("forwarded_recipients_per_day", self.forwarded_recipients_per_day),
            ("max_message_size", size),
        ];
        all.into_iter().filter_map(|(name, value)| Some((name.to_owned(), value?))).collect()
    }
}

const COLUMNS: [Column<wire::Sender>; 10] = [
    ("USERNAME", |v| v.username.clone()),
    ("ADDRESS", |v| optional(v.address.as_ref())),
    ("MESSAGES", |v| v.day.messages.to_string()),
    ("RECIPIENTS", |v| v.day.recipients.to_string()),
    ("NEW", |v| v.day.new_recipients.to_string()),
    ("BOUNCES", |v| v.day.bounces.to_string()),
    ("COMPLAINTS", |v| v.day.complaints.to_string()),
    ("SPAM", |v| v.day.spam_recipients.to_string()),
    ("FORWARDED", |v| v.day.forwarded_recipients.to_string()),
    ("HELD SINCE (UTC)", |v| optional(v.hold.as_ref().map(|hold| timestamp(hold.since_ms)))),
];

const FIELDS: [Column<wire::Sender>; 11] = [
    ("username", |v| v.username.clone()),
    ("address", |v| optional(v.address.as_ref())),
    ("outgoing mail", |v| match &v.hold {
        Some(hold) if hold.confirmable => "held until the mailing is confirmed".to_owned(),
        Some(_) => "held".to_owned(),
        None => "not held".to_owned(),
    }),
    ("held since (UTC)", |v| optional(v.hold.as_ref().map(|hold| timestamp(hold.since_ms)))),
    ("held by", |v| optional(v.hold.as_ref().map(holder))),
    ("reason", |v| optional(v.hold.as_ref().map(|hold| &hold.reason))),
    ("bounces", |v| format!("{} in the last hour, {} in 24 hours", v.hour.bounces, v.day.bounces)),
    ("complaints", |v| format!("{} about the mail of 24 hours", v.day.complaints)),
    ("spam", |v| format!("to {} new recipients in 24 hours", v.day.spam_recipients)),
    ("busiest day", |v| format!("{} new recipients", v.busiest_day)),
    ("scheduled messages", |v| optional(v.scheduled_count)),
];

const RATES: [Column<wire::SendingRate>; 6] = [
    ("NAME", |v| if v.name.is_empty() { "(others)".to_owned() } else { v.name.clone() }),
    ("RECIPIENTS", |v| v.recipients.to_string()),
    ("BOUNCES", |v| v.bounces.to_string()),
    ("BOUNCE RATE", |v| format!("{:.2}%", v.bounce_percent)),
    ("COMPLAINTS", |v| v.complaints.to_string()),
    ("COMPLAINT RATE", |v| format!("{:.2}%", v.complaint_percent)),
];

const SCHEDULED: [Column<wire::ScheduledMessage>; 5] = [
    ("SCHEDULED FOR (UTC)", |v| timestamp(v.send_ms)),
    ("STATE", |v| if v.held { "held" } else { "waiting" }.to_owned()),
    ("SENDER", |v| v.sender.clone()),
    ("RECIPIENTS", |v| v.recipient_count.to_string()),
    ("TO", |v| v.recipients.join(", ")),
];

const DOMAIN_FIELDS: [Column<wire::DomainSending>; 5] = [
    ("domain", |v| v.domain.clone()),
    ("DSN language", |v| v.language.clone()),
    ("pool", |v| match &v.customer_pool {
        Some(pool) => format!("{pool} (of the customer)"),
        None => v.pool.clone().unwrap_or_else(|| "(default)".to_owned()),
    }),
    ("MTA-STS", |v| format!("{}, max_age {}", v.mta_sts_mode, v.mta_sts_max_age_seconds)),
    ("last 7 days", |v| {
        format!(
            "{} recipients, {} bounces, {} complaints",
            v.week.recipients, v.week.bounces, v.week.complaints
        )
    }),
];

const LIMITS: [Column<wire::SendingLimit>; 4] = [
    ("LIMIT", |v| v.name.replace('_', "-")),
    ("USED", |v| optional(v.used)),
    (
        "ALLOWED",
        |v| if v.used.is_some() { limit(v.shared_limit.or(v.limit)) } else { limit(v.limit.map(bytes)) },
    ),
    ("SET BY", |v| if v.shared_limit.is_some() { "parent or customer".to_owned() } else { v.source.clone() }),
];

fn holder(hold: &wire::SendingHold) -> &str {
    if hold.by == "system" { "hijack detection" } else { &hold.by }
}

fn print_limits(context: &Context, limits: &[wire::SendingLimit], enforced: bool) -> Result<(), CliError> {
    if context.output.is_json() {
        return Ok(());
    }
    context.output.line("")?;
    context.output.list(limits, &LIMITS)?;
    if enforced {
        Ok(())
    } else {
        context.output.line("Rates are not limited, because limits.enabled is false.")
    }
}

fn print_sender(context: &Context, sender: &wire::Sender) -> Result<(), CliError> {
    context.output.fields(sender, &FIELDS)?;
    let scheduled = sender.scheduled.as_deref().unwrap_or_default();
    if !scheduled.is_empty() && !context.output.is_json() {
        context.output.line("")?;
        context.output.list(scheduled, &SCHEDULED)?;
    }
    print_limits(context, &sender.limits, sender.enforced)
}

impl SenderCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let (change, sentence) = match self {
            SenderCommand::List { domain, held, limit } => {
                let query = wire::SenderQuery { domain, held, limit: Some(limit) };
                let page = client.query(&op::ListSenders {}, &query)?;
                context.output.list(&page.items, &COLUMNS)?;
                return if page.more {
                    context.output.line("Further accounts follow; raise --limit.")
                } else {
                    Ok(())
                };
            }
            SenderCommand::Rates { by, days, limit } => {
                let query = wire::SendingRateQuery { by, days: Some(days), limit: Some(limit) };
                let page = client.query(&op::ListSendingRates {}, &query)?;
                context.output.list(&page.items, &RATES)?;
                return if page.more {
                    context.output.line("Further rows follow; raise --limit.")
                } else {
                    Ok(())
                };
            }
            SenderCommand::Show(AccountArgument { account }) => {
                return print_sender(context, &client.call(&op::ShowSender { account })?);
            }
            SenderCommand::Limit { account: AccountArgument { account }, rates } => {
                let update = wire::SenderUpdate { limits: rates.by_name(None) };
                return print_sender(context, &client.send(&op::ChangeSender { account }, &update)?);
            }
            SenderCommand::Hold { account: AccountArgument { account }, reason } => {
                let sentence = format!("outgoing mail of {account} is held");
                (client.send(&op::HoldSender { account }, &wire::NewHold { reason })?, sentence)
            }
            SenderCommand::Confirm(AccountArgument { account }) => {
                let body = wire::MailingConfirmation::default();
                let sentence = format!("the mailing of {account} is confirmed");
                (client.send(&op::ConfirmMailing { account }, &body)?, sentence)
            }
            SenderCommand::Release(AccountArgument { account }) => {
                let sentence = format!("outgoing mail of {account} is released");
                (client.call(&op::ReleaseSender { account })?, sentence)
            }
            SenderCommand::Purge { account, yes } => return purge(context, &mut client, &account, yes),
        };
        context.output.done(&change, &sentence)?;
        require_all_shards(change.missing_shards)
    }
}

fn purge(
    context: &Context,
    client: &mut Client,
    account: &AccountArgument,
    yes: bool,
) -> Result<(), CliError> {
    let wire::Sender { username, hold, .. } =
        client.call(&op::ShowSender { account: account.account.clone() })?;
    if !yes && hold.is_some() {
        confirm::ask(&format!("all scheduled and queued mail of {username} would be deleted"))?;
    }
    let query = wire::ConfirmQuery { confirm: username.clone() };
    let change = client.query(&op::PurgeSender { account: account.account.clone() }, &query)?;
    let deleted = messages(change.entries + change.scheduled);
    let sentence = format!("{deleted} deleted; the hold lasts until `estafette sender release {username}`");
    context.output.done(&change, &sentence)?;
    require_all_shards(change.missing_shards)
}

impl DomainSending {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        let domain = self.name;
        let update = wire::DomainSendingUpdate {
            language: self.language,
            pool: if self.no_pool { Some(None) } else { self.pool.map(Some) },
            mta_sts_mode: self.mta_sts,
            mta_sts_max_age_seconds: self.mta_sts_max_age,
            limits: self.rates.by_name(self.max_message_size),
        };
        let sending = match update == wire::DomainSendingUpdate::default() {
            true => client.call(&op::ShowDomainSending { domain })?,
            false => client.send(&op::ChangeDomainSending { domain }, &update)?,
        };
        context.output.fields(&sending, &DOMAIN_FIELDS)?;
        print_limits(context, &sending.limits, sending.enforced)
    }
}

impl CustomerSending {
    pub(super) fn run(self, context: &Context, client: &mut Client) -> Result<(), CliError> {
        const FIELDS: [Column<wire::CustomerSending>; 2] = [
            ("customer", |v| v.customer.clone()),
            ("pool", |v| v.pool.clone().unwrap_or_else(|| "(those of its domains)".to_owned())),
        ];
        let customer = self.name;
        let pool = if self.no_pool { Some(None) } else { self.pool.map(Some) };
        let update = wire::CustomerSendingUpdate { limits: self.rates.by_name(None), pool };
        let sending = if update == wire::CustomerSendingUpdate::default() {
            client.call(&op::ShowCustomerSending { customer })?
        } else {
            client.send(&op::ChangeCustomerSending { customer }, &update)?
        };
        context.output.fields(&sending, &FIELDS)?;
        print_limits(context, &sending.limits, sending.enforced)
    }
}
