//! Tests of the state machine, including that a state reloaded from its rows behaves the same.

use super::*;
use crate::sketch::Checksums;
use estafette_message::Message;
use std::collections::BTreeMap;
use std::ops::Range;

mod bulk;
mod customers;
mod fixtures;

const NOW: u64 = 1_800_000_000_000;

#[derive(Default)]
pub(super) struct Table(pub(super) BTreeMap<Vec<u8>, Vec<u8>>);

impl Table {
    pub(super) fn load(&self) -> FilterState {
        let scan = |range: Range<Vec<u8>>, visit: &mut Visit<'_>| {
            self.0.range(range).try_for_each(|(key, value)| visit(key, value))
        };
        FilterState::load(&scan).unwrap()
    }
}

impl Rows for Table {
    fn put(&mut self, key: Vec<u8>, value: Vec<u8>) {
        self.0.insert(key, value);
    }

    fn delete(&mut self, key: Vec<u8>) {
        self.0.remove(&key);
    }

    fn delete_range(&mut self, range: Range<Vec<u8>>) {
        self.0.retain(|key, _| !range.contains(key));
    }
}

#[derive(Default)]
struct Bench {
    state: FilterState,
    rows: Table,
    time_ms: u64,
}

impl Bench {
    fn apply(&mut self, events: Vec<Event>) {
        let limits = Limits { bulk_recipients: 5, ..Limits::default() };
        let batch = Batch::decode(&Batch { limits, events }.encode());
        assert!(batch.is_ok());
        self.state.apply(
            NOW + self.time_ms,
            batch.unwrap_or(Batch { limits, events: Vec::new() }),
            &mut self.rows,
        );
        if let Some(refit) = self.state.training_mut().take_refit() {
            self.state.training_mut().install(refit.run());
        }
    }

    /// Reloads the state from its rows.
    fn again(&self) -> FilterState {
        self.rows.load()
    }
}

const PITCH: &str = "Subject: offer\r\n\r\nOur wonderful garden furniture makes every summer evening comfortable. Wooden \
    benches, folding chairs and sturdy tables leave the factory this weekend at half their former price; visit the showroom \
    before Sunday and bring friends along.\r\n";

fn copy(text: &str, account: u64, number: u8) -> Event {
    let checksums = Checksums::of(&Message::read(text.as_bytes(), true));
    Event::Counted(CampaignCopy {
        of: CampaignRef::New(Box::new(checksums)),
        accounts: vec![account],
        message: [number; 16],
        is_suspect: true,
        source: None,
        sender: None,
        movable: vec![(account, Trigger::Count)],
    })
}

/// A copy of [`PITCH`]. Only complaints move one that is not suspect.
fn pitch(account: u8, is_suspect: bool, is_movable: bool) -> Event {
    let Event::Counted(copy) = copy(PITCH, account.into(), account) else { panic!("not a copy") };
    let trigger = if is_suspect { Trigger::Count } else { Trigger::Complaints };
    let movable = Vec::from_iter(is_movable.then_some((account.into(), trigger)));
    Event::Counted(CampaignCopy { is_suspect, movable, ..copy })
}

#[test]
fn a_batch_keeps_its_format() {
    let limits = Limits {
        bulk_recipients: 1,
        bulk_window_ms: 2,
        campaigns_max: 3,
        grey_trusted_ms: 4,
        challenges_ms: 5,
    };
    let batch = Batch { limits, events: vec![Event::MailSent(ContactHash([7; 16]))] };
    let bytes = [&[2, 0x82, 0x85, 1, 2, 3, 4, 5, 0x81, 0x82, 3, 0x50][..], &[7; 16]].concat();
    assert_eq!(batch.encode(), bytes);
    assert_eq!(Batch::decode(&bytes).ok(), Some(batch));
}

