//! Tests of the state machine and its queries, on the rows of a transaction.

use super::*;
use estafette_storage::{Direction, Read, Store, Transaction};
use estafette_types::{AccountId, DomainId, ShardId};
use std::net::IpAddr;

const NOW: u64 = 1_800_000_000_000;
const SHARD: ShardId = ShardId(1);
const OTHER: ShardId = ShardId(2);
const ANN: Party = Party { domain: Some(DomainId(1)), account: Some(AccountId(11)) };
const BOB: Party = Party { domain: Some(DomainId(2)), account: Some(AccountId(22)) };

struct Bench {
    tx: Transaction,
    _folder: tempfile::TempDir,
}

impl Bench {
    fn new() -> Bench {
        let folder = tempfile::tempdir().unwrap();
        let settings = estafette_storage::Settings { min_free_bytes: 0, ..Default::default() };
        Bench { tx: Store::open(folder.path(), settings).unwrap().transaction(), _folder: folder }
    }

    fn apply(&mut self, shard: ShardId, command: &Command) -> bool {
        Writer::new(shard, &mut self.tx).apply(&Command::decode(&command.encode()).unwrap()).unwrap()
    }

    fn record(&mut self, record: Record) {
        self.apply(SHARD, &Command::Record(vec![record]));
    }

    fn trace(&self, id: QueueId, viewer: &Viewer) -> Option<Trace> {
        let Answer::Records(records) = Query::Message(id).run(&self.tx, SHARD).unwrap() else { panic!() };
        Trace::assemble(records, viewer)
    }

    fn counters(&self, party: Party) -> Counters {
        let query = CountersQuery {
            parties: vec![party],
            except: Default::default(),
            address: None,
            days: 0..=u32::MAX,
            grouping: Grouping::Domain,
        };
        let Answer::Counters(sums) = Query::Counters(query).run(&self.tx, SHARD).unwrap() else { panic!() };
        sums.into_values().next().unwrap_or_default()
    }

    fn rows(&self) -> usize {
        self.tx.scan(FAMILY, shard_range(SHARD), Direction::Forward).unwrap().count()
    }
}

fn id(time_ms: u64) -> QueueId {
    QueueId::new(time_ms, [7; 10])
}

fn viewer(party: Party) -> Viewer {
    Viewer::Account(party.account.unwrap(), Vec::new(), Vec::new())
}

fn recipient(
    position: u32,
    address: &str,
    owner: Party,
    destination: Destination,
    status: Status,
) -> Recipient {
    let counter = (!matches!(destination, Destination::Remote(_))).then(|| address.to_owned());
    let address = address.to_owned();
    let event = Event::new(NOW, status, "private");
    Recipient {
        position,
        address,
        is_direct: true,
        owner,
        destination,
        counter,
        is_spam: false,
        verdict: vec![1],
        event,
    }
}

fn remote(address: &str) -> Destination {
    Destination::Remote(address.to_owned())
}

/// Ann writes to a remote address and to Bob, who discards the message and forwards it.
fn submission(time_ms: u64) -> Record {
    let message = Message {
        sender: "ann@a".to_owned(),
        submitter: Some(Submitter { party: ANN, counter: "ann@a".to_owned() }),
        subject: format!("Letter {}", time_ms - NOW),
        message_id: format!("<{time_ms}@a>"),
        size: 100,
        ..Message::default()
    };
    let recipients = vec![
        recipient(0, "far@x", ANN, remote("far@x"), Status::Queued),
        recipient(1, "bob@b", BOB, Destination::None, Status::Discarded),
        Recipient { is_direct: false, ..recipient(1, "bob@b", BOB, remote("secret@y"), Status::Queued) },
    ];
    Record { id: id(time_ms), arrival_ms: time_ms, body: Body::Arrival(Box::new(message), recipients) }
}

fn update(to: &str, status: Status, attempt: u32) -> Record {
    let event = Event { attempt, ..Event::new(NOW + u64::from(attempt) * 1000, status, "") };
    Record { id: id(NOW), arrival_ms: NOW + 5, body: Body::Updates(vec![(remote(to), event)]) }
}

