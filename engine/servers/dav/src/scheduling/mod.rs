//! Scheduling (RFC 6638; decision 123). A change of a meeting is committed together with its messages, which
//! the leader of the shard then mails and puts into the calendars of colleagues.
//!
//! This module plans a change. `outbox` stores and sends its messages, `job` finds the accounts that have
//! some, `imip` mails them, and `inbox` applies them. `observer` finds those that arrive by mail, and
//! `post` answers requests for busy times. `shared` has the rules for shared calendars, `deletion` those
//! for deleted meetings and calendars, `opened` serves the reader of a mail, and `room` books rooms.
//!
//! Invariants:
//! - No message is sent for a change that was not stored, and none of a stored change is lost.
//! - Each recipient gets the messages about one meeting in order, and a colleague gets each once.
//! - A message reaches a colleague's calendar only after submission has accepted it as mail. A room
//!   gets no mail, but submission must accept it as a recipient.

pub(crate) mod deletion;
mod imip;
pub(crate) mod inbox;
pub(crate) mod job;
pub(crate) mod observer;
pub(crate) mod opened;
mod outbox;
pub(crate) mod people;
mod post;
mod room;
pub(crate) mod shared;

use crate::collection::{Collection, describe};
use crate::context::{Context, OrFail};
use crate::digest;
use crate::http::Call;
use crate::target::Home;
use estafette_dav::itip::{self, Actor};
use estafette_dav::{Calendar, Condition, Error};
use estafette_mailbox::{Document, DocumentEdit};
use estafette_node::admission::yield_turn;
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::AccountId;

/// How a meeting has come into its calendar.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(index_only)]
pub(crate) enum Origin {
    /// A client or an import has stored it without inviting anybody.
    #[default]
    #[n(0)]
    Stored,
    /// It is the organizer's object, which no invitation replaces.
    #[n(1)]
    Organized,
    /// It is an attendee's copy, even if the attendee may send as its organizer.
    #[n(2)]
    Delivered,
}

/// The [`Document::state`] of a meeting.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, Encode, Decode)]
pub(crate) struct State {
    /// The schedule tag (RFC 6638 §3.2.10), which the answers of other people leave alone.
    #[cbor(n(0), with = "as_bytes")] pub(crate) tag: [u8; 16],
    #[n(1)] pub(crate) origin: Origin,
}

impl State {
    /// `None` unless the document is a meeting.
    pub(crate) fn of(document: &Document) -> Option<State> {
        estafette_record::decode(&document.state).ok()
    }

    /// Sets the origin of a document, if it is a meeting.
    pub(crate) fn set_origin(document: &mut Document, origin: Origin) {
        if let Some(state) = State::of(document) {
            document.state = estafette_record::encode(&State { origin, ..state });
        }
    }
}

/// The value of the header `Schedule-Tag`; `None` unless the document is a meeting.
pub(crate) fn schedule_tag(document: &Document) -> Option<String> {
    State::of(document).map(|state| format!("\"{}\"", hex::encode(state.tag)))
}

/// Whether a request has `Schedule-Reply: F` (RFC 6638 §8.1), which suppresses all messages.
fn is_silent(call: &Call) -> bool {
    call.header("schedule-reply").is_some_and(|value| value.eq_ignore_ascii_case("F"))
}

/// Keeps in `new` what its author may not change, and notes the occurrences that an attendee deletes.
fn protect(origin: Origin, old: Option<&Calendar>, new: &mut Calendar, actor: Actor<'_>, is_silent: bool) {
    match (origin, old) {
        (Origin::Organized, _) => itip::keep_answers(old, new, actor, is_silent),
        (Origin::Delivered, Some(old)) => {
            itip::keep_other_answers(old, new, actor);
            itip::note_deleted(old, new, true);
        }
        (Origin::Stored, Some(old)) => itip::note_deleted(old, new, false),
        (_, None) => {}
    }
}

/// A stored calendar object.
pub(crate) struct Stored {
    pub(crate) collection: Collection,
    pub(crate) name: String,
    pub(crate) document: Document,
    pub(crate) calendar: Calendar,
}

impl Stored {
    pub(crate) fn origin(&self) -> Origin {
        State::of(&self.document).unwrap_or_default().origin
    }

    /// The edits that store the server's own change. The schedule tag stays if `keeps_tag`.
    pub(crate) fn replace(&self, text: String, keeps_tag: bool) -> Result<Vec<DocumentEdit>, Error> {
        let mut document = describe(&text, self.calendar.uid(), Some(&Calendar::parse(&text)?));
        State::set_origin(&mut document, self.origin());
        if keeps_tag {
            document.state.clone_from(&self.document.state);
        }
        Ok(self.collection.put(&self.name, Some(&self.document), document, text))
    }
}

