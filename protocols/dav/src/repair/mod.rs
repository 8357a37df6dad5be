//! Repairs iCalendar and vCard input whose faults have one clear meaning.
//!
//! `lines` decodes the text and removes control characters, and `times` rewrites dates, durations and
//! rules. This module joins broken lines, and adds missing UIDs, versions and time zones.
//!
//! Invariants:
//! - Input that needs no repair is returned byte for byte.
//! - What cannot be repaired is passed on, so that the parser names the fault. In particular, a text that
//!   was cut short is never completed.
//! - The work is linear in the size of the input, which may have any number of components.
//!
//! ```
//! let text = b"BEGIN:VCALENDAR\nBEGIN:VEVENT\nSUMMARY:R\xe9union\nDTSTART:2027-03-01T081800\n\
//!              END:VEVENT\nEND:VCALENDAR\n";
//! let repaired = estafette_dav::repair::calendar(text, None);
//! assert!(repaired.contains("SUMMARY:Réunion\r\nDTSTART:20270301T081800\r\n") && repaired.contains("UID:"));
//! ```

mod lines;
#[cfg(test)]
mod tests;
mod times;

pub(crate) use lines::decode;

use crate::calendar::{TIMES, ZONES_MAX};
use crate::{COMPONENTS, Property, Zone};
use lines::Line;
use std::collections::{BTreeMap, BTreeSet};

/// The properties into which exporters write line breaks without escaping them.
const TEXTS: [&str; 8] =
    ["SUMMARY", "DESCRIPTION", "X-ALT-DESC", "LOCATION", "COMMENT", "NOTE", "LABEL", "ADR"];
/// The most bytes of time zones that are added to one text.
const ADDED_ZONES_MAX_BYTES: usize = 4 << 20;

/// Repairs any number of iCalendar objects (RFC 5545), and returns them in UTF-8. `charset` is the label
/// that came with the bytes.
///
/// METHOD is kept. A component without a UID gets one that depends only on its content without DTSTAMP.
pub fn calendar(bytes: &[u8], charset: Option<&str>) -> String {
    Repair::new(&COMPONENTS, None).run(bytes, charset)
}

/// Repairs any number of vCards, as [`calendar`] does for iCalendar.
pub fn cards(bytes: &[u8], charset: Option<&str>) -> String {
    Repair::new(&["VCARD"], None).run(bytes, charset)
}

/// Repairs the body of a PUT. A missing UID becomes `uid`, which is that of the object that the body
/// replaces. `METHOD:PUBLISH`, which says only that the text was exported, is removed.
pub fn upload(bytes: &[u8], charset: Option<&str>, is_card: bool, uid: Option<&str>) -> String {
    let kinds = if is_card { &["VCARD"][..] } else { &COMPONENTS };
    Repair { is_upload: true, ..Repair::new(kinds, uid) }.run(bytes, charset)
}

/// Whether the charset of a text is clear: it is declared, or the text looks like UTF-8 or Latin-1. Other
/// text is also read as Latin-1, which loses no byte but shows the wrong letters.
pub fn has_clear_charset(bytes: &[u8], charset: Option<&str>) -> bool {
    let bytes = lines::transcode(bytes, charset);
    str::from_utf8(&bytes).is_ok() || lines::split(&bytes).all(|line| !line.is_guessed)
}

/// The parameter `charset` of a Content-Type (RFC 9110 §8.3.2).
pub fn charset_of(media_type: &str) -> Option<&str> {
    let mut parameters = media_type.split(';').filter_map(|parameter| parameter.split_once('='));
    let found = parameters.find(|(name, _)| name.trim().eq_ignore_ascii_case("charset"));
    found.map(|(_, label)| label.trim().trim_matches('"'))
}

/// An open event, task, journal entry or card.
#[derive(Default)]
struct Item {
    /// The offset in the output after its BEGIN.
    start: usize,
    /// The number of open components in it.
    nested: usize,
    has_uid: bool,
    has_version: bool,
}

/// The time zones of the open VCALENDAR.
#[derive(Default)]
struct Zones {
    /// The offset in the output of its first item.
    place: Option<usize>,
    named: BTreeSet<String>,
    defined: BTreeSet<String>,
}

#[derive(Default)]
struct Repair<'a> {
    /// The names of the components that need a UID.
    kinds: &'a [&'a str],
    /// The UID for the first of them that has none.
    uid: Option<&'a str>,
    is_upload: bool,
    out: String,
    item: Option<Item>,
    zones: Zones,
    /// The VTIMEZONE that each name needs, which is empty for most.
    definitions: BTreeMap<String, String>,
    added_bytes: usize,
}

/// What joins a line that is not a content line to the property before it; `None` if that is unclear.
fn joint(property: &Property) -> Option<&'static str> {
    match property.is_base64() {
        true => Some(""),
        false => TEXTS.contains(&property.name.as_str()).then_some("\\n"),
    }
}

/// Whether a line reads as a sentence or a URL, although it has the form of a content line.
fn is_prose(line: &str, is_in_paragraph: bool) -> bool {
    let (word, rest) = line.split_once(':').unwrap_or_default();
    let is_word = word.chars().all(char::is_alphabetic) && word.contains(char::is_lowercase);
    is_word && (rest.starts_with("//") || (is_in_paragraph && (rest.is_empty() || rest.starts_with(' '))))
}

fn made_uid(content: &str) -> String {
    let mut hasher = blake3::Hasher::new();
    // Feeds write the time of each download into DTSTAMP.
    for line in content.lines().filter(|line| !line.is_empty() && !line.starts_with("DTSTAMP")) {
        hasher.update(line.as_bytes()).update(b"\n");
    }
    hasher.finalize().to_hex().chars().take(32).collect()
}

