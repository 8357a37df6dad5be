//! Tests which changes guests are told of. The tests of the server cover the rest.

use super::{Actor, Incoming, Purpose, schedule};
use crate::Calendar;

const WEEKLY: &str = "DTSTART:20900301T100000Z\nDURATION:PT1H\nSUMMARY:Tea\nRRULE:FREQ=WEEKLY;COUNT=30\n";

fn meeting(lines: &str) -> Calendar {
    let people = "ORGANIZER:mailto:ann@example.org\nATTENDEE;PARTSTAT=ACCEPTED:mailto:bob@example.net\n";
    Calendar::parse(&format!(
        "BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:a\n{people}{lines}END:VEVENT\nEND:VCALENDAR\n"
    ))
    .unwrap()
}

fn ann() -> Actor<'static> {
    Actor {
        is_own: &|address| address == "ann@example.org",
        is_organizer: &|address| address == "ann@example.org",
        is_colleague: &|_| false,
        is_member: &|_, _| None,
        address: "ann@example.org",
        cancelled: None,
        now: 0,
    }
}

/// The messages for a change of [`WEEKLY`], and whether the guest must answer again.
fn effect(old: &str, new: &str) -> (Vec<Purpose>, bool) {
    assert!(WEEKLY.contains(old));
    let mut changed = meeting(&WEEKLY.replace(old, new));
    let messages = schedule(Some(&meeting(WEEKLY)), Some(&mut changed), ann()).unwrap();
    (
        messages.iter().map(|message| message.purpose).collect(),
        !changed.root().to_string().contains("ACCEPTED"),
    )
}

#[test]
fn personal_and_equivalent_changes_send_nothing() {
    for (old, new) in [
        ("SUMMARY", "SEQUENCE:3\nCATEGORIES:a\nTRANSP:TRANSPARENT\nX-A:b\nSUMMARY"),
        ("SUMMARY", "STATUS:CONFIRMED\nDESCRIPTION:\nSUMMARY"),
        ("DURATION:PT1H", "DTEND:20900301T110000Z"),
        ("FREQ=WEEKLY;COUNT=30", "COUNT=30;INTERVAL=1;FREQ=WEEKLY"),
        ("COUNT=30", "COUNT=30;WKST=SU;BYDAY=WE"),
        ("COUNT=30", "UNTIL=20900921T000000Z"),
        ("FREQ=WEEKLY", "FREQ=DAILY;INTERVAL=7"),
        ("COUNT=30", "COUNT=29\nRDATE:20900920T100000Z"),
        ("COUNT=30", "COUNT=31\nEXDATE:20900927T100000Z"),
        ("DTSTART:20900301T100000Z", "DTSTART;TZID=Africa/Abidjan:20900301T100000"),
    ] {
        assert_eq!(effect(old, new), (Vec::new(), false), "{new}");
    }
}

#[test]
fn only_a_plausible_member_of_an_outside_address_joins() {
    for (kind, author, joins) in [
        ("INDIVIDUAL", "eve@other.example", false),
        ("INDIVIDUAL", "eve@example.com", true),
        ("GROUP", "eve@other.example", true),
    ] {
        let mut stored = meeting(&format!("{WEEKLY}ATTENDEE;CUTYPE={kind}:mailto:team@example.com\n"));
        let reply = Incoming::parse(&format!(
            "BEGIN:VCALENDAR\nMETHOD:REPLY\nBEGIN:VEVENT\nUID:a\nDTSTART:20900301T100000Z\n\
             ORGANIZER:mailto:ann@example.org\n\
             ATTENDEE;PARTSTAT=ACCEPTED;MEMBER=\"mailto:team@example.com\":mailto:{author}\n\
             END:VEVENT\nEND:VCALENDAR\n"
        ))
        .unwrap();
        assert_eq!(reply.answer(author, &mut stored, ann()).is_some(), joins, "{kind} {author}");
    }
}

#[test]
fn only_a_new_time_asks_for_a_new_answer() {
    for (old, new, asks) in [
        ("Tea", "Coffee", false),
        ("SUMMARY", "LOCATION:Here\nSUMMARY", false),
        ("COUNT=30", "COUNT=2", false),
        ("COUNT=30", "COUNT=31", true),
        ("FREQ=WEEKLY", "FREQ=WEEKLY;BYDAY=WE,TH", true),
        ("FREQ=WEEKLY;COUNT=30", "FREQ=WEEKLY;INTERVAL=2;COUNT=15", false),
        ("DTSTART:20900301T100000Z", "DTSTART;TZID=Europe/London:20900301T100000", true),
        ("WEEKLY", "DAILY", true),
        ("PT1H", "PT2H", true),
        ("SUMMARY", "RDATE:20900302T100000Z\nSUMMARY", true),
    ] {
        assert_eq!(effect(old, new), (vec![Purpose::Update], asks), "{new}");
    }
}

#[test]
fn endless_and_dense_rules_are_compared_within_bounds() {
    let with = |rule: &str| meeting(&WEEKLY.replace("FREQ=WEEKLY;COUNT=30", rule));
    for (old, new, is_told, asks) in [
        ("FREQ=WEEKLY", "FREQ=WEEKLY;BYDAY=WE;WKST=SU", false, false),
        ("FREQ=DAILY", "FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR,SA,SU", false, false),
        ("FREQ=YEARLY", "FREQ=MONTHLY;INTERVAL=12", false, false),
        ("FREQ=WEEKLY", "FREQ=WEEKLY;UNTIL=22000101T000000Z", true, false),
        ("FREQ=WEEKLY;UNTIL=22000101T000000Z", "FREQ=WEEKLY", true, true),
        ("FREQ=WEEKLY;INTERVAL=2;BYDAY=WE,SU", "FREQ=WEEKLY;INTERVAL=2;BYDAY=WE,SU;WKST=SU", true, true),
        ("FREQ=MINUTELY", "FREQ=MINUTELY;WKST=SU", true, true),
    ] {
        let mut changed = with(new);
        let messages = schedule(Some(&with(old)), Some(&mut changed), ann()).unwrap();
        let is_reset = !changed.root().to_string().contains("ACCEPTED");
        assert_eq!((!messages.is_empty(), is_reset), (is_told, asks), "{new}");
    }
}

#[test]
fn few_deleted_occurrences_are_cancelled_singly_and_many_update_the_series() {
    let without = |weeks: i64| {
        let first = crate::time::Time::parse("20900301T100000Z").unwrap().wall;
        let dates = (1..=weeks).map(|week| crate::time::Time::utc(first + week * 7 * 86_400).format());
        effect("SUMMARY", &format!("EXDATE:{}\nSUMMARY", dates.collect::<Vec<_>>().join(",")))
    };
    assert_eq!(without(2), (vec![Purpose::Cancel; 2], false));
    assert_eq!(without(11), (vec![Purpose::Update], false));
    assert_eq!(effect("SUMMARY", "STATUS:CANCELLED\nSUMMARY"), (vec![Purpose::Cancel], false));
}

#[test]
fn a_recurrence_is_described_in_words() {
    use super::message::period;
    assert_eq!(period("FREQ=WEEKLY;BYDAY=MO").as_deref(), Some("every week"));
    assert_eq!(period("INTERVAL=3;FREQ=MONTHLY").as_deref(), Some("every 3 months"));
}
