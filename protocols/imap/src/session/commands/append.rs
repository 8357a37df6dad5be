//! APPEND (RFC 9051 §6.3.12) with UIDPLUS (RFC 4315), APPENDLIMIT (RFC 7889), MULTIAPPEND
//! (RFC 3502), CATENATE (RFC 4469) and the UTF8 form of RFC 6855 §4; REPLACE (RFC 8508).
//!
//! A command stores all of its messages or none. APPENDLIMIT bounds their total size.

use super::super::core::{
    Core, Finished, Next, Outcome, SyncMode, failure_outcome, refused_target, uid_numbers,
};
use super::super::flags::Flags;
use super::super::request::{Failure, NewMessage, NewPart, Request, Response};
use super::{Pending, notify};
use crate::codec::command::{Append, AppendMessage, AppendPart, AppendText, Mailbox, Replace, Tag};
use crate::codec::fault::Fault;
use crate::codec::response::{Code, Condition};
use crate::codec::sequence::{SequenceRange, SequenceSet};
use crate::codec::url::MessageUrl;
use estafette_types::{MailboxId, Uid, UidSet};

/// A pending APPEND or REPLACE.
#[derive(Debug)]
pub(crate) struct Appending {
    tag: Tag,
    mailbox: Mailbox,
    replaces: bool,
}

pub(super) fn start(core: &mut Core, tag: Tag, what: Append) -> Next {
    request(core, tag, what.mailbox, what.messages, None)
}

pub(super) fn start_replace(core: &mut Core, tag: Tag, what: Replace) -> Next {
    let Some(view) = &core.view else { return Outcome::bad("No mailbox selected").of(tag) };
    if view.read_only {
        return Outcome::no(Some(Code::ReadOnly), "Mailbox is read-only").of(tag);
    }
    let set = SequenceSet::Ranges(vec![SequenceRange { from: what.old, to: what.old }]);
    let old = match view.resolve(&set, what.uid).map(|uids| uids.first()) {
        Ok(Some(uid)) => (view.id, uid),
        Ok(None) => return Outcome::no(None, "No such message").of(tag),
        Err(_) => return Outcome::bad("Invalid message sequence number").of(tag),
    };
    request(core, tag, what.mailbox, vec![what.message], Some(old))
}

fn request(
    core: &mut Core,
    tag: Tag,
    name: Mailbox,
    messages: Vec<AppendMessage>,
    replaces: Option<(MailboxId, Uid)>,
) -> Next {
    // The spools are taken from the end, in the order of their literals.
    core.spool_handles.reverse();
    let mut messages: Vec<NewMessage> = match messages.into_iter().map(|one| new_message(core, one)).collect()
    {
        Ok(messages) => messages,
        Err(outcome) => return outcome.of(tag),
    };
    let pending = Pending::Append(Appending { tag, mailbox: name.clone(), replaces: replaces.is_some() });
    if let ([NewMessage { flags, date, parts, binary }], None) = (messages.as_mut_slice(), replaces)
        && let [NewPart::Text { spool_handle, body, .. }] = parts.as_mut_slice()
    {
        let flags = std::mem::take(flags);
        let spool_handle = spool_handle.take();
        let body = std::mem::take(body);
        let request = Request::Append { name, flags, date: *date, spool_handle, body, binary: *binary };
        return Next::Request(request, pending);
    }
    Next::Request(Request::AppendAll { name, messages, replaces, limit_bytes: core.append_limit() }, pending)
}

fn new_message(core: &mut Core, message: AppendMessage) -> Result<NewMessage, Outcome> {
    let AppendMessage { flags, date, content } = message;
    let binary = content.iter().any(|part| matches!(part, AppendPart::Text(text) if text.binary));
    let parts: Vec<NewPart> =
        content.into_iter().map(|part| new_part(core, part)).collect::<Result<_, _>>()?;
    if parts.iter().all(|part| matches!(part, NewPart::Text { size_bytes: 0, .. })) {
        return Err(failure_outcome(Failure::EmptyMessage, false));
    }
    Ok(NewMessage { flags: Flags::from_list(flags), date, parts, binary })
}

fn new_part(core: &mut Core, part: AppendPart) -> Result<NewPart, Outcome> {
    let AppendText { message, parts, utf8, .. } = match part {
        AppendPart::Text(text) => text,
        AppendPart::Url(text) => {
            return match MessageUrl::parse(&text, core.view.as_ref().map(|view| &view.name), core.naming()) {
                Some(url) => Ok(NewPart::Url { text, url }),
                None => Err(Outcome::no(Some(Code::BadUrl(text)), "Invalid or absolute URL")),
            };
        }
    };
    if utf8 && !core.enabled.utf8 {
        return Err(Outcome::bad("Enable UTF8=ACCEPT first"));
    }
    let before = parts.map_or(0, |parts| parts.bytes);
    let size_bytes = before.saturating_add(message.len() as u64);
    if size_bytes > core.append_limit() {
        return Err(failure_outcome(Failure::TooBig, false));
    }
    let spool_handle = match before {
        0 => None,
        _ => Some(core.spool_handles.pop().ok_or_else(|| failure_outcome(Failure::Internal, false))?),
    };
    Ok(NewPart::Text { spool_handle, body: message.into_pieces(), size_bytes })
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
        let (uid_validity, uids) = match response {
            Response::Appended { uid_validity, uid } => (uid_validity, UidSet::one(uid)),
            Response::AppendedAll { uid_validity, uids } => (uid_validity, uids),
            Response::BadUrl(url) => {
                return Outcome::no(Some(Code::BadUrl(url)), "No such message or section").of(self.tag);
            }
            other => return refused_target(self.tag, &other),
        };
        let code = Code::AppendUid(uid_validity, uid_numbers(&uids));
        let outcome = if self.replaces {
            // APPENDUID precedes the EXPUNGE response (RFC 8508 §4.3).
            core.encoder.untagged(Condition::Ok, Some(&code), "Replacement stored");
            Outcome::ok("REPLACE completed")
        } else {
            Outcome::ok("APPEND completed").with(code)
        };
        let here = self.replaces || core.view.as_ref().is_some_and(|view| view.name == self.mailbox);
        if here {
            notify::note_added(core, uid_validity, &uids);
        }
        Next::Finish(Finished {
            sync_mode: if here { SyncMode::Local } else { SyncMode::IfPending },
            ..outcome.finished(self.tag)
        })
    }
}
