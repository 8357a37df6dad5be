//! The reasons for refusing a command, each with a message and a stable code.
//!
//! Refusals are stored as responses of log entries.

use crate::login::credentials::CredentialRefusal;
use crate::policy::permissions::Denial;
use estafette_record::{Decode, Encode};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A limit of a plan.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[serde(rename_all = "kebab-case")]
#[cbor(index_only)]
pub enum LimitKind {
    /// Number of mailboxes.
    #[n(0)] Mailboxes,
    /// Sum of quotas in bytes.
    #[n(1)] Storage,
    /// Number of subdomains.
    #[n(2)] Subdomains,
    /// Number of aliases.
    #[n(3)] Aliases,
    /// Number of domains.
    #[n(4)] Domains,
}

impl fmt::Display for LimitKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            LimitKind::Mailboxes => "mailboxes",
            LimitKind::Storage => "bytes of storage",
            LimitKind::Subdomains => "subdomains",
            LimitKind::Domains => "domains",
            LimitKind::Aliases => "aliases",
        })
    }
}

impl LimitKind {
    /// Formats an amount with its noun, as in `1 mailbox` or `3GiB of storage`.
    fn amount(self, count: u64) -> String {
        match (self, count) {
            (LimitKind::Storage, _) => format!("{} of storage", self.number(count)),
            (LimitKind::Mailboxes, 1) => "1 mailbox".to_owned(),
            (LimitKind::Subdomains, 1) => "1 subdomain".to_owned(),
            (LimitKind::Aliases, 1) => "1 alias".to_owned(),
            (LimitKind::Domains, 1) => "1 domain".to_owned(),
            _ => format!("{count} {self}"),
        }
    }

    fn number(self, count: u64) -> String {
        if self == LimitKind::Storage {
            estafette_types::Size::from_bytes(count).to_string()
        } else {
            count.to_string()
        }
    }

    fn describe_growth(self, allowed: u64, total: u64) -> String {
        let allowed = self.amount(allowed);
        match total {
            u64::MAX => format!("the plan allows {allowed}, so a quota cannot be unlimited"),
            _ => format!("the plan allows {allowed}; this change needs {}", self.number(total)),
        }
    }

    fn describe_excess(self, allowed: u64, used: u64, domains: u64) -> String {
        let holder = if domains == 1 && self != LimitKind::Domains { "domain" } else { "customer" };
        let used = match (self, used) {
            (LimitKind::Storage, u64::MAX) => "an unlimited quota".to_owned(),
            (LimitKind::Storage, _) => format!("quotas of {} in total", self.number(used)),
            _ => self.amount(used),
        };
        format!("the {holder} has {used}; the plan allows {}", self.number(allowed))
    }
}

