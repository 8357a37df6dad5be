//! The directory's commands and replies.
//!
//! These types are stored in the Raft log. Each variant of [`Change`] declares its cluster format
//! in `format.rs`, so that no older node meets a command that it cannot read.

mod code;

use crate::account::owner::OwnerChange;
use crate::account::send_as::SenderPattern;
use crate::account::user_rules::AutoReplyRule;
use crate::cluster::{NodeState, Rebalancing, ShardMove};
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
use crate::policy::permissions::PermissionsChange;
use crate::policy::sending::{DomainSendingChange, LimitChanges};
use crate::refusal::Refusal;
use crate::seal::Sealed;
use estafette_raft::NodeId;
use estafette_record::{Decode, Encode, as_bytes, nested_option};
use estafette_types::{AccountId, Address, CustomerId, Domain, DomainId, LocalPart, ShardId, Username};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// The position of a command in the Raft log, which is the same on all nodes.
#[derive(Clone, Copy, Debug, Default)]
pub struct At {
    /// Log time: the leader's clock, in milliseconds since the Unix epoch. Only a rewind decreases it.
    pub time_ms: u64,
    /// Whether the time is not confirmed, so that nothing may be dropped for its age.
    pub time_in_doubt: bool,
    /// The index of the log entry.
    pub index: u64,
    /// Random bytes from the log entry.
    pub seed: [u8; 16],
}

/// Who requests a change.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(flat)]
pub enum Actor {
    /// The server itself, for example at first start or when placing shards.
    #[n(0)] System,
    /// The CLI on the control socket, which may do everything.
    #[n(1)] Console,
    /// A logged-in account, whose permissions are checked.
    #[n(2)] Account(#[n(0)] AccountId),
}

/// Where a request came from.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(flat)]
pub enum Origin {
    /// The server itself.
    #[n(0)] Internal,
    /// The control socket.
    #[n(1)] LocalSocket,
    /// A client at this address.
    #[n(2)] Client(#[n(0)] IpAddr),
    /// An API client at this address, whose token is confined to one domain. It neither imposes nor
    /// lifts an operator's restrictions, even if the token is an operator's. The number is as
    /// in [`Origin::Token`].
    #[n(3)] DomainToken(#[n(0)] IpAddr, #[n(1)] Option<u32>),
    /// An API client at this address, with any other token. The number is its [`crate::ApiToken::id`],
    /// which is given only if the directory [has cut-offs](crate::Directory::has_cut_offs).
    #[n(4)] Token(#[n(0)] IpAddr, #[n(1)] Option<u32>),
    /// An API client at this address, whose login was valid under this [`crate::Account::generation`] of
    /// the actor. It replaces [`Origin::Client`] once the directory has cut-offs.
    #[n(5)] Login(#[n(0)] IpAddr, #[n(1)] u64),
}

impl Origin {
    /// The address of the client; `None` for the server and its control socket.
    pub fn client(self) -> Option<IpAddr> {
        match self {
            Origin::Client(address)
            | Origin::DomainToken(address, _)
            | Origin::Token(address, _)
            | Origin::Login(address, _) => Some(address),
            Origin::Internal | Origin::LocalSocket => None,
        }
    }
}

/// A change, with its actor and origin for authorization and the audit log.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Command {
    /// Who requests the change.
    #[n(0)] pub actor: Actor,
    /// Where the request came from.
    #[n(1)] pub origin: Origin,
    /// The requested change.
    #[n(2)] pub change: Change,
}

