//! The people behind an address, as opposed to the places to which they send their mail.

use super::{Found, Overlay, Walk};
use crate::lists::gate::{Gate, Poster};
use crate::store::tables::Directory;
use estafette_types::{AccountId, Address};

impl Directory {
    /// The accounts and the external addresses that an address stands for, through aliases and groups but
    /// not through forwards, Bcc lists or a catch-all. Only accounts of the address's customer count.
    /// `None` if no account or alias has the address, or if the expansion exceeds a limit.
    pub fn members(&self, address: &Address) -> Option<(Vec<AccountId>, Vec<Address>)> {
        self.members_for(address, None)
    }

    /// Like [`Directory::members`], without those behind a list that `poster` may not write to.
    pub fn members_for(
        &self,
        address: &Address,
        poster: Option<Poster<'_>>,
    ) -> Option<(Vec<AccountId>, Vec<Address>)> {
        let overlay = Overlay::plain(self);
        let domain = overlay.domain_named(&address.domain)?;
        let Found::Node(node, name) = overlay.find(address) else { return None };
        name.local.as_ref()?;
        let within = self.customer_of_domain(domain);
        let gate = poster.map(|poster| Gate::new(self, poster));
        let mut walk = Walk { without_forwards: true, within, gate, ..Walk::new(&overlay) };
        walk.node(node, name).ok()?;
        let accounts = walk.targets.mailboxes.iter().map(|target| target.account).collect();
        Some((accounts, walk.targets.outside.into_iter().map(|target| target.address).collect()))
    }
}
