//! The queue scheduler: starts a job for each due entry and destination, and records its result.
//!
//! - A recipient is claimed by one job at a time, from its start until its result is committed.
//! - A job starts from the entry as it is in the store, so a stale hint starts nothing.
//! - Jobs for different destinations of an entry run independently, under one lease.
//!
//! This file holds the event loop, `turn` the start of jobs, and `outcome` their end.

mod backoff;
mod fair;
mod lanes;
mod outcome;
mod recorder;
mod report;
mod resolved;
mod shares;
mod sites;
mod slowed;
mod turn;

pub(crate) use lanes::{LaneKey, LaneRef};
pub(crate) use shares::customer_share;
pub(crate) use sites::Place;

use crate::Error;
use crate::job::{Context, Done, Order};
use crate::leases::{Hold, Leases};
use crate::overdue::Overdue;
use backoff::{Backoffs, Target};
use estafette_queue::read::{self, Position};
use estafette_queue::{EntryId, EntryKey, Lane, News, Subscription};
use estafette_storage::now_ms;
use estafette_types::ShardId;
use fair::Owner;
use lanes::Lanes;
use recorder::Recorder;
use resolved::Resolved;
use sites::Sites;
use slowed::Slowed;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::{AbortHandle, Id, JoinSet, yield_now};
use tokio::time::{Instant, sleep_until, timeout};

/// The interval of housekeeping while there is work.
const TICK: Duration = Duration::from_millis(250);
/// The interval without work if leadership can change, because that causes no wakeup.
const LEADER_POLL: Duration = Duration::from_secs(1);
/// The interval without work on a single node.
const POLL_MAX: Duration = Duration::from_secs(60);
/// The interval at which the list of lanes is read anew, which finds entries whose hints were
/// dropped after an error.
const RELOAD_LANES: Duration = Duration::from_secs(300);
/// The number of lanes that one blocking task reads.
const PAGE_LANES: usize = 1000;
/// The time that running deliveries get to finish at shutdown.
const STOP_MAX: Duration = Duration::from_secs(8);

/// The claim of one job on recipients of an entry.
#[derive(Debug)]
struct Ticket {
    lane: LaneRef,
    id: EntryId,
    indexes: Vec<u32>,
    /// Whether the lane must look at the entry again after the commit.
    revisit: bool,
}

impl Ticket {
    fn key(&self) -> EntryKey {
        EntryKey { shard: self.lane.shard, id: self.id }
    }
}

/// An entry for which tickets exist.
#[derive(Debug, Default)]
struct Active {
    hold: Arc<Hold>,
    claimed: BTreeSet<u32>,
    tickets: usize,
    /// Whether the command that ends the lease is on its way. No further job may start then.
    is_ending: bool,
    /// The lanes that look at the entry again when a ticket is returned.
    waiting: Vec<LaneRef>,
}

/// A running job.
struct Running {
    ticket: Ticket,
    target: Target,
    is_probe: bool,
    context: Arc<Context>,
    owner: Owner,
    order: Arc<Order>,
    task: AbortHandle,
}

/// An entry that is left alone for a while, because its job failed or another node has its lease.
#[derive(Clone, Copy, Debug)]
struct Parked {
    until: Instant,
    pause: Duration,
    is_over: bool,
}

/// Some lanes of a shard, each with its first entry.
type Page = (ShardId, Result<Vec<(Lane, Position)>, estafette_queue::Error>);

pub(crate) struct Scheduler {
    context: Arc<Context>,
    /// The shards that this node led at the last check.
    led: BTreeSet<ShardId>,
    lanes: Lanes,
    pages: JoinSet<Page>,
    sites: Sites,
    resolved: Resolved,
    backoffs: Backoffs,
    slowed: Slowed,
    leases: Leases,
    recorder: Recorder,
    overdue: Overdue,
    jobs: JoinSet<Done>,
    running: HashMap<Id, Running>,
    active: HashMap<EntryKey, Active>,
    /// The lanes that wait for a lease or a commit in their shard.
    blocked: HashMap<ShardId, Vec<LaneRef>>,
    parked: HashMap<(LaneRef, EntryId), Parked>,
    /// The entries whose results their shard cannot apply. This process never starts a job for them again,
    /// because it would repeat a delivery. The set cannot outgrow the queue, which keeps those entries.
    unrecorded: HashSet<EntryKey>,
    last_tick: Instant,
    /// The interval until the next tick, unless there is work.
    idle_tick: Duration,
    next_reload: Instant,
}

