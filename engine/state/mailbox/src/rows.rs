//! Row values and their on-disk encoding.
//!
//! Each value starts with a version byte, and all versions that a store of the current format can
//! hold must remain readable (see the tests below and `tests/fixtures`). The rows that every
//! delivery writes must stay small.

use super::codec::{Reader, Writer};
use super::flags::{KeywordSet, SystemFlags};
use super::page::{Columns, Packed};
use estafette_record::{Decode, Encode};
use estafette_storage::BlobHash;
use estafette_types::{EmailId, MailboxId, ModSeq, ThreadId, Uid, UidSet, UidValidity};

/// The lifecycle state of an account in one shard.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AccountState {
    /// In use.
    Live,
    /// Deleted, with rows that remain to be purged.
    Purging,
    /// Deleted and purged. The row is a tombstone that keeps a late delivery from recreating the
    /// account.
    Gone,
    /// The source of a shard move during cutover: complete and read-only.
    Sealed,
    /// The target of a shard move, partly copied.
    Arriving,
    /// The target of a shard move, completely copied but not active yet.
    Ready,
    /// The account is in another shard, and its rows here remain to be purged.
    Leaving,
    /// The account is in another shard. The row is a tombstone that redirects lookups.
    Moved,
}

impl AccountState {
    /// All states, indexed by their on-disk number.
    const ALL: [AccountState; 8] = [
        AccountState::Live,
        AccountState::Purging,
        AccountState::Gone,
        AccountState::Sealed,
        AccountState::Arriving,
        AccountState::Ready,
        AccountState::Leaving,
        AccountState::Moved,
    ];

    /// Whether all of the account's data can be read in this shard.
    pub fn is_complete(self) -> bool {
        matches!(self, AccountState::Live | AccountState::Sealed | AccountState::Ready)
    }

    /// Whether the account is in another shard or only partly copied to this one.
    pub fn is_relocated(self) -> bool {
        matches!(self, AccountState::Arriving | AccountState::Leaving | AccountState::Moved)
    }
}

/// Identifies a shard move. Each one that the directory starts has a higher ID.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
#[cbor(transparent)]
pub struct ShardMoveId(pub u64);

/// The number of types of objects that have a state.
pub(crate) const DATA_TYPES: usize = 9;

/// The extent of an account's change log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct LogHead {
    /// The number of the latest change.
    pub last: u64,
    /// The number of the latest change that was trimmed.
    pub floor: u64,
    /// No email has left the account after the change with this number.
    pub last_dropped: u64,
    /// The time of the oldest change that is kept, in ms since 1970.
    pub(crate) oldest_ms: u64,
    /// The number of the latest change of each type.
    pub(crate) states: [u64; DATA_TYPES],
    /// The number of the latest trimmed change of each type.
    pub(crate) floors: [u64; DATA_TYPES],
}

impl LogHead {
    fn write(&self, row: Writer) -> Writer {
        let numbers = [self.last, self.floor, self.oldest_ms, self.last_dropped]
            .into_iter()
            .chain(self.states)
            .chain(self.floors);
        numbers.fold(row, Writer::number)
    }

    fn read(reader: &mut Reader<'_>) -> Option<LogHead> {
        let last = reader.number()?;
        let floor = reader.number()?;
        let oldest_ms = reader.number()?;
        let mut head =
            LogHead { last, floor, oldest_ms, last_dropped: reader.number()?, ..LogHead::default() };
        for number in head.states.iter_mut().chain(&mut head.floors) {
            *number = reader.number()?;
        }
        Some(head)
    }
}

/// Counters and usage of an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AccountRow {
    /// The lifecycle state.
    pub state: AccountState,
    /// The time of the account's first command, in ms since 1970.
    pub created_ms: u64,
    /// The total size of its messages and documents in bytes.
    pub bytes: u64,
    /// Number of all its messages.
    pub messages: u64,
    /// Number of its mailboxes (placeholders included).
    pub mailboxes: u32,
    /// The next mailbox ID to assign.
    pub next_mailbox: MailboxId,
    /// The next EMAILID to assign.
    pub next_email: EmailId,
    /// The latest UIDVALIDITY that was assigned. The next one is higher.
    pub last_uid_validity: u32,
    /// The deduplication period of the latest delivery.
    pub delivery_period: u32,
    /// The deduplication period of the latest request ID; 0 if there was none.
    pub request_period: u32,
    /// The latest shard move that involved this shard; 0 if there was none.
    pub last_shard_move: ShardMoveId,
    /// The number of batches installed by a move to this shard.
    pub installed: u64,
    /// The extent of its change log.
    pub log: LogHead,
    /// No object expires before this time, in ms since 1970.
    pub next_expiry_ms: Option<u64>,
    /// The time of its latest restore or recovery, in ms since 1970; 0 if there was none.
    pub epoch_ms: u64,
}