impl<'a> Repair<'a> {
    fn new(kinds: &'a [&'a str], uid: Option<&'a str>) -> Repair<'a> {
        Repair { kinds, uid, ..Repair::default() }
    }

    fn is_card(&self) -> bool {
        self.kinds.contains(&"VCARD")
    }

    fn run(mut self, bytes: &[u8], charset: Option<&str>) -> String {
        let bytes = lines::transcode(bytes, charset);
        // The latest property, and the stray lines that continue it.
        let mut last: Option<(Property, String)> = None;
        for line in lines::split(&bytes) {
            let parsed = line.parse();
            if let Some((property, more)) = &mut last
                && let Some(joint) = joint(property)
                && (parsed.is_none() || is_prose(&line.text, !more.is_empty()))
            {
                more.extend((!line.text.is_empty()).then_some([joint, &line.text]).into_iter().flatten());
                continue;
            }
            last.take().into_iter().for_each(|(property, more)| self.add(property, &more));
            match parsed {
                Some(property) => last = Some((property, String::new())),
                None => self.pass(&line),
            }
        }
        last.into_iter().for_each(|(property, more)| self.add(property, &more));
        let is_same = |text: &&str| text.lines().map(|line| line.trim_end_matches('\r')).eq(self.out.lines());
        str::from_utf8(&bytes).ok().filter(is_same).map(str::to_owned).unwrap_or(self.out)
    }

    fn pass(&mut self, line: &Line) {
        match &line.original {
            Some(original) => self.out.push_str(original),
            None if line.text.is_empty() => {}
            None => self.out.extend([&line.text, "\r\n"]),
        }
    }

    fn add(&mut self, mut property: Property, more: &str) {
        if !more.is_empty() {
            property.set_value(format!("{}{more}", property.value()));
        }
        let word = || property.value().trim().to_ascii_uppercase();
        match property.name.as_str() {
            "BEGIN" => return self.begin(&property, &word()),
            "END" => return self.end(&property, &word()),
            "METHOD" if self.is_upload && word() == "PUBLISH" => return,
            "UID" if property.value().trim().is_empty() => return,
            "TZID" if self.zones.defined.len() < ZONES_MAX => {
                self.zones.defined.insert(property.unescaped());
            }
            // The zones that a calendar defines must be known completely.
            "TZID" => self.added_bytes = ADDED_ZONES_MAX_BYTES,
            _ => {}
        }
        if !self.is_card() && !times::repair(&mut property, self.item.is_some()) {
            return;
        }
        if let Some(item) = self.item.as_mut().filter(|item| item.nested == 0) {
            item.has_uid |= property.name == "UID";
            item.has_version |= property.name == "VERSION";
            let zone = property.parameter("TZID").filter(|_| TIMES.contains(&property.name.as_str()));
            if self.zones.named.len() < ZONES_MAX {
                self.zones.named.extend(zone.map(str::to_owned));
            }
        }
        self.out.push_str(property.text());
    }

    fn begin(&mut self, line: &Property, name: &str) {
        let is_item = self.kinds.contains(&name);
        if is_item {
            self.zones.place.get_or_insert(self.out.len());
        }
        self.out.push_str(line.text());
        match &mut self.item {
            // An item that never ends does not affect the next one.
            _ if is_item => self.item = Some(Item { start: self.out.len(), ..Item::default() }),
            Some(item) => item.nested += 1,
            None => {}
        }
    }

    fn end(&mut self, line: &Property, name: &str) {
        // Files were joined, and the first did not end with a line break.
        let joined = ["VCARD", "VCALENDAR"].into_iter().find(|root| {
            name.strip_prefix(root)
                .and_then(|rest| rest.strip_suffix(root))
                .is_some_and(|rest| rest.trim_start_matches('\u{feff}') == "BEGIN:")
        });
        if let Some(root) = joined {
            self.end(&Property::new("END", root), root);
            return self.begin(&Property::new("BEGIN", root), root);
        }
        if let Some(item) = self.item.take_if(|_| self.kinds.contains(&name)) {
            self.complete(&item);
        } else if name == "VCALENDAR" {
            self.item = None;
            self.add_zones();
        } else if let Some(item) = &mut self.item {
            item.nested = item.nested.saturating_sub(1);
        }
        self.out.push_str(line.text());
    }

    /// Adds what an item lacks. VERSION comes first in a card, and properties before alarms in an event.
    fn complete(&mut self, item: &Item) {
        if !item.has_uid {
            let made = || made_uid(self.out.get(item.start..).unwrap_or_default());
            let uid = Property::new("UID", self.uid.take().map_or_else(made, str::to_owned));
            self.out.insert_str(if self.is_card() { self.out.len() } else { item.start }, uid.text());
        }
        if self.is_card() && !item.has_version {
            self.out.insert_str(item.start, "VERSION:3.0\r\n");
        }
    }

    /// Defines the zones that this server understands, and that clients cannot look up by their names.
    fn add_zones(&mut self) {
        let Zones { place, named, defined } = std::mem::take(&mut self.zones);
        let mut added = String::new();
        for name in named.difference(&defined) {
            if self.definitions.len() < ZONES_MAX && !self.definitions.contains_key(name) {
                let zone = Zone::named(name, None).filter(|_| !Zone::is_standard(name));
                let definition = zone.and_then(|zone| zone.definition(name, 0));
                self.definitions
                    .insert(name.clone(), definition.map(|one| one.to_string()).unwrap_or_default());
            }
            if let Some(text) =
                self.definitions.get(name).filter(|_| self.added_bytes < ADDED_ZONES_MAX_BYTES)
            {
                self.added_bytes += text.len();
                added.push_str(text);
            }
        }
        if let Some(place) = place {
            self.out.insert_str(place, &added);
        }
    }
}
