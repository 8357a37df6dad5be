//! The properties of `MailSettings`, the one object in which the webmail keeps a user's choices.
//!
//! Each property is checked alone, because a change names only some of them.

use crate::{Error, Object, object};
use estafette_types::Address;
use serde::Deserialize;
use serde_json::{Value, json};

/// The longest delay before a message counts as read, or before it is sent, in seconds.
const DELAY_MAX_SECONDS: u64 = 60;
/// The most senders whose remote content loads.
const SENDERS_MAX: usize = 1000;
/// The most collapsed folders, and the most hidden calendars.
const HIDDEN_MAX: usize = 1000;
/// The most saved searches.
const SEARCHES_MAX: usize = 100;
/// The longest name and query of a saved search, in bytes.
const SEARCH_TEXT_MAX_BYTES: usize = 2000;
/// The panes whose size the user can choose.
const PANES: [&str; 3] = ["folders", "listWidth", "listHeight"];
/// The largest size of a pane, in CSS pixels.
const PANE_MAX_PIXELS: u64 = 10_000;
/// The most labels.
const LABELS_MAX: usize = 100;
/// The longest keyword, name and colour of a label, in bytes.
const LABEL_TEXT_MAX_BYTES: usize = 200;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Label {
    keyword: String,
    name: String,
    color: String,
}

impl Label {
    /// A keyword has the syntax of RFC 8621 §4.1.1, in lower case.
    fn is_valid(&self) -> bool {
        let is_allowed = |byte: u8| {
            byte.is_ascii_graphic() && !byte.is_ascii_uppercase() && !br#"(){]%*"\"#.contains(&byte)
        };
        let fits = |text: &&String| (1..=LABEL_TEXT_MAX_BYTES).contains(&text.len());
        [&self.keyword, &self.name, &self.color].iter().all(fits) && self.keyword.bytes().all(is_allowed)
    }
}

fn is_saved_search(item: &Value) -> bool {
    let has = |name: &str| {
        item.get(name)
            .and_then(Value::as_str)
            .is_some_and(|text| (1..=SEARCH_TEXT_MAX_BYTES).contains(&text.len()))
    };
    item.as_object().is_some_and(|members| members.len() == 2) && has("name") && has("query")
}

fn is_pane_size((pane, size): (&String, &Value)) -> bool {
    PANES.contains(&pane.as_str()) && size.as_u64().is_some_and(|pixels| pixels <= PANE_MAX_PIXELS)
}

/// All properties but `id`, with the values that they have until they are set.
pub fn defaults() -> Object {
    object(json!({
        "layout": "right", "conversations": true, "markReadSeconds": 0, "undoSeconds": 10,
        "remoteContentSenders": [], "labels": [], "notifications": false, "emptyTrashAtSignOut": false,
        "composeHtml": true, "shortcuts": true, "closedFolders": [], "calendarView": null,
        "hiddenCalendars": [], "fixedWidth": false, "savedSearches": [], "paneSizes": {},
        "remoteContent": "ask",
    }))
}

/// Checks the value of a property.
///
/// # Errors
/// `invalidProperties`, which says what is expected.
pub fn check(name: &str, value: &Value) -> Result<(), Error> {
    let is_delay = value.as_u64().is_some_and(|seconds| seconds <= DELAY_MAX_SECONDS);
    let is_list = |max: usize, is_item: fn(&Value) -> bool| {
        value.as_array().is_some_and(|items| items.len() <= max && items.iter().all(is_item))
    };
    let (is_valid, expected) = match name {
        "layout" => {
            (matches!(value.as_str(), Some("right" | "below" | "off")), "right, below or off".to_owned())
        }
        "markReadSeconds" => (is_delay || value.is_null(), format!("0 to {DELAY_MAX_SECONDS}, or null")),
        "undoSeconds" => (is_delay, format!("0 to {DELAY_MAX_SECONDS}")),
        "remoteContent" => (
            matches!(value.as_str(), Some("ask" | "contacts" | "always")),
            "ask, contacts or always".to_owned(),
        ),
        "remoteContentSenders" => (
            is_list(SENDERS_MAX, |item| item.as_str().is_some_and(|text| Address::parse(text).is_ok())),
            format!("at most {SENDERS_MAX} addresses"),
        ),
        "labels" => (
            is_list(LABELS_MAX, |item| Label::deserialize(item).is_ok_and(|label| label.is_valid())),
            format!("at most {LABELS_MAX} objects with a lower-case keyword, a name and a color"),
        ),
        "closedFolders" | "hiddenCalendars" => {
            (is_list(HIDDEN_MAX, Value::is_string), format!("at most {HIDDEN_MAX} strings"))
        }
        "savedSearches" => (
            is_list(SEARCHES_MAX, is_saved_search),
            format!(
                "at most {SEARCHES_MAX} objects with a name and a query of 1 to {SEARCH_TEXT_MAX_BYTES} bytes"
            ),
        ),
        "paneSizes" => (
            value.as_object().is_some_and(|sizes| sizes.iter().all(is_pane_size)),
            format!("an object with 0 to {PANE_MAX_PIXELS} pixels for any of {}", PANES.join(", ")),
        ),
        "calendarView" => (value.is_string() || value.is_null(), "the name of a view, or null".to_owned()),
        "fixedWidth"
        | "shortcuts"
        | "conversations"
        | "notifications"
        | "emptyTrashAtSignOut"
        | "composeHtml" => (value.is_boolean(), "true or false".to_owned()),
        _ => return Err(Error::property(name, "unknown, or cannot be set")),
    };
    if is_valid { Ok(()) } else { Err(Error::property(name, format!("expected {expected}"))) }
}