/// Why a command was refused. The directory is unchanged.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error, Encode, Decode)]
#[cbor(flat)]
pub enum Refusal {
    /// No plan has this ID or name.
    #[error("no such plan")]
    #[n(0)] UnknownPlan,
    /// No domain has this ID or name.
    #[error("no such domain")]
    #[n(1)] UnknownDomain,
    /// No account has this ID, username or address.
    #[error("no such account")]
    #[n(2)] UnknownAccount,
    /// No alias has this ID or address.
    #[error("no such alias")]
    #[n(3)] UnknownAlias,
    /// The account does not have this address.
    #[error("the account does not have the address {address}")]
    #[n(4)] UnknownAddress {
        /// The local part.
        #[n(0)] address: String,
    },
    /// The shard is not in the list of shards.
    #[error("shard {shard} does not exist")]
    #[n(5)] UnknownShard {
        /// The shard.
        #[n(0)] shard: u32,
    },
    /// A destination is neither a local username nor an address.
    #[error("'{text}' is neither a local username nor an email address")]
    #[n(6)] UnknownDestination {
        /// The rejected text.
        #[n(0)] text: String,
    },
    /// The name or address is already in use.
    #[error("{name} is already in use")]
    #[n(7)] NameTaken {
        /// The name.
        #[n(0)] name: String,
    },
    /// The prefix belongs to another domain.
    #[error("the username prefix {prefix} is already in use")]
    #[n(8)] PrefixTaken {
        /// The prefix.
        #[n(0)] prefix: String,
    },
    /// The prefix has an invalid form.
    #[error("a prefix must have 1 to 32 lower-case letters and digits, and must start and end with a letter")]
    #[n(9)] InvalidPrefix,
    /// The operator's name ends with a digit.
    #[error("the username must not end with a digit; such names are reserved for mailboxes")]
    #[n(10)] InvalidOperatorName,
    /// The name is an address literal.
    #[error("{name} is not a valid domain name")]
    #[n(11)] InvalidDomain {
        /// The name.
        #[n(0)] name: String,
    },
    /// A text is too long, is empty where that is not allowed, or contains control characters.
    #[error("{field} is invalid: it is empty, too long or contains characters that are not allowed")]
    #[n(12)] InvalidText {
        /// The field's name.
        #[n(0)] field: String,
    },
    /// The change would exceed a limit of the plan.
    #[error("{}", limit.describe_growth(*allowed, used.saturating_add(*asked)))]
    #[n(13)] PlanLimit {
        /// The kind of limit.
        #[n(0)] limit: LimitKind,
        /// The plan's limit.
        #[n(1)] allowed: u64,
        /// The current usage.
        #[n(2)] used: u64,
        /// The requested increase; `u64::MAX` for an unlimited quota.
        #[n(3)] asked: u64,
    },
    /// Domains still use the plan.
    #[error("the plan is in use by {}; assign another plan first", LimitKind::Domains.amount(u64::from(*domains)))]
    #[n(14)] PlanInUse {
        /// The number of domains.
        #[n(0)] domains: u32,
    },
    /// The domain has subdomains.
    #[error("the domain has subdomains; delete them first")]
    #[n(15)] HasSubdomains,
    /// The name is not below the parent, or the parent is itself a subdomain.
    #[error("{name} cannot be a subdomain of {parent}")]
    #[n(16)] NotSubdomain {
        /// The requested name.
        #[n(0)] name: String,
        /// The parent domain.
        #[n(1)] parent: String,
    },
    /// A subdomain cannot have its own plan.
    #[error("a subdomain shares its parent's plan; change the parent's plan instead")]
    #[n(17)] SubdomainPlan,
    /// The change would create a mail loop.
    #[error("this would create a mail loop: {}", path.join(" → "))]
    #[n(18)] AliasLoop {
        /// The names along the loop. The first and the last are equal.
        #[n(0)] path: Vec<String>,
    },
    /// The address would expand to too many recipients, or through too many levels.
    #[error("the address would expand to too many recipients or through too many levels")]
    #[n(19)] TooManyTargets,
    /// A list is too long.
    #[error("too many {field}: the limit is {max}")]
    #[n(20)] TooMany {
        /// The list's name.
        #[n(0)] field: String,
        /// The list's maximum length.
        #[n(1)] max: u64,
    },
    /// An alias or forward would have no effect.
    #[error("at least one destination is required")]
    #[n(21)] NoDestinations,
    /// The primary address cannot be removed.
    #[error("the primary address cannot be removed; make another one primary first")]
    #[n(22)] PrimaryAddress,
    /// A default address cannot be removed.
    #[error("{name} is a required address; change its destinations instead")]
    #[n(23)] DefaultAddress {
        /// The local part.
        #[n(0)] name: String,
    },
    /// The account administers a domain.
    #[error("the account administers {domain}; assign another administrator first")]
    #[n(24)] AdministratorNeeded {
        /// The domain.
        #[n(0)] domain: String,
    },
    /// No operator could log in any more.
    #[error("this is the last operator who can log in")]
    #[n(25)] LastOperator,
    /// The account or alias belongs to an unrelated domain.
    #[error("the account or alias belongs to another domain")]
    #[n(26)] OtherDomain,
    /// The account is an operator without a mailbox.
    #[error("this operator has no addresses and no mailbox")]
    #[n(27)] NoMailbox,
    /// A shard that is to be removed still has accounts.
    #[error("shard {shard} still has {accounts} accounts")]
    #[n(28)] ShardInUse {
        /// The shard.
        #[n(0)] shard: u32,
        /// The number of accounts.
        #[n(1)] accounts: u64,
    },
    /// Another rebuild of the shard has begun or ended meanwhile.
    #[error("another rebuild of shard {shard} has begun or ended meanwhile; check `estafette cluster status`")]
    #[n(82)] ShardRebuilt {
        /// The shard.
        #[n(0)] shard: u32,
    },
    /// The change must wait until a restore has replicated all mail.
    #[error("the cluster is being restored; wait for the end, which `estafette backup progress` shows")]
    #[n(83)] Restoring,
    /// The change concerns a restore, and there is none.
    #[error("no restore of the cluster is in progress")]
    #[n(84)] NotRestoring,
    /// The hash is not Argon2id in PHC string format.
    #[error("the password hash is not Argon2id in PHC form")]
    #[n(29)] PasswordHash,
    /// The actor lacks the permission.
    #[error("permission denied")]
    #[n(30)] NotAllowed,
    /// No IDs or usernames are left.
    #[error("no more IDs or usernames are available")]
    #[n(31)] Exhausted,
    /// The node already belongs to a cluster.
    #[error("this node already belongs to a cluster")]
    #[n(32)] IsCluster,
    /// The node is standalone.
    #[error("this node is not in a cluster; run `estafette cluster init` first")]
    #[n(33)] NoCluster,
    /// No node has or had this ID.
    #[error("node {node} does not exist")]
    #[n(34)] UnknownNode {
        /// The node ID.
        #[n(0)] node: u64,
    },
    /// The node was removed from the cluster.
    #[error("node {node} was removed from the cluster; it can rejoin only with an empty data directory")]
    #[n(35)] NodeRemoved {
        /// The node ID.
        #[n(0)] node: u64,
    },
    /// No token has this secret.
    #[error("unknown join token: it is mistyped, revoked or long expired")]
    #[n(36)] UnknownToken,
    /// Another node has used the token.
    #[error("the join token was already used by node {node}; create a new one")]
    #[n(37)] TokenUsed {
        /// The node ID.
        #[n(0)] node: u64,
    },
    /// The token has expired.
    #[error("the join token has expired; create a new one")]
    #[n(38)] TokenExpired,
    /// The address is not `host:port`.
    #[error("'{address}' is not a valid node address; use host:port")]
    #[n(39)] InvalidNodeAddress {
        /// The rejected text.
        #[n(0)] address: String,
    },
    /// Shards are still placed on the node.
    #[error("node {node} still holds {shards} shard(s)")]
    #[n(40)] NodeInUse {
        /// The node ID.
        #[n(0)] node: u64,
        /// The number of shards.
        #[n(1)] shards: u64,
    },
    /// A dead node cannot be given a replica.
    #[error("node {node} is marked dead and cannot receive replicas")]
    #[n(41)] NodeDead {
        /// The node ID.
        #[n(0)] node: u64,
    },
    /// No active node would remain.
    #[error("no active node would be left")]
    #[n(42)] LastNode,
    /// The list of replicas is empty.
    #[error("a shard needs at least one node")]
    #[n(43)] NoReplicas,
    /// The list of replicas contains a node twice.
    #[error("node {node} is named twice")]
    #[n(44)] NodeTwice {
        /// The node ID.
        #[n(0)] node: u64,
    },
    /// A number is too small or too large.
    #[error("{field} must be from {min} to {max}")]
    #[n(45)] OutOfRange {
        /// The field's name.
        #[n(0)] field: String,
        /// The minimum.
        #[n(1)] min: u64,
        /// The maximum.
        #[n(2)] max: u64,
    },
    /// The account is being moved.
    #[error("the account is being migrated to shard {shard}")]
    #[n(46)] ShardMoveInProgress {
        /// The target shard.
        #[n(0)] shard: u32,
    },
    /// The given shard move is not in progress.
    #[error("this migration of the account is not in progress")]
    #[n(47)] NoShardMove,
    /// The account has no autoresponder of this name.
    #[error("no auto-reply is named {name}")]
    #[n(48)] UnknownResponder {
        /// The name.
        #[n(0)] name: String,
    },
    /// The account has no such "send as" grant.
    #[error("the account has no grant to send as {sender}")]
    #[n(49)] UnknownGrant {
        /// The address or pattern.
        #[n(0)] sender: String,
    },
    /// The domain has no DKIM key with this selector.
    #[error("the domain has no DKIM key with the selector {selector}")]
    #[n(50)] UnknownDkimKey {
        /// The selector.
        #[n(0)] selector: String,
    },
    /// The active RSA key cannot be removed.
    #[error("the DKIM key {selector} signs the domain's mail; rotate to a new key first")]
    #[n(51)] DkimKeyActive {
        /// The selector.
        #[n(0)] selector: String,
    },
    /// Another key of the same algorithm is pending.
    #[error("the DKIM key {selector} is still pending; publish its record, or remove it")]
    #[n(52)] DkimKeyPending {
        /// The selector of the pending key.
        #[n(0)] selector: String,
    },
    /// The selector is not valid in the DNS.
    #[error("a selector consists of letters, digits, '-', '_' and '.', and must fit into a DNS name")]
    #[n(53)] InvalidSelector,
    /// A change of credentials was refused.
    #[error("{0}")]
    #[n(54)] Credential(#[n(0)] CredentialRefusal),
    /// A refusal that concerns the settings of an account's owner.
    #[error(transparent)]
    #[n(55)] Owner(#[n(0)] crate::account::owner::OwnerRefusal),
    /// The account is closed to the actor, or lacks a permission.
    #[error("{0}")]
    #[n(56)] Denied(#[n(0)] Denial),
    /// The change needs a cluster format that some node does not offer yet.
    #[error("this needs cluster format {format}; upgrade all nodes first, see `estafette cluster status`")]
    #[n(57)] FormatNotActive {
        /// The format that it needs.
        #[n(0)] format: u32,
    },
    /// Another change of the shared settings has come first.
    #[error("the settings have changed in the meantime; read them again, and repeat the change")]
    #[n(81)] SettingsChanged,
    /// A destination is in a domain of the same customer, but no account or alias has the address.
    #[error("no account or alias has the address {text}; {}", advice(suggestion.as_deref()))]
    #[n(58)] UnknownRecipient {
        /// The rejected address.
        #[n(0)] text: String,
        /// An existing address that is spelt similarly.
        #[n(1)] suggestion: Option<String>,
    },
    /// The account cannot take the places of the deleted one.
    #[error("the successor must be another account of the same customer, and must accept mail")]
    #[n(59)] InvalidSuccessor,
    /// A refusal that concerns a customer.
    #[error(transparent)]
    #[n(60)] Customer(#[n(0)] crate::CustomerRefusal),
    /// The account or the customer was erased, so no backup may bring it back.
    #[error("the account or customer was erased, and cannot be restored")]
    #[n(61)] Erased,
    /// A refusal that concerns the migration of a domain.
    #[error(transparent)]
    #[n(62)] Migration(#[n(0)] crate::MigrationRefusal),
    /// No webhook has this ID.
    #[error("no such webhook")]
    #[n(65)] UnknownWebhook,
    /// A refusal that concerns the name of an address, or the senders of an alias or a group.
    #[error(transparent)]
    #[n(68)] Address(#[n(0)] crate::AddressRefusal),
    /// A customer already has more than its new plan, with its extras, allows.
    #[error("{}", limit.describe_excess(*allowed, *used, *domains))]
    #[n(69)] PlanTooSmall {
        /// The kind of limit.
        #[n(0)] limit: LimitKind,
        /// The new limit.
        #[n(1)] allowed: u64,
        /// The current usage; `u64::MAX` if a quota is unlimited.
        #[n(2)] used: u64,
        /// The number of the customer's domains, without subdomains.
        #[n(3)] domains: u64,
    },
    /// A refusal that concerns an LDAP server or one of its accounts.
    #[error(transparent)]
    #[n(67)] Ldap(#[n(0)] crate::LdapRefusal),
    /// A refusal that concerns an identity provider.
    #[error(transparent)]
    #[n(66)] OpenId(#[n(0)] crate::OpenIdRefusal),
    /// A refusal that concerns a reseller or a support account.
    #[error(transparent)]
    #[n(64)] Role(#[n(0)] crate::RoleRefusal),
    /// A feature is switched off, or is not in the plan.
    #[error(transparent)]
    #[n(63)] Feature(#[n(0)] crate::FeatureRefusal),
    /// A change conflicts with a journal.
    #[error(transparent)]
    #[n(95)] Journal(#[n(0)] crate::JournalRefusal),
    /// A field of a branding is invalid.
    #[error(transparent)]
    #[n(70)] Branding(#[n(0)] crate::BrandingRefusal),
    /// The change would exceed a budget of bytes in the directory.
    #[error(transparent)]
    #[n(80)] Budget(#[n(0)] crate::BudgetRefusal),
    /// A legal hold forbids the change, or the change needs one.
    #[error(transparent)]
    #[n(90)] LegalHold(#[n(0)] crate::LegalHoldRefusal),
    /// A refusal that concerns a team mailbox or a room.
    #[error(transparent)]
    #[n(85)] Team(#[n(0)] crate::TeamRefusal),
}

