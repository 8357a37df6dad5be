//! Sends the changes to the selected mailbox, at the end of a command, during IDLE, or between
//! commands after NOTIFY.
//!
//! Flag updates come first, then EXPUNGE in descending order, then EXISTS, so that each sequence
//! number is valid when the client reads it. Long updates are sent in batches with backpressure.
//! RECENT comes last, so that EXISTS does not wait for the write that claims `\Recent`.

use super::commands::{Pending, fetch, notify};
use super::core::{Core, Finished, Next, SyncMode, failure_outcome, uid_numbers};
use super::request::{Failure, Request, Response};
use crate::codec::command::Tag;
use crate::codec::response::{Code, Condition};

/// A synchronization in progress.
#[derive(Debug)]
pub(crate) struct Sync {
    then: Then,
    expunges: bool,
    /// Whether the client wants flag updates.
    flags: bool,
    /// Whether the next request is a linearizable read.
    linearizable: bool,
}

/// The step that follows the updates.
#[derive(Debug)]
pub(crate) enum Then {
    /// The end of a command.
    Finish(Finished),
    /// IDLE goes on.
    Idle(Tag),
    /// The wait for the next command, after one that ended with this condition.
    Wait(Condition),
}

impl Then {
    pub(crate) fn next(self, core: &mut Core) -> Next {
        match self {
            Then::Finish(finished) => Next::Done(finished),
            Then::Idle(tag) => Next::Idle(tag),
            Then::Wait(condition) => {
                // The client must not resynchronize from beyond a delayed expunge (RFC 7162 §3.2).
                if core.enabled.qresync && core.view.as_ref().is_some_and(|view| view.has_expunged()) {
                    core.send_highest_modseq();
                }
                Next::Completed(condition)
            }
        }
    }

    /// Continues after the backend has failed to supply updates.
    pub(crate) fn failed(self, core: &mut Core, response: &Response) -> Next {
        match (response, &self) {
            // The command has been executed and needs its tagged response (RFC 2180 §3).
            (Response::Failed(Failure::MailboxGone), Then::Finish(_)) => {}
            (Response::Failed(Failure::MailboxGone), _) => return Next::Bye("Selected mailbox was deleted"),
            // Without NOTIFY, the updates are sent later.
            _ => notify::overflow(core),
        }
        self.next(core)
    }
}

/// Sends updates if there are any, or if `sync_mode` requires a check, and continues with `then`.
pub(crate) fn begin(core: &mut Core, then: Then, expunges: bool, sync_mode: SyncMode) -> Next {
    if notify::is_due(core, sync_mode) {
        return notify::poll(core, then, expunges, sync_mode);
    }
    begin_selected(core, then, expunges, sync_mode)
}

/// Like [`begin`], without the events of other mailboxes.
pub(crate) fn begin_selected(core: &mut Core, then: Then, expunges: bool, sync_mode: SyncMode) -> Next {
    let Some(view) = &core.view else { return then.next(core) };
    // NOTIFY restricts the updates, unless a command needs them to show its own effect.
    let is_required = sync_mode == SyncMode::Local && matches!(then, Then::Finish(_));
    let wanted = core.notify.as_ref().filter(|_| !is_required).map(|notify| notify.selected.as_ref());
    let is_snapshot = wanted == Some(None);
    let flags = wanted.flatten().is_none_or(|events| events.flags);
    let sync = Sync { then, expunges, flags, linearizable: sync_mode == SyncMode::Linearizable };
    if !is_snapshot && (sync_mode != SyncMode::IfPending || view.behind()) {
        return sync.request(core);
    }
    if expunges && view.has_expunged() {
        return sync.send_expunges(core);
    }
    sync.complete(core)
}

impl Sync {
    fn request(mut self, core: &mut Core) -> Next {
        let Some(view) = &core.view else { return self.complete(core) };
        let mailbox = view.id;
        let since = view.synced_modseq();
        let known = view.uids().clone();
        let limit = core.config.changes_batch;
        let linearizable = self.linearizable;
        self.linearizable = false;
        Next::Request(
            Request::Changes { mailbox, since, known, limit, linearizable },
            Pending::Sync(self, linearizable),
        )
    }

