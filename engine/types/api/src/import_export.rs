//! Imports from other servers, exports, and moves between domains.

use crate::account_import::ROWS_MAX;
use crate::{DavKind, ErrorBody, ExportFormat, FolderProgress, FolderRules, ImapImportState, ImapSecurity};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use utoipa::{IntoParams, ToSchema};

/// A step of a pass that copies one folder. Hashes are written as 32 hexadecimal digits.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum MirrorStep {
    /// Returns the folders that were copied from `source`.
    #[default]
    List,
    /// Begins a pass, and creates the mailbox if necessary.
    Open,
    /// Applies changed flags to the known `messages`, and returns the unknown ones as pending.
    Compare,
    /// Raises UIDNEXT to `uid_next`, and gives new UIDs to the local messages below it.
    Close,
    /// Expunges the messages that the pass has not named.
    Sweep,
    /// Expunges all messages of the folder, and deletes its mailbox if that is then empty.
    Remove,
    /// Replaces POP3 unique IDs by `unique_ids`.
    SetUniqueIds,
}

/// The body of `POST /accounts/{account}/messages/mirror`. Each step reads only its own fields.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct MirrorRequest {
    /// The step.
    pub step: MirrorStep,
    /// A hash that identifies the source, for `list` and `open`.
    pub source: String,
    /// A hash of the folder's name and UIDVALIDITY, for all steps but `list`.
    pub folder: String,
    /// The number that `open` returned, for `compare`, `close`, `sweep` and `set-unique-ids`.
    pub pass: u32,
    /// The name of the mailbox, for `open`.
    pub name: String,
    /// The folder's UIDVALIDITY, for `open`; 0 if it has none.
    pub uid_validity: u32,
    /// The folder's special-use attribute, such as `\Sent`, for `open`.
    pub special_use: Option<String>,
    /// Whether the folder is subscribed, for `open`.
    pub subscribed: bool,
    /// The messages, for `compare`.
    pub messages: Vec<MirrorEntry>,
    /// The folder's UIDNEXT, for `open` and `close`.
    pub uid_next: u32,
    /// The POP3 unique ID of each UID, for `set-unique-ids`.
    pub unique_ids: BTreeMap<u32, String>,
}

/// A message of the source.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct MirrorEntry {
    /// A hash that identifies it within its folder.
    pub id: String,
    /// Its flags and keywords.
    pub flags: Vec<String>,
}

/// The options of `POST /accounts/{account}/messages/mirror/batch`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct MirrorBatchQuery {
    /// The hash of the folder.
    pub folder: String,
    /// The number that `open` returned.
    pub pass: u32,
}

/// The result of a step or a batch.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct MirrorResult {
    /// The number of the pass.
    pub pass: u32,
    /// After `open`: whether no message of the folder is known.
    pub new: bool,
    /// After `open`: whether the mailbox has the folder's UIDVALIDITY.
    pub keeps_uids: bool,
    /// After `list`: the hashes of the folders.
    pub folders: Vec<String>,
    /// The positions, from 0, of the messages that are unknown, or whose UIDs were taken.
    pub pending: Vec<u32>,
    /// The number of messages that were added, flagged, renumbered or expunged.
    pub changed: u32,
    /// Whether the step must be repeated.
    pub more: bool,
}

/// The body of `PUT /accounts/{account}/password/hash`.
#[derive(Clone, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PasswordImport {
    /// A hash in one of Dovecot's schemes, as `{SCHEME}hash`.
    pub hash: String,
    /// Whether a password that was set or used here is replaced too.
    #[serde(default)]
    pub replace: bool,
    /// Whether nothing is changed.
    #[serde(default)]
    pub dry_run: bool,
}

/// What became of an imported hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "kebab-case")]
pub enum PasswordImportOutcome {
    /// The account has got the hash.
    Set,
    /// The account has this hash already, and has not logged in with it.
    Unchanged,
    /// The account keeps its Argon2id hash.
    Kept,
}

