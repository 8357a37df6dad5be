//! What the users of a shared calendar see of its objects (RFC 5545 §3.8.1.3).

use crate::calendar::{RECURRENCE, is_item};
use crate::{Calendar, Component, Property};
use std::collections::BTreeMap;

/// Besides the recurrence, what others see of a private object.
const TIMES: [&str; 11] = [
    "UID",
    "DTSTAMP",
    "DTSTART",
    "DTEND",
    "DUE",
    "DURATION",
    "RECURRENCE-ID",
    "SEQUENCE",
    "STATUS",
    "TRANSP",
    "CLASS",
];

/// Whether a property tells where the owner's journey to the event begins or ends.
fn is_travel(property: &Property) -> bool {
    property.name.starts_with("X-APPLE-TRAVEL-")
}

impl Calendar {
    /// Whether only the owner of its calendar may read the object. An unknown CLASS counts as private.
    pub fn is_private(&self) -> bool {
        self.items().any(|item| item.get("CLASS").is_some() && !item.has("CLASS", "PUBLIC"))
    }

    /// The text for the other users of its calendar; `None` if they see the object as it is.
    pub fn for_others(&self) -> Option<String> {
        let is_private = self.is_private();
        if !is_private && !self.items().flat_map(|item| &item.properties).any(is_travel) {
            return None;
        }
        let mut root = self.root.clone();
        if is_private {
            root.properties.retain(|one| matches!(one.name.as_str(), "VERSION" | "PRODID"));
            root.children.retain(|child| is_item(child) || child.name == "VTIMEZONE");
        }
        for item in root.children.iter_mut().filter(|child| is_item(child)) {
            item.properties.retain(|one| !is_travel(one));
            if is_private {
                item.children.clear();
                item.properties.retain(|one| TIMES.iter().chain(&RECURRENCE).any(|name| *name == one.name));
                item.properties.push(Property::new("SUMMARY", "Private"));
            }
        }
        Some(root.to_string())
    }

    /// Takes over from `stored` the properties that [`Calendar::for_others`] has left out.
    pub fn restore_hidden(&mut self, stored: &Calendar) {
        let id = |item: &Component| item.value("RECURRENCE-ID").map(str::to_owned);
        let mut unused: BTreeMap<_, _> = stored.items().map(|item| (id(item), item)).collect();
        for item in self.items_mut() {
            let earlier = unused.remove(&id(item));
            item.properties.retain(|one| !is_travel(one));
            item.properties.extend(
                earlier.into_iter().flat_map(|one| &one.properties).filter(|one| is_travel(one)).cloned(),
            );
        }
    }
}
