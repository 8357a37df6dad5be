//! Decides which lane has the next turn, within the limits of its site, and caches connections.
//!
//! Sites take turns, and so do the customers and the owners of the lanes at one site. A lane whose
//! owner has used up a share of the node waits away from its site. A site that is slow or at its
//! limit therefore delays no other, and a customer with much or slow mail delays no other customer.

use super::fair::{Fair, Owner};
use super::lanes::LaneRef;
use super::shares::{Counts, Usage, site_share};
use crate::job::Link;
use crate::shaping::{Allowance, Shaper, SiteKey};
use estafette_node::admission::{Claimant, PoolMetrics};
use estafette_types::Domain;
use std::collections::{BTreeSet, HashMap, HashSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tokio::time::Instant;

/// The number of concurrent jobs for local recipients and DSNs.
const LOCAL_JOBS: usize = 20;
/// The time for which an idle connection is cached.
const IDLE_MAX: Duration = Duration::from_secs(10);
/// The longest time that a job is given to count its message against the rate of its site.
const ADMISSION: Duration = Duration::from_millis(500);
/// The shortest wait after a refused claim. Jitter lengthens it by up to as much again.
const CLAIM_BACKOFF: Duration = Duration::from_millis(100);
/// The time for which a closed connection is left to the other nodes that wait for one.
const YIELD: Duration = Duration::from_millis(300);

/// Where the work of a lane is done.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) enum Place {
    /// On this node: local recipients and DSNs.
    Local,
    /// Nowhere: entries that are deferred or expired without an attempt.
    Late,
    /// At a relay host, with its limit on the connections of this node.
    Relay(Arc<SiteKey>, usize),
    /// At MX hosts. Until a domain has been resolved, its own name stands for the site.
    Direct(Arc<SiteKey>),
}

impl Place {
    pub(crate) fn site(&self) -> Option<&SiteKey> {
        match self {
            Place::Local | Place::Late => None,
            Place::Relay(site, _) | Place::Direct(site) => Some(site),
        }
    }
}

#[derive(Default)]
struct Site {
    lanes: Fair<LaneRef>,
    running: usize,
    running_by_customer: Counts<Claimant>,
    closing: usize,
    /// The most recently used connection is last.
    idle: Vec<(Instant, Link)>,
    /// Whether the site is in `runnable` or `starved`.
    is_listed: bool,
    next_message: Option<Instant>,
    next_connection: Option<Instant>,
}

impl Site {
    fn connections(&self) -> usize {
        self.running + self.closing + self.idle.len()
    }

    /// Whether a customer is below its share of the `connections` that the site allows.
    fn admits(&self, customer: Claimant, connections: usize) -> bool {
        self.running_by_customer.get(&customer) < site_share(customer, connections)
    }
}

/// Whether a site can start a job.
enum Room {
    Free,
    /// Not before one of its jobs or connections ends.
    Full,
    /// Not before the node is below its limit on connections.
    Starved,
    At(Instant),
}

/// The sites that have due mail or connections.
pub(super) struct Sites {
    shaper: Arc<Shaper>,
    sites: HashMap<Place, Site>,
    runnable: VecDeque<Place>,
    starved: Fair<Place>,
    timers: BTreeSet<(Instant, Place)>,
    closing: JoinSet<Place>,
    /// The connections of all direct sites.
    direct: usize,
    usage: Usage,
    /// The lanes whose owner or customer has used up its share of the node.
    over_share: Fair<(Place, LaneRef)>,
    over_share_count: usize,
    /// Whether `over_share` has the next turn. It alternates with the sites, so neither starves.
    is_over_share_next: bool,
    /// The lanes whose last turn went into waiting for a lease or a commit.
    kept_turns: HashSet<LaneRef>,
    metrics: PoolMetrics,
}

impl Sites {
    pub(super) fn new(shaper: Arc<Shaper>) -> Sites {
        Sites {
            shaper,
            sites: HashMap::new(),
            runnable: VecDeque::new(),
            starved: Fair::default(),
            timers: BTreeSet::new(),
            closing: JoinSet::new(),
            direct: 0,
            usage: Usage::default(),
            over_share: Fair::default(),
            over_share_count: 0,
            is_over_share_next: false,
            kept_turns: HashSet::new(),
            metrics: PoolMetrics::new("outgoing-connections"),
        }
    }

    pub(super) fn allowance(&self, place: &Place, now: Instant) -> Allowance {
        let connections = match place {
            Place::Direct(site) => return self.shaper.allowance(site, now),
            Place::Relay(_, connections) => *connections,
            Place::Local | Place::Late => LOCAL_JOBS,
        };
        Allowance {
            connections,
            messages_per_connection: self.shaper.settings().messages_per_connection,
            interval: None,
            not_before: None,
            is_contended: false,
        }
    }

    /// Lines a lane up for a turn.
    pub(super) fn push(&mut self, place: &Place, owner: Owner, lane: LaneRef) {
        self.change(place, |site| site.lanes.push(owner, lane));
    }

