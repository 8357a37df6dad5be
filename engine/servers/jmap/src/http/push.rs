//! The event source (RFC 8620 §7.3).
//!
//! A stream ends when the account leaves the node, and after [`STREAM_LIFETIME`]. The ID of an event is
//! a digest of the states, so a client that reconnects with it learns at once if it has missed one.

use super::parameter;
use crate::error::{OrFail, problem};
use crate::{Jmap, User, identity, quota, submission, vacation};
use axum::body::Body;
use axum::http::header;
use axum::http::request::Parts;
use axum::response::{IntoResponse, Response};
use estafette_jmap::{Error, Id, Problem};
use estafette_mailbox::{AccountRef, DataType};
use estafette_mailstore::{AccountWatch, MailStore};
use serde_json::json;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, timeout_at};

/// The longest life of a stream. It frees the connection of a client that has vanished.
const STREAM_LIFETIME: Duration = Duration::from_secs(3600);
/// The longest interval between pings, in seconds.
const PING_MAX_SECONDS: u64 = 900;
/// The interval at which the states that live in the directory are compared.
const POLL_INTERVAL: Duration = Duration::from_secs(5);

type States = BTreeMap<&'static str, String>;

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
    end: Instant,
}

fn event_id(states: &States) -> String {
    format!("{:x}", crate::digest(&format!("{states:?}")))
}

impl Events {
    fn states(&self) -> Result<States, Error> {
        let view = self.mail.account_view(self.at).or_fail()?;
        let logged = [
            ("Mailbox", DataType::Mailbox),
            ("Thread", DataType::Thread),
            ("Email", DataType::Email),
            ("Snooze", crate::snooze::SNOOZES),
            ("EmailDelivery", DataType::Delivery),
            ("EmailSubmission", submission::SUBMISSIONS),
        ];
        let derived = [
            ("Identity", identity::state(&self.mail, &view)),
            ("VacationResponse", vacation::state(&self.mail, self.at.account)),
            ("Quota", quota::state(&self.mail, &view)),
            ("MailSettings", crate::settings::state(&self.mail, self.at.account)),
        ];
        let all =
            logged.into_iter().map(|(name, of)| (name, view.states().of(of).to_string())).chain(derived);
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
            if !changed.is_empty() {
                let data =
                    json!({"@type": "StateChange", "changed": {Id::Account.of(self.at.account.0): changed}});
                self.sent = states;
                if self.closes_after_state {
                    self.end = Instant::now();
                }
                return Some(format!("event: state\nid: {}\ndata: {data}\n\n", event_id(&self.sent)));
            }
            if let Some(interval) = self.ping.filter(|_| ping_at.is_some_and(|time| time <= Instant::now())) {
                return Some(format!("event: ping\ndata: {}\n\n", json!({"interval": interval.as_secs()})));
            }
            let poll_at = Instant::now() + POLL_INTERVAL;
            let _ = timeout_at(ping_at.map_or(poll_at, |time| time.min(poll_at)), self.watch.changed()).await;
        }
        None
    }
}

impl Jmap {
    pub(super) fn events(&self, user: User, at: AccountRef, head: &Parts) -> Result<Response, Problem> {
        let closes_after_state = match parameter(&head.uri, "closeafter").as_deref() {
            Some("state") => true,
            Some("no") | None => false,
            Some(_) => return Err(Problem::http(400, "closeafter must be state or no")),
        };
        let ping = parameter(&head.uri, "ping").map_or(Ok(0), |text| text.parse::<u64>());
        let ping = ping.map_err(|_| Problem::http(400, "ping must be a number of seconds"))?;
        let mut events = Events {
            mail: Arc::clone(&self.mail),
            at,
            watch: self.mail.watch_account(user.account),
            types: parameter(&head.uri, "types").unwrap_or_else(|| "*".to_owned()),
            closes_after_state,
            ping: (ping > 0).then(|| Duration::from_secs(ping.min(PING_MAX_SECONDS))),
            sent: States::new(),
            end: Instant::now() + STREAM_LIFETIME,
        };
        let states = events.states().map_err(problem)?;
        if head.headers.get("last-event-id").is_none_or(|id| *id == event_id(&states)) {
            events.sent = states;
        }
        let stream = futures_util::stream::unfold(events, |mut events| async move {
            events.next().await.map(|event| (Ok::<_, Infallible>(event), events))
        });
        let headers = [(header::CONTENT_TYPE, "text/event-stream"), (header::CACHE_CONTROL, "no-store")];
        // The last header stops nginx from buffering the stream.
        Ok((headers, [("x-accel-buffering", "no")], Body::from_stream(stream)).into_response())
    }
}
