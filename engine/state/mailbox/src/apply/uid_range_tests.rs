//! Commands and reads at the end of the ranges of UIDs and of UIDVALIDITY.

use crate::backup::{Reopening, reopen};
use crate::key::Kind;
use crate::*;
use estafette_storage::{BlobHash, Direction, Family, Settings, Store};
use estafette_types::{AccountId, EmailId, MailboxId, ModSeq, ShardId, Uid, UidSet, UidValidity};
use std::num::NonZeroU32;

const INBOX: MailboxId = MailboxId(1);
const OTHER: MailboxId = MailboxId(2);
const AT: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(7) };
const NOW_MS: u64 = 1_790_000_000_000;
const FULL: Response = Response::Refused(Refusal::MailboxFull);

struct Shard {
    store: Store,
    _folder: tempfile::TempDir,
}

impl Shard {
    /// An account with one message in `OTHER`, and an INBOX that can assign `left` more UIDs.
    fn with_uids_left(left: u32) -> Shard {
        let folder = tempfile::tempdir().unwrap();
        let store =
            Store::open(folder.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
        let shard = Shard { store, _folder: folder };
        shard.run(append(OTHER, 1));
        let row = MailboxRow { uid_next: uid(u32::MAX - left), ..shard.inbox() };
        shard.put(AT.mailbox(INBOX).key(Kind::Mailbox, &[]), row.encode());
        shard
    }

    fn put(&self, key: Vec<u8>, value: Vec<u8>) {
        let mut tx = self.store.transaction();
        tx.put(Family::Row, key, value);
        self.store.apply(tx).unwrap();
    }

    /// Applies a command, and checks all rows.
    fn run(&self, action: Action) -> Response {
        let retention =
            Some(Retention { keep_ms: 1 << 20, max_bytes: 1 << 20, max_records: 1 << 20, legal_hold: None });
        let command = Command { retention, ..Command::new(AT.account, action) };
        let context = Context { shard: AT.shard, time_ms: NOW_MS, time_in_doubt: false };
        let mut tx = self.store.transaction();
        let response = apply(&context, &command, &mut tx, &mut Vec::new()).unwrap();
        self.store.apply(tx).unwrap();
        assert_eq!(check(&self.store.view(), AT.shard, &mut |_, _| {}).unwrap().problems, []);
        response
    }

    fn inbox(&self) -> MailboxRow {
        read::mailbox(&self.store, AT.mailbox(INBOX)).unwrap().unwrap()
    }

    fn uids(&self) -> UidSet {
        read::uids(&self.store, AT.mailbox(INBOX)).unwrap()
    }
}

fn uid(value: u32) -> Uid {
    Uid::new(value).unwrap()
}

fn all() -> UidSet {
    UidSet::range(Uid::MIN, Uid::MAX)
}

fn message() -> NewMessage {
    let blob = BlobHash([9; 32]);
    let flags = Flags::default();
    NewMessage { flags, internal_date_ms: None, size: 1, blob, links: Default::default(), has_files: None }
}

fn append(mailbox: MailboxId, count: usize) -> Action {
    Action::Append { mailbox, messages: vec![message(); count], quota: None }
}

#[test]
fn every_way_into_a_mailbox_takes_the_last_uid_or_is_refused() {
    let id = DeliveryId { message: [5; 16], recipient: 0 };
    let quota = None;
    let mailboxes = vec![(MailboxName::inbox(), vec![(EmailId(1), Flags::default())])];
    for action in [
        Action::Deliver { id, target: Target::Inbox, message: message(), quota },
        append(INBOX, 1),
        Action::Import { name: MailboxName::inbox(), messages: vec![(id, message())], quota },
        Action::Copy { from: OTHER, to: INBOX, uids: all(), require_all: false, quota },
        Action::Move { from: OTHER, to: INBOX, uids: all(), require_all: false },
        Action::Replace { from: OTHER, uid: Uid::MIN, to: INBOX, message: message(), quota },
        Action::History(HistoryAction::Restore { mailboxes, reset_flags: false, quota }),
    ] {
        let [last, full] = [1, 0].map(Shard::with_uids_left);
        for shard in [&last, &full].into_iter().filter(|_| matches!(action, Action::History(_))) {
            shard.run(Action::Expunge { mailbox: OTHER, uids: all(), only_deleted: false });
        }
        last.run(action.clone());
        assert_eq!(last.uids(), UidSet::one(uid(u32::MAX - 1)), "{action:?}");
        let before = read::account(&full.store, AT).unwrap();
        assert_eq!(full.run(action.clone()), FULL, "{action:?}");
        assert_eq!(read::account(&full.store, AT).unwrap(), before, "{action:?}");
    }
}

#[test]
fn the_last_uids_are_read_changed_and_restored() {
    let shard = Shard::with_uids_left(600);
    let at = AT.mailbox(INBOX);
    let store = &shard.store;
    let maps = UidMaps::new(1 << 20);
    let maildrops = Maildrops::new(1 << 20);
    let assert_has = |uids: &UidSet| {
        let row = shard.inbox();
        let messages = read::messages(store, at, Uid::MIN..=Uid::MAX).unwrap();
        assert_eq!(messages.map(|message| message.unwrap().uid).collect::<UidSet>(), *uids);
        assert_eq!(*maps.read(store, at, &row).unwrap(), *uids);
        assert_eq!(*maildrops.read(store, at, &row).unwrap().uids, *uids);
        assert_eq!(read::changed_since(store, at, uids, ModSeq(1)).unwrap(), *uids);
    };
    assert_eq!(shard.run(append(INBOX, 601)), FULL);
    assert_has(&UidSet::new());
    shard.run(append(INBOX, 600));
    assert_has(&UidSet::range(uid(u32::MAX - 600), uid(u32::MAX - 1)));
    // So many gaps make the last block a bitmap.
    let gone: UidSet = shard.uids().iter().step_by(2).collect();
    let kept = shard.uids().difference(&gone);
    shard.run(Action::Expunge { mailbox: INBOX, uids: gone, only_deleted: false });
    let change = FlagChange::Add;
    let flags = SystemFlags::SEEN.into();
    shard.run(Action::Store { mailbox: INBOX, uids: all(), change, flags, unchanged_since: None });
    shard.run(Action::ClaimRecent { mailbox: INBOX, through: Uid::MAX });
    assert_has(&kept);
    assert_eq!((shard.inbox().unseen, read::recent_count(store, at, &shard.inbox()).unwrap()), (0, 0));
    let history = History::open(store.view(), AT, Source::Moment(NOW_MS + 1)).unwrap();
    for direction in [Direction::Forward, Direction::Backward] {
        assert_eq!(history.page(History::positions(INBOX), direction, 1000).unwrap().messages.len(), 300);
    }
    let before = shard.inbox().uid_validity;
    let mut tx = store.transaction();
    reopen(&mut tx, AT, Reopening::new(NOW_MS, NOW_MS, false)).unwrap();
    store.apply(tx).unwrap();
    assert!(shard.inbox().uid_validity > before, "there is no room for a margin");
    shard.run(Action::Move { from: INBOX, to: OTHER, uids: all(), require_all: false });
    assert_has(&UidSet::new());
}

#[test]
fn an_import_adopts_no_uid_that_leaves_no_room() {
    let shard = Shard::with_uids_left(u32::MAX - 1);
    let step = |step| shard.run(Action::Mirror(Box::new(Mirror { folder: [1; 16], pass: 1, step })));
    let add = |value| {
        let message =
            MirrorMessage { key: [2; 16], uid: Uid::new(value), unique_id: None, message: message() };
        step(MirrorStep::Add { messages: vec![message], quota: None })
    };
    let name = MailboxName::inbox();
    let uid_validity = Some(UidValidity(NonZeroU32::MAX));
    step(MirrorStep::Open(MirrorFolder {
        source: [9; 16],
        name,
        uid_validity,
        special_use: None,
        subscribed: true,
    }));
    for next in [ADOPTED_UID_NEXT_MAX + 1, u32::MAX - 1, u32::MAX] {
        assert_eq!([add(next - 1), add(next), step(MirrorStep::Close(uid(next)))], [FULL; 3]);
    }
    add(ADOPTED_UID_NEXT_MAX - 1);
    shard.run(append(INBOX, 1));
    assert_ne!(step(MirrorStep::Close(uid(ADOPTED_UID_NEXT_MAX))), FULL);
    assert_eq!(shard.uids(), UidSet::range(uid(ADOPTED_UID_NEXT_MAX - 1), uid(ADOPTED_UID_NEXT_MAX)));
    assert!(read::account(&shard.store, AT).unwrap().unwrap().last_uid_validity < 1 << 31);
}

#[test]
fn the_last_uid_validity_is_assigned_once() {
    let shard = Shard::with_uids_left(1);
    let account = read::account(&shard.store, AT).unwrap().unwrap();
    shard.put(AT.key(Kind::Account, &[]), AccountRow { last_uid_validity: u32::MAX - 1, ..account }.encode());
    let create =
        |name| shard.run(Action::Create { name: MailboxName::parse(name).unwrap(), special_use: None });
    assert!(!matches!(create("a"), Response::Refused(_)));
    assert_eq!(create("b"), Response::Refused(Refusal::TooManyMailboxes));
}