/// These bytes exist in Raft logs and in stores: never change them.
#[test]
fn records_and_commands_keep_their_format() {
    let event = Event::new(3, Status::Sent, "s");
    let mut record =
        Record { id: QueueId([9; 16]), arrival_ms: 2, body: Body::Updates(vec![(remote("r"), event)]) };
    let updates = estafette_fixture::record(&record.body, &record);
    let mut to = recipient(4, "a", ANN, Destination::Mailbox(AccountId(11)), Status::Junk);
    to.event = Event::new(3, Status::Junk, "");
    record.body = Body::Arrival(Box::new(Message { node: 5, size: 6, ..Message::default() }), vec![to]);
    estafette_fixture::check("src/formats.hex", [updates, estafette_fixture::record(&record.body, &record)]);
    assert_eq!(Command::Forget(AccountId(7)).encode(), [0x82, 3, 7]);
    assert!(Command::decode(&[0x82, 23, 7]).is_err() && Command::decode(&[0x82, 3, 7, 0]).is_err());
    assert_eq!(
        key::records(SHARD, 2, record.id).build(),
        [&[0, 0, 0, 1, 1, 0, 0, 0, 2, 0][..], &[9; 16]].concat()
    );
}

#[test]
fn ids_and_cursors_round_trip() {
    let at = Position { time_ms: NOW, id: id(NOW) };
    assert_eq!((Position::parse(&at.to_string()), at.id.time_ms()), (Some(at), NOW));
    for bad in ["", "12", &format!("+{}", "1".repeat(31)), &"g".repeat(32), &"1".repeat(33)] {
        assert_eq!(QueueId::parse(bad), None);
    }
}

#[test]
fn a_repetition_is_stored_and_counted_once() {
    let mut bench = Bench::new();
    for _ in 0..2 {
        bench.record(submission(NOW));
        bench.record(update("far@x", Status::Bounced, 1));
        bench.record(update("secret@y", Status::Bounced, 1));
    }
    assert_eq!(bench.counters(ANN), Counters { sent: 2, sent_bytes: 200, bounced: 1, ..Counters::default() });
    assert_eq!(bench.counters(BOB), Counters { received: 1, received_bytes: 100, ..Counters::default() });
    let trace = bench.trace(id(NOW), &Viewer::Operator).unwrap();
    assert_eq!(trace.deliveries.iter().map(|one| one.updates.len()).collect::<Vec<_>>(), [1, 0, 1]);
}

#[test]
fn the_first_deferrals_and_the_last_are_kept() {
    let mut bench = Bench::new();
    bench.record(submission(NOW));
    (1..=100).for_each(|attempt| bench.record(update("far@x", Status::Deferred, attempt)));
    let trace = bench.trace(id(NOW), &Viewer::Operator).unwrap();
    let attempts = trace.deliveries.first().unwrap().updates.iter().map(|event| event.attempt);
    assert_eq!(attempts.collect::<Vec<_>>(), [1, 2, 3, 4, 5, 6, 7, 100]);
}

#[test]
fn viewers_see_only_their_part() {
    let mut bench = Bench::new();
    bench.record(submission(NOW));
    let ann = bench.trace(id(NOW), &viewer(ANN)).unwrap();
    let seen: Vec<_> = ann.deliveries.iter().map(|one| one.latest().status).collect();
    assert_eq!(seen, [Status::Queued, Status::Delivered]);
    for hidden in [
        Filter { text: "secret".to_owned(), ..Filter::default() },
        Filter { status: Some(Status::Discarded), ..Filter::default() },
    ] {
        assert!(!hidden.matches(&ann) && hidden.matches(&bench.trace(id(NOW), &viewer(BOB)).unwrap()));
    }
    let admin = bench.trace(id(NOW), &Viewer::Account(AccountId(5), vec![DomainId(2)], Vec::new())).unwrap();
    assert!(
        admin.message.submitter.is_none() && admin.deliveries.iter().all(|one| one.recipient.owner == BOB)
    );

    let carol = Party { domain: Some(DomainId(3)), account: Some(AccountId(33)) };
    assert_eq!(bench.trace(id(NOW), &viewer(carol)), None);
    let rejected = recipient(u32::MAX, "carol@c", carol, Destination::None, Status::Rejected);
    bench.record(Record {
        id: id(NOW),
        arrival_ms: NOW,
        body: Body::Arrival(Box::default(), vec![rejected]),
    });
    assert_eq!(bench.trace(id(NOW), &viewer(carol)).unwrap().message.subject, "");
    assert_eq!(bench.trace(id(NOW), &Viewer::Operator).unwrap().message.subject, "Letter 0");
}

