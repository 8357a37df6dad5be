//! Shards. Each is one Raft group that holds the mailboxes of its accounts and a part of the queue.
//!
//! [`ShardMachine`] applies a shard's log, and [`Shards`] routes proposals to local and remote
//! groups. A log entry is a tag byte that selects the state machine of the mailboxes, the queue or
//! the message log, followed by that machine's encoding.

use crate::Error;
use crate::message_log::{Recorder, queue_events};
use bytes::Bytes;
use estafette_mailbox::{
    AccountRef, Action, Command, Context as MailboxContext, Notification, RequestId, Response, Watchers,
};
use estafette_message_log::{self as message_log, Destination, Record, Writer};
use estafette_queue as queue;
use estafette_raft::{
    Context, Deadline, Group, GroupClient, GroupRoute, Machine, MachineError, NewBlob, NodeId, Proposal,
    References, RemoteGroup, Retry, Subject, Timeouts,
};
use estafette_record::AsBytes;
use estafette_storage::{BlobHash, Family, Read, Transaction};
use estafette_tickets as tickets;
use estafette_types::{AccountId, ShardId};
use minicbor::bytes::ByteSlice;
use parking_lot::RwLock;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// The tag of a mailbox command.
pub(crate) const MAILBOX: u8 = 1;
/// The tag of a queue command.
pub(crate) const QUEUE: u8 = 2;
/// The tag of a batch of mailbox commands, which delivers one message to many recipients.
pub(crate) const MAILBOXES: u8 = 3;
/// The tag of a command of the message log.
pub(crate) const MESSAGE_LOG: u8 = 4;
/// The tag of a record of the message log, with its length. A batch of deliveries or a queue command
/// follows, with its own tag. The record is stored as far as that command takes effect.
pub(crate) const LOGGED: u8 = 5;
/// The tag of a command about support tickets.
pub(crate) const TICKETS: u8 = 6;
/// The maximum number of commands in a batch.
pub(crate) const MAILBOXES_MAX: usize = 256;

/// Applies the log of one shard.
pub struct ShardMachine {
    shard: ShardId,
    watchers: Arc<Watchers>,
    wakeup: Arc<queue::Wakeup>,
    quarantines: Arc<crate::quarantine::Index>,
    notifications: Vec<Notification>,
    queue_notices: Vec<queue::Notice>,
}

impl ShardMachine {
    /// Creates the state machine of `shard`. It reports mailbox changes to `watchers` and queue
    /// changes to `wakeup`.
    pub fn new(shard: ShardId, watchers: Arc<Watchers>, wakeup: Arc<queue::Wakeup>) -> ShardMachine {
        ShardMachine {
            shard,
            watchers,
            wakeup,
            quarantines: Arc::default(),
            notifications: Vec::new(),
            queue_notices: Vec::new(),
        }
    }

    /// Also reports mailbox changes to the node's index of quarantines.
    pub(crate) fn with_quarantines(self, quarantines: Arc<crate::quarantine::Index>) -> ShardMachine {
        ShardMachine { quarantines, ..self }
    }

    fn mailbox(
        &mut self,
        context: &Context,
        command: &[u8],
        tx: &mut Transaction,
    ) -> Result<(AccountId, Response), MachineError> {
        let command = Command::decode(command).map_err(|error| fatal(error.into()))?;
        estafette_watchdog::describe("apply", Some(command.account));
        let context = MailboxContext {
            shard: self.shard,
            time_ms: context.time_ms,
            time_in_doubt: context.time_in_doubt,
        };
        let response = estafette_mailbox::apply(&context, &command, tx, &mut self.notifications)
            .map_err(|error| fatal(error.into()))?;
        Ok((command.account, response))
    }

