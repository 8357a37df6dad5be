//! Tests of the caps, of corrections, and of the independence from the order of arrival.

use super::*;
use crate::state::tests::Table;

/// The hundreds of an account's ID name its customer.
#[derive(Default)]
struct Bench {
    table: TrainingTable,
    rows: Table,
}

fn excerpt(text: &str) -> Excerpt {
    Excerpt {
        header: b"Subject: s\r\n".to_vec(),
        texts: vec![(false, text.to_owned())],
        ..Excerpt::default()
    }
}

impl Bench {
    fn report(&mut self, account: u64, text: &str, is_spam: bool) {
        let by = Scope::Account(account);
        let message = Checksum::of(text.as_bytes());
        let (files, campaigns) = Default::default();
        let report = Feedback {
            confined_to: None,
            by,
            message,
            is_spam,
            excerpt: Some(excerpt(text)),
            files,
            campaigns,
            customer: account / 100,
        };
        self.table.mark(report, &mut self.rows);
    }

    fn implicit(&mut self, account: u64, text: &str, is_sent: bool) {
        let ham = ImplicitHam {
            account,
            message: Checksum::of(text.as_bytes()),
            is_sent,
            excerpt: excerpt(text),
            customer: account / 100,
        };
        self.table.add_implicit(ham, &mut self.rows);
    }

    /// Counts the rows apart from the counter.
    fn messages(&self) -> usize {
        self.rows.0.keys().filter(|key| **key != counter_key()).count()
    }

    /// Refits the model, and checks that a node that loads the rows agrees.
    fn census(&mut self) -> Census {
        if let Some(refit) = self.table.take_refit() {
            self.table.install(refit.run());
        }
        assert_eq!(self.rows.load().training().census(), self.table.census());
        self.table.census()
    }
}

#[test]
fn one_account_supplies_25_messages_or_a_tenth() {
    let mut bench = Bench::default();
    for number in 0..300 {
        bench.report(0, &format!("spam {number}"), true);
        bench.implicit(0, &format!("kept {number}"), false);
        bench.implicit(0, &format!("sent {number}"), true);
    }
    assert_eq!(bench.census(), Census { spam: 25, ham: 25, accounts: Some((1, 1)), ..Census::default() });
    assert_eq!(bench.messages(), 2 * 300 + ACCOUNT_KEPT_MAX + ACCOUNT_SENT_MAX);
    (0..360).for_each(|number| bench.report(1 + number % 18, &format!("other {number}"), true));
    assert_eq!(bench.census().spam, 360 + 40);
}

#[test]
fn sent_mail_does_not_make_the_classifier_ready() {
    let mut bench = Bench::default();
    for number in 0..200 {
        bench.report(number % 10, &format!("spam {number}"), true);
        bench.implicit(number % 10, &format!("sent {number}"), true);
    }
    let census = bench.census();
    assert!(census.sent == 200 && census.is_usable() && !census.is_ready());
    (0..200).for_each(|number| bench.implicit(number % 10, &format!("kept {number}"), false));
    assert!(bench.census().is_ready());
}

#[test]
fn a_spam_report_overrules_implicit_ham() {
    let mut bench = Bench::default();
    (1..=3).for_each(|account| bench.implicit(account, "offer", false));
    assert!(!bench.table.is_reported(Scope::Account(1), Checksum::of(b"offer"), false));
    bench.report(1, "offer", true);
    bench.implicit(1, "offer", false);
    assert_eq!(bench.census(), Census { spam: 1, accounts: Some((1, 0)), ..Census::default() });
    bench.table.reset(Scope::Account(1), &mut bench.rows);
    assert_eq!(bench.census(), Census { ham: 1, accounts: Some((0, 2)), ..Census::default() });
}

#[test]
fn conflicting_and_capped_reports_give_one_model_in_any_order() {
    let mut reports = Vec::from_iter((0..60).map(|number| (1, format!("message {number}"), number % 3 > 0)));
    reports.extend((0..20).map(|number| (2 + number % 2, format!("message {}", number / 2), number % 5 > 1)));
    let model = |reports: &[(u64, String, bool)]| {
        let mut bench = Bench::default();
        reports.iter().for_each(|(account, text, is_spam)| bench.report(*account, text, *is_spam));
        assert!(bench.census().spam >= 25);
        bench.table.model.encode()
    };
    let forward = model(&reports);
    reports.reverse();
    assert!(model(&reports) == forward);
}

#[test]
fn a_cluster_reset_discards_a_refit_in_progress_and_keeps_personal_reports() {
    let mut bench = Bench::default();
    bench.report(1, "offer", true);
    bench.implicit(1, "letter", false);
    let refit = bench.table.take_refit().unwrap();
    bench.table.reset(Scope::Cluster, &mut bench.rows);
    bench.table.install(refit.run());
    assert_eq!((bench.table.learned(), bench.census().spam, bench.messages()), ((0, 0), 0, 1));
    assert!(bench.table.is_reported(Scope::Account(1), Checksum::of(b"offer"), true));
}

#[test]
fn a_restarted_replica_writes_the_same_rows_after_the_newest_was_deleted() {
    let run = |restarts: bool| {
        let mut bench = Bench::default();
        bench.report(1, "first", true);
        bench.report(2, "second", true);
        bench.table.reset(Scope::Account(2), &mut bench.rows);
        if restarts {
            bench.table = std::mem::take(&mut bench.rows.load().training);
        }
        bench.report(3, "third", true);
        bench.rows.0
    };
    assert_eq!(run(true), run(false));
}

#[test]
fn many_accounts_give_a_customer_neither_a_larger_share_nor_a_majority() {
    let mut bench = Bench::default();
    (0..500).for_each(|number| bench.report(number % 50, &format!("lie {number}"), true));
    (0..50).for_each(|account| bench.report(account, "receipt", true));
    (1..6).for_each(|customer| bench.report(customer * 100, "receipt", false));
    let census = bench.census();
    assert_eq!((census.spam, census.ham), (100, 1));
}

#[test]
fn a_flood_displaces_only_its_own_customer() {
    let mut shares = Shares::default();
    for (number, customer) in (0..).zip([1, 2, 2, 2]) {
        shares.insert(customer, number, number);
    }
    assert_eq!((shares.excess(4), shares.excess(3)), (None, Some(1)));
}

#[test]
fn imports_are_capped_by_account_and_customer() {
    let mut bench = Bench::default();
    for number in 0..720 {
        let account = number / 60;
        let text = format!("junk {number}");
        let message = Checksum::of(text.as_bytes());
        let excerpt = excerpt(&text);
        let sample = Imported { account, customer: 0, is_vouched: false, message, is_spam: true, excerpt };
        bench.table.add_imported(sample, &mut bench.rows);
    }
    assert_eq!((bench.messages(), bench.census().accounts), (CUSTOMER_IMPORTED_MAX, Some((10, 0))));
    assert_eq!(bench.table.import_room(100, 1, false, true), ACCOUNT_IMPORTED_MAX);
    bench.table.reset(Scope::Cluster, &mut bench.rows);
    assert!(bench.rows.0.is_empty());
}
