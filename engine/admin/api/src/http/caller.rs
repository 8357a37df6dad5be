//! The rules for what a caller may see.
//!
//! The control socket and operators see everything, domain administrators their domains and
//! subdomains, resellers those of their customers, delegates what their rights cover, and owners their
//! own account. Support sees as an operator does on the routes that are open to it. Only these two learn
//! whether a name exists: all others get 403 where an operator would get 404.

use super::authentication::Credential;
use estafette_directory::{
    Account, AccountInfo, Actor, Alias, Change, Customer, CustomerRefusal, Destination, Directory,
    HostedDomain, Origin, Permission, Plan, PlanId, Refusal, Right, Role,
};
use estafette_node::admission::Claimant;
use estafette_record::{Decode, Encode};
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId, Username};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The authenticated author of a request, and its origin.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Caller {
    #[n(0)] pub(crate) actor: Actor,
    #[n(1)] pub(crate) origin: Origin,
    #[n(2)] pub(crate) credential: Credential,
    /// Whether a support account calls a route that is open to it. It then sees all customers.
    #[n(3)] pub(crate) inspects: bool,
}

/// Finds an account by its username or an address, whoever asks.
pub(crate) fn find_account<'a>(directory: &'a Directory, name: &str) -> Option<&'a Arc<Account>> {
    if name.contains('@') {
        Address::parse(name).ok().and_then(|address| directory.account_at(&address))
    } else {
        Username::parse(name).ok().and_then(|username| directory.account_named(&username))
    }
}

impl Caller {
    /// The caller's own account.
    pub(crate) fn own(self) -> Option<AccountId> {
        match self.actor {
            Actor::Account(id) => Some(id),
            Actor::System | Actor::Console => None,
        }
    }

    /// The share in which the caller's requests run. An operator does not wait for any customer.
    pub(crate) fn claimant(self, directory: &Directory) -> Claimant {
        match self.own() {
            Some(id) if !self.is_operator(directory) => Claimant::account(directory, id),
            _ => Claimant::UNRESTRICTED,
        }
    }

    fn role(self, directory: &Directory) -> Role {
        match self.actor {
            Actor::System | Actor::Console => Role::Operator,
            Actor::Account(id) => directory.account(id).map_or(Role::Owner, |account| account.role),
        }
    }

    /// Whether the caller sees the whole server: it is an operator, or it [inspects](Caller::inspects).
    pub(crate) fn is_operator(self, directory: &Directory) -> bool {
        self.inspects || (self.role(directory) == Role::Operator && self.credential.reaches_all())
    }

    /// Whether the caller is the control socket, or an operator with a session or the password. An API
    /// token never is, because it passes on what others have asked for, such as the order of a buyer.
    pub(crate) fn is_operator_in_person(self, directory: &Directory) -> bool {
        let is_personal = match self.credential {
            Credential::Console | Credential::Password | Credential::Session { .. } => true,
            Credential::AppPassword | Credential::Token { .. } => false,
        };
        is_personal && self.role(directory) == Role::Operator
    }

    /// The caller's account, if it is a reseller whose credential reaches all its customers.
    pub(crate) fn reseller(self, directory: &Directory) -> Option<AccountId> {
        self.own().filter(|_| self.role(directory) == Role::Reseller && self.credential.reaches_all())
    }

    /// Requires somebody who creates customers: an operator or a reseller.
    pub(crate) fn require_seller(self, directory: &Directory) -> Result<(), Refusal> {
        if self.reseller(directory).is_some() { Ok(()) } else { self.require_operator(directory) }
    }

    /// The account whose rights limit what the caller sees in domains; `None` if there is no limit.
    fn limited(self) -> Option<AccountId> {
        self.own().filter(|_| !self.inspects)
    }

    pub(crate) fn require_operator(self, directory: &Directory) -> Result<(), Refusal> {
        if self.is_operator(directory) { Ok(()) } else { Err(Refusal::NotAllowed) }
    }

    pub(crate) fn require_console(self) -> Result<(), Refusal> {
        if self.actor == Actor::Console { Ok(()) } else { Err(Refusal::NotAllowed) }
    }

    /// Requires an operator or the administrator of some domain.
    pub(crate) fn require_administrator(self, directory: &Directory) -> Result<(), Refusal> {
        if self.limited().is_none_or(|id| directory.is_administrator(id)) {
            Ok(())
        } else {
            Err(Refusal::NotAllowed)
        }
    }

    /// Requires an operator, or an administrator or delegate of some domain.
    pub(crate) fn require_staff(self, directory: &Directory) -> Result<(), Refusal> {
        if self.limited().is_none_or(|id| directory.is_staff(id)) { Ok(()) } else { Err(Refusal::NotAllowed) }
    }

    /// Requires a right in some domain.
    pub(crate) fn require_right(self, directory: &Directory, right: Right) -> Result<(), Refusal> {
        let domains = self.domains_with(directory, Some(right));
        if domains.is_none_or(|domains| !domains.is_empty()) { Ok(()) } else { Err(Refusal::NotAllowed) }
    }

