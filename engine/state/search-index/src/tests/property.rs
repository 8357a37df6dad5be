//! Indexed and scanned results are equal while mail changes, the writer runs, rows are damaged and
//! the power fails. A power failure cuts the write-ahead log at any byte, so it can undo mail that was
//! indexed, and other mail then gets the same IDs.

use super::*;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

/// Pieces that fold in unusual ways, join into longer words, or change under parsing.
const PIECES: [&str; 42] = [
    "a", "abc", "Ba", "c", "7", " ", " ", "  ", "\t", "\r\n ", ".", "-", "@", "<", ">", "\"", "\\", "(c)",
    ":", "é", "E\u{301}", "\u{301}", "\u{323}", "ß", "SS", "İ", "\u{307}", "ς", "ﬁ", "東", "京", "。",
    "\u{a0}", "½", "<b>", "&amp;", "e", "œ", "’", "\u{ad}", "&eacute;", "\u{11ab}",
];

fn text(pieces: std::ops::Range<usize>) -> impl Strategy<Value = String> {
    vec(select(&PIECES[..]), pieces).prop_map(|pieces| pieces.concat())
}

fn message() -> impl Strategy<Value = String> {
    (vec(text(0..8), 8), select(&["text/plain", "text/html", "message/rfc822"][..]), 1..28).prop_map(
        |(t, media_type, day)| {
            format!(
                "From: {} <{}@a>\r\nTo: {}\r\nSubject: {}\r\nDate: {day} Jan 2020 00:00 +0000\r\n\
                 References: <{day}@a>\r\nX-Ab: {}\r\nARC-Seal: {}\r\n\
                 Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\
                 Content-Type: {media_type}; charset=utf-8; name=\"{}\"\r\n\r\nCc: {}\r\n\r\n{}\r\n--b--\r\n",
                t[0], t[1], t[2], t[3], t[4], t[7], t[5], t[6], t[2],
            )
        },
    )
}

fn search() -> impl Strategy<Value = Search> {
    let leaf = prop_oneof![
        (select(&["Subject", "from", "To", "Cc", "X-Ab", "arc-seal"][..]), text(0..4))
            .prop_map(|(n, t)| Search::Header(n, t)),
        (select(&["From", "To"][..]), text(1..4)).prop_map(|(name, text)| Search::Address(name, text)),
        text(1..4).prop_map(Search::Body),
        text(1..4).prop_map(Search::Text),
    ];
    leaf.prop_recursive(2, 6, 3, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..3).prop_map(Search::And),
            vec(inner.clone(), 0..3).prop_map(Search::Or),
            inner.prop_map(|one| Search::Not(Box::new(one))),
        ]
    })
}

/// A search for a piece of a message, because random texts seldom match. The piece lies around a
/// character that is not ASCII, if there is one, because the rest is mostly the same in all messages.
fn excerpt(message: &str, at: Index) -> Search {
    let chars: Vec<char> = message.chars().collect();
    let unusual: Vec<usize> = (0..chars.len()).filter(|place| !chars[*place].is_ascii()).collect();
    let middle = if unusual.is_empty() { at.index(chars.len()) } else { *at.get(&unusual) };
    Search::Text(chars.iter().skip(middle.saturating_sub(middle % 4)).take(2 + middle % 7).collect())
}

#[derive(Clone, Debug)]
enum Event {
    Add(Vec<String>),
    Destroy(Index),
    Review(Review),
    /// Flips a bit of a row, deletes the row, or puts the value of another row in its place.
    Damage(Index, u8, Index),
}

fn event() -> impl Strategy<Value = Event> {
    prop_oneof![
        5 => vec(message(), 1..5).prop_map(Event::Add),
        3 => any::<Index>().prop_map(Event::Destroy),
        1 => select(&[Review::Routine, Review::Verify, Review::Rebuild][..]).prop_map(Event::Review),
        1 => (any::<Index>(), 0..3_u8, any::<Index>()).prop_map(|(row, how, at)| Event::Damage(row, how, at)),
    ]
}

fn damage(fixture: &Fixture, row: Index, how: u8, at: Index) {
    let rows = fixture.index_rows();
    if rows.is_empty() {
        return;
    }
    let Row { key, value } = row.get(&rows);
    let mut flipped = value.to_vec();
    *at.get_mut(&mut flipped) ^= 4;
    let other = Some(at.get(&rows)).filter(|other| other.key != *key).map(|other| &other.value[..]);
    fixture.put(key, [Some(&flipped[..]), None, other][usize::from(how)]);
}

fn added(events: &[Event]) -> Vec<String> {
    let messages = events.iter().map(|event| match event {
        Event::Add(messages) => messages.as_slice(),
        _ => &[],
    });
    messages.flatten().cloned().collect()
}

