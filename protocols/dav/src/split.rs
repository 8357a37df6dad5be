//! Splits a file of many events or contacts into the objects that a collection stores (RFC 4791 §4.1,
//! RFC 6352 §5.1), and compares versions of an object.
//!
//! Invariants:
//! - Time and memory are proportional to the file. A time zone is not copied until an object is written.
//! - Nothing is validated, and no event, task, journal entry or card is dropped unless it is an exact
//!   repetition. A damaged one becomes a piece of its own, which its parser then rejects.

use crate::{COMPONENTS, Calendar, Component, Error, Property};
use std::collections::{BTreeMap, BTreeSet};

/// The most components of a file, including overrides and time zones.
pub const COMPONENTS_MAX: usize = 200_000;
/// The most characters of a label.
const LABEL_MAX_CHARS: usize = 60;
const HEAD: &str = "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:-//Estafette//EN\r\n";
const TAIL: &str = "END:VCALENDAR\r\n";
/// The properties that programs set anew whenever they write an object.
const VOLATILE: [&str; 8] =
    ["UID", "DTSTAMP", "CREATED", "LAST-MODIFIED", "SEQUENCE", "REV", "PRODID", "CALSCALE"];

/// One object of a file, as the parts of its text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Piece<'a>(Vec<&'a str>);

impl Piece<'_> {
    /// The size of [`Piece::text`] in bytes, apart from missing line ends.
    pub fn size(&self) -> usize {
        self.0.iter().map(|part| part.len()).sum()
    }

    /// The text of the object.
    pub fn text(&self) -> String {
        self.0.iter().flat_map(|part| [*part, if part.ends_with('\n') { "" } else { "\r\n" }]).collect()
    }

    /// The beginning of its title, name or UID, for a report. It is empty if the object has none of them.
    pub fn label(&self) -> String {
        // The last part of a calendar object is its end, and the zones come first.
        let own = self.0.iter().rev().find(|part| **part != TAIL).copied().unwrap_or_default();
        let named = |name: &str| lines(own).find(|line| name_of(line).eq_ignore_ascii_case(name));
        let line = ["SUMMARY", "FN", "UID"].into_iter().find_map(named).map(unfolded).unwrap_or_default();
        let value = line.split_once(':').map_or("", |(_, value)| value);
        value.chars().filter(|one| !one.is_control()).take(LABEL_MAX_CHARS).collect()
    }
}

/// The content lines, each with its folds and its line end.
fn lines(mut text: &str) -> impl Iterator<Item = &str> {
    std::iter::from_fn(move || {
        let is_last = |end: &usize| !matches!(text.as_bytes().get(*end), Some(b' ' | b'\t'));
        let end = text.match_indices('\n').map(|(at, _)| at + 1).find(is_last).unwrap_or(text.len());
        let (line, rest) = text.split_at_checked(end).filter(|_| end > 0)?;
        text = rest;
        Some(line)
    })
}

fn unfolded(line: &str) -> String {
    line.lines().map(|part| part.strip_prefix([' ', '\t']).unwrap_or(part)).collect()
}

fn name_of(line: &str) -> &str {
    line.trim_start_matches('\u{feff}').split([':', ';']).next().unwrap_or_default()
}

/// Whether a line begins or ends a component, and the name of that component in upper case.
fn boundary(line: &str) -> Option<(bool, String)> {
    let is_begin = name_of(line).eq_ignore_ascii_case("BEGIN");
    if !is_begin && !name_of(line).eq_ignore_ascii_case("END") {
        return None;
    }
    Some((is_begin, unfolded(line).split_once(':')?.1.trim().to_ascii_uppercase()))
}

