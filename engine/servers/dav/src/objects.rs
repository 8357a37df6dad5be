//! GET, PUT, DELETE and MOVE of vCards and calendar objects, with the conditions of RFC 9110 §13.

use crate::collection::{Collection, describe, etag};
use crate::context::{Context, OrFail, not_found};
use crate::http::{Answer, Call};
use crate::target::{Home, Target};
use crate::{digest, imip};
use estafette_dav::itip::{self, Actor, Message, Purpose};
use estafette_dav::xml::CALDAV;
use estafette_dav::{Calendar, Condition, Error, card};
use estafette_mailbox::{DOCUMENT_MAX_BYTES, Document};

/// Whether a header lists the object's ETag; `None` without the header.
fn is_listed(call: &Call, header: &str, document: Option<&Document>) -> Option<bool> {
    let mut listed = call.header(header)?.split(',').map(|tag| tag.trim().trim_start_matches("W/"));
    Some(document.map(etag).is_some_and(|own| listed.any(|tag| tag == "*" || tag == own)))
}

fn check_conditions(call: &Call, document: Option<&Document>) -> Result<(), Error> {
    if is_listed(call, "if-match", document) == Some(false)
        || is_listed(call, "if-none-match", document) == Some(true)
    {
        return Err(Error::http(412, "another client has changed the object; load it again"));
    }
    Ok(())
}

/// The collection and the name of an object that is to be changed.
fn writable<'a>(context: &Context, target: &'a Target) -> Result<(Collection, &'a str), Error> {
    // Thunderbird takes 409 and 412 for a sign that the URL is a calendar in one file.
    let Target::Object(home, collection, name) = target else {
        return Err(Error::http(405, "the method needs the URL of an object"));
    };
    let collection = context.collection(*home, collection)?;
    collection.require_writable().map(|()| (collection, name.as_str()))
}

fn too_large(home: Home) -> Error {
    Condition(403, home.namespace(), "max-resource-size").failed("an object has at most 1 MiB")
}

/// Checks that a collection takes an object of this type and UID under `name`.
fn admit(
    context: &Context,
    collection: &Collection,
    name: &str,
    document: &Document,
    calendar: Option<&Calendar>,
) -> Result<(), Error> {
    if let Some((set, calendar)) =
        collection.properties.child(CALDAV, "supported-calendar-component-set").zip(calendar)
        && !set.children.iter().any(|one| one.attribute("name") == Some(calendar.kind()))
    {
        return Err(Condition::COMPONENT.failed(format!("the calendar takes no {}", calendar.kind())));
    }
    match context.view.document_with_key(&collection.key, &document.key).or_fail()? {
        Some(other) if other != name => {
            Err(Error::UidConflict(collection.home.namespace(), context.href(&collection.member(&other))))
        }
        _ => Ok(()),
    }
}

pub(crate) fn get(context: &Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let Target::Object(home, collection, name) = target else {
        if let Target::Collection(home, name) = target {
            context.collection(*home, name)?;
        }
        let text = "This is a CardDAV and CalDAV address. Enter it in a contacts or calendar application.\n";
        return Ok(Answer::of(200, "text/plain; charset=utf-8", text.to_owned()));
    };
    let collection = context.collection(*home, collection)?;
    let document = collection.document(context, name)?.ok_or_else(not_found)?;
    if is_listed(call, "if-none-match", Some(&document)) == Some(true) {
        return Ok(Answer::empty(304).with("etag", &etag(&document)));
    }
    check_conditions(call, Some(&document))?;
    Ok(Answer::of(200, home.media_type(), collection.text(context, name, &document)?)
        .with("etag", &etag(&document)))
}

