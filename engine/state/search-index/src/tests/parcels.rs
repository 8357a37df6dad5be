//! Segments that pass from one replica to another. A receiver needs no blobs.

use super::examples::numbered;
use super::*;
use crate::parcel::{Parcel, seal_key};
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::Index;

const EAGER: Limits = Limits { batch_emails: 1, ..SMALL };

/// Two replicas with the emails up to `last`. Only the first has blobs and an index.
fn replicas(last: u64) -> (Fixture, Fixture) {
    let sender = Fixture::new();
    let receiver = Fixture::new();
    sender.add(&numbered(1..=last));
    receiver.add_rows(&numbered(1..=last), NOW_MS);
    sender.settle(EAGER, NOW_MS);
    (sender, receiver)
}

impl Fixture {
    fn offer(&self, from: u64) -> Offer {
        Reader::open(&self.view()).offer(EmailId(from)).unwrap()
    }

    fn parcel(&self, from: u64) -> Bytes {
        let Offer::Parcel(parcel) = self.offer(from) else { panic!("no parcel for {from}") };
        parcel
    }

    fn install(&self, from: u64, parcel: &Bytes) -> bool {
        Writer::open(self.source(), &self.view()).unwrap().install(EmailId(from), parcel).unwrap()
    }

    fn next_step(&self) -> Step {
        Writer::open(self.source(), &self.view()).unwrap().next_step(EAGER, NOW_MS)
    }

    /// Whether any row has the word or the subject of a numbered email.
    fn has_text_of(&self, number: u64) -> bool {
        let has = |text: String| {
            self.index_rows().iter().any(|row| memchr::memmem::find(&row.value, text.as_bytes()).is_some())
        };
        has(format!("word{number}x")) || has(format!("letter {number}"))
    }

    fn outlined(&self) -> Vec<u64> {
        let mut outlines = Outlines::new(&self.store, AT);
        let all = emails(&self.view());
        all.iter().filter(|(id, blob)| outlines.get(*id, blob).is_some()).map(|(id, _)| id.0).collect()
    }
}

#[test]
fn a_replica_gets_words_sort_keys_and_outlines_without_reading_a_message() {
    let (sender, receiver) = replicas(15);
    for from in [1, 13] {
        assert_eq!(receiver.next_step(), Step::Index(EmailId(from)));
        assert!(receiver.install(from, &sender.parcel(from)));
    }
    assert_eq!((receiver.segments(), receiver.next_step()), (vec![12, 3], Step::Other));
    assert_eq!(receiver.proven(&body("word14x")), [14]);
    assert_eq!(receiver.outlined(), Vec::from_iter(1..=15));
    assert_eq!(sender.offer(16), Offer::NotIndexed);
    receiver.store_blobs(&numbered(1..=15));
    assert_eq!(receiver.compare(&[body("word7x")]), 14);
}

#[test]
fn a_merged_segment_replaces_its_parts_and_the_text_of_deleted_emails() {
    let (sender, receiver) = replicas(9);
    for from in [1, 4, 7] {
        assert!(receiver.install(from, &sender.parcel(from)));
    }
    sender.add(&numbered(10..=12));
    sender.settle(EAGER, NOW_MS);
    receiver.add_rows(&numbered(10..=12), NOW_MS);
    // The sender has not applied these deletions yet.
    receiver.destroy(5);
    receiver.destroy(11);
    assert!(receiver.has_text_of(5) && receiver.install(10, &sender.parcel(10)));
    assert_eq!(receiver.segments(), [10]);
    assert!(!receiver.has_text_of(5) && !receiver.has_text_of(11) && receiver.has_text_of(12));
    assert_eq!(receiver.outlined(), [1, 2, 3, 4, 6, 7, 8, 9, 10, 12]);
    assert_eq!(receiver.index_rows().len(), sender.index_rows().len());
    assert_eq!(Reader::open(&receiver.view()).status().indexed, 10);
}

