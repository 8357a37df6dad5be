//! The birthday in a vCard (RFC 6350 §6.2.5, RFC 2426 §3.1.5), and the yearly event that shows it.

use crate::calendar::envelope;
use crate::content::escape;
use crate::time::{DAY, Form, Time, from_civil};
use crate::{Component, Extent, Property};
use jiff::civil::Date;
use std::ops::RangeInclusive;

/// The most bytes of a contact's name that an event shows.
const NAME_MAX_BYTES: usize = 200;
/// Other years stand for an unknown one, such as Apple's 1604, or 9999.
const YEARS: RangeInclusive<i16> = 1800..=2999;
/// The year in which the event begins if that of the birth is unknown. It has a 29 February.
const DEFAULT_YEAR: i16 = 1972;

/// The name and the date of birth of a contact.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Birthday {
    name: String,
    /// In [`DEFAULT_YEAR`] unless `has_year`.
    date: Date,
    has_year: bool,
}

/// Reads `1985-04-12`, `19850412`, `--04-12` or `--0412`, with or without a time.
fn read_date(line: &Property) -> Option<(Date, bool)> {
    let text = line.value().trim().split(['T', ' ']).next()?;
    let (year, rest) = match text.strip_prefix("--") {
        Some(rest) => (None, rest),
        None => text.split_at_checked(4).map(|(year, rest)| (Some(year), rest))?,
    };
    let digits = rest.replace('-', "");
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if digits.len() != 4 || !is_number(&digits) || !year.is_none_or(is_number) {
        return None;
    }
    let (month, day) = digits.split_at_checked(2)?;
    let year = year.filter(|year| line.parameter("X-APPLE-OMIT-YEAR") != Some(year));
    let year = year.and_then(|year| year.parse().ok()).filter(|year| YEARS.contains(year));
    let date = Date::new(year.unwrap_or(DEFAULT_YEAR), month.parse().ok()?, day.parse().ok()?).ok()?;
    Some((date, year.is_some()))
}

fn read_name(card: &Component) -> String {
    let text = |name| card.get(name).map(Property::unescaped);
    // N has the family name first.
    let parts = text("N").map(|parts| {
        let mut parts: Vec<&str> = parts.split(';').take(2).collect();
        parts.reverse();
        parts.join(" ")
    });
    let company = text("ORG").map(|units| units.replace(';', " "));
    let mut names = [text("FN"), parts, text("NICKNAME"), company, text("EMAIL")].into_iter().flatten();
    let name = names.find(|name| !name.trim().is_empty()).unwrap_or_default();
    let name = name.trim();
    name.split_at(name.floor_char_boundary(NAME_MAX_BYTES)).0.to_owned()
}

impl Birthday {
    /// `None` unless `text` is a vCard whose BDAY has a month and a day of the Gregorian calendar.
    pub fn of_card(text: &str) -> Option<Birthday> {
        // Most cards have none, and need no parsing.
        text.as_bytes().windows(4).find(|part| part.eq_ignore_ascii_case(b"BDAY"))?;
        let card = Component::parse(text, "VCARD").ok()?;
        let is_gregorian = |line: &&Property| {
            line.parameter("CALSCALE").is_none_or(|scale| scale.eq_ignore_ascii_case("gregorian"))
        };
        let (date, has_year) = card.all("BDAY").filter(is_gregorian).find_map(read_date)?;
        Some(Birthday { name: read_name(&card), date, has_year })
    }

    /// The year in two bytes, which are zero if it is unknown, the month, the day and the name.
    pub fn to_bytes(&self) -> Vec<u8> {
        let year = if self.has_year { self.date.year() } else { 0 };
        let day = [self.date.month(), self.date.day()].map(i8::cast_unsigned);
        [&year.to_be_bytes(), &day, self.name.as_bytes()].concat()
    }

    /// The inverse of [`Birthday::to_bytes`].
    pub fn from_bytes(bytes: &[u8]) -> Option<Birthday> {
        let ([high, low, month, day], name) = bytes.split_first_chunk()?;
        let year = Some(i16::from_be_bytes([*high, *low])).filter(|year| *year != 0);
        let date = Date::new(year.unwrap_or(DEFAULT_YEAR), month.cast_signed(), day.cast_signed()).ok()?;
        Some(Birthday { name: String::from_utf8(name.to_vec()).ok()?, date, has_year: year.is_some() })
    }

