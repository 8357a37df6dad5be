//! CLOSE (RFC 9051 §6.4.1), which silently expunges `\Deleted` messages, and UNSELECT (§6.4.2),
//! which does not.

use super::super::core::{Core, Next, Outcome, refused};
use super::super::request::{Failure, Request, Response};
use super::Pending;
use crate::codec::command::Tag;

/// A pending CLOSE.
#[derive(Debug)]
pub(crate) struct Closing {
    tag: Tag,
}

pub(super) fn start(core: &mut Core, tag: Tag) -> Next {
    match core.view.take() {
        Some(view) if !view.read_only && !view.uids().is_empty() => {
            let request = Request::Expunge { mailbox: view.id, uids: (**view.uids()).clone() };
            Next::Request(request, Pending::Close(Closing { tag }))
        }
        _ => Outcome::ok("CLOSE completed").of(tag),
    }
}

pub(super) fn start_unselect(core: &mut Core, tag: Tag) -> Next {
    core.view = None;
    Outcome::ok("UNSELECT completed").of(tag)
}

impl Closing {
    pub(super) fn on_response(self, response: Response) -> Next {
        match response {
            // A mailbox that was deleted meanwhile has nothing left to remove. Without the right to
            // expunge, the mailbox is only closed (RFC 4314 §4).
            Response::Expunged { .. } | Response::Failed(Failure::MailboxGone | Failure::NoPermission) => {
                Outcome::ok("CLOSE completed").of(self.tag)
            }
            other => refused(self.tag, &other),
        }
    }
}
