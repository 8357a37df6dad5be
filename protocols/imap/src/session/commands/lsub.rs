//! LSUB (RFC 3501 §6.3.9): the names that are subscribed.

use super::super::core::{Core, Next, Outcome, refused};
use super::super::names::{Names, with_client_names};
use super::super::request::{Request, Response};
use super::Pending;
use crate::codec::command::{Mailbox, Tag};
use crate::codec::pattern::Pattern;
use crate::codec::response::{ListEntry, MailboxAttribute};

/// A pending LSUB.
#[derive(Debug)]
pub(crate) struct Listing {
    tag: Tag,
    pattern: Pattern,
    /// Whether the pattern ends with `%`.
    levels: bool,
}

pub(super) fn start(core: &mut Core, tag: Tag, reference: &str, pattern: &str) -> Next {
    if pattern.is_empty() {
        core.encoder.list_delimiter("LSUB");
        return Outcome::ok("LSUB completed").of(tag);
    }
    let levels = pattern.ends_with('%');
    let pattern = Pattern::new(reference, pattern, core.naming().separator());
    Next::Request(
        Request::Mailboxes { counts: false, deleted_bytes: false },
        Pending::Lsub(Listing { tag, pattern, levels }),
    )
}

impl Listing {
    pub(super) fn on_response(self, core: &mut Core, response: Response) -> Next {
        let mailboxes = match response {
            Response::Mailboxes(mailboxes) => with_client_names(mailboxes, core.naming()),
            other => return refused(self.tag, &other),
        };
        let names = Names::new(&mailboxes, core.naming().separator(), |info| info.subscribed);
        // A trailing `%` also lists names that only have a subscribed descendant.
        for (name, node) in names.matching(std::slice::from_ref(&self.pattern)) {
            if !(node.chosen || self.levels && node.chosen_below) {
                continue;
            }
            let selectable =
                node.chosen && node.info.is_some_and(|info| info.id.is_some() && !info.no_select);
            let attributes = if selectable { Vec::new() } else { vec![MailboxAttribute::NoSelect] };
            let Some(mailbox) = Mailbox::from_client(name, core.naming()) else { continue };
            core.encoder.lsub(&ListEntry { attributes, mailbox, child_info: false, old_name: None });
        }
        Outcome::ok("LSUB completed").of(self.tag)
    }
}
