//! Converts an Outlook appointment or meeting message into iCalendar (MS-OXOCAL, MS-OXCICAL).
//!
//! Invariant: a series is converted with its rule and its time zone, or not at all. Occurrences that
//! were moved keep the time of day of the series.

use super::entity::is_token;
use super::item::{SUBJECTS, SUBMIT_TIME};
use super::tnef::Key::{self, Named, Tag};
use super::tnef::{EPOCH_SECONDS, Input, Item, Properties};
use estafette_mime::{addresses, decode_words, field_values};
use time::{Duration, OffsetDateTime};

const APPOINTMENT: u32 = 0x0006_2002;
const MEETING: u32 = 0x6ed8_da90;
const SEQUENCE: Key = Named(APPOINTMENT, 0x8201);
const LOCATIONS: [Key; 2] = [Named(APPOINTMENT, 0x8208), Named(MEETING, 0x02)];
const STARTS: [Key; 2] = [Named(APPOINTMENT, 0x820d), Tag(0x0060)];
const ENDS: [Key; 2] = [Named(APPOINTMENT, 0x820e), Tag(0x0061)];
const IS_ALL_DAY: Key = Named(APPOINTMENT, 0x8215);
const RECURRENCE: Key = Named(APPOINTMENT, 0x8216);
const REPLACED_START: Key = Named(APPOINTMENT, 0x8228);
const TIME_ZONE: Key = Named(APPOINTMENT, 0x8233);
const GLOBAL_ID: Key = Named(MEETING, 0x03);

/// The most addresses that are read from one header field.
const ATTENDEES_MAX: usize = 100;
/// The most deleted or moved occurrences.
const EXCEPTIONS_MAX: u32 = 1000;
/// The longest subject or global object ID, in bytes.
const TEXT_MAX_BYTES: usize = 1024;
/// The bytes of a content line after its leading space (RFC 5545 §3.1).
const LINE_BYTES: usize = 74;
/// The zones from UTC-10 to UTC+13 are within the same day at this time after their midnight.
const MIDDAY: Duration = Duration::hours(13);
const DAY_MINUTES: u32 = 24 * 60;
const WEEKDAYS: [&str; 7] = ["SU", "MO", "TU", "WE", "TH", "FR", "SA"];

/// The ends of message classes in their two spellings, with the method and the answer.
const METHODS: [([&str; 2], &str, &str); 5] = [
    (["meeting.request", "mtgreq"], "REQUEST", "NEEDS-ACTION"),
    (["meeting.canceled", "mtgcncl"], "CANCEL", "NEEDS-ACTION"),
    (["meeting.resp.pos", "mtgrespp"], "REPLY", "ACCEPTED"),
    (["meeting.resp.neg", "mtgrespn"], "REPLY", "DECLINED"),
    (["meeting.resp.tent", "mtgrespa"], "REPLY", "TENTATIVE"),
];

/// Returns the method and the iCalendar object. `header` is that of the message around the item.
pub(super) fn calendar(item: &Item<'_>, header: &[u8]) -> Option<(&'static str, String)> {
    let class = item.class();
    let properties = &item.properties;
    let (method, answer) = match METHODS.iter().find(|(ends, ..)| ends.iter().any(|end| class.ends_with(end)))
    {
        Some((_, method, answer)) => (*method, *answer),
        None => class.starts_with("ipm.appointment").then_some(("PUBLISH", ""))?,
    };
    let time = |keys: [Key; 2]| keys.into_iter().find_map(|key| properties.time(key));
    let start = time(STARTS)?;
    let is_all_day = properties.number(IS_ALL_DAY).is_some_and(|value| value & 0xffff != 0);
    let moment = |name: &str, at: OffsetDateTime| match is_all_day {
        true => format!("{name};VALUE=DATE:{}", date(at.saturating_add(MIDDAY))),
        false => format!("{name}:{}Z", date_time(at)),
    };
    let (uid, is_occurrence) = uid(item);
    let mut zone = String::new();
    let mut lines = match properties.get(RECURRENCE).filter(|rule| !is_occurrence && !rule.bytes.is_empty()) {
        Some(rule) if is_all_day => series(Input(rule.bytes), None)?,
        Some(rule) => {
            let found = Zone::of(properties)?;
            zone.clone_from(&found.component);
            series(Input(rule.bytes), Some(&found))?
        }
        None => vec![moment("DTSTART", start), moment("DTEND", time(ENDS).unwrap_or(start).max(start))],
    };
    lines.extend(
        is_occurrence.then(|| moment("RECURRENCE-ID", properties.time(REPLACED_START).unwrap_or(start))),
    );
    let field = |name: &str| field_values(header, name).next().unwrap_or_default();
    let subject =
        properties.line(&SUBJECTS).unwrap_or_else(|| decode_words(field("Subject"), TEXT_MAX_BYTES).into());
    let stamp = properties.time(SUBMIT_TIME).or_else(|| {
        OffsetDateTime::from_unix_timestamp(estafette_mime::date::parse(field("Date"))?.unix_timestamp()).ok()
    });
    lines.extend([
        format!("UID:{uid}"),
        format!("DTSTAMP:{}Z", date_time(stamp.unwrap_or(OffsetDateTime::UNIX_EPOCH))),
        format!("SEQUENCE:{}", properties.number(SEQUENCE).unwrap_or(0)),
        format!("SUMMARY:{}", escaped(&subject)),
    ]);
    lines.extend(properties.line(&LOCATIONS).map(|place| format!("LOCATION:{}", escaped(&place))));
    if method != "PUBLISH" {
        let people =
            |name: &str| addresses(field(name), ATTENDEES_MAX).into_iter().filter(|one| is_token(one));
        let (organizer, attendees) =
            if method == "REPLY" { ("To", &["From"][..]) } else { ("From", &["To", "Cc"][..]) };
        lines.extend(people(organizer).next().map(|address| format!("ORGANIZER:mailto:{address}")));
        let attendees = attendees.iter().flat_map(|name| people(name));
        lines.extend(attendees.map(|address| format!("ATTENDEE;PARTSTAT={answer}:mailto:{address}")));
    }
    let event: String = lines.iter().map(|line| folded(line)).collect();
    let text = format!(
        "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Estafette//TNEF//EN\r\nMETHOD:{method}\r\n{zone}\
         BEGIN:VEVENT\r\n{event}END:VEVENT\r\nEND:VCALENDAR\r\n"
    );
    Some((method, text))
}

