//! Tests of the votes, of their weights, and of the table of linked domains.

use super::*;
use crate::state::{Audience, Reputation};

const SHOP: Option<Key> = Some(Key(1));
const OTHER_SHOP: Option<Key> = Some(Key(2));
const NEW_SHOP: Option<Key> = Some(Key(3));

/// A spam report. The hundreds of the account are its customer.
fn vote(account: u64, sender: Option<Key>) -> Vote {
    let opinion = Opinion {
        account,
        customer: account / 100,
        is_confined: true,
        is_spam: true,
        sender,
        author: sender,
        is_sender_established: false,
    };
    Vote { number: account, time_ms: 0, opinion, text: Some(TextHash([1; 32])) }
}

fn ham(account: u64) -> Vote {
    let spam = vote(account, None);
    Vote { opinion: Opinion { is_spam: false, ..spam.opinion }, ..spam }
}

fn found(subject: Subject, likeness: Likeness, votes: &[Vote]) -> Found {
    Found { subject, votes: votes.iter().map(|vote| (*vote, likeness)).collect() }
}

fn text(likeness: Likeness, votes: &[Vote]) -> Recalled {
    let found = vec![found(Subject::Text, likeness, votes)];
    Recalled { found, sender: NEW_SHOP, author: NEW_SHOP, ..Recalled::default() }
}

/// Returns the score for an account.
fn score(recalled: &Recalled, account: u64) -> Option<f64> {
    recalled.score(Audience::Customer(account / 100), Some(account)).map(|(score, _)| score)
}

#[test]
fn a_report_acts_for_its_author_then_for_the_customer_then_for_all() {
    let scores =
        |votes: &[Vote]| [1, 9, 900].map(|account| score(&text(Likeness::NearIdentical, votes), account));
    assert_eq!(scores(&[vote(1, SHOP), vote(1, SHOP)]), [Some(12.0), None, None]);
    assert_eq!(scores(&[vote(1, SHOP), vote(2, SHOP)]), [Some(12.0), Some(12.0), None]);
    assert_eq!(scores(&[vote(1, SHOP), vote(101, SHOP)]), [Some(12.0); 3]);
    assert_eq!(scores(&[vote(1, SHOP), vote(101, SHOP), ham(2)]), [Some(12.0), None, Some(12.0)]);
    assert_eq!(scores(&[vote(2, SHOP), vote(3, SHOP), vote(4, SHOP), ham(1)]), [None, Some(12.0), None]);
}

#[test]
fn a_template_of_one_sender_does_not_decide() {
    assert_eq!(score(&text(Likeness::Similar, &[vote(1, SHOP), vote(2, SHOP)]), 9), Some(3.5));
    assert_eq!(score(&text(Likeness::Similar, &[vote(1, SHOP), vote(2, OTHER_SHOP)]), 9), Some(12.0));
    assert_eq!(score(&text(Likeness::Similar, &[vote(1, None), vote(2, None)]), 9), Some(12.0));
}

#[test]
fn the_template_of_many_shops_and_the_text_of_a_bounce_do_not_decide() {
    let votes = [vote(1, SHOP), vote(2, OTHER_SHOP)];
    let of = |wording, likeness| score(&Recalled { wording, ..text(likeness, &votes) }, 9);
    assert_eq!(of(Wording::Template, Likeness::Similar), Some(3.5));
    assert_eq!(of(Wording::Template, Likeness::NearIdentical), Some(12.0));
    assert_eq!(of(Wording::Bounce, Likeness::NearIdentical), Some(3.5));
}

#[test]
fn established_senders_neither_suffer_from_a_text_nor_spoil_it() {
    let mut votes = [vote(1, SHOP), vote(2, OTHER_SHOP)];
    let good = Reputation { ham: 1000, is_established: true, ..Reputation::default() };
    assert_eq!(score(&Recalled { reputation: Some(good), ..text(Likeness::NearIdentical, &votes) }, 1), None);
    votes.iter_mut().for_each(|vote| vote.opinion.is_sender_established = true);
    assert_eq!(score(&text(Likeness::NearIdentical, &votes), 9), None);
}

#[test]
fn links_decide_only_together_with_the_sender() {
    let votes: Vec<Vote> = (1..9).map(|account| vote(account, NEW_SHOP)).collect();
    let named = |subject| found(subject, Likeness::NearIdentical, &votes);
    let links = ["a.example", "b.example"].map(|name| named(Subject::Link(name.to_owned())));
    let mut recalled = Recalled { found: links.into(), sender: NEW_SHOP, ..Recalled::default() };
    assert_eq!(score(&recalled, 9), Some(6.0));
    recalled.found.push(named(Subject::Sender("c.example".to_owned())));
    assert_eq!(score(&recalled, 9), Some(12.0));
    recalled.reputation = Some(Reputation { ham: 1000, complaints: 8, ..Reputation::default() });
    assert_eq!(score(&recalled, 9), None, "the rate of complaints is normal");
    for (reported_campaigns, expected) in [(1, None), (2, Some(12.0))] {
        recalled.reputation =
            Some(Reputation { ham: 80, complaints: 8, reported_campaigns, ..Reputation::default() });
        assert_eq!(score(&recalled, 9), expected);
    }
}

#[test]
fn one_customer_cannot_displace_the_vote_of_another() {
    let mut votes = Vec::new();
    [101].into_iter().chain(1..99).for_each(|account| vote(account, SHOP).cast(&mut votes));
    let accounts: Vec<u64> = votes.iter().map(|vote| vote.opinion.account).collect();
    assert_eq!(accounts, Vec::from_iter([101].into_iter().chain(84..99)));
}

#[test]
fn a_feed_gets_only_what_two_customers_share() {
    let mut personalized = [1; 32];
    personalized[0] = 2;
    let agreed = |votes: &[Vote]| {
        found(Subject::Text, Likeness::NearIdentical, votes).agreed_by_customers(&TextHash([1; 32]))
    };
    assert_eq!(agreed(&[vote(1, SHOP), vote(2, SHOP)]), None);
    let shared = agreed(&[vote(1, SHOP), Vote { text: Some(TextHash(personalized)), ..vote(101, SHOP) }]);
    assert_eq!(shared.unwrap().0[..2], [0, 1]);
}

#[test]
fn a_link_is_established_by_days_of_use_and_survives_a_flood() {
    let mut page = LinkPage::default();
    for day in 1000..1007 {
        assert!(!page.get(Key(1), day).is_established());
        assert!(page.record(Key(1), day) && !page.record(Key(1), day));
    }
    (2..100).for_each(|other| assert!(page.record(Key(other), 1008)));
    assert!(!page.record(Key(1), 1008), "an established domain is seldom written");
    assert!(page.get(Key(1), 1100).is_established() && !page.get(Key(1), 1200).is_established());
    assert!(estafette_record::encode(&page).len() < 200);
}
