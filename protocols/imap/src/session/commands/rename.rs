//! RENAME (RFC 9051 §6.3.6). Renaming INBOX moves its messages, so sessions that have it selected
//! see them expunged.

use super::super::core::{Core, DELIMITER, Next, Outcome, refused};
use super::super::request::{Request, Response};
use super::{Pending, create, list};
use crate::codec::command::{Mailbox, Tag};
use crate::codec::response::Code;

/// A pending RENAME.
#[derive(Debug)]
pub(crate) struct Renaming {
    tag: Tag,
    from: Mailbox,
    to: Mailbox,
    /// The old name as it was given, when one of the two names was changed by normalizing it.
    given: Option<Mailbox>,
}

pub(super) fn start(tag: Tag, given_from: Mailbox, given_to: Mailbox) -> Next {
    let from = given_from.normalized();
    let to = given_to.normalized();
    let into_itself = !from.is_inbox() && below(&to, &from).is_some();
    if to.is_inbox() {
        return Outcome::no(Some(Code::AlreadyExists), "Mailbox already exists").of(tag);
    }
    if !create::valid_new_name(&to) || into_itself || from == to {
        return Outcome::no(Some(Code::Cannot), "Invalid mailbox name").of(tag);
    }
    let request = Request::Rename { from: from.clone(), to: to.clone() };
    let given = (from != given_from || to != given_to).then_some(given_from);
    Next::Request(request, Pending::Rename(Renaming { tag, from, to, given }))
}

impl Renaming {
    pub(super) fn on_response(self, core: &mut Core, response: &Response) -> Next {
        let Response::Done = response else { return refused(self.tag, response) };
        // The selected mailbox remains selected under its new name.
        if let Some(view) = core.view.as_mut().filter(|_| !self.from.is_inbox()) {
            if view.name == self.from {
                view.name = self.to.clone();
            } else if let Some(rest) = below(&view.name, &self.from)
                && let Some(name) = Mailbox::new(&format!("{}{rest}", self.to))
            {
                view.name = name;
            }
        }
        if let Some(given) = &self.given {
            list::send_old_name(core, self.to, &[], given);
        }
        Outcome::ok("RENAME completed").of(self.tag)
    }
}

/// Returns the rest of `name` if it is a descendant of `above`.
fn below<'a>(name: &'a Mailbox, above: &Mailbox) -> Option<&'a str> {
    name.as_str().strip_prefix(above.as_str()).filter(|rest| rest.starts_with(DELIMITER))
}
