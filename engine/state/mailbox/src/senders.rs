//! An account's history of senders, which the spam filter consults (decision 162).
//!
//! The senders are spread over [`PAGES`] rows by a hash of their names, so that a delivery reads one
//! small row and the total is bounded. One further row holds the latest first-time senders.
//!
//! Invariants:
//! - A full page drops its least valuable sender. Strangers therefore cannot push out a decision of the
//!   owner or a correspondent, and no clock deletes anything.
//! - An immediate repetition of a change has no effect.

use crate::codec::{decode, encode};
use crate::command::DeliveryId;
use crate::key::{AccountRef, Kind};
use crate::{Error, SpecialUse, SystemFlags, read};
use bytes::Bytes;
use estafette_record::{Decode, Encode};
use estafette_storage::{BlobHash, Family, Read, Transaction};
use estafette_types::EmailId;

/// The number of rows with senders, and the most senders in one of them.
const PAGES: u8 = 128;
const PAGE_SENDERS_MAX: usize = 32;
/// The number of the row with the first-time senders, and the most that it holds.
const NEWCOMERS_PAGE: u8 = u8::MAX;
const NEWCOMERS_MAX: usize = 64;
/// The most changes in one command.
pub const SENDER_CHANGES_MAX: usize = 256;
/// The longest name of a sender, in bytes: an address, a word and a domain.
const NAME_MAX_BYTES: usize = 512;

const DAY_MS: u64 = 24 * 3600 * 1000;
/// A sender is a regular one once the owner has read and kept so many of its messages.
const KEPT_MIN: u8 = 2;
/// The number of daily samples after which a sender whose mail is not kept is sampled rarely.
const SAMPLES_MAX: u8 = 10;
/// The intervals at which deliveries are recorded: at first, and once they can tell little more. The
/// former is shorter than a day, so that each issue of a daily newsletter counts.
const SAMPLE_INTERVAL_MS: u64 = 20 * 3600 * 1000;
const RENEWAL_INTERVAL_MS: u64 = 30 * DAY_MS;
/// Having written to a sender, or having kept its mail, counts for this long after the last contact.
const TRUST_LIFETIME_MS: u64 = 365 * DAY_MS;

/// Where the owner wants the mail of a sender, as shown by the latest move.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub enum SenderDecision {
    /// A message was moved into Junk.
    #[n(0)] Junk,
    /// A message was moved out of Junk or released from the quarantine.
    #[n(1)] Inbox,
}

/// What an account has seen of one authenticated sender. Times are in ms since 1970.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct KnownSender {
    /// The address, followed by ` via DOMAIN` if only a third party has authenticated its mail.
    #[n(0)] pub name: String,
    /// The time of the first contact.
    #[n(1)] pub first_ms: u64,
    /// The time of the latest recorded delivery. Deliveries are sampled, so it may lag by 30 days.
    #[n(2)] pub delivered_ms: Option<u64>,
    /// The number of recorded deliveries.
    #[n(3)] pub samples: u8,
    /// The number of those messages that the owner has read and kept.
    #[n(4)] pub kept: u8,
    /// The latest of those messages, whose fate is examined at the next delivery.
    #[n(5)] pub latest: Option<EmailId>,
    /// The time at which the owner wrote to the address. It may lag by 30 days too.
    #[n(6)] pub written_ms: Option<u64>,
    /// The owner's decision, and its time.
    #[n(7)] pub decision: Option<(SenderDecision, u64)>,
}

/// Something that has happened between an account and a sender.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum SenderEvent {
    /// This message of the sender was delivered as ham.
    #[n(0)] Delivered(#[n(0)] DeliveryId),
    /// The owner has written to the address.
    #[n(1)] Written,
    /// An import has brought mail of the sender that the owner had read and kept.
    #[n(2)] Imported {
        /// The number of messages.
        #[n(0)] kept: u8,
        /// The date of the oldest, in ms since 1970.
        #[n(1)] first_ms: u64,
    },
    /// The owner has moved a message.
    #[n(3)] Decided(#[n(0)] SenderDecision),
    /// The owner withdraws this decision, or with `None` either one.
    #[n(4)] Undone(#[n(0)] Option<SenderDecision>),
}

/// A change to the history.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum SenderChange {
    /// An event of the sender with this name.
    #[n(0)] Event(#[n(0)] String, #[n(1)] SenderEvent),
    /// A first-time sender has written from the domain with this hash.
    #[n(1)] Newcomer(#[n(0)] u32),
    /// The whole history is deleted.
    #[n(2)] Clear,
}

