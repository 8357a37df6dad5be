//! LIST (RFC 9051 §6.3.9) with CHILDREN, LIST-EXTENDED (RFC 5258), LIST-STATUS (RFC 5819),
//! SPECIAL-USE (RFC 6154) and LIST-MYRIGHTS (RFC 8440).

use super::super::core::{Core, Next, Outcome, refused};
use super::super::cost;
use super::super::names::{Match, Named, Walk, with_client_names};
use super::super::request::{Request, Response};
use super::super::share::{Share, id_suffix};
use super::{Pending, status};
use crate::codec::command::{Mailbox, Tag};
use crate::codec::mailbox::{List, ListSelection, StatusItem};
use crate::codec::pattern::Pattern;
use crate::codec::response::{ListEntry, MailboxAttribute};
use estafette_types::{MailboxId, Rights};

/// A pending LIST.
#[derive(Debug)]
pub(crate) struct Listing {
    tag: Tag,
    what: List,
    /// Empty until the backend has responded.
    pub(super) walk: Walk,
}

/// Formats a MAILBOXID (RFC 8474 §4).
pub(super) fn mailbox_id(id: MailboxId, share: Option<Share>) -> String {
    format!("F{}{}", share.map_or(id, |share| share.mailbox), id_suffix(share))
}

/// Reports the canonical name of a mailbox if it differs from the client's spelling.
pub(super) fn send_normalized_name(
    core: &mut Core,
    name: Mailbox,
    what: &[MailboxAttribute],
    given: &Mailbox,
) {
    if name != *given {
        send_old_name(core, name, what, given);
    }
}

/// Sends `* LIST (…) "/" name ("OLDNAME" (old))` to IMAP4rev2 clients (RFC 9051 §6.3.9.7).
pub(super) fn send_old_name(core: &mut Core, mailbox: Mailbox, what: &[MailboxAttribute], old: &Mailbox) {
    if core.enabled.rev2 {
        let attributes = what.to_vec();
        let old_name = Some(old.clone());
        core.encoder.list(&ListEntry { attributes, mailbox, child_info: false, old_name });
    }
}

pub(super) fn start(core: &mut Core, tag: Tag, what: List) -> Next {
    if !what.extended && what.patterns.iter().all(String::is_empty) {
        core.encoder.list_delimiter("LIST");
        return Outcome::ok("LIST completed").of(tag);
    }
    if what.returns.status.iter().flatten().any(|item| *item == StatusItem::HighestModSeq) {
        core.enable_condstore();
    }
    let counts = what.returns.status.is_some();
    let deleted_bytes = what.returns.status.iter().flatten().any(|item| *item == StatusItem::DeletedStorage);
    Next::Request(
        Request::Mailboxes { counts, deleted_bytes },
        Pending::List(Box::new(Listing { tag, what, walk: Walk::default() })),
    )
}

impl Listing {
    /// The cost of compiling the patterns, each of which repeats the reference.
    pub(super) fn cost_of_patterns(&self) -> usize {
        self.what.patterns.len() * (cost::NAME + self.what.reference.len() * cost::TEXT_BYTE)
    }

    pub(super) fn on_response(mut self: Box<Self>, core: &mut Core, response: Response) -> Next {
        let mailboxes = match response {
            Response::Mailboxes(mailboxes) => with_client_names(mailboxes, core.naming()),
            other => return refused(self.tag, &other),
        };
        let selection = self.what.selection;
        let delimiter = core.naming().separator();
        let pattern = |pattern: &String| Pattern::new(&self.what.reference, pattern, delimiter);
        let patterns = self.what.patterns.iter().map(pattern).collect();
        self.walk = Walk::new(mailboxes, patterns, delimiter, selection.recursive_match, |info| {
            (!selection.subscribed || info.subscribed)
                && (!selection.special_use || !info.special_use.is_empty())
                && (info.id.is_some() || selection.subscribed)
        });
        Next::Drain(Pending::List(self))
    }

    /// Sends the next names, or completes.
    pub(super) fn resume(mut self: Box<Self>, core: &mut Core) -> Next {
        let selection = self.what.selection;
        let mut walk = std::mem::take(&mut self.walk);
        let is_finished = walk.step(|Match { name, node, above_unmatched }| {
            // RECURSIVEMATCH adds a parent only for a descendant that is not listed (RFC 5258 §3.5).
            if selected(selection, &node) || above_unmatched {
                self.send(core, name, &node, selection.recursive_match && node.chosen_below);
            }
        });
        if is_finished {
            return Outcome::ok("LIST completed").of(self.tag);
        }
        self.walk = walk;
        Next::Drain(Pending::List(self))
    }

    fn send(&self, core: &mut Core, name: &str, node: &Named<'_>, child_info: bool) {
        let Some(mailbox) = Mailbox::from_client(name, core.naming()) else { return };
        let plain = !self.what.extended && !core.enabled.rev2;
        let report_subscribed = self.what.returns.subscribed || self.what.selection.subscribed;
        let mut attributes = Vec::new();
        match node.info {
            Some(info) if info.id.is_some() && !info.no_select => {}
            Some(info) if info.id.is_some() => attributes.push(MailboxAttribute::NoSelect),
            _ if plain => attributes.push(MailboxAttribute::NoSelect),
            _ => attributes.push(MailboxAttribute::NonExistent),
        }
        attributes.push(if node.has_children {
            MailboxAttribute::HasChildren
        } else {
            MailboxAttribute::HasNoChildren
        });
        if report_subscribed && node.info.is_some_and(|info| info.subscribed) {
            attributes.push(MailboxAttribute::Subscribed);
        }
        attributes.extend(
            node.info.iter().flat_map(|info| info.special_use.iter().copied().map(MailboxAttribute::Use)),
        );
        let entry = ListEntry { attributes, mailbox, child_info, old_name: None };
        core.encoder.list(&entry);
        let Some(info) = node.info else { return };
        if let (Some(items), Some(id), Some(counts)) = (&self.what.returns.status, info.id, &info.counts) {
            status::send(core, &entry.mailbox, items, id, info.share, counts);
        }
        let has_rights = info.share.is_some() || (info.id.is_some() && !info.no_select);
        if self.what.returns.my_rights && node.chosen && has_rights {
            core.encoder.my_rights(&entry.mailbox, info.share.map_or(Rights::ALL, |share| share.rights));
        }
    }
}

/// Whether the name itself matches the selection options, as opposed to a descendant.
fn selected(selection: ListSelection, node: &Named<'_>) -> bool {
    let anything = !selection.subscribed && !selection.special_use;
    node.chosen || (anything && node.has_children)
}
