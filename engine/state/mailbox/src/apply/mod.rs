//! The state machine: applies commands to rows, deterministically and with bounded work.
//!
//! The writes depend only on the rows, the context and the command. A rejected command changes
//! nothing. All counters are exact after every command.
//!
//! `add` adds messages, `change` flags and expunges them, `folders` manages the hierarchy, and
//! `purge` removes deleted data. `delivery` and `request` deduplicate retries, `auto_reply` limits
//! auto-replies, and `shard_move` transfers accounts between shards. `edit` addresses emails and
//! mailboxes by ID, and `objects` stores objects and annotations. Every command ends in `index`
//! and `threads`, which update emails, and in `log`, which records its changes. `history` keeps what
//! they overwrite, `messages` writes the pages of a mailbox, and `cold` moves content to and from packs.
//! `extracted` stores the texts of attached files, and `legal_hold` preserves what would be erased.

mod add;
pub(crate) mod auto_reply;
#[cfg(test)]
mod boundary_tests;
mod change;
mod cold;
mod delivery;
mod documents;
mod edit;
mod extracted;
mod folders;
mod history;
mod index;
mod legal_hold;
mod log;
mod messages;
mod mirror;
mod objects;
mod purge;
mod request;
mod sent_by;
mod shard_move;
mod threads;
#[cfg(test)]
mod uid_range_tests;

use crate::block;
use crate::command::{Action, COMMAND_MESSAGES_MAX, Command, Context, Refusal, Response};
use crate::email::{LastCopy, ThreadRow};
use crate::error::Error;
use crate::flags::{KeywordSet, KeywordTable};
use crate::history::Retention;
use crate::key::{AccountRef, Kind, MailboxRef};
use crate::log::Change;
use crate::pages::Pages;
use crate::read;
use crate::rows::{AccountRow, AccountState, MailboxRow, MessageState};
use crate::senders::{self, SENDER_CHANGES_MAX, SenderChange, SenderEvent};
use crate::watch::Notification;
use delivery::period_of;
use estafette_record::format::FORMAT_FIRST;
use estafette_types::Keyword;
use std::collections::BTreeMap;

pub use change::EXPUNGE_ROWS_MAX;
pub(crate) use delivery::PERMANENT;
use estafette_storage::{Family, Transaction};
use estafette_types::{EmailId, MailboxId, ModSeq, UidSet};

/// Applies a command within a transaction, and appends its change notifications to `notifications`.
/// Pass them to [`crate::Watchers::wake`] after the transaction is written.
///
/// # Errors
/// Fails only if rows are unreadable or inconsistent; the Raft group must then stop. An invalid
/// command is not an error but a [`Response::Refused`].
pub fn apply(
    context: &Context,
    command: &Command,
    tx: &mut Transaction,
    notifications: &mut Vec<Notification>,
) -> Result<Response, Error> {
    let savepoint = tx.savepoint();
    let len_before = notifications.len();
    match run(context, command, tx, notifications) {
        Ok(response) => Ok(response),
        Err(Abort::Refused(refusal)) => {
            tx.rollback_to(savepoint);
            notifications.truncate(len_before);
            Ok(Response::Refused(refusal))
        }
        Err(Abort::Failed(error)) => Err(error),
    }
}

