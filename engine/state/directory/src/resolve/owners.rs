//! Finds the accounts that may use an address as their sender.

use super::{Found, Name, Node, Overlay, Walk};
use crate::model::HostedDomain;
use crate::store::tables::Directory;
use estafette_types::{AccountId, Address};

impl Directory {
    /// Whether an account may use an address as its sender; see [`Directory::owners`].
    pub fn owns(&self, account: AccountId, address: &Address) -> bool {
        self.owners(address).contains(&account)
    }

    /// The accounts that may use an address as their sender. It must be an enabled address of the
    /// account, possibly with a domain alias or a detail, or an alias that expands to that account
    /// alone without leaving its customer.
    pub fn owners(&self, address: &Address) -> Vec<AccountId> {
        let overlay = Overlay::plain(self);
        let Some(domain) = overlay.domain_named(&address.domain).and_then(|id| overlay.domain(id)) else {
            return Vec::new();
        };
        // A catch-all does not allow sending as any address.
        let without = HostedDomain { catch_all: None, ..domain.clone() };
        let overlay = Overlay { domain: Some(&without), ..overlay };
        match overlay.find(address) {
            Found::Node(Node::Account(id), _) => vec![id],
            Found::Node(node, _) => {
                fail::fail_point!("planted::send-as-foreign-alias", |_| {
                    overlay.listed_accounts(node).unwrap_or_default()
                });
                let mut walk = Walk::new(&overlay);
                walk.stop_at_accounts = true;
                walk.within = self.customer_of_domain(domain.id);
                let walked = walk.node(node, Name::default());
                let sole = walk.targets.sole().filter(|_| walked.is_ok());
                // An alias with local delivery shares its address with an account.
                overlay.holders(domain.id, address).chain(sole).collect()
            }
            _ => Vec::new(),
        }
    }
}