#[test]
fn pages_cover_all_days_and_shards_once() {
    let mut bench = Bench::new();
    let times: Vec<u64> = (0..20).rev().map(|number| NOW + number * DAY_MS / 3).collect();
    for (number, time_ms) in times.iter().enumerate() {
        for shard in [[SHARD, SHARD], [OTHER, OTHER], [SHARD, OTHER]].get(number % 3).unwrap() {
            bench.apply(*shard, &Command::Record(vec![submission(*time_ms)]));
        }
    }
    for (limit, oldest_first) in [1, 3, 20, 21].into_iter().flat_map(|limit| [(limit, false), (limit, true)])
    {
        let scopes = vec![Scope::Account(AccountId(11)), Scope::Domain(DomainId(1))];
        let before = Position::at(u64::MAX);
        let after = oldest_first.then_some(Position::at(0));
        let mut search = Search {
            scopes,
            viewer: viewer(ANN),
            filter: Filter::default(),
            before,
            after,
            since_ms: 0,
            limit,
        };
        let mut found = Vec::new();
        for page in 1..=20 {
            let hits = [SHARD, OTHER].map(|shard| {
                match Query::Search(Box::new(search.clone())).run(&bench.tx, shard) {
                    Ok(Answer::Hits(hits)) => hits,
                    other => panic!("{other:?}"),
                }
            });
            let hits = Hits::merge(hits.into(), limit, oldest_first);
            found.extend(hits.positions.iter().map(|at| at.time_ms));
            assert_eq!(hits.next.is_some(), page * limit < 20);
            let Some(next) = hits.next else { break };
            *search.after.as_mut().unwrap_or(&mut search.before) = next;
        }
        if oldest_first {
            found.reverse();
        }
        assert_eq!(found, times);
    }
}

#[test]
fn messages_of_one_moment_share_index_rows_and_keep_their_order() {
    let mut bench = Bench::new();
    (0..16).for_each(|number| bench.record(submission(NOW + number * 7 % 16)));
    // Each message has its record, its Message-ID and two accounts. Each of the two slices has all
    // mail and two domains. Each account has its marker and a counter.
    assert_eq!(bench.rows(), 16 * 4 + 2 * 3 + 2 * 2);
    let at = |offset| Position { time_ms: NOW + offset, id: id(NOW + offset) };
    for scope in [Scope::All, Scope::Domain(DomainId(2)), Scope::Account(AccountId(22))] {
        for (after, expected) in [(Some(at(5)), vec![6, 7, 8, 9]), (None, vec![9, 8, 7, 6, 5, 4])] {
            let scopes = vec![scope];
            let viewer = Viewer::Operator;
            let filter = Filter::default();
            let search =
                Search { scopes, viewer, filter, before: at(10), after, since_ms: NOW + 4, limit: 9 };
            let Ok(Answer::Hits(hits)) = Query::Search(Box::new(search)).run(&bench.tx, SHARD) else {
                panic!()
            };
            assert_eq!(hits.positions, Vec::from_iter(expected.into_iter().map(at)));
        }
    }
}

#[test]
fn a_shard_that_stopped_early_hides_older_matches_of_others() {
    let hits = |times: &[u64], next: Option<u64>| Hits {
        positions: times.iter().copied().map(Position::at).collect(),
        next: next.map(Position::at),
    };
    assert_eq!(Hits::merge(vec![hits(&[9, 2], None), hits(&[], Some(5))], 10, false), hits(&[9], Some(5)));
    assert_eq!(Hits::merge(vec![hits(&[2, 9], None), hits(&[], Some(5))], 10, true), hits(&[2], Some(5)));
}