/// A change to the directory.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Change {
    /// Creates a hosting plan.
    #[n(0)] CreatePlan(#[n(0)] PlanFields),
    /// Replaces a plan's name and limits. Domains that exceed the new limits keep what they have.
    #[n(1)] ChangePlan {
        /// The plan.
        #[n(0)] plan: PlanId,
        /// The new name and limits.
        #[n(1)] fields: PlanFields,
    },
    /// Deletes a plan that no domain uses.
    #[n(2)] DeletePlan {
        /// The plan.
        #[n(0)] plan: PlanId,
    },
    /// Creates a domain with its default addresses.
    #[n(3)] CreateDomain(#[n(0)] NewDomain),
    /// Updates a domain.
    #[n(4)] ChangeDomain {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// The fields to update.
        #[n(1)] change: DomainChange,
    },
    /// Deletes a domain with its accounts, aliases and domain aliases. There is no undo.
    #[n(5)] DeleteDomain {
        /// The domain.
        #[n(0)] domain: DomainId,
    },
    /// Adds a domain alias: another domain name for the same addresses.
    #[n(6)] AddDomainAlias {
        /// The domain that the alias refers to.
        #[n(0)] domain: DomainId,
        /// The alias name.
        #[n(1)] name: Domain,
    },
    /// Removes a domain alias.
    #[n(7)] RemoveDomainAlias {
        /// The alias name.
        #[n(0)] name: Domain,
    },
    /// Creates an account.
    #[n(8)] CreateAccount {
        /// The domain of the account.
        #[n(0)] domain: DomainId,
        /// The new account.
        #[n(1)] account: NewAccount,
    },
    /// Creates an operator, who has no address and no mailbox.
    #[n(9)] CreateOperator {
        /// The login name. It must not end with a digit.
        #[n(0)] username: Username,
        /// The person's full name.
        #[n(1)] real_name: String,
        /// A hash from [`crate::login::password::Hasher`]; `None` for no password.
        #[n(2)] password_hash: Option<PasswordHash>,
    },
    /// Updates an account.
    #[n(10)] ChangeAccount {
        /// The account.
        #[n(0)] account: AccountId,
        /// The fields to update.
        #[n(1)] change: AccountChange,
    },
    /// Deletes an account, and removes it from aliases, groups and forwards. There is no undo.
    #[n(11)] DeleteAccount {
        /// The account.
        #[n(0)] account: AccountId,
    },
    /// Adds an address to an account.
    #[n(12)] AddAddress {
        /// The account.
        #[n(0)] account: AccountId,
        /// The local part of the address.
        #[n(1)] local: LocalPart,
    },
    /// Enables or disables an address of an account.
    #[n(13)] EnableAddress {
        /// The account.
        #[n(0)] account: AccountId,
        /// The local part of the address.
        #[n(1)] local: LocalPart,
        /// Whether mail to the address is accepted.
        #[n(2)] enabled: bool,
    },
    /// Removes an address other than the primary one.
    #[n(14)] RemoveAddress {
        /// The account.
        #[n(0)] account: AccountId,
        /// The local part of the address.
        #[n(1)] local: LocalPart,
    },
    /// Sets or removes a password.
    #[n(15)] SetPassword {
        /// The account.
        #[n(0)] account: AccountId,
        /// `None` removes the password, which prevents login.
        #[n(1)] password_hash: Option<PasswordHash>,
    },
    /// Enables or disables the services of an account.
    #[n(16)] SetServices {
        /// The account.
        #[n(0)] account: AccountId,
        /// The new state of every service.
        #[n(1)] services: Services,
    },
    /// Sets or removes an account's forward.
    #[n(17)] SetForwarding {
        /// The account.
        #[n(0)] account: AccountId,
        /// `None` removes the forward.
        #[n(1)] forwarding: Option<Forwarding>,
    },
    /// Changes the members of a group.
    #[n(18)] ChangeMembers {
        /// The account that acts as the group.
        #[n(0)] group: AccountId,
        /// Members to add. Duplicates are ignored.
        #[n(1)] add: Vec<Destination>,
        /// Members to remove.
        #[n(2)] remove: Vec<Destination>,
        /// Whether the group's own mailbox gets a copy; `None` leaves this unchanged.
        #[n(3)] keep_copy: Option<bool>,
    },
    /// Creates an alias.
    #[n(19)] CreateAlias(#[n(0)] NewAlias),
    /// Replaces the destinations and options of an alias.
    #[n(20)] ChangeAlias {
        /// The alias.
        #[n(0)] alias: AliasId,
        /// The new destinations.
        #[n(1)] destinations: Vec<Destination>,
        /// The new options.
        #[n(2)] options: AliasOptions,
    },
    /// Deletes an alias.
    #[n(21)] DeleteAlias {
        /// The alias.
        #[n(0)] alias: AliasId,
    },
    /// Sets the catch-all, which receives mail to unknown addresses of a domain.
    #[n(22)] SetCatchAll {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// `None` removes the catch-all.
        #[n(1)] to: Option<CatchAll>,
    },
    /// Sets the list of shards.
    #[n(23)] SetShards {
        /// Every shard that accounts may be assigned to.
        #[n(0)] shards: Vec<ShardId>,
    },
    /// Assigns an account to a shard without copying its mail.
    #[n(24)] AssignShard {
        /// The account.
        #[n(0)] account: AccountId,
        /// The new shard.
        #[n(1)] shard: ShardId,
    },
    /// Replaces the directory's settings.
    #[n(25)] SetSettings(#[n(0)] Settings),
    /// Turns a standalone node into a cluster. Idempotent for the same cluster ID.
    #[n(26)] InitCluster(#[n(0)] NewCluster),
    /// Creates a join token. Idempotent for the same secret.
    #[n(27)] CreateJoinToken {
        /// The hash of the secret. The secret itself is not stored.
        #[cbor(n(0), with = "as_bytes")] secret_hash: [u8; 32],
        /// The token's lifetime in milliseconds, counted from log time.
        #[n(1)] valid_ms: u64,
        /// The zone to assign to the joining node; `None` lets the node choose.
        #[n(2)] zone: Option<String>,
    },
    /// Revokes an unused token. An unknown token is ignored.
    #[n(28)] RevokeJoinToken {
        /// The hash of the token's secret.
        #[cbor(n(0), with = "as_bytes")] secret_hash: [u8; 32],
    },
    /// Admits a node. A retry with the same key gets the same node ID, even after the token has
    /// expired.
    #[n(29)] AdmitNode {
        /// The hash of the token's secret.
        #[cbor(n(0), with = "as_bytes")] secret_hash: [u8; 32],
        /// The hash of the node's public key.
        #[cbor(n(1), with = "as_bytes")] key_hash: [u8; 32],
        /// The advertised mesh address, as `host:port`. A retry updates it.
        #[n(2)] address: String,
        /// The failure domain, unless the token sets one. May be empty.
        #[n(3)] zone: String,
    },
    /// Updates a node.
    #[n(30)] ChangeNode {
        /// The node.
        #[n(0)] node: NodeId,
        /// The fields to update.
        #[n(1)] change: NodeChange,
    },
    /// Removes a node on which no shard is placed. Idempotent.
    #[n(31)] RemoveNode {
        /// The node.
        #[n(0)] node: NodeId,
    },
    /// Sets the desired replicas of a shard, after its group has been bootstrapped; see
    /// [`crate::Directory::bootstrap_node`].
    #[n(32)] PlaceShard {
        /// The shard.
        #[n(0)] shard: ShardId,
        /// At least one node, without duplicates.
        #[n(1)] replicas: Vec<NodeId>,
    },
    /// Adds shards with unused IDs until there are `total`.
    #[n(33)] AddShards {
        /// The desired number of shards. No shard is ever removed.
        #[n(0)] total: u32,
    },
    /// Updates the cluster's settings.
    #[n(34)] SetClusterSettings {
        /// The replication factor of shards.
        #[n(0)] replicas: u8,
        /// How long a node may be down before its replicas are replaced, in milliseconds.
        #[n(1)] replace_after_ms: u64,
    },
    /// Starts a shard move. The account stays in its shard until [`Change::FinishShardMove`].
    #[n(35)] StartShardMove {
        /// The account.
        #[n(0)] account: AccountId,
        /// The target shard.
        #[n(1)] to: ShardId,
    },
    /// Records the cutover. The whole record must match, so that a late command cannot end a newer
    /// shard move.
    #[n(36)] FinishShardMove(#[n(0)] ShardMove),
    /// Aborts a shard move. The account stays in the source shard.
    #[n(37)] AbortShardMove(#[n(0)] ShardMove),
    /// Restarts a shard move under a new `started_ms`, which fences commands of the previous
    /// attempt.
    #[n(38)] RestartShardMove(#[n(0)] ShardMove),
    /// Sets the rate limit of shard moves.
    #[n(39)] SetShardMoveRate {
        /// KiB per second, for all shard moves together.
        #[n(0)] kib_per_second: u32,
    },
    /// Updates a spam filter policy.
    #[n(40)] ChangeFilter {
        /// Whose policy it is.
        #[n(0)] scope: FilterScope,
        /// The fields to update.
        #[n(1)] change: FilterChange,
    },
    /// Sets the Bcc recipients of an address.
    #[n(41)] SetBcc {
        /// The account.
        #[n(0)] account: AccountId,
        /// The local part of the address.
        #[n(1)] local: LocalPart,
        /// The recipients; an empty list removes them.
        #[n(2)] to: Vec<Destination>,
    },
    /// Creates, replaces or removes an autoresponder.
    #[n(42)] SetResponder {
        /// The account.
        #[n(0)] account: AccountId,
        /// The autoresponder's name.
        #[n(1)] name: String,
        /// `None` removes the autoresponder.
        #[n(2)] responder: Option<Box<AutoReplyRule>>,
    },
    /// Replaces or removes an account's active Sieve script.
    #[n(43)] SetSieve {
        /// The account.
        #[n(0)] account: AccountId,
        /// The script, which the proposer has already parsed; `None` removes it.
        #[n(1)] rules: Option<String>,
    },
    /// Grants or revokes the right to use other addresses as the sender.
    #[n(44)] SetSendAs {
        /// The account that sends.
        #[n(0)] account: AccountId,
        /// The addresses. A domain administrator may grant only those of its own domains.
        #[n(1)] sender: SenderPattern,
        /// False revokes the grant.
        #[n(2)] granted: bool,
    },
    /// Updates the sending settings of a domain.
    #[n(45)] ChangeDomainSending {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// The fields to update.
        #[n(1)] change: DomainSendingChange,
    },
    /// Updates the sending limits of an account.
    #[n(46)] ChangeAccountLimits {
        /// The account.
        #[n(0)] account: AccountId,
        /// The limits to set or remove.
        #[n(1)] limits: LimitChanges,
    },
    /// Holds the outgoing mail of an account. Idempotent.
    #[n(47)] HoldSending {
        /// The account.
        #[n(0)] account: AccountId,
        /// The reason, for the operator. May be empty.
        #[n(1)] reason: String,
    },
    /// Ends the hold on the outgoing mail of an account. Idempotent.
    #[n(48)] ReleaseSending {
        /// The account.
        #[n(0)] account: AccountId,
    },
    /// Changes the DKIM keys of a domain or a domain alias.
    #[n(49)] Dkim {
        /// The name that the keys sign for.
        #[n(0)] name: Domain,
        /// The change.
        #[n(1)] change: DkimChange,
    },
    /// Changes the settings or the secrets of SRS.
    #[n(50)] Srs(#[n(0)] SrsChange),
    /// Changes a TLS certificate, or the state of its issuance.
    #[n(51)] Certificate(#[n(0)] CertificateChange),
    /// Deletes with undo, restores, or changes what a plan or domain is offered.
    #[n(52)] Hosting(#[n(0)] HostingChange),
    /// Changes a second factor, an app password, a recovery address or a single-use link.
    #[n(53)] Credential(#[n(0)] CredentialChange),
    /// Changes the settings that an account's owner manages.
    #[n(54)] Owner {
        /// The account.
        #[n(0)] account: AccountId,
        /// The change.
        #[n(1)] change: OwnerChange,
    },
    /// Changes the API tokens, the links or the session settings of an account.
    #[n(55)] SignIn {
        /// The account.
        #[n(0)] account: AccountId,
        /// The change.
        #[n(1)] change: SignInChange,
    },
    /// Changes administrators, delegates or permissions.
    #[n(56)] Permissions(#[n(0)] PermissionsChange),
    /// Starts, pauses or ends the job that copies an account's mail from another IMAP server.
    #[n(57)] ImapImport {
        /// The account that gets the mail.
        #[n(0)] account: AccountId,
        /// The change.
        #[n(1)] change: Box<crate::ImapImportChange>,
    },
    /// Renames a domain. The old name becomes a domain alias.
    #[n(58)] RenameDomain {
        /// The domain.
        #[n(0)] domain: DomainId,
        /// The new name, which is free or an alias of this domain.
        #[n(1)] name: Domain,
    },
    /// Moves an account to another domain. Its old addresses become aliases.
    #[n(59)] MoveAccount {
        /// The account.
        #[n(0)] account: AccountId,
        /// The new domain.
        #[n(1)] domain: DomainId,
        /// The local part of its address there.
        #[n(2)] local: LocalPart,
    },
    /// Raises the cluster format. The proposer has checked that every node supports it. Idempotent.
    #[n(60)] ActivateFormat {
        /// The new format.
        #[n(0)] format: u32,
    },
    /// Chooses which accounts the cluster moves by itself.
    #[n(61)] SetRebalancing(#[n(0)] Rebalancing),
    /// Creates, updates or deletes a customer.
    #[n(62)] Customer(#[n(0)] crate::CustomerChange),
    /// Sets or removes the sending limits of a customer. Only operators may.
    #[n(63)] ChangeCustomerLimits {
        /// The customer.
        #[n(0)] customer: estafette_types::CustomerId,
        /// The limits to set or remove.
        #[n(1)] limits: LimitChanges,
    },
    /// Begins or continues the erasure of an account or a customer. Only operators may.
    #[n(64)] Erasure(#[n(0)] crate::Owner, #[n(1)] crate::ErasureStep),
    /// Places a hold that [`Change::ConfirmMailing`] can end, unless the account is held already.
    #[n(65)] HoldMailing {
        /// The account.
        #[n(0)] account: AccountId,
        /// The reason, for the operator.
        #[n(1)] reason: String,
    },
    /// Ends a confirmable hold. The proposer has verified that the actor is not the suspected hijacker.
    #[n(66)] ConfirmMailing {
        /// The account.
        #[n(0)] account: AccountId,
        /// The start of the hold, which identifies it.
        #[n(1)] since_ms: u64,
        /// The end of the mailing in the account's counts.
        #[n(2)] end: crate::MailingEnd,
    },
    /// Sets or removes the source address pool of a customer. Only operators may.
    #[n(67)] SetCustomerPool(#[n(0)] estafette_types::CustomerId, #[n(1)] Option<String>),
    /// Changes the old server of a domain, or the move of an account from there.
    #[n(68)] Migration(#[n(0)] Box<crate::MigrationChange>),
    /// Changes a webhook, or records its progress or an event for it.
    #[n(72)] Webhook(#[n(0)] Box<crate::WebhookChange>),
    /// Changes who may write to an alias or a group.
    #[n(75)] List(#[n(0)] crate::ListChange),
    /// Changes the LDAP server of a customer, or the accounts and aliases that follow it.
    #[n(74)] Ldap(#[n(0)] CustomerId, #[n(1)] crate::LdapChange),
    /// Changes an identity provider, or the binding of an account to one.
    #[n(73)] OpenId(#[n(0)] Box<crate::OpenIdChange>),
    /// Creates a reseller or a support account, or changes what a reseller has. Only operators may.
    #[n(71)] Role(#[n(0)] crate::RoleChange),
    /// Updates the branding of a customer, or that of the provider for `None`.
    #[n(69)] Branding(#[n(0)] Option<CustomerId>, #[n(1)] Box<crate::BrandingChange>),
    /// Starts the cold tier, or requests work from it.
    #[n(76)] ColdTier(#[n(0)] crate::ColdTierChange),
    /// Records what the DNS says of the name of a domain, or an operator's waiver.
    #[n(77)] Claim(#[n(0)] crate::ClaimChange),
    /// Changes the settings that all nodes share. Only operators may.
    #[n(78)] SharedSettings(#[n(0)] crate::SettingsChange),
    /// Records the DNS records that the server has published for a name.
    #[n(79)] PublishDns(#[n(0)] crate::Publication),
    /// Changes the Raft group of a shard. Only operators may.
    #[n(80)] Shard(#[n(0)] ShardId, #[n(1)] crate::ShardChange),
    /// Accepts a backup repository as that of the cluster. Only operators may.
    #[n(81)] RememberRepository(#[n(0)] crate::KnownRepository),
    /// Advances the restore of the cluster. Only operators may.
    #[n(82)] Restore(#[n(0)] crate::RestoreChange),
    /// Rotates the data key. Only operators may.
    #[n(83)] DataKey(#[n(0)] crate::DataKeyChange),
    /// Replaces the retention rules of a customer, a domain or an account.
    #[n(88)] SetRetention(#[n(0)] crate::Owner, #[n(1)] Vec<estafette_model::RetentionRule>),
    /// Creates a team mailbox or a room, or changes the kind or the members of an account.
    #[n(84)] Team(#[n(0)] crate::TeamChange),
    /// Places, lifts or uses the legal hold of an account.
    #[n(90)] LegalHold(#[n(0)] AccountId, #[n(1)] crate::LegalHoldChange),
}