    fn deliveries(
        &mut self,
        context: &Context,
        commands: &[u8],
        record: Option<Record>,
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        let commands = unpack(commands)?;
        let mut responses = Vec::with_capacity(commands.len());
        let mut delivered = Vec::new();
        for command in commands {
            let (account, response) = self.mailbox(context, command, tx)?;
            if !matches!(response, Response::Refused(_)) {
                delivered.push(Destination::Mailbox(account));
            }
            responses.push(response.encode());
        }
        if let Some(mut record) = record {
            record.take(|recipient| !delivered.contains(&recipient.destination));
            Writer::new(self.shard, tx).record(&record).map_err(|error| fatal(error.into()))?;
        }
        Ok(pack(responses).into())
    }

    fn queue(
        &mut self,
        context: &Context,
        command: &[u8],
        record: Option<Record>,
        blobs: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        let mut changes = Vec::new();
        let response = queue::apply(self.shard, context, command, blobs, tx, &mut changes)
            .map_err(|error| fatal(error.into()))?;
        let arrival = record.filter(|_| changes.iter().any(|change| change.cause == queue::Cause::Enqueued));
        let updates = changes.iter().filter_map(|change| queue_events::record_of(change, context.time_ms));
        for record in arrival.into_iter().chain(updates) {
            Writer::new(self.shard, tx).record(&record).map_err(|error| fatal(error.into()))?;
        }
        for queue::Change { id, due, .. } in changes {
            self.queue_notices.extend(due.into_iter().map(|(lane, due_ms)| queue::Notice {
                lane,
                due_ms,
                id,
            }));
        }
        Ok(response)
    }
}

fn pack(parts: Vec<Vec<u8>>) -> Vec<u8> {
    estafette_record::encode(&AsBytes(parts))
}

pub(crate) fn unpack(bytes: &[u8]) -> Result<Vec<&[u8]>, MachineError> {
    estafette_record::decode::<Vec<&ByteSlice>>(bytes)
        .map(|parts| parts.into_iter().map(|part| &**part).collect())
        .map_err(|_| MachineError::BadCommand { tag: MAILBOXES })
}

fn fatal(error: Error) -> MachineError {
    match error {
        Error::Storage(error) | Error::Mailbox(estafette_mailbox::Error::Storage(error)) => {
            MachineError::Storage(error)
        }
        Error::Mailbox(estafette_mailbox::Error::Undecodable) => MachineError::BadCommand { tag: MAILBOX },
        Error::Queue(estafette_queue::Error::Storage(error)) => MachineError::Storage(error),
        Error::Queue(estafette_queue::Error::Undecodable { .. }) => MachineError::BadCommand { tag: QUEUE },
        Error::Queue(estafette_queue::Error::Damaged { key, .. }) => {
            MachineError::BadRow { family: Family::Queue, key: key.0 }
        }
        Error::MessageLog(message_log::Error::Storage(error)) => MachineError::Storage(error),
        Error::MessageLog(message_log::Error::Undecodable) => MachineError::BadCommand { tag: MESSAGE_LOG },
        Error::MessageLog(message_log::Error::Damaged(key)) => {
            MachineError::BadRow { family: message_log::FAMILY, key }
        }
        Error::Tickets(tickets::Error::Storage(error)) => MachineError::Storage(error),
        Error::Tickets(tickets::Error::Undecodable) => MachineError::BadCommand { tag: TICKETS },
        _ => MachineError::Inconsistent("mailbox rows are inconsistent"),
    }
}

impl Machine for ShardMachine {
    fn apply(
        &mut self,
        context: &Context,
        command: &[u8],
        blobs: &[BlobHash],
        tx: &mut Transaction,
    ) -> Result<Bytes, MachineError> {
        let (record, command) = split_record(command)?;
        match command.split_first() {
            Some((&MAILBOX, command)) => Ok(self.mailbox(context, command, tx)?.1.encode().into()),
            Some((&MAILBOXES, commands)) => self.deliveries(context, commands, record, tx),
            Some((&QUEUE, command)) => self.queue(context, command, record, blobs, tx),
            Some((&MESSAGE_LOG, command)) => {
                let applied = message_log::Command::decode(command)
                    .and_then(|one| Writer::new(self.shard, tx).apply(&one));
                Ok(vec![u8::from(applied.map_err(|error| fatal(error.into()))?)].into())
            }
            Some((&TICKETS, command)) => {
                let applied = tickets::decode(command)
                    .and_then(|one| tickets::apply(self.shard, context.time_ms, one, tx));
                Ok(tickets::encode(&applied.map_err(|error| fatal(error.into()))?).into())
            }
            other => Err(MachineError::BadCommand { tag: other.map_or(0, |(part, _)| *part) }),
        }
    }

