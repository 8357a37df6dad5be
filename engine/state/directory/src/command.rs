//! The directory's commands and replies.
//!
//! These types are stored in the Raft log. Add new variants of [`Change`] and [`Reply`] at the end.
//! Changing an existing variant needs a new encoding version, and the old version must stay
//! readable. [`Change::format`] must name a new cluster format for it, or older nodes would stop at it.

use crate::account::owner::OwnerChange;
use crate::account::send_as::SenderPattern;
use crate::account::user_rules::AutoReplyRule;
use crate::cluster::{AuthorityKey, FORMAT_FIRST, FORMAT_RECOMPRESSION, Migration, NodeState, Rebalancing};
use crate::domain::certificates::CertificateChange;
use crate::domain::dkim::DkimChange;
use crate::domain::srs::SrsChange;
use crate::hosting::HostingChange;
use crate::login::credentials::CredentialChange;
use crate::login::password::PasswordHash;
use crate::login::sign_in::SignInChange;
use crate::model::{
    AliasId, AliasOptions, CatchAll, Destination, Forwarding, PlanFields, PlanId, PlanSource, Role, Services,
    Settings,
};
use crate::policy::filter::{FilterChange, FilterScope};
use crate::policy::permissions::AccessChange;
use crate::policy::sending::{DomainSendingChange, LimitChanges};
use crate::refusal::Refusal;
use estafette_raft::NodeId;
use estafette_types::{AccountId, Address, Domain, DomainId, LocalPart, ShardId, Username};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// The position of a command in the Raft log, which is the same on all nodes.
#[derive(Clone, Copy, Debug, Default)]
pub struct At {
    /// Log time: the leader's clock, in milliseconds since the Unix epoch. It never decreases.
    pub time_ms: u64,
    /// The index of the log entry.
    pub index: u64,
    /// Random bytes from the log entry.
    pub seed: [u8; 16],
}

/// Who requests a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Actor {
    /// The server itself, for example at first start or when placing shards.
    System,
    /// The CLI on the control socket, which may do everything.
    Console,
    /// A logged-in account, whose permissions are checked.
    Account(AccountId),
}

/// Where a request came from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Origin {
    /// The server itself.
    Internal,
    /// The control socket.
    LocalSocket,
    /// An API or ManageSieve client at this address.
    Client(IpAddr),
}

/// A change, with its actor and origin for authorization and the audit log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Command {
    /// Who requests the change.
    pub actor: Actor,
    /// Where the request came from.
    pub origin: Origin,
    /// The requested change.
    pub change: Change,
}