#[test]
fn a_segment_only_fills_the_gap_if_it_cannot_replace_the_others() {
    for is_rebuilding in [false, true] {
        let (sender, receiver) = replicas(24);
        let own = if is_rebuilding { 3 } else { 14 };
        receiver.store_blobs(&numbered(1..=own));
        assert!(receiver.step(Limits { step_emails: u16::try_from(own).unwrap(), ..EAGER }, NOW_MS));
        if is_rebuilding {
            receiver.review(Review::Rebuild);
        }
        assert!(receiver.install(own + 1, &sender.parcel(own + 1)));
        assert_eq!(receiver.segments(), if is_rebuilding { [3, 9] } else { [14, 10] });
        receiver.store_blobs(&numbered(1..=24));
        receiver.compare(&[body("word2x"), body("word12x"), body("word15x")]);
    }
}

#[test]
fn a_replica_that_is_behind_takes_a_segment_only_once_it_has_caught_up() {
    let (sender, receiver) = replicas(0);
    sender.add(&numbered(1..=3));
    sender.destroy(2);
    sender.settle(EAGER, NOW_MS);
    let parcel = sender.parcel(1);
    receiver.add_rows(&numbered(1..=1), NOW_MS);
    assert!(!receiver.install(1, &parcel), "the segment has an email that is not applied here");
    receiver.add_rows(&numbered(2..=3), NOW_MS);
    assert!(!receiver.install(1, &parcel), "the segment lacks an email that still exists here");
    assert!(receiver.index_rows().is_empty());
    receiver.destroy(2);
    assert!(receiver.install(1, &parcel));
    assert!(!receiver.install(1, &parcel), "there is no gap");
}

#[test]
fn a_segment_of_other_content_is_refused() {
    let (sender, _) = replicas(3);
    let other = Fixture::new();
    other.add_rows(&[numbered(1..=2), numbered(4..=4)].concat(), NOW_MS);
    assert!(!other.install(1, &sender.parcel(1)));
    let mut parcel = Parcel::unseal(AT.account, &sender.parcel(1)).unwrap();
    parcel.outlines = Bytes::new();
    assert!(!other.install(1, &parcel.seal(AT.account)), "the blobs differ");

    // Here the sender's rows agree with the receiver's, but its index was built from other messages.
    let mixed = Fixture::new();
    mixed.add_rows(&[numbered(1..=2), numbered(4..=4)].concat(), NOW_MS);
    sender.index_rows().iter().for_each(|row| mixed.put(&row.key, Some(&row.value)));
    assert!(!other.install(1, &mixed.parcel(1)));
    assert!(other.index_rows().is_empty());
}

#[test]
fn a_parcel_of_another_account_or_with_a_changed_bit_is_refused() {
    let (sender, receiver) = replicas(3);
    let parcel = sender.parcel(1);
    assert!(!receiver.install(1, &Parcel::unseal(AT.account, &parcel).unwrap().seal(AccountId(8))));
    for at in 0..parcel.len() {
        let mut changed = parcel.to_vec();
        changed[at] ^= 1;
        assert!(!receiver.install(1, &changed.into()));
    }
    assert!(receiver.install(1, &parcel));
}

#[test]
fn a_doubtful_segment_is_not_offered() {
    let (sender, without_blobs) = replicas(3);
    without_blobs.settle(EAGER, NOW_MS);
    assert_eq!(without_blobs.offer(1), Offer::Unfit);

    let Row { key, value } = sender.index_rows().swap_remove(2);
    sender.put(&key, None);
    let view = sender.view();
    let mut index = Reader::open(&view);
    assert_eq!((index.offer(EmailId(1)).unwrap(), index.need()), (Offer::Unfit, Some(Need::Repair)));
    sender.put(&key, Some(&value));
    sender.parcel(1);
    sender.review(Review::Rebuild);
    assert_eq!(sender.offer(1), Offer::Unfit);
}

