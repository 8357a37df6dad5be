//! Accents, phrases, and the segments of version 0.1.0.

use super::*;
use crate::draft::Draft;
use crate::rows::Part;
use crate::sort::Column;
use crate::words::Field;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;

const EAGER: Limits = Limits { batch_emails: 1, ..SMALL };

fn message(subtype: &str, text: &str) -> String {
    format!("Content-Type: text/{subtype}; charset=utf-8\r\n\r\n{text}")
}

fn in_jmap(fixture: &Fixture, text: &str) -> Vec<u64> {
    fixture.query(&[body(&format!("\"{text}\""))]).concat().into_iter().map(|id| id.0).collect()
}

#[test]
fn only_imap_tells_accents_apart_and_only_if_the_string_has_some() {
    let fixture = Fixture::new();
    fixture.add(&[
        message("plain", "Cette réunion de l’équipe, 사강"),
        message("plain", "REUNION ANNULEE, oeuvre"),
        message("html", "<p>R&eacute;u&shy;nion, &OElig;uvre</p>"),
    ]);
    fixture.settle(EAGER, NOW_MS);
    let cases: [(&str, &[u64], &[u64]); 6] = [
        ("reunion", &[1, 2, 3], &[1, 2, 3]),
        ("réunion", &[1, 3], &[1, 2, 3]),
        ("oeuvre", &[2, 3], &[2, 3]),
        ("œuvre", &[3], &[2, 3]),
        ("cette reunion", &[1], &[1]),
        ("사가", &[], &[]),
    ];
    for (text, imap, jmap) in cases {
        assert_eq!([fixture.proven(&body(text)), fixture.candidates(&body(text))], [imap; 2], "{text}");
        assert_eq!(in_jmap(&fixture, text), jmap, "{text}");
        fixture.compare(&[body(text)]);
    }
    assert_eq!(in_jmap(&fixture, "l'equipe"), [1]);
}

#[test]
fn two_words_are_decided_without_reading() {
    let fixture = Fixture::new();
    fixture.add(&[
        message("plain", "reopen sources"),
        message("plain", "open\r\nsource"),
        message("plain", "source open, source"),
        message("html", "<img alt='open source'>"),
        message("html", "<b>open</b> source"),
    ]);
    fixture.settle(Limits { step_emails: 1, ..EAGER }, NOW_MS);
    let search = body("open source");
    assert_eq!([fixture.proven(&search), fixture.candidates(&search)], [[1, 4, 5]; 2]);
    assert_eq!(in_jmap(&fixture, "open source"), [1, 2, 5]);
    assert_eq!(fixture.candidates(&body("source open source")), [0; 0]);
}

#[test]
fn a_block_of_base64_is_neither_indexed_nor_read() {
    let fixture = Fixture::new();
    let data: String = (0..5000).map(|number| format!("{number:060}+")).collect();
    fixture.add(&[message("html", &format!("before <img src='data:,{data}'> after"))]);
    fixture.settle(EAGER, NOW_MS);
    assert!(Reader::open(&fixture.view()).status().bytes < 1000);
    assert_eq!([fixture.candidates(&body("04999")), fixture.proven(&body("after"))], [vec![], vec![1]]);
    fixture.compare(&[body("04999")]);
}

#[test]
fn a_segment_of_the_previous_version_serves_until_it_is_replaced() {
    let fixture = Fixture::new();
    fixture.add(&[message("plain", "l’équipe unie"), message("plain", "autre")]);
    let view = fixture.view();
    let mut draft = Draft::default();
    for email in [1, 2] {
        draft.add_email(EmailId(email));
        Column::ALL.into_iter().for_each(|column| draft.add_record(column, &[]));
    }
    for (word, ordinal) in [("autre", 1), ("l’e\u{301}quipe", 0), ("unie", 0)] {
        draft.words.add(Field::Body, word.as_bytes(), &[ordinal]);
    }
    let mut manifest = Manifest::empty(&view);
    let mut batch = Batch::new();
    let mut segment = draft.write(AT, manifest.take_number(), 1..3, &mut batch);
    segment.version = None;
    batch.delete(Family::Search, Part::Pairs.key(AT, segment.number));
    manifest.insert(segment);
    manifest.write(&view, &mut batch);
    fixture.store.apply_batch(batch).unwrap();

    let searches = ["equipe", "équipe", "l'equipe", "equipe unie"].map(body);
    let view = fixture.view();
    assert_eq!(Reader::open(&view).status().stale, 2);
    assert_eq!(Reader::open(&view).offer(EmailId(1)).unwrap(), Offer::Unfit);
    assert_eq!(
        Writer::open(fixture.source(), &view).unwrap().next_step(EAGER, NOW_MS),
        Step::Upgrade(EmailId(3))
    );
    for _ in ["before", "after"] {
        assert!(searches.iter().all(|search| fixture.candidates(search) == [1]));
        fixture.compare(&searches);
        fixture.settle(EAGER, NOW_MS);
    }
    assert_eq!(
        (Reader::open(&fixture.view()).status().stale, fixture.proven(&body("equipe unie"))),
        (0, vec![1])
    );
}

#[test]
fn phrases_are_found_as_by_a_scan_after_merges_and_deletions() {
    const WORDS: [&str; 14] =
        ["abe", "abé", "bea", "é", "e", "7", " ", " ", " ", " ", "\r\n", ", ", "<i>", "<p abe bea>"];
    let text = |len| vec(select(&WORDS[..]), len).prop_map(|pieces| pieces.concat());
    let messages = vec((select(&["plain", "html"][..]), text(0..30)), 24);
    let config =
        ProptestConfig { cases: 4, max_shrink_iters: 50, failure_persistence: None, ..Default::default() };
    let input = (messages, vec(text(3..6), 150));
    let result = proptest::test_runner::TestRunner::new(config).run(&input, |(messages, texts)| {
        let fixture = Fixture::new();
        fixture.add(&Vec::from_iter(messages.iter().map(|(subtype, text)| message(subtype, text))));
        let scanned: Vec<_> = texts.iter().map(|text| in_jmap(&fixture, text)).collect();
        fixture.settle(SMALL, NOW_MS);
        (1..=4).for_each(|id| fixture.destroy(id));
        fixture.review(Review::Routine);
        fixture.settle(SMALL, NOW_MS);
        for (text, mut expected) in texts.iter().zip(scanned) {
            expected.retain(|id| *id > 4);
            assert_eq!(in_jmap(&fixture, text), expected, "{text:?}");
        }
        fixture.compare(&Vec::from_iter(texts.iter().map(|text| body(text))));
        Ok(())
    });
    result.unwrap();
}
