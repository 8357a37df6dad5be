//! Scheduling in shared calendars: what a grantee may send in the owner's name, and meetings that a client
//! moves between two accounts with PUT and DELETE.
//!
//! Invariants:
//! - A grantee sends nothing about a meeting that the owner keeps where the grantee may not change it.
//! - A grant on a calendar does not pass on the owner's right to send as others.

use super::{Origin, Stored};
use crate::collection::{Collection, storage_key};
use crate::context::{Context, OrFail};
use crate::http::{Answer, Call};
use crate::proxy::{Access, Job, Task};
use crate::target::Home;
use crate::{Dav, digest, sharing};
use estafette_dav::itip::{self, Message};
use estafette_dav::{Calendar, Condition, Error};
use estafette_node::admission::Permit;
use estafette_record::{Decode, Encode};
use estafette_types::Rights;
use std::sync::Arc;
use std::time::Duration;

/// The most other accounts in which a meeting is looked for.
pub(super) const OTHERS_MAX: usize = 20;
/// How long a change waits for those accounts. It then counts as no move.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);

/// What the other accounts in which the user may change calendars know of the meeting of a request.
#[rustfmt::skip]
#[derive(Clone, Copy, Default, Encode, Decode)]
pub(crate) struct Elsewhere {
    /// Whether one has the user's meeting, so that the request is one half of a move.
    #[n(0)] pub(super) is_moving: bool,
    /// The SEQUENCE with which it was cancelled there.
    #[n(1)] pub(super) cancelled: Option<u32>,
}

/// The text of an object, if it may be a meeting.
fn meeting_text(bytes: &[u8]) -> Option<String> {
    memchr::memmem::find(bytes, b"ORGANIZER")?;
    String::from_utf8(bytes.to_vec()).ok()
}

impl Dav {
    /// Looks for the meeting that a request for a calendar object creates or deletes.
    pub(crate) async fn look_elsewhere(
        self: &Arc<Self>,
        access: &Access,
        call: &Call,
        slot: &Permit,
    ) -> Elsewhere {
        let is_update = ["if-match", "if-schedule-tag-match"].iter().any(|name| call.header(name).is_some());
        let user = access.user;
        let is_stored = call.method == "PUT" && !is_update;
        let mut found = Elsewhere::default();
        if user.is_read_only || !(is_stored || call.method == "DELETE") {
            return found;
        }
        let mounts = sharing::mounts(&self.mail, user.account, Home::Calendars, Rights::WRITE);
        let mut owners: Vec<_> =
            [user.account].into_iter().chain(mounts.iter().map(|one| one.owner)).collect();
        owners.dedup();
        owners.retain(|owner| *owner != access.owner);
        if owners.is_empty() {
            return found;
        }
        let text = if is_stored {
            meeting_text(call.content())
        } else {
            let mut read = call.for_member(call.path.clone());
            read.method = "GET".to_owned();
            meeting_text(&self.run(access.clone(), Job::Call(read), Some(slot.clone())).await.body)
        };
        let Some(text) = text else { return found };
        let search = async {
            for owner in owners.into_iter().take(OTHERS_MAX) {
                let job = Job::Task(Task::Twin(text.clone(), is_stored));
                let answer =
                    Box::pin(self.run(Access { owner, ..user.into() }, job, Some(slot.clone()))).await;
                let Elsewhere { is_moving, cancelled } = answer.into_record().unwrap_or_default();
                found = Elsewhere { is_moving, cancelled: cancelled.max(found.cancelled) };
                if is_moving {
                    break;
                }
            }
        };
        let _ = tokio::time::timeout(SEARCH_TIMEOUT, search).await;
        found
    }
}

impl Context {
    /// Answers with the record of an [`Elsewhere`] for this account. A meeting that `is_stored` only moves if
    /// nobody has to be told how it differs from the one here.
    pub(crate) fn find_twin(&self, text: &str, is_stored: bool) -> Result<Answer, Error> {
        let mut given = Calendar::parse(text)?;
        let key = digest(given.uid().as_bytes());
        let mut is_moving = false;
        let twin = self.find_uid(&key)?.into_iter().find_map(|one| {
            let (party, organizer) = self.party(&one.calendar, one.origin());
            // The object of another organizer is no copy of the user's.
            let is_own =
                party == self.user.account && (organizer.is_some() || one.origin() != Origin::Organized);
            (is_own && itip::organizer(&one.calendar) == itip::organizer(&given))
                .then_some((one.calendar, organizer))
        });
        if let Some((twin, organizer)) = twin {
            itip::check_comparable(&twin, &given)?;
            is_moving = !is_stored
                || self
                    .as_actor(self.user.account, organizer.as_deref(), |actor| {
                        itip::schedule(Some(&twin), Some(&mut given), actor)
                    })?
                    .iter()
                    .all(|message| !message.purpose.has_status());
        }
        Ok(Answer::record(&Elsewhere { is_moving, cancelled: self.last_cancellation(&key)? }))
    }

    /// The objects with a UID that the user may change in other calendars than `collection`.
    pub(super) fn other_versions(
        &self,
        collection: &Collection,
        key: &[u8; 16],
    ) -> Result<Vec<Stored>, Error> {
        let mut all = self.find_uid(key)?;
        all.retain(|one| {
            one.collection.key != collection.key && !(self.is_guest() && one.calendar.is_private())
        });
        Ok(all)
    }

    /// Checks a change of the organizer's object. If it is made in another name, no guest can be told of it. The
    /// owner of the calendar may still make it.
    pub(super) fn check_organizer(&self, old: &Calendar, new: Option<&mut Calendar>) -> Result<(), Error> {
        let is_untold = self.party(old, Origin::Organized).1.is_none()
            && self.as_actor(self.account.id, None, |actor| itip::note_untold(old, new, actor));
        match is_untold && self.is_guest() {
            true => Err(Condition::PRIVILEGES.failed("only the organizer may change or delete this meeting")),
            false => Ok(()),
        }
    }

    /// Checks the messages that a grantee's change would send in the owner's name. Deleting one of the owner's
    /// two copies of a meeting sends none.
    pub(super) fn check_deputy(
        &self,
        (collection, key): (&Collection, &[u8; 16]),
        is_deletion: bool,
        messages: &mut Vec<Message>,
    ) -> Result<(), Error> {
        if messages.is_empty() {
            return Ok(());
        }
        let prefix = storage_key(Home::Calendars, "");
        let mut versions = 0;
        for (name, _) in self.view.collections().or_fail()? {
            if name.starts_with(&prefix) && name != collection.key {
                versions += usize::from(self.view.document_with_key(&name, key).or_fail()?.is_some());
            }
        }
        let owner = self.dav.person(self.account.id);
        let user = self.dav.person(self.user.account);
        let reason = if versions > self.other_versions(collection, key)?.len() {
            if is_deletion {
                messages.clear();
                return Ok(());
            }
            "the owner has this meeting in another calendar"
        } else if !messages.iter().all(|one| owner.owns(&one.from) || user.may_send_as(&one.from)) {
            "you may not send as the organizer of this meeting"
        } else if self.dav.mail.directory().read().is_sending_stopped(self.user.account) {
            "your outgoing mail is held, so guests cannot be told"
        } else {
            return Ok(());
        };
        Err(Condition::PRIVILEGES.failed(reason))
    }
}
