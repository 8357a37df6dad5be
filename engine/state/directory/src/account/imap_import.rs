//! The jobs that copy an account's mail from another IMAP server (decision 068).
//!
//! Invariants:
//! - An account has at most one job, which keeps the result of its latest pass.
//! - A job has the encrypted password only while it is running or paused. The key is not in the
//!   directory.
//! - Each start and each resumption has a new `run`, and reports of other runs are ignored.

use crate::store::tables::Directory;
pub use estafette_model::{FolderMapping, FolderProgress, FolderRules, ImapImportState, ImapSecurity};
use estafette_record::{Decode, Encode, as_bytes};
use estafette_types::AccountId;

/// An account on the old server.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ImapSource {
    /// The server's name or IP address.
    #[n(0)] pub host: String,
    /// Its port.
    #[n(1)] pub port: u16,
    /// The protection of the connection.
    #[n(2)] pub security: ImapSecurity,
    /// The login name of the account.
    #[n(3)] pub login: String,
    /// The master user whose password is given, if it is not the account's own.
    #[n(4)] pub master: Option<String>,
    /// Whether an operator has named the server, which may therefore be in a private network.
    #[n(5)] pub by_operator: bool,
    /// The port and the protection of the host's POP3 service, if unique IDs are read from it.
    #[n(6)] pub pop3: Option<(u16, ImapSecurity)>,
    /// The choice and the names of the folders.
    #[cbor(n(7), default)] pub folders: FolderRules,
}

/// An encrypted password.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct SealedPassword {
    /// The hash of the key.
    #[cbor(n(0), with = "as_bytes")] pub key_id: [u8; 32],
    /// The ciphertext with its authentication tag.
    #[cbor(n(1), with = "as_bytes")] pub ciphertext: Vec<u8>,
}

/// The progress of a pass.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Encode, Decode)]
pub struct ImapProgress {
    /// The number of messages in the source.
    #[n(0)] pub total: u64,
    /// The number of them that this or an earlier pass has copied.
    #[n(1)] pub done: u64,
    /// The number of messages that this pass has added.
    #[n(2)] pub added: u64,
    /// The number of messages whose flags it has changed.
    #[n(3)] pub flagged: u64,
    /// The number of messages that it has expunged.
    #[n(4)] pub expunged: u64,
    /// The folders. If there are very many, those without an error are left out.
    #[n(5)] pub folders: Vec<FolderProgress>,
    /// An error that concerns the whole account.
    #[n(6)] pub error: Option<String>,
    /// Remarks that are no errors, such as the folders that were left out on purpose.
    #[cbor(n(7), default)] pub notes: Vec<String>,
}

impl ImapProgress {
    /// The first note about something that was left out unasked.
    pub fn omission(&self) -> Option<&String> {
        self.notes.iter().find(|note| note.starts_with(estafette_model::LEFT_OUT_NOTE))
    }
}

/// A job.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
pub struct ImapImport {
    /// The account that gets the mail.
    #[n(0)] pub account: AccountId,
    /// The account on the old server.
    #[n(1)] pub source: ImapSource,
    /// The password, until the pass has ended.
    #[n(2)] pub password: Option<SealedPassword>,
    /// Whether deletions in the source are carried over.
    #[n(3)] pub deletions: bool,
    /// Identifies the latest start or resumption.
    #[n(4)] pub run: u64,
    /// The state.
    #[n(5)] pub state: ImapImportState,
    /// The start of the pass: log time, in milliseconds since the Unix epoch.
    #[n(6)] pub started_ms: u64,
    /// The time of the latest change or report.
    #[n(7)] pub updated_ms: u64,
    /// The latest report.
    #[n(8)] pub progress: ImapProgress,
    /// Whether an API token has started the pass.
    #[cbor(n(9), default)] pub by_token: bool,
}

/// A change to the job of an account.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Encode, Decode)]
#[cbor(flat)]
pub enum ImapImportChange {
    /// Starts a pass, which replaces the account's job.
    #[n(0)] Start {
        /// The account on the old server.
        #[n(0)] source: ImapSource,
        /// Its password, or that of the master user.
        #[n(1)] password: SealedPassword,
        /// Whether deletions in the source are carried over.
        #[n(2)] deletions: bool,
    },
    /// Pauses or resumes the job. A job that has ended stays as it is.
    #[n(1)] SetPaused(#[n(0)] bool),
    /// Removes the job and its password. The mail stays.
    #[n(2)] Cancel,
    /// Stores the progress of a run. The server proposes this change.
    #[n(3)] Report {
        /// The run.
        #[n(0)] run: u64,
        /// Whether the pass has ended.
        #[n(1)] ended: bool,
        /// The progress.
        #[n(2)] progress: ImapProgress,
    },
    /// Marks a run as waiting for its turn, until its next report. The server proposes this change.
    #[n(4)] Wait {
        /// The run.
        #[n(0)] run: u64,
    },
}

impl ImapImportChange {
    /// Whether the change is left out of the audit log.
    pub(crate) fn is_bookkeeping(&self) -> bool {
        matches!(self, ImapImportChange::Report { .. } | ImapImportChange::Wait { .. })
    }

    pub(crate) fn code(&self) -> &'static str {
        match self {
            ImapImportChange::Start { .. } => "account.imap-import.start",
            ImapImportChange::SetPaused(true) => "account.imap-import.pause",
            ImapImportChange::SetPaused(false) => "account.imap-import.resume",
            ImapImportChange::Cancel => "account.imap-import.cancel",
            ImapImportChange::Report { .. } | ImapImportChange::Wait { .. } => "account.imap-import.report",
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
