//! Tests of rules, zones, extents and files.

use crate::content::{ITEMS_MAX, Property};
use crate::rule::Budget;
use crate::time::{DAY, Time};
use crate::{Calendar, CalendarFile, Condition, Error, Extent, TimeRange, Zone};

fn parse(lines: &str) -> Result<Calendar, Error> {
    Calendar::parse(&format!("BEGIN:VCALENDAR\nBEGIN:VEVENT\nUID:a\n{lines}\nEND:VEVENT\nEND:VCALENDAR\n"))
}

fn range(start: &str, end: &str) -> TimeRange {
    TimeRange { start: Time::parse(start).unwrap().wall, end: Time::parse(end).unwrap().wall }
}

/// The month and the day of each instance.
fn days(calendar: &Calendar, range: TimeRange) -> String {
    let all = calendar.expand(range, None).unwrap().children;
    all.iter().map(|one| &one.value("DTSTART").unwrap()[4..8]).collect::<Vec<_>>().join(" ")
}

#[test]
fn skip_moves_the_days_that_a_month_lacks() {
    for (start, rule, expected) in [
        ("0131", "FREQ=MONTHLY;BYMONTHDAY=31;SKIP=BACKWARD", "0131 0228 0331 0430"),
        ("0131", "FREQ=MONTHLY;SKIP=FORWARD", "0131 0301 0331 0501"),
        ("0131", "FREQ=MONTHLY;SKIP=OMIT", "0131 0331"),
        ("0130", "FREQ=MONTHLY;BYMONTHDAY=1,30;SKIP=FORWARD;COUNT=4", "0130 0201 0301 0330"),
        ("0101", "FREQ=MONTHLY;BYMONTHDAY=-31;SKIP=BACKWARD", "0101 0131 0301 0331 0501"),
    ] {
        let calendar = parse(&format!("DTSTART:2027{start}T090000Z\nRRULE:RSCALE=GREGORIAN;{rule}")).unwrap();
        assert_eq!(days(&calendar, range("20270101", "20270502")), expected, "{rule}");
    }
    let leap = parse("DTSTART;VALUE=DATE:20240229\nRRULE:RSCALE=GREGORIAN;FREQ=YEARLY;SKIP=FORWARD").unwrap();
    assert_eq!(days(&leap, range("20270101", "20290101")), "0301 0229");
    let refusal = parse("DTSTART:20270101T090000Z\nRRULE:RSCALE=CHINESE;FREQ=YEARLY").unwrap_err();
    assert!(matches!(refusal, Error::Precondition(Condition::SCALE, _)));
}

#[test]
fn a_written_zone_agrees_with_the_database() {
    let span = range("19900101", "20480101");
    for name in [
        "Europe/Paris",
        "America/New_York",
        "Asia/Jerusalem",
        "America/Santiago",
        "Africa/Cairo",
        "Africa/Casablanca",
        "Asia/Tokyo",
    ] {
        let known = Zone::named(name, None).unwrap();
        let written = Zone::named("Private", known.definition(name, span.start).as_ref()).unwrap();
        for wall in (span.start + DAY / 2..span.end).step_by(3 * 86_400) {
            let [one, other] = [&known, &written].map(|zone| zone.to_utc(wall, &Budget::default()));
            assert_eq!(one, other, "{name} {}", Time::utc(wall).format());
        }
    }
    let paris = Zone::named("Europe/Paris", None)
        .unwrap()
        .definition("a", range("20270301", "20270302").start)
        .unwrap();
    let rules: Vec<_> = paris.children.iter().map(|one| one.value("RRULE").unwrap_or_default()).collect();
    assert_eq!(rules, ["FREQ=YEARLY;BYMONTH=3;BYDAY=-1SU", "FREQ=YEARLY;BYMONTH=10;BYDAY=-1SU"]);
}

#[test]
fn an_extent_admits_each_instance_and_rules_out_the_rest() {
    let extent = |calendar: &Calendar| Extent::from_bytes(&Extent::of(calendar).to_bytes());
    for start in [
        ";VALUE=DATE:16040229",
        ";VALUE=DATE:19031231",
        ";TZID=Pacific/Kiritimati:20960101T000000",
        ";TZID=Etc/GMT+12:19030301T230000",
    ] {
        let calendar = parse(&format!("DTSTART{start}\nDURATION:P1D\nRRULE:FREQ=YEARLY")).unwrap();
        let extent = extent(&calendar);
        let all = calendar.busy(range("16000101", "25000101"), None, &|_| false).unwrap();
        assert!(all.len() > 200 && extent.may_be("VEVENT") && !extent.may_be("VTODO"));
        for (_, start, end) in all {
            assert!(
                [start, end - 1]
                    .iter()
                    .all(|time| extent.may_overlap(TimeRange { start: *time, end: time + 1 }))
            );
        }
        assert!(!extent.may_overlap(range("21270401", "21271201")));
    }
    let later =
        extent(&parse("DTSTART:20300601T090000Z\nRRULE:FREQ=WEEKLY\nRDATE:20290101T090000Z").unwrap());
    assert!(
        later.may_overlap(range("20290101", "20290102")) && !later.may_overlap(range("20280101", "20281201"))
    );
    assert!(Extent::from_bytes(&[]).may_overlap(TimeRange::ALL));
}

#[test]
fn a_large_attachment_leaves_the_budget_of_the_recurrence() {
    let calendar =
        parse(&format!("DTSTART:20270301T090000Z\nDURATION:PT1H\nATTACH:{}", "x".repeat(9 << 20))).unwrap();
    assert_eq!(calendar.busy(TimeRange::ALL, None, &|_| false).unwrap().len(), 1);
}

#[test]
fn a_file_tells_different_zones_of_one_name_apart() {
    let mut file = CalendarFile::new("a, b");
    for offset in ["+0100", "+0200", "+0100"] {
        let text = format!(
            "BEGIN:VCALENDAR\nBEGIN:VTIMEZONE\nTZID:Own\nBEGIN:STANDARD\nDTSTART:19700101T000000\nTZOFFSETFROM:{offset}\n\
             TZOFFSETTO:{offset}\nEND:STANDARD\nEND:VTIMEZONE\nBEGIN:VEVENT\nUID:a\nDTSTART;TZID=Own:20270301T090000\n\
             END:VEVENT\nEND:VCALENDAR\n"
        );
        file.add(Calendar::parse(&text).unwrap());
    }
    let root = crate::Component::parse(&file.finish(), "VCALENDAR").unwrap();
    let zone = |child: &'_ crate::Component| {
        child.value("TZID").or_else(|| child.get("DTSTART")?.parameter("TZID")).unwrap().to_owned()
    };
    assert_eq!(root.children.iter().map(zone).collect::<Vec<_>>(), ["Own", "Own 2", "Own", "Own 2", "Own"]);
    assert_eq!(root.value("X-WR-CALNAME"), Some("a\\, b"));
}

#[test]
fn only_an_object_that_can_be_read_again_is_written() {
    let mut calendar = parse("DTSTART:20270101T090000Z\nX-A;ENCODING=QUOTED-PRINTABLE:b=\n").unwrap();
    assert_eq!(Calendar::parse(&calendar.to_text().unwrap()).unwrap().root(), calendar.root());
    calendar.root.properties.resize(ITEMS_MAX, Property::new("X-A", "b"));
    assert!(calendar.to_text().is_err());
}
