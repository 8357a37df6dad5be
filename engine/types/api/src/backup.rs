//! Backups and their jobs: `/backups` and `/accounts/{account}/storage/backups`.

use crate::MessageSummary;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

/// A repository and its key. The default is that of the `[backup]` settings.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema, IntoParams)]
#[serde(default, deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct BackupLocation {
    /// An absolute path on the node, or `s3://BUCKET/PREFIX`.
    pub repository: Option<String>,
    /// The path on the node of an age identity file.
    pub key_file: Option<String>,
    /// Whether the repository is not encrypted.
    pub no_encryption: bool,
    /// Reads a bucket with versions as it was at this time, in milliseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub as_of_ms: Option<u64>,
}

/// The outcome of the latest verification of a backup.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum BackupState {
    /// There was none.
    Unverified,
    /// Everything was found and matched its hash.
    Verified,
    /// Something was missing or corrupt.
    Damaged,
}

/// One backup of the whole cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct Backup {
    /// Its name in the repository.
    pub id: String,
    /// The moment that it shows, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// How long it took, in milliseconds.
    pub duration_ms: u64,
    /// Whether the schedule made it.
    pub scheduled: bool,
    /// Whether it is a continuous backup, which the next ones replace.
    pub continuous: bool,
    /// The number of accounts with stored data.
    pub accounts: u64,
    /// The number of messages.
    pub messages: u64,
    /// The size of the messages and documents in bytes.
    pub bytes: u64,
    /// The bytes that it added to the repository.
    pub written_bytes: u64,
    /// The outcome of its latest verification.
    pub state: BackupState,
    /// The time of that verification, in milliseconds since the Unix epoch.
    pub checked_ms: Option<u64>,
    /// The number of newer backups of any kind. The positions in the Raft logs decide this, not the times.
    #[serde(default)]
    pub rank: u64,
    /// Whether its time lies in the future, because a clock was or is wrong. No prune deletes it.
    #[serde(default)]
    pub future: bool,
    /// The shards that could not be read. The backup has their last saved state instead.
    #[serde(default)]
    pub missing_shards: Vec<MissingShard>,
}

/// A shard that a backup could not read.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MissingShard {
    /// The number of the shard.
    pub shard: u32,
    /// The time of the state that was carried forward, in milliseconds since the Unix epoch; `null` if no
    /// backup had the shard.
    pub time_ms: Option<u64>,
}

/// A repository. The route of an account gives only the IDs, times and states of the backups, and
/// the account's own jobs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct BackupList {
    /// The path or URL; `null` if no node has a repository in its settings.
    pub repository: Option<String>,
    /// The node that reads the repository and runs its jobs.
    pub node: u64,
    /// Whether the repository is encrypted.
    pub encrypted: bool,
    /// The time of the next scheduled backup, in milliseconds since the Unix epoch.
    pub next_ms: Option<u64>,
    /// Why the repository cannot be read.
    pub error: Option<String>,
    /// Why the repository is not accepted as that of the cluster. No backup is taken until it is adopted.
    #[serde(default)]
    pub unconfirmed: Option<String>,
    /// The nightly and the requested backups, newest first.
    pub items: Vec<Backup>,
    /// The continuous backups, newest first.
    pub continuous: Vec<Backup>,
    /// The time up to which the continuous backup has all changes, in milliseconds since the Unix epoch.
    pub current_ms: Option<u64>,
    /// The latest drill.
    #[serde(default)]
    pub drill: Option<BackupDrill>,
    /// The latest jobs of that node since its start, newest first.
    pub jobs: Vec<BackupJob>,
}

/// The outcome of restoring a sample of accounts, and comparing them with the live ones.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct BackupDrill {
    /// Its time, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// The ID of the backup.
    pub backup: Option<String>,
    /// The accounts that were restored.
    pub accounts: u64,
    /// Their messages.
    pub messages: u64,
    /// Why it has failed.
    pub error: Option<String>,
}

/// A request to read a backup and check it against its hashes.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BackupVerify {
    /// The repository.
    pub location: BackupLocation,
    /// The ID of the backup, or `latest`. The default is the newest that is not continuous.
    pub backup: Option<String>,
}

/// A request to delete old backups and the data that only they need.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BackupPrune {
    /// The repository.
    pub location: BackupLocation,
    /// The number of days whose last backup is kept. The default is `backup.keep_daily`.
    pub keep_daily: Option<u32>,
    /// The number of weeks whose last backup is kept. The default is `backup.keep_weekly`.
    pub keep_weekly: Option<u32>,
    /// The IDs of backups to delete. If there are any, all others are kept.
    pub forget: Vec<String>,
}

/// A request to bring back mail, and the accounts, domains and customers that no longer exist.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BackupRestore {
    /// The repository. Operators only.
    pub location: BackupLocation,
    /// The ID of the backup, or `latest`. The default is the newest that is not continuous.
    /// For an account, domain or customer that the server lacks, it is the newest that has it.
    pub backup: Option<String>,
    /// The username or an address of the account in the backup. Operators only.
    pub account: Option<String>,
    /// A domain, instead of `account`. Operators only.
    pub domain: Option<String>,
    /// A customer with all its domains, instead of `account`. Operators only.
    pub customer: Option<String>,
    /// Whether accounts that were purged on their own return with their domain or customer.
    pub with_purged: bool,
    /// Whether the job only reports what it would do.
    pub dry_run: bool,
    /// Only this folder and its subfolders.
    pub folder: Option<String>,
    /// Only the messages of `folder` that have these UIDs in the backup.
    pub uids: Vec<u32>,
    /// Another account that receives the mail. Operators only.
    pub into: Option<String>,
    /// A folder below which the folders are restored. The default is their original place.
    pub beside: Option<String>,
}

