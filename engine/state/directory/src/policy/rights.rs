//! Authorization of changes by role. Every command from a logged-in account is checked here.
//!
//! Each role has a list of the changes that it may make, so a new kind of change is reserved for
//! operators until it is listed.

use crate::account::owner::OwnerChange;
use crate::cluster::ShardMove;
use crate::command::{AccountChange, Administrator, Change, NewDomain};
use crate::domain::certificates::CertificateChange;
use crate::domain::claims::ClaimChange;
use crate::model::{Account, PlanSource, Role, Services};
use crate::policy::filter::FilterScope;
use crate::policy::permissions::{Activity, Denial, Permission, PermissionScope, PermissionsChange, Right};
use crate::refusal::Refusal;
use crate::store::tables::Directory;
use estafette_types::{AccountId, DomainId, LocalPart};

impl Directory {
    /// The domain that a change affects; `None` for a cluster-wide change.
    pub(crate) fn domain_of(&self, change: &Change) -> Option<DomainId> {
        match change {
            Change::CreatePlan(_)
            | Change::ChangePlan { .. }
            | Change::DeletePlan { .. }
            | Change::Customer(_)
            | Change::Role(_)
            | Change::CreateOperator { .. }
            | Change::SetShards { .. }
            | Change::SetSettings(_)
            | Change::InitCluster(_)
            | Change::CreateJoinToken { .. }
            | Change::RevokeJoinToken { .. }
            | Change::AdmitNode { .. }
            | Change::ChangeNode { .. }
            | Change::RemoveNode { .. }
            | Change::PlaceShard { .. }
            | Change::AddShards { .. }
            | Change::SetClusterSettings { .. }
            | Change::SetShardMoveRate { .. }
            | Change::ActivateFormat { .. }
            | Change::ColdTier(_)
            | Change::SharedSettings(_)
            | Change::Shard(..)
            | Change::RememberRepository(_)
            | Change::Restore(_)
            | Change::DataKey(_)
            | Change::SetRebalancing(_) => None,
            Change::CreateDomain(NewDomain { plan_source, .. }) => match plan_source {
                PlanSource::Plan(_) | PlanSource::Customer(_) => None,
                PlanSource::Subdomain { of } => Some(*of),
            },
            Change::ChangeDomain { domain, .. }
            | Change::DeleteDomain { domain }
            | Change::RenameDomain { domain, .. }
            | Change::AddDomainAlias { domain, .. }
            | Change::CreateAccount { domain, .. }
            | Change::Team(crate::TeamChange::Create { domain, .. })
            | Change::ChangeDomainSending { domain, .. }
            | Change::SetRetention(crate::Owner::Domain(domain), _)
            | Change::SetCatchAll { domain, .. } => Some(*domain),
            Change::ChangeFilter { scope: FilterScope::Domain(domain), .. } => Some(*domain),
            Change::RemoveDomainAlias { name } | Change::Dkim { name, .. } => self.names.get(name).copied(),
            Change::Certificate(CertificateChange::Request { domain, .. }) => *domain,
            Change::Claim(ClaimChange::Prove { domain, .. } | ClaimChange::NoteMx { domain, .. }) => {
                Some(*domain)
            }
            Change::PublishDns(change) => self.names.get(&change.name).copied(),
            Change::Claim(ClaimChange::Displace(name)) => self.names.get(name).copied(),
            Change::Hosting(change) => self.domain_of_hosting(change),
            Change::LegalHold(account, _) => self.kept_account(*account)?.domain,
            Change::Migration(change) if change.account().is_none() => change.domain(),
            Change::Permissions(
                PermissionsChange::AssignAdministrator { domain, .. }
                | PermissionsChange::SetDelegate { domain, .. }
                | PermissionsChange::ChangePermissions { scope: PermissionScope::Domain(domain), .. },
            ) => Some(*domain),
            Change::Ldap(_, crate::LdapChange::Step(_, step)) => self.domain_of_ldap_step(step),
            Change::CreateAlias(alias) => Some(alias.domain),
            Change::ChangeAlias { alias, .. } | Change::DeleteAlias { alias } => {
                self.alias(*alias).map(|alias| alias.domain)
            }
            _ => account_of(change).and_then(|id| self.account(id)).and_then(|account| account.domain),
        }
    }