/// The hash of a first-time sender's domain, and the time of its message in ms since 1970.
pub type Newcomer = (u32, u64);

/// What the history of an account says about an arriving message.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct SenderRecord {
    /// The sender, if it is known.
    #[n(0)] pub sender: Option<KnownSender>,
    /// Otherwise the latest first-time senders, the oldest first.
    #[n(1)] pub newcomers: Vec<Newcomer>,
}

impl KnownSender {
    /// Returns the time of the latest recorded contact.
    pub fn last_ms(&self) -> u64 {
        let decided_ms = self.decision.map(|(_, time_ms)| time_ms);
        [self.delivered_ms, self.written_ms, decided_ms].into_iter().flatten().fold(self.first_ms, u64::max)
    }

    fn is_current(&self, now_ms: u64) -> bool {
        now_ms.saturating_sub(self.last_ms()) < TRUST_LIFETIME_MS
    }

    /// Returns whether the owner has written to the sender, and there was contact within a year.
    pub fn is_correspondent(&self, now_ms: u64) -> bool {
        self.written_ms.is_some() && self.is_current(now_ms)
    }

    /// Returns whether the owner reads and keeps the sender's mail, and there was contact within a year.
    pub fn is_regular(&self, now_ms: u64) -> bool {
        self.kept >= KEPT_MIN && self.is_current(now_ms)
    }

    /// Returns whether [`SenderEvent::Delivered`] would change anything.
    pub fn wants_sample(&self, now_ms: u64) -> bool {
        let is_settled = self.kept >= KEPT_MIN || self.samples >= SAMPLES_MAX || self.written_ms.is_some();
        let interval_ms = if is_settled { RENEWAL_INTERVAL_MS } else { SAMPLE_INTERVAL_MS };
        self.delivered_ms.is_none_or(|time_ms| now_ms.saturating_sub(time_ms) >= interval_ms)
    }

    /// Orders the senders of a full page. The lowest is dropped.
    fn worth(&self) -> (u8, u64) {
        let has_exchange = self.written_ms.is_some() && self.delivered_ms.is_some();
        let rank = if self.decision.is_some() {
            3
        } else if has_exchange || self.kept >= KEPT_MIN {
            2
        } else {
            u8::from(self.written_ms.is_some())
        };
        (rank, self.last_ms())
    }
}

fn key_of(at: AccountRef, name: &str) -> Vec<u8> {
    let BlobHash([first, ..]) = BlobHash::of(&[Bytes::copy_from_slice(name.as_bytes())]);
    at.key(Kind::Senders, &[first % PAGES])
}

fn page<R: Read + ?Sized>(rows: &R, key: &[u8]) -> Result<Vec<KnownSender>, Error> {
    Ok(read::row(rows, Kind::Senders, key, decode)?.unwrap_or_default())
}

fn newcomers<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<Vec<Newcomer>, Error> {
    Ok(read::row(rows, Kind::Senders, at.key(Kind::Senders, &[NEWCOMERS_PAGE]), decode)?.unwrap_or_default())
}

/// Returns `None` if a row is corrupt.
pub(crate) fn check_row(tail: &[u8], value: &[u8]) -> Option<()> {
    match tail {
        [NEWCOMERS_PAGE] => decode::<Vec<Newcomer>>(value).map(drop),
        [number] if *number < PAGES => decode::<Vec<KnownSender>>(value).map(drop),
        _ => None,
    }
}

/// Reads what an account knows about the sender `name`. An unauthenticated sender has an empty name.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn sender_record<R: Read + ?Sized>(rows: &R, at: AccountRef, name: &str) -> Result<SenderRecord, Error> {
    let senders = if name.is_empty() { Vec::new() } else { page(rows, &key_of(at, name))? };
    let sender = senders.into_iter().find(|sender| sender.name == name);
    let newcomers = if sender.is_some() { Vec::new() } else { newcomers(rows, at)? };
    Ok(SenderRecord { sender, newcomers })
}

/// Reads all senders that an account knows, at most 4,096, in no particular order.
///
/// # Errors
/// [`Error`] if the store fails or a row is corrupt.
pub fn known_senders<R: Read + ?Sized>(rows: &R, at: AccountRef) -> Result<Vec<KnownSender>, Error> {
    let mut senders = Vec::new();
    for row in read::scan(rows, at.key(Kind::Senders, &[])..at.key(Kind::Senders, &[PAGES]))? {
        let row = row?;
        let page: Option<Vec<KnownSender>> = decode(&row.value);
        senders.extend(page.ok_or_else(|| read::damaged(Kind::Senders, &row.key))?);
    }
    Ok(senders)
}