fn run(
    context: &Context,
    command: &Command,
    tx: &mut Transaction,
    notifications: &mut Vec<Notification>,
) -> Result<Response, Abort> {
    let at = AccountRef { shard: context.shard, account: command.account };
    let mut applier = match (&command.action, read::account_row(&*tx, at)?) {
        (Action::DeleteAccount { fence: Some(fence) }, Some(row)) if row.last_shard_move > *fence => {
            return Err(Refusal::Exists.into());
        }
        (Action::DeleteAccount { .. }, row) => {
            return purge::delete_account(context, at, row, tx, notifications);
        }
        (Action::Purge, None) => return Ok(Response::Purged { more: false }),
        (Action::Purge, Some(row)) if row.state != AccountState::Live => match row.state {
            AccountState::Purging | AccountState::Leaving => return purge::account(at, row, tx),
            AccountState::Gone | AccountState::Moved => return Ok(Response::Purged { more: false }),
            _ => return Err(Refusal::Moved.into()),
        },
        (Action::Install { of, after, rows, whole }, row) => {
            let batch = shard_move::Rows { of: *of, after: *after, rows, whole: whole.as_deref() };
            return shard_move::install(context, at, row, &batch, tx);
        }
        (Action::Seal { of }, Some(row)) => return shard_move::seal(at, row, *of, tx),
        (Action::Unseal { of }, row) => return shard_move::unseal(at, row, *of, tx),
        (Action::Adopt { of }, row) => return shard_move::adopt(at, row, *of, tx, notifications),
        (Action::Clear { of }, row) => return shard_move::clear(at, row, *of, context.time_ms, tx),
        (Action::Revive, row) => return shard_move::revive(at, row, tx),
        (_, row) => Applier::begin(*context, at, row, tx, notifications)?,
    };
    applier.retention = command.retention;
    applier.max_messages = command.max_messages;
    applier.cluster_format = command.cluster_format.unwrap_or(FORMAT_FIRST);
    if let Some(revision) = command.retention.and_then(|retention| retention.legal_hold) {
        applier.follow_legal_hold(revision, true)?;
    }
    if let Some(id) = command.request {
        if let Some(before) = applier.stored_response(id)? {
            return Ok(before);
        }
        let response = applier.within_message_limit(|applier| applier.execute(&command.action))?;
        applier.remember_request(id, &response);
        applier.finish()?;
        return Ok(response);
    }
    let response = applier.within_message_limit(|applier| applier.execute(&command.action))?;
    applier.finish()?;
    Ok(response)
}

/// The reason why a command ends early.
pub(crate) enum Abort {
    Refused(Refusal),
    Failed(Error),
}

impl From<Refusal> for Abort {
    fn from(refusal: Refusal) -> Abort {
        Abort::Refused(refusal)
    }
}

impl From<Error> for Abort {
    fn from(error: Error) -> Abort {
        Abort::Failed(error)
    }
}

impl From<estafette_storage::Error> for Abort {
    fn from(error: estafette_storage::Error) -> Abort {
        Abort::Failed(Error::Storage(error))
    }
}

/// The state of one command in one account. The account row is written at the end if it changed.
pub(crate) struct Applier<'a> {
    context: Context,
    at: AccountRef,
    account: AccountRow,
    before: Option<AccountRow>,
    tx: &'a mut Transaction,
    notifications: &'a mut Vec<Notification>,
    pending: index::Pending,
    /// The settled threads, which are written at the end.
    thread_pages: Pages<ThreadRow>,
    /// The changes that are not in the log yet.
    changes: Vec<Change>,
    /// Whether the log still lacks a [`Change::Cold`].
    has_cold_changes: bool,
    /// The former states of messages that are not in the history yet.
    versions: Vec<history::Overwritten>,
    /// The emails that have lost their last copy, and are not in the history yet.
    dropped: Vec<(EmailId, LastCopy)>,
    /// The number of messages that the command may still purge.
    purge_budget: usize,
    retention: Option<Retention>,
    max_messages: Option<u64>,
    /// The cluster format whose row layouts the command may write.
    cluster_format: u32,
    /// The creation time and the keywords of the mailboxes that the command has deleted.
    deleted_mailboxes: BTreeMap<MailboxId, (u64, KeywordTable)>,
    /// The state of the legal hold, once the command has needed it.
    legal_hold: Option<legal_hold::Loaded>,
    /// Whether the command has preserved the name of a mailbox, which that state does not count.
    has_preserved_names: bool,
}

/// A mailbox that the command modifies. [`Applier::close`] writes its row.
pub(crate) struct Open {
    at: MailboxRef,
    row: MailboxRow,
    pages: Pages<MessageState>,
    keywords: Option<KeywordTable>,
    new_keywords: bool,
}

