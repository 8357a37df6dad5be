//! Tests of periods, limits and eviction, on a real store.

use super::incoming::{Entry, NewReport, Stored};
use super::outgoing::{Batch, Counts, SITE_MAX, Subject};
use super::*;
use crate::DAY_SECONDS as DAY;
use estafette_api_types::ReportKind;
use estafette_storage::Store;

const BUDGET: u64 = 1000;

struct Bench {
    store: Store,
    /// In seconds.
    now: u64,
    _folder: tempfile::TempDir,
}

impl Bench {
    fn new() -> Bench {
        let folder = tempfile::tempdir().unwrap();
        let store = Store::open(folder.path(), estafette_storage::Settings::default()).unwrap();
        Bench { store, now: 10 * DAY + 100, _folder: folder }
    }

    fn apply(&self, command: &Command) -> Bytes {
        let context =
            Context { time_ms: self.now * 1000, index: 1, ordinal: 0, seed: [7; 16], time_in_doubt: false };
        let mut tx = self.store.transaction();
        let response = StateMachine.apply(&context, &command.encode(), &[], &mut tx).unwrap();
        self.store.apply(tx).unwrap();
        response
    }

    fn count(&self, batch: u8, day: u64, domain: &str) {
        let subject = Subject { kind: ReportKind::Dmarc, domain: domain.to_owned(), policy: String::new() };
        let site = estafette_message::registrable_domain(domain).to_owned();
        let reports = vec![Counts { subject, site, rows: vec![("row".to_owned(), 2)] }];
        self.apply(&Command::Count(Batch { id: [batch; 16], day: day * DAY, reports }));
    }

    /// Returns the bounds of each period, and the sum of its pending counts.
    fn periods(&self) -> Vec<(u64, Option<u64>, u64)> {
        let sum = |begin| {
            let pending = outgoing::pending(&self.store, begin).unwrap();
            let rows = pending.iter().flat_map(|(id, _)| outgoing::counts(&self.store, begin, id).unwrap());
            rows.map(|(_, count)| count).sum()
        };
        let periods = outgoing::periods(&self.store).unwrap();
        periods.iter().map(|period| (period.begin, period.end, sum(period.begin))).collect()
    }

    fn receive(&mut self, reporter: &str, name: &str, cost: u64) -> Stored {
        self.now += 1;
        let id = id_of(&[name.as_bytes()]);
        let entry = Entry { cost, info: name.to_owned() };
        let report = NewReport {
            domain: 1,
            id,
            reporter: reporter.to_owned(),
            budget: BUDGET,
            entry,
            content: vec![1],
        };
        decode(&self.apply(&Command::Store(report))).unwrap()
    }

    fn received(&self) -> String {
        let mut names =
            Vec::from_iter(incoming::entries(&self.store, 1).unwrap().into_iter().map(|entry| entry.info));
        names.sort();
        names.join(" ")
    }

    fn rows(&self) -> usize {
        self.store
            .scan(Family::SharedState, vec![PREFIX]..vec![PREFIX + 1], Direction::Forward)
            .unwrap()
            .count()
    }
}

#[test]
fn batches_add_up_once_and_a_closed_period_never_changes() {
    let mut bench = Bench::new();
    [1, 2, 1].into_iter().for_each(|batch| bench.count(batch, 10, "example.org"));
    bench.now = 11 * DAY + 900;
    bench.count(3, 11, "example.org");
    bench.apply(&Command::Close { until: 11 * DAY });
    // A repetition, late counts, and those of a node whose clock is ahead.
    [(2, 10), (4, 10), (5, 99)].into_iter().for_each(|(batch, day)| bench.count(batch, day, "example.org"));
    assert_eq!(bench.periods(), [(10 * DAY, Some(11 * DAY - 1), 4), (11 * DAY, None, 6)]);
}

#[test]
fn sending_early_divides_the_day_without_overlap() {
    let bench = Bench::new();
    for batch in 1..=2 {
        bench.count(batch, 10, "example.org");
        bench.apply(&Command::Close { until: u64::MAX });
    }
    bench.count(3, 10, "example.org");
    let now = bench.now;
    assert_eq!(bench.periods(), [(10 * DAY, Some(now), 2), (now + 1, Some(now + 1), 2), (now + 2, None, 2)]);
}

#[test]
fn a_period_vanishes_with_its_last_report() {
    let bench = Bench::new();
    bench.count(1, 10, "example.org");
    bench.count(2, 10, "example.net");
    bench.apply(&Command::Close { until: u64::MAX });
    for (left, (id, _)) in [1, 0].into_iter().zip(outgoing::pending(&bench.store, 10 * DAY).unwrap()) {
        bench.apply(&Command::Sent { begin: 10 * DAY, subjects: vec![id] });
        assert_eq!(bench.periods().len(), left);
    }
    assert_eq!(bench.rows(), 1);
}

