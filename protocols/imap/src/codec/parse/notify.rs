//! NOTIFY (RFC 5465 §8) and ESEARCH (RFC 7377 §4).

use super::cursor::{Cursor, Parsed};
use super::mailbox::mailbox;
use super::message::{ATTRIBUTES_MAX, attribute};
use super::search::search;
use crate::codec::command::Mailbox;
use crate::codec::fault::Fault;
use crate::codec::fetch::FetchAttribute;
use crate::codec::notify::{Events, MailboxFilter, MultiSearch, NotifySet, SelectedEvents};

/// How many mailbox filters a command may have. Some clients send one for each mailbox.
const FILTERS_MAX: usize = 4096;
/// How many mailboxes a command may name.
const NAMES_MAX: usize = 8192;
/// How many events a group may have.
const EVENTS_MAX: usize = 20;

/// `SP ("NONE" / "SET" [SP "STATUS"] SP event-group *(SP event-group))`; `None` for `NONE`.
pub(super) fn notify(cursor: &mut Cursor<'_>) -> Parsed<Option<Box<NotifySet>>> {
    cursor.space()?;
    if cursor.eat_text("NONE") {
        return Ok(None);
    }
    if !cursor.eat_word("SET") {
        return Err(Fault::Expected("SET or NONE"));
    }
    let mut set = Box::new(NotifySet { status: cursor.eat_word("STATUS"), ..NotifySet::default() });
    let mut has_selected = false;
    for _ in 0..FILTERS_MAX {
        cursor.open()?;
        match cursor.atom("a mailbox filter")?.to_ascii_uppercase().as_str() {
            "SELECTED" | "SELECTED-DELAYED" if has_selected => {
                return Err(Fault::Expected("only one SELECTED or SELECTED-DELAYED"));
            }
            name @ ("SELECTED" | "SELECTED-DELAYED") => {
                has_selected = true;
                set.selected = selected_events(cursor, name == "SELECTED-DELAYED")?;
            }
            name => {
                let filter = filter(cursor, name)?;
                let (events, attributes) = events(cursor)?;
                if !attributes.is_empty() {
                    return Err(Fault::Expected("FETCH items only for the selected mailbox"));
                }
                set.groups.push((filter, events));
            }
        }
        cursor.close()?;
        if !cursor.more() {
            return limit_names(set.groups.iter().map(|(filter, _)| filter)).map(|()| Some(set));
        }
        cursor.space()?;
    }
    Err(Fault::TooMany("event groups"))
}

/// `[SP "IN" SP "(" filter-mailboxes *(SP filter-mailboxes) ")"]`, and then the arguments of SEARCH.
/// No scope option is defined, so none is accepted.
pub(super) fn multi_search(cursor: &mut Cursor<'_>) -> Parsed<Box<MultiSearch>> {
    let mut selected = true;
    let mut filters = Vec::new();
    if cursor.eat_text(" IN") {
        selected = false;
        cursor.space()?;
        cursor.list(FILTERS_MAX, "mailbox filters", false, |cursor| {
            match cursor.atom("a mailbox filter")?.to_ascii_uppercase().as_str() {
                "SELECTED" => selected = true,
                "SUBTREE-ONE" => filters.push(MailboxFilter::SubtreeOne(mailboxes(cursor)?)),
                name => filters.push(filter(cursor, name)?),
            }
            Ok(())
        })?;
    }
    limit_names(filters.iter())?;
    Ok(Box::new(MultiSearch { selected, filters, search: search(cursor)? }))
}

fn limit_names<'a>(filters: impl Iterator<Item = &'a MailboxFilter>) -> Parsed<()> {
    let count: usize = filters.map(|filter| filter.names().len()).sum();
    if count > NAMES_MAX { Err(Fault::TooMany("mailboxes")) } else { Ok(()) }
}

/// The rest of a `filter-mailboxes-other` that begins with `name`.
fn filter(cursor: &mut Cursor<'_>, name: &str) -> Parsed<MailboxFilter> {
    match name {
        "PERSONAL" | "INBOXES" => Ok(MailboxFilter::Personal),
        "SUBSCRIBED" => Ok(MailboxFilter::Subscribed),
        "SUBTREE" => mailboxes(cursor).map(MailboxFilter::Subtree),
        "MAILBOXES" => mailboxes(cursor).map(MailboxFilter::Mailboxes),
        _ => Err(Fault::Expected("a mailbox filter")),
    }
}

/// `SP one-or-more-mailbox`
fn mailboxes(cursor: &mut Cursor<'_>) -> Parsed<Vec<Mailbox>> {
    cursor.space()?;
    match cursor.peek() {
        Some(b'(') => cursor.list(NAMES_MAX, "mailboxes", true, mailbox),
        _ => Ok(vec![mailbox(cursor)?]),
    }
}

fn selected_events(cursor: &mut Cursor<'_>, delayed: bool) -> Parsed<Option<SelectedEvents>> {
    let (events, attributes) = events(cursor)?;
    if !Events::MESSAGES.with(Events::FLAGS).has(events) {
        return Err(Fault::Expected("only message events for the selected mailbox"));
    }
    let flags = events.has(Events::FLAGS);
    Ok(events.has(Events::MESSAGES).then_some(SelectedEvents { delayed, flags, attributes }))
}

/// `SP ("NONE" / "(" event *(SP event) ")")`, with the FETCH items of `MessageNew`.
fn events(cursor: &mut Cursor<'_>) -> Parsed<(Events, Vec<FetchAttribute>)> {
    cursor.space()?;
    let mut events = Events::NONE;
    let mut attributes = Vec::new();
    if cursor.eat_text("NONE") {
        return Ok((events, attributes));
    }
    let mut new = false;
    let mut expunge = false;
    cursor.list(EVENTS_MAX, "events", false, |cursor| {
        events = events.with(match cursor.atom("an event")?.to_ascii_uppercase().as_str() {
            "MESSAGENEW" => {
                new = true;
                attributes = fetch_items(cursor)?;
                Events::MESSAGES
            }
            "MESSAGEEXPUNGE" => {
                expunge = true;
                Events::MESSAGES
            }
            "FLAGCHANGE" => Events::FLAGS,
            "MAILBOXNAME" => Events::NAMES,
            "SUBSCRIPTIONCHANGE" => Events::SUBSCRIPTIONS,
            "MAILBOXMETADATACHANGE" => Events::MAILBOX_METADATA,
            "SERVERMETADATACHANGE" => Events::SERVER_METADATA,
            _ => return Err(Fault::Event),
        });
        Ok(())
    })?;
    // RFC 5465 §5
    if new != expunge || (events.has(Events::FLAGS) && !new) {
        return Err(Fault::Expected("both MessageNew and MessageExpunge"));
    }
    Ok((events, attributes))
}

/// `[SP "(" fetch-att *(SP fetch-att) ")"]`
fn fetch_items(cursor: &mut Cursor<'_>) -> Parsed<Vec<FetchAttribute>> {
    let mut attributes = Vec::new();
    if cursor.starts_with(" (") {
        cursor.space()?;
        for item in cursor.list(ATTRIBUTES_MAX, "attributes", true, attribute)? {
            if !attributes.contains(&item) {
                attributes.push(item);
            }
        }
    }
    Ok(attributes)
}
