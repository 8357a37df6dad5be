//! Rewrites the dates, durations, rules and offsets that exporters get wrong in the form of RFC 5545 §3.3.

use crate::Property;
use crate::calendar::TIMES;
use crate::time::{DAY, Duration, Form, Time, format_offset, parse_loose_offset, parse_offset};

/// The properties that hold one time in UTC.
const STAMPS: [&str; 4] = ["DTSTAMP", "CREATED", "LAST-MODIFIED", "COMPLETED"];
/// The most colons in the name of a zone that lacks its quotes.
const COLONS_MAX: usize = 3;

/// Reads the forms of ISO 8601 and RFC 3339, and mixtures of them. A time with an offset is turned into UTC.
fn read(text: &str) -> Option<Time> {
    let text = text.trim().to_ascii_uppercase();
    let (date, rest) = text.split_at_checked(if text.get(4..5) == Some("-") { 10 } else { 8 })?;
    let day = Time::parse(&date.replace('-', ""))?;
    let rest = rest.strip_prefix(['T', ' ']).unwrap_or(rest);
    let (clock, zone) = rest.split_at_checked(rest.find(['Z', '+', '-']).unwrap_or(rest.len()))?;
    let (clock, fraction) = clock.split_once('.').unwrap_or((clock, ""));
    let clock = clock.replace(':', "");
    let is_plain = zone.bytes().all(|byte| byte == b'Z');
    let seconds = match clock.as_str() {
        _ if !fraction.bytes().all(|byte| byte.is_ascii_digit()) => return None,
        "" => return is_plain.then_some(day),
        "2400" | "240000" => DAY,
        _ if matches!(clock.len(), 4 | 6) => Time::parse(&format!("19700101T{clock:0<6}"))?.wall,
        _ => return None,
    };
    let offset = if is_plain { 0 } else { parse_loose_offset(zone)? };
    Some(Time {
        wall: day.wall + seconds - offset,
        form: if zone.is_empty() { Form::Local } else { Form::Utc },
    })
}

/// A time as it was written if that is valid, and else in the standard form.
fn standard(text: &str) -> Option<String> {
    if Time::parse(text).is_some() { Some(text.trim().to_owned()) } else { read(text).map(Time::format) }
}

/// Rewrites a list of times or periods.
fn list(text: &str) -> Option<Vec<String>> {
    let one = |text: &str| match text.split_once('/') {
        Some((start, length)) if Duration::parse(length).is_some() => {
            Some(format!("{}/{length}", standard(start)?))
        }
        Some((start, end)) => Some(format!("{}/{}", standard(start)?, standard(end)?)),
        None => standard(text),
    };
    text.split(',')
        .map(|text| text.trim_end_matches('\\'))
        .filter(|text| !text.trim().is_empty())
        .map(one)
        .collect()
}

/// Reads a line such as `DTSTART;TZID=GMT+02:00:20270301T090000`, whose value begins within the zone.
fn quote_zone(property: &mut Property) -> Option<Vec<String>> {
    let zone = property.parameter("TZID")?;
    let value = property.value();
    let (name, times) = value.match_indices(':').take(COLONS_MAX).find_map(|(at, _)| {
        Some((
            format!("{zone}:{}", value.get(..at)?),
            list(value.get(at + 1..)?).filter(|all| !all.is_empty())?,
        ))
    })?;
    property.set_parameter("TZID", Some(&format!("\"{}\"", Some(name).filter(|name| !name.contains('"'))?)));
    Some(times)
}

/// Makes the value and the parameter VALUE agree. Returns false if there is no time.
fn repair_times(property: &mut Property) -> bool {
    let Some(mut times) = list(property.value()).or_else(|| quote_zone(property)) else { return true };
    let says_date = property.parameter("VALUE").is_some_and(|kind| kind.eq_ignore_ascii_case("DATE"));
    if says_date && times.iter().all(|time| matches!(time.get(8..), Some("" | "T000000" | "T000000Z"))) {
        times.iter_mut().for_each(|time| time.truncate(8));
    }
    let are_dates = times.iter().all(|time| time.len() == 8);
    if are_dates != says_date {
        property.set_parameter("VALUE", are_dates.then_some("DATE"));
    }
    let value = times.join(",");
    if value != property.value() && value.ends_with('Z') && !property.value().trim().ends_with('Z') {
        property.set_parameter("TZID", None);
    }
    property.set_value(value);
    !times.is_empty()
}

fn rule(text: &str) -> String {
    let part = |part: &str| match part.split_once('=') {
        Some((name, time)) if name.eq_ignore_ascii_case("UNTIL") => {
            standard(time).map_or_else(|| part.to_owned(), |time| format!("{name}={time}"))
        }
        _ => part.replace(' ', ""),
    };
    let text = text.replace('\\', "");
    let parts = text.split(';').map(str::trim).filter(|part| !part.is_empty() && !part.ends_with('='));
    parts.map(part).collect::<Vec<_>>().join(";")
}

/// Rewrites a duration whose `T` is missing or misplaced, such as `-PT2D`. `M` without `T` may mean months.
fn duration(text: &str) -> Option<String> {
    let Duration { days, seconds } = Duration::parse(text)?;
    let (before, after) = text.split_once('T').unwrap_or((text, ""));
    if before.contains('M')
        || !(before.contains(['H', 'S']) || after.contains(['D', 'W']) || text.ends_with('T'))
    {
        return None;
    }
    let sign = if text.starts_with('-') { "-" } else { "" };
    let days = days.abs();
    let seconds = seconds.abs();
    Some(match seconds {
        0 => format!("{sign}P{days}D"),
        _ => format!("{sign}P{days}DT{}H{}M{}S", seconds / 3600, seconds / 60 % 60, seconds % 60),
    })
}

/// Repairs a property of iCalendar. Returns false if it is empty, and must be left out.
pub(super) fn repair(property: &mut Property, is_in_item: bool) -> bool {
    let name = property.name.as_str();
    let value = property.value();
    let repaired = match name {
        "TZOFFSETFROM" | "TZOFFSETTO" if parse_offset(value).is_none() => {
            parse_loose_offset(value.trim()).map(format_offset)
        }
        _ if !is_in_item => None,
        _ if TIMES.contains(&name) => return repair_times(property),
        "RRULE" | "DURATION" if value.trim().is_empty() => return false,
        "RRULE" => Some(rule(value)),
        "DURATION" | "TRIGGER" => duration(value).or_else(|| standard(value)),
        _ if STAMPS.contains(&name) && property.parameter("VALUE").is_none() => {
            standard(value).map(|time| if time.len() == 8 { time + "T000000Z" } else { time })
        }
        _ => None,
    };
    repaired.into_iter().for_each(|value| property.set_value(value));
    true
}
