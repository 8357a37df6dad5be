//! The names of changes in the audit log.

use super::Change;
use crate::account::owner::OwnerChange;
use crate::domain::srs::SrsChange;

impl Change {
    /// Whether the change is part of using the webmail, and not of managing the account.
    pub(crate) fn is_webmail_preference(&self) -> bool {
        matches!(self, Change::Owner { change: OwnerChange::ChangeWebmail(_), .. })
    }

    /// Whether the audit log leaves the change out, because it only records progress or a finding.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        match self {
            Change::Hosting(change) => change.is_bookkeeping(),
            Change::Certificate(change) => change.is_bookkeeping(),
            Change::Erasure(_, step) => step.is_bookkeeping(),
            Change::Credential(change) => change.is_bookkeeping(),
            Change::Migration(change) => change.is_bookkeeping(),
            Change::ImapImport { change, .. } => change.is_bookkeeping(),
            Change::Webhook(change) => change.is_bookkeeping(),
            Change::SharedSettings(change) => change.is_bookkeeping(),
            Change::PublishDns(change) => change.replaced.is_empty(),
            Change::Claim(crate::ClaimChange::NoteMx { .. })
            | Change::DataKey(crate::DataKeyChange::Reseal(_))
            | Change::LegalHold(_, crate::LegalHoldChange::Measure(_))
            | Change::Shard(_, crate::ShardChange::SetAvailable(_)) => true,
            _ => self.is_webmail_preference(),
        }
    }

    /// A stable action name for the audit log, such as `account.create`.
    pub fn code(&self) -> &'static str {
        match self {
            Change::Certificate(change) => change.code(),
            Change::Credential(change) => change.code(),
            Change::Hosting(change) => change.code(),
            Change::Customer(change) => change.code(),
            Change::Role(change) => change.code(),
            Change::Migration(change) => change.code(),
            Change::Webhook(change) => change.code(),
            Change::List(change) => change.code(),
            Change::SetRetention(crate::Owner::Customer(_), _) => "customer.retention",
            Change::SetRetention(crate::Owner::Domain(_), _) => "domain.retention",
            Change::SetRetention(crate::Owner::Account(_), _) => "account.retention",
            Change::Team(change) => change.code(),
            Change::Ldap(_, change) => change.code(),
            Change::OpenId(change) => change.code(),
            Change::Erasure(crate::Owner::Account(_), _) => "account.erase",
            Change::Erasure(..) => "customer.erase",
            Change::Permissions(change) => change.code(),
            Change::CreatePlan(_) => "plan.create",
            Change::ChangePlan { .. } => "plan.change",
            Change::DeletePlan { .. } => "plan.delete",
            Change::CreateDomain(_) => "domain.create",
            Change::ChangeDomain { .. } => "domain.change",
            Change::DeleteDomain { .. } => "domain.delete",
            Change::AddDomainAlias { .. } => "domain.alias.add",
            Change::RemoveDomainAlias { .. } => "domain.alias.remove",
            Change::CreateAccount { .. } => "account.create",
            Change::CreateOperator { .. } => "operator.create",
            Change::ChangeAccount { .. } => "account.change",
            Change::DeleteAccount { .. } => "account.delete",
            Change::AddAddress { .. } => "account.address.add",
            Change::EnableAddress { .. } => "account.address.enable",
            Change::RemoveAddress { .. } => "account.address.remove",
            Change::SetPassword { .. } => "account.password",
            Change::SetServices { .. } => "account.services",
            Change::SetForwarding { .. } => "account.forward",
            Change::ChangeMembers { .. } => "group.members",
            Change::CreateAlias(_) => "alias.create",
            Change::ChangeAlias { .. } => "alias.change",
            Change::DeleteAlias { .. } => "alias.delete",
            Change::SetCatchAll { .. } => "domain.catch-all",
            Change::Dkim { change, .. } => change.code(),
            Change::SignIn { change, .. } => change.code(),
            Change::Srs(SrsChange::Update { .. }) => "srs.change",
            Change::Srs(_) => "srs.secrets",
            Change::SetShards { .. } => "cluster.shards",
            Change::AssignShard { .. } => "account.shard",
            Change::SetSettings(_) => "cluster.settings",
            Change::InitCluster(_) => "cluster.init",
            Change::CreateJoinToken { .. } => "cluster.token.create",
            Change::RevokeJoinToken { .. } => "cluster.token.revoke",
            Change::AdmitNode { .. } => "cluster.node.admit",
            Change::ChangeNode { .. } => "cluster.node.change",
            Change::RemoveNode { .. } => "cluster.node.remove",
            Change::PlaceShard { .. } => "cluster.shard.place",
            Change::AddShards { .. } => "cluster.shards.add",
            Change::SetClusterSettings { .. } => "cluster.replicas",
            Change::StartShardMove { .. } => "cluster.migrate.start",
            Change::FinishShardMove(_) => "cluster.migrate.finish",
            Change::AbortShardMove(_) => "cluster.migrate.abort",
            Change::RestartShardMove(_) => "cluster.migrate.restart",
            Change::SetShardMoveRate { .. } => "cluster.migration-rate",
            Change::ChangeFilter { .. } => "filter.change",
            Change::SetBcc { .. } => "account.bcc",
            Change::SetResponder { .. } => "account.auto-reply",
            Change::SetSieve { .. } => "account.rules",
            Change::Owner { change, .. } => change.code(),
            Change::SetSendAs { .. } => "account.send-as",
            Change::ChangeDomainSending { .. } => "domain.sending",
            Change::ChangeAccountLimits { .. } => "account.limits",
            Change::ChangeCustomerLimits { .. } => "customer.limits",
            Change::HoldSending { .. } => "account.hold",
            Change::HoldMailing { .. } => "account.hold.mailing",
            Change::ConfirmMailing { .. } => "account.hold.confirm",
            Change::SetCustomerPool(..) => "customer.pool",
            Change::Branding(None, _) => "cluster.branding",
            Change::Branding(Some(_), _) => "customer.branding",
            Change::ReleaseSending { .. } => "account.release",
            Change::ImapImport { change, .. } => change.code(),
            Change::RenameDomain { .. } => "domain.rename",
            Change::MoveAccount { .. } => "account.domain",
            Change::ActivateFormat { .. } => "cluster.format",
            Change::SetRebalancing(_) => "cluster.rebalancing",
            Change::ColdTier(change) => change.code(),
            Change::Claim(change) => change.code(),
            Change::SharedSettings(change) => change.code(),
            Change::PublishDns(_) => "domain.dns.replace",
            Change::Shard(_, change) => change.code(),
            Change::RememberRepository(_) => "backup.adopt",
            Change::Restore(change) => change.code(),
            Change::DataKey(change) => change.code(),
            Change::LegalHold(_, change) => change.code(),
        }
    }
}
