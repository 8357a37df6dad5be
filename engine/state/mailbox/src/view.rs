//! [`AccountView`]: one snapshot of an account as JMAP sees it, by ID instead of by name and UID.
//!
//! Hidden mailboxes and copies with `\Deleted` do not appear, except where a method says so.

use crate::email::{EmailRow, Received};
use crate::error::{Error, HexKey};
use crate::flags::Flags;
use crate::key::{AccountRef, Kind, Parsed};
use crate::log::{Change, DataType, Event, LogRow, Logged, States};
use crate::objects::{Object, ObjectKind};
use crate::read::{self, damaged};
use crate::rows::{AccountRow, MailboxRow, SpecialUse};
use estafette_storage::{BlobHash, Direction, Family, Read, Row, Scan, View};
use estafette_types::{EmailId, MailboxId, MailboxName, ThreadId, Uid};
use std::collections::{BTreeMap, BinaryHeap};
use std::ops::Range;

/// The maximum number of log entries that [`AccountView::changes`] reads in one call.
const CHANGES_READ_MAX: usize = 500_000;

/// A mailbox as JMAP sees it (RFC 8621 §2).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Mailbox {
    /// Its ID.
    pub id: MailboxId,
    /// The full name.
    pub path: MailboxName,
    /// The name below the parent. It has several levels if `\Noselect` placeholders lie between them.
    pub name: String,
    /// The nearest ancestor that is a mailbox.
    pub parent: Option<MailboxId>,
    /// The special-use attribute (RFC 6154).
    pub special_use: Option<SpecialUse>,
    /// Whether it is subscribed.
    pub subscribed: bool,
    /// Its counters and its sort order.
    pub row: MailboxRow,
}

/// An email as JMAP sees it (RFC 8621 §4.1.1).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Email {
    /// Its ID.
    pub id: EmailId,
    /// Its thread.
    pub thread: ThreadId,
    /// The hash of the blob.
    pub blob: BlobHash,
    /// The size in bytes.
    pub size: u64,
    /// Its INTERNALDATE, in ms since 1970.
    pub received_ms: i64,
    /// The union of the flags of its copies.
    pub flags: Flags,
    /// Its copies, ascending; at least one. A mailbox may hold several.
    pub copies: Vec<(MailboxId, Uid)>,
}

impl Email {
    /// The distinct mailboxes of its copies, ascending.
    pub fn mailboxes(&self) -> Vec<MailboxId> {
        let mut mailboxes: Vec<MailboxId> = self.copies.iter().map(|(mailbox, _)| *mailbox).collect();
        mailboxes.dedup();
        mailboxes
    }
}

/// The changes of one type since a state (RFC 8620 §5.2). Each ID is in at most one list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChangeSet {
    /// The objects that are new.
    pub created: Vec<u64>,
    /// The objects that existed and still do.
    pub updated: Vec<u64>,
    /// The objects that existed and no longer do.
    pub destroyed: Vec<u64>,
    /// The state that these changes lead to.
    pub state: u64,
    /// Whether further changes follow `state`.
    pub more: bool,
    /// Whether nothing but the counts of mailboxes changed (RFC 8621 §2.2).
    pub counts_only: bool,
}

/// A snapshot of one account. Drop it after one request, because it keeps old rows on disk.
///
/// All methods fail with [`Error`] if the store fails or a row is corrupt.
#[derive(Clone, Debug)]
pub struct AccountView {
    rows: View,
    at: AccountRef,
    row: AccountRow,
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all methods")]
impl AccountView {
    /// Opens an account; `None` if it has no rows yet, is deleted, or is not complete in this shard.
    pub fn new(rows: View, at: AccountRef) -> Result<Option<AccountView>, Error> {
        Ok(read::account(&rows, at)?.map(|row| AccountView { rows, at, row }))
    }

    /// The account and its shard.
    pub fn at(&self) -> AccountRef {
        self.at
    }

    /// The counters and usage of the account.
    pub fn row(&self) -> &AccountRow {
        &self.row
    }

    /// The snapshot, for the functions in [`read`].
    pub fn rows(&self) -> &View {
        &self.rows
    }

    /// The current states.
    pub fn states(&self) -> States {
        States::from(&self.row.log)
    }

    /// Reads up to `max` changes after number `since`, hidden ones included. `None` if some of them
    /// were trimmed, or if the log never reached `since`.
    pub fn log(&self, since: u64, max: usize) -> Result<Option<Vec<Logged>>, Error> {
        if !(self.row.log.floor..=self.row.log.last).contains(&since) {
            return Ok(None);
        }
        self.entries(since)?.take(max).collect::<Result<_, _>>().map(Some)
    }

