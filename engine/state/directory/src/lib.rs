//! The directory: plans, customers, domains, accounts, aliases, passwords, the audit log, and the
//! cluster's nodes and shard placement. It is the deterministic state machine of the control group.
//!
//! Every node holds the whole directory in memory, so logins and routing read it locally through a
//! [`View`]. It knows nothing of mailboxes, sessions or queues.
//!
//! Invariants:
//! - A [`Command`] either yields a [`Refusal`] and has no effect, or writes all of its records.
//!   [`Directory::validate`] and [`Directory::apply`] share that decision.
//! - Each record is one row, and all indexes are derived from records. Equal logs give equal rows.
//! - Time comes from the log, never from a clock. Passwords are hashed before they are proposed.
//! - IDs and usernames are never reused.
//!
//! ```
//! use estafette_directory::{Actor, Change, Command, Directory, Origin, Plan, Resolution};
//! use estafette_types::Address;
//!
//! let directory = Directory::default();
//! let [plan, ..] = Plan::shipped();
//! let change = Change::CreatePlan(plan);
//! let command = Command { actor: Actor::Console, origin: Origin::LocalSocket, change };
//! assert!(directory.validate(&command).is_ok());
//!
//! let address = Address::parse("someone@example.org").unwrap();
//! assert_eq!(directory.resolve(&address), Resolution::NotLocal);
//! ```
#![forbid(unsafe_code)]

mod account;
mod audit;
mod authorship;
mod budget;
mod cluster;
mod command;
mod customer;
mod decide;
mod destinations;
mod domain;
mod erasure;
mod error;
mod format;
mod hosting;
mod image;
mod info;
mod ldap;
mod legal_hold;
mod lists;
mod login;
mod lookup;
mod machine;
mod migration;
mod model;
mod openid;
mod policy;
mod refusal;
mod resolve;
mod rewind;
mod roles;
mod seal;
mod store;
mod view;
mod webhook;

#[cfg(test)]
mod tests;