/// The text of a PUT, if its size, media type and encoding are acceptable.
fn received(call: &Call, home: Home) -> Result<&str, Error> {
    let body =
        call.body().ok().filter(|body| body.len() <= DOCUMENT_MAX_BYTES).ok_or_else(|| too_large(home))?;
    let media_type = call.header("content-type").unwrap_or_default().to_ascii_lowercase();
    if home
        .pick(&["calendar", "json", "xml"][..], &["vcard", "json", "xml"])
        .iter()
        .any(|other| media_type.contains(other))
    {
        let condition =
            Condition(403, home.namespace(), home.pick("supported-address-data", "supported-calendar-data"));
        return Err(condition.failed(format!("the collection takes {}", home.media_type())));
    }
    let invalid = home.pick(Condition::ADDRESS_DATA, Condition::CALENDAR_DATA);
    std::str::from_utf8(body).map_err(|_| invalid.failed("the object is not in UTF-8"))
}

/// The same meeting in another calendar of the account.
fn other_copy(context: &Context, own: &Collection, meeting: &Calendar) -> Result<Option<Calendar>, Error> {
    if !itip::has_organizer(meeting) {
        return Ok(None);
    }
    let key = digest(meeting.uid().as_bytes());
    for other in context.collections(Home::Calendars)?.iter().filter(|other| other.key != own.key) {
        if let Some(name) = context.view.document_with_key(&other.key, &key).or_fail()?
            && let Some(document) = other.document(context, &name)?
            && let Ok(copy) = Calendar::parse(&other.text(context, &name, &document)?)
            && itip::has_organizer(&copy)
        {
            return Ok(Some(copy));
        }
    }
    Ok(None)
}

/// The mail that a change implies. `Schedule-Reply: F` (RFC 6638 §8.1) suppresses all of it.
fn schedule(
    context: &Context,
    call: &Call,
    (collection, name, old): (&Collection, &str, Option<&Document>),
    new: Option<&mut Calendar>,
) -> Result<Vec<Message>, Error> {
    if collection.home == Home::Books
        || call.header("schedule-reply").is_some_and(|value| value.eq_ignore_ascii_case("F"))
    {
        return Ok(Vec::new());
    }
    let old = old.map(|old| collection.text(context, name, old)).transpose()?;
    // Many clients move an event to another calendar with PUT and DELETE, which must not cancel it.
    let old = match (old.and_then(|text| Calendar::parse(&text).ok()), new.as_deref()) {
        (None, Some(new)) => other_copy(context, collection, new)?,
        (Some(old), None) if other_copy(context, collection, &old)?.is_some() => None,
        (old, _) => old,
    };
    let actor = Actor { is_own: &|address| context.is_own(address), now: crate::now() };
    let (mut messages, known) = (itip::schedule(old.as_ref(), new, actor)?, context.addresses());
    // A client takes an organizer outside `calendar-user-address-set` for someone else. Accepting a forged
    // invitation from `user+detail@` must not invite its attendees in the user's name.
    messages.retain(|message| {
        matches!(message.purpose, Purpose::Reply(_))
            || known.iter().any(|own| own.to_lowercase() == message.from)
    });
    Ok(messages)
}

