//! The LIST responses for MailboxName and SubscriptionChange (RFC 5465 §5.4, §5.5).
//!
//! Several commands may lie between two reads of the log. Each response therefore shows the present
//! state of a name, even of one that has come and gone. The order is deletions, renames with the
//! deepest first, and then all others, so that a client can apply each response as it arrives.

use super::super::super::core::{Core, DELIMITER};
use super::super::super::names::Names;
use super::super::super::request::{AccountChanges, MailboxInfo, NameChange};
use super::super::super::scope::{Scope, canonical, is_shared, parent};
use crate::codec::command::{CommandBody, Mailbox};
use crate::codec::notify::Events;
use crate::codec::response::{ListEntry, MailboxAttribute};
use estafette_types::MailboxId;
use std::collections::{BTreeMap, BTreeSet};

/// A change of the hierarchy by the session itself, with canonical names.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum OwnChange {
    Create(String),
    Delete(String),
    Rename(String, String),
    Subscribe(String, bool),
}

impl OwnChange {
    pub(super) fn of(body: &CommandBody) -> Option<OwnChange> {
        Some(match body {
            CommandBody::Create(create) => OwnChange::Create(canonical(&create.mailbox)),
            CommandBody::Delete(name) => OwnChange::Delete(canonical(name)),
            CommandBody::Rename { from, to } if from.is_inbox() => OwnChange::Create(canonical(to)),
            CommandBody::Rename { from, to } => OwnChange::Rename(canonical(from), canonical(to)),
            CommandBody::Subscribe(name) => OwnChange::Subscribe(canonical(name), true),
            CommandBody::Unsubscribe(name) => OwnChange::Subscribe(canonical(name), false),
            _ => return None,
        })
    }

    pub(super) fn creates(&self, name: &str) -> bool {
        matches!(self, OwnChange::Create(own) if own == name)
    }
}

/// The names of one read of the log, and the responses that they call for.
struct Plan<'a> {
    scope: &'a Scope,
    own: Option<&'a OwnChange>,
    names: Names<'a>,
    changes: BTreeMap<&'a str, &'a NameChange>,
    /// The renames that the client knows of after these responses, from the old to the new name.
    known: BTreeMap<&'a str, &'a str>,
    deleted: Vec<&'a str>,
    renamed: BTreeMap<&'a str, &'a str>,
    others: BTreeSet<&'a str>,
}

pub(super) fn send(core: &mut Core, scope: &Scope, changes: &AccountChanges, own: Option<&OwnChange>) {
    if changes.names.is_empty() {
        return;
    }
    let mut plan = Plan {
        scope,
        own,
        names: Names::new(&changes.mailboxes, DELIMITER, |_| true),
        changes: changes.names.iter().map(|change| (change.name.as_str(), change)).collect(),
        known: BTreeMap::new(),
        deleted: Vec::new(),
        renamed: BTreeMap::new(),
        others: BTreeSet::new(),
    };
    plan.add_renames();
    let moved: BTreeSet<&str> = plan.known.iter().flat_map(|(old, new)| [*old, *new]).collect();
    for change in &changes.names {
        if change.mailbox_changed && !moved.contains(change.name.as_str()) {
            plan.add_mailbox(change);
        }
        if change.subscription_changed {
            plan.add_subscription(change.name.as_str());
        }
    }
    for name in &plan.deleted {
        plan.others.remove(name);
        plan.list(core, name, None);
    }
    for (old, new) in plan.renamed.iter().rev() {
        plan.others.remove(new);
        plan.list(core, new, Mailbox::new(old));
    }
    plan.others.iter().for_each(|name| plan.list(core, name, None));
}

/// Says that a mailbox of another user is not watched (RFC 5465 §3.1).
pub(super) fn send_no_access(core: &mut Core, mailbox: Mailbox, subscribed: bool) {
    let mut attributes = vec![MailboxAttribute::NoAccess];
    attributes.extend(subscribed.then_some(MailboxAttribute::Subscribed));
    core.encoder.list(&ListEntry { attributes, mailbox, child_info: false, old_name: None });
}

/// The last level of a name.
fn leaf(name: &str) -> Option<&str> {
    name.rsplit(DELIMITER).next()
}

