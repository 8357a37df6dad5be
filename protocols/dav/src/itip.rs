//! Scheduling: the iTIP messages (RFC 5546) that a change of an object implies (RFC 6638 §3.2), and the
//! effect of an attendee's reply.
//!
//! Invariants:
//! - Nothing is sent for a party with `SCHEDULE-AGENT=CLIENT` or `NONE`, nor for an event that is over.
//! - An attendee is told only of the instances to which it is invited, and never of alarms.
//! - A reply changes only the participation of its author, who must already be an attendee.

use crate::calendar::{RECURRENCE, envelope, sequence, single, time_property};
use crate::content::COPIES_MAX_BYTES;
use crate::recurrence::{Instance, Moment, Timeline};
use crate::time::{DAY, Form, Time, TimeRange};
use crate::{Calendar, Component, Condition, Error, Property};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

/// `SCHEDULE-STATUS` of a message that is about to be sent (RFC 6638 §3.2.9).
pub const PENDING: &str = "1.0";
/// The message was sent.
pub const SENT: &str = "1.1";
/// The address was rejected.
pub const INVALID_USER: &str = "3.7";
/// Sending failed for now. The next change of the object tries again.
pub const DEFERRED: &str = "5.1";
/// The message was rejected.
pub const REJECTED: &str = "5.3";

/// The most attendees of an object for which mail is sent.
const ATTENDEES_MAX: usize = 500;
/// The maximum total size of the messages for one change.
const MESSAGES_MAX_BYTES: usize = 16 << 20;
/// The most instances in one reply.
const REPLY_ITEMS_MAX: usize = 100;
const STATUS: &str = "SCHEDULE-STATUS";
const FORCE: &str = "SCHEDULE-FORCE-SEND";
/// The DTSTAMP of an attendee's latest reply, by which an older one is recognised (RFC 5546 §2.1.5).
const REPLIED: &str = "X-REPLY-DTSTAMP";
const UNANSWERED: &str = "NEEDS-ACTION";
const ANSWERS: [&str; 7] =
    [UNANSWERED, "ACCEPTED", "DECLINED", "TENTATIVE", "DELEGATED", "COMPLETED", "IN-PROCESS"];
/// Besides the times, the properties whose change is worth a message.
const SIGNIFICANT: [&str; 9] =
    ["RRULE", "RDATE", "EXDATE", "SUMMARY", "LOCATION", "DESCRIPTION", "STATUS", "URL", "ATTACH"];

/// What a message does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Purpose {
    /// A first REQUEST.
    Invite,
    /// A later REQUEST.
    Update,
    /// CANCEL.
    Cancel,
    /// REPLY, with the PARTSTAT of its first instance.
    Reply(&'static str),
}

impl Purpose {
    /// The METHOD.
    pub fn method(self) -> &'static str {
        match self {
            Purpose::Invite | Purpose::Update => "REQUEST",
            Purpose::Cancel => "CANCEL",
            Purpose::Reply(_) => "REPLY",
        }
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
    /// The title of the event.
    pub summary: String,
    /// Its time, place and description, for readers without a calendar.
    pub details: String,
    /// The iCalendar object.
    pub text: String,
}

/// The user who makes a change.
#[derive(Clone, Copy)]
pub struct Actor<'a> {
    /// Tells whether a mail address is the user's.
    pub is_own: &'a dyn Fn(&str) -> bool,
    /// The time in seconds since 1970.
    pub now: i64,
}

/// The components of an object by instance; `None` is the master.
type Items<'a> = BTreeMap<Option<i64>, &'a Component>;

fn address(party: &Property) -> Option<String> {
    party.value().trim().to_lowercase().strip_prefix("mailto:").map(str::to_owned)
}

fn is_scheduled(party: &Property) -> bool {
    party.parameter("SCHEDULE-AGENT").is_none_or(|agent| agent.eq_ignore_ascii_case("SERVER"))
}

fn is_unsent(party: &Property) -> bool {
    matches!(party.parameter(STATUS), Some(PENDING | DEFERRED))
}

fn attendee<'a>(item: &'a Component, wanted: &str) -> Option<&'a Property> {
    item.all("ATTENDEE").find(|one| address(one).is_some_and(|own| own == wanted))
}

