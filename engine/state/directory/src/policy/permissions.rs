//! Who has power over whom: administrators, delegates, and the permissions of mailbox owners.
//!
//! Invariants:
//! - Power over a domain includes its subdomains.
//! - Whoever can open an account can take it over. An account is therefore *closed* to everybody
//!   who lacks any power that it has, so that nobody gains power by opening one.
//! - A permission is a property of the account. It is inherited from the account's domain, then
//!   from the parent domain, then from [`Permissions::default`].

use crate::account::user_rules::SieveScript;
use crate::model::{Account, Destination, Role};
use crate::refusal::Refusal;
use crate::store::tables::{Directory, RecordName};
pub use estafette_model::{Permissions, Right};
use estafette_record::{Decode, Encode, nested_option};
use estafette_sieve::Script;
use estafette_types::{AccountId, Address, DomainId};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The most delegates, and the most assigned administrators, of one domain.
pub const STAFF_MAX: usize = 100;
/// The highest limit on the aliases that an owner may create.
pub const OWN_ALIASES_MAX: u32 = 1_000;

/// What a delegate may do in one domain and its subdomains.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Delegation {
    /// At least one right.
    #[n(0)] pub rights: BTreeSet<Right>,
    /// Whether locked accounts are closed to the delegate.
    #[n(1)] pub locked_closed: bool,
}

/// Something that the owner of an account may be forbidden to do.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, Encode, Decode)]
#[cbor(index_only)]
pub enum Permission {
    /// Using the settings pages and the API.
    #[n(0)] Manager,
    /// Changing the password.
    #[n(1)] ChangePassword,
    /// Passing mail on to other customers' or remote domains.
    #[n(2)] ForwardOutside,
    /// Switching the mailbox, forwarding, the group and auto-replies on or off.
    #[n(3)] SwitchServices,
    /// Changing the settings of the spam filter and the virus scan.
    #[n(4)] ChangeFilter,
    /// Giving a disposable alias a name that does not contain the owner's.
    #[n(5)] ChooseAliasNames,
    /// [`crate::Feature::Imap`].
    #[n(6)] Imap,
    /// [`crate::Feature::Pop3`].
    #[n(7)] Pop3,
    /// [`crate::Feature::Submission`].
    #[n(8)] Submission,
    /// [`crate::Feature::Webmail`].
    #[n(9)] Webmail,
    /// [`crate::Feature::Jmap`].
    #[n(10)] Jmap,
    /// [`crate::Feature::Dav`].
    #[n(11)] Dav,
    /// [`crate::Feature::ManageSieve`].
    #[n(12)] ManageSieve,
    /// Sharing mail, calendars and address books with other accounts.
    #[n(13)] Share,
}

impl Permission {
    /// All permissions.
    pub const ALL: [Permission; 14] = [
        Permission::Manager,
        Permission::ChangePassword,
        Permission::ForwardOutside,
        Permission::SwitchServices,
        Permission::ChangeFilter,
        Permission::ChooseAliasNames,
        Permission::Imap,
        Permission::Pop3,
        Permission::Submission,
        Permission::Webmail,
        Permission::Jmap,
        Permission::Dav,
        Permission::ManageSieve,
        Permission::Share,
    ];

    /// The name in the API and the audit log.
    pub fn name(self) -> &'static str {
        match self {
            Permission::Manager => "manager",
            Permission::ChangePassword => "change-password",
            Permission::ForwardOutside => "forward-outside",
            Permission::SwitchServices => "switch-services",
            Permission::ChangeFilter => "change-filter",
            Permission::ChooseAliasNames => "choose-alias-names",
            Permission::Imap => "imap",
            Permission::Pop3 => "pop3",
            Permission::Submission => "submission",
            Permission::Webmail => "webmail",
            Permission::Jmap => "jmap",
            Permission::Dav => "dav",
            Permission::ManageSieve => "managesieve",
            Permission::Share => "share",
        }
    }
}

/// The permissions that are set on one account or domain. All others are inherited.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct PermissionChoices {
    /// The permissions that are given or withheld.
    #[n(0)] pub switches: BTreeMap<Permission, bool>,
    /// The number of aliases that an owner may create.
    #[n(1)] pub aliases: Option<u32>,
}

