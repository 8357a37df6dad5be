//! This node's part of the state behind the limits of direct delivery.
//!
//! - A connection is counted from before it is opened until it is closed.
//! - A node counts its own claim before it asks the others for their counts. Of two nodes that
//!   claim at once, at least one therefore sees the other, and the limit is never exceeded among
//!   nodes that answer.
//! - Each message to a site with a rate limit delays the next one on every node.

use super::cluster::{Request, Response, SHAPING};
use super::report::SiteReport;
use super::settings::{Limits, ShapingError, ShapingSettings};
use super::slow_down::{Scope, SlowDowns};
use crate::Source;
use crate::scheduler::customer_share;
use estafette_node::Peers;
use estafette_node::admission::{Claimant, ShareUse};
use estafette_raft::NodeId;
use estafette_record::{Decode, Encode};
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::Instant;

/// The time for which a refused claim counts as demand.
const DEMAND: Duration = Duration::from_secs(1);

/// A site as seen from one source address pool.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub(crate) struct SiteKey {
    #[n(0)] pub(crate) name: String,
    /// Empty if the system chooses the source address.
    #[n(1)] pub(crate) pool: String,
}

/// What this node may do at a site now.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Allowance {
    /// The number of connections, which is this node's share if other nodes wait for one.
    pub(crate) connections: usize,
    pub(crate) messages_per_connection: u32,
    /// The time between two messages, if the rate is limited.
    pub(crate) interval: Option<Duration>,
    /// The earliest time for the next message.
    pub(crate) not_before: Option<Instant>,
    /// Whether other nodes wait for a connection.
    pub(crate) is_contended: bool,
}

#[derive(Debug, Default)]
struct Site {
    claims: u32,
    not_before: Option<Instant>,
    /// When the claim of each node was last refused. `None` is this node.
    refused: BTreeMap<Option<NodeId>, Instant>,
}

impl Site {
    fn spend(&mut self, interval: Duration, now: Instant) {
        self.not_before = Some(self.not_before.map_or(now, |time| time.max(now)) + interval);
    }
}

/// A question to the scheduler, with the channel for its answer.
pub(crate) enum Inquiry {
    Sites(oneshot::Sender<Vec<SiteReport>>),
    /// The number of running direct deliveries of a customer.
    Deliveries(Claimant, oneshot::Sender<usize>),
}

/// Enforces the limits of destinations together with the other nodes. There is one for each node.
pub struct Shaper {
    settings: RwLock<Arc<ShapingSettings>>,
    sites: Mutex<HashMap<SiteKey, Site>>,
    pub(super) slow_downs: Mutex<HashMap<SiteKey, SlowDowns>>,
    pub(super) peers: Option<Arc<Peers>>,
    scheduler: Mutex<Option<mpsc::Sender<Inquiry>>>,
    /// Rotates the sources of pools.
    turn: AtomicUsize,
}

impl std::fmt::Debug for Shaper {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Shaper")
    }
}

/// The right to one connection, until it is dropped.
#[derive(Debug)]
pub(crate) struct Claim {
    shaper: Arc<Shaper>,
    site: SiteKey,
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.shaper.with(&self.site, |site| site.claims = site.claims.saturating_sub(1));
    }
}

fn interval(limits: Limits) -> Option<Duration> {
    Duration::from_secs(60).checked_div(limits.messages_per_minute)
}

impl Shaper {
    /// Creates the shaper of a node. Without `peers`, the limits apply to this node alone.
    ///
    /// # Errors
    /// [`ShapingError`] if a setting is invalid.
    pub fn new(settings: &ShapingSettings, peers: Option<Arc<Peers>>) -> Result<Arc<Shaper>, ShapingError> {
        let shaper = Arc::new(Shaper {
            settings: RwLock::default(),
            slow_downs: Mutex::default(),
            sites: Mutex::default(),
            peers,
            scheduler: Mutex::default(),
            turn: AtomicUsize::new(0),
        });
        shaper.reload(settings)?;
        if let Some(peers) = &shaper.peers {
            peers.serve(SHAPING, &shaper, |shaper, from, request| async move {
                shaper.respond(from, request).await
            });
        }
        Ok(shaper)
    }

    /// Applies new settings to the deliveries that begin from now on.
    ///
    /// # Errors
    /// [`ShapingError`] if a setting is invalid. The previous settings then stay in use.
    pub fn reload(&self, settings: &ShapingSettings) -> Result<(), ShapingError> {
        let settings = settings.completed()?;
        settings.reply_rules()?.install();
        *self.settings.write() = Arc::new(settings);
        Ok(())
    }

