//! `estafette queue`: manages the delivery queue.
//!
//! Lists are printed page by page, so the memory does not depend on the length of the queue.

use crate::client::{Client, PAGE};
use crate::output::{Column, bytes, joined, optional, timestamp};
use crate::{CliError, Context, confirm};
use clap::{ArgGroup, Args, Subcommand};
use estafette_api_types::operations as op;
use estafette_api_types::{self as wire, QueueActionKind as Kind};
use std::collections::BTreeSet;

#[derive(Debug, Subcommand)]
pub enum QueueCommand {
    /// List the queued messages
    List {
        #[command(flatten)]
        conditions: Conditions,
        /// List only messages whose sender or recipients contain this text
        #[arg(long, default_value = "")]
        search: String,
        /// Sort by this key: arrival or next_attempt; by default the shards are listed in turn
        #[arg(long, value_name = "KEY")]
        sort: Option<String>,
        /// Sort in descending order
        #[arg(long)]
        reverse: bool,
    },
    /// Count the queued messages by destination and by sender
    Summary,
    /// List the destinations that are in use, slowed down or unreachable
    Destinations,
    /// End the automatic slow-down of a destination
    Resume {
        /// The name of the destination, as `queue destinations` lists it
        destination: String,
    },
    /// Show a queued message with the state of each recipient and the transcript of the last attempt
    Show {
        /// The queue ID of the 250 reply, or the ID of a queue entry
        id: String,
    },
    /// Keep messages in the queue until they are released; held messages do not expire
    Hold {
        #[command(flatten)]
        selection: Selection,
        /// The reason, which `queue show` prints
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Send held messages
    Release(Selection),
    /// Attempt delivery now
    Retry(Selection),
    /// Send messages to another server; with --destination, only for the recipients in that domain
    Reroute {
        #[command(flatten)]
        selection: Selection,
        /// The next hop; the default port is 25
        #[arg(long, value_name = "HOST[:PORT]", required_unless_present = "reset")]
        to: Option<String>,
        /// Use the normal route again
        #[arg(long, conflicts_with = "to")]
        reset: bool,
    },
    /// Return messages to their senders; with --destination, only for the recipients in that domain
    Bounce {
        #[command(flatten)]
        removal: Removal,
        /// The explanation in the DSN
        #[arg(long, default_value = "")]
        reason: String,
    },
    /// Delete messages without a DSN; with --destination, only for the recipients in that domain
    Delete(Removal),
    /// The former name of `delete` and `bounce`
    #[command(hide = true)]
    Cancel {
        /// The ID of the queue entry
        id: String,
        /// Send a DSN (bounce) to the sender
        #[arg(long)]
        bounce: bool,
    },
}

/// The conditions that a message must all meet.
#[derive(Args, Debug, Default)]
#[group(skip)]
pub struct Conditions {
    /// Select by queue ID, as in the 250 reply, or by the ID of a queue entry
    id: Option<String>,
    /// Select by envelope sender: an address, a domain, or <> for DSNs
    #[arg(long)]
    sender: Option<String>,
    /// Select by the account that submitted the message: a username or an address
    #[arg(long)]
    account: Option<String>,
    /// Select by the domain of a waiting recipient
    #[arg(long, value_name = "DOMAIN")]
    destination: Option<String>,
    /// Select held messages
    #[arg(long)]
    held: bool,
}

/// The messages that an action applies to.
#[derive(Args, Debug, Default)]
#[command(group = ArgGroup::new("selected").required(true).multiple(true).args(CONDITIONS).arg("all"))]
pub struct Selection {
    #[command(flatten)]
    conditions: Conditions,
    /// Select the whole queue
    #[arg(long, conflicts_with_all = CONDITIONS)]
    all: bool,
    /// Only count the selected messages
    #[arg(long)]
    dry_run: bool,
}

const CONDITIONS: [&str; 5] = ["id", "sender", "account", "destination", "held"];

/// The messages to remove from the queue.
#[derive(Args, Debug)]
pub struct Removal {
    #[command(flatten)]
    selection: Selection,
    /// Skip the confirmation, which every selection but an ID needs
    #[arg(long)]
    yes: bool,
}

const COLUMNS: [Column<wire::EntryInfo>; 7] = [
    ("ID", |v| v.id.clone()),
    ("SENDER", sender),
    ("RECIPIENTS", recipients),
    ("SIZE", |v| bytes(v.size)),
    ("QUEUED (UTC)", |v| timestamp(v.created_ms)),
    ("ATTEMPTS", |v| v.attempts.to_string()),
    ("NEXT (UTC)", |v| if v.hold.is_some() { "held".to_owned() } else { next_attempt(v.next_ms) }),
];

const FIELDS: [Column<wire::EntryInfo>; 9] = [
    ("queue ID", |v| v.queue_id.clone()),
    ("entry", |v| v.id.clone()),
    ("sender", sender),
    ("account", |v| v.username.clone().unwrap_or_else(|| optional(v.submitter))),
    ("size", |v| bytes(v.size)),
    ("queued (UTC)", |v| timestamp(v.created_ms)),
    ("attempts", |v| v.attempts.to_string()),
    ("next (UTC)", |v| optional(v.hold.is_none().then(|| next_attempt(v.next_ms)))),
    ("held (UTC)", |v| {
        optional(v.hold.as_ref().map(|hold| format!("{}: {}", timestamp(hold.since_ms), hold.reason)))
    }),
];

const RECIPIENTS: [Column<wire::RecipientInfo>; 6] = [
    ("RECIPIENT", |v| v.address.clone()),
    ("STATE", |v| v.state.clone()),
    ("REROUTED TO", |v| optional(v.route.as_ref())),
    ("LAST ATTEMPT (UTC)", |v| optional(v.last_attempt_ms.map(timestamp))),
    ("CLASS", |v| optional(v.class.as_ref())),
    ("REPLY", |v| optional(v.last_reply.as_ref())),
];

fn sender(entry: &wire::EntryInfo) -> String {
    if entry.sender.is_empty() { "<>".to_owned() } else { entry.sender.clone() }
}

fn next_attempt(time_ms: u64) -> String {
    if time_ms == 0 { "now".to_owned() } else { timestamp(time_ms) }
}

fn recipients(entry: &wire::EntryInfo) -> String {
    let mut waiting = entry.recipients.iter().filter(|recipient| recipient.state == "waiting");
    let shown = optional(waiting.next().or(entry.recipients.first()).map(|recipient| &recipient.address));
    match waiting.count() {
        0 => shown,
        count => format!("{shown} and {count} more"),
    }
}

/// Renders a number of queue entries.
pub(crate) fn messages(count: u64) -> String {
    format!("{count} message{}", if count == 1 { "" } else { "s" })
}

/// Fails if a result lacks some shards.
pub(crate) fn require_all_shards(missing: impl IntoIterator<Item = u32>) -> Result<(), CliError> {
    let missing: BTreeSet<u32> = missing.into_iter().collect();
    if missing.is_empty() { Ok(()) } else { Err(CliError::MissingShards { shards: joined(missing) }) }
}

impl QueueCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let client = &mut context.client()?;
        let (action, is_confirmed) = match self {
            QueueCommand::List { conditions, search, sort, reverse } => {
                let order = reverse.then_some(wire::Order::Desc);
                let query = wire::QueueQuery { search, sort, order, ..wire::QueueQuery::default() };
                return list(context, client, conditions, query);
            }
            QueueCommand::Summary => return crate::activity::queue(context, client),
            QueueCommand::Destinations => return crate::shaping::list(context),
            QueueCommand::Resume { destination } => {
                return crate::shaping::resume(context, &destination);
            }
            QueueCommand::Show { id } => return show(context, client, id),
            QueueCommand::Hold { selection, reason } => {
                (wire::QueueAction { reason, ..selection.action(Kind::Hold) }, true)
            }
            QueueCommand::Release(selection) => (selection.action(Kind::Release), true),
            QueueCommand::Retry(selection) => (selection.action(Kind::Retry), true),
            QueueCommand::Reroute { selection, to, .. } => {
                (wire::QueueAction { host: to, ..selection.action(Kind::Reroute) }, true)
            }
            QueueCommand::Bounce { removal, reason } => {
                (wire::QueueAction { reason, ..removal.selection.action(Kind::Bounce) }, removal.yes)
            }
            QueueCommand::Delete(removal) => (removal.selection.action(Kind::Delete), removal.yes),
            QueueCommand::Cancel { id, bounce } => {
                let action = wire::QueueAction::new(if bounce { Kind::Bounce } else { Kind::Delete });
                (wire::QueueAction { id: Some(id), ..action }, true)
            }
        };
        if !is_confirmed && !action.dry_run && action.id.is_none() {
            let counted = perform(client, wire::QueueAction { dry_run: true, ..action.clone() })?;
            if counted.matched == 0 {
                return report(context, &action, counted);
            }
            confirm::ask(&format!("{} would be {}", messages(counted.matched), participle(action.action)))?;
        }
        report(context, &action, perform(client, action.clone())?)
    }
}

