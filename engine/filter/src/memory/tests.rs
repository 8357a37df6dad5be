//! The memory as the traffic group drives it: rows and what is read from them again agree.

use super::*;
use crate::sketch::Checksums;
use estafette_message::Message;
use std::collections::BTreeMap;
use std::ops::Range;

const NOW: u64 = 1_800_000_000_000;

#[derive(Default)]
pub(super) struct Table(pub(super) BTreeMap<Vec<u8>, Vec<u8>>);

impl Table {
    pub(super) fn load(&self) -> Memory {
        let scan = |range: Range<Vec<u8>>, visit: &mut Visit<'_>| {
            self.0.range(range).try_for_each(|(key, value)| visit(key, value))
        };
        Memory::load(&scan).unwrap()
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
    memory: Memory,
    rows: Table,
    time_ms: u64,
}

impl Bench {
    fn note(&mut self, notes: Vec<Note>) {
        let limits = Limits { bulk_recipients: 5, ..Limits::default() };
        let batch = Batch::decode(&Batch { limits, notes }.encode());
        assert!(batch.is_ok());
        self.memory.apply(
            NOW + self.time_ms,
            batch.unwrap_or(Batch { limits, notes: Vec::new() }),
            &mut self.rows,
        );
    }

    /// The same from its rows.
    fn again(&self) -> Memory {
        self.rows.load()
    }
}

const PITCH: &str = "Subject: offer\r\n\r\nOur wonderful garden furniture makes every summer evening comfortable. Wooden \
    benches, folding chairs and sturdy tables leave the factory this weekend at half their former price; visit the showroom \
    before Sunday and bring friends along.\r\n";

fn copy(text: &str, account: u64, number: u8) -> Note {
    let checksums = Checksums::of(&Message::read(text.as_bytes(), true));
    Note::Came(Copy {
        of: First::New(Box::new(checksums)),
        accounts: vec![account],
        message: [number; 16],
        is_suspect: true,
        also: Vec::new(),
        stays_with: Vec::new(),
    })
}

#[test]
fn a_trace_of_an_older_log_is_its_length_and_its_bytes() {
    let trace = Note::Judged { id: "a".to_owned(), trace: b"xyz".to_vec() };
    let batch = Batch { limits: Limits::default(), notes: vec![trace] };
    let bytes = postcard::to_extend(&batch, vec![BATCH_VERSION]).unwrap();
    assert!(bytes.ends_with(&[1, 9, 1, b'a', 3, b'x', b'y', b'z']), "{bytes:?}");
    assert_eq!(Batch::decode(&bytes).ok(), Some(batch));
}

#[test]
fn a_triplet_waits_and_is_trusted_then() {
    let mut bench = Bench::default();
    let client = IpAddr::from([192, 0, 2, 7]);
    let triplet = Triplet::new(client, None, "a@x.example", "b@y.example");
    assert_eq!(triplet, Triplet::new(IpAddr::from([192, 0, 2, 99]), None, "A@x.example", "b@y.example"));
    let of = |memory: &Memory, time_ms| memory.grey(&triplet, NOW + time_ms, 900_000, 36 * DAY_MS);
    assert_eq!(of(&bench.memory, 0), Grey::New);
    bench.note(vec![Note::Tried(triplet), Note::Tried(triplet)]);
    for memory in [&bench.memory, &bench.again()] {
        assert_eq!(of(memory, 60_000), Grey::Waiting { left_ms: 840_000 });
        assert_eq!(of(memory, 900_000), Grey::Ready);
    }
    bench.time_ms = 900_000;
    bench.note(vec![Note::Passed(triplet)]);
    assert_eq!((of(&bench.again(), 20 * DAY_MS), of(&bench.memory, 40 * DAY_MS)), (Grey::Trusted, Grey::New));
    bench.time_ms = 40 * DAY_MS;
    bench.note(Vec::new());
    assert_eq!((bench.memory.triplets(), bench.rows.0.len()), ((0, 0), 0));
}

