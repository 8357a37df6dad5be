//! POST of a scheduling message that the user has opened in a mail. The inbox answers how it relates to the
//! user's calendars, and a calendar also applies it. The header `Originator` has the author of the mail.
//!
//! Invariant: only the user's own calendars change, and the only messages sent are those that a recorded
//! answer implies.

use super::{Origin, Stored};
use crate::collection::{Collection, describe};
use crate::context::Context;
use crate::digest;
use crate::http::{Answer, Call};
use crate::target::{Home, Target};
use estafette_dav::itip::{self, Actor, Opened, Standing};
use estafette_dav::xml::{ESTAFETTE, Element};
use estafette_dav::{Calendar, Condition, Error, repair};
use estafette_mailbox::DocumentEdit;
use estafette_types::Rights;

/// A message with the user's object of its UID.
struct Case {
    message: Opened,
    stored: Option<Stored>,
    /// The address of the organizer, if that is the user.
    organizer: Option<String>,
    standing: Standing,
}

fn address_in(call: &Call, header: &str) -> Option<String> {
    let text = percent_encoding::percent_decode_str(call.header(header)?).decode_utf8_lossy().to_lowercase();
    Some(text.trim_start_matches("mailto:").to_owned())
}

impl Case {
    fn of(context: &Context, call: &Call) -> Result<Case, Error> {
        if context.is_guest() {
            return Err(Condition::PRIVILEGES.failed("a message applies only to your own calendars"));
        }
        if call.content().len() > context.dav.object_max_bytes() {
            return Err(context.dav.too_large(Home::Calendars));
        }
        let text = repair::calendar(call.content(), call.charset());
        let message = Opened::parse(&text, address_in(call, "originator").unwrap_or_default())?;
        let found = context.find_uid(&digest(message.calendar().uid().as_bytes()))?;
        // A colleague's object can lie beside the user's copy of it.
        let unwanted = if message.is_of_guest() { Origin::Delivered } else { Origin::Organized };
        let stored = found.into_iter().min_by_key(|one| one.origin() == unwanted);
        if let Some(stored) = &stored {
            itip::check_comparable(&stored.calendar, message.calendar())?;
        }
        let (meeting, origin) =
            stored.as_ref().map_or((message.calendar(), Origin::Stored), |one| (&one.calendar, one.origin()));
        let organizer = context.party(meeting, origin).1;
        let mut case = Case { message, stored, organizer, standing: Standing::Other };
        case.standing = match case.with_actor(context, |actor| case.message.standing(case.calendar(), actor))
        {
            // No message replaces the object of an organizer.
            Standing::Update | Standing::Cancel if origin == Origin::Organized => Standing::Other,
            standing => standing,
        };
        Ok(case)
    }

    fn calendar(&self) -> Option<&Calendar> {
        self.stored.as_ref().map(|stored| &stored.calendar)
    }

    fn with_actor<T>(&self, context: &Context, work: impl FnOnce(Actor<'_>) -> T) -> T {
        context.as_actor(context.account.id, self.organizer.as_deref(), work)
    }

    /// The edits that record a guest's answer.
    fn record(&self, context: &mut Context) -> Result<Vec<DocumentEdit>, Error> {
        let Some(stored) = &self.stored else { return Ok(Vec::new()) };
        let mut meeting = stored.calendar.clone();
        let Some(answered) = self.with_actor(context, |actor| self.message.record(&mut meeting, actor))
        else {
            return Ok(Vec::new());
        };
        let mut edits = stored.replace(meeting.root().to_string(), !answered.has_new_guest)?;
        edits.extend(context.enqueue(context.account.id, stored.document.key, answered.messages)?);
        Ok(edits)
    }

    /// The edits that add, update or remove the user's copy. A new one goes into `into`.
    fn store(
        &self,
        context: &Context,
        into: &Collection,
        group: Option<&str>,
    ) -> Result<Vec<DocumentEdit>, Error> {
        let copy = match self.standing {
            Standing::Current => self.calendar().cloned(),
            _ => self.with_actor(context, |actor| self.message.copy(self.calendar(), actor))?,
        };
        let Some(mut copy) = copy else {
            return Ok(self
                .stored
                .iter()
                .map(|old| old.collection.delete(&old.name, &old.document))
                .collect());
        };
        if let Some(group) = group {
            self.with_actor(context, |actor| itip::join(&mut copy, group, actor));
        }
        let text = copy.to_text()?;
        if text.len() > context.dav.object_max_bytes() {
            return Err(context.dav.too_large(Home::Calendars));
        }
        match &self.stored {
            Some(stored) if stored.calendar.root() == copy.root() => Ok(Vec::new()),
            Some(stored) => stored.replace(text, false),
            None if !into.takes(copy.kind()) => {
                Err(Condition::COMPONENT.failed(format!("the calendar takes no {}", copy.kind())))
            }
            None => {
                into.require(Rights::INSERT)?;
                let document = describe(&text, copy.uid(), Some(&copy));
                let name = context.name_for(into, copy.uid(), &document)?;
                Ok(into.put(&name, None, document, text))
            }
        }
    }
}

/// Answers with the standing of a message, the URL of the user's object, and the address in whose name the
/// message speaks. A reader must not take that address from the message, which it may parse differently.
pub(crate) fn assess(context: &Context, call: &Call) -> Result<Answer, Error> {
    let case = Case::of(context, call)?;
    let author = case.with_actor(context, |actor| case.message.author(case.calendar(), actor));
    let author = author.map(|address| Element::new(ESTAFETTE, "author").with_text(address));
    let href =
        case.stored.map(|stored| Element::href(&context.href(&stored.collection.member(&stored.name))));
    let standing = Element::new(ESTAFETTE, "standing").with_text(case.standing.name());
    let assessment = Element::new(ESTAFETTE, "assessment").with(standing).with_all(author).with_all(href);
    Ok(Answer::xml(200, assessment.to_document()))
}

/// Applies a message, and then answers as [`assess`]. The header `Recipient` names an invited group that has
/// brought it to the user.
pub(crate) fn apply(context: &mut Context, call: &Call, target: &Target) -> Result<Answer, Error> {
    let Target::Collection(home, name) = target else { return Err(crate::context::not_found()) };
    let into = context.collection(*home, name)?;
    let case = Case::of(context, call)?;
    let edits = match case.standing {
        Standing::Reply => case.record(context)?,
        Standing::New | Standing::Current | Standing::Update | Standing::Cancel => {
            case.store(context, &into, address_in(call, "recipient").as_deref())?
        }
        Standing::Replied | Standing::Cancelled => Vec::new(),
        other => {
            let reason = format!("the message cannot change the calendar; its standing is {}", other.name());
            return Err(Error::http(409, reason));
        }
    };
    if !edits.is_empty() {
        context.commit(edits, case.standing != Standing::Cancel)?;
    }
    assess(context, call)
}
