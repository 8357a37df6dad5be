//! The queue scheduler: starts a task for each due entry, and caches idle connections.

use super::connection::Connection;
use super::job::{Context, Done};
use super::leases::{AHEAD, Hold, Leases, Step};
use super::overdue::Overdue;
use super::settings::Settings;
use crate::{Error, Routing, Schedule};
use estafette_delivery::Acceptor;
use estafette_queue::{EntryKey, LeaseRow, Wakeup, read};
use estafette_storage::{Store, now_ms};
use estafette_types::ShardId;
use std::collections::{BTreeSet, HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::task::{Id, JoinError, JoinSet};
use tokio::time::{Instant, sleep_until, timeout};

/// The number of concurrent tasks if no relay host is configured.
const TASKS: usize = 20;
/// The time for which an idle connection is cached.
const IDLE_MAX: Duration = Duration::from_secs(10);
/// The backoff after the relay host was unreachable.
const RELAY_BACKOFF: Duration = Duration::from_secs(5);
/// The initial backoff for an entry whose job failed. It doubles with each failure.
const HELD: Duration = Duration::from_secs(15);
/// The maximum backoff for such an entry.
const HELD_LONGEST: Duration = Duration::from_secs(15 * 60);
/// The maximum number of entries in backoff. Further entries are retried without delay.
const HELD_MAX: usize = 10_000;
/// The maximum interval between polls of the queue.
const POLL_MAX: Duration = Duration::from_secs(60);
/// The maximum poll interval if leadership can change, because that causes no wakeup.
const LEADER_POLL_MAX: Duration = Duration::from_secs(1);
/// The time that running deliveries get to finish at shutdown.
const STOP_MAX: Duration = Duration::from_secs(8);

/// Processes the queues of the shards that this node leads. The crate documentation lists its
/// guarantees.
pub struct Sender {
    context: Arc<Context>,
    wakeup: Arc<estafette_queue::Subscription>,
    tasks: JoinSet<Done>,
    busy: HashMap<Id, (EntryKey, Arc<Hold>)>,
    leases: Leases,
    /// The shards that this node led at the last poll.
    led: BTreeSet<ShardId>,
    overdue: Overdue,
    held: HashMap<EntryKey, Held>,
    idle: Vec<(Instant, Connection)>,
    /// The end of the backoff for an unreachable relay host.
    relay_down: Option<Instant>,
    /// The running jobs that began before a reload. Their connections are not reused.
    outdated: HashSet<Id>,
    /// The context with the newest settings, which `context` follows.
    reloads: watch::Sender<Arc<Context>>,
}

/// Changes the settings of a running [`Sender`].
#[derive(Clone)]
pub struct SenderHandle(watch::Sender<Arc<Context>>);

impl SenderHandle {
    /// Applies a new relay host and retry schedule to the deliveries that begin from now on.
    /// Running deliveries are not interrupted, and the retry times of queued mail stay as they are.
    ///
    /// # Errors
    /// As [`Sender::new`]. The previous settings then stay in use.
    pub fn reload(&self, routing: Routing, schedule: Schedule) -> Result<(), Error> {
        let old = Arc::clone(&self.0.borrow());
        let settings =
            Settings { router: old.settings.router.reloaded(routing)?, schedule, ..old.settings.clone() };
        self.0.send_replace(Arc::new(Context::new(old.store.clone(), old.acceptor.clone(), settings)?));
        Ok(())
    }
}

/// A due entry and its lease.
type Found = (EntryKey, Option<LeaseRow>);

/// The backoff of an entry whose job failed.
#[derive(Clone, Copy, Debug)]
struct Held {
    until: Instant,
    pause: Duration,
}

impl Sender {
    /// Creates the sender of a node. `wakeup` must be the one that the shards' state machines
    /// signal.
    ///
    /// # Errors
    /// [`Error::Authorities`], [`Error::RelayHost`] or [`Error::Tls`] if the relay settings are
    /// invalid.
    pub fn new(
        store: Store,
        acceptor: Acceptor,
        wakeup: Arc<Wakeup>,
        settings: Settings,
    ) -> Result<Sender, Error> {
        let overdue = Overdue::new(POLL_MAX.min(settings.schedule.retry_first));
        let leases = Leases::new(settings.leases, store.clone(), acceptor.shards().clone());
        let context = Arc::new(Context::new(store, acceptor, settings)?);
        Ok(Sender {
            reloads: watch::Sender::new(Arc::clone(&context)),
            outdated: HashSet::new(),
            context,
            leases,
            led: BTreeSet::new(),
            overdue,
            wakeup: wakeup.subscribe(),
            tasks: JoinSet::new(),
            busy: HashMap::new(),
            held: HashMap::new(),
            idle: Vec::new(),
            relay_down: None,
        })
    }

    /// Returns a handle for changing the settings while the sender runs.
    pub fn handle(&self) -> SenderHandle {
        SenderHandle(self.reloads.clone())
    }

    /// Runs until `stopping` becomes true or its sender is dropped. Running deliveries then get a
    /// few seconds to finish, and unused leases are released.
    pub async fn run(mut self, mut stopping: watch::Receiver<bool>) {
        let mut reloads = self.reloads.subscribe();
        reloads.mark_changed();
        loop {
            self.leases.renew(self.busy.values());
            self.update_led_shards();
            let overdue = self.overdue.scan(&self.context, &self.led);
            let look = self.begin().await.min(self.next_leader_check()).min(overdue);
            tokio::select! {
                biased;
                _ = stopping.wait_for(|stop| *stop) => break,
                Ok(()) = reloads.changed() => self.reload(),
                Some(ended) = self.tasks.join_next_with_id(), if !self.tasks.is_empty() => self.ended(ended),
                () = self.leases.completed() => {}
                _ = self.wakeup.next() => {}
                () = sleep_until(look) => {}
            }
            self.close_idle(IDLE_MAX);
        }
        let finish = async { while self.tasks.join_next().await.is_some() {} };
        if timeout(STOP_MAX, finish).await.is_err() {
            tracing::warn!("deliveries aborted at shutdown; they will be retried");
        }
        self.close_idle(Duration::ZERO);
        self.leases.release().await;
    }

    /// Switches to the newest settings, and forgets the state of the previous relay host.
    fn reload(&mut self) {
        let newest = Arc::clone(&self.reloads.borrow());
        if Arc::ptr_eq(&newest, &self.context) {
            return;
        }
        self.context = newest;
        self.outdated = self.busy.keys().copied().collect();
        self.relay_down = None;
        self.close_idle(Duration::ZERO);
        self.overdue.soon();
    }

    fn tasks_max(&self) -> usize {
        self.context.settings.router.relay_connections().unwrap_or(TASKS)
    }

    /// Starts jobs for due entries up to the concurrency limit, and returns the time of the next
    /// poll.
    async fn begin(&mut self) -> Instant {
        let now = Instant::now();
        if let Some(until) = self.relay_down.filter(|until| *until > now) {
            return until;
        }
        self.relay_down = None;
        let free = self.tasks_max().saturating_sub(self.tasks.len());
        if free == 0 {
            return now + POLL_MAX;
        }
        let ahead = if self.needs_leases() { AHEAD } else { 0 };
        let waiting = self.held.len() + self.leases.seen();
        let (due, next_ms) = match self.due(free + self.tasks.len() + waiting + ahead).await {
            Ok(found) => found,
            Err(error) => {
                tracing::error!(%error, "cannot read the queue");
                return now + HELD;
            }
        };
        let foreign = self.start(due, free, ahead, now);
        let next = next_ms.map(|next| now + Duration::from_millis(next.saturating_sub(now_ms())));
        let idle = self.idle.first().map(|(since, _)| *since + IDLE_MAX);
        let held = self.held.values().map(|held| held.until).filter(|until| *until > now).min();
        [next, idle, held, foreign].into_iter().flatten().fold(now + POLL_MAX, Instant::min)
    }

    /// Starts up to `free` jobs, and requests leases for further entries. Returns the earliest time
    /// at which another node's lease can be taken over.
    fn start(&mut self, due: Vec<Found>, free: usize, ahead: usize, now: Instant) -> Option<Instant> {
        self.leases.keep(&due.iter().map(|(key, _)| *key).collect::<Vec<_>>());
        let busy: HashSet<EntryKey> = self.busy.values().map(|(key, _)| *key).collect();
        let (mut room, mut wanted, mut foreign) = (free, Vec::new(), None::<Instant>);
        for (key, lease) in due {
            let held = self.held.get(&key).is_some_and(|held| held.until > now);
            if held || busy.contains(&key) {
                continue;
            }
            match self.leases.next_step(key, lease, now) {
                Step::Work(hold) if room > 0 => {
                    room -= 1;
                    self.leases.begun(key);
                    let connection = self.idle.pop().map(|(_, connection)| connection);
                    let context = Arc::clone(&self.context);
                    let task = self.tasks.spawn(context.work(key, Arc::clone(&hold), connection));
                    self.busy.insert(task.id(), (key, hold));
                }
                Step::Work(_) => {}
                Step::Lease(over) => wanted.push((key, over)),
                Step::Leave(until) => foreign = foreign.into_iter().chain([until]).min(),
            }
        }
        // Refill the advance leases in a batch when half of them are used.
        if room > 0 || wanted.len() > ahead / 2 {
            wanted.truncate(room + ahead);
            self.leases.request(wanted);
        }
        foreign
    }

    fn needs_leases(&self) -> bool {
        self.led.iter().any(|shard| self.leases.are_needed(*shard))
    }

    /// Returns the latest time for the next check of leadership.
    fn next_leader_check(&self) -> Instant {
        let shards = self.context.acceptor.shards().all();
        let alone = !shards.into_iter().any(|shard| self.leases.are_needed(shard));
        Instant::now() + if alone { POLL_MAX } else { LEADER_POLL_MAX }
    }

    /// Reads the due entries of the led shards with their leases, oldest first, and the next due
    /// time.
    async fn due(&self, limit: usize) -> Result<(Vec<Found>, Option<u64>), Error> {
        let store = self.context.store.clone();
        let shards: Vec<(ShardId, bool)> =
            self.led.iter().map(|shard| (*shard, self.leases.are_needed(*shard))).collect();
        let read = tokio::task::spawn_blocking(move || {
            let (mut due, mut next) = (Vec::new(), None::<u64>);
            for (shard, claimed) in shards {
                let found = read::due(&store, shard, now_ms(), limit)?;
                for (time_ms, id) in found.entries {
                    let lease = if claimed { read::lease(&store, shard, id)? } else { None };
                    due.push((time_ms, EntryKey { shard, id }, lease));
                }
                next = next.into_iter().chain(found.next_ms).min();
            }
            due.sort_unstable_by_key(|(time_ms, key, _)| (*time_ms, *key));
            Ok((due.into_iter().map(|(_, key, lease)| (key, lease)).collect(), next))
        });
        // The runtime is shutting down.
        read.await.unwrap_or(Ok((Vec::new(), None)))
    }

    fn update_led_shards(&mut self) {
        let shards = self.context.acceptor.shards();
        let leads = |shard: &ShardId| shards.group(*shard).is_ok_and(|group| group.status().is_leader);
        let led: BTreeSet<ShardId> = shards.all().into_iter().filter(leads).collect();
        if led.difference(&self.led).next().is_some() {
            self.overdue.soon();
        }
        self.led = led;
    }

    fn ended(&mut self, ended: Result<(Id, Done), JoinError>) {
        let now = Instant::now();
        let (id, done) = match ended {
            Ok((id, done)) => (id, Some(done)),
            Err(error) => (error.id(), None),
        };
        let is_outdated = self.outdated.remove(&id);
        let Some((key, _)) = self.busy.remove(&id) else { return };
        let Some(done) = done else {
            tracing::error!(queue_entry = %key, "queue job panicked");
            self.hold(key, now);
            return;
        };
        match done.problem {
            Some(error) => {
                tracing::warn!(queue_entry = %key, %error, "queue job failed; backing off");
                self.hold(key, now);
            }
            None => drop(self.held.remove(&key)),
        }
        if is_outdated {
            drop(done.connection.map(|connection| tokio::spawn(connection.quit())));
            return;
        }
        if done.relay_down {
            self.relay_down = Some(now + self.pause(RELAY_BACKOFF));
        }
        self.idle.extend(done.connection.map(|connection| (now, connection)));
    }

    /// Caps a backoff at the schedule's minimum backoff.
    fn pause(&self, pause: Duration) -> Duration {
        pause.min(self.context.settings.schedule.retry_first)
    }

    fn hold(&mut self, key: EntryKey, now: Instant) {
        let before = self.held.get(&key).map(|held| held.pause.saturating_mul(2));
        let pause = before.unwrap_or(self.pause(HELD)).min(HELD_LONGEST);
        if before.is_some() || self.held.len() < HELD_MAX {
            self.held.insert(key, Held { until: now + pause, pause });
        }
    }

    /// Closes the connections that have been idle for at least `time`.
    fn close_idle(&mut self, time: Duration) {
        let now = Instant::now();
        let old = self.idle.partition_point(|(since, _)| now.duration_since(*since) >= time);
        for (_, connection) in self.idle.drain(..old) {
            tokio::spawn(connection.quit());
        }
    }
}
