//! The client of the mail queue: adds, lists, retries and cancels queue entries.
//!
//! An entry's ID is derived from the message's queue ID, so a retry in the same shard adds nothing.
//! After an unknown outcome, no other shard is tried.

use crate::{Clearance, Error, Shards};
use estafette_message_log::Record;
use estafette_queue::read::{self, Counters};
use estafette_queue::{
    ACCOUNT_HOLD, Command, Entry, EntryId, EntryKey, EntryPage, Hold, LocalAction, Recipient, Response, State,
};
use estafette_raft::{Deadline, NewBlob};
use estafette_storage::{BlobHash, Read, now_ms};
use estafette_types::{AccountId, Address, BodyType, DomainId, DsnNotify, DsnReturn, ReversePath, ShardId};
use std::collections::BTreeMap;

/// The maximum number of recipients per queue entry. Larger messages are split.
pub const RECIPIENTS_MAX: usize = 1000;
/// The number of recipients per entry for the mail of a list. Each member gets an attempt of its own, and
/// every attempt reads and rewrites the whole entry.
const LIST_RECIPIENTS: usize = 100;
/// The bytes of a message, summed over its entries, beyond which those of a list get more recipients. The
/// proposal of each entry carries the message.
const LIST_PROPOSED_MAX_BYTES: usize = 16 * 1024 * 1024;
/// The maximum number of entries per page.
pub const PAGE_MAX: usize = 1000;

/// A message to queue, for remote delivery or for a local shard that is unavailable.
#[derive(Clone, Debug)]
pub struct NewQueueEntry {
    /// The queue ID of the accepted message.
    pub message: [u8; 16],
    /// The index of this variant of the message, from 0, if its recipients are handled differently.
    pub part: u32,
    /// The preferred shard, which is that of the submitter.
    pub shard: Option<ShardId>,
    /// The envelope sender.
    pub reverse_path: ReversePath,
    /// The envelope recipients.
    pub recipients: Vec<NewRecipient>,
    /// The hash of the message's blob.
    pub blob: BlobHash,
    /// The size of the message in bytes.
    pub size: u64,
    /// The BODY parameter of MAIL (RFC 6152).
    pub body_type: BodyType,
    /// The SMTPUTF8 parameter of MAIL (RFC 6531).
    pub smtputf8: bool,
    /// The REQUIRETLS parameter of MAIL (RFC 8689).
    pub require_tls: bool,
    /// The RET parameter of MAIL (RFC 3461 §4.3).
    pub dsn_return: Option<DsnReturn>,
    /// The ENVID parameter of MAIL (RFC 3461 §4.4).
    pub dsn_envelope_id: Option<String>,
    /// The authenticated submitter, if any.
    pub submitter: Option<AccountId>,
    /// Whether this server wrote the message, which entitles it to a DKIM signature.
    pub generated: bool,
    /// The account that the message concerns, if it is a notice.
    pub about: Option<AccountId>,
    /// For a DSN or a notice, the domain in whose customer's share it is sent. Requires cluster format 4.
    pub charged_to: Option<DomainId>,
    /// Set for a journal report; see [`NewQueueEntry::of_report`].
    pub journal: Option<estafette_model::JournalReport>,
    /// The proof that the remote recipients have passed the check of outgoing mail.
    pub clearance: Clearance,
}

/// A recipient of a queue entry.
#[derive(Clone, Debug)]
pub struct NewRecipient {
    /// The address.
    pub address: Address,
    /// The local account of the address; `None` for a remote recipient.
    pub local: Option<AccountId>,
    /// The NOTIFY parameter of RCPT (RFC 3461 §4.1).
    pub notify: Option<DsnNotify>,
    /// The ORCPT parameter of RCPT (RFC 3461 §4.2).
    pub original: Option<(String, String)>,
    /// Whether the address comes from a local alias, group or forward.
    pub forwarded: bool,
    /// The action for a local recipient, if it is not plain delivery to INBOX.
    pub local_action: Option<LocalAction>,
}

impl NewRecipient {
    fn recipient(self) -> Recipient {
        Recipient {
            address: self.address,
            local: self.local,
            notify: self.notify,
            original: self.original,
            forwarded: self.forwarded,
            state: State::Pending,
            owed: None,
            last: None,
            last_ms: 0,
        }
    }
}

impl NewQueueEntry {
    /// Returns the number of recipients per entry.
    fn entry_recipients(&self) -> usize {
        if !self.clearance.recipients.values().flatten().any(|hops| hops.list.is_some()) {
            return RECIPIENTS_MAX;
        }
        let size = usize::try_from(self.size).unwrap_or(usize::MAX);
        let needed = self.recipients.len().saturating_mul(size) / LIST_PROPOSED_MAX_BYTES;
        needed.clamp(LIST_RECIPIENTS, RECIPIENTS_MAX)
    }