    /// Handles the backend's response. `linearizable` describes the request.
    pub(crate) fn on_response(mut self, core: &mut Core, response: Response, linearizable: bool) -> Next {
        let changes = match response {
            Response::Changed(changes) => changes,
            Response::Failed(Failure::MailboxGone) if linearizable => {
                return Next::Bye("Selected mailbox was deleted");
            }
            Response::Failed(failure) if linearizable => {
                // A polling client must not conclude that there are no changes.
                if let Then::Finish(finished) = &mut self.then {
                    finished.outcome = failure_outcome(failure, false);
                }
                return self.complete(core);
            }
            other => return self.then.failed(core, &other),
        };
        let Some(view) = &mut core.view else { return self.complete(core) };
        // Stop if the backend makes no progress.
        let more = changes.more && changes.through > view.synced_modseq();
        let changed = view.apply_changes(changes);
        let uid = core.enabled.condstore || core.enabled.rev2 || core.notify.is_some();
        for one in changed.iter().filter(|_| self.flags) {
            core.send_flag_update(one, uid, true);
        }
        if more { Next::Drain(Pending::Sync(self, false)) } else { self.send_expunges(core) }
    }

    pub(crate) fn drained(self, core: &mut Core) -> Next {
        if core.view.as_ref().is_some_and(|view| view.behind()) {
            self.request(core)
        } else {
            self.send_expunges(core)
        }
    }

    fn send_expunges(mut self, core: &mut Core) -> Next {
        let limit = core.config.changes_batch.max(1);
        let Some(view) = &mut core.view else { return self.complete(core) };
        if self.expunges && view.has_expunged() && core.enabled.qresync {
            core.encoder.vanished(false, &uid_numbers(&view.take_vanished()));
            // VANISHED has no mod-sequence of its own (RFC 7162 §3.2.7).
            let code = Code::HighestModSeq(view.reported_modseq());
            match &mut self.then {
                Then::Finish(Finished { outcome, .. })
                    if outcome.code.is_none() && outcome.condition == Condition::Ok =>
                {
                    outcome.code = Some(code);
                }
                _ => core.encoder.untagged(Condition::Ok, Some(&code), "Highest modification sequence"),
            }
        } else if self.expunges && view.has_expunged() && core.enabled.uid_only {
            // UIDONLY uses VANISHED even without QRESYNC (RFC 9586 §3.4).
            core.encoder.vanished(false, &uid_numbers(&view.take_vanished()));
        } else if self.expunges && view.has_expunged() {
            view.take_expunged(limit).into_iter().for_each(|number| core.encoder.expunge(number));
            if view.has_expunged() {
                return Next::Drain(Pending::Sync(self, false));
            }
        }
        if let Some(count) = view.take_exists() {
            core.encoder.exists(count);
            // Between commands, EXISTS can cross a SELECT. InterIMAP then discards it, and returns to
            // the mailbox only if its mod-sequence has grown. Dovecot sends this response too.
            let knows_all = self.flags && !view.has_expunged();
            if core.enabled.qresync && matches!(self.then, Then::Wait(_)) && knows_all {
                let code = Code::HighestModSeq(view.reported_modseq());
                core.encoder.untagged(Condition::Ok, Some(&code), "Highest modification sequence");
            }
        }
        let uids = view.take_arrived();
        if let Some(notify) = &mut core.notify {
            notify.note_arrived(&uids);
        }
        if core.enabled.rev2 {
            return self.complete(core);
        }
        if uids.is_empty() {
            return self.send_recent(core);
        }
        let request = Request::Recent { mailbox: view.id, uids, claim: !view.read_only };
        Next::Request(request, Pending::Recent(self))
    }

    /// Handles the response to [`Request::Recent`]. A failure costs only the flag.
    pub(crate) fn on_recent(self, core: &mut Core, response: &Response) -> Next {
        if let (Some(view), Response::Recent(uids)) = (&mut core.view, response) {
            view.add_recent(uids);
        }
        self.send_recent(core)
    }

    fn send_recent(self, core: &mut Core) -> Next {
        if let Some(count) = core.view.as_mut().and_then(|view| view.take_recent_count()) {
            core.encoder.recent(count);
        }
        self.complete(core)
    }

    fn complete(self, core: &mut Core) -> Next {
        match core.notify.as_mut().and_then(|notify| notify.take_arrived()) {
            Some((uids, attributes)) => fetch::start_unsolicited(core, &uids, attributes, self.then),
            None => self.then.next(core),
        }
    }
}