fn answer(party: &Property) -> &'static str {
    let given = party.parameter("PARTSTAT").unwrap_or_default();
    ANSWERS.into_iter().find(|known| known.eq_ignore_ascii_case(given)).unwrap_or(UNANSWERED)
}

fn organizer(calendar: &Calendar) -> Option<&Property> {
    calendar.items().find_map(|item| item.get("ORGANIZER"))
}

/// Whether an object is a meeting, as opposed to an event of the user alone.
pub fn has_organizer(calendar: &Calendar) -> bool {
    organizer(calendar).is_some()
}

fn series_start<'a>(timeline: &Timeline<'a>, calendar: &'a Calendar) -> Option<Moment<'a>> {
    let master = calendar.items().find(|item| item.get("RECURRENCE-ID").is_none());
    master.and_then(|master| timeline.own(0, master)).map(|master| master.start)
}

/// The key of each of the items of `calendar`, as an instance of `series`.
fn keys(calendar: &Calendar, series: &Calendar) -> Vec<Option<i64>> {
    let (timeline, other) = (Timeline::new(calendar, None), Timeline::new(series, None));
    let first = series_start(&other, series);
    let key = |item| timeline.moment(item, "RECURRENCE-ID").map(|id| timeline.key(first.unwrap_or(id), id));
    calendar.items().map(key).collect()
}

fn items(calendar: Option<&Calendar>) -> Items<'_> {
    calendar.map(|one| keys(one, one).into_iter().zip(one.items()).collect()).unwrap_or_default()
}

/// The start and end of each component by instance.
fn spans(calendar: Option<&Calendar>) -> BTreeMap<Option<i64>, Option<(i64, i64)>> {
    let Some(calendar) = calendar else { return BTreeMap::new() };
    let timeline = Timeline::new(calendar, None);
    let span = |(key, item)| (key, timeline.own(0, item).map(|one| timeline.span(one)));
    items(Some(calendar)).into_iter().map(span).collect()
}

fn content(item: &Component) -> BTreeSet<(&str, String)> {
    let significant = item.properties.iter().filter(|one| SIGNIFICANT.contains(&one.name.as_str()));
    significant.map(|one| (one.name.as_str(), one.unescaped())).collect()
}

fn details(item: &Component) -> String {
    let time = |name| {
        let property = item.get(name)?;
        let time = Time::parse(property.value())?;
        let zone =
            if time.form == Form::Utc { "UTC" } else { property.parameter("TZID").unwrap_or_default() };
        let pattern = if time.form == Form::Date { "%A %-d %B %Y" } else { "%A %-d %B %Y, %H:%M" };
        // The end of a whole day is the next day, which would mislead.
        (time.form != Form::Date || name != "DTEND")
            .then(|| format!("{} {zone}", crate::time::to_civil(time.wall).strftime(pattern)))
    };
    let text = |name| item.get(name).map(Property::unescaped);
    let lines = [
        ("Start: ", time("DTSTART")),
        ("End: ", time("DTEND")),
        ("Repeats: ", text("RRULE").and_then(|rule| period(&rule))),
        ("Location: ", text("LOCATION")),
        ("\n", text("DESCRIPTION")),
    ];
    lines.into_iter().filter_map(|(label, value)| Some(format!("{label}{}\n", value?.trim_end()))).collect()
}

/// The period of a recurrence rule in words, such as "every 2 weeks".
fn period(rule: &str) -> Option<String> {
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

/// Collects the messages of one change.
struct Outbox<'a> {
    from: String,
    now: i64,
    messages: &'a mut Vec<Message>,
}

impl Outbox<'_> {
    fn add(
        &mut self,
        purpose: Purpose,
        to: &[String],
        source: &Calendar,
        mut items: Vec<Component>,
    ) -> Result<(), Error> {
        let Some(first) = items.first() else { return Ok(()) };
        let (summary, details) =
            (first.get("SUMMARY").map(Property::unescaped).unwrap_or_default(), details(first));
        for item in &mut items {
            item.children.clear();
            item.properties.retain(|property| !property.name.starts_with("X-MOZ-"));
            item.set(Property::new("DTSTAMP", Time::utc(self.now).format()));
            for property in &mut item.properties {
                for name in [STATUS, FORCE, REPLIED, "SCHEDULE-AGENT"] {
                    property.set_parameter(name, None);
                }
            }
        }
        let zones = source.root.children.iter().filter(|child| child.name == "VTIMEZONE").cloned();
        let mut root = envelope(zones.chain(items).collect());
        root.set(Property::new("METHOD", purpose.method()));
        let (from, to, text) = (self.from.clone(), to.to_vec(), root.to_string());
        self.messages.push(Message { purpose, from, to, summary, details, text });
        if self.messages.iter().map(|message| message.text.len()).sum::<usize>() > MESSAGES_MAX_BYTES {
            return Err(Condition::ATTENDEES.failed("the invitations are too large; invite fewer people"));
        }
        Ok(())
    }
}

