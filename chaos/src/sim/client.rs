//! The simulated clients, which issue operations and record the responses.

use super::cluster::Cluster;
use super::history::{ClientOutcome, Queued, Sent, key};
use super::node::Live;
use super::read;
use crate::random::Random;
use bytes::Bytes;
use estafette_mailbox::{
    AccountRef, Action, DeliveryId, Edit, FlagChange, Flags, HeldBlob, MailboxName, MailboxRef, NewMessage,
    Object, ObjectKind, Outcome, Patch, Refusal, Response, SystemFlags, Target,
};
use estafette_mailstore::{Author, Cleared, Error, NewQueueEntry, NewRecipient, RateLimits, Unlimited};
use estafette_queue::{EntryId, EntryKey};
use estafette_raft::NewBlob;
use estafette_storage::BlobHash;
use estafette_types::{AccountId, Address, BodyType, ReversePath, ShardId, Uid, UidSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The maximum number of attempts of an idempotent request.
const TRIES_MAX: u32 = 8;
/// A response within this time comes before a shard move or repair can have moved the blob.
const PROMPT: Duration = Duration::from_millis(100);
/// Message size classes, from most to least frequent.
const SMALL_BYTES: std::ops::Range<u64> = 60..2_000;
const MIDDLE_BYTES: std::ops::Range<u64> = 2_000..40_000;
const LARGE_BYTES: std::ops::Range<u64> = 270_000..600_000;
/// The size of a message that fills several packets even when it is compressed.
const PACKETS_BYTES: std::ops::Range<u64> = 8_000..12_000;

/// A client with its own random numbers.
pub(super) struct Client {
    pub(super) cluster: Cluster,
    pub(super) random: Random,
    pub(super) accounts: Vec<AccountId>,
    /// Makes this client's identifiers unique.
    pub(super) number: u64,
    made: u64,
}

/// A message for an inbox. All attempts to deliver it use the same ID.
struct Delivery {
    account: AccountRef,
    id: DeliveryId,
    bytes: Bytes,
    hash: BlobHash,
}

/// The outcome of a request.
enum Answer<T> {
    Given(T),
    /// The request was rejected and had no effect.
    Refused,
    /// The request may have taken effect, or may do so later.
    Unknown,
}

/// Classifies a response of the engine.
fn sort<T>(answer: Option<Result<T, Error>>) -> Answer<T> {
    use estafette_raft::Error as Raft;
    match answer {
        Some(Ok(answer)) => Answer::Given(answer),
        Some(Err(Error::Raft(Raft::NotLeader { .. } | Raft::Unavailable { .. } | Raft::Full))) => {
            Answer::Refused
        }
        Some(Err(Error::NoShard(_) | Error::NoQueue | Error::ShardMoveInProgress(_))) => Answer::Refused,
        Some(Err(error)) if error.is_set_aside() => Answer::Refused,
        Some(Err(_)) | None => Answer::Unknown,
    }
}

impl Client {
    pub(super) fn new(cluster: Cluster, random: Random, accounts: Vec<AccountId>, number: u64) -> Client {
        Client { cluster, random, accounts, number, made: 0 }
    }

    /// Makes one request after the other, up to `think_ms_max` apart, until `is_done`.
    pub(super) async fn run(mut self, think_ms_max: u64, is_done: impl Fn() -> bool) {
        while !is_done() {
            tokio::time::sleep(Duration::from_millis(self.random.within(1..think_ms_max))).await;
            let (Some(live), Some(account)) = (self.node(), self.account()) else { continue };
            let Some(account) = live.mail.account_ref(account) else { continue };
            match self.random.within(0..100) {
                0..35 => self.deliver(account).await,
                35..43 => self.append(&live, account).await,
                43..51 => self.flag(&live, account).await,
                51..55 => self.edit(&live, account).await,
                55..61 => self.expunge(&live, account).await,
                61..69 => self.transfer(&live, account).await,
                69..72 => self.create(account).await,
                72..77 => self.enqueue(&live).await,
                77..80 => self.cancel(&live).await,
                80..82 => self.open_account().await,
                _ => {
                    let fresh = self.random.one_in(2);
                    let bodies = self.random.one_in(4);
                    read::read(&self.cluster, &live, account.account, fresh, bodies).await;
                }
            }
        }
    }

    /// Delivers one message and says whether it was acknowledged.
    pub(super) async fn deliver_one(&mut self, account: AccountRef) -> bool {
        let before = self.cluster.history().counts.acknowledged;
        self.deliver(account).await;
        self.cluster.history().counts.acknowledged > before
    }

    /// Delivers a message of several packets through `live`, without a retry. Returns whether it was
    /// acknowledged. The future may be dropped, which leaves the outcome unknown.
    pub(super) async fn deliver_through(&mut self, live: &Live, account: AccountRef) -> bool {
        let bytes = self.message_of(PACKETS_BYTES);
        let delivery = self.begin_delivery(account, bytes);
        let reported = self.attempt(live, &delivery, true).await;
        self.end_delivery(&delivery, reported);
        reported == ClientOutcome::Yes
    }

    /// Picks a running node.
    fn node(&mut self) -> Option<Arc<Live>> {
        let all = self.cluster.all();
        self.random.pick(&all).cloned()
    }

    fn account(&mut self) -> Option<AccountId> {
        self.random.pick(&self.accounts).copied()
    }

    /// Generates a unique identifier.
    fn name(&mut self) -> [u8; 16] {
        self.made += 1;
        let mut name = [0; 16];
        let (front, back) = name.split_at_mut(8);
        front.copy_from_slice(&self.number.to_be_bytes());
        back.copy_from_slice(&self.made.to_be_bytes());
        name
    }

    /// Generates a unique message.
    fn message(&mut self) -> Bytes {
        let range = match self.random.within(0..100) {
            0 => LARGE_BYTES,
            1..12 => MIDDLE_BYTES,
            _ => SMALL_BYTES,
        };
        self.message_of(range)
    }

    /// Generates a unique message with a size in `range`.
    fn message_of(&mut self, range: std::ops::Range<u64>) -> Bytes {
        let length = usize::try_from(self.random.within(range)).unwrap_or_default();
        let mut bytes = Vec::with_capacity(length + 32);
        bytes.extend_from_slice(&self.name());
        // Eight random bytes in every 32 make each chunk unique and are cheap to generate.
        while bytes.len() < length {
            bytes.extend_from_slice(&self.random.next().to_le_bytes());
            bytes.extend_from_slice(b"and so on and so forth. ");
        }
        bytes.into()
    }

    /// Builds the blob of a message. Large messages go through the node's spool.
    fn body(&mut self, live: &Live, bytes: &Bytes) -> Option<NewBlob> {
        if bytes.len() as u64 >= LARGE_BYTES.start {
            let mut staging = live.store.spool().ok()?;
            bytes.chunks(64 << 10).try_for_each(|part| staging.push(part)).ok()?;
            return staging.finish().ok();
        }
        Some(NewBlob::of(vec![bytes.clone()]))
    }

    fn begin(&self, hash: BlobHash, account: AccountRef) {
        let account = account.account;
        let sent = Sent {
            account,
            there: ClientOutcome::No,
            gone: ClientOutcome::No,
            removals: 0,
            flags: SystemFlags::NONE,
        };
        self.cluster.history().messages.insert(hash, sent);
    }

    fn reported(&self, hash: BlobHash, reported: ClientOutcome) {
        if let Some(sent) = self.cluster.history().messages.get_mut(&hash) {
            sent.there.or(reported);
        }
    }

    fn new_message(bytes: &Bytes, hash: BlobHash) -> NewMessage {
        let flags = Flags::default();
        let size = bytes.len() as u64;
        // Few distinct links, so that most messages join a thread and some cite two.
        let links = hash.0.iter().take(2).map(|byte| u64::from(byte % 64)).collect::<Vec<_>>().into();
        NewMessage { flags, internal_date_ms: None, size, blob: hash, links, has_files: None }
    }

    /// Delivers a message, retrying with the same delivery ID until it is acknowledged.
    async fn deliver(&mut self, account: AccountRef) {
        let bytes = self.message();
        let delivery = self.begin_delivery(account, bytes);
        let mut reported = ClientOutcome::No;
        for _ in 0..TRIES_MAX {
            if let Some(live) = self.node() {
                let is_first = reported == ClientOutcome::No;
                reported.or(self.attempt(&live, &delivery, is_first).await);
            }
            if reported == ClientOutcome::Yes {
                break;
            }
            tokio::time::sleep(Duration::from_millis(self.random.within(50..1_500))).await;
        }
        self.end_delivery(&delivery, reported);
    }

    fn begin_delivery(&mut self, account: AccountRef, bytes: Bytes) -> Delivery {
        let hash = BlobHash::of(std::slice::from_ref(&bytes));
        let id = DeliveryId { message: self.name(), recipient: 0 };
        self.begin(hash, account);
        Delivery { account, id, bytes, hash }
    }

    /// Makes one attempt of a delivery. `is_first` says that no earlier one can have taken effect.
    async fn attempt(&mut self, live: &Live, delivery: &Delivery, is_first: bool) -> ClientOutcome {
        let Delivery { account, id, hash, .. } = *delivery;
        let Some(body) = self.body(live, &delivery.bytes) else { return ClientOutcome::No };
        let message = Client::new_message(&delivery.bytes, hash);
        let action = Action::Deliver { id, target: Target::Inbox, message, quota: None };
        // Other clients may read the message before the response arrives.
        self.reported(hash, ClientOutcome::Maybe);
        let sent = Instant::now();
        match sort(live.ask(live.mail.execute(account, action, vec![body])).await) {
            Answer::Given((home, Response::Delivered(place) | Response::Duplicate(place))) => {
                if is_first && sent.elapsed() < PROMPT {
                    read::check_replicated(&self.cluster, hash);
                }
                let mut history = self.cluster.history();
                let at = home.mailbox(place.mailbox);
                history.validity(at, place.uid_validity);
                history.arrived(at, place.uid, hash, read::reached(live, at));
                ClientOutcome::Yes
            }
            Answer::Given(other) => {
                self.odd(format_args!("Deliver: {other:?}"));
                ClientOutcome::No
            }
            Answer::Refused => ClientOutcome::No,
            Answer::Unknown => ClientOutcome::Maybe,
        }
    }

    fn end_delivery(&self, delivery: &Delivery, reported: ClientOutcome) {
        let Delivery { account, hash, .. } = delivery;
        self.cluster.trace().say(format_args!("deliver {hash:?} to {}: {reported:?}", account.account.0));
        let mut history = self.cluster.history();
        history.count(reported);
        if let Some(sent) = history.messages.get_mut(hash) {
            sent.there = reported;
        }
    }

    /// Appends a message to a random mailbox. APPEND is not idempotent and is not retried.
    async fn append(&mut self, live: &Live, account: AccountRef) {
        let boxes = read::mailboxes(live, account);
        let Some(at) = self.random.pick(&boxes).copied() else { return };
        let bytes = self.message();
        let hash = BlobHash::of(std::slice::from_ref(&bytes));
        let Some(body) = self.body(live, &bytes) else { return };
        self.begin(hash, account);
        self.reported(hash, ClientOutcome::Maybe);
        let messages = vec![Client::new_message(&bytes, hash)];
        let action = Action::Append { mailbox: at.mailbox, messages, quota: None };
        let answer = sort(live.ask(live.mail.execute(account, action, vec![body])).await);
        let mut history = self.cluster.history();
        let reported = match answer {
            Answer::Given((home, Response::Appended { uid_validity, uids })) => {
                let at = home.mailbox(at.mailbox);
                history.validity(at, uid_validity);
                for uid in uids.iter() {
                    history.arrived(at, uid, hash, read::reached(live, at));
                }
                ClientOutcome::Yes
            }
            Answer::Given(_) | Answer::Refused => ClientOutcome::No,
            Answer::Unknown => ClientOutcome::Maybe,
        };
        history.count(reported);
        if let Some(sent) = history.messages.get_mut(&hash) {
            sent.there = reported;
        }
    }

    /// Picks a random message as this node sees it.
    fn some_message(&mut self, live: &Live, account: AccountRef) -> Option<(MailboxRef, Uid, BlobHash)> {
        let boxes = read::mailboxes(live, account);
        let at = *self.random.pick(&boxes)?;
        let messages = read::messages(live, at);
        let message = self.random.pick(&messages)?;
        Some((at, message.uid, message.row.blob))
    }

    /// Adds a flag.
    async fn flag(&mut self, live: &Live, account: AccountRef) {
        let Some((mailbox, uid, hash)) = self.some_message(live, account) else { return };
        let flags = [SystemFlags::SEEN, SystemFlags::FLAGGED, SystemFlags::ANSWERED];
        let Some(flag) = self.random.pick(&flags).copied() else { return };
        let before = self.cluster.history().reached().get(&key(mailbox)).copied();
        let action = Action::Store {
            mailbox: mailbox.mailbox,
            uids: UidSet::one(uid),
            change: FlagChange::Add,
            flags: flag.into(),
            unchanged_since: None,
        };
        let answer = sort(live.ask(live.mail.execute(account, action, Vec::new())).await);
        let mut history = self.cluster.history();
        history.count(told_of(&answer));
        if let Answer::Given((home, Response::Stored { modseq, changed, .. })) = answer
            && changed.contains(uid)
        {
            history.changed(mailbox, modseq, before, read::reached(live, home.mailbox(mailbox.mailbox)));
            if let Some(sent) = history.messages.get_mut(&hash) {
                sent.flags = sent.flags.with(flag);
            }
        }
    }

    /// Flags and moves an email by its ID, and replaces an upload, in one command as JMAP does.
    async fn edit(&mut self, live: &Live, account: AccountRef) {
        let Some((from, uid, hash)) = self.some_message(live, account) else { return };
        let Ok(Some(row)) = estafette_mailbox::read::message(&live.store, from, uid) else { return };
        let Some(to) = self.random.pick(&read::mailboxes(live, account)).copied() else { return };
        let bytes = self.message();
        let Some(body) = self.body(live, &bytes) else { return };
        let flags = Patch { add: SystemFlags::DRAFT.into(), ..Patch::default() };
        let object =
            Object { blob: Some(HeldBlob { hash: body.hash(), size: body.len() }), ..Object::default() };
        let edits = vec![
            Edit::UpdateEmail { id: row.email, flags, mailboxes: Patch::replace(vec![to.mailbox]) },
            Edit::PutObject { kind: ObjectKind::Upload, id: self.random.within(0..3), object },
        ];
        let action = Action::Edit { if_state: None, edits, quota: None };
        let answer = sort(live.ask(live.mail.execute(account, action, vec![body])).await);
        let mut history = self.cluster.history();
        history.count(told_of(&answer));
        if let Answer::Given((_, Response::Edited(edited))) = answer {
            history.logged(account.account, edited.after.last);
            if let (Some(Outcome::Done), Some(sent)) =
                (edited.outcomes.first(), history.messages.get_mut(&hash))
            {
                sent.flags = sent.flags.with(SystemFlags::DRAFT);
            }
        }
    }

    /// Removes a message.
    async fn expunge(&mut self, live: &Live, account: AccountRef) {
        let Some((mailbox, uid, hash)) = self.some_message(live, account) else { return };
        let before = self.cluster.history().reached().get(&key(mailbox)).copied();
        let change = |history: &mut super::history::History, change: i64| {
            if let Some(sent) = history.messages.get_mut(&hash) {
                sent.removals = sent.removals.saturating_add_signed(i32::try_from(change).unwrap_or(0));
            }
        };
        change(&mut self.cluster.history(), 1);
        let uids = UidSet::one(uid);
        let action = Action::Expunge { mailbox: mailbox.mailbox, uids, only_deleted: false };
        let answer = sort(live.ask(live.mail.execute(account, action, Vec::new())).await);
        let mut history = self.cluster.history();
        history.count(told_of(&answer));
        match answer {
            Answer::Given((home, Response::Expunged { modseq, uids })) if uids.contains(uid) => {
                history.changed(mailbox, modseq, before, read::reached(live, home.mailbox(mailbox.mailbox)));
                if let Some(sent) = history.messages.get_mut(&hash) {
                    sent.gone = ClientOutcome::Yes;
                }
                change(&mut history, -1);
            }
            Answer::Given(_) | Answer::Refused => change(&mut history, -1),
            Answer::Unknown => {}
        }
    }

    /// Moves a message to another mailbox.
    async fn transfer(&mut self, live: &Live, account: AccountRef) {
        let Some((mailbox, uid, hash)) = self.some_message(live, account) else { return };
        let boxes = read::mailboxes(live, account);
        let Some(to) = self.random.pick(&boxes).copied() else { return };
        let before = self.cluster.history().reached().get(&key(mailbox)).copied();
        let action = Action::Move {
            from: mailbox.mailbox,
            to: to.mailbox,
            uids: UidSet::one(uid),
            require_all: false,
        };
        let answer = sort(live.ask(live.mail.execute(account, action, Vec::new())).await);
        let mut history = self.cluster.history();
        history.count(told_of(&answer));
        if let Answer::Given((home, Response::Copied { uid_validity, from, to: uids, source_modseq })) =
            answer
            && from.contains(uid)
        {
            history.validity(to, uid_validity);
            history.changed(
                mailbox,
                source_modseq,
                before,
                read::reached(live, home.mailbox(mailbox.mailbox)),
            );
            for new in uids.iter() {
                history.arrived(to, new, hash, read::reached(live, home.mailbox(to.mailbox)));
            }
        }
    }

    /// Creates a mailbox.
    async fn create(&mut self, account: AccountRef) {
        let text = format!("F{}-{}", self.number, self.made);
        self.made += 1;
        let Ok(name) = MailboxName::parse(&text) else { return };
        let mut reported = ClientOutcome::No;
        for _ in 0..TRIES_MAX {
            if let Some(live) = self.node() {
                let action = Action::Create { name: name.clone(), special_use: None };
                match sort(live.ask(live.mail.execute(account, action, Vec::new())).await) {
                    Answer::Given((_, Response::Created { mailbox, uid_validity })) => {
                        reported = ClientOutcome::Yes;
                        self.cluster.history().validity(account.mailbox(mailbox), uid_validity);
                        break;
                    }
                    Answer::Given((_, Response::Refused(Refusal::Exists))) => {
                        reported = ClientOutcome::Yes;
                        break;
                    }
                    Answer::Given(other) => self.odd(format_args!("Create: {other:?}")),
                    Answer::Refused => {}
                    Answer::Unknown => reported = ClientOutcome::Maybe,
                }
            }
            tokio::time::sleep(Duration::from_millis(self.random.within(50..1_500))).await;
        }
        let mut history = self.cluster.history();
        history.count(reported);
        history.folders.insert((account.account, text), reported);
    }

    /// Adds an entry to the queue.
    async fn enqueue(&mut self, live: &Live) {
        let Ok(address) = Address::parse("somebody@elsewhere.example") else { return };
        let bytes = self.message();
        let Some(body) = self.body(live, &bytes) else { return };
        let message = self.name();
        let limits: std::sync::Arc<dyn RateLimits> = std::sync::Arc::new(Unlimited);
        let Some(cleared) = Cleared::check(&limits, Author::Nobody, [(address.clone(), None)].into()) else {
            return;
        };
        let recipient = NewRecipient {
            address,
            local: None,
            notify: None,
            original: None,
            forwarded: false,
            local_action: None,
        };
        let item = NewQueueEntry {
            part: 0,
            message,
            shard: Some(self.some_shard(live)),
            reverse_path: ReversePath::Null,
            recipients: vec![recipient],
            blob: body.hash(),
            size: body.len(),
            body_type: BodyType::SevenBit,
            smtputf8: false,
            require_tls: false,
            dsn_return: None,
            dsn_envelope_id: None,
            submitter: None,
            generated: false,
            about: None,
            charged_to: None,
            journal: None,
            clearance: cleared.clearance,
        };
        let there = Queued { there: ClientOutcome::Maybe, gone: ClientOutcome::No };
        self.cluster.history().items.insert(EntryId(message), there);
        let answer = sort(Box::pin(live.ask(live.queue.enqueue(item, vec![body]))).await);
        let reported = told_of(&answer);
        let mut history = self.cluster.history();
        history.count(reported);
        if let Some(item) = history.items.get_mut(&EntryId(message)) {
            item.there = reported;
        }
    }

    fn some_shard(&mut self, live: &Live) -> ShardId {
        let shards = live.shard_ids();
        self.random.pick(&shards).copied().unwrap_or(ShardId(1))
    }

    /// Cancels a random queue entry.
    async fn cancel(&mut self, live: &Live) {
        let listed = live.queue.list(&live.store, None, 50).map(|page| page.entries).unwrap_or_default();
        let Some(key) = self.random.pick(&listed).and_then(|item| item.id.parse::<EntryKey>().ok()) else {
            return;
        };
        if let Some(item) = self.cluster.history().items.get_mut(&key.id) {
            item.gone.or(ClientOutcome::Maybe);
        }
        let answer = sort(live.ask(live.queue.cancel(key, false)).await);
        let mut history = self.cluster.history();
        history.count(told_of(&answer));
        if let (Answer::Given(true), Some(item)) = (&answer, history.items.get_mut(&key.id)) {
            item.gone = ClientOutcome::Yes;
        }
    }

    /// Creates an account.
    async fn open_account(&mut self) {
        let text = format!("u{}x{}", self.number, self.made);
        self.made += 1;
        let Some(live) = self.node() else { return };
        let Some(change) = super::setup::create_account(&live, &text, self.some_shard(&live)) else { return };
        self.cluster.history().accounts.insert(text.clone(), ClientOutcome::Maybe);
        let answer = live.ask(live.peers().system_change(change)).await;
        let reported = match answer {
            Some(Ok(_)) => ClientOutcome::Yes,
            Some(Err(error)) if !super::setup::is_uncertain(&error) => ClientOutcome::No,
            _ => ClientOutcome::Maybe,
        };
        let mut history = self.cluster.history();
        history.count(reported);
        history.accounts.insert(text, reported);
    }

    /// Traces an unexpected response, which is not a violation.
    fn odd(&self, what: std::fmt::Arguments<'_>) {
        self.cluster.trace().say(format_args!("odd answer: {what}"));
    }
}

fn told_of<T>(answer: &Answer<T>) -> ClientOutcome {
    match answer {
        Answer::Given(_) => ClientOutcome::Yes,
        Answer::Refused => ClientOutcome::No,
        Answer::Unknown => ClientOutcome::Maybe,
    }
}