    fn rewind(&mut self, time_ms: u64, tx: &mut Transaction) -> Result<bool, MachineError> {
        let more = queue::rewind(self.shard, time_ms, tx).map_err(|error| fatal(error.into()))?;
        Ok(more || estafette_mailbox::rewind(self.shard, time_ms, tx).map_err(|error| fatal(error.into()))?)
    }

    fn is_brief(&self, command: &[u8]) -> bool {
        crate::brevity::is_brief(command)
    }

    fn subject(&self, command: &[u8], rows: &dyn Read) -> Subject {
        crate::subject::of(self.shard, command, rows).unwrap_or_default()
    }

    fn scratch(&self, _: &[u8]) -> Option<Box<dyn Machine>> {
        Some(Box::new(ShardMachine::new(self.shard, Arc::default(), Arc::default())))
    }

    fn written(&mut self) {
        fail::fail_point!("shard::notify", |_| self.notifications.clear());
        self.quarantines.note(self.shard, &self.notifications);
        self.watchers.wake(&mut self.notifications);
        self.wakeup.publish(self.shard, &self.queue_notices);
        self.queue_notices.clear();
    }

    fn ranges(&self) -> Vec<(Family, Range<Vec<u8>>)> {
        vec![
            (Family::Row, estafette_mailbox::shard_range(self.shard)),
            (Family::Queue, queue::shard_range(self.shard)),
            (message_log::FAMILY, message_log::shard_range(self.shard)),
            (tickets::FAMILY, tickets::shard_range(self.shard)),
        ]
    }

    fn references(&self) -> Option<References> {
        let shard = self.shard;
        let walk = move |rows: &dyn Read, note: &mut dyn FnMut(BlobHash, u64)| {
            estafette_mailbox::check(rows, shard, note).map_err(|error| fatal(error.into()))?;
            queue::check(rows, shard, note).map_err(|error| fatal(error.into()))?;
            Ok(())
        };
        Some(References { scope: shard.0, walk: Box::new(walk) })
    }

    fn load(&mut self, _: &dyn Read) -> Result<(), MachineError> {
        self.notifications.clear();
        self.queue_notices.clear();
        self.quarantines.forget(self.shard);
        self.watchers.wake_accounts(self.shard);
        self.wakeup.wake(self.shard);
        Ok(())
    }
}

/// The routing table of all shards. Cloning is cheap.
///
/// A shard is local, remote, or a learner. A learner is open on this node, but is read remotely
/// until it has caught up.
#[derive(Clone, Default)]
pub struct Shards {
    known: Arc<RwLock<Known>>,
    timeouts: Timeouts,
    recorder: Arc<Recorder>,
}

#[derive(Default)]
struct Known {
    local: BTreeMap<ShardId, GroupClient>,
    learned: BTreeMap<ShardId, Group>,
    remote: BTreeMap<ShardId, RemoteGroup>,
}

impl Shards {
    /// Creates an empty table. `timeouts` applies to all groups that are added.
    pub fn new(timeouts: Timeouts) -> Shards {
        Shards { timeouts, ..Shards::default() }
    }

    /// The timeouts of proposals and read barriers.
    pub fn timeouts(&self) -> Timeouts {
        self.timeouts
    }

    /// Takes the records of the message log that no delivery or queue command carries.
    pub fn recorder(&self) -> &Recorder {
        &self.recorder
    }

    /// Registers the local group of a shard.
    pub fn insert(&self, shard: ShardId, group: Group) {
        self.put(shard, GroupClient::new(group, self.timeouts));
    }

