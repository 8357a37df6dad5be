//! LSUB (RFC 3501 §6.3.9): the names that are subscribed.

use super::super::core::{Core, Next, Outcome, refused};
use super::super::names::{Match, Walk, with_client_names};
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
    /// Empty until the backend has responded.
    pub(super) walk: Walk,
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
        Pending::Lsub(Box::new(Listing { tag, pattern, levels, walk: Walk::default() })),
    )
}

impl Listing {
    pub(super) fn on_response(mut self: Box<Self>, core: &mut Core, response: Response) -> Next {
        let mailboxes = match response {
            Response::Mailboxes(mailboxes) => with_client_names(mailboxes, core.naming()),
            other => return refused(self.tag, &other),
        };
        let patterns = vec![self.pattern.clone()];
        self.walk = Walk::new(mailboxes, patterns, core.naming().separator(), false, |info| info.subscribed);
        Next::Drain(Pending::Lsub(self))
    }

    /// Sends the next names, or completes.
    pub(super) fn resume(mut self: Box<Self>, core: &mut Core) -> Next {
        let levels = self.levels;
        let is_finished = self.walk.step(|Match { name, node, .. }| {
            // A trailing `%` also lists names that only have a subscribed descendant.
            if !(node.chosen || levels && node.chosen_below) {
                return;
            }
            let selectable =
                node.chosen && node.info.is_some_and(|info| info.id.is_some() && !info.no_select);
            let attributes = if selectable { Vec::new() } else { vec![MailboxAttribute::NoSelect] };
            let Some(mailbox) = Mailbox::from_client(name, core.naming()) else { return };
            core.encoder.lsub(&ListEntry { attributes, mailbox, child_info: false, old_name: None });
        });
        if is_finished {
            Outcome::ok("LSUB completed").of(self.tag)
        } else {
            Next::Drain(Pending::Lsub(self))
        }
    }
}
