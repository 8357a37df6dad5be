//! Reads the input as a vCard, a time zone, and up to two calendar objects with a NUL between them: the
//! stored one, and its replacement or a message. Mail never goes to the user, and has only
//! CRLF line endings.

use estafette_dav::itip::{self, Actor, Booking, Incoming, Opened, Post, Recipient};
use estafette_dav::{Birthday, Calendar, TimeRange, Zone, card};

const YEAR_2027: TimeRange = TimeRange { start: 1_798_761_600, end: 1_830_297_600 };

fn is_own(address: &str) -> bool {
    address == "ann@example.org"
}

pub(super) fn run(data: &[u8]) {
    let text = String::from_utf8_lossy(data);
    let (first, second) = text.split_once('\0').unwrap_or((&text, ""));
    if let Ok(card) = card::parse(first) {
        assert!(card.to_string().starts_with("BEGIN:VCARD\r\n"));
    }
    if let Some(birthday) = Birthday::of_card(first) {
        assert!(Calendar::parse(&birthday.to_event("a")).is_ok());
        assert_eq!(Birthday::from_bytes(&birthday.to_bytes()), Some(birthday));
    }
    let Ok(mut stored) = Calendar::parse(first) else { return };
    let zone = Zone::parse(first).ok();
    let _ = (stored.bounds(), stored.busy(YEAR_2027, zone.as_ref(), &is_own), stored.for_others());
    if let Ok(expanded) = stored.expand(YEAR_2027, zone.as_ref()) {
        assert!(
            expanded.children.iter().all(|one| one.get("RRULE").is_none() || one.get("DTSTART").is_none())
        );
    }
    schedule(&mut stored, second);
}

fn schedule(stored: &mut Calendar, second: &str) {
    let actor = Actor {
        is_own: &is_own,
        is_organizer: &is_own,
        is_colleague: &|address| address.ends_with("@example.org"),
        is_member: &|_, _| None,
        address: "ann@example.org",
        cancelled: None,
        now: YEAR_2027.start,
    };
    let mut new = Calendar::parse(second).ok();
    if let Some(new) = &mut new {
        let mut booking = Booking::new(new, None, None, Actor { is_organizer: &|_| false, ..actor });
        booking.compare(stored);
        let _ = booking.finish();
        itip::merge(stored, new, actor);
        itip::keep_answers(Some(stored), new, actor, false);
        itip::note_deleted(stored, new, true);
    }
    if let Ok(opened) = Opened::parse(second, "bob@example.net".to_owned()) {
        let _ = (opened.standing(Some(stored), actor), opened.copy(Some(stored), actor));
    }
    for message in itip::schedule(Some(stored), new.as_mut(), actor).unwrap_or_default() {
        assert!(!message.purpose.has_status() || !message.to.iter().any(|to| is_own(to)));
        assert!(message.text.split("\r\n").all(|line| !line.contains(['\r', '\n'])));
    }
    let _ = Post::parse(second, actor.now);
    if let Some(message) = Incoming::parse(second) {
        let to =
            Recipient { is_own: &is_own, member: Some(("all@example.org", actor.address)), mailed: None };
        let _ =
            (message.deliver(None, to), message.deliver(Some(stored), to), message.refresh(stored, &is_own));
        let before = stored.root().clone();
        assert!(message.answer("bob@example.org", stored, actor).is_some() || *stored.root() == before);
    }
}
