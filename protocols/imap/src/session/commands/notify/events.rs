//! Reads the account's changes, and sends the events of all but the selected mailbox (RFC 5465 §5).
//!
//! This precedes the updates of the selected mailbox, which therefore cover what is left out here.
//! Unsolicited LIST and STATUS responses could be mistaken for the result of a command, so the log
//! is read only between commands, by those that poll, and by those that change the hierarchy or the
//! selection.

use super::super::super::core::{Core, Next, SyncMode, failure_outcome};
use super::super::super::request::{AccountChanges, Failure, MailboxInfo, Request, Response};
use super::super::super::scope::Scope;
use super::super::super::sync::{self, Then};
use super::super::{Pending, status};
use super::hierarchy::{self, OwnChange};
use super::{Notify, overflow};
use crate::codec::mailbox::StatusItem;
use crate::codec::notify::Events;
use crate::codec::response::Condition;
use estafette_types::MailboxId;

/// The items of every unsolicited STATUS response, and then HIGHESTMODSEQ.
const ITEMS: [StatusItem; 5] = [
    StatusItem::Messages,
    StatusItem::UidNext,
    StatusItem::UidValidity,
    StatusItem::Unseen,
    StatusItem::HighestModSeq,
];

/// A pending read of the log, with the arguments of the synchronization that follows it.
#[derive(Debug)]
pub(crate) struct Polling {
    then: Then,
    expunges: bool,
    sync_mode: SyncMode,
}

fn is_selected(core: &Core, id: MailboxId) -> bool {
    core.view.as_ref().is_some_and(|view| view.id == id)
}

/// The mailbox that the client has left without learning of all its changes.
fn left_behind(core: &Core, notify: &Notify) -> Option<MailboxId> {
    notify.withheld.map(|(id, _)| id).filter(|id| !is_selected(core, *id))
}

/// Whether the log must be read before a synchronization of this kind.
pub(crate) fn is_due(core: &Core, sync_mode: SyncMode) -> bool {
    core.notify.as_deref().filter(|notify| notify.watches_account()).is_some_and(|notify| {
        let is_polling = sync_mode == SyncMode::Linearizable;
        is_polling || notify.is_behind || notify.own_change.is_some() || left_behind(core, notify).is_some()
    })
}

/// Reads the log, and then continues as [`sync::begin_selected`].
pub(crate) fn poll(core: &mut Core, then: Then, expunges: bool, sync_mode: SyncMode) -> Next {
    let Some(notify) = &core.notify else { return sync::begin_selected(core, then, expunges, sync_mode) };
    let request = Request::Events {
        since: notify.position,
        also: left_behind(core, notify),
        budget_bytes: core.config.notify_bytes_max,
        linearizable: sync_mode == SyncMode::Linearizable,
    };
    Next::Request(request, Pending::Events(Box::new(Polling { then, expunges, sync_mode })))
}

impl Polling {
    pub(in crate::session) fn on_response(mut self, core: &mut Core, response: Response) -> Next {
        let has_succeeded = matches!(&self.then, Then::Finish(end) if end.outcome.condition == Condition::Ok);
        match (response, core.notify.take()) {
            (Response::Events(changes), Some(mut notify)) => {
                let own = notify.own_change.take().filter(|_| has_succeeded);
                send(core, &mut notify, &changes, own.as_ref());
                core.notify = Some(notify);
            }
            // The read barrier failed. The position stays, but the client must not conclude that
            // nothing has happened.
            (Response::Failed(failure @ Failure::Unavailable), notify)
                if self.sync_mode == SyncMode::Linearizable =>
            {
                core.notify = notify;
                if let Then::Finish(finished) = &mut self.then {
                    finished.outcome = failure_outcome(failure, false);
                }
                return self.then.next(core);
            }
            (_, notify) => {
                core.notify = notify;
                overflow(core);
            }
        }
        sync::begin_selected(core, self.then, self.expunges, self.sync_mode)
    }
}

/// Sends the STATUS responses of `NOTIFY SET STATUS` (RFC 5465 §3.1), if the list has counts. The
/// log does not cover the mailboxes of other users, so those are reported with `\NoAccess`.
pub(super) fn send_initial(core: &mut Core, scope: &Scope, mailboxes: &[MailboxInfo]) {
    for info in mailboxes {
        let events = scope.events(info.name.as_str(), info.subscribed);
        if info.share.is_some() && events != Events::NONE {
            hierarchy::send_no_access(core, info.name.clone(), info.subscribed);
        } else if events.has(Events::MESSAGES) && !core.view.as_ref().is_some_and(|view| view.is(info)) {
            send_status(core, info, core.enabled.condstore || events.has(Events::FLAGS));
        }
    }
}

fn send_status(core: &mut Core, info: &MailboxInfo, with_modseq: bool) {
    let [without_modseq @ .., _] = &ITEMS;
    if let (Some(id), Some(counts)) = (info.id, &info.counts) {
        let items: &[StatusItem] = if with_modseq { &ITEMS } else { without_modseq };
        status::send(core, &info.name, items, id, None, counts);
    }
}

fn send(core: &mut Core, notify: &mut Notify, changes: &AccountChanges, own: Option<&OwnChange>) {
    notify.position = changes.through;
    notify.is_behind = false;
    notify.withheld.take_if(|(id, _)| !is_selected(core, *id));
    hierarchy::send(core, &notify.scope, changes, own);
    for info in &changes.mailboxes {
        let Some(id) = info.id.filter(|_| !info.no_select) else { continue };
        // The client learns of a rename, and goes on to use the new name.
        if let Some(view) = core.view.as_mut().filter(|view| view.id == id) {
            view.name.clone_from(&info.name);
        }
        let entries = changes.metadata.get(&Some(id));
        if info.counts.is_none() && entries.is_none() {
            continue;
        }
        let events = notify.scope.events(info.name.as_str(), info.subscribed);
        let is_minor = changes.same_messages.contains(&id);
        let is_known = is_minor && own.is_some_and(|own| own.creates(info.name.as_str()));
        if let Some(counts) = &info.counts
            && events.has(if is_minor { Events::FLAGS } else { Events::MESSAGES })
            && !is_known
        {
            if is_selected(core, id) {
                notify.withheld = Some((id, counts.highest_modseq));
            } else {
                send_status(core, info, core.enabled.condstore);
            }
        }
        if let Some(entries) = entries.filter(|_| events.has(Events::MAILBOX_METADATA)) {
            core.encoder.metadata_changed(Some(&info.name), entries);
        }
    }
    if let Some(entries) = changes.metadata.get(&None)
        && notify.scope.all_events().has(Events::SERVER_METADATA)
    {
        core.encoder.metadata_changed(None, entries);
    }
}
