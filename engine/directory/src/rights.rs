//! Authorization of changes by role. Every command from a logged-in account is checked here.

use crate::certificates::CertificateChange;
use crate::cluster::Migration;
use crate::command::{Change, NewDomain};
use crate::filter::FilterScope;
use crate::model::{PlanSource, Role};
use crate::refusal::Refusal;
use crate::tables::Directory;
use estafette_types::{AccountId, DomainId};

impl Directory {
    /// The domain that a change affects; `None` for a cluster-wide change.
    pub(crate) fn domain_of(&self, change: &Change) -> Option<DomainId> {
        match change {
            Change::CreatePlan(_)
            | Change::ChangePlan { .. }
            | Change::DeletePlan { .. }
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
            | Change::SetMigrationRate { .. } => None,
            Change::CreateDomain(NewDomain { plan_source, .. }) => match plan_source {
                PlanSource::Plan(_) => None,
                PlanSource::Subdomain { of } => Some(*of),
            },
            Change::ChangeDomain { domain, .. }
            | Change::DeleteDomain { domain }
            | Change::AddDomainAlias { domain, .. }
            | Change::CreateAccount { domain, .. }
            | Change::ChangeDomainSending { domain, .. }
            | Change::SetCatchAll { domain, .. } => Some(*domain),
            Change::ChangeFilter { scope: FilterScope::Domain(domain), .. } => Some(*domain),
            Change::RemoveDomainAlias { name } | Change::Dkim { name, .. } => self.names.get(name).copied(),
            Change::Certificate(CertificateChange::Request { domain, .. }) => *domain,
            Change::Hosting(change) => self.domain_of_hosting(change),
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
    /// [`Refusal::NotAllowed`] if the actor lacks the permission or may not log in.
    pub fn allowed(&self, actor: AccountId, change: &Change) -> Result<(), Refusal> {
        if let Change::Owner { account, change: crate::OwnerChange::ReplaceSieve { script, .. } } = change {
            return self.allowed(actor, &Change::SetSieve { account: *account, rules: script.clone() });
        }
        let account = self.account(actor).ok_or(Refusal::NotAllowed)?;
        if self.block(account).is_some() {
            return Err(Refusal::NotAllowed);
        }
        if let Change::Credential(change) = change {
            return self.allowed_credential(actor, change);
        }
        if let Change::Hosting(change) = change {
            return self.allowed_hosting(actor, change);
        }
        let own = account_of(change) == Some(actor);
        if !own && matches!(change, Change::SignIn { change, .. } if change.adds_credential()) {
            return Err(Refusal::NotAllowed);
        }
        let allowed = match account.role {
            Role::Operator => true,
            Role::DomainAdministrator => {
                (own && owner_may(change))
                    || (administrator_may(change)
                        && self.domain_of(change).is_some_and(|domain| self.administers(actor, domain))
                        && !self.concerns_operator(change)
                        && !self.grants_foreign_sender(actor, change))
            }
            Role::Owner => own && owner_may(change),
        };
        if allowed { Ok(()) } else { Err(Refusal::NotAllowed) }
    }

    /// Whether an account may manage a domain: an operator any, an administrator its own and their
    /// subdomains.
    pub fn administers(&self, actor: AccountId, domain: DomainId) -> bool {
        let Some(account) = self.account(actor) else { return false };
        match account.role {
            Role::Operator => true,
            Role::Owner => false,
            Role::DomainAdministrator => {
                let record = self.domain(domain);
                account.domain == Some(domain)
                    || record
                        .is_some_and(|d| account.domain == Some(self.root_of(d)) || d.administrator == actor)
            }
        }
    }

    /// A domain administrator may grant only addresses of its own domains, but may revoke any grant
    /// of its accounts.
    fn grants_foreign_sender(&self, actor: AccountId, change: &Change) -> bool {
        let Change::SetSendAs { sender, granted: true, .. } = change else { return false };
        !self.hosted_domain_of(sender).is_some_and(|domain| self.administers(actor, domain))
    }

    /// A domain administrator may neither change nor create an operator.
    fn concerns_operator(&self, change: &Change) -> bool {
        let target = account_of(change).and_then(|id| self.account(id));
        let is_operator = target.is_some_and(|account| account.role == Role::Operator);
        let makes_one = match change {
            Change::CreateAccount { account, .. } => account.role == Role::Operator,
            Change::ChangeAccount { change, .. } => change.role == Some(Role::Operator),
            _ => false,
        };
        is_operator || makes_one
    }
}

/// The account that a change affects.
fn account_of(change: &Change) -> Option<AccountId> {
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
        | Change::StartMigration { account, .. }
        | Change::FinishMigration(Migration { account, .. })
        | Change::AbortMigration(Migration { account, .. })
        | Change::RestartMigration(Migration { account, .. })
        | Change::ChangeFilter { scope: FilterScope::Account(account), .. }
        | Change::SetBcc { account, .. }
        | Change::SignIn { account, .. }
        | Change::SetResponder { account, .. }
        | Change::SetSieve { account, .. }
        | Change::Owner { account, .. }
        | Change::SetSendAs { account, .. }
        | Change::ChangeAccountLimits { account, .. }
        | Change::HoldSending { account, .. }
        | Change::ReleaseSending { account }
        | Change::ChangeMembers { group: account, .. } => Some(*account),
        Change::Credential(change) => change.account(),
        _ => None,
    }
}

fn owner_may(change: &Change) -> bool {
    matches!(
        change,
        Change::SetPassword { .. }
            | Change::SetForwarding { .. }
            | Change::ChangeMembers { .. }
            | Change::ChangeFilter { .. }
            | Change::SignIn { .. }
            | Change::SetBcc { .. }
            | Change::SetResponder { .. }
            | Change::SetSieve { .. }
            | Change::Owner { .. }
    )
}

fn administrator_may(change: &Change) -> bool {
    match change {
        Change::Certificate(change) => matches!(change, CertificateChange::Request { .. }),
        Change::ChangeDomain { change, .. } => change.plan.is_none() && change.suspended.is_none(),
        Change::ChangeDomainSending { change, .. } => change.pool.is_none(),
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
        | Change::SetCatchAll { .. } => true,
        _ => false,
    }
}
