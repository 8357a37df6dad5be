//! DELETE (RFC 9051 §6.3.5).

use super::super::core::{Core, Next, Outcome, refused};
use super::super::request::{Request, Response};
use super::{Pending, list};
use crate::codec::command::{Mailbox, Tag};
use crate::codec::response::{Code, MailboxAttribute};

/// A pending DELETE.
#[derive(Debug)]
pub(crate) struct Deleting {
    tag: Tag,
    name: Mailbox,
    given: Mailbox,
}

pub(super) fn start(tag: Tag, given: Mailbox) -> Next {
    let name = given.normalized();
    if name.is_inbox() {
        return Outcome::no(Some(Code::Cannot), "INBOX cannot be deleted").of(tag);
    }
    Next::Request(Request::Delete { name: name.clone() }, Pending::Delete(Deleting { tag, name, given }))
}

impl Deleting {
    pub(super) fn on_response(self, core: &mut Core, response: &Response) -> Next {
        let Response::Done = response else { return refused(self.tag, response) };
        // Deleting the selected mailbox unselects it.
        if core.view.as_ref().is_some_and(|view| view.name == self.name) {
            core.view = None;
        }
        list::send_normalized_name(core, self.name, &[MailboxAttribute::NonExistent], &self.given);
        Outcome::ok("DELETE completed").of(self.tag)
    }
}
