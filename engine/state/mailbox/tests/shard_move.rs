//! A shard move loses and duplicates nothing, whatever commands run concurrently.
#![allow(clippy::unwrap_used, clippy::panic, clippy::indexing_slicing, reason = "a test fails by panicking")]

use estafette_mailbox::cold::ColdAction;
use estafette_mailbox::{
    AccountRef, AccountState, Action, CHANGE_RETENTION_MS, Command, Context, DeliveryId, Edit, FlagChange,
    Flags, HeldBlob, HistoryAction, Keyword, Listener, MailboxName, NewMessage, Notification, Object,
    ObjectKind, Patch, Refusal, RequestId, Response, Retention, ShardMoveId, SystemFlags, Target, Topic,
    Transfer, TransferredRow, Watchers, apply, check, read,
};
use estafette_storage::{Batch, BlobHash, Direction, Family, Read, Settings, Store, View};
use estafette_types::{AccountId, EmailId, MailboxId, ShardId, Uid, UidSet};
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, mpsc};

const ACCOUNT: AccountId = AccountId(7);
const ONE: AccountRef = AccountRef { shard: ShardId(1), account: ACCOUNT };
const TWO: AccountRef = AccountRef { shard: ShardId(2), account: ACCOUNT };
const INBOX: MailboxId = MailboxId(1);
const OF: ShardMoveId = ShardMoveId(10);
/// Small enough that the history loses records during a shard move.
const RETENTION: Retention =
    Retention { keep_ms: 30_000, max_bytes: 1500, max_records: 40, legal_hold: None };
const DONE: Response = Response::Done;

struct Node {
    store: Store,
    time_ms: u64,
    blobs: Vec<BlobHash>,
    notifications: Vec<Notification>,
    _dir: tempfile::TempDir,
}

impl Node {
    fn new() -> Node {
        let dir = tempfile::tempdir().unwrap();
        let settings = Settings { min_free_bytes: 0, ..Settings::default() };
        let store = Store::open(dir.path(), settings).unwrap();
        let mut batch = Batch::new();
        let mut blobs = Vec::new();
        for number in 0..6 {
            let text = bytes::Bytes::from(format!("Subject: {number}\r\n\r\n"));
            blobs.push(BlobHash::of(std::slice::from_ref(&text)));
            batch.put_blob(blobs[number], &[text]);
        }
        let (done, wait) = mpsc::channel();
        store.commit(batch, Vec::new(), move |result| done.send(result).unwrap());
        wait.recv().unwrap().unwrap();
        Node { store, time_ms: 1_790_000_000_000, blobs, notifications: Vec::new(), _dir: dir }
    }

    fn run(&mut self, at: AccountRef, action: Action) -> Response {
        self.named(at, None, action)
    }

    fn named(&mut self, at: AccountRef, request: Option<u8>, action: Action) -> Response {
        self.time_ms += 1000;
        let request = request.map(|number| RequestId([number; 16]));
        let cluster_format = Some(estafette_record::format::FORMAT_V0_2);
        let command = Command {
            request,
            cluster_format,
            retention: Some(RETENTION),
            ..Command::new(at.account, action)
        };
        let command = Command::decode(&command.encode()).unwrap();
        let mut tx = self.store.transaction();
        let context = Context { shard: at.shard, time_ms: self.time_ms, time_in_doubt: false };
        let response = apply(&context, &command, &mut tx, &mut self.notifications).unwrap();
        assert!(tx.is_empty() || !matches!(response, Response::Refused(_)), "{command:?}");
        self.store.apply(tx).unwrap();
        Response::decode(&response.encode()).unwrap()
    }

    /// Asserts that rows and blob reference counts are consistent.
    fn assert_consistent(&self) {
        let view = self.store.view();
        let mut references = Vec::new();
        for shard in [ONE.shard, TWO.shard] {
            let report = check(&view, shard, &mut |hash, _| references.push(Ok((shard.0, hash)))).unwrap();
            assert_eq!(report.problems, []);
        }
        let report = view.verify(references, &mut |_| {}).unwrap();
        assert_eq!(report.problem_count, 0, "{report:?}");
    }