impl AccountRow {
    /// Returns the row of an account without mailboxes.
    pub(crate) fn empty(state: AccountState, time_ms: u64) -> AccountRow {
        AccountRow {
            state,
            created_ms: time_ms,
            bytes: 0,
            messages: 0,
            mailboxes: 0,
            next_mailbox: MailboxId(1),
            next_email: EmailId(1),
            last_uid_validity: 0,
            delivery_period: 0,
            request_period: 0,
            last_shard_move: ShardMoveId(0),
            installed: 0,
            log: LogHead::default(),
            next_expiry_ms: None,
            epoch_ms: 0,
        }
    }

    /// Encodes the row in its on-disk format.
    pub fn encode(&self) -> Vec<u8> {
        let state = AccountState::ALL.into_iter().zip(0_u8..).find(|(state, _)| *state == self.state);
        let row = Writer::new(4)
            .byte(state.map_or(0, |(_, number)| number))
            .number(self.created_ms)
            .number(self.bytes)
            .number(self.messages)
            .number(self.mailboxes)
            .number(self.next_mailbox.0)
            .number(self.next_email.0)
            .number(self.last_uid_validity)
            .number(self.delivery_period)
            .number(self.request_period)
            .number(self.last_shard_move.0)
            .number(self.installed);
        let row = self.log.write(row).flag(self.next_expiry_ms.is_some());
        let epoch_ms = Some(self.epoch_ms).filter(|time_ms| *time_ms > 0);
        self.next_expiry_ms.into_iter().chain(epoch_ms).fold(row, Writer::number).done()
    }

    /// Decodes the on-disk format; `None` if the row is corrupt.
    pub fn decode(bytes: &[u8]) -> Option<AccountRow> {
        let mut reader = Reader::new(bytes, 4)?;
        let state = *AccountState::ALL.get(usize::from(reader.byte()?))?;
        let row = AccountRow {
            state,
            created_ms: reader.number()?,
            bytes: reader.number()?,
            messages: reader.number()?,
            mailboxes: reader.short()?,
            next_mailbox: MailboxId(reader.short()?),
            next_email: EmailId(reader.number()?),
            last_uid_validity: reader.short()?,
            delivery_period: reader.short()?,
            request_period: reader.short()?,
            last_shard_move: ShardMoveId(reader.number()?),
            installed: reader.number()?,
            log: LogHead::read(&mut reader)?,
            next_expiry_ms: if reader.flag()? { Some(reader.number()?) } else { None },
            epoch_ms: if reader.is_at_end() { 0 } else { reader.number().filter(|time_ms| *time_ms > 0)? },
        };
        reader.end(row)
    }
}

/// The special-use attribute of a mailbox (RFC 6154 §2).
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(index_only)]
pub enum SpecialUse {
    /// `\Drafts`
    #[n(0)] Drafts,
    /// `\Sent`
    #[n(1)] Sent,
    /// `\Junk`
    #[n(2)] Junk,
    /// `\Trash`
    #[n(3)] Trash,
    /// `\Archive`
    #[n(4)] Archive,
}

impl SpecialUse {
    /// All attributes, in the order of their on-disk numbers, which start at 1.
    pub const ALL: [SpecialUse; 5] =
        [SpecialUse::Drafts, SpecialUse::Sent, SpecialUse::Junk, SpecialUse::Trash, SpecialUse::Archive];

    /// The attributes whose mailboxes a new account has.
    pub(crate) const DEFAULTS: [SpecialUse; 4] =
        [SpecialUse::Drafts, SpecialUse::Sent, SpecialUse::Junk, SpecialUse::Trash];

