//! Import and export of mail.

use crate::named_enum;
use minicbor::{Decode, Encode};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

named_enum! {
    /// How the connection to the old server is protected.
    #[derive(Default)]
    pub enum ImapSecurity {
        /// Implicit TLS, by default on port 993.
        #[default]
        Tls = (0, "tls"),
        /// `STARTTLS`, by default on port 143.
        StartTls = (1, "starttls"),
        /// No encryption, by default on port 143. Only for operators.
        None = (2, "none"),
    }
}

named_enum! {
    /// The state of an IMAP import.
    pub enum ImapImportState {
        /// The job is copying mail.
        Running = (0, "running"),
        /// The job waits to be resumed.
        Paused = (1, "paused"),
        /// Everything was copied.
        Done = (2, "done"),
        /// The pass has ended with errors.
        Failed = (3, "failed"),
        /// The job waits for its turn.
        Waiting = (4, "waiting"),
    }
}

impl ImapImportState {
    /// Whether the job is running, or will run without being resumed.
    pub fn is_active(self) -> bool {
        matches!(self, ImapImportState::Running | ImapImportState::Waiting)
    }
}

/// The progress in one folder.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[schema(as = ImapImportFolder)]
pub struct FolderProgress {
    /// The name of the mailbox.
    #[n(0)] pub name: String,
    /// The number of messages on the old server.
    #[n(1)] pub total: u64,
    /// The number of them that this or an earlier pass has copied.
    #[n(2)] pub done: u64,
    /// Whether the mailbox has the old server's UIDVALIDITY and UIDs.
    #[n(3)] pub keeps_uids: bool,
    /// The first error.
    #[n(4)] pub error: Option<String>,
}

named_enum! {
    /// The format of the mail in an export.
    #[derive(Default)]
    pub enum ExportFormat {
        /// Maildir++, with Dovecot's files for UIDs, keywords and subscriptions.
        #[default]
        Maildir = (0, "maildir"),
        /// One mboxrd file for each folder.
        Mbox = (1, "mbox"),
        /// One file for each message.
        Eml = (2, "eml"),
    }
}

impl ExportFormat {
    /// The file that names the messages which an export lacks. A complete export does not have it.
    pub const DAMAGE_LIST: &str = "DAMAGED.txt";
}
