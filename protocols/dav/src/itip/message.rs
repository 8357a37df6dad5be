//! Writes iTIP messages, with a description for readers without a calendar.

use super::change::is_personal;
use super::party::{address, uri};
use crate::calendar::{TIMES, envelope, sequence};
use crate::recurrence::Timeline;
use crate::time::{Duration, Form, Time, to_civil};
use crate::{Calendar, Component, Condition, Error, Property};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The maximum total size of the different texts for one change, and that of all its messages.
const TEXTS_MAX_BYTES: usize = 16 << 20;
const MESSAGES_MAX_BYTES: usize = 64 << 20;
/// The most characters of a property in the description.
const DETAIL_MAX_CHARS: usize = 20_000;

/// What a message does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A first REQUEST.
    Invite,
    /// A later REQUEST.
    Update,
    /// A REQUEST that only shows colleagues the answers of the others. It is not mailed.
    Refresh,
    /// The REQUEST that an attendee passes to its delegate (RFC 5546 §3.2.2.3).
    Delegate,
    /// CANCEL.
    Cancel,
    /// REPLY, with the PARTSTAT of its first instance.
    Reply(&'static str),
    /// COUNTER.
    Counter,
    /// DECLINECOUNTER.
    DeclineCounter,
}

impl Purpose {
    /// The METHOD.
    pub fn method(self) -> &'static str {
        match self {
            Purpose::Invite | Purpose::Update | Purpose::Refresh | Purpose::Delegate => "REQUEST",
            Purpose::Cancel => "CANCEL",
            Purpose::Reply(_) => "REPLY",
            Purpose::Counter => "COUNTER",
            Purpose::DeclineCounter => "DECLINECOUNTER",
        }
    }

    /// Whether the outcome is recorded as the `SCHEDULE-STATUS` of the recipients.
    pub fn has_status(self) -> bool {
        matches!(self, Purpose::Invite | Purpose::Update | Purpose::Cancel | Purpose::Reply(_))
    }
}

/// A message to send.
#[derive(Clone, Debug)]
pub struct Message {
    /// What it does.
    pub purpose: Purpose,
    /// The user's address, in lower case.
    pub from: String,
    /// The recipients, in lower case.
    pub to: Vec<String>,
    /// For a cancellation, the addresses that are still invited. They may reach the same people as `to`.
    pub still_invited: Vec<String>,
    /// The highest SEQUENCE in it.
    pub sequence: u32,
    /// The title of the event.
    pub summary: String,
    /// Its time, place and description, for readers without a calendar.
    pub details: String,
    /// The iCalendar object, which an invitation and an update may share.
    pub text: Arc<str>,
}

pub(super) fn time(item: &Component, name: &str) -> Option<String> {
    let property = item.get(name)?;
    let time = Time::parse(property.value())?;
    let zone = if time.form == Form::Utc { "UTC" } else { property.parameter("TZID").unwrap_or_default() };
    let pattern = if time.form == Form::Date { "%A %-d %B %Y" } else { "%A %-d %B %Y, %H:%M" };
    // The end of a whole day is the next day, which would mislead.
    (time.form != Form::Date || name != "DTEND")
        .then(|| format!("{} {zone}", to_civil(time.wall).strftime(pattern)).trim_end().to_owned())
}

/// A positive DURATION in words, such as "90 minutes".
fn length(duration: &str) -> Option<String> {
    let minutes = Some(Duration::parse(duration)?.roughly() / 60).filter(|minutes| *minutes > 0)?;
    let units = [(24 * 60, "day"), (60, "hour"), (1, "minute")];
    let (size, unit) = units.into_iter().find(|(size, _)| minutes % size == 0)?;
    Some(format!("{} {unit}{}", minutes / size, if minutes == size { "" } else { "s" }))
}

fn details(purpose: Purpose, item: &Component) -> String {
    let text = |name| Some(item.get(name)?.unescaped().chars().take(DETAIL_MAX_CHARS).collect::<String>());
    let occurrence = time(item, "RECURRENCE-ID").map(|usual| match purpose {
        Purpose::Cancel => format!("{usual} is cancelled."),
        Purpose::Update if time(item, "DTSTART").is_some_and(|start| start != usual) => {
            format!("{usual} has moved.")
        }
        Purpose::Update => format!("{usual} has changed."),
        _ => format!("{usual} is the only one concerned."),
    });
    let lines = [
        ("The occurrence on ", occurrence),
        (if purpose == Purpose::Counter { "Proposed start: " } else { "Start: " }, time(item, "DTSTART")),
        ("End: ", time(item, "DTEND")),
        ("Duration: ", item.value("DURATION").and_then(length)),
        ("Due: ", time(item, "DUE")),
        ("Repeats: ", text("RRULE").and_then(|rule| period(&rule))),
        ("Location: ", text("LOCATION")),
        ("Comment: ", text("COMMENT")),
        ("\n", text("DESCRIPTION")),
    ];
    lines.into_iter().filter_map(|(label, value)| Some(format!("{label}{}\n", value?.trim_end()))).collect()
}