/// A change to the directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Change {
    /// Creates a hosting plan.
    CreatePlan(PlanFields),
    /// Replaces a plan's name and limits. Domains that exceed the new limits keep what they have.
    ChangePlan {
        /// The plan.
        plan: PlanId,
        /// The new name and limits.
        fields: PlanFields,
    },
    /// Deletes a plan that no domain uses.
    DeletePlan {
        /// The plan.
        plan: PlanId,
    },
    /// Creates a domain with its default addresses.
    CreateDomain(NewDomain),
    /// Updates a domain.
    ChangeDomain {
        /// The domain.
        domain: DomainId,
        /// The fields to update.
        change: DomainChange,
    },
    /// Deletes a domain with its accounts, aliases and domain aliases. There is no undo.
    DeleteDomain {
        /// The domain.
        domain: DomainId,
    },
    /// Adds a domain alias: another domain name for the same addresses.
    AddDomainAlias {
        /// The domain that the alias refers to.
        domain: DomainId,
        /// The alias name.
        name: Domain,
    },
    /// Removes a domain alias.
    RemoveDomainAlias {
        /// The alias name.
        name: Domain,
    },
    /// Creates an account.
    CreateAccount {
        /// The domain of the account.
        domain: DomainId,
        /// The new account.
        account: NewAccount,
    },
    /// Creates an operator, who has no address and no mailbox.
    CreateOperator {
        /// The login name. It must not end with a digit.
        username: Username,
        /// The person's full name.
        real_name: String,
        /// A hash from [`crate::login::password::Hasher`]; `None` for no password.
        password_hash: Option<PasswordHash>,
    },
    /// Updates an account.
    ChangeAccount {
        /// The account.
        account: AccountId,
        /// The fields to update.
        change: AccountChange,
    },
    /// Deletes an account, and removes it from aliases, groups and forwards. There is no undo.
    DeleteAccount {
        /// The account.
        account: AccountId,
    },
    /// Adds an address to an account.
    AddAddress {
        /// The account.
        account: AccountId,
        /// The local part of the address.
        local: LocalPart,
    },
    /// Enables or disables an address of an account.
    EnableAddress {
        /// The account.
        account: AccountId,
        /// The local part of the address.
        local: LocalPart,
        /// Whether mail to the address is accepted.
        enabled: bool,
    },
    /// Removes an address other than the primary one.
    RemoveAddress {
        /// The account.
        account: AccountId,
        /// The local part of the address.
        local: LocalPart,
    },
    /// Sets or removes a password.
    SetPassword {
        /// The account.
        account: AccountId,
        /// `None` removes the password, which prevents login.
        password_hash: Option<PasswordHash>,
    },
    /// Enables or disables the services of an account.
    SetServices {
        /// The account.
        account: AccountId,
        /// The new state of every service.
        services: Services,
    },
    /// Sets or removes an account's forward.
    SetForwarding {
        /// The account.
        account: AccountId,
        /// `None` removes the forward.
        forwarding: Option<Forwarding>,
    },
    /// Changes the members of a group.
    ChangeMembers {
        /// The account that acts as the group.
        group: AccountId,
        /// Members to add. Duplicates are ignored.
        add: Vec<Destination>,
        /// Members to remove.
        remove: Vec<Destination>,
        /// Whether the group's own mailbox gets a copy; `None` leaves this unchanged.
        keep_copy: Option<bool>,
    },
    /// Creates an alias.
    CreateAlias(NewAlias),
    /// Replaces the destinations and options of an alias.
    ChangeAlias {
        /// The alias.
        alias: AliasId,
        /// The new destinations.
        destinations: Vec<Destination>,
        /// The new options.
        options: AliasOptions,
    },
    /// Deletes an alias.
    DeleteAlias {
        /// The alias.
        alias: AliasId,
    },
    /// Sets the catch-all, which receives mail to unknown addresses of a domain.
    SetCatchAll {
        /// The domain.
        domain: DomainId,
        /// `None` removes the catch-all.
        to: Option<CatchAll>,
    },
    /// Sets the list of shards.
    SetShards {
        /// Every shard that accounts may be assigned to.
        shards: Vec<ShardId>,
    },
    /// Assigns an account to a shard without copying its mail.
    AssignShard {
        /// The account.
        account: AccountId,
        /// The new shard.
        shard: ShardId,
    },
    /// Replaces the directory's settings.
    SetSettings(Settings),
    /// Turns a standalone node into a cluster. Idempotent for the same cluster ID.
    InitCluster(NewCluster),
    /// Creates a join token. Idempotent for the same secret.
    CreateJoinToken {
        /// The hash of the secret. The secret itself is not stored.
        secret_hash: [u8; 32],
        /// The token's lifetime in milliseconds, counted from log time.
        valid_ms: u64,
        /// The zone to assign to the joining node; `None` lets the node choose.
        zone: Option<String>,
    },
    /// Revokes an unused token. An unknown token is ignored.
    RevokeJoinToken {
        /// The hash of the token's secret.
        secret_hash: [u8; 32],
    },
    /// Admits a node. A retry with the same key gets the same node ID, even after the token has
    /// expired.
    AdmitNode {
        /// The hash of the token's secret.
        secret_hash: [u8; 32],
        /// The hash of the node's public key.
        key_hash: [u8; 32],
        /// The advertised mesh address, as `host:port`. A retry updates it.
        address: String,
        /// The failure domain, unless the token sets one. May be empty.
        zone: String,
    },
    /// Updates a node.
    ChangeNode {
        /// The node.
        node: NodeId,
        /// The fields to update.
        change: NodeChange,
    },
    /// Removes a node on which no shard is placed. Idempotent.
    RemoveNode {
        /// The node.
        node: NodeId,
    },
    /// Sets the desired replicas of a shard, after its group has been bootstrapped; see
    /// [`crate::Directory::bootstrap_node`].
    PlaceShard {
        /// The shard.
        shard: ShardId,
        /// At least one node, without duplicates.
        replicas: Vec<NodeId>,
    },
    /// Adds shards with unused IDs until there are `total`.
    AddShards {
        /// The desired number of shards. No shard is ever removed.
        total: u32,
    },
    /// Updates the cluster's settings.
    SetClusterSettings {
        /// The replication factor of shards.
        replicas: u8,
        /// How long a node may be down before its replicas are replaced, in milliseconds.
        replace_after_ms: u64,
    },
    /// Starts a migration. The account stays in its shard until [`Change::FinishMigration`].
    StartMigration {
        /// The account.
        account: AccountId,
        /// The target shard.
        to: ShardId,
    },
    /// Records the cutover. The whole record must match, so that a late command cannot end a newer
    /// migration.
    FinishMigration(Migration),
    /// Aborts a migration. The account stays in the source shard.
    AbortMigration(Migration),
    /// Restarts a migration under a new `started_ms`, which fences commands of the previous
    /// attempt.
    RestartMigration(Migration),
    /// Sets the rate limit of migrations.
    SetMigrationRate {
        /// KiB per second, for all migrations together.
        kib_per_second: u32,
    },
    /// Updates a spam filter policy.
    ChangeFilter {
        /// Whose policy it is.
        scope: FilterScope,
        /// The fields to update.
        change: FilterChange,
    },
    /// Sets the Bcc recipients of an address.
    SetBcc {
        /// The account.
        account: AccountId,
        /// The local part of the address.
        local: LocalPart,
        /// The recipients; an empty list removes them.
        to: Vec<Destination>,
    },
    /// Creates, replaces or removes an autoresponder.
    SetResponder {
        /// The account.
        account: AccountId,
        /// The autoresponder's name.
        name: String,
        /// `None` removes the autoresponder.
        responder: Option<Box<AutoReplyRule>>,
    },
    /// Replaces or removes an account's active Sieve script.
    SetSieve {
        /// The account.
        account: AccountId,
        /// The script, which the proposer has already parsed; `None` removes it.
        rules: Option<String>,
    },
    /// Grants or revokes the right to use other addresses as the sender.
    SetSendAs {
        /// The account that sends.
        account: AccountId,
        /// The addresses. A domain administrator may grant only those of its own domains.
        sender: SenderPattern,
        /// False revokes the grant.
        granted: bool,
    },
    /// Updates the sending settings of a domain.
    ChangeDomainSending {
        /// The domain.
        domain: DomainId,
        /// The fields to update.
        change: DomainSendingChange,
    },
    /// Updates the sending limits of an account.
    ChangeAccountLimits {
        /// The account.
        account: AccountId,
        /// The limits to set or remove.
        limits: LimitChanges,
    },
    /// Holds the outgoing mail of an account. Idempotent.
    HoldSending {
        /// The account.
        account: AccountId,
        /// The reason, for the operator. May be empty.
        reason: String,
    },
    /// Ends the hold on the outgoing mail of an account. Idempotent.
    ReleaseSending {
        /// The account.
        account: AccountId,
    },
    /// Changes the DKIM keys of a domain or a domain alias.
    Dkim {
        /// The name that the keys sign for.
        name: Domain,
        /// The change.
        change: DkimChange,
    },
    /// Changes the settings or the secrets of SRS.
    Srs(SrsChange),
    /// Changes a TLS certificate, or the state of its issuance.
    Certificate(CertificateChange),
    /// Deletes with undo, restores, or changes what a plan or domain is offered.
    Hosting(HostingChange),
    /// Changes a second factor, an app password, a recovery address or a single-use link.
    Credential(CredentialChange),
    /// Changes the settings that an account's owner manages.
    Owner {
        /// The account.
        account: AccountId,
        /// The change.
        change: OwnerChange,
    },
    /// Changes the API tokens, the links or the session settings of an account.
    SignIn {
        /// The account.
        account: AccountId,
        /// The change.
        change: SignInChange,
    },
    /// Changes administrators, delegates or permissions.
    Access(AccessChange),
    /// Updates a spam filter policy and its options. It needs the rights of [`Change::ChangeFilter`].
    ChangeFilterOptions {
        /// Whose policy it is.
        scope: FilterScope,
        /// The fields to update.
        change: FilterChange,
        /// The options to update.
        options: Box<crate::FilterOptionsChange>,
    },
    /// Starts, pauses or ends the job that copies an account's mail from another IMAP server.
    ImapImport {
        /// The account that gets the mail.
        account: AccountId,
        /// The change.
        change: Box<crate::ImapImportChange>,
    },
    /// Renames a domain. The old name becomes a domain alias.
    RenameDomain {
        /// The domain.
        domain: DomainId,
        /// The new name, which is free or an alias of this domain.
        name: Domain,
    },
    /// Moves an account to another domain. Its old addresses become aliases.
    MoveAccount {
        /// The account.
        account: AccountId,
        /// The new domain.
        domain: DomainId,
        /// The local part of its address there.
        local: LocalPart,
    },
    /// Raises the cluster format. The proposer has checked that every node supports it. Idempotent.
    ActivateFormat {
        /// The new format.
        format: u32,
    },
    /// Chooses which accounts the cluster migrates by itself.
    SetRebalancing(Rebalancing),
}

