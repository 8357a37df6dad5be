//! Tests of the evidence that triggers clawback, and of the reputation of domains.

use super::*;

fn counted(account: u8, source: Option<&str>, trigger: Trigger) -> Event {
    Event::Counted(CampaignCopy {
        of: CampaignRef::New(Box::new(Checksums::of(&Message::read(PITCH.as_bytes(), true)))),
        accounts: vec![account.into()],
        message: [account; 16],
        is_suspect: false,
        source: source.map(|source| source.parse().unwrap()),
        movable: vec![(account.into(), trigger)],
        sender: None,
    })
}

/// Delivers an unauthenticated copy from each client, and returns the number of copies to move.
fn moved_after(clients: impl IntoIterator<Item = String>) -> usize {
    let mut bench = Bench::default();
    for (account, client) in (1..).zip(clients) {
        bench.apply(vec![counted(account, Some(&client), Trigger::Origin)]);
        bench.state = bench.again();
    }
    accounts_to_move(&bench).len()
}

#[test]
fn only_copies_from_many_unrelated_networks_are_distributed() {
    assert_eq!(moved_after((1..=5).map(|n| format!("10.{n}.0.1"))), 5);
    assert_eq!(moved_after((1..=5).map(|n| format!("fd00:{n}::"))), 5);
    assert_eq!(moved_after((1..=40).map(|n| format!("10.{}.0.1", n % 4))), 0);
    assert_eq!(moved_after((1..=40).map(|n| format!("10.0.{n}.1"))), 0, "the pool of one provider");
    assert_eq!(moved_after((1..=40).map(|n| format!("fd00:0:{n}::"))), 0);
    let forwarders = (1..=6).map(|n| format!("10.{n}.0.1"));
    assert_eq!(moved_after((1..=30).map(|n| format!("10.0.0.{n}")).chain(forwarders)), 0);
}

#[test]
fn a_spamtrap_hit_moves_the_unauthenticated_copies_of_its_client() {
    let hit = |client: &str| Event::SpamtrapHit(client.parse().unwrap());
    let copies = || (1..=5).map(|account| counted(account, Some("192.0.2.1"), Trigger::Origin));
    let mut bench = Bench::default();
    bench.apply(copies().chain([counted(6, None, Trigger::Complaints), hit("192.0.2.2")]).collect());
    assert!(accounts_to_move(&bench).is_empty());
    bench.state = bench.again();
    bench.apply(vec![hit("192.0.2.1")]);
    assert_eq!(accounts_to_move(&bench), [1, 2, 3, 4, 5]);

    let mut bench = Bench::default();
    bench.apply([hit("192.0.2.1")].into_iter().chain(copies()).collect());
    assert_eq!(accounts_to_move(&bench), [1, 2, 3, 4, 5], "the hit came first");
}

#[test]
fn strangers_with_one_text_have_their_copies_moved_and_no_others() {
    let variant = crate::attribution::Variant::default();
    let of_stranger = |account: u8| {
        let Event::Counted(copy) = counted(account, None, Trigger::Strangers(variant)) else { panic!() };
        let name = DomainHash::of(&format!("{}.example", account / 2));
        let sender = CopySender::Stranger(Stranger { name, is_shared: false, variant, body: 0 });
        Event::Counted(CampaignCopy { sender: Some(sender), ..copy })
    };
    let mut bench = Bench::default();
    bench.apply((0..6).map(of_stranger).chain([counted(9, None, Trigger::Complaints)]).collect());
    assert!(accounts_to_move(&bench).is_empty());
    bench.state = bench.again();
    bench.apply(vec![of_stranger(6)]);
    assert_eq!(accounts_to_move(&bench), [0, 1, 2, 3, 4, 5, 6]);
}

