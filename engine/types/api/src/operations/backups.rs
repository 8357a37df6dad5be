//! The operations on backups and restores.

use super::macros::operations;

operations! {
    tag: "backups";

    /// Lists the backups from which an account can be restored, and its latest restores.
    ListAccountBackups(account: String) {
        route: GET "/accounts/{account}/storage/backups",
        query: none,
        request: none,
        response: 200 json(BackupList),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Starts listing an account's own folders and messages in a backup.
    BrowseAccountBackup(account: String) {
        route: POST "/accounts/{account}/storage/backups/browse",
        query: none,
        request: json(BackupBrowse),
        response: 200 json(BackupJob),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: ForOthers,
        audit: Opens("mail"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Returns the state and the results of a job of an account.
    GetAccountBackupJob(
        account: String,
        /// The ID of the job.
        job: String,
    ) {
        route: GET "/accounts/{account}/storage/backups/jobs/{job}",
        query: none,
        request: none,
        response: 200 json(BackupJob),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: Never,
        audit: Opens("mail"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Starts restoring an account's own mail, within its quota.
    RestoreAccountBackup(account: String) {
        route: POST "/accounts/{account}/storage/backups/restore",
        query: none,
        request: json(BackupRestore),
        response: 200 json(BackupJob),
        subject: Account,
        who: OwnerOr(Accounts),
        token: Area(Mail),
        open_to: [DomainToken, AppPassword, TeamMember],
        recent_sign_in: ForOthers,
        audit: Changes("mail"),
        duration: Long,
        served: AfterBarrier,
    }

    /// Lists the backups of a repository, and the latest jobs.
    ListBackups() {
        route: GET "/backups",
        query: BackupLocation,
        request: none,
        response: 200 json(BackupList),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: Locally,
    }

    /// Starts a backup of the whole cluster.
    CreateBackup() {
        route: POST "/backups",
        query: none,
        request: json(BackupLocation),
        response: 200 json(BackupJob),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("backups"),
        duration: Long,
        served: Locally,
    }

    /// Accepts the configured repository although it is empty or foreign, and lists it.
    AdoptRepository() {
        route: POST "/backups/adopt",
        query: none,
        request: none,
        response: 200 json(BackupList),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Starts listing the folders and messages of an account in a backup.
    BrowseBackup() {
        route: POST "/backups/browse",
        query: none,
        request: json(BackupBrowse),
        response: 200 json(BackupJob),
        subject: None,
        who: Operator,
        token: Area(Mail),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("backups"),
        duration: Long,
        served: Locally,
    }

    /// Returns the progress of the restore that is filling the cluster.
    GetClusterRestore() {
        route: GET "/backups/cluster-restore",
        query: none,
        request: none,
        response: 200 json(ClusterRestore),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: Locally,
    }

    /// Changes the options of that restore.
    AmendClusterRestore() {
        route: PATCH "/backups/cluster-restore",
        query: none,
        request: json(RestoreAmendment),
        response: 200 json(ClusterRestore),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Starts restoring a sample of accounts, and comparing them with the live ones.
    DrillBackup() {
        route: POST "/backups/drill",
        query: none,
        request: json(BackupLocation),
        response: 200 json(BackupJob),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("backups"),
        duration: Long,
        served: Locally,
    }

    /// Starts writing an image for another cluster. Only the control socket accepts this request.
    ExportImage() {
        route: POST "/backups/export",
        query: none,
        request: json(ImageExport),
        response: 200 json(BackupJob),
        subject: None,
        who: Console,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: Locally,
    }

    /// Starts importing an image. Only the control socket accepts this request.
    ImportImage() {
        route: POST "/backups/import",
        query: none,
        request: json(ImageImport),
        response: 200 json(BackupJob),
        subject: None,
        who: Console,
        token: Never,
        open_to: [],
        recent_sign_in: Never,
        audit: Directory,
        duration: Long,
        served: Locally,
    }

    /// Returns the state and the results of a job.
    GetBackupJob(
        /// The ID of the job.
        job: String,
    ) {
        route: GET "/backups/jobs/{job}",
        query: none,
        request: none,
        response: 200 json(BackupJob),
        subject: None,
        who: Operator,
        token: AllAreasOr(Mail),
        open_to: [],
        recent_sign_in: Never,
        audit: Nothing,
        duration: Long,
        served: Locally,
    }

    /// Starts deleting old backups, and the data that only they need.
    PruneBackups() {
        route: POST "/backups/prune",
        query: none,
        request: json(BackupPrune),
        response: 200 json(BackupJob),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("backups"),
        duration: Long,
        served: Locally,
    }

    /// Starts encrypting all objects of a repository with its first key.
    RekeyBackups() {
        route: POST "/backups/rekey",
        query: none,
        request: json(BackupLocation),
        response: 200 json(BackupJob),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("backups"),
        duration: Long,
        served: Locally,
    }

    /// Starts restoring messages, a folder, an account, a domain or a customer.
    RestoreFromBackup() {
        route: POST "/backups/restore",
        query: none,
        request: json(BackupRestore),
        response: 200 json(BackupJob),
        subject: None,
        who: Operator,
        token: Area(Mail),
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("backups"),
        duration: Long,
        served: Locally,
    }

    /// Starts verifying a backup.
    VerifyBackup() {
        route: POST "/backups/verify",
        query: none,
        request: json(BackupVerify),
        response: 200 json(BackupJob),
        subject: None,
        who: Operator,
        token: AllAreas,
        open_to: [],
        recent_sign_in: Always,
        audit: Operates("backups"),
        duration: Long,
        served: Locally,
    }
}
