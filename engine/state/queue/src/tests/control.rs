//! Tests of lanes, holds, routes, transcripts and batches.

use super::*;

const ID: EntryId = EntryId([1; 16]);

/// A store with one entry for `a@one.example` and `b@two.example`, queued at time 1000.
fn queued(folder: &std::path::Path) -> Store {
    let store = store(folder);
    let entry = entry(vec![recipient("a@one.example"), recipient("b@two.example")]);
    run(&store, 1000, &Command::Enqueue { id: ID, entry: Box::new(entry) });
    store
}

fn stored(store: &Store) -> Entry {
    read::entry(store, SHARD, ID).unwrap().unwrap()
}

/// Describes the index: the destination and the earliest due time of each lane.
fn lanes(store: &Store) -> Vec<String> {
    checked(store);
    let mut found = Vec::new();
    let mut after = None;
    while let Some((lane, first)) = read::next_lane(store, SHARD, after.as_ref()).unwrap() {
        assert_eq!(read::lane(store, SHARD, &lane, (0, EntryId([0; 16])), 1).unwrap(), [first]);
        found.push(match &lane.destination {
            Destination::Local => format!("local {}", first.0),
            Destination::Remote { domain, via: None } => format!("{domain} {}", first.0),
            Destination::Remote { domain, via: Some(via) } => format!("{domain} {via} {}", first.0),
        });
        after = Some(lane);
    }
    found
}

fn recorded(index: u32, state: State) -> Command {
    attempted(1, 1, 9000, vec![result(index, state)]).under_lease(None, false)
}

#[test]
fn each_destination_has_its_own_schedule() {
    let folder = tempfile::tempdir().unwrap();
    let store = queued(folder.path());
    run(&store, 1100, &recorded(0, State::Pending));
    assert_eq!(lanes(&store), ["one.example 9000", "two.example 1000"]);
    assert_eq!((stored(&store).retry(0).attempts, stored(&store).retry(1).attempts), (1, 0));
    run(&store, 1200, &recorded(1, State::Relayed));
    assert_eq!((lanes(&store), stored(&store).next_ms), (vec!["one.example 9000".to_owned()], 9000));
}

#[test]
fn held_entry_is_in_no_lane_and_does_not_age() {
    let folder = tempfile::tempdir().unwrap();
    let store = queued(folder.path());
    run(&store, 2000, &Command::Hold { id: ID, reason: "first\r\nline".into() });
    run(&store, 3000, &Command::Hold { id: ID, reason: "second".into() });
    run(&store, 3000, &Command::RetryNow { id: ID });
    assert_eq!(stored(&store).control.hold, Some(Hold { reason: "first  line".into(), since_ms: 2000 }));
    assert_eq!((lanes(&store).len(), read::counters(&store, SHARD).unwrap().held), (0, 1));
    for _ in 0..2 {
        run(&store, 7000, &Command::Unhold { id: ID });
    }
    assert_eq!(lanes(&store), ["one.example 0", "two.example 0"]);
    assert_eq!((stored(&store).start_ms(), read::counters(&store, SHARD).unwrap().held), (6000, 0));
}

#[test]
fn reroute_and_cancel_can_be_limited_to_a_domain() {
    let folder = tempfile::tempdir().unwrap();
    let store = queued(folder.path());
    let domain = Some(address("b@two.example").domain);
    run(&store, 2000, &Command::Reroute { id: ID, domain: domain.clone(), host: Some("h:26".into()) });
    assert_eq!(lanes(&store), ["one.example 1000", "two.example h:26 0"]);
    run(&store, 2000, &Command::Cancel { id: ID, domain, bounce: true, reason: "closed".into() });
    assert_eq!(lanes(&store), ["local 0", "one.example 1000"]);
    assert_eq!(stored(&store).recipients[1].last.as_ref().unwrap().to_string(), "550 5.0.0 closed");
}

#[test]
fn later_failures_do_not_change_a_pending_dsn() {
    let folder = tempfile::tempdir().unwrap();
    let store = queued(folder.path());
    run(&store, 1100, &recorded(1, State::Failed));
    run(&store, 1200, &recorded(0, State::Failed));
    assert_eq!(stored(&store).next_dsn(DsnKind::Failure), [1]);
    run(&store, 1300, &Command::DsnSent { id: ID, kind: DsnKind::Failure, indexes: vec![1] });
    assert_eq!(stored(&store).next_dsn(DsnKind::Failure), [0]);
}

#[test]
fn transcripts_are_replaced_and_leave_with_the_entry() {
    let folder = tempfile::tempdir().unwrap();
    let store = queued(folder.path());
    for text in ["old", "new"] {
        run(
            &store,
            1100,
            &Command::Transcribe { id: ID, destination: "one.example".into(), text: text.into() },
        );
    }
    let want = Transcript { destination: "one.example".into(), time_ms: 1100, text: "new".into() };
    assert_eq!(read::transcripts(&store, SHARD, ID).unwrap(), [want]);
    run(&store, 1200, &Command::Remove { id: ID, bounce: false });
    assert_eq!(checked(&store), 0);
}