/// The arguments of [`Change::InitCluster`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewCluster {
    /// A random cluster ID.
    #[cbor(n(0), with = "as_bytes")] pub id: [u8; 16],
    /// The certificate of the cluster CA, in DER.
    #[cbor(n(1), with = "as_bytes")] pub authority_certificate: Vec<u8>,
    /// The private key of the cluster CA.
    #[n(2)] pub authority_key: Sealed,
    /// The ID of the first node.
    #[n(3)] pub node: NodeId,
    /// The advertised mesh address, as `host:port`.
    #[n(4)] pub address: String,
    /// The failure domain. May be empty.
    #[n(5)] pub zone: String,
    /// The hash of the node's public key.
    #[cbor(n(6), with = "as_bytes")] pub key_hash: [u8; 32],
}

/// The field of a node to update.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum NodeChange {
    /// The advertised mesh address, as `host:port`.
    #[n(0)] Address(#[n(0)] String),
    /// The failure domain. May be empty.
    #[n(1)] Zone(#[n(0)] String),
    /// Whether replicas may be placed on the node.
    #[n(2)] State(#[n(0)] NodeState),
}

/// The arguments of [`Change::CreateDomain`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewDomain {
    /// The domain name.
    #[n(0)] pub name: Domain,
    /// The prefix of the domain's usernames. If `None`, a unique one is derived from the name.
    #[n(1)] pub prefix: Option<String>,
    /// The domain's plan, customer or parent domain.
    #[n(2)] pub plan_source: PlanSource,
    /// A free-text description.
    #[n(3)] pub description: String,
    /// A contact address.
    #[n(4)] pub contact: Option<Address>,
    /// The default quota in bytes. If `None`, an equal share of the plan's storage.
    #[n(5)] pub default_quota_bytes: Option<u64>,
    /// The account that receives mail to the default addresses.
    #[n(6)] pub administrator: Administrator,
    /// Which server is responsible for its mail.
    #[cbor(n(7), default)] pub state: crate::DomainState,
    /// The language of its service mail; `None` follows the parent domain, or else the server.
    #[n(8)] pub language: Option<crate::Language>,
    /// What is known of the name's owner. With `None`, the domain is proven unless it is preparing.
    #[n(9)] pub basis: Option<crate::NameBasis>,
}

