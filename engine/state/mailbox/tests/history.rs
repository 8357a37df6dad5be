//! The limits of the history, and what it leaves out. `model::history` tests its views.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "a test fails by panicking")]

use crate::rules::rows;
use estafette_mailbox::{
    AccountRef, Action, Command, Context, CurrentLocation, DeliveryId, Edit, FlagChange, Flags, History,
    HistoryAction, HistoryOutcome, HistoryUsage, MailboxName, Mirror, MirrorFolder, MirrorMessage,
    MirrorStep, NewMessage, PastMessage, Refusal, Response, Retention, Source, SystemFlags, Target, apply,
    check, read, rewind,
};
use estafette_storage::{BlobHash, Direction, Family, Read, Settings, Store, rows_read};
use estafette_types::{AccountId, EmailId, MailboxId, ShardId, Uid, UidSet, UidValidity};

const AT: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(7) };
const INBOX: MailboxId = MailboxId(1);
const BLOB: BlobHash = BlobHash([1; 32]);
const DAY_MS: u64 = 86_400_000;

struct Node {
    store: Store,
    time_ms: u64,
    retention: Retention,
    _dir: tempfile::TempDir,
}

fn message(size: u64) -> NewMessage {
    NewMessage {
        flags: Flags::default(),
        internal_date_ms: None,
        size,
        blob: BLOB,
        links: Default::default(),
        has_files: None,
    }
}

fn all() -> UidSet {
    UidSet::range(Uid::MIN, Uid::MAX)
}

fn restore(emails: &[u64], reset_flags: bool, quota: Option<u64>) -> Action {
    let emails = emails.iter().map(|id| (EmailId(*id), SystemFlags::FLAGGED.into())).collect();
    Action::History(HistoryAction::Restore {
        mailboxes: vec![(MailboxName::inbox(), emails)],
        reset_flags,
        quota,
    })
}

fn outcome(messages: u64, more: bool) -> Response {
    Response::History(HistoryOutcome { messages, more })
}