/// Whether a new message takes the place of another copy of its email.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Arrival {
    Added,
    Moved,
}

impl<'a> Applier<'a> {
    fn begin(
        context: Context,
        at: AccountRef,
        row: Option<AccountRow>,
        tx: &'a mut Transaction,
        notifications: &'a mut Vec<Notification>,
    ) -> Result<Applier<'a>, Abort> {
        match row.map(|row| row.state) {
            None | Some(AccountState::Live) => {}
            Some(AccountState::Purging | AccountState::Gone) => return Err(Refusal::NoAccount.into()),
            Some(_) => return Err(Refusal::Moved.into()),
        }
        let new = AccountRow {
            delivery_period: period_of(context.time_ms),
            ..AccountRow::empty(AccountState::Live, context.time_ms)
        };
        let mut applier = Applier {
            context,
            at,
            account: row.unwrap_or(new),
            before: row,
            tx,
            notifications,
            pending: index::Pending::new(at),
            thread_pages: Pages::new(at.index()),
            versions: Vec::new(),
            dropped: Vec::new(),
            changes: Vec::new(),
            has_cold_changes: false,
            purge_budget: COMMAND_MESSAGES_MAX,
            retention: None,
            max_messages: None,
            cluster_format: FORMAT_FIRST,
            deleted_mailboxes: BTreeMap::new(),
            legal_hold: None,
            has_preserved_names: false,
        };
        if row.is_none() {
            applier.create_default_mailboxes()?;
        }
        Ok(applier)
    }

    fn execute(&mut self, action: &Action) -> Result<Response, Abort> {
        match action {
            Action::Ensure | Action::DeleteAccount { .. } | Action::Revive => Ok(Response::Done),
            Action::Purge => self.purge_mailboxes(),
            // An account that has no rows yet moves with its default mailboxes.
            Action::Seal { of } => {
                self.account.state = AccountState::Sealed;
                self.account.last_shard_move = *of;
                Ok(Response::Done)
            }
            Action::Install { .. } | Action::Unseal { .. } | Action::Adopt { .. } | Action::Clear { .. } => {
                Err(Refusal::NoShardMove.into())
            }
            Action::Deliver { id, target, message, quota } => self.deliver(*id, target, message, *quota),
            Action::Append { mailbox, messages, quota } => self.append(*mailbox, messages, *quota),
            Action::Import { name, messages, quota } => self.import(name, messages, *quota),
            Action::Copy { from, to, uids, quota, require_all } => {
                if *require_all {
                    self.require_all(*from, uids)?;
                }
                self.copy(*from, *to, uids, *quota)
            }
            Action::Move { from, to, uids, require_all } => {
                if *require_all {
                    self.require_all(*from, uids)?;
                }
                self.move_(*from, *to, uids)
            }
            Action::ClaimRecent { mailbox, through } => self.claim_recent(*mailbox, *through),
            Action::Store { mailbox, uids, change, flags, unchanged_since } => {
                self.store(*mailbox, uids, *change, flags, *unchanged_since)
            }
            Action::Withdraw { id, target } => self.withdraw(*id, target),
            Action::AutoReply { name, limits } => self.auto_reply(name, limits),
            Action::RecordDuplicates { ids } => {
                crate::duplicates::record(self.tx, self.at, ids, self.context.time_ms)?;
                Ok(Response::Done)
            }
            Action::RecordSenders { changes } => self.record_senders(changes),
            Action::RecordSignIns { entries } => {
                let mut history = read::sign_ins(&*self.tx, self.at)?;
                history.merge(entries);
                self.put(self.at.key(Kind::SignIns, &[]), history.encode());
                Ok(Response::Done)
            }
            Action::Expunge { mailbox, uids, only_deleted } => self.expunge(*mailbox, uids, *only_deleted),
            Action::Create { name, special_use } => self.create(name, *special_use),
            Action::Delete { name } => self.delete(name),
            Action::Rename { from, to } => self.rename(from, to),
            Action::Subscribe { name, subscribed } => self.subscribe(name, *subscribed),
            Action::SetSpecialUse { name, special_use } => self.set_special_use(name, *special_use),
            Action::Replace { from, uid, to, message, quota } => {
                self.replace(*from, *uid, *to, message, *quota)
            }
            Action::SetAnnotations { mailbox, entries } => self.set_annotations(*mailbox, entries),
            Action::Edit { if_state, edits, quota } => self.edit(*if_state, edits, *quota),
            Action::Documents { edits, quota } => self.documents(edits, *quota),
            Action::Mirror(mirror) => self.mirror(mirror),
            Action::History(action) => self.history(action),
            Action::Cold(action) => self.cold(action),
            Action::Extraction(action) => self.extraction(action),
            Action::LegalHold { revision, is_in_force } => self.follow_legal_hold(*revision, *is_in_force),
            Action::RecordSentBy { email, blob, by } => self.record_sent_by(*email, blob, by),
        }
    }

    fn record_senders(&mut self, changes: &[SenderChange]) -> Result<Response, Abort> {
        if changes.len() > SENDER_CHANGES_MAX {
            return Err(Refusal::TooMuch.into());
        }
        let now_ms = self.context.time_ms;
        for change in changes {
            match change {
                SenderChange::Event(name, event) => {
                    let email = match event {
                        SenderEvent::Delivered(id) => self.delivered(*id)?.map(|delivered| delivered.email),
                        _ => None,
                    };
                    senders::record_event(self.tx, self.at, (name, *event), email, now_ms)?;
                }
                SenderChange::Newcomer(domain) => {
                    senders::record_newcomer(self.tx, self.at, *domain, now_ms)?
                }
                SenderChange::Clear => senders::clear(self.tx, self.at),
            }
        }
        Ok(Response::Done)
    }

    fn finish(mut self) -> Result<(), Abort> {
        self.settle()?;
        self.thread_pages.write(self.tx);
        self.expire_objects()?;
        self.write_log()?;
        self.write_legal_hold()?;
        if self.before != Some(self.account) {
            self.tx.put(Family::Row, self.at.key(Kind::Account, &[]), self.account.encode());
        }
        Ok(())
    }

    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.tx.put(Family::Row, key, value);
    }

    fn remove_row(&mut self, key: Vec<u8>) {
        self.tx.delete(Family::Row, key);
    }

    fn notify(&mut self, notification: Notification) {
        if self.notifications.last() != Some(&notification) {
            self.notifications.push(notification);
        }
    }

    fn open(&mut self, mailbox: MailboxId) -> Result<Open, Abort> {
        let at = self.at.mailbox(mailbox);
        let row = read::mailbox(&*self.tx, at)?.ok_or(Refusal::NoMailbox)?;
        Ok(Open { at, row, pages: Pages::new(at), keywords: None, new_keywords: false })
    }

    fn close(&mut self, open: Open) {
        if let Some(table) = open.keywords.filter(|_| open.new_keywords) {
            self.put(open.at.key(Kind::Keywords, &[]), table.encode());
        }
        self.put(open.at.key(Kind::Mailbox, &[]), open.row.encode());
        self.notify(Notification::of_mailbox(open.at, open.row.highest_modseq));
    }

    fn keyword_table<'o>(&self, open: &'o mut Open) -> Result<&'o mut KeywordTable, Abort> {
        let table = match open.keywords.take() {
            Some(table) => table,
            None => read::keywords(&*self.tx, open.at)?,
        };
        Ok(open.keywords.insert(table))
    }

    /// Maps keywords to their numbers, adding new ones up to the limit. The flag is false if some
    /// did not fit.
    fn number_keywords(&self, open: &mut Open, keywords: &[Keyword]) -> Result<(KeywordSet, bool), Abort> {
        if keywords.is_empty() {
            return Ok((KeywordSet::default(), true));
        }
        let table = self.keyword_table(open)?;
        let known = table.all().len();
        let mut set = KeywordSet::default();
        let mut room = true;
        for keyword in keywords {
            match table.add(keyword) {
                Some(id) => set = set.with(KeywordSet::one(id)),
                None => room = false,
            }
        }
        let new = table.all().len() > known;
        open.new_keywords |= new;
        Ok((set, room))
    }

    /// Rejects a set that names a message which does not exist.
    fn require_all(&mut self, mailbox: MailboxId, uids: &UidSet) -> Result<(), Abort> {
        let open = self.open(mailbox)?;
        let found = block::existing(&*self.tx, open.at, &open.row, uids)?;
        if found.len() < uids.len() { Err(Refusal::Expunged.into()) } else { Ok(()) }
    }
}

