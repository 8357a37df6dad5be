//! The rows that span the mailboxes of an account: emails, threads and their links.
//!
//! An email is a message with all of its copies (RFC 8621 §4). A copy is visible to JMAP unless it
//! has `\Deleted` (RFC 8621 §4.1.1) or is in a hidden mailbox, and an email is visible if one of its
//! copies is. Every row has a bounded size.

use super::codec::{Reader, Writer};
use super::flags::{KeywordSet, SystemFlags};
use super::page::{Columns, Packed};
use estafette_record::{Decode, DecodeError, Decoder, Encode};
use estafette_storage::BlobHash;
use estafette_types::{EmailId, MailboxId, ThreadId, Uid};
use smallvec::SmallVec;

/// The maximum number of copies of an email. A further COPY makes a new email.
pub const EMAIL_COPIES_MAX: usize = 100;
/// The maximum number of emails in a thread. A further reply starts a new thread.
pub const THREAD_EMAILS_MAX: usize = 500;
/// The maximum number of links of an email.
pub(crate) const LINKS_MAX: usize = 10;

/// The hashes by which an email finds its thread: one for each message ID that it has or cites,
/// combined with its base subject. The default is none, which gives it a thread of its own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode)]
#[cbor(transparent)]
pub struct ThreadLinks(Vec<u64>);

impl ThreadLinks {
    /// The distinct links, ascending.
    pub fn iter(&self) -> impl Iterator<Item = u64> + '_ {
        self.0.iter().copied()
    }
}

impl<C> Decode<'_, C> for ThreadLinks {
    fn decode(from: &mut Decoder<'_>, _: &mut C) -> Result<ThreadLinks, DecodeError> {
        from.decode::<Vec<u64>>().map(ThreadLinks::from)
    }
}

impl From<Vec<u64>> for ThreadLinks {
    fn from(mut links: Vec<u64>) -> ThreadLinks {
        links.truncate(LINKS_MAX);
        links.sort_unstable();
        links.dedup();
        ThreadLinks(links)
    }
}

/// One copy of an email.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EmailCopy {
    /// The mailbox. It may be deleted and not purged yet.
    pub mailbox: MailboxId,
    /// The UID in that mailbox.
    pub uid: Uid,
    /// The flags that the counts of JMAP depend on: `\Seen`, `\Draft` and `\Deleted`.
    pub flags: SystemFlags,
    /// Whether the mailbox is internal to the server, like the quarantine.
    pub hidden: bool,
}

impl EmailCopy {
    /// Reduces the flags of a message to those of [`EmailCopy::flags`].
    pub(crate) fn counted(flags: SystemFlags) -> SystemFlags {
        flags.without(SystemFlags::ANSWERED.with(SystemFlags::FLAGGED))
    }

    /// Whether JMAP shows this copy.
    pub fn is_visible(&self) -> bool {
        !self.hidden && !self.flags.has(SystemFlags::DELETED)
    }
}

/// An email. Only its copies ever change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EmailRow {
    /// Its thread.
    pub thread: ThreadId,
    /// The hash of the blob.
    pub blob: BlobHash,
    /// The size in bytes.
    pub size: u64,
    /// The INTERNALDATE of all copies, in ms since 1970.
    pub received_ms: i64,
    /// The links that it keeps alive.
    pub links: ThreadLinks,
    /// From one to [`EMAIL_COPIES_MAX`] copies, oldest first.
    pub copies: Vec<EmailCopy>,
}

/// The contribution of an email to the counts of its thread and its mailboxes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Presence {
    /// The distinct mailboxes with a visible copy, ascending.
    pub(crate) mailboxes: Vec<MailboxId>,
    /// Whether no visible copy has `\Seen` or `\Draft` (RFC 8621 §2).
    pub(crate) is_unread: bool,
}

impl EmailRow {
    pub(crate) fn join(id: EmailId, copies: Copies, content: EmailContent) -> EmailRow {
        let EmailContent { blob, size, received_ms, links, .. } = content;
        EmailRow { thread: copies.thread(id), blob, size, received_ms, links, copies: copies.all.into_vec() }
    }
}

