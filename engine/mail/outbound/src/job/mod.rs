//! A job: the work for some recipients of one queue entry at one destination.
//!
//! A job changes no queue row. It returns the commands that record its results, and the scheduler
//! commits them. `local` serves local recipients and DSNs, and `remote` speaks SMTP. `hosted` first
//! decides anew on the recipients in hosted domains, and `journal` on the archive of a report.

mod gate;
mod hosted;
mod journal;
mod local;
mod remote;

pub(crate) use gate::Gate;
pub(crate) use remote::Link;

use crate::prepare::CONVERTING_KIB_MAX;
use crate::scheduler::{LaneRef, Place};
use crate::settings::Settings;
use crate::{Error, Route};
use estafette_delivery::Acceptor;
use estafette_node::admission::{Claimant, Pool, Shares};
use estafette_queue::{
    Command, Destination, Entry, EntryId, EntryKey, LastReply, LocalAction, Recipient, State,
};
use estafette_storage::{Blob, Store};
use estafette_types::ShardId;
use std::sync::Arc;

/// The memory budget for outgoing messages across all connections, in KiB.
const SENDING_KIB_MAX: usize = 128 * 1024;
/// The reply for a recipient whose forwarder is held or suspended. Strangers read it in DSNs.
pub(crate) const FORWARDING_STOPPED: &str = "Forwarding is suspended for this address";
/// The reply for a member's mail from the address of a team that is held or suspended.
pub(crate) const TEAM_STOPPED: &str = "The outgoing mail of this address is on hold";

/// The state that all jobs share.
pub(crate) struct Context {
    pub(crate) store: Store,
    pub(crate) acceptor: Acceptor,
    pub(crate) settings: Settings,
    memory: Pool,
    converting: Pool,
}

/// What a job is to do.
pub(crate) struct Order {
    pub(crate) key: EntryKey,
    pub(crate) entry: Entry,
    /// The recipients, in ascending order. Remote ones share their `Delivered-To` header and forwarders.
    pub(crate) indexes: Vec<u32>,
    pub(crate) gate: Arc<Gate>,
    /// Whose shares the job uses.
    pub(crate) claimant: Claimant,
    pub(crate) lane: LaneRef,
    pub(crate) place: Place,
    /// Whether the job ends unsent if its look-up gives another site than `place`.
    pub(crate) may_move: bool,
    /// The route, if it is known without a look-up.
    pub(crate) route: Option<Route>,
    /// The slow-downs that cover the mail, beginning with that of its sender.
    pub(crate) slow_downs: Vec<crate::Scope>,
}

/// The result of a job.
pub(crate) struct Done {
    /// A connection that can be reused.
    pub(crate) link: Option<Link>,
    pub(crate) reach: Reach,
    pub(crate) end: Result<End, Error>,
}

/// What a job has learned about its destination.
pub(crate) enum Reach {
    Unknown,
    Up,
    Down(LastReply),
}

/// How a job ended. Except for `Attempted`, nothing was sent and the entry is still due.
pub(crate) enum End {
    Attempted {
        commands: Vec<Command>,
        /// Whether remote servers have accepted all recipients of the job.
        is_complete: bool,
    },
    /// The domain belongs to the site with this name, and must wait for its turn there.
    Moved(String),
    /// The look-ups of the domain are too slow for a shared site, and must be repeated elsewhere.
    Slow,
    /// The cluster has as many connections as the site allows.
    Refused,
    /// The rate of the site allows no message yet.
    Early,
}

/// The results to record: recipient index, new state and reply.
pub(crate) type Results = Vec<(u32, State, LastReply)>;

/// A running job.
pub(crate) struct Job<'a> {
    pub(crate) context: &'a Context,
    pub(crate) key: EntryKey,
    order: &'a Order,
    link: Option<Link>,
    reach: Reach,
    /// Whether the mail goes to the old server of a hosted domain.
    to_old_server: bool,
}

impl Order {
    fn recipient(&self, index: u32) -> Option<&Recipient> {
        self.entry.recipients.get(usize::try_from(index).ok()?)
    }

    pub(crate) fn recipients(&self) -> impl Iterator<Item = (u32, &Recipient)> {
        self.indexes.iter().filter_map(|index| Some((*index, self.recipient(*index)?)))
    }
}

impl Context {
    pub(crate) fn new(store: Store, acceptor: Acceptor, settings: Settings) -> Context {
        let memory = Pool::new("sending-buffers", Shares::new(SENDING_KIB_MAX, SENDING_KIB_MAX / 4 * 3));
        let converting = Pool::new("conversions", Shares::new(2 * CONVERTING_KIB_MAX, CONVERTING_KIB_MAX));
        Context { store, acceptor, settings, memory, converting }
    }