impl Scheduler {
    pub(crate) fn new(context: Arc<Context>) -> Scheduler {
        let settings = &context.settings;
        let shards = context.acceptor.shards();
        Scheduler {
            led: BTreeSet::new(),
            lanes: Lanes::default(),
            pages: JoinSet::new(),
            sites: Sites::new(Arc::clone(&settings.shaper)),
            resolved: Resolved::default(),
            backoffs: Backoffs::default(),
            slowed: Slowed::default(),
            leases: Leases::new(settings.leases, context.store.clone(), shards.clone()),
            recorder: Recorder::new(shards.clone()),
            overdue: Overdue::new(),
            jobs: JoinSet::new(),
            running: HashMap::new(),
            active: HashMap::new(),
            blocked: HashMap::new(),
            parked: HashMap::new(),
            unrecorded: HashSet::new(),
            last_tick: Instant::now(),
            idle_tick: Duration::ZERO,
            next_reload: Instant::now() + RELOAD_LANES,
            context,
        }
    }

    /// Runs until `stopping` becomes true or its sender is dropped.
    pub(crate) async fn run(
        mut self,
        news: &Subscription,
        mut reloads: watch::Receiver<Arc<Context>>,
        mut stopping: watch::Receiver<bool>,
    ) {
        let mut inquiries = self.context.settings.shaper.inquiries();
        let mut alarm = std::pin::pin!(sleep_until(Instant::now()));
        let mut stop = std::pin::pin!(async move { drop(stopping.wait_for(|stop| *stop).await) });
        reloads.mark_changed();
        loop {
            let now = Instant::now();
            if now >= self.next_tick() {
                self.tick(now);
            }
            if self.slowed.next.is_some_and(|time| time <= now) {
                self.release_slowed(now);
            }
            let has_more = self.dispatch(now);
            self.sites.publish_metrics();
            self.leases.flush();
            self.recorder.flush();
            if has_more {
                // An event that is ready would end the wait below without a yield.
                yield_now().await;
            }
            let next = self.next_alarm(now);
            if next != alarm.deadline() {
                alarm.as_mut().reset(next);
            }
            tokio::select! {
                () = &mut stop => break,
                Ok(()) = reloads.changed() => self.reload(Arc::clone(&reloads.borrow())),
                Some(ended) = self.jobs.join_next_with_id() => self.ended(ended),
                (shard, tickets, result) = self.recorder.committed() => self.committed(shard, tickets, &result),
                news = news.next() => self.hear(news),
                shard = self.leases.completed() => self.unblock(shard),
                () = self.sites.closed() => {}
                Some(Ok(page)) = self.pages.join_next() => self.add_lanes(page),
                Some(late) = self.overdue.next(), if !self.lanes.has_late() => {
                    late.iter().for_each(|(lane, id)| self.lanes.put_back(lane, *id));
                }
                Some(inquiry) = inquiries.recv() => self.answer(inquiry),
                () = yield_now(), if has_more => {}
                () = &mut alarm => {}
            }
            while let Some(ended) = self.jobs.try_join_next_with_id() {
                self.ended(ended);
            }
        }
        if timeout(STOP_MAX, self.finish()).await.is_err() {
            tracing::warn!("deliveries aborted at shutdown; they will be retried");
        }
        self.jobs.abort_all();
        tokio::join!(self.sites.close(), self.leases.release());
    }

    /// Waits for the running jobs, and for the commit of their results.
    async fn finish(&mut self) {
        while !self.active.is_empty() {
            self.recorder.flush();
            tokio::select! {
                Some(ended) = self.jobs.join_next_with_id() => self.ended(ended),
                (shard, tickets, result) = self.recorder.committed() => self.committed(shard, tickets, &result),
            }
        }
    }

    fn next_tick(&self) -> Instant {
        let is_idle = self.sites.is_empty()
            && self.active.is_empty()
            && self.parked.is_empty()
            && self.slowed.next.is_none();
        self.last_tick + if is_idle { self.idle_tick } else { self.idle_tick.min(TICK) }
    }

    fn next_alarm(&self, now: Instant) -> Instant {
        let lane =
            self.lanes.next_ms().map(|time_ms| Duration::from_millis(time_ms.saturating_sub(now_ms())));
        let lane = lane.map(|wait| now + wait.min(POLL_MAX));
        lane.into_iter()
            .chain(self.sites.next_timer())
            .chain(self.slowed.next)
            .fold(self.next_tick(), Instant::min)
    }

