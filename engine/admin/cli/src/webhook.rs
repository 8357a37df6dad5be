//! `estafette webhook`: manages the endpoints to which events are sent.

use crate::lists::ListOptions;
use crate::output::{Column, joined, optional, timestamp};
use crate::{CliError, Context, units};
use clap::{Args, Subcommand};
use estafette_api_types as wire;
use estafette_api_types::operations as op;

#[derive(Debug, Subcommand)]
pub enum WebhookCommand {
    /// Create a webhook, and show its secret once
    Create {
        /// The https URL that gets a POST request for each event
        url: String,
        /// Send only the events of this reseller's customers, and let the reseller manage the webhook
        #[arg(long, value_name = "ACCOUNT")]
        reseller: Option<String>,
        #[command(flatten)]
        settings: Settings,
    },
    /// List the webhooks
    ///
    /// The sort keys are created, url and state.
    List(ListOptions),
    /// Show a webhook, its last error and the events that were given up
    Show {
        /// The ID of the webhook
        id: String,
    },
    /// Change a webhook; omitted options are unchanged
    Change {
        /// The ID of the webhook
        id: String,
        /// The new URL
        #[arg(long)]
        url: Option<String>,
        /// Send all types of events
        #[arg(long, conflicts_with = "event")]
        all_events: bool,
        #[command(flatten)]
        settings: Settings,
    },
    /// Stop sending; the events wait
    Pause {
        /// The ID of the webhook
        id: String,
    },
    /// Send again, and retry the failed events at once
    Resume {
        /// The ID of the webhook
        id: String,
    },
    /// Replace the secret, and show the new one once
    Rotate {
        /// The ID of the webhook
        id: String,
        /// How long the present secret signs as well, in days or with a unit [default: 1 day]
        #[arg(long, value_parser = units::lifetime, value_name = "DURATION")]
        overlap: Option<u64>,
        /// Stop signing with the present secret at once, as after a leak
        #[arg(long, conflicts_with = "overlap")]
        now: bool,
    },
    /// Send a test event
    ///
    /// The exit status is 1 unless the receiver accepts it.
    Test {
        /// The ID of the webhook
        id: String,
    },
    /// Delete a webhook; the events that wait for it are not sent
    Delete {
        /// The ID of the webhook
        id: String,
    },
}

#[derive(Args, Debug)]
pub struct Settings {
    /// What the webhook is used for
    #[arg(long)]
    description: Option<String>,
    /// Send only these types of events
    #[arg(long, value_enum, value_delimiter = ',', value_name = "TYPE")]
    event: Vec<wire::WebhookEventType>,
}

const COLUMNS: [Column<wire::Webhook>; 6] = [
    ("ID", |v| v.id.clone()),
    ("URL", |v| v.url.clone()),
    ("RESELLER", |v| optional(v.reseller.as_ref())),
    ("STATE", |v| v.state.to_string()),
    ("LAST DELIVERY (UTC)", |v| optional(v.last_delivery_ms.map(timestamp))),
    ("GIVEN UP", |v| v.given_up.to_string()),
];

const FIELDS: [Column<wire::Webhook>; 13] = [
    ("ID", |v| v.id.clone()),
    ("URL", |v| v.url.clone()),
    ("description", |v| v.description.clone()),
    ("reseller", |v| optional(v.reseller.as_ref())),
    ("events", |v| if v.events.is_empty() { "all".to_owned() } else { joined(&v.events) }),
    ("state", |v| v.state.to_string()),
    ("last delivery", |v| optional(v.last_delivery_ms.map(timestamp))),
    ("failing since", |v| optional(v.failing_since_ms.map(timestamp))),
    ("last error", |v| optional(v.last_error.as_ref())),
    ("events being retried", |v| v.retrying.to_string()),
    ("events given up", |v| v.given_up.to_string()),
    ("previous secret until", |v| optional(v.previous_secret_until_ms.map(timestamp))),
    ("created", |v| timestamp(v.created_ms)),
];

fn given_up(event: &wire::GivenUpEvent) -> String {
    let what =
        event.event_type.map_or("and later events, which expired with the audit log", |one| one.as_str());
    format!("given up: {} {} {what}", timestamp(event.time_ms), event.id)
}

fn show_secret(context: &Context, made: &wire::WebhookSecret) -> Result<(), CliError> {
    context.output.done(made, &format!("webhook {} has the secret {}", made.webhook.id, made.secret))
}

impl WebhookCommand {
    pub(super) fn run(self, context: &Context) -> Result<(), CliError> {
        let mut client = context.client()?;
        let enabled = |value| wire::WebhookUpdate { enabled: Some(value), ..Default::default() };
        let (id, update, verb) = match self {
            WebhookCommand::Create { url, reseller, settings: Settings { description, event } } => {
                let body = wire::NewWebhook { url, description, events: Some(event), reseller };
                return show_secret(context, &client.send(&op::CreateWebhook {}, &body)?);
            }
            WebhookCommand::List(options) => {
                let webhooks = client.list(&op::ListWebhooks {}, options.query(None))?;
                return context.output.list(&webhooks, &COLUMNS);
            }
            WebhookCommand::Show { id } => {
                let webhook = client.call(&op::ShowWebhook { id })?;
                context.output.fields(&webhook, &FIELDS)?;
                return context
                    .output
                    .lines(&webhook.recently_given_up.iter().map(given_up).collect::<Vec<_>>());
            }
            WebhookCommand::Rotate { id, overlap, now } => {
                let body = wire::WebhookRotation { overlap_ms: if now { Some(0) } else { overlap } };
                return show_secret(context, &client.send(&op::RotateWebhookSecret { id }, &body)?);
            }
            WebhookCommand::Test { id } => {
                let result = client.call(&op::TestWebhook { id })?;
                return match &result.error {
                    None => context.output.done(&result, "the receiver accepted the test event"),
                    Some(error) => Err(CliError::Refused {
                        code: "webhook-test-failed".to_owned(),
                        message: format!("the test event was not accepted: {error}"),
                    }),
                };
            }
            WebhookCommand::Delete { id } => {
                let response = client.call(&op::DeleteWebhook { id: id.clone() })?;
                return context.output.done(&response, &format!("webhook {id} deleted"));
            }
            WebhookCommand::Change { id, url, all_events, settings: Settings { description, event } } => {
                let events = (all_events || !event.is_empty()).then_some(event);
                (id, wire::WebhookUpdate { url, description, events, enabled: None }, "changed")
            }
            WebhookCommand::Pause { id } => (id, enabled(false), "paused"),
            WebhookCommand::Resume { id } => (id, enabled(true), "resumed"),
        };
        let webhook = client.send(&op::ChangeWebhook { id: id.clone() }, &update)?;
        context.output.done(&webhook, &format!("webhook {id} {verb}; its state is {}", webhook.state))
    }
}
