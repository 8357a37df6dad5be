//! The tables of the directory. Loading, deletion, undo, purge, the move to another domain and the
//! restore from a backup all follow these declarations; [`super::table`] explains them.
//!
//! Invariants:
//! - The numbers are on disk: never change or reuse one. 254 and 255 belong to the audit log.
//! - Rows are loaded in the order of the numbers, which is also the order of this list. A table comes
//!   after the tables that its index needs.

use crate::account::acl::AclRecord;
use crate::account::declines::{self, Declines};
use crate::account::imap_import::ImapImport;
use crate::account::owner::{Disposable, OwnerSettings};
use crate::account::pause::ForwardPause;
use crate::account::scripts::ScriptLibrary;
use crate::account::send_as::{Grants, translate_grants};
use crate::account::user_rules::UserRules;
use crate::authorship::Authors;
use crate::authorship::servers::ServerAuthors;
use crate::budget::CustomerBudgets;
use crate::cluster::shard_groups::ShardGroup;
use crate::cluster::shared_settings::{SettingsRevision, SettingsState, SharedSetting};
use crate::cluster::{Cluster, ClusterNode, ClusterOptions, FormerNode, JoinToken, Placement, ShardMove};
use crate::customer::Customer;
use crate::destinations::names::{self, FormerName, FormerNamesByAge, LocalName};
use crate::destinations::redirects::{self, Redirects};
use crate::domain::certificates::{CertifiedHost, NodeNames};
use crate::domain::dkim::DkimKey;
use crate::domain::published::PublishedRecords;
use crate::domain::srs::SrsSettings;
use crate::erasure::Erasure;
use crate::error::Error;
use crate::hosting::branding::Branding;
use crate::hosting::journaling::DomainJournal;
use crate::hosting::signature::SignatureTemplate;
use crate::hosting::{DeletedAccount, DeletedDomain, Reference};
use crate::image::ldap;
use crate::image::migration::{review_membership, review_move, review_server, without_master};
use crate::image::openid::{review_binding, review_provider, without_client_secret};
use crate::image::provenance::Provenance;
use crate::image::review;
use crate::image::secrets::{self, only_secrets};
use crate::image::tombstone::{Review, Tombstone};
use crate::ldap::password::LdapPassword;
use crate::ldap::{LdapAliasKind, LdapId, LdapLink, LdapSource};
use crate::legal_hold::{LegalHoldRecord, LegalHoldUsage};
use crate::lists::mailing::MailingList;
use crate::lists::{AllowedSenders, GroupPolicy};
use crate::login::announcements::Announcements;
use crate::login::credentials::{AccountCredentials, ClusterCredentials};
use crate::login::cut_off::{self, IssuedPassword, IssuerKey};
use crate::login::names::{self as login_names, LoginNames};
use crate::login::passkeys;
use crate::login::scram::ScramVerifiers;
use crate::login::sign_in::SignInRecord;
use crate::migration::{
    AccountMigration, Membership, OldPassword, OldServer, OldServerId, Waves, own_server_key, retired_in,
};
use crate::model::{Account, Alias, AliasId, Counters, HostedDomain, Plan, PlanId, Prefix, Settings};
use crate::openid::{self, OpenIdBinding, OpenIdProvider};
use crate::policy::filter::{FilterPolicy, FilterScope};
use crate::policy::filter_lists::{FilterEntries, FilterEntry};
use crate::policy::imposed::Restriction;
use crate::policy::permissions::{Delegated, DomainAccess, PermissionChoices};
use crate::policy::retention;
use crate::policy::sending::{AccountSending, DomainSending, SendingLimits};
use crate::resolve::Node;
use crate::roles::{Allowance, Resale};
use crate::seal::Sealed;
use crate::store::compact::{NameIndex, Packed};
use crate::store::cost::{Ledger, RowCost, row_cost, to_key, to_name_holder, to_nobody};
use crate::store::indexes::{self as index, DomainEntry, Referrer};
use crate::store::journal::Journal;
use crate::store::references::{IdMap, References, fields};
use crate::store::rows::{read_row, row_key, table_of};
use crate::store::table::Lifetime::{SetAside, UntilDeletion, UntilMove, UntilPurge};
use crate::store::table::Restore::{Copied, Never, Recreated, WithServer};
use crate::store::table::{Indexing, Lifetime, Memory, Owner, Restore, Selection, Table, tables};
use crate::webhook::{QuotaState, Webhook};
use estafette_model::RetentionRule;
use estafette_raft::NodeId;
use estafette_record::encode;
use estafette_types::{AccountId, CustomerId, Domain, DomainId, ShardId};
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