impl<'a> Plan<'a> {
    fn info(&self, name: &str) -> Option<&'a MailboxInfo> {
        self.names.get(name)?.info
    }

    /// The mailbox that has this name now. A placeholder is none.
    fn mailbox(&self, name: &str) -> Option<MailboxId> {
        self.info(name).filter(|info| !info.no_select)?.id
    }

    fn is_subscribed(&self, name: &str) -> bool {
        self.info(name).is_some_and(|info| info.subscribed)
    }

    /// The filter `subscribed` also covers a name that has just been unsubscribed.
    fn wants(&self, name: &str, events: Events) -> bool {
        let was_subscribed = self.changes.get(name).is_some_and(|change| change.subscription_changed);
        !name.is_empty() && self.scope.events(name, was_subscribed || self.is_subscribed(name)).has(events)
    }

    /// Finds the mailboxes that have moved to a free name and left theirs free. Where a name was
    /// reused, OLDNAME would be ambiguous, so such a rename counts as a deletion and a creation.
    fn add_renames(&mut self) {
        let freed =
            self.changes.iter().filter(|(name, _)| self.info(name).is_none_or(|now| now.id.is_none()));
        let old_names: BTreeMap<MailboxId, &'a str> =
            freed.filter_map(|(name, change)| Some((change.before?, *name))).collect();
        let taken = self.changes.iter().filter(|(_, change)| change.before.is_none());
        let renames: Vec<(&'a str, &'a str)> =
            taken.filter_map(|(new, _)| Some((*old_names.get(&self.mailbox(new)?)?, *new))).collect();
        // Parents come before their children.
        for (old, new) in renames {
            let moved_parent = parent(old).and_then(|parent| self.known.get(parent).copied());
            let is_implied = moved_parent.is_some() && moved_parent == parent(new) && leaf(old) == leaf(new);
            let is_own = matches!(self.own, Some(OwnChange::Rename(from, to)) if from == old && to == new);
            if is_implied || is_own {
                self.known.insert(old, new);
            } else if self.wants(old, Events::NAMES) || self.wants(new, Events::NAMES) {
                self.known.insert(old, new);
                self.renamed.insert(old, new);
                if parent(old) != parent(new) {
                    self.add_parent(old);
                    self.add_parent(new);
                }
            }
        }
    }

    fn add_mailbox(&mut self, change: &'a NameChange) {
        let name = change.name.as_str();
        let exists = self.mailbox(name).is_some();
        match self.own {
            Some(OwnChange::Create(own)) if own == name && exists => return,
            Some(OwnChange::Delete(own)) if own == name && !exists => return,
            _ => {}
        }
        if self.wants(name, Events::NAMES) {
            if exists {
                self.others.insert(name);
            } else {
                self.deleted.push(name);
            }
        }
        self.add_parent(name);
    }

    fn add_parent(&mut self, name: &'a str) {
        if let Some(parent) = parent(name).filter(|parent| self.wants(parent, Events::NAMES)) {
            self.others.insert(parent);
        }
    }

    fn add_subscription(&mut self, name: &'a str) {
        let now = self.is_subscribed(name);
        let is_own = matches!(self.own, Some(OwnChange::Subscribe(own, to)) if own == name && *to == now);
        if !is_own && self.wants(name, Events::SUBSCRIPTIONS) {
            self.others.insert(name);
        }
    }

    fn list(&self, core: &mut Core, name: &str, old_name: Option<Mailbox>) {
        let Some(mailbox) = Mailbox::new(name) else { return };
        // Only the subscription to such a name belongs to this account.
        if is_shared(name) {
            return send_no_access(core, mailbox, self.is_subscribed(name));
        }
        let has_children = self.names.get(name).is_some_and(|node| node.has_children)
            || mailbox.is_personal_root(core.naming());
        let mut attributes = Vec::new();
        if self.mailbox(name).is_none() {
            attributes.push(MailboxAttribute::NonExistent);
        }
        attributes.push(if has_children {
            MailboxAttribute::HasChildren
        } else {
            MailboxAttribute::HasNoChildren
        });
        if let Some(info) = self.info(name) {
            attributes.extend(info.subscribed.then_some(MailboxAttribute::Subscribed));
            attributes.extend(info.special_use.iter().copied().map(MailboxAttribute::Use));
        }
        core.encoder.list(&ListEntry { attributes, mailbox, child_info: false, old_name });
    }
}
