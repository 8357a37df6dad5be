//! The turns of one webhook's sender: it reads events, sends one at a time, and saves its progress.

use crate::request::{self, Outcome};
use crate::schedule::Schedule;
use crate::{Error, Services, is_served};
use estafette_directory::{
    Event, EventPage, EventPosition, LoggedEvent, StoreRows, Webhook, WebhookChange, WebhookFields, events,
};
use estafette_storage::now_ms;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The most events that one turn reads.
const PAGE_EVENTS: usize = 200;
/// The time after which a turn begins no further attempt, so that the progress is saved.
const TURN_MAX: Duration = Duration::from_secs(2);

pub(crate) struct Sender {
    pub(crate) id: String,
    /// The [`Webhook::revision`] for which the schedule holds.
    pub(crate) revision: u64,
    url: String,
    schedule: Schedule,
    /// Whether the receiver has answered 410, and the webhook has yet to be paused.
    is_gone: bool,
}

impl Sender {
    pub(crate) fn new(webhook: &Webhook) -> Sender {
        let id = webhook.id.clone();
        let url = webhook.url.clone();
        let schedule = Schedule::new(&webhook.progress);
        Sender { id, revision: webhook.revision, url, schedule, is_gone: false }
    }

    /// Adopts a change of the webhook.
    pub(crate) fn follow(&mut self, webhook: &Webhook) {
        self.schedule.follow(webhook, self.url != webhook.url);
        self.url.clone_from(&webhook.url);
        self.revision = webhook.revision;
        self.is_gone = false;
    }

    /// Whether the cursor is well past the time of the log, which has then been set back.
    pub(crate) fn is_past(&self, log_ms: u64) -> bool {
        const MARGIN_MS: u64 = 60_000;
        self.schedule.progress().cursor.time_ms > log_ms.saturating_add(MARGIN_MS)
    }

    /// Whether a turn is due, given the sequence number of the next audit entry.
    pub(crate) fn has_work(&self, next_sequence: u64, now_ms: u64) -> bool {
        let schedule = &self.schedule;
        let has_new = schedule.progress().cursor.sequence < next_sequence && schedule.has_room(now_ms);
        let may_send = !schedule.is_paused(now_ms) && (has_new || !schedule.due_retries(now_ms).is_empty());
        may_send || schedule.needs_saving(now_ms)
    }

    pub(crate) async fn take_turn(&mut self, services: &Services) -> Result<(), Error> {
        self.schedule.time_in_doubt = services.peers.confirmed_time_ms().is_none();
        let given_up = self.schedule.progress().given_up;
        let sent = self.send_due(services).await;
        let progress = self.schedule.progress();
        if progress.given_up > given_up {
            let events = progress.given_up - given_up;
            let error = progress.last_error.as_deref();
            tracing::warn!(webhook = %self.id, events, error, "webhook events given up");
        }
        // A webhook that was deleted during the turn has no progress.
        if services.peers.directory().read().webhook(&self.id).is_none() {
            return sent;
        }
        if self.is_gone || self.schedule.needs_saving(now_ms()) {
            let change = WebhookChange::Progress(self.id.clone(), self.schedule.progress().clone());
            services.peers.system_change(change.into()).await?;
            self.schedule.mark_saved(now_ms());
        }
        if std::mem::take(&mut self.is_gone) && self.webhook(services).is_some() {
            let fields = WebhookFields { enabled: Some(false), ..WebhookFields::default() };
            services.peers.system_change(WebhookChange::Update(self.id.clone(), fields).into()).await?;
        }
        sent
    }

    /// The webhook, unless it has changed or may no longer be served.
    fn webhook(&self, services: &Services) -> Option<Arc<Webhook>> {
        let directory = services.peers.directory().read();
        let current = directory.webhook(&self.id).filter(|webhook| webhook.revision == self.revision);
        current.filter(|webhook| is_served(&directory, webhook)).cloned()
    }

    async fn send_due(&mut self, services: &Services) -> Result<(), Error> {
        let Some(webhook) = self.webhook(services).filter(|_| !self.schedule.is_paused(now_ms())) else {
            return Ok(());
        };
        let deadline = Instant::now() + TURN_MAX;
        for (at, kind) in self.schedule.due_retries(now_ms()) {
            let page = read(services, &webhook, at, 1).await?;
            let Some(event) = page.events.first().filter(|event| event.position == at) else {
                self.schedule.give_up(at, Some(kind));
                continue;
            };
            if !self.attempt(services, event).await || Instant::now() >= deadline {
                return Ok(());
            }
        }
        let from = self.schedule.progress().cursor;
        let page = read(services, &webhook, from, PAGE_EVENTS).await?;
        let (_, expired_ms) = services.peers.directory().read().audit_bounds();
        if let Some(first) =
            page.first.filter(|first| from.time_ms < expired_ms && first.sequence > from.sequence)
        {
            self.schedule.give_up(from, None);
            self.schedule.advance(first);
        }
        for event in &page.events {
            if self.schedule.has_expired(event.position, now_ms()) {
                self.schedule.give_up(event.position, Some(event.event.kind));
            } else if !self.schedule.has_room(now_ms())
                || !self.attempt(services, event).await
                || Instant::now() >= deadline
            {
                return Ok(());
            }
        }
        self.schedule.advance(page.next);
        Ok(())
    }

    /// Sends an event, and returns whether the next one may follow.
    async fn attempt(&mut self, services: &Services, event: &LoggedEvent) -> bool {
        let Some(webhook) = self.webhook(services) else { return false };
        let id = event.position.id();
        let key = services.peers.directory().data_key();
        let body = request::body(&services.peers.directory().read(), &webhook, event);
        let outcome = request::send(&services.http, key, &webhook, &id, body).await;
        let (result, goes_on) = match &outcome {
            Outcome::Delivered => ("delivered", true),
            Outcome::Rejected(_) => ("rejected", true),
            Outcome::Unavailable(_) | Outcome::Gone(_) => ("unavailable", false),
        };
        metrics::counter!("estafette_webhook_attempts_total", "result" => result).increment(1);
        tracing::debug!(webhook = %self.id, event = %id, ?outcome, "webhook attempted");
        self.is_gone = matches!(outcome, Outcome::Gone(_));
        self.schedule.record(event.position, event.event.kind, outcome, now_ms());
        goes_on
    }
}

async fn read(
    services: &Services,
    webhook: &Arc<Webhook>,
    from: EventPosition,
    limit: usize,
) -> Result<EventPage, Error> {
    let store = services.store.clone();
    let webhook = Arc::clone(webhook);
    let work = move || events(&StoreRows(&store.view()), from, limit, &|event: &Event| webhook.gets(event));
    Ok(tokio::task::spawn_blocking(work).await??)
}