#[test]
fn a_triplet_waits_and_is_trusted_then() {
    let mut bench = Bench::default();
    let client = IpAddr::from([192, 0, 2, 7]);
    let triplet = Triplet::new(client, None, "a@x.example", "b@y.example");
    assert_eq!(triplet, Triplet::new(IpAddr::from([192, 0, 2, 99]), None, "A@x.example", "b@y.example"));
    let of = |state: &FilterState, time_ms| state.grey(&triplet, NOW + time_ms, 900_000, 36 * DAY_MS);
    assert_eq!(of(&bench.state, 0), GreylistStatus::New);
    bench.apply(vec![Event::Tried(triplet), Event::Tried(triplet)]);
    for state in [&bench.state, &bench.again()] {
        assert_eq!(of(state, 60_000), GreylistStatus::Waiting { left_ms: 840_000 });
        assert_eq!(of(state, 900_000), GreylistStatus::Ready);
    }
    bench.time_ms = 900_000;
    bench.apply(vec![Event::Passed(triplet)]);
    assert_eq!(
        (of(&bench.again(), 20 * DAY_MS), of(&bench.state, 40 * DAY_MS)),
        (GreylistStatus::Trusted, GreylistStatus::New)
    );
    bench.time_ms = 40 * DAY_MS;
    bench.apply(Vec::new());
    assert_eq!((bench.state.triplets(), bench.rows.0.len()), ((0, 0), 0));
}

#[test]
fn copies_are_counted_by_recipient_and_clawed_back_once() {
    let mut bench = Bench::default();
    // Two nodes report their first copies concurrently, for the same recipient.
    bench.apply(vec![
        copy(PITCH, 1, 1),
        copy(&PITCH.replace("Wooden", "Dear Anna, wooden"), 1, 2),
        copy(PITCH, 2, 3),
    ]);
    assert_eq!((bench.state.campaigns().len(), bench.state.campaigns().clawbacks().len()), (1, 0));
    bench.apply(vec![copy(PITCH, 3, 4), copy(PITCH, 4, 5)]);
    assert!(bench.state.campaigns().clawbacks().is_empty());
    bench.apply(vec![copy(PITCH, 5, 6)]);
    for state in [&bench.state, &bench.again()] {
        let clawbacks = state.campaigns().clawbacks();
        assert_eq!(clawbacks.iter().map(|one| one.copies.len()).collect::<Vec<_>>(), [6]);
    }
    let clawbacks = bench.state.campaigns().clawbacks();
    bench.apply(clawbacks.into_iter().map(Event::ClawbackDone).collect());
    assert!(
        bench.state.campaigns().clawbacks().is_empty() && bench.again().campaigns().clawbacks().is_empty()
    );
    bench.time_ms = 2 * DAY_MS;
    bench.apply(Vec::new());
    assert!(bench.state.campaigns().is_empty() && bench.rows.0.is_empty());
}

#[test]
fn reports_train_and_can_be_reset() {
    let mut bench = Bench::default();
    let mark = |text: String, is_spam| {
        let message = Message::read(text.as_bytes(), true);
        let excerpt = Some(crate::bayes::Excerpt::of(&message));
        let message = Checksum::of(message.body());
        Event::Reported(Box::new(Feedback {
            confined_to: None,
            customer: 0,
            by: Scope::Account(7),
            message,
            is_spam,
            excerpt,
            files: Vec::new(),
            campaigns: Vec::new(),
        }))
    };
    let pair = |number| {
        [
            mark(format!("\r\nbuy pills {number}"), true),
            mark(format!("\r\nlunch with grandma {number}"), false),
        ]
    };
    bench.apply((0..25).flat_map(pair).collect());
    let sample = crate::bayes::Sample::of(&Message::read(b"\r\nbuy pills today", true));
    for state in [&bench.state, &bench.again()] {
        assert_eq!(state.training().learned(), (25, 25));
        assert!(state.training().classify(&sample).is_some_and(|prediction| prediction.probability > 0.8));
        let is_own = |account| state.training().classify_for(account, &sample, &Default::default()).is_some();
        assert!(is_own(7) && !is_own(8));
    }
    bench.apply(vec![Event::Reset(Scope::Account(7)), Event::Reset(Scope::Cluster)]);
    assert_eq!((bench.state.training().learned(), bench.rows.0.len()), ((0, 0), 0));
}