    fn start(&self) -> i64 {
        from_civil(self.date.into())
    }

    /// The extent of [`Birthday::to_event`].
    pub fn extent(&self) -> Extent {
        Extent::of_anniversary(self.start())
    }

    /// Writes the event, which makes nobody busy. Its title needs no translation.
    pub fn to_event(&self, uid: &str) -> String {
        let date = |name, wall| {
            let mut line = Property::new(name, Time { wall, form: Form::Date }.format());
            line.set_parameter("VALUE", Some("DATE"));
            line
        };
        let title = match self.has_year {
            true => format!("🎂 {} ({})", self.name, self.date.year()),
            false => format!("🎂 {}", self.name),
        };
        // Few clients know SKIP (RFC 7529), but all know the last day of a month.
        let rule = match (self.date.month(), self.date.day()) {
            (2, 29) => "FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=-1",
            _ => "FREQ=YEARLY",
        };
        let lines = vec![
            Property::new("UID", escape(uid)),
            // The text, and so the ETag, changes only with the name or the date.
            Property::new("DTSTAMP", Time::utc(0).format()),
            date("DTSTART", self.start()),
            date("DTEND", self.start() + DAY),
            Property::new("RRULE", rule),
            Property::new("SUMMARY", escape(&title)),
            Property::new("TRANSP", "TRANSPARENT"),
        ];
        envelope(vec![Component::new("VEVENT", lines)]).to_string()
    }
}

#[cfg(test)]
mod tests {
    use super::Birthday;
    use crate::time::Time;
    use crate::{Calendar, TimeRange};

    fn birthday(lines: &str) -> Option<Birthday> {
        Birthday::of_card(&format!("BEGIN:VCARD\nVERSION:3.0\nUID:a\n{lines}\nEND:VCARD\n"))
    }

    #[test]
    fn all_forms_of_a_date_are_read() {
        for (line, start, title) in [
            ("BDAY:1985-04-12", "19850412", "Zoé (1985)"),
            ("bday:19850412", "19850412", "Zoé (1985)"),
            ("item1.BDAY;VALUE=date-time:1985-04-12T23:10:00-05:00", "19850412", "Zoé (1985)"),
            ("BDAY:--0412", "19720412", "Zoé"),
            ("BDAY:--02-29", "19720229", "Zoé"),
            ("BDAY;value=date:1604-04-12", "19720412", "Zoé"),
            ("BDAY:0000-04-12", "19720412", "Zoé"),
            ("BDAY:9999-12-31", "19721231", "Zoé"),
            ("BDAY;X-APPLE-OMIT-YEAR=2000:2000-04-12", "19720412", "Zoé"),
        ] {
            let found = birthday(&format!("FN:Zoé\n{line}")).unwrap();
            let text = found.to_event("a");
            assert!(text.contains(&format!("DTSTART;VALUE=DATE:{start}\r\n")), "{line}: {text}");
            assert!(text.contains(&format!("SUMMARY:🎂 {title}\r\n")), "{line}: {text}");
            assert_eq!(Birthday::from_bytes(&found.to_bytes()), Some(found));
        }
        for line in
            ["BDAY:1985", "BDAY:1985-04", "BDAY:---12", "BDAY:1985-02-29", "BDAY;VALUE=text:circa 1800"]
        {
            assert_eq!(birthday(line), None, "{line}");
        }
        assert!(birthday("FN:\nN:Roy;Zoé;;;\nBDAY:--0412").unwrap().to_event("a").contains("🎂 Zoé Roy"));
    }

    #[test]
    fn the_29th_of_february_has_a_day_in_each_year() {
        let found = birthday("FN:Zoé\nBDAY:1996-02-29").unwrap();
        let event = Calendar::parse(&found.to_event("a")).unwrap();
        for day in ["20270228", "20280229", "21000228"] {
            let start = Time::parse(day).unwrap().wall;
            let range = TimeRange { start, end: start + 1 };
            assert!(found.extent().may_overlap(range));
            assert_eq!(event.expand(range, None).unwrap().children.len(), 1, "{day}");
        }
    }
}
