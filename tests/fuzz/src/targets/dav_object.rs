//! Reads the input as a vCard, a time zone, and up to two calendar objects with a NUL between them: the
//! stored one, and its replacement or a reply. Mail never goes to the user, and has only
//! CRLF line endings.

use estafette_dav::itip::{self, Actor, Reply};
use estafette_dav::{Calendar, TimeRange, Zone, card};

const YEAR_2027: TimeRange = TimeRange { start: 1_798_761_600, end: 1_830_297_600 };

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let (first, second) = text.split_once('\0').unwrap_or((&text, ""));
    if let Ok(card) = card::parse(first) {
        assert!(card.to_string().starts_with("BEGIN:VCARD\r\n"));
    }
    let Ok(mut stored) = Calendar::parse(first) else { return };
    let zone = Zone::parse(first).ok();
    let _ = (stored.bounds(), stored.busy(YEAR_2027, zone.as_ref()));
    if let Ok(expanded) = stored.expand(YEAR_2027, zone.as_ref()) {
        assert!(
            expanded.children.iter().all(|one| one.get("RRULE").is_none() || one.get("DTSTART").is_none())
        );
    }
    let actor = Actor { is_own: &|address| address == "ann@example.org", now: YEAR_2027.start };
    let mut new = Calendar::parse(second).ok();
    for message in itip::schedule(Some(&stored), new.as_mut(), actor).unwrap_or_default() {
        assert!(!message.to.iter().any(|to| (actor.is_own)(to)));
        assert!(message.text.split("\r\n").all(|line| !line.contains(['\r', '\n'])));
    }
    if let Some(reply) = Reply::parse(second) {
        let before = stored.root().clone();
        assert!(reply.apply("bob@example.org", &mut stored, actor) || *stored.root() == before);
    }
}