tables! {
    /// All directory records and their indexes.
    #[derive(Debug, Default, PartialEq)]
    pub struct Directory {
        pub(crate) journal: Journal,
        /// The bytes that each owner has in the directory.
        pub(crate) ledger: Ledger,
        /// The domains that a command in slices has only partly written. Their mail is deferred.
        pub(crate) changing: Vec<DomainId>,
        pub(crate) plan_customers: BTreeMap<PlanId, BTreeSet<CustomerId>>,
        /// Customers by lower-case name.
        pub(crate) customer_names: NameIndex,
        /// Each customer with its domains and subdomains.
        pub(crate) customer_domains: BTreeSet<(CustomerId, DomainId)>,
        /// Domain names and domain aliases.
        pub(crate) names: HashMap<Domain, DomainId>,
        /// The customers whose storage is full.
        pub(crate) full_customers: BTreeSet<CustomerId>,
        /// The domains that have host names of their own.
        pub(crate) domains_with_hosts: BTreeSet<DomainId>,
        /// The domains that are preparing, which include all claims.
        pub(crate) preparing: BTreeSet<DomainId>,
        /// The domains that are migrating.
        pub(crate) migrating: BTreeSet<DomainId>,
        /// Each shared old server with its domains, which may be deleted.
        pub(crate) members_by_old_server: BTreeSet<(OldServerId, DomainId)>,
        /// The accounts that are queued, copying or switching, and may be deleted.
        pub(crate) moving_accounts: BTreeSet<AccountId>,
        /// Accounts by username.
        pub(crate) usernames: NameIndex,
        /// Each further login name in lower case, with its account, which may be deleted.
        pub(crate) login_name_holders: BTreeSet<(String, AccountId)>,
        /// Accounts by domain ID and lower-case local part.
        pub(crate) account_addresses: NameIndex,
        /// Aliases, likewise.
        pub(crate) alias_addresses: NameIndex,
        /// All operators, with or without a mailbox.
        pub(crate) operators: BTreeSet<AccountId>,
        pub(crate) resellers_and_support: BTreeSet<AccountId>,
        /// Each reseller with its customers.
        pub(crate) resold: BTreeSet<(AccountId, CustomerId)>,
        /// For each account, the records that name it as a destination.
        pub(crate) referrers: BTreeMap<AccountId, BTreeSet<Referrer>>,
        /// For each alias, which may be deleted, the records that are bound to it.
        pub(crate) alias_referrers: BTreeMap<AliasId, BTreeSet<Referrer>>,
        /// The aliases from which everyone in their domain may send.
        pub(crate) aliases_for_all: BTreeSet<(DomainId, AliasId)>,
        /// The accounts that have members or a forward.
        pub(crate) forwarders: BTreeSet<AccountId>,
        pub(crate) former_names_by_age: FormerNamesByAge,
        /// For each domain name, the records that have an unbound address in it as a destination.
        pub(crate) domain_referrers: BTreeMap<Domain, BTreeSet<Referrer>>,
        /// The same records by the hashes of those addresses; see [`crate::destinations::unbound`].
        pub(crate) address_referrers: BTreeSet<(u64, Referrer)>,
        pub(crate) shard_load: BTreeMap<ShardId, u64>,
        /// Each account with the records whose declared `references` name it.
        pub(crate) references: BTreeSet<(AccountId, RecordName)>,
        /// The time at which each record of announcements is due.
        pub(crate) announcement_times: BTreeSet<(u64, AccountId)>,
        /// Each user handle of a passkey with its account, which may be deleted.
        pub(crate) passkey_holders: BTreeSet<([u8; 16], AccountId)>,
        pub(crate) passwords_by_issuer: BTreeSet<IssuerKey>,
        /// Each author with the times of its settings and their holders.
        pub(crate) holders_by_author: BTreeSet<(AccountId, u64, Node)>,
        /// Each archive mailbox with the domains whose journals go there, and may be deleted.
        pub(crate) archive_mailboxes: BTreeSet<(AccountId, DomainId)>,
        /// The same for the domain name of each archive on another server.
        pub(crate) remote_archives: BTreeSet<(Domain, DomainId)>,
        /// The accounts that have API tokens.
        pub(crate) token_holders: BTreeSet<AccountId>,
        /// Each account that has made grants, under each of its grantees. Its domain stands for `anyone`.
        pub(crate) acl_owners: BTreeSet<(Owner, AccountId)>,
        pub(crate) disposables_by_owner: BTreeSet<(AccountId, AliasId)>,
        /// The expiry times of disposable aliases that have not taken effect yet.
        pub(crate) expiries: BTreeSet<(u64, AliasId)>,
        /// The deleted accounts by their domain, which may be deleted too.
        pub(crate) deleted_by_domain: BTreeSet<(Option<DomainId>, AccountId)>,
        /// Each erased object with its creation time and the subject of its erasure.
        pub(crate) erased: BTreeSet<(Owner, u64, Owner)>,
        pub(crate) owners_by_provenance: BTreeMap<Provenance, BTreeSet<Owner>>,
        pub(crate) unfinished_erasures: BTreeSet<Owner>,
        /// Each LDAP entry with its account, which may be deleted.
        pub(crate) ldap_entries: BTreeSet<(CustomerId, LdapId, AccountId)>,
        /// The issuer of each customer's identity provider whose access tokens are accepted.
        pub(crate) token_issuers: BTreeSet<(String, CustomerId)>,
        /// The issuer and the subject of each binding, with its account, which may be deleted.
        pub(crate) openid_subjects: BTreeSet<(String, String, AccountId)>,
        /// Each customer with its accounts under legal hold, and the bytes of their deleted data.
        pub(crate) legal_hold_sizes: BTreeSet<(CustomerId, AccountId, u64)>,
    }

    singletons {
        1 Counters(Counters) in counters;
        2 Settings(Settings) in settings;
        3 Shards(Vec<ShardId>) in shards;
        4 Options(ClusterOptions) in options;
        5 Srs(SrsSettings) in srs;
        6 ClusterCredentials(ClusterCredentials) in cluster_credentials;
        7 ProviderBranding(Branding) in provider_branding;
        8 SettingsState(SettingsState) in settings_state;
    }

    tables {
        16 ShardGroup(ShardId => ShardGroup) in shard_groups: BTreeMap<ShardId, ShardGroup> { ..Table::SERVER }
        17 SharedSetting(String => SharedSetting) in shared_settings: BTreeMap<String, SharedSetting> {
            ..Table::SERVER
        }
        18 SettingsRevision(u64 => SettingsRevision) in settings_history: BTreeMap<u64, SettingsRevision> {
            ..Table::SERVER
        }
        19 PublishedRecords(Domain => PublishedRecords)
        in published_records: BTreeMap<Domain, PublishedRecords> { ..Table::SERVER }
        20 Cluster(() => Cluster) in cluster: BTreeMap<(), Cluster> { ..Table::MEMBERSHIP }
        21 Node(NodeId => ClusterNode) by id in nodes: BTreeMap<NodeId, ClusterNode> { ..Table::MEMBERSHIP }
        22 FormerNode(NodeId => FormerNode) by id in former_nodes: BTreeMap<NodeId, FormerNode> {
            ..Table::MEMBERSHIP
        }
        23 JoinToken([u8; 32] => JoinToken) by secret_hash in join_tokens: BTreeMap<[u8; 32], JoinToken> {
            ..Table::MEMBERSHIP
        }
        24 Placement(ShardId => Placement) by shard in placements: BTreeMap<ShardId, Placement> {
            ..Table::MEMBERSHIP
        }
        25 NodeNames(NodeId => NodeNames) in node_names: BTreeMap<NodeId, NodeNames> { ..Table::SERVER }
        26 Certificate(String => CertifiedHost) by name in certificates: Shared<String, CertifiedHost> {
            ..Table::SERVER
        }
        /// The credentials at each CA, by the URL of its ACME directory.
        27 AcmeAccount(String => Sealed) in acme_accounts: BTreeMap<String, Sealed> {
            ..Table::SERVER
        }
        28 Plan(PlanId => Plan) by id in plans: BTreeMap<PlanId, Plan> { ..Table::SERVER }
        29 Prefix(String => Prefix) by name in prefixes: BTreeMap<String, Prefix> {
            references: fields!(domain), ..Table::SERVER
        }

        30 Customer(CustomerId => Customer) by id in customers: BTreeMap<CustomerId, Customer> {
            owner: customer, lifetime: UntilPurge, restore: Recreated, cost: to_key,
            references: fields!(id), index: Some(index::customer),
            secrets: None, review: Some(review::customer),
        }
        /// An image must not choose a reseller. A purged customer gets its last one from its tombstone.
        31 Resale(CustomerId => Resale) in resales: BTreeMap<CustomerId, Resale> {
            owner: customer, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: Some(Resale::index), secrets: None, review: None,
        }
        35 Webhook(String => Webhook) by id in webhooks: Shared<String, Webhook> {
            references: Some(Webhook::translate), ..Table::SERVER
        }
        37 ServerOpenId(() => OpenIdProvider) in server_openid: Shared<(), OpenIdProvider> { ..Table::SERVER }
        40 CustomerSending(CustomerId => SendingLimits)
        in customer_sending: BTreeMap<CustomerId, SendingLimits> {
            owner: customer, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::customer_sending),
        }
        41 CustomerBranding(CustomerId => Branding) in customer_brandings: BTreeMap<CustomerId, Branding> {
            owner: customer, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: fields!(sender), index: None, secrets: None, review: None,
        }
        /// An image must not choose its own budgets, so a customer that returns from one has the defaults.
        42 Budgets(CustomerId => CustomerBudgets) in budgets: BTreeMap<CustomerId, CustomerBudgets> {
            owner: customer, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: None, secrets: None, review: None,
        }
        45 CustomerOpenId(CustomerId => OpenIdProvider)
        in customer_openid: Shared<CustomerId, OpenIdProvider> {
            owner: customer, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: Some(OpenIdProvider::translate), index: Some(openid::index_provider),
            secrets: Some(without_client_secret), review: Some(review_provider),
        }
        47 LdapSource(CustomerId => LdapSource) in ldap_sources: BTreeMap<CustomerId, LdapSource> {
            owner: customer, lifetime: UntilPurge, restore: Copied, references: None, index: None,
            cost: to_key,
            secrets: Some(ldap::without_password), review: Some(ldap::review_source),
        }

        /// An undo takes the record from [`DeletedDomain::domain`].
        60 Domain(DomainId => HostedDomain) by id in domains: BTreeMap<DomainId, DomainEntry> {
            owner: domain, lifetime: UntilDeletion, restore: Recreated, cost: to_key,
            references: fields!(id, customer, parent, administrator, catch_all), index: Some(index::domain),
            secrets: None, review: Some(review::domain),
        }
        61 DomainAlias(Domain => DomainId) in domain_aliases: BTreeMap<Domain, DomainId> {
            owner: domain_by_name, lifetime: SetAside, restore: Copied,
            cost: |_, _, id| Some(Owner::Domain(*id)),
            references: Some(DomainId::translate), index: Some(index::domain_alias),
            secrets: None, review: Some(review::domain_alias),
        }
        /// The keys of each domain and domain alias, oldest first.
        62 Dkim(Domain => Vec<DkimKey>) in dkim: BTreeMap<Domain, Vec<DkimKey>> {
            owner: domain_by_name, lifetime: SetAside, restore: Copied, cost: to_name_holder,
            references: None, index: None, secrets: Some(only_secrets), review: Some(review::dkim),
        }
        63 Alias(AliasId => Alias) by id in aliases: Packed<Alias> {
            owner: domain_by_alias, lifetime: SetAside, restore: Recreated,
            cost: |_, _, alias| Some(Owner::Domain(alias.domain)),
            references: fields!(id, domain, destinations), index: Some(index::alias),
            secrets: None, review: Some(review::alias),
        }
        64 DomainAccess(DomainId => DomainAccess) in domain_access: BTreeMap<DomainId, DomainAccess> {
            owner: domain, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: fields!(administrators, delegates), index: None,
            secrets: None, review: Some(review::access),
        }
        65 DomainSending(DomainId => DomainSending) in domain_sending: BTreeMap<DomainId, DomainSending> {
            owner: domain, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::domain_sending),
        }
        /// The references of a deleted object are examined when the deletion is undone.
        66 DeletedDomain(DomainId => DeletedDomain) by domain.id
        in deleted_domains: Shared<DomainId, DeletedDomain> {
            owner: domain, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: None, secrets: Some(only_secrets), review: None,
        }
        /// The permissions of the accounts that set none of their own.
        67 PermissionDefaults(DomainId => PermissionChoices)
        in permission_defaults: BTreeMap<DomainId, PermissionChoices> {
            owner: domain, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::permissions),
        }
        /// The free names that an account or alias has had. They outlast the purge of that account.
        68 FormerName(LocalName => FormerName) in former_names: BTreeMap<LocalName, FormerName> {
            owner: names::of_domain, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: Some(names::index), secrets: None, review: None,
        }
        /// A shared old server has no owner, and so returns only with the whole server.
        69 OldServer(OldServerId => OldServer) in old_servers: Shared<OldServerId, OldServer> {
            owner: own_server_key, lifetime: UntilPurge, restore: Copied,
            cost: |_, id, _| id.owner().map(Owner::Domain),
            references: None, index: None, secrets: Some(without_master), review: Some(review_server),
        }
        /// The names of deleted accounts, whose logins no longer go to the old server.
        70 RetiredLogin(LocalName => ()) in retired_logins: BTreeMap<LocalName, ()> {
            owner: retired_in, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: None,
        }
        /// The digests of the names that several customers have claimed, or that were domain aliases. Each
        /// names the customer that has caused it and pays for it, and outlasts that customer.
        71 DisputedName([u8; 32] => CustomerId) in disputed_names: BTreeMap<[u8; 32], CustomerId> {
            cost: |_, _, payer| Some(Owner::Customer(*payer)), ..Table::SERVER
        }
        /// The aliases that the sync with an LDAP server maintains. The cost of each alias covers its mark.
        73 LdapAlias(AliasId => LdapAliasKind) in ldap_aliases: BTreeMap<AliasId, LdapAliasKind> {
            owner: domain_by_alias, lifetime: SetAside, restore: Copied, cost: to_nobody,
            references: None, index: None, secrets: None, review: None,
        }
        /// The shared old server of each domain that belongs to one.
        74 Membership(DomainId => Membership) in old_server_members: BTreeMap<DomainId, Membership> {
            owner: domain, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: Some(Membership::index), secrets: None, review: Some(review_membership),
        }
        /// The move of all domains of each shared old server.
        75 Waves(OldServerId => Waves) in server_waves: BTreeMap<OldServerId, Waves> { ..Table::SERVER }

        /// An undo takes the record from [`DeletedAccount::account`].
        100 Account(AccountId => Account) by id in accounts: Packed<Account> {
            owner: account, lifetime: UntilDeletion, restore: Recreated, cost: to_key,
            references: Some(Account::translate), index: Some(index::account),
            secrets: Some(secrets::account), review: Some(review::account),
        }
        /// The server, each domain and each account can have a policy.
        101 Filter(FilterScope => FilterPolicy) in filters: Shared<FilterScope, FilterPolicy> {
            owner: filter_scope, lifetime: UntilPurge, restore: Copied,
            cost: |_, scope, _| scope.owner(),
            references: None, index: None, secrets: None, review: None,
        }
        102 OwnerSettings(AccountId => OwnerSettings) in owner_settings: BTreeMap<AccountId, OwnerSettings> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: fields!(paused_forwarding), index: None, secrets: None, review: None,
        }
        103 UserRules(AccountId => UserRules) in user_rules: Shared<AccountId, UserRules> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: Some(UserRules::translate), index: Some(index::user_rules),
            secrets: None, review: Some(review::user_rules),
        }
        104 ScriptLibrary(AccountId => ScriptLibrary) in libraries: Shared<AccountId, ScriptLibrary> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::library),
        }
        105 Permissions(AccountId => PermissionChoices)
        in permissions: BTreeMap<AccountId, PermissionChoices> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::permissions),
        }
        106 AccountSending(AccountId => AccountSending)
        in account_sending: BTreeMap<AccountId, AccountSending> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::account_sending),
        }
        107 Delegated(AccountId => Delegated) in delegated: BTreeMap<AccountId, Delegated> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: fields!(forwards), index: None, secrets: None, review: None,
        }
        108 SendAs(AccountId => Grants) in send_as: BTreeMap<AccountId, Grants> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: Some(translate_grants), index: None, secrets: None, review: Some(review::send_as),
        }
        /// The move of an account to another domain ends some grants; see `Draft::move_grants`.
        109 Acl(AccountId => AclRecord) by owner in acls: BTreeMap<AccountId, AclRecord> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: fields!(owner, domain, grants), index: Some(index::acl),
            secrets: None, review: Some(review::acl),
        }
        110 Credentials(AccountId => AccountCredentials)
        in credentials: BTreeMap<AccountId, AccountCredentials> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: Some(passkeys::index),
            secrets: Some(secrets::credentials), review: Some(review::credentials),
        }
        /// Most accounts have verifiers but no other credentials, so a table of their own saves memory.
        111 Scram(AccountId => ScramVerifiers) in scram: BTreeMap<AccountId, ScramVerifiers> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: Some(only_secrets), review: Some(review::scram),
        }
        112 SignIn(AccountId => SignInRecord) in sign_ins: Shared<AccountId, SignInRecord> {
            owner: account, lifetime: SetAside, restore: Copied, cost: to_key,
            references: Some(SignInRecord::translate), index: Some(index::sign_in),
            secrets: Some(secrets::sign_in), review: Some(review::sign_in),
        }
        113 Disposable(AliasId => Disposable) by alias in disposables: BTreeMap<AliasId, Disposable> {
            owner: account_by_disposable, lifetime: UntilPurge, restore: Copied,
            cost: |_, _, one| Some(Owner::Account(one.owner)),
            references: fields!(alias, owner), index: Some(index::disposable),
            secrets: None, review: Some(review::disposable),
        }
        114 ImapImport(AccountId => ImapImport) by account in imap_imports: BTreeMap<AccountId, ImapImport> {
            owner: account, lifetime: UntilDeletion, restore: WithServer, cost: to_key,
            references: fields!(account), index: None, secrets: Some(secrets::imap_import), review: None,
        }
        115 ShardMove(AccountId => ShardMove) by account in shard_moves: BTreeMap<AccountId, ShardMove> {
            owner: account, lifetime: UntilDeletion, restore: Never, cost: to_key,
            references: fields!(account), index: None, secrets: None, review: None,
        }
        116 DeletedAccount(AccountId => DeletedAccount) by account.id
        in deleted_accounts: Shared<AccountId, DeletedAccount> {
            owner: account, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: Some(index::deleted_account), secrets: Some(only_secrets), review: None,
        }
        /// The places from which a deletion has taken an account.
        117 Detached(AccountId => Vec<Reference>) in detached: BTreeMap<AccountId, Vec<Reference>> {
            owner: account, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: None, secrets: None, review: None,
        }
        118 Announcements(AccountId => Announcements) in announcements: BTreeMap<AccountId, Announcements> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: Some(Announcements::index), secrets: None, review: None,
        }
        119 Redirects(AccountId => Redirects) in redirects: BTreeMap<AccountId, Redirects> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: Some(redirects::translate), index: Some(index::redirects),
            secrets: None, review: None,
        }
        /// The things that an operator has switched off in an account or a domain.
        120 Restrictions(Owner => BTreeSet<Restriction>)
        in restrictions: BTreeMap<Owner, BTreeSet<Restriction>> {
            owner: any, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::restrictions),
        }
        /// The permissions that an operator has chosen, which an administrator can only lower.
        121 PermissionCeiling(Owner => PermissionChoices)
        in permission_ceilings: BTreeMap<Owner, PermissionChoices> {
            owner: any, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::ceiling),
        }
        /// The state of each owner at its latest deletion. It is the server's, and outlasts the purge.
        122 Tombstone(Owner => Tombstone) in tombstones: BTreeMap<Owner, Tombstone> { ..Table::SERVER }
        /// The accounts whose mail has yet to be installed in their shards.
        123 AwaitsData(AccountId => ()) in awaiting_data: BTreeMap<AccountId, ()> {
            owner: account, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: None, secrets: None, review: None,
        }
        /// The source of each owner that came from elsewhere. It is the server's, and outlasts an erasure.
        124 Provenance(Owner => Provenance) in provenances: BTreeMap<Owner, Provenance> {
            index: Some(Provenance::index), ..Table::SERVER
        }
        126 Erasure(Owner => Erasure) in erasures: BTreeMap<Owner, Erasure> {
            index: Some(Erasure::index), ..Table::SERVER
        }
        127 Migration(AccountId => AccountMigration) in migrations: BTreeMap<AccountId, AccountMigration> {
            owner: account, lifetime: UntilMove, restore: Copied, cost: to_key,
            references: None, index: Some(AccountMigration::index), secrets: None, review: Some(review_move),
        }
        /// A password must not return on its own, because the domain may have another old server by then.
        128 OldPassword(AccountId => OldPassword) in old_passwords: BTreeMap<AccountId, OldPassword> {
            owner: account, lifetime: UntilMove, restore: WithServer, cost: to_key,
            references: None, index: None, secrets: Some(only_secrets), review: None,
        }
        129 LoginNames(AccountId => LoginNames) in login_names: BTreeMap<AccountId, LoginNames> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: Some(login_names::index),
            secrets: None, review: Some(review::login_names),
        }
        132 OpenIdBinding(AccountId => OpenIdBinding) in openid_bindings: BTreeMap<AccountId, OpenIdBinding> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: Some(openid::index_binding), secrets: None, review: Some(review_binding),
        }
        134 LdapLink(AccountId => LdapLink) in ldap_links: BTreeMap<AccountId, LdapLink> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: fields!(customer), index: Some(crate::ldap::index),
            secrets: None, review: Some(ldap::review_link),
        }
        /// Every reseller has one.
        136 Allowance(AccountId => Allowance) in allowances: BTreeMap<AccountId, Allowance> {
            owner: account, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: None, secrets: None, review: None,
        }
        /// The allowed senders of each alias and group that has a list of them.
        137 AllowedSenders(Node => AllowedSenders) in allowed_senders: BTreeMap<Node, AllowedSenders> {
            owner: list, lifetime: SetAside, restore: Copied,
            cost: |_, _, all| Some(all.holder),
            references: fields!(holder, entries), index: None,
            secrets: None, review: Some(review::allowed_senders),
        }
        138 GroupPolicy(AccountId => GroupPolicy) in group_policies: BTreeMap<AccountId, GroupPolicy> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::group_policy),
        }
        /// The mailboxes that were last reported to webhooks as nearly full, or as full.
        139 QuotaState(AccountId => QuotaState) in quota_states: BTreeMap<AccountId, QuotaState> {
            owner: account, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: None, secrets: None, review: None,
        }
        /// The entries of the lists of each filter policy.
        140 FilterEntry(FilterEntry => ()) in filter_entries: FilterEntries {
            owner: filter_entries, lifetime: UntilPurge, restore: Copied,
            cost: |_, entry, ()| entry.scope.owner(),
            references: None, index: None, secrets: None, review: None,
        }
        /// The issuer is no declared reference, because its purge would then write a row for each password.
        /// Its ID means nothing on another server, so no image has the record.
        142 IssuedPassword(AccountId => IssuedPassword)
        in issued_passwords: BTreeMap<AccountId, IssuedPassword> {
            owner: account, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: Some(cut_off::index_password), secrets: None, review: None,
        }
        /// The tags depend on the data key. An account that returns without them still has its cut-off.
        143 LdapPassword(AccountId => LdapPassword) in ldap_passwords: BTreeMap<AccountId, LdapPassword> {
            owner: account, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: None, secrets: Some(only_secrets), review: None,
        }
        145 ForwardPause(AccountId => ForwardPause) in forward_pauses: BTreeMap<AccountId, ForwardPause> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(review::forward_pause),
        }
        /// The shares that an account has declined, by their owners.
        146 Declines(AccountId => Declines) in declines: BTreeMap<AccountId, Declines> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: Some(declines::translate), index: None, secrets: None, review: None,
        }
        /// The accounts that have made settings for others. Their IDs mean nothing on another server.
        147 Authors(Node => Authors) in authors: BTreeMap<Node, Authors> {
            owner: list, lifetime: SetAside, restore: WithServer,
            cost: |_, _, authors| Some(authors.owner),
            references: None, index: Some(Authors::index), secrets: None, review: None,
        }
        /// The resellers who have chosen a customer's identity provider, LDAP server and old servers.
        148 ServerAuthors(CustomerId => ServerAuthors) in server_authors: BTreeMap<CustomerId, ServerAuthors> {
            owner: customer, lifetime: UntilPurge, restore: WithServer, cost: to_key,
            references: None, index: None, secrets: None, review: None,
        }
        /// A restore brings no removed member back, because the review of the account leaves it out.
        149 MailingList(AccountId => MailingList) in mailing_lists: BTreeMap<AccountId, MailingList> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: None,
        }
        153 SignatureTemplate(DomainId => SignatureTemplate)
        in signature_templates: BTreeMap<DomainId, SignatureTemplate> {
            owner: domain, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: None,
        }
        155 RetentionRules(Owner => Vec<RetentionRule>)
        in retention_rules: BTreeMap<Owner, Vec<RetentionRule>> {
            owner: any, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: None, index: None, secrets: None, review: Some(retention::review),
        }
        /// No review is needed, because a legal hold that is placed after a backup prevents the deletion.
        /// Nobody pays for it, so that no figure of a budget reveals it.
        157 LegalHold(AccountId => LegalHoldRecord) in legal_holds: BTreeMap<AccountId, LegalHoldRecord> {
            owner: account, lifetime: UntilPurge, restore: Copied, cost: to_nobody,
            references: None, index: None, secrets: None, review: None,
        }
        158 LegalHoldUsage(AccountId => LegalHoldUsage)
        in legal_hold_usages: BTreeMap<AccountId, LegalHoldUsage> {
            owner: account, lifetime: UntilPurge, restore: WithServer, cost: to_nobody,
            references: None, index: Some(LegalHoldUsage::index), secrets: None, review: None,
        }
        159 DomainJournal(DomainId => DomainJournal) in journals: BTreeMap<DomainId, DomainJournal> {
            owner: domain, lifetime: UntilPurge, restore: Copied, cost: to_key,
            references: Some(DomainJournal::translate), index: Some(DomainJournal::index),
            secrets: None, review: Some(review::journal),
        }
        /// The key is the tag of a language.
        161 Translation(String => crate::Translation) in translations: BTreeMap<String, crate::Translation> {
            ..Table::SERVER
        }
    }
}

