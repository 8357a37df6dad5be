//! The cluster format of each command. The directory refuses a command whose format is not active.

use crate::account::kind::TeamChange;
use crate::domain::claims::ClaimChange;
use crate::ldap::LdapChange;
use crate::lists::ListChange;
use crate::{
    AclChange, Activity, CertificateChange, Change, ColdTierChange, CredentialChange, CredentialEdit,
    CustomerChange, DkimChange, ErasureStep, HostingChange, ImapImportChange, NodeChange, OpenIdChange,
    OwnerChange, PermissionsChange, RoleChange, ScramChange, ScriptChange, ShardChange, SignInChange,
    SrsChange,
};
use estafette_record::cluster_formats;

cluster_formats!(Change {
    FORMAT_FIRST: [
        CreatePlan, ChangePlan, DeletePlan, CreateDomain, ChangeDomain, DeleteDomain, AddDomainAlias,
        RemoveDomainAlias, CreateAccount, CreateOperator, ChangeAccount, DeleteAccount, AddAddress,
        EnableAddress, RemoveAddress, SetPassword, SetServices, SetForwarding, ChangeMembers, CreateAlias,
        ChangeAlias, DeleteAlias, SetCatchAll, SetShards, AssignShard, SetSettings, InitCluster,
        CreateJoinToken, RevokeJoinToken, AdmitNode, RemoveNode, PlaceShard, AddShards,
        SetClusterSettings, StartShardMove, FinishShardMove, AbortShardMove, RestartShardMove,
        SetShardMoveRate, ChangeFilter, SetBcc, SetResponder, SetSieve, SetSendAs, ChangeDomainSending,
        ChangeAccountLimits, HoldSending, ReleaseSending, RenameDomain, MoveAccount, ActivateFormat,
        ChangeCustomerLimits, HoldMailing, ConfirmMailing, SetCustomerPool, Branding,
    ],
    FORMAT_REBALANCING: [SetRebalancing],
    FORMAT_V0_2: [SetRetention, SharedSettings, PublishDns, RememberRepository, Restore, DataKey, LegalHold],
} nested {
    Ldap: 1, ChangeNode: change, Dkim: change, Srs: 0, Certificate: 0, Hosting: 0, Credential: 0, Owner: change,
    SignIn: change, Permissions: 0, ImapImport: change, Customer: 0, Role: 0, Erasure: 1, Migration: 0,
    Webhook: 0,
    OpenId: 0,
    ColdTier: 0,
    Claim: 0,
    List: 0,
    Team: 0,
    Shard: 1,
});

cluster_formats!(PermissionsChange {
    FORMAT_FIRST: [AssignAdministrator, SetDelegate, ChangePermissions],
    FORMAT_V0_2: [ConfirmForwards],
} nested {
    Note: 0,
});

cluster_formats!(AclChange { FORMAT_FIRST: [Edit, Inherit, Forget] });

cluster_formats!(Activity { FORMAT_FIRST: [Opened, Changed, Operated, Inspected] });

cluster_formats!(CertificateChange {
    FORMAT_FIRST: [Store, Remove, Request, Challenge, Fail, SetAccount, SetNodeNames, Rollover],
});

cluster_formats!(CredentialChange {
    FORMAT_FIRST: [RecordUse, RequireSecondFactor, CreateSetupLink, UseSetupLink, UpgradePassword, PasskeyUsed,
        Announced],
    FORMAT_V0_2: [LdapLogin],
} nested {
    Account: 1, Scram: 0,
});

cluster_formats!(CredentialEdit {
    FORMAT_FIRST: [
        EnableSecondFactor,
        RemoveSecondFactor,
        ReplaceRecoveryCodes,
        UseRecoveryCode,
        CreateAppPassword,
        RevokeAppPassword,
        RequirePasswordChange,
        RequestReset,
        Invite,
        RevokeInvitation,
        UsePasswordLink,
        ProposeRecoveryAddress,
        ConfirmRecoveryAddress,
        RemoveRecoveryAddress,
        ReplacePassword,
        TakeBack,
        AnnounceIdentity,
        AddLoginName,
        RemoveLoginName,
        LearnPassword,
        AddPasskey,
        RemovePasskey,
        CreateSignInLink,
        UseSignInLink,
    ],
    FORMAT_V0_2: [RevokeSignInLink],
});

cluster_formats!(ClaimChange { FORMAT_V0_2: [Prove, Displace, NoteMx] });

cluster_formats!(ColdTierChange { FORMAT_COLD_TIER: [Init, Run, Recall, Resume], FORMAT_V0_2: [TakeOver] });

cluster_formats!(CustomerChange { FORMAT_FIRST: [Create, Update, Delete], FORMAT_V0_2: [SetBudgets] });

cluster_formats!(DkimChange { FORMAT_FIRST: [Initialize, Add, Confirm, Activate, Remove] });

cluster_formats!(ErasureStep {
    FORMAT_FIRST: [Begin, Purged, GroupCleared, ForgetNames, Redact, Cleared, NodeWiped],
});

cluster_formats!(HostingChange {
    FORMAT_FIRST: [
        DeleteAccount,
        DeleteDomain,
        RestoreAccount,
        RestoreDomain,
        PurgeAccount,
        PurgeDomain,
        KeepDeleted,
        StorageFull,
        Host,
        WorkingHosts,
        ServiceMail,
        AddressBook,
        Install,
        AwaitData,
        HandOver,
        SetRestrictions,
    ],
    FORMAT_V0_2: [Journal, Translation],
    FORMAT_V0_2: [Signature],
});

cluster_formats!(ImapImportChange { FORMAT_FIRST: [Start, SetPaused, Cancel, Report, Wait] });

cluster_formats!(LdapChange { FORMAT_FIRST: [Configure, Remove, Release, Step, Batch] });

cluster_formats!(ListChange {
    FORMAT_FIRST: [AliasSenders, Group],
    FORMAT_V0_2: [MailingList, RemoveMember],
});

cluster_formats!(NodeChange { FORMAT_FIRST: [Address, Zone, State] });

cluster_formats!(OpenIdChange { FORMAT_FIRST: [SetProvider, RemoveProvider, Bind, Unbind] });

cluster_formats!(OwnerChange {
    FORMAT_FIRST: [
        SetPreferences, SetFolderNaming, ChangeWebmail, CreateDisposable, ChangeDisposable, DeleteDisposable, ExpireDisposable,
        PauseForwarding, ReplaceSieve,
    ],
    FORMAT_V0_2: [AnswerShare],
} nested {
    Script: 0, Acl: 0,
});

cluster_formats!(RoleChange { FORMAT_FIRST: [CreateAccount, SetAllowance, Assign] });

cluster_formats!(ScramChange { FORMAT_FIRST: [Init, Store, DeleteAll] });

cluster_formats!(ScriptChange { FORMAT_FIRST: [Put, Activate, Delete, Rename] });

cluster_formats!(ShardChange { FORMAT_V0_2: [SetAvailable, BeginRebuild, EndRebuild] });

cluster_formats!(SignInChange {
    FORMAT_FIRST: [CreateToken, RevokeToken, Link, Unlink, SetSharedPassword, SetSingleSession],
});

cluster_formats!(TeamChange { FORMAT_V0_2: [Create, Update] });

cluster_formats!(SrsChange { FORMAT_FIRST: [Initialize, AddSecrets, RemoveOldSecrets, Update] });