    fn state(&self, at: AccountRef) -> Option<AccountState> {
        read::state(&self.store, at).unwrap().map(|(state, _)| state)
    }

    /// All rows of an account except the account row, by key suffix.
    fn rows(&self, at: AccountRef) -> BTreeMap<Vec<u8>, Vec<u8>> {
        let rows = self.store.scan(Family::Row, Vec::new()..Vec::new(), Direction::Forward).unwrap();
        let rows = rows.map(|row| row.map(|row| (row.key.to_vec(), row.value.to_vec())).unwrap());
        let own = |key: &[u8]| key[..4] == at.shard.0.to_be_bytes() && key[12..] != [0, 0, 0, 0, 1];
        rows.filter(|(key, _)| own(key)).map(|(key, value)| (key[12..].to_vec(), value)).collect()
    }

    fn message(&self, blob: usize) -> NewMessage {
        let links = vec![blob as u64 % 6, self.time_ms / 5000].into();
        let blob = self.blobs[blob % self.blobs.len()];
        NewMessage {
            flags: Flags::default(),
            internal_date_ms: None,
            size: 100,
            blob,
            links,
            has_files: blob.0[0].is_multiple_of(2).then_some(true),
        }
    }

    fn append(&mut self, at: AccountRef, count: usize) -> Response {
        let messages = (0..count).map(|number| self.message(number)).collect();
        self.run(at, Action::Append { mailbox: INBOX, messages, quota: None })
    }

    /// Installs the next batch. Returns false after the last one.
    fn send(&mut self, pass: &mut Pass, whole: Option<Vec<u8>>) -> bool {
        let batch = pass.transfer.next(&pass.view, pass.rows_max, 1 << 20).unwrap();
        let whole = whole.filter(|_| batch.last);
        if !batch.rows.is_empty() || whole.is_some() {
            let action = Action::Install { of: pass.of, after: pass.after, rows: batch.rows, whole };
            assert_eq!(self.run(pass.to, action), DONE);
            pass.after += 1;
        }
        !batch.last
    }

    fn pass(&self, of: ShardMoveId, from: AccountRef, to: AccountRef, rows_max: usize) -> Pass {
        let view = self.store.view();
        let after = read::account_row(&view, to).unwrap().map_or(0, |row| row.installed);
        Pass { view, transfer: Transfer::new(from, to), of, to, after, rows_max }
    }

    /// Completes a shard move, from the seal to the last purge.
    fn finish(&mut self, of: ShardMoveId, from: AccountRef, to: AccountRef, rows_max: usize) {
        assert_eq!(self.run(from, Action::Seal { of }), DONE);
        let before = self.rows(from);
        let source = read::account_row(&self.store, from).unwrap().unwrap();
        let mut pass = self.pass(of, from, to, rows_max);
        while self.send(&mut pass, Some(source.encode())) {
            self.assert_consistent();
        }
        self.assert_consistent();
        assert_eq!(self.state(to), Some(AccountState::Ready));
        assert_eq!(self.run(to, Action::Adopt { of }), DONE);
        assert_eq!(self.run(to, Action::Adopt { of }), DONE);
        let target = read::account_row(&self.store, to).unwrap().unwrap();
        assert_eq!((target.bytes, target.messages), (source.bytes, source.messages));
        assert_eq!(
            (target.next_email, target.last_uid_validity),
            (source.next_email, source.last_uid_validity)
        );
        let mut action = Action::Clear { of };
        while self.run(from, action) == (Response::Purged { more: true }) {
            self.assert_consistent();
            action = Action::Purge;
        }
        assert_eq!(self.rows(to), before);
        assert_eq!((self.rows(from), self.state(from)), (BTreeMap::new(), Some(AccountState::Moved)));
        self.assert_consistent();
    }
}

/// A comparison pass over one snapshot.
struct Pass {
    view: View,
    transfer: Transfer,
    of: ShardMoveId,
    to: AccountRef,
    after: u64,
    rows_max: usize,
}

/// A deterministic random number generator (xorshift).
struct Rng(u64);

impl Rng {
    fn below(&mut self, below: u8) -> u8 {
        self.0 ^= self.0 << 13;
        self.0 ^= self.0 >> 7;
        self.0 ^= self.0 << 17;
        u8::try_from(self.0 % u64::from(below)).unwrap()
    }

