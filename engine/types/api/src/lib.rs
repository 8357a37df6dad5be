//! The [operations] of the HTTP API, and their requests, queries and responses. The server and its
//! clients share them.
//!
//! These types are the wire format that `docs/reference/api.md` describes. Their doc comments become the
//! descriptions of the OpenAPI schemas. The following conventions hold throughout:
//!
//! - Request bodies and queries reject unknown fields. Responses accept them, so that a client can
//!   read the responses of a newer server.
//! - A field of type `Option<Option<T>>` distinguishes an omitted value (`None`) from an explicit
//!   `null` (`Some(None)`).
//! - Values are plain strings and numbers. The server validates them, so this crate depends on no
//!   crate of the engine but `estafette-model`, whose types it exports too.
//!
//! ```
//! use estafette_api_types::PlanUpdate;
//!
//! let update: PlanUpdate = serde_json::from_str(r#"{"aliases": null}"#)?;
//! assert_eq!((update.aliases, update.mailboxes), (Some(None), None));
//! # Ok::<(), serde_json::Error>(())
//! ```

#![forbid(unsafe_code)]

mod account;
pub mod account_import;
mod acl;
mod activity;
mod alias;
pub mod alias_import;
mod apply;
mod audit;
mod backup;
pub mod batch;
mod branding;
mod certificate;
mod clocks;
mod cluster;
mod cluster_restore;
mod cold_tier;
mod credential;
mod csv_file;
mod deleted;
mod dns;
mod domain;
mod erasure;
mod error;
mod filter;
mod health;
mod history;
mod import;
mod import_export;
mod journal;
mod language;
mod leavers;
mod legal_hold;
mod list;
mod mailbox;
mod mailing_list;
mod message_log;
mod migration;
mod old_server;
mod old_server_check;
mod old_server_move;
mod openid;
pub mod operations;
mod own_account;
mod passkey;
mod permissions;
mod quarantine;
mod queue;
mod report;
mod retention;
mod routing;
mod rules;
mod search;
mod search_index;
mod send_as;
mod sending;
mod service_mail;
mod session;
mod settings;
mod shaping;
mod shard_rebuild;
mod sign_in;
mod signing;
pub mod socket;
mod status;
mod ticket;
mod user_rules;
mod webhook;

#[cfg(test)]
mod tests;