    fn entries(&self, since: u64) -> Result<impl Iterator<Item = Result<Logged, Error>> + '_, Error> {
        let rows = read::log_rows(&self.rows, self.at, since)?;
        Ok(rows.flat_map(move |row: Result<LogRow, Error>| match row {
            Ok(row) => row.entries().filter(|entry| entry.number > since).map(Ok).collect(),
            Err(error) => vec![Err(error)],
        }))
    }

    /// Returns the changes of up to `max` objects, and of at least one. `None` if `since` is unknown
    /// or too old (`cannotCalculateChanges`).
    pub fn changes(&self, of: DataType, since: u64, max: usize) -> Result<Option<ChangeSet>, Error> {
        let head = &self.row.log;
        if !(of.pick(&head.floors)..=head.last).contains(&since) {
            return Ok(None);
        }
        let current = of.pick(&head.states);
        let mut set = ChangeSet { state: since.min(current), counts_only: true, ..ChangeSet::default() };
        // The first and the last event of each object.
        let mut events: BTreeMap<u64, (Event, Event)> = BTreeMap::new();
        let unread = if since < current { CHANGES_READ_MAX } else { 0 };
        for entry in self.entries(since.max(head.floor))?.take(unread) {
            let Logged { number, change, .. } = entry?;
            if let Some((id, event)) = change.event(of) {
                if events.len() >= max.max(1) && !events.contains_key(&id) {
                    break;
                }
                events.entry(id).or_insert((event, event)).1 = event;
                set.counts_only &= matches!(change, Change::Counts { .. });
            }
            set.state = number;
            if number >= current {
                break;
            }
        }
        for (id, events) in events {
            match events {
                (Event::Created, Event::Destroyed) => {}
                (Event::Created, _) => set.created.push(id),
                (_, Event::Destroyed) => set.destroyed.push(id),
                _ => set.updated.push(id),
            }
        }
        Ok(Some(ChangeSet { more: set.state < current, ..set }))
    }

    /// Lists the mailboxes in byte order of their full names, so parents come before their children.
    pub fn mailboxes(&self) -> Result<Vec<Mailbox>, Error> {
        let mut ids: BTreeMap<MailboxName, MailboxId> = BTreeMap::new();
        let mut mailboxes = Vec::new();
        for listed in read::mailboxes(&self.rows, self.at)? {
            let Some((at, row)) = listed.mailbox.filter(|(_, row)| !row.hidden) else { continue };
            let (parent, name) = split_path(&listed.name, |name| ids.get(name).copied());
            ids.insert(listed.name.clone(), at.mailbox);
            let read::Listed { name: path, special_use, subscribed, .. } = listed;
            mailboxes.push(Mailbox { id: at.mailbox, path, name, parent, special_use, subscribed, row });
        }
        Ok(mailboxes)
    }

    /// Reads an email.
    pub fn email(&self, id: EmailId) -> Result<Option<Email>, Error> {
        visible_email(&self.rows, self.at, id)
    }

    /// Iterates over all emails with a higher ID, ascending, whether they are visible or not.
    pub fn emails_after(
        &self,
        after: EmailId,
    ) -> Result<impl Iterator<Item = Result<(EmailId, EmailRow), Error>> + '_, Error> {
        let range = self.at.index().kind_from(Kind::Email, &after.0.saturating_add(1).to_be_bytes());
        let parse = |row: Row| {
            let id = Parsed::of(&row.key).and_then(|key| key.long()).map(EmailId);
            id.zip(EmailRow::decode(&row.value)).ok_or_else(|| damaged(Kind::Email, &row.key))
        };
        Ok(read::scan(&self.rows, range)?.map(move |row| parse(row?)))
    }

    /// Lists the emails of a thread by date, oldest first (RFC 8621 §3). An unknown thread has none.
    pub fn thread(&self, id: ThreadId) -> Result<Vec<EmailId>, Error> {
        let mut emails = Vec::new();
        for email in read::thread(&self.rows, self.at, id)?.emails {
            let row = read::existing_email(&self.rows, self.at, email)?;
            if row.is_visible() {
                emails.push((row.received_ms, email));
            }
        }
        emails.sort_unstable();
        Ok(emails.into_iter().map(|(_, email)| email).collect())
    }

    /// Iterates over the emails in any of `mailboxes` whose date is in `range_ms`, by date and then
    /// by ID. Each email comes once. The cost depends on the number taken, not on the mailbox sizes.
    pub fn received(
        &self,
        mailboxes: &[MailboxId],
        range_ms: Range<i64>,
        direction: Direction,
    ) -> Result<impl Iterator<Item = Result<Received, Error>> + use<'_>, Error> {
        let mut merge = Merge { scans: Vec::new(), heads: BinaryHeap::new(), direction, previous: None };
        for at in mailboxes.iter().map(|id| self.at.mailbox(*id)).filter(|_| !range_ms.is_empty()) {
            if read::mailbox(&self.rows, at)?.is_some_and(|row| row.totals.emails > 0) {
                let range = at.received(range_ms.start, EmailId(0))..at.received(range_ms.end, EmailId(0));
                merge.scans.push(self.rows.scan(Family::Row, range, direction)?);
                merge.advance(merge.scans.len() - 1)?;
            }
        }
        Ok(std::iter::from_fn(move || merge.step().transpose()))
    }

    /// Lists the annotations of a mailbox, or of the account, in byte order of their names.
    pub fn annotations(&self, mailbox: Option<MailboxId>) -> Result<Vec<(String, Vec<u8>)>, Error> {
        read::annotations(&self.rows, self.at, mailbox)
    }

    /// Lists the objects of a kind by ascending ID. Some may have expired.
    pub fn objects(&self, kind: ObjectKind) -> Result<Vec<(u64, Object)>, Error> {
        read::objects(&self.rows, self.at, kind)
    }

    /// Reads an object. It may have expired.
    pub fn object(&self, kind: ObjectKind, id: u64) -> Result<Option<Object>, Error> {
        read::object(&self.rows, self.at, kind, id)
    }
}

