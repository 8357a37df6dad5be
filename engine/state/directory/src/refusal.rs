//! The reasons for refusing a command, each with a message and a stable code.
//!
//! Refusals are stored as responses of log entries, so new variants go at the end.

use crate::login::credentials::CredentialRefusal;
use crate::policy::permissions::Denial;
use serde::{Deserialize, Serialize};
use std::fmt;

/// A limit of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LimitKind {
    /// Number of mailboxes.
    Mailboxes,
    /// Sum of quotas in bytes.
    Storage,
    /// Number of subdomains.
    Subdomains,
    /// Number of aliases.
    Aliases,
}

impl fmt::Display for LimitKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            LimitKind::Mailboxes => "mailboxes",
            LimitKind::Storage => "bytes of storage",
            LimitKind::Subdomains => "subdomains",
            LimitKind::Aliases => "aliases",
        })
    }
}

/// Why a command was refused. The directory is unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Refusal {
    /// No plan has this ID or name.
    #[error("no such plan")]
    UnknownPlan,
    /// No domain has this ID or name.
    #[error("no such domain")]
    UnknownDomain,
    /// No account has this ID, username or address.
    #[error("no such account")]
    UnknownAccount,
    /// No alias has this ID or address.
    #[error("no such alias")]
    UnknownAlias,
    /// The account does not have this address.
    #[error("the account does not have the address {address}")]
    UnknownAddress {
        /// The local part.
        address: String,
    },
    /// The shard is not in the list of shards.
    #[error("shard {shard} does not exist")]
    UnknownShard {
        /// The shard.
        shard: u32,
    },
    /// A destination is neither a local username nor an address.
    #[error("'{text}' is neither a local username nor an email address")]
    UnknownDestination {
        /// The rejected text.
        text: String,
    },
    /// The name or address is already in use.
    #[error("{name} is already in use")]
    NameTaken {
        /// The name.
        name: String,
    },
    /// The prefix belongs to another domain.
    #[error("the username prefix {prefix} is already in use")]
    PrefixTaken {
        /// The prefix.
        prefix: String,
    },
    /// The prefix has an invalid form.
    #[error("a prefix must have 1 to 32 lower-case letters and digits, and must start and end with a letter")]
    InvalidPrefix,
    /// The operator's name ends with a digit.
    #[error("an operator's name must not end with a digit; such names are reserved for accounts")]
    InvalidOperatorName,
    /// The name is an address literal.
    #[error("{name} is not a valid domain name")]
    InvalidDomain {
        /// The name.
        name: String,
    },
    /// A text is too long, is empty where that is not allowed, or contains control characters.
    #[error("{field} is invalid: it is empty, too long or contains characters that are not allowed")]
    InvalidText {
        /// The field's name.
        field: String,
    },
    /// The change would exceed a limit of the plan.
    #[error("the plan allows {allowed} {limit}; {used} are in use and {asked} more were requested")]
    PlanLimit {
        /// The kind of limit.
        limit: LimitKind,
        /// The plan's limit.
        allowed: u64,
        /// The current usage.
        used: u64,
        /// The requested increase; `u64::MAX` for an unlimited quota.
        asked: u64,
    },
    /// Domains still use the plan.
    #[error("the plan is in use by {domains} domain(s); assign them another plan first")]
    PlanInUse {
        /// The number of domains.
        domains: u32,
    },
    /// The domain has subdomains.
    #[error("the domain has subdomains; delete them first")]
    HasSubdomains,
    /// The name is not below the parent, or the parent is itself a subdomain.
    #[error("{name} cannot be a subdomain of {parent}")]
    NotSubdomain {
        /// The requested name.
        name: String,
        /// The parent domain.
        parent: String,
    },
    /// A subdomain cannot have its own plan.
    #[error("a subdomain shares its parent's plan; change the parent's plan instead")]
    SubdomainPlan,
    /// The change would create a mail loop.
    #[error("this would create a mail loop: {}", path.join(" → "))]
    AliasLoop {
        /// The names along the loop. The first and the last are equal.
        path: Vec<String>,
    },
    /// The address would expand to too many recipients, or through too many levels.
    #[error("the address would expand to too many recipients or through too many levels")]
    TooManyTargets,
    /// A list is too long.
    #[error("too many {field}: the limit is {max}")]
    TooMany {
        /// The list's name.
        field: String,
        /// The list's maximum length.
        max: u64,
    },
    /// An alias or forward would have no effect.
    #[error("at least one destination is required")]
    NoDestinations,
    /// The primary address cannot be removed.
    #[error("the primary address cannot be removed; make another one primary first")]
    PrimaryAddress,
    /// A default address cannot be removed.
    #[error("{name} is a required address; change its destinations instead")]
    DefaultAddress {
        /// The local part.
        name: String,
    },
    /// The account administers a domain.
    #[error("the account administers {domain}; assign another administrator first")]
    AdministratorNeeded {
        /// The domain.
        domain: String,
    },
    /// No operator could log in any more.
    #[error("this is the last operator who can log in")]
    LastOperator,
    /// The account or alias belongs to an unrelated domain.
    #[error("the account or alias belongs to another domain")]
    OtherDomain,
    /// The account is an operator without a mailbox.
    #[error("this operator has no addresses and no mailbox")]
    NoMailbox,
    /// A shard that is to be removed still has accounts.
    #[error("shard {shard} still has {accounts} accounts")]
    ShardInUse {
        /// The shard.
        shard: u32,
        /// The number of accounts.
        accounts: u64,
    },
    /// The hash is not Argon2id in PHC string format.
    #[error("the password hash is not Argon2id in PHC form")]
    PasswordHash,
    /// The actor lacks the permission.
    #[error("permission denied")]
    NotAllowed,
    /// No IDs or usernames are left.
    #[error("no more IDs or usernames are available")]
    Exhausted,
    /// The node already belongs to a cluster.
    #[error("this node already belongs to a cluster")]
    IsCluster,
    /// The node is standalone.
    #[error("this node is not in a cluster; run `estafette cluster init` first")]
    NoCluster,
    /// No node has or had this ID.
    #[error("node {node} does not exist")]
    UnknownNode {
        /// The node ID.
        node: u64,
    },
    /// The node was removed from the cluster.
    #[error("node {node} was removed from the cluster; it can rejoin only with an empty data directory")]
    NodeRemoved {
        /// The node ID.
        node: u64,
    },
    /// No token has this secret.
    #[error("unknown join token: it is mistyped, revoked or long expired")]
    UnknownToken,
    /// Another node has used the token.
    #[error("the join token was already used by node {node}; create a new one")]
    TokenUsed {
        /// The node ID.
        node: u64,
    },
    /// The token has expired.
    #[error("the join token has expired; create a new one")]
    TokenExpired,
    /// The address is not `host:port`.
    #[error("'{address}' is not a valid node address; use host:port")]
    InvalidNodeAddress {
        /// The rejected text.
        address: String,
    },
    /// Shards are still placed on the node.
    #[error("node {node} still holds {shards} shard(s)")]
    NodeInUse {
        /// The node ID.
        node: u64,
        /// The number of shards.
        shards: u64,
    },
    /// A dead node cannot be given a replica.
    #[error("node {node} is marked dead and cannot receive replicas")]
    NodeDead {
        /// The node ID.
        node: u64,
    },
    /// No active node would remain.
    #[error("no active node would be left")]
    LastNode,
    /// The list of replicas is empty.
    #[error("a shard needs at least one node")]
    NoReplicas,
    /// The list of replicas contains a node twice.
    #[error("node {node} is named twice")]
    NodeTwice {
        /// The node ID.
        node: u64,
    },
    /// A number is too small or too large.
    #[error("{field} must be from {min} to {max}")]
    OutOfRange {
        /// The field's name.
        field: String,
        /// The minimum.
        min: u64,
        /// The maximum.
        max: u64,
    },
    /// The account is being migrated.
    #[error("the account is being migrated to shard {shard}")]
    AccountMigrating {
        /// The target shard.
        shard: u32,
    },
    /// The given migration is not in progress.
    #[error("this migration of the account is not in progress")]
    NotMigrating,
    /// The account has no autoresponder of this name.
    #[error("no auto-reply is named {name}")]
    UnknownResponder {
        /// The name.
        name: String,
    },
    /// The account has no such "send as" grant.
    #[error("the account has no grant to send as {sender}")]
    UnknownGrant {
        /// The address or pattern.
        sender: String,
    },
    /// The domain has no DKIM key with this selector.
    #[error("the domain has no DKIM key with the selector {selector}")]
    UnknownDkimKey {
        /// The selector.
        selector: String,
    },
    /// The active RSA key cannot be removed.
    #[error("the DKIM key {selector} signs the domain's mail; rotate to a new key first")]
    DkimKeyActive {
        /// The selector.
        selector: String,
    },
    /// Another key of the same algorithm is pending.
    #[error("the DKIM key {selector} is still pending; publish its record, or remove it")]
    DkimKeyPending {
        /// The selector of the pending key.
        selector: String,
    },
    /// The selector is not valid in the DNS.
    #[error("a selector consists of letters, digits, '-', '_' and '.', and must fit into a DNS name")]
    InvalidSelector,
    /// A change of credentials was refused.
    #[error("{0}")]
    Credential(CredentialRefusal),
    /// A refusal that concerns the settings of an account's owner.
    #[error(transparent)]
    Owner(crate::account::owner::OwnerRefusal),
    /// The account is closed to the actor, or lacks a permission.
    #[error("{0}")]
    Denied(Denial),
    /// The change needs a cluster format that some node does not offer yet.
    #[error("this needs cluster format {format}; upgrade all nodes first, see `estafette cluster status`")]
    FormatNotActive {
        /// The format that it needs.
        format: u32,
    },
}

