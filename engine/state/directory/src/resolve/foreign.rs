//! Finds the places at which an expansion passes from one customer to another. The sending limits
//! count those like addresses on other servers.
//!
//! Invariant: a destination counts once, however many mailboxes its own customer has put behind it.

use super::{Found, Name, Node, OutsideTarget, Overlay, Resolution, Targets, TooMany, Via, Walk};
use crate::lists::gate::Poster;
use crate::model::Destination;
use crate::store::tables::Directory;
use estafette_types::{AccountId, Address};

/// The destinations of an expansion that belong to other customers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Foreign {
    pub(super) destinations: Vec<OutsideTarget>,
    /// The point from which [`Directory::without_foreign`] repeats the expansion.
    node: Node,
    name: Name,
}

impl Foreign {
    pub(super) fn at(start: Found, destinations: Vec<OutsideTarget>) -> Option<Box<Foreign>> {
        let Found::Node(node, name) = start else { return None };
        Some(Box::new(Foreign { destinations, node, name }))
    }
}

impl Targets {
    /// The hosted addresses to which an alias or an account of another customer passes the mail. Their
    /// recipients are among the other targets.
    pub fn foreign_destinations(&self) -> &[OutsideTarget] {
        self.foreign.as_ref().map_or(&[], |foreign| &foreign.destinations)
    }
}

impl Walk<'_> {
    /// Follows a hosted `destination` of the list `via` to its vertex.
    pub(super) fn pass_on(
        &mut self,
        destination: &Destination,
        via: Via,
        node: Node,
        name: Name,
    ) -> Result<(), TooMany> {
        // Only deliveries are counted.
        if !self.overlay.by_state || !self.changes_customer(via, node) {
            return self.node(node, name);
        }
        if self.overlay.limited.contains(&via) {
            return Ok(());
        }
        if let Some(address) = self.overlay.directory.destination_address(destination) {
            let passed_by = self.last_account();
            self.foreign.push(OutsideTarget { address, via, is_bcc: self.is_copying, passed_by });
        }
        self.node(node, name)
    }

    fn changes_customer(&self, via: Via, to: Node) -> bool {
        let directory = self.overlay.directory;
        let from = match via {
            Via::Alias(id) => Node::Alias(id),
            Via::Forwarding(id) | Via::Group(id) | Via::Copy(id) => Node::Account(id),
            Via::Srs => return false,
        };
        !directory.has_one_customer() && directory.customer_of_node(from) != directory.customer_of_node(to)
    }
}

impl Directory {
    /// Whether the domain of `address` receives its mail here, for another customer than that of `account`.
    pub fn is_foreign_address(&self, account: AccountId, address: &Address) -> bool {
        let Some(domain) = self.receiving_domain(&address.domain) else { return false };
        self.customer_of_domain(domain.id) != self.customer_of_account(account)
    }

    /// Expands an address again, without the destinations that the routes in `limited` have at other
    /// customers. `poster` is the sender for which `targets` were reduced, if any. The result is empty
    /// if no recipient is left.
    pub fn without_foreign(&self, targets: Targets, limited: &[Via], poster: Option<Poster<'_>>) -> Targets {
        let Some(start) = &targets.foreign else { return targets };
        let overlay = Overlay { past_suspension: true, by_state: true, limited, ..Overlay::plain(self) };
        match self.expand_in(overlay, &|_| Found::Node(start.node, start.name.clone()), poster) {
            Resolution::Deliver(rest) => rest,
            _ => Targets { named: targets.named, ..Targets::default() },
        }
    }
}
