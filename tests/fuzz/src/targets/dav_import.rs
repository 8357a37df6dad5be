//! Reads the input as a file of calendars or contacts, and as the multistatus of another server. A valid
//! piece stays valid when it is prepared for a subscription.

use estafette_dav::{Calendar, card, response, split};

pub(super) fn run(data: &[u8]) {
    let _ = response::read(data, &mut |one| {
        let _ = (one.hrefs("DAV:", "owner"), one.is("DAV:", "collection"));
    });
    let text = String::from_utf8_lossy(data);
    let cards = split::cards(&text).unwrap_or_default();
    assert!(cards.iter().map(split::Piece::size).sum::<usize>() <= text.len());
    for piece in cards {
        let _ = (card::parse(&piece.text()), piece.label());
    }
    for piece in split::calendar(&text).unwrap_or_default() {
        let text = piece.text();
        let _ = piece.label();
        let _ = split::essence(&text);
        let Ok(mut calendar) = Calendar::parse(&text) else { continue };
        calendar.remove_alarms();
        calendar.replace_uid("a");
        assert!(Calendar::parse(&calendar.root().to_string()).is_ok_and(|again| again.uid() == "a"));
    }
}
