//! Format fixtures of commands and responses, and of the rows that the commands produce. Logs and
//! disks hold these bytes, so they must remain readable.

use super::*;
use estafette_fixture::{self as fixture, variants};
use std::collections::HashSet;
use std::mem::discriminant;

const COMMANDS: &str = "src/fixtures/commands.hex";
const RESPONSES: &str = "src/fixtures/responses.hex";
const ROWS: &str = "src/fixtures/rows.hex";
const CHARGED_ROWS: &str = "src/fixtures/charged_rows.hex";
const JOURNAL_ROWS: &str = "src/fixtures/journal_rows.hex";

const STATES: [State; 6] =
    [State::Pending, State::Delivered, State::Relayed, State::Passed, State::Failed, State::Expired];
const KINDS: [DsnKind; 3] = [DsnKind::Failure, DsnKind::Delay, DsnKind::Success];

/// An entry with every field set, a recipient in every state, and every kind of DSN pending.
fn full() -> Entry {
    let last = LastReply {
        server: "mx.example.net".into(),
        code: 451,
        status: Some(EnhancedStatus::new(4, 2, 1)),
        text: "later".into(),
    };
    let mut recipients: Vec<Recipient> = STATES
        .iter()
        .map(|state| Recipient { state: *state, ..recipient(&format!("{state:?}@example.net")) })
        .collect();
    recipients[0].local = Some(estafette_types::AccountId(300));
    recipients[1].notify = Some(DsnNotify::Never);
    recipients[2].notify = Some(DsnNotify::On { success: true, failure: false, delay: true });
    recipients[3].original = Some(("utf-8".into(), "zo\u{eb}@example.net".into()));
    recipients[4].forwarded = true;
    recipients[4].last = Some(last);
    recipients[4].last_ms = 70_000;
    recipients.iter_mut().skip(3).zip(KINDS).for_each(|(recipient, kind)| recipient.owed = Some(kind));
    Entry {
        message: *b"0123456789abcdef",
        body_type: BodyType::EightBitMime,
        smtputf8: true,
        require_tls: true,
        dsn_return: Some(DsnReturn::Headers),
        dsn_envelope_id: Some("e".into()),
        submitter: Some(estafette_types::AccountId(300)),
        size: 300,
        local_actions: [(0, crate::LocalAction::Wait(crate::WaitingCopy::default()))].into(),
        attempts: 3,
        next_ms: 4000,
        delay_dsn_sent: true,
        ..entry(recipients)
    }
}

fn script() -> Vec<Command> {
    let first = EntryId([1; 16]);
    let second = EntryId([2; 16]);
    let bounce = Entry {
        reverse_path: ReversePath::Null,
        body_type: BodyType::BinaryMime,
        dsn_return: Some(DsnReturn::Full),
        ..entry(vec![recipient("a@example.net"), recipient("b@example.net")])
    };
    let later = LastReply { status: None, ..LastReply::own(450, (4, 0, 0), "later") };
    let replies = vec![LastReply::own(250, (2, 0, 0), "taken"), later];
    let results = vec![
        AttemptResult { index: 0, state: State::Relayed, reply: 0 },
        AttemptResult { index: 1, state: State::Pending, reply: 1 },
    ];
    let fifth = EntryId([5; 16]);
    let domain = address("a@example.com").domain;
    let mut held = entry(vec![recipient("a@example.net"), recipient("b@example.com")]);
    held.control.hold = Some(Hold { reason: "new".into(), since_ms: 0 });
    held.control.generated = true;
    let account = estafette_types::AccountId(258);
    let last = crate::Forwarder { account: Some(account), domain: Some(estafette_types::DomainId(3)) };
    held.control.author = Some(account);
    held.control
        .forwarders
        .insert(1, crate::Forwarders { accounts: vec![account], last, ..Default::default() });
    vec![
        Command::Enqueue { id: first, entry: Box::new(full()) },
        Command::Enqueue { id: second, entry: Box::new(bounce) },
        Command::DsnSent { id: first, kind: DsnKind::Failure, indexes: vec![3, 300] },
        Command::DsnSent { id: first, kind: DsnKind::Delay, indexes: vec![4] },
        Command::Attempted {
            id: second,
            attempt: 1,
            next_ms: 900_000,
            replies,
            results,
            token: None,
            ends: false,
        },
        enqueue(3, 1),
        Command::Remove { id: EntryId([3; 16]), bounce: false },
        enqueue(4, 1),
        Command::Remove { id: EntryId([4; 16]), bounce: true },
        Command::RetryNow { id: second },
        attempted(2, 2, 1_000_000, vec![result(1, State::Pending), result(300, State::Failed)]),
        Command::Lease { node: 300, token: 400, entries: vec![(second, None), (first, Some(500))] },
        attempted(2, 3, 2_000_000, vec![result(1, State::Pending)]).under_lease(Some(401), true),
        Command::Release { entries: vec![(first, 500)] },
        Command::Enqueue { id: fifth, entry: Box::new(held) },
        Command::Unhold { id: fifth },
        Command::Reroute { id: fifth, domain: Some(domain.clone()), host: Some("h.example:26".into()) },
        attempted(5, 1, 800_000, vec![result(0, State::Pending)]).under_lease(None, true),
        Command::Erase { id: fifth, indexes: vec![300] },
        Command::Transcribe { id: fifth, destination: "example.net".into(), text: "< 450 later".into() },
        Command::Delayed { id: fifth },
        Command::Cancel { id: fifth, domain: Some(domain), bounce: true, reason: "why".into() },
        Command::CancelForwards { id: fifth, account },
        Command::Hold { id: fifth, reason: "look".into() },
        Command::Batch(vec![Command::Unhold { id: second }.encode()]),
    ]
}

