//! Finds the vertex that a stored destination leads to, and the last resort of the default addresses.
//!
//! Invariant: a bound destination reaches its own target or nobody, but never a catch-all.

use super::{Found, MailboxTarget, Name, Node, Overlay, Resolution, Targets, Via};
use crate::model::{Destination, is_default_name};
use crate::refusal::Refusal;
use crate::store::tables::Directory;
use estafette_types::{Address, DomainId};

impl Overlay<'_> {
    pub(super) fn locate(&self, to: &Destination) -> Found {
        let binding = match to {
            Destination::Account(id) | Destination::Successor(id, _) => {
                let domain = self.account(*id).and_then(|account| account.domain);
                if let Some(domain) = domain.filter(|domain| self.is_preparing(*domain)) {
                    return self.in_preparing(domain);
                }
                return Found::Node(Node::Account(*id), Name::default());
            }
            Destination::Address(address) => return self.find(address),
            Destination::ForeignSuccessor(address, _) => return self.find(address),
            Destination::Bound(binding) => binding,
        };
        fail::fail_point!("planted::destination-by-name", |_| self.find(&binding.address));
        if self.alias.is_some_and(|alias| binding.target == Node::Alias(alias.id)) {
            return Found::Node(binding.target, Name::default());
        }
        let Some((local, domain)) = self.directory.bound_name(binding) else { return Found::Nobody };
        if self.is_preparing(domain.id) {
            return self.in_preparing(domain.id);
        }
        let waits = self.is_suspended(domain.id) || self.directory.changing.contains(&domain.id);
        if waits && !self.all_on {
            return Found::Suspended;
        }
        self.held(domain, &local.folded(), binding.detail.as_deref())
    }

    /// Where a bound destination in a preparing domain leads. No server has a provisional name, so the
    /// destination is dead while the domain has one. A forward then leaves the mail with its account.
    fn in_preparing(&self, id: DomainId) -> Found {
        let is_provisional = self.directory.domain(id).is_some_and(|domain| domain.has_provisional_name());
        if is_provisional { Found::Nobody } else { Found::NotLocal }
    }

    /// Whether a destination of the list `via` is an address in the claim of another customer. A check
    /// before saving must not follow it. The claimant could otherwise make up a loop that refuses the
    /// list, or learn from such a refusal where the list leads.
    pub(super) fn names_strangers_claim(&self, to: &Destination, via: Via) -> bool {
        let address: &Address = match to {
            Destination::Address(address) => address,
            Destination::ForeignSuccessor(address, _) => address,
            _ => return false,
        };
        let directory = self.directory;
        let Some(claim) = self.domain_named(&address.domain).filter(|id| directory.is_claim_id(*id)) else {
            return false;
        };
        let home = match via {
            Via::Alias(id) => self.alias(id).map(|alias| alias.domain),
            Via::Forwarding(id) | Via::Group(id) | Via::Copy(id) => {
                self.account(id).and_then(|account| account.domain)
            }
            Via::Srs => None,
        };
        home.and_then(|id| directory.customer_of_domain(id)) != directory.customer_of_domain(claim)
    }

    /// The account or alias that takes the mail of an address.
    pub(crate) fn node_at(&self, address: &Address) -> Option<Node> {
        if let Found::Node(node, _) = self.find(address) { Some(node) } else { None }
    }

    /// Whether a destination itself refuses all mail. The lists behind it are not examined.
    pub(crate) fn is_dead(&self, to: &Destination) -> bool {
        match self.locate(to) {
            Found::Nobody => !self.directory.may_exist_elsewhere(to),
            Found::Disabled => true,
            Found::NotLocal | Found::OldServer | Found::Suspended => false,
            Found::Node(Node::Alias(id), _) => self.alias(id).is_none_or(|alias| alias.options.bounce),
            Found::Node(Node::Account(id), _) => self
                .account(id)
                .is_none_or(|account| !account.keeps() && account.passes_to().next().is_none()),
        }
    }

    /// Describes a loop without the names that it has at other customers.
    pub(crate) fn loop_refusal(&self, path: Vec<Node>) -> Refusal {
        let customer = |node: &Node| {
            self.directory.customer_of_domain(match *node {
                Node::Account(id) => self.account(id)?.domain?,
                Node::Alias(id) => self.alias(id)?.domain,
            })
        };
        let own = path.first().and_then(customer);
        let name = |node: Node| if customer(&node) == own { self.name(node) } else { "…".to_owned() };
        let mut path: Vec<String> = path.into_iter().map(name).collect();
        path.dedup_by(|next, previous| next == previous && next == "…");
        Refusal::AliasLoop { path }
    }
}

impl Directory {
    /// The administrator's mailbox, if it takes mail that `resolution` refuses: all such mail to
    /// `postmaster`, and mail to another default address whose destinations are gone.
    pub(super) fn last_resort(&self, address: &Address, resolution: &Resolution) -> Option<Targets> {
        let applies = match resolution {
            Resolution::Deliver(_) | Resolution::NotLocal | Resolution::OldServer => false,
            Resolution::Suspended if !self.changing.is_empty() => false,
            Resolution::Unknown => is_default_name(&address.local),
            _ => address.local.as_str().eq_ignore_ascii_case("postmaster"),
        };
        if !applies {
            return None;
        }
        fail::fail_point!("planted::postmaster-without-fallback", |_| None);
        let account = self.domain_named(&address.domain)?.administrator;
        let mailbox =
            MailboxTarget { account, shard: self.account(account)?.shard?, detail: None, is_bcc: false };
        Some(Targets { mailboxes: vec![mailbox], is_last_resort: true, ..Targets::default() })
    }
}