    /// Registers a shard as local, with the client of its group.
    pub fn put(&self, shard: ShardId, client: GroupClient) {
        let mut known = self.known.write();
        known.learned.remove(&shard);
        known.local.insert(shard, client);
    }

    /// Registers a shard for which this node is a learner that has not caught up.
    pub fn learn(&self, shard: ShardId, group: Group) {
        self.known.write().learned.insert(shard, group);
    }

    /// The groups that are still catching up.
    pub fn learned(&self) -> Vec<(ShardId, Group)> {
        self.known.read().learned.iter().map(|(shard, group)| (*shard, group.clone())).collect()
    }

    /// Sets the replicas to use while the shard is not local. `remote` is kept as the client, unless there
    /// is one of the same group.
    pub fn set_replicas(&self, shard: ShardId, nodes: &[NodeId], remote: RemoteGroup) {
        let mut known = self.known.write();
        let client = known.remote.remove(&shard).filter(|old| old.id() == remote.id()).unwrap_or(remote);
        client.set_replicas(nodes);
        known.remote.insert(shard, client);
    }

    /// Unregisters the local group of a shard.
    pub fn remove(&self, shard: ShardId) {
        let mut known = self.known.write();
        known.local.remove(&shard);
        known.learned.remove(&shard);
    }

    /// Whether this node has a usable replica of the shard.
    pub fn is_local(&self, shard: ShardId) -> bool {
        self.known.read().local.contains_key(&shard)
    }

    /// Whether this node runs the shard's group, even if it has not caught up.
    pub fn is_open(&self, shard: ShardId) -> bool {
        let known = self.known.read();
        known.local.contains_key(&shard) || known.learned.contains_key(&shard)
    }

    /// The local shards.
    pub fn all(&self) -> Vec<ShardId> {
        self.known.read().local.keys().copied().collect()
    }

    /// Whether the shard is local, and this node believes that it leads it.
    pub fn leads(&self, shard: ShardId) -> bool {
        self.group(shard).is_ok_and(|group| group.is_leader())
    }

    /// The local shards that this node leads.
    pub fn led(&self) -> Vec<ShardId> {
        self.all().into_iter().filter(|shard| self.leads(*shard)).collect()
    }

    /// The local shards and the remote shards whose replicas are known.
    pub(crate) fn all_known(&self) -> Vec<ShardId> {
        let known = self.known.read();
        let all: BTreeSet<ShardId> = known.local.keys().chain(known.remote.keys()).copied().collect();
        all.into_iter().collect()
    }

    /// Returns the client of a local shard.
    ///
    /// # Errors
    /// [`Error::NoShard`] if the shard is not local.
    pub fn client(&self, shard: ShardId) -> Result<GroupClient, Error> {
        self.known.read().local.get(&shard).cloned().ok_or(Error::NoShard(shard))
    }

    /// Returns the route to a local or remote shard.
    fn route(&self, shard: ShardId) -> Result<GroupRoute, Error> {
        let known = self.known.read();
        match (known.local.get(&shard), known.remote.get(&shard)) {
            (Some(client), _) => Ok(GroupRoute::Local(client.clone())),
            (None, Some(group)) => Ok(GroupRoute::Remote(group.clone())),
            (None, None) => Err(Error::NoShard(shard)),
        }
    }

    /// Returns the Raft group of a local shard.
    ///
    /// # Errors
    /// [`Error::NoShard`] if the shard is not local.
    pub fn group(&self, shard: ShardId) -> Result<Group, Error> {
        self.client(shard).map(|client| client.group().clone())
    }

    /// The time on which the work for a local shard may destroy data, in milliseconds since the Unix
    /// epoch. `None` while the time is in doubt, or if the shard is not local.
    pub fn confirmed_time_ms(&self, shard: ShardId) -> Option<u64> {
        self.group(shard).ok()?.confirmed_time_ms()
    }

    /// Returns the deadline for an operation that starts now, covering all of its proposals.
    pub fn deadline(&self) -> Deadline {
        self.timeouts.from_now()
    }