/// The arguments of [`Change::InitCluster`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewCluster {
    /// A random cluster ID.
    pub id: [u8; 16],
    /// The certificate of the cluster CA, in DER.
    pub authority_certificate: Vec<u8>,
    /// The private key of the cluster CA.
    pub authority_key: AuthorityKey,
    /// The ID of the first node.
    pub node: NodeId,
    /// The advertised mesh address, as `host:port`.
    pub address: String,
    /// The failure domain. May be empty.
    pub zone: String,
    /// The hash of the node's public key.
    pub key_hash: [u8; 32],
}

/// The field of a node to update.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NodeChange {
    /// The advertised mesh address, as `host:port`.
    Address(String),
    /// The failure domain. May be empty.
    Zone(String),
    /// Whether replicas may be placed on the node.
    State(NodeState),
}

/// The arguments of [`Change::CreateDomain`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewDomain {
    /// The domain name.
    pub name: Domain,
    /// The prefix of the domain's usernames. If `None`, a unique one is derived from the name.
    pub prefix: Option<String>,
    /// The domain's plan, or its parent domain.
    pub plan_source: PlanSource,
    /// A free-text description.
    pub description: String,
    /// A contact address.
    pub contact: Option<Address>,
    /// The default quota in bytes. If `None`, an equal share of the plan's storage.
    pub default_quota_bytes: Option<u64>,
    /// The account that receives mail to the default addresses.
    pub administrator: Administrator,
}

