//! Slow-downs: lower rates for the mail that a site has deferred for its reputation (decision 110).
//!
//! - A slow-down covers one [`Scope`] at one site. A deferral halves its rate, and [`STEP`]
//!   deliveries double it, until it ends.
//! - The results of messages that were on their way when the rate fell are ignored.
//! - One customer's deferrals lower the rate of other customers by one step at most. Further ones
//!   slow down their sender.
//! - Each change is announced to all nodes, and the last announcement wins.

use super::cluster::Request;
use super::{REPORTS_MAX, Shaper, ShapingSettings, SiteKey};
use crate::Source;
use crate::settings::ms;
use estafette_queue::Lane;
use estafette_record::{Decode, Encode};
use estafette_smtp::ReplyScope;
use estafette_types::{CustomerId, TimeSpan};
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;
use tokio::time::Instant;

/// The penalty of a deferral. A delivery takes 1 away.
const STEP: u32 = 4;
/// The penalty at the lowest rate.
const PENALTY_MAX: u32 = 7 * STEP;
/// The first penalty of a sender. It is higher because nobody else bears it.
const SENDER_PENALTY: u32 = 4 * STEP;

/// The mail that a slow-down covers, from the widest to the narrowest.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum Scope {
    /// All mail for the site.
    #[n(0)] Provider,
    /// The mail from this address, or from the default address of the node with this name.
    #[n(1)] Source(#[n(0)] String),
    /// The mail whose envelope sender is in this domain, or is `<>`.
    #[n(2)] Sender(#[n(0)] String),
    /// The mail that this domain forwards. Strangers write it, so it must not delay the domain's own.
    #[n(3)] Forwarder(#[n(0)] String),
}

impl Scope {
    pub(crate) fn of_source(source: &Source, hostname: &str) -> Scope {
        let address = source.ipv4.map(|one| one.to_string()).or(source.ipv6.map(|one| one.to_string()));
        Scope::Source(address.unwrap_or_else(|| hostname.to_owned()))
    }

    pub(crate) fn of_lane(lane: &Lane) -> Scope {
        let domain = lane.sender.as_ref().map_or_else(|| "<>".to_owned(), |domain| domain.to_ascii());
        if lane.forwarded { Scope::Forwarder(domain) } else { Scope::Sender(domain) }
    }

    /// Returns the kind of scope, as the API and metrics name it.
    pub fn name(&self) -> &'static str {
        match self {
            Scope::Provider => "provider",
            Scope::Source(_) => "source",
            Scope::Sender(_) => "sender",
            Scope::Forwarder(_) => "forwarder",
        }
    }

    /// Returns the address or domain to which the scope is limited.
    pub fn subject(&self) -> Option<&str> {
        match self {
            Scope::Provider => None,
            Scope::Source(name) | Scope::Sender(name) | Scope::Forwarder(name) => Some(name),
        }
    }
}

impl fmt::Display for Scope {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Scope::Provider => f.write_str("all mail"),
            Scope::Source(name) => write!(f, "mail from the server {name}"),
            Scope::Sender(name) => write!(f, "mail from {name}"),
            Scope::Forwarder(name) => write!(f, "mail that {name} forwards"),
        }
    }
}

/// An automatic slow-down.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SlowDown {
    /// The longest remaining time in ms.
    #[n(0)] pub left_ms: u64,
    /// The reply that last lowered the rate.
    #[n(1)] pub reply: String,
    /// The mail that it covers.
    #[n(2)] pub scope: Scope,
    /// The present rate.
    #[n(3)] pub messages_per_minute: u32,
    /// The number of deliveries that end it.
    #[n(4)] penalty: u32,
    /// The customer whose message got `reply`.
    #[n(5)] customer: Option<CustomerId>,
}

impl SlowDown {
    fn interval(&self) -> Duration {
        Duration::from_secs(60) / self.messages_per_minute.max(1)
    }
}

/// The origin of a message.
pub(crate) struct Flow {
    pub(crate) source: Scope,
    pub(crate) sender: Scope,
    pub(crate) customer: Option<CustomerId>,
}