    /// The mailbox attribute.
    pub fn attribute(self) -> &'static str {
        match self {
            SpecialUse::Drafts => "\\Drafts",
            SpecialUse::Sent => "\\Sent",
            SpecialUse::Junk => "\\Junk",
            SpecialUse::Trash => "\\Trash",
            SpecialUse::Archive => "\\Archive",
        }
    }

    /// The default name of the mailbox with this attribute.
    pub fn default_name(self) -> &'static str {
        self.attribute().trim_start_matches('\\')
    }
}

/// The value of a mailbox name.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NameRow {
    /// The mailbox; `None` for a placeholder (`\Noselect`) that only has children.
    #[n(0)] pub mailbox: Option<MailboxId>,
    /// The special-use attribute (RFC 6154).
    #[n(1)] pub special_use: Option<SpecialUse>,
}

impl NameRow {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let place = SpecialUse::ALL.iter().position(|use_| Some(*use_) == self.special_use);
        Writer::new(1)
            .number(self.mailbox.map_or(0, |id| id.0))
            .number(place.map_or(0, |place| place as u64 + 1))
            .done()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<NameRow> {
        let mut reader = Reader::new(bytes, 1)?;
        let mailbox = Some(MailboxId(reader.short()?)).filter(|id| id.0 != 0);
        let special_use = match usize::from(reader.byte()?).checked_sub(1) {
            None => None,
            Some(place) => Some(*SpecialUse::ALL.get(place)?),
        };
        reader.end(NameRow { mailbox, special_use })
    }
}

/// The counts of a mailbox that JMAP shows (RFC 8621 §2). They leave out copies with `\Deleted`, and
/// count an email once however many copies of it the mailbox has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Totals {
    /// The emails in the mailbox.
    pub emails: u32,
    /// Those of them that have neither `\Seen` nor `\Draft` in any mailbox.
    pub unread_emails: u32,
    /// The threads with an email in the mailbox.
    pub threads: u32,
    /// The threads with an unread email in the mailbox.
    pub unread_threads: u32,
}

impl Totals {
    /// Counts a thread that has these numbers of emails in the mailbox.
    pub(crate) fn add_thread(&mut self, emails: u32, unread_emails: u32) {
        let thread = Totals { emails, unread_emails, threads: 1, unread_threads: unread_emails.min(1) };
        *self = self.replace(Totals::default(), thread);
    }

    /// Subtracts `old` and adds `new`.
    pub(crate) fn replace(self, old: Totals, new: Totals) -> Totals {
        let field = |of: fn(Totals) -> u32| of(self).saturating_sub(of(old)).saturating_add(of(new));
        Totals {
            emails: field(|totals| totals.emails),
            unread_emails: field(|totals| totals.unread_emails),
            threads: field(|totals| totals.threads),
            unread_threads: field(|totals| totals.unread_threads),
        }
    }
}

/// Counters of a mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MailboxRow {
    /// UIDVALIDITY.
    pub uid_validity: UidValidity,
    /// UIDNEXT. At [`Uid::MAX`] the mailbox accepts no more messages.
    pub uid_next: Uid,
    /// HIGHESTMODSEQ.
    pub highest_modseq: ModSeq,
    /// The number of messages.
    pub exists: u32,
    /// Messages without `\Seen`.
    pub unseen: u32,
    /// Messages with `\Deleted`.
    pub deleted: u32,
    /// Bytes of its messages.
    pub bytes: u64,
    /// When it was created, ms since 1970.
    pub created_ms: u64,
    /// The mod-sequence of the latest expunge; 0 if there was none. Only expunges remove UIDs.
    pub expunged_modseq: ModSeq,
    /// Expunges up to and including this mod-sequence are no longer recorded.
    pub expunge_floor: ModSeq,
    /// The number of expunge records.
    pub expunge_rows: u32,
    /// The messages from this UID on are `\Recent` for the next session (RFC 3501 §2.3.2). It is at
    /// most `uid_next`.
    pub first_recent: Uid,
    /// Whether the mailbox is internal to the server, like the quarantine. Its totals are then zero.
    pub hidden: bool,
    /// Its place among its siblings in JMAP clients.
    pub sort_order: u32,
    /// The counts that JMAP shows.
    pub totals: Totals,
    /// The newest messages, which the UID blocks do not list yet: the first UID and that after the last.
    pub last_run: (Uid, Uid),
    /// When it last got another name, parent or special use while it had messages, in ms since 1970; 0 if
    /// never. For retention, its messages have arrived no earlier. It is 0 before the cluster format of
    /// version 0.2 is active.
    pub renamed_ms: u64,
}