#[test]
fn copies_are_counted_by_recipient_and_condemned_once() {
    let mut bench = Bench::default();
    // The same recipient at two nodes, and the first copies at the same time.
    bench.note(vec![
        copy(PITCH, 1, 1),
        copy(&PITCH.replace("Wooden", "Dear Anna, wooden"), 1, 2),
        copy(PITCH, 2, 3),
    ]);
    assert_eq!((bench.memory.campaigns().len(), bench.memory.campaigns().condemned().len()), (1, 0));
    bench.note(vec![copy(PITCH, 3, 4), copy(PITCH, 4, 5)]);
    assert!(bench.memory.campaigns().condemned().is_empty());
    bench.note(vec![copy(PITCH, 5, 6)]);
    for memory in [&bench.memory, &bench.again()] {
        let condemned = memory.campaigns().condemned();
        assert_eq!(condemned.iter().map(|one| one.copies.len()).collect::<Vec<_>>(), [6]);
    }
    let condemned = bench.memory.campaigns().condemned();
    bench.note(condemned.iter().map(|one| Note::Settled(one.campaign)).collect());
    assert!(
        bench.memory.campaigns().condemned().is_empty() && bench.again().campaigns().condemned().is_empty()
    );
    bench.time_ms = 2 * DAY_MS;
    bench.note(Vec::new());
    assert!(bench.memory.campaigns().is_empty() && bench.rows.0.is_empty());
}

#[test]
fn marks_teach_and_are_forgotten() {
    let mut bench = Bench::default();
    let mark = |text: String, is_spam| {
        let message = Message::read(text.as_bytes(), true);
        let excerpt = Some(crate::bayes::Excerpt::of(&message));
        let message = Checksum::of(message.body());
        Note::Marked(Box::new(Mark {
            by: Scope::Account(7),
            message,
            is_spam,
            excerpt,
            files: Vec::new(),
            campaigns: Vec::new(),
        }))
    };
    for number in 0..25 {
        bench.note(vec![
            mark(format!("\r\nbuy pills {number}"), true),
            mark(format!("\r\nlunch with grandma {number}"), false),
        ]);
    }
    let sample = crate::bayes::Sample::of(&Message::read(b"\r\nbuy pills today", true));
    for memory in [&bench.memory, &bench.again()] {
        assert_eq!(memory.lessons().learned(), (25, 25));
        assert!(memory.lessons().judge(&sample).is_some_and(|judged| judged.probability > 0.8));
        let is_own = |account| memory.lessons().judge_for(account, &sample, &Default::default()).is_some();
        assert!(is_own(7) && !is_own(8));
    }
    bench.note(vec![Note::Reset(Scope::Account(7)), Note::Reset(Scope::Cluster)]);
    assert_eq!((bench.memory.lessons().learned(), bench.rows.0.len()), ((0, 0), 0));
}

#[test]
fn traces_are_kept_for_a_while() {
    let mut bench = Bench::default();
    let findings = vec![crate::verdict::Finding {
        stage: "rules".to_owned(),
        effect: crate::verdict::Effect::Points(1.5),
        says: "it shouts".to_owned(),
    }];
    let verdict = crate::verdict::decide(&findings, &crate::verdict::Terms::default());
    let recipients = vec![Outcome {
        address: "b@y.example".to_owned(),
        accounts: Vec::new(),
        own: None,
        verdict,
        done: "delivered".to_owned(),
    }];
    let trace = Trace {
        id: "1.2".to_owned(),
        time_ms: NOW,
        node: 1,
        client: "192.0.2.7 (x)".to_owned(),
        sender: "a@x.example".to_owned(),
        subject: "s".to_owned(),
        message_id: String::new(),
        size: 7,
        delivery: Some([7; 16]),
        findings,
        recipients,
    };
    bench.note(vec![
        Note::Judged { id: trace.id.clone(), trace: trace.encode() },
        Note::Moved(vec![(9, [7; 16]), (8, [6; 16])]),
    ]);
    let moved = bench.rows.0.range(TraceKey::moved(&trace, [7; 16], 0));
    assert_eq!(moved.map(|(key, _)| TraceKey::account(key)).collect::<Vec<_>>(), [Some(9)]);
    let row = bench.rows.0.range(TraceKey::days(NOW, NOW)).next();
    assert_eq!(row.map(|(_, row)| Trace::all_of(row)), Some(vec![Some(trace.clone())]));
    assert_eq!(Trace::all_of(&trace.encode()), [Some(trace.clone())], "older rows have one each");
    assert_eq!(Trace::all_of(&[1, 255, 255, 255, 255, 0]), [None]);
    let many: Vec<_> = (1000..2000)
        .map(|id| Trace { id: id.to_string(), subject: "a\nb".to_owned(), ..trace.clone() })
        .collect();
    bench.time_ms = DAY_MS;
    bench.note(
        many.iter().map(|trace| Note::Judged { id: trace.id.clone(), trace: trace.encode() }).collect(),
    );
    let rows = bench.rows.0.range(TraceKey::days(NOW + DAY_MS, NOW + DAY_MS));
    assert!((2..20).contains(&rows.clone().count()));
    assert!(rows.flat_map(|(_, row)| Trace::all_of(row).into_iter().rev().flatten()).eq(many));
    bench.time_ms = 40 * DAY_MS;
    bench.note(Vec::new());
    assert!(bench.rows.0.is_empty());
}