    /// Splits the message into entries of at most [`RECIPIENTS_MAX`] recipients, with their IDs.
    fn entries(mut self) -> Vec<(EntryId, Entry)> {
        let count = self.entry_recipients();
        let mut rest = std::mem::take(&mut self.recipients).into_iter().peekable();
        let mut entries = Vec::new();
        while rest.peek().is_some() {
            let mut part: Vec<NewRecipient> = rest.by_ref().take(count).collect();
            let local_actions = (0..)
                .zip(&mut part)
                .filter_map(|(place, new)| Some((place, new.local_action.take()?)))
                .collect();
            let recipients = part.into_iter().map(NewRecipient::recipient).collect();
            let id = match (self.part, u32::try_from(entries.len()).unwrap_or(u32::MAX)) {
                (0, 0) => EntryId(self.message),
                (0, number) => EntryId(self.message).derived("part", &[number]),
                (part, number) => EntryId(self.message).derived("part", &[part, number]),
            };
            entries.push((id, Entry { local_actions, ..self.entry(recipients) }));
        }
        entries
    }

    fn entry(&self, recipients: Vec<Recipient>) -> Entry {
        let remote = (0_u32..).zip(&recipients).filter(|(_, recipient)| recipient.local.is_none());
        let forwarders = remote
            .filter_map(|(index, to)| Some((index, self.clearance.recipients.get(&to.address)?.clone()?)))
            .collect();
        let generated = self.generated;
        let author = self.clearance.author;
        let about = self.about;
        let hold = self.clearance.is_held.then(|| Hold { reason: ACCOUNT_HOLD.to_owned(), since_ms: 0 });
        Entry {
            message: self.message,
            reverse_path: self.reverse_path.clone(),
            body_type: self.body_type,
            smtputf8: self.smtputf8,
            require_tls: self.require_tls,
            dsn_return: self.dsn_return,
            dsn_envelope_id: self.dsn_envelope_id.clone(),
            submitter: self.submitter,
            body: self.blob,
            size: self.size,
            created_ms: 0,
            attempts: 0,
            next_ms: 0,
            delay_dsn_sent: false,
            recipients,
            local_actions: BTreeMap::new(),
            control: estafette_queue::Control {
                hold,
                generated,
                author,
                forwarders,
                about,
                charged_to: self.charged_to,
                journal: self.journal,
                ..Default::default()
            },
        }
    }
}

/// Adds and manages queue entries. Cloning is cheap.
#[derive(Clone)]
pub struct QueueClient {
    pub(crate) shards: Shards,
}

impl QueueClient {
    /// Creates a client for the queues of `shards`.
    pub fn new(shards: Shards) -> QueueClient {
        QueueClient { shards }
    }

    /// Queues a message durably. A retry with the same queue ID adds nothing.
    ///
    /// # Errors
    /// [`Error::NoQueue`], [`Error::NoShard`] or [`Error::Raft`] if no shard accepts it;
    /// [`Error::NotCleared`].
    #[crate::boxed]
    pub async fn enqueue(&self, entry: NewQueueEntry, blobs: Vec<NewBlob>) -> Result<(), Error> {
        self.enqueue_avoiding(entry, None, blobs, &[], self.shards.deadline()).await
    }

    /// Like [`QueueClient::enqueue`], but tries the shards in `failing` last, and stores `record` in
    /// the message log together with the entry.
    ///
    /// # Errors
    /// As [`QueueClient::enqueue`].
    #[crate::boxed]
    pub async fn enqueue_avoiding(
        &self,
        entry: NewQueueEntry,
        record: Option<Record>,
        blobs: Vec<NewBlob>,
        failing: &[ShardId],
        deadline: Deadline,
    ) -> Result<(), Error> {
        let mut deadline = deadline;
        // A new leader repeats generated mail, and only the preferred shard knows its ID. That shard may
        // have lost its leader in the same failure, so its election is awaited.
        if let Some(own) = entry.shard.filter(|shard| entry.generated && !failing.contains(shard)) {
            match self.enqueue_logged(&[own], entry.clone(), record.clone(), &blobs, deadline).await {
                Err(error) if error.is_shard_unavailable() && !error.is_uncertain() => {
                    deadline = self.shards.deadline();
                }
                result => return result,
            }
        }
        let mut shards = self.shards.all_known();
        let len = shards.len().max(1);
        let turn = usize::try_from(EntryId(entry.message).spread(0)).unwrap_or(0) % len;
        shards.rotate_left(turn);
        shards.sort_by_key(|shard| {
            (failing.contains(shard), Some(*shard) != entry.shard, !self.shards.is_local(*shard))
        });
        self.enqueue_logged(&shards, entry, record, &blobs, deadline).await
    }

    /// Queues a message in the first of `shards` that accepts it.
    ///
    /// # Errors
    /// As [`QueueClient::enqueue`].
    #[crate::boxed]
    pub async fn enqueue_in(
        &self,
        shards: &[ShardId],
        entry: NewQueueEntry,
        blobs: &[NewBlob],
        deadline: Deadline,
    ) -> Result<(), Error> {
        self.enqueue_logged(shards, entry, None, blobs, deadline).await
    }

