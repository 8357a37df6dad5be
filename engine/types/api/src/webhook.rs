//! Webhooks: `/webhooks`. The guide describes the requests that their receivers get.

use crate::{GivenUpEvent, WebhookEventType, WebhookState};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// An endpoint to which events are sent. Times are in milliseconds since the Unix epoch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Webhook {
    /// The ID of the webhook.
    pub id: String,
    /// The URL that gets a POST request for each event.
    pub url: String,
    /// A free-text description.
    pub description: String,
    /// The reseller to whose customers the events are limited; `null` for the provider's webhook.
    pub reseller: Option<String>,
    /// The types of events to send. An empty list stands for all, including future ones.
    pub events: Vec<WebhookEventType>,
    /// False while the webhook is paused.
    pub enabled: bool,
    /// Whether events are sent and accepted.
    pub state: WebhookState,
    /// The time of the first of the present failures.
    pub failing_since_ms: Option<u64>,
    /// The reason of the latest failure, in English. It stays after a recovery.
    pub last_error: Option<String>,
    /// The time at which the receiver last accepted an event.
    pub last_delivery_ms: Option<u64>,
    /// The number of failed events that later ones have overtaken, and that are still retried.
    pub retrying: usize,
    /// The number of events that were given up.
    pub given_up: u64,
    /// The last 20 of them, oldest first.
    pub recently_given_up: Vec<GivenUpEvent>,
    /// The time until which requests are also signed with the previous secret.
    pub previous_secret_until_ms: Option<u64>,
    /// The time of the creation.
    pub created_ms: u64,
}

/// The body of `POST /webhooks`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewWebhook {
    /// An `https` URL without credentials.
    pub url: String,
    /// A free-text description.
    pub description: Option<String>,
    /// The types of events to send. The default is all.
    pub events: Option<Vec<WebhookEventType>>,
    /// For operators: the username or address of the reseller that is to own the webhook.
    pub reseller: Option<String>,
}

/// The body of `PATCH /webhooks/{id}`. Omitted fields are unchanged.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WebhookUpdate {
    /// An `https` URL without credentials.
    pub url: Option<String>,
    /// A free-text description.
    pub description: Option<String>,
    /// The types of events to send. An empty list stands for all.
    pub events: Option<Vec<WebhookEventType>>,
    /// False pauses the webhook.
    pub enabled: Option<bool>,
}

/// The body of `POST /webhooks/{id}/secret`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct WebhookRotation {
    /// How long the present secret signs as well, in milliseconds: one day by default, and at most 30.
    pub overlap_ms: Option<u64>,
}

/// A webhook with its new secret, which is shown only once.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct WebhookSecret {
    /// The webhook.
    pub webhook: Webhook,
    /// The key of the signatures: `whsec_` and 32 bytes in Base64.
    pub secret: String,
}

/// The result of sending a test event.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct WebhookTest {
    /// Why the event was not accepted, in English; `null` if it was.
    pub error: Option<String>,
}