    /// Returns the deadline for an operation in one shard.
    pub(crate) fn deadline_in(&self, shard: ShardId) -> Deadline {
        self.client(shard).map_or_else(|_| self.deadline(), |client| client.deadline())
    }

    /// Waits until the local rows of a shard contain every write acknowledged before the call
    /// (ReadIndex).
    ///
    /// # Errors
    /// [`Error::NoShard`]; as [`GroupClient::read_barrier`].
    #[crate::boxed]
    pub async fn read_barrier(&self, shard: ShardId) -> Result<(), Error> {
        Ok(self.client(shard)?.read_barrier().await?)
    }

    /// Executes a mailbox command. On return it is durable and applied on this node. A
    /// non-idempotent command gets a request ID if its response could be lost between nodes.
    ///
    /// # Errors
    /// [`Error::Raft`] if the group is unavailable or the outcome is unknown
    /// ([`Error::is_uncertain`]); [`Error::NoShard`]. An invalid command is a
    /// [`Response::Refused`].
    #[crate::boxed]
    pub async fn mailbox(
        &self,
        at: AccountRef,
        action: Action,
        blobs: Vec<NewBlob>,
    ) -> Result<Response, Error> {
        let command = self.command(at, action)?;
        self.execute(at.shard, &command, blobs, self.deadline_in(at.shard)).await
    }

    /// Builds a command, with a request ID if it needs one.
    pub(crate) fn command(&self, at: AccountRef, action: Action) -> Result<Command, Error> {
        let mut command = Command::new(at.account, action);
        if self.route(at.shard)?.is_shared() && !command.action.is_idempotent() {
            command.request = random().ok();
        }
        Ok(command)
    }

    pub(crate) async fn execute(
        &self,
        shard: ShardId,
        command: &Command,
        blobs: Vec<NewBlob>,
        deadline: Deadline,
    ) -> Result<Response, Error> {
        let retry = match command.request.is_some() || command.action.is_idempotent() {
            true => Retry::Idempotent,
            false => Retry::NotIdempotent,
        };
        let proposal = proposal(MAILBOX, &command.encode(), blobs);
        Ok(Response::decode(&self.propose(shard, proposal, retry, deadline).await?)?)
    }

    /// Executes deliveries that share their blobs, batched into log entries, and returns one
    /// response each. On return they are durable and applied on the leader, but not necessarily on
    /// this node. `record` is logged for the accounts that accept their delivery.
    ///
    /// # Errors
    /// As [`Shards::mailbox`].
    #[crate::boxed]
    pub async fn deliveries(
        &self,
        shard: ShardId,
        commands: Vec<Command>,
        mut record: Option<Record>,
        blobs: Vec<NewBlob>,
        deadline: Deadline,
    ) -> Result<Vec<Response>, Error> {
        let mut responses = Vec::with_capacity(commands.len());
        for part in commands.chunks(MAILBOXES_MAX) {
            let encoded: Vec<Vec<u8>> = part.iter().map(Command::encode).collect();
            let of_part = match &mut record {
                Some(all) if commands.len() > MAILBOXES_MAX => {
                    let to: BTreeSet<_> = part.iter().map(|one| Destination::Mailbox(one.account)).collect();
                    all.take(|recipient| to.contains(&recipient.destination))
                }
                whole => whole.take(),
            };
            let proposal = logged_proposal(of_part.as_ref(), MAILBOXES, &pack(encoded), blobs.clone());
            let response = self.propose(shard, proposal, Retry::Idempotent, deadline.until_done()).await?;
            let parts = unpack(&response)
                .map_err(|_| Error::Queue(estafette_queue::Error::Undecodable { what: "a response" }))?;
            for part in parts {
                responses.push(Response::decode(part)?);
            }
        }
        Ok(responses)
    }

    /// Executes an encoded queue command. All queue commands are idempotent.
    ///
    /// # Errors
    /// As [`Shards::mailbox`].
    #[crate::boxed]
    pub async fn queue(
        &self,
        shard: ShardId,
        command: &[u8],
        blobs: Vec<NewBlob>,
        deadline: Deadline,
    ) -> Result<Bytes, Error> {
        self.queue_logged(shard, command, None, blobs, deadline).await
    }

