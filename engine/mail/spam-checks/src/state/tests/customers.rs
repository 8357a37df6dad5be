//! Tests that reports count beyond their customer only if another customer agrees.

use super::*;

const OWN: Audience = Audience::Customer(1);
const OTHER: Audience = Audience::Customer(2);

fn confined(mark: Event, customer: u64) -> Event {
    let Event::Reported(feedback) = mark else { panic!("not a report") };
    Event::Reported(Box::new(Feedback { confined_to: Some(customer), ..*feedback }))
}

fn bulk(state: &FilterState, audience: Audience) -> crate::evidence::Bulk {
    let checksums = Checksums::of(&Message::read(PITCH.as_bytes(), true));
    state.campaigns().find(&checksums, &[], audience, NOW, &Limits::default()).unwrap().1
}

/// Delivers seven copies that only complaints move, and returns their campaign.
fn deliver(bench: &mut Bench) -> u64 {
    bench.apply((1..=7).map(|account| pitch(account, false, true)).collect());
    campaign_of(&bench.state, PITCH).unwrap().0
}

#[test]
fn complaints_about_a_campaign_move_only_the_copies_of_their_customer() {
    let mut bench = Bench::default();
    let campaign = deliver(&mut bench);
    bench.apply((1..=3).map(|by| confined(mark_of(by, true, Some(campaign), None), 1)).collect());
    let limits = Limits { bulk_recipients: 5, ..Limits::default() };
    for state in [&bench.state, &bench.again()] {
        assert!(bulk(state, OWN).is_complained_of);
        assert_eq!((bulk(state, OTHER).marks, bulk(state, OTHER).threshold), (0, 30));
        assert_eq!(state.campaigns().reported_by_one().count(), 1);
        let own = state.campaigns().own_clawback(campaign, NOW, &limits).unwrap();
        assert_eq!((own.customer, own.candidates.copies.len()), (1, 7));
    }
    assert!(accounts_to_move(&bench).is_empty());
    bench.apply(vec![Event::ClawbackDone(Clawback { campaign, copies: vec![(4, [4; 16])] })]);
    bench.apply(vec![confined(mark_of(5, true, Some(campaign), None), 3)]);
    assert!(bulk(&bench.state, OTHER).is_complained_of);
    assert_eq!(accounts_to_move(&bench), [1, 2, 3, 5, 6, 7]);
    assert_eq!(bench.state.campaigns().reported_by_one().count(), 0);
}

#[test]
fn ham_reports_exempt_a_campaign_only_for_their_customer() {
    let mut bench = Bench::default();
    let campaign = deliver(&mut bench);
    bench.apply((1..=2).map(|by| confined(mark_of(by, false, Some(campaign), None), 1)).collect());
    assert!(bulk(&bench.state, OWN).is_reported_ham && !bulk(&bench.state, OTHER).is_reported_ham);
    assert_eq!(bench.again().campaigns().exempted_customer(campaign), Some(1));
}

#[test]
fn one_customer_neither_lists_an_attachment_nor_keeps_others_from_agreeing() {
    let mut bench = Bench::default();
    let file = Checksum::of(b"a file");
    let is_listed = |bench: &Bench, audience| bench.again().is_reported_hash(&file, audience);
    bench.apply((1..=100).map(|by| confined(mark_of(by, true, None, Some(file)), 1)).collect());
    assert!(is_listed(&bench, OWN) && !is_listed(&bench, OTHER) && !is_listed(&bench, Audience::Everybody));
    bench.apply(vec![confined(mark_of(101, true, None, Some(file)), 3)]);
    assert!(is_listed(&bench, OTHER));
}

#[test]
fn a_domain_has_a_bad_reputation_only_with_the_customer_that_complains() {
    let mut bench = Bench::default();
    let domain = || "shop.example".to_owned();
    let complaint = |account, customer| {
        let confined_to = Some(customer);
        Event::Complained(Complaint { account, domain: domain(), campaigns: Vec::new(), confined_to })
    };
    let complaints =
        |bench: &Bench, audience| bench.again().reputation("shop.example", audience, NOW).unwrap().complaints;
    bench.apply((1..=4).map(|account| complaint(account, 1)).collect());
    bench.apply(vec![Event::ComplaintWithdrawn(4, domain())]);
    assert_eq!((complaints(&bench, OWN), complaints(&bench, OTHER)), (3, 0));
    bench.apply(vec![complaint(5, 3)]);
    assert_eq!((complaints(&bench, OWN), complaints(&bench, OTHER)), (4, 4));

    // The agreement ends with the last complaint of either customer.
    bench.apply(vec![Event::ComplaintWithdrawn(5, domain())]);
    assert_eq!((complaints(&bench, OWN), complaints(&bench, OTHER)), (3, 0));
    bench.apply(vec![complaint(5, 3), complaint(6, 3)]);
    bench.apply([1, 2].map(|account| Event::ComplaintWithdrawn(account, domain())).into());
    assert_eq!(complaints(&bench, OTHER), 3);
    bench.apply(vec![Event::ComplaintWithdrawn(3, domain())]);
    assert_eq!((complaints(&bench, Audience::Customer(3)), complaints(&bench, OWN)), (2, 0));
}