#[test]
fn a_strict_minority_has_its_copies_moved_by_the_count() {
    let mut bench = Bench::default();
    let trigger = |account| if account == 2 { Trigger::Count } else { Trigger::Origin };
    bench.apply((1..=5).map(|account| counted(account, Some("192.0.2.1"), trigger(account))).collect());
    assert_eq!(accounts_to_move(&bench), [2]);
    assert!(campaign_of(&bench.state, PITCH).is_some_and(|(_, bulk)| !bulk.is_spam_campaign));
}

fn complain(bench: &mut Bench, accounts: Range<u64>, domain: &str, campaign: Option<u64>) {
    for account in accounts {
        let campaigns = campaign.into_iter().collect();
        let complaint =
            Event::Complained(Complaint { account, domain: domain.to_owned(), campaigns, confined_to: None });
        bench.apply(vec![complaint, mark_of(account, true, campaign, None)]);
    }
}

#[test]
fn complaints_about_an_imitation_spare_a_reputable_domain() {
    let mut bench = Bench::default();
    let genuine = Trigger::ComplaintsAbout(DomainHash::of("bank.example"));
    let trigger = |account| if account <= 4 { Trigger::Complaints } else { genuine };
    bench.apply((1..=9).map(|account| counted(account, None, trigger(account))).collect());
    let campaign = campaign_of(&bench.state, PITCH).map(|(campaign, _)| campaign);
    complain(&mut bench, 1..4, "imitation.example", campaign);
    assert_eq!(accounts_to_move(&bench), [1, 2, 3, 4]);
    complain(&mut bench, 5..9, "bank.example", campaign);
    assert_eq!(accounts_to_move(&bench), [1, 2, 3, 4, 5, 6, 7, 8, 9]);
}

#[test]
fn complaints_about_an_endless_campaign_lapse() {
    let mut bench = Bench::default();
    bench.apply((1..=9).map(|account| counted(account, None, Trigger::Complaints)).collect());
    let campaign = campaign_of(&bench.state, PITCH).map(|(campaign, _)| campaign);
    complain(&mut bench, 1..4, "shop.example", campaign);
    for (hours, is_complained_of) in [(20, true), (30, false)] {
        bench.time_ms = hours * DAY_MS / 24;
        bench.apply(vec![counted(1, None, Trigger::Complaints)]);
        assert_eq!(campaign_of(&bench.again(), PITCH).unwrap().1.is_complained_of, is_complained_of);
    }
}

fn ham(ham: u32) -> Vec<Event> {
    vec![Event::Domain(DomainUpdate {
        domain: "shop.example".to_owned(),
        ham,
        complained: None,
        basis: None,
    })]
}

fn reputation(bench: &Bench, days: u64) -> Reputation {
    bench.again().reputation("shop.example", Audience::Everybody, NOW + days * DAY_MS).unwrap()
}

#[test]
fn a_good_reputation_takes_days() {
    let mut bench = Bench::default();
    bench.apply(ham(19));
    bench.time_ms = 10 * DAY_MS;
    assert!(!reputation(&bench, 10).is_good());
    bench.apply(ham(10_000));
    assert_eq!([10, 12, 13].map(|days| reputation(&bench, days).is_good()), [false, false, true]);
}

#[test]
fn complaints_count_against_campaigns_before_their_sender() {
    let mut bench = Bench::default();
    bench.apply(ham(60));
    complain(&mut bench, 1..4, "shop.example", Some(1));
    assert!(!reputation(&bench, 0).is_bad());
    complain(&mut bench, 4..11, "shop.example", Some(1));
    complain(&mut bench, 11..12, "shop.example", Some(2));
    assert!(reputation(&bench, 0).is_bad() && !reputation(&bench, 0).is_bad_across_campaigns());
    complain(&mut bench, 12..13, "shop.example", Some(3));
    assert!(reputation(&bench, 0).is_bad_across_campaigns());
    bench.apply(vec![Event::ComplaintWithdrawn(12, "shop.example".to_owned())]);
    assert!(!reputation(&bench, 0).is_bad_across_campaigns());
}