    /// Lists the sources from which this node sends the mail of `sender` to the internet, including
    /// forwarded mail. `pool` is the domain's own. The list is empty if a relay host takes that mail.
    pub fn sources(
        &self,
        router: &crate::Router,
        sender: &estafette_types::Domain,
        pool: Option<&str>,
    ) -> Vec<Source> {
        // No rule for particular recipients names this domain (RFC 6761 §6.4).
        let anywhere = estafette_types::Domain::parse("anywhere.invalid").ok();
        if anywhere.is_some_and(|anywhere| router.relay_for(&anywhere, None, Some(sender)).is_some()) {
            return Vec::new();
        }
        let settings = self.settings();
        let pools = [false, true].map(|forwarded| settings.pool_of(pool, forwarded));
        let members = settings.pools.iter().filter(|member| pools.contains(&member.name.as_str()));
        members.map(|member| member.source()).chain(pools.contains(&"").then(Source::default)).collect()
    }

    /// Returns whether this node's settings define the source address pool `name`.
    pub fn has_pool(&self, name: &str) -> bool {
        self.settings().pools.iter().any(|member| member.name == name)
    }

    pub(crate) fn settings(&self) -> Arc<ShapingSettings> {
        Arc::clone(&self.settings.read())
    }

    /// Lists the sources of a site's pool that are slowed down least, which are the only ones in use.
    /// The list is empty if this node, whose name is `hostname`, lacks the pool.
    pub(crate) fn best_sources(&self, key: &SiteKey, hostname: &str) -> Vec<Source> {
        if key.pool.is_empty() {
            return vec![Source::default()];
        }
        let settings = self.settings();
        let members = settings.pools.iter().filter(|member| member.name == key.pool);
        let mut sources: Vec<Source> = members.map(|member| member.source()).collect();
        if let Some(slow_downs) = self.slow_downs.lock().get(key) {
            let penalty = |source: &Source| slow_downs.penalty(&Scope::of_source(source, hostname));
            let least = sources.iter().map(penalty).min();
            sources.retain(|source| Some(penalty(source)) == least);
        }
        sources
    }