impl MailboxRow {
    /// Returns the row of an empty mailbox.
    pub fn new(uid_validity: UidValidity, created_ms: u64) -> MailboxRow {
        MailboxRow {
            uid_validity,
            uid_next: Uid::MIN,
            highest_modseq: ModSeq(1),
            exists: 0,
            unseen: 0,
            deleted: 0,
            bytes: 0,
            created_ms,
            expunged_modseq: ModSeq(0),
            expunge_floor: ModSeq(0),
            expunge_rows: 0,
            first_recent: Uid::MIN,
            hidden: false,
            sort_order: 0,
            totals: Totals::default(),
            last_run: (Uid::MIN, Uid::MIN),
            renamed_ms: 0,
        }
    }

    /// The UIDs of `last_run`.
    pub(crate) fn last_uids(&self) -> UidSet {
        let (first, end) = self.last_run;
        UidSet::from_runs(Uid::new(end.value() - 1).filter(|last| first <= *last).map(|last| (first, last)))
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let row = Writer::new(4)
            .number(self.uid_validity.0.get())
            .number(self.uid_next.value())
            .number(self.highest_modseq.0)
            .number(self.exists)
            .number(self.unseen)
            .number(self.deleted)
            .number(self.bytes)
            .number(self.created_ms)
            .number(self.expunged_modseq.0)
            .number(self.expunge_floor.0)
            .number(self.expunge_rows)
            .number(self.first_recent.value())
            .flag(self.hidden)
            .number(self.sort_order)
            .number(self.totals.emails)
            .number(self.totals.unread_emails)
            .number(self.totals.threads)
            .number(self.totals.unread_threads)
            .number(self.last_run.0.value())
            .number(self.last_run.1.value());
        if self.renamed_ms == 0 { row.done() } else { row.number(self.renamed_ms).done() }
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<MailboxRow> {
        let mut reader = Reader::new(bytes, 4)?;
        let row = MailboxRow {
            uid_validity: UidValidity(reader.short()?.try_into().ok()?),
            uid_next: Uid::new(reader.short()?)?,
            highest_modseq: ModSeq(reader.number()?),
            exists: reader.short()?,
            unseen: reader.short()?,
            deleted: reader.short()?,
            bytes: reader.number()?,
            created_ms: reader.number()?,
            expunged_modseq: ModSeq(reader.number()?),
            expunge_floor: ModSeq(reader.number()?),
            expunge_rows: reader.short()?,
            first_recent: Uid::new(reader.short()?)?,
            hidden: reader.flag()?,
            sort_order: reader.short()?,
            totals: Totals {
                emails: reader.short()?,
                unread_emails: reader.short()?,
                threads: reader.short()?,
                unread_threads: reader.short()?,
            },
            last_run: (Uid::new(reader.short()?)?, Uid::new(reader.short()?)?),
            renamed_ms: if reader.is_at_end() {
                0
            } else {
                reader.number().filter(|time_ms| *time_ms > 0)?
            },
        };
        reader.end(row)
    }
}

/// A message in a mailbox.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MessageRow {
    /// The mod-sequence at which the message was added. It never decreases with the UID.
    pub arrival: ModSeq,
    /// The ModSeq of its last change; equal to `arrival` when its flags were never changed.
    pub modseq: ModSeq,
    /// System flags.
    pub flags: SystemFlags,
    /// Keywords, by their numbers in the mailbox.
    pub keywords: KeywordSet,
    /// INTERNALDATE, ms since 1970.
    pub internal_date_ms: i64,
    /// SAVEDATE (RFC 8514): when it came into this mailbox, ms since 1970.
    pub save_date_ms: u64,
    /// RFC822.SIZE in bytes.
    pub size: u64,
    /// The hash of the blob.
    pub blob: BlobHash,
    /// EMAILID.
    pub email: EmailId,
    /// THREADID.
    pub thread: ThreadId,
}

/// A message as its page stores it: a [`MessageRow`] without the blob.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct MessageState {
    pub(crate) arrival: ModSeq,
    pub(crate) modseq: ModSeq,
    pub(crate) flags: SystemFlags,
    pub(crate) keywords: KeywordSet,
    pub(crate) received_ms: i64,
    pub(crate) save_date_ms: u64,
    pub(crate) size: u64,
    pub(crate) email: EmailId,
    pub(crate) thread: ThreadId,
}

