//! Notes the destinations that an expansion leaves out, for the message log.

use super::{Node, REMARKS_MAX, Via, Walk};
use crate::model::{Account, Destination};

impl Walk<'_> {
    /// Notes an undeliverable destination, unless it belongs to a list or account of another customer.
    pub(super) fn dead_end(&mut self, name: String) {
        let customer = |node: Option<Node>| self.overlay.directory.customer_of_node(node?);
        let is_own = customer(self.path.last().copied().or(self.copier)) == customer(self.start);
        if is_own && self.targets.dead_ends.len() < REMARKS_MAX {
            let via = match (self.copier, self.path.last().copied()) {
                (Some(Node::Account(id)), _) => Via::Copy(id),
                (_, Some(Node::Account(id))) => Via::Forwarding(id),
                (_, Some(Node::Alias(id))) => Via::Alias(id),
                (_, None) => return,
            };
            self.targets.dead_ends.push((via, name));
        }
    }

    /// Whether a destination of an account awaits a confirmation, which is then noted.
    pub(super) fn skips_paused(&mut self, account: &Account, to: &Destination) -> bool {
        if self.overlay.all_on || !self.overlay.directory.is_paused(account, to) {
            return false;
        }
        let directory = self.overlay.directory;
        let is_own = directory.customer_of_account(account.id)
            == self.start.and_then(|start| directory.customer_of_node(start));
        let paused = &mut self.targets.paused;
        if is_own && paused.len() < REMARKS_MAX && !paused.contains(&account.id) {
            paused.push(account.id);
        }
        true
    }
}
