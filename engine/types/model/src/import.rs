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

/// The most entries of [`FolderRules`], and the longest name in one, in bytes.
const RULES_MAX: usize = 64;
const RULE_MAX_BYTES: usize = 255;

/// The choice and the names of the folders that are copied from an IMAP server.
///
/// A folder is named as on the old server, or with `/` between its levels and without the prefix of
/// the personal namespace. A rule also applies to the subfolders.
#[rustfmt::skip]
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(default, deny_unknown_fields)]
pub struct FolderRules {
    /// The folders that are left out. `*` stands for any text.
    #[n(0)] pub exclude: Vec<String>,
    /// The folders that get another name. The first entry that matches is used.
    #[n(1)] pub map: Vec<FolderMapping>,
    /// The prefixes of the namespaces that are copied beside that of INBOX (RFC 2342).
    #[n(2)] pub namespaces: Vec<String>,
}

/// Another name for a folder of the old server. Its text form is `FROM=TO`.
#[rustfmt::skip]
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema, Encode, Decode)]
#[serde(deny_unknown_fields)]
pub struct FolderMapping {
    /// The folder on the old server.
    #[n(0)] pub from: String,
    /// The mailbox here, with `/` between its levels.
    #[n(1)] pub to: String,
}

impl std::str::FromStr for FolderMapping {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<FolderMapping, &'static str> {
        let (from, to) = text.rsplit_once('=').ok_or("write the two names as FROM=TO")?;
        Ok(FolderMapping { from: from.to_owned(), to: to.to_owned() })
    }
}

impl FolderRules {
    /// Validates the rules.
    ///
    /// # Errors
    /// An explanation if there are too many rules, or a name is invalid.
    pub fn check(&self) -> Result<(), &'static str> {
        if self.exclude.len() + self.map.len() + self.namespaces.len() > RULES_MAX {
            return Err("at most 64 folders and namespaces can be named");
        }
        let mapped = self.map.iter().flat_map(|one| [&one.from, &one.to]);
        let mut names = self.exclude.iter().chain(mapped);
        let is_bad = |name: &String| name.len() > RULE_MAX_BYTES || name.contains(char::is_control);
        if names.any(|name| name.is_empty() || is_bad(name)) || self.namespaces.iter().any(is_bad) {
            return Err("a folder name must have 1 to 255 bytes and no control character");
        }
        if self.map.iter().any(|one| one.to.split('/').any(str::is_empty)) {
            return Err("the new name of a folder must have no empty level");
        }
        Ok(())
    }
}

/// The start of each note of a copy by IMAP that names something which was left out unasked. Such a copy
/// has succeeded, but is incomplete. Notes are stored, so this text must not change.
pub const LEFT_OUT_NOTE: &str = "left out: ";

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
    /// The first errors.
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

named_enum! {
    /// The content of a collection of CalDAV or CardDAV.
    pub enum DavKind {
        /// Events, tasks and journal entries.
        Calendars = (0, "calendars"),
        /// Contacts.
        Contacts = (1, "contacts"),
    }
}

named_enum! {
    /// The reason why an import of calendars or contacts has left something out.
    pub enum DavOmission {
        /// It is no valid iCalendar object or vCard, even after repair.
        Invalid = (0, "invalid"),
        /// It exceeds a size limit.
        TooLarge = (1, "too-large"),
        /// The account has another version, which no import has stored.
        Conflict = (2, "conflict"),
        /// An earlier object of the source has the same UID.
        Duplicate = (3, "duplicate"),
        /// The collection here does not take it.
        Refused = (4, "refused"),
        /// The source has not delivered it.
        Unreadable = (5, "unreadable"),
        /// The collection belongs to somebody else, or the old server generates it.
        NotOwned = (6, "not-owned"),
        /// The old server has no calendars, or no address books.
        NoService = (7, "no-service"),
    }
}

/// Something that an import of calendars or contacts has left out.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DavRemark {
    /// The collection, followed by the file and the title of an object.
    pub what: String,
    /// The kind of the reason.
    pub code: DavOmission,
    /// The reason, in English.
    pub reason: String,
}

/// The numbers of objects that an import has handled in one calendar or address book.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DavImportedCollection {
    /// Its content.
    pub kind: DavKind,
    /// The last segment of its URL here.
    pub name: String,
    /// Its display name.
    pub title: String,
    /// The new objects.
    pub added: u64,
    /// The objects that have changed in the source since an earlier import.
    pub updated: u64,
    /// The objects that the old server has lost since an earlier import.
    pub deleted: u64,
    /// The objects that were here already.
    pub unchanged: u64,
    /// The objects that were changed or deleted here, and stay so.
    pub kept: u64,
}

/// The result of an import of calendars or contacts, or of its dry run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct DavImport {
    /// The collections that have taken the objects.
    pub collections: Vec<DavImportedCollection>,
    /// The number of objects and collections that were left out although they belong to the account.
    pub skipped: u64,
    /// The first 1,000 of them.
    pub problems: Vec<DavRemark>,
    /// Omissions that are no failure.
    pub notes: Vec<DavRemark>,
}
