//! APPEND (RFC 9051 §6.3.12) with UIDPLUS (RFC 4315) and APPENDLIMIT (RFC 7889); the UTF8 form of
//! RFC 6855 §4. MULTIAPPEND is not supported.

use super::super::core::{Core, Finished, Next, Outcome, SyncMode, refused, refused_target, uid_numbers};
use super::super::flags::Flags;
use super::super::request::{Failure, Request, Response};
use super::Pending;
use crate::codec::command::{Append, AppendMessage, Mailbox, Tag};
use crate::codec::fault::Fault;
use crate::codec::response::{Code, Condition};
use estafette_types::UidSet;

/// A pending APPEND.
#[derive(Debug)]
pub(crate) struct Appending {
    tag: Tag,
    mailbox: Mailbox,
}

pub(super) fn start(core: &mut Core, tag: Tag, what: Append) -> Next {
    let Append { mailbox, mut messages } = what;
    let (Some(message), None) = (messages.pop(), messages.pop()) else {
        return Outcome::bad("MULTIAPPEND is not supported").of(tag);
    };
    let AppendMessage { flags, date, message, parts, utf8, binary } = message;
    if utf8 && !core.enabled.utf8 {
        return Outcome::bad("Enable UTF8=ACCEPT first").of(tag);
    }
    let before = parts.map_or(0, |parts| parts.bytes);
    if before == 0 && message.is_empty() {
        return Outcome::no(None, "Cannot save a zero byte message").of(tag);
    }
    if before.saturating_add(message.len() as u64) > core.append_limit() {
        return Outcome::no(Some(Code::TooBig), "Message too big").of(tag);
    }
    // There is only one message, so there is at most one spool.
    let spool_handle = core.spool_handles.pop().filter(|_| before > 0);
    if spool_handle.is_none() && before > 0 {
        return refused(tag, &Response::Done);
    }
    let (name, flags, body) = (mailbox.clone(), Flags::from_list(flags), message.into_pieces());
    Next::Request(
        Request::Append { name, flags, date, spool_handle, body, binary },
        Pending::Append(Appending { tag, mailbox }),
    )
}

/// Handles the result of spooling a part. The command is still being read.
pub(super) fn on_spooled(core: &mut Core, response: Response) -> Next {
    match response {
        Response::Spooled(spool_handle) => core.spool_handles.push(spool_handle),
        Response::Failed(Failure::OverQuota) => core.spool_failure = Some(Fault::OverQuota),
        _ => core.spool_failure = Some(Fault::Unavailable),
    }
    Next::Completed(Condition::No)
}

impl Appending {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        let Response::Appended { uid_validity, uid } = response else {
            return refused_target(self.tag, &response);
        };
        let code = Code::AppendUid(uid_validity, uid_numbers(&UidSet::one(uid)));
        let finished = Outcome::ok("APPEND completed").with(code).finished(self.tag);
        let here = core.view.as_ref().is_some_and(|view| view.name == self.mailbox);
        Next::Finish(Finished {
            sync_mode: if here { SyncMode::Local } else { SyncMode::IfPending },
            ..finished
        })
    }
}