impl Presence {
    pub(crate) fn of(copies: Option<&Copies>) -> Presence {
        let mut presence = Presence::default();
        presence.set(copies);
        presence
    }

    /// Like [`Presence::of`], but reuses the memory.
    pub(crate) fn set(&mut self, copies: Option<&Copies>) {
        let mut is_read = false;
        self.mailboxes.clear();
        for copy in copies.into_iter().flat_map(|copies| &copies.all).filter(|copy| copy.is_visible()) {
            self.mailboxes.push(copy.mailbox);
            is_read |= copy.flags.has(SystemFlags::SEEN) || copy.flags.has(SystemFlags::DRAFT);
        }
        self.mailboxes.sort_unstable();
        self.mailboxes.dedup();
        self.is_unread = !is_read && !self.mailboxes.is_empty();
    }
}

/// The name of a pack within its account.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Encode, Decode)]
pub struct PackId {
    /// The time at which it was written, in ms since 1970.
    #[n(0)] pub time_ms: u64,
    /// A random number, so that no two writers choose one name.
    #[n(1)] pub random: u64,
}

/// The place of a message in the cold tier. Locations are ordered as the packs hold them.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct Location {
    /// The pack.
    #[n(0)] pub pack: PackId,
    /// The total size of the messages that were written to the pack, in bytes.
    #[n(1)] pub pack_bytes: u64,
    /// The offset of the frame in the pack, in bytes.
    #[n(2)] pub frame_start: u64,
    /// The offset of the end of the frame.
    #[n(3)] pub frame_end: u64,
    /// The offset of the message in the content of the frame, in bytes.
    #[n(4)] pub offset: u64,
}

impl Location {
    pub(crate) fn write(self, row: Writer) -> Writer {
        let Location { pack, pack_bytes, frame_start, frame_end, offset } = self;
        [pack.time_ms, pack.random, pack_bytes, frame_start, frame_end, offset]
            .into_iter()
            .fold(row, Writer::number)
    }

    pub(crate) fn read(reader: &mut Reader<'_>) -> Option<Location> {
        let mut next = || reader.number();
        let pack = PackId { time_ms: next()?, random: next()? };
        Some(Location {
            pack,
            pack_bytes: next()?,
            frame_start: next()?,
            frame_end: next()?,
            offset: next()?,
        })
    }
}

/// The row of an email that only the cold tier changes. It holds the reference to the blob and keeps
/// the links alive, for all copies and afterwards for the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EmailContent {
    /// The hash of the blob.
    pub blob: BlobHash,
    /// The size in bytes.
    pub size: u64,
    /// The INTERNALDATE of all copies, in ms since 1970.
    pub received_ms: i64,
    /// The links by which later emails find its thread.
    pub links: ThreadLinks,
    /// The place of the message in the cold tier. With one, the row holds no reference to the blob.
    pub cold: Option<Location>,
}

impl EmailContent {
    /// The hash and size of the blob that the row keeps alive.
    pub(crate) fn reference(&self) -> Option<(BlobHash, u64)> {
        self.cold.is_none().then_some((self.blob, self.size))
    }

    /// Encodes the row in its on-disk format.
    pub fn encode(&self) -> Vec<u8> {
        let row = Writer::new(2).raw(&self.blob.0).number(self.size);
        let row = row.signed(self.received_ms).number(self.links.0.len() as u64);
        let row = self.links.iter().fold(row, |row, link| row.raw(&link.to_be_bytes()));
        self.cold.into_iter().fold(row, |row, location| location.write(row)).done()
    }

    /// Reads what [`EmailContent::encode`] wrote; `None` for anything else.
    pub fn decode(bytes: &[u8]) -> Option<EmailContent> {
        let mut reader = Reader::new(bytes, 2)?;
        let blob = BlobHash(reader.raw(32)?.try_into().ok()?);
        let size = reader.number()?;
        let received_ms = reader.signed()?;
        let mut links = Vec::new();
        for _ in 0..reader.number()? {
            links.push(u64::from_be_bytes(reader.raw(8)?.try_into().ok()?));
        }
        let cold = if reader.is_at_end() { None } else { Some(Location::read(&mut reader)?) };
        reader.end(EmailContent { blob, size, received_ms, links: links.into(), cold })
    }