#[test]
fn batch_reports_each_change() {
    let folder = tempfile::tempdir().unwrap();
    let store = queued(folder.path());
    let nested = Command::Batch(vec![Command::Remove { id: ID, bounce: false }.encode()]);
    let commands =
        [nested, recorded(0, State::Relayed), recorded(1, State::Passed), Command::Unhold { id: ID }];
    let mut tx = store.transaction();
    let mut changes = Vec::new();
    let context = Context { time_ms: 2000, index: 1, ordinal: 0, seed: [0; 16], time_in_doubt: false };
    let batch = Command::batches(commands).remove(0).encode();
    let response = apply(SHARD, &context, &batch, &[], &mut tx, &mut changes).unwrap();
    assert_eq!(Response::decode(&response).unwrap(), Response::Counted(2));
    let seen: Vec<_> = changes.iter().map(|one| (one.cause, one.recipients.clone(), one.removed)).collect();
    assert_eq!(seen, [(Cause::Attempted, vec![0], false), (Cause::Attempted, vec![1], true)]);
    let many = Command::batches((0..5000).map(|_| Command::RetryNow { id: ID }));
    assert!(many.len() < 10 && many.iter().all(|batch| batch.encode().len() < 16 * 1024));
}

#[test]
fn selection_filters_and_pages() {
    let folder = tempfile::tempdir().unwrap();
    let store = queued(folder.path());
    for id in 2..7 {
        run(&store, 1000, &enqueue(id, 1));
    }
    run(&store, 1000, &Command::Hold { id: EntryId([3; 16]), reason: String::new() });
    let count = |filter: Filter| {
        let mut count = 0;
        let mut after = None;
        for _ in 0..9 {
            let page = select(&store, SHARD, &filter, after, 2).unwrap();
            count += page.entries.len();
            after = page.next;
            if after.is_none() {
                break;
            }
        }
        count
    };
    let from = |text: &str| count(Filter { sender: Some(text.into()), ..Filter::default() });
    let to = |text: &str| count(Filter { destination: Some(text.into()), ..Filter::default() });
    assert_eq!(["Sender@Example.org", "example.org", "<>", "x@example.org", "?"].map(from), [6, 6, 0, 0, 0]);
    assert_eq!(["TWO.example", "r0@example.net", "example"].map(to), [1, 5, 0]);
    assert_eq!(count(Filter { held: Some(true), ..Filter::default() }), 1);
    assert_eq!(count(Filter { search: "B@tw".into(), ..Filter::default() }), 1);
    assert_eq!(count(Filter { account: Some(estafette_types::AccountId(1)), ..Filter::default() }), 0);
}

#[test]
fn cancelling_the_forwards_of_an_account_spares_the_other_recipients() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let account = estafette_types::AccountId(7);
    let mut entry = entry(vec![recipient("a@one.example"), recipient("b@two.example")]);
    entry.control.forwarders.insert(0, crate::Forwarders { accounts: vec![account], ..Default::default() });
    run(&store, 1000, &Command::Enqueue { id: ID, entry: Box::new(entry) });
    run(&store, 1100, &Command::CancelForwards { id: ID, account });
    assert_eq!(stored(&store).owing(DsnKind::Failure), [0]);
    assert!(stored(&store).recipients[1].is_pending());
}

#[test]
fn the_totals_of_a_journal_follow_its_reports() {
    let folder = tempfile::tempdir().unwrap();
    let store = store(folder.path());
    let mut report = entry(vec![recipient("archive@one.example")]);
    report.control.journal = Some(JournalReport { domain: 7, scope: estafette_model::JournalScope::Domain });
    let totals = |time_ms, command: Command| {
        run(&store, time_ms, &command);
        checked(&store);
        let found = journal_backlogs(&store, SHARD).unwrap().pop();
        found.map(|(domain, totals)| (domain.0, totals.reports, totals.delayed, totals.last_attempt_ms))
    };
    let other = EntryId([2; 16]);
    let add = |id| Command::Enqueue { id, entry: Box::new(report.clone()) };
    assert_eq!(totals(1000, add(ID)), Some((7, 1, 0, None)));
    assert_eq!(totals(1000, add(other)), Some((7, 2, 0, None)));
    assert_eq!(totals(1100, recorded(0, State::Pending)), Some((7, 2, 1, Some(1100))));
    assert_eq!(totals(1200, recorded(0, State::Relayed)), Some((7, 1, 0, None)));
    assert_eq!(totals(1300, Command::Hold { id: other, reason: "why".into() }), Some((7, 1, 1, None)));
    assert_eq!(totals(1400, Command::Remove { id: other, bounce: false }), None);
}
