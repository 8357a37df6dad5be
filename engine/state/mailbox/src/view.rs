//! [`AccountView`]: one snapshot of an account as JMAP sees it, by ID instead of by name and UID.
//!
//! Hidden mailboxes and copies with `\Deleted` do not appear, except where a method says so. In a
//! [restricted](AccountView::restricted) view, neither does anything that is not shared with its user.

mod restricted;

use crate::email::{Copies, EmailContent, EmailRow, Received, ThreadRow};
use crate::error::Error;
use crate::flags::{Flags, KeywordTable};
use crate::history::{self, Resolved};
use crate::key::{AccountRef, Kind};
use crate::log::{Change, DataType, Event, LogRow, Logged, States};
use crate::messages::contents;
use crate::objects::{Object, ObjectKind};
use crate::page_index::ByDate;
use crate::pages::{self, Pages};
use crate::read;
use crate::rows::{AccountRow, MailboxRow, MessageState, SpecialUse, Totals};
use estafette_storage::{BlobHash, Direction, Read, View};
use estafette_types::{EmailId, MailRights, MailboxId, MailboxName, Rights, ThreadId, Uid};
use parking_lot::Mutex;
use std::collections::btree_map::{BTreeMap, Entry};
use std::ops::Range;
use std::sync::Arc;

/// The maximum number of log entries that [`AccountView::changes`] reads in one call.
const CHANGES_READ_MAX: usize = 500_000;
/// The number of lookups after which an [`EmailReader`] forgets its pages.
const LOOKUPS_MAX: usize = 512;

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
    reader: Arc<Mutex<EmailReader>>,
    /// The rights of a user who does not read every mailbox.
    rights: Option<Arc<MailRights>>,
}

#[allow(clippy::missing_errors_doc, reason = "the type documents the errors of all methods")]
impl AccountView {
    /// Opens an account; `None` if it has no rows yet, is deleted, or is not complete in this shard.
    pub fn new(rows: View, at: AccountRef) -> Result<Option<AccountView>, Error> {
        let reader = Arc::new(Mutex::new(EmailReader::new(at)));
        Ok(read::account(&rows, at)?.map(|row| AccountView { rows, at, row, reader, rights: None }))
    }

    /// Limits the mailboxes, emails, threads and changes to those that a user with `rights` sees. A
    /// mailbox needs `l`, and its counts and copies also need `r`. The limit does not apply to
    /// [`AccountView::row`], [`AccountView::rows`], [`AccountView::log`], [`AccountView::emails_after`],
    /// annotations, objects and documents.
    #[must_use]
    pub fn restricted(self, rights: &Arc<MailRights>) -> AccountView {
        AccountView { rights: (!rights.reads_all()).then(|| Arc::clone(rights)), ..self }
    }

    /// Whether the view hides some of the account's mail.
    pub fn is_partial(&self) -> bool {
        self.rights.is_some()
    }

    /// Whether the view shows the counts and the copies of a mailbox, if that exists.
    pub fn reads(&self, mailbox: MailboxId) -> bool {
        self.rights.as_ref().is_none_or(|rights| rights.reads(mailbox))
    }