/// The administrator of a new domain.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Administrator {
    /// An account that is created with the domain. Its role is raised to domain administrator if
    /// lower.
    New(NewAccount),
    /// An account of the parent domain. Allowed only for subdomains.
    Existing(AccountId),
}

/// The arguments of [`Change::CreateAccount`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewAccount {
    /// The local part of the primary address.
    pub local: LocalPart,
    /// The person's full name.
    pub real_name: String,
    /// The storage quota.
    pub quota: QuotaChoice,
    /// A hash from [`crate::login::password::Hasher`]; `None` for no password.
    pub password_hash: Option<PasswordHash>,
    /// The account's permissions.
    pub role: Role,
    /// The shard, which the proposer chooses with [`crate::Directory::emptiest_shard`].
    pub shard: ShardId,
}

/// A requested storage quota.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum QuotaChoice {
    /// The domain's default quota.
    #[default]
    Default,
    /// A quota in bytes.
    Bytes(u64),
    /// No quota. Allowed only if the plan has no storage limit.
    Unlimited,
}

/// The arguments of [`Change::CreateAlias`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewAlias {
    /// The domain of the alias address.
    pub domain: DomainId,
    /// The local part of the alias address.
    pub local: LocalPart,
    /// Where mail to the alias is delivered.
    pub destinations: Vec<Destination>,
    /// Further delivery options.
    pub options: AliasOptions,
}

/// The fields of a domain to update. `None` leaves a field unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DomainChange {
    /// A free-text description.
    pub description: Option<String>,
    /// The contact address; `Some(None)` removes it.
    pub contact: Option<Option<Address>>,
    /// The default quota in bytes.
    pub default_quota_bytes: Option<u64>,
    /// A new plan, which must cover the current usage. Not allowed for subdomains.
    pub plan: Option<PlanId>,
    /// Whether the domain is suspended.
    pub suspended: Option<bool>,
    /// A new administrator. Default addresses that point only to the old one are updated.
    pub administrator: Option<AccountId>,
}