    pub(crate) fn administers(self, directory: &Directory, domain: DomainId) -> bool {
        self.limited()
            .is_none_or(|id| directory.administers(id, domain) && self.credential.reaches(directory, domain))
    }

    /// Whether the caller administers a domain, or is a delegate there with this right.
    pub(crate) fn has_right(self, directory: &Directory, domain: DomainId, right: Right) -> bool {
        self.limited().is_none_or(|id| {
            directory.has_right(id, domain, right) && self.credential.reaches(directory, domain)
        })
    }

    /// The domains in which the caller has this right, or any right. `None` stands for all domains.
    pub(crate) fn domains_with(
        self,
        directory: &Directory,
        right: Option<Right>,
    ) -> Option<BTreeSet<DomainId>> {
        let id = self.own().filter(|_| !self.is_operator(directory))?;
        let mut domains = match self.role(directory) {
            Role::Operator => directory.all_domains().map(|domain| domain.id).collect(),
            Role::Reseller | Role::Support | Role::DomainAdministrator | Role::Owner => {
                directory.domains_with(id, right)
            }
        };
        domains.retain(|domain| self.credential.reaches(directory, *domain));
        Some(domains)
    }

    /// Checks that the caller has a permission, if the account is the caller's own or its team.
    pub(crate) fn permit(
        self,
        directory: &Directory,
        account: AccountId,
        permission: Permission,
    ) -> Result<(), Refusal> {
        let is_only_member = || self.acts_for(directory, account) && !self.manages(directory, account);
        match self.own() {
            Some(own) if own == account || is_only_member() => directory.permit(own, permission),
            _ => Ok(()),
        }
    }

    /// Checks the permission for a change before expensive work such as password hashing. The
    /// directory checks it again when the change is applied.
    pub(crate) fn require_permission(self, directory: &Directory, change: &Change) -> Result<(), Refusal> {
        match self.actor {
            Actor::System | Actor::Console => Ok(()),
            Actor::Account(id) => directory.allowed(id, change),
        }
    }

    fn require_open(self, directory: &Directory, account: &Account, right: Right) -> Result<(), Refusal> {
        let Some(id) = self.own() else { return Ok(()) };
        if self.inspects {
            let is_open = id == account.id || !account.role.is_provider();
            return if is_open { Ok(()) } else { Err(Refusal::NotAllowed) };
        }
        // A token for one domain must not lead to an account with power elsewhere.
        let reaches = |domain| self.credential.reaches(directory, domain);
        let is_within = || {
            !account.role.is_provider()
                && account.domain.is_some_and(reaches)
                && directory.domains_with(account.id, None).into_iter().all(reaches)
        };
        if id != account.id && !self.credential.reaches_all() && !is_within() {
            return Err(Refusal::NotAllowed);
        }
        directory.opens(id, account, right)
    }

    /// Whether the caller may use a right on an account; see [`Directory::opens`].
    pub(crate) fn opens(self, directory: &Directory, account: &Account, right: Right) -> bool {
        self.require_open(directory, account, right).is_ok()
    }

    /// Whether the caller may see and end the sessions and login blocks of an account.
    pub(crate) fn manages(self, directory: &Directory, id: AccountId) -> bool {
        (self.is_operator(directory) && !self.inspects)
            || directory.account(id).is_some_and(|account| self.opens(directory, account, Right::Accounts))
    }

    /// Finds an account that the caller [manages](Caller::manages) by its username or an address.
    pub(crate) fn managed_account(self, directory: &Directory, name: &str) -> Result<AccountId, Refusal> {
        Ok(self.account(directory, name)?.id)
    }

    /// Removes from the entry of a list where a closed account passes its mail on to.
    pub(crate) fn redact(self, directory: &Directory, info: &mut AccountInfo) {
        if !self.manages(directory, AccountId(info.id)) {
            info.forward_to = Vec::new();
            info.members = Vec::new();
            info.team_members = Vec::new();
            info.paused_forwards = None;
            info.addresses.iter_mut().for_each(|address| address.bcc.clear());
        }
    }

    /// The caller's username, or `console`, for the log.
    pub(crate) fn name(self, directory: &Directory) -> String {
        let account = self.own().and_then(|id| directory.account(id));
        account.map_or_else(|| "console".to_owned(), |account| account.username.to_string())
    }

    /// Chooses the error for a name that is unknown or invisible to the caller.
    fn absent(self, directory: &Directory, unknown: Refusal) -> Refusal {
        if self.is_operator(directory) { unknown } else { Refusal::NotAllowed }
    }

    /// Parses a destination. A token for one domain knows only the usernames in that domain.
    pub(crate) fn destination(self, directory: &Directory, text: &str) -> Result<Destination, Refusal> {
        let is_reached = |id| {
            let domain = directory.account(id).and_then(|account| account.domain);
            domain.is_none_or(|domain| self.credential.reaches(directory, domain))
        };
        match directory.destination(self.actor, text)? {
            Destination::Account(id) if !is_reached(id) => {
                Err(Refusal::UnknownDestination { text: text.trim().to_owned() })
            }
            known => Ok(known),
        }
    }

