//! STORE (RFC 9051 §6.4.6) with UNCHANGEDSINCE (RFC 7162 §3.1.3). Large sets go in batches.

use super::super::core::{Core, Next, Outcome, refused, sequence_numbers, uid_numbers};
use super::super::flags::Flags;
use super::super::request::{Request, Response};
use super::Pending;
use crate::codec::command::{Store, StoreAction, Tag};
use crate::codec::response::Code;
use estafette_types::{ModSeq, UidSet};

/// A STORE in progress.
#[derive(Debug)]
pub(crate) struct Storing {
    tag: Tag,
    by_uid: bool,
    /// The messages that have not been requested yet.
    rest: UidSet,
    /// The messages of the outstanding request.
    requested: UidSet,
    how: StoreAction,
    flags: Flags,
    unchanged_since: Option<ModSeq>,
    silent: bool,
    modified: UidSet,
    /// Whether some messages had been expunged.
    missing: bool,
}

pub(super) fn start(core: &mut Core, tag: Tag, what: Store) -> Next {
    let Some(view) = &core.view else { return Outcome::bad("No mailbox selected").of(tag) };
    if view.read_only {
        return Outcome::no(Some(Code::ReadOnly), "Mailbox is read-only").of(tag);
    }
    let Ok(rest) = view.resolve(&what.set, what.uid) else {
        return Outcome::bad("Invalid message sequence number").of(tag);
    };
    if what.unchanged_since.is_some() {
        core.enable_condstore();
    }
    let storing = Storing {
        tag,
        by_uid: what.uid,
        rest,
        requested: UidSet::new(),
        how: what.action,
        flags: Flags::from_list(what.flags),
        unchanged_since: what.unchanged_since,
        silent: what.silent,
        modified: UidSet::new(),
        missing: false,
    };
    storing.resume(core)
}

impl Storing {
    /// With CONDSTORE, even a silent STORE reports the new MODSEQ (RFC 7162 §3.1.3).
    fn reports(&self, core: &Core) -> bool {
        !self.silent || core.enabled.condstore
    }

    /// Asks for the next batch.
    pub(super) fn resume(mut self, core: &mut Core) -> Next {
        let Some(view) = &core.view else { return self.complete(core) };
        self.requested = self.rest.split_off_first(core.config.store_batch_messages.max(1));
        if self.requested.is_empty() {
            return self.complete(core);
        }
        let request = Request::Store {
            mailbox: view.id,
            uids: self.requested.clone(),
            how: self.how,
            flags: self.flags.clone(),
            unchanged_since: self.unchanged_since,
            silent: !self.reports(core),
        };
        Next::Request(request, Pending::Store(Box::new(self)))
    }

    pub(super) fn on_response(mut self, core: &mut Core, response: Response) -> Next {
        let Response::Stored { messages, modified, own_modseq, modseq } = response else {
            return refused(self.tag, &response);
        };
        if let Some(view) = &mut core.view {
            view.note_own(own_modseq, modseq);
        }
        self.modified = self.modified.union(&modified);
        if self.reports(core) {
            self.missing |= messages.len() < self.requested.len().saturating_sub(modified.len()) as usize;
            let uid = self.by_uid || core.enabled.rev2 || core.enabled.qresync;
            for message in &messages {
                core.send_flag_update(message, uid, !self.silent);
            }
        }
        if self.rest.is_empty() { self.complete(core) } else { Next::Drain(Pending::Store(Box::new(self))) }
    }

    fn complete(self, core: &Core) -> Next {
        let modified = match &core.view {
            Some(view) if !self.by_uid => sequence_numbers(view, &self.modified),
            _ => uid_numbers(&self.modified),
        };
        // A silent STORE owes no FETCH response for an expunged message (RFC 2180 §4.2.1).
        let gone = self.missing && !self.by_uid && !self.silent;
        let outcome = match (gone, modified.is_empty()) {
            (true, true) => {
                Outcome::no(Some(Code::ExpungeIssued), "Some of the requested messages no longer exist")
            }
            (true, false) => Outcome::no(
                Some(Code::Modified(modified)),
                "Conditional store failed, and some messages no longer exist",
            ),
            (false, true) => Outcome::ok("STORE completed"),
            (false, false) => Outcome::ok("Conditional store failed").with(Code::Modified(modified)),
        };
        Next::Finish(outcome.finished(self.tag).deferring_expunges(!self.by_uid))
    }
}