#[test]
fn a_forged_parcel_causes_no_panic_and_leaves_a_valid_manifest() {
    let (sender, receiver) = replicas(12);
    receiver.store_blobs(&numbered(1..=12));
    receiver.destroy(12);
    let key = seal_key(AT.account);
    // The first parcel must be trimmed, and the second is written as it is.
    let with_deleted = sender.parcel(1);
    sender.destroy(12);
    sender.review(Review::Rebuild);
    sender.settle(Limits { step_emails: 12, ..EAGER }, NOW_MS);
    let parcels = [with_deleted, sender.parcel(1)];
    let config = ProptestConfig { cases: 500, failure_persistence: None, ..Default::default() };
    proptest!(config, |(is_whole in any::<bool>(), changes in vec(any::<(Index, u8)>(), 1..3))| {
        let mut payload = crate::rows::unseal(&key, &parcels[usize::from(is_whole)]).unwrap().to_vec();
        for (at, byte) in changes {
            *at.get_mut(&mut payload) = byte;
        }
        if receiver.install(1, &seal(&key, &payload).into()) {
            prop_assert_eq!(receiver.segments().len(), 1);
            Reader::open(&receiver.view()).candidates(&body("word").filter());
            receiver.index_rows().iter().for_each(|row| receiver.put(&row.key, None));
        }
    });
}

#[derive(Clone, Copy, Debug)]
enum Event {
    Add(u64),
    Destroy(Index),
    /// One replica applies the next changes.
    Apply(bool, usize),
    /// One replica makes a step by itself.
    Step(bool),
    /// One replica asks the other.
    Fetch(bool),
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        2 => (1..5_u64).prop_map(Event::Add),
        1 => any::<Index>().prop_map(Event::Destroy),
        3 => (any::<bool>(), 1..4_usize).prop_map(|(which, count)| Event::Apply(which, count)),
        3 => any::<bool>().prop_map(Event::Step),
        3 => any::<bool>().prop_map(Event::Fetch),
    ]
}

#[test]
fn replicas_that_lag_and_exchange_segments_agree_with_a_scan() {
    const EVENTS: usize = 80;
    let installed = std::cell::Cell::new(0);
    let cases = std::env::var("PROPTEST_CASES").ok().and_then(|cases| cases.parse().ok()).unwrap_or(8);
    let config =
        ProptestConfig { cases, max_shrink_iters: 50, failure_persistence: None, ..Default::default() };
    proptest!(config, |(events in vec(event(), EVENTS))| {
        let replicas = [Fixture::new(), Fixture::new()];
        replicas.iter().for_each(|replica| replica.store_blobs(&numbered(1..=4 * EVENTS as u64)));
        // The log has the ID of each email twice: for its arrival, and for its deletion.
        let mut log: Vec<u64> = Vec::new();
        let mut live = Vec::new();
        let mut last = 0;
        let mut applied = [0, 0];
        for event in events {
            match event {
                Event::Add(count) => {
                    log.extend(last + 1..=last + count);
                    live.extend(last + 1..=last + count);
                    last += count;
                }
                Event::Destroy(_) if live.is_empty() => {}
                Event::Destroy(which) => log.push(live.remove(which.index(live.len()))),
                Event::Apply(which, count) => {
                    let replica = &replicas[usize::from(which)];
                    for id in log.iter().skip(applied[usize::from(which)]).take(2 * count) {
                        if *id < replica.view().row().next_email.0 {
                            replica.destroy(*id);
                        } else {
                            replica.add_rows(&numbered(*id..=*id), NOW_MS);
                        }
                        applied[usize::from(which)] += 1;
                    }
                }
                Event::Step(which) => _ = replicas[usize::from(which)].step(EAGER, NOW_MS),
                Event::Fetch(which) => {
                    let replica = &replicas[usize::from(which)];
                    if let Step::Index(from) = replica.next_step()
                        && let Offer::Parcel(parcel) = replicas[usize::from(!which)].offer(from.0)
                        && replica.install(from.0, &parcel)
                    {
                        installed.set(installed.get() + 1);
                        replica.compare(&[body("common"), body("1x")]);
                    }
                }
            }
        }
        for replica in &replicas {
            replica.review(Review::Routine);
            replica.settle(EAGER, NOW_MS + crate::writer::DROPPED_MAX_MS);
            let existing: Vec<u64> = emails(&replica.view()).iter().map(|(id, _)| id.0).collect();
            prop_assert_eq!(&replica.proven(&body("common")), &existing);
            prop_assert_eq!(&replica.outlined(), &existing);
        }
    });
    assert!(installed.get() > 0);
}
