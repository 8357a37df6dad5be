//! EXPUNGE (RFC 9051 §6.4.3) and UID EXPUNGE (§6.4.9).

use super::super::core::{Core, Next, Outcome, refused};
use super::super::request::{Request, Response};
use super::Pending;
use crate::codec::command::Tag;
use crate::codec::response::Code;
use crate::codec::sequence::SequenceSet;

pub(super) fn start(core: &mut Core, tag: Tag, set: Option<&SequenceSet>) -> Next {
    let Some(view) = &core.view else { return Outcome::bad("No mailbox selected").of(tag) };
    if view.read_only {
        return Outcome::no(Some(Code::ReadOnly), "Mailbox is read-only").of(tag);
    }
    let uids = match set.map(|set| view.resolve(set, true)) {
        None => (**view.uids()).clone(),
        Some(uids) => uids.unwrap_or_default(),
    };
    if uids.is_empty() {
        return Next::Finish(Outcome::ok("EXPUNGE completed").finished(tag).polling());
    }
    Next::Request(Request::Expunge { mailbox: view.id, uids }, Pending::Expunge(tag))
}

pub(super) fn on_response(core: &mut Core, tag: Tag, response: Response) -> Next {
    let Response::Expunged { uids, modseq } = response else { return refused(tag, &response) };
    if let Some(view) = &mut core.view {
        view.note_removed(&uids, modseq);
    }
    Outcome::ok("EXPUNGE completed").of(tag)
}