/// The period of a recurrence rule in words, such as "every 2 weeks".
pub(super) fn period(rule: &str) -> Option<String> {
    let part = |name| rule.split(';').find_map(|part: &str| part.strip_prefix(name));
    let unit = match part("FREQ=")? {
        "HOURLY" => "hour",
        "DAILY" => "day",
        "WEEKLY" => "week",
        "MONTHLY" => "month",
        "YEARLY" => "year",
        _ => return None,
    };
    Some(match part("INTERVAL=") {
        None | Some("1") => format!("every {unit}"),
        Some(interval) => format!("every {interval} {unit}s"),
    })
}

/// Removes from a component what belongs to one participant or to its server.
pub(super) fn strip(item: &mut Component, keeps_comment: bool) {
    item.children.clear();
    item.properties
        .retain(|property| !is_personal(property) || (keeps_comment && property.name == "COMMENT"));
    for party in
        item.properties.iter_mut().filter(|one| matches!(one.name.as_str(), "ORGANIZER" | "ATTENDEE"))
    {
        party.retain_parameters(|name| !name.starts_with("X-") && !name.starts_with("SCHEDULE-"));
        // The URL of a principal means nothing to another server.
        let is_mailto = party.value().get(..7).is_some_and(|scheme| scheme.eq_ignore_ascii_case("mailto:"));
        if let Some(address) = address(party).filter(|_| !is_mailto) {
            *party = party.like(&party.name, uri(&address));
        }
    }
}

/// Defines the zones that `items` name and that `source` leaves to the database (RFC 5545 §3.6.5).
fn missing_zones(source: &Calendar, items: &[Component]) -> Vec<Component> {
    let timeline = Timeline::new(source, None);
    let mut earliest = BTreeMap::<&str, i64>::new();
    for line in
        items.iter().flat_map(|item| &item.properties).filter(|one| TIMES.contains(&one.name.as_str()))
    {
        let first = timeline.moments(line).map(|(moment, _)| moment.time.wall).min();
        if let Some((name, first)) = line.parameter("TZID").zip(first) {
            earliest.entry(name).and_modify(|known| *known = first.min(*known)).or_insert(first);
        }
    }
    for defined in source.root.children.iter().filter_map(|child| child.get("TZID")) {
        earliest.remove(defined.unescaped().as_str());
    }
    earliest.into_iter().filter_map(|(name, first)| source.zone(name)?.definition(name, first)).collect()
}

/// Collects the messages of one change.
pub(super) struct Outbox {
    pub(super) from: String,
    pub(super) now: i64,
    /// The address of the user, if `from` is one that it was granted.
    pub(super) sent_by: Option<String>,
    pub(super) messages: Vec<Message>,
    pub(super) texts: BTreeSet<Arc<str>>,
}

impl Outbox {
    pub(super) fn new(from: String, now: i64) -> Outbox {
        Outbox { from, now, sent_by: None, messages: Vec::new(), texts: BTreeSet::new() }
    }

    /// Adds a message with `items`, whose zones are those of `source`.
    pub(super) fn add(
        &mut self,
        purpose: Purpose,
        to: &[String],
        source: &Calendar,
        mut items: Vec<Component>,
    ) -> Result<(), Error> {
        for item in &mut items {
            strip(item, matches!(purpose, Purpose::Reply(_) | Purpose::Counter | Purpose::DeclineCounter));
            item.set(Property::new("DTSTAMP", Time::utc(self.now).format()));
            if matches!(purpose, Purpose::Cancel | Purpose::Refresh) {
                item.remove(&["ATTACH"]);
            }
            if let Some((line, user)) = super::party::organizer_mut(item).zip(self.sent_by.as_deref()) {
                line.set_text_parameter("SENT-BY", &uri(user));
            }
        }
        let Some(first) = items.first().filter(|_| !to.is_empty()) else { return Ok(()) };
        let summary = first.get("SUMMARY").map(Property::unescaped).unwrap_or_default();
        let details = details(purpose, first);
        let sequence = items.iter().map(sequence).max().unwrap_or(0);
        let zones = source.root.children.iter().filter(|child| child.name == "VTIMEZONE").cloned();
        let mut root = envelope(zones.chain(missing_zones(source, &items)).chain(items).collect());
        root.set(Property::new("METHOD", purpose.method()));
        let text = root.to_string();
        let text = self.texts.get(text.as_str()).cloned().unwrap_or_else(|| text.into());
        self.texts.insert(Arc::clone(&text));
        let from = self.from.clone();
        let to = to.to_vec();
        let still_invited = Vec::new();
        self.messages.push(Message { purpose, from, to, still_invited, sequence, summary, details, text });
        if self.texts.iter().map(|text| text.len()).sum::<usize>() > TEXTS_MAX_BYTES
            || self.messages.iter().map(|message| message.text.len()).sum::<usize>() > MESSAGES_MAX_BYTES
        {
            return Err(Condition::ATTENDEES
                .failed("the invitations are too large; remove attachments, or invite fewer people"));
        }
        Ok(())
    }
}