/// The UID that Exchange gives the event, and whether the item is one occurrence of a series
/// (MS-OXCICAL §2.1.3.1.1.20.26).
fn uid(item: &Item<'_>) -> (String, bool) {
    let of_global_id = || {
        let mut id =
            Input(item.properties.get(GLOBAL_ID).filter(|id| id.bytes.len() <= TEXT_MAX_BYTES)?.bytes);
        let class = id.bytes(16)?;
        let day = id.long()?;
        let stamp_and_size = id.bytes(20)?;
        let uid = match id.0.strip_prefix(b"vCal-Uid\x01\0\0\0") {
            Some(foreign) => escaped(&String::from_utf8_lossy(foreign)),
            None => hex::encode_upper([class, &[0; 4], stamp_and_size, id.0].concat()),
        };
        Some((uid, day != 0))
    };
    of_global_id().unwrap_or_else(|| (blake3::hash(item.stream).to_string(), false))
}

/// A `PidLidTimeZoneStruct` (MS-OXOCAL §2.2.1.39).
struct Zone {
    id: String,
    /// The standard offset from UTC.
    offset: Duration,
    component: String,
}

impl Zone {
    fn of(properties: &Properties<'_>) -> Option<Zone> {
        let bytes = properties.get(TIME_ZONE)?.bytes;
        let mut input = Input(bytes);
        let mut bias = || input.long().map(u32::cast_signed).filter(|bias| bias.unsigned_abs() < DAY_MINUTES);
        let base = bias()?;
        let standard = -base - bias()?;
        let daylight = -base - bias()?;
        let offset = |minutes: i32| format!("{:+05}", minutes / 60 * 100 + minutes % 60);
        let id = format!("Outlook-{:.8}", blake3::hash(bytes).to_hex().as_str());
        let mut component = format!("BEGIN:VTIMEZONE\r\nTZID:{id}\r\n");
        for (name, from, to) in [("STANDARD", daylight, standard), ("DAYLIGHT", standard, daylight)] {
            let _years = input.long()?;
            let month = input.short()?;
            let weekday = input.short()?;
            let week = input.short()?;
            let hour = input.short()?;
            let minute = input.short()?;
            let _seconds = input.long()?;
            let from = offset(if month == 0 { to } else { from });
            let to = offset(to);
            let week = position(week.into());
            let day = WEEKDAYS.get(usize::from(weekday))?;
            component += &format!("BEGIN:{name}\r\nDTSTART:16010101T{hour:02}{minute:02}00\r\n");
            component.extend(
                (month != 0).then(|| format!("RRULE:FREQ=YEARLY;BYDAY={week}{day};BYMONTH={month}\r\n")),
            );
            component += &format!("TZOFFSETFROM:{from}\r\nTZOFFSETTO:{to}\r\nEND:{name}\r\n");
            if month == 0 {
                break;
            }
        }
        Some(Zone {
            id,
            offset: Duration::minutes(standard.into()),
            component: component + "END:VTIMEZONE\r\n",
        })
    }
}

/// The fifth week of a month stands for the last one.
fn position(week: u32) -> i64 {
    if week >= 5 { -1 } else { week.into() }
}

