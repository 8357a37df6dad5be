//! The texts of files that arrive after their emails were indexed.

use super::*;
use estafette_mailbox::extracted::{ExtractionAction, FileText};

const WHOLE: Limits = Limits { batch_emails: 1, step_emails: 16, ..SMALL };

fn store_text(fixture: &Fixture, id: usize, text: &str) {
    let (email, blob) = emails(&fixture.view())[id - 1];
    let texts = vec![FileText { name: "a.pdf".to_owned(), text: text.to_owned() }];
    fixture.apply(Action::Extraction(ExtractionAction::Store { email, blob, texts }), NOW_MS);
}

#[test]
fn only_the_late_emails_are_read_until_a_review_has_them_indexed() {
    let fixture = Fixture::new();
    fixture.add(&[1, 2, 3, 4].map(|number| format!("Content-Type: application/pdf\r\n\r\n{number}\r\n")));
    store_text(&fixture, 1, "first invoice");
    fixture.settle(WHOLE, NOW_MS);
    let searches = [body("invoice")];
    let [search] = &searches;
    assert_eq!((fixture.candidates(search), fixture.proven(search)), (vec![1], vec![1]));
    assert_eq!(Reader::open(&fixture.view()).cut_off(), []);

    store_text(&fixture, 2, "a contract");
    store_text(&fixture, 4, "second invoice");
    assert_eq!((fixture.candidates(search), fixture.proven(search)), (vec![1, 2, 4], vec![1]));
    assert_eq!(fixture.query(&searches), [[EmailId(1), EmailId(4)]]);
    fixture.compare(&searches);

    fixture.review(Review::Routine);
    fixture.settle(WHOLE, NOW_MS);
    assert_eq!((fixture.candidates(search), fixture.proven(search)), (vec![1, 4], vec![1, 4]));
    fixture.review(Review::Routine);
    assert_eq!(Reader::open(&fixture.view()).status().stale, 0);
}
