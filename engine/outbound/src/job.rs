//! Processes one queue entry: pending DSNs, then local recipients, then remote recipients.
//!
//! The entry is read again between the steps, so that they start from committed state.

use super::connection::{Connection, Sent};
use super::leases::Hold;
use super::message_reader::{HELD_BYTES, MessageReader};
use super::origin::Origin;
use super::prepare::{CONVERTING_KIB_MAX, Prepared, prepare};
use super::settings::Settings;
use crate::dsn::{self, Inputs, Returned};
use crate::{Error, Source, Transcript, Undeliverable};
use estafette_delivery::Outcome as Accepted;
use estafette_delivery::{Acceptor, Incoming, Problem, forwarding_headers};
use estafette_mailbox::{AccountRef, Target};
use estafette_queue::{
    Command, DsnKind, Entry, EntryId, EntryKey, FileTarget, LastReply, LocalAction, Recipient, Response,
    State, read,
};
use estafette_raft::NewBlob;
use estafette_smtp::client::Outcome;
use estafette_storage::{Blob, Store};
use estafette_types::{
    AccountId, Address, Envelope, ForwardPath, Recipient as EnvelopeRecipient, ReversePath,
};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, SemaphorePermit};

/// The number of recipients per transaction that every server must accept (RFC 5321 §4.5.3.1.8).
const TRANSACTION_RECIPIENTS: usize = 100;
/// The memory budget for outgoing messages across all connections, in KiB.
const SENDING_KIB_MAX: u32 = 128 * 1024;
/// The delay before a failed proposal of delivery results is retried.
const RECORD_BACKOFF: Duration = Duration::from_secs(1);

/// The state that all jobs share.
pub(super) struct Context {
    pub(super) store: Store,
    pub(super) acceptor: Acceptor,
    pub(super) settings: Settings,
    pub(super) memory: Semaphore,
    converting: Semaphore,
}

/// The result of a job.
pub(super) struct Done {
    /// A connection that can be reused.
    pub(super) connection: Option<Connection>,
    /// The relay could not be reached.
    pub(super) relay_down: bool,
    /// The error that interrupted the job.
    pub(super) problem: Option<Error>,
}

/// The results to record: recipient index, new state and reply.
type Results = Vec<(u32, State, LastReply)>;

/// The processing of one queue entry.
pub(super) struct Job<'a> {
    pub(super) context: &'a Context,
    pub(super) key: EntryKey,
    hold: Arc<Hold>,
    connection: Option<Connection>,
    relay_down: bool,
}

impl Context {
    pub(super) fn new(store: Store, acceptor: Acceptor, settings: Settings) -> Result<Context, Error> {
        let memory = Semaphore::new(usize::try_from(SENDING_KIB_MAX).unwrap_or(usize::MAX));
        let converting = Semaphore::new(usize::try_from(CONVERTING_KIB_MAX).unwrap_or(usize::MAX));
        Ok(Context { store, acceptor, settings, memory, converting })
    }

    /// Performs all work that is due for an entry.
    pub(super) async fn work(
        self: Arc<Context>,
        key: EntryKey,
        hold: Arc<Hold>,
        connection: Option<Connection>,
    ) -> Done {
        let mut job = Job { context: &self, key, hold, connection, relay_down: false };
        let problem = job.run().await.err();
        Done { connection: job.connection, relay_down: job.relay_down, problem }
    }

    /// Reserves memory for the buffered part of a message.
    async fn memory_for(&self, entry: &Entry) -> Option<SemaphorePermit<'_>> {
        let held = entry.size.min(HELD_BYTES) / 1024 + 1;
        let kib = u32::try_from(held).unwrap_or(u32::MAX).min(SENDING_KIB_MAX);
        self.memory.acquire_many(kib).await.ok()
    }
}