/// A table whose records readers keep beyond the read lock.
type Shared<K, V> = BTreeMap<K, Arc<V>>;

fn account(_: &Directory, owner: Owner) -> Vec<AccountId> {
    if let Owner::Account(id) = owner { vec![id] } else { Vec::new() }
}

fn account_by_disposable(directory: &Directory, owner: Owner) -> Vec<AliasId> {
    let Owner::Account(id) = owner else { return Vec::new() };
    let owned = directory.disposables_by_owner.range((id, AliasId(0))..=(id, AliasId(u64::MAX)));
    owned.map(|(_, alias)| *alias).collect()
}

fn any(_: &Directory, owner: Owner) -> Vec<Owner> {
    vec![owner]
}

fn customer(_: &Directory, owner: Owner) -> Vec<CustomerId> {
    if let Owner::Customer(id) = owner { vec![id] } else { Vec::new() }
}

fn domain(_: &Directory, owner: Owner) -> Vec<DomainId> {
    if let Owner::Domain(id) = owner { vec![id] } else { Vec::new() }
}

fn domain_by_name(directory: &Directory, owner: Owner) -> Vec<Domain> {
    let entry = domain(directory, owner).into_iter().filter_map(|id| directory.domains.get(&id));
    entry.flat_map(|entry| [&entry.record.name].into_iter().chain(&entry.domain_aliases)).cloned().collect()
}

fn domain_by_alias(directory: &Directory, owner: Owner) -> Vec<AliasId> {
    let entry = domain(directory, owner).into_iter().filter_map(|id| directory.domains.get(&id));
    entry.flat_map(|entry| &entry.aliases).copied().collect()
}

fn list(directory: &Directory, owner: Owner) -> Vec<Node> {
    let groups = account(directory, owner).into_iter().map(Node::Account);
    groups.chain(domain_by_alias(directory, owner).into_iter().map(Node::Alias)).collect()
}

fn filter_scope(_: &Directory, owner: Owner) -> Vec<FilterScope> {
    match owner {
        Owner::Domain(id) => vec![FilterScope::Domain(id)],
        Owner::Account(id) => vec![FilterScope::Account(id)],
        Owner::Customer(_) => Vec::new(),
    }
}

fn filter_entries(directory: &Directory, owner: Owner) -> Vec<FilterEntry> {
    filter_scope(directory, owner).into_iter().flat_map(|scope| directory.filter_entries.of(scope)).collect()
}