fn advice(suggestion: Option<&str>) -> String {
    suggestion.map_or_else(|| "create it first".to_owned(), |address| format!("did you mean {address}?"))
}

impl Refusal {
    /// A stable error code for API clients, such as `unknown-account`.
    pub fn code(&self) -> &'static str {
        match self {
            Refusal::UnknownPlan => "unknown-plan",
            Refusal::UnknownDomain => "unknown-domain",
            Refusal::UnknownAccount => "unknown-account",
            Refusal::UnknownAlias => "unknown-alias",
            Refusal::UnknownWebhook => "unknown-webhook",
            Refusal::UnknownAddress { .. } => "unknown-address",
            Refusal::UnknownShard { .. } => "unknown-shard",
            Refusal::UnknownDestination { .. } => "unknown-destination",
            Refusal::UnknownRecipient { .. } => "unknown-recipient",
            Refusal::InvalidSuccessor => "invalid-successor",
            Refusal::NameTaken { .. } => "name-taken",
            Refusal::PrefixTaken { .. } => "prefix-taken",
            Refusal::InvalidPrefix => "invalid-prefix",
            Refusal::InvalidOperatorName => "invalid-operator-name",
            Refusal::InvalidDomain { .. } => "invalid-domain",
            Refusal::InvalidText { .. } => "invalid-text",
            Refusal::PlanLimit { .. } | Refusal::PlanTooSmall { .. } => "plan-limit",
            Refusal::Address(refusal) => refusal.code(),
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
            Refusal::Erased => "erased",
            Refusal::OtherDomain => "other-domain",
            Refusal::NoMailbox => "no-mailbox",
            Refusal::ShardInUse { .. } => "shard-in-use",
            Refusal::ShardRebuilt { .. } => "shard-rebuilt",
            Refusal::Restoring => "restoring",
            Refusal::NotRestoring => "not-restoring",
            Refusal::PasswordHash => "password-hash",
            Refusal::Credential(refusal) => refusal.code(),
            Refusal::Customer(refusal) => refusal.code(),
            Refusal::Budget(refusal) => refusal.code(),
            Refusal::LegalHold(refusal) => refusal.code(),
            Refusal::Role(refusal) => refusal.code(),
            Refusal::Team(refusal) => refusal.code(),
            Refusal::Migration(refusal) => refusal.code(),
            Refusal::Ldap(refusal) => refusal.code(),
            Refusal::OpenId(refusal) => refusal.code(),
            Refusal::Feature(refusal) => refusal.code(),
            Refusal::Journal(refusal) => refusal.code(),
            Refusal::Branding(refusal) => refusal.code(),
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
            Refusal::ShardMoveInProgress { .. } => "migration-in-progress",
            Refusal::NoShardMove => "no-migration",
            Refusal::UnknownResponder { .. } => "unknown-auto-reply",
            Refusal::Owner(refusal) => refusal.code(),
            Refusal::UnknownGrant { .. } => "unknown-grant",
            Refusal::UnknownDkimKey { .. } => "unknown-dkim-key",
            Refusal::DkimKeyActive { .. } => "dkim-key-active",
            Refusal::DkimKeyPending { .. } => "dkim-key-pending",
            Refusal::InvalidSelector => "invalid-selector",
            Refusal::FormatNotActive { .. } => "format-not-active",
            Refusal::SettingsChanged => "settings-changed",
        }
    }

    /// Whether the named object does not exist, which the API reports as 404.
    pub fn is_unknown(&self) -> bool {
        matches!(
            self,
            Refusal::UnknownPlan
                | Refusal::UnknownDomain
                | Refusal::Customer(crate::CustomerRefusal::Unknown)
                | Refusal::Role(crate::RoleRefusal::UnknownReseller)
                | Refusal::UnknownAccount
                | Refusal::UnknownAlias
                | Refusal::UnknownWebhook
                | Refusal::LegalHold(crate::LegalHoldRefusal::NotInForce)
                | Refusal::Migration(crate::MigrationRefusal::UnknownServer)
                | Refusal::UnknownResponder { .. }
                | Refusal::UnknownGrant { .. }
                | Refusal::Owner(crate::account::owner::OwnerRefusal::UnknownScript { .. })
                | Refusal::Credential(
                    CredentialRefusal::UnknownAppPassword | CredentialRefusal::UnknownLoginName
                )
                | Refusal::UnknownDkimKey { .. }
                | Refusal::UnknownNode { .. }
                | Refusal::UnknownToken
        )
    }
}