    /// Decodes only the hash.
    pub(crate) fn blob_of(bytes: &[u8]) -> Option<BlobHash> {
        Some(BlobHash(Reader::new(bytes, 2)?.raw(32)?.try_into().ok()?))
    }
}

/// The part of an email that changes. It has an entry while it has a copy.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Copies {
    /// `None` if the email has always been alone in its thread. The thread then has the ID of the
    /// email, and no [`ThreadRow`].
    pub(crate) shared_thread: Option<ThreadId>,
    /// The copies, oldest first. They are inline, because a page is decoded for each delivery.
    pub(crate) all: SmallVec<EmailCopy, 2>,
}

impl Copies {
    pub(crate) fn thread(&self, id: EmailId) -> ThreadId {
        self.shared_thread.unwrap_or(ThreadId(id.0))
    }
}

impl Packed for Copies {
    const WIDTH: u64 = 32;

    fn write(&self, offset: u64, previous: &mut Columns, row: &mut Writer) {
        let thread = self.shared_thread.map_or(0, |id| id.0);
        let count = self.all.len() as u64;
        for copy in &self.all {
            let uid = u64::from(copy.uid.value()).wrapping_sub(offset);
            let flags = copy.flags.bits().into();
            previous.write(row, [thread, count, copy.mailbox.0.into(), uid, flags, copy.hidden.into()]);
        }
    }

    #[inline]
    fn read(offset: u64, previous: &mut Columns, reader: &mut Reader<'_>) -> Option<Copies> {
        let mut all = SmallVec::new();
        loop {
            let [thread, count, mailbox, uid, flags, hidden] = previous.read(reader)?;
            all.push(EmailCopy {
                mailbox: MailboxId(u32::try_from(mailbox).ok()?),
                uid: Uid::new(u32::try_from(uid.wrapping_add(offset)).ok()?)?,
                flags: SystemFlags::from_bits(u8::try_from(flags).ok()?),
                hidden: hidden != 0,
            });
            if all.len() as u64 >= count {
                return Some(Copies { shared_thread: (thread != 0).then_some(ThreadId(thread)), all });
            }
        }
    }
}

/// The copy that an email lost last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LastCopy {
    pub(crate) mailbox: MailboxId,
    pub(crate) flags: SystemFlags,
    pub(crate) keywords: KeywordSet,
    pub(crate) size: u64,
}

/// A deleted email that can be restored. Its [`EmailContent`] still exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Kept {
    /// The sequence number of the queue entry that names it.
    pub(crate) entry: u64,
    pub(crate) deleted_ms: u64,
    pub(crate) last: LastCopy,
}

/// An email of the history, which has lost its last copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Deleted {
    Kept(Kept),
    /// It came back under this ID.
    Restored(EmailId),
}

impl Packed for Deleted {
    const WIDTH: u64 = 64;

    fn write(&self, _: u64, previous: &mut Columns, row: &mut Writer) {
        let values = match *self {
            Deleted::Kept(Kept { entry, deleted_ms, last }) => {
                let flags = last.flags.bits().into();
                let [low, high] = last.keywords.halves();
                [0, last.size, entry, deleted_ms, last.mailbox.0.into(), flags, low, high]
            }
            Deleted::Restored(email) => [email.0, 0, 0, 0, 0, 0, 0, 0],
        };
        previous.write(row, values);
    }