/// What scheduling adds to a change.
#[derive(Default)]
pub(crate) struct Plan {
    /// The edits to commit with it.
    pub(crate) edits: Vec<DocumentEdit>,
    pub(crate) origin: Origin,
}

impl Context {
    /// Finds the objects with a UID in the calendars that the user may change.
    pub(crate) fn find_uid(&self, key: &[u8; 16]) -> Result<Vec<Stored>, Error> {
        let mut found = Vec::new();
        for collection in self.collections(Home::Calendars)?.into_iter().filter(Collection::is_writable) {
            yield_turn();
            if let Some(name) = self.view.document_with_key(&collection.key, key).or_fail()?
                && let Some(document) = collection.document(self, &name)?
                && let Ok(calendar) = Calendar::parse(&collection.stored_text(self, &name, &document)?)
            {
                found.push(Stored { collection, name, document, calendar });
            }
        }
        Ok(found)
    }

    /// The edits that add a document to a transient collection, which keeps the latest `most` of them.
    pub(crate) fn append(
        &self,
        (collection, most): (&str, u64),
        name: String,
        document: Document,
        content: Vec<u8>,
    ) -> Result<Vec<DocumentEdit>, Error> {
        let row = self.view.collection(collection).or_fail()?;
        let expected = self.view.document(collection, &name).or_fail()?.map(|old| old.tag);
        let collection = collection.to_owned();
        let mut edits = Vec::new();
        match row {
            None => {
                let collection = collection.clone();
                edits.push(DocumentEdit::PutCollection {
                    collection,
                    expected: None,
                    properties: Vec::new(),
                });
            }
            Some(row) if row.documents >= most && expected.is_none() => {
                let all = self.view.documents(&collection).or_fail()?;
                edits.extend(all.into_iter().min_by_key(|(_, one)| one.change).map(|(name, oldest)| {
                    DocumentEdit::Delete { collection: collection.clone(), name, expected: oldest.tag }
                }));
            }
            Some(_) => {}
        }
        edits.push(DocumentEdit::Put { collection, name, expected, document, content });
        Ok(edits)
    }

