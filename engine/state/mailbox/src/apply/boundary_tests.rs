//! No command fails, whichever counters, sizes and dates are at the ends of their ranges.

use crate::history::Head;
use crate::key::Kind;
use crate::*;
use estafette_fixture::boundaries::{Case, cases};
use estafette_fixture::records;
use estafette_storage::{BlobHash, Family, Settings, Store, Transaction};
use estafette_types::{AccountId, MailboxId, ShardId, Uid, UidSet};

const INBOX: MailboxId = MailboxId(1);
const OTHER: MailboxId = MailboxId(2);
const AT: AccountRef = AccountRef { shard: ShardId(1), account: AccountId(7) };
/// The accounts of the fixture that are deleted or moved. The other commands all go to [`AT`].
const LEAVING: [AccountId; 2] = [AccountId(8), AccountId(9)];
const RETENTION: Retention = Retention { keep_ms: 5, max_bytes: u64::MAX, max_records: 5, legal_hold: None };

fn run(tx: &mut Transaction, time_ms: u64, command: &Command) {
    let response =
        apply(&Context { shard: AT.shard, time_ms, time_in_doubt: false }, command, tx, &mut Vec::new());
    let response = response.unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert_eq!(Response::decode(&response.encode()).unwrap(), response);
}

fn append(mailbox: MailboxId, count: usize) -> Action {
    let blob = BlobHash([9; 32]);
    let flags = SystemFlags::DELETED.into();
    let message = NewMessage {
        flags,
        internal_date_ms: Some(1),
        size: 1,
        blob,
        links: vec![1].into(),
        has_files: None,
    };
    Action::Append { mailbox, messages: vec![message; count], quota: None }
}

/// A command on all messages of a mailbox, which the fixture's small UIDs would miss.
fn on_all(case: &mut Case) -> Action {
    let (from, to) = case.pick(&[(INBOX, OTHER), (OTHER, INBOX), (INBOX, INBOX)]);
    let uids = UidSet::range(Uid::MIN, Uid::MAX);
    let flags = SystemFlags::SEEN.into();
    match case.below(6) {
        0 => Action::Copy { from, to, uids, quota: None, require_all: false },
        1 => Action::Move { from, to, uids, require_all: false },
        2 => Action::Expunge { mailbox: from, uids, only_deleted: true },
        3 => Action::Store { mailbox: from, uids, change: FlagChange::Replace, flags, unchanged_since: None },
        _ => append(to, 2),
    }
}

fn edit_inbox(tx: &mut Transaction, edit: impl FnOnce(&mut MailboxRow)) {
    let mut row = read::mailbox(&*tx, AT.mailbox(INBOX)).unwrap().unwrap();
    edit(&mut row);
    tx.put(Family::Row, AT.mailbox(INBOX).key(Kind::Mailbox, &[]), row.encode());
}

/// Gives INBOX dense or sparse UIDs, and raises the counters of the account.
fn prepare(case: &mut Case, tx: &mut Transaction) {
    run(tx, 0, &Command::new(AT.account, Action::Ensure));
    let last: u32 = case.pick(&[3, 1 << 31, u32::MAX - 5, u32::MAX - 1]);
    let gap: u32 = case.pick(&[1, 2, 1 << 30]);
    for uid in [2 * gap, gap, 0].into_iter().filter_map(|before| Uid::new(last.saturating_sub(before))) {
        edit_inbox(tx, |row| row.uid_next = uid);
        run(tx, 0, &Command::new(AT.account, append(INBOX, 1)));
    }
    edit_inbox(tx, |row| {
        case.raise(&mut row.highest_modseq.0);
        case.raise(&mut row.bytes);
        for counter in [
            &mut row.exists,
            &mut row.unseen,
            &mut row.deleted,
            &mut row.expunge_rows,
            &mut row.totals.emails,
        ] {
            case.raise_u32(counter);
        }
    });
    let mut row = read::account(&*tx, AT).unwrap().unwrap();
    let mut head = Head::default();
    for counter in [
        &mut row.bytes,
        &mut row.messages,
        &mut row.next_email.0,
        &mut row.log.last,
        &mut head.next,
        &mut head.bytes,
    ] {
        case.raise(counter);
    }
    case.raise_u32(&mut row.next_mailbox.0);
    case.raise_u32(&mut row.last_uid_validity);
    tx.put(Family::Row, AT.key(Kind::Account, &[]), row.encode());
    tx.put(Family::Row, AT.history().key(Kind::History, &[]), crate::codec::encode(&head));
}

#[test]
fn no_command_fails_at_the_boundaries() {
    let folder = tempfile::tempdir().unwrap();
    let store = Store::open(folder.path(), Settings { min_free_bytes: 0, ..Settings::default() }).unwrap();
    let mut script: Vec<Command> = records("tests/fixtures/commands.hex");
    script.extend(records::<Command>("tests/fixtures/history_commands.hex"));
    script.extend(records::<Command>("tests/fixtures/cold_commands.hex"));
    // These commands double a mailbox until it has thousands of messages.
    script.retain(|command| !matches!(&command.action, Action::Copy { from, to, .. } if from == to));
    for (start, mut case) in cases(150).enumerate() {
        let mut tx = store.transaction();
        prepare(&mut case, &mut tx);
        for sample in script.iter().cycle().skip(start % script.len()).take(12) {
            let account = if LEAVING.contains(&sample.account) { sample.account } else { AT.account };
            let extra = (case.below(2) == 0).then(|| on_all(&mut case));
            for action in [&sample.action].into_iter().chain(&extra) {
                let retention = Some(case.vary(&RETENTION));
                let request = sample.request;
                let command = Command { retention, request, ..Command::new(account, case.vary(action)) };
                run(&mut tx, case.time_ms(), &command);
            }
        }
        let messages = read::messages(&tx, AT.mailbox(INBOX), Uid::MIN..=Uid::MAX).unwrap();
        let stored: UidSet = messages.map(|message| message.unwrap().uid).collect();
        assert_eq!(read::uids(&tx, AT.mailbox(INBOX)).unwrap(), stored);
    }
}