/// The result of importing a hash.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ImportedPassword {
    /// What was done, or would be done.
    pub outcome: PasswordImportOutcome,
}

/// The body of `POST /import-checks`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ImportCheck {
    /// A password hash, as `{SCHEME}hash`.
    pub hash: Option<String>,
    /// A Sieve script.
    pub script: Option<String>,
}

/// The body of `POST /imap-imports`. It has either `account` or `csv`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewImapImports {
    /// The name or IP address of the old server. Only operators can reach a private network.
    pub host: String,
    /// Its port.
    pub port: Option<u16>,
    /// The protection of the connection.
    pub security: ImapSecurity,
    /// The account that gets the mail: its username or an address.
    pub account: Option<String>,
    /// Its login name on the old server. The default is `account`.
    pub login: Option<String>,
    /// A file with the columns `account`, and optionally `login` and `password`.
    pub csv: Option<String>,
    /// A master user, who logs in on behalf of each account.
    pub master: Option<String>,
    /// The password of the account or of the master user.
    pub password: Option<String>,
    /// Whether mail that the old server has lost since the previous pass stays here.
    pub keep_deleted: bool,
    /// Whether unique IDs are read from the host's POP3 service. `pop3_port` and `pop3_security` imply it.
    pub pop3: bool,
    /// The port of the POP3 service. The default is 995, or 110 without implicit TLS.
    pub pop3_port: Option<u16>,
    /// The protection of the POP3 connection. The default is `security`.
    pub pop3_security: Option<ImapSecurity>,
    /// The choice and the names of the folders.
    pub folders: FolderRules,
    /// Whether only the logins are tried, for at most 50 accounts, and no job is started.
    pub test: bool,
}

/// The result for one account of `POST /imap-imports`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ImapImportStart {
    /// The account, as the request has named it.
    pub account: String,
    /// Why the job was not started, or the test has failed.
    pub error: Option<ErrorBody>,
    /// After a test: the number of messages on the old server.
    pub messages: Option<u64>,
}

/// The job that copies an account's mail from another IMAP server, or its result.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
pub struct ImapImport {
    /// The username of the account.
    pub username: String,
    /// Its primary address.
    pub address: String,
    /// The old server.
    pub host: String,
    /// The login name there.
    pub login: String,
    /// The state.
    pub state: ImapImportState,
    /// Whether the old server's password is stored. It is removed when the pass ends.
    pub has_password: bool,
    /// The start of the pass, in milliseconds since the Unix epoch.
    pub started_ms: u64,
    /// The time of the latest progress, in milliseconds since the Unix epoch.
    pub updated_ms: u64,
    /// The number of messages on the old server.
    pub total: u64,
    /// The number of them that this or an earlier pass has copied.
    pub done: u64,
    /// The number of messages that this pass has added. A node's failure can lose a part of a count.
    pub added: u64,
    /// The number of messages whose flags it has changed.
    pub flagged: u64,
    /// The number of messages that it has expunged.
    pub expunged: u64,
    /// An error that concerns the whole account.
    pub error: Option<String>,
    /// Remarks that are no errors, such as the folders that were left out on purpose.
    pub notes: Vec<String>,
    /// The folders, at most 500. A list of jobs has only those with an error.
    pub folders: Vec<FolderProgress>,
}

/// The options of `GET /imap-imports`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ImapImportQuery {
    /// Only the jobs of this domain's accounts.
    pub domain: Option<String>,
}

/// The body of `PATCH /accounts/{account}/imap-import`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ImapImportUpdate {
    /// True pauses the job, and false resumes it.
    pub paused: bool,
}

/// The maximum size of the body of `POST /accounts/{account}/dav-import/file`.
pub const DAV_FILE_MAX_BYTES: u64 = 64 << 20;
/// The maximum length of [`DavFileQuery::into`].
pub const DAV_NAME_MAX_BYTES: usize = 255;