impl MessageState {
    /// A copy of an email that has no flags and is in no mailbox yet.
    pub(crate) fn new(email: EmailId, thread: ThreadId, size: u64, received_ms: i64) -> MessageState {
        let modseq = ModSeq(0);
        let flags = SystemFlags::NONE;
        let keywords = KeywordSet::default();
        MessageState {
            arrival: modseq,
            modseq,
            flags,
            keywords,
            received_ms,
            save_date_ms: 0,
            size,
            email,
            thread,
        }
    }

    pub(crate) fn with_blob(self, blob: BlobHash) -> MessageRow {
        let MessageState { arrival, modseq, flags, keywords, save_date_ms, size, email, thread, .. } = self;
        let internal_date_ms = self.received_ms;
        MessageRow {
            arrival,
            modseq,
            flags,
            keywords,
            internal_date_ms,
            save_date_ms,
            size,
            blob,
            email,
            thread,
        }
    }
}

impl Packed for MessageState {
    const WIDTH: u64 = 32;

    #[inline]
    fn write(&self, offset: u64, previous: &mut Columns, row: &mut Writer) {
        let age = self.save_date_ms.wrapping_sub(self.received_ms.cast_unsigned());
        let changed = if self.modseq == self.arrival { 0 } else { self.modseq.0 };
        let email = self.email.0.wrapping_sub(offset);
        let thread = self.email.0.wrapping_sub(self.thread.0);
        let saved = self.save_date_ms;
        let flags = self.flags.bits().into();
        let [low, high] = self.keywords.halves();
        previous
            .write(row, [self.size, saved, age, self.arrival.0, changed, email, thread, flags, low, high]);
    }

    #[inline(always)]
    fn read(offset: u64, previous: &mut Columns, reader: &mut Reader<'_>) -> Option<MessageState> {
        let [size, saved, age, arrival, changed, email, thread, flags, low, high] = previous.read(reader)?;
        let email = email.wrapping_add(offset);
        Some(MessageState {
            arrival: ModSeq(arrival),
            modseq: ModSeq(arrival.max(changed)),
            flags: SystemFlags::from_bits(u8::try_from(flags).ok()?),
            keywords: KeywordSet::from_halves(low, high),
            received_ms: saved.wrapping_sub(age).cast_signed(),
            save_date_ms: saved,
            size,
            email: EmailId(email),
            thread: ThreadId(email.wrapping_sub(thread)),
        })
    }
}

/// The location of a delivered message. A retry of the delivery returns the same value.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Delivered {
    /// The mailbox.
    #[n(0)] pub mailbox: MailboxId,
    /// Its UIDVALIDITY.
    #[n(1)] pub uid_validity: UidValidity,
    /// The assigned UID. The message may have been moved or expunged since.
    #[n(2)] pub uid: Uid,
    /// The assigned EMAILID.
    #[n(3)] pub email: EmailId,
}

impl Delivered {
    pub(crate) fn encode(&self) -> Vec<u8> {
        Writer::new(1)
            .number(self.mailbox.0)
            .number(self.uid_validity.0.get())
            .number(self.uid.value())
            .number(self.email.0)
            .done()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Delivered> {
        let mut reader = Reader::new(bytes, 1)?;
        let row = Delivered {
            mailbox: MailboxId(reader.short()?),
            uid_validity: UidValidity(reader.short()?.try_into().ok()?),
            uid: Uid::new(reader.short()?)?,
            email: EmailId(reader.number()?),
        };
        reader.end(row)
    }
}

#[cfg(test)]
mod tests {
    use super::super::page::Page;
    use super::*;
    use std::num::NonZeroU32;

    fn validity(value: u32) -> UidValidity {
        UidValidity(NonZeroU32::new(value).unwrap())
    }