    /// Like [`Shards::queue`]. `record` is logged if the command adds an entry.
    pub(crate) async fn queue_logged(
        &self,
        shard: ShardId,
        command: &[u8],
        record: Option<&Record>,
        blobs: Vec<NewBlob>,
        deadline: Deadline,
    ) -> Result<Bytes, Error> {
        let proposal = logged_proposal(record, QUEUE, command, blobs);
        self.propose(shard, proposal, Retry::Idempotent, deadline).await
    }

    /// Executes a command of the message log, and returns whether it must be repeated.
    pub(crate) async fn log(
        &self,
        shard: ShardId,
        command: &message_log::Command,
        deadline: Deadline,
    ) -> Result<bool, Error> {
        let proposal = proposal(MESSAGE_LOG, &command.encode(), Vec::new());
        Ok(self.propose(shard, proposal, Retry::Idempotent, deadline).await?.first() == Some(&1))
    }

    /// Executes a command about support tickets.
    pub(crate) async fn ticket(
        &self,
        shard: ShardId,
        command: &tickets::Command,
    ) -> Result<tickets::Response, Error> {
        let proposal = proposal(TICKETS, &tickets::encode(command), Vec::new());
        Ok(tickets::decode(
            &self.propose(shard, proposal, Retry::Idempotent, self.deadline_in(shard)).await?,
        )?)
    }

    async fn propose(
        &self,
        shard: ShardId,
        proposal: Proposal,
        retry: Retry,
        deadline: Deadline,
    ) -> Result<Bytes, Error> {
        let route = self.route(shard)?;
        let is_local = matches!(route, GroupRoute::Local(_));
        match route.propose_within(proposal.clone(), retry, deadline).await {
            // The shard left this node during the proposal.
            Err(error) if is_local && !self.is_local(shard) && may_repeat(&error, retry) => {
                let first = Error::from(error);
                let again = async { Ok(self.route(shard)?.propose_within(proposal, retry, deadline).await?) };
                // A rejection of the second attempt says nothing about the outcome of the first.
                again.await.map_err(|second| if first.is_uncertain() { first } else { second })
            }
            outcome => Ok(outcome?),
        }
    }
}

/// Whether a proposal may be retried after this error.
fn may_repeat(error: &estafette_raft::Error, retry: Retry) -> bool {
    use estafette_raft::Error::{Interrupted, NotLeader, Unavailable};
    match error {
        NotLeader { .. } | Unavailable { .. } => true,
        Interrupted { .. } => retry == Retry::Idempotent,
        _ => false,
    }
}

fn random() -> Result<RequestId, getrandom::Error> {
    let mut id = [0; 16];
    getrandom::fill(&mut id).map(|()| RequestId(id))
}

fn proposal(part: u8, command: &[u8], blobs: Vec<NewBlob>) -> Proposal {
    let mut bytes = Vec::with_capacity(1 + command.len());
    bytes.push(part);
    bytes.extend_from_slice(command);
    Proposal { command: bytes.into(), blobs }
}

fn logged_proposal(record: Option<&Record>, part: u8, command: &[u8], blobs: Vec<NewBlob>) -> Proposal {
    let Some(record) = record.map(Record::encode) else { return proposal(part, command, blobs) };
    // A longer record would exceed the size limit of a proposal.
    let len = u32::try_from(record.len()).unwrap_or(u32::MAX).to_be_bytes();
    Proposal { command: [&[LOGGED][..], &len, &record, &[part], command].concat().into(), blobs }
}

/// Separates the record, if there is one, from the command that carries it.
pub(crate) fn split_record(bytes: &[u8]) -> Result<(Option<Record>, &[u8]), MachineError> {
    let Some(rest) = bytes.strip_prefix(&[LOGGED]) else { return Ok((None, bytes)) };
    let split = || {
        let (len, rest) = rest.split_first_chunk()?;
        let (record, command) = rest.split_at_checked(usize::try_from(u32::from_be_bytes(*len)).ok()?)?;
        Some((Some(Record::decode(record).ok()?), command))
    };
    split().ok_or(MachineError::BadCommand { tag: LOGGED })
}