/// Returns whether an email has been read, and has a copy outside Junk and Trash.
fn is_kept(tx: &Transaction, at: AccountRef, email: EmailId) -> Result<bool, Error> {
    let Some(mut email) = read::email(tx, at, email)? else { return Ok(false) };
    email.copies.retain(|copy| copy.is_visible() && copy.flags.has(SystemFlags::SEEN));
    if email.copies.is_empty() {
        return Ok(false);
    }
    let names = read::names(tx, at)?.into_iter().map(|(_, row)| row);
    let mut keeping =
        names.filter(|row| !matches!(row.special_use, Some(SpecialUse::Junk | SpecialUse::Trash)));
    Ok(keeping.any(|row| email.copies.iter().any(|copy| Some(copy.mailbox) == row.mailbox)))
}

/// Applies an event at the log time `now_ms`. `email` is the one that a delivery has created, if it is known.
pub(crate) fn record_event(
    tx: &mut Transaction,
    at: AccountRef,
    (name, event): (&str, SenderEvent),
    email: Option<EmailId>,
    now_ms: u64,
) -> Result<(), Error> {
    if name.is_empty() || name.len() > NAME_MAX_BYTES {
        return Ok(());
    }
    let key = key_of(at, name);
    let mut senders = page(&*tx, &key)?;
    let stranger = || KnownSender { name: name.to_owned(), first_ms: now_ms, ..KnownSender::default() };
    let before = senders.extract_if(.., |sender| sender.name == name).next().unwrap_or_else(stranger);
    let mut sender = before.clone();
    match event {
        SenderEvent::Delivered(_) if sender.wants_sample(now_ms) => {
            let was_kept = sender.latest.map_or(Ok(false), |latest| is_kept(tx, at, latest))?;
            sender.kept = sender.kept.saturating_add(was_kept.into());
            sender.samples = sender.samples.saturating_add(1);
            sender.delivered_ms = Some(now_ms);
            sender.latest = email;
        }
        SenderEvent::Written => {
            let is_recent = |time_ms: &u64| now_ms.saturating_sub(*time_ms) < RENEWAL_INTERVAL_MS;
            sender.written_ms = sender.written_ms.filter(is_recent).or(Some(now_ms));
        }
        SenderEvent::Imported { kept, first_ms } => {
            sender.kept = sender.kept.max(kept);
            sender.samples = sender.samples.max(kept);
            sender.first_ms = sender.first_ms.min(first_ms);
            sender.delivered_ms.get_or_insert(now_ms);
        }
        SenderEvent::Decided(decision) => {
            let is_same = |(earlier, _): &(SenderDecision, u64)| *earlier == decision;
            sender.decision = sender.decision.filter(is_same).or(Some((decision, now_ms)));
        }
        SenderEvent::Undone(which) => {
            sender.decision.take_if(|(decision, _)| which.is_none_or(|which| which == *decision));
        }
        SenderEvent::Delivered(_) => {}
    }
    if sender == before {
        return Ok(());
    }
    senders.push(sender);
    senders.sort_by_key(|sender| std::cmp::Reverse(sender.worth()));
    senders.truncate(PAGE_SENDERS_MAX);
    tx.put(Family::Row, key, encode(&senders));
    Ok(())
}

pub(crate) fn record_newcomer(
    tx: &mut Transaction,
    at: AccountRef,
    domain: u32,
    now_ms: u64,
) -> Result<(), Error> {
    let mut all = newcomers(&*tx, at)?;
    all.retain(|(known, _)| *known != domain);
    all.push((domain, now_ms));
    all.drain(..all.len().saturating_sub(NEWCOMERS_MAX));
    tx.put(Family::Row, at.key(Kind::Senders, &[NEWCOMERS_PAGE]), encode(&all));
    Ok(())
}