    /// These rows must remain readable: never change their bytes.
    #[test]
    fn accounts_of_version_four() {
        let account = AccountRow {
            state: AccountState::Ready,
            created_ms: 300,
            bytes: 1,
            messages: 2,
            mailboxes: 5,
            next_mailbox: MailboxId(6),
            next_email: EmailId(7),
            last_uid_validity: 8,
            delivery_period: 9,
            request_period: 10,
            last_shard_move: ShardMoveId(300),
            installed: 2,
            log: LogHead {
                last: 20,
                floor: 11,
                last_dropped: 15,
                oldest_ms: 12,
                states: [13; 9],
                floors: [4; 9],
            },
            next_expiry_ms: Some(14),
            epoch_ms: 0,
        };
        let start = [5, 0xAC, 2, 1, 2, 5, 6, 7, 8, 9, 10, 0xAC, 2, 2];
        let bytes = [&[4][..], &start, &[20, 11, 12, 15], &[13; 9], &[4; 9], &[1, 14]].concat();
        assert_eq!(account.encode(), bytes);
        assert_eq!(AccountRow::decode(&bytes), Some(account));
        let restored = AccountRow { epoch_ms: 16, ..account };
        let bytes = [&bytes[..], &[16]].concat();
        assert_eq!((AccountRow::decode(&bytes), restored.encode()), (Some(restored), bytes));
        // Earlier versions have no change log, and exist only in stores that are refused.
        assert_eq!(AccountRow::decode(&[&[3][..], &start].concat()), None);
    }

    #[test]
    fn rows_of_version_one() {
        let name = NameRow { mailbox: Some(MailboxId(3)), special_use: Some(SpecialUse::Junk) };
        assert_eq!(name.encode(), [1, 3, 3]);
        assert_eq!(NameRow::decode(&[1, 3, 3]), Some(name));
        assert_eq!(NameRow::decode(&[1, 0, 0]), Some(NameRow { mailbox: None, special_use: None }));
        assert_eq!(NameRow::decode(&[1, 1, 6]), None);

        let delivered = Delivered {
            mailbox: MailboxId(1),
            uid_validity: validity(2),
            uid: Uid::new(3).unwrap(),
            email: EmailId(4),
        };
        assert_eq!(delivered.encode(), [1, 1, 2, 3, 4]);
        assert_eq!(Delivered::decode(&[1, 1, 2, 3, 4]), Some(delivered));
    }

    #[test]
    fn mailboxes_of_version_four() {
        let mailbox = MailboxRow {
            uid_validity: validity(1),
            uid_next: Uid::new(2).unwrap(),
            highest_modseq: ModSeq(3),
            exists: 4,
            unseen: 5,
            deleted: 6,
            bytes: 7,
            created_ms: 8,
            expunged_modseq: ModSeq(9),
            expunge_floor: ModSeq(10),
            expunge_rows: 11,
            first_recent: Uid::new(2).unwrap(),
            hidden: true,
            sort_order: 12,
            totals: Totals { emails: 13, unread_emails: 14, threads: 15, unread_threads: 16 },
            last_run: (Uid::MIN, Uid::new(2).unwrap()),
            renamed_ms: 0,
        };
        let bytes = [4, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 2, 1, 12, 13, 14, 15, 16, 1, 2];
        assert_eq!(mailbox.encode(), bytes);
        assert_eq!(MailboxRow::decode(&bytes), Some(mailbox));
        assert_eq!(MailboxRow::decode(&bytes[..18]), None);
        assert_eq!(MailboxRow::decode(&[&bytes[..], &[0]].concat()), None);
        let renamed = MailboxRow { renamed_ms: 17, ..mailbox };
        assert_eq!(renamed.encode(), [&bytes[..], &[17]].concat());
        assert_eq!(MailboxRow::decode(&renamed.encode()), Some(renamed));
    }

    #[test]
    fn pages_of_messages_store_differences() {
        let message = |id, size| MessageState {
            arrival: ModSeq(5),
            modseq: ModSeq(7),
            flags: SystemFlags::SEEN.with(SystemFlags::DRAFT),
            keywords: KeywordSet::one(2).with(KeywordSet::one(65)),
            save_date_ms: 30,
            ..MessageState::new(EmailId(id), ThreadId(id - 1), size, -2)
        };
        let mut page = Page::default();
        for (uid, size) in [(1, 9), (2, 9), (4, 8)] {
            page.set(uid, Some(message(uid + 3, size)));
        }
        let bytes = [1, 0, 0b10110, 0xFF, 7, 18, 60, 64, 10, 14, 6, 2, 34, 8, 4, 0, 1, 1];
        assert_eq!(page.encode(), bytes);
        assert_eq!(Page::decode(&bytes), Some(page));
        for cut in 0..bytes.len() {
            assert_eq!(Page::<MessageState>::decode(&bytes[..cut]), None);
        }
    }
}
