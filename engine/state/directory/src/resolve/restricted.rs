//! Expands an address again for one sender, if it leads through a list that not everybody may write to.
//!
//! Invariants:
//! - An expansion that meets no such list costs nothing more.
//! - Every list on the way judges the original sender, whoever has passed the message on. A list that
//!   refuses is a dead end, so a forwarding account keeps the message.

use super::{Found, Name, Node, Resolution, Targets, Walk};
use crate::lists::Writers;
use crate::lists::gate::Poster;
use crate::store::tables::Directory;
use estafette_types::{Address, LocalPart};

/// The point from which [`Directory::for_poster`] repeats an expansion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Restricted {
    node: Node,
    name: Name,
}

impl Restricted {
    pub(super) fn at(found: Found) -> Option<Box<Restricted>> {
        let Found::Node(node, name) = found else { return None };
        Some(Box::new(Restricted { node, name }))
    }
}

impl Walk<'_> {
    /// Whether the expansion enters a list. Without a sender it does, and notes the restriction.
    pub(super) fn admits(&mut self, list: Node, writers: Writers) -> bool {
        if writers == Writers::Anyone {
            return true;
        }
        self.is_restricted = true;
        let admits = self.gate.as_mut().is_none_or(|gate| gate.admits(list, writers));
        if !admits {
            self.dead_end(self.overlay.name(list));
        }
        admits
    }
}

impl Directory {
    /// Reduces a resolution to the recipients that `poster` may reach. Returns [`Resolution::Bounce`] if
    /// none is left, except that the administrator takes the mail of a default address.
    pub fn for_poster(&self, resolution: Resolution, poster: Poster<'_>) -> Resolution {
        let Resolution::Deliver(Targets { restricted: Some(start), .. }) = &resolution else {
            return resolution;
        };
        self.expand_restricted(start, poster).unwrap_or_else(|| {
            let address = self.address_at(start);
            let fallback = address.and_then(|address| self.last_resort(&address, &Resolution::Unknown));
            fallback.map_or(Resolution::Bounce, Resolution::Deliver)
        })
    }

    /// Returns `None` if the sender reaches nobody.
    pub(super) fn expand_restricted(&self, start: &Restricted, poster: Poster<'_>) -> Option<Resolution> {
        let found = self.expand_for(&|_| Found::Node(start.node, start.name.clone()), true, Some(poster));
        matches!(found, Resolution::Deliver(_) | Resolution::Suspended).then_some(found)
    }

    /// The address that was resolved, without its detail; `None` for the catch-all.
    fn address_at(&self, start: &Restricted) -> Option<Address> {
        let local = LocalPart::parse_foreign(start.name.local.as_deref()?).ok()?;
        Some(Address { local, domain: self.domain(self.domain_of_list(start.node)?)?.name.clone() })
    }
}
