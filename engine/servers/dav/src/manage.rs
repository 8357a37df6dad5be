//! Creates, changes and deletes collections: MKCALENDAR (RFC 4791 §5.3.1), extended MKCOL (RFC 5689),
//! PROPPATCH and DELETE.

use crate::collection::{Role, is_reserved, storage_key};
use crate::context::Context;
use crate::http::{Answer, Call};
use crate::properties::is_settable;
use crate::target::{Home, Target};
use estafette_dav::multistatus::{Multistatus, propstat};
use estafette_dav::xml::{CALDAV, DAV, Element};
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
    let (collection, properties) = (storage_key(home, name), properties.to_document().into_bytes());
    context.commit(vec![DocumentEdit::PutCollection { collection, expected: None, properties }], true)?;
    Ok(Answer::empty(201))
}

pub(crate) fn patch(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let updates = request::updates(call.body()?, "propertyupdate")?;
    if updates.is_empty() {
        return Err(Error::http(400, "the request names no property"));
    }
    let collection = match target {
        Target::Collection(home, name) => {
            Some(context.collection(*home, name)?).filter(|one| one.role != Role::Directory)
        }
        _ => None,
    };
    let (is_done, outcomes) = outcomes(&updates, |property| collection.is_some() && is_settable(property));
    if let Some(mut collection) = collection.filter(|_| is_done) {
        for (property, is_set) in &updates {
            update(&mut collection.properties, property, *is_set)?;
        }
        let (expected, properties) =
            (collection.row.map(|row| row.properties), collection.properties.to_document().into_bytes());
        context.commit(
            vec![DocumentEdit::PutCollection { collection: collection.key, expected, properties }],
            true,
        )?;
    }
    let mut out = Multistatus::default();
    out.add(&context.href(target), outcomes)?;
    Ok(Answer::xml(207, out.finish(None)))
}

/// Deletes a collection with its objects. No attendee is told.
pub(crate) fn delete(context: &mut Context, _: &Call, target: &Target) -> Result<Answer, Error> {
    let permanent = || Condition::PRIVILEGES.failed("this collection cannot be deleted");
    let Target::Collection(home, name) = target else { return Err(permanent()) };
    let collection = context.collection(*home, name)?;
    if collection.role != Role::Own {
        return Err(permanent());
    }
    context.commit(vec![DocumentEdit::DeleteCollection { collection: collection.key }], true)?;
    Ok(Answer::empty(204))
}
