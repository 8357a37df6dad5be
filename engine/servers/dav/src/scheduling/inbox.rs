//! Applies a scheduling message to the calendars of its recipient, and keeps it in the scheduling inbox
//! (RFC 6638 §4).
//!
//! Invariants:
//! - Only a message from the organizer of a stored meeting changes it, and only an attendee's copy.
//! - Only a colleague's invitation adds a meeting. That of an outsider waits in the mailbox.
//! - A room takes no message of an outsider, and answers the others at once.

use super::shared::OTHERS_MAX;
use super::{Origin, State, Stored};
use crate::collection::{Collection, DEFAULT, INBOX, describe};
use crate::context::{Context, not_found};
use crate::http::Answer;
use crate::proxy::{Access, Job, Task};
use crate::target::{Home, Target};
use crate::{Dav, User, digest, sharing};
use estafette_dav::itip::{self, Incoming, Recipient};
use estafette_dav::xml::{CALDAV, DAV};
use estafette_dav::{Calendar, Condition, Error};
use estafette_mailbox::{Document, DocumentEdit, RequestId};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::{AccountId, Rights};
use std::sync::Arc;

/// The number of messages that an inbox keeps. Most clients never empty it.
const INBOX_MAX: u64 = 100;
/// The maximum size of a message in the inbox, without its attachments.
const NOTICE_MAX_BYTES: usize = 256 * 1024;

/// A message for one account.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(crate) struct Delivery {
    /// The authenticated address of its author, in lower case.
    #[n(0)] pub(super) author: String,
    #[n(1)] pub(super) text: String,
    /// `None` if it has come by mail.
    #[n(2)] pub(super) direct: Option<Direct>,
}

/// The route of a colleague's message.
#[rustfmt::skip]
#[derive(Clone, Encode, Decode)]
pub(super) struct Direct {
    /// The same at each attempt.
    #[cbor(n(0), with = "as_bytes")] pub(super) id: [u8; 16],
    #[n(1)] pub(super) sender: AccountId,
    /// The invited address, which may be that of a group.
    #[n(2)] pub(super) to: String,
    #[n(3)] pub(super) is_refresh: bool,
}

impl Dav {
    /// Applies a message for an account on any node. Returns [`itip::DELIVERED`], [`itip::DEFERRED`] if
    /// another attempt may succeed, or else [`itip::SENT`].
    pub(super) async fn deliver(self: &Arc<Self>, account: AccountId, delivery: Delivery) -> &'static str {
        let mut places = vec![Access::from(User::server(account))];
        let mut next = 0;
        while let Some(access) = places.get(next).cloned() {
            let job = Job::Task(Task::Deliver(delivery.clone()));
            match Box::pin(self.run(access, job, None)).await.status {
                200..300 => return itip::DELIVERED,
                502 | 503 => return itip::DEFERRED,
                404 if next == 0 => places.extend(self.other_places(account, &delivery)),
                404 => {}
                status => {
                    tracing::info!(%account, status, "a scheduling message was not applied");
                    break;
                }
            }
            next += 1;
        }
        itip::SENT
    }

    /// Where else the meeting of a reply may be: with the colleague who has invited in the account's name,
    /// or in a calendar that is shared with the account.
    fn other_places(&self, account: AccountId, delivery: &Delivery) -> Vec<Access> {
        let Some(reply) = Incoming::parse(&delivery.text).filter(Incoming::is_reply) else {
            return Vec::new();
        };
        let deputy = reply.sent_by().and_then(|address| self.person(account).colleague_at(&address));
        let mut owners: Vec<_> = sharing::mounts(&self.mail, account, Home::Calendars, Rights::WRITE)
            .iter()
            .map(|mount| mount.owner)
            .collect();
        owners.dedup();
        let shared = owners.into_iter().map(|owner| Access { owner, ..User::server(account).into() });
        deputy.map(|deputy| User::server(deputy).into()).into_iter().chain(shared).take(OTHERS_MAX).collect()
    }
}

impl Context {
    /// Applies a message. Answers 404 if the account has no meeting that it concerns.
    pub(crate) fn receive(&mut self, delivery: &Delivery) -> Result<Answer, Error> {
        let message =
            Incoming::parse(&delivery.text).ok_or_else(|| Error::http(400, "the message is invalid"))?;
        let found = self.find_uid(&digest(message.calendar().uid().as_bytes()))?;
        match message.is_reply() {
            true => self.receive_reply(delivery, &message, found)?,
            false => self.receive_request(delivery, &message, found)?,
        }
        Ok(Answer::empty(204))
    }

    fn receive_reply(
        &mut self,
        delivery: &Delivery,
        reply: &Incoming,
        found: Vec<Stored>,
    ) -> Result<(), Error> {
        let user = self.user.account;
        let mut is_known = false;
        for mut stored in found.into_iter().filter(|stored| stored.origin() != Origin::Delivered) {
            let Some(own) = itip::organizer(&stored.calendar).filter(|one| self.organizes_as(user, one))
            else {
                continue;
            };
            is_known = true;
            let answer = |actor: itip::Actor<'_>| reply.answer(&delivery.author, &mut stored.calendar, actor);
            let Some(answered) = self.as_actor(user, Some(&own), answer) else { continue };
            let mut edits = stored.replace(stored.calendar.root().to_string(), !answered.has_new_guest)?;
            // The answer counts even if the outbox is full.
            edits.extend(self.enqueue(user, stored.document.key, answered.messages).unwrap_or_default());
            edits.extend(self.notice(delivery, reply)?);
            self.queued = None;
            self.commit_once(edits, false, request_id(delivery, &stored.collection))?;
        }
        is_known.then_some(()).ok_or_else(not_found)
    }