    /// Chooses the source of a new connection.
    pub(crate) fn next_source<'a>(&self, sources: &'a [Source]) -> Option<&'a Source> {
        match sources {
            [] | [_] => sources.first(),
            _ => sources.get(self.turn.fetch_add(1, Ordering::Relaxed) % sources.len()),
        }
    }

    fn with<T>(&self, key: &SiteKey, work: impl FnOnce(&mut Site) -> T) -> T {
        let mut sites = self.sites.lock();
        match sites.get_mut(key) {
            Some(site) => work(site),
            None => work(sites.entry(key.clone()).or_default()),
        }
    }

    fn limits(&self, key: &SiteKey) -> Limits {
        self.settings().limits(&key.name)
    }

    pub(crate) fn allowance(&self, key: &SiteKey, now: Instant) -> Allowance {
        let limits = self.limits(key);
        let (others, not_before) = self.sites.lock().get(key).map_or((0, None), |site| {
            let waiting = site.refused.iter().filter(|(node, time)| node.is_some() && now < **time + DEMAND);
            (waiting.count(), site.not_before)
        });
        Allowance {
            connections: usize::try_from(limits.connections).unwrap_or(usize::MAX).div_ceil(others + 1),
            messages_per_connection: limits.messages_per_connection,
            interval: interval(limits),
            not_before: not_before.filter(|time| *time > now && limits.messages_per_minute > 0),
            is_contended: others > 0,
        }
    }

    /// Claims a connection. Returns `None` if the cluster has as many as the site allows.
    pub(crate) async fn claim(self: &Arc<Self>, key: &SiteKey) -> Option<Claim> {
        let (mut count, is_waiting) = self.with(key, |site| {
            site.claims += 1;
            (site.claims, site.refused.get(&None).is_some_and(|time| time.elapsed() < DEMAND))
        });
        let claim = Claim { shaper: Arc::clone(self), site: key.clone() };
        for response in self.ask_others(&Request::Claim { site: key.clone(), is_waiting }).await.0 {
            if let Response::Claims { count: theirs } = response {
                count = count.saturating_add(theirs);
            }
        }
        if count > self.limits(key).connections {
            self.with(key, |site| site.refused.insert(None, Instant::now()));
            return None;
        }
        Some(claim)
    }

    /// Counts a message against the rate of a site. Returns false if it is too early for one.
    pub(crate) async fn spend(&self, key: &SiteKey) -> bool {
        let Some(interval) = interval(self.limits(key)) else { return true };
        let is_allowed = self.with(key, |site| {
            let now = Instant::now();
            let is_allowed = site.not_before.is_none_or(|time| time <= now);
            if is_allowed {
                site.spend(interval, now);
            }
            is_allowed
        });
        if is_allowed {
            self.ask_others(&Request::Spent(key.clone())).await;
        }
        is_allowed
    }

    /// Serves the request of another node.
    pub(super) async fn respond(&self, from: NodeId, request: Request) -> Response {
        let now = Instant::now();
        match request {
            Request::Claim { site, is_waiting } => self.with(&site, |site| {
                if is_waiting {
                    site.refused.insert(Some(from), now);
                }
                Response::Claims { count: site.claims }
            }),
            Request::Spent(key) => {
                let interval = interval(self.limits(&key)).unwrap_or_default();
                self.with(&key, |site| site.spend(interval, now));
                Response::Done(true)
            }
            Request::SlowDowns(key, changed) => {
                self.adopt(&key, changed, now);
                Response::Done(true)
            }
            Request::Paced(key, scopes) => {
                self.pace(&key, &scopes, now);
                Response::Done(true)
            }
            Request::Resume(name) => Response::Done(self.end_slow_down(&name)),
            Request::Report => Response::Report(self.report().await),
        }
    }

    /// Forgets the sites about which nothing is left to know, and updates the gauge.
    pub(crate) fn sweep(&self, now: Instant) {
        self.sites.lock().retain(|_, site| {
            site.refused.retain(|_, time| now < *time + DEMAND);
            let is_paced = site.not_before.is_some_and(|time| time > now);
            site.claims > 0 || is_paced || !site.refused.is_empty()
        });
        let mut slowed = self.slow_downs.lock();
        slowed.retain(|key, slow_downs| slow_downs.sweep(key, now));
        metrics::gauge!("estafette_queue_slowed_destinations")
            .set(u32::try_from(slowed.len()).unwrap_or(u32::MAX));
    }

    /// Returns the channel on which the scheduler is asked for its view.
    pub(crate) fn inquiries(&self) -> mpsc::Receiver<Inquiry> {
        let (sender, receiver) = mpsc::channel(1);
        *self.scheduler.lock() = Some(sender);
        receiver
    }

    /// Describes a site of direct delivery with its limits and slow-downs.
    pub(crate) fn describe(&self, key: &SiteKey) -> SiteReport {
        let limits = self.limits(key);
        SiteReport {
            name: key.name.clone(),
            pool: key.pool.clone(),
            max_connections: limits.connections,
            messages_per_connection: limits.messages_per_connection,
            messages_per_minute: limits.messages_per_minute,
            slow_downs: self.slow_downs.lock().get(key).map(SlowDowns::list).unwrap_or_default(),
            ..SiteReport::default()
        }
    }

    /// Returns the scheduler's answer to an inquiry, or `None` if no scheduler runs.
    async fn ask_scheduler<T>(&self, inquiry: impl FnOnce(oneshot::Sender<T>) -> Inquiry) -> Option<T> {
        let scheduler = self.scheduler.lock().clone()?;
        let (sender, answer) = oneshot::channel();
        scheduler.send(inquiry(sender)).await.ok()?;
        answer.await.ok()
    }

    /// Returns how much of its share of this node's outgoing connections `customer` uses.
    #[crate::boxed]
    pub async fn use_by(&self, customer: Claimant) -> ShareUse {
        let used = self.ask_scheduler(|answer| Inquiry::Deliveries(customer, answer)).await.unwrap_or(0);
        ShareUse { used, share: customer_share(customer, self.settings().max_connections) }
    }

    /// Reports on the sites of this node. A site can be listed more than once.
    pub(super) async fn report(&self) -> Vec<SiteReport> {
        let mut reports = self.ask_scheduler(Inquiry::Sites).await.unwrap_or_default();
        let slowed: Vec<SiteKey> = self.slow_downs.lock().keys().cloned().collect();
        reports.extend(slowed.iter().map(|key| self.describe(key)).filter(|one| !one.slow_downs.is_empty()));
        SiteReport::shorten(&mut reports);
        reports
    }
}