/// The administrator of a new domain.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Administrator {
    /// An account that is created with the domain. Its role is raised to domain administrator if
    /// lower.
    #[n(0)] New(#[n(0)] NewAccount),
    /// An account of the same customer.
    #[n(1)] Existing(#[n(0)] AccountId),
}

/// The arguments of [`Change::CreateAccount`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewAccount {
    /// The local part of the primary address.
    #[n(0)] pub local: LocalPart,
    /// The person's full name.
    #[n(1)] pub real_name: String,
    /// The storage quota.
    #[n(2)] pub quota: QuotaChoice,
    /// A hash from [`crate::login::password::Hasher`]; `None` for no password.
    #[n(3)] pub password_hash: Option<PasswordHash>,
    /// The account's permissions.
    #[n(4)] pub role: Role,
    /// The shard, which the proposer chooses with [`crate::Directory::emptiest_shard`].
    #[n(5)] pub shard: ShardId,
}

/// A requested storage quota.
#[rustfmt::skip]
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum QuotaChoice {
    /// The domain's default quota.
    #[default]
    #[n(0)] Default,
    /// A quota in bytes.
    #[n(1)] Bytes(#[n(0)] u64),
    /// No quota. Allowed only if the plan has no storage limit.
    #[n(2)] Unlimited,
}