    fn receive_request(
        &mut self,
        delivery: &Delivery,
        message: &Incoming,
        found: Vec<Stored>,
    ) -> Result<(), Error> {
        let dav = Arc::clone(&self.dav);
        let direct = delivery.direct.as_ref();
        let person = dav.person(self.account.id);
        let is_refresh = direct.is_some_and(|one| one.is_refresh);
        let is_author = |calendar: &Calendar| {
            itip::organizer(calendar).is_some_and(|one| {
                one == delivery.author || direct.is_some_and(|direct| dav.person(direct.sender).owns(&one))
            })
        };
        if !is_author(message.calendar()) || !found.iter().all(|stored| is_author(&stored.calendar)) {
            return Err(Condition::PRIVILEGES.failed("the author is not the organizer of the meeting"));
        }
        if person.is_room() && !is_refresh {
            return self.book(delivery, message, &found);
        }
        if direct.is_none() && (found.is_empty() || person.owns(&delivery.author)) {
            return Err(not_found());
        }
        let own = person.primary_address();
        let is_own = |address: &str| person.owns(address);
        let member = direct.map(|direct| (direct.to.as_str(), own.as_str()));
        let to = Recipient { is_own: &is_own, member, mailed: direct.is_none().then(crate::now) };
        let mut edits = Vec::new();
        let is_new = found.is_empty();
        // A meeting is in two calendars while a client moves it.
        for stored in found.iter().filter(|stored| stored.origin() != Origin::Organized).take(2) {
            let text = match is_refresh {
                true => itip::check_comparable(message.calendar(), &stored.calendar)
                    .map(|()| message.refresh(&stored.calendar, &is_own))?,
                false => itip::check_comparable(&stored.calendar, message.calendar())
                    .map(|()| message.deliver(Some(&stored.calendar), to))?,
            };
            // Messages for single occurrences add up, and the attendee must still be able to store its copy.
            if text.as_ref().is_some_and(|text| text.len() > dav.object_max_bytes()) && !message.is_cancel() {
                return Err(dav.too_large(Home::Calendars));
            }
            edits
                .extend(text.map(|text| stored.replace(text, is_refresh)).transpose()?.into_iter().flatten());
        }
        if let Some(text) = (is_new && !is_refresh).then(|| message.deliver(None, to)).flatten() {
            edits.extend(self.add_meeting(text)?);
        }
        if !is_refresh && (direct.is_some() || !edits.is_empty()) {
            edits.extend(self.notice(delivery, message)?);
        }
        if edits.is_empty() {
            return Ok(());
        }
        // A full account still learns that a meeting is cancelled.
        self.commit_once(edits, !message.is_cancel(), direct.map(|direct| RequestId(direct.id)))
    }

    /// The calendar that takes new invitations with this type of component (RFC 6638 §9.2).
    pub(crate) fn default_calendar(&self, kind: &str) -> Result<Collection, Error> {
        let inbox = self.collection(Home::Calendars, INBOX)?;
        let url = inbox
            .properties
            .child(CALDAV, "schedule-default-calendar-URL")
            .and_then(|one| one.child(DAV, "href"));
        // The URL may have a former name of the account.
        let chosen = match url.and_then(|url| Target::parse(url.text.trim()).ok()) {
            Some((_, Target::Collection(Home::Calendars, name))) => {
                self.find_collection(Home::Calendars, &name)?
            }
            _ => None,
        };
        let chosen = chosen.filter(|calendar| calendar.is_writable() && calendar.takes(kind));
        chosen.map_or_else(|| self.collection(Home::Calendars, DEFAULT), Ok)
    }

    pub(super) fn add_meeting(&self, text: String) -> Result<Vec<DocumentEdit>, Error> {
        let calendar = Calendar::parse(&text)?;
        let collection = self.default_calendar(calendar.kind())?;
        let mut document = describe(&text, calendar.uid(), Some(&calendar));
        State::set_origin(&mut document, Origin::Delivered);
        let name = self.name_for(&collection, calendar.uid(), &document)?;
        Ok(collection.put(&name, None, document, text))
    }

    /// The edits that put a message into the scheduling inbox.
    fn notice(&self, delivery: &Delivery, message: &Incoming) -> Result<Vec<DocumentEdit>, Error> {
        let text = message.without_attachments();
        if self.is_guest() || text.len() > NOTICE_MAX_BYTES {
            return Ok(Vec::new());
        }
        let id = delivery.direct.as_ref().map_or_else(|| digest(text.as_bytes()), |direct| direct.id);
        let document = describe(&text, &hex::encode(id), Some(message.calendar()));
        let inbox = self.collection(Home::Calendars, INBOX)?;
        let document = Document { state: Vec::new(), ..document };
        self.append((&inbox.key, INBOX_MAX), format!("{}.ics", hex::encode(id)), document, text.into_bytes())
    }
}

/// The ID under which a colleague's message changes one calendar once.
fn request_id(delivery: &Delivery, collection: &Collection) -> Option<RequestId> {
    let direct = delivery.direct.as_ref()?;
    Some(RequestId(digest(&[&direct.id[..], collection.key.as_bytes()].concat())))
}