pub use account::acl::{ACL_ENTRIES_MAX, AclChange, Grantee, Shared};
pub use account::imap_import::{
    FolderMapping, FolderProgress, FolderRules, ImapImport, ImapImportChange, ImapImportState, ImapProgress,
    ImapSecurity, ImapSource, SealedPassword,
};
pub use account::kind::{AccountKind, TEAM_MEMBERS_MAX, TeamChange, TeamRefusal};
pub use account::owner::{
    DISPOSABLE_MAX, Disposable, DisposableFields, OwnerChange, OwnerRefusal, Preferences, SieveHistory,
    Theme, WebmailPreferences,
};
pub use account::scripts::{RULES_SCRIPT, SCRIPTS_MAX, SCRIPTS_MAX_BYTES, ScriptChange, SieveScripts};
pub use account::send_as::SenderPattern;
pub use account::user_rules::{AutoReplyRule, SieveScript, TRACKED_MAX, UserRules};
pub use audit::{AUDIT_PAGE_MAX, AuditEntry, AuditField, AuditPage, AuditQuery, AuditScope, audit};
pub use authorship::{LeftSetting, SettingHolder};
pub use budget::{BudgetRefusal, CustomerBudgets};
pub use cluster::cold_tier::{ColdTierChange, ColdTierRecord};
pub use cluster::data_key::{DataKeyChange, ResealedRow, resealed_rows};
pub use cluster::decide::nodes::check_node_address;
pub use cluster::placement::{Step, next_step, plan_placement, shards_wanted};
pub use cluster::repository::KnownRepository;
pub use cluster::restore::{ClusterRestore, RestoreChange};
pub use cluster::shard_groups::{RebuildSource, ShardChange, ShardGroup, ShardRebuild};
pub use cluster::shared_settings::{
    SettingEdit, SettingsChange, SettingsRevision, SettingsState, SharedSetting, SharedValue,
};
pub use cluster::{
    Cluster, ClusterNode, FormerNode, JoinToken, NodeState, Placement, Rebalancing, ShardMove,
};
pub use command::{
    AccountChange, Actor, Administrator, Applied, At, Change, Command, DomainChange, NewAccount, NewAlias,
    NewCluster, NewDomain, NodeChange, Origin, QuotaChoice, Removed, Reply,
};
pub use customer::{Customer, CustomerChange, CustomerFields, CustomerRefusal};
pub use destinations::Binding;
pub use domain::certificates::{
    CertificateChange, CertifiedHost, IssuanceCause, IssuanceFailure, NodeNames, StoredCertificate,
};
pub use domain::claims::{ClaimChange, NameBasis, Ownership, ProofMethod, ProofRecord, is_provisional_name};
pub use domain::dkim::{DkimAlgorithm, DkimChange, DkimKey, DkimState, NewDkimKey};
pub use domain::published::{Publication, PublishedRecords};
pub use domain::srs::{SrsChange, SrsSettings};
pub use erasure::{ErasedNames, Erasure, ErasureStep, Identities, Identity, RedactionPass};
pub use error::Error;
pub use estafette_record::format::{
    FORMAT_COLD_TIER, FORMAT_FIRST, FORMAT_NEWEST, FORMAT_REBALANCING, FORMAT_V0_2,
};
pub use hosting::branding::{
    Brand, Branding, BrandingChange, BrandingRefusal, ImageFile, LOGO_MAX_BYTES, Logo, ServiceAddress,
};
pub use hosting::journaling::{Archive, DomainJournal, JournalChange, JournalRefusal, JournalScope};
pub use hosting::signature::{SIGNATURE_MAX_BYTES, SignatureTemplate};
pub use hosting::{
    DeletedAccount, DeletedDomain, DeletionNote, HostService, HostingChange, ServiceMail,
    TRANSLATION_MAX_BYTES, Translation, WorkingHost,
};
pub use image::readable::DumpedRow;
pub use image::{InstallStep, RestoreError, RestorePlan, RestoreRequest, StagedAccount, awaits_data_row};
pub use info::{
    AccountInfo, AddressInfo, AliasInfo, DomainDetails, DomainInfo, PAGE_MAX, PlanInfo, PlanUsage,
};
pub use ldap::password::{LdapLogin, LdapVerdict, PasswordTag};
pub use ldap::{
    LdapAliasKind, LdapChange, LdapEntry, LdapId, LdapLink, LdapListing, LdapPlan, LdapRefusal, LdapSource,
    LdapStep, LdapUser, plan_ldap_sync,
};
pub use legal_hold::{LegalHold, LegalHoldChange, LegalHoldRecord, LegalHoldRefusal};
pub use lists::gate::Poster;
pub use lists::{ALLOWED_SENDERS_MAX, AddressRefusal, AllowedSender, GroupPolicy, ListChange, Writers};
pub use login::announcements::{Announcements, SecurityEvent};
pub use login::credentials::{
    APP_PASSWORDS_MAX, AccountCredentials, AppPassword, AppProtocol, CredentialChange, CredentialEdit,
    CredentialRefusal, Digest, LinkPurpose, RESET_LINKS_MAX, SecondFactor, SingleUseLink,
};
pub use login::cut_off::{CutOff, IssuedPassword, Issuer, Vouching};
pub use login::passkeys::{PASSKEY_MAX_BYTES, PASSKEYS_MAX, Passkey};
pub use login::password;
pub use login::scram::{ScramChange, ScramKeys, ScramParameters, ScramSecret};
pub use login::sign_in::{
    ACCOUNT_LINKS_MAX, API_TOKENS_MAX, AccountLink, ApiToken, SignInChange, SignInRecord, Standing,
    TokenArea, TokenScope,
};
pub use lookup::{Login, LoginBlock};
pub use machine::{DirectoryMachine, Observer, StoreRows, TransactionRows};
pub use migration::{
    AccountHome, AccountMigration, DomainState, MasterUser, MigrationChange, MigrationPhase,
    MigrationRefusal, MoveChange, MoveStep, OldPassword, OldServer, OldServerId, OldService,
    PARALLEL_DEFAULT, PARALLEL_MAX, PARALLEL_MIN, ServerChange, Waves, WavesChange, WavesPhase,
};
pub use model::{
    Account, AccountAddress, Alias, AliasId, AliasOptions, CatchAll, DEFAULT_ADDRESSES, Destination,
    Forwarding, Group, HostedDomain, Plan, PlanFields, PlanId, PlanSource, Role, Services, Settings,
    may_separate_detail,
};
pub use openid::{
    OpenIdBinding, OpenIdChange, OpenIdProvider, OpenIdRefusal, OpenIdSettings, SUBJECT_MAX_BYTES,
};
pub use policy::features::{Feature, FeatureRefusal, PlanRates};
pub use policy::filter::{FILE_ENTRY, FilterChange, FilterPolicy, FilterScope, SpamMode, matches_entry};
pub use policy::filter_lists::PolicyView;
pub use policy::filter_options::{
    FilterOptions, FilterOptionsChange, JUNK_DAYS_MAX, QUOTA_WARNING_PERCENT, SUBJECT_TAG_MAX_BYTES,
    WARNING_TEXT_MAX_BYTES,
};
pub use policy::imposed::Restriction;
pub use policy::permissions::{
    Activity, Delegation, Denial, OWN_ALIASES_MAX, Permission, PermissionChoices, PermissionScope,
    Permissions, PermissionsChange, Right, STAFF_MAX,
};
pub use policy::sending::{
    AccountSending, DomainSending, DomainSendingChange, Language, LimitChanges, MailingEnd, MtaSts,
    MtaStsMode, SendingHold, SendingLimit, SendingLimits, UNLIMITED,
};
pub use refusal::{LimitKind, Refusal};
pub use resolve::explain::{ROUTE_STEPS_MAX, RouteMatch, RouteOutcome, RouteReason, RouteStep};
pub use resolve::foreign::Foreign;
pub use resolve::restricted::Restricted;
pub use resolve::{
    DEPTH_MAX, MailboxTarget, OutsideTarget, Resolution, STEPS_MAX, TARGETS_MAX, Targets, Via,
};
pub use roles::{Allowance, RoleChange, RoleRefusal, Totals};
pub use seal::{DataKey, KeyId, SealError, Sealed};
pub use store::image::Image;
pub use store::journal::{JOURNAL_MIN, Touched};
pub use store::rows::{NoRows, RowSource, Rows, Visit, key_range};
pub use store::table::Owner;
pub use store::tables::Directory;
pub use store::{is_membership_key, require_known_format, stored_format};
pub use view::{ReadGuard, View};
pub use webhook::{
    Event, EventObject, EventPage, EventPosition, GivenUpEvent, LoggedEvent, Webhook, WebhookChange,
    WebhookEventType, WebhookFields, WebhookProgress, WebhookState, events,
};
