//! "Send as" grants: the addresses that an account may use as its sender besides its own.
//!
//! Invariants:
//! - A grant is bound to the owner that its domain had when it was made, which is a hosted domain's
//!   ID or nobody here. If the name is later given to another customer, the grant lapses, but not
//!   while that customer's domain is unproven.
//! - A grant for the address of an account or alias lapses with it, and never passes to a later
//!   holder. Within one customer it follows a rename or a move.

use crate::destinations::Binding;
use crate::resolve::Node;
use crate::store::indexes::Referrer;
use crate::store::references::{IdMap, required};
use crate::store::tables::Directory;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, AddressError, Domain, DomainId, LocalPart};
use std::collections::BTreeMap;
use std::fmt;

/// The most grants of one account.
pub(crate) const GRANTS_MAX: usize = 1_000;

/// The sender addresses that a grant covers.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
#[cbor(flat)]
pub enum SenderPattern {
    /// `user@domain`: one address. In a hosted domain, this includes its subaddresses.
    #[n(0)] Address(#[n(0)] Address),
    /// `@domain`: every address of a domain, but not of its subdomains.
    #[n(1)] Domain(#[n(0)] Domain),
    /// `*`: every address, as a gateway or a mailing list manager needs.
    #[n(2)] Any,
}

impl SenderPattern {
    /// Parses `user@domain`, `@domain` or `*`.
    ///
    /// # Errors
    /// Fails if the address or the domain is invalid.
    pub fn parse(text: &str) -> Result<SenderPattern, AddressError> {
        if text == "*" {
            return Ok(SenderPattern::Any);
        }
        // Nobody who writes `*@domain` means the one address whose local part is a star.
        match text.strip_prefix('@').or_else(|| text.strip_prefix("*@")) {
            Some(domain) => Domain::parse(domain).map(SenderPattern::Domain),
            None => Address::parse(text).map(SenderPattern::Address),
        }
    }

    /// The domain of the matching addresses; `None` if any address matches.
    pub fn domain(&self) -> Option<&Domain> {
        match self {
            SenderPattern::Address(address) => Some(&address.domain),
            SenderPattern::Domain(domain) => Some(domain),
            SenderPattern::Any => None,
        }
    }

    /// The pattern with a lower-case local part, and with `domain` if that is given.
    pub(crate) fn folded(&self, domain: Option<&Domain>) -> SenderPattern {
        match self {
            SenderPattern::Address(address) => SenderPattern::Address(Address {
                local: LocalPart::parse_foreign(&address.local.folded())
                    .unwrap_or_else(|_| address.local.clone()),
                domain: domain.unwrap_or(&address.domain).clone(),
            }),
            SenderPattern::Domain(own) => SenderPattern::Domain(domain.unwrap_or(own).clone()),
            SenderPattern::Any => SenderPattern::Any,
        }
    }
}

impl fmt::Display for SenderPattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            SenderPattern::Address(address) => address.fmt(f),
            SenderPattern::Domain(domain) => write!(f, "@{domain}"),
            SenderPattern::Any => f.write_str("*"),
        }
    }
}

/// The objects that a pattern named when it was granted.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Grant {
    #[n(0)] pub(crate) domain: Option<DomainId>,
    /// The holder of a single address.
    #[n(1)] pub(crate) binding: Option<Binding>,
}

impl Grant {
    /// The account whose address is granted.
    pub(crate) fn account(&self) -> Option<AccountId> {
        if let Node::Account(id) = self.binding.as_ref()?.target { Some(id) } else { None }
    }
}

/// The grants of an account, by their canonical patterns.
pub(crate) type Grants = BTreeMap<SenderPattern, Grant>;

/// A grant that is bound to a hosted domain or an account ends with it.
pub(crate) fn translate_grants(grants: &mut Grants, ids: &dyn IdMap) -> bool {
    grants.retain(|_, grant| required(&mut grant.domain, ids) && required(&mut grant.binding, ids));
    !grants.is_empty()
}

impl Directory {
    /// Whether an account may use an address in MAIL FROM and in From: it owns the address (see
    /// [`Directory::owners`]), has a grant for it, or has the right `p` on the whole mailbox of its owner,
    /// or is a member of its alias or group, which allows that. No grant covers a suspended domain, and
    /// an [unproven](Directory::is_unproven) one is covered only by an operator's grant of all addresses,
    /// or by one that an account of another customer got while the domain was outside.
    pub fn may_send_as(&self, account: AccountId, address: &Address) -> bool {
        if self.domain_named(&address.domain).is_some_and(|domain| self.is_unproven(domain)) {
            let Some(grants) = self.send_as.get(&account) else { return false };
            let named = [
                SenderPattern::Domain(address.domain.clone()),
                SenderPattern::Address(address.clone()).folded(None),
            ];
            let is_kept = |pattern: &SenderPattern| {
                grants.get(pattern).is_some_and(|grant| self.outlasts_claim(account, pattern, grant))
            };
            return grants.contains_key(&SenderPattern::Any) || named.iter().any(is_kept);
        }
        self.is_granted(account, address)
            || self.owns(account, address)
            || self.posts_as(account, address)
            || self.sends_as_member(account, address)
    }