/// Returns the messages that replacing `old` with `new` implies; `None` is an absent object. If there are
/// any, `new` is updated: their recipients become [`PENDING`], and a moved event asks for new answers.
///
/// # Errors
/// [`Condition::ATTENDEES`] if the messages would be too many or too large.
pub fn schedule(
    old: Option<&Calendar>,
    mut new: Option<&mut Calendar>,
    actor: Actor<'_>,
) -> Result<Vec<Message>, Error> {
    let mut messages = Vec::new();
    let versions = || new.as_deref().into_iter().chain(old);
    let organizer = versions().find_map(organizer).filter(|organizer| is_scheduled(organizer));
    let Some(organizer) = organizer.and_then(address) else { return Ok(messages) };
    let is_coming = |calendar: &Calendar| {
        let (timeline, future) =
            (Timeline::new(calendar, None), TimeRange { start: actor.now - DAY, ..TimeRange::ALL });
        calendar.kind() == "VTODO" || timeline.each(future, &mut |_| ControlFlow::Break(())).is_break()
    };
    if !versions().any(is_coming) {
        return Ok(messages);
    }
    if (actor.is_own)(&organizer) {
        let old =
            old.filter(|old| self::organizer(old).and_then(address).is_some_and(|was| (actor.is_own)(&was)));
        if let Some((old, new)) = old.zip(new.as_deref_mut()) {
            reschedule(old, new, actor);
        }
        let outbox = Outbox { from: organizer, now: actor.now, messages: &mut messages };
        as_organizer(old, new.as_deref(), actor, outbox)?;
    } else {
        let attendees = versions().flat_map(Calendar::items).flat_map(|item| item.all("ATTENDEE"));
        let distinct: BTreeSet<String> = attendees.filter_map(address).collect();
        if let Some(from) = distinct.into_iter().find(|one| (actor.is_own)(one)) {
            let outbox = Outbox { from, now: actor.now, messages: &mut messages };
            as_attendee(old, new.as_deref(), organizer, outbox)?;
        }
    }
    if let Some(new) = new {
        for message in &messages {
            let statuses = message.to.iter().map(|to| (to.clone(), PENDING)).collect();
            set_statuses(new, &statuses, false);
        }
    }
    Ok(messages)
}

/// Raises SEQUENCE, and resets the answers, where the time has changed (RFC 6638 §3.2.8).
fn reschedule(old: &Calendar, new: &mut Calendar, actor: Actor<'_>) {
    let (before, old_spans, new_spans) = (items(Some(old)), spans(Some(old)), spans(Some(new)));
    for (key, item) in keys(new, new).into_iter().zip(new.items_mut()) {
        let Some(earlier) = before.get(&key).or(before.get(&None)) else { continue };
        let is_moved = match old_spans.get(&key) {
            Some(span) => new_spans.get(&key) != Some(span),
            None => new_spans.get(&key).copied().flatten().is_some_and(|(start, _)| Some(start) != key),
        };
        let recurs_otherwise = || {
            key.is_none()
                && RECURRENCE.iter().any(|name| {
                    !item.all(name).map(Property::value).eq(earlier.all(name).map(Property::value))
                })
        };
        if (is_moved || recurs_otherwise()) && sequence(item) <= sequence(earlier) {
            item.set(Property::new("SEQUENCE", sequence(earlier).saturating_add(1).to_string()));
        }
        for party in item.properties.iter_mut().filter(|one| is_moved && one.name == "ATTENDEE") {
            if is_scheduled(party) && address(party).is_some_and(|address| !(actor.is_own)(&address)) {
                party.set_parameter("PARTSTAT", Some(UNANSWERED));
            }
        }
    }
}