pub(crate) fn put(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let no_parent =
        |error| if error == not_found() { Error::http(409, "the collection does not exist") } else { error };
    let (collection, name) = writable(context, target).map_err(no_parent)?;
    let (home, old) = (collection.home, collection.document(context, name)?);
    check_conditions(call, old.as_ref())?;
    let mut text = received(call, home)?.to_owned();
    let mut calendar = (home == Home::Calendars).then(|| Calendar::parse(&text)).transpose()?;
    let uid = match &calendar {
        Some(calendar) => calendar.uid().to_owned(),
        None => card::parse(&text)?.value("UID").unwrap_or_default().to_owned(),
    };
    let messages = schedule(context, call, (&collection, name, old.as_ref()), calendar.as_mut())?;
    if let Some(calendar) = calendar.as_ref().filter(|_| !messages.is_empty()) {
        text = Some(calendar.root().to_string())
            .filter(|text| text.len() <= DOCUMENT_MAX_BYTES)
            .ok_or_else(|| too_large(home))?;
    }
    let document = describe(&text, &uid, calendar.as_ref());
    if old.as_ref().is_some_and(|old| old.key != document.key) {
        return Err(Error::UidConflict(home.namespace(), context.href(target)));
    }
    admit(context, &collection, name, &document, calendar.as_ref())?;
    let (answer, tag) = (Answer::empty(if old.is_some() { 204 } else { 201 }), etag(&document));
    context.commit(collection.put(name, old.as_ref(), document, text), true)?;
    if messages.is_empty() {
        return Ok(answer.with("etag", &tag));
    }
    // The object differs from the client's now, so the answer has no ETag (RFC 4791 §5.3.4).
    let statuses = imip::send(context, &messages);
    if let Err(error) = context
        .retrying(|context| rewrite(context, &collection.name, name, |_, one| itip::record(one, &statuses)))
    {
        tracing::warn!(%error, account = %context.user.account, "cannot record that invitations were sent");
    }
    Ok(answer)
}

/// Stores the server's own change of a calendar object, if `edit` makes one.
pub(crate) fn rewrite(
    context: &mut Context,
    collection: &str,
    name: &str,
    edit: impl Fn(&Context, &mut Calendar) -> bool,
) -> Result<(), Error> {
    let collection = context.collection(Home::Calendars, collection)?;
    let Some(old) = collection.document(context, name)? else { return Ok(()) };
    let mut calendar = Calendar::parse(&collection.text(context, name, &old)?)?;
    if !edit(context, &mut calendar) {
        return Ok(());
    }
    let text = calendar.root().to_string();
    let document = describe(&text, calendar.uid(), Some(&Calendar::parse(&text)?));
    context.commit(collection.put(name, Some(&old), document, text), false)
}

pub(crate) fn delete(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let (collection, name) = writable(context, target)?;
    let old = collection.document(context, name)?.ok_or_else(not_found)?;
    check_conditions(call, Some(&old))?;
    // An event with too many attendees to tell must still be deletable.
    let messages = match schedule(context, call, (&collection, name, Some(&old)), None) {
        Err(Error::Precondition(Condition::ATTENDEES, _)) => Vec::new(),
        result => result?,
    };
    context.commit(vec![collection.delete(name, &old)], true)?;
    imip::send(context, &messages);
    Ok(Answer::empty(204))
}

/// MOVE (RFC 4918 §9.9) of an object within its home, in one write and without mail.
pub(crate) fn relocate(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let (from, name) = writable(context, target)?;
    let document = from.document(context, name)?.ok_or_else(not_found)?;
    check_conditions(call, Some(&document))?;
    let destination = call.header("destination").ok_or_else(|| Error::http(400, "Destination is missing"))?;
    let (_, destination) = context.resolve(destination)?;
    let (to, new_name) = writable(context, &destination).map_err(|error| match error.status() {
        404 | 405 => Error::http(409, "the destination is not in a collection that exists"),
        _ => error,
    })?;
    if to.home != from.home || destination == *target {
        return Err(Error::http(403, "the destination is the source, or of another kind"));
    }
    let replaced = to.document(context, new_name)?;
    if replaced.is_some() && call.header("overwrite").is_some_and(|value| value.eq_ignore_ascii_case("F")) {
        return Err(Error::http(412, "the destination exists"));
    }
    let text = from.text(context, name, &document)?;
    if to.key != from.key {
        let calendar = (to.home == Home::Calendars).then(|| Calendar::parse(&text)).transpose()?;
        admit(context, &to, new_name, &document, calendar.as_ref())?;
    }
    let mut edits = vec![from.delete(name, &document)];
    edits.extend(to.put(new_name, replaced.as_ref(), document, text));
    context.commit(edits, true)?;
    Ok(Answer::empty(if replaced.is_some() { 204 } else { 201 }))
}
