//! Webhooks: the endpoints, their events, and how far each has been served (decision 132).
//!
//! The audit log is the queue. An entry holds the [`Event`]s of its change, and each endpoint has a
//! cursor into the log. `estafette-webhooks` does the sending.
//!
//! Invariants:
//! - An event is written by the command that causes it, so no disconnect or failover loses it.
//! - The webhook of a reseller stays that reseller's, and ends with the purge of its account.
//! - Without a webhook, no event is derived or stored.

mod changes;
mod decide;
mod event;
mod quota;

pub use event::{Event, EventObject, EventPage, EventPosition, LoggedEvent, events};
#[cfg(test)]
pub(crate) use quota::QuotaLevel;
pub(crate) use quota::QuotaState;

use crate::model::Role;
use crate::seal::Sealed;
use crate::store::references::{IdMap, required};
use crate::store::tables::Directory;
pub use estafette_model::{GivenUpEvent, WebhookEventType, WebhookState};
use estafette_record::{Decode, Encode};
use estafette_types::AccountId;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// An endpoint to which events are sent. Times are in milliseconds since the Unix epoch.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Webhook {
    /// A random ID, which the proposer chooses.
    #[n(0)] pub id: String,
    /// The reseller to whose customers the events are limited; `None` for the provider.
    #[n(1)] pub reseller: Option<AccountId>,
    /// An `https` URL, which the proposer has checked.
    #[n(2)] pub url: String,
    /// A free-text description.
    #[n(3)] pub description: String,
    /// The types of events to send; empty for all.
    #[n(4)] pub events: BTreeSet<WebhookEventType>,
    /// False while the webhook is paused.
    #[n(5)] pub enabled: bool,
    /// The key of the signatures; `None` after a restore from a backup.
    #[n(6)] pub secret: Option<Sealed>,
    /// The key before the last rotation, and the time until which it signs as well.
    #[n(7)] pub previous_secret: Option<(Sealed, u64)>,
    /// The time of the creation.
    #[n(8)] pub created_ms: u64,
    /// The sequence number of the audit entry of the last change, other than of `progress`.
    #[n(9)] pub revision: u64,
    /// The state of the delivery when the sender last recorded it.
    #[n(10)] pub progress: WebhookProgress,
}

/// How far a webhook has been served. Times are in milliseconds since the Unix epoch.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct WebhookProgress {
    /// The events before this position were delivered or given up, or are in `retries`.
    #[n(0)] pub cursor: EventPosition,
    /// The failed events that later ones may overtake.
    #[n(1)] pub retries: BTreeMap<EventPosition, WebhookEventType>,
    /// The time at which the receiver last accepted an event.
    #[n(2)] pub delivered_ms: Option<u64>,
    /// The time of the first of the present failures.
    #[n(3)] pub failing_since_ms: Option<u64>,
    /// The reason of the latest failure. It never quotes the response.
    #[n(4)] pub last_error: Option<String>,
    /// The number of events that were given up.
    #[n(5)] pub given_up: u64,
    /// The last few of them, oldest first.
    #[n(6)] pub recently_given_up: Vec<GivenUpEvent>,
}

/// The fields of a webhook to set. `None` leaves a field unchanged.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct WebhookFields {
    /// The new [`Webhook::url`].
    #[n(0)] pub url: Option<String>,
    /// The new [`Webhook::description`].
    #[n(1)] pub description: Option<String>,
    /// The new [`Webhook::events`].
    #[n(2)] pub events: Option<BTreeSet<WebhookEventType>>,
    /// The new [`Webhook::enabled`].
    #[n(3)] pub enabled: Option<bool>,
}

/// The argument of [`crate::Change::Webhook`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum WebhookChange {
    /// Creates a webhook, which gets the events of all later changes.
    #[n(0)] Create {
        /// An unused ID.
        #[n(0)] id: String,
        /// The owner, if that is not the provider.
        #[n(1)] reseller: Option<AccountId>,
        /// The settings. The URL is required.
        #[n(2)] fields: WebhookFields,
        /// The key of the signatures.
        #[n(3)] secret: Sealed,
    },
    /// Updates the webhook with this ID.
    #[n(1)] Update(#[n(0)] String, #[n(1)] WebhookFields),
    /// Replaces the secret.
    #[n(2)] Rotate {
        /// The webhook.
        #[n(0)] id: String,
        /// The new key.
        #[n(1)] secret: Sealed,
        /// How long the present key signs as well, in milliseconds.
        #[n(2)] overlap_ms: u64,
    },
    /// Deletes the webhook with this ID, and forgets its waiting events.
    #[n(3)] Delete(#[n(0)] String),
    /// Records how far the webhook with this ID has been served. Only the server may.
    #[n(4)] Progress(#[n(0)] String, #[n(1)] WebhookProgress),
    /// Reports that a mailbox, which uses so many bytes, is at another level. Only the server may.
    #[n(5)] QuotaLevel(#[n(0)] AccountId, #[n(1)] u64),
}