#[test]
fn contacts_reputation_and_spamtrap_hits_persist_and_expire() {
    let mut bench = Bench::default();
    let client = IpAddr::from([192, 0, 2, 7]);
    let who = ContactHash::new(1, "A@x.example");
    let domain = DomainUpdate { domain: "x.example".to_owned(), ham: 3, complained: Some(7), basis: None };
    let other = DomainUpdate { complained: Some(8), ham: 0, ..domain.clone() };
    bench.apply(vec![
        Event::SpamtrapHit(client),
        Event::MailSent(who),
        Event::Domain(domain.clone()),
        Event::Domain(domain),
        Event::Domain(other),
    ]);
    for state in [&bench.state, &bench.again()] {
        assert!(state.has_spamtrap_hit(client, NOW + 1000, DAY_MS));
        assert!(
            state.has_written(&ContactHash::new(1, "a@X.example"))
                && !state.has_written(&ContactHash::new(2, "a@x.example"))
        );
        assert_eq!(
            state.reputation("x.example", Audience::Everybody, NOW),
            Some(Reputation { ham: 6, complaints: 2, ..Reputation::default() })
        );
    }
    bench.time_ms = 400 * DAY_MS;
    bench.apply(Vec::new());
    assert!(bench.rows.0.is_empty());
}

fn challenge(id: u8, sender: &str) -> Event {
    let text = || "x".to_owned();
    Event::Quarantined(Box::new(Challenge {
        id: [id; 16],
        secret: [id; 32],
        sender: sender.to_owned(),
        recipient: text(),
        account: 7,
        subject: text(),
        message_id: text(),
        trace: text(),
    }))
}

#[test]
fn a_forgotten_account_loses_only_its_own_challenges() {
    let mut bench = Bench::default();
    bench.apply(vec![challenge(1, "a@x.test"), Event::Forget(8)]);
    assert!(bench.state.challenges().find(&[1; 16]).is_some());
    bench.apply(vec![Event::Forget(7), challenge(2, "a@x.test")]);
    assert_eq!([1, 2].map(|id| bench.state.challenges().find(&[id; 16]).is_some()), [false, true]);
}

#[test]
fn a_sender_is_challenged_once_a_day_and_releases_once() {
    let mut bench = Bench::default();
    bench.apply(vec![challenge(1, "a@x.test"), challenge(2, "A@x.test"), challenge(3, "b@x.test")]);
    let ids = |state: &FilterState| {
        let mut ids: Vec<u8> = state.challenges().waiting().iter().map(|challenge| challenge.id[0]).collect();
        ids.sort_unstable();
        ids
    };
    assert_eq!(ids(&bench.state), [1, 3]);
    bench.apply(vec![Event::ChallengeSent([1; 16]), Event::Released([1; 16]), Event::ChallengeSent([1; 16])]);
    assert_eq!(ids(&bench.state), [3]);
    assert!(bench.state.challenges().find(&[1; 16]).is_none());
    assert!(bench.state.challenges().find(&[3; 16]).is_some());
    // After a restart, there is still no second challenge that day, and one on the next.
    bench.state = bench.again();
    bench.apply(vec![challenge(4, "a@x.test")]);
    assert_eq!(ids(&bench.state), [3]);
    bench.time_ms = DAY_MS;
    bench.apply(vec![challenge(5, "a@x.test")]);
    assert_eq!(ids(&bench.state), [3, 5]);
    assert_eq!(ids(&bench.again()), [3, 5]);
    bench.time_ms = 60 * DAY_MS;
    bench.apply(vec![Event::ChallengeSent([9; 16])]);
    assert!(ids(&bench.state).is_empty() && ids(&bench.again()).is_empty());
}

#[test]
fn withdrawing_a_report_keeps_the_opposite_one() {
    let mut bench = Bench::default();
    let message = Message::read(PITCH.as_bytes(), true);
    let mark = |is_spam, is_learned: bool| {
        Event::Reported(Box::new(Feedback {
            confined_to: None,
            customer: 0,
            by: Scope::Account(7),
            message: Checksum::of(message.body()),
            is_spam,
            excerpt: is_learned.then(|| crate::bayes::Excerpt::of(&message)),
            files: Vec::new(),
            campaigns: Vec::new(),
        }))
    };
    // A mail client may set $NotJunk and remove $Junk in either order.
    bench.apply(vec![mark(true, true), mark(false, true), mark(true, false)]);
    assert_eq!(bench.state.training().learned(), (0, 1));
    bench.apply(vec![mark(false, false)]);
    assert_eq!(bench.state.training().learned(), (0, 0));
}

