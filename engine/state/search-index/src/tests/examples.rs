use super::*;
use crate::writer::DROPPED_MAX_MS;
use estafette_mailbox::{CHANGE_RETENTION_MS, Email};

const EAGER: Limits = Limits { batch_emails: 1, ..SMALL };

pub(super) fn numbered(numbers: std::ops::RangeInclusive<u64>) -> Vec<String> {
    numbers.map(|number| format!("Subject: letter {number}\r\n\r\nword{number}x common\r\n")).collect()
}

fn samples() -> Fixture {
    let fixture = Fixture::new();
    let messages = [
        "From: \"Zo\\e\" <zo(comment).e@example.org>\r\nTo: team: ann@example.org;\r\nSubject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\n\
         Date: Thu, 1 Jan 1970 02:00:00 +0100\r\nMessage-ID: <\"1\"@a>\r\n\r\nThe quick brown\r\nfox\r\n",
        "Subject: html\r\nIn-Reply-To: <1@a> <2@a>\r\nContent-Type: text/html\r\n\r\n\
         <table><td>caf&eacute; <b>cr</b>&egrave;me &lt;3</td></table>\r\n",
        "Subject: 会議\r\nReferences: <none> <0@a>\r\n <1@a>\r\nIn-Reply-To: <9@a>\r\n\r\n明日は東京都で会議です。\r\n",
        "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\nContent-Type: image/png\r\n\
         Content-Disposition: attachment; filename*=utf-8''%C3%9Cbersicht.png\r\n\r\nquick\r\n--b--\r\n",
    ];
    fixture.add(&messages.map(str::to_owned));
    fixture.settle(EAGER, NOW_MS);
    fixture
}

#[test]
fn only_emails_with_the_words_are_proposed() {
    let fixture = samples();
    let text = |text: &str| Search::Text(text.to_owned());
    let cases: [(Search, &[u64]); 14] = [
        (body("UICK"), &[1]),
        (body("ick bro"), &[1]),
        (body("qui brown"), &[]),
        (body("quick rown"), &[]),
        (body("京都"), &[3]),
        (body("grüsse"), &[]),
        (text("GRÜSSE"), &[1]),
        (text("subject: gr"), &[1]),
        (text("übersicht.png"), &[4]),
        (Search::Header("subject", "議".to_owned()), &[3]),
        (Search::Address("From", "zoe <".to_owned()), &[1]),
        (Search::Or(vec![body("fox"), body("table")]), &[1, 2]),
        (Search::And(vec![body("fox"), body("table")]), &[]),
        (body("--"), &[1, 2, 3, 4]),
    ];
    for (search, expected) in cases {
        assert_eq!(fixture.candidates(&search), expected, "{search:?}");
        fixture.compare(&[search]);
    }
    assert!(text("übersicht.png").matches(&mut Content::new(fixture.source(), emails(&fixture.view())[3].1)));
}

#[test]
fn a_single_word_is_proven_in_its_own_field() {
    let fixture = samples();
    let not = |search| Search::Not(Box::new(search));
    let cases: [(Search, &[u64]); 11] = [
        (body("UICK"), &[1]),
        (body("quick brown"), &[1]),
        (body("eacute"), &[2]),
        (body("crème"), &[2]),
        (body("übersicht"), &[]),
        (Search::Text("übersicht".to_owned()), &[4]),
        (Search::Address("To", "ann".to_owned()), &[1]),
        (Search::Address("From", "zoe".to_owned()), &[]),
        (Search::Header("References", "html".to_owned()), &[]),
        (not(body("fox brown")), &[1, 2, 3, 4]),
        (Search::And(vec![body("fox"), body("--")]), &[]),
    ];
    for (search, expected) in cases {
        assert_eq!(fixture.proven(&search), expected, "{search:?}");
        fixture.compare(&[search]);
    }
    let view = fixture.view();
    let filter = EmailFilter::And(vec![body("crème café").for_jmap(), EmailFilter::Other(())]);
    let search = EmailSearch::new(fixture.source(), &mut Reader::open(&view), &filter).unwrap();
    let email = view.email(EmailId(2)).unwrap().unwrap();
    let never_read = || Err(Error::TooManyTerms);
    for other in [false, true] {
        assert_eq!(search.matches(&email, &mut |(), _| Ok(other), &never_read).unwrap(), other);
    }
}