impl Node {
    fn new(max_bytes: u64, max_records: u64) -> Node {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(dir.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let retention = Retention { keep_ms: DAY_MS, max_bytes, max_records, legal_hold: None };
        Node { store, time_ms: 1_790_000_000_000, retention, _dir: dir }
    }

    fn run(&mut self, action: Action) -> Response {
        self.time_ms += 1000;
        let command = Command { retention: Some(self.retention), ..Command::new(AT.account, action) };
        let context = Context { shard: AT.shard, time_ms: self.time_ms, time_in_doubt: false };
        let mut tx = self.store.transaction();
        let response = apply(&context, &command, &mut tx, &mut Vec::new()).unwrap();
        self.store.apply(tx).unwrap();
        response
    }

    fn append(&mut self, count: usize, size: u64) {
        self.run(Action::Append { mailbox: INBOX, messages: vec![message(size); count], quota: None });
    }

    fn expunge(&mut self, mailbox: MailboxId) {
        self.run(Action::Expunge { mailbox, uids: all(), only_deleted: false });
    }

    fn append_and_expunge(&mut self, count: usize, size: u64) {
        self.append(count, size);
        self.expunge(INBOX);
    }

    fn usage(&self) -> HistoryUsage {
        HistoryUsage::of(&self.store, AT).unwrap()
    }

    fn list(&self, source: Source) -> Vec<PastMessage> {
        let history = History::open(self.store.view(), AT, source).unwrap();
        history.page(0..=u64::MAX, Direction::Forward, 100).unwrap().messages
    }

    fn history_rows(&self) -> usize {
        let rows = self.store.scan(Family::Row, Vec::new()..Vec::new(), Direction::Forward).unwrap();
        rows.filter(|row| row.as_ref().unwrap().key[16] >= 48).count()
    }

    /// Checks the rows, and returns the number of references to the blob.
    fn references(&self) -> i64 {
        let mut counted = 0;
        assert_eq!(check(&self.store.view(), AT.shard, &mut |_, _| counted += 1).unwrap().problems, []);
        let stored = self.store.read(Family::BlobRef, &[&BLOB.0[..], &AT.shard.0.to_be_bytes()].concat());
        assert_eq!(
            stored.unwrap().map_or(0, |value| i64::from_be_bytes(value[1..].try_into().unwrap())),
            counted
        );
        counted
    }
}

#[test]
fn deliveries_and_hidden_mailboxes_leave_no_history() {
    let mut node = Node::new(1000, 1000);
    let names = [MailboxName::parse("a/b").unwrap(), MailboxName::quarantine()];
    for (recipient, name) in (0..).zip(names) {
        let id = DeliveryId { message: [1; 16], recipient };
        let target = Target::Name { name, create: true };
        node.run(Action::Deliver { id, target, message: message(10), quota: None });
    }
    let (quarantine, _) =
        read::mailbox_by_name(&node.store, AT, &MailboxName::quarantine()).unwrap().unwrap();
    let before_ms = node.time_ms;
    assert_eq!(node.run(restore(&[2], false, None)), outcome(0, false));
    node.expunge(quarantine.mailbox);
    assert_eq!((node.history_rows(), node.references()), (0, 1));
    // A message that was withdrawn to the quarantine cannot be fetched from the past.
    let id = DeliveryId { message: [1; 16], recipient: 0 };
    let name = MailboxName::quarantine();
    assert_eq!(node.list(Source::Moment(before_ms)).len(), 1);
    node.run(Action::Withdraw { id, target: Target::Name { name, create: true } });
    assert_eq!(node.list(Source::Moment(before_ms)), []);
}

fn mirror(folder: u8, step: MirrorStep) -> Action {
    Action::Mirror(Box::new(Mirror { folder: [folder; 16], pass: 1, step }))
}

fn open_inbox() -> MirrorStep {
    let name = MailboxName::inbox();
    let uid_validity = Some(UidValidity(300.try_into().unwrap()));
    MirrorStep::Open(MirrorFolder {
        source: [9; 16],
        name,
        uid_validity,
        special_use: None,
        subscribed: true,
    })
}

#[test]
fn a_mailbox_that_an_import_replaces_keeps_its_past() {
    let mut node = Node::new(1000, 1000);
    node.append(1, 100);
    let before_ms = node.time_ms;
    node.expunge(INBOX);
    node.run(mirror(1, open_inbox()));
    let (at, row) = read::mailbox_by_name(&node.store, AT, &MailboxName::inbox()).unwrap().unwrap();
    assert!(at.mailbox != INBOX && row.uid_validity.0.get() == 300);
    assert_eq!((node.list(Source::Moment(before_ms)).len(), node.references()), (1, 1));
}

#[test]
fn mail_that_an_import_expunges_can_be_restored_and_is_then_left_alone() {
    let mut node = Node::new(1000, 1000);
    node.run(mirror(1, open_inbox()));
    let one = MirrorMessage { key: [3; 16], uid: Uid::new(1 << 30), unique_id: None, message: message(100) };
    node.run(mirror(1, MirrorStep::Add { messages: vec![one], quota: None }));
    node.run(mirror(1, MirrorStep::Remove));
    assert_eq!(node.run(restore(&[1], false, None)), outcome(1, false));
    // Only UIDs that name a message are renumbered, however many lie below them.
    node.run(mirror(2, open_inbox()));
    let closed = node.run(mirror(2, MirrorStep::Close(Uid::new(1 << 31).unwrap())));
    assert!(matches!(closed, Response::Mirrored(done) if done.changed == 1 && !done.more));
    node.run(mirror(2, MirrorStep::Remove));
    assert_eq!(read::uids(&node.store, AT.mailbox(INBOX)).unwrap(), UidSet::one(Uid::new(1 << 31).unwrap()));
    assert_eq!(node.references(), 1);
}

#[test]
fn a_restore_takes_new_uids_within_the_quota() {
    let mut node = Node::new(1000, 1000);
    node.append_and_expunge(3, 100);
    assert_eq!((read::usage(&node.store, AT).unwrap(), node.references()), ((0, 0), 3));
    assert_eq!(node.run(restore(&[1, 2, 3], false, Some(299))), Response::Refused(Refusal::OverQuota));
    assert_eq!(node.run(restore(&[1, 2, 2, 99], false, Some(200))), outcome(2, false));
    let uids = read::uids(&node.store, AT.mailbox(INBOX)).unwrap();
    assert_eq!(uids.iter().map(Uid::value).collect::<Vec<_>>(), [4, 5]);
    assert_eq!((node.usage().bytes, node.references()), (100, 3));
    // Copies that exist need no quota, and keep their flags unless those are reset.
    let change = FlagChange::Replace;
    let flags = SystemFlags::SEEN.into();
    node.run(Action::Store { mailbox: INBOX, uids: all(), change, flags, unchanged_since: None });
    assert_eq!(node.run(restore(&[1, 2], false, Some(0))), outcome(0, false));
    assert_eq!(node.run(restore(&[1, 2], true, Some(0))), outcome(2, false));
    assert_eq!(read::mailbox(&node.store, AT.mailbox(INBOX)).unwrap().unwrap().unseen, 2);
}

#[test]
fn an_erased_message_is_gone_from_every_moment() {
    let mut node = Node::new(1000, 1000);
    node.append(2, 100);
    let first_ms = node.time_ms;
    node.run(Action::Move { from: INBOX, to: MailboxId(5), uids: all(), require_all: false });
    assert_eq!(node.list(Source::Moment(first_ms))[0].current_location, CurrentLocation::Trashed);
    node.expunge(MailboxId(5));
    node.run(restore(&[1], false, None));
    let erase = Action::History(HistoryAction::Erase(vec![EmailId(1)]));
    assert_eq!(node.run(erase.clone()), outcome(0, false), "it is live");
    node.expunge(INBOX);
    assert_eq!(node.run(erase), outcome(1, false));
    for source in [Source::Moment(first_ms), Source::DeletedSince(0)] {
        assert_eq!(node.list(source).iter().map(|one| one.email).collect::<Vec<_>>(), [EmailId(2)]);
    }
    assert_eq!((node.run(restore(&[1, 3], false, None)), node.references()), (outcome(0, false), 1));
    assert_eq!(node.run(Action::History(HistoryAction::EraseAll)), outcome(1, false));
    assert_eq!((node.history_rows(), node.references()), (1, 0));
}

#[test]
fn appending_and_deleting_cannot_fill_the_disk() {
    let mut node = Node::new(1000, 20);
    for _ in 0..30 {
        node.append_and_expunge(1, 300);
    }
    assert_eq!((node.usage().bytes, node.references()), (900, 3));
    assert_eq!(node.list(Source::DeletedSince(0))[0].email, EmailId(28));
    assert_eq!(node.usage().evicted_ms, node.time_ms - 6000);
    // A message that exceeds the limit displaces nothing, and neither do changes of flags.
    node.append_and_expunge(1, 1001);
    node.append(5, 1);
    let before_ms = node.time_ms;
    for change in [FlagChange::Add, FlagChange::Remove].repeat(10) {
        let flags = SystemFlags::SEEN.into();
        node.run(Action::Store { mailbox: INBOX, uids: all(), change, flags, unchanged_since: None });
    }
    assert_eq!((node.usage().bytes, node.references()), (900, 8));
    assert!(node.usage().floor_ms > before_ms && node.history_rows() <= 1 + 6 + 24);
}

#[test]
fn small_messages_give_no_unbounded_overdraft() {
    let mut node = Node::new(10_000, u64::MAX);
    (0..5).for_each(|_| node.append_and_expunge(2000, 1));
    for _ in 0..3 {
        node.append_and_expunge(1, 10_000);
        assert!(node.usage().bytes <= 20_000);
    }
}

#[test]
fn expiry_and_purges_work_in_batches() {
    let mut node = Node::new(u64::MAX, u64::MAX);
    (0..2).for_each(|_| node.append_and_expunge(1500, 1));
    node.time_ms += DAY_MS / 2;
    (0..2).for_each(|_| node.append_and_expunge(1100, 1));
    assert!(!node.retention.is_exceeded(&node.store, AT, node.time_ms).unwrap());
    node.time_ms += DAY_MS / 2;
    assert!(node.retention.is_exceeded(&node.store, AT, node.time_ms).unwrap());
    assert_eq!(node.run(Action::History(HistoryAction::Expire)), outcome(2048, true));
    assert_eq!(node.run(Action::History(HistoryAction::Expire)), outcome(952, false));
    assert_eq!((node.usage().evicted_ms, node.references()), (0, 2200));
    assert_eq!(
        (node.run(Action::DeleteAccount { fence: None }), node.references()),
        (Response::Purged { more: true }, 154)
    );
    assert_eq!(node.run(Action::Purge), Response::Purged { more: false });
    assert_eq!((node.history_rows(), node.references()), (0, 0));
}

#[test]
fn a_large_deleted_mailbox_is_whole_while_it_is_purged() {
    let mut node = Node::new(u64::MAX, u64::MAX);
    let name = MailboxName::parse("Drafts").unwrap();
    for _ in 0..2 {
        node.run(Action::Append { mailbox: MailboxId(2), messages: vec![message(1); 1100], quota: None });
    }
    let source = Source::Moment(node.time_ms);
    for (action, more) in [(Action::Delete { name }, true), (Action::Purge, false)] {
        assert_eq!(node.run(action), Response::Purged { more });
        let history = History::open(node.store.view(), AT, source).unwrap();
        assert_eq!(history.page(0..=u64::MAX, Direction::Backward, 9999).unwrap().messages.len(), 2200);
    }
    assert_eq!((node.usage().messages, node.references()), (2200, 2200));
}

#[test]
fn nothing_expires_at_a_time_that_is_in_doubt() {
    let mut node = Node::new(1000, 1000);
    node.append_and_expunge(1, 1);
    let expire = Command::new(AT.account, Action::History(HistoryAction::Expire));
    let command = Command { retention: Some(node.retention), ..expire };
    let context = Context { shard: AT.shard, time_ms: node.time_ms + 10 * DAY_MS, time_in_doubt: true };
    let response = apply(&context, &command, &mut node.store.transaction(), &mut Vec::new());
    assert_eq!(response.unwrap(), outcome(0, false));
}

#[test]
fn records_from_the_future_expire_after_a_rewind() {
    let mut node = Node::new(1000, 1000);
    node.append_and_expunge(1, 1);
    let now_ms = node.time_ms + DAY_MS / 2;
    node.time_ms += 400 * DAY_MS;
    node.append_and_expunge(200, 1);
    node.time_ms = now_ms;
    // This deletion comes between two steps of the repair.
    node.append_and_expunge(1, 1);
    let mut tx = node.store.transaction();
    assert!(!rewind(AT.shard, now_ms, &mut tx).unwrap());
    node.store.apply(tx).unwrap();
    assert_eq!(node.references(), 202);
    for expired in [1, 201] {
        node.time_ms += DAY_MS / 2;
        assert_eq!(node.run(Action::History(HistoryAction::Expire)), outcome(expired, false));
    }
}

#[test]
fn without_a_retention_time_nothing_is_kept() {
    let mut node = Node::new(1000, 1000);
    node.append_and_expunge(1, 1);
    node.retention.keep_ms = 0;
    node.append_and_expunge(1, 1);
    assert_eq!((node.run(Action::History(HistoryAction::Expire)), node.references()), (outcome(1, false), 0));
}

#[test]
fn bulk_commands_read_and_write_pages() {
    const COUNT: usize = 2048;
    let mut node = Node::new(u64::MAX, u64::MAX);
    node.append(COUNT, 4096);
    let store = |flags: SystemFlags| {
        let change = FlagChange::Add;
        let flags = flags.into();
        Action::Store { mailbox: INBOX, uids: all(), change, flags, unchanged_since: None }
    };
    let from = MailboxId(2);
    let to = MailboxId(3);
    let edits = (1..=1024).map(|id| Edit::DestroyEmail { id: EmailId(id) }).collect();
    // The budgets are rows read and rows changed for every 64 messages.
    for (action, reads_max, writes_max) in [
        (store(SystemFlags::SEEN), 5, 9),
        (Action::Copy { from: INBOX, to: from, uids: all(), quota: None, require_all: false }, 7, 9),
        (Action::Move { from, to, uids: all(), require_all: false }, 7, 17),
        (store(SystemFlags::DELETED), 5, 13),
        (Action::Edit { if_state: None, edits, quota: None }, 5, 6),
        (Action::Expunge { mailbox: INBOX, uids: all(), only_deleted: true }, 6, 16),
    ] {
        let before = rows(&node.store);
        let start = rows_read();
        node.run(action);
        let reads = rows_read() - start;
        let after = rows(&node.store);
        let removed = before.keys().filter(|key| !after.contains_key(*key)).count();
        let put: Vec<_> = after.iter().filter(|(key, value)| before.get(*key) != Some(value)).collect();
        let writes = removed + put.len();
        let bytes = put.iter().map(|(key, value)| key.len() + value.len()).sum::<usize>();
        assert!(reads <= reads_max * COUNT as u64 / 64, "{reads} rows read");
        assert!(
            (1..=writes_max * COUNT / 64).contains(&writes) && bytes < 20 * COUNT,
            "{writes} rows, {bytes} bytes"
        );
        assert_eq!(node.references(), COUNT as i64);
    }
}

#[test]
fn past_documents_are_bounded_and_expire() {
    use crate::documents::{create, delete, put};
    let mut node = Node::new(1000, 1000);
    let edit = |node: &mut Node, edits| node.run(Action::Documents { edits, quota: None });
    let marks = |node: &Node| -> Vec<u8> {
        assert_eq!(check(&node.store.view(), AT.shard, &mut |_, _| {}).unwrap().problem_count, 0);
        let view = estafette_mailbox::AccountView::new(node.store.view(), AT).unwrap().unwrap();
        let all = view.past_documents(u64::MAX, 100).unwrap().into_iter();
        all.map(|(id, _, past)| view.past_document_content(id, &past).unwrap().unwrap().pop().unwrap())
            .collect()
    };
    edit(&mut node, vec![create("c"), put("old", None, 0, 1 << 20)]);
    assert_eq!(edit(&mut node, vec![delete("old", 0), put("a", None, 0, 1 << 20)]), Response::Done);
    assert_eq!(edit(&mut node, vec![delete("a", 9)]), Response::Refused(Refusal::StateMismatch));
    assert!(marks(&node).is_empty());
    for mark in 0..34 {
        edit(&mut node, vec![put("a", Some(mark), mark + 1, 1 << 20)]);
    }
    assert_eq!(marks(&node), (2..34).rev().collect::<Vec<u8>>());
    assert_eq!(node.usage().floor_ms, 0);
    node.time_ms += DAY_MS;
    node.run(Action::History(HistoryAction::Expire));
    assert!(marks(&node).is_empty());
}
