//! Tests repair with the faults of real exporters.

use super::{calendar, cards, charset_of, has_clear_charset, upload};
use crate::{Calendar, TimeRange, card};

fn event(lines: &str) -> String {
    format!("BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:a\n{lines}\nEND:VEVENT\nEND:VCALENDAR\n")
        .replace('\n', "\r\n")
}

fn named(name: &[u8]) -> Vec<u8> {
    [b"BEGIN:VCARD\r\nVERSION:3.0\r\nUID:a\r\n", name, b"\r\nEND:VCARD\r\n"].concat()
}

fn uids(text: &str) -> Vec<&str> {
    text.lines().filter_map(|line| line.strip_prefix("UID:")).collect()
}

#[test]
fn valid_input_is_kept_byte_for_byte() {
    let text = "\nbegin:vcalendar\nMETHOD:PUBLISH\nBEGIN:VEVENT\nuid:a\nDTSTART;TZID=Europe/Paris:20270301T\n 090000\r\r\n\n\
                DESCRIPTION:é\tè\nx-note: b\nRRULE:FREQ=DAILY\nDURATION:PT90M\nEND:VEVENT\nEND:VCALENDAR";
    assert_eq!(calendar(text.as_bytes(), Some("utf-8")), text);
    let old = "BEGIN:VCARD\nVERSION:2.1\nUID:a\nitem1.NOTE;QUOTED-PRINTABLE;CHARSET=ISO-8859-1:=E9=\nx\n\nEND:VCARD\n";
    assert_eq!(cards(old.as_bytes(), None), old);
}

#[test]
fn what_is_unclear_or_cut_short_is_left_to_the_parser() {
    let cut = event("DTSTART:20270301T090000Z").replace("END:VCALENDAR\r\n", "");
    let faults = [
        "DTSTART:20270230T090000Z",
        "DTSTART:03/01/2027",
        "DTSTART:20270301T9",
        "DTSTART:20270301T090000Z\nstray",
    ];
    for text in faults.map(event).into_iter().chain([cut, "<html>".to_owned(), String::new()]) {
        assert_eq!(calendar(text.as_bytes(), None), text);
        assert!(Calendar::parse(&text).is_err(), "{text}");
    }
}

#[test]
fn times_durations_and_rules_get_their_standard_form() {
    for (written, expected) in [
        ("DTSTART;TZID=Europe/Berlin:2027-03-01T081800", "DTSTART;TZID=Europe/Berlin:20270301T081800"),
        ("DTSTART:2027-03-01 08:18", "DTSTART:20270301T081800"),
        ("DTSTART:2027-03-01t08:18:00.000z", "DTSTART:20270301T081800Z"),
        ("DTSTART;TZID=Europe/Berlin:2027-03-01T00:30:00+01:00", "DTSTART:20270228T233000Z"),
        ("DTEND:20270301T240000", "DTEND:20270302T000000"),
        ("DTSTART;VALUE=DATE:20270301T000000", "DTSTART;VALUE=DATE:20270301"),
        ("DTSTART;VALUE=DATE:20270301T090000Z", "DTSTART:20270301T090000Z"),
        ("RDATE:20131210Z", "RDATE;VALUE=DATE:20131210"),
        ("EXDATE:20230328,2023-04-18,", "EXDATE;VALUE=DATE:20230328,20230418"),
        ("RDATE;VALUE=PERIOD:2027-03-01T09:00Z/PT1H", "RDATE;VALUE=PERIOD:20270301T090000Z/PT1H"),
        ("DTEND:\nEXDATE:\nRRULE:\nSUMMARY:a", "SUMMARY:a"),
        (
            "RRULE:FREQ=WEEKLY;BYDAY=MO, TU;COUNT=;UNTIL=2027-03-01;",
            "RRULE:FREQ=WEEKLY;BYDAY=MO,TU;UNTIL=20270301",
        ),
        ("DURATION:P1H", "DURATION:P0DT1H0M0S"),
        ("BEGIN:VALARM\nTRIGGER:-PT2D\nEND:VALARM", "BEGIN:VALARM\nTRIGGER:-P2D\nEND:VALARM"),
        ("COMPLETED:20270301", "COMPLETED:20270301T000000Z"),
    ] {
        assert_eq!(calendar(event(written).as_bytes(), None), event(expected));
    }
}

