//! COPY and MOVE (RFC 9051 §6.4.7, §6.4.8) with COPYUID.
//!
//! A sequence number of an expunged message fails the whole command (RFC 2180 §4.4.1), whereas the
//! UID of one is ignored (RFC 9051 §6.4.9).

use super::super::core::{
    Core, Finished, Next, Outcome, SyncMode, failure_outcome, refused_target, uid_numbers,
};
use super::super::request::{Failure, Request, Response};
use super::{Pending, notify};
use crate::codec::command::{Mailbox, Tag};
use crate::codec::response::{Code, Condition};
use crate::codec::sequence::SequenceSet;

/// A pending COPY or MOVE.
#[derive(Debug)]
pub(crate) struct Copying {
    tag: Tag,
    remove: bool,
    to: Mailbox,
}

pub(super) fn start(
    core: &mut Core,
    tag: Tag,
    by_uid: bool,
    set: &SequenceSet,
    to: Mailbox,
    remove: bool,
) -> Next {
    let Some(view) = &core.view else { return Outcome::bad("No mailbox selected").of(tag) };
    if remove && view.read_only {
        return Outcome::no(Some(Code::ReadOnly), "Mailbox is read-only").of(tag);
    }
    let Ok(uids) = view.resolve(set, by_uid) else {
        return Outcome::bad("Invalid message sequence number").of(tag);
    };
    if uids.is_empty() {
        return Outcome::ok("No messages").of(tag);
    }
    let request = Request::Copy { mailbox: view.id, uids, require_all: !by_uid, to: to.clone(), remove };
    Next::Request(request, Pending::Copy(Copying { tag, remove, to }))
}

impl Copying {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        if let Response::Failed(failure @ Failure::ExpungeIssued) = response {
            // The EXPUNGE responses let the client repeat the command with current numbers.
            let finished = failure_outcome(failure, false).finished(self.tag);
            return Next::Finish(Finished { sync_mode: SyncMode::Local, ..finished });
        }
        let Response::Copied { uid_validity, source, target, modseq, interrupted } = response else {
            return refused_target(self.tag, &response);
        };
        let some = !source.is_empty();
        let code = Code::CopyUid(uid_validity, uid_numbers(&source), uid_numbers(&target));
        let Some(view) = &mut core.view else { return Outcome::ok("Completed").of(self.tag) };
        let here = view.name == self.to;
        if self.remove {
            view.note_removed(&source, modseq);
        } else {
            view.note(modseq);
        }
        if here {
            notify::note_added(core, uid_validity, &target);
        }
        // For MOVE, COPYUID precedes the EXPUNGE responses (RFC 6851 §4.3).
        if some && self.remove {
            core.encoder.untagged(Condition::Ok, Some(&code), "Messages moved");
        }
        let outcome = match (interrupted, some, self.remove) {
            (true, ..) => {
                Outcome::no(Some(Code::Unavailable), "Only some of the messages were moved, try again later")
            }
            (_, _, true) => Outcome::ok("MOVE completed"),
            (_, true, false) => Outcome::ok("COPY completed").with(code),
            (_, false, false) => Outcome::ok("No messages copied"),
        };
        Next::Finish(Finished {
            sync_mode: if here { SyncMode::Local } else { SyncMode::IfPending },
            ..outcome.finished(self.tag)
        })
    }
}