    /// Lets a lane that could not use its turn go before the other lanes of its owner. At the end of a
    /// long line, its lease would expire unused.
    pub(super) fn keep_turn(&mut self, lane: &LaneRef) {
        self.kept_turns.insert(Arc::clone(lane));
    }

    /// Changes a site, and then lists or forgets it.
    fn change<T>(&mut self, place: &Place, change: impl FnOnce(&mut Site) -> T) -> T {
        let site = self.sites.entry(place.clone()).or_default();
        let before = site.connections();
        let result = change(site);
        if matches!(place, Place::Direct(_)) {
            self.direct = self.direct + site.connections() - before;
        }
        if !site.lanes.is_empty() && !std::mem::replace(&mut site.is_listed, true) {
            self.runnable.push_back(place.clone());
        } else if !site.is_listed && site.connections() == 0 && site.next_connection.is_none() {
            self.sites.remove(place);
        }
        result
    }

    /// Takes the lane that has the next turn, at a site that has room for a job.
    pub(super) fn next(&mut self, now: Instant) -> Option<(Place, LaneRef)> {
        while self.next_timer().is_some_and(|time| time <= now) {
            let (_, place) = self.timers.pop_first()?;
            self.change(&place, |_| {});
        }
        let connections_max = self.shaper.settings().max_connections;
        let next = if self.is_over_share_next {
            self.next_over_share(connections_max, now).or_else(|| self.next_at_site(connections_max, now))
        } else {
            self.next_at_site(connections_max, now).or_else(|| self.next_over_share(connections_max, now))
        };
        self.is_over_share_next ^= next.is_some();
        next
    }

    /// Takes a lane whose owner has room in its shares again, and whose site has room too.
    fn next_over_share(&mut self, connections_max: usize, now: Instant) -> Option<(Place, LaneRef)> {
        loop {
            let owner = self.over_share.next_owner(
                |customer| self.usage.customer_has_room(customer, connections_max),
                |owner| self.usage.owner_has_room(owner, connections_max),
            )?;
            let (place, lane) = self.over_share.pop_of(&owner)?;
            self.over_share_count = self.over_share_count.saturating_sub(1);
            let connections = self.allowance(&place, now).connections;
            let is_admitted =
                self.sites.get(&place).is_none_or(|site| site.admits(owner.customer, connections));
            if is_admitted && matches!(self.room(&place, connections_max, now), Room::Free) {
                return Some((place, lane));
            }
            self.push(&place, owner, lane);
        }
    }

    fn next_at_site(&mut self, connections_max: usize, now: Instant) -> Option<(Place, LaneRef)> {
        loop {
            let starved = if self.direct < connections_max { self.starved.pop() } else { None };
            let place = starved.or_else(|| self.runnable.pop_front())?;
            let room = self.room(&place, connections_max, now);
            let connections = self.allowance(&place, now).connections;
            let Some(site) = self.sites.get_mut(&place) else { continue };
            site.is_listed = false;
            let owner = site.lanes.next_owner(|customer| site.admits(customer, connections), |_| true);
            match (room, owner) {
                // The site is listed again when one of its jobs ends, and forgotten by the next sweep.
                (Room::Full, _) | (_, None) => {}
                (Room::Free, Some(owner)) => {
                    let Some(lane) = self.change(&place, |site| site.lanes.pop_of(&owner)) else { continue };
                    let has_kept_turn = self.kept_turns.remove(&lane);
                    if self.is_within_shares(&place, &owner, connections_max) {
                        return Some((place, lane));
                    }
                    self.over_share_count += 1;
                    self.metrics.count_delayed();
                    match has_kept_turn {
                        true => self.over_share.push_front(owner, (place, lane)),
                        false => self.over_share.push(owner, (place, lane)),
                    }
                }
                (Room::Starved, Some(owner)) => {
                    site.is_listed = true;
                    self.starved.push(owner, place);
                }
                (Room::At(time), Some(_)) => drop(self.timers.insert((time, place))),
            }
        }
    }

    fn is_within_shares(&self, place: &Place, owner: &Owner, connections_max: usize) -> bool {
        !matches!(place, Place::Direct(_))
            || (self.usage.customer_has_room(owner.customer, connections_max)
                && self.usage.owner_has_room(owner, connections_max))
    }

    fn room(&self, place: &Place, connections_max: usize, now: Instant) -> Room {
        let unused = Site::default();
        let site = self.sites.get(place).unwrap_or(&unused);
        let allowance = self.allowance(place, now);
        if site.running >= allowance.connections {
            return Room::Full;
        }
        if let Some(time) = allowance.not_before.max(site.next_message).filter(|time| *time > now) {
            return Room::At(time);
        }
        if !site.idle.is_empty() {
            return Room::Free;
        }
        if site.connections() >= allowance.connections {
            return Room::Full;
        }
        if let Some(time) = site.next_connection.filter(|time| *time > now) {
            return Room::At(time);
        }
        // The last quarter is kept for first connections, so that a few tarpits cannot take all.
        match (place, site.connections()) {
            (Place::Direct(_), 0) if self.direct >= connections_max => Room::Starved,
            (Place::Direct(_), 1..) if self.direct >= connections_max - connections_max / 4 => Room::Full,
            _ => Room::Free,
        }
    }

