//! The mailboxes that the filters of NOTIFY or ESEARCH cover, and the events of each (RFC 5465 §6).
//!
//! The events of all matching filters add up. A filter with `NONE` cancels those that are no more
//! specific than itself. The cost of a lookup depends on the depth of the name, and hardly on the
//! number of filters.

use super::core::DELIMITER;
use super::share::OTHER_USERS;
use crate::codec::command::Mailbox;
use crate::codec::notify::{Events, MailboxFilter};
use estafette_types::FolderNaming;
use std::collections::BTreeMap;

/// The approximate memory of a map entry in bytes, without its name.
const ENTRY_BYTES: usize = 64;

/// The combined filters of one command.
#[derive(Debug, Default)]
pub(crate) struct Scope {
    named: BTreeMap<String, Rule>,
    /// By the name of the parent.
    children: BTreeMap<String, Rule>,
    /// By the name of the root. The empty name is the root of all mailboxes.
    subtrees: BTreeMap<String, Rule>,
    subscribed: Rule,
    personal: Rule,
    all: Events,
}

#[derive(Clone, Copy, Debug, Default)]
struct Rule {
    events: Events,
    is_excluded: bool,
}

impl Rule {
    fn add(&mut self, events: Events) {
        self.events = self.events.with(events);
        self.is_excluded |= events == Events::NONE;
    }
}

/// The parent of a name. That of a top-level name is the empty name, which has none.
pub(crate) fn parent(name: &str) -> Option<&str> {
    (!name.is_empty()).then(|| name.rsplit_once(DELIMITER).map_or("", |(parent, _)| parent))
}

/// The canonical form of a name, without a trailing delimiter.
pub(crate) fn canonical(name: &Mailbox) -> String {
    name.normalized().as_str().trim_end_matches(DELIMITER).to_owned()
}

/// Whether a name is that of another user's mailbox: `Other Users/ADDRESS/…`.
pub(crate) fn is_shared(name: &str) -> bool {
    let mut levels = name.split(DELIMITER);
    levels.next() == Some(OTHER_USERS) && levels.next().is_some_and(|address| address.contains('@'))
}

impl Scope {
    pub(crate) fn new(
        groups: impl IntoIterator<Item = (MailboxFilter, Events)>,
        naming: &FolderNaming,
    ) -> Scope {
        let mut scope = Scope::default();
        for (filter, events) in groups {
            let add = |rules: &mut BTreeMap<String, Rule>, names: &[Mailbox]| {
                names.iter().for_each(|name| rules.entry(canonical(name)).or_default().add(events));
            };
            let has_root = |names: &[Mailbox]| names.iter().any(|name| name.is_personal_root(naming));
            match filter {
                MailboxFilter::Personal => scope.personal.add(events),
                MailboxFilter::Subscribed => scope.subscribed.add(events),
                MailboxFilter::Subtree(names) => {
                    add(&mut scope.subtrees, &names);
                    if has_root(&names) {
                        scope.personal.add(events);
                    }
                }
                MailboxFilter::Mailboxes(names) => add(&mut scope.named, &names),
                MailboxFilter::SubtreeOne(names) => {
                    add(&mut scope.named, &names);
                    add(&mut scope.children, &names);
                    if has_root(&names) {
                        scope.children.entry(String::new()).or_default().add(events);
                    }
                }
            }
            scope.all = scope.all.with(events);
        }
        scope
    }

    /// The events that any filter has.
    pub(crate) fn all_events(&self) -> Events {
        self.all
    }

    /// Whether any filter can match a mailbox of another user.
    pub(crate) fn may_cover_shared(&self) -> bool {
        let mut names = self.named.keys().chain(self.subtrees.keys());
        self.subscribed.events != Events::NONE
            || names.any(|name| name.is_empty() || name.starts_with(OTHER_USERS))
    }

    /// The events of one mailbox.
    pub(crate) fn events(&self, name: &str, subscribed: bool) -> Events {
        let roots = std::iter::successors(Some(name), |&name| parent(name));
        let rules = [self.named.get(name), parent(name).and_then(|parent| self.children.get(parent))]
            .into_iter()
            .chain(roots.map(|root| self.subtrees.get(root)))
            .chain([subscribed.then_some(&self.subscribed), (!is_shared(name)).then_some(&self.personal)]);
        let rules = rules.flatten().take_while(|rule| !rule.is_excluded);
        rules.fold(Events::NONE, |events, rule| events.with(rule.events))
    }

    /// The approximate memory of the names in bytes.
    pub(crate) fn bytes(&self) -> usize {
        let names = self.named.keys().chain(self.children.keys()).chain(self.subtrees.keys());
        names.map(|name| name.len() + ENTRY_BYTES).sum()
    }
}
