//! The deletion of meetings: with their calendar, and what is remembered in case they come back.

use super::{Origin, State, is_silent};
use crate::collection::{Collection, Role, describe, extent};
use crate::context::{Context, OrFail, busy};
use crate::http::{Answer, Call};
use crate::proxy::{Access, Job, Task};
use crate::target::Home;
use crate::{Dav, User, digest, sharing};
use estafette_dav::itip::{self, Message, Purpose};
use estafette_dav::{Calendar, Condition, Error, TimeRange, path};
use estafette_mailbox::{AccountView, Document, DocumentEdit};
use estafette_node::admission::Permit;
use estafette_types::Rights;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// The collection with the SEQUENCE of the message that the deletion of each meeting has sent.
const DELETED: &str = "x/cancelled";
/// The most coming meetings of a calendar that is deleted, and the number of deleted meetings that are
/// remembered. The outbox takes twice as many.
const MEETINGS_MAX: usize = 500;
/// How long the meetings of a calendar are looked for in other accounts.
const MOVED_TIMEOUT: Duration = Duration::from_secs(60);

/// The name of the note that the meeting with this key was cancelled.
fn cancelled_name(key: &[u8; 16]) -> String {
    hex::encode(key)
}

/// The name of the note that it was declined.
fn declined_name(key: &[u8; 16]) -> String {
    format!("declined-{}", hex::encode(key))
}

fn noted_sequence(view: &AccountView, name: &str) -> Result<Option<u32>, estafette_mailbox::Error> {
    let note = view.document(DELETED, name)?;
    Ok(note.and_then(|note| note.summary.first_chunk().copied()).map(u32::from_be_bytes))
}

/// Prepares a version from the history for its restore, if the deletion of its meeting has sent messages.
/// Returns `None` if it is restored as it is.
pub(crate) fn reopened(
    view: &AccountView,
    document: &Document,
    content: &[u8],
) -> Result<Option<(Document, String)>, estafette_mailbox::Error> {
    let Some(State { origin, .. }) = State::of(document) else { return Ok(None) };
    let Ok(mut calendar) = Calendar::parse(&String::from_utf8_lossy(content)) else { return Ok(None) };
    let cancelled = noted_sequence(view, &cancelled_name(&document.key))?;
    let is_declined = noted_sequence(view, &declined_name(&document.key))?.is_some();
    match cancelled.filter(|_| origin != Origin::Delivered) {
        Some(sequence) => itip::reopen(&mut calendar, sequence),
        None if is_declined && origin != Origin::Organized => itip::reopen_copy(&mut calendar),
        None => return Ok(None),
    }
    let text = calendar.root().to_string();
    let mut document = describe(&text, calendar.uid(), Some(&calendar));
    State::set_origin(&mut document, origin);
    Ok(Some((document, text)))
}

impl Context {
    /// The SEQUENCE with which the meeting with this key was last cancelled.
    pub(super) fn last_cancellation(&self, key: &[u8; 16]) -> Result<Option<u32>, Error> {
        noted_sequence(&self.view, &cancelled_name(key)).or_fail()
    }

    /// The edits that remember the messages of a deletion.
    pub(super) fn note_deletion(
        &self,
        key: [u8; 16],
        messages: &[Message],
    ) -> Result<Vec<DocumentEdit>, Error> {
        let Some(message) = messages.iter().max_by_key(|message| message.sequence) else {
            return Ok(Vec::new());
        };
        let (name, key) = match message.purpose {
            Purpose::Cancel => (cancelled_name(&key), key),
            _ => (declined_name(&key), digest(&key)),
        };
        let summary = message.sequence.to_be_bytes().to_vec();
        let document = Document { tag: digest(&summary), key, summary, ..Document::default() };
        self.append((DELETED, MEETINGS_MAX as u64), name, document, Vec::new())
    }