#[test]
fn subdomains_of_one_owner_do_not_crowd_out_others() {
    let bench = Bench::new();
    (0..200).for_each(|number| bench.count(number, 10, &format!("{number}.flood.example")));
    bench.count(200, 10, "example.org");
    bench.count(201, 10, "0.flood.example");
    assert_eq!(bench.periods(), [(10 * DAY, None, 2 * (SITE_MAX.reports + 2))]);
}

#[test]
fn strangers_evict_only_their_own_reports() {
    let mut bench = Bench::new();
    assert_eq!(bench.receive("", "anonymous", 200), Stored::New);
    assert_eq!(bench.receive("old.example", "old1", 400), Stored::New);
    assert_eq!(bench.receive("old.example", "old1", 400), Stored::Duplicate);
    (0..50).for_each(|number| assert_eq!(bench.receive("", &format!("a{number}"), 100), Stored::New));
    assert_eq!(bench.received(), "a48 a49 old1");
    // Authenticated newcomers displace the anonymous, and then nobody.
    let results = ["n1", "n2", "n3", "n4"].map(|name| bench.receive(name, name, 200));
    assert_eq!(results, [Stored::New, Stored::New, Stored::New, Stored::NoSpace]);
    assert_eq!(bench.receive("", "late", 100), Stored::NoSpace);
    assert_eq!(bench.received(), "n1 n2 n3 old1");
    // The senior reporter displaces the newest, up to its own share.
    assert_eq!(bench.receive("old.example", "old2", 100), Stored::New);
    assert_eq!(bench.received(), "n1 n2 old1 old2");
    assert_eq!(bench.receive("old.example", "old3", 100), Stored::New);
    assert_eq!(bench.receive("old.example", "huge", 501), Stored::NoSpace);
    assert_eq!(bench.received(), "n1 n2 old2 old3");
}

#[test]
fn expiry_frees_the_budget_and_leaves_no_row() {
    let mut bench = Bench::new();
    bench.receive("a.example", "first", 500);
    bench.receive("b.example", "second", 500);
    let before_ms = bench.now * 1000;
    bench.apply(&Command::Expire { domain: 1, before_ms });
    assert_eq!(bench.receive("c.example", "third", 500), Stored::New);
    assert_eq!(bench.received(), "second third");
    assert_eq!(incoming::domains(&bench.store).unwrap(), [(1, before_ms)]);
    bench.apply(&Command::Expire { domain: 1, before_ms: u64::MAX });
    assert_eq!(bench.rows(), 0);
}

#[test]
fn commands_keep_their_encoding() {
    assert_eq!(Command::Close { until: 5 }.encode(), b"r\x82\x01\x05"[..]);
    assert_eq!(Command::Expire { domain: 2, before_ms: 3 }.encode(), b"r\x83\x05\x02\x03"[..]);
    assert_eq!(Table::Index.range(&[&[1, 255]]), b"r\x08\x01\xff".to_vec()..b"r\x08\x02".to_vec());
}

#[test]
fn no_command_fails_at_the_boundaries() {
    let bench = Bench::new();
    for mut case in estafette_fixture::boundaries::cases(100) {
        let mut tx = bench.store.transaction();
        let mut closed = 0;
        case.raise(&mut closed);
        put(&mut tx, &Table::Closed.key(&[]), &closed);
        for round in 0..4_u8 {
            let subject = Subject { kind: ReportKind::Dmarc, domain: "a".to_owned(), policy: String::new() };
            let reports =
                vec![Counts { subject, site: "a".to_owned(), rows: vec![("row".to_owned(), u64::MAX); 2] }];
            let id = [round; 16];
            let entry = Entry { cost: u64::MAX / 2, info: String::new() };
            let reporter = round.to_string();
            let content = Vec::new();
            for sample in [
                Command::Count(Batch { id, day: DAY, reports }),
                Command::Close { until: u64::MAX },
                Command::Sent { begin: closed, subjects: vec![id] },
                Command::Drop { begin: closed },
                Command::Store(NewReport {
                    domain: u64::MAX,
                    id,
                    reporter,
                    budget: u64::MAX,
                    entry,
                    content,
                }),
                Command::Expire { domain: u64::MAX, before_ms: 0 },
            ] {
                let context = Context {
                    time_ms: case.time_ms(),
                    index: 1,
                    ordinal: 0,
                    seed: [7; 16],
                    time_in_doubt: false,
                };
                StateMachine.apply(&context, &case.vary(&sample).encode(), &[], &mut tx).unwrap();
            }
        }
    }
}