#[test]
fn commands() {
    let script = script();
    let kinds: HashSet<_> = script.iter().map(discriminant).collect();
    assert_eq!(kinds.len(), variants::<Command>(), "a command has no line");
    assert_eq!((STATES.len(), KINDS.len()), (variants::<State>(), variants::<DsnKind>()));
    fixture::check(COMMANDS, script.iter().map(|command| fixture::record(command, command)));
}

/// Replaying a log must produce the same rows in every version.
#[test]
fn commands_lead_to_the_same_rows() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    for (number, command) in (0..).zip(script()) {
        let response = run(&store, 70_000 + number, &command);
        assert!(
            matches!(response, Response::Added | Response::Changed | Response::Counted(1)),
            "{response:?} to line {number}"
        );
    }
    fixture::check(ROWS, rows(&store).iter().map(|(key, value)| fixture::row(key, value)));
}

#[test]
fn a_journal_report_leads_to_the_same_rows() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let mut report = entry(vec![recipient("archive@example.net")]);
    report.control.journal = Some(JournalReport { domain: 7, scope: estafette_model::JournalScope::Domain });
    run(&store, 70_000, &Command::Enqueue { id: EntryId([1; 16]), entry: Box::new(report) });
    fixture::check(JOURNAL_ROWS, rows(&store).iter().map(|(key, value)| fixture::row(key, value)));
}

/// The domain that pays for an entry is also a part of its lane, and so of a key.
#[test]
fn a_charged_entry_leads_to_the_same_rows() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let account = estafette_types::AccountId(258);
    let mut charged = entry(vec![recipient("a@example.net")]);
    charged.control.charged_to = Some(estafette_types::DomainId(300));
    charged.control.about = Some(account);
    let forwarders = crate::Forwarders { is_ham: Some(true), list: Some(account), ..Default::default() };
    charged.control.forwarders.insert(0, forwarders);
    run(&store, 70_000, &Command::Enqueue { id: EntryId([1; 16]), entry: Box::new(charged) });
    fixture::check(CHARGED_ROWS, rows(&store).iter().map(|(key, value)| fixture::row(key, value)));
}

#[test]
fn rows_are_readable() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let mut tx = store.transaction();
    let mut kinds = BTreeSet::new();
    for (key, value) in fixture::rows(ROWS) {
        kinds.insert(key[4]);
        tx.put(Family::Queue, key, value);
    }
    store.apply(tx).unwrap();
    assert_eq!(kinds, [1, 2, 4, 5, 6, 7, 8].into());
    assert_eq!(checked(&store), 4);
    let mut expected = full();
    expected.created_ms = 70_000;
    expected.recipients[3].owed = None;
    expected.control.reporting = [4, 5].into();
    assert_eq!(read::entry(&store, SHARD, EntryId([1; 16])).unwrap(), Some(expected));
    let counters = read::counters(&store, SHARD).unwrap();
    assert_eq!((counters.entries, counters.recipients, counters.bytes), (4, 3, 330));
    let due = read::due(&store, SHARD, 70_100, 9).unwrap();
    assert_eq!(due.entries, [(0, EntryId([1; 16])), (0, EntryId([4; 16])), (0, EntryId([5; 16]))]);
    assert_eq!(due.next_ms, Some(1_000_000));
}

#[test]
fn responses() {
    let all = [
        Response::Added,
        Response::Known,
        Response::Changed,
        Response::Gone,
        Response::Refused,
        Response::Counted(300),
    ];
    assert_eq!(all.len(), variants::<Response>(), "an answer has no line");
    fixture::check(RESPONSES, all.map(|response| fixture::record(&response, &response)));
}

#[test]
fn no_command_fails_at_the_boundaries() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let script = script();
    for mut case in estafette_fixture::boundaries::cases(100) {
        let mut tx = store.transaction();
        let counters = case.vary(&read::counters(&store, SHARD).unwrap());
        tx.put(Family::Queue, crate::key::counters(SHARD), counters.encode());
        for sample in &script {
            let context = Context {
                time_ms: case.time_ms(),
                index: u64::MAX,
                ordinal: 0,
                seed: [0; 16],
                time_in_doubt: false,
            };
            let command = case.vary(sample).encode();
            apply(SHARD, &context, &command, &[BlobHash([1; 32])], &mut tx, &mut Vec::new()).unwrap();
        }
    }
}