pub(crate) fn clear(tx: &mut Transaction, at: AccountRef) {
    tx.delete_range(Family::Row, at.kind_range(Kind::Senders));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Action, Command, Context, FlagChange, Flags, NewMessage, Response, Target, ThreadLinks};
    use estafette_storage::{Settings, Store};
    use estafette_types::{AccountId, ShardId};

    const AT: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(7) };
    const START_MS: u64 = 1_790_000_000_000;

    fn run(tx: &mut Transaction, day: u8, action: Action) -> Response {
        let time_ms = START_MS + u64::from(day) * DAY_MS;
        let context = Context { shard: AT.shard, time_ms, time_in_doubt: false };
        crate::apply(&context, &Command::new(AT.account, action), tx, &mut Vec::new()).unwrap()
    }

    fn record(tx: &mut Transaction, day: u8, name: &str, event: SenderEvent) -> Option<KnownSender> {
        let changes = vec![SenderChange::Event(name.to_owned(), event)];
        assert_eq!(run(tx, day, Action::RecordSenders { changes }), Response::Done);
        sender_record(&*tx, AT, name).unwrap().sender
    }

    fn open() -> (tempfile::TempDir, Store) {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        (dir, store)
    }

    #[test]
    fn a_sender_becomes_regular_by_mail_that_is_read_and_kept() {
        let (_dir, store) = open();
        let mut tx = store.transaction();
        let mut regular = Vec::new();
        for (day, is_read) in (0..).zip([false, true, false, true, false]) {
            let id = DeliveryId { message: [day; 16], recipient: 0 };
            let message = NewMessage {
                flags: Flags::default(),
                internal_date_ms: None,
                size: 10,
                blob: BlobHash([day; 32]),
                links: ThreadLinks::default(),
                has_files: None,
            };
            let delivery = Action::Deliver { id, target: Target::Inbox, message, quota: None };
            let Response::Delivered(delivered) = run(&mut tx, day, delivery) else { panic!("not delivered") };
            let sender = record(&mut tx, day, "a@a.example", SenderEvent::Delivered(id)).unwrap();
            assert_eq!(record(&mut tx, day, "a@a.example", SenderEvent::Delivered(id)).unwrap(), sender);
            regular.push(sender.is_regular(START_MS));
            assert!(!sender.is_regular(START_MS + 2 * TRUST_LIFETIME_MS));
            if is_read {
                let flags = Flags { system: SystemFlags::SEEN, ..Flags::default() };
                let mailbox = delivered.mailbox;
                let uids = delivered.uids();
                let change = FlagChange::Add;
                run(&mut tx, day, Action::Store { mailbox, uids, change, flags, unchanged_since: None });
            }
        }
        assert_eq!(regular, [false, false, false, false, true]);
    }

    #[test]
    fn a_decision_is_replaced_or_undone() {
        let (_dir, store) = open();
        let mut tx = store.transaction();
        let mut after = |event| Some(record(&mut tx, 0, "a@a.example", event)?.decision?.0);
        assert_eq!(after(SenderEvent::Decided(SenderDecision::Inbox)), Some(SenderDecision::Inbox));
        assert_eq!(after(SenderEvent::Decided(SenderDecision::Junk)), Some(SenderDecision::Junk));
        assert_eq!(after(SenderEvent::Written), Some(SenderDecision::Junk));
        assert_eq!(after(SenderEvent::Undone(Some(SenderDecision::Inbox))), Some(SenderDecision::Junk));
        assert_eq!(after(SenderEvent::Undone(None)), None);
        assert_eq!(record(&mut tx, 0, "b@a.example", SenderEvent::Undone(None)), None);
    }

    #[test]
    fn strangers_displace_neither_a_decision_nor_a_correspondent() {
        let (_dir, store) = open();
        let mut tx = store.transaction();
        record(&mut tx, 0, "decided@a.example", SenderEvent::Decided(SenderDecision::Junk));
        record(&mut tx, 0, "friend@a.example", SenderEvent::Written);
        let pages = ["decided@a.example", "friend@a.example"].map(|name| key_of(AT, name));
        let strangers = (0..10_000).map(|number| format!("{number}@b.example"));
        for name in strangers.filter(|name| pages.contains(&key_of(AT, name))) {
            record(&mut tx, 1, &name, SenderEvent::Delivered(DeliveryId { message: [0; 16], recipient: 0 }));
        }
        let known = known_senders(&tx, AT).unwrap();
        assert_eq!(known.len(), 2 * PAGE_SENDERS_MAX);
        assert_eq!(known.iter().filter(|sender| sender.name.ends_with("@a.example")).count(), 2);
        let changes = (0..200).map(SenderChange::Newcomer).collect();
        run(&mut tx, 1, Action::RecordSenders { changes });
        assert_eq!(sender_record(&tx, AT, "").unwrap().newcomers.len(), NEWCOMERS_MAX);
        run(&mut tx, 1, Action::RecordSenders { changes: vec![SenderChange::Clear] });
        assert_eq!(sender_record(&tx, AT, "friend@a.example").unwrap(), SenderRecord::default());
    }
}