/// The options of `POST /accounts/{account}/dav-import/file`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct DavFileQuery {
    /// The content of the file.
    #[param(inline)]
    pub kind: DavKind,
    /// The collection, by its display name or the last segment of its URL. It is created if necessary. The
    /// default is the account's default calendar or address book.
    pub into: Option<String>,
    /// Whether the body is a tar archive. Its files `.properties/displayname`, `.properties/color`,
    /// `.properties/.Radicale.props` and `.properties/export.xml` describe the collection.
    #[serde(default)]
    pub archive: bool,
    /// Whether nothing is changed.
    #[serde(default)]
    pub dry_run: bool,
}

/// The body of `POST /accounts/{account}/dav-import/server`.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct NewDavImport {
    /// The URL of the old server, or the domain that announces it (RFC 6764). With `{login}` in its path,
    /// it is the URL of the account's principal. Only operators can use `http` or reach a private network.
    pub url: String,
    /// The account's login name there.
    pub login: String,
    /// A user who logs in instead, and may read the account. It needs `{login}` in the URL.
    pub master: Option<String>,
    /// The password of the account or of the master user. It is not stored.
    pub password: String,
    /// Whether the objects stay that the old server has lost since the previous import.
    pub keep_deleted: bool,
    /// Whether nothing is changed.
    pub dry_run: bool,
}

/// The options of `GET /accounts/{account}/messages/export`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub struct ExportQuery {
    /// The format of the mail. The default is `maildir`.
    #[serde(default)]
    #[param(inline)]
    pub format: ExportFormat,
}

/// The body of `POST /domains/{domain}/rename`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct DomainRename {
    /// The new name, which is free or an alias of this domain.
    pub name: String,
    /// Whether the name needs no proof. Only an operator in person may set this. The control socket implies it.
    #[serde(default)]
    pub waive_proof: bool,
}

/// The body of `POST /accounts/{account}/move`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct AccountMove {
    /// The new address, in another hosted domain.
    pub address: String,
}

/// Reads the account, the login name and the password of each row of [`NewImapImports::csv`]. An
/// absent cell is empty.
///
/// # Errors
/// An explanation if the header is unusable, a row has extra cells, or the rows are none or too many.
pub fn parse_logins(file: &str) -> Result<Vec<[String; 3]>, String> {
    let text = file.trim_start_matches('\u{feff}').trim_start();
    let first = text.lines().next().unwrap_or_default();
    let separator = first.bytes().find(|byte| b",;\t".contains(byte)).unwrap_or(b',');
    let mut reader = csv::ReaderBuilder::new();
    let reader = reader.has_headers(false).flexible(true).delimiter(separator).from_reader(text.as_bytes());
    // Reading valid UTF-8 from memory cannot fail.
    let mut records = reader.into_records().map_while(Result::ok);
    let header = records.next().unwrap_or_default();
    let columns = ["account", "login", "password"]
        .map(|name| header.iter().position(|cell| cell.trim().eq_ignore_ascii_case(name)));
    if matches!(columns, [None, ..]) || columns.iter().flatten().count() != header.len() {
        return Err("the first row must name the columns: account, and optionally login and password".into());
    }
    let mut rows = Vec::new();
    for record in records.filter(|record| record.iter().any(|cell| !cell.trim().is_empty())) {
        if record.len() > header.len() {
            return Err(format!(
                "row {} has too many cells; quote a cell that has a separator",
                rows.len() + 1
            ));
        }
        let [account, login, password] =
            columns.map(|at| at.and_then(|at| record.get(at)).unwrap_or_default());
        rows.push([account.trim(), login.trim(), password].map(str::to_owned));
    }
    match rows.len() {
        1..=ROWS_MAX => Ok(rows),
        _ => Err(format!("the file must have 1 to {ROWS_MAX} rows below the header")),
    }
}