/// The fields of an account to update. `None` leaves a field unchanged.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AccountChange {
    /// The person's full name.
    pub real_name: Option<String>,
    /// The storage quota.
    pub quota: Option<QuotaChoice>,
    /// The account's permissions.
    pub role: Option<Role>,
    /// Whether login is disabled.
    pub disabled: Option<bool>,
    /// Whether delegates are denied access.
    pub locked: Option<bool>,
    /// Makes one of the account's addresses the primary one.
    pub primary: Option<LocalPart>,
}

/// The result of an applied command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Reply {
    /// The command returns no value.
    Done,
    /// The ID of the new plan.
    Plan(PlanId),
    /// A domain was created.
    Domain {
        /// The ID of the new domain.
        id: DomainId,
        /// The administrator's account.
        administrator: AccountId,
        /// The administrator's username.
        username: Username,
    },
    /// An account was created.
    Account {
        /// The ID of the new account.
        id: AccountId,
        /// The assigned username.
        username: Username,
    },
    /// The ID of the new alias.
    Alias(AliasId),
    /// The deleted accounts, whose mailboxes can now be purged.
    Removed(Vec<Removed>),
    /// The node that initialized or joined the cluster.
    Node(NodeId),
    /// The shards that were added.
    Shards(Vec<ShardId>),
}

/// A deleted account.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Removed {
    /// The account.
    pub account: AccountId,
    /// The shard that holds its mailboxes. A migrating account is listed for both of its shards.
    pub shard: Option<ShardId>,
}

/// The outcome of applying a command, which is the response of its log entry.
pub type Applied = Result<Reply, Refusal>;

impl Change {
    /// The cluster format that must be active before this change may enter the log.
    pub fn format(&self) -> u32 {
        match self {
            Change::SetRebalancing(_) => FORMAT_RECOMPRESSION,
            _ => FORMAT_FIRST,
        }
    }

    /// A stable action name for the audit log, such as `account.create`.
    pub fn code(&self) -> &'static str {
        match self {
            Change::Certificate(change) => change.code(),
            Change::Credential(change) => change.code(),
            Change::Hosting(change) => change.code(),
            Change::Access(change) => change.code(),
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
            Change::SetForwarding { .. } => "account.redirection",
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
            Change::InitCluster(_) => "cluster.found",
            Change::CreateJoinToken { .. } => "cluster.token.create",
            Change::RevokeJoinToken { .. } => "cluster.token.revoke",
            Change::AdmitNode { .. } => "cluster.node.admit",
            Change::ChangeNode { .. } => "cluster.node.change",
            Change::RemoveNode { .. } => "cluster.node.remove",
            Change::PlaceShard { .. } => "cluster.shard.place",
            Change::AddShards { .. } => "cluster.shards.add",
            Change::SetClusterSettings { .. } => "cluster.replicas",
            Change::StartMigration { .. } => "account.move.begin",
            Change::FinishMigration(_) => "account.move.finish",
            Change::AbortMigration(_) => "account.move.abandon",
            Change::RestartMigration(_) => "account.move.postpone",
            Change::SetMigrationRate { .. } => "cluster.move-rate",
            Change::ChangeFilter { .. } | Change::ChangeFilterOptions { .. } => "filter.change",
            Change::SetBcc { .. } => "account.copies",
            Change::SetResponder { .. } => "account.responder",
            Change::SetSieve { .. } => "account.rules",
            Change::Owner { change, .. } => change.code(),
            Change::SetSendAs { .. } => "account.send-as",
            Change::ChangeDomainSending { .. } => "domain.sending",
            Change::ChangeAccountLimits { .. } => "account.limits",
            Change::HoldSending { .. } => "account.hold",
            Change::ReleaseSending { .. } => "account.release",
            Change::ImapImport { change, .. } => change.code(),
            Change::RenameDomain { .. } => "domain.rename",
            Change::MoveAccount { .. } => "account.domain",
            Change::ActivateFormat { .. } => "cluster.format",
            Change::SetRebalancing(_) => "cluster.rebalancing",
        }
    }
}
