//! Estimates the cost of an expansion before it is made, so that a large one can leave its thread.

use super::{Found, Node, Overlay};
use crate::store::tables::Directory;
use estafette_types::Address;

/// The most destinations of an expansion that is not wide.
const NARROW_DESTINATIONS_MAX: usize = 64;

impl Directory {
    /// Whether mail to `address` may pass through more than a few dozen destinations. The answer itself
    /// takes no more steps than that. It errs towards true, for instance if two accounts copy each other.
    pub fn expands_widely(&self, address: &Address) -> bool {
        let overlay = Overlay::saving(self);
        let Found::Node(start, _) = overlay.find(address) else { return false };
        let mut left = NARROW_DESTINATIONS_MAX;
        overlay.visit(start, &mut left).is_none()
    }
}

impl Overlay<'_> {
    /// Subtracts the destinations behind `node` from `left`; `None` if there are more.
    fn visit(&self, node: Node, left: &mut usize) -> Option<()> {
        let mut follow = |destination| {
            *left = left.checked_sub(1)?;
            match self.locate(destination) {
                Found::Node(next, _) => self.visit(next, left),
                _ => Some(()),
            }
        };
        match node {
            Node::Account(id) => {
                let Some(account) = self.account(id) else { return Some(()) };
                let copies = self.directory.user_rules(id).into_iter().flat_map(|rules| rules.bcc.values());
                account.passes_to().map(|(to, _)| to).chain(copies.flatten()).try_for_each(follow)
            }
            Node::Alias(id) => {
                let Some(alias) = self.alias(id) else { return Some(()) };
                if alias.options.everyone {
                    return None;
                }
                alias.destinations.iter().try_for_each(&mut follow)?;
                match self.holder(alias.domain, &alias.local.folded()).account {
                    Some(namesake) => self.visit(Node::Account(namesake), left),
                    None => Some(()),
                }
            }
        }
    }
}