    fn read(_: u64, previous: &mut Columns, reader: &mut Reader<'_>) -> Option<Deleted> {
        let [restored, size, entry, deleted_ms, mailbox, flags, low, high] = previous.read(reader)?;
        if restored != 0 {
            return Some(Deleted::Restored(EmailId(restored)));
        }
        let mailbox = MailboxId(u32::try_from(mailbox).ok()?);
        let flags = SystemFlags::from_bits(u8::try_from(flags).ok()?);
        let last = LastCopy { mailbox, flags, keywords: KeywordSet::from_halves(low, high), size };
        Some(Deleted::Kept(Kept { entry, deleted_ms, last }))
    }
}

/// The visible emails of a thread in one mailbox.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Share {
    pub(crate) emails: u32,
    pub(crate) unread: u32,
}

/// A thread. It has an entry from the arrival of its second email until it loses the last.
///
/// The lists of a short thread are inline, because a command on many messages decodes thousands.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ThreadRow {
    /// All of its emails, visible or not, ascending.
    pub(crate) emails: SmallVec<EmailId, 6>,
    /// The mailboxes in which it has a visible email, ascending.
    pub(crate) shares: SmallVec<(MailboxId, Share), 2>,
}

impl ThreadRow {
    /// Adds an email to the share of a mailbox if `sign` is 1, or removes it if `sign` is -1. Returns
    /// the share without that email.
    pub(crate) fn count(&mut self, mailbox: MailboxId, is_unread: bool, sign: i32) -> Share {
        let place = self.shares.partition_point(|(other, _)| *other < mailbox);
        let share = self.shares.get_mut(place).filter(|(other, _)| *other == mailbox).map(|(_, share)| share);
        let before = share.as_deref().copied().unwrap_or_default();
        let after = Share {
            emails: before.emails.saturating_add_signed(sign),
            unread: before.unread.saturating_add_signed(sign * i32::from(is_unread)),
        };
        match share {
            Some(share) if after.emails > 0 => *share = after,
            Some(_) => _ = self.shares.remove(place),
            None if after.emails > 0 => self.shares.insert(place, (mailbox, after)),
            None => {}
        }
        if sign > 0 { before } else { after }
    }
}

impl Packed for ThreadRow {
    /// A page must fit into a batch of a shard move even if each thread is in every mailbox.
    const WIDTH: u64 = 16;

    fn write(&self, _: u64, _: &mut Columns, row: &mut Writer) {
        row.push_number(self.emails.len() as u64);
        let mut previous = 0;
        for email in &self.emails {
            row.push_number(email.0.saturating_sub(previous));
            previous = email.0;
        }
        row.push_number(self.shares.len() as u64);
        for (mailbox, share) in &self.shares {
            for number in [mailbox.0, share.emails, share.unread] {
                row.push_number(number.into());
            }
        }
    }

    fn read(_: u64, _: &mut Columns, reader: &mut Reader<'_>) -> Option<ThreadRow> {
        let mut row = ThreadRow::default();
        let mut previous = 0_u64;
        for _ in 0..reader.number()? {
            previous = previous.checked_add(reader.number()?)?;
            row.emails.push(EmailId(previous));
        }
        for _ in 0..reader.number()? {
            let mailbox = MailboxId(reader.short()?);
            row.shares.push((mailbox, Share { emails: reader.short()?, unread: reader.short()? }));
        }
        row.shares.is_sorted_by(|one, next| one.0 < next.0).then_some(row)
    }
}

/// A link. It has a row while an [`EmailContent`] has it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LinkRow {
    /// The thread that new emails with this link join, unless it is full or gone.
    pub(crate) thread: ThreadId,
    /// The number of emails that have the link.
    pub(crate) emails: u64,
}

impl LinkRow {
    pub(crate) fn encode(&self) -> Vec<u8> {
        Writer::new(1).number(self.thread.0).number(self.emails).done()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<LinkRow> {
        let mut reader = Reader::new(bytes, 1)?;
        let row = LinkRow { thread: ThreadId(reader.number()?), emails: reader.number()? };
        reader.end(row)
    }
}

/// An entry of a listing by date: one visible email.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Received {
    /// Its INTERNALDATE, in ms since 1970.
    pub received_ms: i64,
    /// The email.
    pub email: EmailId,
    /// Its thread.
    pub thread: ThreadId,
}
