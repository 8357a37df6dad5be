//! The start of jobs: gives a lane its turn, and claims recipients of its first entry.

use super::backoff::{Target, Verdict};
use super::fair::{Owner, claimant};
use super::{LaneRef, Place, Running, Scheduler, Ticket, slowed};
use crate::job::{FORWARDING_STOPPED, Gate, Order, TEAM_STOPPED};
use crate::leases::{AHEAD, Hold, Step};
use crate::shaping::SiteKey;
use crate::{Error, Route};
use estafette_mailstore::Stop;
use estafette_queue::{
    ACCOUNT_HOLD, Command, Destination, Entry, EntryId, EntryKey, Lane, LastReply, State, read,
};
use estafette_storage::now_ms;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The number of recipients per transaction that every server must accept (RFC 5321 §4.5.3.1.8).
const TRANSACTION_RECIPIENTS: usize = 100;
/// The same for LMTP. Mailman refuses a whole message with one reply instead of one for each recipient, so
/// a transaction with several would wait for the others until its timeout.
const LMTP_RECIPIENTS: usize = 1;
/// The number of turns between two looks at the scheduler's events.
const TURNS_MAX: usize = 256;
/// The time after which no further turn begins. Each reads an entry, which may have a thousand
/// recipients and as many lanes.
const TURNS_TIME_MAX: Duration = Duration::from_millis(3);
/// The index that a job of the local lane claims besides its recipients. It stands for the DSNs.
const DSNS: u32 = u32::MAX;
/// The interval at which an entry that another node has leased is looked at again.
const FOREIGN_POLL: Duration = Duration::from_secs(1);

/// What a lane can do about an entry now.
#[derive(Debug, Default, PartialEq, Eq)]
struct Choice {
    /// The recipients for one job.
    indexes: Vec<u32>,
    /// Whether further recipients are due, but claimed or in need of another transaction.
    has_more: bool,
    /// The earliest time at which another recipient of the lane is due, in ms since 1970.
    later_ms: Option<u64>,
}

/// The result of looking at the first entry of a lane.
enum Found {
    Nothing,
    /// The lane must wait for a lease or a commit.
    Blocked,
    Work(Box<Entry>, Ticket, Arc<Hold>),
}

pub(super) fn target(place: &Place, lane: &Lane) -> Target {
    match (place, &lane.destination) {
        (Place::Direct(_), Destination::Remote { domain, .. }) => (place.clone(), Some(domain.clone())),
        _ => (place.clone(), None),
    }
}

/// Chooses the recipients of `lane` for one job, and adds those of other lanes that `joins` allows. A remote
/// job has at most `recipients_max`.
fn choose(
    entry: &Entry,
    lane: &Lane,
    claimed: &BTreeSet<u32>,
    now_ms: u64,
    recipients_max: usize,
    joins: impl Fn(&Lane) -> bool,
) -> Choice {
    let mut choice = Choice::default();
    let mut others = Vec::new();
    let is_local = lane.destination == Destination::Local;
    if is_local && claimed.contains(&DSNS) {
        return Choice { has_more: true, ..choice };
    }
    let origin = |index: u32| {
        let hops = entry.control.forwarders.get(&index);
        // A copy for an old server or for a member of a list has header fields for its one recipient.
        let is_personal = entry.relayed(index).is_some() || hops.is_some_and(|hops| hops.list.is_some());
        (entry.written_to(index), hops, is_personal.then_some(index))
    };
    let fits = |indexes: &[u32], index| {
        let is_alike = indexes.first().is_none_or(|first| origin(*first) == origin(index));
        !claimed.contains(&index) && (is_local || (is_alike && indexes.len() < recipients_max))
    };
    for (index, recipient) in entry.pending().filter(|_| entry.control.hold.is_none()) {
        let own = entry.lane(index, recipient);
        let next_ms = entry.retry(index).next_ms;
        match (own == *lane, next_ms <= now_ms) {
            (true, true) if fits(&choice.indexes, index) => choice.indexes.push(index),
            (true, true) => choice.has_more = true,
            (true, false) => choice.later_ms = Some(choice.later_ms.map_or(next_ms, |ms| ms.min(next_ms))),
            (false, true) => others.push((index, own)),
            (false, false) => {}
        }
    }
    for (index, own) in others {
        if !is_local && !choice.indexes.is_empty() && fits(&choice.indexes, index) && joins(&own) {
            choice.indexes.push(index);
        }
    }
    choice.indexes.sort_unstable();
    if is_local && (entry.owes_dsn() || !choice.indexes.is_empty()) {
        choice.indexes.push(DSNS);
    }
    choice
}

