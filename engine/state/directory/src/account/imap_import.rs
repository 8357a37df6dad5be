//! The jobs that copy an account's mail from another IMAP server (decision 068).
//!
//! Invariants:
//! - An account has at most one job, which keeps the result of its latest pass.
//! - A job has the encrypted password only while it is running or paused. The key is not in the
//!   directory.
//! - Each start and each resumption has a new `run`, and reports of other runs are ignored.

use crate::store::tables::Directory;
use estafette_types::AccountId;
use serde::{Deserialize, Serialize};

/// How the connection to the old server is protected. New variants go at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImapSecurity {
    /// Implicit TLS (RFC 8314).
    Tls,
    /// `STARTTLS`, which the server must offer.
    StartTls,
    /// No encryption. Only for operators.
    None,
}

/// An account on the old server.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImapSource {
    /// The server's name or IP address.
    pub host: String,
    /// Its port.
    pub port: u16,
    /// The protection of the connection.
    pub security: ImapSecurity,
    /// The login name of the account.
    pub login: String,
    /// The master user whose password is given, if it is not the account's own.
    pub master: Option<String>,
    /// Whether an operator has named the server, which may therefore be in a private network.
    pub by_operator: bool,
}

/// An encrypted password.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SealedPassword {
    /// The hash of the key.
    pub key_id: [u8; 32],
    /// The ciphertext with its authentication tag.
    pub ciphertext: Vec<u8>,
}

/// The state of a job. New variants go at the end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImapImportState {
    /// The job is copying mail, or waits for its turn.
    Running,
    /// The job waits to be resumed.
    Paused,
    /// Everything was copied.
    Done,
    /// The pass has ended with errors.
    Failed,
}

/// The progress in one folder.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FolderProgress {
    /// The name of the mailbox.
    pub name: String,
    /// The number of messages in the source.
    pub total: u64,
    /// The number of them that this or an earlier pass has copied.
    pub done: u64,
    /// Whether the mailbox has the source's UIDVALIDITY and UIDs.
    pub keeps_uids: bool,
    /// The first error.
    pub error: Option<String>,
}

/// The progress of a pass.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImapProgress {
    /// The number of messages in the source.
    pub total: u64,
    /// The number of them that this or an earlier pass has copied.
    pub done: u64,
    /// The number of messages that this pass has added.
    pub added: u64,
    /// The number of messages whose flags it has changed.
    pub flagged: u64,
    /// The number of messages that it has expunged.
    pub expunged: u64,
    /// The folders. If there are very many, those without an error are left out.
    pub folders: Vec<FolderProgress>,
    /// An error that concerns the whole account.
    pub error: Option<String>,
}

/// A job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImapImport {
    /// The account that gets the mail.
    pub account: AccountId,
    /// The account on the old server.
    pub source: ImapSource,
    /// The password, until the pass has ended.
    pub password: Option<SealedPassword>,
    /// Whether deletions in the source are carried over.
    pub deletions: bool,
    /// Identifies the latest start or resumption.
    pub run: u64,
    /// The state.
    pub state: ImapImportState,
    /// The start of the pass: log time, in milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The time of the latest change or report.
    pub updated_ms: u64,
    /// The latest report.
    pub progress: ImapProgress,
}

/// A change to the job of an account. New variants go at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImapImportChange {
    /// Starts a pass, which replaces the account's job.
    Start {
        /// The account on the old server.
        source: ImapSource,
        /// Its password, or that of the master user.
        password: SealedPassword,
        /// Whether deletions in the source are carried over.
        deletions: bool,
    },
    /// Pauses or resumes the job. A job that has ended stays as it is.
    SetPaused(bool),
    /// Removes the job and its password. The mail stays.
    Cancel,
    /// Stores the progress of a run. The server proposes this change.
    Report {
        /// The run.
        run: u64,
        /// Whether the pass has ended.
        ended: bool,
        /// The progress.
        progress: ImapProgress,
    },
}

impl ImapImportChange {
    /// Whether the change is left out of the audit log.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        matches!(self, ImapImportChange::Report { .. })
    }

    pub(crate) fn code(&self) -> &'static str {
        match self {
            ImapImportChange::Start { .. } => "account.imap-import.start",
            ImapImportChange::SetPaused(true) => "account.imap-import.pause",
            ImapImportChange::SetPaused(false) => "account.imap-import.resume",
            ImapImportChange::Cancel => "account.imap-import.cancel",
            ImapImportChange::Report { .. } => "account.imap-import.report",
        }
    }
}

impl Directory {
    /// The job of an account.
    pub fn imap_import(&self, account: AccountId) -> Option<&ImapImport> {
        self.imap_imports.get(&account)
    }

    /// All jobs, in the order of their accounts' IDs.
    pub fn imap_imports(&self) -> impl Iterator<Item = &ImapImport> {
        self.imap_imports.values()
    }
}
