//! SETACL, DELETEACL, GETACL, LISTRIGHTS and MYRIGHTS (RFC 4314 §3). The backend enforces all rights.

use super::super::core::{Core, Next, Outcome, refused};
use super::super::request::{Request, Response};
use super::Pending;
use crate::codec::acl::AclAction;
use crate::codec::command::{Mailbox, Tag};
use crate::codec::response::Code;

/// A pending ACL command.
#[derive(Debug)]
pub(crate) struct Waiting {
    tag: Tag,
    mailbox: Mailbox,
    action: AclAction,
}

pub(super) fn start(tag: Tag, mailbox: Mailbox, action: AclAction) -> Next {
    if matches!(&action, AclAction::Set(identifier, _) if identifier.starts_with('-')) {
        return Outcome::no(Some(Code::Cannot), "Negative rights are not supported").of(tag);
    }
    let request = Request::Acl { name: mailbox.normalized(), action: action.clone() };
    Next::Request(request, Pending::Acl(Box::new(Waiting { tag, mailbox, action })))
}

impl Waiting {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        let Waiting { tag, mailbox, action } = self;
        let text = match (action, response) {
            (AclAction::Set(..), Response::Done) => "SETACL completed",
            (AclAction::Delete(_), Response::Done) => "DELETEACL completed",
            (AclAction::Get, Response::Acl(entries)) => {
                core.encoder.acl(&mailbox, &entries);
                "GETACL completed"
            }
            (AclAction::ListRights(identifier), Response::Rights(always)) => {
                core.encoder.list_rights(&mailbox, &identifier, always);
                "LISTRIGHTS completed"
            }
            (AclAction::MyRights, Response::Rights(rights)) => {
                core.encoder.my_rights(&mailbox, rights);
                "MYRIGHTS completed"
            }
            (_, other) => return refused(tag, &other),
        };
        Outcome::ok(text).of(tag)
    }
}