impl Scheduler {
    /// Starts the jobs for which there is room. Returns true if it stopped before it was done.
    pub(super) fn dispatch(&mut self, now: Instant) -> bool {
        let now_ms = now_ms();
        let began = std::time::Instant::now();
        for _ in (0..TURNS_MAX).take_while(|turn| *turn == 0 || began.elapsed() < TURNS_TIME_MAX) {
            let woken = self.lanes.woken(now_ms);
            let was_woken = woken.is_some();
            self.line_up(woken);
            match self.sites.next(now) {
                Some((place, lane)) => self.turn(&place, lane, now, now_ms),
                None if was_woken => {}
                None => return false,
            }
        }
        true
    }

    /// Lines lanes up at their sites.
    pub(super) fn line_up(&mut self, lanes: impl IntoIterator<Item = LaneRef>) {
        for lane in lanes {
            let place = if lane.is_late { Place::Late } else { self.place_of(&lane.lane).0 };
            self.push(&place, lane);
        }
    }

    fn push(&mut self, place: &Place, lane: LaneRef) {
        let owner = self.owner_of(&lane.lane);
        self.sites.push(place, owner, lane);
    }

    fn owner_of(&self, lane: &Lane) -> Owner {
        Owner::of(&self.context.acceptor.directory().read(), lane)
    }

    /// Returns the place of a lane, and its route if that is a relay host.
    pub(super) fn place_of(&self, lane: &Lane) -> (Place, Option<Route>) {
        let Destination::Remote { domain, via } = &lane.destination else { return (Place::Local, None) };
        let settings = &self.context.settings;
        let pool = {
            let directory = self.context.acceptor.directory().read();
            if let Some(route) = settings.router.old_server(&directory, domain).filter(|_| via.is_none()) {
                let pool = settings.shaper.settings().pool_of(None, false).to_owned();
                let site = Arc::new(SiteKey { name: route.site().to_owned(), pool });
                return (Place::Relay(site, route.max_connections().unwrap_or(1)), Some(route));
            }
            let own = lane.sender.as_ref().and_then(|sender| directory.sending_of(sender)?.pool.as_deref());
            let imposed = directory.customer_pool(lane.sender.as_ref(), lane.account);
            imposed.unwrap_or(settings.shaper.settings().pool_of(own, lane.forwarded)).to_owned()
        };
        let site = |name: &str| Arc::new(SiteKey { name: name.to_owned(), pool });
        match settings.router.relay_for(domain, via.as_deref(), lane.sender.as_ref()) {
            Some(route) => {
                (Place::Relay(site(route.site()), route.max_connections().unwrap_or(1)), Some(route))
            }
            None => (Place::Direct(site(self.resolved.site(domain))), None),
        }
    }

    fn turn(&mut self, place: &Place, lane: LaneRef, now: Instant, now_ms: u64) {
        let (own, route) = self.place_of(&lane.lane);
        if own != *place && !lane.is_late {
            return self.push(&own, lane);
        }
        let Some(id) = self.front(&lane, now_ms) else { return };
        let target = target(&own, &lane.lane);
        let verdict = if lane.is_late { Verdict::Send } else { self.backoffs.verdict(&target, now) };
        if matches!(verdict, Verdict::Wait) {
            return self.backoffs.wait(&target, lane);
        }
        let slow_downs = self.slow_downs(&own, &lane.lane);
        if !lane.is_late && self.keep_slowed(&own, &lane, &slow_downs, now) {
            return;
        }
        let is_lmtp = route.as_ref().is_some_and(Route::is_lmtp);
        let recipients_max = if is_lmtp { LMTP_RECIPIENTS } else { TRANSACTION_RECIPIENTS };
        let found = match self.recorder.is_stalled(lane.shard, now) {
            true => Ok(Found::Blocked),
            false => self.find(place, &lane, id, recipients_max, now, now_ms),
        };
        if matches!(found, Ok(Found::Blocked)) {
            self.sites.keep_turn(&lane);
            return self.blocked.entry(lane.shard).or_default().push(lane);
        }
        self.lanes.pop(&lane);
        match found {
            Ok(Found::Work(entry, ticket, hold)) => {
                let indexes = ticket.indexes.iter().copied().filter(|index| *index != DSNS).collect();
                let key = ticket.key();
                let lane = Arc::clone(&lane);
                let may_move =
                    target.1.as_ref().is_some_and(|domain| !self.resolved.is_unstable(domain, now));
                let claimant = claimant(&self.context.acceptor.directory().read(), &lane.lane);
                let order = Order {
                    key,
                    entry: *entry,
                    indexes,
                    gate: Arc::new(Gate::new(hold)),
                    claimant,
                    lane,
                    place: own,
                    may_move,
                    route,
                    slow_downs,
                };
                self.start(order, ticket, target, verdict, now);
            }
            Ok(_) => {}
            Err(error) => self.failed(&lane, id, &error, now),
        }
        if self.front(&lane, now_ms).is_some() {
            self.push(place, lane);
        }
    }