impl Selection {
    fn action(self, kind: Kind) -> wire::QueueAction {
        let Selection { conditions: Conditions { id, sender, account, destination, held }, all, dry_run } =
            self;
        let held = held.then_some(true);
        wire::QueueAction {
            id,
            sender,
            account,
            destination,
            held,
            all,
            dry_run,
            ..wire::QueueAction::new(kind)
        }
    }
}

fn participle(kind: Kind) -> &'static str {
    match kind {
        Kind::Hold => "held",
        Kind::Release => "released",
        Kind::Retry => "scheduled for immediate delivery",
        Kind::Reroute => "rerouted",
        Kind::Bounce => "bounced",
        Kind::Delete => "deleted",
    }
}

/// Repeats an action until it has covered the queue, and sums the results.
fn perform(client: &mut Client, mut action: wire::QueueAction) -> Result<wire::QueueActionResult, CliError> {
    let mut sum = wire::QueueActionResult::default();
    loop {
        let part = client.send(&op::ActOnQueue {}, &action)?;
        sum.matched += part.matched;
        sum.changed += part.changed;
        sum.skipped += part.skipped;
        sum.missing_shards.extend(part.missing_shards);
        action.after = part.next;
        if action.after.is_none() {
            return Ok(sum);
        }
    }
}