#[derive(Debug)]
struct Running {
    slow_down: SlowDown,
    until: Instant,
    /// The earliest time of the next message.
    not_before: Instant,
    /// Earlier results are ignored.
    settled: Instant,
}

impl Running {
    fn at(&self, now: Instant) -> SlowDown {
        SlowDown { left_ms: ms(self.until.saturating_duration_since(now)), ..self.slow_down.clone() }
    }
}

/// The slow-downs of one site: at most one for each source address, and two for each sender domain.
#[derive(Debug, Default)]
pub(super) struct SlowDowns(BTreeMap<Scope, Running>);

fn rate(penalty: u32, settings: &ShapingSettings) -> u32 {
    settings.slow_down_messages_per_minute.saturating_mul(1 << (PENALTY_MAX.saturating_sub(penalty) / STEP))
}

impl SlowDowns {
    pub(super) fn penalty(&self, scope: &Scope) -> u32 {
        self.0.get(scope).map_or(0, |running| running.slow_down.penalty)
    }

    pub(super) fn list(&self) -> Vec<SlowDown> {
        let all = self.0.values().map(|running| running.at(Instant::now()));
        all.filter(|one| one.left_ms > 0).take(REPORTS_MAX.1).collect()
    }

    /// Ends the slow-downs whose time is over, and returns whether others remain.
    pub(super) fn sweep(&mut self, key: &SiteKey, now: Instant) -> bool {
        for (scope, _) in self.0.extract_if(.., |_, running| running.until <= now) {
            tracing::info!(destination = key.name, pool = key.pool, %scope, "slow-down has ended");
        }
        !self.0.is_empty()
    }

    /// Returns the scope that a deferral slows down, and its new penalty.
    fn after_deferral(&self, flow: &Flow, about: ReplyScope, now: Instant) -> Option<(Scope, u32)> {
        let (scope, first) = match about {
            ReplyScope::Mailbox => return None,
            ReplyScope::Sender => (&flow.sender, SENDER_PENALTY),
            ReplyScope::Source => (&flow.source, STEP),
            ReplyScope::Provider => (&Scope::Provider, STEP),
        };
        match self.0.get(scope) {
            None => Some((scope.clone(), first)),
            Some(running) if now < running.settled => None,
            // Any customer can cause the server's own mail, such as DSNs.
            Some(Running { slow_down, .. })
                if about != ReplyScope::Sender
                    && (flow.customer.is_none() || flow.customer == slow_down.customer) =>
            {
                self.after_deferral(flow, ReplyScope::Sender, now)
            }
            Some(_) => Some((scope.clone(), self.penalty(scope).saturating_add(STEP).min(PENALTY_MAX))),
        }
    }

    /// Returns the slow-downs that a delivery eases.
    fn after_delivery(&self, flow: &Flow, settings: &ShapingSettings, now: Instant) -> Vec<SlowDown> {
        let eased = |scope: &Scope| {
            let before = self.0.get(scope).filter(|running| running.settled <= now)?.at(now);
            let penalty = before.penalty.saturating_sub(1);
            Some(SlowDown { penalty, messages_per_minute: rate(penalty, settings), ..before })
        };
        [&Scope::Provider, &flow.source, &flow.sender].into_iter().filter_map(eased).collect()
    }

    fn set(&mut self, key: &SiteKey, slow_down: SlowDown, now: Instant) {
        let scope = slow_down.scope.clone();
        let next = now + slow_down.interval();
        let (not_before, settled) = match self.0.remove(&scope) {
            _ if slow_down.penalty == 0 => {
                tracing::info!(destination = key.name, pool = key.pool, %scope, "slow-down has ended");
                return;
            }
            Some(old) if slow_down.penalty <= old.slow_down.penalty => (old.not_before, old.settled),
            _ => {
                tracing::warn!(
                    destination = key.name,
                    pool = key.pool,
                    %scope,
                    messages_per_minute = slow_down.messages_per_minute,
                    reply = slow_down.reply,
                    "delivery is slowed down after a reputation deferral"
                );
                (next, next)
            }
        };
        let until = now + Duration::from_millis(slow_down.left_ms).min(TimeSpan::MAX.get());
        self.0.insert(scope, Running { slow_down, until, not_before, settled });
    }
}