pub use account::{
    AccountDetails, AccountUpdate, AddressUpdate, CreatedAccount, CreatedOperator, Credentials,
    MembersUpdate, NamedQuota, NewAccount, NewOperator, NewPassword, NewReseller, Quota, TeamUpdate,
};
pub use account_import::{AccountImport, AccountImportResult, AccountImportRow};
pub use acl::{
    GrantKind, GrantObstacle, MailboxGrant, MailboxGrantQuery, NewMailboxGrant, ReceivedShare, ShareAnswer,
};
pub use activity::{
    ClusterActivity, ClusterActivityQuery, LoadSample, NodeActivity, QueueGroup, QueueSummary,
};
pub use alias::{AliasUpdate, GroupPolicy, GroupPolicyUpdate, NewAlias};
pub use alias_import::{AliasExport, AliasImport, AliasImportResult, AliasImportRow};
pub use apply::{
    Amount, AppliedAction, AppliedChange, AppliedField, AppliedState, CustomerUsage, DeclaredAccount,
    DeclaredAlias, DeclaredCustomer, DeclaredDomain, DeclaredKind, DeclaredPlan, DeclaredState,
};
pub use audit::{AuditEntry, AuditQuery};
pub use backup::{
    Backup, BackupBrowse, BackupDrill, BackupFolder, BackupJob, BackupJobKind, BackupJobState, BackupList,
    BackupLocation, BackupProblem, BackupPrune, BackupRestore, BackupResult, BackupState, BackupVerify,
    DumpQuery, ImageExport, ImageFile, ImageImport, MissingShard,
};
pub use branding::{Branding, BrandingFields, BrandingUpdate};
pub use certificate::{Certificate, CertificateRequest, CertificateSource, CertificateState, NewCertificate};
pub use clocks::{ClockState, ClusterTime, GroupAhead, NodeClock};
pub use cluster::{
    AbandonData, AbandonedData, AbortedMigration, ClusterGroup, ClusterNode, ClusterStatus, ClusterUpdate,
    Comparison, FailedCommand, FailedCommandState, FaultKind, GroupComparison, JoinToken, Migration,
    NewJoinToken, NewMigration, NodeFault, NodeRef, NodeStanding, NodeUpdate, PlannedMigration,
    RebalancePlan, RebalanceRequest, Replica, ReplicaChecksum, StartedMigration,
};
pub use cluster_restore::{ClusterRestore, DataKeyRotation, NodeRestore, RestoreAmendment, RestorePhase};
pub use cold_tier::{ColdShard, ColdTierRun, ColdTierState, ColdTierStatus};
pub use credential::{
    AppPassword, CreatedAppPassword, CreatedSingleUseLink, CredentialStatus, ExternalStep, IssuedPassword,
    LinkDelivery, LinkDeliveryState, LoginName, NewAppPassword, NewSecondFactor, NoticeRecipient, Onboarding,
    OnboardingResult, OperatorByLink, PasswordByLink, PasswordConfirmation, PasswordResetRequest,
    PasswordUpdate, PendingLink, RecoveryAddressUpdate, RecoveryCodes, ReviewedForward, ReviewedWebhook,
    SecondFactorPolicy, SecondFactorSecret, SingleUseLink, SingleUseToken, TakenBack,
};
pub use deleted::{DeletedAccount, DeletedDomain, DeletionSettings, DomainRestore};
pub use dns::{
    DnsCheck, DnsHost, DnsProblem, DnsPublication, DnsPublicationRequest, DnsPublicationState, DnsPurpose,
    DnsRecord, DomainDns, PublishedRecord,
};
pub use domain::{
    CatchAll, CreatedDomain, DomainUpdate, NewAdministrator, NewDomain, ProofQuery, RemovedDomainAlias,
    SignatureTemplate,
};
pub use erasure::{Erasure, ErasureRemains, NewErasure, RemainingBackup};
pub use error::{ErrorBody, ErrorValue};
pub use estafette_model::*;
pub use filter::{
    Effect, EffectivePolicy, ExplainQuery, Explanation, FilterCheck, FilterPolicy, FilterPolicyUpdate,
    InheritedEntry, PolicySources, SenderDecision, SenderFolder, StageResult, StageScore, Verdict, WhatIf,
};
pub use health::{HealthCheck, HealthChecks, HealthSeverity, HealthStatus};
pub use history::{
    DocumentKind, DocumentRestore, DocumentsRestored, HistoryErased, HistoryErasure, HistoryRestore,
    HistoryRestored, MailHistory, MomentQuery, PastDocument, PastDocumentQuery, PastMailbox, PastMessage,
    PastMessagePreview, PastMessageQuery, PastMessageState,
};
pub use import::{BatchHeader, BatchQuery, ImportQuery, ImportedBatch, ImportedFile, ImportedMessage};
pub use import_export::{
    AccountMove, DAV_FILE_MAX_BYTES, DAV_NAME_MAX_BYTES, DavFileQuery, DomainRename, ExportQuery, ImapImport,
    ImapImportQuery, ImapImportStart, ImapImportUpdate, ImportCheck, ImportedPassword, MirrorBatchQuery,
    MirrorEntry, MirrorRequest, MirrorResult, MirrorStep, NewDavImport, NewImapImports, PasswordImport,
    PasswordImportOutcome, parse_logins,
};
pub use journal::{Journal, JournalCodeRequest, JournalDiscardQuery, JournalReportsChanged, NewJournal};
pub use language::{LanguageFiles, LanguageSummary};
pub use leavers::{ForwardConfirmation, RefusedRevocation, RevokedSettings, SettingsRevocation};
pub use legal_hold::{LegalHold, LegalHoldMessage, LegalHoldPreview, LegalHoldQuery, NewLegalHold};
pub use list::{AccountDeleteQuery, ConfirmQuery, DeleteQuery, Deletion, Empty, ListQuery, Order, Page};
pub use mailbox::{CreatedMailbox, MailboxList, NewMailbox};
pub use mailing_list::{MailingList, MailingListUpdate};
pub use message_log::{
    Statistics, StatisticsQuery, StatisticsRow, Trace, TraceEvent, TracePage, TraceQuery, TraceRecipient,
};
pub use migration::{
    AccountMigration, AccountMigrationQuery, AccountMigrationUpdate, DomainMigration, MigrationFinishQuery,
    MigrationStart, NewMigrationBatch, OldServer, OldServerCheck, OldServerTest, OldServerUpdate,
    OldServiceUpdate,
};
pub use old_server::{AddedDomain, NewOldServerDomains, OldServerDomain, OldServerInfo};
pub use old_server_check::{MoveCheck, MoveCheckState, MoveFinding, MoveSeverity, MoveSubject};
pub use old_server_move::{
    ActiveMove, Attention, AttentionQuery, AttentionReason, DomainCounts, DomainOutcome, NewOldServerMove,
    OldServerFinishQuery, OldServerMoveUpdate, OldServerProgress, OldServerProxyQuery,
};
pub use openid::{
    NewOpenIdBinding, OpenIdAccount, OpenIdBinding, OpenIdCallback, OpenIdOffer, OpenIdRedirect, OpenIdStart,
    OpenIdStatus, OpenIdTest, OpenIdTestResult, OpenIdUpdate,
};
pub use own_account::{
    AccountDelivery, AutoReplyPreview, ClientProtocol, ClientServer, ClientSettings, DeliveryList,
    DisposableAlias, DisposableAliasUpdate, EmptiedMailboxes, EmptyMailboxes, FolderNaming, LargestMessages,
    MessageSummary, NewDisposableAlias, NewFolderNaming,
};
pub use passkey::{NewPasskey, Passkey, PasskeyAnswer, PasskeyOptions, PasskeySignIn};
pub use permissions::{
    Access, Delegate, DomainAccess, DomainAdministrator, NewDelegate, PermissionChoices, PermissionSettings,
    PermissionsUpdate,
};
pub use quarantine::{
    ListedSender, QuarantineCount, QuarantineCountQuery, QuarantinePreview, QuarantineQuery,
    QuarantinedMessage, ReleaseForm, ReleaseQuery,
};
pub use queue::{CancelQuery, QueueAction, QueueActionKind, QueueActionResult, QueuePage, QueueQuery};
pub use report::{
    DmarcAuthResult, DmarcPolicy, DmarcReason, DmarcRecord, DmarcSource, Report, ReportDetails, ReportInfo,
    ReportQuery, ReportSummary, ReportTotals, SentReports, TlsFailure, TlsPolicyResult,
};
pub use retention::{
    AccountRetentionPreview, InheritedRetentionRule, RetainedFolder, RetainedFolders, RetentionPreview,
    RetentionRules, RetentionSource, RetentionUpdate,
};
pub use routing::{AddressTest, AddressTestQuery, DomainWarnings, RouteStep};
pub use rules::{
    Rule, RuleActions, RuleComparison, RuleCondition, RuleField, RuleRun, RuleRunResult, Rules,
    RulesScriptUpdate, RulesUpdate,
};
pub use search::{
    AccountQuery, AddressSuggestion, AddressSuggestionQuery, DomainOverview, DomainQuery, DomainUsage,
    SearchQuery, SearchResults,
};
pub use search_index::{SearchIndex, SearchIndexQuery, SearchIndexRebuild, SearchIndexUpdate};
pub use send_as::SendAsGrant;
pub use sending::{
    CustomerSending, CustomerSendingUpdate, DomainSending, DomainSendingUpdate, LimitValue,
    MailingConfirmation, MailingProof, NamedLimit, NewHold, Sender, SenderQuery, SenderQueueChange,
    SenderUpdate, SendingLimit, SendingRate, SendingRateQuery,
};
pub use service_mail::{ServiceMail, ServiceMailUpdate};
pub use session::{
    CustomerConnections, EndSessionsQuery, EndedSessions, LiftedBlocks, LoginBlock, LoginBlockQuery,
    LoginBlockScope, NodeConnections, Session, SessionPage, SessionQuery,
};
pub use settings::{
    BackupKey, FileValue, NodeNote, NodeTestResult, REDACTED, Setting, SettingChange, SettingDeclaration,
    SettingDifference, SettingOrigin, SettingType, Settings, SettingsComparison, SettingsHistory,
    SettingsResult, SettingsRevision, SettingsTest, SettingsTestResults, SettingsUpdate, TestedService,
};
pub use shaping::{QueueDestination, QueueDestinations, QueueSlowDown, QueueSuspension};
pub use shard_rebuild::{NewShardRebuild, ShardRebuildPlan, ShardRebuildSource, ShardRebuildStatus};
pub use sign_in::{
    AccountChoice, ApiToken, ApiTokenQuery, CreatedApiToken, LinkedAccount, LinkedAccounts, NewApiToken,
    NewLink, NewSharedSignIn, RevokedApiToken, SecondFactorAnswer, SessionAccount, SessionConfirmation,
    SignInEntry, SignInMethod, SignInRequest, SignInSettings, SignInState, SignInStatus, TokenPasswordQuery,
};
pub use signing::{DkimImport, DkimKey, DkimRotation, NewSrsSecrets, Srs, SrsUpdate};
pub use status::{
    ClassifierStatus, CrossValidation, DiskSpace, GroupStatus, Limits, Liveness, NodeStatus, Readiness,
    ShardLoad, StoreCompaction, TrainingProgress,
};
pub use ticket::{NewTicket, NewTicketComment, TICKET_CATEGORIES, Ticket, TicketComment, TicketSummary};
pub use user_rules::{
    ActiveSieveScript, Attachment, AutoReply, Bcc, Forward, NewAutoReply, SieveScript, SieveScriptInfo,
};
pub use webhook::{NewWebhook, Webhook, WebhookRotation, WebhookSecret, WebhookTest, WebhookUpdate};

/// The prefix of all paths except `/metrics`, `/health` and `/release`.
pub const BASE_PATH: &str = "/api/v1";
