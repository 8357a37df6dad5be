//! COPY and MOVE (RFC 9051 §6.4.7, §6.4.8) with COPYUID.

use super::super::core::{Core, Finished, Next, Outcome, SyncMode, refused_target, uid_numbers};
use super::super::request::{Request, Response};
use super::Pending;
use crate::codec::command::{Mailbox, Tag};
use crate::codec::response::{Code, Condition};
use crate::codec::sequence::SequenceSet;
use estafette_types::UidSet;

/// A pending COPY or MOVE.
#[derive(Debug)]
pub(crate) struct Copying {
    tag: Tag,
    by_uid: bool,
    requested: UidSet,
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
    let request = Request::Copy { mailbox: view.id, uids: uids.clone(), to: to.clone(), remove };
    Next::Request(request, Pending::Copy(Copying { tag, by_uid, requested: uids, remove, to }))
}

impl Copying {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        let Response::Copied { uid_validity, source, target, modseq } = response else {
            return refused_target(self.tag, &response);
        };
        let some = !source.is_empty();
        let code = Code::CopyUid(uid_validity, uid_numbers(&source), uid_numbers(&target));
        let Some(view) = &mut core.view else { return Outcome::ok("Completed").of(self.tag) };
        let here = view.name == self.to;
        let missing = source.len() < self.requested.len() && !self.by_uid;
        if self.remove {
            view.note_removed(&source, modseq);
        } else {
            view.note(modseq);
        }
        // For MOVE, COPYUID precedes the EXPUNGE responses (RFC 6851 §4.3).
        if some && self.remove {
            core.encoder.untagged(Condition::Ok, Some(&code), "Messages moved");
        }
        let outcome = match (missing, some, self.remove) {
            (true, ..) => {
                Outcome::no(Some(Code::ExpungeIssued), "Some of the requested messages no longer exist")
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
