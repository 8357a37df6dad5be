//! The event source (RFC 8620 §7.3).
//!
//! A stream ends when the account leaves the node, and after [`STREAM_LIFETIME`]. The ID of an event is
//! a digest of the states, so a client that reconnects with it learns at once if it has missed one. A
//! stream also reports the accounts that are shared with the user.

use super::parameter;
use crate::error::{OrFail, problem};
use crate::shared::SharedStates;
use crate::states::{self, States};
use crate::{Jmap, User};
use axum::body::Body;
use axum::http::header;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use estafette_jmap::{Error, Id, Problem};
use estafette_mailbox::AccountRef;
use estafette_mailstore::{AccountWatch, MailStore};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep_until};

/// The longest life of a stream. It frees the connection of a client that has vanished.
const STREAM_LIFETIME: Duration = Duration::from_secs(3600);
/// The longest interval between pings, in seconds.
const PING_MAX_SECONDS: u64 = 900;
/// The interval at which the states that live in the directory are compared.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

struct Events {
    mail: Arc<MailStore>,
    at: AccountRef,
    watch: AccountWatch,
    /// The value of the parameter `types`.
    types: String,
    closes_after_state: bool,
    ping: Option<Duration>,
    /// The states that the client is known to have.
    sent: States,
    shared: SharedStates,
    end: Instant,
}

fn event_id(states: &States, shared: &SharedStates) -> String {
    format!("{:x}", crate::digest(&format!("{states:?}{}", shared.summary())))
}

impl Events {
    fn states(&self) -> Result<States, Error> {
        let view = self.mail.account_view(self.at).or_fail()?;
        let all = states::of_account(&self.mail, &view).into_iter();
        Ok(all
            .filter(|(name, _)| self.types.split(',').any(|wanted| wanted == "*" || wanted == *name))
            .collect())
    }

    /// Waits for the next event; `None` ends the stream.
    async fn next(&mut self) -> Option<String> {
        let ping_at = self.ping.map(|interval| Instant::now() + interval);
        while Instant::now() < self.end {
            if self.mail.remote_location(self.at).is_some() || self.mail.peers().is_partitioned() {
                return None;
            }
            let states = self.states().ok()?;
            let mut changed = states.clone();
            changed.retain(|name, state| self.sent.get(name) != Some(state));
            let mut accounts = self.shared.take_changes();
            if !changed.is_empty() {
                accounts.insert(Id::Account.of(self.at.account.0), json!(changed));
            }
            if !accounts.is_empty() {
                let data = json!({"@type": "StateChange", "changed": accounts});
                self.sent = states;
                if self.closes_after_state {
                    self.end = Instant::now();
                }
                let id = event_id(&self.sent, &self.shared);
                return Some(format!("event: state\nid: {id}\ndata: {data}\n\n"));
            }
            if let Some(interval) = self.ping.filter(|_| ping_at.is_some_and(|time| time <= Instant::now())) {
                return Some(format!("event: ping\ndata: {}\n\n", json!({"interval": interval.as_secs()})));
            }
            let poll_at = Instant::now() + POLL_INTERVAL;
            tokio::select! {
                _ = self.watch.changed() => {}
                _ = self.shared.changed() => {}
                () = sleep_until(ping_at.map_or(poll_at, |time| time.min(poll_at))) => {}
            }
        }
        None
    }
}

impl Jmap {
    pub(super) async fn events(
        self: &Arc<Self>,
        user: User,
        at: AccountRef,
        head: &Parts,
    ) -> Result<Response, Problem> {
        let closes_after_state = match parameter(&head.uri, "closeafter").as_deref() {
            Some("state") => true,
            Some("no") | None => false,
            Some(_) => return Err(Problem::http(400, "closeafter must be state or no")),
        };
        let ping = parameter(&head.uri, "ping").map_or(Ok(0), |text| text.parse::<u64>());
        let ping = ping.map_err(|_| Problem::http(400, "ping must be a number of seconds"))?;
        let types = parameter(&head.uri, "types").unwrap_or_else(|| "*".to_owned());
        let shared = SharedStates::start(self, user, types.clone()).await;
        let mut events = Events {
            mail: Arc::clone(&self.mail),
            at,
            watch: self.mail.watch_account(user.account),
            types,
            closes_after_state,
            ping: (ping > 0).then(|| Duration::from_secs(ping.min(PING_MAX_SECONDS))),
            sent: States::new(),
            shared,
            end: Instant::now() + STREAM_LIFETIME,
        };
        let states = events.states().map_err(problem)?;
        if head.headers.get("last-event-id").is_none_or(|id| *id == event_id(&states, &events.shared)) {
            events.sent = states;
            events.shared.take_changes();
        }
        let jmap = Arc::clone(self);
        let stream = futures_util::stream::unfold(events, move |mut events| {
            let executor = jmap.executor.clone();
            let claimant = jmap.mail.peers().claimant(user.account);
            let next = async move { events.next().await.map(|event| (Ok::<_, !>(event), events)) };
            async move { executor.run(claimant, Box::pin(next)).await.ok().flatten() }
        });
        let headers = [(header::CONTENT_TYPE, "text/event-stream"), (header::CACHE_CONTROL, "no-store")];
        // The last header stops nginx from buffering the stream.
        Ok((headers, [("x-accel-buffering", "no")], Body::from_stream(stream)).into_response())
    }
}
