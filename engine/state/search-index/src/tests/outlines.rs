//! The outlines, and the structures that are made from them.

use super::*;
use crate::writer::DROPPED_MAX_MS;
use estafette_mime::Structure;
use estafette_storage::rows_read;

fn indexed(messages: &[String]) -> (Fixture, Vec<(EmailId, BlobHash)>) {
    let fixture = Fixture::new();
    fixture.add(messages);
    fixture.settle(Limits { batch_emails: 1, threads: 3, ..SMALL }, NOW_MS);
    let all = emails(&fixture.view());
    (fixture, all)
}

fn outlined(fixture: &Fixture, all: &[(EmailId, BlobHash)]) -> Vec<u64> {
    let mut outlines = Outlines::new(&fixture.store, AT);
    all.iter().filter(|(id, blob)| outlines.get(*id, blob).is_some()).map(|(id, _)| id.0).collect()
}

#[test]
fn outlines_are_read_by_the_page_and_leave_with_their_emails() {
    let messages: Vec<String> = (1..=70).map(|number| format!("Subject: {number}\r\n\r\nx\r\n")).collect();
    let (fixture, all) = indexed(&messages);
    let before = rows_read();
    assert_eq!(outlined(&fixture, &all), Vec::from_iter(1..=70));
    assert_eq!(rows_read() - before, 3);
    assert!(outlined(&fixture, &[(all[0].0, all[1].1)]).is_empty(), "the outline is of another blob");

    (2..70).for_each(|id| fixture.destroy(id));
    fixture.review(Review::Routine);
    fixture.settle(SMALL, NOW_MS + DROPPED_MAX_MS);
    assert_eq!(outlined(&fixture, &all), [1, 70]);
}

#[test]
fn an_outline_and_the_header_make_the_structure() {
    let messages = [
        "From: A <a@b>\r\nContent-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nx\r\n--b--\r\n"
            .to_owned(),
        "Subject: no end".to_owned(),
        "\r\nno header".to_owned(),
        format!("{}\r\nx", "X-Long: header\r\n".repeat(5000)),
    ];
    let (fixture, all) = indexed(&messages);
    let mut outlines = Outlines::new(&fixture.store, AT);
    let structures = Structures::default();
    for ((id, blob), message) in all.iter().zip(&messages) {
        let outline = outlines.get(*id, blob).unwrap();
        let parsed = Structure::of([message.as_bytes()]);
        assert_eq!(structures.decode_outline(blob, outline, true).unwrap().parts(), parsed.parts());
        assert!(structures.cached_outline(blob).is_some() && structures.cached(blob).is_none());
        assert_eq!(*structures.read_with(&fixture.store, blob, Some(outline)).unwrap().unwrap(), parsed);
        assert_eq!(*structures.cached(blob).unwrap(), parsed);
        assert!(fixture.store.read(Family::Structure, blob.as_ref()).unwrap().is_none());
    }
}