    /// Returns the task for an order. Its costly steps count in the same share as its connection.
    pub(crate) fn task(
        self: &Arc<Context>,
        order: Arc<Order>,
        link: Option<Link>,
    ) -> impl Future<Output = Done> + Send + use<> {
        let submitter = order.entry.submitter;
        let claimant = order.claimant;
        let work = Box::pin(Arc::clone(self).work(order, link));
        estafette_watchdog::watch("queue", async move {
            estafette_watchdog::describe("send", submitter);
            estafette_node::admission::metered(claimant, work).await
        })
    }

    /// Carries out an order, on a cached connection if there is one.
    pub(crate) async fn work(self: Arc<Context>, order: Arc<Order>, link: Option<Link>) -> Done {
        let mut job = Job {
            context: &self,
            key: order.key,
            order: &order,
            link,
            reach: Reach::Unknown,
            to_old_server: false,
        };
        let end = match (self.detour(&order.entry), &order.lane.lane.destination) {
            (Some(detour), _) => Box::pin(job.take_detour(detour)).await,
            (None, Destination::Local) => Box::pin(job.run_local()).await,
            (None, Destination::Remote { domain, via }) => job.run_routed(domain, via.as_deref()).await,
        };
        Done { link: job.link.filter(|link| link.connection.is_open()), reach: job.reach, end }
    }

    /// Whether the deadline of an entry in `shard` has passed. None does while the time is in doubt.
    pub(crate) fn has_passed(&self, shard: ShardId, deadline_ms: u64) -> bool {
        self.acceptor.shards().confirmed_time_ms(shard).is_some_and(|now_ms| now_ms >= deadline_ms)
    }

    /// Returns the commands that record an attempt. Pending recipients expire once the entry's
    /// lifetime is over.
    pub(crate) fn commands(
        &self,
        order: &Order,
        mut results: Results,
        transcript: Option<String>,
    ) -> Vec<Command> {
        let Order { key, entry, .. } = order;
        let schedule = &self.settings.schedule;
        let now_ms = estafette_storage::now_ms();
        let is_over = self.has_passed(key.shard, schedule.end_ms(entry));
        for (index, state, reply) in &mut results {
            let Some(recipient) = order.recipient(*index) else { continue };
            *state = journal::state_after(entry, *state);
            // A waiting copy expires in its attempt, which first tells the owner of the mailbox.
            let is_waiting = matches!(entry.local_actions.get(&*index), Some(LocalAction::Wait(_)));
            if *state == State::Pending && !is_waiting && is_over {
                *state = State::Expired;
            }
            if matches!(state, State::Failed | State::Expired) && entry.owed(recipient, *state).is_none() {
                let from = &entry.reverse_path;
                let to = &recipient.address;
                let queue_id = EntryId(entry.message);
                tracing::warn!(queue_entry = %key, %queue_id, sender = %from, recipient = %to, %reply, "delivery failed; no DSN requested");
            }
        }
        let is_deferred = results.iter().any(|(_, state, _)| *state == State::Pending);
        let attempts = order.indexes.iter().map(|index| entry.retry(*index).attempts).max();
        let attempt = attempts.unwrap_or(0).saturating_add(1);
        let next_ms = if is_deferred { schedule.next_ms(key.id, entry, attempt, now_ms) } else { now_ms };
        let next_ms = next_ms.min(now_ms.saturating_add(hosted::pause_max_ms(entry, &results, now_ms)));
        let mut commands = Command::attempted(key.id, attempt, next_ms, results);
        if let (Some(text), Destination::Remote { domain, .. }) = (transcript, &order.lane.lane.destination) {
            commands.push(Command::Transcribe { id: key.id, destination: domain.to_string(), text });
        }
        if is_deferred
            && schedule.delay_ms(entry).is_some_and(|delay_ms| self.has_passed(key.shard, delay_ms))
        {
            commands.push(Command::Delayed { id: key.id });
        }
        commands
    }
}

impl Job<'_> {
    /// The queue ID of the message, for log lines.
    pub(crate) fn queue_id(&self) -> EntryId {
        EntryId(self.order.entry.message)
    }

    pub(crate) fn body(&self, entry: &Entry) -> Result<Blob, Error> {
        self.context.store.blob(&entry.body)?.ok_or(Error::MissingBlob(self.key))
    }
}