/// What decides the messages to an attendee. Attendees for whom it is equal share them.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Audience {
    before: BTreeSet<Option<i64>>,
    after: BTreeSet<Option<i64>>,
    is_forced: bool,
    is_excluded: bool,
}

fn audiences(
    before: &Items<'_>,
    after: &Items<'_>,
    actor: Actor<'_>,
) -> Result<BTreeMap<Audience, Vec<String>>, Error> {
    let mut all = BTreeMap::<String, Audience>::new();
    for (is_new, version) in [(false, before), (true, after)] {
        for (key, item) in version {
            for (party, address) in item.all("ATTENDEE").filter_map(|one| Some((one, address(one)?))) {
                let audience = all.entry(address).or_default();
                if is_new {
                    audience.is_excluded |= !is_scheduled(party);
                    audience.is_forced |= party.parameter(FORCE).is_some();
                    audience.after.insert(*key);
                } else if is_scheduled(party) {
                    audience.is_forced |= is_unsent(party);
                    audience.before.insert(*key);
                }
            }
        }
    }
    all.retain(|_, audience| !audience.is_excluded);
    if all.len() > ATTENDEES_MAX {
        return Err(Condition::ATTENDEES.failed(format!("an event has at most {ATTENDEES_MAX} attendees")));
    }
    let mut groups = BTreeMap::<Audience, Vec<String>>::new();
    for (address, audience) in all.into_iter().filter(|(address, _)| !(actor.is_own)(address)) {
        groups.entry(audience).or_default().push(address);
    }
    Ok(groups)
}

fn as_organizer(
    old: Option<&Calendar>,
    new: Option<&Calendar>,
    actor: Actor<'_>,
    mut outbox: Outbox<'_>,
) -> Result<(), Error> {
    let (before, after, old_spans, new_spans) = (items(old), items(new), spans(old), spans(new));
    let is_changed = |key: &&Option<i64>| {
        old_spans.get(key) != new_spans.get(key)
            || before.get(key).map(|one| content(one)) != after.get(key).map(|one| content(one))
    };
    let changed: BTreeSet<_> = before.keys().chain(after.keys()).filter(is_changed).copied().collect();
    let is_off = |version: &Items<'_>| {
        !version.is_empty() && version.values().all(|item| item.has("STATUS", "CANCELLED"))
    };
    let (was_off, is_off) = (is_off(&before), is_off(&after));
    for (audience, to) in audiences(&before, &after, actor)? {
        let has_series = audience.after.contains(&None);
        // A series that is sent again replaces its overrides, and needs no cancellation.
        let is_gone =
            |key: &&Option<i64>| !was_off && (is_off || !(has_series || audience.after.contains(key)));
        let cancel = |key: &Option<i64>| {
            let mut item = (*before.get(key)?).clone();
            item.set(Property::new("SEQUENCE", sequence(&item).saturating_add(1).to_string()));
            item.set(Property::new("STATUS", "CANCELLED"));
            Some(item)
        };
        if let Some(old) = old {
            outbox.add(
                Purpose::Cancel,
                &to,
                old,
                audience.before.iter().filter(is_gone).filter_map(cancel).collect(),
            )?;
        }
        let is_affected = audience.before != audience.after
            || audience.after.iter().any(|key| changed.contains(key))
            || (has_series && !before.keys().eq(after.keys()));
        let Some(new) = new.filter(|_| !is_off && (is_affected || audience.is_forced)) else { continue };
        let timeline = Timeline::new(new, None);
        let mut sent: Vec<_> =
            audience.after.iter().filter_map(|key| after.get(key).copied().cloned()).collect();
        if let Some(master) = sent.first_mut().filter(|_| has_series) {
            let others = after.iter().filter(|(key, _)| !audience.after.contains(key));
            let ids = others.filter_map(|(_, item)| timeline.moment(item, "RECURRENCE-ID"));
            master.properties.extend(ids.map(|id| time_property(&timeline, "EXDATE", id)));
        }
        outbox.add(
            if audience.before.is_empty() { Purpose::Invite } else { Purpose::Update },
            &to,
            new,
            sent,
        )?;
    }
    Ok(())
}