/// The frequency of a `RecurrencePattern` in the Gregorian calendar (MS-OXOCAL §2.2.1.44.1). A yearly
/// series is a monthly one with an interval of 12.
fn frequency(input: &mut Input<'_>) -> Option<String> {
    let _versions_and_frequency = input.bytes(6)?;
    let pattern = input.short()?;
    let calendar = input.short()?;
    let _first = input.long()?;
    let period = input.long()?.max(1);
    let _sliding = input.long()?;
    let days = |mask: u32| {
        let days = WEEKDAYS.iter().zip(0..).filter(|(_, bit)| (mask >> bit) & 1 == 1);
        days.map(|(day, _)| *day).collect::<Vec<_>>().join(",")
    };
    let monthly = format!("MONTHLY;INTERVAL={period}");
    Some(match pattern {
        0 => format!("DAILY;INTERVAL={}", (period / DAY_MINUTES).max(1)),
        1 => format!("WEEKLY;INTERVAL={period};BYDAY={}", days(input.long()?)),
        _ if calendar > 2 => return None,
        // A shorter month has the occurrence on its last day.
        2 | 4 => match input.long()? {
            day if pattern == 4 || day > 30 => format!("{monthly};BYMONTHDAY=-1"),
            30 => format!("{monthly};BYMONTHDAY=28,29,30;BYSETPOS=-1"),
            29 => format!("{monthly};BYMONTHDAY=28,29;BYSETPOS=-1"),
            day => format!("{monthly};BYMONTHDAY={day}"),
        },
        3 => format!("{monthly};BYDAY={};BYSETPOS={}", days(input.long()?), position(input.long()?)),
        _ => return None,
    })
}

/// The times of an `AppointmentRecurrencePattern` (MS-OXOCAL §2.2.1.44.5). It counts local minutes
/// since 1601. A series of whole days has no zone.
fn series(mut input: Input<'_>, zone: Option<&Zone>) -> Option<Vec<String>> {
    const ENDS_ON_DATE: u32 = 0x2021;
    const ENDS_AFTER_COUNT: u32 = 0x2022;
    let frequency = frequency(&mut input)?;
    let ending = input.long()?;
    let count = input.long()?;
    let week_start = WEEKDAYS.get(usize::try_from(input.long()?).ok()?)?;
    let mut days = || -> Option<Vec<u32>> {
        (0..input.long().filter(|count| *count <= EXCEPTIONS_MAX)?).map(|_| input.long()).collect()
    };
    let mut deleted = days()?;
    let mut moved = days()?;
    let first = input.long()?;
    let last = input.long()?;
    let _versions = input.bytes(8)?;
    let start = input.long()?;
    let end = input.long()?;
    let local = |day: u32, minutes: u32| {
        OffsetDateTime::from_unix_timestamp((i64::from(day) + i64::from(minutes)) * 60 - EPOCH_SECONDS).ok()
    };
    let moment = |name: &str, at: OffsetDateTime| match zone {
        Some(zone) => format!("{name};TZID={}:{}", zone.id, date_time(at)),
        None => format!("{name};VALUE=DATE:{}", date(at)),
    };
    let limit = match (ending, zone) {
        (ENDS_AFTER_COUNT, _) => format!(";COUNT={count}"),
        (ENDS_ON_DATE, None) => format!(";UNTIL={}", date(local(last, 0)?)),
        (ENDS_ON_DATE, Some(zone)) => {
            format!(";UNTIL={}Z", date_time(local(last, start)?.checked_sub(zone.offset)?))
        }
        _ => String::new(),
    };
    let mut lines = vec![
        moment("DTSTART", local(first, start)?),
        moment("DTEND", local(first, end)?),
        format!("RRULE:FREQ={frequency}{limit};WKST={week_start}"),
    ];
    deleted.sort_unstable();
    moved.sort_unstable();
    for (name, days, others) in [("EXDATE", &deleted, &moved), ("RDATE", &moved, &deleted)] {
        let days = days.iter().filter(|day| others.binary_search(day).is_err());
        lines.extend(days.filter_map(|day| Some(moment(name, local(*day, start)?))));
    }
    Some(lines)
}

fn date(at: OffsetDateTime) -> String {
    format!("{:04}{:02}{:02}", at.year(), u8::from(at.month()), at.day())
}

fn date_time(at: OffsetDateTime) -> String {
    format!("{}T{:02}{:02}{:02}", date(at), at.hour(), at.minute(), at.second())
}

fn escaped(text: &str) -> String {
    text.replace(char::is_control, " ").trim().replace('\\', "\\\\").replace(';', "\\;").replace(',', "\\,")
}

fn folded(mut line: &str) -> String {
    let mut out = String::new();
    while !line.is_empty() {
        let (start, rest) = line.split_at(line.floor_char_boundary(LINE_BYTES));
        out.extend([start, if rest.is_empty() { "\r\n" } else { "\r\n " }]);
        line = rest;
    }
    out
}
