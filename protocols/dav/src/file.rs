//! Joins the objects of a calendar into one iCalendar file.

use crate::calendar::{envelope, is_item};
use crate::content::escape;
use crate::{Calendar, Component, Property, Zone};
use std::collections::BTreeMap;

const END: &str = "END:VCALENDAR\r\n";

/// A file that is being written. Each of its time zones is defined once.
pub struct CalendarFile {
    head: String,
    items: String,
    /// The TZID in the file for each name, and for the rules of a name that only they explain.
    zones: BTreeMap<(String, String), String>,
    /// The number of different zones with each name.
    counts: BTreeMap<String, usize>,
}

impl CalendarFile {
    /// Starts the file of a calendar with this display name (RFC 7986 §5.1).
    pub fn new(name: &str) -> CalendarFile {
        let mut root = envelope(Vec::new());
        root.properties
            .extend(["NAME", "X-WR-CALNAME"].map(|property| Property::new(property, escape(name))));
        let head = root.to_string().trim_end_matches(END).to_owned();
        CalendarFile { head, items: String::new(), zones: BTreeMap::new(), counts: BTreeMap::new() }
    }

    /// Defines a zone unless the file has it. Returns its old and its new TZID if they differ, because
    /// Outlook gives one name, such as "Customized Time Zone", to different zones.
    fn define(&mut self, zone: &Component) -> Option<(String, String)> {
        let name = zone.get("TZID")?.unescaped();
        let rules = zone.children.iter().filter(|_| Zone::named(&name, None).is_none());
        let key = (name.clone(), rules.map(Component::to_string).collect());
        let given = self.zones.entry(key).or_insert_with(|| {
            let count = self.counts.entry(name.clone()).and_modify(|count| *count += 1).or_insert(1);
            let mut zone = zone.clone();
            let mut given = name.clone();
            if *count > 1 {
                given = format!("{} {count}", name.replace(|one: char| !one.is_alphanumeric(), " "));
                zone.set(Property::new("TZID", &given));
            }
            self.head.push_str(&zone.to_string());
            given
        });
        (*given != name).then(|| (name, given.clone()))
    }

    /// Adds an object.
    pub fn add(&mut self, calendar: Calendar) {
        let (items, others): (Vec<_>, Vec<_>) = calendar.root.children.into_iter().partition(is_item);
        let zones = others.iter().filter(|child| child.name == "VTIMEZONE");
        let renamed: BTreeMap<_, _> = zones.filter_map(|zone| self.define(zone)).collect();
        for mut item in items {
            for property in &mut item.properties {
                if let Some(given) = property.parameter("TZID").and_then(|name| renamed.get(name)) {
                    property.set_parameter("TZID", Some(given));
                }
            }
            self.items.push_str(&item.to_string());
        }
    }

    /// Its size so far in bytes.
    pub fn size(&self) -> usize {
        self.head.len() + self.items.len()
    }

    /// Returns the text.
    pub fn finish(mut self) -> String {
        self.items.insert_str(0, &self.head);
        self.items + END
    }
}
