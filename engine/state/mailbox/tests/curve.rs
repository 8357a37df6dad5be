//! Measures how costs grow with the mailbox size. It is slow and only prints, so it is ignored by
//! default.
//!
//! `deploy/test crate mailbox curve --run-ignored only --no-capture`

#![allow(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a test fails by panicking, and this one reports"
)]

use estafette_mailbox::{
    AccountRef, AccountView, Action, COMMAND_MESSAGES_MAX, Command, Context, DeliveryId, Flags, MailboxRef,
    NewMessage, Target, UidMaps, apply, read,
};
use estafette_storage::{BlobHash, Direction, Settings, Store};
use estafette_types::{AccountId, MailboxId, ModSeq, ShardId, Uid};
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

const AT: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(1) };
const ROUNDS: u32 = 200;

fn run(store: &Store, action: Action) {
    let command = Command::new(AT.account, action);
    let mut tx = store.transaction();
    let context = Context { shard: AT.shard, time_ms: 1_790_000_000_000, time_in_doubt: false };
    apply(&context, &command, &mut tx, &mut Vec::new()).unwrap();
    store.apply(tx).unwrap();
}

/// Every three messages are a thread.
fn message() -> NewMessage {
    static MADE: AtomicU64 = AtomicU64::new(0);
    let links = vec![MADE.fetch_add(1, Ordering::Relaxed) / 3].into();
    NewMessage {
        flags: Flags::default(),
        internal_date_ms: None,
        size: 4096,
        blob: BlobHash([9; 32]),
        links,
        has_files: None,
    }
}

/// Mean microseconds of a round.
fn mean_us(mut round: impl FnMut(u32)) -> u128 {
    let start = Instant::now();
    (0..ROUNDS).for_each(&mut round);
    start.elapsed().as_micros() / u128::from(ROUNDS)
}

fn open(store: &Store, maps: &UidMaps, at: MailboxRef) -> u32 {
    let view = store.view();
    let row = read::mailbox(&view, at).unwrap().unwrap();
    let uids = maps.read(&view, at, &row).unwrap();
    uids.len()
}

fn newest_threads(store: &Store, at: MailboxRef) {
    let view = AccountView::new(store.view(), AT).unwrap().unwrap();
    let mut emails = view.received(&[at.mailbox], i64::MIN..i64::MAX, Direction::Backward).unwrap();
    let mut threads = BTreeSet::new();
    while threads.len() < 50 {
        threads.insert(emails.next().unwrap().unwrap().thread);
    }
}

#[test]
#[ignore = "a measurement"]
fn costs_by_size() {
    let dir = tempfile::tempdir().unwrap();
    let store = Store::open(dir.path(), Settings::default()).unwrap();
    let inbox = AT.mailbox(MailboxId(1));
    let mut size = 0;
    let mut deliveries = 0;
    println!(
        "messages | deliver | open cold | open after delivery | last 50 | changed since last | 50 threads (µs)"
    );
    for wanted in [1_000, 10_000, 100_000, 1_000_000] {
        while size < wanted {
            let messages =
                (0..COMMAND_MESSAGES_MAX.min(wanted - size)).map(|_| message()).collect::<Vec<_>>();
            size += messages.len();
            run(&store, Action::Append { mailbox: inbox.mailbox, messages, quota: None });
        }
        let mut deliver = |_| {
            deliveries += 1;
            let id = DeliveryId { message: [1; 16], recipient: deliveries };
            run(&store, Action::Deliver { id, target: Target::Inbox, message: message(), quota: None });
        };
        let delivering = mean_us(&mut deliver);
        let cold = mean_us(|_| assert!(open(&store, &UidMaps::default(), inbox) > 0));
        let maps = UidMaps::default();
        open(&store, &maps, inbox);
        let after = mean_us(|round| {
            deliver(round);
            open(&store, &maps, inbox);
        });
        let exists = open(&store, &maps, inbox);
        let last = mean_us(|_| {
            let range = Uid::new(exists - 49).unwrap()..=Uid::MAX;
            assert_eq!(read::messages(&store, inbox, range).unwrap().count(), 50);
        });
        let row = read::mailbox(&store, inbox).unwrap().unwrap();
        let all = maps.read(&store, inbox, &row).unwrap();
        let since = ModSeq(row.highest_modseq.0 - 1);
        let changed =
            mean_us(|_| assert_eq!(read::changed_since(&store, inbox, &all, since).unwrap().len(), 1));
        let threads = mean_us(|_| newest_threads(&store, inbox));
        println!(
            "{exists:8} | {delivering:7} | {cold:9} | {:19} | {last:7} | {changed:18} | {threads:7}",
            after.saturating_sub(delivering)
        );
    }
}
