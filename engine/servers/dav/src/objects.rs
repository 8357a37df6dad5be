//! GET, PUT, DELETE and MOVE of vCards and calendar objects, with the conditions of RFC 9110 §13.

use crate::collection::{Collection, describe, etag};
use crate::context::{Context, OrFail, not_found};
use crate::http::{Answer, Call};
use crate::scheduling::{Origin, Plan, State, Stored, schedule_tag};
use crate::sharing::Mount;
use crate::target::{Home, Target};
use crate::{Dav, digest, file};
use estafette_dav::{Calendar, Condition, Error, card, itip, repair};
use estafette_mailbox::Document;
use estafette_types::Rights;

/// The request headers that choose the version of a vCard.
pub(crate) const VARY: &str = "Accept, User-Agent";

/// Whether a header lists the object's ETag; `None` without the header.
fn is_listed(call: &Call, header: &str, document: Option<&Document>) -> Option<bool> {
    let mut listed = call.header(header)?.split(',').map(|tag| tag.trim().trim_start_matches("W/"));
    Some(document.map(etag).is_some_and(|own| listed.any(|tag| tag == "*" || tag == own)))
}

fn check_conditions(call: &Call, document: Option<&Document>) -> Result<(), Error> {
    let is_other = |tag: &str| {
        document.and_then(schedule_tag).is_none_or(|own| own.trim_matches('"') != tag.trim_matches('"'))
    };
    if is_listed(call, "if-match", document) == Some(false)
        || call.header("if-schedule-tag-match").is_some_and(is_other)
        || is_listed(call, "if-none-match", document) == Some(true)
    {
        return Err(Error::http(412, "another client has changed the object; load it again"));
    }
    Ok(())
}

/// The collection and the name of an object that is to be changed.
fn member<'a>(context: &Context, target: &'a Target) -> Result<(Collection, &'a str), Error> {
    // Thunderbird takes 409 and 412 for a sign that the URL is a calendar in one file.
    let Target::Object(home, collection, name) = target else {
        return Err(Error::http(405, "the method needs the URL of an object"));
    };
    Ok((context.collection(*home, collection)?, name.as_str()))
}

/// Parses the calendar object that is about to be replaced or removed, if the user may do that.
fn replaced<'a>(
    context: &Context,
    (collection, name): (&Collection, &str),
    document: Option<&'a Document>,
) -> Result<Option<(&'a Document, Calendar)>, Error> {
    let Some(document) = document.filter(|_| collection.home == Home::Calendars) else { return Ok(None) };
    let calendar = Calendar::parse(&collection.stored_text(context, name, document)?).ok();
    if context.is_guest() && calendar.as_ref().is_none_or(Calendar::is_private) {
        return Err(Condition::PRIVILEGES.failed("only the owner of the calendar may change a private event"));
    }
    Ok(calendar.map(|calendar| (document, calendar)))
}

fn with_schedule_tag(answer: Answer, document: &Document) -> Answer {
    schedule_tag(document).into_iter().fold(answer, |answer, tag| answer.with("schedule-tag", &tag))
}

impl Dav {
    /// The error for an object that exceeds [`Dav::object_max_bytes`].
    pub(crate) fn too_large(&self, home: Home) -> Error {
        let detail = format!("a contact or an event has at most {}", self.settings.get().max_object_size);
        Condition(403, home.namespace(), "max-resource-size").failed(detail)
    }
}