    /// Checks that `actor` may make a change. Only operators can learn whether a foreign object
    /// exists.
    ///
    /// # Errors
    /// [`Refusal::NotAllowed`] if the actor lacks the right or may not log in, and a [`Denial`] if
    /// the change concerns a closed account or needs a permission that the owner lacks.
    pub fn allowed(&self, actor: AccountId, change: &Change) -> Result<(), Refusal> {
        if let Change::Owner { account, change: OwnerChange::ReplaceSieve { script, .. } } = change {
            return self.allowed(actor, &Change::SetSieve { account: *account, rules: script.clone() });
        }
        let account = self.account(actor).ok_or(Refusal::NotAllowed)?;
        if self.block(account).is_some() {
            return Err(Refusal::NotAllowed);
        }
        if let Change::LegalHold(target, _) = change {
            return self.opens_legal_hold(actor, *target);
        }
        if account.role == Role::Reseller
            && let Some(verdict) = self.allowed_to_reseller(actor, change)
        {
            return verdict;
        }
        if let Change::OpenId(change) = change {
            return self.allowed_openid(account, change);
        }
        if let Change::Webhook(change) = change {
            return self.allowed_webhook(account, change);
        }
        if let Change::Credential(change) = change {
            return self.allowed_credential(actor, change);
        }
        if let Change::Branding(Some(customer), _) = change {
            return require(self.administers_customer(actor, *customer));
        }
        if let Change::Ldap(customer, change) = change {
            return require(!change.is_of_sync() && self.administers_customer(actor, *customer));
        }
        if let Change::Team(change) = change {
            return self.allowed_team(actor, change);
        }
        if let Change::SetRetention(owner, _) = change {
            return self.allowed_retention(actor, *owner);
        }
        if let Change::List(change) = change {
            return self.allowed_list(actor, change);
        }
        if let Change::Hosting(change) = change {
            return self.allowed_hosting(actor, change);
        }
        if let Change::Owner { account: owner, change: OwnerChange::Acl(change) } = change
            && self.holds_acl_right(actor, *owner, change)
        {
            return Ok(());
        }
        let own = account_of(change) == Some(actor);
        if !own && matches!(change, Change::SignIn { change, .. } if change.adds_credential()) {
            return Err(Refusal::NotAllowed);
        }
        if account.role == Role::Operator {
            return Ok(());
        }
        if own && owner_may(change) {
            return self.check_permission(account, change);
        }
        if self.is_change_of_member(actor, change) {
            let verdict = self.check_permission(account, change);
            // A member who is staff may have the right without the permission.
            if verdict.is_ok() || !self.is_staff(actor) {
                return verdict;
            }
        }
        if matches!(change, Change::Permissions(PermissionsChange::Note(_))) {
            return require(self.is_staff(actor) || account.role == Role::Support);
        }
        if let Change::CreateDomain(new) = change
            && let PlanSource::Customer(customer) = new.plan_source
        {
            return self.may_add_domain(actor, customer, new);
        }
        let domain = self.domain_of(change).ok_or(Refusal::NotAllowed)?;
        let right = if self.administers(actor, domain) {
            require(administrator_may(change) && !self.grants_foreign_sender(actor, change))?;
            self.check_reach(actor, change)?;
            Right::Accounts
        } else {
            // In its own account, a delegate is only the owner.
            require(!own && !self.grants_rights(change))?;
            let held = delegated_rights(change).iter().find(|right| self.has_right(actor, domain, **right));
            *held.ok_or(Refusal::NotAllowed)?
        };
        require(!gives_provider_role(change))?;
        if let Some(target) = account_of(change).and_then(|id| self.account(id)) {
            self.opens(actor, target, right)?;
        }
        let diverts =
            self.claimed_name(change).is_some_and(|local| self.is_closed_name(actor, domain, local))
                || (matches!(change, Change::SetCatchAll { .. }) && self.is_closed_catch_all(actor, domain));
        if diverts { Err(Denial::Closed.into()) } else { Ok(()) }
    }

