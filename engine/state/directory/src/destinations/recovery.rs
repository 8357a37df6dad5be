//! Binds a hosted recovery address to the accounts that received its confirmation.
//!
//! Invariant: the address is in force only while it leads to the same accounts. A successor, a later
//! holder and a catch-all therefore never get a reset link.

use crate::resolve::{Node, Overlay};
use crate::store::tables::Directory;
use estafette_types::{AccountId, Address};

impl Directory {
    /// The address that receives an account's reset links; `None` if there is none, or it has lapsed.
    /// Within the customer, it follows an account that has given the confirmed address up.
    pub fn recovery_address(&self, id: AccountId) -> Option<Address> {
        let all = self.credentials(id)?;
        let confirmed = all.recovery_address.as_ref()?;
        if self.recovery_holders(confirmed) == all.recovery_holders {
            return Some(confirmed.clone());
        }
        let [Node::Account(holder)] = all.recovery_holders.as_slice() else { return None };
        let present = self.primary_address(self.account(*holder)?)?;
        let is_colleague = self.customer_of_account(*holder) == self.customer_of_account(id);
        (is_colleague && self.recovery_holders(&present) == all.recovery_holders).then_some(present)
    }

    /// The account or alias that takes an address, and the accounts that such an alias lists. An unproven
    /// domain has none: by claiming a name, a customer could otherwise end everybody's addresses there.
    pub(crate) fn recovery_holders(&self, address: &Address) -> Vec<Node> {
        if self.domain_named(&address.domain).is_some_and(|domain| self.counts_as_outside(domain)) {
            return Vec::new();
        }
        let overlay = Overlay::saving(self);
        let Some(node) = overlay.node_at(address) else { return Vec::new() };
        let listed = overlay.listed_accounts(node).into_iter().flatten().map(Node::Account);
        let mut holders: Vec<Node> = listed.chain([node]).collect();
        holders.sort_unstable();
        holders.dedup();
        holders
    }
}