#[test]
fn control_characters_and_stray_lines_become_text() {
    for (written, expected) in [
        ("SUMMARY:a\u{b}b\u{0}\u{1b}c\u{ffff}\u{c}", "SUMMARY:a\\nbc"),
        ("ATTENDEE;CN=a\u{b}b:mailto:a@b", "ATTENDEE;CN=ab:mailto:a@b"),
        (
            "LOCATION:1 Main St\nAlbuquerque\nPhone: 1\nURL:a",
            "LOCATION:1 Main St\\nAlbuquerque\\nPhone: 1\nURL:a",
        ),
        ("DESCRIPTION:Join\nhttps://a.example/1", "DESCRIPTION:Join\\nhttps://a.example/1"),
    ] {
        assert_eq!(calendar(event(written).as_bytes(), None), event(expected));
    }
    let text = event("SUMMARY:a");
    for written in [format!("\u{feff}{text}\u{1a}"), format!("\n  {text}"), text.replace("\r\n", "\r")] {
        assert_eq!(calendar(written.as_bytes(), None).replace("\r\n", "\n"), text.replace("\r\n", "\n"));
    }
    assert_eq!(cards(&named(b"item1.TEL:1\x01"), None).as_bytes(), named(b"item1.TEL:1"));
}

#[test]
fn charsets_are_decoded() {
    for (written, label, expected) in [
        (&b"FN:Zo\xe9 \x80"[..], Some("ISO-8859-1"), "FN:Zoé €"),
        (b"FN:Zo\xe9", None, "FN:Zoé"),
        (b"FN:Zo\xe9", Some("utf-8"), "FN:Zoé"),
        (b"FN:Zo\xc3\xa9", Some("latin1"), "FN:Zoé"),
        (b"FN:Zo\xc3\r\n \xa9", None, "FN:Zoé"),
        (b"FN:\xc8\xe2\xe0\xed", Some("windows-1251"), "FN:Иван"),
        (b"FN;CHARSET=windows-1251:\xc8\xe2\xe0\xed", None, "FN:Иван"),
    ] {
        assert_eq!(cards(&named(written), label).as_bytes(), named(expected.as_bytes()), "{expected}");
        assert!(has_clear_charset(&named(written), label));
    }
    assert!(!has_clear_charset(&named(b"FN:\xc8\xe2\xe0\xed"), None));
    let text = event("SUMMARY:é");
    let wide: Vec<u8> = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(calendar(&wide, Some("utf-8")), text);
    assert_eq!(charset_of("text/calendar; method=REQUEST; Charset=\"latin1\""), Some("latin1"));
}

#[test]
fn a_made_uid_depends_on_the_content_alone() {
    let item = |stamp: &str, title: &str| {
        format!(
            "BEGIN:VEVENT\nDTSTAMP:{stamp}T000000Z\nSUMMARY:{title}\nUID:\nBEGIN:VALARM\nUID:alarm\nEND:VALARM\nEND:VEVENT\n"
        )
    };
    let items = [item("20270101", "a"), item("20270102", "a"), item("20270101", "b")].concat();
    let text = format!("BEGIN:VCALENDAR\nMETHOD:PUBLISH\n{items}END:VCALENDAR\n");
    let repaired = calendar(text.as_bytes(), None);
    let [first, "alarm", second, "alarm", third, "alarm"] = uids(&repaired)[..] else { panic!("{repaired}") };
    assert!(first == second && first != third && repaired.contains("METHOD:PUBLISH"));
    let stored = upload(text.as_bytes(), None, false, Some("kept"));
    assert!(uids(&stored)[0] == "kept" && !stored.contains("METHOD"));
}

#[test]
fn joined_cards_without_a_version_are_repaired_one_by_one() {
    let repaired = cards(b"BEGIN:VCARD\nFN:a\nEND:VCARDBEGIN:VCARD\nVERSION:4.0\nFN:b\nEND:VCARD", None);
    let all: Vec<_> =
        repaired.split_inclusive("END:VCARD\r\n").map(|text| card::parse(text).unwrap()).collect();
    assert_eq!(all.iter().map(|card| card.properties[0].value()).collect::<Vec<_>>(), ["3.0", "4.0"]);
    assert_ne!(all[0].value("UID"), all[1].value("UID"));
}

#[test]
fn a_zone_that_clients_cannot_look_up_is_defined() {
    for (name, hour) in [
        ("\"GMT+02:00\"", "T070000Z"),
        ("GMT+02:00", "T070000Z"),
        ("GMT+0200", "T070000Z"),
        ("UTC-3", "T120000Z"),
        ("(UTC+05:30) Some, where", "T033000Z"),
        ("/freeassociation.sourceforge.net/Europe/Berlin", "T070000Z"),
        ("Romance Standard Time", "T070000Z"),
    ] {
        let repaired = calendar(event(&format!("DTSTART;TZID={name}:20270701T090000")).as_bytes(), None);
        let expanded = Calendar::parse(&repaired).unwrap().expand(TimeRange::ALL, None).unwrap().to_string();
        assert!(expanded.contains(hour) && repaired.matches("BEGIN:VTIMEZONE").count() == 1, "{repaired}");
        assert_eq!(calendar(repaired.as_bytes(), None), repaired);
    }
}