/// Whose permissions are meant.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum PermissionScope {
    /// The defaults of the accounts of a domain and of its subdomains.
    #[n(0)] Domain(#[n(0)] DomainId),
    /// One account.
    #[n(1)] Account(#[n(0)] AccountId),
}

/// A change to who may do what.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum PermissionsChange {
    /// Makes an account of any domain an administrator of a domain, or ends that. Idempotent.
    #[n(0)] AssignAdministrator {
        /// The administered domain.
        #[n(0)] domain: DomainId,
        /// The administrator.
        #[n(1)] account: AccountId,
        /// False removes the assignment.
        #[n(2)] assigned: bool,
    },
    /// Appoints, changes or removes a delegate. Idempotent.
    #[n(1)] SetDelegate {
        /// The domain in which the rights apply.
        #[n(0)] domain: DomainId,
        /// The delegate.
        #[n(1)] account: AccountId,
        /// `None` removes the delegate.
        #[n(2)] delegation: Option<Delegation>,
    },
    /// Sets permissions, or returns them to the inherited value.
    #[n(2)] ChangePermissions {
        /// Whose permissions they are.
        #[n(0)] scope: PermissionScope,
        /// The permissions to change; `None` inherits.
        #[n(1)] switches: Vec<(Permission, Option<bool>)>,
        /// The number of aliases; `Some(None)` inherits.
        #[cbor(n(2), with = "nested_option")] aliases: Option<Option<u32>>,
    },
    /// Only writes an audit entry, for something that an administrator did outside the directory.
    #[n(3)] Note(#[n(0)] Activity),
    /// Resumes outside destinations that have been paused since their account was disabled or taken back.
    #[n(4)] ConfirmForwards {
        /// The account.
        #[n(0)] account: AccountId,
        /// The addresses; `None` for all, including those that a script computes.
        #[n(1)] addresses: Option<Vec<String>>,
    },
}

/// An administrator's activity that does not change the directory.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Hash, Encode, Decode)]
#[cbor(flat)]
pub enum Activity {
    /// Looked at a part of somebody's account, such as `quarantine`.
    #[n(0)] Opened(#[n(0)] AccountId, #[n(1)] String),
    /// Changed a part of somebody's account.
    #[n(1)] Changed(#[n(0)] AccountId, #[n(1)] String),
    /// Acted on a part of the server, such as `queue`, with this request.
    #[n(2)] Operated(#[n(0)] String, #[n(1)] String),
    /// Made this request as support, about a customer, domain or account, or else about the server.
    #[n(3)] Inspected(#[n(0)] Option<crate::Owner>, #[n(1)] String),
}

impl PermissionsChange {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            PermissionsChange::AssignAdministrator { assigned: true, .. } => "administrator.add",
            PermissionsChange::AssignAdministrator { .. } => "administrator.remove",
            PermissionsChange::SetDelegate { delegation: Some(_), .. } => "delegate.set",
            PermissionsChange::SetDelegate { .. } => "delegate.remove",
            PermissionsChange::ChangePermissions { scope: PermissionScope::Domain(_), .. } => {
                "domain.permissions"
            }
            PermissionsChange::ChangePermissions { .. } => "account.permissions",
            PermissionsChange::ConfirmForwards { .. } => "account.forward.confirm",
            PermissionsChange::Note(Activity::Opened(..)) => "account.open",
            PermissionsChange::Note(Activity::Changed(..)) => "account.contents",
            PermissionsChange::Note(Activity::Operated(..)) => "cluster.operation",
            PermissionsChange::Note(Activity::Inspected(..)) => "support.open",
        }
    }
}

/// Why access was refused, for an actor who may know that the object exists.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum Denial {
    /// The account is closed to the actor, or the address leads to such an account.
    #[error("this concerns an account that is locked or has administrative rights; ask an administrator")]
    #[n(0)] Closed,
    /// The owner lacks a permission.
    #[error("the account does not have the permission {}; ask an administrator", .0.name())]
    #[n(1)] NotPermitted(#[n(0)] Permission),
    /// The account may not pass mail on to this username or address.
    #[error("{0} is outside the domain, and the account does not have the permission forward-outside")]
    #[n(2)] ForwardOutside(#[n(0)] String),
    /// The change would lift or evade a restriction that an operator has imposed.
    #[error("an operator has imposed a restriction here, which only an operator can lift")]
    #[n(3)] Imposed,
    /// A grant names `anyone`, but the accounts of the domain are not meant to see each other.
    #[error("sharing with anyone needs the directory of the domain, which is switched off; name an address")]
    #[n(4)] NoDirectory,
}