impl Job<'_> {
    async fn run(&mut self) -> Result<(), Error> {
        let Some(entry) = self.entry()? else { return Ok(()) };
        self.send_pending_dsns(&entry).await?;
        let Some(entry) = self.entry()? else { return Ok(()) };
        let now_ms = estafette_storage::now_ms();
        if entry.next_ms > now_ms || entry.pending().next().is_none() {
            return Ok(());
        }
        let next_ms = self.context.settings.schedule.next_ms(self.key.id, &entry, entry.attempts + 1, now_ms);
        self.deliver_local(&entry, next_ms).await?;
        self.send(&entry, next_ms).await?;
        let Some(entry) = self.entry()? else { return Ok(()) };
        self.send_pending_dsns(&entry).await?;
        let late = self
            .context
            .settings
            .schedule
            .delay_ms(&entry)
            .is_some_and(|delay| delay <= estafette_storage::now_ms());
        if late {
            self.send_delay_dsn(&entry).await?;
        }
        Ok(())
    }

    fn entry(&self) -> Result<Option<Entry>, Error> {
        Ok(read::entry(&self.context.store, self.key.shard, self.key.id)?)
    }

    pub(super) fn body(&self, entry: &Entry) -> Result<Blob, Error> {
        self.context.store.blob(&entry.body)?.ok_or(Error::MissingBlob(self.key))
    }

    /// Handles local recipients: deferred deliveries, success DSNs and auto-replies. A delivery
    /// keeps its original ID, so a mailbox that already has the message ignores it.
    async fn deliver_local(&self, entry: &Entry, next_ms: u64) -> Result<(), Error> {
        let mut results = Results::new();
        for (index, recipient) in entry.pending() {
            if let Some(account) = recipient.local {
                let (state, reply) = match entry.local_actions.get(&index) {
                    None | Some(LocalAction::Forward(_)) => {
                        self.deliver(entry, account, &FileTarget::default()).await?
                    }
                    Some(LocalAction::File(filing)) => self.deliver(entry, account, filing).await?,
                    Some(LocalAction::AutoReply(auto_reply)) => {
                        self.send_auto_reply(entry, (index, recipient), account, (None, auto_reply)).await?
                    }
                    Some(LocalAction::TransferredReply(name, auto_reply)) => {
                        self.send_auto_reply(
                            entry,
                            (index, recipient),
                            account,
                            (Some(EntryId(*name)), auto_reply),
                        )
                        .await?
                    }
                };
                results.push((index, state, reply));
            }
        }
        let ends = entry.pending().all(|(_, recipient)| recipient.local.is_some());
        self.record(entry, next_ms, results, ends).await
    }

    async fn deliver(
        &self,
        entry: &Entry,
        account: AccountId,
        filing: &FileTarget,
    ) -> Result<(State, LastReply), Error> {
        let shard =
            self.context.acceptor.directory().read().account(account).and_then(|account| account.shard);
        let gone =
            || (State::Failed, LastReply::own(550, (5, 1, 1), "User unknown: the account was deleted"));
        let Some(shard) = shard else { return Ok(gone()) };
        // The entry's reference protects the blob from garbage collection.
        let body = NewBlob::stored(&self.body(entry)?);
        let action = estafette_delivery::delivery(
            entry.message,
            account,
            (entry.body, entry.size),
            None,
            filing,
            &Target::Inbox,
        );
        let response =
            self.context.acceptor.locator().mailbox(AccountRef { shard, account }, action, vec![body]).await;
        Ok(match response.map(|(_, response)| estafette_delivery::problem(&response)) {
            Ok(None) => (State::Delivered, LastReply::own(250, (2, 1, 5), "delivered")),
            Ok(Some(Problem::Unknown)) => gone(),
            Ok(Some(_)) => (State::Pending, LastReply::own(452, (4, 2, 2), "Mailbox full")),
            Err(error) => {
                tracing::warn!(queue_entry = %self.key, account = account.0, %error, "local delivery deferred");
                (State::Pending, LastReply::own(451, (4, 3, 0), "Mailbox temporarily unavailable"))
            }
        })
    }

    /// Sends to the remote recipients in batches, and records each batch before it sends the next.
    /// The recipients of a batch share their `Delivered-To` header.
    async fn send(&mut self, entry: &Entry, next_ms: u64) -> Result<(), Error> {
        let mut outside: Vec<(u32, &Recipient)> =
            entry.pending().filter(|(_, recipient)| recipient.local.is_none()).collect();
        if outside.is_empty() {
            return Ok(());
        }
        let context = self.context;
        let _memory = context.memory_for(entry).await;
        let group = |(index, recipient): &(u32, &Recipient)| {
            let domain = &recipient.address.domain;
            let route = context.settings.router.relay_for(domain, None, sender_domain(entry));
            (
                forwarder(entry, *index),
                route.map(|route| route.site().to_owned()).ok_or_else(|| domain.clone()),
            )
        };
        outside.sort_by_cached_key(group);
        let groups = outside.chunk_by(|one, other| group(one) == group(other));
        let chunks: Vec<_> = groups.flat_map(|group| group.chunks(TRANSACTION_RECIPIENTS)).collect();
        let mut chunks = chunks.into_iter();
        while let Some(chunk) = chunks.next() {
            let (sent, host) = match self.transaction(entry, chunk).await? {
                Ok(sent) => sent,
                Err(failure) => {
                    let state = if failure.is_permanent { State::Failed } else { State::Pending };
                    let reply = LastReply::new(&failure.server, &failure.reply);
                    let results = chunk.iter().map(|(index, _)| (*index, state, reply.clone())).collect();
                    self.record(entry, next_ms, results, chunks.len() == 0).await?;
                    continue;
                }
            };
            let results = chunk.iter().zip(&sent.outcomes);
            let results = results.map(|((index, recipient), outcome)| {
                let (state, word) = match outcome {
                    Outcome::Delivered(_) if sent.dsn => (State::Passed, "sent"),
                    Outcome::Delivered(_) => (State::Relayed, "sent"),
                    Outcome::Transient(_) => (State::Pending, "deferred"),
                    Outcome::Permanent(_) => (State::Failed, "bounced"),
                };
                if let (Outcome::Delivered(_), Some(account), Some(observer)) =
                    (outcome, entry.submitter, &context.settings.observer)
                {
                    observer.sent(account, &recipient.address);
                }
                let reply = outcome.reply();
                metrics::counter!("estafette_queue_delivery_attempts_total", "status" => word).increment(1);
                tracing::info!(queue_entry = %self.key, recipient = %recipient.address, %reply, "{word}");
                (*index, state, LastReply::new(&host, reply))
            });
            let (results, ends) = (results.collect(), chunks.len() == 0);
            self.record(entry, next_ms, results, ends).await?;
        }
        Ok(())
    }

    /// Runs one SMTP transaction, on a cached connection if possible. Returns its result and the
    /// name of the server.
    async fn transaction(
        &mut self,
        entry: &Entry,
        recipients: &[(u32, &Recipient)],
    ) -> Result<Result<(Sent, String), Undeliverable>, Error> {
        let Some((_, first)) = recipients.first().filter(|_| self.hold.is_good()) else {
            return Err(Error::LeaseLost(self.key));
        };
        let (router, body) = (&self.context.settings.router, self.body(entry)?);
        let transcript = &mut Transcript::default();
        let route = match router.resolve(&first.address.domain, None, sender_domain(entry), transcript).await
        {
            Ok(route) => route,
            Err(failure) => return Ok(Err(failure)),
        };
        let requirement = route.requirement(entry, &body);
        if let Some(mut connection) = self.connection.take()
            && connection.satisfies(&route, requirement)
            && connection.is_alive().await
        {
            let sent = self.send_on(&mut connection, entry, &body, recipients, transcript).await?;
            if sent.lost {
                return Err(Error::LeaseLost(self.key));
            }
            // If the server closed the idle connection, retry on a new one.
            if !sent.closed_without_reply {
                return Ok(Ok((sent, self.keep(connection))));
            }
        }
        let mut connection = match router.connect(&route, &Source::default(), requirement, transcript).await {
            Ok(connection) => connection,
            Err(failure) => {
                tracing::warn!(queue_entry = %self.key, site = route.site(), reply = %failure.reply, "no session");
                self.relay_down = route.is_relay() && failure.is_site_down;
                return Ok(Err(failure));
            }
        };
        let sent = self.send_on(&mut connection, entry, &body, recipients, transcript).await?;
        if sent.lost {
            return Err(Error::LeaseLost(self.key));
        }
        if sent.failed {
            tracing::warn!(queue_entry = %self.key, host = connection.host(), messages = connection.messages(), "session failed");
        }
        Ok(Ok((sent, self.keep(connection))))
    }

    /// Prepares the message for the server at the other end of `connection`, and sends it.
    async fn send_on(
        &self,
        connection: &mut Connection,
        entry: &Entry,
        body: &Blob,
        recipients: &[(u32, &Recipient)],
        transcript: &mut Transcript,
    ) -> Result<Sent, Error> {
        let (message, reader) = MessageReader::open(body, envelope(entry, recipients))?;
        let recipient_index = recipients.first().map_or(0, |(index, _)| *index);
        let origin = Origin { entry, recipient_index, keyring: self.context.settings.keyring.as_deref() };
        let Prepared { mut message, memory: _memory } = match prepare(
            message,
            &reader,
            connection.extensions(),
            &self.context.converting,
            origin,
        )
        .await
        {
            Ok(prepared) => prepared,
            Err(reply) => {
                let outcomes = vec![Outcome::Transient(reply); recipients.len()];
                return Ok(Sent { outcomes, ..Sent::unreadable(0) });
            }
        };
        if let Some(forwarder) = recipients.first().and_then(|(index, _)| forwarder(entry, *index)) {
            let headers =
                forwarding_headers(self.context.acceptor.directory(), forwarder, message.body.clone());
            message.body.insert(0, headers);
        }
        Ok(connection.send((message, reader), &self.hold, transcript).await)
    }

    fn keep(&mut self, connection: Connection) -> String {
        let host = connection.host().to_owned();
        self.connection = Some(connection).filter(Connection::is_open);
        host
    }

    /// Commits the results. Pending recipients expire once the entry's lifetime is over. `ends`
    /// marks the last results of this attempt.
    async fn record(
        &self,
        entry: &Entry,
        next_ms: u64,
        mut results: Results,
        ends: bool,
    ) -> Result<(), Error> {
        if results.is_empty() {
            return Ok(());
        }
        let over = estafette_storage::now_ms() >= self.context.settings.schedule.end_ms(entry);
        for (index, state, reply) in &mut results {
            if *state == State::Pending && over {
                *state = State::Expired;
            }
            let recipient = usize::try_from(*index).ok().and_then(|index| entry.recipients.get(index));
            if let (State::Failed | State::Expired, Some(recipient)) = (*state, recipient)
                && entry.owed(recipient, *state).is_none()
            {
                // No DSN is due, so the log is the only record of the failure.
                let (from, to) = (&entry.reverse_path, &recipient.address);
                tracing::warn!(queue_entry = %self.key, sender = %from, recipient = %to, %reply, "delivery failed; no DSN requested");
            }
        }
        let mut commands = Command::attempted(self.key.id, entry.attempts + 1, next_ms, results).into_iter();
        while let Some(command) = commands.next() {
            let ends = ends && commands.len() == 0;
            let command = match self.hold.token() {
                Some(token) => command.by(token, ends),
                None => command,
            };
            self.propose(&command).await?;
        }
        Ok(())
    }

    /// Retries a proposal until it commits or fails fatally. An unrecorded delivery would be
    /// repeated, possibly by a new leader of the shard.
    async fn propose(&self, command: &Command) -> Result<(), Error> {
        let bytes = command.encode();
        loop {
            let shards = self.context.acceptor.shards();
            let error = match shards.queue(self.key.shard, &bytes, Vec::new(), shards.deadline()).await {
                Ok(response) => return Ok(Response::decode(&response).map(drop)?),
                Err(error) => error,
            };
            if error.is_fatal() {
                return Err(error.into());
            }
            tracing::warn!(queue_entry = %self.key, %error, "cannot record delivery results; retrying");
            tokio::time::sleep(RECORD_BACKOFF).await;
        }
    }

    /// Sends the pending DSNs. This precedes further attempts, so that a DSN that is repeated after
    /// a crash covers the same recipients and has the same ID.
    async fn send_pending_dsns(&self, entry: &Entry) -> Result<(), Error> {
        for kind in [DsnKind::Failure, DsnKind::Success] {
            let indexes = entry.owing(kind);
            if !indexes.is_empty() {
                self.send_dsn(entry, kind, indexes).await?;
            }
        }
        Ok(())
    }

    async fn send_delay_dsn(&self, entry: &Entry) -> Result<(), Error> {
        let wanted = entry.pending().filter(|(_, recipient)| recipient.wants(DsnKind::Delay));
        let indexes: Vec<u32> = wanted.map(|(index, _)| index).collect();
        if indexes.is_empty() || entry.reverse_path == ReversePath::Null {
            return self.propose(&Command::DsnSent { id: self.key.id, kind: DsnKind::Delay, indexes }).await;
        }
        self.send_dsn(entry, DsnKind::Delay, indexes).await
    }

    async fn send_dsn(&self, entry: &Entry, kind: DsnKind, indexes: Vec<u32>) -> Result<(), Error> {
        let schedule = &self.context.settings.schedule;
        let inputs = Inputs {
            kind,
            key: self.key,
            entry,
            indexes: &indexes,
            hostname: &self.context.settings.hostname,
            now_ms: estafette_storage::now_ms(),
            retry_until_ms: schedule.end_ms(entry),
            language: dsn::language(&self.context.acceptor.directory().read(), entry),
        };
        let returned = Returned::of(kind, entry, &self.body(entry)?)?;
        if let Some((envelope, body)) = dsn::compose(&inputs, &returned) {
            let name = inputs.name();
            let body = NewBlob::of(body);
            let incoming = Incoming::own(envelope, body);
            let outcomes = self.context.acceptor.accept_generated(name, self.key.shard, incoming).await;
            match outcomes.into_iter().next() {
                Some(Accepted::Failed(problem)) if problem.is_transient() && !self.is_stale(entry) => {
                    return Err(Error::Dsn(problem));
                }
                Some(Accepted::Failed(problem)) => {
                    let to = &entry.reverse_path;
                    tracing::warn!(queue_entry = %self.key, recipient = %to, ?problem, "{} DSN is undeliverable", kind.word());
                }
                _ => {
                    tracing::info!(queue_entry = %self.key, recipient = %entry.reverse_path, "{} DSN sent", kind.word())
                }
            }
            metrics::counter!("estafette_dsns_total", "kind" => kind.word()).increment(1);
        }
        self.propose(&Command::DsnSent { id: self.key.id, kind, indexes }).await
    }

    /// Returns whether twice the queue lifetime has passed. An undeliverable DSN is then dropped.
    fn is_stale(&self, entry: &Entry) -> bool {
        let life = super::settings::ms(self.context.settings.schedule.lifetime);
        estafette_storage::now_ms() >= entry.created_ms.saturating_add(life.saturating_mul(2))
    }
}

fn sender_domain(entry: &Entry) -> Option<&estafette_types::Domain> {
    match &entry.reverse_path {
        ReversePath::Address(sender) => Some(&sender.domain),
        ReversePath::Null => None,
    }
}

/// Returns the local address for which the message is forwarded to the recipient at `index`.
fn forwarder(entry: &Entry, index: u32) -> Option<&Address> {
    match entry.local_actions.get(&index)? {
        LocalAction::Forward(address) => Some(address),
        _ => None,
    }
}

fn envelope(entry: &Entry, recipients: &[(u32, &Recipient)]) -> Envelope {
    let recipient = |(_, recipient): &(u32, &Recipient)| EnvelopeRecipient {
        path: ForwardPath::Address(recipient.address.clone()),
        notify: recipient.notify,
        original: recipient.original.clone(),
    };
    Envelope {
        reverse_path: entry.reverse_path.clone(),
        recipients: recipients.iter().map(recipient).collect(),
        declared_size: Some(entry.size),
        body_type: entry.body_type,
        smtputf8: entry.smtputf8,
        require_tls: entry.require_tls,
        dsn_return: entry.dsn_return,
        dsn_envelope_id: entry.dsn_envelope_id.clone(),
        auth: None,
    }
}