    fn uids(&mut self) -> UidSet {
        let one = u32::from(self.below(12)) + 1;
        let other = u32::from(self.below(12)) + 1;
        UidSet::range(Uid::new(one).unwrap(), Uid::new(other).unwrap())
    }

    fn action(&mut self, node: &Node) -> Action {
        let names = ["INBOX", "a", "a/b", "Junk", "c"];
        let name = |rng: &mut Rng| MailboxName::parse(names[usize::from(rng.below(5))]).unwrap();
        let mailbox = MailboxId(u32::from(self.below(7)) + 1);
        let other = MailboxId(u32::from(self.below(7)) + 1);
        let message = node.message(usize::from(self.below(6)));
        let quota = None;
        let flags = Flags {
            system: SystemFlags::from_bits(self.below(32)),
            keywords: vec![Keyword::parse(["work", "home"][usize::from(self.below(2))]).unwrap()],
        };
        let id = DeliveryId { message: [self.below(40); 16], recipient: 0 };
        match self.below(22) {
            0 | 1 => Action::Deliver { id, target: Target::Inbox, message, quota },
            2 => Action::Append { mailbox, messages: vec![message; 3], quota },
            3 => Action::Import { name: name(self), messages: vec![(id, message)], quota },
            4 => Action::Copy { from: mailbox, to: other, uids: self.uids(), quota, require_all: false },
            5 => Action::Move { from: mailbox, to: other, uids: self.uids(), require_all: false },
            6 => {
                let change =
                    [FlagChange::Add, FlagChange::Remove, FlagChange::Replace][usize::from(self.below(3))];
                Action::Store { mailbox, uids: self.uids(), change, flags, unchanged_since: None }
            }
            7 => Action::Expunge { mailbox, uids: self.uids(), only_deleted: self.below(2) == 0 },
            8 => Action::Create { name: name(self), special_use: None },
            9 => Action::Delete { name: name(self) },
            10 => Action::SetAnnotations {
                mailbox: Some(mailbox),
                entries: vec![("/a".into(), Some(vec![self.below(9)]))],
            },
            11 | 12 => {
                let id = self.below(20).into();
                let blob = Some(HeldBlob { hash: message.blob, size: 100 });
                let object = Object { value: Vec::new(), blob, expires_ms: Some(node.time_ms + 20_000) };
                let flags = Patch::replace(flags);
                let mailboxes = Patch::replace(vec![mailbox, other]);
                let update = Edit::UpdateEmail { id: EmailId(id), flags, mailboxes };
                let edits = vec![update, Edit::PutObject { kind: ObjectKind::Upload, id: id % 3, object }];
                Action::Edit { if_state: None, edits, quota }
            }
            13 => {
                use crate::documents::{create, delete, put};
                let edit = match self.below(4) {
                    0 => create("c"),
                    1 => delete("a", 1),
                    _ => put("a", None, 1, 100),
                };
                Action::Documents { edits: vec![edit], quota }
            }
            14 => Action::History(match (self.below(3), EmailId(self.below(20).into())) {
                (0, _) => HistoryAction::Expire,
                (1, email) => HistoryAction::Erase(vec![email]),
                (_, email) => {
                    let mailboxes = vec![(name(self), vec![(email, flags)])];
                    HistoryAction::Restore { mailboxes, reset_flags: true, quota }
                }
            }),
            15 | 16 => crate::fixtures::cold::place(1..60, message.blob, node.time_ms, 0),
            17 => Action::Cold(ColdAction::Recall((1..30).map(|id| (EmailId(id), message.blob)).collect())),
            18..=20 => crate::fixtures::extracted::store_text(self.below(8).into(), message.blob, "text"),
            _ => Action::Rename { from: name(self), to: name(self) },
        }
    }
}

