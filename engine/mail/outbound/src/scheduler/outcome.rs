//! The end of jobs: what they teach about their destination, and the commit of their results.

use super::recorder::Recorded;
use super::{LaneRef, Parked, Place, Running, Scheduler, Ticket};
use crate::Error;
use crate::job::{Done, End, Reach};
use estafette_mailstore::Stop;
use estafette_queue::{Command, EntryId, EntryKey};
use estafette_types::ShardId;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::{Id, JoinError};
use tokio::time::Instant;

/// The first and the longest pause for an entry whose job failed. It doubles with each failure.
pub(super) const PAUSES: (Duration, Duration) = (Duration::from_secs(15), Duration::from_secs(15 * 60));
/// The maximum number of parked entries. Further ones wait until the lanes are read anew.
const PARKED_MAX: usize = 10_000;
/// The time for which the pause of an entry is remembered after its end.
const PAUSE_MEMORY: Duration = Duration::from_secs(30);

impl Scheduler {
    /// Ends the remote jobs whose mail a hold or a suspension now stops. A job that has sent the end of
    /// its message waits for the reply.
    pub(super) fn cancel_stopped_jobs(&self) {
        let directory = self.context.acceptor.directory().read();
        for Running { order, task, .. } in self.running.values() {
            let Some(index) = order.indexes.first().filter(|_| order.place != Place::Local) else { continue };
            if Stop::of(&directory, &order.entry, *index).is_some() && order.gate.cancel() {
                let queue_id = EntryId(order.entry.message);
                tracing::info!(queue_entry = %order.key, %queue_id, "delivery attempt ended by a hold");
                task.abort();
            }
        }
    }

    pub(super) fn ended(&mut self, ended: Result<(Id, Done), JoinError>) {
        let now = Instant::now();
        let (id, Done { link, reach, end }) = ended.unwrap_or_else(|error| {
            (error.id(), Done { link: None, reach: Reach::Unknown, end: Err(Error::Panicked) })
        });
        let Some(running) = self.running.remove(&id) else { return };
        let Running { ticket, target, is_probe, context, owner, order, .. } = running;
        let is_current = Arc::ptr_eq(&context, &self.context);
        self.sites.end(&target.0, &owner, link, is_current, now);
        let mut lanes = if is_probe { self.backoffs.probed(&target) } else { Vec::new() };
        match reach {
            Reach::Up => lanes.extend(self.backoffs.clear(&target)),
            Reach::Down(reply) if is_current => {
                self.backoffs.failed(&target, reply, &context.settings.schedule, now)
            }
            Reach::Down(_) | Reach::Unknown => {}
        }
        match end {
            Ok(End::Attempted { commands, is_complete }) => {
                self.record(Ticket { revisit: !is_complete, ..ticket }, commands, now);
            }
            Ok(End::Moved(site)) => {
                if let Some(domain) = target.1.filter(|_| is_current) {
                    self.resolved.found(domain, site, now);
                }
                self.settle(Ticket { revisit: true, ..ticket });
            }
            Ok(End::Slow) => {
                if let Some(domain) = target.1 {
                    self.resolved.isolate(domain, now);
                }
                self.settle(Ticket { revisit: true, ..ticket });
            }
            Ok(End::Refused) => {
                self.sites.refused(&target.0, ticket.id.spread(now.elapsed().subsec_nanos()), now);
                self.settle(Ticket { revisit: true, ..ticket });
            }
            Ok(End::Early) => self.settle(Ticket { revisit: true, ..ticket }),
            // The next turn of the lane records the hold.
            Err(_) if order.gate.is_cancelled() => self.settle(Ticket { revisit: true, ..ticket }),
            Err(error) => {
                self.failed(&ticket.lane, ticket.id, &error, now);
                self.settle(ticket);
            }
        }
        self.line_up(lanes);
    }

    /// Queues the commands of a job for the next proposal. The last results of an entry's only job
    /// end its lease.
    pub(super) fn record(&mut self, ticket: Ticket, commands: Vec<Command>, now: Instant) {
        let Some(active) = self.active.get_mut(&ticket.key()) else { return };
        let token = active.hold.token();
        let last = commands.iter().rposition(|command| matches!(command, Command::Attempted { .. }));
        let last = last.filter(|_| token.is_some() && active.tickets == 1 && active.waiting.is_empty());
        active.is_ending = last.is_some();
        let commands =
            commands.into_iter().enumerate().map(|(at, one)| one.under_lease(token, Some(at) == last));
        self.recorder.add(ticket, commands.collect(), now);
    }

    pub(super) fn committed(&mut self, shard: ShardId, tickets: Vec<Ticket>, result: &Recorded) {
        self.unrecorded.extend(result.iter().flatten().map(|&id| EntryKey { shard, id }));
        for mut ticket in tickets {
            if let Err(error) = result {
                self.failed(&ticket.lane, ticket.id, error, Instant::now());
                ticket.revisit = false;
            }
            self.settle(ticket);
        }
        self.unblock(shard);
    }

    /// Returns a ticket, which frees its recipients for other jobs.
    pub(super) fn settle(&mut self, ticket: Ticket) {
        let key = ticket.key();
        let Some(active) = self.active.get_mut(&key) else { return };
        active.tickets = active.tickets.saturating_sub(1);
        for index in &ticket.indexes {
            active.claimed.remove(index);
        }
        let mut lanes = std::mem::take(&mut active.waiting);
        if ticket.revisit && !lanes.contains(&ticket.lane) {
            lanes.push(ticket.lane);
        }
        if active.tickets == 0
            && let Some(active) = self.active.remove(&key).filter(|active| !active.is_ending)
        {
            self.leases.put_back(key, active.hold);
        }
        for lane in lanes.iter().filter(|lane| self.led.contains(&lane.shard)) {
            self.lanes.put_back(lane, key.id);
        }
    }

    /// Backs off from an entry whose job failed.
    pub(super) fn failed(&mut self, lane: &LaneRef, id: EntryId, error: &Error, now: Instant) {
        let entry = estafette_queue::read::entry(&self.context.store, lane.shard, id).ok().flatten();
        let queue_id = entry.map(|entry| tracing::field::display(EntryId(entry.message)));
        tracing::warn!(queue_entry = %EntryKey { shard: lane.shard, id }, queue_id, %error, "queue job failed; backing off");
        let before = self.parked.get(&(Arc::clone(lane), id)).map(|parked| parked.pause.saturating_mul(2));
        let first = PAUSES.0.min(self.context.settings.schedule.retry_first);
        self.park(lane, id, before.unwrap_or(first).min(PAUSES.1), now);
    }

    pub(super) fn park(&mut self, lane: &LaneRef, id: EntryId, pause: Duration, now: Instant) {
        let key = (Arc::clone(lane), id);
        if self.parked.len() < PARKED_MAX || self.parked.contains_key(&key) {
            self.parked.insert(key, Parked { until: now + pause, pause, is_over: false });
        }
    }

    /// Returns the entries whose pause is over to their lanes.
    pub(super) fn unpark(&mut self, now: Instant) {
        self.parked.retain(|(lane, id), parked| {
            let is_led = self.led.contains(&lane.shard);
            if is_led && parked.until <= now && !std::mem::replace(&mut parked.is_over, true) {
                self.lanes.put_back(lane, *id);
            }
            is_led && now < parked.until + PAUSE_MEMORY
        });
    }
}