#[test]
fn people_domains_and_hidden_addresses() {
    let mut bench = Bench::default();
    let (client, who) = (IpAddr::from([192, 0, 2, 7]), Correspondence::new(1, "A@x.example"));
    let domain = DomainNote { domain: "x.example".to_owned(), good: 3, complained: Some(7) };
    let other = DomainNote { complained: Some(8), good: 0, ..domain.clone() };
    bench.note(vec![
        Note::Fell(client),
        Note::Wrote(who),
        Note::Domain(domain.clone()),
        Note::Domain(domain),
        Note::Domain(other),
    ]);
    for memory in [&bench.memory, &bench.again()] {
        assert!(memory.fell_for_honeypot(client, NOW + 1000, DAY_MS));
        assert!(
            memory.has_written(&Correspondence::new(1, "a@X.example"))
                && !memory.has_written(&Correspondence::new(2, "a@x.example"))
        );
        assert_eq!(memory.standing("x.example"), Some(Standing { good: 6, complaints: 2 }));
    }
    bench.time_ms = 400 * DAY_MS;
    bench.note(Vec::new());
    assert!(bench.rows.0.is_empty());
}

fn notice(id: u8, sender: &str) -> Note {
    let text = || "x".to_owned();
    Note::Held(Box::new(Notice {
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
fn a_sender_is_told_once_a_day_and_releases_once() {
    let mut bench = Bench::default();
    bench.note(vec![notice(1, "a@x.test"), notice(2, "A@x.test"), notice(3, "b@x.test")]);
    let ids = |memory: &Memory| {
        let mut ids: Vec<u8> = memory.notices().waiting().iter().map(|notice| notice.id[0]).collect();
        ids.sort_unstable();
        ids
    };
    assert_eq!(ids(&bench.memory), [1, 3]);
    bench.note(vec![Note::Told([1; 16]), Note::Released([1; 16]), Note::Told([1; 16])]);
    assert_eq!(ids(&bench.memory), [3]);
    assert!(bench.memory.notices().find(&[1; 16]).is_none());
    assert!(bench.memory.notices().find(&[3; 16]).is_some());
    // A node that was restarted thinks the same: no second notice on that day, one on the next.
    bench.memory = bench.again();
    bench.note(vec![notice(4, "a@x.test")]);
    assert_eq!(ids(&bench.memory), [3]);
    bench.time_ms = DAY_MS;
    bench.note(vec![notice(5, "a@x.test")]);
    assert_eq!(ids(&bench.memory), [3, 5]);
    assert_eq!(ids(&bench.again()), [3, 5]);
    bench.time_ms = 60 * DAY_MS;
    bench.note(vec![Note::Told([9; 16])]);
    assert!(ids(&bench.memory).is_empty() && ids(&bench.again()).is_empty());
}

#[test]
fn a_mark_that_is_taken_back_forgets_no_other() {
    let mut bench = Bench::default();
    let message = Message::read(PITCH.as_bytes(), true);
    let mark = |is_spam, is_learned: bool| {
        Note::Marked(Box::new(Mark {
            by: Scope::Account(7),
            message: Checksum::of(message.body()),
            is_spam,
            excerpt: is_learned.then(|| crate::bayes::Excerpt::of(&message)),
            files: Vec::new(),
            campaigns: Vec::new(),
        }))
    };
    // A program sets $NotJunk and takes $Junk away, in either order.
    bench.note(vec![mark(true, true), mark(false, true), mark(true, false)]);
    assert_eq!(bench.memory.lessons().learned(), (0, 1));
    bench.note(vec![mark(false, false)]);
    assert_eq!(bench.memory.lessons().learned(), (0, 0));
}

#[test]
fn who_marks_a_copy_as_spam_makes_it_mass_mail_sooner() {
    let mut bench = Bench::default();
    bench.note((1..=3).map(|number| copy(PITCH, number.into(), number)).collect());
    let checksums = Checksums::of(&Message::read(PITCH.as_bytes(), true));
    let found = bench.memory.campaigns().find(&checksums, &[], NOW, &Limits::default());
    let mark = |by| {
        Note::Marked(Box::new(Mark {
            by: Scope::Account(by),
            message: Checksum::of(b"x"),
            is_spam: true,
            excerpt: Some(crate::bayes::Excerpt::default()),
            files: Vec::new(),
            campaigns: found.map(|(campaign, _)| campaign).into_iter().collect(),
        }))
    };
    // Of the five recipients that it takes here, each person stands for one; the same person for no more.
    bench.note(vec![mark(1), mark(1)]);
    assert!(bench.memory.campaigns().condemned().is_empty());
    bench.note(vec![mark(2)]);
    let condemned = bench.memory.campaigns().condemned();
    assert_eq!(condemned.iter().map(|one| one.copies.len()).collect::<Vec<_>>(), [3]);
    assert_eq!(bench.again().campaigns().condemned(), condemned);
}

fn mark_of(by: u64, is_spam: bool, campaign: Option<u64>, file: Option<Checksum>) -> Note {
    Note::Marked(Box::new(Mark {
        by: Scope::Account(by),
        message: Checksum::of(b"x"),
        is_spam,
        excerpt: Some(crate::bayes::Excerpt::default()),
        files: file.into_iter().collect(),
        campaigns: campaign.into_iter().collect(),
    }))
}

/// One person who moved three messages into Junk made an attachment spam for everybody.
#[test]
fn several_people_have_to_mark_an_attachment() {
    let mut bench = Bench::default();
    let file = Checksum::of(b"a file");
    let mark = |by, is_spam| mark_of(by, is_spam, None, Some(file));
    bench.note(vec![mark(1, true), mark(1, true), mark(1, true)]);
    assert!(!bench.memory.is_bad_file(&file));
    bench.note(vec![mark(2, true), mark(3, true)]);
    assert!(bench.memory.is_bad_file(&file) && bench.again().is_bad_file(&file));
    bench.note(vec![mark(3, false)]);
    assert!(!bench.memory.is_bad_file(&file));
}

/// The first of a mass mail by its place among the campaigns.
fn campaign_of(memory: &Memory, text: &str) -> Option<(u64, crate::evidence::Bulk)> {
    let checksums = Checksums::of(&Message::read(text.as_bytes(), true));
    memory.campaigns().find(&checksums, &[], NOW, &Limits::default())
}

/// One person who took two copies out of Junk excused a campaign.
#[test]
fn several_people_have_to_want_a_mass_mail() {
    let mut bench = Bench::default();
    bench.note(vec![copy(PITCH, 1, 1)]);
    let campaign = campaign_of(&bench.memory, PITCH).map(|(campaign, _)| campaign);
    let wanted = |bench: &Bench| campaign_of(&bench.memory, PITCH).is_some_and(|(_, bulk)| bulk.is_wanted);
    bench.note(vec![mark_of(1, false, campaign, None), mark_of(1, false, campaign, None)]);
    assert!(!wanted(&bench));
    bench.note(vec![mark_of(2, false, campaign, None)]);
    assert!(wanted(&bench));
    // Who changes its mind does so on all nodes, however many have marked it.
    bench.note((3..100).chain([2]).map(|by| mark_of(by, true, campaign, None)).collect());
    let marks = |memory: &Memory| campaign_of(memory, PITCH).map(|(_, bulk)| (bulk.marks, bulk.threshold));
    assert_eq!(marks(&bench.again()), marks(&bench.memory));
}

/// Copies of a sender that is proved stayed, however many complained of them.
#[test]
fn complaints_condemn_what_its_sender_answers_for() {
    let mut bench = Bench::default();
    let came = |account: u8, is_suspect| match copy(PITCH, account.into(), account) {
        Note::Came(copy) => Note::Came(Copy { is_suspect, stays_with: vec![3], ..copy }),
        other => other,
    };
    bench.note((1..=7).map(|account| came(account, false)).collect());
    let campaign = campaign_of(&bench.memory, PITCH).map(|(campaign, _)| campaign);
    bench.note((1..=3).map(|by| mark_of(by, true, campaign, None)).collect());
    assert!(bench.memory.campaigns().condemned().is_empty());
    bench.note(vec![came(8, true)]);
    let condemned = bench.memory.campaigns().condemned();
    let moved: Vec<u64> = condemned.iter().flat_map(|one| &one.copies).map(|(account, _)| *account).collect();
    assert_eq!(moved, [1, 2, 4, 5, 6, 7, 8], "all but that of who would take it");
}

fn accounts_to_move(bench: &Bench) -> Vec<u64> {
    let condemned = bench.memory.campaigns().condemned();
    assert_eq!(bench.again().campaigns().condemned(), condemned);
    condemned.iter().flat_map(|one| &one.copies).map(|(account, _)| *account).collect()
}

/// Those that nodes had let pass before they knew the count stayed in the inboxes: nearly all of a burst.
#[test]
fn copies_that_were_under_way_at_the_threshold_are_moved_too() {
    let mut bench = Bench::default();
    bench.note((1..=7).map(|number| copy(PITCH, number.into(), number)).collect());
    assert_eq!(accounts_to_move(&bench), [1, 2, 3, 4, 5, 6, 7]);
    let recalled = Note::Recalled(bench.memory.campaigns().condemned().remove(0));
    bench.note(vec![copy(PITCH, 8, 8), recalled.clone(), recalled]);
    assert_eq!(accounts_to_move(&bench), [8]);
}

/// Whoever sent the text of a signed notice to some more people had the real ones moved into Junk.
#[test]
fn imitations_do_not_condemn_what_is_proved() {
    let mut bench = Bench::default();
    let came = |account: u8| match copy(PITCH, account.into(), account) {
        Note::Came(copy) => Note::Came(Copy { is_suspect: account.is_multiple_of(2), ..copy }),
        other => other,
    };
    bench.note((1..=7).map(came).collect());
    assert_eq!(accounts_to_move(&bench), [2, 4, 6]);
}

#[test]
fn counts_that_end_before_the_answered_copies_are_read() {
    let mut bench = Bench::default();
    bench.note((1..=5).map(|number| copy(PITCH, number.into(), number)).collect());
    let (_, row) = bench.rows.0.range_mut(rows::Kind::Count.range()).next().unwrap();
    assert_eq!(row.pop(), Some(0));
    assert_eq!(accounts_to_move(&bench), [1, 2, 3, 4, 5]);
}

/// It was new with each attempt until its row was swept, for up to two days.
#[test]
fn a_triplet_whose_trust_has_ended_waits_like_a_new_one() {
    let (mut bench, triplet) = (Bench::default(), Triplet([1; 16]));
    bench.note(vec![Note::Passed(triplet)]);
    bench.time_ms = 36 * DAY_MS + 1;
    bench.note(vec![Note::Tried(triplet)]);
    for memory in [&bench.memory, &bench.again()] {
        assert_eq!(memory.grey(&triplet, NOW + bench.time_ms + 900_000, 900_000, 36 * DAY_MS), Grey::Ready);
    }
}

#[test]
fn a_campaign_that_reached_very_many_yesterday_is_still_counted_today() {
    let mut bench = Bench::default();
    for (hours, accounts) in [(0, 0..1000), (20, 0..1), (30, 2000..2010)] {
        bench.time_ms = hours * DAY_MS / 24;
        bench.note(accounts.map(|account| copy(PITCH, account, 1)).collect());
    }
    let checksums = Checksums::of(&Message::read(PITCH.as_bytes(), true));
    let found = bench.memory.campaigns().find(&checksums, &[], NOW + bench.time_ms, &Limits::default());
    assert_eq!(found.map(|(_, bulk)| bulk.recipients), Some(11));
}

#[test]
fn a_complaint_can_be_taken_back_once() {
    let mut bench = Bench::default();
    let domain = || "x.example".to_owned();
    bench.note(
        (1..4)
            .map(|by| Note::Domain(DomainNote { domain: domain(), good: 0, complained: Some(by) }))
            .collect(),
    );
    bench.note([1, 1, 9].map(|by| Note::Pardoned(by, domain())).into());
    for memory in [&bench.memory, &bench.again()] {
        assert_eq!(memory.standing("x.example"), Some(Standing { good: 0, complaints: 2 }));
    }
}

#[test]
fn a_page_that_is_told_again_counts_once() {
    let good = Note::Domain(DomainNote { domain: "a.example".to_owned(), good: 1, complained: None });
    let trace = Note::Judged { id: "id".to_owned(), trace: b"{}".to_vec() };
    let mut bench = Bench::default();
    for (node, name) in [(1, 7), (1, 7), (1, 8), (2, 7), (1, 7)] {
        bench.note(vec![Note::Page { node, name }, trace.clone(), good.clone()]);
        (bench.memory, bench.time_ms) = (bench.again(), bench.time_ms + 1);
    }
    assert_eq!(bench.memory.standing("a.example").map(|standing| standing.good), Some(3));
    assert_eq!(bench.rows.0.range(TraceKey::days(NOW, NOW)).count(), 3);
}

/// It was neither among those of the window nor new.
#[test]
fn who_got_it_before_the_window_counts_again() {
    let mut bench = Bench::default();
    bench.note(vec![copy(PITCH, 1, 1)]);
    let checksums = Checksums::of(&Message::read(PITCH.as_bytes(), true));
    for now_ms in [NOW, NOW + 2 * DAY_MS] {
        let found = bench.memory.campaigns().find(&checksums, &[1], now_ms, &Limits::default());
        assert_eq!(found.map(|(_, bulk)| bulk.recipients), Some(1));
    }
}