/// Random commands interleaved with small batches, over several shard moves back and forth.
#[test]
fn shard_move_converges_under_concurrent_commands() {
    for seed in 1..40 {
        let mut node = Node::new();
        let mut rng = Rng(seed * 7919);
        let mut from = ONE;
        let mut to = TWO;
        for turn in 1..4 {
            let of = ShardMoveId(turn);
            let rows_max = 1 + usize::from(rng.below(if turn == 2 { 20 } else { 120 }));
            let mut pass = node.pass(of, from, to, rows_max);
            for _ in 0..60 {
                let action = rng.action(&node);
                let request = (rng.below(3) == 0).then(|| rng.below(200));
                // The source trims its change log, at times beyond what the target has.
                if seed % 3 == 0 && rng.below(8) == 0 {
                    node.time_ms += CHANGE_RETENTION_MS * 2 / 3;
                }
                node.named(from, request, action);
                // The shard move job reads each batch from a new snapshot.
                if seed % 2 == 0 {
                    pass.view = node.store.view();
                }
                if rng.below(2) == 0 && !node.send(&mut pass, None) {
                    pass = node.pass(of, from, to, rows_max);
                }
            }
            node.assert_consistent();
            node.finish(of, from, to, rows_max);
            (from, to) = (to, from);
        }
    }
}

#[test]
fn an_account_is_writable_in_only_one_shard() {
    let mut node = Node::new();
    node.append(ONE, 3);
    let moved = Response::Refused(Refusal::Moved);
    let all = |node: &Node| {
        let id = DeliveryId { message: [1; 16], recipient: 1 };
        [
            Action::Ensure,
            Action::Deliver { id, target: Target::Inbox, message: node.message(1), quota: None },
            Action::Create { name: MailboxName::parse("x").unwrap(), special_use: None },
            Action::Expunge { mailbox: INBOX, uids: UidSet::one(Uid::MIN), only_deleted: false },
        ]
    };
    let mut pass = node.pass(OF, ONE, TWO, 5);
    assert!(node.send(&mut pass, None));
    for action in all(&node) {
        assert_eq!(node.run(TWO, action), moved, "it is only arriving");
    }
    assert!(read::account(&node.store, TWO).unwrap().is_none());
    assert_eq!(node.run(ONE, Action::Seal { of: OF }), DONE);
    assert_eq!(node.run(ONE, Action::Seal { of: OF }), DONE);
    for action in all(&node).into_iter().chain([Action::Purge]) {
        assert_eq!(node.named(ONE, Some(1), action), moved, "it is sealed");
    }
    assert_eq!(read::account(&node.store, ONE).unwrap().unwrap().messages, 3, "it can be read");
    // After an abort, delayed steps of that shard move are rejected.
    assert_eq!(node.run(ONE, Action::Unseal { of: OF }), DONE);
    assert_eq!(node.run(ONE, Action::Unseal { of: OF }), DONE);
    assert_eq!(node.run(ONE, Action::Seal { of: OF }), Response::Refused(Refusal::NoShardMove));
    assert!(matches!(node.append(ONE, 1), Response::Appended { .. }));
    assert_eq!(node.run(TWO, Action::Clear { of: OF }), Response::Purged { more: false });
    let late = Action::Install { of: OF, after: 0, rows: Vec::new(), whole: None };
    assert_eq!(node.run(TWO, late), Response::Refused(Refusal::NoShardMove));
    assert_eq!(node.state(TWO), Some(AccountState::Moved));
    node.assert_consistent();
    // The next one.
    node.finish(ShardMoveId(11), ONE, TWO, 1000);
    for action in all(&node) {
        assert_eq!(node.run(ONE, action), moved, "a command that comes late");
    }
    assert!(matches!(node.append(TWO, 1), Response::Appended { .. }));
    node.finish(ShardMoveId(12), TWO, ONE, 2);
    assert!(matches!(node.append(ONE, 1), Response::Appended { .. }));
    node.assert_consistent();
}

#[test]
fn deduplication_survives_a_shard_move() {
    let mut node = Node::new();
    let id = DeliveryId { message: [1; 16], recipient: 1 };
    let message = node.message(0);
    let deliver = Action::Deliver { id, target: Target::Inbox, message: message.clone(), quota: None };
    let append = Action::Append { mailbox: INBOX, messages: vec![message], quota: None };
    let Response::Delivered(delivered) = node.run(ONE, deliver.clone()) else { panic!() };
    let appended = node.named(ONE, Some(1), append.clone());
    node.finish(OF, ONE, TWO, 1000);
    assert_eq!(node.run(TWO, deliver), Response::Duplicate(delivered));
    assert_eq!(node.named(TWO, Some(1), append), appended);
    assert_eq!(read::account(&node.store, TWO).unwrap().unwrap().messages, 2);
}