#[test]
fn a_signature_is_found_only_by_the_name_of_its_header() {
    let fixture = Fixture::new();
    let inner = "ARC-Seal: b=zq2\r\n\r\nhello\r\n";
    fixture.add(&[format!("dkim-signature: v=1;\r\n b=zq1\r\nContent-Type: message/rfc822\r\n\r\n{inner}")]);
    fixture.settle(EAGER, NOW_MS);
    for (search, is_match) in [
        (Search::Text("zq".to_owned()), false),
        (Search::Text("DKIM-Signature:".to_owned()), true),
        (Search::Header("DKIM-Signature", "zq1".to_owned()), true),
    ] {
        let content = &mut Content::new(fixture.source(), emails(&fixture.view())[0].1);
        assert_eq!(
            [search.matches(content), fixture.candidates(&search) == [1]],
            [is_match; 2],
            "{search:?}"
        );
    }
}

#[test]
fn sort_keys_follow_rfc_5256() {
    let fixture = samples();
    let view = fixture.view();
    let check = |(id, _): &(EmailId, BlobHash), keys: &SortKeys<'_>| {
        if id.0 == 1 {
            assert_eq!((keys.sent, keys.subject, keys.from.name), (Some(3600), "Grüße", "Zoe"));
            assert_eq!((keys.to.local, keys.cc), ("team", SortAddress::default()));
        }
        (keys.message_id, keys.references.to_vec())
    };
    // The index needs no blobs.
    let email = |email: &(EmailId, BlobHash)| (email.0, BlobHash([0; 32]));
    let ids = Reader::open(&view)
        .sort_keys(fixture.source(), &emails(&view), email, ALL_KEYS, drop, check)
        .unwrap();
    let root = ids[0].0.unwrap();
    assert_eq!(ids[1], (None, vec![root]));
    assert!(matches!(ids[2].1[..], [first, last] if first != root && last == root));
    assert_eq!(ids[3], (None, Vec::new()));
}

#[test]
fn jmap_searches_ignore_markup_and_have_snippets() {
    let fixture = samples();
    let view = fixture.view();
    let all: Vec<Email> = (1..=4).map(|id| view.email(EmailId(id)).unwrap().unwrap()).collect();
    let prepare =
        |filter: &EmailFilter<u64>| EmailSearch::new(fixture.source(), &mut Reader::open(&view), filter);
    let text = |field, text: &str| EmailFilter::Text(field, text.to_owned());
    let cases: [(EmailFilter<u64>, &[u64]); 11] = [
        (text(TextField::Body, "crème CAFÉ"), &[2]),
        (text(TextField::Body, "table"), &[]),
        (text(TextField::Body, "\"brown fox\""), &[1]),
        (text(TextField::Body, "\"fox brown\""), &[]),
        (text(TextField::Text, "fox grüße ann@"), &[1]),
        (text(TextField::Text, "übersicht"), &[4]),
        (text(TextField::Cc, "ann"), &[]),
        (text(TextField::Cc, " "), &[1, 2, 3, 4]),
        (EmailFilter::Header("in-reply-to".to_owned(), None), &[2, 3]),
        (EmailFilter::Not(Box::new(text(TextField::Subject, "html"))), &[1, 3, 4]),
        (EmailFilter::Or(vec![text(TextField::Text, "東京"), EmailFilter::Other(1)]), &[1, 3]),
    ];
    for (filter, expected) in cases {
        let search = prepare(&filter).unwrap();
        let is_match = |email: &&Email| {
            search.matches(email, &mut |id, email| Ok::<_, Error>(email.id.0 == *id), &|| Ok(())).unwrap()
        };
        let found: Vec<u64> = all.iter().filter(is_match).map(|email| email.id.0).collect();
        assert_eq!(found, expected, "{filter:?}");
    }
    let not_cafe = EmailFilter::Not(Box::new(text(TextField::Body, "café au lait")));
    let search = prepare(&EmailFilter::And(vec![text(TextField::Text, "crème htm"), not_cafe])).unwrap();
    assert_eq!(search.candidates(10), Some(vec![EmailId(2)]));
    let Snippet { subject, preview, .. } = search.snippet(&all[1]).unwrap();
    assert_eq!(subject.unwrap(), "<mark>htm</mark>l");
    assert_eq!(preview.unwrap(), "café <mark>crème</mark> &lt;3");
    assert_eq!(search.snippet(&all[0]).unwrap(), Snippet::default());
    assert!(matches!(prepare(&text(TextField::Text, &"a ".repeat(TERMS_MAX + 1))), Err(Error::TooManyTerms)));
}