    /// Whether the caller may know of a plan; see [`Directory::knows_plan`].
    pub(crate) fn sees_plan(self, directory: &Directory, plan: PlanId) -> bool {
        self.is_operator(directory) || self.own().is_none_or(|id| directory.knows_plan(id, plan))
    }

    /// Finds a plan that the caller [sees](Caller::sees_plan), by its name.
    pub(crate) fn plan(self, directory: &Directory, name: &str) -> Result<Plan, Refusal> {
        self.require_administrator(directory)?;
        let visible = directory.plan_named(name).filter(|plan| self.sees_plan(directory, plan.id));
        visible.cloned().ok_or(Refusal::UnknownPlan)
    }

    /// Whether the caller is an operator or the customer's reseller, or administers one of its domains
    /// other than a subdomain.
    pub(crate) fn sees_customer(self, directory: &Directory, customer: CustomerId) -> bool {
        let mut domains = directory.domains_of_customer(customer).filter_map(|id| directory.domain(id));
        self.is_operator(directory)
            || self.reseller(directory).is_some_and(|id| directory.reseller_of(customer) == Some(id))
            || domains.any(|one| one.parent.is_none() && self.administers(directory, one.id))
    }

    /// Finds a customer that the caller [sees](Caller::sees_customer), by its name.
    pub(crate) fn customer(self, directory: &Directory, name: &str) -> Result<Customer, Refusal> {
        let visible = directory.customer_named(name).filter(|one| self.sees_customer(directory, one.id));
        visible.cloned().ok_or_else(|| self.absent(directory, Refusal::Customer(CustomerRefusal::Unknown)))
    }

    /// Finds a customer whose own settings the caller may change; see
    /// [`Directory::administers_customer`]. A token for one domain never may.
    pub(crate) fn administered_customer(
        self,
        directory: &Directory,
        name: &str,
    ) -> Result<Customer, Refusal> {
        let customer = self.customer(directory, name)?;
        let administers =
            |id| self.credential.reaches_all() && directory.administers_customer(id, customer.id);
        if self.own().is_none_or(administers) { Ok(customer) } else { Err(Refusal::NotAllowed) }
    }

    fn find_domain(
        self,
        directory: &Directory,
        name: &str,
        is_visible: impl Fn(DomainId) -> bool,
    ) -> Result<Arc<HostedDomain>, Refusal> {
        let found = Domain::parse(name).ok().and_then(|name| directory.domain_named(&name));
        let visible = found.filter(|domain| is_visible(domain.id));
        visible.cloned().ok_or_else(|| self.absent(directory, Refusal::UnknownDomain))
    }

    /// Finds a domain that the caller administers, by its name or a domain alias.
    pub(crate) fn domain(self, directory: &Directory, name: &str) -> Result<Arc<HostedDomain>, Refusal> {
        self.find_domain(directory, name, |domain| self.administers(directory, domain))
    }

    /// Finds a domain in which the caller has a right.
    pub(crate) fn domain_for(
        self,
        directory: &Directory,
        name: &str,
        right: Right,
    ) -> Result<Arc<HostedDomain>, Refusal> {
        self.find_domain(directory, name, |domain| self.has_right(directory, domain, right))
    }

    /// Finds a domain in which the caller has any right.
    pub(crate) fn domain_any(self, directory: &Directory, name: &str) -> Result<Arc<HostedDomain>, Refusal> {
        self.find_domain(directory, name, |domain| {
            Right::ALL.iter().any(|right| self.has_right(directory, domain, *right))
        })
    }

    /// Finds the caller's own account, or one that is open to the caller's right [`Right::Accounts`].
    pub(crate) fn account(self, directory: &Directory, name: &str) -> Result<Arc<Account>, Refusal> {
        self.account_for(directory, name, Right::Accounts)
    }

    /// Finds an account by its username or an address: the caller's own, or one that is not closed to
    /// the caller and in whose domain the caller has this right or [`Right::Accounts`], which opens
    /// all parts of an account.
    pub(crate) fn account_for(
        self,
        directory: &Directory,
        name: &str,
        right: Right,
    ) -> Result<Arc<Account>, Refusal> {
        let found = find_account(directory, name);
        let account = found.ok_or_else(|| self.absent(directory, Refusal::UnknownAccount))?;
        match self.require_open(directory, account, right) {
            Err(Refusal::NotAllowed) => self.require_open(directory, account, Right::Accounts)?,
            result => result?,
        }
        Ok(Arc::clone(account))
    }

    /// Finds an alias by its address, in a domain in which the caller has [`Right::Aliases`].
    pub(crate) fn alias(self, directory: &Directory, name: &str) -> Result<Arc<Alias>, Refusal> {
        let found = Address::parse(name).ok().and_then(|address| directory.alias_at(&address));
        let visible = found.filter(|alias| self.has_right(directory, alias.domain, Right::Aliases));
        visible.cloned().ok_or_else(|| self.absent(directory, Refusal::UnknownAlias))
    }
}