/// The arguments of [`Change::CreateAlias`].
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct NewAlias {
    /// The domain of the alias address.
    #[n(0)] pub domain: DomainId,
    /// The local part of the alias address.
    #[n(1)] pub local: LocalPart,
    /// Where mail to the alias is delivered.
    #[n(2)] pub destinations: Vec<Destination>,
    /// Further delivery options.
    #[n(3)] pub options: AliasOptions,
}

/// The fields of a domain to update. `None` leaves a field unchanged.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct DomainChange {
    /// A free-text description.
    #[n(0)] pub description: Option<String>,
    /// The contact address; `Some(None)` removes it.
    #[cbor(n(1), with = "nested_option")] pub contact: Option<Option<Address>>,
    /// The default quota in bytes.
    #[n(2)] pub default_quota_bytes: Option<u64>,
    /// A new plan for the customer, which must cover its usage. Not allowed for subdomains.
    #[n(3)] pub plan: Option<PlanId>,
    /// Whether the domain is suspended.
    #[n(4)] pub suspended: Option<bool>,
    /// A new administrator. Default addresses that point only to the old one are updated.
    #[n(5)] pub administrator: Option<AccountId>,
    /// Which server is responsible for its mail.
    #[n(6)] pub state: Option<crate::DomainState>,
    /// Whether the state changes even if accounts would miss mail.
    #[cbor(n(7), default)] pub force: bool,
    /// The language of its service mail; `Some(None)` removes the choice.
    #[cbor(n(8), with = "nested_option")] pub language: Option<Option<crate::Language>>,
}