    /// Does the housekeeping.
    fn tick(&mut self, now: Instant) {
        self.last_tick = now;
        self.update_led_shards();
        if now >= self.next_reload {
            self.next_reload = now + RELOAD_LANES;
            self.led.clone().into_iter().for_each(|shard| self.read_lanes(shard, None));
        }
        let running = self.active.iter().filter(|(_, active)| !active.is_ending);
        self.leases.renew(running.map(|(key, active)| (*key, &active.hold)));
        self.leases.sweep(&self.led, now);
        self.cancel_stopped_jobs();
        self.sites.sweep(false, now);
        self.context.settings.shaper.sweep(now);
        self.release_slowed(now);
        self.unpark(now);
        let (lanes, are_waiting) = self.backoffs.sweep(now);
        self.line_up(lanes);
        let scan = self.overdue.scan(&self.context, &self.led, now);
        let is_shared =
            self.context.acceptor.shards().all().into_iter().any(|one| self.leases.are_needed(one));
        // A node that has just joined leads nothing yet, but soon will.
        let poll = if is_shared || self.led.is_empty() { LEADER_POLL } else { POLL_MAX };
        self.idle_tick = if are_waiting { TICK } else { poll.min(scan) };
    }

    fn leads(&self, shard: ShardId) -> bool {
        self.context.acceptor.shards().group(shard).is_ok_and(|group| group.status().is_leader)
    }

    fn update_led_shards(&mut self) {
        let all = self.context.acceptor.shards().all();
        let led: BTreeSet<ShardId> = all.into_iter().filter(|shard| self.leads(*shard)).collect();
        if led == self.led {
            return;
        }
        self.lanes.keep(&led);
        for shard in &led - &self.led {
            self.read_lanes(shard, None);
            self.overdue.soon();
        }
        self.led = led;
    }

    /// Reads a page of the shard's lanes, off the runtime's threads.
    fn read_lanes(&mut self, shard: ShardId, after: Option<Lane>) {
        let store = self.context.store.clone();
        let read = move || {
            let mut page: Vec<(Lane, Position)> = Vec::new();
            while page.len() < PAGE_LANES {
                let last = page.last().map(|(lane, _)| lane).or(after.as_ref());
                let Some(next) = read::next_lane(&store, shard, last)? else { break };
                page.push(next);
            }
            Ok(page)
        };
        self.pages.spawn_blocking(move || (shard, read()));
    }

    fn add_lanes(&mut self, (shard, page): Page) {
        let page = match page {
            Ok(page) if self.led.contains(&shard) => page,
            Ok(_) => return,
            Err(error) => return self.unreadable(&error.into()),
        };
        if page.len() == PAGE_LANES {
            self.read_lanes(shard, page.last().map(|(lane, _)| lane.clone()));
        }
        let now_ms = now_ms();
        for (lane, first) in page {
            self.lanes.rewind(&Arc::new(LaneKey { shard, lane, is_late: false }), first, now_ms);
        }
    }

    fn unreadable(&mut self, error: &Error) {
        tracing::error!(%error, "cannot read the queue");
        self.next_reload = self.next_reload.min(Instant::now() + outcome::PAUSES.0);
    }

    /// Takes note of new due times.
    fn hear(&mut self, News { notices, unknown }: News) {
        let shards: BTreeSet<ShardId> =
            notices.iter().map(|(shard, _)| *shard).chain(unknown.clone()).collect();
        for shard in &unknown & &self.led {
            self.read_lanes(shard, None);
        }
        if shards.difference(&self.led).any(|shard| self.leads(*shard)) {
            self.tick(Instant::now());
        }
        if !shards.is_subset(&self.led) {
            self.idle_tick = self.idle_tick.min(LEADER_POLL);
        }
        let now_ms = now_ms();
        for (shard, notice) in notices {
            if !self.led.contains(&shard) {
                continue;
            }
            let lane = Arc::new(LaneKey { shard, lane: notice.lane, is_late: false });
            if notice.due_ms == 0 {
                // An operator has asked for an attempt, even if the destination is suspended.
                let target = turn::target(&self.place_of(&lane.lane).0, &lane.lane);
                let waiting = self.backoffs.clear(&target);
                self.line_up(waiting);
            }
            self.lanes.add(&lane, (notice.due_ms, notice.id), now_ms);
            self.explain_wait(&lane);
        }
    }

    fn unblock(&mut self, shard: ShardId) {
        let lanes = self.blocked.remove(&shard).unwrap_or_default();
        self.line_up(lanes);
    }

    /// Switches to the newest settings, and forgets what was learned under the old ones.
    fn reload(&mut self, newest: Arc<Context>) {
        if Arc::ptr_eq(&newest, &self.context) {
            return;
        }
        self.context = newest;
        self.resolved = Resolved::default();
        self.sites.sweep(true, Instant::now());
        let waiting = self.backoffs.clear_all();
        self.line_up(waiting);
        self.overdue.soon();
        self.idle_tick = Duration::ZERO;
    }
}