#[test]
fn stale_and_invalid_batches_are_rejected() {
    let mut node = Node::new();
    node.append(ONE, 3);
    let install = |of, after, rows| Action::Install { of, after, rows, whole: None };
    let row = |tail: &[u8], value: &[u8]| TransferredRow { tail: tail.to_vec(), value: Some(value.to_vec()) };
    let no_shard_move = Response::Refused(Refusal::NoShardMove);
    assert_eq!(node.run(TWO, install(OF, 1, Vec::new())), no_shard_move);
    assert_eq!(node.run(TWO, install(OF, 0, Vec::new())), DONE);
    assert_eq!(node.run(TWO, install(OF, 0, Vec::new())), no_shard_move, "again");
    // A later shard move continues from the installed rows, and the earlier one is rejected.
    assert_eq!(node.run(TWO, install(ShardMoveId(11), 1, Vec::new())), DONE);
    assert_eq!(node.run(TWO, install(OF, 2, Vec::new())), no_shard_move);
    let bad = Response::Refused(Refusal::BadRow);
    let rows = [
        row(&[0, 0, 0, 0, 1], b"an account's own"),
        row(&[0, 0, 0, 0, 19], b"a message of no mailbox"),
        row(&[0, 0, 0, 1, 2], b"a name in a mailbox"),
        row(&[0, 0, 0, 1, 99], b"of no kind"),
        row(&[0xFF, 0xFF, 0xFF, 0xFF, 32, 0, 0, 0, 0, 0, 0, 0, 1], b"no email"),
        row(&[0, 0], b"short"),
    ];
    for row in rows {
        assert_eq!(node.run(TWO, install(ShardMoveId(11), 2, vec![row])), bad);
    }
    let many = vec![row(&[0, 0, 0, 0, 2, 65], b""); estafette_mailbox::INSTALL_ROWS_MAX + 1];
    assert_eq!(node.run(TWO, install(ShardMoveId(11), 2, many)), Response::Refused(Refusal::TooMuch));
    let source = read::account_row(&node.store, ONE).unwrap().unwrap();
    let open =
        Action::Install { of: ShardMoveId(11), after: 2, rows: Vec::new(), whole: Some(source.encode()) };
    assert_eq!(node.run(TWO, open), bad, "the source is not sealed");
    assert_eq!(node.run(ONE, install(ShardMoveId(11), 0, Vec::new())), no_shard_move, "it lives here");
    assert_eq!(node.run(TWO, Action::Adopt { of: ShardMoveId(11) }), no_shard_move, "it is not all here");
    assert_eq!(node.run(ONE, Action::Clear { of: ShardMoveId(11) }), no_shard_move, "it lives here");
    node.assert_consistent();
    node.finish(ShardMoveId(12), ONE, TWO, 1000);
}

#[test]
fn an_account_deleted_during_shard_move_is_purged_in_both_shards() {
    let mut node = Node::new();
    node.append(ONE, 2000);
    node.append(ONE, 2000);
    let mut pass = node.pass(OF, ONE, TWO, 1000);
    for _ in 0..3 {
        assert!(node.send(&mut pass, None));
    }
    assert_eq!(node.run(ONE, Action::Seal { of: OF }), DONE);
    for at in [ONE, TWO] {
        let mut action = Action::DeleteAccount { fence: None };
        while node.run(at, action) == (Response::Purged { more: true }) {
            node.assert_consistent();
            action = Action::Purge;
        }
        assert_eq!((node.state(at), node.rows(at)), (Some(AccountState::Gone), BTreeMap::new()));
        assert_eq!(node.run(at, Action::Ensure), Response::Refused(Refusal::NoAccount));
    }
    let late = Action::Install { of: OF, after: 3, rows: Vec::new(), whole: None };
    assert_eq!(node.run(TWO, late), Response::Refused(Refusal::NoAccount));
    node.assert_consistent();
}