/// Checks that a collection takes an object of this type and UID under `name`.
fn admit(
    context: &Context,
    collection: &Collection,
    name: &str,
    document: &Document,
    calendar: Option<&Calendar>,
) -> Result<(), Error> {
    if let Some(calendar) = calendar.filter(|calendar| !collection.takes(calendar.kind())) {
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
    let (home, collection, name) = match target {
        Target::Object(home, collection, name) => (*home, context.collection(*home, collection)?, name),
        Target::Collection(home, name) => return file::get(context, call, &context.collection(*home, name)?),
        _ => return Ok(file::help()),
    };
    let document = collection.document(context, name)?.ok_or_else(not_found)?;
    // All versions of a card have one ETag, because clients compare it with the property `getetag`.
    let tagged = |answer: Answer| match home {
        Home::Books => answer.with("etag", &etag(&document)).with("vary", VARY),
        Home::Calendars => answer.with("etag", &etag(&document)),
    };
    if is_listed(call, "if-none-match", Some(&document)) == Some(true) {
        return Ok(tagged(Answer::empty(304)));
    }
    check_conditions(call, Some(&document))?;
    let mut text = collection.text(context, name, &document)?;
    if let Some(version) = call.card_version().filter(|_| home == Home::Books) {
        text = card::convert(text, version)?;
    }
    Ok(with_schedule_tag(tagged(Answer::of(200, home.media_type(), text)), &document))
}

/// Parses an object into its UID and, unless it is a card, its content.
fn parse(home: Home, text: &str) -> Result<(String, Option<Calendar>), Error> {
    match home {
        Home::Books => Ok((card::parse(text)?.value("UID").unwrap_or_default().to_owned(), None)),
        Home::Calendars => Calendar::parse(text).map(|calendar| (calendar.uid().to_owned(), Some(calendar))),
    }
}

/// The repaired text of a PUT, if its size, media type and charset are acceptable. A missing UID becomes `uid`.
fn received(dav: &Dav, call: &Call, home: Home, uid: Option<&str>) -> Result<String, Error> {
    if call.content().len() > dav.object_max_bytes() {
        return Err(dav.too_large(home));
    }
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
    if !repair::has_clear_charset(call.content(), call.charset()) {
        return Err(invalid.failed("the object is not in UTF-8; name its charset in Content-Type"));
    }
    Ok(repair::upload(call.content(), call.charset(), home == Home::Books, uid))
}

pub(crate) fn put(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let is_taken = |error: &Error| error.status() == 412 || matches!(error, Error::UidConflict(..));
    match store(context, call, target) {
        Err(error) if is_taken(&error) && call.header("if-none-match") == Some("*") => {
            answer_unseen(context, call, target)?.ok_or(error)
        }
        result => result,
    }
}

/// Takes the answer from a mailed invitation that a client adds before it has synchronized the copy that the
/// server has delivered. Thunderbird cannot recover from a refusal. The copy gets the name that the client
/// has chosen. Returns `None` for any other request.
fn answer_unseen(context: &mut Context, call: &Call, target: &Target) -> Result<Option<Answer>, Error> {
    let (collection, name) = member(context, target)?;
    if collection.home != Home::Calendars || context.is_guest() {
        return Ok(None);
    }
    let given = received(&context.dav, call, collection.home, None).and_then(|text| Calendar::parse(&text));
    let Ok(given) = given else { return Ok(None) };
    let is_free = collection.document(context, name)?.is_none();
    let stored = context.find_uid(&digest(given.uid().as_bytes()))?.into_iter().find(|one| {
        one.collection.key == collection.key
            && one.origin() == Origin::Delivered
            && (is_free || one.name == name)
    });
    let Some(Stored { name: former, document: old, calendar, .. }) = stored else { return Ok(None) };
    let answered =
        context.as_actor(context.account.id, None, |actor| itip::with_answer(&calendar, &given, actor));
    let Some(mut answered) = answered else { return Ok(None) };
    let mut plan = context.plan(call, &collection, Some((&old, calendar)), Some(&mut answered))?;
    let text = answered.to_text()?;
    if text.len() > context.dav.object_max_bytes() {
        return Err(context.dav.too_large(collection.home));
    }
    let mut document = describe(&text, answered.uid(), Some(&answered));
    State::set_origin(&mut document, plan.origin);
    let answer = with_schedule_tag(Answer::empty(201), &document);
    plan.edits.extend(is_free.then(|| collection.delete(&former, &old)));
    plan.edits.extend(collection.put(name, (!is_free).then_some(&old), document, text));
    context.commit(plan.edits, true)?;
    Ok(Some(answer))
}

fn store(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let no_parent =
        |error| if error == not_found() { Error::http(409, "the collection does not exist") } else { error };
    let (collection, name) = member(context, target).map_err(no_parent)?;
    let home = collection.home;
    let old = collection.document(context, name)?;
    collection.require(if old.is_some() { Rights::WRITE } else { Rights::INSERT })?;
    check_conditions(call, old.as_ref())?;
    let mut text = received(&context.dav, call, home, None)?;
    let mut plan = Plan::default();
    let (mut uid, mut calendar) = parse(home, &text)?;
    // A UID that repair has made depends on the content, but an object keeps its first one.
    if let Some(old) = old.as_ref().filter(|old| old.key != digest(uid.as_bytes())) {
        let kept = parse(home, &collection.stored_text(context, name, old)?)?.0;
        text = received(&context.dav, call, home, Some(&kept))?;
        (uid, calendar) = parse(home, &text)?;
    }
    if let Some(calendar) = calendar.as_mut() {
        let stored = replaced(context, (&collection, name), old.as_ref())?;
        let given = calendar.root().clone();
        if let Some((_, stored)) = stored.as_ref().filter(|_| context.is_guest()) {
            calendar.restore_hidden(stored);
        }
        plan = context.plan(call, &collection, stored, Some(calendar))?;
        if *calendar.root() != given {
            text = calendar.to_text()?;
        }
    }
    // The client must be able to store again what it reads.
    if text.len() > context.dav.object_max_bytes() {
        return Err(context.dav.too_large(home));
    }
    let mut document = describe(&text, &uid, calendar.as_ref());
    State::set_origin(&mut document, plan.origin);
    if old.as_ref().is_some_and(|old| old.key != document.key) {
        return Err(Error::UidConflict(home.namespace(), context.href(target)));
    }
    admit(context, &collection, name, &document, calendar.as_ref())?;
    let mut answer = with_schedule_tag(Answer::empty(if old.is_some() { 204 } else { 201 }), &document);
    let is_hidden = context.is_guest() && calendar.as_ref().is_some_and(|one| one.for_others().is_some());
    // An object that differs from the client's gets no ETag (RFC 4791 §5.3.4).
    if text.as_bytes() == call.content() && context.queued.is_none() && !is_hidden {
        answer = answer.with("etag", &etag(&document));
    }
    plan.edits.extend(collection.put(name, old.as_ref(), document, text));
    context.commit(plan.edits, true)?;
    Ok(answer)
}

pub(crate) fn delete(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let (collection, name) = member(context, target)?;
    collection.require(Rights::DELETE_MESSAGES)?;
    let old = collection.document(context, name)?.ok_or_else(not_found)?;
    check_conditions(call, Some(&old))?;
    let stored = replaced(context, (&collection, name), Some(&old))?;
    let mut edits = context.plan(call, &collection, stored, None)?.edits;
    edits.push(collection.delete(name, &old));
    // The cancellations of a full account must still be stored.
    context.commit(edits, false)?;
    Ok(Answer::empty(204))
}

/// MOVE (RFC 4918 §9.9) of an object within its home and its account, in one write and without mail.
pub(crate) fn relocate(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let (from, name) = member(context, target)?;
    from.require(Rights::DELETE_MESSAGES | Rights::WRITE)?;
    let document = from.document(context, name)?.ok_or_else(not_found)?;
    check_conditions(call, Some(&document))?;
    let destination = call.header("destination").ok_or_else(|| Error::http(400, "Destination is missing"))?;
    let (_, destination) = context.resolve(destination)?;
    if let Target::Object(_, collection, _) = &destination
        && Mount::parse(collection).map_or(context.user.account, |mount| mount.owner) != context.account.id
    {
        return Err(Error::http(502, "the destination is in another account; use PUT and DELETE"));
    }
    let (to, new_name) = member(context, &destination).map_err(|error| match error.status() {
        404 | 405 => Error::http(409, "the destination is not in a collection that exists"),
        _ => error,
    })?;
    if to.home != from.home || destination == *target {
        return Err(Error::http(403, "the destination is the source, or of another kind"));
    }
    let overwritten = to.document(context, new_name)?;
    to.require(if overwritten.is_some() { Rights::INSERT | Rights::WRITE } else { Rights::INSERT })?;
    replaced(context, (&from, name), Some(&document))?;
    replaced(context, (&to, new_name), overwritten.as_ref())?;
    if overwritten.is_some() && call.header("overwrite").is_some_and(|value| value.eq_ignore_ascii_case("F"))
    {
        return Err(Error::http(412, "the destination exists"));
    }
    let text = from.stored_text(context, name, &document)?;
    if to.key != from.key {
        let calendar = (to.home == Home::Calendars).then(|| Calendar::parse(&text)).transpose()?;
        admit(context, &to, new_name, &document, calendar.as_ref())?;
    }
    let mut edits = vec![from.delete(name, &document)];
    edits.extend(to.put(new_name, overwritten.as_ref(), document, text));
    context.commit(edits, true)?;
    Ok(Answer::empty(if overwritten.is_some() { 204 } else { 201 }))
}