    /// Checks the permissions that an owner needs for a change to its own account, or to its team.
    fn check_permission(&self, account: &Account, change: &Change) -> Result<(), Refusal> {
        let permit = |permission| self.permit(account.id, permission);
        if matches!(change, Change::SetPassword { .. }) && self.must_change_password(account.id) {
            return Ok(());
        }
        if change.is_webmail_preference() {
            return Ok(());
        }
        // Whoever can be shown a share can decline it.
        if matches!(change, Change::Owner { change: OwnerChange::AnswerShare { .. }, .. }) {
            return Ok(());
        }
        // The webmail, too, offers the choice of the language and the theme.
        if matches!(change, Change::Owner { change: OwnerChange::SetPreferences(_), .. })
            && permit(Permission::Webmail).is_ok()
        {
            return Ok(());
        }
        permit(Permission::Manager)?;
        match change {
            Change::SetPassword { .. }
                if self.learns_password(account) && self.login_home(account) != crate::AccountHome::Here =>
            {
                Err(crate::CredentialRefusal::PasswordOnOldServer.into())
            }
            Change::SetPassword { .. } => permit(Permission::ChangePassword),
            Change::ChangeFilter { .. } => permit(Permission::ChangeFilter),
            Change::SetServices { account: changed, services } => {
                let before = self.account(*changed).map_or(account.services, |one| one.services);
                let Services { filter, antivirus, .. } = before;
                if (services.filter, services.antivirus) != (filter, antivirus) {
                    permit(Permission::ChangeFilter)?;
                }
                if (Services { filter, antivirus, ..*services }) != before {
                    permit(Permission::SwitchServices)?;
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Checks the objects that an administrator's change involves besides its own domain and account.
    fn check_reach(&self, actor: AccountId, change: &Change) -> Result<(), Refusal> {
        let opens = |id| self.opens(actor, self.account(id).ok_or(Refusal::NotAllowed)?, Right::Accounts);
        match change {
            // An appointment closes the account to the administrators of its own domain.
            Change::Permissions(PermissionsChange::SetDelegate { domain, account, delegation: Some(_) }) => {
                let is_known = self.delegates_of(*domain).any(|(id, ..)| id == *account);
                let home = self.account(*account).and_then(|account| account.domain);
                require(is_known || home.is_some_and(|home| self.administers(actor, home)))
            }
            // A name below a hosted domain belongs to the nearest such domain.
            Change::CreateDomain(new) => {
                let name = new.name.as_str();
                let parents = name.match_indices('.').filter_map(|(dot, _)| name.get(dot + 1..));
                let mut hosted = parents
                    .filter_map(|parent| self.names.get(&estafette_types::Domain::parse(parent).ok()?))
                    .filter(|id| !self.is_claim_id(**id));
                require(hosted.next().is_none_or(|nearest| self.administers(actor, *nearest)))
            }
            // The old server gets the mail and the passwords of all unmoved accounts.
            Change::Migration(change) => {
                let Some(domain) = change.domain().and_then(|id| self.domain(id)) else { return Ok(()) };
                self.migration_phases(domain)
                    .filter(|(id, phase, _)| *id != actor && *phase != crate::MigrationPhase::Moved)
                    .try_for_each(|(id, ..)| opens(id))
            }
            Change::DeleteDomain { domain } => {
                let entry = self.domains.get(domain).ok_or(Refusal::NotAllowed)?;
                let parent = self.root_of(&entry.record);
                let is_own_subdomain = parent != *domain && self.administers(actor, parent);
                require(is_own_subdomain || self.may_withdraw(actor, &entry.record))?;
                entry.accounts.iter().try_for_each(|id| opens(*id))
            }
            _ => Ok(()),
        }
    }

    /// Whether a change gives a role, a sender or a share, or unlocks an account, which no delegate may do.
    fn grants_rights(&self, change: &Change) -> bool {
        match change {
            Change::CreateAccount { account, .. } => account.role != Role::Owner,
            Change::ChangeAccount { account, change } => {
                change.role.is_some_and(|role| role != Role::Owner)
                    || (change.locked == Some(false) && self.account(*account).is_some_and(|a| a.locked))
            }
            Change::SetSendAs { granted, .. } => *granted,
            Change::Owner { change: OwnerChange::Acl(change), .. } => change.may_grant(),
            _ => false,
        }
    }

    /// The local part whose mail a change directs to other recipients.
    fn claimed_name<'a>(&'a self, change: &'a Change) -> Option<&'a LocalPart> {
        match change {
            Change::CreateAccount { account, .. } => Some(&account.local),
            Change::AddAddress { local, .. }
            | Change::Owner { change: OwnerChange::CreateDisposable { local, .. }, .. } => Some(local),
            Change::CreateAlias(alias) => Some(&alias.local),
            Change::ChangeAlias { alias, .. } | Change::DeleteAlias { alias } => {
                self.alias(*alias).map(|alias| &alias.local)
            }
            _ => None,
        }
    }

    /// A domain administrator may grant only addresses of its own domains, but may revoke any grant
    /// of its accounts.
    fn grants_foreign_sender(&self, actor: AccountId, change: &Change) -> bool {
        let Change::SetSendAs { sender, granted: true, .. } = change else { return false };
        !self.hosted_domain_of(sender).is_some_and(|domain| self.administers(actor, domain))
    }
}

fn require(is_allowed: bool) -> Result<(), Refusal> {
    if is_allowed { Ok(()) } else { Err(Refusal::NotAllowed) }
}

fn gives_provider_role(change: &Change) -> bool {
    match change {
        Change::CreateAccount { account, .. }
        | Change::CreateDomain(NewDomain { administrator: Administrator::New(account), .. }) => {
            account.role.is_provider()
        }
        Change::ChangeAccount { change, .. } => change.role.is_some_and(Role::is_provider),
        _ => false,
    }
}

/// The account that a change affects.
pub(crate) fn account_of(change: &Change) -> Option<AccountId> {
    match change {
        Change::ChangeAccount { account, .. }
        | Change::DeleteAccount { account }
        | Change::AddAddress { account, .. }
        | Change::EnableAddress { account, .. }
        | Change::RemoveAddress { account, .. }
        | Change::SetPassword { account, .. }
        | Change::SetServices { account, .. }
        | Change::SetForwarding { account, .. }
        | Change::AssignShard { account, .. }
        | Change::StartShardMove { account, .. }
        | Change::FinishShardMove(ShardMove { account, .. })
        | Change::AbortShardMove(ShardMove { account, .. })
        | Change::RestartShardMove(ShardMove { account, .. })
        | Change::ChangeFilter { scope: FilterScope::Account(account), .. }
        | Change::SetRetention(crate::Owner::Account(account), _)
        | Change::SetBcc { account, .. }
        | Change::SignIn { account, .. }
        | Change::SetResponder { account, .. }
        | Change::SetSieve { account, .. }
        | Change::Owner { account, .. }
        | Change::SetSendAs { account, .. }
        | Change::ChangeAccountLimits { account, .. }
        | Change::ImapImport { account, .. }
        | Change::MoveAccount { account, .. }
        | Change::HoldSending { account, .. }
        | Change::HoldMailing { account, .. }
        | Change::ConfirmMailing { account, .. }
        | Change::Permissions(
            PermissionsChange::ChangePermissions { scope: PermissionScope::Account(account), .. }
            | PermissionsChange::ConfirmForwards { account, .. }
            | PermissionsChange::Note(Activity::Opened(account, _) | Activity::Changed(account, _)),
        )
        | Change::ReleaseSending { account }
        | Change::Team(crate::TeamChange::Update { account, .. })
        | Change::ChangeMembers { group: account, .. } => Some(*account),
        Change::Credential(change) => change.account(),
        Change::Migration(change) => change.account(),
        Change::Ldap(_, change) => change.account(),
        Change::OpenId(change) => change.account(),
        _ => None,
    }
}

fn owner_may(change: &Change) -> bool {
    if let Change::ChangeAccount { change, .. } = change {
        return *change == AccountChange { real_name: change.real_name.clone(), ..AccountChange::default() };
    }
    matches!(
        change,
        Change::SetPassword { .. }
            | Change::SetServices { .. }
            | Change::SetForwarding { .. }
            | Change::ChangeMembers { .. }
            | Change::ChangeFilter { .. }
            | Change::SignIn { .. }
            | Change::SetBcc { .. }
            | Change::SetResponder { .. }
            | Change::SetSieve { .. }
            | Change::ConfirmMailing { .. }
            | Change::Owner { .. }
    )
}

fn administrator_may(change: &Change) -> bool {
    match change {
        Change::Certificate(change) => matches!(change, CertificateChange::Request { .. }),
        Change::ChangeDomain { change, .. } => change.plan.is_none() && change.suspended.is_none(),
        Change::ChangeDomainSending { change, .. } => change.pool.is_none(),
        Change::Permissions(change) => !matches!(change, PermissionsChange::AssignAdministrator { .. }),
        Change::ImapImport { change, .. } => !change.is_bookkeeping(),
        Change::Migration(change) => {
            !change.is_internal() && !matches!(**change, crate::MigrationChange::Server(_))
        }
        // Only subdomains and claims: see `domain_of` and `check_reach`.
        Change::CreateDomain(_) | Change::DeleteDomain { .. } => true,
        Change::CreateAccount { .. }
        | Change::ChangeAccount { .. }
        | Change::DeleteAccount { .. }
        | Change::AddAddress { .. }
        | Change::EnableAddress { .. }
        | Change::RemoveAddress { .. }
        | Change::SetPassword { .. }
        | Change::SetServices { .. }
        | Change::SetForwarding { .. }
        | Change::ChangeMembers { .. }
        | Change::CreateAlias(_)
        | Change::Dkim { .. }
        | Change::PublishDns(_)
        | Change::SignIn { .. }
        | Change::ChangeAlias { .. }
        | Change::DeleteAlias { .. }
        | Change::ChangeFilter { .. }
        | Change::SetBcc { .. }
        | Change::SetResponder { .. }
        | Change::SetSieve { .. }
        | Change::Owner { .. }
        | Change::SetSendAs { .. }
        | Change::ChangeAccountLimits { .. }
        | Change::ConfirmMailing { .. }
        | Change::SetCatchAll { .. } => true,
        _ => false,
    }
}

/// The rights, any one of which lets a delegate make a change.
fn delegated_rights(change: &Change) -> &'static [Right] {
    match change {
        Change::CreateAccount { .. }
        | Change::ChangeAccount { .. }
        | Change::DeleteAccount { .. }
        | Change::AddAddress { .. }
        | Change::EnableAddress { .. }
        | Change::RemoveAddress { .. }
        | Change::SetPassword { .. }
        | Change::SetServices { .. }
        | Change::SetForwarding { .. }
        | Change::ChangeMembers { .. }
        | Change::SetBcc { .. }
        | Change::SetResponder { .. }
        | Change::SetSieve { .. }
        | Change::Owner { .. }
        | Change::SignIn { .. }
        | Change::SetSendAs { .. } => &[Right::Accounts],
        Change::CreateAlias(_)
        | Change::ChangeAlias { .. }
        | Change::DeleteAlias { .. }
        | Change::SetCatchAll { .. } => &[Right::Aliases],
        Change::ChangeFilter { scope: FilterScope::Account(_), .. } => &[Right::Accounts, Right::Filter],
        Change::ImapImport { change, .. } if !change.is_bookkeeping() => &[Right::Accounts],
        Change::ChangeFilter { .. } => &[Right::Filter],
        _ => &[],
    }
}