/// The name and the text of each outermost component other than VCALENDAR. One without an end stops
/// where the next object begins.
fn components(text: &str) -> Result<Vec<(String, &str)>, Error> {
    let mut found = Vec::new();
    let mut open = None::<(String, usize)>;
    let mut end = 0;
    let part = |start: usize, end: usize| text.get(start..end).unwrap_or_default();
    for line in lines(text) {
        let start = end;
        end += line.len();
        let Some((is_begin, name)) = boundary(line) else { continue };
        let is_outermost = COMPONENTS.contains(&name.as_str()) || name == "VTIMEZONE" || name == "VCARD";
        if name == "VCALENDAR" || (is_begin && is_outermost) {
            found.extend(open.take().map(|(name, first)| (name, part(first, start))));
        } else if !is_begin {
            let closed = open.take_if(|(own, _)| *own == name);
            found.extend(closed.map(|(name, first)| (name, part(first, end))));
        }
        if is_begin && open.is_none() && name != "VCALENDAR" {
            if found.len() == COMPONENTS_MAX {
                return Err(Error::http(413, format!("it has more than {COMPONENTS_MAX} entries")));
            }
            open = Some((name, start));
        }
    }
    found.extend(open.map(|(name, first)| (name, part(first, end))));
    Ok(found)
}

/// The components of one UID.
#[derive(Default)]
struct Series<'a> {
    master: Option<&'a str>,
    overrides: Vec<&'a str>,
    zones: BTreeSet<String>,
}

/// Splits iCalendar text into one object for each UID, in the order of the file. Each has its overrides and
/// the time zones that it names, and no METHOD. A second master with the same UID is a piece of its own.
///
/// # Errors
/// Status 413 beyond [`COMPONENTS_MAX`].
pub fn calendar(text: &str) -> Result<Vec<Piece<'_>>, Error> {
    let mut zones = BTreeMap::new();
    let mut places = BTreeMap::new();
    let mut all = Vec::<Series<'_>>::new();
    for (name, part) in components(text)?.into_iter().filter(|(name, _)| !name.starts_with("X-")) {
        let item = Component::parse(part, &name).unwrap_or_default();
        if name == "VTIMEZONE" {
            if let Some(id) = item.get("TZID") {
                zones.entry(id.unescaped()).or_insert(part);
            }
            continue;
        }
        let is_master = item.get("RECURRENCE-ID").is_none();
        let next = all.len();
        let mut place = match item.value("UID") {
            Some(uid) => *places.entry((name, uid.to_owned())).or_insert(next),
            None => next,
        };
        match all.get(place).and_then(|series| series.master).filter(|_| is_master) {
            Some(master) if master == part => continue,
            Some(_) => place = next,
            None => {}
        }
        all.extend((place == next).then(Series::default));
        let Some(series) = all.get_mut(place) else { continue };
        if is_master {
            series.master = Some(part);
        } else {
            series.overrides.push(part);
        }
        series.zones.extend(item.properties.iter().filter_map(|one| one.parameter("TZID")).map(String::from));
    }
    let pieces = all.into_iter().map(|series| {
        let used = series.zones.iter().filter_map(|name| zones.get(name).copied());
        Piece(
            [HEAD]
                .into_iter()
                .chain(used)
                .chain(series.master)
                .chain(series.overrides)
                .chain([TAIL])
                .collect(),
        )
    });
    Ok(pieces.collect())
}

/// Splits text into its vCards.
///
/// # Errors
/// Status 413 beyond [`COMPONENTS_MAX`].
pub fn cards(text: &str) -> Result<Vec<Piece<'_>>, Error> {
    Ok(components(text)?.into_iter().map(|(_, part)| Piece(vec![part])).collect())
}

/// A text that two versions of a valid object share if they differ only in their UID, their stamps, and the
/// order and folding of their lines. Many programs change all of these at each export.
pub fn essence(text: &str) -> String {
    let mut blocks = Vec::new();
    let mut block = Vec::<String>::new();
    for line in lines(text) {
        let name = name_of(line).to_ascii_uppercase();
        if name == "BEGIN" || name == "END" {
            block.sort_unstable();
            blocks.push(std::mem::take(&mut block).join("\n"));
        }
        if name != "END" && !name.starts_with("X-WR-") && !VOLATILE.contains(&name.as_str()) {
            block.extend(Some(unfolded(line)).filter(|line| !line.is_empty()));
        }
    }
    blocks.sort_unstable();
    blocks.join("\n\n")
}