    /// Reads an object, if it is a meeting that is yet to come.
    fn coming_meeting(
        &self,
        calendar: &Collection,
        name: &str,
    ) -> Result<Option<(Document, Calendar)>, Error> {
        self.check_time()?;
        let Some(document) = calendar.document(self, name)? else { return Ok(None) };
        let meeting = Calendar::parse(&calendar.stored_text(self, name, &document)?).ok();
        Ok(meeting.filter(|meeting| itip::is_ahead(meeting, crate::now())).map(|meeting| (document, meeting)))
    }

    /// The names of the meetings whose participants the deletion of a calendar tells.
    fn coming_meetings(&self, calendar: &Collection) -> Result<Vec<String>, Error> {
        let mut names = Vec::new();
        if calendar.role != Role::Own || calendar.home != Home::Calendars {
            return Ok(names);
        }
        let future = TimeRange { start: crate::now(), ..TimeRange::ALL };
        for (name, document) in calendar.documents(self)? {
            let may_count = State::of(&document).is_some() && extent(&document).may_overlap(future);
            if may_count && self.coming_meeting(calendar, &name)?.is_some() {
                names.push(name);
            }
            if names.len() > MEETINGS_MAX {
                return Err(Condition::LIMITS.failed(format!(
                    "the calendar has more than {MEETINGS_MAX} coming meetings, whose participants must be \
                     told; delete or move some of them first"
                )));
            }
        }
        Ok(names)
    }

    /// Answers with the record of the names of a calendar's coming meetings.
    pub(crate) fn list_meetings(&self, calendar: &str) -> Result<Answer, Error> {
        Ok(Answer::record(&self.coming_meetings(&self.collection(Home::Calendars, calendar)?)?))
    }

    /// Deletes the coming meetings of a calendar one by one, each in one commit with its messages. If that
    /// fails, the calendar keeps the others, and the request can be repeated.
    pub(crate) fn delete_meetings(&mut self, call: &Call, calendar: &Collection) -> Result<(), Error> {
        let names = if is_silent(call) { Vec::new() } else { self.coming_meetings(calendar)? };
        let mut last_queued = None;
        for name in names {
            let Some((document, meeting)) = self.coming_meeting(calendar, &name)? else { continue };
            let mut edits = self.plan(call, calendar, Some((&document, meeting)), None)?.edits;
            if !edits.is_empty() {
                edits.push(calendar.delete(&name, &document));
                self.commit(edits, false)?;
                last_queued = self.queued.take();
            }
        }
        self.queued = last_queued;
        Ok(())
    }
}

impl Dav {
    /// Before the deletion of a calendar, removes without messages the meetings that the user has copied into
    /// a calendar of another account.
    pub(crate) async fn delete_moved_meetings(
        self: &Arc<Self>,
        user: User,
        calendar: &str,
        call: &Call,
        slot: &Permit,
    ) -> Result<(), Error> {
        if is_silent(call)
            || sharing::mounts(&self.mail, user.account, Home::Calendars, Rights::WRITE).is_empty()
        {
            return Ok(());
        }
        let listing = Job::Task(Task::Meetings(calendar.to_owned()));
        let listing = Box::pin(self.run(user.into(), listing, Some(slot.clone()))).await;
        // Without the listing, the deletion would cancel the moved meetings too.
        if matches!(listing.status, 502 | 503) {
            return Err(busy());
        }
        let deadline = Instant::now() + MOVED_TIMEOUT;
        // If the listing is refused, the deletion itself says why.
        for name in listing.into_record::<Vec<String>>().unwrap_or_default() {
            if Instant::now() > deadline {
                return Err(busy());
            }
            let call =
                call.for_member(format!("{}/{}", call.path.trim_end_matches('/'), path::encode(&name)));
            let elsewhere = Box::pin(self.look_elsewhere(&user.into(), &call, slot)).await;
            if elsewhere.is_moving {
                let access = Access { elsewhere, ..user.into() };
                if Box::pin(self.run(access, Job::Call(call), Some(slot.clone()))).await.status >= 500 {
                    return Err(busy());
                }
            }
        }
        Ok(())
    }
}