impl Denial {
    pub(crate) fn code(&self) -> &'static str {
        match self {
            Denial::Imposed => "imposed",
            Denial::NoDirectory => "no-directory",
            Denial::Closed => "closed-account",
            Denial::NotPermitted(_) => "not-permitted",
            Denial::ForwardOutside(_) => "forward-outside",
        }
    }
}

/// The assigned administrators and the delegates of one domain.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct DomainAccess {
    #[n(0)] pub(crate) administrators: BTreeSet<AccountId>,
    #[n(1)] pub(crate) delegates: BTreeMap<AccountId, Delegation>,
}

/// What delegates have set for an account, and nobody has replaced since. Closing the account revokes it.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub(crate) struct Delegated {
    #[n(0)] pub(crate) password: bool,
    /// Destinations of the forward, which may be paused.
    #[n(1)] pub(crate) forwards: BTreeSet<Destination>,
}

impl Directory {
    /// The domains that have an account as assigned administrator or as delegate.
    pub(crate) fn domains_naming(&self, account: AccountId) -> impl Iterator<Item = DomainId> {
        let [first, last] = [0, u64::MAX].map(|id| (account, RecordName::DomainAccess(DomainId(id))));
        self.references.range(first..=last).filter_map(|(_, name)| match name {
            RecordName::DomainAccess(domain) => Some(*domain),
            _ => None,
        })
    }

    /// A domain and, if it is a subdomain, its parent.
    pub(crate) fn lineage(&self, domain: DomainId) -> impl DoubleEndedIterator<Item = DomainId> {
        let parent = self.domain(domain).map(|record| self.root_of(record)).filter(|root| *root != domain);
        [Some(domain), parent].into_iter().flatten()
    }

    /// The domains that name an account as assigned administrator or delegate, unless they are deleted.
    fn appointments(&self, account: AccountId) -> impl Iterator<Item = DomainId> {
        self.domains_naming(account).filter(|domain| self.domains.contains_key(domain))
    }

    /// The domains of an account's own customer that name it as their administrator.
    fn led_by(&self, account: &Account) -> impl Iterator<Item = DomainId> {
        let customer = account.domain.and_then(|home| self.customer_of_domain(home));
        let family = customer.into_iter().flat_map(|id| self.customer_entries(id)).map(|entry| &entry.record);
        family.filter(|domain| domain.administrator == account.id).map(|domain| domain.id)
    }

    /// The domains in which an account has or could have power, without their subdomains. A domain's
    /// `administrator` counts whatever its role is, because it receives the mail to `postmaster`
    /// and a change of role would give it the domain.
    pub(crate) fn seats(&self, account: &Account) -> impl Iterator<Item = DomainId> {
        let home = account.domain.filter(|_| account.role == Role::DomainAdministrator);
        let resold = self.customers_of_reseller(account.id).flat_map(|id| self.domains_of_customer(id));
        home.into_iter().chain(self.appointments(account.id)).chain(self.led_by(account)).chain(resold)
    }

    /// Whether an account has all rights in a domain. An operator has them in every domain, and a
    /// reseller in those of its customers.
    pub fn administers(&self, actor: AccountId, domain: DomainId) -> bool {
        let head = |id| self.domain(id).map(|domain| domain.administrator);
        self.account(actor).is_some_and(|account| self.administers_with(account, domain, head))
    }

    /// [`Directory::administers`] for records that are not written yet. `head` gives the `administrator`
    /// of a domain.
    pub(crate) fn administers_with(
        &self,
        account: &Account,
        domain: DomainId,
        head: impl Fn(DomainId) -> Option<AccountId>,
    ) -> bool {
        let by_role = |id| {
            account.role == Role::DomainAdministrator
                && (account.domain == Some(id) || head(id) == Some(account.id))
        };
        account.role == Role::Operator
            || (account.role == Role::Reseller && self.reseller_of_domain(domain) == Some(account.id))
            || self.lineage(domain).any(|id| by_role(id) || self.is_assigned(account.id, id))
    }