#[test]
fn spam_reports_lower_the_bulk_threshold() {
    let mut bench = Bench::default();
    bench.apply((1..=3).map(|number| copy(PITCH, number.into(), number)).collect());
    let checksums = Checksums::of(&Message::read(PITCH.as_bytes(), true));
    let found = bench.state.campaigns().find(&checksums, &[], Audience::Everybody, NOW, &Limits::default());
    let mark = |by| {
        Event::Reported(Box::new(Feedback {
            confined_to: None,
            customer: 0,
            by: Scope::Account(by),
            message: Checksum::of(b"x"),
            is_spam: true,
            excerpt: Some(crate::bayes::Excerpt::default()),
            files: Vec::new(),
            campaigns: found.map(|(campaign, _)| campaign).into_iter().collect(),
        }))
    };
    // With a threshold of five, each distinct reporter lowers it by one.
    bench.apply(vec![mark(1), mark(1)]);
    assert!(bench.state.campaigns().clawbacks().is_empty());
    bench.apply(vec![mark(2)]);
    let clawbacks = bench.state.campaigns().clawbacks();
    assert_eq!(clawbacks.iter().map(|one| one.copies.len()).collect::<Vec<_>>(), [3]);
    assert_eq!(bench.again().campaigns().clawbacks(), clawbacks);
}

fn mark_of(by: u64, is_spam: bool, campaign: Option<u64>, file: Option<Checksum>) -> Event {
    Event::Reported(Box::new(Feedback {
        confined_to: None,
        customer: 0,
        by: Scope::Account(by),
        message: Checksum::of(b"x"),
        is_spam,
        excerpt: Some(crate::bayes::Excerpt::default()),
        files: file.into_iter().collect(),
        campaigns: campaign.into_iter().collect(),
    }))
}

/// One user's repeated reports must not make an attachment spam for everybody.
#[test]
fn an_attachment_needs_several_spam_reporters() {
    let mut bench = Bench::default();
    let file = Checksum::of(b"a file");
    let mark = |by, is_spam| mark_of(by, is_spam, None, Some(file));
    bench.apply(vec![mark(1, true), mark(1, true), mark(1, true)]);
    assert!(!bench.state.is_reported_hash(&file, Audience::Everybody));
    bench.apply(vec![mark(2, true), mark(3, true)]);
    assert!(
        bench.state.is_reported_hash(&file, Audience::Everybody)
            && bench.again().is_reported_hash(&file, Audience::Everybody)
    );
    bench.apply(vec![mark(3, false)]);
    assert!(!bench.state.is_reported_hash(&file, Audience::Everybody));
}

/// Looks up the campaign of a message.
fn campaign_of(state: &FilterState, text: &str) -> Option<(u64, crate::evidence::Bulk)> {
    let checksums = Checksums::of(&Message::read(text.as_bytes(), true));
    state.campaigns().find(&checksums, &[], Audience::Everybody, NOW, &Limits::default())
}

/// One user's repeated ham reports must not exempt a campaign.
#[test]
fn a_campaign_needs_several_ham_reporters() {
    let mut bench = Bench::default();
    bench.apply(vec![copy(PITCH, 1, 1)]);
    let campaign = campaign_of(&bench.state, PITCH).map(|(campaign, _)| campaign);
    let wanted =
        |bench: &Bench| campaign_of(&bench.state, PITCH).is_some_and(|(_, bulk)| bulk.is_reported_ham);
    bench.apply(vec![mark_of(1, false, campaign, None), mark_of(1, false, campaign, None)]);
    assert!(!wanted(&bench));
    bench.apply(vec![mark_of(2, false, campaign, None)]);
    assert!(wanted(&bench));
    // A changed report is persisted, however many users have reported the campaign.
    bench.apply((3..100).chain([2]).map(|by| mark_of(by, true, campaign, None)).collect());
    let marks = |state: &FilterState| campaign_of(state, PITCH).map(|(_, bulk)| (bulk.marks, bulk.threshold));
    assert_eq!(marks(&bench.again()), marks(&bench.state));
}

