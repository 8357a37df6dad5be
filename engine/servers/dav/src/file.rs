//! Whole files: GET of a calendar or an address book, and the repair of a text that is posted to a home.

use crate::collection::{Collection, Role};
use crate::context::Context;
use crate::http::{Answer, Call};
use crate::objects::VARY;
use crate::target::Home;
use estafette_dav::multistatus::RESPONSE_MAX_BYTES;
use estafette_dav::xml::DAV;
use estafette_dav::{Calendar, CalendarFile, Condition, Error, card, path, repair};

const HELP: &str = "This is a CardDAV and CalDAV address. Enter it in a contacts or calendar application.\n";

/// The answer for a person who opens a URL that has no content.
pub(crate) fn help() -> Answer {
    Answer::of(200, "text/plain; charset=utf-8", HELP.to_owned())
}

fn check_size(bytes: usize) -> Result<(), Error> {
    match bytes > RESPONSE_MAX_BYTES {
        true => {
            Err(Condition::LIMITS.failed("the file would exceed 64 MiB; synchronize, or export the account"))
        }
        false => Ok(()),
    }
}

/// Answers with all objects of a collection, as the user may see them.
pub(crate) fn get(context: &Context, call: &Call, collection: &Collection) -> Result<Answer, Error> {
    if matches!(collection.role, Role::Inbox | Role::Outbox) {
        return Ok(help());
    }
    let home = collection.home;
    let version = call.card_version();
    let title = collection.properties.child(DAV, "displayname").map_or("", |name| name.text.as_str());
    // The title of a shared collection has its owner's address, which can change without the collection.
    let state = format!("{} {version:?} {title}", collection.latest_token());
    let etag = format!("\"{}\"", hex::encode(crate::digest(state.as_bytes())));
    if call.header("if-none-match").is_some_and(|listed| listed.contains(&etag)) {
        return Ok(Answer::empty(304).with("etag", &etag).with("vary", VARY));
    }
    let mut events = CalendarFile::new(title);
    let mut cards = String::new();
    for (name, document) in collection.documents(context)? {
        context.check_time()?;
        let text = collection.text(context, &name, &document)?;
        match (home, version) {
            (Home::Calendars, _) => events.add(Calendar::parse(&text)?),
            (Home::Books, Some(version)) => {
                cards.push_str(&card::parse(&card::convert(text, version)?)?.to_string())
            }
            (Home::Books, None) => cards.push_str(&card::parse(&text)?.to_string()),
        }
        check_size(events.size() + cards.len())?;
    }
    let file_name = format!("{}.{}", path::encode(title).replace('@', "%40"), home.pick("vcf", "ics"));
    let text = if home == Home::Books { cards } else { events.finish() };
    let answer = Answer::of(200, home.media_type(), text).with("etag", &etag).with("vary", VARY);
    Ok(answer.with("content-disposition", &format!("attachment; filename*=UTF-8''{file_name}")))
}

/// Answers a POST to a home with its body, decoded and repaired. Nothing is stored.
pub(crate) fn repaired(call: &Call, home: Home) -> Answer {
    let text = match home {
        Home::Books => repair::cards(call.content(), call.charset()),
        Home::Calendars => repair::calendar(call.content(), call.charset()),
    };
    Answer::of(200, home.media_type(), text)
}