    /// Whether an operator has assigned an account to exactly this domain as an administrator.
    pub fn is_assigned(&self, account: AccountId, domain: DomainId) -> bool {
        self.domain_access.get(&domain).is_some_and(|access| access.administrators.contains(&account))
    }

    pub(crate) fn delegations(
        &self,
        actor: AccountId,
        domain: DomainId,
    ) -> impl Iterator<Item = &Delegation> {
        self.lineage(domain).filter_map(move |id| self.domain_access.get(&id)?.delegates.get(&actor))
    }

    /// Whether an account administers a domain or is a delegate there with this right.
    pub fn has_right(&self, actor: AccountId, domain: DomainId, right: Right) -> bool {
        self.administers(actor, domain) || self.delegations(actor, domain).any(|d| d.rights.contains(&right))
    }

    /// The domains and subdomains in which an account has a right, or any right for `None`. The
    /// cost does not depend on other domains. The role of operator is not considered.
    pub fn domains_with(&self, actor: AccountId, right: Option<Right>) -> BTreeSet<DomainId> {
        let account = self.account(actor).filter(|account| account.role != Role::Operator);
        let seats = account.into_iter().flat_map(|account| self.seats(account));
        let domains = seats.flat_map(|seat| self.family(seat)).map(|entry| entry.record.id);
        let wanted = right.as_ref().map_or(&Right::ALL[..], std::slice::from_ref);
        domains.filter(|domain| wanted.iter().any(|right| self.has_right(actor, *domain, *right))).collect()
    }

    /// The domains and subdomains that an account administers. The role of operator is not considered.
    pub fn administered_domains(&self, actor: AccountId) -> BTreeSet<DomainId> {
        let mut domains = self.domains_with(actor, None);
        domains.retain(|domain| self.administers(actor, *domain));
        domains
    }

    /// Whether an account is an operator or a reseller, or administers at least one domain.
    pub fn is_administrator(&self, id: AccountId) -> bool {
        self.account(id).is_some_and(|account| !matches!(account.role, Role::Owner | Role::Support))
            || self.appointments(id).any(|domain| self.is_assigned(id, domain))
    }

    /// Whether an account is a delegate in at least one domain.
    pub fn is_delegate(&self, id: AccountId) -> bool {
        self.appointments(id).any(|domain| self.delegations(id, domain).next().is_some())
    }

    /// Whether an account is an operator, a reseller, an administrator or a delegate.
    pub fn is_staff(&self, id: AccountId) -> bool {
        self.is_administrator(id) || self.appointments(id).next().is_some()
    }

    /// The administrators of a domain, without operators and its reseller. It examines all accounts
    /// of the domain and of its parent.
    pub fn administrators_of(&self, domain: DomainId) -> BTreeSet<AccountId> {
        let mut found = BTreeSet::new();
        for entry in self.lineage(domain).filter_map(|id| self.domains.get(&id)) {
            let by_role = entry.accounts.iter().chain([&entry.record.administrator]);
            found.extend(by_role.filter(|id| self.role_of(**id) == Some(Role::DomainAdministrator)));
            found
                .extend(self.domain_access.get(&entry.record.id).into_iter().flat_map(|a| &a.administrators));
        }
        found
    }

    fn role_of(&self, id: AccountId) -> Option<Role> {
        self.account(id).map(|account| account.role)
    }

    /// The delegates of a domain, each with the domain or parent that appointed it.
    pub fn delegates_of(&self, domain: DomainId) -> impl Iterator<Item = (AccountId, DomainId, &Delegation)> {
        let records = self.lineage(domain).filter_map(|id| Some((id, self.domain_access.get(&id)?)));
        records.flat_map(|(id, access)| access.delegates.iter().map(move |(account, d)| (*account, id, d)))
    }

    /// Whether an account is out of an actor's reach, whatever rights the actor has in its domain.
    pub fn is_closed(&self, actor: AccountId, target: &Account) -> bool {
        if actor == target.id || self.role_of(actor) == Some(Role::Operator) {
            return false;
        }
        let Some(home) = target.domain.filter(|_| target.role != Role::Operator) else { return true };
        if self.is_closed_archive(actor, target.id) {
            return true;
        }
        if self.administers(actor, home) {
            return self.seats(target).any(|seat| !self.administers(actor, seat));
        }
        self.seats(target).next().is_some()
            || (target.locked && self.delegations(actor, home).any(|delegation| delegation.locked_closed))
    }