#[test]
fn an_unused_account_moves_with_its_default_mailboxes() {
    let mut node = Node::new();
    node.finish(OF, ONE, TWO, 3);
    assert_eq!(read::account(&node.store, TWO).unwrap().unwrap().mailboxes, 5);
}

#[test]
fn watches_follow_a_shard_move() {
    struct Recorder(AtomicU64);
    impl Listener for Recorder {
        fn changed(&self, _: u64, notification: Notification) {
            assert_ne!(notification.modseq, Notification::GONE);
            self.0.store(notification.modseq.0 * 10 + u64::from(notification.shard.0), Ordering::Relaxed);
        }
    }
    let mut node = Node::new();
    node.append(ONE, 3);
    let watchers = Arc::new(Watchers::default());
    let recorder = Arc::new(Recorder(AtomicU64::new(0)));
    let _watch = watchers.watch(Topic::Mailbox(ACCOUNT, INBOX), recorder.clone(), 1);
    node.notifications.clear();
    node.finish(OF, ONE, TWO, 4);
    watchers.wake(&mut node.notifications);
    assert_eq!(recorder.0.load(Ordering::Relaxed), 22, "all that there is can be read in the second shard");
    node.append(TWO, 1);
    watchers.wake(&mut node.notifications);
    assert_eq!(recorder.0.load(Ordering::Relaxed), 32);
}

/// Equal mailboxes are skipped, and only the changed one is compared.
#[test]
fn a_second_pass_sends_little() {
    let mut node = Node::new();
    node.append(ONE, 1500);
    let mut pass = node.pass(OF, ONE, TWO, 500);
    while node.send(&mut pass, None) {}
    node.append(ONE, 1);
    let batch = node.pass(OF, ONE, TWO, 500).transfer.next(&node.store.view(), 500, 1 << 20).unwrap();
    // The page of the message and the mailbox's own row; then what the change log names.
    let kinds: Vec<u8> = batch.rows.iter().map(|row| row.tail[4]).collect();
    assert_eq!((kinds, batch.last), (vec![19, 16, 26, 31, 32, 34, 34, 35], true));
}

/// Only the rows that the change log names are compared, so a row that it does not name goes unnoticed.
#[test]
fn a_second_pass_does_not_read_all_emails() {
    let mut node = Node::new();
    node.append(ONE, 10);
    let mut pass = node.pass(OF, ONE, TWO, 500);
    while node.send(&mut pass, None) {}
    let tail = [&[0xFF, 0xFF, 0xFF, 0xFF, 32][..], &3_u64.to_be_bytes()].concat();
    let rows = vec![TransferredRow { tail: tail.clone(), value: None }];
    assert_eq!(node.run(TWO, Action::Install { of: OF, after: pass.after, rows, whole: None }), DONE);
    let is_sent = |node: &Node| {
        let batch = Transfer::new(ONE, TWO).next(&node.store.view(), 500, 1 << 20).unwrap();
        batch.rows.iter().any(|row| row.tail == tail)
    };
    node.append(ONE, 1);
    assert!(!is_sent(&node));
    // Once the source has trimmed changes that the target lacks, all rows are compared again.
    node.time_ms += 2 * CHANGE_RETENTION_MS;
    node.append(ONE, 1);
    assert!(is_sent(&node));
    node.finish(ShardMoveId(11), ONE, TWO, 3);
}

#[test]
fn the_log_of_a_large_rename_fits_into_batches() {
    let mut node = Node::new();
    let name = |text: &str| MailboxName::parse(text).unwrap();
    let level = "x".repeat(255);
    for number in 0..1030 {
        let name = name(&format!("a/{level}/{level}/{level}/{number:0254}"));
        node.run(ONE, Action::Create { name, special_use: None });
    }
    assert_eq!(node.run(ONE, Action::Rename { from: name("a"), to: name("b") }), DONE);
    let largest = node.rows(ONE).values().map(Vec::len).max().unwrap();
    assert!(largest < estafette_mailbox::INSTALL_BYTES_MAX / 2, "{largest}");
}