#[test]
fn a_search_can_be_stopped_between_the_conditions_on_one_email() {
    let fixture = samples();
    let view = fixture.view();
    // The email has the words of this text, so the index cannot decide.
    let absent = EmailFilter::Not(Box::new(body("fox-brown").for_jmap()));
    let filter = EmailFilter::And(vec![absent; 10]);
    let search = EmailSearch::new(fixture.source(), &mut Reader::open(&view), &filter).unwrap();
    let reads = std::cell::Cell::new(0);
    let may_read = || if reads.replace(reads.get() + 1) < 3 { Ok(()) } else { Err(Error::TooManyTerms) };
    let email = view.email(EmailId(1)).unwrap().unwrap();
    assert!(search.matches(&email, &mut |(), _| Ok(true), &may_read).is_err());
    assert_eq!(reads.get(), 4);
}

#[test]
fn new_mail_is_a_candidate_until_it_is_indexed_and_segments_merge() {
    let fixture = Fixture::new();
    fixture.add(&numbered(1..=1));
    assert!(!fixture.step(SMALL, NOW_MS) && fixture.index_rows().is_empty());
    assert_eq!(fixture.candidates(&body("absent")), [1]);
    fixture.add(&numbered(2..=27));
    fixture.settle(Limits { batch_emails: 27, ..SMALL }, NOW_MS);
    fixture.add(&numbered(28..=28));
    assert_eq!(fixture.segments(), [12, 12, 3]);
    // The manifest, the segments with three fields and the pairs each, and a page of outlines.
    assert_eq!(fixture.index_rows().len(), 1 + 3 * 12 + 1);
    assert_eq!(fixture.candidates(&body("word17x")), [17, 28]);
    let status = Reader::open(&fixture.view()).status();
    assert_eq!((status.indexed, status.unindexed, status.stale), (27, 1, 0));
}

#[test]
fn mail_is_due_at_the_end_of_a_batch_or_on_request() {
    let fixture = Fixture::new();
    let limits = Limits { batch_emails: 4, ..SMALL };
    let next = |due_below| {
        let view = fixture.view();
        Writer::open(fixture.source(), &view).unwrap().due_below(due_below).next_step(limits, NOW_MS)
    };
    fixture.add(&numbered(1..=3));
    assert_eq!([next(0), next(1), next(2)], [Step::Other, Step::Other, Step::Index(EmailId(1))]);
    fixture.settle(EAGER, NOW_MS);
    // The indexer is woken only by the end of a batch, so it must not wait for four more emails.
    fixture.add(&numbered(4..=4));
    assert_eq!(next(0), Step::Index(EmailId(4)));
    fixture.settle(limits, NOW_MS);
    fixture.review(Review::Rebuild);
    assert_eq!(next(0), Step::Rebuild(EmailId(4)));
}

#[test]
fn segments_merge_even_if_four_of_them_do_not_fit() {
    let fixture = Fixture::new();
    fixture.add(&numbered(1..=20));
    fixture.settle(Limits { step_emails: 5, ..SMALL }, NOW_MS);
    assert_eq!(fixture.segments(), [15, 5]);
    assert_eq!(fixture.candidates(&body("word15x")), [15]);
}

#[test]
fn a_step_builds_a_segment_in_each_thread() {
    let fixture = Fixture::new();
    fixture.add(&numbered(1..=11));
    assert!(fixture.step(Limits { threads: 4, ..SMALL }, NOW_MS));
    assert_eq!(fixture.segments(), [3, 3, 3]);
    assert_eq!(fixture.candidates(&body("word5x")), [5, 10, 11]);
}