fn report(
    context: &Context,
    action: &wire::QueueAction,
    result: wire::QueueActionResult,
) -> Result<(), CliError> {
    let done = match action.dry_run {
        true => format!("{} would be", messages(result.matched.saturating_sub(result.skipped))),
        false => messages(result.changed),
    };
    let why = match action.action {
        Kind::Hold => "already held",
        Kind::Release => "not held, or held with the account; see `estafette sender release`",
        Kind::Retry => "held; see `estafette queue release`",
        Kind::Reroute | Kind::Bounce | Kind::Delete => "journal reports",
    };
    let skipped = optional((result.skipped > 0).then(|| format!("; {} skipped ({why})", result.skipped)));
    context.output.done(&result, &format!("{done} {}{skipped}", participle(action.action)))?;
    require_all_shards(result.missing_shards)?;
    let is_removal = matches!(action.action, Kind::Reroute | Kind::Bounce | Kind::Delete);
    if is_removal && result.skipped > 0 && !action.dry_run { Err(CliError::ReportsSkipped) } else { Ok(()) }
}

fn list(
    context: &Context,
    client: &mut Client,
    conditions: Conditions,
    query: wire::QueueQuery,
) -> Result<(), CliError> {
    let Conditions { id, sender, account, destination, held } = conditions;
    let held = held.then_some(true);
    let limit = Some(PAGE);
    let mut query = wire::QueueQuery { id, sender, account, destination, held, limit, ..query };
    let mut pages = context.output.pages(&COLUMNS);
    let mut missing = Vec::new();
    let mut count = 0;
    let mut held = 0;
    let mut size = 0;
    loop {
        let page = client.query(&op::ListQueue {}, &query)?;
        pages.print(&page.items)?;
        count += page.items.len() as u64;
        held += page.items.iter().filter(|entry| entry.hold.is_some()).count();
        size += page.items.iter().map(|entry| entry.size).sum::<u64>();
        missing.extend(page.missing_shards);
        query.after = page.next;
        if query.after.is_none() {
            break;
        }
    }
    pages.finish()?;
    context.output.line(&format!("{}, {held} held, {}", messages(count), bytes(size)))?;
    require_all_shards(missing)
}

fn show(context: &Context, client: &mut Client, id: String) -> Result<(), CliError> {
    let output = context.output;
    let entry = client.call(&op::ShowQueueEntry { id: id.clone() })?;
    output.fields(&entry, &FIELDS)?;
    if output.is_json() {
        return Ok(());
    }
    output.line("")?;
    output.list(&entry.recipients, &RECIPIENTS)?;
    for wire::Transcript { destination, time_ms, text } in &entry.transcripts {
        output.line("")?;
        output.line(&format!("Last attempt for {destination}, {} UTC:", timestamp(*time_ms)))?;
        text.lines().try_for_each(|line| output.line(&format!("  {line}")))?;
    }
    if id.contains('-') {
        return Ok(());
    }
    let query = wire::QueueQuery { id: Some(id), ..wire::QueueQuery::default() };
    let all = client.query(&op::ListQueue {}, &query)?;
    let others = joined(all.items.iter().map(|other| &other.id).filter(|other| **other != entry.id));
    if !others.is_empty() {
        output.line("")?;
        output.line(&format!("Further recipients of this message are in the entries {others}"))?;
    }
    Ok(())
}
