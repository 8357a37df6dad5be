//! The rows that span the mailboxes of an account: emails, threads and their links.
//!
//! An email is a message with all of its copies (RFC 8621 §4). A copy is visible to JMAP unless it
//! has `\Deleted` (RFC 8621 §4.1.1) or is in a hidden mailbox, and an email is visible if one of its
//! copies is. Every row has a bounded size.

use super::codec::{Reader, Writer};
use super::flags::SystemFlags;
use estafette_record::{Decode, DecodeError, Decoder, Encode};
use estafette_storage::BlobHash;
use estafette_types::{EmailId, MailboxId, ThreadId, Uid};
use std::collections::BTreeMap;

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

/// One message row of an email.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EmailCopy {
    /// The mailbox. It may be deleted and not purged yet.
    pub mailbox: MailboxId,
    /// The UID in that mailbox.
    pub uid: Uid,
    /// The system flags of this copy.
    pub flags: SystemFlags,
    /// Whether the mailbox is internal to the server, like the quarantine.
    pub hidden: bool,
}

impl EmailCopy {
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
    /// The hash of the blob. The message rows hold the references.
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
    /// Whether JMAP shows this email.
    pub fn is_visible(&self) -> bool {
        self.copies.iter().any(EmailCopy::is_visible)
    }

    pub(crate) fn presence(&self) -> Presence {
        let visible = || self.copies.iter().filter(|copy| copy.is_visible());
        let mut mailboxes: Vec<MailboxId> = visible().map(|copy| copy.mailbox).collect();
        mailboxes.sort_unstable();
        mailboxes.dedup();
        let is_read =
            visible().any(|one| one.flags.has(SystemFlags::SEEN) || one.flags.has(SystemFlags::DRAFT));
        Presence { is_unread: !is_read && !mailboxes.is_empty(), mailboxes }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let row = Writer::new(1).raw(&self.blob.0).number(self.thread.0).number(self.size);
        let row = row.signed(self.received_ms).number(self.links.0.len() as u64);
        let row = self.links.iter().fold(row, |row, link| row.raw(&link.to_be_bytes()));
        let row = row.number(self.copies.len() as u64);
        let copy = |row: Writer, copy: &EmailCopy| {
            row.number(copy.mailbox.0).number(copy.uid.value()).byte(copy.flags.bits()).flag(copy.hidden)
        };
        self.copies.iter().fold(row, copy).done()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<EmailRow> {
        let mut reader = Reader::new(bytes, 1)?;
        let blob = BlobHash(reader.raw(32)?.try_into().ok()?);
        let (thread, size, received_ms) = (ThreadId(reader.number()?), reader.number()?, reader.signed()?);
        let (mut links, mut copies) = (Vec::new(), Vec::new());
        for _ in 0..reader.number()? {
            links.push(u64::from_be_bytes(reader.raw(8)?.try_into().ok()?));
        }
        for _ in 0..reader.number()? {
            copies.push(EmailCopy {
                mailbox: MailboxId(reader.short()?),
                uid: Uid::new(reader.short()?)?,
                flags: SystemFlags::from_bits(reader.byte()?),
                hidden: reader.flag()?,
            });
        }
        reader.end(EmailRow { thread, blob, size, received_ms, links: links.into(), copies })
    }
}

/// The visible emails of a thread in one mailbox.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Share {
    pub(crate) emails: u32,
    pub(crate) unread: u32,
}

/// A thread. It has a row while it has an email.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ThreadRow {
    /// All of its emails, visible or not, ascending.
    pub(crate) emails: Vec<EmailId>,
    /// The mailboxes in which it has a visible email.
    pub(crate) shares: BTreeMap<MailboxId, Share>,
}

impl ThreadRow {
    /// Adds an email to the shares if `sign` is 1, or removes it if `sign` is -1.
    pub(crate) fn count(&mut self, presence: &Presence, sign: i32) {
        for mailbox in &presence.mailboxes {
            let share = self.shares.entry(*mailbox).or_default();
            share.emails = share.emails.saturating_add_signed(sign);
            share.unread = share.unread.saturating_add_signed(sign * i32::from(presence.is_unread));
            if share.emails == 0 {
                self.shares.remove(mailbox);
            }
        }
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let (mut row, mut previous) = (Writer::new(1).number(self.emails.len() as u64), 0);
        for email in &self.emails {
            row = row.number(email.0.saturating_sub(previous));
            previous = email.0;
        }
        row = row.number(self.shares.len() as u64);
        for (mailbox, share) in &self.shares {
            row = row.number(mailbox.0).number(share.emails).number(share.unread);
        }
        row.done()
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<ThreadRow> {
        let mut reader = Reader::new(bytes, 1)?;
        let (mut row, mut previous) = (ThreadRow::default(), 0_u64);
        for _ in 0..reader.number()? {
            previous = previous.checked_add(reader.number()?)?;
            row.emails.push(EmailId(previous));
        }
        for _ in 0..reader.number()? {
            let mailbox = MailboxId(reader.short()?);
            row.shares.insert(mailbox, Share { emails: reader.short()?, unread: reader.short()? });
        }
        reader.end(row)
    }
}

/// A link. It has a row while an email has it.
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

/// An entry of a mailbox's index by date: one visible email.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Received {
    /// Its INTERNALDATE, in ms since 1970.
    pub received_ms: i64,
    /// The email.
    pub email: EmailId,
    /// Its thread.
    pub thread: ThreadId,
}

impl Received {
    /// The key suffix as a number, which sorts by date and then by email.
    pub(crate) fn rank(received_ms: i64, email: EmailId) -> u128 {
        (u128::from((received_ms ^ i64::MIN).cast_unsigned()) << 64) | u128::from(email.0)
    }

    pub(crate) fn encode(thread: ThreadId) -> Vec<u8> {
        Writer::new(1).number(thread.0).done()
    }

    pub(crate) fn decode(tail: &[u8], value: &[u8]) -> Option<Received> {
        let (date, email) = tail.split_first_chunk::<8>()?;
        let mut reader = Reader::new(value, 1)?;
        let entry = Received {
            received_ms: i64::from_be_bytes(*date) ^ i64::MIN,
            email: EmailId(u64::from_be_bytes(email.try_into().ok()?)),
            thread: ThreadId(reader.number()?),
        };
        reader.end(entry)
    }
}