    fn lists(&self, mailbox: MailboxId) -> bool {
        self.rights.as_ref().is_none_or(|rights| rights.on(mailbox).has(Rights::LOOKUP))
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

    /// The blob of an email that lost its last copy at `since_ms` or later, in ms since 1970, if the
    /// history still has it. The view must read the mailbox of that copy.
    pub fn destroyed(&self, id: EmailId, since_ms: u64) -> Result<Option<BlobHash>, Error> {
        let Some(Resolved::Kept(id, kept)) = history::resolve(&self.rows, self.at, id)? else {
            return Ok(None);
        };
        if kept.deleted_ms < since_ms || !self.reads(kept.last.mailbox) {
            return Ok(None);
        }
        Ok(Some(read::content(&self.rows, self.at, id)?.blob))
    }

    /// The current states.
    pub fn states(&self) -> States {
        let states = States::from(&self.row.log);
        if self.is_partial() { states.following_emails() } else { states }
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
        if self.is_partial() && !matches!(of, DataType::Mailbox | DataType::Object(ObjectKind::Identity)) {
            return self.restricted_changes(of, since, max);
        }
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
            let is_shown = match change {
                Change::Mailbox { id, .. } => self.lists(id),
                Change::Counts { id } => self.reads(id),
                _ => true,
            };
            if let Some((id, event)) = change.event(of).filter(|_| is_shown) {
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
        if self.is_partial() {
            mailboxes.retain(|one| self.lists(one.id));
            ids.retain(|_, id| self.lists(*id));
            for one in &mut mailboxes {
                // The name stays, so that it does not spell out a parent that is not listed.
                one.parent = split_path(&one.path, |name| ids.get(name).copied()).0;
                if !self.reads(one.id) {
                    one.row.totals = Totals::default();
                }
            }
        }
        Ok(mailboxes)
    }

    fn visible(&self, id: EmailId) -> Result<Option<Visible>, Error> {
        self.reader.lock().visible(&self.rows, id, |mailbox| self.reads(mailbox))
    }

    /// Reads an email.
    pub fn email(&self, id: EmailId) -> Result<Option<Email>, Error> {
        let Some(Visible { state, flags, copies }) = self.visible(id)? else { return Ok(None) };
        let EmailContent { blob, size, received_ms, .. } = read::content(&self.rows, self.at, id)?;
        Ok(Some(Email { id, thread: state.thread, blob, size, received_ms, flags, copies }))
    }

    /// Iterates over all emails with a higher ID, ascending, whether they are visible or not.
    pub fn emails_after(
        &self,
        after: EmailId,
    ) -> Result<impl Iterator<Item = Result<(EmailId, EmailRow), Error>> + '_, Error> {
        let ids = after.0.saturating_add(1)..=u64::MAX;
        let pages = pages::scan::<Copies, _>(&self.rows, self.at.index(), ids, Direction::Forward)?;
        Ok(pages::flatten(pages.map(move |page| {
            let (number, page) = page?;
            let later = page.into_entries(number).filter(|(id, _)| *id > after.0);
            let (ids, copies): (Vec<_>, Vec<_>) = later.map(|(id, copies)| (EmailId(id), copies)).unzip();
            let found = contents(&self.rows, self.at, &ids, EmailContent::decode)?;
            let mut emails = Vec::new();
            for ((id, copies), content) in ids.into_iter().zip(copies).zip(found) {
                let missing = || read::missing(Kind::Email, self.at.indexed(Kind::Email, id.0));
                emails.push((id, EmailRow::join(id, copies, content.ok_or_else(missing)?)));
            }
            Ok(emails)
        })))
    }

    /// Lists the emails of a thread by date, oldest first (RFC 8621 §3). An unknown thread has none.
    pub fn thread(&self, id: ThreadId) -> Result<Vec<EmailId>, Error> {
        let mut emails = Vec::new();
        for email in self.reader.lock().thread(&self.rows, id, |mailbox| self.reads(mailbox))? {
            emails.push((read::content(&self.rows, self.at, email)?.received_ms, email));
        }
        emails.sort_unstable();
        Ok(emails.into_iter().map(|(_, email)| email).collect())
    }

    /// Iterates over the emails in any of `mailboxes` whose date is in `range_ms`, by date and then
    /// by ID. Each email comes once. The cost depends on the number taken, and on the number of
    /// pages that lie before the range.
    pub fn received(
        &self,
        mailboxes: &[MailboxId],
        range_ms: Range<i64>,
        direction: Direction,
    ) -> Result<impl Iterator<Item = Result<Received, Error>> + use<'_>, Error> {
        let mut merge = ByDate::new(&self.rows, range_ms.clone(), direction);
        for at in mailboxes.iter().map(|id| self.at.mailbox(*id)).filter(|_| !range_ms.is_empty()) {
            if self.reads(at.mailbox)
                && read::mailbox(&self.rows, at)?.is_some_and(|row| row.totals.emails > 0)
            {
                merge.add(at)?;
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

/// The visible copies of an email.
pub(crate) struct Visible {
    /// One of them.
    pub(crate) state: MessageState,
    /// The union of their flags.
    pub(crate) flags: Flags,
    /// Their places, ascending.
    pub(crate) copies: Vec<(MailboxId, Uid)>,
}

/// Looks up emails and threads, and keeps the latest pages. The rows must not change meanwhile.
#[derive(Debug)]
pub(crate) struct EmailReader {
    at: AccountRef,
    emails: Pages<Copies>,
    threads: Pages<ThreadRow>,
    /// `None` for a deleted mailbox, whose copies remain until it is purged.
    mailboxes: BTreeMap<MailboxId, Option<(Pages<MessageState>, KeywordTable)>>,
    lookups: usize,
}

impl EmailReader {
    pub(crate) fn new(at: AccountRef) -> EmailReader {
        let emails = Pages::new(at.index());
        let threads = Pages::new(at.index());
        EmailReader { at, emails, threads, mailboxes: BTreeMap::new(), lookups: 0 }
    }

    fn count_lookup(&mut self) {
        self.lookups += 1;
        if self.lookups > LOOKUPS_MAX {
            *self = EmailReader::new(self.at);
        }
    }

    /// The visible copies of an email in the mailboxes for which `reads` is true.
    pub(crate) fn visible<R: Read + ?Sized>(
        &mut self,
        rows: &R,
        id: EmailId,
        reads: impl Fn(MailboxId) -> bool,
    ) -> Result<Option<Visible>, Error> {
        self.count_lookup();
        let Some(row) = self.emails.get(rows, id.0)? else { return Ok(None) };
        let mut found = None;
        let mut flags = Flags::default();
        let mut copies = Vec::new();
        for copy in row.all.iter().filter(|copy| copy.is_visible() && reads(copy.mailbox)) {
            let at = self.at.mailbox(copy.mailbox);
            let mailbox = match self.mailboxes.entry(copy.mailbox) {
                Entry::Occupied(entry) => entry.into_mut(),
                Entry::Vacant(entry) => {
                    entry.insert(read::mailbox(rows, at)?.map(|_| (Pages::new(at), KeywordTable::default())))
                }
            };
            let Some((pages, table)) = mailbox else { continue };
            let state = found.insert(*pages.existing(rows, copy.uid.value().into())?);
            self.lookups += 1;
            if !state.keywords.is_empty() && table.all().is_empty() {
                *table = read::keywords(rows, at)?;
            }
            flags.system = flags.system.with(state.flags);
            flags.extend(table.names(state.keywords));
            copies.push((copy.mailbox, copy.uid));
        }
        copies.sort_unstable();
        Ok(found.map(|state| Visible { state, flags, copies }))
    }

    /// The visible emails of a thread in the mailboxes for which `reads` is true.
    fn thread(
        &mut self,
        rows: &View,
        id: ThreadId,
        reads: impl Fn(MailboxId) -> bool,
    ) -> Result<Vec<EmailId>, Error> {
        let mut visible = Vec::new();
        for email in
            self.threads.get(rows, id.0)?.map_or_else(|| vec![EmailId(id.0)], |row| row.emails.to_vec())
        {
            self.count_lookup();
            let row = self.emails.get(rows, email.0)?.filter(|row| row.thread(email) == id);
            if row.is_some_and(|row| row.all.iter().any(|copy| copy.is_visible() && reads(copy.mailbox))) {
                visible.push(email);
            }
        }
        Ok(visible)
    }
}