fn as_attendee(
    old: Option<&Calendar>,
    new: Option<&Calendar>,
    organizer: String,
    mut outbox: Outbox<'_>,
) -> Result<(), Error> {
    let (before, after, own) = (items(old), items(new), outbox.from.clone());
    let Some(source) = new.or(old) else { return Ok(()) };
    let answer_in = |item: &Component| attendee(item, &own).map(answer);
    let is_forced = old.and_then(self::organizer).is_some_and(is_unsent)
        || new.and_then(self::organizer).is_some_and(|party| party.parameter(FORCE).is_some());
    let (mut answers, for_series) = (Vec::new(), before.get(&None).and_then(|item| answer_in(item)));
    for (key, item) in if new.is_some() { &after } else { &before } {
        let Some(given) = answer_in(item).map(|given| if new.is_some() { given } else { "DECLINED" }) else {
            continue;
        };
        let earlier = before.get(key).map_or(for_series, |item| answer_in(item));
        if given != UNANSWERED && !item.has("STATUS", "CANCELLED") && (is_forced || earlier != Some(given)) {
            answers.push(((*item).clone(), given));
        }
    }
    // An attendee who deletes one instance adds an EXDATE. The organizer would also raise SEQUENCE.
    if let (Some(old), Some(was), Some(master)) = (old, before.get(&None), after.get(&None))
        && sequence(was) == sequence(master)
    {
        let (earlier, timeline) = (Timeline::new(old, None), Timeline::new(source, None));
        let dates = was.all("EXDATE").flat_map(|one| earlier.moments(one));
        let known: BTreeSet<i64> = dates.map(|(date, _)| earlier.utc(date)).collect();
        let dates = master.all("EXDATE").flat_map(|one| timeline.moments(one)).map(|(date, _)| date);
        let most = REPLY_ITEMS_MAX.min(COPIES_MAX_BYTES / master.memory());
        for date in dates.filter(|date| !known.contains(&timeline.utc(*date))).take(most) {
            let instance = timeline.own(0, master).map(|one| Instance { id: Some(date), start: date, ..one });
            answers.extend(
                instance.map(|one| (reply_item(single(&timeline, one), &own, "DECLINED"), "DECLINED")),
            );
        }
    }
    let Some(first) = answers.first().map(|(_, given)| *given) else { return Ok(()) };
    let items = answers.into_iter().map(|(item, given)| reply_item(item, &own, given)).collect();
    outbox.add(Purpose::Reply(first), &[organizer], source, items)
}

/// Reduces a component to what a reply needs, so that the attendee's own notes stay private.
fn reply_item(mut item: Component, own: &str, given: &str) -> Component {
    let kept =
        ["UID", "RECURRENCE-ID", "SEQUENCE", "ORGANIZER", "SUMMARY", "DTSTART", "DTEND", "DUE", "DURATION"];
    let party = attendee(&item, own).cloned();
    item.children.clear();
    item.properties.retain(|property| kept.contains(&property.name.as_str()));
    item.properties.extend(party.map(|mut party| {
        party.set_parameter("PARTSTAT", Some(given));
        party.set_parameter("RSVP", None);
        party
    }));
    item
}

fn set_statuses(calendar: &mut Calendar, statuses: &BTreeMap<String, &str>, only_pending: bool) -> bool {
    let organizer = organizer(calendar).and_then(address);
    let mut is_changed = false;
    for party in calendar.items_mut().flat_map(|item| &mut item.properties) {
        let Some(address) = address(party) else { continue };
        let role = if Some(&address) == organizer.as_ref() { "ORGANIZER" } else { "ATTENDEE" };
        let is_open = party.name == role && (!only_pending || party.parameter(STATUS) == Some(PENDING));
        if let Some(status) = statuses.get(&address).filter(|_| is_open) {
            party.set_parameter(FORCE, None);
            party.set_parameter(STATUS, Some(status));
            is_changed = true;
        }
    }
    is_changed
}

/// Records the outcome for the recipients that are still [`PENDING`]. Returns whether there were any.
pub fn record(calendar: &mut Calendar, statuses: &BTreeMap<String, &str>) -> bool {
    set_statuses(calendar, statuses, true)
}

/// A REPLY (RFC 5546 §3.2.3).
pub struct Reply(Calendar);

impl Reply {
    /// Parses an iCalendar object; `None` unless it is a valid reply.
    pub fn parse(text: &str) -> Option<Reply> {
        let calendar = Calendar::parse_message(text).ok()?;
        (calendar.root.has("METHOD", "REPLY") && calendar.items().count() <= REPLY_ITEMS_MAX)
            .then_some(Reply(calendar))
    }