impl Open {
    fn next_modseq(&mut self) -> ModSeq {
        self.row.highest_modseq = ModSeq(self.row.highest_modseq.0.saturating_add(1));
        self.row.highest_modseq
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{FlagChange, NewMessage};
    use crate::flags::{Flags, SystemFlags};
    use crate::pages::Paged;
    use estafette_storage::{BlobHash, Settings, Store};
    use estafette_types::{AccountId, ShardId, Uid};

    const INBOX: MailboxId = MailboxId(1);
    const AT: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(7) };

    fn run(tx: &mut Transaction, action: Action) -> Result<Response, Error> {
        let context = Context { shard: AT.shard, time_ms: 1_790_000_000_000, time_in_doubt: false };
        apply(&context, &Command::new(AT.account, action), tx, &mut Vec::new())
    }

    /// Skipping a lost row would let replicas diverge silently.
    #[test]
    fn a_lost_row_is_found_by_a_command_on_few_messages() {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let mut tx = store.transaction();
        let blob = BlobHash([9; 32]);
        let flags = Flags::default();
        let message = NewMessage {
            flags,
            internal_date_ms: None,
            size: 1,
            blob,
            links: Default::default(),
            has_files: None,
        };
        run(&mut tx, Action::Ensure).unwrap();
        run(&mut tx, Action::Append { mailbox: INBOX, messages: vec![message; 9], quota: None }).unwrap();
        store.apply(tx).unwrap();
        let uids = |uids: &[u32]| uids.iter().filter_map(|uid| Uid::new(*uid)).collect::<UidSet>();
        let gone = uids(&[4]);
        let expunge = |uids: UidSet| Action::Expunge { mailbox: INBOX, uids, only_deleted: false };
        let commands = |uids: &UidSet| {
            let flags = SystemFlags::SEEN.into();
            let uids = uids.clone();
            let change = FlagChange::Add;
            [
                Action::Store { mailbox: INBOX, uids: uids.clone(), change, flags, unchanged_since: None },
                Action::Copy {
                    from: INBOX,
                    to: MailboxId(2),
                    uids: uids.clone(),
                    quota: None,
                    require_all: false,
                },
                Action::Move { from: INBOX, to: MailboxId(2), uids: uids.clone(), require_all: false },
                expunge(uids),
            ]
        };
        // A UID that was expunged or never assigned is skipped.
        let mut tx = store.transaction();
        run(&mut tx, expunge(gone.clone())).unwrap();
        for command in commands(&uids(&[3, 4, 5, 99])).into_iter().take(2) {
            run(&mut tx, command).unwrap();
        }
        let left = run(&mut tx, expunge(uids(&[3, 4, 5, 99]))).unwrap();
        assert!(matches!(left, Response::Expunged { uids: left, .. } if left == uids(&[3, 5])));
        // A lost row is detected in both small and large sets.
        let mut tx = store.transaction();
        tx.delete(Family::Row, MessageState::page_key(AT.mailbox(INBOX), 0));
        for few_or_many in [gone, uids(&[3, 4]), uids(&[1, 2, 3, 4, 5, 6])] {
            for command in commands(&few_or_many) {
                let answer = run(&mut tx, command);
                assert!(matches!(answer, Err(Error::Missing { what: "message", .. })), "{answer:?}");
            }
        }
    }
}