    /// The accounts of a domain that are [closed](Directory::is_closed) to an actor, including the
    /// deleted ones that can be restored. It examines all accounts of the domain.
    pub fn closed_accounts(&self, actor: AccountId, domain: DomainId) -> impl Iterator<Item = AccountId> {
        let accounts = self.domains.get(&domain).into_iter().flat_map(|entry| &entry.accounts).copied();
        let kept = accounts.chain(self.deleted_accounts_of(domain).map(|deleted| deleted.account.id));
        kept.filter(move |id| self.kept_account(*id).is_some_and(|account| self.is_closed(actor, account)))
    }

    /// Checks that an actor may use a right on an account: as its owner, or as somebody with that
    /// right in its domain to whom it is not closed.
    ///
    /// # Errors
    /// [`Refusal::NotAllowed`] if the actor lacks the right, and else a [`Denial`].
    pub fn opens(&self, actor: AccountId, target: &Account, right: Right) -> Result<(), Refusal> {
        if actor == target.id {
            // An owner who has only the webmail must still be able to complete a sign-in.
            let has_duty = self.must_change_password(actor) || self.must_set_up_second_factor(actor);
            let permitted = self.permit(actor, Permission::Manager);
            return if has_duty { permitted.or_else(|_| self.permit_web(actor)) } else { permitted };
        }
        if self.role_of(actor) == Some(Role::Operator) {
            return Ok(());
        }
        if target.role == Role::Operator
            || !target.domain.is_some_and(|home| self.has_right(actor, home, right))
        {
            return Err(Refusal::NotAllowed);
        }
        if self.is_closed(actor, target) { Err(Denial::Closed.into()) } else { Ok(()) }
    }

    /// The permissions that are set at exactly this scope.
    pub fn permission_choices(&self, scope: PermissionScope) -> Option<&PermissionChoices> {
        match scope {
            PermissionScope::Domain(domain) => self.permission_defaults.get(&domain),
            PermissionScope::Account(account) => self.permissions.get(&account),
        }
    }

    /// The permissions that a scope has unless it sets others.
    pub fn inherited_permissions(&self, scope: PermissionScope) -> Permissions {
        let of_plan = || self.within_plan(scope, Permissions::default());
        self.domain_above(scope).map_or_else(of_plan, |domain| self.default_permissions(domain))
    }

    /// The domain from which a scope inherits its permissions.
    pub(crate) fn domain_above(&self, scope: PermissionScope) -> Option<DomainId> {
        match scope {
            PermissionScope::Domain(domain) => self.domain(domain)?.parent,
            PermissionScope::Account(account) => self.account(account)?.domain,
        }
    }

    /// The permissions of the accounts of a domain that set none of their own.
    pub fn default_permissions(&self, domain: DomainId) -> Permissions {
        self.chosen_permissions(PermissionScope::Domain(domain))
    }

    /// The permissions that a scope sets or inherits, as far as the operator and the plan allow them.
    fn chosen_permissions(&self, scope: PermissionScope) -> Permissions {
        let mut chosen = overridden(self.inherited_permissions(scope), self.permission_choices(scope));
        let ceiling = self.within_plan(scope, self.permission_ceiling(scope));
        for permission in Permission::ALL {
            *permission.slot(&mut chosen) &= permission.is_in(ceiling);
        }
        Permissions { aliases: chosen.aliases.min(ceiling.aliases), ..chosen }
    }

    /// Whether an account could change its own permissions, and therefore has them all. The exceptions
    /// are the protocols, which stay as chosen, and [`Permission::ForwardOutside`], which an operator or
    /// the plan can withhold.
    pub fn is_unrestricted(&self, account: &Account) -> bool {
        account.domain.is_none_or(|home| self.administers(account.id, home))
    }