/// Enough spam reports trigger clawback even for an authenticated sender.
#[test]
fn complaints_claw_back_authenticated_copies() {
    let mut bench = Bench::default();
    let came = |account: u8, is_suspect| pitch(account, is_suspect, account != 3);
    bench.apply((1..=7).map(|account| came(account, false)).collect());
    let campaign = campaign_of(&bench.state, PITCH).map(|(campaign, _)| campaign);
    bench.apply((1..=2).map(|by| mark_of(by, true, campaign, None)).collect());
    assert!(bench.state.campaigns().clawbacks().is_empty());
    bench.apply(vec![mark_of(3, true, campaign, None)]);
    assert_eq!(accounts_to_move(&bench), [1, 2, 4, 5, 6, 7], "without waiting for another copy");
    bench.apply(vec![came(8, true)]);
    let clawbacks = bench.state.campaigns().clawbacks();
    let moved: Vec<u64> = clawbacks.iter().flat_map(|one| &one.copies).map(|(account, _)| *account).collect();
    assert_eq!(moved, [1, 2, 4, 5, 6, 7, 8], "all but that of who would take it");
}

fn accounts_to_move(bench: &Bench) -> Vec<u64> {
    let clawbacks = bench.state.campaigns().clawbacks();
    assert_eq!(bench.again().campaigns().clawbacks(), clawbacks);
    clawbacks.iter().flat_map(|one| &one.copies).map(|(account, _)| *account).collect()
}

/// In a burst, most copies are delivered before the nodes see the count reach the threshold.
#[test]
fn copies_in_flight_at_the_threshold_are_moved_too() {
    let mut bench = Bench::default();
    bench.apply((1..=7).map(|number| copy(PITCH, number.into(), number)).collect());
    assert_eq!(accounts_to_move(&bench), [1, 2, 3, 4, 5, 6, 7]);
    let recalled = Event::ClawbackDone(bench.state.campaigns().clawbacks().remove(0));
    bench.apply(vec![copy(PITCH, 8, 8), recalled.clone(), recalled]);
    assert_eq!(accounts_to_move(&bench), [8]);
}

/// Sending the text of a signed message to more users must not move the originals to Junk.
#[test]
fn imitations_do_not_claw_back_authenticated_copies() {
    let mut bench = Bench::default();
    let came = |account: u8| pitch(account, account.is_multiple_of(2), true);
    bench.apply((1..=7).map(came).collect());
    assert_eq!(accounts_to_move(&bench), [2, 4, 6]);
}

/// An expired triplet that has not been swept must not count as new on every attempt.
#[test]
fn a_triplet_whose_trust_has_ended_waits_like_a_new_one() {
    let mut bench = Bench::default();
    let triplet = Triplet([1; 16]);
    bench.apply(vec![Event::Passed(triplet)]);
    bench.time_ms = 36 * DAY_MS + 1;
    bench.apply(vec![Event::Tried(triplet)]);
    for state in [&bench.state, &bench.again()] {
        assert_eq!(
            state.grey(&triplet, NOW + bench.time_ms + 900_000, 900_000, 36 * DAY_MS),
            GreylistStatus::Ready
        );
    }
}

#[test]
fn a_campaign_that_reached_very_many_yesterday_is_still_counted_today() {
    let mut bench = Bench::default();
    for (hours, accounts) in [(0, 0..1000), (20, 0..1), (30, 2000..2010)] {
        bench.time_ms = hours * DAY_MS / 24;
        bench.apply(accounts.map(|account| copy(PITCH, account, 1)).collect());
    }
    let checksums = Checksums::of(&Message::read(PITCH.as_bytes(), true));
    let found = bench.state.campaigns().find(
        &checksums,
        &[],
        Audience::Everybody,
        NOW + bench.time_ms,
        &Limits::default(),
    );
    assert_eq!(found.map(|(_, bulk)| bulk.recipients), Some(11));
}