impl Refusal {
    /// A stable error code for API clients, such as `unknown-account`.
    pub fn code(&self) -> &'static str {
        match self {
            Refusal::UnknownPlan => "unknown-plan",
            Refusal::UnknownDomain => "unknown-domain",
            Refusal::UnknownAccount => "unknown-account",
            Refusal::UnknownAlias => "unknown-alias",
            Refusal::UnknownAddress { .. } => "unknown-address",
            Refusal::UnknownShard { .. } => "unknown-shard",
            Refusal::UnknownDestination { .. } => "unknown-destination",
            Refusal::NameTaken { .. } => "name-taken",
            Refusal::PrefixTaken { .. } => "prefix-taken",
            Refusal::InvalidPrefix => "invalid-prefix",
            Refusal::InvalidOperatorName => "invalid-operator-name",
            Refusal::InvalidDomain { .. } => "invalid-domain",
            Refusal::InvalidText { .. } => "invalid-text",
            Refusal::PlanLimit { .. } => "plan-limit",
            Refusal::PlanInUse { .. } => "plan-in-use",
            Refusal::HasSubdomains => "has-subdomains",
            Refusal::NotSubdomain { .. } => "not-a-subdomain",
            Refusal::SubdomainPlan => "subdomain-plan",
            Refusal::AliasLoop { .. } => "alias-loop",
            Refusal::TooManyTargets => "too-many-targets",
            Refusal::TooMany { .. } => "too-many",
            Refusal::NoDestinations => "no-destinations",
            Refusal::PrimaryAddress => "primary-address",
            Refusal::DefaultAddress { .. } => "default-address",
            Refusal::AdministratorNeeded { .. } => "administrator-needed",
            Refusal::LastOperator => "last-operator",
            Refusal::OtherDomain => "other-domain",
            Refusal::NoMailbox => "no-mailbox",
            Refusal::ShardInUse { .. } => "shard-in-use",
            Refusal::PasswordHash => "password-hash",
            Refusal::Credential(refusal) => refusal.code(),
            Refusal::NotAllowed => "not-allowed",
            Refusal::Denied(denial) => denial.code(),
            Refusal::Exhausted => "exhausted",
            Refusal::IsCluster => "already-clustered",
            Refusal::NoCluster => "not-clustered",
            Refusal::UnknownNode { .. } => "unknown-node",
            Refusal::NodeRemoved { .. } => "node-removed",
            Refusal::UnknownToken => "unknown-token",
            Refusal::TokenUsed { .. } => "token-used",
            Refusal::TokenExpired => "token-expired",
            Refusal::InvalidNodeAddress { .. } => "invalid-node-address",
            Refusal::NodeInUse { .. } => "node-in-use",
            Refusal::NodeDead { .. } => "node-dead",
            Refusal::LastNode => "last-node",
            Refusal::NoReplicas => "no-replicas",
            Refusal::NodeTwice { .. } => "node-twice",
            Refusal::OutOfRange { .. } => "out-of-range",
            Refusal::AccountMigrating { .. } => "migration-in-progress",
            Refusal::NotMigrating => "no-migration",
            Refusal::UnknownResponder { .. } => "unknown-auto-reply",
            Refusal::Owner(refusal) => refusal.code(),
            Refusal::UnknownGrant { .. } => "unknown-grant",
            Refusal::UnknownDkimKey { .. } => "unknown-dkim-key",
            Refusal::DkimKeyActive { .. } => "dkim-key-active",
            Refusal::DkimKeyPending { .. } => "dkim-key-pending",
            Refusal::InvalidSelector => "invalid-selector",
            Refusal::FormatNotActive { .. } => "format-not-active",
        }
    }

    /// Whether the named object does not exist, which the API reports as 404.
    pub fn is_unknown(&self) -> bool {
        matches!(
            self,
            Refusal::UnknownPlan
                | Refusal::UnknownDomain
                | Refusal::UnknownAccount
                | Refusal::UnknownAlias
                | Refusal::UnknownResponder { .. }
                | Refusal::UnknownGrant { .. }
                | Refusal::Owner(crate::account::owner::OwnerRefusal::UnknownScript { .. })
                | Refusal::Credential(CredentialRefusal::UnknownAppPassword)
                | Refusal::UnknownDkimKey { .. }
                | Refusal::UnknownNode { .. }
                | Refusal::UnknownToken
        )
    }
}