/// Plays the events while another thread runs the writer. Both threads compare after each of their
/// changes. Returns the number of emails that the index ruled out. The blobs must be stored already.
fn play(fixture: &Fixture, events: &[Event], searches: &[Search]) -> usize {
    /// Stops the writer even if a comparison fails.
    struct Stop<'a>(&'a AtomicBool);
    impl Drop for Stop<'_> {
        fn drop(&mut self) {
            self.0.store(true, Ordering::Relaxed);
        }
    }
    let stopped = AtomicBool::new(false);
    let (reviews, requested) = std::sync::mpsc::channel();
    std::thread::scope(|scope| {
        let stopped = &stopped;
        let _stop = Stop(stopped);
        scope.spawn(move || {
            while !stopped.load(Ordering::Relaxed) {
                if let Ok(review) = requested.try_recv() {
                    fixture.review(review);
                } else if fixture.step(Limits { threads: 2, ..SMALL }, NOW_MS) {
                    fixture.compare(searches);
                } else {
                    std::thread::sleep(std::time::Duration::from_millis(1));
                }
            }
        });
        let mut ruled_out = 0;
        for event in events {
            let existing = emails(&fixture.view());
            match event {
                Event::Add(messages) => fixture.add_rows(messages, NOW_MS),
                Event::Destroy(_) if existing.is_empty() => {}
                Event::Destroy(which) => fixture.destroy(which.get(&existing).0.0),
                Event::Review(review) => reviews.send(*review).unwrap(),
                Event::Damage(row, how, at) => damage(fixture, *row, *how, *at),
            }
            ruled_out += fixture.compare(searches);
        }
        ruled_out
    })
}

#[test]
fn the_index_never_rules_out_a_match() {
    let ruled_out = AtomicUsize::new(0);
    let cases = std::env::var("PROPTEST_CASES").ok().and_then(|cases| cases.parse().ok()).unwrap_or(8);
    let config =
        ProptestConfig { cases, max_shrink_iters: 50, failure_persistence: None, ..Default::default() };
    let lives = vec((vec(event(), 6..14), any::<Index>()), 2);
    let input = (lives, vec(search(), 8), any::<Index>());
    let mut runner = proptest::test_runner::TestRunner::new(config);
    let result = runner.run(&input, |(lives, mut searches, at)| {
        let mut fixture = Fixture::new();
        for (events, lost) in &lives {
            // Only this write is synced, so the power failure can undo any of the later ones.
            let messages = added(events);
            fixture.store_blobs(&messages);
            searches.extend(messages.iter().map(|message| excerpt(message, at)));
            let synced = fixture.wal_bytes();
            ruled_out.fetch_add(play(&fixture, events, &searches), Ordering::Relaxed);
            let written = fixture.wal_bytes();
            let unsynced = usize::try_from(written - synced).unwrap();
            fixture = fixture.crashed(written - lost.index(unsynced + 1) as u64);
            ruled_out.fetch_add(fixture.compare(&searches), Ordering::Relaxed);
        }
        fixture.review(Review::Verify);
        fixture.settle(Limits { batch_emails: 1, ..SMALL }, NOW_MS);
        assert_eq!(Reader::open(&fixture.view()).status().unindexed, 0);
        assert_eq!(fixture.candidates(&body("absent")), [0; 0]);
        ruled_out.fetch_add(fixture.compare(&searches), Ordering::Relaxed);
        Ok(())
    });
    result.unwrap();
    assert!(ruled_out.into_inner() > 200);
}

#[test]
fn the_index_proves_only_what_a_scan_finds() {
    let proven = AtomicUsize::new(0);
    let cases = std::env::var("PROPTEST_CASES").ok().and_then(|cases| cases.parse().ok()).unwrap_or(4);
    let config =
        ProptestConfig { cases, max_shrink_iters: 50, failure_persistence: None, ..Default::default() };
    let input = (vec(message(), 30), vec(search(), 60));
    let result = proptest::test_runner::TestRunner::new(config).run(&input, |(messages, mut searches)| {
        for word in PIECES.into_iter().chain(["b", "amp", "aa"]).map(str::to_owned) {
            searches.extend([body(&word), Search::Address("From", word.clone()), Search::Text(word)]);
        }
        // Pieces of the messages, which hold phrases.
        for (number, message) in messages.iter().enumerate() {
            let text: Vec<char> = message.rsplit("\r\n\r\n").next().unwrap().chars().collect();
            let excerpts = text.windows(3 + number % 6).take(6).map(String::from_iter);
            searches.extend(excerpts.flat_map(|text| [body(&format!("\"{text}\"")), body(&text)]));
        }
        let fixture = Fixture::new();
        fixture.add(&messages);
        let scanned = fixture.query(&searches);
        fixture.settle(SMALL, NOW_MS);
        assert_eq!(fixture.query(&searches), scanned);
        fixture.compare(&searches);
        proven.fetch_add(searches.iter().map(|search| fixture.proven(search).len()).sum(), Ordering::Relaxed);
        Ok(())
    });
    result.unwrap();
    assert!(proven.into_inner() > 200);
}