    /// The UID of the event.
    pub fn uid(&self) -> &str {
        self.0.uid()
    }

    /// Records the answers of `author`, an authenticated address in lower case, in an event that the user
    /// organizes. Answers to an earlier revision are ignored. Returns whether the event has changed.
    pub fn apply(&self, author: &str, stored: &mut Calendar, actor: Actor<'_>) -> bool {
        if stored.uid() != self.uid()
            || !organizer(stored).and_then(address).is_some_and(|one| (actor.is_own)(&one))
        {
            return false;
        }
        // A stranger who knows the UID must not cause any expansion.
        if stored.items().all(|item| attendee(item, author).is_none()) {
            return false;
        }
        let (answered, mut is_changed) = (keys(&self.0, stored), false);
        for (key, reply) in answered.iter().zip(self.0.items()) {
            let Some(given) = attendee(reply, author).map(answer) else { continue };
            let stamp = reply.value("DTSTAMP").and_then(Time::parse).map_or(actor.now, |time| time.wall);
            let (stamp, revision) = (Time::utc(stamp.min(actor.now)).format(), sequence(reply));
            let update = |item: &mut Component| {
                let is_current = revision >= sequence(item);
                let is_author =
                    |one: &&mut Property| one.name == "ATTENDEE" && address(one).is_some_and(|a| a == author);
                let party = item.properties.iter_mut().find(is_author).filter(|_| is_current);
                let Some(party) =
                    party.filter(|one| one.parameter(REPLIED).is_none_or(|last| last <= stamp.as_str()))
                else {
                    return false;
                };
                party.set_parameter("PARTSTAT", Some(given));
                party.set_parameter(REPLIED, Some(&stamp));
                party.set_parameter(STATUS, Some("2.0"));
                true
            };
            let known = keys(stored, stored);
            if known.contains(key) {
                let heirs = if key.is_none() { heirs(stored, author, &answered) } else { BTreeSet::new() };
                for (own, item) in known.iter().zip(stored.items_mut()) {
                    is_changed |= (own == key || heirs.contains(own)) && update(item);
                }
            } else if let Some(mut item) = key.and_then(|key| new_override(stored, key))
                && update(&mut item)
            {
                stored.root.children.push(item);
                is_changed = true;
            }
        }
        is_changed
    }
}

/// The overrides that follow an attendee's answer for the series: they are at their usual time, and have
/// no answer of their own. Those that record the answer of someone else are unknown to the attendee.
fn heirs(stored: &Calendar, author: &str, answered: &[Option<i64>]) -> BTreeSet<Option<i64>> {
    let (items, spans) = (items(Some(stored)), spans(Some(stored)));
    let state = |key| {
        let party = attendee(items.get(&key)?, author)?;
        Some((answer(party), party.parameter(REPLIED)))
    };
    let inherited = state(None);
    let is_unmoved = |key: &Option<i64>| spans.get(key).copied().flatten().map(|(start, _)| start) == *key;
    let unanswered = items.keys().copied().filter(|key| !answered.contains(key));
    unanswered.filter(|key| is_unmoved(key) && state(*key) == inherited).collect()
}

/// Makes an override for an instance, if the series has it and the object stays small.
fn new_override(stored: &Calendar, key: i64) -> Option<Component> {
    let timeline = Timeline::new(stored, None);
    let (first, mut found) = (series_start(&timeline, stored)?, None);
    let _ = timeline.each(TimeRange { start: key - DAY, end: key + DAY }, &mut |one| {
        found = found.or(Some(one).filter(|one| one.id.is_some_and(|id| timeline.key(first, id) == key)));
        ControlFlow::Continue(())
    });
    found.filter(|_| stored.root.size() < MESSAGES_MAX_BYTES / 32).map(|one| single(&timeline, one))
}

#[cfg(test)]
mod tests {
    use super::period;

    #[test]
    fn a_recurrence_is_described_in_words() {
        assert_eq!(period("FREQ=WEEKLY;BYDAY=MO").as_deref(), Some("every week"));
        assert_eq!(period("INTERVAL=3;FREQ=MONTHLY").as_deref(), Some("every 3 months"));
    }
}
