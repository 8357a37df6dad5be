//! CREATE (RFC 9051 §6.3.4), with a special use (RFC 6154 §3) and MAILBOXID (RFC 8474 §4.1).

use super::super::core::{Core, DELIMITER, Next, Outcome, refused};
use super::super::request::{Request, Response};
use super::super::share::SHARED_MAILBOX;
use super::{Pending, list};
use crate::codec::command::{Mailbox, Tag};
use crate::codec::mailbox::Create;
use crate::codec::response::Code;

/// A pending CREATE.
#[derive(Debug)]
pub(crate) struct Creating {
    tag: Tag,
    name: Mailbox,
    given: Mailbox,
}

pub(super) fn start(tag: Tag, what: Create) -> Next {
    let Create { mailbox, special_use } = what;
    // A delimiter at the end says that there will be mailboxes below; it is no part of the name.
    let trimmed = mailbox.as_str().strip_suffix(DELIMITER).unwrap_or(mailbox.as_str());
    let Some(given) = Mailbox::new(trimmed).filter(valid_new_name) else {
        return Outcome::no(Some(Code::Cannot), "Invalid mailbox name").of(tag);
    };
    let name = given.normalized();
    Next::Request(
        Request::Create { name: name.clone(), special_use },
        Pending::Create(Creating { tag, name, given }),
    )
}

impl Creating {
    pub(super) fn on_response(self, core: &mut Core, response: &Response) -> Next {
        let id = match response {
            Response::Created(id) => list::mailbox_id(*id, None),
            Response::SharedCreated(share) => list::mailbox_id(SHARED_MAILBOX, Some(*share)),
            other => return refused(self.tag, other),
        };
        list::send_normalized_name(core, self.name, &[], &self.given);
        Outcome::ok("CREATE completed").with(Code::MailboxId(id)).of(self.tag)
    }
}

/// True for a name that a new mailbox may have: one without an empty level.
pub(super) fn valid_new_name(name: &Mailbox) -> bool {
    !name.as_str().split(DELIMITER).any(str::is_empty)
}
