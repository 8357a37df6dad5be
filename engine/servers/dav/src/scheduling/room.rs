//! Books a room (decision 176): applies an organizer's message to its calendar, and answers it.
//!
//! Invariants:
//! - Only a colleague who names the room itself books it. An invitation to a group does not.
//! - A booking and its replies are one commit, which fails if another booking has come in between.

use super::inbox::Delivery;
use super::{Origin, Stored};
use crate::collection::extent;
use crate::context::{Context, OrFail, not_found};
use crate::digest;
use crate::target::Home;
use estafette_dav::itip::{self, Booking, Incoming, Message, Recipient};
use estafette_dav::{Calendar, Error, Zone};
use estafette_mailbox::{Document, DocumentEdit, RequestId};

/// The transient collection and the name of the empty document that every booking replaces.
const BOOKINGS: &str = "x/bookings";
const LATEST: &str = "latest";

impl Context {
    /// The zone in which a room's whole days begin; `None` unless the account is a room that has one.
    pub(super) fn room_zone(&self) -> Option<Zone> {
        if !self.dav.person(self.account.id).is_room() {
            return None;
        }
        let name = self.dav.mail.directory().read().preferences(self.account.id).time_zone.clone()?;
        Zone::with_name(&name)
    }

    /// Applies a REQUEST or a CANCEL of the meeting's organizer. `found` has the room's objects of that UID.
    pub(super) fn book(
        &mut self,
        delivery: &Delivery,
        message: &Incoming,
        found: &[Stored],
    ) -> Result<(), Error> {
        let room = self.dav.person(self.account.id);
        let direct = delivery.direct.as_ref();
        let is_colleague = direct.is_some() || room.colleague_at(&delivery.author).is_some();
        // A disabled room could send no reply.
        if !is_colleague || room.owns(&delivery.author) || (self.account.disabled && !message.is_cancel()) {
            return Err(not_found());
        }
        let stored = found.iter().find(|stored| stored.origin() != Origin::Organized);
        if stored.is_none() && !found.is_empty() {
            return Ok(());
        }
        let former = stored.map(|stored| &stored.calendar);
        if let Some(former) = former {
            itip::check_comparable(former, message.calendar())?;
        }
        let mailed = (direct.is_none() && former.is_some()).then(crate::now);
        let to = Recipient { is_own: &|address| room.owns(address), member: None, mailed };
        let Some(mut text) = message.deliver(former, to) else { return Ok(()) };
        let mut edits = Vec::new();
        if !message.is_cancel() {
            let meeting = Calendar::parse(&text)?;
            let key = digest(meeting.uid().as_bytes());
            let (copy, replies) = self.decide(&meeting, former, &key)?;
            text = copy.to_text()?;
            if text.len() > self.dav.object_max_bytes() {
                return Err(self.dav.too_large(Home::Calendars));
            }
            edits.extend(self.replace_latest_booking(&text)?);
            edits.extend(self.enqueue(self.account.id, key, replies)?);
            // The organizer's outbox must not wait for that of the room, with which it shares a pool.
            self.queued = None;
        }
        edits.extend(match stored {
            Some(stored) => stored.replace(text, false)?,
            None => self.add_meeting(text)?,
        });
        self.commit_once(edits, !message.is_cancel(), direct.map(|direct| RequestId(direct.id)))
    }

    /// Compares a meeting with all other events of the room. Returns it with the answers, and the replies.
    fn decide(
        &self,
        meeting: &Calendar,
        former: Option<&Calendar>,
        key: &[u8; 16],
    ) -> Result<(Calendar, Vec<Message>), Error> {
        let zone = self.room_zone();
        self.as_actor(self.account.id, None, |room| {
            let mut booking = Booking::new(meeting, former, zone.as_ref(), room);
            for calendar in self.opaque_calendars()? {
                for (name, document) in calendar.documents(self)? {
                    if document.key != *key && extent(&document).may_overlap(booking.range()) {
                        self.check_time()?;
                        let text = calendar.stored_text(self, &name, &document)?;
                        booking.compare(&Calendar::parse_message(&text)?);
                    }
                }
            }
            booking.finish()
        })
    }

    /// The edits that make two bookings conflict if both were decided on the same state of the room. The
    /// loser is then decided again.
    fn replace_latest_booking(&self, text: &str) -> Result<Vec<DocumentEdit>, Error> {
        let before = self.view.document(BOOKINGS, LATEST).or_fail()?.unwrap_or_default();
        let tag = digest(&[&before.tag[..], text.as_bytes()].concat());
        self.append((BOOKINGS, 1), LATEST.to_owned(), Document { tag, ..Document::default() }, Vec::new())
    }
}