/// A request to list the folders of an account in a backup, and the messages of one of them.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct BackupBrowse {
    /// The repository. Operators only.
    pub location: BackupLocation,
    /// The ID of the backup, or `latest`. The default is the newest that is not continuous.
    /// For an account, domain or customer that the server lacks, it is the newest that has it.
    pub backup: Option<String>,
    /// The username or an address of the account in the backup. Operators only.
    pub account: Option<String>,
    /// The folder whose messages are listed.
    pub folder: Option<String>,
    /// Only messages with a lower UID; `next` of the previous page.
    pub before: Option<u32>,
}

/// The file of an image, and its key. Either `key_file` or `no_encryption` is required.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ImageFile {
    /// An absolute path on the node.
    pub path: String,
    /// The path on the node of an age identity file.
    pub key_file: Option<String>,
    /// Whether the image is not encrypted.
    pub no_encryption: bool,
}

impl ImageFile {
    /// The image as a repository.
    pub fn location(&self) -> BackupLocation {
        let ImageFile { path, key_file, no_encryption } = self.clone();
        BackupLocation { repository: Some(path), key_file, no_encryption, as_of_ms: None }
    }
}

/// A request to write the image of one account, domain or customer, with its secrets.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ImageExport {
    /// The file, which must not exist.
    pub image: ImageFile,
    /// The username or an address of an account.
    pub account: Option<String>,
    /// The name of a domain.
    pub domain: Option<String>,
    /// The name of a customer.
    pub customer: Option<String>,
}

/// A request to import an image. It can be repeated.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ImageImport {
    /// The file.
    pub image: ImageFile,
    /// Whether the job only checks the image, and reports what would change.
    pub dry_run: bool,
    /// Whether an image that lacks messages is accepted. Its source must be trusted.
    pub allow_missing: bool,
    /// The name of the existing customer that receives the image. Without it, a customer is created.
    pub customer: Option<String>,
}

/// The options of `GET /store/dump`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct DumpQuery {
    /// The username or an address of the account.
    pub account: String,
}

/// The work of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum BackupJobKind {
    /// Takes a backup.
    Create,
    /// Verifies a backup.
    Verify,
    /// Deletes old backups.
    Prune,
    /// Restores mail.
    Restore,
    /// Lists folders and messages.
    Browse,
    /// Writes an image.
    Export,
    /// Imports an image.
    Import,
    /// Restores a sample of accounts, and compares them with the live ones.
    Drill,
    /// Encrypts the repository with its first key.
    Rekey,
    /// Takes a backup, verifies it and prunes.
    Scheduled,
}

/// The progress of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum BackupJobState {
    /// It waits for earlier jobs.
    Queued,
    /// It runs.
    Running,
    /// It has ended without any problem.
    Done,
    /// It has ended with an error or with problems.
    Failed,
}

/// Work on a repository. A node runs one job at a time, and forgets its jobs when it stops.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct BackupJob {
    /// Its ID, by which any node finds it.
    pub id: String,
    /// Its work.
    pub kind: BackupJobKind,
    /// Its progress.
    pub state: BackupJobState,
    /// The time of the request, in milliseconds since the Unix epoch.
    pub created_ms: u64,
    /// The code of the failure.
    pub code: Option<String>,
    /// The description of the failure.
    pub error: Option<String>,
    /// Its results so far.
    pub result: BackupResult,
}

/// The results of a job. Fields that do not concern its kind are empty.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct BackupResult {
    /// The ID of the backup that was made or read.
    pub backup: Option<String>,
    /// The accounts that were saved, verified or restored.
    pub accounts: u64,
    /// The messages that were saved, verified or restored.
    pub messages: u64,
    /// The messages that were not restored, because the account has them.
    pub present: u64,
    /// The corrupt or missing messages whose content was replaced.
    pub repaired: u64,
    /// The contacts and calendar objects that were restored.
    pub documents: u64,
    /// The contacts and calendar objects that have changed since the backup, and were left as they are.
    pub changed_documents: u64,
    /// The scheduled messages of the accounts that a running cluster got back. They are held.
    pub held_scheduled: u64,
    /// The queue entries that were restored, and are held until an operator releases them.
    pub held_queued: u64,
    /// The bytes that were written to the repository.
    pub written_bytes: u64,
    /// The objects that were encrypted with the first key.
    #[serde(default)]
    pub rekeyed: u64,
    /// The bytes of the packs that were deleted.
    pub deleted_bytes: u64,
    /// The IDs of the backups that were deleted.
    pub removed: Vec<String>,
    /// Whether nothing was changed, and the results are those that a real run would have.
    pub dry_run: bool,
    /// The first 1,000 plans, customers, domains and accounts that were created, each after its kind.
    pub created: Vec<String>,
    /// The number of objects that were created.
    pub created_count: u64,
    /// The first 1,000 intended differences from the backup, such as later revocations.
    pub left_out: Vec<BackupProblem>,
    /// The number of intended differences.
    pub left_out_count: u64,
    /// The first 1,000 problems.
    pub problems: Vec<BackupProblem>,
    /// The number of problems.
    pub problem_count: u64,
    /// The folders of the account.
    pub folders: Vec<BackupFolder>,
    /// Up to 100 messages of the folder, newest first.
    pub items: Vec<MessageSummary>,
    /// The value of `before` for the next page.
    pub next: Option<u32>,
}

/// Something that could not be saved, verified or restored.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct BackupProblem {
    /// An object of the repository, an account or a message.
    pub object: String,
    /// What is wrong with it, in English.
    pub reason: String,
}

/// A folder in a backup.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct BackupFolder {
    /// Its full name.
    pub name: String,
    /// The number of its messages.
    pub messages: u32,
    /// Their size in bytes.
    pub bytes: u64,
}