impl Shaper {
    /// Lists the slow-downs that cover the mail of `lane` from this node, whose name is `hostname`.
    pub(crate) fn scopes(&self, key: &SiteKey, lane: &Lane, hostname: &str) -> Vec<Scope> {
        if !self.slow_downs.lock().contains_key(key) {
            return Vec::new();
        }
        let sources = self.best_sources(key, hostname);
        let sources = sources.iter().map(|source| Scope::of_source(source, hostname));
        let all = [Scope::of_lane(lane), Scope::Provider].into_iter().chain(sources);
        all.filter(|scope| self.not_before(key, scope).is_some()).collect()
    }

    /// Returns the earliest time of the next message in a scope, if that is slowed down.
    pub(crate) fn not_before(&self, key: &SiteKey, scope: &Scope) -> Option<Instant> {
        self.slow_downs.lock().get(key)?.0.get(scope).map(|running| running.not_before.min(running.until))
    }

    /// Counts a message against the rates of slow-downs on this node.
    pub(crate) fn pace(&self, key: &SiteKey, scopes: &[Scope], now: Instant) {
        for scope in scopes {
            if let Some(running) = self.slow_downs.lock().get_mut(key).and_then(|all| all.0.get_mut(scope)) {
                running.not_before = running.not_before.max(now) + running.slow_down.interval();
            }
        }
    }

    /// Counts a message against the rates of slow-downs on the other nodes.
    pub(crate) async fn pace_others(&self, key: &SiteKey, scopes: &[Scope]) {
        if !scopes.is_empty() {
            self.ask_others(&Request::Paced(key.clone(), scopes.to_vec())).await;
        }
    }

    /// Lowers a rate on all nodes, because the site has deferred a message with this `reply`.
    pub(crate) async fn deferred(&self, key: &SiteKey, flow: &Flow, about: ReplyScope, reply: String) {
        let settings = self.settings();
        let none = SlowDowns::default();
        let found =
            self.slow_downs.lock().get(key).unwrap_or(&none).after_deferral(flow, about, Instant::now());
        let Some((scope, penalty)) = found.filter(|_| settings.slow_down != TimeSpan::ZERO) else { return };
        if self.not_before(key, &scope).is_none() {
            metrics::counter!("estafette_queue_slow_downs_total").increment(1);
        }
        let left_ms = ms(settings.slow_down.get());
        let messages_per_minute = rate(penalty, &settings);
        let slow_down =
            SlowDown { left_ms, reply, scope, messages_per_minute, penalty, customer: flow.customer };
        self.announce(key, vec![slow_down]).await;
    }

    /// Eases the slow-downs that cover a delivered message, on all nodes.
    pub(crate) async fn delivered(&self, key: &SiteKey, flow: &Flow) {
        let settings = self.settings();
        let eased =
            self.slow_downs.lock().get(key).map(|all| all.after_delivery(flow, &settings, Instant::now()));
        if let Some(eased) = eased.filter(|eased| !eased.is_empty()) {
            self.announce(key, eased).await;
        }
    }

    async fn announce(&self, key: &SiteKey, changed: Vec<SlowDown>) {
        self.adopt(key, changed.clone(), Instant::now());
        self.ask_others(&Request::SlowDowns(key.clone(), changed)).await;
    }

    pub(super) fn adopt(&self, key: &SiteKey, changed: Vec<SlowDown>, now: Instant) {
        let mut sites = self.slow_downs.lock();
        let all = sites.entry(key.clone()).or_default();
        changed.into_iter().for_each(|slow_down| all.set(key, slow_down, now));
    }

    /// Ends the slow-downs of a site in all pools on this node. Returns whether there was one.
    pub(super) fn end_slow_down(&self, name: &str) -> bool {
        let found =
            self.slow_downs.lock().extract_if(|key, all| key.name == name && !all.0.is_empty()).count() > 0;
        if found {
            tracing::info!(destination = name, "slow-down ended by an operator");
        }
        found
    }
}
