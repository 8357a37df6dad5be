//! NOTIFY (RFC 5465): the command, and the state that it leaves in the session.
//!
//! `sync` reports the selected mailbox, as it does for IDLE. `events` reports the other mailboxes
//! from the account's change log, and `hierarchy` derives the LIST responses.
//!
//! Invariants:
//! - No event is queued. The session keeps a position in the log, and reads on from there when the
//!   client has taken the earlier output.
//! - A requested event is either sent, or the client gets NOTIFICATIONOVERFLOW.
//! - A session that never sent NOTIFY has none of this state.

mod events;
mod hierarchy;

pub(in crate::session) use events::{Polling, is_due, poll};

use self::hierarchy::OwnChange;
use super::super::core::{Core, Finished, Next, Outcome, SyncMode, refused};
use super::super::request::{Request, Response};
use super::super::scope::Scope;
use super::super::sync::{self, Then};
use super::{Pending, fetch};
use crate::codec::command::{CommandBody, Tag};
use crate::codec::fetch::FetchAttribute;
use crate::codec::notify::{Events, NotifySet, SelectedEvents};
use crate::codec::response::{Code, Condition};
use estafette_types::{MailboxId, ModSeq, UidSet, UidValidity};

/// The events that the client wants. The default is the state after NOTIFY NONE.
#[derive(Debug, Default)]
pub(crate) struct Notify {
    /// The events of the selected mailbox. Without them, its view is a snapshot (RFC 5465 §5).
    pub(crate) selected: Option<SelectedEvents>,
    scope: Scope,
    /// The number of the last change in the account's log that was reported.
    position: u64,
    /// Whether the log may have grown since it was read.
    is_behind: bool,
    /// The change of the hierarchy that the running command makes.
    own_change: Option<OwnChange>,
    /// A change that got no STATUS response because its mailbox was selected. It gets one if the
    /// client leaves the mailbox before it has learned of this mod-sequence.
    withheld: Option<(MailboxId, ModSeq)>,
    /// The messages that the running command has added to the selected mailbox.
    added: UidSet,
    /// The new messages whose FETCH responses are due.
    arrived: UidSet,
}

impl Notify {
    /// Whether EXPUNGE responses may be sent between commands.
    pub(crate) fn is_immediate(&self) -> bool {
        self.selected.as_ref().is_some_and(|selected| !selected.delayed)
    }

    /// The number of header names among the items that are sent for new messages.
    pub(crate) fn field_names(&self) -> usize {
        self.selected.iter().flat_map(|selected| &selected.attributes).map(fetch::field_names).sum()
    }

    /// Records a change notification.
    pub(crate) fn wake(&mut self) {
        self.is_behind = true;
    }

    /// Records messages that the client has just learned of. Its own ones need no FETCH response.
    pub(crate) fn note_arrived(&mut self, uids: &UidSet) {
        self.arrived = uids.difference(&self.added);
    }

    /// Returns the new messages and the items to send for them, if there are any.
    pub(crate) fn take_arrived(&mut self) -> Option<(UidSet, Vec<FetchAttribute>)> {
        let uids = std::mem::take(&mut self.arrived);
        let attributes = &self.selected.as_ref()?.attributes;
        (!uids.is_empty() && !attributes.is_empty()).then(|| (uids, attributes.clone()))
    }

    fn watches_account(&self) -> bool {
        self.scope.all_events() != Events::NONE
    }
}

/// A pending NOTIFY. The previous one stays in effect if it fails.
#[derive(Debug)]
pub(crate) struct Setting {
    tag: Tag,
    status: bool,
    /// `None` for NOTIFY NONE.
    new: Option<Box<Notify>>,
}

pub(super) fn start(core: &Core, tag: Tag, what: Option<Box<NotifySet>>) -> Next {
    let Some(what) = what else {
        return Next::Request(Request::Unwatch, Pending::Notify(Setting { tag, status: false, new: None }));
    };
    let NotifySet { status, selected, groups } = *what;
    let scope = Scope::new(groups, core.naming());
    if scope.bytes() > core.config.notify_bytes_max {
        return Outcome::no(Some(Code::NotificationOverflow), "Too many mailbox names").of(tag);
    }
    let new = Some(Box::new(Notify { selected, scope, ..Notify::default() }));
    Next::Request(Request::Watch, Pending::Notify(Setting { tag, status, new }))
}

impl Setting {
    pub(super) fn on_response(mut self, core: &mut Core, response: Response) -> Next {
        match (&mut self.new, response) {
            // If the backend goes on watching, its notifications are ignored.
            (None, _) => {
                core.notify = Some(Box::default());
                return Outcome::ok("NOTIFY completed").of(self.tag);
            }
            (Some(new), Response::Watching { position }) => {
                // No event may fall between two NOTIFY commands.
                let old = core.notify.as_ref().filter(|old| old.watches_account());
                (new.position, new.withheld) =
                    old.map_or((position, None), |old| (old.position, old.withheld));
                new.is_behind = new.position < position;
                let counts = self.status && new.scope.all_events().has(Events::MESSAGES);
                if counts || new.scope.may_cover_shared() {
                    let request = Request::Mailboxes { counts, deleted_bytes: false };
                    return Next::Request(request, Pending::Notify(self));
                }
            }
            (Some(new), Response::Mailboxes(mailboxes)) => events::send_initial(core, &new.scope, &mailboxes),
            (_, other) => return refused(self.tag, &other),
        }
        core.notify = self.new;
        // The command implies NOOP (RFC 5465 §3.1), and its request has passed the read barrier.
        let finished = Outcome::ok("NOTIFY completed").finished(self.tag);
        Next::Finish(Finished { sync_mode: SyncMode::Local, ..finished })
    }
}

/// Prepares for a command, so that its own effects are not reported as events (RFC 5465 §5).
pub(super) fn before_command(core: &mut Core, body: &CommandBody) {
    let Some(notify) = &mut core.notify else { return };
    notify.added = UidSet::new();
    notify.own_change = OwnChange::of(body);
    if let Some(view) = &core.view {
        notify.withheld.take_if(|(id, modseq)| *id == view.id && *modseq <= view.reported_modseq());
    }
}

/// Records the messages that the running command has added, if their mailbox is the selected one.
pub(super) fn note_added(core: &mut Core, uid_validity: UidValidity, uids: &UidSet) {
    if let (Some(notify), Some(view)) = (&mut core.notify, &core.view)
        && view.uid_validity == uid_validity
    {
        notify.added.clone_from(uids);
    }
}

/// Sends the events that have occurred while no command is running.
pub(crate) fn on_notification(core: &mut Core) -> Next {
    let expunges = core.notify.as_ref().is_some_and(|notify| notify.is_immediate());
    // NO leaves the count of invalid commands as it is.
    sync::begin(core, Then::Wait(Condition::No), expunges, SyncMode::Local)
}

/// Ends the notifications, if there are any, because an event cannot be sent (RFC 5465 §5.8).
pub(crate) fn overflow(core: &mut Core) {
    let Some(notify) = &mut core.notify else { return };
    if notify.selected.is_some() || notify.watches_account() {
        **notify = Notify::default();
        let text = "Events were lost, resynchronize and send NOTIFY again";
        core.encoder.untagged(Condition::Ok, Some(&Code::NotificationOverflow), text);
    }
}
