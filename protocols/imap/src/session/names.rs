//! The mailbox hierarchy of an account, for LIST and LSUB.
//!
//! The tree contains every ancestor of every name, even one that is not a mailbox. Names are
//! sorted, so a parent precedes its children.

use super::request::MailboxInfo;
use crate::codec::command::Mailbox;
use crate::codec::pattern::Pattern;
use estafette_types::FolderNaming;
use std::collections::{BTreeMap, BTreeSet};

/// A node of the hierarchy.
#[derive(Debug, Default)]
pub(crate) struct Named<'a> {
    /// The mailbox of this name, or the subscription to it.
    pub(crate) info: Option<&'a MailboxInfo>,
    /// There are mailboxes below it.
    pub(crate) has_children: bool,
    /// Whether the name matches the selection options.
    pub(crate) chosen: bool,
    /// Whether a descendant matches them.
    pub(crate) chosen_below: bool,
}

#[derive(Debug)]
pub(crate) struct Names<'a> {
    nodes: BTreeMap<&'a str, Named<'a>>,
    delimiter: char,
}

/// Gives the mailboxes the names that the client sees, because a prefix changes the hierarchy.
pub(crate) fn with_client_names(mailboxes: Vec<MailboxInfo>, naming: &FolderNaming) -> Vec<MailboxInfo> {
    if naming.is_default() {
        return mailboxes;
    }
    let renamed =
        |info: MailboxInfo| Some(MailboxInfo { name: Mailbox::new(&info.name.to_client(naming))?, ..info });
    mailboxes.into_iter().filter_map(renamed).collect()
}

impl<'a> Names<'a> {
    /// Builds the tree. `choose` applies the selection options.
    pub(crate) fn new(
        mailboxes: &'a [MailboxInfo],
        delimiter: char,
        choose: impl Fn(&MailboxInfo) -> bool,
    ) -> Names<'a> {
        let mut nodes: BTreeMap<&str, Named<'_>> = BTreeMap::new();
        for info in mailboxes {
            let name = info.name.as_str();
            let chosen = choose(info);
            let node = nodes.entry(name).or_default();
            node.info = Some(info);
            node.chosen = chosen;
            for (end, _) in name.match_indices(delimiter).filter(|(end, _)| *end > 0) {
                let Some(level) = name.get(..end) else { continue };
                let above = nodes.entry(level).or_default();
                above.has_children |= info.id.is_some();
                above.chosen_below |= chosen;
            }
        }
        Names { nodes, delimiter }
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Named<'a>> {
        self.nodes.get(name)
    }

    /// The ancestors of the chosen names that match none of the patterns.
    pub(crate) fn above_unmatched(&self, patterns: &[Pattern]) -> BTreeSet<&'a str> {
        let chosen = self.nodes.iter().filter(|(_, node)| node.chosen).map(|(name, _)| *name);
        let unmatched = chosen.filter(|name| !patterns.iter().any(|one| one.matches(name)));
        unmatched
            .flat_map(|name| name.match_indices(self.delimiter).filter_map(|(end, _)| name.get(..end)))
            .collect()
    }

    /// The names that match any of the patterns, each once.
    pub(crate) fn matching<'s>(
        &'s self,
        patterns: &'s [Pattern],
    ) -> impl Iterator<Item = (&'a str, &'s Named<'a>)> + 's {
        let hit = |name: &str| patterns.iter().any(|one| one.matches(name));
        self.nodes.iter().filter(move |(name, _)| hit(name)).map(|(name, node)| (*name, node))
    }
}