impl Calendar {
    /// Removes the alarms of all its events and tasks.
    pub fn remove_alarms(&mut self) {
        self.items_mut().for_each(|item| item.children.retain(|child| child.name != "VALARM"));
    }

    /// Replaces the UID with a value that is already escaped.
    pub fn replace_uid(&mut self, uid: &str) {
        self.items_mut().for_each(|item| item.set(Property::new("UID", uid)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(uid: &str, more: &str) -> String {
        format!("BEGIN:VEVENT\r\nUID:{uid}\r\nDTSTART;TZID=A:20270101T100000\r\n{more}END:VEVENT\r\n")
    }

    fn zone(name: &str) -> String {
        format!("BEGIN:VTIMEZONE\r\nTZID:{name}\r\nBEGIN:STANDARD\r\nEND:STANDARD\r\nEND:VTIMEZONE\r\n")
    }

    fn texts(pieces: Result<Vec<Piece<'_>>, Error>) -> Vec<String> {
        pieces.unwrap().iter().map(Piece::text).collect()
    }

    #[test]
    fn an_object_has_its_overrides_and_only_its_zones() {
        let moved = event("a", "RECURRENCE-ID:20270108T090000Z\r\n");
        let first = event("\r\n a", "RRULE:FREQ=WEEKLY\r\n");
        let other = event("b", "SUMMARY:Tea\r\n");
        let file = format!(
            "BEGIN:VCALENDAR\nMETHOD:PUBLISH\n{}{moved}{other}END:VCALENDAR\nBEGIN:VCALENDAR\n{first}{other}{}",
            zone("B"),
            zone("A"),
        );
        let wanted = [first + &moved, other].map(|items| format!("{HEAD}{}{items}{TAIL}", zone("A")));
        assert_eq!(texts(calendar(&file)), wanted);
        assert_eq!(calendar(&file).unwrap()[1].label(), "Tea");
    }

    #[test]
    fn a_damaged_entry_or_a_second_master_takes_no_other_with_it() {
        let file = ["BEGIN:VEVENT\nUID:cut\n", &event("a", ""), &event("a", "SUMMARY:2\n")].concat();
        let valid: Vec<_> = texts(calendar(&file)).iter().map(|text| Calendar::parse(text).is_ok()).collect();
        assert_eq!(valid, [false, true, true]);
        let found = texts(cards("junk\nBEGIN:VCARD\nFN:a\nbegin:vcard\nFN:b\nend:vcard"));
        assert_eq!(found, ["BEGIN:VCARD\nFN:a\n", "begin:vcard\nFN:b\nend:vcard\r\n"]);
    }

    #[test]
    fn a_large_file_is_split_without_copying_its_zone() {
        let large = zone("A").replace("END:STANDARD", &format!("X:{}\r\nEND:STANDARD", "x".repeat(1 << 20)));
        let file: String = (0..50_000).map(|uid| event(&uid.to_string(), "")).chain([large]).collect();
        let pieces = calendar(&file).unwrap();
        assert!(pieces.len() == 50_000 && pieces.iter().all(|piece| piece.size() > 1 << 20));
        assert_eq!(cards(&"BEGIN:VCARD\n".repeat(COMPONENTS_MAX + 1)).unwrap_err().status(), 413);
    }

    #[test]
    fn the_essence_ignores_stamps_and_order() {
        let first = event("a", "DTSTAMP:20260101T000000Z\r\nSUMMARY:Tea\r\nLOCATION:Here\r\n");
        let second = event("b", "LOCATION:He\n re\nSUMMARY:Tea\nDTSTAMP:20270101T000000Z\n");
        assert_eq!(essence(&first), essence(&second));
        assert_ne!(essence(&first), essence(&first.replace("Tea", "Coffee")));
    }
}