#[test]
fn a_complaint_can_be_withdrawn_once() {
    let mut bench = Bench::default();
    let domain = || "x.example".to_owned();
    bench.apply(
        (1..4)
            .map(|by| {
                Event::Domain(DomainUpdate { domain: domain(), ham: 0, complained: Some(by), basis: None })
            })
            .collect(),
    );
    bench.apply([1, 1, 9].map(|by| Event::ComplaintWithdrawn(by, domain())).into());
    for state in [&bench.state, &bench.again()] {
        assert_eq!(
            state.reputation("x.example", Audience::Everybody, NOW),
            Some(Reputation { complaints: 2, ..Reputation::default() })
        );
    }
}

#[test]
fn a_repeated_segment_is_applied_once() {
    let ham =
        Event::Domain(DomainUpdate { domain: "a.example".to_owned(), ham: 1, complained: None, basis: None });
    let mut bench = Bench::default();
    for (node, name) in [(1, 7), (1, 7), (1, 8), (2, 7), (1, 7)] {
        bench.apply(vec![Event::Segment { node, name }, ham.clone()]);
        bench.state = bench.again();
        bench.time_ms += 1;
    }
    assert_eq!(
        bench.state.reputation("a.example", Audience::Everybody, NOW).map(|reputation| reputation.ham),
        Some(3)
    );
}

/// A recipient whose earlier copy has left the window counts as new.
#[test]
fn a_recipient_outside_the_window_counts_again() {
    let mut bench = Bench::default();
    bench.apply(vec![copy(PITCH, 1, 1)]);
    let checksums = Checksums::of(&Message::read(PITCH.as_bytes(), true));
    for now_ms in [NOW, NOW + 2 * DAY_MS] {
        let found =
            bench.state.campaigns().find(&checksums, &[1], Audience::Everybody, now_ms, &Limits::default());
        assert_eq!(found.map(|(_, bulk)| bulk.recipients), Some(1));
    }
}

#[test]
fn no_command_fails_at_the_boundaries() {
    let client = IpAddr::from([192, 0, 2, 7]);
    let domain = || "x.example".to_owned();
    let triplet = Triplet::new(client, None, "a@x.example", "b@y.example");
    let mut bench = Bench::default();
    bench.apply(vec![pitch(1, true, true)]);
    let campaign = campaign_of(&bench.state, PITCH).unwrap().0;
    let script = [
        Event::Segment { node: 1, name: 1 },
        Event::Tried(triplet),
        Event::Passed(triplet),
        Event::SpamtrapHit(client),
        Event::MailSent(ContactHash([7; 16])),
        Event::Domain(DomainUpdate { domain: domain(), ham: u32::MAX, complained: Some(1), basis: None }),
        pitch(1, true, true),
        pitch(2, false, true),
        mark_of(1, true, Some(campaign), Some(Checksum::of(b"file"))),
        Event::Complained(Complaint {
            account: 1,
            domain: domain(),
            campaigns: vec![campaign],
            confined_to: None,
        }),
        Event::ComplaintWithdrawn(1, domain()),
        Event::ClawbackDone(Clawback { campaign, copies: vec![(1, [1; 16])] }),
        challenge(1, "a@x.example"),
        Event::ChallengeSent([1; 16]),
        Event::Released([1; 16]),
        Event::Reset(Scope::Account(1)),
    ];
    for mut case in estafette_fixture::boundaries::cases(20) {
        let mut state = FilterState::default();
        let mut rows = Table::default();
        for sample in script.iter().chain(&script) {
            let batch = Batch { limits: case.vary(&Limits::default()), events: vec![case.vary(sample)] };
            state.apply(case.time_ms(), batch, &mut rows);
        }
        // A restart is followed by a sweep.
        let batch = Batch { limits: case.vary(&Limits::default()), events: Vec::new() };
        rows.load().apply(u64::MAX, batch, &mut rows);
    }
}