estafette_record::cluster_formats!(WebhookChange {
    FORMAT_FIRST: [Create, Update, Rotate, Delete, Progress, QuotaLevel],
});

impl WebhookChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            WebhookChange::Create { .. } => "webhook.create",
            WebhookChange::Update(..) | WebhookChange::Progress(..) => "webhook.change",
            WebhookChange::Rotate { .. } => "webhook.secret",
            WebhookChange::Delete(_) => "webhook.delete",
            WebhookChange::QuotaLevel(..) => "account.quota-level",
        }
    }

    /// Whether the change is left out of the audit log.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        matches!(self, WebhookChange::Progress(..))
    }
}

impl From<WebhookChange> for crate::Change {
    fn from(change: WebhookChange) -> crate::Change {
        crate::Change::Webhook(Box::new(change))
    }
}

impl Webhook {
    /// Whether the webhook has chosen a type of events.
    pub fn subscribes_to(&self, kind: WebhookEventType) -> bool {
        self.events.is_empty() || self.events.contains(&kind)
    }

    /// Whether an event is for this webhook.
    pub fn gets(&self, event: &Event) -> bool {
        self.subscribes_to(event.kind) && self.covers(event.reseller)
    }

    /// Whether the webhook may learn of a customer that has this reseller.
    fn covers(&self, reseller: Option<AccountId>) -> bool {
        self.reseller.is_none() || self.reseller == reseller
    }

    /// A webhook that lost its reseller would become the provider's, so it is dropped instead.
    pub(crate) fn translate(&mut self, ids: &dyn IdMap) -> bool {
        required(&mut self.reseller, ids)
    }
}

impl Directory {
    /// Looks up a webhook by ID.
    pub fn webhook(&self, id: &str) -> Option<&Arc<Webhook>> {
        self.webhooks.get(id)
    }

    /// All webhooks, in the order of their IDs.
    pub fn webhooks(&self) -> impl Iterator<Item = &Arc<Webhook>> {
        self.webhooks.values()
    }

    /// Whether the events of a webhook are sent and accepted.
    pub fn webhook_state(&self, webhook: &Webhook) -> WebhookState {
        if !webhook.enabled {
            WebhookState::Paused
        } else if webhook.reseller.is_some_and(|id| !self.may_own_webhooks(id)) {
            WebhookState::Suspended
        } else if webhook.secret.is_none() {
            WebhookState::NeedsSecret
        } else if webhook.progress.failing_since_ms.is_some() {
            WebhookState::Failing
        } else {
            WebhookState::Active
        }
    }

    /// The webhooks that need attention: their receivers fail, or they await a new secret.
    pub fn failing_webhooks(&self) -> impl Iterator<Item = &Arc<Webhook>> {
        self.webhooks().filter(|webhook| {
            matches!(self.webhook_state(webhook), WebhookState::Failing | WebhookState::NeedsSecret)
        })
    }

    /// Whether an account is a reseller that can log in.
    pub fn may_own_webhooks(&self, id: AccountId) -> bool {
        self.account(id)
            .is_some_and(|account| account.role == Role::Reseller && self.block(account).is_none())
    }

    /// The sequence number of the next audit entry, and the log time before which entries have expired.
    pub fn audit_bounds(&self) -> (u64, u64) {
        (self.counters.audit, self.counters.audit_from_ms)
    }

    /// Prepares the webhooks of a directory that comes from a backup. Their secrets may have been
    /// replaced since, and their events delivered, so both are forgotten. It works outside any log, and
    /// returns the IDs of the webhooks. `now_ms` is in milliseconds since the Unix epoch.
    ///
    /// # Errors
    /// If a row cannot be written.
    pub fn reset_webhooks(
        &mut self,
        now_ms: u64,
        rows: &mut impl crate::Rows,
    ) -> Result<Vec<String>, crate::Error> {
        let cursor = EventPosition { time_ms: now_ms, sequence: self.counters.audit, index: 0 };
        for webhook in self.webhooks().map(|one| Webhook::clone(one)).collect::<Vec<_>>() {
            let progress = WebhookProgress { cursor, ..WebhookProgress::default() };
            self.put(Webhook { secret: None, previous_secret: None, progress, ..webhook }.into(), rows)?;
        }
        Ok(self.webhooks.keys().cloned().collect())
    }
}
