//! Format fixtures of the events that cluster format 4 adds or extends, and of the rows that they produce.

use super::*;
use crate::attribution::Variant;
use crate::memory::{Change, Key, Mark, Opinion, Report};
use crate::sketch::{Sketch, TextHash};
use estafette_fixture::{self as fixture, variants};

const EVENTS: &str = "src/state/tests/fixtures/events.hex";
const ROWS: &str = "src/state/tests/fixtures/rows.hex";
const VARIANT: Variant = Variant { details: 300, may_be_transactional: true };

fn memory_changes() -> Vec<Change> {
    let opinion = Opinion {
        account: 7,
        customer: 300,
        is_confined: true,
        is_spam: true,
        sender: Some(Key(1)),
        author: Some(Key(2)),
        is_sender_established: true,
    };
    let marks = vec![Mark::Text(TextHash([9; 32])), Mark::Exact(Key(4))];
    vec![
        Change::Reported(Box::new(Report { opinion, message: Key(3), marks, is_bulk: true })),
        Change::Withdrawn { account: 7, message: Key(3), was_spam: true },
        Change::Forgotten(7),
        Change::Bulk(300),
        Change::Linked(vec![Key(5)]),
    ]
}

fn copies() -> Vec<Event> {
    let name = DomainHash::of("x.example");
    let stranger = Stranger { name, is_shared: true, variant: VARIANT, body: 70_000 };
    let kinds = [
        (CopySender::Owner, Trigger::Count),
        (CopySender::Stranger(stranger), Trigger::Strangers(VARIANT)),
        (CopySender::Other, Trigger::OriginOrStrangers(VARIANT)),
    ];
    let checksums = Checksums { exact: Checksum([1; 20]), content: None, sketch: Sketch::default() };
    let copy = |(account, (sender, trigger)): (u8, _)| CampaignCopy {
        of: CampaignRef::New(Box::new(checksums.clone())),
        accounts: vec![account.into()],
        message: [account; 16],
        is_suspect: true,
        source: None,
        movable: vec![(account.into(), trigger)],
        sender: Some(sender),
    };
    (1..).zip(kinds).map(copy).map(Event::Counted).collect()
}

fn reports(campaign: u64) -> Vec<Event> {
    let domain = || "x.example".to_owned();
    let update = |basis| DomainUpdate { domain: domain(), ham: 3, complained: None, basis: Some(basis) };
    let feedback = Feedback {
        by: Scope::Account(1),
        message: Checksum([2; 20]),
        is_spam: true,
        excerpt: Some(crate::bayes::Excerpt::default()),
        files: vec![Checksum([3; 20])],
        campaigns: vec![campaign],
        customer: 300,
        confined_to: Some(300),
    };
    let complaint =
        Complaint { account: 2, domain: domain(), campaigns: vec![campaign], confined_to: Some(300) };
    vec![
        Event::Domain(update(Basis::Author)),
        Event::Domain(update(Basis::Unauthenticated)),
        Event::Domain(update(Basis::Imported(300))),
        Event::Reported(Box::new(feedback)),
        Event::Complained(complaint),
        Event::ForgetSender("y.example".to_owned()),
    ]
}

#[test]
fn events_keep_their_format() {
    assert_eq!(memory_changes().len(), variants::<Change>(), "a change has no line");
    let changes = memory_changes().into_iter().map(Event::Memory).collect();
    let events = [copies(), reports(300), changes].concat();
    fixture::check(EVENTS, events.iter().map(|event| fixture::record(event, event)));
}

/// Replaying a log must produce the same rows in every version.
#[test]
fn events_lead_to_the_same_rows() {
    let mut bench = Bench::default();
    bench.apply(copies());
    let checksums = Checksums { exact: Checksum([1; 20]), content: None, sketch: Sketch::default() };
    let found = bench.state.campaigns().find(&checksums, &[1], Audience::Everybody, NOW, &Limits::default());
    bench.apply(reports(found.unwrap().0));
    fixture::check(ROWS, bench.rows.0.iter().map(|(key, value)| fixture::row(key, value)));
    bench.again();
}