    async fn enqueue_logged(
        &self,
        shards: &[ShardId],
        entry: NewQueueEntry,
        mut record: Option<Record>,
        blobs: &[NewBlob],
        deadline: Deadline,
    ) -> Result<(), Error> {
        let cleared = &entry.clearance.recipients;
        if entry.recipients.iter().any(|to| to.local.is_none() && !cleared.contains_key(&to.address)) {
            return Err(Error::NotCleared);
        }
        for (id, mut entry) in entry.entries() {
            entry.next_ms = now_ms();
            let command = Command::Enqueue { id, entry: Box::new(entry) }.encode();
            let shard =
                self.propose_to_any(shards, &command, record.take().as_ref(), blobs, deadline).await?;
            tracing::info!(queue_entry = %format_args!("{shard}-{id}"), "message queued");
        }
        Ok(())
    }

    /// Tries each shard without waiting for an election, and then each again with waiting.
    async fn propose_to_any(
        &self,
        shards: &[ShardId],
        command: &[u8],
        record: Option<&Record>,
        blobs: &[NewBlob],
        deadline: Deadline,
    ) -> Result<ShardId, Error> {
        let since = tokio::time::Instant::now();
        let mut problem = Error::NoQueue;
        for one in [deadline.without_leader_wait(), deadline] {
            for shard in shards {
                let response = self.shards.queue_logged(*shard, command, record, blobs.to_vec(), one).await;
                match response.and_then(|response| Ok(Response::decode(&response)?)) {
                    Ok(Response::Added | Response::Known) => return Ok(*shard),
                    Ok(_) => {
                        return Err(Error::Queue(estafette_queue::Error::Undecodable {
                            what: "a queue entry",
                        }));
                    }
                    // Trying another shard could duplicate the entry.
                    Err(error) if error.is_uncertain() || !error.is_shard_unavailable() => return Err(error),
                    Err(error) if deadline.fallback_expired(since) => return Err(error),
                    Err(error) => problem = error,
                }
            }
        }
        Err(problem)
    }

    async fn propose(&self, shard: ShardId, command: &[u8]) -> Result<Response, Error> {
        Ok(Response::decode(&self.shards.queue(shard, command, Vec::new(), self.shards.deadline()).await?)?)
    }

    /// Applies commands to a shard in batches, and returns the number of those whose entry exists.
    ///
    /// # Errors
    /// [`Error::Raft`] or [`Error::NoShard`] if the shard is unavailable. Earlier batches then
    /// remain applied.
    #[crate::boxed]
    pub async fn execute(&self, shard: ShardId, commands: Vec<Command>) -> Result<u64, Error> {
        let mut changed = 0;
        for batch in Command::batches(commands) {
            let response = self.propose(shard, &batch.encode()).await?;
            if let Response::Counted(count) = response {
                changed += u64::from(count);
            }
        }
        Ok(changed)
    }

    /// Cancels an entry, optionally with a DSN to its sender. Returns false if it does not exist.
    ///
    /// # Errors
    /// [`Error::Raft`] or [`Error::NoShard`] if the shard is unavailable.
    #[crate::boxed]
    pub async fn cancel(&self, key: EntryKey, bounce: bool) -> Result<bool, Error> {
        let command = Command::Remove { id: key.id, bounce }.encode();
        Ok(self.propose(key.shard, &command).await? == Response::Changed)
    }

    /// Lists up to `limit` entries (at most [`PAGE_MAX`]) of the local shards, starting after
    /// `after`.
    ///
    /// # Errors
    /// [`Error::Queue`] if a row cannot be read.
    pub fn list<R: Read + ?Sized>(
        &self,
        rows: &R,
        after: Option<EntryKey>,
        limit: usize,
    ) -> Result<EntryPage, Error> {
        let limit = limit.clamp(1, PAGE_MAX);
        let mut page = EntryPage::default();
        for shard in self.shards.all() {
            let after = match after {
                Some(after) if shard < after.shard => continue,
                Some(after) if shard == after.shard => Some(after.id),
                _ => None,
            };
            for (id, entry) in read::list(rows, shard, after, limit.saturating_sub(page.entries.len()))? {
                page.entries.push(entry.info(EntryKey { shard, id }));
            }
            if page.entries.len() >= limit {
                page.next = page.entries.last().map(|entry| entry.id.clone());
                break;
            }
        }
        Ok(page)
    }

    /// Sums the queue counters of the local shards.
    ///
    /// # Errors
    /// [`Error::Queue`] if a row cannot be read.
    pub fn count<R: Read + ?Sized>(&self, rows: &R) -> Result<Counters, Error> {
        let mut sum = Counters::default();
        for shard in self.shards.all() {
            sum.add_all(&read::counters(rows, shard)?);
        }
        Ok(sum)
    }
}