/// The fields of an account to update. `None` leaves a field unchanged.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct AccountChange {
    /// The person's full name.
    #[n(0)] pub real_name: Option<String>,
    /// The storage quota.
    #[n(1)] pub quota: Option<QuotaChoice>,
    /// The account's permissions.
    #[n(2)] pub role: Option<Role>,
    /// Whether login is disabled.
    #[n(3)] pub disabled: Option<bool>,
    /// Whether delegates are denied access.
    #[n(4)] pub locked: Option<bool>,
    /// Makes one of the account's addresses the primary one.
    #[n(5)] pub primary: Option<LocalPart>,
}

/// The result of an applied command.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum Reply {
    /// The command returns no value.
    #[n(0)] Done,
    /// The ID of the new plan.
    #[n(1)] Plan(#[n(0)] PlanId),
    /// A domain was created.
    #[n(2)] Domain {
        /// The ID of the new domain.
        #[n(0)] id: DomainId,
        /// The administrator's account.
        #[n(1)] administrator: AccountId,
        /// The administrator's username.
        #[n(2)] username: Username,
    },
    /// An account was created.
    #[n(3)] Account {
        /// The ID of the new account.
        #[n(0)] id: AccountId,
        /// The assigned username.
        #[n(1)] username: Username,
    },
    /// The ID of the new alias.
    #[n(4)] Alias(#[n(0)] AliasId),
    /// The deleted accounts, whose mailboxes can now be purged.
    #[n(5)] Removed(#[n(0)] Vec<Removed>),
    /// The node that initialized or joined the cluster.
    #[n(6)] Node(#[n(0)] NodeId),
    /// The shards that were added.
    #[n(7)] Shards(#[n(0)] Vec<ShardId>),
    /// The ID of the new customer.
    #[n(8)] Customer(#[n(0)] CustomerId),
    /// The positions of the steps of a batch that were refused.
    #[n(9)] Refused(#[n(0)] Vec<u32>),
}

/// A deleted account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct Removed {
    /// The account.
    #[n(0)] pub account: AccountId,
    /// The shard that holds its mailboxes. A moving account is listed for both of its shards.
    #[n(1)] pub shard: Option<ShardId>,
}

/// The outcome of applying a command, which is the response of its log entry.
pub type Applied = Result<Reply, Refusal>;