    fn front(&mut self, lane: &LaneRef, now_ms: u64) -> Option<EntryId> {
        let front = self.lanes.front(&self.context.store, lane, now_ms);
        front.inspect_err(|error| self.unreadable(error)).ok().flatten()
    }

    /// Reads an entry, and claims its due recipients in `lane`.
    fn find(
        &mut self,
        place: &Place,
        lane: &LaneRef,
        id: EntryId,
        recipients_max: usize,
        now: Instant,
        now_ms: u64,
    ) -> Result<Found, Error> {
        let key = EntryKey { shard: lane.shard, id };
        if self.unrecorded.contains(&key) {
            return Ok(Found::Nothing);
        }
        let entry = read::entry(&self.context.store, key.shard, id)?;
        let is_wanted = |entry: &Entry| {
            !lane.is_late
                || self.context.settings.schedule.is_late(entry, now_ms)
                || (slowed::lacks_reply(entry, &lane.lane)
                    && !self.slow_downs(&self.place_of(&lane.lane).0, &lane.lane).is_empty())
        };
        let Some(entry) = entry.filter(is_wanted) else { return Ok(Found::Nothing) };
        let active = self.active.get(&key);
        let none = BTreeSet::new();
        // One transaction serves all domains that go to the same relay host.
        let joins = |other: &Lane| matches!(place, Place::Relay(..)) && self.place_of(other).0 == *place;
        let claimed = active.map_or(&none, |active| &active.claimed);
        let choice = choose(&entry, &lane.lane, claimed, now_ms, recipients_max, joins);
        let is_closed = active.is_some_and(|active| active.is_ending || !active.hold.is_good());
        if choice.indexes.is_empty() || is_closed {
            if choice.has_more || is_closed {
                self.revisit(key, lane);
            } else if let Some(later_ms) = choice.later_ms {
                self.lanes.rewind(lane, (later_ms, id), now_ms);
            }
            return Ok(Found::Nothing);
        }
        let step = match active {
            Some(active) => Step::Work(Arc::clone(&active.hold)),
            None => self.leases.next_step(key, now)?,
        };
        let hold = match step {
            Step::Work(hold) => hold,
            Step::Lease => {
                self.lease_ahead(place, lane, now)?;
                return Ok(Found::Blocked);
            }
            Step::Leave => {
                self.park(lane, id, FOREIGN_POLL, now);
                return Ok(Found::Nothing);
            }
        };
        self.leases.begun(key);
        let active = self.active.entry(key).or_default();
        active.hold = Arc::clone(&hold);
        active.tickets += 1;
        active.claimed.extend(&choice.indexes);
        if choice.has_more {
            self.revisit(key, lane);
        }
        // Refill the advance leases in a batch when half of them are used.
        let ahead = self.lanes.listed(lane).nth(AHEAD / 2).map(|id| EntryKey { id, ..key });
        if hold.token().is_some() && ahead.is_some_and(|key| !self.leases.knows(key)) {
            self.lease_ahead(place, lane, now).unwrap_or_else(|error| self.unreadable(&error));
        }
        let ticket = Ticket { lane: Arc::clone(lane), id, indexes: choice.indexes, revisit: false };
        Ok(Found::Work(Box::new(entry), ticket, hold))
    }

    /// Makes `lane` look at an active entry again when one of its tickets is returned.
    fn revisit(&mut self, key: EntryKey, lane: &LaneRef) {
        if let Some(active) = self.active.get_mut(&key).filter(|active| !active.waiting.contains(lane)) {
            active.waiting.push(Arc::clone(lane));
        }
    }

    /// Requests leases for the next entries of a lane, unless a rate limit would let them expire.
    fn lease_ahead(&mut self, place: &Place, lane: &LaneRef, now: Instant) -> Result<(), Error> {
        if self.sites.allowance(place, now).interval.is_some()
            || !self.slow_downs(place, &lane.lane).is_empty()
        {
            return Ok(());
        }
        for key in self.lanes.listed(lane).take(AHEAD).map(|id| EntryKey { shard: lane.shard, id }) {
            if !self.active.contains_key(&key) && !self.leases.knows(key) {
                self.leases.next_step(key, now)?;
            }
        }
        Ok(())
    }