#[test]
fn parts_are_read_across_the_chunks_of_a_blob() {
    let fixture = Fixture::new();
    let filler = format!("{}\r\n", "f".repeat(98)).repeat(20);
    let part = |number: usize| format!("--b\r\nX-Part: name{number}x\r\n\r\nword{number}x {filler}\r\n");
    let parts: String = (0..600).map(part).collect();
    let head = "MIME-Version: 1.0\r\nContent-Type: multipart/mixed; boundary=b";
    fixture.add(&[format!("{head}\r\n\r\n{parts}--b--\r\n")]);
    fixture.settle(EAGER, NOW_MS);
    let mut number = 0;
    let check = &mut |text: &str| {
        assert_eq!(text, format!("word{number}x {filler}"));
        number += 1;
        false
    };
    Content::new(fixture.source(), emails(&fixture.view())[0].1).body(check).unwrap();
    assert_eq!(number, 600);
    let candidates = |text: &str| fixture.candidates(&Search::Text(text.to_owned()));
    assert_eq!([candidates("X-Part: name599x"), candidates("word599x fff")], [[1], [1]]);
    assert_eq!(candidates("name599x word599x"), [0; 0], "no text spans a header and a body");
    assert_eq!(fixture.candidates(&body("name599x")), [0; 0]);
}

#[test]
fn the_words_of_deleted_mail_are_removed() {
    let fixture = Fixture::new();
    fixture.add(&numbered(1..=12));
    fixture.settle(SMALL, NOW_MS);
    let has = |number: u64| {
        let word = format!("word{number}x");
        fixture.index_rows().iter().any(|row| memchr::memmem::find(&row.value, word.as_bytes()).is_some())
    };
    let sweep = |now_ms| {
        fixture.review(Review::Routine);
        fixture.settle(SMALL, now_ms);
    };
    fixture.destroy(5);
    sweep(NOW_MS + DROPPED_MAX_MS - 1);
    assert!(has(5));
    sweep(NOW_MS + DROPPED_MAX_MS);
    assert!(!has(5) && has(6));
    // A quarter of a segment goes at once.
    (1..=3).for_each(|id| fixture.destroy(id));
    sweep(NOW_MS);
    assert_eq!(fixture.segments(), [8]);
    // The change is trimmed from the log before the writer has read it.
    fixture.destroy(4);
    fixture.store_blobs(&numbered(13..=13));
    fixture.add_rows(&numbered(13..=13), NOW_MS + 2 * CHANGE_RETENTION_MS);
    let view = fixture.view();
    assert!(view.log(Manifest::read(&view).unwrap().position, 1).unwrap().is_none());
    sweep(NOW_MS + 2 * CHANGE_RETENTION_MS);
    assert!(!has(4));
    assert_eq!(fixture.candidates(&body("word9x")), [9, 13]);
}

#[test]
fn damage_to_any_row_is_bypassed_and_repaired() {
    let fixture = Fixture::new();
    fixture.add(&numbered(1..=3));
    fixture.settle(SMALL, NOW_MS);
    let search = Search::Text("word2x".to_owned());
    let mut noticed = 0;
    // The last row is a page of outlines, which belongs to no segment.
    for number in 0..fixture.index_rows().len() - 1 {
        let Row { key, value } = fixture.index_rows().swap_remove(number);
        let mut value = value.to_vec();
        let middle = value.len() / 2;
        value[middle] ^= 1;
        fixture.put(&key, Some(&value));
        fixture.compare(std::slice::from_ref(&search));
        let view = fixture.view();
        let mut index = Reader::open(&view);
        index.candidates(&search.filter());
        index.sort_keys(fixture.source(), &emails(&view), |email| *email, ALL_KEYS, drop, |_, _| ()).unwrap();
        noticed += usize::from(index.need() == Some(Need::Repair));
        fixture.review(Review::Verify);
        assert_eq!(fixture.segments(), [0; 0]);
        fixture.settle(SMALL, NOW_MS);
        assert_eq!(fixture.candidates(&search), [2]);
    }
    // The pairs, and the postings of the two fields without the word, were not read.
    assert_eq!(noticed, 13 - 3);
}