    /// The permissions that apply to an account. Administrators and delegates can always use the
    /// manager.
    pub fn permissions(&self, id: AccountId) -> Permissions {
        let scope = PermissionScope::Account(id);
        let permissions = self.chosen_permissions(scope);
        if let Some(account) = self.account(id).filter(|account| self.is_unrestricted(account)) {
            // The other permissions cover changes that an administrator can make to any account.
            let forward_outside =
                account.role == Role::Operator || self.permission_ceiling(scope).forward_outside;
            let mut all = all_permissions();
            for feature in crate::Feature::ALL.into_iter().filter_map(Permission::of_feature) {
                *feature.slot(&mut all) = feature.is_in(permissions);
            }
            return self.within_plan(scope, Permissions { forward_outside, ..all });
        }
        Permissions { manager: permissions.manager || self.is_staff(id), ..permissions }
    }

    /// Checks that an account has a permission.
    ///
    /// # Errors
    /// [`Denial::NotPermitted`] if it does not.
    pub fn permit(&self, id: AccountId, permission: Permission) -> Result<(), Refusal> {
        if permission.is_in(self.permissions(id)) {
            Ok(())
        } else {
            Err(Denial::NotPermitted(permission).into())
        }
    }

    /// Checks a script before it is proposed, so that its author learns of a redirect that delivery
    /// would skip. An address that a stored script already has may stay.
    ///
    /// # Errors
    /// [`Denial::ForwardOutside`] for a new address to which the account may not pass mail on.
    pub fn check_redirects(&self, id: AccountId, script: &Script) -> Result<(), Refusal> {
        let account = self.account(id).ok_or(Refusal::UnknownAccount)?;
        let mut forbidden = script.redirects();
        forbidden.retain(|to| {
            Address::parse(to).is_ok_and(|to| !self.may_forward_to(account, &Destination::Address(to)))
        });
        if forbidden.is_empty() {
            return Ok(());
        }
        let stored = self.sieve_scripts(id);
        let known: BTreeSet<String> =
            stored.all().into_values().filter_map(SieveScript::script).flat_map(Script::redirects).collect();
        let new = forbidden.into_iter().find(|to| !known.contains(to));
        new.map_or(Ok(()), |to| Err(Denial::ForwardOutside(to).into()))
    }

    /// Whether an account may pass mail on to a destination, by any means. A destination is outside
    /// unless it is in a domain of the account's customer.
    pub fn may_forward_to(&self, account: &Account, to: &Destination) -> bool {
        if self.permissions(account.id).forward_outside {
            return true;
        }
        account.domain.is_some_and(|domain| self.stays_inside(domain, to))
    }
}

impl From<Denial> for Refusal {
    fn from(denial: Denial) -> Refusal {
        Refusal::Denied(denial)
    }
}

impl Permission {
    pub(crate) fn slot(self, of: &mut Permissions) -> &mut bool {
        match self {
            Permission::Manager => &mut of.manager,
            Permission::ChangePassword => &mut of.change_password,
            Permission::ForwardOutside => &mut of.forward_outside,
            Permission::SwitchServices => &mut of.switch_services,
            Permission::ChangeFilter => &mut of.change_filter,
            Permission::ChooseAliasNames => &mut of.choose_alias_names,
            Permission::Imap => &mut of.imap,
            Permission::Pop3 => &mut of.pop3,
            Permission::Submission => &mut of.submission,
            Permission::Webmail => &mut of.webmail,
            Permission::Jmap => &mut of.jmap,
            Permission::Dav => &mut of.dav,
            Permission::ManageSieve => &mut of.managesieve,
            Permission::Share => &mut of.share,
        }
    }

    /// Whether `permissions` include this one.
    pub fn is_in(self, mut permissions: Permissions) -> bool {
        *self.slot(&mut permissions)
    }
}

pub(crate) fn all_permissions() -> Permissions {
    Permissions { aliases: OWN_ALIASES_MAX, choose_alias_names: true, ..Permissions::default() }
}

/// Overrides inherited permissions with the choices of a domain or an account.
pub(crate) fn overridden(mut permissions: Permissions, choices: Option<&PermissionChoices>) -> Permissions {
    let Some(choices) = choices else { return permissions };
    choices.switches.iter().for_each(|(permission, given)| *permission.slot(&mut permissions) = *given);
    Permissions { aliases: choices.aliases.unwrap_or(permissions.aliases), ..permissions }
}