    /// Starts a job, or records its result at once if it needs no attempt.
    fn start(&mut self, order: Order, ticket: Ticket, target: Target, verdict: Verdict, now: Instant) {
        if let Some(commands) = self.stopped(&order) {
            return self.record(Ticket { revisit: true, ..ticket }, commands, now);
        }
        if ticket.lane.is_late && !self.context.settings.schedule.is_late(&order.entry, now_ms()) {
            return match slowed::explanation(&order) {
                Some(commands) => self.record(ticket, commands, now),
                None => self.settle(ticket),
            };
        }
        // A recipient that has moved here does not wait for its old server to come back.
        let is_exempt = matches!(verdict, Verdict::Defer) && self.context.has_moved(&order);
        let verdict = if is_exempt { Verdict::Send } else { verdict };
        self.backoffs.apply(&target, verdict);
        if ticket.lane.is_late || matches!(verdict, Verdict::Defer) {
            let commands = self.deferral(&order, self.backoffs.reply(&target));
            return self.record(Ticket { revisit: true, ..ticket }, commands, now);
        }
        if let Some(site) = order.place.site() {
            self.context.settings.shaper.pace(site, &order.slow_downs, now);
        }
        let owner = self.owner_of(&order.lane.lane);
        let link = self.sites.begin(&order.place, &owner, target.1.as_ref(), now);
        let context = Arc::clone(&self.context);
        let order = Arc::new(order);
        let task = self.jobs.spawn(context.task(Arc::clone(&order), link));
        let is_probe = matches!(verdict, Verdict::Probe);
        self.running.insert(task.id(), Running { ticket, target, is_probe, context, owner, order, task });
    }

    /// Returns the commands that record a hold or a suspension, if one stops a remote order. All
    /// recipients of an order have the same forwarders.
    fn stopped(&self, order: &Order) -> Option<Vec<Command>> {
        let index = order.indexes.first().filter(|_| order.place != Place::Local)?;
        let stop = Stop::of(&self.context.acceptor.directory().read(), &order.entry, *index)?;
        Some(match stop {
            Stop::Author => vec![Command::Hold { id: order.key.id, reason: ACCOUNT_HOLD.to_owned() }],
            Stop::Forwarder | Stop::Team => {
                let text = if stop == Stop::Team { TEAM_STOPPED } else { FORWARDING_STOPPED };
                let reply = LastReply::own(450, (4, 7, 1), text);
                let results = order.recipients().map(|(index, _)| (index, State::Pending, reply.clone()));
                self.context.commands(order, results.collect(), None)
            }
        })
    }

    /// Defers recipients without an attempt, with the last `failure` of their destination.
    fn deferral(&self, order: &Order, failure: Option<&LastReply>) -> Vec<Command> {
        let results = order.recipients().map(|(index, recipient)| {
            let reply = failure.or(recipient.last.as_ref()).cloned();
            let busy =
                || LastReply::own(451, (4, 4, 5), "Not attempted yet: too much mail for this destination");
            (index, State::Pending, reply.unwrap_or_else(busy))
        });
        let note = failure
            .map(|reply| format!("Not attempted: delivery is suspended after this failure: {reply}\n"));
        self.context.commands(order, results.collect(), note)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_queue::samples::{entry, recipient};

    #[test]
    fn a_job_takes_the_due_and_unclaimed_recipients_of_its_lane() {
        let mut entry =
            entry(["a@x.example", "b@y.example", "c@x.example", "d@x.example"].map(recipient).into());
        entry.control.retries.insert(3, estafette_queue::Retry { attempts: 1, next_ms: 900 });
        let lane = entry.lane(0, &entry.recipients[0]);
        let choice = |claimed: &[u32], joins| {
            choose(&entry, &lane, &claimed.iter().copied().collect(), 5, 9, |_| joins)
        };
        assert_eq!(choice(&[], false), Choice { indexes: vec![0, 2], has_more: false, later_ms: Some(900) });
        assert_eq!(choice(&[], true).indexes, [0, 1, 2]);
        assert_eq!(choice(&[0, 2], true), Choice { indexes: vec![], has_more: true, later_ms: Some(900) });
        assert_eq!(choose(&entry, &entry.local_lane(), &BTreeSet::new(), 5, 9, |_| true), Choice::default());
        let single = choose(&entry, &lane, &BTreeSet::new(), 5, 1, |_| true);
        assert_eq!(single, Choice { indexes: vec![0], has_more: true, later_ms: Some(900) });
    }
}