    /// The aliases that name an account as a destination and that it owns, oldest first. An alias
    /// that reaches the account only through another one is not listed.
    pub fn own_aliases(&self, account: AccountId) -> impl Iterator<Item = Address> {
        self.referrers.get(&account).into_iter().flatten().filter_map(move |referrer| {
            let Referrer::Alias(id) = referrer else { return None };
            let alias = self.alias(*id)?;
            let domain = self.domain(alias.domain)?.name.clone();
            let address = Address { local: alias.local.clone(), domain };
            self.owns(account, &address).then_some(address)
        })
    }

    /// The grants of an account, each with whether it is in force. A grant has lapsed if its domain,
    /// or the holder of its address, has since been created, deleted or replaced.
    pub fn send_as_grants(&self, account: AccountId) -> impl Iterator<Item = (SenderPattern, bool)> {
        let grants = self.send_as.get(&account).into_iter().flatten();
        grants.map(move |(pattern, grant)| match self.in_force(account, pattern, grant) {
            Some(now) => (now, true),
            None => (pattern.clone(), self.outlasts_claim(account, pattern, grant)),
        })
    }

    /// Whether a grant for an outside domain still applies, because a stranger has only claimed its name.
    /// [`Directory::in_force`] must not count it, or the next change would bind it to that domain.
    fn outlasts_claim(&self, account: AccountId, pattern: &SenderPattern, grant: &Grant) -> bool {
        grant.domain.is_none()
            && pattern.domain().is_some_and(|name| self.is_claimed_by_stranger(account, name))
    }

    /// Binds a pattern to the objects that it names now.
    pub(crate) fn grant_for(&self, pattern: &SenderPattern) -> Grant {
        let binding =
            if let SenderPattern::Address(address) = pattern { self.binding(address) } else { None };
        Grant { domain: self.hosted_domain_of(pattern), binding }
    }

    /// The canonical pattern that a grant of `account` covers now; `None` if it has lapsed.
    pub(crate) fn in_force(
        &self,
        account: AccountId,
        pattern: &SenderPattern,
        grant: &Grant,
    ) -> Option<SenderPattern> {
        let Some(binding) = &grant.binding else {
            // A free address may later become a shared alias, but not the address of a person.
            let now = self.grant_for(pattern);
            let is_shared =
                |held: Binding| matches!(held.target, Node::Alias(id) if self.disposable(id).is_none());
            return (now.domain == grant.domain && now.binding.is_none_or(is_shared))
                .then(|| pattern.clone());
        };
        let address = self.bound_address(binding)?;
        let is_held = self.binding(&address).is_some_and(|held| held.target == binding.target);
        let present = SenderPattern::Address(address).folded(None);
        let customer = self.customer_of_node(binding.target);
        let follows = customer == self.customer_of_account(account)
            && customer == self.customer_of_domain(grant.domain?);
        (is_held && (follows || present == *pattern)).then_some(present)
    }

    /// The hosted domain that a pattern names, directly or by a domain alias.
    pub(crate) fn hosted_domain_of(&self, pattern: &SenderPattern) -> Option<DomainId> {
        self.names.get(pattern.domain()?).copied()
    }

    /// The form in which a pattern is stored: in lower case, and with a domain alias resolved.
    pub(crate) fn canonical_pattern(&self, pattern: &SenderPattern) -> SenderPattern {
        let hosted = self.hosted_domain_of(pattern).and_then(|id| self.domain(id));
        pattern.folded(hosted.map(|domain| &domain.name))
    }

    /// The pattern of a grant from a backup, under the name that its domain has now.
    pub(crate) fn renamed_pattern(&self, pattern: &SenderPattern, domain: Option<DomainId>) -> SenderPattern {
        pattern.folded(domain.and_then(|id| self.domain(id)).map(|domain| &domain.name))
    }

    fn is_granted(&self, account: AccountId, address: &Address) -> bool {
        let Some(grants) = self.send_as.get(&account) else { return false };
        let hosted = self.domain_named(&address.domain);
        if hosted.is_some_and(|domain| self.is_suspended(domain.id)) {
            return false;
        }
        let patterns = [
            Some(SenderPattern::Domain(address.domain.clone())),
            Some(SenderPattern::Address(address.clone())),
            hosted.and_then(|_| self.without_detail(address)).map(SenderPattern::Address),
        ];
        let patterns: Vec<_> =
            patterns.iter().flatten().map(|pattern| self.canonical_pattern(pattern)).collect();
        let holder = self.binding(address).map(|held| held.target);
        let covers = |(pattern, grant): (&SenderPattern, &Grant)| {
            let is_bound = grant.binding.as_ref().is_some_and(|bound| Some(bound.target) == holder);
            (is_bound || patterns.contains(pattern))
                && self.in_force(account, pattern, grant).is_some_and(|now| patterns.contains(&now))
        };
        grants.contains_key(&SenderPattern::Any) || grants.iter().any(covers)
    }

    /// The base of a subaddress. `None` if an account or alias has exactly this address.
    fn without_detail(&self, address: &Address) -> Option<Address> {
        let (user, _) = address.local.as_str().split_once(self.settings.detail_separator?)?;
        let is_taken = self.account_at(address).is_some() || self.alias_at(address).is_some();
        let local = LocalPart::parse_foreign(user).ok().filter(|_| !is_taken)?;
        Some(Address { local, domain: address.domain.clone() })
    }
}