    pub(super) fn next_timer(&self) -> Option<Instant> {
        self.timers.first().map(|(time, _)| *time)
    }

    /// Counts a new job, and returns a cached connection for it, preferably one to its `domain`.
    pub(super) fn begin(
        &mut self,
        place: &Place,
        owner: &Owner,
        domain: Option<&Domain>,
        now: Instant,
    ) -> Option<Link> {
        let interval = self.allowance(place, now).interval;
        if matches!(place, Place::Direct(_)) {
            self.usage.begin(owner);
        }
        self.change(place, |site| {
            site.running += 1;
            site.running_by_customer.increment(&owner.customer);
            // The job counts its message against the rate only when it is sure to send it.
            site.next_message = interval.map(|interval| now + interval.min(ADMISSION));
            match site.idle.iter().rposition(|(_, link)| Some(&link.domain) == domain) {
                Some(at) => Some(site.idle.remove(at).1),
                None => site.idle.pop().map(|(_, link)| link),
            }
        })
    }

    /// Counts the end of a job, and caches its connection if it `may_reuse` it.
    pub(super) fn end(
        &mut self,
        place: &Place,
        owner: &Owner,
        link: Option<Link>,
        may_reuse: bool,
        now: Instant,
    ) {
        let allowance = self.allowance(place, now);
        let may_reuse = may_reuse && self.starved.is_empty();
        if matches!(place, Place::Direct(_)) {
            self.usage.end(owner);
        }
        let spent = self.change(place, |site| {
            site.running = site.running.saturating_sub(1);
            site.running_by_customer.decrement(&owner.customer);
            let link = link?;
            if may_reuse
                && link.connection.messages() < allowance.messages_per_connection
                && site.running + site.idle.len() < allowance.connections
            {
                site.idle.push((now, link));
                return None;
            }
            site.closing += 1;
            Some(link)
        });
        self.quit(place, spent);
    }

    /// Pauses new connections to a site, because the other nodes have all that it allows.
    pub(super) fn refused(&mut self, place: &Place, jitter: u32, now: Instant) {
        let pause = CLAIM_BACKOFF + CLAIM_BACKOFF.mul_f64(f64::from(jitter) / f64::from(u32::MAX));
        self.change(place, |site| site.next_connection = Some(now + pause));
    }

    fn quit(&mut self, place: &Place, links: impl IntoIterator<Item = Link>) {
        for link in links {
            let place = place.clone();
            self.closing.spawn(async move {
                link.quit().await;
                place
            });
        }
    }

    /// Resolves when a connection has been closed. Stays pending if none is being closed.
    pub(super) async fn closed(&mut self) {
        // The task fails only when the runtime shuts down.
        let Some(Ok(place)) = self.closing.join_next().await else { return std::future::pending().await };
        let now = Instant::now();
        let is_contended = self.allowance(&place, now).is_contended;
        self.change(&place, |site| {
            site.closing = site.closing.saturating_sub(1);
            if is_contended {
                site.next_connection = Some(now + YIELD);
            }
        });
    }

    /// Closes the idle connections that are old or that others wait for, or `all`. Gives every site
    /// another look, since its limits may have changed.
    pub(super) fn sweep(&mut self, all: bool, now: Instant) {
        let all = all || !self.starved.is_empty();
        self.timers.clear();
        let unlisted = self.sites.iter().filter(|(_, site)| !site.is_listed || !site.idle.is_empty());
        for place in unlisted.map(|(place, _)| place.clone()).collect::<Vec<_>>() {
            let all = all || self.allowance(&place, now).is_contended;
            let old: Vec<Link> = self.change(&place, |site| {
                let count = site.idle.partition_point(|(since, _)| all || now >= *since + IDLE_MAX);
                site.closing += count;
                site.next_connection.take_if(|time| *time <= now);
                site.idle.drain(..count).map(|(_, link)| link).collect()
            });
            self.quit(&place, old);
        }
    }

    /// Closes all idle connections, and waits for that.
    pub(super) async fn close(mut self) {
        self.sweep(true, Instant::now());
        while self.closing.join_next().await.is_some() {}
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sites.is_empty()
    }

    /// Returns the number of running direct deliveries of a customer.
    pub(super) fn deliveries_of(&self, customer: Claimant) -> usize {
        self.usage.of(customer)
    }

    pub(super) fn publish_metrics(&self) {
        self.metrics.set(self.direct, self.shaper.settings().max_connections, self.over_share_count);
    }

    /// Lists the lanes that wait for a share of the node, each with its site.
    pub(super) fn over_share(&self) -> impl Iterator<Item = &(Place, LaneRef)> {
        self.over_share.iter()
    }

    /// Lists the sites, each with its number of connections and the lanes that wait for a turn.
    pub(super) fn list(&self) -> impl Iterator<Item = (&Place, usize, impl Iterator<Item = &LaneRef>)> {
        self.sites.iter().map(|(place, site)| (place, site.connections(), site.lanes.iter()))
    }
}