/// Splits a full name into its nearest ancestor that is a mailbox, and the rest.
pub(crate) fn split_path(
    path: &MailboxName,
    mailbox_of: impl Fn(&MailboxName) -> Option<MailboxId>,
) -> (Option<MailboxId>, String) {
    let mut ancestors = std::iter::successors(path.parent(), MailboxName::parent);
    let parent = ancestors.find_map(|name| Some((mailbox_of(&name)?, name.as_str().len() + 1)));
    let rest = path.as_str().get(parent.map_or(0, |(_, len)| len)..).unwrap_or_default();
    (parent.map(|(id, _)| id), rest.to_owned())
}

pub(crate) fn visible_email<R: Read + ?Sized>(
    rows: &R,
    at: AccountRef,
    id: EmailId,
) -> Result<Option<Email>, Error> {
    let Some(row) = read::email(rows, at, id)? else { return Ok(None) };
    let (mut flags, mut copies) = (Flags::default(), Vec::new());
    for copy in row.copies.iter().filter(|copy| copy.is_visible()) {
        let mailbox = at.mailbox(copy.mailbox);
        // The copies in a deleted mailbox remain until it is purged.
        if read::mailbox(rows, mailbox)?.is_none() {
            continue;
        }
        let missing =
            || Error::Missing { what: Kind::Message.name(), key: HexKey(mailbox.message(copy.uid)) };
        let message = read::message(rows, mailbox, copy.uid)?.ok_or_else(missing)?;
        flags.system = flags.system.with(message.flags);
        if !message.keywords.is_empty() {
            flags.extend(read::keywords(rows, mailbox)?.names(message.keywords));
        }
        copies.push((copy.mailbox, copy.uid));
    }
    copies.sort_unstable();
    let EmailRow { thread, blob, size, received_ms, .. } = row;
    Ok((!copies.is_empty()).then_some(Email { id, thread, blob, size, received_ms, flags, copies }))
}

/// A merge of the date indexes of several mailboxes.
struct Merge<'a> {
    scans: Vec<Scan<'a>>,
    /// The next entry of each scan that has one, with its priority and the number of the scan.
    heads: BinaryHeap<(u128, usize, Received)>,
    direction: Direction,
    previous: Option<EmailId>,
}

impl Merge<'_> {
    fn advance(&mut self, scan: usize) -> Result<(), Error> {
        let parse = |key: &[u8], value: &[u8]| {
            let entry = Parsed::of(key).and_then(|key| Received::decode(key.tail, value));
            entry.ok_or_else(|| damaged(Kind::Received, key))
        };
        if let Some(entry) = self.scans.get_mut(scan).and_then(|rows| rows.next_with(parse)) {
            let entry = entry??;
            let rank = Received::rank(entry.received_ms, entry.email);
            self.heads.push((if self.direction == Direction::Backward { rank } else { !rank }, scan, entry));
        }
        Ok(())
    }

    fn step(&mut self) -> Result<Option<Received>, Error> {
        while let Some((_, scan, entry)) = self.heads.pop() {
            self.advance(scan)?;
            if self.previous.replace(entry.email) != Some(entry.email) {
                return Ok(Some(entry));
            }
        }
        Ok(None)
    }
}
