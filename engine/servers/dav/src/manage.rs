//! Creates, changes and deletes collections: MKCALENDAR (RFC 4791 §5.3.1), extended MKCOL (RFC 5689),
//! PROPPATCH and DELETE.

use crate::birthdays;
use crate::collection::{INBOX, Role, home_key, is_reserved, storage_key};
use crate::context::{Context, OrFail};
use crate::http::{Answer, Call};
use crate::properties::is_settable;
use crate::sharing::Mount;
use crate::target::{Home, Target};
use estafette_dav::multistatus::{Multistatus, propstat};
use estafette_dav::xml::{CALDAV, CALENDAR_SERVER, DAV, Element};
use estafette_dav::{Condition, Error, Zone, request};
use estafette_mailbox::DocumentEdit;

fn update(properties: &mut Element, property: &Element, is_set: bool) -> Result<(), Error> {
    if is_set && property.is(CALDAV, "calendar-timezone") {
        Zone::parse(&property.text)?;
    }
    properties.children.retain(|known| !known.is(&property.namespace, &property.name));
    properties.children.extend(is_set.then(|| property.clone()));
    Ok(())
}

/// The outcome for each property when those that `is_allowed` rejects stop all of them.
fn outcomes(updates: &[(Element, bool)], is_allowed: impl Fn(&Element) -> bool) -> (bool, Vec<Element>) {
    let is_done = updates.iter().all(|(property, _)| is_allowed(property));
    let outcome = |(property, _): &(Element, bool)| {
        let status = match (is_done, is_allowed(property)) {
            (true, _) => 200,
            (false, true) => 424,
            (false, false) => 403,
        };
        propstat(status, vec![property.emptied()])
    };
    (is_done, updates.iter().map(outcome).collect())
}

pub(crate) fn create(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let is_calendar = call.method == "MKCALENDAR";
    let (home, name) = match target {
        Target::Collection(home, name) if *home == Home::Calendars || !is_calendar => (*home, name),
        _ => return Err(Error::http(403, "calendars and address books lie directly in their homes")),
    };
    if is_reserved(home, name) || context.find_collection(home, name)?.is_some() {
        return Err(Condition(405, DAV, "resource-must-be-null").failed("the collection already exists"));
    }
    let updates = request::updates(call.body()?, if is_calendar { "mkcalendar" } else { "mkcol" })?;
    let is_own_type = |kind: &Element| {
        kind.is(DAV, "collection") || kind.is(home.namespace(), home.pick("addressbook", "calendar"))
    };
    let (is_done, outcomes) = outcomes(&updates, |property| {
        is_settable(property)
            || (property.is(DAV, "resourcetype") && property.children.iter().all(is_own_type))
            || (property.is(CALDAV, "supported-calendar-component-set") && home == Home::Calendars)
            || (property.is(CALENDAR_SERVER, "source") && is_calendar)
    });
    if !is_done {
        let root = if is_calendar {
            Element::new(CALDAV, "mkcalendar-response")
        } else {
            Element::dav("mkcol-response")
        };
        return Ok(Answer::xml(403, root.with_all(outcomes).to_document()));
    }
    let mut properties = Element::dav("prop");
    for (property, is_set) in updates.iter().filter(|(property, _)| !property.is(DAV, "resourcetype")) {
        update(&mut properties, property, *is_set)?;
    }
    context.prepare_subscription(&mut properties)?;
    let collection = storage_key(home, name);
    let properties = properties.to_document().into_bytes();
    context.forget_grants(&collection)?;
    context.commit(vec![DocumentEdit::PutCollection { collection, expected: None, properties }], true)?;
    Ok(Answer::empty(201))
}

/// Whether a property, if it names the calendar for new invitations, is the inbox's and names an own one.
fn is_valid_default(context: &Context, target: &Target, property: &Element) -> bool {
    let is_own = |url: &Element| match context.resolve(url.text.trim()) {
        Ok((_, Target::Collection(Home::Calendars, name))) => {
            context.collection(Home::Calendars, &name).is_ok_and(|calendar| calendar.is_writable())
        }
        _ => false,
    };
    !property.is(CALDAV, "schedule-default-calendar-URL")
        || (*target == Target::Collection(Home::Calendars, INBOX.to_owned())
            && property.children.iter().all(is_own))
}

pub(crate) fn patch(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let updates = request::updates(call.body()?, "propertyupdate")?;
    if updates.is_empty() {
        return Err(Error::http(400, "the request names no property"));
    }
    let key = match target {
        Target::Collection(home, name) => match Mount::parse(name) {
            Some(mount) => Some(mount.overlay_key(*home)),
            None => match context.collection(*home, name)?.role {
                Role::Directory => None,
                Role::Birthdays => Some(birthdays::PROPERTIES_KEY.to_owned()),
                _ => Some(storage_key(*home, name)),
            },
        },
        Target::Home(home) => Some(home_key(*home)),
        _ => None,
    };
    let is_allowed = |property: &Element| {
        key.is_some() && is_settable(property) && is_valid_default(context, target, property)
    };
    let (is_done, outcomes) = outcomes(&updates, is_allowed);
    if let Some(collection) = key.filter(|_| is_done) {
        let expected = context.view.collection(&collection).or_fail()?.map(|row| row.properties);
        let stored =
            expected.as_ref().filter(|stored| !stored.is_empty()).map(|stored| Element::parse(stored));
        let mut properties = stored.transpose()?.unwrap_or_else(|| Element::dav("prop"));
        for (property, is_set) in &updates {
            update(&mut properties, property, *is_set)?;
        }
        let mut edits = if expected.is_none() { context.prune_overlays()? } else { Vec::new() };
        let properties = properties.to_document().into_bytes();
        edits.push(DocumentEdit::PutCollection { collection, expected, properties });
        context.commit(edits, true)?;
    }
    let mut out = Multistatus::default();
    out.add(&context.href(target), outcomes)?;
    Ok(Answer::xml(207, out.finish(None)))
}

/// Deletes a collection with its objects and its grants. Its coming meetings are cancelled or declined.
pub(crate) fn delete(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let permanent = || Condition::PRIVILEGES.failed("this collection cannot be deleted");
    let Target::Collection(home, name) = target else { return Err(permanent()) };
    let collection = context.collection(*home, name)?;
    if !matches!(collection.role, Role::Own | Role::Subscription) || context.is_guest() {
        return Err(permanent());
    }
    context.delete_meetings(call, &collection)?;
    let key = storage_key(*home, name);
    let mut edits = context.unsubscribing_edits(&key)?;
    edits.push(DocumentEdit::DeleteCollection { collection: key.clone() });
    context.commit(edits, true)?;
    // Grants that stay give no access, and are removed when the name is used again.
    let _ = context.forget_grants(&key);
    Ok(Answer::empty(204))
}