#[test]
fn a_rebuild_replaces_one_segment_at_a_time() {
    let fixture = Fixture::new();
    fixture.add(&numbered(1..=24));
    fixture.settle(SMALL, NOW_MS);
    let mut old = fixture.index_rows();
    // The page of outlines keeps its key.
    old.pop();
    fixture.review(Review::Rebuild);
    assert_eq!(Reader::open(&fixture.view()).status().stale, 24);
    while fixture.step(SMALL, NOW_MS) {
        assert!(fixture.compare(&[body("word7x")]) >= 11);
    }
    assert_eq!((fixture.segments(), Reader::open(&fixture.view()).status().stale), (vec![12, 12], 0));
    assert!(fixture.index_rows().iter().skip(1).all(|new| old.iter().all(|old| old.key != new.key)));
    assert_eq!(next_indexed(&fixture.store, None).unwrap(), Some(AT));
    assert_eq!(next_indexed(&fixture.store, Some(AT)).unwrap(), None);
    remove(&fixture.store, AT).unwrap();
    assert!(fixture.index_rows().is_empty());
}

#[test]
fn an_index_that_is_ahead_of_the_rows_is_ignored() {
    let ahead = Fixture::new();
    let behind = Fixture::new();
    ahead.add(&numbered(1..=3));
    behind.add(&numbered(1..=3));
    ahead.destroy(2);
    ahead.settle(SMALL, NOW_MS);
    ahead.index_rows().iter().for_each(|row| behind.put(&row.key, Some(&row.value)));
    assert_eq!(behind.candidates(&body("word2x")), [1, 2, 3]);
    behind.settle(SMALL, NOW_MS);
    assert_eq!(behind.candidates(&body("word2x")), [2]);
}

#[test]
fn quoted_encoded_data_is_scanned_instead_of_indexed() {
    let fixture = Fixture::new();
    let data: String = (0..5000).map(|number| format!("> {number:060}\r\n")).collect();
    let chinese: String = (0..1000).map(|number| format!("{}{number} ", "東".repeat(20))).collect();
    fixture.add(&[
        format!("Content-Type: text/html\r\n\r\nbefore <img alt='{data}'> after"),
        format!("Content-Type: text/plain; charset=utf-8\r\n\r\n{chinese}"),
    ]);
    fixture.settle(SMALL, NOW_MS);
    let view = fixture.view();
    assert!(Reader::open(&view).status().bytes < 150_000);
    assert_eq!([fixture.candidates(&body("absent")), fixture.proven(&body("before"))], [vec![1], vec![1]]);
    for word in ["after", "04999", "absent"] {
        fixture.compare(&[body(word), Search::Not(Box::new(body(word))), Search::Text(word.to_owned())]);
    }
}

#[test]
fn unreadable_and_huge_emails_are_always_candidates() {
    let fixture = Fixture::new();
    let words: String = (0..90_000).map(|number| format!("w{number} ")).collect();
    fixture.add(&[format!("Subject: log\r\n\r\n{words}")]);
    fixture.add_rows(&numbered(2..=2), NOW_MS);
    fixture.add(&numbered(3..=12));
    fixture.settle(SMALL, NOW_MS);
    let subject = Search::Header("Subject", "absent".to_owned());
    assert_eq!(fixture.segments(), [12]);
    assert_eq!((fixture.candidates(&body("w89999")), fixture.candidates(&subject)), (vec![1, 2], vec![2]));
    assert_eq!([fixture.proven(&body("w89999")), fixture.proven(&body("w17"))], [vec![], vec![1]]);
    fixture.review(Review::Routine);
    assert!(!fixture.step(SMALL, NOW_MS));
    // The blob arrives from another node.
    fixture.store_blobs(&numbered(2..=2));
    fixture.compare(&[body("word2x")]);
    fixture.review(Review::Routine);
    fixture.settle(SMALL, NOW_MS);
    assert_eq!(fixture.candidates(&subject), [0; 0]);
}