    /// Runs `work` with the actor for `account`. `organizer` is the address that it organizes with, if any.
    pub(crate) fn as_actor<T>(
        &self,
        account: AccountId,
        organizer: Option<&str>,
        work: impl FnOnce(Actor<'_>) -> T,
    ) -> T {
        let person = self.dav.person(account);
        let is_organizer =
            |address: &str| organizer.is_some_and(|own| own == address || person.owns(address));
        work(Actor {
            // This is asked for each attendee of each instance.
            is_own: &|address| {
                yield_turn();
                person.owns(address)
            },
            is_organizer: &is_organizer,
            is_colleague: &|address| person.colleague_at(address).is_some(),
            is_member: &|group, address| person.is_member(group, address),
            address: &person.primary_address(),
            cancelled: None,
            now: crate::now(),
        })
    }

    /// Whether the account may organize meetings with an address. A client takes an organizer outside
    /// `calendar-user-address-set` for someone else, so accepting a forged invitation from `user+detail@`
    /// must not invite its attendees in the user's name.
    pub(crate) fn organizes_as(&self, account: AccountId, address: &str) -> bool {
        self.addresses_of(account).iter().any(|own| own.to_lowercase() == address)
    }

    /// The account in whose name a meeting is changed, with its address if it is the organizer. In a shared
    /// calendar that is the owner, unless the meeting is the user's.
    fn party(&self, meeting: &Calendar, origin: Origin) -> (AccountId, Option<String>) {
        let accounts = [self.account.id, self.user.account];
        let organizer = itip::organizer(meeting).filter(|_| origin != Origin::Delivered);
        let organizes = |id: &AccountId| organizer.as_ref().is_some_and(|one| self.organizes_as(*id, one));
        if let Some(account) = accounts.into_iter().find(organizes) {
            return (account, organizer);
        }
        let attends = |id: &AccountId| {
            let person = self.dav.person(*id);
            itip::attendees(meeting).any(|address| person.owns(&address))
        };
        (accounts.into_iter().find(attends).unwrap_or(self.account.id), None)
    }

    /// The version from which a change in `collection` starts. Many clients move an event to another
    /// calendar with PUT and DELETE, which must neither invite nor cancel.
    fn baseline(
        &self,
        collection: &Collection,
        old: Option<(&Document, Calendar)>,
        new: Option<&Calendar>,
    ) -> Result<Option<(Origin, Calendar)>, Error> {
        // In a shared calendar, the organizer's object can lie beside the owner's copy of it.
        let other = |meeting: &Calendar, origin: Origin| -> Result<Option<Stored>, Error> {
            let is_same =
                |one: &Stored| origin == one.origin() || [origin, one.origin()].contains(&Origin::Stored);
            let all = self.other_versions(collection, &digest(meeting.uid().as_bytes()))?;
            Ok(all.into_iter().find(|one| is_same(one) && itip::has_organizer(&one.calendar)))
        };
        let old = old.map(|(document, old)| (State::of(document).unwrap_or_default().origin, old));
        Ok(match (old, new) {
            (None, Some(new)) => {
                let user = self.dav.person(self.user.account);
                let is_own = self.is_guest() && itip::organizer(new).is_some_and(|one| user.owns(&one));
                let origin = if is_own { Origin::Organized } else { Origin::Stored };
                other(new, origin)?.map(|stored| (stored.origin(), stored.calendar))
            }
            (Some((origin, old)), None) if other(&old, origin)?.is_some() => None,
            (old, _) => old,
        })
    }

    /// Plans the messages for replacing `old` with `new`, and updates `new`.
    pub(crate) fn plan(
        &mut self,
        call: &Call,
        collection: &Collection,
        old: Option<(&Document, Calendar)>,
        mut new: Option<&mut Calendar>,
    ) -> Result<Plan, Error> {
        self.queued = None;
        if !new.as_deref().into_iter().chain(old.as_ref().map(|old| &old.1)).any(itip::has_organizer) {
            return Ok(Plan::default());
        }
        let is_update = old.is_some() && new.is_some();
        let (origin, old) = self.baseline(collection, old, new.as_deref())?.unzip();
        let is_organized = origin == Some(Origin::Organized);
        let organizers = [old.as_ref(), new.as_deref()].map(|version| version.and_then(itip::organizer));
        let origin =
            origin.filter(|_| new.is_none() || organizers.first() == organizers.last()).unwrap_or_default();
        let Some(meeting) = new.as_deref().into_iter().chain(&old).find(|one| itip::has_organizer(one))
        else {
            return Ok(Plan::default());
        };
        let key = digest(meeting.uid().as_bytes());
        let (sender, organizer) = self.party(meeting, origin);
        let origin = if organizer.is_some() { Origin::Organized } else { origin };
        if let Some((old, new)) = old.as_ref().zip(new.as_deref_mut()) {
            itip::check_comparable(old, new)?;
            if call.header("if-schedule-tag-match").is_some() {
                self.as_actor(sender, organizer.as_deref(), |actor| itip::merge(old, new, actor));
            }
        }
        // A forged invitation in the user's own name keeps its mark, and invites nobody.
        let is_thunderbird = call.header("user-agent").is_some_and(|agent| agent.contains("Thunderbird/"));
        if let Some(new) = new.as_deref_mut().filter(|_| is_thunderbird && organizer.is_none()) {
            itip::take_over_answer(old.as_ref(), new);
        }
        if let Some(old) = old.as_ref().filter(|_| is_organized) {
            self.check_organizer(old, new.as_deref_mut())?;
        }
        let cancelled = self.last_cancellation(&key)?.max(self.elsewhere.cancelled);
        let is_deletion = new.is_none();
        let is_user = sender == self.user.account;
        let is_silent = is_silent(call) || (self.elsewhere.is_moving && is_user && !is_update);
        if let Some(new) = new.as_deref_mut() {
            let old = old.as_ref().filter(|_| is_organized || organizers.first() == organizers.last());
            self.as_actor(sender, organizer.as_deref(), |actor| protect(origin, old, new, actor, is_silent));
        }
        let messages = self.as_actor(sender, organizer.as_deref(), |actor| match is_silent {
            true => Ok(Vec::new()),
            false => itip::schedule(old.as_ref(), new, Actor { cancelled, ..actor }),
        });
        let mut messages = match messages {
            // An event with too many attendees to tell must still be deletable.
            Err(Error::Precondition(Condition::ATTENDEES, _)) if is_deletion => Vec::new(),
            result => result?,
        };
        if !is_user {
            self.check_deputy((collection, &key), is_deletion, &mut messages)?;
        }
        let mut edits = if is_deletion { self.note_deletion(key, &messages)? } else { Vec::new() };
        edits.extend(self.enqueue(sender, key, messages)?);
        Ok(Plan { edits, origin })
    }
}