#[cfg(test)]
mod tests {
    use super::*;
    use estafette_raft::{Fault, FaultInjector, GroupId};
    use estafette_storage::Store;
    use futures_util::future::BoxFuture;
    use std::time::Duration;

    /// These bytes exist in Raft logs: never change them.
    #[test]
    fn commands_keep_their_format() {
        assert_eq!((MAILBOX, QUEUE, MAILBOXES, MESSAGE_LOG, LOGGED), (1, 2, 3, 4, 5));
        let parts = vec![vec![7, 8], Vec::new(), vec![9; 300]];
        let bytes = [&[0x83, 0x42, 7, 8, 0x40, 0x59, 1, 44][..], &[9; 300]].concat();
        assert_eq!(pack(parts.clone()), bytes);
        assert_eq!(unpack(&bytes).unwrap(), parts);
    }

    const SHARD: ShardId = ShardId(1);

    struct Count(std::sync::atomic::AtomicU64);

    impl estafette_mailbox::Listener for Count {
        fn changed(&self, token: u64, _: Notification) {
            self.0.fetch_add(token, std::sync::atomic::Ordering::Relaxed);
        }
    }

    /// The changes in a snapshot are never applied, and so make no notifications.
    #[test]
    fn a_snapshot_wakes_the_watchers_of_accounts() {
        use estafette_mailbox::Topic;
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(&folder.path().join("store"), Default::default()).unwrap();
        let watchers = Arc::new(Watchers::default());
        let count = Arc::new(Count(0.into()));
        let _watches = [(Topic::Account(AccountId(1)), 1), (Topic::AllAccounts, 10), (Topic::AllEmails, 100)]
            .map(|(topic, token)| watchers.watch(topic, count.clone(), token));
        ShardMachine::new(SHARD, watchers, Arc::default()).load(&store.view()).unwrap();
        assert_eq!(count.0.load(std::sync::atomic::Ordering::Relaxed), 101);
    }

    /// Takes the shard off the node during a proposal, whose response is lost.
    struct Departure(Shards);

    impl FaultInjector for Departure {
        fn fault(&self) -> Option<Fault> {
            self.0.remove(SHARD);
            Some(Fault::ResponseLost(estafette_raft::Error::Interrupted { group: GroupId::shard(SHARD.0) }))
        }

        fn before_read_barrier(&self) -> BoxFuture<'static, Result<(), estafette_raft::Error>> {
            Box::pin(async { Ok(()) })
        }
    }

    /// A caller that is told "nothing happened" queues the message in another shard as well.
    #[tokio::test]
    async fn an_unknown_outcome_stays_unknown_when_the_shard_leaves_the_node() {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(&folder.path().join("store"), Default::default()).unwrap();
        let mut settings = estafette_raft::Settings::new(folder.path().join("snapshots"));
        settings.propose_wait_ms = 0;
        let node = estafette_raft::Node::start(store, NodeId(1), settings).unwrap();
        let machine = ShardMachine::new(SHARD, Arc::default(), Arc::default());
        let group = node.open(GroupId::shard(SHARD.0), Box::new(machine)).await.unwrap();
        group.ready().await.unwrap();
        let timeouts =
            Timeouts { leader: Duration::ZERO, outcome: Duration::from_millis(200), ..Timeouts::default() };
        let shards = Shards::new(timeouts);
        shards.set_replicas(SHARD, &[], node.remote(group.id()));
        shards.put(SHARD, GroupClient::new(group, timeouts).with_faults(Arc::new(Departure(shards.clone()))));
        let at = AccountRef { shard: SHARD, account: AccountId(1) };
        let error = shards.mailbox(at, Action::Ensure, Vec::new()).await.unwrap_err();
        assert!(error.is_uncertain(), "{error:?}");
        node.shutdown().await;
    }
}