#[test]
fn a_deleted_account_leaves_only_what_others_own() {
    let mut bench = Bench::new();
    (0..250).for_each(|number| bench.record(submission(NOW + number)));
    bench.record(update("secret@y", Status::Sent, 1));
    let forget = |party: Party| Command::Forget(party.account.unwrap());
    assert!(bench.apply(SHARD, &forget(BOB)) && !bench.apply(SHARD, &forget(BOB)));
    assert_eq!(accounts(&bench.tx, SHARD).unwrap(), [AccountId(11)]);
    assert_eq!(bench.trace(id(NOW), &Viewer::Operator).unwrap().deliveries.len(), 1);
    assert_eq!((bench.counters(BOB), bench.counters(ANN).sent), (Counters::default(), 500));
    assert!(bench.apply(SHARD, &forget(ANN)) && !bench.apply(SHARD, &forget(ANN)));
    assert_eq!(bench.rows(), 0);
}

#[test]
fn days_expire_one_at_a_time() {
    let mut bench = Bench::new();
    (0..3).for_each(|day| bench.record(submission(NOW + day * DAY_MS)));
    let expire = |bench: &mut Bench, days: u64| {
        let due =
            |bench: &Bench| due_expiry(&bench.tx, SHARD, &Settings::default(), NOW + days * DAY_MS).unwrap();
        (0..10).map_while(|_| due(bench).map(|command| bench.apply(SHARD, &command))).count()
    };
    assert_eq!((expire(&mut bench, 30), expire(&mut bench, 32)), (0, 2));
    assert!(bench.trace(id(NOW + DAY_MS), &Viewer::Operator).is_none());
    assert!(bench.trace(id(NOW + 2 * DAY_MS), &Viewer::Operator).is_some());
    assert_eq!(bench.counters(BOB).received, 3);
    assert_eq!((expire(&mut bench, 500), bench.rows()), (4, 2));
}

#[test]
fn rejections_are_bounded_for_each_client_and_in_all() {
    let mut limit = RejectionLimit::default();
    let mut admitted =
        |client: IpAddr, now_ms| (0..50).filter(|_| limit.admit(client, 1, now_ms, 100)).count();
    let six = |last| IpAddr::from([0x2001, 0xdb8, 0, 0, 0, 0, 0, last]);
    assert_eq!((admitted(six(1), NOW), admitted(six(2), NOW)), (10, 0));
    assert_eq!((0..20).map(|last| admitted(IpAddr::from([192, 0, 2, last]), NOW)).sum::<usize>(), 90);
    assert_eq!(admitted(six(2), NOW + 3_600_000), 10);
}

#[test]
fn storage_sums_leave_out_the_excepted_accounts() {
    use estafette_types::{AccountId, DomainId};
    let mut bench = Bench::new();
    let domain = Some(DomainId(1));
    let usage =
        [(1, 10), (2, 200)].map(|(id, bytes)| (Party { domain, account: Some(AccountId(id)) }, bytes));
    for command in crate::storage_sample(&bench.tx, SHARD, 7, &usage).unwrap() {
        bench.apply(SHARD, &command);
    }
    for grouping in [Grouping::Day, Grouping::Address, Grouping::Domain] {
        let parties = vec![Party { domain, account: None }];
        let except = [AccountId(2)].into();
        let query = CountersQuery { parties, except, address: None, days: 7..=7, grouping };
        let Answer::Storage(sums) = Query::Storage(query).run(&bench.tx, SHARD).unwrap() else { panic!() };
        assert_eq!(Vec::from_iter(sums.into_values()), [10], "{grouping:?}");
    }
}

#[test]
fn no_command_fails_at_the_boundaries() {
    let script = [
        Command::Record(vec![submission(NOW), submission(NOW + 1)]),
        Command::Record(vec![update("far@x", Status::Bounced, 1)]),
        Command::Storage(7, vec![(ANN, 5), (BOB, 5)]),
        Command::ExpireRecords(7),
        Command::ExpireCounters(7),
        Command::Forget(AccountId(11)),
    ];
    let mut bench = Bench::new();
    let empty = bench.tx.savepoint();
    for mut case in estafette_fixture::boundaries::cases(100) {
        let mut first = submission(NOW + 2);
        if let Body::Arrival(message, _) = &mut first.body {
            case.raise(&mut message.size);
        }
        case.raise(&mut first.arrival_ms);
        bench.record(first);
        for sample in &script {
            bench.apply(SHARD, &case.vary(sample));
        }
        bench.counters(BOB);
        bench.tx.rollback_to(empty);
    }
}
